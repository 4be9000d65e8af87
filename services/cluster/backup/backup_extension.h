/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_extension.h: what optional features add to a cluster's backup. Each descriptor is defined
 * beside its service, and its address is NULL in a build without that feature.
 */
#ifndef SDB_SERVICES_CLUSTER_BACKUP_BACKUP_EXTENSION_H
#define SDB_SERVICES_CLUSTER_BACKUP_BACKUP_EXTENSION_H

#include <sdb/kv.h>

#include "engine/text/text_writer.h"

/* Immutable data outside the main database, to which its rows refer. Any thread may call these. */
struct external_data {
    /*
     * Lists what the database refers to, or has recently referred to. With `since_ms` not 0, that
     * is only what may be new since then, less what the last listing in *state had. *state is NULL
     * at first.
     */
    sdb_status (*list)(sdb_db *db, uint64_t since_ms, void **state);
    /* Reads the next piece of the listing, borrowed until the next call. SDB_END after the last. */
    sdb_status (*next)(void *state, sdb_slice *out_key, sdb_slice *out_value);
    void (*free)(void *state);
    /* Moves the pieces that a restored database needs into it. `pieces` may be NULL. */
    sdb_status (*absorb)(sdb_db *db, sdb_db *pieces_db, sdb_keyspace *pieces);
};

extern const struct external_data sdb__external_drives __attribute__((weak));

struct versioned_data {
    /* Merges the payload of a RECORD_VERSIONS into a restored database. */
    sdb_status (*merge)(sdb_db *db, sdb_slice payload);
};

extern const struct versioned_data sdb__versioned_leaderless __attribute__((weak));

#endif
