/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ring.c
 *
 * Idea: RENDEZVOUS has no ring. Each node draws a number for the key, and who has the least wins.
 *   Drawn as waiting times are, ever shorter the greater the weight, each wins as often as its
 *   weight says, and who comes or goes changes nothing between the others.
 *   KETAMA and MAGLEV have points, each a node's. A key has a place among them; where its node may
 *   not have it, the points behind it decide. KETAMA's lie where digests of the nodes' names say.
 *   MAGLEV's are a table, of which nodes in turn take the next free place of their own order.
 * Invariants: I1 members are in the order of their hashes, so that the order in which they were
 *   given does not matter. I2 one without weight has no point, and draws no number; not all are so.
 * Costs: RENDEZVOUS 16 bytes a node, and 10 ns for each in a search. KETAMA 1280 bytes a node, and
 *   a digest of the key; MAGLEV 512 KB, from 656 nodes on 5 MB, and some ms to make them.
 * Source: highest random weight, Thaler & Ravishankar 1998; Maglev, Eisenbud et al. 2016;
 *   libketama; bounded loads, Mirrokni et al. 2018; jump consistent hash, Lamping & Veach 2014.
 */
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/ring.h>
#include <sdb/table.h>

#include "engine/base/bytes.h"
#include "engine/base/md.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { KETAMA_DIGESTS = 40 };      /* of a node of middle weight, with four points each */
enum { MAGLEV_POINTS = 65537, MAGLEV_NODES = 655, MAGLEV_MORE = 655373 }; /* prime */

struct member {
    uint64_t hash; /* of the name */
    uint32_t weight;
    uint32_t node; /* its index, for the caller */
};

struct point {
    uint32_t at; /* KETAMA: where it lies */
    uint32_t member;
};

struct sdb_ring {
    const sdb_allocator *allocator;
    sdb_ring_kind kind;
    size_t count, point_count;
    uint64_t weight; /* of all */
    struct point *points;
    struct member members[];
};

/* ---- points ------------------------------------------------------------------------------- */

static int compare_points(const void *a, const void *b)
{
    const struct point *x = a, *y = b;

    if (x->at != y->at) return x->at < y->at ? -1 : 1;
    return (x->member > y->member) - (x->member < y->member);
}

/* How many digests a node has; reckoned as libketama does, whose numbers are short. */
static unsigned ketama_digests(const sdb_ring *r, uint32_t weight)
{
    float part = (float)weight / (float)r->weight;

    return (unsigned)(float)(part * (double)KETAMA_DIGESTS * (double)(float)r->count);
}

static sdb_status place_ketama(sdb_ring *r, const sdb_ring_node *nodes)
{
    size_t count = 0;

    for (size_t i = 0; i < r->count; i++) count += 4 * (size_t)ketama_digests(r, nodes[i].weight);
    r->points = sdb__mem_alloc(r->allocator, count * sizeof *r->points);
    if (!r->points) return SDB_NOMEM;
    for (uint32_t i = 0; i < r->count; i++) {
        const char *name = nodes[r->members[i].node].name;

        for (unsigned k = 0, digests = ketama_digests(r, r->members[i].weight); k < digests; k++) {
            uint8_t digest[MD5_SIZE];
            char number[16];
            int size = snprintf(number, sizeof number, "-%u", k);

            sdb__md5(name, strlen(name), number, (size_t)size, digest);
            for (unsigned part = 0; part < MD5_SIZE; part += 4)
                r->points[r->point_count++] = (struct point){get_u32(digest + part), i};
        }
    }
    qsort(r->points, count, sizeof *r->points, compare_points);
    return SDB_OK;
}

/* A member's order of places, and what it has saved for its next turn. */
struct taker {
    uint32_t at, step;
    uint64_t saved;
};

static void take_places(sdb_ring *r, struct taker *takers, uint32_t most)
{
    size_t left = r->point_count;

    for (size_t i = 0;; i = i + 1 < r->count ? i + 1 : 0) {
        struct taker *t = &takers[i];

        t->saved += r->members[i].weight;
        if (t->saved < most) continue;
        t->saved -= most;
        while (r->points[t->at].member != UINT32_MAX)
            t->at = (uint32_t)((t->at + (uint64_t)t->step) % r->point_count);
        r->points[t->at].member = (uint32_t)i;
        if (--left == 0) return;
    }
}

