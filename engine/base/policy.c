/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy.c
 *
 * Idea: every policy is some queues, linked through arrays of slot numbers, and a rule for what
 *   happens to the slot at the old end; LFU has one for each worth, in a circle. Uses are counted
 *   in bytes that others may write at any time, so every rule reads a counter once and acts on
 *   what it read.
 * Invariants: I1 a slot is in exactly one queue, or out, or unused: `where` says which. I2 a key is
 *   remembered as a ghost only while no slot in use holds it. I3 a search ends after STEPS_EACH
 *   steps a slot, even if others keep counting uses.
 * Costs: O(1) amortised; memory a slot: sdb__policy_cost.
 * Source: S3-FIFO: Yang et al., "FIFO queues are all you need for cache eviction", SOSP 2023,
 *   algorithm 1, with the ghosts' number fixed at nine tenths of the capacity and the
 *   sizes of the two queues in proportion to what is in use, which need not be all. SIEVE: Zhang et
 *   al., NSDI 2024. TINYLFU: W-TinyLFU, Einziger et al., 2017. CLOCK: Corbató 1969. LFU: with
 *   dynamic ageing, Arlitt et al., 2000; a bound on uses makes queues do for its heap.
 * Not here: locks; what is in the slots.
 */
#include "engine/base/policy.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#include "engine/base/ghost.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/sketch.h"
#include "engine/base/status.h"

enum { SMALL_PART = 10, PROMOTED_USES = 2, STEPS_EACH = POLICY_USES_MOST + 2 };
enum { QUEUE_MAIN, QUEUE_SMALL, QUEUE_TRIAL };
enum { QUEUES = POLICY_LFU_MOST + 1, IS_OUT = 64, IS_UNUSED = 128 };
enum { TINY_SMALL_PART = 100 }; /* TINYLFU */

/* Newest at the head, oldest at the tail. */
struct queue {
    uint32_t head, tail, count;
};

/* A slot's neighbours in its queue. */
struct links {
    uint32_t newer, older;
};

struct policy {
    const sdb_allocator *allocator;
    sdb_cache_policy kind;
    uint32_t capacity;
    policy_uses *uses;
    size_t stride;
    struct links *links;
    uint8_t *where;
    uint32_t hand;           /* SIEVE: the next to be judged; POLICY_NONE: begin at the tail */
    uint64_t *keys;          /* S3FIFO, TINYLFU */
    struct ghost ghost;      /* S3FIFO */
    struct sketch sketch;    /* TINYLFU */
    uint8_t *frequency;      /* LFU: uses since it came, which was one */
    unsigned age;            /* LFU: the queue of the last victim; the worth of others is above */
    uint32_t count;          /* of slots in all queues */
    struct queue queues[QUEUES];
};

static const char *const names[] = {"s3fifo", "s3fifo", "sieve", "clock", "lru", "lfu", "fifo",
                                    "tinylfu"};

enum { KINDS = sizeof names / sizeof names[0] };

const char *sdb__policy_name(sdb_cache_policy kind)
{
    return (unsigned)kind < KINDS ? names[kind] : NULL;
}

uint32_t sdb__policy_cost(sdb_cache_policy kind)
{
    uint32_t bytes = 2 * sizeof(uint32_t) + sizeof(uint8_t) + sizeof(policy_uses);

    if (kind == SDB_CACHE_DEFAULT || kind == SDB_CACHE_S3FIFO)
        bytes += 2 * sizeof(uint64_t) + 4 * sizeof(uint32_t); /* key; ring and table of ghosts */
    if (kind == SDB_CACHE_TINYLFU) bytes += 3 * sizeof(uint64_t); /* key; sketch */
    return kind == SDB_CACHE_LFU ? bytes + sizeof(uint8_t) : bytes;
}

/* Has an array hold `count` elements. */
static sdb_status resize(struct policy *p, void *array_pointer, uint32_t count, size_t size)
{
    size_t capacity = 0;

    return sdb__mem_reserve(p->allocator, array_pointer, &capacity, count, size);
}

