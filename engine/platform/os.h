/* SPDX-License-Identifier: Apache-2.0 */
/*
 * os.h: the operations that each platform implements in its own way. See README.md.
 *
 * Any thread may call them. An int result is that of a system call: -1, with errno set, is a
 * failure, and EOPNOTSUPP says that the platform lacks the operation. A hint may do nothing.
 * New descriptors are closed on exec.
 */
#ifndef SDB_ENGINE_PLATFORM_OS_H
#define SDB_ENGINE_PLATFORM_OS_H

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/types.h>
#include <time.h>

/*
 * OS_HAS_CONTAINERS: whether the platform knows of namespaces and control groups.
 * OS_OPEN_PATH: the access mode of a descriptor that only names a file.
 * OS_FD_PATH: the format of a path that leads to the file of a descriptor.
 * OS_LISTEN_POLL_MS: the longest wait on a listening socket, since its interrupt may be lost.
 */
#ifdef SDB_PLATFORM_POSIX
enum { OS_HAS_CONTAINERS = 0, OS_OPEN_PATH = O_RDONLY, OS_OPEN_NO_ATIME = 0 };
enum { OS_LISTEN_POLL_MS = 2000, OS_IS_LINUX_PLATFORM = 0 };
#define OS_SHARED_MEMORY_CALL "shm_open"
#define OS_FD_PATH "/dev/fd/%d"
#define OS_COARSE_CLOCK CLOCK_MONOTONIC
#else
enum { OS_HAS_CONTAINERS = 1, OS_OPEN_PATH = O_PATH, OS_OPEN_NO_ATIME = O_NOATIME };
enum { OS_LISTEN_POLL_MS = -1, OS_IS_LINUX_PLATFORM = 1 };
#define OS_SHARED_MEMORY_CALL "memfd_create"
#define OS_FD_PATH "/proc/self/fd/%d"
#define OS_COARSE_CLOCK CLOCK_MONOTONIC_COARSE
#endif

/*
 * OS_HAS_THREADS: without them there is no background work, and a file cannot be shared.
 * OS_NESTED_STATEMENTS_MAX: how many levels of triggers and cascades fit on the stack.
 */
#ifdef __wasm__
enum { OS_HAS_THREADS = 0, OS_NESTED_STATEMENTS_MAX = 100 }; /* calls use JavaScript's stack */
#else
enum { OS_HAS_THREADS = 1, OS_NESTED_STATEMENTS_MAX = 1000 };
#endif

/* OS_USAGE_BLOCK_BYTES: the unit of I/O in getrusage, or 0 if it counts requests of any size. */
#ifdef __APPLE__
enum { OS_USAGE_BLOCK_BYTES = 0 };
#define OS_ICONV_SONAME "libiconv.so.2" /* only where the C library lacks iconv */
#define OS_ICONV_PREFIX ""               /* of its functions */
#define OS_LIBRARY_SUFFIX ".dylib"
#define OS_RUN_PATH "@rpath/" /* before a name that dlopen should find in the run path */
#elif defined _WIN32
enum { OS_USAGE_BLOCK_BYTES = 0 };
#define OS_ICONV_SONAME "iconv.so"
#define OS_ICONV_PREFIX "lib"
#define OS_LIBRARY_SUFFIX ".dll"
#define OS_RUN_PATH ""
#else
enum { OS_USAGE_BLOCK_BYTES = 512 };
#define OS_LIBRARY_SUFFIX ".so"
#define OS_RUN_PATH ""
#endif

/*
 * OS_IS_WINDOWS: paths have drives and backslashes. It is for this header and for tests.
 * OS_HAS_THREADS_AT_EXIT: other threads still run when a library's exit handlers do.
 * OS_VFS: the names of SQLite's file systems here: the default, and two variants.
 * OS_TERMINAL: the path from which the user's typing can be read.
 * OS_PAGER: the command that shows text page by page.
 * OS_QUOTE, OS_QUOTE_ESCAPE: what quotes a word for the system's shell, and precedes a quote in it.
 * os_wchar: a code point, as wcwidth takes it.
 */
