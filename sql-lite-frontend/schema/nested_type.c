/* SPDX-License-Identifier: Apache-2.0 */
/* nested_type.c: builds list and struct types, and reads their names. */
#include "sql-lite-frontend/schema/nested_type.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/standard_table.h"

enum { STATEMENT_TYPES_MIB_MAX = 64 };

unsigned sdb__nested_field_find(const struct nested_field *fields, unsigned count, const char *name)
{
    unsigned i = 0;

    while (i < count && sdb__name_compare(fields[i].name, name) != 0) i++;
    return i;
}

static unsigned nesting_depth(const struct nested_field *fields, unsigned count)
{
    unsigned depth = 0;

    for (unsigned i = 0; i < count; i++)
        if (strict_is_nested(fields[i].type) && sdb__nested_type(fields[i].type)->depth > depth)
            depth = sdb__nested_type(fields[i].type)->depth;
    return depth + 1;
}

static sdb_status fail_too_deep(void)
{
    return FAIL(SDB_LIMIT, "lists and structs can be nested at most %d deep", NESTED_DEPTH_MAX);
}

static sdb_status write_type_name(unsigned kind, const struct nested_field *fields, unsigned count,
                                  bool is_standard, struct sql_text *to)
{
    char buffer[STRICT_NAME_MAX];

    for (unsigned i = 0; i < count; i++) {
        const struct strict type = member_type(fields[i].type);
        const char *name = fields[i].name;
        const char *narrow = fields[i].range ? fields[i].range->name : NULL;
        const char *spelling = is_standard ? sdb__standard_name(type, narrow, buffer) : narrow;

        if (type.type == STRICT_INTERVAL) /* ORDERED_NESTED would order it as text */
            return FAIL(SDB_INVALID, "a list or struct cannot hold an INTERVAL; cast it to TEXT");
        if (*name && sdb__nested_field_find(fields, i, name) < i)
            return FAIL(SDB_INVALID, "duplicate struct field name: %.100s", name);
        if (!*name != !*fields->name)
            return FAIL(SDB_INVALID, "either all fields of a struct have names, or none has");
        if (kind == STRICT_STRUCT) sdb__text_add(to, i ? ", " : "STRUCT(");
        if (*name) sdb__text_word(to, name);
        if (*name) sdb__text_add(to, " ");
        if (!type.type) spelling = is_standard ? "\"NULL\"" : "NULL";
        sdb__text_add(to, spelling ? spelling : sdb__strict_name(type, buffer));
        if (!is_standard && to->buffer.size > NESTED_NAME_MAX)
            return FAIL(SDB_LIMIT, "a type name exceeds the limit of %d bytes", NESTED_NAME_MAX);
    }
    sdb__text_add(to, kind == STRICT_STRUCT ? ")" : "[]");
    sdb__text_add_bytes(to, "", 1);
    return to->status;
}

static sdb_status build_nested_type(struct arena *owner, unsigned kind,
                                    const struct nested_field *fields, unsigned count,
                                    struct strict *out)
{
    struct strict type = strict_of(kind);
    struct sql_text name = {.allocator = &sdb__mem_default};
    sdb_status status;

    assert(kind == STRICT_STRUCT || (kind == STRICT_LIST && count == 1));
    if (!count || count > NESTED_FIELDS_MAX)
        return FAIL(SDB_LIMIT, "a struct must have between 1 and %d fields", NESTED_FIELDS_MAX);
    if (nesting_depth(fields, count) > NESTED_DEPTH_MAX) return fail_too_deep();
    status = write_type_name(kind, fields, count, false, &name);
    if (status == SDB_OK) status = write_type_name(kind, fields, count, true, &name);
    if (status == SDB_OK) {
        const char *text = (const char *)name.buffer.data;
        const struct nested_type head = {text, text + strlen(text) + 1,
                                         nesting_depth(fields, count), count};

        status = sdb__nested_type_intern(owner, &head, fields, &type);
    }
    if (status == SDB_OK) *out = type;
    sdb__buffer_done(name.allocator, &name.buffer);
    return status;
}

/* A few words of SQL can derive a large type. A declared one needs no limit beyond its text's. */
sdb_status sdb__nested_type_make(struct arena *owner, unsigned kind,
                                 const struct nested_field *fields, unsigned count,
                                 struct strict *out)
{
    if (sdb__nested_type_bytes(owner) >> 20 >= STATEMENT_TYPES_MIB_MAX)
        return FAIL(SDB_LIMIT, "a statement can create at most %d MiB of list and struct types",
                    STATEMENT_TYPES_MIB_MAX);
    return build_nested_type(owner, kind, fields, count, out);
}

/* ---- names: each reader returns SDB_END for a malformed one ------------------------------- */

static sdb_status read_type(struct parse *p, unsigned depth, struct nested_field *out);

