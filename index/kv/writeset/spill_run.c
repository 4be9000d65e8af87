/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spill_run.c: one run: written front to back, read a block at a time.
 *
 * Idea: fences in memory say which block a key is in; the block is read whole, with its checksum,
 *   and its operations are listed, so that they can be searched by halving.
 * Invariants: I1 a block is never changed once it is written. I2 a fence is > all keys before its
 *   block, but for operations on one key that lie in several, where it is that key.
 * Costs: one extent written a block; one read, checked and listed for each block that is not
 *   one of the last few.
 * Not here: which operations count.
 */
#include "index/kv/writeset/spill.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/btree/btree.h"
#include "index/kv/writeset/spill_move.h"
#include "index/kv/writeset/spill_values.h"

/* Memory of a block that is kept for the next one. */
enum { KEEP_MOST = 1024 * 1024 };
enum { PARKED_BYTES_MAX = 2 * SPILL_BLOCK };
enum { SEARCH_BYTES = 128 }; /* a search in a loaded block takes as long as reading so many */

static const uint64_t PART_MOST = UINT64_C(1) << 31; /* bytes of an extent */

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status write_parts(struct spill *s, const uint8_t *bytes, size_t size,
                              struct spill_block *block)
{
    size_t first = size < PART_MOST ? size : PART_MOST;
    sdb_status status;

    TRY(sdb__pager_extent_write(s->pager, bytes, first, &block->extent));
    if (first == size) return SDB_OK;
    status = sdb__pager_extent_write(s->pager, bytes + first, size - first, &block->more);
    if (status != SDB_OK) sdb__pager_extent_discard(s->pager, &block->extent);
    return status;
}

static sdb_status write_or_move(struct spill_writer *w, const uint8_t *bytes, size_t size,
                                struct spill_block *block)
{
    const sdb_status status = write_parts(w->s, bytes, size, block);
    struct pager *successor = status == SDB_OK ? NULL : sdb__spill_successor(w->s->pager);

    if (!successor) return status;
    TRY(sdb__spill_move(w->s, w->run, successor));
    return write_parts(w->s, bytes, size, block);
}

/* The shortest key > the one before and <= `key`; or `key`, if they are the same. */
static sdb_status make_fence(struct spill_writer *w, const struct kv_op *op,
                             struct spill_block *block)
{
    size_t common = 0;
    uint8_t *copy;

    block->keyspace = op->keyspace;
    block->fence = (struct bytes){NULL, 0};
    if (!w->begun || w->before_keyspace != op->keyspace) return SDB_OK;
    while (common < op->key.size && common < w->before.size &&
           op->key.data[common] == w->before.data[common])
        common++;
    if (common < op->key.size) common++;
    if (common == 0) return SDB_OK;
    copy = sdb__arena_alloc(&w->run->fences, common);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, op->key.data, common);
    block->fence = (struct bytes){copy, common};
    return SDB_OK;
}

/* Writes a block that begins with `first` and ends with an operation on `last`. */
static sdb_status add_block(struct spill_writer *w, const uint8_t *bytes, size_t size,
                            const struct kv_op *first, const struct kv_op *last, uint64_t lone)
{
    struct spill *s = w->s;
    struct spill_run *run = w->run;
    struct spill_block block = {.lone = lone, .has_references = w->value_bytes != 0};

    TRY(sdb__mem_reserve(s->allocator, &run->blocks, &run->capacity, run->count + 1,
                         sizeof *run->blocks));
    if (!w->bare) {
        TRY(make_fence(w, first, &block));
        w->before.size = 0;
        TRY(sdb__buffer_append(s->allocator, &w->before, last->key.data, last->key.size));
        w->before_keyspace = last->keyspace;
        w->begun = true;
    }
    TRY(write_or_move(w, bytes, size, &block));
    run->blocks[run->count++] = block;
    w->value_bytes = 0;
    s->bytes += size;
    atomic_fetch_add_explicit(s->written, size, memory_order_relaxed);
    return SDB_OK;
}

/* The operation at a place of the block in the making. */
static struct kv_op op_at(const struct spill_writer *w, size_t at)
{
    const uint8_t *from = w->block.data + at, *end = w->block.data + w->block.size;
    struct kv_op op = {0};
    uint64_t seq;
    size_t step;

    if (!w->bare) from += sdb__varint_get(from, end, &seq);
    step = sdb__op_read(from, end, &op);
    assert(step);
    (void)step;
    return op;
}

