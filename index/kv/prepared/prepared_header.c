/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prepared_header.c: the header record of a prepared transaction: its locks, and the ids it uses.
 *
 * Locks are key ranges in two read sets, so they take bounded memory: when a set is full, it joins
 * neighbouring ranges. The header names keyspaces, because their ids differ between members.
 */
#include "engine/base/status.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/prepared/prepared_txn.h"
#include "index/kv/replication/replication_stage.h"
#include "index/kv/share/share_wire.h"
#include "index/kv/txn/commit.h"

enum { HEADER_VERSION = 1 };

struct prepared_txn *sdb__prepared_new(const sdb_db *db, struct bytes id)
{
    struct prepared_txn *p = sdb__mem_zalloc(db->allocator, 1, sizeof *p);

    if (!p) return NULL;
    memcpy(p->info.id, id.data, id.size);
    sdb__writes_init(&p->original, db->allocator, false);
    sdb__reads_init(&p->write_locks, db->allocator);
    sdb__reads_init(&p->read_locks, db->allocator);
    p->write_locks.active = p->read_locks.active = true;
    return p;
}

void sdb__prepared_free(const sdb_db *db, struct prepared_txn *p)
{
    sdb__writes_done(&p->original);
    sdb__reads_done(&p->write_locks);
    sdb__reads_done(&p->read_locks);
    sdb__buffer_done(db->allocator, &p->header);
    sdb__mem_free(db->allocator, p->keyspaces);
    sdb__mem_free(db->allocator, p);
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

/* *out_at is where the label is, or belongs. */
static bool find_label(const struct prepared_txn *p, uint32_t label, size_t *out_at)
{
    size_t low = 0, high = p->keyspace_count;

    while (low < high) {
        const size_t middle = (low + high) / 2;

        if (p->keyspaces[middle].label < label) low = middle + 1;
        else high = middle;
    }
    *out_at = low;
    return low < p->keyspace_count && p->keyspaces[low].label == label;
}

sdb_keyspace *sdb__prepared_keyspace(const struct prepared_txn *p, uint32_t label)
{
    size_t at;

    return find_label(p, label, &at) ? p->keyspaces[at].keyspace : NULL;
}

/* Finds or adds the label. NULL: out of memory. */
static struct prepared_keyspace *use_label(struct prepared_txn *p, uint32_t label)
{
    size_t at;

    if (find_label(p, label, &at)) return &p->keyspaces[at];
    if (sdb__mem_reserve(p->original.allocator, &p->keyspaces, &p->keyspace_capacity,
                         p->keyspace_count + 1, sizeof *p->keyspaces) != SDB_OK)
        return NULL;
    memmove(p->keyspaces + at + 1, p->keyspaces + at,
            (p->keyspace_count++ - at) * sizeof *p->keyspaces);
    p->keyspaces[at] = (struct prepared_keyspace){.label = label};
    return &p->keyspaces[at];
}

/* ---- deriving the locks ------------------------------------------------------------------- */

/* An empty `upper` is no bound. */
static void add_range(struct read_set *locks, uint32_t id, struct bytes lower, struct bytes upper)
{
    sdb__reads_add(locks, id, lower, upper.size ? READ_WITHOUT : READ_TO_END, upper);
}

static struct bytes upper_of(const struct read_view *view)
{
    return view->has_upper ? view->upper : (struct bytes){NULL, 0};
}

static sdb_status lock_op(void *context, const struct kv_op *op)
{
    struct prepared_txn *p = context;
    struct prepared_keyspace *k = use_label(p, op->keyspace);

    if (!k) return SDB_NOMEM;
    if (op->superseded) return SDB_OK;
    p->info.changes++;
    *(op_is_sequence(op) ? &k->has_raises : &k->has_edits) = true;
    if (op->code == OP_DELRANGE)
        add_range(&p->write_locks, op->keyspace, op->key, op->value);
    else
        reads_add_key(&p->write_locks, op->keyspace, op->key);
    /* A guest assigns some rowids itself, so they are read from the keys. Only tables use them. */
    if (op->code == OP_PUT && op->key.size == sizeof(uint64_t)) {
        const int64_t rowid = rowid_of_key(op->key);

        if (rowid > k->last_rowid && rowid < INT64_MAX) k->last_rowid = rowid;
    }
    return SDB_OK;
}

static sdb_status lock_reads(struct prepared_txn *p, const struct read_set *reads)
{
    const struct read_range *range = NULL;
    struct read_view view;

    if (!reads || !reads->active) return SDB_OK;
    p->read_locks.everything |= reads->everything;
    while ((range = sdb__reads_next(reads, range, &view)) != NULL) {
        if (view.keyspace == CATALOG_NAME_GUARDS)
            return FAIL(SDB_INVALID, "a transaction that depends on the absence of a keyspace "
                                     "cannot be prepared");
        if (!use_label(p, view.keyspace)) return SDB_NOMEM;
        add_range(&p->read_locks, view.keyspace, view.lower, upper_of(&view));
    }
    return SDB_OK;
}

static sdb_status derive_locks(struct prepared_txn *p, const sdb_txn *txn)
{
    const struct bytes none = {NULL, 0};

    for (const sdb_keyspace *claimed = txn->claims; claimed; claimed = claimed->state->claim.next) {
        struct prepared_keyspace *k = use_label(p, claimed->tree.id);

        if (!k) return SDB_NOMEM;
        k->is_claimed = true;
        add_range(&p->write_locks, k->label, none, none);
    }
    TRY(sdb__commit_each_op(&p->original, lock_op, p));
    for (size_t i = 0; i < p->keyspace_count; i++) {
        const struct prepared_keyspace *k = &p->keyspaces[i];

        /* Merges beside edits are not redirected, so no other row may appear (sequence_rows.h). */
        if (k->has_raises && (k->has_edits || k->is_claimed))
            add_range(&p->write_locks, k->label, none, none);
        else if (k->has_raises)
            reads_add_key(&p->read_locks, k->label, RAISES_ONLY_KEY);
    }
    TRY(lock_reads(p, &txn->reads));
    return lock_reads(p, txn->reads.guards);
}

/* ---- encoding ----------------------------------------------------------------------------- */

static void put_keyspace(struct wire_out *out, sdb_db *db, struct prepared_keyspace *k)
{
    (void)pthread_mutex_lock(&db->keyspace_lock);
    k->keyspace = sdb__keyspace_by_id(db, k->label);
    sdb__keyspace_borrow(k->keyspace);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    sdb__wire_put(out, k->label);
    sdb__wire_put_bytes(out, bytes_of_text(k->keyspace->name));
    sdb__wire_put(out, k->is_claimed);
    sdb__wire_put(out, (uint64_t)k->last_rowid);
    for (unsigned i = 0; i < KEYSPACE_COUNTERS; i++)
        sdb__wire_put(out, atomic_load(&k->keyspace->state->counters[i]));
}

static void put_locks(struct wire_out *out, const struct read_set *locks)
{
    const struct read_range *range = NULL;
    struct read_view view;

    sdb__wire_put(out, locks->everything);
    while ((range = sdb__reads_next(locks, range, &view)) != NULL) {
        sdb__wire_put(out, view.keyspace);
        wire_put_bound(out, view.lower);
        wire_put_bound(out, upper_of(&view));
    }
    sdb__wire_put(out, 0);
}

sdb_status sdb__prepared_encode(struct prepared_txn *p, const sdb_txn *txn)
{
    sdb_db *db = txn->db;
    struct wire_out out = {.allocator = db->allocator};

    TRY(derive_locks(p, txn));
    p->info.prepared_ms = sdb__db_now_ms(db);
    p->has_fence = txn->has_fence || txn->fenced_after == txn->snapshot.commit + 1;
    sdb__wire_put(&out, HEADER_VERSION);
    sdb__wire_put(&out, p->info.prepared_ms);
    sdb__wire_put(&out, p->info.changes);
    sdb__wire_put(&out, p->info.bytes);
    sdb__wire_put(&out, p->chunks);
    sdb__wire_put(&out, p->checksum);
    sdb__wire_put(&out, atomic_load(&db->last_schema));
    sdb__wire_put(&out, p->has_fence);
    for (size_t i = 0; i < p->keyspace_count; i++) put_keyspace(&out, db, &p->keyspaces[i]);
    sdb__wire_put(&out, 0);
    put_locks(&out, &p->write_locks);
    put_locks(&out, &p->read_locks);
    sdb__wire_put(&out, p->participant);
    sdb__wire_put_bytes(&out, p->folder);
    p->header = out.buffer;
    if (out.status == SDB_OK) p->folder.data = p->header.data + p->header.size - p->folder.size;
    return out.status;
}

/* ---- decoding ----------------------------------------------------------------------------- */

static sdb_status get_keyspaces(struct wire_in *in, sdb_db *db, struct prepared_txn *p)
{
    uint32_t label, previous = 0;

    for (; (label = (uint32_t)sdb__wire_get(in, UINT32_MAX)) > previous; previous = label) {
        struct prepared_keyspace *k = use_label(p, label);

        if (!k) return SDB_NOMEM;
        k->keyspace = sdb__stage_find(db, sdb__wire_get_bytes(in, SDB_KEYSPACE_NAME_MAX));
        if (k->keyspace) sdb__keyspace_borrow(k->keyspace);
        in->is_bad |= k->keyspace && keyspace_is_internal(k->keyspace);
        k->is_claimed = sdb__wire_get(in, 1);
        k->last_rowid = (int64_t)sdb__wire_get(in, INT64_MAX - 1);
        for (unsigned i = 0; i < KEYSPACE_COUNTERS; i++)
            k->counters[i] = sdb__wire_get(in, UINT64_MAX);
    }
    in->is_bad |= label != 0;
    return SDB_OK;
}

static void get_locks(struct wire_in *in, const struct prepared_txn *p, struct read_set *locks)
{
    uint32_t label;

    locks->everything = sdb__wire_get(in, 1);
    while ((label = (uint32_t)sdb__wire_get(in, UINT32_MAX)) != 0) {
        const sdb_keyspace *keyspace = sdb__prepared_keyspace(p, label);
        const struct bytes lower = sdb__wire_get_bytes(in, BOUND_MAX);
        const struct bytes upper = sdb__wire_get_bytes(in, BOUND_MAX);

        if (keyspace) add_range(locks, keyspace->tree.id, lower, upper);
    }
}

sdb_status sdb__prepared_decode(sdb_db *db, struct prepared_txn *p, struct bytes header)
{
    struct wire_in in = {0};

    TRY(sdb__buffer_append(db->allocator, &p->header, header.data, header.size));
    if (header.size) in = (struct wire_in){p->header.data, p->header.data + header.size, false};
    if (sdb__wire_get(&in, UINT64_MAX) != HEADER_VERSION) in.is_bad = true;
    p->info.prepared_ms = sdb__wire_get(&in, INT64_MAX);
    p->info.changes = sdb__wire_get(&in, INT64_MAX);
    p->info.bytes = sdb__wire_get(&in, INT64_MAX);
    p->chunks = sdb__wire_get(&in, UINT32_MAX);
    p->checksum = sdb__wire_get(&in, UINT64_MAX);
    p->schema_version = sdb__wire_get(&in, INT64_MAX);
    p->has_fence = sdb__wire_get(&in, 1);
    TRY(get_keyspaces(&in, db, p));
    get_locks(&in, p, &p->write_locks);
    get_locks(&in, p, &p->read_locks);
    p->participant = (unsigned)sdb__wire_get(&in, PARTICIPANTS_MAX);
    p->folder = sdb__wire_get_bytes(&in, DECISION_FOLDER_MAX);
    if (in.is_bad || wire_has_more(&in)) {
        p->is_damaged = p->write_locks.everything = true;
        p->schema_version = p->keyspace_count = p->participant = 0;
    }
    return SDB_OK;
}
