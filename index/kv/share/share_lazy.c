/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_lazy.c: lazy handles (SDB_OPEN_LAZY), which become the owner only when they need to.
 *
 * A lazy handle that finds a cleanly closed file and no owner opens a writable engine, but as a
 * reader: it has a hold, and no seat, listener or board. It leaves that state in one of two ways.
 *
 *   promotion    It takes a seat and finds the file unchanged, so its engine is current. It is then
 *                the owner, and its open transactions are ordinary ones.
 *   revocation   Another owner has come, or the promotion has failed. The engine gets a revoked
 *                lease, and the handle becomes a guest as a deposed owner does (host_tenure.c).
 *                Until it needs an owner, that guest reads a file that has none with a reader.
 *
 * An idle connection must not keep writers from reusing or erasing space. So these readers hold the
 * file's blocks only while they read, and otherwise one byte, which makes a new owner wait for
 * READER_LEASE_NS. A read widens the hold and then looks for writers; an owner takes its seat or
 * writes a superblock, and then looks for holds. One of them sees the other.
 *
 * Costs: two system calls for each transaction that overlaps no other.
 */
#include <errno.h>
#include <sdb/share.h>
#include <sys/stat.h>

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/file_check.h"
#include "engine/pager/mapped_read.h"
#include "engine/pager/pager_context.h"
#include "engine/pager/partial_map.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/share/share_guest.h"

_Static_assert(SDB_OPEN_LAZY > SDB_OPEN_REPLICATE_APPENDS, "it follows the last flag of sdb/db.h");

/* ---- opening ------------------------------------------------------------------------------ */

static bool may_start_lazily(const sdb_db *db, const struct guest *guest)
{
    const unsigned others = SDB_OPEN_BECOME_OWNER | SDB_OPEN_MUST_MAKE | SDB_OPEN_DISCARD_LOG;

    return (db->options.flags & (SDB_OPEN_LAZY | others)) == SDB_OPEN_LAZY && !db->readonly &&
           !db->archive && !db->shipper && !sdb__board_has_name(&guest->member, db->real_path);
}

sdb_status sdb__lazy_join(sdb_db *db, struct guest *guest)
{
    const uint64_t now_ns = sdb__clock_now_ns();
    const int fd = guest->member.fd;
    struct address other;
    struct host *host;

    if (!may_start_lazily(db, guest)) return SDB_END;
    if (sdb__file_lock_set(fd, F_WRLCK, LOCKS_LAZY, guest->member.id) != 0 ||
        !sdb__hold_take(db->file) || sdb__seat_find(fd, 0, &other)) {
        sdb__file_lock_vacate(fd);
        return SDB_END;
    }
    TRY(sdb__host_new(db, &db->host));
    host = db->host;
    host->fd = fd;
    host->member = &guest->member;
    host->standby = guest;
    host->may_own = true;
    host->is_reader = true;
    host->has_place = true;
    host->file_stamp = sdb__file_stamp(fd);
    host->current_until_ns = now_ns + READER_LEASE_NS;
    sdb__file_lock_show_pid(fd, F_RDLCK);
    return SDB_OK;
}

bool sdb__share_is_lazy_reader(const sdb_db *db)
{
    return db->host && host_is_lazy_reader(db->host);
}

bool sdb__db_needs_owner(const sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);

    if (db->recovers_in_memory || superblock->log_id || superblock->owes_erasure ||
        sdb__pager_is_lame(db->pager) || db->expiring || db->unfreed || db->prepared.count ||
        db->replication_keyspace)
        return true;
    for (size_t i = 0; i < db->keyspace_count; i++)
        if (db->keyspaces[i]->lsm) return true;
    return false;
}

/* ---- holding the file while it is read ---------------------------------------------------- */

void sdb__lazy_release_file(struct host *host)
{
    struct stat about;

    assert(host->is_reader && !host->reads);
    if (fstat(host->fd, &about) != 0) return; /* it keeps its hold, as other readers do */
    host->held_bytes = (uint64_t)about.st_size;
    sdb__hold_release(host->fd);
}

/* The engine must never write, so it gets the lease of an owner that was deposed. */
static void revoke_locked(struct host *host)
{
    struct write_lease *lease = &host->db->io->lease;

    ASSERT_HELD(&host->lazy_mutex);
    host->has_seen_writer = true;
    if (!host_is_lazy_reader(host) || lease->state) return;
    sdb__guest_continue_version(host->standby, sdb__snapshot_visible(host->db), 0);
    lease->tag = 1;
    lease->file = host->db->file;
    lease->state = &host->revoked_lease;
}

void sdb__lazy_revoke(struct host *host)
{
    (void)pthread_mutex_lock(&host->lazy_mutex);
    revoke_locked(host);
    (void)pthread_mutex_unlock(&host->lazy_mutex);
}

bool sdb__lazy_hold_file(struct host *host)
{
    if (!host->held_bytes || !host->is_reader || host->db->guest) return false;
    (void)pthread_mutex_lock(&host->lazy_mutex);
    if (host->reads++ == 0 && !MUTANT(lazy_reader_holds_nothing) &&
        !sdb__hold_widen(host->fd, host->held_bytes))
        revoke_locked(host);
    (void)pthread_mutex_unlock(&host->lazy_mutex);
    return true;
}

/* No checksum tells a mapped reader of reused blocks, so the handle must not give up its place. */
bool sdb__share_count_mapped_read(sdb_db *db)
{
    if (db->guest || !pager_mmap_limit(db->pager) || MUTANT(mapped_read_not_counted)) return false;
    (void)pthread_mutex_lock(&db->host->lazy_mutex);
    const bool is_counted = !db->host->held_bytes || !db->host->is_reader;

    db->host->reads += is_counted;
    (void)pthread_mutex_unlock(&db->host->lazy_mutex);
    return is_counted;
}

