/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_locks.c: open-file-description locks from LockFileEx.
 *
 * Windows' locks are mandatory, so they are set far above the data:
 *
 *     below 2^32        a range that lies wholly here keeps its place: it is one of SQLite's
 *     2^62 + pid        the byte by which a holder shows its process id
 *     2^62 + 2^32 + id  a byte that only the thread with that id tries
 *     2^63 - 1          the guard
 *     2^63 + n          byte n of any other range
 *
 * A lock can be neither split nor converted, and no call reports another's lock. So a change
 * unlocks and locks again, and a search tries locks of its own. Both hold the guard, an exclusive
 * lock, so that other handles see no intermediate state. When a process dies, Windows releases all
 * its locks, including the guard.
 */
#include "engine/platform/windows/windows_internal.h"

#define UNSHIFTED_END (UINT64_C(1) << 32)
#define PID_BYTES (UINT64_C(1) << 62)
#define THREAD_BYTES (PID_BYTES + (UINT64_C(1) << 32))
#define SHIFT (UINT64_C(1) << 63)
#define GUARD ((struct locked_range){SHIFT - 1, SHIFT, true})

enum { GUARD_YIELDS = 100, GUARD_PAUSE_US = 200 };

static bool try_lock(HANDLE file, struct locked_range range)
{
    OVERLAPPED at = {.Offset = (DWORD)range.start, .OffsetHigh = (DWORD)(range.start >> 32)};
    const uint64_t size = range.end - range.start;

    return LockFileEx(file, LOCKFILE_FAIL_IMMEDIATELY |
                            (range.is_exclusive ? LOCKFILE_EXCLUSIVE_LOCK : 0u),
                      0, (DWORD)size, (DWORD)(size >> 32), &at);
}

static void unlock(HANDLE file, struct locked_range range)
{
    OVERLAPPED at = {.Offset = (DWORD)range.start, .OffsetHigh = (DWORD)(range.start >> 32)};
    const uint64_t size = range.end - range.start;

    (void)UnlockFileEx(file, 0, (DWORD)size, (DWORD)(size >> 32), &at);
}

static bool conflicts(HANDLE file, uint64_t start, uint64_t end, bool is_exclusive)
{
    const struct locked_range range = {start, end, is_exclusive};

    if (start >= end) return false;
    if (!try_lock(file, range)) return true;
    unlock(file, range);
    return false;
}

static bool overlap(struct locked_range a, struct locked_range b)
{
    return a.start < b.end && b.start < a.end;
}

static struct locked_range physical_range(const struct flock *range)
{
    const uint64_t start = (uint64_t)range->l_start;
    const uint64_t end = range->l_len ? start + (uint64_t)range->l_len : SHIFT;
    const uint64_t shift = end <= UNSHIFTED_END ? 0 : SHIFT;

    return (struct locked_range){range->l_type == F_UNLCK && start < UNSHIFTED_END ? start
                                                                                   : shift + start,
                                 end < SHIFT ? shift + end : UINT64_MAX, range->l_type == F_WRLCK};
}

/* ---- the guard ---------------------------------------------------------------------------- */

/* Such a lock, which is how other programs imitate flock, covers the guard too. */
static bool is_locked_whole(HANDLE file)
{
    const uint64_t byte = THREAD_BYTES + GetCurrentThreadId();

    return conflicts(file, byte, byte + 1, true);
}

/*
 * It waits without a limit, because callers take a failure for a file system that has no locks.
 * Under a lock on the whole file, it returns without the guard, and the caller may only unlock.
 * Processes on other machines could not reach the owner, so a network share is refused.
 */
static struct description *take_guard(int fd)
{
    struct description *file = sdb__windows_description(fd);

    if (!file) return NULL;
    AcquireSRWLockExclusive(&file->mutex);
    if (!file->is_local) file->is_local = sdb__os_is_local_file(fd);
    errno = EREMOTE;
    for (unsigned attempts = 0; file->is_local; attempts++) {
        file->has_guard = try_lock(file->handle, GUARD);
        if (file->has_guard) return file;
        if (GetLastError() != ERROR_LOCK_VIOLATION) {
            errno = ENOLCK;
            break;
        }
        if (is_locked_whole(file->handle)) return file;
        (void)(attempts < GUARD_YIELDS ? sched_yield() : usleep(GUARD_PAUSE_US));
    }
    ReleaseSRWLockExclusive(&file->mutex);
    return NULL;
}

static void release_guard(struct description *file)
{
    if (file->has_guard) unlock(file->handle, GUARD);
    ReleaseSRWLockExclusive(&file->mutex);
}

/* ---- changing locks ----------------------------------------------------------------------- */

