/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_backend.h: the interface between the loop and its back ends (io_uring, epoll, simulated).
 *
 * A back end only moves bytes. Buffering, back-pressure, timeouts, TLS and the order of callbacks
 * are in net_loop.c and net_stream.c, so a simulation runs the same code as production.
 */
#ifndef SDB_ENGINE_NET_NET_BACKEND_H
#define SDB_ENGINE_NET_NET_BACKEND_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/base/clock.h"
#include "engine/base/list.h"
#include "engine/base/mem.h"
#include "engine/net/datagram.h"
#include "engine/net/loop_threads.h"
#include "engine/net/output_queue.h"

/* Only `wait` may report events that run callbacks: received, connected and accepted. */
struct net_backend_ops {
    const char *name;
    uint64_t (*now_ns)(const struct net_loop *loop);
    uint64_t (*unix_ns)(const struct net_loop *loop);
    void (*random)(struct net_loop *loop, void *out_bytes, size_t size);
    /* Optional: creates loop->backend and loop->poller->wake_fd, for one more thread. */
    sdb_status (*attach)(struct net_loop *loop);
    /* Waits without the loop's lock, sets loop->now_ns, and reports the events. */
    sdb_status (*wait)(struct net_loop *loop, uint64_t timeout_ns);
    /* Optional: starts the sends that the next `wait` would start, if none follows at once. */
    void (*submit)(struct net_loop *loop);
    void (*wake)(struct net_loop *loop); /* any thread; async-signal-safe */
    void (*destroy)(struct net_loop *loop);

    sdb_status (*listen)(struct net_listener *listener);
    void (*update_accepting)(struct net_listener *listener);
    /* Frees the listener, now or when the kernel no longer refers to it. */
    void (*unlisten)(struct net_listener *listener);
    sdb_status (*send_datagram)(struct net_datagram_socket *socket, const struct net_address *to,
                                const void *data, size_t size);

    sdb_status (*connect)(struct net_stream *stream);
    void (*update_reading)(struct net_stream *stream);
    /* Starts to send stream->wire, unless it is waiting for an earlier send. */
    void (*send)(struct net_stream *stream);
    void (*shutdown)(struct net_stream *stream);
    /* Calls sdb__stream_destroy, now or when the kernel no longer refers to the stream. */
    void (*close)(struct net_stream *stream);
};

struct task_list {
    struct net_task *head, *tail;
};

struct chunk_cache {
    struct net_chunk *first;
    size_t count;
};

/* One thread's share of a loop (net_threads.c). */
struct net_poller {
    struct net_loop *loop;
    void *backend;
    int wake_fd;
    pthread_t thread;
    bool has_thread, is_woken;
    size_t stream_count;
    uint64_t turns;
    struct list_link dirty;            /* streams with something to send at the end of the turn */
    struct list_link released;         /* streams that another thread has ended */
    struct list_link changed_listeners; /* by another thread */
};

struct callback_watch {
    uint64_t limit_ns; /* 0 if it is off */
    void (*report)(void *context, const struct slow_callback *callback);
    void *context;
    const char *label;
    uint64_t reported_ns; /* a callback that began before contains the last one reported */
};

/* net_stalls.c */
struct net_stalls {
    struct list_link streams; /* the longest stalled first */
    uint64_t max_bytes;
    struct net_stall_stats stats;
};

struct net_loop {
    const struct net_backend_ops *ops;
    void *backend; /* of the current poller */
    struct net_poller *poller;
    const sdb_allocator *allocator;
    uint64_t now_ns;
    bool in_turn;
    atomic_bool stop_requested;

    struct task_list deferred;
    struct net_timer *timers; /* the root of a pairing heap */
    uint64_t timer_sequence;
    struct list_link streams, listeners;
    struct net_stalls stalls;
    struct chunk_cache small_chunks, large_chunks;
    struct ws_codec *ws_codec; /* zlib state shared by all WebSockets, created on first use */
    void (*free_ws_codec)(struct net_loop *loop);

    pthread_mutex_t post_lock; /* guards `posted`, and `queued` of the tasks in it */
    struct task_list posted;
    atomic_size_t posted_count;

    char fallback_reason[128];
    struct callback_watch watch;

    pthread_mutex_t lock; /* with threads, it guards all that is not atomic or under post_lock */
    bool has_threads, are_threads_stopping;
    bool is_single_turn;    /* the first thread is in sdb__loop_turn */
    uint64_t first_wake_ns; /* when it will stop waiting */
    sdb_status thread_status;
    char thread_error[256];
    unsigned poller_count;
    struct net_poller pollers[NET_THREADS_MAX];
};

struct net_listener {
    struct net_loop *loop;
    struct net_poller *poller;
    struct list_link link, changed_link;
    struct net_listen_options options;
    struct net_timer retry;
    bool accepting, closed;
    bool is_datagram; /* it is the start of a struct net_datagram_socket */
    int fd;
    unsigned pending; /* for the back end */
};

