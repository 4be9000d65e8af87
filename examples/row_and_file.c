/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_and_file.c: stores an order and its invoice in one commit, and rolls back another pair.
 *
 *     cc row_and_file.c $(pkg-config --cflags --libs sdb) -o row_and_file && ./row_and_file
 *
 * Prints
 *
 *     1.txt, 12 bytes: 1 book: 9.50
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/objects.h>
#include <sdb/sql.h>

static void check(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "%s\n", sdb_errmsg());
    exit(1);
}

static void attach(sdb_db *db, sdb_sql *sql, const char *key, const char *text)
{
    const sdb_object_name name = {.bucket = "invoices", .key = key};
    sdb_object_writer *writer;

    check(sdb_object_writer_open(db, SDB_STORAGE_DATABASE, &writer));
    check(sdb_object_write(writer, text, strlen(text))); /* as often as needed */
    check(sdb_object_writer_commit(writer, sdb_sql_txn(sql), &name, NULL, NULL));
    sdb_object_writer_close(writer);
}

static sdb_status print_invoice(void *db, const sdb_object *entry)
{
    const sdb_object_name name = {.bucket = "invoices", .key = entry->key};
    sdb_object_reader *reader;
    sdb_slice block;

    check(sdb_object_open(db, NULL, &name, 0, &reader));
    printf("%s, %llu bytes: ", entry->key, (unsigned long long)entry->size);
    for (uint64_t offset = 0; offset < entry->size; offset += block.size) {
        check(sdb_object_read(reader, offset, &block));
        (void)fwrite(block.data, 1, block.size, stdout);
    }
    printf("\n");
    sdb_object_close(reader);
    return SDB_OK;
}

int main(void)
{
    sdb_sql *sql;
    sdb_db *db;

    check(sdb_open(":memory:", NULL, &db));
    check(sdb_sql_open(db, NULL, &sql));
    check(sdb_sql_exec(sql, "CREATE TABLE orders(item, invoice)", NULL, NULL));
    check(sdb_bucket_create(db, NULL, "invoices", SDB_STORAGE_DATABASE));

    check(sdb_sql_exec(sql, "BEGIN; INSERT INTO orders VALUES ('book', '1.txt')", NULL, NULL));
    attach(db, sql, "1.txt", "1 book: 9.50");
    check(sdb_sql_exec(sql, "COMMIT", NULL, NULL));

    check(sdb_sql_exec(sql, "BEGIN; INSERT INTO orders VALUES ('piano', '2.txt')", NULL, NULL));
    attach(db, sql, "2.txt", "1 piano: 4200.00");
    check(sdb_sql_exec(sql, "ROLLBACK", NULL, NULL));

    check(sdb_object_list(db, NULL, "invoices", NULL, print_invoice, db));
    sdb_sql_close(sql);
    check(sdb_close(db));
    return 0;
}
