/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_fields.c: flattens a document into pairs of a dotted name and a scalar.
 *
 * The short pairs are stored in the document's record of attributes, which is a cache: it names the
 * members that it has left out, and a query that needs one of those reads the document. So does a
 * query that meets a record without MARK_COMPLETE.
 */
#include "services/web/search/search_fields.h"

#include <assert.h>
#include <math.h>

#include "engine/base/c_locale.h"

enum { PAIR_BYTES = 200, PAIRS_MAX = 1000, LEVELS_MAX = 16, NUMBER_BYTES = 400 };

/* Names of pairs that are not members. No UTF-8 text has these bytes. */
enum {
    MARK_PARTIAL = 0xfc,  /* first: any member may be missing */
    MARK_LEFT_OUT = 0xfd, /* its value names a member with a long value or an object */
    MARK_STRING = 0xfe,   /* the next value is a string, although it reads as a number */
    MARK_COMPLETE = 0xff  /* first: every member has its pairs or a MARK_LEFT_OUT */
};

static bool is_long_number(sdb_slice text, double *out_number)
{
    char copy[NUMBER_BYTES];

    if (text.size >= sizeof copy) return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    *out_number = c_strtod(copy, NULL);
    return isfinite(*out_number);
}

bool sdb__field_value_number(const struct field_value *value, double *out_number)
{
    return value->is_string ? sdb__site_number(value->text, out_number)
                            : is_long_number(value->text, out_number);
}

bool sdb__field_value_instant(const struct field_value *value, double *out_seconds)
{
    const char *text = value->text.data;

    return value->is_string && value->text.size >= 10 && text[4] == '-' &&
           sdb__site_parse_instant(value->text, out_seconds, &(bool){false});
}

static bool is_plain_integer(sdb_slice text)
{
    const char *at = text.data;
    const size_t first = text.size && *at == '-';

    for (size_t i = first; i < text.size; i++)
        if (!ascii_is_digit(at[i])) return false;
    return text.size > first && at[first] != '0';
}

int sdb__site_compare_numbers(double a, sdb_slice a_text, double b, sdb_slice b_text)
{
    int order;

    if (a != b || fabs(a) < 0x1p53 || !is_plain_integer(a_text) || !is_plain_integer(b_text))
        return (a > b) - (a < b);
    order = (a_text.size > b_text.size) - (a_text.size < b_text.size);
    if (!order) order = memcmp(a_text.data, b_text.data, a_text.size);
    return a < 0 ? -order : order;
}

/* ---- writing ------------------------------------------------------------------------------ */

struct flattening {
    const sdb_search *index;
    struct text_writer *out;
    uint8_t name[PAIR_BYTES + 1 + 6 * PAIR_BYTES + 2];
    size_t pairs;
    bool is_partial;
};

static void write_pair(struct text_writer *out, sdb_slice name, sdb_slice value)
{
    assert(name.size <= PAIR_BYTES && value.size <= PAIR_BYTES);
    sdb__write_bytes(out, &(uint8_t){(uint8_t)name.size}, 1);
    sdb__write_bytes(out, name.data, name.size);
    sdb__write_bytes(out, &(uint8_t){(uint8_t)value.size}, 1);
    sdb__write_bytes(out, value.data, value.size);
}

static void write_mark(struct text_writer *out, uint8_t mark, sdb_slice value)
{
    write_pair(out, (sdb_slice){&mark, 1}, value);
}

static bool looks_like_number(sdb_slice text)
{
    const char *at = text.data;

    return text.size && (ascii_is_digit(*at) || *at == '-');
}

/* Returns false if the value is too long. */
static bool write_scalar_pair(struct flattening *f, sdb_slice name, struct json value)
{
    uint8_t copy[6 * PAIR_BYTES + 2];
    sdb_slice text = json_slice(value);

    if (text.size > sizeof copy) return false;
    if (*value.from == '"') text = (sdb_slice){copy, sdb__json_unescape(value, copy)};
    if (text.size > PAIR_BYTES) return false;
    if (*value.from == '"' && looks_like_number(text))
        write_mark(f->out, MARK_STRING, text_slice(""));
    write_pair(f->out, name, text);
    return true;
}

