/* SPDX-License-Identifier: Apache-2.0 */
/*
 * losers.h: the first of some sorted sequences, again and again: a tournament tree of losers.
 *
 * *Players* are the numbers 0 … count-1; what each stands for is the caller's. Match m, 1 …
 * count-1, is between the winners of 2m and 2m + 1, where count + p is player p, and keeps its
 * loser. When the winner has gone on to its next value only its own matches are played again:
 *
 *            1: c          winner a
 *          2: f   3: d     a becomes e: it beats f, and loses to c, which is the winner then
 *          a  f   c  d
 *
 * Of equal ones the lower number wins, so a merge is stable; and a match notes a draw, so that it
 * takes no comparison to know whether another player has what the winner has.
 *
 * Costs: count - 1 comparisons to begin, log2 count for each next one: half of what a heap needs.
 * With a function that is known where it is called all of it is compiled in line.
 * Source: Knuth, TAOCP 3, 5.4.1. Not here: players that come and go (heap.h); one that has ended
 * compares above all others.
 */
#ifndef SDB_ENGINE_BASE_LOSERS_H
#define SDB_ENGINE_BASE_LOSERS_H

#include <stdbool.h>
#include <stdint.h>

#define LOSERS_NOBODY UINT32_MAX

/* The caller keeps as many as there are players. */
struct match {
    uint32_t loser;
    bool is_draw;
};

/* Below 0, 0 or above 0, as what player a has comes before, with or behind what b has. */
typedef int (*losers_fn)(const void *context, uint32_t a, uint32_t b);

/*
 * Plays the matches of the last winner, which has changed, and returns the winner. (While the tree
 * is being made a player waits where it has no opponent yet: LOSERS_NOBODY.)
 */
static inline __attribute__((always_inline)) uint32_t
losers_replay(losers_fn compare, const void *context, struct match *matches, uint32_t count,
              uint32_t player)
{
    for (uint32_t m = (count + player) / 2; m && player != LOSERS_NOBODY; m /= 2) {
        uint32_t other = matches[m].loser, swap;
        int order = other == LOSERS_NOBODY ? 1 : compare(context, player, other);

        /* who wins cannot be guessed: so there is no branch */
        swap = (player ^ other) & -(uint32_t)((order > 0) | ((order == 0) & (other < player)));
        matches[m] = (struct match){other ^ swap, order == 0};
        player ^= swap;
    }
    return player;
}

/* Plays all matches of `count` players, at least one, and returns the winner. */
static inline __attribute__((always_inline)) uint32_t
losers_begin(losers_fn compare, const void *context, struct match *matches, uint32_t count)
{
    uint32_t winner = LOSERS_NOBODY;

    for (uint32_t m = 1; m < count; m++) matches[m].loser = LOSERS_NOBODY;
    for (uint32_t p = 0; p < count; p++)
        winner = losers_replay(compare, context, matches, count, p);
    return winner;
}

/* Has another player what the winner has? */
static inline bool losers_is_tied(const struct match *matches, uint32_t count, uint32_t winner)
{
    bool is_tied = false;

    for (uint32_t m = (count + winner) / 2; m; m /= 2) is_tied |= matches[m].is_draw;
    return is_tied;
}

#endif
