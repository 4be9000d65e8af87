/* SPDX-License-Identifier: Apache-2.0 */
/* typed_params.c: binds values with their types. types/type_param.h explains their two forms. */
#include <string.h>

#include "engine/base/status.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/typed_value.h"

static sdb_status bind_text_as(sdb_stmt *stmt, unsigned number, struct strict type,
                               struct value plain, struct arena *arena)
{
    const enum strict_type base = (enum strict_type)type.type;
    struct value typed = plain;

    TRY(sdb__typed_cast(arena, strict_of(STRICT_TEXT), type, &typed));
    if (base == STRICT_DECIMAL) plain = sdb__decimal_as_plain(typed);
    if (base == STRICT_BOOLEAN || !strict_is_own(type)) plain = typed;
    return sdb__stmt_bind_typed(stmt, number, plain, typed,
                                strict_is_own(type) && base != STRICT_JSON ? base : STRICT_NONE);
}

static sdb_status bind_nested(sdb_stmt *stmt, unsigned number, const char *name, struct value text,
                              struct arena *arena)
{
    struct strict type;

    TRY(sdb__nested_type_parse(arena, name, &type));
    TRY(sdb__typed_cast(arena, strict_of(STRICT_TEXT), type, &text));
    TRY(sdb__stmt_bind_typed(stmt, number, text, text, STRICT_NONE));
    stmt->has_new_types = true;
    return sdb__param_set_nested(&stmt->param_types[number - 1], type);
}

sdb_status sdb_stmt_bind_typed(sdb_stmt *stmt, unsigned number, const char *type, const char *text,
                               size_t size)
{
    struct arena arena = {.allocator = stmt->sql->allocator};
    const bool is_nested = type && sdb__type_name_is_nested(type, true);
    struct strict found = {0};
    sdb_status status;

    if (!type || !text) return FAIL(SDB_INVALID, "sdb_stmt_bind_typed: an argument is NULL");
    if (!is_nested && !sdb__strict_find(type, &found))
        return FAIL(SDB_INVALID, "no such type: %s; the types are " STRICT_TYPE_NAMES, type);
    if (size == SDB_SQL_WHOLE) size = strlen(text);
    TRY(run_judge_size(&stmt->run, size));
    status = is_nested ? bind_nested(stmt, number, type, value_text(text, size), &arena)
                       : bind_text_as(stmt, number, found, value_text(text, size), &arena);
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb_stmt_bind_vector(sdb_stmt *stmt, unsigned number, sdb_element element,
                                const void *data, size_t count)
{
    static const struct { uint8_t format, size; } elements[] = {
        [SDB_ELEMENT_FLOAT32] = {EMBEDDING_FLOAT32, 4},
        [SDB_ELEMENT_FLOAT64] = {EMBEDDING_FLOAT64, 8},
        [SDB_ELEMENT_FLOAT16] = {EMBEDDING_FLOAT16, 2},
        [SDB_ELEMENT_INT8] = {EMBEDDING_INT8, 1}};
    struct arena arena = {.allocator = stmt->sql->allocator};
    struct embedding vector = {data, (uint32_t)count, EMBEDDING_FLOAT32};
    struct value bytes, tagged;
    sdb_status status;

    if ((unsigned)element >= sizeof elements / sizeof *elements)
        return FAIL(SDB_INVALID, "no such element type: %d", (int)element);
    if (!data || !count || count > EMBEDDING_DIMENSIONS_MAX)
        return FAIL(SDB_INVALID, "a vector must have between 1 and %d elements, got %zu",
                    EMBEDDING_DIMENSIONS_MAX, data ? count : 0);
    bytes = value_blob(data, count * elements[element].size);
    TRY(run_judge_size(&stmt->run, bytes.size));
    vector.format = (enum embedding_format)elements[element].format;
    status = sdb__embedding_tag(&vector, &arena, &tagged);
    if (status == SDB_OK)
        status = sdb__stmt_bind_typed(stmt, number, bytes, tagged, PARAM_VECTOR + vector.format);
    sdb__arena_done(&arena);
    return status;
}
