/* SPDX-License-Identifier: Apache-2.0 */
/*
 * protobuf_decode.c: converts the wire format to JSON.
 *
 * The records of a field may be scattered over a message, so each message is first read into an
 * array that is sorted by field. The last scalar wins, as does the last field of a oneof. Several
 * records of a singular message are read as one, which merges them.
 */
#include <stdlib.h>

#include "engine/text/utf8.h"
#include "services/web/translate/protobuf.h"

struct occurrence {
    const uint8_t *data; /* as in pb_record, like `value` */
    uint64_t value;
    uint32_t field; /* an index into the type's fields */
    uint32_t order;
};

struct occurrences {
    struct occurrence *items;
    size_t count;
};

struct decoder {
    const struct pb_mapping *mapping;
    struct text_writer *out;
    unsigned depth;
};

enum { NO_FIELD = PB_MAX_FIELDS, ONEOF_CLOSED };

static sdb_status write_message(struct decoder *d, const struct pb_type *type,
                                struct occurrences parts, bool only_members);

static sdb_slice bytes_of(struct occurrence item)
{
    return pb_bytes((struct pb_record){.data = item.data, .value = item.value});
}

static struct occurrence last_of(struct occurrences run)
{
    return run.count ? run.items[run.count - 1] : (struct occurrence){0};
}

/* Removes the occurrences of one field from the front of a sorted array. */
static struct occurrences take(struct occurrences *rest, size_t field)
{
    struct occurrences run = {rest->items, 0};

    for (; rest->count && rest->items->field == field; rest->items++, rest->count--) run.count++;
    return run;
}

static sdb_status fail_invalid(const struct pb_type *type)
{
    return FAIL(SDB_INVALID, "invalid %.*s", SHOWN(type->name));
}

static int compare_occurrences(const void *left, const void *right)
{
    const struct occurrence *a = left, *b = right;

    if (a->field != b->field) return a->field < b->field ? -1 : 1;
    return (a->order > b->order) - (a->order < b->order);
}

/* Marks what precedes the last change of each oneof. Inlining would put the array in each level. */
__attribute__((noinline)) static void resolve_oneofs(const struct pb_type *type,
                                                     struct occurrences all)
{
    uint16_t winners[PB_MAX_FIELDS + 1]; /* the field's index + 1, 0, or ONEOF_CLOSED */

    memset(winners, 0, (type->oneof_count + 1) * sizeof *winners);
    for (size_t i = all.count; i--;) {
        const uint16_t candidate = (uint16_t)(all.items[i].field + 1);
        const unsigned oneof = type->fields[all.items[i].field].oneof;

        if (!oneof) continue;
        winners[oneof] = !winners[oneof] || winners[oneof] == candidate ? candidate : ONEOF_CLOSED;
        if (winners[oneof] == ONEOF_CLOSED) all.items[i].field = NO_FIELD;
    }
}

/* A record with an unexpected wire type is an unknown field. An empty packed one adds nothing. */
static bool holds_value(const struct pb_field *field, struct pb_record record)
{
    return field && field->kind != PB_GROUP &&
           (record.wire == sdb__pb_traits(field->kind)->wire ||
            (field->is_repeated && record.wire == PB_LEN && record.value));
}

/* The caller frees all->items, also after a failure. */
static sdb_status read_fields(const struct decoder *d, const struct pb_type *type,
                              struct occurrences parts, struct occurrences *all)
{
    size_t capacity = 0, sorted = 1;

    for (size_t i = 0; i < parts.count; i++) {
        struct pb_reader reader = {.rest = bytes_of(parts.items[i])};

        while (sdb__pb_next(&reader)) {
            const struct pb_record record = reader.record;
            const struct pb_field *field = sdb__pb_field_by_number(type, (int32_t)record.number);

            if (!holds_value(field, record)) continue;
            TRY(sdb__mem_reserve(d->out->allocator, &all->items, &capacity, all->count + 1,
                                 sizeof *all->items));
            all->items[all->count] = (struct occurrence){
                record.data, record.value, (uint32_t)(field - type->fields), (uint32_t)all->count};
            all->count++;
        }
        if (reader.is_malformed) return fail_invalid(type);
    }
    if (type->oneof_count) resolve_oneofs(type, *all);
    while (sorted < all->count && all->items[sorted - 1].field <= all->items[sorted].field)
        sorted++;
    if (sorted < all->count) qsort(all->items, all->count, sizeof *all->items, compare_occurrences);
    return SDB_OK;
}

