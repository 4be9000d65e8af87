/* SPDX-License-Identifier: Apache-2.0 */
/* resp_value.h: the parser of replies, for scripts and for the import from a Redis server. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_VALUE_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_VALUE_H

#include <sdb/kv.h>

/* A scalar, or the header of an aggregate. */
struct resp_value {
    char kind;       /* the type byte; '_' also for the nulls of RESP2 */
    sdb_slice text;  /* of a string, an error or a number */
    int64_t integer; /* of ':' */
    size_t children; /* the values that follow an aggregate; two for each pair of a map */
};

/* Takes a value from the start of *input. SDB_END: it is incomplete. Fails with SDB_INVALID. */
sdb_status sdb__resp_take_value(sdb_slice *input, struct resp_value *out_value);

#endif
