/* SPDX-License-Identifier: Apache-2.0 */
/* wakes.h: the case in which two threads wake each other, for as long as `make wake-soak` says. */
#ifndef SDB_TESTS_SYNC_WAKES_H
#define SDB_TESTS_SYNC_WAKES_H

#include "tests/lib/suite.h"

/* How many rounds of `calls` operations each: `otherwise`, unless WAKE_OPERATIONS is set. */
static inline int wakes_rounds(int calls, int otherwise)
{
    const char *text = getenv("WAKE_OPERATIONS");

    return text && *text ? (int)(strtoll(text, NULL, 10) / calls) : otherwise;
}

/* A wake-up that is lost shows as time that runs out: 100 µs an operation, and 30 s. */
static inline TCase *wakes_case(Suite *suite)
{
    TCase *tcase = tcase_create("wakes");

    tcase_set_timeout(tcase, 30 + wakes_rounds(10000, 0));
    suite_add_tcase(suite, tcase);
    return tcase;
}

#endif
