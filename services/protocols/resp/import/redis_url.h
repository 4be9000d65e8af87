/* SPDX-License-Identifier: Apache-2.0 */
/* redis_url.h: the URL of a Redis or Valkey server. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_URL_H
#define SDB_SERVICES_PROTOCOLS_RESP_IMPORT_REDIS_URL_H

#include <sdb/kv.h>

#include "engine/net/url.h"

enum { REDIS_URL_MAX = 2048 };

struct redis_url {
    struct url parts; /* without a target */
    char credentials[REDIS_URL_MAX];
    sdb_slice user, password; /* point into `credentials` */
    int database;             /* -1 if the URL names none */
};

/* SDB_INVALID. No message quotes the URL, because it may hold a password. */
sdb_status sdb__redis_url_parse(const char *text, struct redis_url *out_url);

#endif
