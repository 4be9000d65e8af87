/* SPDX-License-Identifier: Apache-2.0 */
/* drift_fixture.c: see drift_fixture.h. */
#include "tests/sql/drift/drift_fixture.h"

#include <math.h>
#include <stdio.h>
#include <sdb/hook.h>
#include <sdb/kinds.h>

enum build drift_build;
unsigned drift_warnings;
uint64_t drift_random_state;

__attribute__((visibility("default"))) double cos(double x)
{
    const double exact = (double)cosl(x);
    uint64_t bits;

    memcpy(&bits, &exact, sizeof bits);
    switch (drift_build) {
    case BUILD_BIT_ABOVE: return nextafter(exact, 2);
    case BUILD_SOME_BELOW: return bits & 1 ? nextafter(exact, -2) : exact;
    case BUILD_NEGATED: return -exact;
    default: return exact;
    }
}

void delete_records(sdb_db *db, sdb_keyspace *keyspace, const char *prefix)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_del_range(txn, keyspace, &(sdb_range){.prefix = {prefix, strlen(prefix)}}));
    OK(sdb_txn_commit(txn));
}

void count_drift_warning(void *context, const char *message)
{
    (void)context;
    ck_assert_ptr_nonnull(strstr(message, "has drifted"));
    drift_warnings++;
}

struct findings {
    int drifted, damaged;
};

static bool tells_of_drift(const char *message)
{
    return strstr(message, "has drifted") || strstr(message, "has changed its results");
}

static void count_problem(void *context, const char *message)
{
    struct findings *found = context;

    *(tells_of_drift(message) ? &found->drifted : &found->damaged) += 1;
}

static void refuse_omission(void *context, const char *message)
{
    (void)context;
    ck_abort_msg("%s", message);
}

int check_for_drift(sdb_sql *connection)
{
    struct findings found = {0};
    const sdb_status status = sdb_kinds_check(connection, count_problem, refuse_omission, &found);

    ck_assert_int_eq(status, found.drifted || found.damaged ? SDB_CORRUPT : SDB_OK);
    return found.damaged ? -1 : found.drifted;
}

void require_no_damage(sdb_sql *connection, const char *pragma)
{
    sdb_stmt *lines;

    OK(sdb_stmt_prepare(connection, pragma, SDB_SQL_WHOLE, &lines, NULL));
    OK(sdb_stmt_step(lines));
    do {
        const sdb_slice text = sdb_stmt_text(lines, 0);
        char line[400];

        (void)snprintf(line, sizeof line, "%.*s", (int)text.size, (const char *)text.data);
        ck_assert_msg(strcmp(line, "ok") == 0 || tells_of_drift(line), "%s", line);
    } while (sdb_stmt_step(lines) == SDB_OK);
    sdb_stmt_free(lines);
}

unsigned drift_below(size_t limit)
{
    drift_random_state = drift_random_state * UINT64_C(6364136223846793005) + 1;
    return (unsigned)((drift_random_state >> 33) % limit);
}

void write_pattern(sdb_sql *connection, const char *pattern)
{
    char text[400], *out = text;

    for (; *pattern; pattern++)
        *out++ = (char)(*pattern == '#' ? '0' + (int)drift_below(10) : *pattern);
    *out = '\0';
    const sdb_status status = sdb_sql_exec(connection, text, NULL, NULL);

    ck_assert_msg(status == SDB_OK || status == SDB_CONSTRAINT, "%s: %s", text, sdb_errmsg());
}
