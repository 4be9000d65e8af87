/* SPDX-License-Identifier: Apache-2.0 */
/* test_lsm_views.c: a read without a snapshot, beside merges that replace its view. */
#include "index/kv/lsm/lsm.h"
#include "tests/index/kv/lsm/lsm_fixture.h"
#include "tests/lib/suite.h"

enum { NOW_MS = 1000 };

static void put_and_merge(sdb_slice key, sdb_slice value)
{
    OK(sdb_put(NULL, space, key, value));
    OK(sdb_compact(space, 0, NULL, NULL));
}

static uint64_t fixed_clock(void)
{
    return NOW_MS;
}

/* sdb_get_copy reads the clock after it has chosen its commit, and before it enters a view. */
static uint64_t clock_that_merges(void)
{
    sdb__db_set_clock(db, fixed_clock);
    put_and_merge(TEXT("other"), TEXT("value"));
    return NOW_MS;
}

START_TEST(a_copy_does_not_use_the_view_of_an_older_snapshot)
{
    sdb_txn *old_reader;
    sdb_slice old_value;
    char value[16];
    size_t size;

    lsm_begin(SDB_ENGINE_LSM);
    sdb__db_set_clock(db, fixed_clock);
    OK(sdb_put_expiring(NULL, space, TEXT("expiring"), TEXT("value"), UINT32_MAX));
    put_and_merge(TEXT("key"), TEXT("old"));
    OK(sdb_txn_begin(db, SDB_TXN_READ, &old_reader));
    /* The old reader's view shares the memtables of the next two puts. */
    put_and_merge(TEXT("other"), TEXT("first"));
    put_and_merge(TEXT("other"), TEXT("second"));
    put_and_merge(TEXT("key"), TEXT("new"));

    sdb__db_set_clock(db, clock_that_merges);
    OK(sdb_get_copy(space, TEXT("key"), value, sizeof value, &size));
    ck_assert(atomic_load(&db->clock) == fixed_clock);
    ck_assert_uint_eq(size, 3);
    ck_assert_mem_eq(value, "new", 3);

    OK(sdb_get(old_reader, space, TEXT("key"), &old_value));
    ck_assert_mem_eq(old_value.data, "old", 3);
    sdb_txn_abort(old_reader);
    lsm_end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm_views");
    TCase *tcase = tcase_create("lsm_views");

    tcase_add_test(tcase, a_copy_does_not_use_the_view_of_an_older_snapshot);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
