/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_table.c: finding and merging groups.
 *
 * A slot's place comes from the top bits of the hash that it holds. Growing and absorbing therefore
 * read the slots in order, and touch a record only if hashes are equal.
 */
#include "engine/batch/group_table.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/batch/join_index.h"

enum {
    FIRST_SLOT_BITS = 8,
    SLOT_BITS_MAX = 31,
    CACHED_SLOT_BITS = 14, /* with more slots than this, slots and records are prefetched */
    ABSORB_AHEAD = 24,     /* slots */
    HASH_SEED = 1
};

struct group_scratch {
    struct vector_keys keys;
    uint64_t sums[VECTOR_ROWS];
    uint32_t hashes[VECTOR_ROWS], indexes[VECTOR_ROWS];
    uint16_t misses[VECTOR_ROWS], others[VECTOR_ROWS];
    struct value cells[][VECTOR_ROWS]; /* by key */
};

static inline size_t home_of(uint64_t slot, unsigned bits) { return slot >> (64 - bits); }

static inline size_t next_slot(size_t at, unsigned bits)
{
    return (at + 1) & (((size_t)1 << bits) - 1);
}

static inline uint64_t slot_tag(const struct group_table *table, uint32_t hash)
{
    return (uint64_t)(hash * table->multiplier) << 32;
}

sdb_status sdb__group_table_init(struct group_table *table, const sdb_allocator *a,
                                 const struct group_layout *layout)
{
    *table = (struct group_table){
        .layout = *layout, .arena = {.allocator = a}, .slot_bits = FIRST_SLOT_BITS,
        .multiplier = 1, .is_ordered = true,
        .record_size = sizeof(struct group_record) + layout->value_count * sizeof(struct value) +
                       layout->state_size};
    table->slots = sdb__mem_zalloc(a, 1 << FIRST_SLOT_BITS, sizeof *table->slots);
    table->scratch = sdb__mem_alloc(a, sizeof *table->scratch +
                                           layout->key_count * sizeof *table->scratch->cells);
    if (!table->slots || !table->scratch) return SDB_NOMEM;
    memset(&table->scratch->keys, 0, offsetof(struct vector_keys, own_keys));
    table->scratch->keys.texts.allocator = a;
    table->hashes = table->scratch->hashes;
    return SDB_OK;
}

void sdb__group_table_reset(struct group_table *table)
{
    if (table->count) memset(table->slots, 0, sizeof *table->slots << table->slot_bits);
    table->count = 0;
    table->multiplier = 0x9e3779b1; /* moves the low bits, which still vary, to the top */
    table->is_ordered = false;
    group_cache_forget(&table->cache);
    sdb__arena_done(&table->arena); /* a block that it kept would count as the groups' */
}

static inline void put_slot(uint64_t *slots, unsigned bits, uint64_t slot)
{
    size_t at = home_of(slot, bits);

    while (slots[at]) at = next_slot(at, bits);
    slots[at] = slot;
}

