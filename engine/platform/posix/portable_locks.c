/* SPDX-License-Identifier: Apache-2.0 */
/*
 * portable_locks.c: locks that belong to a descriptor, built on POSIX record locks.
 *
 * A record lock belongs to the process. Two descriptors in it never conflict, and closing any
 * descriptor of a file drops all of the process's locks on that file. As in SQLite's os_unix.c, a
 * table of the process makes up for both:
 *
 *   - It has an entry for each range that a descriptor has locked. Conflicts within the process are
 *     found there, and the kernel holds the union of the entries.
 *   - A descriptor that is closed while its file has locks is *parked*: it stays open until the
 *     last lock goes, and the next open of the file reuses it.
 *
 * include/unistd.h sends every close() of sdb here. An operation scans the whole table.
 *
 * The application's own close() still drops the locks. So a writer also *marks* the file with a
 * shared flock(2), which outlasts that. A mark without a write lock keeps new handles out.
 */
#include <stdatomic.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "engine/platform/os_internal.h"

int sdb__os_close(int fd);
int system_close(int fd) __asm__("close");

enum { ENTRIES_FIRST = 256, PARKED = F_UNLCK, MARK_TRIES = 500, MARK_PAUSE_NS = 2000000 };

struct lock_entry {
    dev_t device;
    ino_t inode;
    off_t start, end; /* INT64_MAX: no end */
    int fd;
    short type; /* F_RDLCK, F_WRLCK, or PARKED with an empty range */
};

static pthread_mutex_t table_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct lock_entry *entries; /* in no order; the ranges of a descriptor do not overlap */
static size_t entry_count, entry_capacity;
static _Atomic size_t parked_count;

static bool reserve_entries(size_t more)
{
    const size_t capacity = entry_capacity ? 2 * entry_capacity : ENTRIES_FIRST;
    struct lock_entry *grown;

    if (entry_count + more <= entry_capacity) return true;
    grown = sdb__os_map_private(capacity * sizeof *grown);
    if (grown == MAP_FAILED) return false;
    if (entries) {
        memcpy(grown, entries, entry_count * sizeof *grown);
        (void)munmap(entries, entry_capacity * sizeof *grown);
    }
    entries = grown;
    entry_capacity = capacity;
    return true;
}

static void add_entry(struct lock_entry entry)
{
    entries[entry_count++] = entry;
    if (entry.type == PARKED) parked_count++;
}

static void remove_entry(size_t i)
{
    if (entries[i].type == PARKED) parked_count--;
    entries[i] = entries[--entry_count];
}

static bool has_same_file(const struct lock_entry *a, const struct lock_entry *b)
{
    return a->inode == b->inode && a->device == b->device;
}

static bool overlaps(const struct lock_entry *a, const struct lock_entry *b)
{
    return has_same_file(a, b) && a->start < b->end && b->start < a->end;
}

/* Returns the lowest lock of another descriptor that conflicts with the request, or NULL. */
static const struct lock_entry *find_conflict(const struct lock_entry *request)
{
    const struct lock_entry *lowest = NULL;

    for (size_t i = 0; i < entry_count; i++) {
        const struct lock_entry *e = &entries[i];

        if (e->fd != request->fd && overlaps(e, request) &&
            (e->type == F_WRLCK || request->type == F_WRLCK) &&
            (!lowest || e->start < lowest->start))
            lowest = e;
    }
    return lowest;
}

static bool has_locks(const struct lock_entry *file)
{
    const struct lock_entry all = {file->device, file->inode, 0, INT64_MAX, -1, F_WRLCK};

    return find_conflict(&all) != NULL;
}

static struct flock kernel_range(short type, off_t start, off_t end)
{
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = start,
                          .l_len = end == INT64_MAX ? 0 : end - start};
}

/* Unlocks the parts of a range that no other descriptor has locked. */
static int unlock_in_kernel(struct lock_entry rest)
{
    for (rest.type = F_WRLCK; rest.start < rest.end;) {
        const struct lock_entry *other = find_conflict(&rest);
        const off_t end = other ? other->start : rest.end;
        const struct flock gap = kernel_range(F_UNLCK, rest.start, end);

        if (end > rest.start && fcntl(rest.fd, F_SETLK, &gap) != 0) return -1;
        rest.start = other ? other->end : rest.end;
    }
    return 0;
}

