/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_growing.c: growth in place.
 *
 * A growing list is a valid list at all times, with unused items before and after its own, and
 * unused bytes before its stamp. It moves to storage of twice its size when one of those runs out.
 */
#include "sql-lite-frontend/models/cypher/value/cypher_growing.h"

#include <assert.h>

sdb_status sdb__cy_growing_set(const struct cy_eval *e, struct cy_growing *g, struct value *v)
{
    struct cy_eval own = {e->context, &g->arena, e->row, e->at};

    sdb__arena_reset(&g->arena);
    g->data = NULL;
    return sdb__cy_keep(&own, v);
}

static size_t byte_size(const struct value *v) { return value_is_bytes(v) ? v->size : 0; }

static void put_item(struct cy_growing *g, size_t slot, struct value item)
{
    assert(slot < g->capacity);
    if (value_is_bytes(&item)) {
        if (item.size) memcpy(g->data + g->bytes_end, item.data, item.size);
        item.i = (int64_t)g->bytes_end;
        g->bytes_end += item.size;
    }
    memcpy(g->data + sizeof(struct cy_header) + slot * sizeof item, &item, sizeof item);
}

/* The caller writes the header of a list. */
static sdb_status move_value(const struct cy_eval *e, struct cy_growing *g, struct value *v,
                             size_t more_bytes)
{
    const bool is_list = cy_is(v, T_LIST);
    const size_t count = is_list ? cy_count(v) : v->size;
    struct cy_growing moved = {.arena.allocator = g->arena.allocator,
                               .first = count / 2 + (is_list ? 1 : more_bytes)};
    struct cy_eval own = {e->context, &moved.arena, e->row, e->at};
    size_t size = moved.capacity = count + 2 * moved.first;

    if (is_list) {
        moved.bytes_end = sizeof(struct cy_header) + moved.capacity * sizeof *v;
        size = moved.bytes_end + more_bytes + count + sizeof(uint64_t);
        for (size_t i = 0; i < count; i++) {
            const struct value item = cy_item(v, i);

            size += 2 * byte_size(&item);
        }
    }
    TRY(sdb__cy_alloc(&own, size, 1, &moved.data));
    memset(moved.data, 0, size);
    if (is_list) {
        for (size_t i = 0; i < count; i++) put_item(&moved, moved.first + i, cy_item(v, i));
        v->size = (uint32_t)size;
    } else if (count) {
        memcpy(moved.data + moved.first, v->data, count);
    }
    sdb__arena_done(&g->arena);
    *g = moved;
    return SDB_OK;
}

sdb_status sdb__cy_growing_add(const struct cy_eval *e, struct cy_growing *g, struct value *v,
                               struct value more, bool at_front)
{
    const bool is_list = cy_is(v, T_LIST);
    const size_t count = is_list ? cy_count(v) : v->size, added = is_list ? 1 : more.size;
    uint64_t stamp;
    size_t at;

    assert(is_list || (cy_is(v, T_STRING) && cy_is(&more, T_STRING)));
    if (more.type == VALUE_BLOB && more.spare >= v->spare) {
        TRY(sdb__cy_check_nesting(e, more.spare));
        v->spare = (uint16_t)(more.spare + 1);
    }
    if (!g->data || added > (at_front ? g->first : g->capacity - g->first - count) ||
        (is_list && g->bytes_end + byte_size(&more) + sizeof stamp > v->size))
        TRY(move_value(e, g, v, byte_size(&more)));
    if (at_front) g->first -= added;
    at = at_front ? g->first : g->first + count;
    if (!is_list) {
        if (added) memcpy(g->data + at, more.data, added);
        *v = value_text(g->data + g->first, count + added);
        return SDB_OK;
    }
    put_item(g, at, more);
    stamp = sdb__cy_new_stamp();
    memcpy(g->data, &(struct cy_header){(uint32_t)count + 1, (uint32_t)g->first},
           sizeof(struct cy_header));
    memcpy(g->data + v->size - sizeof stamp, &stamp, sizeof stamp);
    v->data = g->data;
    return SDB_OK;
}
