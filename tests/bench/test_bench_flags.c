/* SPDX-License-Identifier: Apache-2.0 */
/* test_bench_flags.c: the parsers of the command line and the manifest, also on mutated input. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "bench/dice.h"
#include "bench/driver/bench_flags.h"
#include "bench/driver/ownership.h"
#include "tests/lib/suite.h"

enum { ROUNDS = 5000, WORDS = 3, WORD_SIZE = 128 };

static const bench_engine engine = {.name = "sdb"};
static const bench_engine_place places[] = {{"sdb", &engine}, {"absent", NULL}};
static const bench_program program = {.name = "test", .engines = places, .engine_count = 2};
static bench_flags flags;

#define PARSE(...) bench_flags_parse(&program, (const char *const[]){__VA_ARGS__, NULL}, &flags)

static size_t random_below(uint64_t *state, size_t limit)
{
    return bench_generator_random(&(bench_generator){.seed = 1}, 0, ++*state) % limit;
}

static void mutate(uint64_t *state, const char *text, char out[WORD_SIZE])
{
    static const char bytes[] = "-=,0199KGe.*[%_ \n\xff";

    (void)snprintf(out, WORD_SIZE, "%s", text);
    for (size_t left = random_below(state, 3); left > 0; left--) {
        char *at = out + random_below(state, strlen(out) + 1);
        const size_t count = random_below(state, 4) ? 1 : 40;

        memmove(at + count, at, strlen(at) + 1);
        memset(at, bytes[random_below(state, sizeof bytes)], count);
    }
}

START_TEST(gflags_spellings_are_accepted)
{
    ck_assert(!PARSE("-num", "70", "--value-size=4K", "--sync", "--nosync", "--histogram=true",
                     "--reads", "-1", "--key_dist_b", "-0.5"));
    ck_assert_uint_eq(flags.config.reads, 70);
    ck_assert_uint_eq(flags.config.generator.value_size, 4096);
    ck_assert_int_eq(flags.config.durability, BENCH_DURABILITY_NONE);
    ck_assert_double_eq(flags.config.graph.key_dist_b, -0.5);
    ck_assert(flags.histogram);
}
END_TEST

START_TEST(equal_memory_covers_the_memtables)
{
    bench_setup setup = {.cache_bytes = 600, .writes = true};

    ck_assert_uint_eq(bench_memory_divide(&setup).cache_bytes, 600);
    setup.equal_memory = true;
    ck_assert_uint_eq(bench_memory_divide(&setup).memtable_bytes, 100);
    ck_assert_uint_eq(bench_memory_divide(&setup).cache_bytes, 400);
    setup.writes = false;
    ck_assert_uint_eq(bench_memory_divide(&setup).cache_bytes, 600);
    ck_assert(!PARSE("--equal_memory", "--benchmarks=readrandom,stats"));
    ck_assert(!flags.config.has_writes);
    ck_assert(!PARSE("--equal_memory", "--cache_mb=4", "--write_buffer_size=1M"));
    ck_assert(flags.config.has_writes);
    ck_assert(PARSE("--equal_memory", "--cache_mb=4", "--write_buffer_size=2M"));
}
END_TEST

START_TEST(mixgraph_follows_its_flags)
{
    unsigned actions[BENCH_MODIFY + 1] = {0}, hottest = 0;
    const bench_mix unused = {0};
    bench_dice dice;

    ck_assert(!PARSE("--mix_get_ratio=5", "--mix_put_ratio=3", "--mix_seek_ratio=2", "--seed=1",
                     "--mix_max_scan_len=50", "--key_dist_a=0.1", "--key_dist_b=0.2"));
    bench_dice_init(&dice, &unused, &flags.config.generator, &(bench_order){0});
    dice.graph = &flags.config.graph;
    for (unsigned i = 0; i < ROUNDS; i++) {
        const bench_roll roll = bench_dice_roll(&dice, i);

        actions[roll.action]++;
        hottest += roll.number == bench_order_at(&dice.scattered, 0);
        if (roll.action == BENCH_SCAN) ck_assert(roll.length >= 1 && roll.length <= 50);
    }
    ck_assert_double_eq_tol(actions[BENCH_UPDATE] / (double)ROUNDS, 0.3, 0.02);
    ck_assert_double_eq_tol(actions[BENCH_SCAN] / (double)ROUNDS, 0.2, 0.02);
    ck_assert_double_eq_tol(hottest / (double)ROUNDS, 0.1, 0.02);
}
END_TEST

START_TEST(foreign_flags_are_noted_or_refused)
{
    ck_assert(!PARSE("--noparanoid_checks", "--num_column_families=1", "--simulate_hdd=false"));
    for (size_t i = 0; i < 3; i++) ck_assert(flags.given[i].lacks_counterpart);
    ck_assert(!PARSE("--new=1", "--nonew", "--undefok=old,new"));
    ck_assert(PARSE("--new=1", "--undefok=newer"));
    ck_assert(PARSE("--nonum"));
    ck_assert(PARSE("--num_column_families=2", "--undefok=num_column_families"));
    ck_assert_ptr_nonnull(strstr(bench_errmsg(), "only --num_column_families=1"));
}
END_TEST

START_TEST(key_ranges_follow_their_weights)
{
    const bench_mix unused = {0};
    unsigned hottest = 0;
    bench_dice dice;

    /* The weights are 1/2, 1/4 and so on. */
    ck_assert(!PARSE("--num=1000", "--keyrange_num=10", "--keyrange_dist_a=1", "--seed=1",
                     "--keyrange_dist_b=-0.693"));
    bench_dice_init(&dice, &unused, &flags.config.generator, &(bench_order){0});
    bench_dice_use_graph(&dice, &flags.config.graph);
    for (unsigned i = 0; i < ROUNDS; i++)
        hottest += bench_dice_roll(&dice, i).number / 100 == bench_order_at(&dice.range_order, 0);
    ck_assert_double_eq_tol(hottest / (double)ROUNDS, 0.5, 0.02);
    flags.config.graph.keyrange_b = 1e9;
    ck_assert(!bench_graph_has_ranges(&flags.config.graph, &flags.config.generator));
}
END_TEST

