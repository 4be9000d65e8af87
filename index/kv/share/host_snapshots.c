/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_snapshots.c: the snapshots of guests, from one owner to the next.
 *
 * An owner publishes each snapshot on the board, with the ticket of the guest's session. The next
 * owner opens them again as *orphans* while it replays the log, so the replay leaves the versions
 * that they need. Those that are older than the checkpoint come from an undo file (undo_file.h).
 * A guest resumes its transaction from a copy of the orphan, which lasts as long as the ticket.
 * Until then the orphan stands in for the transaction's fence and rowids.
 *
 * The owner publishes the writers of its own handle too, under its member id: it may be deposed.
 */
#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/takeover.h"
#include "index/kv/share/share_host.h"

struct orphan {
    struct orphan *next;
    struct published_snapshot *entry;
    uint64_t ticket;
    bool is_unserved; /* it ends when this owner starts to serve the transaction */
    bool has_rowids;  /* it counts in db->numbering */
    struct snapshot snapshot;
};

static unsigned published_end(const struct board *board)
{
    const unsigned end = board ? board->snapshot_end : 0;

    return end < BOARD_SNAPSHOTS ? end : BOARD_SNAPSHOTS;
}

struct published_snapshot *sdb__board_publish(struct board *board, uint64_t ticket,
                                              const struct snapshot *snapshot, bool is_unserved)
{
    for (uint32_t i = 0; board && ticket && i < BOARD_SNAPSHOTS; i++) {
        struct published_snapshot *entry = &board->snapshots[i];
        uint32_t end = board->snapshot_end;
        uint64_t none = 0;

        if (entry->ticket || !atomic_compare_exchange_strong(&entry->ticket, &none, ticket))
            continue;
        while (end <= i && !atomic_compare_exchange_weak(&board->snapshot_end, &end, i + 1))
            continue;
        atomic_store_explicit(&entry->now_ms, snapshot->now_ms, memory_order_relaxed);
        atomic_store_explicit(&entry->is_unserved, is_unserved, memory_order_relaxed);
        atomic_store_explicit(&entry->holds, 0, memory_order_relaxed);
        entry->commit = snapshot->commit;
        return entry;
    }
    return NULL;
}

void sdb__board_unpublish(struct published_snapshot *entry, uint64_t ticket)
{
    (void)atomic_compare_exchange_strong(&entry->ticket, &ticket, 0);
}

void sdb__host_unpublish(const struct host *host, struct published_snapshot *entry, uint64_t ticket)
{
    if (entry && host->board && !host_is_deposed(host)) sdb__board_unpublish(entry, ticket);
}

uint64_t sdb__share_next_snapshot(const sdb_db *db, uint64_t from)
{
    const struct board *board = db->host ? host_board(db->host) : NULL;
    uint64_t next = UINT64_MAX;

    for (unsigned i = 0; i < published_end(board); i++) {
        const uint64_t commit = board->snapshots[i].commit;

        if (board->snapshots[i].ticket && commit >= from && commit < next) next = commit;
    }
    return next;
}

/* ---- writers ------------------------------------------------------------------------------ */

void sdb__host_publish_writer(sdb_txn *txn)
{
    sdb_db *db = txn->db;
    const struct host *host = db->host;

    assert(!txn->published);
    if (!host->standby || db->guest || sdb__worker_is_engine_thread() ||
        maintenance_in_step(&db->maintenance))
        return;
    for (;;) {
        txn->published = sdb__board_publish(host->board, host->member->id, &txn->snapshot, false);
        if (!txn->published) return;
        /* Otherwise it has missed the undo file of a checkpoint, or the next owner's recovery. */
        if (txn->snapshot.commit >= host->cut_commit && !host_is_deposed(host)) return;
        sdb__host_unpublish_writer(txn);
        if (db_is_guest(db) || host_is_deposed(host)) return;
        sdb__snapshot_close(db, &txn->snapshot);
        sdb__snapshot_open(db, &txn->snapshot);
    }
}

void sdb__share_before_change(sdb_txn *txn)
{
    sdb_db *db = txn->db;
    const struct host *host = db->host;

    sdb__share_end_laziness(db);
    if (host->is_reader) return; /* it goes on reading the old engine, and commits as a guest */
    txn->holds_file = false;
    sdb__share_end_read(db);
    if (txn->published || !txn->has_snapshot) return;
    txn->published = sdb__board_publish(host->board, host->member->id, &txn->snapshot, false);
    if (txn->published && (txn->snapshot.commit < host->cut_commit || host_is_deposed(host)))
        sdb__host_unpublish_writer(txn);
}

