/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table.c
 *
 * Idea: slots in groups of fifteen. A byte of each key's hash, its tag, stands beside those of its
 *   group, away from the slots: so one look says which slot may have a key, and mostly that none
 *   has, in memory that is small enough to be near. Low bits of the hash choose the group. Is it
 *   full, the next one is group ^ 1, then ^ 2, …; it counts those who had to pass it, and while
 *   there are none nobody looks further.
 *
 *   A slot is two words, a key and its value, so that four lie in a line of memory. A key of eight
 *   bytes is a word itself; of shorter ones the last byte of the word is their size; longer ones
 *   lie behind their hash and size elsewhere. Tags say which of the three a slot has.
 *
 *   A table grows by one more bit. An entry then stays in its slot, or has the same slot of a group
 *   that is new: group ^ k has that bit as the group has. Up to 2^SEGMENT_BITS groups all of them
 *   are doubled. Then a segment is parted when it is full, alone, and a directory says which one is
 *   whose:
 *
 *     bits of a hash   … d d d g g g g g g g        directory  000 001 010 011 100 101 110 111
 *                        └ segment └ group in it                └───┴── A ──┴───┘   B   A   C …
 *
 *   So a walk can note where it is as bits and a slot, and how many bits groups had when it began,
 *   and the segment when it was come to. What has been parted since is gone through slot by slot:
 *   all groups that have come from this one, then the next slot.
 * Invariants: I1 a key stands in the first of its groups that had a free slot when it came, and all
 *   before it have counted it, unless their count is at its end (PASSED_MOST), where it stays.
 *   I2 free slots have tag 0. I3 a segment is never full.
 * Costs: 17 bytes a slot, of which three to six eighths are used; keys above SDB_TABLE_SHORT
 *   beside that. A call moves at most a segment's entries, and rarely doubles the directory: 16 KB
 *   for a million keys.
 * Source: groups with tags: Abseil's Swiss tables, 2017; counting who passed: Bronson & Shi, F14,
 *   2019; parting segments alone: Fagin et al., Extendible Hashing, 1979.
 * Not here: locks, shrinking.
 */
#define XXH_INLINE_ALL /* of a short key the hash is a matter of some instructions */
#include "engine/base/table.h"

#include <assert.h>
#include <string.h>
#include <xxhash.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/lanes.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { SLOTS = 15, SEGMENT_BITS = 7, HASH_BITS = 32, PASSED_MOST = 255 };
enum { SECRET = 24 };      /* words of it */
enum { FULL_EIGHTHS = 6 }; /* of a segment's slots: then it grows */
enum { FIRST_BITS = 1 };   /* not 0, which says that a walk has not begun */

struct group {
    uint8_t tags[SLOTS]; /* a kind of keys, and the hash's highest bits; 0: the slot is free */
    uint8_t passed;
};

/* Kinds of keys, each by its lowest tag. */
enum { SHORTER = 1, FAR = 16, WORD = 144, TAGS = 256 };

struct slot {
    union {
        uint64_t word;
        struct far_key *far;
    } key;
    void *value;
};

struct far_key {
    uint32_t hash; /* the lower half */
    uint32_t size;
    uint8_t bytes[];
};

_Static_assert(sizeof(struct far_key) == TABLE_HEAD, "who lends keys leaves room for it");

struct segment {
    uint32_t count;  /* of keys */
    unsigned bits;   /* of the directory's numbers that lead here */
    uint64_t unused; /* so that no group lies in two lines of memory */
    struct group groups[]; /* and behind them their slots */
};

struct sdb_table {
    const sdb_allocator *allocator;
    struct segment **segments;
    unsigned segment_bits; /* the directory has a segment for each number of so many bits */
    unsigned group_bits;   /* and a segment so many groups; until SEGMENT_BITS there is one */
    uint32_t segment_mask, group_mask; /* so many bits set */
    uint64_t count;
    uint64_t secret[SECRET]; /* random; with a seed alone long keys could be made to collide */
    bool borrows;
};

/* What a search goes by. */
struct wanted {
    uint64_t word; /* of short keys */
    const void *data;
    uint32_t hash, size;
    uint8_t tag;
};

static inline uint64_t hash_word(const sdb_table *t, uint64_t word)
{
    return XXH3_64bits_withSecret(&word, sizeof word, t->secret, sizeof t->secret);
}

