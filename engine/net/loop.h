/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop.h: the event loop, with timers, listeners and buffered byte streams.
 *
 * One turn of the loop:
 *   1. waits for the network, a timer or a posted task;
 *   2. calls the handlers of streams and listeners, then due timers, then posted tasks;
 *   3. runs deferred tasks, and delivers the input of resumed streams, until neither is left;
 *   4. sends what was written, coalesced for each stream.
 *
 * No byte is sent while a deferred task is waiting. A protocol may therefore write its replies at
 * once and commit the batch in a deferred task; if the commit fails, it aborts those streams.
 *
 * A loop and its objects are used by one thread at a time, except where a function says otherwise.
 * That need not always be the same thread (loop_threads.h).
 * Callbacks run only inside a turn, never inside another function of this header, with the
 * exception of sdb__loop_free. They must not start a turn themselves.
 */
#ifndef SDB_ENGINE_NET_LOOP_H
#define SDB_ENGINE_NET_LOOP_H

#include <sdb/db.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/net/address.h"

#define NET_MS UINT64_C(1000000)
#define NET_SECOND UINT64_C(1000000000)
#define NET_FOREVER UINT64_MAX

struct net_loop;
struct net_listener;
struct net_stream;
struct net_tls; /* tls.h */

/* Loops */

enum net_backend {
    NET_BACKEND_AUTO, /* io_uring if it is available, otherwise epoll */
    NET_BACKEND_URING,
    NET_BACKEND_EPOLL
};

/*
 * Creates a loop on the real network; sim.h creates simulated ones. A NULL allocator means malloc.
 * Fails with SDB_NOMEM, SDB_IO, or SDB_INVALID if the requested back end is unavailable.
 */
sdb_status sdb__loop_new(const sdb_allocator *allocator, enum net_backend backend,
                         struct net_loop **out_loop);

/*
 * Closes the remaining listeners, aborts the remaining streams, and runs their `closed` callbacks
 * and all waiting tasks. Timers do not fire. No other thread may still post. NULL is allowed.
 */
void sdb__loop_free(struct net_loop *loop);

/* "io_uring", "epoll" or "simulated". */
const char *sdb__loop_backend(const struct net_loop *loop);
/* Why NET_BACKEND_AUTO did not choose io_uring, or NULL. */
const char *sdb__loop_fallback_reason(const struct net_loop *loop);

/* Runs turns until sdb__loop_stop is called. Fails with SDB_IO if the kernel refuses to wait. */
sdb_status sdb__loop_run(struct net_loop *loop);
/* Runs one turn, waiting at most `timeout_ns` for an event. */
sdb_status sdb__loop_turn(struct net_loop *loop, uint64_t timeout_ns);
/* Ends the current or next sdb__loop_run. Any thread or a signal handler may call it. */
void sdb__loop_stop(struct net_loop *loop);

/* Monotonic time at the start of this turn. It is virtual in a simulation. */
uint64_t sdb__loop_now_ns(const struct net_loop *loop);
/* Wall-clock time since 1970, also virtual in a simulation. */
uint64_t sdb__loop_unix_ns(const struct net_loop *loop);
/* Unpredictable bytes; in a simulation, bytes that follow from the seed. */
void sdb__loop_random(struct net_loop *loop, void *out_bytes, size_t size);

/*
 * Limits the memory of all accepted streams whose peers have taken no output for 10 s. Beyond
 * it, the longest stalled ones fail with SDB_LIMIT, until one is left. The default is 0: no limit.
 */
void sdb__loop_limit_stalls(struct net_loop *loop, uint64_t max_bytes);

struct net_stall_stats {
    uint64_t bytes;          /* that count against the limit now */
    uint64_t failed_streams; /* so far */
};

struct net_stall_stats sdb__loop_stall_stats(const struct net_loop *loop);

/* Tasks and timers. The caller owns their memory: zero it, then set `run` and `context`. */

struct net_task {
    void (*run)(void *context); /* may free the task, or queue it again */
    void *context;
    struct net_task *next; /* private from here on */
    bool queued;
};

/*
 * Runs the task at the end of this turn, before any output is sent. Tasks run in FIFO order. It
 * does nothing if the task is already waiting. A task that always defers itself never lets the
 * turn end; to yield to the network, post it instead.
 */
