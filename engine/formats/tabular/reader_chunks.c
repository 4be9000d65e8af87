/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader_chunks.c: divides a file into chunks of rows, which threads read independently.
 *
 * A line end may be inside a quoted cell or a JSON value, so only reading in order shows where rows
 * start. Inference therefore speculates. In each round, threads profile the next chunks from the
 * first line start in each. The reader then goes through the chunks in order. It takes a trial's
 * counts if the trial began exactly where the reader is, and met nothing new: no error, column or
 * kind of cell. Otherwise it reads that chunk itself. So types, notices and errors are those of a
 * sequential pass, and at worst each chunk is read twice.
 *
 * The place where each chunk starts is kept, so scans need no speculation.
 */
#include "engine/formats/tabular/row_reader.h"

#include "engine/base/mutant.h"

enum { TRIALS_PER_THREAD = 8, TRIAL_PROFILES_MAX = 1 << 16 };

/* The speculative pass over a chunk. */
struct trial {
    bool is_complete;
    uint64_t start;
    struct row_mark end; /* its line, like those in `pass`, counts from 1 at `start` */
    struct pass pass;
    struct reader_column *columns; /* a copy of the reader's, with this chunk's cells added */
};

struct round {
    sdb_reader *reader;
    uint64_t first, chunk_bytes; /* a trial has the rows that start in its chunk */
    struct reader_column *before;
    unsigned column_count;
    struct trial *trials;
    size_t count;
    struct arena arena;
};

bool sdb__chunks_are_possible(const sdb_reader *r, uint64_t chunk_bytes)
{
    return r->phase == PHASE_INFERRING && !r->files && !r->layout.is_array && !r->pass.has_ended &&
           sdb__input_can_jump(&r->input) &&
           input_offset(&r->input) + chunk_bytes < r->input.stream.size;
}

/* ---- inference ---------------------------------------------------------------------------- */

static uint64_t chunk_start(const struct round *round, size_t index)
{
    return round->first + index * round->chunk_bytes;
}

static sdb_status profile_chunk(const struct round *round, size_t index, sdb_reader *clone)
{
    struct trial *t = &round->trials[index];
    struct sdb_input *in = &clone->input;

    memcpy(t->columns, round->before, round->column_count * sizeof *t->columns);
    clone->columns = t->columns;
    clone->phase = PHASE_INFERRING;
    /* From a wrong start, a quote may seem to open a cell that never ends. */
    if (in->options.max_row_bytes > round->chunk_bytes)
        in->options.max_row_bytes = round->chunk_bytes;
    if (index)
        TRY(sdb__input_jump_to_line(in, chunk_start(round, index), chunk_start(round, index + 1)));
    else
        sdb__input_jump(in, round->first, 1);
    clone->stop_offset = input_offset(in);
    TRY(sdb__reader_profile(clone)); /* it skips white space, as the previous chunk does */
    t->start = input_offset(in);
    clone->stop_offset = chunk_start(round, index + 1);
    in->line = 1;
    TRY(sdb__reader_profile(clone));
    t->end = (struct row_mark){input_offset(in), in->line};
    t->pass = clone->pass;
    t->is_complete = !clone->pass.skipped;
    return SDB_OK;
}

static sdb_status run_trial(void *context, size_t index, unsigned seat)
{
    const struct round *round = context;
    sdb_reader *clone = NULL;
    sdb_status status;

    (void)seat;
    ASIDE(status = sdb__reader_clone(round->reader, NULL, NULL, &clone));
    if (status == SDB_OK) ASIDE(status = profile_chunk(round, index, clone));
    sdb_reader_close(clone);
    return status == SDB_NOMEM ? status : SDB_OK; /* the reader meets any real error itself */
}

static bool is_valid(const struct round *round, const struct trial *t)
{
    const sdb_reader *r = round->reader;

    if (!t->is_complete || r->column_count != round->column_count ||
        (t->start != input_offset(&r->input) && !MUTANT(import_trusts_line_start)))
        return false;
    for (unsigned i = 0; i < r->column_count; i++)
        if (!sdb__profile_only_counted(&round->before[i].profile, &t->columns[i].profile,
                                       &r->columns[i].profile))
            return false;
    return true;
}

static void add_tally(struct tally *sum, struct tally part, uint64_t lines_before)
{
    if (!sum->count) sum->first_line = part.first_line + lines_before;
    sum->count += part.count;
}

static void accept_trial(const struct round *round, const struct trial *t)
{
    sdb_reader *r = round->reader;
    struct pass *pass = &r->pass;
    const uint64_t before = r->input.line - 1;

    for (unsigned i = 0; i < r->column_count; i++)
        for (int class = 0; class < CLASSES; class++)
            r->columns[i].profile.counts[class] +=
                t->columns[i].profile.counts[class] - round->before[i].profile.counts[class];
    add_tally(&pass->empty_rows, t->pass.empty_rows, before);
    add_tally(&pass->padded_rows, t->pass.padded_rows, before);
    add_tally(&pass->guards, t->pass.guards, before);
    if (t->pass.rows) pass->total_line = t->pass.total_line ? t->pass.total_line + before : 0;
    if (t->pass.rows) pass->null_line = t->pass.null_line ? t->pass.null_line + before : 0;
    pass->null_rows = t->pass.null_rows + (t->pass.null_rows == t->pass.rows ? pass->null_rows : 0);
    if (t->pass.member_lead > pass->member_lead) pass->member_lead = t->pass.member_lead;
    pass->has_irregular_lines |= t->pass.has_irregular_lines;
    pass->rows += t->pass.rows;
    pass->has_ended = t->pass.has_ended;
    sdb__input_jump(&r->input, t->end.offset, t->end.line + before);
}