static bool is_valid(const bench_generator *data)
{
    return data->key_size >= BENCH_KEY_MIN && data->key_size <= BENCH_KEY_MAX &&
           data->value_size >= BENCH_VALUE_MIN && data->value_size <= BENCH_VALUE_MAX &&
           data->count >= 1 && data->count <= bench_generator_limit(data->key_size) &&
           data->random_percent <= 100;
}

START_TEST(mutated_flags_are_refused_or_valid)
{
    static const char *const seeds[] = {
        "--num=100", "-key_size", "16", "--value_size=1K", "--engine=sdb,absent", "--nosync",
        "--benchmarks=fillseq,,stats", "--compression_ratio=0.1", "--threads=4", "--db=x",
        "--open_files=-1", "--cache_policy=lru", "--cache_mb=8", "--label=a", "--writes=-1", "",
        "--undefok=a,,b", "--noa", "--no", "--num_multi_db=0", "--cache_size=-1", "--sine_a=2",
        "--mmap_read=1", "--equal_memory", "--write_seconds=1"};
    unsigned accepted = 0;
    uint64_t state = 0;

    for (unsigned round = 0; round < ROUNDS; round++) {
        char words[WORDS][WORD_SIZE];

        for (size_t i = 0; i < WORDS; i++)
            mutate(&state, seeds[random_below(&state, sizeof seeds / sizeof *seeds)], words[i]);
        if (PARSE(words[0], words[1], words[2]) != BENCH_OK) continue;
        accepted++;
        ck_assert_msg(is_valid(&flags.config.generator) && flags.config.threads >= 1 &&
                          flags.engine_count >= 1 && flags.workload_count >= 1,
                      "%s %s %s", words[0], words[1], words[2]);
    }
    ck_assert(accepted > 0 && accepted < ROUNDS);
}
END_TEST

START_TEST(mutated_manifest_is_refused_or_valid)
{
    unsigned accepted = 0;
    uint64_t state = 0;

    for (unsigned round = 0; round < ROUNDS; round++) {
        char text[WORD_SIZE];
        bench_generator data;
        bench_codec codec;

        mutate(&state, "sdb benchmark database 1\n1 1000 16 100 50 0\n", text);
        if (!bench_manifest_parse(text, &data, &codec)) continue;
        accepted++;
        ck_assert_msg(is_valid(&data) && codec <= BENCH_CODEC_LZ4, "%s", text);
    }
    ck_assert(accepted > 0 && accepted < ROUNDS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bench/flags");
    TCase *cases = tcase_create("parsers");

    tcase_add_test(cases, gflags_spellings_are_accepted);
    tcase_add_test(cases, equal_memory_covers_the_memtables);
    tcase_add_test(cases, mixgraph_follows_its_flags);
    tcase_add_test(cases, foreign_flags_are_noted_or_refused);
    tcase_add_test(cases, key_ranges_follow_their_weights);
    tcase_add_test(cases, mutated_flags_are_refused_or_valid);
    tcase_add_test(cases, mutated_manifest_is_refused_or_valid);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
