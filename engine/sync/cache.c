/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cache.c
 *
 * Idea: keys are spread over parts by their hash. A part has a table of its things, a policy that
 *   says who goes next (the page cache's: engine/base/policy.h), and a heap of those that expire;
 *   one lock guards it. What is being made is in the table already: who asks for it waits.
 * Invariants: I1 a thing has a reference for being in the table (`kept`), and one for each pin and
 *   each who waits; who takes the last one away frees it. I2 it has a slot of the policy if it is
 *   kept and has its value; only then its bytes count. I3 `drop` and `load` are called without a
 *   lock. I4 a part that has more than its bytes has nothing that is not pinned.
 * Costs: some 100 ns to pin and unpin; ITEM_COST bytes a thing beside its key and value.
 * Not here: who goes first (policy.c).
 */
#include <assert.h>
#include <pthread.h>
#include <sdb/cache.h>
#include <sdb/heap.h>
#include <stdalign.h>
#include <stdbool.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/policy.h"
#include "engine/base/status.h"
#include "engine/base/table.h"
#include "engine/base/thread.h"
#include "engine/sync/cache_limit.h"

enum { PARTS = 16, PARTS_MOST = 256, KEY_MOST = 65536, FIRST_SLOTS = 64, LINE = 64 };
enum { ITEM_COST = 192 }; /* the item, its slot, and its place in the table */

#define BYTES_DEFAULT (UINT64_C(64) << 20)
#define SHARE_LEAST (UINT64_C(1) << 20)

/* What each pin needs stands first, here and in a part: in one line of memory, if it can. */
struct item {
    sdb_cached face;   /* first: what the caller knows of it */
    struct part *part;
    uint64_t end_ns;   /* 0: it does not expire */
    unsigned refs;     /* I1 */
    uint32_t slot;     /* POLICY_NONE: it has none */
    bool kept, is_making, has_value;
    int8_t status;     /* of making it */
    uint32_t key_size;
    uint64_t hash;
    union {
        uint64_t bytes; /* with ITEM_COST and the key */
        char *why;      /* it could not be made: the sentence; NULL: no memory for it */
    };
    union {
        size_t place;      /* in the heap, if it expires */
        struct item *next; /* of those to be freed */
    };
    alignas(TABLE_HEAD) uint8_t head[TABLE_HEAD]; /* the table's */
    uint8_t key[];
};

struct part {
    alignas(LINE) pthread_mutex_t lock;
    uint64_t hits, bytes;
    uint32_t unpinned;   /* items with a slot that nobody has */
    uint32_t spare_count;
    /* seldom changed, so that each processor may keep them */
    alignas(LINE) sdb_table *items;
    sdb_heap *ends;
    struct policy *policy;
    struct item **slots;
    policy_uses *uses;
    uint32_t *spare;     /* slots that are free; the last one is taken first */
    uint32_t slot_count;
    uint64_t bytes_most;
    alignas(LINE) uint64_t misses;
    uint64_t evicted, expired;
    pthread_cond_t made; /* something is not being made any more */
};

struct sdb_cache {
    const sdb_allocator *allocator;
    void *memory; /* what the allocator gave: this is aligned within it */
    sdb_cache_options options;
    uint64_t seed;
    unsigned part_count;
    struct part parts[];
};

/* Whoever has it is done sooner than one has fallen asleep. */
static void lock_part(struct part *p)
{
    for (unsigned looks = 0; looks < LOOKS_MOST; looks++) {
        if (pthread_mutex_trylock(&p->lock) == 0) return;
        pause_between_looks();
    }
    (void)pthread_mutex_lock(&p->lock);
}

static sdb_slice key_of(const struct item *item)
{
    return (sdb_slice){item->key, item->key_size};
}

/* Sees to it that there is a slot to spare. */
static sdb_status reserve_slot(const sdb_cache *c, struct part *p)
{
    uint32_t count = p->slot_count ? 2 * p->slot_count : FIRST_SLOTS;
    struct item **slots;
    policy_uses *uses;
    uint32_t *spare;

    if (p->spare_count) return SDB_OK;
    slots = sdb__mem_resize(c->allocator, p->slots, count * sizeof *slots);
    if (!slots) return SDB_NOMEM;
    p->slots = slots;
    spare = sdb__mem_resize(c->allocator, p->spare, count * sizeof *spare);
    if (!spare) return SDB_NOMEM;
    p->spare = spare;
    uses = sdb__mem_resize(c->allocator, p->uses, count * sizeof *uses);
    if (!uses) return SDB_NOMEM;
    p->uses = uses;
    if (p->policy) {
        TRY(sdb__policy_grow(p->policy, count, uses));
    } else {
        TRY(sdb__policy_new(c->allocator, c->options.policy, count, uses, sizeof *uses,
                            &p->policy));
    }
    for (uint32_t i = count; i-- > p->slot_count;) p->spare[p->spare_count++] = i;
    p->slot_count = count;
    return SDB_OK;
}

/* ---- coming and going: under the part's lock ---------------------------------------------- */

/* Takes a reference away; what has none left goes to *gone, for free_items. */
static void unref(struct item *item, struct item **gone)
{
    if (--item->refs) return;
    item->next = *gone;
    *gone = item;
}

/* Frees what nobody has any more. Without a lock. */
static void free_items(const sdb_cache *c, struct item *gone)
{
    while (gone) {
        struct item *next = gone->next;

        if (gone->has_value && c->options.drop)
            c->options.drop(c->options.context, gone->face.value);
        if (gone->status != SDB_OK) sdb__mem_free(c->allocator, gone->why);
        sdb__mem_free(c->allocator, gone);
        gone = next;
    }
}

/* An item has left the table: forgets what is known of it. */
static void forget(struct part *p, struct item *item, bool is_victim, struct item **gone)
{
    if (item->slot != POLICY_NONE) {
        if (is_victim)
            sdb__policy_gone(p->policy, item->slot);
        else
            sdb__policy_remove(p->policy, item->slot);
        if (item->end_ns) (void)sdb_heap_remove(p->ends, item->place);
        p->spare[p->spare_count++] = item->slot;
        p->bytes -= item->bytes;
        if (item->refs == 1) p->unpinned--;
        item->slot = POLICY_NONE;
    }
    item->kept = false;
    unref(item, gone);
}

static void leave(struct part *p, struct item *item, bool is_victim, struct item **gone)
{
    (void)sdb_table_del(p->items, key_of(item));
    forget(p, item, is_victim, gone);
}

/* Has its key lead to an item, which somebody has. */
static sdb_status enter(struct part *p, struct item *item, struct item **gone)
{
    void *old;

    TRY(sdb_table_put(p->items, key_of(item), item, &old));
    if (old) forget(p, old, false, gone);
    item->kept = true;
    item->refs++;
    return SDB_OK;
}

/* Gives a kept item, which somebody has, a slot for its value. */
static sdb_status settle(const sdb_cache *c, struct part *p, struct item *item, uint64_t bytes,
                         uint64_t life_ns)
{
    uint64_t life = life_ns ? life_ns : c->options.life_ns;

    item->bytes = bytes + ITEM_COST + item->key_size;
    if (life && __builtin_add_overflow(sdb__clock_now_ns(), life, &item->end_ns))
        item->end_ns = UINT64_MAX;
    TRY(reserve_slot(c, p));
    if (life) TRY(sdb_heap_put(p->ends, item->end_ns, item));
    item->slot = p->spare[--p->spare_count];
    p->slots[item->slot] = item;
    p->bytes += item->bytes;
    sdb__policy_insert(p->policy, item->slot, item->hash);
    return SDB_OK;
}

static bool fits(const struct part *p, const struct item *item, uint64_t bytes)
{
    return bytes <= p->bytes_most && bytes + ITEM_COST + item->key_size <= p->bytes_most;
}

static void expire(struct part *p, struct item **gone)
{
    uint64_t end_ns, now;
    struct item *item;

    if (!sdb_heap_count(p->ends)) return;
    now = sdb__clock_now_ns();
    while ((item = sdb_heap_first(p->ends, &end_ns)) != NULL && end_ns <= now) {
        p->expired++;
        leave(p, item, false, gone);
    }
}

/* Hashing a short key twice costs little. */
static void expect_key(const struct part *p, sdb_slice key)
{
    if (key.size <= LINE) sdb__table_near(p->items, key);
}

/* Victims were not used for long, so their memory is far: it is fetched in two steps, ahead. */
static void expect_victims(const struct part *p, uint32_t victim)
{
    uint32_t slot = sdb__policy_after(p->policy, victim);

    if (slot == POLICY_NONE) return;
    expect_key(p, key_of(p->slots[slot]));
    sdb__policy_near(p->policy, p->slots[slot]->hash);
    slot = sdb__policy_after(p->policy, slot);
    if (slot == POLICY_NONE) return;
    __builtin_prefetch(p->slots[slot]);
    __builtin_prefetch(p->slots[slot]->key);
}

/* Lets items go until the others fit, or somebody has all that are left. */
static void make_room(struct part *p, struct item **gone)
{
    if (p->bytes > p->bytes_most) expire(p, gone);
    while (p->bytes > p->bytes_most && p->unpinned) {
        struct item *victim = p->slots[sdb__policy_victim(p->policy)];

        if (victim->refs > 1 && !MUTANT(pinned_value_evicted)) {
            sdb__policy_stay(p->policy, victim->slot);
            continue;
        }
        p->evicted++;
        expect_victims(p, victim->slot);
        leave(p, victim, true, gone);
    }
}

/* Lets go of an item that somebody had. If there is too much, it is what can leave (I4). */
static void let_go(struct part *p, struct item *item, struct item **gone)
{
    unref(item, gone);
    if (!item->kept || item->slot == POLICY_NONE || item->refs != 1) return;
    p->unpinned++;
    if (p->bytes > p->bytes_most) expire(p, gone);
    if (p->bytes <= p->bytes_most || !item->kept) return;
    p->evicted++;
    leave(p, item, false, gone);
}

/* ---- finding ------------------------------------------------------------------------------ */

/* A key's hash, with which its part is locked. */
static struct part *enter_part(sdb_cache *c, sdb_slice key, uint64_t *out_hash)
{
    struct part *p;

    *out_hash = sdb__digest(key.data, key.size, c->seed);
    p = &c->parts[(*out_hash >> 32) * c->part_count >> 32];
    lock_part(p);
    expect_key(p, key);
    return p;
}

static void leave_part(const sdb_cache *c, struct part *p, struct item *gone)
{
    (void)pthread_mutex_unlock(&p->lock);
    free_items(c, gone);
}

/* The item of a key, which may be being made; NULL: there is none that is still good. */
static struct item *find(struct part *p, sdb_slice key, struct item **gone)
{
    struct item *item = sdb_table_get(p->items, key);

    if (!item || !item->end_ns || item->end_ns > sdb__clock_now_ns()) return item;
    p->expired++;
    leave(p, item, false, gone);
    return NULL;
}

/* Pins an item that has a slot. */
static sdb_cached *pin(struct part *p, struct item *item)
{
    p->hits++;
    if (item->refs++ == 1) p->unpinned--;
    sdb__policy_hit(p->policy, item->slot);
    return &item->face;
}

/* An item that its maker has. */
static struct item *new_item(const sdb_cache *c, struct part *p, sdb_slice key, uint64_t hash)
{
    struct item *item = sdb__mem_alloc(c->allocator, sizeof *item + key.size);

    if (!item) return NULL;
    *item = (struct item){.part = p, .hash = hash, .refs = 1, .slot = POLICY_NONE,
                          .key_size = (uint32_t)key.size};
    if (key.size) memcpy(item->key, key.data, key.size);
    return item;
}

static sdb_status check_key(sdb_slice key)
{
    if (key.size && !key.data) return FAIL(SDB_INVALID, "the cache key is NULL");
    if (key.size > KEY_MOST)
        return FAIL(SDB_LIMIT, "a cache key of %zu bytes exceeds the maximum of %d", key.size,
                    KEY_MOST);
    return SDB_OK;
}

sdb_cached *sdb_cache_pin(sdb_cache *c, sdb_slice key)
{
    struct item *gone = NULL, *item;
    sdb_cached *cached = NULL;
    uint64_t hash;
    struct part *p = enter_part(c, key, &hash);

    item = find(p, key, &gone);
    if (item && item->slot != POLICY_NONE)
        cached = pin(p, item);
    else
        p->misses++;
    leave_part(c, p, gone);
    return cached;
}

void sdb_cache_unpin(sdb_cache *c, sdb_cached *cached)
{
    struct item *gone = NULL, *item = (struct item *)(void *)cached;
    struct part *p = item->part;

    lock_part(p);
    let_go(p, item, &gone);
    leave_part(c, p, gone);
}

int sdb_cache_del(sdb_cache *c, sdb_slice key)
{
    struct item *gone = NULL, *item;
    uint64_t hash;
    struct part *p = enter_part(c, key, &hash);

    item = find(p, key, &gone);
    if (item) leave(p, item, false, &gone);
    leave_part(c, p, gone);
    return item != NULL;
}

/* ---- putting ------------------------------------------------------------------------------ */

/* Keeps the value of an item that is in the table. If it cannot be, or is too large, it leaves. */
static sdb_status keep(const sdb_cache *c, struct part *p, struct item *item, uint64_t bytes,
                       uint64_t life_ns, struct item **gone)
{
    sdb_status status = fits(p, item, bytes) ? settle(c, p, item, bytes, life_ns) : SDB_END;

    if (status == SDB_OK) make_room(p, gone);
    if (status != SDB_OK) leave(p, item, false, gone);
    return status;
}

sdb_status sdb_cache_put(sdb_cache *c, sdb_slice key, void *value, uint64_t bytes,
                         uint64_t life_ns, sdb_cached **out_cached)
{
    struct item *gone = NULL, *item, *old;
    sdb_status status;
    struct part *p;
    uint64_t hash;

    if (!c) return FAIL(SDB_INVALID, "sdb_cache_put: cache is NULL");
    TRY(check_key(key));
    p = enter_part(c, key, &hash);
    if (p->policy) sdb__policy_near(p->policy, hash);
    item = new_item(c, p, key, hash);
    if (!item && (old = sdb_table_get(p->items, key)) != NULL) leave(p, old, false, &gone);
    status = item ? enter(p, item, &gone) : SDB_NOMEM;
    if (status == SDB_OK) status = keep(c, p, item, bytes, life_ns, &gone);
    if (status == SDB_END) status = SDB_OK; /* too large: nobody finds it */
    if (status == SDB_OK) {
        item->face.value = value;
        item->has_value = true;
        if (out_cached) *out_cached = &item->face;
    }
    if (item && (status != SDB_OK || !out_cached)) let_go(p, item, &gone);
    leave_part(c, p, gone);
    return status;
}

/* ---- making ------------------------------------------------------------------------------- */

/* Waits until an item has been made, or not. Under the lock. */
static sdb_status wait_for(struct part *p, struct item *item, struct item **gone,
                           sdb_cached **out_cached)
{
    sdb_status status;

    item->refs++;
    while (item->is_making) (void)pthread_cond_wait(&p->made, &p->lock);
    status = (sdb_status)item->status;
    if (status == SDB_OK)
        *out_cached = &item->face;
    else
        (void)FAIL(status, "%s", item->why ? item->why : sdb_status_text(status));
    if (status != SDB_OK) let_go(p, item, gone);
    return status;
}

/* This thread's last sentence, for others. NULL: no memory for it, and it is the last one still. */
static char *copy_sentence(const sdb_allocator *a)
{
    size_t size = strlen(sdb_errmsg()) + 1;
    char *copy = a->resize(a->context, NULL, size);

    return copy ? memcpy(copy, sdb_errmsg(), size) : NULL;
}

/* Has the value of an item made, which this thread has, for it and those who wait. */
static sdb_status make(const sdb_cache *c, struct part *p, struct item *item, sdb_cache_fn load,
                       void *context, struct item **gone)
{
    uint64_t bytes = 0;
    sdb_status status;

    item->is_making = true;
    (void)pthread_mutex_unlock(&p->lock);
    free_items(c, *gone); /* `load` may need what the value before has */
    *gone = NULL;
    status = load(context, key_of(item), &item->face.value, &bytes);
    if (status != SDB_OK) item->why = copy_sentence(c->allocator);
    lock_part(p);
    item->is_making = false;
    item->status = (int8_t)status;
    item->has_value = status == SDB_OK;
    if (item->kept && status == SDB_OK)
        (void)!keep(c, p, item, bytes, 0, gone); /* if it cannot be, those who have it have it */
    else if (item->kept)
        leave(p, item, false, gone);
    (void)pthread_cond_broadcast(&p->made);
    return status;
}

sdb_status sdb_cache_load(sdb_cache *c, sdb_slice key, sdb_cache_fn load, void *context,
                          sdb_cached **out_cached)
{
    struct item *gone = NULL, *item;
    sdb_status status = SDB_OK;
    struct part *p;
    uint64_t hash;

    if (!c || !load || !out_cached) return FAIL(SDB_INVALID, "sdb_cache_load: an argument is NULL");
    TRY(check_key(key));
    p = enter_part(c, key, &hash);
    item = find(p, key, &gone);
    if (item && item->slot != POLICY_NONE) {
        *out_cached = pin(p, item);
    } else if (item) {
        p->misses++;
        status = wait_for(p, item, &gone, out_cached);
    } else {
        p->misses++;
        item = new_item(c, p, key, hash);
        status = item ? enter(p, item, &gone) : SDB_NOMEM;
        if (status == SDB_OK) status = make(c, p, item, load, context, &gone);
        if (status == SDB_OK)
            *out_cached = &item->face;
        else if (item)
            let_go(p, item, &gone);
    }
    leave_part(c, p, gone);
    return status;
}

/* ---- the cache ---------------------------------------------------------------------------- */

static sdb_status init_part(const sdb_cache *c, struct part *p)
{
    (void)pthread_mutex_init(&p->lock, NULL);
    (void)pthread_cond_init(&p->made, NULL);
    p->bytes_most = c->options.bytes / c->part_count;
    TRY(sdb_table_new(c->allocator, &p->items));
    sdb__table_borrow(p->items);
    return sdb_heap_new(c->allocator, offsetof(struct item, place), &p->ends);
}

/* Drops what a part has. False: it was nothing. */
static bool empty_part(const sdb_cache *c, struct part *p)
{
    sdb_table_walk walk = {0};
    struct item *gone = NULL;
    bool had = false;
    void *item;

    lock_part(p);
    while (p->items && sdb_table_next(p->items, &walk, NULL, &item)) {
        assert(((struct item *)item)->refs == 1); /* nobody has it pinned */
        leave(p, item, false, &gone);
        had = true;
    }
    leave_part(c, p, gone);
    return had;
}

static void free_part(const sdb_cache *c, struct part *p)
{
    sdb_table_free(p->items);
    sdb_heap_free(p->ends);
    sdb__policy_free(p->policy);
    sdb__mem_free(c->allocator, p->spare);
    sdb__mem_free(c->allocator, p->uses);
    sdb__mem_free(c->allocator, p->slots);
    (void)pthread_cond_destroy(&p->made);
    (void)pthread_mutex_destroy(&p->lock);
}

static sdb_status check_options(const sdb_cache_options *options, sdb_cache_options *out)
{
    sdb_cache_options o = SDB_CACHE_OPTIONS_INIT;

    if (options && options->size != sizeof o)
        return FAIL(
            SDB_INVALID,
            "sdb_cache_new: options.size is %zu, not %zu: initialize with SDB_CACHE_OPTIONS_INIT",
            options->size, sizeof o);
    if (options) o = *options;
    if (!sdb__policy_name(o.policy))
        return FAIL(SDB_INVALID, "sdb_cache_new: unknown policy %d", (int)o.policy);
    if (o.parts > PARTS_MOST)
        return FAIL(SDB_INVALID, "a cache can have at most %d shards (options.parts), got %u",
                    PARTS_MOST, o.parts);
    if (!o.bytes) o.bytes = BYTES_DEFAULT;
    for (unsigned parts = PARTS; !o.parts; parts /= 2)
        if (parts == 1 || o.bytes / parts >= SHARE_LEAST) o.parts = parts;
    *out = o;
    return SDB_OK;
}

sdb_status sdb_cache_new(const sdb_allocator *allocator, const sdb_cache_options *options,
                         sdb_cache **out_cache)
{
    sdb_status status = SDB_OK;
    sdb_cache_options o;
    sdb_cache *c;
    void *memory;

    if (!out_cache) return FAIL(SDB_INVALID, "sdb_cache_new: out_cache is NULL");
    TRY(check_options(options, &o));
    if (!allocator) allocator = &sdb__mem_default;
    memory = sdb__mem_zalloc(allocator, 1, sizeof *c + o.parts * sizeof *c->parts + LINE);
    if (!memory) return SDB_NOMEM;
    c = (sdb_cache *)(((uintptr_t)memory + LINE - 1) & ~(uintptr_t)(LINE - 1));
    c->allocator = allocator;
    c->memory = memory;
    c->options = o;
    c->seed = sdb__random_seed();
    c->part_count = o.parts;
    for (unsigned i = 0; i < c->part_count; i++)
        if (init_part(c, &c->parts[i]) != SDB_OK) status = SDB_NOMEM;
    if (status == SDB_OK)
        *out_cache = c;
    else
        sdb_cache_free(c);
    return status;
}

void sdb_cache_free(sdb_cache *c)
{
    bool had;

    if (!c) return;
    do { /* `drop` may still use the cache */
        had = false;
        for (unsigned i = 0; i < c->part_count; i++) had |= empty_part(c, &c->parts[i]);
    } while (had);
    for (unsigned i = 0; i < c->part_count; i++) free_part(c, &c->parts[i]);
    sdb__mem_free(c->allocator, c->memory);
}

void sdb__cache_set_limit(sdb_cache *c, uint64_t bytes)
{
    for (struct part *p = c->parts; p < c->parts + c->part_count; p++) {
        struct item *gone = NULL;

        lock_part(p);
        p->bytes_most = bytes / c->part_count;
        make_room(p, &gone);
        leave_part(c, p, gone);
    }
}

void sdb_cache_stat(sdb_cache *c, sdb_cache_stats *out)
{
    sdb_cache_stats sum = {.size = sizeof sum};

    for (unsigned i = 0; i < c->part_count; i++) {
        struct part *p = &c->parts[i];

        lock_part(p);
        sum.count += sdb_table_count(p->items);
        sum.bytes += p->bytes;
        sum.hits += p->hits;
        sum.misses += p->misses;
        sum.evicted += p->evicted;
        sum.expired += p->expired;
        (void)pthread_mutex_unlock(&p->lock);
    }
    sdb__mem_give(out, &sum, sizeof sum);
}
