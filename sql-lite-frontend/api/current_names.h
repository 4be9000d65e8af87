/* SPDX-License-Identifier: Apache-2.0 */
/* current_names.h: the keyspace names of a copy, which must not repeat a table's earlier name. */
#ifndef SDB_SQL_API_CURRENT_NAMES_H
#define SDB_SQL_API_CURRENT_NAMES_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/base/mem.h"

struct keyspace_names;

/* Zeroed, it renames nothing. */
struct current_names {
    struct arena arena;
    struct keyspace_names *owners; /* of each table and index, sorted by the stored name */
    size_t count, capacity;
    const char *renamed; /* the current name of one renamed table or index, or NULL */
    struct buffer record;
};

/* Reads the schema that `txn` sees. sdb__current_names_done follows, also after a failure. */
SDB_MUST_USE sdb_status sdb__current_names_read(struct current_names *names,
                                                const sdb_allocator *allocator, sdb_txn *txn);
void sdb__current_names_done(struct current_names *names);

/* Writes the name in the copy of any keyspace. False: it is that of a dropped table or index. */
bool sdb__current_names_keyspace(const struct current_names *names, const char *stored,
                                 char out[SDB_KEYSPACE_NAME_MAX + 1]);
/* Replaces a value of "sql/schema" by the one for the copy, which lasts until the next call. */
SDB_MUST_USE sdb_status sdb__current_names_record(struct current_names *names, sdb_slice key,
                                                  sdb_slice *record);

/* Writes a schema record with another keyspace, and with all its other fields as they are. */
SDB_MUST_USE sdb_status sdb__schema_record_move(sdb_slice record, const char *keyspace,
                                                const sdb_allocator *allocator, struct buffer *out);

#endif
