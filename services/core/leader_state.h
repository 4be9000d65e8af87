/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leader_state.h: state that the leader keeps in memory, with timers, and stores in one keyspace.
 *
 * The service changes its memory at once, stages the matching writes, and replies when they have
 * committed. Each batch of writes replaces a random stamp in the keyspace, and fails unless it
 * finds the stamp of the batch before it. So a batch that succeeds proves that the memory was
 * current. After any failure the memory is dropped, and later loaded again. While no batch is
 * pending, a reader compares the stamp first, because another process may have changed the state.
 *
 * Deadlines follow an expiry clock (expiry_clock.h) whose source is monotonic. Each pending batch
 * holds it, and so do the requests that may not have reached their handler yet. Since deadlines are
 * only in memory, the service needs no extensions: it starts a lease again when it sends the reply.
 */
#ifndef SDB_SERVICES_CORE_LEADER_STATE_H
#define SDB_SERVICES_CORE_LEADER_STATE_H

#include "index/kv/core/expiry_clock.h"
#include "services/core/api.h"

struct leader_state_type {
    const char *keyspace; /* the key "#" is reserved for the stamp */
    sdb_status (*create)(void *context); /* the memory, empty */
    sdb_status (*restore)(void *context, sdb_slice key, sdb_slice value); /* in key order */
    /* Frees the memory, and fails the requests that wait in it. It also follows a failed load. */
    void (*drop)(void *context);
    /* The time of the next tick, or UINT64_MAX. */
    uint64_t (*deadline_ms)(void *context);
    /* Handles one deadline that has passed. */
    void (*tick)(void *context);
};

/* A read of the keyspace. The reader owns the fields up to `records` while it runs. */
struct state_load {
    struct server_read read;
    bool has_known_stamp, has_records;
    uint64_t known_stamp, stamp;
    struct buffer records; /* all of them, unless the stamp is the known one */
    uint64_t generation;
    uint64_t passed_ms; /* that of the state, when the read began */
    struct wait_list covered, later; /* requests from before the start of the read, and since */
};

/* Zero it, and call sdb__leader_state_init. */
struct leader_state {
    sdb_server *server;
    bool is_loaded;

    const struct leader_state_type *type; /* private from here on */
    void *context;
    bool is_leader, has_lost_write;
    uint64_t generation, stamp;
    uint64_t clock_ns, read_ns;
    struct expiry_clock expiry;
    struct expiry_hold unhandled; /* all requests from before its limit have been handled */
    uint64_t passed_ms;           /* all from before this have passed their read barrier */
    uint64_t barrier_ms;          /* when `barrier` began; 0 if it is not running */
    struct durable_wait barrier;
    struct state_batch *first, *last; /* not done yet; only the first has been submitted */
    struct state_batch *open;         /* the last, until it runs */
    struct net_timer timer;
    struct state_load load;
    const struct api_request *admitted; /* whose handler is being called again */
};

void sdb__leader_state_init(struct leader_state *state, sdb_server *server,
                            const struct leader_state_type *type, void *context);
void sdb__leader_state_done(struct leader_state *state);
/* Call it from service.leadership, and with false from service.drain and service.stop. */
void sdb__leader_state_lead(struct leader_state *state, bool is_leader);

/*
 * A handler calls this first, and goes on only after true: the memory is then loaded. Otherwise the
 * request fails, or its handler is called again after a read. Requests keep their order.
 */
bool sdb__leader_state_admit(struct leader_state *state, struct api_request *request);

/*
 * The time from which a lease counts, in milliseconds. It follows the monotonic clock, but skips a
 * gap of more than a second: the server was then paused and took no renewals, or the clock jumped.
 */
uint64_t sdb__leader_state_now_ms(struct leader_state *state);

/* Stages a write; an empty value deletes the key. Lack of memory fails the batch later. */
void sdb__leader_state_write(struct leader_state *state, sdb_slice key, sdb_slice value);
/*
 * Calls `done`, never before this returns, when a commit has stored the writes staged so far and
 * confirmed that the memory is current. Returns SDB_NOMEM instead if it cannot.
 */
sdb_status sdb__leader_state_wait(struct leader_state *state, struct durable_wait *wait);
/* Like sdb__api_reply, after such a wait. A status of 204 sends no body. */
void sdb__leader_state_reply(struct leader_state *state, struct api_request *request,
                             int http_status, struct text_writer *json);
/* The same with status 200. Just before the reply, `restart` starts the request's lease again. */
void sdb__leader_state_reply_lease(struct leader_state *state, struct api_request *request,
                                   struct text_writer *json,
                                   void (*restart)(struct api_request *request));
/* True if some staged writes have not committed yet. */
static inline bool leader_state_is_ahead(const struct leader_state *state)
{
    return state->first || state->has_lost_write;
}

/* Call it after a change that may have set an earlier deadline. */
void sdb__leader_state_schedule(struct leader_state *state);

#endif
