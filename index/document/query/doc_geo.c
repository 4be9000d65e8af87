/* SPDX-License-Identifier: Apache-2.0 */
/* doc_geo.c: the geospatial query operators, on top of index/geo. */
#include "index/document/query/doc_geo.h"

#include "index/document/value/doc_number.h"
#include "index/geo/geometry/geo_build.h"
#include "index/geo/geometry/geography.h"
#include "index/geo/geometry/measure.h"

#define TO_DOC_METRES (DOC_EARTH_RADIUS / SPHERE_RADIUS)

/* ---- geometries in documents -------------------------------------------------------------- */

static bool read_pair_xy(doc_ref v, struct geo_xy *out)
{
    struct doc_iter it = doc_iterate(v);

    if (!doc_next(&it) || !doc_is_number(it.value)) return false;
    out->x = sdb__doc_double(it.value);
    if (!doc_next(&it) || !doc_is_number(it.value)) return false;
    out->y = sdb__doc_double(it.value);
    return isfinite(out->x) && isfinite(out->y);
}

static bool is_geojson(doc_ref v, const char *type)
{
    const doc_ref name = doc_get(v, "type");

    return doc_is_string(name) && slice_is(doc_payload(name), type);
}

static sdb_status view_copy(struct arena *arena, const void *wkb, size_t size, struct geometry *out)
{
    void *copy = sdb__arena_alloc(arena, size);

    if (!copy) return FAIL(SDB_NOMEM, "out of memory reading a geometry");
    return sdb__geo_view(memcpy(copy, wkb, size), size, out);
}

/* The result lies in the arena. Its coordinates may be out of range. */
static sdb_status read_geometry(struct arena *arena, doc_ref v, struct geometry *out)
{
    struct doc_builder text = {.arena = arena, .max_size = DOC_TEXT_MAX};
    uint8_t point[GEO_POINT_WKB_MAX];
    struct buffer wkb = {0};
    struct geo_xy p;
    sdb_status status;

    if (doc_get(v, "crs")) return FAIL(SDB_INVALID, "unsupported member of a geometry: crs");
    if (read_pair_xy(is_geojson(v, "Point") ? doc_get(v, "coordinates") : v, &p)) {
        sdb__geo_point(p.x, p.y, 0, point, out);
        return view_copy(arena, point, out->size, out);
    }
    if (!doc_is_object(v) || is_geojson(v, "Feature"))
        return FAIL(SDB_INVALID, "expected a GeoJSON geometry or [longitude, latitude]");
    TRY(sdb__doc_validate(v, doc_size(v)));
    sdb__doc_print(&text, v, DOC_JSON_RELAXED);
    TRY(text.status);
    status = sdb__geojson_read(arena->allocator, text.data, text.size, &wkb);
    if (status == SDB_OK) status = view_copy(arena, wkb.data, wkb.size, out);
    sdb__buffer_done(arena->allocator, &wkb);
    return status == SDB_OK && geo_is_empty(out) ? FAIL(SDB_INVALID, "the geometry is empty")
                                                 : status;
}

struct geo_visit {
    struct doc_env *env;
    doc_geo_fn visit;
    void *context;
    bool is_strict, is_flat;
};

static bool visit_geometry(void *context, doc_ref v, bool is_element)
{
    const struct geo_visit *g = context;
    struct geometry geometry;
    sdb_status status;

    if (doc_is_nullish(v) || !doc_env_step(g->env)) return g->env->status != SDB_OK;
    if (doc_is_array(v) && !is_element && !doc_is_number(sdb__doc_element(v, 0))) {
        for (struct doc_iter it = doc_iterate(v); doc_next(&it);)
            if (visit_geometry(context, it.value, true)) return true;
        return false;
    }
    if (!g->is_strict) sdb__status_aside_begin();
    status = read_geometry(g->env->arena, v, &geometry);
    if (status == SDB_OK && !g->is_flat) status = sdb__sphere_check(&geometry);
    if (!g->is_strict) sdb__status_aside_end();
    if (status == SDB_OK) return g->visit(g->context, &geometry);
    if (g->is_strict || status != SDB_INVALID) sdb__doc_fail(g->env, status);
    return g->env->status != SDB_OK;
}

static bool walk_geometries(doc_ref v, const struct doc_path *path, struct geo_visit *visit)
{
    return sdb__doc_walk(v, path, 0, visit_geometry, visit) && visit->env->status == SDB_OK;
}

void sdb__doc_geo_each(doc_ref document, const struct doc_path *path, struct doc_env *env,
                       doc_geo_fn visit, void *context)
{
    (void)walk_geometries(document, path, &(struct geo_visit){env, visit, context, true, false});
}

/* ---- compiling ---------------------------------------------------------------------------- */

static void free_geo(void *context)
{
    struct doc_geo *geo = context;

    sdb__geo_unprepare(&geo->env, &geo->shape);
    sdb__geo_env_done(&geo->env);
}

