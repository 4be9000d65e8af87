/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_geo_split.c: ST_Split, from the overlays of GEOS.
 *
 * The difference of a line and the blade has a part between each two crossings. The parts of a
 * polygon are those faces of its boundary and the blade that lie inside it.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "index/geo/geometry/geos_bridge.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"

enum split_buffer { SPLIT_BLADE, SPLIT_TEMPORARY, SPLIT_EDGES, SPLIT_PARTS, SPLIT_BUFFERS };

struct geo_splitter {
    struct geo_env *env;
    struct geometry blade, member;
    bool has_line_blade;
    struct buffer buffers[SPLIT_BUFFERS];
    struct geo_writer out;
    uint32_t count;
};

typedef sdb_status split_visitor(struct geo_splitter *s, const struct geometry *g);

/* Visits the points, lines and polygons that are not empty. */
static sdb_status visit_split_members(struct geo_splitter *s, const struct geometry *g,
                                      split_visitor *visit)
{
    for (const uint8_t *at = g->wkb, *end; at < g->wkb + g->size; at = end) {
        const struct wkb_header header = sdb__wkb_header(at);
        struct geometry member;

        end = header.type >= GEO_MULTIPOINT ? header.body + 4 : sdb__wkb_skip(at);
        if (header.type >= GEO_MULTIPOINT) continue;
        if (s->env->check) TRY(s->env->check(s->env->context));
        TRY(sdb__geo_view(at, (size_t)(end - at), &member));
        if (!geo_is_empty(&member)) TRY(visit(s, &member));
    }
    return SDB_OK;
}

static sdb_status split_step(struct geo_splitter *s, enum geo_operation operation,
                             const struct geometry *a, const struct geometry *b,
                             enum split_buffer into, struct geometry *out)
{
    TRY(sdb__geos_build(s->env, operation, a, b, NULL, &s->buffers[into]));
    return sdb__geo_view(s->buffers[into].data, s->buffers[into].size, out);
}

static sdb_status add_split_part(struct geo_splitter *s, const struct geometry *part)
{
    bool is_inside = true;
    struct geometry point;

    if (part->type == GEO_POLYGON) {
        TRY(split_step(s, GEO_POINT_ON_SURFACE, part, NULL, SPLIT_TEMPORARY, &point));
        TRY(sdb__geo_test(s->env, GEO_CONTAINS, &s->member, &point, &is_inside));
    }
    if (!is_inside) return SDB_OK;
    if (part->ordinates != s->member.ordinates)
        return FAIL(SDB_INVALID, "the geometries have different Z and M ordinates");
    (void)sdb__wkb_copy(&s->out, part->wkb, &(struct wkb_format){0});
    s->count++;
    return s->out.status;
}

static sdb_status split_member(struct geo_splitter *s, const struct geometry *g)
{
    struct geometry boundary, edges, parts;
    char matrix[10];

    s->member = *g;
    if (g->type == GEO_POINT) return FAIL(SDB_INVALID, "a point cannot be split");
    if (g->type == GEO_LINESTRING) {
        TRY(sdb__geos_relate(s->env, g, &s->blade, matrix));
        if (*matrix == '1') return FAIL(SDB_INVALID, "the blade runs along a part of the line");
        TRY(split_step(s, GEO_DIFFERENCE, g, &s->blade, SPLIT_PARTS, &parts));
    } else {
        assert(g->type == GEO_POLYGON);
        if (!s->has_line_blade) return FAIL(SDB_INVALID, "only lines can split a polygon");
        TRY(split_step(s, GEO_BOUNDARY, g, NULL, SPLIT_TEMPORARY, &boundary));
        TRY(split_step(s, GEO_UNION, &boundary, &s->blade, SPLIT_EDGES, &edges));
        TRY(split_step(s, GEO_POLYGONIZE, &edges, NULL, SPLIT_PARTS, &parts));
    }
    return visit_split_members(s, &parts, add_split_part);
}

sdb_status sdb__st_split(struct geo_call *c, struct value *out)
{
    const struct geometry *g = &c->g[0], *blade = &c->g[1];
    struct geo_splitter s = {.env = c->env, .blade = *blade, .out = geo_sql_writer(c)};
    sdb_status status = SDB_OK;
    size_t count_at;

    TRY(sdb__geo_check_srids(g, blade));
    s.has_line_blade = blade->type == GEO_LINESTRING || blade->type == GEO_MULTILINESTRING;
    if (!s.has_line_blade && blade->type != GEO_POLYGON && blade->type != GEO_MULTIPOLYGON)
        return FAIL(SDB_INVALID, "a %s is not supported as the blade; to split a line at a point, "
                    "use ST_LineLocatePoint() and ST_LineSubstring()",
                    sdb__geo_type_name(blade->type));
    sdb__wkb_write_header(&s.out, GEO_COLLECTION, g->ordinates, g->srid ? g->srid : blade->srid);
    count_at = s.out.to->size;
    sdb__wkb_write_u32(&s.out, 0);
    if (!s.has_line_blade)
        status = split_step(&s, GEO_BOUNDARY, blade, NULL, SPLIT_BLADE, &s.blade);
    if (status == SDB_OK) status = visit_split_members(&s, g, split_member);
    for (unsigned i = 0; i < SPLIT_BUFFERS; i++) sdb__buffer_done(c->env->allocator, &s.buffers[i]);
    TRY(status);
    sdb__wkb_set_count(&s.out, count_at, s.count);
    return geo_sql_finish(c, &s.out, VALUE_BLOB, out);
}
