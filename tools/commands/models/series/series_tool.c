/* SPDX-License-Identifier: Apache-2.0 */
/* series_tool.c: what series tables add to import and export. */
#include "tools/commands/models/series/series_transfer.h"
#include "tools/common/tool_feature.h"

static const struct tool_option series_tool_options[] = {
    {"precision", "UNIT", "of line protocol's timestamps: ns, us, ms or s",
     .commands = "import,export", .rank = 30},
    {"skip-strings", NULL, "leave out line protocol's string fields",
     .commands = "import", .rank = 30},
    {0},
};

const struct tool_feature tool_feature_series = {
    .options = series_tool_options,
    .importer = {series_import, NULL, series_is_selected},
    .exporter = {series_export, NULL, series_is_selected},
};
