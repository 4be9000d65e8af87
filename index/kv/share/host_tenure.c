/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_tenure.c: how long a handle's own engine is current, and what happens when it no longer is.
 *
 * An owner's engine is outdated when a guest has deposed it, and a reader's when a writer has come.
 * The handle notices at its next call, and *retires* the engine: it stops its threads and becomes a
 * guest. Open transactions go on reading the old engine, whose blocks stay untouched for as long as
 * the handle has its seat or hold.
 *
 * An owner whose handle has died deposes itself. Its engine cannot be read, so it is not retired.
 *
 * A reader looks for writers once in READER_LEASE_NS, and a new owner waits longer than that.
 */
#include <errno.h>
#include <stdalign.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pager_context.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/takeover.h"
#include "index/kv/share/share_guest.h"
#include "index/kv/writeset/spill_move.h"

/* The next owner replays the log while the guests wait. */
#define TAKEOVER_LOG_BYTES TUNABLE("takeover_log_bytes", 32 << 20, 32 << 10)

/* ---- noticing ----------------------------------------------------------------------------- */

/* An owner writes a superblock before its first commit. */
uint64_t sdb__file_stamp(int fd)
{
    alignas(IO_BLOCK) uint8_t slots[SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE];
    const ssize_t size = pread(fd, slots, sizeof slots, 0);

    return sdb__digest(slots, size > 0 ? (size_t)size : 0, 0);
}

static bool reader_is_outdated(struct host *host)
{
    const uint64_t now_ns = sdb__clock_now_ns();
    struct address owner;

    if (host->ignored_token && (board_progress(host_board(host)) != host->ignored_progress ||
                                host->ignored_seat->shown != host->ignored_shown))
        return true;
    if (now_ns < host->current_until_ns || MUTANT(reader_never_looks_for_writers)) return false;
    if ((sdb__board_find_owner(host->member, host->fd, &owner) &&
         owner.token != host->ignored_token) ||
        sdb__file_stamp(host->fd) != host->file_stamp)
        return true;
    host->current_until_ns = now_ns + READER_LEASE_NS;
    return false;
}

bool sdb__host_is_outdated(struct host *host)
{
    if (!host->is_reader) return host_is_deposed(host);
    if (!host->has_seen_writer && reader_is_outdated(host)) sdb__lazy_revoke(host);
    return host->may_own ? host_is_deposed(host) : host->has_seen_writer;
}

void sdb__host_shut(struct host *host)
{
    sdb__host_set_state(host, HOST_CLOSED);
    sdb__host_dismiss(host);
    sdb__host_drop_orphans(host, ORPHANS_ALL);
}

static struct seat *host_seat(const struct host *host)
{
    return &host->board->seats[host->address.seat];
}

void sdb__host_vacate(struct host *host)
{
    if (!host->has_place) return;
    if (host->board) host_seat(host)->token = 0;
    sdb__file_lock_vacate(host->fd);
    host->has_place = false;
}

/* Under retire_mutex. */
static void open_spill_pager(struct guest *standby)
{
    if (!standby->scratch_io) ASIDE(sdb__guest_open_scratch(standby, &standby->spill_pager));
}

sdb_status sdb__spill_read_extent(struct pager *pager, const struct extent *extent, void *memory)
{
    sdb_db *db = sdb__pager_context(pager);
    const sdb_status status = sdb__pager_extent_read(pager, extent, memory);

    if (status == SDB_CORRUPT && db && db->host) TRY(sdb__db_alive(db));
    return status;
}

struct pager *sdb__share_spill_pager(sdb_db *db)
{
    struct host *host = db->host;
    struct guest *guest = db->guest;

    if (!guest && host && host_is_lazy_reader(host)) {
        guest = host->standby;
        (void)pthread_mutex_lock(&host->retire_mutex);
        open_spill_pager(guest);
        (void)pthread_mutex_unlock(&host->retire_mutex);
        if (!guest->spill_pager) sdb__share_end_laziness(db); /* only an owner may use the file */
    }
    return guest && guest->spill_pager ? guest->spill_pager : db->pager;
}

struct pager *sdb__spill_successor(const struct pager *pager)
{
    sdb_db *db = sdb__pager_context(pager);
    struct host *host = db ? db->host : NULL;
    struct pager *successor;

    if (!host || !host->standby || !host_is_deposed(host) || sdb__worker_is_engine_thread() ||
        maintenance_in_step(&db->maintenance))
        return NULL;
    (void)pthread_mutex_lock(&host->retire_mutex);
    open_spill_pager(host->standby);
    successor = host->standby->spill_pager;
    (void)pthread_mutex_unlock(&host->retire_mutex);
    return successor;
}

