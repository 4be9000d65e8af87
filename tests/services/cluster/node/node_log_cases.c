/* SPDX-License-Identifier: Apache-2.0 */
/* node_log_cases.c: the durable Raft log, against a model and on a disk that fails. */
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "services/cluster/node/node_codec.h"
#include "services/cluster/node/raft_log.h"
#include "tests/services/cluster/node/node_cases.h"

enum { MAX_INDEX = 400, MAX_STATES = 400, STEPS = 60 };

/* Every entry has a term of its own, from which its data follows. */
struct model {
    uint64_t base, last, hard_term;
    uint16_t terms[MAX_INDEX];
};

/* After a crash the log must be in one of the states since the last successful flush. */
static struct model states[MAX_STATES];
static size_t state_count;
static uint16_t next_term;

static struct raft_log_options options_for(struct io *disk)
{
    return (struct raft_log_options){
        .io = disk, .allocator = &sdb__mem_default, .folder = "raft", .segment_bytes = 3000};
}

static size_t data_size(uint64_t term) { return term % 7 ? term * 37 % 700 : 0; }

static sdb_status append_term(struct raft_log *log, uint64_t index, uint64_t term)
{
    uint8_t data[700];

    kv_fill(data, data_size(term), term);
    return sdb__raft_log_append(
        log, &(struct raft_log_entry){index, term, (uint8_t)(term % 3), {data, data_size(term)}});
}

static sdb_status random_step(struct raft_log *log, uint64_t *random)
{
    struct model *next = &states[state_count];
    const uint64_t choice = random_below(random, 20);
    struct raft_log_base base = {.term = 1, .metadata = {&next->base, sizeof next->base}};
    sdb_status status;

    *next = states[state_count++ - 1];
    if (choice < 12) {
        if (choice == 0) next->last -= random_below(random, next->last - next->base + 1);
        next->terms[++next->last] = ++next_term;
        return append_term(log, next->last, next_term);
    }
    if (choice < 14) {
        next->hard_term++;
        return sdb__raft_log_set_hard_state(
            log, &(struct raft_log_hard_state){next->hard_term, next->hard_term + 1, 0});
    }
    if (choice < 18) {
        status = choice == 14 ? sdb__raft_log_seal(log) : sdb__raft_log_flush(log);
    } else if (choice == 18) {
        base.index = next->base += random_below(random, next->last - next->base + 1);
        status = sdb__raft_log_compact(log, &base);
    } else {
        base.index = next->last = next->base += random_below(random, 4);
        status = sdb__raft_log_reset(log, &base);
    }
    if (status != SDB_OK) return status;
    states[0] = *next;
    state_count = 1;
    return SDB_OK;
}

static bool matches(struct raft_log *log, const struct model *model)
{
    const struct raft_log_base base = sdb__raft_log_base(log);
    const struct raft_log_hard_state hard_state = sdb__raft_log_hard_state(log);

    if (base.index != model->base || sdb__raft_log_last_index(log) != model->last ||
        hard_state.term != model->hard_term)
        return false;
    ck_assert(hard_state.term == 0 || hard_state.vote == hard_state.term + 1);
    ck_assert(base.metadata.size == 8 && memcmp(base.metadata.data, &base.index, 8) == 0);
    for (uint64_t index = model->base + 1; index <= model->last; index++) {
        struct raft_log_entry entry;

        MUST(sdb__raft_log_read(log, index, &entry));
        if (entry.term != model->terms[index]) return false;
        ck_assert(entry.kind == entry.term % 3 && entry.data.size == data_size(entry.term));
        ck_assert(kv_is_filled(entry.data.data, entry.data.size, entry.term));
    }
    return true;
}

static struct raft_log *create_log(struct io *disk)
{
    const struct raft_log_options options = options_for(disk);
    const uint64_t zero = 0;
    struct raft_log *log = NULL;

    MUST(sdb__raft_log_create(&options, 99, &(struct raft_log_base){.metadata = {&zero, 8}}, &log));
    return log;
}

static struct raft_log *recover_log(struct io *disk)
{
    const struct raft_log_options options = options_for(disk);
    struct raft_log *log = NULL;
    size_t i = 0;

    MUST(sdb__raft_log_open(&options, &log));
    while (i < state_count && !matches(log, &states[i])) i++;
    ck_assert_msg(i < state_count, "the log is in none of %zu possible states", state_count);
    states[0] = states[i];
    state_count = 1;
    return log;
}

