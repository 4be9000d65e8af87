/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geojson.c: GeoJSON (RFC 7946) geometries and Features.
 *
 * The reader first checks the JSON syntax of the whole text. It then finds the members of each
 * object, which may come in any order, and converts the coordinates. Foreign members are ignored.
 * The SRID is 4326 unless the "crs" member of the 2008 specification names another EPSG code.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "index/geo/geometry/geo_text.h"

/* ---- reading ------------------------------------------------------------------------------ */

enum { MEMBER_TYPE, MEMBER_COORDINATES, MEMBER_GEOMETRIES, MEMBER_GEOMETRY, MEMBER_CRS, MEMBERS };

static sdb_status fail_at(struct geo_reader *r, const uint8_t *at, const char *problem)
{
    r->at = at;
    return sdb__geo_reader_fail(r, problem);
}

static bool is_string(struct json value, const char *text)
{
    return value.from && *value.from == '"' && sdb__json_is_key(value, text, strlen(text));
}

/* Like PostGIS, we accept type names in any case. */
static bool has_type(const struct json members[MEMBERS], const char *name)
{
    struct json type = members[MEMBER_TYPE];
    size_t size = strlen(name);

    return is_string(type, name) ||
           (type.from && *type.from == '"' && (size_t)(type.to - type.from) == size + 2 &&
            ascii_ncasecmp((const char *)type.from + 1, name, size) == 0);
}

static sdb_status find_members(struct geo_reader *r, struct json object, struct json out[MEMBERS])
{
    static const char *const names[MEMBERS] = {"type", "coordinates", "geometries", "geometry",
                                               "crs"};
    struct json_steps steps = {.of = object};

    if (*object.from != '{') return fail_at(r, object.from, "expected an object");
    while (sdb__json_next(&steps)) {
        for (unsigned i = 0; i < MEMBERS; i++) {
            if (!is_string(steps.key, names[i])) continue;
            if (out[i].from) return fail_at(r, steps.key.from, "duplicate member");
            out[i] = steps.value;
        }
    }
    return out[MEMBER_TYPE].from ? SDB_OK : fail_at(r, object.from, "the object has no \"type\"");
}

static bool contains(const uint8_t *from, const uint8_t *to, const char *word)
{
    size_t size = strlen(word);

    for (; (size_t)(to - from) >= size; from++)
        if (ascii_ncasecmp((const char *)from, word, size) == 0) return true;
    return false;
}

/* Understands names such as "EPSG:3857", "urn:ogc:def:crs:EPSG::3857" and "…:CRS84". */
static sdb_status read_crs(struct geo_reader *r, struct json crs, uint32_t *srid)
{
    const struct json name = json_member(json_member(crs, "properties"), "name");

    if (!crs.from || *crs.from == 'n') return SDB_OK;
    if (name.from && *name.from == '"') {
        const uint8_t *from = name.from, *end = name.to - 1, *digits = end;

        *srid = GEO_SRID_WGS84;
        if (contains(from, end, "CRS84")) return SDB_OK;
        while (ascii_is_digit(digits[-1])) digits--;
        if (contains(from, digits, "EPSG") && digits < end && end - digits <= 6) {
            for (*srid = 0; digits < end; digits++) *srid = *srid * 10 + (uint32_t)(*digits - '0');
            return SDB_OK;
        }
    }
    return fail_at(r, crs.from, "\"crs\" must name an EPSG code or CRS84");
}

static sdb_status read_position(struct geo_reader *r, bool may_be_empty)
{
    static const char problem[] = "expected a position: an array of 2 or 3 numbers";
    const uint8_t *start, *end;
    unsigned count = 0;

    if (reader_peek(r) != '[') return sdb__geo_reader_fail(r, problem);
    start = r->at++;
    if (may_be_empty && reader_accept(r, ']')) {
        sdb__geo_reader_empty_point(r);
        return SDB_OK;
    }
    do TRY(sdb__geo_reader_number(r, count++));
    while (count < 3 && reader_accept(r, ','));
    if (count < 2 || !reader_accept(r, ']')) return fail_at(r, start, problem);
    end = r->at;
    r->at = start;
    TRY(sdb__geo_reader_ordinates(r, count == 3 ? GEO_HAS_Z : 0));
    r->at = end;
    return SDB_OK;
}