static char peek_type_sign(struct parse *p)
{
    const char *at = p->at;

    p->at = next_word(&at, p->end).text;
    return *p->at;
}

static bool accept_type_text(struct parse *p, const char *text)
{
    (void)peek_type_sign(p);
    if (ascii_ncasecmp(p->at, text, strlen(text)) != 0) return false;
    p->at += strlen(text);
    return true;
}

static sdb_status read_scalar_type(struct parse *p, struct nested_field *out)
{
    size_t size = strcspn(p->at, "([,)>");
    const char *name, *close = p->at[size] == '(' ? strchr(p->at, ')') : NULL;

    if (close) size = (size_t)(close + 1 - p->at);
    while (size && ascii_is_space(p->at[size - 1])) size--;
    name = sdb__string_keep(p->arena, p->at, size);
    if (!name) return SDB_NOMEM;
    p->at += size;
    if (strcmp(name, "NULL") == 0) name = "ANY";
    name = sdb__standard_type_name(name, &out->range);
    return sdb__strict_find_alias(name, &out->type) ? SDB_OK : SDB_END;
}

static sdb_status wrap_in_list(struct parse *p, struct nested_field *field)
{
    const struct nested_field element = {"", field->type, field->range};

    field->range = NULL;
    return build_nested_type(p->arena, STRICT_LIST, &element, 1, &field->type);
}

static sdb_status read_struct_fields(struct parse *p, unsigned depth, struct buffer *fields)
{
    do {
        struct nested_field field = {.name = sdb__parse_name(p, next_word(&p->at, p->end))};

        TRY(p->status);
        if (!field.name || !*field.name) return SDB_END;
        if (strchr(",)[(", peek_type_sign(p)))
            return FAIL(SDB_INVALID, "each field of a declared struct needs a name and a type");
        TRY(read_type(p, depth + 1, &field));
        TRY(sdb__buffer_append(p->arena->allocator, fields, &field, sizeof field));
    } while (accept_type_text(p, ","));
    return accept_type_text(p, ")") ? SDB_OK : SDB_END;
}

static sdb_status read_struct_type(struct parse *p, unsigned depth, struct strict *out)
{
    struct buffer fields = {0};
    sdb_status status = accept_type_text(p, "(") ? read_struct_fields(p, depth, &fields) : SDB_END;

    if (status == SDB_OK)
        status = build_nested_type(p->arena, STRICT_STRUCT, (const void *)fields.data,
                                   (unsigned)(fields.size / sizeof(struct nested_field)), out);
    sdb__buffer_done(p->arena->allocator, &fields);
    return status;
}

static sdb_status read_type(struct parse *p, unsigned depth, struct nested_field *out)
{
    if (depth > NESTED_DEPTH_MAX) return fail_too_deep();
    if (accept_type_text(p, "struct") || accept_type_text(p, "row")) {
        TRY(read_struct_type(p, depth, &out->type));
    } else if (accept_type_text(p, "array")) {
        TRY(accept_type_text(p, "<") ? read_type(p, depth + 1, out) : SDB_END);
        TRY(accept_type_text(p, ">") ? wrap_in_list(p, out) : SDB_END);
    } else {
        TRY(read_scalar_type(p, out));
    }
    while (accept_type_text(p, "[")) {
        if (ascii_is_digit(peek_type_sign(p)))
            return FAIL(SDB_INVALID, "sdb does not support arrays of a fixed size: use a list "
                        "such as REAL[], or VECTOR(n)");
        TRY(accept_type_text(p, "]") ? wrap_in_list(p, out) : SDB_END);
    }
    return SDB_OK;
}

sdb_status sdb__nested_type_parse(struct arena *owner, const char *name, struct strict *out)
{
    struct nested_field whole = {0};
    struct parse p;
    sdb_status status;

    parse_init(&p, owner, name);
    p.end = name + strlen(name);
    if (p.end - name > NESTED_NAME_MAX)
        return FAIL(SDB_LIMIT, "a type name exceeds the limit of %d bytes", NESTED_NAME_MAX);
    status = read_type(&p, 0, &whole);
    if (status < SDB_OK) return status;
    if (status == SDB_END || peek_type_sign(&p) || !strict_is_nested(whole.type))
        return FAIL(SDB_INVALID, "no such type: %.200s", name);
    *out = whole.type;
    return SDB_OK;
}

bool sdb__nested_column_define(struct parse *p, struct column *column, bool is_strict)
{
    if (p->status != SDB_OK || !sdb__type_name_is_nested(column->type, is_strict)) return false;
    p->status = sdb__nested_type_parse(p->arena, column->type, &column->strict);
    column->affinity = AFFINITY_TEXT;
    column->collation = ORDERED_NESTED;
    return true;
}
