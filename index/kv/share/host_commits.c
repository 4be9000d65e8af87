/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_commits.c: what an owner notes on the board about each commit, and the next one takes over.
 *
 * The log does not say which commits had claims or were maintenance steps, but resumed transactions
 * are validated against that. The notes precede the log record, so they may name a commit that was
 * never made.
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/latest_commit.h"
#include "index/kv/core/takeover.h"
#include "index/kv/share/share_host.h"

enum { ORPHAN_SWEEP_MS = 100 };

/* ---- noting a commit ---------------------------------------------------------------------- */

static void note_commit(_Atomic uint64_t *last, uint64_t commit)
{
    atomic_store_explicit(last, commit, memory_order_release);
}

/* Creating a keyspace and removing expired values are commits of their own. */
static bool changes_data(const struct write_set *w)
{
    struct kv_op op;

    return w->indexed || w->spill || !w->first ||
           !sdb__op_read(w->first->data, w->first->data + w->first->used, &op) ||
           (op.code != OP_MAKE && op.code != OP_REAP);
}

static void note_claim(const sdb_keyspace *keyspace)
{
    const sdb_db *db = keyspace->db;

    note_commit(&board_keyspace(db->host->board, keyspace->tree.id)->claim_commit,
                db->last_commit + 1);
}

static void note_claims(const struct write_set *w)
{
    const sdb_txn *txn = (const sdb_txn *)((const char *)w - offsetof(sdb_txn, writes));

    for (const sdb_keyspace *claimed = txn->claims; claimed; claimed = claimed->state->claim.next)
        note_claim(claimed);
}

/* A step's first operation is in the keyspace of its model. */
static void note_step(sdb_db *db, struct board *board, const struct write_set *w)
{
    const sdb_keyspace *keyspace;
    struct kv_op op;

    if (w->spill || !w->first ||
        !sdb__op_read(w->first->data, w->first->data + w->first->used, &op) ||
        !(keyspace = sdb__keyspace_by_id(db, op.keyspace)) ||
        !(keyspace->state->attachment || keyspace->state->has_steps))
        return;
    board->has_steps = true;
    (void)raise_counter(&board_keyspace(board, op.keyspace)->user_commit,
                        keyspace->state->last_user_commit);
    board_keyspace(board, op.keyspace)->step_id = op.keyspace;
}

static void note_user_commit(struct board *board, const struct write_set *w, uint64_t commit)
{
    for (uint32_t id = 0; w->spill && id < BOARD_KEYSPACES; id++)
        (void)raise_counter(&board->keyspaces[id].user_commit, commit);
    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;
        struct kv_op op;

        for (size_t size; (size = sdb__op_read(at, end, &op)) != 0; at += size)
            (void)raise_counter(&board_keyspace(board, op.keyspace)->user_commit, commit);
    }
}

sdb_status sdb__host_before_log(sdb_db *db, const struct write_set *w, sdb_durability durability,
                                bool is_txn)
{
    const uint64_t commit = db->last_commit + 1;
    struct host *host = db->host;
    struct board *board = host->board;

    if (!board) return SDB_OK;
    if (host_is_deposed(host)) return sdb__share_fail_deposed(db);
    note_commit(&board->logged, commit);
    if (changes_data(w)) note_commit(&board->last_write, commit);
    if (maintenance_in_step(&db->maintenance)) note_step(db, board, w);
    else if (board->has_steps && !MUTANT(user_commit_taken_for_step))
        note_user_commit(board, w, commit);
    if (db->prepared.is_active) sdb__prepared_each_claim(db, w, note_claim);
    if (is_txn) note_claims(w);
    if (is_txn) note_commit(&board->last_txn, commit);
    atomic_store_explicit(&board->lock.holder_syncs,
                          (durability ? durability : db->options.durability) == SDB_DURABILITY_FULL,
                          memory_order_relaxed);
    return SDB_OK;
}

/* Without a section, a commit is applied only when every successor is sure to find its record. */
sdb_status sdb__host_after_log(sdb_db *db, uint64_t lsn)
{
    if (!db->host->board || !sdb__worker_is_engine_thread()) return SDB_OK;
    if (sdb__wal_flush(atomic_load(&db->wal), lsn) != SDB_OK) return SDB_IO;
    atomic_fetch_add(&db->io->lease.state->gate, 0); /* orders the record before the test */
    return host_is_deposed(db->host) ? sdb__share_fail_deposed(db) : SDB_OK;
}