static sdb_status write_scalar(struct decoder *d, const struct pb_field *field,
                               struct occurrence item, bool is_key)
{
    const sdb_slice bytes = bytes_of(item);
    const struct pb_field *named =
        field->type ? sdb__pb_field_by_number(field->type, (int32_t)item.value) : NULL;

    if (field->kind == PB_STRING) {
        if (!utf8_is_valid(bytes.data, bytes.size))
            return FAIL(SDB_INVALID, "the string %.*s is not UTF-8", SHOWN(field->name));
        sdb__write_string(d->out, bytes.data, bytes.size);
    } else if (field->kind == PB_BYTES) {
        sdb__write_base64(d->out, bytes.data, bytes.size);
    } else if (field->kind == PB_BOOL) {
        (is_key ? write_cstring : write_text)(d->out, item.value ? "true" : "false");
    } else if (pb_has_form(field, PB_FORM_NULL)) {
        write_text(d->out, "null");
    } else if (named) {
        sdb__write_string(d->out, named->name.data, named->name.size);
    } else {
        sdb__pb_write_number(field->kind, item.value, is_key, d->out);
    }
    return check_reply_size(d->out);
}

/* Without an occurrence, it writes the default value. */
static sdb_status write_single(struct decoder *d, const struct pb_field *field,
                               struct occurrences run)
{
    return field->kind == PB_MESSAGE && field->type ? write_message(d, field->type, run, false)
                                                    : write_scalar(d, field, last_of(run), false);
}

static sdb_status write_packed(struct decoder *d, const struct pb_field *field, sdb_slice values)
{
    struct pb_reader reader = {.rest = values, .record.wire = sdb__pb_traits(field->kind)->wire};

    while (sdb__pb_next_packed(&reader)) {
        write_separator(d->out);
        TRY(write_scalar(d, field, (struct occurrence){.value = reader.record.value}, false));
    }
    if (!reader.is_malformed) return SDB_OK;
    return FAIL(SDB_INVALID, "invalid packed field %.*s", SHOWN(field->name));
}

static sdb_status write_field(struct decoder *d, const struct pb_field *field,
                              struct occurrences run)
{
    const bool is_map = pb_has_form(field, PB_FORM_MAP_ENTRY);

    if (!field->is_repeated) return write_single(d, field, run);
    write_text(d->out, is_map ? "{" : "[");
    for (size_t i = 0; i < run.count; i++) {
        const struct occurrences one = {&run.items[i], 1};

        if (run.items[i].data && sdb__pb_traits(field->kind)->wire != PB_LEN) {
            TRY(write_packed(d, field, bytes_of(run.items[i])));
            continue;
        }
        write_separator(d->out);
        TRY(is_map ? write_message(d, field->type, one, true) : write_single(d, field, one));
    }
    write_text(d->out, is_map ? "}" : "]");
    return SDB_OK;
}

static sdb_status write_members(struct decoder *d, const struct pb_type *type,
                                struct occurrences rest)
{
    const bool emit_defaults = d->mapping->emit_defaults;

    if (type->form == PB_FORM_MAP_ENTRY) {
        TRY(write_scalar(d, &type->fields[0], last_of(take(&rest, 0)), true));
        write_text(d->out, ":");
        return write_single(d, &type->fields[1], take(&rest, 1));
    }
    for (size_t i = 0; i < type->field_count && (rest.count || emit_defaults); i++) {
        const struct pb_field *field = &type->fields[i];
        const struct occurrences run = take(&rest, i);
        const bool is_set =
            run.count && (field->has_presence || field->is_repeated || last_of(run).value);

        if (!is_set && (field->has_presence || !emit_defaults)) continue;
        write_member_key(d->out, d->mapping->proto_names ? field->name : field->json_name);
        TRY(write_field(d, field, run));
    }
    return SDB_OK;
}

