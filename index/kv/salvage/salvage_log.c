/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_log.c: replays the log of a damaged file into its copy.
 *
 * The record of a bulk load names tables in the old file, which ordinary replay cannot use. So the
 * replay stops before each such commit, and goes on after its tables have been copied.
 *
 * Costs: the log is read twice, the first time to find those commits.
 */
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/extras/load_record.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/salvage/salvage_copy.h"
#include "index/kv/writeset/body.h"

enum { SCAN_PART_BYTES = 256 * 1024 };

/* A pass over the operations of the log. */
struct log_scan {
    struct salvage_copy *c;
    /* SDB_END ends the pass. */
    sdb_status (*visit)(struct log_scan *scan, const struct kv_op *op, struct bytes encoded);
    uint64_t last_commit; /* that is visited */
    struct body body;
    uint64_t end_lsn;     /* after the last commit that was visited whole; 0: there is none */
    uint64_t load_commit; /* that note_load has found; 0: none */
    bool is_within_commit;
};

static sdb_status visit_part(void *context, const struct wal_part *part)
{
    struct log_scan *scan = context;
    const struct body *body = &scan->body;

    TRY(sdb__body_take(&scan->body, part));
    if (body->commit > scan->last_commit) return SDB_END;
    scan->is_within_commit = true;
    for (size_t at = 0, size; at < body->size; at += size) {
        struct kv_op op;

        size = sdb__op_read(body->ops + at, body->ops + body->size, &op);
        if (!size) return SDB_CORRUPT;
        TRY(scan->visit(scan, &op, (struct bytes){body->ops + at, size}));
    }
    scan->is_within_commit = !part->last;
    return SDB_OK;
}

/* Damage ends the pass without an error. The replay meets it too, and reports it. */
static sdb_status scan_log(struct log_scan *scan, const struct replay *replay)
{
    const struct salvage *s = scan->c->s;
    struct wal_replay result = {0};
    sdb_status status;

    scan->body.allocator = s->options.allocator;
    status = sdb__wal_replay_parts(s->io, s->options.allocator, replay->folders, &replay->identity,
                                   replay->from_lsn, SCAN_PART_BYTES, visit_part, NULL, scan,
                                   &result);
    sdb__body_done(&scan->body);
    if (result.bodies) scan->end_lsn = result.end_lsn;
    return status == SDB_END || status == SDB_CORRUPT || status == SDB_NOTFOUND ? SDB_OK : status;
}

/* ---- bulk loads --------------------------------------------------------------------------- */

static sdb_status note_load(struct log_scan *scan, const struct kv_op *op, struct bytes encoded)
{
    (void)encoded;
    if (op->code != OP_LOAD || MUTANT(recover_stops_at_a_load)) return SDB_OK;
    scan->load_commit = scan->body.commit;
    return SDB_END;
}

/* In an older checkpoint, the page that the record names may belong to another tree. */
static bool has_loaded_table(const struct salvage *s, uint64_t load, uint64_t root)
{
    for (size_t i = 0; i < s->entry_count; i++)
        if (s->entries[i].type == 'c' && s->entries[i].root == root && s->entries[i].order == load)
            return true;
    return false;
}

static sdb_status copy_load(struct salvage_copy *c, const struct kv_op *op)
{
    struct load_record record;
    bool is_whole = true;

    c->keyspace = sdb__keyspace_by_id(c->db, op->keyspace);
    if (!c->keyspace || !sdb__load_record_parse(op->value, &record)) return SDB_CORRUPT;
    for (size_t i = 0; i < record.table_count; i++) {
        struct salvage_tree tree = {.id = op->keyspace, .hides_older = true};
        struct lsm_table table;

        if (sdb__lsm_read(op->keyspace, 1, load_record_next(&record), &table)) return SDB_CORRUPT;
        tree.root = table.tree.root;
        tree.filter_root = table.filter_root;
        if (has_loaded_table(c->s, record.id, tree.root))
            TRY(sdb__salvage_copy_tree(c, tree, lsm_lower(&table)));
        else
            is_whole = false;
    }
    if (is_whole) return SDB_OK;
    return sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_LOST,
        "the data of a bulk load is unreadable; its keys may be missing or outdated",
        .keyspace = c->keyspace->name});
}

