/* SPDX-License-Identifier: Apache-2.0 */
/*
 * protobuf_schema.c: loads a FileDescriptorSet.
 *
 * The first pass lists the types, and the second reads their fields and the methods, so files may
 * come in any order.
 */
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "services/web/translate/protobuf.h"

/* Field numbers in descriptor.proto. Every descriptor has its name in field 1. */
enum { NAME = 1, SET_FILE = 1, ENUM_VALUE = 2, VALUE_NUMBER = 2, SERVICE_METHOD = 2 };
enum { FILE_PACKAGE = 2, FILE_MESSAGE = 4, FILE_ENUM = 5, FILE_SERVICE = 6, FILE_SYNTAX = 12 };
enum { MESSAGE_FIELD = 2, MESSAGE_NESTED = 3, MESSAGE_ENUM = 4, MESSAGE_OPTIONS = 7 };
enum { FIELD_NUMBER = 3, FIELD_LABEL = 4, FIELD_TYPE = 5, FIELD_TYPE_NAME = 6 };
enum { FIELD_OPTIONS = 8, FIELD_ONEOF = 9, FIELD_JSON_NAME = 10 };
enum { METHOD_INPUT = 2, METHOD_OUTPUT = 3, METHOD_CLIENT_STREAM = 5, METHOD_SERVER_STREAM = 6 };
enum { OPTION_PACKED = 2, OPTION_MAP_ENTRY = 7, LABEL_REPEATED = 3 };

enum { MAX_NAME = 512, MAX_FIELD_NUMBER = (1 << 29) - 1, MAX_SCHEMA_BYTES = 32 << 20 };

#define WELL_KNOWN(name) "google.protobuf." name

static const struct {
    const char *name;
    enum pb_form form;
    bool is_repeated;
    char kinds[7]; /* of the fields 1, 2, ... */
} well_known[] = {
    {WELL_KNOWN("Any"), PB_FORM_ANY, false, {PB_STRING, PB_BYTES}},
    {WELL_KNOWN("Timestamp"), PB_FORM_TIMESTAMP, false, {PB_INT64, PB_INT32}},
    {WELL_KNOWN("Duration"), PB_FORM_DURATION, false, {PB_INT64, PB_INT32}},
    {WELL_KNOWN("FieldMask"), PB_FORM_FIELD_MASK, true, {PB_STRING}},
    {WELL_KNOWN("Value"), PB_FORM_VALUE, false,
     {PB_ENUM, PB_DOUBLE, PB_STRING, PB_BOOL, PB_MESSAGE, PB_MESSAGE}},
    {WELL_KNOWN("Struct"), PB_FORM_WRAPPER, true, {PB_MESSAGE}},
    {WELL_KNOWN("ListValue"), PB_FORM_WRAPPER, true, {PB_MESSAGE}},
    {WELL_KNOWN("DoubleValue"), PB_FORM_WRAPPER, false, {PB_DOUBLE}},
    {WELL_KNOWN("FloatValue"), PB_FORM_WRAPPER, false, {PB_FLOAT}},
    {WELL_KNOWN("Int64Value"), PB_FORM_WRAPPER, false, {PB_INT64}},
    {WELL_KNOWN("UInt64Value"), PB_FORM_WRAPPER, false, {PB_UINT64}},
    {WELL_KNOWN("Int32Value"), PB_FORM_WRAPPER, false, {PB_INT32}},
    {WELL_KNOWN("UInt32Value"), PB_FORM_WRAPPER, false, {PB_UINT32}},
    {WELL_KNOWN("BoolValue"), PB_FORM_WRAPPER, false, {PB_BOOL}},
    {WELL_KNOWN("StringValue"), PB_FORM_WRAPPER, false, {PB_STRING}},
    {WELL_KNOWN("BytesValue"), PB_FORM_WRAPPER, false, {PB_BYTES}},
};

struct loader {
    struct arena *arena;
    struct pb_schema *schema;
    struct buffer types; /* of the first pass */
};

static sdb_status fail_malformed(void)
{
    return FAIL(SDB_INVALID, "not a descriptor set; create one with "
                             "protoc --include_imports --descriptor_set_out=FILE");
}

static sdb_slice bytes_of(sdb_slice descriptor, uint32_t number)
{
    return pb_bytes(sdb__pb_last(descriptor, number, PB_LEN));
}

static uint64_t number_of(sdb_slice descriptor, uint32_t number)
{
    return sdb__pb_last(descriptor, number, PB_VARINT).value;
}

static bool next_child(struct pb_reader *reader, uint32_t number)
{
    while (sdb__pb_next(reader))
        if (reader->record.number == number && reader->record.wire == PB_LEN) return true;
    return false;
}

