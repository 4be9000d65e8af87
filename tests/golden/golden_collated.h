/* SPDX-License-Identifier: Apache-2.0 */
/* golden_collated.h: what makes collated1.sdb: labelled keys, NOCASE with a NUL, a large row. */
#ifndef SDB_TESTS_GOLDEN_GOLDEN_COLLATED_H
#define SDB_TESTS_GOLDEN_GOLDEN_COLLATED_H

#include <sdb/function.h>

static const char golden_collated[] __attribute__((unused)) =
    "CREATE TABLE w(k PRIMARY KEY COLLATE last, n COLLATE NOCASE) WITHOUT ROWID;"
    "CREATE INDEX i ON w(n, k DESC); CREATE TABLE large(data, after);"
    "INSERT INTO w VALUES('az', char(65, 0, 98)), ('ca', char(97, 0, 99)), ('bm', 'x');"
    "INSERT INTO large VALUES(CAST(printf('%.17000c', 'x') AS BLOB), 7)";

/* What makes chunks1.sdb. */
static const char golden_chunks[] __attribute__((unused)) =
    "CREATE TABLE c(t, n, b); CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID;"
    "INSERT INTO c VALUES(printf('%.17000c', 't') || 'end', 7, zeroblob(4096));"
    "INSERT INTO w VALUES('key', printf('%.5000c', 'w'))";

static inline sdb_status golden_last_byte(sdb_call *call)
{
    const sdb_slice text = sdb_arg_text(call, 0);

    sdb_give_blob(call, (const char *)text.data + text.size - 1, 1);
    return SDB_OK;
}

/* Orders texts, which must not be empty, by their last byte. */
static inline sdb_status golden_define_collation(sdb_sql *sql)
{
    return sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "collate last",
                                               .args = 1, .flags = SDB_FUNCTION_PURE,
                                               .each = golden_last_byte});
}

#endif
