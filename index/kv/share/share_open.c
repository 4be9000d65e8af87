/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_open.c: whether a handle becomes the owner, a guest or a reader.
 *
 * A candidate takes the lowest free seat, and then looks at the others. It is the owner if they are
 * all deposed. Of two candidates, at least one sees the other and gives up.
 *
 * A reader is a read-only handle that found no owner. It opens the file itself, under a hold, and
 * has no guests. It takes the hold and then looks for an owner, and an owner does the opposite.
 * A lazy handle begins as a reader too (share_lazy.c).
 */
#include <errno.h>
#include <fcntl.h>
#include <sdb/share.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/temporary_file.h"
#include "index/kv/core/log_shipper.h"
#include "index/kv/core/unlock.h"
#include "index/kv/core/replace_lock.h"
#include "index/kv/share/share_guest.h"

enum { SCRATCH_CACHE_BYTES = 1024 * 1024, PAUSE_NS = 500000, ELECTIONS_MAX = 200 };

/* Set while a guest that takes over opens its engine. */
static _Thread_local struct guest *opening_guest;
/* Set while a shipper takes the file back. */
static _Thread_local bool deposes_owner;
/* The owner that a reader has given up on, while its open starts again to replay the log. */
static _Thread_local uint64_t silent_owner;

/* ---- becoming a guest --------------------------------------------------------------------- */

/* A guest that cannot create a temporary file spills to memory. */
static sdb_status open_scratch_file(struct guest *guest)
{
    const sdb_db *db = guest->db;

    if (!db->readonly) { /* else it spills nothing */
        TRY(sdb__io_new(SDB_BACKEND_POSIX, db->allocator, &guest->scratch_io));
        if (sdb__io_open_temporary(guest->scratch_io, &guest->scratch_file)) return SDB_OK;
        sdb__io_free(guest->scratch_io);
        guest->scratch_io = NULL;
    }
    TRY(sdb__io_new_memory(db->allocator, &guest->scratch_io));
    return sdb__io_open(guest->scratch_io, "spill", IO_OPEN_WRITE | IO_OPEN_CREATE,
                        &guest->scratch_file);
}

/* Large write sets and sorts go to the free space of a pager, as they do in the owner. */
sdb_status sdb__guest_open_scratch(struct guest *guest, struct pager **out_pager)
{
    const uint32_t page_size = guest->db->options.page_size;
    const struct superblock first = {.page_size = page_size};
    struct pager_options options = {.cache_bytes = SCRATCH_CACHE_BYTES};
    sdb_db *db = guest->db;

    if (page_size < PAGE_SIZE_LEAST || page_size > PAGE_SIZE_MOST || (page_size & (page_size - 1)))
        return sdb__wire_fail();
    TRY(open_scratch_file(guest));
    if (db->options.encryption_key && !MUTANT(guest_spills_plain_text))
        TRY(sdb__io_set_cipher(guest->scratch_file, db->options.encryption_key, NULL));
    options.io = guest->scratch_io;
    options.file = guest->scratch_file;
    options.allocator = db->allocator;
    return sdb__pager_create(&options, &first, out_pager);
}

/* SDB_END if the owner has changed meanwhile. */
static sdb_status open_bypassing(struct guest *guest, uint32_t *out_page_size)
{
    const sdb_status status = sdb__guest_host_itself(guest);

    if (status != SDB_OK) return status == SDB_EXISTS ? SDB_END : status;
    *out_page_size = sdb__pager_page_size(guest->hosted->pager);
    return SDB_OK;
}

/* SDB_END if there is no owner. */
static sdb_status become_guest(sdb_db *db, struct guest *guest)
{
    struct welcome welcome;
    sdb_status status;

    if (guest->db != db) return SDB_EXISTS;
    status = sdb__guest_find_owner(guest, &welcome);
    if (status == SDB_END && sdb__guest_must_bypass(guest))
        status = open_bypassing(guest, &welcome.page_size);
    TRY(status);
    db->guest = guest;
    sdb__guest_note_history(guest);
    if (db->options.flags & SDB_OPEN_MUST_MAKE)
        return FAIL(SDB_EXISTS, "%s already exists", db->path);
    TRY(sdb__db_unlock(db, false));
    db->options.page_size = welcome.page_size;
    TRY(sdb__guest_open_scratch(guest, &db->pager));
    return sdb__guest_refresh(db);
}

/* ---- becoming the owner or a reader ------------------------------------------------------- */

