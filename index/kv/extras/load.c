/* SPDX-License-Identifier: Apache-2.0 */
/*
 * load.c: sorted entries made into a run of an LSM keyspace without going through log and top.
 *
 * Idea: a load makes tables as a merge does (lsm_build.h). A checkpoint has them as cut-off trees;
 *   then a commit in the log says that they are a run: so in the order of commits a load has its
 *   place, and is recovered like any other. A crash before that finds trees that are cut off, and
 *   frees them.
 *
 *     put …  → tables: pages in the file, entries "c"      nobody's
 *     commit → checkpoint: they stay
 *            → log: OP_LOAD, with what the entries "l" will say     one run, the newest
 *
 * An OP_LOAD's value is: a random number u64 which the entries "c" have, too, so that no others are
 * taken for them; the earliest expiry u64 (0: none has one); then for each table the size of its
 * entry "l" u16, and that (lsm_catalog.c).
 *
 * Where the log is archived it has to have what was loaded, or nothing could be restored behind it:
 *   there a load is a transaction. So it is in a guest, which has no trees of its own, and in a
 *   replicated database, whose other members do not have its pages.
 *
 * A large value that a key had would be back when what was loaded expires. So such keys are put
 *   anew by the same commit; should others change large values meanwhile, it is made again.
 *
 * Invariants: I1 an OP_LOAD is logged only when a checkpoint has the tables that it names.
 * Costs: those of a merge without reading; a checkpoint. Not here: sorting.
 */
#include <sdb/load.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"
#include "index/kv/extras/load_record.h"
#include "index/kv/extras/unlogged_copy.h"
#include "index/kv/lsm/lsm_build.h"
#include "index/kv/core/range.h"
#include "index/kv/core/replicating.h"
#include "index/kv/read/scan.h"
#include "index/kv/txn/txn.h"

enum { LOAD_HEAD = 16, TRIES = 100 };

struct sdb_load {
    sdb_keyspace *keyspace;
    struct lsm_build build;
    struct write_set writes; /* what is logged: values too large for a leaf, then the load itself */
    sdb_txn *logged; /* the archive of the log is to have what is loaded: this has it all */
    struct buffer first, last, cell;
    uint64_t count, first_expiry;
    bool failed;
};

/* ---- gathering ---------------------------------------------------------------------------- */

/* Frees a load; its tables too, unless they have become a run. */
static void end(sdb_load *load, bool committed)
{
    sdb_db *db = load->keyspace->db;

    sdb_txn_abort(load->logged);
    for (size_t i = 0; committed && i < load->build.table_count; i++)
        sdb__lsm_table_free(db, load->build.tables[i]);
    if (committed) load->build.table_count = 0;
    if (!db->guest) {
        (void)pthread_mutex_lock(&db->commit_lock);
        sdb__lsm_build_discard(&load->build);
        load->keyspace->lsm->loads--;
        (void)pthread_mutex_unlock(&db->commit_lock);
        sdb__lsm_build_done(&load->build);
        sdb__share_unpin(db);
    }
    sdb__writes_done(&load->writes);
    sdb__buffer_done(db->allocator, &load->first);
    sdb__buffer_done(db->allocator, &load->last);
    sdb__buffer_done(db->allocator, &load->cell);
    sdb__mem_free(db->allocator, load);
    db_leave(db);
}

sdb_status sdb_load_begin(sdb_keyspace *keyspace, sdb_load **out_load)
{
    sdb_load *load;
    sdb_db *db;
    sdb_status status;

    if (!keyspace || !out_load) return FAIL(SDB_INVALID, "sdb_load_begin: an argument is NULL");
    db = keyspace->db;
    TRY(sdb__txn_may_change(NULL, keyspace, (sdb_slice){NULL, 0}, (sdb_slice){NULL, 0}));
    if (!keyspace->lsm && !db_is_guest(db))
        return FAIL(
            SDB_INVALID,
            "keyspace \"%s\" is a B+tree; bulk loads need an LSM keyspace: use transactions",
            keyspace->name);
    load = sdb__mem_zalloc(db->allocator, 1, sizeof *load);
    if (!load) return SDB_NOMEM;
    if (!sdb__share_hold(db) && !db->guest) {
        sdb__mem_free(db->allocator, load);
        return sdb__share_fail_deposed(db);
    }
    if (!db->guest) sdb__share_pin(db);
    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__keyspace_alive(keyspace);
    if (status == SDB_OK && !db->guest) keyspace->lsm->loads++;
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (status != SDB_OK) {
        if (!db->guest) sdb__share_unpin(db);
        sdb__mem_free(db->allocator, load);
        return status;
    }
    db_enter(db);
    load->keyspace = keyspace;
    sdb__writes_init(&load->writes, db->allocator, false);
    if (!db->guest) sdb__lsm_build_begin(&load->build, keyspace, FILTER_BITS_LEAST);
    load->build.load = sdb__random_seed() | 1;
    if (db->archive || db->guest || db_is_replicated(db))
        status = sdb_txn_begin(db, SDB_TXN_BATCH, &load->logged);
    if (status == SDB_OK)
        *out_load = load;
    else
        end(load, false);
    return status;
}