void sdb__policy_move_uses(struct policy *p, policy_uses *uses)
{
    p->uses = uses;
}

sdb_status sdb__policy_grow(struct policy *p, uint32_t capacity, policy_uses *uses)
{
    p->uses = uses;
    TRY(resize(p, &p->links, capacity, sizeof *p->links));
    TRY(resize(p, &p->where, capacity, sizeof *p->where));
    if (p->kind == SDB_CACHE_LFU) TRY(resize(p, &p->frequency, capacity, sizeof *p->frequency));
    if (p->kind == SDB_CACHE_TINYLFU) {
        TRY(resize(p, &p->keys, capacity, sizeof *p->keys));
        TRY(sdb__sketch_grow(&p->sketch, p->allocator, capacity));
    }
    if (p->kind == SDB_CACHE_S3FIFO) {
        uint32_t small = capacity / SMALL_PART ? capacity / SMALL_PART : 1;

        TRY(resize(p, &p->keys, capacity, sizeof *p->keys));
        TRY(sdb__ghost_grow(&p->ghost, p->allocator, capacity > small ? capacity - small : 1));
    }
    if (capacity <= p->capacity) return SDB_OK;
    memset(p->where + p->capacity, IS_UNUSED, capacity - p->capacity);
    p->capacity = capacity;
    return SDB_OK;
}

sdb_status sdb__policy_new(const sdb_allocator *allocator, sdb_cache_policy kind,
                           uint32_t capacity, policy_uses *uses, size_t stride,
                           struct policy **out_policy)
{
    struct policy *p = sdb__mem_zalloc(allocator, 1, sizeof *p);
    sdb_status status;

    if (!p) return SDB_NOMEM;
    p->allocator = allocator;
    p->kind = kind == SDB_CACHE_DEFAULT ? SDB_CACHE_S3FIFO : kind;
    p->stride = stride;
    p->hand = POLICY_NONE;
    for (unsigned i = 0; i < QUEUES; i++)
        p->queues[i] = (struct queue){POLICY_NONE, POLICY_NONE, 0};
    status = sdb__policy_grow(p, capacity, uses);
    if (status != SDB_OK) {
        sdb__policy_free(p);
        return status;
    }
    *out_policy = p;
    return SDB_OK;
}

void sdb__policy_free(struct policy *p)
{
    if (!p) return;
    sdb__ghost_done(&p->ghost, p->allocator);
    sdb__sketch_done(&p->sketch, p->allocator);
    sdb__mem_free(p->allocator, p->frequency);
    sdb__mem_free(p->allocator, p->keys);
    sdb__mem_free(p->allocator, p->where);
    sdb__mem_free(p->allocator, p->links);
    sdb__mem_free(p->allocator, p);
}

/* ---- counters ---- */

static policy_uses *uses_of(const struct policy *p, uint32_t slot)
{
    return (policy_uses *)((char *)p->uses + (size_t)slot * p->stride);
}

static uint8_t uses_get(const struct policy *p, uint32_t slot)
{
    return atomic_load_explicit(uses_of(p, slot), memory_order_relaxed);
}

static void uses_set(const struct policy *p, uint32_t slot, uint8_t uses)
{
    atomic_store_explicit(uses_of(p, slot), uses, memory_order_relaxed);
}

/* ---- queues ---- */

/* Puts a slot next to `newer`, on its older side; POLICY_NONE: at the head. */
static void link_behind(struct policy *p, unsigned which, uint32_t newer, uint32_t slot)
{
    struct queue *q = &p->queues[which];
    uint32_t *from_newer = newer == POLICY_NONE ? &q->head : &p->links[newer].older;
    uint32_t older = *from_newer;

    p->links[slot].newer = newer;
    p->links[slot].older = older;
    *from_newer = slot;
    if (older == POLICY_NONE)
        q->tail = slot;
    else
        p->links[older].newer = slot;
    q->count++;
    p->count++;
    p->where[slot] = (uint8_t)which;
}

