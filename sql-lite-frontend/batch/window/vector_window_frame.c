/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_window_frame.c: finds the partition, the peers and the frame of each position.
 *
 * The sort has marked where partitions and peer groups begin. The edges of GROUPS and RANGE frames
 * are found by moving them on from those of the row before.
 */
#include "sql-lite-frontend/batch/window/window_pages.h"

/* The first position from `at` on that begins a partition, or else the number of rows. */
static uint32_t next_partition(const struct sorted_rows *sorted, uint32_t at)
{
    const uint8_t *found;

    if (at >= sorted->count) return sorted->count;
    if (sorted->breaks[at] == BREAK_PARTITION) return at;
    found = memchr(sorted->breaks + at, BREAK_PARTITION, sorted->count - at);
    return found ? (uint32_t)(found - sorted->breaks) : sorted->count;
}

static uint32_t end_of_peers(const struct frame_cursor *c, uint32_t at)
{
    if (c->pages)
        for (at++; at < c->end && sdb__window_pages_break(c->pages, at) == BREAK_NONE;) at++;
    else
        for (at++; at < c->end && c->sorted->breaks[at] == BREAK_NONE;) at++;
    return at;
}

/* The first term of ORDER BY at a position. */
static inline struct value order_value_at(const struct frame_cursor *c, uint32_t position,
                                          uint8_t text[VECTOR_TEXT_MAX])
{
    const struct vector *v;

    if (c->pages) return sdb__window_pages_value(c->pages, c->term->column, position, text);
    v = &c->sorted->table.columns[c->term->column].vector;
    return v->type == VECTOR_INT && !v->nulls
               ? value_int(v->ints[c->sorted->rows[position]])
               : sdb__vector_get(v, c->sorted->rows[position], text);
}

void sdb__frames_begin(struct frame_cursor *c, const struct window_call *call,
                       const struct vector_sorter *sorter, uint32_t first, uint32_t end)
{
    const struct sorted_rows *sorted = &sorter->slice;
    const uint8_t *found = memchr(sorted->breaks + first, BREAK_PARTITION, end - first);

    c->call = call;
    c->sorted = sorted;
    c->pages = NULL;
    c->term = &sorter->plan->order.terms[sorter->plan->order.partition_count];
    c->first = c->end = found ? (uint32_t)(found - sorted->breaks) : end;
    c->limit = found ? next_partition(sorted, end) : end;
    c->count = 0;
}

void sdb__frames_begin_paged(struct frame_cursor *c, const struct window_call *call,
                             struct window_pages *pages)
{
    const struct sort_order *order = &pages->sorter->plan->order;

    c->call = call;
    c->sorted = NULL;
    c->pages = pages;
    c->term = &order->terms[order->partition_count];
    c->first = c->count = c->limit = c->end = 0;
}

/* A number plus a RANGE offset, or minus it if `back` is set. */
static struct value shift_value(const struct value *v, const struct value *offset, bool back)
{
    double by = sdb__value_double(offset);
    int64_t whole;

    if (v->type == VALUE_INT && offset->type == VALUE_INT) {
        if (back ? __builtin_sub_overflow(v->i, offset->i, &whole)
                 : __builtin_add_overflow(v->i, offset->i, &whole))
            return value_real(back ? -1e300 : 1e300); /* beyond all integers */
        return value_int(whole);
    }
    return value_real(sdb__value_double(v) + (back ? -by : by));
}

/* Whether a row comes before a value of ORDER BY; for the end of a frame, also if it is equal. */
static bool is_before_edge(const struct frame_cursor *c, uint32_t position,
                           const struct value *edge, bool is_end)
{
    uint8_t text[VECTOR_TEXT_MAX];
    const struct value value = order_value_at(c, position, text);
    int order;

    if (value.type == VALUE_NULL) return !c->term->nulls_last;
    order = value.type == VALUE_INT && edge->type == VALUE_INT
                ? (value.i > edge->i) - (value.i < edge->i)
                : sdb__value_compare(&value, edge, ORDERED_BYTES);
    return order ? (order < 0) != c->term->descending : is_end;
}

static uint32_t find_range_edge(struct frame_cursor *c, uint32_t at, bool is_end)
{
    const bool is_preceding = c->call->bounds[is_end] == BOUND_PRECEDING;
    uint32_t place = c->edges[is_end].at;
    uint8_t text[VECTOR_TEXT_MAX];
    const struct value own = order_value_at(c, at, text);
    struct value edge;

    if (!value_is_number(&own)) return is_end ? c->peers_end : c->peers_start;
    edge = shift_value(&own, &c->call->offsets[is_end], is_preceding != c->term->descending);
    while (place > c->start && !is_before_edge(c, place - 1, &edge, is_end)) place--;
    while (place < c->end && is_before_edge(c, place, &edge, is_end)) place++;
    return c->edges[is_end].at = place;
}

