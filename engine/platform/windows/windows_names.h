/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_names.h: the part of POSIX that sdb uses and the Universal C Runtime lacks, or has with
 * another meaning. The build includes it in every file, and supplies POSIX's headers as empty ones.
 *
 * Each function gets a symbol of sdb's own, so it cannot clash with a host's. Macros would also
 * rename the members called open, close or poll.
 */
#if !defined SDB_ENGINE_PLATFORM_WINDOWS_WINDOWS_NAMES_H && defined _WIN32
#define SDB_ENGINE_PLATFORM_WINDOWS_WINDOWS_NAMES_H

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the C library's names */
#define NO_OLDNAMES
#define _NO_OLDNAMES
#define _OFF_T_DEFINED
#define _FILE_OFFSET_BITS_SET_OFFT
#define _FILE_OFFSET_BITS_SET_LSEEK
#define _PID_T_
#define _MODE_T_
#define _SIGSET_T_
#undef __USE_MINGW_ANSI_STDIO
#define __USE_MINGW_ANSI_STDIO 1 /* the runtime's printf has no 80-bit long double */
typedef long long off_t, off64_t, _off64_t;
typedef long _off_t;
typedef int pid_t, _pid_t, clockid_t;
typedef unsigned mode_t, uid_t, gid_t, sigset_t, socklen_t, nfds_t, tcflag_t;
#define __clockid_t_defined
#define WIN_PTHREADS_TIME_H
#define WIN_PTHREADS_SIGNAL_H
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

#ifndef SDB_ZONEINFO_DIR /* Any user could create /usr/share/zoneinfo, but not this device. */
#define SDB_ZONEINFO_DIR "//./sdb-no-zoneinfo"
#endif

#include <errno.h>
#include <limits.h>
#include <locale.h>
#include <math.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <wchar.h>

#define OS_CALL(type, name, ...) type name(__VA_ARGS__) __asm__("sdb__windows_" #name)

/* In an attribute, printf would mean the old runtime's formats. */
__attribute__((format(gnu_printf, 1, 2))) int gnu_printf(const char *format, ...)
    __asm__("__mingw_printf");
#define printf gnu_printf

/* MinGW's own macros also convert their argument to float. */
#undef isnan
#undef isinf
#undef isfinite
#undef signbit
#define isnan __builtin_isnan
#define isinf __builtin_isinf_sign
#define isfinite __builtin_isfinite
#define signbit __builtin_signbit

#undef PATH_MAX
#define PATH_MAX 4096
#define NAME_MAX 255
#define EDQUOT 200
#define EREMOTE 201
#define ESTALE 202
#define ESHUTDOWN 203

/* ---- files -------------------------------------------------------------------------------- */

enum { O_RDONLY, O_WRONLY, O_RDWR, O_ACCMODE, O_CLOEXEC = 0, O_NOCTTY = 0, O_APPEND = 0x8,
       O_CREAT = 0x100, O_TRUNC = 0x200, O_EXCL = 0x400, O_NONBLOCK = 0x800, O_DIRECTORY = 0x1000,
       O_NOFOLLOW = 0x2000 };
enum { AT_FDCWD = -100, AT_EACCESS = 0, AT_SYMLINK_NOFOLLOW = 1, AT_REMOVEDIR = 2,
       AT_SYMLINK_FOLLOW = 0 };
enum { F_OK, X_OK, W_OK, R_OK = 4 };
enum { F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL, F_SETFL, F_GETLK, F_SETLK, FD_CLOEXEC = 1 };
enum { F_RDLCK, F_WRLCK, F_UNLCK };
enum { LOCK_EX, LOCK_UN };
enum { S_IFMT = 0170000, S_IFIFO = 010000, S_IFCHR = 020000, S_IFDIR = 040000, S_IFREG = 0100000,
       S_IFLNK = 0120000, S_IFSOCK = 0140000, S_ISGID = 02000, S_IRWXU = 0700, S_IRUSR = 0400,
       S_IWUSR = 0200, S_IXUSR = 0100, S_IRWXG = 070, S_IRGRP = 040, S_IWGRP = 020, S_IRWXO = 07,
       S_IROTH = 04, S_IWOTH = 02 };