static void flatten_members(struct flattening *f, struct json object, size_t size, unsigned level);

/* Returns false if a value of this very name was left out. */
static bool flatten_value(struct flattening *f, struct json value, size_t size, unsigned level)
{
    struct json_steps items = {.of = value};
    bool is_whole = true;

    if (*value.from == 'n') return true;
    f->is_partial |= level > LEVELS_MAX || ++f->pairs > (size_t)2 * PAIRS_MAX;
    if (f->is_partial) return true;
    if (*value.from == '{') flatten_members(f, value, size + 1, level + 1);
    if (*value.from != '[')
        return *value.from != '{' && write_scalar_pair(f, (sdb_slice){f->name, size}, value);
    while (!f->is_partial && sdb__json_next(&items))
        is_whole &= flatten_value(f, items.value, size, level + 1);
    return is_whole;
}

/* The first `size` bytes of f->name are the parent's name and the place for a dot. */
static void flatten_members(struct flattening *f, struct json object, size_t size, unsigned level)
{
    struct json_steps members = {.of = object};

    if (size) f->name[size - 1] = '.';
    while (!f->is_partial && sdb__json_next(&members)) {
        size_t end = sizeof f->name;

        if (size + json_size(members.key) <= end)
            end = size + sdb__json_unescape(members.key, f->name + size);
        f->is_partial = end > PAIR_BYTES;
        if (!f->is_partial && ((!level && is_vector_member(f->index, members.key)) ||
                               !flatten_value(f, members.value, end, level)))
            write_mark(f->out, MARK_LEFT_OUT, (sdb_slice){f->name, end});
    }
}

