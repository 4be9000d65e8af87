/* SPDX-License-Identifier: Apache-2.0 */
/* parser_main.c: sdb-parser, the child process of services/core/parser_process.h. */
#include <malloc.h>
#include <sdb/server.h>
#include <stdio.h>
#include <unistd.h>

/* By default, glibc returns memory after each input, and the next one faults it in again. */
static void keep_freed_memory(void)
{
#ifdef M_TRIM_THRESHOLD
    enum { KEPT_BYTES = 16 << 20 };

    (void)mallopt(M_MMAP_THRESHOLD, KEPT_BYTES);
    (void)mallopt(M_TOP_PAD, KEPT_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, 2 * KEPT_BYTES);
#endif
}

int main(void)
{
    sdb_status status;

    keep_freed_memory();
    status = sdb_server_run_parser();
    if (status != SDB_OK) (void)fprintf(stderr, "sdb-parser: %s\n", sdb_errmsg());
    _exit(status != SDB_OK); /* exit handlers could not write files or start threads */
}
