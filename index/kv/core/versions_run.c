/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions_run.c: writing and reading one run of spilled versions.
 *
 * A block is a sequence of keys: a struct run_key, the key, and then for each version a struct
 * run_version and its data. A block's *fence* is a short key that is not after its first key, and
 * after all keys of the block before. Only fences stay in memory.
 */
#include "index/kv/core/versions_run.h"

#include "engine/base/status.h"
#include "engine/platform/tunable.h"

#define RUN_BLOCK_BYTES TUNABLE("version_block_bytes", 16 << 10, 256)
enum { RUN_BYTES_PER_FENCE_BYTE = 64 };

struct run_block {
    struct extent extent; /* with RUN_IN_MEMORY, only its size */
    uint8_t *memory;
    uint32_t keyspace;
    struct bytes fence;
};

struct run_key {
    uint32_t keyspace, size;
    size_t end; /* offset after its last version */
};

struct run_version {
    uint64_t commit, expiry;
    enum version_kind kind;
    uint32_t size; /* of the value, or of a struct extent */
};

static struct bytes read_run_key(const struct buffer *block, size_t offset, struct run_key *head)
{
    memcpy(head, block->data + offset, sizeof *head);
    return (struct bytes){block->data + offset + sizeof *head, head->size};
}

/* ---- writing ------------------------------------------------------------------------------ */

RARE sdb_status sdb__version_run_finish(struct run_builder *b)
{
    struct run_block *block;

    if (!b->block.size) return SDB_OK;
    block = &b->run->blocks[b->run->block_count];
    if (b->run->place == RUN_IN_FILE) {
        TRY(sdb__pager_extent_write(b->store->pager, b->block.data, b->block.size, &block->extent));
    } else {
        block->memory = sdb__arena_alloc(&b->run->fences, b->block.size);
        if (!block->memory) return SDB_NOMEM;
        memcpy(block->memory, b->block.data, b->block.size);
        block->extent.size = b->block.size;
    }
    b->run->block_count++;
    b->run->bytes += b->block.size;
    b->block.size = 0;
    return SDB_OK;
}

static sdb_status begin_run_block(struct run_builder *b, uint32_t keyspace, struct bytes fence)
{
    struct version_run *run = b->run;
    uint8_t *copy;

    TRY(sdb__version_run_finish(b));
    TRY(sdb__mem_reserve(b->store->allocator, &run->blocks, &run->block_capacity,
                         run->block_count + 1, sizeof *run->blocks));
    run->fences.allocator = b->store->allocator;
    copy = sdb__arena_alloc(&run->fences, fence.size + 1);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, fence.data, fence.size);
    run->blocks[run->block_count].keyspace = keyspace;
    run->blocks[run->block_count].fence = (struct bytes){copy, fence.size};
    return SDB_OK;
}

/* Has the block end with this key. `more` bytes will follow. */
static sdb_status put_run_key(struct run_builder *b, uint32_t keyspace, struct bytes key,
                              size_t more)
{
    struct bytes fence = {key.data, 0};
    struct run_key head;

    if (b->block.size) {
        const struct bytes last = read_run_key(&b->block, b->key_offset, &head);

        if (head.keyspace == keyspace) {
            while (fence.size < last.size && last.data[fence.size] == key.data[fence.size])
                fence.size++;
            if (fence.size++ == key.size) return SDB_OK;
        }
    }
    if (!b->block.size || (b->block.size + sizeof head + key.size + more > RUN_BLOCK_BYTES &&
                           b->block.size >= fence.size * RUN_BYTES_PER_FENCE_BYTE))
        TRY(begin_run_block(b, keyspace, fence));
    b->key_offset = b->block.size;
    head = (struct run_key){keyspace, (uint32_t)key.size, 0};
    TRY(sdb__buffer_append(b->store->allocator, &b->block, &head, sizeof head));
    return sdb__buffer_append(b->store->allocator, &b->block, key.data, key.size);
}

RARE sdb_status sdb__version_run_add(struct run_builder *b, uint32_t keyspace, struct bytes key,
                                     const struct version *version)
{
    const bool is_extent = version->kind == VERSION_EXTENT;
    const struct run_version head = {version->commit, version->expiry, version->kind,
                                     is_extent ? sizeof version->extent : version->size};
    uint8_t extent[sizeof version->extent] = {0}; /* its padding must not reach the file */

    memcpy(extent, &version->extent, offsetof(struct extent, is_transient) + sizeof(bool));
    TRY(put_run_key(b, keyspace, key, sizeof head + head.size));
    TRY(sdb__buffer_append(b->store->allocator, &b->block, &head, sizeof head));
    TRY(sdb__buffer_append(b->store->allocator, &b->block,
                           is_extent ? extent : version->data, head.size));
    memcpy(b->block.data + b->key_offset + offsetof(struct run_key, end), &b->block.size,
           sizeof b->block.size);
    b->run->count++;
    return SDB_OK;
}

