/* SPDX-License-Identifier: Apache-2.0 */
/* online_backup.c: `online_backup FROM TO` copies a database with sqlite3_backup. */
#include <stdio.h>

#include "sql-lite-frontend/sqlite3/abi.h"

int main(int argc, char **argv)
{
    sqlite3 *from = NULL, *to = NULL;
    sqlite3_backup *backup;
    int code;

    if (argc != 3 || sqlite3_open(argv[1], &from) || sqlite3_open(argv[2], &to)) return 2;
    backup = sqlite3_backup_init(to, "main", from, "main");
    while ((code = sqlite3_backup_step(backup, 1)) == SQLITE_OK) continue;
    if (sqlite3_backup_finish(backup)) (void)fprintf(stderr, "%s\n", sqlite3_errmsg(to));
    return sqlite3_close(from) || sqlite3_close(to) || code != SQLITE_DONE;
}
