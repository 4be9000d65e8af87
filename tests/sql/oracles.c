/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oracles.c: queries made by chance agree with others that must give the same.
 *
 *     SEED=7 SCHEMAS=1000 tests/sql/oracles     a long run
 *     SEED=7 SCHEMAS=1 TELL=1 tests/sql/oracles prints what makes that schema, for a shell
 *
 * Idea: a *round* is a FROM, one of its rows (the *pivot*), and a condition p of the kinds that a
 *   planner makes use of, over tables that are large enough for indexes to pay. Three oracles:
 *   TLP    the rows with p, with NOT p and with p IS NULL are all rows; so for groups and DISTINCT.
 *   NoREC  WHERE p gives those rows for which p is true as a column, where no planner looks at it.
 *          Here ON, what is joined and ORDER BY are hidden from it too, and rows are compared.
 *   PQS    the pivot is in that one of the three parts in which truth.h says it is.
 * Source: Rigger and Su, 2020 (SQLancer): "Finding Bugs in Database Systems via Query
 *   Partitioning", "Detecting Optimization Bugs in Database Engines via Non-Optimizing Reference
 *   Engine Construction", "Testing Database Engines via Pivoted Query Synthesis".
 * Not here: functions, arithmetic and deep nesting: random_queries.c.
 */
#include <ctype.h>

#include "engine/base/bytes.h"
#include "tests/sql/sql_memory.h"
#include "tests/sql/truth.h"
/* last, for the others use its names */
#include "tests/sql/random_text.h"

enum { TABLES = 4, VIEWS = 4, SOURCES = 3, ROUNDS = 60, JOINED_MOST = 20000, PIECE = 4096 };
enum { KEY = 4, COLUMNS }; /* c0 has few values, c1 … c3 more, c4 another one in each row */

#define ANY(list) ((list)[dice(sizeof(list) / sizeof *(list))])

static const char *const orderings[] = {"BINARY", "NOCASE", "RTRIM"};

/* t0, t1 …: tables, then views. */
static struct relation {
    struct operand columns[COLUMNS];
    unsigned rows;      /* at most */
    unsigned favourite; /* column: planners draw conclusions where terms meet */
} relations[TABLES + VIEWS];

/* The round. */
static struct relation pivot[SOURCES]; /* of a0, a1 … */
static unsigned sources;
static char from[PIECE], hidden_from[PIECE];
static char parts[YES + 1][PIECE]; /* conditions: for the rows of which p is that */
static bool has_subquery;          /* of which truth.h knows nothing */

static uint64_t seed;
static unsigned queries, pivots, splits;

/* Moves the text there. */
static void take(char to[PIECE])
{
    ck_assert_uint_lt(size, PIECE);
    memcpy(to, text, size + 1);
    size = 0;
}

/* Runs the text, which stays readable until the next is begun. */
static void run(sdb_row_fn fn, void *context)
{
    if (!fn && kv_number("TELL", 0)) printf("%s;\n", text);
    (void)fflush(stdout);
    if (sdb_sql_exec(sql, text, fn, context) != SDB_OK)
        ck_abort_msg("SEED=%llu: %s\n%s", (unsigned long long)seed, sdb_errmsg(), text);
    queries += fn != NULL;
    size = 0;
}

/* ---- values ------------------------------------------------------------------------------- */

/* Texts have characters that stand beside the letters, and those that patterns are made of. */
static struct operand any_value(void)
{
    static const char *const bits[] = {"a", "a", "A", "b", "B", "z", "Z", "@", "[",
                                       "`", "{", " ", " ", "1", "2", "%", "_", "\xc3\xa9"};
    static const char *const reals[] = {"0.5", "1.0", "2.0", "-1.5", "12.25", "4294967296.0"};
    static const sdb_type types[] = {SDB_NULL, SDB_INTEGER, SDB_INTEGER, SDB_INTEGER, SDB_REAL,
                                     SDB_TEXT, SDB_TEXT,    SDB_TEXT,    SDB_TEXT,    SDB_BLOB};
    struct operand v = {.type = ANY(types)};
    char *end = v.text;

    if (v.type == SDB_INTEGER)
        (void)snprintf(v.text, sizeof v.text, "%d", (int)dice(dice(2) ? 8 : 300) - 2);
    else if (v.type == SDB_REAL)
        (void)stpcpy(end, ANY(reals));
    else if (v.type != SDB_NULL)
        for (unsigned i = dice(20) ? 1 + dice(3) : 0; i > 0; i--) end = stpcpy(end, ANY(bits));
    return v;
}

