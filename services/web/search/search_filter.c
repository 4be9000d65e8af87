/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_filter.c: reads filters, applies them to the values of a match, and counts facets.
 *
 * No schema gives a member a type. A filter is read in every way that its text allows, as a number,
 * a period of time and a string, and the type of each value selects one of these readings.
 */
#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/text/calendar.h"
#include "services/web/search/search_query.h"

enum { FILTER_DAY_S = 86400, NOT_COMPARABLE = 0 };

static bool starts_with_year(sdb_slice text)
{
    return text.size >= 4 && strspn(text.data, "0123456789") == 4;
}

/* A year, a month or a day stands for all of its time, in UTC. */
static void read_period(struct query_filter *filter)
{
    const char *text = filter->value.data;
    const size_t size = filter->value.size;
    bool has_time = false;
    char day[16];

    if ((size == 4 || size == 7) && starts_with_year(filter->value)) {
        const unsigned year = (unsigned)strtoul(text, NULL, 10);
        unsigned month = 12;

        (void)snprintf(day, sizeof day, "%s%s", text, size == 4 ? "-01-01" : "-01");
        filter->is_period = sdb__site_parse_instant(text_slice(day), &filter->from, &has_time);
        if (!filter->is_period) return;
        if (size == 7) month = (unsigned)strtoul(text + 5, NULL, 10);
        filter->to = (double)days_of(year + month / 12, month % 12 + 1, 1) * FILTER_DAY_S;
        return;
    }
    filter->is_period = sdb__site_parse_instant(filter->value, &filter->from, &has_time);
    filter->to = has_time ? nextafter(filter->from, INFINITY) : filter->from + FILTER_DAY_S;
}

/* Whether a value looks like the comparisons of other search engines: >9, [1 TO 9] or 1..9. */
static bool has_operator(const char *value)
{
    return strspn(value, " =<>[{") || strstr(value, "..") || strstr(value, " OR ") ||
           strstr(value, " AND ");
}

/* The size of a name in double quotes that an operator follows, with its quotes, or 0. */
static size_t quoted_name_size(const char *text)
{
    const char *end = *text == '"' ? strchr(text + 1, '"') : NULL;

    return end && strspn(end + 1 + (end[1] == '!'), ":=<>") ? (size_t)(end + 1 - text) : 0;
}

sdb_status sdb__site_read_filter(const char *text, struct query_parameters *out)
{
    const size_t quoted = quoted_name_size(text);
    sdb_slice name = {text, quoted + strcspn(text + quoted, ":=<>")};
    const char *at = text + name.size;
    struct query_filter filter = {.is_negated = name.size && at[-1] == '!'};

    if (out->filter_count == QUERY_FILTERS_MAX)
        return FAIL(SDB_LIMIT, "a query may have at most %d filters", QUERY_FILTERS_MAX);
    filter.accepted = *at == '<' ? FILTER_LESS : *at == '>' ? FILTER_GREATER : FILTER_EQUAL;
    name.size -= filter.is_negated;
    if (quoted) name = (sdb_slice){text + 1, quoted - 2};
    if (!*at || !name.size || (filter.is_negated && filter.accepted != FILTER_EQUAL))
        return FAIL(SDB_INVALID, "a filter must be NAME:VALUE, or compare with !=, <, <=, > or >=");
    if (filter.accepted != FILTER_EQUAL && at[1] == '=') {
        filter.accepted |= FILTER_EQUAL;
        at++;
    }
    filter.field = sdb__site_use_field(out, name);
    filter.value = text_slice(at + 1);
    filter.is_number = sdb__site_number(filter.value, &filter.number);
    read_period(&filter);
    filter.looks_malformed = has_operator(at + 1) || (!at[1] && filter.accepted != FILTER_EQUAL);
    if (filter.field == out->date_field && filter.accepted != FILTER_EQUAL && !filter.is_period)
        return FAIL(SDB_INVALID, "a filter on the date needs ISO 8601, as date>=2024-05-31");
    filter.group = UINT32_C(1) << out->filter_count;
    for (size_t i = 0; i < out->filter_count; i++)
        if (filter.accepted == FILTER_EQUAL && out->filters[i].accepted == FILTER_EQUAL &&
            !filter.is_negated && !out->filters[i].is_negated &&
            out->filters[i].field == filter.field)
            filter.group = out->filters[i].group;
    if (!filter.is_negated) out->filter_groups |= filter.group;
    out->filters[out->filter_count++] = filter;
    return SDB_OK;
}

