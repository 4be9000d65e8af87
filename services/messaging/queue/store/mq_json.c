/* SPDX-License-Identifier: Apache-2.0 */
/* mq_json.c: reads the options of queues and messages from JSON. */
#include "engine/base/status.h"
#include "services/messaging/queue/store/mq.h"

sdb_status sdb__mq_parse_options(struct json object, struct arena *arena,
                                 sdb_mq_options *out_options)
{
    struct json_field fields[] = {
        {.name = "visibility_ms"}, {.name = "max_attempts"}, {.name = "retry_ms"},
        {.name = "max_retry_ms"}, {.name = "ttl_ms"}, {.name = "dedupe_ms"},
        {.name = "push_concurrency"}, {.name = "at_most_once"}, {.name = "push_url"},
        {.name = "push_authorization"}};
    sdb_mq_options options = {.size = sizeof options};
    uint64_t *const numbers[] = {&options.visibility_ms, &options.max_attempts, &options.retry_ms,
                                 &options.max_retry_ms,  &options.ttl_ms,       &options.dedupe_ms,
                                 &options.push_concurrency};
    const struct json_field *field = fields;
    bool at_most_once = false;

    TRY(sdb__fields_find(object, fields, sizeof fields / sizeof *fields));
    /* A 0 would silently select the default, which only for the TTL means "none". */
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        TRY(sdb__field_number(field++, numbers[i] != &options.ttl_ms, SDB_MQ_DURATION_MAX_MS,
                              numbers[i]));
    TRY(sdb__field_flag(field++, &at_most_once));
    TRY(sdb__field_text(field++, arena, &options.push_url));
    TRY(sdb__field_text(field, arena, &options.push_authorization));
    options.at_most_once = at_most_once;
    *out_options = options;
    return SDB_OK;
}

sdb_status sdb__mq_parse_send_options(const struct json_field *fields, struct arena *arena,
                                      sdb_mq_send_options *out_options)
{
    uint64_t priority = 0;

    TRY(sdb__field_number(&fields[0], 0, SDB_MQ_PRIORITY_MAX, &priority));
    *out_options = (sdb_mq_send_options){sizeof *out_options, .priority = (unsigned)priority};
    TRY(sdb__field_number(&fields[1], 0, SDB_MQ_DURATION_MAX_MS, &out_options->delay_ms));
    TRY(sdb__field_number(&fields[2], 1, SDB_MQ_DURATION_MAX_MS, &out_options->ttl_ms));
    return sdb__field_text(&fields[3], arena, &out_options->dedupe_key);
}