static struct operand literal(struct operand v)
{
    if (v.type == SDB_BLOB) {
        add("x'");
        for (const char *at = v.text; *at; at++) add("%02x", (unsigned)(*at & 0xff));
        add("'");
    } else {
        add(v.type == SDB_TEXT ? "'%s'" : "%s", v.type == SDB_NULL ? "NULL" : v.text);
    }
    v.leaning = TO_NONE;
    v.ordering = BY_BINARY;
    v.rank = OF_NOTHING;
    return v;
}

/* The same, or one that differs in the case of its letters, or any. */
static struct operand value_near(struct operand v)
{
    unsigned way = dice(5);

    for (char *at = v.text; *at && way < 2; at++)
        if (isalpha(*at & 0xff)) *at ^= 'a' ^ 'A';
    return way < 3 ? v : any_value();
}

static struct operand literal_near(struct operand v)
{
    return literal(value_near(v));
}

static void collate(struct operand *v, enum rank rank)
{
    v->ordering = (enum ordering)dice(3);
    v->rank = rank;
    add(" COLLATE %s", orderings[v->ordering]);
}

static struct operand column(unsigned source, unsigned number)
{
    add("a%u.c%u", source, number);
    return pivot[source].columns[number];
}

/* Something that an index may have. */
static struct operand term(unsigned source)
{
    bool lowers = dice(12) == 0;
    struct operand v, low = {.type = SDB_TEXT};

    if (lowers) add("lower(");
    v = column(source, dice(2) ? pivot[source].favourite : dice(COLUMNS));
    if (lowers) {
        add(")");
        for (size_t i = 0; v.text[i]; i++) low.text[i] = (char)tolower(v.text[i] & 0xff);
        if (v.type == SDB_NULL) low.type = SDB_NULL;
        v = low;
    }
    if (dice(8) == 0) collate(&v, OF_COLLATE);
    return v;
}

/* ---- conditions: each is added to the text, and returns what it says of the pivot ---------- */

static unsigned comparator(void)
{
    static const struct comparator {
        const char *word;
        unsigned wanted;
    } all[] = {{"=", EQUAL}, {"=", EQUAL}, {"=", EQUAL}, {"<", LESS}, {"<=", LESS | EQUAL},
               {">", GREATER}, {">=", GREATER | EQUAL}, {"<>", LESS | GREATER},
               {"IS", EQUAL | NULLS_TOO}, {"IS NOT", LESS | GREATER | NULLS_TOO}};
    struct comparator c = ANY(all);

    add(" %s ", c.word);
    return c.wanted;
}

static enum truth comparison(void)
{
    bool turned = dice(8) == 0;
    struct operand left = turned ? literal(any_value()) : term(dice(sources));
    unsigned wanted = comparator();

    return truth_compare(left, wanted,
                         turned || dice(6) == 0 ? term(dice(sources)) : literal_near(left));
}

static enum truth between(struct operand v)
{
    enum truth low;

    add(" BETWEEN ");
    low = truth_compare(v, GREATER | EQUAL, literal_near(v));
    add(" AND ");
    return truth_and(low, truth_compare(v, LESS | EQUAL, literal_near(v)));
}

static enum truth among(struct operand v)
{
    enum truth found = NO;

    add(" IN (");
    for (unsigned left = 1 + dice(5); left > 0; left--) {
        found = truth_or(found, truth_compare(v, EQUAL, literal_near(v)));
        add(left > 1 ? ", " : ")");
    }
    return found;
}

static enum truth like(struct operand v)
{
    static const char *const ends[][2] = {{"%", "*"}, {"%", "*"},   {"%", "*"},  {"", ""},
                                          {"_", "?"}, {"_%", "?*"}, {"%a", "*a"}};
    const struct operand of = value_near(v);
    bool is_glob = dice(2), escapes = !is_glob && dice(3) == 0;
    char pattern[sizeof of.text], *end = pattern;
    unsigned most = 1 + dice(3);

    for (unsigned i = 0; of.text[i] && (i < most || (of.text[i] & 0xc0) == 0x80); i++) {
        if (escapes && strchr("%_", of.text[i])) *end++ = '!';
        *end++ = (char)(is_glob && of.text[i] == '[' ? '?' : of.text[i]);
    }
    (void)stpcpy(end, ANY(ends)[is_glob]);
    add(" %s '%s'%s", is_glob ? "GLOB" : "LIKE", pattern, escapes ? " ESCAPE '!'" : "");
    return truth_match(v, pattern, is_glob);
}

