/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_open.c: opens, takes over, closes and deletes a volume.
 *
 * A writer takes the lock and writes itself into the header as the owner. If the previous owner did
 * not close cleanly, it may still be running: the writer then increases the epoch and stamps it on
 * every object before it reads any data.
 *
 * An empty marker object, NAME:exists, tells a lost header from a database that never existed.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/remote/rados/rados_volume.h"

enum { CLAIM_ATTEMPTS_MAX = 50 };

static int run_on_marker(struct rados_volume *v, enum rados_action action)
{
    char name[RADOS_OBJECT_NAME_SIZE], byte;
    struct rados_request request = {action, .guard = action != RADOS_READ, .memory = &byte,
                                    .size = sizeof byte};

    (void)snprintf(name, sizeof name, "%s:exists", v->url.name);
    return sdb__rados_run(&v->client, name, &request);
}

/* The marker is read first, since it is created after the header and removed before it. */
static sdb_status load_header(struct rados_volume *v)
{
    const int error = run_on_marker(v, RADOS_READ);
    sdb_status status;

    if (error && error != ENOENT) return sdb__volume_fail(v, "open", v->url.base, NULL, error);
    status = sdb__volume_load(v);
    if (status == SDB_NOTFOUND && !error)
        return sdb__volume_fail(v, "open", v->url.base, NULL, RADOS_MISSING);
    return status;
}

/* Makes this handle the owner in the header. Returns an errno. */
static int write_claim(struct rados_volume *v, bool *out_must_fence)
{
    *out_must_fence = v->head.owner != 0;
    if (!v->head.epoch) v->head = (struct rados_head){.id = sdb__random_seed(), .epoch = 1};
    if (*out_must_fence) {
        v->head.epoch++;
        /* The old owner may have created objects that it did not get to count. */
        for (struct rados_node *node = v->nodes; node; node = node->next) {
            const uint32_t reach = node->entry.count + RADOS_GROWTH_MAX;

            if (node->entry.kind != RADOS_FOLDER && node->entry.reach < reach)
                node->entry.reach = reach < RADOS_OBJECTS_MAX ? reach : RADOS_OBJECTS_MAX;
        }
    }
    v->owner = v->head.owner = sdb__random_seed() | 1;
    v->id = v->head.id;
    v->epoch = v->head.epoch;
    atomic_store(&v->failure, 0);
    return sdb__volume_save(v);
}

/* A running old owner may write the header between our read and our write. */
static sdb_status claim(struct rados_volume *v, bool may_create)
{
    bool must_fence = false;
    int error = RADOS_FENCED;

    for (unsigned attempt = 0; error == RADOS_FENCED && attempt < CLAIM_ATTEMPTS_MAX; attempt++) {
        const sdb_status status = load_header(v);

        if (status != SDB_NOTFOUND || !may_create) TRY(status);
        error = write_claim(v, &must_fence);
    }
    if (error == RADOS_FENCED)
        return FAIL(SDB_BUSY, "cannot open %s: the object %s keeps changing, or its attribute "
                              "sdb.tag is damaged", v->url.base, v->url.name);
    TRY(sdb__volume_fail(v, "open", v->url.base, NULL, error));
    TRY(sdb__lease_keep(v));
    if (must_fence && !MUTANT(rados_takeover_skips_fence)) error = sdb__volume_stamp(v);
    /* Only a fenced volume may be marked as closed cleanly. */
    v->is_owner = !error;
    return sdb__volume_fail(v, "take over", v->url.base, NULL, error);
}

static sdb_status collect_garbage(struct rados_volume *v)
{
    int error = 0;

    for (struct rados_node *node = v->nodes, *next; node && !error; node = next) {
        next = node->next;
        error = sdb__volume_collect(v, node);
    }
    return sdb__volume_fail(v, "remove objects of", v->url.base, NULL, error);
}

static sdb_status open_for_writing(struct rados_volume *v, bool may_create)
{
    int error;

    TRY(claim(v, may_create));
    TRY(collect_garbage(v));
    error = run_on_marker(v, RADOS_CREATE);
    return sdb__volume_fail(v, "open", v->url.base, NULL, error == EEXIST ? 0 : error);
}

static sdb_status open_for_reading(struct rados_volume *v)
{
    TRY(load_header(v));
    v->id = v->head.id;
    v->owner = v->head.owner;
    v->epoch = v->head.epoch;
    return sdb__lease_keep(v);
}

static sdb_status connect_volume(const char *url, bool is_writer, const sdb_allocator *allocator,
                                 struct rados_volume **out_volume)
{
    struct rados_volume *v = *out_volume = sdb__mem_alloc(allocator, sizeof *v);
    sdb_status status;

    if (!v) return SDB_NOMEM;
    *v = (struct rados_volume){.base = {.backend = &sdb__rados_backend, .allocator = allocator},
                               .is_writer = is_writer, .mutex = PTHREAD_MUTEX_INITIALIZER,
                               .renewer_mutex = PTHREAD_MUTEX_INITIALIZER};
    TRY(sdb__rados_parse_url(url, &v->url));
    if (v->url.takes_over && !is_writer)
        return FAIL(SDB_INVALID, "cannot take %s over for reading only; run 'sdb rados takeover' "
                                 "first", v->url.base);
    status = sdb__rados_connect(&v->client, &v->url);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "cannot open %s", v->url.base);
}

