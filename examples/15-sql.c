/* SPDX-License-Identifier: Apache-2.0 */
/*
 * 15-sql.c: tables and plain keys in one transaction; what breaks a rule changes neither.
 *
 *     cc 15-sql.c $(pkg-config --cflags --libs sdb) -o sql && ./sql
 *
 * Prints
 *
 *     ann has 70
 *     bob has 80
 *     the next one: constraint failed
 *     2 accounts, and the journal says 1
 */
#include <stdio.h>
#include <stdlib.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static int show(void *context, sdb_stmt *row)
{
    sdb_slice name = sdb_stmt_text(row, 0);

    (void)context;
    printf("%.*s has %lld\n", (int)name.size, (const char *)name.data,
           (long long)sdb_stmt_int(row, 1));
    return 0;
}

/* Moves money, and notes how often that was done. */
static sdb_status pay(sdb_sql *sql, sdb_keyspace *journal, int64_t amount)
{
    static const char text[] = "UPDATE accounts SET money = money + ? * "
                               "CASE name WHEN 'ann' THEN -1 ELSE 1 END";
    const int64_t one = 1;
    sdb_stmt *stmt;
    sdb_status status;

    must(sdb_sql_exec(sql, "BEGIN", NULL, NULL));
    must(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    must(sdb_stmt_bind_int(stmt, 1, amount));
    must(sdb_merge(sdb_sql_txn(sql), journal, SDB_MERGE_ADD, (sdb_slice){"paid", 4},
                   (sdb_slice){&one, sizeof one}));
    status = sdb_stmt_step(stmt);
    sdb_stmt_free(stmt);
    must(sdb_sql_exec(sql, status == SDB_END ? "COMMIT" : "ROLLBACK", NULL, NULL));
    return status == SDB_END ? SDB_OK : status;
}

static int count(void *context, sdb_stmt *row)
{
    *(int *)context = (int)sdb_stmt_int(row, 0);
    return 0;
}

int main(void)
{
    sdb_keyspace *journal;
    int64_t paid = 0;
    int accounts = 0;
    size_t size;
    sdb_sql *sql;
    sdb_db *db;

    must(sdb_open(":memory:", NULL, &db));
    must(sdb_keyspace_open(db, "journal", 0, &journal));
    must(sdb_sql_open(db, NULL, &sql));
    must(sdb_sql_exec(sql, "CREATE TABLE accounts(name TEXT PRIMARY KEY, "
                           "money INT CHECK(money >= 0));"
                           "INSERT INTO accounts VALUES('ann', 100), ('bob', 50)", NULL, NULL));
    must(pay(sql, journal, 30));
    must(sdb_sql_exec(sql, "SELECT * FROM accounts ORDER BY name", show, NULL));
    printf("the next one: %s\n", sdb_status_text(pay(sql, journal, 1000)));

    must(sdb_sql_exec(sql, "SELECT count(*) FROM accounts", count, &accounts));
    must(sdb_get_copy(journal, (sdb_slice){"paid", 4}, &paid, sizeof paid, &size));
    printf("%d accounts, and the journal says %d\n", accounts, (int)paid);
    sdb_sql_close(sql);
    must(sdb_close(db));
    return 0;
}
