/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_dictionary.c: decompresses pages whose dictionary is damaged or has no entry.
 *
 * Decompression only copies bytes out of a dictionary. So a page is decompressed twice, with the
 * unreadable sectors filled with 0x00 and with 0xff, and a cell that is the same both times does
 * not depend on them.
 */
#include "engine/base/status.h"
#include "index/btree/node_dense.h"
#include "index/kv/core/dict.h"
#include "index/kv/salvage/salvage.h"

enum { FILLINGS = 2 };

struct salvage_damaged_dictionaries {
    struct dictionaries sets[FILLINGS];
    struct pack_room *rooms[FILLINGS];
    uint64_t partial_page; /* the last page that was decompressed, if it lost cells */
};

static sdb_status create_sets(struct salvage *s)
{
    struct salvage_damaged_dictionaries *d = sdb__mem_zalloc(s->options.allocator, 1, sizeof *d);

    s->damaged_dictionaries = d;
    if (!d) return SDB_NOMEM;
    for (unsigned i = 0; i < FILLINGS; i++) {
        sdb__dictionaries_init(&d->sets[i], s->options.allocator);
        TRY(sdb__pack_room_new(s->options.allocator, s->superblock.page_size, &d->sets[i],
                               &sdb__node_dense, &d->rooms[i]));
    }
    return SDB_OK;
}

void sdb__salvage_forget_dictionaries(struct salvage *s)
{
    struct salvage_damaged_dictionaries *d = s->damaged_dictionaries;

    for (unsigned i = 0; d && i < FILLINGS; i++) {
        sdb__pack_room_free(d->rooms[i]);
        sdb__dictionaries_done(&d->sets[i]);
    }
    sdb__mem_free(s->options.allocator, d);
    s->damaged_dictionaries = NULL;
}

/* Returns whether there was a blank sector. */
static bool fill_blank_sectors(struct buffer *data, int filling)
{
    bool has_blank = false;

    for (size_t at = 0; at < data->size; at += SPACE_BLOCK) {
        const size_t size = data->size - at < SPACE_BLOCK ? data->size - at : SPACE_BLOCK;

        if (!salvage_is_blank(data->data + at, size)) continue;
        memset(data->data + at, filling, size);
        has_blank = true;
    }
    return has_blank;
}

sdb_status sdb__salvage_add_damaged_dictionary(struct salvage *s, struct bytes key,
                                               struct buffer *data)
{
    uint32_t keyspace, number;

    if (s->seals || !sdb__dict_parse(key, &keyspace, &number) || data->size < DICTIONARY_LEAST ||
        data->size > DICTIONARY_MOST || !fill_blank_sectors(data, 0))
        return SDB_OK;
    if (!s->damaged_dictionaries) TRY(create_sets(s));
    for (unsigned i = 0; i < FILLINGS; i++) {
        sdb_status status;

        if (i) (void)fill_blank_sectors(data, UINT8_MAX);
        status = sdb__dictionaries_add(&s->damaged_dictionaries->sets[i], number, data->data,
                                       data->size, 0, NULL);
        if (status != SDB_OK) return status == SDB_NOMEM ? status : SDB_OK;
    }
    if (s->is_rehearsal) return SDB_OK;
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_UNCERTAIN, .message =
        "a dictionary has an unreadable sector; the rest of it was used without a checksum"});
}

bool sdb__salvage_has_damaged_dictionary(const struct salvage *s, const uint8_t *stored)
{
    return s->damaged_dictionaries && stored[4] == PACK_ZSTD_WITH + PACK_DENSE &&
           sdb__dictionaries_find(&s->damaged_dictionaries->sets[FILLINGS - 1],
                                  get_u32(stored + 4) >> 8);
}

bool sdb__salvage_was_partial(const struct salvage *s, uint64_t id)
{
    return s->damaged_dictionaries && s->damaged_dictionaries->partial_page == id;
}

/* Both nodes come from the dense form, so their cells lie within them. */
static bool has_same_layout(struct node a, struct node b)
{
    const size_t fences = node_fence_bytes(a);

    if (memcmp(a.data, b.data, NODE_HEADER) != 0 ||
        memcmp(a.data + a.size - fences, b.data + b.size - fences, fences) != 0)
        return false;
    for (unsigned i = 0; i < node_count(a); i++)
        if (get_u32(node_slot(a, i) + 4) != get_u32(node_slot(b, i) + 4)) return false;
    return true;
}

static bool has_same_cell(struct node a, struct node b, unsigned slot)
{
    const struct bytes suffix = node_suffix(a, slot);
    enum node_kind kind;
    const size_t rest = node_level(a) ? NODE_CHILD
                                      : NODE_VALUE_HEAD + node_payload(a, slot, &kind).size;

    return memcmp(suffix.data, node_suffix(b, slot).data, suffix.size + rest) == 0;
}

