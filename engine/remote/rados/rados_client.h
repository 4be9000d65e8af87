/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_client.h: the few operations on objects and locks that a database needs from librados.
 *
 * Functions that return an int return 0 or a positive errno, and record no message. ECANCELED means
 * that a guard failed, and ETIMEDOUT that the operation may still take effect. A write is durable
 * when it completes. Any thread may use a client.
 */
#ifndef SDB_ENGINE_REMOTE_RADOS_RADOS_CLIENT_H
#define SDB_ENGINE_REMOTE_RADOS_RADOS_CLIENT_H

#include "engine/remote/rados/rados_format.h"

enum { RADOS_COOKIE_MAX = 191, RADOS_HOLDERS_MAX = 32 };

struct rados_client {
    void *cluster, *pool;
};

/* Loads librados, connects, and opens the pool. Disconnect also after a failure. */
SDB_MUST_USE sdb_status sdb__rados_connect(struct rados_client *client,
                                           const struct rados_url *url);
void sdb__rados_disconnect(struct rados_client *client);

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

    void *completion, *operation;
    int error, read_error;
};

/* Starts a request, which must not move until sdb__rados_finish has waited for it. */
void sdb__rados_start(const struct rados_client *client, const char *object,
                      struct rados_request *request);
bool sdb__rados_is_done(const struct rados_request *request);
int sdb__rados_finish(struct rados_request *request);
int sdb__rados_run(const struct rados_client *client, const char *object,
                   struct rados_request *request);

/* Calls `visit` for every object of the pool, until it returns an errno. */
int sdb__rados_list(const struct rados_client *client,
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
int sdb__rados_lock(const struct rados_client *client, const struct rados_lock *lock, bool renews);
int sdb__rados_unlock(const struct rados_client *client, const struct rados_lock *lock);
/* Returns up to RADOS_HOLDERS_MAX of the holders. */
int sdb__rados_holders(const struct rados_client *client, const struct rados_lock *lock,
                       struct rados_holder *out_holders, size_t *out_count);
int sdb__rados_break_lock(const struct rados_client *client, const struct rados_lock *lock,
                          const struct rados_holder *holder);

#endif
