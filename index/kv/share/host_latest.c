/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_latest.c: transactions that guests begin without asking the owner.
 *
 * The owner *announces* its latest commit beside the read cache. A guest publishes a snapshot of it
 * on the board, and then checks that it is still announced. Before the next commit, the owner
 * withdraws the announcement, and then opens an orphan for each such snapshot. All four steps are
 * sequentially consistent, so either the guest tries again or the commit leaves versions for it.
 *
 * The transaction is *unserved*: its requests name its entry on the board, and the owner opens it
 * for each. One with TXN_HANDS_OVER turns it into an ordinary served transaction.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/latest_commit.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/share/share_host.h"

/* Announcing flushes under commit_lock, so it ends this many commits after a guest last asked. */
enum { ANNOUNCEMENTS_MAX = 1024 };

/* Under latest_mutex, so the announced commit is the last one that has left versions. */
static void replace_latest(struct host *host, uint64_t next)
{
    const uint64_t commit = atomic_exchange(&host->cache->latest, next);

    if (commit != LATEST_NONE && commit != LATEST_CHANGING && !MUTANT(unserved_snapshot_not_kept))
        sdb__host_keep_unserved(host, commit);
}

void sdb__latest_suspend(struct host *host)
{
    (void)pthread_mutex_lock(&host->latest_mutex);
    if (host->cache) replace_latest(host, LATEST_NONE);
    (void)pthread_mutex_unlock(&host->latest_mutex);
}

void sdb__latest_disable(struct host *host)
{
    sdb__latest_suspend(host);
    if (host->cache) host->cache->floor = CACHE_DISABLED;
}

bool sdb__latest_withdraw(struct host *host, const struct write_set *w)
{
    if (!host->cache) return false;
    sdb__read_cache_stamp(host->cache, w, host->db->last_commit + 1);
    if (host->orphans) sdb__host_drop_orphans(host, ORPHANS_ENDED);
    (void)pthread_mutex_lock(&host->latest_mutex);
    replace_latest(host, host->announcements_left ? LATEST_CHANGING : LATEST_NONE);
    (void)pthread_mutex_unlock(&host->latest_mutex);
    return host->announcements_left > 0;
}

/* Whether the commit number is all that a new transaction must know. */
static bool can_announce(const sdb_db *db)
{
    return !db->dead && !db->readonly && !db->expiring && !db->prepared.is_active &&
           !db->replication && !db->role_epoch;
}

void sdb__latest_announce(struct host *host)
{
    struct read_cache *cache = host->cache;
    sdb_db *db = host->db;
    struct wal *wal = db->wal;
    const bool announces =
        can_announce(db) && (!wal || sdb__wal_flush(wal, sdb__wal_end(wal)) == SDB_OK);

    host->announcements_left = announces ? host->announcements_left - 1 : 0;
    if (announces && cache->floor == CACHE_DISABLED) cache->floor = db->last_commit;
    (void)pthread_mutex_lock(&host->latest_mutex);
    cache->catalog_version = host->catalog_base + db->catalog_version;
    replace_latest(host, announces && host->state == HOST_READY ? db->last_commit : LATEST_NONE);
    (void)pthread_mutex_unlock(&host->latest_mutex);
}

void sdb__latest_request(struct host *host)
{
    if (!host->cache || host->cache->latest != LATEST_NONE ||
        pthread_mutex_trylock(&host->db->commit_lock) != 0)
        return;
    host->announcements_left = ANNOUNCEMENTS_MAX;
    sdb__latest_announce(host);
    (void)pthread_mutex_unlock(&host->db->commit_lock);
}

static sdb_status open_unserved(struct request *r, uint32_t id, struct published_snapshot *entry)
{
    const struct resumption wanted = {.commit = entry->commit};
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb__txn_begin_at_once(r->db, id & TXN_MAY_WRITE ? SDB_TXN_WRITE : SDB_TXN_READ, &txn));
    if (txn->snapshot.commit == wanted.commit ||
        sdb__host_copy_orphan(r->session->host, &wanted, txn))
        status = sdb__request_adopt(r, txn, id & TXN_HANDS_OVER ? entry : NULL);
    else
        status = FAIL(SDB_CONFLICT, "the snapshot is no longer available");
    if (status != SDB_OK) sdb_txn_abort(txn);
    return status;
}

sdb_status sdb__request_open_unserved(struct request *r, uint32_t id)
{
    const struct session *session = r->session;
    struct host *host = session->host;
    struct published_snapshot *entry;
    sdb_status status;

    if (!host->board || !session->may_write) return sdb__wire_fail();
    entry = &host->board->snapshots[id % BOARD_SNAPSHOTS];
    if (entry->ticket != session->ticket || !entry->is_unserved)
        return FAIL(SDB_CONFLICT, "the snapshot is no longer available");
    status = open_unserved(r, id, entry);
    if (!(id & TXN_HANDS_OVER)) return status;
    entry->is_unserved = false;
    if (status == SDB_OK) r->new_txn_id = r->served->id;
    else sdb__host_unpublish(host, entry, session->ticket);
    if (host->orphans) sdb__host_drop_orphans(host, ORPHANS_ENDED);
    return status;
}
