/* SPDX-License-Identifier: Apache-2.0 */
/*
 * disk_filler.c: a database of its own fills a small disk, and must be freed from inside.
 *
 * Writers add rows with scattered index entries until each is refused. Processes may be killed, or
 * lose power, at any time. The disk never grows. One remedy must then succeed without any error,
 * and make room for more rows. No acknowledged row may be lost on the way.
 */
#include <endian.h>
#include <string.h>

#include "tests/engine/sim/workload/nemesis.h"

#define FILLED_PATH "/data/filled"

enum { WRITERS_MAX = 3, VALUE_MAX = 20000, DELETE_BATCH = 2, CRASHES_MAX = 3 };
enum { MEMTABLE_PAGES_MIN = 8 }; /* below that, LSM tables waste most of their pages */
enum remedy { DELETE_ROWS, DELETE_ALL, DROP_KEYSPACES };

/* A writer's rows are numbered from 0. Those below `acknowledged` are durable. */
struct row_writer {
    struct filling *filling;
    uint64_t number, acknowledged;
};

struct filling {
    struct world *world;
    struct client client;
    sdb_keyspace *rows, *index;
    struct row_writer writers[WRITERS_MAX];
    unsigned writer_count;
};

static size_t value_size(void)
{
    return (size_t)sim_knob_scale("filler_value_bytes", 400, VALUE_MAX);
}

static uint64_t row_key(const struct row_writer *writer, uint64_t row)
{
    return htobe64(writer->number << 32 | row);
}

static sdb_status change_row(const struct filling *f, sdb_txn *txn, uint64_t id, bool inserts)
{
    const uint64_t token[] = {be64toh(id) * UINT64_C(0x9e3779b97f4a7c15), id, id, id};
    const sdb_slice key = slice_of(&id, sizeof id), entry = slice_of(token, sizeof token);
    uint64_t value[VALUE_MAX / sizeof(uint64_t)];

    for (size_t i = 0; inserts && i < value_size() / sizeof *value; i++)
        value[i] = (token[0] + i) * token[0];
    const sdb_status status =
        inserts ? sdb_put(txn, f->rows, key, slice_of(value, value_size() / 8 * 8))
                : sdb_del(txn, f->rows, key);

    if (status != SDB_OK) return status;
    return inserts ? sdb_put(txn, f->index, entry, key) : sdb_del(txn, f->index, entry);
}

