/* SPDX-License-Identifier: Apache-2.0 */
/* notify_template.h: renders templates in a subset of Mustache, with escaping by context. */
#ifndef SDB_SERVICES_MESSAGING_NOTIFY_STORE_NOTIFY_TEMPLATE_H
#define SDB_SERVICES_MESSAGING_NOTIFY_STORE_NOTIFY_TEMPLATE_H

#include "services/messaging/notify/store/notify_text.h"

enum { TEMPLATE_MAX_OUTPUT = 256 << 10, TEMPLATE_MAX_DEPTH = 8, TEMPLATE_MAX_WORK = 16 << 20 };

enum template_kind {
    TEMPLATE_LINE, /* control characters become spaces */
    TEMPLATE_TEXT,
    TEMPLATE_HTML
};

/*
 * Fails with SDB_INVALID or SDB_LIMIT. If `data` is absent, it only checks the template. It adds
 * the bytes that it examines to *work, which several calls may share.
 */
sdb_status sdb__notify_render(struct notify_pool *pool, enum template_kind kind, const char *source,
                              struct json data, size_t *work, const char **out_text);

#endif
