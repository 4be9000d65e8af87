/* SPDX-License-Identifier: Apache-2.0 */
/* safety_fixture.h: tests on real files, each in a new working directory. */
#ifndef SDB_TESTS_SAFETY_SAFETY_FIXTURE_H
#define SDB_TESTS_SAFETY_SAFETY_FIXTURE_H

#include <sys/types.h>

#include "tests/index/kv/kv_fixture.h"

#define SYSTEM_OK(call) ck_assert_msg((call) == 0, "%s failed", #call)

enum { NOBODY = 65534 };

/* A test case whose tests each start in an empty folder that every user may write to. */
TCase *safety_case(Suite *suite);

sdb_db *safety_open(const char *path, unsigned flags);
/* These use the keyspace "k". */
void safety_put(sdb_db *db, const char *key, const char *value);
void safety_expect(const char *path, const char *key, const char *value);
/* Releases the handle as a killed process would: the log stays. */
void safety_crash(sdb_db *db);
bool safety_exists(const char *path);

/* Runs `body` in a child process and asserts that it ends normally. */
void safety_in_child(void (*body)(void));
void safety_wait(pid_t child);
/* As root, becomes the user NOBODY for good. Otherwise does nothing. */
void safety_drop_privileges(void);

#endif
