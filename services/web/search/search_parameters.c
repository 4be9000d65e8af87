/* SPDX-License-Identifier: Apache-2.0 */
/* search_parameters.c: reads the query string of a search. */
#include <assert.h>
#include <inttypes.h>

#include "engine/net/url.h"
#include "engine/text/utf8.h"
#include "index/ann/ann.h"
#include "services/web/search/search_query.h"

static sdb_status read_count(const char *name, const char *value, int64_t max, uint64_t *out)
{
    int64_t number;

    if (!sdb__fields_decode_integer(value, strlen(value), &number) || number < 0 || number > max)
        return FAIL(SDB_INVALID, "%s must be an integer from 0 to %" PRId64, name, max);
    *out = (uint64_t)number;
    return SDB_OK;
}

static sdb_status read_effort(const char *value, double *out)
{
    if (sdb__site_number(text_slice(value), out) && *out > 0 && *out <= ANN_EFFORT_MAX)
        return SDB_OK;
    return FAIL(SDB_INVALID, "effort must be above 0 and at most %d", (int)ANN_EFFORT_MAX);
}

static sdb_status read_flag(const char *name, const char *value, bool *out)
{
    *out = !*value || !strcmp(value, "true") || !strcmp(value, "1");
    if (*out || !strcmp(value, "false") || !strcmp(value, "0")) return SDB_OK;
    return FAIL(SDB_INVALID, "%s must be true or false", name);
}

static sdb_status read_strict(const char *value, enum unknown_members *out)
{
    bool is_strict;

    *out = UNKNOWN_REPORTED;
    if (!strcmp(value, "report")) return SDB_OK;
    if (read_flag("strict", value, &is_strict) != SDB_OK)
        return FAIL(SDB_INVALID, "strict must be true, false or report");
    *out = is_strict ? UNKNOWN_REFUSED : UNKNOWN_ALLOWED;
    return SDB_OK;
}

size_t sdb__site_use_field(struct query_parameters *parameters, sdb_slice name)
{
    size_t field = 0;

    while (field < parameters->name_count && !slices_equal(parameters->names[field], name)) field++;
    assert(field < sizeof parameters->names / sizeof *parameters->names);
    if (field == parameters->name_count) parameters->names[parameters->name_count++] = name;
    if (slices_equal(name, text_slice("date"))) parameters->date_field = field;
    return field;
}

static sdb_status read_facets(const char *list, struct query_parameters *out)
{
    while (*list) {
        const size_t size = strcspn(list, ",");

        if (out->facet_count == QUERY_FACETS_MAX)
            return FAIL(SDB_LIMIT, "a query may have at most %d facets", QUERY_FACETS_MAX);
        out->facet_fields[out->facet_count] = sdb__site_use_field(out, (sdb_slice){list, size});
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
    if (!strcmp(name, "prefix")) return read_flag(name, value, &out->completes_last_word);
    if (!strcmp(name, "strict")) return read_strict(value, &out->unknown_members);
    if (!strcmp(name, "filter")) return sdb__site_read_filter(value, out);
    if (!strcmp(name, "facet")) return read_facets(value, out);
    if (!strcmp(name, "neighbors"))
        return read_count(name, value, QUERY_LIMIT_MAX, &out->neighbors);
    if (!strcmp(name, "effort")) return read_effort(value, &out->effort);
    if (!strcmp(name, "q")) {
        out->text = value;
    } else if (!strcmp(name, "vector")) {
        out->vector = value;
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
    const char *sort = ""; /* the last one counts */
    char *name, *value;

    *out = (struct query_parameters){"", .limit = 10, .facet_limit = 10, .corrects_typos = true,
                                     .highlights = true, .date_field = SIZE_MAX, .neighbors = 100,
                                     .effort = ANN_EFFORT_DEFAULT};
    while (query_string && sdb__url_query_next(&query_string, &given)) {
        TRY(decode(given.name, given.name_size, arena, &name));
        TRY(decode(given.value, given.value_size, arena, &value));
        if (!strcmp(name, "sort")) sort = value;
        else TRY(read_parameter(name, value, out));
    }
    TRY(sdb__site_read_sort(sort, out));
    if (text) out->text = text;
    if (strlen(out->text) > QUERY_BYTES_MAX)
        return FAIL(SDB_LIMIT, "a query may have at most %d bytes", QUERY_BYTES_MAX);
    return SDB_OK;
}