static sdb_status new_geo(struct doc_program *p, enum doc_geo_test test, struct doc_geo **out)
{
    *out = sdb__doc_alloc(p, sizeof **out);
    if (!*out) return SDB_NOMEM;
    **out = (struct doc_geo){.test = test, .env.allocator = p->arena.allocator};
    return sdb__doc_on_reset(p, free_geo, *out);
}

static sdb_status read_distance(doc_ref v, const char *what, double *out)
{
    if (v) *out = doc_is_number(v) ? sdb__doc_double(v) : -1;
    return *out >= 0 ? SDB_OK : FAIL(SDB_INVALID, "%s must be a non-negative number", what);
}

sdb_status sdb__doc_geo_near(struct doc_program *p, doc_ref point, doc_ref min, doc_ref max,
                             struct doc_geo **out)
{
    if (!is_geojson(point, "Point"))
        return FAIL(SDB_INVALID, "a search for the nearest documents needs a GeoJSON Point; legacy "
                    "coordinates and 2d indexes are not supported");
    TRY(new_geo(p, DOC_GEO_NEAR, out));
    (*out)->max_distance = INFINITY;
    TRY(read_distance(min, "the minimum distance", &(*out)->min_distance));
    TRY(read_distance(max, "the maximum distance", &(*out)->max_distance));
    TRY(read_geometry(&p->arena, point, &(*out)->shape));
    return sdb__sphere_check(&(*out)->shape);
}

/* $box has two corners, and $polygon at least three. */
static sdb_status read_flat_area(struct doc_program *p, bool is_box, doc_ref corners,
                                 struct geometry *out)
{
    const size_t count = doc_is_array(corners) ? sdb__doc_count(corners) : 0;
    struct buffer wkb = {0};
    struct geo_writer w = geo_writer_begin(p->arena.allocator, &wkb);
    struct geo_xy first = {0, 0}, last = {0, 0};
    bool is_valid = (is_box ? count == 2 : count >= 3) &&
                    read_pair_xy(sdb__doc_element(corners, 0), &first);

    sdb__wkb_write_header(&w, GEO_POLYGON, 0, 0);
    sdb__wkb_write_u32(&w, 1);
    sdb__wkb_write_u32(&w, (uint32_t)count + 1);
    for (struct doc_iter it = doc_iterate(corners); is_valid && doc_next(&it);) {
        is_valid = read_pair_xy(it.value, &last);
        sdb__wkb_write_double(&w, last.x);
        sdb__wkb_write_double(&w, last.y);
    }
    sdb__wkb_write_double(&w, first.x);
    sdb__wkb_write_double(&w, first.y);
    if (is_box) wkb.size = 0;
    if (is_box)
        sdb__geo_build_rectangle(&w, &(struct geo_box){first.x, first.y, last.x, last.y}, 0);
    if (!is_valid)
        w.status = FAIL(SDB_INVALID, "$box needs two corners, and $polygon at least three");
    if (w.status == SDB_OK) w.status = view_copy(&p->arena, wkb.data, wkb.size, out);
    sdb__buffer_done(p->arena.allocator, &wkb);
    return w.status;
}

static sdb_status read_circle(struct doc_program *p, doc_ref spec, struct doc_geo *geo)
{
    if (!doc_is_array(spec) || sdb__doc_count(spec) != 2)
        return FAIL(SDB_INVALID, "$center and $centerSphere need [[x, y], radius]");
    TRY(read_geometry(&p->arena, sdb__doc_element(spec, 0), &geo->shape));
    if (!geo_is_point(&geo->shape)) return FAIL(SDB_INVALID, "the centre must be a point");
    TRY(read_distance(sdb__doc_element(spec, 1), "the radius", &geo->max_distance));
    if (geo->test == DOC_GEO_FLAT_CIRCLE) return SDB_OK;
    geo->max_distance *= DOC_EARTH_RADIUS;
    return sdb__sphere_check(&geo->shape);
}

sdb_status sdb__doc_geo(struct doc_program *p, sdb_slice name, doc_ref operand,
                        struct doc_geo **out)
{
    const bool is_within = slice_is(name, "$geoWithin");
    const sdb_slice form = sdb__doc_first_name(operand);
    const doc_ref spec = sdb__doc_field(operand, form);
    struct doc_geo *geo;

