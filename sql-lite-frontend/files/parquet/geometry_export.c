/* SPDX-License-Identifier: Apache-2.0 */
/* geometry_export.c: see geometry_export.h. */
#include "sql-lite-frontend/files/parquet/geometry_export.h"

#include <sdb/hook.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_crs.h"
#include "sql-lite-frontend/types/typing.h"

enum { GEOMETRY_WARNING_SIZE = 400 };

bool sdb__geometry_is_exported(const struct fact *column)
{
    return column->is_geometry || column->strict.flags & TYPE_GEOGRAPHY;
}

void sdb__geometry_export_begin(const struct fact *column, struct parquet_field *field,
                                struct geometry_column *out)
{
    *out = (struct geometry_column){.codec = geometry_codec_find()};
    assert(out->codec && !field->parent && field->type.kind == KIND_BLOB);
    field->geometry.kind =
        column->strict.flags & TYPE_GEOGRAPHY ? SPATIAL_GEOGRAPHY : SPATIAL_GEOMETRY;
    if (field->geometry.kind == SPATIAL_GEOGRAPHY)
        out->default_srid = PARQUET_SRID_DEFAULT;
    else if (column->type)
        out->default_srid = out->codec->declared_srid(column->type);
}

static sdb_status export_geometry(struct geometry_column *c, struct parquet_geometry_field *field,
                                  struct arena *scratch, struct value *v)
{
    struct iso_geometry g;

    TRY(c->codec->to_iso(scratch, *v, field->kind == SPATIAL_GEOGRAPHY, &g));
    if (c->has_values && g.srid != c->srid)
        return FAIL(SDB_INVALID, "it has the SRIDs %u and %u, which ST_SetSRID or ST_Transform can "
                    "make one", (unsigned)c->srid, (unsigned)g.srid);
    c->srid = g.srid;
    c->has_values = true;
    field->types[g.has_z] |= (uint8_t)(1u << g.type);
    field->has_m |= g.has_m;
    *v = g.wkb;
    return SDB_OK;
}

/* The current error says why the column does not fit its standard type. */
static void keep_binary(sdb_sql *sql, struct geometry_column *c, struct parquet_field *field)
{
    const struct parquet_geometry_field before = field->geometry;
    char warning[GEOMETRY_WARNING_SIZE];

    (void)snprintf(warning, sizeof warning, "column \"%.60s\" is written as plain binary, and not "
                   "as Parquet's %s: %.160s%s", field->name,
                   before.kind == SPATIAL_GEOGRAPHY ? "GEOGRAPHY" : "GEOMETRY", sdb_errmsg(),
                   before.converted_groups ? "; its first rows are ISO WKB, which only sdb restores"
                                           : "");
    sdb_sql_warn(sql, warning);
    *c = (struct geometry_column){0};
    field->geometry = (struct parquet_geometry_field){.converted_groups = before.converted_groups,
                                                      .original_srid = before.original_srid};
}

sdb_status sdb__geometry_export_add(sdb_sql *sql, struct geometry_column *c,
                                    struct parquet_field *field, uint64_t group,
                                    struct arena *scratch, struct value *values, size_t count)
{
    struct value *converted;
    bool differs = false;

    if (!c->codec || !count) return SDB_OK;
    converted = sdb__arena_alloc(scratch, count * sizeof *values);
    if (!converted) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        struct value *v = &converted[i];
        sdb_status status;

        *v = values[i];
        status = export_geometry(c, &field->geometry, scratch, v);
        if (status == SDB_INVALID || status == SDB_LIMIT) {
            keep_binary(sql, c, field);
            return SDB_OK;
        }
        TRY(status);
        differs = differs || compare_bytes(v->data, v->size, values[i].data, values[i].size);
    }
    if (!differs) return SDB_OK;
    memcpy(values, converted, count * sizeof *values);
    field->geometry.converted_groups = group + 1;
    field->geometry.original_srid = c->srid;
    return SDB_OK;
}

sdb_status sdb__geometry_export_finish(sdb_sql *sql, const struct geometry_column *c,
                                       struct parquet_field *field, struct arena *arena)
{
    const uint32_t srid = c->srid ? c->srid : c->default_srid;
    char warning[GEOMETRY_WARNING_SIZE];

    field->geometry.srid = srid;
    if (!c->codec || !srid || srid == PARQUET_SRID_DEFAULT) return SDB_OK;
    TRY(c->codec->projjson(arena, srid, &field->geometry.projjson));
    if (field->geometry.projjson && !field->geometry.has_m) return SDB_OK;
    (void)snprintf(warning, sizeof warning, "column \"%.60s\" has SRID %u, but other programs may "
                   "take it for 4326: its coordinate system is not written as GeoParquet, "
                   "because %s", field->name, (unsigned)srid,
                   field->geometry.has_m ? "that has no M coordinates"
                                         : "PROJ is missing or lacks the code");
    sdb_sql_warn(sql, warning);
    return SDB_OK;
}
