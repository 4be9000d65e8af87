/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_client.h: the few operations on objects and locks that a database needs from librados.
 *
 * Functions that return an int return 0 or a positive errno, and record no message. ECANCELED means
 * that a guard failed, and ETIMEDOUT that the operation may still take effect. A write is durable
 * when it completes. Any thread may use a client.
 *
 * If the cluster blocklists the client's session, the operation is repeated in a new one. That is
 * safe, because the guards, and not the blocklist, keep an old owner out.
 */
#ifndef SDB_ENGINE_REMOTE_RADOS_RADOS_CLIENT_H
#define SDB_ENGINE_REMOTE_RADOS_RADOS_CLIENT_H

#include <errno.h>
#include <pthread.h>
#include <sdb/db.h>

#include "engine/remote/rados/rados_format.h"

enum {
    RADOS_COOKIE_MAX = 191,
    RADOS_HOLDERS_MAX = 32,
    RADOS_SESSIONS_MAX = 4,
    RADOS_OBJECT_NAME_SIZE = RADOS_NAME_MAX + 64,
    RADOS_BLOCKLISTED = ESHUTDOWN /* Ceph's EBLOCKLISTED */
};

/* A connection to the cluster. One that was replaced is closed by its last user. */
struct rados_session {
    void *cluster, *pool;
    unsigned users;
};

struct rados_client {
    const struct rados_url *url;
    pthread_mutex_t mutex; /* for the rest, and held while a session is replaced */
    struct rados_session sessions[RADOS_SESSIONS_MAX], *current;
    bool is_patient;
};

/* Loads librados, connects, and opens the pool. Disconnect also after a failure. Borrows `url`. */
SDB_MUST_USE sdb_status sdb__rados_connect(struct rados_client *client,
                                           const struct rados_url *url);
void sdb__rados_disconnect(struct rados_client *client);
/* Whether later operations wait for the URL's patience, and not for its timeout. */
void sdb__rados_set_patient(struct rados_client *client, bool is_patient);

/* An object carries a tag in an extended attribute: an epoch, or the header's revision. */
enum rados_action {
    /* These need an object whose tag equals `guard`. */
    RADOS_READ,    /* except that a guard of 0 is not checked */
    RADOS_WRITE,
    RADOS_ZERO,
    RADOS_REPLACE, /* sets all contents, and sets the tag to `tag` */
    RADOS_DESTROY, /* removes the object */
    /* These need an object whose tag is at most `guard`. */
    RADOS_STAMP,   /* sets the tag to `guard` */
    RADOS_RESET,   /* also fills the object with zeros */
    RADOS_REMOVE,
    /* Like RADOS_RESET, for a new object. EEXIST. */
    RADOS_CREATE
};

struct rados_request {
    enum rados_action action;
    uint64_t guard; /* 0 stands for an object without a tag */
    uint64_t tag;
    void *memory;
    uint64_t offset;
    size_t size;
    size_t done; /* out: bytes read */

    struct rados_client *client;
    struct rados_session *session;
    void *completion, *operation;
    int error, read_error;
    char object[RADOS_OBJECT_NAME_SIZE];
};

/* Starts a request, which must not move until sdb__rados_finish has waited for it. */
void sdb__rados_start(struct rados_client *client, const char *object,
                      struct rados_request *request);
bool sdb__rados_is_done(const struct rados_request *request);
int sdb__rados_finish(struct rados_request *request);
int sdb__rados_run(struct rados_client *client, const char *object,
                   struct rados_request *request);

/* Calls `visit` for every object of the pool, until it returns an errno. */
int sdb__rados_list(struct rados_client *client,
                    int (*visit)(void *context, const char *object), void *context);

/* An advisory lock that expires by the OSD's clock. Taking it creates the object. */
struct rados_lock {
    const char *object;
    char cookie[RADOS_COOKIE_MAX + 1]; /* identifies the holder */
    bool is_shared;
    unsigned seconds;
};

struct rados_holder {
    char client[64], cookie[RADOS_COOKIE_MAX + 1];
};

/* EBUSY. With `renews`, ENOENT if the lock has expired or was broken. */
int sdb__rados_lock(struct rados_client *client, const struct rados_lock *lock, bool renews);
int sdb__rados_unlock(struct rados_client *client, const struct rados_lock *lock);
/* Returns up to RADOS_HOLDERS_MAX of the holders. */
int sdb__rados_holders(struct rados_client *client, const struct rados_lock *lock,
                       const sdb_allocator *allocator, struct rados_holder *out_holders,
                       size_t *out_count);
int sdb__rados_break_lock(struct rados_client *client, const struct rados_lock *lock,
                          const struct rados_holder *holder);

#endif
