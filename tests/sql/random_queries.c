/* SPDX-License-Identifier: Apache-2.0 */
/*
 * random_queries.c: queries made by chance, and what they give: to be run with libsdb-sqlite3 and
 * with SQLite's own library, and compared (random_queries.sh).
 *
 *     random_queries SEED COUNT      a line each: rows, their digest, the query
 *     random_queries SEED COUNT N    the statements up to query N, for a shell
 *
 * With RANDOM_TABLES=rows or columns, the tables have no keys or indexes, and in the second case
 * ENGINE = COLUMN. Both must give the same output (tests/models/column/column.sh).
 * With RANDOM_FORMS=1, the tables and queries are those of random_forms.c. The names of the result
 * columns are then part of the answer.
 *
 * Idea: a small grammar, over some small tables in which values repeat, are missing, and have types
 *   that their columns did not ask for. After each EACH queries there are other tables. Rows are
 *   compared without their order, for it is left open; LIMIT stands only behind an order that
 *   leaves nothing open. Queries whose outcome depends on the order of rows are not made: columns
 *   beside GROUP BY, texts put together, sums that overflow, windows that count rows in an order
 *   that has ties. Of those that fail only that counts.
 */
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/abi.h"
#include "tests/sql/random_forms.h"
#include "tests/sql/random_text.h"

enum { EACH = 200, TABLES = 4, COLUMNS = 4, ALIASES = 40, DEEP = 3 };

static sqlite3 *db;

/* What an expression may use: the tables of this query, and of those around it. */
struct scope {
    const struct scope *outer;
    int aliases[4], count; /* as a0, a1, … */
    int depth;
};

static int next_alias;
static unsigned names; /* of WITH, that can be read: w0, w1, … */
static bool only_tells; /* statements are printed instead of run */
static bool has_forms, is_exact; /* random_forms.h */

/* ---- expressions -------------------------------------------------------------------------- */

static void expression(const struct scope *s, int deep);
static void condition(const struct scope *s, int deep);
static void subquery(const struct scope *outer, int columns);

static void column(const struct scope *s)
{
    while (s->outer && s->outer->count && dice(5) == 0) s = s->outer;
    add("a%d.c%u", s->aliases[dice((unsigned)s->count)], dice(COLUMNS));
}

static void literal(void)
{
    static const char *const words[] = {"'a'",  "'b'",   "'B'",  "'ab'", "''",  "'1'", "'2.0'",
                                        "' 3'", "x'61'", "NULL", "0.5",  "2.0", "-1",  "'1a'"};

    if (dice(2))
        add("%u", dice(8));
    else
        add("%s", words[dice(sizeof words / sizeof *words)]);
}

static void call(const struct scope *s, int deep)
{
    static const char *const calls[] = {"abs(",         "length(",       "upper(",     "typeof(",
                                        "coalesce(1, ", "ifnull(NULL, ", "nullif(2, ", "max(1, ",
                                        "min('a', ",    "CAST(",         "round(",     "-("};
    unsigned which = dice(sizeof calls / sizeof *calls);

    add("%s", calls[which]);
    expression(s, deep - 1);
    add("%s", calls[which][0] == 'C' ? (dice(2) ? " AS TEXT)" : " AS INTEGER)") : ")");
}

/* SQLite 3.40 writes a real with 15 digits, so each quotient is an integer or has few digits. */
static void arithmetic(const struct scope *s, int deep)
{
    static const char *const operators[] = {"+", "-", "*", "||", "%%"};
    static const char *const divisors[] = {"2", "-4", "2.0", "'2.0'", "0.5", "0", "'a'", "NULL"};
    const unsigned way = dice(sizeof operators / sizeof *operators + 1);
    const bool divides = way == sizeof operators / sizeof *operators;
    const bool divides_integers = divides && dice(2);

    add("%s", divides_integers ? "(CAST(" : "(");
    expression(s, deep - 1);
    add(divides_integers ? " AS INT)/CAST(" : divides ? "/ " : operators[way], 0);
    if (divides && !divides_integers)
        add("%s", divisors[dice(sizeof divisors / sizeof *divisors)]);
    else
        expression(s, deep - 1);
    add("%s", divides_integers ? " AS INT))" : ")");
}

