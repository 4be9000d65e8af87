/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_table.c: finding, merging and sorting groups.
 *
 * A slot's place comes from the top bits of the hash that it holds. Growing and merging therefore
 * read the slots in order, write them almost in order, and touch a record only if hashes are equal.
 */
#include "engine/batch/group_table.h"

#include "engine/base/bytes.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/batch/join_index.h"

enum {
    FIRST_SLOT_BITS = 11,
    SLOT_BITS_MAX = 31,
    CACHED_SLOT_BITS = 15, /* more slots than this are prefetched */
    PART_SIZE = 1 << 16,
    HASH_SEED = 1,
    CACHE_SIZE = 1 << 14
};

struct group_scratch {
    struct vector_keys keys;
    uint64_t hashes[VECTOR_ROWS];
    uint32_t combinations[VECTOR_ROWS];
    uint16_t misses[VECTOR_ROWS];
};

static inline size_t home_of(uint64_t hash, unsigned bits) { return hash >> (64 - bits); }

static inline size_t next_slot(size_t at, unsigned bits)
{
    return (at + 1) & (((size_t)1 << bits) - 1);
}

sdb_status sdb__group_table_init(struct group_table *table, const sdb_allocator *a,
                                 const struct group_layout *layout)
{
    *table = (struct group_table){
        .layout = *layout, .arena = {.allocator = a}, .slot_bits = FIRST_SLOT_BITS,
        .is_ordered = true,
        .record_size = sizeof(struct group_record) + layout->value_count * sizeof(struct value) +
                       layout->state_size};
    table->slots = sdb__mem_zalloc(a, 1 << FIRST_SLOT_BITS, sizeof *table->slots);
    table->scratch = sdb__mem_zalloc(a, 1, sizeof *table->scratch);
    if (!table->slots || !table->scratch) return SDB_NOMEM;
    table->scratch->keys.texts.allocator = a;
    return SDB_OK;
}

static inline void put_slot(uint64_t *slots, unsigned bits, uint64_t slot)
{
    size_t at = home_of(slot, bits);

    while (slots[at]) at = next_slot(at, bits);
    slots[at] = slot;
}

/* Makes room for a batch of new groups, so that the slots are at most 5/8 full afterwards. */
static sdb_status reserve_slots(struct group_table *table)
{
    const size_t size = (size_t)1 << table->slot_bits;
    const size_t needed = (table->count + (size_t)VECTOR_ROWS) / 5 * 8;
    unsigned bits = table->slot_bits + (table->slot_bits < 18 ? 2 : 1);
    uint64_t *slots;

    if (needed <= size) return SDB_OK;
    while ((size_t)1 << bits < needed) bits++;
    if (bits > SLOT_BITS_MAX) return FAIL(SDB_LIMIT, "a hash table has more than 2^30 groups");
    slots = sdb__mem_zalloc(table->arena.allocator, (size_t)1 << bits, sizeof *slots);
    if (!slots) return SDB_NOMEM;
    for (size_t i = 0; i < size; i++) {
        const uint64_t slot = table->slots[i];

        if (slot) put_slot(slots, bits, slot);
    }
    sdb__mem_free(table->arena.allocator, table->slots);
    table->slots = slots;
    table->slot_bits = bits;
    return SDB_OK;
}

static inline int64_t ordered_key(const struct group_table *table, uint32_t number)
{
    return group_at(table, number)->values->i;
}

static sdb_status end_ordered(struct group_table *table)
{
    if (!table->is_ordered) return SDB_OK;
    TRY(reserve_slots(table));
    table->is_ordered = false;
    for (uint32_t i = 0; i < table->count; i++) {
        const uint64_t hash = key_hash(HASH_SEED + (uint64_t)ordered_key(table, i));

        put_slot(table->slots, table->slot_bits, hash >> 32 << 32 | (i + 1));
    }
    return SDB_OK;
}

/* Adds blocks for a quarter as many records again, so that a large table gets huge pages. */
static APART sdb_status add_blocks(struct group_table *table)
{
    const size_t used = table->count >> GROUP_BLOCK_BITS, added = used / 4 + 1;
    const size_t block_size = table->record_size << GROUP_BLOCK_BITS;
    uint8_t *memory = sdb__mem_alloc(table->arena.allocator, added * block_size);
    uint8_t **blocks = memory ? sdb__mem_resize(table->arena.allocator, table->blocks,
                                                (used + added) * sizeof(uint8_t *))
                              : NULL;

    if (!blocks) return SDB_NOMEM;
    for (size_t i = 0; i < added; i++) blocks[used + i] = memory + i * block_size;
    table->blocks = blocks;
    table->block_capacity = used + added;
    return SDB_OK;
}

