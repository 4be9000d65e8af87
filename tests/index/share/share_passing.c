/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_passing.c: small commits beside a large one, with guests, data models and prepared
 * transactions.
 *
 * The tests register borrowers that never come, so the large commit stays in a pause, where it
 * lends the commit lock. A call that wrongly waits for its end runs into the test's timeout.
 */
#include <sdb/changes.h>
#include <sdb/share.h>
#include <sdb/text.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/extras/long_commit.h"
#include "index/kv/read/loop_read.h"
#include "index/kv/share/share_host.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/loop_commit.h"
#include "index/kv/txn/txn.h"
#include "index/model/model.h"
#include "tests/index/share/share_fixture.h"

enum { KEYS = LARGE_COMMIT_OPS, KEY_BYTES = 16, ABSENT_BORROWERS = 1000000 };
enum { LARGE_IN_GUEST = 1, SMALL_IN_GUEST = 2, PLACEMENTS = 4 };

/* Keys of 8 bytes are cached in groups. */
#define BEFORE_SPAN "k0000000"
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
    owner = share_open(flags);
    large_db = placement & LARGE_IN_GUEST ? share_open(flags) : owner;
    small_db = placement & SMALL_IN_GUEST ? share_open(flags) : owner;
    kv_put_text(kv_keyspace(small_db, "big"), BEFORE_SPAN, "old");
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

/* Returns with unapplied.lock held. */
static void lock_in_pause(void)
{
    struct unapplied *u = &owner->unapplied;

    for (;; sdb__clock_sleep_ns(SDB_MS_NS)) {
        (void)pthread_mutex_lock(&u->lock);
        if (u->loans_left && !u->is_lent) return;
        (void)pthread_mutex_unlock(&u->lock);
        /* Only now, because after a takeover the call may return while the old owner pauses. */
        ck_assert_msg(!large.is_done, "the large commit has not lent the lock");
    }
}

/* Returns when the commit is published, and none of it is applied. */
static void hold_large(sdb_status (*commit)(void *context), void *context)
{
    struct unapplied *u = &owner->unapplied;

    u->borrowers = ABSENT_BORROWERS;
    start(&large, commit, context);
    lock_in_pause();
    for (size_t i = 0; i < u->span_count; i++) ck_assert(!u->spans[i].is_applied);
    (void)pthread_mutex_unlock(&u->lock);
}

static void resume_large(void)
{
    struct unapplied *u = &owner->unapplied;

    lock_in_pause();
    u->borrowers -= ABSENT_BORROWERS;
    u->loans_left = 0;
    (void)pthread_cond_broadcast(&u->changed);
    (void)pthread_mutex_unlock(&u->lock);
}

