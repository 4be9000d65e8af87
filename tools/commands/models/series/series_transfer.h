/* SPDX-License-Identifier: Apache-2.0 */
/* series_transfer.h: `sdb import` and `sdb export` of InfluxDB's line protocol. */
#ifndef SDB_TOOLS_COMMANDS_MODELS_SERIES_SERIES_TRANSFER_H
#define SDB_TOOLS_COMMANDS_MODELS_SERIES_SERIES_TRANSFER_H

#include "tools/common/args.h"

/* Do the options, or the name of the last operand, select line protocol? */
bool series_is_selected(const struct args *args);
int series_import(struct tool *tool, const struct args *args);
int series_export(struct tool *tool, const struct args *args);

/* Reads --precision as nanoseconds, or 0 if it is not given. */
int series_precision(const struct tool *tool, const struct args *args, int64_t *out_ns);
/* Fails if an option outside `accepted` is given, other than those for opening the database. */
int series_refuse_options(const struct tool *tool, const struct args *args, option_set accepted);

#endif
