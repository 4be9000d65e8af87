/* SPDX-License-Identifier: Apache-2.0 */
/* test_kv_admin.c: the fixture and the main function for sdb/txn.h, monitor.h and backup.h. */
#include <sdb/encryption.h>

#include "tests/index/kv/admin/admin_fixture.h"

void handles_open(struct handles *h, int mode)
{
    static const uint8_t secret[SDB_RAW_KEY_BYTES] = {1};

    *h = (struct handles){.options = SDB_OPTIONS_INIT};
    kv_folder_make(&h->folder);
    if (mode & ENCRYPTED) OK(sdb_encryption_key_from_bytes(secret, sizeof secret, &h->key));
    h->options.flags = SDB_OPEN_SHARED;
    h->options.durability = SDB_DURABILITY_NONE;
    h->options.txn_memory_bytes = (uint64_t)32 * KIB;
    h->options.encryption_key = h->key;
    OK(sdb_open(kv_in(&h->folder, "a"), &h->options, mode & AS_GUEST ? &h->other : &h->db));
    OK(sdb_open(kv_in(&h->folder, "a"), &h->options, mode & AS_GUEST ? &h->db : &h->other));
    ck_assert_int_eq(sdb_share_is_guest(h->db), mode & AS_GUEST);
}

void handles_close(struct handles *h)
{
    kv_check_sound(h->db);
    OK(sdb_close(h->db));
    OK(sdb_close(h->other));
    sdb_encryption_key_free(h->key);
    kv_folder_remove(&h->folder);
}

void put_numbered(sdb_txn *txn, sdb_keyspace *keyspace, unsigned count, size_t value_size)
{
    uint8_t value[32 * KIB];
    char key[16];

    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(key, sizeof key, "%06u", i);
        kv_fill(value, value_size, i);
        MUST(sdb_put(txn, keyspace, kv_slice(key), (sdb_slice){value, value_size}));
    }
}

void expect_numbered(sdb_db *db, const char *name, unsigned count, size_t value_size)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_slice key, value;
    sdb_cursor *cursor;
    unsigned found = 0;

    OK(sdb_cursor_open(txn, kv_keyspace(db, name), &(sdb_range){.prefix = TEXT("0")}, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK)
        if (value.size != value_size || !kv_is_filled(value.data, value.size, found++))
            ck_abort_msg("value %u of %s is wrong", found, name);
    ck_assert_uint_eq(found, count);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

int main(void)
{
    Suite *suite = suite_create("kv_admin");
    TCase *cases = tcase_create("admin");

    tcase_set_timeout(cases, 120);
    add_keyspace_cases(cases);
    add_listener_cases(cases);
    add_monitor_cases(cases);
    add_storage_cases(cases);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