static void link_newest(struct policy *p, unsigned which, uint32_t slot)
{
    link_behind(p, which, POLICY_NONE, slot);
}

static void unlink_slot(struct policy *p, uint32_t slot)
{
    struct queue *q = &p->queues[p->where[slot]];
    uint32_t newer = p->links[slot].newer, older = p->links[slot].older;

    if (p->hand == slot) p->hand = newer;
    if (newer == POLICY_NONE)
        q->head = older;
    else
        p->links[newer].older = older;
    if (older == POLICY_NONE)
        q->tail = newer;
    else
        p->links[older].newer = newer;
    q->count--;
    p->count--;
}

static void transfer(struct policy *p, unsigned which, uint32_t slot)
{
    unlink_slot(p, slot);
    link_newest(p, which, slot);
}

static void renew(struct policy *p, uint32_t slot)
{
    transfer(p, p->where[slot], slot);
}

/* ---- LFU: a slot is worth its uses more than the last victim was when it was used ---- */

static unsigned queue_above(const struct policy *p, unsigned uses)
{
    return (p->age + uses) % QUEUES;
}

static void add_uses(struct policy *p, uint32_t slot, unsigned uses)
{
    uses += p->frequency[slot];
    p->frequency[slot] = (uint8_t)(uses < POLICY_LFU_MOST ? uses : POLICY_LFU_MOST);
    transfer(p, queue_above(p, p->frequency[slot]), slot);
}

/* ---- TINYLFU: the small queue for newcomers, then trial; who is used there goes to main ---- */

static void use_tinylfu(struct policy *p, uint32_t slot, unsigned uses)
{
    while (uses--) sdb__sketch_add(&p->sketch, p->keys[slot]);
    transfer(p, p->where[slot] == QUEUE_SMALL ? QUEUE_SMALL : QUEUE_MAIN, slot);
}

/* The small queue keeps a hundredth of all, the main queue four fifths of the others. */
static void balance_tinylfu(struct policy *p, uint32_t small_most)
{
    const struct queue *small = &p->queues[QUEUE_SMALL], *main = &p->queues[QUEUE_MAIN];
    const struct queue *trial = &p->queues[QUEUE_TRIAL];

    while (small->count > small_most) transfer(p, QUEUE_TRIAL, small->tail);
    while (main->count > ((uint64_t)main->count + trial->count) * 4 / 5)
        transfer(p, QUEUE_TRIAL, main->tail);
}

/* ---- the same for all ---- */

void sdb__policy_near(const struct policy *p, uint64_t key)
{
    if (p->kind == SDB_CACHE_S3FIFO) sdb__ghost_near(&p->ghost, key);
}

void sdb__policy_insert(struct policy *p, uint32_t slot, uint64_t key)
{
    unsigned which = QUEUE_MAIN;

    assert(slot < p->capacity && p->where[slot] == IS_UNUSED);
    uses_set(p, slot, 0);
    if (p->kind == SDB_CACHE_LFU) {
        p->frequency[slot] = 1;
        which = queue_above(p, 1);
    }
    if (p->kind == SDB_CACHE_TINYLFU) {
        p->keys[slot] = key;
        sdb__sketch_add(&p->sketch, key);
        which = QUEUE_SMALL;
    }
    if (p->kind == SDB_CACHE_S3FIFO) {
        p->keys[slot] = key;
        if (!sdb__ghost_take(&p->ghost, key)) which = QUEUE_SMALL;
    }
    link_newest(p, which, slot);
}

void sdb__policy_hit(struct policy *p, uint32_t slot)
{
    assert(p->where[slot] < QUEUES);
    switch (p->kind) {
    case SDB_CACHE_LRU: renew(p, slot); break;
    case SDB_CACHE_LFU: add_uses(p, slot, 1); break;
    case SDB_CACHE_TINYLFU: use_tinylfu(p, slot, 1); break;
    default: policy_touch(uses_of(p, slot));
    }
}

