/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spill_values.c: see spill_values.h.
 *
 * Invariants: I1 a value's `references` counts the runs that list it, so a merge that fails leaves
 *   the values of its inputs alone. I2 a run lists its values in the order of its references.
 * Costs: 44 bytes of memory for each value.
 */
#include "index/kv/writeset/spill_values.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/extent_batch.h"
#include "index/kv/writeset/spill_move.h"

/* ---- owners --------------------------------------------------------------------------------- */

static const struct extent *referenced_extent(const struct spill *s, const struct kv_op *reference)
{
    assert(reference->code == OP_PUT && reference->value.size == sizeof(uint32_t));
    assert(get_u32(reference->value.data) < s->value_count);
    return &s->values[get_u32(reference->value.data)].extent;
}

static sdb_status reserve_value(struct spill *s, struct spill_run *run)
{
    return sdb__mem_reserve(s->allocator, &run->values, &run->value_capacity, run->value_count + 1,
                            sizeof *run->values);
}

sdb_status sdb__spill_hold_value(struct spill *s, struct spill_run *run,
                                 const struct kv_op *reference)
{
    const uint32_t number = get_u32(reference->value.data);

    assert(number < s->value_count && s->values[number].references);
    TRY(reserve_value(s, run));
    run->values[run->value_count++] = number;
    s->values[number].references++;
    return SDB_OK;
}

void sdb__spill_release_values(struct spill *s, struct spill_run *run)
{
    for (size_t i = 0; i < run->value_count; i++) {
        struct spill_value *value = &s->values[run->values[i]];

        assert(value->references);
        if (--value->references) continue;
        if (value->extent.place) sdb__pager_extent_discard(s->pager, &value->extent);
        s->bytes -= value->extent.size;
        *value = (struct spill_value){.next_free = s->free_value};
        s->free_value = run->values[i] + 1;
    }
    sdb__mem_free(s->allocator, run->values);
    run->values = NULL;
    run->value_count = run->value_capacity = 0;
}

void sdb__spill_list_values(const struct spill *s, struct extent *out_extents)
{
    assert(s->last);
    for (size_t i = 0; i < s->runs->value_count; i++)
        out_extents[i] = s->values[s->runs->values[i]].extent;
}

void sdb__spill_disown_values(struct spill *s, size_t count)
{
    assert(s->last && count <= s->runs->value_count);
    for (size_t i = 0; i < count; i++) s->values[s->runs->values[i]].extent.place = 0;
}

/* ---- puts and references -------------------------------------------------------------------- */

/* Appends a put with a value of `size` bytes, which are left undefined at the end of `to`. */
static sdb_status append_put(const struct spill *s, const struct kv_op *put, unsigned flags,
                             size_t size, struct buffer *to)
{
    uint8_t timed[OP_TIMED_HEAD], *at;
    const size_t head = sdb__op_timed_head(timed, OP_PUT, put->time);

    TRY(sdb__buffer_reserve(s->allocator, to,
                            to->size + OP_HEAD_MOST + put->key.size + head + size));
    at = to->data + to->size;
    at += sdb__op_head(at, (head ? OP_TIMED : OP_PUT) | flags, put->keyspace, put->key.size,
                       head + size);
    memcpy(at, put->key.data, put->key.size);
    memcpy(at + put->key.size, timed, head);
    to->size = (size_t)(at - to->data) + put->key.size + head + size;
    return SDB_OK;
}

size_t sdb__spill_put_size(const struct spill *s, const struct kv_op *reference)
{
    const size_t size =
        (size_t)referenced_extent(s, reference)->size + (reference->time ? OP_TIMED_HEAD : 0);
    uint8_t head[OP_HEAD_MOST];

    return sdb__op_head(head, OP_PUT, reference->keyspace, reference->key.size, size) +
           reference->key.size + size;
}

static sdb_status append_whole_op(struct spill *s, const struct spill_entry *entry,
                                  bool omits_value, struct buffer *to)
{
    if (!spill_is_reference(s, &entry->op))
        return sdb__buffer_append(s->allocator, to, entry->at, entry->size);
    const struct extent *extent = referenced_extent(s, &entry->op);

    assert(extent->place);
    TRY(append_put(s, &entry->op, 0, (size_t)extent->size, to));
    if (omits_value) return SDB_OK;
    return sdb__spill_read_extent(s->pager, extent, to->data + to->size - extent->size);
}

sdb_status sdb__spill_append_op(struct spill *s, const struct spill_entry *entry, struct buffer *to)
{
    return append_whole_op(s, entry, false, to);
}

sdb_status sdb__spill_append_block(struct spill *s, struct bytes block, bool omits_values,
                                   struct buffer *to)
{
    const uint8_t *end = block.data + block.size;

    for (struct spill_entry entry = {.at = block.data}; entry.at < end; entry.at += entry.size) {
        entry.size = sdb__op_read(entry.at, end, &entry.op);
        assert(entry.size);
        TRY(append_whole_op(s, &entry, omits_values, to));
    }
    return SDB_OK;
}

