/* SPDX-License-Identifier: Apache-2.0 */
/* replication_stage.c: checking and collecting a commit from outside. See replication_stage.h. */
#include "index/kv/replication/replication_stage.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/replication/replication_entry.h"

enum { CATALOG_OPS_MAX = 2 }; /* of a commit in entries */

void sdb__stage_init(struct stage *s, sdb_db *db)
{
    *s = (struct stage){.db = db, .names = {.allocator = db->allocator}};
    sdb__writes_init(&s->catalog, db->allocator, false);
    sdb__writes_init(&s->data, db->allocator, false);
    sdb__writes_init(&s->merged, db->allocator, false);
    sdb__writes_init(&s->tags, db->allocator, false);
    if (db->is_memory) return;
    sdb__writes_may_spill(&s->data, db->pager, db->options.txn_memory_bytes, &db->spilled_bytes);
    sdb__writes_may_spill(&s->merged, db->pager, db->options.txn_memory_bytes, &db->spilled_bytes);
}

void sdb__stage_reset(struct stage *s)
{
    if (s->catalog.count) sdb__writes_reset(&s->catalog);
    if (s->tags.count) sdb__writes_reset(&s->tags);
    if (s->merged.count || s->merged.spill) sdb__writes_reset(&s->merged);
    sdb__writes_reset(&s->data);
    sdb__arena_reset(&s->names);
    s->target_count = 0;
    s->is_sealed = s->has_drops = false;
    s->joined = NULL;
}

void sdb__stage_done(struct stage *s)
{
    sdb__writes_done(&s->catalog);
    sdb__writes_done(&s->data);
    sdb__writes_done(&s->merged);
    sdb__writes_done(&s->tags);
    sdb__arena_done(&s->names);
    sdb__mem_free(s->db->allocator, s->targets);
}

/* ---- tags --------------------------------------------------------------------------------- */

static struct bytes tag_key(uint8_t room[1 + SDB_KEYSPACE_NAME_MAX], struct bytes name)
{
    room[0] = TAG_PREFIX;
    memcpy(room + 1, name.data, name.size);
    return (struct bytes){room, 1 + name.size};
}

sdb_status sdb__tag_write(sdb_db *db, struct write_set *tags, struct bytes name, uint64_t tag)
{
    uint8_t key[1 + SDB_KEYSPACE_NAME_MAX], value[sizeof tag];

    put_u64(value, tag);
    return sdb__writes_add(tags, tag ? OP_PUT : OP_DEL,
                           atomic_load(&db->replication_keyspace)->tree.id, tag_key(key, name),
                           (struct bytes){value, tag ? sizeof value : 0}, false);
}