static void finish_large(void)
{
    resume_large();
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

START_TEST(small_commits_of_any_handle_pass)
{
    sdb_keyspace *big, *small;
    sdb_txn *old, *between;

    open_handles(_i % PLACEMENTS, _i / PLACEMENTS ? SDB_OPEN_TAKE_TURNS : 0);
    big = kv_keyspace(small_db, "big");
    small = kv_keyspace(small_db, "small");
    old = kv_begin(small_db, SDB_TXN_READ);
    kv_expect_in(old, big, FIRST_KEY, "old");
    hold_large(commit_txn, fill_large());
    between = kv_begin(small_db, SDB_TXN_READ);
    kv_expect_in(between, big, BEFORE_SPAN, "old");
    OK(sdb_txn_commit(begin_put("small", "s")));
    kv_put_text(big, "z", "after the span");
    kv_expect(small, "s", "small");
    finish_large();
    kv_expect_in(between, big, FIRST_KEY, "large");
    kv_expect_in(between, small, "s", "old");
    kv_expect_in(old, big, FIRST_KEY, "old");
    kv_expect_in(old, big, LAST_KEY, NULL);
    kv_expect(big, "z", "after the span");
    sdb_txn_abort(old);
    sdb_txn_abort(between);
    close_handles();
}
END_TEST

START_TEST(a_write_of_an_unapplied_key_conflicts)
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
START_TEST(a_new_guest_opens_a_stream_and_writes_meanwhile)
{
    sdb_changes *changes;

    open_handles(0, SDB_OPEN_TAKE_TURNS);
    hold_large(commit_txn, fill_large());
    small_db = share_open(SDB_OPEN_TAKE_TURNS);
    OK(sdb_changes_open(small_db, 0, MIB, &changes));
    OK(sdb_txn_commit(begin_put("small", "s")));
    kv_expect(kv_keyspace(owner, "small"), "s", "small");
    sdb_changes_close(changes);
    finish_large();
    kv_expect(kv_keyspace(small_db, "big"), FIRST_KEY, "large");
    close_handles();
}
END_TEST

/* The large commit gets no reply, and finds its receipt with the next owner. */
START_TEST(a_passed_commit_is_made_once_across_a_takeover)
{
    sdb_txn *old, *between, *txn;
    sdb_keyspace *big;

    open_handles(LARGE_IN_GUEST | SMALL_IN_GUEST, SDB_OPEN_TAKE_TURNS);
    big = kv_keyspace(small_db, "big");
    old = kv_begin(small_db, SDB_TXN_READ);
    txn = fill_large();
    OK(sdb_merge(txn, kv_keyspace(large_db, "big"), SDB_MERGE_APPEND, TEXT("m"), TEXT("x")));
    hold_large(commit_txn, txn);
    between = kv_begin(small_db, SDB_TXN_READ);
    OK(sdb_txn_commit(begin_put("small", "s")));
    kv_put_text(kv_keyspace(large_db, "small"), "t", "with another receipt");
    share_depose(owner);
    kv_expect(big, LAST_KEY, "large");
    resume_large();
    OK(join(&large));
    kv_expect(big, "m", "x");
    kv_expect(kv_keyspace(large_db, "small"), "s", "small");
    kv_expect_in(old, big, FIRST_KEY, "old");
    kv_expect_in(between, big, FIRST_KEY, "large");
    kv_expect_in(between, kv_keyspace(small_db, "small"), "s", "old");
    sdb_txn_abort(old);
    sdb_txn_abort(between);
    close_handles();
}
END_TEST

static atomic_uint publications;

static void count_publication(void *context)
{
    (void)context;
    publications++;
}

static struct publication_hook counting_hook = {.published = count_publication};

static sdb_status commit_with_hook(void *txn)
{
    publications = 0;
    sdb__commit_set_publication_hook(&counting_hook);
    return sdb_txn_commit(txn);
}

static sdb_status read_first_key(void *db)
{
    kv_expect(kv_keyspace(db, "big"), FIRST_KEY, "large");
    return SDB_OK;
}

/* With _i, the owner is deposed before it has applied anything. */
START_TEST(a_commit_is_certain_and_visible_when_its_guest_learns_of_the_publication)
{
    uint64_t before, after;
    sdb_txn *old, *txn;

    open_handles(LARGE_IN_GUEST | SMALL_IN_GUEST, SDB_OPEN_TAKE_TURNS);
    old = kv_begin(small_db, SDB_TXN_READ);
    kv_expect_in(old, kv_keyspace(small_db, "big"), FIRST_KEY, "old"); /* now it is cached */
    OK(sdb_share_version(small_db, &before));
    txn = fill_large();
    OK(sdb_merge(txn, kv_keyspace(large_db, "big"), SDB_MERGE_APPEND, TEXT("m"), TEXT("x")));
    hold_large(commit_with_hook, txn);
    while (!publications) sdb__clock_sleep_ns(SDB_MS_NS);
    OK(sdb_sync(large_db));
    OK(sdb_share_version(small_db, &after));
    ck_assert_uint_ne(before, after);
    if (_i) {
        share_depose(owner);
        OK(read_first_key(small_db));
        finish_large();
    } else {
        OK(run_behind_large(read_first_key, small_db));
    }
    kv_expect(kv_keyspace(large_db, "big"), "m", "x");
    ck_assert_uint_eq(publications, 1);
    ck_assert(!sdb__commit_blocker(large_db));
    sdb_txn_abort(old);
    close_handles();
}
END_TEST

START_TEST(a_commit_beside_a_reader_is_published_early_only_if_its_guest_asks)
{
    sdb_txn *old;

    open_handles(LARGE_IN_GUEST, SDB_OPEN_TAKE_TURNS);
    old = kv_begin(owner, SDB_TXN_READ);
    sdb__commit_request_publication(large_db, &counting_hook, _i);
    start(&large, commit_with_hook, fill_large());
    OK(join(&large));
    ck_assert_int_eq(publications, _i);
    sdb_txn_abort(old);
    close_handles();
}
END_TEST

START_TEST(a_commit_in_a_span_is_refused_on_request_and_releases_the_write_lock)
{
    bool is_blocked;

    open_handles(_i, SDB_OPEN_TAKE_TURNS);
    hold_large(commit_txn, fill_large());
    IS(sdb__commit_unless_blocked(begin_put("big", LAST_KEY), &is_blocked), SDB_BUSY);
    ck_assert(is_blocked && sdb__commit_blocker(small_db) && !sdb_share_has_lock(small_db));
    OK(sdb__commit_unless_blocked(begin_put("small", "s"), &is_blocked));
    ck_assert(!is_blocked);
    OK(run_behind_large(commit_txn, begin_put("big", FIRST_KEY)));
    kv_expect(kv_keyspace(small_db, "big"), LAST_KEY, "large");
    close_handles();
}
END_TEST

/* The server indexes a chat message in this way. The next savepoint would call the owner. */
START_TEST(only_a_guest_ends_its_batch_after_a_change_of_a_text_index)
{
    sdb_text *text;
    sdb_txn *txn;

    open_handles(_i ? SMALL_IN_GUEST : 0, 0);
    OK(sdb_text_create(small_db, "text", NULL, &text));
    txn = begin_put("small", "s");
    ck_assert(!sdb__txn_should_end_batch(txn));
    OK(sdb_text_add(txn, text, 1, &(sdb_slice){"hello", 5}, 1));
    ck_assert_int_eq(sdb__txn_should_end_batch(txn), _i);
    OK(sdb_txn_commit(txn));
    sdb_text_close(text);
    close_handles();
}
END_TEST

/* ---- the write lock ----------------------------------------------------------------------- */

static sdb_status lock_patiently(void *db)
{
    return sdb_share_lock(db, 100000);
}

START_TEST(the_write_lock_waits_for_a_long_turn_and_delays_no_commit)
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
    OK(sdb_txn_commit(begin_put("small", "s")));
    finish_large();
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
    OK(sdb_txn_commit(txn));
    finish_large();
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

struct counting {
    sdb_sql *sql;
    const char *query;
    int64_t count;
};

static sdb_status count_rows(void *context)
{
    struct counting *c = context;

    c->count = share_number(c->sql, c->query);
    return SDB_OK;
}

static sdb_status commit_sql(void *sql)
{
    return sdb_sql_exec(sql, "COMMIT", NULL, NULL);
}

/* The first query fills the model's caches with the state before the commit. */
START_TEST(a_model_is_read_before_or_after_a_commit_that_is_passed)
{
    struct counting later = {.query = models[_i].count};
    sdb_sql *writer, *old;
    sdb_stmt *planned; /* early, because the planner takes its estimates from the newest commit */
    char text[200];

    open_handles(0, 0);
    writer = share_connect(owner);
    old = share_connect(owner);
    later.sql = share_connect(owner);
    share_run(writer, models[_i].create);
    (void)snprintf(text, sizeof text, "%s(1, 10)%s", models[_i].insert[0], models[_i].insert[1]);
    share_run(writer, text);
    share_run(writer, "CREATE TABLE filler(a); CREATE TABLE other(a)");
    share_run(old, "BEGIN");
    ck_assert_int_eq(share_number(old, later.query), 10);
    share_run(writer, "BEGIN; INSERT INTO filler SELECT value FROM generate_series(1, 16384)");
    (void)snprintf(text, sizeof text, "%s(11, 500)%s", models[_i].insert[0], models[_i].insert[1]);
    share_run(writer, text);
    OK(sdb_stmt_prepare(old, later.query, SDB_SQL_WHOLE, &planned, NULL));
    hold_large(commit_sql, writer);
    share_run(later.sql, "INSERT INTO other VALUES (1)");
    OK(sdb_stmt_step(planned));
    ck_assert_int_eq(sdb_stmt_int(planned, 0), 10);
    sdb_stmt_free(planned);
    OK(run_behind_large(count_rows, &later));
    ck_assert_int_eq(later.count, 500);
    ck_assert_int_eq(share_number(old, later.query), 10);
    sdb_sql_close(writer);
    sdb_sql_close(old);
    sdb_sql_close(later.sql);
    close_handles();
}
END_TEST

static sdb_status mark_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    *out_backlog = MODEL_IDLE;
    return sdb_put(txn, model->keyspace, TEXT("step"), TEXT("done"));
}

