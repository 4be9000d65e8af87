/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node.c
 *
 * Idea: a slotted page whose slots carry the first four bytes of each key, so that a search touches
 * cells only where heads tie. Many tie where keys begin alike and no fences tell it: in a root, in
 * the last node of a level. There a search goes by the first bytes in which they differ. Removing
 * leaves a hole; holes are closed when room is needed.
 * Invariants: I1 slots are in strict key order. I2 heap is the lowest cell; wasted counts the bytes
 *   between heap and fences that no cell owns. I3 the prefix is the longest common one of the
 *   fences (0 without an upper one).
 * Costs: search O(log count) integer comparisons, one or two of strings; insert moves 4 × count
 *   bytes on average.
 * Source: Graefe, Modern B-Tree Techniques 2011 (fences, truncation, poor man's normalised keys).
 * Not here: which page to split or merge.
 */
#include "index/btree/node.h"

#include "engine/base/inline.h"
#include "engine/base/mutant.h"

#include <assert.h>
#include <string.h>

#include "engine/pager/superblock.h"

enum { FLAG_LAST = 1, NARROWED = 4, COMPACT_WINDOW = 8192 };

static uint32_t get_heap(struct node n)
{
    return get_u32(n.data + 4);
}

void sdb__node_init(struct node n, unsigned level, uint32_t tree, uint64_t id, struct bytes lower,
                    const struct bytes *upper)
{
    memset(n.data, 0, n.size); /* what stood here before, on a stack perhaps, goes to no file */
    sdb__node_init_zeroed(n, level, tree, id, lower, upper);
}

void sdb__node_init_zeroed(struct node n, unsigned level, uint32_t tree, uint64_t id,
                           struct bytes lower, const struct bytes *upper)
{
    size_t prefix = 0, upper_size = upper ? upper->size : 0;

    if (upper)
        while (prefix < lower.size && prefix < upper_size &&
               lower.data[prefix] == upper->data[prefix])
            prefix++;
    n.data[0] = (uint8_t)level;
    n.data[1] = upper ? 0 : FLAG_LAST;
    put_u32(n.data + 4, (uint32_t)(n.size - lower.size - upper_size));
    put_u16(n.data + 12, (uint16_t)prefix);
    put_u16(n.data + 14, (uint16_t)lower.size);
    put_u16(n.data + 16, (uint16_t)upper_size);
    put_u32(n.data + 20, tree);
    put_u64(n.data + 24, id);
    if (lower.size) memcpy(n.data + n.size - lower.size, lower.data, lower.size);
    if (upper_size)
        memcpy(n.data + n.size - lower.size - upper_size, upper->data, upper_size);
}

/*
 * The first slot from `low` on, before `high`, whose head is >= head. Without branches to guess;
 * and by quarters, so that three slots are waited for at a time.
 */
static unsigned search_heads(struct node n, uint32_t head, unsigned low, unsigned high)
{
    unsigned count = high - low;

    while (count >= 4) {
        const unsigned quarter = count / 4;
        const size_t step = (size_t)quarter * NODE_SLOT;
        const uint8_t *at = node_slot(n, low + quarter - 1);

        low += quarter * (unsigned)((get_u32(at) < head) + (get_u32(at + step) < head) +
                                    (get_u32(at + 2 * step) < head));
        count -= 3 * quarter;
    }
    while (count > 1) {
        unsigned half = count / 2;

        low += get_u32(node_slot(n, low + half - 1)) < head ? half : 0;
        count -= half;
    }
    return low + (count && get_u32(node_slot(n, low)) < head);
}

/* node_word of slot i's suffix behind its first `skip` bytes. */
static inline uint64_t word_behind(struct node n, unsigned i, size_t skip)
{
    struct bytes s = node_suffix(n, i);
    uint64_t v;

    if (s.size <= skip) return 0;
    s.data += skip;
    s.size -= skip;
    if ((size_t)(s.data - n.data) + 8 > n.size) return node_word(s);
    memcpy(&v, s.data, 8); /* the last ones may be others' */
    v = be64toh(v);
    return s.size >= 8 ? v : v & UINT64_MAX << (64 - 8 * s.size);
}

/*
 * Narrows slots [low, high), among which the first with a suffix >= `suffix` is sought, to those
 * that only a comparison can tell from it. What all of them begin with is compared once; then eight
 * bytes of each, without branches to guess.
 */
static void narrow(struct node n, struct bytes suffix, unsigned *low, unsigned *high)
{
    struct bytes first = node_suffix(n, *low);
    size_t skip = common_size(first, node_suffix(n, *high - 1));
    size_t common = suffix.size < skip ? suffix.size : skip;
    int order = compare_bytes(suffix.data, common, first.data, common);
    unsigned count = *high - *low, at = *low;
    uint64_t word;

    if (order || common < skip) {
        if (order > 0)
            *low = *high;
        else
            *high = *low;
        return;
    }
    word = node_word_behind(suffix, skip);
    while (count > 1) {
        unsigned half = count / 2;

        at += word_behind(n, at + half - 1, skip) < word ? half : 0;
        count -= half;
    }
    at += word_behind(n, at, skip) < word;
    *low = at;
    if (at < *high && word_behind(n, at, skip) > word)
        *high = at;
    else if (at + 1 < *high && (word_behind(n, at + 1, skip) > word || MUTANT(words_for_keys)))
        *high = at + 1;
}

/* The first slot whose suffix is >= suffix, of which slot `low` is the first with the same head. */
static unsigned search_tie(struct node n, struct bytes suffix, unsigned low, bool *out_found)
{
    unsigned count = node_count(n), high = low + 1;
    uint32_t head = node_head(suffix);

    /* `count` may be another than the caller's: who reads without a latch sees anything */
    if ((high < count || MUTANT(count_read_twice_trusted)) &&
        get_u32(node_slot(n, count - 1)) == head)
        high = count; /* as in a root, where most keys begin alike */
    else if (high < count && get_u32(node_slot(n, high)) == head)
        high = search_heads(n, head + 1, low, count);
    if (high - low >= NARROWED) narrow(n, suffix, &low, &high);
    while (low < high) {
        unsigned middle = (low + high) / 2;
        struct bytes s = node_suffix(n, middle);
        int order = compare_bytes(s.data, s.size, suffix.data, suffix.size);

        if (order == 0) {
            *out_found = true;
            return middle;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* search_heads over all slots. Among consecutive 8-byte integers, such as rowids, it subtracts. */
static inline unsigned find_head(struct node n, size_t key_size, struct bytes suffix,
                                 unsigned count)
{
    const uint32_t head = node_head(suffix);

    if (key_size == sizeof(uint64_t) && (suffix.size == 1 || suffix.size == 2) && count) {
        const uint32_t slot = (head - get_u32(node_slot(n, 0))) >> (32 - 8 * suffix.size);

        if (slot < count && get_u32(node_slot(n, slot)) == head &&
            (slot == 0 || get_u32(node_slot(n, slot - 1)) < head))
            return slot;
    }
    /* In a root over such integers, all keys but the empty first one usually have one head. */
    if (suffix.size == sizeof(uint64_t) && count > 1 && get_u32(node_slot(n, 1)) == head &&
        get_u32(node_slot(n, 0)) < head)
        return 1;
    return search_heads(n, head, 0, count);
}

/*
 * The heads, which stand together, come first: where one is the same, its cell is asked for before
 * the prefix, which stands apart too, is waited for.
 */
unsigned sdb__node_search(struct node n, struct bytes key, bool *out_found)
{
    size_t prefix = node_prefix_size(n), common = key.size < prefix ? key.size : prefix;
    struct bytes suffix = {common ? key.data + common : key.data, key.size - common};
    unsigned count = node_count(n), low = find_head(n, key.size, suffix, count);
    bool ties = low < count && get_u32(node_slot(n, low)) == node_head(suffix);
    int order;

    *out_found = false;
    if (ties) node_ask(n, low);
    order = compare_bytes(key.data, common, node_lower(n).data, common);
    if (order != 0 || key.size < prefix) /* before or behind every key here */
        return order <= 0 ? 0 : count;
    /* of a short suffix, head and size say all */
    *out_found = ties && suffix.size <= 4 && node_suffix(n, low).size == suffix.size;
    return ties && !*out_found ? search_tie(n, suffix, low, out_found) : low;
}

unsigned sdb__node_guess(struct node n, struct bytes key)
{
    size_t prefix = node_prefix_size(n);

    if (key.size < prefix) return 0;
    if (prefix) key = (struct bytes){key.data + prefix, key.size - prefix};
    return search_heads(n, node_head(key), 0, node_count(n));
}

/*
 * sdb__node_route for a key of 8 bytes, such as a rowid, in an inner node without a prefix. Heads
 * mostly tie there, so it compares 8 bytes at once. A child's id follows each key, so they exist.
 */
static unsigned route_word(struct node n, uint64_t word, bool before)
{
    const size_t size_below = sizeof word + !before; /* of a key with that word that is passed */
    unsigned at = 0;

    for (unsigned count = node_count(n); count > 1;) {
        const unsigned half = count / 2;
        const struct bytes s = node_suffix(n, at + half);
        const uint64_t all = node_word((struct bytes){s.data, sizeof word});
        const uint64_t own = s.size < sizeof word ? all & ~(UINT64_MAX >> 8 * s.size) : all;

        at += half & -(unsigned)((own < word) | ((own == word) & (s.size < size_below)));
        count -= half;
    }
    return at;
}

unsigned sdb__node_route(struct node n, struct bytes key, bool before)
{
    bool found;
    unsigned i;

    if (key.size == sizeof(uint64_t) && !node_prefix_size(n) && node_level(n))
        return route_word(n, node_word(key), before);
    i = sdb__node_search(n, key, &found);
    if (found && !before) return i;
    return i ? i - 1 : 0;
}

/* Bytes between the slots and the heap. */
static size_t gap(struct node n)
{
    return get_heap(n) - NODE_HEADER - (size_t)node_count(n) * NODE_SLOT;
}

size_t sdb__node_room(struct node n)
{
    return gap(n) + get_u32(n.data + 8);
}

size_t sdb__node_used(struct node n)
{
    return n.size - NODE_HEADER - node_fence_bytes(n) - sdb__node_room(n);
}

/* Bytes of a cell. */
static size_t cell_size(struct node n, unsigned i)
{
    struct bytes s = node_suffix(n, i);

    if (node_level(n)) return s.size + NODE_CHILD;
    return s.size + NODE_VALUE_HEAD + (get_u16(s.data + s.size) & 0x3fff);
}

/* Moves the last cell that begins in [from, to) up to `heap`, and returns where it began. */
static size_t pack_last_cell(struct node n, size_t from, size_t to, uint32_t *heap)
{
    size_t last = to, size;
    unsigned found = 0;

    for (unsigned i = 0; i < node_count(n); i++) {
        const size_t at = get_u16(node_slot(n, i) + 4);

        if (at < from || at >= to || (last < to && at < last)) continue;
        last = at;
        found = i;
    }
    if (last == to) return from;
    size = cell_size(n, found);
    *heap -= (uint32_t)size;
    memmove(n.data + *heap, n.data + last, size);
    put_u16(n.data + NODE_HEADER + (size_t)found * NODE_SLOT + 4, (uint16_t)*heap);
    return last;
}

/*
 * Closes the holes between cells. It copies a window of the page at a time, from the end. Only the
 * last cell that begins in a window can reach beyond it, so that one moves first.
 */
static void compact(struct node n)
{
    uint8_t copy[COMPACT_WINDOW];
    uint32_t heap = (uint32_t)(n.size - node_fence_bytes(n));
    const size_t window = n.size < sizeof copy ? n.size : sizeof copy;
    const uint8_t *end = n.data + NODE_HEADER + (size_t)node_count(n) * NODE_SLOT;
    const bool is_leaf = node_level(n) == 0;

    for (size_t to = n.size; to > get_heap(n); to -= window) {
        const size_t from = to - window;
        const size_t copied = (to == n.size ? to : pack_last_cell(n, from, to, &heap)) - from;

        memcpy(copy, n.data + from, copied);
        for (uint8_t *slot = n.data + NODE_HEADER; slot < end; slot += NODE_SLOT) {
            const size_t at = get_u16(slot + 4) - from, suffix = get_u16(slot + 6);
            size_t size = suffix + NODE_CHILD;

            if (at >= copied) continue;
            if (is_leaf) size = suffix + NODE_VALUE_HEAD + (get_u16(copy + at + suffix) & 0x3fff);
            heap -= (uint32_t)size;
            memcpy(n.data + heap, copy + at, size);
            put_u16(slot + 4, (uint16_t)heap);
        }
    }
    put_u32(n.data + 4, heap);
    put_u32(n.data + 8, 0);
}

/* Lets a slot lead to the cell at `heap`, which begins with `suffix`. */
static void put_slot(uint8_t *slot, size_t heap, struct bytes suffix)
{
    put_u32(slot, node_head(suffix));
    put_u16(slot + 4, (uint16_t)heap);
    put_u16(slot + 6, (uint16_t)suffix.size);
}

/* Writes a cell at the heap's lower end and slot i to it; slots from i on have been moved. */
static void write_cell(struct node n, unsigned i, struct bytes suffix, enum node_kind kind,
                       struct bytes payload)
{
    size_t size = suffix.size + payload.size + (node_level(n) ? 0 : NODE_VALUE_HEAD);
    uint32_t heap = get_heap(n) - (uint32_t)size;
    uint8_t *cell = n.data + heap;

    if (suffix.size) memcpy(cell, suffix.data, suffix.size);
    cell += suffix.size;
    if (!node_level(n)) {
        put_u16(cell, (uint16_t)((unsigned)kind << 14 | payload.size));
        cell += NODE_VALUE_HEAD;
    }
    if (payload.size) memcpy(cell, payload.data, payload.size);
    put_slot(n.data + NODE_HEADER + (size_t)i * NODE_SLOT, heap, suffix);
    put_u32(n.data + 4, heap);
}

void sdb__node_insert(struct node n, unsigned i, struct bytes key, enum node_kind kind,
                      struct bytes payload)
{
    size_t prefix = node_prefix_size(n);
    struct bytes suffix = {prefix ? key.data + prefix : key.data, key.size - prefix};
    size_t need = NODE_SLOT + suffix.size + payload.size + (node_level(n) ? 0 : NODE_VALUE_HEAD);
    unsigned count = node_count(n);
    uint8_t *slot = n.data + NODE_HEADER + (size_t)i * NODE_SLOT;

    assert(key.size >= prefix && i <= count && need <= sdb__node_room(n));
    if (gap(n) < need) compact(n);
    memmove(slot + NODE_SLOT, slot, (size_t)(count - i) * NODE_SLOT);
    put_u16(n.data + 2, (uint16_t)(count + 1));
    write_cell(n, i, suffix, kind, payload);
}

/* Gives a cell's bytes up. */
static void waste_cell(struct node n, unsigned i)
{
    size_t size = cell_size(n, i);
    uint32_t at = get_u16(node_slot(n, i) + 4);

    if (at == get_heap(n))
        put_u32(n.data + 4, at + (uint32_t)size);
    else
        put_u32(n.data + 8, get_u32(n.data + 8) + (uint32_t)size);
}

void sdb__node_remove_slots(struct node n, unsigned from, unsigned to)
{
    const unsigned count = node_count(n);
    uint8_t *slots = n.data + NODE_HEADER;

    assert(from < to && to <= count);
    for (unsigned i = from; i < to; i++) waste_cell(n, i);
    memmove(slots + (size_t)from * NODE_SLOT, slots + (size_t)to * NODE_SLOT,
            (size_t)(count - to) * NODE_SLOT);
    put_u16(n.data + 2, (uint16_t)(count - (to - from)));
}

void sdb__node_remove(struct node n, unsigned i)
{
    sdb__node_remove_slots(n, i, i + 1);
}

/* Changes the size of a leaf cell's payload by moving the cells below it, which leaves no hole. */
static void resize_payload(struct node n, unsigned i, size_t old_size, size_t size)
{
    const size_t heap = get_heap(n), cell = get_u16(node_slot(n, i) + 4);
    const size_t moved = heap + old_size - size;
    uint8_t *slot = n.data + NODE_HEADER;
    const uint8_t *end = slot + (size_t)node_count(n) * NODE_SLOT;

    assert(size <= old_size + gap(n));
    memmove(n.data + moved, n.data + heap, cell - heap + node_suffix(n, i).size);
    for (; slot < end; slot += NODE_SLOT) {
        const size_t at = get_u16(slot + 4);

        put_u16(slot + 4, (uint16_t)(at <= cell ? at - heap + moved : at));
    }
    put_u32(n.data + 4, (uint32_t)moved);
}

void sdb__node_replace(struct node n, unsigned i, enum node_kind kind, struct bytes payload)
{
    enum node_kind old_kind;
    struct bytes old = node_payload(n, i, &old_kind), suffix = node_suffix(n, i);
    uint8_t kept[PAGE_SIZE_MOST / 8];
    struct bytes key;

    /* Without room for a second cell, an insertion would have to compact the whole leaf. */
    if (old.size == payload.size || (payload.size <= old.size + gap(n) &&
                                     gap(n) < suffix.size + NODE_VALUE_HEAD + payload.size)) {
        uint8_t *to = n.data + (old.data - n.data) + old.size - payload.size;

        if (old.size != payload.size) resize_payload(n, i, old.size, payload.size);
        put_u16(to - NODE_VALUE_HEAD, (uint16_t)((unsigned)kind << 14 | payload.size));
        if (payload.size) memcpy(to, payload.data, payload.size);
        return;
    }
    memcpy(kept, node_lower(n).data, node_prefix_size(n));
    memcpy(kept + node_prefix_size(n), suffix.data, suffix.size);
    key = (struct bytes){kept, node_prefix_size(n) + suffix.size};
    sdb__node_remove(n, i);
    sdb__node_insert(n, i, key, kind, payload);
}

void sdb__node_set_child(struct node n, unsigned i, uint64_t child)
{
    struct bytes s = node_suffix(n, i);

    put_u64(n.data + (s.data - n.data) + s.size, child);
}

size_t sdb__node_key(struct node n, unsigned i, uint8_t *to)
{
    size_t prefix = node_prefix_size(n);
    struct bytes s = node_suffix(n, i);

    memcpy(to, node_lower(n).data, prefix);
    memcpy(to + prefix, s.data, s.size);
    return prefix + s.size;
}

/*
 * A cell stays as it is, but for the beginning of its suffix: that is cut off where the new prefix
 * is longer; where it is shorter, the end of the old one comes before it.
 */
bool sdb__node_copy(struct node n, struct node source, unsigned from, unsigned to)
{
    size_t prefix = node_prefix_size(n), old = node_prefix_size(source);
    size_t cut = prefix > old ? prefix - old : 0, more = old > prefix ? old - prefix : 0;
    const uint8_t *before = node_lower(source).data + prefix;
    size_t slot = NODE_HEADER + (size_t)node_count(n) * NODE_SLOT, heap = get_heap(n);

    for (unsigned i = from; i < to; i++) {
        struct bytes s = node_suffix(source, i);
        size_t size = cell_size(source, i) - cut + more;

        assert(s.size >= cut);
        if (slot + NODE_SLOT + size > heap) return false;
        heap -= size;
        if (more) memcpy(n.data + heap, before, more);
        memcpy(n.data + heap + more, s.data + cut, size - more);
        put_slot(n.data + slot, heap, (struct bytes){n.data + heap, s.size - cut + more});
        slot += NODE_SLOT;
    }
    put_u16(n.data + 2, (uint16_t)((slot - NODE_HEADER) / NODE_SLOT));
    put_u32(n.data + 4, (uint32_t)heap);
    return true;
}

/* Has a leaf cell's payload a form that its kind can have? */
static bool is_known_form(unsigned kind, struct bytes payload)
{
    if (kind == NODE_INLINE) return true;
    if (kind == NODE_EXTENT) return payload.size == 16;
    if (kind == NODE_LAYER) return payload.size == NODE_CHILD;
    if (payload.size < NODE_EXPIRY_HEAD || get_u64(payload.data + 1) == 0) return false;
    return payload.data[0] == NODE_INLINE ||
           (payload.data[0] == NODE_EXTENT && payload.size == NODE_EXPIRY_HEAD + 16);
}

/* NULL, or what is wrong with a cell. */
static const char *verify_cell(struct node n, unsigned i, size_t slots_end, size_t cells_end,
                               size_t *out_size)
{
    const uint8_t *slot = node_slot(n, i);
    size_t at = get_u16(slot + 4), suffix = get_u16(slot + 6), size;
    struct bytes payload;
    unsigned head;

    size = suffix + (node_level(n) ? NODE_CHILD : NODE_VALUE_HEAD);
    if (at < slots_end || at + size > cells_end) return "a cell lies outside the page";
    if (node_prefix_size(n) + suffix > n.size / 16 + 1) return "a key is too long";
    if (!node_level(n)) {
        head = get_u16(n.data + at + suffix);
        size += head & 0x3fff;
        if (at + size > cells_end) return "a value lies outside the page";
        payload = (struct bytes){n.data + at + suffix + NODE_VALUE_HEAD, head & 0x3fff};
        if (!is_known_form(head >> 14, payload) ||
            (head >> 14 == NODE_LAYER) != (node_prefix_size(n) + suffix == n.size / 16 + 1))
            return "a value has an unknown type";
    }
    if (get_u32(slot) != node_head((struct bytes){n.data + at, suffix}))
        return "a slot's key head does not match its key";
    *out_size = size;
    return NULL;
}

/* Marks the bytes of a cell. False: some are another's. */
static bool claim(uint64_t *bytes, size_t from, size_t size)
{
    if (!size) return true;
    uint64_t *word = bytes + from / 64, *const last = bytes + (from + size - 1) / 64;
    uint64_t bits = UINT64_MAX << from % 64, taken = 0;

    for (; word < last; bits = UINT64_MAX) {
        taken |= *word & bits;
        *word++ |= bits;
    }
    bits &= UINT64_MAX >> (63 - (from + size - 1) % 64);
    taken |= *word & bits;
    *word |= bits;
    return !taken;
}

/* Do no two cells share a byte? */
static bool claim_all(struct node n, uint64_t *claimed)
{
    memset(claimed, 0, n.size / 8);
    for (unsigned i = 0; i < node_count(n); i++)
        if (!claim(claimed, get_u16(node_slot(n, i) + 4), cell_size(n, i))) return false;
    return true;
}

/* Not inlined, so that a usual page needs a small frame. */
static APART bool are_apart_in_large_page(struct node n)
{
    uint64_t claimed[PAGE_SIZE_MOST / 64];

    return claim_all(n, claimed);
}

static bool are_apart(struct node n)
{
    uint64_t claimed[256];

    return n.size / 8 > sizeof claimed ? are_apart_in_large_page(n) : claim_all(n, claimed);
}

/* Are the first and the last key of a node, which are in order, between its fences? */
static bool is_between_fences(struct node n)
{
    size_t prefix = node_prefix_size(n);
    struct bytes lower = node_lower(n), upper = node_upper(n), s;

    if (node_count(n) == 0) return true;
    s = node_suffix(n, 0);
    if (compare_bytes(s.data, s.size, lower.data + prefix, lower.size - prefix) < 0) return false;
    s = node_suffix(n, node_count(n) - 1);
    return node_is_last(n) ||
           compare_bytes(s.data, s.size, upper.data + prefix, upper.size - prefix) < 0;
}

/*
 * How many cells, from the first on, are sound and as a bulk load leaves them: inline values, each
 * ending where the one before it begins, with heads that rise. *edge: where the first has to end,
 * then where the last begins. It takes a third of the time that looking for what is wrong does.
 */
static unsigned verify_stacked(struct node n, size_t *edge)
{
    static const uint32_t masks[] = {0, 0xff000000, 0xffff0000, 0xffffff00, 0xffffffff};
    const size_t heap = get_heap(n), prefix = node_prefix_size(n);
    unsigned count = node_level(n) ? 0 : node_count(n), i;
    int64_t last = -1;
    size_t end = *edge;

    for (i = 0; i < count; i++) {
        const uint8_t *slot = node_slot(n, i);
        size_t at = get_u16(slot + 4), suffix = get_u16(slot + 6), size;
        uint32_t head = get_u32(slot);

        if (at < heap || at + suffix + sizeof head > end || prefix + suffix > n.size / 16) break;
        size = get_u16(n.data + at + suffix);
        if (size >> 14 != NODE_INLINE || at + suffix + NODE_VALUE_HEAD + size != end) break;
        if (head <= last ||
            head != (node_head((struct bytes){n.data + at, 4}) & masks[suffix < 4 ? suffix : 4]))
            break;
        last = head;
        end = at;
    }
    *edge = end;
    return i;
}

const char *sdb__node_verify(const uint8_t *data, uint32_t page_size, uint64_t id)
{
    struct node n = {(uint8_t *)(uintptr_t)data, page_size};
    size_t slots_end = NODE_HEADER + (size_t)node_count(n) * NODE_SLOT, cells, size = 0;
    size_t cells_end, prefix = 0, edge;
    struct bytes lower, upper;
    unsigned sound;
    bool stacked = true; /* each cell ends where the one before it begins */

    if (get_u16(data + 14) > page_size / 16 + 1 || get_u16(data + 16) > page_size / 16 + 1)
        return "a fence key is too long";
    cells_end = page_size - node_fence_bytes(n);
    if (node_id(n) != id) return "wrong page number";
    if (get_heap(n) > cells_end || slots_end > get_heap(n)) return "its heap lies outside the page";
    lower = node_lower(n);
    upper = node_upper(n);
    while (!node_is_last(n) && prefix < lower.size && prefix < upper.size &&
           lower.data[prefix] == upper.data[prefix])
        prefix++;
    if (node_prefix_size(n) != prefix) return "its prefix does not match its fence keys";
    if (node_is_last(n) ? upper.size != 0
                        : compare_bytes(lower.data, lower.size, upper.data, upper.size) >= 0)
        return "its fence keys are out of order";
    if (node_level(n) > 0 && node_count(n) == 0) return "an inner node has no children";
    edge = cells_end;
    sound = verify_stacked(n, &edge);
    cells = cells_end - edge;
    for (unsigned i = sound; i < node_count(n); i++) {
        const char *wrong = verify_cell(n, i, get_heap(n), cells_end, &size);
        struct bytes a, b;

        if (wrong) return wrong;
        stacked = stacked && get_u16(node_slot(n, i) + 4) + size == edge;
        edge = get_u16(node_slot(n, i) + 4);
        cells += size;
        if (i == 0 || get_u32(node_slot(n, i - 1)) < get_u32(node_slot(n, i))) continue;
        a = node_suffix(n, i - 1);
        b = node_suffix(n, i);
        if (compare_bytes(a.data, a.size, b.data, b.size) >= 0) return "its keys are out of order";
    }
    if (!stacked && !are_apart(n)) return "two cells overlap";
    if (get_heap(n) + cells + get_u32(data + 8) != cells_end)
        return "its space accounting is inconsistent";
    if (!is_between_fences(n) && !MUTANT(keys_beyond_fences_accepted))
        return "its keys lie outside its fence keys";
    return NULL;
}
