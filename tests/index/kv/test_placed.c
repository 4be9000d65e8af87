/* SPDX-License-Identifier: Apache-2.0 */
/* test_placed.c: operations in the order of their keys, whatever these have in common. */
#include "tests/index/kv/kv_fixture.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/clock.h"
#include "index/kv/writeset/placed.h"

enum { MOST = 5000, KEY_MOST = 300, ROUNDS = 400 };

struct made {
    uint8_t key[KEY_MOST];
    size_t size;
};

/* Less than, equal or greater than 0, by the definition: keyspace, key, rank. */
static int compare(const struct placed *a, const struct placed *b)
{
    size_t shorter = a->key_size < b->key_size ? a->key_size : b->key_size;
    int order = (a->keyspace > b->keyspace) - (a->keyspace < b->keyspace);

    if (!order && shorter) order = memcmp(a->key, b->key, shorter);
    if (!order) order = (a->key_size > b->key_size) - (a->key_size < b->key_size);
    return order ? order : (a->rank > b->rank) - (a->rank < b->rank);
}

/* Lists operations whose keys begin alike, with bytes out of few or many. */
START_TEST(the_order_is_that_of_the_keys)
{
    static struct made keys[MOST];
    static struct placed placed[MOST];
    static bool seen[MOST];
    uint64_t random = suite_seed("test_placed", 5) + (uint64_t)_i;
    size_t count = random_below(&random, _i % 2 ? MOST : 40) + 1;
    size_t longest = _i % 5 == 0 ? KEY_MOST : _i % 5 == 1 ? 30 : 12;
    size_t alike = random_below(&random, longest), values = _i % 3 ? 256 : 2;
    uint32_t keyspaces = _i % 4 ? 3 : 100000;

    for (uint32_t i = 0; i < count; i++) {
        struct made *key = &keys[i];
        struct kv_op op = {.keyspace = (uint32_t)random_below(&random, keyspaces)};

        key->size = random_below(&random, longest + 1);
        for (size_t k = 0; k < key->size; k++)
            key->key[k] = k < alike ? 7 : (uint8_t)random_below(&random, values);
        op.key = (struct bytes){key->key, key->size};
        placed[i] = sdb__placed_make(&op, key->key, key->size, i);
    }
    sdb__placed_sort(placed, count);
    memset(seen, 0, sizeof seen);
    for (size_t i = 0; i < count; i++) {
        ck_assert(!seen[placed[i].rank]);
        seen[placed[i].rank] = true;
        ck_assert_ptr_eq(placed[i].key, keys[placed[i].rank].key);
        if (placed[i].head != node_word((struct bytes){placed[i].key, placed[i].key_size}))
            ck_abort_msg("the head of %zu is not its own", i);
        ck_assert(i == 0 || compare(&placed[i - 1], &placed[i]) < 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("placed");
    TCase *cases = tcase_create("placed");

    tcase_add_loop_test(cases, the_order_is_that_of_the_keys, 0, ROUNDS);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
