/* SPDX-License-Identifier: Apache-2.0 */
/* redis_import.h: the state of an import, which stores keys by running Redis commands. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_IMPORT_H
#define SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_IMPORT_H

#include "services/protocols/resp/import/redis_source.h"
#include "services/protocols/resp/resp_stream.h"

enum { IMPORT_PAGE = 1000 }; /* members in one reply */

#define IMPORT_PAGE_TEXT WORD("1000")

struct redis_import {
    struct redis_source source;
    sdb_server server; /* only its database and allocator */
    struct resp_service service;
    struct resp_call call;
    struct arena keys; /* of one SCAN */
    sdb_slice *args;
    size_t arg_capacity;
    bool has_expiretime; /* the source has PEXPIRETIME, which is new in Redis 7 */
};

/* Runs a command on the database. An error reply fails. */
sdb_status sdb__import_run(struct redis_import *import, const sdb_slice *args, size_t count);
/* The same for the words that are given, followed by the next `count` strings of a reply. */
sdb_status sdb__import_run_with(struct redis_import *import, const sdb_slice *args, size_t given,
                                sdb_slice *reply, size_t count);
/* Copies a stream with its groups, consumers and pending entries. */
sdb_status sdb__import_stream(struct redis_import *import, sdb_slice key);

#endif
