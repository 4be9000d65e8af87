/* SPDX-License-Identifier: Apache-2.0 */
/* resp_geo.c: GEOADD, GEOPOS, GEODIST and GEOHASH. */
#include "services/protocols/resp/types/resp_geo.h"

#include <math.h>
#include <sdb/geo.h>

#include "engine/base/c_locale.h"

#define CELLS ((double)(1 << RESP_GEO_BITS))

uint64_t sdb__resp_geo_interleave(uint32_t column, uint32_t row)
{
    uint64_t bits = 0;

    for (unsigned i = 0; i < RESP_GEO_BITS; i++)
        bits |= (uint64_t)(column >> i & 1) << (2 * i + 1) | (uint64_t)(row >> i & 1) << 2 * i;
    return bits;
}

static uint32_t cell_of(double degrees, double max)
{
    return (uint32_t)fmin((degrees + max) / (2 * max) * CELLS, CELLS - 1);
}

/* Reads every other bit. */
static double center_of(uint64_t bits, double max)
{
    uint32_t cell = 0;
    double low, high;

    for (unsigned i = 0; i < RESP_GEO_BITS; i++) cell |= (uint32_t)(bits >> 2 * i & 1) << i;
    low = -max + cell / CELLS * (2 * max);
    high = -max + (cell + 1) / CELLS * (2 * max);
    return (low + high) / 2;
}

struct geo_xy sdb__resp_geo_position(double score)
{
    const uint64_t bits = (uint64_t)fmin(fmax(score, 0), CELLS * CELLS - 1);

    return (struct geo_xy){center_of(bits >> 1, 180), center_of(bits, RESP_LATITUDE_MAX)};
}

sdb_status sdb__resp_position_args(struct resp_call *call, size_t at, struct geo_xy *out_position)
{
    char pair[128];

    *out_position = (struct geo_xy){0, 0};
    TRY(sdb__resp_double_arg(call, at, RESP_NOT_FLOAT, &out_position->x));
    TRY(sdb__resp_double_arg(call, at + 1, RESP_NOT_FLOAT, &out_position->y));
    if (fabs(out_position->x) <= 180 && fabs(out_position->y) <= RESP_LATITUDE_MAX) return SDB_OK;
    (void)c_snprintf(pair, sizeof pair, "%f,%f", out_position->x, out_position->y);
    return REFUSE(call, "ERR invalid longitude,latitude pair %s", pair);
}

sdb_status sdb__resp_unit_arg(struct resp_call *call, size_t at, double *out_metres)
{
    *out_metres = resp_arg_is(call, at, "km")   ? 1000
                  : resp_arg_is(call, at, "ft") ? 0.3048
                  : resp_arg_is(call, at, "mi") ? 1609.34
                                                : 1;
    if (*out_metres != 1 || resp_arg_is(call, at, "m")) return SDB_OK;
    return REFUSE(call, "ERR unsupported unit provided. please use M, KM, FT, MI");
}

sdb_status sdb__reply_position(struct resp_reply *reply, struct geo_xy position)
{
    TRY(sdb__reply_begin(reply, RESP_ARRAY, 2));
    for (int i = 0; i < 2; i++) {
        char text[32];
        size_t size = (size_t)c_snprintf(text, sizeof text, "%.17f", i ? position.y : position.x);

        while (text[size - 1] == '0') size--;
        TRY(sdb__reply_real(reply, (sdb_slice){text, size - (text[size - 1] == '.')}));
    }
    return SDB_OK;
}

sdb_status sdb__reply_distance(struct resp_reply *reply, double distance)
{
    char text[32];

    (void)c_snprintf(text, sizeof text, "%.4f", distance);
    return sdb__reply_text(reply, text);
}

static sdb_status geoadd(struct resp_call *call)
{
    const unsigned both = ZADD_IF_MISSING | ZADD_IF_EXISTS;
    unsigned options;
    const size_t at = sdb__zadd_options(call, both | ZADD_COUNTS_CHANGES, &options);
    const size_t count = (call->count - at) / 3;
    struct geo_xy position;
    double *scores;

    if (!count || (call->count - at) % 3 || (options & both) == both)
        return REFUSE(call, RESP_SYNTAX_ERROR);
    TRY(sdb__resp_alloc(call, count, sizeof *scores, &scores));
    for (size_t i = 0; i < count; i++) {
        TRY(sdb__resp_position_args(call, at + 3 * i, &position));
        scores[i] = (double)sdb__resp_geo_interleave(cell_of(position.x, 180),
                                                     cell_of(position.y, RESP_LATITUDE_MAX));
    }
    return sdb__zadd(call, options, scores, at + 2, 3);
}

/* Redis stores 52 bits, which fill 10 characters, and pads the hash with an eleventh. */
static sdb_status reply_geohash(struct resp_reply *reply, struct geo_xy position)
{
    char hash[SDB_GEOHASH_MAX + 1];

    TRY(sdb_geohash_encode(position.x, position.y, 11, hash));
    hash[10] = '0';
    return sdb__reply_text(reply, hash);
}

/* GEOPOS and GEOHASH. */
static sdb_status locate_members(struct resp_call *call)
{
    const bool as_hash = call->command->variant;
    struct resp_reply *reply = call->reply;
    struct resp_entry zset;
    double score;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_SORTED_SET, &zset));
    TRY(sdb__reply_begin(reply, RESP_ARRAY, call->count - 2));
    for (size_t i = 2; i < call->count; i++) {
        TRY(sdb__zset_score(call, &zset, call->args[i], &score));
        if (isnan(score)) TRY(as_hash ? sdb__reply_null(reply) : sdb__reply_null_array(reply));
        else TRY((as_hash ? reply_geohash : sdb__reply_position)(reply,
                                                                 sdb__resp_geo_position(score)));
    }
    return SDB_OK;
}

static sdb_status geodist(struct resp_call *call)
{
    struct resp_entry zset;
    double unit = 1, from, to;

    if (call->count > 5) return REFUSE(call, RESP_SYNTAX_ERROR);
    if (call->count == 5) TRY(sdb__resp_unit_arg(call, 4, &unit));
    TRY(sdb__resp_open_key(call, call->args[1], RESP_SORTED_SET, &zset));
    TRY(sdb__zset_score(call, &zset, call->args[2], &from));
    TRY(sdb__zset_score(call, &zset, call->args[3], &to));
    if (isnan(from) || isnan(to)) return sdb__reply_null(call->reply);
    return sdb__reply_distance(
        call->reply,
        resp_geo_distance(sdb__resp_geo_position(from), sdb__resp_geo_position(to)) / unit);
}

RESP_COMMAND(geoadd)
RESP_COMMAND(geodist)
RESP_COMMAND(locate_members)

const struct resp_command sdb__resp_geo_commands[] = {
    {"geoadd", run_geoadd, -5, RESP_WRITE, 1, 1, 1, 0},
    {"geodist", run_geodist, -4, RESP_READ, 1, 1, 1, 0},
    {"geohash", run_locate_members, -2, RESP_READ, 1, 1, 1, true},
    {"geopos", run_locate_members, -2, RESP_READ, 1, 1, 1, false},
    {0}};