/* Checks the framing, which sdb__pb_last does not report, and that the name is an identifier. */
static sdb_status read_name(sdb_slice descriptor, uint32_t number, sdb_slice *out_name)
{
    struct pb_reader reader = {.rest = descriptor};

    *out_name = slice_of_text("");
    while (next_child(&reader, number)) *out_name = pb_bytes(reader.record);
    if (reader.is_malformed || (number == NAME && !out_name->size)) return fail_malformed();
    for (size_t i = 0; i < out_name->size; i++) {
        const char c = ((const char *)out_name->data)[i];

        if (!ascii_is_alnum(c) && c != '_' && c != '.') return fail_malformed();
    }
    return SDB_OK;
}

static sdb_status read_full_name(struct loader *loader, sdb_slice scope, char separator,
                                 sdb_slice descriptor, sdb_slice *out_name)
{
    const size_t offset = scope.size ? scope.size + 1 : 0;
    sdb_slice name;
    char *text;

    TRY(read_name(descriptor, NAME, &name));
    if (offset + name.size > MAX_NAME)
        return FAIL(SDB_INVALID, "a full name is longer than %d bytes", MAX_NAME);
    if (loader->arena->used_bytes > MAX_SCHEMA_BYTES)
        return FAIL(SDB_INVALID, "the schema needs more than %d bytes", MAX_SCHEMA_BYTES);
    text = sdb__arena_alloc(loader->arena, offset + name.size);
    if (!text) return SDB_NOMEM;
    memcpy(text, scope.data, scope.size);
    text[scope.size] = separator;
    memcpy(text + offset, name.data, name.size);
    *out_name = (sdb_slice){text, offset + name.size};
    return SDB_OK;
}

/* `scope` is a message, or stands for a file. MAX_NAME bounds the recursion. */
static sdb_status list_types(struct loader *loader, const struct pb_type *scope, uint32_t messages,
                             uint32_t enums)
{
    for (struct pb_reader reader = {.rest = scope->descriptor}; sdb__pb_next(&reader);) {
        const uint32_t number = reader.record.number;
        struct pb_type type = {.descriptor = pb_bytes(reader.record),
                               .is_proto3 = scope->is_proto3};

        if (number != messages && number != enums) continue;
        TRY(read_full_name(loader, scope->name, '.', type.descriptor, &type.name));
        if (number == enums)
            type.form =
                slice_is_text(type.name, WELL_KNOWN("NullValue")) ? PB_FORM_NULL : PB_FORM_ENUM;
        else if (number_of(bytes_of(type.descriptor, MESSAGE_OPTIONS), OPTION_MAP_ENTRY))
            type.form = PB_FORM_MAP_ENTRY;
        TRY(sdb__buffer_append(loader->arena->allocator, &loader->types, &type, sizeof type));
        if (number == messages) TRY(list_types(loader, &type, MESSAGE_NESTED, MESSAGE_ENUM));
    }
    return SDB_OK;
}

static int compare_types(const void *left, const void *right)
{
    const struct pb_type *a = left, *b = right;

    return compare_bytes(a->name.data, a->name.size, b->name.data, b->name.size);
}

static bool is_enum(const struct pb_type *type)
{
    return type->form == PB_FORM_ENUM || type->form == PB_FORM_NULL;
}

static const struct pb_type *find_type(const struct pb_schema *schema, const char *name,
                                       size_t size)
{
    const struct pb_type key = {.name = {name, size}};

    return bsearch(&key, schema->types, schema->type_count, sizeof key, compare_types);
}

const struct pb_type *sdb__pb_find_message(const struct pb_schema *schema, sdb_slice name)
{
    const char *text = name.data;
    const struct pb_type *type;
    size_t start = name.size;

    while (start && text[start - 1] != '/') start--;
    type = find_type(schema, text + start, name.size - start);
    return type && !is_enum(type) ? type : NULL;
}

const struct pb_field *sdb__pb_field_by_name(const struct pb_type *type, sdb_slice name)
{
    for (size_t i = 0; i < type->field_count; i++)
        if (slices_equal(type->fields[i].json_name, name)) return &type->fields[i];
    for (size_t i = 0; i < type->field_count; i++)
        if (slices_equal(type->fields[i].name, name)) return &type->fields[i];
    return NULL;
}

const struct pb_field *sdb__pb_field_by_number(const struct pb_type *type, int32_t number)
{
    size_t low = 0, high = type->field_count;

    while (low < high) {
        const size_t middle = (low + high) / 2;

        if (type->fields[middle].number < number)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == type->field_count || type->fields[low].number != number) return NULL;
    return &type->fields[low];
}