static sdb_status keep(const sdb_load *load, struct buffer *to, struct bytes key)
{
    to->size = 0;
    return sdb__buffer_append(load->keyspace->db->allocator, to, key.data, key.size);
}

/* Adds what does not fit into a leaf to what is logged. */
static sdb_status add_large(sdb_load *load, const struct kv_op *op)
{
    uint64_t most = load->keyspace->db->options.txn_memory_bytes;

    if (load->writes.bytes + op->value.size > most)
        return FAIL(SDB_LIMIT,
                    "the large values of this bulk load exceed %llu bytes: raise txn_memory_bytes, "
                    "or use transactions",
                    (unsigned long long)most);
    return sdb__writes_add_timed(&load->writes, op, true);
}

/* Adds an entry to the tables, in the form that a leaf has. */
static sdb_status add_small(sdb_load *load, const struct kv_op *op)
{
    struct kv_op put = *op;

    if (!op->time) return sdb__lsm_build_add(&load->build, op->key, NODE_INLINE, op->value);
    if (!load->first_expiry || op->time < load->first_expiry) load->first_expiry = op->time;
    load->cell.size = 0;
    TRY(sdb__apply_cell(load->keyspace->db, &put, &load->cell));
    return sdb__lsm_build_add(&load->build, op->key, NODE_EXPIRING, view(&load->cell));
}

static sdb_status add(sdb_load *load, const struct kv_op *op)
{
    uint32_t page_size = sdb__pager_page_size(load->keyspace->db->pager);

    if (load->count == 0) TRY(keep(load, &load->first, op->key));
    TRY(keep(load, &load->last, op->key));
    load->count++;
    if (load->logged)
        return sdb_put_expiring(load->logged, load->keyspace, slice_of(op->key),
                                slice_of(op->value), op->time);
    return sdb__op_is_inline(page_size, op) ? add_small(load, op) : add_large(load, op);
}

sdb_status sdb_load_put_expiring(sdb_load *load, sdb_slice key, sdb_slice value,
                                 uint64_t expiry_ms)
{
    struct kv_op op = {.code = OP_PUT, .key = bytes_of(key), .value = bytes_of(value),
                    .time = expiry_ms};
    sdb_status status;

    if (!load) return FAIL(SDB_INVALID, "sdb_load_put: load is NULL");
    status = sdb__txn_may_change(NULL, load->keyspace, key, value);
    if (status != SDB_OK) {
        load->failed = true;
        return status;
    }
    op.keyspace = load->keyspace->tree.id;
    if (load->count && compare_keys(op.key, view(&load->last)) <= 0)
        return FAIL(
            SDB_INVALID,
            "entry %llu of the bulk load is out of order: keys must be unique and ascending",
            (unsigned long long)load->count + 1);
    status = add(load, &op);
    if (status != SDB_OK) load->failed = true;
    return status;
}

sdb_status sdb_load_put(sdb_load *load, sdb_slice key, sdb_slice value)
{
    return sdb_load_put_expiring(load, key, value,
                                 load ? sdb__keyspace_expiry(load->keyspace) : 0);
}

/* ---- keys that have large values ----------------------------------------------------------- */

struct replacing {
    sdb_load *load;
    struct bytes key;
};

/* Puts what the load has for a key once more. */
static sdb_status put_anew(void *context, const struct btree_value *value)
{
    struct replacing *r = context;
    const struct kv_op op = {.code = OP_PUT, .keyspace = r->load->keyspace->tree.id, .key = r->key,
                          .value = value ? value->data : (struct bytes){NULL, 0},
                          .time = value ? value->expiry : 0};

    return value ? sdb__writes_add_timed(&r->load->writes, &op, false) : SDB_OK;
}

