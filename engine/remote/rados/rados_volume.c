/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_volume.c: keeps the header and the data objects consistent with each other.
 *
 * Invariants:
 * - Data is written only to objects that the saved header counts. So a new owner, which has read
 *   the header after claiming it, knows every object that the old owner can still write.
 * - An object is created before the header counts it, and removed after the header has stopped
 *   counting it. So a counted object that is missing has been lost.
 * - An object that is not counted has an index below `reach` or count + RADOS_GROWTH_MAX.
 */
#include "engine/remote/rados/rados_volume.h"

#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { SWEEP_WINDOW = 64, OWNER_OFFSET = 40 };

void sdb__volume_object_name(const struct rados_volume *v, const struct rados_node *node,
                             uint64_t index, char out[RADOS_OBJECT_NAME_SIZE])
{
    (void)snprintf(out, RADOS_OBJECT_NAME_SIZE, "%s:%016llx.%llx.%08llx", v->url.name,
                   (unsigned long long)v->id, (unsigned long long)node->number,
                   (unsigned long long)index);
}

/* ---- errors ------------------------------------------------------------------------------- */

int sdb__volume_check_owner(struct rados_volume *v)
{
    uint8_t owner[8];
    struct rados_request read = {RADOS_READ, .memory = owner, .offset = OWNER_OFFSET,
                                 .size = sizeof owner,
                                 .guard = v->is_writer ? 0 : v->head.revision};
    const int error = sdb__rados_run(&v->client, v->url.name, &read);

    if (error && error != ENOENT && error != ECANCELED) return error;
    if (!error && read.done == sizeof owner && get_u64(owner) == v->owner) return 0;
    atomic_store(&v->failure, RADOS_FENCED);
    return RADOS_FENCED;
}

int sdb__volume_diagnose(struct rados_volume *v, enum rados_action action, int error)
{
    int none = 0;

    if (error == ENOENT || error == ECANCELED) {
        const int verdict = sdb__volume_check_owner(v);

        return verdict ? verdict : error;
    }
    if (error && action != RADOS_READ && sdb__volume_status(error) != SDB_FULL &&
        sdb__volume_status(error) != SDB_DENIED)
        (void)atomic_compare_exchange_strong(&v->failure, &none, error);
    return error;
}

sdb_status sdb__volume_status(int error)
{
    switch (error) {
    case 0: return SDB_OK;
    case ENOMEM: return SDB_NOMEM;
    case ETIMEDOUT: return SDB_TIMEOUT;
    case EPERM:
    case EACCES: return SDB_DENIED;
    case ENOSPC:
    case EDQUOT:
    case EFBIG: return SDB_FULL;
    case RADOS_MISSING:
    case RADOS_TRUNCATED:
    case RADOS_UNTAGGED: return SDB_CORRUPT;
    default: return SDB_IO;
    }
}

static const char *cause_of(int error)
{
    switch (error) {
    case RADOS_FENCED: return "another owner has taken the database over, or has deleted it";
    case RADOS_MISSING: return "is missing";
    case RADOS_TRUNCATED: return "is damaged: it is shorter than 4 MiB";
    case RADOS_UNTAGGED: return "is damaged: its attribute sdb.tag is missing or wrong";
    case ETIMEDOUT: return "the Ceph cluster is unreachable: an OSD did not reply in time";
    case EPERM:
    case EACCES: return "the Ceph user needs the capability 'allow rwx' on the pool, or on "
                        "the namespace that ?namespace= names";
    case RADOS_BLOCKLISTED:
        return "the Ceph cluster has blocklisted this client; see 'ceph osd blocklist ls'";
    case ENOSPC: return "the Ceph pool is full";
    case EDQUOT: return "the Ceph pool is full: it has reached its quota";
    case EFBIG: return "a file in a pool has at most 1 PiB";
    default: return strerror(error);
    }
}

sdb_status sdb__volume_fail(const struct rados_volume *v, const char *verb, const char *path,
                            const char *object, int error)
{
    const sdb_status status = sdb__volume_status(error);

    if (status == SDB_OK) return SDB_OK;
    if (status == SDB_CORRUPT)
        return FAIL(status, "cannot %s %s: the object %s in pool %s %s", verb, path,
                    object ? object : v->url.name, v->url.pool, cause_of(error));
    return sdb__status_system(error, FAIL(status, "cannot %s %s: %s", verb, path, cause_of(error)));
}

