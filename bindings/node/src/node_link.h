/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_link.h: a session's link to JavaScript, and its background thread.
 *
 * A link starts a thread for its first asynchronous request. libuv's pool would not do: Node.js
 * waits for that pool before an addon can cancel anything, so a long query would block
 * process.exit() and Worker.terminate(), and writers that wait for a lock would starve file I/O.
 *
 * The two threads take turns. Only the one whose turn it is uses the session and `inbox`.
 */
#ifndef SDB_NODE_LINK_H
#define SDB_NODE_LINK_H

#include <pthread.h>
#include <stdatomic.h>

#include "bindings/node/src/node_session.h"
#include "engine/platform/futex.h"

struct link {
    struct session session; /* first, so that its callbacks can find the link */
    struct addon *addon;
    struct link_table *table;
    uint32_t id;
    bool is_busy; /* a request has no reply yet; for JavaScript's thread only */
    bool is_slow; /* link_report_slow has been called for the request */
    unsigned polls;
    uint64_t first_poll_ns; /* of the request; 0 before it */
    const struct operation *operation;
    struct wire_reader arguments;
    struct wire_buffer request, inbox; /* the copied arguments; the answer to a callback */
    atomic_bool is_cancelled;
    void (*wake)(struct link *link); /* tells JavaScript's thread to call link_collect */

    bool has_thread;
    pthread_t thread;
    pthread_mutex_t mutex;  /* guards what follows */
    pthread_cond_t changed; /* link_collect waits for it */
    /* The thread sleeps on this counter. glibc's condition variable costs another system call. */
    futex wakeups;
    bool is_threads_turn, must_stop, has_slow_report;
    struct wire_writer *outbox; /* a reply or callback that JavaScript has not collected */
};

/* NULL: out of memory. */
struct link *link_new(void);
/* Cancels the request, ends the thread and closes the session. */
void link_free(struct link *link);

/* Hands the turn to the thread, with a request or an answer. False: it cannot be started. */
bool link_resume(struct link *link);
/* Takes the thread's message, or returns NULL. link_report_slow also ends the wait for one. */
struct wire_writer *link_collect(struct link *link, uint64_t wait_ms, bool *out_is_slow);
/* Ends the running request soon. A queue watch cannot be used again. */
void link_cancel(struct link *link);
/* On the thread: tells JavaScript, once, that other calls should not wait for this request. */
void link_report_slow(struct link *link);
/* On the thread: posts the session's callback, and waits for the answer. */
sdb_slice link_call_back(struct link *link);

#endif
