/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_inv_concurrency.c: writers, readers and maintenance steps side by side. Also covers
 * index/model and transaction hooks.
 */
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include "index/kv/core/above.h"
#include "index/kv/core/txn_state.h"
#include "tests/models/text/store/inv_fixture.h"

enum { SERIAL = SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, BACKLOG_MAX = 64 };

static struct kv_folder folder;
static sdb_options options;
static sdb_db *db;
static struct inv_index text;
static struct corpus corpus;

static void open_database(void)
{
    OK(sdb_open(kv_in(&folder, "t.sdb"), &options, &db));
    text = open_index(db, INV_DETAIL_FULL);
}

static void reopen_with(unsigned flags)
{
    OK(sdb_close(db));
    options.flags = flags;
    open_database();
}

/* Without threads, so that steps run only where a test causes them. */
static void set_up(void)
{
    kv_folder_make(&folder);
    options = SDB_OPTIONS_INIT;
    options.flags = SDB_OPEN_NO_THREADS;
    options.durability = SDB_DURABILITY_NONE;
    options.cache_bytes = (uint64_t)8 * MIB;
    options.log_limit_bytes = (uint64_t)4 * MIB;
    corpus = (struct corpus){{0}};
    open_database();
}

static void tear_down(void)
{
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}

static void commit_and_note(unsigned first, unsigned count, uint64_t seed)
{
    OK(commit_slots(db, &text, first, count, seed));
    note_slots(&corpus, first, count, seed);
}

static void start_long_merge(void)
{
    for (unsigned i = 0; i < 8; i++) commit_and_note(50 * i, 50, 54 + 1000 * i);
    ck_assert_uint_eq(count_keys(db, &text, INV_KEY_MERGE), 1);
}

static sdb_txn *begin_with_write(unsigned flags, unsigned slot, uint64_t seed)
{
    sdb_txn *txn = kv_begin(db, flags);
    struct inv_writer *writer;

    OK(sdb__inv_writer_open(txn, &text, &writer));
    OK(write_slot(writer, slot, seed));
    OK(sdb__inv_writer_flush(writer));
    sdb__inv_writer_close(writer);
    return txn;
}

static void query(sdb_txn *txn)
{
    struct inv_reader *reader;

    OK(sdb__inv_reader_open(txn, &text, &reader));
    expect_reader(reader, &corpus);
    sdb__inv_reader_close(reader);
}

/* ---- conflicts ---------------------------------------------------------------------------- */

START_TEST(writers_conflict_only_on_the_same_rowid)
{
    const uint64_t first_seed = _i % 2 ? 11 : 0, second_seed = _i / 2 % 2 ? 22 : 0;
    sdb_txn *first, *second, *other;

    if (_i / 4) commit_and_note(5, 1, 9);
    second = begin_with_write(SDB_TXN_WRITE, 5, second_seed);
    other = begin_with_write(SERIAL, 6, 33);
    first = begin_with_write(SERIAL, 5, first_seed);
    OK(sdb_txn_commit(first));
    IS(sdb_txn_commit(second), SDB_CONFLICT);
    OK(sdb_txn_commit(other));
    corpus.seeds[5] = first_seed;
    corpus.seeds[6] = 33;
    (void)expect_index(db, &text, &corpus);
}
END_TEST

START_TEST(a_serializable_query_conflicts_with_writers_but_not_with_merges)
{
    sdb_keyspace *other = kv_keyspace(db, "other");
    sdb_txn *txns[3];

    start_long_merge();
    for (unsigned i = 0; i < 3; i++) {
        const uint8_t key = (uint8_t)i;

        txns[i] = kv_begin(db, SERIAL);
        query(txns[i]);
        OK(sdb_put(txns[i], other, (sdb_slice){&key, 1}, TEXT("")));
    }
    txns[0]->reads.everything = true; /* as after too many reads */
    OK(sdb__model_maintain(text.keyspace, 0));
    OK(sdb_txn_commit(txns[0]));
    query(txns[1]); /* its segments have been merged away */
    OK(sdb_txn_commit(txns[1]));
    commit_and_note(500, 1, 77);
    IS(sdb_txn_commit(txns[2]), SDB_CONFLICT);
}
END_TEST