static void expression(const struct scope *s, int deep)
{
    unsigned way = deep > 0 ? dice(14) : dice(8);

    if (way < 6) {
        column(s);
    } else if (way < 8) {
        literal();
    } else if (way < 10) {
        arithmetic(s, deep);
    } else if (way < 12) {
        call(s, deep);
    } else if (way == 12) {
        add("CASE WHEN ");
        condition(s, deep - 1);
        add(" THEN ");
        expression(s, deep - 1);
        add(" ELSE ");
        expression(s, deep - 1);
        add(" END");
    } else {
        add("(SELECT %s(", dice(2) ? "count" : "max");
        subquery(s, 0);
        add(")");
    }
}

static void comparison(const struct scope *s, int deep)
{
    static const char *const operators[] = {
        " = ", " = ", " = ", " < ", " >= ", " <> ", " IS ", " IS NOT ", " > ", " <= "};

    expression(s, deep - 1);
    add("%s", operators[dice(sizeof operators / sizeof *operators)]);
    expression(s, deep - 1);
}

static void condition(const struct scope *s, int deep)
{
    unsigned way = deep > 0 ? dice(16) : dice(6);

    if (way < 6) {
        comparison(s, deep > 1 ? 1 : deep);
    } else if (way < 11) {
        add("(");
        condition(s, deep - 1);
        add(dice(5) < 3 ? " AND " : " OR ");
        condition(s, deep - 1);
        add(")");
    } else if (way == 11) {
        add("NOT (");
        condition(s, deep - 1);
        add(")");
    } else if (way == 12) {
        expression(s, 0);
        add(dice(3) ? " IN (" : " NOT IN (");
        literal();
        add(", ");
        expression(s, 0);
        add(", %u)", dice(5));
    } else if (way == 13) {
        expression(s, 0);
        add(dice(2) ? " BETWEEN " : " NOT BETWEEN ");
        expression(s, 0);
        add(" AND ");
        literal();
    } else if (way == 14) {
        add(dice(2) ? "EXISTS (SELECT " : "NOT EXISTS (SELECT ");
        subquery(s, 1);
        add(")");
    } else {
        expression(s, 0);
        add(dice(3) ? " IN (SELECT " : " NOT IN (SELECT ");
        subquery(s, 1);
        add(")");
    }
}

/* ---- queries ------------------------------------------------------------------------------ */

static void from(struct scope *s, const struct scope *outer, int most);

/* A SELECT in FROM or WITH, of `most` tables: of columns, some computed; or of groups. */
static void derived(const struct scope *outer, int depth, int most)
{
    struct scope inner = {.outer = outer, .depth = depth};
    bool groups = dice(5) == 0;

    add("(SELECT ");
    for (int i = 0; i < COLUMNS; i++) {
        bool computes = dice(6) == 0;

        add("%s%s(a%d.c%u%s) AS c%d", i ? ", " : "",
            groups && i ? "count" : computes ? "ifnull" : "", next_alias, dice(COLUMNS),
            computes && !(groups && i) ? ", 'b'" : "", i);
    }
    from(&inner, outer, most);
    if (dice(2)) {
        add(" WHERE ");
        condition(&inner, 1);
    }
    add(groups ? " GROUP BY 1)" : ")");
}

static void source(struct scope *s, const struct scope *outer)
{
    int alias = next_alias++;

    if (names && dice(2)) {
        add("w%u", dice(names));
    } else if (s->depth < DEEP && dice(6) == 0) {
        derived(outer, s->depth + 1, dice(4) ? 1 : 2);
    } else {
        add("t%u", dice(TABLES));
    }
    add(" AS a%d", alias);
    s->aliases[s->count++] = alias;
}