/* One of the tags from `kind` to below `next`. */
static inline uint8_t tag_of(uint64_t hash, unsigned kind, unsigned next)
{
    return (uint8_t)(kind + ((hash >> 56) * (next - kind) >> 8));
}

/* The bytes of a key below SDB_TABLE_SHORT, zeros, and its size. */
static inline uint64_t word_of(const uint8_t *key, size_t size)
{
    uint64_t word = (uint64_t)size << 56;

    if (size >= 4)
        word |= get_u32(key) | (uint64_t)get_u32(key + size - 4) << 8 * (size - 4);
    else if (size)
        word |= key[0] | (uint64_t)key[size / 2] << 8 * (size / 2) |
                (uint64_t)key[size - 1] << 8 * (size - 1);
    return htole64(word);
}

static inline struct wanted want_word(const sdb_table *t, const void *data)
{
    struct wanted w = {.size = SDB_TABLE_SHORT};
    uint64_t hash;

    memcpy(&w.word, data, sizeof w.word);
    hash = hash_word(t, w.word);
    w.hash = (uint32_t)hash;
    w.tag = tag_of(hash, WORD, TAGS);
    return w;
}

static inline struct wanted want(const sdb_table *t, sdb_slice key)
{
    struct wanted w = {.size = (uint32_t)key.size, .data = key.data};
    uint64_t hash;

    if (key.size == SDB_TABLE_SHORT) return want_word(t, key.data);
    if (key.size < SDB_TABLE_SHORT) {
        w.word = word_of(key.data, key.size);
        hash = hash_word(t, w.word);
        w.tag = tag_of(hash, SHORTER, FAR);
    } else {
        hash = XXH3_64bits_withSecret(key.data, key.size, t->secret, sizeof t->secret);
        w.tag = tag_of(hash, FAR, WORD);
    }
    w.hash = (uint32_t)hash;
    return w;
}

static inline bool is_far(uint8_t tag) { return tag >= FAR && tag < WORD; }

/* The lower half of the hash of what a slot has. */
static uint32_t hash_of(const sdb_table *t, const struct slot *slot, uint8_t tag)
{
    return is_far(tag) ? slot->key.far->hash : (uint32_t)hash_word(t, slot->key.word);
}

static sdb_slice key_of(const struct slot *slot, uint8_t tag)
{
    const uint8_t *bytes = (const uint8_t *)&slot->key.word;

    if (is_far(tag)) return (sdb_slice){slot->key.far->bytes, slot->key.far->size};
    return (sdb_slice){bytes, tag >= WORD ? SDB_TABLE_SHORT : bytes[SDB_TABLE_SHORT - 1]};
}

/* ---- groups ------------------------------------------------------------------------------- */

/* A bit for each slot with that tag. */
static inline unsigned match(const struct group *g, uint8_t tag)
{
    return lanes_equal(g, tag) & ((1u << SLOTS) - 1);
}

/* Of a slot whose tag is the wanted one, so that its key is of that kind. */
static inline bool is_wanted(const struct slot *slot, const struct wanted *w)
{
    const struct far_key *far = slot->key.far;

    if (w->size <= SDB_TABLE_SHORT) return slot->key.word == w->word;
    return far->hash == w->hash && far->size == w->size &&
           memcmp(far->bytes, w->data, w->size) == 0;
}

static inline uint32_t mask_of(unsigned bits) { return (uint32_t)((UINT64_C(1) << bits) - 1); }

static inline struct segment *segment_of(const sdb_table *t, uint32_t hash)
{
    return t->segments[hash >> SEGMENT_BITS & t->segment_mask];
}

/* Groups side by side, and their slots. */
struct row {
    struct group *groups;
    struct slot *slots;
};

/* Those of a segment, whose last one is `last`, from `first` on. */
static inline struct row row_of(struct segment *s, uint32_t last, uint32_t first)
{
    struct slot *slots = (struct slot *)(void *)(s->groups + last + 1);

    return (struct row){s->groups + first, slots + (size_t)first * SLOTS};
}

/*
 * A bit for each slot of a group that may have the key. While the tags are on their way from memory
 * a processor guesses that there is one, if there was of late: so the slots come at the same time.
 */
static inline unsigned candidates(struct row row, const struct wanted *w)
{
    unsigned found = match(row.groups, w->tag);

    if (found) {
        __builtin_prefetch(&row.slots[1]);
        __builtin_prefetch(&row.slots[5]);
    }
    return found;
}

