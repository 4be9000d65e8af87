/* SPDX-License-Identifier: Apache-2.0 */
/*
 * descriptor.h: file descriptors that stay out of the host program's way.
 *
 * They are never 0, 1 or 2, where the program's own output would land, and are closed on exec. A
 * `struct descriptor` is also closed in the child of a fork(), so the child holds no lock of its
 * parent's and cannot write to its parent's files.
 */
#ifndef SDB_ENGINE_IO_DESCRIPTOR_H
#define SDB_ENGINE_IO_DESCRIPTOR_H

#include <sys/types.h>

#include "engine/base/fork_watch.h"

struct descriptor {
    int fd; /* -1 in a forked child */
    struct fork_watch watch;
};

/*
 * Returns `fd` if it is negative or above 2, otherwise a duplicate above 2; the original is then
 * closed. Returns -1 with errno set if there is no free descriptor.
 */
int sdb__fd_raise(int fd);

/* openat(2) for short-lived use, retried on EINTR. Returns -1 with errno set on failure. */
int sdb__fd_open(int folder, const char *path, int flags, mode_t mode);

/* The same for a long-lived descriptor, which must not move in memory. Returns 0 or an errno. */
int sdb__descriptor_open(struct descriptor *descriptor, int folder, const char *path, int flags,
                         mode_t mode);
/* Takes over `fd`. Call it in the sdb__fork_block section in which `fd` was created. */
void sdb__descriptor_adopt(struct descriptor *descriptor, int fd);
/*
 * Takes over the result of a call that returns a descriptor or -1, and ends the sdb__fork_block
 * section in which it ran. Returns 0 or an errno.
 */
int sdb__descriptor_finish(struct descriptor *out, int fd);
void sdb__descriptor_close(struct descriptor *descriptor);

/* rename(2) that never replaces `to`. Returns 0, or -1 with errno set: EEXIST if `to` exists. */
int sdb__rename_new(const char *from, const char *to);

#endif
