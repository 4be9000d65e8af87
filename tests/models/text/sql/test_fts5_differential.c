/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_fts5_differential.c: random changes and queries give the same rows in sdb and in SQLite's
 * FTS5, and fail in the same cases. Scores are compared to 12 significant digits.
 */
#include "tests/models/text/sql/fts_peer.h"

enum { ROWID_MAX = 40 };

#define SYNC_TRIGGERS                                                                              \
    "CREATE TRIGGER ai AFTER INSERT ON w BEGIN "                                                   \
    "INSERT INTO t(rowid, a, b) VALUES(new.rowid, new.a, new.b); END; "                            \
    "CREATE TRIGGER ad AFTER DELETE ON w BEGIN "                                                   \
    "INSERT INTO t(t, rowid, a, b) VALUES('delete', old.rowid, old.a, old.b); END; "               \
    "CREATE TRIGGER au AFTER UPDATE ON w BEGIN "                                                   \
    "INSERT INTO t(t, rowid, a, b) VALUES('delete', old.rowid, old.a, old.b); "                    \
    "INSERT INTO t(rowid, a, b) VALUES(new.rowid, new.a, new.b); END; "                            \
    "PRAGMA recursive_triggers = ON"

/* Queries read t. Changes go to `written`. */
static const struct shape {
    const char *schema, *written;
    const char *own_schema; /* if sdb's differs: it then has other scores and no commands */
} shapes[] = {
    {"CREATE VIRTUAL TABLE t USING fts5(a, b, prefix = 2)", "t", NULL},
    {"CREATE VIRTUAL TABLE t USING fts5(a UNINDEXED, b, tokenize = porter)", "t", NULL},
    {"CREATE VIRTUAL TABLE t USING fts5(a, b, detail = column)", "t", NULL},
    {"CREATE VIRTUAL TABLE t USING fts5(a, b, detail = none, columnsize = 0)", "t", NULL},
    {"CREATE TABLE w(a, b); CREATE VIRTUAL TABLE t USING fts5(a, b, content = w); " SYNC_TRIGGERS,
     "w", NULL},
    {"CREATE TABLE w(a, b); CREATE VIRTUAL TABLE t USING fts5(a, b, content = ''); " SYNC_TRIGGERS,
     "w", NULL},
    {"CREATE VIRTUAL TABLE t USING fts5(a, b)", "t",
     "CREATE TABLE t(a, b); CREATE INDEX i ON t USING fulltext(a, b)"},
};

/* ---- random statements -------------------------------------------------------------------- */

static const char *word(void)
{
    return PICK("ab", "ab", "ab", "abc", "abd", "cd", "cd", "ef", "runs", "running", "Gh", "7");
}

static void add_document(struct text *text)
{
    if (!below(12)) {
        add(text, "%s", PICK("NULL", "7", "''", "2.7"));
        return;
    }
    add(text, "'");
    for (unsigned i = 1 + below(14); i; i--) add(text, "%s%s", word(), PICK(" ", " ", ", ", ". "));
    add(text, "'");
}

/* A filter that leaves no column upsets FTS5's scores, so under `b MATCH` each one keeps b. */
static void add_query(struct text *text, bool keeps_b, unsigned depth)
{
    const char *first = word(), *second = word();

    switch (below(depth ? 11 : 8)) {
    case 0: add(text, "\"%s %s\"", first, second); break;
    case 1: add(text, "%.*s*", (int)(1 + below(2)), first); break;
    case 2: add(text, "%s : %s", PICK(keeps_b ? "b" : "a", "b", "-a", "{a b}"), first); break;
    case 3: case 4: case 5: case 6: case 7: add(text, "%s", first); break;
    default:
        add(text, "(");
        add_query(text, keeps_b, depth - 1);
        add(text, " %s ", PICK("AND", "OR", "OR", "NOT"));
        add_query(text, keeps_b, depth - 1);
        add(text, ")");
    }
}

static void add_match(struct text *text, const char *column)
{
    add(text, "%s MATCH '", column);
    /* Under OR and NOT, FTS5 also scores the phrases of a NEAR group that does not match. */
    if (!below(8)) add(text, "NEAR(%s %s, %u) AND ", word(), word(), below(3));
    add_query(text, *column == 'b', 2);
    add(text, "'");
}

