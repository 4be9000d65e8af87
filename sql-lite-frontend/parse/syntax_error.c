/* SPDX-License-Identifier: Apache-2.0 */
/*
 * syntax_error.c: the message for text that cannot be parsed.
 *
 * It starts with SQLite's words. If a construct of another dialect starts at the rejected token or
 * just before it, a hint follows, which the drop-in library removes (shim_message.c).
 */
#include <sdb/sql.h>

#include "sql-lite-frontend/parse/extended.h"

enum { HINT_DISTANCE_MAX = 3 };

static const char effort_hint[] = "pgvector's settings: give the index WITH (effort = n), or pass "
                                  "the effort as the third argument of the distance function";
static const char list_hint[] = "this list syntax: brackets need PRAGMA dialect = standard";
static const char sample_hint[] = "sampling: use ORDER BY random() LIMIT n";
static const char regex_hint[] = "this operator: use regexp_matches() or regexp_full_match()";
static const char power_hint[] = "this operator: use pow(x, y)";
static const char named_hint[] = "named arguments: pass them by position";
static const char opclass_hint[] = "operator classes except on the key of hnsw or ivfflat";

static const struct syntax_hint {
    const char *phrase;
    unsigned distance; /* it starts at most so many tokens before the rejected one */
    const char *hint;
} syntax_hints[] = {
    {"pivot", 3, "this form of PIVOT: use PIVOT (aggregate FOR column IN (values))"},
    {"unpivot", 3, "this form of UNPIVOT: use UNPIVOT (value FOR name IN (columns))"},
    {"array", 2, list_hint},
    {"{", 0, "maps: use a struct, or json_object()"},
    {"lambda", 1, "lambdas except in list_transform(), list_filter() and list_reduce()"},
    {"using sample", 1, sample_hint},
    {"tablesample", 1, sample_hint},
    {"similar to", 1, "SIMILAR TO: use regexp_full_match()"},
    {"~", 0, regex_hint},
    {"!~", 0, regex_hint},
    {"^", 0, power_hint},
    {"* *", 1, power_hint},
    {"/ /", 1, "//: use /, which truncates if both operands are integers"},
    {"vector_l2_ops", 0, opclass_hint},
    {"vector_ip_ops", 0, opclass_hint},
    {"vector_cosine_ops", 0, opclass_hint},
    {": =", 0, named_hint},
    {"= >", 1, named_hint},
    {"ignore nulls", 1, "IGNORE NULLS: use arg_max() or arg_min() with FILTER and OVER"},
    {"filter (", 2, "FILTER without WHERE: use FILTER (WHERE condition)"},
    {"by name", 0, "BY NAME except after UNION: list the columns in the same order"},
    {"except all", 1, "EXCEPT ALL: use EXCEPT, with row_number() to keep duplicates"},
    {"intersect all", 1, "INTERSECT ALL: use INTERSECT, with row_number() to keep duplicates"},
    {"* except", 3, "* EXCEPT: use * EXCLUDE (columns)"},
    {"rows with ties", 1, "WITH TIES: use QUALIFY rank() OVER (ORDER BY ...) <= n"},
    {"with ordinality", 1, "WITH ORDINALITY: use row_number() OVER ()"},
    {"with rollup", 0, "WITH ROLLUP: use GROUP BY ROLLUP (columns)"},
    {"positional join", 0, "POSITIONAL JOIN: join on row_number() OVER ()"},
    {"placing", 0, "OVERLAY: use substr() and ||"},
    {"select top", 2, "TOP: use LIMIT"},
    {"for update", 1, "FOR UPDATE: use BEGIN ISOLATION LEVEL SERIALIZABLE"},
    {", from", 1, "a trailing comma: remove it"},
    {"show", 0, "this form of SHOW: use SHOW TABLES, DESCRIBE or PRAGMA"},
    {"vacuum analyze", 2, "VACUUM ANALYZE: run VACUUM and ANALYZE separately"},
    {"cluster", 0, "CLUSTER: rows are stored in the order of their key"},
    {"alter column", 3, "this form of ALTER COLUMN: add a column, fill it, and drop the old one"},
    {"gist_geometry_ops_nd", 0, "gist_geometry_ops_nd except on the key of a gist index"},
    {"set (", 0, "changing the options of a table: copy its rows to a new one"},
    {") . geom", 1, "ST_Dump and the like: use ST_GeometryN() with generate_series()"},
    {"create extension", 1, "extensions: remove the statement; vectors and geometries need none"},
    {"set hnsw .", 0, effort_hint},
    {"set ivfflat .", 0, effort_hint},
    {"set local hnsw .", 0, effort_hint},
    {"set local ivfflat .", 0, effort_hint},
    {"create schema", 1, "schemas: use ATTACH"},
    {"create sequence", 1, "sequences: use INTEGER PRIMARY KEY AUTOINCREMENT"},
    {"create type", 1, "user-defined types: use a CHECK constraint"},
    {"create macro", 1, "macros: use a view, or register a function"},
    {"create materialized", 1, "materialized views: use CREATE TABLE ... AS"},
};

