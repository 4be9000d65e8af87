/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_lsm_pages.c: what an LSM keyspace does to the cache: pages of runs that are wanted once stay
 * out of it, and those of a merged top are not written. And how a run's tables are found.
 */
#include <stdio.h>
#include <sdb/load.h>

#include "engine/base/clock.h"
#include "engine/pager/pool.h"
#include "index/kv/lsm/lsm.h"
#include "tests/index/kv/lsm/lsm_fixture.h"

enum { KEYS = 40000, VALUE = 200, READS = 300, KEY_ROOM = 400 };

/* With as many zeros in front as make it `size` bytes. */
static sdb_slice key_of(unsigned n, int size, char room[KEY_ROOM])
{
    return (sdb_slice){room, (size_t)snprintf(room, KEY_ROOM, "%0*u", size, n)};
}

static void load(unsigned count, int key_size)
{
    uint8_t value[VALUE];
    char room[KEY_ROOM];
    sdb_load *l;

    OK(sdb_load_begin(space, &l));
    for (unsigned n = 0; n < count; n++) {
        kv_fill(value, sizeof value, n);
        MUST(sdb_load_put(l, key_of(n, key_size, room), (sdb_slice){value, sizeof value}));
    }
    OK(sdb_load_commit(l));
}

/* ---- pages that are wanted once ------------------------------------------------------------- */

static sdb_status get(unsigned n)
{
    uint8_t value[VALUE];
    char room[KEY_ROOM];
    size_t size;
    sdb_status status = sdb_get_copy(space, key_of(n, 8, room), value, sizeof value, &size);

    if (status == SDB_OK) ck_assert(size == VALUE && kv_is_filled(value, size, n));
    return status;
}

static sdb_status seek(unsigned n)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    char room[KEY_ROOM];
    sdb_cursor *cursor;
    sdb_slice value;
    sdb_status status;

    MUST(sdb_cursor_open(txn, space, NULL, &cursor));
    status = sdb_cursor_seek(cursor, key_of(n, 8, room), NULL, &value);
    if (status == SDB_OK) ck_assert(value.size == VALUE && kv_is_filled(value.data, VALUE, n));
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return status;
}

static sdb_status (*const reads[])(unsigned n) = {get, seek};

/* One run of eight times the cache, which is full of its first quarter. */
static void begin_full(void)
{
    lsm_begin(SDB_ENGINE_LSM);
    options.cache_bytes = MIB;
    options.lsm_memory_bytes = 16 * MIB;
    lsm_reopen();
    load(KEYS, 8);
    for (unsigned n = 0; n < KEYS / 4; n++) MUST(get(n));
}

START_TEST(a_page_that_is_wanted_once_pushes_none_out)
{
    sdb_stats before;

    begin_full();
    before = kv_stats(db);
    for (unsigned i = 0; i < READS; i++) MUST(reads[_i](KEYS / 2 + i * 60));
    ck_assert_uint_ge(kv_stats(db).page_misses - before.page_misses, READS);
    ck_assert_uint_lt(kv_stats(db).pages_evicted - before.pages_evicted, READS / 4);
    lsm_end();
}
END_TEST

START_TEST(a_page_that_is_wanted_again_stays)
{
    uint64_t misses;

    begin_full();
    OK(reads[_i](KEYS / 2));
    OK(reads[_i](KEYS / 2));
    misses = kv_stats(db).page_misses;
    OK(reads[_i](KEYS / 2));
    ck_assert_uint_eq(kv_stats(db).page_misses, misses);
    lsm_end();
}
END_TEST

/* Turns a bit in the middle of a page in the file. */
static void turn_bit(uint64_t id)
{
    uint64_t offset = place_offset(sdb__pool_entry(db->pager, id).place) + 2048;
    struct io_queue *queue;
    uint8_t byte;

    OK(sdb__io_queue_new(io, 1, &queue));
    OK(sdb__io_read(queue, db->file, &byte, 1, offset));
    byte ^= 1;
    OK(sdb__io_write(queue, db->file, &byte, 1, offset));
    sdb__io_queue_free(queue);
}

START_TEST(damage_is_told_though_the_page_would_not_stay)
{
    char room[KEY_ROOM];
    uint64_t id;

    begin_full();
    OK(get(KEYS / 2)); /* what leads to its leaf is in memory now */
    id = sdb__lsm_missing(space->lsm, (struct bytes){key_of(KEYS / 2, 8, room).data, 8});
    ck_assert_uint_ne(id, PAGE_NONE);
    for (uint32_t i = 0; i < db->pager->missed_count; i++) db->pager->missed[i] = 0;
    turn_bit(id);
    SAYS(reads[_i](KEYS / 2), SDB_CORRUPT, "checksum");
    turn_bit(id);
    OK(reads[_i](KEYS / 2));
    lsm_end();
}
END_TEST