sdb_status sdb__tag_read(sdb_db *db, struct bytes name, uint64_t *out_tag)
{
    sdb_keyspace *keyspace = atomic_load(&db->replication_keyspace);
    uint8_t key[1 + SDB_KEYSPACE_NAME_MAX], value[sizeof *out_tag] = {0};
    size_t size = sizeof value;
    const sdb_status status =
        keyspace ? sdb_get_copy(keyspace, slice_of(tag_key(key, name)), value, size, &size)
                 : SDB_NOTFOUND;

    if (size != sizeof value)
        return FAIL(SDB_CORRUPT, "%s: a keyspace's replication tag is corrupt", db->path);
    *out_tag = get_u64(value);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

static sdb_status malformed(const char *what)
{
    return FAIL(SDB_CORRUPT, "a replicated commit is malformed: %s", what);
}

static sdb_status misfit(const struct stage *s, struct bytes name, const char *what)
{
    return FAIL(SDB_CONFLICT, "%s has diverged from its leader: keyspace \"%.*s\" %s",
                s->db->path, (int)name.size, (const char *)name.data, what);
}

static sdb_status check_name(struct bytes name)
{
    return name.size > SDB_KEYSPACE_NAME_MAX || sdb__keyspace_judge_name(name) ||
                   name_is(name, REPLICATION_NAME)
               ? malformed("it has an invalid keyspace name") : SDB_OK;
}

sdb_keyspace *sdb__stage_find(sdb_db *db, struct bytes name)
{
    sdb_keyspace *keyspace;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    keyspace = sdb_trie_get(db->names, slice_of(name));
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return keyspace ? keyspace : sdb__keyspace_unlisted(db, name);
}

/* The keyspace that has the name after the operations so far, unless the commit has created it. */
static sdb_keyspace *find_undropped(const struct stage *s, struct bytes name)
{
    sdb_keyspace *keyspace = sdb__stage_find(s->db, name);

    for (size_t i = 0; keyspace && s->has_drops && i < s->target_count; i++)
        if (s->targets[i].is_dropped && s->targets[i].id == keyspace->tree.id) return NULL;
    return keyspace;
}

static sdb_status reserve_target(struct stage *s)
{
    (void)pthread_mutex_lock(&s->db->keyspace_lock);
    const size_t keyspaces = s->db->keyspace_count;

    (void)pthread_mutex_unlock(&s->db->keyspace_lock);
    if (s->target_count > 2 * keyspaces + s->catalog.count)
        return malformed("it names more keyspaces than there are");
    return sdb__mem_reserve(s->db->allocator, &s->targets, &s->target_capacity,
                            s->target_count + 1, sizeof *s->targets);
}

sdb_status sdb__stage_use(struct stage *s, struct bytes name, bool is_large)
{
    const sdb_keyspace *keyspace = find_undropped(s, name);

    if (!keyspace) {
        TRY(check_name(name));
        return misfit(s, name, "does not exist");
    }
    if (is_large && !keyspace->lsm) return misfit(s, name, "is not an LSM keyspace");
    TRY(reserve_target(s));
    s->targets[s->target_count++] = (struct stage_target){
        .name = keyspace->name, .is_lsm = keyspace->lsm != NULL,
        .id = is_large ? keyspace->lsm->large->tree.id : keyspace->tree.id};
    return SDB_OK;
}

static sdb_status take_id(sdb_db *db, uint32_t *out_id)
{
    (void)pthread_mutex_lock(&db->keyspace_lock);
    *out_id = db->next_keyspace;
    if (*out_id < LSM_LARGE - 1) db->next_keyspace++;
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (*out_id < LSM_LARGE - 1) return SDB_OK;
    return FAIL(SDB_INVALID, "%s has run out of keyspace ids: start the member on a new file",
                db->path);
}

sdb_status sdb__stage_make(struct stage *s, struct bytes name, struct bytes packing, uint64_t tag)
{
    const uint32_t number = packing.size == PACKING_SIZE ? get_u32(packing.data) : 0;
    char *copy;
    uint32_t id;

    TRY(check_name(name));
    if ((packing.size && packing.size != PACKING_SIZE) || !sdb__packing_is_known(number))
        return malformed("a new keyspace has invalid options");
    if (sdb__keyspace_unlisted(s->db, name)) { /* they outlast installs */
        TRY(sdb__tag_write(s->db, &s->tags, name, tag));
        return sdb__stage_use(s, name, false);
    }
    if (find_undropped(s, name)) return misfit(s, name, "exists already");
    for (size_t i = 0; i < s->target_count; i++)
        if (s->targets[i].is_new && name_is(name, s->targets[i].name))
            return malformed("it creates a keyspace twice");
    TRY(reserve_target(s));
    copy = sdb__arena_alloc(&s->names, name.size + 1);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, name.data, name.size);
    copy[name.size] = '\0';
    TRY(take_id(s->db, &id));
    TRY(sdb__tag_write(s->db, &s->tags, name, tag));
    TRY(sdb__writes_add(&s->catalog, OP_MAKE, id, name, packing, false));
    s->targets[s->target_count++] = (struct stage_target){
        .name = copy, .id = id, .is_lsm = packing_engine(number) != 0, .is_new = true};
    return SDB_OK;
}

/* ---- operations --------------------------------------------------------------------------- */

/* The catalog is changed first, so the commit cannot also write to a keyspace that it drops. */
static sdb_status add_drop(struct stage *s, const struct stage_target *target,
                           const struct kv_op *op)
{
    const struct bytes name = {(const uint8_t *)target->name, strlen(target->name)};

    if (target->is_new || op->key.size || op->value.size || sdb__keyspace_unlisted(s->db, name))
        return malformed("it has an invalid drop");
    for (size_t i = 0; i < s->target_count; i++)
        if ((s->targets[i].id & ~(uint32_t)LSM_LARGE) == op->keyspace && s->targets[i].has_data)
            return malformed("it changes a keyspace that it drops");
    TRY(sdb__tag_write(s->db, &s->tags, name, 0));
    TRY(sdb__writes_add_timed(&s->catalog, op, false));
    for (size_t i = 0; i < s->target_count; i++)
        s->targets[i].is_dropped |= (s->targets[i].id & ~(uint32_t)LSM_LARGE) == op->keyspace;
    s->has_drops = true;
    return SDB_OK;
}