/* Looks which keys of the load's tables have large values at that commit, expired ones too. */
static sdb_status replace_large(sdb_load *load, uint64_t commit)
{
    const struct snapshot all = {.commit = commit};
    struct lsm_table *const *table = load->build.tables, *const *end;
    sdb_keyspace *large = load->keyspace->lsm->large;
    struct scan scan;
    sdb_status status;

    if (!atomic_load(&load->keyspace->lsm->has_large) || load->build.table_count == 0 ||
        MUTANT(large_value_comes_back))
        return SDB_OK;
    end = table + load->build.table_count;
    sdb__scan_init(&scan, large, &all);
    status = sdb__scan_seek(&scan, view(&load->first), false);
    while (status == SDB_OK && compare_keys(view(&scan.key), view(&load->last)) <= 0) {
        struct replacing r = {load, view(&scan.key)};

        while (table + 1 < end &&
               compare_keys(lsm_lower(table[1]), r.key) <= 0)
            table++;
        status = sdb__btree_get(&(*table)->tree, r.key, put_anew, &r);
        if (status == SDB_OK) status = sdb__scan_next(&scan);
    }
    sdb__scan_done(&scan);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- the commit --------------------------------------------------------------------------- */

/* Adds the OP_LOAD that makes the tables a run, behind all others. */
static sdb_status add_load(sdb_load *load)
{
    const sdb_allocator *allocator = load->keyspace->db->allocator;
    uint8_t data[2 + LSM_ENTRY_MOST];
    struct buffer value = {0};
    sdb_status status;

    if (load->build.table_count == 0) return SDB_OK;
    put_u64(data, load->build.load);
    put_u64(data + 8, load->first_expiry);
    status = sdb__buffer_append(allocator, &value, data, LOAD_HEAD);
    for (size_t i = 0; status == SDB_OK && i < load->build.table_count; i++) {
        size_t size = sdb__lsm_write(load->build.tables[i], data + 2);

        put_u16(data, (uint16_t)size);
        status = sdb__buffer_append(allocator, &value, data, 2 + size);
    }
    if (status == SDB_OK)
        status = sdb__writes_add(&load->writes, OP_LOAD, load->keyspace->tree.id,
                                 (struct bytes){NULL, 0}, view(&value), false);
    sdb__buffer_done(allocator, &value);
    return status;
}

/* One try. SDB_CONFLICT: a large value has been put, or deleted, meanwhile. */
static sdb_status try_commit(sdb_load *load)
{
    sdb_db *db = load->keyspace->db;
    struct snapshot snapshot;
    struct read_set reads;
    uint64_t mark;
    sdb_status status;

    TRY(sdb__writes_mark(&load->writes, &mark));
    sdb__reads_init(&reads, db->allocator);
    sdb__reads_reset(&reads, true, false);
    sdb__reads_add(&reads, load->keyspace->lsm->large->tree.id, view(&load->first), READ_WITH,
                   view(&load->last));
    sdb__snapshot_open(db, &snapshot);
    status = sdb__keyspace_alive(load->keyspace);
    if (status == SDB_OK) status = replace_large(load, snapshot.commit);
    if (status == SDB_OK) status = add_load(load);
    if (status == SDB_OK)
        status = sdb__commit(db, &load->writes, &reads, &snapshot, SDB_DURABILITY_DEFAULT);
    else
        sdb__snapshot_close(db, &snapshot);
    sdb__reads_done(&reads);
    if (status == SDB_CONFLICT) TRY(sdb__writes_rollback(&load->writes, mark));
    return status;
}

static sdb_status commit(sdb_load *load)
{
    sdb_db *db = load->keyspace->db;
    bool has_turn = false;
    sdb_status status;

    if (load->failed)
        return FAIL(SDB_INVALID, "the bulk load failed earlier: nothing was loaded");
    if (load->logged) {
        status = sdb_txn_commit(load->logged);
        load->logged = NULL;
        return status;
    }
    TRY(sdb__lsm_build_finish(&load->build));
    if (load->count == 0) return SDB_OK;
    if (load->build.table_count && !db_skips_log(db) && !MUTANT(load_logged_before_its_checkpoint))
        TRY(sdb__db_checkpoint(db, false));
    TRY(sdb__turn_begin(db, &has_turn));
    status = try_commit(load);
    for (unsigned i = 1; status == SDB_CONFLICT && i < TRIES; i++) status = try_commit(load);
    sdb__turn_end(db, &has_turn);
    return status;
}

sdb_status sdb_load_commit(sdb_load *load)
{
    sdb_status status;

    if (!load) return FAIL(SDB_INVALID, "sdb_load_commit: load is NULL");
    if (load->keyspace->db->inherited) return sdb__db_alive(load->keyspace->db);
    status = commit(load);
    if (status == SDB_NOTFOUND) status = sdb__status_add(SDB_CONFLICT, "nothing was loaded");
    end(load, status == SDB_OK);
    return status;
}

sdb_status sdb__load_apply_unlogged(sdb_load *load)
{
    sdb_db *db = load->keyspace->db;
    sdb_status status = sdb__lsm_build_finish(&load->build);

    assert(!load->logged && !load->writes.count);
    if (status == SDB_OK) status = add_load(load);
    if (status == SDB_OK) status = sdb__apply_unlogged(db, &load->writes);
    end(load, status == SDB_OK);
    return status;
}

void sdb_load_abort(sdb_load *load)
{
    if (load && !load->keyspace->db->inherited) end(load, false);
}

/* ---- applying ----------------------------------------------------------------------------- */

static sdb_status bad_load(const sdb_db *db, const char *what)
{
    return FAIL(SDB_CORRUPT, "%s: the log has a bulk load %s: restore a backup", db->path, what);
}

/* Takes over the table that an entry describes, as the next of a run. */
static sdb_status take_table(struct lsm *lsm, uint64_t load, struct bytes entry,
                             struct lsm_run *run)
{
    sdb_db *db = lsm->keyspace->db;
    uint32_t id = lsm->keyspace->tree.id;
    struct lsm_table *table = sdb__mem_alloc(db->allocator, sizeof *table);
    const char *wrong;
    sdb_status status;

    if (!table) return SDB_NOMEM;
    wrong = sdb__lsm_read(id, lsm->next_number, entry, table);
    if (!wrong && run->count &&
        compare_keys(lsm_lower(table), lsm_lower(run->tables[run->count - 1])) <= 0)
        wrong = "whose tables are out of order";
    status = wrong ? bad_load(db, wrong) : sdb__keyspace_reclaim_cut(db, table->tree.root, load);
    if (status == SDB_OK && table->filter_root)
        status = sdb__keyspace_reclaim_cut(db, table->filter_root, load);
    if (status == SDB_OK && table->filter_root)
        status = sdb__filter_open(db->allocator, db->pager, id, table->filter_root, &table->filter);
    if (status != SDB_OK) {
        sdb__mem_free(db->allocator, table);
        return status == SDB_NOTFOUND ? bad_load(db, "whose tables are not in the file") : status;
    }
    table->tree.pager = db->pager;
    table->level = run->level;
    table->run = run->number;
    lsm->next_number++;
    lsm->put_bytes += table->bytes;
    lsm->merged_bytes += table->bytes;
    run->bytes += table->bytes;
    run->tables[run->count++] = table;
    return sdb__lsm_keep_table(db, table);
}

bool sdb__load_record_parse(struct bytes value, struct load_record *out)
{
    size_t at = LOAD_HEAD, count = 0;

    for (; at + 2 <= value.size; count++) at += 2 + get_u16(value.data + at);
    if (at != value.size || !count) return false;
    *out = (struct load_record){get_u64(value.data), get_u64(value.data + 8), count,
                                value.data + LOAD_HEAD};
    return true;
}

sdb_status sdb__apply_load(sdb_keyspace *keyspace, struct bytes value, uint64_t commit)
{
    struct lsm *lsm = keyspace->lsm;
    sdb_db *db = keyspace->db;
    struct lsm_run run = {.level = 1};
    struct lsm_view *view;
    struct load_record record;
    bool empty;
    sdb_status status;

    if (!lsm || !sdb__load_record_parse(value, &record))
        return bad_load(db, "in an unknown format");
    TRY(sdb__lsm_is_empty(db, &keyspace->tree, &empty));
    /* the commit's other operations come before */
    if (!empty) TRY(sdb__lsm_freeze(lsm, commit, NULL));
    if (record.first_expiry) TRY(sdb__keyspace_note_expiry(keyspace, record.first_expiry));
    run.tables = sdb__mem_alloc(db->allocator, record.table_count * sizeof(struct lsm_table *));
    if (!run.tables) return SDB_NOMEM;
    run.number = lsm->next_number++;
    status = SDB_OK;
    while (status == SDB_OK && run.count < record.table_count)
        status = take_table(lsm, record.id, load_record_next(&record), &run);
    if (status == SDB_OK)
        status = sdb__lsm_view_with(lsm, lsm->newest->top, &run, commit, &view);
    if (status == SDB_OK) {
        view->is_loaded = true;
        sdb__lsm_forget_gaps(lsm, commit);
        sdb__lsm_view_enter(lsm, view);
        sdb__lsm_note_load(lsm, &run, commit);
    }
    for (size_t i = 0; status != SDB_OK && i < run.count; i++)
        sdb__lsm_table_free(db, run.tables[i]);
    sdb__mem_free(db->allocator, run.tables);
    return status;
}
