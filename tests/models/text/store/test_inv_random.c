/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_inv_random.c: the inverted index against a brute-force model, under random operations,
 * allocation failures and power failures.
 */
#include "tests/models/text/store/inv_fixture.h"

/* ---- random operations -------------------------------------------------------------------- */

enum { SESSIONS = 3 };

/* An open transaction. Sessions write disjoint slots, so each commit must succeed. */
struct session {
    sdb_txn *txn;
    struct inv_writer *writer;
    struct corpus corpus;
    uint64_t savepoint; /* 0: none */
    struct corpus at_savepoint;
    struct inv_reader *reader; /* stays open during later writes; may be NULL */
    struct corpus at_reader;
};

struct world {
    uint64_t random;
    struct io *io;
    sdb_options options;
    sdb_db *db;
    struct inv_index index;
    struct corpus committed;
    struct session sessions[SESSIONS];
    unsigned suspended_merges;
};

static unsigned pick(struct world *w, unsigned limit)
{
    return (unsigned)random_below(&w->random, limit);
}

static unsigned owner_of(unsigned slot)
{
    return slot < SLOTS / 2 ? 0 : slot % SESSIONS;
}

static void begin_session(struct world *w, struct session *s)
{
    s->txn = kv_begin(w->db, SDB_TXN_WRITE);
    OK(sdb__inv_writer_open(s->txn, &w->index, &s->writer));
    s->corpus = w->committed;
    s->savepoint = 0;
}

static void close_reader(struct session *s)
{
    if (s->reader) expect_reader(s->reader, &s->at_reader);
    sdb__inv_reader_close(s->reader);
    s->reader = NULL;
}

static void end_session(struct world *w, struct session *s, bool commit)
{
    if (!s->txn) return;
    close_reader(s);
    if (commit) {
        OK(sdb__inv_writer_flush(s->writer));
        OK(sdb_txn_commit(s->txn));
        for (unsigned slot = 0; slot < SLOTS; slot++)
            if (s == &w->sessions[owner_of(slot)]) w->committed.seeds[slot] = s->corpus.seeds[slot];
    } else {
        sdb_txn_abort(s->txn);
    }
    sdb__inv_writer_close(s->writer);
    s->txn = NULL;
}

static void write_some(struct world *w, struct session *s)
{
    const unsigned count = 1 + (pick(w, 12) ? pick(w, 6) : pick(w, 300));
    const unsigned deletes = pick(w, 8) ? 1 : 9, flushes = pick(w, 10) ? 0 : 4;
    const bool in_order = pick(w, 2);
    unsigned slot = pick(w, SLOTS);

    for (unsigned i = 0; i < count; i++) {
        slot = in_order ? (slot + 1) % SLOTS : pick(w, SLOTS);
        if (s != &w->sessions[owner_of(slot)]) continue;
        s->corpus.seeds[slot] = pick(w, 10) < deletes ? 0 : random_next(&w->random) | 1;
        OK(write_slot(s->writer, slot, s->corpus.seeds[slot]));
        if (pick(w, 10) < flushes) OK(sdb__inv_writer_flush(s->writer));
    }
    if (pick(w, 5)) return;
    OK(sdb__inv_writer_begin(s->writer, slot_rowid(slot))); /* and is abandoned */
    OK(sdb__inv_writer_token(s->writer, "abandoned", 9, 1, 5));
}

static void expect_lookups(struct world *w, struct session *s)
{
    unsigned last = SLOTS;
    int64_t rowid;

    for (unsigned i = 0; i < 20; i++) {
        const unsigned slot = pick(w, SLOTS);
        bool found;

        OK(sdb__inv_writer_contains(s->writer, slot_rowid(slot), &found));
        ck_assert_int_eq(found, s->corpus.seeds[slot] != 0);
    }
    while (last > 0 && !s->corpus.seeds[last - 1]) last--;
    IS(sdb__inv_writer_last_rowid(s->writer, &rowid), last ? SDB_OK : SDB_END);
    if (last) ck_assert_int_eq(rowid, slot_rowid(last - 1));
}

