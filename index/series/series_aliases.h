/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_aliases.h: marks that record how line protocol has spelled the names of a table.
 *
 * An alias is a name in another case than the table's, or a field that sets a tag. The protocol
 * keeps such points apart and the table cannot, so one spelling must not replace the values of
 * another. Aliases are recorded for each day, and the table's own spellings once.
 *
 * A mark has the key of a pending chunk of no rollup, which release 0.2.0 accepts and ignores.
 * The key has a random part, so that writers of one spelling never conflict.
 *
 * Of two concurrent transactions that write one row in different spellings, the later commit fails:
 *   - if it has not seen the other's mark, because it guards the lock keys that new marks write;
 *   - if each has seen the other's mark, because both lock the row;
 *   - otherwise its own mark is uncommitted, and it guards the pending chunks of the series.
 */
#ifndef SDB_INDEX_SERIES_SERIES_ALIASES_H
#define SDB_INDEX_SERIES_SERIES_ALIASES_H

#include "index/series/series_store.h"

enum { ALIAS_NO_DAY = 0 };               /* has the marks of the table's own spellings */
enum { SPELLING_OWN, SPELLING_SEVERAL }; /* a higher number is the hash of an alias */

static inline bool pending_is_mark(sdb_slice series, const struct pending *p)
{
    return series.size == 1 && p->level == UINT16_MAX && p->id == 0;
}

/* Makes `k` the first key after all marks. */
void sdb__series_key_after_marks(struct store_key *k);
/* The number of the UTC day of a valid time, from 1. */
uint32_t sdb__series_alias_day(int64_t time);
uint32_t sdb__series_alias_hash(sdb_slice name, bool is_tag);

/* `name` is that of a column, or empty for the measurement. */
typedef void spelling_fn(void *context, sdb_slice name, uint32_t spelling);
/* Calls `fn`, which may be NULL, for each entry of a mark's value. */
SDB_MUST_USE sdb_status sdb__series_mark_parse(sdb_slice value, spelling_fn *fn, void *context);

struct marks_found {
    bool has_later_day, has_uncommitted;
};

/* The same for all marks of a day. */
SDB_MUST_USE sdb_status sdb__series_marks_read(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day,
                                               spelling_fn *fn, void *context,
                                               struct marks_found *out);
SDB_MUST_USE sdb_status sdb__series_mark_append(const sdb_allocator *allocator,
                                                struct buffer *entries, const char *name,
                                                uint32_t spelling);
/* Stores the entries as one mark, if there are any, and empties the buffer. */
SDB_MUST_USE sdb_status sdb__series_mark_put(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day,
                                             struct buffer *entries);

/* These make the commit fail if a concurrent transaction has marked any alias, */
SDB_MUST_USE sdb_status sdb__series_guard_aliases(sdb_txn *txn, sdb_keyspace *keyspace);
/* ... has marked another spelling of `name` (with SPELLING_SEVERAL, any), */
SDB_MUST_USE sdb_status sdb__series_guard_spelling(sdb_txn *txn, sdb_keyspace *keyspace,
                                                   const char *name, uint32_t spelling);
/* ... or has changed the raw rows of a series. */
SDB_MUST_USE sdb_status sdb__series_guard_series(sdb_txn *txn, sdb_keyspace *keyspace,
                                                 sdb_slice series);

#endif
