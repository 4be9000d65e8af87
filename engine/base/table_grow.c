/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_grow.c: the memory of a hash table, which grows in small steps; and walks that outlast it.
 *
 * Idea: a table grows by one more bit. An entry then stays in its slot, or has the same slot of a
 *   group that is new: group ^ k has that bit as the group has. Up to 2^SEGMENT_BITS groups all of
 *   them are doubled. Then a segment is parted when it is full, alone. Each parting copies a little
 *   of the directory into one of twice the size, which is whole long before it is needed.
 *
 *   So a walk can note where it is as bits and a slot, and how many bits groups had when it began,
 *   and the segment when it was come to. What has been parted since is gone through slot by slot:
 *   all groups that have come from this one, then the next slot.
 * Invariants: those of table_inner.h. I4 entry i < `copied` of the directory is entry i of either
 *   half of `doubled`.
 * Costs: 18 bytes a slot, of which three to six eighths are used. A step looks at 720 entries, and
 *   writes to 17 KB. Getting these from the system takes longer than that, so in a large table
 *   earlier puts do it, a page each; up to 4 MB are kept ready. Old directories are kept, since
 *   giving pages back takes longer still; all together they are below a hundredth of the table.
 * Source: Fagin et al., Extendible Hashing, 1979.
 * Not here: finding keys (table.c), shrinking.
 */
#include "engine/base/table_inner.h"

#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

enum { HASH_BITS = 32, ALIGN = 128 }; /* processors fetch lines of memory in pairs */
enum { FULL_EIGHTHS = 6 }; /* of a segment's slots: then it grows */
enum { FIRST_BITS = 1 };   /* not 0, which says that a walk has not begun */
enum { COPIED_EACH = 32 }; /* entries of the directory, with each parting */
enum { AHEAD = 4 };        /* buckets that are fetched before their turn */
enum { PAGE = 4096 };      /* bytes that the system gives at a first touch, at least */
enum { SPARE_PART = 8, SPARE_MOST = 128 }; /* segments made at once: of the directory's size */

/* ---- memory ------------------------------------------------------------------------------- */

struct block {
    struct block *older;
};

/* Memory that lasts as long as the table; or NULL. */
static void *take(sdb_table *t, size_t size)
{
    struct block *block = sdb__mem_alloc(t->allocator, size + ALIGN);

    if (!block) return NULL;
    block->older = t->blocks;
    t->blocks = block;
    return (char *)block + (ALIGN - (uintptr_t)block % ALIGN);
}

/* Several are made together, so that their tags lie in few pages. */
static sdb_status make_spares(sdb_table *t, size_t groups, struct spares *out)
{
    size_t count = t->segment_mask / SPARE_PART + 1;
    size_t size = groups * sizeof(struct bucket) + (1 + groups) * sizeof(struct group);
    struct bucket *buckets;

    if (count > SPARE_MOST) count = SPARE_MOST;
    buckets = take(t, count * size);
    if (!buckets) return SDB_NOMEM;
    *out = (struct spares){{(struct group *)(void *)(buckets + count * groups) + 1, buckets},
                           count, count * size};
    return SDB_OK;
}

void sdb__table_prepare(sdb_table *t)
{
    struct spares *s = &t->later;

    if (!s->count) {
        (void)!make_spares(t, 1 << SEGMENT_BITS, s); /* who needs them asks again, and is told */
    } else if (s->untouched) {
        ((volatile char *)s->first.buckets)[s->untouched - 1] = 0;
        s->untouched -= s->untouched < PAGE ? s->untouched : PAGE;
    }
}

/* An empty segment. */
static sdb_status new_segment(sdb_table *t, uint32_t groups, struct segment *out)
{
    if (!t->spares.count) {
        if (!t->later.count) TRY(make_spares(t, groups, &t->later));
        t->spares = t->later;
        t->later.count = 0;
    }
    *out = t->spares.first;
    if (--t->spares.count)
        t->spares.first = (struct segment){out->groups + groups + 1, out->buckets + groups};
    *head_of(out) = (struct segment_head){groups * SLOTS * FULL_EIGHTHS / 8, 0};
    memset(out->groups, 0, groups * sizeof *out->groups);
    for (uint32_t group = 0; group < groups; group++) out->buckets[group].passed = 0;
    return SDB_OK;
}

/* ---- growing ------------------------------------------------------------------------------ */

/*
 * Moves the entries of a group whose hash has `bit` to the same places of another segment, and
 * counts them. All hashes are asked for before one is looked at, so that far keys come from memory
 * together.
 */
