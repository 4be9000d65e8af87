/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_key.h: key parts whose bytes depend on the keys that are already stored.
 *
 * A user-defined collation can only compare two texts, and keyspaces are ordered by memcmp. So such
 * a text is stored after an order-maintenance *label*, chosen between those of its neighbours.
 * Texts that compare equal after the same earlier parts share the bytes of the first of them.
 *
 * An exact part (schema.h) is encoded here too, although it needs no search.
 */
#ifndef SDB_SQL_EXEC_STORED_KEY_H
#define SDB_SQL_EXEC_STORED_KEY_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/schema/rowkey.h"

/* Where a key is stored. Its earlier parts are `head`, and then the buffer from offset `start`. */
struct key_site {
    struct run *run;
    const struct table *table;
    sdb_keyspace *keyspace;
    sdb_slice head;
    size_t start;
};

static inline bool key_needs_search(const struct part *part, const struct value *value)
{
    return (part->own_collation || part->is_exact) && value->type == VALUE_TEXT;
}

/*
 * Like key_add, for a value of which key_needs_search is true. The bytes of a text that is not
 * stored are valid until the keyspace changes. SDB_INVALID: the connection lacks the collation.
 */
SDB_MUST_USE sdb_status sdb__key_search(const struct key_site *site, struct buffer *to,
                                        const struct part *part, const struct value *value);

/* Appends any part of a key that starts at the beginning of `to`. */
static inline sdb_status stored_key_add(struct run *run, const struct table *table,
                                        sdb_keyspace *keyspace, struct buffer *to,
                                        const struct part *part, const struct value *value)
{
    if (!key_needs_search(part, value)) return key_add(run->allocator, to, part, value);
    return sdb__key_search(&(struct key_site){run, table, keyspace, .start = 0}, to, part, value);
}

/*
 * Must precede each put of a key with labels or exact parts. It makes concurrent transactions
 * conflict, because they would choose labels, or add equal keys, without seeing each other's.
 */
SDB_MUST_USE sdb_status sdb__key_lock_labels(sdb_txn *txn, sdb_keyspace *keyspace);

#endif
