/* SPDX-License-Identifier: Apache-2.0 */
/* share_large_commit.c: guests, the write lock and data models beside a large commit. */
#include <sdb/changes.h>
#include <sdb/share.h>
#include <sdb/text.h>

#include "index/kv/core/above.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/share/share_host.h"
#include "index/kv/txn/txn.h"
#include "tests/index/kv/slow_commit.h"
#include "tests/index/share/share_fixture.h"

enum { KEYS = LARGE_COMMIT_OPS, KEY_BYTES = 16 };
enum { LARGE_IN_GUEST = 1, SMALL_IN_GUEST = 2, PLACEMENTS = 4 };

/* Keys of 8 bytes are cached in groups. */
#define NEIGHBOUR "k0000000"
#define FIRST_KEY "k0000001"
#define LAST_KEY "k0016384"

struct background {
    pthread_t thread;
    sdb_status (*run)(void *context);
    void *context;
    sdb_status status;
    atomic_bool is_done;
};

static sdb_db *owner, *large_db, *small_db;
static struct background large;

static void *run_background(void *context)
{
    struct background *b = context;

    b->status = b->run(b->context);
    b->is_done = true;
    return NULL;
}

static void start(struct background *b, sdb_status (*run)(void *context), void *context)
{
    *b = (struct background){.run = run, .context = context};
    ck_assert_int_eq(pthread_create(&b->thread, NULL, run_background, b), 0);
}

static sdb_status join(struct background *b)
{
    ck_assert_int_eq(pthread_join(b->thread, NULL), 0);
    return b->status;
}

static sdb_status commit_txn(void *txn)
{
    return sdb_txn_commit(txn);
}

static void open_handles(int placement, unsigned flags)
{
    sdb_options options = share_options(flags);

    options.allocator = &slow_allocator;
    OK(sdb_open(share_path, &options, &owner));
    db_expect_readers(owner);
    large_db = placement & LARGE_IN_GUEST ? share_open(flags) : owner;
    small_db = placement & SMALL_IN_GUEST ? share_open(flags) : owner;
    kv_put_text(kv_keyspace(small_db, "big"), NEIGHBOUR, "old");
    kv_put_text(kv_keyspace(small_db, "big"), FIRST_KEY, "old");
    kv_put_text(kv_keyspace(small_db, "small"), "s", "old");
}

static void close_handles(void)
{
    if (large_db != owner) OK(sdb_close(large_db));
    if (small_db != owner) OK(sdb_close(small_db));
    OK(sdb_close(owner));
}

static sdb_txn *fill_large(void)
{
    sdb_keyspace *big = kv_keyspace(large_db, "big");
    sdb_txn *txn = kv_begin(large_db, SDB_TXN_WRITE);
    char key[KEY_BYTES];

    for (unsigned i = 1; i <= KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%07u", i);
        MUST(sdb_put(txn, big, kv_slice(key), TEXT("large")));
    }
    return txn;
}

/* Returns when the commit has changed its first keys. */
static void hold_large(sdb_status (*commit)(void *context), void *context)
{
    slow_arm(owner);
    start(&large, commit, context);
    slow_await();
}

static void finish_large(void)
{
    slow_release();
    OK(join(&large));
}

/* Gives a call that must wait for the large commit the time to pass it wrongly. */
static sdb_status run_behind_large(sdb_status (*run)(void *context), void *context)
{
    struct background waiter;

    start(&waiter, run, context);
    sdb__clock_sleep_ns(50 * SDB_MS_NS);
    ck_assert(!waiter.is_done);
    finish_large();
    return join(&waiter);
}

static sdb_txn *begin_put(const char *name, const char *key)
{
    sdb_keyspace *keyspace = kv_keyspace(small_db, name);
    sdb_txn *txn = kv_begin(small_db, SDB_TXN_WRITE);

    OK(sdb_put(txn, keyspace, kv_slice(key), TEXT("small")));
    return txn;
}

/* ---- guests ------------------------------------------------------------------------------- */

