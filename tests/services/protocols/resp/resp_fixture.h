/* SPDX-License-Identifier: Apache-2.0 */
/* resp_fixture.h: a server on a thread of the test, and a client that compares raw bytes. */
#ifndef SDB_TESTS_SERVICES_PROTOCOLS_RESP_RESP_FIXTURE_H
#define SDB_TESTS_SERVICES_PROTOCOLS_RESP_RESP_FIXTURE_H

#include <sdb/kv.h>
#include <sdb/server.h>

#include "tests/lib/suite.h"

#define OK(call) ck_assert_msg((call) == SDB_OK, "%s: %s", #call, sdb_errmsg())
#define TEXT(text) ((sdb_slice){(text), sizeof(text) - 1})

extern sdb_db *db;

/* Opens a database in memory and serves it. `settings` holds names and values, then NULL. */
void server_start(const char *const *settings);
/* The same for a file. */
void server_start_at(const char *path, const char *const *settings);
/* Stops the server, closes every client, and closes the database. */
void server_finish(void);

/* Returns a socket, which server_finish closes. */
int client_open(void);
void client_send(int client, const void *data, size_t size);
/* Reads one line, without its CRLF. It is valid until the next call. */
const char *client_line(int client);
/* Reads until the server closes the connection, and returns the number of bytes. */
size_t client_drain(int client);

/*
 * Sends an inline command, or nothing if `command` is NULL, and checks the reply. In `lines`, '|'
 * separates lines. A line that ends with "..." is a prefix.
 */
void expect(int client, const char *command, const char *lines);

#endif
