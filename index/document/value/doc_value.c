/* SPDX-License-Identifier: Apache-2.0 */
/* doc_value.c: lookup in encoded values, their validation, and the builder. */
#include "engine/sync/stack.h"
#include "index/document/value/doc_builder.h"

#include "engine/base/status.h"
#include "index/document/value/doc_number.h"

#define SAME8(x) x, x, x, x, x, x, x, x
#define SAME64(x) SAME8(x), SAME8(x), SAME8(x), SAME8(x), SAME8(x), SAME8(x), SAME8(x), SAME8(x)
#define FROM8(x) (x), (x) + 1, (x) + 2, (x) + 3, (x) + 4, (x) + 5, (x) + 6, (x) + 7
#define FROM32(x) FROM8(x), FROM8((x) + 8), FROM8((x) + 16), FROM8((x) + 24)

const uint8_t sdb__doc_types[256] = {
    SAME64(DOC_STRING), SAME64(DOC_STRING), SAME64(DOC_INT),
    [TAG_NULL] = DOC_NULL, DOC_BOOL, DOC_BOOL, DOC_UNDEFINED, DOC_MIN_KEY, DOC_MAX_KEY,
    DOC_INT, DOC_INT, DOC_INT, DOC_INT, DOC_LONG, DOC_DOUBLE, DOC_DATE, DOC_TIMESTAMP, DOC_OID,
    DOC_DECIMAL,
    [TAG_STRING] = DOC_STRING, DOC_STRING, DOC_OBJECT, DOC_OBJECT, DOC_ARRAY, DOC_ARRAY,
    DOC_BINARY, DOC_BINARY, DOC_REGEX, DOC_REGEX, DOC_CODE, DOC_CODE, DOC_SYMBOL, DOC_SYMBOL};

const uint8_t sdb__doc_sizes[256] = {
    FROM32(1), FROM32(33), FROM32(65), FROM32(97), SAME64(1),
    [TAG_NULL] = 1, 1, 1, 1, 1, 1, 2, 3, 4, 5, 9, 9, 9, 9, 1 + DOC_OID_SIZE, DOC_NUMBER_SIZE};

const uint8_t sdb__doc_null[1] = {TAG_NULL};
const uint8_t sdb__doc_false[1] = {TAG_FALSE}, sdb__doc_true[1] = {TAG_TRUE};
const uint8_t sdb__doc_empty_object[2] = {TAG_OBJECT, 0}, sdb__doc_empty_array[2] = {TAG_ARRAY, 0};

doc_ref sdb__doc_field(doc_ref object, sdb_slice name)
{
    if (!doc_is_object(object)) return NULL;
    for (struct doc_iter it = doc_iterate(object); doc_next(&it);)
        if (slice_equals(it.name, name)) return it.value;
    return NULL;
}

doc_ref sdb__doc_element(doc_ref array, size_t index)
{
    if (!doc_is_array(array)) return NULL;
    for (struct doc_iter it = doc_iterate(array); doc_next(&it);)
        if (!index--) return it.value;
    return NULL;
}

size_t sdb__doc_count(doc_ref container)
{
    size_t count = 0;

    for (struct doc_iter it = doc_iterate(container); doc_next(&it);) count++;
    return count;
}

const char *sdb__doc_type_name(enum doc_type type)
{
    static const char *const names[] = {
        "missing", "double", "string", "object", "array", "binData", "undefined", "objectId",
        "bool", "date", "null", "regex", "dbPointer", "javascript", "symbol",
        "javascriptWithScope", "int", "timestamp", "long", "decimal"};

    return type <= DOC_DECIMAL ? names[type] : type == DOC_MAX_KEY ? "maxKey" : "minKey";
}

/* ---- validation --------------------------------------------------------------------------- */

/* `v` is known to fit in its container. */
static sdb_status validate(doc_ref v, unsigned depth)
{
    const sdb_slice payload = doc_payload(v);
    struct doc_iter it;

    switch (doc_type(v)) {
    case DOC_BINARY: return payload.size ? SDB_OK : SDB_CORRUPT;
    case DOC_REGEX: return memchr(payload.data, 0, payload.size) ? SDB_OK : SDB_CORRUPT;
    case DOC_DECIMAL: return sdb__dec_is_valid(v) ? SDB_OK : SDB_CORRUPT;
    case DOC_OBJECT: case DOC_ARRAY: break;
    default: return SDB_OK;
    }
    if (depth == DOC_DEPTH_MAX) return SDB_END;
    TRY(stack_check((size_t)depth * DOC_STACK_PER_LEVEL, STACK_FOR_VALUES));
    for (it = doc_iterate(v); doc_next(&it);)
        if (*it.value >= TAG_DECIMAL) TRY(validate(it.value, depth + 1));
    return it.at == it.end ? SDB_OK : SDB_CORRUPT;
}

static sdb_status validate_whole(const void *data, size_t size, sdb_status if_too_deep)
{
    const sdb_status status = size && doc_size_within(data, (const uint8_t *)data + size) == size
                                  ? validate(data, 0) : SDB_CORRUPT;

    if (status == SDB_END)
        return FAIL(if_too_deep, "a document may be nested at most %d levels deep", DOC_DEPTH_MAX);
    return status == SDB_CORRUPT ? FAIL(status, "an encoded document is malformed") : status;
}