#define S_ISREG(mode) (((mode) & S_IFMT) == S_IFREG)
#define S_ISDIR(mode) (((mode) & S_IFMT) == S_IFDIR)
#define S_ISLNK(mode) (((mode) & S_IFMT) == S_IFLNK)
#define S_ISCHR(mode) (((mode) & S_IFMT) == S_IFCHR)
#define S_ISFIFO(mode) (((mode) & S_IFMT) == S_IFIFO)
#define S_ISSOCK(mode) (((mode) & S_IFMT) == S_IFSOCK)

typedef uint64_t dev_t, ino_t;
struct stat {
    dev_t st_dev;
    ino_t st_ino;
    mode_t st_mode;
    unsigned st_nlink;
    uid_t st_uid; /* known only for folders; a file counts as the caller's */
    gid_t st_gid;
    off_t st_size, st_blocks;
    struct timespec st_mtim, st_ctim;
};
#define st_mtime st_mtim.tv_sec

struct flock {
    short l_type, l_whence;
    off_t l_start, l_len;
    pid_t l_pid;
};

struct iovec {
    void *iov_base;
    size_t iov_len;
};

struct dirent {
    char d_name[3 * NAME_MAX + 1];
};
typedef struct {
    int fd;
    void *search; /* NULL before the first entry */
    struct dirent entry;
} DIR;

OS_CALL(int, open, const char *path, int flags, ...);
OS_CALL(int, openat, int folder, const char *path, int flags, ...);
OS_CALL(int, close, int fd);
OS_CALL(int, dup2, int from, int to);
OS_CALL(int, fcntl, int fd, int command, ...);
OS_CALL(int, flock, int fd, int operation);
OS_CALL(ssize_t, read, int fd, void *to, size_t size);
OS_CALL(ssize_t, write, int fd, const void *data, size_t size);
OS_CALL(ssize_t, writev, int fd, const struct iovec *parts, int count);
OS_CALL(ssize_t, pread, int fd, void *to, size_t size, off_t offset);
OS_CALL(ssize_t, preadv, int fd, const struct iovec *parts, int count, off_t offset);
OS_CALL(ssize_t, pwrite, int fd, const void *data, size_t size, off_t offset);
OS_CALL(off_t, lseek, int fd, off_t offset, int whence);
OS_CALL(int, ftruncate, int fd, off_t size);
OS_CALL(int, truncate, const char *path, off_t size);
OS_CALL(int, fsync, int fd);
int fdatasync(int fd) __asm__("sdb__windows_fsync");
OS_CALL(int, isatty, int fd);
OS_CALL(int, pipe2, int ends[2], int flags);
OS_CALL(int, fstat, int fd, struct stat *out);
OS_CALL(int, stat, const char *path, struct stat *out);
OS_CALL(int, lstat, const char *path, struct stat *out);
OS_CALL(int, fstatat, int folder, const char *path, struct stat *out, int flags);
OS_CALL(int, access, const char *path, int mode);
OS_CALL(int, faccessat, int folder, const char *path, int mode, int flags);
OS_CALL(int, chmod, const char *path, mode_t mode);
OS_CALL(int, fchmod, int fd, mode_t mode);
OS_CALL(int, fchown, int fd, uid_t user, gid_t group);
OS_CALL(int, link, const char *from, const char *to);
OS_CALL(int, linkat, int from_folder, const char *from, int folder, const char *to, int flags);
OS_CALL(int, unlink, const char *path);
OS_CALL(int, unlinkat, int folder, const char *path, int flags);
OS_CALL(int, remove, const char *path);
OS_CALL(int, rename, const char *from, const char *to);
OS_CALL(int, renameat, int from_folder, const char *from, int folder, const char *to);
OS_CALL(int, mkdir, const char *path, mode_t mode);
OS_CALL(int, mkdirat, int folder, const char *path, mode_t mode);
OS_CALL(int, rmdir, const char *path);
OS_CALL(int, chdir, const char *path);
OS_CALL(char *, getcwd, char *to, size_t capacity);
OS_CALL(char *, realpath, const char *path, char *to);
OS_CALL(ssize_t, readlink, const char *path, char *to, size_t capacity);
OS_CALL(char *, dirname, char *path);
OS_CALL(int, mkostemp, char *pattern, int flags);
OS_CALL(int, mkstemp, char *pattern);
OS_CALL(char *, mkdtemp, char *pattern);
OS_CALL(DIR *, opendir, const char *path);
OS_CALL(DIR *, fdopendir, int fd);
OS_CALL(struct dirent *, readdir, DIR *listing);
OS_CALL(int, dirfd, DIR *listing);
OS_CALL(int, closedir, DIR *listing);
OS_CALL(FILE *, fopen, const char *path, const char *mode);
OS_CALL(FILE *, fdopen, int fd, const char *mode);
#define fileno _fileno

