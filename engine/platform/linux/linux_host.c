/* SPDX-License-Identifier: Apache-2.0 */
/* linux_host.c: what has no portable form, for glibc and musl. Both platforms use it on Linux. */
#include <dlfcn.h>
#include <linux/magic.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "engine/platform/os_internal.h"

size_t sdb__os_thread_stack_bytes(void)
{
    const size_t wanted = (size_t)8 << 20; /* musl's default is 128 KiB */
#ifdef __GLIBC__
    struct rlimit limit;

    if (getrlimit(RLIMIT_STACK, &limit) != 0 || limit.rlim_cur >= wanted / 2) return 0;
#endif
    return wanted;
}

#ifdef SDB_SIMULATED
struct os_stack sdb__os_stack(uintptr_t here)
{
    (void)here;
    return (struct os_stack){0}; /* simulated threads are coroutines */
}
#else
/*
 * For the main thread, glibc's pthread_getattr_np needs /proc, and musl's gives only the part that
 * is in use. That stack begins with the program's name, and may grow to its limit.
 */
static struct os_stack main_stack(void)
{
    const uintptr_t name = getauxval(AT_EXECFN), page = (uintptr_t)sysconf(_SC_PAGESIZE);
    struct rlimit limit;
    uintptr_t high;

    if (!name || getrlimit(RLIMIT_STACK, &limit) != 0 || limit.rlim_cur >= name)
        return (struct os_stack){0};
    high = (name + page) & ~(page - 1);
    return (struct os_stack){high - limit.rlim_cur + page, high}; /* the name may span two pages */
}

struct os_stack sdb__os_stack(uintptr_t here)
{
    const struct os_stack first = main_stack();
    pthread_attr_t attributes;
    void *low = NULL;
    size_t size = 0;

    if (here >= first.low && here < first.high) return first;
    if (pthread_getattr_np(pthread_self(), &attributes) != 0) return (struct os_stack){0};
    (void)pthread_attr_getstack(&attributes, &low, &size);
    (void)pthread_attr_destroy(&attributes);
    return (struct os_stack){(uintptr_t)low, (uintptr_t)low + size};
}
#endif

bool sdb__os_cond_init(pthread_cond_t *cond)
{
    pthread_condattr_t monotonic;
    bool is_ready;

    if (pthread_condattr_init(&monotonic) != 0) return false;
    is_ready = pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0 &&
               pthread_cond_init(cond, &monotonic) == 0;
    (void)pthread_condattr_destroy(&monotonic);
    return is_ready;
}

bool sdb__os_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, struct timespec deadline)
{
    return pthread_cond_timedwait(cond, mutex, &deadline) == 0;
}

void sdb__os_discard_sigpipe(void)
{
    sigset_t set;

    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGPIPE);
    (void)sigtimedwait(&set, NULL, &(struct timespec){0});
}

const char *sdb__os_program_name(void)
{
    return program_invocation_short_name;
}

bool sdb__os_program_path(char out[PATH_MAX])
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the entry is an address */
    return realpath((const char *)getauxval(AT_EXECFN), out) != NULL;
}

/* bindings/packaging/bundle-libraries.sh gives its copies the prefix. */
bool sdb__os_library_file(const char *soname, unsigned attempt, char out[PATH_MAX])
{
    return attempt < 2 && snprintf(out, PATH_MAX, "%s%s", attempt ? "" : "sdb-", soname) > 0;
}

int sdb__os_library_isolation(void)
{
#ifdef RTLD_DEEPBIND
    return RTLD_DEEPBIND;
#else
    return 0;
#endif
}

void sdb__os_heap_trim(void)
{
#ifdef __GLIBC__
    (void)malloc_trim(0);
#endif
}

size_t sdb__os_heap_used(void)
{
#if defined __GLIBC__ && (__GLIBC__ > 2 || __GLIBC_MINOR__ >= 33)
    return mallinfo2().uordblks;
#else
    return 0;
#endif
}

size_t sdb__os_heap_block_size(void *memory)
{
    return malloc_usable_size(memory);
}

int sdb__os_wait_readable(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms);
}

/* Root of another user namespace is an ordinary user to the file system. */
static bool is_real_root(void)
{
    const ino_t initial_namespace = 0xEFFFFFFD; /* PROC_USER_INIT_INO of the kernel */
    struct stat about;

    return geteuid() == 0 && stat("/proc/self/ns/user", &about) == 0 &&
           about.st_ino == initial_namespace;
}

/*
 * ext4 omits two reserves from f_bavail: root's, and its own of 2% or 4,096 blocks. An overlay
 * reports the numbers of its upper file system, which is btrfs if it has no count of inodes.
 */
static uint64_t usable_blocks(const struct statfs *about)
{
    enum { OWN_BLOCKS_MAX = 4096, OWN_SHARE = 40 }; /* f_blocks omits the metadata */
    const uint64_t share = about->f_blocks / OWN_SHARE;
    const uint64_t own = share < OWN_BLOCKS_MAX ? share : OWN_BLOCKS_MAX;
    const bool is_ext4 = about->f_type == EXT4_SUPER_MAGIC ||
                         (about->f_type == OVERLAYFS_SUPER_MAGIC && about->f_files);

    return is_ext4 && about->f_bfree > about->f_bavail + own && is_real_root()
               ? about->f_bfree - own : about->f_bavail;
}

uint64_t sdb__os_free_space(int fd)
{
    struct statfs about;

    if (fstatfs(fd, &about) != 0 || !about.f_blocks) return UINT64_MAX;
    return usable_blocks(&about) * (uint64_t)about.f_frsize;
}

bool sdb__os_is_local_file(int fd)
{
    static const uint32_t local_types[] = {
        EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC, TMPFS_MAGIC,
        OVERLAYFS_SUPER_MAGIC, 0x2fc12fc1 /* ZFS */, 0xca451a4e /* bcachefs */};
    struct statfs about;

    if (fstatfs(fd, &about) != 0) return false;
    for (size_t i = 0; i < sizeof local_types / sizeof *local_types; i++)
        if ((uint32_t)about.f_type == local_types[i]) return true;
    return false;
}

/*
 * A full btrfs tries to write into preallocated space instead. If that range is being written back
 * just then, a blocking write fails with EAGAIN, although the cause is the lack of space.
 */
int sdb__os_write_error(int fd, int error)
{
    struct statfs about;

    if (error != EAGAIN || fstatfs(fd, &about) != 0) return error;
    return (uint32_t)about.f_type == BTRFS_SUPER_MAGIC ? ENOSPC : error;
}

int sdb__os_copy_attributes(int from, int to, void *scratch, size_t scratch_size)
{
    static const char acl[] = "system.posix_acl_access";
    const size_t half = scratch_size / 2;
    char *names = scratch, *value = names + half;
    const ssize_t size = flistxattr(from, names, half);

    (void)fremovexattr(to, acl); /* inherited from the folder */
    for (ssize_t at = 0; at < size; at += (ssize_t)strlen(names + at) + 1) {
        const ssize_t length = fgetxattr(from, names + at, value, half);

        if ((length < 0 || fsetxattr(to, names + at, value, (size_t)length, 0) != 0) &&
            strcmp(names + at, acl) == 0)
            return -1;
    }
    return 0;
}

int sdb__os_local_peer(int socket, pid_t *out_pid, uid_t *out_uid)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return -1;
    *out_pid = peer.pid;
    *out_uid = peer.uid;
    return 0;
}
