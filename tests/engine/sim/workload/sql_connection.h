/* SPDX-License-Identifier: Apache-2.0 */
/* sql_connection.h: runs SQL on a client's handle, and judges the errors. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_SQL_CONNECTION_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_SQL_CONNECTION_H

#include <sdb/sql.h>

#include "tests/engine/sim/workload/world.h"

enum { SQL_TEXT_MAX = 3000, SQL_PARAMS_MAX = 3 };

struct connection {
    struct client *client;
    sdb_sql *sql; /* NULL while it is closed */
};

struct statement {
    char text[SQL_TEXT_MAX];
    int64_t params[SQL_PARAMS_MAX];
    sdb_status expected_error; /* is returned without being judged */
    void (*on_row)(void *context, sdb_stmt *row);
    void *context;
};

/* The options that the seed has chosen. */
sdb_sql_options connection_options(const struct client *client);
/* Does nothing if it is open. Returns false after an error. */
bool connection_open(struct connection *connection, const sdb_sql_options *options);
void connection_close(struct connection *connection);

/* Returns SDB_OK, the expected error, or an error that the mix explains. */
sdb_status run_statement(struct connection *connection, const struct statement *statement);
sdb_status run_sql(struct connection *connection, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Runs a query that must return one integer. Returns false after an error. */
bool query_integer(struct connection *connection, int64_t *out_value, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Ends the transaction, if there is one. It closes the connection if ROLLBACK fails. */
void roll_back(struct connection *connection);

#endif