static APART sdb_status grow_slots(struct group_table *table, size_t needed)
{
    const size_t size = (size_t)1 << table->slot_bits;
    unsigned bits = table->slot_bits + (table->slot_bits < 12 ? 4 : table->slot_bits < 16 ? 2 : 1);
    uint64_t *slots;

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

/* Makes room for new groups, so that the slots are at most half full afterwards. */
static inline sdb_status reserve_slots(struct group_table *table, size_t added)
{
    const size_t needed = (table->count + added) * 2;

    return needed <= (size_t)1 << table->slot_bits ? SDB_OK : grow_slots(table, needed);
}

static inline int64_t ordered_key(const struct group_table *table, uint32_t number)
{
    return group_at(table, number)->values->i;
}

sdb_status sdb__group_table_end_order(struct group_table *table)
{
    if (!table->is_ordered) return SDB_OK;
    TRY(reserve_slots(table, 0));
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

/* NULL: there is no memory. */
static inline struct group_record *new_record(struct group_table *table)
{
    if (table->count >> GROUP_BLOCK_BITS == table->block_capacity && add_blocks(table) != SDB_OK)
        return NULL;
    return group_at(table, table->count++);
}

/* The row's keys are in the scratch cells. */
static INLINE sdb_status add_group(struct group_table *table, const struct group_rows *rows,
                                   unsigned key_count, unsigned row)
{
    const struct group_layout *layout = &table->layout;
    struct group_record *group = new_record(table);
    uint8_t *state;

    if (!group) return SDB_NOMEM;
    group->rank = rows->rank;
    for (unsigned i = 0; i < key_count; i++) {
        group->values[i] = table->scratch->cells[i][row];
        TRY(cell_keep(&table->arena, &group->values[i]));
    }
    for (unsigned i = key_count; i < layout->value_count; i++) {
        group->values[i] = i < rows->value_count ? cell_at(&rows->vectors[i], row) : value_null();
        TRY(cell_keep(&table->arena, &group->values[i]));
    }
    state = group_state(layout, group);
    if (layout->state_size == sizeof(uint64_t))
        put_u64(state, 0);
    else if (layout->state_size)
        memset(state, 0, layout->state_size);
    return SDB_OK;
}

static INLINE bool are_equal(const struct value *a, const struct value *b, uint8_t collation)
{
    return cells_are_identical(a, b) || sdb__cells_compare(a, b, collation) == 0;
}

/* ---- hashing ------------------------------------------------------------------------------ */

/*
 * Adds a key for each short text to the sums, and returns the other rows. Text that may be a date
 * is among those, because it must get the key of that date.
 */
static struct selection hash_short_text(struct group_scratch *scratch, const struct value *cells,
                                        struct selection s)
{
    uint8_t text[VECTOR_TEXT_MAX];
    struct value converted;
    unsigned count = 0;

    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];
        const struct value *cell = &cells[row];

        if (SELDOM(cell->type >= CELL_CODED + VECTOR_INTERVAL ||
                   (cell->type == VALUE_TEXT && cell->subtype))) {
            struct value plain = cell_value(cell, text);

            plain.subtype = 0;
            cell_set(&converted, &plain);
            cell = &converted;
        }
        if (cell->type == CELL_SHORT &&
            (cell->subtype != VECTOR_DATE_SIZE || (uint8_t)(cell->i >> 32) != '-'))
            scratch->sums[row] += key_hash((uint64_t)cell->i + cell->subtype) ^ cell->size;
        else
            scratch->others[count++] = row;
    }
    return (struct selection){scratch->others, count};
}

/* With `has_cells`, the scratch cells already hold the keys. */
static sdb_status hash_rows(struct group_table *table, const struct vector *vectors,
                            struct selection s, bool has_cells)
{
    struct group_scratch *scratch = table->scratch;
    struct vector_keys *k = &scratch->keys;
    uint64_t *sums = scratch->sums;

    for (unsigned i = 0; i < s.count; i++) sums[s.rows[i]] = HASH_SEED;
    for (unsigned key = 0; key < table->layout.key_count; key++) {
        const struct key_rule rule = {AFFINITY_NONE, table->layout.collations[key], false};
        const struct vector *v = &vectors[key];
        struct selection rest = s;

        if (v->type == VECTOR_INT && !v->nulls) {
            for (unsigned i = 0; i < s.count; i++)
                sums[s.rows[i]] = key_hash(sums[s.rows[i]] + (uint64_t)v->ints[s.rows[i]]);
            continue;
        }
        if (rule.collation == ORDERED_BYTES &&
            (vector_is_tagged(v) || v->type >= VECTOR_INTERVAL)) {
            if (!has_cells) sdb__cells_from_vector(v, s, scratch->cells[key]);
            rest = hash_short_text(scratch, scratch->cells[key], s);
        }
        TRY(sdb__vector_keys(v, rest, rule, k));
        for (unsigned i = 0; i < k->selection.count; i++)
            sums[k->selection.rows[i]] += (uint64_t)k->keys[k->selection.rows[i]];
        for (unsigned i = 0; i < s.count; i++) sums[s.rows[i]] = key_hash(sums[s.rows[i]]);
    }
    for (unsigned i = 0; i < s.count; i++)
        scratch->hashes[s.rows[i]] = (uint32_t)(sums[s.rows[i]] >> 32);
    return SDB_OK;
}

sdb_status sdb__group_table_hash(struct group_table *table, const struct group_rows *rows)
{
    return hash_rows(table, rows->vectors, rows->selection, false);
}

/* ---- finding ------------------------------------------------------------------------------ */

