/* SPDX-License-Identifier: Apache-2.0 */
/*
 * attached_commit.c: two-phase commit over several database files, with presumed abort.
 *
 * The coordinator creates an empty decision file beside the first database, and keeps it locked.
 * The file's name is the transaction's id. When all databases are prepared, writing to the file
 * commits the transaction. It is removed when they have all committed.
 *
 * Each database recovers alone, because the others may be closed or in use elsewhere. A file that
 * is locked has a live coordinator. Otherwise a missing or empty file means abort, and any other
 * means commit. The content only tells the last participant to remove the file.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <sdb/rados.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/replicating.h"
#include "index/kv/prepared/prepared_txn.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"

#define ID_PREFIX IO_DECISION_PREFIX

enum { ID_SIZE = sizeof ID_PREFIX - 1 + 32, MARK_PENDING = '-', MARK_DONE = '+' };
enum { ENTRY_SIZE = 9, CONTENT_MAX = ID_SIZE + PARTICIPANTS_MAX * ENTRY_SIZE };

/* ---- the decision file -------------------------------------------------------------------- */

struct decision {
    struct io *io;
    struct io_queue *queue;
    struct io_file *file;
    char id[SDB_PREPARED_ID_MAX + 1];
    char path[DECISION_FOLDER_MAX + SDB_PREPARED_ID_MAX + 1];
};

static struct bytes folder_of(const sdb_db *db)
{
    const char *slash = strrchr(db->real_path, '/');

    return (struct bytes){(const uint8_t *)db->real_path,
                          slash ? (size_t)(slash + 1 - db->real_path) : 0};
}

static void set_path(struct decision *d, struct bytes folder)
{
    (void)snprintf(d->path, sizeof d->path, "%.*s%s", (int)folder.size, (const char *)folder.data,
                   d->id);
}

static sdb_status open_decision(struct decision *d, unsigned flags, enum io_lock lock)
{
    int64_t holder;

    TRY(sdb__io_open(d->io, d->path, IO_OPEN_WRITE | flags, &d->file));
    TRY(sdb__io_lock(d->file, lock, &holder));
    return sdb__io_queue_new(d->io, 1, &d->queue);
}

static void close_decision(struct decision *d)
{
    sdb__io_queue_free(d->queue);
    sdb__io_close(d->file);
    d->queue = NULL;
    d->file = NULL;
}

static sdb_status sync_decision(struct decision *d)
{
    TRY(sdb__io_sync(d->queue, d->file));
    return MUTANT(decision_name_not_synced) ? SDB_OK : sdb__io_parent_sync(d->io, d->path);
}

/* A participant's entry is its mark and a digest of its name. */
static size_t entry_offset(unsigned participant)
{
    return ID_SIZE + (size_t)(participant - 1) * ENTRY_SIZE;
}

static uint64_t name_digest(const struct decision *d, const sdb_db *db)
{
    const size_t size = folder_of(db).size;
    const bool is_beside =
        strlen(d->path) == size + ID_SIZE && memcmp(d->path, db->real_path, size) == 0;
    const char *name = db->real_path + (is_beside ? size : 0);

    return sdb__digest(name, strlen(name), 0);
}

static sdb_status mark_done(struct decision *d, unsigned participant)
{
    const char mark = MARK_DONE;

    return sdb__io_write(d->queue, d->file, &mark, 1, entry_offset(participant));
}

/* ---- recovery ----------------------------------------------------------------------------- */

/*
 * The path comes from a database or a guest, so only a file that begins with the id is changed. A
 * copy of a database leaves it alone, because the original still needs it.
 */