static enum truth subquery(void)
{
    unsigned given = dice(COLUMNS), small = TABLES - 1 - dice(2);

    if (dice(2)) {
        (void)term(dice(sources));
        add(" IN (SELECT c%u FROM t%u)", given, small);
    } else {
        add("EXISTS (SELECT 1 FROM t%u s WHERE s.c%u = ", small, given);
        (void)term(dice(sources));
        add(")");
    }
    has_subquery = true;
    return UNKNOWN;
}

static enum truth simple_condition(void)
{
    static enum truth (*const tests[])(struct operand) = {between, among, like, like};
    unsigned way = dice(20);
    struct operand v;

    if (way < 9) return comparison();
    if (way == 9) return subquery();
    if (way == 10) { /* as partial indexes say it */
        v = column(dice(sources), 2);
        add(" > ");
        return truth_compare(v, GREATER, literal((struct operand){SDB_INTEGER, .text = "3"}));
    }
    v = term(dice(sources));
    if (way > 11) return ANY(tests)(v);
    add(" NOT");
    return truth_not(ANY(tests)(v));
}

static enum truth condition(unsigned deep)
{
    bool negated, both;
    enum truth truth;

    if (!deep || dice(3) == 0) return simple_condition();
    negated = dice(8) == 0;
    both = dice(5) < 3;
    add(negated ? "NOT (" : "(");
    truth = condition(deep - 1);
    add(both ? " AND " : " OR ");
    truth = (both ? truth_and : truth_or)(truth, condition(deep - 1));
    add(")");
    return negated ? truth_not(truth) : truth;
}

/* ---- schemas ------------------------------------------------------------------------------ */

static void make_table(unsigned t)
{
    static const struct type {
        const char *name;
        enum leaning leaning;
    } types[] = {{"INT", TO_NUMBER}, {"REAL", TO_NUMBER}, {"NUMERIC", TO_NUMBER}, {"", TO_BLOB},
                 {"TEXT", TO_TEXT},  {"TEXT", TO_TEXT},   {"TEXT", TO_TEXT}};
    static const char *const keys[] = {
        ")", " UNIQUE)", " PRIMARY KEY)", " PRIMARY KEY)", ", PRIMARY KEY(c0, c4)) WITHOUT ROWID",
        ", PRIMARY KEY(c0 DESC, c1, c4 DESC)) WITHOUT ROWID"};
    struct operand *columns = relations[t].columns;

    add("CREATE TABLE t%u(", t);
    for (unsigned c = 0; c < KEY; c++) {
        struct type type = ANY(types);

        add("c%u %s", c, type.name);
        columns[c] = (struct operand){.leaning = type.leaning, .rank = OF_COLUMN};
        if (dice(2)) collate(&columns[c], OF_COLUMN);
        add(", ");
    }
    columns[KEY] = (struct operand){.leaning = TO_NUMBER, .rank = OF_COLUMN};
    add("c4 INTEGER%s", ANY(keys));
    if (dice(3) == 0) add("%s ENGINE = LSM", text[size - 1] == ')' ? "" : ",");
    run(NULL, NULL);
}

static void fill_table(unsigned t)
{
    static const unsigned least[TABLES] = {800, 200, 8, 0}, more[TABLES] = {2200, 400, 30, 8};
    struct operand few[6];
    unsigned kinds = 2 + dice(5), rows = relations[t].rows = least[t] + dice(more[t]);

    for (unsigned i = 0; i < kinds; i++) few[i] = any_value();
    for (unsigned i = 1; i <= rows; i++) {
        if (!size) add("INSERT OR IGNORE INTO t%u VALUES(", t);
        for (unsigned c = 0; c < KEY; c++) {
            (void)literal(c ? any_value() : few[dice(kinds)]);
            add(", ");
        }
        add("%u)", i);
        if (i % 100 && i < rows)
            add(", (");
        else
            run(NULL, NULL);
    }
}

static void make_index(unsigned t, unsigned number)
{
    static const char *const wheres[] = {"c1 IS NOT NULL", "c2 > 3", "c2 > 3 AND c3 IS NOT NULL"};
    unsigned c = dice(2) ? 0 : dice(KEY);

    add("CREATE INDEX i%u_%u ON t%u(", t, number, t);
    for (unsigned left = (c ? 1 : 2) + dice(2); left > 0; left--) {
        add(dice(8) ? "c%u" : "lower(c%u)", c);
        if (dice(5) == 0) add(" COLLATE %s", ANY(orderings));
        add("%s%s", dice(4) ? "" : " DESC", left > 1 ? ", " : ")");
        c = (c + 1 + dice(3)) % COLUMNS;
    }
    if (dice(5) == 0) add(" WHERE %s", ANY(wheres));
    run(NULL, NULL);
}

