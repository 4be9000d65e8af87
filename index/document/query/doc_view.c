/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_view.c: indexes of large arrays and objects, and their growth in place.
 *
 * An array is its base, which is searched in a sorted list, and the elements that were added at
 * each end, which are searched in hash tables. Its encoding has free space on both sides. An object
 * has a view for each field, and is encoded again only when all of it is read.
 */
#include "index/document/query/doc_view.h"

#include <assert.h>
#include <sdb/table.h>

#include "index/document/value/doc_key.h"

enum { READS_BEFORE_INDEX = 3, SCANNED_FIELDS_MAX = 8, LONG_HEADER_SIZE = 5, MARK_STEP = 32 };

struct array_end {
    struct doc_builder elements; /* doc_ref, from the base outwards */
    sdb_table *first;            /* by sort key: the index of the element that is leftmost */
    size_t hashed;
};

struct doc_sequence {
    doc_ref base;
    doc_ref *lists[2]; /* of the base: in order, and sorted */
    size_t base_count;
    struct array_end front, back;
    struct doc_builder key;
    struct doc_builder marks; /* of a string: the offset of every MARK_STEP-th character */
    uint8_t *buffer; /* holds the payload from `start` to `end`, after its header */
    size_t start, end, capacity;
};

struct doc_fields {
    struct doc_field_view *present, **present_end, *known;
    size_t known_count;
    sdb_table *by_name; /* the slots after the first SCANNED_FIELDS_MAX, which are in `known` */
};

void *sdb__doc_view_alloc(struct arena *arena, size_t size, struct doc_env *env)
{
    void *memory = sdb__arena_alloc(arena, size);

    if (memory) return memset(memory, 0, size);
    sdb__doc_fail(env, FAIL(SDB_NOMEM, "out of memory in an expression"));
    return NULL;
}

struct doc_view *sdb__doc_view_new(struct arena *arena, doc_ref value, struct doc_env *env)
{
    struct doc_view *view = sdb__doc_view_alloc(arena, sizeof *view, env);

    if (view) *view = (struct doc_view){.arena = arena, .value = value};
    return view;
}

bool sdb__doc_view_is_indexed(struct doc_view *view)
{
    if (!view || !view->value) return false;
    return view->sequence || view->fields ||
           (doc_payload(view->value).size > UINT8_MAX && ++view->reads > READS_BEFORE_INDEX);
}

static void *table_memory(void *arena, void *old, size_t size)
{
    assert(!old || !size); /* a table never resizes a block */
    return size && !old ? sdb__arena_alloc(arena, size) : NULL;
}

/* Creates the table if there is none. The arena frees it. */
static void put_in_table(struct arena *arena, sdb_table **table, sdb_slice key, void *value,
                         struct doc_env *env)
{
    sdb_allocator *allocator = *table ? NULL : sdb__doc_view_alloc(arena, sizeof *allocator, env);

    if (allocator) {
        *allocator = (sdb_allocator){table_memory, arena};
        sdb__doc_fail(env, sdb_table_new(allocator, table));
    }
    if (env->status == SDB_OK) sdb__doc_fail(env, sdb_table_put(*table, key, value, NULL));
}

/* ---- arrays and strings ------------------------------------------------------------------- */

static size_t count_at(const struct array_end *end) { return end->elements.size / sizeof(doc_ref); }

static doc_ref element_at(const struct array_end *end, size_t index)
{
    assert(index < count_at(end));
    return ((const doc_ref *)(const void *)end->elements.data)[index];
}

/* NULL after any error. */
static struct doc_sequence *sequence_of(struct doc_view *view, struct doc_env *env)
{
    const struct doc_builder empty = {.arena = view->arena, .max_size = DOC_KEY_BYTES_MAX};
    struct doc_sequence *s = view->sequence;

    if (env->status != SDB_OK) return NULL;
    assert(doc_is_array(view->value) || doc_is_string(view->value));
    if (s) return s;
    s = view->sequence = sdb__doc_view_alloc(view->arena, sizeof *s, env);
    if (!s) return NULL;
    s->base = view->value;
    s->base_count = sdb__doc_count(s->base);
    s->front.elements = s->back.elements = s->key = s->marks = empty;
    return s;
}

