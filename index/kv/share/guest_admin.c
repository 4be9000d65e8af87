/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_admin.c: a guest's copy of the catalog, calls that it forwards whole, backup and check.
 *
 * Every reply carries the version of the owner's catalog, so a guest asks for the changes only when
 * there are some. Its keyspace handles have an id, a name and a time to live, and no tree.
 */
#include "engine/base/status.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/unlock.h"
#include "index/kv/recovery/backup.h"
#include "index/kv/share/share_guest.h"
#include "index/kv/core/shared_budget.h"

/* ---- the catalog -------------------------------------------------------------------------- */

static void mark_dropped(sdb_keyspace *keyspace, uint64_t commit)
{
    const sdb_slice name = {keyspace->name, strlen(keyspace->name)};
    sdb_db *db = keyspace->db;

    if (atomic_load(&keyspace->dropped)) return;
    atomic_store(&keyspace->dropped, commit);
    if (commit && !keyspace->tree.pager) sdb__keyspace_note_empty(keyspace);
    if (commit > db->last_drop) db->last_drop = commit;
    if (sdb_trie_get(db->names, name) == keyspace) (void)sdb_trie_del(db->names, name);
}

static sdb_status add_keyspace(sdb_db *db, uint32_t id, struct bytes name, bool is_named,
                               sdb_keyspace **out_keyspace)
{
    size_t at = db->keyspace_count;
    sdb_keyspace *keyspace;

    TRY(sdb__mem_reserve(db->allocator, &db->keyspaces, &db->keyspace_capacity, at + 1,
                         sizeof(sdb_keyspace *)));
    keyspace = sdb__keyspace_new(db, id, name, name.size, 0);
    if (!keyspace) return SDB_NOMEM;
    if (is_named && sdb_trie_put(db->names, slice_of(name), keyspace, NULL) != SDB_OK) {
        sdb__keyspace_free(keyspace, 0);
        return SDB_NOMEM;
    }
    for (; at > 0 && db->keyspaces[at - 1]->tree.id > id; at--)
        db->keyspaces[at] = db->keyspaces[at - 1];
    db->keyspaces[at] = keyspace;
    db->keyspace_count++;
    *out_keyspace = keyspace;
    return SDB_OK;
}

/*
 * Under keyspace_lock. A handle's `version` tells which reply listed it last.
 * SDB_END: an id names another keyspace than before.
 */
static sdb_status take_catalog(sdb_db *db, struct wire_in *in, bool *out_is_full)
{
    const uint64_t version = sdb__wire_get(in, UINT64_MAX);
    const bool is_full = sdb__wire_get(in, 1);
    const uint64_t floor = sdb__wire_get(in, UINT64_MAX);
    const uint64_t listing = atomic_fetch_add(&db->catalog_version, 1) + 1;

    *out_is_full = is_full;
    while (wire_has_more(in)) {
        const uint32_t id = (uint32_t)sdb__wire_get(in, INT32_MAX);
        const uint64_t dropped = sdb__wire_get(in, UINT64_MAX);
        const uint64_t ttl_ms = sdb__wire_get(in, UINT64_MAX);
        const struct bytes name = sdb__wire_get_bytes(in, SDB_KEYSPACE_NAME_MAX);
        sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id);

        if (in->is_bad || id == CATALOG_TREE || sdb__keyspace_judge_name(name))
            return sdb__wire_fail();
        if (!keyspace) TRY(add_keyspace(db, id, name, !dropped, &keyspace));
        if (keyspace->state->is_retired || keyspace_is_tombstone(keyspace)) continue;
        if (!dropped && compare_keys(name, (struct bytes){(const uint8_t *)keyspace->name,
                                                         strlen(keyspace->name)}) != 0)
            return SDB_END;
        keyspace->state->version = listing;
        atomic_store(&keyspace->state->ttl_ms, ttl_ms);
        if (dropped) mark_dropped(keyspace, dropped);
    }
    TRY(sdb__wire_finish(in));
    /*
     * One that is missing was dropped by commit `floor`, and no snapshot that began under this
     * owner is older than that. A later number would make such a snapshot find it by its name.
     */
    for (size_t i = 0; is_full && i < db->keyspace_count; i++)
        if (db->keyspaces[i]->state->version != listing) mark_dropped(db->keyspaces[i], floor);
    atomic_store(&db->guest->catalog_version, version);
    return SDB_OK;
}

static sdb_status read_catalog(sdb_db *db)
{
    bool is_full = false;
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(db, NULL, REQUEST_CATALOG, &call));
    sdb__wire_put(call.out, atomic_load(&db->guest->catalog_version));
    status = sdb__call_run(&call);
    if (status == SDB_OK) {
        (void)pthread_mutex_lock(&db->keyspace_lock);
        status = take_catalog(db, &call.in, &is_full);
        (void)pthread_mutex_unlock(&db->keyspace_lock);
    }
    if (status == SDB_END) {
        status = sdb__guest_fail_history(db->guest);
        sdb__guest_disconnect(db->guest, call.epoch);
    }
    status = sdb__call_end(&call, status);
    /* A full list has brought the names that the owner still keeps. */
    if (is_full) sdb__keyspaces_forget_names(db, GUEST_NAME_LSN);
    sdb__keyspaces_retire(db, false);
    return status;
}

