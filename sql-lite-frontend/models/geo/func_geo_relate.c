/* SPDX-License-Identifier: Apache-2.0 */
/* func_geo_relate.c: the ST_ functions for predicates, measures and overlays. */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/geo/geometry/geography.h"
#include "index/geo/geometry/measure.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"

/* ---- predicates --------------------------------------------------------------------------- */

sdb_status sdb__st_predicate(struct geo_call *c, struct value *out)
{
    bool holds;

    TRY(sdb__geo_test(c->env, (enum geo_predicate)c->variant, &c->g[0], &c->g[1], &holds));
    *out = value_int(holds);
    return SDB_OK;
}

sdb_status sdb__st_relate(struct geo_call *c, struct value *out)
{
    const struct value *pattern = c->count > 2 ? c->args[2] : NULL;
    bool is_pattern = pattern && pattern->type == VALUE_TEXT && pattern->size == 9, matches = true;
    char matrix[10];

    TRY(sdb__geos_relate(c->env, &c->g[0], &c->g[1], matrix));
    if (!pattern) return sdb__geo_sql_return(c, VALUE_TEXT, matrix, 9, out);
    for (unsigned i = 0; i < 9 && is_pattern; i++) {
        int wanted = ascii_to_upper(pattern->data[i]);

        is_pattern = wanted && strchr("TF*012", wanted);
        matches &= wanted == '*' || wanted == matrix[i] || (wanted == 'T' && matrix[i] != 'F');
    }
    if (!is_pattern)
        return FAIL(SDB_INVALID, "the pattern must be 9 characters, each T, F, *, 0, 1 or 2");
    *out = value_int(matches);
    return SDB_OK;
}

sdb_status sdb__st_validity(struct geo_call *c, struct value *out)
{
    char reason[GEO_REASON_MAX] = "Valid Geometry";
    bool valid = true;

    if (c->g[0].dimension > 0) TRY(sdb__geos_validate(c->env, &c->g[0], &valid, reason));
    *out = value_int(valid);
    if (c->variant == VALUE_INT) return SDB_OK;
    return sdb__geo_sql_return(c, VALUE_TEXT, reason, strlen(reason), out);
}

/* ---- measures ----------------------------------------------------------------------------- */

/* Sets *out if the call has the argument use_spheroid, which asks for metres. */
static sdb_status read_metric(const struct geo_call *c, unsigned index, enum geo_metric *out)
{
    const struct value *v;

    if (index >= c->count) return SDB_OK;
    v = c->args[index];
    if (v->type != VALUE_INT || (v->i != 0 && v->i != 1))
        return FAIL(SDB_INVALID, "argument %u (use_spheroid) must be true or false", index + 1);
    *out = v->i ? GEO_SPHEROID : GEO_SPHERE;
    return SDB_OK;
}

sdb_status sdb__st_distance(struct geo_call *c, struct value *out)
{
    enum geo_metric metric = (enum geo_metric)c->variant;
    double distance;

    TRY(read_metric(c, 2, &metric));
    TRY(sdb__geo_distance(c->env, &c->g[0], &c->g[1], metric, &distance));
    *out = value_real(distance);
    return SDB_OK;
}

sdb_status sdb__st_dwithin(struct geo_call *c, struct value *out)
{
    enum geo_metric metric = GEO_PLANAR;
    double distance;
    bool within;

    TRY(sdb__geo_sql_number(c, 2, &distance));
    if (distance < 0) return FAIL(SDB_INVALID, "the distance must not be negative");
    TRY(read_metric(c, 3, &metric));
    TRY(sdb__geo_within_distance(c->env, &c->g[0], &c->g[1], metric, distance, &within));
    *out = value_int(within);
    return SDB_OK;
}

sdb_status sdb__st_measure(struct geo_call *c, struct value *out)
{
    enum geo_metric metric = GEO_PLANAR;
    double result;

    TRY(read_metric(c, 1, &metric));
    TRY(sdb__geo_measure(c->env, &c->g[0], (enum geo_quantity)c->variant, metric, &result));
    *out = value_real(result);
    return SDB_OK;
}

/* ---- overlays and buffers ----------------------------------------------------------------- */

sdb_status sdb__st_overlay(struct geo_call *c, struct value *out)
{
    TRY(sdb__geos_build(c->env, (enum geo_operation)c->variant, &c->g[0],
                        c->count > 1 ? &c->g[1] : NULL, NULL, c->scratch));
    return sdb__geo_sql_return(c, VALUE_BLOB, c->scratch->data, c->scratch->size, out);
}