struct net_datagram_socket {
    struct net_listener listener;
    struct net_datagram_options options;
    struct list_link delayed; /* in a simulation: the datagrams on their way here */
    /* During `received`: how a wildcard socket was addressed, as a control message. */
    _Alignas(size_t) uint8_t destination[64];
    size_t destination_size;
    uint8_t input[UINT16_MAX];
};

enum stream_state {
    STREAM_OPEN,
    STREAM_CLOSING,  /* sends its remaining output, then waits for the peer's FIN */
    STREAM_FINISHED, /* the `closed` callback is scheduled */
    STREAM_RELEASED  /* only the back end still refers to it */
};

/* Takes the place of the back end for a stream that is carried inside another one. */
struct nested_stream_ops {
    void (*update_reading)(struct net_stream *stream);
    void (*send)(struct net_stream *stream);
    void (*close)(struct net_stream *stream); /* the stream is freed afterwards */
};

struct net_stream {
    struct net_loop *loop;
    struct net_poller *poller;
    const struct net_stream_handler *handler;
    void *context;
    enum stream_state state;
    bool is_connected, is_established; /* TCP; TCP and the TLS handshake */
    bool is_outgoing;
    bool wants_input; /* whether the back end should read */
    bool paused, corked, is_full, handler_changed;
    bool has_eof, eof_reported;
    bool wants_shutdown, is_shut_down, skips_linger;
    bool is_sending; /* output has been waiting since progress_ns */
    bool input_due, drain_due;
    bool outlives_peer, has_lost_output, hangup_reported;
    bool is_reading_stale; /* another thread has changed `wants_input` */

    struct buffer input; /* unconsumed input starts at input_start */
    size_t input_start, input_limit;
    struct net_queue wire;  /* what the back end sends */
    struct net_queue plain; /* with TLS: output that is not encrypted yet */
    struct tls_session *tls;
    const struct nested_stream_ops *nested; /* NULL for a socket */
    bool is_nested_in_tls;

    struct list_link link, dirty_link;
    struct list_link stall_link;
    size_t stalled_bytes;   /* that it counts against the loop's limit; 0 unless it is stalled */
    struct net_task task;   /* runs the callbacks that are due */
    struct net_timer timer; /* connect, send or linger timeout */
    uint64_t progress_ns, send_timeout_ns;
    struct net_address peer;

    sdb_status status; /* for `closed`, with its message in static strings */
    int error;
    const char *failure, *detail;

    /* for the back end */
    int fd;
    unsigned pending;
    bool polls_input;
    void *endpoint;
};

/* A reset tells the peer that the data is incomplete. A TLS alert, however, has to arrive. */
static inline bool stream_ends_with_reset(const struct net_stream *stream)
{
    return stream->status != SDB_OK && (stream->status != SDB_PEER || stream->is_established);
}

static inline size_t min_size(size_t a, size_t b) { return a < b ? a : b; }

