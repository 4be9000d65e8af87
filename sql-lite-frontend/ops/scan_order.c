/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_order.c: reads a key with the NULLs of some parts at the other end, as NULLS LAST needs.
 *
 * The entries that share the parts before part p form a group, and those with NULL in p are at one
 * end of it. If the cursor meets them first, it skips them and returns for them at the end of the
 * group. If it would meet them last, it reads them first. With (a, b) NULLS LAST:
 *
 *     stored    (NULL, 1) (1, NULL) (1, 5) (2, 3)
 *     returned  (1, 5) (1, NULL) (2, 3) (NULL, 1)
 *
 * The next entry follows from the previous key alone, of which s->head has all that matters.
 * Costs: up to three seeks for each group and part. Within a group of the last part, none.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/scan.h"

struct key_walk {
    struct scan_op *scan;
    const struct part *parts;
    unsigned last; /* the last part that is not simply read in the cursor's direction */
    sdb_slice *key, *value;
    bool has_entry; /* the last move has not reached the end of the range */
};

/* A range of keys: those that begin with `size` bytes of s->head, and then NULL in `null`. */
struct key_group {
    size_t size;
    const struct part *null; /* NULL: any value */
};

void sdb__scan_set_order(struct op *scan, struct scan_order order)
{
    struct scan_op *s = (struct scan_op *)scan;

    assert(!path_jumps(&s->path) || !order.moved_nulls);
    s->order = order;
}

static sdb_slice head_of(const struct key_walk *w)
{
    return (sdb_slice){w->scan->head.data, w->scan->head.size};
}

static size_t head_size(const struct key_walk *w, unsigned parts)
{
    return key_parts_size(head_of(w), w->parts, parts);
}

static uint8_t null_of(const struct key_walk *w, const struct part *part)
{
    return part->descending ? (uint8_t)~w->scan->null_tag : w->scan->null_tag;
}

static bool is_null_at(const struct key_walk *w, sdb_slice key, size_t at, unsigned part)
{
    return at < key.size && ((const uint8_t *)key.data)[at] == null_of(w, &w->parts[part]);
}

static bool moves_nulls_of(const struct key_walk *w, unsigned part)
{
    return (uint32_t)w->scan->order.moved_nulls >> part & 1;
}

static bool meets_nulls_first(const struct key_walk *w, unsigned part)
{
    return w->parts[part].descending == w->scan->path.backwards;
}

/* Whether the cursor is on a key that begins with `size` bytes of s->head. */
static bool is_within(const struct key_walk *w, size_t size)
{
    return w->has_entry && w->key->size >= size &&
           memcmp(w->key->data, w->scan->head.data, size) == 0;
}