static sdb_status flush(struct spill_writer *w)
{
    struct kv_op first, last;

    if (w->block.size == 0) return SDB_OK;
    first = op_at(w, 0);
    last = op_at(w, w->last);
    TRY(add_block(w, w->block.data, w->block.size, &first, &last, 0));
    w->block.size = 0;
    return SDB_OK;
}

sdb_status sdb__spill_write(struct spill_writer *w, const struct spill_entry *entry)
{
    size_t most = w->bare ? SPILL_LAST : w->block_bytes ? w->block_bytes : SPILL_BLOCK;
    size_t need = VARINT_MAX + entry->size;
    const bool is_reference = spill_is_reference(w->s, &entry->op);
    const size_t op_size = is_reference ? sdb__spill_put_size(w->s, &entry->op) : entry->size;
    uint8_t *to;

    if (w->block.size + (w->bare ? w->value_bytes + VARINT_MAX + op_size : need) > most)
        TRY(flush(w));
    if (is_reference) TRY(sdb__spill_hold_value(w->s, w->run, &entry->op));
    w->value_bytes += op_size - entry->size;
    if (need > most) {
        TRY(add_block(w, entry->at, entry->size, &entry->op, &entry->op, entry->seq));
    } else {
        TRY(sdb__buffer_reserve(w->s->allocator, &w->block, most));
        w->last = w->block.size;
        to = w->block.data + w->block.size;
        if (!w->bare) to += sdb__varint_put(to, entry->seq);
        memcpy(to, entry->at, entry->size);
        w->block.size = (size_t)(to + entry->size - w->block.data);
    }
    if (w->run->keys)
        sdb__live_add(w->run->keys, spill_hash(entry->op.keyspace, entry->op.key));
    w->s->keyspaces |= keyspace_bit(entry->op.keyspace);
    w->run->op_count++;
    w->run->op_bytes += entry->size;
    w->ops++;
    w->bytes += op_size;
    w->merges += entry->op.code == OP_MERGE;
    w->large += is_reference || (entry->op.code == OP_PUT &&
                                 !sdb__op_is_inline(sdb__pager_page_size(w->s->pager), &entry->op));
    return SDB_OK;
}