static void drop_host(sdb_db *db)
{
    struct host *host = db->host;

    sdb__host_shut(host);
    sdb__host_vacate(host); /* first, so that a seat never names a socket that is gone */
    sdb__listener_remove(host);
    db->io->lease = (struct write_lease){.tag = 0};
    sdb__host_free(host);
    db->host = NULL;
}

static uint32_t traits_of(const sdb_db *db)
{
    return (db->archive ? SEAT_ARCHIVES : 0U) | (db->shipper ? SEAT_SHIPS : 0U) |
           (db->options.merge_operator_count ? SEAT_MERGES : 0U) |
           (db->options.encryption_key ? SEAT_ENCRYPTS : 0U);
}

int sdb__host_take_seat(struct host *host)
{
    struct address *own = &host->address, other;
    int error = sdb__listener_add(host, &own->token);

    if (error) return error == EAGAIN ? ENOMEM : error;
    while ((error = sdb__seat_take(host->fd, own->seat, own->token)) == EAGAIN)
        if (sdb__board_find_owner(host->member, host->fd, &other) || ++own->seat == SEATS_MAX)
            return EAGAIN;
    if (error) return error;
    sdb__board_find(host->member, host->db->real_path);
    return sdb__board_find_owner(host->member, host->fd, &other) ? EAGAIN : 0;
}

int sdb__host_take_lease(struct host *host, const char *path)
{
    const uint32_t tag = (uint32_t)host->catalog_base | 1;
    const struct address *own = &host->address;
    sdb_db *db = host->db;
    struct stat about;
    int error;

    if (fstat(host->fd, &about) != 0) return errno;
    host->has_had_guests = host_board(host) != NULL; /* those of an earlier owner */
    error = host_board(host) ? 0 : sdb__board_create(host->member, path);
    if (error) return error;
    host->board = host_board(host);
    /* One section stays open while the engine is being opened. The token is set last. */
    host->board->seats[own->seat].lease.gate = (uint64_t)tag << LEASE_TAG_SHIFT | 1;
    host->board->seats[own->seat].has_role = false;
    host->board->seats[own->seat].shown = 0;
    host->board->seats[own->seat].traits = traits_of(db);
    host->board->seats[own->seat].token = own->token;
    host->commits = &host->board->commits;
    db->io->lease.tag = tag;
    db->io->lease.file = db->file;
    db->io->lease.follows_revoked = host->board->has_deposed;
    db->io->lease.state = &host->board->seats[own->seat].lease;
    db->io->lease.state->limit = (uint64_t)about.st_size;
    if (sdb__hold_longest(host->fd)) sdb__clock_sleep_ns(2 * (uint64_t)READER_LEASE_NS);
    return 0;
}

/* These two return 0, EAGAIN if another handle is in the way, or why the file cannot be shared. */
static int become_owner(struct host *host)
{
    const int error = sdb__host_take_seat(host);

    return error ? error : sdb__host_take_lease(host, host->db->real_path);
}

static int become_reader(struct host *host)
{
    struct address owner;

    if (!sdb__hold_take(host->db->file)) return errno == EACCES ? EAGAIN : errno;
    host->file_stamp = sdb__file_stamp(host->fd);
    if (sdb__board_find_owner(host->member, host->fd, &owner)) {
        if (!host_board(host)) host->member->silent_token = 0;
        if (owner.token != host->member->silent_token) return EAGAIN;
        host->ignored_token = silent_owner = owner.token;
        host->ignored_progress = board_progress(host_board(host));
        host->ignored_seat = &host_board(host)->seats[owner.seat];
        host->ignored_shown = host->ignored_seat->shown;
    }
    host->has_had_guests = host_board(host) != NULL;
    host->is_reader = true;
    return 0;
}

/* Recovery removes the log, so a successor without an archive folder would leave a gap there. */
static sdb_status check_succession(const sdb_db *db, const struct member *member)
{
    const uint32_t failed_archiver = SEAT_HAS_FAILED | SEAT_ARCHIVES;
    struct address other;

    if (db->readonly || db->archive || MUTANT(failed_owners_archive_ignored)) return SDB_OK;
    for (unsigned seat = 0; sdb__seat_find(member->fd, seat, &other); seat = other.seat + 1)
        if (sdb__board_is_deposed(member, &other) &&
            (member->board->seats[other.seat].traits & (failed_archiver | SEAT_SHIPS)) ==
                failed_archiver)
            return FAIL(SDB_IO, "the process that owned %s has failed, and its log must still be "
                        "archived: restart it, or open the file read-only or with the same archive "
                        "folder", db->path);
    return SDB_OK;
}

