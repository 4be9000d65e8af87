/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_fixture.h: databases in a temporary folder, on one bucket in memory.
 *
 * The workload is a sequence of numbered steps. Step n is one commit that puts key n, with a value
 * that depends on n, and stores n under "last". So a database shows which prefix it has.
 */
#ifndef SDB_TESTS_SERVICES_REPLICATION_ARCHIVE_ARCHIVE_FIXTURE_H
#define SDB_TESTS_SERVICES_REPLICATION_ARCHIVE_ARCHIVE_FIXTURE_H

#include <sdb/archive.h>
#include <sdb/kv.h>

#include "tests/services/replication/archive/memory_store.h"
#include "tests/lib/suite.h"

enum { PATIENCE_MS = 60000 };

#define EXPECT(call, expected, text)                                                               \
    do {                                                                                           \
        const sdb_status got_ = (call);                                                            \
        ck_assert_msg(got_ == (expected) && strstr(sdb_errmsg(), text), "%s: %s: %s", #call,       \
                      sdb_status_name(got_), sdb_errmsg());                                        \
    } while (0)
#define MUST(call) EXPECT(call, SDB_OK, "")

/* A machine: a file, and its own connection to the bucket. */
struct machine {
    char path[256];
    struct memory_client client;
    sdb_options options;
    sdb_archive_options archive;
    sdb_db *db;
};

extern struct memory_bucket test_bucket;

/* Adds a case whose tests begin with an empty folder and an empty bucket. */
TCase *archive_case(Suite *suite, const char *name);

void machine_init(struct machine *host, const char *name);
sdb_status machine_open(struct machine *host, sdb_archive_mode mode);
void machine_start(struct machine *host, const char *name, sdb_archive_mode mode);
sdb_status machine_close(struct machine *host);
/* Ends the handle as a crash would: nothing more is shipped, and the log stays behind. */
void machine_crash(struct machine *host);
sdb_archive_status machine_status(const struct machine *host);
/* Polls until the status satisfies `is_reached`. */
sdb_archive_status machine_await(const struct machine *host,
                              bool (*is_reached)(const sdb_archive_status *status));
bool is_failing(const sdb_archive_status *status);
bool is_fenced(const sdb_archive_status *status);

/* Commits the next step, whose value has `size` bytes that do not compress. */
sdb_status try_step(sdb_db *db, size_t size);
void add_steps(sdb_db *db, unsigned count, size_t size);
/* The same, with one log object for each step. */
void ship_steps(struct machine *host, unsigned count);
/* Verifies that the database has exactly the steps from 1 to some n, and returns n. */
unsigned steps_in(sdb_db *db);

/* Restores to the host's path. `options` may be NULL. */
sdb_status machine_restore(struct machine *host, const sdb_restore_options *options);
/* Restores to a temporary file, and returns its steps. */
unsigned restored_steps(const sdb_restore_options *options);
/* The files in the folder whose names begin with `prefix`. */
unsigned count_files(const char *prefix);

void add_writer_tests(Suite *suite);
void add_restore_tests(Suite *suite);
void add_replica_tests(Suite *suite);
void add_standby_tests(Suite *suite);
void add_encryption_tests(Suite *suite);

#endif