static void run_statement(struct world *w, struct session *s)
{
    const struct corpus before = s->corpus;
    uint64_t savepoint;

    OK(sdb_savepoint_set(s->txn, &savepoint));
    sdb__inv_writer_mark(s->writer);
    write_some(w, s);
    if (pick(w, 3) == 0) OK(sdb__inv_writer_flush(s->writer));
    if (pick(w, 3) == 0) expect_lookups(w, s);
    if (pick(w, 3) == 0) write_some(w, s);
    if (pick(w, 2)) {
        sdb__inv_writer_release(s->writer);
        return;
    }
    OK(sdb_savepoint_rollback(s->txn, savepoint));
    sdb__inv_writer_rollback_to_mark(s->writer);
    s->corpus = before;
}

static void use_savepoint(struct world *w, struct session *s)
{
    if (s->savepoint && pick(w, 2)) {
        close_reader(s);
        OK(sdb_savepoint_rollback(s->txn, s->savepoint));
        sdb__inv_writer_discard(s->writer);
        s->corpus = s->at_savepoint;
        return;
    }
    OK(sdb__inv_writer_flush(s->writer));
    OK(sdb_savepoint_set(s->txn, &s->savepoint));
    s->at_savepoint = s->corpus;
}

static void maintain(struct world *w)
{
    const sdb_status status = sdb__model_maintain(w->index.keyspace, 1 + pick(w, 4));

    ck_assert_msg(status == SDB_OK || status == SDB_END, "%s", sdb_errmsg());
    w->suspended_merges += count_keys(w->db, &w->index, INV_KEY_MERGE) > 0;
}

/* Reopens the database, or clears or optimizes the index while steps run. */
static void run_exclusive(struct world *w)
{
    struct session *s = &w->sessions[0];
    const unsigned choice = pick(w, 8);

    for (unsigned i = 0; i < SESSIONS; i++) end_session(w, &w->sessions[i], true);
    if (choice > 2) {
        w->db = kv_reopen(w->io, &w->options, w->db);
        w->index = open_index(w->db, w->index.detail);
        return;
    }
    begin_session(w, s);
    write_some(w, s);
    maintain(w);
    if (choice == 0) {
        OK(sdb__inv_writer_clear(s->writer));
        s->corpus = w->committed = (struct corpus){{0}};
        write_some(w, s);
    } else {
        OK(sdb__inv_writer_optimize(s->writer, NULL, NULL));
    }
    end_session(w, s, true);
    if (choice) {
        const struct inv_summary summary = expect_index(w->db, &w->index, &w->committed);

        ck_assert_uint_le(summary.segment_count, 1);
        ck_assert_uint_eq(summary.deleted_count, 0);
    }
}

static void run_operation(struct world *w)
{
    struct session *s = &w->sessions[pick(w, 2) ? 0 : pick(w, SESSIONS)];
    const unsigned choice = pick(w, 200);

    if (!s->txn) begin_session(w, s);
    if (choice < 70) {
        write_some(w, s);
    } else if (choice < 100) {
        run_statement(w, s);
    } else if (choice < 150) {
        end_session(w, s, choice < 145);
    } else if (choice < 162) {
        use_savepoint(w, s);
    } else if (choice < 177) {
        expect_lookups(w, s);
    } else if (choice < 192) {
        maintain(w);
    } else if (choice < 195) {
        close_reader(s);
        OK(sdb__inv_writer_read(s->writer, &s->reader));
        s->at_reader = s->corpus;
    } else if (choice < 198) {
        (void)expect_index(w->db, &w->index, &w->committed);
    } else {
        run_exclusive(w);
    }
}

