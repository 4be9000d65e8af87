/* SPDX-License-Identifier: Apache-2.0 */
/* test_filters.c: what was added is there, and of the rest so much as theory says. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/bloom.h"
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/filter.h>

enum { KEYS = 100000, OTHERS = 2000000, KINDS = SDB_FILTER_COUNTING + 1 };

#define OK(call) ck_assert_int_eq(call, SDB_OK)

static const char *const names[KINDS] = {"bloom", "fuse", "cuckoo", "counting"};
static const double rates[] = {0.1, 0.01, 0.001};
static sdb_filter *filter;

static sdb_slice key_of(const uint64_t *number) { return (sdb_slice){number, sizeof *number}; }

static void make(int kind, uint64_t keys, double wrong)
{
    sdb_filter_options options = SDB_FILTER_OPTIONS_INIT;

    options.kind = (sdb_filter_kind)kind;
    options.keys = keys;
    options.wrong = wrong;
    OK(sdb_filter_new(NULL, &options, &filter));
}

static void add(uint64_t from, uint64_t to)
{
    for (; from < to; from++) OK(sdb_filter_add(filter, key_of(&from)));
    OK(sdb_filter_seal(filter));
}

static uint64_t count_there(uint64_t from, uint64_t to)
{
    uint64_t count = 0;

    for (; from < to; from++) count += sdb_filter_has(filter, key_of(&from)) != 0;
    return count;
}

/* How often a filter that has all its keys is wrong, by the papers. */
static double theory_of(int kind, double asked)
{
    double tags = 64;

    if (kind == SDB_FILTER_BLOOM) return asked * 0.75; /* the rest: to grow */
    if (kind == SDB_FILTER_COUNTING) return asked;
    if (kind == SDB_FILTER_FUSE) return asked < 1.0 / 256 ? 1.0 / 65536 : 1.0 / 256;
    /* two buckets of four tags, 95 % of them there; tags have 6, 8, 10 … bits */
    while (8 * 0.95 / tags > asked) tags *= 4;
    return 1 - pow(1 - 1 / (tags - 1), 8 * 0.95);
}

/*
 * _i: the kind, and the rate. Keys and hashes are the same each time. So many are asked for that a
 * thousand at least should be found: chance makes 3 % of that.
 */
START_TEST(it_is_wrong_as_often_as_theory_says)
{
    int kind = _i % KINDS;
    double asked = rates[_i / KINDS], theory = theory_of(kind, asked), found;
    uint64_t others = (uint64_t)fmax(OTHERS, 1000 / theory);

    make(kind, KEYS, asked);
    add(0, KEYS);
    ck_assert_uint_eq(count_there(0, KEYS), KEYS);
    found = (double)count_there(KEYS, KEYS + others) / (double)others;
    printf("%s: asked %g, theory %.3g, found %.3g, %.2f bits a key\n", names[kind], asked, theory,
           found, 8.0 * (double)sdb_filter_size(filter) / KEYS);
    ck_assert(theory <= asked);
    ck_assert(found >= theory * 0.9 && found <= theory * 1.1);
    sdb_filter_free(filter);
}
END_TEST

START_TEST(it_grows_and_is_no_more_often_wrong)
{
    make(SDB_FILTER_BLOOM, 1000, 0.01);
    add(0, KEYS);
    ck_assert_uint_eq(count_there(0, KEYS), KEYS);
    ck_assert_uint_le(count_there(KEYS, KEYS + OTHERS), OTHERS / 100 * 11 / 10);
    ck_assert_uint_eq(sdb_filter_count(filter), KEYS);
    sdb_filter_free(filter);
}
END_TEST

/* _i: the kind. Half of the keys go, again and again, and others come. */
START_TEST(keys_go_again)
{
    uint64_t from = 0, wrong;

    make(_i, KEYS, 0.001);
    add(0, KEYS);
    for (int round = 0; round < 6; round++, from += KEYS / 2) {
        for (uint64_t i = from; i < from + KEYS / 2; i++)
            OK(sdb_filter_del(filter, key_of(&i)));
        ck_assert_uint_eq(count_there(from + KEYS / 2, from + KEYS), KEYS / 2);
        wrong = count_there(from, from + KEYS / 2);
        ck_assert_uint_le(wrong, KEYS / 2 / 500);
        add(from + KEYS, from + KEYS / 2 * 3);
        ck_assert_uint_eq(count_there(from + KEYS / 2, from + KEYS / 2 * 3), KEYS);
    }
    ck_assert_uint_eq(sdb_filter_count(filter), KEYS);
    sdb_filter_free(filter);
}
END_TEST

