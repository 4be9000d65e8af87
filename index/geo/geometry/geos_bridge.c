/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geos_bridge.c: calls into the reentrant C API of GEOS, loaded with dlopen().
 *
 * Geometries cross as WKB. Each geo_env has its own GEOS context, and GEOS objects are never shared
 * between threads, because GEOS builds parts of them lazily.
 *
 * Interruption: GEOS has one callback and one request flag for the whole process. Our callback
 * calls the one that it replaced, and then polls the geo_env of the calling thread, if that thread
 * is inside one of our calls. Another thread can consume the request in the instant before this one
 * reads it, so a call that is interrupted without having been cancelled is simply run again.
 */
#include "index/geo/geometry/geos_bridge.h"

#include "engine/base/status.h"

#ifdef HAVE_GEOS

#include <pthread.h>
#include <stdio.h>
#define GEOS_USE_ONLY_R_API
#include <geos_c.h>

#include "engine/base/dynamic_library.h"
#include "index/geo/geometry/wkb.h"

#define GEOS_LIBRARY "libgeos_c.so.1"

#define GEOS_FUNCTIONS(X)                                                                          \
    X(GEOS_init_r) X(GEOS_finish_r) X(GEOSContext_setErrorMessageHandler_r) X(GEOSFree_r)          \
    X(GEOS_interruptRegisterCallback) X(GEOS_interruptRequest) X(GEOSGeom_destroy_r)               \
    X(GEOSWKBReader_create_r) X(GEOSWKBReader_destroy_r) X(GEOSWKBReader_read_r)                   \
    X(GEOSWKBWriter_create_r) X(GEOSWKBWriter_destroy_r) X(GEOSWKBWriter_write_r)                  \
    X(GEOSWKBWriter_setOutputDimension_r) X(GEOSPrepare_r) X(GEOSPreparedGeom_destroy_r)           \
    X(GEOSPreparedContains_r) X(GEOSPreparedCovers_r) X(GEOSContains_r) X(GEOSCovers_r)            \
    X(GEOSTouches_r) X(GEOSCrosses_r) X(GEOSOverlaps_r) X(GEOSEquals_r) X(GEOSRelate_r)            \
    X(GEOSisValidReason_r) X(GEOSIntersection_r) X(GEOSUnion_r) X(GEOSDifference_r)                \
    X(GEOSSymDifference_r) X(GEOSUnaryUnion_r) X(GEOSConvexHull_r) X(GEOSBoundary_r)               \
    X(GEOSBufferWithStyle_r) X(GEOSSnap_r) X(GEOSIntersectionPrec_r) X(GEOSClipByRect_r)           \
    X(GEOSMakeValid_r) X(GEOSTopologyPreserveSimplify_r) X(GEOSLineMerge_r) X(GEOSNode_r)          \
    X(GEOSBuildArea_r) X(GEOSPolygonize_r) X(GEOSGeom_clone_r) X(GEOSNormalize_r)                  \
    X(GEOSGeom_setPrecision_r) X(GEOSDelaunayTriangulation_r) X(GEOSOffsetCurve_r)                 \
    X(GEOSPointOnSurface_r) X(GEOSMinimumRotatedRectangle_r) X(GEOSVoronoiDiagram_r)               \
    X(GEOSNearestPoints_r) X(GEOSGeom_createLineString_r) X(GEOSHausdorffDistance_r)               \
    X(GEOSFrechetDistance_r) X(GEOSProjectNormalized_r) X(GEOSisSimple_r)                         \
    X(GEOSMinimumClearanceLine_r) X(GEOSMinimumBoundingCircle_r)

