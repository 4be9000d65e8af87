/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log.h: structured log lines, as logfmt or JSON. Any thread may log, and none waits for the
 * reader: a line that finds the buffer full is dropped and counted.
 *
 *     SERVER_LOG(server, LEVEL_WARN, "dropped a slow client", LOG_TEXT("peer", peer),
 *                LOG_NUMBER("queued_bytes", size));
 *
 * The message is a constant. Values are escaped and cut to 512 bytes, and the secret of anything
 * that looks like a token is removed.
 */
#ifndef SDB_SERVICES_CORE_LOG_H
#define SDB_SERVICES_CORE_LOG_H

#include "services/core/service.h"

/* At most 20 warnings and errors a second are written, so that clients cannot flood the log. */
enum log_level { LEVEL_ERROR, LEVEL_WARN, LEVEL_INFO, LEVEL_DEBUG };

struct log_field {
    const char *name;
    const char *text; /* NULL for a number */
    uint64_t number;
};

#define LOG_TEXT(name, value) {(name), (value), 0}
#define LOG_NUMBER(name, value) {(name), NULL, (value)}

/* Takes a message and one or more fields. */
#define SERVER_LOG(server, level, message, ...)                                                    \
    sdb__log(server, level, message, (const struct log_field[]){__VA_ARGS__, {NULL, NULL, 0}})

/* `fields` ends with a NULL name, or is NULL. It leaves sdb_errmsg() unchanged. */
void sdb__log(sdb_server *server, enum log_level level, const char *message,
              const struct log_field *fields);

#endif