static sdb_status release_decision(struct decision *d, const sdb_db *db, unsigned participant,
                                   uint64_t size)
{
    char content[CONTENT_MAX];

    if (size > sizeof content || size < entry_offset(participant + 1)) return SDB_OK;
    TRY(sdb__io_read(d->queue, d->file, content, (size_t)size, 0));
    if (memcmp(content, d->id, ID_SIZE) != 0 ||
        get_u64(content + entry_offset(participant) + 1) != name_digest(d, db))
        return SDB_OK;
    TRY(mark_done(d, participant));
    TRY(sdb__io_read(d->queue, d->file, content, (size_t)size, 0));
    for (size_t i = ID_SIZE; i < size; i += ENTRY_SIZE)
        if (content[i] != MARK_DONE) return SDB_OK;
    return sdb__io_remove(d->io, d->path);
}

static sdb_status recover_one(sdb_db *db, struct decision *d, unsigned participant)
{
    struct phase_request request = {.phase = PHASE_ABORT, .id = bytes_of_text(d->id)};
    const sdb_status status = open_decision(d, 0, IO_LOCK_SHARED);
    uint64_t size = 0;

    if (status == SDB_NOTFOUND) {
        TRY(sdb__io_parent_sync(d->io, d->path)); /* a missing folder proves nothing */
        return sdb__phase_finish(db, request, SDB_DURABILITY_FULL);
    }
    TRY(status);
    /* The other participants must find the same decision, even after a power failure. */
    if (!MUTANT(recovery_trusts_unsynced_decision)) TRY(sync_decision(d));
    TRY(sdb__io_size(d->file, &size));
    if (size) request.phase = PHASE_COMMIT;
    TRY(sdb__phase_finish(db, request, SDB_DURABILITY_FULL));
    return size ? release_decision(d, db, participant, size) : sdb__io_remove(d->io, d->path);
}

static bool is_decision_name(const char *id)
{
    return strlen(id) == ID_SIZE && strncmp(id, ID_PREFIX, strlen(ID_PREFIX)) == 0 &&
           !strchr(id, '/');
}

/* Moves `d` to the next waiting transaction. Returns the database's number in it, or 0. */
static unsigned next_waiting(sdb_db *db, struct decision *d)
{
    unsigned participant = 0;

    sdb__commit_lock(db);
    for (const struct prepared_txn *p = db->prepared.first; p && !participant; p = p->next) {
        if (!p->participant || p->running || strcmp(p->info.id, d->id) <= 0 ||
            !is_decision_name(p->info.id) ||
            (p->folder.size && (p->folder.data[p->folder.size - 1] != '/' ||
                                memchr(p->folder.data, 0, p->folder.size))))
            continue;
        memcpy(d->id, p->info.id, sizeof d->id);
        set_path(d, p->folder.size ? p->folder : folder_of(db));
        participant = p->participant;
    }
    (void)pthread_mutex_unlock(&db->commit_lock);
    return participant;
}

/* Other members cannot see the decision file, and without locks a coordinator would seem dead. */
static bool can_use_decision_file(const sdb_db *db)
{
    return !db->is_memory && !db->readonly && !db_is_replicated(db) &&
           !sdb_rados_is_url(db->path) && !(db->options.flags & SDB_OPEN_NO_LOCKS);
}

static void recover_all(sdb_db *db)
{
    struct decision d = {.io = db->io};

    for (unsigned participant; (participant = next_waiting(db, &d)) != 0; close_decision(&d))
        ASIDE(recover_one(db, &d, participant)); /* if it fails, the locks stay */
}

void sdb__attached_recover(sdb_db *db)
{
    if (atomic_load(&db->prepared.count) && can_use_decision_file(db) &&
        !maintenance_in_step(&db->maintenance))
        recover_all(db);
}

/* ---- the coordinator ---------------------------------------------------------------------- */

enum outcome { OUTCOME_ABORT, OUTCOME_COMMIT, OUTCOME_UNKNOWN };

struct coordination {
    struct decision decision;
    struct {
        sdb_db *db;
        sdb_txn *txn; /* NULL once it has been asked to prepare */
        struct txn_hook *hooks;
    } parts[PARTICIPANTS_MAX];
    unsigned count;
    sdb_txn **others; /* in memory, replicated, or without changes */
    size_t other_count;
    sdb_status late_error; /* of one of those, after the decision */
    sdb_durability durability;
    enum outcome outcome;
};