#ifdef _WIN32
enum { OS_IS_WINDOWS = 1, OS_HAS_THREADS_AT_EXIT = 0 };
#define OS_TERMINAL "//./CONIN$"
#define OS_PAGER "more"
#define OS_QUOTE '"'
#define OS_QUOTE_ESCAPE "\""
#define OS_VFS "win32"
#define OS_VFS_VARIANT_1 "win32-longpath"
#define OS_VFS_VARIANT_2 "win32-longpath-none"
typedef uint32_t os_wchar;
/*
 * Makes a path absolute, with forward slashes. If it `follows_link`, a file that exists also gets
 * its own letter case and its long name.
 */
int sdb__os_normalize_path(char path[PATH_MAX], bool follows_link);
/* Call it for a descriptor that another library will close. */
void sdb__os_give_descriptor(int fd);
/* The seconds by which the local time is ahead of UTC at that time. */
long sdb__os_local_offset(time_t time);
/*
 * Gives a new file the access list of `path` in the folder `from`, or of the file `from` if `path`
 * is NULL. After a failure it keeps its own. Returns false where access follows modes instead.
 */
bool sdb__os_copy_access_list(int from, const char *path, int to);
/* fstat without the owner and the permissions, which are slow to find. */
int sdb__os_examine(int fd, struct stat *out);
#else
enum { OS_IS_WINDOWS = 0, OS_HAS_THREADS_AT_EXIT = 1 };
#define OS_TERMINAL "/dev/tty"
#define OS_PAGER "less -FSX"
#define OS_QUOTE '\''
#define OS_QUOTE_ESCAPE "'\\'"
#define OS_VFS "unix"
#define OS_VFS_VARIANT_1 "unix-excl"
#define OS_VFS_VARIANT_2 "unix-dotfile"
#define sdb__os_copy_access_list(from, path, to) false
#define sdb__os_examine fstat
typedef wchar_t os_wchar;
#define sdb__os_normalize_path(path, follows_link) 0
#define sdb__os_give_descriptor(fd) (void)(fd)
static inline long sdb__os_local_offset(time_t time)
{
    struct tm local;

    return localtime_r(&time, &local) ? local.tm_gmtoff : 0;
}
#endif

static inline bool os_is_separator(char c)
{
    return c == '/' || (OS_IS_WINDOWS && c == '\\');
}

static inline bool os_is_absolute(const char *path)
{
    return os_is_separator(*path) ||
           (OS_IS_WINDOWS && *path && path[1] == ':' && os_is_separator(path[2]));
}

/* Whether the first `size` bytes, which end with a slash, are the root: / or a drive's C:/. */
static inline bool os_is_root(const char *path, size_t size)
{
    return size == 1 || (OS_IS_WINDOWS && size == 3 && path[1] == ':');
}

/* The length of a path's first component. */
static inline size_t os_name_size(const char *path)
{
    size_t size = 0;

    while (path[size] && !os_is_separator(path[size])) size++;
    return size;
}

/* The offset of a path's last component. */
static inline size_t os_name_offset(const char *path)
{
    size_t at = strlen(path);

    while (at && !os_is_separator(path[at - 1])) at--;
    return at;
}

/* On Windows these refuse a path: a network share, or text that is not UTF-8. */
static inline bool os_is_bad_name(int error)
{
    return OS_IS_WINDOWS && (error == EREMOTE || error == EILSEQ);
}

/* ENOTSUP differs from EOPNOTSUPP on macOS. */
static inline bool os_is_unsupported(int error)
{
    if (error == ENOTSUP) return true;
    return error == EOPNOTSUPP || error == ENOSYS;
}

static inline struct timespec os_timespec(uint64_t ns)
{
    return (struct timespec){(time_t)(ns / 1000000000u), (long)(ns % 1000000000u)};
}

static inline uint64_t os_nanoseconds(struct timespec time)
{
    return (uint64_t)time.tv_sec * 1000000000u + (uint64_t)time.tv_nsec;
}

static inline uint64_t os_clock_ns(clockid_t clock)
{
    struct timespec now;

    (void)clock_gettime(clock, &now);
    return os_nanoseconds(now);
}

/* ---- threads and the process -------------------------------------------------------------- */

