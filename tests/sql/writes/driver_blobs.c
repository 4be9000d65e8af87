/* SPDX-License-Identifier: Apache-2.0 */
/* driver_blobs.c: runs the calls of a `.blob` directive on the connection's blob handle. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/writes/write_driver.h"

enum { PIECE_BYTES_MAX = 1 << 18, LETTERS = 23 };

static const char *next_argument(char **arguments)
{
    if (!*arguments) driver_fail(".blob", "an argument is missing");
    return strsep(arguments, ":");
}

static long long next_number(char **arguments)
{
    return strtoll(next_argument(arguments), NULL, 10);
}

static int open_handle(struct connection *c, char *arguments, bool writes)
{
    const char *schema = next_argument(&arguments), *table = next_argument(&arguments);
    const char *column = next_argument(&arguments);

    return sqlite3_blob_open(c->db, schema, table, column, next_number(&arguments), writes,
                             &c->blob);
}

/* Reads a piece, or writes letters or zeros to it. */
static int transfer(sqlite3_blob *blob, const char *call, char *arguments)
{
    static unsigned char piece[PIECE_BYTES_MAX];
    const int offset = (int)next_number(&arguments), size = (int)next_number(&arguments);
    int status;

    if (size < 0 || size > PIECE_BYTES_MAX) driver_fail(".blob", "a piece is too large");
    if (strcmp(call, "read") == 0) {
        status = sqlite3_blob_read(blob, piece, size, offset);
        if (status != SQLITE_OK) return status;
        printf("result\tpiece");
        print_bytes(piece, size, false);
        putchar('\n');
        return status;
    }
    if (strcmp(call, "zero") == 0)
        memset(piece, 0, (size_t)size);
    else if (strcmp(call, "write") == 0)
        for (int i = 0; i < size; i++) piece[i] = (unsigned char)('A' + (i + size) % LETTERS);
    else
        driver_fail("unknown call of .blob", call);
    return sqlite3_blob_write(blob, piece, size, offset);
}

int blobs_close(struct connection *c)
{
    const int status = sqlite3_blob_close(c->blob);

    c->blob = NULL;
    return status;
}

static int run_call(struct connection *c, const char *call, char *arguments)
{
    if (strcmp(call, "open") == 0 || strcmp(call, "view") == 0)
        return c->blob ? SQLITE_MISUSE : open_handle(c, arguments, call[0] == 'o');
    if (!c->blob) return SQLITE_MISUSE;
    if (strcmp(call, "close") == 0) return blobs_close(c);
    if (strcmp(call, "reopen") == 0) return sqlite3_blob_reopen(c->blob, next_number(&arguments));
    return transfer(c->blob, call, arguments);
}

void blobs_run(struct connection *c, char *calls)
{
    while (calls) {
        char *arguments = strsep(&calls, " ");
        const char *call = strsep(&arguments, ":");
        const int status = run_call(c, call, arguments);

        printf("result\t%s status %d", call, status);
        if (status == SQLITE_OK && c->blob) printf(" of %d bytes", sqlite3_blob_bytes(c->blob));
        putchar('\n');
        /* SQLite cannot reopen a handle that has expired, and sdb can. */
        if (c->blob && (status == SQLITE_ABORT || (status && strcmp(call, "reopen") == 0)))
            (void)blobs_close(c);
    }
}
