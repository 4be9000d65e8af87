/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_inference.c: infers which of SQLite's types an untyped expression returns (typed_expr.h).
 *
 * Inference changes no expression. A function with `returns` is not listed here, because the
 * resolver has already typed its calls.
 */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/typing.h"

/* The functions whose result type does not depend on their arguments. */
static const struct fixed_result {
    uint8_t type;
    bool is_weak;
    const char *names;
} fixed_results[] = {
    {STRICT_INTEGER, false, " count length instr sign unicode row_number rank dense_rank ntile "},
    {STRICT_REAL, false,
     " avg total round julianday sqrt pow power exp ln log log10 log2 median percentile "
     "percentile_cont percent_rank cume_dist "},
    {STRICT_TEXT, false,
     " lower upper trim ltrim rtrim printf format hex typeof strftime date time datetime "
     "group_concat string_agg concat concat_ws "},
    {STRICT_INTEGER, true,
     " changes total_changes last_insert_rowid random grouping octet_length like ilike glob regexp "
     "decimal_cmp json_array_length json_error_position json_valid subtype "
     "sqlite_compileoption_used epoch_ns doc_match vector_dims "
     "&& &&& ~= st_contains st_coorddim st_coveredby st_covers st_crosses st_dimension st_disjoint "
     "st_dwithin st_equals st_intersects st_isclosed st_iscollection st_isempty st_isring "
     "st_issimple st_isvalid st_ndims st_npoints st_nrings st_numgeometries st_numinteriorrings "
     "st_numpoints st_orderingequals st_overlaps st_srid st_touches st_within "},
    {STRICT_REAL, true,
     " acos acosh asin asinh atan atan2 atanh cos cosh degrees mod pi radians sin sinh tan tanh "
     "percentile_disc rate increase cosine_distance hamming_distance inner_product "
     "jaccard_distance l1_distance l2_distance l2_norm vector_distance_cos vector_distance_dot "
     "vector_distance_l2 vector_negative_inner_product vector_norm "
     "<-> st_3ddistance st_area st_azimuth st_distance st_distancesphere st_distancespheroid "
     "st_frechetdistance st_hausdorffdistance st_length st_linelocatepoint st_m "
     "st_minimumclearance st_perimeter st_x st_xmax st_xmin st_y st_ymax st_ymin st_z "},
    {STRICT_TEXT, true,
     " char encode quote soundex unistr unistr_quote uuid uuid7 current_date current_time "
     "current_timestamp timediff decimal decimal_add decimal_mul decimal_sub decimal_sum "
     "sqlite_compileoption_get sqlite_source_id sqlite_version -> json json_array "
     "json_array_insert json_group_array json_group_object json_insert json_object json_patch "
     "json_pretty json_quote json_remove json_replace json_set json_type doc_update jsonpath_paths "
     "jsonpath_query rtreecheck vector_extract geometrytype st_asewkt st_asgeojson st_astext "
     "st_extent st_geohash st_geohashneighbors st_geometrytype st_isvalidreason "},
    {STRICT_BLOB, false,
     " randomblob unhex zeroblob jsonb jsonb_array jsonb_array_insert jsonb_group_array "
     "jsonb_group_object jsonb_insert jsonb_object jsonb_patch jsonb_remove jsonb_replace "
     "jsonb_set binary_quantize l2_normalize subvector vector vector16 vector1bit vector32 "
     "vector64 vector8 vector_concat vector_from_blob vector_int8 vector_slice vectorb16 "
     "geography geometry st_affine st_asbinary st_asewkb st_asmvt st_asmvtgeom st_boundary "
     "st_buffer st_buildarea st_centroid st_clipbybox2d st_closestpoint st_collect "
     "st_collectionextract st_concavehull st_convexhull st_delaunaytriangles st_difference "
     "st_endpoint st_envelope st_expand st_exteriorring st_flipcoordinates st_force2d "
     "st_forcepolygonccw st_forcepolygoncw st_forcerhr st_geogfromtext st_geogfromwkb "
     "st_geographyfromtext st_geometryfromtext st_geometryn st_geomfromewkb st_geomfromewkt "
     "st_geomfromgeohash st_geomfromgeojson st_geomfromtext st_geomfromwkb st_interiorringn "
     "st_intersection st_lineinterpolatepoint st_linemerge st_linesubstring st_makeenvelope "
     "st_makeline st_makepoint st_makepolygon st_makevalid st_minimumboundingcircle "
     "st_minimumclearanceline st_multi st_node st_normalize st_offsetcurve st_orientedenvelope "
     "st_point st_pointfromgeohash st_pointn st_pointonsurface st_points st_polygonize st_project "
     "st_reduceprecision st_removerepeatedpoints st_reverse st_rotate st_scale st_segmentize "
     "st_setsrid st_shortestline st_simplify st_simplifypreservetopology st_snap st_snaptogrid "
     "st_split st_startpoint st_symdifference st_tileenvelope st_transform st_translate "
     "st_unaryunion st_union st_voronoilines st_voronoipolygons "},
};