/* Written once, by load_library(). */
static struct {
#define DECLARE(name) __typeof__(name) *name; /* NOLINT(bugprone-macro-parentheses): a declarator */
    GEOS_FUNCTIONS(DECLARE)
#undef DECLARE
    /* NULL before GEOS 3.11. */
    GEOSGeometry *(*concave_hull)(GEOSContextHandle_t, const GEOSGeometry *, double, unsigned);
    GEOSGeometry *(*hull_of_polygons)(GEOSContextHandle_t, const GEOSGeometry *, double, unsigned,
                                      unsigned);
    GEOSInterruptCallback *previous_callback;
    bool is_loaded;
    struct library_problem problem;
} geos;

enum { ATTEMPTS_MAX = 8, POLL_INTERVAL = 16 };
enum { VERTEX_PAIRS_MAX = 100000000, FRECHET_VERTICES_MAX = 2000 /* GEOS recurses for each */ };

struct geos_context {
    GEOSContextHandle_t handle;
    GEOSWKBReader *reader;
    GEOSWKBWriter *writer;
    sdb_status stopped; /* what env->check() returned during this call */
    unsigned polls;
    char message[256];
};

static _Thread_local struct geo_env *calling_env;

/* ---- the library and its contexts --------------------------------------------------------- */

static void poll_interruption(void)
{
    struct geo_env *env = calling_env;

    if (geos.previous_callback) geos.previous_callback();
    if (!env || !env->check) return;
    if (env->geos->stopped == SDB_OK && ++env->geos->polls % POLL_INTERVAL == 0)
        env->geos->stopped = env->check(env->context);
    if (env->geos->stopped != SDB_OK) geos.GEOS_interruptRequest();
}

static void load_library(void)
{
#define GEOS_SYMBOL(name) {#name, (void *)&geos.name, false},
    const struct library_symbol symbols[] = {
        GEOS_FUNCTIONS(GEOS_SYMBOL)
        {"GEOSConcaveHull_r", (void *)&geos.concave_hull, true},
        {"GEOSConcaveHullOfPolygons_r", (void *)&geos.hull_of_polygons, true}};
#undef GEOS_SYMBOL

    sdb__library_load(GEOS_LIBRARY, symbols, sizeof symbols / sizeof *symbols, &geos.problem);
    if (*geos.problem.text) return;
    geos.previous_callback = geos.GEOS_interruptRegisterCallback(poll_interruption);
    geos.is_loaded = true;
}

/* GEOS stays loaded, and must not keep a callback into sdb if sdb is unloaded. */
__attribute__((destructor)) static void remove_callback(void)
{
    GEOSInterruptCallback *current;

    if (!geos.is_loaded) return;
    current = geos.GEOS_interruptRegisterCallback(geos.previous_callback);
    if (current != poll_interruption) (void)geos.GEOS_interruptRegisterCallback(current);
}

static void record_message(const char *message, void *context)
{
    struct geos_context *c = context;

    (void)snprintf(c->message, sizeof c->message, "%s", message);
}

void sdb__geo_env_done(struct geo_env *env)
{
    struct geos_context *c = env->geos;

    if (!c) return;
    if (c->reader) geos.GEOSWKBReader_destroy_r(c->handle, c->reader);
    if (c->writer) geos.GEOSWKBWriter_destroy_r(c->handle, c->writer);
    if (c->handle) geos.GEOS_finish_r(c->handle);
    sdb__mem_free(env->allocator, c);
    env->geos = NULL;
}

static sdb_status open_context(struct geo_env *env)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct geos_context *c;

    if (env->geos) return SDB_OK;
    (void)pthread_once(&once, load_library);
    if (!geos.is_loaded) {
        (void)FAIL(SDB_INVALID, "this operation needs the GEOS library; install the package "
                   "libgeos-c1t64 or libgeos-c1v5 on Debian, or geos elsewhere (%s)",
                   geos.problem.text);
        return SDB_INVALID;
    }
    c = env->geos = sdb__mem_zalloc(env->allocator, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    c->handle = geos.GEOS_init_r();
    if (c->handle) {
        (void)geos.GEOSContext_setErrorMessageHandler_r(c->handle, record_message, c);
        c->reader = geos.GEOSWKBReader_create_r(c->handle);
        c->writer = geos.GEOSWKBWriter_create_r(c->handle);
    }
    if (c->reader && c->writer) return SDB_OK;
    sdb__geo_env_done(env);
    (void)FAIL(SDB_NOMEM, "out of memory while starting GEOS");
    return SDB_NOMEM;
}