static const char *find_syntax_hint(const struct parse *p, struct token rejected)
{
    const char *starts[HINT_DISTANCE_MAX + 1] = {NULL}, *at = p->text;
    struct token token;

    while (sdb__token_next(&at, p->end, &token) != TOKEN_END && token.text <= rejected.text) {
        for (unsigned i = HINT_DISTANCE_MAX; i; i--) starts[i] = starts[i - 1];
        starts[0] = token.text;
    }
    for (size_t i = 0; i < sizeof syntax_hints / sizeof *syntax_hints; i++)
        for (unsigned k = 0; k <= syntax_hints[i].distance && starts[k]; k++)
            if (sdb__phrase_match(starts[k], p->end, syntax_hints[i].phrase))
                return syntax_hints[i].hint;
    return *rejected.text == '[' && rejected.size > 1 ? list_hint : NULL;
}

/* An unterminated literal or quoted name is reported with the rest of the text, as in SQLite. */
static struct token unrecognized_text(const struct parse *p, struct token token)
{
    const bool is_blob = (*token.text | 0x20) == 'x' && token.text + 1 < p->end;

    if (*token.text == '!' || sdb__phrase_match(token.text, p->end, "::"))
        token.size = 1;
    else if (strchr("'\"`[", token.text[is_blob]))
        token.size = (uint32_t)(p->end - token.text);
    return token;
}

/* Unless the second pass got well past the first, the text is not in the extended syntax. */
static struct token token_to_report(const struct parse *p, struct token first, struct token second)
{
    const char *at = first.text;
    struct token skipped;

    if (!at) return second;
    (void)sdb__token_next(&at, p->end, &skipped);
    (void)sdb__token_next(&at, p->end, &skipped);
    return second.text > skipped.text ? second : first;
}

void sdb__syntax_error(struct parse *p, struct token first, struct token second)
{
    struct token token = token_to_report(p, first, second);
    const uint32_t at = (uint32_t)(token.text - p->text);
    const char *hint = token.size ? find_syntax_hint(p, token) : NULL;
    const char *lead = hint ? "; sdb does not support " : "";
    uint32_t size;

    if (!token.size) {
        sdb__parse_fail(p, SDB_INVALID, at, "incomplete input");
    } else if (sdb__token_read(token.text, p->end, &size) == TOKEN_WRONG) {
        token = unrecognized_text(p, token);
        sdb__parse_fail(p, SDB_INVALID, at, "unrecognized token: \"%.*s\"%s%s", token_shown(token),
                        token.text, lead, hint ? hint : "");
    } else {
        sdb__parse_fail(p, SDB_INVALID, at, "near \"%.*s\": syntax error%s%s", token_shown(token),
                        token.text, lead, hint ? hint : "");
    }
}