sdb_status sdb__fields_write_attributes(const sdb_search *index, struct json document,
                                        uint32_t multivalued, struct text_writer *out)
{
    const size_t start = out->buffer.size;
    struct flattening f = {.index = index, .out = out};
    uint8_t mask[sizeof multivalued];

    put_u32(mask, multivalued);
    write_mark(out, MARK_COMPLETE, (sdb_slice){mask, sizeof mask});
    flatten_members(&f, document, 0, 0);
    if (out->failed) return SDB_NOMEM;
    if (!f.is_partial) return SDB_OK;
    out->buffer.size = start;
    write_mark(out, MARK_PARTIAL, (sdb_slice){mask, sizeof mask});
    return SDB_OK;
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status add_field_value(struct field_reader *r, struct field_value value)
{
    TRY(sdb__mem_reserve(r->index->allocator, &r->values, &r->capacity, r->count + 1,
                         sizeof value));
    r->values[r->count++] = value;
    r->present |= UINT64_C(1) << value.field;
    return SDB_OK;
}

static sdb_status unescape_string(struct field_reader *r, struct json string, sdb_slice *out_text)
{
    uint8_t *copy;

    *out_text = (sdb_slice){string.from + 1, json_size(string) - 2};
    if (!memchr(out_text->data, '\\', out_text->size)) return SDB_OK;
    copy = sdb__arena_alloc(&r->arena, json_size(string));
    if (!copy) return SDB_NOMEM;
    *out_text = (sdb_slice){copy, sdb__json_unescape(string, copy)};
    return SDB_OK;
}

/* Finds the values at the part of a name from `offset` on. Past its end, `value` is one of them. */
static sdb_status find_values(struct field_reader *r, size_t field, struct json value,
                              size_t offset, unsigned level)
{
    const sdb_slice name = r->names[field];
    struct json_steps steps = {.of = value};
    sdb_slice text = json_slice(value);

    if (level > 2 * LEVELS_MAX)
        return FAIL(SDB_LIMIT, "%.*s is nested more than %d levels deep", (int)name.size,
                    (const char *)name.data, 2 * LEVELS_MAX);
    if (*value.from == '[') {
        while (sdb__json_next(&steps)) TRY(find_values(r, field, steps.value, offset, level + 1));
        return SDB_OK;
    }
    if (offset > name.size) {
        if (*value.from == '{') r->objects |= UINT64_C(1) << field;
        if (*value.from == '{' || *value.from == 'n') return SDB_OK;
        if (*value.from == '"') TRY(unescape_string(r, value, &text));
        return add_field_value(r, (struct field_value){field, text,
                                                       !looks_like_number(json_slice(value))});
    }
    while (*value.from == '{' && sdb__json_next(&steps)) {
        const char *rest = (const char *)name.data + offset;

        TRY(unescape_string(r, steps.key, &text));
        if (slice_starts_with((sdb_slice){rest, name.size - offset}, text) &&
            (offset + text.size == name.size || rest[text.size] == '.'))
            TRY(find_values(r, field, steps.value, offset + text.size + 1, level + 1));
    }
    return SDB_OK;
}

static bool take_counted(sdb_slice *rest, sdb_slice *out)
{
    const uint8_t *at = rest->data;

    if (!rest->size || *at >= rest->size) return false;
    *out = (sdb_slice){at + 1, *at};
    *rest = (sdb_slice){at + 1 + *at, rest->size - 1 - *at};
    return true;
}

static bool is_mark(sdb_slice name, uint8_t mark)
{
    return name.size == 1 && *(const uint8_t *)name.data == mark;
}

uint32_t sdb__fields_multivalued(sdb_slice attributes)
{
    sdb_slice pairs, name, value;

    if (attributes.size < ATTRIBUTES_HEADER) return UINT32_MAX;
    pairs = (sdb_slice){(const uint8_t *)attributes.data + ATTRIBUTES_HEADER,
                        attributes.size - ATTRIBUTES_HEADER};
    if (take_counted(&pairs, &name) && take_counted(&pairs, &value) &&
        (is_mark(name, MARK_COMPLETE) || is_mark(name, MARK_PARTIAL)) &&
        value.size == sizeof(uint32_t))
        return get_u32(value.data);
    return UINT32_MAX;
}

/* Returns SDB_END if the pairs do not have all values. */
static sdb_status read_stored_pairs(struct field_reader *r, sdb_slice pairs)
{
    bool is_string = false;
    sdb_slice name, value;

    if (!take_counted(&pairs, &name) || !take_counted(&pairs, &value) ||
        !is_mark(name, MARK_COMPLETE))
        return SDB_END;
    while (take_counted(&pairs, &name) && take_counted(&pairs, &value)) {
        const bool is_left_out = is_mark(name, MARK_LEFT_OUT);

        for (size_t i = 0; i < r->name_count; i++) {
            if (!slices_equal(is_left_out ? value : name, r->names[i])) continue;
            if (is_left_out) return SDB_END;
            TRY(add_field_value(r, (struct field_value){i, value,
                                                        is_string || !looks_like_number(value)}));
        }
        is_string = is_mark(name, MARK_STRING);
    }
    return SDB_OK;
}

sdb_status sdb__field_reader_load(struct field_reader *reader, uint64_t rowid, sdb_slice pairs)
{
    struct json document;
    sdb_status status;
    sdb_slice id;

    assert(reader->name_count <= 64);
    reader->count = 0;
    status = reader->name_count ? read_stored_pairs(reader, pairs) : SDB_OK;
    if (status != SDB_END) return status;
    reader->count = 0;
    reader->arena.allocator = reader->index->allocator;
    sdb__arena_reset(&reader->arena);
    TRY(sdb__site_load(reader->txn, reader->index, rowid, &id, &document));
    for (size_t i = 0; i < reader->name_count; i++) TRY(find_values(reader, i, document, 0, 0));
    return SDB_OK;
}

void sdb__field_reader_done(struct field_reader *reader)
{
    sdb__mem_free(reader->index->allocator, reader->values);
    sdb__arena_done(&reader->arena);
}
