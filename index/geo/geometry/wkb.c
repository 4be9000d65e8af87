/* SPDX-License-Identifier: Apache-2.0 */
/* wkb.c: validation, traversal and copying of WKB. The format is described in wkb.h. */
#include "index/geo/geometry/wkb.h"

#include <math.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"

#define EWKB_Z UINT32_C(0x80000000)
#define EWKB_M UINT32_C(0x40000000)
#define EWKB_SRID UINT32_C(0x20000000)
#define EWKB_FLAGS (EWKB_Z | EWKB_M | EWKB_SRID)

enum { HEADER_SIZE = 5, ISO_STEP = 1000 };

const char *sdb__geo_type_name(unsigned type)
{
    static const char *const names[] = {"Point",           "LineString",   "Polygon",
                                        "MultiPoint",      "MultiLineString",
                                        "MultiPolygon",    "GeometryCollection"};

    return names[type - GEO_POINT];
}

const char *sdb__geo_path_defect(enum path_kind kind, uint32_t count, struct geo_xy first,
                                 struct geo_xy last)
{
    if (!count || kind == PATH_POINT) return NULL;
    if (kind == PATH_LINE) return count < 2 ? "a line needs at least 2 points" : NULL;
    if ((first.x != last.x || first.y != last.y) && !MUTANT(geo_open_ring_accepted))
        return "a ring must end at its first point";
    return count < 4 ? "a ring needs at least 4 points" : NULL;
}

/* ---- walking ------------------------------------------------------------------------------ */

struct wkb_header sdb__wkb_header(const uint8_t *at)
{
    bool big_endian = !at[0];
    uint32_t word = wkb_u32(at + 1, big_endian), code = word & ~EWKB_FLAGS;
    unsigned ordinates = code / ISO_STEP | (word & EWKB_Z ? GEO_HAS_Z : 0) |
                         (word & EWKB_M ? GEO_HAS_M : 0);

    return (struct wkb_header){at + HEADER_SIZE + (word & EWKB_SRID ? 4 : 0),
                               (uint8_t)(code % ISO_STEP), (uint8_t)ordinates, big_endian};
}

struct geo_path sdb__wkb_path(const struct wkb_header *header, enum path_kind kind,
                              const uint8_t **at)
{
    struct geo_path path = {*at, 1, (uint8_t)geo_width(header->ordinates), (uint8_t)kind,
                            header->big_endian};

    if (kind != PATH_POINT) {
        path.count = wkb_u32(*at, header->big_endian);
        path.data += 4;
    }
    *at = path.data + (size_t)path.count * path.width * 8;
    if (kind == PATH_POINT && isnan(path_ordinate(&path, 0, 0))) path.count = 0;
    return path;
}

bool sdb__geo_walk_next(struct geo_walk *walk)
{
    while (walk->at < walk->end) {
        enum path_kind kind = PATH_HOLE;

        if (!walk->rings_left) {
            walk->header = sdb__wkb_header(walk->at);
            walk->at = walk->header.body;
            if (walk->header.type >= GEO_POLYGON) walk->at += 4;
            if (walk->header.type > GEO_POLYGON) continue; /* its members follow */
            if (walk->header.type == GEO_POLYGON) {
                walk->rings_left = wkb_u32(walk->header.body, walk->header.big_endian);
                if (!walk->rings_left) continue;
            }
            kind = (enum path_kind)(walk->header.type - GEO_POINT);
        }
        if (kind >= PATH_SHELL) walk->rings_left--;
        walk->path = sdb__wkb_path(&walk->header, kind, &walk->at);
        if (walk->path.count) return true;
    }
    return false;
}

const uint8_t *sdb__wkb_skip(const uint8_t *at)
{
    struct wkb_header header = sdb__wkb_header(at);

    at = header.body;
    if (header.type < GEO_POLYGON) {
        (void)sdb__wkb_path(&header, header.type == GEO_POINT ? PATH_POINT : PATH_LINE, &at);
        return at;
    }
    at += 4;
    for (uint32_t left = wkb_u32(header.body, header.big_endian); left; left--) {
        if (header.type == GEO_POLYGON) (void)sdb__wkb_path(&header, PATH_HOLE, &at);
        else at = sdb__wkb_skip(at);
    }
    return at;
}

