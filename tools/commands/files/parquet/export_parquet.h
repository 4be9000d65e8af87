/* SPDX-License-Identifier: Apache-2.0 */
/* export_parquet.h: `sdb export --table` and `--query` to a Parquet file. */
#ifndef SDB_TOOLS_COMMANDS_FILES_PARQUET_EXPORT_PARQUET_H
#define SDB_TOOLS_COMMANDS_FILES_PARQUET_EXPORT_PARQUET_H

#include "tools/common/args.h"

/* `table` is NULL for --query. Prints its own messages, and returns the exit status. */
int export_parquet(struct tool *tool, sdb_db *db, const struct args *args, const char *table,
                   const char *path);

#endif
