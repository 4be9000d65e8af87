/* SPDX-License-Identifier: Apache-2.0 */
/* test_recover_load.c: sdb_recover on a crashed database whose log has bulk loads. */
#include <sdb/load.h>
#include <sdb/recover.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 3000, LARGE_BYTES = 20000, LARGE_EVERY = 500 };

static struct kv_folder folder;
static char path[512], copy_path[512];
static sdb_options options;

static void set_up(void)
{
    kv_folder_make(&folder);
    (void)snprintf(path, sizeof path, "%s", kv_in(&folder, "a.sdb"));
    (void)snprintf(copy_path, sizeof copy_path, "%s", kv_in(&folder, "b.sdb"));
    options = (sdb_options){.size = sizeof options, .flags = SDB_OPEN_NO_THREADS,
                            .encryption_key = kv_encryption_key()};
}

static void tear_down(void)
{
    kv_folder_remove(&folder);
}

static sdb_load *fill_load(sdb_keyspace *keyspace, int from, int to, const char *word)
{
    static char value[LARGE_BYTES];
    sdb_load *load;

    OK(sdb_load_begin(keyspace, &load));
    for (int i = from; i < to; i++) {
        const size_t size = (size_t)snprintf(value, sizeof value, "%s-%05d", word, i);
        char key[16];

        (void)snprintf(key, sizeof key, "%05d", i);
        MUST(sdb_load_put(load, kv_slice(key),
                          (sdb_slice){value, i % LARGE_EVERY == 7 ? sizeof value : size}));
    }
    return load;
}

/* The load replaces a small and a large value, and later commits change some of its keys. */
static void write_and_crash(bool ends_with_load)
{
    static char large[LARGE_BYTES];
    const pid_t child = fork();
    sdb_keyspace *keyspace;
    sdb_load *load;
    sdb_db *db;
    int status;

    if (child) {
        ck_assert(waitpid(child, &status, 0) == child && status == 0);
        return;
    }
    OK(sdb_open(path, &options, &db));
    keyspace = kv_make(db, "k", SDB_ENGINE_LSM);
    kv_put_text(keyspace, "00001", "before");
    OK(sdb_put(NULL, keyspace, TEXT("00002"), (sdb_slice){large, sizeof large}));
    (void)fill_load(keyspace, KEYS, 2 * KEYS, "uncommitted");
    load = fill_load(keyspace, 0, KEYS, "loaded");
    OK(sdb_load_commit(load));
    if (ends_with_load) _exit(0);
    kv_put_text(keyspace, "00003", "after");
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_APPEND, TEXT("00004"), TEXT("+")));
    OK(sdb_del(NULL, keyspace, TEXT("00005")));
    _exit(0);
}

static sdb_recover_result recover(void)
{
    sdb_recover_result result = {.size = sizeof result};

    OK(sdb_recover(path, copy_path, &options, NULL, NULL, NULL, &result));
    return result;
}

static void expect_same_keys(sdb_db *db, sdb_db *copy)
{
    sdb_keyspace *original = kv_keyspace(db, "k"), *copied = kv_keyspace(copy, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ), *copy_txn = kv_begin(copy, SDB_TXN_READ);

    for (int i = 0; i < 2 * KEYS; i++) {
        sdb_slice wanted, got;
        sdb_status status;
        char key[16];

        (void)snprintf(key, sizeof key, "%05d", i);
        status = sdb_get(txn, original, kv_slice(key), &wanted);
        IS(sdb_get(copy_txn, copied, kv_slice(key), &got), status);
        if (status == SDB_OK)
            ck_assert(got.size == wanted.size && memcmp(got.data, wanted.data, got.size) == 0);
    }
    sdb_txn_abort(txn);
    sdb_txn_abort(copy_txn);
}

START_TEST(the_copy_has_what_an_open_recovers)
{
    sdb_recover_result result;
    sdb_db *db, *copy;

    write_and_crash(_i);
    result = recover();
    ck_assert(result.lost == 0 && result.uncertain == 0);
    OK(sdb_open(path, &options, &db));
    OK(sdb_open(copy_path, &options, &copy));
    kv_expect(kv_keyspace(copy, "k"), "00002", "loaded-00002");
    kv_expect(kv_keyspace(copy, "k"), "00004", _i ? "loaded-00004" : "loaded-00004+");
    expect_same_keys(db, copy);
    kv_check_sound(copy);
    OK(sdb_close(copy));
    OK(sdb_close(db));
}
END_TEST

static void overwrite_text(const char *text)
{
    static char data[8 << 20];
    FILE *file = fopen(path, "r+b");
    const size_t size = file ? fread(data, 1, sizeof data, file) : 0;
    const char *at = memmem(data, size, text, strlen(text));

    ck_assert(at && fseek(file, at - data, SEEK_SET) == 0 && fputs("#######", file) >= 0);
    ck_assert_int_eq(fclose(file), 0);
}

START_TEST(a_damaged_page_of_a_load_costs_only_its_keys)
{
    sdb_keyspace *keyspace;
    sdb_db *copy;

    write_and_crash(false);
    overwrite_text("loaded-01234");
    ck_assert_uint_eq(recover().lost, 1);
    OK(sdb_open(copy_path, &options, &copy));
    keyspace = kv_keyspace(copy, "k");
    kv_expect(keyspace, "01234", NULL);
    kv_expect(keyspace, "02999", "loaded-02999");
    kv_expect(keyspace, "00003", "after");
    OK(sdb_close(copy));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("recover_load");
    TCase *cases = tcase_create("loads");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, the_copy_has_what_an_open_recovers, 0, 2);
    if (!getenv("SDB_TEST_ENCRYPTED")) /* or else the page cannot be found by its text */
        tcase_add_test(cases, a_damaged_page_of_a_load_costs_only_its_keys);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
