/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory_copy.h: the copy of a pipe or a workbook that is imported into an encrypted database. It
 * is plain text, so it is a file in memory instead of one in $TMPDIR.
 */
#ifndef SDB_ENGINE_FORMATS_TABULAR_MEMORY_COPY_H
#define SDB_ENGINE_FORMATS_TABULAR_MEMORY_COPY_H

#include <stdbool.h>
#include <string.h>

#include "engine/platform/os.h"

#define MEMORY_COPY_FOLDER ":memory:" /* as `temp_folder` in sdb_import_options */
#define MEMORY_COPY_TOO_LARGE                                                                      \
    "a pipe or workbook is buffered in memory for an encrypted database, up to 1 GiB; import it "  \
    "in parts, or from a text file"

enum { MEMORY_COPY_MAX_BYTES = 1 << 30 };

static inline bool memory_copy_is_wanted(const char *temp_folder)
{
    return temp_folder && strcmp(temp_folder, MEMORY_COPY_FOLDER) == 0;
}

/* Returns a descriptor, or -1 with errno set. */
static inline int memory_copy_create(void)
{
    return sdb__os_memory_file("sdb-import");
}

#endif
