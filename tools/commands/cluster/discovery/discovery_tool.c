/* SPDX-License-Identifier: Apache-2.0 */
/* discovery_tool.c: the option of `sdb serve` that turns on DNS for service discovery. */
#include "tools/common/tool_feature.h"

static const struct tool_option discovery_tool_options[] = {
    {"dns", "HOST:PORT", "also answer DNS queries for services at this address",
     .commands = "serve", .setting = "dns.listen", .rank = 80},
    {0},
};

const struct tool_feature tool_feature_discovery = {
    .options = discovery_tool_options,
};
