/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_pending.c: the commits that a leader has accepted and not yet applied.
 *
 * No snapshot sees them, so they all count as newer than any transaction. A trie holds the newest
 * pending write of each key. What concerns more than one key is a span, and spans are searched one
 * by one. A spilled commit is not indexed: it has a span for each keyspace that it changes.
 */
#include "index/kv/replication/replication_state.h"

#include <endian.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"
#include "index/kv/txn/commit.h"

enum { ID_BYTES = 4 };

struct pending_key {
    struct pending_key *next;
    struct pending_key *replaced; /* in the trie; valid until its own commit is queued */
    bool is_step, is_deleted;
    bool is_append; /* the value is not here */
    uint64_t expiry;
    uint64_t large_size; /* of a large value that does not expire; otherwise 0 */
    size_t key_size, value_size;
    uint8_t data[]; /* the keyspace id in big-endian order, the key, the value */
};

enum span_kind { SPAN_RANGE, SPAN_DROP, SPAN_MAKE /* `lower` is the name */ };

struct pending_span {
    struct pending_span *next;
    enum span_kind kind;
    uint32_t keyspace;
    struct bytes lower, upper; /* an empty `upper` is no bound */
};

/* ---- searching ---------------------------------------------------------------------------- */

/* The trie's key, in r->key. Empty if there is no memory for it. */
static sdb_slice trie_key(sdb_replication *r, uint32_t keyspace, struct bytes key)
{
    if (sdb__buffer_reserve(r->db->allocator, &r->key, ID_BYTES + key.size) != SDB_OK)
        return (sdb_slice){NULL, 0};
    put_u32(r->key.data, htobe32(keyspace));
    if (key.size) memcpy(r->key.data + ID_BYTES, key.data, key.size);
    return (sdb_slice){r->key.data, ID_BYTES + key.size};
}

/* The keys from `lower` up to *upper (NULL: to the end), or only `lower`. */
struct probe {
    uint32_t keyspace;
    struct bytes lower;
    const struct bytes *upper;
    bool is_point, skips_steps;
};

static bool overlaps(const struct pending_span *span, const struct probe *p)
{
    if (span->kind == SPAN_MAKE || span->keyspace != p->keyspace) return false;
    if (span->upper.size && compare_keys(span->upper, p->lower) <= 0) return false;
    if (p->is_point) return compare_keys(span->lower, p->lower) <= 0;
    return !p->upper || compare_keys(span->lower, *p->upper) < 0;
}

static bool hits_span(const sdb_replication *r, const struct probe *p)
{
    for (const struct pending_commit *c = r->first_pending; r->pending_spans && c; c = c->next)
        for (const struct pending_span *span = c->spans; span; span = span->next)
            if (!(p->skips_steps && c->is_step) && overlaps(span, p)) return true;
    return false;
}

static bool hits_key(sdb_replication *r, const struct probe *p)
{
    sdb_slice key = trie_key(r, p->keyspace, p->lower);
    void *value;

    if (!key.size) return true;
    if (p->is_point) return sdb_trie_get(r->pending_keys, key) != NULL;
    for (int behind = 0; sdb_trie_seek(r->pending_keys, key, behind, &key, &value); behind = 1) {
        const struct pending_key *found = value;

        if (be32toh(get_u32(found->data)) != p->keyspace ||
            (p->upper && compare_bytes(found->data + ID_BYTES, found->key_size - ID_BYTES,
                                       p->upper->data, p->upper->size) >= 0))
            return false;
        if (!(p->skips_steps && found->is_step)) return true;
    }
    return false;
}

static bool hits(sdb_replication *r, const struct probe *p)
{
    return r->first_pending && (hits_span(r, p) || hits_key(r, p));
}

bool sdb__pending_touches(const sdb_keyspace *keyspace, struct bytes lower,
                          const struct bytes *upper)
{
    const struct probe p = {keyspace->tree.id, lower, upper, false, true};

    return hits(atomic_load(&keyspace->db->replication), &p);
}

static sdb_status conflict(sdb_db *db)
{
    atomic_fetch_add_explicit(&db->conflicts, 1, memory_order_relaxed);
    return FAIL(SDB_CONFLICT, "write conflict with a commit that is still being replicated: "
                              "retry this transaction");
}