static void from(struct scope *s, const struct scope *outer, int most)
{
    static const char *const joins[] = {", ",           " JOIN ",      " JOIN ",
                                        " LEFT JOIN ",  " LEFT JOIN ", " CROSS JOIN ",
                                        " RIGHT JOIN ", " FULL JOIN "};

    add(" FROM ");
    source(s, outer);
    while (s->count < most && dice(2)) {
        /* SQLite 3.40 takes an ON that is never true before these for a part of WHERE */
        unsigned join = dice(s->count == 1 ? 8 : 6);

        add("%s", joins[join]);
        source(s, outer);
        if (join == 0 || join == 5) continue;
        add(" ON a%d.c%u = a%d.c%u", s->aliases[dice((unsigned)s->count - 1)], dice(COLUMNS),
            s->aliases[s->count - 1], dice(COLUMNS));
        if (dice(3)) continue;
        add(" AND ");
        condition(&(struct scope){.aliases = {s->aliases[s->count - 1], s->aliases[0]}, .count = 2},
                  1);
    }
}

/* Behind "SELECT " or "SELECT max(": what is selected, of which the last alias is not known yet. */
static void subquery(const struct scope *outer, int columns)
{
    struct scope s = {.outer = outer, .depth = outer->depth + 1};
    unsigned given = dice(COLUMNS);

    if (s.depth > DEEP) {
        add(columns ? "1" : "1)");
        return;
    }
    add("a%d.c%u%s", next_alias, given, columns ? "" : ")");
    from(&s, NULL, 2);
    if (dice(5) == 0) return;
    add(" WHERE ");
    if (dice(2)) {
        /* not what is given: SQLite gives it as what it became to be compared, 1 for '1' */
        add("a%d.c%u = a%d.c%u AND ", s.aliases[0], (given + 1 + dice(COLUMNS - 1)) % COLUMNS,
            outer->aliases[dice((unsigned)outer->count)], dice(COLUMNS));
    }
    condition(&s, 1);
}

/* A SELECT of `width` columns. Only a compound's first is DISTINCT: SQLite forgets the others. */
static void query(int width, bool first)
{
    struct scope s = {.depth = 0};
    size_t begin = size, end;
    static char sources[TEXT_MOST];
    bool groups = dice(4) == 0;

    from(&s, NULL, 3); /* first: what is selected is of these */
    end = size;
    memcpy(sources, text + begin, end - begin);
    sources[end - begin] = '\0';
    size = begin;
    add("SELECT %s", first && !groups && dice(6) == 0 ? "DISTINCT " : "");
    if (groups) {
        int key = s.aliases[0];
        unsigned of = dice(COLUMNS);

        add("a%d.c%u", key, of);
        for (int i = 1; i < width; i++) {
            static const char *const functions[] = {"count(", "min(", "max(", "count(DISTINCT ",
                                                    "total("};

            add(", %s", functions[dice(5)]);
            column(&s);
            add(")");
        }
        add("%s", sources);
        if (dice(2)) {
            add(" WHERE ");
            condition(&s, 2);
        }
        add(" GROUP BY a%d.c%u", key, of);
        if (dice(3) == 0) add(" HAVING count(*) > %u", dice(4));
        return;
    }
    for (int i = 0; i < width; i++) {
        if (i) add(", ");
        expression(&s, 2);
    }
    add("%s", sources);
    if (dice(6)) {
        add(" WHERE ");
        condition(&s, 3);
    }
}

/* ---- WITH --------------------------------------------------------------------------------- */

/* Rows lead to others of their table. Both SELECTs have the same affinities: SQL leaves it open. */
static void recursion(void)
{
    unsigned table = dice(TABLES);
    struct scope s = {.aliases = {next_alias++}, .count = 1, .depth = DEEP};
    int a = s.aliases[0];

    add("(SELECT c0, c1, c2, 0 AS c3 FROM t%u AS a%d WHERE ", table, a);
    comparison(&s, 0);
    add(" UNION ALL SELECT t.c0, t.c1, t.c2, w.c3 + 1 FROM w%u AS w JOIN t%u AS t", names, table);
    add(" ON t.c0 = w.c%u + 1", dice(3));
    add(" WHERE w.c3 < %u)", 1 + dice(3));
}