static void make_view(unsigned v)
{
    unsigned t = dice(2) ? 2 : dice(TABLES), other = dice(TABLES), way = dice(6);

    pivot[0] = relations[v] = relations[t];
    sources = 1;
    add("CREATE VIEW t%u AS SELECT %sa0.c0, a0.c1, a0.c2, ", v, way == 0 ? "DISTINCT " : "");
    if (way == 1) {
        add("a1.c3, a0.c4 FROM t%u a0 LEFT JOIN t%u a1 ON a1.c4 = a0.c1", t, other);
        relations[v].columns[3] = relations[other].columns[3];
    } else if (way == 2) {
        add("CAST(ifnull(c3, 'b') AS TEXT) AS c3, c4 FROM t%u a0", t);
        relations[v].columns[3] = (struct operand){.leaning = TO_TEXT, .rank = OF_COLUMN};
    } else {
        add("c3, c4 FROM t%u a0", t);
    }
    if (dice(2)) {
        add(" WHERE NOT ");
        (void)condition(1);
    }
    if (way == 3) add(" GROUP BY c0, c1, c2, c3, c4");
    if (way == 4) add(" UNION ALL SELECT * FROM t%u WHERE c4 %% 4 = 0", t);
    if (way == 4) relations[v].rows += relations[t].rows / 4;
    run(NULL, NULL);
}

static void make_schema(void)
{
    for (unsigned t = 0; t < TABLES; t++) {
        make_table(t);
        if (dice(4)) make_index(t, 0);
        fill_table(t);
        for (unsigned i = dice(4); i > 0; i--) make_index(t, i);
        add("DELETE FROM t%u WHERE c4 %% 17 = 5; ", t);
        add("UPDATE t%u SET c2 = c3 WHERE c4 %% 13 = 2", t);
        if (dice(3) == 0) add("; ANALYZE t%u", t);
        run(NULL, NULL);
    }
    for (unsigned v = TABLES; v < TABLES + VIEWS; v++) make_view(v);
}

/* ---- answers ------------------------------------------------------------------------------ */

enum {
    LOOSE = 1,   /* 2 is 2.0, 'a' is 'A ': it is left open which of them stands for both */
    ORDERED = 2,
    FLAGGED = 4  /* the first column says whether the row counts */
};

struct answer {
    unsigned how, rows;
    uint64_t sum;
};

static struct operand value_at(sdb_stmt *stmt, unsigned i, struct operand v)
{
    sdb_slice bytes = sdb_stmt_text(stmt, i);

    ck_assert_uint_lt(bytes.size, sizeof v.text);
    v.type = sdb_stmt_type(stmt, i);
    memset(v.text, 0, sizeof v.text);
    if (bytes.size) memcpy(v.text, bytes.data, bytes.size);
    return v;
}

static uint64_t digest_value(sdb_stmt *stmt, unsigned i, bool loose, uint64_t before)
{
    struct operand v = {.type = sdb_stmt_type(stmt, i)};

    if (v.type == SDB_INTEGER || v.type == SDB_REAL) {
        double number = sdb_stmt_real(stmt, i);

        return sdb__digest(&number, sizeof number, before + (loose ? SDB_REAL : v.type));
    }
    v = value_at(stmt, i, v);
    for (size_t k = loose && v.type == SDB_TEXT ? strlen(v.text) : 0; k--;)
        v.text[k] = (char)(v.text[k] == ' ' && !v.text[k + 1] ? 0 : tolower(v.text[k] & 0xff));
    return sdb__digest(v.text, sizeof v.text, before + v.type);
}

static int add_row(void *context, sdb_stmt *stmt)
{
    struct answer *a = context;
    uint64_t row = a->how & ORDERED ? a->sum : 0;

    if (a->how & FLAGGED && !sdb_stmt_int(stmt, 0)) return 0;
    for (unsigned i = a->how & FLAGGED ? 1 : 0; i < sdb_stmt_columns(stmt); i++)
        row = digest_value(stmt, i, a->how & LOOSE, row);
    a->sum += row;
    a->rows++;
    return 0;
}

static char asked[TEXT_MOST]; /* last */

