/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clean_backup.c: backups without deleted data (sdb/backup.h).
 *
 * The key-value store copies the entries. Only the SQL schema tells which keyspaces are data
 * models, and which belong to a dropped table, so a private connection reads that of the copy.
 */
#include "sql-lite-frontend/api/clean_backup.h"

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/db/content_features.h"
#include "index/kv/extras/clean_copy.h"
#include "sql-lite-frontend/pragma/secure_delete.h"

static sdb_status open_models_with(sdb_db *db, const sdb_sql_options *options)
{
    sdb_status status;
    sdb_sql *sql;

    TRY(sdb_sql_open(db, options, &sql));
    status = sdb__secure_delete_open_models(sql, DATABASE_MAIN);
    sdb__status_aside_begin();
    sdb_sql_close(sql);
    sdb__status_aside_end();
    return status;
}

static int always_reads_only(void *context, const sdb_db *db)
{
    (void)context;
    (void)db;
    return 1;
}

sdb_status sdb__sql_open_models(sdb_db *db)
{
    const sdb_sql_options options = {.size = sizeof options, .reads_only = always_reads_only,
                                     .asks_about_main = 1};

    return open_models_with(db, &options);
}

/* As the first writer, the connection also drops the keyspaces that the schema does not name. */
static sdb_status open_models_of_copy(sdb_db *copy)
{
    return open_models_with(copy, NULL);
}

sdb_status sdb_backup_clean(sdb_db *db, const char *path, sdb_progress_fn progress, void *context)
{
    if (!db) return FAIL(SDB_INVALID, "sdb_backup_clean: db is NULL");
    return sdb__clean_copy_to_file(
        db, path, &(struct clean_copy_options){open_models_of_copy, progress, context});
}

sdb_status sdb_backup_to_memory(sdb_db *db, sdb_image_fn allocate, void *context)
{
    if (!db || !allocate) return FAIL(SDB_INVALID, "sdb_backup_to_memory: an argument is NULL");
    return sdb__clean_copy_to_memory(
        db, allocate, context, &(struct clean_copy_options){.open_models = open_models_of_copy});
}

sdb_status sdb__sql_open_clean_copy(sdb_db *db, sdb_progress_fn progress, void *context,
                                    sdb_db **out_copy)
{
    const uint32_t with_models = FEATURE_SQL_METHODS | FEATURE_SQL_ENGINES | FEATURE_SQL_STANDARD;
    uint32_t features;

    TRY(sdb__db_content_features(db, &features));
    if (!(features & with_models)) return SDB_END;
    return sdb__clean_copy_open(
        db, &(struct clean_copy_options){open_models_of_copy, progress, context}, out_copy);
}

sdb_status sdb__sql_vacuum_and_erase(sdb_sql *sql, sdb_progress_fn progress, void *context)
{
    return sdb__secure_delete_vacuum(sql, DATABASE_MAIN, progress, context);
}