/* LRU: those that were used become the newest, and keep their order among each other. */
static void fold_lru(struct policy *p)
{
    uint32_t slot = p->queues[QUEUE_MAIN].tail;

    for (uint32_t left = p->queues[QUEUE_MAIN].count; left; left--) {
        uint32_t newer = p->links[slot].newer;

        if (uses_get(p, slot)) {
            uses_set(p, slot, 0);
            renew(p, slot);
        }
        slot = newer;
    }
}

void sdb__policy_fold(struct policy *p)
{
    if (p->kind == SDB_CACHE_LRU) fold_lru(p);
    if (p->kind != SDB_CACHE_LFU && p->kind != SDB_CACHE_TINYLFU) return;
    for (uint32_t slot = 0; slot < p->capacity; slot++) {
        uint8_t uses = uses_get(p, slot);

        if (p->where[slot] >= QUEUES || !uses) continue;
        uses_set(p, slot, 0);
        if (p->kind == SDB_CACHE_LFU)
            add_uses(p, slot, uses);
        else
            use_tinylfu(p, slot, uses);
    }
}

/* ---- victims ---- */

/* The oldest of a queue that has no uses left; each turn costs one, or all with `forget`. */
static uint32_t oldest_unused(struct policy *p, unsigned which, bool forget)
{
    struct queue *q = &p->queues[which];

    for (uint64_t steps = (uint64_t)STEPS_EACH * q->count; steps; steps--) {
        uint8_t uses = uses_get(p, q->tail);

        if (!uses) break;
        uses_set(p, q->tail, forget ? 0 : uses - 1);
        renew(p, q->tail);
    }
    return q->tail;
}

static uint32_t victim_s3fifo(struct policy *p)
{
    struct queue *small = &p->queues[QUEUE_SMALL], *main = &p->queues[QUEUE_MAIN];
    uint32_t count = small->count + main->count;
    uint32_t small_most = count / SMALL_PART ? count / SMALL_PART : 1;

    while (small->count >= small_most || (small->count && !main->count)) {
        uint32_t slot = small->tail;

        if (uses_get(p, slot) < PROMOTED_USES) return slot;
        unlink_slot(p, slot);
        uses_set(p, slot, 0);
        link_newest(p, QUEUE_MAIN, slot);
        if (main->count > count - small_most) break;
    }
    return oldest_unused(p, QUEUE_MAIN, false);
}

static uint32_t victim_sieve(struct policy *p)
{
    struct queue *q = &p->queues[QUEUE_MAIN];
    uint32_t slot = p->hand == POLICY_NONE ? q->tail : p->hand;

    for (uint64_t steps = (uint64_t)STEPS_EACH * q->count; steps; steps--) {
        if (!uses_get(p, slot)) break;
        uses_set(p, slot, 0);
        slot = p->links[slot].newer == POLICY_NONE ? q->tail : p->links[slot].newer;
    }
    if (slot != POLICY_NONE) p->hand = slot; /* unlinking it moves the hand on */
    return slot;
}

/* The least worth, once the uses counted of those that would be it have been added. */
static uint32_t victim_lfu(struct policy *p)
{
    for (uint32_t steps = p->count;; steps--) {
        unsigned which = p->age;
        uint32_t slot;
        uint8_t uses;

        while (!p->queues[which].count) which = (which + 1) % QUEUES;
        slot = p->queues[which].tail;
        uses = uses_get(p, slot);
        if (!uses || !steps) {
            if (!MUTANT(old_uses_count_for_ever)) p->age = which;
            return slot;
        }
        uses_set(p, slot, 0);
        add_uses(p, slot, uses);
    }
}

/* The oldest of a queue that was not used since the last look; POLICY_NONE: there is none. */
static uint32_t oldest_tinylfu(struct policy *p, unsigned which)
{
    const struct queue *q = &p->queues[which];

    for (uint64_t steps = (uint64_t)STEPS_EACH * q->count; steps && q->count; steps--) {
        uint32_t slot = q->tail;
        uint8_t uses = uses_get(p, slot);

        if (!uses) break;
        uses_set(p, slot, 0);
        use_tinylfu(p, slot, uses);
    }
    return q->tail;
}

