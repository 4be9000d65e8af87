/* SPDX-License-Identifier: Apache-2.0 */
/* target.c: the file that an export writes (target.h). */
#include "tools/common/target.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "sql-lite-frontend/api/copy_sources.h"
#include "tools/common/escape.h"
#include "tools/common/files.h"

int target_fail(const struct target *target)
{
    return tool_fail(target->tool, "%s: cannot be written: %s", target->name, strerror(errno));
}

static int open_object(struct target *target, bool force)
{
    sdb_s3_options options = SDB_S3_OPTIONS_INIT;
    sdb_s3_reader *existing = NULL;
    sdb_status status;

    options.is_cancelled = tool_poll_interrupt;
    status = force ? SDB_NOTFOUND : sdb_s3_reader_open(target->name, &options, &existing, NULL);
    sdb_s3_reader_close(existing);
    if (status == SDB_OK) return tool_fail_exists(target->tool, target->name);
    /* Without the right to list, S3 denies reading a missing key. The commit is create-only. */
    if (status == SDB_NOTFOUND || status == SDB_DENIED)
        status = sdb_s3_writer_open(target->name, &options, &target->object);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(target->tool, status);
}

static int close_object(struct target *target, int done)
{
    sdb_status status = SDB_OK;

    if (!done)
        status = target->force ? sdb_s3_writer_commit(target->object)
                               : sdb_s3_writer_commit_new(target->object);
    if (status == SDB_EXISTS) done = tool_fail_exists(target->tool, target->name);
    else if (status != SDB_OK) done = tool_fail_status(target->tool, status);
    sdb_s3_writer_close(target->object);
    target->object = NULL;
    return done;
}

int target_open(struct target *target, const struct tool *tool, const char *name, bool force)
{
    struct stat file;
    int fd, done;

    *target = (struct target){.tool = tool, .name = name, .force = force};
    if (sdb_s3_is_url(name)) return open_object(target, force);
    if (strcmp(name, "-") == 0) {
        target->file = stdout;
        return STATUS_DONE;
    }
    if (stat(name, &file) == 0 && !S_ISREG(file.st_mode)) {
        target->file = fopen(name, "w");
        return target->file ? STATUS_DONE : target_fail(target);
    }
    fd = tool_begin_file(tool, name, force, &target->part);
    if (fd < 0) return STATUS_FAILED;
    target->file = fdopen(fd, "w");
    if (target->file) return STATUS_DONE;
    done = target_fail(target);
    (void)close(fd);
    return tool_end_file(tool, target->part, name, force, done);
}

int target_open_for(struct target *target, const struct tool *tool, const char *name, bool force,
                    const sdb_stmt *query)
{
    const int done = target_open(target, tool, name, force);

    if (done || !target->part) return done;
    const sdb_status status = sdb__query_narrow(query, fileno(target->file), name);

    return status == SDB_OK ? STATUS_DONE : target_close(target, tool_fail_status(tool, status));
}

int target_write(struct target *target, const void *data, size_t size)
{
    if (target->object) {
        const sdb_status status = sdb_s3_writer_write(target->object, data, size);

        return status == SDB_OK ? STATUS_DONE : tool_fail_status(target->tool, status);
    }
    if (escape_write(target->file, data, size)) return STATUS_DONE;
    if (target->file != stdout) return target_fail(target);
    tool_output_failed(); /* tool_finish prints the message */
    return STATUS_FAILED;
}

int target_flush(struct target *target, struct bytebuf *text)
{
    int done = text->failed ? tool_fail(target->tool, "out of memory")
                            : target_write(target, bytebuf_text(text), text->size);

    if (!done) bytebuf_clear(text);
    return done;
}

int target_close(struct target *target, int done)
{
    if (target->object) return close_object(target, done);
    if (!target->file || target->file == stdout) return done;
    if (!done && fflush(target->file) != 0) done = target_fail(target);
    if (!done && target->part && fsync(fileno(target->file)) != 0) done = target_fail(target);
    if (fclose(target->file) != 0 && !done) done = target_fail(target);
    target->file = NULL;
    if (!target->part) return done;
    return tool_end_file(target->tool, target->part, target->name, target->force, done);
}