static sdb_status place_maglev(sdb_ring *r)
{
    struct taker *takers;
    uint32_t most = 0;

    if (r->count > SDB_RING_MAGLEV_MOST)
        return FAIL(SDB_LIMIT, "a ring of this kind can have at most %d nodes, got %zu",
                    SDB_RING_MAGLEV_MOST, r->count);
    r->point_count = r->count > MAGLEV_NODES ? MAGLEV_MORE : MAGLEV_POINTS;
    r->points = sdb__mem_alloc(r->allocator, r->point_count * sizeof *r->points);
    takers = sdb__mem_zalloc(r->allocator, r->count, sizeof *takers);
    if (!r->points || !takers) {
        sdb__mem_free(r->allocator, takers);
        return SDB_NOMEM;
    }
    memset(r->points, 0xff, r->point_count * sizeof *r->points);
    for (size_t i = 0; i < r->count; i++) {
        uint64_t hash = r->members[i].hash;

        takers[i].at = (uint32_t)((hash >> 32) % r->point_count);
        takers[i].step = (uint32_t)((uint32_t)hash % (r->point_count - 1) + 1);
        if (r->members[i].weight > most) most = r->members[i].weight;
    }
    take_places(r, takers, most);
    sdb__mem_free(r->allocator, takers);
    return SDB_OK;
}

/* The point that has a key. */
static size_t find_point(const sdb_ring *r, sdb_slice key)
{
    size_t low = 0, high = r->point_count;
    uint8_t digest[MD5_SIZE];
    uint32_t at;

    if (r->kind == SDB_RING_MAGLEV) return sdb__digest(key.data, key.size, 0) % r->point_count;
    sdb__md5(key.data, key.size, NULL, 0, digest);
    at = get_u32(digest);
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (r->points[middle].at < at)
            low = middle + 1;
        else
            high = middle;
    }
    return low == r->point_count ? 0 : low;
}

/* ---- numbers that are drawn --------------------------------------------------------------- */

/* How long a member would wait for the key; the first one has it. */
static double draw(const struct member *m, uint64_t key)
{
    uint64_t x = m->hash ^ key;

    x = (x ^ x >> 32) * UINT64_C(0xd6e8feb86659fd93);
    x = (x ^ x >> 32) * UINT64_C(0xd6e8feb86659fd93);
    x ^= x >> 32;
    return -log((double)((x >> 11) + 1) * 0x1p-53) / m->weight;
}

/*
 * The first member behind `after`, of those with less than `share` for each unit of weight, if
 * there are `loads`. r->count: there is none.
 */
static size_t find_drawn(const sdb_ring *r, uint64_t key, double after, const uint64_t *loads,
                         double share, double *out_wait)
{
    size_t found = r->count;
    double least = INFINITY;

    for (size_t i = 0; i < r->count; i++) {
        const struct member *m = &r->members[i];
        double wait = m->weight ? draw(m, key) : INFINITY;

        if (wait <= after || wait >= least) continue;
        if (loads && (double)loads[m->node] >= share * m->weight) continue;
        least = wait;
        found = i;
    }
    if (out_wait) *out_wait = least;
    return found;
}

/* ---- asking ------------------------------------------------------------------------------- */

size_t sdb_ring_find(const sdb_ring *r, sdb_slice key)
{
    size_t found = r->points ? r->points[find_point(r, key)].member :
                   find_drawn(r, sdb__digest(key.data, key.size, 0), -1, NULL, 0, NULL);

    return r->members[found].node;
}

static bool is_among(const size_t *nodes, size_t count, size_t node)
{
    while (count && nodes[count - 1] != node) count--;
    return count;
}

size_t sdb_ring_order(const sdb_ring *r, sdb_slice key, size_t *out_nodes, size_t count)
{
    size_t found = 0;

    if (r->points) {
        size_t first = find_point(r, key);

        for (size_t i = 0; i < r->point_count && found < count; i++) {
            size_t node = r->members[r->points[(first + i) % r->point_count].member].node;

            if (!is_among(out_nodes, found, node)) out_nodes[found++] = node;
        }
    } else {
        uint64_t hash = sdb__digest(key.data, key.size, 0);
        double wait = -1;

        for (; found < count; found++) {
            size_t member = find_drawn(r, hash, wait, NULL, 0, &wait);

            if (member == r->count) break;
            out_nodes[found] = r->members[member].node;
        }
    }
    return found;
}

