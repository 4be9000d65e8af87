/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_recover.c: gathers the newest copy of each group from the files of stopped members.
 *
 * "Newest" is as in a Raft election: the highest term, and then the longest log. If the survivors
 * include a member of each majority, that copy has every acknowledged write. Otherwise the copies
 * may be from different moments, which group_dependencies.h detects where it matters.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/cluster/backup/backup_assembly.h"
#include "services/cluster/shard/group_dependencies.h"

struct recovery {
    struct assembly files;
    sdb_cluster_options options;
    sdb_cluster_result result;
    sdb_db *survivors[NODE_MAX_MEMBERS];
    size_t count;
    struct group_copy copies[SDB_SHARD_MAX_GROUPS + 1];
    char first_gap[256];
};

static bool is_newer(sdb_position a, sdb_position b)
{
    return a.term != b.term ? a.term > b.term : a.index > b.index;
}

static sdb_status copy_member(struct recovery *recovery, sdb_db *member, uint32_t group)
{
    char path[NODE_PATH_MAX];
    uint64_t commits;

    TRY(sdb_backup(member, sdb__assembly_path(&recovery->files, group, path),
                   recovery->options.progress, recovery->options.context));
    TRY(sdb__assembly_open(&recovery->files, group));
    return sdb__node_files_replay(member, recovery->files.dbs[group], &commits);
}

struct last_commit {
    sdb_db *survivor;
    uint64_t time_ms;
};

static sdb_status note_last_commit(sdb_db *survivor, struct last_commit *last)
{
    sdb_replication_info info = {.size = sizeof info};

    TRY(sdb_replication_peek(survivor, &info));
    if (info.time_ms > last->time_ms) *last = (struct last_commit){survivor, info.time_ms};
    return SDB_OK;
}

/*
 * A survivor that has already been recovered on its own has another cluster id. The first survivor
 * decides between the clusters. Their log positions are not comparable, so the times of their last
 * commits show whether that would drop the newer one.
 */
static sdb_status recover_main(struct recovery *recovery)
{
    struct node_extent best = {0}, extent;
    struct last_commit own = {0}, other = {0};
    sdb_db *chosen = NULL;

    for (size_t i = 0; i < recovery->count; i++) {
        const sdb_status status = sdb__node_files_extent(recovery->survivors[i], &extent);

        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        if (!extent.cluster_id)
            return FAIL(SDB_INVALID, "%s is not a member of a cluster",
                        sdb_path(recovery->survivors[i]));
        const bool is_other = chosen && extent.cluster_id != best.cluster_id;

        TRY(note_last_commit(recovery->survivors[i], is_other ? &other : &own));
        if (is_other || (chosen && !is_newer(extent.last, best.last))) continue;
        chosen = recovery->survivors[i];
        best = extent;
    }
    if (!chosen) return FAIL(SDB_NOTFOUND, "no survivor has received the data of its cluster");
    if (other.time_ms > own.time_ms && !recovery->options.accepts_loss)
        return FAIL(SDB_CONFLICT, "%s belongs to another cluster than %s, as after "
                    "cluster.force_new or a restore, and has later commits, which would be lost; "
                    "name it first, leave it out, or use --force to go on",
                    sdb_path(other.survivor), sdb_path(chosen));
    return copy_member(recovery, chosen, 0);
}

/* Leaves *chosen open, also after a failure. */
static sdb_status choose_replica(struct recovery *recovery, const struct shard_catalog *catalog,
                                 uint32_t group, sdb_db **chosen)
{
    struct node_extent best = {0}, extent;

    for (size_t i = 0; i < recovery->count; i++) {
        const struct group_files files = {recovery->survivors[i], catalog->id, group};
        sdb_db *db = NULL;
        const sdb_status status = sdb__group_open_stopped(files, &db, &extent);

        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        if (extent.cluster_id == catalog->groups[group].raft_id &&
            (!*chosen || is_newer(extent.last, best.last))) {
            sdb_db *const older = *chosen;

            *chosen = db;
            best = extent;
            recovery->copies[group].term = extent.last.term;
            db = older;
        }
        TRY(sdb_close(db));
    }
    return SDB_OK;
}

