/* SPDX-License-Identifier: Apache-2.0 */
/* driver_unfinished.c: the statements and blob handles that `.hold` leaves unfinished. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/writes/write_driver.h"

static struct unfinished *add_unfinished(struct connection *c)
{
    if (c->unfinished_count == UNFINISHED_MAX) driver_fail(".hold", "too many are unfinished");
    c->has_old_snapshot = true;
    c->unfinished[c->unfinished_count] = (struct unfinished){0};
    return &c->unfinished[c->unfinished_count++];
}

void unfinished_start_query(struct connection *c, const char *sql)
{
    struct unfinished *u = add_unfinished(c);
    int status = sqlite3_prepare_v2(c->db, sql, -1, &u->stmt, NULL);

    if (status == SQLITE_OK) status = sqlite3_step(u->stmt);
    printf("result\tstatus %d\n", status);
}

void unfinished_open_blob(struct connection *c, char *place)
{
    const char *schema = strsep(&place, " "), *table = strsep(&place, " ");
    const char *column = strsep(&place, " ");

    if (!place) driver_fail(".hold-blob", "an argument is missing");
    printf("result\tstatus %d\n", sqlite3_blob_open(c->db, schema, table, column,
                                                    strtoll(place, NULL, 10), 0,
                                                    &add_unfinished(c)->blob));
}

void unfinished_end(struct connection *c, bool ends_all)
{
    while (c->unfinished_count) {
        sqlite3_finalize(c->unfinished[0].stmt);
        sqlite3_blob_close(c->unfinished[0].blob);
        memmove(c->unfinished, c->unfinished + 1, --c->unfinished_count * sizeof *c->unfinished);
        if (!ends_all) return;
    }
}
