/* SPDX-License-Identifier: Apache-2.0 */
/*
 * files.h: files that the program creates from a database's contents. Such a file is never
 * readable by a user who cannot read the database (tool->path), not even while it is written.
 */
#ifndef SDB_TOOLS_FILES_H
#define SDB_TOOLS_FILES_H

#include <sys/stat.h>

#include "tools/common/tool.h"

/* Whether `path` is the open database, under any name. */
bool tool_is_database(const struct tool *tool, const char *path);
bool tool_is_directory(const char *path);

/*
 * Opens `path` for writing and truncates it. Users who cannot read the database lose their access
 * to an existing file. Returns a descriptor, or -1 with errno set.
 */
int tool_create_file(const struct tool *tool, const char *path);

/*
 * Creates a temporary file beside `target`, to be renamed by tool_end_file. An existing target
 * needs `force`, and must not be the database. Returns a descriptor and the temporary name in
 * *out_part, or -1 after a message.
 */
int tool_begin_file(const struct tool *tool, const char *target, bool force, char **out_part);
/*
 * Renames the temporary file to `target`, or removes it if `done` is not STATUS_DONE. Frees `part`.
 * Returns `done`, or the status of a failed rename. Without `force`, a target that has appeared
 * since tool_begin_file is kept.
 */
int tool_end_file(const struct tool *tool, char *part, const char *target, bool force, int done);
/* Like rename(), but fails with EEXIST if `to` exists. */
int tool_rename_new(const char *from, const char *to);
/* Reports that replacing `target` needs --force, and returns the exit status. */
int tool_fail_exists(const struct tool *tool, const char *target);
/*
 * Gives a new file the owner and permissions of `path`, except for users who cannot read `source`.
 * Returns the exit status.
 */
int tool_keep_access(const struct tool *tool, int fd, const char *path, const struct stat *source);

#endif
