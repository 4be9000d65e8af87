/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inspection.c: DESCRIBE, SUMMARIZE and SHOW TABLES, with DuckDB's columns.
 *
 * Each is written as the text of a query. The inspected query becomes a CTE that this text reads,
 * so it runs at most once.
 */
#include <stdio.h>

#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/schema/standard_table.h"

#define INSPECTED "sdb inspected"
/* The bytes of a blob or a geometry are no text. */
#define AS_TEXT(x) "iif(typeof(" x ") = 'blob', '\\x' || hex(" x "), " x " || '')"
/* The squares of larger numbers overflow, which is an error. */
#define SMALL_NUMBER "iif(n BETWEEN -1e150 AND 1e150, n, NULL)"
#define DEVIATION "iif(count(" SMALL_NUMBER ") = count(n), stddev_samp(" SMALL_NUMBER "), NULL)"

enum { INSPECTED_NAME_MAX = 16 };

static void add_text_or_null(struct sql_text *t, const char *text, const char *after)
{
    if (text)
        sdb__text_quote(t, text, '\'');
    else
        sdb__text_add(t, "NULL");
    sdb__text_add(t, after);
}

static void add_name_and_type(const struct parse *p, struct sql_text *t, const struct fact *fact)
{
    static const char *const affinities[] = {"ANY", "ANY", "TEXT", "NUMERIC", "INTEGER", "REAL"};
    char name[STRICT_NAME_MAX];
    const char *type = p->is_standard ? sdb__standard_name(fact->strict, fact->type, name) : NULL;

    if (!type) type = fact->type && *fact->type ? fact->type : sdb__strict_name(fact->strict, name);
    add_text_or_null(t, fact->name, ", ");
    add_text_or_null(t, *type ? type : affinities[fact->affinity], ", ");
}

static const char *key_kind_of(const struct table *table, int column)
{
    if (table->columns[column].is_key || column == table->rowid) return "PRI";
    for (const struct index *index = table->indexes; index; index = index->next)
        for (unsigned i = 0; index->origin == ORIGIN_UNIQUE && i < index->count; i++)
            if (index->parts[i].column == column) return "UNI";
    return NULL;
}

static void write_description(const struct parse *p, struct sql_text *t, const struct with *input)
{
    sdb__text_add(t, "SELECT * FROM (VALUES ");
    for (unsigned i = 0; i < input->fact_count; i++) {
        const struct fact *fact = &input->facts[i];
        const struct column *column =
            fact->of && fact->of_column >= 0 ? &fact->of->columns[fact->of_column] : NULL;
        const bool is_required = column && (column->not_null || fact->of_column == fact->of->rowid);

        sdb__text_add(t, i ? ", (" : "(");
        add_name_and_type(p, t, fact);
        add_text_or_null(t, is_required ? "NO" : "YES", ", ");
        add_text_or_null(t, column ? key_kind_of(fact->of, fact->of_column) : NULL, ", ");
        add_text_or_null(t, column ? column->standard_text : NULL, ", NULL)");
    }
    sdb__text_add(t, ") t(column_name, column_type, \"null\", \"key\", \"default\", extra)");
}

/* The mean, the deviation and the quartiles, over the values `v` and the numbers `n` among them. */
static const char *distribution_of(const struct parse *p, const struct fact *fact)
{
    if (fact->strict.type == STRICT_BOOLEAN) return "NULL, NULL, NULL, NULL, NULL";
    if (p->is_standard && strict_is_integer(fact->strict))
        return "avg(n), stddev_samp(n), quantile_cont(n, 0.25)::INT, quantile_cont(n, 0.5)::INT, "
               "quantile_cont(n, 0.75)::INT";
    if (strict_is_datetime(fact->strict))
        return "avg(v) || '', NULL, quantile_cont(v, 0.25) || '', "
               "quantile_cont(v, 0.5) || '', quantile_cont(v, 0.75) || ''";
    return "avg(n), " DEVIATION ", quantile_cont(n, 0.25), quantile_cont(n, 0.5), "
           "quantile_cont(n, 0.75)";
}

