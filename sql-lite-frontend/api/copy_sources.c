/* SPDX-License-Identifier: Apache-2.0 */
/* copy_sources.c: see copy_sources.h. */
#include "sql-lite-frontend/api/copy_sources.h"

#include <sdb/s3.h>

#include "engine/base/status.h"
#include "engine/formats/tabular/file_list.h"
#include "engine/io/copy_access.h"
#include "index/kv/extras/db_access.h"
#include "sql-lite-frontend/api/source_input.h"

/* What is done with each source. */
struct source_visit {
    mode_t denied;
    int fd;
    const char *path; /* of the file to narrow; NULL: none */
};

bool sdb__source_never_changes(const struct plan_input *input)
{
    (void)input;
    return false;
}

static sdb_status visit_source(struct source_visit *visit, const struct stat *source)
{
    visit->denied |= sdb__access_denied(source, true);
    return visit->path ? sdb__access_narrow(visit->fd, visit->path, source) : SDB_OK;
}

static sdb_status visit_source_file(struct source_visit *visit, const char *path)
{
    struct stat source;

    if (stat(path, &source) != 0 || !S_ISREG(source.st_mode)) return SDB_OK;
    return visit_source(visit, &source);
}

static sdb_status visit_source_pattern(struct source_visit *visit, const sdb_sql *sql,
                                       const char *pattern)
{
    sdb_import_options options = {
        .size = sizeof options, .name = pattern, .allocator = sql->allocator};
    struct file_list *list = NULL;

    if (sdb_s3_is_url(pattern)) return SDB_OK;
    sdb_status status = sdb__file_list_open(pattern, &options, &list);

    if (status == SDB_OK && !list) status = visit_source_file(visit, pattern);
    for (size_t i = 0; status == SDB_OK && list && i < list->count; i++)
        status = visit_source_file(visit, list->paths[i]);
    sdb__file_list_free(list);
    return status;
}

static sdb_status visit_sources(struct source_visit *visit, const sdb_sql *sql,
                                const sdb_stmt *query)
{
    struct stat source;

    for (int i = 0; i < DATABASES_MOST; i++)
        if (sql->databases[i].db && sdb__db_stat_file(sql->databases[i].db, &source))
            TRY(visit_source(visit, &source));
    for (const struct plan_input *input = query ? query->inputs : NULL; input; input = input->next)
        if (input->has_changed == sdb__source_never_changes)
            TRY(visit_source_pattern(visit, sql, ((const struct source_input *)input)->path));
    return SDB_OK;
}

sdb_status sdb__sources_denied(const sdb_sql *sql, const sdb_stmt *query, mode_t *out_denied)
{
    struct source_visit visit = {.path = NULL};
    const sdb_status status = visit_sources(&visit, sql, query);

    *out_denied = visit.denied;
    return status;
}

sdb_status sdb__sources_narrow(const sdb_sql *sql, const sdb_stmt *query, int fd, const char *path)
{
    assert(path);
    return visit_sources(&(struct source_visit){.fd = fd, .path = path}, sql, query);
}

sdb_status sdb__query_narrow(const sdb_stmt *query, int fd, const char *path)
{
    return sdb__sources_narrow(query->sql, query, fd, path);
}
