/* SPDX-License-Identifier: Apache-2.0 */
/*
 * equal_keys.h: uniqueness in a table that holds rows with equal primary keys.
 *
 * An earlier release took those keys for different. They stay apart because the parts that have
 * become equal are exact (schema.h). Such a table accepts no further equal key.
 */
#ifndef SDB_SQL_LEGACY_DML_EQUAL_KEYS_H
#define SDB_SQL_LEGACY_DML_EQUAL_KEYS_H

#include "sql-lite-frontend/dml/writer.h"

/*
 * Whether writing w->row, whose stored key is `own` if it exists, adds an equal key. Then
 * w->other_key is that of a row which it equals.
 */
SDB_MUST_USE sdb_status sdb__equal_key_collides(struct writer *w, sdb_slice own, bool *out);
/* SDB_CORRUPT, with a message that names both: the stored row w->key equals another. */
SDB_MUST_USE sdb_status sdb__equal_key_verify(struct writer *w);

#endif
