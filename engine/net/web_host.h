/* SPDX-License-Identifier: Apache-2.0 */
/* web_host.h: the host parser of the WHATWG URL Standard, for web_url.c. */
#ifndef SDB_ENGINE_NET_WEB_HOST_H
#define SDB_ENGINE_NET_WEB_HOST_H

#include <stddef.h>

#include "engine/base/status.h"

/* A DNS name has at most 253 bytes, but its Unicode form may be longer. */
enum { WEB_HOST_MAX = 1024 };

/* The messages do not quote the URL, because it may contain a credential. */
#define INVALID_WEB_URL(why) FAIL(SDB_INVALID, "invalid URL: %s", why)

/* Writes the normalized form of a domain, an IPv4 address or a bracketed IPv6 address. */
sdb_status sdb__web_host_parse(const char *text, size_t size, char out_host[WEB_HOST_MAX + 1]);

#endif
