/* SPDX-License-Identifier: Apache-2.0 */
/* test_orders_skiplist.c: what several add at once is all there, in every order of the steps. */
#include "tests/engine/sync/explore.h"

#include <stdio.h>

#include "engine/base/skiplist.c"
#include "tests/lib/suite.h"

enum { ADDING = 2, EACH = 2, HEIGHT = 2, BORDER = 'm' };

/* A node with room for its links. */
struct entry {
    char key;
    union {
        struct skip_node node;
        uint8_t room[sizeof(struct skip_node) + HEIGHT * sizeof(struct skip_node *)];
    } at;
};

static struct skiplist list;
static struct entry border, entries[ADDING][EACH];
static struct skip_node *linked[ADDING][EACH];

static struct skip_node *name(struct entry *entry, char key)
{
    entry->key = key;
    entry->at.node.levels = HEIGHT;
    sdb__skip_name(&entry->at.node, 1, &entry->key, 1);
    return &entry->at.node;
}

static void begin(void)
{
    memset(&list, 0, sizeof list);
    ck_assert_ptr_nonnull(sdb__skip_insert(&list, name(&border, BORDER)));
}

/* Two add a key of their own, and one that the other adds, too; a third looks. */
static void add_or_look(unsigned thread)
{
    if (thread < ADDING) {
        for (unsigned i = 0; i < EACH; i++) {
            struct skip_node *node = name(&entries[thread][i], i ? 'x' : (char)('a' + thread));

            linked[thread][i] = sdb__skip_insert(&list, node);
            explore_claim(sdb__skip_find(&list, 1, node->key, 1) == linked[thread][i]);
        }
    } else {
        char last = 0;
        bool met = false;

        for (struct skip_node *node = skip_first(&list); node; node = skip_next(node)) {
            char key = *(const char *)node->key;

            explore_claim(key > last);
            last = key;
            met |= key == BORDER;
        }
        explore_claim(met);
    }
}

static void end(void)
{
    ck_assert_uint_eq(atomic_load(&list.count), 4);
    ck_assert_ptr_eq(linked[0][1], linked[1][1]); /* of two equal ones both have the same */
    for (unsigned level = 0; level < HEIGHT; level++) {
        const struct skip_node *node = atomic_load(&list.heads[level]);
        char keys[8] = "";

        for (size_t i = 0; node && i < sizeof keys - 1; node = atomic_load(&node->next[level]))
            keys[i++] = *(const char *)node->key;
        ck_assert_str_eq(keys, "abmx");
    }
}

START_TEST(what_several_add_at_once_is_all_there)
{
    const struct explore_case c = {ADDING + 1, 2, begin, add_or_look, end};
    uint64_t orders = explore(&c);

    printf("%llu orders\n", (unsigned long long)orders);
    ck_assert_uint_gt(orders, 1000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("orders of skip lists");
    TCase *tcase = tcase_create("orders");

    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, what_several_add_at_once_is_all_there);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