static void retire(sdb_db *db)
{
    struct host *host = db->host;
    bool is_unused;

    (void)pthread_mutex_lock(&host->retire_mutex);
    if (!db->guest) {
        atomic_store(&db->closing, true); /* ends a compaction that a guest has asked for */
        sdb__host_shut(host);
        sdb__listener_remove(host);
        sdb__workers_stop(db);
        open_spill_pager(host->standby);
        db->guest = host->standby;
    }
    (void)pthread_mutex_lock(&db->snapshot_lock);
    is_unused = !db->transaction_count && !db->opened && !host->reads;
    if (is_unused) sdb__host_vacate(host);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    (void)pthread_mutex_unlock(&host->retire_mutex);
    /* The engine lasts until the close. An owner's may have dirty pages, which it cannot write. */
    if (is_unused && host->is_reader && !db->recovers_in_memory)
        sdb__pager_release_memory(db->pager);
}

static inline bool is_retirement_due(const sdb_db *db)
{
    struct host *host = db->host;

    return (host->is_reader || lease_is_revoked(&db->io->lease)) && host->standby &&
           host->has_place && !db->dead && host->state != HOST_STARTING &&
           sdb__host_is_outdated(host);
}

/* Retiring waits for the engine's threads, and they may be waiting for the step lock. */
static APART void retire_if_possible(sdb_db *db)
{
    if (!sdb__worker_is_engine_thread() && !maintenance_in_step(&db->maintenance)) retire(db);
}

bool sdb__share_observe(sdb_db *db)
{
    if (is_retirement_due(db)) retire_if_possible(db);
    return db->guest != NULL;
}

bool sdb__share_notice(sdb_db *db)
{
    if (db->host->is_lazy) sdb__share_end_laziness(db);
    return sdb__share_observe(db);
}

bool sdb__share_needs_owner(const sdb_db *db)
{
    /* In this order, because retiring sets `guest` before it gives up the place. */
    return (db->host && (db->host->is_lazy || is_retirement_due(db))) || db->guest;
}

bool sdb__share_is_deposed(const sdb_db *db)
{
    return db->host && host_is_deposed(db->host);
}

bool sdb__share_hold_quietly(sdb_db *db)
{
    if (!db->host || db->guest) return !db->guest;
    if (host_is_lazy_reader(db->host)) return false;
    return sdb__worker_is_engine_thread() ? !host_is_deposed(db->host)
                                          : sdb__write_lease_enter(&db->io->lease);
}

bool sdb__share_hold(sdb_db *db)
{
    if (db->host && db->host->is_lazy) sdb__share_end_laziness(db);
    if (sdb__share_hold_quietly(db)) return true;
    (void)db_is_guest(db);
    return false;
}

void sdb__share_pin(sdb_db *db)
{
    if (db->host) sdb__write_lease_pin(&db->io->lease);
    sdb__share_release(db);
}

void sdb__share_unpin(sdb_db *db)
{
    if (db->host) sdb__write_lease_unpin(&db->io->lease);
}

void sdb__share_note_role(sdb_db *db)
{
    const struct host *host = db->host;

    if (host && host->board && !atomic_exchange(&host_seat(host)->has_role, true))
        sdb__share_pin(db);
    else
        sdb__share_release(db);
}

void sdb__share_resign(sdb_db *db)
{
    if (!db->host || !db->host->board || MUTANT(dead_owner_keeps_the_file)) return;
    db->host->board->has_deposed = true;
    host_seat(db->host)->traits |= SEAT_HAS_FAILED;
    sdb__write_lease_resign(&db->io->lease);
}

void sdb__share_release(sdb_db *db)
{
    if (db->host && !sdb__worker_is_engine_thread()) sdb__write_lease_leave(&db->io->lease);
}

bool sdb__share_stay_local(sdb_db *db)
{
    bool is_local = !db_is_guest(db);

    (void)pthread_mutex_lock(&db->snapshot_lock);
    is_local = is_local && !db->guest;
    if (is_local) db_enter(db);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return is_local;
}

sdb_status sdb__share_fail_deposed(sdb_db *db)
{
    TRY(sdb__db_alive(db));
    return FAIL(SDB_BUSY, "%s: another process took over during this call: repeat it", db->path);
}

/* ---- what the engine leaves to others ----------------------------------------------------- */

uint64_t sdb__share_floor(void *context)
{
    const struct host *host = ((sdb_db *)context)->host;
    struct address other;
    struct stat about;
    uint64_t floor;

    if (!host || !host->board) return 0;
    floor = MUTANT(held_blocks_reused) ? 0 : sdb__hold_longest(host->fd);
    if (floor == 1) floor = 0; /* such a hold covers none of the file */
    if (floor && fstat(host->fd, &about) == 0 && floor > (uint64_t)about.st_size)
        floor = (uint64_t)about.st_size;
    for (unsigned seat = 0; sdb__seat_find(host->fd, seat, &other); seat = other.seat + 1) {
        const uint64_t limit = host->board->seats[other.seat].lease.limit;

        if (limit > floor && sdb__board_is_deposed(host->member, &other) &&
            !MUTANT(deposed_owners_blocks_reused))
            floor = limit;
    }
    return floor;
}

bool sdb__share_wants_checkpoint(const sdb_db *db, uint64_t log_bytes)
{
    return log_bytes >= TAKEOVER_LOG_BYTES && db->host->has_had_guests &&
           log_bytes >= db->host->undo_bytes && !atomic_load(&db->replication);
}