/* One or two names, of which the second may read the first; each is about as large as a table. */
static void with(void)
{
    static const char *const ways[] = {"", "", "MATERIALIZED ", "NOT MATERIALIZED "};

    for (unsigned count = 1 + dice(2); names < count; names++) {
        add("%sw%u AS %s", names ? ", " : "WITH RECURSIVE ", names, ways[dice(4)]);
        if (dice(3))
            derived(NULL, DEEP, 1);
        else
            recursion();
    }
    add(" ");
}

/* ---- windows ------------------------------------------------------------------------------ */

/* One that does not end before it begins. RANGE has distances only in an order of one term. */
static void frame(bool by_rows, bool one_term)
{
    static const char *const bounds[] = {"UNBOUNDED PRECEDING", "2 PRECEDING", "1 PRECEDING",
                                         "CURRENT ROW",         "1 FOLLOWING", "3 FOLLOWING",
                                         "UNBOUNDED FOLLOWING"};
    static const char *const without[] = {"CURRENT ROW", "GROUP", "TIES"};
    unsigned begin = dice(6), end = begin ? begin + dice(7 - begin) : 1 + dice(6);

    add(" %s BETWEEN %s AND %s", by_rows ? "ROWS" : one_term && dice(2) ? "RANGE" : "GROUPS",
        bounds[begin], bounds[end]);
    if (dice(4) == 0) add(" EXCLUDE %s", without[dice(3)]);
}

/* Who tells one row from its peers has an order that ends with the numbers of the rows. */
static void window(const struct scope *s)
{
    static const struct {
        const char *begins, *ends; /* around a column; NULL: there is none */
        bool by_rows;
    } calls[] = {{"rank()", NULL, false},      {"dense_rank()", NULL, false},
                 {"cume_dist()", NULL, false}, {"percent_rank()", NULL, false},
                 {"row_number()", NULL, true}, {"ntile(3)", NULL, true},
                 {"lag(", ")", true},          {"lead(", ", 2, 'b')", true},
                 {"first_value(", ")", true},  {"last_value(", ")", true},
                 {"nth_value(", ", 2)", true}, {"count(", ")", false},
                 {"total(", ")", false},       {"avg(", ")", false},
                 {"min(", ")", false},         {"max(", ")", false}};
    enum { FRAMED = 8, AGGREGATES = 11, EXTREMES = 14 }; /* the first of them */
    unsigned which = dice(sizeof calls / sizeof *calls), terms = 1 + dice(2);
    bool by_rows = calls[which].by_rows || dice(3) == 0;

    add("%s", calls[which].begins);
    if (calls[which].ends) {
        column(s);
        add("%s", calls[which].ends);
    }
    /* SQLite 3.40 gives min and max of rows that their FILTER refuses, once a frame moves */
    if (which >= AGGREGATES && which < EXTREMES && dice(4) == 0) {
        add(" FILTER (WHERE ");
        comparison(s, 0);
        add(")");
    }
    add(" OVER (");
    if (dice(2)) {
        add("PARTITION BY ");
        column(s);
    }
    for (unsigned i = 0; i < terms; i++) {
        add(i ? ", " : " ORDER BY ");
        column(s);
        if (dice(3) == 0) add(" DESC");
        if (dice(5) == 0) add(dice(2) ? " NULLS FIRST" : " NULLS LAST");
    }
    for (int i = 0; by_rows && i < s->count; i++) add(", a%d.rowid", s->aliases[i]);
    if (which >= FRAMED && dice(4)) frame(by_rows, terms == 1);
    add(")");
}

/* A column, and windows beside it; of tables, whose rows have numbers. */
static void query_with_windows(int width)
{
    struct scope s = {.aliases = {next_alias, next_alias + 1}, .count = dice(3) ? 1 : 2};

    next_alias += 2;
    add("SELECT ");
    for (int i = 0; i < width; i++) {
        if (i) add(", ");
        (i || width == 1 ? window : column)(&s);
    }
    add(" FROM t%u AS a%d", dice(TABLES), s.aliases[0]);
    if (s.count == 2) {
        add(dice(2) ? " JOIN " : " LEFT JOIN ");
        add("t%u AS a%d", dice(TABLES), s.aliases[1]);
        add(" ON a%d.c%u", s.aliases[0], dice(COLUMNS));
        add(" = a%d.c%u", s.aliases[1], dice(COLUMNS));
    }
    if (dice(2)) return;
    add(" WHERE ");
    condition(&s, 2);
}

