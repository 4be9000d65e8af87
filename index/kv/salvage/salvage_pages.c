/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_pages.c: reads the pages of a damaged file, with or without the page map.
 *
 * A page records its id, its tree and its key range, so it can be used without its parent. It has
 * neither a checksum nor an age of its own, so one that is found without the map is only a guess.
 * A damaged page is repaired if its checksum matches once a sector is replaced by zeros, or by the
 * same sector of an older image.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "index/kv/salvage/salvage_rebuild.h"
#include "index/kv/salvage/salvage_value.h"
#include "index/lsm/node_filter.h"

enum { LARGE_SECTOR_BYTES = 4096, SPLICED_IMAGES_MAX = 16 };

sdb_status sdb__salvage_progress(struct salvage *s, uint64_t pages)
{
    s->done += pages;
    if (s->total < s->done) s->total = s->done;
    if (s->progress && s->progress(s->context, s->done, s->total))
        return FAIL(SDB_CANCELLED, "the recovery was cancelled");
    return SDB_OK;
}

sdb_status sdb__salvage_decode(struct salvage *s, uint64_t place, uint8_t *page)
{
    const struct node n = {page, s->superblock.page_size};
    const char *wrong = NULL;

    if (place_kind(place) != PLACE_PACKED) {
        if (place_bytes(place) != n.size) return SDB_CORRUPT;
    } else if (sdb__salvage_has_damaged_dictionary(s, page)) {
        TRY(sdb__salvage_unpack_partly(s, page, (size_t)place_bytes(place)));
    } else {
        TRY(sdb__unpack(s->room, page, (size_t)place_bytes(place), &wrong));
    }
    if (wrong || !node_id(n) || node_id(n) >= s->superblock.page_limit) return SDB_CORRUPT;
    return sdb__node_verify(page, n.size, node_id(n)) ? SDB_CORRUPT : SDB_OK;
}

/* Tries each sector of `source` in `page`. Returns the offset of the one that fits, or `size`. */
static size_t splice_sector(uint8_t *page, const uint8_t *source, size_t size, uint64_t checksum,
                            uint8_t *saved)
{
    for (size_t sector = SPACE_BLOCK; sector <= LARGE_SECTOR_BYTES; sector *= 8) {
        for (size_t at = 0; at < size; at += sector) {
            memcpy(saved, page + at, sector);
            memcpy(page + at, source + at, sector);
            if (sdb__digest(page, size, 0) == checksum) return at;
            memcpy(page + at, saved, sector);
        }
    }
    return size;
}

/* `page` has the stored bytes of an uncompressed page, which fail their checksum. */
static sdb_status repair_page(struct salvage *s, uint64_t id, uint8_t *page, uint8_t *source)
{
    struct salvage_id *damaged = &s->ids[id];
    const size_t size = s->superblock.page_size;
    struct salvage_pages images;
    char message[80];
    size_t at = size;

    TRY(sdb__salvage_images(s, id, &images));
    TRY(sdb__salvage_read_raw(s, place_offset(damaged->entry.place), page, size));
    memset(source, 0, size);
    for (size_t i = 0; at == size && i <= images.count && i <= SPLICED_IMAGES_MAX; i++) {
        if (i) TRY(sdb__salvage_read_raw(s, place_offset(images.items[i - 1].entry.place), source,
                                         size));
        at = splice_sector(page, source, size, damaged->entry.checksum, source + size);
    }
    if (at == size) return SDB_CORRUPT;
    damaged->repaired = sdb__salvage_keep(s, page, size);
    if (!damaged->repaired) return SDB_NOMEM;
    (void)snprintf(message, sizeof message, "restored the sector at byte %llu",
                   (unsigned long long)place_offset(damaged->entry.place) + at);
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_REPAIRED, .message = message});
}

static sdb_status read_stored_page(struct salvage *s, uint64_t id, uint8_t *page)
{
    struct salvage_id *wanted = &s->ids[id];
    const size_t size = (size_t)place_bytes(wanted->entry.place);
    uint8_t *source;
    sdb_status status;

    if (wanted->repaired) {
        memcpy(page, wanted->repaired, size);
        return SDB_OK;
    }
    status = sdb__salvage_read(s, wanted, page, size);
    if (status != SDB_CORRUPT || s->seals || size != s->superblock.page_size ||
        wanted->is_searched || wanted->is_unmapped || s->is_rehearsal)
        return status;
    wanted->is_searched = true;
    source = sdb__mem_alloc(s->options.allocator, size + LARGE_SECTOR_BYTES);
    status = source ? repair_page(s, id, page, source) : SDB_NOMEM;
    sdb__mem_free(s->options.allocator, source);
    return status;
}

