/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_read.c: a guest's snapshots, and what it reads through them.
 *
 * A commit is visible a moment before the operating system has its log record. A guest outlives
 * its owner, so it is shown only commits that have been flushed. No commit number or keyspace id
 * that a guest knows can then mean something else under the next owner.
 */
#include <sdb/monitor.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/range.h"
#include "index/kv/read/read.h"
#include "index/kv/share/share_host.h"

#define SCAN_REPLY_BYTES TUNABLE("scan_reply_bytes", 96 << 10, 128)

sdb_status sdb__host_flush_log(sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);

    TRY(sdb__db_alive(db));
    if (wal && sdb__wal_flush(wal, sdb__wal_end(wal)) != SDB_OK) return sdb__db_kill(db, SDB_IO);
    return SDB_OK;
}

static sdb_status flush_commit(struct host *host, uint64_t commit)
{
    if (commit <= atomic_load(&host->flushed)) return SDB_OK;
    TRY(sdb__host_flush_log(host->db));
    atomic_store(&host->flushed, commit);
    return SDB_OK;
}

static void list_keyspace(struct request *r, uint32_t id, uint64_t dropped, uint64_t ttl_ms,
                          const char *name)
{
    sdb__wire_put(r->out, id);
    sdb__wire_put(r->out, dropped);
    sdb__wire_put(r->out, ttl_ms);
    sdb__wire_put_bytes(r->out, (struct bytes){(const uint8_t *)name, strlen(name)});
}

/*
 * Lists the retired keyspaces that were dropped after `commit`, whose names the guest's change
 * streams may need. After the owner has forgotten names, the guest gets a full list instead.
 */
static void list_retired(struct request *r, uint64_t commit)
{
    const struct retired_keyspaces *retired = &r->db->retired;

    if (retired->last_drop <= commit) return;
    for (size_t i = 0; i < retired->handle_count; i++) {
        const sdb_keyspace *keyspace = retired->handles[i];

        if (keyspace->dropped > commit && keyspace->name[0])
            list_keyspace(r, keyspace->tree.id, keyspace->dropped, 0, keyspace->name);
    }
    for (size_t i = 0; i < retired->name_count; i++) {
        const struct retired_name *name = retired->names[i];

        if (name->dropped > commit) list_keyspace(r, name->id, name->dropped, 0, name->name);
    }
}

sdb_status sdb__serve_catalog(struct request *r)
{
    const uint64_t base = r->session->host->catalog_base;
    const uint64_t known = sdb__wire_get(&r->in, UINT64_MAX) - base;
    const uint64_t oldest = sdb__snapshot_oldest(r->db);
    const uint64_t recovered = r->session->host->recovered_commit;
    sdb_db *db = r->db;
    uint64_t unpublished, version;
    struct session *session = r->session;
    const uint64_t visible = sdb__snapshot_visible(db);
    bool is_new, is_full;

    TRY(sdb__wire_finish(&r->in));
    (void)pthread_mutex_lock(&db->keyspace_lock);
    version = sdb__keyspace_published_version(db); /* first, so that it is not too new */
    unpublished = sdb__keyspace_unpublished_commit(db);
    is_new = known > version;
    is_full = is_new || (db->retired.last_drop && (known != session->listed.version ||
                                                   db->retired.losses != session->listed.losses));
    sdb__wire_put(r->out, base + version);
    sdb__wire_put(r->out, is_full);
    sdb__wire_put(r->out, oldest > recovered ? oldest : recovered);
    if (!is_new) list_retired(r, is_full ? 0 : session->listed.commit);
    for (size_t i = 0; i < db->keyspace_count; i++) {
        const sdb_keyspace *keyspace = db->keyspaces[i];
        uint64_t dropped = atomic_load(&keyspace->dropped);

        if (dropped >= unpublished) dropped = 0;
        if (!keyspace->name[0] || keyspace_is_internal(keyspace) ||
            keyspace->state->created >= unpublished ||
            (is_new ? dropped && dropped <= oldest : !is_full && keyspace->state->version <= known))
            continue;
        list_keyspace(r, keyspace->tree.id, dropped, keyspace->state->ttl_ms, keyspace->name);
    }
    session->listed.version = version;
    session->listed.commit = visible;
    session->listed.losses = db->retired.losses;
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return sdb__host_flush_log(db);
}

