/* SPDX-License-Identifier: Apache-2.0 */
/* Linked into each C benchmark: every new connection runs the SQL in BENCH_PRAGMAS, if that is
 * set. This tunes SQLite without a change to the program. */
#include <sqlite3.h>
#include <stdlib.h>

static const char *pragmas;

static int tune(sqlite3 *db, char **out_message, const sqlite3_api_routines *api)
{
    (void)api;
    return sqlite3_exec(db, pragmas, NULL, NULL, out_message);
}

__attribute__((constructor)) static void register_tuning(void)
{
    pragmas = getenv("BENCH_PRAGMAS");
    if (pragmas && *pragmas && sqlite3_auto_extension((void (*)(void))tune) != SQLITE_OK)
        abort();
}