/* Fails for a path that would not convert back to itself. */
static bool write_field_mask(struct text_writer *out, struct occurrences paths)
{
    struct text_writer text = {.allocator = out->allocator};
    bool is_valid = true;

    for (size_t i = 0; i < paths.count; i++) {
        const sdb_slice path = bytes_of(paths.items[i]);

        is_valid &= utf8_is_valid(path.data, path.size);
        if (i) write_text(&text, ",");
        for (const char *at = path.data, *end = at + path.size; at < end; at++) {
            char c = *at;

            if (c == '_' && at + 1 < end && ascii_is_lower(at[1]))
                c = (char)ascii_to_upper(*++at);
            else if (c == '_' || c == ',' || ascii_is_upper(c))
                is_valid = false;
            sdb__write_bytes(&text, &c, 1);
        }
    }
    sdb__write_string(out, slice_of_writer(&text).data, text.buffer.size);
    out->failed |= text.failed;
    writer_done(&text);
    return is_valid;
}

static sdb_status write_any_members(struct decoder *d, struct occurrences rest)
{
    const sdb_slice url = bytes_of(last_of(take(&rest, 0)));
    const struct pb_type *type = sdb__pb_find_message(&d->mapping->schema, url);
    struct occurrence value = last_of(take(&rest, 1));

    if (!url.size && !value.value) return SDB_OK;
    if (!type) return FAIL(SDB_INVALID, "%.*s is not in the descriptor set", SHOWN(url));
    write_text(d->out, "\"@type\":");
    sdb__write_string(d->out, url.data, url.size);
    if (type->form != PB_FORM_OBJECT) write_text(d->out, ",\"value\":");
    return write_message(d, type, (struct occurrences){&value, 1}, type->form == PB_FORM_OBJECT);
}

static sdb_status write_form(struct decoder *d, const struct pb_type *type, struct occurrences rest)
{
    const size_t first = rest.count ? rest.items->field : 0;
    struct pb_time time;

    switch (type->form) {
    case PB_FORM_WRAPPER:
    case PB_FORM_VALUE: return write_field(d, &type->fields[first], take(&rest, first));
    case PB_FORM_TIMESTAMP:
    case PB_FORM_DURATION:
        time.seconds = (int64_t)last_of(take(&rest, 0)).value;
        time.nanos = (int32_t)last_of(take(&rest, 1)).value;
        return sdb__pb_write_time(type->form, time, d->out) ? SDB_OK : fail_invalid(type);
    case PB_FORM_FIELD_MASK: return write_field_mask(d->out, rest) ? SDB_OK : fail_invalid(type);
    default:
        write_text(d->out, "{");
        TRY(type->form == PB_FORM_ANY ? write_any_members(d, rest) : write_members(d, type, rest));
        write_text(d->out, "}");
        return SDB_OK;
    }
}

/* With `only_members`, it continues the JSON object of a map or an Any, which adds no depth. */
static sdb_status write_message(struct decoder *d, const struct pb_type *type,
                                struct occurrences parts, bool only_members)
{
    struct occurrences all = {0};
    sdb_status status;

    d->depth += !only_members;
    if (d->depth > PB_MAX_DEPTH)
        return FAIL(SDB_LIMIT, "messages are nested more than %d deep", PB_MAX_DEPTH);
    status = read_fields(d, type, parts, &all);
    if (status == SDB_OK) status = (only_members ? write_members : write_form)(d, type, all);
    if (all.items) sdb__mem_free(d->out->allocator, all.items);
    d->depth -= !only_members;
    return status == SDB_OK ? check_reply_size(d->out) : status;
}

sdb_status sdb__pb_to_json(const struct pb_mapping *mapping, const struct pb_type *type,
                           sdb_slice message, struct text_writer *out)
{
    struct decoder d = {.mapping = mapping, .out = out};
    struct occurrence whole = {.data = message.data, .value = message.size};

    return write_message(&d, type, (struct occurrences){&whole, 1}, false);
}