static bool is_participant(const sdb_txn *txn)
{
    return txn->writes.count && txn->has_snapshot && can_use_decision_file(txn->db) &&
           !txn->db->inherited && !txn->remote.is_replicated;
}

static struct phase_request request_for(const struct coordination *c, unsigned i, enum phase phase)
{
    struct phase_request request = {phase, bytes_of_text(c->decision.id), i + 1,
                                    folder_of(c->parts[0].db)};

    if (compare_keys(request.folder, folder_of(c->parts[i].db)) == 0) request.folder.size = 0;
    return request;
}

static sdb_status prepare_all(struct coordination *c)
{
    struct decision *d = &c->decision;
    sdb_status status;

    d->io = c->parts[0].db->io;
    (void)snprintf(d->id, sizeof d->id, ID_PREFIX "%016" PRIx64 "%016" PRIx64, sdb__random_seed(),
                   sdb__random_seed());
    set_path(d, folder_of(c->parts[0].db));
    status = open_decision(d, IO_OPEN_CREATE | IO_OPEN_NEW, IO_LOCK_EXCLUSIVE);
    if (status != SDB_OK)
        return sdb__status_add(status < SDB_OK ? status : SDB_READONLY, "not committed");
    for (unsigned i = 0; i < c->count; i++) {
        sdb_txn *txn = c->parts[i].txn;

        c->parts[i].txn = NULL;
        sdb_txn_set_durability(txn, c->durability);
        TRY(sdb__phase_prepare(txn, request_for(c, i, PHASE_PREPARE), &c->parts[i].hooks));
    }
    return SDB_OK;
}

/* Each prepare has claimed the room for its last phase, but from the same free space. */
static sdb_status require_room(const struct coordination *c)
{
    sdb_db *dbs[PARTICIPANTS_MAX];

    for (unsigned i = 0; i < c->count; i++) dbs[i] = c->parts[i].db;
    const sdb_status status = sdb__disk_room_require_together(dbs, c->count);

    return status > SDB_OK ? sdb__status_add(SDB_READONLY, "not committed") : status;
}

static sdb_status withdraw_decision(struct coordination *c)
{
    TRY(sdb__io_truncate(c->decision.file, 0));
    TRY(sdb__io_remove(c->decision.io, c->decision.path));
    TRY(sdb__io_parent_sync(c->decision.io, c->decision.path));
    c->outcome = OUTCOME_ABORT;
    return SDB_OK;
}

static sdb_status decide(struct coordination *c)
{
    struct decision *d = &c->decision;
    char content[CONTENT_MAX];
    sdb_status status;

    memcpy(content, d->id, ID_SIZE);
    for (unsigned i = 1; i <= c->count; i++) {
        content[entry_offset(i)] = MARK_PENDING;
        put_u64(content + entry_offset(i) + 1, name_digest(d, c->parts[i - 1].db));
    }
    status = sdb__io_write(d->queue, d->file, content, entry_offset(c->count + 1), 0);
    if (status == SDB_OK && c->durability == SDB_DURABILITY_FULL) status = sync_decision(d);
    c->outcome = status == SDB_OK ? OUTCOME_COMMIT : OUTCOME_UNKNOWN;
    if (status != SDB_OK) ASIDE(withdraw_decision(c));
    return status;
}

/* Each of the others is validated, and holds its commit lock until the decision is made. */
static sdb_status commit_others(void *context)
{
    struct coordination *c = context;
    struct commit_options rest = {.confirm = commit_others, .context = c};
    sdb_status status;

    if (!c->other_count) return decide(c);
    c->other_count--;
    status = sdb__txn_commit_with(*c->others++, &rest);
    if (c->outcome != OUTCOME_COMMIT) return status;
    if (status != SDB_OK)
        c->late_error = sdb__status_add(SDB_IO, "the transaction may be committed only in part");
    return SDB_OK;
}

