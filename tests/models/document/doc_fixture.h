/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_fixture.h: helpers for the document tests.
 *
 * JSON in these tests has single quotes. The helpers swap them with double ones, both ways.
 */
#ifndef SDB_TESTS_MODELS_DOCUMENT_DOC_FIXTURE_H
#define SDB_TESTS_MODELS_DOCUMENT_DOC_FIXTURE_H

#include <sdb/doc.h>

#include "tests/sql/sql_fixture.h"

/* A database on a simulated disk, with the collection "c". Use them as a checked fixture. */
extern sdb_db *db;
extern sdb_sql *sql;
extern sdb_collection *c;
void doc_setup(void);
void doc_teardown(void);

/* The text with its quotes swapped, valid for the next few calls. NULL stays NULL. */
const char *json(const char *text);

/* Each returns the documents between spaces, or "error: message", valid until the next call. */
const char *find_with(sdb_collection *collection, const char *filter, sdb_doc_options options);
const char *find(sdb_collection *collection, const char *filter);
const char *aggregate(sdb_collection *collection, const char *pipeline);

sdb_status insert(sdb_collection *collection, const char *documents);
sdb_status update(sdb_collection *collection, const char *filter, const char *change,
                  unsigned flags);
sdb_collection *open_collection(sdb_sql *connection, const char *name);

/* `expected` is the whole result or, if it begins with "error: ", a part of the message. */
void expect_at(const char *actual, const char *expected, const char *what, int line);
#define EXPECT(actual, expected) expect_at((actual), (expected), #actual, __LINE__)
void must_at(sdb_status status, sdb_status expected, const char *what, int line);
#define RETURNS(call, expected) must_at((call), (expected), #call, __LINE__)
#define SUCCEEDS(call) RETURNS(call, SDB_OK)

void add_semantics_tests(TCase *cases);
void add_random_tests(TCase *cases);
void add_storage_tests(TCase *cases);

#endif
