/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_channel.h: messages between one thread of a guest and one thread of the owner.
 *
 * The two sides take turns writing a frame into shared memory; a long message takes several frames.
 * The side that waits spins for a moment and then sleeps on the channel's socket. The socket only
 * carries wake-ups, and reports the death of the peer.
 *
 * The peer can change the shared memory at any time, so frames are copied out before they are used.
 */
#ifndef SDB_INDEX_KV_SHARE_SHARE_CHANNEL_H
#define SDB_INDEX_KV_SHARE_SHARE_CHANNEL_H

#include "engine/base/mem.h"
#include "index/kv/share/rendezvous.h"

enum { CHANNEL_SLICE_MS = 50 };

enum channel_result {
    CHANNEL_OK,
    CHANNEL_CLOSED,  /* the peer has gone, or has broken the protocol */
    CHANNEL_TIMEOUT, /* keep_waiting returned false */
    CHANNEL_NOMEM    /* the message was received and discarded: the channel is still usable */
};

struct mailbox;

struct channel {
    struct descriptor socket;
    struct mailbox *mailbox; /* NULL: not mapped */
    unsigned side;
    uint32_t sent, received;       /* frames */
    unsigned misses, skipped;      /* spins that failed in a row, and waits without one since */
    bool has_lost_peer;            /* a wake-up could not be delivered */
    bool is_slow;                  /* the next frame will take long: do not spin for it */
    /* If not NULL, it is asked after each CHANNEL_SLICE_MS without a frame. */
    bool (*keep_waiting)(struct channel *channel);
};

/* sdb__os_shared_create and sdb__os_shared_map, fork-safe. NULL with errno on failure. */
void *sdb__shared_memory_create(const char *label, size_t size, bool peer_writes,
                                struct descriptor *out_memory);
void *sdb__shared_memory_map(int memory, size_t size, bool writes);

/* The owner creates the memory, and passes `out_memory` to the guest. Returns 0 or an errno. */
int sdb__channel_create(struct channel *channel, struct descriptor *out_memory);
int sdb__channel_attach(struct channel *channel, int memory);
void sdb__channel_close(struct channel *channel);
/* Sets keep_waiting, which may be NULL. */
void sdb__channel_watch(struct channel *channel, bool (*keep_waiting)(struct channel *channel));

enum channel_result sdb__channel_send(struct channel *channel, const uint8_t *data, size_t size);
/* Replaces the contents of `message`. One of more than `max_size` bytes closes the channel. */
enum channel_result sdb__channel_receive(struct channel *channel, const sdb_allocator *allocator,
                                         struct buffer *message, size_t max_size);
/* True if the peer has closed its end. */
bool sdb__channel_is_closed(const struct channel *channel);

/*
 * The guest offers a commit before it sends it. The owner accepts it just before it logs it, unless
 * the guest has withdrawn it. Only one of those two calls returns true.
 */
void sdb__channel_offer(struct channel *channel);
bool sdb__channel_accept(struct channel *channel);
bool sdb__channel_withdraw(struct channel *channel);

#endif
