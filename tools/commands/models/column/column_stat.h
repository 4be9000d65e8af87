/* SPDX-License-Identifier: Apache-2.0 */
/* column_stat.h: the part of `sdb stat` that shows the encoding and size of each stored column. */
#ifndef SDB_TOOLS_COMMANDS_MODELS_COLUMN_COLUMN_STAT_H
#define SDB_TOOLS_COMMANDS_MODELS_COLUMN_COLUMN_STAT_H

#include "tools/output/render.h"

/*
 * Adds a row of two cells for each column and encoding; if `render` is NULL, prints the members of
 * a JSON array. A table that cannot be read is reported as a note, so that the rest is still shown.
 */
void column_stat_show(sdb_db *db, struct render *render);

#endif