    TRY(is_within ? sdb__doc_check_names(operand, "$geoWithin",
                                         "$geometry $centerSphere $center $box $polygon")
                  : sdb__doc_check_names(operand, "$geoIntersects", "$geometry"));
    if (sdb__doc_count(operand) != 1)
        return FAIL(SDB_INVALID, "%.*s needs exactly one shape", SLICE_ARGS(name));
    TRY(new_geo(p, is_within ? DOC_GEO_WITHIN : DOC_GEO_INTERSECTS, out));
    geo = *out;
    if (sdb__doc_is_listed(form, "$center $centerSphere")) {
        geo->test = slice_is(form, "$center") ? DOC_GEO_FLAT_CIRCLE : DOC_GEO_CAP;
        return read_circle(p, spec, geo);
    }
    if (slice_is(form, "$geometry")) {
        TRY(read_geometry(&p->arena, spec, &geo->shape));
        TRY(sdb__sphere_check(&geo->shape));
        if (is_within && geo->shape.dimension != 2)
            return FAIL(SDB_INVALID, "$geoWithin needs a Polygon or MultiPolygon");
    } else {
        geo->test = DOC_GEO_FLAT_AREA;
        TRY(read_flat_area(p, slice_is(form, "$box"), spec, &geo->shape));
    }
    return sdb__geo_prepare(&geo->env, &geo->shape);
}

/* ---- testing ------------------------------------------------------------------------------ */

struct geo_trial {
    struct doc_geo *geo;
    struct doc_env *env;
    double nearest;
};

static sdb_status poll_host(void *context)
{
    const struct doc_host *host = ((const struct doc_env *)context)->host;

    return host->poll(host->context, 0);
}

/* A cap of less than a hemisphere is convex, so the vertices decide. */
static sdb_status is_in_cap(const struct doc_geo *geo, const struct geometry *g, bool *out)
{
    const struct geo_xy centre = {geo->shape.box.min_x, geo->shape.box.min_y};
    const double radius = geo->max_distance / DOC_EARTH_RADIUS;

    if (g->dimension > 0 && radius > GEO_PI / 2 && radius < GEO_PI)
        return FAIL(SDB_INVALID, "$centerSphere of more than a hemisphere supports only points");
    *out = true;
    for (struct geo_walk walk = geo_walk_begin(g); *out && sdb__geo_walk_next(&walk);)
        for (uint32_t i = 0; *out && i < walk.path.count; i++)
            *out = sdb__sphere_angle(centre, path_xy(&walk.path, i)) <= radius;
    return SDB_OK;
}

static sdb_status run_geo_test(struct doc_geo *geo, const struct geometry *g, bool *out)
{
    if (geo->test >= DOC_GEO_FLAT_AREA && g->type != GEO_POINT) return SDB_OK;
    switch (geo->test) {
    case DOC_GEO_WITHIN: return sdb__geography_covers(&geo->env, &geo->shape, g, out);
    case DOC_GEO_CAP: return is_in_cap(geo, g, out);
    case DOC_GEO_FLAT_AREA: return sdb__geo_test(&geo->env, GEO_INTERSECTS, &geo->shape, g, out);
    case DOC_GEO_FLAT_CIRCLE:
        return sdb__geo_within_distance(&geo->env, &geo->shape, g, GEO_PLANAR, geo->max_distance,
                                        out);
    default:
        return sdb__geo_within_distance(&geo->env, &geo->shape, g, GEO_SPHERE, GEOGRAPHY_TOLERANCE,
                                        out);
    }
}

static bool try_geometry(void *context, const struct geometry *g)
{
    struct geo_trial *t = context;
    double distance = INFINITY;
    bool passes = false;

    t->geo->env.check = poll_host;
    t->geo->env.context = t->env;
    sdb__doc_fail(t->env, t->geo->test == DOC_GEO_NEAR
                              ? sdb__geo_distance(&t->geo->env, &t->geo->shape, g, GEO_SPHERE,
                                                  &distance)
                              : run_geo_test(t->geo, g, &passes));
    t->nearest = geo_min(t->nearest, distance * TO_DOC_METRES);
    return passes || t->env->status != SDB_OK;
}

double sdb__doc_geo_distance(struct doc_geo *geo, doc_ref v, const struct doc_path *path,
                             struct doc_env *env)
{
    struct geo_trial trial = {geo, env, INFINITY};

    assert(geo->test == DOC_GEO_NEAR);
    (void)walk_geometries(v, path, &(struct geo_visit){env, try_geometry, &trial, false, false});
    return trial.nearest;
}

bool sdb__doc_geo_matches(struct doc_geo *geo, doc_ref v, const struct doc_path *path,
                          struct doc_env *env)
{
    struct geo_trial trial = {geo, env, INFINITY};

    return walk_geometries(v, path, &(struct geo_visit){env, try_geometry, &trial, false,
                                                        geo->test >= DOC_GEO_FLAT_AREA});
}

unsigned sdb__doc_geo_boxes(const struct doc_geo *geo, double distance, struct doc_env *env,
                            struct geo_box out[2])
{
    const bool is_flat = geo->test >= DOC_GEO_FLAT_AREA;
    struct geo_origin origin;

    sdb__doc_fail(env, sdb__geo_origin(&geo->shape, is_flat ? GEO_PLANAR : GEO_SPHERE, &origin));
    if (env->status != SDB_OK) return 0;
    return sdb__geo_origin_boxes(&origin, is_flat ? distance : distance / TO_DOC_METRES, out);
}