sdb_status sdb__salvage_unpack_partly(struct salvage *s, uint8_t *page, size_t size)
{
    struct salvage_damaged_dictionaries *d = s->damaged_dictionaries;
    const struct node n = {page, s->superblock.page_size};
    const struct node other = {sdb__pack_room_page(d->rooms[1], 0), n.size};
    const char *wrong;

    d->partial_page = 0;
    memcpy(other.data, page, size);
    TRY(sdb__unpack(d->rooms[0], page, size, &wrong));
    if (!wrong) TRY(sdb__unpack(d->rooms[1], other.data, size, &wrong));
    if (wrong || !has_same_layout(n, other)) return SDB_CORRUPT;
    for (unsigned slot = node_count(n); slot-- > 0;) {
        if (has_same_cell(n, other, slot)) continue;
        if (node_level(n)) return SDB_CORRUPT; /* its children are found as orphans */
        sdb__node_remove(n, slot);
        d->partial_page = node_id(n);
    }
    return SDB_OK;
}

/* ---- a dictionary without a catalog entry ------------------------------------------------- */

/* SDB_END: pages miss no dictionary, or several. */
static sdb_status find_missing_number(struct salvage *s, uint32_t *out_number)
{
    uint8_t *page = sdb__pack_room_page(s->room, 0);

    *out_number = 0;
    for (uint64_t id = 1; id < s->superblock.page_limit; id++) {
        const uint64_t place = s->ids[id].entry.place;
        sdb_status status;
        uint32_t number;

        if (place_kind(place) != PLACE_PACKED || place_bytes(place) > s->superblock.page_size ||
            s->ids[id].is_intact)
            continue;
        status = sdb__salvage_read(s, &s->ids[id], page, (size_t)place_bytes(place));
        if (status == SDB_CORRUPT) continue;
        TRY(status);
        number = get_u32(page + 4) >> 8;
        if (!number || sdb__dictionaries_find(&s->dictionaries, number)) continue;
        if (sdb__salvage_has_damaged_dictionary(s, page) || (*out_number && *out_number != number))
            return SDB_END;
        *out_number = number;
    }
    return *out_number ? SDB_OK : SDB_END;
}

/* Its size was in the lost entry, so each is tried. SDB_CORRUPT: the extent is no dictionary. */
static sdb_status read_sizeless(struct salvage *s, struct map_entry entry, struct buffer *to)
{
    const size_t stored = (size_t)place_bytes(entry.place);
    uint8_t start[4];

    TRY(sdb__salvage_read_raw(s, place_offset(entry.place), start, sizeof start));
    if (get_u32(start) != SALVAGE_DICTIONARY_MAGIC || s->trial_bytes >= TRIAL_BYTES_MAX)
        return SDB_CORRUPT;
    TRY(sdb__buffer_reserve(s->options.allocator, to, stored));
    TRY(sdb__salvage_read_raw(s, place_offset(entry.place), to->data, stored));
    s->trial_bytes += (uint64_t)stored * SPACE_BLOCK;
    for (to->size = stored; to->size > stored - SPACE_BLOCK && to->size >= DICTIONARY_LEAST;
         to->size--)
        if (sdb__digest(to->data, to->size, 0) == entry.checksum) return SDB_OK;
    return SDB_CORRUPT;
}

static sdb_status read_only_orphan(struct salvage *s, struct buffer *to)
{
    uint64_t found = 0;

    for (uint64_t id = 1; id < s->superblock.page_limit; id++) {
        const struct map_entry entry = s->ids[id].entry;
        sdb_status status;

        if (place_kind(entry.place) != PLACE_EXTENT || place_bytes(entry.place) > DICTIONARY_MOST ||
            s->ids[id].is_referenced || s->ids[id].is_visited)
            continue;
        status = read_sizeless(s, entry, to);
        if (status == SDB_CORRUPT) continue;
        TRY(status);
        if (found) return SDB_END;
        found = id;
    }
    return found ? read_sizeless(s, s->ids[found].entry, to) : SDB_END;
}

sdb_status sdb__salvage_adopt_dictionary(struct salvage *s)
{
    struct buffer data = {0};
    uint32_t number;
    sdb_status status;

    if (s->seals) return SDB_END; /* no checksum tells the size */
    TRY(find_missing_number(s, &number));
    status = read_only_orphan(s, &data);
    if (status == SDB_OK)
        status = sdb__dictionaries_add(&s->dictionaries, number, data.data, data.size, 0, NULL);
    sdb__buffer_done(s->options.allocator, &data);
    return status == SDB_CORRUPT || status == SDB_LIMIT ? SDB_END : status;
}
