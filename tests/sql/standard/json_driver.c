/* SPDX-License-Identifier: Apache-2.0 */
/* json_driver.c: see json_driver.h. */
#include "tests/sql/standard/json_driver.h"

#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void driver_fail(const char *what)
{
    (void)fprintf(stderr, "driver: %s: %s\n", what, sdb_errmsg());
    exit(2);
}

void driver_print_string(const char *text, size_t size)
{
    putchar('"');
    for (size_t i = 0; i < size; i++) {
        unsigned char byte = (unsigned char)text[i];

        if (byte < ' ' || byte == '"' || byte == '\\')
            printf("\\u%04x", byte);
        else
            putchar(byte);
    }
    putchar('"');
}

void driver_print_value(sdb_stmt *stmt, unsigned column)
{
    sdb_slice bytes;
    double real;

    switch (sdb_stmt_type(stmt, column)) {
    case SDB_NULL: printf("null"); break;
    case SDB_INTEGER: printf("%lld", (long long)sdb_stmt_int(stmt, column)); break;
    case SDB_REAL:
        real = sdb_stmt_real(stmt, column);
        if (isinf(real))
            printf("%s9e999", real < 0 ? "-" : "");
        else
            printf("%.16e", real);
        break;
    case SDB_TEXT:
        bytes = sdb_stmt_text(stmt, column);
        driver_print_string(bytes.data, bytes.size);
        break;
    case SDB_BLOB:
        bytes = sdb_stmt_text(stmt, column);
        printf("[\"");
        for (size_t i = 0; i < bytes.size; i++) printf("%02x", ((const uint8_t *)bytes.data)[i]);
        printf("\"]");
        break;
    }
}

sdb_status driver_bind(sdb_stmt *stmt, unsigned number, char *value)
{
    const char *type = strsep(&value, "=");
    size_t size;

    if (!value) driver_fail("a parameter has no value");
    if (strcmp(type, "NULL") == 0) return sdb_stmt_bind_null(stmt, number);
    if (strcmp(type, "BIGINT") == 0)
        return sdb_stmt_bind_int(stmt, number, strtoll(value, NULL, 10));
    if (strcmp(type, "DOUBLE") == 0) return sdb_stmt_bind_real(stmt, number, strtod(value, NULL));
    if (strcmp(type, "TEXT") == 0) return sdb_stmt_bind_text(stmt, number, value, strlen(value));
    if (strcmp(type, "BLOB") != 0)
        return sdb_stmt_bind_typed(stmt, number, type, value, SDB_SQL_WHOLE);
    size = strlen(value) / 2;
    for (size_t i = 0; i < size; i++)
        value[i] = (char)strtol((char[]){value[2 * i], value[2 * i + 1], 0}, NULL, 16);
    return sdb_stmt_bind_blob(stmt, number, value, size);
}