/* ---- the header --------------------------------------------------------------------------- */

static void publish(struct rados_node *node)
{
    atomic_store(&node->saved_size, node->entry.size);
    atomic_store(&node->capacity, (uint64_t)node->entry.count * RADOS_OBJECT_BYTES);
}

struct rados_node *sdb__volume_add(struct rados_volume *v, struct rados_entry entry)
{
    struct rados_node *node = sdb__mem_zalloc(v->base.allocator, 1, sizeof *node);

    /* Reserved now, so that saving needs no memory. */
    if (!node || sdb__buffer_reserve(v->base.allocator, &v->encoded,
                                     rados_header_size(v->head.entry_count + 1)) != SDB_OK) {
        sdb__mem_free(v->base.allocator, node);
        return NULL;
    }
    node->entry = entry;
    node->number = entry.number;
    publish(node);
    atomic_store(&node->size, entry.size);
    atomic_store(&node->zeros_from, atomic_load(&node->capacity));
    node->next = v->nodes;
    v->nodes = node;
    v->head.entry_count++;
    return node;
}

void sdb__volume_forget(struct rados_volume *v, struct rados_node *node)
{
    struct rados_node **link = &v->nodes;

    while (*link != node) link = &(*link)->next;
    *link = node->next;
    v->head.entry_count--;
    sdb__mem_free(v->base.allocator, node);
}

static sdb_status decode(struct rados_volume *v, const uint8_t *header, size_t size)
{
    struct rados_head head;
    const sdb_status status = sdb__rados_get_head(header, size, &head);
    char problem[128];

    if (status != SDB_OK) {
        (void)snprintf(problem, sizeof problem, "%s", sdb_errmsg());
        return FAIL(status, "cannot open %s: the object %s in pool %s %s", v->url.base, v->url.name,
                    v->url.pool, problem);
    }
    for (size_t i = head.entry_count; i-- > 0;)
        if (!sdb__volume_add(v, sdb__rados_get_entry(header, i))) return SDB_NOMEM;
    v->head = head;
    return SDB_OK;
}

sdb_status sdb__volume_load(struct rados_volume *v)
{
    struct rados_request read = {RADOS_READ, .size = RADOS_HEADER_MAX + 1};
    sdb_status status;
    int error;

    while (v->nodes) sdb__volume_forget(v, v->nodes);
    v->head = (struct rados_head){0};
    TRY(sdb__buffer_reserve(v->base.allocator, &v->encoded, rados_header_size(0)));
    read.memory = sdb__mem_alloc(v->base.allocator, read.size);
    if (!read.memory) return SDB_NOMEM;
    error = sdb__rados_run(&v->client, v->url.name, &read);
    if (error == ENOENT || (!error && !read.done))
        status = FAIL(SDB_NOTFOUND, "%s does not exist", v->url.base);
    else if (error)
        status = sdb__volume_fail(v, "open", v->url.base, NULL, error);
    else
        status = decode(v, read.memory, read.done);
    sdb__mem_free(v->base.allocator, read.memory);
    return status;
}

int sdb__volume_save(struct rados_volume *v)
{
    struct rados_head head = v->head;
    struct rados_request write = {RADOS_REPLACE, .guard = head.revision, .memory = v->encoded.data,
                                  .size = rados_header_size(head.entry_count)};
    size_t index = 0;
    int error = atomic_load(&v->failure);

    if (error) return error;
    write.tag = head.revision = sdb__random_seed() | 1;
    for (const struct rados_node *node = v->nodes; node; node = node->next)
        sdb__rados_put_entry(v->encoded.data, index++, &node->entry);
    sdb__rados_put_head(v->encoded.data, &head);
    error = sdb__volume_diagnose(v, write.action, sdb__rados_run(&v->client, v->url.name, &write));
    if (!error) v->head = head;
    return error;
}

int sdb__volume_update(struct rados_volume *v, struct rados_node *node, struct rados_entry entry)
{
    const struct rados_entry before = node->entry;
    int error;

    node->entry = entry;
    error = sdb__volume_save(v);
    if (error) node->entry = before;
    publish(node);
    return error;
}