/* SDB_END if no pending commit writes the key. */
static sdb_status find_pending_key(const sdb_keyspace *keyspace, struct bytes key,
                                   const struct pending_key **out_found)
{
    sdb_db *db = keyspace->db;
    sdb_replication *r = atomic_load(&db->replication);
    const struct probe p = {keyspace->tree.id, key, NULL, true, false};
    sdb_slice indexed;

    if (!r->first_pending || MUTANT(merge_ignores_pending)) return SDB_END;
    if (hits_span(r, &p)) return conflict(db);
    indexed = trie_key(r, p.keyspace, key);
    if (!indexed.size) return SDB_NOMEM;
    *out_found = sdb_trie_get(r->pending_keys, indexed);
    return *out_found ? SDB_OK : SDB_END;
}

sdb_status sdb__pending_large_size(const sdb_keyspace *keyspace, struct bytes key,
                                   uint64_t *out_size)
{
    const struct pending_key *found = NULL;

    TRY(find_pending_key(keyspace, key, &found));
    *out_size = found->large_size;
    return found->large_size ? SDB_OK : SDB_NOTFOUND;
}

sdb_status sdb__pending_read(const sdb_keyspace *keyspace, struct bytes key, struct buffer *value,
                             uint64_t *out_expiry)
{
    sdb_db *db = keyspace->db;
    const struct pending_key *found = NULL;

    TRY(find_pending_key(keyspace, key, &found));
    if (found->is_append) return conflict(db);
    if (found->is_deleted || is_gone(found->expiry, db->commit_ms)) return SDB_NOTFOUND;
    *out_expiry = found->expiry;
    value->size = 0;
    return sdb__buffer_append(db->allocator, value, found->data + found->key_size,
                              found->value_size);
}

sdb_status sdb__pending_next(const sdb_keyspace *keyspace, struct bytes *key,
                             struct bytes *out_value)
{
    sdb_replication *r = atomic_load(&keyspace->db->replication);
    sdb_slice at = trie_key(r, keyspace->tree.id, *key);
    void *value;

    if (!at.size) return SDB_NOMEM;
    while (sdb_trie_seek(r->pending_keys, at, 1, &at, &value)) {
        const struct pending_key *found = value;

        if (be32toh(get_u32(found->data)) != keyspace->tree.id) break;
        if (found->is_deleted) continue;
        *key = (struct bytes){found->data + ID_BYTES, found->key_size - ID_BYTES};
        *out_value = (struct bytes){found->data + found->key_size, found->value_size};
        return SDB_OK;
    }
    return SDB_END;
}

/* ---- validation --------------------------------------------------------------------------- */

struct validation {
    sdb_replication *r;
    const struct read_set *reads;
    const struct snapshot *snapshot;
};

/* Whether the operation's keyspace is being dropped, or its name is being taken. */
static bool hits_catalog(const sdb_replication *r, const struct kv_op *op)
{
    for (const struct pending_commit *c = r->first_pending; r->pending_spans && c; c = c->next)
        for (const struct pending_span *span = c->spans; span; span = span->next)
            if (op->code == OP_MAKE
                    ? span->kind == SPAN_MAKE && compare_keys(span->lower, op->key) == 0
                    : span->kind == SPAN_DROP &&
                          span->keyspace == (op->keyspace & ~(uint32_t)LSM_LARGE))
                return true;
    return false;
}

static sdb_status validate_op(void *context, const struct kv_op *op)
{
    const struct validation *v = context;
    sdb_db *db = v->r->db;
    struct probe p = {op->keyspace, op->key, NULL, true, false};
    const sdb_keyspace *keyspace;

    if (hits_catalog(v->r, op)) return conflict(db);
    if (!v->snapshot || op->superseded) return SDB_OK;
    keyspace = sdb__keyspace_by_id(db, op->keyspace);
    if (keyspace_is_internal(keyspace) || op_is_sequence(op) ||
        (op->code == OP_MERGE &&
         !(v->reads && sdb__reads_may_have_seen(v->reads, op->keyspace, op->key))))
        return SDB_OK;
    if (op->code == OP_DELRANGE)
        p = (struct probe){op->keyspace, op->key, op_upper(op), false,
                           keyspace->state->claim.by == v->snapshot};
    return hits(v->r, &p) && !MUTANT(pending_write_not_validated) ? conflict(db) : SDB_OK;
}

