/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_parts.h: the private state of the core, and how its parts start and end.
 *
 * Each `done` function accepts a part that is zeroed, or whose `init` has failed. Atomic fields
 * that hold a setting are written by server_reload.c.
 */
#ifndef SDB_SERVICES_CORE_SERVER_PARTS_H
#define SDB_SERVICES_CORE_SERVER_PARTS_H

#include <pthread.h>
#include <sdb/guard.h>
#include <sdb/sync.h>
#include <sdb/table.h>

#include "engine/base/list.h"
#include "services/core/api.h"
#include "services/core/durable.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/writer_thread.h"
#include "services/cluster/node/requests.h"

enum { STATUS_CLASSES = 6, LATENCY_BUCKETS = 12, MAX_LISTENERS = 16, MAX_READINESS_CHECKS = 8 };

struct running_service {
    const struct service *service;
    void *state;
};

struct latency_histogram {
    _Atomic uint64_t counts[LATENCY_BUCKETS + 1], sum_ns;
};

struct logger {
    struct log_queue *queue; /* NULL if the program has no log */
    _Atomic enum log_level level;
    struct metric dropped;
    pthread_mutex_t lock; /* guards the rest, and is never held during the program's callback */
    bool is_json;
    size_t buffer_bytes;
    sdb_limiter *limiter;   /* of warnings and errors; NULL until the logger is ready */
    uint64_t dropped_lines; /* since the last line that was queued */
    struct text_writer line;
};

struct authenticator {
    struct token_hasher *hasher;
    sdb_table *presented; /* struct presented_token, by id */
    _Atomic uint64_t max_rate;
    struct net_timer sweep_timer;
    struct server_read sweep;
    uint64_t *swept_ids; /* before the read those to check, and after it those that are gone */
    size_t swept_count;
    uint64_t revocations; /* calls of sdb__auth_note_revoked */
    struct metric failures;
    bool is_creating_token;
    sdb_status creation_status;
    char creation_error[512];
};

struct job_pool {
    sdb_server *server;
    sdb_workers *workers;
    unsigned threads, max_threads; /* the settings workers and max_workers */
    size_t count;                  /* jobs that wait or run */
    atomic_size_t max_queue;
    atomic_bool cancelled;
    struct net_timer grow_timer, shrink_timer;
    pthread_mutex_t lock; /* guards the rest; only the loop changes `size` */
    struct job *first, *last;
    struct job_runner *runners; /* max_threads of them */
    unsigned active;            /* runners now */
    atomic_uint size;           /* runners at most */
};

struct statement_list {
    pthread_mutex_t lock;
    struct list_link running;
    uint64_t last_id;
    _Atomic uint64_t slow_ms;
    struct metric slow;
};

struct readiness {
    struct {
        const char *(*run)(void *context);
        void *context;
    } checks[MAX_READINESS_CHECKS];
    size_t check_count;
    struct wait_list waits; /* for the running probe */
    bool probed_full;       /* belongs to that probe */
    bool is_probing, is_full;
    uint64_t next_probe_ns;
    struct server_read owner_probe; /* of a guest */
    sdb_status owner_status;        /* its last result */
    char owner_error[512];
};

struct reloader {
    pthread_mutex_t lock; /* held during a reload */
    struct watched_tls *contexts;
    size_t count, capacity;
};

struct syncer {
    enum { SYNC_ALWAYS, SYNC_EVERY_SECOND, SYNC_NEVER } mode;
    struct wait_list gathered;    /* for the next sync */
    struct durable_wait *syncing; /* covered by the running sync */
    struct net_task start_task, finish_task;
    struct metric waits, syncs;
    struct latency_histogram latency;
    atomic_bool has_failed; /* which was logged */
    bool has_thread;
    pthread_t thread;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t wake;
    bool is_requested, is_stopping;
    sdb_status status;
    char message[512];
};

struct leadership {
    const struct replicator *replicator; /* never NULL */
    void *context;
    bool is_replicated;
    atomic_bool is_leader;
    bool is_announced;               /* the services were last told that this server leads */
    uint64_t epoch, announced_epoch; /* count the changes of `is_leader` */
    struct wait_list barriers;       /* that have nothing to wait for */
    struct net_task barrier_task, announce_task;
    const char *staleness;
    struct net_timer staleness_timer;
};

struct batcher {
    struct server_write *first, *last; /* the queue */
    struct write_batch batch;          /* in flight if it has a write */
    bool follows_barrier;              /* the batch runs a second time, to read current data */
    struct durable_wait wait;
    struct net_task start_task;
    struct net_timer pause_timer;
    size_t expected;   /* writes after which the pause ends early; 0 if it does not */
    uint64_t start_ns; /* of the last batch */
    struct metric writes, batches, blocked_writes, long_batches;
    struct expiry_hold hold;   /* at the oldest arrival */
    struct net_task hold_task; /* moves it on after a batch */
    uint64_t resumed_ms;       /* until then: when that batch's first write was submitted; or 0 */
};

struct route_entry {
    const struct route *route;
    const struct running_service *owner;
    size_t prefix_size;               /* of the path, before its first capture */
    uint64_t replies[STATUS_CLASSES]; /* by the first digit of the status; 0 for no reply */
};

struct router {
    struct http_server *http;
    struct http_server *forwarded; /* for requests from other nodes; NULL if there are none */
    struct route_entry *entries;
    size_t count;
    struct sdb_trie *first_entries; /* by path prefix: the first entry that can match */
    struct route_entry unmatched;
    struct api_request *requests; /* not finished yet */
    struct list_link takes;       /* of request_write.c: committed, and not answered yet */
    const char *_Atomic allowed_hosts, *_Atomic allowed_origins;
    char address_host[NET_ADDRESS_TEXT_MAX]; /* the last Host that was an IP address */
    size_t max_body;
    atomic_bool logs_requests;
    struct latency_histogram latency;
};