START_TEST(any_handle_reads_meanwhile_and_writes_afterwards)
{
    sdb_keyspace *big;
    sdb_txn *between;

    open_handles(_i % PLACEMENTS, _i / PLACEMENTS ? SDB_OPEN_TAKE_TURNS : 0);
    big = kv_keyspace(small_db, "big");
    if (_i % 2) kv_expect(big, FIRST_KEY, "old"); /* which caches it for guests */
    hold_large(commit_txn, fill_large());
    between = kv_begin(small_db, SDB_TXN_READ);
    kv_expect_in(between, big, NEIGHBOUR, "old");
    kv_expect_in(between, big, FIRST_KEY, "old");
    kv_expect(big, "k0000002", NULL);
    OK(run_behind_large(commit_txn, begin_put("small", "s")));
    kv_expect_in(between, big, FIRST_KEY, "old");
    kv_expect_in(between, big, LAST_KEY, NULL);
    kv_expect(big, FIRST_KEY, "large");
    kv_expect(kv_keyspace(large_db, "small"), "s", "small");
    sdb_txn_abort(between);
    close_handles();
}
END_TEST

START_TEST(a_write_of_one_of_its_keys_conflicts)
{
    sdb_txn *txn;

    open_handles(_i, SDB_OPEN_TAKE_TURNS);
    txn = begin_put("big", LAST_KEY);
    hold_large(commit_txn, fill_large());
    IS(run_behind_large(commit_txn, txn), SDB_CONFLICT);
    kv_expect(kv_keyspace(small_db, "big"), LAST_KEY, "large");
    close_handles();
}
END_TEST

/* The shell opens a stream whenever it starts. */
START_TEST(a_new_guest_opens_a_stream_and_reads_meanwhile)
{
    sdb_changes *changes;

    open_handles(0, SDB_OPEN_TAKE_TURNS);
    hold_large(commit_txn, fill_large());
    small_db = share_open(SDB_OPEN_TAKE_TURNS);
    OK(sdb_changes_open(small_db, 0, MIB, &changes));
    kv_expect(kv_keyspace(small_db, "big"), FIRST_KEY, "old");
    sdb_changes_close(changes);
    finish_large();
    kv_expect(kv_keyspace(small_db, "big"), FIRST_KEY, "large");
    close_handles();
}
END_TEST

/* The large commit gets no reply, and finds its receipt with the next owner. */
START_TEST(it_is_made_once_across_a_takeover)
{
    sdb_keyspace *big;
    sdb_txn *old, *txn;

    open_handles(LARGE_IN_GUEST | SMALL_IN_GUEST, SDB_OPEN_TAKE_TURNS);
    big = kv_keyspace(small_db, "big");
    txn = fill_large();
    OK(sdb_merge(txn, kv_keyspace(large_db, "big"), SDB_MERGE_APPEND, TEXT("m"), TEXT("x")));
    hold_large(commit_txn, txn);
    old = kv_begin(small_db, SDB_TXN_READ);
    kv_expect_in(old, big, FIRST_KEY, "old");
    share_depose(owner);
    kv_expect(big, LAST_KEY, "large");
    finish_large();
    kv_expect(big, "m", "x");
    kv_expect_in(old, big, FIRST_KEY, "old");
    sdb_txn_abort(old);
    close_handles();
}
END_TEST

/* ---- the write lock ----------------------------------------------------------------------- */

static sdb_status lock_patiently(void *db)
{
    return sdb_share_lock(db, 100000);
}

START_TEST(the_write_lock_waits_for_a_long_turn_and_fails_no_commit)
{
    struct background waiter;
    sdb_db *locker;

    open_handles(_i, SDB_OPEN_TAKE_TURNS);
    locker = share_open(0);
    hold_large(commit_txn, fill_large());
    start(&waiter, lock_patiently, locker);
    while (!owner->host->board->lock.awaited_ns && !waiter.is_done) sdb__clock_sleep_ns(SDB_MS_NS);
    ck_assert(!waiter.is_done);
    IS(sdb_share_lock(locker, 0), SDB_BUSY);
    OK(run_behind_large(commit_txn, begin_put("small", "s")));
    OK(join(&waiter));
    ck_assert(sdb_share_has_lock(locker));
    OK(sdb_close(locker));
    close_handles();
}
END_TEST

