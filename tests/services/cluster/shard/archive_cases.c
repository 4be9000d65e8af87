/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_cases.c: archives the simulated bank under faults, moves and skewed clocks, and restores
 * it to the times of random commits. Each restored state must have the bank's total.
 */
#include <stdlib.h>

#include "engine/text/json_fields.h"
#include "index/kv/replication/replication_time.h"
#include "services/cluster/backup/backup_collect.h"
#include "services/cluster/backup/backup_extension.h"
#include "services/cluster/backup/backup_restore.h"
#include "services/cluster/shard/group_dependencies.h"
#include "tests/lib/suite.h"
#include "tests/services/cluster/shard/shard_cases.h"
#include "tests/services/cluster/shard/shard_sim.h"

enum { MAX_STREAMS = 256, MAX_TIMES = 8192, BANK_KEYSPACES = 3, BANK_TOTAL = 1200 };

static struct sim_archive {
    struct shard_sim sim;
    bank_step_fn *step;
    void *bank;
    struct backup_collector collector;
    struct shard_host *leader;
    struct backup_answer *answer; /* NULL once the reply has come */
    struct text_writer streams[MAX_STREAMS];
    size_t count, time_count;
    uint64_t times[MAX_TIMES];
} archive;

/* ---- Archiving ---- */

/* A step may close the database, which the listing of its drives refers to. */
static bool step_simulation(void)
{
    if (archive.collector.external) backup_external_data()->free(archive.collector.external);
    archive.collector.external = NULL;
    return archive.step(archive.bank);
}

static sdb_status pause_simulation(void *context, unsigned ms)
{
    (void)context;
    for (; ms; ms--) (void)step_simulation();
    for (const struct machine *at = archive.sim.machines;
         at < archive.sim.machines + archive.sim.count; at++) {
        if (!shard_sim_is_running(at) || !sdb__node_status(at->host.node)->is_writable) continue;
        archive.leader = at->shards;
        archive.collector.db = at->host.db;
        return SDB_OK;
    }
    return FAIL(SDB_BUSY, "there is no leader");
}

static void keep_answer(void *context, const struct shard_message *reply)
{
    (void)context;
    archive.answer->reply = *reply;
    writer_reset(&archive.answer->data);
    sdb__write_bytes(&archive.answer->data, reply->ops.data, reply->ops.size);
    archive.answer = NULL;
}

static sdb_status ask_simulation(void *context, const struct shard_message *request,
                                 struct backup_answer *answer)
{
    (void)context;
    archive.answer = answer;
    sdb__backup_ask(archive.leader, request, keep_answer, NULL);
    while (archive.answer) {
        (void)step_simulation();
        ck_assert_msg(sim_is_sound(&archive.sim.run), "%s", archive.sim.run.failure);
    }
    return answer->reply.status;
}

/* A stream that fails is dropped, and the next one starts where it did. */
static sdb_status collect_stream(enum backup_kind kind)
{
    const struct backup_cut before = archive.collector.cut;
    struct text_writer *out = &archive.streams[archive.count];
    sdb_status status = pause_simulation(NULL, 1);

    *out = (struct text_writer){.allocator = &sdb__mem_default};
    if (status == SDB_OK) status = sdb__collector_begin(&archive.collector, kind);
    if (status == SDB_END) return SDB_OK;
    while (status == SDB_OK) status = sdb__collector_next(&archive.collector, out);
    if (status == SDB_END) {
        archive.count++;
        return SDB_OK;
    }
    archive.collector.cut = before;
    writer_done(out);
    return status;
}

/* A new group is a gap, after which this test archives no more. */
static void archive_bank(bank_step_fn *step, void *bank)
{
    archive.step = step;
    archive.bank = bank;
    archive.collector = (struct backup_collector){.ask = ask_simulation, .pause = pause_simulation};
    archive.collector.payload.allocator = &sdb__mem_default; /* a database's ends with a crash */
    for (bool is_chaos = true; is_chaos && archive.count < MAX_STREAMS;) {
        is_chaos = step_simulation();
        if (collect_stream(archive.count ? BACKUP_INCREMENT : BACKUP_FULL) == SDB_CONFLICT &&
            archive.count)
            break;
        for (unsigned ms = 0; archive.count && ms < 30; ms++) (void)step_simulation();
    }
    sdb__collector_done(&archive.collector);
}