static const doc_ref *base_list(const struct doc_view *view, bool is_sorted, struct doc_env *env)
{
    struct doc_sequence *s = view->sequence;

    if (!s->lists[is_sorted])
        sdb__doc_fail(env, sdb__doc_list(view->arena, s->base, is_sorted, &s->lists[is_sorted],
                                         &s->base_count));
    return s->lists[is_sorted];
}

size_t sdb__doc_view_count(struct doc_view *view, struct doc_env *env)
{
    const struct doc_sequence *s = sequence_of(view, env);

    return s ? count_at(&s->front) + s->base_count + count_at(&s->back) : 0;
}

/* Scans from the nearest mark, and adds marks beyond the last. */
static const uint8_t *character_at(const struct doc_view *view, size_t position,
                                   struct doc_env *env)
{
    struct doc_builder *marks = &view->sequence->marks;
    const sdb_slice text = doc_payload(view->value);
    const uint8_t *bytes = text.data;
    const size_t known = marks->size / sizeof(uint32_t);
    const size_t mark = position / MARK_STEP < known ? position / MARK_STEP : known;
    uint32_t offset = 0;

    if (mark) memcpy(&offset, marks->data + (mark - 1) * sizeof offset, sizeof offset);
    assert(offset <= text.size);
    for (size_t at = mark * MARK_STEP; at < position && offset < text.size;) {
        for (offset++; offset < text.size && (bytes[offset] & 0xc0) == 0x80;) offset++;
        if (++at % MARK_STEP == 0) doc_append(marks, &offset, sizeof offset);
    }
    sdb__doc_fail(env, marks->status);
    return offset < text.size ? bytes + offset : NULL;
}

/* For a string, the result is the first byte of that character. */
doc_ref sdb__doc_view_element(struct doc_view *view, size_t position, struct doc_env *env)
{
    const struct doc_sequence *s = sequence_of(view, env);
    const doc_ref *base;

    if (s && doc_is_string(view->value)) return character_at(view, position, env);
    if (!s || position >= sdb__doc_view_count(view, env)) return NULL;
    if (position < count_at(&s->front))
        return element_at(&s->front, count_at(&s->front) - 1 - position);
    position -= count_at(&s->front);
    if (position >= s->base_count) return element_at(&s->back, position - s->base_count);
    base = base_list(view, false, env);
    return base ? base[position] : NULL;
}

static sdb_slice element_key(struct doc_sequence *s, doc_ref v, struct doc_env *env)
{
    doc_builder_reset(&s->key);
    sdb__doc_add_sort_key(&s->key, v);
    sdb__doc_fail(env, s->key.status);
    return doc_builder_bytes(&s->key);
}

static const size_t *find_at_end(const struct doc_view *view, struct array_end *end, doc_ref v,
                                 struct doc_env *env)
{
    struct doc_sequence *s = view->sequence;

    for (; end->hashed < count_at(end) && doc_env_step(env); end->hashed++) {
        const sdb_slice key = element_key(s, element_at(end, end->hashed), env);
        size_t *index;

        if (end == &s->back && end->first && sdb_table_get(end->first, key)) continue;
        index = sdb__doc_view_alloc(view->arena, sizeof *index, env);
        if (!index) return NULL;
        *index = end->hashed;
        put_in_table(view->arena, &end->first, key, index, env);
    }
    return end->first ? sdb_table_get(end->first, element_key(s, v, env)) : NULL;
}

/* Returns base_count if there is none. The address of an element gives its position. */
static size_t find_in_base(const struct doc_view *view, doc_ref v, struct doc_env *env)
{
    const size_t count = view->sequence->base_count;
    const doc_ref *sorted = base_list(view, true, env);
    const size_t found = sorted ? sdb__doc_search(sorted, count, v) : count;
    const doc_ref *list = found < count ? base_list(view, false, env) : NULL;
    size_t low = 0;

    if (!list) return count;
    for (size_t end = count; low < end;) {
        const size_t middle = low + (end - low) / 2;

        if (list[middle] < sorted[found]) low = middle + 1;
        else end = middle;
    }
    return low;
}

