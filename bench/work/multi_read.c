/* SPDX-License-Identifier: Apache-2.0 */
/* multi_read.c: see multi_read.h. */
#include "bench/work/multi_read.h"

#include <stdlib.h>
#include <string.h>

#include "bench/work/pace.h"

enum { BATCH_KEYS_MAX = 65536 };

struct batch {
    uint64_t *codes;
    unsigned char *key_bytes;
    bench_bytes *keys, *values;
    bench_answer *answers;
};

static bench_answer read_batch(bench_worker *worker, const struct batch *b, size_t count)
{
    const bench_stage *stage = worker->job->stage;
    const bench_generator *generator = &stage->config->generator;
    bench_answer answer = BENCH_OK;

    for (size_t i = 0; i < count && answer == BENCH_OK; i++) {
        unsigned char *key = b->key_bytes + i * generator->key_size;

        b->codes[i] = bench_job_draw(worker->job, worker->from + worker->done + i);
        bench_generator_code_key(generator, b->codes[i], key);
        b->keys[i] = (bench_bytes){key, generator->key_size};
        answer = bench_stage_poll(stage, worker->done + i);
    }
    if (answer == BENCH_OK)
        answer = stage->engine->get_many(worker->session, b->keys, count, b->values, b->answers);
    if (answer != BENCH_OK) return answer;
    for (size_t i = 0; i < count && answer == BENCH_OK; i++) {
        memcpy(worker->key, b->keys[i].data, generator->key_size);
        answer = bench_worker_check(worker, b->codes[i], b->answers[i], b->values[i]);
    }
    stage->engine->read_end(worker->session);
    return answer;
}

static bench_answer read_batches(bench_worker *worker, const struct batch *b, size_t size)
{
    uint64_t since = bench_now_ns();
    bench_answer answer = BENCH_OK;

    while (answer == BENCH_OK && bench_worker_continues(worker, worker->done)) {
        const uint64_t left = worker->quota - worker->done;
        const size_t count = left < size ? (size_t)left : size;

        answer = read_batch(worker, b, count);
        worker->done += count;
        bench_worker_lap(worker, &since);
        if (answer == BENCH_OK) answer = bench_pace(worker, count, 0, &since);
    }
    return answer;
}

bench_answer bench_worker_read_many(bench_worker *worker)
{
    const bench_config *config = worker->job->stage->config;
    const size_t size = config->batch < BATCH_KEYS_MAX ? (size_t)config->batch : BATCH_KEYS_MAX;
    const struct batch b = {calloc(size, sizeof *b.codes), calloc(size, config->generator.key_size),
                            calloc(size, sizeof *b.keys), calloc(size, sizeof *b.values),
                            calloc(size, sizeof *b.answers)};
    const bench_answer answer = b.codes && b.key_bytes && b.keys && b.values && b.answers
                                    ? read_batches(worker, &b, size)
                                    : bench_fail("out of memory");

    free(b.codes);
    free(b.key_bytes);
    free(b.keys);
    free(b.values);
    free(b.answers);
    return answer;
}