/* The entry of a guest's transaction belongs to its session. */
void sdb__host_unpublish_writer(sdb_txn *txn)
{
    if (!txn->session) sdb__board_unpublish(txn->published, txn->db->host->member->id);
    txn->published = NULL;
}

void sdb__host_note_rowid(sdb_txn *txn, const sdb_keyspace *keyspace, int64_t rowid)
{
    struct board_keyspace *shared = board_keyspace(txn->db->host->board, keyspace->tree.id);

    if (!(txn->published->holds & HOLDS_ROWIDS)) txn->published->holds |= HOLDS_ROWIDS;
    atomic_store_explicit(&shared->rowid_id, keyspace->tree.id, memory_order_relaxed);
    atomic_store_explicit(&shared->rowid, rowid, memory_order_relaxed);
}

/* ---- orphans ------------------------------------------------------------------------------ */

static void add_orphan(struct host *host, struct published_snapshot *entry, uint64_t commit,
                       bool is_unserved)
{
    struct orphan *orphan = sdb__mem_alloc(host->db->allocator, sizeof *orphan);

    if (!orphan) return; /* its transaction fails as retryable */
    *orphan = (struct orphan){.entry = entry, .ticket = entry->ticket, .is_unserved = is_unserved,
                              .has_rowids = entry->holds & HOLDS_ROWIDS,
                              .snapshot = {.commit = commit, .now_ms = entry->now_ms}};
    if (orphan->has_rowids && !MUTANT(orphan_rowids_reused)) host->db->numbering++;
    (void)sdb__snapshot_open_at(host->db, &orphan->snapshot, true);
    (void)pthread_mutex_lock(&host->orphan_mutex);
    orphan->next = host->orphans;
    host->orphans = orphan;
    (void)pthread_mutex_unlock(&host->orphan_mutex);
}

void sdb__host_add_orphan(struct host *host, struct published_snapshot *entry, uint64_t commit)
{
    add_orphan(host, entry, commit, false);
}

void sdb__host_keep_unserved(struct host *host, uint64_t commit)
{
    for (unsigned i = 0; i < published_end(host->board); i++) {
        struct published_snapshot *entry = &host->board->snapshots[i];

        if (entry->ticket && entry->commit == commit && entry->is_unserved)
            add_orphan(host, entry, commit, true);
    }
}

void sdb__share_adopt_snapshots(sdb_db *db, uint64_t commit)
{
    struct board *board = host_board(db->host);

    for (unsigned i = 0; i < published_end(board); i++)
        if (board->snapshots[i].ticket && board->snapshots[i].commit == commit)
            sdb__host_add_orphan(db->host, &board->snapshots[i], commit);
}

static bool keeps_orphan(const struct host *host, const struct orphan *orphan,
                         enum orphan_sweep which)
{
    struct published_snapshot *entry = orphan->entry;

    if (which == ORPHANS_ALL || !orphan->ticket || entry->ticket != orphan->ticket ||
        entry->commit != orphan->snapshot.commit || (orphan->is_unserved && !entry->is_unserved))
        return false;
    if (which == ORPHANS_ENDED ||
        sdb__file_lock_conflicts(host->fd, F_WRLCK, LOCKS_ALIVE, orphan->ticket))
        return true;
    sdb__host_unpublish(host, entry, orphan->ticket);
    return false;
}

void sdb__host_drop_orphans(struct host *host, enum orphan_sweep which)
{
    struct orphan *kept = NULL;

    (void)pthread_mutex_lock(&host->orphan_mutex);
    for (struct orphan *orphan = host->orphans, *next; orphan; orphan = next) {
        next = orphan->next;
        if (keeps_orphan(host, orphan, which)) {
            orphan->next = kept;
            kept = orphan;
            continue;
        }
        if (orphan->has_rowids && !MUTANT(orphan_rowids_reused)) host->db->numbering--;
        sdb__snapshot_close(host->db, &orphan->snapshot);
        sdb__mem_free(host->db->allocator, orphan);
    }
    host->orphans = kept;
    (void)pthread_mutex_unlock(&host->orphan_mutex);
}

void sdb__host_end_orphans(struct host *host, uint64_t before, const uint64_t *kept, size_t count)
{
    (void)pthread_mutex_lock(&host->orphan_mutex);
    for (struct orphan *orphan = host->orphans; orphan; orphan = orphan->next) {
        size_t i = 0;

        while (i < count && kept[i] != orphan->snapshot.commit) i++;
        if (i == count && orphan->snapshot.commit < before) orphan->ticket = 0;
    }
    (void)pthread_mutex_unlock(&host->orphan_mutex);
    sdb__host_drop_orphans(host, ORPHANS_ENDED);
}

