/* SPDX-License-Identifier: Apache-2.0 */
/* recent_sessions.c: the part of recent_api about sessions, changegroups and applying. */
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/session/abi_session.h"
#include "tests/sql/sqlite3/recent_api.h"

enum { CHANGES_MAX = 20 };

struct changes {
    int size;
    void *data;
};

static char *describe_change(sqlite3_changeset_iter *iter)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    int columns, op, is_indirect;
    const char *table;

    (void)sqlite3changeset_op(iter, &table, &columns, &op, &is_indirect);
    sqlite3_str_appendf(text, "%s op %d indirect %d", table, op, is_indirect);
    for (int i = 0; i < 2 * columns; i++) {
        sqlite3_value *v = NULL;

        (void)(i < columns ? sqlite3changeset_old : sqlite3changeset_new)(iter, i % columns, &v);
        sqlite3_str_appendall(text, i == columns ? " => " : " ");
        sqlite3_str_appendf(text, "%d:", v ? sqlite3_value_type(v) : 0);
        sqlite3_str_appendf(text, "%s", v ? sqlite3_value_text(v) : NULL);
    }
    return sqlite3_str_finish(text);
}

static int compare_lines(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Sorted, because the order of a table's changes is undefined. */
static void show_changes(struct changes changes)
{
    sqlite3_changeset_iter *iter;
    char *lines[CHANGES_MAX];
    size_t count = 0;

    (void)sqlite3changeset_start(&iter, changes.size, changes.data);
    while (count < CHANGES_MAX && sqlite3changeset_next(iter) == SQLITE_ROW)
        lines[count++] = describe_change(iter);
    (void)printf("%d bytes, code %d\n", changes.size, sqlite3changeset_finalize(iter));
    qsort((void *)lines, count, sizeof *lines, compare_lines);
    for (size_t i = 0; i < count; i++) {
        (void)printf("  %s\n", lines[i]);
        sqlite3_free(lines[i]);
    }
}

static struct changes record(const char *schema, const char *script, int uses_rowids)
{
    sqlite3 *db = open_with(schema);
    struct changes changes;
    sqlite3_session *session;
    int too_late = 0;

    (void)sqlite3session_create(db, "main", &session);
    (void)sqlite3session_object_config(session, SQLITE_SESSION_OBJCONFIG_ROWID, &uses_rowids);
    (void)sqlite3session_attach(session, NULL);
    run_script(db, script);
    SHOW(sqlite3session_object_config(session, SQLITE_SESSION_OBJCONFIG_ROWID, &too_late));
    SHOW(sqlite3session_changeset(session, &changes.size, &changes.data));
    show_changes(changes);
    sqlite3session_delete(session);
    (void)sqlite3_close(db);
    return changes;
}

/* ---- applying ----------------------------------------------------------------------------- */

static int count_conflict(void *counts, int type, sqlite3_changeset_iter *iter)
{
    (void)iter;
    ((int *)counts)[type]++;
    return SQLITE_CHANGESET_OMIT;
}

static int skip_deletes(void *context, sqlite3_changeset_iter *iter)
{
    const char *table;
    int columns, op;

    (void)context;
    return sqlite3changeset_op(iter, &table, &columns, &op, NULL) == SQLITE_OK &&
           op != SQLITE_DELETE;
}

static int read_stream(void *source, void *to, int *size)
{
    struct changes *rest = source;

    if (*size > rest->size) *size = rest->size;
    memcpy(to, rest->data, (size_t)*size);
    *rest = (struct changes){rest->size - *size, (char *)rest->data + *size};
    return SQLITE_OK;
}

/* With a filter, it streams. */
static void apply(const char *schema, struct changes changes, int flags,
                  sqlite3_change_filter_fn filter, const char *query)
{
    sqlite3 *db = open_with(schema);
    int n[SQLITE_CHANGESET_FOREIGN_KEY + 1] = {0};
    const int code = filter ? sqlite3changeset_apply_v3_strm(db, read_stream, &changes, filter,
                                                             count_conflict, n, NULL, NULL, flags)
                            : sqlite3changeset_apply_v3(db, changes.size, changes.data, NULL,
                                                        count_conflict, n, NULL, NULL, flags);

    (void)printf("flags %d: code %d, conflicts %d %d %d %d %d\n", flags, code, n[1], n[2], n[3],
                 n[4], n[5]);
    show_rows(db, query);
    (void)sqlite3_close(db);
}

static void show_rowid_tables(void)
{
    static const char schema[] = "CREATE TABLE t(a, b); INSERT INTO t VALUES(1, 2), (1, 2), (3, 4);"
                                 "CREATE TABLE n(k INTEGER PRIMARY KEY AUTOINCREMENT)";
    static const char script[] =
        "INSERT INTO n VALUES(NULL); INSERT INTO t VALUES(5, 6); DELETE FROM t WHERE rowid = 1;"
        "UPDATE t SET b = 0 WHERE rowid = 2; UPDATE t SET rowid = 9 WHERE a = 3";
    const struct changes changes = record(schema, script, 1);

    apply(schema, changes, 0, NULL, "SELECT rowid, * FROM t");
    apply(schema, changes, 0, skip_deletes, "SELECT rowid, * FROM t");
    sqlite3_free(changes.data);
    sqlite3_free(record(schema, script, 0).data);
}

static void show_noops(void)
{
#define TABLE "CREATE TABLE t(k PRIMARY KEY, v);"
    static const char target[] =
        TABLE "INSERT INTO t VALUES(1, 'new'), (2, 'x'), (5, 'x'), (6, 'new'), (7, 'x')";
    const struct changes changes = record(
        TABLE "INSERT INTO t VALUES(1, 0), (2, 0), (3, 0), (4, 0), (5, 0)",
        "UPDATE t SET v = 'new' WHERE k < 4; DELETE FROM t WHERE k > 3;"
        "INSERT INTO t VALUES(6, 'new'), (7, 'new')", 0);

    apply(target, changes, 0, NULL, "SELECT * FROM t ORDER BY k");
    apply(target, changes, SQLITE_CHANGESETAPPLY_IGNORENOOP, NULL, "SELECT * FROM t ORDER BY k");
    sqlite3_free(changes.data);
}

static void show_foreign_keys(void)
{
    static const char schema[] =
        "CREATE TABLE p(k PRIMARY KEY); CREATE TABLE c(k REFERENCES p ON DELETE CASCADE);"
        "INSERT INTO p VALUES(1), (2); INSERT INTO c VALUES(1), (2); PRAGMA foreign_keys = ON";
    static const char query[] = "SELECT * FROM c; DELETE FROM p; SELECT count(*) FROM c";
    const struct changes changes = record(schema, "DELETE FROM p WHERE k = 1", 0);

    apply(schema, changes, 0, NULL, query);
    apply(schema, changes, SQLITE_CHANGESETAPPLY_FKNOACTION, NULL, query);
    sqlite3_free(changes.data);
}

/* Rows a and b swap, c, d and e rotate, and the new value of f is taken. */
static void show_update_cycles(void)
{
#define ROWS "INSERT INTO t(k, u) VALUES('a', 1), ('b', 2), ('c', 3), ('d', 4), ('e', 5), ('f', 6)"
    static const char target[] =
        "CREATE TABLE t(k TEXT PRIMARY KEY, u UNIQUE);" ROWS ", ('g', 7)";
    const struct changes changes = record(
        "CREATE TABLE t(k TEXT PRIMARY KEY, u);" ROWS,
        "UPDATE t SET u = CASE u WHEN 2 THEN 1 WHEN 5 THEN 3 ELSE u + 1 END", 0);

    apply(target, changes, 0, NULL, "SELECT rowid, * FROM t ORDER BY k");
    apply(target, changes, SQLITE_CHANGESETAPPLY_NOUPDATELOOP, NULL, "SELECT * FROM t ORDER BY k");
    apply("CREATE TABLE t(k TEXT PRIMARY KEY, u UNIQUE) WITHOUT ROWID;" ROWS, changes, 0, NULL,
          "SELECT * FROM t ORDER BY k");
    sqlite3_free(changes.data);
}

/* ---- changegroups ------------------------------------------------------------------------- */

static void show_group(sqlite3_changegroup *group)
{
    struct changes changes;

    SHOW(sqlite3changegroup_output(group, &changes.size, &changes.data));
    show_changes(changes);
    sqlite3_free(changes.data);
    sqlite3changegroup_delete(group);
}

static void show_added_columns(void)
{
    static const char schema[] = TABLE "INSERT INTO t VALUES(1, 1), (2, 2), (3, 3)";
    static const char script[] =
        "UPDATE t SET v = 0 WHERE k = 1; DELETE FROM t WHERE k = 2; INSERT INTO t VALUES(4, 4)";
    const struct changes narrow = record(schema, script, 0);
    const struct changes other =
        record("CREATE TABLE u(k PRIMARY KEY)", "INSERT INTO u VALUES(1)", 0);
    sqlite3 *db = open_with("CREATE TABLE t(k PRIMARY KEY, v, w DEFAULT 'w', x)");
    sqlite3_changeset_iter *iter;
    sqlite3_changegroup *group;

    sqlite3_free(record(schema, "DELETE FROM t WHERE k = 2; ALTER TABLE t ADD w DEFAULT 'w';"
                        "UPDATE t SET w = 5 WHERE k = 1; ALTER TABLE t ADD x DEFAULT 1.5", 0).data);
    (void)sqlite3changegroup_new(&group);
    SHOW(sqlite3changegroup_schema(group, db, "main"));
    SHOW(sqlite3changegroup_schema(group, db, "main"));
    (void)sqlite3changeset_start(&iter, narrow.size, narrow.data);
    SHOW(sqlite3changegroup_add_change(group, iter));
    while (sqlite3changeset_next(iter) == SQLITE_ROW)
        SHOW(sqlite3changegroup_add_change(group, iter));
    (void)sqlite3changeset_finalize(iter);
    (void)sqlite3changeset_start_v2(&iter, narrow.size, narrow.data, SQLITE_CHANGESETSTART_INVERT);
    (void)sqlite3changeset_next(iter);
    SHOW(sqlite3changegroup_add_change(group, iter));
    (void)sqlite3changeset_finalize(iter);
    SHOW(sqlite3changegroup_add(group, other.size, other.data));
    show_group(group);
    sqlite3_free(narrow.data);
    sqlite3_free(other.data);
    (void)sqlite3_close(db);
}

/* A letter for each old value and then each new one: Integer, Real, Text, Blob, Null, or -. */
static void build_change(sqlite3_changegroup *group, int op, int key, const char *values)
{
    char *error = NULL;
    int code = sqlite3changegroup_change_begin(group, op, "t", key == 2, NULL);

    for (int i = 0; i < 4 && code == SQLITE_OK; i++) {
        if (values[i] == 'I') code = sqlite3changegroup_change_int64(group, i / 2, i % 2, key);
        if (values[i] == 'R') code = sqlite3changegroup_change_double(group, i / 2, i % 2, 2.5);
        if (values[i] == 'T') code = sqlite3changegroup_change_text(group, i / 2, i % 2, "ab", -1);
        if (values[i] == 'B') code = sqlite3changegroup_change_blob(group, i / 2, i % 2, "cd", 1);
        if (values[i] == 'N') code = sqlite3changegroup_change_null(group, i / 2, i % 2);
    }
    (void)printf("build %d %s: %d", op, values, code);
    code = sqlite3changegroup_change_finish(group, code != SQLITE_OK, &error);
    (void)printf(" %d %s\n", code, error ? error : "-");
    sqlite3_free(error);
}

static void show_building(int is_patchset)
{
    static const char *const inserts[] = {"--IT", "--IN", "--I-", "--NT", "---T", "I-IT"};
    static const char *const updates[] = {"IT-B", "IN-R", "I--T", "IT--", "ITIT", "NT-T"};
    static const char *const deletes[] = {"I-I-", "-T--", "IT--", "I---", "I---", "IR--"};
    sqlite3 *db = open_with(TABLE);
    sqlite3_changegroup *group;

    (void)sqlite3changegroup_new(&group);
    SHOW(sqlite3changegroup_config(group, SQLITE_CHANGEGROUP_CONFIG_PATCHSET, &is_patchset));
    SHOW(sqlite3changegroup_change_begin(group, SQLITE_INSERT, "t", 0, NULL));
    SHOW(sqlite3changegroup_schema(group, db, "main"));
    SHOW(sqlite3changegroup_change_null(group, 1, 0));
    SHOW(sqlite3changegroup_change_begin(group, SQLITE_INSERT, "t", 0, NULL));
    SHOW(sqlite3changegroup_change_begin(group, SQLITE_INSERT, "t", 0, NULL));
    SHOW(sqlite3changegroup_change_null(group, 1, 2));
    SHOW(sqlite3changegroup_change_finish(group, 1, NULL));
    for (int i = 0; i < 6; i++) {
        build_change(group, SQLITE_INSERT, i + 1, inserts[i]);
        build_change(group, SQLITE_UPDATE, i + 1, updates[i]);
        build_change(group, SQLITE_DELETE, i + 11, deletes[i]);
    }
    is_patchset = !is_patchset;
    SHOW(sqlite3changegroup_config(group, SQLITE_CHANGEGROUP_CONFIG_PATCHSET, &is_patchset));
    SHOW(is_patchset);
    show_group(group);
    (void)sqlite3_close(db);
}

void show_sessions(void)
{
    show_rowid_tables();
    show_noops();
    show_foreign_keys();
    show_update_cycles();
    show_added_columns();
    show_building(0);
    show_building(1);
}
