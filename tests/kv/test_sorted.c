/* SPDX-License-Identifier: Apache-2.0 */
/* test_sorted.c: a large commit is applied in an order of its own, to the same end. */
#include <stdio.h>

#include "tests/kv/kv_fixture.h"

/* The bits of a key's number say which of its three operations are puts; the others delete. */
START_TEST(the_last_operation_on_each_key_counts)
{
    static const char *const values[] = {"first", "second", "third"};
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *keyspace = kv_make(db, "k", _i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    sdb_txn *batch = kv_begin(db, SDB_TXN_BATCH);
    char key[16];

    for (int turn = 0; turn < 3; turn++)
        for (int i = 0; i < QUIET_MOST; i++) {
            (void)snprintf(key, sizeof key, "%d", i);
            MUST(i >> turn & 1 ? sdb_put(batch, keyspace, kv_slice(key), kv_slice(values[turn]))
                               : sdb_del(batch, keyspace, kv_slice(key)));
        }
    OK(sdb_txn_commit(batch));
    for (int i = 0; i < QUIET_MOST; i++) {
        (void)snprintf(key, sizeof key, "%d", i);
        kv_expect(keyspace, key, i & 4 ? "third" : NULL);
    }
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sorted");
    TCase *cases = tcase_create("sorted");

    tcase_add_loop_test(cases, the_last_operation_on_each_key_counts, 0, 2);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
