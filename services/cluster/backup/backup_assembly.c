/* SPDX-License-Identifier: Apache-2.0 */
/* backup_assembly.c: see backup_assembly.h. */
#include "services/cluster/backup/backup_assembly.h"

#include <assert.h>
#include <errno.h>
#include <sdb/encryption.h>
#include <stdio.h>
#include <sys/stat.h>

#include "engine/base/status.h"
#include "index/kv/core/unlock.h"
#include "index/kv/recovery/db_history.h"

enum { ASSEMBLY_CACHE_BYTES = 8 * 1024 * 1024, MAIN_CACHE_BYTES = 64 * 1024 * 1024 };

sdb_status sdb__cluster_options_copy(const sdb_cluster_options *given,
                                     sdb_cluster_options *out_options)
{
    *out_options = (sdb_cluster_options){0};
    if (!given) return SDB_OK;
    if (given->size < sizeof given->size || given->size > sizeof *given)
        return FAIL(SDB_INVALID, "sdb_cluster_options.size is wrong");
    memcpy(out_options, given, given->size);
    return SDB_OK;
}

static sdb_status check_unused(const char *path)
{
    static const char *const suffixes[] = {"", GROUP_FOLDERS_SUFFIX, NODE_FOLDER_SUFFIX, "-sdblog",
                                           "-wal"};
    char name[NODE_PATH_MAX];
    struct stat facts;

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        (void)snprintf(name, sizeof name, "%s%s", path, suffixes[i]);
        if (lstat(name, &facts) == 0)
            return FAIL(SDB_EXISTS, "%s already exists; choose a new name", name);
    }
    return SDB_OK;
}

sdb_status sdb__assembly_begin(struct assembly *assembly, const char *path)
{
    *assembly = (struct assembly){.path = path};
    if (!*path || strlen(path) > ASSEMBLY_MAX_PATH || strstr(path, "://"))
        return FAIL(SDB_INVALID, "the new file needs a local path of 1 to %d bytes",
                    ASSEMBLY_MAX_PATH);
    TRY(check_unused(path));
    TRY(sdb__io_new(SDB_BACKEND_POSIX, &sdb__mem_default, &assembly->io));
    (void)snprintf(assembly->folder, sizeof assembly->folder, "%s-restoring", path);
    assembly->has_folder = mkdir(assembly->folder, S_IRWXU) == 0;
    if (assembly->has_folder) return SDB_OK;
    if (errno != EEXIST)
        return FAIL(SDB_IO, "cannot create %s: %s", assembly->folder, strerror(errno));
    return FAIL(SDB_EXISTS, "%s exists; if no other restore is running, delete it",
                assembly->folder);
}

const char *sdb__assembly_path(const struct assembly *assembly, uint32_t group,
                               char out_path[NODE_PATH_MAX])
{
    (void)snprintf(out_path, NODE_PATH_MAX, "%s/%u.sdb", assembly->folder, group);
    return out_path;
}

sdb_status sdb__assembly_open(struct assembly *assembly, uint32_t group)
{
    sdb_options options = SDB_OPTIONS_INIT;
    char path[NODE_PATH_MAX];

    assert(group <= ASSEMBLY_SCRATCH);
    if (assembly->dbs[group]) return SDB_OK;
    options.flags = SDB_OPEN_NO_THREADS;
    options.backend = SDB_BACKEND_POSIX;
    options.encryption_key = assembly->options.encryption_key;
    options.durability = SDB_DURABILITY_NONE;
    options.cache_bytes = group ? ASSEMBLY_CACHE_BYTES : MAIN_CACHE_BYTES;
    return sdb_open(sdb__assembly_path(assembly, group, path), &options, &assembly->dbs[group]);
}

sdb_status sdb__assembly_catalog(struct assembly *assembly, struct shard_catalog **out_catalog)
{
    sdb_keyspace *store = NULL;
    sdb_txn *txn = NULL;
    sdb_status status =
        sdb_keyspace_open(assembly->dbs[0], SHARDS_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store);

    if (status == SDB_NOTFOUND)
        return sdb__shard_catalog_decode(&sdb__mem_default, (sdb_slice){NULL, 0}, out_catalog);
    TRY(status);
    TRY(sdb_txn_begin(assembly->dbs[0], SDB_TXN_READ, &txn));
    status = sdb__shard_catalog_load(&sdb__mem_default, txn, store, out_catalog);
    sdb_txn_abort(txn);
    return status;
}

