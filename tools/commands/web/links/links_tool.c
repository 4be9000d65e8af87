/* SPDX-License-Identifier: Apache-2.0 */
/* links_tool.c: the option of `sdb serve` that turns on short links. */
#include "tools/common/tool_feature.h"

static const struct tool_option links_tool_options[] = {
    {"links", "HOST:PORT", "also redirect short links at this address",
     .commands = "serve", .setting = "links.listen", .rank = 70},
    {0},
};

const struct tool_feature tool_feature_links = {
    .options = links_tool_options,
};
