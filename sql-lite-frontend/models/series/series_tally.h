/* SPDX-License-Identifier: Apache-2.0 */
/* series_tally.h: finds out how many of the rows of an import a series table has stored. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_TALLY_H
#define SDB_SQL_MODELS_SERIES_SERIES_TALLY_H

#include "sql-lite-frontend/method/import_hooks.h"

extern const struct import_hooks sdb__series_import_hooks;

#endif