static sdb_status add_group(struct group_table *table, const struct vector *vectors, unsigned row,
                            uint64_t morsel)
{
    const struct group_layout *layout = &table->layout;
    struct group_record *group;
    uint8_t date[VECTOR_TEXT_MAX];

    if (table->count >> GROUP_BLOCK_BITS == table->block_capacity) TRY(add_blocks(table));
    group = group_at(table, table->count);
    group->morsel = morsel;
    for (unsigned i = 0; i < layout->value_count; i++) {
        if (vectors[i].type == VECTOR_INT && !vectors[i].nulls) {
            group->values[i] = value_int(vectors[i].ints[row]);
            continue;
        }
        group->values[i] = sdb__vector_get(&vectors[i], row, date);
        TRY(sdb__value_keep(&table->arena, &group->values[i]));
    }
    memset(group_state(layout, group), 0, layout->state_size);
    table->count++;
    return SDB_OK;
}

static inline bool are_equal(const struct value *a, const struct value *b, uint8_t collation)
{
    if (a->type == VALUE_TEXT && b->type == VALUE_TEXT && collation == ORDERED_BYTES)
        return a->size == b->size && compare_bytes(a->data, a->size, b->data, a->size) == 0;
    return sdb__value_compare(a, b, (enum ordered_text)collation) == 0;
}

static bool has_keys(const struct group_layout *layout, const struct group_record *group,
                     const struct vector *vectors, unsigned row)
{
    for (unsigned i = 0; i < layout->key_count; i++) {
        const struct vector *v = &vectors[i];
        const struct value *own = &group->values[i];
        uint8_t date[VECTOR_TEXT_MAX];
        struct value other;

        if (v->type == VECTOR_INT && !v->nulls && own->type == VALUE_INT) {
            if (own->i != v->ints[row]) return false;
            continue;
        }
        other = vector_is_tagged(v) ? *vector_tagged_at(v, row) : sdb__vector_get(v, row, date);
        if (!are_equal(own, &other, layout->collations[i])) return false;
    }
    return true;
}

static sdb_status hash_rows(struct group_table *table, const struct vector *vectors,
                            struct selection s)
{
    struct vector_keys *k = &table->scratch->keys;
    uint64_t *hashes = table->scratch->hashes;

    for (unsigned i = 0; i < s.count; i++) hashes[s.rows[i]] = HASH_SEED;
    for (unsigned key = 0; key < table->layout.key_count; key++) {
        const struct key_rule rule = {AFFINITY_NONE, table->layout.collations[key]};

        TRY(sdb__vector_keys(&vectors[key], s, rule, k));
        for (unsigned i = 0; i < k->selection.count; i++)
            hashes[k->selection.rows[i]] += (uint64_t)k->keys[k->selection.rows[i]];
        for (unsigned i = 0; i < s.count; i++) hashes[s.rows[i]] = key_hash(hashes[s.rows[i]]);
    }
    return SDB_OK;
}

static sdb_status find_by_hash(struct group_table *table, const struct vector *vectors,
                               struct selection s, uint64_t morsel, uint32_t *out_numbers)
{
    const uint64_t *hashes = table->scratch->hashes;
    unsigned bits;

    TRY(end_ordered(table));
    TRY(reserve_slots(table));
    TRY(hash_rows(table, vectors, s));
    bits = table->slot_bits;
    for (unsigned i = 0; bits > CACHED_SLOT_BITS && i < s.count; i++)
        __builtin_prefetch(&table->slots[home_of(hashes[s.rows[i]], bits)]);
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        const uint64_t hash = hashes[row];
        size_t at = home_of(hash, bits);
        uint64_t slot;

        while ((slot = table->slots[at]) != 0 &&
               ((slot ^ hash) >> 32 ||
                !has_keys(&table->layout, group_at(table, (uint32_t)slot - 1), vectors, row)))
            at = next_slot(at, bits);
        if (!slot) {
            TRY(add_group(table, vectors, row, morsel));
            table->slots[at] = slot = hash >> 32 << 32 | table->count;
        }
        out_numbers[row] = (uint32_t)slot - 1;
    }
    return SDB_OK;
}

