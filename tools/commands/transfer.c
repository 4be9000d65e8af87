/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transfer.c: `sdb import` and `sdb export` choose the data model and the format here.
 *
 * Each model has its own entry point, which opens and closes the database.
 */
#include "tools/commands/commands.h"
#include "tools/commands/dump_options.h"
#include "tools/common/keys.h"
#include "tools/common/tool_feature.h"

static const struct tool_transfer *find_transfer(const struct args *args, bool is_import)
{
    const struct tool_transfer *by_format = NULL;

    for (const struct tool_feature *const *each = tool_features; *each; each++) {
        const struct tool_transfer *transfer = is_import ? &(*each)->importer : &(*each)->exporter;

        if (transfer->options && args_any(args, transfer->options)) return transfer;
        if (transfer->is_selected && transfer->is_selected(args)) by_format = transfer;
    }
    return by_format;
}

int transfer_with_server(struct tool *tool, const struct args *args)
{
    EACH_TOOL_WITH(feature, transfer_remotely) return (*feature)->transfer_remotely(tool, args);
    return features_require(tool, "url:", "http", "a server");
}

static int run_transfer(struct tool *tool, const struct args *args, bool is_import)
{
    const struct tool_transfer *transfer = find_transfer(args, is_import);

    if (features_require_transfer(tool, args, args->operand[args->count - 1].text))
        return STATUS_FAILED;
    if ((transfer || args_any(args, "table,query")) && dump_options_check(tool, args, FORMAT_NONE))
        return STATUS_MISUSED;
    if (!is_import && !transfer && args_has(args, OPTION_KEEP_GOING))
        return tool_misuse(tool, "--keep-going applies only to graphml and line protocol");
    if (tool_is_url(args->operand[0].text)) return transfer_with_server(tool, args);
    if (transfer) return transfer->run(tool, args);
    return is_import ? cmd_import(tool, args) : cmd_export(tool, args);
}

int cmd_import_any(struct tool *tool, const struct args *args)
{
    tool->copied_from = args->operand[args->count - 1].text;
    return run_transfer(tool, args, true);
}

int cmd_export_any(struct tool *tool, const struct args *args)
{
    const int done = run_transfer(tool, args, false);

    if (!done && !tool_is_url(args->operand[0].text)) keys_note_plain_export(tool);
    return done;
}