void sdb__loop_defer(struct net_loop *loop, struct net_task *task);
/* Removes a deferred task, if it is waiting. Takes time linear in the number of waiting tasks. */
void sdb__loop_undefer(struct net_loop *loop, struct net_task *task);

/*
 * Runs the task on the loop's thread, in FIFO order. Any thread may call it. It does nothing if the
 * task is already waiting. A posted task cannot be cancelled, and must not be deferred as well.
 */
void sdb__loop_post(struct net_loop *loop, struct net_task *task);

struct net_timer {
    void (*run)(void *context); /* may free the timer, or start it again */
    void *context;
    uint64_t deadline_ns; /* read-only, like `active` */
    bool active;
    uint64_t sequence; /* private from here on */
    struct net_timer *child, *next, *previous;
};

/* Fires once, `delay_ns` after sdb__loop_now_ns. Restarts an active timer. Ties fire in order. */
void sdb__timer_start(struct net_loop *loop, struct net_timer *timer, uint64_t delay_ns);
/* Does nothing if the timer is not active. */
void sdb__timer_stop(struct net_loop *loop, struct net_timer *timer);

/* Streams */

enum {
    NET_HIGH_WATER = 256 * 1024, /* queued output at which a stream is full */
    NET_LOW_WATER = 64 * 1024,   /* queued output at which it has drained */
    NET_INPUT_LIMIT = 1024 * 1024
};

/* Every callback but `data` may be NULL. */
struct net_stream_handler {
    /*
     * Offers all unconsumed input, and returns how many bytes it consumed. The rest is offered
     * again, at another address, when more arrives or after sdb__stream_resume. The callback may
     * modify the bytes that it consumes.
     */
    size_t (*data)(void *context, uint8_t *data, size_t size);
    /* An outgoing connection is established, including its TLS handshake. */
    void (*connected)(void *context);
    /* The stream was full, and its queued output has fallen to NET_LOW_WATER. */
    void (*drained)(void *context);
    /* The peer has stopped sending. Called at once, even if the stream is paused. */
    void (*hangup)(void *context);
    /* The same, after all input was offered. If NULL, the stream calls sdb__stream_close. */
    void (*eof)(void *context);
    /*
     * The last callback, called exactly once; the stream is freed afterwards. `status` is SDB_OK
     * after an orderly close and SDB_CANCELLED after an abort. Otherwise it is SDB_IO, SDB_TIMEOUT,
     * SDB_LIMIT, SDB_NOMEM or SDB_PEER (TLS), and sdb_errmsg() has the reason.
     */
    void (*closed)(void *context, sdb_status status);
};

/*
 * Sets or replaces the handler, which is borrowed. If it is replaced inside `data`, the bytes that
 * call leaves are offered to the new handler. NULL detaches the owner, so that it can be freed
 * before `closed`; the stream must then be closed or aborted at once and not used again.
 */
void sdb__stream_set_handler(struct net_stream *stream, const struct net_stream_handler *handler,
                             void *context);

/*
 * Queues a copy of the bytes. It never blocks: to apply back-pressure, check sdb__stream_is_full.
 * Without memory the stream fails with SDB_NOMEM. Writes to a closing or failed stream are ignored.
 */
void sdb__stream_write(struct net_stream *stream, const void *data, size_t size);
/*
 * Returns room for `size` contiguous bytes of output, or NULL if a write would be ignored or fail.
 * sdb__stream_commit then queues the first `used` of them, with no other write in between.
 */
uint8_t *sdb__stream_reserve(struct net_stream *stream, size_t size);
void sdb__stream_commit(struct net_stream *stream, size_t used);

/* Reference-counted bytes that many streams of one loop send without copying. */
struct net_blob {
    size_t references;
    size_t size; /* may be reduced before the first write */
    uint8_t data[];
};

/* Returns a blob with one reference and uninitialized data, or NULL. */
struct net_blob *sdb__blob_new(struct net_loop *loop, size_t size);
void sdb__blob_release(struct net_loop *loop, struct net_blob *blob);
/* As sdb__stream_write. The stream takes a reference of its own. */
void sdb__stream_write_blob(struct net_stream *stream, struct net_blob *blob);