/* ---- memory, and the sockets of os.h ------------------------------------------------------ */

enum { PROT_NONE, PROT_READ, PROT_WRITE };
enum { MAP_SHARED = 1, MAP_PRIVATE = 2, MAP_ANONYMOUS = 4, MAP_FIXED = 8, MS_SYNC = 0 };
#define MAP_FAILED ((void *)-1) /* NOLINT(performance-no-int-to-ptr): as in POSIX */
OS_CALL(void *, mmap, void *address, size_t size, int protection, int flags, int fd, off_t offset);
OS_CALL(int, munmap, void *memory, size_t size);
OS_CALL(int, msync, void *memory, size_t size, int flags);

enum { POLLIN = 1, POLLOUT = 4, POLLERR = 8, POLLHUP = 16, POLLNVAL = 32 };
enum { SHUT_RD, SHUT_RDWR, SOL_SOCKET, SO_RCVTIMEO, MSG_NOSIGNAL = 0, MSG_DONTWAIT = 1 };
struct pollfd {
    int fd;
    short events, revents;
};
OS_CALL(int, poll, struct pollfd *fds, nfds_t count, int timeout_ms);
OS_CALL(ssize_t, send, int socket, const void *data, size_t size, int flags);
OS_CALL(ssize_t, recv, int socket, void *to, size_t capacity, int flags);
OS_CALL(int, shutdown, int socket, int how);
OS_CALL(int, setsockopt, int socket, int level, int name, const void *value, socklen_t size);

/* ---- threads and clocks ------------------------------------------------------------------- */

typedef uintptr_t pthread_t;
typedef size_t pthread_attr_t; /* the size of the stack */
typedef int pthread_mutexattr_t;
typedef struct {
    void *state;
} pthread_cond_t, pthread_once_t;
typedef struct {
    void *lock;
    bool is_recursive;
    unsigned depth;
    _Atomic unsigned owner;
} pthread_mutex_t;
typedef struct {
    pthread_mutex_t mutex;
    pthread_cond_t released;
    int holders; /* -1 for a writer */
} pthread_rwlock_t;
enum { PTHREAD_MUTEX_RECURSIVE = 1 };
#define PTHREAD_MUTEX_INITIALIZER {.lock = NULL}
#define PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP {.is_recursive = true}
#define PTHREAD_RWLOCK_INITIALIZER {.holders = 0}
#define PTHREAD_COND_INITIALIZER {NULL}
#define PTHREAD_ONCE_INIT {NULL}

OS_CALL(int, pthread_create, pthread_t *out, const pthread_attr_t *stack, void *(*body)(void *),
        void *context);
OS_CALL(int, pthread_join, pthread_t thread, void **out_result);
OS_CALL(int, pthread_detach, pthread_t thread);
OS_CALL(pthread_t, pthread_self, void);
OS_CALL(int, pthread_once, pthread_once_t *once, void (*run)(void));
OS_CALL(int, pthread_mutex_init, pthread_mutex_t *mutex, const pthread_mutexattr_t *type);
OS_CALL(int, pthread_mutex_lock, pthread_mutex_t *mutex);
OS_CALL(int, pthread_mutex_trylock, pthread_mutex_t *mutex);
OS_CALL(int, pthread_mutex_unlock, pthread_mutex_t *mutex);
OS_CALL(int, pthread_cond_init, pthread_cond_t *cond, const void *attributes);
OS_CALL(int, pthread_cond_wait, pthread_cond_t *cond, pthread_mutex_t *mutex);
OS_CALL(int, pthread_cond_timedwait, pthread_cond_t *cond, pthread_mutex_t *mutex,
        const struct timespec *deadline);
