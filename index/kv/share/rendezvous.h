/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rendezvous.h: how processes find each other and prove their rights.
 *
 * Each process that has a shared database listens on one abstract unix socket, named after a random
 * token. It publishes the token as the extent of an open-file-description lock far beyond the end
 * of the database file. So nothing is left behind by a crash, and paths play no part.
 *
 *   owner    write lock from OWNER - uid to OWNER + token. All such locks overlap, so taking one
 *            is also the election. Only a process that may write the file can take it.
 *   reader   read lock on READERS + token: a read-only handle that has opened the file itself
 *   slot     write lock on SLOTS + n: the guest whose commit receipts have the number n
 */
#ifndef SDB_INDEX_KV_SHARE_RENDEZVOUS_H
#define SDB_INDEX_KV_SHARE_RENDEZVOUS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "engine/io/descriptor.h"

enum { SLOTS_MAX = 65536 };

struct address {
    uint64_t token;
    uid_t uid;
};

/* The first packet on a connection. */
enum hello_kind {
    HELLO_OPEN,  /* a new session; comes with the guest's descriptor of the file */
    HELLO_JOIN,  /* another channel of a session; also comes with that descriptor */
    HELLO_PROBE, /* asks only for a sign of life */
    HELLO_YIELD  /* asks a reader to unlock the file */
};
struct hello {
    uint32_t version, kind; /* stay first in every version of the protocol */
    uint64_t slot;          /* + 1; 0 for a guest that only reads */
    uint64_t secret[2];     /* identifies the session */
    uint64_t device, inode;
};

/* The answer. WELCOME_OK to a guest comes with the descriptor of the channel's shared memory. */
enum welcome_code {
    WELCOME_OK,
    WELCOME_AGAIN, /* not now: look for the owner again */
    WELCOME_SLOT_IN_USE,
    WELCOME_DENIED,
    WELCOME_VERSION,
    WELCOME_EXHAUSTED
};
struct welcome {
    uint32_t code; /* stays first */
    uint32_t page_size, archives;
    char path[PATH_MAX]; /* by which the owner opened the file; only its used part is sent */
};

/* ---- locks. `fd` is the database file. Functions that return an int return 0 or an errno. --- */

uint64_t sdb__rendezvous_token(void);
bool sdb__rendezvous_find_owner(int fd, struct address *out);
/* EAGAIN if there is an owner. */
int sdb__rendezvous_claim(int fd, uint64_t token);
bool sdb__rendezvous_find_reader(int fd, uint64_t *out_token);
int sdb__rendezvous_add_reader(int fd, uint64_t token);
/* Locks the lowest free slot from *slot on. */
int sdb__rendezvous_take_slot(int fd, uint32_t *slot);
void sdb__rendezvous_free_slot(int fd, uint32_t slot);
/* Releases all locks of this open file, including the engine's. */
void sdb__rendezvous_release(int fd);
/* Closing any descriptor of a file drops the lock that shows its holder's pid. This restores it. */
void sdb__rendezvous_show_pid(int fd);

/* ---- sockets ------------------------------------------------------------------------------ */

int sdb__rendezvous_listen(uint64_t token, struct descriptor *out);
int sdb__rendezvous_accept(int listener, struct descriptor *out);
/* Does not block. *out_pid is set if the socket was reached, and so is *out_uid. */
int sdb__rendezvous_connect(uint64_t token, struct descriptor *out, pid_t *out_pid, uid_t *out_uid);
/* Sends one packet, with a descriptor unless `fd` is negative. Does not block. */
int sdb__rendezvous_send(int socket, const void *data, size_t size, int fd);
/*
 * Receives one packet without blocking. *size is its capacity, and then its size. `out_passed` gets
 * the descriptor that came with it, or fd -1. ECONNRESET if the peer has closed the connection.
 */
int sdb__rendezvous_receive(int socket, void *data, size_t *size, struct descriptor *out_passed);
/* Closes a descriptor unless its fd is negative, and sets that to -1. */
void sdb__rendezvous_close(struct descriptor *descriptor);

#endif
