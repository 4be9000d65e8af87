/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_listing.c: see archive_listing.h.
 *
 * Each log joins the branch of the log that it names, if it is the first to start at that log's end
 * without a restore, and the same file wrote both. Otherwise it starts a branch. So it does if only
 * one of the two records its writer: the archive alone cannot tell an upgrade from a copy.
 */
#include "index/kv/recovery/archive_listing.h"

#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "engine/pager/stored.h"

struct lister {
    const struct archive_listing *listing;
    struct timeline timeline;
    struct superblock wanted; /* only its database id is set */
    struct io_file *database; /* it owns the cipher; or NULL */
    struct archive_branch branch;
};

static bool lists_log(const struct lister *l, const struct timeline_log *log)
{
    return (log->first_commit || log->is_incomplete) &&
           (!l->listing->database || sdb__timeline_same_database(log, l->timeline.logs));
}

static bool may_change_writer(const struct timeline_log *log, const struct timeline_log *parent)
{
    if (log->archived.succession == WAL_SUCCEEDS_WRITER) return false;
    return !log->archived.place.path != !parent->archived.place.path ||
           timeline_changes_place(log, parent);
}

static bool extends_branch(const struct timeline_log *log, const struct timeline_log *parent)
{
    const uint64_t end_lsn = parent->needs_key ? parent->archived.end_lsn : parent->end_lsn;

    return !parent->next && !log->archived.skipped && log->archived.first_lsn == end_lsn &&
           sdb__timeline_same_database(log, parent) && !may_change_writer(log, parent);
}

static void find_branches(struct lister *l)
{
    struct timeline_log *root = l->timeline.logs, *end = root + l->timeline.count, *log;

    for (log = root + 1; log < end; log++) {
        struct timeline_log *parent = sdb__timeline_find(&l->timeline, log->archived.previous);

        if (!lists_log(l, log) || !parent || !lists_log(l, parent)) continue;
        log->parent = parent;
        if (parent < log && extends_branch(log, parent)) parent->next = log;
    }
    for (log = end - 1; log > root; log--)
        log->history = log->next ? log->next->history : timeline_id(log);
}

static enum branch_state state_of_log(const struct timeline_log *log)
{
    if (log->needs_key) return BRANCH_ENCRYPTED;
    if (!log->is_incomplete) return BRANCH_COMPLETE;
    return timeline_is_open(log) ? BRANCH_OPEN : BRANCH_DAMAGED;
}

static sdb_status report_branch(struct lister *l, const struct timeline_log *first)
{
    struct archive_branch *branch = &l->branch;

    *branch = (struct archive_branch){.history = first->history,
                                      .parent = first->parent ? first->parent->history : 0,
                                      .first_commit = first->first_commit,
                                      .first_ms = first->first_ms};
    memcpy(branch->database_id, first->archived.identity.database_id, sizeof branch->database_id);
    for (const struct timeline_log *log = first; log; log = log->next) {
        branch->state = state_of_log(log);
        if (!log->first_commit) continue;
        branch->last_commit = log->last_commit;
        branch->last_ms = log->last_ms;
    }
    TRY(sdb__wal_archive_writer(l->timeline.io, l->timeline.allocator, l->timeline.archive_folder,
                                branch->history, l->timeline.cipher, &branch->writer));
    return l->listing->branch(l->listing->context, branch);
}

static sdb_status report_commit(void *context, const struct timeline_commit *commit)
{
    const struct lister *l = context;

    return l->listing->commit(l->listing->context, l->branch.history, commit);
}

static sdb_status report_commits(struct lister *l, const struct timeline_log *first)
{
    l->branch.history = first->history;
    for (const struct timeline_log *log = first; log; log = log->next) {
        if (log->needs_key)
            return FAIL(SDB_WRONG_KEY, "log %s is encrypted: name its database or a backup of it, "
                                       "with the key", log->archived.name);
        TRY(sdb__timeline_each_commit(&l->timeline, log, report_commit, l));
        if (state_of_log(log) == BRANCH_DAMAGED) l->branch.state = BRANCH_DAMAGED;
    }
    return SDB_OK;
}

static sdb_status list_folder(struct lister *l)
{
    const struct archive_listing *listing = l->listing;
    bool has_any = false, is_damaged = false;

    TRY(sdb__timeline_load_unlinked(&l->timeline));
    find_branches(l);
    for (size_t i = 1; i < l->timeline.count; i++) {
        const struct timeline_log *log = &l->timeline.logs[i];

        if (!lists_log(l, log) || (log->parent && log->parent->next == log)) continue;
        TRY(listing->branch ? report_branch(l, log) : report_commits(l, log));
        has_any = true;
        is_damaged |= l->branch.state == BRANCH_DAMAGED;
    }
    if (is_damaged)
        return FAIL(SDB_CORRUPT, "a log in %s is damaged or incomplete, and a restore cannot pass "
                                 "it", listing->folder);
    return has_any ? SDB_OK
                   : FAIL(SDB_NOTFOUND, "the archive %s has no log%s", listing->folder,
                          listing->database ? " of this database" : "");
}

/* Only the superblocks are read, so the database may be in use. */
static sdb_status identify_database(struct lister *l)
{
    struct superblock_pair pair;

    TRY(sdb__io_open(l->timeline.io, l->listing->database, 0, &l->database));
    TRY(sdb__superblock_look(l->timeline.io, l->database, &pair));
    const struct superblock *newest = &pair.slot[pair.newest];

    memcpy(l->wanted.database_id, newest->database_id, sizeof l->wanted.database_id);
    if (!(newest->features & FEATURE_ENCRYPTED)) return SDB_OK;
    if (!l->listing->key) return sdb__cipher_fail_mismatch(l->listing->database, true);
    TRY(sdb__superblock_unlock(l->timeline.io, l->database, l->listing->key));
    l->timeline.cipher = sdb__io_cipher(l->database);
    return SDB_OK;
}

sdb_status sdb__archive_folder_list(const struct archive_listing *listing)
{
    const sdb_allocator *allocator = &sdb__mem_default;
    struct lister l = {.listing = listing,
                       .timeline = {.allocator = allocator, .progress = listing->progress,
                                    .context = listing->context}};
    char *folder = NULL;

    TRY(sdb__io_new(SDB_BACKEND_POSIX, allocator, &l.timeline.io));
    sdb_status status =
        sdb__io_resolve(l.timeline.io, allocator, listing->folder, IO_RESOLVE_FOLDER, &folder);

    l.timeline.archive_folder = folder;
    l.timeline.backup = &l.wanted;
    if (status == SDB_OK && listing->database) status = identify_database(&l);
    if (status == SDB_OK) status = list_folder(&l);
    sdb__timeline_done(&l.timeline);
    sdb__io_close(l.database);
    sdb__mem_free(allocator, folder);
    sdb__io_free(l.timeline.io);
    return status;
}
