/* SPDX-License-Identifier: Apache-2.0 */
/*
 * content.c: the model of the database. Its time and memory follow the entries that were written,
 * because a timed fill writes only a small part of a large --num.
 */
#include "bench/work/content.h"

#include <assert.h>
#include <stdlib.h>

enum { FIRST_SLOTS = 64, ARRAY_FACTOR = 16 };

static uint64_t slot_of(const bench_marks *marks, uint64_t number)
{
    const uint64_t hash = number * UINT64_C(0x9e3779b97f4a7c15);
    uint64_t slot = (hash ^ hash >> 32) & (marks->slots - 1);

    if (!marks->numbers) return number;
    while (marks->values[slot] && marks->numbers[slot] != number)
        slot = (slot + 1) & (marks->slots - 1);
    return slot;
}

static uint64_t number_in(const bench_marks *marks, uint64_t slot)
{
    return marks->numbers ? marks->numbers[slot] : slot;
}

static void marks_put(bench_marks *marks, uint64_t number, uint32_t value)
{
    const uint64_t slot = slot_of(marks, number);

    marks->used += marks->values[slot] == 0;
    marks->values[slot] = value;
    if (marks->numbers) marks->numbers[slot] = number;
}

static void marks_free(const bench_marks *marks)
{
    free(marks->numbers);
    free(marks->values);
}

static bool marks_reserve(bench_marks *marks, uint64_t total)
{
    const uint64_t slots = marks->slots ? 2 * marks->slots : FIRST_SLOTS;
    const bool is_array = slots > total / ARRAY_FACTOR;
    bench_marks grown = {.slots = is_array ? total : slots};

    if (marks->slots == total || marks->used < marks->slots / 2) return true;
    grown.values = calloc(grown.slots, sizeof *grown.values);
    if (!is_array) grown.numbers = calloc(grown.slots, sizeof *grown.numbers);
    if (!grown.values || (!is_array && !grown.numbers)) {
        marks_free(&grown);
        return false;
    }
    for (uint64_t i = 0; i < marks->slots; i++)
        if (marks->values[i]) marks_put(&grown, number_in(marks, i), marks->values[i]);
    marks_free(marks);
    *marks = grown;
    return true;
}

void bench_content_reset(bench_content *content, uint64_t total, uint64_t generation)
{
    marks_free(&content->marks[0]);
    marks_free(&content->marks[1]);
    free(content->codes);
    *content = (bench_content){.order = content->order, .is_timed = content->is_timed,
                               .total = total, .count = {generation ? total : 0},
                               .base = generation, .oldest = generation, .newest = generation};
}

uint64_t bench_content_size(const bench_content *content)
{
    return content->count[0] + content->count[1];
}

bool bench_content_is_full(const bench_content *content)
{
    return content->count[0] == content->total && content->count[1] == 0;
}

uint64_t bench_content_generation(const bench_content *content, uint64_t code)
{
    const bench_marks *marks = &content->marks[code % 2];
    uint32_t value;

    assert(code / 2 < content->total);
    value = marks->slots ? marks->values[slot_of(marks, code / 2)] : 0;
    if (value) return value - 1;
    return code % 2 ? 0 : content->base;
}

bench_answer bench_content_mark(bench_content *content, uint64_t code, uint64_t generation)
{
    const bool existed = bench_content_generation(content, code) != 0;

    if (generation > BENCH_GENERATION_MAX)
        return bench_fail("a key was overwritten more than %d times", BENCH_GENERATION_MAX);
    if (!marks_reserve(&content->marks[code % 2], content->total))
        return bench_fail("out of memory");
    marks_put(&content->marks[code % 2], code / 2, (uint32_t)generation + 1);
    content->count[code % 2] -= existed;
    content->count[code % 2] += generation != 0;
    if (generation > content->newest) content->newest = generation;
    free(content->codes);
    content->codes = NULL;
    return BENCH_OK;
}

static int compare_codes(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

bench_answer bench_content_index(bench_content *content)
{
    const uint64_t size = bench_content_size(content);
    uint64_t count = 0;

    if (content->codes || size == 0 || bench_content_is_full(content)) return BENCH_OK;
    content->codes = calloc(size, sizeof *content->codes);
    if (!content->codes) return bench_fail("out of memory");
    if (content->base || content->marks[0].slots == content->total) {
        for (uint64_t code = 0; code < 2 * content->total; code++)
            if (bench_content_generation(content, code)) content->codes[count++] = code;
    } else {
        for (unsigned odd = 0; odd < 2; odd++) {
            const bench_marks *marks = &content->marks[odd];

            for (uint64_t i = 0; i < marks->slots; i++)
                if (marks->values[i] > 1) content->codes[count++] = 2 * number_in(marks, i) + odd;
        }
        qsort(content->codes, count, sizeof *content->codes, compare_codes);
    }
    assert(count == size);
    return BENCH_OK;
}

uint64_t bench_content_rank(const bench_content *content, uint64_t code)
{
    uint64_t low = 0, high = bench_content_size(content);

    if (bench_content_is_full(content)) return (code + 1) / 2;
    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;

        if (bench_content_code_at(content, middle) < code)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint64_t bench_content_code_at(const bench_content *content, uint64_t rank)
{
    assert(rank < bench_content_size(content));
    assert(content->codes || bench_content_is_full(content));
    return content->codes ? content->codes[rank] : 2 * rank;
}