/* protoc writes a reference as a full name after a dot. */
static sdb_status resolve(const struct loader *loader, sdb_slice reference, bool wants_enum,
                          const struct pb_type **out_type)
{
    if (!reference.size) return fail_malformed();
    *out_type = find_type(loader->schema, (const char *)reference.data + 1, reference.size - 1);
    if (!*out_type)
        return FAIL(SDB_INVALID, "the type %.*s is missing; run protoc with --include_imports",
                    SHOWN(reference));
    return is_enum(*out_type) == wants_enum ? SDB_OK : fail_malformed();
}

/* Descriptors that come from generated code or server reflection have no JSON names. */
static sdb_status derive_json_name(struct loader *loader, struct pb_field *field)
{
    const char *name = field->name.data;
    char *camel = sdb__arena_alloc(loader->arena, field->name.size);
    size_t size = 0;

    if (!camel) return SDB_NOMEM;
    for (size_t i = 0; i < field->name.size; i++)
        if (name[i] != '_')
            camel[size++] = (char)(i && name[i - 1] == '_' ? ascii_to_upper(name[i]) : name[i]);
    field->json_name = (sdb_slice){camel, size};
    return SDB_OK;
}

static sdb_status load_field(struct loader *loader, struct pb_type *type, sdb_slice descriptor,
                             struct pb_field *field)
{
    const uint64_t number = number_of(descriptor, FIELD_NUMBER);
    const uint64_t kind = number_of(descriptor, FIELD_TYPE);
    const struct pb_record oneof = sdb__pb_last(descriptor, FIELD_ONEOF, PB_VARINT);
    const struct pb_record packed =
        sdb__pb_last(bytes_of(descriptor, FIELD_OPTIONS), OPTION_PACKED, PB_VARINT);

    TRY(read_name(descriptor, NAME, &field->name));
    if (is_enum(type)) {
        field->json_name = field->name;
        field->number = (int32_t)number_of(descriptor, VALUE_NUMBER);
        return SDB_OK;
    }
    if (!number || number > MAX_FIELD_NUMBER || !kind || kind > PB_SINT64 ||
        oneof.value >= type->field_count)
        return fail_malformed();
    field->number = (int32_t)number;
    field->kind = (enum pb_kind)kind;
    field->oneof = oneof.number ? (unsigned)oneof.value + 1 : 0;
    if (field->oneof > type->oneof_count) type->oneof_count = field->oneof;
    field->is_repeated = number_of(descriptor, FIELD_LABEL) == LABEL_REPEATED;
    field->is_packed = field->is_repeated && sdb__pb_traits(field->kind)->wire != PB_LEN &&
                       (packed.number ? packed.value != 0 : type->is_proto3);
    field->has_presence =
        !field->is_repeated && (field->oneof || kind == PB_MESSAGE || !type->is_proto3);
    if (kind == PB_MESSAGE || kind == PB_ENUM)
        TRY(resolve(loader, bytes_of(descriptor, FIELD_TYPE_NAME), kind == PB_ENUM, &field->type));
    field->json_name = bytes_of(descriptor, FIELD_JSON_NAME);
    return field->json_name.size ? SDB_OK : derive_json_name(loader, field);
}

/* Aliases in an enum stay in the order of the descriptor, because the first one is written. */
static int compare_fields(const void *left, const void *right)
{
    const struct pb_field *a = left, *b = right;

    if (a->number != b->number) return a->number < b->number ? -1 : 1;
    return (a->name.data > b->name.data) - (a->name.data < b->name.data);
}

static bool has_fields(const struct pb_type *type, const char *kinds, bool is_repeated)
{
    if (type->field_count != strlen(kinds)) return false;
    for (size_t i = 0; i < type->field_count; i++)
        if (type->fields[i].number != (int32_t)i + 1 || (char)type->fields[i].kind != kinds[i] ||
            type->fields[i].is_repeated != is_repeated)
            return false;
    return true;
}

static bool is_map_entry(const struct pb_type *type)
{
    const struct pb_field *key = type->fields;

    return type->field_count == 2 && !key->type &&
           (key->kind == PB_STRING || key->kind == PB_BOOL || sdb__pb_traits(key->kind)->bits) &&
           has_fields(type, (char[]){(char)key[0].kind, (char)key[1].kind, 0}, false);
}