static unsigned part_group(const sdb_table *t, const struct segment *from, const struct segment *to,
                           uint32_t group, uint32_t bit)
{
    const struct bucket *b = &from->buckets[group];
    uint32_t hashes[SLOTS];
    unsigned leaving = 0, count = 0;

    for (unsigned used = used_of(&from->groups[group]); used; used &= used - 1) {
        unsigned at = (unsigned)__builtin_ctz(used);

        hashes[at] = b->sizes[at] == FAR ? b->slots[at].key.far->hash
                                         : (uint32_t)hash_word(t, b->slots[at].key.word);
        leaving |= (unsigned)((hashes[at] & bit) != 0) << at;
    }
    memcpy(to->buckets[group].sizes, b->sizes, sizeof b->sizes);
    for (; leaving; leaving &= leaving - 1, count++) {
        unsigned at = (unsigned)__builtin_ctz(leaving);
        uint32_t home = hashes[at] & t->group_mask;

        to->groups[group].tags[at] = from->groups[group].tags[at];
        from->groups[group].tags[at] = 0;
        to->buckets[group].slots[at] = b->slots[at];
        for (uint32_t k = 0; (home ^ k) != group; k++) {
            unpass(from, home ^ k);
            pass(to, home ^ k, hashes[at]);
        }
    }
    return count;
}

static sdb_status double_groups(sdb_table *t)
{
    uint32_t groups = t->group_mask + 1;
    struct segment s, upper;

    TRY(new_segment(t, 2 * groups, &s));
    upper = (struct segment){s.groups + groups, s.buckets + groups};
    memcpy(s.groups, t->only.groups, groups * sizeof *s.groups);
    memcpy(s.buckets, t->only.buckets, groups * sizeof *s.buckets);
    for (uint32_t group = 0; group < groups; group++) part_group(t, &s, &upper, group, groups);
    head_of(&s)->room -= (uint32_t)t->count;
    sdb__mem_free(t->allocator, t->blocks->older);
    t->blocks->older = NULL;
    t->only = s;
    t->group_mask = mask_of(++t->group_bits);
    return SDB_OK;
}

/* Has an entry lead to a segment (I4). */
static void lead(sdb_table *t, size_t entry, struct segment s)
{
    t->segments[entry] = s;
    if (entry < t->copied) t->doubled[entry] = t->doubled[entry + t->segment_mask + 1] = s;
}

/* Makes more of the next directory; `now`: all of it, and it takes over. */
static sdb_status double_directory(sdb_table *t, bool now)
{
    size_t count = (size_t)t->segment_mask + 1;

    if (!t->doubled) t->doubled = take(t, 2 * count * sizeof *t->doubled);
    if (!t->doubled) return SDB_NOMEM;
    for (size_t left = now ? count : COPIED_EACH; left && t->copied < count; left--) {
        size_t entry = t->copied++;

        lead(t, entry, t->segments[entry]);
    }
    if (!now) return SDB_OK;
    t->segments = t->doubled;
    t->segment_mask = mask_of(++t->segment_bits);
    t->doubled = NULL;
    t->copied = 0;
    return SDB_OK;
}

/* Parts the segment of a hash. */
static sdb_status part_segment(sdb_table *t, uint32_t hash)
{
    struct segment from = *segment_of(t, hash), s;
    struct segment_head *old = head_of(&from);
    uint32_t bit = UINT32_C(1) << old->bits, moved = 0;

    if (old->bits + SEGMENT_BITS == HASH_BITS)
        return FAIL(SDB_LIMIT, "the hash table has reached its maximum size at %llu keys",
                    (unsigned long long)t->count);
    TRY(double_directory(t, old->bits == t->segment_bits));
    TRY(new_segment(t, 1 << SEGMENT_BITS, &s));
    for (uint32_t group = 0; group <= t->group_mask; group++) {
        bring_near(&from.buckets[(group + AHEAD) & t->group_mask]);
        moved += part_group(t, &from, &s, group, bit << SEGMENT_BITS);
    }
    old->room += moved;
    head_of(&s)->room -= moved;
    head_of(&s)->bits = ++old->bits;
    for (size_t i = (hash >> SEGMENT_BITS & (bit - 1)) | bit; i <= t->segment_mask; i += 2 * bit)
        lead(t, i, s);
    return SDB_OK;
}

sdb_status sdb__table_grow(sdb_table *t, uint32_t hash)
{
    t->changes++;
    while (!head_of(segment_of(t, hash))->room)
        TRY(t->group_bits == SEGMENT_BITS ? part_segment(t, hash) : double_groups(t));
    return SDB_OK;
}

/* ---- walks -------------------------------------------------------------------------------- */

/*
 * The next number with the same bits but for those from `from` to below `to`, counting as if the
 * highest were the lowest. False: that was the last, and it begins anew.
 */
static bool turn(uint32_t *at, unsigned from, unsigned to)
{
    while (to-- > from) {
        *at ^= UINT32_C(1) << to;
        if (*at >> to & 1) return true;
    }
    return false;
}

/* Goes on to the next group, or the next segment's first one. */
static void step_group(const sdb_table *t, sdb_table_walk *w)
{
    uint32_t last = mask_of(w->group_bits);

    w->slot = 0;
    if ((w->at & last) != last) {
        w->at++;
        return;
    }
    w->at &= ~last;
    w->ended = !turn(&w->at, SEGMENT_BITS, SEGMENT_BITS + w->segment_bits);
    w->segment_bits = head_of(segment_of(t, w->at))->bits;
}