/* ---- transactions ------------------------------------------------------------------------- */

/* A snapshot that a checkpoint has passed before it was published would miss the undo file. */
static sdb_status begin_published(struct request *r, unsigned flags,
                                  const struct resumption *wanted, sdb_txn **out_txn,
                                  struct published_snapshot **out_entry)
{
    struct host *host = r->session->host;

    for (;;) {
        sdb_txn *txn;

        TRY(r->served ? sdb__txn_twin(r->served->txn, &txn)
                      : sdb__txn_begin_at_once(r->db, flags, &txn));
        if (wanted->flags && (!txn->has_snapshot || !sdb__host_resume(host, wanted, txn))) {
            sdb_txn_abort(txn);
            return FAIL(SDB_CONFLICT, "the snapshot is no longer available");
        }
        *out_txn = txn;
        *out_entry = txn->has_snapshot ? sdb__board_publish(host->board, r->session->ticket,
                                                            &txn->snapshot, false) : NULL;
        if (!*out_entry || r->served || wanted->flags || txn->snapshot.commit >= host->cut_commit)
            return SDB_OK;
        sdb__host_unpublish(host, *out_entry, r->session->ticket);
        sdb_txn_abort(txn);
    }
}

sdb_status sdb__serve_begin(struct request *r)
{
    unsigned flags = (unsigned)sdb__wire_get(&r->in, SDB_TXN_BATCH);
    struct resumption wanted = {.flags = (unsigned)sdb__wire_get(&r->in, RESUME_FLAGS)};
    struct published_snapshot *entry = NULL;
    sdb_status status;
    sdb_txn *txn = NULL;

    wanted.commit = sdb__wire_get(&r->in, UINT64_MAX);
    wanted.now_ms = sdb__wire_get(&r->in, UINT64_MAX);
    if (wanted.flags) wanted.board_id = sdb__wire_get(&r->in, UINT64_MAX);
    TRY(sdb__wire_finish(&r->in));
    if (r->session->host->is_reader) flags = SDB_TXN_READ; /* see guest_bypass.c */
    if (flags != SDB_TXN_READ && !r->session->may_write)
        return FAIL(SDB_READONLY, "%s is open read-only", r->db->path);
    if (!r->session->is_local) sdb__latest_request(r->session->host);
    TRY(begin_published(r, flags, &wanted, &txn, &entry));
    status = txn->has_snapshot ? flush_commit(r->session->host, txn->snapshot.commit) : SDB_OK;
    if (status == SDB_OK) /* so that the reply cannot fail once the transaction has an id */
        status = sdb__buffer_reserve(r->out->allocator, &r->out->buffer,
                                     REPLY_HEAD + 4 * VARINT_MAX);
    if (status == SDB_OK) status = sdb__request_adopt(r, txn, entry);
    if (status != SDB_OK) {
        sdb__host_unpublish(r->session->host, entry, r->session->ticket);
        sdb_txn_abort(txn);
        return status;
    }
    if (txn->flags != SDB_TXN_READ) sdb__host_renew_holds(txn, wanted.flags);
    if (atomic_load(&r->db->prepared.count)) r->flags |= REPLY_HAS_PREPARED;
    if (atomic_load(&r->db->replication)) r->flags |= REPLY_IS_REPLICATED;
    sdb__wire_put(r->out, r->served->id);
    sdb__wire_put(r->out, txn->snapshot.commit);
    sdb__wire_put(r->out, txn->snapshot.now_ms);
    return SDB_OK;
}

sdb_status sdb__serve_end(struct request *r)
{
    const bool commits = sdb__wire_get(&r->in, 1);
    sdb_txn *txn = r->served->txn;

    TRY(sdb__wire_finish(&r->in));
    r->served->txn = NULL;
    if (commits && !txn->writes.count) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return SDB_OK;
}

