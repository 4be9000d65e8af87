/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_join.c: stores the pieces of large transactions, and puts them together again.
 *
 * Stored pieces are part of the database, so a restart, a snapshot or a backup between them needs
 * nothing special. A member also decodes the pieces of the latest transaction as they arrive. If
 * that work is lost, or another transaction has taken its place, the join reads them back.
 */
#include "index/kv/replication/replication_join.h"

#include <assert.h>
#include <inttypes.h>

#include "engine/base/bytes.h"
#include "engine/base/memory_limit.h"
#include "engine/base/status.h"
#include "index/kv/read/read.h"
#include "index/kv/replication/replication_state.h"

enum { PIECE_KEY_BYTES = 1 + PIECE_REF_BYTES };

static const uint8_t piece_bounds[] = {PIECE_PREFIX, PIECE_PREFIX + 1};

static struct bytes piece_key(uint8_t out_key[PIECE_KEY_BYTES], uint64_t id, uint32_t number)
{
    out_key[0] = PIECE_PREFIX;
    put_u64(out_key + 1, id);
    put_u32(out_key + 1 + sizeof id, __builtin_bswap32(number));
    return (struct bytes){out_key, PIECE_KEY_BYTES};
}

static sdb_keyspace *piece_keyspace(const struct stage *stage)
{
    return atomic_load(&stage->db->replication_keyspace);
}

static sdb_status malformed_piece(void)
{
    return FAIL(SDB_CORRUPT, "a piece of a large transaction is malformed");
}

sdb_status sdb__piece_ref_read(struct bytes *payload, struct piece_ref *out_ref)
{
    if (payload->size < PIECE_REF_BYTES) return malformed_piece();
    *out_ref = (struct piece_ref){get_u64(payload->data), get_u32(payload->data + 8)};
    *payload = (struct bytes){payload->data + PIECE_REF_BYTES, payload->size - PIECE_REF_BYTES};
    return SDB_OK;
}

/* ---- stored pieces: a value is the kind, and then the bytes ------------------------------- */

static sdb_status store_piece(struct stage *stage, struct bytes key, struct bytes value)
{
    const struct kv_op op = {.code = OP_PUT, .keyspace = piece_keyspace(stage)->tree.id,
                             .key = key, .value = value};

    return sdb__writes_add_timed(&stage->data, &op,
                                 !sdb__op_is_inline(stage->db->options.page_size, &op));
}

sdb_status sdb__piece_stage(struct stage *stage, struct bytes payload)
{
    uint8_t first[PIECE_KEY_BYTES], end[PIECE_KEY_BYTES];
    struct piece_ref ref = {0};

    TRY(sdb__piece_ref_read(&payload, &ref));
    if (!payload.size || payload.data[0] > PIECE_DISCARD || ref.count == UINT32_MAX)
        return malformed_piece();
    if (payload.data[0] != PIECE_DISCARD)
        return store_piece(stage, piece_key(first, ref.id, ref.count), payload);
    const struct bytes upper = piece_key(end, ref.id, UINT32_MAX);

    return sdb__writes_add_range(&stage->data, piece_keyspace(stage)->tree.id,
                                 piece_key(first, ref.id, 0), &upper);
}

