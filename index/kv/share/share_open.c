/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_open.c: whether a handle becomes the owner, a guest or a reader.
 *
 * A reader is a read-only handle that found no owner. It opens the file under the engine's shared
 * lock, and has no guests. When a writer asks, it yields as soon as it has no open transaction: it
 * unlocks the file and becomes a guest. A reader publishes itself and then looks for an owner, and
 * an owner does the opposite, so at least one of them sees the other.
 */
#include <errno.h>
#include <fcntl.h>
#include <sdb/share.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "index/kv/share/share_guest.h"

enum { SCRATCH_CACHE_BYTES = 1024 * 1024, PAUSE_NS = 500000, ELECTIONS_MAX = 200 };

/* ---- becoming a guest --------------------------------------------------------------------- */

/* Opens a file that has no name, and that only this user could have opened while it had one. */
static sdb_status open_temporary(struct guest *guest, const char *folder)
{
    char path[PATH_MAX];
    sdb_status status;
    int fd;

    if (!folder || folder[0] != '/' ||
        snprintf(path, sizeof path, "%s/sdb-spill-XXXXXX", folder) >= (int)sizeof path)
        return SDB_NOTFOUND;
    fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0) return SDB_NOTFOUND;
    (void)close(fd);
    status = sdb__io_open(guest->scratch_io, path, IO_OPEN_WRITE, &guest->scratch_file);
    (void)unlink(path);
    return status;
}

/* A guest that cannot write any of these folders spills to memory. */
static sdb_status open_scratch_file(struct guest *guest)
{
    const char *const folders[] = {secure_getenv("TMPDIR"), "/var/tmp", "/tmp"};
    const sdb_db *db = guest->db;

    if (!db->readonly) { /* else it spills nothing */
        TRY(sdb__io_new(SDB_BACKEND_POSIX, db->allocator, &guest->scratch_io));
        for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
            if (open_temporary(guest, folders[i]) == SDB_OK) return SDB_OK;
        sdb__io_free(guest->scratch_io);
        guest->scratch_io = NULL;
    }
    TRY(sdb__io_new_memory(db->allocator, &guest->scratch_io));
    return sdb__io_open(guest->scratch_io, "spill", IO_OPEN_WRITE | IO_OPEN_CREATE,
                        &guest->scratch_file);
}

/* Large write sets and sorts go to the free space of db->pager, as they do in the owner. */
static sdb_status open_scratch(struct guest *guest, uint32_t page_size)
{
    const struct superblock first = {.page_size = page_size};
    struct pager_options options = {.cache_bytes = SCRATCH_CACHE_BYTES};
    sdb_db *db = guest->db;

    if (page_size < PAGE_SIZE_LEAST || page_size > PAGE_SIZE_MOST || (page_size & (page_size - 1)))
        return sdb__wire_fail();
    db->options.page_size = page_size;
    TRY(open_scratch_file(guest));
    options.io = guest->scratch_io;
    options.file = guest->scratch_file;
    options.allocator = db->allocator;
    return sdb__pager_create(&options, &first, &db->pager);
}

/* SDB_END if the owner has gone meanwhile. */
static sdb_status become_guest(sdb_db *db)
{
    struct welcome welcome;
    struct guest *guest;
    sdb_status status;

    if (db->options.flags & OPEN_FOR_GUEST) return SDB_EXISTS;
    TRY(sdb__guest_new(db, &guest));
    status = sdb__guest_find_owner(guest, &welcome);
    if (status != SDB_OK) {
        sdb__guest_free(guest);
        return status;
    }
    db->guest = guest;
    if (db->options.flags & SDB_OPEN_MUST_MAKE)
        return FAIL(SDB_EXISTS, "%s already exists", db->path);
    TRY(open_scratch(guest, welcome.page_size));
    return sdb__guest_refresh(db);
}

/* ---- becoming the owner or a reader ------------------------------------------------------- */

static void drop_host(sdb_db *db)
{
    struct host *host = db->host;

    sdb__host_set_state(host, HOST_CLOSED);
    sdb__host_dismiss(host);
    if (host->fd >= 0) { /* the lock goes first, so that it never names a socket that is gone */
        sdb__rendezvous_release(host->fd);
        sdb__listener_remove(host);
    }
    if (host->standby) sdb__guest_free(host->standby);
    sdb__host_free(host);
    db->host = NULL;
}