/* ---- reads -------------------------------------------------------------------------------- */

static sdb_status get_in(sdb_txn *txn, struct request *r, sdb_keyspace *keyspace, struct bytes key,
                         struct buffer *value)
{
    uint64_t expiry = 0;

    TRY(sdb__txn_may_read(txn, keyspace));
    TRY(sdb__read_entry(keyspace, key, &txn->snapshot, txn->snapshot.now_ms, value, &expiry));
    sdb__wire_put(r->out, expiry);
    sdb__wire_put_bytes(r->out, value ? view(value) : (struct bytes){NULL, 0});
    if (value && r->served && !expiry) sdb__host_cache_value(r, keyspace, key, view(value));
    return SDB_OK;
}

sdb_status sdb__serve_get(struct request *r)
{
    sdb_keyspace *keyspace;
    struct bytes key;
    bool wants_value;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb__request_keyspace(r, &keyspace));
    key = sdb__wire_get_bytes(&r->in, SDB_KEY_MAX);
    wants_value = sdb__wire_get(&r->in, 1);
    TRY(sdb__wire_finish(&r->in));
    if (r->served)
        return get_in(r->served->txn, r, keyspace, key, wants_value ? &r->served->value : NULL);
    TRY(sdb_txn_begin(r->db, SDB_TXN_READ, &txn));
    status = flush_commit(r->session->host, txn->snapshot.commit);
    if (status == SDB_OK)
        status = get_in(txn, r, keyspace, key, wants_value ? &txn->value.copy : NULL);
    sdb_txn_abort(txn);
    return status;
}

sdb_status sdb__serve_part(struct request *r)
{
    struct large_value value;
    sdb_keyspace *keyspace;
    uint64_t offset, size;
    sdb_slice key, part;

    TRY(sdb__request_keyspace(r, &keyspace));
    key = slice_of(sdb__wire_get_bytes(&r->in, SDB_KEY_MAX));
    offset = sdb__wire_get(&r->in, SDB_VALUE_MAX);
    size = sdb__wire_get(&r->in, SDB_VALUE_MAX);
    TRY(sdb__wire_finish(&r->in));
    TRY(sdb__txn_may_read(r->served->txn, keyspace));
    TRY(sdb__read_part(r->served->txn, keyspace, key, offset, (size_t)size, &part, &value));
    if (!size && value.size && value.size < offset) {
        value.size = 0;
        TRY(sdb__txn_get(r->served->txn, keyspace, key, &part, &value.checksum));
    }
    sdb__wire_put(r->out, value.size);
    sdb__wire_put(r->out, value.checksum);
    sdb__wire_put_bytes(r->out, bytes_of(part));
    if (!value.size && !value.checksum)
        sdb__host_cache_value(r, keyspace, bytes_of(key), bytes_of(part));
    return SDB_OK;
}

/*
 * A scan request is: keyspace, enum seek, SCAN_ flags, the most entries, key, limit. The reply is
 * the entries, each a key and, if asked for, a value; and a last byte that is 1 if no more follow.
 */
struct scan_request {
    enum seek how;
    unsigned flags, max_entries;
    struct bytes key, limit;
};

static bool is_past_limit(const struct scan_request *s, struct bytes key)
{
    const int order = compare_keys(key, s->limit);

    return (s->flags & SCAN_HAS_LIMIT) && (s->how == SEEK_BEFORE ? order < 0 : order >= 0);
}

