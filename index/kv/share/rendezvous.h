/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rendezvous.h: how processes find each other and prove their rights.
 *
 * Each process that owns a shared database listens on one local socket, named after a
 * random token. Its seat (file_locks.h) publishes the token.
 */
#ifndef SDB_INDEX_KV_SHARE_RENDEZVOUS_H
#define SDB_INDEX_KV_SHARE_RENDEZVOUS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "engine/io/descriptor.h"
#include "engine/platform/os.h"
#include "index/kv/share/file_locks.h"

enum { SOCKET_NAME_MAX = OS_SOCKET_NAME_MAX };

/* The first packet on a connection. */
enum hello_kind {
    HELLO_OPEN,  /* a new session */
    HELLO_JOIN,  /* another channel of a session */
    HELLO_PROBE  /* asks only for a sign of life */
};
struct hello {
    uint32_t version, kind; /* stay first in every version of the protocol */
    uint64_t slot;          /* + 1; 0 for a guest that only reads */
    uint64_t secret[2];     /* identifies the session */
    uint64_t ticket, member; /* the ids of the session and of the handle (LOCKS_ALIVE) */
    struct rights_proof proof;
};

/*
 * The answer. WELCOME_OK to a guest comes with the descriptor of the channel's shared memory. For a
 * new session that may write, a second packet brings that of the board.
 */
enum welcome_code {
    WELCOME_OK,
    WELCOME_AGAIN, /* not now: look for the owner again */
    WELCOME_SLOT_IN_USE,
    WELCOME_DENIED,
    WELCOME_VERSION,
    WELCOME_EXHAUSTED,
    WELCOME_CHALLENGE, /* only for an encrypted database; see key_proof.h */
    WELCOME_NO_SHARED_MEMORY
};
struct welcome {
    uint32_t code; /* stays first */
    uint32_t page_size, archives;
    char path[PATH_MAX]; /* by which the owner opened the file; only its used part is sent */
};

/* Functions that return an int return 0 or an errno. engine/platform/os.h describes the names. */

void sdb__rendezvous_name(uint64_t token, char out_name[SOCKET_NAME_MAX]);
int sdb__rendezvous_listen(const char *name, struct descriptor *out);
int sdb__rendezvous_accept(int listener, struct descriptor *out);
/* Does not block. *out_pid is set if the socket was reached, and so is *out_uid. */
int sdb__rendezvous_connect(const char *name, struct descriptor *out, pid_t *out_pid,
                            uid_t *out_uid);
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
