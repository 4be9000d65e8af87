/* SPDX-License-Identifier: Apache-2.0 */
/* vector_kernels.c: kernels, dates and hash tables against their definitions. */
#include "engine/batch/group_table.h"
#include "engine/batch/join_index.h"
#include "engine/batch/memory_pool.h"
#include "engine/batch/vector_keys.h"
#include "sql-lite-frontend/func/round_real.h"
#include "tests/engine/batch/vector_tests.h"

/* Dense selections reach the SIMD loops, and sparse ones the portable loops. */
static struct selection random_selection(uint64_t *random, uint16_t *rows)
{
    const uint64_t end = random_below(random, VECTOR_ROWS + 1), percent = random_below(random, 200);
    unsigned count = 0;

    for (uint16_t i = 0; i < end; i++)
        if (random_below(random, 100) < percent) rows[count++] = i;
    return (struct selection){rows, count};
}

static int64_t random_int(uint64_t *random)
{
    static const int64_t extremes[] = {INT64_MIN, INT64_MAX, INT64_C(1) << 53, -1};

    return random_below(random, 8) ? (int64_t)random_below(random, 20) - 10
                                   : extremes[random_below(random, 4)];
}

static void expect_selected(const bool *passes, struct selection s, const uint16_t *out,
                            unsigned count)
{
    unsigned at = 0;

    for (unsigned i = 0; i < s.count; i++)
        if (passes[s.rows[i]] && (at == count || out[at++] != s.rows[i]))
            ck_abort_msg("position %u is missing", s.rows[i]);
    if (at != count) ck_abort_msg("%u positions instead of %u", count, at);
}

static void check_selects(uint64_t *random, const int64_t *a, const int64_t *b, const double *reals,
                          struct selection s)
{
    const struct int_range range = {random_int(random), random_int(random)};
    const struct real_range bounds = {(double)range.low, (double)range.high};
    const unsigned accept = 1 + (unsigned)random_below(random, ACCEPT_ALL - 1);
    uint16_t out[VECTOR_ROWS];
    bool passes[VECTOR_ROWS];

    for (unsigned i = 0; i < VECTOR_ROWS; i++) passes[i] = a[i] >= range.low && a[i] <= range.high;
    expect_selected(passes, s, out, sdb__select_int_range(a, range, s, out));
    for (unsigned i = 0; i < VECTOR_ROWS; i++)
        passes[i] = reals[i] >= bounds.low && reals[i] <= bounds.high;
    expect_selected(passes, s, out, sdb__select_real_range(reals, bounds, s, out));
    for (unsigned i = 0; i < VECTOR_ROWS; i++)
        passes[i] =
            accept & (a[i] < b[i] ? ACCEPT_LESS : a[i] > b[i] ? ACCEPT_GREATER : ACCEPT_EQUAL);
    expect_selected(passes, s, out, sdb__select_ints(a, b, accept, s, out));
}

START_TEST(kernels_match_their_definitions)
{
    static int64_t a[VECTOR_ROWS], b[VECTOR_ROWS];
    static double reals[VECTOR_ROWS], products[VECTOR_ROWS];
    uint64_t random = suite_seed("kernels_match_their_definitions", 1);
    uint8_t is_whole[VECTOR_ROWS];
    uint16_t rows[VECTOR_ROWS];

    for (unsigned round = suite_count(200, 20000); round; round--) {
        const struct selection s = random_selection(&random, rows);
        bool is_plain;

        for (unsigned i = 0; i < VECTOR_ROWS; i++) {
            a[i] = random_int(&random);
            b[i] = random_int(&random);
            reals[i] = (double)(round % 2 ? a[i] : a[i] % 100) / 2;
        }
        check_selects(&random, a, b, reals, s);
        sdb__mark_whole(reals, s, is_whole);
        is_plain = sdb__compute_reals(ARITHMETIC_MUL, reals, reals, s, products);
        for (const uint16_t *row = rows; row < rows + s.count; row++)
            if (is_whole[*row] != vector_is_whole(reals[*row]) ||
                products[*row] != reals[*row] * reals[*row] ||
                (is_plain && products[*row] >= VECTOR_EXACT_LIMIT))
                ck_abort_msg("wrong result for %g", reals[*row]);
    }
}
END_TEST

START_TEST(sums_lose_nothing_to_cancellation)
{
    static double reals[VECTOR_ROWS];
    struct real_sum sum = {0, 0};

    for (unsigned i = 0; i < 999; i++) reals[i] = i % 3 == 0 ? 1e100 : i % 3 == 1 ? 0.5 : -1e100;
    sdb__sum_reals(reals, (struct selection){sdb__vector_all, 999}, &sum);
    ck_assert(real_sum_value(sum) == 166.5);
}
END_TEST