START_TEST(memory_that_is_lent_is_the_end_of_the_cache)
{
    struct pager *p;
    uint32_t before;

    begin_full();
    p = db->pager;
    before = frames_live(p);
    for (unsigned n = 0; n < 500; n++) /* dirty ones, too */
        MUST(sdb_put(NULL, space, (sdb_slice){&n, sizeof n}, (sdb_slice){(char[900]){0}, 900}));
    sdb__pager_lend(p, MIB / 2);
    ck_assert_uint_lt(frames_live(p), p->frame_count / 2);
    for (uint32_t i = 0; i < p->frames_used; i++)
        ck_assert(frame_at(p, i)->is_retired == (i >= frames_live(p)));
    sdb__pager_unlend(p, MIB / 2);
    ck_assert_uint_ge(frames_live(p) + 1, before);
    for (unsigned n = 0; n < KEYS / 4; n++) MUST(get(n));
    lsm_end();
}
END_TEST

/* ---- tops ----------------------------------------------------------------------------------- */

static const int key_sizes[] = {5, 24, 300};

START_TEST(a_merged_top_is_freed_at_once)
{
    char room[KEY_ROOM];

    lsm_begin(SDB_ENGINE_LSM);
    for (unsigned n = 0; atomic_load(&space->lsm->merges) < 5; n++)
        MUST(sdb_put(NULL, space, key_of(n * 7919 % KEYS, key_sizes[_i], room), TEXT("value")));
    ck_assert_uint_le(kv_stats(db).dirty_pages, 4); /* the catalog, and roots */
    lsm_end();
}
END_TEST

/*
 * Pairs of long keys that begin alike need layers (index/btree/btree.h), here below several leaves:
 * the check finds pages that were not freed.
 */
START_TEST(a_merged_top_takes_its_layers_with_it)
{
    uint8_t key[2000] = {0};

    lsm_begin(SDB_ENGINE_LSM);
    options.lsm_memory_bytes = 512 * KIB;
    lsm_reopen();
    for (uint32_t n = 0; atomic_load(&space->lsm->merges) < 5; n++) {
        put_u32(key, n / 2);
        key[sizeof key - 1] = n % 2;
        MUST(sdb_put(NULL, space, (sdb_slice){key, sizeof key}, TEXT("value")));
    }
    lsm_end();
}
END_TEST

/* ---- tables --------------------------------------------------------------------------------- */

START_TEST(a_table_is_found_whatever_keys_begin_with)
{
    uint64_t random = suite_seed("tables", 1);
    const struct lsm_run *run;

    lsm_begin(SDB_ENGINE_LSM);
    load(3000, key_sizes[_i]);
    run = &space->lsm->newest->runs[0];
    ck_assert_uint_gt(run->count, 100);
    for (unsigned i = 0; i < 20000; i++) {
        char room[KEY_ROOM];
        size_t size = key_of((unsigned)random_below(&random, 3100), key_sizes[_i], room).size;
        struct bytes key = {(uint8_t *)room, i % 2 ? size : random_below(&random, size + 2)};
        size_t begun = 0;

        if (i % 3 == 0) room[random_below(&random, size)] = (char)random_below(&random, 100);
        while (begun < run->count && compare_keys(lsm_lower(run->tables[begun]), key) <= 0) begun++;
        ck_assert_uint_eq(sdb__lsm_run_find(run, key), begun);
    }
    lsm_end();
}
END_TEST

START_TEST(tables_are_found_when_others_of_their_run_have_gone)
{
    const sdb_range range = {.lower = &TEXT("00000005"), .upper = &TEXT("00001000")};

    lsm_begin(SDB_ENGINE_LSM);
    load(2000, 8);
    OK(sdb_del_range(NULL, space, &range));
    OK(sdb_checkpoint(db));
    for (unsigned n = 0; n < 2000; n++) IS(get(n), n >= 5 && n < 1000 ? SDB_NOTFOUND : SDB_OK);
    lsm_end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm_pages");
    TCase *tcase = tcase_create("lsm_pages");

    tcase_set_timeout(tcase, 20);
    tcase_add_loop_test(tcase, a_page_that_is_wanted_once_pushes_none_out, 0, 2);
    tcase_add_loop_test(tcase, a_page_that_is_wanted_again_stays, 0, 2);
    tcase_add_loop_test(tcase, damage_is_told_though_the_page_would_not_stay, 0, 2);
    tcase_add_test(tcase, memory_that_is_lent_is_the_end_of_the_cache);
    tcase_add_loop_test(tcase, a_merged_top_is_freed_at_once, 0, 3);
    tcase_add_test(tcase, a_merged_top_takes_its_layers_with_it);
    tcase_add_loop_test(tcase, a_table_is_found_whatever_keys_begin_with, 0, 2);
    tcase_add_test(tcase, tables_are_found_when_others_of_their_run_have_gone);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