/* A power failure, a killed process, or an error; then a restart, perhaps with another failure. */
static void fail_and_recover(struct io *disk, struct raft_log **log, uint64_t *random)
{
    const uint64_t kind = random_below(random, 4), at = 1 + random_below(random, 40);
    struct sim_faults faults = {.fail_at = kind == 2 ? at : 0, .fail_full_at = kind == 3 ? at : 0};
    sdb_status status = SDB_OK;

    sdb__sim_set_faults(disk, &faults);
    if (kind < 2) sdb__sim_power_off_at(disk, sdb__sim_steps(disk) + at);
    for (unsigned i = 0; status == SDB_OK && i < STEPS; i++) status = random_step(*log, random);
    if (status != SDB_OK) ck_assert_int_lt(sdb__raft_log_flush(*log), 0);
    sdb__raft_log_close(*log);
    sdb__sim_set_faults(disk, &(struct sim_faults){0});
    if (kind == 0)
        MUST(sdb__sim_restart(disk, random_next(random)));
    else
        sdb__sim_power_off_at(disk, 0);
    *log = recover_log(disk);
}

START_TEST(log_keeps_what_it_flushed_through_failures)
{
    for (unsigned run = 0; run < suite_counts(20, 150, 5000); run++) {
        uint64_t random = node_seed + run;
        struct io *disk = kv_disk(random);
        struct raft_log *log = create_log(disk);

        states[0] = (struct model){0};
        state_count = 1;
        next_term = 0;
        for (unsigned round = 0; round < 4; round++) fail_and_recover(disk, &log, &random);
        sdb__raft_log_close(log);
        sdb__io_free(disk);
    }
}
END_TEST

/* Three flushes of one entry each, in the first segment. */
static struct io *disk_with_three_entries(bool is_sealed)
{
    struct io *disk = kv_disk(1);
    struct raft_log *log = create_log(disk);

    for (uint64_t index = 1; index <= 3; index++) {
        OK(append_term(log, index, index));
        OK(sdb__raft_log_flush(log));
    }
    if (is_sealed) OK(sdb__raft_log_seal(log));
    sdb__raft_log_close(log);
    return disk;
}

START_TEST(damage_is_not_taken_for_a_torn_write)
{
    const uint64_t last_start = 40 + 40 + 40 + 80, end = last_start + 40 + 111;

    for (uint64_t offset = 0; offset < end; offset += 13) {
        struct io *disk = disk_with_three_entries(_i);
        const struct raft_log_options options = options_for(disk);
        const bool is_padding = (offset >= 77 && offset < 80) || (offset >= 194 && offset < 200);
        struct raft_log *log = NULL;

        OK(sdb__sim_flip(disk, "raft/00000001.log", offset, 2));
        if (!is_padding && (_i || offset < last_start)) {
            SAYS(sdb__raft_log_open(&options, &log), SDB_CORRUPT, "is damaged at offset");
        } else {
            OK(sdb__raft_log_open(&options, &log));
            ck_assert_uint_eq(sdb__raft_log_last_index(log), is_padding ? 3 : 2);
        }
        sdb__raft_log_close(log);
        sdb__io_free(disk);
    }
}
END_TEST

START_TEST(missing_and_damaged_files_are_refused)
{
    struct io *disk = disk_with_three_entries(false);
    const struct raft_log_options options = options_for(disk);
    struct raft_log *log = NULL;

    OK(sdb__sim_flip(disk, "raft/manifest", 30, 0));
    SAYS(sdb__raft_log_open(&options, &log), SDB_CORRUPT, "manifest is damaged");
    OK(sdb__sim_flip(disk, "raft/manifest", 30, 0));
    OK(sdb__io_rename(disk, "raft/00000001.log", "raft/aside"));
    SAYS(sdb__raft_log_open(&options, &log), SDB_CORRUPT, "00000001.log is missing");
    OK(sdb__io_rename(disk, "raft/aside", "raft/00000001.log"));
    OK(sdb__io_remove(disk, "raft/manifest"));
    IS(sdb__raft_log_open(&options, &log), SDB_NOTFOUND);
    SAYS(sdb__raft_log_create(&options, 1, &(struct raft_log_base){0}, &log), SDB_CORRUPT,
         "manifest is missing");
    sdb__io_free(disk);
}
END_TEST

