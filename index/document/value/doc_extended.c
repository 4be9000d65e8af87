/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_extended.c: reads the wrappers of Extended JSON, version 2.
 *
 * The parser first encodes a wrapper as an ordinary object. A reader here appends the value after
 * it, which is then moved over the object. Wrappers inside it are converted already.
 */
#include "index/document/value/doc_extended.h"

#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/text/base64.h"
#include "engine/text/calendar.h"
#include "engine/text/hex.h"
#include "engine/text/timestamp.h"
#include "index/document/value/doc_number.h"

/* ---- dates -------------------------------------------------------------------------------- */

struct doc_date sdb__doc_split_date(int64_t ms)
{
    const int time = (int)((ms % MS_PER_DAY + MS_PER_DAY) % MS_PER_DAY);
    const int64_t days = ms / MS_PER_DAY - (ms % MS_PER_DAY < 0);
    const struct calendar_date date = calendar_date_of(days);

    return (struct doc_date){.days = days, .year = date.year, .month = date.month, .day = date.day,
                             .hour = time / 3600000, .minute = time / 60000 % 60,
                             .second = time / 1000 % 60, .millisecond = time % 1000};
}

size_t sdb__doc_date_text(int64_t ms, bool is_short, char to[DOC_DATE_TEXT])
{
    const struct doc_date d = sdb__doc_split_date(ms);
    size_t size = (size_t)c_snprintf(to, DOC_DATE_TEXT, "%04lld-%02d-%02dT%02d:%02d:%02d.%03dZ",
                                     (long long)d.year, d.month, d.day, d.hour, d.minute, d.second,
                                     d.millisecond);

    if (!is_short || d.millisecond) return size;
    memcpy(to + size - 5, "Z", 2);
    return size - 4;
}

bool sdb__doc_parse_date(sdb_slice text, int64_t *out_ms)
{
    struct timestamp time;

    if (!sdb__timestamp_parse(text.data, text.size, TIMESTAMP_LENIENT, &time)) return false;
    *out_ms = timestamp_ms(&time);
    return true;
}

/* ---- bytes as text ------------------------------------------------------------------------ */

void sdb__doc_append_hex(struct doc_builder *b, sdb_slice bytes)
{
    uint8_t *to = doc_extend(b, 2 * bytes.size);

    if (to) hex_encode_with(HEX_LOWER, bytes.data, bytes.size, to);
}

void sdb__doc_append_base64(struct doc_builder *b, sdb_slice bytes)
{
    char *to = (char *)doc_extend(b, BASE64_LENGTH(bytes.size) + 1);

    if (!to) return;
    sdb__base64_write(bytes.data, bytes.size, to);
    b->size--; /* the NUL */
}

static bool decode_hex(struct doc_builder *b, const char *text, size_t size)
{
    uint8_t *to = doc_extend(b, size / 2);

    return !to || hex_decode(text, size, to) == size / 2;
}

static bool decode_base64(struct doc_builder *b, sdb_slice text)
{
    const char *digits = text.data;
    size_t size = text.size;
    uint8_t *to;

    while (size && size + 2 > text.size && digits[size - 1] == '=') size--;
    to = doc_extend(b, size * 3 / 4);
    return !to || sdb__base64_read(digits, size, BASE64_STANDARD, to, &size);
}

bool sdb__doc_add_oid(struct doc_builder *b, sdb_slice hex)
{
    const size_t start = b->size;

    doc_append_byte(b, TAG_OID);
    if (hex.size == 2 * (size_t)DOC_OID_SIZE && decode_hex(b, hex.data, hex.size)) return true;
    b->size = start;
    return false;
}

/* ---- wrappers ----------------------------------------------------------------------------- */

static bool read_oid(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    (void)tag;
    return doc_is_string(v) && sdb__doc_add_oid(b, doc_payload(v));
}

static bool read_number(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    struct doc_number n;
    struct dec d;
    int64_t whole;

    if (!doc_is_string(v) || !sdb__dec_parse(doc_payload(v), &d)) return false;
    sdb__dec_encode(&n, d);
    if (tag == TAG_DECIMAL) {
        sdb__doc_add(b, n.bytes);
    } else if (tag == TAG_DOUBLE) {
        sdb__doc_add_double(b, d.kind == DEC_NAN ? (double)NAN : sdb__doc_double(n.bytes));
    } else {
        if (d.exponent || !sdb__number_exact(n.bytes, &whole)) return false;
        if (tag == TAG_LONG) sdb__doc_add_int64(b, tag, whole);
        else sdb__doc_add_number(b, whole);
        return tag == TAG_LONG || (whole >= INT32_MIN && whole <= INT32_MAX);
    }
    return true;
}

static bool read_date(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    int64_t ms;

    if (!(doc_is_string(v) ? sdb__doc_parse_date(doc_payload(v), &ms) : sdb__number_exact(v, &ms)))
        return false;
    sdb__doc_add_int64(b, tag, ms);
    return true;
}

static bool read_timestamp(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    int64_t seconds, increment;

    if (sdb__doc_count(v) != 2 || !sdb__number_exact(doc_get(v, "t"), &seconds) ||
        !sdb__number_exact(doc_get(v, "i"), &increment) || (uint64_t)(seconds | increment) >> 32)
        return false;
    sdb__doc_add_int64(b, tag, (int64_t)((uint64_t)seconds << 32 | (uint64_t)increment));
    return true;
}