sdb_status sdb__salvage_page(struct salvage *s, uint64_t id, uint8_t *page)
{
    const uint64_t place = id < s->superblock.page_limit ? s->ids[id].entry.place : 0;

    if (!place_is_page(place) || place_bytes(place) > s->superblock.page_size) return SDB_CORRUPT;
    TRY(read_stored_page(s, id, page));
    TRY(sdb__salvage_decode(s, place, page));
    return node_id((struct node){page, s->superblock.page_size}) == id ? SDB_OK : SDB_CORRUPT;
}

sdb_status sdb__salvage_damaged_page(struct salvage *s, uint64_t id, uint8_t *page)
{
    const uint64_t place = id < s->superblock.page_limit ? s->ids[id].entry.place : 0;
    const size_t size = s->superblock.page_size;
    bool is_blank[PAGE_SIZE_MOST / SPACE_BLOCK];

    if (place_kind(place) != PLACE_PAGE || place_bytes(place) != size) return SDB_CORRUPT;
    TRY(sdb__salvage_read_raw(s, place_offset(place), page, size));
    if (!s->seals) return SDB_OK;
    for (size_t i = 0; i < size / SPACE_BLOCK; i++)
        is_blank[i] = salvage_is_blank(page + i * SPACE_BLOCK, SPACE_BLOCK);
    TRY(sdb__salvage_decrypt(s, page, size, &s->seals[id]));
    for (size_t i = 0; i < size / SPACE_BLOCK; i++)
        if (is_blank[i]) memset(page + i * SPACE_BLOCK, 0, SPACE_BLOCK);
    return SDB_OK;
}

sdb_status sdb__salvage_extent(struct salvage *s, uint64_t id, uint64_t size, struct buffer *to)
{
    const uint64_t place = id < s->superblock.page_limit ? s->ids[id].entry.place : 0;

    to->size = 0;
    if (place_is_packed_extent(place) && !s->ids[id].is_visited) {
        s->ids[id].is_visited = true;
        return sdb__salvage_value(s, &s->ids[id], size, to);
    }
    if (place_kind(place) != PLACE_EXTENT || !size || size > place_bytes(place) ||
        size > s->file_bytes || s->ids[id].is_visited)
        return SDB_CORRUPT;
    s->ids[id].is_visited = true;
    TRY(sdb__buffer_reserve(s->options.allocator, to, (size_t)size));
    to->size = (size_t)size;
    if (s->ids[id].has_no_tag)
        return sdb__salvage_decrypt_run(s, place, NONCE_DISTANCE_NONE, to->data, to->size);
    return sdb__salvage_read(s, &s->ids[id], to->data, to->size);
}

static sdb_status list_page(struct salvage *s, struct salvage_pages *list, struct node n,
                            struct map_entry entry)
{
    struct salvage_page page = {node_id(n), entry, node_tree(n), node_level(n), node_count(n),
                                node_lower(n), node_upper(n), node_is_last(n)};

    page.lower.data = sdb__salvage_keep(s, page.lower.data, page.lower.size);
    page.upper.data = sdb__salvage_keep(s, page.upper.data, page.upper.size);
    if (!page.lower.data || !page.upper.data) return SDB_NOMEM;
    TRY(sdb__mem_reserve(s->options.allocator, &list->items, &list->capacity, list->count + 1,
                         sizeof page));
    list->items[list->count++] = page;
    return SDB_OK;
}

/* ---- orphans ------------------------------------------------------------------------------ */

void sdb__salvage_reference(struct salvage *s, uint64_t id, uint32_t tree, bool may_be_inner)
{
    if (!id || id >= s->superblock.page_limit) return;
    s->ids[id].is_referenced = true;
    s->ids[id].may_be_inner = may_be_inner;
    s->ids[id].tree = tree;
    s->ids[id].extent_size = 0;
}

static void reference_children(struct salvage *s, struct node n)
{
    for (unsigned i = 0; i < node_count(n); i++) {
        enum node_kind kind;
        struct bytes payload;

        if (node_level(n)) {
            sdb__salvage_reference(s, node_child(n, i), node_tree(n), node_level(n) > 1);
            continue;
        }
        payload = node_payload(n, i, &kind);
        (void)node_take_expiry(&kind, &payload);
        if (kind == NODE_INLINE || get_u64(payload.data) >= s->superblock.page_limit) continue;
        sdb__salvage_reference(s, get_u64(payload.data), node_tree(n), kind == NODE_LAYER);
        if (kind == NODE_EXTENT)
            s->ids[get_u64(payload.data)].extent_size = (uint32_t)get_u64(payload.data + 8);
    }
}

static int compare_orphans(const void *left, const void *right)
{
    const struct salvage_page *a = left, *b = right;
    const int order = compare_keys(a->lower, b->lower);

    if (a->tree != b->tree) return a->tree < b->tree ? -1 : 1;
    return order ? order : (int)b->level - (int)a->level;
}

