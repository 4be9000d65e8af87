/* SPDX-License-Identifier: Apache-2.0 */
/* schema_copy.h: for tools that copy the schema's records as keys and values. */
#ifndef SDB_SQL_SCHEMA_SCHEMA_COPY_H
#define SDB_SQL_SCHEMA_SCHEMA_COPY_H

#include <sdb/kv.h>

/*
 * The feature bits for an entry that is copied without them, if it is a schema record. Bit 12 may
 * be needless. A corrupt record needs none: it is reported when the schema is read.
 */
SDB_MUST_USE sdb_status sdb__schema_record_features(sdb_db *db, const char *keyspace, sdb_slice key,
                                                    sdb_slice value, uint32_t *out);

#endif