/* ---- validation --------------------------------------------------------------------------- */

struct checker {
    const uint8_t *at, *end;
    struct geometry g;
};

static sdb_status invalid(const struct checker *c, const uint8_t *at, const char *problem)
{
    return FAIL(SDB_INVALID, "invalid WKB at offset %zu: %s", (size_t)(at - c->g.wkb), problem);
}

static sdb_status need(const struct checker *c, uint64_t size)
{
    if (size <= (size_t)(c->end - c->at)) return SDB_OK;
    return invalid(c, c->end, "the data ends too early");
}

static sdb_status check_vertices(struct checker *c, const struct geo_path *path)
{
    struct geo_box box = c->g.box;

    for (uint32_t i = 0; i < path->count; i++) {
        struct geo_xy p = path_xy(path, i);
        bool finite = isfinite(p.x) && isfinite(p.y);

        for (unsigned k = 2; k < path->width; k++) finite &= isfinite(path_ordinate(path, i, k));
        if (!finite)
            return invalid(c, path->data + (size_t)i * path->width * 8,
                           "a coordinate is not a finite number");
        box.min_x = p.x < box.min_x ? p.x : box.min_x;
        box.min_y = p.y < box.min_y ? p.y : box.min_y;
        box.max_x = p.x > box.max_x ? p.x : box.max_x;
        box.max_y = p.y > box.max_y ? p.y : box.max_y;
    }
    c->g.box = box;
    c->g.point_count += path->count;
    return SDB_OK;
}

static sdb_status check_path(struct checker *c, const struct wkb_header *header,
                             enum path_kind kind)
{
    const uint8_t *start = c->at;
    uint64_t vertex_size = (uint64_t)geo_width(header->ordinates) * 8;
    int8_t dimension = (int8_t)(kind == PATH_HOLE ? PATH_SHELL : kind);
    struct geo_path path;
    const char *defect;

    TRY(need(c, kind == PATH_POINT ? vertex_size : 4));
    if (kind != PATH_POINT) TRY(need(c, 4 + vertex_size * wkb_u32(start, header->big_endian)));
    path = sdb__wkb_path(header, kind, &c->at);
    if (kind == PATH_POINT && !path.count && !isnan(path_ordinate(&path, 0, 1)))
        return invalid(c, start, "a coordinate is not a finite number");
    if (!path.count) return SDB_OK;
    TRY(check_vertices(c, &path));
    if (dimension > c->g.dimension) c->g.dimension = dimension;
    defect = sdb__geo_path_defect(kind, path.count, path_xy(&path, 0),
                                  path_xy(&path, path.count - 1));
    return defect ? invalid(c, start, defect) : SDB_OK;
}

/* `parent` is the type of the enclosing collection, or 0. */
static sdb_status check_header(struct checker *c, unsigned parent, struct wkb_header *out)
{
    const uint8_t *start = c->at;
    uint32_t word, code, srid = 0;

    if (start < c->end && start[0] > 1) return invalid(c, start, "the byte order must be 0 or 1");
    TRY(need(c, HEADER_SIZE));
    word = wkb_u32(start + 1, !start[0]);
    code = word & ~EWKB_FLAGS;
    if (code >= 4 * ISO_STEP || code % ISO_STEP < GEO_POINT || code % ISO_STEP > GEO_COLLECTION)
        return invalid(c, start + 1, "unknown or unsupported geometry type");
    if (word & EWKB_SRID) {
        TRY(need(c, HEADER_SIZE + 4));
        srid = wkb_u32(start + HEADER_SIZE, !start[0]);
        if (srid == UINT32_MAX) srid = 0; /* -1 meant "unknown" before PostGIS 2 */
        if (srid > GEO_SRID_MAX)
            return invalid(c, start + HEADER_SIZE, "the SRID must be between 0 and 999999");
    }
    *out = sdb__wkb_header(start);
    c->at = out->body;
    if (!parent) {
        c->g.srid = srid;
        c->g.type = out->type;
        c->g.ordinates = out->ordinates;
        return SDB_OK;
    }
    if (srid && srid != c->g.srid) return invalid(c, start, "a member has a different SRID");
    if (out->ordinates != c->g.ordinates)
        return invalid(c, start, "a member has different Z and M ordinates than its collection");
    if (parent != GEO_COLLECTION && out->type != parent - (GEO_MULTIPOINT - GEO_POINT))
        return invalid(c, start, "a member has the wrong type for its collection");
    return SDB_OK;
}

