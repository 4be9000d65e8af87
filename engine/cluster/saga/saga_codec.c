/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_codec.c: the records of docs/format/saga.md.
 *
 * One function for each record both encodes and decodes it, so the two cannot disagree. Each field
 * function takes the value to write, and returns that value or the one that it has read.
 */
#include <limits.h>

#include "engine/base/bytes.h"
#include "engine/base/record_version.h"
#include "engine/base/status.h"
#include "engine/cluster/saga/saga_core.h"

enum { RECORD_VERSION = 1 };

struct saga_codec {
    const sdb_allocator *allocator;
    struct buffer *out; /* NULL when decoding */
    const uint8_t *at, *end;
    bool has_failed;
};

static void append(struct saga_codec *codec, const void *data, size_t size)
{
    codec->has_failed |= sdb__buffer_append(codec->allocator, codec->out, data, size) != SDB_OK;
}

static uint64_t code_number(struct saga_codec *codec, uint64_t value, uint64_t max)
{
    uint8_t bytes[VARINT_MAX];
    size_t size;

    if (codec->out) {
        append(codec, bytes, sdb__varint_put(bytes, value));
        return value;
    }
    size = sdb__varint_get(codec->at, codec->end, &value);
    codec->at += size;
    codec->has_failed |= !size || value > max;
    return codec->has_failed ? 0 : value;
}

static unsigned code_count(struct saga_codec *codec, unsigned value)
{
    return (unsigned)code_number(codec, value, UINT_MAX);
}

static sdb_slice code_bytes(struct saga_codec *codec, sdb_slice value, size_t max)
{
    const size_t size = (size_t)code_number(codec, value.size, max);

    if (codec->out) {
        append(codec, value.data, size);
        append(codec, "", 1);
        return value;
    }
    codec->has_failed |= size >= (size_t)(codec->end - codec->at) || codec->at[size];
    if (codec->has_failed) return (sdb_slice){"", 0};
    value = (sdb_slice){codec->at, size};
    codec->at += size + 1;
    return value;
}

static const char *code_text(struct saga_codec *codec, const char *text)
{
    return code_bytes(codec, (sdb_slice){text, text ? strlen(text) : 0}, SDB_SAGA_URL_MAX).data;
}

static const char *code_name(struct saga_codec *codec, const char *name)
{
    name = code_text(codec, name);
    codec->has_failed |= !codec->out && sdb__saga_check_name("a name", name) != SDB_OK;
    return name;
}

static void code_plan(struct saga_codec *codec, struct saga_plan *plan)
{
    sdb_saga_type *type = &plan->type;

    type->name = code_text(codec, type->name);
    type->timeout_ms = code_number(codec, type->timeout_ms, UINT64_MAX);
    type->retention_ms = code_number(codec, type->retention_ms, UINT64_MAX);
    type->start_on = code_text(codec, type->start_on);
    type->abort_on = code_text(codec, type->abort_on);
    type->completed_event = code_text(codec, type->completed_event);
    type->compensated_event = code_text(codec, type->compensated_event);
    type->step_count = (size_t)code_number(codec, type->step_count, SDB_SAGA_STEPS_MAX);
    for (size_t i = 0; i < type->step_count; i++) {
        struct saga_plan_step *step = &plan->steps[i];
        sdb_saga_step *options = &step->options;

        options->name = code_text(codec, options->name);
        step->kind = (enum saga_step_kind)code_number(codec, step->kind, SAGA_HTTP);
        step->has_compensation = code_number(codec, step->has_compensation, 1);
        options->action_url = code_text(codec, options->action_url);
        options->compensation_url = code_text(codec, options->compensation_url);
        options->authorization = code_text(codec, options->authorization);
        options->timeout_ms = code_count(codec, options->timeout_ms);
        options->attempts = code_count(codec, options->attempts);
        options->compensation_attempts = code_count(codec, options->compensation_attempts);
        options->backoff_ms = code_count(codec, options->backoff_ms);
        options->max_backoff_ms = code_count(codec, options->max_backoff_ms);
    }
    codec->has_failed |= !codec->out && sdb__saga_plan_check(plan) != SDB_OK;
}