static sdb_status failure(const struct geos_context *c)
{
    if (strstr(c->message, "bad_alloc")) return FAIL(SDB_NOMEM, "out of memory in GEOS");
    return FAIL(SDB_INVALID, "GEOS failed: %s%s", c->message,
                strstr(c->message, "TopologyException") ? " (see ST_IsValidReason())" : "");
}

void sdb__geos_unprepare(struct geo_env *env, struct geo_prepared *prepared)
{
    if (prepared->geos_prepared)
        geos.GEOSPreparedGeom_destroy_r(env->geos->handle, prepared->geos_prepared);
    if (prepared->geos) geos.GEOSGeom_destroy_r(env->geos->handle, prepared->geos);
    prepared->geos_prepared = NULL;
    prepared->geos = NULL;
}

/* ---- calls -------------------------------------------------------------------------------- */

struct request {
    bool (*run)(GEOSContextHandle_t handle, struct request *r); /* false: GEOS failed */
    const struct geometry *inputs[2];                           /* the second may be NULL */
    GEOSGeometry *operands[2];
    unsigned code; /* the predicate or operation */
    const struct geo_buffer_style *style;
    char truth;
    double number;
    char *text;
    GEOSGeometry *result;
};

/* GEOS reads EWKB with Z. A geometry with M is passed as X and Y. */
static sdb_status convert(struct geo_env *env, const struct geometry *g, GEOSGeometry **out)
{
    struct geos_context *c = env->geos;
    struct buffer copy = {0};
    struct geo_writer w = geo_writer_begin(env->allocator, &copy);

    *out = g->prepared ? g->prepared->geos : NULL;
    if (*out) return SDB_OK;
    if (g->ordinates)
        (void)sdb__wkb_copy(&w, g->wkb,
                            &(struct wkb_format){.only_xy = (g->ordinates & GEO_HAS_M) != 0});
    if (w.status == SDB_OK)
        *out = geos.GEOSWKBReader_read_r(c->handle, c->reader, copy.size ? copy.data : g->wkb,
                                         copy.size ? copy.size : g->size);
    sdb__buffer_done(env->allocator, &copy);
    TRY(w.status);
    if (g->prepared) g->prepared->geos = *out;
    return *out ? SDB_OK : failure(c);
}

/* SDB_END: it was interrupted on behalf of another thread. */
static sdb_status attempt(struct geo_env *env, struct request *r)
{
    struct geos_context *c = env->geos;
    struct geo_env *outer = calling_env;
    sdb_status status = SDB_OK;
    bool done = false;

    c->stopped = SDB_OK;
    c->message[0] = '\0';
    r->operands[0] = r->operands[1] = NULL;
    for (unsigned i = 0; i < 2 && r->inputs[i] && status == SDB_OK; i++)
        status = convert(env, r->inputs[i], &r->operands[i]);
    calling_env = env;
    if (status == SDB_OK) done = r->run(c->handle, r);
    calling_env = outer;
    for (unsigned i = 0; i < 2 && r->inputs[i] && r->operands[i]; i++) {
        if (!r->inputs[i]->prepared) geos.GEOSGeom_destroy_r(c->handle, r->operands[i]);
        else if (!done) sdb__geos_unprepare(env, r->inputs[i]->prepared); /* may be half built */
    }
    if (done || status != SDB_OK) return status;
    TRY(c->stopped);
    return strstr(c->message, "InterruptedException") ? SDB_END : failure(c);
}

