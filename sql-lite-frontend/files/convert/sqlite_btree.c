/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sqlite_btree.c: walks SQLite's B-trees, and decodes cells and records.
 *
 * The file is untrusted. A walk goes at most DEPTH_MAX levels deep and reads no more pages than the
 * file has, so a cycle or a shared subtree ends in an error. The cells of a page must fit in it
 * together. Memory: a page for each level, and the largest row.
 */
#include "sql-lite-frontend/files/convert/sqlite_btree.h"

#include "engine/base/status.h"
#include "engine/text/utf8.h"

enum { DEPTH_MAX = 20 /* as in SQLite */, FIELDS_MAX = 65535 };
enum { INDEX_INTERIOR = 2, TABLE_INTERIOR = 5, LEAF_FLAG = 8 };

struct walk {
    struct sqlite_file *file;
    bool has_rowid;
    sqlite_row_fn fn;
    void *context;
    uint32_t pages_left;
    uint8_t *pages[DEPTH_MAX + 1]; /* by level; the last is for overflow pages */
    struct buffer payload;
    struct arena texts;
    struct value *values;
    size_t value_capacity;
};

struct node {
    uint32_t number;
    const uint8_t *page, *pointers;
    uint32_t cell_count, right_child;
    bool is_leaf;
};

struct node_cell {
    uint32_t child, bytes; /* `bytes`: of the page */
    int64_t rowid;
    const uint8_t *local;  /* the start of the payload; NULL in an interior table page */
    uint32_t local_size, overflow;
    uint64_t size;
};

uint64_t sdb__sqlite_varint(struct sqlite_input *in)
{
    uint64_t value = 0;

    for (unsigned i = 0; in->at < in->end; i++) {
        const uint8_t byte = *in->at++;

        if (i == 8) return value << 8 | byte;
        value = value << 7 | (byte & 0x7f);
        if (byte < 0x80) return value;
    }
    in->failed = true;
    return 0;
}

const uint8_t *sdb__sqlite_take(struct sqlite_input *in, uint64_t size)
{
    const uint8_t *start = in->at;

    if (size > (uint64_t)(in->end - in->at)) in->failed = true;
    if (in->failed) return NULL;
    in->at += size;
    return start;
}

/* ---- records ------------------------------------------------------------------------------ */

static sdb_status transcode(struct walk *w, struct value *text)
{
    const unsigned high = w->file->encoding == SQLITE_TEXT_UTF16LE;
    const size_t units = text->size / 2;
    uint8_t *out = sdb__arena_alloc(&w->texts, 3 * units + 1);
    size_t size = 0;

    if (!out) return SDB_NOMEM;
    for (size_t i = 0; i < units; i++) {
        const uint8_t *unit = text->data + 2 * i;
        uint32_t code = (uint32_t)unit[high] << 8 | unit[!high];

        if (code >> 10 == 0xd800 >> 10 && i + 1 < units && unit[2 + high] >> 2 == 0xdc >> 2) {
            code = 0x10000 + ((code & 0x3ff) << 10 | (unit[2 + high] & 3u) << 8 | unit[2 + !high]);
            i++;
        }
        size += utf8_put(out + size, code);
    }
    *text = value_text(out, size);
    return SDB_OK;
}

static struct value decode_field(uint64_t type, struct sqlite_input *body)
{
    static const uint8_t sizes[] = {0, 1, 2, 3, 4, 6, 8, 8, 0, 0};
    const uint64_t size = type < sizeof sizes ? sizes[type] : (type - 12) / 2;
    const uint8_t *data = sdb__sqlite_take(body, size); /* fails for the reserved 10 and 11 */
    uint64_t bits;
    double real;

    if (!data || type == 0) return value_null();
    if (type >= 12) return type & 1 ? value_text(data, size) : value_blob(data, size);
    if (type >= 8) return value_int(type == 9);
    bits = data[0] & 0x80 ? UINT64_MAX : 0;
    for (unsigned i = 0; i < size; i++) bits = bits << 8 | data[i];
    if (type != 7) return value_int((int64_t)bits);
    memcpy(&real, &bits, sizeof real);
    return value_real(real);
}

