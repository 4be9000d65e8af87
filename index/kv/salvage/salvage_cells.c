/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_cells.c: finds the cells of a damaged leaf of the catalog, the SQL schema or SQL chunks.
 *
 * One such leaf leads to far more data than it holds, and its cells have a known form, so they are
 * worth taking without a checksum. They are found through the slots. If those are damaged, each
 * offset of the page is tried. Lost cells of the catalog and the schema come from an older image.
 * Only a slot shows that a cell has not been deleted or replaced, so each cell gets a trust.
 */
#include "engine/base/status.h"
#include "engine/pager/value_codec.h"
#include "engine/text/utf8.h"
#include "engine/value/record.h"
#include "index/kv/core/database.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/salvage/salvage.h"

enum {
    SCHEMA_KEY_BYTES = 4,
    SCHEMA_TEXTS = 5,
    ROWID_CHUNK_KEY_BYTES = 14, /* a rowid, a slot and a chunk number */
    CHUNK_NUMBERS = 1 << 17,
    EXTENT_PAYLOAD_BYTES = 16,
    LSM_ENTRY_BYTES_MIN = 40
};

struct found_cell {
    struct bytes key, payload;
    enum node_kind kind;
    enum salvage_trust trust; /* SALVAGE_CURRENT: a slot of the damaged page points to it */
};

struct cell_search {
    struct salvage *s;
    const struct salvage_tree *tree;
    struct node page, to;
    enum salvage_trust *trusts; /* of each slot of `to` */
    uint8_t *key; /* room for a page; it starts with the prefix of `to` */
};

/* ---- the forms of cells ------------------------------------------------------------------- */

static bool is_extent_cell(const struct salvage *s, const struct found_cell *cell)
{
    const struct salvage_id *extent;
    uint64_t size;

    if (cell->kind != NODE_EXTENT || cell->payload.size != EXTENT_PAYLOAD_BYTES ||
        get_u64(cell->payload.data) >= s->superblock.page_limit)
        return false;
    extent = &s->ids[get_u64(cell->payload.data)];
    size = get_u64(cell->payload.data + 8);
    return !extent->is_referenced &&
           (size <= s->file_bytes || place_is_packed_extent(extent->entry.place)) &&
           place_fits_value(s->file, extent->entry.place, size);
}

/* The root of an outdated cell may have become a child. One that needs a dictionary is unread. */
static bool is_root_of(const struct salvage *s, uint64_t id, uint32_t tree)
{
    return tree != CATALOG_TREE && id < s->superblock.page_limit &&
           place_is_page(s->ids[id].entry.place) && !s->ids[id].is_referenced &&
           (!s->ids[id].is_intact || s->ids[id].tree == tree);
}

static bool is_catalog_cell(const struct salvage *s, const struct found_cell *cell)
{
    const struct bytes key = cell->key, value = cell->payload;
    const uint32_t keyspace = key.size >= 5 ? be32toh(get_u32(key.data + 1)) : 0;

    if (key.size == 9 && key.data[0] == 'z') return is_extent_cell(s, cell);
    if (!key.size || cell->kind != NODE_INLINE || value.size < 4) return false;
    switch (key.data[0]) {
    case 'n': return key.size == 1 && value.size == 4;
    case 'k':
        return value.size == CATALOG_VALUE && key.size - 1 <= SDB_KEYSPACE_NAME_MAX &&
               is_root_of(s, get_u64(value.data + 8), get_u32(value.data)) &&
               !sdb__keyspace_judge_name((struct bytes){key.data + 1, key.size - 1});
    case 'l':
        return key.size == 9 && value.size >= LSM_ENTRY_BYTES_MIN &&
               is_root_of(s, get_u64(value.data), keyspace);
    case 'b':
    case 'd':
        return key.size == 5 && value.size >= 8 &&
               is_root_of(s, get_u64(value.data), keyspace | (key.data[0] == 'b' ? LSM_LARGE : 0));
    case 'c':
        return key.size == 9 && is_cut_size(value.size) &&
               is_root_of(s, be64toh(get_u64(key.data + 1)), get_u32(value.data));
    case 't': return key.size == 5 && value.size == 8 && keyspace;
    default: return false;
    }
}

