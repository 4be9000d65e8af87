/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prepared_phase.c: prepare, commit and abort, each as one ordinary commit.
 *
 * Prepare replaces the transaction's write set with records that contain it. Commit is a batch of
 * the stored operations that also deletes the records, and abort only deletes them. A guest sends
 * the request with its commit, and the owner does the rest.
 */
#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/above.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/prepared/prepared_txn.h"
#include "index/kv/share/share_host.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"

#define CHUNK_BYTES TUNABLE("prepared_chunk_bytes", 256 << 10, 256)
#define SINGLE_DELETES_MAX TUNABLE("prepared_single_deletes", 4096, 2)
enum { CHUNK_SUFFIX = 5 };

struct record_key {
    uint8_t bytes[1 + SDB_PREPARED_ID_MAX + CHUNK_SUFFIX];
};

static sdb_slice make_key(struct record_key *key, const struct prepared_txn *p, uint8_t kind,
                          uint64_t chunk)
{
    const size_t size = strlen(p->info.id);

    key->bytes[0] = kind;
    memcpy(key->bytes + 1, p->info.id, size + 1);
    put_u32(key->bytes + size + 2, htobe32((uint32_t)chunk));
    return (sdb_slice){key->bytes, 1 + size + (kind == KEY_CHUNK ? CHUNK_SUFFIX : 0)};
}

static sdb_status check_id(struct bytes id)
{
    if (id.size > SDB_PREPARED_ID_MAX)
        return FAIL(SDB_LIMIT, "a transaction identifier can have at most %u bytes",
                    SDB_PREPARED_ID_MAX);
    if (sdb__keyspace_judge_name(id))
        return FAIL(SDB_INVALID, "a transaction identifier must be UTF-8 without control "
                                 "characters, and not empty");
    return SDB_OK;
}

static void start_phase(struct prepared_txn *p, const sdb_txn *txn, enum phase phase)
{
    p->running = &txn->writes;
    p->phase = phase;
    p->was_reloaded = false;
}

/* After a failure only the records tell what has happened. */
static void stop_phase(const sdb_txn *txn, bool is_done)
{
    sdb_db *db = txn->db;
    struct prepared_txn *p;

    sdb__commit_lock(db);
    p = sdb__prepared_running(db, &txn->writes);
    p->running = NULL;
    sdb__writes_done(&p->original);
    if (p->holds_locks && (!is_done || p->was_reloaded)) prepared_invalidate(db);
    if (!p->holds_locks || (is_done && p->phase != PHASE_PREPARE))
        sdb__prepared_remove(db, p);
    else if (is_done)
        p->is_stored = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
}

/* ---- prepare ------------------------------------------------------------------------------ */

