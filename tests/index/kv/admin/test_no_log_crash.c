/* SPDX-License-Identifier: Apache-2.0 */
/* test_no_log_crash.c: what a handle without a log leaves after crashes and failures. */
#include <inttypes.h>
#include <sdb/load.h>
#include <signal.h>
#include <sys/wait.h>

#include "engine/pager/superblock.h"
#include "tests/index/kv/kv_fixture.h"

/*
 * Commit n writes value n to slot n % SLOTS of a B+tree and of an LSM keyspace, and adds 1 to a
 * counter. So the counter tells what every slot must have.
 */
enum { SLOTS = 200, VALUE_BYTES_MAX = 20000, CHECKPOINT_BYTES = 64 * KIB };

struct store {
    sdb_db *db;
    sdb_keyspace *spaces[2];
};

static sdb_options unlogged_options(void)
{
    sdb_options options = kv_options(4096);

    options.flags |= SDB_OPEN_NO_LOG;
    options.durability = SDB_DURABILITY_DEFAULT;
    options.checkpoint_bytes = CHECKPOINT_BYTES;
    options.lsm_memory_bytes = UINT64_C(16) * KIB;
    options.txn_memory_bytes = UINT64_C(16) * KIB; /* the large values are spilled */
    return options;
}

static struct store store_of(sdb_db *db)
{
    return (struct store){db, {kv_keyspace(db, "tree"), kv_keyspace(db, "lsm")}};
}

static struct store create_store(sdb_db *db)
{
    (void)kv_make(db, "tree", SDB_ENGINE_BTREE);
    (void)kv_make(db, "lsm", SDB_ENGINE_LSM);
    OK(sdb_sync(db));
    return store_of(db);
}

static size_t value_size(uint64_t number)
{
    return number % 23 ? 100 + number % 500 : VALUE_BYTES_MAX;
}