static sdb_status perform(struct geo_env *env, struct request *r)
{
    if (r->inputs[1]) TRY(sdb__geo_check_srids(r->inputs[0], r->inputs[1]));
    TRY(open_context(env));
    for (unsigned i = 0; i < ATTEMPTS_MAX; i++) {
        sdb_status status = attempt(env, r);

        if (status != SDB_END) return status;
    }
    return FAIL(SDB_CANCELLED, "interrupted by another user of GEOS in this process");
}

/* GEOS has faster prepared forms of these two predicates, for polygons. */
static bool run_prepared_test(GEOSContextHandle_t handle, struct request *r)
{
    struct geo_prepared *prepared = r->inputs[0]->prepared;

    if (!prepared->geos_prepared)
        prepared->geos_prepared = geos.GEOSPrepare_r(handle, prepared->geos);
    if (!prepared->geos_prepared) return false;
    r->truth = (r->code == GEO_CONTAINS ? geos.GEOSPreparedContains_r : geos.GEOSPreparedCovers_r)(
        handle, prepared->geos_prepared, r->operands[1]);
    return r->truth != 2;
}

static bool run_test(GEOSContextHandle_t handle, struct request *r)
{
    const GEOSGeometry *a = r->operands[0], *b = r->operands[1];

    switch (r->code) {
    case GEO_CONTAINS: r->truth = geos.GEOSContains_r(handle, a, b); break;
    case GEO_WITHIN: r->truth = geos.GEOSContains_r(handle, b, a); break;
    case GEO_COVERS: r->truth = geos.GEOSCovers_r(handle, a, b); break;
    case GEO_COVERED_BY: r->truth = geos.GEOSCovers_r(handle, b, a); break;
    case GEO_TOUCHES: r->truth = geos.GEOSTouches_r(handle, a, b); break;
    case GEO_CROSSES: r->truth = geos.GEOSCrosses_r(handle, a, b); break;
    case GEO_OVERLAPS: r->truth = geos.GEOSOverlaps_r(handle, a, b); break;
    default: r->truth = geos.GEOSEquals_r(handle, a, b); break;
    }
    return r->truth != 2;
}

sdb_status sdb__geos_test(struct geo_env *env, enum geo_predicate predicate,
                          const struct geometry *a, const struct geometry *b, bool *out)
{
    bool prepared = a->prepared && (predicate == GEO_CONTAINS || predicate == GEO_COVERS) &&
                    (a->type == GEO_POLYGON || a->type == GEO_MULTIPOLYGON);
    struct request r = {.run = prepared ? run_prepared_test : run_test, .inputs = {a, b},
                        .code = predicate};

    TRY(perform(env, &r));
    *out = r.truth == 1;
    return SDB_OK;
}

static bool run_describe(GEOSContextHandle_t handle, struct request *r)
{
    r->text = r->inputs[1] ? geos.GEOSRelate_r(handle, r->operands[0], r->operands[1])
                           : geos.GEOSisValidReason_r(handle, r->operands[0]);
    return r->text != NULL;
}

/* The matrix of two geometries, or the validity of one. */
static sdb_status describe(struct geo_env *env, const struct geometry *a, const struct geometry *b,
                           char *out, size_t capacity)
{
    struct request r = {.run = run_describe, .inputs = {a, b}};

    TRY(perform(env, &r));
    (void)snprintf(out, capacity, "%s", r.text);
    geos.GEOSFree_r(env->geos->handle, r.text);
    return SDB_OK;
}

sdb_status sdb__geos_relate(struct geo_env *env, const struct geometry *a, const struct geometry *b,
                            char out[10])
{
    return describe(env, a, b, out, 10);
}

sdb_status sdb__geos_validate(struct geo_env *env, const struct geometry *g, bool *out_valid,
                              char out_reason[GEO_REASON_MAX])
{
    TRY(describe(env, g, NULL, out_reason, GEO_REASON_MAX));
    *out_valid = strcmp(out_reason, "Valid Geometry") == 0;
    return SDB_OK;
}

