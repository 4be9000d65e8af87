/* SPDX-License-Identifier: Apache-2.0 */
/* test_skiplist.c: a skip list against a table of all keys that there may be. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sdb/skiplist.h>

#include "engine/base/clock.h"
#include "engine/base/skiplist.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"

enum { KEY_MOST = 11, KEYS = 3000, STEPS = 1000000 };

/* In their order, each once. */
static struct key {
    uint8_t data[KEY_MOST];
    size_t size;
} keys[KEYS];

static int compare_keys(const void *a, const void *b)
{
    const struct key *x = a, *y = b;
    int order = memcmp(x->data, y->data, x->size < y->size ? x->size : y->size);

    return order ? order : (x->size > y->size) - (x->size < y->size);
}

static sdb_slice slice(const struct key *key) { return (sdb_slice){key->data, key->size}; }

/* Few letters, zero among them: so many keys begin with another, or end where it has zeros. */
static void make_keys(uint64_t *random)
{
    size_t made = 0;

    while (made < KEYS) {
        for (size_t i = made; i < KEYS; i++) {
            keys[i] = (struct key){.size = random_below(random, KEY_MOST + 1)};
            for (size_t j = 0; j < keys[i].size; j++)
                keys[i].data[j] = (uint8_t)(random_below(random, 3) * 127);
        }
        qsort(keys, KEYS, sizeof *keys, compare_keys);
        made = 1;
        for (size_t i = 1; i < KEYS; i++)
            if (compare_keys(&keys[made - 1], &keys[i]) != 0) keys[made++] = keys[i];
    }
}

/* ---- the list that others link their entries into ----------------------------------------- */

static struct skip_node *nodes[KEYS];

static struct skip_node *expected(size_t at, int way)
{
    for (; at < KEYS; at += (size_t)way)
        if (nodes[at]) return nodes[at];
    return NULL;
}

START_TEST(it_has_what_was_inserted_and_not_removed)
{
    uint64_t random = suite_seed("skiplist", sdb__random_seed());
    struct skiplist list = {.random = random};
    size_t count = 0;

    make_keys(&random);
    for (unsigned i = 0; i < STEPS; i++) {
        size_t at = random_below(&random, KEYS);
        const struct key *key = &keys[at];

        ck_assert_ptr_eq(sdb__skip_find(&list, 7, key->data, key->size), nodes[at]);
        ck_assert_ptr_eq(sdb__skip_seek(&list, 7, key->data, key->size), expected(at, 1));
        ck_assert_ptr_eq(sdb__skip_seek_before(&list, 7, key->data, key->size),
                         expected(at - 1, -1));
        ck_assert_ptr_null(sdb__skip_find(&list, 6, key->data, key->size));
        if (nodes[at] && random_below(&random, 2)) {
            sdb__skip_remove(&list, nodes[at]);
            free(nodes[at]);
            nodes[at] = NULL;
            count--;
        } else {
            unsigned height = sdb__skip_height(&list);
            struct skip_node *node = malloc(skip_node_size(height));

            ck_assert_ptr_nonnull(node);
            node->levels = height;
            sdb__skip_name(node, 7, key->data, key->size);
            ck_assert_ptr_eq(sdb__skip_insert(&list, node), nodes[at] ? nodes[at] : node);
            if (nodes[at]) free(node);
            else nodes[at] = node, count++;
        }
        ck_assert_uint_eq(list.count, count);
    }
    for (size_t i = 0; i < KEYS; i++) {
        if (nodes[i]) sdb__skip_remove(&list, nodes[i]);
        free(nodes[i]);
        nodes[i] = NULL;
    }
    ck_assert_ptr_null(skip_first(&list));
    ck_assert_uint_eq(list.levels, 0);
}
END_TEST

/* ---- the list that programs have ---------------------------------------------------------- */

enum { THREADS = 4, VALUE_MOST = 3000 };

static sdb_skiplist *list;
static _Atomic size_t added;

/* A value tells its key's number, and how long it is. */
static sdb_slice value_of(size_t number, uint64_t room[])
{
    size_t size = number % 100 ? 8 + number % 50 : VALUE_MOST;

    memset(room, 0, size);
    room[0] = number;
    return (sdb_slice){room, size};
}

