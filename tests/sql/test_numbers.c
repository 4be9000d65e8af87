/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_numbers.c: values as text, as bytes that memcmp orders, and as records: over random ones
 * what one form says the others say, too.
 */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/text/calendar.h"
#include "engine/value/real_text.h"
#include "engine/value/record.h"
#include "tests/index/kv/kv_fixture.h"
#include "tests/lib/suite.h"

enum { VALUES = 400, ROUNDS = 20, TEXT_ROOM = 16 };

static const char plain[] = "ab\0A ";

static const sdb_allocator *const a = &sdb__mem_default;

/* Values that are near each other, and those at the ends. `letters`: five, of which texts are. */
static struct value some_value(uint64_t *random, const char *letters, char *room)
{
    static const int64_t ends[] = {0, 1, -1, INT64_MAX, INT64_MIN, 1LL << 53, (1LL << 53) + 1};
    size_t size = (size_t)random_below(random, 4);

    for (size_t i = 0; i < size; i++) room[i] = letters[random_below(random, 5)];
    switch (random_below(random, 8)) {
    case 0: return value_null();
    case 1: return value_int(ends[random_below(random, 7)]);
    case 2: return value_real((double)ends[random_below(random, 7)]);
    case 3: return value_int((int64_t)random_below(random, 600) - 300);
    case 4: return value_real(((double)random_below(random, 600) - 300) / 4);
    case 5: return value_real(ldexp(1.5, (int)random_below(random, 300) - 150));
    case 6: return value_blob(room, size);
    default: return value_text(room, size);
    }
}

static int sign(int order)
{
    return (order > 0) - (order < 0);
}

/* A part says what value it was made of, but for whether a whole number was an integer. */
static void reads_back(const struct value *value, const struct buffer *key, bool turned)
{
    uint8_t *to = malloc(key->size + 1);
    struct ordered_value read;
    struct value v = value_null();

    ck_assert_ptr_nonnull(to);
    switch (sdb__ordered_read(key->data, key->size, turned, to, &read)) {
    case ORDERED_WHOLE: v = value_int(read.whole); break;
    case ORDERED_REAL: v = value_real(read.real); break;
    case ORDERED_TEXT: v = value_text(to, read.size); break;
    case ORDERED_OTHER: v = value_blob(to, read.size); break;
    case ORDERED_NOTHING: break;
    default: ck_abort_msg("a part cannot be read");
    }
    ck_assert_int_eq(sdb__value_compare(&v, value, ORDERED_BYTES), 0);
    if (value_is_bytes(value)) ck_assert_int_eq(v.type, value->type);
    free(to);
}

/* Case: a collation. */
START_TEST(bytes_are_ordered_as_values_are)
{
    static char rooms[VALUES][TEXT_ROOM];
    static struct value values[VALUES];
    static struct buffer keys[VALUES];
    enum ordered_text how = (enum ordered_text)_i;
    uint64_t random = suite_seed("test_numbers", sdb__random_seed());

    for (unsigned i = 0; i < VALUES; i++) {
        values[i] = some_value(&random, how == ORDERED_DECIMAL ? "019.-" : plain, rooms[i]);
        keys[i] = (struct buffer){0};
        OK(sdb__value_ordered(a, &keys[i], &values[i], how));
    }
    for (unsigned i = 0; i < VALUES; i++)
        for (unsigned k = 0; k < VALUES; k++) {
            int wanted = sign(sdb__value_compare(&values[i], &values[k], how));
            int order = sign(compare_bytes(keys[i].data, keys[i].size, keys[k].data, keys[k].size));

            if (order != wanted) ck_abort_msg("values %u and %u: %d, not %d", i, k, order, wanted);
        }
    for (unsigned i = 0; i < VALUES; i++) { /* a part's end is found, whatever follows */
        size_t size = keys[i].size;

        for (int turned = 0; turned < 2; turned++) {
            OK(sdb__buffer_append(a, &keys[i], "\x01\xff\xfe\x00\x01\x00\x01\x02", 8));
            ck_assert_uint_eq(sdb__ordered_size(keys[i].data, keys[i].size, turned), size);
            keys[i].size = size;
            if (how == ORDERED_BYTES) reads_back(&values[i], &keys[i], turned);
            sdb__ordered_turn(&keys[i], 0);
        }
        sdb__buffer_done(a, &keys[i]);
    }
}
END_TEST

START_TEST(a_part_that_is_turned_over_is_ordered_the_other_way)
{
    struct buffer one = {0}, two = {0};

    for (int64_t i = -70000; i < 70000; i += 977) {
        one.size = two.size = 0;
        OK(sdb__ordered_int(a, &one, i));
        OK(sdb__ordered_int(a, &two, i + 1));
        sdb__ordered_turn(&one, 0);
        sdb__ordered_turn(&two, 0);
        ck_assert_int_gt(compare_bytes(one.data, one.size, two.data, two.size), 0);
    }
    sdb__buffer_done(a, &one);
    sdb__buffer_done(a, &two);
}
END_TEST

