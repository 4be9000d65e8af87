/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table.c: keys found in a hash table, entered and removed. Words: table_inner.h.
 *
 * Idea: a search waits for memory, and a processor begins with the next ones meanwhile, the more
 *   the fewer instructions each has. So what nearly all searches come to is written apart: the
 *   first tag that matches in the first group is the key's, or none does.
 * Invariants: those of table_inner.h.
 * Costs: a line of tags; if the key is there its bucket, and a far key itself.
 * Source: groups with tags: Abseil's Swiss tables, 2017; counting who passed: Bronson & Shi, F14,
 *   2019; marks: Boost's unordered_flat_map, 2022.
 * Not here: growing and walks (table_grow.c), locks.
 */
#include "engine/base/table_inner.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

/* What a search goes by. */
struct wanted {
    sdb_slice key;
    uint64_t word; /* of a short one */
    uint64_t hash;
};

/* Where a key is. */
struct place {
    const struct segment *segment;
    size_t group, at;
};

/* The bytes of a short key, and zeros. */
static INLINE uint64_t word_of(const uint8_t *key, size_t size)
{
    uint64_t word = 0;

    if (size == SDB_TABLE_SHORT)
        word = get_u64(key);
    else if (size >= 4)
        word = get_u32(key) | (uint64_t)get_u32(key + size - 4) << 8 * (size - 4);
    else if (size)
        word = key[0] | (uint64_t)key[size / 2] << 8 * (size / 2) |
               (uint64_t)key[size - 1] << 8 * (size - 1);
    return htole64(word);
}

/* Keys up to so long are hashed, and compared, as four words that may overlap. */
enum { FEW_WORDS = 32 };

/* Where the second of them begins; the third ends so far from the end. */
static INLINE size_t inner_of(size_t size) { return size > 16 ? 8 : 0; }

static INLINE uint64_t hash_far(const sdb_table *t, const uint8_t *key, size_t size)
{
    const uint8_t *last = key + size - 8;
    const uint64_t *secret = t->secret;
    size_t inner = inner_of(size);

    if (size > FEW_WORDS) return XXH3_64bits_withSecret(key, size, secret, sizeof t->secret);
    return fold(fold(get_u64(key) ^ secret[3], get_u64(last) ^ secret[4]) + size,
                fold(get_u64(key + inner) ^ secret[5], get_u64(last - inner) ^ secret[6]));
}

static INLINE bool is_same(const uint8_t *a, const uint8_t *b, size_t size)
{
    size_t inner = inner_of(size), last = size - 8;

    if (size > FEW_WORDS) return memcmp(a, b, size) == 0;
    return get_u64(a) == get_u64(b) && get_u64(a + last) == get_u64(b + last) &&
           get_u64(a + inner) == get_u64(b + inner) &&
           get_u64(a + last - inner) == get_u64(b + last - inner);
}

static INLINE struct wanted want(const sdb_table *t, sdb_slice key)
{
    uint64_t word;

    if (key.size > SDB_TABLE_SHORT) return (struct wanted){key, 0, hash_far(t, key.data, key.size)};
    word = word_of(key.data, key.size);
    return (struct wanted){key, word, hash_word(t, word)};
}

/* The tag for each highest byte of a hash, four times: never 0. */
#define TAGS_1(i) ((i) + !(i)) * 0x01010101u
#define TAGS_4(i) TAGS_1(i), TAGS_1(i + 1), TAGS_1(i + 2), TAGS_1(i + 3)
#define TAGS_16(i) TAGS_4(i), TAGS_4(i + 4), TAGS_4(i + 8), TAGS_4(i + 12)
#define TAGS_64(i) TAGS_16(i), TAGS_16(i + 16), TAGS_16(i + 32), TAGS_16(i + 48)
static const uint32_t tags[256] = {TAGS_64(0u), TAGS_64(64u), TAGS_64(128u), TAGS_64(192u)};

/* ---- finding ------------------------------------------------------------------------------ */

static INLINE struct group *group_at(struct place p) { return &p.segment->groups[p.group]; }