static sdb_status add_data(struct stage *s, const struct stage_target *target,
                           const struct kv_op *op)
{
    if (op->code == OP_DELRANGE) {
        if (op->value.size > SDB_KEY_MAX ||
            (op->value.size && compare_keys(op->key, op->value) >= 0))
            return malformed("it deletes an invalid range");
        return sdb__writes_add_range(&s->data, op->keyspace, op->key, op_upper(op));
    }
    if (op->code == OP_MERGE) {
        if (op->value.size == 0 || target->is_new) return malformed("it has an invalid merge");
        TRY(sdb__merge_judge(s->db, op->value.data[0],
                             (struct bytes){op->value.data + 1, op->value.size - 1}));
    } else if (op->code != OP_PUT && (!op_is_keyed(op->code) || op->value.size)) {
        return malformed("it has an invalid operation");
    }
    return sdb__writes_add_timed(
        &s->data, op, op->code == OP_PUT && !sdb__op_is_inline(s->db->options.page_size, op));
}

sdb_status sdb__stage_add(struct stage *s, size_t slot, const struct kv_op *op)
{
    struct stage_target *target;
    struct kv_op local = *op;

    if (slot >= s->target_count || s->targets[slot].is_dropped)
        return malformed("an operation has no keyspace");
    target = &s->targets[slot];
    local.keyspace = target->id;
    if ((target->id & LSM_LARGE) && op->code != OP_REAP)
        return malformed("it changes the large values of an LSM keyspace directly");
    if (op->code == OP_DROP) return add_drop(s, target, &local);
    if (op->code == OP_STRATEGY && (!target->is_lsm || op->time >= LSM_STRATEGIES))
        return malformed("it sets an invalid compaction strategy");
    if (op->code == OP_STRATEGY || op->code == OP_TTL)
        return sdb__writes_add_timed(&s->catalog, &local, false);
    target->has_data = true;
    return add_data(s, target, &local);
}

static sdb_status add_entry_op(struct stage *s, const struct kv_op *op, uint64_t tag)
{
    const bool may_merge = tag && merge_is_append(op->value); /* pieces have no tag */

    if (op->superseded || (op->code == OP_MERGE && !may_merge) ||
        s->catalog.count > CATALOG_OPS_MAX ||
        (op->code == OP_NAME && op->value.size &&
         (op->value.size > 1 || op->value.data[0] != NAME_LARGE)))
        return FAIL(SDB_CORRUPT, "a replication entry has an invalid operation");
    if (op->code == OP_NAME) return sdb__stage_use(s, op->key, op->value.size != 0);
    if (op->code == OP_MAKE) return sdb__stage_make(s, op->key, op->value, tag);
    return sdb__stage_add(s, op->keyspace, op);
}

sdb_status sdb__stage_add_stream(struct stage *s, const struct buffer *stream, size_t *taken,
                                 bool is_last, uint64_t tag)
{
    const uint8_t *end;
    struct kv_op op;
    size_t size;

    if (*taken == stream->size) return SDB_OK;
    end = stream->data + stream->size;
    while ((size = sdb__op_read(stream->data + *taken, end, &op)) != 0) {
        TRY(add_entry_op(s, &op, tag));
        *taken += size;
    }
    if (*taken < stream->size && (is_last || !sdb__op_is_begun(stream->data + *taken, end)))
        return FAIL(SDB_CORRUPT, "a replication entry has a malformed operation");
    return SDB_OK;
}

sdb_status sdb__stage_seal(struct stage *s, uint64_t time_ms)
{
    sdb_db *db = s->db;
    sdb_status status = sdb__writes_settle(&s->data);

    if (status == SDB_OK && s->data.merges) {
        (void)pthread_mutex_lock(&db->commit_lock);
        db->commit_ms = time_ms;
        status = sdb__merge_resolve(db, &s->data, db->options.flags & SDB_OPEN_REPLICATE_APPENDS,
                                    &s->merged);
        (void)pthread_mutex_unlock(&db->commit_lock);
        if (status == SDB_OK) status = sdb__writes_settle(&s->merged);
    }
    s->is_sealed = status == SDB_OK;
    return status;
}