static sdb_status commit(const struct store *s, uint64_t number, sdb_durability durability)
{
    const uint64_t slot = number % SLOTS, one = 1;
    static uint8_t value[VALUE_BYTES_MAX];
    sdb_txn *txn;
    sdb_status status = sdb_txn_begin(s->db, SDB_TXN_WRITE, &txn);

    if (status != SDB_OK) return status;
    kv_fill(value, value_size(number), number);
    for (size_t i = 0; i < 2 && status == SDB_OK; i++)
        status = sdb_put(txn, s->spaces[i], (sdb_slice){&slot, sizeof slot},
                         (sdb_slice){value, value_size(number)});
    if (status == SDB_OK)
        status = sdb_merge(txn, s->spaces[0], SDB_MERGE_ADD, TEXT("count"),
                           (sdb_slice){&one, sizeof one});
    sdb_txn_set_durability(txn, durability);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

static void commit_range(const struct store *s, uint64_t first, uint64_t last)
{
    for (uint64_t number = first; number <= last; number++)
        MUST(commit(s, number, SDB_DURABILITY_DEFAULT));
}

/* Returns how many commits the database has. They must be a prefix, and the file sound. */
static uint64_t count_whole_commits(sdb_db *db)
{
    const struct store s = store_of(db);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t count = 0;
    sdb_slice value;

    if (sdb_get(txn, s.spaces[0], TEXT("count"), &value) == SDB_OK)
        memcpy(&count, value.data, sizeof count);
    for (uint64_t next = count + 1; next <= count + SLOTS; next++) {
        const uint64_t slot = next % SLOTS, number = next - SLOTS;

        for (size_t i = 0; i < 2; i++) {
            IS(sdb_get(txn, s.spaces[i], (sdb_slice){&slot, sizeof slot}, &value),
               next > SLOTS ? SDB_OK : SDB_NOTFOUND);
            if (next <= SLOTS) continue;
            ck_assert_uint_eq(value.size, value_size(number));
            ck_assert(kv_is_filled(value.data, value.size, number));
        }
    }
    sdb_txn_abort(txn);
    return count;
}

/* Opens the file with a log, commits once more, and checks it. Returns the earlier count. */
static uint64_t verify_and_continue(struct io *io)
{
    const sdb_options options = kv_options(4096);
    sdb_db *db = kv_open(io, &options);
    const uint64_t count = count_whole_commits(db);
    const struct store s = store_of(db);

    OK(commit(&s, count + 1, SDB_DURABILITY_FULL));
    db = kv_lose_power(io, &options, db);
    ck_assert_uint_eq(count_whole_commits(db), count + 1);
    kv_check_sound(db);
    OK(sdb_close(db));
    return count;
}

/* What a power failure would leave now. */
static uint64_t count_durable(struct io *io)
{
    struct io *copy;

    OK(sdb__sim_clone(io, 0, &copy));
    const uint64_t count = verify_and_continue(copy);

    sdb__io_free(copy);
    return count;
}

/* ---- power failures and crashes ----------------------------------------------------------- */

enum { RUN_COMMITS = 300, SYNC_EVERY = 70 };

/* Returns false if the run has ended before step `step`. */
static bool cut_power_at(uint64_t step)
{
    const sdb_options options = unlogged_options();
    struct io *io = kv_disk(step);
    const struct store s = create_store(kv_open(io, &options));
    uint64_t done = 0, synced = 0;

    sdb__sim_power_off_at(io, sdb__sim_steps(io) + step);
    while (done < RUN_COMMITS && commit(&s, done + 1, SDB_DURABILITY_DEFAULT) == SDB_OK)
        if (++done % SYNC_EVERY == 0 && sdb_sync(s.db) == SDB_OK) synced = done;
    if (sdb_close(s.db) == SDB_OK) synced = done;
    const bool was_cut = sdb__sim_is_off(io);

    if (step % 4 == 0) sdb__sim_power_off_at(io, 0); /* only the process has died */
    else OK(sdb__sim_restart(io, step % 4 == 1 ? 0 : step));
    const uint64_t count = verify_and_continue(io);

    ck_assert_msg(synced <= count && count <= done + 1,
                  "step %" PRIu64 ": %" PRIu64 " commits, of %" PRIu64 " synced and %" PRIu64
                  " made", step, count, synced, done);
    sdb__io_free(io);
    return was_cut;
}

START_TEST(a_power_failure_at_any_step_leaves_a_prefix)
{
    const unsigned stride = suite_counts(61, 7, 1);
    uint64_t step = 1;

    while (cut_power_at(step)) step += stride;
    ck_assert_uint_gt(step, 200);
}
END_TEST

/* The child writes the number of each synced commit to `out`, and runs until it is killed. */
static _Noreturn void commit_until_killed(const char *path, uint64_t count, int out)
{
    sdb_options options = unlogged_options();
    sdb_db *db;

    options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS;
    if (sdb_open(path, &options, &db) != SDB_OK) _exit(EXIT_FAILURE);
    const struct store s = store_of(db);

    while (commit(&s, ++count, SDB_DURABILITY_DEFAULT) == SDB_OK)
        if (count % SYNC_EVERY == 0 &&
            (sdb_sync(db) != SDB_OK || write(out, &count, sizeof count) != sizeof count))
            break;
    _exit(EXIT_FAILURE);
}

START_TEST(a_killed_process_leaves_a_prefix)
{
    const sdb_options options = unlogged_options();
    struct kv_folder folder;
    uint64_t count = 0, synced;
    int ends[2], how;
    sdb_db *db;

    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    OK(sdb_close(create_store(db).db));
    for (unsigned round = 0; round < suite_count(10, 100); round++) {
        ck_assert_int_eq(pipe(ends), 0);
        const pid_t child = fork();

        ck_assert_int_ge(child, 0);
        if (child == 0) commit_until_killed(kv_in(&folder, KV_PATH), count, ends[1]);
        (void)close(ends[1]);
        ck_assert_int_eq(read(ends[0], &synced, sizeof synced), sizeof synced);
        (void)usleep(round * 1777 % 20000);
        ck_assert_int_eq(kill(child, SIGKILL), 0);
        ck_assert_int_eq(waitpid(child, &how, 0), child);
        ck_assert(WIFSIGNALED(how));
        while (read(ends[0], &synced, sizeof synced) > 0) continue;
        (void)close(ends[0]);
        OK(sdb_check_file(kv_in(&folder, KV_PATH), &options, NULL, NULL, NULL, NULL));
        OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
        count = count_whole_commits(db);
        ck_assert_uint_ge(count, synced);
        OK(sdb_close(db));
    }
    kv_folder_remove(&folder);
}
END_TEST

/* ---- what makes commits durable ----------------------------------------------------------- */

static struct io *io;
static struct store store;

static void open_store(void)
{
    const sdb_options options = unlogged_options();

    io = kv_disk(1);
    store = create_store(kv_open(io, &options));
}

static void close_store(void)
{
    (void)sdb_close(store.db);
    sdb__io_free(io);
}

START_TEST(a_commit_writes_nothing_until_a_sync)
{
    const uint64_t steps = sdb__sim_steps(io);

    commit_range(&store, 1, 5);
    ck_assert_uint_eq(sdb__sim_steps(io), steps);
    ck_assert_uint_eq(count_durable(io), 0);
    OK(sdb_sync(store.db));
    ck_assert_uint_eq(count_durable(io), 5);
    const sdb_stats synced = kv_stats(store.db);

    OK(sdb_sync(store.db));
    ck_assert_uint_eq(kv_stats(store.db).checkpoints, synced.checkpoints);
    ck_assert_uint_eq(synced.log_written_bytes, 0);
}
END_TEST

START_TEST(a_full_or_group_commit_is_durable)
{
    commit_range(&store, 1, 2);
    OK(commit(&store, 3, _i ? SDB_DURABILITY_GROUP : SDB_DURABILITY_FULL));
    ck_assert_uint_eq(count_durable(io), 3);
}
END_TEST

/* One key is rewritten, so neither the cache nor a compaction asks for a checkpoint. */
START_TEST(checkpoints_fall_due_by_the_bytes_of_commits)
{
    static const uint8_t value[500];
    const uint64_t before = kv_stats(store.db).checkpoints;

    for (size_t bytes = 0; bytes < (size_t)10 * CHECKPOINT_BYTES; bytes += sizeof value)
        MUST(sdb_put(NULL, store.spaces[0], TEXT("key"), (sdb_slice){value, sizeof value}));
    ck_assert_uint_ge(kv_stats(store.db).checkpoints - before, 10);
    ck_assert_uint_le(kv_stats(store.db).checkpoints - before, 12);
}
END_TEST

START_TEST(compaction_makes_no_checkpoint_of_its_own)
{
    static const uint8_t value[100];
    const uint64_t before = kv_stats(store.db).checkpoints;
    sdb_level level = {.size = sizeof level};

    for (uint32_t key = 0; key < 300; key++)
        MUST(sdb_put(NULL, store.spaces[1], (sdb_slice){&key, sizeof key},
                     (sdb_slice){value, sizeof value}));
    OK(sdb_keyspace_level(store.spaces[1], 1, &level));
    ck_assert_uint_eq(kv_stats(store.db).checkpoints, before);
}
END_TEST

START_TEST(a_bulk_load_is_durable_after_a_sync)
{
    const sdb_options options = unlogged_options();
    sdb_keyspace *keyspace = kv_make(store.db, "loaded", SDB_ENGINE_LSM);
    sdb_load *load;

    OK(sdb_sync(store.db));
    OK(sdb_load_begin(keyspace, &load));
    OK(sdb_load_put(load, TEXT("key"), TEXT("value")));
    OK(sdb_load_commit(load));
    if (_i) OK(sdb_sync(store.db));
    store.db = kv_lose_power(io, &options, store.db);
    kv_expect(kv_keyspace(store.db, "loaded"), "key", _i ? "value" : NULL);
    kv_check_sound(store.db);
}
END_TEST

START_TEST(the_log_of_an_earlier_handle_is_recovered)
{
    const sdb_options logged = kv_options(4096), unlogged = unlogged_options();

    store = store_of(kv_reopen(io, &logged, store.db));
    OK(commit(&store, 1, SDB_DURABILITY_FULL));
    store = store_of(kv_lose_power(io, &unlogged, store.db));
    ck_assert_uint_eq(count_whole_commits(store.db), 1);
    commit_range(&store, 2, 4);
    ck_assert_uint_eq(count_durable(io), 1);
    OK(sdb_sync(store.db));
    ck_assert_uint_eq(count_durable(io), 4);
}
END_TEST

/* ---- failures ----------------------------------------------------------------------------- */

START_TEST(either_superblock_has_the_synced_commits)
{
    struct io *copy;

    commit_range(&store, 1, 5);
    OK(sdb_sync(store.db));
    OK(sdb__sim_clone(io, UINT64_MAX, &copy));
    OK(sdb__sim_flip(copy, KV_PATH, (uint64_t)_i * SUPERBLOCK_SIZE + 50, 1));
    ck_assert_uint_eq(verify_and_continue(copy), 5);
    sdb__io_free(copy);
}
END_TEST

/* A close does not sync the removal of its log. */
START_TEST(a_removed_log_does_not_return_after_unlogged_commits)
{
    const sdb_options logged = kv_options(4096), unlogged = unlogged_options();
    struct io *copy;

    store = store_of(kv_reopen(io, &logged, store.db));
    OK(commit(&store, 1, SDB_DURABILITY_FULL));
    store = store_of(kv_reopen(io, &unlogged, store.db));
    commit_range(&store, 2, 1000);
    OK(sdb_sync(store.db));
    OK(sdb__sim_clone(io, 0, &copy));
    OK(sdb__sim_flip(copy, KV_PATH, 50, 1));
    ck_assert_uint_eq(verify_and_continue(copy), 1000);
    sdb__io_free(copy);
}
END_TEST

START_TEST(a_full_disk_refuses_commits_and_loses_none)
{
    const struct sim_faults full = {.full = 65536}, none = {0};
    uint64_t done = 0;
    sdb_status status;

    sdb__sim_set_faults(io, &full);
    while ((status = commit(&store, done + 1, SDB_DURABILITY_DEFAULT)) == SDB_OK) done++;
    IS(status, SDB_FULL);
    ck_assert_uint_gt(done, 0);
    if (kv_direct() && sdb_sync(store.db) == SDB_OK) { /* the file's own free space can suffice */
        ck_assert_uint_eq(count_durable(io), done);
        return;
    }
    IS(sdb_sync(store.db), SDB_FULL);
    IS(commit(&store, done + 1, SDB_DURABILITY_DEFAULT), SDB_FULL);
    sdb__sim_set_faults(io, &none);
    OK(commit(&store, ++done, SDB_DURABILITY_DEFAULT));
    OK(sdb_sync(store.db));
    ck_assert_uint_eq(count_durable(io), done);
}
END_TEST

START_TEST(a_full_commit_that_cannot_be_stored_ends_the_handle)
{
    const struct sim_faults full = {.fail_full_at = 1};

    sdb__sim_set_faults(io, &full);
    IS(commit(&store, 1, SDB_DURABILITY_FULL), SDB_IO);
    SAYS(sdb_sync(store.db), SDB_FULL, "open it again");
    ck_assert_uint_eq(count_durable(io), 0);
}
END_TEST

START_TEST(a_close_that_fails_once_still_stores_the_commits)
{
    const struct sim_faults full = {.fail_full_at = 1};

    commit_range(&store, 1, 5);
    sdb__sim_set_faults(io, &full);
    IS(sdb_close(store.db), SDB_FULL);
    store.db = NULL;
    ck_assert_uint_eq(count_durable(io), 5);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("no_log_crash");
    TCase *crashes = tcase_create("crashes"), *rules = tcase_create("rules");

    tcase_set_timeout(crashes, 300);
    tcase_add_test(crashes, a_power_failure_at_any_step_leaves_a_prefix);
    tcase_add_test(crashes, a_killed_process_leaves_a_prefix);
    suite_add_tcase(suite, crashes);
    tcase_set_timeout(rules, 120);
    tcase_add_checked_fixture(rules, open_store, close_store);
    tcase_add_test(rules, a_commit_writes_nothing_until_a_sync);
    tcase_add_loop_test(rules, a_full_or_group_commit_is_durable, 0, 2);
    tcase_add_test(rules, checkpoints_fall_due_by_the_bytes_of_commits);
    tcase_add_test(rules, compaction_makes_no_checkpoint_of_its_own);
    tcase_add_loop_test(rules, a_bulk_load_is_durable_after_a_sync, 0, 2);
    tcase_add_test(rules, the_log_of_an_earlier_handle_is_recovered);
    tcase_add_loop_test(rules, either_superblock_has_the_synced_commits, 0, 2);
    tcase_add_test(rules, a_removed_log_does_not_return_after_unlogged_commits);
    tcase_add_test(rules, a_full_disk_refuses_commits_and_loses_none);
    tcase_add_test(rules, a_full_commit_that_cannot_be_stored_ends_the_handle);
    tcase_add_test(rules, a_close_that_fails_once_still_stores_the_commits);
    suite_add_tcase(suite, rules);
    return kv_main(suite);
}
