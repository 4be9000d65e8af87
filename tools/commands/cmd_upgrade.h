/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_upgrade.h: sdb upgrade. */
#ifndef SDB_TOOLS_COMMANDS_CMD_UPGRADE_H
#define SDB_TOOLS_COMMANDS_CMD_UPGRADE_H

#include "tools/common/args.h"

#define UPGRADE_DETAILS                                                                            \
    "Without this, the first SQL statement of a writer migrates the file of an earlier release.\n" \
    "The command rewrites old TIMESTAMP and NOCASE keys, and recomputes the indexes, views\n"      \
    "and generated columns that may be outdated. It lists each such table. Earlier releases\n"     \
    "may then refuse the file. If rows have keys that are now equal, it keeps them, migrates\n"    \
    "the rest, and exits with status 1. On a server or a cluster, run REINDEX instead."

int cmd_upgrade(struct tool *tool, const struct args *args);

#endif
