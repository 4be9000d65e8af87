/* SPDX-License-Identifier: Apache-2.0 */
/*
 * head_scan.c: measures the cursor's step alone. A step can take less time than hashing a value or
 * reading the clock, so this loop does neither, and a whole scan has one latency.
 */
#include "bench/work/head_scan.h"

#include <stdlib.h>
#include <string.h>

#include "bench/measure.h"

enum { POLL_STEPS = 64 };

/* The multiplication makes the digest depend on the order of the entries. */
static inline uint64_t add_head(uint64_t digest, bench_bytes value)
{
    uint64_t head = 0;

    if (value.size >= sizeof head)
        memcpy(&head, value.data, sizeof head);
    else if (value.size > 0)
        memcpy(&head, value.data, value.size);
    return 3 * digest + head + value.size;
}

bench_answer bench_head_scan_expected(const bench_stage *stage, uint64_t *out_digest)
{
    const bench_generator *data = &stage->config->generator;
    unsigned char *value = malloc(data->value_size);

    if (!value) return bench_fail("out of memory");
    *out_digest = 0;
    for (uint64_t rank = 0; rank < bench_content_size(&stage->content); rank++) {
        const uint64_t code = bench_content_code_at(&stage->content, rank);

        bench_generator_value(data, bench_generator_value_number(data, code),
                              bench_content_generation(&stage->content, code), value);
        *out_digest = add_head(*out_digest, (bench_bytes){value, data->value_size});
    }
    free(value);
    return BENCH_OK;
}

static bench_answer scan_once(bench_worker *worker)
{
    const bench_stage *stage = worker->job->stage;
    bench_answer answer = stage->engine->cursor_open(worker->session);
    uint64_t steps = 0, digest = 0;
    bench_entry entry;

    if (answer != BENCH_OK) return answer;
    for (bench_move move = BENCH_FIRST; answer == BENCH_OK; move = BENCH_NEXT) {
        answer = stage->engine->cursor_move(worker->session, move, (bench_bytes){0}, &entry);
        if (answer != BENCH_OK) break;
        digest = add_head(digest, entry.value);
        if (++steps % POLL_STEPS == 0) answer = bench_stage_poll(stage, steps);
    }
    stage->engine->cursor_close(worker->session);
    if (answer != BENCH_END) return answer;
    if (steps != bench_content_size(&stage->content) || digest != worker->job->scan_digest)
        return bench_fail("a full scan did not return the data that was written");
    worker->done += steps;
    worker->digest = digest;
    return bench_stage_poll(stage, 0);
}

bench_answer bench_worker_scan_heads(bench_worker *worker)
{
    uint64_t since = bench_now_ns();

    do {
        if (scan_once(worker) != BENCH_OK) return BENCH_FAILED;
        bench_worker_lap(worker, &since);
        atomic_store_explicit(&worker->published, worker->done, memory_order_relaxed);
    } while (worker->job->duration_s && !atomic_load(&worker->job->stop));
    return BENCH_OK;
}
