/* SPDX-License-Identifier: Apache-2.0 */
/* cursor.h: the state of a cursor, shared by cursor.c and cursor_batch.c. */
#ifndef SDB_INDEX_KV_READ_CURSOR_H
#define SDB_INDEX_KV_READ_CURSOR_H

#include "index/kv/core/range.h"
#include "index/kv/read/read.h"
#include "index/kv/read/scan.h"

enum where { AT_START, AT_ENTRY, BEFORE_FIRST, BEHIND_LAST };

struct sdb_cursor {
    sdb_txn *txn; /* NULL: it has ended */
    sdb_cursor *before, *after; /* the transaction's other cursors */
    sdb_keyspace *keyspace; /* NULL: the cursor has been closed */
    struct scan scan;
    sdb_status scan_status; /* of its last move */
    int direction;          /* in which the scan moves: 1, −1; 0: it stands nowhere */
    bool on_scan;           /* the cursor's entry is the scan's */
    bool omits_large;       /* sdb__cursor_omit_large or sdb__cursor_omit_values */
    enum where where;
    struct buffer key;      /* the position, when it is not the scan's */
    struct buffer previous; /* `key` before it last came to an own entry */
    struct read_value value; /* a large value, or an own one */
    struct buffer target;   /* what is being sought */
    struct bounds bounds;
    struct write_lookahead own; /* the transaction's next entry in the direction of the scan */
    struct dead_run run;        /* of the present move */
};

/* True when a key lies beyond the end that the cursor moves to. */
static inline bool cursor_is_outside(const sdb_cursor *c, struct bytes key)
{
    return c->direction > 0 ? c->bounds.has_upper && compare_keys(key, view(&c->bounds.upper)) >= 0
                            : c->bounds.has_lower && compare_keys(key, view(&c->bounds.lower)) < 0;
}

/* True when the transaction may have changes ahead of the cursor. */
static inline bool cursor_has_own(const sdb_cursor *c)
{
    const struct write_set *writes = &c->txn->writes;
    uint32_t id = c->keyspace->tree.id;

    return writes_may_change(writes, id) &&
           (!lookahead_is_valid(&c->own, writes) || c->own.has_entry ||
            writes_may_cover(writes, id));
}

#endif
