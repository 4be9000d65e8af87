/* SPDX-License-Identifier: Apache-2.0 */
/*
 * failover_client.h: blocking calls with time limits to a list of servers, for the C clients of
 * services. Only idempotent requests may be sent. One thread at a time may use a client.
 */
#ifndef SDB_SERVICES_CLIENT_FAILOVER_CLIENT_H
#define SDB_SERVICES_CLIENT_FAILOVER_CLIENT_H

#include <sdb/client.h>
#include <stdbool.h>

#include "engine/base/mem.h"
#include "engine/text/json.h"

enum { FAILOVER_MAX_SERVERS = 16 };

/* Zero it before sdb__failover_init. It must not move afterwards. */
struct failover_client {
    size_t count;
    size_t current; /* the server that is asked first */
    const char *urls[FAILOVER_MAX_SERVERS];
    sdb_client_options options; /* the caller may replace `is_cancelled` and `context` */

    sdb_client *clients[FAILOVER_MAX_SERVERS]; /* private from here on */
    struct arena strings;
    uint64_t deadline_ms;
};

struct failover_call {
    const char *method, *target;
    sdb_slice body;
    uint64_t timeout_ms; /* for one server */
    /* Set by a call. The reply is a JSON object, valid until the next call to the same server. */
    struct json reply;
    unsigned attempts;
    uint64_t sent_ms; /* when the last attempt began */
};

/* Milliseconds on a monotonic clock that also runs while the machine is suspended. */
uint64_t sdb__failover_now_ms(void);

/* `urls` are separated by commas. The options are copied, and may be NULL. Connects to nothing. */
sdb_status sdb__failover_init(struct failover_client *client, const char *urls,
                              const sdb_client_options *options);
/* Also needed after sdb__failover_init has failed. */
void sdb__failover_done(struct failover_client *client);

/* True for an error that another server, or a later attempt, may not have. */
bool sdb__failover_is_transient(sdb_status status);

/* Asks one server once. SDB_TIMEOUT: no reply in time. SDB_CANCELLED comes only from the caller. */
sdb_status sdb__failover_ask(struct failover_client *client, size_t server,
                             struct failover_call *call);
/*
 * Asks the servers in turn until one gives an answer that is not transient. When the deadline
 * passes first, it returns SDB_TIMEOUT with the last error in the message.
 */
sdb_status sdb__failover_call(struct failover_client *client, struct failover_call *call,
                              uint64_t deadline_ms);

/* Sleeps, and returns SDB_CANCELLED as soon as the options' callback says so. */
sdb_status sdb__failover_sleep(const struct failover_client *client, uint64_t duration_ms);

/* Fails with SDB_PEER unless the member is a whole number that is not negative. */
sdb_status sdb__reply_number(struct json object, const char *name, uint64_t *out_number);

#endif
