/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plaintable.c
 *
 * Idea: sdb has taken the definition, so it is sound, and its words and parentheses are enough to
 *   find the way: a column's type is its second word, and the options follow the last parenthesis.
 *
 *       t(b BOOLEAN, d DECIMAL(4, 2) CHECK(d < 10)) ENGINE = LSM, STRICT
 *       t(b INT, d REAL CHECK(d < 10)) STRICT
 *
 * Invariants: I1 values need no change: a type becomes the one that they are stored as, except
 *   that a DECIMAL of up to 15 digits becomes REAL, so that SQLite compares it as a number.
 *   I2 BOOLEAN becomes INT, for an INTEGER that is the key would be the number of its row.
 * Not here: functions and clauses that SQLite lacks, in expressions, views and triggers
 *   (ddl/portable_check.h).
 */
#include "tools/formats/plaintable.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/text/embedding.h"
#include "sql-lite-frontend/ddl/column_types.h"
#include "sql-lite-frontend/ddl/portable_check.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/standard_table.h"

/* ---- words -------------------------------------------------------------------------------- */

/* A name, something in quotes, or one other byte; empty at the end of the text. */
struct piece {
    const char *begin, *end;
};

static bool is_of_name(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '$' || c & 0x80;
}

static bool is_quote(char c)
{
    return c && strchr("\"'`[", c);
}

/* Behind the next `end`, or at the end of the text. */
static const char *behind(const char *at, const char *end)
{
    const char *found = strstr(at, end);

    return found ? found + strlen(end) : at + strlen(at);
}

static struct piece piece_at(const char *at)
{
    const char *end;

    while (isspace((unsigned char)*at) || strncmp(at, "--", 2) == 0 || strncmp(at, "/*", 2) == 0)
        at = *at == '-' ? behind(at, "\n") : *at == '/' ? behind(at + 2, "*/") : at + 1;
    end = at;
    if (*at == '[')
        end = behind(at, "]");
    else if (is_quote(*at))
        while (*end == *at) end = behind(end + 1, (const char[]){*at, '\0'});
    else
        while (is_of_name(*end)) end++;
    return (struct piece){at, end == at && *at ? at + 1 : end};
}

static struct piece after(struct piece p)
{
    return piece_at(p.end);
}

/* The same; but what is in parentheses is passed over with them. */
static struct piece after_all(struct piece p)
{
    for (int depth = *p.begin == '('; depth && *p.begin;) {
        p = after(p);
        depth += (*p.begin == '(') - (*p.begin == ')');
    }
    return after(p);
}

static struct piece unquoted(struct piece p)
{
    return is_quote(*p.begin) && p.end - p.begin > 1 ? (struct piece){p.begin + 1, p.end - 1} : p;
}

static bool is_same(struct piece a, struct piece b)
{
    return a.end - a.begin == b.end - b.begin &&
           strncasecmp(a.begin, b.begin, (size_t)(a.end - a.begin)) == 0;
}

static bool is(struct piece p, const char *word)
{
    return is_same(p, (struct piece){word, word + strlen(word)});
}

/* ---- columns ------------------------------------------------------------------------------ */

/* The comma or parenthesis that ends the column or constraint that begins behind `p`. */
static struct piece end_of_part(struct piece p)
{
    for (p = after(p); !strchr(",)", *p.begin);) p = after_all(p);
    return p;
}

/* The type of the part that begins behind `p`, without its digits; a constraint's is empty. */
static struct piece type_of(struct piece p)
{
    struct piece name = after(p), type = unquoted(after(name));

    if (is(name, "constraint")) return (struct piece){type.begin, type.begin};
    type.end = type.begin;
    while (is_of_name(*type.end)) type.end++;
    return type;
}

static bool is_marked(struct piece before)
{
    return strncmp(after(before).end, " " DIALECT_STANDARD, strlen(" " DIALECT_STANDARD)) == 0;
}

/* Whether the DECIMAL column that begins behind `before` becomes REAL. */
static bool has_few_digits(struct piece before)
{
    const struct piece open = after(after(after(before)));
    const unsigned long digits = *open.begin == '(' ? strtoul(after(open).begin, NULL, 10) : 0;

    return digits <= STRICT_PRECISION_MAX &&
           decimal_is_portable(strict_decimal((unsigned)digits, 0));
}