static bool has_keyspace(const struct salvage *s, const struct value *name)
{
    for (size_t i = 0; i < s->entry_count; i++)
        if (s->entries[i].type == 'k' && strlen(s->entries[i].name) == name->size &&
            memcmp(s->entries[i].name, name->data, name->size) == 0)
            return true;
    return false;
}

/* A cell without a slot may be that of a dropped table, whose keyspace is then gone. */
static bool is_schema_cell(const struct salvage *s, const struct found_cell *cell)
{
    static const uint16_t wanted[SCHEMA_TEXTS] = {0, 1, 2, 3, 4};
    const struct value missing[SCHEMA_TEXTS] = {{.type = VALUE_NULL}};
    struct value v[SCHEMA_TEXTS], *at[] = {&v[0], &v[1], &v[2], &v[3], &v[4]};

    if (cell->key.size != SCHEMA_KEY_BYTES) return false;
    if (cell->kind != NODE_INLINE) return is_extent_cell(s, cell);
    if (!get_u32(cell->key.data)) /* the schema version, and the dialect */
        return (cell->payload.size == 8 ||
                (cell->payload.size == 9 && cell->payload.data[8] == 1)) &&
               get_u32(cell->payload.data) && !get_u32(cell->payload.data + 4);
    if (!sdb__record_get(cell->payload.data, cell->payload.size, wanted, SCHEMA_TEXTS, missing, at))
        return false;
    for (unsigned i = 0; i < SCHEMA_TEXTS; i++) {
        if (v[i].type == VALUE_NULL && i >= 3) continue;
        if (v[i].type != VALUE_TEXT || !v[i].size || memchr(v[i].data, 0, v[i].size) ||
            !utf8_is_valid(v[i].data, v[i].size))
            return false;
    }
    return cell->trust == SALVAGE_CURRENT || v[3].type == VALUE_NULL || s->has_bad_catalog ||
           has_keyspace(s, &v[3]);
}

/* Only the last chunk of several is small enough to be inline. */
static bool is_chunk_cell(const struct salvage *s, const struct found_cell *cell)
{
    const bool is_live = cell->trust == SALVAGE_CURRENT;
    uint32_t number;

    if (cell->key.size < 4 || (!is_live && cell->key.size != ROWID_CHUNK_KEY_BYTES))
        return false;
    number = be32toh(get_u32(cell->key.data + cell->key.size - 4));
    if (number >= CHUNK_NUMBERS) return false;
    if (cell->kind != NODE_INLINE) return is_extent_cell(s, cell);
    return cell->payload.size && (is_live || (number && cell->key.data[0] == 0x80));
}

/* Adds a cell if it has the form of its tree, and lies between the fences. Returns whether so. */
static bool take_cell(struct cell_search *c, const struct found_cell *cell)
{
    const enum salvage_content content = c->tree->content;
    bool is_present;
    unsigned slot;

    if (!(content == SALVAGE_CATALOG ? is_catalog_cell
          : content == SALVAGE_SCHEMA ? is_schema_cell : is_chunk_cell)(c->s, cell) ||
        compare_keys(cell->key, node_lower(c->to)) < 0 ||
        (!node_is_last(c->to) && compare_keys(cell->key, node_upper(c->to)) >= 0))
        return false;
    slot = sdb__node_search(c->to, cell->key, &is_present);
    if (is_present || sdb__node_room(c->to) < NODE_SLOT + NODE_VALUE_HEAD + cell->payload.size +
                                                  cell->key.size - node_prefix_size(c->to))
        return true;
    memmove(c->trusts + slot + 1, c->trusts + slot, (node_count(c->to) - slot) * sizeof *c->trusts);
    c->trusts[slot] = cell->trust;
    sdb__node_insert(c->to, slot, cell->key, cell->kind, cell->payload);
    return true;
}

/* ---- finding cells ------------------------------------------------------------------------ */

static bool touches_blank_sector(struct node page, size_t from, size_t to)
{
    for (size_t at = from / SPACE_BLOCK * SPACE_BLOCK; at < to; at += SPACE_BLOCK)
        if (salvage_is_blank(page.data + at, SPACE_BLOCK)) return true;
    return false;
}

