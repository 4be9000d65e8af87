/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_trie.c: a trie against a sorted list that is gone through from its beginning; over keys that
 * begin with each other, part at every letter, or are long.
 */
#include <stdio.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/trie.h>

enum { KEYS = 700, STEPS = 1000000, KEY_MOST = 60 };

struct entry {
    uint8_t key[KEY_MOST];
    size_t size;
    void *value; /* NULL: it is not there */
};

/* All keys that there may be, in order, each once. */
static struct entry model[KEYS];
static size_t model_count;
static sdb_trie *trie;

static sdb_slice slice(const struct entry *e)
{
    return (sdb_slice){e->key, e->size};
}

static int compare(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;

    return compare_bytes(x->key, x->size, y->key, y->size);
}

/* Each way makes keys of its own kind. */
static void make_key(int way, uint64_t *random, struct entry *e)
{
    static const uint8_t letters[] = {0, 1, 127, 128, 255};

    e->size = random_below(random, way == 2 ? KEY_MOST : 5);
    for (size_t i = 0; i < e->size; i++) {
        if (way == 0) e->key[i] = (uint8_t)random_next(random); /* wide nodes */
        if (way == 1) e->key[i] = letters[random_below(random, 5)]; /* beginnings of each other */
        if (way == 2) e->key[i] = random_below(random, 30) ? 'a' : 'b'; /* long prefixes */
    }
}

static void make_model(int way, uint64_t *random)
{
    model_count = 0;
    for (size_t i = 0; i < KEYS; i++) make_key(way, random, &model[i]);
    qsort(model, KEYS, sizeof *model, compare);
    for (size_t i = 0; i < KEYS; i++)
        if (i == 0 || compare(&model[i], &model[model_count - 1]) != 0)
            model[model_count++] = model[i];
    for (size_t i = 0; i < model_count; i++) model[i].value = NULL;
}

/* ---- searches ----------------------------------------------------------------------------- */

static void expect_next(const struct entry *from, bool behind)
{
    const struct entry *wanted = model, *end = model + model_count;
    sdb_slice key;
    void *value;

    while (wanted < end && (!wanted->value || compare(wanted, from) < !!behind)) wanted++;
    if (wanted == end) {
        ck_assert(!sdb_trie_seek(trie, slice(from), behind, &key, &value));
        return;
    }
    ck_assert(sdb_trie_seek(trie, slice(from), behind, &key, &value));
    ck_assert_ptr_eq(value, wanted->value);
    ck_assert_int_eq(compare_bytes(key.data, key.size, wanted->key, wanted->size), 0);
}

static void expect_longest(const struct entry *text)
{
    const struct entry *wanted = NULL;
    size_t size = 0;

    for (size_t i = 0; i < model_count; i++)
        if (model[i].value && model[i].size <= text->size &&
            memcmp(model[i].key, text->key, model[i].size) == 0 &&
            (!wanted || model[i].size >= wanted->size))
            wanted = &model[i];
    ck_assert_ptr_eq(sdb_trie_longest(trie, slice(text), &size), wanted ? wanted->value : NULL);
    if (wanted) ck_assert_uint_eq(size, wanted->size);
}

/* The distance of two keys, as it is defined. */
static unsigned distance_of(const struct entry *a, const struct entry *b)
{
    unsigned rows[KEY_MOST + 1][KEY_MOST + 1];

    for (size_t i = 0; i <= a->size; i++)
        for (size_t k = 0; k <= b->size; k++) {
            unsigned least = (unsigned)(i + k);

            if (i && k) {
                least = rows[i - 1][k - 1] + (a->key[i - 1] != b->key[k - 1]);
                if (rows[i - 1][k] + 1 < least) least = rows[i - 1][k] + 1;
                if (rows[i][k - 1] + 1 < least) least = rows[i][k - 1] + 1;
            }
            rows[i][k] = least;
        }
    return rows[a->size][b->size];
}

struct near {
    const struct entry *key, *at; /* the last one that was told */
    unsigned distance, most, left;
};

static int note_near(void *context, sdb_slice key, void *value, unsigned distance)
{
    struct near *near = context;

    for (;; near->at++) { /* those between are too far away */
        ck_assert(near->at < model + model_count);
        if (near->at->value && distance_of(near->key, near->at) <= near->most) break;
    }
    ck_assert_ptr_eq(near->at->value, value);
    ck_assert_uint_eq(near->at->size, key.size);
    ck_assert_uint_eq(distance_of(near->key, near->at), distance);
    near->at++;
    return --near->left == 0;
}

static void expect_near(const struct entry *key, unsigned most)
{
    struct near near = {.key = key, .at = model, .most = most, .left = 50};

    ck_assert_int_eq(sdb_trie_near(trie, slice(key), most, note_near, &near), SDB_OK);
    for (; near.left && near.at < model + model_count; near.at++)
        ck_assert(!near.at->value || distance_of(key, near.at) > most);
}

/* ---- all of it ---------------------------------------------------------------------------- */

static void change(uint64_t *random, bool more)
{
    struct entry *e = &model[random_below(random, model_count)];
    void *old = NULL, *before = e->value;

    if (random_below(random, 3) == (more ? 0u : 1u) || (!more && random_below(random, 2))) {
        ck_assert_ptr_eq(sdb_trie_del(trie, slice(e)), before);
        e->value = NULL;
    } else {
        e->value = (void *)(uintptr_t)(random_next(random) | 1);
        ck_assert_int_eq(sdb_trie_put(trie, slice(e), e->value, &old), SDB_OK);
        ck_assert_ptr_eq(old, before);
    }
}