static INLINE struct bucket *bucket_at(struct place p) { return &p.segment->buckets[p.group]; }

static INLINE struct slot *slot_at(struct place p) { return &bucket_at(p)->slots[p.at]; }

/* The k-th of the groups that a key may be in. */
static INLINE struct place place_of(const sdb_table *t, const struct wanted *w, uint32_t k)
{
    return (struct place){segment_of(t, (uint32_t)w->hash), (w->hash ^ k) & t->group_mask, 0};
}

/*
 * A bit for each slot of a group that may have the key. While the tags are on their way from memory
 * a processor guesses that there is one, if there was of late: so the slots come at the same time.
 */
static INLINE unsigned candidates(struct place p, const struct wanted *w)
{
    unsigned found = lanes_equal_four(group_at(p), tags[w->hash >> 56]) & ALL_SLOTS;

    if (found) bring_near(bucket_at(p));
    return found;
}

static INLINE bool may_be_further(struct place p, const struct wanted *w)
{
    return group_at(p)->marks >> mark_of((uint32_t)w->hash) & 1;
}

static INLINE bool is_wanted(struct place p, const struct wanted *w)
{
    const struct far_key *far = slot_at(p)->key.far;

    if (w->key.size <= SDB_TABLE_SHORT)
        return slot_at(p)->key.word == w->word && bucket_at(p)->sizes[p.at] == w->key.size;
    return bucket_at(p)->sizes[p.at] == FAR && far->size == w->key.size &&
           is_same(far->bytes, w->key.data, w->key.size);
}

static INLINE bool find(const sdb_table *t, const struct wanted *w, struct place *out)
{
    for (uint32_t k = 0; k <= t->group_mask; k++) {
        *out = place_of(t, w, k);
        for (unsigned found = candidates(*out, w); found; found &= found - 1) {
            out->at = (unsigned)__builtin_ctz(found);
            if (is_wanted(*out, w)) return true;
        }
        if (!may_be_further(*out, w)) break;
    }
    return false;
}

/* The same as far as the first candidate tells. */
enum sight { THERE, NOT_THERE, UNSURE };

static INLINE enum sight glance(const sdb_table *t, sdb_slice key, struct place *out)
{
    struct wanted w = want(t, key);
    unsigned found;

    *out = place_of(t, &w, 0);
    found = candidates(*out, &w);
    if (!found) return may_be_further(*out, &w) ? UNSURE : NOT_THERE;
    out->at = (unsigned)__builtin_ctz(found);
    return is_wanted(*out, &w) ? THERE : UNSURE;
}

static APART void *get(const sdb_table *t, sdb_slice key)
{
    struct wanted w = want(t, key);
    struct place p;

    return find(t, &w, &p) ? slot_at(p)->value : NULL;
}

static INLINE void *get_at_a_glance(const sdb_table *t, sdb_slice key)
{
    struct place p;
    enum sight sight = glance(t, key, &p);

    return sight == THERE ? slot_at(p)->value : sight == UNSURE ? get(t, key) : NULL;
}

static APART void *get_other(const sdb_table *t, sdb_slice key)
{
    return key.size > FEW_WORDS ? get(t, key) : get_at_a_glance(t, key);
}

void *sdb_table_get(const sdb_table *t, sdb_slice key)
{
    return key.size == SDB_TABLE_SHORT ? get_at_a_glance(t, key) : get_other(t, key);
}

void sdb__table_near(const sdb_table *t, sdb_slice key)
{
    struct wanted w = want(t, key);
    struct place p = place_of(t, &w, 0);

    __builtin_prefetch(group_at(p));
    bring_near(bucket_at(p));
}

uint64_t sdb_table_count(const sdb_table *t) { return t->count; }

/* ---- entering ----------------------------------------------------------------------------- */