/* Asks readers to unlock the file until they all have. */
static sdb_status evict_readers(const struct host *host)
{
    const struct hello hello = {.version = PROTOCOL_VERSION, .kind = HELLO_YIELD,
                                .device = host->device, .inode = host->inode};
    const uint64_t deadline_ns = sdb__clock_now_ns() + SDB_SHARE_TIMEOUT_MS * SDB_MS_NS;
    uint64_t token, asked = UINT64_MAX;
    pid_t pid = 0;

    while (sdb__rendezvous_find_reader(host->fd, &token)) {
        if (sdb__clock_now_ns() > deadline_ns)
            return FAIL(SDB_BUSY, "process %ld opened %s read-only before any writer, and is "
                        "stopped or still has a transaction open", (long)pid, host->db->path);
        if (token == asked) sdb__clock_sleep_ns(PAUSE_NS);
        asked = token;
        (void)sdb__share_knock(token, &hello, -1, CHANNEL_SLICE_MS, &pid);
    }
    return SDB_OK;
}

/* Returns 0, EAGAIN if there is an owner, or the reason why the file cannot be shared. */
static int publish(struct host *host, int fd)
{
    struct address owner;
    uint64_t token;
    int error = sdb__listener_add(host, &token);

    if (error) return error == EAGAIN ? ENOMEM : error;
    host->fd = fd;
    if (!host->db->readonly) return sdb__rendezvous_claim(fd, token);
    error = sdb__rendezvous_add_reader(fd, token);
    return !error && sdb__rendezvous_find_owner(fd, &owner) ? EAGAIN : error;
}

/*
 * SDB_END if another handle was first. Where there are no sockets, threads or locks to be had, the
 * handle opens the file as one that does not share it, and later openers are told so.
 */
static sdb_status become_host(sdb_db *db, int fd)
{
    const bool is_hidden = db->options.flags & OPEN_FOR_GUEST;
    int error;

    TRY(sdb__host_new(db, &db->host));
    db->host->device = db->device;
    db->host->inode = db->inode;
    if (db->readonly && !is_hidden) TRY(sdb__guest_new(db, &db->host->standby));
    error = publish(db->host, fd);
    if (error == EAGAIN) {
        drop_host(db);
        return SDB_END;
    }
    if (error || db->readonly) return SDB_OK;
    atomic_store(&db->host->is_owner, true);
    return evict_readers(db->host);
}

sdb_status sdb__share_join(sdb_db *db)
{
    struct address owner;
    struct stat about;
    int fd;

    if (!sdb__io_is_native(db->io)) return SDB_OK;
    fd = posix_fd(db->file);
    if (fstat(fd, &about) != 0) return sdb__posix_fail("examine", db->path, errno);
    db->device = about.st_dev;
    db->inode = about.st_ino;
    for (unsigned lost = 0; lost < ELECTIONS_MAX;) {
        sdb_status status = sdb__rendezvous_find_owner(fd, &owner) ? become_guest(db) : SDB_END;

        if (status == SDB_END) status = become_host(db, fd);
        if (status != SDB_END) return status;
        if (sdb__rendezvous_find_owner(fd, &owner)) continue;
        lost++;
        sdb__clock_sleep_ns(PAUSE_NS);
    }
    return FAIL(SDB_BUSY, "%s is locked by another program", db->path);
}

void sdb__share_ready(sdb_db *db)
{
    if (db->host) sdb__host_set_state(db->host, HOST_READY);
}

void sdb__share_done(sdb_db *db)
{
    if (db->host) drop_host(db); /* first: a reader may become a guest until then */
    if (db->guest) sdb__guest_free(db->guest);
    db->guest = NULL;
}

/* ---- a reader yields ---------------------------------------------------------------------- */

void sdb__host_yield(struct host *host)
{
    sdb_db *db = host->db;
    bool is_idle;

    (void)pthread_mutex_lock(&host->mutex);
    is_idle = atomic_load(&host->state) == HOST_READY && db->readonly && !host->running;
    for (const struct session *s = host->sessions; s; s = s->next) is_idle &= !s->pins;
    (void)pthread_mutex_lock(&db->snapshot_lock);
    is_idle = is_idle && !db->transaction_count && !db->opened;
    if (is_idle) {
        atomic_store(&host->state, HOST_CLOSED);
        db->guest = host->standby;
        host->standby = NULL;
        sdb__rendezvous_release(posix_fd(db->file));
    }
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    (void)pthread_mutex_unlock(&host->mutex);
}

bool sdb__share_stay_local(sdb_db *db)
{
    bool is_local;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    is_local = !db->guest;
    if (is_local) db_enter(db);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return is_local;
}
