/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_value.c: memory for values, and the construction of lists, maps and paths. */
#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/sync/stack.h"

sdb_status sdb__cy_fail(const struct cy_eval *e, enum cy_error error, const char *format, ...)
{
    va_list arguments;
    sdb_status status;

    va_start(arguments, format);
    status = sdb__cy_report(e->context->parse, e->at, error, format, arguments);
    va_end(arguments);
    return status;
}

sdb_status sdb__cy_alloc(struct cy_eval *e, size_t count, size_t size, void *out)
{
    const struct run *run = e->context->run;
    uint64_t counted = 0;
    size_t bytes;
    void *memory;

    if (__builtin_mul_overflow(count, size, &bytes)) bytes = SIZE_MAX;
    TRY(run_judge_size(run, bytes));
    if (run->memory + e->arena->used_bytes + bytes > run->memory_most) {
        /* Only for the error: temporary results are not counted for longer than this check. */
        struct run copy = *run;

        TRY(sdb__run_hold(&copy, &counted, e->arena->used_bytes + bytes));
    }
    memory = sdb__arena_alloc(e->arena, bytes ? bytes : 1);
    if (!memory) return SDB_NOMEM;
    memcpy(out, &memory, sizeof memory);
    return SDB_OK;
}

sdb_status sdb__cy_keep(struct cy_eval *e, struct value *v)
{
    uint8_t *copy;

    if (!value_is_bytes(v)) return SDB_OK;
    TRY(sdb__cy_alloc(e, v->size, 1, &copy));
    if (v->size) memcpy(copy, v->data, v->size);
    v->data = copy;
    return SDB_OK;
}

sdb_status sdb__cy_temporal(struct cy_eval *e, const struct temporal *t, struct value *out)
{
    *out = (struct value){.data = (const uint8_t *)t, .type = VALUE_BLOB,
                          .size = (uint32_t)(offsetof(struct temporal, zone) + strlen(t->zone)),
                          .subtype = (uint8_t)(CY_SUBTYPE + CY_DATETIME + t->kind)};
    return sdb__cy_keep(e, out);
}

static sdb_status reserve(struct cy_eval *e, struct cy_array *array, size_t more)
{
    size_t capacity = array->capacity ? 2 * array->capacity : 4;
    struct value *items;

    if (more <= array->capacity - array->count) return SDB_OK;
    if (capacity < array->count + more) capacity = array->count + more;
    TRY(sdb__cy_alloc(e, capacity, sizeof *items, &items));
    if (array->count) memcpy(items, array->items, array->count * sizeof *items);
    array->items = items;
    array->capacity = capacity;
    return SDB_OK;
}

sdb_status sdb__cy_array_add(struct cy_eval *e, struct cy_array *array, struct value item)
{
    TRY(reserve(e, array, 1));
    array->items[array->count++] = item;
    return SDB_OK;
}

sdb_status sdb__cy_array_add_range(struct cy_eval *e, struct cy_array *array,
                                   const struct value *list, size_t from, size_t to)
{
    if (from >= to) return SDB_OK;
    TRY(reserve(e, array, to - from + 1));
    while (from < to) array->items[array->count++] = cy_item(list, from++);
    return SDB_OK;
}

/* ---- maps --------------------------------------------------------------------------------- */

struct entry_order {
    struct value key, value;
    size_t position;
};

static int compare_keys(const struct value *a, const struct value *b)
{
    return compare_bytes(a->data, a->size, b->data, b->size);
}

static int compare_entries(const void *left, const void *right)
{
    const struct entry_order *a = left, *b = right;
    const int order = compare_keys(&a->key, &b->key);

    return order ? order : a->position < b->position ? -1 : 1;
}

static sdb_status sort_entries(struct cy_eval *e, struct value *items, size_t *count)
{
    const size_t total = *count / 2;
    struct entry_order *entries;
    size_t sorted = 1;

    while (sorted < total && compare_keys(&items[2 * sorted - 2], &items[2 * sorted]) < 0) sorted++;
    if (sorted >= total) return SDB_OK;
    TRY(sdb__cy_alloc(e, total, sizeof *entries, &entries));
    for (size_t i = 0; i < total; i++)
        entries[i] = (struct entry_order){items[2 * i], items[2 * i + 1], i};
    qsort(entries, total, sizeof *entries, compare_entries);
    *count = 0;
    for (size_t i = 0; i < total; i++) {
        if (i + 1 < total && compare_keys(&entries[i].key, &entries[i + 1].key) == 0) continue;
        items[(*count)++] = entries[i].key;
        items[(*count)++] = entries[i].value;
    }
    return SDB_OK;
}