/* Tries the cell at offset `at` whose suffix has `suffix` bytes. Returns its end, or 0. */
static size_t try_cell(struct cell_search *c, size_t at, size_t suffix, enum salvage_trust trust)
{
    const size_t prefix = node_prefix_size(c->to), payload = at + suffix + NODE_VALUE_HEAD;
    struct found_cell cell = {{c->key, prefix + suffix}, .trust = trust};
    unsigned head;

    if (payload > c->page.size || prefix + suffix > c->page.size / 16) return 0;
    head = get_u16(c->page.data + at + suffix);
    cell.kind = (enum node_kind)(head >> 14);
    cell.payload = (struct bytes){c->page.data + payload, head & 0x3fff};
    if (!cell.payload.size || payload + cell.payload.size > c->page.size ||
        cell.payload.size > c->page.size / 4)
        return 0;
    /* A chunk may be all zeros, and its row's digest will tell whether it was. */
    if ((c->tree->content != SALVAGE_CHUNKS || cell.kind != NODE_INLINE) &&
        touches_blank_sector(c->page, at, payload + cell.payload.size))
        return 0;
    memcpy(c->key + prefix, c->page.data + at, suffix);
    return take_cell(c, &cell) ? payload + cell.payload.size : 0;
}

bool sdb__salvage_has_slots(struct node n, uint64_t id)
{
    const size_t slots_end = NODE_HEADER + (size_t)node_count(n) * NODE_SLOT;

    if (node_id(n) != id || node_level(n) || slots_end > n.size) return false;
    for (unsigned i = 0; i < node_count(n); i++) {
        const size_t at = get_u16(node_slot(n, i) + 4), suffix = get_u16(node_slot(n, i) + 6);

        if (at < slots_end || at + suffix + NODE_VALUE_HEAD > n.size) return false;
    }
    return true;
}

static void follow_slots(struct cell_search *c)
{
    for (unsigned i = 0; i < node_count(c->page); i++) {
        const struct bytes suffix = node_suffix(c->page, i);

        if (node_head(suffix) == get_u32(node_slot(c->page, i)))
            (void)try_cell(c, (size_t)(suffix.data - c->page.data), suffix.size, SALVAGE_CURRENT);
    }
}

/* The heap grows downward, so of two cells with one key, the newer is found first. */
static void try_every_offset(struct cell_search *c)
{
    const size_t key_max = c->tree->content == SALVAGE_CATALOG ? 1 + SDB_KEYSPACE_NAME_MAX
                                                               : ROWID_CHUNK_KEY_BYTES;

    for (size_t at = NODE_HEADER, end = 0; at < c->page.size; at = end ? end : at + 1) {
        end = 0;
        for (size_t suffix = 0; !end && node_prefix_size(c->to) + suffix <= key_max; suffix++)
            end = try_cell(c, at, suffix, SALVAGE_UNCONFIRMED);
    }
}

/* ---- cells of an older image -------------------------------------------------------------- */

static size_t cell_offset(struct node n, unsigned slot)
{
    return get_u16(node_slot(n, slot) + 4);
}

/* The slot of the damaged page that may be that of `key`, or the number of slots. */
static unsigned find_slot(const struct cell_search *c, struct bytes key)
{
    const size_t prefix = node_prefix_size(c->to);

    for (unsigned i = 0; key.size >= prefix && i < node_count(c->page); i++)
        if (node_suffix(c->page, i).size == key.size - prefix &&
            get_u32(node_slot(c->page, i)) ==
                node_head((struct bytes){key.data + prefix, key.size - prefix}))
            return i;
    return node_count(c->page);
}

/*
 * Judges a payload whose cell was at `old_offset`, by the slot that its key has now. A cell that
 * changes its size moves. Compaction moves unchanged cells too, but leaves no gap after them.
 */
static enum salvage_trust compare_with_slot(const struct cell_search *c, unsigned slot,
                                            size_t old_offset, struct bytes payload)
{
    const size_t at = cell_offset(c->page, slot);
    const size_t end = at + node_suffix(c->page, slot).size + NODE_VALUE_HEAD + payload.size;
    size_t next = c->page.size - node_fence_bytes(c->to);

    for (unsigned i = 0; i < node_count(c->page); i++)
        if (cell_offset(c->page, i) > at && cell_offset(c->page, i) < next)
            next = cell_offset(c->page, i);
    return end == next || (end < next && at == old_offset) ? SALVAGE_UNCONFIRMED : SALVAGE_REPLACED;
}

