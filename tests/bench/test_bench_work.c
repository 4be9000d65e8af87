/* SPDX-License-Identifier: Apache-2.0 */
/* test_bench_work.c: the model of the database, the checks of a scan, and the rate limits. */
#include <check.h>
#include <math.h>

#include "bench/work/live_read.h"
#include "bench/work/pace.h"
#include "tests/lib/suite.h"

enum { CODES = 10000, SIZE = 16 };

static bool agrees(const bench_content *content, const uint64_t generations[CODES])
{
    uint64_t rank = 0;

    for (uint64_t code = 0; code < CODES; code++)
        if (bench_content_generation(content, code) != generations[code] ||
            bench_content_rank(content, code) != rank ||
            (generations[code] && bench_content_code_at(content, rank++) != code))
            return false;
    return rank == bench_content_size(content);
}

START_TEST(content_agrees_with_an_array)
{
    const bench_generator random = {.seed = 1, .count = CODES};
    uint64_t generations[CODES] = {0};
    bench_content content = {0};

    bench_content_reset(&content, CODES / 2, (uint64_t)_i);
    for (size_t code = 0; code < CODES; code += 2) generations[code] = (uint64_t)_i;
    for (uint64_t i = 0; i <= 2048; i++) {
        const uint64_t code = bench_generator_draw(&random, i);

        if ((i & (i - 1)) == 0)
            ck_assert(bench_content_index(&content) == BENCH_OK && agrees(&content, generations));
        generations[code] = i % 3;
        ck_assert(bench_content_mark(&content, code, i % 3) == BENCH_OK);
    }
    bench_content_reset(&content, 0, 0);
}
END_TEST

static const bench_config config = {
    .generator = {.count = 4, .key_size = SIZE, .value_size = SIZE}};
static const char *scripted_codes;

static bench_answer scripted_move(bench_session *session, bench_move move, bench_bytes sought,
                                  bench_entry *out_entry)
{
    static unsigned char key[SIZE], value[SIZE];

    (void)session, (void)move, (void)sought;
    if (!*scripted_codes) return BENCH_END;
    bench_generator_digest(&config.generator, (uint64_t)(*scripted_codes++ - '0'), 1, key, value);
    *out_entry = (bench_entry){{key, SIZE}, {value, SIZE}};
    return BENCH_OK;
}

/* Seeks to 2 in a database of the codes 0, 2, 4 and 6, and lets the cursor return `codes`. */
static bool accepts(const char *codes, bool backward)
{
    static const bench_engine engine = {.cursor_move = scripted_move};
    unsigned char key[SIZE], value[SIZE];
    bench_stage stage = {.config = &config, .engine = &engine};
    bench_job job = {.stage = &stage, .newest = 1};
    bench_worker worker = {.job = &job, .key = key, .value = value};

    bench_content_reset(&stage.content, 4, 1);
    scripted_codes = codes;
    return bench_live_scan(&worker, 2, 9, backward) == BENCH_OK;
}

START_TEST(scan_may_find_new_entries_but_miss_none)
{
    static const char *const wrong[] = {"", "2", "46", "26", "24", "2246", "220", "0246", "2468"};

    ck_assert(accepts("246", false) && accepts("23467", false) && accepts("20", true));
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        ck_assert_msg(!accepts(wrong[i], false) && !accepts(wrong[i], true), "%s", wrong[i]);
}
END_TEST

START_TEST(rate_limit_adds_costs_and_bounds_bursts)
{
    const bench_sine sine = {.a = 300, .b = M_PI / 2, .d = 100, .noise = 0.5};
    atomic_ullong due_ns = 0;

    ck_assert_uint_eq(bench_pace_book(&due_ns, 5, 1000), 1000);
    ck_assert_uint_eq(bench_pace_book(&due_ns, 1500, 1000), 2000);
    ck_assert_uint_eq(bench_pace_book(&due_ns, 900000000, 1000), 800001000);
    ck_assert_double_eq_tol(bench_sine_rate(&sine, 1000, 1), 500, 1e-6);
    ck_assert_double_eq(bench_sine_rate(&sine, 3000, 0), 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bench/work");
    TCase *cases = tcase_create("work");

    tcase_add_loop_test(cases, content_agrees_with_an_array, 0, 2);
    tcase_add_test(cases, scan_may_find_new_entries_but_miss_none);
    tcase_add_test(cases, rate_limit_adds_costs_and_bounds_bursts);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