static bool continues_order(const struct group_table *table, const struct vector *key,
                            struct selection s)
{
    if (!table->is_ordered || key->type != VECTOR_INT || table->count >> (SLOT_BITS_MAX - 1))
        return false;
    for (unsigned i = 1; i < s.count; i++)
        if (key->ints[s.rows[i]] < key->ints[s.rows[i - 1]]) return false;
    return !table->count || ordered_key(table, table->count - 1) <= key->ints[*s.rows];
}

/* The keys are distinct, and only the first may equal the table's last. */
static sdb_status append_ordered(struct group_table *table, const struct vector *vectors,
                                 struct selection s, uint64_t morsel, uint32_t *out_numbers)
{
    for (unsigned i = 0; i < s.count; i++) {
        if (i || !table->count || ordered_key(table, table->count - 1) != vectors->ints[*s.rows])
            TRY(add_group(table, vectors, s.rows[i], morsel));
        out_numbers[s.rows[i]] = table->count - 1;
    }
    return SDB_OK;
}

/* For a single key of integers or dates: a run of equal keys is looked up once. */
static sdb_status find_by_runs(struct group_table *table, const struct vector *vectors,
                               struct selection s, uint64_t morsel, uint32_t *out_numbers)
{
    uint16_t *firsts = table->scratch->misses;
    uint32_t *first_of = table->scratch->combinations;
    const int64_t *keys = vectors->ints;
    struct selection runs;
    unsigned count = 1;

    firsts[0] = s.rows[0];
    for (unsigned i = 1; i < s.count; i++) {
        firsts[count] = s.rows[i];
        count += keys[s.rows[i]] != keys[s.rows[i - 1]];
        first_of[i] = count - 1;
    }
    runs = (struct selection){firsts, count};
    TRY(continues_order(table, vectors, runs)
            ? append_ordered(table, vectors, runs, morsel, out_numbers)
            : find_by_hash(table, vectors, runs, morsel, out_numbers));
    for (unsigned i = 1; count < s.count && i < s.count; i++)
        out_numbers[s.rows[i]] = out_numbers[firsts[first_of[i]]];
    return SDB_OK;
}

/* The number of combinations of the keys' dictionary codes; 0: the cache cannot be used. */
static size_t count_combinations(const struct group_layout *layout, const struct vector *vectors)
{
    size_t count = layout->key_count <= GROUP_CACHED_KEYS_MAX;

    for (unsigned i = 0; i < layout->key_count && count; i++) {
        if (vectors[i].type != VECTOR_DICTIONARY || vectors[i].nulls) return 0;
        count *= vectors[i].dictionary->count;
        if (count > CACHE_SIZE) return 0;
    }
    return count;
}

static sdb_status prepare_cache(struct group_table *table, const struct vector *vectors,
                                size_t size)
{
    bool is_stale = !table->cache;

    if (!table->cache)
        table->cache = sdb__mem_alloc(table->arena.allocator, CACHE_SIZE * sizeof *table->cache);
    if (!table->cache) return SDB_NOMEM;
    for (unsigned i = 0; i < table->layout.key_count; i++) {
        is_stale |= table->cached_ids[i] != vectors[i].dictionary->id &&
                    !MUTANT(group_cache_outlives_dictionary);
        table->cached_ids[i] = vectors[i].dictionary->id;
    }
    if (is_stale) memset(table->cache, 0, size * sizeof *table->cache);
    return SDB_OK;
}

static sdb_status find_by_codes(struct group_table *table, const struct vector *vectors,
                                struct selection s, uint64_t morsel, uint32_t *out_numbers)
{
    uint32_t *combinations = table->scratch->combinations, *cache = table->cache;
    uint16_t *misses = table->scratch->misses;
    const uint32_t *codes = vectors->codes;
    unsigned count = 0;

    for (unsigned key = 1; key < table->layout.key_count; key++) {
        const uint32_t *next = vectors[key].codes, size = vectors[key].dictionary->count;

        for (unsigned i = 0; i < s.count; i++)
            combinations[s.rows[i]] = codes[s.rows[i]] * size + next[s.rows[i]];
        codes = combinations;
    }
    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];
        const uint32_t cached = cache[codes[row]];

        out_numbers[row] = cached - 1;
        if (SELDOM(!cached)) misses[count++] = row;
    }
    if (!count) return SDB_OK;
    TRY(find_by_hash(table, vectors, (struct selection){misses, count}, morsel, out_numbers));
    for (unsigned i = 0; i < count; i++) cache[codes[misses[i]]] = out_numbers[misses[i]] + 1;
    return SDB_OK;
}

