/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_channel.c: frames in shared memory. See share_channel.h.
 *
 * No wake-up is lost: the waiter sets `is_asleep` and then reads `sent`, the sender does the
 * opposite, and all four accesses are sequentially consistent.
 */
#include "index/kv/share/share_channel.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/thread.h"
#include "engine/platform/os.h"

enum { SIDE_OWNER, SIDE_GUEST };
enum { OFFER_NONE, OFFER_OPEN, OFFER_ACCEPTED };
enum { FRAME_BYTES = 124 * 1024, LINE_BYTES = 64 };
/* A spin should outlast the wake-up of a peer that was asleep, or the two would never meet. */
enum { SPIN_NS = 60000, SPINS_PER_CLOCK = 32, MISSES_MAX = 6 };

struct side {
    _Alignas(LINE_BYTES) _Atomic uint32_t sent;
    _Atomic uint32_t size, has_more; /* of the last frame */
    _Atomic int cpu;                 /* that it was sent from */
    _Alignas(LINE_BYTES) _Atomic uint32_t is_asleep;
};

struct mailbox {
    struct side sides[2];
    _Alignas(LINE_BYTES) _Atomic uint32_t offer;
    _Alignas(LINE_BYTES) uint8_t frame[FRAME_BYTES];
};

/* ---- setting up --------------------------------------------------------------------------- */

static int start_channel(struct channel *channel, struct mailbox *mailbox, unsigned side)
{
    if (!mailbox) return errno;
    channel->mailbox = mailbox;
    channel->side = side;
    channel->has_lost_peer = false;
    channel->sent = channel->received = channel->misses = channel->skipped = 0;
    return fcntl(channel->socket.fd, F_SETFL, 0) == 0 ? 0 : errno; /* waits block from now on */
}

void *sdb__shared_memory_create(const char *label, size_t size, bool peer_writes,
                                struct descriptor *out_memory)
{
    void *mapping;
    int fd;

    sdb__fork_block();
    fd = sdb__os_shared_create(label, size, peer_writes, &mapping);
    if (sdb__descriptor_finish(out_memory, fd) == 0) return mapping;
    if (fd >= 0) (void)munmap(mapping, size);
    return NULL;
}

void *sdb__shared_memory_map(int memory, size_t size, bool writes)
{
    void *mapping;

    sdb__fork_block();
    mapping = sdb__os_shared_map(memory, size, writes);
    sdb__fork_unblock();
    return mapping;
}

int sdb__channel_create(struct channel *channel, struct descriptor *out_memory)
{
    struct mailbox *mailbox =
        sdb__shared_memory_create("sdb-channel", sizeof *mailbox, true, out_memory);

    return start_channel(channel, mailbox, SIDE_OWNER);
}

int sdb__channel_attach(struct channel *channel, int memory)
{
    struct mailbox *mailbox = sdb__shared_memory_map(memory, sizeof *mailbox, true);

    return start_channel(channel, mailbox, SIDE_GUEST);
}

void sdb__channel_close(struct channel *channel)
{
    if (channel->mailbox) channel->mailbox->sides[channel->side].is_asleep = 1; /* for put_frame */
    if (channel->mailbox) (void)munmap(channel->mailbox, sizeof(struct mailbox));
    channel->mailbox = NULL;
    /* A child that is between vfork() and exec() has a copy of the descriptor. */
    if (channel->socket.fd >= 0) (void)shutdown(channel->socket.fd, SHUT_RDWR);
    sdb__rendezvous_close(&channel->socket);
}

void sdb__channel_watch(struct channel *channel, bool (*keep_waiting)(struct channel *channel))
{
    const struct timeval slice = {0, keep_waiting ? CHANNEL_SLICE_MS * 1000 : 0};

    channel->keep_waiting = keep_waiting;
    (void)setsockopt(channel->socket.fd, SOL_SOCKET, SO_RCVTIMEO, &slice, sizeof slice);
}

bool sdb__channel_is_closed(const struct channel *channel)
{
    struct pollfd socket = {.fd = channel->socket.fd, .events = POLLHUP}; /* macOS needs that */

    return poll(&socket, 1, 0) > 0 && socket.revents;
}

/* ---- waiting ------------------------------------------------------------------------------ */

static struct side *peer_of(const struct channel *channel)
{
    return &channel->mailbox->sides[!channel->side];
}

static bool has_frame(const struct channel *channel)
{
    return atomic_load(&peer_of(channel)->sent) != channel->received;
}

/*
 * Spinning helps only while the peer runs on another processor. After n misses in a row, only one
 * wait in 2^n spins, so that a busy machine wastes little.
 */
static bool spin(struct channel *channel)
{
    const int peer_cpu = atomic_load_explicit(&peer_of(channel)->cpu, memory_order_relaxed);
    uint64_t until;

    if (channel->is_slow || (peer_cpu >= 0 && peer_cpu == sdb__os_current_processor()) ||
        ++channel->skipped < 1u << channel->misses)
        return false;
    channel->skipped = 0;
    until = sdb__clock_now_ns() + SPIN_NS;
    do {
        for (unsigned i = 0; i < SPINS_PER_CLOCK; i++) {
            if (has_frame(channel)) {
                channel->misses = 0;
                return true;
            }
            pause_briefly();
        }
    } while (sdb__clock_now_ns() < until);
    if (channel->misses < MISSES_MAX) channel->misses++;
    return false;
}