START_TEST(a_serializable_lookup_depends_on_one_rowid)
{
    for (unsigned slot = 7; slot <= 8; slot++) {
        sdb_txn *txn = begin_with_write(SERIAL, 1, 5);
        struct inv_writer *writer;
        bool found;

        OK(sdb__inv_writer_open(txn, &text, &writer));
        OK(sdb__inv_writer_contains(writer, slot_rowid(8), &found));
        ck_assert(!found);
        sdb__inv_writer_close(writer);
        commit_and_note(slot, 1, 9);
        IS(sdb_txn_commit(txn), slot == 8 ? SDB_CONFLICT : SDB_OK);
    }
}
END_TEST

START_TEST(a_segment_may_be_committed_into_the_middle_of_a_running_merge)
{
    sdb_txn *late;

    commit_and_note(0, 50, 54);
    late = begin_with_write(SERIAL, 10, 4242);
    for (unsigned i = 1; i < 8; i++) commit_and_note(50 * i, 50, 54 + 1000 * i);
    ck_assert_uint_eq(count_keys(db, &text, INV_KEY_MERGE), 1);
    OK(sdb_txn_commit(late));
    corpus.seeds[10] = 4242;
    commit_and_note(10, 1, 4343);
    reopen_with(SDB_OPEN_NO_THREADS);
    ck_assert_uint_eq(count_keys(db, &text, INV_KEY_MERGE), 1);
    OK(sdb__model_maintain(text.keyspace, 0));
    ck_assert_uint_eq(expect_index(db, &text, &corpus).segment_count, 3);
}
END_TEST

START_TEST(a_keyspace_lock_stops_writers_and_steps_but_ignores_earlier_steps)
{
    struct inv_writer *writer;
    sdb_txn *txn, *loser;

    start_long_merge();
    OK(sdb_put(NULL, text.keyspace, TEXT("\x10mine"), TEXT("kept")));
    txn = kv_begin(db, SERIAL);
    loser = begin_with_write(SDB_TXN_WRITE, 590, 1);
    IS(sdb__model_maintain(text.keyspace, 3), SDB_END);
    OK(sdb__inv_writer_open(txn, &text, &writer));
    OK(_i ? sdb__inv_writer_clear(writer) : sdb__inv_writer_optimize(writer, NULL, NULL));
    sdb__inv_writer_close(writer);
    IS(sdb__model_maintain(text.keyspace, 1), SDB_CONFLICT);
    OK(sdb_txn_commit(txn));
    IS(sdb_txn_commit(loser), SDB_CONFLICT);
    if (_i) corpus = (struct corpus){{0}};
    OK(sdb__model_maintain(text.keyspace, 0));
    ck_assert_uint_eq(expect_index(db, &text, &corpus).segment_count, !_i);
    kv_expect(text.keyspace, "\x10mine", "kept");
    txn = kv_begin(db, SDB_TXN_WRITE);
    commit_and_note(0, 1, 1);
    IS(sdb__txn_claim(txn, text.keyspace), SDB_CONFLICT);
    sdb_txn_abort(txn);
}
END_TEST

/* ---- maintenance -------------------------------------------------------------------------- */

START_TEST(an_older_transaction_reads_a_dropped_index)
{
    sdb_txn *txn;

    start_long_merge();
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_keyspace_drop(text.keyspace));
    OK(sdb__model_maintain(text.keyspace, 0));
    query(txn);
    sdb_txn_abort(txn);
    IS(commit_slots(db, &text, 0, 1, 1), SDB_NOTFOUND);
}
END_TEST

START_TEST(steps_go_on_beside_an_old_reader)
{
    sdb_txn *reader;

    options.version_bytes = (uint64_t)16 * KIB;
    reopen_with(SDB_OPEN_NO_THREADS);
    start_long_merge();
    reader = kv_begin(db, SDB_TXN_READ);
    OK(sdb__model_maintain(text.keyspace, 0));
    commit_and_note(500, 1, 5);
    sdb_txn_abort(reader);
    OK(sdb__model_maintain(text.keyspace, 0));
    (void)expect_index(db, &text, &corpus);
}
END_TEST

