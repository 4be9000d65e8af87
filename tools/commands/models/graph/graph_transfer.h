/* SPDX-License-Identifier: Apache-2.0 */
/* graph_transfer.h: `sdb import` and `sdb export` for graphs. Both return the exit status. */
#ifndef SDB_TOOLS_COMMANDS_MODELS_GRAPH_GRAPH_TRANSFER_H
#define SDB_TOOLS_COMMANDS_MODELS_GRAPH_GRAPH_TRANSFER_H

#include "tools/common/args.h"

/* sdb import FILE [--graph NAME] --nodes SPEC... --edges SPEC... */
int graph_import(struct tool *tool, const struct args *args);

/* sdb export FILE TARGET [--graph NAME] */
int graph_export(struct tool *tool, const struct args *args);

static inline const char *graph_name(const struct args *args)
{
    return args_given(args, "graph") ? args_value(args, "graph") : "graph";
}

#endif