START_TEST(a_batch_takes_one_write_and_one_sync)
{
    struct io *disk = kv_disk(1);
    struct raft_log *log = create_log(disk);
    struct io_stats before, after;

    OK(append_term(log, 1, 7));
    OK(sdb__raft_log_flush(log));
    sdb__io_stats(disk, &before);
    for (uint64_t index = 2; index <= 20; index++) OK(append_term(log, index, 7));
    OK(sdb__raft_log_set_hard_state(log, &(struct raft_log_hard_state){7, 1, 3}));
    OK(sdb__raft_log_flush(log));
    sdb__io_stats(disk, &after);
    ck_assert_uint_eq(after.writes - before.writes, 1);
    ck_assert_uint_eq(after.syncs - before.syncs, 1);
    SAYS(append_term(log, 22, 7), SDB_INVALID, "does not continue");
    sdb__raft_log_close(log);
    sdb__io_free(disk);
}
END_TEST

/* Requires that a file of the log has the golden file's bytes, and then only zeros. */
static void expect_golden(struct io *disk, const char *name)
{
    static uint8_t golden[4096], written[sizeof golden];
    const char *source = getenv("srcdir");
    struct io_queue *queue = NULL;
    struct io_file *file = NULL;
    char path[4096];
    uint64_t size = 0;
    FILE *stream;

    (void)snprintf(path, sizeof path, "%s/tests/services/cluster/node/format1/%s",
                   source ? source : ".", name);
    stream = fopen(path, "rb");
    ck_assert_msg(stream, "cannot open %s", path);
    memset(golden, 0, sizeof golden);
    memset(written, 0, sizeof written);
    ck_assert_uint_gt(fread(golden, 1, sizeof golden, stream), 0);
    (void)fclose(stream);
    (void)snprintf(path, sizeof path, "raft/%s", name);
    OK(sdb__io_open(disk, path, 0, &file));
    OK(sdb__io_queue_new(disk, 1, &queue));
    OK(sdb__io_size(file, &size));
    ck_assert_uint_le(size, sizeof written);
    OK(sdb__io_read(queue, file, written, (size_t)size, 0));
    ck_assert_msg(memcmp(golden, written, sizeof golden) == 0, "%s differs from format 1", name);
    sdb__io_queue_free(queue);
    sdb__io_close(file);
}

START_TEST(the_files_match_format_1)
{
    static const struct node_metadata metadata = {
        .id = 5, .cluster_id = 6,
        .table = {1, 1, {{{.id = 5, .address = {{127, 0, 0, 1}, 7001, false}}, false, "client"}}},
        .config = {.count = 1, .members = {{5, SDB_RAFT_VOTER}}}};
    struct io *disk = kv_disk(1);
    const struct raft_log_options options = options_for(disk);
    struct raft_log *log = NULL;
    struct buffer bytes = {0};

    OK(sdb__node_metadata_encode(options.allocator, &metadata, &bytes));
    OK(sdb__raft_log_create(&options, 99, &(struct raft_log_base){1, 1, {bytes.data, bytes.size}},
                            &log));
    OK(sdb__raft_log_set_hard_state(log, &(struct raft_log_hard_state){2, 5, 1}));
    OK(sdb__raft_log_append(log, &(struct raft_log_entry){2, 2, SDB_RAFT_ENTRY_NOOP, {0}}));
    OK(sdb__raft_log_flush(log));
    OK(sdb__raft_log_append(log, &(struct raft_log_entry){3, 2, SDB_RAFT_ENTRY_DATA, TEXT("abc")}));
    OK(sdb__raft_log_seal(log));
    expect_golden(disk, "manifest");
    expect_golden(disk, "00000001.log");
    sdb__buffer_done(options.allocator, &bytes);
    sdb__raft_log_close(log);
    sdb__io_free(disk);
}
END_TEST

void add_log_cases(TCase *cases)
{
    tcase_add_test(cases, log_keeps_what_it_flushed_through_failures);
    tcase_add_loop_test(cases, damage_is_not_taken_for_a_torn_write, 0, 2);
    tcase_add_test(cases, missing_and_damaged_files_are_refused);
    tcase_add_test(cases, a_batch_takes_one_write_and_one_sync);
    tcase_add_test(cases, the_files_match_format_1);
}
