/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_store.h: named JSON documents in a private keyspace, which every node reloads when they
 * change. The keyspace is created by the first write, and its name must be a static string.
 *
 *     "!"            the format version (u8, 1) and the revision (u64, little-endian)
 *     KIND "/" NAME  a document
 *
 * Every write increases the revision, so concurrent writers conflict.
 */
#ifndef SDB_SERVICES_WEB_BALANCER_CONFIG_STORE_H
#define SDB_SERVICES_WEB_BALANCER_CONFIG_STORE_H

#include "services/core/wakeup.h"
#include "services/web/balancer/refresher.h"

enum { STORED_NAME_MAX = 64, STORED_KIND_MAX = 30 };

/* Fails with SDB_INVALID unless the name has 1 to 64 letters, digits, '.', '_' or '-'. */
sdb_status sdb__stored_check_name(const char *kind, sdb_slice name);

/* A keyspace within a transaction. */
struct stored_config {
    sdb_db *db;
    sdb_txn *txn;
    const char *keyspace;
};

/* These two run on a worker, as in sdb__api_job_transaction. A delete may return SDB_NOTFOUND. */
sdb_status sdb__stored_put(const struct stored_config *config, const char *kind, const char *name,
                           sdb_slice document);
sdb_status sdb__stored_delete(const struct stored_config *config, const char *kind,
                              const char *name);

/* Not on the loop. The document is borrowed as from sdb_get. SDB_NOTFOUND comes with a message. */
sdb_status sdb__stored_get(const struct stored_config *config, const char *kind, const char *name,
                           sdb_slice *out_document);
/* The arguments are borrowed during the call. A result other than SDB_OK ends the scan with it. */
typedef sdb_status stored_document_fn(void *context, const char *name, sdb_slice document);
/* Not on the loop. Scans in the order of the names. */
sdb_status sdb__stored_scan(const struct stored_config *config, const char *kind,
                            stored_document_fn *fn, void *context);

/* Like sdb__stored_get, for the loop: false unless cached_read.h has the document at hand. */
bool sdb__stored_get_cached(sdb_db *db, const char *keyspace, const char *kind, const char *name,
                            void *buffer, size_t capacity, size_t *out_size);

/* All documents of a keyspace at one revision, in memory. A zeroed one is empty. */
struct stored_copy {
    uint64_t revision;
    struct arena arena;
    struct copied_document *documents; /* in the order of their keys */
    size_t count, capacity;
};

/* Returns NULL data if there is no such document. */
sdb_slice sdb__stored_copy_get(const struct stored_copy *copy, const char *kind, const char *name);
sdb_status sdb__stored_copy_scan(const struct stored_copy *copy, const char *kind,
                                 stored_document_fn *fn, void *context);

/* On the loop. A failure is logged, and retried after a second. */
typedef sdb_status stored_load_fn(void *context, const struct stored_copy *copy);

/* The memory must last until service.free. */
struct stored_watch {
    struct refresher refresher; /* run it to look for a change now; the other fields are private */
    sdb_server *server;
    const char *keyspace;
    stored_load_fn *load;
    void *context;
    uint64_t revision; /* that was loaded */
    struct stored_copy copy;
    struct wakeup wakeup;
};

/*
 * For service.start. Calls `load` now if anything was ever stored, and again after each change: at
 * once for a commit of this server, and within 250 ms for any other.
 */
void sdb__stored_watch_start(sdb_server *server, struct stored_watch *watch, const char *keyspace,
                             stored_load_fn *load, void *context);
/* For service.stop. No call follows. */
void sdb__stored_watch_stop(struct stored_watch *watch);

#endif
