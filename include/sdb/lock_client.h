/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/lock_client.h: a blocking client for the locks of `sdb serve`. It is part of libsdb-server.
 *
 *     sdb_lock_open("http://10.0.0.1:7070,http://10.0.0.2:7070", "report", &options, &lock);
 *     sdb_lock_acquire(lock, SDB_LOCK_FOREVER);
 *     sdb_client_set_fence(client, sdb_lock_fence(lock));
 *     ... write through `client`; call sdb_lock_renew several times in each TTL ...
 *     sdb_lock_release(lock);
 *
 * A handle stands for one named lock, and can acquire it any number of times. It starts no thread,
 * and is for one thread at a time. A program can be paused at any point, so no check of the lease
 * makes a later write safe: only the fencing token does (sdb/fence.h, docs/cluster/locks.md).
 *
 * Any call that reaches a server may return its refusal, such as SDB_DENIED or SDB_LIMIT, and
 * SDB_CANCELLED if the `is_cancelled` of the client options says so.
 */
#ifndef SDB_LOCK_CLIENT_H
#define SDB_LOCK_CLIENT_H

#include <sdb/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_LOCK_FOREVER UINT64_MAX

typedef struct sdb_lock sdb_lock;

/* Zero in a field selects its default. Set `size` to sizeof(sdb_lock_options). All are copied. */
typedef struct sdb_lock_options {
    size_t size;
    const sdb_client_options *client; /* the token and certificates, for all servers */
    uint64_t ttl_ms;                  /* 100 to 86,400,000: 15,000 */
    const char *owner;                /* a label for people, of up to 128 bytes */
} sdb_lock_options;

/*
 * `urls` is one server, or up to 16 nodes of one cluster, separated by commas. A call moves on to
 * the next when one fails. `options` may be NULL. Errors: SDB_INVALID, SDB_IO, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_lock_open(const char *urls, const char *name,
                                              const sdb_lock_options *options, sdb_lock **out_lock);
/*
 * The same for Redlock: `urls` are independent servers, and the lock is held while a majority of
 * them grant it. There is no queue. Its tokens are checked with sdb_fence_advance or the header
 * Sdb-External-Fence. docs/cluster/locks.md says what Redlock does not guarantee.
 */
SDB_API SDB_MUST_USE sdb_status sdb_redlock_open(const char *urls, const char *name,
                                                 const sdb_lock_options *options,
                                                 sdb_lock **out_lock);
/* Frees the handle without releasing the lock, whose lease then expires. Accepts NULL. */
SDB_API void sdb_lock_close(sdb_lock *lock);

/*
 * Waits for the lock for up to `wait_ms`, and keeps its place in the queue across a failover.
 * SDB_BUSY: another client has it. SDB_TIMEOUT: no server, or for Redlock no majority, answered;
 * finding that out may take 5 seconds longer than `wait_ms`. SDB_LOCK_FOREVER fails in this way
 * only if there has been no answer at all. SDB_INVALID: the handle already holds the lock.
 */
SDB_API SDB_MUST_USE sdb_status sdb_lock_acquire(sdb_lock *lock, uint64_t wait_ms);
/*
 * Starts the lease again, trying for up to `timeout_ms`; 0 means one TTL. SDB_CONFLICT: the lease
 * has ended, and the handle no longer holds the lock. After any other error it may be called again.
 */
SDB_API SDB_MUST_USE sdb_status sdb_lock_renew(sdb_lock *lock, uint64_t timeout_ms);
/*
 * Releases the lock. The handle no longer holds it, whatever the result. SDB_CONFLICT: the lease
 * had ended. SDB_TIMEOUT: no answer within 5 seconds, so the lease is left to expire.
 */
SDB_API sdb_status sdb_lock_release(sdb_lock *lock);

/* The fencing token, or 0 if the handle does not hold the lock. */
SDB_API uint64_t sdb_lock_token(const sdb_lock *lock);
/* NAME=TOKEN of the last acquisition, for a fence header; "" before. Valid until the next one. */
SDB_API const char *sdb_lock_fence(const sdb_lock *lock);
/*
 * How long the lease lasts at least, unless someone else releases it: the TTL from when the last
 * successful request was sent, less 1 % and 2 ms for differences between clocks.
 */
SDB_API uint64_t sdb_lock_remaining_ms(const sdb_lock *lock);

#ifdef __cplusplus
}
#endif
#endif
