/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_fts3_differential.c: random changes and queries give the same rows in sdb and in SQLite's
 * FTS3 and FTS4, and fail in the same cases.
 */
#include "tests/models/text/sql/fts_peer.h"

enum { DOCID_MAX = 30 };

#define SYNC_TRIGGERS                                                                              \
    "CREATE TRIGGER bd BEFORE DELETE ON w BEGIN DELETE FROM t WHERE docid = old.rowid; END; "      \
    "CREATE TRIGGER bu BEFORE UPDATE ON w BEGIN DELETE FROM t WHERE docid = old.rowid; END; "      \
    "CREATE TRIGGER ai AFTER INSERT ON w BEGIN "                                                   \
    "INSERT INTO t(docid, a, b) VALUES(new.rowid, new.a, new.b); END; "                            \
    "CREATE TRIGGER au AFTER UPDATE ON w BEGIN "                                                   \
    "INSERT INTO t(docid, a, b) VALUES(new.rowid, new.a, new.b); END; "                            \
    "PRAGMA recursive_triggers = ON"

/* Queries read t. Changes go to `written`. */
static const struct shape {
    const char *schema, *written, *key;
    bool has_language;
} shapes[] = {
    {"CREATE VIRTUAL TABLE t USING fts3(a TEXT NOT NULL, 'b')", "t", "docid", false},
    {"CREATE VIRTUAL TABLE t USING fts4(a, b, tokenize=porter, prefix='2,3')", "t", "docid", false},
    {"CREATE VIRTUAL TABLE t USING fts4(a, b, order=desc, tokenize unicode61 'tokenchars=-')", "t",
     "docid", false},
    {"CREATE VIRTUAL TABLE t USING fts4(a, b, notindexed=a, matchinfo=fts3)", "t", "docid", false},
    {"CREATE VIRTUAL TABLE t USING fts4(a, b, languageid=lid)", "t", "docid", true},
    {"CREATE TABLE w(a, b); CREATE VIRTUAL TABLE t USING fts4(content=w); " SYNC_TRIGGERS, "w",
     "rowid", false},
};

static const char *word(void)
{
    return PICK("ab", "ab", "abc", "cd", "cd", "ef", "runs", "running", "Gh", "7", "x", "y", "z");
}

static void add_document(struct text *text)
{
    if (!below(12)) {
        add(text, "%s", PICK("NULL", "7", "''", "2.7", "'...'"));
        return;
    }
    add(text, "'%s", PICK("", "", "(", " "));
    for (unsigned n = 1 + below(below(4) ? 8 : 50); n; n--)
        add(text, "%s%s", word(), PICK(" ", " ", " ", " ", ", ", ". ", "-", "_"));
    add(text, "'");
}

static void add_change(struct text *text, const struct shape *shape)
{
    const unsigned kind = below(10), docid = below(DOCID_MAX);

    if (kind < 6) {
        add(text, "INSERT %s INTO %s(%s, a, b) VALUES(nullif(%u, 0), ",
            PICK("", "OR REPLACE", "OR IGNORE"), shape->written, shape->key, docid);
        add_document(text);
        add(text, ", ");
        add_document(text);
        add(text, ")");
    } else if (kind == 6) {
        add(text, "UPDATE %s SET b = ", shape->written);
        add_document(text);
        add(text, " WHERE %s = %u", shape->key, docid);
    } else if (kind == 7 && shape->has_language) {
        add(text, "UPDATE t SET lid = %u WHERE docid %% 5 = %u", below(2), docid % 5);
    } else if (kind == 7) {
        add(text, "UPDATE %s SET %s = %u WHERE rowid = %u", shape->written, shape->key,
            below(DOCID_MAX), docid);
    } else if (kind == 8) {
        add(text, "DELETE FROM %s WHERE %s = '%u'", shape->written, shape->key, docid);
    } else {
        add(text, "INSERT INTO t(t) VALUES('%s')",
            PICK("optimize", "rebuild", "merge=9,2", "automerge=2", "delete-all", "merge=x"));
    }
}

static void add_phrase(struct text *text)
{
    if (below(4))
        add(text, "%s%s%s", below(4) ? "" : PICK("a:", "B:", "^"), word(), below(6) ? "" : "*");
    else
        add(text, "\"%s%s %s\"", word(), below(6) ? "" : "*", word());
}

static void add_chain(struct text *text)
{
    add_phrase(text);
    for (unsigned n = below(3); n; n--) {
        add(text, " NEAR%s ", PICK("", "/0", "/1", "/3"));
        add_phrase(text);
    }
}

static void add_query(struct text *text, unsigned depth, void (*add_leaf)(struct text *))
{
    const bool is_grouped = !below(3);

    if (!depth || !below(3)) {
        add_leaf(text);
        return;
    }
    add(text, "%s", is_grouped ? "(" : "");
    add_query(text, depth - 1, add_leaf);
    add(text, "%s", PICK(" ", " AND ", " OR ", " OR ", " NOT "));
    add_query(text, depth - 1, add_leaf);
    add(text, "%s", is_grouped ? ")" : "");
}