/* The slot of a key, which is the one `at` of a group; NULL: it is not there. */
static inline __attribute__((always_inline)) struct slot *
find(const sdb_table *t, struct segment *s, const struct wanted *w, struct group **out_group,
     unsigned *out_at)
{
    uint32_t mask = t->group_mask;

    for (uint32_t k = 0; k <= mask; k++) {
        struct row row = row_of(s, t->group_mask, (w->hash ^ k) & mask);

        for (unsigned found = candidates(row, w); found; found &= found - 1) {
            unsigned at = (unsigned)__builtin_ctz(found);

            if (!is_wanted(&row.slots[at], w)) continue;
            *out_group = row.groups;
            *out_at = at;
            return &row.slots[at];
        }
        if (!row.groups->passed) break;
    }
    return NULL;
}

static void count_passed(struct group *g, int change)
{
    if (g->passed < PASSED_MOST && !MUTANT(passing_not_counted))
        g->passed = (uint8_t)(g->passed + change);
}

/* ---- growing ------------------------------------------------------------------------------ */

static struct segment *new_segment(const sdb_table *t, unsigned bits)
{
    size_t groups = (size_t)1 << bits;
    size_t head = sizeof(struct segment) + groups * sizeof(struct group);
    struct segment *s = sdb__mem_alloc(t->allocator, head + groups * SLOTS * sizeof(struct slot));

    if (s) memset(s, 0, head);
    return s;
}

/*
 * Moves the entries of so many groups whose hash has `bit` to the same places of others. Returns
 * how many they were.
 */
static uint32_t part(const sdb_table *t, struct row from, struct row to, uint32_t groups,
                     uint32_t bit)
{
    uint32_t moved = 0;

    for (uint32_t i = 0; i < groups * SLOTS; i++) {
        uint32_t group = i / SLOTS, hash, home;
        uint8_t *tag = &from.groups[group].tags[i % SLOTS];

        if (!*tag || !((hash = hash_of(t, &from.slots[i], *tag)) & bit)) continue;
        home = hash & (groups - 1);
        to.slots[i] = from.slots[i];
        to.groups[group].tags[i % SLOTS] = *tag;
        *tag = 0;
        moved++;
        for (uint32_t k = 0; (home ^ k) != group; k++) { /* I1 */
            count_passed(&from.groups[home ^ k], -1);
            count_passed(&to.groups[home ^ k], 1);
        }
    }
    return moved;
}

static sdb_status double_groups(sdb_table *t)
{
    uint32_t groups = UINT32_C(1) << t->group_bits;
    struct segment *old = t->segments[0], *s = new_segment(t, t->group_bits + 1);
    struct row all = row_of(old, t->group_mask, 0), half;

    if (!s) return SDB_NOMEM;
    half = row_of(s, 2 * groups - 1, 0);
    memcpy(half.groups, all.groups, groups * sizeof *all.groups);
    memcpy(half.slots, all.slots, groups * SLOTS * sizeof *all.slots);
    (void)part(t, half, row_of(s, 2 * groups - 1, groups), groups, groups);
    s->count = old->count;
    sdb__mem_free(t->allocator, old);
    t->segments[0] = s;
    t->group_mask = mask_of(++t->group_bits);
    return SDB_OK;
}

static sdb_status double_directory(sdb_table *t)
{
    size_t count = (size_t)1 << t->segment_bits;
    struct segment **segments = sdb__mem_resize(t->allocator, t->segments,
                                                2 * count * sizeof *segments);

    if (!segments) return SDB_NOMEM;
    memcpy(segments + count, segments, count * sizeof *segments);
    t->segments = segments;
    t->segment_mask = mask_of(++t->segment_bits);
    return SDB_OK;
}

/* Parts the segment of a hash. */
static sdb_status part_segment(sdb_table *t, uint32_t hash)
{
    struct segment *old = segment_of(t, hash), *s;
    uint32_t bit = UINT32_C(1) << old->bits;

    if (old->bits + t->group_bits == HASH_BITS)
        return FAIL(SDB_LIMIT, "a table of %llu keys is as large as one can be",
                    (unsigned long long)t->count);
    if (old->bits == t->segment_bits) TRY(double_directory(t));
    s = new_segment(t, t->group_bits);
    if (!s) return SDB_NOMEM;
    s->count = part(t, row_of(old, t->group_mask, 0), row_of(s, t->group_mask, 0),
                    UINT32_C(1) << t->group_bits, bit << t->group_bits);
    old->count -= s->count;
    s->bits = ++old->bits;
    for (size_t i = (hash >> t->group_bits & (bit - 1)) | bit; i >> t->segment_bits == 0;
         i += (size_t)2 * bit)
        t->segments[i] = s;
    return SDB_OK;
}

