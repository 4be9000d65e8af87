/* SPDX-License-Identifier: Apache-2.0 */
/* archive_tool.h: the archive options of `sdb serve`. */
#ifndef SDB_TOOLS_COMMANDS_REPLICATION_ARCHIVE_ARCHIVE_TOOL_H
#define SDB_TOOLS_COMMANDS_REPLICATION_ARCHIVE_ARCHIVE_TOOL_H

#include "tools/common/args.h"

struct sdb_server_config;

/* The value of a setting, which `config` owns, or "" if there is no such setting. */
const char *config_text(const struct sdb_server_config *config, const char *wanted);
/* Puts --archive s3://..., --follow and --take-over into the settings. */
int archive_configure(const struct tool *tool, const struct args *args,
                      struct sdb_server_config *config);
/* Makes tool_open use the archive that the settings name, unless `path` is in a cluster. */
int archive_prepare_open(struct tool *tool, const char *path,
                         const struct sdb_server_config *config);

#endif
