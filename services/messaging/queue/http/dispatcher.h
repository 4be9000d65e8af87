/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dispatcher.h: on the leader, hands each message of the outbox
 * (services/messaging/queue/store/outbox.h) to the handler of its kind, at least once. Everything
 * here runs on the loop's thread, unless it says otherwise.
 *
 * A delivery starts when its lease is durable. The dispatcher renews the lease until the handler
 * finishes, so a handler needs a timeout of its own. After a crash or a failover, the message is
 * delivered again when the lease (the setting outbox.lease) has expired.
 */
#ifndef SDB_SERVICES_MESSAGING_QUEUE_HTTP_DISPATCHER_H
#define SDB_SERVICES_MESSAGING_QUEUE_HTTP_DISPATCHER_H

#include "services/messaging/queue/store/outbox.h"
#include "services/core/outbound.h"

/* Services that register handlers follow it in the service list. */
extern const struct service sdb__service_outbox;

enum outbox_outcome {
    OUTBOX_DONE,  /* delete the message */
    OUTBOX_RETRY, /* try again after the delay; the last attempt becomes OUTBOX_DEAD */
    OUTBOX_DEFER, /* the same, but the attempt does not count */
    OUTBOX_DEAD   /* keep the message as a dead letter */
};

/* One attempt. It is valid until the handler's `release` returns. */
struct outbox_delivery {
    sdb_server *server;
    struct outbound *outbound; /* for outbound_http.h */
    void *context;             /* the handler's */
    const char *kind;
    const sdb_mq_message *message; /* its id is the same in every attempt */
    void *user;                    /* for the handler; NULL at first */

    enum outbox_outcome outcome; /* set by sdb__outbox_finish */
    char error[SDB_MQ_ERROR_MAX + 1];
};

struct outbox_handler {
    const char *kind;
    /* 0 selects the default of sdb_mq_options. */
    uint64_t max_attempts, retry_ms, max_retry_ms;
    size_t max_running; /* deliveries at a time; 0: 8 */
    void *context;

    /* Begins an attempt, which calls sdb__outbox_finish now or later. */
    void (*start)(struct outbox_delivery *delivery);
    /*
     * Optional, on the writer thread. Writes in the transaction that stores the outcome, under the
     * rules of server_write.run. It is skipped if the lease was lost, so its changes for
     * OUTBOX_DONE commit exactly once. If it fails, its changes are undone and the attempt counts
     * as failed. If a crash ended the last attempt, it is called with OUTBOX_DEAD and without a
     * `start`. The loop must not change what it uses between sdb__outbox_finish and `release`.
     */
    sdb_status (*record)(struct outbox_delivery *delivery, sdb_txn *txn);
    /*
     * Optional. Called once for each `start`: after the outcome is stored, or at any time before if
     * the server stops or loses its leadership. It must cancel or detach work that is in progress.
     * It may follow the `stop` of the handler's service, but precedes its `free`. It is not called
     * while `record` or a read of the delivery runs.
     */
    void (*release)(struct outbox_delivery *delivery);
};

/* Copies the handler. Call it from service.start or later. SDB_EXISTS: the kind has one. */
sdb_status sdb__outbox_register(sdb_server *server, const struct outbox_handler *handler);

/*
 * Calls `run` on a reader (reads.h), and then `done`, unless the delivery is to be released. The
 * attempt must not be finished, or read again, before that.
 */
void sdb__outbox_read(struct outbox_delivery *delivery,
                      sdb_status (*run)(struct outbox_delivery *delivery),
                      void (*done)(struct outbox_delivery *delivery, sdb_status status));

/*
 * Ends the attempt; only the first call counts. It makes no callback before it returns. `delay_ms`
 * may be SDB_MQ_BACKOFF, and `error` may be NULL.
 */
void sdb__outbox_finish(struct outbox_delivery *delivery, enum outbox_outcome outcome,
                        uint64_t delay_ms, const char *error);

#endif