static unsigned relation_of(int order)
{
    return order < 0 ? FILTER_LESS : order ? FILTER_GREATER : FILTER_EQUAL;
}

/* How a value relates to a filter's. `date` is NULL unless the value is the document's date. */
static unsigned relate(const struct query_filter *filter, const struct field_value *value,
                       const double *date)
{
    const bool is_range = filter->accepted != FILTER_EQUAL;
    double number = date ? *date : 0;

    if (!is_range && slices_equal(value->text, filter->value)) return FILTER_EQUAL;
    if (filter->is_period && (date || sdb__field_value_instant(value, &number)))
        return relation_of((number >= filter->to) -
                           (number < (date ? floor(filter->from) : filter->from)));
    /* A string such as "007" equals only its own text. */
    if (filter->is_number && (is_range || !value->is_string) &&
        sdb__field_value_number(value, &number))
        return relation_of(sdb__site_compare_numbers(number, value->text, filter->number,
                                                     filter->value));
    if (!value->is_string || (is_range && filter->is_number)) return NOT_COMPARABLE;
    return relation_of(compare_bytes(value->text.data, value->text.size, filter->value.data,
                                     filter->value.size));
}

/* The order of text says nothing about a date and "yesterday" or "31/05/2024". */
static bool is_meaningful(const struct query_filter *filter, const struct field_value *value)
{
    return filter->is_period || starts_with_year(filter->value) ||
           !sdb__field_value_instant(value, &(double){0});
}

bool sdb__site_passes_filters(struct query_run *run, double date)
{
    const struct query_parameters *p = &run->parameters;
    uint32_t passed = 0;

    for (size_t i = 0; i < p->filter_count; i++) {
        const struct query_filter *filter = &p->filters[i];
        const uint32_t bit = UINT32_C(1) << i;

        for (size_t k = 0; k < run->fields.count; k++) {
            const struct field_value *value = &run->fields.values[k];
            unsigned relation;

            if (value->field != filter->field) continue;
            relation = relate(filter, value, value->field == p->date_field ? &date : NULL);
            if (relation & filter->accepted) passed |= filter->group;
            if (relation && !(run->compared_filters & bit) && is_meaningful(filter, value))
                run->compared_filters |= bit;
            if (!filter->looks_malformed) continue;
            if (!value->is_string || !is_meaningful(filter, value)) run->typed_filters |= bit;
            if (slices_equal(value->text, filter->value)) run->literal_filters |= bit;
        }
    }
    return passed == p->filter_groups;
}

/* A filter that could not match for a reason other than the data is an error. */
static sdb_status check_filter(const struct query_run *run, size_t index)
{
    const struct query_filter *filter = &run->parameters.filters[index];
    const sdb_slice name = run->parameters.names[filter->field];
    const char *member = name.data, *value = filter->value.data;

    if (!(run->fields.present >> filter->field & 1)) {
        if (!run->unfiltered || member[name.size - 1] != ' ') return SDB_OK;
        return FAIL(SDB_INVALID, "no match has the member '%.*s'; write a filter without spaces "
                    "around its operator", (int)name.size, member);
    }
    /* One text such as "n/a" among numbers does not make price==10 a comparison of text. */
    if ((run->compared_filters & (~run->typed_filters | run->literal_filters)) >> index & 1)
        return SDB_OK;
    if (filter->accepted != FILTER_EQUAL)
        return FAIL(SDB_INVALID, "no value of %.*s can be compared with '%.80s': numbers need a "
                    "number, dates need ISO 8601, and text needs text", (int)name.size, member,
                    value);
    if (!filter->looks_malformed) return SDB_OK;
    return FAIL(SDB_INVALID, "no value of %.*s can equal '%.80s': a filter has one operator and "
                "one value, as in price>=5; repeat the filter for a range or alternatives",
                (int)name.size, member, value);
}

