/* SPDX-License-Identifier: Apache-2.0 */
/* sync_fixture.c: see multileader_cases.h. */
#include <unistd.h>

#include "index/kv/core/database.h"
#include "tests/services/replication/multileader/multileader_cases.h"

enum { STATE_MAX = 1024 };

sdb_endpoint copies[COPIES];
_Atomic uint64_t wall_ms;

static char folder[256], paths[COPIES][300];

static uint64_t read_clock(void)
{
    return wall_ms;
}

static void open_copy(int copy)
{
    const sdb_options options = {.size = sizeof options, .durability = SDB_DURABILITY_NONE,
                                 .flags = SDB_OPEN_NO_THREADS, .cache_bytes = 16 << 20,
                                 .backend = SDB_BACKEND_POSIX};

    OK(sdb_open(paths[copy], &options, &copies[copy].db));
    sdb__db_set_clock(copies[copy].db, read_clock);
}

static void set_up(void)
{
    const char *base = getenv("TMPDIR");

    (void)snprintf(folder, sizeof folder, "%s/sdb-sync.XXXXXX", base ? base : "/tmp");
    ck_assert(mkdtemp(folder));
    wall_ms = sdb__clock_unix_ms();
    for (int i = 0; i < COPIES; i++) {
        (void)snprintf(paths[i], sizeof paths[i], "%s/%d.sdb", folder, i);
        open_copy(i);
    }
}

static void tear_down(void)
{
    for (int i = 0; i < COPIES; i++) {
        OK(sdb_close(copies[i].db));
        ck_assert_int_eq(unlink(paths[i]), 0);
    }
    ck_assert_int_eq(rmdir(folder), 0);
}

TCase *add_sync_case(Suite *suite, const char *name)
{
    TCase *tcase = tcase_create(name);

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 120);
    suite_add_tcase(suite, tcase);
    return tcase;
}

void reopen(int copy)
{
    OK(sdb_close(copies[copy].db));
    open_copy(copy);
}

static void overwrite(const char *from, const char *to)
{
    FILE *in = fopen(from, "rb"), *out = fopen(to, "wb");
    char block[4096];
    size_t size;

    ck_assert(in && out);
    while ((size = fread(block, 1, sizeof block, in)) > 0) ck_assert(fwrite(block, size, 1, out));
    ck_assert_int_eq(fclose(in) | fclose(out), 0);
}

void copy_file(int from, int to, bool is_backup)
{
    OK(sdb_close(copies[to].db));
    if (is_backup) {
        ck_assert_int_eq(unlink(paths[to]), 0);
        OK(sdb_backup(copies[from].db, paths[to], NULL, NULL));
    } else {
        OK(sdb_close(copies[from].db));
        overwrite(paths[from], paths[to]);
        open_copy(from);
    }
    open_copy(to);
}

sdb_keyspace *data_of(int copy)
{
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_open(copies[copy].db, KEYSPACE, 0, &keyspace));
    return keyspace;
}

void edit(int copy, const char *key, const char *value)
{
    wall_ms++;
    OK(value ? sdb_put(NULL, data_of(copy), text(key), text(value))
             : sdb_del(NULL, data_of(copy), text(key)));
}

void fill(int copy, const char *prefix, unsigned count, sdb_slice value)
{
    sdb_keyspace *keyspace = data_of(copy);
    sdb_txn *txn;

    wall_ms++;
    OK(sdb_txn_begin(copies[copy].db, SDB_TXN_WRITE, &txn));
    for (unsigned i = 0; i < count; i++) {
        char key[64];

        (void)snprintf(key, sizeof key, "%s%u", prefix, i);
        OK(sdb_put(txn, keyspace, text(key), value));
    }
    OK(sdb_txn_commit(txn));
}

struct lookup {
    const char *key;
    char *state;
};

static sdb_status print_siblings(void *context, sdb_slice key, const sdb_siblings *siblings)
{
    const struct lookup *lookup = context;

    if (compare_bytes(key.data, key.size, lookup->key, strlen(lookup->key)) != 0) return SDB_END;
    for (size_t i = 0; i < siblings->count; i++) {
        const sdb_sibling *item = &siblings->items[i];
        const sdb_slice value = item->is_deleted ? text("-") : item->value;
        const size_t used = strlen(lookup->state);

        (void)snprintf(lookup->state + used, STATE_MAX - used, "%s%.*s", i ? " " : "",
                       (int)value.size, (const char *)value.data);
    }
    return SDB_END;
}

const char *state_of(int copy, const char *key)
{
    static char state[STATE_MAX];
    char value[STATE_MAX] = "-";
    size_t size = 1;

    state[0] = '\0';
    ck_assert_int_ge(sdb_multileader_conflicts(&copies[copy], KEYSPACE, text(key), print_siblings,
                                               &(struct lookup){key, state}), SDB_OK);
    ck_assert_int_ge(sdb_get_copy(data_of(copy), text(key), value, sizeof value - 1, &size), 0);
    value[size] = '\0';
    if (!*state) memcpy(state, value, size + 1);
    ck_assert_msg(memcmp(state, value, size) == 0, "%s is not the first of %s", value, state);
    return state;
}

sdb_multileader_stats sync_copies(int a, int b)
{
    sdb_multileader_stats stats = {.size = sizeof stats};

    wall_ms++;
    OK(sdb_multileader_sync(&copies[a], &copies[b], KEYSPACE, NULL, &stats));
    ck_assert_uint_eq(checksum(copies[a].db, KEYSPACE), checksum(copies[b].db, KEYSPACE));
    return stats;
}

uint64_t checksum(sdb_db *db, const char *keyspace)
{
    sdb_keyspace *handle;
    sdb_cursor *cursor;
    sdb_slice key, value;
    uint64_t sum = 0;
    sdb_txn *txn;

    OK(sdb_keyspace_open(db, keyspace, SDB_KEYSPACE_MUST_EXIST, &handle));
    OK(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    OK(sdb_cursor_open(txn, handle, NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK)
        sum = sdb__digest(value.data, value.size, sdb__digest(key.data, key.size, sum));
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return sum;
}