/* Makes room for one more with this hash. */
static sdb_status make_room(sdb_table *t, uint32_t hash)
{
    uint32_t most = ((uint32_t)SLOTS << t->group_bits) * FULL_EIGHTHS / 8;

    while (segment_of(t, hash)->count >= most) {
        if (t->group_bits == SEGMENT_BITS) {
            TRY(part_segment(t, hash));
        } else {
            TRY(double_groups(t));
            most *= 2;
        }
    }
    return SDB_OK;
}

/* ---- changes ------------------------------------------------------------------------------ */

/* Enters a key that is not there. */
static void enter(sdb_table *t, const struct wanted *w, const struct slot *slot)
{
    struct segment *s = segment_of(t, w->hash);
    uint32_t mask = t->group_mask;

    for (uint32_t k = 0;; k++) {
        struct row row = row_of(s, t->group_mask, (w->hash ^ k) & mask);
        unsigned free = match(row.groups, 0);

        assert(k <= mask); /* I3 */
        if (free) {
            unsigned at = (unsigned)__builtin_ctz(free);

            row.slots[at] = *slot;
            row.groups->tags[at] = w->tag;
            break;
        }
        count_passed(row.groups, 1);
    }
    s->count++;
    t->count++;
}

/* The key itself, with its hash and size in front of it. */
static struct far_key *lent_key(const struct wanted *w)
{
    struct far_key *far = (void *)((uintptr_t)w->data - sizeof *far);

    *far = (struct far_key){w->hash, w->size};
    return far;
}

static struct far_key *copy_key(const sdb_table *t, const struct wanted *w)
{
    struct far_key *far = sdb__mem_alloc(t->allocator, sizeof *far + w->size);

    if (!far) return NULL;
    *far = (struct far_key){w->hash, w->size};
    memcpy(far->bytes, w->data, w->size);
    return far;
}

sdb_status sdb_table_put(sdb_table *t, sdb_slice key, void *value, void **out_old)
{
    struct slot slot = {.value = value}, *there;
    struct group *group;
    struct wanted w;
    unsigned at;

    if (!t || !value || (key.size && !key.data))
        return FAIL(SDB_INVALID, "sdb_table_put: an argument is NULL");
    if (key.size > UINT32_MAX)
        return FAIL(SDB_LIMIT, "a key of %zu bytes: below 4 GiB is possible", key.size);
    w = want(t, key);
    there = find(t, segment_of(t, w.hash), &w, &group, &at);
    if (there) {
        if (out_old) *out_old = there->value;
        if (t->borrows && is_far(w.tag)) there->key.far = lent_key(&w);
        there->value = value;
        return SDB_OK;
    }
    TRY(make_room(t, w.hash));
    slot.key.word = w.word;
    if (is_far(w.tag)) {
        slot.key.far = t->borrows ? lent_key(&w) : copy_key(t, &w);
        if (!slot.key.far) return SDB_NOMEM;
    }
    enter(t, &w, &slot);
    if (out_old) *out_old = NULL;
    return SDB_OK;
}

static void free_key(const sdb_table *t, const struct slot *slot, uint8_t tag)
{
    if (is_far(tag) && !t->borrows) sdb__mem_free(t->allocator, slot->key.far);
}

static inline __attribute__((always_inline)) void *del(sdb_table *t, const struct wanted *w)
{
    struct segment *s = segment_of(t, w->hash);
    uint32_t mask = t->group_mask;
    struct group *group;
    unsigned at;
    const struct slot *slot = find(t, s, w, &group, &at);

    if (!slot) return NULL;
    group->tags[at] = 0;
    for (uint32_t k = 0; &s->groups[(w->hash ^ k) & mask] != group; k++)
        count_passed(&s->groups[(w->hash ^ k) & mask], -1);
    s->count--;
    t->count--;
    free_key(t, slot, w->tag);
    return slot->value;
}

static __attribute__((noinline)) void *del_other(sdb_table *t, sdb_slice key)
{
    struct wanted w = want(t, key);

    return key.size <= UINT32_MAX ? del(t, &w) : NULL;
}

