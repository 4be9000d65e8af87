/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_geometry.c: see parquet_geometry.h.
 *
 * A logical type has priority over GeoParquet's entry, except that the entry may supply a CRS that
 * the type omits. Other programs copy that entry when they drop or change a column, so a
 * description that fits no column is ignored.
 */
#include "engine/formats/parquet/parquet_geometry.h"

#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_crs.h"
#include "engine/text/json_fields.h"

/* Each described column is a search of the schema, and each reference one of the metadata. */
enum { GEO_COLUMNS_MAX = 2000, CRS_REFERENCES_MAX = 100 };

/* `data` is NULL if there is no such entry. */
static sdb_slice find_metadata(const struct thrift_field *metadata, const char *key)
{
    struct thrift_field pair[PAIR_FIELDS];
    const struct thrift_field *name = &pair[PAIR_KEY], *value = &pair[PAIR_VALUE];
    const size_t size = strlen(key);
    struct thrift_list list;

    if (!sdb__thrift_open_list(metadata, &list)) return (sdb_slice){0};
    while (list.count-- && sdb__thrift_read(&list.at, list.end, pair, PAIR_FIELDS))
        if (name->type == THRIFT_BINARY && value->type == THRIFT_BINARY &&
            (size_t)(name->to - name->from) == size && memcmp(name->from, key, size) == 0)
            return (sdb_slice){value->from, (size_t)(value->to - value->from)};
    return (sdb_slice){0};
}

static void take_crs(struct parquet_geometry *geometry, sdb_slice crs)
{
    geometry->has_foreign_crs = !sdb__parquet_crs_srid(crs, &geometry->srid);
}

static void read_logical_types(const struct thrift_field *metadata, struct parquet_file *file)
{
    static const char reference[] = "projjson:";
    unsigned references = 0;

    for (uint32_t i = 0; i < file->leaf_count; i++) {
        struct parquet_geometry *geometry = &file->leaves[i]->geometry;

        geometry->srid = PARQUET_SRID_DEFAULT;
        if (!geometry->crs) continue;
        if (strncmp(geometry->crs, reference, strlen(reference)) != 0)
            take_crs(geometry, (sdb_slice){geometry->crs, strlen(geometry->crs)});
        else if (references++ < CRS_REFERENCES_MAX)
            take_crs(geometry, find_metadata(metadata, geometry->crs + strlen(reference)));
        else
            geometry->problem = "over 100 columns refer to a CRS in the metadata";
    }
}

/* ---- GeoParquet --------------------------------------------------------------------------- */

static bool is_json_of(struct json value, uint8_t first)
{
    return value.from && *value.from == first;
}

static bool is_json_string(struct json value, const char *text)
{
    return is_json_of(value, '"') && sdb__json_is_key(value, text, strlen(text));
}

static bool may_be_geoparquet(const struct parquet_node *column)
{
    return column->shape == SHAPE_LEAF && (column->is_plain_binary || column->geometry.kind);
}

static void read_geo_column(struct json description, struct parquet_node *column)
{
    const struct json crs = json_member(description, "crs");
    const struct json edges = json_member(description, "edges");
    struct parquet_geometry *geometry = &column->geometry;

    if (!geometry->kind) {
        const bool is_planar =
            !edges.from || is_json_of(edges, 'n') || is_json_string(edges, "planar");

        geometry->kind = is_planar ? SPATIAL_GEOMETRY : SPATIAL_GEOGRAPHY;
        if (!is_json_string(json_member(description, "encoding"), "WKB"))
            geometry->problem = "the metadata \"geo\" does not give it the encoding WKB";
        else if (!is_planar && !is_json_of(edges, '"'))
            geometry->problem = "its edges in the metadata \"geo\" are not a string";
        else if (crs.from && !strchr("{\"n", *crs.from))
            geometry->problem = "its crs in the metadata \"geo\" is not an object, string or null";
    }
    if (crs.from && !geometry->crs) take_crs(geometry, (sdb_slice){crs.from, json_size(crs)});
}

static sdb_status blame_binary_columns(struct parquet_file *file, const char *problem)
{
    for (uint32_t i = 0; i < file->column_count; i++)
        if (may_be_geoparquet(file->columns[i]) && file->columns[i]->is_plain_binary)
            file->columns[i]->geometry.problem = problem;
    return SDB_OK;
}

