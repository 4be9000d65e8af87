/* SPDX-License-Identifier: Apache-2.0 */
/* saga_json.c: reads saga types from JSON, and writes types, sagas, events and calls. */
#include <inttypes.h>
#include <limits.h>
#include <sdb/saga_json.h>

#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"
#include "services/messaging/saga/http/saga_service.h"

/* ---- reading ------------------------------------------------------------------------------ */

sdb_status sdb_saga_check_json(sdb_slice data)
{
    struct json value;

    return data.size ? sdb__fields_parse(data.data, data.size, &value) : SDB_OK;
}

static sdb_status read_url(const struct json_field *field, const struct outbound *outbound,
                           struct arena *arena, const char **out_url)
{
    struct url url;

    TRY(sdb__field_text(field, arena, out_url));
    if (!*out_url) return SDB_OK;
    if (sdb__url_parse(*out_url, &url) != SDB_OK || url.is_websocket)
        return FAIL(SDB_INVALID, "\"%s\" must be an http or https URL without a user name, spaces "
                                 "or non-ASCII characters", field->name);
    return outbound ? sdb__outbound_precheck(outbound, url.host, url.port) : SDB_OK;
}

static sdb_status read_step(struct json object, const struct outbound *outbound,
                            struct arena *arena, sdb_saga_step *step)
{
    enum { NAME, ACTION, COMPENSATION, AUTHORIZATION, FIRST_NUMBER };
    struct json_field fields[] = {
        {.name = "name"}, {.name = "action"}, {.name = "compensation"}, {.name = "authorization"},
        {.name = "timeout_ms"}, {.name = "attempts"}, {.name = "compensation_attempts"},
        {.name = "backoff_ms"}, {.name = "max_backoff_ms"}};
    unsigned *const numbers[] = {&step->timeout_ms, &step->attempts, &step->compensation_attempts,
                                 &step->backoff_ms, &step->max_backoff_ms};

    *step = (sdb_saga_step){0};
    TRY(sdb__fields_find(object, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_require(&fields[NAME]));
    TRY(sdb__field_require(&fields[ACTION]));
    TRY(sdb__field_text(&fields[NAME], arena, &step->name));
    TRY(read_url(&fields[ACTION], outbound, arena, &step->action_url));
    TRY(read_url(&fields[COMPENSATION], outbound, arena, &step->compensation_url));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        uint64_t number = 0;

        TRY(sdb__field_number(&fields[FIRST_NUMBER + i], 1, UINT_MAX, &number));
        *numbers[i] = (unsigned)number;
    }
    return sdb__field_text(&fields[AUTHORIZATION], arena, &step->authorization);
}

static sdb_status read_steps(struct json array, const struct outbound *outbound,
                             struct arena *arena, sdb_saga_type *type)
{
    sdb_saga_step *steps = sdb__arena_alloc(arena, SDB_SAGA_STEPS_MAX * sizeof *steps);
    struct json_steps items = {.of = array};

    if (!steps) return SDB_NOMEM;
    if (!array.from || *array.from != '[') return FAIL(SDB_INVALID, "\"steps\" must be an array");
    type->steps = steps;
    while (sdb__json_next(&items)) {
        sdb_status status;

        if (type->step_count == SDB_SAGA_STEPS_MAX)
            return FAIL(SDB_INVALID, "a saga must have 1 to %d steps", SDB_SAGA_STEPS_MAX);
        status = read_step(items.value, outbound, arena, &steps[type->step_count++]);
        if (status != SDB_OK) return sdb__status_add(status, "step %zu", type->step_count);
    }
    return SDB_OK;
}

sdb_status sdb__saga_parse_type(const char *name, sdb_slice json, const struct outbound *outbound,
                                struct arena *arena, sdb_saga_type *out_type)
{
    enum { STEPS, TIMEOUT, RETENTION, FIRST_TOPIC };
    struct json_field fields[] = {
        {.name = "steps"}, {.name = "timeout_ms"}, {.name = "retention_ms"}, {.name = "start_on"},
        {.name = "abort_on"}, {.name = "completed_event"}, {.name = "compensated_event"}};
    const char **const topics[] = {&out_type->start_on, &out_type->abort_on,
                                   &out_type->completed_event, &out_type->compensated_event};

    *out_type = (sdb_saga_type){.size = sizeof *out_type, .name = name};
    TRY(sdb__fields_of_body(json.data, json.size, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_number(&fields[TIMEOUT], 0, SAGA_MAX_DURATION_MS, &out_type->timeout_ms));
    TRY(sdb__field_number(&fields[RETENTION], 1, SAGA_MAX_DURATION_MS, &out_type->retention_ms));
    for (size_t i = 0; i < sizeof topics / sizeof *topics; i++)
        TRY(sdb__field_text(&fields[FIRST_TOPIC + i], arena, topics[i]));
    return read_steps(fields[STEPS].value, outbound, arena, out_type);
}

sdb_status sdb_saga_define_json(sdb_db *db, sdb_txn *txn, const char *type, sdb_slice json)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    sdb_saga_type parsed;
    sdb_status status = sdb__saga_parse_type(type, json, NULL, &arena, &parsed);

    if (status == SDB_OK) status = sdb_saga_define(db, txn, &parsed);
    sdb__arena_done(&arena);
    return status;
}

/* ---- writing. Names need no escapes, and members are written after a comma. ---------------- */

/* An empty text is left out. */
static void add_text(struct text_writer *out, const char *name, const char *text)
{
    if (!*text) return;
    sdb__write_format(out, ",\"%s\":", name);
    write_cstring(out, text);
}

