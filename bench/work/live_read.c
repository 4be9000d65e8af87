/* SPDX-License-Identifier: Apache-2.0 */
/*
 * live_read.c: no writer deletes beside a reader. So a read must find every entry that existed
 * before the job, may find others, and must see values of a generation that has been written.
 */
#include "bench/work/live_read.h"

#include <inttypes.h>

bench_answer bench_live_check(bench_worker *worker, uint64_t code, bench_answer answer,
                              bench_bytes value)
{
    const bench_stage *stage = worker->job->stage;
    const bench_generator *data = &stage->config->generator;

    if (answer == BENCH_END) {
        worker->absent++;
        if (!bench_content_generation(&stage->content, code)) return BENCH_OK;
        return bench_fail("entry %" PRIu64 " was not found", code / 2);
    }
    if (answer != BENCH_OK ||
        bench_generator_valid(data, bench_generator_value_number(data, code), stage->content.oldest,
                              atomic_load(&worker->job->newest), value.data, value.size,
                              worker->value))
        return answer;
    return bench_fail("entry %" PRIu64 " has an unexpected value", code / 2);
}

/* A step passed over the codes from `from` up to, but not including, `to`. */
static bench_answer check_gap(const bench_content *content, uint64_t from, uint64_t to)
{
    if (from == to || (from + 1 == to && !bench_content_generation(content, from)) ||
        (from < to && bench_content_rank(content, from) == bench_content_rank(content, to)))
        return BENCH_OK;
    return bench_fail("a scan skipped or repeated entries near entry %" PRIu64, from / 2);
}

bench_answer bench_live_scan(bench_worker *worker, uint64_t code, uint64_t nexts, bool backward)
{
    const bench_stage *stage = worker->job->stage;
    const bench_generator *data = &stage->config->generator;
    const bench_bytes key = {worker->key, data->key_size};
    bench_move move = BENCH_SEEK;

    bench_generator_code_key(data, code, worker->key);
    for (uint64_t i = 0; i <= nexts; i++, move = backward ? BENCH_PREV : BENCH_NEXT) {
        bench_entry entry;
        const bench_answer answer = stage->engine->cursor_move(worker->session, move, key, &entry);
        uint64_t found = move == BENCH_PREV ? 0 : 2 * data->count;

        if (answer != BENCH_OK && answer != BENCH_END) return answer;
        if (answer == BENCH_OK &&
            (!bench_generator_code(data, entry.key.data, entry.key.size, &found) ||
             found / 2 >= data->count))
            return bench_fail("read a key that was never written");
        if ((move == BENCH_PREV ? check_gap(&stage->content, found + (answer == BENCH_OK), code)
                                : check_gap(&stage->content, code + (i > 0), found)) != BENCH_OK)
            return BENCH_FAILED;
        worker->absent += i == 0 && found != code;
        if (answer == BENCH_END) break;
        if (bench_live_check(worker, found, answer, entry.value) != BENCH_OK) return BENCH_FAILED;
        worker->steps += i < nexts;
        code = found;
    }
    return BENCH_OK;
}