/* What api_job.c needs. */
struct query_limits {
    _Atomic uint64_t timeout_ms;
    atomic_size_t max_result;
    size_t max_streams, streams;
    struct metric retries, cancelled;
};

struct sql_pool {
    sdb_pool *pool;
    bool foreign_keys;
    atomic_bool has_warned_of_foreign_keys;
    struct net_timer trim_timer;
};

struct server_parts {
    sdb_server_options options;
    sdb_server_config *config;
    struct running_service *services;
    size_t service_count;
    struct {
        const char *protocol;
        char address[NET_ADDRESS_TEXT_MAX];
    } listeners[MAX_LISTENERS];
    char *token_file; /* if a first token was written */
    size_t holds;
    atomic_bool has_stopped;
    uint64_t start_ns;
    sdb_status failure; /* of sdb__server_fail */
    char failure_message[512];

    struct leadership leadership;
    struct batcher batcher;
    struct request_table requests;
    struct logger logger;
    struct metric *metrics;
    struct authenticator auth;
    struct job_pool jobs, readers;
    struct metric reads;
    struct syncer syncer;
    struct writer writer;
    struct router router;
    struct query_limits queries;
    struct sql_pool sql;
    struct statement_list statements;
    struct readiness readiness;
    struct reloader reloader;
};

/* sdb_server_open with the given services, a list that ends with NULL. */
sdb_status sdb__server_open(sdb_db *db, const sdb_server_options *options,
                            const struct service *const *services, sdb_server **out_server);

sdb_status sdb__logger_init(sdb_server *server);
/*
 * Gives the program's callback up to a second for the lines so far. It precedes the return of each
 * public function that logs, because the program may exit next. On the loop it does not wait.
 */
void sdb__logger_flush(sdb_server *server);
/* Waits until the callback has returned for each line so far. */
void sdb__logger_drain(sdb_server *server);
/* Waits until the callback has received every queued line. */
void sdb__logger_done(sdb_server *server);

sdb_status sdb__server_loop_init(sdb_server *server);
/* After the services have started. The threads themselves start with sdb_server_run. */
sdb_status sdb__server_prepare_io_threads(sdb_server *server);
void sdb__server_loop_metrics(const sdb_server *server, struct text_writer *out);

sdb_status sdb__auth_init(sdb_server *server);
/* sdb__auth_create_first_token on a worker, for a member that has become the leader. */
void sdb__auth_ensure_token(sdb_server *server);
void sdb__auth_done(sdb_server *server);

sdb_status sdb__jobs_init(sdb_server *server);
/* For a running job, which calls it often: lets other threads run first if this job is slow. */
void sdb__job_yield(const sdb_server *server);
/* sdb__job_continue for either pool. */
void sdb__job_queue(struct job_pool *pool, struct job *job);
/* Waits for both pools. The `done` callbacks of their jobs are still in the loop's queue. */
void sdb__jobs_done(sdb_server *server);

sdb_status sdb__syncer_init(sdb_server *server);
/* Ends the thread. Later waits sync on the loop's thread. */
void sdb__syncer_done(sdb_server *server);

/* Any thread. Syncs the log now, and measures and logs that. */
sdb_status sdb__sync_log(sdb_server *server);
/* Completes a wait whose commits sdb__sync_log has covered, with its result. */
void sdb__durable_finish(sdb_server *server, struct durable_wait *wait, sdb_status status,
                         const char *message);

void sdb__leadership_init(sdb_server *server);
void sdb__batcher_init(sdb_server *server);
void sdb__api_jobs_init(sdb_server *server);
void sdb__statements_init(sdb_server *server);

/* Applies the settings that can be reloaded, and starts TLS. It needs the logger. */
sdb_status sdb__reloader_init(sdb_server *server);

/* ROUTE_LEADER, ROUTE_READS or ROUTE_LOCAL. */
unsigned sdb__route_placement(const struct route *route);
/* Whether this server has not been the leader at some time since the handler was called. */
bool sdb__api_lost_leader(const struct api_request *request);
/* Applies route.scope to a request whose captures are decoded. */
sdb_status sdb__route_check_scope(const struct api_request *request);
/* Finishes the request with a 401. */
void sdb__api_refuse_credentials(struct api_request *request, const char *message);

sdb_status sdb__sql_pool_init(sdb_server *server);
void sdb__sql_pool_done(sdb_server *server);

/* Has the server of forwarded requests check that their senders are still there. */
void sdb__leadership_check_requesters(sdb_server *server);

/* Collects the routes of the running services, and starts to listen. */
sdb_status sdb__router_init(sdb_server *server, const struct net_address *address);
/* Calls api_request.revoked for the unfinished requests of a token. */
void sdb__router_revoke(sdb_server *server, uint64_t token_id);
void sdb__router_done(sdb_server *server);

/* Any thread. */
void sdb__metrics_observe_latency(struct latency_histogram *histogram, uint64_t duration_ns);

/* Refuses list items that no request could ever match. */
sdb_status sdb__allowed_lists_check(const char *allowed_hosts, const char *allowed_origins);
/* Whether a browser that sends this Host or Origin may use the server (request_origin.c). */
bool sdb__host_is_allowed(const char *host, const char *allowed_hosts);
bool sdb__origin_is_own(const struct http_request *request, const char *origin);

#endif