/* Whether it is a column whose decimals stay text. `is_typed` is true of its whole table. */
static bool is_decimal(struct piece open, struct piece name, bool is_typed)
{
    if (*name.begin == '\'') return false;
    for (struct piece p = open; *p.begin && *p.begin != ')'; p = end_of_part(p))
        if (is_same(unquoted(after(p)), unquoted(name)))
            return !has_few_digits(p) &&
                   (is_marked(p) ? is(type_of(p), "decimal") || is(type_of(p), "numeric")
                                 : is_typed && is(type_of(p), "decimal"));
    return false;
}

/* What is not replaced is copied. */
struct rewriting {
    struct bytebuf *out;
    const char *copied; /* up to here */
    bool is_typed;      /* the table is STRICT or TYPED */
};

static void replace(struct rewriting *r, const char *begin, const char *end, const char *with)
{
    bytebuf_add(r->out, r->copied, (size_t)(begin - r->copied));
    bytebuf_add_text(r->out, with);
    r->copied = end;
}

/* As a text, 9.00 would not be less than 10: rows that are sound would break their CHECK. */
static void write_check(struct rewriting *r, struct piece open, struct piece check)
{
    const char *end = after_all(after(check)).begin, *begin = NULL;

    for (struct piece p = after(check); p.begin < end; p = after(p)) {
        if (!begin) begin = p.begin; /* of table.column */
        if (*p.begin == '.' || *after(p).begin == '.') continue;
        if (*after(p).begin != '(' && is_decimal(open, p, r->is_typed)) {
            replace(r, begin, begin, "CAST(");
            replace(r, p.end, p.end, " AS NUMERIC)");
        }
        begin = NULL;
    }
}

static void write_checks(struct rewriting *r, struct piece open, struct piece before)
{
    const char *end = end_of_part(before).begin;

    for (struct piece p = after(before); p.begin < end; p = after_all(p))
        if (is(p, "check")) write_check(r, open, p);
}

static void write_strict_part(struct rewriting *r, struct piece before, bool strict)
{
    struct piece type = type_of(before), whole = after(after(before));
    /* In a STRICT table, only these types have arguments. PRIMARY KEY(a) is no column. */
    bool vector = strict && type.end > type.begin && *after(whole).begin == '(' &&
                  !is(type, "decimal") && !is(type, "key");

    if ((vector || is(type, "decimal")) && *after(whole).begin == '(')
        for (struct piece p = whole; *p.begin && *p.begin != ')'; whole.end = p.end) p = after(p);
    if (is(after(type), "with") || is(after(type), "without")) /* TIME ZONE */
        whole.end = after(after(after(type))).end;
    if (strict && (is(type, "geometry") || is(type, "geography")))
        replace(r, whole.begin, whole.end, "ANY");
    else if (vector)
        replace(r, whole.begin, whole.end, "BLOB");
    if (is(type, "boolean")) replace(r, whole.begin, whole.end, "INT");
    if (is(type, "decimal"))
        replace(r, whole.begin, whole.end, has_few_digits(before) ? "REAL" : "TEXT");
    if (is(type, "date") || is(type, "timestamp") || is(type, "uuid") || is(type, "json") ||
        is(type, "time") || is(type, "timestamptz") || is(type, "interval"))
        replace(r, whole.begin, whole.end, "TEXT");
}

/* A list or struct becomes its JSON text. Returns false for any other part. */
static bool write_nested_part(struct rewriting *r, struct piece before, bool is_checked)
{
    const char *type = after(after(before)).begin, *end;
    bool is_new;

    if (!is_of_name(*type) || is(after(before), "constraint")) return false;
    end = sdb__nested_type_end(type, end_of_part(before).begin, &is_new);
    if (!end || (!is_checked && !is_new)) return false;
    replace(r, type, end, "TEXT ");
    return true;
}

/* A marked column gets the type that it is stored as. Returns false for any other part. */
static bool write_marked_part(struct rewriting *r, struct piece before)
{
    const char *name_end = after(before).end, *begin = after(after(before)).begin, *end;
    struct column column = {.affinity = AFFINITY_BLOB};
    char type[STRICT_NAME_MAX * 2];
    bool is_new;

    if (!is_marked(before)) return false;
    end = sdb__nested_type_end(begin, end_of_part(before).begin, &is_new);
    if (end) {
        column.affinity = AFFINITY_TEXT;
    } else {
        end = sdb__column_type_end(name_end, end_of_part(before).begin);
        (void)snprintf(type, sizeof type, "%.*s", end > begin ? (int)(end - begin) : 0, begin);
        column.type = type;
        (void)sdb__standard_column_define(&column);
        if (column.strict.type == STRICT_DECIMAL && has_few_digits(before))
            column.affinity = AFFINITY_REAL;
    }
    replace(r, name_end, end, column.affinity == AFFINITY_TEXT      ? " TEXT "
                              : column.affinity == AFFINITY_INTEGER ? " INT "
                              : column.affinity == AFFINITY_REAL    ? " REAL " : " BLOB ");
    return true;
}

