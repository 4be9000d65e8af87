/* SPDX-License-Identifier: Apache-2.0 */
/* files.c: creation, permissions and atomic replacement of the program's output files. */
#include "tools/common/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/s3.h>

#include "engine/io/copy_access.h"
#include "engine/io/descriptor.h"
#include "engine/platform/os.h"
#include "index/kv/core/replace_lock.h"

bool tool_is_database(const struct tool *tool, const char *path)
{
    struct stat file, database;

    return stat(path, &file) == 0 && tool_stat_source(tool->path, &database) &&
           !tool_is_url(tool->path) && database.st_ino == file.st_ino &&
           database.st_dev == file.st_dev;
}

/* Creates a file that must not exist yet. */
static int create_copy(const struct tool *tool, const char *path, int access)
{
    struct stat database, file;
    bool inherits = tool_stat_source(tool->path, &database);
    mode_t mode = inherits ? 0666 & sdb__access_allowed(&database, false) : 0666;
    int fd = open(path, access | O_CREAT | O_EXCL | O_CLOEXEC, mode);

    /* A database that is shared with its group alone gets a copy that the same group can read. */
    if (fd >= 0 && inherits && (database.st_mode & ~mode & S_IRGRP) &&
        fchown(fd, (uid_t)-1, database.st_gid) == 0 && fstat(fd, &file) == 0)
        (void)fchmod(fd, (file.st_mode & 0777) | S_IRGRP);
    return fd;
}

bool tool_is_directory(const char *path)
{
    struct stat about;

    return stat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

int tool_create_file(const struct tool *tool, const char *path)
{
    struct stat database;
    const bool inherits = tool_stat_source(tool->path, &database);
    int fd = create_copy(tool, path, O_WRONLY);

    if (fd >= 0 || errno != EEXIST) return fd;
    if (tool_is_directory(path)) {
        errno = EISDIR;
        return -1;
    }
    if (inherits && sdb__access_narrow(-1, path, &database) != SDB_OK) {
        tool_note("sdb: %s", sdb_errmsg());
        errno = EPERM;
        return -1;
    }
    /* O_CREAT is for a dangling symbolic link. */
    return open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
                inherits ? 0666 & sdb__access_allowed(&database, false) : 0666);
}

/* Sets the permissions of `fd` to those in `mode` that the database allows. */
static void set_allowed_mode(const struct tool *tool, int fd, mode_t mode)
{
    struct stat database, file;

    if (fstat(fd, &file) != 0) return;
    if (tool_stat_source(tool->path, &database))
        mode &= sdb__access_allowed(&database, file.st_gid == database.st_gid);
    if ((file.st_mode & 0777) != (mode & 0777)) (void)fchmod(fd, mode & 0777);
}

static void restrict_access(const struct tool *tool, int fd)
{
    struct stat file;

    if (fstat(fd, &file) == 0 && S_ISREG(file.st_mode)) set_allowed_mode(tool, fd, file.st_mode);
}

/* Gives `fd` the owner and group of `model`. Returns the permissions that are then safe. */
static mode_t take_owner(int fd, const struct stat *model)
{
    if (fchown(fd, model->st_uid, model->st_gid) == 0) return model->st_mode & 0777;
    return model->st_mode & sdb__access_allowed(model, fchown(fd, (uid_t)-1, model->st_gid) == 0);
}

int tool_keep_access(const struct tool *tool, int fd, const char *path, const struct stat *source)
{
    struct stat model;

    if (!sdb__os_copy_access_list(AT_FDCWD, path, fd) && stat(path, &model) == 0) {
        const mode_t mode = take_owner(fd, &model) | S_IRUSR | S_IWUSR;

        (void)fchmod(fd, mode & ~sdb__access_denied(source, model.st_gid == source->st_gid));
    }
    const sdb_status status = sdb__access_narrow(fd, path, source);

    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

int tool_fail_exists(const struct tool *tool, const char *target)
{
    return tool_fail(tool, "%s already exists; use --force to replace it", target);
}

static int check_replaceable(const struct tool *tool, const char *target, mode_t mode, bool force)
{
    if (tool_is_database(tool, target))
        return tool_fail(tool, "%s is the database itself; choose another file", target);
    if (!S_ISREG(mode)) return tool_fail(tool, "cannot replace %s: not a regular file", target);
    if (!force) return tool_fail_exists(tool, target);
    return STATUS_DONE;
}

int tool_begin_file(const struct tool *tool, const char *target, bool force, char **out_part)
{
    struct stat old;
    bool replaces = stat(target, &old) == 0;
    char *part;
    int fd;

    if (sdb_s3_is_url(target)) {
        (void)tool_fail(tool, "this format cannot be written to S3; write a local file first");
        return -1;
    }
    if (replaces && check_replaceable(tool, target, old.st_mode, force)) return -1;
    if (asprintf(&part, "%s.part-%ld", target, (long)getpid()) < 0) {
        (void)tool_fail(tool, "out of memory for a file name");
        return -1;
    }
    fd = replaces ? open(part, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
                  : create_copy(tool, part, O_RDWR);
    if (fd < 0) {
        (void)tool_fail(tool, "cannot write \"%s\": %s", target, strerror(errno));
        free(part);
        return -1;
    }
    if (replaces && sdb__os_copy_access_list(AT_FDCWD, target, fd)) restrict_access(tool, fd);
    else if (replaces) set_allowed_mode(tool, fd, take_owner(fd, &old));
    *out_part = part;
    return fd;
}

int tool_rename_new(const char *from, const char *to)
{
    if (sdb__rename_new(from, to) == 0) return 0;
    /* `to` may be a dangling symbolic link, or the file system may have only a plain rename. */
    if (access(to, F_OK) != 0) return rename(from, to);
    errno = EEXIST;
    return -1;
}

int tool_end_file(const struct tool *tool, char *part, const char *target, bool force, int done)
{
    sdb_replace_lock *lock = NULL;
    /* Only a database has handles that would go on writing to the replaced file. */
    const bool needs_lock = !done && force && sdb__replace_is_database(target);
    const sdb_status status = needs_lock ? sdb_replace_lock_take(target, &lock) : SDB_OK;

    if (status != SDB_OK) done = tool_fail_status(tool, status);
    if (!done && (force ? rename(part, target) : tool_rename_new(part, target)) != 0)
        done = errno == EEXIST ? tool_fail_exists(tool, target)
                               : tool_fail(tool, "cannot rename the temporary file to \"%s\": %s",
                                           target, strerror(errno));
    sdb_replace_lock_free(lock);
    if (done) (void)unlink(part);
    free(part);
    return done;
}