void sdb__host_each_orphan(struct host *host,
                           void (*fn)(void *context, uint64_t ticket, uint64_t commit),
                           void *context)
{
    (void)pthread_mutex_lock(&host->orphan_mutex);
    for (const struct orphan *orphan = host->orphans; orphan; orphan = orphan->next)
        fn(context, orphan->ticket, orphan->snapshot.commit);
    (void)pthread_mutex_unlock(&host->orphan_mutex);
}

bool sdb__host_has_fenced_orphan(struct host *host)
{
    const struct orphan *orphan;

    if (!host->orphans || MUTANT(orphan_fence_ignored)) return false;
    (void)pthread_mutex_lock(&host->orphan_mutex);
    for (orphan = host->orphans; orphan; orphan = orphan->next)
        if ((orphan->entry->holds & HOLDS_FENCE) && keeps_orphan(host, orphan, ORPHANS_ABANDONED))
            break;
    (void)pthread_mutex_unlock(&host->orphan_mutex);
    return orphan != NULL;
}

void sdb__share_loaded(sdb_db *db)
{
    struct host *host = db->host;
    struct board *board = host ? host_board(host) : NULL;

    if (!(db->options.flags & (SDB_OPEN_READONLY | SDB_OPEN_NO_LOCKS)) && sdb__board_has_others(db))
        sdb__clock_sleep_ns(2 * (uint64_t)SEAT_LEASE_NS);
    if (!board) return;
    for (unsigned i = 0; i < published_end(board); i++) {
        const uint64_t ticket = board->snapshots[i].ticket;

        if (ticket && !sdb__file_lock_conflicts(host->fd, F_WRLCK, LOCKS_ALIVE, ticket))
            sdb__host_unpublish(host, &board->snapshots[i], ticket);
    }
    memcpy(db->io->lease.database_id, sdb__pager_superblock(db->pager)->database_id,
           sizeof db->io->lease.database_id);
    db->versions.pager = db->pager;
    for (unsigned i = 0; i < UNDO_FILES; i++) /* if the last owner has closed the database */
        host->may_extend_undo[i] = !sdb__pager_superblock(db->pager)->log_id;
    sdb__host_open_undo(host);
    sdb__share_adopt_snapshots(db, db->last_commit);
}

/* ---- resuming ----------------------------------------------------------------------------- */

bool sdb__host_copy_orphan(struct host *host, const struct resumption *wanted, sdb_txn *txn)
{
    struct orphan *orphan;

    if (wanted->commit < host->unread_before && !MUTANT(resumed_before_undo_is_read))
        sdb__host_read_undo(host);
    (void)pthread_mutex_lock(&host->orphan_mutex);
    for (orphan = host->orphans; orphan; orphan = orphan->next)
        if (orphan->snapshot.commit == wanted->commit && orphan->snapshot.now_ms == wanted->now_ms)
            break;
    if (orphan) sdb__snapshot_copy(host->db, &orphan->snapshot, &txn->snapshot);
    (void)pthread_mutex_unlock(&host->orphan_mutex);
    return orphan != NULL;
}

bool sdb__host_resume(struct host *host, const struct resumption *wanted, sdb_txn *txn)
{
    const struct board *board = host->board;
    const bool knows_past = board && board->id == wanted->board_id && !db_is_replicated(host->db);

    assert(txn->has_snapshot);
    /* A follower lets it read on: it accepts no commit that began before its promotion. */
    if (txn->flags != SDB_TXN_READ && !db_is_follower(host->db) &&
        (!knows_past || board->lacks_counters || (wanted->flags & RESUME_HAS_OWN_IDS)))
        return false;
    if (sdb__host_copy_orphan(host, wanted, txn)) return true;
    if (wanted->flags & RESUME_FENCED) return false; /* no orphan has stood in for it */
    /* Otherwise the newest snapshot must show the same data. A writer was not expected. */
    if (!(wanted->flags & RESUME_READS_ITSELF) &&
        (wanted->now_ms || txn->snapshot.now_ms || txn->flags != SDB_TXN_READ))
        return false;
    return txn->snapshot.commit == wanted->commit || MUTANT(lost_snapshot_resumed) ||
           (knows_past && board->last_write <= wanted->commit &&
            wanted->commit < txn->snapshot.commit);
}

void sdb__host_renew_holds(sdb_txn *txn, unsigned resume_flags)
{
    if (resume_flags & RESUME_FENCED) sdb__host_fence(txn);
    if (!(resume_flags & RESUME_HAS_ROWIDS)) return;
    assert(!txn->numbers);
    txn->numbers = true;
    txn->db->numbering++;
    if (txn->published) txn->published->holds |= HOLDS_ROWIDS;
}