sdb_status sdb__guest_catch_up(sdb_db *db, uint64_t catalog_version)
{
    struct guest *guest = db->guest;
    sdb_status status = SDB_OK;

    if (atomic_load(&guest->catalog_version) == catalog_version) return SDB_OK;
    (void)pthread_mutex_lock(&guest->catalog_mutex);
    if (atomic_load(&guest->catalog_version) != catalog_version) status = read_catalog(db);
    (void)pthread_mutex_unlock(&guest->catalog_mutex);
    return status;
}

sdb_status sdb__guest_refresh(sdb_db *db)
{
    struct call call;

    if (!db_reads_as_guest(db)) return SDB_OK;
    TRY(sdb__call_begin(db, NULL, REQUEST_PING, &call));
    TRY(sdb__call_end(&call, sdb__call_run(&call)));
    return sdb__guest_catch_up(db, call.catalog_version);
}

/* ---- forwarded calls ---------------------------------------------------------------------- */

/* The structs only grow, so the two sides may know different sizes. */
static sdb_status take_result(const struct admin *admin, struct wire_in *in)
{
    const size_t wanted = sdb__admin_result_size(admin->op), sent = (size_t)(in->end - in->at);
    union admin_result result;

    memset(&result, 0, sizeof result);
    memcpy(&result, in->at, sent < wanted ? sent : wanted);
    in->at = in->end;
    if (!admin->result || !wanted) return SDB_OK;
    if (admin->op == ADMIN_STAT)
        result.stats.backend[sizeof result.stats.backend - 1] =
            result.stats.backend_note[sizeof result.stats.backend_note - 1] = 0;
    if (admin->op == ADMIN_SNAPSHOT_NEXT) result.snapshot.name[sizeof result.snapshot.name - 1] = 0;
    if (admin->op == ADMIN_PREPARED_NEXT) result.prepared.id[SDB_PREPARED_ID_MAX] = 0;
    if (wanted == sizeof result.number)
        memcpy(admin->result, &result.number, wanted);
    else
        sdb__mem_give(admin->result, &result, wanted);
    return SDB_OK;
}

static void put_admin(struct wire_out *out, const sdb_db *db, const struct admin *admin)
{
    const char *name = admin->name ? admin->name : "";

    sdb__wire_put(out, admin->op);
    sdb__wire_put(out, admin->keyspace ? admin->keyspace->tree.id : 0);
    sdb__wire_put(out, admin->name != NULL);
    sdb__wire_put_bytes(out, (struct bytes){(const uint8_t *)name, strnlen(name, ADMIN_NAME_MAX)});
    sdb__wire_put(out, admin->a);
    sdb__wire_put(out, admin->b);
    sdb__wire_put(out, admin->durability ? admin->durability : db->options.durability);
}

/* An owner states the size of its sdb_stats, to which release 0.6.0 added mapped_bytes. */
sdb_status sdb__lane_expect_0_6(struct lane *lane)
{
    const size_t size_in_0_6 = offsetof(sdb_stats, mapped_bytes) + sizeof(uint64_t);
    struct wire_in stats;

    _Static_assert(PROTOCOL_VERSION_PREVIOUS == 16, "delete this together with version 16");
    sdb__wire_start(&lane->request, REQUEST_HEAD);
    put_admin(&lane->request, lane->guest->db, &(struct admin){.op = ADMIN_STAT});
    TRY(sdb__lane_exchange(lane, REQUEST_ADMIN, &stats));
    return (size_t)(stats.end - stats.at) >= size_in_0_6 ? SDB_OK : SDB_NOTFOUND;
}

sdb_status sdb__guest_admin(sdb_db *db, const struct admin *admin)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(db, NULL, REQUEST_ADMIN, &call));
    put_admin(call.out, db, admin);
    status = sdb__call_run(&call);
    /* The owner that has gone may have dropped it before it could say so. */
    if (status == SDB_NOTFOUND && admin->op == ADMIN_DROP && call.was_repeated) status = SDB_OK;
    if (status == SDB_OK && wire_has_more(&call.in)) status = take_result(admin, &call.in);
    status = sdb__call_end(&call, status);
    if (status >= SDB_OK && call.has_reply) TRY(sdb__guest_catch_up(db, call.catalog_version));
    return status;
}

/* ---- reading a checkpoint from the file --------------------------------------------------- */

