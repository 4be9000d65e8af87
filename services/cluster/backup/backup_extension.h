/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_extension.h: what optional features add to a cluster's backup. A service names its
 * descriptor in `struct service`. A record does not name a service, so each kind has at most one.
 */
#ifndef SDB_SERVICES_CLUSTER_BACKUP_BACKUP_EXTENSION_H
#define SDB_SERVICES_CLUSTER_BACKUP_BACKUP_EXTENSION_H

#include <sdb/kv.h>

#include "engine/text/text_writer.h"
#include "services/core/service.h"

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

struct versioned_data {
    /* Merges the payload of a RECORD_VERSIONS into a restored database. */
    sdb_status (*merge)(sdb_db *db, sdb_slice payload);
};

/* These return NULL if no service of this build has such data. */
static inline const struct external_data *backup_external_data(void)
{
    for (const struct service *const *each = sdb__services; *each; each++)
        if ((*each)->external) return (*each)->external;
    return NULL;
}

static inline const struct versioned_data *backup_versioned_data(void)
{
    for (const struct service *const *each = sdb__services; *each; each++)
        if ((*each)->versioned) return (*each)->versioned;
    return NULL;
}

#endif
