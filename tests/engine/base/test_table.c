/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_table.c: a hash table against a list of all keys that there may be; and walks through it
 * while it changes.
 */
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/table_inner.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"

enum { KEYS = 5000, STEPS = 1000000, KEY_MOST = 48, MANY = 300000 };

struct entry {
    size_t size;
    uint64_t head; /* the table's, if the key is lent */
    uint8_t key[KEY_MOST];
    void *value; /* NULL: it is not there */
    unsigned met;
};

static struct entry model[KEYS];
static sdb_table *table;

/* Keys that are all different: the number, in some bytes, and then others. */
static void make_model(uint64_t *random)
{
    for (uint32_t i = 0; i < KEYS; i++) {
        model[i] = (struct entry){.size = 4 + random_below(random, KEY_MOST - 4)};
        memcpy(model[i].key, &i, sizeof i);
        for (size_t k = 4; k < model[i].size; k++) model[i].key[k] = (uint8_t)random_next(random);
    }
}

/* A table whose hashes, too, are the same when the seed is. */
static void make_table(uint64_t *random)
{
    ck_assert_int_eq(sdb_table_new(NULL, &table), SDB_OK);
    for (unsigned i = 0; i < SECRET; i++) table->secret[i] = random_next(random);
}

static sdb_slice slice(const struct entry *e)
{
    return (sdb_slice){e->key, e->size};
}

static void put(struct entry *e, void *value)
{
    void *old = NULL;

    ck_assert_int_eq(sdb_table_put(table, slice(e), value, &old), SDB_OK);
    ck_assert_ptr_eq(old, e->value);
    e->value = value;
}

static void del(struct entry *e)
{
    ck_assert_ptr_eq(sdb_table_del(table, slice(e)), e->value);
    e->value = NULL;
}

static void expect_all(void)
{
    uint64_t count = 0;

    for (size_t i = 0; i < KEYS; i++) {
        ck_assert_ptr_eq(sdb_table_get(table, slice(&model[i])), model[i].value);
        count += model[i].value != NULL;
    }
    ck_assert_uint_eq(sdb_table_count(table), count);
}

/* _i: keys are borrowed */
START_TEST(it_answers_as_a_list_does)
{
    uint64_t random = suite_seed("table", sdb__random_seed());

    make_model(&random);
    make_table(&random);
    if (_i) sdb__table_borrow(table);
    for (unsigned i = 0; i < STEPS; i++) {
        struct entry *e = &model[random_below(&random, KEYS)];
        bool more = i / 20000 % 2 == 0; /* it fills and empties, by turns */

        if (random_below(&random, 4) == (more ? 0 : 3))
            more = !more;
        if (more)
            put(e, (void *)(uintptr_t)(random_next(&random) | 1));
        else
            del(e);
        if (i % 10000 == 0) expect_all();
    }
    expect_all();
    sdb_table_free(table);
}
END_TEST

/* Each of a thousand keys that stay is met once, though the table grows from them to all. */
START_TEST(a_walk_meets_what_stays_once)
{
    enum { STAY = 1000 };
    uint64_t random = suite_seed("table", sdb__random_seed());
    sdb_table_walk walk = {0};
    size_t begin = (size_t)_i * STAY / 4, next = begin > STAY ? begin : STAY;
    sdb_slice key;
    void *value;

    make_model(&random);
    make_table(&random);
    for (size_t i = 0; i < begin; i++) put(&model[i], &model[i]);
    while (sdb_table_next(table, &walk, &key, &value)) {
        struct entry *met = value;

        ck_assert_uint_eq(key.size, met->size);
        ck_assert_int_eq(memcmp(key.data, met->key, key.size), 0);
        ck_assert_uint_eq(met->met++, 0);
        if (met >= &model[STAY]) del(met); /* also what it stands at may go */
        for (int k = 0; k < 6 && next < KEYS; k++, next++) put(&model[next], &model[next]);
    }
    for (size_t i = 0; i < STAY; i++) ck_assert(model[i].met || !model[i].value);
    ck_assert(!sdb_table_next(table, &walk, NULL, NULL));
    sdb_table_free(table);
}
END_TEST

