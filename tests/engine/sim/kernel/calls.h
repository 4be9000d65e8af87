/* SPDX-License-Identifier: Apache-2.0 */
/* calls.h: declares sys_NAME, with the system's own prototype, for each call of the platform. */
#ifndef SDB_TESTS_ENGINE_SIM_KERNEL_CALLS_H
#define SDB_TESTS_ENGINE_SIM_KERNEL_CALLS_H

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <malloc.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "engine/platform/platform.h"
#include "tests/engine/sim/kernel/kernel.h"

struct tls_index {
    unsigned long module, offset;
};

/* These have no header, or that of an optional library. */
void *__tls_get_addr(const struct tls_index *index); /* NOLINT(*-reserved-identifier) */
int RAND_bytes(unsigned char *buffer, int size);
int io_uring_queue_init(unsigned entries, void *ring, unsigned flags);
int io_uring_queue_init_params(unsigned entries, void *ring, void *parameters);

#define DECLARE_CALL(name) __typeof__(name) sys_##name;
PLATFORM_CALLS(DECLARE_CALL)
#undef DECLARE_CALL

#endif
