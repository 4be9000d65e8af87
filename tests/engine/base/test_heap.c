/* SPDX-License-Identifier: Apache-2.0 */
/* test_heap.c: a heap against a list that is searched for its least. */
#include <stddef.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/losers.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/heap.h>

enum { THINGS = 300, STEPS = 1000000, RANKS = 1000 };

struct thing {
    uint64_t rank;
    size_t place;
    bool is_in;
};

static struct thing things[THINGS];
static sdb_heap *heap;

static void expect_first(size_t count)
{
    uint64_t least = UINT64_MAX, rank = 0;
    struct thing *first = sdb_heap_first(heap, &rank);

    ck_assert_uint_eq(sdb_heap_count(heap), count);
    for (size_t i = 0; i < THINGS; i++)
        if (things[i].is_in && things[i].rank < least) least = things[i].rank;
    ck_assert((first != NULL) == (count > 0));
    if (!first) return;
    ck_assert(first->is_in);
    ck_assert_uint_eq(first->rank, least);
    ck_assert_uint_eq(rank, least);
}

/* Does one thing to a thing, or to the first; returns by how many there are more. */
static int step(uint64_t *random, struct thing *t)
{
    uint64_t rank = random_below(random, RANKS);

    if (!t->is_in && sdb_heap_count(heap) && random_below(random, 4) == 0) {
        struct thing *first = sdb_heap_replace(heap, rank, t);

        first->is_in = false;
        *t = (struct thing){rank, t->place, true};
        return 0;
    }
    if (!t->is_in) {
        *t = (struct thing){rank, 0, true};
        ck_assert_int_eq(sdb_heap_put(heap, rank, t), SDB_OK);
        return 1;
    }
    if (random_below(random, 3)) {
        t->rank = rank;
        sdb_heap_move(heap, t->place, rank);
        return 0;
    }
    if (random_below(random, 2)) t = sdb_heap_take(heap, NULL);
    else ck_assert_ptr_eq(sdb_heap_remove(heap, t->place), t);
    t->is_in = false;
    return -1;
}

START_TEST(the_first_is_the_least)
{
    uint64_t random = suite_seed("heap", sdb__random_seed()), rank, last = 0;
    size_t count = 0;

    ck_assert_int_eq(sdb_heap_new(NULL, offsetof(struct thing, place), &heap), SDB_OK);
    for (unsigned i = 0; i < STEPS; i++) {
        /* few things at times, then many */
        uint64_t among = i / 10000 % 2 ? THINGS : 10;

        count = (size_t)((long)count + step(&random, &things[random_below(&random, among)]));
        if (i % 8 == 0) expect_first(count);
    }
    while (sdb_heap_take(heap, &rank)) {
        ck_assert_uint_ge(rank, last);
        last = rank;
    }
    sdb_heap_free(heap);
}
END_TEST

START_TEST(the_best_of_many_are_kept)
{
    enum { BEST = 10, ALL = 5000 };
    uint64_t rank;
    char thing;

    ck_assert_int_eq(sdb_heap_new(NULL, SDB_HEAP_NO_PLACE, &heap), SDB_OK);
    for (uint64_t i = 0; i < ALL; i++) {
        uint64_t value = i * 7919 % ALL; /* each once */

        if (i < BEST)
            ck_assert_int_eq(sdb_heap_put(heap, value, &thing), SDB_OK);
        else if (sdb_heap_first(heap, &rank) && rank < value)
            ck_assert_ptr_eq(sdb_heap_replace(heap, value, &thing), &thing);
    }
    for (uint64_t i = ALL - BEST; i < ALL; i++) {
        ck_assert_ptr_nonnull(sdb_heap_take(heap, &rank));
        ck_assert_uint_eq(rank, i);
    }
    ck_assert_ptr_null(sdb_heap_take(heap, &rank));
    ck_assert_ptr_null(sdb_heap_replace(heap, 1, &thing));
    sdb_heap_free(heap);
}
END_TEST