static sdb_status put_chunks(sdb_txn *txn, sdb_keyspace *records, struct prepared_txn *p)
{
    struct write_walk walk = {.w = &p->original};
    struct record_key key;
    sdb_status status = SDB_OK;
    uint8_t *ops = NULL;
    size_t left = 0;

    while (status == SDB_OK &&
           (left || (status = sdb__writes_next(&walk, &ops, &left)) == SDB_OK)) {
        const sdb_slice chunk = {ops, left < CHUNK_BYTES ? left : CHUNK_BYTES};

        status = sdb_put(txn, records, make_key(&key, p, KEY_CHUNK, p->chunks++), chunk);
        p->checksum = sdb__digest(chunk.data, chunk.size, p->checksum);
        p->info.bytes += chunk.size;
        ops += chunk.size;
        left -= chunk.size;
    }
    sdb__writes_walk_done(&walk);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status put_records(sdb_txn *txn, struct prepared_txn *p)
{
    const struct write_set empty = p->original;
    struct record_key key;
    sdb_keyspace *records;

    TRY(sdb__keyspace_prepared(txn->db, &records));
    TRY(sdb__writes_settle(&txn->writes));
    p->original = txn->writes;
    p->key_count = p->original.range_ops ? 0 : p->original.count;
    txn->writes = empty;
    txn->writes.serial = p->original.serial;
    sdb__writes_may_spill(&txn->writes, p->original.pager, p->original.limit_bytes,
                          p->original.spilled_bytes);
    TRY(put_chunks(txn, records, p));
    TRY(sdb__prepared_encode(p, txn));
    return sdb_put(txn, records, make_key(&key, p, KEY_HEADER, 0),
                   (sdb_slice){p->header.data, p->header.size});
}

static sdb_status enter_table(sdb_db *db, struct prepared_txn *p)
{
    sdb_status status;

    sdb__commit_lock(db);
    status = sdb__prepared_refresh(db);
    if (status == SDB_OK && atomic_load(&db->prepared.count) >= SDB_PREPARED_MAX)
        status = FAIL(SDB_LIMIT, "a database can have at most %u prepared transactions: commit or "
                      "roll back some of them", SDB_PREPARED_MAX);
    if (status == SDB_OK) sdb__prepared_add(db, p);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

static sdb_status begin_prepare(sdb_txn *txn, const struct phase_request *request)
{
    struct prepared_txn *p = sdb__prepared_new(txn->db, request->id);
    sdb_status status;

    if (!p) return SDB_NOMEM;
    p->participant = request->participant;
    p->folder = request->folder;
    start_phase(p, txn, PHASE_PREPARE);
    status = put_records(txn, p);
    if (status == SDB_OK) status = enter_table(txn->db, p);
    if (status != SDB_OK) {
        sdb__prepared_free(txn->db, p);
        return status;
    }
    status = sdb__prepared_mark_file(txn->db);
    if (status != SDB_OK) stop_phase(txn, false);
    return status;
}

/* ---- commit and abort --------------------------------------------------------------------- */

static sdb_status fail_damaged(const struct prepared_txn *p)
{
    return FAIL(SDB_CORRUPT, "the prepared transaction \"%s\" is corrupt: roll it back, or restore "
                "a backup", p->info.id);
}

/* Visits the whole operations of `stream`, and removes them from it. */
static sdb_status take_ops(const struct prepared_txn *p, struct buffer *stream, stored_op_fn visit,
                           void *context)
{
    const uint8_t *at = stream->data, *end = at + stream->size;
    struct kv_op op;

    for (size_t size; (size = sdb__op_read(at, end, &op)) != 0; at += size) {
        sdb_keyspace *keyspace = sdb__prepared_keyspace(p, op.keyspace);
        sdb_status status;

        if (op.superseded) continue;
        if (!keyspace) return fail_damaged(p);
        status = visit(context, keyspace, &op);
        TRY(status == SDB_PEER ? fail_damaged(p) : status);
    }
    if (!sdb__op_is_begun(at, end)) return fail_damaged(p);
    stream->size = (size_t)(end - at);
    if (at != stream->data) memmove(stream->data, at, stream->size);
    return SDB_OK;
}

sdb_status sdb__prepared_each_op(sdb_db *db, const struct prepared_txn *p,
                                 const struct snapshot *snapshot, stored_op_fn visit, void *context)
{
    sdb_keyspace *records = atomic_load(&db->prepared.keyspace);
    struct buffer chunk = {0}, stream = {0};
    struct record_key key;
    uint64_t checksum = 0;
    sdb_status status = p->is_damaged ? fail_damaged(p) : SDB_OK;

    for (uint64_t i = 0; status == SDB_OK && i < p->chunks; i++) {
        status = sdb__read_entry(records, bytes_of(make_key(&key, p, KEY_CHUNK, i)), snapshot, 0,
                                 &chunk, NULL);
        if (status == SDB_NOTFOUND || (status == SDB_OK && !chunk.size)) status = fail_damaged(p);
        if (status != SDB_OK) break;
        checksum = sdb__digest(chunk.data, chunk.size, checksum);
        status = sdb__buffer_append(db->allocator, &stream, chunk.data, chunk.size);
        if (status == SDB_OK) status = take_ops(p, &stream, visit, context);
    }
    if (status == SDB_OK && (stream.size || checksum != p->checksum)) status = fail_damaged(p);
    sdb__buffer_done(db->allocator, &chunk);
    sdb__buffer_done(db->allocator, &stream);
    return status;
}

static sdb_status replay_op(void *txn, sdb_keyspace *keyspace, const struct kv_op *op)
{
    return sdb__host_add_op(txn, keyspace, op);
}

static sdb_status replay_chunks(sdb_txn *txn, const struct prepared_txn *p)
{
    struct snapshot snapshot;

    sdb__snapshot_open(txn->db, &snapshot);
    const sdb_status status = sdb__prepared_each_op(txn->db, p, &snapshot, replay_op, txn);

    sdb__snapshot_close(txn->db, &snapshot);
    return status;
}

/* A range delete makes a commit slower, so it is used only for an unknown or a large number. */
static sdb_status delete_records(sdb_txn *txn, sdb_keyspace *records, const struct prepared_txn *p)
{
    struct record_key key;

    TRY(sdb_del(txn, records, make_key(&key, p, KEY_HEADER, 0)));
    if (p->is_damaged || p->chunks > SINGLE_DELETES_MAX) {
        sdb_range range = {.prefix = make_key(&key, p, KEY_CHUNK, 0)};

        range.prefix.size -= sizeof(uint32_t);
        return sdb_del_range(txn, records, &range);
    }
    for (uint64_t i = 0; i < p->chunks; i++)
        TRY(sdb_del(txn, records, make_key(&key, p, KEY_CHUNK, i)));
    return SDB_OK;
}

static sdb_status schedule_maintenance(sdb_txn *txn, const struct prepared_txn *p)
{
    for (size_t i = 0; i < p->keyspace_count; i++) {
        sdb_keyspace *keyspace = p->keyspaces[i].keyspace;
        struct attachment *attachment = keyspace ? atomic_load(&keyspace->state->attachment) : NULL;

        if (attachment) TRY(attachment->schedule(attachment, txn));
    }
    return SDB_OK;
}

static sdb_status take_stored(sdb_txn *txn, const struct phase_request *request,
                              struct prepared_txn **out)
{
    TRY(sdb__prepared_refresh(txn->db));
    *out = sdb__prepared_find(txn->db, request->id);
    if (!*out)
        return FAIL(SDB_NOTFOUND, "prepared transaction with identifier \"%.*s\" does not exist",
                    (int)request->id.size, (const char *)request->id.data);
    if ((*out)->running)
        return FAIL(SDB_BUSY, "prepared transaction with identifier \"%s\" is busy",
                    (*out)->info.id);
    start_phase(*out, txn, request->phase);
    return SDB_OK;
}

static sdb_status begin_finish(sdb_txn *txn, const struct phase_request *request)
{
    struct prepared_txn *p = NULL;
    sdb_keyspace *records;
    sdb_status status;

    sdb__commit_lock(txn->db);
    status = take_stored(txn, request, &p);
    (void)pthread_mutex_unlock(&txn->db->commit_lock);
    TRY(status);
    records = atomic_load(&txn->db->prepared.keyspace);
    if (request->phase == PHASE_COMMIT) status = replay_chunks(txn, p);
    if (status == SDB_OK) status = delete_records(txn, records, p);
    if (status == SDB_OK && !p->participant) status = schedule_maintenance(txn, p);
    if (status != SDB_OK) stop_phase(txn, false);
    return status;
}

/* ---- any phase ---------------------------------------------------------------------------- */

sdb_status sdb__phase_begin(sdb_txn *txn, const struct phase_request *request)
{
    TRY(check_id(request->id));
    if (db_is_follower(txn->db)) return sdb__replication_refuse(txn->db);
    if (writes_change_catalog(&txn->writes))
        return catalog_refuse("it is prepared for a two-phase commit");
    return request->phase == PHASE_PREPARE ? begin_prepare(txn, request)
                                           : begin_finish(txn, request);
}

sdb_status sdb__phase_end(sdb_txn *txn, const struct phase_request *request,
                          struct commit_options *with, sdb_status status)
{
    sdb_db *db = txn->db;

    if (status == SDB_OK) status = sdb__txn_commit_writes(txn, with);
    stop_phase(txn, with->is_done);
    if (!with->is_done) return status;
    if (request->phase == (request->participant ? PHASE_COMMIT : PHASE_PREPARE)) {
        /* The caller's own transaction ends here, and with it the write lock of a shared file. */
        if (db->host) sdb__host_committed(db->host, txn->session);
    } else if (request->phase == PHASE_COMMIT) { /* the changes are new to every connection */
        sdb__db_raise_data_version(db);
        if (db->host) {
            atomic_fetch_add(db->host->commits, 1);
            atomic_fetch_add(&db->host->guest_commits, 1);
        }
    }
    return status;
}

static sdb_status run_phase(sdb_txn *txn, struct phase_request *request)
{
    struct commit_options with = {.phase = request};
    sdb_status status;

    TRY(sdb__merge_find_reads(txn));
    if (!sdb__share_hold(txn->db)) {
        TRY(check_id(request->id));
        return sdb__txn_commit_writes(txn, &with);
    }
    status = sdb__phase_begin(txn, request);
    if (status == SDB_OK) status = sdb__phase_end(txn, request, &with, SDB_OK);
    sdb__share_release(txn->db);
    return status;
}

sdb_status sdb__phase_prepare(sdb_txn *txn, struct phase_request request,
                              struct txn_hook **out_hooks)
{
    sdb_status status = run_phase(txn, &request);

    if (status == SDB_NOTFOUND) status = sdb__txn_lost_keyspace(txn);
    if (status == SDB_OK) {
        *out_hooks = txn->hooks;
        txn->hooks = NULL;
    }
    sdb_txn_abort(txn); /* none of its own changes has been committed */
    return status;
}

sdb_status sdb__phase_finish(sdb_db *db, struct phase_request request, sdb_durability durability)
{
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_BATCH, &txn));
    sdb_txn_set_durability(txn, durability);
    return sdb__txn_finish(txn, run_phase(txn, &request));
}