/* Bytes written but not yet accepted by the kernel. */
size_t sdb__stream_queued(const struct net_stream *stream);
/* True from NET_HIGH_WATER queued bytes until `drained` is called. */
bool sdb__stream_is_full(const struct net_stream *stream);
/* While a stream is corked its output stays queued, for example until a commit is durable. */
void sdb__stream_cork(struct net_stream *stream, bool corked);

/*
 * Stops and restarts calls of `data` and `eof`. Neither makes a system call: a paused stream stops
 * reading only after it has buffered 64 KiB. Pauses do not nest.
 */
void sdb__stream_pause(struct net_stream *stream);
void sdb__stream_resume(struct net_stream *stream);

/*
 * For a protocol that acts on all that its peer has sent. A lost connection then does not fail the
 * open stream: its output is discarded, and `hangup`, the remaining `data` and `eof` follow.
 */
void sdb__stream_outlive_peer(struct net_stream *stream);

/* The stream fails if `data` leaves more than this unconsumed. Default: NET_INPUT_LIMIT. */
void sdb__stream_set_input_limit(struct net_stream *stream, size_t max_bytes);
/* The stream fails if the peer accepts no queued output for this long. Default: 60 seconds. */
void sdb__stream_set_send_timeout(struct net_stream *stream, uint64_t timeout_ns);
/*
 * Turns on TCP keep-alive: an idle stream fails if the peer's machine has forgotten the connection,
 * or has not answered for about this long. This function and the next affect only real sockets.
 */
void sdb__stream_keep_alive(struct net_stream *stream, uint64_t timeout_ns);
/* The stream fails if the peer's machine acknowledges or accepts nothing this long. 0 undoes it. */
void sdb__stream_set_ack_timeout(struct net_stream *stream, uint64_t timeout_ns);

/*
 * Closes in an orderly way: uncorks, sends the queued output and a FIN, then discards input until
 * the peer closes or 2 seconds pass, so that a reset cannot destroy the last reply. Only `closed`
 * is called afterwards.
 */
void sdb__stream_close(struct net_stream *stream);
/* The same, but does not wait for the peer: for a connection on which no input is expected. */
void sdb__stream_close_idle(struct net_stream *stream);
/* Discards the queued output and resets the connection. Only `closed` is called afterwards. */
void sdb__stream_abort(struct net_stream *stream);
/* Sends a FIN after the queued output, and continues to read. */
void sdb__stream_shutdown(struct net_stream *stream);
/* False once the stream was closed or aborted, or has failed. */
bool sdb__stream_is_open(const struct net_stream *stream);

const struct net_address *sdb__stream_peer(const struct net_stream *stream);
bool sdb__stream_is_tls(const struct net_stream *stream);

struct net_connect_options {
    struct net_address address;
    uint64_t timeout_ns;     /* for connecting and the TLS handshake; 0 means 10 seconds */
    struct net_tls *tls;     /* a client context, or NULL for plain TCP */
    const char *server_name; /* with TLS: the name or IP address that the certificate must have */
};

/*
 * Starts to connect. The stream accepts writes at once. A refused connection is reported through
 * `closed`. Fails with SDB_NOMEM, SDB_INVALID or SDB_IO, and then makes no callback.
 */
sdb_status sdb__stream_connect(struct net_loop *loop, const struct net_connect_options *options,
                               const struct net_stream_handler *handler, void *context,
                               struct net_stream **out_stream);

/* Listeners */

struct net_listen_options {
    struct net_address address; /* port 0 picks a free port */
    struct net_tls *tls;        /* a server context, or NULL for plain TCP */
    bool reuse_port;            /* lets the listeners of several loops share the port */
    /* Must set a handler on the stream, or abort it. A TLS handshake has 10 seconds to finish. */
    void (*accepted)(void *context, struct net_stream *stream);
    /* Optional: accept() failed with this errno, as with EMFILE. It is retried after 100 ms. */
    void (*failed)(void *context, int error);
    void *context;
};

/* Fails with SDB_BUSY if the address is in use, or with SDB_IO or SDB_NOMEM. */
sdb_status sdb__listener_open(struct net_loop *loop, const struct net_listen_options *options,
                              struct net_listener **out_listener);
/* The bound address, with the actual port. */
const struct net_address *sdb__listener_address(const struct net_listener *listener);
/* Accepted streams stay open. No callback follows. NULL is allowed. */
void sdb__listener_close(struct net_listener *listener);

#endif