static sdb_status validate_reads(sdb_replication *r, const struct read_set *reads)
{
    const struct read_range *range = NULL;
    struct read_view v;

    for (const struct pending_commit *c = r->first_pending; reads->everything && c; c = c->next)
        if (!c->is_step) return conflict(r->db);
    while ((range = sdb__reads_next(reads, range, &v)) != NULL) {
        const struct probe p = {v.keyspace, v.lower, v.has_upper ? &v.upper : NULL, false, true};

        if (v.keyspace == CATALOG_NAME_GUARDS
                ? hits_catalog(r, &(struct kv_op){.code = OP_MAKE, .key = v.lower}) &&
                      !MUTANT(name_guard_ignored)
                : hits(r, &p))
            return conflict(r->db);
    }
    return SDB_OK;
}

sdb_status sdb__pending_validate(sdb_replication *r, const struct write_set *writes,
                                 const struct read_set *reads, const struct snapshot *snapshot)
{
    struct validation v = {r, reads, snapshot};

    if (!r->first_pending) return SDB_OK;
    if (snapshot && reads && reads->active) TRY(validate_reads(r, reads));
    if (snapshot && reads && reads->guards) TRY(validate_reads(r, reads->guards));
    return snapshot || r->pending_spans ? sdb__commit_each_op(writes, validate_op, &v) : SDB_OK;
}

/* ---- indexing ----------------------------------------------------------------------------- */

struct indexing {
    sdb_replication *r;
    struct pending_commit *pending;
    bool is_spilled;
    bool has_results; /* a merge in the set that is being indexed is an append to a large value */
};

static sdb_status add_span(const struct indexing *x, enum span_kind kind, const struct kv_op *op)
{
    struct pending_span *span =
        sdb__arena_alloc(&x->pending->memory, sizeof *span + op->key.size + op->value.size);
    uint8_t *bytes;

    if (!span) return SDB_NOMEM;
    bytes = (uint8_t *)(span + 1);
    if (op->key.size) memcpy(bytes, op->key.data, op->key.size);
    if (op->value.size) memcpy(bytes + op->key.size, op->value.data, op->value.size);
    *span = (struct pending_span){x->pending->spans, kind, op->keyspace, {bytes, op->key.size},
                                  {bytes + op->key.size, op->value.size}};
    x->pending->spans = span;
    x->r->pending_spans++;
    return SDB_OK;
}

static sdb_slice key_of(const struct pending_key *key)
{
    return (sdb_slice){key->data, key->key_size};
}

/* pending_key.large_size after the operation. */
static sdb_status find_large_size(sdb_db *db, const struct kv_op *op, uint64_t *out_size)
{
    struct stored_value old = {0};

    *out_size = 0;
    if (op->code == OP_MERGE) {
        sdb_keyspace *keyspace = sdb__keyspace_by_id(db, op->keyspace);
        const sdb_status status = sdb__pending_large_size(keyspace, op->key, &old.size);

        TRY(status == SDB_END ? sdb__read_unless_large(keyspace, op->key, db->commit_ms, NULL, &old)
                              : status);
        *out_size = old.size + merge_operand(op->value).size;
    } else if (!op->time && op->value.size > sdb__pager_page_size(db->pager)) {
        *out_size = op->value.size;
    }
    return SDB_OK;
}

static sdb_status add_key(const struct indexing *x, const struct kv_op *op)
{
    const size_t key_size = ID_BYTES + op->key.size;
    const size_t value_size = op->code == OP_MERGE ? 0 : op->value.size;
    struct pending_key *key =
        sdb__arena_alloc(&x->pending->memory, sizeof *key + key_size + value_size);
    void *replaced;

    if (!key) return SDB_NOMEM;
    *key = (struct pending_key){.next = x->pending->keys, .is_step = x->pending->is_step,
                                .is_deleted = op->code == OP_DEL, .expiry = op->time,
                                .is_append = op->code == OP_MERGE, .key_size = key_size,
                                .value_size = value_size};
    TRY(find_large_size(x->r->db, op, &key->large_size));
    put_u32(key->data, htobe32(op->keyspace));
    if (op->key.size) memcpy(key->data + ID_BYTES, op->key.data, op->key.size);
    if (value_size) memcpy(key->data + key_size, op->value.data, value_size);
    TRY(sdb_trie_put(x->r->pending_keys, key_of(key), key, &replaced));
    key->replaced = replaced;
    x->pending->keys = key;
    return SDB_OK;
}

