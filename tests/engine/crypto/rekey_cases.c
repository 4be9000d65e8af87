/* SPDX-License-Identifier: Apache-2.0 */
/* rekey_cases.c: encrypting, decrypting and changing keys, with a power failure at every step. */
#include <sdb/snapshot.h>

#include "index/kv/extras/rekey.h"
#include "tests/engine/crypto/encryption_fixture.h"

enum change { ENCRYPT, DECRYPT, NEW_PASSPHRASE, NEW_DATA_KEY, CHANGES };

static const sdb_encryption_key *key_before(enum change change)
{
    return change == ENCRYPT ? NULL : first_key;
}

static const sdb_encryption_key *key_after(enum change change)
{
    return change == DECRYPT ? NULL : second_key;
}

static sdb_status run_change(struct io *io, enum change change)
{
    test_options.encryption_key = key_before(change);
    return sdb__rekey(io, KV_PATH, &test_options, key_after(change),
                      change == NEW_DATA_KEY ? SDB_REKEY_DATA_KEY : 0, NULL, NULL);
}

/* Exactly one of the keys opens the database. Returns true if it is the new one. */
static bool expect_one_key(struct io *io, enum change change)
{
    const sdb_status with_old = sample_read(io, key_before(change), 1);
    const sdb_status with_new = sample_read(io, key_after(change), 1);

    ck_assert_msg((with_old == SDB_OK && with_new == SDB_WRONG_KEY) ||
                      (with_old == SDB_WRONG_KEY && with_new == SDB_OK),
                  "%s and %s: %s", sdb_status_name(with_old), sdb_status_name(with_new),
                  sdb_errmsg());
    return with_new == SDB_OK;
}

START_TEST(a_change_of_key_survives_a_power_failure_at_any_step)
{
    static const uint64_t fates[] = {0, UINT64_MAX, 3, 5};
    const enum change change = (enum change)_i;
    bool is_done = false;
    sdb_db *db;

    test_options.encryption_key = key_before(change);
    db = kv_open(disk, &test_options);
    sample_write(db, 1);
    OK(sdb__sim_restart(disk, 0)); /* the change must also recover the log */
    (void)!sdb_close(db);
    for (uint64_t step = 1; !is_done; step++) {
        struct io *io, *crashed;

        MUST(sdb__sim_clone(disk, 0, &io));
        sdb__sim_power_off_at(io, sdb__sim_steps(io) + step);
        const sdb_status status = run_change(io, change);

        is_done = !sdb__sim_is_off(io);
        ck_assert(!is_done || status == SDB_OK);
        for (size_t i = 0; i < sizeof fates / sizeof *fates; i++) {
            MUST(sdb__sim_clone(io, fates[i], &crashed));
            if (!expect_one_key(crashed, change)) {
                ck_assert_int_ne(status, SDB_OK);
                MUST(run_change(crashed, change));
                ck_assert(expect_one_key(crashed, change));
            }
            if (file_has_marker(crashed, KV_PATH) != (change == DECRYPT)) ck_abort_msg("marker");
            sdb__io_free(crashed);
        }
        sdb__io_free(io);
    }
}
END_TEST

START_TEST(only_a_new_data_key_rewrites_the_data)
{
    enum { KEY_ID_AT = 256 + 104, DATA_AT = 8192 };
    const bool rewrites = _i == NEW_DATA_KEY;
    struct image before, after;

    sample_store(1);
    before = image_read(disk, KV_PATH);
    OK(run_change(disk, (enum change)_i));
    after = image_read(disk, KV_PATH);
    ck_assert_int_eq(memcmp(before.bytes + KEY_ID_AT, after.bytes + KEY_ID_AT, 16) != 0, rewrites);
    ck_assert_mem_eq(after.bytes, after.bytes + 4096, 4096); /* no slot keeps the old key */
    if (!rewrites) ck_assert(memmem(after.bytes + DATA_AT, after.size - DATA_AT,
                                    before.bytes + before.size / 2, 64));
    OK(sample_check(disk, second_key));
    free(before.bytes);
    free(after.bytes);
}
END_TEST

START_TEST(a_rewrite_refuses_what_it_would_lose)
{
    sdb_db *db = kv_open(disk, &test_options);

    sample_write(db, 1);
    OK(sdb_snapshot_make(db, "monday"));
    SAYS(sdb_backup_with_key(db, "copy", second_key, NULL, NULL), SDB_INVALID, "named snapshots");
    IS(run_change(disk, NEW_PASSPHRASE), SDB_BUSY);
    OK(sdb_close(db));
    SAYS(run_change(disk, DECRYPT), SDB_INVALID, "named snapshots");
    IS(run_change(disk, ENCRYPT), SDB_WRONG_KEY);
    OK(run_change(disk, NEW_PASSPHRASE));
    OK(sample_check(disk, second_key));
}
END_TEST

void add_rekey_tests(Suite *suite)
{
    TCase *cases = encryption_case(suite, "rekey");

    tcase_add_loop_test(cases, a_change_of_key_survives_a_power_failure_at_any_step, 0, CHANGES);
    tcase_add_loop_test(cases, only_a_new_data_key_rewrites_the_data, NEW_PASSPHRASE, CHANGES);
    tcase_add_test(cases, a_rewrite_refuses_what_it_would_lose);
}
