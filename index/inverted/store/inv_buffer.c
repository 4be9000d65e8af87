/* SPDX-License-Identifier: Apache-2.0 */
/* inv_buffer.c: collecting operations and tokens. */
#include "index/inverted/store/inv_buffer.h"

#include <inttypes.h>

#include "engine/base/inline.h"

enum {
    FIRST_SLOTS = 256,
    FIRST_HEADS = 64,
    KEEP_BYTES = 256 * 1024,
    /* Memory for each token, term and operation, including the arrays of inv_invert.c. */
    TOKEN_BYTES = sizeof(uint32_t) + sizeof(uint64_t),
    TERM_BYTES = 2 * sizeof(uint32_t) + 2 * sizeof(struct inv_sorted),
    OP_BYTES = sizeof(struct inv_op) + 2 * sizeof(uint32_t) + 2 * sizeof(struct inv_sorted)
};

#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15)

void sdb__inv_buffer_done(struct inv_buffer *b)
{
    sdb__mem_free(b->allocator, b->ops);
    sdb__mem_free(b->allocator, b->log);
    sdb__mem_free(b->allocator, b->slots);
    sdb__mem_free(b->allocator, b->term_ends);
    sdb__mem_free(b->allocator, b->heads);
    sdb__buffer_done(b->allocator, &b->text);
    *b = (struct inv_buffer){.allocator = b->allocator, .seed = b->seed};
}

size_t sdb__inv_buffer_bytes(const struct inv_buffer *b)
{
    return b->log_size * TOKEN_BYTES + b->term_count * TERM_BYTES + b->text.size +
           b->slot_count * sizeof *b->slots + b->op_count * OP_BYTES;
}

void sdb__inv_buffer_reset(struct inv_buffer *b)
{
    if (sdb__inv_buffer_bytes(b) > KEEP_BYTES) {
        sdb__inv_buffer_done(b);
        return;
    }
    sdb__inv_buffer_truncate(b, 0);
    if (b->term_count) memset(b->slots, 0, b->slot_count * sizeof *b->slots);
    b->term_count = b->text.size = 0;
}

/* The seed is random, so that input cannot be chosen to collide. `count` is a power of two. */
static INLINE size_t bucket_of(const struct inv_buffer *b, uint64_t key, size_t count)
{
    uint64_t hash = (key ^ b->seed) * GOLDEN_RATIO;

    hash = (hash ^ hash >> 32) * GOLDEN_RATIO;
    return (size_t)(hash >> 32) & (count - 1);
}

/* ---- terms -------------------------------------------------------------------------------- */

/* Together with the size, the key identifies a term of up to 8 bytes. */
static INLINE uint64_t key_of(const struct inv_buffer *b, const uint8_t *term, size_t size)
{
    if (size > 16) return sdb__digest(term, size, b->seed);
    if (size > 8) {
        const uint64_t head = (get_u64(term) ^ b->seed) * GOLDEN_RATIO;

        return (head ^ head >> 29) * GOLDEN_RATIO + get_u64(term + size - 8);
    }
    if (size >= 4) return get_u32(term) | (uint64_t)get_u32(term + size - 4) << 32;
    return size ? term[0] | (uint64_t)term[size / 2] << 8 | (uint64_t)term[size - 1] << 16 : 0;
}

static INLINE bool is_term(const struct inv_buffer *b, uint32_t number, const uint8_t *term,
                           size_t size)
{
    return compare_bytes(b->text.data + b->term_ends[number] - size, size, term, size) == 0;
}

/* The term's slot, or the empty one where it belongs. */
static INLINE struct inv_slot *find_slot(const struct inv_buffer *b, uint64_t key,
                                         const uint8_t *term, size_t size)
{
    for (size_t i = bucket_of(b, key, b->slot_count);; i = (i + 1) & (b->slot_count - 1)) {
        struct inv_slot *slot = &b->slots[i];

        if (slot->key == key && slot->size == size + 1 &&
            (size <= 8 || is_term(b, slot->number, term, size)))
            return slot;
        if (slot->size == 0) return slot;
    }
}

static sdb_status grow_slots(struct inv_buffer *b)
{
    const size_t count = b->slot_count ? 2 * b->slot_count : FIRST_SLOTS;
    struct inv_slot *slots = sdb__mem_zalloc(b->allocator, count, sizeof *slots);

    if (!slots) return SDB_NOMEM;
    for (size_t old = 0; old < b->slot_count; old++) {
        size_t i = bucket_of(b, b->slots[old].key, count);

        if (b->slots[old].size == 0) continue;
        while (slots[i].size) i = (i + 1) & (count - 1);
        slots[i] = b->slots[old];
    }
    sdb__mem_free(b->allocator, b->slots);
    b->slots = slots;
    b->slot_count = count;
    return SDB_OK;
}

static APART sdb_status add_term(struct inv_buffer *b, const uint8_t *term, size_t size)
{
    const uint64_t key = key_of(b, term, size);

    if (size > INV_TERM_MAX)
        return FAIL(SDB_LIMIT, "a term can have at most %d bytes, got %zu", INV_TERM_MAX, size);
    if (b->text.size + size > UINT32_MAX)
        return FAIL(SDB_LIMIT, "the distinct terms of a document can have at most 4 GiB");
    if (2 * (b->term_count + 1) > b->slot_count) TRY(grow_slots(b));
    TRY(sdb__mem_reserve(b->allocator, &b->term_ends, &b->term_capacity, b->term_count + 1,
                         sizeof *b->term_ends));
    TRY(sdb__buffer_reserve(b->allocator, &b->text, b->text.size + size + 1));
    *find_slot(b, key, term, size) =
        (struct inv_slot){key, (uint32_t)size + 1, (uint32_t)b->term_count};
    if (size) memcpy(b->text.data + b->text.size, term, size);
    b->text.size += size;
    b->term_ends[b->term_count] = (uint32_t)b->text.size;
    b->log[b->log_size++] = (uint32_t)b->term_count++;
    b->next_position++;
    return SDB_OK;
}

