/* SPDX-License-Identifier: Apache-2.0 */
/* parser_main.c: sdb-parser, the child process of services/core/parser_process.h. */
#include <sdb/server.h>
#include <stdio.h>
#include <unistd.h>

int main(void)
{
    const sdb_status status = sdb_server_run_parser();

    if (status != SDB_OK) (void)fprintf(stderr, "sdb-parser: %s\n", sdb_errmsg());
    _exit(status != SDB_OK); /* exit handlers could not write files or start threads */
}