static sdb_status read_path(struct geo_reader *r, enum path_kind kind, uint32_t *out_count)
{
    size_t count_at = r->out.to->size;
    struct geo_xy first = {0};
    const char *defect;

    if (!reader_accept(r, '[')) return sdb__geo_reader_fail(r, "expected an array of positions");
    sdb__wkb_write_u32(&r->out, 0);
    for (*out_count = 0; reader_peek(r) != ']'; (void)reader_accept(r, ',')) {
        TRY(read_position(r, false));
        if (!(*out_count)++) first = r->position;
    }
    defect = sdb__geo_path_defect(kind, *out_count, first, r->position);
    if (defect) return sdb__geo_reader_fail(r, defect);
    r->at++;
    sdb__wkb_set_count(&r->out, count_at, *out_count);
    return SDB_OK;
}

static sdb_status read_coordinates(struct geo_reader *r, unsigned type, uint32_t srid)
{
    uint32_t count = 0, vertices = 0, shell_vertices = 0;
    size_t count_at;

    sdb__wkb_write_header(&r->out, type, r->ordinates, srid);
    if (type == GEO_POINT) return read_position(r, true);
    if (type == GEO_LINESTRING) return read_path(r, PATH_LINE, &vertices);
    if (!reader_accept(r, '[')) return sdb__geo_reader_fail(r, "expected an array");
    count_at = r->out.to->size;
    sdb__wkb_write_u32(&r->out, 0);
    for (; !reader_accept(r, ']'); (void)reader_accept(r, ','), count++) {
        if (type != GEO_POLYGON) {
            TRY(read_coordinates(r, type - (GEO_MULTIPOINT - GEO_POINT), 0));
            continue;
        }
        TRY(read_path(r, PATH_SHELL, &vertices));
        if (!count) shell_vertices = vertices;
        if (vertices && !shell_vertices)
            return sdb__geo_reader_fail(r, "an empty polygon cannot have holes");
    }
    sdb__wkb_set_count(&r->out, count_at, count);
    return SDB_OK;
}

static sdb_status read_geometry(struct geo_reader *r, struct json object,
                                const struct json members[MEMBERS], uint32_t srid, unsigned depth)
{
    struct json_steps steps = {.of = members[MEMBER_GEOMETRIES]};
    unsigned type = GEO_POINT;
    uint32_t count = 0;
    size_t count_at;

    r->at = object.from;
    TRY(sdb__geo_reader_depth(r, depth));
    while (type <= GEO_COLLECTION && !has_type(members, sdb__geo_type_name(type))) type++;
    if (type > GEO_COLLECTION)
        return fail_at(r, members[MEMBER_TYPE].from, "expected Point, LineString, Polygon, one of "
                                                     "their Multi forms, or GeometryCollection");
    if (type != GEO_COLLECTION) {
        if (!members[MEMBER_COORDINATES].from)
            return sdb__geo_reader_fail(r, "the geometry has no \"coordinates\"");
        r->at = members[MEMBER_COORDINATES].from;
        return read_coordinates(r, type, srid);
    }
    if (!steps.of.from || *steps.of.from != '[')
        return sdb__geo_reader_fail(r, "the collection has no \"geometries\" array");
    sdb__wkb_write_header(&r->out, type, r->ordinates, srid);
    count_at = r->out.to->size;
    sdb__wkb_write_u32(&r->out, 0);
    for (; sdb__json_next(&steps); count++) {
        struct json inner[MEMBERS] = {{0}};

        TRY(find_members(r, steps.value, inner));
        TRY(read_geometry(r, steps.value, inner, 0, depth + 1));
    }
    sdb__wkb_set_count(&r->out, count_at, count);
    return SDB_OK;
}

