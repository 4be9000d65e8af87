/* SPDX-License-Identifier: Apache-2.0 */
/* redis_import.h: the state of an import, which stores keys by running Redis commands. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_IMPORT_H
#define SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_IMPORT_H

#include <sdb/redis.h>

#include "engine/base/sha256.h"
#include "services/protocols/resp/import/redis_source.h"
#include "services/protocols/resp/resp_stream.h"

enum { IMPORT_PAGE = 1000 }; /* members in one reply */
enum { CURSOR_MAX = 24 };

#define IMPORT_PAGE_TEXT WORD("1000")

struct redis_import {
    sdb_redis_import_options options;
    struct redis_source source;
    sdb_server server; /* only its database and allocator */
    struct resp_service service;
    struct resp_call call;
    struct arena keys; /* of one SCAN */
    struct arena fields; /* the names that await their expiry times */
    sdb_slice *args;
    size_t arg_capacity;
    bool has_expiretime; /* the source has PEXPIRETIME, which is new in Redis 7 */
    bool has_field_expiry, has_multi;

    /* A key that cannot be watched is read twice, and the digests of both passes are compared. */
    enum { PASS_STORE, PASS_STORE_AND_DIGEST, PASS_DIGEST } pass;
    uint8_t digest[SHA256_SIZE];
};

struct source_key {
    sdb_slice name;
    enum resp_type type;
    bool needs_pages;
    sdb_slice *fields; /* of a hash, whose expiry times have been requested */
    size_t field_count;
};

struct page_cursor {
    char text[CURSOR_MAX]; /* a list's offset, or the cursor of a scan */
    uint64_t offset;
    bool is_done;
};

/* Replaces the text by a copy that outlasts the next reply. */
sdb_status sdb__import_keep(struct arena *arena, sdb_slice *text);
/* Adds to the digest, if this pass has one. */
void sdb__import_digest(struct redis_import *import, const sdb_slice *args, size_t count);
/* Tells the caller about something that is not copied. */
void sdb__import_warn(const struct redis_import *import, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Runs a command on the database, except in PASS_DIGEST. An error reply fails. */
sdb_status sdb__import_run(struct redis_import *import, const sdb_slice *args, size_t count);
/* The same for the words that are given, followed by the next `count` strings of a reply. */
sdb_status sdb__import_run_with(struct redis_import *import, const sdb_slice *args, size_t given,
                                sdb_slice *reply, size_t count);
/* Reads the cursor of a scan's reply, and the header of its items. */
sdb_status sdb__import_take_scan(sdb_slice *reply, struct page_cursor *cursor, size_t *out_count);
/* Copies the keys of one SCAN, of which only the names are set. */
sdb_status sdb__import_keys(struct redis_import *import, struct source_key *keys, size_t count);
/* Requests the expiry times for the next `count` pairs of a field and its value in `reply`. */
sdb_status sdb__import_request_field_times(struct redis_import *import, struct source_key *key,
                                           sdb_slice reply, size_t count);
/* Stores the times, if any were requested. Sets key->needs_pages if a field is gone by now. */
sdb_status sdb__import_receive_field_times(struct redis_import *import, struct source_key *key);
/* Copies a stream with its groups, consumers and pending entries. */
sdb_status sdb__import_stream(struct redis_import *import, sdb_slice key);

#endif