static void add_number(struct text_writer *out, const char *name, uint64_t number)
{
    sdb__write_format(out, ",\"%s\":%" PRIu64, name, number);
}

static void write_data(struct text_writer *out, sdb_slice data)
{
    struct json value;

    if (!data.size) {
        write_text(out, "null");
    } else if (sdb__fields_parse(data.data, data.size, &value) == SDB_OK) {
        sdb__write_bytes(out, value.from, json_size(value));
    } else if (utf8_is_valid(data.data, data.size)) {
        sdb__write_string(out, data.data, data.size);
    } else {
        write_text(out, "{\"base64\":");
        sdb__write_base64(out, data.data, data.size);
        write_text(out, "}");
    }
}

static void add_data(struct text_writer *out, const char *name, sdb_slice data)
{
    sdb__write_format(out, ",\"%s\":", name);
    write_data(out, data);
}

void sdb__saga_write_plan(struct text_writer *out, const struct saga_plan *plan)
{
    write_text(out, "{\"steps\":[");
    for (size_t i = 0; i < plan->type.step_count; i++) {
        const sdb_saga_step *step = &plan->steps[i].options;

        sdb__write_format(out, "%s\n{\"name\":\"%s\"", i ? "," : "", step->name);
        add_text(out, "action", step->action_url);
        add_text(out, "compensation", step->compensation_url);
        add_number(out, "timeout_ms", step->timeout_ms);
        add_number(out, "attempts", step->attempts);
        add_number(out, "compensation_attempts", step->compensation_attempts);
        add_number(out, "backoff_ms", step->backoff_ms);
        add_number(out, "max_backoff_ms", step->max_backoff_ms);
        write_text(out, "}");
    }
    write_text(out, "\n]");
    add_number(out, "timeout_ms", plan->type.timeout_ms);
    add_number(out, "retention_ms", plan->type.retention_ms);
    add_text(out, "start_on", plan->type.start_on);
    add_text(out, "abort_on", plan->type.abort_on);
    add_text(out, "completed_event", plan->type.completed_event);
    add_text(out, "compensated_event", plan->type.compensated_event);
    write_text(out, "}");
}

static void add_details(struct text_writer *out, const sdb_saga_info *saga)
{
    add_text(out, "key", saga->key);
    add_data(out, "input", saga->input);
    write_text(out, ",\"steps\":[");
    for (unsigned i = 0; i < saga->step_count; i++) {
        const sdb_saga_step_info *step = &saga->steps[i];

        sdb__write_format(out, "%s\n{\"name\":\"%s\"", i ? "," : "", step->name);
        add_text(out, "state", sdb_saga_step_state_name(step->state));
        add_number(out, "attempts", step->attempts);
        add_number(out, "compensation_attempts", step->compensation_attempts);
        if (step->result.size) add_data(out, "result", step->result);
        add_text(out, "message", step->message);
        write_text(out, "}");
    }
    write_text(out, "\n]");
}

void sdb__saga_write_info(struct text_writer *out, const sdb_saga_info *saga, bool with_details)
{
    sdb__write_format(out, "{\"type\":\"%s\",\"id\":\"%s\"", saga->type, saga->id);
    add_text(out, "state", sdb_saga_state_name(saga->state));
    if (saga->state < SDB_SAGA_COMPLETED) {
        add_text(out, "step", saga->steps[saga->step].name);
        add_text(out, "message", saga->steps[saga->step].message);
    }
    add_text(out, "reason", saga->reason);
    add_number(out, "created_ms", saga->created_ms);
    add_number(out, "updated_ms", saga->updated_ms);
    if (saga->due_ms) add_number(out, "due_ms", saga->due_ms);
    if (with_details) add_details(out, saga);
    write_text(out, "}");
}

void sdb__saga_write_event(struct text_writer *out, const sdb_saga_event *event)
{
    sdb__write_format(out, "{\"position\":%" PRIu64, event->position);
    add_text(out, "topic", event->topic);
    add_text(out, "id", event->id);
    add_data(out, "data", event->data);
    add_number(out, "time_ms", event->time_ms);
    write_text(out, "}");
}

/* It is the same in every attempt, because receivers may refuse a known key with another body. */
void sdb__saga_write_call(struct text_writer *out, const struct saga *saga)
{
    const sdb_saga_info *info = &saga->info;
    struct saga_call_keys keys;

    sdb__saga_call_keys(saga, &keys);
    sdb__write_format(out, "{\"type\":\"%s\",\"id\":\"%s\"", info->type, info->id);
    add_text(out, "step", info->steps[info->step].name);
    add_text(out, "phase", info->state == SDB_SAGA_RUNNING ? "action" : "compensation");
    add_text(out, "action_key", keys.action);
    add_data(out, "input", info->input);
    write_text(out, ",\"results\":{");
    for (unsigned i = 0; i <= info->step && info->steps[i].state == SDB_SAGA_STEP_DONE; i++) {
        sdb__write_format(out, "%s\"%s\":", i ? "," : "", info->steps[i].name);
        write_data(out, info->steps[i].result);
    }
    write_text(out, "}}");
}

sdb_status sdb_saga_to_json(const sdb_saga_info *saga,
                            sdb_status (*fn)(void *context, sdb_slice json), void *context)
{
    struct text_writer out = {.allocator = &sdb__mem_default};
    sdb_status status;

    if (!saga || !fn) return FAIL(SDB_INVALID, "sdb_saga_to_json: an argument is NULL");
    sdb__saga_write_info(&out, saga, true);
    write_text(&out, "\n");
    status = out.failed ? SDB_NOMEM : fn(context, (sdb_slice){out.buffer.data, out.buffer.size});
    writer_done(&out);
    return status;
}