/* The stack that a deeply nested query needs, or 0 if the default is enough. */
size_t sdb__os_thread_stack_bytes(void);
/* The addresses that the stack of the thread at `here` can have. Both are 0 if that is unknown. */
struct os_stack {
    uintptr_t low, high;
};
struct os_stack sdb__os_stack(uintptr_t here);
/* Hints: the calling thread's name, of up to 15 bytes, and whether it gives way to others. */
void sdb__os_thread_describe(const char *name, bool has_low_priority);
/* The processors that a process, or for 0 the calling thread, may use. Below 1 if unknown. */
long sdb__os_processor_count(pid_t pid);
/* The processor that the thread runs on, or -1 if that is unknown. */
int sdb__os_current_processor(void);
/* A condition variable whose deadlines are times of CLOCK_MONOTONIC. False at the deadline. */
bool sdb__os_cond_init(pthread_cond_t *cond);
bool sdb__os_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, struct timespec deadline);
bool sdb__os_mutex_lock_within(pthread_mutex_t *mutex, uint64_t timeout_ns);
/* Whether the calling thread holds the mutex, for assertions. */
bool sdb__os_mutex_is_held(const pthread_mutex_t *mutex, bool if_unknown);
/* Discards a SIGPIPE that is pending while this thread blocks it. */
void sdb__os_discard_sigpipe(void);
/* Writes up to `size` random bytes from the kernel, and returns their number. */
ssize_t sdb__os_random(void *to, size_t size);
const char *sdb__os_program_name(void);
/* Call it before the working directory changes. */
bool sdb__os_program_path(char out[PATH_MAX]);

/* ---- shared libraries --------------------------------------------------------------------- */

/* Writes place number `attempt` at which to look for an ELF soname. False after the last one. */
bool sdb__os_library_file(const char *soname, unsigned attempt, char out[PATH_MAX]);
/* The flag of dlopen that makes a library prefer its own symbols, or 0. */
int sdb__os_library_isolation(void);

/* ---- memory ------------------------------------------------------------------------------- */

enum os_advice {
    OS_ADVISE_HUGE_PAGES,
    OS_ADVISE_DISCARD, /* the contents are no longer needed */
    OS_ADVISE_NO_FORK, /* a child does not inherit the mapping */
    OS_ADVISE_POPULATE_READ,
    OS_ADVISE_POPULATE_WRITE
};
/* EINVAL if the system does not know the advice. */
int sdb__os_advise(void *memory, size_t size, enum os_advice advice);
/* Maps private memory that is committed as it is used. Returns MAP_FAILED on failure. */
void *sdb__os_map_private(size_t size);
/* Hint: malloc returns its free memory to the system. */
void sdb__os_heap_trim(void);
/* The bytes that malloc has handed out, or 0 if that is unknown. */
size_t sdb__os_heap_used(void);
size_t sdb__os_heap_block_size(void *memory);

/* Returns the descriptor of an empty, unnamed file that is kept off the disk. */
int sdb__os_memory_file(const char *label);
/* Creates and maps zeroed memory, and returns a descriptor by which a peer can map it. */
int sdb__os_shared_create(const char *label, size_t size, bool peer_writes, void **out_memory);
/* Maps it in the peer. Returns NULL on failure, with EPROTO if the descriptor is not such a one. */
void *sdb__os_shared_map(int fd, size_t size, bool writes);

/* ---- files -------------------------------------------------------------------------------- */

/* openat(2), for a file that this process may have locked. */
int sdb__os_open(int folder, const char *path, int flags, mode_t mode);
/* Opens the file of `fd` again, for reads that bypass the page cache. */
int sdb__os_reopen_direct(int fd);
/* Makes `fd` bypass the page cache. *out_alignment is what the disk then needs, or 0 if unknown. */
int sdb__os_set_direct(int fd, unsigned *out_alignment);
/* pwrite(2) whose pages leave the cache after writeback. */
ssize_t sdb__os_write_uncached(int fd, const void *data, size_t size, uint64_t offset);
/* Allocates disk space for a range, or frees it and leaves a hole. */
int sdb__os_allocate(int fd, uint64_t offset, uint64_t size, bool frees);
/* Fills an empty file with zeros, so that stores into a mapping of it need no further space. */
int sdb__os_reserve_for_mapping(int fd, size_t size);
enum os_writeback { OS_WRITEBACK_PROBE, OS_WRITEBACK_START, OS_WRITEBACK_WAIT };
/* Sends a range to the disk, which does not make it durable. */
int sdb__os_write_back(int fd, uint64_t offset, uint64_t size, enum os_writeback mode);
/* pread(2) that fails with EAGAIN instead of waiting for the disk. */
ssize_t sdb__os_read_cached(int fd, void *to, size_t size, uint64_t offset);
/* Hint: the range will be read. */
void sdb__os_will_read(int fd, uint64_t offset, uint64_t size);
/* Syncs the names in a folder that may not be read, with all of its file system. */
int sdb__os_sync_unreadable_folder(int folder, const char *path);
/* rename(2) that fails with EEXIST if `to` exists. */
int sdb__os_rename_exclusive(const char *from, const char *to);
/* Returns 1 when a pipe has data or has ended, or 0 after the timeout. */
int sdb__os_wait_readable(int fd, int timeout_ms);
/* dup2(2) */
int sdb__os_replace_descriptor(int from, int to);

