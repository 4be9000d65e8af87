/* SPDX-License-Identifier: Apache-2.0 */
/* app_queries.h: random application-like schemas, data and queries, for test_index_use.c. */
#ifndef SDB_TESTS_SCALING_PLAN_APP_QUERIES_H
#define SDB_TESTS_SCALING_PLAN_APP_QUERIES_H

#include <stdbool.h>
#include <stdint.h>

enum { QUERY_BYTES = 4096, QUERY_PARAMS = 64 };

/* What two engines must agree on. */
enum agreement { SAME_SET, SAME_SEQUENCE, SAME_COUNT };

struct parameter {
    char domain;   /* what it is compared with */
    char text[24]; /* empty: it is `number` */
    int64_t number;
};

struct query {
    char text[QUERY_BYTES];
    unsigned shape;
    enum agreement agreement;
    bool writes;
    struct parameter params[QUERY_PARAMS];
    unsigned param_count;
};

/* A script that creates and fills a database whose large tables have `rows` rows. Borrowed. */
const char *workload_schema(uint64_t seed, unsigned rows);
/* Query number `number` over the last schema. */
void workload_query(uint64_t seed, unsigned number, struct query *out);
/* Draws other values for a query's parameters. */
void workload_rebind(struct query *query);

#endif