/* ---- objects ------------------------------------------------------------------------------ */

static void start_sweep_step(struct rados_volume *v, const struct rados_node *node, uint32_t index,
                             enum rados_action action, struct rados_request *request)
{
    char name[RADOS_OBJECT_NAME_SIZE];

    *request = (struct rados_request){action, .guard = v->epoch};
    sdb__volume_object_name(v, node, index, name);
    sdb__rados_start(&v->client, name, request);
}

static int finish_sweep_step(struct rados_volume *v, const struct rados_node *node, uint32_t index,
                             struct rados_request *request)
{
    char name[RADOS_OBJECT_NAME_SIZE];
    int error = sdb__rados_finish(request);

    if (error == EEXIST) { /* garbage that an earlier growth has left */
        request->action = RADOS_RESET;
        sdb__volume_object_name(v, node, index, name);
        error = sdb__rados_run(&v->client, name, request);
    }
    /* A lost object cannot be written by anyone, and is reported when it is read. */
    if (error == ENOENT && request->action != RADOS_RESET) return 0;
    return sdb__volume_diagnose(v, request->action, error);
}

/* Applies an action to the objects [first, end) of a node, with several requests in flight. */
static int sweep(struct rados_volume *v, const struct rados_node *node, enum rados_action action,
                 uint32_t first, uint32_t end)
{
    struct rados_request requests[SWEEP_WINDOW];
    int error = atomic_load(&v->failure);

    for (uint32_t started = first; first < started || (!error && started < end);) {
        if (!error && started < end && started - first < SWEEP_WINDOW) {
            start_sweep_step(v, node, started, action, &requests[started % SWEEP_WINDOW]);
            started++;
        } else {
            const int result = finish_sweep_step(v, node, first, &requests[first % SWEEP_WINDOW]);

            if (!error) error = result;
            first++;
        }
    }
    return error;
}

/* After a take-over the new owner will not see these objects, so we remove them ourselves. */
static void abandon(struct rados_volume *v, const struct rados_node *node, uint32_t end)
{
    for (uint32_t index = node->entry.count; index < end; index++) {
        struct rados_request request = {RADOS_REMOVE, .guard = v->epoch};
        char name[RADOS_OBJECT_NAME_SIZE];

        sdb__volume_object_name(v, node, index, name);
        if (sdb__rados_run(&v->client, name, &request) == ETIMEDOUT) return;
    }
}

int sdb__volume_grow(struct rados_volume *v, struct rados_node *node, uint64_t bytes)
{
    const uint64_t needed = (bytes + RADOS_OBJECT_BYTES - 1) / RADOS_OBJECT_BYTES;
    int error = needed > RADOS_OBJECTS_MAX ? EFBIG : atomic_load(&v->failure);

    while (!error && node->entry.count < needed) {
        const uint32_t first = node->entry.count;
        const uint32_t end = needed - first < RADOS_GROWTH_MAX ? (uint32_t)needed
                                                               : first + RADOS_GROWTH_MAX;
        struct rados_entry entry;

        if (node->entry.reach < end) node->entry.reach = end;
        entry = node->entry;
        entry.count = end;
        error = sweep(v, node, RADOS_CREATE, first, end);
        if (!error && MUTANT(rados_growth_is_unconfirmed)) {
            node->entry = entry;
            publish(node);
        } else if (!error) {
            error = sdb__volume_update(v, node, entry);
        }
        if (error == RADOS_FENCED) abandon(v, node, end);
    }
    return error;
}

/* The header learns of the result with its next write. Until then it only overstates `reach`. */
int sdb__volume_collect(struct rados_volume *v, struct rados_node *node)
{
    const bool is_dead = node->entry.kind == RADOS_DELETED && !node->open_count;
    const int error = sweep(v, node, RADOS_REMOVE, is_dead ? 0 : node->entry.count,
                            node->entry.reach);

    if (error) return error;
    node->entry.reach = node->entry.count;
    if (is_dead) sdb__volume_forget(v, node);
    return 0;
}

int sdb__volume_stamp(struct rados_volume *v)
{
    int error = 0;

    for (const struct rados_node *node = v->nodes; node && !error; node = node->next)
        error = sweep(v, node, RADOS_STAMP, 0, node->entry.count);
    return error;
}
