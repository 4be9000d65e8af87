/* SPDX-License-Identifier: Apache-2.0 */
/* old_time_key.h: the checks of a writer for a unique key with an old TIMESTAMP. */
#ifndef SDB_SQL_LEGACY_DML_OLD_TIME_KEY_H
#define SDB_SQL_LEGACY_DML_OLD_TIME_KEY_H

#include "sql-lite-frontend/dml/writer.h"

/*
 * Does writing w->row, whose key is `own` if it exists, add a duplicate to a unique key? Then
 * w->other_key is the key of a row that it collides with. `index` NULL: the primary key. Otherwise
 * w->entry must be the row's key in it, without a NULL.
 */
SDB_MUST_USE sdb_status sdb__old_time_key_collides(struct writer *w, const struct index *index,
                                                   int64_t number, sdb_slice own, bool *out);
/* The same for any row but `own`, also if that is stored with this key already. It only reads. */
SDB_MUST_USE sdb_status sdb__old_time_key_find(struct writer *w, const struct index *index,
                                               int64_t number, sdb_slice own, bool *out_found);
/* SDB_CORRUPT, with a message that names both: the row w->key equals another in its primary key. */
SDB_MUST_USE sdb_status sdb__old_time_key_verify(struct writer *w);

#endif