/* Copies them to a stage. Without one, it returns SDB_EXISTS at the first. */
static sdb_status walk_pieces(sdb_db *db, struct stage *to)
{
    sdb_keyspace *keyspace = atomic_load(&db->replication_keyspace);
    sdb_cursor *cursor = NULL;
    sdb_txn *txn = NULL;
    sdb_slice key, value;
    sdb_status status;

    if (!keyspace) return SDB_OK;
    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = sdb_cursor_open(txn, keyspace, &(sdb_range){.prefix = {piece_bounds, 1}}, &cursor);
    while (status == SDB_OK &&
           (status = sdb_cursor_next(cursor, &key, to ? &value : NULL)) == SDB_OK)
        status = to ? store_piece(to, bytes_of(key), bytes_of(value)) : SDB_EXISTS;
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__pieces_clear(struct stage *stage)
{
    const sdb_status status = walk_pieces(stage->db, NULL);

    if (status != SDB_EXISTS) return status;
    return sdb__writes_add_range(&stage->data, piece_keyspace(stage)->tree.id,
                                 (struct bytes){piece_bounds, 1},
                                 &(struct bytes){piece_bounds + 1, 1});
}

sdb_status sdb__replication_drop_pieces(sdb_replication *r)
{
    struct stage *stage = &r->joined.stage;
    sdb_status status;

    sdb__arrival_reset(r);
    sdb__join_reset(&r->joined);
    TRY(sdb__pieces_clear(stage));
    if (!stage->data.count) return SDB_OK;
    status = sdb__record_store(r, &r->record, &stage->data, SDB_DURABILITY_NONE);
    sdb__stage_reset(stage);
    return status;
}

sdb_status sdb__pieces_copy(struct stage *stage, sdb_db *source)
{
    return walk_pieces(source, stage);
}

/* ---- the cache ---------------------------------------------------------------------------- */

void sdb__join_reset(struct joined_pieces *joined)
{
    if (!joined->ref.count) return;
    joined->ref = (struct piece_ref){0};
    sdb__buffer_done(joined->stage.db->allocator, &joined->stream);
    sdb__stage_reset(&joined->stage);
}

void sdb__join_done(struct joined_pieces *joined)
{
    sdb__join_reset(joined);
    sdb__stage_done(&joined->stage);
}

/*
 * The operations arrive in the order of the log. They go straight to the run that settling would
 * produce, because that merge of the whole transaction would hold up the commits behind it.
 */
static sdb_status spill_in_order(struct write_set *w)
{
    const size_t range_ops = w->range_ops;
    struct spill_writer writer = {.bare = true};
    sdb_status status = SDB_OK;

    assert(!w->indexed && !w->merges);
    if (!w->spill) {
        struct spill_run run;

        TRY(sdb__spill_new(w->allocator, w->pager, w->spilled_bytes, &w->spill));
        TRY(sdb__spill_run_new(w->spill, &run));
        w->spill->runs[w->spill->run_count++] = run;
        w->spill->last = true;
    }
    writer.s = w->spill;
    writer.run = w->spill->runs;
    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
        for (size_t at = 0; status == SDB_OK && at < chunk->used;) {
            struct spill_entry entry = {.at = chunk->data + at};

            entry.size = sdb__op_read(entry.at, chunk->data + chunk->used, &entry.op);
            at += entry.size;
            status = sdb__spill_write(&writer, &entry);
        }
    TRY(sdb__spill_write_end(&writer, status));
    sdb__writes_empty(w);
    w->spilled = w->count;
    w->range_ops = range_ops;
    return SDB_OK;
}

static sdb_status seal_pieces(struct joined_pieces *joined)
{
    struct stage *stage = &joined->stage;

    if (stage->catalog.count || stage->tags.count) return malformed_piece();
    stage->is_sealed = true;
    /* The page cache is about to grow, and cannot use the memory that spilling has freed. */
    if (stage->data.spill) sdb__mem_trim(stage->db->allocator);
    return SDB_OK;
}

/* After a failure the cache must be reset. */
static sdb_status decode_piece(struct joined_pieces *joined, uint64_t id, struct bytes value)
{
    struct buffer *stream = &joined->stream;
    struct write_set *data = &joined->stage.data;
    size_t taken = 0;

    data->limit_bytes = UINT64_MAX; /* it is spilled below */
    joined->ref = (struct piece_ref){id, joined->ref.count + 1};
    if (!value.size || value.data[0] > PIECE_LAST || joined->stage.is_sealed)
        return malformed_piece();
    const bool is_last = value.data[0] == PIECE_LAST;

    TRY(sdb__buffer_append(joined->stage.db->allocator, stream, value.data + 1, value.size - 1));
    TRY(sdb__stage_add_stream(&joined->stage, stream, &taken, is_last, 0));
    stream->size -= taken;
    if (taken) memmove(stream->data, stream->data + taken, stream->size);
    if (data->spill ||
        (data->pager && sdb__writes_memory(data) > joined->stage.db->options.txn_memory_bytes))
        TRY(spill_in_order(data));
    return is_last ? seal_pieces(joined) : SDB_OK;
}

/* A failure is not the piece's: its transaction may yet be refused, or else the join reports it. */
void sdb__join_note_piece(struct joined_pieces *joined, struct bytes payload)
{
    struct piece_ref ref = {0};
    sdb_status status = sdb__piece_ref_read(&payload, &ref);

    assert(status == SDB_OK && payload.size);
    if (ref.count == 0 && payload.data[0] != PIECE_DISCARD) sdb__join_reset(joined);
    else if (ref.id != joined->ref.id) return;
    if (payload.data[0] == PIECE_DISCARD || ref.count != joined->ref.count) status = SDB_END;
    else ASIDE(status = decode_piece(joined, ref.id, payload));
    if (status != SDB_OK) sdb__join_reset(joined);
}

static sdb_status read_pieces_back(struct joined_pieces *joined, struct piece_ref ref)
{
    sdb_db *db = joined->stage.db;
    uint8_t key[PIECE_KEY_BYTES];
    struct buffer value = {0};
    sdb_status status = SDB_OK;

    sdb__join_reset(joined);
    for (uint32_t i = 0; status == SDB_OK && i < ref.count; i++) {
        value.size = 0;
        status = sdb__read_entry(piece_keyspace(&joined->stage), piece_key(key, ref.id, i), NULL, 0,
                                 &value, NULL);
        if (status == SDB_NOTFOUND)
            status = FAIL(SDB_CONFLICT, "%s lacks piece %" PRIu32 " of a large transaction",
                          db->path, i);
        if (status == SDB_OK)
            status = decode_piece(joined, ref.id, (struct bytes){value.data, value.size});
    }
    sdb__buffer_done(db->allocator, &value);
    if (status == SDB_OK && !joined->stage.is_sealed) status = malformed_piece();
    if (status != SDB_OK) sdb__join_reset(joined);
    return status;
}

sdb_status sdb__join_prepare(struct joined_pieces *joined, struct piece_ref ref,
                             struct stage *stage)
{
    uint8_t key[PIECE_KEY_BYTES];

    assert(stage->is_sealed);
    if (stage->joined) return SDB_OK;
    if (stage->catalog.count) return malformed_piece();
    if (joined->ref.id != ref.id || joined->ref.count != ref.count || !joined->stage.is_sealed)
        TRY(read_pieces_back(joined, ref));
    for (uint32_t i = 0; i < ref.count; i++)
        TRY(sdb__writes_add(&stage->tags, OP_DEL, piece_keyspace(stage)->tree.id,
                            piece_key(key, ref.id, i), (struct bytes){NULL, 0}, false));
    stage->joined = joined;
    return SDB_OK;
}