/* By sdb_share_lock, or with _i by a DDL lock. */
START_TEST(a_large_commit_keeps_a_write_lock_that_it_had_before)
{
    sdb_txn *txn;

    open_handles(LARGE_IN_GUEST, SDB_OPEN_TAKE_TURNS);
    sdb_share_set_timeout(owner, 1);
    txn = fill_large();
    OK(_i ? sdb__txn_claim(txn, kv_keyspace(large_db, "big")) : sdb_share_lock(large_db, 0));
    hold_large(commit_txn, txn);
    IS(sdb_txn_commit(begin_put("small", "s")), SDB_BUSY);
    finish_large();
    OK(sdb_txn_commit(begin_put("small", "s")));
    close_handles();
}
END_TEST

START_TEST(a_commit_releases_the_write_lock_beside_a_long_turn_of_its_handle)
{
    sdb_txn *txn;

    open_handles(_i, SDB_OPEN_TAKE_TURNS);
    hold_large(commit_txn, fill_large());
    OK(sdb_share_lock(large_db, 0));
    txn = kv_begin(large_db, SDB_TXN_WRITE);
    OK(sdb_put(txn, kv_keyspace(large_db, "small"), TEXT("s"), TEXT("small")));
    OK(run_behind_large(commit_txn, txn));
    ck_assert(!sdb_share_has_lock(large_db));
    close_handles();
}
END_TEST

START_TEST(long_turns_end_with_their_handle)
{
    sdb_db *gone;

    open_handles(LARGE_IN_GUEST, SDB_OPEN_TAKE_TURNS);
    gone = share_open(0);
    for (unsigned i = 0; i < BOARD_LONG_TURNS; i++)
        ck_assert(sdb__long_turn_add(sdb__writing_member(gone)));
    ck_assert(!sdb__long_turn_add(sdb__writing_member(gone)));
    OK(sdb_txn_commit(fill_large()));
    sdb_share_set_timeout(owner, 1);
    IS(sdb_keyspace_drop(kv_keyspace(owner, "small")), SDB_BUSY);
    IS(sdb_share_lock(owner, 0), SDB_BUSY);
    OK(sdb_close(gone));
    OK(sdb_share_lock(owner, 0));
    close_handles();
}
END_TEST

START_TEST(the_write_lock_waits_for_the_commit_of_a_handle_that_has_gone)
{
    sdb_db *gone;

    open_handles(SMALL_IN_GUEST, 0);
    gone = share_open(0);
    ck_assert(sdb__long_turn_add(sdb__writing_member(gone)));
    OK(sdb_close(gone));
    hold_large(commit_txn, fill_large());
    OK(run_behind_large(lock_patiently, small_db));
    close_handles();
}
END_TEST

/* ---- data models -------------------------------------------------------------------------- */

#define SERIES " FROM generate_series"

static const struct {
    const char *create, *insert[2], *count; /* a range goes between the parts of `insert` */
} models[] = {
    {"CREATE VIRTUAL TABLE m USING fts5(a)",
     {"INSERT INTO m SELECT 'all w' || value" SERIES, ""}, "SELECT count(*) FROM m('all')"},
    {"CREATE VIRTUAL TABLE m USING rtree(id, a, b)",
     {"INSERT INTO m SELECT NULL, value, value" SERIES, ""}, "SELECT count(*) FROM m WHERE a > 0"},
    {"CREATE VIRTUAL TABLE m USING collection",
     {"INSERT INTO m(doc) SELECT json_object('a', value)" SERIES, ""}, "SELECT count(*) FROM m"},
    {"CREATE TABLE m(a INTEGER) ENGINE = COLUMN",
     {"INSERT INTO m SELECT value" SERIES, ""}, "SELECT count(*) FROM m WHERE a > 0"},
    {"CREATE TABLE m(time TIMESTAMP, a REAL) ENGINE = SERIES",
     {"INSERT INTO m SELECT datetime(value, 'unixepoch'), 1" SERIES, ""}, "SELECT count(a) FROM m"},
    {"CREATE VIRTUAL TABLE graph USING graph",
     {"SELECT * FROM cypher('UNWIND range", " AS i CREATE (:A)-[:R]->(:B) RETURN i')"},
     "SELECT * FROM cypher('MATCH (:A)-[r:R]->() RETURN count(r) AS n')"}};

static sdb_status commit_sql(void *sql)
{
    return sdb_sql_exec(sql, "COMMIT", NULL, NULL);
}