static sdb_status read_geo(const struct parquet_env *env, sdb_slice text, struct parquet_file *file)
{
    struct json_steps columns = {0};
    struct json geo;

    if (!text.data) return SDB_OK;
    if (!sdb__json_whole(text.data, text.size, &geo))
        return blame_binary_columns(file, "the metadata \"geo\" is not valid JSON");
    columns.of = json_member(geo, "columns");
    if (!is_json_of(columns.of, '{'))
        return blame_binary_columns(file, "the metadata \"geo\" has no object \"columns\"");
    for (unsigned count = 0; sdb__json_next(&columns); count++) {
        char *name = sdb__arena_alloc(&file->arena, json_size(columns.key));

        if (!name) return SDB_NOMEM;
        if (count == GEO_COLUMNS_MAX)
            return blame_binary_columns(file, "the metadata \"geo\" has over 2,000 columns");
        TRY(parquet_env_check(env));
        name[sdb__json_unescape(columns.key, (uint8_t *)name)] = '\0';
        for (uint32_t i = 0; i < file->column_count; i++) {
            struct parquet_node *column = file->columns[i];

            if (!may_be_geoparquet(column) || strcmp(column->name, name) != 0) continue;
            read_geo_column(columns.value, column);
            break;
        }
    }
    return SDB_OK;
}

/* ---- leaves and values -------------------------------------------------------------------- */

static bool take_count(struct json_steps *numbers, int64_t max, int64_t *out)
{
    return sdb__json_next(numbers) &&
           sdb__fields_decode_integer(numbers->value.from, json_size(numbers->value), out) &&
           *out >= 0 && *out <= max;
}

/* False: the entry is malformed. */
static bool read_converted(const struct parquet_env *env, sdb_slice text, struct parquet_file *file)
{
    struct json_steps leaves = {0};

    if (!text.data) return true;
    if (!sdb__json_whole(text.data, text.size, &leaves.of) || !is_json_of(leaves.of, '['))
        return false;
    while (sdb__json_next(&leaves)) {
        struct json_steps numbers = {.of = leaves.value};
        int64_t leaf = 0, srid = 0, groups = 0;
        struct parquet_geometry *geometry;

        if (!is_json_of(numbers.of, '[') ||
            !take_count(&numbers, (int64_t)file->leaf_count - 1, &leaf) ||
            !take_count(&numbers, PARQUET_SRID_MAX, &srid) ||
            !take_count(&numbers, INT64_MAX, &groups) ||
            file->leaves[leaf]->type.physical != PHYSICAL_BYTE_ARRAY)
            return false;
        geometry = &file->leaves[leaf]->geometry;
        geometry->converted_groups = (uint64_t)groups;
        if (!env->reads_geometry || !geometry->kind) geometry->srid = (uint32_t)srid;
    }
    return true;
}

static bool has_other_system(const struct parquet_geometry *geometry)
{
    return geometry->kind == SPATIAL_GEOGRAPHY || geometry->has_foreign_crs ||
           (geometry->srid && geometry->srid != PARQUET_SRID_DEFAULT);
}

static void settle_leaf(const struct parquet_env *env, bool is_own_file, struct parquet_node *leaf)
{
    struct parquet_geometry *geometry = &leaf->geometry;
    /* Plain WKB would pass for a planar geometry in the default system. */
    const bool is_read = env->reads_geometry || (!is_own_file && !env->keeps_wkb &&
                                                 !geometry->problem && has_other_system(geometry));

    if (is_read && (geometry->kind || geometry->problem)) geometry->converted_groups = UINT64_MAX;
    if (!geometry->kind && !geometry->converted_groups) return;
    leaf->has_type_order = false; /* so the minimum and maximum are ignored */
    /* It stays a BLOB, because a table would refuse an invalid value of the type GEOMETRY. */
    if (!is_read && !is_own_file) return;
    leaf->type.kind = KIND_BLOB;
    if (!is_read) geometry->problem = NULL; /* restoring needs only sdb's own entry */
    if (is_read && geometry->has_foreign_crs && !geometry->problem)
        geometry->problem = "its coordinate system has no EPSG or ESRI code, and so no SRID; "
                            "read_parquet(..., geometry = false) reads the plain WKB";
    if (geometry->kind)
        leaf->type_hint = geometry->kind == SPATIAL_GEOGRAPHY ? "GEOGRAPHY" : "GEOMETRY";
    if (!env->convert_geometry)
        geometry->problem = "this build lacks the feature geo, which converts a geometry";
}

