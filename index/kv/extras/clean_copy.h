/* SPDX-License-Identifier: Apache-2.0 */
/* clean_copy.h: copies of a database that have no deleted data, and only read their source. */
#ifndef SDB_INDEX_KV_EXTRAS_CLEAN_COPY_H
#define SDB_INDEX_KV_EXTRAS_CLEAN_COPY_H

#include <sdb/backup.h>

#include "index/kv/extras/unlogged_copy.h"

/* Lets the caller rename keyspaces. A copy in which it does so becomes a new database. */
struct clean_copy_renaming {
    /* Called first, with the transaction that is copied. */
    sdb_status (*begin)(void *context, sdb_db *source, sdb_txn *txn);
    void (*name)(void *context, const char *stored, char out[SDB_KEYSPACE_NAME_MAX + 1]);
    /* Fills a keyspace whose entries contain such names. SDB_END: they are copied as they are. */
    sdb_status (*fill)(void *context, struct unlogged_copy *copy, sdb_keyspace *source,
                       sdb_keyspace *target);
};

struct clean_copy_options {
    /*
     * Removes what the data models of the complete copy, `copy->to`, still store of deleted data.
     * If it commits anything, the copy becomes a new database.
     */
    sdb_status (*purge)(void *purge_context, struct unlogged_copy *copy);
    void *purge_context;
    sdb_progress_fn progress; /* may be NULL */
    void *context;
    const struct clean_copy_renaming *renaming; /* gets `purge_context`; may be NULL */
};

/* See sdb_backup_clean and sdb_backup_to_memory. */
SDB_MUST_USE sdb_status sdb__clean_copy_to_file(sdb_db *db, const char *path,
                                                const struct clean_copy_options *options);
SDB_MUST_USE sdb_status sdb__clean_copy_to_memory(sdb_db *db, sdb_image_fn allocate, void *context,
                                                  const struct clean_copy_options *options);

/*
 * Opens an empty database with the page size, key and features of `like`. It is in the temporary
 * folder as far as that has room, and then takes up to 256 MiB of memory. Beyond that, writes fail
 * with SDB_FULL. Close it with sdb_close, before `like`.
 */
SDB_MUST_USE sdb_status sdb__temporary_db_open(sdb_db *like, sdb_db **out_db);

#endif
