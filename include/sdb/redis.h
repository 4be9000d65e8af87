/* SPDX-License-Identifier: Apache-2.0 */
/* sdb/redis.h: copies the data of a running Redis server. It is part of libsdb-server. */
#ifndef SDB_REDIS_H
#define SDB_REDIS_H

#include <sdb/db.h>
#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Zero in any field means its default. */
typedef struct sdb_redis_import_options {
    size_t size;              /* sizeof(sdb_redis_import_options) */
    const char *keyspace;     /* of database 0, as the server's setting resp.keyspace; "redis" */
    const char *password;     /* used if the URL has none */
    sdb_progress_fn progress; /* gets numbers of keys */
    void *context;            /* for all callbacks */
    const sdb_slice *skip;    /* glob patterns, as for SCAN, of the keys to leave out */
    size_t skip_count;
    void (*skipped)(void *context, sdb_slice key); /* gets each such key at least once */
    void (*warning)(void *context, const char *message); /* names something else that is left out */
} sdb_redis_import_options;

/*
 * Copies the keys at redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE] or rediss://, in one
 * transaction. Each key is copied as it was at one moment, but the keys at different moments.
 * valkey://, valkeys:// and ?db=DATABASE are also accepted.
 * `options` and `out_keys` may be NULL. Any thread may call it.
 *
 * After a failure no key was stored. SDB_EXISTS: a destination already has keys. SDB_CONFLICT: a
 * large key kept changing. SDB_INVALID: the server refused a command, or a key has a module's type.
 */
SDB_API SDB_MUST_USE sdb_status sdb_redis_import(sdb_db *db, const char *url,
                                                 const sdb_redis_import_options *options,
                                                 uint64_t *out_keys);

#ifdef __cplusplus
}
#endif
#endif
