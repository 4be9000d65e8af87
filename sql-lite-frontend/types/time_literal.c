/* SPDX-License-Identifier: Apache-2.0 */
/* time_literal.c: reads a time as people type it. It pads the fields; strict.c validates them. */
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/timestamp.h"
#include "sql-lite-frontend/types/typed_value.h"

enum { LITERAL_SUFFIX_MAX = 16 }; /* a fraction of 9 digits, and a UTC offset */

#define LITERAL_DEFAULTS "0000-01-01 00:00:00"
enum { LITERAL_PADDED_MAX = sizeof LITERAL_DEFAULTS + LITERAL_SUFFIX_MAX };

struct literal_reader {
    const uint8_t *at, *end;
};

static bool skip_one_of(struct literal_reader *r, const char *characters)
{
    if (r->at == r->end || !*r->at || !strchr(characters, *r->at)) return false;
    r->at++;
    return true;
}

/* Copies `min` to `width` digits to the right end of a field. */
static bool copy_digits(struct literal_reader *r, size_t min, size_t width, char *field)
{
    size_t count = 0;

    while (r->at + count < r->end && ascii_is_digit(r->at[count])) count++;
    if (count < min || count > width) return false;
    memcpy(field + width - count, r->at, count);
    r->at += count;
    return true;
}

static bool copy_fields(struct literal_reader *r, bool allows_period, char *text)
{
    if (!copy_digits(r, 4, 4, text)) return false;
    for (char *field = text + 5; field <= text + 8; field += 3) {
        if (r->at == r->end) return allows_period;
        if (!skip_one_of(r, "-/") || !copy_digits(r, 1, 2, field)) return false;
    }
    if (r->at == r->end) return true;
    if (!skip_one_of(r, " Tt") || !copy_digits(r, 1, 2, text + 11)) return false;
    if (r->at == r->end) return true;
    if (!skip_one_of(r, ":") || !copy_digits(r, 1, 2, text + 14)) return false;
    if (skip_one_of(r, ":")) return copy_digits(r, 1, 2, text + 17);
    return r->at == r->end || *r->at != '.';
}

/* Writes over LITERAL_DEFAULTS in `text`. Returns the size, or 0 if the value is not a time. */
static size_t pad_time_literal(const struct value *v, bool allows_period, char *text)
{
    size_t size = strlen(text);
    struct literal_reader r;

    if (v->type != VALUE_TEXT || !v->size) return 0;
    r = (struct literal_reader){v->data, v->data + v->size};
    while (r.at < r.end && ascii_is_space(*r.at)) r.at++;
    while (r.at < r.end && ascii_is_space(r.end[-1])) r.end--;
    if (r.end - r.at > 4 && ascii_ncasecmp((const char *)r.end - 4, " UTC", 4) == 0) r.end -= 4;
    if (!copy_fields(&r, allows_period, text) || r.end - r.at > LITERAL_SUFFIX_MAX + 1) return 0;
    for (; r.at < r.end; r.at++)
        if (*r.at != ' ' || r.at + 1 == r.end || !strchr("+-Zz", r.at[1]))
            text[size++] = (char)ascii_to_upper(*r.at);
    return size;
}

static bool read_instant(const struct value *v, struct timestamp *out)
{
    char text[LITERAL_PADDED_MAX] = LITERAL_DEFAULTS;

    return v->type == VALUE_TEXT && v->size &&
           (sdb__timestamp_parse(v->data, v->size, TIMESTAMP_EXACT, out) ||
            sdb__timestamp_parse(text, pad_time_literal(v, false, text), TIMESTAMP_EXACT, out));
}

bool sdb__time_literal_read(const struct value *v, struct datetime *out)
{
    struct timestamp time;

    *out = (struct datetime){0};
    if (!read_instant(v, &time)) return false;
    *out = (struct datetime){time.seconds, (int32_t)time.nanoseconds};
    return datetime_in_range(*out);
}

bool sdb__time_literal_has_offset(const struct value *v, struct datetime *out_written)
{
    struct timestamp time;

    if (!read_instant(v, &time) || !time.offset_s) return false;
    *out_written = (struct datetime){time.seconds + time.offset_s, (int32_t)time.nanoseconds};
    return true;
}

sdb_status sdb__time_literal_parse(struct arena *arena, bool allows_period, struct value *v)
{
    char text[LITERAL_PADDED_MAX] = LITERAL_DEFAULTS;
    struct value padded = value_text(text, pad_time_literal(v, allows_period, text));
    sdb_status status;

    status = sdb__strict_take((struct strict){.type = STRICT_TIMESTAMP}, arena, &padded);
    if (status == SDB_OK) *v = padded;
    return status;
}