static bool has_name(const char *names, const char *name)
{
    const size_t size = strlen(name);

    for (const char *at = names; size && (at = strstr(at + 1, name)) != NULL;)
        if (at[-1] == ' ' && at[size] == ' ') return true;
    return false;
}

bool sdb__call_is_builtin(const struct expr *x)
{
    const struct function *f = x->function;
    const struct function *builtin =
        sdb__function_find(NULL, f->name, expr_arg_count(x), &(bool){false});

    return f == builtin || (builtin && f->scalar && f->scalar == builtin->scalar);
}

bool sdb__expr_calls(const struct expr *x, const char *names)
{
    return x->kind == EXPR_CALL && x->function && has_name(names, x->function->name) &&
           sdb__call_is_builtin(x);
}

static struct strict weak_type(unsigned type, unsigned flags)
{
    if (!type) return strict_of(STRICT_NONE);
    return (struct strict){.type = (uint8_t)type, .flags = flags & TYPE_UNCERTAIN,
                           .places = type == STRICT_BLOB ? 0 : PLACES_OF_WEAK_TYPE};
}

/* The type of values that an operation returns unchanged, but without their static type. */
static struct strict stored_type(struct strict type)
{
    if (strict_is_integer(type)) return weak_type(STRICT_INTEGER, type.flags);
    if (strict_is_dynamic(type)) return strict_of(STRICT_NONE);
    return weak_type(strict_is_own(type) ? STRICT_TEXT : type.type, type.flags);
}

struct strict sdb__type_of_affinity(enum affinity affinity, uint8_t flags)
{
    static const uint8_t types[] = {[AFFINITY_TEXT] = STRICT_TEXT, [AFFINITY_REAL] = STRICT_REAL,
                                    [AFFINITY_INTEGER] = STRICT_INTEGER};

    return (struct strict){.type = types[affinity], .flags = types[affinity] ? flags : 0};
}

static struct strict type_of_arithmetic(const struct expr *left, const struct expr *right)
{
    const struct strict a = sdb__expr_type(left), b = right ? sdb__expr_type(right) : a;
    const struct strict strong_a = strict_unless_weak(a), strong_b = strict_unless_weak(b);
    const uint8_t flags = (a.flags | b.flags) & TYPE_UNCERTAIN;

    if (strong_a.type == STRICT_REAL || strong_b.type == STRICT_REAL)
        return sdb__type_of_affinity(AFFINITY_REAL,
                                     (strong_a.flags | strong_b.flags) & TYPE_UNCERTAIN);
    if (strict_is_integer(strong_a) && strict_is_integer(strong_b))
        return sdb__type_of_affinity(AFFINITY_INTEGER, flags);
    if (a.type == STRICT_REAL || b.type == STRICT_REAL) return weak_type(STRICT_REAL, flags);
    return weak_type(strict_is_integer(a) && strict_is_integer(b) ? STRICT_INTEGER : 0, flags);
}

void sdb__plain_type_add(struct plain_type *all, const struct expr *x)
{
    const struct strict old = all->type;
    struct strict type;
    uint8_t flags;

    if (expr_is_null_literal(x) || (all->has_any && !old.type)) return;
    type = sdb__expr_type(x);
    flags = (old.flags | type.flags) & TYPE_UNCERTAIN;
    if (strict_is_integer(type)) type.type = STRICT_INTEGER;
    if (strict_is_own(type)) type = stored_type(type);
    if (all->has_any && type.type != old.type)
        all->type = weak_type(strict_is_number(type) && strict_is_number(old) ? STRICT_REAL : 0,
                              TYPE_UNCERTAIN);
    else if (strict_is_weak(type) || strict_is_weak(old))
        all->type = weak_type(type.type, flags);
    else if (!strict_is_vector(type) || (all->has_any && type.places != old.places))
        all->type = (struct strict){.type = type.type, .flags = flags};
    else
        all->type = (struct strict){.type = type.type, .places = type.places, .flags = flags};
    all->has_any = true;
}

static struct strict type_of_choice(const struct expr *x)
{
    struct plain_type all = {0};
    unsigned position = 0;

    for (const struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) sdb__plain_type_add(&all, i->expr);
    if (x->right) sdb__plain_type_add(&all, x->right);
    return all.type;
}

/* The modifier 'subsec', which can also stand in for the time, adds a fraction. */
static struct strict type_of_unixepoch(const struct expr *x)
{
    static const char subsec[] = "subsec";
    uint8_t flags = 0;

    for (const struct item *i = x->list.first; i; i = i->next) {
        const struct value *text = &i->expr->value;

        if (!expr_is_text_literal(i->expr))
            flags |= i == x->list.first ? 0 : TYPE_UNCERTAIN;
        else if (text->size >= strlen(subsec) &&
                 ascii_ncasecmp((const char *)text->data, subsec, strlen(subsec)) == 0)
            return weak_type(STRICT_REAL, 0);
    }
    return weak_type(STRICT_INTEGER, flags);
}

