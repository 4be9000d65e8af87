/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/replica.h: keeps an open database a read replica of a server. It is part of libsdb-server.
 * docs/replication/replicas.md describes the modes, promotion and fencing.
 *
 *     sdb_open("copy.sdb", NULL, &db);
 *     sdb_replica_open(db, "http://10.0.0.1:7070", &options, &replica);
 *     sdb_replica_wait(replica, 10000);
 *     ... read `db` with SQL or any other API; writes return SDB_READONLY ...
 *     sdb_replica_close(replica);
 *     sdb_close(db);
 *
 * A thread of the replica fetches and applies commits, and reconnects for as long as it is open.
 * Every function may be called from any thread.
 */
#ifndef SDB_REPLICA_H
#define SDB_REPLICA_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_replica sdb_replica;

enum {
    SDB_REPLICA_NAME_MAX = 100,
    SDB_REPLICA_URL_MAX = 255,
    /* At open: replace the content of a database that is not a copy of the primary's. */
    /* At promotion: go ahead although the primary has refused to be fenced. */
    SDB_REPLICA_FORCE = 1
};

/* Zero in a field selects its default. Set `size` to sizeof(sdb_replica_options). */
typedef struct sdb_replica_options {
    size_t size;
    unsigned flags;
    const char *token; /* with the admin role, if the primary needs one; all strings are copied */
    const char *ca_file, *certificate_file, *key_file; /* as in sdb_client_options */
    /*
     * Identifies the replica to the primary, also after a restart: letters, digits and "._:@-". The
     * default is made of the host's name and the file's path.
     */
    const char *name;
    /* Receives a line about each change of state, on the replica's thread. */
    void (*log)(void *context, int is_warning, const char *line);
    void *context;
} sdb_replica_options;

/*
 * Starts to follow the server at `url`, without waiting for it. `options` may be NULL. The file
 * refuses writes from now on, also after it is reopened, until it is promoted or detached
 * (sdb_replication_detach). A file that was promoted from this URL stays a primary.
 *
 * SDB_EXISTS: the database has content of its own, and SDB_REPLICA_FORCE is not set. SDB_INVALID: a
 * malformed URL, token or name. SDB_BUSY: it is already replicated, or another process owns it.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replica_open(sdb_db *db, const char *url,
                                                 const sdb_replica_options *options,
                                                 sdb_replica **out_replica);

/* Stops the thread, after a snapshot that is being installed. Call it before sdb_close. */
SDB_API void sdb_replica_close(sdb_replica *replica);

/*
 * Waits until the replica has every commit that the primary had when this was called. SDB_TIMEOUT,
 * with the reason. SDB_DENIED: the primary has refused the token. SDB_INVALID: it serves another
 * database, or cannot be followed.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replica_wait(sdb_replica *replica, unsigned timeout_ms);

typedef enum sdb_replica_state {
    SDB_REPLICA_CONNECTING, /* or failing; see `error` */
    SDB_REPLICA_COPYING,    /* it is receiving or installing a snapshot */
    SDB_REPLICA_STREAMING,
    SDB_REPLICA_FENCING, /* it has been promoted, and has not reached the old primary yet */
    SDB_REPLICA_PROMOTED /* the same, and the old primary is fenced */
} sdb_replica_state;

typedef struct sdb_replica_status {
    size_t size; /* sizeof(sdb_replica_status), set by the caller */
    sdb_replica_state state;
    uint64_t sequence;    /* the number of the last commit that it has applied */
    uint64_t lag_commits; /* behind the primary, as of the last contact */
    /* The age of its data: 0 if it is up to date, else the time since it last was, or was opened */
    uint64_t lag_ms;
    uint64_t contact_ms;                      /* since the last reply, or since it was opened */
    uint64_t snapshots, divergences;          /* installed and detected since it was opened */
    uint64_t copied_bytes, copy_total_bytes;  /* in SDB_REPLICA_COPYING */
    char name[SDB_REPLICA_NAME_MAX + 1], url[SDB_REPLICA_URL_MAX + 1];
    char error[512]; /* why it makes no progress, or "" */
} sdb_replica_status;

SDB_API void sdb_replica_stat(sdb_replica *replica, sdb_replica_status *out_status);
/* "connecting", "copying", "streaming", "fencing" or "promoted". */
SDB_API const char *sdb_replica_state_name(sdb_replica_state state);

/*
 * Makes the database writable, as the primary of a new term. If the old primary answers, it is
 * fenced first and its remaining commits are applied, so none is lost. Otherwise the state becomes
 * SDB_REPLICA_FENCING, and the thread keeps trying. Promoting again does nothing.
 *
 * SDB_INVALID: the replica has never had the primary's data. SDB_CONFLICT or SDB_DENIED: the server
 * has refused to be fenced, because it is not the primary or because of the token.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replica_promote(sdb_replica *replica, unsigned flags);

#ifdef __cplusplus
}
#endif
#endif
