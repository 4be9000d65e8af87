/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_geo_search.c: GEOSEARCH, GEORADIUS and their variants.
 *
 * A cell of the grid is a range of scores. A search covers its bounding box with at most 4 by 4
 * cells of one size, and measures each member in them.
 */
#include <math.h>
#include <stdlib.h>

#include "services/protocols/resp/types/resp_geo.h"

enum { FROM_POSITION, FROM_MEMBER, FROM_OPTIONS, ORIGIN = 3, STORES_FIRST = 1 << 2 };
enum { WITH_DISTANCE = 1 << 0, WITH_HASH = 1 << 1, WITH_POSITION = 1 << 2 };

#define DEGREES (180 / M_PI)

struct geo_match {
    struct geo_match *next;
    sdb_slice name;
    double score, distance;
};

struct geo_search {
    struct resp_entry zset;
    struct geo_xy center;
    bool has_center, has_shape, is_box;
    double half_width, half_height; /* in metres; for a circle, both are its radius */
    double unit;
    unsigned extras;
    int order; /* by distance: 1, -1, or 0 for none */
    uint64_t limit;
    bool takes_any, stores_distance;
    const sdb_slice *target;
    struct geo_match *matches;
    size_t count;
};

/* ---- arguments ---------------------------------------------------------------------------- */

static sdb_status center_args(struct resp_call *call, size_t at, bool is_member,
                              struct geo_search *search)
{
    double score;

    search->has_center = true;
    if (!is_member) return sdb__resp_position_args(call, at, &search->center);
    if (!search->zset.count) return SDB_OK;
    TRY(sdb__zset_score(call, &search->zset, call->args[at], &score));
    if (isnan(score)) return REFUSE(call, "ERR could not decode requested zset member");
    search->center = sdb__resp_geo_position(score);
    return SDB_OK;
}

static sdb_status shape_args(struct resp_call *call, size_t at, bool is_box,
                             struct geo_search *search)
{
    double width, height;

    search->has_shape = true;
    search->is_box = is_box;
    TRY(sdb__resp_double_arg(
        call, at, is_box ? "ERR need numeric width" : "ERR need numeric radius", &width));
    TRY(sdb__resp_double_arg(call, at + is_box, "ERR need numeric height", &height));
    if (width < 0 || height < 0)
        return REFUSE(call, "ERR %s cannot be negative", is_box ? "height or width" : "radius");
    TRY(sdb__resp_unit_arg(call, at + 1 + is_box, &search->unit));
    search->half_width = width * search->unit / (1 + is_box);
    search->half_height = height * search->unit / (1 + is_box);
    return SDB_OK;
}

/* Reads an option that only GEOSEARCH has, and moves *at to its last argument. */
static sdb_status read_area_option(struct resp_call *call, size_t *at, struct geo_search *search)
{
    const size_t i = *at, left = call->count - i - 1;
    const bool is_member = resp_arg_is(call, i, "frommember"),
               is_box = resp_arg_is(call, i, "bybox");

    if (!search->has_center &&
        (is_member ? left : left >= 2 && resp_arg_is(call, i, "fromlonlat"))) {
        *at += is_member ? 1 : 2;
        return center_args(call, i + 1, is_member, search);
    }
    if (!search->has_shape &&
        (is_box ? left >= 3 : left >= 2 && resp_arg_is(call, i, "byradius"))) {
        *at += is_box ? 3 : 2;
        return shape_args(call, i + 1, is_box, search);
    }
    search->stores_distance = search->target && resp_arg_is(call, i, "storedist");
    return search->stores_distance ? SDB_OK : REFUSE(call, RESP_SYNTAX_ERROR);
}

static sdb_status read_search_options(struct resp_call *call, size_t at, struct geo_search *search)
{
    for (; at < call->count; at++) {
        const bool has_value = at + 1 < call->count;
        int64_t limit;

        if (resp_arg_is(call, at, "withdist")) search->extras |= WITH_DISTANCE;
        else if (resp_arg_is(call, at, "withhash")) search->extras |= WITH_HASH;
        else if (resp_arg_is(call, at, "withcoord")) search->extras |= WITH_POSITION;
        else if (resp_arg_is(call, at, "any")) search->takes_any = true;
        else if (resp_arg_is(call, at, "asc")) search->order = 1;
        else if (resp_arg_is(call, at, "desc")) search->order = -1;
        else if (has_value && resp_arg_is(call, at, "count")) {
            TRY(sdb__resp_integer_arg(call, ++at, &limit));
            if (limit <= 0) return REFUSE(call, "ERR COUNT must be > 0");
            search->limit = (uint64_t)limit;
        } else if ((call->command->variant & ORIGIN) == FROM_OPTIONS) {
            TRY(read_area_option(call, &at, search));
        } else if (has_value && call->command->flags & RESP_WRITE &&
                   (resp_arg_is(call, at, "store") || resp_arg_is(call, at, "storedist"))) {
            search->stores_distance = resp_arg_is(call, at, "storedist");
            search->target = &call->args[++at];
        } else {
            return REFUSE(call, RESP_SYNTAX_ERROR);
        }
    }
    return SDB_OK;
}