sdb_status sdb__site_check_fields(const struct query_run *run)
{
    const struct query_parameters *p = &run->parameters;

    for (size_t i = 0; i < p->name_count; i++)
        if ((run->fields.objects & ~run->fields.present) >> i & 1)
            return FAIL(SDB_INVALID, "%.*s is an object; name one of its members after a dot",
                        (int)p->names[i].size, (const char *)p->names[i].data);
    for (size_t i = 0; i < p->filter_count; i++) TRY(check_filter(run, i));
    return SDB_OK;
}

/* ---- members without values --------------------------------------------------------------- */

void sdb__site_write_names(const struct query_parameters *p, const char *member, uint64_t fields,
                           struct text_writer *out)
{
    size_t count = 0;

    for (size_t i = 0; i < p->name_count; i++) {
        if (!(fields >> i & 1)) continue;
        if (count++) write_text(out, ",");
        else sdb__write_format(out, ",\"%s\":[", member);
        sdb__write_string(out, p->names[i].data, p->names[i].size);
    }
    if (count) write_text(out, "]");
}

static uint64_t unseen_fields(const struct field_reader *reader)
{
    assert(reader->name_count < 64);
    return ~reader->present & ((UINT64_C(1) << reader->name_count) - 1);
}

static sdb_status look_for_fields(void *context, uint64_t rowid, sdb_slice attributes)
{
    struct field_reader *reader = context;

    if (attributes.size < ATTRIBUTES_HEADER)
        return FAIL(SDB_CORRUPT, "the search index %s has damaged attributes", reader->index->name);
    TRY(sdb__field_reader_load(reader, rowid,
                               (sdb_slice){(const uint8_t *)attributes.data + ATTRIBUTES_HEADER,
                                           attributes.size - ATTRIBUTES_HEADER}));
    return unseen_fields(reader) ? SDB_OK : SDB_END;
}

sdb_status sdb__site_find_unknown(const struct query_run *run, uint64_t *out_fields)
{
    struct field_reader reader = {run->index, run->txn, run->fields.names, run->fields.name_count,
                                  .present = run->fields.present};
    sdb_status status = SDB_OK;

    if (unseen_fields(&reader))
        status = sdb__site_scan(run->txn, run->index, RECORD_ATTRIBUTES, look_for_fields, &reader);
    *out_fields = unseen_fields(&reader);
    sdb__field_reader_done(&reader);
    return status;
}

sdb_status sdb__site_refuse_unknown(const struct query_parameters *p, uint64_t fields)
{
    for (size_t i = 0; i < p->name_count; i++)
        if (fields >> i & 1)
            return FAIL(SDB_INVALID, "no document has a value for the member '%.*s'; check the "
                        "name, or pass strict=false", (int)p->names[i].size,
                        (const char *)p->names[i].data);
    return SDB_OK;
}

/* ---- facets ------------------------------------------------------------------------------- */

/* 10, 10.0 and 1e1 are one value. */
static sdb_status facet_text(struct query_run *run, const struct field_value *value, sdb_slice *out)
{
    const sdb_slice text = *out = value->text;
    struct text_writer *scratch = &run->scratch;
    double number;

    if (value->is_string ||
        !(memchr(text.data, '.', text.size) || memchr(text.data, 'e', text.size) ||
          memchr(text.data, 'E', text.size)) ||
        !sdb__field_value_number(value, &number))
        return SDB_OK;
    writer_reset(scratch);
    if (number == floor(number) && fabs(number) < 0x1p53) sdb__write_int(scratch, (int64_t)number);
    else sdb__write_real(scratch, number);
    *out = written(scratch);
    return scratch->failed ? SDB_NOMEM : SDB_OK;
}

sdb_status sdb__site_count_facets(struct query_run *run)
{
    const struct query_parameters *p = &run->parameters;

    for (size_t i = 0; i < p->facet_count; i++)
        for (size_t k = 0; k < run->fields.count; k++) {
            const struct field_value *value = &run->fields.values[k];
            sdb_slice text;

            if (value->field != p->facet_fields[i]) continue;
            if (value->text.size > FIELD_TEXT_MAX)
                return FAIL(SDB_LIMIT, "the facet %.*s has a value of more than %d bytes",
                            (int)p->facets[i].size, (const char *)p->facets[i].data,
                            FIELD_TEXT_MAX);
            TRY(facet_text(run, value, &text));
            TRY(sdb__tally_add(&run->facets[i], text, 1, run->total));
        }
    return SDB_OK;
}