int64_t sdb__doc_view_find(struct doc_view *view, doc_ref v, struct doc_env *env)
{
    struct doc_sequence *s = sequence_of(view, env);
    const size_t *index;
    size_t position;

    if (!s) return -1;
    index = find_at_end(view, &s->front, v, env);
    if (index) return (int64_t)(count_at(&s->front) - 1 - *index);
    position = find_in_base(view, v, env);
    if (position < s->base_count) return (int64_t)(count_at(&s->front) + position);
    index = find_at_end(view, &s->back, v, env);
    return index ? (int64_t)(count_at(&s->front) + s->base_count + *index) : -1;
}

static void add_payload_bytes(struct doc_view *view, sdb_slice more, bool at_front,
                              struct doc_env *env)
{
    struct doc_sequence *s = view->sequence;
    const sdb_slice old = doc_payload(view->value);
    const size_t size = old.size + more.size;
    const uint8_t tag = *view->value;

    assert(old.size > UINT8_MAX);
    if (size > DOC_SIZE_MAX - LONG_HEADER_SIZE) {
        sdb__doc_fail(env, FAIL(SDB_LIMIT, "a document or value exceeds the limit of %d bytes",
                                DOC_SIZE_MAX));
        return;
    }
    if (!s->buffer || more.size > (at_front ? s->start - LONG_HEADER_SIZE : s->capacity - s->end)) {
        s->capacity = 2 * size;
        s->buffer = sdb__doc_view_alloc(view->arena, s->capacity, env);
        if (!s->buffer) return;
        s->start = size / 2 + (at_front ? more.size : 0);
        s->end = s->start + old.size;
        memcpy(s->buffer + s->start, old.data, old.size);
    }
    if (at_front) s->start -= more.size;
    memcpy(s->buffer + (at_front ? s->start : s->end), more.data, more.size);
    s->end = s->start + size;
    s->buffer[s->start - LONG_HEADER_SIZE] = tag;
    put_u32(s->buffer + s->start - LONG_HEADER_SIZE + 1, (uint32_t)size);
    view->value = s->buffer + s->start - LONG_HEADER_SIZE;
}

void sdb__doc_view_extend(struct doc_view *view, doc_ref more, bool at_front, struct doc_env *env)
{
    struct doc_sequence *s = sdb__doc_view_value(view, env) ? sequence_of(view, env) : NULL;
    const size_t count = sdb__doc_count(more);
    struct doc_builder *elements;
    doc_ref *added;
    size_t i = 0;

    if (!s) return;
    assert(!view->is_shared && doc_type(more) == doc_type(view->value));
    view->is_set = false;
    if (at_front) view->mapped = NULL;
    if (at_front) doc_builder_reset(&s->marks);
    add_payload_bytes(view, doc_payload(more), at_front, env);
    elements = at_front ? &s->front.elements : &s->back.elements;
    added = (doc_ref *)(void *)doc_extend(elements, count * sizeof *added);
    sdb__doc_fail(env, elements->status);
    for (struct doc_iter it = doc_iterate(more); added && doc_next(&it); i++)
        added[at_front ? count - 1 - i : i] = it.value;
}

void sdb__doc_view_unite(struct doc_view *view, doc_ref more, struct doc_env *env)
{
    struct doc_sequence *s = sequence_of(view, env);

    assert(view->is_set && !view->is_shared);
    for (struct doc_iter it = doc_iterate(more); s && doc_next(&it) && doc_env_step(env);) {
        if (sdb__doc_view_find(view, it.value, env) >= 0) continue;
        add_payload_bytes(view, (sdb_slice){it.value, doc_size(it.value)}, false, env);
        doc_append(&s->back.elements, (const void *)&it.value, sizeof it.value);
        sdb__doc_fail(env, s->back.elements.status);
        view->is_stale = true;
    }
}

/* ---- objects ------------------------------------------------------------------------------ */

