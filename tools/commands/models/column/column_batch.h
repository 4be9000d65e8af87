/* SPDX-License-Identifier: Apache-2.0 */
/* column_batch.h: rows of text that .import collects, to append them to a column table at once. */
#ifndef SDB_TOOLS_COMMANDS_MODELS_COLUMN_COLUMN_BATCH_H
#define SDB_TOOLS_COMMANDS_MODELS_COLUMN_COLUMN_BATCH_H

#include <sdb/column.h>

#include "tools/common/tool_feature.h"

/* It declines a table into which a failed INSERT could keep some rows. */
extern const struct tool_batcher column_batcher;

#endif