static sdb_status load_type(struct loader *loader, struct pb_type *type)
{
    const uint32_t member = is_enum(type) ? (uint32_t)ENUM_VALUE : (uint32_t)MESSAGE_FIELD;
    struct pb_reader reader = {.rest = type->descriptor};

    while (next_child(&reader, member)) type->field_count++;
    if (type->field_count > PB_MAX_FIELDS)
        return FAIL(SDB_INVALID, "%.*s has more than %d members", SHOWN(type->name), PB_MAX_FIELDS);
    type->fields = arena_array(loader->arena, type->field_count, sizeof *type->fields);
    if (!type->fields) return SDB_NOMEM;
    reader.rest = type->descriptor;
    for (size_t i = 0; next_child(&reader, member); i++)
        TRY(load_field(loader, type, pb_bytes(reader.record), &type->fields[i]));
    qsort(type->fields, type->field_count, sizeof *type->fields, compare_fields);
    if (type->form == PB_FORM_MAP_ENTRY) return is_map_entry(type) ? SDB_OK : fail_malformed();
    for (size_t i = 0; i < sizeof well_known / sizeof *well_known; i++) {
        if (!slice_is_text(type->name, well_known[i].name)) continue;
        if (!has_fields(type, well_known[i].kinds, well_known[i].is_repeated))
            return FAIL(SDB_INVALID, "%s does not have its standard fields", well_known[i].name);
        type->form = well_known[i].form;
    }
    return SDB_OK;
}

static sdb_status load_service(struct loader *loader, sdb_slice package, sdb_slice service)
{
    sdb_slice scope = {"", 0}, name = {"", 0};

    TRY(read_full_name(loader, package, '.', service, &scope));
    for (struct pb_reader reader = {.rest = service}; next_child(&reader, SERVICE_METHOD);) {
        const sdb_slice descriptor = pb_bytes(reader.record);
        struct pb_method *method = arena_array(loader->arena, 1, sizeof *method);

        if (!method) return SDB_NOMEM;
        TRY(read_full_name(loader, scope, '/', descriptor, &name));
        method->path = arena_join(loader->arena, "/", name);
        if (!method->path) return SDB_NOMEM;
        TRY(resolve(loader, bytes_of(descriptor, METHOD_INPUT), false, &method->input));
        TRY(resolve(loader, bytes_of(descriptor, METHOD_OUTPUT), false, &method->output));
        method->is_streaming = number_of(descriptor, METHOD_CLIENT_STREAM) ||
                               number_of(descriptor, METHOD_SERVER_STREAM);
        method->next = loader->schema->methods;
        loader->schema->methods = method;
    }
    return SDB_OK;
}

static sdb_status index_types(struct loader *loader, sdb_slice set)
{
    struct pb_schema *schema = loader->schema;
    struct pb_reader files = {.rest = set};

    while (next_child(&files, SET_FILE)) {
        struct pb_type file = {.descriptor = pb_bytes(files.record)};
        const sdb_slice syntax = bytes_of(file.descriptor, FILE_SYNTAX);

        TRY(read_name(file.descriptor, FILE_PACKAGE, &file.name));
        file.is_proto3 = slice_is_text(syntax, "proto3");
        if (syntax.size && !file.is_proto3 && !slice_is_text(syntax, "proto2"))
            return FAIL(SDB_INVALID, "the syntax must be proto2 or proto3, got \"%.*s\"",
                        SHOWN(syntax));
        TRY(list_types(loader, &file, FILE_MESSAGE, FILE_ENUM));
    }
    if (files.is_malformed || !loader->types.size) return fail_malformed();
    schema->types = sdb__arena_alloc(loader->arena, loader->types.size);
    if (!schema->types) return SDB_NOMEM;
    memcpy(schema->types, loader->types.data, loader->types.size);
    schema->type_count = loader->types.size / sizeof *schema->types;
    qsort(schema->types, schema->type_count, sizeof *schema->types, compare_types);
    return SDB_OK;
}

sdb_status sdb__pb_load(struct arena *arena, sdb_slice descriptor_set, struct pb_schema *out)
{
    struct loader loader = {.arena = arena, .schema = out};
    sdb_status status;

    *out = (struct pb_schema){0};
    status = index_types(&loader, descriptor_set);
    sdb__buffer_done(arena->allocator, &loader.types);
    TRY(status);
    for (size_t i = 0; i < out->type_count; i++) TRY(load_type(&loader, &out->types[i]));
    for (struct pb_reader files = {.rest = descriptor_set}; next_child(&files, SET_FILE);) {
        struct pb_reader services = {.rest = pb_bytes(files.record)};
        const sdb_slice package = bytes_of(services.rest, FILE_PACKAGE);

        while (next_child(&services, FILE_SERVICE))
            TRY(load_service(&loader, package, pb_bytes(services.record)));
    }
    return SDB_OK;
}