static struct answer ask(unsigned how)
{
    struct answer a = {.how = how};

    memcpy(asked, text, size + 1);
    run(add_row, &a);
    return a;
}

/* The text gives what was the answer before. */
static void agree(const char *oracle, struct answer before, unsigned how)
{
    struct answer a = {.how = how};

    run(add_row, &a);
    if (a.rows != before.rows || a.sum != before.sum)
        ck_abort_msg("SEED=%llu: %s: these differ, with %u and %u rows:\n%s;\n%s;",
                     (unsigned long long)seed, oracle, before.rows, a.rows, asked, text);
}

/* ---- a round ------------------------------------------------------------------------------ */

static void add_source(unsigned relation)
{
    pivot[sources] = relations[relation];
    pivot[sources++].favourite = relation >= TABLES && dice(2) ? 3 : dice(COLUMNS);
}

static void join(unsigned relation)
{
    static const char *const joins[] = {" JOIN",       " JOIN",      " LEFT JOIN",  " LEFT JOIN",
                                        " RIGHT JOIN", " FULL JOIN", " CROSS JOIN", ","};
    const char *how = ANY(joins);
    unsigned last = sources, way = dice(8);
    char on[PIECE];

    add_source(relation);
    if (way) {
        (void)term(dice(last));
        add(dice(8) ? " = " : " IS ");
        (void)term(last);
    }
    if (way > 5) add(dice(4) ? " AND " : " OR ");
    if (way > 5 || !way) (void)condition(1);
    take(on);
    add("%s%s t%u a%u", from, how, relation, last);
    if (*how != ',') add(" ON %s", on);
    take(from);
    add("%s%s (SELECT * FROM t%u LIMIT 1000000) a%u", hidden_from, how, relation, last);
    if (*how != ',') add(" ON CASE WHEN %s THEN 1 END", on);
    take(hidden_from);
}

static void make_from(void)
{
    unsigned wanted = dice(5) < 2 ? 1 : 2 + dice(2), most = JOINED_MOST / (dice(4) ? 5u : 1u);
    unsigned t = dice(wanted == 1 && dice(4) ? 2 : TABLES + VIEWS), rows = relations[t].rows + 1;

    sources = 0;
    add_source(t);
    add("t%u a0", t);
    take(from);
    memcpy(hidden_from, from, sizeof from);
    for (int tries = 0; sources < wanted && tries < 6; tries++) {
        t = dice(TABLES + VIEWS);
        if (rows * (relations[t].rows + 1) > most) continue;
        rows *= relations[t].rows + 1;
        join(t);
    }
}

/* The pivot is the row whose keys have the least digest: the same, whatever plan gives them. */
struct draw {
    uint64_t salt, least;
    unsigned rows;
};

static int draw_row(void *context, sdb_stmt *stmt)
{
    struct draw *d = context;
    uint64_t lot = d->salt;

    for (unsigned s = 0; s < sources; s++) lot = digest_value(stmt, s * COLUMNS + KEY, false, lot);
    if (d->rows++ && lot >= d->least) return 0;
    d->least = lot;
    for (unsigned s = 0; s < sources; s++)
        for (unsigned c = 0; c < COLUMNS; c++)
            pivot[s].columns[c] = value_at(stmt, s * COLUMNS + c, pivot[s].columns[c]);
    return 0;
}

static void pqs(const struct draw *of_all, enum truth truth)
{
    struct draw again = {.salt = of_all->salt};
    char keys[PIECE];

    for (unsigned s = 0; s < sources; s++) add(" (%s)", pivot[s].columns[KEY].text);
    take(keys);
    add("SELECT * FROM %s WHERE %s", from, parts[truth]);
    run(draw_row, &again);
    if (!again.rows || again.least != of_all->least)
        ck_abort_msg("SEED=%llu: PQS: the row whose c4 are%s is not in\n%s;",
                     (unsigned long long)seed, keys, text);
    pivots++;
}

/* Returns how many rows have p. */
static unsigned norec(const char *x, const char *y)
{
    const char *first = dice(3) ? "" : " DESC", *second = dice(3) ? first : " DESC";
    unsigned how = dice(3) ? 0 : ORDERED | LOOSE;
    struct answer planned;

    add("SELECT %s, %s FROM %s WHERE %s", x, y, from, parts[YES]);
    if (how) add(" ORDER BY %s%s, %s%s", x, first, y, second);
    planned = ask(how);
    add("SELECT (%s) IS TRUE, %s, %s FROM %s", parts[YES], x, y, hidden_from);
    if (how) add(" ORDER BY +%s%s, +%s%s", x, first, y, second);
    agree("NoREC", planned, how | FLAGGED);
    return planned.rows;
}

