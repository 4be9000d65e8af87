/* SPDX-License-Identifier: Apache-2.0 */
/* resp_feed.h: follows the database's change stream for CLIENT TRACKING. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_ADMIN_RESP_FEED_H
#define SDB_SERVICES_PROTOCOLS_RESP_ADMIN_RESP_FEED_H

#include "engine/base/bytes.h"
#include "services/protocols/resp/resp.h"

/* In a list of texts, each follows its size as a u32. A text without data has this size. */
#define RESP_NO_TEXT UINT32_MAX

static inline bool resp_append_text(const sdb_allocator *allocator, struct buffer *to,
                                    sdb_slice text)
{
    uint8_t size[4];

    put_u32(size, text.data ? (uint32_t)text.size : RESP_NO_TEXT);
    return sdb__buffer_reserve(allocator, to, to->size + sizeof size + text.size) == SDB_OK &&
           sdb__buffer_append(allocator, to, size, sizeof size) == SDB_OK &&
           (!text.data || sdb__buffer_append(allocator, to, text.data, text.size) == SDB_OK);
}

/* Adds two texts, or none: the keyspace with its NUL, and the key. */
static inline bool resp_append_key(const sdb_allocator *allocator, struct buffer *to,
                                   const char *space, sdb_slice key)
{
    const size_t size = to->size;

    if (resp_append_text(allocator, to, (sdb_slice){space, strlen(space) + 1}) &&
        resp_append_text(allocator, to, key.size ? key : (sdb_slice){"", 0}))
        return true;
    to->size = size;
    return false;
}

static inline sdb_slice resp_next_text(const struct buffer *texts, size_t *at)
{
    const uint32_t size = get_u32(texts->data + *at);
    const sdb_slice text = {size == RESP_NO_TEXT ? NULL : texts->data + *at + 4,
                            size == RESP_NO_TEXT ? 0 : size};

    *at += 4 + text.size;
    return text;
}

/* In a list of changes: the three numbers, and then two texts. */
struct resp_change {
    uint64_t commit, expiry_ms, author_id; /* each may be 0 */
    const char *space;
    sdb_slice key; /* without data if any key may have changed */
};

static inline bool resp_append_change(const sdb_allocator *allocator, struct buffer *to,
                                      struct resp_change change)
{
    const size_t size = to->size;

    if (sdb__buffer_append(allocator, to, &change, offsetof(struct resp_change, space)) == SDB_OK &&
        resp_append_text(allocator, to, (sdb_slice){change.space, strlen(change.space) + 1}) &&
        resp_append_text(allocator, to, change.key))
        return true;
    to->size = size;
    return false;
}

static inline struct resp_change resp_next_change(const struct buffer *changes, size_t *at)
{
    struct resp_change change;

    memcpy(&change, changes->data + *at, offsetof(struct resp_change, space));
    *at += offsetof(struct resp_change, space);
    change.space = resp_next_text(changes, at).data;
    change.key = resp_next_text(changes, at);
    return change;
}

struct resp_feed;

struct resp_feed_handler {
    /* Neither this nor `polled` may close the feed. */
    void (*changed)(void *context, struct resp_change change);
    void (*polled)(void *context);
    /* Ends a wait, also after the feed was closed. `error` is NULL if the stream has opened. */
    void (*opened)(struct resp_connection *connection, const char *error);
};

/* Starts to open the stream. Returns NULL without memory. */
struct resp_feed *sdb__resp_feed_open(sdb_server *server, const struct resp_feed_handler *handler,
                                      void *context);
/* NULL is allowed. */
void sdb__resp_feed_close(struct resp_feed *feed);
/* Unless the stream is open, sets connection->is_waiting, and calls `opened` later. */
sdb_status sdb__resp_feed_await(struct resp_feed *feed, struct resp_connection *connection);
/* While this is set, changes are reported up to one polling interval later. */
void sdb__resp_feed_delay(struct resp_feed *feed, bool is_delayed);
/* Starts to read the latest changes, which a timer also does. */
void sdb__resp_feed_poll(struct resp_feed *feed);

#endif