START_TEST(numbers_are_found_among_many)
{
    sdb_table_walk walk = {0};
    uint64_t sum = 0;
    void *value;

    ck_assert_int_eq(sdb_table_new(NULL, &table), SDB_OK);
    for (uint64_t i = 1; i <= MANY; i++)
        ck_assert_int_eq(sdb_table_put(table, (sdb_slice){&i, sizeof i}, (void *)(uintptr_t)i,
                                       NULL), SDB_OK);
    for (uint64_t i = 1; i <= 2 * MANY; i++)
        ck_assert_uint_eq((uintptr_t)sdb_table_get(table, (sdb_slice){&i, sizeof i}),
                          i <= MANY ? i : 0);
    while (sdb_table_next(table, &walk, NULL, &value)) sum += (uintptr_t)value;
    ck_assert_uint_eq(sum, (uint64_t)MANY * (MANY + 1) / 2);
    sdb_table_free(table);
}
END_TEST

START_TEST(a_key_may_be_empty_or_begin_like_another)
{
    const uint8_t zeros[12] = {0};
    uintptr_t values[13];

    ck_assert_int_eq(sdb_table_new(NULL, &table), SDB_OK);
    for (size_t size = 0; size <= sizeof zeros; size++)
        ck_assert_int_eq(sdb_table_put(table, (sdb_slice){size ? zeros : NULL, size},
                                       &values[size], NULL), SDB_OK);
    for (size_t size = 0; size <= sizeof zeros; size++)
        ck_assert_ptr_eq(sdb_table_get(table, (sdb_slice){zeros, size}), &values[size]);
    ck_assert_int_eq(sdb_table_put(table, (sdb_slice){NULL, 1}, values, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb_table_put(table, (sdb_slice){zeros, 1}, NULL, NULL), SDB_INVALID);
    sdb_table_free(table);
}
END_TEST

START_TEST(without_memory_nothing_changes)
{
    struct sparing sparing = {.refusals = -1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    uint64_t random = 5;
    unsigned refused = 0;

    make_model(&random);
    for (sparing.refusals = 1; sdb_table_new(&allocator, &table) != SDB_OK; refused++)
        sparing.refusals = (int)refused + 2;
    ck_assert_uint_eq(refused, 2);
    for (size_t i = 0; i < KEYS; i++)
        for (int n = 1;; n++) {
            sdb_status status;

            sparing.refusals = n;
            status = sdb_table_put(table, slice(&model[i]), model, NULL);
            if (status == SDB_OK) break;
            ck_assert_int_eq(status, SDB_NOMEM);
            ck_assert_ptr_null(sdb_table_get(table, slice(&model[i])));
            ck_assert_uint_eq(sdb_table_count(table), i);
            refused++;
        }
    ck_assert_uint_gt(refused, KEYS / 2);
    for (size_t i = 0; i < KEYS; i++)
        ck_assert_ptr_eq(sdb_table_get(table, slice(&model[i])), model);
    sdb_table_free(table);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

START_TEST(a_walk_does_not_meet_what_was_removed_ahead_of_it)
{
    sdb_table_walk walk = {0};
    uint64_t random = 3;
    void *value;

    make_model(&random);
    ck_assert_int_eq(sdb_table_new(NULL, &table), SDB_OK);
    for (size_t i = 0; i < 20; i++) put(&model[i], &model[i]);
    ck_assert(sdb_table_next(table, &walk, NULL, &value));
    for (size_t i = 0; i < 20; i++) del(&model[i]);
    ck_assert(!sdb_table_next(table, &walk, NULL, &value));
    sdb_table_free(table);
}
END_TEST

/* Keys of _i bytes that differ in two neighbouring ones alone: all are told apart, and spread. */
START_TEST(each_byte_of_a_key_counts)
{
    const size_t size = (size_t)_i, count = 4096;

    for (size_t at = 0; at + 1 < size; at++) {
        uint8_t key[KEY_MOST] = {0};
        unsigned empty = 0;

        ck_assert_int_eq(sdb_table_new(NULL, &table), SDB_OK);
        for (size_t i = 0; i < count; i++) {
            key[at] = (uint8_t)(i % 64);
            key[at + 1] = (uint8_t)(i / 64);
            ck_assert_int_eq(sdb_table_put(table, (sdb_slice){key, size}, key, NULL), SDB_OK);
        }
        ck_assert_uint_eq(sdb_table_count(table), count);
        for (uint32_t hash = 0; hash >> SEGMENT_BITS <= table->segment_mask; hash++)
            empty += !used_of(&segment_of(table, hash)->groups[hash & table->group_mask]);
        ck_assert_uint_lt(empty, (table->segment_mask + 1) * 8); /* an eighth of the groups */
        sdb_table_free(table);
    }
}
END_TEST

START_TEST(the_next_directory_is_whole_before_it_is_needed)
{
    ck_assert_int_eq(sdb_table_new(NULL, &table), SDB_OK);
    for (uint64_t i = 0; i < MANY; i++) {
        size_t entries = (size_t)table->segment_mask + 1, missing = entries - table->copied;

        ck_assert_int_eq(sdb_table_put(table, (sdb_slice){&i, sizeof i}, table, NULL), SDB_OK);
        if (table->segment_mask >= entries) ck_assert_uint_le(missing, 32);
    }
    ck_assert_uint_ge(table->segment_bits, 9);
    sdb_table_free(table);
}
END_TEST

/* So a put either parts a segment, or waits for the system; and for one page only. */
START_TEST(the_memory_of_a_segment_is_there_before_it_is_needed)
{
    uint64_t random = 1;
    unsigned taken = 0;

    /* by chance many segments in a row may be full, in a table as small as this */
    make_table(&random);
    for (uint64_t i = 0; i < MANY; i++) {
        const struct spares later = table->later;
        const struct block *blocks = table->blocks;
        const struct bucket *next = table->spares.count ? NULL : later.first.buckets;
        uint64_t changes = table->changes;

        ck_assert_int_eq(sdb_table_put(table, (sdb_slice){&i, sizeof i}, table, NULL), SDB_OK);
        if (i < 2 * PREPARE_FROM) continue;
        if (table->changes == changes && table->blocks == blocks)
            ck_assert_uint_le(later.untouched - table->later.untouched, 4096);
        if (table->changes == changes || !next) continue;
        ck_assert(later.count && !later.untouched);
        taken++;
    }
    ck_assert_uint_gt(taken, 4);
    sdb_table_free(table);
}
END_TEST

/* Or searches would go further and further in a table whose keys come and go. */
START_TEST(keys_that_have_left_leave_no_marks)
{
    ck_assert_int_eq(sdb_table_new(NULL, &table), SDB_OK);
    for (uint64_t i = 0; i < MANY; i++)
        ck_assert_int_eq(sdb_table_put(table, (sdb_slice){&i, sizeof i}, table, NULL), SDB_OK);
    for (uint64_t i = 0; i < MANY; i++) ck_assert(sdb_table_del(table, (sdb_slice){&i, sizeof i}));
    for (uint32_t hash = 0; hash >> SEGMENT_BITS <= table->segment_mask; hash++)
        ck_assert_uint_eq(segment_of(table, hash)->groups[hash & table->group_mask].marks, 0);
    sdb_table_free(table);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("table");
    TCase *cases = tcase_create("table");

    tcase_set_timeout(cases, 30);
    tcase_add_loop_test(cases, it_answers_as_a_list_does, 0, 2);
    tcase_add_loop_test(cases, a_walk_meets_what_stays_once, 0, 6);
    tcase_add_test(cases, numbers_are_found_among_many);
    tcase_add_test(cases, a_key_may_be_empty_or_begin_like_another);
    tcase_add_test(cases, without_memory_nothing_changes);
    tcase_add_test(cases, a_walk_does_not_meet_what_was_removed_ahead_of_it);
    tcase_add_loop_test(cases, each_byte_of_a_key_counts, 2, 36);
    tcase_add_test(cases, the_next_directory_is_whole_before_it_is_needed);
    tcase_add_test(cases, the_memory_of_a_segment_is_there_before_it_is_needed);
    tcase_add_test(cases, keys_that_have_left_leave_no_marks);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
