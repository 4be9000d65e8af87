/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_listener.c: the one thread that accepts guests for all shared databases of a process.
 *
 * It runs while the process has a host, and blocks without a timeout. Any local process can
 * connect, so a connection costs only a slot in a small table until it has proved its rights with
 * a descriptor of the database file. When the table is full, the oldest connection is dropped.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "index/kv/share/share_host.h"

enum { PENDING_MAX = 64, STACK_BYTES = 64 * 1024, EXHAUSTED_PAUSE_MS = 10 };

struct listener {
    struct descriptor socket;
    uint64_t token;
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

/* True if the descriptor gives the access that the guest asks for. Sets the file's identity. */
static bool proves_rights(int fd, struct hello *hello)
{
    const int flags = fd >= 0 ? fcntl(fd, F_GETFL) : -1;
    const int mode = flags & (O_ACCMODE | O_PATH);
    struct stat about;

    if (flags < 0 || fstat(fd, &about) != 0) return false;
    hello->device = about.st_dev;
    hello->inode = about.st_ino;
    return mode == O_RDWR || (mode == O_RDONLY && (!hello->slot || MUTANT(guest_rights_unchecked)));
}

static bool is_about(const struct host *host, const struct hello *hello)
{
    return host->device == hello->device && host->inode == hello->inode;
}

/* True if a host has taken the peer over. */
static bool answer(struct peer *peer, struct descriptor *proof)
{
    const struct hello hello = peer->hello;
    const bool is_guest = hello.kind == HELLO_OPEN || hello.kind == HELLO_JOIN;
    const bool has_proof = proof->fd >= 0, has_rights = proves_rights(proof->fd, &peer->hello);
    enum welcome_code code = is_guest ? WELCOME_AGAIN : WELCOME_OK;
    const struct hello file = peer->hello;

    sdb__rendezvous_close(proof);
    if (hello.kind > HELLO_YIELD || hello.version != PROTOCOL_VERSION) code = WELCOME_VERSION;
    else if (is_guest && (!has_rights || hello.slot > SLOTS_MAX)) code = WELCOME_DENIED;
    (void)pthread_mutex_lock(&hosts_mutex);
    for (struct host *host = hosts; host; host = host->next) {
        if (!is_about(host, &file)) continue;
        if (!atomic_load(&host->is_owner)) {
            if (hello.kind == HELLO_YIELD) sdb__host_yield(host);
            continue;
        }
        if (has_proof) sdb__rendezvous_show_pid(host->fd);
        if (code == WELCOME_AGAIN) code = sdb__host_admit(host, peer);
    }
    (void)pthread_mutex_unlock(&hosts_mutex);
    if (is_guest && code == WELCOME_OK) return true;
    sdb__peer_refuse(peer, code);
    return false;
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
    struct descriptor proof;
    const int error = sdb__rendezvous_receive(peer->channel.socket.fd, &peer->hello, &size, &proof);

    if (error == EAGAIN || error == EINTR) return false;
    if (error == EMFILE) sdb__peer_refuse(peer, WELCOME_EXHAUSTED);
    if (size != sizeof peer->hello) peer->hello.version = 0;
    if (error || !answer(peer, &proof)) drop_peer(peer);
    return true;
}

/* ---- the thread --------------------------------------------------------------------------- */

static void remove_pending(struct listener *l, unsigned at)
{
    for (l->pending_count--; at < l->pending_count; at++) l->pending[at] = l->pending[at + 1];
}

static void accept_peer(struct listener *l)
{
    struct peer *peer = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *peer);
    const int error = peer ? sdb__rendezvous_accept(l->socket.fd, &peer->channel.socket) : ENOMEM;

    if (error) {
        sdb__mem_free(&sdb__mem_default, peer);
        if (error != EAGAIN && !atomic_load(&l->stops))
            sdb__clock_sleep_ns(EXHAUSTED_PAUSE_MS * SDB_MS_NS);
        return;
    }
    if (take_hello(peer)) return;
    if (l->pending_count == PENDING_MAX) {
        drop_peer(l->pending[0]);
        remove_pending(l, 0);
    }
    l->pending[l->pending_count++] = peer;
}

static void *run_listener(void *context)
{
    struct listener *l = context;
    struct pollfd sockets[1 + PENDING_MAX];

    sdb__thread_introduce("sdb-listener", false);
    while (!atomic_load(&l->stops)) {
        sockets[0] = (struct pollfd){l->socket.fd, POLLIN, 0};
        for (unsigned i = 0; i < l->pending_count; i++)
            sockets[1 + i] = (struct pollfd){l->pending[i]->channel.socket.fd, POLLIN, 0};
        if (poll(sockets, 1 + l->pending_count, -1) < 0) {
            sdb__clock_sleep_ns(EXHAUSTED_PAUSE_MS * SDB_MS_NS);
            continue;
        }
        if (sockets[0].revents & POLLNVAL) break; /* the program has closed our descriptor */
        for (unsigned i = l->pending_count; i-- > 0;)
            if (sockets[1 + i].revents && take_hello(l->pending[i])) remove_pending(l, i);
        if (sockets[0].revents && !atomic_load(&l->stops)) accept_peer(l);
    }
    while (l->pending_count) drop_peer(l->pending[--l->pending_count]);
    return NULL;
}

static int start(void)
{
    struct listener *l = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *l);
    int error;

    if (!l) return ENOMEM;
    l->token = sdb__rendezvous_token();
    error = sdb__rendezvous_listen(l->token, &l->socket);
    if (!error && !sdb__thread_start_small(&l->thread, STACK_BYTES, run_listener, l))
        error = EAGAIN;
    if (!error) {
        running = l;
        return 0;
    }
    sdb__rendezvous_close(&l->socket);
    sdb__mem_free(&sdb__mem_default, l);
    return error;
}

static void stop(void)
{
    atomic_store(&running->stops, true);
    (void)shutdown(running->socket.fd, SHUT_RDWR);
    (void)pthread_join(running->thread, NULL);
    sdb__rendezvous_close(&running->socket);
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
        (void)pthread_mutex_unlock(&hosts_mutex);
    }
    (void)pthread_mutex_unlock(&life_mutex);
    return error;
}

void sdb__listener_remove(struct host *host)
{
    struct host **link = &hosts;

    (void)pthread_mutex_lock(&life_mutex);
    (void)pthread_mutex_lock(&hosts_mutex);
    while (*link != host) link = &(*link)->next;
    *link = host->next;
    (void)pthread_mutex_unlock(&hosts_mutex);
    if (!hosts) stop();
    (void)pthread_mutex_unlock(&life_mutex);
}
