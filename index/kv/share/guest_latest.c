/* SPDX-License-Identifier: Apache-2.0 */
/* guest_latest.c: beginning and ending a transaction without the owner. See host_latest.c. */
#include "engine/base/clock.h"
#include "engine/base/thread.h"
#include "index/kv/share/share_guest.h"

enum { LATEST_SPINS = 512, LATEST_TRIES = 3 };
/* The owner is told when a longer one ends, so that it frees the old versions at once. */
enum { UNSERVED_SHORT_NS = 1000000 };

/* Takes the session's ticket. The count of foreign commits is torn while the guest commits. */
static bool enter_session(struct guest *guest, struct remote_txn *remote, struct address *owner)
{
    const struct board *board = guest->member.board; /* NULL before the first connection */
    bool can;

    (void)pthread_mutex_lock(&guest->mutex);
    can = board && guest->is_connected && guest->link.ticket->cache && guest->slot &&
          guest->slot < BOARD_SLOTS && !guest->receipts && !guest->continues_version;
    if (can) {
        remote->ticket = guest->link.ticket;
        remote->ticket->uses++;
        remote->epoch = guest->epoch;
        remote->foreign = board->commits - board->slot_commits[guest->slot] + guest->version_offset;
        *owner = guest->link.address;
    }
    (void)pthread_mutex_unlock(&guest->mutex);
    return can;
}

/* Waits for as long as a small commit takes. */
static uint64_t read_latest(const struct read_cache *cache)
{
    for (unsigned i = 0; i < LATEST_SPINS; i++, pause_briefly()) {
        const uint64_t commit = cache->latest;

        if (commit != LATEST_CHANGING) return commit;
    }
    return LATEST_NONE;
}

/*
 * An owner that was killed or deposed leaves its announcement behind. Looking at its seat takes a
 * system call, so the answer counts for SEAT_LEASE_NS, and the next engine waits longer than that.
 */
static bool is_still_owner(const struct guest *guest, struct ticket *ticket,
                           const struct address *owner, uint64_t now_ns)
{
    struct address seated;

    if (sdb__board_is_deposed(&guest->member, owner)) return false;
    if (now_ns >= ticket->seated_until_ns) {
        if (!sdb__seat_find(guest->member.fd, owner->seat, &seated) || seated.token != owner->token)
            return false;
        ticket->seated_until_ns = now_ns + SEAT_LEASE_NS;
    }
    return ticket->cache->latest != LATEST_NONE; /* else the seat may be another handle's */
}

static struct published_snapshot *publish_latest(const struct guest *guest, struct ticket *ticket,
                                                 const struct address *owner)
{
    const struct read_cache *cache = ticket->cache;

    for (unsigned i = 0; i < LATEST_TRIES; i++) {
        const struct snapshot snapshot = {.commit = read_latest(cache)};
        struct published_snapshot *entry;
        uint64_t now_ns;

        if (snapshot.commit == LATEST_NONE || cache->catalog_version != guest->catalog_version)
            break;
        entry = sdb__board_publish(guest->member.board, ticket->id, &snapshot, true);
        if (!entry) break;
        now_ns = sdb__clock_now_ns();
        atomic_store_explicit(&entry->begun_ns, now_ns, memory_order_relaxed);
        if (cache->latest == snapshot.commit && is_still_owner(guest, ticket, owner, now_ns))
            return entry;
        sdb__board_unpublish(entry, ticket->id);
    }
    return NULL;
}

bool sdb__guest_begin_unserved(sdb_txn *txn, struct snapshot *out_snapshot)
{
    struct guest *guest = txn->db->guest;
    struct remote_txn remote = txn->remote;
    struct published_snapshot *entry;
    struct address owner;

    if (!enter_session(guest, &remote, &owner)) return false;
    entry = publish_latest(guest, remote.ticket, &owner);
    if (!entry) {
        sdb__ticket_drop(guest, remote.ticket);
        return false;
    }
    remote.id = (uint32_t)(entry - guest->member.board->snapshots) | TXN_UNSERVED |
                (txn->flags & SDB_TXN_WRITE ? TXN_MAY_WRITE : 0u);
    txn->remote = remote;
    out_snapshot->commit = entry->commit;
    sdb__guest_note_visible(txn->db, out_snapshot->commit);
    return true;
}

bool sdb__guest_end_unserved(const sdb_txn *txn)
{
    const struct remote_txn *remote = &txn->remote;
    struct published_snapshot *entry;

    if ((remote->id & (TXN_UNSERVED | TXN_HANDS_OVER)) != TXN_UNSERVED) return false;
    entry = &txn->db->guest->member.board->snapshots[remote->id % BOARD_SNAPSHOTS];
    if (remote->ticket->cache->latest != txn->snapshot.commit &&
        sdb__clock_now_ns() - entry->begun_ns > UNSERVED_SHORT_NS)
        return false;
    sdb__board_unpublish(entry, remote->ticket->id);
    return true;
}

bool sdb__guest_peek_version(struct guest *guest, uint64_t *out_version)
{
    struct remote_txn remote;
    struct address owner;
    bool is_known;

    if (!enter_session(guest, &remote, &owner)) return false;
    is_known = is_still_owner(guest, remote.ticket, &owner, sdb__clock_now_ns());
    sdb__ticket_drop(guest, remote.ticket);
    if (is_known) *out_version = remote.foreign;
    return is_known;
}