START_TEST(dates_round_trip_in_text_order)
{
    uint8_t text[VECTOR_DATE_SIZE], previous[VECTOR_DATE_SIZE] = {0};
    int64_t parsed;

    for (int64_t days = VECTOR_DATE_MIN; days <= VECTOR_DATE_MAX; days += suite_count(97, 1)) {
        sdb__vector_date_format(days, text);
        if (!sdb__vector_date_parse(text, sizeof text, &parsed) || parsed != days ||
            memcmp(previous, text, sizeof text) >= 0)
            ck_abort_msg("day %lld is %.10s", (long long)days, text);
        memcpy(previous, text, sizeof text);
    }
    sdb__vector_date_format(VECTOR_DATE_MAX, text);
    ck_assert_mem_eq(text, "9999-12-31", sizeof text);
    ck_assert(!sdb__vector_date_parse((const uint8_t *)"1900-02-29", sizeof text, &parsed));
}
END_TEST

static int64_t key_of(const struct vector *v, uint8_t collation)
{
    static struct vector_keys keys;
    int64_t key;

    keys = (struct vector_keys){.texts.allocator = &sdb__mem_default};
    MUST(sdb__vector_keys(v, (struct selection){sdb__vector_all, 1},
                          (struct key_rule){AFFINITY_NONE, collation, false}, &keys));
    key = keys.keys[0];
    sdb__arena_done(&keys.texts);
    sdb__buffer_done(&sdb__mem_default, &keys.collated);
    return key;
}

/* An element and its text have the same key. A damaged text parses only if it is written so. */
static void check_coded_text(enum vector_type type, unsigned scale, int64_t n, uint64_t *random)
{
    uint8_t text[VECTOR_TEXT_MAX], again[VECTOR_TEXT_MAX];
    const size_t size = sdb__vector_format(type, scale, n, text);
    const struct value value = value_text(text, size);
    const struct vector coded = {.type = (uint8_t)type, .scale = (uint8_t)scale, .ints = &n};
    const struct vector plain = {.type = VECTOR_TEXT, .values = &value};
    const size_t cut = random_below(random, 4) ? size : random_below(random, size);
    int64_t parsed;

    if (!sdb__vector_parse(type, scale, text, size, &parsed) || parsed != n)
        ck_abort_msg("%lld at scale %u is %.*s", (long long)n, scale, (int)size, text);
    for (int collation = ORDERED_BYTES; collation <= ORDERED_TIMESTAMP; collation++)
        if (key_of(&coded, (uint8_t)collation) != key_of(&plain, (uint8_t)collation))
            ck_abort_msg("%.*s has two keys in collation %d", (int)size, text, collation);
    text[random_below(random, size)] = (uint8_t)"0019-.+: e"[random_below(random, 10)];
    for (uint32_t forms = sdb__vector_forms(type, text, cut, &parsed); forms; forms &= forms - 1)
        if (sdb__vector_format(type, (unsigned)__builtin_ctz(forms), parsed, again) != cut ||
            memcmp(text, again, cut) != 0)
            ck_abort_msg("%.*s does not round-trip", (int)cut, text);
}

START_TEST(timestamps_and_decimals_round_trip)
{
    const uint64_t span = (uint64_t)(VECTOR_TIMESTAMP_MAX - VECTOR_TIMESTAMP_MIN);
    uint64_t random = suite_seed("timestamps_and_decimals_round_trip", 1);

    for (unsigned i = 0; i < suite_count(5000, 1000000); i++) {
        const unsigned form = i % 16, style = form % TIMESTAMP_ZONED;
        const unsigned digits = style && style != TIMESTAMP_GROUPED ? style : i / 16 % 7;
        const int64_t unit = sdb__powers_of_ten[6 - digits];
        const int64_t number = (int64_t)random_below(&random, UINT64_MAX) >> i / 19 % 64;

        check_coded_text(VECTOR_TIMESTAMP, form,
                         VECTOR_TIMESTAMP_MIN + (int64_t)random_below(&random, span) / unit * unit,
                         &random);
        check_coded_text(VECTOR_DECIMAL, i % 19, i % 5 ? number : random_int(&random), &random);
    }
}
END_TEST