sdb_status sdb__parquet_geometry_read(const struct parquet_env *env,
                                      const struct thrift_field *metadata, bool is_own_file,
                                      struct parquet_file *file)
{
    read_logical_types(metadata, file);
    TRY(read_geo(env, find_metadata(metadata, GEOPARQUET_KEY), file));
    if (is_own_file && !read_converted(env, find_metadata(metadata, CONVERTED_KEY), file))
        return FAIL(SDB_CORRUPT, "the metadata \"" CONVERTED_KEY "\" is damaged");
    for (uint32_t i = 0; i < file->leaf_count; i++) settle_leaf(env, is_own_file, file->leaves[i]);
    return SDB_OK;
}

sdb_status sdb__parquet_geometry_convert(const struct parquet_env *env,
                                         const struct parquet_node *leaf, struct arena *texts,
                                         struct value *v)
{
    assert(leaf->geometry.converted_groups && leaf->type.kind == KIND_BLOB);
    if (leaf->geometry.problem) return FAIL(SDB_INVALID, "%s", leaf->geometry.problem);
    return env->convert_geometry(texts, leaf->geometry.srid, v);
}

/* ---- writing ------------------------------------------------------------------------------ */

/* GeoParquet 1.1 has no nested columns and no M. */
static bool is_geoparquet(const struct parquet_field *field)
{
    return field->geometry.kind && !field->parent && !field->geometry.has_m;
}

static void write_geo_column(struct text_writer *out, const struct parquet_field *field)
{
    static const char *const names[] = {"Point",           "LineString",   "Polygon", "MultiPoint",
                                        "MultiLineString", "MultiPolygon", "GeometryCollection"};
    const struct parquet_geometry_field *geometry = &field->geometry;
    const char *separator = "";

    write_cstring(out, field->name);
    write_text(out, ":{\"encoding\":\"WKB\",\"geometry_types\":[");
    for (unsigned has_z = 0; has_z < 2; has_z++) {
        for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
            if (!(geometry->types[has_z] >> (i + 1) & 1)) continue;
            sdb__write_format(out, "%s\"%s%s\"", separator, names[i], has_z ? " Z" : "");
            separator = ",";
        }
    }
    write_text(out, "]");
    if (geometry->kind == SPATIAL_GEOGRAPHY) write_text(out, ",\"edges\":\"spherical\"");
    if (geometry->srid != PARQUET_SRID_DEFAULT) {
        write_text(out, ",\"crs\":");
        write_text(out, geometry->projjson ? geometry->projjson : "null");
    }
    write_text(out, "}");
}

void sdb__parquet_write_geo(struct text_writer *out, const struct parquet_writer *w)
{
    bool is_open = false;

    for (const struct parquet_field *f = w->fields; f < w->fields + w->field_count; f++) {
        if (!is_geoparquet(f)) continue;
        if (!is_open) {
            write_text(out, "{\"version\":\"1.1.0\",\"primary_column\":");
            write_cstring(out, f->name);
        }
        write_text(out, is_open ? "," : ",\"columns\":{");
        write_geo_column(out, f);
        is_open = true;
    }
    if (is_open) write_text(out, "}}");
}

void sdb__parquet_write_converted(struct text_writer *out, const struct parquet_writer *w)
{
    bool is_open = false;

    for (unsigned i = 0; i < w->field_count; i++) {
        const struct parquet_geometry_field *geometry = &w->fields[i].geometry;

        if (!geometry->converted_groups) continue;
        sdb__write_format(out, "%c[%u,%u,%llu]", is_open ? ',' : '[', i,
                          (unsigned)geometry->original_srid,
                          (unsigned long long)geometry->converted_groups);
        is_open = true;
    }
    if (is_open) write_text(out, "]");
}