sdb_status sdb__group_table_find(struct group_table *table, const struct vector *vectors,
                                 struct selection s, uint64_t morsel, uint32_t *out_numbers)
{
    const unsigned key_count = table->layout.key_count;
    const size_t combinations = key_count ? count_combinations(&table->layout, vectors) : 0;

    if (!s.count) return SDB_OK;
    if (combinations) {
        TRY(prepare_cache(table, vectors, combinations));
        return find_by_codes(table, vectors, s, morsel, out_numbers);
    }
    if (key_count == 1 && !vectors->nulls &&
        (vectors->type == VECTOR_INT || vectors->type == VECTOR_DATE))
        return find_by_runs(table, vectors, s, morsel, out_numbers);
    return find_by_hash(table, vectors, s, morsel, out_numbers);
}

/* ---- merging ------------------------------------------------------------------------------ */

static int compare_groups(const struct group_layout *layout, const struct group_record *a,
                          const struct group_record *b)
{
    int order = 0;

    for (unsigned i = 0; i < layout->key_count && !order; i++)
        order = sdb__value_compare(&a->values[i], &b->values[i],
                                   (enum ordered_text)layout->collations[i]);
    return order;
}

/* The group of `table` with the keys of `group`, whose slot in its own table is `wanted`. */
static struct group_record *find_equal(const struct group_table *table, uint64_t wanted,
                                       const struct group_record *group)
{
    for (size_t at = home_of(wanted, table->slot_bits); table->slots[at];
         at = next_slot(at, table->slot_bits)) {
        const uint64_t slot = table->slots[at];
        struct group_record *other;

        if ((slot ^ wanted) >> 32) continue;
        other = group_at(table, (uint32_t)slot - 1);
        if (compare_groups(&table->layout, group, other) == 0) return other;
    }
    return NULL;
}

sdb_status sdb__group_tables_align(struct group_table *tables, unsigned count)
{
    bool are_ordered = true;

    for (unsigned i = 0; i < count; i++) are_ordered = are_ordered && tables[i].is_ordered;
    for (unsigned i = 0; i < count && !are_ordered; i++) TRY(end_ordered(&tables[i]));
    return SDB_OK;
}

/* A part is a range of slots, or of group numbers if the table is ordered. */
static size_t entry_count(const struct group_table *table)
{
    return table->is_ordered ? table->count : (size_t)1 << table->slot_bits;
}

size_t sdb__group_table_parts(const struct group_table *table)
{
    return (entry_count(table) + PART_SIZE - 1) / PART_SIZE;
}

