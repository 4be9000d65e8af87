/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transfer.c: `sdb import` and `sdb export` choose the data model and the format here.
 *
 * Each model has its own entry point, which opens and closes the database.
 */
#include <string.h>

#include "tools/commands/commands.h"
#include "tools/commands/models/document/cmd_doc.h"
#include "tools/commands/models/graph/graph_transfer.h"
#include "tools/commands/models/series/series_transfer.h"

const char *transfer_format(const struct args *args, const char *path)
{
    const char *dot = strrchr(path, '.');

    if (args_has(args, OPTION_FORMAT)) return args_text(args, OPTION_FORMAT);
    return dot && !strchr(dot, '/') ? dot + 1 : "";
}

int cmd_import_any(struct tool *tool, const struct args *args)
{
    if (args_has(args, OPTION_COLLECTION)) return cmd_doc_import(tool, args);
    if (args_has(args, OPTION_GRAPH) || args_has(args, OPTION_NODES) ||
        args_has(args, OPTION_EDGES))
        return graph_import(tool, args);
    if (series_is_selected(args)) return series_import(tool, args);
    return cmd_import(tool, args);
}

int cmd_export_any(struct tool *tool, const struct args *args)
{
    if (args_has(args, OPTION_COLLECTION)) return cmd_doc_export(tool, args);
    if (graph_is_export(args, transfer_format(args, args->operand[args->count - 1].text)))
        return graph_export(tool, args, transfer_format(args, args->operand[1].text));
    if (series_is_selected(args)) return series_export(tool, args);
    return cmd_export(tool, args);
}