/* ---- all of a query ----------------------------------------------------------------------- */

static void make_query(void)
{
    static const char *const compounds[] = {" UNION ", " UNION ALL ", " EXCEPT ", " INTERSECT "};
    int width = 1 + (int)dice(3);

    size = 0;
    next_alias = 0;
    names = 0;
    if (dice(6) == 0) with();
    if (dice(6) == 0)
        query_with_windows(width);
    else
        query(width, true);
    if (dice(8) == 0) {
        add("%s", compounds[dice(4)]);
        query(width, false);
    }
    if (dice(6)) return;
    add(" ORDER BY 1");
    for (int i = 2; i <= width; i++) add(", %d%s", i, dice(2) ? " DESC" : "");
    if (dice(2)) add(" LIMIT %u OFFSET %u", dice(10), dice(3));
}

/* ---- tables ------------------------------------------------------------------------------- */

static void run(void)
{
    if (only_tells) {
        (void)printf("%s;\n", text);
        return;
    }
    if (sqlite3_exec(db, text, NULL, NULL, NULL) == SQLITE_OK) return;
    (void)fprintf(stderr, "random_queries: %s: %s\n", text, sqlite3_errmsg(db));
    exit(1);
}

/* Merges the rows into a row group, and for some tables then adds deltas. */
static void merge_and_change(unsigned table)
{
    size = 0;
    add("VACUUM");
    if (dice(2))
        add("; UPDATE t%u SET c1 = c2 WHERE c0 %% 5 = 1; DELETE FROM t%u WHERE c0 %% 7 = 2", table,
            table);
    run();
}

static void make_tables(void)
{
    const char *keyless = getenv("RANDOM_TABLES");
    static const char *const types[] = {"INT", "TEXT",    "REAL",
                                        "",    "NUMERIC", "TEXT COLLATE NOCASE"};

    for (unsigned t = 0; t < TABLES; t++) {
        unsigned rows = dice(3) ? dice(30) : dice(4);

        size = 0;
        add("DROP TABLE IF EXISTS t%u; CREATE TABLE t%u(c0 %s", t, t,
            !keyless && dice(2) ? "INTEGER PRIMARY KEY" : types[dice(6)]);
        for (unsigned c = 1; c < COLUMNS; c++) add(", c%u %s", c, types[dice(6)]);
        add(keyless && strcmp(keyless, "columns") == 0 ? ") ENGINE = COLUMN" : ")");
        run();
        for (unsigned i = 0; i < rows; i++) {
            size = 0;
            add("INSERT OR IGNORE INTO t%u VALUES(%u", t, dice(20));
            for (unsigned c = 1; c < COLUMNS; c++) {
                add(", ");
                literal();
            }
            add(")");
            run();
            if (keyless && i == rows - 1 - rows / 8 * (t % 2)) merge_and_change(t);
        }
        for (unsigned i = keyless ? 0 : dice(3); i > 0; i--) {
            size = 0;
            /* none is descending: by these SQLite 3.40 does not see that NOT IN has a NULL */
            add("CREATE INDEX i%u_%u ON t%u(c%u%s)", t, i, t, dice(COLUMNS), dice(2) ? ", c2" : "");
            if (!strstr(text, "c2, c2")) run();
        }
    }
}

/* ---- answers ------------------------------------------------------------------------------ */

static uint64_t digest(uint64_t of, const char *bytes, int count)
{
    while (has_forms && !is_exact && count && bytes[count - 1] == ' ') count--; /* as RTRIM */
    for (int i = 0; i < count; i++) {
        uint8_t byte = (uint8_t)bytes[i];

        of = (of ^ (!is_exact && byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte)) *
             UINT64_C(0x100000001b3);
    }
    return of;
}

