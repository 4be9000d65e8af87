/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_standardize.h: sdb standardize. */
#ifndef SDB_TOOLS_COMMANDS_CMD_STANDARDIZE_H
#define SDB_TOOLS_COMMANDS_CMD_STANDARDIZE_H

#include "tools/common/args.h"

#define STANDARDIZE_DETAILS                                                                        \
    "Converts TABLE with its indexes, triggers and views, or else the whole file, in one\n"        \
    "transaction. It lists each finding. An error is a row or a definition that does not fit.\n"   \
    "A change is a definition that would mean something else. With either, it converts\n"          \
    "nothing and exits with status 1. A note prevents nothing.\n"                                  \
    "On a server, run ALTER DATABASE SET DIALECT standard instead."

int cmd_standardize(struct tool *tool, const struct args *args);

#endif