static void add_noise(struct text *text)
{
    for (unsigned n = below(7); n; n--)
        add(text, "%s", below(2) ? PICK("ab ", "cd ", "ef")
                                 : PICK("(", ")", "\"", " OR ", "AND ", " NOT ", " NEAR ", "NEAR/2",
                                        "-", "*", "^", " ", "a: ", "c:", "()", "or "));
}

static void add_search(struct text *text, const struct shape *shape)
{
    const unsigned kind = below(6);
    static struct text query;

    query.size = 0;
    query.data[0] = '\0';
    if (kind == 0) add_noise(&query);
    else if (kind == 1) add_query(&query, 3, add_chain);
    else if (kind == 2) add_chain(&query);
    else add_query(&query, 2, add_phrase);
    /* SQLite also reports hits of a NEAR chain that fails, and for "yb" of a NOT that does. */
    add(text, "SELECT docid");
    if (kind > 1)
        add(text, ", offsets(t), snippet(t), snippet(t, '[', ']', '~', %d, %d), "
            "hex(matchinfo(t, '%s'))", (int)below(4) - 1, (int)below(20) - 8,
            PICK("pcx", "x", "s", "na", "l", strstr(query.data, "NOT") ? "p" : "yb"));
    add(text, " FROM t WHERE %s MATCH '", PICK("t", "t", "t", "a", "b"));
    add(text, "%s", query.data);
    add(text, "'%s", shape->has_language ? PICK("", " AND lid = 0", " AND lid = 1") : "");
    add(text, "%s", PICK("", "", " AND docid > 9", " ORDER BY docid DESC", " ORDER BY rowid"));
}

START_TEST(random_statements_agree_with_fts3)
{
    const unsigned steps = (unsigned)suite_count(400, 8000);
    static struct text text;

    seed = seed * 16 + (uint64_t)_i;
    run_both(shapes[_i].schema);
    run_both("CREATE VIRTUAL TABLE terms USING fts4aux(t)");
    for (unsigned i = 0; i < steps; i++) {
        text.size = 0;
        if (i < 20 || !below(4))
            add_change(&text, &shapes[_i]);
        else if (below(15))
            add_search(&text, &shapes[_i]);
        else /* with order=desc, SQLite's fts4aux miscounts unless there is one segment */
            add(&text, "INSERT INTO t(t) VALUES('optimize'); SELECT %s",
                PICK("* FROM terms", shapes[_i].has_language ? "* FROM terms(1) WHERE term > 'c'"
                                                             : "* FROM terms WHERE term <= 'ef'",
                     "* FROM terms WHERE term = 'ab'", "docid, hex(size) FROM t_docsize",
                     "* FROM t_content ORDER BY 1", "docid, *, lid FROM t",
                     "docid, *, snippet(t), offsets(t), hex(matchinfo(t)) FROM t"));
        run_both(text.data);
    }
    GIVES("INSERT INTO t(t) VALUES('integrity-check'); PRAGMA integrity_check", "ok");
    ck_assert_uint_gt(answered, steps / 10);
}
END_TEST

START_TEST(tokenizers_agree_with_fts3)
{
    static const char *const tokenizers[] = {"simple", "porter", "simple, x, ' e'",
                                             "unicode61, 'separators=y', 'tokenchars=_'"};
    static struct text text;

    text.size = 0;
    add(&text, "CREATE VIRTUAL TABLE k USING fts3tokenize(%s)", tokenizers[_i]);
    run_both(text.data);
    for (unsigned rounds = (unsigned)suite_count(10, 1000); rounds; rounds--) {
        text.size = 0;
        add(&text, "SELECT token, start, [end], [position] FROM k WHERE input = '");
        for (unsigned n = 0; n < 800; n++)
            add(&text, "%s%s",
                PICK("a", "e", "y", "s", "l", "t", "R", "hop", "ies", "sses", "eed", "ed", "ing",
                     "at", "bl", "iz", "ational", "ement", "ion", "ness", "alli", "ous", "1", "_"),
                PICK("", "", "", "", " ", "."));
        add(&text, "'");
        run_both(text.data);
    }
    ck_assert_uint_gt(answered, 0);
}
END_TEST

static void open_both(void)
{
    open_memory();
    seed = suite_seed("fts3_differential", 1);
    answered = 0;
    ck_assert_int_eq(sqlite3_open(":memory:", &peer), SQLITE_OK);
}

static void close_both(void)
{
    ck_assert_int_eq(sqlite3_close(peer), SQLITE_OK);
    close_memory();
}

int main(void)
{
    Suite *suite;
    TCase *cases;

    if (!sqlite3_compileoption_used("ENABLE_FTS3_PARENTHESIS")) {
        puts("skipped: libsqlite3 has no FTS3 with the enhanced query syntax");
        return 77;
    }
    suite = suite_create("fts3_differential");
    cases = tcase_create("random");
    tcase_add_checked_fixture(cases, open_both, close_both);
    tcase_set_timeout(cases, 300);
    tcase_add_loop_test(cases, random_statements_agree_with_fts3, 0,
                        sizeof shapes / sizeof *shapes);
    tcase_add_loop_test(cases, tokenizers_agree_with_fts3, 0, 4);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