static sdb_status read_search(struct resp_call *call, struct geo_search *search)
{
    const unsigned origin = call->command->variant & ORIGIN;
    const bool stores_first = call->command->variant & STORES_FIRST;
    size_t at = stores_first ? 2 : 1;

    if (stores_first) search->target = &call->args[1];
    TRY(sdb__resp_open_key(call, call->args[at++], RESP_SORTED_SET, &search->zset));
    if (origin != FROM_OPTIONS) {
        TRY(center_args(call, at, origin == FROM_MEMBER, search));
        at += origin == FROM_MEMBER ? 1 : 2;
        TRY(shape_args(call, at, false, search));
        at += 2;
    }
    TRY(read_search_options(call, at, search));
    if (search->target && search->extras)
        return REFUSE(call,
                      "ERR %s is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                      stores_first ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS");
    if (!search->has_center || !search->has_shape)
        return REFUSE(call, "ERR exactly one of %s can be specified for %.*s",
                      search->has_center ? "BYRADIUS and BYBOX" : "FROMMEMBER or FROMLONLAT",
                      QUOTE(call->args[0]));
    if (search->takes_any && !search->limit)
        return REFUSE(call, "ERR the ANY argument requires COUNT argument");
    if (search->limit && !search->takes_any && !search->order) search->order = 1;
    return search->target ? sdb__resp_require_key(call, *search->target, true) : SDB_OK;
}

/* ---- searching ---------------------------------------------------------------------------- */

static bool has_enough(const struct geo_search *search)
{
    return search->takes_any && search->count == search->limit;
}

/* As in Redis, the width of a box is measured at the member's latitude. */
static sdb_status measure_item(struct resp_call *call, sdb_slice item, sdb_slice value,
                               void *context)
{
    struct geo_search *search = context;
    const double score = resp_get_score(item.data);
    const struct geo_xy position = sdb__resp_geo_position(score);
    const struct geo_xy corner = {search->center.x, position.y};
    const double distance = resp_geo_distance(search->center, position);
    struct geo_match *match;

    (void)value;
    if (search->is_box ? resp_geo_distance(corner, search->center) > search->half_height ||
                             resp_geo_distance(corner, position) > search->half_width
                       : distance > search->half_width)
        return SDB_OK;
    TRY(sdb__resp_alloc(call, 1, sizeof *match, &match));
    *match = (struct geo_match){search->matches, zset_item_name(item), score,
                                distance / search->unit};
    TRY(sdb__resp_copy_text(call, &match->name));
    search->matches = match;
    search->count++;
    return has_enough(search) ? SDB_END : SDB_OK;
}

static sdb_status search_cell(struct resp_call *call, struct geo_search *search, uint64_t prefix,
                              unsigned shift)
{
    struct resp_span span;

    if (has_enough(search)) return SDB_OK;
    TRY(sdb__zset_rank_of_score(call, &search->zset, (double)(prefix << shift), false,
                                &span.first));
    TRY(sdb__zset_rank_of_score(call, &search->zset, (double)((prefix + 1) << shift), false,
                                &span.end));
    return sdb__rank_walk(call, &search->zset, span, 0, measure_item, search);
}

/* How far the area reaches east and west, in degrees, at its latitude nearest to a pole. */
static double longitude_reach(const struct geo_search *search, double latitude_reach)
{
    const double latitude = fmin(fabs(search->center.y) + latitude_reach, RESP_LATITUDE_MAX);
    const double half_angle = fmin(search->half_width / RESP_EARTH_RADIUS, M_PI) / 2;
    const double sine = sin(half_angle) / cos(latitude / DEGREES);

    return sine < 1 ? 2 * asin(sine) * DEGREES : 180;
}