static void suspend_locks(const struct description *file, struct locked_range range)
{
    for (size_t i = 0; i < file->lock_count; i++)
        if (overlap(file->locks[i], range)) unlock(file->handle, file->locks[i]);
}

/* It fails only if SQLite, which does not know the guard, has taken a lock meanwhile. */
static bool resume_locks(const struct description *file, struct locked_range range)
{
    bool has_all = true;

    for (size_t i = 0; i < file->lock_count; i++)
        if (overlap(file->locks[i], range)) has_all &= try_lock(file->handle, file->locks[i]);
    return has_all;
}

/* Takes a range out of the list, and locks again what remains of the suspended locks. */
static bool keep_remainders(struct description *file, struct locked_range range)
{
    struct locked_range remainders[2];
    size_t kept = 0, count = 0;
    bool has_all = true;

    for (size_t i = 0; i < file->lock_count; i++) {
        const struct locked_range own = file->locks[i];

        if (!overlap(own, range)) {
            file->locks[kept++] = own;
            continue;
        }
        if (own.start < range.start)
            remainders[count++] = (struct locked_range){own.start, range.start, own.is_exclusive};
        if (own.end > range.end)
            remainders[count++] = (struct locked_range){range.end, own.end, own.is_exclusive};
    }
    for (size_t i = 0; i < count; i++) {
        has_all &= try_lock(file->handle, remainders[i]);
        file->locks[kept++] = remainders[i];
    }
    file->lock_count = kept;
    return has_all;
}

/* Returns an errno. */
static int change_locks(struct description *file, struct locked_range range, bool locks)
{
    struct locked_range *list = realloc(file->locks, (file->lock_count + 2) * sizeof *list);
    bool has_all;

    if (!list) return ENOLCK;
    file->locks = list;
    suspend_locks(file, range);
    if (locks && !try_lock(file->handle, range)) return resume_locks(file, range) ? EAGAIN : ENOLCK;
    has_all = keep_remainders(file, range);
    if (locks) list[file->lock_count++] = range;
    return has_all ? 0 : ENOLCK;
}

int sdb__os_lock(int fd, const struct flock *range)
{
    struct description *file = take_guard(fd);
    const bool locks = range->l_type != F_UNLCK;
    int error;

    if (!file) return -1;
    error = file->has_guard || !locks ? change_locks(file, physical_range(range), locks) : EAGAIN;
    release_guard(file);
    return error ? os_fail(error) : 0;
}

int sdb__os_lock_access(int fd, const struct flock *range)
{
    return sdb__os_lock(fd, range);
}

static struct locked_range own_pid_byte(void)
{
    return (struct locked_range){PID_BYTES + GetCurrentProcessId(),
                                 PID_BYTES + GetCurrentProcessId() + 1, false};
}

/* The system would drop them only some time after the handle is closed. */
void sdb__windows_unlock_all(struct description *file)
{
    suspend_locks(file, (struct locked_range){0, UINT64_MAX, false});
    if (file->shows_pid) unlock(file->handle, own_pid_byte());
    free(file->locks);
    if (!file->flock) return;
    (void)ReleaseMutex(file->flock);
    (void)CloseHandle(file->flock);
}

/* ---- finding locks ------------------------------------------------------------------------ */

/* The first byte with a conflict in a range that has one. */
static uint64_t first_conflict(HANDLE file, struct locked_range range)
{
    while (range.end - range.start > 1) {
        const uint64_t middle = range.start + (range.end - range.start) / 2;

        if (conflicts(file, range.start, middle, range.is_exclusive)) range.end = middle;
        else range.start = middle;
    }
    return range.start;
}

static bool byte_conflicts(HANDLE file, uint64_t byte, bool is_exclusive)
{
    return conflicts(file, byte, byte + 1, is_exclusive);
}

/*
 * How many of the `room` bytes next to `byte` are locked like it, in the direction 1 or -1. Steps
 * double, so locks of one type count as one if the gap between them is shorter than the first.
 */
static uint64_t measure_run(HANDLE file, uint64_t byte, int direction, uint64_t room,
                            bool is_shared)
{
    uint64_t locked = 0, unlocked = 1;

    while (unlocked <= room &&
           byte_conflicts(file, byte + (uint64_t)direction * unlocked, is_shared)) {
        locked = unlocked;
        unlocked = unlocked <= room / 2 ? 2 * unlocked : room + 1;
    }
    while (unlocked - locked > 1) {
        const uint64_t middle = locked + (unlocked - locked) / 2;

        if (byte_conflicts(file, byte + (uint64_t)direction * middle, is_shared)) locked = middle;
        else unlocked = middle;
    }
    return locked;
}