/* ---- Restoring ---- */

static sdb_status read_stream(size_t index, struct backup_reader reader)
{
    sdb_status status = sdb__backup_read(&reader, written_bytes(&archive.streams[index]));

    if (status == SDB_OK) status = sdb__backup_reader_finish(&reader);
    sdb__backup_reader_done(&reader);
    return status;
}

static sdb_status note_times(void *context, const struct backup_reader *reader,
                             const struct backup_record *record)
{
    struct field_reader in = {.rest = record->payload};

    (void)context;
    if (reader->start.kind == BACKUP_FULL && record->type == RECORD_END)
        archive.times[archive.time_count++] = reader->end.time_ms;
    while (reader->start.kind == BACKUP_INCREMENT && record->type == RECORD_LOG && in.rest.size) {
        const uint64_t term = sdb__shard_read_number(&in, UINT64_MAX);

        (void)sdb__shard_read_number(&in, UINT64_MAX);
        const uint64_t time_ms =
            sdb__replication_entry_time(sdb__shard_read_bytes(&in, SIZE_MAX), term);

        ck_assert(!in.failed);
        if (time_ms > archive.times[0] && archive.time_count < MAX_TIMES)
            archive.times[archive.time_count++] = time_ms;
    }
    return SDB_OK;
}

struct restored_group {
    sdb_db *db;
    sdb_keyspace *rows;
    sdb_txn *txn;
};

/* The value of an account, once the committed transactions that are prepared here are finished. */
static int64_t read_balance(const struct restored_group *groups, uint32_t group,
                            struct shard_op key)
{
    struct group_store store = {groups[group].txn, .rows = groups[group].rows};
    struct field_reader in = {0};
    sdb_cursor *intents = NULL;
    struct row_key row;
    sdb_slice value, id;
    int64_t balance = 0;

    ck_assert(!sdb_get(store.txn, store.rows, row_of_key(&row, key.keyspace, ROW_DATA, key.key),
                       &value));
    ck_assert(sdb__fields_decode_integer(value.data, value.size, &balance));
    ck_assert(!sdb__group_open_rows(&store, 0, ROW_INTENT, (sdb_slice){0}, (sdb_slice){0},
                                    &intents));
    while (sdb_cursor_next(intents, &id, &in.rest) == SDB_OK) {
        (void)sdb__shard_read_number(&in, UINT64_MAX);
        const sdb_slice all = sdb__shard_read_bytes(&in, SDB_SHARD_MAX_GROUPS);
        const struct restored_group *last = &groups[((const uint8_t *)all.data)[all.size - 1] + 1];
        struct shard_op op;

        (void)row_of_key(&row, 0, ROW_DECISION, slice_after(id, ROW_PREFIX_BYTES));
        if (sdb_get(last->txn, last->rows, row_slice(&row), &value) != SDB_OK) continue;
        while (sdb__shard_read_op(&in, &op))
            if (op.type == SHARD_PUT && op.keyspace == key.keyspace && !slice_order(op.key,
                                                                                    key.key))
                ck_assert(sdb__fields_decode_integer(op.value.data, op.value.size, &balance));
    }
    sdb_cursor_close(intents);
    return balance;
}

static void fail_on_gap(void *context, uint32_t group, const char *message)
{
    (void)context;
    (void)group;
    ck_abort_msg("a consistent state is taken for an incomplete one: %s", message);
}

