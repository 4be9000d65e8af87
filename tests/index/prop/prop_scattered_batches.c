/* SPDX-License-Identifier: Apache-2.0 */
/* prop_scattered_batches.c: prefetched and sorted batches of random writes, against a model. */
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { SPACES = 3, KEYS = 1500, KEY_MAX = 400, VALUE_MAX = 1100, ROUNDS = 24, ID_GAP = 150 };

static sdb_keyspace *spaces[SPACES];
static uint64_t seeds[SPACES][KEYS]; /* of the values; 0: absent */

/* Some keys are too long for one leaf cell, and so are some values. */
static sdb_slice key_of(unsigned n, char key[KEY_MAX])
{
    memset(key, 'k', KEY_MAX);
    (void)snprintf(key, KEY_MAX, "%08u", n);
    return (sdb_slice){key, n % 50 ? 8 : KEY_MAX};
}

static void write_key(sdb_txn *txn, unsigned space, unsigned n, uint64_t seed)
{
    char key[KEY_MAX];
    uint8_t value[VALUE_MAX];

    kv_fill(value, seed % VALUE_MAX, seed);
    if (seed)
        MUST(sdb_put(txn, spaces[space], key_of(n, key), (sdb_slice){value, seed % VALUE_MAX}));
    else if (seeds[space][n])
        MUST(sdb_del(txn, spaces[space], key_of(n, key)));
    seeds[space][n] = seed;
}

static void check_model(void)
{
    for (unsigned i = 0; i < SPACES * KEYS; i++) {
        const uint64_t seed = seeds[i / KEYS][i % KEYS];
        char key[KEY_MAX];
        uint8_t value[VALUE_MAX];
        size_t size = 0;
        const sdb_status status =
            sdb_get_copy(spaces[i / KEYS], key_of(i % KEYS, key), value, sizeof value, &size);

        if (status != (seed ? SDB_OK : SDB_NOTFOUND) ||
            (seed && (size != seed % VALUE_MAX || !kv_is_filled(value, size, seed))))
            ck_abort_msg("key %u of keyspace %u is wrong", i % KEYS, i / KEYS);
    }
}

/* The trees grow and then shrink, so leaves split and merge within a prefetched group. */
START_TEST(batches_match_the_model)
{
    const sdb_options options = kv_options(4096);
    const bool is_sorted = _i & 1;
    uint64_t state = suite_seed("scattered_batches", 1);
    struct io *disk = kv_disk(1);
    sdb_db *db = kv_open(disk, &options);

    memset(seeds, 0, sizeof seeds);
    for (unsigned i = 0; i < SPACES * ID_GAP; i++) { /* distant ids share a group of the sort */
        char name[16];

        (void)snprintf(name, sizeof name, "s%u", i);
        spaces[i / ID_GAP] = kv_keyspace(db, name);
    }
    for (unsigned round = 0, space = 0; round < ROUNDS; round++) {
        sdb_txn *txn = kv_begin(db, _i & 2 ? SDB_TXN_WRITE : SDB_TXN_BATCH);

        for (unsigned i = 0; i < (is_sorted ? 2000 : 1000); i++) {
            const bool is_put = random_next(&state) % 10 < (round < ROUNDS / 3 ? 9 : 1);
            const uint64_t seed = random_next(&state) % (is_sorted ? 300 : UINT32_MAX);

            if (random_next(&state) % 40 == 0) space = (space + 1) % SPACES;
            write_key(txn, space, (unsigned)(random_next(&state) % KEYS), is_put ? seed : 0);
        }
        MUST(sdb_txn_commit(txn));
        check_model();
    }
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(disk);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("scattered_batches");
    TCase *cases = tcase_create("batches");

    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, batches_match_the_model, 0, 4);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
