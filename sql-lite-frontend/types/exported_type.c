/* SPDX-License-Identifier: Apache-2.0 */
/* exported_type.c: see exported_type.h. Text goes through the import's own inference. */
#include "sql-lite-frontend/types/exported_type.h"

#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/types/type_vector.h"

static const sdb_import_options default_import = {.size = sizeof default_import, .name = "",
                                                  .flags = SDB_IMPORT_TIME_TYPES};

void sdb__exported_type_begin(struct exported_type *column, struct strict type)
{
    *column = (struct exported_type){type, .inferred = {.wanted = TYPE_INFERRED, .name = ""}};
    sdb__profile_reset(&column->inferred, &default_import);
}

sdb_status sdb__exported_type_add(struct exported_type *column, struct export_medium medium,
                                  struct arena *arena, const struct value *value)
{
    const bool is_json = medium.text_kind == CELL_STRING;
    const bool may_nest = column->type.type == STRICT_JSON || strict_is_nested(column->type);
    struct reader_column *inferred = &column->inferred;
    struct parsed_cell parsed = {.class = CLASS_TEXT};
    struct text_cell cell;

    column->has_values |= value->type != VALUE_NULL;
    /* One cell of plain text settles the type, so most text columns cost nothing further. */
    if (value->type != VALUE_TEXT || inferred->profile.counts[CLASS_TEXT] ||
        (column->type.type != STRICT_TEXT && !(may_nest && is_json)))
        return SDB_OK;
    cell = (struct text_cell){(const char *)value->data, value->size, (uint8_t)medium.text_kind,
                              false};
    if (!is_json) cell = cell_trimmed(cell);
    inferred->profile.has_blank |= !cell.size;
    if (!is_json && !cell.size) return SDB_OK;
    if (may_nest && cell.size && (*cell.text == '[' || *cell.text == '{')) cell.kind = CELL_NESTED;
    if (cell.size) sdb__cell_parse(inferred, &cell, 0, &parsed);
    sdb__profile_add(&inferred->profile, &cell, &parsed, 1);
    if (cell.kind != CELL_NESTED || !medium.infers_nested) return SDB_OK;
    return sdb__shape_add(&inferred->shape, arena, &cell) == SDB_NOMEM ? SDB_NOMEM : SDB_OK;
}

static sdb_status check_inferred_type(struct exported_type *column, struct arena *arena)
{
    struct reader_column *inferred = &column->inferred;
    struct strict type = {0};
    const char *nested;
    sdb_status status;
    bool has_changed;

    ASIDE(status = sdb__columns_decide(inferred, 1, &default_import, ',', false, &has_changed));
    if (status != SDB_OK) return SDB_END; /* the import would ask how to read its dates */
    TRY(sdb__shape_type(&inferred->shape, arena, &nested));
    if (nested && inferred->format.type == SDB_READER_JSON && !sdb__shape_varies(&inferred->shape))
        TRY(sdb__nested_type_parse(arena, nested, &type));
    else
        (void)sdb__strict_find(reader_import_type_name(inferred), &type);
    return strict_to_code(type) == strict_to_code(column->type) ? SDB_OK : SDB_END;
}

sdb_status sdb__exported_type_check(struct exported_type *column, struct export_medium medium,
                                    struct arena *arena)
{
    const struct strict type = column->type;

    if (type.flags & TYPE_DOMAINS || strict_is_vector(type)) return SDB_END;
    if (strict_is_dynamic(type)) return SDB_OK;
    if (!column->has_values) return SDB_END;
    if (strict_has_shape(type) && column->inferred.profile.counts[CLASS_NESTED]) return SDB_OK;
    switch (type.type) {
    case STRICT_DECIMAL:
    case STRICT_INTERVAL:
    case STRICT_UUID: return SDB_END;
    case STRICT_BLOB: return medium.marks_blobs ? SDB_OK : SDB_END;
    case STRICT_TEXT:
    case STRICT_JSON:
    case STRICT_LIST:
    case STRICT_STRUCT: return check_inferred_type(column, arena);
    default: return SDB_OK;
    }
}
