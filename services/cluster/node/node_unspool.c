/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_unspool.c: takes proposals out of the spool on the read worker.
 *
 * The worker also releases them, because the last release deletes a file of up to 1 GiB. A proposal
 * that is dropped during its read is released by the next job, so the file outlasts the read.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

static void release_pieces(struct raft_node *node, size_t *count)
{
    for (; *count; --*count) sdb__node_spool_release(&node->shared.spool);
}

static sdb_status release_and_read(void *context)
{
    struct raft_node *node = context;
    struct spool_reader *reader = &node->spool_reader;

    release_pieces(node, &reader->releases);
    if (!reader->bytes.size) return SDB_OK;
    return sdb__node_spool_read(&node->shared.spool, reader->offset, reader->bytes.data,
                                reader->bytes.size);
}

/* Fails the node if the spool cannot be read, because later commits build on this one. */
static void on_spool_read(void *context, sdb_status status)
{
    struct raft_node *node = context;

    if (status != SDB_OK) sdb__node_end(node, NODE_FAILED, status);
    node_schedule(node);
}

/* With NULL it only releases. After a failure, a later step tries again. */
static sdb_status start_spool_job(struct raft_node *node, const struct proposal *proposal)
{
    struct spool_reader *reader = &node->spool_reader;
    sdb_status status;

    assert(!reader->job.is_active && !reader->releases);
    if (proposal) {
        if (sdb__buffer_reserve(node->allocator, &reader->bytes, proposal->size) != SDB_OK)
            return FAIL(SDB_NOMEM, "out of memory");
        reader->bytes.size = proposal->size;
        reader->offset = proposal->offset;
    } else {
        sdb__buffer_done(node->allocator, &reader->bytes);
    }
    reader->releases = reader->unreleased;
    reader->job = (struct node_job){release_and_read, on_spool_read, .context = node};
    status = sdb__node_submit_read(node, &reader->job);
    if (status != SDB_OK) {
        reader->releases = 0;
        return status;
    }
    reader->unreleased = 0;
    reader->proposal = proposal;
    return SDB_OK;
}

const void *sdb__node_unspool(struct raft_node *node, const struct proposal *first)
{
    const struct spool_reader *reader = &node->spool_reader;

    assert(first->is_spooled);
    if (reader->job.is_active || !node_is_live(node)) return NULL;
    if (reader->proposal == first) return reader->bytes.data;
    if (start_spool_job(node, first) != SDB_OK) sdb__node_warn(node, "cannot read the spool");
    return NULL;
}

void sdb__node_unspool_pop(struct raft_node *node)
{
    node->spool_reader.proposal = NULL;
    node->spool_reader.unreleased++;
}

void sdb__node_unspool_run(struct raft_node *node)
{
    const struct spool_reader *reader = &node->spool_reader;

    if (reader->unreleased && !reader->job.is_active && start_spool_job(node, NULL) != SDB_OK)
        sdb__node_warn(node, "cannot empty the spool");
}

void sdb__node_unspool_done(struct raft_node *node)
{
    release_pieces(node, &node->spool_reader.releases);
    release_pieces(node, &node->spool_reader.unreleased);
    sdb__buffer_done(node->allocator, &node->spool_reader.bytes);
}
