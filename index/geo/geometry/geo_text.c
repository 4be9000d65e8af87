/* SPDX-License-Identifier: Apache-2.0 */
/* geo_text.c: numbers and errors of the text formats, and detection of the format of a value. */
#include "index/geo/geometry/geo_text.h"

#include <math.h>

#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "engine/value/real_text.h"

enum { QUOTE_MAX = 16, NUMBER_MAX = 48, EXACT_POWER_MAX = 22 };

/* ---- reading ------------------------------------------------------------------------------ */

static const uint8_t *skip_byte_order_mark(const uint8_t *at, const uint8_t *end)
{
    return end - at >= 3 && memcmp(at, "\xEF\xBB\xBF", 3) == 0 ? at + 3 : at;
}

sdb_status sdb__geo_reader_fail(const struct geo_reader *r, const char *problem)
{
    size_t position = (size_t)(r->at - r->start) + 1;
    char quote[QUOTE_MAX + 1] = "";

    if (r->at == r->end)
        return FAIL(SDB_INVALID, "invalid %s at position %zu (end of text): %s", r->format,
                    position, problem);
    for (size_t i = 0; i < QUOTE_MAX && i < (size_t)(r->end - r->at); i++) {
        int c = r->at[i];

        quote[i] = (char)(ascii_is_print(c) ? c : ascii_is_space(c) ? ' ' : '?');
    }
    return FAIL(SDB_INVALID, "invalid %s at position %zu, near '%s': %s", r->format, position,
                quote, problem);
}

sdb_status sdb__geo_reader_depth(const struct geo_reader *r, unsigned depth)
{
    if (depth <= GEO_DEPTH_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "invalid %s at position %zu: collections are nested more than %d deep",
                r->format, (size_t)(r->at - r->start) + 1, GEO_DEPTH_MAX);
}

sdb_status sdb__geo_reader_ordinates(struct geo_reader *r, unsigned ordinates)
{
    bool was_known = r->ordinates_known;

    r->ordinates_known = true;
    if (ordinates == r->ordinates) return SDB_OK;
    if (was_known) return sdb__geo_reader_fail(r, "all points must have the same ordinates");
    r->ordinates = ordinates;
    return SDB_END;
}

sdb_status sdb__geo_reader_number(struct geo_reader *r, unsigned index)
{
    bool negative = reader_peek(r) == '-';
    const uint8_t *end = r->at;
    struct value number;
    double value;

    while (end < r->end && (ascii_is_alnum(*end) || *end == '.' || *end == '-' || *end == '+'))
        end++;
    if (sdb__numeral_read(r->at, (size_t)(end - r->at), &number) != NUMERAL_WHOLE)
        return sdb__geo_reader_fail(r, "expected a number");
    value = number.type == VALUE_INT ? (double)number.i : number.r;
    if (!isfinite(value)) return sdb__geo_reader_fail(r, "the number is too large");
    if (negative) value = -fabs(value); /* keeps the sign of "-0" */
    if (index == 0) r->position.x = value;
    if (index == 1) r->position.y = value;
    sdb__wkb_write_double(&r->out, value);
    r->at = end;
    return r->out.status;
}

void sdb__geo_reader_empty_point(struct geo_reader *r)
{
    for (unsigned k = geo_width(r->ordinates); k; k--) sdb__wkb_write_double(&r->out, NAN);
}

sdb_status sdb__geo_reader_run(const sdb_allocator *a, const char *format, const void *text,
                               size_t size, sdb_status (*read)(struct geo_reader *r),
                               struct buffer *out)
{
    struct geo_reader r = {.format = format, .start = size ? text : ""};
    sdb_status status;

    if (size > GEO_SIZE_MAX)
        return FAIL(SDB_LIMIT, "a geometry is larger than the limit of %d bytes", GEO_SIZE_MAX);
    r.end = r.start + size;
    do { /* at most twice */
        r.at = skip_byte_order_mark(r.start, r.end);
        r.out = geo_writer_begin(a, out);
        status = read(&r);
    } while (status == SDB_END);
    TRY(r.out.status);
    TRY(status);
    if (reader_peek(&r) >= 0) return sdb__geo_reader_fail(&r, "unexpected text after the geometry");
    return SDB_OK;
}

/* Hexadecimal WKB, as PostgreSQL prints a geometry, or a bytea with its "\x" prefix. */
static sdb_status read_hex(struct geo_reader *r)
{
    if (reader_accept(r, '\\') && !reader_accept(r, 'x'))
        return sdb__geo_reader_fail(r, "expected 'x'");
    while (r->at < r->end && !ascii_is_space(*r->at)) {
        uint8_t byte;

        if (r->end - r->at < 2 || !hex_decode(r->at, 2, &byte))
            return sdb__geo_reader_fail(r, "expected two hexadecimal digits");
        sdb__geo_write(&r->out, &byte, 1);
        r->at += 2;
    }
    return SDB_OK;
}

static sdb_status read_any_text(const sdb_allocator *a, const uint8_t *text, size_t size,
                                struct buffer *out)
{
    struct geo_reader r = {0};
    sdb_status status;
    int first;

    if (!size) return sdb__wkt_read(a, "", 0, out);
    r.end = text + size;
    r.at = skip_byte_order_mark(text, r.end);
    first = reader_peek(&r);
    if (first == '\\' || (first == '0' && size >= 18)) /* the shortest WKB has 9 bytes */
        return sdb__geo_reader_run(a, "hexadecimal WKB", text, size, read_hex, out);
    if (first != '{') return sdb__wkt_read(a, text, size, out);
    status = sdb__geojson_read(a, text, size, out);
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_INVALID, "the GeoJSON Feature has a null geometry; ST_GeomFromGeoJSON() "
                "converts it to NULL");
}

sdb_status sdb__geo_from_value(const sdb_allocator *a, const struct value *value,
                               struct buffer *scratch, struct geometry *out)
{
    if (value->type == VALUE_BLOB) return sdb__geo_view(value->data, value->size, out);
    if (value->type != VALUE_TEXT)
        return FAIL(SDB_INVALID, "expected a geometry (a WKB blob, or WKT or GeoJSON text), got %s",
                    value->type == VALUE_NULL ? "NULL" : "a number");
    TRY(read_any_text(a, value->data, value->size, scratch));
    return sdb__geo_view(scratch->data, scratch->size, out);
}

/* ---- writing ------------------------------------------------------------------------------ */

static void write_number(struct geo_writer *w, double value, int decimals)
{
    const struct real_notation notation = {.plain_min = -8, .plain_max = 14};
    char text[NUMBER_MAX];

    if (decimals >= 0 && decimals <= EXACT_POWER_MAX && fabs(value) < 1e15) {
        (void)c_snprintf(text, sizeof text, "%.*f", decimals, value);
        value = c_strtod(text, NULL) + 0.0; /* -0.001 rounds to 0, not to -0 */
    }
    sdb__geo_write(w, text, isfinite(value) ? real_write_shortest(text, value, notation)
                                            : sdb__real_write_standard(text, value));
}

void sdb__geo_write_vertex(struct geo_writer *w, const struct geo_path *path, uint32_t vertex,
                           char separator, int decimals)
{
    for (unsigned k = 0; k < path->width && w->status == SDB_OK; k++) {
        if (k) sdb__geo_write(w, &separator, 1);
        write_number(w, path_ordinate(path, vertex, k), decimals);
    }
}