sdb_status sdb__spill_write_end(struct spill_writer *w, sdb_status status)
{
    if (status == SDB_OK) status = flush(w);
    sdb__buffer_done(w->s->allocator, &w->block);
    sdb__buffer_done(w->s->allocator, &w->before);
    return status;
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status read_block(struct spill *s, const struct spill_block *block,
                             struct buffer *buffer)
{
    size_t size = (size_t)(block->extent.size + block->more.size);

    if (!block->extent.place)
        return FAIL(SDB_INVALID, "the transaction can only be aborted after its commit has failed");
    buffer->size = 0;
    if (buffer->capacity > KEEP_MOST) sdb__buffer_done(s->allocator, buffer);
    TRY(sdb__buffer_reserve(s->allocator, buffer, size));
    TRY(sdb__spill_read_extent(s->pager, &block->extent, buffer->data));
    if (block->more.place)
        TRY(sdb__spill_read_extent(s->pager, &block->more, buffer->data + block->extent.size));
    buffer->size = size;
    return SDB_OK;
}

sdb_status sdb__spill_read_stored(struct spill *s, size_t block, struct buffer *buffer)
{
    return read_block(s, &s->runs[0].blocks[block], buffer);
}

sdb_status sdb__spill_read_last(struct spill *s, size_t block, bool omits_values,
                                struct buffer *buffer)
{
    if (!s->runs[0].blocks[block].has_references) return sdb__spill_read_stored(s, block, buffer);
    TRY(sdb__spill_read_stored(s, block, &s->stored));
    buffer->size = 0;
    if (buffer->capacity > KEEP_MOST) sdb__buffer_done(s->allocator, buffer);
    return sdb__spill_append_block(s, (struct bytes){s->stored.data, s->stored.size}, omits_values,
                                   buffer);
}

/* Lists where the operations of a loaded block begin. */
static sdb_status list(struct spill *s, struct loaded_block *block)
{
    const uint8_t *at = block->bytes.data, *end = at + block->bytes.size;

    for (block->ops = 0; at < end; block->ops++) {
        struct kv_op op;

        if (block->ops == block->starts_capacity)
            TRY(sdb__mem_reserve(s->allocator, &block->starts, &block->starts_capacity,
                                 block->ops + 1, sizeof *block->starts));
        block->starts[block->ops] = (uint32_t)(at - block->bytes.data);
        while (at < end && *at++ & 0x80) continue; /* the sequence number */
        at += sdb__op_read(at, end, &op);
    }
    return SDB_OK;
}

/* Parks the loaded block, and takes the wanted one from the parked, or else the oldest. */
static void swap_with_parked(struct spill_run *run, size_t block)
{
    size_t at = 0;

    while (at + 1 < SPILL_PARKED && run->parked[at].number != block + 1) at++;
    const struct loaded_block taken = run->parked[at];

    memmove(run->parked + 1, run->parked, at * sizeof *run->parked);
    run->parked[0] = run->loaded;
    run->loaded = taken;
}

static sdb_status load(struct spill *s, struct spill_run *run, size_t block)
{
    if (run->loaded.number == block + 1) return SDB_OK;
    if (s->is_searched && run->loaded.number && run->loaded.bytes.capacity <= PARKED_BYTES_MAX) {
        swap_with_parked(run, block);
        if (run->loaded.number == block + 1) return SDB_OK;
    }
    run->loaded.number = 0;
    TRY(read_block(s, &run->blocks[block], &run->loaded.bytes));
    run->read_bytes += run->loaded.bytes.size;
    if (run->blocks[block].lone)
        run->loaded.ops = 1;
    else
        TRY(list(s, &run->loaded));
    run->loaded.number = block + 1;
    return SDB_OK;
}

void sdb__spill_rest(struct spill *s, struct spill_run *run)
{
    if (run->loaded.bytes.capacity <= KEEP_MOST) return;
    sdb__buffer_done(s->allocator, &run->loaded.bytes);
    run->loaded.number = 0;
}

/* Operation number `i` of the loaded block. */
static struct spill_entry entry_at(const struct spill_run *run, size_t i)
{
    const uint8_t *at = run->loaded.bytes.data, *end = at + run->loaded.bytes.size;
    struct spill_entry entry = {.seq = run->blocks[run->loaded.number - 1].lone};

    if (!entry.seq) {
        at += run->loaded.starts[i];
        at += sdb__varint_get(at, end, &entry.seq);
    }
    entry.at = at;
    entry.size = sdb__op_read(at, end, &entry.op);
    assert(entry.size);
    return entry;
}

sdb_status sdb__spill_at(struct spill *s, struct spill_run *run, struct spill_place *place,
                         struct spill_entry *out_entry)
{
    bool over;

    if (place->block == run->count) return SDB_END;
    over = run->blocks[place->block].lone && place->op; /* it need not be read for that */
    if (!over) TRY(load(s, run, place->block));
    if (over || place->op == run->loaded.ops) {
        if (place->block + 1 == run->count) return SDB_END;
        TRY(load(s, run, place->block + 1));
        *place = (struct spill_place){place->block + 1, 0};
    }
    *out_entry = entry_at(run, place->op);
    return SDB_OK;
}

sdb_status sdb__spill_back(struct spill *s, struct spill_run *run, struct spill_place *place)
{
    if (place->op == 0) {
        if (place->block == 0) return SDB_END;
        TRY(load(s, run, place->block - 1));
        *place = (struct spill_place){place->block - 1, run->loaded.ops};
    }
    place->op--;
    return SDB_OK;
}

/* Where a search looks next. Cursors ask for what is close to the last answer: there twice. */
static size_t next_look(size_t low, size_t high, size_t near, unsigned looks)
{
    if (looks >= 2) return (low + high) / 2;
    return near < low ? low : near < high ? near : high - 1;
}

sdb_status sdb__spill_place(struct spill *s, struct spill_run *run, uint32_t keyspace,
                            struct bytes key, struct spill_place *out_place)
{
    size_t low = 0, high = run->count, block;

    /* the first block whose fence is >= key: it begins in the one before */
    for (unsigned looks = 0; low < high; looks++) {
        size_t middle = next_look(low, high, run->loaded.number, looks);
        const struct spill_block *b = &run->blocks[middle];

        if (compare_place(b->keyspace, b->fence, keyspace, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    block = low ? low - 1 : 0;
    if (run->count == 0) return SDB_END;
    TRY(load(s, run, block));
    low = 0;
    high = run->loaded.ops;
    for (unsigned looks = 0; low < high; looks++) {
        size_t middle = next_look(low, high, run->loaded.near, looks);
        struct spill_entry entry = entry_at(run, middle);

        if (compare_place(entry.op.keyspace, entry.op.key, keyspace, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    run->loaded.near = low;
    run->read_bytes += SEARCH_BYTES;
    *out_place = (struct spill_place){block, low};
    return SDB_OK;
}