static const struct model_type marking_model = {.name = "marking model", .step = mark_step};

static void commit_with_overdue_step(void)
{
    sdb_txn *txn = begin_put("small", "s");
    struct model *model;

    OK(sdb__model_open(kv_keyspace(small_db, "small"), &marking_model, &model));
    OK(sdb__model_schedule(model, txn, MODEL_OVERDUE));
    OK(sdb_txn_commit(txn));
}

START_TEST(the_step_after_a_small_commit_passes_or_is_skipped)
{
    open_handles(_i, 0);
    sdb__maintenance_stop(&owner->maintenance);
    hold_large(commit_txn, fill_large());
    sdb__maintenance_lock(&owner->maintenance);
    commit_with_overdue_step();
    kv_expect(kv_keyspace(small_db, "small"), "step", NULL);
    sdb__maintenance_unlock(&owner->maintenance);
    commit_with_overdue_step();
    kv_expect(kv_keyspace(small_db, "small"), "step", "done");
    finish_large();
    close_handles();
}
END_TEST

static sdb_status delete_all(void *keyspace)
{
    return sdb_del_range(NULL, keyspace, NULL);
}

START_TEST(a_range_deletion_stops_waiting_for_the_step_lock)
{
    struct background deleter;
    struct maintenance *m;
    struct model *model;

    open_handles(_i, 0);
    m = &owner->maintenance;
    OK(sdb__model_open(kv_keyspace(owner, "big"), &marking_model, &model));
    sdb__maintenance_lock(m);
    start(&deleter, delete_all, kv_keyspace(small_db, "small"));
    for (bool is_waiting = false; !is_waiting; sdb__clock_sleep_ns(SDB_MS_NS)) {
        (void)pthread_mutex_lock(&m->mutex);
        is_waiting = m->waiters != NULL;
        (void)pthread_mutex_unlock(&m->mutex);
    }
    hold_large(commit_txn, fill_large());
    OK(join(&deleter));
    kv_expect(kv_keyspace(owner, "small"), "s", NULL);
    sdb__maintenance_unlock(m);
    finish_large();
    close_handles();
}
END_TEST