static void prefetch_groups(const struct group_table *table, const uint32_t *hashes,
                            struct selection s)
{
    const unsigned bits = table->slot_bits;

    for (unsigned i = 0; i < s.count; i++)
        __builtin_prefetch(&table->slots[home_of(slot_tag(table, hashes[s.rows[i]]), bits)]);
    for (unsigned i = 0; table->count && i < s.count; i++) {
        const uint64_t tag = slot_tag(table, hashes[s.rows[i]]);
        const uint64_t slot = table->slots[home_of(tag, bits)];
        const uint32_t is_match = -(uint32_t)(((slot ^ tag) >> 32 == 0) & (slot != 0));

        __builtin_prefetch(group_at(table, ((uint32_t)slot - 1) & is_match)->values);
    }
}

static INLINE bool has_keys(const struct group_table *table, uint32_t number, unsigned key_count,
                            unsigned row)
{
    const struct value *own = group_at(table, number)->values;

    for (unsigned i = 0; i < key_count; i++)
        if (!are_equal(&own[i], &table->scratch->cells[i][row], table->layout.collations[i]))
            return false;
    return true;
}

static INLINE sdb_status probe_rows(struct group_table *table, const struct group_rows *rows,
                                    struct selection s, unsigned key_count, uint32_t *out_numbers)
{
    const uint32_t *hashes = rows->hashes ? rows->hashes : table->hashes;
    const unsigned bits = table->slot_bits;
    uint64_t *slots = table->slots;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        const uint64_t tag = slot_tag(table, hashes[row]);
        size_t at = home_of(tag, bits);
        uint64_t slot;

        while ((slot = slots[at]) != 0 &&
               ((slot ^ tag) >> 32 || !has_keys(table, (uint32_t)slot - 1, key_count, row)))
            at = next_slot(at, bits);
        if (!slot && !table->is_frozen) {
            TRY(add_group(table, rows, key_count, row));
            slots[at] = slot = tag | table->count;
        }
        out_numbers[row] = (uint32_t)slot - 1;
    }
    return SDB_OK;
}

static sdb_status find_by_hash(struct group_table *table, const struct group_rows *rows,
                               struct selection s, uint32_t *out_numbers)
{
    const unsigned key_count = table->layout.key_count;

    TRY(sdb__group_table_end_order(table));
    if (!table->is_frozen) TRY(reserve_slots(table, s.count));
    for (unsigned i = 0; i < key_count; i++)
        sdb__cells_from_vector(&rows->vectors[i], s, table->scratch->cells[i]);
    if (!rows->hashes) TRY(hash_rows(table, rows->vectors, s, true));
    if (table->slot_bits > CACHED_SLOT_BITS)
        prefetch_groups(table, rows->hashes ? rows->hashes : table->hashes, s);
    if (key_count == 1) return probe_rows(table, rows, s, 1, out_numbers);
    if (key_count == 2) return probe_rows(table, rows, s, 2, out_numbers);
    return probe_rows(table, rows, s, key_count, out_numbers);
}

static bool continues_order(const struct group_table *table, const struct vector *key,
                            struct selection s)
{
    if (!table->is_ordered || table->is_frozen || table->layout.key_count != 1 ||
        key->type != VECTOR_INT || key->nulls || table->count >> (SLOT_BITS_MAX - 1))
        return false;
    for (unsigned i = 1; i < s.count; i++)
        if (key->ints[s.rows[i]] < key->ints[s.rows[i - 1]]) return false;
    return !table->count || ordered_key(table, table->count - 1) <= key->ints[*s.rows];
}

/* The keys are distinct, and only the first may equal the table's last. */
static sdb_status append_ordered(struct group_table *table, const struct group_rows *rows,
                                 struct selection s, uint32_t *out_numbers)
{
    const int64_t *keys = rows->vectors->ints;

    sdb__cells_from_vector(rows->vectors, s, table->scratch->cells[0]);
    for (unsigned i = 0; i < s.count; i++) {
        if (i || !table->count || ordered_key(table, table->count - 1) != keys[*s.rows])
            TRY(add_group(table, rows, 1, s.rows[i]));
        out_numbers[s.rows[i]] = table->count - 1;
    }
    return SDB_OK;
}

