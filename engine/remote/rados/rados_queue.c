/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_queue.c: runs reads and writes as asynchronous requests, one for each object they touch.
 *
 * A pipeline is a ring of requests in flight. They run in parallel, and are collected in the order
 * in which they were started, so an operation is complete when its last piece has been collected.
 *
 * The pager submits pages one by one. Neighbours in a batch are merged into one operation through a
 * buffer, since the OSD's cost is mostly per request.
 *
 * A completed write is durable, so a sync only has to save a size that has grown. The log allocates
 * its segments ahead, which makes a commit one request.
 */
#include "engine/base/status.h"
#include "engine/remote/rados/rados_volume.h"

enum { SINGLE_OP_DEPTH = 8, QUEUE_DEPTH_MAX = 256, MERGED_BYTES_MAX = 1 << 20 };
enum { IO_MERGED = 1 << 30 }; /* the flag of an operation that is a struct merged_op */

/* Its buffer follows the members. */
struct merged_op {
    struct io_op op;
    size_t count;
    struct io_op *members[];
};

struct piece {
    struct rados_request request;
    struct io_op *op;
    bool is_last;
};

struct pipeline {
    struct io_queue *queue; /* receives the finished operations; NULL for a single one */
    struct piece *pieces;
    size_t capacity, first, count;
};

struct rados_queue {
    struct io_queue base;
    struct pipeline pipeline;
    struct piece pieces[];
};

static struct rados_volume *volume_of_op(const struct io_op *op)
{
    return (struct rados_volume *)op->file->io;
}

static struct rados_node *node_of_op(const struct io_op *op)
{
    return ((const struct rados_file *)op->file)->node;
}

/* Callers treat the other failures alike, and know them only as SDB_IO. */
static void fail_op(struct io_op *op, int error)
{
    const sdb_status status = sdb__volume_status(error);
    const bool is_specific = status == SDB_FULL || (status == SDB_CORRUPT && op->kind == IO_READ);

    op->error = error;
    op->status = is_specific ? status : SDB_IO;
}

sdb_status sdb__rados_explain(const struct io_op *op)
{
    char object[RADOS_OBJECT_NAME_SIZE];

    if (!node_of_op(op)) return SDB_OK;
    sdb__volume_object_name(volume_of_op(op), node_of_op(op),
                            (op->offset + op->done) / RADOS_OBJECT_BYTES, object);
    (void)sdb__volume_fail(volume_of_op(op), op->kind == IO_READ ? "read" : "write", op->file->path,
                           op->kind == IO_SYNC ? NULL : object, op->error);
    return op->status;
}

/* ---- merging ------------------------------------------------------------------------------ */

/* Returns how many operations, from the first, are unlinked reads or writes of adjacent ranges. */
static size_t count_neighbours(struct io_op *const *ops, size_t count)
{
    const struct io_op *first = ops[0];
    size_t taken = 0, bytes = 0;

    if ((first->kind != IO_READ && first->kind != IO_WRITE) || !node_of_op(first)) return 0;
    for (; taken < count; bytes += ops[taken++]->size) {
        struct io_op *op = ops[taken];

        if (op->file != first->file || op->kind != first->kind || (op->flags & IO_LINK) ||
            op->offset != first->offset + bytes || op->size > MERGED_BYTES_MAX - bytes ||
            !sdb__io_judge(op))
            break;
    }
    return taken;
}

/* Returns NULL if memory runs out; the operations then run separately. */
static struct io_op *merge(struct io_op *const *ops, size_t count)
{
    const struct io_op *first = ops[0], *last = ops[count - 1];
    const size_t size = (size_t)(last->offset - first->offset) + last->size;
    struct merged_op *merged = sdb__mem_alloc(first->file->io->allocator,
                                              sizeof *merged + count * sizeof(void *) + size);
    char *buffer;

    if (!merged) return NULL;
    buffer = (char *)&merged->members[count];
    merged->op = (struct io_op){.file = first->file, .kind = first->kind, .flags = IO_MERGED,
                                .offset = first->offset, .size = size, .memory = buffer};
    merged->count = count;
    for (size_t i = 0; i < count; i++) {
        merged->members[i] = ops[i];
        if (first->kind == IO_WRITE)
            memcpy(buffer + (ops[i]->offset - first->offset), ops[i]->memory, ops[i]->size);
    }
    return &merged->op;
}