static bool run_number(GEOSContextHandle_t handle, struct request *r)
{
    const GEOSGeometry *a = r->operands[0], *b = r->operands[1];

    switch (r->code) {
    case GEO_HAUSDORFF: return geos.GEOSHausdorffDistance_r(handle, a, b, &r->number) == 1;
    case GEO_FRECHET: return geos.GEOSFrechetDistance_r(handle, a, b, &r->number) == 1;
    case GEO_LINE_FRACTION:
        r->number = geos.GEOSProjectNormalized_r(handle, a, b);
        return !(r->number < 0);
    default: r->number = geos.GEOSisSimple_r(handle, a); return r->number < 2;
    }
}

sdb_status sdb__geos_number(struct geo_env *env, enum geo_number number, const struct geometry *a,
                            const struct geometry *b, double *out)
{
    struct request r = {.run = run_number, .inputs = {a, b}, .code = number};

    /* GEOS compares every pair of vertices, and cannot be interrupted meanwhile. */
    if (number <= GEO_FRECHET && (uint64_t)a->point_count * b->point_count > VERTEX_PAIRS_MAX)
        return FAIL(SDB_LIMIT, "the geometries may have at most %d pairs of vertices; see "
                    "ST_Simplify()", VERTEX_PAIRS_MAX);
    if (number == GEO_FRECHET && a->point_count + b->point_count > FRECHET_VERTICES_MAX)
        return FAIL(SDB_LIMIT, "the geometries may have at most %d vertices; see ST_Simplify()",
                    FRECHET_VERTICES_MAX);
    TRY(perform(env, &r));
    *out = r.number;
    return SDB_OK;
}

static GEOSGeometry *normalized_copy(GEOSContextHandle_t handle, const GEOSGeometry *g)
{
    GEOSGeometry *copy = geos.GEOSGeom_clone_r(handle, g);

    if (!copy || geos.GEOSNormalize_r(handle, copy) == 0) return copy;
    geos.GEOSGeom_destroy_r(handle, copy);
    return NULL;
}

static GEOSGeometry *bounding_circle_center(GEOSContextHandle_t handle, const GEOSGeometry *g)
{
    double radius;
    GEOSGeometry *center = NULL;
    GEOSGeometry *circle = geos.GEOSMinimumBoundingCircle_r(handle, g, &radius, &center);

    if (circle) geos.GEOSGeom_destroy_r(handle, circle);
    return center;
}

static GEOSGeometry *concave_hull(GEOSContextHandle_t handle, const struct request *r, double ratio)
{
    const bool has_holes = r->code == GEO_CONCAVE_HULL_WITH_HOLES;

    if (!geos.concave_hull || !geos.hull_of_polygons) {
        record_message("a concave hull needs version 3.11 or later", calling_env->geos);
        return NULL;
    }
    return r->inputs[0]->type == GEO_POLYGON || r->inputs[0]->type == GEO_MULTIPOLYGON
               ? geos.hull_of_polygons(handle, r->operands[0], ratio, false, has_holes)
               : geos.concave_hull(handle, r->operands[0], ratio, has_holes);
}