static sdb_status apply_logged_op(struct log_scan *scan, const struct kv_op *op,
                                  struct bytes encoded)
{
    sdb_db *db = scan->c->db;

    db->commit_ms = scan->body.time_ms;
    if (op->code == OP_LOAD) return copy_load(scan->c, op);
    return sdb__apply(db, encoded.data, encoded.size, db->last_commit, false, NULL);
}

/* Applies the commit at replay->from_lsn, and moves past it. Fails as sdb__replay does. */
static sdb_status apply_load_commit(struct salvage_copy *c, struct replay *replay)
{
    const uint64_t commit = ++c->db->last_commit;
    struct log_scan scan = {.c = c, .visit = apply_logged_op, .last_commit = commit};

    atomic_store(&c->db->visible, commit);
    TRY(scan_log(&scan, replay));
    replay->from_lsn = scan.end_lsn;
    replay->failed = !scan.end_lsn || scan.is_within_commit;
    if (!replay->failed) return SDB_OK;
    c->log_until = commit - 1;
    return SDB_CORRUPT;
}

/* ---- the replay --------------------------------------------------------------------------- */

static sdb_status replay_commits(struct salvage_copy *c, struct replay *replay)
{
    struct io *own_io = c->db->io;
    sdb_status status;

    replay->reached = false;
    c->db->log_until = &c->log_until;
    c->db->io = c->s->io; /* the log is read through this; the pager has its own reference */
    status = sdb__replay(c->db, replay);
    c->db->io = own_io;
    c->db->log_until = NULL;
    replay->from_lsn = replay->end_lsn;
    return status;
}

static sdb_status replay_with_loads(struct salvage_copy *c, struct replay *replay)
{
    for (;;) {
        struct log_scan scan = {.c = c, .visit = note_load, .last_commit = c->log_until};

        TRY(scan_log(&scan, replay));
        replay->until_commit = scan.load_commit ? scan.load_commit - 1 : c->log_until;
        TRY(replay_commits(c, replay));
        if (scan.load_commit != c->db->last_commit + 1) return SDB_OK;
        TRY(apply_load_commit(c, replay));
    }
}

static sdb_status replay_folder(struct salvage_copy *c, const char *folder)
{
    const struct superblock *super = &c->s->superblock;
    const uint64_t log_until = c->log_until;
    struct replay replay = {.folders = {folder}, .identity.log_id = super->log_id,
                            .from_lsn = super->lsn, .until_lsn = UINT64_MAX,
                            .until_ms = UINT64_MAX};
    sdb_status status = SDB_OK;
    char message[160];

    memcpy(replay.identity.database_id, super->database_id, sizeof super->database_id);
    if (!super->log_id)
        status = sdb__wal_find(c->s->io, folder, super->database_id, super->lsn, &replay.identity);
    if (status == SDB_NOTFOUND) return SDB_OK;
    replay.identity.cipher = sdb__io_cipher(c->s->file);
    if (status == SDB_OK) status = replay_with_loads(c, &replay);
    if (replay.failed) return status == SDB_CORRUPT && c->log_until < log_until ? SDB_END : status;
    if (status != SDB_CORRUPT && status != SDB_NOTFOUND) TRY(status);
    c->s->result.commits = c->db->last_commit - super->commit;
    if (status == SDB_NOTFOUND && super->log_is_optional && !c->s->has_bad_slot &&
        !c->s->result.commits)
        return SDB_OK;
    if (status == SDB_OK && !replay.reached) return SDB_OK;
    (void)snprintf(message, sizeof message, "the log %s: any commits after number %llu are lost",
                   status == SDB_NOTFOUND ? "is missing" : "cannot be replayed to its end",
                   (unsigned long long)c->db->last_commit);
    return sdb__salvage_report(c->s, (sdb_finding){SDB_FINDING_LOST, .message = message});
}

sdb_status sdb__salvage_replay(struct salvage_copy *c)
{
    struct salvage *s = c->s;
    char *folder;
    sdb_status status;

    if (!s->superblock.log_id && !s->has_bad_slot) return SDB_OK;
    TRY(sdb__log_folder_find(s->io, s->options.allocator, s->file, s->path, &s->superblock,
                             &folder));
    status = replay_folder(c, folder);
    sdb__mem_free(s->options.allocator, folder);
    return status;
}