static bool is_consistent(const struct saga *saga)
{
    const sdb_saga_info *info = &saga->info;

    if (info->state == SDB_SAGA_ANY || info->step >= info->step_count) return false;
    if (saga->is_calling && (!saga_is_active(saga) || !saga_attempts(saga))) return false;
    return strlen(info->key) == SAGA_KEY_DIGITS;
}

static void code_saga(struct saga_codec *codec, struct saga *saga)
{
    sdb_saga_info *info = &saga->info;

    code_plan(codec, &saga->plan);
    info->type = saga->plan.type.name;
    info->step_count = (unsigned)saga->plan.type.step_count;
    info->steps = saga->steps;
    info->id = code_name(codec, info->id);
    info->key = code_name(codec, info->key);
    info->input = code_bytes(codec, info->input, SDB_SAGA_INPUT_MAX);
    info->state = (sdb_saga_state)code_number(codec, info->state, SDB_SAGA_COMPENSATED);
    info->step = code_count(codec, info->step);
    info->reason = code_text(codec, info->reason);
    info->created_ms = code_number(codec, info->created_ms, UINT64_MAX);
    info->updated_ms = code_number(codec, info->updated_ms, UINT64_MAX);
    info->due_ms = code_number(codec, info->due_ms, UINT64_MAX);
    saga->serial = code_number(codec, saga->serial, UINT64_MAX);
    saga->is_calling = code_number(codec, saga->is_calling, 1);
    for (unsigned i = 0; i < info->step_count; i++) {
        sdb_saga_step_info *step = &saga->steps[i];

        step->name = saga->plan.steps[i].options.name;
        step->state = (sdb_saga_step_state)code_number(codec, step->state, SDB_SAGA_STEP_RESOLVED);
        step->attempts = code_count(codec, step->attempts);
        step->compensation_attempts = code_count(codec, step->compensation_attempts);
        step->result = code_bytes(codec, step->result, SDB_SAGA_RESULT_MAX);
        step->message = code_text(codec, step->message);
    }
    codec->has_failed |= !codec->out && !is_consistent(saga);
}

static void code_event(struct saga_codec *codec, sdb_saga_event *event)
{
    event->time_ms = code_number(codec, event->time_ms, UINT64_MAX);
    event->topic = code_name(codec, event->topic);
    event->id = code_name(codec, event->id);
    event->data = code_bytes(codec, event->data, SDB_SAGA_INPUT_MAX);
}

static bool code_record(struct saga_codec *codec, enum saga_record kind, void *record)
{
    if (code_count(codec, RECORD_VERSION) != RECORD_VERSION) return false;
    switch (kind) {
    case SAGA_RECORD_PLAN: code_plan(codec, record); break;
    case SAGA_RECORD_SAGA: code_saga(codec, record); break;
    case SAGA_RECORD_EVENT: code_event(codec, record); break;
    }
    return !codec->has_failed;
}

sdb_status sdb__saga_encode(enum saga_record kind, void *record, const sdb_allocator *allocator,
                            struct buffer *out)
{
    struct saga_codec codec = {.allocator = allocator, .out = out};

    return code_record(&codec, kind, record) ? SDB_OK : FAIL(SDB_NOMEM, "out of memory");
}

sdb_status sdb__saga_decode(enum saga_record kind, sdb_slice bytes, void *out_record)
{
    const uint8_t *start = bytes.size ? bytes.data : "";
    struct saga_codec codec = {.at = start, .end = start + bytes.size};

    TRY(record_check_version(bytes.data, bytes.size, RECORD_VERSION, "a record in sdb/sagas"));
    if (code_record(&codec, kind, out_record) && codec.at == codec.end) return SDB_OK;
    return FAIL(SDB_CORRUPT, "a record in sdb/sagas is damaged");
}
