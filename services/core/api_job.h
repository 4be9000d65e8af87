/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api_job.h: a route whose work runs on the worker pool, in steps.
 *
 * A step writes the reply into `out`. If it returns SDB_OK, that part is sent and the next step
 * runs when the client has taken it, perhaps on another thread. A slow client therefore holds one
 * part of memory and no thread. The job handles the deadline, cancellation, durability and errors.
 *
 * A streamed JSON reply is an object that ends in an array, and a step stops only between two
 * items. If a later step fails, the job closes the array and adds "error" and "code" to the object.
 */
#ifndef SDB_SERVICES_CORE_API_JOB_H
#define SDB_SERVICES_CORE_API_JOB_H

#include "services/core/api.h"
#include "services/core/sql_pool.h"
#include "services/core/statements.h"

enum { API_JOB_PART_BYTES = 128 * 1024 };

struct api_job {
    const struct api_request *request;
    sdb_server *server;
    struct sql_connection *connection; /* if the type uses SQL, with the request's role */
    struct running_statement *statement; /* shows the path, until sdb__statement_next */
    sdb_txn *txn;                      /* inside sdb__api_job_transaction */
    void *data;                        /* zeroed at first */
    struct arena arena;                /* freed with the job */
    struct text_writer out;
    bool is_streaming; /* a part has been sent, and with it the status */
    bool is_replayed;  /* `out` is the stored reply for the request's Idempotency-Key */

    /* A step may set these. */
    uint64_t timeout_ms;   /* at first query_timeout; counts waiting for a worker and running */
    int http_status;       /* of the reply, or of a failure; 0 selects the usual one */
    uint64_t length;       /* of a streamed reply; at first HTTP_UNKNOWN_LENGTH */
    const char *content_encoding; /* with it, a failure cuts a streamed reply off */
    bool has_committed;    /* outside `connection`: the reply waits until that is durable */
    const char *prepare_id; /* sdb__api_job_transaction prepares under it, and does not commit */
    /* Runs on the loop before a successful reply, which then waits for wait->done. */
    void (*delay_reply)(struct api_job *job, struct durable_wait *wait);
    char error_members[64]; /* added to an error object; starts with a comma */
};

struct api_job_type {
    /* Worker thread. Returns SDB_END when the reply is complete, or SDB_OK to send a part. */
    sdb_status (*step)(struct api_job *job);
    /* Optional, on a worker thread, after the last step. It is also called if none ran. */
    void (*release)(struct api_job *job);
    size_t data_size;
    bool uses_sql;
};

/* A route handler. The route's `argument` is the api_job_type, and `reply` has the content type. */
void sdb__api_job_handle(struct api_request *request);
/* The same for one short step that must not queue behind clients' work: it borrows a reader. */
void sdb__api_job_handle_urgently(struct api_request *request);

/* The rest is for steps. */

static inline bool api_job_is_full(const struct api_job *job)
{
    return job->out.buffer.size >= API_JOB_PART_BYTES || job->out.failed;
}

/* Fails after a timeout or a cancellation, if the client or its token is gone, or at shutdown. */
sdb_status sdb__api_job_check(struct api_job *job);
/* The same, as the callback of a struct cancel_check. */
static inline sdb_status api_job_poll(void *job) { return sdb__api_job_check(job); }
/* Fails with SDB_LIMIT if an item, or a reply that is not streamed, would exceed max_result. */
sdb_status sdb__api_job_check_size(struct api_job *job, size_t size);

/* Fails with SDB_READONLY unless this server leads. The request is then passed to the leader. */
sdb_status sdb__api_job_require_leader(struct api_job *job);

/*
 * Runs `fn`, which returns SDB_OK or an error, in a transaction and commits it. That is one of the
 * job's connection, if it has one. After a conflict it empties `out` and runs `fn` again, until the
 * time is up. It honours Idempotency-Key, so `fn` must write the whole reply.
 */
sdb_status sdb__api_job_transaction(struct api_job *job, bool is_serializable,
                                    sdb_status (*fn)(struct api_job *job));

#endif