START_TEST(matches_the_model_under_random_operations)
{
    static struct world w;

    w = (struct world){.random = suite_seed("test_inv_random", 31) + (uint64_t)_i,
                       .io = kv_disk(1), .options = kv_options(4096)};
    w.options.cache_bytes = (uint64_t)8 * MIB;
    if (_i == 3) w.options.txn_memory_bytes = (uint64_t)16 * KIB;
    w.db = kv_open(w.io, &w.options);
    w.index = open_index(w.db, (enum inv_detail)(_i % 3));
    for (unsigned i = suite_counts(500, 1200, 20000); i > 0; i--) run_operation(&w);
    for (unsigned i = 0; i < SESSIONS; i++) end_session(&w, &w.sessions[i], true);
    OK(sdb__model_maintain(w.index.keyspace, 0));
    (void)expect_index(w.db, &w.index, &w.committed);
    ck_assert_uint_gt(w.suspended_merges, 0);
    ck_assert_uint_eq(count_keys(w.db, &w.index, INV_KEY_MERGE), 0);
    ck_assert_uint_eq(count_keys(w.db, &w.index, INV_KEY_GARBAGE), 0);
    kv_check_sound(w.db);
    OK(sdb_close(w.db));
    sdb__io_free(w.io);
}
END_TEST

/* ---- allocation failures ------------------------------------------------------------------ */

/* Retries a call, with a failure at a later allocation each time, until it gets through. */
#define UNDER_PRESSURE(ledger, call)                                                               \
    for (long allowed = 0;; allowed += 1 + allowed / 16) {                                         \
        sdb_status status_;                                                                        \
                                                                                                   \
        (ledger)->left = allowed;                                                                  \
        status_ = (call);                                                                          \
        (ledger)->left = -1;                                                                       \
        if (status_ >= SDB_OK) break;                                                              \
        ck_assert_msg(status_ == SDB_NOMEM, "%s: %s", #call, sdb_errmsg());                        \
        failures++;                                                                                \
    }

static sdb_status read_everything(sdb_txn *txn, const struct inv_index *index)
{
    struct inv_reader *reader = NULL;
    struct inv_vocab *vocab = NULL;
    struct inv_scan *scan = NULL;
    sdb_status status = sdb__inv_reader_open(txn, index, &reader);
    const uint64_t *positions;
    uint64_t doc_count;
    uint32_t count;
    sdb_slice term;
    int64_t rowid;

    if (status == SDB_OK) status = sdb__inv_vocab_open(reader, TEXT(""), &vocab);
    if (status == SDB_OK) status = sdb__inv_scan_open(reader, false, &scan);
    while (status == SDB_OK && (status = sdb__inv_vocab_next(vocab, &term, &doc_count)) == SDB_OK) {
        status = sdb__inv_scan_start(scan, term);
        if (status == SDB_OK) status = sdb__inv_scan_next(scan, &rowid, &count);
        if (status == SDB_OK) status = sdb__inv_scan_positions(scan, &positions, &count);
    }
    sdb__inv_scan_close(scan);
    sdb__inv_vocab_close(vocab);
    sdb__inv_reader_close(reader);
    return status;
}

/* Runs a step without committing it, since a commit that runs out of memory may kill the handle. */
static sdb_status try_step(sdb_db *db, const struct inv_index *index)
{
    enum model_backlog backlog;
    struct model *model;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb__inv_model_open(index, &model));
    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    status = model->type->step(model, txn, &backlog);
    sdb_txn_abort(txn);
    return status;
}