/* Enters a key that is not there, in a segment that has room. */
static INLINE void enter(sdb_table *t, const struct wanted *w, struct slot slot)
{
    struct place p = place_of(t, w, 0);
    unsigned free;

    for (uint32_t k = 1; (free = free_of(group_at(p))) == 0; p = place_of(t, w, k++)) {
        assert(k <= t->group_mask); /* I3 */
        pass(p.segment, p.group, (uint32_t)w->hash);
    }
    p.at = (unsigned)__builtin_ctz(free);
    *slot_at(p) = slot;
    bucket_at(p)->sizes[p.at] = (uint8_t)(w->key.size < FAR ? w->key.size : FAR);
    group_at(p)->tags[p.at] = (uint8_t)tags[w->hash >> 56];
    head_of(p.segment)->room--;
    t->count++;
}

/* The key itself if it is lent, or a copy, with its hash and size in front; NULL: no memory. */
static struct far_key *make_far(const sdb_table *t, sdb_slice key, uint64_t hash)
{
    struct far_key *far = t->borrows ? far_key_of(key.data)
                                     : sdb__mem_alloc(t->allocator, sizeof *far + key.size);

    if (!far) return NULL;
    *far = (struct far_key){(uint32_t)hash, (uint32_t)key.size};
    if (!t->borrows) memcpy(far->bytes, key.data, key.size);
    return far;
}

sdb_status sdb_table_put(sdb_table *t, sdb_slice key, void *value, void **out_old)
{
    struct slot slot = {.value = value};
    struct wanted w;
    struct place p;

    if (!t || !value || (key.size && !key.data))
        return FAIL(SDB_INVALID, "sdb_table_put: an argument is NULL");
    if (key.size > UINT32_MAX)
        return FAIL(SDB_LIMIT, "a hash table key must be smaller than 4 GiB, got %zu bytes",
                    key.size);
    w = want(t, key);
    bring_near(bucket_at(place_of(t, &w, 0)));
    if (find(t, &w, &p)) {
        if (out_old) *out_old = slot_at(p)->value;
        if (t->borrows && key.size >= FAR) slot_at(p)->key.far = make_far(t, key, w.hash);
        slot_at(p)->value = value;
        return SDB_OK;
    }
    if (!head_of(p.segment)->room)
        TRY(sdb__table_grow(t, (uint32_t)w.hash));
    else if (SELDOM(!t->later.count || t->later.untouched) && t->count >= PREPARE_FROM &&
             t->count % PREPARE_EACH == 0)
        sdb__table_prepare(t);
    slot.key.word = w.word;
    if (key.size >= FAR && (slot.key.far = make_far(t, key, w.hash)) == NULL) return SDB_NOMEM;
    enter(t, &w, slot);
    if (out_old) *out_old = NULL;
    return SDB_OK;
}

/* ---- removing ----------------------------------------------------------------------------- */

/* Frees a slot, and returns the value that it had. */
static INLINE void *vacate(sdb_table *t, struct place p, size_t key_size)
{
    void *value = slot_at(p)->value;

    head_of(p.segment)->room++;
    t->count--;
    t->changes++;
    lanes_clear(group_at(p), p.at);
    if (key_size >= FAR && !t->borrows) sdb__mem_free(t->allocator, slot_at(p)->key.far);
    return value;
}

static APART void *del(sdb_table *t, sdb_slice key)
{
    struct wanted w = want(t, key);
    struct place p;

    if (!find(t, &w, &p)) return NULL;
    for (uint32_t k = 0; place_of(t, &w, k).group != p.group; k++)
        unpass(p.segment, place_of(t, &w, k).group);
    return vacate(t, p, key.size);
}

static INLINE void *del_at_a_glance(sdb_table *t, sdb_slice key)
{
    struct place p;

    return glance(t, key, &p) == THERE ? vacate(t, p, key.size) : del(t, key);
}

static APART void *del_other(sdb_table *t, sdb_slice key)
{
    return key.size > FEW_WORDS ? del(t, key) : del_at_a_glance(t, key);
}

void *sdb_table_del(sdb_table *t, sdb_slice key)
{
    return key.size == SDB_TABLE_SHORT ? del_at_a_glance(t, key) : del_other(t, key);
}
