/* SPDX-License-Identifier: Apache-2.0 */
/* replication_commit.c: what the replicated kinds of commit (txn/commit.c) have in common. */
#include "index/kv/replication/replication_state.h"

#include "engine/base/invariant.h"

sdb_status sdb__replicated_add_record(struct replicated_commit *c)
{
    sdb_db *db = c->commit.db;
    const sdb_keyspace *keyspace = atomic_load(&db->replication_keyspace);

    ASSERT_HELD(&c->r->apply_lock);
    ASSERT_HELD(&db->commit_lock);
    c->commit.keys = UINT64_MAX;
    c->record.local_commit = db->last_commit + 1;
    return sdb__record_write(&c->record, keyspace ? keyspace->tree.id : c->record_keyspace,
                             c->commit.record);
}

void sdb__replicated_adopt_record(struct commit *commit)
{
    const struct replicated_commit *c = (struct replicated_commit *)commit;

    assert(c->record.local_commit == commit->db->last_commit);
    (void)pthread_mutex_lock(&c->r->lock);
    c->r->record = c->record;
    c->r->pieces += db_has_large_commit(commit->db); /* timeouts behind it start again */
    (void)pthread_mutex_unlock(&c->r->lock);
}

sdb_status sdb__replicated_run(struct replicated_commit *c)
{
    struct write_set record;
    struct write_room room;
    sdb_status status;

    assert(c->commit.kind->is_replicated);
    c->commit.db = c->r->db;
    sdb__writes_init(&record, c->r->db->allocator, false);
    sdb__writes_lend(&record, &room);
    c->commit.record = &record;
    status = sdb__commit_run(&c->commit);
    c->commit.record = NULL;
    sdb__writes_done(&record);
    return status;
}

static sdb_status validate_record(struct commit *commit)
{
    return sdb__replicated_add_record((struct replicated_commit *)commit);
}

sdb_status sdb__record_store(sdb_replication *r, const struct replication_record *record,
                             struct write_set *writes, sdb_durability durability)
{
    static const struct commit_kind record_kind = {
        .validate = validate_record, .published = sdb__replicated_adopt_record,
        .is_replicated = true, .is_decided = true};
    struct commit_options options = {.writes = writes, .durability = durability};

    return sdb__replicated_run(&(struct replicated_commit){
        {.kind = &record_kind, .options = &options, .is_step = true}, r, *record, 0});
}
