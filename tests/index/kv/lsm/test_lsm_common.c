/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_lsm_common.c: the filter that many runs have in common: it saves asking them, and hides no
 * key from a read.
 */
#include <stdio.h>
#include <sdb/load.h>

#include "engine/io/simulated.h"
#include "engine/pager/pool.h"
#include "index/kv/lsm/lsm.h"
#include "tests/index/kv/lsm/lsm_fixture.h"
#include "tests/lib/suite.h"

enum { KEYS = 4000, LOADED = 100 };

static sdb_slice key_of(const char *kind, unsigned n, char room[32])
{
    return (sdb_slice){room, (size_t)snprintf(room, 32, "%05u %s", n, kind)};
}

/* In no order, so that each run has keys from everywhere. */
static void put_all(const char *kind)
{
    char room[32];

    for (unsigned n = 0; n < KEYS; n++)
        MUST(sdb_put(NULL, space, key_of(kind, n * 7919 % KEYS, room),
                     TEXT("a value of some length")));
}

static void expect_all(const char *kind, unsigned count)
{
    char room[32], value[32];
    size_t size;

    for (unsigned n = 0; n < count; n++)
        ck_assert_msg(sdb_get_copy(space, key_of(kind, n, room), value, sizeof value, &size) ==
                          SDB_OK, "%s %u is not found", kind, n);
}

/* Of so many keys that are not there: those that the common filters know to be in no merged run. */
static unsigned count_known(unsigned count)
{
    struct lsm_view *view = sdb__lsm_enter(space->lsm, NULL);
    unsigned known = 0;
    char room[32];

    for (unsigned n = 0; n < count; n++) {
        sdb_slice key = key_of("not there", n, room);
        uint64_t hash = sdb__filter_hash((struct bytes){key.data, key.size});

        known += sdb__lsm_common_ask(view, hash) <= view->runs[view->count - 2].number;
    }
    sdb__lsm_leave(space->lsm, view);
    return known;
}

static void load(const char *kind, unsigned count)
{
    sdb_load *load;
    char room[32];

    OK(sdb_load_begin(space, &load));
    for (unsigned n = 0; n < count; n++)
        MUST(sdb_load_put(load, key_of(kind, n, room), TEXT("loaded")));
    OK(sdb_load_commit(load));
}

START_TEST(one_look_tells_that_no_run_has_a_key)
{
    lsm_begin(SDB_ENGINE_LSM_TIERED);
    put_all("first");
    put_all("second");
    ck_assert_uint_gt(space->lsm->newest->count, 3);
    ck_assert_uint_gt(count_known(1000), 800);
    expect_all("first", KEYS);
    expect_all("second", KEYS);
    lsm_end();
}
END_TEST

START_TEST(it_is_begun_anew_when_the_oldest_run_takes_the_others_in)
{
    uint32_t before;

    lsm_begin(SDB_ENGINE_LSM);
    put_all("first");
    ck_assert_ptr_nonnull(space->lsm->common);
    before = space->lsm->common->from;
    OK(sdb_compact(space, 0, NULL, NULL));
    ck_assert_uint_eq(space->lsm->newest->count, 1);
    put_all("second");
    ck_assert_uint_gt(space->lsm->common->from, before);
    expect_all("first", KEYS);
    expect_all("second", KEYS);
    lsm_reopen(); /* nobody knows anything, and all is found */
    ck_assert_ptr_null(space->lsm->common);
    expect_all("first", KEYS);
    put_all("third");
    expect_all("second", KEYS);
    expect_all("third", KEYS);
    lsm_end();
}
END_TEST

START_TEST(what_is_loaded_is_found_though_no_common_filter_was_told)
{
    lsm_begin(SDB_ENGINE_LSM_TIERED);
    put_all("first");
    ck_assert_uint_gt(space->lsm->newest->count, 3);
    load("loaded", LOADED);
    expect_all("loaded", LOADED);
    expect_all("first", KEYS);
    put_all("second"); /* and when it is merged with others */
    expect_all("loaded", LOADED);
    expect_all("first", KEYS);
    expect_all("second", KEYS);
    lsm_end();
}
END_TEST

/* Flips a bit of a page in the file. */
static void damage(uint64_t id)
{
    struct map_entry entry = sdb__pool_entry(db->pager, id);

    OK(sdb__sim_flip(io, KV_PATH, place_offset(entry.place) + 100, 1));
}

START_TEST(a_damaged_filter_hides_no_key)
{
    const struct filter *filter;
    char room[32], value[32];
    size_t size;

    lsm_begin(SDB_ENGINE_LSM);
    OK(sdb_close(db));
    options.lsm_memory_bytes = 1024 * KIB; /* so much that a table's filter has several pages */
    db = kv_open(io, &options);
    space = kv_keyspace(db, "space");
    put_all("first");
    put_all("second");
    OK(sdb_compact(space, 0, NULL, NULL));
    lsm_reopen(); /* with an empty cache */
    filter = &space->lsm->newest->runs[0].tables[0]->filter;
    ck_assert_uint_gt(filter->count, 1);
    for (unsigned i = 0; i < filter->count; i++) damage(filter->pages[i]);
    OK(sdb_get_copy(space, key_of("first", 1, room), value, sizeof value, &size));
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

START_TEST(what_was_not_merged_when_the_file_was_closed_gets_a_filter)
{
    struct kv_folder folder;
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    char room[32], value[32];
    size_t size;

    kv_folder_make(&folder);
    options = (sdb_options)SDB_OPTIONS_INIT;
    options.durability = SDB_DURABILITY_NONE;
    how.engine = SDB_ENGINE_LSM;
    OK(sdb_open(kv_in(&folder, "t.sdb"), &options, &db));
    OK(sdb_keyspace_make(db, "space", &how, &space));
    put_all("first");
    OK(sdb_close(db));
    OK(sdb_open(kv_in(&folder, "t.sdb"), &options, &db));
    space = kv_keyspace(db, "space");
    ck_assert_uint_eq(space->lsm->newest->count, 0); /* all is in the top */
    for (unsigned i = 0; i < 1000000 && !atomic_load(&space->lsm->merges); i++)
        IS(sdb_get_copy(space, key_of("none", i % KEYS, room), value, sizeof value, &size),
           SDB_NOTFOUND);
    ck_assert_uint_gt(atomic_load(&space->lsm->merges), 0);
    expect_all("first", KEYS);
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm_common");
    TCase *tcase = tcase_create("lsm_common");

    if (!suite_is_quick_tsan()) { /* these have one thread */
        tcase_add_test(tcase, one_look_tells_that_no_run_has_a_key);
        tcase_add_test(tcase, it_is_begun_anew_when_the_oldest_run_takes_the_others_in);
        tcase_add_test(tcase, what_is_loaded_is_found_though_no_common_filter_was_told);
        tcase_add_test(tcase, a_damaged_filter_hides_no_key);
    }
    tcase_add_test(tcase, what_was_not_merged_when_the_file_was_closed_gets_a_filter);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
