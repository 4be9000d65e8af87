/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_volume.h: one database's files in a pool. Internal to this layer; README.md has the design.
 *
 * A *volume* is a header object, which lists the files, and their data objects. A *node* is a file
 * in memory. Functions that return an int return 0 or an errno, and record no message.
 */
#ifndef SDB_ENGINE_REMOTE_RADOS_RADOS_VOLUME_H
#define SDB_ENGINE_REMOTE_RADOS_RADOS_VOLUME_H

#include <errno.h>
#include <pthread.h>

#include "engine/base/mem.h"
#include "engine/io/backend.h"
#include "engine/remote/rados/rados_client.h"
#include "engine/remote/rados/rados_io.h"

enum {
    RADOS_GROWTH_MAX = 16, /* objects that are created for one write of the header */
    /* Errors of our own. */
    RADOS_FENCED = ESTALE,
    RADOS_MISSING = ENOENT,
    RADOS_TRUNCATED = ENODATA,
    RADOS_UNTAGGED = ECANCELED
};

struct rados_node {
    struct rados_node *next;
    uint64_t number;          /* entry.number, for use without the mutex */
    struct rados_entry entry; /* as in the header */
    unsigned open_count;
    /* These are also used without the mutex. */
    _Atomic uint64_t size;       /* ahead of entry.size until a sync */
    _Atomic uint64_t saved_size; /* entry.size */
    _Atomic uint64_t capacity;   /* the bytes of entry.count objects */
    _Atomic uint64_t zeros_from; /* the file is known to hold only zeros from here on */
};

struct rados_volume {
    struct io base;
    struct io *local; /* for paths that are not rados:// URLs */
    struct rados_url url;
    struct rados_client client;
    bool is_writer;
    bool is_owner;             /* it has claimed the header and fenced the old owner */
    uint64_t id, epoch, owner; /* constant once the volume is open */
    /*
     * RADOS_FENCED, or the error of a write whose outcome is unknown. Every later operation fails
     * with it, because that write could still overtake a newer one.
     */
    atomic_int failure;

    pthread_mutex_t mutex; /* for the next three, and held while the header is written */
    struct rados_head head;
    struct rados_node *nodes;
    struct buffer encoded;

    struct rados_lock lock;
    bool is_locked, has_renewer;
    _Atomic uint64_t lease_end_ns; /* cached data counts as current until then */
    pthread_t renewer;
    pthread_mutex_t renewer_mutex;
    pthread_cond_t renewer_cond;
    bool is_stopping;
};

struct rados_file {
    struct io_file base;
    struct rados_node *node; /* exactly one of these is set */
    struct io_file *local;
};

/* ---- rados_volume.c: the header and the objects. Hold the mutex if threads use the volume. -- */

void sdb__volume_object_name(const struct rados_volume *v, const struct rados_node *node,
                             uint64_t index, char out[RADOS_OBJECT_NAME_SIZE]);

/* Reads the header into `head` and `nodes`. SDB_NOTFOUND if its object is missing or empty. */
SDB_MUST_USE sdb_status sdb__volume_load(struct rados_volume *v);
/* Writes the header, unless another handle has written it since. */
int sdb__volume_save(struct rados_volume *v);
/* Sets a node's entry and saves it. After an error the entry is as it was. */
int sdb__volume_update(struct rados_volume *v, struct rados_node *node, struct rados_entry entry);

/* Adds a node in memory. Returns NULL if memory runs out. */
struct rados_node *sdb__volume_add(struct rados_volume *v, struct rados_entry entry);
void sdb__volume_forget(struct rados_volume *v, struct rados_node *node);

/* Creates the objects for a file of `bytes`. */
int sdb__volume_grow(struct rados_volume *v, struct rados_node *node, uint64_t bytes);
/* Removes a node's garbage objects. Frees the node if it is deleted and closed. */
int sdb__volume_collect(struct rados_volume *v, struct rados_node *node);
/* Raises the tag of all objects to the volume's epoch. */
int sdb__volume_stamp(struct rados_volume *v);

/* These need no mutex. */

/*
 * Returns RADOS_FENCED if the header names another owner, is gone, or has changed since a reader
 * loaded it. Otherwise returns 0 or another error.
 */
int sdb__volume_check_owner(struct rados_volume *v);
/* Interprets the error of a request, and sets `failure` if no later one may follow. */
int sdb__volume_diagnose(struct rados_volume *v, enum rados_action action, int error);
/* Records "cannot VERB PATH: CAUSE" unless `error` is 0. `object` may be NULL. */
sdb_status sdb__volume_fail(const struct rados_volume *v, const char *verb, const char *path,
                            const char *object, int error);
sdb_status sdb__volume_status(int error);

/* ---- rados_lease.c ------------------------------------------------------------------------ */

/* SDB_BUSY if a live process holds the lock and the URL does not ask for a take-over. */
SDB_MUST_USE sdb_status sdb__lease_acquire(struct rados_volume *v);
/* Renews the lock in a thread, until sdb__lease_stop. */
SDB_MUST_USE sdb_status sdb__lease_keep(struct rados_volume *v);
/* See sdb__io_check_current. */
SDB_MUST_USE sdb_status sdb__lease_check(struct io *io, bool may_wait);
void sdb__lease_stop(struct rados_volume *v);
void sdb__lease_release(struct rados_volume *v);

/* ---- rados_open.c ------------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__volume_open(const char *url, enum io_access access,
                                         const sdb_allocator *allocator,
                                         struct rados_volume **out_volume);
void sdb__volume_close(struct rados_volume *v);
SDB_MUST_USE sdb_status sdb__volume_delete(const char *url);

/* ---- rados_queue.c, rados_files.c --------------------------------------------------------- */

void sdb__rados_run_op(struct io_op *op);
sdb_status sdb__rados_explain(const struct io_op *op);
sdb_status sdb__rados_queue_new(struct io *io, unsigned depth, struct io_queue **out_queue);
void sdb__rados_queue_free(struct io_queue *queue);
void sdb__rados_submit(struct io_queue *queue, struct io_op *const *ops, size_t count);
void sdb__rados_gather(struct io_queue *queue, size_t least);

extern const struct io_backend sdb__rados_backend;

#endif
