/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_tool.c: the option of `sdb serve` that turns on the API gateway. */
#include "tools/common/tool_feature.h"

static const struct tool_option gateway_tool_options[] = {
    {"gateway", "HOST:PORT", "also run an API gateway at this address",
     .commands = "serve", .setting = "gateway.listen", .rank = 20},
    {0},
};

const struct tool_feature tool_feature_gateway = {
    .options = gateway_tool_options,
};
