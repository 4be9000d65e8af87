/* SPDX-License-Identifier: Apache-2.0 */
/* driver_events.c: prints the calls of hooks, and records, prints and applies changesets. */
#include <stdio.h>
#include <string.h>

#include "tests/sql/writes/write_driver.h"

static const char *operation_name(int op)
{
    return op == SQLITE_INSERT ? "INSERT" : op == SQLITE_UPDATE ? "UPDATE" : "DELETE";
}

/* sdb keeps neither its statistics nor its virtual tables in rows that a hook could see. */
static bool is_internal(const char *table)
{
    return is_shadow_table(table) || sqlite3_strglob("sqlite_stat*", table) == 0;
}

static void on_update(void *context, int op, const char *schema, const char *table,
                      sqlite3_int64 rowid)
{
    (void)context;
    if (is_internal(table)) return;
    printf("hooks\tupdate %s %s.%s %lld\n", operation_name(op), schema, table, (long long)rowid);
}

static void on_preupdate(void *context, sqlite3 *db, int op, const char *schema, const char *table,
                         sqlite3_int64 old_rowid, sqlite3_int64 new_rowid)
{
    (void)context;
    if (is_internal(table)) return;
    printf("hooks\tpreupdate %s %s.%s depth %d", operation_name(op), schema, table,
           sqlite3_preupdate_depth(db));
    for (int is_new = op == SQLITE_INSERT; is_new <= (op != SQLITE_DELETE); is_new++) {
        printf(" %s %lld:", is_new ? "new" : "old", (long long)(is_new ? new_rowid : old_rowid));
        for (int i = 0; i < sqlite3_preupdate_count(db); i++) {
            sqlite3_value *value = NULL;

            (is_new ? sqlite3_preupdate_new : sqlite3_preupdate_old)(db, i, &value);
            print_value(value);
        }
    }
    putchar('\n');
}

static int on_commit(void *context)
{
    const struct connection *c = context;

    printf("transaction_hooks\tcommit\n");
    return c->vetoes_commit;
}

static void on_rollback(void *context)
{
    (void)context;
    printf("transaction_hooks\trollback\n");
}

void events_set_hooks(struct connection *c)
{
    sqlite3_update_hook(c->db, on_update, c);
    sqlite3_preupdate_hook(c->db, on_preupdate, c);
    sqlite3_commit_hook(c->db, on_commit, c);
    sqlite3_rollback_hook(c->db, on_rollback, c);
}

/* Leaves out virtual tables, and the tables in which triggers record that they ran. */
static int is_recorded(void *context, const char *table)
{
    (void)context;
    return table[0] == 't';
}

void events_start_session(struct connection *c, const char *schema)
{
    if (c->session) return;
    if (sqlite3session_create(c->db, schema, &c->session) != SQLITE_OK)
        driver_fail("session", sqlite3_errmsg(c->db));
    sqlite3session_table_filter(c->session, is_recorded, NULL);
}

static void print_change(sqlite3_changeset_iter *iter)
{
    const char *table;
    int columns, op, is_indirect;

    sqlite3changeset_op(iter, &table, &columns, &op, &is_indirect);
    printf(" %s %s %s", operation_name(op), table, is_indirect ? "indirect" : "direct");
    for (int is_new = op == SQLITE_INSERT; is_new <= (op != SQLITE_DELETE); is_new++) {
        printf(is_new ? " new:" : " old:");
        for (int i = 0; i < columns; i++) {
            sqlite3_value *value = NULL;

            (is_new ? sqlite3changeset_new : sqlite3changeset_old)(iter, i, &value);
            print_value(value);
        }
    }
    putchar('\n');
}

static void print_changeset(const char *label, int size, void *data)
{
    sqlite3_changeset_iter *iter;
    int status = sqlite3changeset_start(&iter, size, data);

    if (status != SQLITE_OK) driver_fail("changeset", sqlite3_errstr(status));
    while (sqlite3changeset_next(iter) == SQLITE_ROW) {
        printf("changeset\t%s", label);
        print_change(iter);
    }
    printf("changeset\t%s status %d\n", label, sqlite3changeset_finalize(iter));
}

/* What an omitted change leaves would depend on the order of the changes, so none is omitted. */
static int abort_on_conflict(void *context, int type, sqlite3_changeset_iter *iter)
{
    (void)context;
    (void)type;
    (void)iter;
    return SQLITE_CHANGESET_ABORT;
}

static bool apply(struct connection *c, const char *label, int size, void *data)
{
    int status = sqlite3changeset_apply(c->db, size, data, NULL, abort_on_conflict, NULL);

    printf("applied\t%s %s\n", label, status == SQLITE_OK ? "done" : "refused");
    return status == SQLITE_OK;
}

void events_apply(struct connection *c, char *changesets)
{
    while (changesets) {
        char *data = strsep(&changesets, " ");
        const int size = driver_decode_hex(data);

        if (size && !apply(c, "given", size, data)) return;
    }
}

static void export_changeset(int size, const unsigned char *data)
{
    printf("result\t ");
    for (int i = 0; i < size; i++) printf("%02x", data[i]);
    putchar('\n');
}

void events_end_session(struct connection *c, const char *options)
{
    const bool undoes = strstr(options, "undo"), redoes = strstr(options, "redo");
    void *changes = NULL, *patch = NULL, *inverse = NULL;
    int changes_size = 0, patch_size = 0, inverse_size = 0, status;

    if (!c->session) return;
    status = sqlite3session_changeset(c->session, &changes_size, &changes);
    if (status == SQLITE_OK) status = sqlite3session_patchset(c->session, &patch_size, &patch);
    if (status == SQLITE_OK)
        status = sqlite3changeset_invert(changes_size, changes, &inverse_size, &inverse);
    sqlite3session_delete(c->session);
    c->session = NULL;
    printf("changeset\tstatus %d\n", status);
    if (status == SQLITE_OK) {
        print_changeset("changes", changes_size, changes);
        print_changeset("patch", patch_size, patch);
        print_changeset("inverse", inverse_size, inverse);
        if (strstr(options, "export")) {
            export_changeset(inverse_size, inverse);
            export_changeset(patch_size, patch);
        }
        if (undoes && changes_size && apply(c, "undo", inverse_size, inverse) && redoes)
            apply(c, "redo", patch_size, patch);
    }
    sqlite3_free(changes);
    sqlite3_free(patch);
    sqlite3_free(inverse);
}
