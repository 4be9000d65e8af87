/* SPDX-License-Identifier: Apache-2.0 */
/* unknown_function.c: suggests the equivalent of another dialect's function, or a similar name. */
#include "sql-lite-frontend/resolve/unknown_function.h"

#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/text/removed_settings.h"
#include "engine/text/spelling.h"
#include "sql-lite-frontend/exec/builtin.h"

/* Names, where * ends a prefix, and what to write instead. The first match counts. */
static const char *const dialect_equivalents[][2] = {
    {"to_char date_format format_date format_timestamp formatdatetime", "strftime(time, format)"},
    {"to_date to_timestamp str_to_date parse_date parse_timestamp date_parse",
     "strptime(text, format)"},
    {"getdate getutcdate sysdate utc_timestamp clock_timestamp statement_timestamp "
     "transaction_timestamp get_current_timestamp", "now()"},
    {"curdate", "today()"},
    {"dateadd date_add adddate add_months timestampadd timestamp_add", "time + INTERVAL '1 day'"},
    {"date_sub subdate timestamp_sub", "time - INTERVAL '1 day'"},
    {"date_diff datediff timestampdiff timestamp_diff months_between",
     "date_diff('day', start, end)"},
    {"timestamp_trunc tostartof*", "date_trunc(unit, time)"},
    {"date_bin", "time_bucket(interval, time, origin)"},
    {"make_interval to_years to_months to_weeks to_days to_hours to_minutes to_seconds",
     "n * INTERVAL '1 day'"},
    {"convert_tz convert_timezone", "time AT TIME ZONE zone"},
    {"from_unixtime", "to_timestamp()"},
    {"unix_timestamp to_unixtime", "epoch()"},
    {"eomonth", "last_day()"},
    {"datefromparts date_from_parts", "make_date()"},
    {"nvl", "coalesce()"},
    {"nvl2 iff decode multiif", "CASE"},
    {"convert to_number", "CAST(x AS type)"},
    {"len", "length()"},
    {"lcase", "lower()"},
    {"ucase", "upper()"},
    {"btrim", "trim()"},
    {"mid", "substr()"},
    {"charindex locate position", "strpos(text, part)"},
    {"prefix", "starts_with()"},
    {"suffix", "ends_with()"},
    {"substring_index regexp_split*", "split_part(text, separator, n)"},
    {"regexp rlike regexp_contains", "regexp_matches(text, pattern)"},
    {"regexp_match regexp_substr regexp_extract_all", "regexp_extract(text, pattern, group)"},
    {"string_agg listagg", "string_agg(x, separator)"},
    {"collect_list grouparray", "list()"},
    {"json_agg jsonb_agg", "json_group_array()"},
    {"json_object_agg jsonb_object_agg", "json_group_object()"},
    {"json_build_object jsonb_build_object row_to_json", "json_object()"},
    {"json_build_array jsonb_build_array", "json_array()"},
    {"json_value json_extract_string json_extract_path* get_json_object", "json_extract()"},
    {"cardinality", "array_length()"},
    {"unnest explode", "unnest(list)"},
    {"json_array_elements* jsonb_array_elements* json_keys", "FROM json_each(array)"},
    {"any some", "x IN (...)"},
    {"columns", "* EXCLUDE (column)"},
    {"mean", "avg()"},
    {"std stdev", "stddev_samp() or stddev_pop()"},
    {"var", "var_samp() or var_pop()"},
    {"covar", "covar_samp() or covar_pop()"},
    {"approx_quantile* approx_percentile percentile_approx", "quantile_cont(x, fraction)"},
    {"uniq approx_distinct", "approx_count_distinct()"},
    {"arbitrary", "any_value()"},
    {"sumif sum_if", "sum(x) FILTER (WHERE condition)"},
    {"product", "exp(sum(ln(x)))"},
    {"rand", "random()"},
    {"gen_random_uuid newid uuid_generate_v4", "uuid()"},
    {"pg_typeof", "typeof() or DESCRIBE"},
    {"version", "sqlite_version()"},
    {"read_csv_auto", "read_csv()"},
    {"read_json_auto read_ndjson*", "read_json()"},
    {"parquet_scan", "read_parquet()"},
};