/* ---- tokens ------------------------------------------------------------------------------- */

static size_t document_start(const struct inv_buffer *b)
{
    return b->op_count ? b->ops[b->op_count - 1].log_end : 0;
}

static sdb_status too_long(void)
{
    return FAIL(SDB_LIMIT, "a document can have at most %d tokens and offsets", INT32_MAX);
}

/* Makes room for a token, and records its position unless that is the expected one. */
static APART sdb_status prepare_token(struct inv_buffer *b, uint64_t position,
                                      unsigned column_count)
{
    const uint32_t column = inv_position_column(position), offset = inv_position_offset(position);
    const bool same_column = column == inv_position_column(b->next_position);

    if (column >= column_count)
        return FAIL(SDB_INVALID, "token in column %" PRIu32 ", but the index has %u columns",
                    column, column_count);
    if (b->next_position && position < b->next_position - 1)
        return FAIL(SDB_INVALID, "the tokens of a document must be in order of position");
    if (b->log_size >= INT32_MAX || offset >= INT32_MAX) return too_long();
    if (b->slot_count == 0) TRY(grow_slots(b));
    TRY(sdb__mem_reserve(b->allocator, &b->log, &b->log_capacity, b->log_size + 4, sizeof *b->log));
    if (position == b->next_position) return SDB_OK;
    if (position > b->next_position) b->gaps += same_column ? position - b->next_position : offset;
    b->log[b->log_size++] = INV_LOG_MOVE;
    b->log[b->log_size++] = column;
    b->log[b->log_size++] = offset;
    b->next_position = position;
    return SDB_OK;
}

sdb_status sdb__inv_buffer_token(struct inv_buffer *b, const uint8_t *term, size_t size,
                                 uint64_t position, unsigned column_count)
{
    const struct inv_slot *slot;

    if (SELDOM(position != b->next_position || b->log_size == b->log_capacity))
        TRY(prepare_token(b, position, column_count));
    slot = find_slot(b, key_of(b, term, size), term, size);
    if (SELDOM(slot->size == 0)) return add_term(b, term, size);
    b->log[b->log_size++] = slot->number;
    b->next_position++;
    return SDB_OK;
}

/* ---- operations --------------------------------------------------------------------------- */

sdb_status sdb__inv_buffer_add(struct inv_buffer *b, int64_t rowid, bool is_delete)
{
    int64_t max_rowid = rowid;

    if (b->log_size - document_start(b) + b->gaps > INT32_MAX) return too_long();
    TRY(sdb__mem_reserve(b->allocator, &b->ops, &b->op_capacity, b->op_count + 1, sizeof *b->ops));
    if (b->op_count && b->ops[b->op_count - 1].max_rowid > rowid)
        max_rowid = b->ops[b->op_count - 1].max_rowid;
    b->ops[b->op_count++] = (struct inv_op){rowid, max_rowid, (uint32_t)b->log_size, 0, is_delete};
    b->next_position = b->gaps = 0;
    return SDB_OK;
}

void sdb__inv_buffer_truncate(struct inv_buffer *b, size_t op_count)
{
    for (; b->indexed > op_count; b->indexed--) {
        const struct inv_op *op = &b->ops[b->indexed - 1];

        b->heads[bucket_of(b, (uint64_t)op->rowid, b->head_count)] = op->next;
    }
    b->op_count = op_count;
    b->log_size = document_start(b);
    b->next_position = b->gaps = 0;
}

static sdb_status index_ops(struct inv_buffer *b)
{
    if (b->op_count > b->head_count) {
        size_t count = FIRST_HEADS;
        uint32_t *heads;

        while (count < b->op_count) count *= 2;
        heads = sdb__mem_zalloc(b->allocator, count, sizeof *heads);
        if (!heads) return SDB_NOMEM;
        sdb__mem_free(b->allocator, b->heads);
        b->heads = heads;
        b->head_count = count;
        b->indexed = 0;
    }
    while (b->indexed < b->op_count) {
        struct inv_op *op = &b->ops[b->indexed++];
        uint32_t *head = &b->heads[bucket_of(b, (uint64_t)op->rowid, b->head_count)];

        op->next = *head;
        *head = (uint32_t)b->indexed;
    }
    return SDB_OK;
}

sdb_status sdb__inv_buffer_find(struct inv_buffer *b, int64_t rowid, const struct inv_op **out_op)
{
    uint32_t next = (uint32_t)b->op_count;

    *out_op = NULL;
    if (next == 0 || rowid > b->ops[next - 1].max_rowid) return SDB_OK;
    if (rowid != b->ops[next - 1].rowid) {
        TRY(index_ops(b));
        next = b->heads[bucket_of(b, (uint64_t)rowid, b->head_count)];
        while (next && b->ops[next - 1].rowid != rowid) next = b->ops[next - 1].next;
    }
    if (next) *out_op = &b->ops[next - 1];
    return SDB_OK;
}