/* Hands an ended operation to the queue, or each member of a merged one. */
static void finish_op(struct io_queue *queue, struct io_op *op)
{
    struct merged_op *merged = (struct merged_op *)op;

    if (!(op->flags & IO_MERGED)) {
        sdb__io_finish(queue, op);
        return;
    }
    for (size_t i = 0; i < merged->count; i++) {
        struct io_op *member = merged->members[i];
        const size_t at = (size_t)(member->offset - op->offset);
        const size_t available = op->done > at ? op->done - at : 0;

        member->done = available < member->size ? available : member->size;
        if (op->kind == IO_READ) memcpy(member->memory, (char *)op->memory + at, member->done);
        if (member->done < member->size) {
            member->status = op->status;
            member->error = op->error;
        }
        sdb__io_finish(queue, member);
    }
    sdb__mem_free(queue->io->allocator, merged);
}

/* ---- pipelines ---------------------------------------------------------------------------- */

/* Waits for the oldest piece. `done` stops growing at an operation's first failure. */
static void collect_piece(struct pipeline *p)
{
    struct piece *piece = &p->pieces[p->first];
    struct rados_request *request = &piece->request;
    struct io_op *op = piece->op;
    int error = sdb__rados_finish(request);

    if (!error && request->action == RADOS_READ && request->done < request->size)
        error = RADOS_TRUNCATED;
    error = sdb__volume_diagnose(volume_of_op(op), request->action, error);
    if (op->status == SDB_OK && error) fail_op(op, error);
    if (op->status == SDB_OK && request->action != RADOS_ZERO) op->done += request->size;
    p->first = (p->first + 1) % p->capacity;
    p->count--;
    if (piece->is_last && p->queue) finish_op(p->queue, op);
}

static void drain(struct pipeline *p)
{
    while (p->count) collect_piece(p);
}

static void start_pieces(struct pipeline *p, struct io_op *op, enum rados_action action,
                         size_t size)
{
    struct rados_volume *v = volume_of_op(op);

    for (size_t at = 0; at < size;) {
        const uint64_t offset = (op->offset + at) % RADOS_OBJECT_BYTES;
        const size_t room = (size_t)(RADOS_OBJECT_BYTES - offset);
        char name[RADOS_OBJECT_NAME_SIZE];
        struct piece *piece;

        if (p->count == p->capacity) collect_piece(p);
        piece = &p->pieces[(p->first + p->count++) % p->capacity];
        *piece = (struct piece){.op = op, .is_last = size - at <= room};
        /* A reader may meet objects that an interrupted take-over has not stamped. */
        piece->request = (struct rados_request){
            action, .guard = v->is_writer ? v->epoch : 0, .offset = offset,
            .memory = action == RADOS_ZERO ? NULL : (char *)op->memory + at,
            .size = piece->is_last ? size - at : room};
        sdb__volume_object_name(v, node_of_op(op), (op->offset + at) / RADOS_OBJECT_BYTES, name);
        sdb__rados_start(&v->client, name, &piece->request);
        at += piece->request.size;
    }
}

/* ---- operations --------------------------------------------------------------------------- */

static void raise_to(_Atomic uint64_t *value, uint64_t least)
{
    uint64_t seen = atomic_load(value);

    while (seen < least && !atomic_compare_exchange_weak(value, &seen, least)) continue;
}

static int extend(struct rados_volume *v, struct rados_node *node, uint64_t end)
{
    int error = 0;

    if (end > atomic_load(&node->capacity)) {
        (void)pthread_mutex_lock(&v->mutex);
        error = sdb__volume_grow(v, node, end);
        (void)pthread_mutex_unlock(&v->mutex);
    }
    if (!error) raise_to(&node->size, end);
    return error;
}

static int save_size(struct rados_volume *v, struct rados_node *node)
{
    struct rados_entry entry;
    int error;

    if (atomic_load(&node->size) == atomic_load(&node->saved_size)) return 0;
    (void)pthread_mutex_lock(&v->mutex);
    entry = node->entry;
    entry.size = atomic_load(&node->size);
    error = sdb__volume_update(v, node, entry);
    (void)pthread_mutex_unlock(&v->mutex);
    return error;
}