sdb_status sdb__doc_validate(const void *data, size_t size)
{
    return validate_whole(data, size, SDB_LIMIT);
}

sdb_status sdb__doc_validate_stored(const void *data, size_t size)
{
    return validate_whole(data, size, SDB_CORRUPT);
}

/* ---- the builder -------------------------------------------------------------------------- */

static bool fail(struct doc_builder *b, sdb_status status)
{
    b->status = status;
    return false;
}

/* One byte of the capacity stays free, so that `data` is set even if nothing was appended. */
bool sdb__doc_grow(struct doc_builder *b, size_t size)
{
    const size_t max = b->max_size ? b->max_size : DOC_SIZE_MAX;
    size_t capacity = b->capacity ? 2 * b->capacity : 256;
    uint8_t *data;

    if (b->status != SDB_OK) return false;
    if (size > max - b->size)
        return fail(b, FAIL(SDB_LIMIT, "a document or value exceeds the limit of %zu bytes", max));
    if (capacity <= b->size + size) capacity = b->size + size + 64;
    if (capacity > max + 1) capacity = max + 1;
    data = b->arena ? sdb__arena_alloc(b->arena, capacity)
                    : sdb__mem_resize(b->allocator, b->data, capacity);
    if (!data) return fail(b, FAIL(SDB_NOMEM, "out of memory building a document"));
    if (b->arena && b->size) memcpy(data, b->data, b->size);
    b->data = data;
    b->capacity = capacity;
    return true;
}

sdb_status sdb__doc_finish(const struct doc_builder *b, doc_ref *out)
{
    if (b->status == SDB_OK) *out = b->size ? b->data : NULL;
    return b->status;
}

size_t sdb__doc_open(struct doc_builder *b, enum doc_tag tag)
{
    const size_t start = b->size;
    uint8_t *to = doc_extend(b, 2);

    if (to) *to = (uint8_t)tag;
    return start;
}

void sdb__doc_close(struct doc_builder *b, size_t start)
{
    size_t size;
    uint8_t *v;

    if (b->status != SDB_OK) return;
    size = b->size - start - 2;
    v = b->data + start;
    if (*v == TAG_STRING && size < TAG_SMALL_INT) {
        *v = (uint8_t)size;
        memmove(v + 1, v + 2, size);
        b->size--;
    } else if (size <= UINT8_MAX) {
        v[1] = (uint8_t)size;
    } else if (doc_extend(b, 3)) {
        v = b->data + start;
        memmove(v + 5, v + 2, size);
        *v |= 1;
        put_u32(v + 1, (uint32_t)size);
    }
}

void sdb__doc_add_name(struct doc_builder *b, sdb_slice name)
{
    const size_t header = name.size < DOC_LONG_NAME ? 1 : 5;
    uint8_t *to = doc_extend(b, header + name.size);

    if (!to) return;
    *to = header == 1 ? (uint8_t)name.size : DOC_LONG_NAME;
    if (header > 1) put_u32(to + 1, (uint32_t)name.size);
    if (name.size) memcpy(to + header, name.data, name.size);
}

void sdb__doc_add(struct doc_builder *b, doc_ref v)
{
    if (v) doc_append(b, v, doc_size(v));
    else doc_append_byte(b, TAG_NULL);
}

void sdb__doc_add_field(struct doc_builder *b, sdb_slice name, doc_ref v)
{
    if (!v) return;
    sdb__doc_add_name(b, name);
    doc_append(b, v, doc_size(v));
}

void sdb__doc_add_string(struct doc_builder *b, sdb_slice text)
{
    size_t start;

    if (text.size < TAG_SMALL_INT) {
        sdb__doc_add_name(b, text); /* a short string is encoded like a name */
        return;
    }
    start = sdb__doc_open(b, TAG_STRING);
    doc_append(b, text.data, text.size);
    sdb__doc_close(b, start);
}

void sdb__doc_add_number(struct doc_builder *b, int64_t value)
{
    struct doc_number n;

    sdb__doc_add(b, sdb__number_of_integer(&n, value));
}

void sdb__doc_add_int64(struct doc_builder *b, enum doc_tag tag, int64_t value)
{
    uint8_t *to = doc_extend(b, 9);

    if (!to) return;
    *to = (uint8_t)tag;
    put_u64(to + 1, (uint64_t)value);
}

void sdb__doc_add_double(struct doc_builder *b, double value)
{
    struct doc_number n;

    doc_append(b, number_of_double(&n, value), 9);
}

sdb_status sdb__doc_copy(struct arena *arena, doc_ref v, doc_ref *out)
{
    uint8_t *copy = v ? sdb__arena_alloc(arena, doc_size(v)) : NULL;

    if (v && !copy) return FAIL(SDB_NOMEM, "out of memory copying a document");
    *out = v ? memcpy(copy, v, doc_size(v)) : NULL;
    return SDB_OK;
}