static void write_summary(struct parse *p, struct sql_text *t, struct with *input)
{
    char *name = sdb__parse_array(p, input->fact_count, INSPECTED_NAME_MAX);

    if (input->fact_count > COMPOUND_MOST)
        sdb__parse_fail(p, SDB_LIMIT, input->at, "SUMMARIZE takes at most %d columns",
                        COMPOUND_MOST);
    sdb__text_add(t, "SELECT * FROM (");
    for (unsigned i = 0; name && i < input->fact_count; i++, name += INSPECTED_NAME_MAX) {
        struct fact *fact = &input->facts[i];
        const bool is_own = strict_is_own(fact->strict) || fact->vector_format;

        sdb__text_add(t, i ? " UNION ALL SELECT " : "SELECT ");
        add_name_and_type(p, t, fact);
        (void)snprintf(name, INSPECTED_NAME_MAX, "c%u", i); /* its own name may not be unique */
        fact->name = name;
        sdb__text_add(t, is_own ? "min(v) || '', max(v) || ''"
                                : AS_TEXT("min(v)") ", " AS_TEXT("max(v)"));
        sdb__text_add(t, ", approx_count_distinct(v), ");
        sdb__text_add(t, distribution_of(p, fact));
        sdb__text_add(t, ", count(*), (100.0 * (count(*) - count(v)) / nullif(count(*), 0))"
                         "::DECIMAL(9, 2) FROM (SELECT v, ");
        sdb__text_add(t, fact->strict.type == STRICT_DECIMAL ? "CAST(v AS REAL)"
                         : is_own                            ? "NULL"
                         : "iif(typeof(v) IN ('integer', 'real'), v, NULL)");
        sdb__text_add(t, " AS n FROM (SELECT ");
        sdb__text_add(t, name);
        if (fact->vector_format) sdb__text_add(t, "::REAL[]");
        sdb__text_add(t, " AS v FROM \"" INSPECTED "\"))");
    }
    sdb__text_add(t, ") t(column_name, column_type, min, max, approx_unique, avg, std, q25, q50, "
                     "q75, count, null_percentage)");
}

static const char tables_query[] =
    "SELECT name FROM (SELECT name, type FROM main.sqlite_schema UNION ALL "
    "SELECT name, type FROM temp.sqlite_schema) "
    "WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*' ORDER BY name";

/* The text has its own positions, and the connection's limits and functions do not apply to it. */
static void resolve_written_query(struct resolver *r, struct source *source, struct sql_text *t,
                                  const struct names *names)
{
    struct parse own = *r->p;
    struct resolver inner = *r;

    own.limits = NULL;
    own.is_standard = false;
    inner.p = &own;
    inner.watch = NULL;
    inner.builtins_only = true;
    source->select = sdb__text_select(&own, t);
    if (source->select) {
        own.end = own.text + strlen(own.text);
        source->select->with = names->with;
        sdb__resolve_select(&inner, source->select, names->around, NULL);
    }
    r->p->status = own.status;
    r->next_source = inner.next_source;
    r->deepest = inner.deepest;
}

void sdb__resolve_inspection(struct resolver *r, struct source *source, struct select *core)
{
    struct with *input = sdb__parse_alloc(r->p, sizeof *input);
    struct names *names = sdb__parse_alloc(r->p, sizeof *names);
    struct sql_text t = {.allocator = r->p->arena->allocator};

    if (r->p->status != SDB_OK) return;
    *input = (struct with){.name = INSPECTED, .select = source->select, .at = source->at};
    *names = (struct names){core->names, source->select ? input : NULL, core->outer, 0, NULL};
    (void)sdb__resolve_with(r, &(struct source){.name = INSPECTED, .at = source->at},
                            &(struct select){.names = names});
    if (r->p->status != SDB_OK) return;
    switch (source->inspection) {
    case INSPECT_DESCRIBE: write_description(r->p, &t, input); break;
    case INSPECT_SUMMARIZE: write_summary(r->p, &t, input); break;
    default: sdb__text_add(&t, tables_query);
    }
    resolve_written_query(r, source, &t, names);
}

bool sdb__recognize_inspection(struct resolver *r, struct source *source, const struct select *core)
{
    struct parse *p = r->p;
    const struct token none = {0};
    const char *at;
    struct token table;

    if (!source->alias || core->from.count != 1 || !core->result.count) return false;
    at = p->text + core->at;
    if (sdb__phrase_match(at, p->end, "( show tables"))
        source->inspection = INSPECT_TABLES;
    else if (sdb__phrase_match(at, p->end, "( describe"))
        source->inspection = INSPECT_DESCRIBE;
    else if (sdb__phrase_match(at, p->end, "( summarize"))
        source->inspection = INSPECT_SUMMARIZE;
    else
        return false;
    for (int i = 0; i < 3; i++) (void)sdb__token_next(&at, p->end, &table);
    if (source->inspection != INSPECT_TABLES)
        source->select = sdb__parse_select_source(p, sdb__parse_source(p, none, table, none));
    source->name = source->alias = NULL;
    return true;
}