/* The C library prints the exact value, and takes only exact ties to even. */
START_TEST(rounding_agrees_with_printing)
{
    uint64_t random = suite_seed("rounding_agrees_with_printing", 1);

    for (unsigned i = 0; i < suite_count(20000, 5000000); i++) {
        const int places = 1 + (int)(i % 6);
        const double near_tie = ((double)random_below(&random, 200000) - 99999.5) / pow(10, places);
        const double r = i % 5 ? near_tie : near_tie * 1.0001;
        const bool is_tie = fabs(fmod(ldexp(r, places + 1), 2)) == 1;
        double rounded = 0;
        char text[64];

        (void)snprintf(text, sizeof text, "%.*f", places, is_tie ? nextafter(r, 2 * r) : r);
        if (!round_to_places(r, places, &rounded) || rounded != strtod(text, NULL))
            ck_abort_msg("%.17g to %d places is %.17g", r, places, rounded);
    }
}
END_TEST

START_TEST(integer_kernels_match_their_definitions)
{
    uint64_t random = suite_seed("integer_kernels_match_their_definitions", 1);
    int64_t a[VECTOR_ROWS], b[VECTOR_ROWS], out[VECTOR_ROWS];
    uint16_t rows[VECTOR_ROWS];

    for (unsigned round = 0; round < suite_count(400, 40000); round++) {
        const struct selection s = random_selection(&random, rows);
        const enum arithmetic op = (enum arithmetic)(round % 3);
        const unsigned shift = round % 2 ? 31 + round % 3 : round % 8;
        bool fits = true, is_right = true, was_computed;

        for (unsigned i = 0; i < VECTOR_ROWS; i++) {
            a[i] = (int64_t)random_next(&random) >> shift;
            b[i] = (int64_t)random_next(&random) >> (shift + i % 2);
        }
        was_computed = sdb__compute_ints(op, a, b, s, out);
        for (unsigned i = 0; i < s.count; i++) {
            const int64_t x = a[rows[i]], y = b[rows[i]], divisor = (y & INT64_MAX) / 2 + 1;
            int64_t want;

            fits &= !(op == ARITHMETIC_ADD   ? __builtin_add_overflow(x, y, &want)
                      : op == ARITHMETIC_SUB ? __builtin_sub_overflow(x, y, &want)
                                             : __builtin_mul_overflow(x, y, &want));
            is_right &= !was_computed || out[rows[i]] == want;
            is_right &= floor_divide(x, divisor_of(divisor)) == x / divisor - (x % divisor < 0);
        }
        if (fits != was_computed || !is_right) ck_abort_msg("round %u differs", round);
    }
}
END_TEST

START_TEST(equal_decimals_have_equal_keys)
{
    static const char *const texts[] = {"12.5", "+12.50", "1250e-2", "012.5000000000000000000000"};
    const struct vector coded = {.type = VECTOR_DECIMAL, .scale = 3, .ints = &(int64_t){12500}};
    const struct value value = value_text(texts[_i], strlen(texts[_i]));

    ck_assert_int_eq(key_of(&coded, ORDERED_DECIMAL),
                     key_of(&(struct vector){.type = VECTOR_TEXT, .values = &value},
                            ORDERED_DECIMAL));
}
END_TEST

/* _i chooses keys for the bitmap, or for the hash table. */
START_TEST(a_join_index_lists_the_rows_of_each_key_in_order)
{
    enum { COUNT = 300 };
    const int64_t spread = _i ? INT64_C(1) << 50 : 3;
    uint64_t random = suite_seed("a_join_index_lists_the_rows_of_each_key_in_order", 1);
    struct memory_pool pool;
    struct join_index index;
    int64_t keys[COUNT];

    for (unsigned i = 0; i < COUNT; i++)
        keys[i] = ((int64_t)random_below(&random, 200) - 100) * spread;
    sdb__memory_pool_init(&pool, &sdb__mem_default, UINT64_MAX);
    OK(sdb__join_index_build(&index, &pool.allocator, keys, COUNT));
    OK(sdb__join_index_list(&index, &pool.allocator, NULL));
    ck_assert_int_eq(index.words == NULL, _i);
    for (int64_t key = -110 * spread; key < 110 * spread; key += spread) {
        uint32_t number = 0, at = 0, end = 0;
        uint16_t row;

        if (sdb__join_index_find(&index, &key, (struct selection){sdb__vector_all, 1}, &row,
                                 &number)) {
            at = index.starts[number];
            end = index.starts[number + 1];
        }
        for (uint32_t i = 0; i < COUNT; i++)
            if (keys[i] == key && (at == end || index.rows[at++] != i))
                ck_abort_msg("row %u is missing", i);
        if (at != end) ck_abort_msg("key %lld has too many rows", (long long)key);
    }
    sdb__memory_pool_done(&pool);
}
END_TEST

static sdb_status add_counts(const void *context, struct arena *arena, uint8_t *into,
                             const uint8_t *from)
{
    (void)context;
    (void)arena;
    *(int64_t *)(void *)into += *(const int64_t *)(const void *)from;
    return SDB_OK;
}