static sdb_status arrive(struct key_walk *w, sdb_status status)
{
    w->has_entry = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status step_cursor(struct key_walk *w, bool backwards)
{
    return arrive(w, backwards ? sdb_cursor_prev(w->scan->cursor, w->key, w->value)
                               : sdb_cursor_next(w->scan->cursor, w->key, w->value));
}

/* Moves to the nearest entry on one side of the lower or upper edge of a group. */
static sdb_status seek_edge(struct key_walk *w, struct key_group group, bool is_upper,
                            bool backwards)
{
    struct scan_op *s = w->scan;
    const sdb_allocator *allocator = s->op.eval.run->allocator;
    sdb_slice edge;

    s->target.size = 0;
    TRY(sdb__buffer_append(allocator, &s->target, s->head.data, group.size));
    if (group.null)
        TRY(sdb__buffer_append(allocator, &s->target, &(uint8_t){null_of(w, group.null)}, 1));
    if (is_upper) go_behind(&s->target);
    edge = (sdb_slice){s->target.data, s->target.size};
    if (!edge.size && is_upper != backwards) return arrive(w, SDB_END);
    if (!edge.size)
        return arrive(w, backwards ? sdb_cursor_last(s->cursor, w->key, w->value)
                                   : sdb_cursor_first(s->cursor, w->key, w->value));
    if (!backwards) return arrive(w, sdb_cursor_seek(s->cursor, edge, w->key, w->value));
    TRY(arrive(w, sdb_cursor_seek_back(s->cursor, edge, w->key, w->value)));
    return w->has_entry && compare_bytes(w->key->data, w->key->size, edge.data, edge.size) == 0
               ? step_cursor(w, true) : SDB_OK;
}

/* Moves to the first entry in or after a group, in the cursor's direction. */
static sdb_status enter_group(struct key_walk *w, struct key_group group)
{
    return seek_edge(w, group, w->scan->path.backwards, w->scan->path.backwards);
}

/* Moves to the first entry after a group, in the cursor's direction. */
static sdb_status leave_group(struct key_walk *w, struct key_group group)
{
    return seek_edge(w, group, !w->scan->path.backwards, w->scan->path.backwards);
}

static sdb_status remember_key(struct key_walk *w)
{
    if (!w->has_entry) return SDB_END;
    w->scan->head.size = 0;
    return sdb__buffer_append(w->scan->op.eval.run->allocator, &w->scan->head, w->key->data,
                              w->key->size);
}

/* From the entry at which the cursor meets a group of `part`, to the one that is returned first. */
static sdb_status begin_group(struct key_walk *w, unsigned part)
{
    TRY(remember_key(w));
    for (; part <= w->last; part++) {
        const struct key_group nulls = {head_size(w, part), &w->parts[part]};
        const bool is_null = is_null_at(w, head_of(w), nulls.size, part);

        if (!moves_nulls_of(w, part) || is_null != meets_nulls_first(w, part)) continue;
        TRY(is_null ? leave_group(w, nulls) : enter_group(w, nulls));
        if (!is_within(w, nulls.size)) /* the group has only one kind of value */
            TRY(enter_group(w, (struct key_group){head_size(w, part + 1), NULL}));
        else if (!is_null && !is_null_at(w, *w->key, nulls.size, part))
            TRY(enter_group(w, (struct key_group){nulls.size, NULL}));
        TRY(remember_key(w));
    }
    w->scan->reordered_at = head_size(w, w->last);
    return SDB_OK;
}

/* Finds the value of `part` that follows the head's. `has_left`: the cursor is just past that. */
static sdb_status next_value(struct key_walk *w, unsigned part, bool has_left, bool *out_found)
{
    const struct key_group nulls = {head_size(w, part), &w->parts[part]};
    const bool moves = moves_nulls_of(w, part), are_last = moves && meets_nulls_first(w, part);
    const bool was_null = moves && is_null_at(w, head_of(w), nulls.size, part);

    *out_found = false;
    if (was_null && are_last) return SDB_OK;
    if (was_null)
        TRY(enter_group(w, (struct key_group){nulls.size, NULL}));
    else if (!has_left)
        TRY(leave_group(w, (struct key_group){head_size(w, part + 1), NULL}));
    *out_found = is_within(w, nulls.size) && !(moves && is_null_at(w, *w->key, nulls.size, part));
    if (*out_found || !are_last) return SDB_OK;
    TRY(enter_group(w, nulls));
    *out_found = is_within(w, nulls.size) && is_null_at(w, *w->key, nulls.size, part);
    return SDB_OK;
}

static sdb_status first_entry(struct key_walk *w)
{
    struct scan_op *s = w->scan;
    const struct value null = value_null();

    s->target.size = 0;
    TRY(key_add(s->op.eval.run->allocator, &s->target, &(struct part){.column = 0}, &null));
    assert(s->target.size == 1);
    s->null_tag = s->target.data[0];
    TRY(step_cursor(w, s->path.backwards));
    return begin_group(w, s->path.equal_count);
}

/* Whether the entry to which the cursor has stepped is also the next in the wanted order. */
static bool continues_group(const struct key_walk *w)
{
    const size_t at = w->scan->reordered_at;

    return is_within(w, at) &&
           is_null_at(w, *w->key, at, w->last) == is_null_at(w, head_of(w), at, w->last);
}

sdb_status sdb__scan_next_in_order(struct scan_op *s, sdb_slice *key, sdb_slice *value)
{
    const struct index *index = s->path.index;
    struct key_walk w = {s, index ? index->parts : s->table->key, 0, key, value, false};

    assert(s->order.moved_nulls != 0);
    w.last = 31 - (unsigned)__builtin_clz(s->order.moved_nulls | 1U);
    if (!s->head.size) return first_entry(&w);
    TRY(step_cursor(&w, s->path.backwards));
    if (continues_group(&w)) return SDB_OK;
    for (unsigned part = w.last + 1; part-- > s->path.equal_count;) {
        bool found;

        TRY(next_value(&w, part, part == w.last, &found));
        if (found) return begin_group(&w, part + 1);
    }
    return SDB_END;
}
