/* SPDX-License-Identifier: Apache-2.0 */
/* net_cases.h: the parts of test_net. */
#ifndef SDB_TESTS_NET_NET_CASES_H
#define SDB_TESTS_NET_NET_CASES_H

#include "tests/lib/suite.h"
#include "tests/net/net_fixture.h"

extern uint64_t net_seed;

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))
#define assert_contains(text, part)                                                                \
    ck_assert_msg(strstr(text, part), "\"%.900s\" lacks \"%s\"", text, part)

void add_stream_cases(TCase *cases);
void add_http_server_cases(TCase *cases);
void add_http_client_cases(TCase *cases);
void add_websocket_cases(TCase *cases);

#endif
