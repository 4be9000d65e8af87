/* SPDX-License-Identifier: Apache-2.0 */
/* resp_events.c: keyspace notifications, which are published when their transaction commits. */
#include <stdio.h>

#include "services/protocols/resp/resp_config.h"
#include "services/protocols/resp/resp_store.h"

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

sdb_status sdb__resp_notify(struct resp_call *call, char event_class, const char *event,
                            sdb_slice key)
{
    const struct resp_config *config = &call->service->config;

    if (config->max_bytes || resp_reports(config, 'x')) TRY(sdb__expiry_note(call, key));
    if (!resp_reports(config, event_class)) return SDB_OK;
    if (resp_reports(config, 'K')) TRY(publish_event(call, "keyspace", key, topic_text(event)));
    if (resp_reports(config, 'E')) TRY(publish_event(call, "keyevent", topic_text(event), key));
    return SDB_OK;
}
