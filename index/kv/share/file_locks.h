/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_locks.h: what processes tell each other by locking bytes far beyond the end of the file.
 *
 * They belong to a descriptor (sdb__os_lock). So a crash leaves nothing behind, and neither paths
 * nor namespaces play a part. Only a process that may write the file can take a write lock.
 *
 * Holds and seats lie in the range that a handle which does not share locks as a whole, as every
 * handle of version 0.2 does. Such handles and sharing ones therefore refuse each other.
 */
#ifndef SDB_INDEX_KV_SHARE_FILE_LOCKS_H
#define SDB_INDEX_KV_SHARE_FILE_LOCKS_H

#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { SEATS_MAX = 64, SLOTS_MAX = 65536 };

/* Tokens, tickets and inode numbers are taken modulo this. */
#define LOCK_NUMBERS (INT64_C(1) << 53)

/* Read lock on n + 1 bytes: a reader needs the first n bytes of the file as they are. */
#define LOCKS_HOLDS (INT64_C(1) << 60)
/* Write lock on byte n: the lazy reader with the id n. It keeps out all that do not share. */
#define LOCKS_LAZY (LOCKS_SEATS - LOCK_NUMBERS)
/* Write lock whose extent gives a uid and a token: the owner, or one that was deposed. */
#define LOCKS_SEATS (INT64_C(1) << 61)
/* Write lock on byte token: the owner in this seat was deposed. It ends together with the seat. */
#define LOCKS_DEPOSED(seat) (LOCKS_PID - ((int64_t)(seat) + 1) * LOCK_NUMBERS)
/* Shows a pid; see engine/io/posix_files.c. */
#define LOCKS_PID (INT64_C(1) << 62)
/* Read lock: a process cannot reach the owner's abstract socket. */
#define LOCKS_WANTS_SOCKET (LOCKS_PID + 1)
/* Read lock: a handle that shares the file. Write lock: it is being replaced (replace_lock.c). */
#define LOCKS_OPEN (LOCKS_PID + 2)
/* Write lock: the shipper. Read locks: a standby, and one that waits (core/shipping_owner.h). */
#define LOCKS_SHIPPER (LOCKS_PID + 4)
#define LOCKS_STANDBY (LOCKS_PID + 6)
#define LOCKS_HURRY   (LOCKS_PID + 8)
/* Write lock on byte n: the guest whose commit receipts have the number n. */
#define LOCKS_SLOTS (LOCKS_PID + SLOTS_MAX)
/* Read lock on byte n: the handle or the ticket with the id n still exists. */
#define LOCKS_ALIVE (LOCKS_PID + LOCK_NUMBERS)
/* Read lock on byte n: the file with inode n is in use as this database's board. */
#define LOCKS_BOARDS (LOCKS_PID + 2 * LOCK_NUMBERS)
/* Write lock on byte n + token: the socket file with inode n is that owner's. */
#define LOCKS_SOCKETS (LOCKS_PID + 3 * LOCK_NUMBERS)
/* Read lock, and write lock, on the hash of a secret: a guest's proof of its rights. */
#define LOCKS_MAY_READ (LOCKS_PID + 4 * LOCK_NUMBERS)
#define LOCKS_MAY_WRITE (LOCKS_PID + 5 * LOCK_NUMBERS)

struct address {
    uint64_t token; /* names the socket */
    uid_t uid;
    unsigned seat;
};

/* `fd` is the database file. An int result is 0 or an errno, and EAGAIN means a conflict. */

/* A random number from 2 to below LOCK_NUMBERS. */
uint64_t sdb__file_lock_token(void);
int sdb__file_lock_set(int fd, short type, int64_t area, uint64_t number);
/* Whether another open file has a lock that conflicts with one of `type`. True if in doubt. */
bool sdb__file_lock_conflicts(int fd, short type, int64_t area, uint64_t number);
/* Whether a handle that does not share, or another program, is in the way of a seat or a hold. */
bool sdb__file_lock_is_foreign(int fd, short type);
/* Closing any descriptor of a file drops the lock that shows its holder's pid. This sets it. */
void sdb__file_lock_show_pid(int fd, short type);
/* Returns the other process that shows its pid, or 0. */
pid_t sdb__file_lock_find_pid(int fd);
/* Whether another open file has any lock. Guests of version 0.3 do not lock LOCKS_OPEN. */
bool sdb__file_lock_is_in_use(int fd);
/* Takes the lock of a handle that does not share. */
int sdb__file_lock_data(int fd, short type);
/* Releases this open file's seat or hold. */
void sdb__file_lock_vacate(int fd);

/*
 * A guest proves that it may read the file, or also write it, by locking the hash of a secret. Any
 * reader can see the locks, but only the guest can tell the owner the secret. A descriptor would
 * not do as proof, because with POSIX locks the owner could never close it.
 */
struct rights_proof {
    uint64_t device, inode, secret[2];
};
/* Withdraw the proof also after a failure. */
int sdb__rights_prove(int fd, bool may_write, struct rights_proof *out);
void sdb__rights_withdraw(int fd, const struct rights_proof *proof);
bool sdb__rights_verify(int fd, bool may_write, const struct rights_proof *proof);

/* Finds the lowest seat from `first` on that another open file has. */
bool sdb__seat_find(int fd, unsigned first, struct address *out);
int sdb__seat_take(int fd, unsigned seat, uint64_t token);
/* Releases this open file's seat, but not its hold. */
void sdb__seat_release(int fd);

/* The length of the longest hold of another open file, in bytes; 0 if there is none. */
uint64_t sdb__hold_longest(int fd);
/* Shortens this open file's hold so that it covers none of the file, or extends it again. */
void sdb__hold_release(int fd);
bool sdb__hold_widen(int fd, uint64_t file_bytes);
/* Releases the whole hold and LOCKS_LAZY, but not a seat. */
void sdb__hold_end(int fd);

#endif