/* Ends a chunk at the reader's place. */
static sdb_status add_mark(sdb_reader *r)
{
    const uint64_t offset = input_offset(&r->input);

    if (r->pass.has_ended || !sdb__input_can_jump(&r->input) ||
        (r->mark_count && r->marks[r->mark_count - 1].offset == offset))
        return SDB_OK;
    TRY(sdb__mem_reserve(reader_options(r)->allocator, &r->marks, &r->mark_capacity,
                         r->mark_count + 1, sizeof *r->marks));
    r->marks[r->mark_count++] = (struct row_mark){offset, r->input.line};
    return SDB_OK;
}

static sdb_status profile_up_to(sdb_reader *r, uint64_t offset)
{
    sdb_status status;

    r->stop_offset = offset;
    status = sdb__reader_profile(r);
    r->stop_offset = 0;
    return status;
}

static sdb_status begin_round(struct round *round, size_t count_max)
{
    const sdb_reader *r = round->reader;
    const size_t bytes = (r->column_count + 1) * sizeof *r->columns;

    sdb__arena_reset(&round->arena);
    round->first = input_offset(&r->input);
    round->column_count = r->column_count;
    round->count = (r->input.stream.size - round->first) / round->chunk_bytes + 1;
    if (count_max > TRIAL_PROFILES_MAX / (r->column_count + 1))
        count_max = TRIAL_PROFILES_MAX / (r->column_count + 1);
    if (round->count > count_max) round->count = count_max;
    round->before = sdb__arena_alloc(&round->arena, bytes);
    round->trials = sdb__arena_alloc(&round->arena, round->count * sizeof *round->trials);
    if (!round->before || !round->trials) return SDB_NOMEM;
    if (r->column_count) memcpy(round->before, r->columns, r->column_count * sizeof *r->columns);
    for (struct trial *t = round->trials; t < round->trials + round->count; t++) {
        *t = (struct trial){.columns = sdb__arena_alloc(&round->arena, bytes)};
        if (!t->columns) return SDB_NOMEM;
    }
    return SDB_OK;
}

/* *out_accepted: how many trials were of use. */
static sdb_status run_round(struct round *round, sdb_workers *workers, size_t *out_accepted)
{
    sdb_reader *r = round->reader;
    sdb_fan fan = SDB_FAN_INIT;

    fan.count = round->count;
    fan.part = run_trial;
    fan.context = round;
    TRY(sdb_fan_run(workers, &fan));
    *out_accepted = 0;
    for (size_t i = 0; i < round->count && !r->pass.has_ended; i++) {
        TRY(sdb__stream_poll(&r->input.stream));
        if (sdb__input_can_jump(&r->input) && is_valid(round, &round->trials[i])) {
            accept_trial(round, &round->trials[i]);
            ++*out_accepted;
        } else {
            TRY(profile_up_to(r, chunk_start(round, i + 1)));
        }
        TRY(add_mark(r));
    }
    return SDB_OK;
}

static sdb_status run_rounds(struct round *round, sdb_workers *workers)
{
    sdb_workers_stats stats = {.size = sizeof stats};
    sdb_reader *r = round->reader;
    size_t threads, accepted = 0;

    sdb_workers_stat(workers, &stats);
    threads = (size_t)stats.most + 1;
    /* The first rows show most of what there is to know. */
    TRY(profile_up_to(r, input_offset(&r->input) + round->chunk_bytes / 4 + 1));
    while (sdb__chunks_are_possible(r, round->chunk_bytes)) {
        /* Rounds grow while they succeed, so that little work is thrown away. */
        TRY(begin_round(round, 2 * accepted < threads ? threads
                               : 2 * accepted < threads * TRIALS_PER_THREAD
                                   ? 2 * accepted : threads * TRIALS_PER_THREAD));
        TRY(run_round(round, workers, &accepted));
    }
    return SDB_OK;
}

sdb_status sdb__chunks_infer(sdb_reader *r, uint64_t chunk_bytes, sdb_workers *workers)
{
    struct round round = {.reader = r, .chunk_bytes = chunk_bytes,
                          .arena.allocator = reader_options(r)->allocator};
    const sdb_status status =
        workers && sdb__chunks_are_possible(r, chunk_bytes) ? run_rounds(&round, workers) : SDB_OK;

    sdb__arena_done(&round.arena);
    return status == SDB_OK ? sdb__reader_infer(r, UINT64_MAX) : status;
}

/* ---- scans -------------------------------------------------------------------------------- */

size_t sdb__chunks_count(const sdb_reader *r, const sdb_reader *clone)
{
    return clone->input.stream.version == r->input.stream.version ? r->mark_count + 1 : 1;
}

void sdb__chunks_seek(const sdb_reader *r, sdb_reader *clone, size_t chunk)
{
    const struct row_mark start =
        chunk ? r->marks[chunk - 1] : (struct row_mark){r->layout.data_offset, r->layout.data_line};

    clone->pass = (struct pass){0};
    clone->stop_offset = chunk < r->mark_count ? r->marks[chunk].offset : UINT64_MAX;
    sdb__input_jump(&clone->input, start.offset, start.line);
}

sdb_status sdb__chunks_finish(const sdb_reader *r, const sdb_reader *clone, size_t chunk)
{
    if (chunk == r->mark_count || (input_offset(&clone->input) == r->marks[chunk].offset &&
                                   clone->input.line == r->marks[chunk].line))
        return SDB_END;
    return sdb__reader_fail_changed(clone);
}
