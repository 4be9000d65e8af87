/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_listener.c: the one thread that accepts guests for all shared databases of a process.
 *
 * It runs while the process owns a database, and sleeps while nothing comes. Any local process can
 * connect, so a connection costs only a slot in a small table until it has proved its rights with
 * a lock on the database file. When the table is full, the oldest connection is dropped.
 *
 * A process that cannot reach the abstract socket asks for a socket file (socket_file.c), and wakes
 * the listener through inotify. Closing an inotify descriptor takes milliseconds, so it is created
 * only after TICK_MS. If it cannot be had, the listener looks that often.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/platform/os.h"
#include "index/kv/share/share_host.h"

enum { PENDING_MAX = 64, STACK_BYTES = 64 * 1024, EXHAUSTED_PAUSE_MS = 10, TICK_MS = 100 };

struct listener {
    struct descriptor socket;
    struct descriptor notify, socket_files; /* inotify and epoll; under hosts_mutex */
    _Atomic uint64_t next_tick_ns;          /* 0: every host is watched */
    uint64_t token;
    char name[SOCKET_NAME_MAX];
    pthread_t thread;
    _Atomic bool stops;
    struct peer *pending[PENDING_MAX]; /* oldest first */
    unsigned pending_count;
};

static pthread_mutex_t life_mutex = PTHREAD_MUTEX_INITIALIZER; /* starting and stopping */
static pthread_mutex_t hosts_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct listener *running;
static struct host *hosts;

/* The child has neither the thread nor the descriptors. */
static void forget_in_child(void)
{
    (void)pthread_mutex_init(&life_mutex, NULL);
    (void)pthread_mutex_init(&hosts_mutex, NULL);
    running = NULL;
    hosts = NULL;
}

__attribute__((constructor(101))) static void watch_forks(void)
{
    (void)pthread_atfork(NULL, NULL, forget_in_child);
}

/* ---- answering a hello -------------------------------------------------------------------- */

/* For a read-only guest, which must not be sent the board, and may not find it by its name. */
static void show_deposition(const struct host *host)
{
    const struct address *own = &host->address;

    if (sdb__board_is_deposed(host->member, own))
        (void)sdb__file_lock_set(host->fd, F_WRLCK, LOCKS_DEPOSED(own->seat), own->token);
}

/* True if a host has taken the peer over. */
static bool answer(struct peer *peer)
{
    const struct hello hello = peer->hello;
    const bool is_guest = hello.kind == HELLO_OPEN || hello.kind == HELLO_JOIN;
    const bool writes = hello.slot && !MUTANT(guest_rights_unchecked);
    enum welcome_code code = is_guest ? WELCOME_AGAIN : WELCOME_OK;
    const struct host *deposed = NULL;

    if (hello.kind > HELLO_PROBE ||
        (hello.version != PROTOCOL_VERSION && hello.version != PROTOCOL_VERSION_PREVIOUS))
        code = WELCOME_VERSION;
    else if (is_guest && hello.slot > SLOTS_MAX)
        code = WELCOME_DENIED;
    (void)pthread_mutex_lock(&hosts_mutex);
    for (struct host *host = hosts; host && code == WELCOME_AGAIN; host = host->next) {
        bool has_rights;

        if (host->db->device != hello.proof.device || host->db->inode != hello.proof.inode ||
            !host->has_place || host->is_reader)
            continue;
        /* The guest may have lied about its file, but the locks are read from the host's. */
        has_rights = sdb__rights_verify(host->fd, writes, &hello.proof);
        if (!host_is_deposed(host)) {
            sdb__file_lock_show_pid(host->fd, F_WRLCK);
            code = has_rights ? sdb__host_admit(host, peer) : WELCOME_DENIED;
        } else if (has_rights && hello.slot) {
            deposed = host;
        } else if (has_rights) {
            show_deposition(host);
        }
    }
    /* A board that was created on a full disk has no name, and only it shows who was deposed. */
    if (!is_guest || code != WELCOME_OK)
        sdb__peer_refuse(peer, code, deposed && code == WELCOME_AGAIN ? deposed->member->file.fd
                                                                      : -1);
    (void)pthread_mutex_unlock(&hosts_mutex);
    return is_guest && code == WELCOME_OK;
}

