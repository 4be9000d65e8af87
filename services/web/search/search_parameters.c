/* SPDX-License-Identifier: Apache-2.0 */
/* search_parameters.c: reads the query string of a search. */
#include <inttypes.h>

#include "engine/net/url.h"
#include "engine/text/utf8.h"
#include "services/web/search/search_query.h"

static sdb_status read_count(const char *name, const char *value, int64_t max, uint64_t *out)
{
    int64_t number;

    if (!sdb__fields_decode_integer(value, strlen(value), &number) || number < 0 || number > max)
        return FAIL(SDB_INVALID, "%s must be an integer from 0 to %" PRId64, name, max);
    *out = (uint64_t)number;
    return SDB_OK;
}

static sdb_status read_flag(const char *name, const char *value, bool *out)
{
    *out = !*value || !strcmp(value, "true") || !strcmp(value, "1");
    if (*out || !strcmp(value, "false") || !strcmp(value, "0")) return SDB_OK;
    return FAIL(SDB_INVALID, "%s must be true or false", name);
}

static sdb_status read_filter(const char *text, struct query_parameters *out)
{
    struct query_filter filter = {.name = {text, strcspn(text, ":=<>")}};
    const char *at = text + filter.name.size;
    int64_t seconds;

    if (out->filter_count == QUERY_FILTERS_MAX)
        return FAIL(SDB_LIMIT, "a query may have at most %d filters", QUERY_FILTERS_MAX);
    if (!*at || at == text || at[-1] == '!')
        return FAIL(SDB_INVALID, "a filter must be NAME:VALUE, or compare with <, <=, > or >=");
    filter.accepted = *at == '<' ? FILTER_LESS : *at == '>' ? FILTER_GREATER : FILTER_EQUAL;
    if (filter.accepted != FILTER_EQUAL && at[1] == '=') {
        filter.accepted |= FILTER_EQUAL;
        at++;
    }
    filter.value = text_slice(at + 1);
    filter.group = UINT32_C(1) << out->filter_count;
    if (filter.accepted == FILTER_EQUAL) {
        for (size_t i = 0; i < out->filter_count; i++)
            if (out->filters[i].accepted == FILTER_EQUAL &&
                slices_equal(out->filters[i].name, filter.name))
                filter.group = out->filters[i].group;
    } else if (slices_equal(filter.name, text_slice("date"))) {
        if (!sdb__site_parse_date(filter.value, &seconds))
            return FAIL(SDB_INVALID, "a filter on the date needs ISO 8601, as date>=2024-05-31");
        filter.is_date = true;
        filter.number = (double)seconds;
    } else {
        filter.is_number = sdb__site_number(filter.value, &filter.number);
    }
    out->filter_groups |= filter.group;
    out->filters[out->filter_count++] = filter;
    return SDB_OK;
}

static sdb_status read_facets(const char *list, struct query_parameters *out)
{
    while (*list) {
        const size_t size = strcspn(list, ",");

        if (out->facet_count == QUERY_FACETS_MAX)
            return FAIL(SDB_LIMIT, "a query may have at most %d facets", QUERY_FACETS_MAX);
        out->facets[out->facet_count++] = (sdb_slice){list, size};
        list += size + (list[size] == ',');
    }
    return SDB_OK;
}

static sdb_status read_parameter(const char *name, const char *value, struct query_parameters *out)
{
    if (!strcmp(name, "offset")) return read_count(name, value, QUERY_OFFSET_MAX, &out->offset);
    if (!strcmp(name, "limit")) return read_count(name, value, QUERY_LIMIT_MAX, &out->limit);
    if (!strcmp(name, "facet_limit"))
        return read_count(name, value, QUERY_LIMIT_MAX, &out->facet_limit);
    if (!strcmp(name, "typos")) return read_flag(name, value, &out->corrects_typos);
    if (!strcmp(name, "highlight")) return read_flag(name, value, &out->highlights);
    if (!strcmp(name, "local")) return read_flag(name, value, &out->is_local);
    if (!strcmp(name, "filter")) return read_filter(value, out);
    if (!strcmp(name, "facet")) return read_facets(value, out);
    if (!strcmp(name, "q")) {
        out->text = value;
    } else if (!strcmp(name, "sort")) {
        out->is_descending = *value == '-';
        out->sort = text_slice(value + out->is_descending);
    } else if (!strcmp(name, "match")) {
        out->matches_any = !strcmp(value, "any");
        if (!out->matches_any && strcmp(value, "all") != 0)
            return FAIL(SDB_INVALID, "match must be all or any");
    } else if (strcmp(name, "consistency") != 0) { /* that one is for the router */
        return FAIL(SDB_INVALID, "unknown query parameter '%.80s'", name);
    }
    return SDB_OK;
}

static sdb_status decode(const char *text, size_t size, struct arena *arena, char **out_text)
{
    *out_text = sdb__arena_alloc(arena, size + 1);
    if (!*out_text) return SDB_NOMEM;
    TRY(sdb__url_decode(text, size, true, *out_text, &size));
    if (strlen(*out_text) == size && utf8_is_valid(*out_text, size)) return SDB_OK;
    return FAIL(SDB_INVALID, "a query parameter must be UTF-8 without NUL bytes");
}

sdb_status sdb__site_parameters(const char *text, const char *query_string, struct arena *arena,
                                struct query_parameters *out)
{
    struct url_parameter given;
    char *name, *value;

    *out = (struct query_parameters){"", .limit = 10, .facet_limit = 10, .corrects_typos = true,
                                     .highlights = true};
    while (query_string && sdb__url_query_next(&query_string, &given)) {
        TRY(decode(given.name, given.name_size, arena, &name));
        TRY(decode(given.value, given.value_size, arena, &value));
        TRY(read_parameter(name, value, out));
    }
    if (text) out->text = text;
    if (strlen(out->text) > QUERY_BYTES_MAX)
        return FAIL(SDB_LIMIT, "a query may have at most %d bytes", QUERY_BYTES_MAX);
    return SDB_OK;
}