void *sdb_table_del(sdb_table *t, sdb_slice key)
{
    struct wanted w;

    if (key.size != SDB_TABLE_SHORT) return del_other(t, key);
    w = want_word(t, key.data);
    return del(t, &w);
}

/* ---- reading ------------------------------------------------------------------------------ */

static __attribute__((noinline)) void *get(const sdb_table *t, sdb_slice key)
{
    struct wanted w = want(t, key);
    const struct slot *slot = NULL;
    struct group *group;
    unsigned at;

    if (key.size <= UINT32_MAX) slot = find(t, segment_of(t, w.hash), &w, &group, &at);
    return slot ? slot->value : NULL;
}

/*
 * A word that its first group decides is searched for apart, in few instructions: then a processor
 * begins with the next search while this one waits for memory.
 */
void *sdb_table_get(const sdb_table *t, sdb_slice key)
{
    const struct slot *slot;
    struct wanted w;
    struct row row;
    unsigned found;

    if (key.size != SDB_TABLE_SHORT) return get(t, key);
    w = want_word(t, key.data);
    row = row_of(segment_of(t, w.hash), t->group_mask, w.hash & t->group_mask);
    found = candidates(row, &w);
    if (!found) return row.groups->passed ? get(t, key) : NULL;
    slot = &row.slots[__builtin_ctz(found)];
    return slot->key.word == w.word ? slot->value : get(t, key);
}

uint64_t sdb_table_count(const sdb_table *t) { return t->count; }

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
    w->segment_bits = segment_of(t, w->at)->bits;
}

/* Goes on in a group that has been parted since: its others first, then the next slot. */
static void step_parted(const sdb_table *t, sdb_table_walk *w, unsigned segment_bits)
{
    if (turn(&w->at, SEGMENT_BITS + w->segment_bits, SEGMENT_BITS + segment_bits)) return;
    if (!turn(&w->at, w->group_bits, t->group_bits)) w->slot++;
}

int sdb_table_next(const sdb_table *t, sdb_table_walk *w, sdb_slice *out_key, void **out_value)
{
    if (!w->group_bits) {
        w->group_bits = t->group_bits;
        w->segment_bits = t->segments[0]->bits;
    }
    while (!w->ended) {
        struct segment *s = segment_of(t, w->at);
        struct row row = row_of(s, t->group_mask, w->at & t->group_mask);
        unsigned used = (match(row.groups, 0) ^ ((1u << SLOTS) - 1)) >> w->slot, at = w->slot;

        if (at == SLOTS) {
            step_group(t, w);
            continue;
        }
        if (w->group_bits != t->group_bits || w->segment_bits != s->bits) {
            step_parted(t, w, s->bits);
            if (!(used & 1)) continue;
        } else if (used) {
            at += (unsigned)__builtin_ctz(used);
            w->slot = at + 1;
        } else {
            w->slot = SLOTS;
            continue;
        }
        if (out_key) *out_key = key_of(&row.slots[at], row.groups->tags[at]);
        if (out_value) *out_value = row.slots[at].value;
        return 1;
    }
    return 0;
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
    t->segments = sdb__mem_alloc(allocator, sizeof *t->segments);
    t->group_bits = FIRST_BITS;
    t->group_mask = mask_of(FIRST_BITS);
    if (t->segments) t->segments[0] = new_segment(t, FIRST_BITS);
    if (!t->segments || !t->segments[0]) {
        sdb__mem_free(allocator, t->segments);
        sdb__mem_free(allocator, t);
        return SDB_NOMEM;
    }
    *out_table = t;
    return SDB_OK;
}

void sdb__table_borrow(sdb_table *t) { t->borrows = true; }

static void free_segment(const sdb_table *t, struct segment *s)
{
    struct row row = row_of(s, t->group_mask, 0);

    for (size_t i = 0; i < (size_t)SLOTS << t->group_bits; i++)
        free_key(t, &row.slots[i], row.groups[i / SLOTS].tags[i % SLOTS]);
    sdb__mem_free(t->allocator, s);
}

void sdb_table_free(sdb_table *t)
{
    if (!t) return;
    for (size_t i = (size_t)1 << t->segment_bits; i-- > 0;)
        if (i >> t->segments[i]->bits == 0) /* the lowest of the numbers that lead to it */
            free_segment(t, t->segments[i]);
    sdb__mem_free(t->allocator, t->segments);
    sdb__mem_free(t->allocator, t);
}