static void *add_some(void *context)
{
    uint64_t random = *(const uint64_t *)context, room[VALUE_MOST / 8 + 1];

    for (size_t i = 0; i < KEYS; i++) {
        size_t at = random_below(&random, KEYS);
        sdb_skiplist_entry *entry;
        sdb_status status = sdb_skiplist_add(list, slice(&keys[at]), value_of(at, room), &entry);

        ck_assert(status == SDB_OK || status == SDB_EXISTS);
        added += status == SDB_OK;
        ck_assert_ptr_eq(sdb_skiplist_find(list, slice(&keys[at])), entry);
        ck_assert_uint_eq(*(const uint64_t *)sdb_skiplist_value(entry).data, at);
    }
    return NULL;
}

/* Every key that is there has its value, and they are in order both ways. */
static void expect_sound(void)
{
    const sdb_skiplist_entry *entry = sdb_skiplist_seek(list, (sdb_slice){NULL, 0}), *last = NULL;
    uint64_t room[VALUE_MOST / 8 + 1];
    size_t count = 0;

    for (; entry; last = entry, entry = sdb_skiplist_next(entry), count++) {
        sdb_slice value = sdb_skiplist_value(entry), key = sdb_skiplist_key(entry);
        size_t number = *(const uint64_t *)value.data;

        ck_assert_uint_lt(number, KEYS);
        ck_assert_uint_eq(value.size, value_of(number, room).size);
        ck_assert_mem_eq(value.data, room, value.size);
        ck_assert_uint_eq(key.size, keys[number].size);
        if (key.size) ck_assert_mem_eq(key.data, keys[number].data, key.size);
        ck_assert_ptr_eq(sdb_skiplist_before(list, key), last);
    }
    ck_assert_ptr_eq(sdb_skiplist_last(list), last);
    ck_assert_uint_eq(sdb_skiplist_count(list), count);
    ck_assert_uint_eq(added, count);
}

START_TEST(of_many_who_add_a_key_one_does)
{
    uint64_t random = suite_seed("skiplist", sdb__random_seed()), seeds[THREADS];
    pthread_t threads[THREADS];

    make_keys(&random);
    for (int round = 0; round < 5; round++) {
        added = 0;
        ck_assert_int_eq(sdb_skiplist_new(NULL, &list), SDB_OK);
        for (int i = 0; i < THREADS; i++) {
            seeds[i] = random_next(&random);
            ck_assert_int_eq(pthread_create(&threads[i], NULL, add_some, &seeds[i]), 0);
        }
        for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
        expect_sound();
        sdb_skiplist_free(list);
    }
}
END_TEST

START_TEST(without_memory_nothing_is_added)
{
    sdb_status status = SDB_NOMEM;

    for (int n = 1; status == SDB_NOMEM; n++) {
        struct sparing sparing = {.refusals = n};
        const sdb_allocator allocator = sparing_allocator(&sparing);

        status = sdb_skiplist_new(&allocator, &list);
        for (uint8_t i = 0; status == SDB_OK && i < 200; i++) {
            status = sdb_skiplist_add(list, (sdb_slice){&i, 1},
                                      (sdb_slice){NULL, i % 50 ? 30 : VALUE_MOST}, NULL);
            ck_assert_uint_eq(sdb_skiplist_count(list), (size_t)i + (status == SDB_OK));
        }
        if (status == SDB_OK) ck_assert_uint_gt(sdb_skiplist_bytes(list), 200 * 30);
        if (n > 1) sdb_skiplist_free(list); /* else there is none */
        ck_assert_int_eq(sparing.out, 0);
    }
    ck_assert_int_eq(status, SDB_OK);
}
END_TEST

START_TEST(what_cannot_be_is_refused)
{
    ck_assert_int_eq(sdb_skiplist_new(NULL, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb_skiplist_new(NULL, &list), SDB_OK);
    ck_assert_int_eq(sdb_skiplist_add(NULL, (sdb_slice){"a", 1}, (sdb_slice){NULL, 0}, NULL),
                     SDB_INVALID);
    ck_assert_int_eq(sdb_skiplist_add(list, (sdb_slice){"a", 1}, (sdb_slice){NULL, SIZE_MAX}, NULL),
                     SDB_NOMEM);
    ck_assert_ptr_null(sdb_skiplist_last(list));
    sdb_skiplist_free(list);
    sdb_skiplist_free(NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("skiplist");
    TCase *tcase = tcase_create("skiplist");

    tcase_set_timeout(tcase, 60);
    if (!suite_is_quick_tsan())
        tcase_add_test(tcase, it_has_what_was_inserted_and_not_removed);
    tcase_add_test(tcase, of_many_who_add_a_key_one_does);
    tcase_add_test(tcase, without_memory_nothing_is_added);
    tcase_add_test(tcase, what_cannot_be_is_refused);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
