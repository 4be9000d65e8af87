/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/io/uring_ring.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "engine/base/status.h"

/*
 * liburing maps and unmaps rings by system calls that the thread sanitizer does not see. It has to
 * be told that a ring is created after the one that had the same address was destroyed.
 */
#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
static char rings;
static void ring_begins(void) { __tsan_acquire(&rings); }
static void ring_ends(void) { __tsan_release(&rings); }
#else
static void ring_begins(void) {}
static void ring_ends(void) {}
#endif

static bool supports_operations(struct io_uring *ring)
{
    static const int wanted[] = {IORING_OP_READ, IORING_OP_WRITE, IORING_OP_FSYNC,
                                 IORING_OP_FALLOCATE};
    enum { OPERATIONS = 64 };
    union {
        struct io_uring_probe probe;
        char room[sizeof(struct io_uring_probe) + OPERATIONS * sizeof(struct io_uring_probe_op)];
    } answer;

    memset(&answer, 0, sizeof answer);
    if (io_uring_register_probe(ring, &answer.probe, OPERATIONS) < 0) return false;
    for (size_t i = 0; i < sizeof wanted / sizeof wanted[0]; i++)
        if (!io_uring_opcode_supported(&answer.probe, wanted[i])) return false;
    return true;
}

/* Returns 0 or an errno. The ring is valid in either case. */
static int prepare_ring(struct io_uring *ring)
{
    int fd = ring->ring_fd;

    if (fd <= STDERR_FILENO) {
        int higher = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);

        if (higher < 0) return errno;
        (void)close(fd);
        ring->ring_fd = ring->enter_ring_fd = higher;
    }
    return supports_operations(ring) ? -io_uring_ring_dontfork(ring) : EOPNOTSUPP;
}

int sdb__uring_ring_open(struct kernel_ring *ring, unsigned depth)
{
    int error;

    sdb__fork_block();
    error = -io_uring_queue_init(depth, &ring->ring, 0);
    ring_begins();
    if (!error) {
        error = prepare_ring(&ring->ring);
        if (error)
            io_uring_queue_exit(&ring->ring);
        else
            sdb__descriptor_adopt(&ring->descriptor, ring->ring.ring_fd);
    }
    sdb__fork_unblock();
    return error;
}

void sdb__uring_ring_close(struct kernel_ring *ring)
{
    sdb__fork_block();
    sdb__fork_watch_remove(&ring->descriptor.watch);
    ring_ends();
    if (ring->descriptor.fd >= 0) io_uring_queue_exit(&ring->ring);
    sdb__fork_unblock();
}

/*
 * Each call has an invalid argument. The kernel's usual complaint about it shows that the call
 * exists and that no seccomp filter forbids it.
 */
int sdb__uring_probe(void)
{
    struct io_uring_params params = {0};

    (void)syscall(__NR_io_uring_setup, 0, &params);
    if (errno != EINVAL) return errno;
    (void)syscall(__NR_io_uring_enter, INT_MAX, 0, 0, 0, NULL, 0);
    if (errno != EBADF) return errno;
    (void)syscall(__NR_io_uring_register, INT_MAX, IORING_REGISTER_PROBE, NULL, 0);
    return errno == EBADF ? 0 : EOPNOTSUPP;
}

sdb_status sdb__uring_fail(int error, bool falls_back)
{
    const char *what = "io_uring could not be set up";

    if (error == ENOSYS) what = "this kernel has no io_uring";
    if (error == EPERM || error == EACCES) what = "io_uring is not permitted here";
    if (error == ENOMEM) what = "not enough memory for io_uring (see ulimit -l)";
    if (error == EOPNOTSUPP) what = "this kernel's io_uring is too old or restricted";
    if (error == EMFILE || error == ENFILE) what = "no descriptor for io_uring (see ulimit -n)";
    return sdb__status_system(error, FAIL(SDB_INVALID, "%s (%s)%s", what, strerror(error),
                                          falls_back ? "" : "; choose the posix backend"));
}