static sdb_status check_geometry(struct checker *c, unsigned parent, unsigned depth)
{
    struct wkb_header header = {0};
    uint32_t count, points_before = c->g.point_count;
    bool empty_shell = false;

    if (depth > GEO_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "invalid WKB at offset %zu: collections are nested more than %d "
                    "deep", (size_t)(c->at - c->g.wkb), GEO_DEPTH_MAX);
    TRY(check_header(c, parent, &header));
    if (header.type == GEO_POINT) return check_path(c, &header, PATH_POINT);
    if (header.type == GEO_LINESTRING) return check_path(c, &header, PATH_LINE);
    TRY(need(c, 4));
    count = wkb_u32(c->at, header.big_endian);
    c->at += 4;
    for (uint32_t i = 0; i < count; i++) {
        if (header.type != GEO_POLYGON) {
            TRY(check_geometry(c, header.type, depth + (header.type == GEO_COLLECTION)));
            continue;
        }
        TRY(check_path(c, &header, i ? PATH_HOLE : PATH_SHELL));
        if (!i) empty_shell = c->g.point_count == points_before;
    }
    if (empty_shell && c->g.point_count != points_before)
        return invalid(c, header.body, "an empty polygon cannot have holes");
    return SDB_OK;
}

static void view_point(const uint8_t *wkb, size_t size, uint32_t srid, double x, double y,
                       struct geometry *out)
{
    *out = (struct geometry){.wkb = wkb, .size = (uint32_t)size, .srid = srid, .point_count = 1,
                             .type = GEO_POINT, .box = {x, y, x, y}};
}

/* The most common value by far: a valid little-endian point without Z and M. */
static bool view_plain_point(const uint8_t *wkb, size_t size, struct geometry *out)
{
    bool has_srid = size == GEO_POINT_WKB_MAX;
    uint32_t srid;
    double x, y;

    if ((!has_srid && size != GEO_POINT_WKB_MAX - 4) || wkb[0] != 1 ||
        get_u32(wkb + 1) != (has_srid ? GEO_POINT | EWKB_SRID : GEO_POINT))
        return false;
    srid = has_srid ? get_u32(wkb + HEADER_SIZE) : 0;
    x = wkb_double(wkb + size - 16, false);
    y = wkb_double(wkb + size - 8, false);
    if (srid > GEO_SRID_MAX || !isfinite(x) || !isfinite(y)) return false;
    view_point(wkb, size, srid, x, y, out);
    return true;
}

sdb_status sdb__geo_view(const void *wkb, size_t size, struct geometry *out)
{
    struct checker c;

    if (view_plain_point(wkb, size, out)) return SDB_OK;
    if (!size) return FAIL(SDB_INVALID, "invalid WKB at offset 0: the value is empty");
    if (size > GEO_SIZE_MAX)
        return FAIL(SDB_LIMIT, "a geometry is larger than the limit of %d bytes", GEO_SIZE_MAX);
    c = (struct checker){wkb, (const uint8_t *)wkb + size,
                         {.wkb = wkb, .size = (uint32_t)size, .dimension = -1,
                          .box = {INFINITY, INFINITY, -INFINITY, -INFINITY}}};
    TRY(check_geometry(&c, 0, 0));
    if (c.at != c.end) return invalid(&c, c.at, "unexpected data after the geometry");
    *out = c.g;
    return SDB_OK;
}

/* ---- writing ------------------------------------------------------------------------------ */

static uint64_t bits_of(double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    return bits;
}

void sdb__geo_point(double x, double y, uint32_t srid, uint8_t wkb[GEO_POINT_WKB_MAX],
                    struct geometry *out)
{
    size_t size = srid ? GEO_POINT_WKB_MAX : GEO_POINT_WKB_MAX - 4;

    wkb[0] = 1;
    put_u32(wkb + 1, srid ? GEO_POINT | EWKB_SRID : GEO_POINT);
    put_u32(wkb + HEADER_SIZE, srid);
    put_u64(wkb + size - 16, bits_of(x));
    put_u64(wkb + size - 8, bits_of(y));
    view_point(wkb, size, srid, x, y, out);
}