START_TEST(a_real_number_is_read_as_the_library_reads_it)
{
    uint64_t random = suite_seed("test_numbers", sdb__random_seed());
    struct value v;
    char text[64];

    for (unsigned i = 0; i < 100000; i++) {
        uint64_t bits = random_next(&random);
        double r, wanted;

        memcpy(&r, &bits, sizeof r);
        if (!isfinite(r)) continue;
        (void)snprintf(text, sizeof text, "%.*g", 1 + (int)random_below(&random, 20), r);
        wanted = strtod(text, NULL);
        ck_assert_int_eq(sdb__numeral_read(text, strlen(text), &v), NUMERAL_WHOLE);
        if (v.type == VALUE_INT ? (double)v.i != wanted : v.r != wanted)
            ck_abort_msg("%s: %.17g", text, v.r);
    }
}
END_TEST

/* Any bits, powers of two, halves between short decimals, and neighbors of a power of ten. */
static double some_real(uint64_t *random, int kind)
{
    const uint64_t bits = random_next(random) % (UINT64_C(0x7ff) << 52);
    const double ten = pow(10, (double)random_below(random, 30) - 11);
    double r;

    memcpy(&r, &bits, sizeof r);
    return kind == 0   ? r
           : kind == 1 ? ldexp(1, (int)random_below(random, 2098) - 1074)
           : kind == 2 ? (double)random_below(random, UINT64_C(1) << 51) / (2 << bits % 5)
           : kind == 3 ? (double)random_below(random, 100000) * ten
                       : ten * (1 + ((double)random_below(random, 19) - 9) * 0x1p-53);
}

static bool reads_as(uint64_t number, int power, double r, enum real_form form)
{
    char text[40];

    (void)snprintf(text, sizeof text, "%llue%d", (unsigned long long)number, power);
    return form == REAL_FLOAT ? strtof(text, NULL) == (float)r : strtod(text, NULL) == r;
}

START_TEST(every_text_of_a_real_reads_back_and_the_shortest_has_no_spare_digit)
{
    uint64_t seed = sdb__random_seed(), random = seed;
    char ours[REAL_TEXT_MAX], theirs[40];

    printf("seed %llu\n", (unsigned long long)seed);
    for (int i = 0; i < 100000; i++) {
        const double given = some_real(&random, i % 5);
        const enum real_form form = i % 2 && given < FLT_MAX ? REAL_FLOAT : REAL_DOUBLE;
        const double r = form == REAL_FLOAT ? (float)given : given;
        const struct real_digits d = sdb__real_shortest(r, form);

        if (!reads_as(d.number, d.power, r, form) ||
            (d.number > 9 && (reads_as(d.number / 10, d.power + 1, r, form) ||
                              reads_as(d.number / 10 + 1, d.power + 1, r, form))))
            ck_abort_msg("%a: %llue%d", r, (unsigned long long)d.number, d.power);
        (void)sdb__numeral_write(ours, r);
        if (strtod(ours, NULL) != r) ck_abort_msg("%a: %s", r, ours);
        (void)sdb__real_write(ours, sdb__real_shortest(r, REAL_STORED), NOTATION_PRINTF);
        for (int digits = 15; digits == 15 || strtod(theirs, NULL) != r; digits++)
            (void)snprintf(theirs, sizeof theirs, "%.*g", digits, r);
        if (strcmp(ours, theirs) != 0) ck_abort_msg("%s, not %s", ours, theirs);
    }
}
END_TEST

START_TEST(each_day_becomes_the_date_that_has_its_number)
{
    for (int64_t i = -800000; i < 800000; i++) {
        const int64_t days = i % 2 ? i / 2 : i * 400009;
        const struct calendar_date d = calendar_date_of(days);

        if (days_of(d.year, d.month, d.day) != days || d.day < 1 || d.month < 1 || d.month > 12 ||
            days >= days_of(d.year, d.month + 1, 1))
            ck_abort_msg("%lld: %lld-%d-%d", (long long)days, (long long)d.year, d.month, d.day);
    }
}
END_TEST