static sdb_status index_op(void *context, const struct kv_op *op)
{
    const struct indexing *x = context;

    if (op->superseded) return SDB_OK;
    if (x->is_spilled) { /* which is sorted by keyspace */
        const struct pending_span *last = x->pending->spans;

        return last && last->keyspace == op->keyspace
                   ? SDB_OK : add_span(x, SPAN_RANGE, &(struct kv_op){.keyspace = op->keyspace});
    }
    if (op_replaces(op->code) || (op->code == OP_MERGE && x->has_results)) return add_key(x, op);
    if (op->code == OP_DELRANGE) return add_span(x, SPAN_RANGE, op);
    if (op->code == OP_DROP) return add_span(x, SPAN_DROP, op);
    return op->code == OP_MAKE ? add_span(x, SPAN_MAKE, op) : SDB_OK;
}

sdb_status sdb__pending_new(sdb_replication *r, const struct write_set *writes,
                            const struct write_set *merged, struct pending_commit **out_pending)
{
    struct pending_commit *pending = sdb__mem_alloc(r->db->allocator, sizeof *pending);
    struct indexing x = {r, pending, writes->spill != NULL, false};
    sdb_status status;

    if (!pending) return SDB_NOMEM;
    *pending = (struct pending_commit){.is_step = maintenance_in_step(&r->db->maintenance),
                                       .memory = {.allocator = r->db->allocator}};
    status = sdb__commit_each_op(writes, index_op, &x);
    x.has_results = true;
    if (status == SDB_OK && merged && !x.is_spilled)
        status = sdb__commit_each_op(merged, index_op, &x);
    if (status == SDB_OK)
        *out_pending = pending;
    else
        sdb__pending_discard(r, pending);
    return status;
}

static void free_pending(sdb_replication *r, struct pending_commit *pending)
{
    for (const struct pending_span *span = pending->spans; span; span = span->next)
        r->pending_spans--;
    sdb__arena_done(&pending->memory);
    sdb__mem_free(r->db->allocator, pending);
}

void sdb__pending_discard(sdb_replication *r, struct pending_commit *pending)
{
    for (const struct pending_key *key = pending->keys; key; key = key->next) {
        if (key->replaced) /* replacing a value needs no memory */
            ASIDE(sdb_trie_put(r->pending_keys, key_of(key), key->replaced, NULL));
        else
            (void)sdb_trie_del(r->pending_keys, key_of(key));
    }
    free_pending(r, pending);
}

/* ---- the queue ---------------------------------------------------------------------------- */

void sdb__pending_queue(sdb_replication *r, struct pending_commit *pending,
                        struct commit_waiter *waiter)
{
    *(r->last_pending ? &r->last_pending->next : &r->first_pending) = pending;
    r->last_pending = pending;
    (void)pthread_mutex_lock(&r->lock);
    pending->serial = ++r->last_serial;
    r->pending_bytes += pending->bytes;
    if (waiter) {
        waiter->is_own = true;
        sdb__waiter_queue(r, waiter);
    }
    (void)pthread_mutex_unlock(&r->lock);
}

bool sdb__pending_finish(sdb_replication *r, sdb_status status, const char *message,
                         struct waiter_list *finished)
{
    struct pending_commit *pending = r->first_pending;
    bool was_abandoned;

    r->first_pending = pending->next;
    if (!r->first_pending) r->last_pending = NULL;
    for (const struct pending_key *key = pending->keys; key; key = key->next)
        if (sdb_trie_get(r->pending_keys, key_of(key)) == key)
            (void)sdb_trie_del(r->pending_keys, key_of(key));
    (void)pthread_mutex_lock(&r->lock);
    r->finished_serial = pending->serial;
    r->pending_bytes -= pending->bytes;
    was_abandoned = pending->serial <= r->abandoned_serial;
    sdb__waiters_finish(r, status, message, finished);
    (void)pthread_mutex_unlock(&r->lock);
    free_pending(r, pending);
    return was_abandoned;
}

void sdb__pending_finish_all(sdb_replication *r, sdb_status status, const char *message,
                             struct waiter_list *finished)
{
    while (r->first_pending) (void)sdb__pending_finish(r, status, message, finished);
}
