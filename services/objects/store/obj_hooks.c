/* SPDX-License-Identifier: Apache-2.0 */
/* obj_hooks.c: the hooks of a program without a server: a portable MD5, and no remote drives. */
#include "services/objects/store/obj_hooks.h"

#include "engine/base/hash_blocks.h"
#include "engine/base/md.h"
#include "engine/base/status.h"

_Static_assert(sizeof(struct hash_blocks) <= OBJ_MD5_STATE_BYTES,
               "a writer has room for the MD5 state");

static void md5_begin(void *state)
{
    sdb__md5_begin(state);
}

static void md5_add(void *state, const void *data, size_t size)
{
    sdb__hash_blocks_add(state, data, size);
}

static void md5_end(void *state, uint8_t *out_digest)
{
    sdb__hash_blocks_end(state, out_digest);
}

static sdb_status refuse_node(sdb_db *db, const char *url, const struct drive_request *request)
{
    (void)db;
    (void)request;
    return FAIL(SDB_INVALID, "only a server can reach the drive %s", url);
}

static uint64_t no_cluster(sdb_db *db)
{
    (void)db;
    return 0;
}

static const struct obj_hooks embedded = {md5_begin, md5_add, md5_end, refuse_node, no_cluster};
static const struct obj_hooks *_Atomic current = &embedded;

void sdb__obj_set_hooks(const struct obj_hooks *hooks)
{
    current = hooks;
}

const struct obj_hooks *sdb__obj_hooks(void)
{
    return current;
}