RARE void sdb__version_run_free(const struct versions *store, struct version_run *run)
{
    while (run->extents) {
        struct version *version = run->extents;

        run->extents = version->newer;
        sdb__pager_extent_release(store->pager, &version->extent);
        sdb__mem_free(store->allocator, version);
    }
    for (size_t i = 0; run->place == RUN_IN_FILE && i < run->block_count; i++)
        sdb__pager_extent_discard(store->pager, &run->blocks[i].extent);
    for (struct run_cursor *c = run->cursors; c < run->cursors + RUN_USERS; c++) {
        sdb__mem_free(store->allocator, c->bytes.data);
        sdb__mem_free(store->allocator, c->version.data);
        sdb__mem_free(store->allocator, c->offsets);
    }
    sdb__arena_done(&run->fences);
    sdb__mem_free(store->allocator, run->blocks);
    sdb__mem_free(store->allocator, run);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status load_run_block(const struct versions *store, const struct version_run *run,
                                 struct run_cursor *c, size_t block)
{
    const struct extent *extent = &run->blocks[block].extent;
    struct run_key head;

    if (c->block == block + 1) return SDB_OK;
    c->block = c->key_count = 0;
    TRY(sdb__buffer_reserve(store->allocator, &c->bytes, extent->size));
    TRY(sdb__buffer_reserve(store->allocator, &c->version, sizeof(struct version) + extent->size));
    if (run->place == RUN_IN_FILE)
        TRY(sdb__pager_extent_read(store->pager, extent, c->bytes.data));
    else
        memcpy(c->bytes.data, run->blocks[block].memory, extent->size);
    for (size_t offset = 0; offset < extent->size; offset = head.end) {
        TRY(sdb__mem_reserve(store->allocator, &c->offsets, &c->offset_capacity, c->key_count + 1,
                             sizeof *c->offsets));
        c->offsets[c->key_count++] = offset;
        (void)read_run_key(&c->bytes, offset, &head);
    }
    c->block = block + 1;
    return SDB_OK;
}

static void stand_at_run_key(struct run_cursor *c, size_t at)
{
    struct run_key head;

    c->at = at;
    c->key = read_run_key(&c->bytes, c->offsets[at], &head);
    c->keyspace = head.keyspace;
    c->next_version = c->key.data + c->key.size;
    c->end = c->bytes.data + head.end;
}

RARE sdb_status sdb__version_run_step(const struct versions *store, struct version_run *run,
                                      enum run_user user, bool backward)
{
    struct run_cursor *c = &run->cursors[user];
    size_t at = backward ? c->at - 1 : c->at + 1;

    c->has_key = false;
    if (at >= c->key_count) {
        if (c->block == (backward ? 1 : run->block_count)) return SDB_OK;
        TRY(load_run_block(store, run, c, backward ? c->block - 2 : c->block));
        at = backward ? c->key_count - 1 : 0;
    }
    stand_at_run_key(c, at);
    c->has_key = true;
    return SDB_OK;
}

RARE sdb_status sdb__version_run_seek(const struct versions *store, struct version_run *run,
                                      enum run_user user, const struct version_walk *walk)
{
    struct run_cursor *c = &run->cursors[user];
    size_t low = 1, high = run->block_count;

    c->has_key = false;
    if (!run->block_count) return SDB_OK;
    while (low < high) {
        const size_t middle = (low + high) / 2;

        if (version_is_after_start(walk, run->blocks[middle].keyspace, run->blocks[middle].fence))
            high = middle;
        else
            low = middle + 1;
    }
    TRY(load_run_block(store, run, c, low - 1));
    for (low = 0, high = c->key_count; low < high;) {
        stand_at_run_key(c, (low + high) / 2);
        if (version_is_after_start(walk, c->keyspace, c->key))
            high = c->at;
        else
            low = c->at + 1;
    }
    c->at = walk->backward ? low : low - 1; /* one step before the key; this may wrap around */
    return sdb__version_run_step(store, run, user, walk->backward);
}

RARE const struct version *sdb__version_run_after(struct run_cursor *c, uint64_t commit)
{
    struct version *version = (struct version *)(void *)c->version.data;
    struct run_version head;

    do {
        if (c->next_version == c->end) return NULL;
        memcpy(&head, c->next_version, sizeof head);
        c->next_version += sizeof head + head.size;
    } while (head.commit <= commit);
    *version = (struct version){.commit = head.commit, .expiry = head.expiry, .kind = head.kind,
                                .size = head.kind == VERSION_INLINE ? head.size : 0};
    memcpy(head.kind == VERSION_EXTENT ? (void *)&version->extent : version->data,
           c->next_version - head.size, head.size);
    return version;
}