struct value sdb__cy_map_get(const struct value *map, const void *key, size_t size)
{
    size_t low = 0, high = cy_count(map) / 2;

    while (low < high) {
        const size_t middle = (low + high) / 2;
        const struct value found = cy_item(map, 2 * middle);
        const int order = compare_bytes(found.data, found.size, key, size);

        if (!order) return cy_item(map, 2 * middle + 1);
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return value_null();
}

uint64_t sdb__cy_new_stamp(void)
{
    static _Atomic uint64_t last_stamp;

    return atomic_fetch_add_explicit(&last_stamp, 1, memory_order_relaxed) + 1;
}

sdb_status sdb__cy_check_nesting(const struct cy_eval *e, unsigned depth)
{
    if (depth < CY_VALUE_DEPTH_MAX) return stack_check_level((int)depth);
    return CY_FAIL(e, CY_E_LIMIT, "lists and maps may be nested at most %d levels deep",
                   CY_VALUE_DEPTH_MAX);
}

sdb_status sdb__cy_pack(struct cy_eval *e, enum cy_type type, struct value *items, size_t count,
                        struct value *out)
{
    struct cy_header header = {0};
    uint64_t stamp = 0;
    size_t size, at;
    uint16_t depth = 0;
    uint8_t *data;

    if (type == CY_MAP) TRY(sort_entries(e, items, &count));
    header.count = (uint32_t)count;
    size = at = sizeof header + count * sizeof *items;
    for (size_t i = 0; i < count; i++) {
        if (value_is_bytes(&items[i])) size += items[i].size;
        if (items[i].type == VALUE_BLOB && depth < items[i].spare) depth = items[i].spare;
    }
    TRY(sdb__cy_check_nesting(e, depth));
    if (count > ROWS) TRY(run_check(e->context->run));
    if (count >= CY_LARGE_COUNT || size >= CY_LARGE_BYTES) {
        stamp = sdb__cy_new_stamp();
        size += sizeof stamp;
    }
    TRY(sdb__cy_alloc(e, size, 1, &data));
    if (stamp) memcpy(data + size - sizeof stamp, &stamp, sizeof stamp);
    memcpy(data, &header, sizeof header);
    for (size_t i = 0; i < count; i++) {
        struct value item = items[i];

        if (value_is_bytes(&item)) {
            if (item.size) memcpy(data + at, item.data, item.size);
            item.i = (int64_t)at;
            at += item.size;
        }
        memcpy(data + sizeof header + i * sizeof item, &item, sizeof item);
    }
    *out = (struct value){.data = data, .size = (uint32_t)size, .type = VALUE_BLOB,
                          .subtype = (uint8_t)(CY_SUBTYPE + type), .spare = (uint16_t)(depth + 1)};
    return SDB_OK;
}

/* ---- names of types ----------------------------------------------------------------------- */

static const char *const type_names[] = {"null", "a boolean", "an integer", "a float", "a string",
                                         "a list", "a map", "a node", "a relationship", "a path",
                                         "a datetime", "a localdatetime", "a date", "a time",
                                         "a localtime", "a duration"};

const char *sdb__cy_type_name(const struct value *v)
{
    return type_names[cy_type_of(v)];
}

const char *sdb__cy_types_name(unsigned types, char room[CY_TYPES_TEXT_MAX])
{
    int size = 0;

    if (!types) return type_names[CY_NULL];
    for (unsigned type = CY_BOOL; type <= CY_DURATION; type++) {
        if (!((types >> type) & 1)) continue;
        size += snprintf(room + size, CY_TYPES_TEXT_MAX - (size_t)size, "%s%s",
                         !size ? "" : types >> (type + 1) ? ", " : " or ", type_names[type]);
    }
    return room;
}
