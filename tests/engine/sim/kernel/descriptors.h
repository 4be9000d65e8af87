/* SPDX-License-Identifier: Apache-2.0 */
/* descriptors.h: open files of all kinds, and the descriptor table of a process. */
#ifndef SDB_TESTS_ENGINE_SIM_KERNEL_DESCRIPTORS_H
#define SDB_TESTS_ENGINE_SIM_KERNEL_DESCRIPTORS_H

#include <sys/socket.h>

#include "tests/engine/sim/kernel/kernel.h"

struct open_file;

/*
 * What a kind of file can do. No operation waits: it returns -EAGAIN, and the caller polls. Errors
 * are negative errno values. Whatever changes the result of `poll` calls notify_pollers.
 */
struct file_ops {
    int (*poll)(const struct open_file *file); /* POLLIN, POLLOUT, POLLHUP and so on */
    ssize_t (*receive)(struct open_file *file, struct msghdr *message, int flags);
    ssize_t (*send)(struct open_file *file, const struct msghdr *message, int flags);
    void (*release)(struct open_file *file);

    /* Sockets only. */
    int (*bind)(struct open_file *file, const struct sockaddr *address, socklen_t size);
    int (*listen)(struct open_file *file);
    int (*connect)(struct open_file *file, const struct sockaddr *address, socklen_t size);
    int (*accept)(struct open_file *file, struct open_file **out_file, struct sockaddr *out_address,
                  socklen_t *size);
    int (*shutdown)(struct open_file *file, int how);
    int (*get_option)(struct open_file *file, int level, int name, void *out, socklen_t *size);
    int (*get_name)(struct open_file *file, struct sockaddr *out_address, socklen_t *size);
};

/* An open file description. Its memory stays after the last reference, since threads get killed. */
struct open_file {
    const struct file_ops *ops;
    unsigned references;
    int flags;
    struct inode *inode; /* or NULL */
    uint64_t position;
    uint64_t receive_timeout_ns; /* 0: none */
    bool resets_on_close;        /* SO_LINGER with a time of 0 */
    void *state;
};

/* The caller has its one reference. */
struct open_file *file_new(const struct file_ops *ops, int flags, void *state);
void file_release(struct open_file *file);
/* Takes over the caller's reference. Returns the descriptor, or -1 with errno. */
int descriptor_add(struct open_file *file);
/* Returns NULL with errno if the descriptor is not open. */
struct open_file *descriptor_get(int fd);
void descriptors_close_all(struct sim_process *process);

/* Waits until the file reports one of the events, an error or a hang-up. False at the deadline. */
bool file_await(struct open_file *file, int events, uint64_t deadline_ns);
/* These wait unless the file or the flags say otherwise, and return -1 with errno. */
ssize_t file_receive(struct open_file *file, struct msghdr *message, int flags);
ssize_t file_send(struct open_file *file, const struct msghdr *message, int flags);

/* Return NULL with errno for a type that they do not support. */
struct open_file *unix_socket_new(int type);
struct open_file *tcp_socket_new(int type);

/* Turns a negative errno value into -1 and errno. */
static inline ssize_t system_result(ssize_t result)
{
    return result < 0 ? fail_with((int)-result) : result;
}

#endif
