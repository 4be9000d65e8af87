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
/* For a change that is about to be committed. On the loop, it needs service->tracking. */
void sdb__tracking_note_change(struct resp_call *call, sdb_slice key);
/* On the loop: invalidates the keys that a worker has noted. */
void sdb__tracking_adopt_changes(const struct resp_service *detached);
/* Needs service->tracking. */
void sdb__tracking_poll(struct resp_service *service);

/* Sends the invalidations that waited for a reply. */
void sdb__tracking_flush(struct resp_connection *connection);
void sdb__tracking_end(struct resp_connection *connection);

#endif