/* Cuts a range out of its descriptor's entries, which adds at most one. */
static void forget_range(const struct lock_entry *range)
{
    for (size_t i = entry_count; i-- > 0;) {
        struct lock_entry below = entries[i], above = entries[i];

        if (below.fd != range->fd || !overlaps(&below, range)) continue;
        remove_entry(i);
        below.end = range->start;
        above.start = range->end;
        if (below.start < below.end) add_entry(below);
        if (above.start < above.end) add_entry(above);
    }
}

static void close_parked(const struct lock_entry *file)
{
    if (!parked_count || has_locks(file)) return;
    for (size_t i = entry_count; i-- > 0;) {
        if (!has_same_file(&entries[i], file)) continue;
        (void)system_close(entries[i].fd);
        remove_entry(i);
    }
}

static int set_lock(const struct lock_entry *request)
{
    const struct flock range = kernel_range(request->type, request->start, request->end);
    const bool unlocks = request->type == F_UNLCK;

    if (!unlocks && find_conflict(request)) return os_fail(EAGAIN);
    if (!reserve_entries(2)) return os_fail(ENOLCK);
    if ((unlocks ? unlock_in_kernel(*request) : fcntl(request->fd, F_SETLK, &range)) != 0)
        return -1;
    forget_range(request);
    if (unlocks) close_parked(request);
    else add_entry(*request);
    return 0;
}

static bool describe_request(int fd, const struct flock *range, struct lock_entry *out)
{
    const bool has_end = range->l_len && range->l_len < INT64_MAX - range->l_start;
    struct stat about;

    if (fstat(fd, &about) != 0) return false;
    *out = (struct lock_entry){about.st_dev, about.st_ino, range->l_start,
                               has_end ? range->l_start + range->l_len : INT64_MAX, fd,
                               range->l_type};
    return true;
}

int sdb__os_lock(int fd, const struct flock *range)
{
    struct lock_entry request;
    int result;

    if (!describe_request(fd, range, &request)) return -1;
    (void)pthread_mutex_lock(&table_mutex);
    result = set_lock(&request);
    (void)pthread_mutex_unlock(&table_mutex);
    return result;
}

static bool sees_writer(int fd)
{
    struct flock range = kernel_range(F_RDLCK, OS_ACCESS_LOCKS_END / 2, OS_ACCESS_LOCKS_END);

    return sdb__os_lock_find(fd, &range) == 0 && range.l_type != F_UNLCK;
}

/* Waits, because others test the mark too, and that of a dying process outlasts its locks. */
static int check_and_mark(int fd, bool writes)
{
    const struct timespec pause = os_timespec(MARK_PAUSE_NS);

    for (unsigned i = 0; i < MARK_TRIES; i++) {
        if ((sees_writer(fd) || flock(fd, LOCK_EX | LOCK_NB) == 0) &&
            flock(fd, writes ? LOCK_SH | LOCK_NB : LOCK_UN) == 0)
            return 0;
        if (errno != EWOULDBLOCK) return 0; /* a sandbox without flock has only the record locks */
        (void)nanosleep(&pause, NULL);
    }
    return -1;
}

int sdb__os_lock_access(int fd, const struct flock *range)
{
    struct flock none = *range;

    none.l_type = F_UNLCK;
    if (!sdb__os_is_local_file(fd)) return sdb__os_lock(fd, range); /* NFS has one kind of lock */
    if (range->l_type == F_UNLCK) (void)flock(fd, LOCK_UN);
    if (sdb__os_lock(fd, range) != 0) return -1;
    if (range->l_type == F_UNLCK || check_and_mark(fd, range->l_type == F_WRLCK) == 0) return 0;
    (void)sdb__os_lock(fd, &none);
    return os_fail(ENOTRECOVERABLE);
}

int sdb__os_lock_showing_pid(int fd, const struct flock *range)
{
    return sdb__os_lock(fd, range);
}