static void partition(const char *select, const char *rest, const char *compound)
{
    for (int i = NO; i <= YES; i++)
        add("%s%s WHERE %s%s", i == NO ? "" : compound, select, parts[i], rest);
}

static void tlp_rows(const char *x, const char *y, bool distinct)
{
    char select[PIECE];
    struct answer whole;

    add("SELECT %s%s", distinct ? "DISTINCT " : "", x);
    if (dice(2)) add(", %s", y);
    add(" FROM %s", from);
    take(select);
    add("%s", select);
    whole = ask(distinct ? LOOSE : 0);
    partition(select, "", distinct ? " UNION " : " UNION ALL ");
    agree(distinct ? "TLP of DISTINCT" : "TLP of WHERE", whole, whole.how);
}

/* One aggregate at a time, for min, max and count have ways of their own when they are alone. */
static void tlp_groups(const char *x, const char *y, unsigned keys)
{
    static const char *const functions[][2] = { /* of rows, and of what that gave for the parts */
        {"min", "min"}, {"max", "max"}, {"count", "sum"}, {"sum", "sum"}, {"total", "total"}};
    static const char *const groups[] = {"", " GROUP BY 2", " GROUP BY 2, 3"};
    static const char *const names[] = {"", ", x", ", x, y"};
    const char *const *function = ANY(functions);
    enum ordering ordering = BY_BINARY;
    char select[PIECE];
    struct answer whole;

    add("SELECT %s(", function[0]);
    if (strcmp(function[0], "count") == 0 && dice(2))
        add("*");
    else
        ordering = term(dice(sources)).ordering;
    add(") AS v");
    if (keys > 0) add(", %s AS x", x);
    if (keys > 1) add(", %s AS y", y);
    add(" FROM %s", from);
    take(select);
    add("%s%s", select, groups[keys]);
    whole = ask(LOOSE);
    add("SELECT %s(v COLLATE %s)%s FROM (", function[1], orderings[ordering], names[keys]);
    partition(select, groups[keys], " UNION ALL ");
    add(")%s", groups[keys]);
    agree("TLP of groups", whole, LOOSE);
}

static void play_round(void)
{
    struct draw draw = {.salt = state};
    char x[PIECE], y[PIECE];
    enum truth truth;
    unsigned rows;

    make_from();
    add("SELECT * FROM %s", from);
    run(draw_row, &draw);
    has_subquery = false;
    truth = condition(dice(4));
    take(parts[YES]);
    add("NOT (%s)", parts[YES]);
    take(parts[NO]);
    add("(%s) IS NULL", parts[YES]);
    take(parts[UNKNOWN]);
    (void)(dice(3) ? term(dice(sources)) : column(0, 0));
    take(x);
    (void)term(dice(sources));
    take(y);

    if (draw.rows && !has_subquery) pqs(&draw, truth);
    rows = norec(x, y);
    splits += rows > 0 && rows < draw.rows;
    tlp_rows(x, y, dice(2));
    tlp_groups(x, y, dice(3));
}

/* Has other threads help with these few rows. */
static void share_soon(void)
{
    const sdb_sql_options options = {.size = sizeof options, .morsel_rows = 50};

    sdb_sql_close(sql);
    OK(sdb_sql_open(db, &options, &sql));
}

START_TEST(queries_that_must_agree_do)
{
    NESTS_DEEPLY();
    uint64_t first = suite_seed("oracles", 1);
    uint64_t schemas = kv_number("SCHEMAS", suite_counts(3, 8, 8));

    for (seed = first; seed - first < schemas; seed++) {
        shake(seed, 0);
        open_memory();
        if (seed % 2) share_soon();
        make_schema();
        for (int i = 0; i < ROUNDS; i++) play_round();
        close_memory();
    }
    printf("%u queries in %llu rounds; %u had a pivot, in %u some rows were chosen and some not\n",
           queries, (unsigned long long)schemas * ROUNDS, pivots, splits);
    (void)fflush(stdout);
    ck_assert_uint_ge(splits, schemas * ROUNDS / 5);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("oracles");
    TCase *cases = tcase_create("oracles");

    check_set_max_msg_size(2 * TEXT_MOST);
    tcase_set_timeout(cases, 600 + (double)kv_number("SCHEMAS", 0));
    tcase_add_test(cases, queries_that_must_agree_do);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