START_TEST(numbers_are_read_and_written_as_others_do)
{
    static const struct {
        const char *text, *again;
        enum numeral whole;
    } cases[] = {
        {"12", "12", NUMERAL_WHOLE},        {" -3 ", "-3", NUMERAL_WHOLE},
        {"1.5x", "1.5", NUMERAL_PART},      {"abc", "0", NUMERAL_NONE},
        {"1e3", "1000.0", NUMERAL_WHOLE},   {"1e", "1", NUMERAL_PART},
        {".5", "0.5", NUMERAL_WHOLE},       {"5.", "5.0", NUMERAL_WHOLE},
        {"1e20", "1.0e+20", NUMERAL_WHOLE}, {"-0.00001", "-1.0e-05", NUMERAL_WHOLE},
        {"0.0001", "0.0001", NUMERAL_WHOLE}, {"123456789012345678", "123456789012345678",
                                              NUMERAL_WHOLE},
        {"9223372036854775808", "9.2233720368547758e+18", NUMERAL_WHOLE},
        {"-9223372036854775808", "-9223372036854775808", NUMERAL_WHOLE},
        {"1e400", "Inf", NUMERAL_WHOLE},    {"", "0", NUMERAL_NONE},
        {"100000000000000.0", "100000000000000.0", NUMERAL_WHOLE},
    };
    struct arena arena = {.allocator = a};
    struct value v;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_int_eq(sdb__numeral_read(cases[i].text, strlen(cases[i].text), &v),
                         cases[i].whole);
        OK(sdb__value_to_text(&arena, &v, &v));
        if (!kv_is((sdb_slice){v.data, v.size}, cases[i].again))
            ck_abort_msg("%s: %.*s", cases[i].text, (int)v.size, (const char *)v.data);
    }
    sdb__arena_done(&arena);
}
END_TEST

static bool is_same(const struct value *x, const struct value *y)
{
    return x->type == y->type && sdb__value_compare(x, y, ORDERED_BYTES) == 0;
}

START_TEST(a_record_gives_back_what_was_put)
{
    static char rooms[VALUES][TEXT_ROOM];
    static struct value values[VALUES], found[VALUES], missing[VALUES + 2];
    static uint16_t wanted[VALUES + 2];
    struct value *out[VALUES + 2], last[2];
    uint64_t random = suite_seed("test_numbers", sdb__random_seed());
    struct buffer record = {0};

    for (unsigned round = 0; round < 50 * ROUNDS; round++) {
        unsigned count = 1 + (unsigned)random_below(&random, round % 4 ? 8 : VALUES), asked = 0;

        for (unsigned i = 0; i < count; i++) values[i] = some_value(&random, plain, rooms[i]);
        record.size = 0;
        OK(sdb__record_put(a, &record, values, count));
        for (unsigned i = 0; i < count; i++)
            if (random_below(&random, 3)) {
                out[asked] = &found[i];
                wanted[asked++] = (uint16_t)i;
            }
        ck_assert(sdb__record_get(record.data, record.size, wanted, asked, missing, out));
        for (unsigned i = 0; i < asked; i++) ck_assert(is_same(out[i], &values[wanted[i]]));
        memset(found, 0, sizeof found);
        missing[count + 1] = value_int(7);
        out[asked] = &last[0]; /* a column that came later */
        wanted[asked] = (uint16_t)(count + 1);
        ck_assert(sdb__record_get(record.data, record.size, wanted, asked + 1, missing, out));
        for (unsigned i = 0; i < asked; i++) ck_assert(is_same(out[i], &values[wanted[i]]));
        ck_assert_int_eq(last[0].i, 7);
    }
    sdb__buffer_done(a, &record);
}
END_TEST

START_TEST(a_damaged_record_is_noticed_or_harmless)
{
    static const uint16_t wanted[] = {0, 1, 2, 3};
    const struct value missing[4] = {{.type = VALUE_NULL}};
    const struct value values[] = {value_text("some text", 9), value_int(100000),
                                   value_blob("xyz", 3), value_real(1.5)};
    uint64_t random = suite_seed("test_numbers", sdb__random_seed());
    struct value found[4], *out[4] = {&found[0], &found[1], &found[2], &found[3]};
    struct buffer record = {0};

    OK(sdb__record_put(a, &record, values, 4));
    for (unsigned i = 0; i < 50000; i++) {
        size_t size = 1 + (size_t)random_below(&random, record.size);
        uint8_t *copy = malloc(size); /* so that a sanitizer sees its end */

        ck_assert_ptr_nonnull(copy);
        memcpy(copy, record.data, size);
        copy[random_below(&random, size)] = (uint8_t)random_next(&random);
        if (sdb__record_get(copy, size, wanted, 4, missing, out))
            for (unsigned k = 0; k < 4; k++)
                if (value_is_bytes(&found[k]) && found[k].size)
                    ck_assert(found[k].data >= copy && found[k].data + found[k].size <= copy +
size);
        free(copy);
    }
    sdb__buffer_done(a, &record);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("numbers");
    TCase *cases = tcase_create("numbers");

    tcase_add_loop_test(cases, bytes_are_ordered_as_values_are, 0, ORDERED_DECIMAL + 1);
    tcase_add_test(cases, a_part_that_is_turned_over_is_ordered_the_other_way);
    tcase_add_test(cases, a_real_number_is_read_as_the_library_reads_it);
    tcase_add_test(cases, every_text_of_a_real_reads_back_and_the_shortest_has_no_spare_digit);
    tcase_add_test(cases, each_day_becomes_the_date_that_has_its_number);
    tcase_add_test(cases, numbers_are_read_and_written_as_others_do);
    tcase_add_test(cases, a_record_gives_back_what_was_put);
    tcase_add_test(cases, a_damaged_record_is_noticed_or_harmless);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
