/* SPDX-License-Identifier: Apache-2.0 */
/* prepared_room.c: see core/prepared_room.h. */
#include "index/kv/core/prepared_room.h"

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/prepared/prepared_txn.h"
#include "index/kv/txn/commit_room.h"

enum {
    RECORD_PAGES = 4,  /* on the paths to the records that the last phase deletes */
    PAGES_PER_LEAF = 2 /* its new copy, and a split */
};

const struct write_set *sdb__prepared_changes(const sdb_db *db, const struct write_set *writes)
{
    const struct prepared_txn *p = sdb__prepared_running(db, writes);

    return p && p->phase == PHASE_PREPARE ? &p->original : NULL;
}

bool sdb__prepared_is_decided(const sdb_db *db, const struct write_set *writes)
{
    const struct prepared_txn *p = sdb__prepared_running(db, writes);

    return p && p->phase != PHASE_PREPARE;
}

static bool is_claiming(const struct prepared_txn *p, const struct room_claim *claim)
{
    return claim->writes && p->running == claim->writes;
}

static bool has_promise(const struct prepared_txn *p, const struct room_claim *claim)
{
    if (MUTANT(last_phase_has_no_room) || p->is_damaged) return false;
    return is_claiming(p, claim) ? p->phase == PHASE_PREPARE : p->holds_locks;
}

/* Adds all but the pages of the changes. A large last phase is spilled before it is logged. */
static void add_fixed_room(const sdb_db *db, const struct prepared_txn *p,
                           struct promised_room *room)
{
    room->log_bytes += p->info.bytes + (p->chunks + 1) * (OP_HEAD_MOST + SDB_PREPARED_ID_MAX);
    room->page_bytes += (uint64_t)RECORD_PAGES * sdb__pager_page_size(db->pager);
    if (p->info.bytes > db->options.txn_memory_bytes / 2) room->page_bytes += p->info.bytes;
}

static uint64_t page_bound(sdb_db *db, const struct prepared_txn *p)
{
    return sdb__commit_bound_pages(db, p->key_count ? p->key_count * PAGES_PER_OP : UINT64_MAX,
                                   p->info.bytes);
}

struct promised_room sdb__prepared_room_bound(sdb_db *db, const struct room_claim *claim)
{
    struct promised_room room = {0};

    ASSERT_HELD(&db->commit_lock);
    for (const struct prepared_txn *p = db->prepared.first; p; p = p->next) {
        if (!has_promise(p, claim)) continue;
        add_fixed_room(db, p, &room);
        room.page_bytes += page_bound(db, p);
    }
    return room;
}

struct stored_changes {
    sdb_db *db;
    const struct prepared_txn *txn;
    bool is_own; /* the claim's commit is about to store them */
    uint64_t op_count;
    op_visit_fn visit;
    void *context;
};

static sdb_status visit_stored_op(void *context, sdb_keyspace *keyspace, const struct kv_op *op)
{
    struct stored_changes *changes = context;
    struct kv_op local = *op;

    changes->op_count++;
    local.keyspace = keyspace->tree.id;
    return changes->visit(changes->context, &local);
}

static sdb_status each_change(void *source, op_visit_fn visit, void *context)
{
    struct stored_changes *changes = source;
    const struct snapshot newest = {.commit = changes->db->last_commit};

    if (changes->is_own) return sdb__commit_each_key(&changes->txn->original, visit, context);
    changes->visit = visit;
    changes->context = context;
    return sdb__prepared_each_op(changes->db, changes->txn, &newest, visit_stored_op, changes);
}

static uint64_t count_page_bytes(sdb_db *db, const struct prepared_txn *p,
                                 const struct room_claim *claim)
{
    struct stored_changes changes = {db, p, .is_own = is_claiming(p, claim)};
    struct room_claim last_phase = {0};
    sdb_status status;

    ASIDE(status = sdb__commit_count_later_pages(db, each_change, &changes, &last_phase));
    if (status == SDB_CORRUPT) return 0; /* it has just been finished, or can only be aborted */
    if (status != SDB_OK) return page_bound(db, p);
    /* The claim's new leaves may spread the transaction's keys over more pages. */
    const uint64_t added = claim->page_bytes - claim->replaced_bytes;
    const uint64_t spread = changes.op_count * sdb__pager_page_size(db->pager);

    return last_phase.page_bytes + PAGES_PER_LEAF * (added < spread ? added : spread);
}

struct promised_room sdb__prepared_room_count(sdb_db *db, const struct room_claim *claim)
{
    struct promised_room room = {0};

    ASSERT_HELD(&db->commit_lock);
    for (const struct prepared_txn *p = db->prepared.first; p; p = p->next) {
        if (!has_promise(p, claim)) continue;
        add_fixed_room(db, p, &room);
        room.page_bytes += count_page_bytes(db, p, claim);
    }
    return room;
}