static void add_select(struct text *text, const struct shape *shape)
{
    const bool has_scores = !shape->own_schema;

    add(text, "SELECT rowid, %s", PICK("*", "highlight(t, 1, '[', ']')", "b",
                                       "snippet(t, -1, '[', ']', '~', 4)"));
    if (has_scores)
        add(text, ", printf('%%.12g', %s)", PICK("rank", "bm25(t)", "bm25(t, 3, 0.5)"));
    add(text, " FROM t WHERE ");
    add_match(text, PICK("t", "t", "t", "b"));
    if (!below(4))
        add(text, " AND rowid %s %u", PICK("<", "<=", "=", ">", ">="), below(ROWID_MAX));
    else if (!below(4))
        add(text, " AND rowid %% 3");
    if (!below(6) && has_scores) add(text, " AND rank MATCH 'bm25(2, 1)'");
    add(text, " ORDER BY %s", has_scores && below(2) ? PICK("rank", "bm25(t, 0.5, 2), rowid")
                                                     : PICK("rowid", "rowid DESC"));
    if (below(2)) add(text, " LIMIT %u OFFSET %u", 1 + below(6), below(3));
}

static void add_insert(struct text *text, const struct shape *shape)
{
    /* Older versions of FTS5 take OR IGNORE and OR FAIL for OR ABORT. */
    add(text, "INSERT %s INTO %s(rowid, a, b) VALUES",
        *shape->written == 't' ? PICK("", "OR REPLACE")
                               : PICK("", "OR IGNORE", "OR REPLACE", "OR FAIL"), shape->written);
    for (unsigned rows = 1 + below(3); rows; rows--) {
        if (below(4))
            add(text, "(%d, ", (int)below(ROWID_MAX) - 3);
        else
            add(text, "(NULL, ");
        add_document(text);
        add(text, ", ");
        add_document(text);
        add(text, rows > 1 ? "), " : ")");
    }
}

static void add_change(struct text *text, const struct shape *shape)
{
    const unsigned kind = below(8);

    if (kind < 4) {
        add_insert(text, shape);
    } else if (kind == 4) {
        add(text, "UPDATE %s SET %s = ", shape->written, PICK("a", "b"));
        add_document(text);
        add(text, " WHERE rowid %% 9 = %u", below(9));
    } else if (kind == 5) {
        add(text, "UPDATE %s %s SET rowid = %u WHERE rowid = %u", PICK("", "OR REPLACE"),
            shape->written, below(ROWID_MAX), below(ROWID_MAX));
    } else if (kind == 6) {
        add(text, "DELETE FROM %s WHERE rowid = %u OR rowid > %d", shape->written, below(ROWID_MAX),
            2 * ROWID_MAX);
    } else {
        add(text, "DELETE FROM %s WHERE rowid IN (SELECT rowid FROM t WHERE ", shape->written);
        add_match(text, "t");
        add(text, " ORDER BY rowid LIMIT 2)");
    }
}

static void add_statement(struct text *text, const struct shape *shape)
{
    const unsigned kind = below(20);

    if (kind < 9)
        add_select(text, shape);
    else if (kind < 15)
        add_change(text, shape);
    else if (kind < 17)
        add(text, "%s", PICK("BEGIN", "BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT s", "RELEASE s",
                             "ROLLBACK TO s"));
    else if (kind == 17 || shape->own_schema)
        add(text, "SELECT rowid, * FROM t WHERE rowid %s %u ORDER BY rowid %s", PICK("<", "=", ">"),
            below(ROWID_MAX), PICK("", "DESC"));
    else if (kind == 18)
        add(text, "SELECT * FROM %s WHERE term %s '%s'", PICK("by_row", "by_col", "by_instance"),
            PICK("=", "<", ">="), word());
    else
        add(text, "INSERT INTO t(t, rank) VALUES(%s)",
            PICK("'optimize', NULL", "'rebuild', NULL", "'integrity-check', 1", "'merge', 8",
                 "'automerge', 65", "'usermerge', 16", "'usermerge', 17", "'pgsz', 64"));
}

START_TEST(random_statements_agree_with_fts5)
{
    const struct shape *shape = &shapes[_i];
    const unsigned steps = suite_count(600, 20000);
    static struct text statement;

    seed = suite_seed("fts5_differential", 1) * 16 + (uint64_t)_i;
    answered = 0;
    ck_assert_int_eq(sqlite3_open(":memory:", &peer), SQLITE_OK);
    ck_assert_msg(sqlite3_exec(peer, shape->schema, NULL, NULL, NULL) == SQLITE_OK, "%s",
                  sqlite3_errmsg(peer));
    DO(shape->own_schema ? shape->own_schema : shape->schema);
    run_both("CREATE VIRTUAL TABLE by_row USING fts5vocab(t, row); "
             "CREATE VIRTUAL TABLE by_col USING fts5vocab(t, col); "
             "CREATE VIRTUAL TABLE by_instance USING fts5vocab(t, instance)");
    for (unsigned i = 0; i < steps; i++) {
        statement.size = 0;
        add_statement(&statement, shape);
        run_both(statement.data);
    }
    GIVES("PRAGMA integrity_check", "ok");
    ck_assert_uint_gt(answered, steps / 10);
    ck_assert_int_eq(sqlite3_close(peer), SQLITE_OK);
}
END_TEST