/* The first group from `low` on whose key is at least `key`, in an ordered table. */
static uint32_t seek_ordered(const struct group_table *table, uint32_t low, int64_t key)
{
    uint32_t high = table->count;

    if (low == high || ordered_key(table, low) >= key) return low;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (ordered_key(table, middle) < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct combiner {
    const struct group_layout *layout;
    group_combine_fn combine;
    const void *context;
    bool is_ordered;
};

static void merge_group(const struct combiner *c, struct group_record *into,
                        struct group_record *group)
{
    if (c->combine)
        c->combine(c->context, group_state(c->layout, into), group_state(c->layout, group));
    if (group->morsel < into->morsel) {
        /* Other threads may be reading the key of an ordered table, which is the same anyway. */
        const unsigned kept = c->is_ordered;

        into->morsel = group->morsel;
        memcpy(into->values + kept, group->values + kept,
               (c->layout->value_count - kept) * sizeof *group->values);
    }
    group->morsel = GROUP_MERGED;
}

/* Each side skips to the other's key, so ranges that do not overlap cost almost nothing. */
static void merge_ordered(const struct combiner *c, const struct group_table *earlier,
                          const struct group_table *table, uint32_t at, uint32_t end)
{
    for (uint32_t other = 0; at < end;) {
        other = seek_ordered(earlier, other, ordered_key(table, at));
        if (other == earlier->count) return;
        if (ordered_key(earlier, other) != ordered_key(table, at)) {
            at = seek_ordered(table, at + 1, ordered_key(earlier, other));
            continue;
        }
        if (group_at(table, at)->morsel != GROUP_MERGED)
            merge_group(c, group_at(earlier, other), group_at(table, at));
        at++;
        other++;
    }
}

/* A group belongs to the part of its home slot, so groups with equal hashes share a thread. */
static void merge_hashed(const struct combiner *c, const struct group_table *tables, unsigned last,
                         size_t first, size_t end)
{
    const struct group_table *table = &tables[last];
    const size_t mask = entry_count(table) - 1;

    for (size_t at = first; at < end || (at < first + mask + 1 && table->slots[at & mask]); at++) {
        const uint64_t slot = table->slots[at & mask];
        const size_t home = home_of(slot, table->slot_bits);
        struct group_record *group, *into = NULL;

        if (!slot || home < first || home >= end) continue;
        group = group_at(table, (uint32_t)slot - 1);
        for (unsigned i = 0; i < last && !into; i++) into = find_equal(&tables[i], slot, group);
        if (into) merge_group(c, into, group);
    }
}

void sdb__group_table_merge(struct group_table *tables, unsigned last, size_t part,
                            group_combine_fn combine, const void *context)
{
    const struct group_table *table = &tables[last];
    const struct combiner c = {&table->layout, combine, context, table->is_ordered};
    const size_t first = part * PART_SIZE, left = entry_count(table) - first;
    const size_t end = first + (left < PART_SIZE ? left : PART_SIZE);

    if (!table->is_ordered) merge_hashed(&c, tables, last, first, end);
    for (unsigned i = 0; table->is_ordered && i < last; i++)
        merge_ordered(&c, &tables[i], table, (uint32_t)first, (uint32_t)end);
}

/* ---- sorting ------------------------------------------------------------------------------ */

struct sort_entry {
    uint64_t prefix; /* of the first key: a smaller prefix means a smaller key */
    struct group_record *group;
};

static uint64_t prefix_of(const struct value *v, uint8_t collation)
{
    uint8_t bytes[8] = {0};
    uint64_t bits;
    double number;

    if (v->type == VALUE_NULL) return 0;
    if (value_is_bytes(v)) {
        if (v->size && (collation == ORDERED_BYTES || v->type == VALUE_BLOB))
            memcpy(bytes, v->data, v->size < sizeof bytes ? v->size : sizeof bytes);
        return (uint64_t)(v->type == VALUE_TEXT ? 2 : 3) << 62 |
               __builtin_bswap64(get_u64(bytes)) >> 2;
    }
    number = (v->type == VALUE_INT ? (double)v->i : v->r) + 0.0; /* without a negative zero */
    memcpy(&bits, &number, sizeof bits);
    return UINT64_C(1) << 62 | (bits >> 63 ? ~bits : bits | UINT64_C(1) << 63) >> 2;
}

static inline bool comes_before(const struct group_layout *layout, const struct sort_entry *a,
                                const struct sort_entry *b)
{
    if (a->prefix != b->prefix) return a->prefix < b->prefix;
    return compare_groups(layout, a->group, b->group) < 0;
}

/* A merge sort that takes linear time on sorted input. `spare` has room for half the entries. */
static void sort_entries(const struct group_layout *layout, struct sort_entry *entries,
                         size_t count, struct sort_entry *spare)
{
    const size_t half = count / 2;
    size_t left = 0, right = half;

    if (count < 2) return;
    sort_entries(layout, entries, half, spare);
    sort_entries(layout, entries + half, count - half, spare);
    if (!comes_before(layout, &entries[half], &entries[half - 1])) return;
    memcpy(spare, entries, half * sizeof *spare);
    for (size_t to = 0; left < half; to++)
        entries[to] = right < count && comes_before(layout, &entries[right], &spare[left])
                          ? entries[right++]
                          : spare[left++];
}

sdb_status sdb__groups_sort(const struct group_layout *layout, const sdb_allocator *a,
                            struct group_record **groups, size_t count)
{
    struct sort_entry *entries;

    if (count < 2) return SDB_OK;
    entries = sdb__mem_alloc(a, (count + count / 2) * sizeof *entries);
    if (!entries) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++)
        entries[i] = (struct sort_entry){prefix_of(groups[i]->values, layout->collations[0]),
                                         groups[i]};
    sort_entries(layout, entries, count, entries + count);
    for (size_t i = 0; i < count; i++) groups[i] = entries[i].group;
    sdb__mem_free(a, entries);
    return SDB_OK;
}