START_TEST(it_answers_as_a_sorted_list_does)
{
    uint64_t random = suite_seed("trie", sdb__random_seed()), count = 0;

    make_model(_i, &random);
    ck_assert_int_eq(sdb_trie_new(NULL, &trie), SDB_OK);
    for (unsigned i = 0; i < suite_counts(STEPS / 8, STEPS, STEPS); i++) {
        struct entry other = {.size = 0};

        change(&random, i / 5000 % 2 == 0); /* it grows and shrinks, by turns */
        if (i % 8 || i / 512 % 8) continue;
        make_key(_i, &random, &other);
        expect_next(i % 16 ? &other : &model[random_below(&random, model_count)], i & 32);
        expect_longest(&other);
        if (i % 512 == 0) expect_near(&other, (unsigned)random_below(&random, 4));
    }
    for (size_t i = 0; i < model_count; i++) {
        ck_assert_ptr_eq(sdb_trie_get(trie, slice(&model[i])), model[i].value);
        count += model[i].value != NULL;
    }
    ck_assert_uint_eq(sdb_trie_count(trie), count);
    sdb_trie_free(trie);
}
END_TEST

START_TEST(keys_may_be_long_and_deep)
{
    enum { DEEP = 20000 };
    static uint8_t key[DEEP];
    sdb_slice first;

    ck_assert_int_eq(sdb_trie_new(NULL, &trie), SDB_OK);
    for (size_t size = 0; size <= DEEP; size += 4) /* each is a node below the last */
        ck_assert_int_eq(sdb_trie_put(trie, (sdb_slice){key, size}, key, NULL), SDB_OK);
    ck_assert(sdb_trie_seek(trie, (sdb_slice){key, DEEP - 3}, 0, &first, NULL));
    ck_assert_uint_eq(first.size, DEEP);
    ck_assert_int_eq(sdb_trie_near(trie, (sdb_slice){key, 256}, 1, NULL, NULL), SDB_INVALID);
    sdb_trie_free(trie);
}
END_TEST

/* ---- memory ------------------------------------------------------------------------------- */

START_TEST(without_memory_nothing_changes)
{
    struct sparing sparing = {.refusals = 1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    uint64_t random = 5;
    unsigned refused = 0;

    make_model(0, &random);
    ck_assert_int_eq(sdb_trie_new(&allocator, &trie), SDB_NOMEM);
    ck_assert_int_eq(sdb_trie_new(&allocator, &trie), SDB_OK);
    for (size_t i = 0; i < model_count; i++)
        for (int n = 1;; n++) {
            sdb_status status;

            sparing.refusals = n;
            status = sdb_trie_put(trie, slice(&model[i]), model, NULL);
            if (status == SDB_OK) break;
            ck_assert_int_eq(status, SDB_NOMEM);
            ck_assert_ptr_null(sdb_trie_get(trie, slice(&model[i])));
            ck_assert_uint_eq(sdb_trie_count(trie), i);
            refused++;
        }
    ck_assert_uint_gt(refused, model_count);
    sparing.refusals = 1;
    ck_assert_int_eq(sdb_trie_near(trie, slice(model), 1, note_near, NULL), SDB_NOMEM);
    for (size_t i = 0; i < model_count; i++) {
        sparing.refusals = 1; /* what could be smaller stays as it is */
        ck_assert_ptr_eq(sdb_trie_del(trie, slice(&model[i])), model);
    }
    ck_assert_uint_eq(sdb_trie_count(trie), 0);
    sdb_trie_free(trie);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

/* ---- shared ------------------------------------------------------------------------------- */

static void expect_all(const sdb_trie *t, const struct entry *entries)
{
    for (size_t i = 0; i < model_count; i++)
        ck_assert_ptr_eq(sdb_trie_get(t, slice(&entries[i])), entries[i].value);
}

START_TEST(who_is_inside_a_shared_one_sees_no_change)
{
    static struct entry before[KEYS];
    struct sparing sparing = {0};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    uint64_t random = suite_seed("shared trie", sdb__random_seed());
    sdb_shared_trie *shared;

    make_model(_i, &random);
    for (int n = 1; sparing.refusals = n, sdb_shared_trie_new(&allocator, &shared) != SDB_OK; n++)
        ck_assert_int_eq(sparing.out, 0);
    for (unsigned round = 0, visit; round < 1000; round++) {
        const sdb_trie *seen = sdb_shared_trie_enter(shared, &visit);

        memcpy(before, model, sizeof model);
        for (unsigned i = 0; i < 50; i++) {
            struct entry *e = &model[random_below(&random, model_count)];
            bool puts = random_below(&random, 10) < (round / 100 % 2 ? 1 : 8);
            void *value = puts ? (void *)(uintptr_t)(random_next(&random) | 1) : NULL, *old;

            sparing.refusals = (int)random_below(&random, 100);
            if (sdb_shared_trie_set(shared, slice(e), value, &old) != SDB_OK) continue;
            ck_assert_ptr_eq(old, e->value);
            e->value = value;
        }
        expect_all(seen, before);
        sdb_shared_trie_leave(shared, visit);
    }
    sdb_shared_trie_wait(shared);
    ck_assert_int_le(sparing.out, 2 * (long)model_count + 3); /* nothing old is left */
    sdb_shared_trie_free(shared);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("trie");
    TCase *cases = tcase_create("trie");

    tcase_set_timeout(cases, 20);
    tcase_add_loop_test(cases, it_answers_as_a_sorted_list_does, 0, 3);
    tcase_add_test(cases, keys_may_be_long_and_deep);
    tcase_add_test(cases, without_memory_nothing_changes);
    tcase_add_loop_test(cases, who_is_inside_a_shared_one_sees_no_change, 0, 3);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