/* ---- random joins ------------------------------------------------------------------------- */

enum { SOURCES_MAX = 4 };

/* Source 0 is a table. Each other one is a table, or a search for a word of a lower source. */
struct join {
    unsigned count, order[SOURCES_MAX];
    int provider[SOURCES_MAX]; /* -1 for a table */
};

static struct join random_join(void)
{
    struct join join = {.count = 2 + below(SOURCES_MAX - 1)};

    for (unsigned i = 0; i < join.count; i++) {
        const unsigned place = below(i + 1);

        join.provider[i] = i && below(4) ? (int)below(i) : -1;
        join.order[i] = join.order[place];
        join.order[place] = i;
    }
    return join;
}

/* SQLite can run a CROSS JOIN only where its left side needs no later source. */
static bool is_self_contained(const struct join *join, unsigned length)
{
    unsigned has = 0, needs = 0;

    for (unsigned n = 0; n < length; n++) {
        const int provider = join->provider[join->order[n]];

        has |= 1U << join->order[n];
        if (provider >= 0) needs |= 1U << provider;
    }
    return !(needs & ~has);
}

static void add_join(struct text *text)
{
    const struct join join = random_join();
    const unsigned cross = 1 + below(join.count);

    add(text, "SELECT printf('%%d %%d', count(*), sum(s0.k + 9 * s%u.k)) FROM ", join.count - 1);
    for (unsigned n = 0; n < join.count; n++) {
        const unsigned i = join.order[n];

        if (n) add(text, n == cross && is_self_contained(&join, n) ? " CROSS JOIN " : ", ");
        add(text, "%s AS s%u", join.provider[i] < 0 ? PICK("typed", "untyped") : "f", i);
    }
    add(text, " WHERE true");
    for (unsigned i = 1; i < join.count; i++) {
        const char *column = PICK("w", "w", "k"), *comparison = PICK("=", "=", "<>");

        if (join.provider[i] >= 0)
            add(text, " AND s%u.%s s%d.w", i, PICK("f =", "f =", "f MATCH", "b MATCH"),
                join.provider[i]);
        if (below(2)) add(text, " AND s%u.%s %s s%u.%s", i, column, comparison, below(i), column);
    }
}

START_TEST(random_joins_agree_with_fts5)
{
    const unsigned steps = suite_count(400, 20000);
    static struct text statement;

    seed = suite_seed("fts5_joins", 1);
    answered = 0;
    ck_assert_int_eq(sqlite3_open(":memory:", &peer), SQLITE_OK);
    run_both("CREATE TABLE typed(w TEXT, k INTEGER); CREATE TABLE untyped(w, k); "
             "CREATE VIRTUAL TABLE f USING fts5(w, b, k UNINDEXED); "
             "INSERT INTO typed VALUES('ab', 1), ('cd', 2), ('gh', 2); "
             "INSERT INTO untyped VALUES('ab', 2), ('cd', 3), ('ef', 1); "
             "INSERT INTO f VALUES('ab', 'cd ef', 1), ('cd', 'ab', 2), ('ef', 'ef gh', 2), "
             "('ab', 'ab', 3)");
    for (unsigned i = 0; i < steps; i++) {
        statement.size = 0;
        add_join(&statement);
        run_both(statement.data);
    }
    ck_assert_uint_ge(answered, steps);
    ck_assert_int_eq(sqlite3_close(peer), SQLITE_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("fts5_differential");
    TCase *cases = tcase_create("random");

    if (!sqlite3_compileoption_used("ENABLE_FTS5")) {
        puts("skipped: libsqlite3 has no FTS5");
        return 77;
    }
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_set_timeout(cases, 300);
    tcase_add_loop_test(cases, random_statements_agree_with_fts5, 0,
                        sizeof shapes / sizeof *shapes);
    tcase_add_test(cases, random_joins_agree_with_fts5);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