/* The log fills new segments with zeros, which a sparse object already holds. */
static bool changes_nothing(const struct rados_node *node, const struct io_op *op)
{
    const char *data = op->memory;

    return op->offset >= atomic_load(&node->zeros_from) && !data[0] &&
           !memcmp(data, data + 1, op->size - 1);
}

static void run_locally(struct io_op *op)
{
    struct io_op local = *op;

    local.file = ((const struct rados_file *)op->file)->local;
    sdb__io_run_now(&local);
    op->status = local.status;
    op->error = local.error;
    op->done = local.done;
}

/* Returns the bytes of an operation that lie within the file. */
static size_t clipped_size(const struct rados_node *node, const struct io_op *op)
{
    const uint64_t file_size = atomic_load(&node->size);

    if (op->offset >= file_size) return 0;
    return file_size - op->offset < op->size ? (size_t)(file_size - op->offset) : op->size;
}

/* Starts a judged operation. Returns false if it has ended without needing the pipeline. */
static bool start_op(struct pipeline *p, struct io_op *op)
{
    struct rados_volume *v = volume_of_op(op);
    struct rados_node *node = node_of_op(op);
    int error = atomic_load(&v->failure);
    size_t size;

    if (!node) {
        run_locally(op);
        return false;
    }
    if (!error && op->kind == IO_SYNC) error = save_size(v, node);
    if (!error && (op->kind == IO_WRITE || op->kind == IO_ALLOCATE))
        error = extend(v, node, op->offset + op->size);
    if (error) fail_op(op, error);
    if (error || op->kind == IO_SYNC || op->kind == IO_ALLOCATE) return false;
    if (op->kind != IO_WRITE) {
        size = clipped_size(node, op);
        start_pieces(p, op, op->kind == IO_READ ? RADOS_READ : RADOS_ZERO, size);
        return size > 0;
    }
    if (changes_nothing(node, op)) {
        op->done = op->size;
        return false;
    }
    raise_to(&node->zeros_from, op->offset + op->size);
    start_pieces(p, op, RADOS_WRITE, op->size);
    return true;
}

void sdb__rados_run_op(struct io_op *op)
{
    struct piece pieces[SINGLE_OP_DEPTH];
    struct pipeline pipeline = {.pieces = pieces, .capacity = SINGLE_OP_DEPTH};

    if (start_op(&pipeline, op)) drain(&pipeline);
}

/* ---- queues ------------------------------------------------------------------------------- */

sdb_status sdb__rados_queue_new(struct io *io, unsigned depth, struct io_queue **out_queue)
{
    const size_t capacity = depth < QUEUE_DEPTH_MAX ? depth : QUEUE_DEPTH_MAX;
    struct rados_queue *queue =
        sdb__mem_alloc(io->allocator, sizeof *queue + capacity * sizeof *queue->pieces);

    if (!queue) return SDB_NOMEM;
    sdb__io_queue_init(&queue->base, io, depth);
    queue->pipeline = (struct pipeline){&queue->base, queue->pieces, capacity, 0, 0};
    *out_queue = &queue->base;
    return SDB_OK;
}

void sdb__rados_queue_free(struct io_queue *queue)
{
    sdb__mem_free(queue->io->allocator, queue);
}

void sdb__rados_submit(struct io_queue *queue, struct io_op *const *ops, size_t count)
{
    struct pipeline *p = &((struct rados_queue *)queue)->pipeline;
    bool is_broken = false;

    for (size_t i = 0; i < count;) {
        const size_t neighbours = is_broken ? 0 : count_neighbours(ops + i, count - i);
        struct io_op *op = neighbours > 1 ? merge(ops + i, neighbours) : NULL;

        if (op) {
            i += neighbours;
            if (!start_op(p, op)) finish_op(queue, op);
            continue;
        }
        op = ops[i++];
        if (is_broken) sdb__io_cancel(op);
        if (is_broken || !sdb__io_judge(op) || !start_op(p, op)) finish_op(queue, op);
        if (op->flags & IO_LINK) drain(p);
        is_broken = (op->flags & IO_LINK) && op->status != SDB_OK;
    }
}

void sdb__rados_gather(struct io_queue *queue, size_t least)
{
    struct pipeline *p = &((struct rados_queue *)queue)->pipeline;

    while (p->count &&
           (queue->done_count < least || sdb__rados_is_done(&p->pieces[p->first].request)))
        collect_piece(p);
}