/*
 * SDB_END if another handle was first. Where there are no sockets, threads or locks to be had, the
 * handle opens the file as one that does not share it, and later openers are told so. A guest that
 * takes over fails instead, because it would lock the other guests out for good.
 */
static sdb_status become_host(sdb_db *db, struct guest *guest)
{
    const int fd = posix_fd(db->file);
    const short lock_type = db->readonly ? F_RDLCK : F_WRLCK;
    int error;

    TRY(check_succession(db, &guest->member));
    TRY(sdb__host_new(db, &db->host));
    db->host->fd = fd;
    db->host->member = &guest->member;
    db->host->standby = guest->db == db ? guest : NULL;
    error = db->readonly ? become_reader(db->host) : become_owner(db->host);
    if (!error) {
        sdb__file_lock_show_pid(fd, lock_type);
        db->host->has_place = true;
        if (guest->member.board) sdb__expiry_clock_share(&db->expiry, &guest->member.expiry);
        return sdb__share_archive_for_shipper(db);
    }
    sdb__file_lock_vacate(fd);
    if (error == ENOMEM && guest->db != db)
        return FAIL(SDB_NOMEM, "cannot take over %s: no memory or thread is left", db->path);
    if (error == ENOTRECOVERABLE) return sdb__posix_fail("lock", db->path, error);
    if (error != EAGAIN)
        return guest->db == db ? sdb__db_lock_file(db) : sdb__posix_fail("share", db->path, error);
    drop_host(db);
    if (sdb__file_lock_is_foreign(fd, lock_type)) TRY(sdb__db_lock_file(db)); /* names the holder */
    sdb__file_lock_vacate(fd);
    return SDB_END;
}

static sdb_status find_role(sdb_db *db, struct guest *guest)
{
    struct address owner;

    for (unsigned lost = 0; lost < ELECTIONS_MAX; lost++) {
        sdb_status status = SDB_END;

        sdb__board_find(&guest->member, db->real_path);
        if (sdb__guest_sees_owner(guest, &owner)) {
            if (!deposes_owner) status = become_guest(db, guest);
            else (void)sdb__board_depose(&guest->member, &owner);
        }
        if (status == SDB_END) status = become_host(db, guest);
        if (status != SDB_END) return status;
        if (!deposes_owner && sdb__guest_sees_owner(guest, &owner)) lost = 0;
        else sdb__clock_sleep_ns(PAUSE_NS + sdb__random_seed() % PAUSE_NS);
    }
    return FAIL(SDB_BUSY, "%s is locked by another program, or by %d stopped processes", db->path,
                SEATS_MAX);
}

/* find_role for SDB_OPEN_BECOME_OWNER. A guest that takes over first is deposed in turn. */
static sdb_status take_over_file(sdb_db *db, struct guest *guest)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + SDB_SHARE_TIMEOUT_MS * SDB_MS_NS;
    struct address owner;

    if (db->options.flags & (SDB_OPEN_READONLY | SDB_OPEN_MUST_MAKE))
        return FAIL(SDB_INVALID, "cannot take over %s as a read-only or new database", db->path);
    do {
        sdb_status status = SDB_OK;

        sdb__board_find(&guest->member, db->real_path);
        if (sdb__guest_sees_owner(guest, &owner)) {
            TRY(sdb__db_unlock(db, false)); /* a wrong key must not disturb the owner */
            status = sdb__board_take_over(&guest->member, &owner, traits_of(db));
        }
        if (status == SDB_OK) status = become_host(db, guest);
        if (status != SDB_END) return status;
        sdb__clock_sleep_ns(sdb__random_seed() % PAUSE_NS);
    } while (sdb__clock_now_ns() < deadline_ns);
    return FAIL(SDB_BUSY, "cannot take over %s: its owner has been writing for %u ms, runs another "
                "version, or has lost its -sdbshm file", db->path, SDB_SHARE_TIMEOUT_MS);
}