/* Counts rising keys with random gaps, which fall back to 0 once if the table is to be hashed. */
static void count_keys(struct group_table *table, uint64_t *random, bool is_hashed, int64_t *counts,
                       int64_t end)
{
    int64_t keys[VECTOR_ROWS], key = is_hashed ? end / 2 : 0;
    const struct vector v = {.type = VECTOR_INT, .ints = keys};
    uint32_t numbers[VECTOR_ROWS];

    while (key < end) {
        unsigned count = 0;

        for (; count < VECTOR_ROWS && key < end; key += (int64_t)random_below(random, 3))
            keys[count++] = key;
        MUST(sdb__group_table_find(
            table, &(struct group_rows){&v, 1, {sdb__vector_all, count}, 0, NULL, NULL}, numbers));
        for (unsigned i = 0; i < count; i++) {
            ++*(int64_t *)(void *)group_state(&table->layout, group_at(table, numbers[i]));
            counts[keys[i]]++;
        }
        if (!is_hashed || key < end) continue;
        key = 0;
        is_hashed = false;
    }
}

static void take_counts(const struct group_table *table, int64_t *counts)
{
    for (uint32_t i = 0; i < table->count; i++) {
        struct group_record *group = group_at(table, i);

        if (group->rank == GROUP_MERGED) continue;
        if (counts[group->values->i] != *(int64_t *)(void *)group_state(&table->layout, group))
            ck_abort_msg("key %lld has a wrong count", (long long)group->values->i);
        counts[group->values->i] = 0;
    }
}

/* With _i, one table is hashed, and the others must follow. */
START_TEST(merged_group_tables_have_each_key_once)
{
    enum { TABLES = 3, KEYS = 110000, RANGE_BITS = 29 };
    static int64_t counts[KEYS];
    static const uint8_t collation = ORDERED_BYTES;
    const struct group_layout layout = {1, 1, &collation, sizeof(int64_t), false};
    uint64_t random = suite_seed("merged_group_tables_have_each_key_once", 1);
    const struct group_combiner combiner = {add_counts, NULL};
    struct group_table tables[TABLES], merged;
    struct memory_pool pool;

    sdb__memory_pool_init(&pool, &sdb__mem_default, UINT64_MAX);
    for (unsigned t = 0; t < TABLES; t++) {
        OK(sdb__group_table_init(&tables[t], &pool.allocator, &layout));
        count_keys(&tables[t], &random, _i && t == 1, counts, t ? KEYS : KEYS / 4);
    }
    ck_assert_int_eq(tables[1].is_ordered, !_i);
    ck_assert(tables[2].is_ordered);
    for (unsigned t = 1; !_i && t < TABLES; t++)
        for (unsigned earlier = 0; earlier < t; earlier++)
            OK(sdb__group_table_merge(&tables[earlier], &tables[t], &combiner));
    for (unsigned t = 0; !_i && t < TABLES; t++) take_counts(&tables[t], counts);
    OK(sdb__group_table_init(&merged, &pool.allocator, &layout));
    for (uint32_t part = 0; _i && part < 1u << (32 - RANGE_BITS); part++) {
        const struct hash_range range = {part << RANGE_BITS, ((part + 1) << RANGE_BITS) - 1};

        sdb__group_table_reset(&merged);
        for (unsigned t = 0; t < TABLES; t++) {
            OK(sdb__group_table_end_order(&tables[t]));
            OK(sdb__group_table_absorb(&merged, &tables[t], range, &combiner));
        }
        take_counts(&merged, counts);
    }
    for (unsigned key = 0; key < KEYS; key++)
        if (counts[key]) ck_abort_msg("key %u is missing", key);
    sdb__memory_pool_done(&pool);
}
END_TEST

void add_kernel_cases(Suite *suite)
{
    TCase *cases = tcase_create("kernels");

    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, kernels_match_their_definitions);
    tcase_add_test(cases, sums_lose_nothing_to_cancellation);
    tcase_add_test(cases, dates_round_trip_in_text_order);
    tcase_add_test(cases, timestamps_and_decimals_round_trip);
    tcase_add_test(cases, rounding_agrees_with_printing);
    tcase_add_test(cases, integer_kernels_match_their_definitions);
    tcase_add_loop_test(cases, equal_decimals_have_equal_keys, 0, 4);
    tcase_add_loop_test(cases, a_join_index_lists_the_rows_of_each_key_in_order, 0, 2);
    tcase_add_loop_test(cases, merged_group_tables_have_each_key_once, 0, 2);
    suite_add_tcase(suite, cases);
}