static sdb_status list_entries(struct request *r, const struct scan_request *s, struct scan *scan)
{
    const bool is_backward = s->how == SEEK_BEFORE;
    sdb_status status = is_backward
                            ? sdb__scan_seek_before(scan, s->flags & SCAN_HAS_KEY ? &s->key : NULL)
                            : sdb__scan_seek(scan, s->key, s->how == SEEK_AFTER);
    struct bytes value = {NULL, 0};
    bool has_value = false;
    unsigned count = 0;

    while (status == SDB_OK) {
        const struct bytes key = {scan->key.data, scan->key.size};

        if (is_past_limit(s, key)) return SDB_END;
        if ((s->flags & SCAN_WITH_VALUES) && !has_value)
            status = sdb__scan_value(scan, (s->flags & SCAN_OMITS_LARGE) &&
                                           sdb__scan_value_is_large(scan) ? NULL
                                                                          : &r->served->value,
                                     &value);
        if (status != SDB_OK) break;
        sdb__wire_put_bytes(r->out, key);
        if (s->flags & SCAN_WITH_VALUES) sdb__wire_put_bytes(r->out, value);
        if (++count >= s->max_entries || r->out->buffer.size >= SCAN_REPLY_BYTES) break;
        has_value = sdb__scan_step(scan, is_backward, &value);
        if (!has_value) status = is_backward ? sdb__scan_prev(scan) : sdb__scan_next(scan);
    }
    /* An error is reported when the guest comes to its place. */
    return count && status != SDB_END ? SDB_OK : status;
}

struct scan *sdb__request_scan(struct request *r, sdb_keyspace *keyspace)
{
    struct served_txn *served = r->served;

    if (served->has_scan)
        sdb__scan_reset(&served->scan, keyspace, &served->txn->snapshot);
    else
        sdb__scan_init(&served->scan, keyspace, &served->txn->snapshot);
    served->has_scan = true;
    served->scan.gaps = &served->txn->snapshot_gaps;
    return &served->scan;
}

sdb_status sdb__serve_scan(struct request *r)
{
    struct served_txn *served = r->served;
    const struct bytes *limit;
    sdb_keyspace *keyspace;
    struct scan_request s;
    struct scan *scan;
    sdb_status status;

    TRY(sdb__request_keyspace(r, &keyspace));
    s.how = (enum seek)sdb__wire_get(&r->in, SEEK_BEFORE);
    s.flags = (unsigned)sdb__wire_get(&r->in, SCAN_HAS_KEY | SCAN_HAS_LIMIT | SCAN_WITH_VALUES |
                                                  SCAN_OMITS_LARGE);
    s.max_entries = (unsigned)sdb__wire_get(&r->in, SCAN_ENTRIES_MAX);
    s.key = sdb__wire_get_bytes(&r->in, BOUND_MAX);
    s.limit = sdb__wire_get_bytes(&r->in, BOUND_MAX);
    TRY(sdb__wire_finish(&r->in));
    TRY(sdb__txn_may_read(served->txn, keyspace));
    scan = sdb__request_scan(r, keyspace);
    limit = s.flags & SCAN_HAS_LIMIT ? &s.limit : NULL;
    sdb__scan_limit(scan, s.how == SEEK_BEFORE ? limit : NULL,
                    s.how == SEEK_BEFORE ? NULL : limit);
    status = list_entries(r, &s, scan);
    sdb__scan_rest(scan);
    if (status != SDB_OK && status != SDB_END) return status;
    sdb__wire_put(r->out, status == SDB_END);
    return SDB_OK;
}

typedef sdb_status (*estimate_fn)(sdb_keyspace *keyspace, const sdb_range *range, uint64_t *out);

static sdb_status serve_estimate(struct request *r, estimate_fn estimate)
{
    sdb_keyspace *keyspace;
    sdb_slice lower, upper;
    bool has_upper;
    uint64_t count;

    TRY(sdb__request_keyspace(r, &keyspace));
    lower = slice_of(sdb__wire_get_bytes(&r->in, BOUND_MAX));
    has_upper = sdb__wire_get(&r->in, 1);
    upper = slice_of(sdb__wire_get_bytes(&r->in, BOUND_MAX));
    TRY(sdb__wire_finish(&r->in));
    TRY(estimate(keyspace, &(sdb_range){.lower = &lower, .upper = has_upper ? &upper : NULL},
                 &count));
    sdb__wire_put(r->out, count);
    return SDB_OK;
}

sdb_status sdb__serve_count(struct request *r)
{
    return serve_estimate(r, sdb_count_approx);
}

sdb_status sdb__serve_size(struct request *r)
{
    return serve_estimate(r, sdb_size_approx);
}