static sdb_status change_rows(const struct row_writer *writer, uint64_t first, uint64_t count,
                              bool inserts)
{
    sdb_status status = SDB_OK;
    sdb_txn *txn;

    REQUIRE(sdb_txn_begin(writer->filling->client.db, SDB_TXN_BATCH, &txn));
    for (uint64_t i = 0; i < count && status == SDB_OK; i++)
        status = change_row(writer->filling, txn, row_key(writer, first + i), inserts);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

static void *add_rows_until_full(void *context)
{
    struct row_writer *writer = context;

    for (uint64_t count = (uint64_t)sim_knob_scale("filler_batch", 8, 64); count;) {
        const sdb_status status = change_rows(writer, writer->acknowledged, count, true);

        if (status != SDB_FULL) require_ok("a commit that fills the disk", status);
        if (status == SDB_OK) writer->acknowledged += count;
        else count /= 4;
    }
    return NULL;
}

static void open_filled(struct filling *f, bool creates)
{
    world_enter(f->world);
    sdb_options options = world_options(0);

    options.durability = SDB_DURABILITY_FULL;
    if (options.lsm_memory_bytes < MEMTABLE_PAGES_MIN * (uint64_t)world_page_size())
        options.lsm_memory_bytes = MEMTABLE_PAGES_MIN * (uint64_t)world_page_size();
    f->client = (struct client){.name = "the database that fills its disk"};
    REQUIRE(sdb_open(FILLED_PATH, &options, &f->client.db));
    if (creates) {
        create_keyspace(&f->client, "filled_rows");
        create_keyspace(&f->client, "filled_index");
    }
    REQUIRE(sdb_keyspace_open(f->client.db, "filled_rows", 0, &f->rows));
    REQUIRE(sdb_keyspace_open(f->client.db, "filled_index", 0, &f->index));
}

static void *create_filled(void *context)
{
    struct filling *f = context;

    open_filled(f, true);
    REQUIRE(sdb_close(f->client.db));
    return NULL;
}

static void run_writers(struct filling *f)
{
    struct sim_thread *threads[WRITERS_MAX] = {NULL};

    for (unsigned i = 0; i < f->writer_count; i++)
        threads[i] = sim_thread_start("filler", add_rows_until_full, &f->writers[i]);
    for (unsigned i = 0; i < f->writer_count; i++) sim_thread_join(threads[i]);
}

/* The process ends without a close, unless it is killed before. */
static void *fill_and_exit(void *context)
{
    open_filled(context, false);
    run_writers(context);
    return NULL;
}

static void require_rows(const struct row_writer *writer)
{
    const struct filling *f = writer->filling;
    sdb_txn *txn;

    REQUIRE(sdb_txn_begin(f->client.db, SDB_TXN_READ, &txn));
    for (uint64_t row = 0; row < writer->acknowledged; row++) {
        const uint64_t id = row_key(writer, row);
        sdb_slice value;

        REQUIRE(sdb_get(txn, f->rows, slice_of(&id, sizeof id), &value));
    }
    sdb_txn_abort(txn);
}

static void apply_remedy(struct filling *f, enum remedy remedy)
{
    if (remedy == DELETE_ROWS) {
        for (const struct row_writer *w = f->writers; w < f->writers + f->writer_count; w++)
            for (uint64_t row = 0; row < w->acknowledged / 2; row += DELETE_BATCH)
                REQUIRE(change_rows(w, row, DELETE_BATCH, false));
        if (sim_flag("filler_vacuums", 50)) REQUIRE(sdb_vacuum(f->client.db, 0, NULL, NULL));
    } else if (remedy == DELETE_ALL) {
        REQUIRE(sdb_del_range(NULL, f->index, NULL));
        REQUIRE(sdb_del_range(NULL, f->rows, NULL));
    } else {
        REQUIRE(sdb_keyspace_drop(f->index));
        REQUIRE(sdb_keyspace_drop(f->rows));
        REQUIRE(sdb_keyspace_open(f->client.db, "filled_rows", 0, &f->rows));
        REQUIRE(sdb_keyspace_open(f->client.db, "filled_index", 0, &f->index));
    }
}

static void *fill_and_recover(void *context)
{
    struct filling *f = context;
    struct row_writer *first = f->writers;
    uint64_t rows = 0;

    open_filled(f, false);
    if (sim_flag("filler_stays_open", 50)) run_writers(f);
    for (unsigned i = 0; i < f->writer_count; i++) {
        require_rows(&f->writers[i]);
        rows += f->writers[i].acknowledged;
    }
    apply_remedy(f, (enum remedy)sim_knob("filler_remedy", DELETE_ROWS, DROP_KEYSPACES));
    for (uint64_t i = 0; i <= rows / 32; i++)
        REQUIRE(change_rows(first, first->acknowledged + i, 1, true));
    check_structure(&f->client);
    REQUIRE(sdb_close(f->client.db));
    sim_count("full disks freed from inside");
    return NULL;
}

static struct sim_process *start(const char *name, void *(*body)(void *), struct filling *f)
{
    return sim_process_start(name, DATABASE_MACHINE, body, f);
}

void run_disk_filler(void)
{
    struct filling *f = sim_allocate(sizeof *f);

    f->world = world;
    f->writer_count = (unsigned)sim_knob("filler_threads", 1, WRITERS_MAX);
    for (unsigned i = 0; i < f->writer_count; i++) f->writers[i] = (struct row_writer){f, i, 0};
    await_process(start("creator", create_filled, f));
    sim_machine_limit_space(DATABASE_MACHINE,
                            (uint64_t)sim_knob("filler_disk_pages", 384, 768) *
                                (world_page_size() > 8192 ? world_page_size() : 8192));
    for (int64_t left = sim_knob("filler_crashes", 0, CRASHES_MAX); left; left--) {
        struct sim_process *process = start("filler", fill_and_exit, f);

        for (uint64_t pauses = sim_scale(1, 3000); pauses && sim_process_is_alive(process);
             pauses--)
            (void)sim_await_pause(SIM_MS);
        if (world->loses_power) sim_machine_lose_power(DATABASE_MACHINE);
        else sim_process_kill(process);
    }
    if (!sim_flag("filler_stays_open", 50)) await_process(start("filler", fill_and_exit, f));
    await_process(start("deleter", fill_and_recover, f));
    sim_machine_limit_space(DATABASE_MACHINE, SIM_FOREVER);
}
