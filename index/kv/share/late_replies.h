/* SPDX-License-Identifier: Apache-2.0 */
/*
 * late_replies.h: the replies to slow reads, for the attempts that repeat them (guest_loop.h).
 *
 * A reply answers the same request in any transaction whose snapshot provably has the same result.
 * The caller serializes all calls.
 */
#ifndef SDB_INDEX_KV_SHARE_LATE_REPLIES_H
#define SDB_INDEX_KV_SHARE_LATE_REPLIES_H

#include <sdb/table.h>

#include "index/kv/share/share_guest.h"

struct late_replies {
    sdb_table *_Atomic table; /* struct late_reply by request; NULL if there are none */
    size_t bytes;
    uint64_t added_ns; /* of the last one */
};

struct late_reply;

/* Copies the reply of a call. NULL if it cannot be used again, or without memory. Needs no lock. */
struct late_reply *sdb__late_reply_new(const struct call *call, sdb_status status);
/* Takes over `reply`, which was made from `call`. */
void sdb__late_replies_add(struct late_replies *replies, const struct call *call,
                           struct late_reply *reply);
/* Copies a reply into the call's lane. False if there is none. */
bool sdb__late_replies_find(const struct late_replies *replies, const struct call *call);
void sdb__late_replies_clear(struct late_replies *replies, const sdb_allocator *allocator);

static inline unsigned call_op(const struct call *call)
{
    return call->out->buffer.data[0];
}

static inline sdb_slice call_arguments(const struct call *call)
{
    const struct buffer *request = &call->out->buffer;

    return (sdb_slice){request->data + REQUEST_HEAD, request->size - REQUEST_HEAD};
}

#endif