static sdb_status emit_record(struct walk *w, uint32_t page, int64_t rowid, const uint8_t *data,
                              size_t size)
{
    struct sqlite_input types = {data, data + size, false}, body = types;
    const uint64_t header_size = sdb__sqlite_varint(&types);
    unsigned count = 0;

    if (types.failed || !sdb__sqlite_take(&body, header_size) || body.at < types.at)
        return sdb__sqlite_damaged(page, "invalid record header");
    sdb__arena_reset(&w->texts);
    for (types.end = body.at; types.at < types.end; count++) {
        struct value value = decode_field(sdb__sqlite_varint(&types), &body);

        if (types.failed || body.failed || count == FIELDS_MAX)
            return sdb__sqlite_damaged(page, "invalid record");
        if (value.type == VALUE_TEXT && w->file->encoding != SQLITE_TEXT_UTF8)
            TRY(transcode(w, &value));
        TRY(sdb__mem_reserve(w->file->allocator, &w->values, &w->value_capacity, count + 1,
                             sizeof value));
        w->values[count] = value;
    }
    if (count && body.at != body.end) return sdb__sqlite_damaged(page, "invalid record size");
    return w->fn(w->context, &(struct sqlite_row){rowid, w->values, count});
}

/* ---- pages and cells ---------------------------------------------------------------------- */

static sdb_status read_page(struct walk *w, uint32_t number, unsigned level)
{
    if (!w->pages[level]) w->pages[level] = sdb__mem_alloc(w->file->allocator, w->file->page_size);
    if (!w->pages[level]) return SDB_NOMEM;
    if (!w->pages_left--) return sdb__sqlite_damaged(number, "a page is referenced twice");
    return sdb__sqlite_page(w->file, number, w->pages[level]);
}

static sdb_status read_node(struct walk *w, uint32_t number, unsigned level, struct node *out)
{
    const uint8_t *header;

    if (level == DEPTH_MAX) return sdb__sqlite_damaged(number, "the B-tree is too deep");
    TRY(read_page(w, number, level));
    header = w->pages[level] + (number == 1 ? SQLITE_HEADER_BYTES : 0);
    if ((*header & ~LEAF_FLAG) != (w->has_rowid ? TABLE_INTERIOR : INDEX_INTERIOR))
        return sdb__sqlite_damaged(number, "wrong page type");
    *out = (struct node){.number = number, .page = w->pages[level],
                         .cell_count = get_be16(header + 3), .right_child = get_be32(header + 8),
                         .is_leaf = *header & LEAF_FLAG};
    out->pointers = header + (out->is_leaf ? 8 : 12);
    if ((size_t)(out->pointers - out->page) + 2 * (size_t)out->cell_count > w->file->usable_size)
        return sdb__sqlite_damaged(number, "too many cells");
    return SDB_OK;
}

/* How much of a payload is in its cell. */
static uint32_t local_size_of(const struct walk *w, uint64_t size)
{
    const uint32_t usable = w->file->usable_size;
    const uint32_t max = w->has_rowid ? usable - 35 : (usable - 12) * 64 / 255 - 23;
    const uint32_t min = (usable - 12) * 32 / 255 - 23;
    uint32_t fitted;

    if (size <= max) return (uint32_t)size;
    fitted = min + (uint32_t)((size - min) % (usable - 4));
    return fitted <= max ? fitted : min;
}

static sdb_status read_cell(const struct walk *w, const struct node *node, uint32_t index,
                            struct node_cell *out)
{
    const uint32_t offset = get_be16(node->pointers + 2 * (size_t)index);
    const bool has_payload = node->is_leaf || !w->has_rowid;
    struct sqlite_input in = {node->page, node->page + w->file->usable_size, false};
    const uint8_t *number;

    *out = (struct node_cell){0};
    (void)sdb__sqlite_take(&in, offset);
    if (in.at < node->pointers + 2 * (size_t)node->cell_count) in.failed = true;
    if (!node->is_leaf && (number = sdb__sqlite_take(&in, 4))) out->child = get_be32(number);
    if (has_payload) out->size = sdb__sqlite_varint(&in);
    if (w->has_rowid) out->rowid = (int64_t)sdb__sqlite_varint(&in);
    if (has_payload) {
        out->local_size = local_size_of(w, out->size);
        out->local = sdb__sqlite_take(&in, out->local_size);
        if (out->local_size < out->size && (number = sdb__sqlite_take(&in, 4)))
            out->overflow = get_be32(number);
    }
    if (in.failed || out->size > INT32_MAX)
        return sdb__sqlite_damaged(node->number, "invalid cell");
    out->bytes = (uint32_t)(in.at - node->page) - offset;
    return SDB_OK;
}

