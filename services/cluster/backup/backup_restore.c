/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_restore.c: writes the copies of a backup, and applies each log up to one time.
 *
 * The result is what a crash of the whole cluster could have left, so the new cluster finishes the
 * prepared transactions as usual. External data waits in a scratch database, because the main one
 * takes no writes of its own until its log has been applied.
 */
#include "services/cluster/backup/backup_restore.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "index/kv/replication/replication_time.h"
#include "services/cluster/backup/backup_extension.h"
#include "services/cluster/shard/group_store.h"

enum { MAX_PIECE_KEY = 64 };

sdb_status sdb__restoration_new(const char *path, uint64_t until_ms,
                                struct restoration **out_restoration)
{
    struct restoration *r = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *r);

    *out_restoration = r;
    if (!r) return SDB_NOMEM;
    r->until_ms = until_ms;
    return sdb__assembly_begin(&r->files, path);
}

static void close_replication(struct restoration *r, uint32_t group)
{
    sdb_replication_close(r->groups[group].replication);
    r->groups[group].replication = NULL;
}

void sdb__restoration_free(struct restoration *r)
{
    if (!r) return;
    for (uint32_t g = 0; g <= SDB_SHARD_MAX_GROUPS; g++) close_replication(r, g);
    sdb__assembly_done(&r->files);
    sdb__mem_free(&sdb__mem_default, r);
}

/* ---- Records ---- */

static sdb_status take_start(const struct restoration *r, const struct backup_cut *start)
{
    bool continues = start->group_count == r->cut.group_count;

    if (r->has_backup != (start->kind == BACKUP_INCREMENT))
        return FAIL(SDB_INVALID, r->has_backup ? "a full backup stands in place of an increment"
                                               : "it is an increment of an archive, not a backup");
    for (uint32_t g = 0; continues && g <= start->group_count; g++)
        continues = start->groups[g].raft_id == r->cut.groups[g].raft_id &&
                    start->groups[g].next <= r->cut.groups[g].next;
    return !r->has_backup || continues ? SDB_OK : FAIL(SDB_CONFLICT, "the archive has a gap");
}

/* A piece at offset 0 starts the file again. */
static sdb_status take_copy(struct restoration *r, const struct backup_record *record)
{
    struct field_reader in = {.rest = record->payload};
    const uint64_t offset = sdb__shard_read_number(&in, INT64_MAX);
    uint64_t *copied = &r->groups[record->group].copied_bytes;
    char path[NODE_PATH_MAX];
    int fd, error = 0;

    if (in.failed || r->has_backup || r->files.dbs[record->group] || (offset && offset != *copied))
        return sdb__backup_malformed();
    fd = open(sdb__assembly_path(&r->files, record->group, path),
              O_WRONLY | O_CREAT | O_CLOEXEC | (offset ? O_APPEND : O_TRUNC), S_IRUSR | S_IWUSR);
    if (fd < 0) error = errno;
    for (*copied = offset + in.rest.size; in.rest.size && !error;) {
        const ssize_t size = write(fd, in.rest.data, in.rest.size);

        if (size >= 0) in.rest = slice_after(in.rest, (size_t)size);
        else if (errno != EINTR) error = errno;
    }
    if (fd >= 0 && close(fd) != 0) error = errno;
    if (!error) return SDB_OK;
    return FAIL(error == ENOSPC ? SDB_FULL : SDB_IO, "cannot write %s: %s", path, strerror(error));
}

static sdb_status open_copy(struct restoration *r, uint32_t group)
{
    if (!r->groups[group].copied_bytes)
        return FAIL(SDB_CORRUPT, "the backup has no copy of group %u", group);
    return sdb__assembly_open(&r->files, group);
}

static sdb_status take_log(struct restoration *r, const struct backup_record *record)
{
    struct field_reader in = {.rest = record->payload};
    sdb_replication **replication = &r->groups[record->group].replication;

    TRY(open_copy(r, record->group));
    if (!*replication) TRY(sdb_replication_open(r->files.dbs[record->group], NULL, replication));
    while (in.rest.size && !r->groups[record->group].is_complete) {
        sdb_position position;
        sdb_status status;

        position.term = sdb__shard_read_number(&in, INT64_MAX);
        position.index = sdb__shard_read_number(&in, INT64_MAX);
        const sdb_slice entry = sdb__shard_read_bytes(&in, BACKUP_MAX_RECORD);

        if (in.failed) return sdb__backup_malformed();
        if (r->has_backup && position.index < r->cut.groups[record->group].next) continue;
        if (sdb__replication_entry_time(entry, position.term) > r->until_ms) {
            r->groups[record->group].is_complete = true;
            break;
        }
        status = sdb_replication_apply(*replication, position, entry);
        if (status == SDB_CONFLICT) status = SDB_CORRUPT;
        if (status != SDB_OK && status != SDB_EXISTS)
            return sdb__status_add(status, "cannot apply the log of group %u", record->group);
    }
    return SDB_OK;
}

