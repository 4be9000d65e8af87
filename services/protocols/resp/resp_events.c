/* SPDX-License-Identifier: Apache-2.0 */
/* resp_events.c: keyspace notifications, which are published when their transaction commits. */
#include <stdio.h>

#include "services/protocols/resp/resp_config.h"
#include "services/protocols/resp/resp_store.h"
#include "services/protocols/resp/resp_tracking.h"

/* Publishes on "__KIND@DATABASE__:NAME". A keyspace without a number stands there by its name. */
static sdb_status publish_event(struct resp_call *call, const char *kind, sdb_slice name,
                                sdb_slice payload)
{
    const int number = sdb__resp_database_number(call->service, call->space);
    char prefix[RESP_SPACE_NAME_MAX + 32];
    const int size = number < 0 ? snprintf(prefix, sizeof prefix, "__%s@%s__:", kind, call->space)
                                : snprintf(prefix, sizeof prefix, "__%s@%d__:", kind, number);

    return sdb__resp_add_message(call->service, (sdb_slice){prefix, (size_t)size}, name, payload);
}

/* The change stream omits an expiry that has passed by the time it is read. */
static sdb_status track_expiry(struct resp_call *call, sdb_slice key)
{
    struct resp_entry entry;
    uint64_t expiry_ms = 0;

    TRY(sdb__resp_find(call, key, &entry));
    if (entry.type != RESP_NONE) TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    if (expiry_ms) sdb__tracking_note_change(call, key.size ? key : RESP_EMPTY, expiry_ms);
    return SDB_OK;
}

sdb_status sdb__resp_notify(struct resp_call *call, char event_class, const char *event,
                            sdb_slice key)
{
    const struct resp_config *config = &call->service->config;

    if (config->max_bytes || resp_reports(config, 'x')) TRY(sdb__expiry_note(call, key));
    if (call->service->has_trackers) TRY(track_expiry(call, key));
    if (!resp_reports(config, event_class)) return SDB_OK;
    if (resp_reports(config, 'K')) TRY(publish_event(call, "keyspace", key, topic_text(event)));
    if (resp_reports(config, 'E')) TRY(publish_event(call, "keyevent", topic_text(event), key));
    return SDB_OK;
}
