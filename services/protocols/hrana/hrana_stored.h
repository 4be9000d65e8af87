/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_stored.h: the SQL texts that an HTTP stream or a WebSocket has stored under ids. */
#ifndef SDB_SERVICES_PROTOCOLS_HRANA_HRANA_STORED_H
#define SDB_SERVICES_PROTOCOLS_HRANA_HRANA_STORED_H

#include "services/protocols/hrana/hrana.h"

/* Zero it and set `service`. It is for one thread at a time. */
struct hrana_stored {
    struct hrana_service *service;
    struct hrana_stored_text *texts;
    size_t count, capacity, bytes;
};

/* Copies the NUL-terminated text. Fails with SDB_INVALID if the id is in use, or with SDB_LIMIT. */
sdb_status sdb__hrana_stored_add(struct hrana_stored *stored, int32_t id, sdb_slice sql);
/* Returns NULL data for an unknown id. */
sdb_slice sdb__hrana_stored_find(const struct hrana_stored *stored, int32_t id);
void sdb__hrana_stored_remove(struct hrana_stored *stored, int32_t id);
void sdb__hrana_stored_clear(struct hrana_stored *stored);
/* Writes the array "stored" of sdb__hrana_decode_single, with the texts that the request uses. */
void sdb__hrana_stored_write(const struct hrana_stored *stored, const struct hrana_request *request,
                             struct text_writer *out);

#endif
