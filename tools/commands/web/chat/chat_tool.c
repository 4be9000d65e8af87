/* SPDX-License-Identifier: Apache-2.0 */
/* chat_tool.c: the option of `sdb serve` that turns on chat. */
#include "tools/common/tool_feature.h"

static const struct tool_option chat_tool_options[] = {
    {"chat", NULL, "also serve chat, with its web client at /chat",
     .commands = "serve", .setting = "chat", .rank = 40},
    {0},
};

const struct tool_feature tool_feature_chat = {
    .options = chat_tool_options,
};