/* ---- many keyspaces, and prepared transactions -------------------------------------------- */

START_TEST(each_of_many_keyspaces_has_its_span)
{
    enum { KEYSPACES = 601 };
    sdb_keyspace *keyspaces[KEYSPACES];
    struct no_wait no_wait;
    char text[KEY_BYTES];
    sdb_txn *txn;
    size_t size;

    open_handles(0, 0);
    for (unsigned i = 0; i < KEYSPACES; i++) {
        (void)snprintf(text, sizeof text, "n%u", i);
        keyspaces[i * 37 % KEYSPACES] = kv_keyspace(owner, text);
    }
    txn = fill_large();
    for (unsigned i = 0; i < KEYSPACES; i += 2)
        OK(sdb_put(txn, keyspaces[i], TEXT("k"), TEXT("v")));
    hold_large(commit_txn, txn);
    for (unsigned i = 0; i < KEYSPACES; i++) {
        kv_put_text(keyspaces[i], i % 2 ? "k" : "z", "v");
        if (i % 2) continue;
        sdb__loop_read_begin(owner, &no_wait, 1000);
        IS(sdb_get_copy(keyspaces[i], TEXT("k"), text, sizeof text, &size), SDB_BUSY);
        ck_assert(sdb__loop_read_end());
    }
    finish_large();
    for (unsigned i = 0; i < KEYSPACES; i++) kv_expect(keyspaces[i], "k", "v");
    close_handles();
}
END_TEST