/* ---- public calls ------------------------------------------------------------------------- */

static sdb_status before_prepare(sdb_txn *txn, const char *id)
{
    sdb_keyspace *records;

    if (!txn || !id) return FAIL(SDB_INVALID, "sdb_txn_prepare: an argument is NULL");
    TRY(sdb__db_alive(txn->db));
    if (txn_has_ended(txn)) return txn_fail_ended();
    if (!(txn->flags & SDB_TXN_WRITE) || !txn->has_snapshot)
        return FAIL(SDB_INVALID, "a read-only transaction or a batch cannot be prepared");
    TRY(db_require_log(txn->db, "a prepared transaction"));
    /* From the existence of this keyspace, data models know that they are not alone. */
    if (txn->hooks && !db_is_guest(txn->db) && !db_is_follower(txn->db))
        TRY(sdb__keyspace_prepared(txn->db, &records));
    TRY(sdb__txn_before_commit(txn));
    return txn->cursors ? FAIL(SDB_INVALID, "the transaction has open cursors, and was aborted: "
                                            "close them before preparing it") : SDB_OK;
}

sdb_status sdb_txn_prepare(sdb_txn *txn, const char *id)
{
    struct txn_hook *hooks = NULL;
    sdb_status status;
    sdb_db *db;

    if (txn && id && txn_is_lent(txn)) return txn->owner->commit(txn->owner_context, id);
    status = before_prepare(txn, id);
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    db = txn->db;
    db_enter(db);
    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    status = sdb__phase_prepare(txn, (struct phase_request){.id = bytes_of_text(id)}, &hooks);
    /* Data models will see the commit as they see one of another process. */
    sdb__txn_hooks_after(hooks, TXN_ABORTED);
    db_leave(db);
    return status;
}

static sdb_status finish(sdb_db *db, const char *id, enum phase phase)
{
    if (!db || !id) return FAIL(SDB_INVALID, "the database or the transaction identifier is NULL");
    return sdb__phase_finish(db, (struct phase_request){.phase = phase, .id = bytes_of_text(id)},
                             SDB_DURABILITY_FULL);
}

sdb_status sdb_prepared_commit(sdb_db *db, const char *id)
{
    return finish(db, id, PHASE_COMMIT);
}

sdb_status sdb_prepared_abort(sdb_db *db, const char *id)
{
    return finish(db, id, PHASE_ABORT);
}