static int64_t read_total(const char *path)
{
    static const char *const names[] = {"a/x", "b/x", "c/x", "d/x"};
    static struct assembly files;
    struct restored_group groups[8];
    struct group_copy copies[8] = {{0}};
    struct shard_catalog *catalog = NULL;
    int64_t total = 0;

    ck_assert(!sdb_open(path, NULL, &files.dbs[0]) && !sdb__assembly_catalog(&files, &catalog));
    for (uint32_t g = 1; g <= catalog->group_count; g++) {
        struct restored_group *at = &groups[g];

        ck_assert(!sdb__group_open_database((struct group_files){files.dbs[0], catalog->id, g}, 0,
                                            &at->db));
        ck_assert(!sdb_keyspace_open(at->db, GROUP_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &at->rows));
        ck_assert(!sdb_txn_begin(at->db, SDB_TXN_READ, &at->txn));
        copies[g].db = at->db;
    }
    ck_assert(!sdb__groups_find_incomplete(copies, catalog->group_count, fail_on_gap, NULL));
    for (uint32_t i = 0; i < BANK_KEYSPACES * sizeof names / sizeof *names; i++) {
        const struct shard_op key = {SHARD_GET, i % BANK_KEYSPACES + 1,
                                     .key = {names[i / BANK_KEYSPACES], 3}};
        const sdb_shard_map *map = &sdb__shard_keyspace(catalog, key.keyspace)->map;

        total += read_balance(groups, shard_of_key(map, key.key)->group, key);
    }
    for (uint32_t g = 1; g <= catalog->group_count; g++) {
        sdb_txn_abort(groups[g].txn);
        ck_assert(!sdb_close(groups[g].db));
    }
    sdb__shard_catalog_free(catalog);
    ck_assert(!sdb_close(files.dbs[0]));
    return total;
}

static int64_t restore_total(uint64_t until_ms)
{
    char folder[] = "archive-cases-XXXXXX", path[64];
    struct restoration *restoration = NULL;
    sdb_cluster_result result;
    struct io *io = NULL;
    int64_t total;

    ck_assert(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/new.sdb", folder);
    ck_assert(!sdb__restoration_new(path, until_ms, &restoration));
    for (size_t i = 0; i < archive.count && restoration->cut.time_ms < until_ms; i++)
        ck_assert_msg(!read_stream(i, (struct backup_reader){&sdb__mem_default,
                                                             sdb__restoration_visit,
                                                             .context = restoration}),
                      "%s", sdb_errmsg());
    ck_assert_msg(!sdb__restoration_finish(restoration, &result), "%s", sdb_errmsg());
    sdb__restoration_free(restoration);
    total = read_total(path);
    ck_assert(!sdb__io_new(SDB_BACKEND_POSIX, &sdb__mem_default, &io));
    ck_assert(!sdb__node_files_remove(io, folder));
    sdb__io_free(io);
    return total;
}

static void assert_damage_is_noticed(struct text_writer *stream, size_t index)
{
    const struct backup_reader reader = {.allocator = &sdb__mem_default};
    const size_t size = stream->buffer.size;

    for (size_t at = 0; at < size; at += 1 + size / 50) {
        stream->buffer.data[at] ^= 4;
        ck_assert_int_lt(read_stream(index, reader), SDB_OK);
        stream->buffer.data[at] ^= 4;
        stream->buffer.size = at;
        ck_assert_int_eq(read_stream(index, reader), SDB_CORRUPT);
        stream->buffer.size = size;
    }
}

START_TEST(every_time_of_an_archive_has_the_total)
{
    const uint64_t first = suite_seed("archive", 1);
    const uint64_t seeds = getenv("SEED") ? 1 : suite_count(3, 40);
    struct bank_counters counters = {0};
    size_t times = 0;

    for (uint64_t seed = first; seed < first + seeds; seed++) {
        archive.count = archive.time_count = 0;
        shard_bank_observe(&archive.sim, seed, &counters, archive_bank);
        ck_assert_msg(sim_is_sound(&archive.sim.run), "%s", archive.sim.run.failure);
        for (size_t i = 0; i < archive.count; i++)
            ck_assert(!read_stream(i, (struct backup_reader){&sdb__mem_default,
                                                             .visit = note_times}));
        for (size_t i = 0; i < archive.time_count; i += 1 + archive.time_count / suite_count(8, 30))
            ck_assert_msg(restore_total(archive.times[i]) == BANK_TOTAL,
                          "seed %" PRIu64 ": wrong total at %" PRIu64, seed, archive.times[i]);
        if (archive.count) assert_damage_is_noticed(&archive.streams[0], 0);
        for (size_t i = 0; i < archive.count; i++) writer_done(&archive.streams[i]);
        times += archive.time_count;
    }
    ck_assert(times > seeds || getenv("SEED"));
}
END_TEST

TCase *archive_cases(void)
{
    TCase *cases = tcase_create("archive");

    tcase_set_timeout(cases, 280);
    tcase_add_test(cases, every_time_of_an_archive_has_the_total);
    return cases;
}