OS_CALL(int, pthread_cond_signal, pthread_cond_t *cond);
OS_CALL(int, pthread_cond_broadcast, pthread_cond_t *cond);
OS_CALL(int, pthread_rwlock_init, pthread_rwlock_t *lock, const void *attributes);
OS_CALL(int, pthread_rwlock_rdlock, pthread_rwlock_t *lock);
OS_CALL(int, pthread_rwlock_wrlock, pthread_rwlock_t *lock);
OS_CALL(int, pthread_rwlock_tryrdlock, pthread_rwlock_t *lock);
OS_CALL(int, pthread_rwlock_trywrlock, pthread_rwlock_t *lock);
OS_CALL(int, pthread_rwlock_unlock, pthread_rwlock_t *lock);
OS_CALL(int, sched_yield, void);

/* Locks hold no resource. There is no fork, and no signal interrupts a thread. */
static inline int windows_ignore(const void *argument, ...)
{
    (void)argument;
    return 0;
}
#define pthread_equal(a, b) ((a) == (b))
#define pthread_attr_init(stack) windows_ignore(stack, *(stack) = 0)
#define pthread_attr_setstacksize(stack, size) windows_ignore(stack, *(stack) = (size))
#define pthread_mutexattr_init(type) windows_ignore(type, *(type) = 0)
#define pthread_mutexattr_settype(type, value) windows_ignore(type, *(type) = (value))
#define pthread_attr_destroy windows_ignore
#define pthread_mutexattr_destroy windows_ignore
#define pthread_mutex_destroy windows_ignore
#define pthread_cond_destroy windows_ignore
#define pthread_rwlock_destroy windows_ignore
#define pthread_atfork(...) windows_ignore(NULL, __VA_ARGS__)
#define pthread_sigmask(...) windows_ignore(NULL, __VA_ARGS__)
#define sigemptyset windows_ignore
#define sigfillset windows_ignore
#define sigaddset windows_ignore
#define sigdelset windows_ignore
#define sigismember windows_ignore
enum { SIG_BLOCK, SIG_UNBLOCK, SIG_SETMASK };
enum { SIGHUP = 1, SIGTRAP = 5, SIGBUS = 7, SIGKILL = 9, SIGPIPE = 13, SIGCHLD = 17, SIGXFSZ = 25,
       SIGPROF = 27, SIGSYS = 31 };

enum { CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_PROCESS_CPUTIME_ID, CLOCK_THREAD_CPUTIME_ID };
OS_CALL(int, clock_gettime, clockid_t clock, struct timespec *out);
OS_CALL(int, nanosleep, const struct timespec *pause, struct timespec *out_left);
OS_CALL(int, usleep, unsigned microseconds);
#define pause() usleep(UINT_MAX)
OS_CALL(struct tm *, gmtime_r, const time_t *time, struct tm *out);

/* ---- processes ---------------------------------------------------------------------------- */

/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): POSIX's names */
enum { _SC_PAGESIZE, _SC_PHYS_PAGES, _SC_NPROCESSORS_ONLN };
enum { RLIMIT_AS, RLIMIT_DATA, RLIMIT_FSIZE, RLIMIT_NOFILE };
enum { WNOHANG = 1, POSIX_SPAWN_SETSIGMASK = 0, POSIX_SPAWN_SETSIGDEF = 0 };
enum { RTLD_NOW = 0, RTLD_LOCAL = 0, RTLD_GLOBAL = 0 };
#define RTLD_DEFAULT NULL
#define RLIM_INFINITY UINT64_MAX
#define WIFEXITED(status) ((status) >= 0)
#define WIFSIGNALED(status) ((status) < 0)
#define WEXITSTATUS(status) (status)
#define WTERMSIG(status) SIGABRT
#undef environ
#define environ NULL /* posix_spawn always passes the caller's */
typedef uint64_t rlim_t;
struct rlimit {
    rlim_t rlim_cur, rlim_max;
};
typedef int posix_spawnattr_t;
typedef struct {
    int standard[3]; /* the child's descriptors, or -1 for the null device */
} posix_spawn_file_actions_t;
#define posix_spawn_file_actions_init(list)                                                        \
    windows_ignore(list, *(list) = (posix_spawn_file_actions_t){{0, 1, 2}})