/* Goes on in a group that has been parted since: its others first, then the next slot. */
static void step_parted(const sdb_table *t, sdb_table_walk *w, unsigned segment_bits)
{
    if (turn(&w->at, SEGMENT_BITS + w->segment_bits, SEGMENT_BITS + segment_bits)) return;
    if (!turn(&w->at, w->group_bits, t->group_bits)) w->slot++;
}

static inline int meet(const struct bucket *b, unsigned at, sdb_slice *out_key, void **out_value)
{
    const struct slot *slot = &b->slots[at];

    if (out_key)
        *out_key = b->sizes[at] == FAR ? (sdb_slice){slot->key.far->bytes, slot->key.far->size}
                                       : (sdb_slice){&slot->key.word, b->sizes[at]};
    if (out_value) *out_value = slot->value;
    return 1;
}

/* Meets the first of the slots that are left of the walk's bucket. */
static inline int meet_left(sdb_table_walk *w, sdb_slice *out_key, void **out_value)
{
    unsigned at = (unsigned)__builtin_ctz(w->left);

    w->left &= w->left - 1;
    w->slot = w->left ? at + 1 : SLOTS;
    return meet(w->bucket, at, out_key, out_value);
}

/* Has what a walk comes to soon brought near: buckets, and what their values point to. */
static INLINE void look_ahead(const sdb_table *t, const struct segment *s, uint32_t at, bool values)
{
    const struct bucket *later = &s->buckets[(at + AHEAD) & t->group_mask];
    uint32_t next = (at + 1) & t->group_mask;

    bring_near(later);
    __builtin_prefetch(&later->slots[SLOTS - 1]);
    for (unsigned used = values ? used_of(&s->groups[next]) : 0; used; used &= used - 1)
        __builtin_prefetch(s->buckets[next].slots[__builtin_ctz(used)].value);
}

static APART int find_next(const sdb_table *t, sdb_table_walk *w, sdb_slice *out_key,
                           void **out_value)
{
    if (!w->group_bits) {
        w->group_bits = t->group_bits;
        w->segment_bits = head_of(t->segments)->bits;
    }
    w->changes = t->changes;
    w->left = 0;
    for (;;) {
        const struct segment *s;
        unsigned used, at;

        if (w->slot == SLOTS) step_group(t, w);
        if (w->ended) return 0;
        s = segment_of(t, w->at);
        at = w->slot;
        used = used_of(&s->groups[w->at & t->group_mask]) >> at;
        w->bucket = &s->buckets[w->at & t->group_mask];
        if (w->group_bits != t->group_bits || w->segment_bits != head_of(s)->bits) {
            step_parted(t, w, head_of(s)->bits);
            if (used & 1) return meet(w->bucket, at, out_key, out_value);
        } else if (used) {
            look_ahead(t, s, w->at, out_value != NULL);
            w->left = used << at;
            return meet_left(w, out_key, out_value);
        } else {
            w->slot = SLOTS;
        }
    }
}

int sdb_table_next(const sdb_table *t, sdb_table_walk *w, sdb_slice *out_key, void **out_value)
{
    bool is_same = w->changes == t->changes || MUTANT(walk_overlooks_changes);

    return w->left && is_same ? meet_left(w, out_key, out_value)
                              : find_next(t, w, out_key, out_value);
}

/* ---- the table ---------------------------------------------------------------------------- */

sdb_status sdb_table_new(const sdb_allocator *allocator, sdb_table **out_table)
{
    uint64_t seed;
    sdb_table *t;

    if (!out_table) return FAIL(SDB_INVALID, "sdb_table_new: out_table is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    t = sdb__mem_zalloc(allocator, 1, sizeof *t);
    if (!t) return SDB_NOMEM;
    t->allocator = allocator;
    seed = sdb__random_seed();
    for (unsigned i = 0; i < SECRET; i++) t->secret[i] = random_next(&seed);
    t->segments = &t->only;
    t->group_bits = FIRST_BITS;
    t->group_mask = mask_of(FIRST_BITS);
    if (new_segment(t, 1 << FIRST_BITS, &t->only) != SDB_OK) {
        sdb__mem_free(allocator, t);
        return SDB_NOMEM;
    }
    *out_table = t;
    return SDB_OK;
}

void sdb__table_borrow(sdb_table *t) { t->borrows = true; }

void sdb_table_free(sdb_table *t)
{
    sdb_table_walk walk = {0};
    sdb_slice key;

    if (!t) return;
    while (!t->borrows && sdb_table_next(t, &walk, &key, NULL))
        if (key.size > SDB_TABLE_SHORT) sdb__mem_free(t->allocator, far_key_of(key.data));
    for (struct block *block = t->blocks, *older; block; block = older) {
        older = block->older;
        sdb__mem_free(t->allocator, block);
    }
    sdb__mem_free(t->allocator, t);
}
