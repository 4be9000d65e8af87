/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mix.c
 *
 * Idea: reads, updates, inserts and scans in one loop, each thread by its own share of indexes.
 * An update gives an entry its value of the job's generation, however often it comes: so what is
 * there afterwards does not depend on which thread was first, and can be told and verified.
 *
 * Invariants:
 *   I1  Whatever is read is verified at once (work/live_read.c).
 *   I2  With BENCH_LATEST a thread looks for its own inserts and for what was there before, never
 *       for what another thread may just be inserting.
 *
 * Costs: beside the engine, a roll 60 ns, making or comparing a value 20 ns.
 * Source: dice.c. Unlike YCSB's, the newest of BENCH_LATEST are each thread's own newest.
 * Not here: which operation comes when (dice.c).
 */
#include "bench/mix.h"

#include "bench/work/live_read.h"
#include "bench/work/pace.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

typedef struct inserts {
    uint64_t *numbers; /* behind which this thread inserted, oldest first */
    uint64_t count, capacity;
} inserts;

static bench_answer read_one(bench_worker *worker, uint64_t code)
{
    const bench_stage *stage = worker->job->stage;
    bench_bytes value = {.size = 0};
    bench_answer answer;

    bench_generator_code_key(&stage->config->generator, code, worker->key);
    answer = stage->engine->get(
        worker->session, (bench_bytes){worker->key, stage->config->generator.key_size}, &value);
    return bench_live_check(worker, code, answer, value);
}

static bench_answer write_one(bench_worker *worker, uint64_t code)
{
    const bench_stage *stage = worker->job->stage;
    const bench_generator *generator = &stage->config->generator;

    bench_generator_code_key(generator, code, worker->key);
    bench_generator_value(generator, bench_generator_value_number(generator, code),
                          worker->job->generation, worker->value);
    return bench_stage_put(stage, worker->session, (bench_bytes){worker->key, generator->key_size},
                           (bench_bytes){worker->value, generator->value_size});
}

static bench_answer scan_one(bench_worker *worker, uint64_t code, unsigned length)
{
    const bench_engine *engine = worker->job->stage->engine;
    bench_answer answer = engine->cursor_open(worker->session);

    if (answer != BENCH_OK) return answer;
    answer = bench_live_scan(worker, code, length - 1, false);
    engine->cursor_close(worker->session);
    return answer;
}

/* The code of the entry that is `age` entries older than the newest that this thread knows. */
static uint64_t code_by_age(const bench_worker *worker, const inserts *own, uint64_t age)
{
    const bench_content *content = &worker->job->stage->content;
    uint64_t size = bench_content_size(content), number;

    if (age < own->count) return 2 * own->numbers[own->count - 1 - age] + 1;
    number = bench_order_at(&content->order, content->total - 1 - (age - own->count));
    if (content->count[0] == content->total || size == 0) return 2 * number;
    /* A partial fill never reached the end of its order, so existing entries stand in for it. */
    return bench_content_code_at(content, number % size);
}

static bench_answer roll_one(bench_worker *worker, inserts *own, bench_roll roll)
{
    const bench_job *job = worker->job;
    uint64_t code = 2 * roll.number;
    bench_answer answer;

    if (roll.action == BENCH_INSERT) {
        if (own->count == own->capacity) {
            uint64_t *grown = realloc(own->numbers, (2 * own->count + 1) * sizeof *grown);

            if (grown == NULL) return bench_fail("out of memory");
            *own = (inserts){grown, own->count, 2 * own->count + 1};
        }
        own->numbers[own->count++] = roll.number;
        return write_one(worker, code + 1);
    }
    if (job->dice.mix->chooser == BENCH_LATEST) code = code_by_age(worker, own, roll.number);
    switch (roll.action) {
    case BENCH_READ: return read_one(worker, code);
    case BENCH_SCAN: return scan_one(worker, code, roll.length);
    case BENCH_MODIFY:
        answer = read_one(worker, code);
        if (answer != BENCH_OK) return answer;
        break;
    case BENCH_UPDATE:
    case BENCH_INSERT: break;
    }
    return write_one(worker, code);
}

bench_answer bench_worker_mix(bench_worker *worker)
{
    static const unsigned ops[] = {[BENCH_READ] = BENCH_OP_READ, [BENCH_UPDATE] = BENCH_OP_WRITE,
                                   [BENCH_INSERT] = BENCH_OP_WRITE, [BENCH_SCAN] = BENCH_OP_SEEK,
                                   [BENCH_MODIFY] = BENCH_OP_UPDATE};
    inserts own = {.count = 0};
    uint64_t since = bench_now_ns();
    bench_answer answer = BENCH_OK;

    while (answer == BENCH_OK && bench_worker_continues(worker, worker->done)) {
        bench_roll roll = bench_dice_roll(&worker->job->dice, worker->from + worker->done);
        unsigned op = ops[roll.action];
        uint64_t begun = since;

        answer = bench_stage_poll(worker->job->stage, worker->done);
        if (answer == BENCH_OK) answer = roll_one(worker, &own, roll);
        if (answer != BENCH_OK) break;
        since = bench_now_ns();
        bench_histogram_add(&worker->by_op[op], since - begun);
        worker->done++;
        answer = bench_pace(worker, op != BENCH_OP_WRITE,
                            op == BENCH_OP_WRITE || op == BENCH_OP_UPDATE, &since);
    }
    free(own.numbers);
    return answer;
}

bench_answer bench_mix_content(bench_stage *stage, const bench_worker *worker)
{
    const bench_job *job = worker->job;

    for (uint64_t i = 0; i < worker->done; i++) {
        bench_roll roll = bench_dice_roll(&job->dice, worker->from + i);

        if (bench_stage_poll(stage, i) != BENCH_OK) return BENCH_FAILED;
        if (roll.action == BENCH_READ || roll.action == BENCH_SCAN) continue;
        if (bench_content_mark(&stage->content, 2 * roll.number + (roll.action == BENCH_INSERT),
                               job->generation) != BENCH_OK)
            return BENCH_FAILED;
    }
    return BENCH_OK;
}