static void drop_peer(struct peer *peer)
{
    sdb__channel_close(&peer->channel);
    sdb__mem_free(&sdb__mem_default, peer);
}

/* False if the hello has not come yet. Otherwise the peer is no longer the caller's. */
static bool take_hello(struct peer *peer)
{
    size_t size = sizeof peer->hello;
    struct descriptor none;
    const int error = sdb__rendezvous_receive(peer->channel.socket.fd, &peer->hello, &size, &none);

    sdb__rendezvous_close(&none);
    if (error == EAGAIN || error == EINTR) return false;
    if (size != sizeof peer->hello) peer->hello.version = 0;
    if (error || !answer(peer)) drop_peer(peer);
    return true;
}

/* ---- the thread --------------------------------------------------------------------------- */

static void remove_pending(struct listener *l, unsigned at)
{
    for (l->pending_count--; at < l->pending_count; at++) l->pending[at] = l->pending[at + 1];
}

static void accept_peer(struct listener *l, int socket)
{
    struct peer *peer = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *peer);
    const int error = peer ? sdb__rendezvous_accept(socket, &peer->channel.socket) : ENOMEM;

    if (error) {
        sdb__mem_free(&sdb__mem_default, peer);
        if (error != EAGAIN && !atomic_load(&l->stops))
            sdb__clock_sleep_ns(EXHAUSTED_PAUSE_MS * SDB_MS_NS);
        return;
    }
    if (l->pending_count == PENDING_MAX) {
        drop_peer(l->pending[0]);
        remove_pending(l, 0);
    }
    l->pending[l->pending_count++] = peer;
}

static void create_descriptor(struct descriptor *out, int (*create)(void))
{
    if (out->fd >= 0) return;
    sdb__fork_block();
    (void)sdb__descriptor_finish(out, create());
}

/* Under hosts_mutex. False if the host has to be polled. */
static bool watch_host(const struct listener *l, struct host *host)
{
    if (host->watch <= 0)
        host->watch = sdb__os_open_watch_add(l->notify.fd, host->db->real_path);
    return host->watch > 0 || errno == ENOENT;
}

/* A deposed owner stays reachable until there is a next one, to pass on an unnamed board. */
static bool needs_socket_file(const struct host *host)
{
    struct address next;

    if (!host->has_place || host->is_reader) return false;
    if (host_is_deposed(host) && sdb__board_find_owner(host->member, host->fd, &next)) return false;
    return sdb__file_lock_conflicts(host->fd, F_WRLCK, LOCKS_WANTS_SOCKET, 0);
}

/* Creates the socket files that are wanted, and accepts their guests. */
static void tend_socket_files(struct listener *l)
{
    char events[1024];
    bool are_watched = true;

    (void)pthread_mutex_lock(&hosts_mutex);
    create_descriptor(&l->notify, sdb__os_open_watch_create);
    (void)!read(l->notify.fd, events, sizeof events);
    for (struct host *host = hosts; host; host = host->next) {
        are_watched &= watch_host(l, host);
        if (needs_socket_file(host)) {
            create_descriptor(&l->socket_files, sdb__os_poll_set_create);
            if (l->socket_files.fd >= 0 && sdb__socket_file_listen(host) &&
                sdb__os_poll_set_add(l->socket_files.fd, host->socket.fd) != 0)
                sdb__socket_file_close(host);
        }
        if (host->socket.fd >= 0) accept_peer(l, host->socket.fd);
    }
    l->next_tick_ns = are_watched ? 0 : sdb__clock_now_ns() + TICK_MS * SDB_MS_NS;
    (void)pthread_mutex_unlock(&hosts_mutex);
}