int sdb__os_lock_find(int fd, struct flock *range)
{
    const struct lock_entry *conflict;
    struct lock_entry request;
    int result = 0;

    if (!describe_request(fd, range, &request)) return -1;
    (void)pthread_mutex_lock(&table_mutex);
    conflict = find_conflict(&request);
    if (conflict) {
        *range = kernel_range(conflict->type, conflict->start, conflict->end);
        range->l_pid = getpid();
    } else {
        result = fcntl(fd, F_GETLK, range);
    }
    (void)pthread_mutex_unlock(&table_mutex);
    return result;
}

bool sdb__os_is_locked_by_process(int fd)
{
    struct flock all = kernel_range(F_WRLCK, 0, INT64_MAX);

    return sdb__os_lock_find(fd, &all) == 0 && all.l_type != F_UNLCK && all.l_pid == getpid();
}

int sdb__os_close(int fd)
{
    struct lock_entry all;
    struct stat about;
    int result = 0;

    if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode)) return system_close(fd);
    all = (struct lock_entry){about.st_dev, about.st_ino, 0, INT64_MAX, fd, F_UNLCK};
    (void)pthread_mutex_lock(&table_mutex);
    forget_range(&all);
    if (has_locks(&all)) {
        (void)flock(fd, LOCK_UN);
        result = unlock_in_kernel(all);
        (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
        all.end = 0;
        if (reserve_entries(1)) add_entry(all); /* otherwise it leaks, which keeps the locks */
    } else {
        close_parked(&all);
        result = system_close(fd); /* under the mutex, so that no other thread locks in between */
    }
    (void)pthread_mutex_unlock(&table_mutex);
    return result;
}

/* Returns a parked descriptor that is as good as a new one, or -1. */
static int take_parked(int folder, const char *path, int flags)
{
    const int mode = flags & O_ACCMODE;
    const int rights = (mode == O_WRONLY ? 0 : R_OK) | (mode == O_RDONLY ? 0 : W_OK);
    struct stat about;
    int fd = -1;

    if (!parked_count || (flags & (O_EXCL | O_TRUNC | O_DIRECTORY)) ||
        fstatat(folder, path, &about, flags & O_NOFOLLOW ? AT_SYMLINK_NOFOLLOW : 0) != 0 ||
        faccessat(folder, path, rights, AT_EACCESS) != 0)
        return -1;
    (void)pthread_mutex_lock(&table_mutex);
    for (size_t i = 0; i < entry_count && fd < 0; i++) {
        const struct lock_entry *e = &entries[i];

        if (e->type != PARKED || e->inode != about.st_ino || e->device != about.st_dev ||
            e->fd <= STDERR_FILENO || (fcntl(e->fd, F_GETFL) & O_ACCMODE) != mode ||
            fcntl(e->fd, F_SETFL, flags) != 0 || lseek(e->fd, 0, SEEK_SET) != 0)
            continue;
        fd = e->fd;
        remove_entry(i);
    }
    (void)pthread_mutex_unlock(&table_mutex);
    return fd;
}

/*
 * A locked file that became descriptor 0, 1 or 2 would be parked there, and receive the program's
 * output. So those that are free are first given a read-only /dev/null, as SQLite does.
 */
static int occupy_standard_descriptors(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDONLY | O_CLOEXEC) < 0) return -1;
    return 0;
}

int sdb__os_open(int folder, const char *path, int flags, mode_t mode)
{
    const int fd = take_parked(folder, path, flags);

    if (fd >= 0) return fd;
    return occupy_standard_descriptors() == 0 ? openat(folder, path, flags | O_CLOEXEC, mode) : -1;
}

void sdb__os_locks_before_fork(void)
{
    (void)pthread_mutex_lock(&table_mutex);
}

/* A child inherits no record locks. */
void sdb__os_locks_after_fork(bool is_child)
{
    while (is_child && entry_count) {
        if (entries[0].type == PARKED) (void)system_close(entries[0].fd);
        remove_entry(0);
    }
    (void)pthread_mutex_unlock(&table_mutex);
}
