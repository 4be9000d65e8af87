/* SPDX-License-Identifier: Apache-2.0 */
/* share_board.c: mapping the board, and the owners that it lists. See share_board.h. */
#include "engine/base/status.h"
#include "index/kv/share/share_board.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/io/backend.h"
#include "engine/platform/os.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/share/share_host.h"

void sdb__sidecar_path(const char *path, unsigned which, char out[PATH_MAX])
{
    static const char suffixes[][6] = {"undo0", "undo1", "shm", "sock"};

    if (snprintf(out, PATH_MAX, "%s-sdb%s", path, suffixes[which]) >= PATH_MAX) *out = 0;
}

static struct posix_name sidecar_name(const struct member *member, const char *path,
                                      unsigned which, char room[PATH_MAX])
{
    sdb__sidecar_path(path, which, room);
    return sdb__posix_name(member->db->io, room);
}

static void remove_sidecars(const struct member *member, const char *path)
{
    char room[PATH_MAX];

    for (unsigned which = 0; which <= SIDECAR_SOCKET; which++) {
        const struct posix_name name = sidecar_name(member, path, which, room);

        (void)unlinkat(name.folder, name.path, 0);
    }
}

static bool is_peer_alive(void *context, uint64_t id)
{
    const struct member *member = context;

    return sdb__file_lock_conflicts(member->fd, F_WRLCK, LOCKS_ALIVE, id);
}

static int map_board(struct member *member, int fd)
{
    struct board *board = member->board;
    int copy, error = 0;

    sdb__fork_block();
    copy = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    board = copy < 0 ? MAP_FAILED
                     : mmap(board, sizeof *board,
                            member->db->readonly ? PROT_READ : PROT_READ | PROT_WRITE,
                            board ? MAP_SHARED | MAP_FIXED : MAP_SHARED, fd, 0);
    if (board == MAP_FAILED) {
        error = errno;
    } else if (member->board) {
        (void)sdb__os_replace_descriptor(copy, member->file.fd);
    } else {
        sdb__descriptor_adopt(&member->file, copy);
        member->expiry = (struct expiry_peer){&board->expiry, member->db->readonly ? 0 : member->id,
                                              is_peer_alive, member};
        member->board = board;
        copy = -1;
    }
    if (copy >= 0) (void)close(copy);
    sdb__fork_unblock();
    if (!error) sdb__expiry_clock_share(&member->db->expiry, &member->expiry);
    return error;
}

int sdb__board_adopt(struct member *member, int fd)
{
    struct stat about;
    uint64_t head[2]; /* the version and the id */
    int error;

    if (fstat(fd, &about) != 0 || about.st_size != sizeof(struct board) ||
        pread(fd, head, sizeof head, 0) != sizeof head || head[0] != BOARD_VERSION)
        return EPROTO;
    if (member->board && member->board->id == head[1]) return 0;
    error = sdb__file_lock_set(member->fd, F_RDLCK, LOCKS_BOARDS, about.st_ino);
    if (!error) error = map_board(member, fd);
    (void)sdb__file_lock_set(member->fd, F_UNLCK, LOCKS_BOARDS,
                             error ? about.st_ino : member->inode);
    if (!error) member->inode = about.st_ino;
    return error;
}

void sdb__board_find(struct member *member, const char *path)
{
    char room[PATH_MAX];
    const struct posix_name name = sidecar_name(member, path, SIDECAR_BOARD, room);
    const int access = member->db->readonly ? O_RDONLY : O_RDWR;
    const int fd = sdb__fd_open(name.folder, name.path, access | O_NOFOLLOW | O_NONBLOCK, 0);
    struct stat about;

    if (fd < 0) return;
    if (fstat(fd, &about) == 0 &&
        sdb__file_lock_conflicts(member->fd, F_WRLCK, LOCKS_BOARDS, about.st_ino))
        (void)sdb__board_adopt(member, fd);
    (void)close(fd);
}

/* The space is reserved, because a store into a hole of a full disk would raise SIGBUS. */
static int fill_board(struct member *member, int fd)
{
    const uint64_t head[2] = {BOARD_VERSION, sdb__file_lock_token()};
    int error = sdb__os_reserve_for_mapping(fd, sizeof(struct board)) == 0 ? 0 : errno;

    if (!error && pwrite(fd, head, sizeof head, 0) != sizeof head) error = ENOSPC;
    if (!error) error = sdb__board_adopt(member, fd);
    if (!error) member->board->commits = head[1];
    return error;
}

bool sdb__board_has_name(const struct member *member, const char *path)
{
    char room[PATH_MAX];
    const struct posix_name name = sidecar_name(member, path, SIDECAR_BOARD, room);

    return faccessat(name.folder, name.path, F_OK, 0) == 0;
}

static bool create_named_board(struct member *member, const char *path)
{
    char room[PATH_MAX];
    const struct posix_name name = sidecar_name(member, path, SIDECAR_BOARD, room);
    struct descriptor file;
    int error;

    remove_sidecars(member, path);
    if (sdb__posix_create(member->db->io, name, O_RDWR | O_EXCL, &file) != 0) return false;
    error = fill_board(member, file.fd);
    sdb__descriptor_close(&file);
    if (error) remove_sidecars(member, path);
    return !error;
}

