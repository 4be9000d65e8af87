/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_convert.h: sdb convert. */
#ifndef SDB_TOOLS_COMMANDS_FILES_CONVERT_CMD_CONVERT_H
#define SDB_TOOLS_COMMANDS_FILES_CONVERT_CMD_CONVERT_H

#include "tools/common/args.h"

extern const char convert_details[];

int cmd_convert(struct tool *tool, const struct args *args);

#endif