static const char *dialect_equivalent(const char *name)
{
    for (size_t i = 0; i < sizeof dialect_equivalents / sizeof *dialect_equivalents; i++)
        if (sdb__words_contain(dialect_equivalents[i][0], name)) return dialect_equivalents[i][1];
    return NULL;
}

struct similar_name {
    char typed[SPELLING_WORD_MAX + 2];
    bool has_character[UINT8_MAX + 1];
    size_t edits; /* a better candidate has fewer */
    const char *best;
};

/* A lower bound of the distance: each character that the typed name lacks takes an edit. */
static size_t least_edits(const struct similar_name *s, const char *name)
{
    size_t edits = 0;

    for (; *name && edits < s->edits; name++) edits += !s->has_character[(uint8_t)*name];
    return edits;
}

static void consider_name(struct similar_name *s, const char *name)
{
    size_t edits = least_edits(s, name);

    if (edits < s->edits) edits = spelling_distance(s->typed, name);
    if (!edits || edits >= s->edits || strcmp(name, "raise") == 0) return;
    s->edits = edits;
    s->best = name;
}

/* Allows 1 edit from 3 letters on, 2 from 6, and 3 from 12. Returns NULL if no name is so near. */
static const char *similar_function(const struct own_function *own, const char *name)
{
    const size_t size = strnlen(name, SPELLING_WORD_MAX + 1);
    struct similar_name s = {.edits = 1U + (size >= 3) + (size >= 6) + (size >= 12)};
    const struct function *f;

    for (size_t i = 0; i < size; i++) {
        s.typed[i] = (char)ascii_to_lower(name[i]);
        s.has_character[(uint8_t)s.typed[i]] = true;
    }
    for (; own; own = own->next)
        if (!own->removed && !own->own.rows) consider_name(&s, own->own.name);
    for (size_t i = 0; (f = sdb__function_list(i)) != NULL; i++)
        for (; f != sdb__functions_verify && f->name; f++) consider_name(&s, f->name);
    for (size_t i = 0; (f = sdb__builtin_at(i)) != NULL; i++)
        if (f->scalar) consider_name(&s, f->name);
    return s.best;
}

enum { FUNCTION_HINT_MAX = 96 };

/* The end of the message. `similar` may be NULL. */
static const char *function_hint(const char *name, const char *similar, char to[FUNCTION_HINT_MAX])
{
    const char *missing = sdb__feature_hint(name), *equivalent = dialect_equivalent(name);

    if (*missing || (!equivalent && !similar)) return missing;
    (void)snprintf(to, FUNCTION_HINT_MAX, "; did you mean %.64s%s?",
                   equivalent ? equivalent : similar, equivalent ? "" : "()");
    return to;
}

void sdb__fail_unknown_function(struct resolver *r, const struct expr *call, bool name_exists)
{
    const char *similar = name_exists ? NULL : similar_function(r->schema->functions, call->name);
    char hint[FUNCTION_HINT_MAX];

    sdb__parse_fail(r->p, SDB_INVALID, call->at,
                    name_exists ? "wrong number of arguments to function %s()%s"
                                : "no such function: %s%s",
                    call->name, function_hint(call->name, similar, hint));
}

void sdb__refuse_removed_pragma_table(struct parse *p, const struct source *source)
{
    const size_t prefix = strlen("pragma_");

    if (p->status == SDB_OK && ascii_ncasecmp(source->name, "pragma_", prefix) == 0 &&
        sdb__removed_setting_check(source->name + prefix, NULL) != SDB_OK)
        sdb__parse_fail(p, SDB_INVALID, source->at, "%s", sdb_errmsg());
}

void sdb__fail_unknown_table_function(struct parse *p, const struct source *source)
{
    char hint[FUNCTION_HINT_MAX];

    sdb__refuse_removed_pragma_table(p, source);
    sdb__parse_fail(p, SDB_INVALID, source->at,
                    "no such table: %s; no table-valued function has this name%s", source->name,
                    function_hint(source->name, NULL, hint));
}