static void describe_conflict(HANDLE file, struct locked_range range, struct flock *out)
{
    const uint64_t byte = first_conflict(file, range);
    const bool is_shared = range.is_exclusive && !byte_conflicts(file, byte, false);
    const uint64_t below =
        byte > range.start ? 0 : measure_run(file, byte, -1, byte - SHIFT, is_shared);
    const uint64_t above = measure_run(file, byte, 1, UINT64_MAX - byte - 1, is_shared);

    *out = (struct flock){.l_type = is_shared ? F_RDLCK : F_WRLCK, .l_pid = -1,
                          .l_start = (off_t)(byte - below - SHIFT),
                          .l_len = (off_t)(below + 1 + above)};
}

/* SQLite could take a lock while it is suspended, so this search suspends none. */
static bool conflicts_with_sqlite(const struct description *file, struct locked_range range)
{
    for (size_t i = 0; i < file->lock_count; i++)
        if (file->locks[i].start <= range.start && range.end <= file->locks[i].end &&
            (file->locks[i].is_exclusive || !range.is_exclusive))
            return false;
    return conflicts(file->handle, range.start, range.end, range.is_exclusive);
}

/* A trial lock would also conflict with this description's own. */
int sdb__os_lock_find(int fd, struct flock *range)
{
    const struct locked_range wanted = physical_range(range), all = {SHIFT, UINT64_MAX, false};
    struct description *file = take_guard(fd);
    bool is_locked, has_all = true;

    if (!file) return -1;
    if (!file->has_guard) {
        *range = (struct flock){F_WRLCK, SEEK_SET, 0, 0, -1};
        return release_guard(file), 0;
    }
    if (wanted.start < SHIFT) {
        is_locked = conflicts_with_sqlite(file, wanted);
        *range = (struct flock){F_WRLCK, SEEK_SET, range->l_start, range->l_len, -1};
    } else {
        suspend_locks(file, wanted);
        is_locked = conflicts(file->handle, wanted.start, wanted.end, wanted.is_exclusive);
        has_all = resume_locks(file, wanted);
    }
    if (!is_locked) range->l_type = F_UNLCK;
    if (is_locked && wanted.start >= SHIFT) {
        suspend_locks(file, all);
        describe_conflict(file->handle, wanted, range);
        has_all &= resume_locks(file, all);
    }
    release_guard(file);
    return has_all ? 0 : os_fail(ENOLCK);
}

/* ---- process ids -------------------------------------------------------------------------- */

int sdb__os_lock_showing_pid(int fd, const struct flock *range)
{
    struct description *file = take_guard(fd);

    (void)range;
    if (!file) return -1;
    if (!file->shows_pid) file->shows_pid = try_lock(file->handle, own_pid_byte());
    release_guard(file);
    return 0;
}

int sdb__windows_find_pid(int fd, struct flock *out)
{
    const struct locked_range own = own_pid_byte();
    const struct locked_range others[] = {{PID_BYTES, own.start, true},
                                          {own.end, PID_BYTES + INT32_MAX, true}};
    struct description *file = take_guard(fd);

    if (!file) return -1;
    out->l_type = F_UNLCK;
    for (size_t i = 0; i < 2 && out->l_type == F_UNLCK; i++) {
        if (!conflicts(file->handle, others[i].start, others[i].end, true)) continue;
        out->l_type = F_WRLCK;
        out->l_pid = (pid_t)(first_conflict(file->handle, others[i]) - PID_BYTES);
    }
    release_guard(file);
    return 0;
}

bool sdb__os_is_locked_by_process(int fd)
{
    struct description *file = take_guard(fd);
    const bool is_locked = file && byte_conflicts(file->handle, own_pid_byte().start, true);

    if (file) release_guard(file);
    return is_locked;
}

void sdb__os_locks_before_fork(void) {}

void sdb__os_locks_after_fork(bool is_child)
{
    (void)is_child;
}

/* ---- flock, for a folder, which cannot be locked: a mutex that is named after it ----------- */

int flock(int fd, int operation)
{
    struct description *folder = sdb__windows_description(fd);
    struct stat about;
    char name[80];

    if (!folder || fstat(fd, &about) != 0) return -1;
    if (operation == LOCK_UN) return !folder->flock || ReleaseMutex(folder->flock) ? 0 : -1;
    (void)snprintf(name, sizeof name, "Global\\sdb-flock-%llx-%llx", about.st_dev, about.st_ino);
    if (!folder->flock) folder->flock = CreateMutexA(NULL, FALSE, name);
    return folder->flock && WaitForSingleObject(folder->flock, INFINITE) != WAIT_FAILED
               ? 0 : sdb__windows_fail();
}