sdb_status sdb__salvage_survey(struct salvage *s)
{
    const struct node n = {sdb__pack_room_page(s->room, 0), s->superblock.page_size};

    for (uint64_t id = 1; id < s->superblock.page_limit; id++) {
        sdb_status status;

        if (s->ids[id].is_intact) continue;
        status = sdb__salvage_page(s, id, n.data);
        TRY(sdb__salvage_progress(s, status == SDB_OK));
        if (status == SDB_CORRUPT) continue;
        TRY(status);
        s->ids[id].is_intact = true;
        if (!s->ids[id].is_referenced) s->ids[id].tree = node_tree(n);
        reference_children(s, n);
    }
    s->orphans.count = 0;
    for (uint64_t id = 1; id < s->superblock.page_limit; id++) {
        if (!s->ids[id].is_intact || s->ids[id].is_referenced) continue;
        if (sdb__salvage_page(s, id, n.data) != SDB_OK) continue; /* the walk reports its range */
        if (!sdb__filter_is_page(n.data)) TRY(list_page(s, &s->orphans, n, s->ids[id].entry));
    }
    if (s->orphans.count)
        qsort(s->orphans.items, s->orphans.count, sizeof *s->orphans.items, compare_orphans);
    return SDB_OK;
}

/* ---- pages without a map entry ------------------------------------------------------------ */

sdb_status sdb__salvage_read_image(struct salvage *s, uint64_t place, uint8_t *page)
{
    TRY(sdb__salvage_read_raw(s, place_offset(place), page, (size_t)place_bytes(place)));
    return sdb__salvage_decode(s, place, page);
}

static sdb_status try_image(struct salvage *s, uint64_t place, struct node n)
{
    struct map_entry entry = {place, 0};

    if (!sdb__salvage_is_unused(s, place)) return SDB_CORRUPT;
    TRY(sdb__salvage_read_raw(s, place_offset(place), n.data, (size_t)place_bytes(place)));
    entry.checksum = sdb__digest(n.data, (size_t)place_bytes(place), 0);
    TRY(sdb__salvage_decode(s, place, n.data));
    TRY(sdb__salvage_note_remains(s, place));
    return s->ids[node_id(n)].is_intact && !s->ids[node_id(n)].is_unmapped
               ? SDB_OK : list_page(s, &s->images, n, entry);
}

/* Tries a block as the start of a plain page, then of a compressed one. */
static sdb_status try_images(struct salvage *s, uint64_t block, struct node n)
{
    uint64_t blocks;

    TRY(sdb__salvage_read_raw(s, block * SPACE_BLOCK, n.data, NODE_HEADER));
    blocks = ((uint64_t)get_u32(n.data) + PACK_HEAD + SPACE_BLOCK - 1) / SPACE_BLOCK;
    if (node_id(n) && node_id(n) < s->superblock.page_limit) {
        const sdb_status status =
            try_image(s, place_pack(block, n.size / SPACE_BLOCK, PLACE_PAGE), n);

        if (status != SDB_CORRUPT) return status;
    }
    if (blocks >= n.size / SPACE_BLOCK) return SDB_CORRUPT;
    return try_image(s, place_pack(block, blocks, PLACE_PACKED), n);
}

static int compare_images(const void *left, const void *right)
{
    const struct salvage_page *a = left, *b = right;

    if (a->id != b->id) return a->id < b->id ? -1 : 1;
    return (a->entry.place > b->entry.place) - (a->entry.place < b->entry.place);
}

sdb_status sdb__salvage_scan(struct salvage *s)
{
    const struct node n = {sdb__pack_room_page(s->room, 1), s->superblock.page_size};

    s->is_scanned = true;
    s->images.count = 0;
    TRY(sdb__salvage_begin_scan(s));
    for (uint64_t block = 0; block < s->map->file_blocks; block++) {
        sdb_status status = SDB_CORRUPT;

        if (!sdb__salvage_is_unused(s, place_pack(block, 1, PLACE_EXTENT))) continue;
        TRY(sdb__salvage_progress(s, 0));
        if (!s->seals) status = try_images(s, block, n); /* else each needs its seal */
        if (status == SDB_CORRUPT && s->map->unsound) status = sdb__salvage_try_map(s, block);
        if (status != SDB_CORRUPT) TRY(status);
    }
    if (s->images.count)
        qsort(s->images.items, s->images.count, sizeof *s->images.items, compare_images);
    return SDB_OK;
}

sdb_status sdb__salvage_images(struct salvage *s, uint64_t id, struct salvage_pages *out)
{
    size_t low = 0, high;

    *out = (struct salvage_pages){0};
    if (!s->is_scanned && !s->seals) TRY(sdb__salvage_scan(s));
    for (high = s->images.count; low < high;) {
        const size_t middle = low + (high - low) / 2;

        if (s->images.items[middle].id < id) low = middle + 1;
        else high = middle;
    }
    while (high < s->images.count && s->images.items[high].id == id) high++;
    if (high > low) *out = (struct salvage_pages){s->images.items + low, high - low, 0};
    return SDB_OK;
}
