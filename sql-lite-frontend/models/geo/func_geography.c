/* SPDX-License-Identifier: Apache-2.0 */
/* func_geography.c: the casts to geometry and geography, and the ST_ functions on the globe. */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/geo/geometry/geography.h"
#include "index/geo/geometry/measure.h"
#include "index/geo/geometry/proj_bridge.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"
#include "sql-lite-frontend/types/typing.h"

/* ---- casts -------------------------------------------------------------------------------- */

/* Whether `name`, such as PointZ, is the type of `g`. "Geometry" stands for any type. */
static bool has_type(const struct geometry *g, const char *name, size_t size)
{
    static const char *const suffixes[] = {"", "Z", "M", "ZM"};
    const char *const types[] = {sdb__geo_type_name(g->type), "Geometry"};
    const char *suffix = suffixes[g->ordinates];

    for (size_t i = 0; i < 2; i++) {
        const size_t length = strlen(types[i]);

        if (size == length + strlen(suffix) && ascii_ncasecmp(name, types[i], length) == 0 &&
            ascii_ncasecmp(name + length, suffix, size - length) == 0)
            return true;
    }
    return false;
}

/* Applies the "Point, 4326" of geometry(Point, 4326). */
static sdb_status apply_modifier(const struct geometry *g, const char *text, size_t size,
                                 uint32_t *srid)
{
    const char *comma = size ? memchr(text, ',', size) : NULL;
    struct value number;

    if (comma) {
        if (sdb__numeral_read(comma + 1, size - (size_t)(comma + 1 - text), &number) !=
                NUMERAL_WHOLE || number.type != VALUE_INT || number.i < 0 ||
            number.i > GEO_SRID_MAX)
            return FAIL(SDB_INVALID, "the SRID must be an integer between 0 and %d", GEO_SRID_MAX);
        if (*srid && number.i && *srid != number.i)
            return FAIL(SDB_INVALID, "the geometry has SRID %u, not %u", (unsigned)*srid,
                        (unsigned)number.i);
        if (number.i) *srid = (uint32_t)number.i;
        size = (size_t)(comma - text);
    }
    for (; size && ascii_is_space(*text); size--) text++;
    while (size && ascii_is_space(text[size - 1])) size--;
    if (has_type(g, text, size)) return SDB_OK;
    return FAIL(SDB_INVALID, "expected a %.*s, got a %s%s", size < 40 ? (int)size : 40, text,
                sdb__geo_type_name(g->type), g->ordinates ? " with Z or M" : "");
}

sdb_status sdb__st_cast(struct geo_call *c, struct value *out)
{
    struct wkb_format format = {.srid = c->g[0].srid};
    struct geo_writer w = geo_sql_writer(c);

    if (c->count > 1) {
        TRY(sdb__geo_sql_text(c, 1));
        TRY(apply_modifier(&c->g[0], (const char *)c->args[1]->data, c->args[1]->size,
                           &format.srid));
    }
    if (c->variant != GEO_CAST_GEOMETRY && !format.srid) format.srid = GEO_SRID_WGS84;
    if (c->variant == GEO_CAST_GEOGRAPHY) TRY(sdb__sphere_check_range(format.srid, &c->g[0].box));
    (void)sdb__wkb_copy(&w, c->g[0].wkb, &format);
    return geo_sql_finish(c, &w, VALUE_BLOB, out);
}

static sdb_status check_declared_type(const char *declared, const struct geometry *g)
{
    const char *open = strchr(declared, '('), *close = strrchr(declared, ')');
    uint32_t srid = g->srid;

    if (open && close > open) TRY(apply_modifier(g, open + 1, (size_t)(close - open - 1), &srid));
    if (sdb__domain_of(declared) != TYPE_GEOGRAPHY) return SDB_OK;
    return sdb__sphere_check_range(srid ? srid : GEO_SRID_WGS84, &g->box);
}

sdb_status sdb__geo_check_stored(const char *declared, struct value value, struct arena *arena,
                                 struct value *out_blob)
{
    struct buffer converted = {0};
    struct geometry g;
    sdb_status status = sdb__geo_from_value(arena->allocator, &value, &converted, &g);

    if (status == SDB_OK) status = check_declared_type(declared, &g);
    if (status == SDB_OK && out_blob && value.type == VALUE_TEXT) {
        value = value_blob(converted.data, converted.size);
        status = sdb__value_keep(arena, &value);
    }
    if (status == SDB_OK && out_blob) *out_blob = value;
    sdb__buffer_done(arena->allocator, &converted);
    return status;
}