START_TEST(a_full_one_says_so_and_loses_nothing)
{
    uint64_t count = 0;

    make(SDB_FILTER_CUCKOO, 1000, 0.01);
    while (count < 2000 && sdb_filter_add(filter, key_of(&count)) == SDB_OK) count++;
    ck_assert_uint_gt(count, 1000);
    ck_assert_uint_lt(count, 1100);
    ck_assert_uint_eq(count_there(0, count), count);
    for (uint64_t i = 0; i < count; i += 2) OK(sdb_filter_del(filter, key_of(&i)));
    for (uint64_t i = 1; i < count; i += 2) ck_assert(sdb_filter_has(filter, key_of(&i)));
    OK(sdb_filter_add(filter, key_of(&count)));
    sdb_filter_free(filter);
}
END_TEST

START_TEST(the_same_key_many_times)
{
    uint64_t key = 5, other = 6;

    make(SDB_FILTER_COUNTING, 100, 0.01);
    for (int i = 0; i < 12; i++) OK(sdb_filter_add(filter, key_of(&key)));
    for (int i = 0; i < 12; i++) {
        ck_assert(sdb_filter_has(filter, key_of(&key)));
        OK(sdb_filter_del(filter, key_of(&key)));
    }
    ck_assert_int_eq(sdb_filter_del(filter, key_of(&key)), SDB_NOTFOUND);
    sdb_filter_free(filter);

    make(SDB_FILTER_FUSE, 100, 0.01);
    ck_assert(sdb_filter_has(filter, key_of(&other))); /* nobody knows yet */
    for (int i = 0; i < 1000; i++) OK(sdb_filter_add(filter, key_of(&key)));
    OK(sdb_filter_add(filter, key_of(&other)));
    OK(sdb_filter_seal(filter));
    ck_assert(sdb_filter_has(filter, key_of(&key)) && sdb_filter_has(filter, key_of(&other)));
    ck_assert_int_eq(sdb_filter_add(filter, key_of(&key)), SDB_LIMIT);
    ck_assert_int_eq(sdb_filter_del(filter, key_of(&key)), SDB_INVALID);
    ck_assert_uint_lt(count_there(7, 10007), 100);
    sdb_filter_free(filter);
}
END_TEST

/* Digests of what a filter of the first thousand numbers is written as: version 1 is this. */
static const uint64_t written[KINDS] = {
    UINT64_C(0x69480f8c2da792f8), UINT64_C(0xc0596699d311a03f), UINT64_C(0xa67930620b1bef65),
    UINT64_C(0xaa564983d9d633c9)};

/* _i: the kind. */
START_TEST(it_is_read_as_it_was_written)
{
    sdb_filter *again;
    uint8_t *bytes;
    size_t size;

    make(_i, 300, 0.01);
    add(0, _i == SDB_FILTER_CUCKOO ? 300 : 1000);
    size = sdb_filter_size(filter);
    bytes = malloc(size);
    OK(sdb_filter_save(filter, bytes));
    ck_assert_msg(sdb__digest(bytes, size, 0) == written[_i], "%s: 0x%016llx", names[_i],
                  (unsigned long long)sdb__digest(bytes, size, 0));
    OK(sdb_filter_load(NULL, (sdb_slice){bytes, size}, &again));
    for (uint64_t i = 0; i < 20000; i++)
        ck_assert_int_eq(sdb_filter_has(again, key_of(&i)), sdb_filter_has(filter, key_of(&i)));
    sdb_filter_free(again);
    for (size_t i = 0; i < size; i += i < 80 ? 1 : 37) {
        bytes[i] ^= 4;
        ck_assert_int_eq(sdb_filter_load(NULL, (sdb_slice){bytes, size}, &again), SDB_CORRUPT);
        bytes[i] ^= 4;
        ck_assert_int_eq(sdb_filter_load(NULL, (sdb_slice){bytes, i}, &again), SDB_CORRUPT);
    }
    free(bytes);
    sdb_filter_free(filter);
}
END_TEST

/* _i: the kind. */
START_TEST(without_memory_it_stays_as_it_was)
{
    struct sparing sparing = {.refusals = 0};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_filter_options options = SDB_FILTER_OPTIONS_INIT;
    int refused = 0;
    sdb_status status;

    options.kind = (sdb_filter_kind)_i;
    options.keys = 10;
    do {
        sparing.refusals = ++refused;
        filter = NULL;
        status = sdb_filter_new(&allocator, &options, &filter);
        for (uint64_t i = 0; status == SDB_OK && i < 11; i++)
            status = sdb_filter_add(filter, key_of(&i));
        if (status == SDB_OK) status = sdb_filter_seal(filter);
        ck_assert(status == SDB_OK || status == SDB_NOMEM);
        sdb_filter_free(filter);
        ck_assert_int_eq(sparing.out, 0);
    } while (status != SDB_OK);
    ck_assert_int_gt(refused, 2);
}
END_TEST