static sdb_status commit_all(struct coordination *c)
{
    sdb_status result = SDB_OK;

    for (unsigned i = 0; i < c->count; i++) {
        const struct phase_request request = request_for(c, i, PHASE_COMMIT);
        sdb_status status = sdb__phase_finish(c->parts[i].db, request, c->durability);

        if (status == SDB_NOMEM || status == SDB_FULL)
            status = sdb__phase_finish(c->parts[i].db, request, c->durability);
        if (status == SDB_OK)
            ASIDE(mark_done(&c->decision, i + 1));
        else
            result = sdb__status_add(SDB_IO, "the transaction is committed, but %s must be "
                                     "reopened to apply it", c->parts[i].db->path);
    }
    return result;
}

static sdb_status finish_all(struct coordination *c, sdb_status status)
{
    sdb_status finished = SDB_OK;

    if (c->outcome == OUTCOME_COMMIT) finished = commit_all(c);
    if (c->outcome == OUTCOME_UNKNOWN)
        finished = sdb__status_add(SDB_IO, "the commit may or may not have been made");
    /* An abort needs no sync: if a crash undoes it, recovery repeats it. */
    for (unsigned i = 0; c->outcome == OUTCOME_ABORT && i < c->count && !c->parts[i].txn; i++)
        ASIDE(sdb__phase_finish(c->parts[i].db, request_for(c, i, PHASE_ABORT),
                                SDB_DURABILITY_NONE));
    if (finished == SDB_OK && c->decision.file)
        ASIDE(sdb__io_remove(c->decision.io, c->decision.path));
    close_decision(&c->decision);
    for (unsigned i = 0; i < c->count; i++) {
        sdb_txn_abort(c->parts[i].txn);
        sdb__txn_hooks_after(c->parts[i].hooks, c->outcome == OUTCOME_COMMIT && finished == SDB_OK
                                                    ? TXN_COMMITTED : TXN_ABORTED);
        db_leave(c->parts[i].db);
    }
    return finished == SDB_OK ? status : finished;
}

static sdb_status coordinate(sdb_txn **txns, size_t count)
{
    struct coordination c = {.others = txns, .durability = SDB_DURABILITY_NONE};
    sdb_status status;

    for (size_t i = 0; i < count; i++) {
        sdb_txn *txn = txns[i];

        if (!is_participant(txn)) {
            txns[c.other_count++] = txn;
            continue;
        }
        if ((txn->durability ? txn->durability : txn->db->options.durability) !=
            SDB_DURABILITY_NONE)
            c.durability = SDB_DURABILITY_FULL;
        db_enter(txn->db);
        c.parts[c.count].db = txn->db;
        c.parts[c.count++].txn = txn;
    }
    if (!c.count) return SDB_END;
    status = prepare_all(&c);
    if (status == SDB_OK) status = require_room(&c);
    if (status == SDB_OK) status = commit_others(&c);
    while (c.other_count) sdb_txn_abort(c.others[--c.other_count]);
    return finish_all(&c, status == SDB_OK ? c.late_error : status);
}

static sdb_status require_logs(sdb_txn *const *txns, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (is_participant(txns[i]))
            TRY(db_require_log(txns[i]->db, "a transaction that changes several files"));
    return SDB_OK;
}

sdb_status sdb__attached_commit(sdb_txn **txns, size_t count)
{
    size_t participants = 0;

    for (size_t i = 0; i < count; i++) participants += is_participant(txns[i]);
    assert(count <= PARTICIPANTS_MAX);
    if (participants < 2 || MUTANT(attached_commit_in_one_phase)) return SDB_END;
    const sdb_status status = require_logs(txns, count);

    if (status == SDB_OK) return coordinate(txns, count);
    while (count) sdb_txn_abort(txns[--count]);
    return status;
}