static sdb_status lock_and_open(struct rados_volume *v, enum io_access access)
{
    /* Locking would create the object, or change one that is not ours. */
    const sdb_status status = load_header(v);

    if (status != SDB_NOTFOUND || access != IO_ACCESS_CREATE) TRY(status);
    TRY(sdb__io_new(SDB_BACKEND_POSIX, v->base.allocator, &v->local));
    TRY(sdb__lease_acquire(v));
    return v->is_writer ? open_for_writing(v, access == IO_ACCESS_CREATE) : open_for_reading(v);
}

sdb_status sdb__volume_open(const char *url, enum io_access access, const sdb_allocator *allocator,
                            struct rados_volume **out_volume)
{
    struct rados_volume *v;
    sdb_status status = connect_volume(url, access != IO_ACCESS_READ, allocator, &v);

    if (status == SDB_OK) status = lock_and_open(v, access);
    if (status != SDB_OK) {
        sdb__volume_close(v);
        return status;
    }
    sdb__rados_set_patient(&v->client, true);
    *out_volume = v;
    return SDB_OK;
}

/* A volume without files ends with its owner, so a failed backup or restore leaves nothing. */
static int release(struct rados_volume *v)
{
    struct rados_request destroy = {RADOS_DESTROY, .guard = v->head.revision};
    int error = atomic_load(&v->failure);

    v->is_owner = false;
    if (error) return error;
    if (v->nodes) {
        v->head.owner = 0;
        for (struct rados_node *node = v->nodes; node; node = node->next)
            node->entry.size = atomic_load(&node->size);
        return sdb__volume_save(v);
    }
    error = run_on_marker(v, RADOS_REMOVE);
    if (!error || error == ENOENT) error = sdb__rados_run(&v->client, v->url.name, &destroy);
    v->is_locked = error != 0;
    return sdb__volume_diagnose(v, RADOS_DESTROY, error);
}

void sdb__volume_close(struct rados_volume *v)
{
    if (!v) return;
    sdb__rados_set_patient(&v->client, false);
    sdb__lease_stop(v);
    if (v->is_owner) (void)release(v); /* after a failure, the next owner fences */
    if (v->is_locked && atomic_load(&v->failure) != ETIMEDOUT) sdb__lease_release(v);
    sdb__rados_disconnect(&v->client);
    while (v->nodes) sdb__volume_forget(v, v->nodes);
    sdb__io_free(v->local);
    sdb__buffer_done(v->base.allocator, &v->encoded);
    (void)pthread_mutex_destroy(&v->mutex);
    (void)pthread_mutex_destroy(&v->renewer_mutex);
    sdb__mem_free(v->base.allocator, v);
}

/* ---- deleting ----------------------------------------------------------------------------- */

static sdb_status delete_files(struct rados_volume *v)
{
    TRY(claim(v, false));
    for (struct rados_node *node = v->nodes; node; node = node->next)
        node->entry.kind = RADOS_DELETED;
    TRY(sdb__volume_fail(v, "delete", v->url.base, NULL, sdb__volume_save(v)));
    TRY(collect_garbage(v));
    sdb__lease_stop(v);
    return sdb__volume_fail(v, "delete", v->url.base, NULL, release(v));
}

static int remove_object(struct rados_volume *v, const char *object)
{
    struct rados_request request = {RADOS_REMOVE, .guard = UINT64_MAX};
    const int error = sdb__rados_run(&v->client, object, &request);

    return error == ENOENT ? 0 : error;
}

static int remove_if_data(void *context, const char *object)
{
    struct rados_volume *v = context;
    const size_t size = strlen(v->url.name);

    if (strncmp(object, v->url.name, size) != 0 || object[size] != ':' ||
        strspn(object + size + 1, "0123456789abcdef") != 16 || object[size + 17] != '.')
        return 0;
    return remove_object(v, object);
}

/* Without a readable header, only a listing of the whole pool finds the objects. */
static sdb_status delete_by_listing(struct rados_volume *v)
{
    int error = sdb__rados_list(&v->client, remove_if_data, v);

    if (!error) error = remove_object(v, v->url.name);
    v->is_locked = error != 0;
    if (!error) error = run_on_marker(v, RADOS_REMOVE);
    return sdb__volume_fail(v, "delete", v->url.base, NULL, error);
}

static sdb_status delete_volume(struct rados_volume *v)
{
    const sdb_status status = load_header(v);
    /* Without the marker, an object that is not a header is someone else's. */
    const bool is_damaged = status == SDB_CORRUPT && !run_on_marker(v, RADOS_READ);

    if (!is_damaged) TRY(status);
    TRY(sdb__lease_acquire(v));
    return is_damaged ? delete_by_listing(v) : delete_files(v);
}

sdb_status sdb__volume_delete(const char *url)
{
    struct rados_volume *v;
    sdb_status status = connect_volume(url, true, &sdb__mem_default, &v);

    if (status == SDB_OK) status = delete_volume(v);
    sdb__volume_close(v);
    return status;
}
