/* SPDX-License-Identifier: Apache-2.0 */
/* resp_tracking.h: CLIENT TRACKING, which tells a client when to drop what it has cached. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_TRACKING_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_TRACKING_H

#include "services/protocols/resp/resp.h"

/* For an admitted command of a connection that tracks, before it runs. */
void sdb__tracking_note_read(struct resp_call *call, sdb_slice key);
/* For one with too many keys to register. Its reply is followed by an invalidation of all keys. */
void sdb__tracking_note_long_read(struct resp_call *call);
/* For each command of such a connection, after its keys. */
void sdb__tracking_note_command(struct resp_call *call);
/*
 * On the writer, for a change that is about to be committed. A key without data means all. With an
 * expiry, the change happens at that time.
 */
void sdb__tracking_note_change(struct resp_call *call, sdb_slice key, uint64_t expiry_ms);
/*
 * Before and after a write; both need service->tracking. The second invalidates the keys that the
 * writer has noted. `commit` is server_write.own_commit.
 */
void sdb__tracking_expect_changes(struct resp_service *service);
void sdb__tracking_adopt_changes(struct resp_service *service, uint64_t commit);

/*
 * The expiry of a noted key must be looked up before its command runs, because afterwards an
 * expired key looks like a missing one. The loop takes the keys, a reader adds their expiries, and
 * the loop then starts their timers and frees the buffer.
 */
bool sdb__tracking_has_new_keys(const struct resp_connection *connection);
struct buffer sdb__tracking_take_new_keys(struct resp_connection *connection);
void sdb__tracking_look_up(struct resp_call *call, const struct buffer *keys);
void sdb__tracking_watch_expiries(struct resp_connection *connection, struct buffer *keys);

/* Sends the invalidations that waited for a reply. */
void sdb__tracking_flush(struct resp_connection *connection);
void sdb__tracking_end(struct resp_connection *connection);

#endif