/*
 * Who leaves the small queue has to be worth more than who has been on trial the longest, without
 * counting its last use: in a loop over more than fits, all are used alike, and the newcomer alone
 * was used in this round. Taking it in would throw out the one that is needed next.
 */
static uint32_t victim_tinylfu(struct policy *p)
{
    const struct queue *small = &p->queues[QUEUE_SMALL];
    uint32_t count = small->count + p->queues[QUEUE_TRIAL].count + p->queues[QUEUE_MAIN].count;
    uint32_t small_most = count / TINY_SMALL_PART ? count / TINY_SMALL_PART : 1, slot, other;

    balance_tinylfu(p, small_most);
    other = oldest_tinylfu(p, QUEUE_TRIAL);
    if (other == POLICY_NONE) other = oldest_tinylfu(p, QUEUE_MAIN);
    if (small->count < small_most && other != POLICY_NONE) return other;
    slot = oldest_tinylfu(p, QUEUE_SMALL);
    if (other == POLICY_NONE || sdb__sketch_get(&p->sketch, p->keys[slot]) <=
                                    sdb__sketch_get(&p->sketch, p->keys[other]) + 1)
        return slot;
    transfer(p, QUEUE_TRIAL, slot);
    return other;
}

uint32_t sdb__policy_victim(struct policy *p)
{
    uint32_t slot = POLICY_NONE;

    if (!p->count) return POLICY_NONE;
    switch (p->kind) {
    case SDB_CACHE_DEFAULT:
    case SDB_CACHE_S3FIFO: slot = victim_s3fifo(p); break;
    case SDB_CACHE_SIEVE: slot = victim_sieve(p); break;
    case SDB_CACHE_LRU: /* exact where hits are, since then nothing is counted */
    case SDB_CACHE_CLOCK: slot = oldest_unused(p, QUEUE_MAIN, true); break;
    case SDB_CACHE_LFU: slot = victim_lfu(p); break;
    case SDB_CACHE_FIFO: slot = p->queues[QUEUE_MAIN].tail; break;
    case SDB_CACHE_TINYLFU: slot = victim_tinylfu(p); break;
    }
    sdb__policy_take(p, slot);
    return slot;
}

uint32_t sdb__policy_after(const struct policy *p, uint32_t slot)
{
    return p->links[slot].newer;
}

void sdb__policy_take(struct policy *p, uint32_t slot)
{
    assert(p->where[slot] < QUEUES);
    unlink_slot(p, slot);
    p->where[slot] |= IS_OUT;
}

void sdb__policy_gone(struct policy *p, uint32_t slot)
{
    assert(p->where[slot] & IS_OUT);
    if (p->kind == SDB_CACHE_S3FIFO && p->where[slot] == (QUEUE_SMALL | IS_OUT))
        sdb__ghost_add(&p->ghost, p->keys[slot]);
    p->where[slot] = IS_UNUSED;
}

void sdb__policy_stay(struct policy *p, uint32_t slot)
{
    unsigned which = p->where[slot] & ~(unsigned)IS_OUT;

    assert(p->where[slot] & IS_OUT);
    if (p->kind == SDB_CACHE_S3FIFO) which ^= QUEUE_MAIN ^ QUEUE_SMALL;
    if (p->kind == SDB_CACHE_TINYLFU) which = QUEUE_MAIN;
    if (p->kind == SDB_CACHE_LFU) which = queue_above(p, POLICY_LFU_MOST);
    if (p->kind == SDB_CACHE_SIEVE)
        link_behind(p, which, p->hand, slot);
    else
        link_newest(p, which, slot);
    if (p->kind == SDB_CACHE_TINYLFU && p->queues[QUEUE_SMALL].count) /* else they never leave */
        transfer(p, QUEUE_TRIAL, p->queues[QUEUE_SMALL].tail);
}

void sdb__policy_remove(struct policy *p, uint32_t slot)
{
    assert(p->where[slot] < QUEUES);
    unlink_slot(p, slot);
    p->where[slot] = IS_UNUSED;
}