/*
 * A value: its type and text. Reals have the digits that a sum in any order has; 2 is 2.0, and 'a'
 * is 'A', for which of them stands for both in a group or a union is left open.
 */
static uint64_t digest_value(sqlite3_stmt *stmt, int i, uint64_t of)
{
    int type = sqlite3_column_type(stmt, i);
    char real[40];

    if (type == SQLITE_FLOAT && !is_exact) {
        (void)snprintf(real, sizeof real, "%.9g", sqlite3_column_double(stmt, i) + 0.0);
        return digest(of, real, (int)strlen(real)) * 31 + SQLITE_INTEGER;
    }
    if (type == SQLITE_NULL) return of * 31 + SQLITE_NULL;
    return digest(of, (const char *)sqlite3_column_text(stmt, i), sqlite3_column_bytes(stmt, i)) *
               31 +
           (uint64_t)type;
}

/* SQLite gives the sixth column of one name a random suffix. */
static void print_names(sqlite3_stmt *stmt)
{
    for (int i = 0; i < sqlite3_column_count(stmt); i++) {
        const char *name = sqlite3_column_name(stmt, i), *colon = strchr(name, ':');
        const bool is_random = colon && strtoul(colon + 1, NULL, 10) > 4;

        (void)printf("%.*s|", (int)(is_random ? (size_t)(colon - name) : strlen(name)), name);
    }
}

static void answer(void)
{
    uint64_t sum = 0, rows = 0;
    sqlite3_stmt *stmt;
    int code = sqlite3_prepare_v2(db, text, -1, &stmt, NULL);

    while (code == SQLITE_OK || code == SQLITE_ROW) {
        uint64_t row = UINT64_C(0xcbf29ce484222325);

        code = sqlite3_step(stmt);
        for (int i = 0; code == SQLITE_ROW && i < sqlite3_column_count(stmt); i++)
            row = digest_value(stmt, i, row * 7);
        if (code != SQLITE_ROW) break;
        sum += row * (row >> 32 | 1); /* whatever their order */
        rows++;
    }
    if (code == SQLITE_DONE)
        (void)printf("%llu\t%016llx", (unsigned long long)rows, (unsigned long long)sum);
    else
        (void)printf("failed\t-");
    if (code == SQLITE_DONE && has_forms) print_names(stmt);
    (void)printf("\t%s\n", text);
    (void)sqlite3_finalize(stmt);
}

static void make_forms(uint64_t seed, uint64_t number)
{
    const char *keyless = getenv("RANDOM_TABLES");

    size = 0;
    if (number % EACH == 0) {
        add("%s", random_forms_tables(seed, number, !keyless,
                                      keyless && strcmp(keyless, "columns") == 0));
        run();
        size = 0;
    }
    add("%s", random_forms_query(seed, number, &is_exact));
}

int main(int argc, char **argv)
{
    unsigned long count = argc > 2 ? strtoul(argv[2], NULL, 10) : 0, wanted = 0;

    if (!count || argc > 4) {
        (void)fprintf(stderr, "usage: random_queries SEED COUNT [N]\n");
        return 2;
    }
    if (argc == 4) wanted = strtoul(argv[3], NULL, 10);
    if (wanted) count = wanted;
    only_tells = wanted > 0;
    has_forms = getenv("RANDOM_FORMS") != NULL;
    if (sqlite3_open(":memory:", &db) != SQLITE_OK) return 1;
    if (!only_tells) (void)printf("# %s\n", sqlite3_sourceid());
    for (unsigned long i = wanted ? (wanted - 1) / EACH * EACH : 0; i < count; i++) {
        shake(strtoull(argv[1], NULL, 10), i);
        if (has_forms) make_forms(strtoull(argv[1], NULL, 10), i);
        if (!has_forms && i % EACH == 0) make_tables();
        if (!has_forms) make_query();
        if (!only_tells)
            answer();
        else if (i + 1 == wanted)
            run();
    }
    return sqlite3_close(db) == SQLITE_OK ? 0 : 1;
}
