/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_changeset.c: any bytes as a changeset and as a rebase buffer. Reading from memory and from a
 * stream must agree, and an apply that fails must change nothing.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/session/abi_session.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
    const uint8_t *at, *end;
};

static void require(int holds)
{
    if (!holds) abort();
}

static int read_few(void *source, void *to, int *size)
{
    struct input *in = source;

    *size = in->end - in->at < 3 ? (int)(in->end - in->at) : 3;
    if (*size) memcpy(to, in->at, (size_t)*size);
    in->at += *size;
    return SQLITE_OK;
}

static unsigned digest_change(sqlite3_changeset_iter *iter)
{
    const char *table;
    sqlite3_value *v;
    int columns, op, sum = 0;

    require(sqlite3changeset_op(iter, &table, &columns, &op, NULL) == SQLITE_OK);
    for (int i = 0; i < columns; i++) {
        if (sqlite3changeset_old(iter, i, &v) == SQLITE_OK && v) sum += sqlite3_value_bytes(v);
        if (sqlite3changeset_new(iter, i, &v) == SQLITE_OK && v) sum += sqlite3_value_bytes(v);
        if (sqlite3changeset_conflict(iter, i, &v) == SQLITE_OK) sum += sqlite3_value_bytes(v);
    }
    return (unsigned)(sum + op);
}

static unsigned digest_all(sqlite3_changeset_iter *iter)
{
    unsigned sum = 0;

    while (sqlite3changeset_next(iter) == SQLITE_ROW) sum = sum * 31 + digest_change(iter);
    return sum + (unsigned)sqlite3changeset_finalize(iter);
}

static int resolve(void *context, int type, sqlite3_changeset_iter *iter)
{
    (void)context;
    return digest_change(iter) % 2 &&
           (type == SQLITE_CHANGESET_DATA || type == SQLITE_CHANGESET_CONFLICT);
}

static void apply(int size, void *data, sqlite3_rebaser *rebaser)
{
    sqlite3_changegroup *group;
    sqlite3_session *session;
    int code, out_size;
    sqlite3 *db;
    void *out;

    require(sqlite3_open(":memory:", &db) == SQLITE_OK);
    require(sqlite3_exec(db, "CREATE TABLE t(k INTEGER PRIMARY KEY, a UNIQUE, b);"
                         "INSERT INTO t VALUES(1, 'a', 1.5), (2, 'b', NULL), (3, 'c', x'00')",
                         NULL, NULL, NULL) == SQLITE_OK);
    require(sqlite3session_create(db, "main", &session) == SQLITE_OK);
    require(sqlite3session_attach(session, NULL) == SQLITE_OK);
    code = sqlite3changeset_apply_v2(db, size, data, NULL, resolve, NULL, &out, &out_size, 0);
    (void)sqlite3rebaser_configure(rebaser, out_size, out);
    sqlite3_free(out);
    require(sqlite3session_changeset(session, &out_size, &out) == SQLITE_OK);
    require(sqlite3_get_autocommit(db) && (code == SQLITE_OK || !out_size));
    sqlite3_free(out);
    sqlite3session_delete(session);
    require(sqlite3changegroup_new(&group) == SQLITE_OK);
    require(sqlite3changegroup_schema(group, db, "main") == SQLITE_OK);
    (void)sqlite3changegroup_add(group, size, data);
    require(sqlite3changegroup_output(group, &out_size, &out) == SQLITE_OK);
    require(sqlite3changegroup_add(group, out_size, out) == SQLITE_OK);
    sqlite3_free(out);
    sqlite3changegroup_delete(group);
    require(sqlite3_close(db) == SQLITE_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, data + size};
    sqlite3_changeset_iter *whole, *streamed;
    void *bytes = (void *)data, *inverse, *out;
    sqlite3_rebaser *rebaser;
    int inverse_size, out_size;

    require(sqlite3changeset_start(&whole, (int)size, bytes) == SQLITE_OK);
    require(sqlite3changeset_start_strm(&streamed, read_few, &in) == SQLITE_OK);
    require(digest_all(whole) == digest_all(streamed));
    (void)sqlite3changeset_invert((int)size, data, &inverse_size, &inverse);
    (void)sqlite3changeset_concat((int)size, bytes, inverse_size, inverse, &out_size, &out);
    sqlite3_free(out);
    require(sqlite3rebaser_create(&rebaser) == SQLITE_OK);
    apply((int)size, bytes, rebaser);
    (void)sqlite3rebaser_configure(rebaser, (int)size, data);
    (void)sqlite3rebaser_rebase(rebaser, inverse_size, inverse, &out_size, &out);
    sqlite3rebaser_delete(rebaser);
    sqlite3_free(out);
    sqlite3_free(inverse);
    return 0;
}
