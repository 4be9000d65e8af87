/* SPDX-License-Identifier: Apache-2.0 */
/*
 * platform.h: the platform interface, which is every call by which the libraries reach Linux.
 *
 * The calls keep their usual names and prototypes, so a normal build binds them to the C library at
 * no cost. The simulator (tests/engine/sim) renames them in the compiled objects, and implements
 * them. `make lint` fails if a library imports a function of the C library that is neither listed
 * here nor in build-aux/pure-functions.
 *
 * To add a call, list it here. A simulated run fails if it reaches a call that the simulator lacks.
 */
#ifndef SDB_ENGINE_PLATFORM_PLATFORM_H
#define SDB_ENGINE_PLATFORM_PLATFORM_H

#define PLATFORM_THREADS(X)                                                                        \
    X(pthread_create) X(pthread_detach) X(pthread_join) X(pthread_self) X(pthread_once)            \
    X(pthread_sigmask) X(sched_yield) X(sched_getaffinity) X(sched_getcpu) X(nice) X(prctl)        \
    X(gettid) X(pthread_getattr_np) X(__tls_get_addr)

/* `syscall` is here for futexes. Its other uses are file calls that musl has no function for. */
#define PLATFORM_LOCKS(X)                                                                          \
    X(pthread_mutex_init) X(pthread_mutex_destroy) X(pthread_mutex_lock) X(pthread_mutex_trylock)  \
    X(pthread_mutex_timedlock) X(pthread_mutex_unlock) X(pthread_cond_init)                        \
    X(pthread_cond_destroy) X(pthread_cond_wait) X(pthread_cond_timedwait) X(pthread_cond_signal)  \
    X(pthread_cond_broadcast) X(pthread_rwlock_init) X(pthread_rwlock_destroy)                     \
    X(pthread_rwlock_rdlock) X(pthread_rwlock_tryrdlock) X(pthread_rwlock_wrlock)                  \
    X(pthread_rwlock_trywrlock) X(pthread_rwlock_unlock) X(syscall)

#define PLATFORM_CLOCKS(X) X(clock_gettime) X(nanosleep) X(localtime_r)

/* libsodium's random bytes come through dlsym. */
#define PLATFORM_RANDOM(X) X(getrandom) X(RAND_bytes)

#define PLATFORM_MEMORY(X)                                                                         \
    X(malloc) X(calloc) X(realloc) X(free) X(strdup) X(strndup) X(malloc_usable_size)              \
    X(malloc_trim) X(mallinfo2) X(mmap) X(munmap) X(madvise) X(msync) X(memfd_create)

#define PLATFORM_FILES(X)                                                                          \
    X(open) X(openat) X(mkostemp) X(close) X(dup2) X(dup3) X(fcntl) X(flock) X(read) X(write)      \
    X(pread) X(pwrite) X(preadv) X(preadv2) X(lseek) X(sendfile) X(ftruncate) X(fallocate)         \
    X(posix_fallocate) X(posix_fadvise) X(fsync) X(fdatasync) X(sync) X(syncfs) X(sync_file_range) \
    X(stat) X(lstat) X(fstat) X(fstatat) X(statx) X(fstatfs) X(statvfs) X(fstatvfs) X(access)      \
    X(faccessat) X(chmod) X(fchmod) X(fchown) X(fgetxattr) X(flistxattr) X(fsetxattr)              \
    X(fremovexattr) X(fopen) X(fclose) X(fgets) X(fread) X(inotify_init1) X(inotify_add_watch)     \
    X(inotify_rm_watch)

#define PLATFORM_NAMES(X)                                                                          \
    X(link) X(linkat) X(unlink) X(unlinkat) X(rename) X(renameat) X(mkdir) X(mkdirat) X(mkdtemp)   \
    X(rmdir) X(opendir) X(fdopendir) X(readdir) X(dirfd) X(closedir) X(readlink) X(readlinkat)     \
    X(realpath) X(getcwd)

/* The other functions of liburing need a ring from one of these. */
#define PLATFORM_RINGS(X) X(io_uring_queue_init) X(io_uring_queue_init_params)

#define PLATFORM_SOCKETS(X)                                                                        \
    X(socket) X(socketpair) X(bind) X(listen) X(accept4) X(connect) X(shutdown) X(send) X(sendmsg) \
    X(recv) X(recvmsg) X(getsockname) X(getsockopt) X(setsockopt) X(getaddrinfo) X(freeaddrinfo)   \
    X(gethostname) X(pipe2) X(eventfd) X(poll) X(ppoll) X(epoll_create1) X(epoll_ctl) X(epoll_wait)

#define PLATFORM_PROCESS(X)                                                                        \
    X(getpid) X(geteuid) X(getenv) X(secure_getenv) X(sysconf) X(getrlimit) X(setrlimit)           \
    X(getrusage) X(setitimer) X(sigtimedwait) X(pthread_atfork) X(fork) X(posix_spawn) X(kill)     \
    X(getauxval) X(waitpid) X(wait4) X(dlsym) X(dlopen) X(dlclose)

#define PLATFORM_CALLS(X)                                                                          \
    PLATFORM_THREADS(X) PLATFORM_LOCKS(X) PLATFORM_CLOCKS(X) PLATFORM_RANDOM(X) PLATFORM_MEMORY(X) \
    PLATFORM_FILES(X) PLATFORM_NAMES(X) PLATFORM_RINGS(X) PLATFORM_SOCKETS(X) PLATFORM_PROCESS(X)

#endif