/* The bytes that the user may still write to the file system, or UINT64_MAX if unknown. */
uint64_t sdb__os_free_space(int fd);
/* Whether all processes are known to see the file and its mappings through one cache. */
bool sdb__os_is_local_file(int fd);
/* Whether an overwrite is known to need no new space. */
bool sdb__os_overwrites_in_place(int fd);
/* Returns the errno that names the cause of a failed write. */
int sdb__os_write_error(int fd, int error);
/* Copies the ACL, and other attributes where that is allowed. `scratch` needs 128 KiB. */
int sdb__os_copy_attributes(int from, int to, void *scratch, size_t scratch_size);
/* Returns another process that has the file open, -1 if its id is unknown, or 0 if none is seen. */
long sdb__os_find_opener(int fd, const char *absolute_path);

/* ---- file locks --------------------------------------------------------------------------- */

/*
 * F_SETLK and F_GETLK for locks that belong to the descriptor: they exclude other descriptors of
 * the same process, and last until this one is closed. Ranges count from the start of the file.
 */
int sdb__os_lock(int fd, const struct flock *range);
int sdb__os_lock_find(int fd, struct flock *range);
/*
 * sdb__os_lock for the one lock below OS_ACCESS_LOCKS_END that makes a descriptor a reader or a
 * writer of the file. A writer's lock reaches into the upper half of that range.
 * ENOTRECOVERABLE: another writer has lost its lock, and may still write.
 */
#define OS_ACCESS_LOCKS_END (INT64_C(1) << 62)
int sdb__os_lock_access(int fd, const struct flock *range);
/* On the Linux platform: whether the file has the mark of a writer of the POSIX platform. */
bool sdb__os_has_foreign_writer(int fd);
/* Sets a lock whose pid F_GETLK reports. Closing any descriptor of the file may drop it. */
int sdb__os_lock_showing_pid(int fd, const struct flock *range);
/* Whether some descriptor of this process is known to have a lock on the file. */
bool sdb__os_is_locked_by_process(int fd);
/* engine/base/fork_watch.c calls these, because its callbacks close descriptors. */
void sdb__os_locks_before_fork(void);
void sdb__os_locks_after_fork(bool is_child);

/* ---- local sockets ------------------------------------------------------------------------ */

/* A name is a word that all local processes can reach, or with OS_HAS_CONTAINERS a path. */
enum { OS_SOCKET_NAME_MAX = 64 };

/* These return descriptors, and do not block. ECONNREFUSED if no process listens. */
int sdb__os_local_listen(const char *name);
int sdb__os_local_accept(int listener);
int sdb__os_local_connect(const char *name);
/* Refuses further connections, and interrupts a poll of the listener. */
void sdb__os_local_unlisten(int listener, const char *name);
int sdb__os_local_peer(int socket, pid_t *out_pid, uid_t *out_uid);
/* Sends one packet without blocking, with a descriptor unless `fd` is negative. */
int sdb__os_packet_send(int socket, const void *data, size_t size, int fd);
/*
 * Receives one packet without blocking, and returns its size, or 0 if the peer has gone. *out_fd is
 * the descriptor that came with it, or -1, also after a failure. EMFILE if that was lost.
 */
ssize_t sdb__os_packet_receive(int socket, void *data, size_t capacity, int *out_fd);

/* Only with OS_HAS_CONTAINERS: a descriptor that becomes readable when a watched file is opened. */
int sdb__os_open_watch_create(void);
int sdb__os_open_watch_add(int fd, const char *path);
void sdb__os_open_watch_remove(int fd, int watch);
/* Only with OS_HAS_CONTAINERS: a descriptor that is readable while any of its members is. */
int sdb__os_poll_set_create(void);
int sdb__os_poll_set_add(int fd, int member);

#endif
