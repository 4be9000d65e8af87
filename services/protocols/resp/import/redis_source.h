/* SPDX-License-Identifier: Apache-2.0 */
/* redis_source.h: a blocking RESP2 connection to the Redis server that is being imported. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_SOURCE_H
#define SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_SOURCE_H

#include <openssl/ssl.h>

#include "services/protocols/resp/resp_reply.h"
#include "services/protocols/resp/resp_value.h"

struct redis_source {
    int socket;
    SSL *tls;
    int database; /* of the URL; -1 if it names none */
    struct resp_reply output;
    struct buffer input;
    size_t consumed;
};

#define WORDS(...)                                                                                 \
    (const sdb_slice[]){__VA_ARGS__}, sizeof((const sdb_slice[]){__VA_ARGS__}) / sizeof(sdb_slice)
#define WORD(literal) ((sdb_slice){(literal), sizeof(literal) - 1})

/* Connects and authenticates. Close the source whatever the result. `password` may be NULL. */
sdb_status sdb__source_open(struct redis_source *source, const sdb_allocator *allocator,
                            const char *url, const char *password);
void sdb__source_close(struct redis_source *source);

/* Queues a command. It is sent, or its failure returned, when a reply is next awaited. */
void sdb__source_queue(struct redis_source *source, const sdb_slice *args, size_t count);
/* Waits for the next whole reply, which is valid until the next call. An error reply fails. */
sdb_status sdb__source_receive(struct redis_source *source, sdb_slice *out_reply);
/* Both of those. */
sdb_status sdb__source_call(struct redis_source *source, sdb_slice *out_reply,
                            const sdb_slice *args, size_t count);
/* The same two, for which an error is a reply like any other. */
sdb_status sdb__source_receive_any(struct redis_source *source, sdb_slice *out_reply);
sdb_status sdb__source_try(struct redis_source *source, sdb_slice *out_reply,
                           const sdb_slice *args, size_t count);
/* Fails with the message of an error reply. */
sdb_status sdb__source_check(sdb_slice reply);

static inline bool source_reply_begins(sdb_slice reply, const char *prefix)
{
    return reply.size >= strlen(prefix) && !memcmp(reply.data, prefix, strlen(prefix));
}

/* Takes a value of one of these kinds from a reply. */
sdb_status sdb__source_take(sdb_slice *reply, const char *kinds, struct resp_value *out_value);
/* Takes a value with all that it contains. */
sdb_status sdb__source_skip(sdb_slice *reply);

#endif