START_TEST(the_locks_of_a_prepared_transaction_hold_for_both_commits)
{
    open_handles(_i, 0);
    OK(sdb_txn_prepare(begin_put("big", LAST_KEY), "inside"));
    start(&large, commit_txn, fill_large());
    IS(join(&large), SDB_CONFLICT);
    OK(sdb_prepared_abort(small_db, "inside"));
    OK(sdb_txn_prepare(begin_put("small", "locked"), "outside"));
    hold_large(commit_txn, fill_large());
    OK(sdb_txn_commit(begin_put("small", "s")));
    IS(sdb_put(NULL, kv_keyspace(small_db, "small"), TEXT("locked"), TEXT("x")), SDB_BUSY);
    finish_large();
    OK(sdb_prepared_commit(small_db, "outside"));
    kv_expect(kv_keyspace(owner, "small"), "locked", "small");
    close_handles();
}
END_TEST

static const struct phase_request preparing = {.id = {(const uint8_t *)"p", 1}};

static sdb_status end_prepare(void *txn)
{
    return sdb__phase_end(txn, &preparing, &(struct commit_with){.is_phase = true}, SDB_OK);
}

START_TEST(a_prepare_that_has_begun_conflicts_with_an_unapplied_key)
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

TCase *share_passing_case(void)
{
    TCase *tcase = share_case("passing");

    tcase_add_loop_test(tcase, small_commits_of_any_handle_pass, 0, 2 * PLACEMENTS);
    tcase_add_loop_test(tcase, a_write_of_an_unapplied_key_conflicts, 0, PLACEMENTS);
    tcase_add_test(tcase, a_passed_commit_is_made_once_across_a_takeover);
    tcase_add_loop_test(
        tcase, a_commit_is_certain_and_visible_when_its_guest_learns_of_the_publication, 0, 2);
    tcase_add_loop_test(tcase, a_commit_beside_a_reader_is_published_early_only_if_its_guest_asks,
                        0, 2);
    tcase_add_loop_test(tcase, a_commit_in_a_span_is_refused_on_request_and_releases_the_write_lock,
                        0, PLACEMENTS);
    tcase_add_loop_test(tcase, only_a_guest_ends_its_batch_after_a_change_of_a_text_index, 0, 2);
    tcase_add_test(tcase, a_new_guest_opens_a_stream_and_writes_meanwhile);
    tcase_add_loop_test(tcase, the_write_lock_waits_for_a_long_turn_and_delays_no_commit, 0,
                        PLACEMENTS);
    tcase_add_loop_test(tcase, a_large_commit_keeps_a_write_lock_that_it_had_before, 0, 2);
    tcase_add_loop_test(tcase, a_commit_releases_the_write_lock_beside_a_long_turn_of_its_handle, 0,
                        2);
    tcase_add_test(tcase, long_turns_end_with_their_handle);
    tcase_add_test(tcase, the_write_lock_waits_for_the_commit_of_a_handle_that_has_gone);
    tcase_add_loop_test(tcase, a_model_is_read_before_or_after_a_commit_that_is_passed, 0,
                        sizeof models / sizeof *models);
    tcase_add_loop_test(tcase, the_step_after_a_small_commit_passes_or_is_skipped, 0, PLACEMENTS);
    tcase_add_loop_test(tcase, a_range_deletion_stops_waiting_for_the_step_lock, 0, PLACEMENTS);
    tcase_add_test(tcase, each_of_many_keyspaces_has_its_span);
    tcase_add_loop_test(tcase, the_locks_of_a_prepared_transaction_hold_for_both_commits, 0,
                        PLACEMENTS);
    tcase_add_test(tcase, a_prepare_that_has_begun_conflicts_with_an_unapplied_key);
    return tcase;
}
