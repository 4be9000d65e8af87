/* SPDX-License-Identifier: Apache-2.0 */
/* source_input.h: how a plan records the files that it reads, for copy_sources.h. */
#ifndef SDB_SQL_API_SOURCE_INPUT_H
#define SDB_SQL_API_SOURCE_INPUT_H

#include "sql-lite-frontend/exec/stmt_state.h"

/* An input that names a file or a pattern. Its `has_changed` is sdb__source_never_changes. */
struct source_input {
    struct plan_input input;
    const char *path;
};

/* Returns false, because the stamp of the file is another input. */
bool sdb__source_never_changes(const struct plan_input *input);

#endif