#define posix_spawn_file_actions_adddup2(list, fd, to)                                             \
    windows_ignore(list, (list)->standard[to] = (fd))
#define posix_spawn_file_actions_addopen(list, to, null_device, ...)                               \
    windows_ignore(null_device, (list)->standard[to] = -1)
#define posix_spawn_file_actions_destroy windows_ignore
#define posix_spawnattr_init windows_ignore
#define posix_spawnattr_destroy windows_ignore
#define posix_spawnattr_setflags windows_ignore
#define posix_spawnattr_setsigmask windows_ignore
#define posix_spawnattr_setsigdefault windows_ignore

OS_CALL(int, posix_spawn, pid_t *out_pid, const char *path, const posix_spawn_file_actions_t *files,
        const posix_spawnattr_t *attributes, char *const argv[], char *const variables[]);
OS_CALL(pid_t, waitpid, pid_t pid, int *out_status, int options);
OS_CALL(int, kill, pid_t pid, int number);
OS_CALL(pid_t, getpid, void);
OS_CALL(uid_t, geteuid, void);
OS_CALL(int, gethostname, char *to, size_t capacity);
OS_CALL(int, getrlimit, int resource, struct rlimit *out);
OS_CALL(long, sysconf, int name);
OS_CALL(int, getentropy, void *to, size_t size);
OS_CALL(char *, getenv, const char *name);
char *secure_getenv(const char *name) __asm__("sdb__windows_getenv");
OS_CALL(int, setenv, const char *name, const char *value, int replaces);
OS_CALL(void *, dlopen, const char *path, int flags);
OS_CALL(void *, dlsym, void *library, const char *name);
OS_CALL(int, dlclose, void *library);
OS_CALL(char *, dlerror, void);

/* ---- text --------------------------------------------------------------------------------- */

typedef struct {
    int previous_mode; /* 0 until it is in use */
    char previous_name[];
} *locale_t;
enum { LC_ALL_MASK };
OS_CALL(locale_t, newlocale, int mask, const char *name, locale_t base);
OS_CALL(locale_t, uselocale, locale_t locale);
#define freelocale free

#undef strcasecmp
#undef strncasecmp
#define strcasecmp _stricmp
#define strncasecmp _strnicmp
#define strdup _strdup
#define strtok_r strtok_s
OS_CALL(double, sqrt, double x);
OS_CALL(double, fma, double x, double y, double z);
OS_CALL(char *, strerror, int error);
OS_CALL(char *, strndup, const char *text, size_t size);
OS_CALL(char *, stpcpy, char *to, const char *text);
OS_CALL(char *, strcasestr, const char *text, const char *part);
OS_CALL(void *, memmem, const void *data, size_t size, const void *part, size_t part_size);
OS_CALL(void, explicit_bzero, void *memory, size_t size);
OS_CALL(void *, reallocarray, void *memory, size_t count, size_t size);
OS_CALL(void, qsort_r, void *items, size_t count, size_t size,
        int (*compare)(const void *, const void *, void *), void *context);

#define LITTLE_ENDIAN __ORDER_LITTLE_ENDIAN__
#define BYTE_ORDER LITTLE_ENDIAN
#define htonl __builtin_bswap32
#define htobe16 __builtin_bswap16
#define htobe32 __builtin_bswap32
#define htobe64 __builtin_bswap64
#define be16toh __builtin_bswap16
#define be32toh __builtin_bswap32
#define be64toh __builtin_bswap64
#define htole16(value) ((uint16_t)(value))
#define htole32(value) ((uint32_t)(value))
#define htole64(value) ((uint64_t)(value))
#define le16toh htole16
#define le32toh htole32
#define le64toh htole64

#include "engine/platform/windows/windows_program.h"

#endif
