/* SPDX-License-Identifier: Apache-2.0 */
/*
 * insert_frame.c: makes a table from an Arrow stream, as the bindings do for a data frame.
 *
 *     insert_frame SOURCE QUERY TARGET TABLE
 */
#include <sdb/arrow.h>
#include <sdb/sdb.h>
#include <stdio.h>
#include <stdlib.h>

static void check(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "%s\n", sdb_errmsg());
    exit(1);
}

int main(int argc, char **argv)
{
    struct ArrowArrayStream frame;
    sdb_db *source_db, *target_db;
    sdb_sql *source, *target;
    sdb_stmt *query;

    if (argc != 5) return 2;
    check(sdb_open(argv[1], NULL, &source_db));
    check(sdb_open(argv[3], NULL, &target_db));
    check(sdb_sql_open(source_db, NULL, &source));
    check(sdb_sql_open(target_db, NULL, &target));
    check(sdb_stmt_prepare(source, argv[2], SDB_SQL_WHOLE, &query, NULL));
    check(sdb_stmt_arrow(query, 0, &frame));
    check(sdb_arrow_insert(target, argv[4], &frame, SDB_ARROW_CREATE, NULL));
    frame.release(&frame);
    sdb_stmt_free(query);
    sdb_sql_close(source);
    sdb_sql_close(target);
    check(sdb_close(source_db));
    check(sdb_close(target_db));
    return 0;
}
