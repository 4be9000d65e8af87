/* SPDX-License-Identifier: Apache-2.0 */
/* darwin_host.c: what has no portable form, for macOS. Sources: its manual pages. */
#include "engine/platform/os_internal.h"

#ifdef __APPLE__
#include <copyfile.h>
#include <libproc.h>
#include <mach-o/dyld.h>
#include <malloc/malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/un.h>

#undef fsync

/*
 * fsync(2) leaves the data in the drive's cache. It is all that some network file systems have.
 * After any other failure a second sync could report success for pages that were dropped.
 */
int sdb__os_full_sync(int fd)
{
    if (fcntl(fd, F_FULLFSYNC) == 0) return 0;
    return errno == ENOTSUP || errno == ENOTTY || errno == EINVAL ? fsync(fd) : -1;
}

size_t sdb__os_thread_stack_bytes(void)
{
    return (size_t)8 << 20; /* the default is 512 KiB */
}

struct os_stack sdb__os_stack(uintptr_t here)
{
    const uintptr_t high = (uintptr_t)pthread_get_stackaddr_np(pthread_self());

    (void)here;
    return (struct os_stack){high - pthread_get_stacksize_np(pthread_self()), high};
}

bool sdb__os_cond_init(pthread_cond_t *cond)
{
    return pthread_cond_init(cond, NULL) == 0;
}

/* There is no pthread_condattr_setclock. */
bool sdb__os_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, struct timespec deadline)
{
    const uint64_t hour_ns = UINT64_C(3600000000000); /* far from any overflow in the kernel */
    const uint64_t now_ns = os_clock_ns(CLOCK_MONOTONIC), end_ns = os_nanoseconds(deadline);
    const uint64_t left_ns = end_ns > now_ns ? end_ns - now_ns : 1;
    const struct timespec timeout = os_timespec(left_ns < hour_ns ? left_ns : hour_ns);

    return pthread_cond_timedwait_relative_np(cond, mutex, &timeout) == 0 ||
           os_clock_ns(CLOCK_MONOTONIC) < end_ns;
}

/* libcurl sets SO_NOSIGPIPE here, so that no signal is raised. */
void sdb__os_discard_sigpipe(void) {}

const char *sdb__os_program_name(void)
{
    return getprogname();
}

bool sdb__os_program_path(char out[PATH_MAX])
{
    char path[PATH_MAX];
    uint32_t size = sizeof path;

    errno = ENAMETOOLONG;
    return _NSGetExecutablePath(path, &size) == 0 && realpath(path, out);
}

/* libzip.so.5 is libzip.5.dylib. A name without a folder would be looked up in the current one. */
bool sdb__os_library_file(const char *soname, unsigned attempt, char out[PATH_MAX])
{
    static const char *const folders[] = {"@rpath", "/opt/homebrew/lib", "/usr/local/lib",
                                          "/usr/lib"};
    const char *suffix = strstr(soname, ".so");

    return suffix && attempt < sizeof folders / sizeof *folders &&
           snprintf(out, PATH_MAX, "%s/%.*s%s" OS_LIBRARY_SUFFIX, folders[attempt],
                    (int)(suffix - soname), soname, suffix + strlen(".so")) > 0;
}

int sdb__os_library_isolation(void)
{
    return 0; /* each import of a library already names the library that it comes from */
}

void sdb__os_heap_trim(void)
{
    (void)malloc_zone_pressure_relief(NULL, 0);
}

size_t sdb__os_heap_used(void)
{
    return mstats().bytes_used;
}

size_t sdb__os_heap_block_size(void *memory)
{
    return malloc_size(memory);
}

/* poll() misses the end of a FIFO. Beyond the range of select(), the caller's read waits. */
int sdb__os_wait_readable(int fd, int timeout_ms)
{
    struct timeval timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000};
    fd_set set;

    if (fd >= FD_SETSIZE) return 1;
    FD_ZERO(&set);
    FD_SET(fd, &set);
    return select(fd + 1, &set, NULL, NULL, &timeout);
}

/* It finds a lock of sdb__os_lock_showing_pid, which lies just above the access locks. */
bool sdb__os_is_locked_by_process(int fd)
{
    struct flock range = {.l_type = F_WRLCK, .l_start = OS_ACCESS_LOCKS_END, .l_len = 1};

    return sdb__os_lock_find(fd, &range) == 0 && range.l_type != F_UNLCK && range.l_pid == getpid();
}

/* The block counts of fstatvfs have only 32 bits. */
uint64_t sdb__os_free_space(int fd)
{
    struct statfs about;

    return fstatfs(fd, &about) == 0 && about.f_blocks ? about.f_bavail * about.f_bsize : UINT64_MAX;
}

bool sdb__os_is_local_file(int fd)
{
    struct statfs about;

    return fstatfs(fd, &about) == 0 &&
           (strcmp(about.f_fstypename, "apfs") == 0 || strcmp(about.f_fstypename, "hfs") == 0);
}

int sdb__os_write_error(int fd, int error)
{
    (void)fd;
    return error;
}

int sdb__os_copy_attributes(int from, int to, void *scratch, size_t scratch_size)
{
    (void)scratch, (void)scratch_size;
    (void)fcopyfile(from, to, NULL, COPYFILE_XATTR);
    return fcopyfile(from, to, NULL, COPYFILE_ACL) < 0 ? -1 : 0;
}

int sdb__os_rename_exclusive(const char *from, const char *to)
{
    return renamex_np(from, to, RENAME_EXCL);
}

long sdb__os_find_opener(int fd, const char *absolute_path)
{
    pid_t pids[2];
    const int size = proc_listpidspath(PROC_ALL_PIDS, 0, absolute_path,
                                       PROC_LISTPIDSPATH_EXCLUDE_EVTONLY, pids, sizeof pids);

    (void)fd;
    for (int i = 0; i < size / (int)sizeof *pids; i++)
        if (pids[i] != getpid()) return pids[i];
    return 0;
}

/* Both calls fail once the peer has closed its end. */
int sdb__os_local_peer(int socket, pid_t *out_pid, uid_t *out_uid)
{
    socklen_t size = sizeof *out_pid;
    gid_t group;

    if (getpeereid(socket, out_uid, &group) != 0 ||
        getsockopt(socket, SOL_LOCAL, LOCAL_PEERPID, out_pid, &size) != 0)
        return os_fail(errno == ENOTCONN || errno == EINVAL ? ECONNREFUSED : errno);
    return 0;
}
#endif