/* _i: the kind. */
START_TEST(without_memory_none_is_read)
{
    struct sparing sparing = {.refusals = 1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_filter *again = NULL;
    sdb_status status;
    uint8_t *bytes;
    size_t size;
    int n = 1;

    make(_i, 300, 0.01);
    add(0, _i == SDB_FILTER_BLOOM ? 1000 : 300); /* that one has two parts then */
    size = sdb_filter_size(filter);
    bytes = malloc(size);
    OK(sdb_filter_save(filter, bytes));
    while ((status = sdb_filter_load(&allocator, (sdb_slice){bytes, size}, &again)) != SDB_OK) {
        ck_assert_int_eq(status, SDB_NOMEM);
        ck_assert_ptr_null(again);
        ck_assert_int_eq(sparing.out, 0);
        sparing.refusals = ++n;
    }
    ck_assert_int_eq(n, _i == SDB_FILTER_BLOOM ? 4 : 3);
    sdb_filter_free(again);
    ck_assert_int_eq(sparing.out, 0);
    free(bytes);
    sdb_filter_free(filter);
}
END_TEST

/* Whoever is asked for more room than there can be would write somewhere else. */
START_TEST(a_file_cannot_say_that_it_is_larger_than_it_is)
{
    const uint64_t room = UINT64_C(1) << 45;
    uint8_t *bytes;
    size_t size;

    make(_i, 300, 0.01);
    add(0, 300);
    OK(sdb_filter_seal(filter));
    size = sdb_filter_size(filter);
    bytes = malloc(size);
    OK(sdb_filter_save(filter, bytes));
    sdb_filter_free(filter);
    put_u64(bytes + 16, room); /* it has so many keys … */
    put_u64(bytes + 24, room); /* … and room for as many */
    put_u64(bytes + size - 8, sdb__digest(bytes, size - 8, 0));
    if (sdb_filter_load(NULL, (sdb_slice){bytes, size}, &filter) == SDB_OK) {
        ck_assert_int_ne(_i, SDB_FILTER_BLOOM); /* only these grow */
        sdb_filter_free(filter);
    }
    free(bytes);
}
END_TEST

START_TEST(what_cannot_be_is_refused)
{
    sdb_filter_options options = SDB_FILTER_OPTIONS_INIT;

    ck_assert_int_eq(sdb_filter_new(NULL, &options, &filter), SDB_INVALID); /* of no keys */
    options.keys = 1;
    options.wrong = 0.9;
    ck_assert_int_eq(sdb_filter_new(NULL, &options, &filter), SDB_INVALID);
    options.wrong = 0;
    options.kind = (sdb_filter_kind)KINDS;
    ck_assert_int_eq(sdb_filter_new(NULL, &options, &filter), SDB_INVALID);
    sdb_filter_free(NULL);
}
END_TEST

/* Of a full line each bit in turn is missing: that is seen just if it is one of the key's. */
START_TEST(vectors_find_the_bits_that_plain_code_sets)
{
    uint64_t random = suite_seed("bloom", sdb__random_seed());

    for (unsigned i = 0; i < 1400; i++) {
        uint8_t own[BLOOM_LINE] = {0}, line[BLOOM_LINE];
        uint64_t hash = random_next(&random);
        unsigned probes = 1 + i % 14;

        bloom_set(own, hash, probes);
        for (unsigned bit = 0; bit < 8 * BLOOM_LINE; bit++) {
            bool has = !(own[bit / 8] >> bit % 8 & 1);

            memset(line, 0xff, sizeof line);
            line[bit / 8] ^= (uint8_t)(1 << bit % 8);
            ck_assert(sdb__bloom_has(line, hash, probes) == has);
            ck_assert(bloom_has_each(line, hash, probes) == has);
        }
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("filters");
    TCase *tcase = tcase_create("filters"), *theory = tcase_create("theory");

    tcase_set_timeout(theory, 30);
    tcase_add_loop_test(theory, it_is_wrong_as_often_as_theory_says, 0,
                        KINDS * (int)suite_counts(1, 3, 3));
    suite_add_tcase(suite, theory);
    tcase_set_timeout(tcase, 30);
    tcase_add_test(tcase, it_grows_and_is_no_more_often_wrong);
    tcase_add_loop_test(tcase, keys_go_again, SDB_FILTER_CUCKOO, KINDS);
    tcase_add_test(tcase, a_full_one_says_so_and_loses_nothing);
    tcase_add_test(tcase, the_same_key_many_times);
    tcase_add_loop_test(tcase, it_is_read_as_it_was_written, 0, KINDS);
    tcase_add_loop_test(tcase, without_memory_it_stays_as_it_was, 0, KINDS);
    tcase_add_loop_test(tcase, without_memory_none_is_read, 0, KINDS);
    tcase_add_loop_test(tcase, a_file_cannot_say_that_it_is_larger_than_it_is, 0, KINDS);
    tcase_add_test(tcase, what_cannot_be_is_refused);
    tcase_add_test(tcase, vectors_find_the_bits_that_plain_code_sets);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