START_TEST(a_call_that_runs_out_of_memory_can_be_repeated)
{
    static struct corpus corpus;
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    struct inv_summary summary;
    struct inv_index index;
    unsigned failures = 0;
    sdb_db *db;

    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    index = (struct inv_index){kv_keyspace(db, "text"), TEST_COLUMNS, INV_DETAIL_FULL};
    UNDER_PRESSURE(&ledger, tune_small(&index));
    for (unsigned round = 0; round < 12; round++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
        struct inv_writer *writer = NULL;
        bool found;

        UNDER_PRESSURE(&ledger, sdb__inv_writer_open(txn, &index, &writer));
        for (unsigned i = 0; i < 30; i++) {
            const unsigned slot = (round * 17 + i * 7) % 200 * 3;

            corpus.seeds[slot] = i % 9 ? round * 100 + i : 0;
            UNDER_PRESSURE(&ledger, write_slot(writer, slot, corpus.seeds[slot]));
            UNDER_PRESSURE(&ledger, sdb__inv_writer_contains(writer, 5, &found));
            if (round == 0) UNDER_PRESSURE(&ledger, sdb__inv_writer_flush(writer));
        }
        UNDER_PRESSURE(&ledger, sdb__inv_writer_flush(writer));
        if (round == 11) UNDER_PRESSURE(&ledger, sdb__inv_writer_optimize(writer, NULL, NULL));
        if (round % 5 == 0) {
            UNDER_PRESSURE(&ledger, read_everything(txn, &index));
            UNDER_PRESSURE(&ledger, sdb__inv_check(txn, &index, NULL, NULL, &summary));
        }
        sdb__inv_writer_close(writer);
        OK(sdb_txn_commit(txn));
        UNDER_PRESSURE(&ledger, try_step(db, &index));
        (void)expect_index(db, &index, &corpus);
    }
    ck_assert_uint_gt(failures, 500);
    OK(sdb_close(db));
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

/* ---- power failures ----------------------------------------------------------------------- */

enum { CRASH_COMMITS = 40 };

/* Commit i of the workload; it also applies to the model. */
static sdb_status run_commit(sdb_db *db, const struct inv_index *index, unsigned i,
                             struct corpus *corpus)
{
    const unsigned first = i * 37 % 200, count = i % 4 ? 20 : 60;
    const uint64_t seed = i % 5 == 4 ? 0 : 1000 * (i + 1);

    note_slots(corpus, first, count, seed);
    TRY(commit_slots(db, index, first, count, seed));
    return i % 16 == 15 ? sdb_checkpoint(db) : SDB_OK;
}

/* Returns true if a merge was unfinished after the recovery. */
static bool crash_at(uint64_t step, uint64_t seed, uint64_t *out_steps)
{
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(seed);
    sdb_db *db = kv_open(io, &options);
    struct inv_index index = open_index(db, INV_DETAIL_FULL);
    const uint64_t start = sdb__sim_steps(io);
    struct corpus before = {{0}}, after = {{0}};
    uint64_t checksum;
    bool was_merging;

    if (step) sdb__sim_power_off_at(io, start + step);
    for (unsigned i = 0; i < CRASH_COMMITS && run_commit(db, &index, i, &after) == SDB_OK; i++)
        before = after;
    *out_steps = sdb__sim_steps(io) - start;
    (void)!sdb_close(db);
    OK(sdb__sim_restart(io, seed));
    db = kv_open(io, &options);
    index = open_index(db, INV_DETAIL_FULL);
    checksum = summarize(db, &index).checksum;
    if (checksum == corpus_checksum(&before, index.detail)) after = before;
    ck_assert_uint_eq(checksum, corpus_checksum(&after, index.detail));
    was_merging = count_keys(db, &index, INV_KEY_MERGE) > 0;
    OK(run_commit(db, &index, CRASH_COMMITS, &after));
    OK(sdb__model_maintain(index.keyspace, 0));
    ck_assert_uint_eq(summarize(db, &index).checksum, corpus_checksum(&after, index.detail));
    ck_assert_uint_eq(count_keys(db, &index, INV_KEY_MERGE), 0);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
    return was_merging;
}

START_TEST(a_power_failure_keeps_whole_commits_and_merges_resume)
{
    uint64_t random = suite_seed("test_inv_random", 31), steps, ignored;
    const unsigned crashes = suite_counts(20, 80, 600);
    unsigned resumed = 0;

    (void)crash_at(0, 1, &steps);
    for (unsigned i = 0; i < crashes; i++)
        resumed += crash_at(1 + (i * steps + random_below(&random, steps)) / crashes,
                            random_next(&random), &ignored);
    ck_assert_uint_gt(resumed, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("inv_random");
    TCase *model = tcase_create("model"), *faults = tcase_create("faults");

    tcase_set_timeout(model, 600);
    tcase_set_timeout(faults, 600);
    tcase_add_loop_test(model, matches_the_model_under_random_operations, 0, 4);
    tcase_add_test(faults, a_call_that_runs_out_of_memory_can_be_repeated);
    tcase_add_test(faults, a_power_failure_keeps_whole_commits_and_merges_resume);
    suite_add_tcase(suite, model);
    suite_add_tcase(suite, faults);
    return kv_main(suite);
}
