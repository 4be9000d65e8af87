/* SPDX-License-Identifier: Apache-2.0 */
/* balancer_tool.c: the option of `sdb serve` that turns on the load balancer. */
#include "tools/common/tool_feature.h"

static const struct tool_option balancer_tool_options[] = {
    {"balance", "ADDR=LIST", "also balance load from ADDR over these back ends",
     .commands = "serve", .setting = "balancer.proxy", .rank = 30},
    {0},
};

const struct tool_feature tool_feature_balancer = {
    .options = balancer_tool_options,
};
