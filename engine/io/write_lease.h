/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_lease.h: a right to change a database's files, which another process can revoke.
 *
 * The holder may be stopped at any instruction, and continue after it has lost the lease. So each
 * kind of change is either excluded from revocation, or harmless afterwards:
 *
 *   superblocks, truncation,   are made inside a *section*. A lease cannot be revoked while one is
 *   names of log segments      open, and none opens afterwards.
 *   other blocks of the file   lie below `limit`, which is raised before the lease is tested. They
 *                              are free in the last checkpoint, and a successor leaves them alone.
 *   records of the log         go to segments that a successor removes. The holder tests the lease
 *                              after it has written a record, and before it relies on it.
 *
 * The holder *pins* the lease to keep other processes from revoking it. After a fatal error the
 * holder *resigns*: its pins are dropped, no new section opens, and the lease is revoked when the
 * last section ends. The holder stops reading too, so `limit` falls to 0 after its last write,
 * unless it has mapped the file: values that it has lent out are then still in those blocks.
 */
#ifndef SDB_ENGINE_IO_WRITE_LEASE_H
#define SDB_ENGINE_IO_WRITE_LEASE_H

#include <stdatomic.h>

#include "engine/io/io.h"

enum { LEASE_PIN_SHIFT = 24, LEASE_TAG_SHIFT = 32 };

/* In memory that the processes share. */
struct lease_state {
    _Atomic uint64_t gate;  /* from the top: the holder's tag, pins, open sections; 0: revoked */
    _Atomic uint64_t limit; /* the holder uses no byte of the file from here on */
};

struct write_lease {
    /* NULL: there is no lease, and everything is allowed. It is set after the other fields. */
    struct lease_state *_Atomic state;
    uint32_t tag;               /* not 0 */
    const struct io_file *file; /* the database */
    bool follows_revoked;       /* an earlier holder may still have segments of the log locked */
    uint8_t database_id[16];    /* by which they are recognized */
    _Atomic unsigned writes;    /* to `file`, that are under way */
    _Atomic bool has_resigned, keeps_limit;
};

static inline bool lease_is_revoked(const struct write_lease *lease)
{
    return lease->state && atomic_load(&lease->state->gate) >> LEASE_TAG_SHIFT != lease->tag;
}

/* Opens a section. False if the lease was revoked. Sections nest, and belong to no thread. */
bool sdb__write_lease_enter(const struct write_lease *lease);
void sdb__write_lease_leave(const struct write_lease *lease);
/* True if the lease is revoked now. False if a section is open, or the lease is pinned. */
bool sdb__write_lease_revoke(struct lease_state *state);
/* These three do nothing once the lease is revoked or resigned. There can be up to 255 pins. */
void sdb__write_lease_pin(const struct write_lease *lease);
void sdb__write_lease_unpin(const struct write_lease *lease);
void sdb__write_lease_resign(struct write_lease *lease);
/* Keeps `limit` from falling at a resignation. False if that comes too late. */
bool sdb__write_lease_keep_limit(struct write_lease *lease);

/* sdb__write_lease_enter for a change to `path`. Fails with SDB_IO and ESTALE. */
SDB_MUST_USE sdb_status sdb__write_lease_begin(const struct write_lease *lease, const char *path);
/* Whether an operation other than a read may start. It may be asked more than once. */
bool sdb__write_lease_admits(struct io_op *op);
/* Called when any operation has ended, also one that was refused. */
void sdb__write_lease_end_op(struct io_op *op);
/* The backend's lease, or one that allows everything if `path` is not subject to it. */
const struct write_lease *sdb__write_lease_of(const struct io *io, const char *path);

#endif