/* For a single key of integers: a run of equal keys is looked up once. */
static sdb_status find_by_runs(struct group_table *table, const struct group_rows *rows,
                               bool is_ordered, uint32_t *out_numbers)
{
    const struct selection s = rows->selection;
    uint16_t *firsts = table->scratch->misses;
    uint32_t *first_of = table->scratch->indexes;
    const int64_t *keys = rows->vectors->ints;
    struct selection runs;
    unsigned count = 1;

    firsts[0] = s.rows[0];
    for (unsigned i = 1; i < s.count; i++) {
        firsts[count] = s.rows[i];
        count += keys[s.rows[i]] != keys[s.rows[i - 1]];
        first_of[i] = count - 1;
    }
    runs = (struct selection){firsts, count};
    TRY(is_ordered ? append_ordered(table, rows, runs, out_numbers)
                   : find_by_hash(table, rows, runs, out_numbers));
    for (unsigned i = 1; count < s.count && i < s.count; i++)
        out_numbers[s.rows[i]] = out_numbers[firsts[first_of[i]]];
    return SDB_OK;
}

/* SDB_END: the cache does not apply. */
static sdb_status index_cache(struct group_table *table, const struct group_rows *rows)
{
    struct vector keys[GROUP_CACHED_KEYS_MAX];
    unsigned count = 0;

    for (unsigned k = 0; k < table->layout.key_count; k++) {
        const bool is_replaced = rows->surrogates && rows->surrogates[k].type == VECTOR_DICTIONARY;
        bool is_known = false;

        for (unsigned i = 0; is_replaced && i < k; i++)
            is_known |= rows->surrogates[i].dictionary == rows->surrogates[k].dictionary;
        if (is_known) continue;
        if (count == GROUP_CACHED_KEYS_MAX) return SDB_END;
        keys[count++] = is_replaced ? rows->surrogates[k] : rows->vectors[k];
    }
    if (!count) return SDB_END;
    return sdb__group_cache_index(&table->cache, table->arena.allocator, keys, count,
                                  rows->selection, table->scratch->indexes);
}

static sdb_status find_by_cache(struct group_table *table, const struct group_rows *rows,
                                uint32_t *out_numbers)
{
    const struct selection s = rows->selection;
    const uint32_t *indexes = table->scratch->indexes;
    uint32_t *entries = table->cache.entries;
    uint16_t *misses = table->scratch->misses;
    unsigned count = 0;

    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];
        const uint32_t cached = entries[indexes[row]];

        out_numbers[row] = cached - 1;
        if (SELDOM(!cached)) misses[count++] = row;
    }
    if (!count) return SDB_OK;
    TRY(find_by_hash(table, rows, (struct selection){misses, count}, out_numbers));
    for (unsigned i = 0; i < count; i++) entries[indexes[misses[i]]] = out_numbers[misses[i]] + 1;
    return SDB_OK;
}

static bool is_same_spelling(const struct value *a, const struct value *b)
{
    if (a->type != b->type || a->size != b->size) return false;
    return cell_is_long(a) ? compare_bytes(a->data, a->size, b->data, b->size) == 0
                           : cells_are_identical(a, b);
}

static sdb_status keep_last_values(struct group_table *table, const struct group_rows *rows,
                                   const uint32_t *numbers)
{
    const struct selection s = rows->selection;

    for (unsigned i = 0; i < s.count; i++) {
        struct group_record *group;

        if (numbers[s.rows[i]] == GROUP_ABSENT) continue;
        group = group_at(table, numbers[s.rows[i]]);
        group->rank = rows->rank;
        for (unsigned k = 0; k < rows->value_count; k++) {
            const struct value cell = cell_at(&rows->vectors[k], s.rows[i]);

            if (is_same_spelling(&cell, &group->values[k])) continue;
            group->values[k] = cell;
            TRY(cell_keep(&table->arena, &group->values[k]));
        }
    }
    return SDB_OK;
}

