/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_to_table.c: `sdb import FILE SOURCE --table NAME`.
 *
 * An import into an existing database is one transaction. A new database is built under a temporary
 * name and gets its own when it is complete. That is just as atomic, and allows small transactions
 * that are not synced and do not spill to disk, which takes about a third less time.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/hook.h>
#include <sdb/rados.h>

#include "tools/common/bytebuf.h"
#include "tools/common/import_options.h"
#include "tools/common/regexp_function.h"
#include "tools/common/tool_feature.h"

enum { BATCH_ROWS = 20000 };

struct table_import {
    struct tool *tool;
    const struct args *args;
    const char *source;
    struct import_feedback feedback;
    sdb_import_options options;
    sdb_import_result result;
};

static int load(struct table_import *job, sdb_db *db)
{
    const char *path = import_path(job->source);
    sdb_sql *sql = NULL;
    sdb_status status = sdb_sql_open(db, NULL, &sql);
    int done = STATUS_DONE;

    if (status == SDB_OK) sdb_sql_on_warning(sql, tool_warn, NULL);
    if (status == SDB_OK) status = regexp_define(NULL, sql);
    if (status == SDB_OK)
        status = sdb_import_table(sql, path, args_text(job->args, OPTION_TABLE),
                                  args_text(job->args, OPTION_ENGINE), &job->options, &job->result);
    (void)progress_end(&job->feedback.progress);
    if (status == SDB_CANCELLED) {
        done = tool_fail(job->tool, "interrupted; nothing was imported");
    } else if (status != SDB_OK) {
        /* After a failed sync, only recovery can tell whether the commit took place. */
        const bool is_unknown = status == SDB_IO && !job->options.batch_rows &&
                                import_error_after(path ? path : "standard input") == sdb_errmsg();

        done =
            tool_fail(job->tool, "%s: %s",
                      is_unknown ? "the rows may or may not be committed" : "nothing was imported",
                      status == SDB_NOMEM ? sdb_status_text(status) : sdb_errmsg());
    }
    sdb_sql_close(sql);
    return done;
}

/* ---- a new database ----------------------------------------------------------------------- */

static bool is_missing(const char *path, const char *ending)
{
    struct bytebuf name = {0};
    struct stat facts;
    bool missing;

    bytebuf_add_format(&name, "%s%s", path, ending);
    missing = !name.failed && lstat(bytebuf_text(&name), &facts) != 0 && errno == ENOENT;
    bytebuf_done(&name);
    return missing;
}

static bool is_new_file(const struct tool *tool, const struct args *args)
{
    return strcmp(tool->path, ":memory:") != 0 && !sdb_rados_is_url(tool->path) &&
           !args_has(args, OPTION_ARCHIVE) && !args_has(args, OPTION_READONLY) &&
           is_missing(tool->path, "") && is_missing(tool->path, "-wal");
}

/* Unlike rename, link does not replace a database that was created meanwhile. */
static int publish(const struct tool *tool, char *part)
{
    const bool has_name = link(part, tool->path) == 0 ||
                          (errno != EEXIST && is_missing(tool->path, "") &&
                           rename(part, tool->path) == 0);
    const int error = errno;
    int folder, done = STATUS_DONE;

    (void)unlink(part);
    if (!has_name) return tool_fail(tool, "nothing was imported: %s", strerror(error));
    folder = open(dirname(part), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder >= 0 && fsync(folder) != 0 && errno != EINVAL)
        done = tool_fail(tool, "cannot sync the database's folder: %s", strerror(errno));
    if (folder >= 0) (void)close(folder);
    return done;
}

static int load_new_file(struct table_import *job)
{
    struct tool builder = *job->tool;
    struct bytebuf part = {0};
    sdb_db *db = NULL;
    int done;

    bytebuf_add_format(&part, "%s.part-%ld", job->tool->path, (long)getpid());
    builder.options.durability = SDB_DURABILITY_NONE; /* closing syncs the file */
    job->options.batch_rows = BATCH_ROWS;
    if (part.failed)
        done = tool_fail(job->tool, "out of memory");
    else if (!is_missing(part.data, ""))
        done = tool_fail(job->tool, "%s is in the way; remove it", part.data);
    else
        done = tool_open(&builder, part.data, TOOL_MAKE, &db);
    if (!done) {
        done = tool_close(&builder, db, load(job, db));
        if (done)
            (void)unlink(part.data);
        else
            done = publish(job->tool, part.data);
    }
    bytebuf_done(&part);
    return done;
}

static int import_table(struct tool *tool, sdb_db **db, const struct args *args, const char *source)
{
    struct table_import job = {tool, args, source, .result.size = sizeof job.result};
    const double begun = tool_seconds();
    int done = import_table_options(tool, args, &job.feedback, &job.options);

    if (done) return done;
    if (!*db && is_new_file(tool, args)) {
        done = load_new_file(&job);
    } else {
        if (!*db) done = tool_open(tool, tool->path, TOOL_MAKE, db);
        if (!done) done = load(&job, *db);
    }
    if (!done) import_table_report(args, &job.result, tool_seconds() - begun);
    return done;
}

/* At a terminal, read_csv() also says what it detected. */
static void file_notice(void *context, sdb_import_notice kind, const char *text)
{
    (void)context;
    if (kind == SDB_NOTICE_WARNING || isatty(STDERR_FILENO)) tool_note("sdb: %s", text);
}

static sdb_status report_file_notices(sdb_sql *sql)
{
    return sdb_import_on_notice(sql, file_notice, NULL);
}

static const struct tool_option import_tool_options[] = {
    {"range", "CELLS", "xlsx: the cells to read, such as B2:E10 or B:E", .commands = "import",
     .after = OPTION_SHEET},
    {"add-columns", NULL, "add the columns that the table lacks",
     .commands = "import,shell:import"},
    {"no-nested", NULL, "keep arrays and objects as JSON in the standard dialect",
     .commands = "import,shell:import"},
    {"geometry", NULL, "Parquet: check geometries, and give them their SRID and type",
     .commands = "import,shell:import"},
    {"exact", NULL, "a table: fail if a value would not load again unchanged",
     .commands = "export,shell:export"},
    {0},
};

const struct tool_feature tool_feature_import = {
    .options = import_tool_options,
    .import_table = import_table,
    .load_table = sdb_import_table,
    .connect = report_file_notices,
};
