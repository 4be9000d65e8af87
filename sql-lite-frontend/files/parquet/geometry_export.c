/* SPDX-License-Identifier: Apache-2.0 */
/* geometry_export.c: see geometry_export.h. */
#include "sql-lite-frontend/files/parquet/geometry_export.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_crs.h"
#include "sql-lite-frontend/types/typing.h"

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

sdb_status sdb__geometry_export_add(struct geometry_column *c, struct parquet_field *field,
                                    uint64_t group, struct arena *scratch, struct value *values,
                                    size_t count)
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
        if (status == SDB_INVALID || status == SDB_LIMIT)
            return sdb__status_add(status, "column \"%.60s\" cannot be Parquet's %s, but it can be "
                                   "plain binary without the option geometry", field->name,
                                   field->geometry.kind == SPATIAL_GEOGRAPHY ? "GEOGRAPHY"
                                                                             : "GEOMETRY");
        TRY(status);
        differs = differs || compare_bytes(v->data, v->size, values[i].data, values[i].size);
    }
    if (!differs) return SDB_OK;
    memcpy(values, converted, count * sizeof *values);
    field->geometry.converted_groups = group + 1;
    field->geometry.original_srid = c->srid;
    return SDB_OK;
}

sdb_status sdb__geometry_export_finish(const struct geometry_column *c, struct parquet_field *field,
                                       struct arena *arena)
{
    const uint32_t srid = c->srid ? c->srid : c->default_srid;

    field->geometry.srid = srid;
    if (!c->codec || !srid || srid == PARQUET_SRID_DEFAULT) return SDB_OK;
    return c->codec->projjson(arena, srid, &field->geometry.projjson);
}