static sdb_status create_empty_group(struct recovery *recovery, const struct shard_catalog *catalog,
                                     uint32_t group)
{
    sdb_keyspace *rows = NULL;

    if (sdb__shard_group_has_data(catalog, group)) {
        if (!recovery->options.accepts_loss)
            return FAIL(SDB_NOTFOUND, "no survivor has a replica of shard group %u; name more "
                        "survivors, or use --force to go on without its keys", group);
        recovery->result.lost_groups++;
    }
    TRY(sdb__assembly_open(&recovery->files, group));
    return sdb_keyspace_open(recovery->files.dbs[group], GROUP_KEYSPACE, 0, &rows);
}

static void note_gap(void *context, uint32_t group, const char *message)
{
    struct recovery *recovery = context;

    (void)group;
    if (!recovery->result.incomplete_pairs++)
        (void)snprintf(recovery->first_gap, sizeof recovery->first_gap, "%s", message);
}

static sdb_status check_complete(struct recovery *recovery, uint32_t group_count)
{
    TRY(sdb__groups_find_incomplete(recovery->copies, group_count, note_gap, recovery));
    if (!recovery->result.incomplete_pairs || recovery->options.accepts_loss) return SDB_OK;
    return FAIL(SDB_CONFLICT, "the survivors are from different moments: %s (pairs of groups that "
                "disagree: %" PRIu64 "); name more survivors, restore a backup, or use --force to "
                "go on", recovery->first_gap, recovery->result.incomplete_pairs);
}

static sdb_status recover_groups(struct recovery *recovery, const struct shard_catalog *catalog)
{
    for (uint32_t g = 1; g <= catalog->group_count; g++) {
        sdb_db *replica = NULL;
        sdb_status status = choose_replica(recovery, catalog, g, &replica);

        if (status == SDB_OK)
            status = replica ? copy_member(recovery, replica, g)
                             : create_empty_group(recovery, catalog, g);
        if (replica) recovery->copies[g].db = recovery->files.dbs[g];
        ASIDE(sdb_close(replica));
        TRY(status);
    }
    TRY(check_complete(recovery, catalog->group_count));
    recovery->result.groups = catalog->group_count;
    return sdb__assembly_finish(&recovery->files, catalog);
}

static sdb_status recover(struct recovery *recovery, const char *const *survivors, size_t count,
                          const char *path)
{
    struct shard_catalog *catalog = NULL;
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;

    options.flags = SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_THREADS;
    options.encryption_key = recovery->options.encryption_key;
    TRY(sdb__assembly_begin(&recovery->files, path));
    recovery->files.options = recovery->options;
    for (; recovery->count < count; recovery->count++)
        TRY(sdb_open(survivors[recovery->count], &options, &recovery->survivors[recovery->count]));
    TRY(recover_main(recovery));
    TRY(sdb__assembly_catalog(&recovery->files, &catalog));
    status = recover_groups(recovery, catalog);
    sdb__shard_catalog_free(catalog);
    return status;
}

sdb_status sdb_cluster_recover(const char *const *survivors, size_t count, const char *path,
                               const sdb_cluster_options *options, sdb_cluster_result *out_result)
{
    struct recovery *recovery;
    sdb_status status;

    if (!survivors || !path || !count || count > NODE_MAX_MEMBERS)
        return FAIL(SDB_INVALID, "a recovery needs a path and 1 to %d survivors", NODE_MAX_MEMBERS);
    recovery = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *recovery);
    if (!recovery) return SDB_NOMEM;
    status = sdb__cluster_options_copy(options, &recovery->options);
    if (status == SDB_OK) status = recover(recovery, survivors, count, path);
    if (status == SDB_OK && out_result)
        sdb__mem_give(out_result, &recovery->result, sizeof recovery->result);
    for (size_t i = 0; i < recovery->count; i++) ASIDE(sdb_close(recovery->survivors[i]));
    sdb__assembly_done(&recovery->files);
    sdb__mem_free(&sdb__mem_default, recovery);
    return status;
}
