/* SPDX-License-Identifier: Apache-2.0 */
/*
 * target.h: the file that an export writes.
 *
 * A regular file is written under a temporary name and renamed when it is complete. "-" is standard
 * output. A device or pipe is written in place. An s3:// object appears when it is complete. Each
 * function prints its own error message and returns the exit status.
 */
#ifndef SDB_TOOLS_TARGET_H
#define SDB_TOOLS_TARGET_H

#include <sdb/s3.h>
#include <sdb/sql.h>

#include "tools/common/bytebuf.h"
#include "tools/common/tool.h"

struct target {
    const struct tool *tool;
    const char *name;
    FILE *file; /* NULL unless it is open */
    sdb_s3_writer *object; /* instead of the file */
    char *part; /* the temporary name, or NULL */
    bool force;
};

/* An existing regular file or object is replaced only with `force`. */
int target_open(struct target *target, const struct tool *tool, const char *name, bool force);
/* The same for the rows of a query, so that the file is as private as the files that it reads. */
int target_open_for(struct target *target, const struct tool *tool, const char *name, bool force,
                    const sdb_stmt *query);
/* On a terminal, control characters are escaped. */
int target_write(struct target *target, const void *data, size_t size);
/* Writes `text` and empties it. Fails if the buffer ran out of memory. */
int target_flush(struct target *target, struct bytebuf *text);
/* Reports errno as a failed write. */
int target_fail(const struct target *target);
/* Syncs and renames the file if `done` is STATUS_DONE, and removes it otherwise. */
int target_close(struct target *target, int done);

#endif