/* As in a program that writes one row and exits, the background thread never gets to run. */
START_TEST(commits_bound_the_backlog_without_the_thread)
{
    uint64_t longest = 0;

    for (unsigned i = 0; i < 200; i++) {
        uint64_t count;

        if (i % 50 == 0) reopen_with(0);
        sdb__maintenance_stop(&db->maintenance);
        commit_and_note(i, 1, 54 + i);
        count = count_keys(db, &text, INV_KEY_SEGMENT);
        if (count > longest) longest = count;
    }
    ck_assert_uint_gt(longest, 32);
    ck_assert_uint_lt(longest, BACKLOG_MAX);
    reopen_with(SDB_OPEN_READONLY);
    (void)expect_index(db, &text, &corpus);
    IS(sdb__model_maintain(text.keyspace, 0), SDB_READONLY);
}
END_TEST

START_TEST(a_transaction_merges_its_own_deltas)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    struct inv_reader *reader;
    struct inv_writer *writer;

    OK(sdb__inv_writer_open(txn, &text, &writer));
    for (unsigned slot = 0; slot < SLOTS; slot++) {
        OK(write_slot(writer, slot, corpus.seeds[slot] = 1 + slot));
        OK(sdb__inv_writer_read(writer, &reader));
        ck_assert_uint_eq(reader->doc_count, 1 + slot);
        ck_assert_uint_lt(reader->segment_count, 24);
        sdb__inv_reader_close(reader);
    }
    sdb__inv_writer_close(writer);
    OK(sdb_txn_commit(txn));
    (void)expect_index(db, &text, &corpus);
}
END_TEST

START_TEST(a_reader_survives_later_writes_of_its_transaction)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    struct inv_reader *reader;
    struct inv_writer *writer;

    OK(sdb__inv_writer_open(txn, &text, &writer));
    for (unsigned slot = 0; slot < 20; slot++)
        OK(write_slot(writer, slot, corpus.seeds[slot] = 54 + slot));
    OK(sdb__inv_writer_read(writer, &reader));
    ck_assert_uint_gt(reader->segments[0].stored->chunk_size, 0);
    sdb__inv_writer_discard(writer); /* it will load its own copy of the segment */
    for (unsigned slot = 0; slot < SLOTS; slot++) {
        OK(write_slot(writer, slot, 1000 + slot));
        if (slot % 20 == 19) OK(sdb__inv_writer_flush(writer));
    }
    expect_reader(reader, &corpus);
    sdb__inv_reader_close(reader);
    sdb__inv_writer_close(writer);
    sdb_txn_abort(txn);
}
END_TEST

/* ---- hooks -------------------------------------------------------------------------------- */

struct recorder {
    struct txn_hook hook;
    char events[8];
    sdb_status result;
};

static sdb_status record_event(struct txn_hook *hook, enum txn_hook_event event)
{
    struct recorder *r = (struct recorder *)hook;

    r->events[strlen(r->events)] = "bsrCA"[event];
    return r->result;
}