/* The queries fill the model's caches with the state before the commit. */
START_TEST(a_model_is_read_meanwhile)
{
    sdb_sql *writer, *reader;
    char text[200];

    open_handles(0, 0);
    writer = share_connect(owner);
    share_run(writer, models[_i].create);
    (void)snprintf(text, sizeof text, "%s(1, 10)%s", models[_i].insert[0], models[_i].insert[1]);
    share_run(writer, text);
    share_run(writer, "CREATE TABLE filler(a)");
    share_run(writer, "BEGIN; INSERT INTO filler SELECT value FROM generate_series(1, 16384)");
    (void)snprintf(text, sizeof text, "%s(11, 500)%s", models[_i].insert[0], models[_i].insert[1]);
    share_run(writer, text);
    hold_large(commit_sql, writer);
    reader = share_connect(owner);
    ck_assert_int_eq(share_number(reader, models[_i].count), 10);
    finish_large();
    ck_assert_int_eq(share_number(reader, models[_i].count), 500);
    sdb_sql_close(writer);
    sdb_sql_close(reader);
    close_handles();
}
END_TEST

/* ---- prepared transactions ---------------------------------------------------------------- */

START_TEST(the_locks_of_a_prepared_transaction_hold_for_both_commits)
{
    open_handles(_i, 0);
    OK(sdb_txn_prepare(begin_put("big", LAST_KEY), "inside"));
    start(&large, commit_txn, fill_large());
    IS(join(&large), SDB_CONFLICT);
    OK(sdb_prepared_abort(small_db, "inside"));
    OK(sdb_txn_prepare(begin_put("small", "locked"), "outside"));
    OK(sdb_txn_commit(fill_large()));
    IS(sdb_put(NULL, kv_keyspace(small_db, "small"), TEXT("locked"), TEXT("x")), SDB_BUSY);
    OK(sdb_prepared_commit(small_db, "outside"));
    kv_expect(kv_keyspace(owner, "small"), "locked", "small");
    close_handles();
}
END_TEST

static const struct phase_request preparing = {.id = {(const uint8_t *)"p", 1}};

static sdb_status end_prepare(void *txn)
{
    return sdb__phase_end(txn, &preparing, &(struct commit_options){0}, SDB_OK);
}

START_TEST(a_prepare_that_has_begun_conflicts_with_it)
{
    sdb_txn *txn;

    open_handles(0, 0);
    txn = begin_put("big", LAST_KEY);
    OK(sdb__phase_begin(txn, &preparing));
    hold_large(commit_txn, fill_large());
    IS(run_behind_large(end_prepare, txn), SDB_CONFLICT);
    sdb_txn_abort(txn);
    close_handles();
}
END_TEST

TCase *share_large_commit_case(void)
{
    TCase *tcase = share_case("large");

    tcase_add_loop_test(tcase, any_handle_reads_meanwhile_and_writes_afterwards, 0, 2 * PLACEMENTS);
    tcase_add_loop_test(tcase, a_write_of_one_of_its_keys_conflicts, 0, PLACEMENTS);
    tcase_add_test(tcase, it_is_made_once_across_a_takeover);
    tcase_add_test(tcase, a_new_guest_opens_a_stream_and_reads_meanwhile);
    tcase_add_loop_test(tcase, the_write_lock_waits_for_a_long_turn_and_fails_no_commit, 0,
                        PLACEMENTS);
    tcase_add_loop_test(tcase, a_large_commit_keeps_a_write_lock_that_it_had_before, 0, 2);
    tcase_add_loop_test(tcase, a_commit_releases_the_write_lock_beside_a_long_turn_of_its_handle, 0,
                        2);
    tcase_add_test(tcase, long_turns_end_with_their_handle);
    tcase_add_test(tcase, the_write_lock_waits_for_the_commit_of_a_handle_that_has_gone);
    tcase_add_loop_test(tcase, a_model_is_read_meanwhile, 0, sizeof models / sizeof *models);
    tcase_add_loop_test(tcase, the_locks_of_a_prepared_transaction_hold_for_both_commits, 0,
                        PLACEMENTS);
    tcase_add_test(tcase, a_prepare_that_has_begun_conflicts_with_it);
    return tcase;
}