/* Whether `word` is `prefix` and a number, which goes to *out. */
static bool read_setting(const char *word, size_t size, const char *prefix, double *out)
{
    size_t skip = strlen(prefix);
    struct value number;

    if (size < skip || ascii_ncasecmp(word, prefix, skip) != 0 ||
        sdb__numeral_read(word + skip, size - skip, &number) != NUMERAL_WHOLE)
        return false;
    *out = sdb__value_double(&number);
    return true;
}

static bool read_style_word(const char *word, size_t size, struct geo_buffer_style *style,
                            double *segments)
{
    static const struct {
        const char *word;
        enum geo_cap cap;
        enum geo_join join;
    } choices[] = {
        {"endcap=round", .cap = GEO_CAP_ROUND}, {"endcap=flat", .cap = GEO_CAP_FLAT},
        {"endcap=butt", .cap = GEO_CAP_FLAT},   {"endcap=square", .cap = GEO_CAP_SQUARE},
        {"join=round", .join = GEO_JOIN_ROUND}, {"join=mitre", .join = GEO_JOIN_MITRE},
        {"join=miter", .join = GEO_JOIN_MITRE}, {"join=bevel", .join = GEO_JOIN_BEVEL}};

    for (size_t i = 0; i < sizeof choices / sizeof *choices; i++) {
        if (size != strlen(choices[i].word) || ascii_ncasecmp(word, choices[i].word, size) != 0)
            continue;
        if (choices[i].cap) style->cap = choices[i].cap;
        else style->join = choices[i].join;
        return true;
    }
    return read_setting(word, size, "quad_segs=", segments) ||
           read_setting(word, size, "mitre_limit=", &style->mitre_limit) ||
           read_setting(word, size, "miter_limit=", &style->mitre_limit);
}

/* The third argument: the segments per quarter circle, or words such as 'endcap=flat'. */
static sdb_status read_style(const struct geo_call *c, struct geo_buffer_style *style)
{
    const struct value *v = c->args[2];
    double segments = style->quadrant_segments;

    if (v->type != VALUE_TEXT) TRY(sdb__geo_sql_number(c, 2, &segments));
    for (size_t at = 0, end; v->type == VALUE_TEXT && at < v->size; at = end + 1) {
        for (end = at; end < v->size && !ascii_is_space(v->data[end]);) end++;
        if (end > at && !read_style_word((const char *)v->data + at, end - at, style, &segments))
            return FAIL(SDB_INVALID, "invalid buffer style at position %zu: expected quad_segs=N, "
                        "endcap=round|flat|square, join=round|mitre|bevel or mitre_limit=N",
                        at + 1);
    }
    if (!(segments >= 1 && segments <= GEO_QUADRANT_SEGMENTS_MAX))
        return FAIL(SDB_INVALID, "the segments per quarter circle must be between 1 and %d",
                    GEO_QUADRANT_SEGMENTS_MAX);
    if (!(style->mitre_limit >= 0) || isinf(style->mitre_limit))
        return FAIL(SDB_INVALID, "the mitre limit must be finite and not negative");
    style->quadrant_segments = (int)segments;
    return SDB_OK;
}

sdb_status sdb__st_buffer(struct geo_call *c, struct value *out)
{
    struct geo_buffer_style style = {.mitre_limit = 5, .quadrant_segments = 8,
                                     .cap = GEO_CAP_ROUND, .join = GEO_JOIN_ROUND};

    TRY(sdb__geo_sql_number(c, 1, &style.radius));
    if (c->count > 2) TRY(read_style(c, &style));
    TRY((c->variant == GEO_PLANAR ? sdb__geos_build : sdb__geography_build)(
        c->env, GEO_BUFFER, &c->g[0], NULL, &style, c->scratch));
    return sdb__geo_sql_return(c, VALUE_BLOB, c->scratch->data, c->scratch->size, out);
}

/* As in PostGIS, a geometry without Z is at every height. */
sdb_status sdb__st_distance_3d(struct geo_call *c, struct value *out)
{
    struct geo_walk a = geo_walk_begin(&c->g[0]), b = geo_walk_begin(&c->g[1]);
    double distance, height = 0;

    if (!sdb__geo_walk_next(&a) || !sdb__geo_walk_next(&b)) return SDB_OK;
    if (c->g[0].ordinates & c->g[1].ordinates & GEO_HAS_Z) {
        if (c->g[0].point_count > 1 || c->g[1].point_count > 1)
            return FAIL(SDB_INVALID, "distances in 3D are supported only between two points");
        height = path_ordinate(&a.path, 0, GEO_ORDINATE_Z) -
                 path_ordinate(&b.path, 0, GEO_ORDINATE_Z);
    }
    TRY(sdb__geo_distance(c->env, &c->g[0], &c->g[1], GEO_PLANAR, &distance));
    *out = value_real(hypot(distance, height));
    return SDB_OK;
}
