/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_levels_file.c: keeps the members' format levels in the folder of the Raft log.
 *
 * Without the file, a member counts as unconfirmed until it is heard from. That is safe, so a
 * failure here is only logged.
 */
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "services/cluster/node/node_files.h"
#include "services/cluster/node/node_state.h"

enum { DIGEST_BYTES = 8, RETRY_MS = 5000 };

static const char *path_of(const struct raft_node *node, const char *name, char out[NODE_PATH_MAX])
{
    (void)snprintf(out, NODE_PATH_MAX, "%s/%s", node->folder, name);
    return out;
}

static sdb_status read_file(struct raft_node *node, struct io_file *file)
{
    struct node_levels *levels = &node->levels;
    struct io_queue *queue;
    uint64_t size = 0;
    sdb_status status;

    TRY(sdb__io_size(file, &size));
    if (size <= DIGEST_BYTES || size > sizeof levels->bytes)
        return FAIL(SDB_CORRUPT, "the file has the wrong size");
    levels->size = (size_t)size - DIGEST_BYTES;
    TRY(sdb__io_queue_new(sdb__db_io(node->options.db), 1, &queue));
    status = sdb__io_read(queue, file, levels->bytes, (size_t)size, 0);
    sdb__io_queue_free(queue);
    return status;
}

static sdb_status load(struct raft_node *node)
{
    struct node_levels *levels = &node->levels;
    char path[NODE_PATH_MAX];
    struct level_list list;
    struct io_file *file;
    sdb_status status;

    TRY(sdb__io_open(sdb__db_io(node->options.db), path_of(node, "levels", path), 0, &file));
    status = read_file(node, file);
    sdb__io_close(file);
    TRY(status);
    if (sdb__digest(levels->bytes, levels->size, 0) != get_u64(levels->bytes + levels->size) ||
        !sdb__level_list_decode((sdb_slice){levels->bytes, levels->size}, &list))
        return FAIL(SDB_CORRUPT, "the file is corrupt");
    for (size_t i = 0; i < list.count; i++) {
        const uint8_t *item = list.items + i * LEVEL_ITEM_BYTES;

        levels->records[i] = (struct member_level){.id = get_u64(item), .level = item[8]};
    }
    return SDB_OK;
}

void sdb__node_levels_load(struct raft_node *node)
{
    const sdb_status status = node->options.send ? SDB_OK : load(node);

    node->levels.has_resumed = true;
    if (status != SDB_OK && status != SDB_NOTFOUND)
        sdb__node_log(node, NODE_LOG_WARN, "ignoring %s/levels: %s", node->folder, sdb_errmsg());
}

static sdb_status write_file(struct raft_node *node, struct io_file *file)
{
    const struct node_levels *levels = &node->levels;
    struct io_queue *queue;
    sdb_status status;

    TRY(sdb__io_truncate(file, 0));
    TRY(sdb__io_queue_new(sdb__db_io(node->options.db), 1, &queue));
    status = sdb__io_write(queue, file, levels->bytes, levels->size + DIGEST_BYTES, 0);
    if (status == SDB_OK) status = sdb__io_sync(queue, file);
    sdb__io_queue_free(queue);
    return status;
}

/* On the copy worker. */
static sdb_status store(void *context)
{
    struct raft_node *node = context;
    struct io *io = sdb__db_io(node->options.db);
    char temporary[NODE_PATH_MAX], path[NODE_PATH_MAX];
    struct io_file *file;
    sdb_status status;

    TRY(sdb__io_open(io, path_of(node, "levels.tmp", temporary), IO_OPEN_WRITE | IO_OPEN_CREATE,
                     &file));
    status = write_file(node, file);
    sdb__io_close(file);
    TRY(status);
    TRY(sdb__io_rename(io, temporary, path_of(node, "levels", path)));
    return sdb__io_folder_sync(io, node->folder);
}

static void after_store(void *context, sdb_status status)
{
    struct raft_node *node = context;

    if (status == SDB_OK) return;
    sdb__node_warn(node, "cannot store the format levels of the members");
    node->levels.is_unsaved = true;
    node->levels.retry_ms = node_now_ms(node) + RETRY_MS;
}

void sdb__node_levels_save(struct raft_node *node)
{
    struct node_levels *levels = &node->levels;

    if (!levels->is_unsaved || levels->job.is_active || node_now_ms(node) < levels->retry_ms)
        return;
    levels->is_unsaved = false;
    levels->size = sdb__node_levels_encode(node, "", levels->bytes).size;
    put_u64(levels->bytes + levels->size, sdb__digest(levels->bytes, levels->size, 0));
    levels->job = (struct node_job){.run = store, .done = after_store, .context = node};
    sdb__node_worker_submit(&node->copy_worker, &levels->job);
}