void sdb__host_show(const sdb_db *db, uint64_t commit)
{
    const struct host *host = db->host;

    if (host->board && !host_is_deposed(host))
        (void)raise_counter(&host->board->seats[host->address.seat].shown, commit + 1);
}

uint64_t sdb__share_replay_limit(const sdb_db *db)
{
    return db->host && db->host->ignored_shown ? db->host->ignored_shown - 1 : UINT64_MAX;
}

void sdb__host_finished(sdb_db *db, uint64_t lsn)
{
    struct host *host = db->host;

    if (host->board) note_commit(&host->board->last_finished, lsn);
    if (host->orphans && sdb__clock_now_ns() >= host->next_sweep_ns) {
        host->next_sweep_ns = sdb__clock_now_ns() + ORPHAN_SWEEP_MS * SDB_MS_NS;
        sdb__host_drop_orphans(host, ORPHANS_ABANDONED);
    }
}

/* ---- what it takes from the owners before it ---------------------------------------------- */

static void inherit_counters(sdb_db *db, const struct board *board)
{
    for (unsigned i = 0; i < BOARD_MODELS && board->models[i].keyspace; i++) {
        sdb_keyspace *keyspace = sdb__keyspace_by_id(db, (uint32_t)board->models[i].keyspace);

        for (unsigned k = 0; keyspace && k < KEYSPACE_COUNTERS; k++)
            keyspace->state->counters[k] = board->models[i].counters[k];
    }
}

static void inherit_keyspace(struct board *board, sdb_keyspace *keyspace)
{
    const uint32_t id = keyspace->tree.id;
    const struct board_keyspace *shared = board_keyspace(board, id);
    const uint64_t claimed = shared->claim_commit;

    keyspace->state->has_steps = shared->step_id == id;
    keyspace->state->last_user_commit =
        keyspace->state->has_steps ? shared->user_commit : keyspace->db->last_commit;
    if (shared->rowid_id == id) keyspace->state->number = shared->rowid;
    if (!MUTANT(ended_claim_forgotten))
        keyspace->state->claim.ended =
            claimed > board->last_exclusive ? claimed : board->last_exclusive;
}

void sdb__share_recovered(sdb_db *db)
{
    struct board *board = db->host ? db->host->board : NULL;
    const uint64_t commit = db->last_commit;

    if (db->host) db->host->recovered_commit = commit;
    if (!board) return;
    if (board->logged < commit) { /* a handle that does not use this board has committed */
        board->last_write = commit;
        board->last_exclusive = commit;
        board->last_txn = commit;
        for (unsigned i = 0; i < BOARD_KEYSPACES; i++) board->keyspaces[i].user_commit = commit;
    }
    if (board->last_txn > board->last_counted && board->last_counted < commit) board->commits++;
    if (board->last_write > commit) board->last_write = commit; /* that one was never logged */
    if (board->last_exclusive > commit) board->last_exclusive = commit;
    for (unsigned i = 0; i < BOARD_KEYSPACES; i++) {
        struct board_keyspace *shared = &board->keyspaces[i];

        if (shared->claim_commit > commit) shared->claim_commit = commit;
        if (shared->user_commit > commit) shared->user_commit = commit;
    }
    board->seats[db->host->address.seat].shown = commit + 1;
    board->logged = commit;
    board->last_txn = commit;
    board->last_counted = commit;
    db->last_schema = board->schema;
    /* Without writers, no transaction has numbers of an earlier owner. */
    if (!sdb__host_has_writers(db->host) || MUTANT(counters_forgotten)) {
        for (unsigned i = 0; i < BOARD_MODELS && board->models[i].keyspace; i++)
            memset(&board->models[i], 0, sizeof board->models[i]);
        board->lacks_counters = false;
        return;
    }
    inherit_counters(db, board);
    db->last_user_commit = commit;
    for (size_t i = 0; i < db->keyspace_count; i++) inherit_keyspace(board, db->keyspaces[i]);
}
