/* SPDX-License-Identifier: Apache-2.0 */
/* redis_fixture.h: a Redis client for the server of server_fixture.h. */
#ifndef SDB_TESTS_SERVICES_SERVER_REDIS_FIXTURE_H
#define SDB_TESTS_SERVICES_SERVER_REDIS_FIXTURE_H

#include "tests/services/server/server_fixture.h"

/* Returns a connected socket. */
int redis_open(void);
/* Sends the commands and expects the replies. Either text may be empty. */
void redis_call(int fd, const char *commands, const char *replies);
/* Returns when the write is queued. */
void redis_submit(int fd, const char *commands);
bool has_reply(int fd);

#endif