static uint32_t find_offset_edge(struct frame_cursor *c, uint32_t at, bool is_end)
{
    const struct window_call *call = c->call;
    const bool is_preceding = call->bounds[is_end] == BOUND_PRECEDING;
    const uint64_t own = call->unit == FRAME_ROWS ? at - c->start : c->group;
    struct frame_edge *edge = &c->edges[is_end];
    uint64_t offset, target;

    if (call->unit == FRAME_RANGE) return find_range_edge(c, at, is_end);
    offset = (uint64_t)call->offsets[is_end].i;
    if (is_preceding && offset > own) return c->start;
    target = (is_preceding ? own - offset : own + offset) + is_end;
    if (call->unit == FRAME_ROWS)
        return target < c->end - c->start ? c->start + (uint32_t)target : c->end;
    for (; edge->group < target && edge->at < c->end; edge->group++)
        edge->at = end_of_peers(c, edge->at);
    return edge->at;
}

static inline uint32_t find_frame_edge(struct frame_cursor *c, uint32_t at, bool is_end)
{
    switch (c->call->bounds[is_end]) {
    case BOUND_FIRST: return c->start;
    case BOUND_LAST: return c->end;
    case BOUND_CURRENT:
        if (c->call->unit == FRAME_ROWS) return at + is_end;
        return is_end ? c->peers_end : c->peers_start;
    default: return find_offset_edge(c, at, is_end);
    }
}

bool sdb__frames_next(struct frame_cursor *c)
{
    const bool excludes_peers = c->call->exclude && c->call->exclude != EXCLUDE_CURRENT;
    const bool has_peers = c->call->unit != FRAME_ROWS || excludes_peers;

    c->first += c->count;
    c->count = c->limit - c->first < VECTOR_ROWS ? c->limit - c->first : VECTOR_ROWS;
    for (uint32_t i = 0, at = c->first; i < c->count; i++, at++) {
        if (at == c->end) {
            c->start = c->peers_end = at;
            c->end = c->pages ? sdb__window_pages_next_partition(c->pages, at + 1)
                              : next_partition(c->sorted, at + 1);
            c->edges[0] = c->edges[1] = (struct frame_edge){at, 0};
        }
        if (has_peers && at == c->peers_end) {
            c->group = at == c->start ? 0 : c->group + 1;
            c->peers_start = at;
            c->peers_end = end_of_peers(c, at);
        }
        c->starts[i] = c->start;
        c->ends[i] = c->end;
        c->from[i] = find_frame_edge(c, at, false);
        c->to[i] = find_frame_edge(c, at, true);
        if (c->to[i] < c->from[i]) c->to[i] = c->from[i];
        if (!c->call->exclude) continue;
        c->excluded_from[i] = excludes_peers ? c->peers_start : at;
        c->excluded_to[i] = excludes_peers ? c->peers_end : at + 1;
    }
    return c->count > 0;
}

static uint32_t clamp_to_frame(uint32_t position, struct frame_piece frame)
{
    return position < frame.from ? frame.from : position > frame.to ? frame.to : position;
}

struct frame_pieces sdb__frame_pieces(const struct frame_cursor *c, uint32_t i)
{
    const struct frame_piece frame = {c->from[i], c->to[i]};
    const uint32_t at = c->first + i;
    struct frame_piece kept = {0, 0};

    if (!c->call->exclude) return (struct frame_pieces){{frame}};
    if (c->call->exclude == EXCLUDE_TIES)
        kept = (struct frame_piece){clamp_to_frame(at, frame), clamp_to_frame(at + 1, frame)};
    return (struct frame_pieces){{{frame.from, clamp_to_frame(c->excluded_from[i], frame)}, kept,
                                  {clamp_to_frame(c->excluded_to[i], frame), frame.to}}};
}

int64_t sdb__frame_nth(const struct frame_cursor *c, uint32_t i, int64_t n)
{
    const struct frame_pieces frame = sdb__frame_pieces(c, i);
    int64_t skipped = (n < 0 ? -n : n) - 1;

    for (unsigned k = 0; k < FRAME_PIECES; k++) {
        const struct frame_piece piece = frame.piece[n < 0 ? FRAME_PIECES - 1 - k : k];

        if (skipped < piece.to - piece.from)
            return n < 0 ? piece.to - 1 - skipped : piece.from + skipped;
        skipped -= piece.to - piece.from;
    }
    return -1;
}