START_TEST(without_memory_nothing_changes)
{
    struct sparing sparing = {.refusals = 1};
    const sdb_allocator allocator = sparing_allocator(&sparing);

    ck_assert_int_eq(sdb_heap_new(&allocator, SDB_HEAP_NO_PLACE, &heap), SDB_NOMEM);
    ck_assert_int_eq(sdb_heap_new(&allocator, SDB_HEAP_NO_PLACE, &heap), SDB_OK);
    sparing.refusals = 1;
    ck_assert_int_eq(sdb_heap_put_all(heap, (uint64_t[]){1}, (void *[]){things}, 1), SDB_NOMEM);
    ck_assert_uint_eq(sdb_heap_count(heap), 0);
    for (uint64_t i = 0; i < THINGS; i++) {
        sparing.refusals = 1;
        if (sdb_heap_put(heap, i, things) == SDB_OK) continue;
        ck_assert_uint_eq(sdb_heap_count(heap), i);
        ck_assert_int_eq(sdb_heap_put(heap, i, things), SDB_OK);
    }
    ck_assert_int_eq(sdb_heap_put(heap, 0, NULL), SDB_INVALID);
    sdb_heap_free(heap);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

START_TEST(many_are_put_at_once_and_know_their_places)
{
    uint64_t ranks[THINGS], random = 1;
    void *all[THINGS];

    for (size_t i = 0; i < THINGS; i++) {
        things[i] = (struct thing){ranks[i] = random_below(&random, RANKS), 0, true};
        all[i] = &things[i];
    }
    ck_assert_int_eq(sdb_heap_new(NULL, offsetof(struct thing, place), &heap), SDB_OK);
    ck_assert_int_eq(sdb_heap_put_all(heap, ranks, all, 7), SDB_OK);
    ck_assert_int_eq(sdb_heap_put_all(heap, ranks, (void *[]){things, NULL}, 2), SDB_INVALID);
    ck_assert_int_eq(sdb_heap_put_all(heap, ranks + 7, all + 7, THINGS - 7), SDB_OK);
    for (size_t i = 0; i < THINGS; i++) {
        expect_first(THINGS - i);
        ck_assert_ptr_eq(sdb_heap_remove(heap, things[i].place), &things[i]);
        things[i].is_in = false;
    }
    sdb_heap_free(heap);
}
END_TEST

/* ---- other kinds ---------------------------------------------------------------------------- */

START_TEST(both_ends_are_at_hand_though_memory_is_refused)
{
    enum { FEW = 50 };
    struct sparing sparing = {.refusals = 1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    uint64_t random = suite_seed("heap", sdb__random_seed()), rank, wanted;
    size_t counts[FEW] = {0}, count = 0;
    sdb_minmax *h;

    ck_assert_int_eq(sdb_minmax_new(&allocator, &h), SDB_NOMEM);
    ck_assert_int_eq(sdb_minmax_new(&allocator, &h), SDB_OK);
    for (unsigned i = 0; i < STEPS; i++) {
        sdb_minmax_end end = (sdb_minmax_end)random_below(&random, 2);

        ck_assert_uint_eq(sdb_minmax_count(h), count);
        if (random_below(&random, 10) < (i / 1000 % 3 ? 4 : 6)) {
            rank = random_below(&random, FEW);
            sparing.refusals = (int)random_below(&random, 2);
            if (sdb_minmax_put(h, rank, &counts[rank]) == SDB_OK) counts[rank]++, count++;
        } else if (count) {
            for (wanted = end ? FEW - 1 : 0; !counts[wanted];) end ? wanted-- : wanted++;
            ck_assert_ptr_eq(sdb_minmax_take(h, end, &rank), &counts[wanted]);
            ck_assert_uint_eq(rank, wanted);
            counts[rank]--, count--;
        } else {
            ck_assert_ptr_null(sdb_minmax_take(h, end, NULL));
        }
    }
    sdb_minmax_free(h);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

START_TEST(pairing_heaps_have_the_least_first_and_are_joined)
{
    enum { NODES = 60 };
    sdb_pairing heaps[2] = {{NULL}}, *owners[NODES] = {NULL};
    uint64_t random = suite_seed("heap", sdb__random_seed()), ranks[NODES];
    sdb_pairing_node nodes[NODES];

    for (unsigned i = 0; i < STEPS; i++) {
        uint64_t n = random_below(&random, NODES), what = random_below(&random, 100), least = RANKS;
        sdb_pairing *h = &heaps[what % 2];

        if (what < 20 && h->first) n = (uint64_t)(h->first - nodes);
        if (what == 99) {
            sdb_pairing_join(&heaps[1], &heaps[0]);
            for (n = 0; n < NODES; n++) owners[n] = owners[n] ? &heaps[1] : NULL;
        } else if (!owners[n]) {
            sdb_pairing_put(owners[n] = h, &nodes[n], ranks[n] = random_below(&random, RANKS));
        } else if (what < 30) {
            sdb_pairing_remove(owners[n], &nodes[n]);
            owners[n] = NULL;
        } else {
            sdb_pairing_move(owners[n], &nodes[n], ranks[n] = random_below(&random, RANKS));
        }
        for (n = 0; n < NODES; n++)
            if (owners[n] == h && ranks[n] < least) least = ranks[n];
        ck_assert_uint_eq(h->first ? h->first->rank : RANKS, least);
    }
}
END_TEST

/* ---- a tree of losers ----------------------------------------------------------------------- */

static int compare_players(const void *context, uint32_t a, uint32_t b)
{
    const struct thing *players = context;

    return (players[a].rank > players[b].rank) - (players[a].rank < players[b].rank);
}

START_TEST(the_winner_is_the_first_of_the_least_and_ties_are_known)
{
    enum { PLAYERS = 40 };
    uint64_t random = suite_seed("heap", sdb__random_seed());
    struct match matches[PLAYERS];

    for (uint32_t count = 1; count <= PLAYERS; count++) {
        uint32_t winner;

        for (uint32_t p = 0; p < count; p++) things[p].rank = random_below(&random, count);
        winner = losers_begin(compare_players, things, matches, count);
        for (unsigned i = 0; i < STEPS / PLAYERS; i++) {
            uint32_t first = 0, same = 0;

            for (uint32_t p = 0; p < count; p++)
                if (things[p].rank < things[first].rank) first = p;
            for (uint32_t p = 0; p < count; p++) same += things[p].rank == things[first].rank;
            ck_assert_uint_eq(winner, first);
            ck_assert(losers_is_tied(matches, count, winner) == (same > 1));
            things[winner].rank += random_below(&random, 2 * count);
            winner = losers_replay(compare_players, things, matches, count, winner);
        }
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("heap");
    TCase *cases = tcase_create("heap");

    tcase_set_timeout(cases, 20);
    tcase_add_test(cases, the_first_is_the_least);
    tcase_add_test(cases, the_best_of_many_are_kept);
    tcase_add_test(cases, without_memory_nothing_changes);
    tcase_add_test(cases, many_are_put_at_once_and_know_their_places);
    tcase_add_test(cases, both_ends_are_at_hand_though_memory_is_refused);
    tcase_add_test(cases, pairing_heaps_have_the_least_first_and_are_joined);
    tcase_add_test(cases, the_winner_is_the_first_of_the_least_and_ties_are_known);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