/* Under these two names, SQLite would store the text '007' as the number 7. */
static void write_series_part(struct rewriting *r, struct piece before)
{
    const struct piece type = type_of(before), whole = after(after(before));

    if (is(type, "string") || is(type, "tag")) replace(r, whole.begin, whole.end, "TEXT");
}

/* ---- the table ---------------------------------------------------------------------------- */

static bool has_option(struct piece close, const char *word)
{
    while (*close.begin && !is(unquoted(close), word)) close = after(close);
    return *close.begin;
}

void plaintable_write(struct bytebuf *out, const char *definition)
{
    struct rewriting r = {out, definition, false};
    struct piece open = piece_at(definition), close;
    bool strict, typed, keyed, is_series;

    while (*open.begin && *open.begin != '(') open = after(open);
    for (close = open; *close.begin && *close.begin != ')';) close = end_of_part(close);
    strict = has_option(close, "strict");
    typed = has_option(close, "typed");
    r.is_typed = strict || typed;
    keyed = has_option(close, "without");
    is_series = has_option(close, "series");
    for (struct piece p = open; p.begin < close.begin; p = end_of_part(p)) {
        if (!write_marked_part(&r, p) &&
            !write_nested_part(&r, p, strict || plaintable_is_standard(definition))) {
            if (is_series) write_series_part(&r, p);
            if (r.is_typed) write_strict_part(&r, p, strict);
        }
        write_checks(&r, open, p);
    }
    if (!typed && !has_option(close, "engine")) {
        bytebuf_add_text(out, r.copied);
        return;
    }
    replace(&r, close.end, close.end, keyed ? " WITHOUT ROWID" : "");
    if (strict) bytebuf_add_text(out, keyed ? ", STRICT" : " STRICT");
}

bool plaintable_is_standard(const char *definition)
{
    return sdb__dialect_is_standard(definition, strchr(definition, 0), false);
}

bool plaintable_has_checked_column(const char *definition)
{
    struct piece p = piece_at(definition);

    while (*p.begin && *p.begin != '(') p = after(p);
    return (sdb__embedding_mentions_checked_type(definition) || strcasestr(p.begin, "serial") ||
            strcasestr(p.begin, "geography")) &&
           !has_option(after_all(p), "strict");
}

void plaintable_write_entry(struct bytebuf *out, const char *name, const char *definition)
{
    bytebuf_add_text(out, "PRAGMA writable_schema=ON;\nINSERT INTO sqlite_schema"
                          "(type,name,tbl_name,rootpage,sql)VALUES('table',");
    for (int i = 0; i < 2; i++) {
        bytebuf_add_quoted_text(out, name, '\'');
        bytebuf_add_byte(out, ',');
    }
    bytebuf_add_text(out, "0,");
    bytebuf_add_quoted_text(out, definition, '\'');
    bytebuf_add_text(out, ");\nPRAGMA writable_schema=OFF;\n");
}

void plaintable_write_definition_query(struct bytebuf *out, const char *name)
{
    bytebuf_add_text(out, "SELECT printf('CREATE TABLE \"%w\"(%s)', ");
    bytebuf_add_quoted_text(out, name, '\'');
    bytebuf_add_text(out, ", group_concat(printf('\"%w\"', name), ', ')) FROM pragma_table_info(");
    bytebuf_add_quoted_text(out, name, '\'');
    bytebuf_add_text(out, ", 'main')");
}

bool plaintable_is_materialized(const char *definition)
{
    static const char start[] = "CREATE MATERIALIZED ";

    return strncmp(definition, start, strlen(start)) == 0;
}

sdb_status plaintable_check_answers(sdb_sql *sql, const char *definition)
{
    sdb_stmt *host = NULL;
    sdb_status status = sdb_stmt_prepare_sqlite(sql, "SELECT count(*) FROM main.sqlite_schema",
                                                SDB_SQL_WHOLE, &host, NULL);

    if (status == SDB_OK) status = sdb_stmt_step(host);
    if (status == SDB_OK) status = sdb__portable_check(host, definition);
    sdb_stmt_free(host);
    return status;
}