sdb_status sdb__share_join(sdb_db *db)
{
    struct guest *guest = opening_guest;
    struct stat about;
    sdb_status status;

    if (!sdb__io_is_native(db->io)) return sdb__db_lock_file(db);
    TRY(sdb__replace_mark_open(db));
    if (fstat(posix_fd(db->file), &about) != 0) return sdb__posix_fail("examine", db->path, errno);
    db->device = (uint64_t)about.st_dev;
    db->inode = about.st_ino;
    if (guest)
        return guest->db->device == db->device && guest->db->inode == db->inode
                   ? find_role(db, guest) : SDB_EXISTS;
    TRY(sdb__guest_new(db, &guest));
    if (db->readonly) guest->member.silent_token = silent_owner;
    silent_owner = 0;
    status = about.st_size > 0 ? sdb__lazy_join(db, guest) : SDB_END;
    if (status == SDB_END)
        status = db->options.flags & SDB_OPEN_BECOME_OWNER ? take_over_file(db, guest)
                                                          : find_role(db, guest);
    if (!db->guest && !db->host) sdb__guest_free(guest);
    return status;
}

static sdb_options engine_options(const sdb_db *handle)
{
    sdb_options options = handle->options;

    options.flags &= SDB_OPEN_READONLY | SDB_OPEN_NO_THREADS | SDB_OPEN_KEEP_SPACE |
                     SDB_OPEN_SQLITE_NAMES | SDB_OPEN_REPLICATE_APPENDS;
    options.flags |= SDB_OPEN_SHARED | SDB_OPEN_MUST_EXIST | SDB_OPEN_EMPTY_OK;
    options.progress = NULL;
    return options;
}

static sdb_status open_hosted(struct guest *guest, const char *path, bool only_reads)
{
    sdb_options options = engine_options(guest->db);
    sdb_status status;

    if (only_reads) options.flags |= SDB_OPEN_READONLY;
    /* A shipper's folder is not an archive for the file to remember (share_shipping.c). */
    if (guest->db->shipper) options.archive_folder = NULL;
    opening_guest = guest;
    status = sdb_open(path, &options, &guest->hosted);
    opening_guest = NULL;
    return status;
}

/* A guest with a board may have snapshots on it, and other guests that wait for an owner. */
sdb_status sdb__guest_open_engine(struct guest *guest, const char *path)
{
    const struct host *first = guest->db->host;

    if (first && first->is_lazy && !guest->member.board) {
        TRY(open_hosted(guest, path, true));
        if (!guest->member.board && !sdb__db_needs_owner(guest->hosted)) {
            sdb__lazy_release_file(guest->hosted->host);
            if (guest->hosted->host->held_bytes) return SDB_OK;
        }
        ASIDE(sdb_close(guest->hosted));
        guest->hosted = NULL;
    }
    return open_hosted(guest, path, sdb__guest_must_bypass(guest));
}

sdb_status sdb__share_open_deposing(const sdb_db *like, sdb_db **out_engine)
{
    const sdb_options options = engine_options(like);
    sdb_status status;

    deposes_owner = true;
    status = sdb__db_open_shipped(like->real_path, &options, like->shipper, out_engine);
    deposes_owner = false;
    return status;
}

bool sdb__share_was_overtaken(const sdb_db *db)
{
    return db->host && db->host->is_reader && !db->host->may_own &&
           sdb__file_stamp(db->host->fd) != db->host->file_stamp;
}

bool sdb__share_may_be_deposed(const sdb_db *db)
{
    return db->host->board && !db->recovers_in_memory && sdb__os_is_local_file(db->host->fd);
}

void sdb__host_end_opening(struct host *host)
{
    sdb_db *db = host->db;

    /* A shipper removes the pin itself (shipping_owner.h). */
    if (db->shipper || !sdb__share_may_be_deposed(db)) sdb__write_lease_pin(&db->io->lease);
    sdb__write_lease_leave(&db->io->lease); /* the section of the open */
}

void sdb__share_ready(sdb_db *db)
{
    struct host *host = db->host;

    if (!host) return;
    if (host->standby) sdb__guest_note_history(host->standby);
    host->is_lazy = host->may_own;
    if (host->may_own) {
        sdb__lazy_release_file(host);
    } else if (host->is_reader) {
        sdb__hold_narrow(db->file);
        host->member->silent_token = silent_owner = 0; /* next time it is asked again */
    }
    sdb__host_end_opening(host);
    sdb__host_set_state(host, HOST_READY);
}

void sdb__share_stop(sdb_db *db)
{
    if (db->host) sdb__host_shut(db->host);
}

void sdb__share_done(sdb_db *db)
{
    struct guest *guest = db->host ? db->host->standby : db->guest;

    if (db->host) drop_host(db);
    if (guest) sdb__guest_free(guest);
    db->guest = NULL;
}