static sdb_status emit_cell(struct walk *w, const struct node *node, const struct node_cell *cell)
{
    const uint32_t room = w->file->usable_size - 4;
    struct buffer *payload = &w->payload;

    if (cell->local_size == cell->size)
        return emit_record(w, node->number, cell->rowid, cell->local, cell->local_size);
    payload->size = 0;
    TRY(sdb__buffer_append(w->file->allocator, payload, cell->local, cell->local_size));
    for (uint32_t next = cell->overflow; payload->size < cell->size;) {
        const size_t left = (size_t)cell->size - payload->size;

        TRY(read_page(w, next, DEPTH_MAX));
        next = get_be32(w->pages[DEPTH_MAX]);
        TRY(sdb__buffer_append(w->file->allocator, payload, w->pages[DEPTH_MAX] + 4,
                               left < room ? left : room));
    }
    return emit_record(w, node->number, cell->rowid, payload->data, payload->size);
}

/* ---- walks -------------------------------------------------------------------------------- */

static sdb_status scan_node(struct walk *w, uint32_t number, unsigned level)
{
    struct node node = {0};
    uint32_t used = 0;

    TRY(read_node(w, number, level, &node));
    for (uint32_t i = 0; i < node.cell_count; i++) {
        struct node_cell cell;

        TRY(read_cell(w, &node, i, &cell));
        used += cell.bytes;
        if (used > w->file->usable_size) return sdb__sqlite_damaged(number, "cells overlap");
        if (!node.is_leaf) TRY(scan_node(w, cell.child, level + 1));
        if (cell.local) TRY(emit_cell(w, &node, &cell));
    }
    return node.is_leaf ? SDB_OK : scan_node(w, node.right_child, level + 1);
}

static sdb_status find_row(struct walk *w, uint32_t number, int64_t rowid)
{
    for (unsigned level = 0;; level++) {
        struct node node = {0};
        struct node_cell cell;
        uint32_t low = 0, high;

        TRY(read_node(w, number, level, &node));
        for (high = node.cell_count; low < high;) {
            const uint32_t middle = (low + high) / 2;

            TRY(read_cell(w, &node, middle, &cell));
            if (cell.rowid < rowid) low = middle + 1;
            else high = middle;
        }
        if (low == node.cell_count) {
            if (node.is_leaf) return SDB_NOTFOUND;
            number = node.right_child;
            continue;
        }
        TRY(read_cell(w, &node, low, &cell));
        if (node.is_leaf) return cell.rowid == rowid ? emit_cell(w, &node, &cell) : SDB_NOTFOUND;
        number = cell.child;
    }
}

static struct walk walk_begin(struct sqlite_file *file, bool has_rowid, sqlite_row_fn fn,
                              void *context)
{
    return (struct walk){.file = file, .has_rowid = has_rowid, .fn = fn, .context = context,
                         .pages_left = file->page_count, .texts.allocator = file->allocator};
}

static sdb_status walk_end(struct walk *w, sdb_status status)
{
    const sdb_allocator *allocator = w->file->allocator;

    for (unsigned i = 0; i <= DEPTH_MAX; i++) sdb__mem_free(allocator, w->pages[i]);
    sdb__buffer_done(allocator, &w->payload);
    sdb__arena_done(&w->texts);
    sdb__mem_free(allocator, w->values);
    return status;
}

sdb_status sdb__sqlite_scan(struct sqlite_file *file, uint32_t root, bool has_rowid,
                            sqlite_row_fn fn, void *context)
{
    struct walk w = walk_begin(file, has_rowid, fn, context);

    return walk_end(&w, scan_node(&w, root, 0));
}

sdb_status sdb__sqlite_find(struct sqlite_file *file, uint32_t root, int64_t rowid,
                            sqlite_row_fn fn, void *context)
{
    struct walk w = walk_begin(file, true, fn, context);

    return walk_end(&w, find_row(&w, root, rowid));
}