static void *run_listener(void *context)
{
    enum { ABSTRACT, NOTIFY, FILES, PEERS };
    struct listener *l = context;
    struct pollfd inputs[PEERS + PENDING_MAX];

    sdb__thread_introduce("sdb-listener", false);
    while (!atomic_load(&l->stops)) {
        inputs[ABSTRACT] = (struct pollfd){l->socket.fd, POLLIN, 0};
        inputs[NOTIFY] = (struct pollfd){l->notify.fd, POLLIN, 0};
        inputs[FILES] = (struct pollfd){l->socket_files.fd, POLLIN, 0};
        for (unsigned i = 0; i < l->pending_count; i++)
            inputs[PEERS + i] = (struct pollfd){l->pending[i]->channel.socket.fd, POLLIN, 0};
        if (poll(inputs, PEERS + l->pending_count,
                 l->next_tick_ns ? TICK_MS : OS_LISTEN_POLL_MS) < 0) {
            sdb__clock_sleep_ns(EXHAUSTED_PAUSE_MS * SDB_MS_NS);
            continue;
        }
        if ((inputs[ABSTRACT].revents | inputs[NOTIFY].revents | inputs[FILES].revents) & POLLNVAL)
            break; /* the program has closed our descriptors */
        for (unsigned i = l->pending_count; i-- > 0;)
            if (inputs[PEERS + i].revents && take_hello(l->pending[i])) remove_pending(l, i);
        if (atomic_load(&l->stops)) break;
        if (inputs[ABSTRACT].revents) accept_peer(l, l->socket.fd);
        if (inputs[NOTIFY].revents || inputs[FILES].revents ||
            (l->next_tick_ns && sdb__clock_now_ns() >= l->next_tick_ns))
            tend_socket_files(l);
    }
    while (l->pending_count) drop_peer(l->pending[--l->pending_count]);
    return NULL;
}

static int start(void)
{
    struct listener *l = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *l);
    int error;

    if (!l) return ENOMEM;
    l->token = sdb__file_lock_token();
    l->notify.fd = l->socket_files.fd = -1;
    if (OS_HAS_CONTAINERS) l->next_tick_ns = sdb__clock_now_ns() + TICK_MS * SDB_MS_NS;
    sdb__rendezvous_name(l->token, l->name);
    error = sdb__rendezvous_listen(l->name, &l->socket);
    if (!error && !sdb__thread_start_small(&l->thread, STACK_BYTES, run_listener, l))
        error = EAGAIN;
    if (!error) {
        running = l;
        return 0;
    }
    if (l->socket.fd >= 0) sdb__os_local_unlisten(l->socket.fd, l->name);
    sdb__rendezvous_close(&l->socket);
    sdb__mem_free(&sdb__mem_default, l);
    return error;
}

static void stop(void)
{
    atomic_store(&running->stops, true);
    sdb__os_local_unlisten(running->socket.fd, running->name);
    (void)pthread_join(running->thread, NULL);
    sdb__rendezvous_close(&running->socket);
    sdb__rendezvous_close(&running->notify);
    sdb__rendezvous_close(&running->socket_files);
    sdb__mem_free(&sdb__mem_default, running);
    running = NULL;
}

int sdb__listener_add(struct host *host, uint64_t *out_token)
{
    int error;

    (void)pthread_mutex_lock(&life_mutex);
    error = running ? 0 : start();
    if (!error) {
        *out_token = running->token;
        (void)pthread_mutex_lock(&hosts_mutex);
        host->next = hosts;
        hosts = host;
        host->is_listed = true;
        if (running->notify.fd >= 0) (void)watch_host(running, host);
        (void)pthread_mutex_unlock(&hosts_mutex);
    }
    (void)pthread_mutex_unlock(&life_mutex);
    return error;
}

void sdb__listener_remove(struct host *host)
{
    struct host **link = &hosts;

    if (!host->is_listed) return;
    host->is_listed = false;
    (void)pthread_mutex_lock(&life_mutex);
    (void)pthread_mutex_lock(&hosts_mutex);
    while (*link != host) link = &(*link)->next;
    *link = host->next;
    sdb__socket_file_close(host);
    for (link = &hosts; *link && (*link)->watch != host->watch;) link = &(*link)->next;
    if (host->watch > 0 && !*link) sdb__os_open_watch_remove(running->notify.fd, host->watch);
    (void)pthread_mutex_unlock(&hosts_mutex);
    if (!hosts) stop();
    (void)pthread_mutex_unlock(&life_mutex);
}
