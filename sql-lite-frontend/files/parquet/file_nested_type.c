/* SPDX-License-Identifier: Apache-2.0 */
/* file_nested_type.c: see file_nested_type.h. Here, SDB_END means that there is no SQL type. */
#include "sql-lite-frontend/files/parquet/file_nested_type.h"

#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "sql-lite-frontend/files/parquet/type_hint.h"
#include "sql-lite-frontend/schema/nested_type.h"

static sdb_status type_of_leaf(const struct parquet_type *type, const char *hint, bool is_null,
                               struct strict *out)
{
    char name[PARQUET_TYPE_NAME_SIZE];

    if (type->kind == KIND_INTERVAL) return SDB_END;
    *out = strict_of(is_null ? STRICT_ANY : STRICT_JSON);
    if (is_null || type->kind == KIND_JSON || sdb__type_hint_read(hint, type, out)) return SDB_OK;
    sdb__parquet_type_name(type, name);
    return sdb__strict_find(name, out) ? SDB_OK : SDB_END;
}

static sdb_status type_of_group(struct arena *owner, bool is_struct,
                                const struct nested_field *fields, unsigned count,
                                struct strict *out)
{
    if (!count) return SDB_END;
    if (!is_struct) return list_type_make(owner, fields->type, out);
    for (unsigned i = 0; i < count && i < NESTED_FIELDS_MAX; i++)
        if (!*fields[i].name || sdb__nested_field_find(fields, i, fields[i].name) < i)
            return SDB_END;
    return sdb__nested_type_make(owner, STRICT_STRUCT, fields, count, out);
}

static sdb_status type_of_parquet_node(struct arena *owner, const struct parquet_node *node,
                                       bool uses_hints, struct strict *out)
{
    struct nested_field *fields;
    unsigned count = 0;

    if (node->shape == SHAPE_LEAF)
        return type_of_leaf(&node->type, uses_hints ? node->type_hint : NULL, node->has_null_type,
                            out);
    if (node->shape != SHAPE_LIST && node->shape != SHAPE_STRUCT) return SDB_END;
    fields = sdb__arena_alloc(owner, node->leaf_count * sizeof *fields);
    if (!fields) return SDB_NOMEM;
    for (const struct parquet_node *child = node->children; child; child = child->next) {
        assert(count < node->leaf_count);
        fields[count] = (struct nested_field){.name = child->name};
        TRY(type_of_parquet_node(owner, child, uses_hints, &fields[count++].type));
    }
    return type_of_group(owner, node->shape == SHAPE_STRUCT, fields, count, out);
}

sdb_status sdb__parquet_nested_type(struct arena *owner, const struct parquet_node *node,
                                    bool uses_hints, struct strict *out)
{
    const sdb_status status =
        node->shape == SHAPE_LEAF ? SDB_END : type_of_parquet_node(owner, node, uses_hints, out);

    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__arrow_sql_type(struct arena *owner, const struct arrow_field *field,
                               struct strict *out)
{
    struct nested_field *fields;

    while (field->dictionary) field = field->dictionary;
    if (field->layout < LAYOUT_LIST)
        return type_of_leaf(&field->type, field->type_hint, field->layout == LAYOUT_NULL, out);
    if (field->layout == LAYOUT_MAP) return SDB_END;
    fields = sdb__arena_alloc(owner, (field->child_count + 1) * sizeof *fields);
    if (!fields) return SDB_NOMEM;
    for (unsigned i = 0; i < field->child_count; i++) {
        fields[i] = (struct nested_field){.name = field->children[i].name};
        TRY(sdb__arrow_sql_type(owner, &field->children[i], &fields[i].type));
    }
    return type_of_group(owner, field->layout == LAYOUT_STRUCT, fields, field->child_count, out);
}

void sdb__arrow_declare(struct sql_text *text, struct arena *owner, const struct arrow_field *field,
                        const char *empty_type, struct strict *out_nested)
{
    const struct parquet_type *flat = sdb__arrow_field_type(field);
    const struct arrow_field *values = field;
    char buffer[PARQUET_TYPE_NAME_SIZE];
    const char *type = buffer;

    while (values->dictionary) values = values->dictionary;
    sdb__parquet_type_name(flat, buffer);
    if (values->layout == LAYOUT_NULL) {
        type = empty_type;
    } else if (field->vector_format ||
               (flat && sdb__type_hint_read(field->type_hint, flat, &(struct strict){0}))) {
        type = field->type_hint;
    } else if (!flat && out_nested && text->status == SDB_OK) {
        const sdb_status status = sdb__arrow_sql_type(owner, field, out_nested);

        if (status == SDB_OK) type = sdb__strict_base_name(*out_nested);
        if (status < SDB_OK) text->status = status;
    }
    sdb__text_name(text, field->name);
    sdb__text_add(text, " ");
    sdb__text_add(text, type);
}