/* Unless `new_key` is NULL, the file is rewritten with that key, which checks it too. */
static sdb_status close_and_check(struct assembly *assembly, uint32_t group,
                                  const sdb_encryption_key *key, const sdb_encryption_key *new_key)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db = assembly->dbs[group];
    char path[NODE_PATH_MAX];

    assert(db);
    assembly->dbs[group] = NULL;
    TRY(sdb_close(db));
    if (chmod(sdb__assembly_path(assembly, group, path), S_IRUSR | S_IWUSR) != 0)
        return FAIL(SDB_IO, "cannot protect %s: %s", path, strerror(errno));
    options.encryption_key = key;
    if (!new_key) return sdb_check_file(path, &options, NULL, NULL, NULL, NULL);
    return sdb_rekey(path, &options, new_key, SDB_REKEY_DATA_KEY, assembly->options.progress,
                     assembly->options.context);
}

/*
 * The shards of a member share the data key of its main database, but this copy may come from
 * another member. Returns the key with which to rewrite it, or NULL.
 */
static const sdb_encryption_key *new_key_of_group(const struct assembly *assembly, uint32_t group)
{
    const struct cipher *wanted = sdb__db_cipher(assembly->dbs[0]);
    const struct cipher *own = sdb__db_cipher(assembly->dbs[group]);

    if (!wanted || (own && memcmp(own->header, wanted->header, KEY_HEADER_BYTES) == 0)) return NULL;
    return &wanted->key;
}

sdb_status sdb__assembly_finish(struct assembly *assembly, const struct shard_catalog *catalog)
{
    char path[NODE_PATH_MAX], from[NODE_PATH_MAX + sizeof GROUP_FOLDERS_SUFFIX], to[NODE_PATH_MAX];
    sdb_cluster_options *options = &assembly->options;
    const sdb_encryption_key *source_key = options->encryption_key;

    if (options->new_encryption_key) {
        TRY(close_and_check(assembly, 0, source_key, options->new_encryption_key));
        options->encryption_key = options->new_encryption_key;
        TRY(sdb__assembly_open(assembly, 0));
    }
    for (uint32_t g = 1; g <= catalog->group_count; g++) {
        const struct group_files files = {assembly->dbs[0], catalog->id, g};

        TRY(close_and_check(assembly, g, source_key, new_key_of_group(assembly, g)));
        (void)sdb__assembly_path(assembly, g, path);
        TRY(sdb__group_create_folder(files));
        TRY(sdb__io_rename(assembly->io, path, sdb__group_path(files, GROUP_DATABASE, to)));
        TRY(sdb__io_parent_sync(assembly->io, to));
    }
    TRY(close_and_check(assembly, 0, options->encryption_key, NULL));
    TRY(sdb__history_begin_file(sdb__assembly_path(assembly, 0, path), options->encryption_key));
    TRY(check_unused(assembly->path));
    (void)snprintf(from, sizeof from, "%s" GROUP_FOLDERS_SUFFIX, path);
    (void)snprintf(to, sizeof to, "%s" GROUP_FOLDERS_SUFFIX, assembly->path);
    if (catalog->group_count) TRY(sdb__io_rename(assembly->io, from, to));
    TRY(sdb__io_parent_sync(assembly->io, to)); /* FILE never exists without its shards */
    TRY(sdb__io_rename(assembly->io, path, assembly->path));
    return sdb__io_parent_sync(assembly->io, assembly->path);
}

void sdb__assembly_done(struct assembly *assembly)
{
    for (uint32_t g = 0; g <= ASSEMBLY_SCRATCH; g++) ASIDE(sdb_close(assembly->dbs[g]));
    if (assembly->has_folder) ASIDE(sdb__node_files_remove(assembly->io, assembly->folder));
    if (assembly->io) sdb__io_free(assembly->io);
}