void sdb__geo_write(struct geo_writer *w, const void *data, size_t size)
{
    if (w->status != SDB_OK) return;
    if (w->to->size + size > GEO_SIZE_MAX)
        w->status = FAIL(SDB_LIMIT, "a geometry is larger than the limit of %d bytes",
                         GEO_SIZE_MAX);
    else
        w->status = sdb__buffer_append(w->allocator, w->to, data, size);
}

static void write_u32(struct geo_writer *w, uint32_t value, bool big_endian)
{
    uint8_t bytes[4];

    put_u32(bytes, big_endian ? __builtin_bswap32(value) : value);
    sdb__geo_write(w, bytes, sizeof bytes);
}

static void write_double(struct geo_writer *w, double value, bool big_endian)
{
    uint8_t bytes[8];

    put_u64(bytes, big_endian ? __builtin_bswap64(bits_of(value)) : bits_of(value));
    sdb__geo_write(w, bytes, sizeof bytes);
}

void sdb__wkb_write_u32(struct geo_writer *w, uint32_t value) { write_u32(w, value, false); }

void sdb__wkb_write_double(struct geo_writer *w, double value) { write_double(w, value, false); }

void sdb__wkb_set_count(struct geo_writer *w, size_t offset, uint32_t count)
{
    if (w->status == SDB_OK) put_u32(w->to->data + offset, count);
}

static void write_header(struct geo_writer *w, unsigned type, unsigned ordinates,
                         const struct wkb_format *format)
{
    uint8_t order = !format->big_endian;
    uint32_t flags = (ordinates & GEO_HAS_Z ? EWKB_Z : 0) | (ordinates & GEO_HAS_M ? EWKB_M : 0) |
                     (format->srid ? EWKB_SRID : 0);

    sdb__geo_write(w, &order, 1);
    write_u32(w, format->iso ? type + ordinates * ISO_STEP : type | flags, format->big_endian);
    if (format->srid) write_u32(w, format->srid, format->big_endian);
}

void sdb__wkb_write_header(struct geo_writer *w, unsigned type, unsigned ordinates, uint32_t srid)
{
    write_header(w, type, ordinates, &(struct wkb_format){.srid = srid});
}

static void copy_path(struct geo_writer *w, const struct geo_path *path,
                      const struct wkb_format *format)
{
    unsigned width = format->only_xy ? 2 : path->width;

    if (path->kind != PATH_POINT) write_u32(w, path->count, format->big_endian);
    else if (!path->count)
        for (unsigned k = 0; k < width; k++) write_double(w, NAN, format->big_endian);
    if (!format->map && width == path->width && format->big_endian == path->big_endian) {
        sdb__geo_write(w, path->data, (size_t)path->count * width * 8);
        return;
    }
    for (uint32_t i = 0; i < path->count && w->status == SDB_OK; i++) {
        struct geo_xy p = path_xy(path, i);

        if (format->map) w->status = format->map(&p);
        write_double(w, p.x, format->big_endian);
        write_double(w, p.y, format->big_endian);
        for (unsigned k = 2; k < width; k++)
            write_double(w, path_ordinate(path, i, k), format->big_endian);
    }
}

const uint8_t *sdb__wkb_copy(struct geo_writer *w, const uint8_t *at,
                             const struct wkb_format *format)
{
    struct wkb_header header = sdb__wkb_header(at);
    struct wkb_format inner = *format;
    uint32_t count = 1;

    write_header(w, header.type, format->only_xy ? 0 : header.ordinates, format);
    inner.srid = 0;
    at = header.body;
    if (header.type >= GEO_POLYGON) {
        count = wkb_u32(at, header.big_endian);
        write_u32(w, count, format->big_endian);
        at += 4;
    }
    for (; count; count--) {
        struct geo_path path;

        if (header.type > GEO_POLYGON) {
            at = sdb__wkb_copy(w, at, &inner);
            continue;
        }
        path = sdb__wkb_path(&header, header.type == GEO_POINT ? PATH_POINT : PATH_LINE, &at);
        copy_path(w, &path, format);
    }
    return at;
}