bool sdb__share_begin_read(sdb_db *db)
{
    const bool holds_file = sdb__lazy_hold_file(db->host);

    (void)sdb__share_observe(db);
    return holds_file || sdb__share_count_mapped_read(db);
}

void sdb__share_end_read(sdb_db *db)
{
    struct host *host = db->host;

    (void)pthread_mutex_lock(&host->lazy_mutex);
    assert(host->reads > 0);
    if (--host->reads == 0 && host->held_bytes && host->is_reader &&
        !MUTANT(idle_lazy_reader_holds_file))
        sdb__hold_release(host->fd);
    (void)pthread_mutex_unlock(&host->lazy_mutex);
}

/* ---- promotion ---------------------------------------------------------------------------- */

uint64_t sdb__lazy_counter(sdb_keyspace *keyspace, unsigned which, enum counter_op op, uint64_t a)
{
    struct host *host = keyspace->db->host;
    uint64_t before;

    (void)pthread_mutex_lock(&host->lazy_mutex);
    before = sdb__keyspace_counter(keyspace, which, op, a, 0);
    (void)pthread_mutex_unlock(&host->lazy_mutex);
    return before;
}

/* Data models have raised them to what is stored, and from now on those on the board count. */
static void move_counters_to_board(sdb_db *db)
{
    ASSERT_HELD(&db->host->lazy_mutex);
    for (sdb_keyspace *k = NULL; (k = sdb__keyspace_hold_next(db, k, NULL)) != NULL;)
        for (unsigned i = 0; i < KEYSPACE_COUNTERS; i++)
            if (k->state->counters[i] && !MUTANT(lazy_counters_forgotten))
                (void)sdb__keyspace_counter(k, i, COUNTER_RAISE, k->state->counters[i], 0);
}

static bool is_file_unchanged(const struct host *host)
{
    struct stat about;

    if (fstat(host->fd, &about) == 0 && (uint64_t)about.st_size < host->held_bytes) return false;
    return sdb__file_stamp(host->fd) == host->file_stamp || MUTANT(outdated_lazy_reader_promoted);
}

/*
 * Returns 0, EAGAIN, or why the file cannot be shared. A board or a log of an earlier owner needs
 * a full open. If the file has been moved, those at its old path belong to another database.
 * That open also reports why the page map cannot be loaded.
 */
static int take_ownership(struct host *host)
{
    sdb_db *db = host->db;
    const bool has_path = sdb__io_is_same_file(db->file, db->real_path);
    int error = sdb__host_take_seat(host);

    if (!error && (host_board(host) || !is_file_unchanged(host) ||
                   (has_path && sdb__log_folders_exist(db->io, db->real_path) != SDB_NOTFOUND)))
        error = EAGAIN;
    if (!error && sdb__pager_load_map(db->pager) != SDB_OK) error = EAGAIN;
    if (!error) error = sdb__host_take_lease(host, has_path ? db->real_path : NULL);
    if (!error) return 0;
    sdb__seat_release(host->fd);
    sdb__listener_remove(host);
    return error;
}

/* As at an open (share_open.c), a handle that cannot share the file takes it for itself. */
static bool take_unshared(struct host *host)
{
    if (sdb__db_lock_file(host->db) != SDB_OK || !is_file_unchanged(host) ||
        sdb__pager_load_map(host->db->pager) != SDB_OK)
        return false;
    host->has_place = false;
    sdb__pager_watch_file(host->db->pager);
    return true;
}

static bool promote(struct host *host)
{
    const int error = take_ownership(host);
    sdb_db *db = host->db;

    ASSERT_HELD(&host->lazy_mutex);
    if (error) return error != EAGAIN && error != ENOTRECOVERABLE && take_unshared(host);
    sdb__hold_end(host->fd);
    sdb__file_lock_show_pid(host->fd, F_WRLCK);
    sdb__pager_update_floor(db->pager);
    sdb__pager_watch_file(db->pager);
    sdb__share_loaded(db);
    sdb__share_recovered(db);
    move_counters_to_board(db);
    sdb__host_end_opening(host);
    return true;
}

static void promote_or_revoke(struct host *host)
{
    sdb__status_aside_begin(); /* a guest's next call reports any failure */
    (void)pthread_mutex_lock(&host->lazy_mutex);
    if (host->is_reader && !host_is_deposed(host) && promote(host)) host->is_reader = false;
    else revoke_locked(host);
    (void)pthread_mutex_unlock(&host->lazy_mutex);
    sdb__status_aside_end();
}

/* The next call then finds an owner, or takes over. Open transactions keep their reader. */
static void leave_reader(struct guest *guest)
{
    (void)pthread_mutex_lock(&guest->connect_mutex);
    if (guest->hosted && guest->hosted->host->held_bytes)
        sdb__guest_disconnect(guest, guest->epoch);
    guest->db->host->is_lazy = false;
    (void)pthread_mutex_unlock(&guest->connect_mutex);
}

void sdb__share_end_laziness(sdb_db *db)
{
    struct host *host = db->host;

    if (!host || !host->is_lazy || db->dead) return;
    if (!sdb__share_observe(db)) promote_or_revoke(host);
    if (host->is_reader) leave_reader(host->standby);
    else host->is_lazy = false;
    (void)sdb__share_observe(db);
}

sdb_status sdb__share_need_board(sdb_db *db)
{
    if (!db->host || !db->host->may_own) return SDB_OK;
    sdb__share_end_laziness(db);
    if (!db->host->is_reader || host_board(db->host)) return SDB_OK;
    return db->guest ? sdb__guest_connect(db->guest) : sdb__share_fail_deposed(db);
}
