/* SPDX-License-Identifier: Apache-2.0 */
/* net_cases.h: the parts of test_net. */
#ifndef SDB_TESTS_ENGINE_NET_NET_CASES_H
#define SDB_TESTS_ENGINE_NET_NET_CASES_H

#include "tests/lib/suite.h"
#include "tests/engine/net/net_fixture.h"

extern uint64_t net_seed;

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))
#define assert_contains(text, part)                                                                \
    ck_assert_msg(strstr(text, part), "\"%.900s\" lacks \"%s\"", text, part)

/* Writes a key and a self-signed certificate for "h" to a new file. `path` is for mkstemp. */
void write_identity(char *path);

void add_stream_cases(TCase *cases);
void add_http_server_cases(TCase *cases);
void add_http_client_cases(TCase *cases);
void add_websocket_cases(TCase *cases);
void add_peer_cases(TCase *cases);
void add_fanout_cases(TCase *cases);
void add_datagram_cases(TCase *cases);

#endif
