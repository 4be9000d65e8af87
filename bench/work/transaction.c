/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transaction.c: the keys are divided into --transaction_sets ranges, and a transaction increments
 * the generation of one random entry in each. Increments commute, so the final content is known,
 * and its verification finds any lost update.
 */
#include "bench/work/transaction.h"

#include <inttypes.h>

#include "bench/work/pace.h"

enum { ATTEMPTS_WITHOUT_PAUSE = 10, ATTEMPTS_MAX = 100000 };

static uint64_t choose(const bench_job *job, uint64_t index, uint64_t set)
{
    const uint64_t sets = job->stage->config->transaction_sets, size = job->draws.count / sets;

    return set * size + bench_generator_random(&job->draws, 0, index * sets + set) % size;
}

static bench_answer increment(bench_worker *worker, uint64_t number)
{
    const bench_stage *stage = worker->job->stage;
    const bench_generator *data = &stage->config->generator;
    const bench_bytes key = {worker->key, data->key_size};
    uint64_t generation = worker->job->generation;
    bench_answer answer;
    bench_bytes value;

    bench_generator_key(data, number, worker->key);
    answer = stage->engine->get(worker->session, key, &value);
    if (answer != BENCH_OK && answer != BENCH_END) return answer;
    if (answer == BENCH_OK) {
        if (value.size != data->value_size)
            return bench_fail("entry %" PRIu64 " has an unexpected value", number);
        generation = bench_generator_generation(data, number, value.data) + 1;
    }
    bench_generator_value(data, number, generation, worker->value);
    return stage->engine->put(worker->session, key, (bench_bytes){worker->value, data->value_size});
}

static bench_answer transact(bench_worker *worker, uint64_t index)
{
    const bench_stage *stage = worker->job->stage;

    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        bench_answer answer = bench_stage_poll(stage, index + attempt);

        if (answer == BENCH_OK) answer = stage->engine->transaction_begin(worker->session);
        for (uint64_t set = 0; answer == BENCH_OK && set < stage->config->transaction_sets; set++)
            answer = increment(worker, choose(worker->job, index, set));
        if (answer == BENCH_OK) answer = stage->engine->write_commit(worker->session);
        if (answer != BENCH_RETRY) return answer;
        worker->aborts++;
        if (attempt >= ATTEMPTS_WITHOUT_PAUSE) bench_sleep_ms(1);
    }
    return bench_fail("a transaction failed after %d attempts", ATTEMPTS_MAX);
}

bench_answer bench_worker_transact(bench_worker *worker)
{
    const bench_config *config = worker->job->stage->config;
    const uint64_t sets = config->transaction_sets;
    uint64_t since = bench_now_ns();

    if (sets > config->generator.count || config->generator.value_size < sizeof(uint64_t))
        return bench_fail("--num must be at least --transaction_sets, and --value_size at least 8");
    while (bench_worker_continues(worker, worker->done)) {
        if (transact(worker, worker->from + worker->done) != BENCH_OK) return BENCH_FAILED;
        bench_worker_lap(worker, &since);
        worker->done++;
        if (bench_pace(worker, sets, sets, &since) != BENCH_OK) return BENCH_FAILED;
    }
    return BENCH_OK;
}

bench_answer bench_transaction_content(bench_stage *stage, const bench_worker *worker)
{
    for (uint64_t i = 0; i < worker->done; i++) {
        if (bench_stage_poll(stage, i) != BENCH_OK) return BENCH_FAILED;
        for (uint64_t set = 0; set < stage->config->transaction_sets; set++) {
            const uint64_t code = 2 * choose(worker->job, worker->from + i, set);
            const uint64_t old = bench_content_generation(&stage->content, code);

            if (bench_content_mark(&stage->content, code, old ? old + 1 : worker->job->generation))
                return BENCH_FAILED;
        }
    }
    return BENCH_OK;
}
