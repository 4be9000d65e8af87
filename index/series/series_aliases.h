/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_aliases.h: the days on which a table has points that were written through an alias.
 *
 * An alias is a name of line protocol in another case than the table's, or a field that sets a tag.
 * The protocol keeps such points apart from others, and the table cannot, so a later line must not
 * replace their values. A mark's key ends in a random number, so that writers never conflict.
 */
#ifndef SDB_INDEX_SERIES_SERIES_ALIASES_H
#define SDB_INDEX_SERIES_SERIES_ALIASES_H

#include <sdb/kv.h>
#include <stdbool.h>

enum { ALIAS_KEY_SIZE = 13 };
#define ALIAS_ANY_DAY UINT32_MAX

/* The number of the UTC day of a valid time. */
uint32_t sdb__series_alias_day(int64_t time);
/* `day` may be ALIAS_ANY_DAY. */
SDB_MUST_USE sdb_status sdb__series_has_alias(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day,
                                              bool *out_has);
SDB_MUST_USE sdb_status sdb__series_mark_alias(sdb_txn *txn, sdb_keyspace *keyspace, uint32_t day);

#endif