static GEOSGeometry *reshape(GEOSContextHandle_t handle, const struct request *r)
{
    const GEOSGeometry *a = r->operands[0], *b = r->operands[1];
    const struct geo_buffer_style style = r->style ? *r->style : (struct geo_buffer_style){0};
    const struct geo_box *box = &r->inputs[r->inputs[1] != NULL]->box;
    GEOSCoordSequence *ends;

    switch (r->code) {
    case GEO_SNAP: return geos.GEOSSnap_r(handle, a, b, style.radius);
    case GEO_INTERSECTION_ON_GRID: return geos.GEOSIntersectionPrec_r(handle, a, b, 1);
    case GEO_CLIP_TO_BOX:
        return geos.GEOSClipByRect_r(handle, a, box->min_x, box->min_y, box->max_x, box->max_y);
    case GEO_MAKE_VALID: return geos.GEOSMakeValid_r(handle, a);
    case GEO_SIMPLIFY_TOPOLOGY: return geos.GEOSTopologyPreserveSimplify_r(handle, a, style.radius);
    case GEO_LINE_MERGE: return geos.GEOSLineMerge_r(handle, a);
    case GEO_NODE: return geos.GEOSNode_r(handle, a);
    case GEO_BUILD_AREA: return geos.GEOSBuildArea_r(handle, a);
    case GEO_POLYGONIZE: return geos.GEOSPolygonize_r(handle, &a, 1);
    case GEO_NORMALIZE: return normalized_copy(handle, a);
    case GEO_REDUCE_PRECISION: return geos.GEOSGeom_setPrecision_r(handle, a, style.radius, 0);
    case GEO_DELAUNAY: return geos.GEOSDelaunayTriangulation_r(handle, a, style.radius, 0);
    case GEO_OFFSET_CURVE:
        return geos.GEOSOffsetCurve_r(handle, a, style.radius, style.quadrant_segments,
                                      (int)style.join, style.mitre_limit);
    case GEO_POINT_ON_SURFACE: return geos.GEOSPointOnSurface_r(handle, a);
    case GEO_ORIENTED_ENVELOPE: return geos.GEOSMinimumRotatedRectangle_r(handle, a);
    case GEO_VORONOI: return geos.GEOSVoronoiDiagram_r(handle, a, NULL, style.radius, 0);
    case GEO_VORONOI_LINES: return geos.GEOSVoronoiDiagram_r(handle, a, NULL, style.radius, 1);
    case GEO_CLEARANCE_LINE: return geos.GEOSMinimumClearanceLine_r(handle, a);
    case GEO_BOUNDING_CIRCLE_CENTER: return bounding_circle_center(handle, a);
    case GEO_CONCAVE_HULL:
    case GEO_CONCAVE_HULL_WITH_HOLES: return concave_hull(handle, r, style.radius);
    default:
        ends = geos.GEOSNearestPoints_r(handle, a, b);
        return ends ? geos.GEOSGeom_createLineString_r(handle, ends) : NULL;
    }
}

static bool run_build(GEOSContextHandle_t handle, struct request *r)
{
    const GEOSGeometry *a = r->operands[0], *b = r->operands[1];
    const struct geo_buffer_style *style = r->style;

    switch (r->code) {
    case GEO_INTERSECTION: r->result = geos.GEOSIntersection_r(handle, a, b); break;
    case GEO_UNION: r->result = geos.GEOSUnion_r(handle, a, b); break;
    case GEO_DIFFERENCE: r->result = geos.GEOSDifference_r(handle, a, b); break;
    case GEO_SYM_DIFFERENCE: r->result = geos.GEOSSymDifference_r(handle, a, b); break;
    case GEO_UNARY_UNION: r->result = geos.GEOSUnaryUnion_r(handle, a); break;
    case GEO_CONVEX_HULL: r->result = geos.GEOSConvexHull_r(handle, a); break;
    case GEO_BOUNDARY: r->result = geos.GEOSBoundary_r(handle, a); break;
    case GEO_BUFFER:
        r->result = geos.GEOSBufferWithStyle_r(handle, a, style->radius, style->quadrant_segments,
                                               (int)style->cap, (int)style->join,
                                               style->mitre_limit);
        break;
    default: r->result = reshape(handle, r);
    }
    return r->result != NULL;
}