/* The schema version, which each change increments, or 0 if the leaf does not have it. */
static uint64_t schema_version(const struct cell_search *c, struct node leaf)
{
    static const uint8_t key[SCHEMA_KEY_BYTES];
    enum node_kind kind;
    struct bytes payload;

    if (c->tree->content != SALVAGE_SCHEMA || !node_count(leaf) ||
        compare_keys((struct bytes){c->key, sdb__node_key(leaf, 0, c->key)},
                     (struct bytes){key, sizeof key}) != 0)
        return 0;
    payload = node_payload(leaf, 0, &kind);
    return kind == NODE_INLINE && payload.size >= 8 ? get_u64(payload.data) : 0;
}

/* Reads the image with the highest schema version, or else the fullest. SDB_CORRUPT: none. */
static sdb_status read_newest_image(struct cell_search *c, uint64_t id, struct node image)
{
    const struct salvage_page *best = NULL;
    uint64_t best_version = 0;
    struct salvage_pages images;

    TRY(sdb__salvage_images(c->s, id, &images));
    for (size_t i = 0; i < images.count; i++) {
        const struct salvage_page *found = &images.items[i];
        uint64_t version;
        sdb_status status;

        if (found->tree != c->tree->id || found->level) continue;
        status = sdb__salvage_read_image(c->s, found->entry.place, image.data);
        if (status == SDB_CORRUPT) continue;
        TRY(status);
        version = schema_version(c, image);
        if (best && (version < best_version ||
                     (version == best_version && found->cells <= best->cells)))
            continue;
        best = found;
        best_version = version;
    }
    return best ? sdb__salvage_read_image(c->s, best->entry.place, image.data) : SDB_CORRUPT;
}

/* With `has_slots`, only cells that one of them may point to are taken. */
static sdb_status take_from_older_image(struct cell_search *c, uint64_t id, bool has_slots,
                                        struct node image)
{
    const sdb_status status = read_newest_image(c, id, image);

    if (status != SDB_OK) return status == SDB_CORRUPT ? SDB_OK : status;
    for (unsigned i = 0; i < node_count(image); i++) {
        struct found_cell cell = {.key = {c->key, sdb__node_key(image, i, c->key)},
                                  .trust = SALVAGE_UNCONFIRMED};

        cell.payload = node_payload(image, i, &cell.kind);
        if (has_slots) {
            const unsigned slot = find_slot(c, cell.key);

            if (slot == node_count(c->page)) continue;
            cell.trust = compare_with_slot(c, slot, cell_offset(image, i), cell.payload);
        }
        (void)take_cell(c, &cell);
    }
    return SDB_OK;
}

static sdb_status find_cells(struct cell_search *c, uint64_t id, bool *out_is_whole)
{
    const sdb_status status = sdb__salvage_damaged_page(c->s, id, c->page.data);
    const bool has_slots = status == SDB_OK && sdb__salvage_has_slots(c->page, id);

    if (status != SDB_CORRUPT) TRY(status);
    memcpy(c->key, node_lower(c->to).data, node_prefix_size(c->to));
    if (has_slots) follow_slots(c);
    else if (status == SDB_OK) try_every_offset(c);
    *out_is_whole = has_slots && node_count(c->to) == node_count(c->page);
    if (*out_is_whole || c->tree->content == SALVAGE_CHUNKS || (!has_slots && node_count(c->to)))
        return SDB_OK;
    return take_from_older_image(c, id, has_slots,
                                 (struct node){c->key + c->page.size, c->page.size});
}

sdb_status sdb__salvage_cells(struct salvage *s, const struct salvage_tree *tree, uint64_t id,
                              struct node to, enum salvage_trust *out_trusts, bool *out_is_whole)
{
    uint8_t *memory = sdb__mem_alloc(s->options.allocator, (size_t)3 * to.size);
    sdb_status status;

    if (!memory) return SDB_NOMEM;
    status = find_cells(&(struct cell_search){s, tree, {memory, to.size}, to, out_trusts,
                                              memory + to.size}, id, out_is_whole);
    sdb__mem_free(s->options.allocator, memory);
    return status;
}