static enum channel_result sleep_for_frame(struct channel *channel)
{
    _Atomic uint32_t *is_asleep = &channel->mailbox->sides[channel->side].is_asleep;
    const uint64_t slice_ns = CHANNEL_SLICE_MS * UINT64_C(1000000);
    enum channel_result result = CHANNEL_OK;
    uint64_t asked_ns = sdb__clock_now_ns();

    while (result == CHANNEL_OK && !has_frame(channel)) {
        uint8_t bell;
        ssize_t size;

        atomic_store(is_asleep, 1);
        if (has_frame(channel)) break;
        size = recv(channel->socket.fd, &bell, 1, 0);
        if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) {
            result = CHANNEL_CLOSED;
        } else if (size < 0 && channel->keep_waiting &&
                   (errno == EAGAIN || sdb__clock_now_ns() - asked_ns >= slice_ns)) {
            if (!channel->keep_waiting(channel)) result = CHANNEL_TIMEOUT;
            asked_ns = sdb__clock_now_ns();
        }
    }
    atomic_store(is_asleep, 0);
    return has_frame(channel) ? CHANNEL_OK : result; /* a peer may answer and then exit */
}

static enum channel_result await_frame(struct channel *channel)
{
    const enum channel_result result =
        has_frame(channel) || spin(channel) ? CHANNEL_OK : sleep_for_frame(channel);

    channel->is_slow = false;
    if (result != CHANNEL_OK) return result;
    return atomic_load(&peer_of(channel)->sent) == ++channel->received ? CHANNEL_OK
                                                                       : CHANNEL_CLOSED;
}

/* ---- messages ----------------------------------------------------------------------------- */

/* False if the peer is seen to have gone. */
static bool put_frame(struct channel *channel, const uint8_t *data, size_t size, bool has_more)
{
    struct side *own = &channel->mailbox->sides[channel->side], *peer = peer_of(channel);

    if (size) memcpy(channel->mailbox->frame, data, size);
    atomic_store_explicit(&own->size, (uint32_t)size, memory_order_relaxed);
    atomic_store_explicit(&own->has_more, has_more, memory_order_relaxed);
    atomic_store_explicit(&own->cpu, sdb__os_current_processor(), memory_order_relaxed);
    atomic_store(&own->sent, ++channel->sent);
    return !atomic_load(&peer->is_asleep) || !atomic_exchange(&peer->is_asleep, 0) ||
           send(channel->socket.fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT) >= 0 || errno != EPIPE;
}

enum channel_result sdb__channel_send(struct channel *channel, const uint8_t *data, size_t size)
{
    size_t at = 0;

    for (;; at += FRAME_BYTES) {
        /* An empty frame asks for the next. */
        const enum channel_result result = at ? await_frame(channel) : CHANNEL_OK;

        if (result != CHANNEL_OK) return result;
        if (size - at <= FRAME_BYTES) break;
        (void)put_frame(channel, data + at, FRAME_BYTES, true);
    }
    if (!put_frame(channel, at ? data + at : data, size - at, false)) channel->has_lost_peer = true;
    return CHANNEL_OK;
}

enum channel_result sdb__channel_receive(struct channel *channel, const sdb_allocator *allocator,
                                         struct buffer *message, size_t max_size)
{
    const struct side *peer = peer_of(channel);
    sdb_status status = SDB_OK;

    message->size = 0;
    for (;;) {
        const enum channel_result result = await_frame(channel);
        size_t size;

        if (result != CHANNEL_OK) return result;
        size = atomic_load_explicit(&peer->size, memory_order_relaxed);
        if (size > FRAME_BYTES || size > max_size) return CHANNEL_CLOSED;
        max_size -= size;
        if (status == SDB_OK)
            status = sdb__buffer_append(allocator, message, channel->mailbox->frame, size);
        if (!atomic_load_explicit(&peer->has_more, memory_order_relaxed))
            return status == SDB_OK ? CHANNEL_OK : CHANNEL_NOMEM;
        if (size < FRAME_BYTES) return CHANNEL_CLOSED;
        (void)put_frame(channel, NULL, 0, false);
    }
}

void sdb__channel_offer(struct channel *channel)
{
    atomic_store(&channel->mailbox->offer, OFFER_OPEN);
}

static bool close_offer(struct channel *channel, uint32_t outcome)
{
    uint32_t expected = OFFER_OPEN;

    return atomic_compare_exchange_strong(&channel->mailbox->offer, &expected, outcome);
}

bool sdb__channel_accept(struct channel *channel)
{
    return close_offer(channel, OFFER_ACCEPTED);
}

bool sdb__channel_withdraw(struct channel *channel)
{
    return close_offer(channel, OFFER_NONE);
}
