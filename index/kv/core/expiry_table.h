/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_table.h: the delays that the expiry clocks of one file share, in shared memory.
 *
 * Each clock posts its delays here and obeys all that are posted, so the clocks agree. There is no
 * lock, because a process may be stopped or killed at any instruction. An entry never changes: its
 * replacement is posted before it is removed. A process that dies within a post wastes one entry.
 */
#ifndef SDB_INDEX_KV_CORE_EXPIRY_TABLE_H
#define SDB_INDEX_KV_CORE_EXPIRY_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { EXPIRY_TABLE_ENTRIES = 512 };

/* The first two end with their handle. The others outlast it. */
enum expiry_delay_kind { DELAY_HOLD, DELAY_RENEWAL, DELAY_GRACE, DELAY_RETRY, DELAY_EXTENSION };
enum { DELAY_HOLD_KINDS = DELAY_RENEWAL + 1 };

/* The clocks stay at `limit_ms` until the source reaches `until_ms`. */
struct expiry_delay {
    enum expiry_delay_kind kind;
    uint64_t limit_ms, until_ms;
    uint64_t lag_ms; /* an extension keeps them at most this far behind the source */
};

/* All zeros is an empty table. It is a part of the protocol between processes. */
struct expiry_table {
    _Atomic uint64_t changes, last_serial;
    _Atomic uint64_t reached_ms; /* the latest reading of any clock */
    _Atomic uint64_t end; /* no entry from here on has been used */
    _Atomic uint64_t tags[EXPIRY_TABLE_ENTRIES];
    struct expiry_entry {
        _Atomic uint64_t handle, kind, limit_ms, until_ms, lag_ms;
    } entries[EXPIRY_TABLE_ENTRIES];
};

/* A handle's access to a table. */
struct expiry_peer {
    struct expiry_table *table;
    uint64_t handle;                                  /* its id, or 0 if it may only read */
    bool (*is_alive)(void *context, uint64_t handle); /* must not take a lock */
    void *context;
};

struct expiry_query {
    uint64_t source_ms, deadline_ms;
    uint64_t own_tags[DELAY_HOLD_KINDS]; /* entries to leave out */
};

/* The first three are UINT64_MAX if no delay sets them. */
struct expiry_limits {
    uint64_t renewal_ms, other_ms; /* the latest time that renewals allow, and that the rest do */
    uint64_t retry_ms;             /* the same for DELAY_RETRY alone */
    uint64_t end_ms;               /* when the extensions let the query's deadline pass */
};

/* Returns the entry's tag, or 0 if the table is full or the peer may only read. */
uint64_t sdb__expiry_table_post(const struct expiry_peer *peer, struct expiry_delay delay,
                                uint64_t source_ms);
/* Does nothing if the tag is 0, or the entry is gone. */
void sdb__expiry_table_remove(const struct expiry_peer *peer, uint64_t tag);
/* Records that a clock has moved, forward or back. `peer` may be NULL. */
void sdb__expiry_table_note_time(const struct expiry_peer *peer, uint64_t from_ms, uint64_t to_ms);
/* `peer` may be NULL. Also removes the entries that have ended. */
struct expiry_limits sdb__expiry_table_read(const struct expiry_peer *peer,
                                            const struct expiry_query *query);

#endif