static sdb_status take_external(struct restoration *r, const struct backup_record *record)
{
    struct field_reader in = {.rest = record->payload};
    const sdb_slice key = sdb__shard_read_bytes(&in, MAX_PIECE_KEY);

    if (in.failed) return sdb__backup_malformed();
    if (!backup_external_data())
        return FAIL(SDB_INVALID, "the backup has objects, and this build has no object store");
    TRY(sdb__assembly_open(&r->files, ASSEMBLY_SCRATCH));
    if (!r->pieces) TRY(sdb_keyspace_open(r->files.dbs[ASSEMBLY_SCRATCH], "pieces", 0, &r->pieces));
    return sdb_put(NULL, r->pieces, key, in.rest);
}

static sdb_status take_versions(struct restoration *r, const struct backup_record *record)
{
    const struct versioned_data *versioned = backup_versioned_data();

    if (!versioned)
        return FAIL(SDB_INVALID, "the backup has leaderless keyspaces, and this build has none");
    TRY(open_copy(r, 0));
    return versioned->merge(r->files.dbs[0], record->payload);
}

/* The first increments after a full backup may end before it does. */
static void take_end(struct restoration *r, const struct backup_cut *end)
{
    if (!r->has_backup) r->cut = *end;
    r->has_backup = true;
    if (r->cut.time_ms < end->time_ms) r->cut.time_ms = end->time_ms;
    for (uint32_t g = 0; g <= end->group_count; g++)
        if (r->cut.groups[g].next < end->groups[g].next)
            r->cut.groups[g].next = end->groups[g].next;
}

sdb_status sdb__restoration_visit(void *restoration, const struct backup_reader *reader,
                                  const struct backup_record *record)
{
    const bool is_leaderless = reader->start.kind == BACKUP_LEADERLESS;

    switch (record->type) {
    case RECORD_START: return take_start(restoration, &reader->start);
    case RECORD_COPY: return take_copy(restoration, record);
    case RECORD_LOG: return is_leaderless ? sdb__backup_malformed() : take_log(restoration, record);
    case RECORD_EXTERNAL: return take_external(restoration, record);
    case RECORD_VERSIONS:
        return is_leaderless ? take_versions(restoration, record) : sdb__backup_malformed();
    default:
        take_end(restoration, &reader->end);
        return SDB_OK;
    }
}

/* ---- The files ---- */

/* A group with the catalog's epoch tells the founder that its rows are where they belong. */
static sdb_status adopt_epoch(sdb_db *db, struct shard_catalog *catalog, uint32_t group)
{
    struct group_store store = {.catalog = catalog, .group = group};
    sdb_status status = sdb_keyspace_open(db, GROUP_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store.rows);

    if (status == SDB_NOTFOUND) return FAIL(SDB_CORRUPT, "group %u has no rows", group);
    TRY(status);
    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &store.txn));
    status = sdb__group_store_end(&store, sdb__group_store_begin(&store));
    if (status == SDB_OK) return sdb_txn_commit(store.txn);
    sdb_txn_abort(store.txn);
    if (status != SDB_READONLY) return status;
    return FAIL(SDB_CORRUPT, "group %u is ahead of the shard catalog at this time", group);
}

static sdb_status finish_with(struct restoration *r, struct shard_catalog *catalog)
{
    const struct external_data *external = backup_external_data();
    struct assembly *files = &r->files;

    if (catalog->group_count > r->cut.group_count && r->cut.kind != BACKUP_LEADERLESS)
        return FAIL(SDB_CORRUPT, "the backup lacks group %u", catalog->group_count);
    if (r->cut.kind == BACKUP_LEADERLESS) catalog->group_count = 0;
    for (uint32_t g = 1; g <= catalog->group_count; g++)
        TRY(adopt_epoch(files->dbs[g], catalog, g));
    if (external) TRY(external->absorb(files->dbs[0], files->dbs[ASSEMBLY_SCRATCH], r->pieces));
    return sdb__assembly_finish(files, catalog);
}

sdb_status sdb__restoration_finish(struct restoration *r, sdb_cluster_result *out_result)
{
    struct shard_catalog *catalog = NULL;
    sdb_status status;

    for (uint32_t g = 0; g <= r->cut.group_count; g++) {
        TRY(open_copy(r, g));
        close_replication(r, g);
        TRY(sdb_replication_detach(r->files.dbs[g]));
    }
    TRY(sdb__assembly_catalog(&r->files, &catalog));
    status = finish_with(r, catalog);
    out_result->time_ms = r->cut.time_ms < r->until_ms ? r->cut.time_ms : r->until_ms;
    out_result->groups = catalog->group_count;
    out_result->is_leaderless = r->cut.kind == BACKUP_LEADERLESS;
    sdb__shard_catalog_free(catalog);
    return status;
}