static inline uint64_t add_saturating(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

static inline bool poller_has_work(const struct net_poller *poller)
{
    return !link_is_alone(&poller->dirty) || !link_is_alone(&poller->released) ||
           !link_is_alone(&poller->changed_listeners);
}

/* Around a callback, for sdb__loop_watch_callbacks. The first returns 0 if that is off. */
static inline uint64_t callback_begin(struct net_loop *loop)
{
    if (!loop->watch.limit_ns) return 0;
    loop->watch.label = NULL;
    return sdb__clock_now_ns();
}

void sdb__callback_end(struct net_loop *loop, uint64_t start_ns, const char *kind,
                       uintptr_t function);

static inline void run_callback(struct net_loop *loop, const char *kind, void (*run)(void *context),
                                void *context)
{
    const uint64_t start_ns = callback_begin(loop);

    run(context);
    if (start_ns) sdb__callback_end(loop, start_ns, kind, (uintptr_t)run);
}

/* net_threads.c */

void sdb__poller_init(struct net_poller *poller, struct net_loop *loop);
/*
 * Around work that touches only what the thread owns, within `wait`. Other threads may run whole
 * turns meanwhile. Without threads the first returns NULL, and neither does anything.
 */
struct net_poller *sdb__loop_unlock(struct net_loop *loop);
void sdb__loop_relock(struct net_poller *poller);
/* The one with the fewest streams, for a new connection. */
struct net_poller *sdb__loop_choose_poller(struct net_loop *loop);
/* Closes the streams and updates the listeners that other threads have left to this one. */
void sdb__poller_take_requests(struct net_loop *loop);
/* At the end of a turn: wakes the threads for which it has left work. */
void sdb__loop_wake_others(struct net_loop *loop);

/* net_loop.c */

/* Returns a loop without a back end, or NULL. sdb__loop_free accepts it. */
struct net_loop *sdb__loop_alloc(const sdb_allocator *allocator);
/* A turn of the current poller. */
sdb_status sdb__loop_run_turn(struct net_loop *loop, uint64_t timeout_ns);
void sdb__loop_run_deferred(struct net_loop *loop);
/* Steps 2 to 4 of a turn, from the timers on. */
void sdb__loop_dispatch(struct net_loop *loop);
/* When the loop has work even without a network event: 0 means at once, NET_FOREVER never. */
uint64_t sdb__loop_next_work_ns(const struct net_loop *loop);
/* Binds a listener that has its loop and options, and starts to wait. On failure it is freed. */
sdb_status sdb__listener_start(struct net_listener *listener);
/* Hands a connected stream to the listener's owner. */
void sdb__listener_accepted(struct net_listener *listener, struct net_stream *stream);
/* Stops accepting for a while. */
void sdb__listener_failed(struct net_listener *listener, int error);

/* net_datagram.c, for the simulated back end. Without memory the datagram is lost. */

void sdb__datagram_deliver_later(struct net_datagram_socket *socket, const struct net_address *from,
                                 const void *data, size_t size, uint64_t delay_ns);
void sdb__datagram_discard_delayed(struct net_datagram_socket *socket);

/* net_timer.c */

void sdb__timers_run(struct net_loop *loop);

/*
 * A deadline that is cheap to postpone, as on every request: the timer is moved only when it fires
 * too early. Its callback first calls sdb__deadline_has_passed.
 */
struct net_deadline {
    struct net_timer timer;
    uint64_t at_ns;
};

/* A delay of NET_FOREVER clears the deadline. */
void sdb__deadline_set(struct net_loop *loop, struct net_deadline *deadline, uint64_t delay_ns);
bool sdb__deadline_has_passed(struct net_loop *loop, struct net_deadline *deadline);

/* net_stream.c */

/* The stream belongs to the poller, which need not be the current one. */
struct net_stream *sdb__stream_alloc(struct net_poller *poller, const struct net_address *peer);
/* Returns an open stream with the peer and the thread of `outer`, or NULL. */
struct net_stream *sdb__stream_nest(const struct net_stream *outer,
                                    const struct nested_stream_ops *ops, void *endpoint);
void sdb__stream_destroy(struct net_stream *stream);
/* Starts an accepted stream. Returns false if it failed, and will be freed. */
bool sdb__stream_accept(struct net_stream *stream, struct net_tls *tls);
void sdb__stream_flush(struct net_stream *stream);
/* A hint from `data` that it leaves its input until there are `size` bytes; it saves copies. */
void sdb__stream_expect_input(struct net_stream *stream, size_t size);

/* Events from a back end. They are ignored once the stream has finished. */
void sdb__stream_connected(struct net_stream *stream);
/* A size of 0 is the end of the input. The bytes may be modified. */
void sdb__stream_received(struct net_stream *stream, uint8_t *data, size_t size);
void sdb__stream_sent(struct net_stream *stream, size_t size);
/* Has `send` called at the end of the turn. */
void sdb__stream_mark_dirty(struct net_stream *stream);
void sdb__stream_system_error(struct net_stream *stream, int error);
/* The same for a send, of which no other is in flight, and for a receive. */
void sdb__stream_send_failed(struct net_stream *stream, int error);
void sdb__stream_receive_failed(struct net_stream *stream, int error);

/* Both strings are static, and `detail` may be NULL. */
void sdb__stream_fail(struct net_stream *stream, sdb_status status, const char *failure,
                      const char *detail);

/* Events from the TLS session: its handshake is complete; decrypted input, as for `received`. */
void sdb__stream_established(struct net_stream *stream);
void sdb__stream_deliver(struct net_stream *stream, uint8_t *data, size_t size);

/* net_stalls.c */

/* TCP reports what a peer has read in steps of 100 KB or more, which can be seconds apart. */
#define STALL_NS (10 * NET_SECOND)

/* The stream has stalled, or has queued more output since. This may fail it, and others. */
void sdb__stall_count(struct net_stream *stream);
/* A stalled stream has sent something, or has finished. */
void sdb__stall_end(struct net_stream *stream);

/* net_tls.c. The session appends records to stream->wire, and fails the stream on an error. */

/* `server_name` is NULL for an accepted stream. */
sdb_status sdb__tls_attach(struct net_stream *stream, struct net_tls *tls, const char *server_name);
void sdb__tls_detach(struct net_stream *stream);
/* Advances the handshake and decrypts. A size of 0 starts a client's handshake. */
void sdb__tls_receive(struct net_stream *stream, const uint8_t *data, size_t size);
/* Encrypts stream->plain, followed by a close_notify alert if `is_last`. */
void sdb__tls_encrypt(struct net_stream *stream, bool is_last);
/* After the end of the input: whether it is TLS that ended without a close_notify alert. */
bool sdb__tls_ended_abruptly(const struct net_stream *stream);

/* The real back ends. On failure the loop is left without one. */

sdb_status sdb__epoll_attach(struct net_loop *loop);
sdb_status sdb__uring_attach(struct net_loop *loop);

#endif