static struct doc_field_view *find_slot(const struct doc_fields *fields, sdb_slice name)
{
    for (struct doc_field_view *field = fields->known; field; field = field->next_known)
        if (slice_equals(field->name, name)) return field;
    return fields->by_name ? sdb_table_get(fields->by_name, name) : NULL;
}

static struct doc_fields *fields_of(struct doc_view *view, struct doc_env *env)
{
    assert(doc_is_object(view->value));
    if (view->fields) return view->fields;
    view->fields = sdb__doc_view_alloc(view->arena, sizeof *view->fields, env);
    if (!view->fields) return NULL;
    view->fields->present_end = &view->fields->present;
    for (struct doc_iter it = doc_iterate(view->value); doc_next(&it) && doc_env_step(env);) {
        struct doc_field_view *field = sdb__doc_view_slot(view, it.name, env);

        if (!field || field->is_present) continue;
        field->view.value = it.value;
        sdb__doc_view_put(view, field);
    }
    view->is_stale = false;
    return view->fields;
}

struct doc_view *sdb__doc_view_field(struct doc_view *view, sdb_slice name, struct doc_env *env)
{
    const struct doc_fields *fields = fields_of(view, env);
    struct doc_field_view *field = fields ? find_slot(fields, name) : NULL;

    return field && field->is_present ? &field->view : NULL;
}

struct doc_field_view *sdb__doc_view_slot(struct doc_view *view, sdb_slice name,
                                          struct doc_env *env)
{
    struct doc_fields *fields = fields_of(view, env);
    struct doc_field_view *field = fields ? find_slot(fields, name) : NULL;

    if (field || !fields) return field;
    field = sdb__doc_view_alloc(view->arena, sizeof *field, env);
    if (!field) return NULL;
    field->view = (struct doc_view){.arena = view->arena, .is_shared = view->is_shared};
    field->name = name;
    if (fields->known_count++ < SCANNED_FIELDS_MAX) {
        field->next_known = fields->known;
        fields->known = field;
    } else {
        put_in_table(view->arena, &fields->by_name, name, field, env);
    }
    return field;
}

void sdb__doc_view_put(struct doc_view *view, struct doc_field_view *field)
{
    assert(view->fields && field->view.value);
    view->is_stale = true;
    if (field->is_present) return;
    field->is_present = true;
    field->next_present = NULL;
    field->link = view->fields->present_end;
    *field->link = field;
    view->fields->present_end = &field->next_present;
}

void sdb__doc_view_put_first(struct doc_view *view, struct doc_field_view *field, doc_ref v)
{
    struct doc_fields *fields = view->fields;

    if (!field->is_present) field->view = (struct doc_view){.arena = view->arena, .value = v};
    sdb__doc_view_put(view, field);
    assert(*field->link == field);
    if (fields->present == field) return;
    *field->link = field->next_present;
    if (field->next_present) field->next_present->link = field->link;
    else fields->present_end = field->link;
    field->next_present = fields->present;
    field->next_present->link = &field->next_present;
    field->link = &fields->present;
    fields->present = field;
}

void sdb__doc_view_clear(struct doc_view *view, struct doc_env *env)
{
    struct doc_fields *fields = fields_of(view, env);

    if (!fields) return;
    for (; fields->present; fields->present = fields->present->next_present)
        fields->present->is_present = false;
    fields->present_end = &fields->present;
    view->is_stale = true;
}

/* Recurses at most as deep as the expression that changed the view. */
doc_ref sdb__doc_view_value(struct doc_view *view, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);
    doc_ref value;

    if (!view->is_stale) return view->value;
    assert(view->arena == env->arena);
    if (view->is_set) {
        value = sdb__doc_sort_array(env, view->value, &(struct doc_order){0}, false);
    } else {
        sdb__doc_open(&b, TAG_OBJECT);
        for (struct doc_field_view *f = view->fields->present; f; f = f->next_present)
            sdb__doc_add_field(&b, f->name, sdb__doc_view_value(&f->view, env));
        value = doc_env_close(env, &b);
    }
    if (env->status != SDB_OK) return NULL;
    view->sequence = NULL;
    view->is_stale = false;
    return view->value = value;
}
