/* SPDX-License-Identifier: Apache-2.0 */
/* notify_tool.h: `sdb notify`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_NOTIFY_NOTIFY_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_NOTIFY_NOTIFY_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define NOTIFY_DETAILS                                                                             \
    "DATABASE is a file, or the URL of a running server. 'sdb serve' delivers the messages."
#define NOTIFY_KIND_DETAILS "KIND is provider, template or user.\n" NOTIFY_DETAILS
#define NOTIFY_OPT_DETAILS "An absent CATEGORY or PROVIDER, or *, means all.\n" NOTIFY_DETAILS

int cmd_notify(struct tool *tool, const struct args *args);

#endif
