/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_presence.h: finds out whether the client of an unfinished request can still get the reply.
 *
 * A connection can die without a reset, so a server can check on the clients that it trusts. It
 * sends a ping, which is an interim reply with the status 102. The client's answer is an empty
 * line, which HTTP allows between requests. docs/format/peer.md specifies both.
 *
 * Silence is counted in ticks and not measured with the clock, so a server that was itself stopped
 * does not blame its clients.
 */
#ifndef SDB_ENGINE_NET_HTTP_PRESENCE_H
#define SDB_ENGINE_NET_HTTP_PRESENCE_H

#include "engine/net/http.h"

#define HTTP_PING_ANSWER "\r\n"
/* The milliseconds between the end of the previous reply and the sending of this request. */
#define HTTP_IDLE_HEADER "sdb-idle"
/* A client that half-closes this soon after its request may just have nothing more to send. */
#define HTTP_HALF_CLOSE_NS (250 * NET_MS)

enum {
    HTTP_PING_STATUS = 102,
    HTTP_TICKS_PER_PING = 4,
    HTTP_TICKS_PER_LEASE = 6 /* of silence, after which a wait or a confirmation ends */
};

struct http_presence_options {
    uint64_t tick_ns;
    uint64_t max_silence_ns; /* after a ping; the connection of any request is then reset */
};

/* From now on, checks on the clients that answer pings. Call it at most once. */
void sdb__http_server_check_presence(struct http_server *server,
                                     const struct http_presence_options *options);
/*
 * For `on_request`: this client answers pings. After a request or a confirmation, it awaits the
 * reply for at least HTTP_TICKS_PER_PING.
 */
void sdb__http_enable_pings(struct http_request *request);

/*
 * Marks a request that waits for something. It gets HTTP_HANGUP when its client has been silent for
 * HTTP_TICKS_PER_LEASE, and any hang-up means that the client has left.
 */
void sdb__http_mark_wait(struct http_request *request);

/* True if the client must not be given anything, because it is unlikely to get the reply. */
bool sdb__http_client_has_left(const struct http_request *request);

/* For a wait that has found nothing: its client may be cut off before something arrives. */
void sdb__http_forget_confirmation(struct http_request *request);

enum http_reply_size {
    HTTP_SMALL_REPLY,
    HTTP_UNKNOWN_REPLY, /* the caller then compares it with sdb__http_max_safe_reply */
    HTTP_LARGE_REPLY    /* it needs packets of full size */
};

/* The largest body that is known to reach a confirmed client, or SIZE_MAX. */
size_t sdb__http_max_safe_reply(const struct http_request *request);

/*
 * Returns true if sdb__http_client_has_left is up to date. Otherwise it asks the client, and that
 * holds at the next HTTP_CONFIRMED, HTTP_HANGUP or HTTP_CLOSED. One of them follows within
 * HTTP_TICKS_PER_LEASE. The body must have been read, and the reply not started.
 */
bool sdb__http_confirm_client(struct http_request *request, enum http_reply_size size);

#endif