void sdb__spill_update_block(const struct spill *s, struct buffer *block, struct bytes ops)
{
    size_t from = 0;

    for (size_t at = 0, size; at < block->size; at += size) {
        struct kv_op op;

        size = sdb__op_read(block->data + at, block->data + block->size, &op);
        const bool is_reference = spill_is_reference(s, &op);

        assert(size && from + size <= ops.size);
        if (!is_reference) memcpy(block->data + at, ops.data + from, size);
        from += is_reference ? sdb__spill_put_size(s, &op) : size;
    }
    assert(from == ops.size);
}

/* ---- writing -------------------------------------------------------------------------------- */

static struct spill_entry placed_entry(const struct placed *p, uint64_t first_seq)
{
    struct spill_entry entry = {.at = p->at, .size = p->size, .seq = first_seq + p->rank};

    (void)sdb__op_read(p->at, p->at + p->size, &entry.op);
    assert(!entry.op.superseded);
    return entry;
}

static bool needs_extent(uint32_t page_size, const struct kv_op *op)
{
    return op->code == OP_PUT && !sdb__op_is_inline(page_size, op);
}

static sdb_status add_spill_value(struct spill *s, struct extent_batch *batch,
                                  const struct kv_op *put, struct spill_run *owner)
{
    const struct bytes bytes = put->value;
    const size_t number = s->free_value ? s->free_value - 1 : s->value_count;
    struct extent extent;

    if (number == UINT32_MAX)
        return FAIL(SDB_LIMIT, "a transaction can hold at most %u large values", UINT32_MAX);
    TRY(sdb__mem_reserve(s->allocator, &s->values, &s->value_capacity, number + 1,
                         sizeof *s->values));
    TRY(reserve_value(s, owner));
    TRY(sdb__extent_batch_add(batch, sdb__spill_value_packing(s, put->keyspace), bytes.data,
                              bytes.size, &extent));
    if (s->free_value) s->free_value = s->values[number].next_free;
    else s->value_count++;
    s->values[number] = (struct spill_value){.extent = extent, .references = 1};
    owner->values[owner->value_count++] = (uint32_t)number;
    s->bytes += bytes.size;
    atomic_fetch_add_explicit(s->written, bytes.size, memory_order_relaxed);
    return SDB_OK;
}

/* Stores the large values of the operations for `owner`, which has none after a failure. */
static sdb_status store_values(struct spill *s, const struct placed *placed, size_t count,
                               uint32_t page_size, struct spill_run *owner)
{
    struct extent_batch batch = {.pager = s->pager};
    sdb_status status = SDB_OK;

    for (size_t i = 0; i < count && status == SDB_OK; i++) {
        const struct kv_op op = placed_entry(&placed[i], 0).op;

        if (needs_extent(page_size, &op)) status = add_spill_value(s, &batch, &op, owner);
    }
    status = sdb__extent_batch_end(&batch, status);
    if (status != SDB_OK) sdb__spill_release_values(s, owner);
    return status;
}

static sdb_status store_or_move(struct spill_writer *writer, const struct placed *placed,
                                size_t count, uint32_t page_size, struct spill_run *owner)
{
    struct spill *s = writer->s;
    const sdb_status status = store_values(s, placed, count, page_size, owner);
    struct pager *successor = status == SDB_OK ? NULL : sdb__spill_successor(s->pager);

    if (!successor) return status;
    TRY(sdb__spill_move(s, writer->run, successor));
    return store_values(s, placed, count, page_size, owner);
}

/* Turns the entry of a put into its reference, which `bytes` then holds. */
static sdb_status make_reference(const struct spill *s, uint32_t number, struct buffer *bytes,
                                 struct spill_entry *entry)
{
    bytes->size = 0;
    TRY(append_put(s, &entry->op, SPILL_REFERENCE, sizeof number, bytes));
    put_u32(bytes->data + bytes->size - sizeof number, number);
    entry->at = bytes->data;
    entry->size = sdb__op_read(bytes->data, bytes->data + bytes->size, &entry->op);
    return SDB_OK;
}

sdb_status sdb__spill_write_placed(struct spill_writer *writer, const struct placed *placed,
                                   size_t count, uint64_t first_seq, bool may_be_large)
{
    struct spill *s = writer->s;
    const uint32_t page_size = sdb__pager_page_size(s->pager);
    struct spill_run stored = {0}; /* owns the new values until the writer's run does */
    struct buffer reference = {0};
    sdb_status status =
        may_be_large ? store_or_move(writer, placed, count, page_size, &stored) : SDB_OK;

    for (size_t i = 0, next = 0; i < count && status == SDB_OK; i++) {
        struct spill_entry entry = placed_entry(&placed[i], first_seq);

        if (next < stored.value_count && needs_extent(page_size, &entry.op))
            status = make_reference(s, stored.values[next++], &reference, &entry);
        if (status == SDB_OK) status = sdb__spill_write(writer, &entry);
    }
    sdb__spill_release_values(s, &stored);
    sdb__buffer_done(s->allocator, &reference);
    return status;
}