/* substr() of a blob is a blob, and replace() of an empty string returns its input. */
static struct strict type_of_edited_text(const struct expr *x)
{
    const struct strict input = stored_type(sdb__expr_type(x->list.first->expr));

    if (input.type == STRICT_TEXT) return input;
    if (input.type == STRICT_BLOB && !sdb__expr_calls(x, " replace ")) return input;
    return weak_type(STRICT_TEXT, TYPE_UNCERTAIN);
}

static struct strict type_of_bucket(const struct expr *x)
{
    const struct strict time = sdb__expr_type(x->list.first->next->expr);

    return strict_is_number(time) ? weak_type(STRICT_INTEGER, time.flags) : stored_type(time);
}

static struct strict fixed_type_of(const char *name)
{
    for (size_t i = 0; i < sizeof fixed_results / sizeof *fixed_results; i++) {
        const struct fixed_result *result = &fixed_results[i];

        if (has_name(result->names, name))
            return result->is_weak ? weak_type(result->type, 0) : strict_of(result->type);
    }
    return strict_of(STRICT_NONE);
}

static struct strict type_of_plain_call(const struct expr *x)
{
    const struct function *f = x->function;

    if (sdb__expr_is_choice(x)) return type_of_choice(x);
    if (!f || !sdb__call_is_builtin(x)) return strict_of(STRICT_NONE);
    if (has_name(" sum abs ", f->name)) return type_of_arithmetic(x->list.first->expr, NULL);
    if (has_name(" floor ceil ceiling trunc ", f->name))
        return stored_type(type_of_arithmetic(x->list.first->expr, NULL));
    if (has_name(" likely unlikely likelihood first last locf ", f->name))
        return stored_type(sdb__expr_type(x->list.first->expr));
    if (has_name(" time_bucket time_bucket_gapfill ", f->name)) return type_of_bucket(x);
    if (has_name(" substr substring replace ", f->name)) return type_of_edited_text(x);
    if (has_name(" unixepoch ", f->name)) return type_of_unixepoch(x);
    return fixed_type_of(f->name);
}

/* `bind` may have replaced a function with its form for a geography, which has the same type. */
static struct strict type_of_bound_call(const struct expr *x)
{
    const char *suffix = strrchr(x->function->name, '_');
    const bool is_form = suffix && strcmp(suffix, "_geography") == 0;
    const struct function *f;
    struct strict type;
    char name[40];
    bool exists;

    (void)snprintf(name, sizeof name, "%.*s", is_form ? (int)(suffix - x->function->name) : -1,
                   x->function->name);
    f = sdb__function_find(NULL, name, expr_arg_count(x), &exists);
    type = f && f->bind ? fixed_type_of(f->name) : strict_of(STRICT_NONE);
    type.flags |= x->strict.flags;
    return type.type ? type : x->strict;
}

struct strict sdb__expr_type(const struct expr *x)
{
    static const uint8_t by_value[] = {STRICT_NONE, STRICT_INTEGER, STRICT_REAL, STRICT_TEXT,
                                       STRICT_BLOB};

    if (x->kind == EXPR_CALL && x->function && x->strict.type == STRICT_ANY)
        return type_of_bound_call(x);
    if (x->strict.type || x->strict.flags || x->strict.hint) return x->strict;
    switch (x->kind) {
    case EXPR_VALUE: return strict_of(by_value[x->value.type]);
    case EXPR_PARAM: return weak_type(by_value[x->value.type], 0); /* see type_param.c */
    case EXPR_COLUMN: return sdb__type_of_affinity(x->affinity, TYPE_UNCERTAIN);
    case EXPR_CAST:
        return x->affinity == AFFINITY_BLOB ? strict_of(STRICT_BLOB)
                                            : sdb__type_of_affinity(x->affinity, 0);
    case EXPR_COLLATE: return stored_type(sdb__expr_type(x->left));
    case EXPR_CALL: return type_of_plain_call(x);
    case EXPR_CASE: return x->op == OP_AND ? strict_of(STRICT_INTEGER) : type_of_choice(x);
    case EXPR_IN:
    case EXPR_EXISTS: return strict_of(STRICT_INTEGER);
    case EXPR_UNARY:
    case EXPR_BINARY:
        if (expr_is_arithmetic(x)) return type_of_arithmetic(x->left, x->right);
        return strict_of(x->op == OP_CONCAT ? STRICT_TEXT : STRICT_INTEGER);
    default: return x->strict;
    }
}

struct strict sdb__expr_strong_type(const struct expr *x)
{
    const struct strict type = sdb__expr_type(x);

    if (strict_is_weak(type) && x->kind == EXPR_COLUMN)
        return sdb__type_of_affinity(x->affinity, TYPE_UNCERTAIN);
    return strict_unless_weak(type);
}