/* Reads an object that consists of two strings with these names. */
static bool read_pair(doc_ref v, const char *first, const char *second, sdb_slice out[2])
{
    const doc_ref a = doc_get(v, first), b = doc_get(v, second);

    if (sdb__doc_count(v) != 2 || !doc_is_string(a) || !doc_is_string(b)) return false;
    out[0] = doc_payload(a);
    out[1] = doc_payload(b);
    return true;
}

static bool read_binary(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    const size_t start = sdb__doc_open(b, tag);
    char subtype[2] = {'0', '0'};
    sdb_slice parts[2];

    if (!read_pair(v, "base64", "subType", parts) || !parts[1].size || parts[1].size > 2)
        return false;
    memcpy(subtype + 2 - parts[1].size, parts[1].data, parts[1].size);
    if (!decode_hex(b, subtype, 2) || !decode_base64(b, parts[0])) return false;
    sdb__doc_close(b, start);
    return true;
}

static bool read_uuid(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    enum { UUID_TEXT = 36, UUID_SUBTYPE = 4 };
    static const uint8_t groups[] = {8, 4, 4, 4, 12};
    const size_t start = sdb__doc_open(b, tag);
    const char *at = doc_payload(v).data;

    if (!doc_is_string(v) || doc_payload(v).size != UUID_TEXT) return false;
    doc_append_byte(b, UUID_SUBTYPE);
    for (size_t i = 0; i < sizeof groups; at += groups[i++])
        if ((i && *at++ != '-') || !decode_hex(b, at, groups[i])) return false;
    sdb__doc_close(b, start);
    return true;
}

static bool read_regex(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    const size_t start = sdb__doc_open(b, tag);
    sdb_slice parts[2];

    if (!read_pair(v, "pattern", "options", parts) || memchr(parts[0].data, 0, parts[0].size))
        return false;
    doc_append(b, parts[0].data, parts[0].size);
    doc_append_byte(b, 0);
    for (size_t i = 0; i < parts[1].size; i++)
        if (!ascii_is_lower(((const char *)parts[1].data)[i])) return false;
    for (unsigned option = 'a'; option <= 'z'; option++)
        if (memchr(parts[1].data, (int)option, parts[1].size)) doc_append_byte(b, option);
    sdb__doc_close(b, start);
    return true;
}

static bool read_text(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    const size_t start = sdb__doc_open(b, tag);

    if (!doc_is_string(v)) return false;
    doc_append(b, doc_payload(v).data, doc_payload(v).size);
    sdb__doc_close(b, start);
    return true;
}

static bool read_constant(struct doc_builder *b, doc_ref v, enum doc_tag tag)
{
    doc_append_byte(b, tag);
    return *v == (tag == TAG_UNDEFINED ? TAG_TRUE : TAG_SMALL_INT + 1);
}

static const struct wrapper {
    const char *name;
    bool (*read)(struct doc_builder *b, doc_ref v, enum doc_tag tag);
    enum doc_tag tag;
    const char *error;
} wrappers[] = {
    {"$oid", read_oid, TAG_OID, "$oid needs a string of 24 hexadecimal digits"},
    {"$date", read_date, TAG_DATE, "$date needs an ISO 8601 date or milliseconds since 1970"},
    {"$numberInt", read_number, TAG_INT32, "$numberInt needs a 32-bit integer in a string"},
    {"$numberLong", read_number, TAG_LONG, "$numberLong needs a 64-bit integer in a string"},
    {"$numberDouble", read_number, TAG_DOUBLE, "$numberDouble needs a number in a string"},
    {"$numberDecimal", read_number, TAG_DECIMAL, "$numberDecimal needs a number in a string"},
    {"$binary", read_binary, TAG_BINARY, "$binary needs the strings base64 and subType"},
    {"$uuid", read_uuid, TAG_BINARY, "$uuid needs a string of 8-4-4-4-12 hexadecimal digits"},
    {"$timestamp", read_timestamp, TAG_TIMESTAMP, "$timestamp needs the 32-bit integers t and i"},
    {"$regularExpression", read_regex, TAG_REGEX,
     "$regularExpression needs the strings pattern and options"},
    {"$code", read_text, TAG_CODE, "$code needs a string"},
    {"$symbol", read_text, TAG_SYMBOL, "$symbol needs a string"},
    {"$undefined", read_constant, TAG_UNDEFINED, "$undefined needs the value true"},
    {"$minKey", read_constant, TAG_MIN_KEY, "$minKey needs the value 1"},
    {"$maxKey", read_constant, TAG_MAX_KEY, "$maxKey needs the value 1"}};

static const struct wrapper *find_wrapper(sdb_slice name)
{
    for (size_t i = 0; i < sizeof wrappers / sizeof *wrappers; i++)
        if (slice_is(name, wrappers[i].name)) return &wrappers[i];
    return NULL;
}

bool sdb__doc_is_wrapper_name(sdb_slice name) { return find_wrapper(name) != NULL; }

const char *sdb__doc_unwrap(struct doc_builder *b, size_t start)
{
    const size_t size = b->size - start;
    struct doc_iter it = doc_iterate(b->status == SDB_OK ? b->data + start : NULL);
    const struct wrapper *w = doc_next(&it) ? find_wrapper(it.name) : NULL;
    size_t offset;

    if (!w) return NULL;
    if (it.at != it.end) return "an Extended JSON wrapper may have only one field";
    offset = (size_t)(it.value - b->data);
    /* This is room for any value of the wrapper, so the buffer does not move while it is read. */
    if (!doc_extend(b, size + DOC_NUMBER_SIZE)) return NULL;
    b->size = start + size;
    if (!w->read(b, b->data + offset, w->tag)) return w->error;
    b->size -= size;
    memmove(b->data + start, b->data + start + size, b->size - start);
    return NULL;
}