/* Opens the newest checkpoint under a hold, which every owner respects, and ignores the log. */
static sdb_status open_view(sdb_db *db, sdb_db *view)
{
    struct pager_options options;

    TRY(sdb__io_new(db->options.backend, view->allocator, &view->io));
    view->owns_io = true;
    TRY(sdb__io_resolve(view->io, view->allocator, db->real_path, 0, &view->real_path));
    TRY(sdb__io_open(view->io, view->real_path, 0, &view->file));
    if (!sdb__io_is_same_file(db->file, view->real_path))
        return FAIL(SDB_IO, "%s was replaced while it was open", db->path);
    options = sdb__db_pager_options(view);
    if (!sdb__hold_take(view->file))
        return FAIL(SDB_BUSY, "%s was opened by a handle that does not share it", db->path);
    TRY(sdb__db_unlock(view, false));
    TRY(sdb__pager_open(&options, &view->pager));
    sdb__hold_narrow(view->file);
    view->versions.pager = view->pager;
    return sdb__db_load(view);
}

/* What a backup or a check reads. */
struct file_view {
    sdb_db *db;            /* one of these three: */
    struct ticket *ticket; /* its engine, which only reads */
    sdb_db *checkpoint;    /* the file's newest checkpoint, under a hold */
    sdb_db *replayed;      /* that checkpoint with the log replayed */
    bool has_log;          /* that replay has begun */
};

static void end_view(sdb_db *db, struct file_view *view)
{
    sdb__ticket_drop(db->guest, view->ticket);
    if (view->replayed) sdb__db_free(view->replayed);
    if (view->checkpoint) sdb__db_free(view->checkpoint);
    *view = (struct file_view){0};
}

/* SDB_END if the owner has changed the checkpoint or the log while they were being read. */
static sdb_status open_file_view(sdb_db *db, bool needs_log, struct file_view *view)
{
    const uint64_t stamp = sdb__file_stamp(db->guest->member.fd);
    sdb_options options = db->options;
    sdb_status status;

    options.flags = SDB_OPEN_READONLY | (options.flags & SDB_OPEN_NO_THREADS);
    options.archive_folder = NULL;
    options.progress = NULL;
    options.cache_bytes = sdb__budget_part(db, options.cache_bytes);
    options.memory_budget = NULL; /* which could refuse it */
    TRY(sdb__db_new(db->path, &options, &view->checkpoint));
    view->db = view->checkpoint;
    TRY(open_view(db, view->checkpoint));
    if (!needs_log) return SDB_OK;
    view->has_log = true;
    options.flags |= SDB_OPEN_NO_LOCKS; /* the hold protects it */
    status = sdb_open(db->real_path, &options, &view->replayed);
    view->db = view->replayed;
    return stamp == sdb__file_stamp(db->guest->member.fd) ? status : SDB_END;
}

/* Asks the owner for a checkpoint. If there is no room for one, the view replays the log. */
static sdb_status try_view(sdb_db *db, struct file_view *view)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(db, NULL, REQUEST_FLUSH, &call));
    call.takes_ticket = true;
    status = sdb__call_end(&call, sdb__call_run(&call));
    if (status == SDB_FULL) return open_file_view(db, true, view);
    TRY(status);
    /* An engine that only reads cannot make a checkpoint of a log that it has replayed. */
    if (call.engine && call.ticket->is_reader) {
        *view = (struct file_view){.db = call.engine, .ticket = call.ticket};
        return SDB_OK;
    }
    sdb__ticket_drop(db->guest, call.ticket);
    return open_file_view(db, false, view);
}

/* The view must be ended in any case. The first `replays` tries ask for no checkpoint. */
static sdb_status begin_view(sdb_db *db, unsigned replays, struct file_view *view)
{
    enum { TRIES_MAX = 10 };

    *view = (struct file_view){0};
    for (unsigned i = 0; i < TRIES_MAX; i++) {
        const sdb_status status =
            i < replays ? open_file_view(db, true, view) : try_view(db, view);
        /* A log to which the owner is appending can look corrupt for a moment. */
        const bool may_pass = status == SDB_CORRUPT && view->has_log && i + 1 < TRIES_MAX;

        if (status != SDB_END && !may_pass) return status;
        end_view(db, view);
    }
    return FAIL(SDB_BUSY, "%s changed %d times while its log was being read: repeat the call",
                db->path, TRIES_MAX);
}

sdb_status sdb__guest_backup(sdb_db *db, const struct backup_job *job)
{
    struct file_view view;
    sdb_status status = begin_view(db, 0, &view);

    if (status == SDB_OK) status = sdb__backup_run(view.db, job);
    end_view(db, &view);
    return status;
}

sdb_status sdb__guest_read_file(sdb_db *db, sdb_status (*read)(void *, sdb_db *), void *context)
{
    enum { REPLAY_TRIES = 3 };
    struct file_view view;
    sdb_status status = begin_view(db, REPLAY_TRIES, &view);

    if (status == SDB_OK) status = read(context, view.db);
    end_view(db, &view);
    return status;
}

sdb_status sdb__guest_check(sdb_db *db, sdb_problem_fn report, sdb_progress_fn progress,
                            void *context, sdb_check_result *out_result)
{
    struct file_view view;
    sdb_status status = begin_view(db, 0, &view);

    if (status == SDB_OK) status = sdb_check(view.db, report, progress, context, out_result);
    end_view(db, &view);
    return status;
}