static sdb_status search_cells(struct resp_call *call, struct geo_search *search)
{
    const double margin = 1e-5; /* a member is at the center of the smallest cell */
    const double dy = fmin(search->half_height / RESP_EARTH_RADIUS * DEGREES, 180) + margin;
    const double dx = longitude_reach(search, dy) + margin;
    /* These are fractions of the grid. */
    const double x = search->center.x / 360 + 0.5, reach_x = dx / 360;
    const double y = search->center.y / (2 * RESP_LATITUDE_MAX) + 0.5;
    const double reach_y = dy / (2 * RESP_LATITUDE_MAX);
    unsigned bits = RESP_GEO_BITS;
    int64_t west, east, south, north, cells;

    while (bits && ldexp(2 * fmax(reach_x, reach_y), (int)bits) > 3) bits--;
    cells = INT64_C(1) << bits;
    west = (int64_t)floor((x - reach_x) * (double)cells);
    east = (int64_t)floor((x + reach_x) * (double)cells);
    south = (int64_t)(fmax(y - reach_y, 0) * (double)cells);
    north = (int64_t)((y + reach_y) * (double)cells);
    for (int64_t row = south; row <= north && row < cells; row++)
        for (int64_t column = west; column <= east && column < west + cells; column++)
            TRY(search_cell(
                call, search,
                sdb__resp_geo_interleave((uint32_t)(column & (cells - 1)), (uint32_t)row),
                2 * (RESP_GEO_BITS - bits)));
    return SDB_OK;
}

/* ---- the result --------------------------------------------------------------------------- */

static int compare_distances(const void *a, const void *b)
{
    const struct geo_match *x = a, *y = b;

    if (x->distance != y->distance) return x->distance < y->distance ? -1 : 1;
    return compare_bytes(x->name.data, x->name.size, y->name.data, y->name.size);
}

static sdb_status reply_match(struct resp_reply *reply, unsigned extras,
                              const struct geo_match *match)
{
    if (extras) TRY(sdb__reply_begin(reply, RESP_ARRAY, 1 + (size_t)__builtin_popcount(extras)));
    TRY(sdb__reply_bulk(reply, match->name));
    if (extras & WITH_DISTANCE) TRY(sdb__reply_distance(reply, match->distance));
    if (extras & WITH_HASH) TRY(sdb__reply_integer(reply, (int64_t)match->score));
    if (!(extras & WITH_POSITION)) return SDB_OK;
    return sdb__reply_position(reply, sdb__resp_geo_position(match->score));
}

static sdb_status geosearch(struct resp_call *call)
{
    struct resp_entry stored = {.type = RESP_SORTED_SET};
    struct geo_search search = {0};
    struct geo_match *sorted;
    size_t count;

    TRY(read_search(call, &search));
    TRY(search_cells(call, &search));
    TRY(sdb__resp_alloc(call, search.count, sizeof *sorted, &sorted));
    count = search.count;
    for (const struct geo_match *match = search.matches; match; match = match->next)
        sorted[--count] = *match;
    if (search.order) qsort(sorted, search.count, sizeof *sorted, compare_distances);
    count = search.limit && search.limit < search.count ? search.limit : search.count;
    if (!search.target) TRY(sdb__reply_begin(call->reply, RESP_ARRAY, count));
    for (size_t i = 0; i < count; i++) {
        const struct geo_match *match = &sorted[search.order < 0 ? search.count - 1 - i : i];

        if (!search.target) TRY(reply_match(call->reply, search.extras, match));
        else TRY(sdb__zset_insert(call, &stored, match->name,
                                  search.stores_distance ? match->distance : match->score));
    }
    if (!search.target) return SDB_OK;
    stored.key = *search.target;
    TRY(sdb__resp_replace(call, &stored, call->command->variant & STORES_FIRST ? "geosearchstore"
                                                                              : "georadiusstore"));
    return sdb__reply_integer(call->reply, (int64_t)count);
}

RESP_COMMAND(geosearch)

const struct resp_command sdb__resp_geo_search_commands[] = {
    {"georadius", run_geosearch, -6, RESP_WRITE, 1, 1, 1, FROM_POSITION},
    {"georadius_ro", run_geosearch, -6, RESP_READ, 1, 1, 1, FROM_POSITION},
    {"georadiusbymember", run_geosearch, -5, RESP_WRITE, 1, 1, 1, FROM_MEMBER},
    {"georadiusbymember_ro", run_geosearch, -5, RESP_READ, 1, 1, 1, FROM_MEMBER},
    {"geosearch", run_geosearch, -7, RESP_READ, 1, 1, 1, FROM_OPTIONS},
    {"geosearchstore", run_geosearch, -8, RESP_WRITE, 1, 2, 1, FROM_OPTIONS | STORES_FIRST},
    {0}};
