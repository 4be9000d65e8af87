/* SPDX-License-Identifier: Apache-2.0 */
/* geohash.c: geohashes, and the 64-bit cell codes of which they are prefixes. */
#include "index/geo/geometry/geohash.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/geo/geometry/measure.h"

/* ---- cell codes --------------------------------------------------------------------------- */

/* The index of `value` among 2^32 equal parts of -limit to limit. */
static uint32_t grid_index(double value, double limit)
{
    double step = limit * 0x1p-31, scaled = (value + limit) * (0x1p31 / limit);
    uint32_t index;

    if (!(scaled > 0)) return 0;
    index = scaled < UINT32_MAX ? (uint32_t)scaled : UINT32_MAX;
    /* The borders are exact doubles, so comparing with them corrects the rounding of `scaled`. */
    if (index * step - limit > value) return index - 1;
    return index + (index < UINT32_MAX && (index + 1.0) * step - limit <= value);
}

uint32_t sdb__geo_cell_column(double x) { return grid_index(x, 180); }

uint32_t sdb__geo_cell_row(double y) { return grid_index(y, 90); }

/* Moves bit i to bit 2i. */
static uint64_t spread_bits(uint64_t v)
{
    v = (v | v << 16) & UINT64_C(0x0000FFFF0000FFFF);
    v = (v | v << 8) & UINT64_C(0x00FF00FF00FF00FF);
    v = (v | v << 4) & UINT64_C(0x0F0F0F0F0F0F0F0F);
    v = (v | v << 2) & UINT64_C(0x3333333333333333);
    return (v | v << 1) & UINT64_C(0x5555555555555555);
}

static uint32_t gather_bits(uint64_t v)
{
    v &= UINT64_C(0x5555555555555555);
    v = (v | v >> 1) & UINT64_C(0x3333333333333333);
    v = (v | v >> 2) & UINT64_C(0x0F0F0F0F0F0F0F0F);
    v = (v | v >> 4) & UINT64_C(0x00FF00FF00FF00FF);
    v = (v | v >> 8) & UINT64_C(0x0000FFFF0000FFFF);
    return (uint32_t)(v | v >> 16);
}

uint64_t sdb__geo_cell_join(uint32_t column, uint32_t row)
{
    return spread_bits(column) << 1 | spread_bits(row);
}

/* The extent of a cell that `bits` bits select, of which X has the first. */
static struct geo_box grid_box(uint64_t column, uint64_t row, unsigned bits)
{
    double columns = (double)(UINT64_C(1) << (bits + 1) / 2), width = 360 / columns;
    double rows = (double)(UINT64_C(1) << bits / 2), height = 180 / rows;
    double x = (double)column - columns / 2, y = (double)row - rows / 2;

    return (struct geo_box){x * width, y * height, (x + 1) * width, (y + 1) * height};
}

struct geo_box sdb__geo_cell_box(uint64_t cell, unsigned bits)
{
    return grid_box((uint64_t)gather_bits(cell >> 1) >> (32 - (bits + 1) / 2),
                    (uint64_t)gather_bits(cell) >> (32 - bits / 2), bits);
}

/* ---- geohashes ---------------------------------------------------------------------------- */

static const char alphabet[] = "0123456789bcdefghjkmnpqrstuvwxyz";

enum { AXIS_BITS_MAX = GEOHASH_MAX * 5 / 2 };

static unsigned column_bits(unsigned length) { return (length * 5 + 1) / 2; }
static unsigned row_bits(unsigned length) { return length * 5 / 2; }

/* Continues a 32-bit grid index to AXIS_BITS_MAX bits. */
static uint64_t fine_index(double value, double limit)
{
    const double parts = (double)(1 << (AXIS_BITS_MAX - 32)), step = limit * 0x1p-31;
    uint64_t index = grid_index(value, limit);
    double rest = (value - ((double)index * step - limit)) / step * parts;

    return index << (AXIS_BITS_MAX - 32) | (uint64_t)geo_max(0, geo_min(rest, parts - 1));
}

static struct geohash encode(double x, double y, unsigned length)
{
    return (struct geohash){fine_index(x, 180) >> (AXIS_BITS_MAX - column_bits(length)),
                            fine_index(y, 90) >> (AXIS_BITS_MAX - row_bits(length)), length};
}

sdb_status sdb__geohash_encode(const struct geometry *g, unsigned length, struct geohash *out)
{
    const struct geo_box *box = &g->box;

    TRY(sdb__sphere_check_range(g->srid, box));
    if (length > GEOHASH_MAX)
        return FAIL(SDB_LIMIT, "a geohash has at most %d characters", GEOHASH_MAX);
    *out = encode((box->min_x + box->max_x) / 2, (box->min_y + box->max_y) / 2,
                  length ? length : GEOHASH_MAX);
    if (length || (box->min_x == box->max_x && box->min_y == box->max_y)) return SDB_OK;
    for (; out->length; *out = encode(box->min_x, box->min_y, out->length - 1)) {
        struct geo_box cell = sdb__geohash_box(out);

        if (geo_box_covers(&cell, box)) break;
    }
    return SDB_OK;
}

sdb_status sdb__geohash_parse(const void *text, size_t size, struct geohash *out)
{
    struct geohash hash = {.length = (unsigned)size};

    if (!size) return FAIL(SDB_INVALID, "a geohash needs at least 1 character");
    if (size > GEOHASH_MAX)
        return FAIL(SDB_LIMIT, "a geohash has at most %d characters", GEOHASH_MAX);
    for (unsigned i = 0; i < size; i++) {
        const char *digit = strchr(alphabet, ascii_to_lower(((const uint8_t *)text)[i]));

        if (!digit || !*digit)
            return FAIL(SDB_INVALID, "invalid geohash at position %u: expected a digit, or a "
                        "letter other than a, i, l and o", i + 1);
        for (unsigned bit = 0; bit < 5; bit++) {
            uint64_t *axis = (i * 5 + bit) % 2 ? &hash.row : &hash.column;

            *axis = *axis << 1 | ((uint64_t)(digit - alphabet) >> (4 - bit) & 1);
        }
    }
    *out = hash;
    return SDB_OK;
}

void sdb__geohash_format(const struct geohash *hash, char out[GEOHASH_MAX + 1])
{
    uint64_t axes[2] = {hash->column, hash->row};

    out[hash->length] = '\0';
    for (unsigned i = hash->length; i--;) {
        uint64_t digit = 0;

        for (unsigned bit = 0; bit < 5; bit++) {
            uint64_t *axis = &axes[(i * 5 + 4 - bit) % 2];

            digit |= (*axis & 1) << bit;
            *axis >>= 1;
        }
        out[i] = alphabet[digit];
    }
}

struct geo_box sdb__geohash_box(const struct geohash *hash)
{
    return grid_box(hash->column, hash->row, hash->length * 5);
}

bool sdb__geohash_neighbor(const struct geohash *hash, unsigned direction, struct geohash *out)
{
    static const int64_t north[GEOHASH_DIRECTIONS] = {1, 1, 0, -1, -1, -1, 0, 1};
    uint64_t row = hash->row + (uint64_t)north[direction];
    uint64_t column = hash->column + (uint64_t)north[(direction + 6) % GEOHASH_DIRECTIONS];

    if (row >> row_bits(hash->length)) return false;
    *out = (struct geohash){column & ((UINT64_C(1) << column_bits(hash->length)) - 1), row,
                            hash->length};
    return true;
}
