/* SPDX-License-Identifier: Apache-2.0 */
/* file_stamp.c: see file_stamp.h. */
#include "sql-lite-frontend/files/import/file_stamp.h"

#include <sdb/s3.h>
#include <sys/stat.h>

#include "engine/base/bytes.h"
#include "engine/formats/tabular/file_list.h"
#include "engine/formats/tabular/import_config.h"
#include "sql-lite-frontend/api/session.h"

struct stamped_path {
    struct plan_input input;
    sdb_import_options options;
    uint64_t stamp;
    char path[];
};

/* A pipe can be read only once, so only a regular file counts. */
static uint64_t add_file(uint64_t stamp, const char *path)
{
    struct stat facts;

    if (stat(path, &facts) != 0 || !S_ISREG(facts.st_mode)) return stamp;
    const int64_t parts[] = {(int64_t)facts.st_ino, facts.st_size, facts.st_ctim.tv_sec,
                             facts.st_ctim.tv_nsec};

    return sdb__digest(path, strlen(path), sdb__digest(parts, sizeof parts, stamp));
}

/* A pattern that cannot be expanded has the stamp 0. Planning then reports the cause. */
static uint64_t stamp_of(const struct stamped_path *stamped)
{
    sdb_import_options options = stamped->options;
    struct file_list *list = NULL;
    uint64_t stamp = 0;
    sdb_status status;

    ASIDE(status = sdb__file_list_open(stamped->path, &options, &list));
    if (status == SDB_OK && !list) stamp = add_file(stamp, stamped->path);
    for (size_t i = 0; status == SDB_OK && list && i < list->count; i++)
        stamp = add_file(stamp, list->paths[i]);
    sdb__file_list_free(list);
    return stamp;
}

static bool has_other_stamp(const struct plan_input *input)
{
    const struct stamped_path *stamped = (const struct stamped_path *)input;

    return stamp_of(stamped) != stamped->stamp;
}

sdb_status sdb__file_stamp_plan(sdb_sql *sql, const char *path)
{
    struct sdb_stmt *stmt = sql->planning;
    const size_t size = strlen(path) + 1;
    struct stamped_path *stamped;

    if (!stmt || stmt->has_first_arena || sdb_s3_is_url(path)) return SDB_OK;
    stamped = sdb__arena_alloc(&stmt->arena, sizeof *stamped + size);
    if (!stamped) return SDB_NOMEM;
    memcpy(stamped->path, path, size);
    stamped->input = (struct plan_input){stmt->inputs, has_other_stamp};
    stamped->options = (sdb_import_options){.size = sizeof stamped->options, .name = stamped->path,
                                            .allocator = sql->allocator};
    stamped->stamp = stamp_of(stamped);
    stmt->inputs = &stamped->input;
    return SDB_OK;
}
