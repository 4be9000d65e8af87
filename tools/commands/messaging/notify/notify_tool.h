/* SPDX-License-Identifier: Apache-2.0 */
/* notify_tool.h: `sdb notify`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_NOTIFY_NOTIFY_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_NOTIFY_NOTIFY_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define NOTIFY_DETAILS                                                                             \
    "DATABASE is a file, or the URL of a running server. 'sdb serve' delivers the messages."
#define NOTIFY_KIND_DETAILS "KIND is provider, template or user.\n" NOTIFY_DETAILS
#define NOTIFY_OPT_DETAILS "An absent CATEGORY or PROVIDER, or *, means all.\n" NOTIFY_DETAILS

/* The rows of the command table. */
#define NOTIFY_COMMANDS                                                                            \
    {"notify put", "DATABASE KIND NAME FILE", "Define a provider, template or user",               \
     "FILE, or - for standard input, has the definition in JSON.\n" NOTIFY_KIND_DETAILS,           \
     ACCEPT_CLIENT, 4, 4, cmd_notify},                                                             \
    {"notify show", "DATABASE KIND [NAME]", "Print definitions as JSON, without their secrets",    \
     "KIND is provider, template, user or message.\n" NOTIFY_DETAILS,                              \
     ACCEPT_CLIENT | ACCEPT(JSON), 2, 3, cmd_notify},                                              \
    {"notify remove", "DATABASE KIND NAME", "Remove a provider, template or user",                 \
     NOTIFY_KIND_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_notify},                                        \
    {"notify send", "DATABASE USER TEMPLATE [DATA [OPTIONS]]",                                     \
     "Queue a notification and print its id",                                                      \
     "DATA and OPTIONS are JSON objects. The options are priority, delay_ms, ttl_ms and\n"         \
     "dedupe_key.\n" NOTIFY_DETAILS, ACCEPT_CLIENT | ACCEPT(JSON), 3, 5, cmd_notify},              \
    {"notify list", "DATABASE [STATE [USER]]", "List messages and their states, from the newest",  \
     "The STATE dead lists the dead letters, and '' lists all.\n" NOTIFY_DETAILS,                  \
     ACCEPT_CLIENT | ACCEPT(JSON) | ACCEPT(LIMIT), 1, 3, cmd_notify},                              \
    {"notify retry", "DATABASE MESSAGE", "Queue a dead letter again", NOTIFY_DETAILS,              \
     ACCEPT_CLIENT, 2, 2, cmd_notify},                                                             \
    {"notify cancel", "DATABASE MESSAGE", "Cancel a queued message", NOTIFY_DETAILS,               \
     ACCEPT_CLIENT, 2, 2, cmd_notify},                                                             \
    {"notify opt-out", "DATABASE USER [CATEGORY [PROVIDER]]", "Add an opt-out for a user",         \
     NOTIFY_OPT_DETAILS, ACCEPT_CLIENT, 2, 4, cmd_notify},                                         \
    {"notify opt-in", "DATABASE USER [CATEGORY [PROVIDER]]", "Remove an opt-out",                  \
     NOTIFY_OPT_DETAILS, ACCEPT_CLIENT, 2, 4, cmd_notify}

int cmd_notify(struct tool *tool, const struct args *args);

#endif