sdb_status sdb__group_table_find(struct group_table *table, const struct group_rows *rows,
                                 uint32_t *out_numbers)
{
    const struct vector *keys = rows->vectors;
    const unsigned key_count = table->layout.key_count;
    sdb_status status = SDB_END;
    bool is_ordered;

    if (!rows->selection.count) return SDB_OK;
    is_ordered = continues_order(table, keys, rows->selection);
    if (!is_ordered) status = index_cache(table, rows);
    table->used_cache = status == SDB_OK;
    if (status == SDB_OK)
        status = find_by_cache(table, rows, out_numbers);
    else if (status == SDB_END)
        status = key_count == 1 && vector_has_ints(keys) && !keys->nulls && !table->is_frozen
                     ? find_by_runs(table, rows, is_ordered, out_numbers)
                     : find_by_hash(table, rows, rows->selection, out_numbers);
    TRY(status);
    return table->layout.keeps_last ? keep_last_values(table, rows, out_numbers) : SDB_OK;
}

/* ---- merging ------------------------------------------------------------------------------ */

static sdb_status combine_groups(struct group_table *table, struct group_record *into,
                                 struct group_record *group, const struct group_combiner *c)
{
    const struct group_layout *layout = &table->layout;

    if ((layout->keeps_last ? group->rank > into->rank : group->rank < into->rank) &&
        !MUTANT(merged_group_ignores_rank)) {
        into->rank = group->rank;
        memcpy(into->values, group->values, layout->value_count * sizeof *group->values);
    }
    return c->combine(c->context, &table->arena, group_state(layout, into),
                      group_state(layout, group));
}

static sdb_status absorb_group(struct group_table *table, struct group_record *group, uint32_t hash,
                               const struct group_combiner *combiner)
{
    const struct group_layout *layout = &table->layout;
    const uint64_t tag = slot_tag(table, hash);
    struct group_record *own;
    size_t at;

    TRY(reserve_slots(table, 1));
    for (at = home_of(tag, table->slot_bits); table->slots[at];
         at = next_slot(at, table->slot_bits)) {
        unsigned k = 0;

        if ((table->slots[at] ^ tag) >> 32) continue;
        own = group_at(table, (uint32_t)table->slots[at] - 1);
        while (k < layout->key_count &&
               are_equal(&own->values[k], &group->values[k], layout->collations[k]))
            k++;
        if (k == layout->key_count) return combine_groups(table, own, group, combiner);
    }
    own = new_record(table);
    if (!own) return SDB_NOMEM;
    memcpy(own, group, table->record_size);
    table->slots[at] = tag | table->count;
    return SDB_OK;
}

sdb_status sdb__group_table_absorb(struct group_table *into, const struct group_table *from,
                                   struct hash_range range, const struct group_combiner *combiner)
{
    const size_t size = (size_t)1 << from->slot_bits, mask = size - 1;
    const size_t first = home_of((uint64_t)range.first << 32, from->slot_bits);
    const size_t last = home_of((uint64_t)range.last << 32, from->slot_bits);

    assert(!into->is_ordered && !from->is_ordered && from->multiplier == 1);
    /* Linear probing may have moved a group past the last home, up to the next free slot. */
    for (size_t at = first; at <= last || (at < first + size && from->slots[at & mask]); at++) {
        const uint64_t slot = from->slots[at & mask];
        const uint32_t ahead = (uint32_t)from->slots[(at + ABSORB_AHEAD) & mask];
        const uint32_t hash = (uint32_t)(slot >> 32);

        if (ahead) __builtin_prefetch(group_at(from, ahead - 1)->values);
        if (slot && hash >= range.first && hash <= range.last)
            TRY(absorb_group(into, group_at(from, (uint32_t)slot - 1), hash, combiner));
    }
    return SDB_OK;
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

/* Each side skips to the other's key, so ranges that do not overlap cost almost nothing. */
sdb_status sdb__group_table_merge(struct group_table *earlier, struct group_table *table,
                                  const struct group_combiner *combiner)
{
    assert(earlier->is_ordered && table->is_ordered);
    for (uint32_t at = 0, other = 0; at < table->count;) {
        struct group_record *group = group_at(table, at);

        other = seek_ordered(earlier, other, group->values->i);
        if (other == earlier->count) break;
        if (ordered_key(earlier, other) != group->values->i) {
            at = seek_ordered(table, at + 1, ordered_key(earlier, other));
            continue;
        }
        if (group->rank != GROUP_MERGED)
            TRY(combine_groups(earlier, group_at(earlier, other), group, combiner));
        group->rank = GROUP_MERGED;
        at++;
        other++;
    }
    return SDB_OK;
}
