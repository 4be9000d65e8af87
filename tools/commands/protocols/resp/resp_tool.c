/* SPDX-License-Identifier: Apache-2.0 */
/* resp_tool.c: the option of `sdb serve` that turns on the Redis protocol. */
#include "tools/common/tool_feature.h"

static const struct tool_option resp_tool_options[] = {
    {"resp", "HOST:PORT", "also serve the Redis protocol at this address",
     .commands = "serve", .setting = "resp.listen", .rank = 50},
    {0},
};

const struct tool_feature tool_feature_resp = {
    .options = resp_tool_options,
};