START_TEST(a_hook_gets_each_event_and_can_veto_the_commit)
{
    struct recorder r = {{&r, .notify = record_event}, "", SDB_OK};
    sdb_txn *txn = begin_with_write(SDB_TXN_WRITE, 1, 1);
    uint64_t savepoint;

    sdb__txn_hook_add(txn, &r.hook);
    ck_assert_ptr_eq(sdb__txn_hook_find(txn, &r), &r.hook);
    OK(sdb_savepoint_set(txn, &savepoint));
    OK(sdb_savepoint_rollback(txn, savepoint));
    OK(sdb__model_atomic_begin(txn, &savepoint));
    IS(sdb__model_atomic_end(txn, savepoint, SDB_NOMEM), SDB_NOMEM);
    r.result = _i % 2 ? SDB_LIMIT : SDB_OK;
    IS(_i / 2 ? sdb__txns_commit(&txn, 1, false) : sdb_txn_commit(txn), r.result);
    ck_assert_str_eq(r.events, _i % 2 ? "srbA" : "srbC");
    ck_assert_uint_eq(summarize(db, &text).doc_count, _i % 2 ? 0 : 1);
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

enum { WRITERS = 3, SHARE = SLOTS / WRITERS, PAIR = 2 };

static atomic_uint writers_left;

/* Writes or deletes two slots at a time, so every snapshot has an even number of documents. */
static void *write_share(void *argument)
{
    const unsigned first = *(const unsigned *)argument;
    uint64_t random = first;

    for (unsigned i = suite_counts(500, 1500, 5000); i > 0; i--) {
        const unsigned slot = first + PAIR * (unsigned)random_below(&random, SHARE / PAIR);

        commit_and_note(slot, PAIR, i % 4 ? 1 + random_below(&random, 100000) : 0);
    }
    writers_left--;
    return NULL;
}

START_TEST(concurrent_writers_all_commit_beside_merges_backups_and_vacuums)
{
    pthread_t threads[WRITERS];
    unsigned firsts[WRITERS];

    reopen_with(SDB_OPEN_SERIALIZABLE);
    writers_left = WRITERS;
    for (unsigned i = 0; i < WRITERS; i++) {
        firsts[i] = i * SHARE;
        ck_assert_int_eq(pthread_create(&threads[i], NULL, write_share, &firsts[i]), 0);
    }
    for (unsigned round = 0; writers_left || round < 4; round++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
        struct inv_summary summary;
        struct inv_reader *reader;

        OK(sdb__inv_reader_open(txn, &text, &reader));
        OK(sdb__inv_check(txn, &text, NULL, NULL, &summary));
        ck_assert_uint_eq(reader->doc_count, summary.doc_count);
        ck_assert_uint_eq(reader->doc_count % PAIR, 0);
        sdb__inv_reader_close(reader);
        sdb_txn_abort(txn);
        if (round == 2) OK(sdb_backup(db, kv_in(&folder, "copy.sdb"), NULL, NULL));
        if (round == 3) OK(sdb_vacuum(db, 0, NULL, NULL));
    }
    for (unsigned i = 0; i < WRITERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    (void)expect_index(db, &text, &corpus);
    OK(sdb_close(db));
    OK(sdb_open(kv_in(&folder, "copy.sdb"), &options, &db));
    text = open_index(db, INV_DETAIL_FULL);
    OK(sdb__model_maintain(text.keyspace, 0));
    ck_assert_uint_eq(summarize(db, &text).doc_count % PAIR, 0);
}
END_TEST

static void wake_for_long_merge(void)
{
    start_long_merge();
    reopen_with(0);
    commit_and_note(500, 1, 1);
}

START_TEST(the_thread_finishes_a_merge_by_itself)
{
    wake_for_long_merge();
    while (count_keys(db, &text, INV_KEY_MERGE)) sdb__clock_sleep_ns(1000000);
    ck_assert_uint_eq(expect_index(db, &text, &corpus).segment_count, 2);
}
END_TEST

START_TEST(close_and_drop_succeed_during_a_merge)
{
    sdb_txn *txn;

    wake_for_long_merge();
    reopen_with(0);
    commit_and_note(501, 1, 1);
    txn = kv_begin(db, SDB_TXN_WRITE);
    IS(sdb_close(db), SDB_BUSY);
    OK(sdb__txn_claim(txn, text.keyspace));
    OK(sdb_txn_commit(txn));
    commit_and_note(502, 1, 1);
    OK(sdb_keyspace_drop(text.keyspace));
    kv_check_sound(db);
}
END_TEST

static atomic_bool step_has_begun;

/* Keeps its snapshot open until another thread asks for the step lock. */
static sdb_status step_until_awaited(struct model *model, sdb_txn *txn,
                                     enum model_backlog *out_backlog)
{
    struct maintenance *m = &model->db->maintenance;

    (void)txn;
    *out_backlog = MODEL_IDLE;
    step_has_begun = true;
    for (bool is_awaited = false; !is_awaited; sdb__clock_sleep_ns(100000)) {
        (void)pthread_mutex_lock(&m->mutex);
        is_awaited = m->waiters != NULL;
        (void)pthread_mutex_unlock(&m->mutex);
    }
    return SDB_OK;
}

static pthread_t dropper;

static void *drop_keyspace(void *keyspace)
{
    MUST(sdb_keyspace_drop(keyspace));
    return NULL;
}

static sdb_status step_into_a_drop(struct model *model, sdb_txn *txn,
                                   enum model_backlog *out_backlog)
{
    *out_backlog = MODEL_DUE;
    ck_assert_int_eq(pthread_create(&dropper, NULL, drop_keyspace, model->keyspace), 0);
    while (!sdb__model_is_dropped(model)) sdb__clock_sleep_ns(100000);
    return sdb_put(txn, model->keyspace, (sdb_slice){"k", 1}, (sdb_slice){"v", 1});
}

START_TEST(maintenance_ends_without_an_error_if_the_model_is_dropped)
{
    static const struct model_type type = {.name = "test model", .step = step_into_a_drop};
    struct model *model;

    OK(sdb__model_open(kv_keyspace(db, "dropped"), &type, &model));
    OK(sdb__model_maintain(model->keyspace, 0));
    ck_assert_int_eq(pthread_join(dropper, NULL), 0);
}
END_TEST

static void begin_long_step(void)
{
    static const struct model_type type = {.name = "test model", .step = step_until_awaited};
    struct model *model;
    sdb_txn *txn;

    SAYS(sdb__model_open(text.keyspace, &type, &model), SDB_INVALID, "as a full-text index");
    OK(sdb__model_open(kv_keyspace(db, "waiting"), &type, &model));
    step_has_begun = false;
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb__model_schedule(model, txn, MODEL_DUE));
    OK(sdb_txn_commit(txn));
    while (!step_has_begun) sdb__clock_sleep_ns(100000);
}

/* With the step's snapshot open, the range's old versions would have to be spilled. */
START_TEST(a_large_delete_and_close_wait_for_the_running_step)
{
    static const uint8_t value[900];
    sdb_keyspace *bulk;

    options.version_bytes = (uint64_t)256 * KIB;
    reopen_with(0);
    bulk = kv_keyspace(db, "bulk");
    for (uint32_t i = 0; i < 400; i++)
        OK(sdb_put(NULL, bulk, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
    begin_long_step();
    OK(sdb_del_range(NULL, bulk, NULL));
    ck_assert_uint_eq(kv_stats(db).spilled_bytes, 0);
    begin_long_step();
    reopen_with(0);
}
END_TEST

/* ThreadSanitizer does not support fork() in a program with threads. */
#ifndef __SANITIZE_THREAD__
START_TEST(a_child_process_cannot_use_the_index_and_does_not_hang)
{
    int status;
    pid_t child;

    wake_for_long_merge();
    child = fork();
    if (child == 0)
        _exit(sdb__model_maintain(text.keyspace, 0) != SDB_INVALID ||
              commit_slots(db, &text, 0, 1, 1) != SDB_INVALID || sdb_close(db) != SDB_OK);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
    (void)expect_index(db, &text, &corpus);
}
END_TEST
#endif

int main(void)
{
    Suite *suite = suite_create("inv_concurrency");
    TCase *alone = tcase_create("one_thread"), *threads = tcase_create("threads");

    tcase_add_checked_fixture(alone, set_up, tear_down);
    tcase_set_timeout(alone, 600);
    tcase_add_loop_test(alone, writers_conflict_only_on_the_same_rowid, 0, 8);
    tcase_add_test(alone, a_serializable_query_conflicts_with_writers_but_not_with_merges);
    tcase_add_test(alone, a_serializable_lookup_depends_on_one_rowid);
    tcase_add_test(alone, a_segment_may_be_committed_into_the_middle_of_a_running_merge);
    tcase_add_loop_test(alone, a_keyspace_lock_stops_writers_and_steps_but_ignores_earlier_steps,
                        0, 2);
    tcase_add_test(alone, an_older_transaction_reads_a_dropped_index);
    tcase_add_test(alone, maintenance_ends_without_an_error_if_the_model_is_dropped);
    tcase_add_test(alone, steps_go_on_beside_an_old_reader);
    tcase_add_test(alone, commits_bound_the_backlog_without_the_thread);
    tcase_add_test(alone, a_transaction_merges_its_own_deltas);
    tcase_add_test(alone, a_reader_survives_later_writes_of_its_transaction);
    tcase_add_loop_test(alone, a_hook_gets_each_event_and_can_veto_the_commit, 0, 4);
    tcase_add_checked_fixture(threads, set_up, tear_down);
    tcase_set_timeout(threads, 600);
    tcase_add_test(threads, concurrent_writers_all_commit_beside_merges_backups_and_vacuums);
    tcase_add_test(threads, the_thread_finishes_a_merge_by_itself);
    tcase_add_test(threads, close_and_drop_succeed_during_a_merge);
    tcase_add_test(threads, a_large_delete_and_close_wait_for_the_running_step);
#ifndef __SANITIZE_THREAD__
    tcase_add_test(threads, a_child_process_cannot_use_the_index_and_does_not_hang);
#endif
    if (!suite_is_quick_tsan()) suite_add_tcase(suite, alone);
    suite_add_tcase(suite, threads);
    return kv_main(suite);
}
