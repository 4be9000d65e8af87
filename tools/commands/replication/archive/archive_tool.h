/* SPDX-License-Identifier: Apache-2.0 */
/* archive_tool.h: `sdb archive`, and the archive options of `sdb serve`. */
#ifndef SDB_TOOLS_COMMANDS_REPLICATION_ARCHIVE_ARCHIVE_TOOL_H
#define SDB_TOOLS_COMMANDS_REPLICATION_ARCHIVE_ARCHIVE_TOOL_H

#include "tools/common/args.h"

#define ARCHIVE_LIST_DETAILS                                                                       \
    "URL is s3://BUCKET/PREFIX; the AWS_* variables select the store. A generation is a\n"         \
    "checkpoint and the log up to the next one, and any moment in it can be restored. Times are\n" \
    "UTC. The status is 1 if log objects are missing. Contents are verified only by a restore."

struct sdb_server_config;

int cmd_archive_list(struct tool *tool, const struct args *args);

/* Puts --archive s3://..., --follow and --take-over into the settings. */
int archive_configure(const struct tool *tool, const struct args *args,
                      struct sdb_server_config *config);
/* Makes tool_open use the archive that the settings name, unless `path` is in a cluster. */
int archive_prepare_open(struct tool *tool, const char *path,
                         const struct sdb_server_config *config);

#endif