/* In the plane, an edge across the antimeridian would run the long way round the globe. */
sdb_status sdb__st_planar_operand(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0];
    const bool has_degrees = !g->srid || g->srid == GEO_SRID_WGS84;

    for (struct geo_walk walk = geo_walk_begin(g); has_degrees && sdb__geo_walk_next(&walk);)
        for (uint32_t i = 1; i < walk.path.count; i++) {
            const double span = fabs(path_xy(&walk.path, i).x - path_xy(&walk.path, i - 1).x);

            if (span > 180 && span < 360)
                return FAIL(SDB_INVALID, "this function computes in the plane, and the geography "
                            "crosses the antimeridian; split it there, or cast it with ::geometry");
        }
    return sdb__st_copy(c, out);
}

/* ---- operations --------------------------------------------------------------------------- */

static struct geo_xy only_position(const struct geometry *point)
{
    return (struct geo_xy){point->box.min_x, point->box.min_y};
}

sdb_status sdb__st_globe_predicate(struct geo_call *c, struct value *out)
{
    bool holds;

    TRY(sdb__geography_test(c->env, (enum geo_predicate)c->variant, &c->g[0], &c->g[1], &holds));
    *out = value_int(holds);
    return SDB_OK;
}

sdb_status sdb__st_globe_intersection(struct geo_call *c, struct value *out)
{
    TRY(sdb__geography_build(c->env, GEO_INTERSECTION, &c->g[0], &c->g[1], NULL, c->scratch));
    return sdb__geo_sql_return(c, VALUE_BLOB, c->scratch->data, c->scratch->size, out);
}

sdb_status sdb__st_globe_centroid(struct geo_call *c, struct value *out)
{
    struct geo_xy centre;

    if (geo_is_empty(&c->g[0])) return sdb__st_copy(c, out);
    TRY(sdb__geography_centroid(c->env, &c->g[0], GEO_SPHEROID, &centre));
    return sdb__geo_sql_return_positions(c, &centre, 1, GEO_SRID_WGS84, out);
}

sdb_status sdb__st_globe_closest(struct geo_call *c, struct value *out)
{
    struct geo_xy ends[2];

    if (geo_is_empty(&c->g[0]) || geo_is_empty(&c->g[1])) return SDB_OK;
    TRY(sdb__geography_closest(c->env, &c->g[0], &c->g[1], ends));
    return sdb__geo_sql_return_positions(c, ends, c->variant == GEO_POINT ? 1 : 2, GEO_SRID_WGS84,
                                         out);
}

/* The variant is the metric. */
sdb_status sdb__st_azimuth(struct geo_call *c, struct value *out)
{
    const struct geo_xy a = only_position(&c->g[0]), b = only_position(&c->g[1]);
    double angle;

    TRY(sdb__geo_check_srids(&c->g[0], &c->g[1]));
    for (unsigned i = 0; i < 2; i++) {
        TRY(sdb__geo_sql_expect(c, i, GEO_POINT));
        if (geo_is_empty(&c->g[i])) return SDB_OK;
        if (c->variant != GEO_PLANAR) TRY(sdb__sphere_check(&c->g[i]));
    }
    if (a.x == b.x && a.y == b.y) return SDB_OK;
    angle = atan2(b.x - a.x, b.y - a.y);
    if (c->variant != GEO_PLANAR) TRY(sdb__proj_azimuth(a, b, &angle));
    *out = value_real(angle < 0 ? angle + 2 * GEO_PI : angle);
    return SDB_OK;
}

/* The variant is the metric. */
sdb_status sdb__st_project(struct geo_call *c, struct value *out)
{
    struct geo_xy p = only_position(&c->g[0]);
    double distance, azimuth;

    TRY(sdb__geo_sql_expect(c, 0, GEO_POINT));
    TRY(sdb__geo_sql_number(c, 1, &distance));
    TRY(sdb__geo_sql_number(c, 2, &azimuth));
    if (geo_is_empty(&c->g[0])) return SDB_OK;
    if (c->g[0].ordinates) return FAIL(SDB_INVALID, "remove Z and M with ST_Force2D()");
    if (c->variant == GEO_PLANAR) {
        if (c->g[0].srid == GEO_SRID_WGS84) /* PostGIS 3.3 takes metres here */
            return FAIL(SDB_INVALID, "the unit is ambiguous for a geometry with SRID 4326; cast it "
                        "with ::geography for metres, or use ST_SetSRID(g, 0) for degrees");
        p = (struct geo_xy){p.x + distance * sin(azimuth), p.y + distance * cos(azimuth)};
        return sdb__geo_sql_return_positions(c, &p, 1, c->g[0].srid, out);
    }
    TRY(sdb__sphere_check(&c->g[0]));
    TRY(sdb__proj_destination(p, distance, azimuth, &p));
    return sdb__geo_sql_return_positions(c, &p, 1, GEO_SRID_WGS84, out);
}