/* Validates what GEOS made, and gives it our byte order and the SRID. */
static sdb_status take_result(struct geo_env *env, const GEOSGeometry *result, bool has_z,
                              uint32_t srid, struct buffer *out)
{
    struct geos_context *c = env->geos;
    struct geo_writer w = geo_writer_begin(env->allocator, out);
    struct geometry g;
    size_t size = 0;
    uint8_t *wkb;

    geos.GEOSWKBWriter_setOutputDimension_r(c->handle, c->writer, has_z ? 3 : 2);
    wkb = geos.GEOSWKBWriter_write_r(c->handle, c->writer, result, &size);
    if (!wkb) return failure(c);
    w.status = sdb__geo_view(wkb, size, &g);
    if (w.status == SDB_OK) (void)sdb__wkb_copy(&w, wkb, &(struct wkb_format){.srid = srid});
    else if (has_z && w.status == SDB_INVALID)
        (void)FAIL(w.status, "the result has Z for only some of its vertices; remove Z from the "
                   "arguments with ST_Force2D()");
    else
        (void)sdb__status_add(w.status, "the result of GEOS cannot be stored");
    geos.GEOSFree_r(c->handle, wkb);
    return w.status;
}

sdb_status sdb__geos_build(struct geo_env *env, enum geo_operation operation,
                           const struct geometry *a, const struct geometry *b,
                           const struct geo_buffer_style *style, struct buffer *out)
{
    struct request r = {.run = run_build, .inputs = {a, b}, .code = operation, .style = style};
    unsigned ordinates = operation >= GEO_BUFFER ? 0 : a->ordinates | (b ? b->ordinates : 0);
    sdb_status status;

    if (ordinates & GEO_HAS_M)
        return FAIL(SDB_INVALID, "this operation cannot keep M ordinates; remove them with "
                    "ST_Force2D()");
    if (!b && operation != GEO_BUFFER && geo_is_empty(a)) { /* GEOS would forget its type */
        struct geo_writer w = geo_writer_begin(env->allocator, out);

        (void)sdb__wkb_copy(&w, a->wkb, &(struct wkb_format){.srid = a->srid});
        return w.status;
    }
    TRY(perform(env, &r));
    status = take_result(env, r.result, ordinates != 0, a->srid || !b ? a->srid : b->srid, out);
    geos.GEOSGeom_destroy_r(env->geos->handle, r.result);
    return status;
}

#else

static sdb_status unavailable(void)
{
    return FAIL(SDB_INVALID, "this operation needs GEOS, and sdb was built without it; install "
                "libgeos-dev and build sdb again");
}

void sdb__geo_env_done(struct geo_env *env) { (void)env; }

void sdb__geos_unprepare(struct geo_env *env, struct geo_prepared *prepared)
{
    (void)env, (void)prepared;
}

sdb_status sdb__geos_test(struct geo_env *env, enum geo_predicate predicate,
                          const struct geometry *a, const struct geometry *b, bool *out)
{
    (void)env, (void)predicate, (void)a, (void)b, (void)out;
    return unavailable();
}

sdb_status sdb__geos_relate(struct geo_env *env, const struct geometry *a, const struct geometry *b,
                            char out[10])
{
    (void)env, (void)a, (void)b, (void)out;
    return unavailable();
}

sdb_status sdb__geos_validate(struct geo_env *env, const struct geometry *g, bool *out_valid,
                              char out_reason[GEO_REASON_MAX])
{
    (void)env, (void)g, (void)out_valid, (void)out_reason;
    return unavailable();
}

sdb_status sdb__geos_build(struct geo_env *env, enum geo_operation operation,
                           const struct geometry *a, const struct geometry *b,
                           const struct geo_buffer_style *style, struct buffer *out)
{
    (void)env, (void)operation, (void)a, (void)b, (void)style, (void)out;
    return unavailable();
}

sdb_status sdb__geos_number(struct geo_env *env, enum geo_number number, const struct geometry *a,
                            const struct geometry *b, double *out)
{
    (void)env, (void)number, (void)a, (void)b, (void)out;
    return unavailable();
}

#endif