size_t sdb_ring_balance(const sdb_ring *r, sdb_slice key, const uint64_t *loads, unsigned percent)
{
    size_t found = r->count, first;
    double all = 1, share;

    for (size_t i = 0; i < r->count; i++) all += (double)loads[i];
    share = all / (double)r->weight * (1 + percent / 100.0); /* for each unit of weight */
    if (!r->points) {
        found = find_drawn(r, sdb__digest(key.data, key.size, 0), -1, loads, share, NULL);
    } else {
        first = find_point(r, key);
        for (size_t i = 0; i < r->point_count && found == r->count; i++) {
            size_t member = r->points[(first + i) % r->point_count].member;
            const struct member *m = &r->members[member];

            if ((double)loads[m->node] < share * m->weight) found = member;
        }
    }
    if (found == r->count) return sdb_ring_find(r, key); /* loads that only rounding tells apart */
    return r->members[found].node;
}

uint32_t sdb_ring_jump(uint64_t key, uint32_t count)
{
    uint64_t at = 0, next = 0;

    while (next < count) {
        at = next;
        key = key * UINT64_C(2862933555777941757) + 1;
        next = (uint64_t)((double)(at + 1) * (0x1p31 / (double)((key >> 33) + 1)));
    }
    return (uint32_t)at;
}

/* ---- the ring ----------------------------------------------------------------------------- */

static int compare_members(const void *a, const void *b)
{
    const struct member *x = a, *y = b;

    return (x->hash > y->hash) - (x->hash < y->hash);
}

/* Takes over names and weights, and refuses a name that is there twice. */
static sdb_status enter_nodes(sdb_ring *r, const sdb_ring_node *nodes)
{
    sdb_table *names;
    sdb_status status = sdb_table_new(r->allocator, &names);

    if (status != SDB_OK) return status;
    for (size_t i = 0; i < r->count && status == SDB_OK; i++) {
        size_t size = nodes[i].name ? strlen(nodes[i].name) : 0;
        void *old = NULL;

        r->members[i].hash = size ? sdb__digest(nodes[i].name, size, 0) : 0;
        r->members[i].weight = nodes[i].weight;
        r->members[i].node = (uint32_t)i;
        r->weight += nodes[i].weight;
        status = sdb_table_put(names, (sdb_slice){nodes[i].name, size}, r, &old);
        if (status == SDB_OK && old)
            status = FAIL(SDB_INVALID, "duplicate ring node name %s", nodes[i].name);
        else if (status == SDB_OK && !size)
            status = FAIL(SDB_INVALID, "ring node %zu has no name", i);
    }
    sdb_table_free(names);
    if (!MUTANT(nodes_stay_as_given))
        qsort(r->members, r->count, sizeof *r->members, compare_members);
    return status;
}

sdb_status sdb_ring_new(const sdb_allocator *allocator, sdb_ring_kind kind,
                        const sdb_ring_node *nodes, size_t count, sdb_ring **out_ring)
{
    sdb_status status;
    sdb_ring *r;

    if (!nodes || !count || !out_ring)
        return FAIL(SDB_INVALID, "sdb_ring_new: the node list is empty or an argument is NULL");
    if ((unsigned)kind > SDB_RING_KETAMA)
        return FAIL(SDB_INVALID, "sdb_ring_new: unknown ring kind %d", (int)kind);
    if (count >= UINT32_MAX) return FAIL(SDB_LIMIT, "too many nodes for a ring: %zu", count);
    if (!allocator) allocator = &sdb__mem_default;
    r = sdb__mem_zalloc(allocator, 1, sizeof *r + count * sizeof *r->members);
    if (!r) return SDB_NOMEM;
    r->allocator = allocator;
    r->kind = kind;
    r->count = count;
    status = enter_nodes(r, nodes);
    if (status == SDB_OK && !r->weight)
        status = FAIL(SDB_INVALID, "all %zu ring nodes have weight 0", count);
    if (status == SDB_OK && kind == SDB_RING_KETAMA) status = place_ketama(r, nodes);
    if (status == SDB_OK && kind == SDB_RING_MAGLEV) status = place_maglev(r);
    if (status == SDB_OK)
        *out_ring = r;
    else
        sdb_ring_free(r);
    return status;
}

void sdb_ring_free(sdb_ring *r)
{
    if (!r) return;
    sdb__mem_free(r->allocator, r->points);
    sdb__mem_free(r->allocator, r);
}