static sdb_status read_document(struct geo_reader *r)
{
    struct json document, object, members[MEMBERS] = {{0}};
    uint32_t srid = GEO_SRID_WGS84;

    if (!sdb__json_read(&r->at, r->end, &document))
        return sdb__geo_reader_fail(r, "malformed JSON");
    object = document;
    TRY(find_members(r, object, members));
    if (has_type(members, "FeatureCollection"))
        return fail_at(r, members[MEMBER_TYPE].from,
                       "a FeatureCollection is not one geometry; read its Features with "
                       "json_each(document, '$.features')");
    if (has_type(members, "Feature")) {
        object = members[MEMBER_GEOMETRY];
        if (!object.from) return fail_at(r, document.from, "the Feature has no \"geometry\"");
        if (*object.from == 'n') return SDB_NOTFOUND;
        TRY(read_crs(r, members[MEMBER_CRS], &srid));
        memset(members, 0, sizeof members);
        TRY(find_members(r, object, members));
    }
    TRY(read_crs(r, members[MEMBER_CRS], &srid));
    TRY(read_geometry(r, object, members, srid, 0));
    r->at = document.to;
    return SDB_OK;
}

sdb_status sdb__geojson_read(const sdb_allocator *a, const void *text, size_t size,
                             struct buffer *out)
{
    return sdb__geo_reader_run(a, "GeoJSON", text, size, read_document, out);
}

/* ---- writing ------------------------------------------------------------------------------ */

static void write_path(struct geo_writer *w, const struct geo_path *path, int decimals)
{
    bool is_point = path->kind == PATH_POINT;

    geo_write_text(w, "[");
    for (uint32_t i = 0; i < path->count; i++) {
        if (!is_point) geo_write_text(w, i ? ",[" : "[");
        sdb__geo_write_vertex(w, path, i, ',', decimals);
        if (!is_point) geo_write_text(w, "]");
    }
    geo_write_text(w, "]");
}

static const uint8_t *write_object(struct geo_writer *w, const uint8_t *at, uint32_t srid,
                                   int decimals);

/* The value of "coordinates" or "geometries". */
static const uint8_t *write_array(struct geo_writer *w, const uint8_t *at, int decimals)
{
    struct wkb_header header = sdb__wkb_header(at);
    struct geo_path path;
    uint32_t count;

    at = header.body;
    if (header.type < GEO_POLYGON) {
        path = sdb__wkb_path(&header, header.type == GEO_POINT ? PATH_POINT : PATH_LINE, &at);
        write_path(w, &path, decimals);
        return at;
    }
    count = wkb_u32(at, header.big_endian);
    at += 4;
    geo_write_text(w, "[");
    for (uint32_t i = 0; i < count; i++) {
        if (i) geo_write_text(w, ",");
        if (header.type == GEO_POLYGON) {
            path = sdb__wkb_path(&header, PATH_SHELL, &at);
            write_path(w, &path, decimals);
        } else {
            at = header.type == GEO_COLLECTION ? write_object(w, at, 0, decimals)
                                               : write_array(w, at, decimals);
        }
    }
    geo_write_text(w, "]");
    return at;
}

static const uint8_t *write_object(struct geo_writer *w, const uint8_t *at, uint32_t srid,
                                   int decimals)
{
    unsigned type = sdb__wkb_header(at).type;

    geo_write_text(w, "{\"type\":\"");
    geo_write_text(w, sdb__geo_type_name(type));
    if (srid && srid != GEO_SRID_WGS84) {
        char code[16];

        (void)snprintf(code, sizeof code, "%u", (unsigned)srid);
        geo_write_text(w, "\",\"crs\":{\"type\":\"name\",\"properties\":{\"name\":\"EPSG:");
        geo_write_text(w, code);
        geo_write_text(w, "\"}},");
    } else {
        geo_write_text(w, "\",");
    }
    geo_write_text(w, type == GEO_COLLECTION ? "\"geometries\":" : "\"coordinates\":");
    at = write_array(w, at, decimals);
    geo_write_text(w, "}");
    return at;
}

void sdb__geojson_write(struct geo_writer *w, const struct geometry *g, int decimals)
{
    if (g->ordinates & GEO_HAS_M)
        w->status = FAIL(SDB_INVALID, "GeoJSON cannot hold M ordinates; remove them with "
                         "ST_Force2D()");
    else
        (void)write_object(w, g->wkb, g->srid, decimals);
}