int sdb__board_create(struct member *member, const char *path)
{
    int fd, error;

    /* A board that no lock vouches for is left by a crash, or by an owner that lost its locks. */
    if (path && sdb__board_has_name(member, path) && sdb__os_has_foreign_writer(member->fd))
        return ENOTRECOVERABLE;
    if (path && create_named_board(member, path)) return 0;
    fd = sdb__fd_raise(sdb__os_memory_file("sdb-board"));
    if (fd < 0) return errno;
    error = fill_board(member, fd);
    (void)close(fd);
    return error;
}

void sdb__board_leave(struct member *member, const char *path)
{
    char room[PATH_MAX];
    struct posix_name name;
    struct stat about;
    bool is_last;

    if (!member->board) return;
    sdb__expiry_clock_share(&member->db->expiry, NULL);
    (void)munmap(member->board, sizeof(struct board)); /* Windows deletes no mapped file */
    member->board = NULL;
    name = sidecar_name(member, path, SIDECAR_BOARD, room);
    (void)sdb__file_lock_set(member->fd, F_UNLCK, LOCKS_BOARDS, member->inode);
    /* The write lock keeps a newcomer from adopting a board that is about to lose its name. */
    is_last = member->db->readonly
                  ? !sdb__file_lock_conflicts(member->fd, F_WRLCK, LOCKS_BOARDS, member->inode)
                  : sdb__file_lock_set(member->fd, F_WRLCK, LOCKS_BOARDS, member->inode) == 0;
    if (is_last && fstatat(name.folder, name.path, &about, AT_SYMLINK_NOFOLLOW) == 0 &&
        about.st_ino == member->inode)
        remove_sidecars(member, path);
    (void)sdb__file_lock_set(member->fd, F_UNLCK, LOCKS_BOARDS, member->inode);
    sdb__descriptor_close(&member->file);
}

bool sdb__board_needs_log(sdb_db *db)
{
    if (db->host) return host_board(db->host) && host_board(db->host)->logged > db->last_commit;
    return sdb__board_has_others(db);
}

bool sdb__board_has_others(sdb_db *db)
{
    struct flock lock;

    return sdb__io_is_native(db->io) &&
           sdb__range_lock_find(db, LOCKS_BOARDS, LOCK_NUMBERS, &lock) == SDB_OK &&
           lock.l_type != F_UNLCK && lock.l_start >= LOCKS_BOARDS;
}

/* ---- owners ------------------------------------------------------------------------------- */

/* NULL if the board does not know this owner. */
static struct seat *seat_of(const struct member *member, const struct address *owner)
{
    struct board *board = member->board;

    return board && board->seats[owner->seat].token == owner->token ? &board->seats[owner->seat]
                                                                    : NULL;
}

bool sdb__board_is_deposed(const struct member *member, const struct address *owner)
{
    const struct seat *seat = seat_of(member, owner);

    if (!member->board && member->db->readonly)
        return sdb__file_lock_conflicts(member->fd, F_RDLCK, LOCKS_DEPOSED(owner->seat),
                                        owner->token);
    return seat && !seat->lease.gate;
}

bool sdb__board_find_owner(const struct member *member, int fd, struct address *out)
{
    for (unsigned first = 0; sdb__seat_find(fd, first, out); first = out->seat + 1)
        if (!sdb__board_is_deposed(member, out)) return true;
    return false;
}

bool sdb__board_depose(struct member *member, const struct address *owner)
{
    struct seat *seat = seat_of(member, owner);

    if (!seat || seat->has_role || member->db->readonly || !sdb__os_is_local_file(member->fd))
        return false;
    member->board->has_deposed = true;
    return sdb__write_lease_revoke(&seat->lease);
}

bool sdb__board_give_up_on(struct member *member, const struct address *owner)
{
    const struct seat *seat = seat_of(member, owner);

    if (!seat || !sdb__os_is_local_file(member->fd)) return false;
    if (sdb__board_depose(member, owner)) return true;
    member->silent_has_role = seat->has_role;
    member->silent_token = owner->token;
    return true;
}

static const char *takeover_obstacle(const struct seat *seat, uint32_t traits)
{
    const uint32_t lacking = seat->traits & ~traits;

    if (seat->has_role || seat->traits & SEAT_SHIPS) return "a role in replication";
    if (lacking & SEAT_ARCHIVES) return "an archive folder";
    if (lacking & SEAT_MERGES) return "merge operators";
    return lacking & SEAT_ENCRYPTS ? "an encryption key" : NULL;
}

sdb_status sdb__board_take_over(struct member *member, const struct address *owner, uint32_t traits)
{
    struct seat *seat = seat_of(member, owner);
    const char *obstacle = seat ? takeover_obstacle(seat, traits) : NULL;

    if (obstacle)
        return FAIL(SDB_BUSY, "cannot take over %s: only its owner has %s", member->db->path,
                    obstacle);
    if (!sdb__os_is_local_file(member->fd))
        return FAIL(SDB_BUSY, "cannot take over %s on this type of file system", member->db->path);
    if (!seat) return SDB_END;
    member->board->has_deposed = true;
    return sdb__write_lease_revoke(&seat->lease) ? SDB_OK : SDB_END;
}
