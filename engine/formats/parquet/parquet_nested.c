/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_nested.c: record assembly (Melnik et al., "Dremel", VLDB 2010), as a walk of the schema.
 *
 * Each leaf has a cursor over its entries. The next entry of a node's first leaf says whether the
 * node is NULL or empty, and whether a list goes on. A NULL or empty node takes one entry from each
 * of its leaves. The walk knows the repetition level that every entry must have, so leaves that
 * disagree are detected and never mix the values of different rows.
 */
#include "engine/formats/parquet/parquet_nested.h"

#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "engine/formats/parquet/parquet_geometry.h"
#include "engine/formats/parquet/parquet_json.h"
#include "engine/formats/parquet/parquet_pages.h"
#include "engine/text/embedding.h"

enum { CURSOR_ENTRIES = 128 };

struct leaf_cursor {
    struct page_reader pages;
    struct arena texts;
    unsigned entry, entry_count, value;
    uint32_t repetitions[CURSOR_ENTRIES], definitions[CURSOR_ENTRIES];
    union {
        int64_t ints[CURSOR_ENTRIES];
        struct value strings[CURSOR_ENTRIES];
    };
};

struct nested_reader {
    const struct parquet_env *env;
    struct json_writer json;
    const struct parquet_node *column;
    const struct leaf_cursor *active; /* used last, and so the one that an error is about */
    struct buffer metadata;           /* of the variant that is being written */
    struct arena geometry;            /* the converted value of a geometry leaf */
    double *numbers;                  /* the elements of a vector; NULL for other columns */
    struct embedding vector;          /* its format: by the type hint, or that of the elements */
    struct leaf_cursor cursors[];
};

/* ---- cursors ------------------------------------------------------------------------------ */

/* SDB_END: the chunk has no more entries. */
static sdb_status refill(struct leaf_cursor *c)
{
    struct page_reader *pages = &c->pages;
    const struct parquet_node *leaf = pages->leaf;
    unsigned count, values = 0;

    TRY(pages->left ? parquet_env_check(pages->env)
                    : sdb__parquet_pages_next(pages, &(uint64_t){0}));
    count = pages->left < CURSOR_ENTRIES ? pages->left : CURSOR_ENTRIES;
    pages->left -= count;
    TRY(sdb__parquet_pages_levels(&pages->repetitions, count, leaf->repetition, c->repetitions));
    TRY(sdb__parquet_pages_levels(&pages->definitions, count, leaf->definition, c->definitions));
    for (unsigned i = 0; i < count; i++) values += c->definitions[i] == leaf->definition;
    sdb__arena_reset(&c->texts);
    TRY(sdb__parquet_pages_values(pages, values, &c->texts, c->strings));
    c->entry = c->value = 0;
    c->entry_count = count;
    return SDB_OK;
}

/* Loads the next entry of a leaf. SDB_END: there is none. */
static sdb_status peek(struct nested_reader *r, uint32_t leaf, struct leaf_cursor **out)
{
    struct leaf_cursor *c = &r->cursors[leaf - r->column->first_leaf];

    r->active = *out = c;
    return c->entry < c->entry_count ? SDB_OK : refill(c);
}

/* The same for an entry that must exist, at a known repetition level. */
static sdb_status expect(struct nested_reader *r, uint32_t leaf, unsigned repetition,
                         struct leaf_cursor **out)
{
    const sdb_status status = peek(r, leaf, out);

    if (status == SDB_END) return FAIL(SDB_CORRUPT, "the column has too few values");
    TRY(status);
    if ((*out)->repetitions[(*out)->entry] == repetition) return SDB_OK;
    return FAIL(SDB_CORRUPT, "a repetition level is %u where the other levels require %u",
                (*out)->repetitions[(*out)->entry], repetition);
}

static void advance(struct leaf_cursor *c)
{
    c->value += c->definitions[c->entry++] == c->pages.leaf->definition;
}

static sdb_status peek_definition(struct nested_reader *r, const struct parquet_node *node,
                                  unsigned repetition, unsigned *out)
{
    struct leaf_cursor *c;

    TRY(expect(r, node->first_leaf, repetition, &c));
    *out = c->definitions[c->entry];
    return SDB_OK;
}

/* Consumes one entry of each leaf of a node that is NULL or empty. */
static sdb_status pass(struct nested_reader *r, const struct parquet_node *node,
                       unsigned repetition)
{
    for (uint32_t i = 0; i < node->leaf_count; i++) {
        struct leaf_cursor *c;

        TRY(expect(r, node->first_leaf + i, repetition, &c));
        advance(c);
    }
    return SDB_OK;
}

/* Consumes the entry of a leaf. The raw value lasts until that leaf is used again. */
static sdb_status take_value(struct nested_reader *r, const struct parquet_node *leaf,
                             unsigned repetition, struct value *out)
{
    struct leaf_cursor *c;

    TRY(expect(r, leaf->first_leaf, repetition, &c));
    *out = c->definitions[c->entry] < leaf->definition ? value_null()
           : parquet_is_bytes(&leaf->type)             ? c->strings[c->value]
                                                       : value_int(c->ints[c->value]);
    advance(c);
    return SDB_OK;
}

/* ---- lists, maps and structs -------------------------------------------------------------- */

/* `is_shredded`: the node is the typed_value of a variant, and its items are variants. */
static sdb_status add_node(struct nested_reader *r, const struct parquet_node *node,
                           unsigned repetition, bool is_shredded);
static sdb_status add_shredded(struct nested_reader *r, const struct parquet_node *node,
                               unsigned repetition);

static sdb_status add_null(struct nested_reader *r)
{
    return sdb__parquet_json_add(&r->json, "null", 4);
}

static sdb_status add_item(struct nested_reader *r, const struct parquet_node *node,
                           unsigned repetition, bool is_shredded)
{
    const size_t start = r->json.out.buffer.size;

    if (is_shredded && node->shape == SHAPE_LIST) {
        TRY(add_shredded(r, node->children, repetition));
        return r->json.out.buffer.size == start ? add_null(r) : SDB_OK;
    }
    TRY(add_node(r, node->children, repetition, false));
    if (node->shape == SHAPE_LIST) return SDB_OK;
    TRY(sdb__parquet_json_make_key(&r->json, start));
    TRY(json_add_char(&r->json, ':'));
    return add_node(r, node->children->next, repetition, false);
}

static sdb_status add_items(struct nested_reader *r, const struct parquet_node *node,
                            unsigned repetition, bool is_shredded)
{
    for (;; repetition = node->repetition) {
        struct leaf_cursor *c;
        sdb_status status;

        TRY(add_item(r, node, repetition, is_shredded));
        status = peek(r, node->first_leaf, &c);
        if (status < SDB_OK) return status;
        if (status == SDB_END || c->repetitions[c->entry] < node->repetition) return SDB_OK;
        TRY(json_add_char(&r->json, ','));
    }
}

/* A field of a shredded object may be missing, and is then left out. */
static sdb_status add_fields(struct nested_reader *r, const struct parquet_node *node,
                             unsigned repetition, bool is_shredded)
{
    struct buffer *text = &r->json.out.buffer;
    const size_t first = text->size;

    for (const struct parquet_node *field = node->children; field; field = field->next) {
        const size_t before_name = text->size;
        size_t before_value;

        if (before_name > first) TRY(json_add_char(&r->json, ','));
        TRY(sdb__parquet_json_string(&r->json, field->name, strlen(field->name)));
        TRY(json_add_char(&r->json, ':'));
        before_value = text->size;
        TRY(is_shredded ? add_shredded(r, field, repetition)
                        : add_node(r, field, repetition, false));
        if (text->size == before_value) text->size = before_name;
    }
    return SDB_OK;
}

static sdb_status add_node(struct nested_reader *r, const struct parquet_node *node,
                           unsigned repetition, bool is_shredded)
{
    const size_t start = r->json.out.buffer.size;
    unsigned definition = 0;
    struct value raw = {0};

    if (node->shape == SHAPE_LEAF) {
        struct parquet_type type = node->type;

        TRY(take_value(r, node, repetition, &raw));
        if (raw.type == VALUE_NULL) return add_null(r);
        if (type.kind == KIND_JSON && r->column->quotes_json) type.kind = KIND_TEXT;
        if (node->geometry.converted_groups) {
            sdb__arena_reset(&r->geometry);
            TRY(sdb__parquet_geometry_convert(r->env, node, &r->geometry, &raw));
        }
        TRY(sdb__parquet_json_value(&r->json, &type, raw));
        if (r->column->is_typed && r->json.out.buffer.data[start] == 'n')
            return FAIL(SDB_INVALID, "a list or struct cannot hold NaN; read_parquet(..., "
                        "nested=false) reads the column as JSON text, with null for NaN");
        return SDB_OK;
    }
    TRY(peek_definition(r, node, repetition, &definition));
    if (definition < node->definition) {
        TRY(pass(r, node, repetition));
        return add_null(r);
    }
    if (node->shape == SHAPE_VARIANT) {
        TRY(add_shredded(r, node, repetition));
        return r->json.out.buffer.size == start ? add_null(r) : SDB_OK;
    }
    TRY(json_add_char(&r->json, node->shape == SHAPE_LIST ? '[' : '{'));
    if (node->shape == SHAPE_STRUCT)
        TRY(add_fields(r, node, repetition, is_shredded));
    else if (definition < node->item_definition)
        TRY(pass(r, node, repetition));
    else
        TRY(add_items(r, node, repetition, is_shredded));
    return json_add_char(&r->json, node->shape == SHAPE_LIST ? ']' : '}');
}

/* ---- variants ----------------------------------------------------------------------------- */

/* Takes the fields `metadata` and `value`, and finds `typed_value`. Each may be missing. */
static sdb_status take_variant_fields(struct nested_reader *r, const struct parquet_node *node,
                                      unsigned repetition, struct value *out_value,
                                      const struct parquet_node **out_typed)
{
    if (node->shape != SHAPE_STRUCT && node->shape != SHAPE_VARIANT)
        return FAIL(SDB_CORRUPT, "a shredded variant's field is not a group");
    for (const struct parquet_node *field = node->children; field; field = field->next) {
        const bool is_binary = field->shape == SHAPE_LEAF && parquet_is_bytes(&field->type);
        struct value metadata = {0};

        if (!*out_typed && strcmp(field->name, "typed_value") == 0) {
            *out_typed = field;
        } else if (is_binary && strcmp(field->name, "value") == 0) {
            TRY(take_value(r, field, repetition, out_value));
        } else if (is_binary && strcmp(field->name, "metadata") == 0) {
            TRY(take_value(r, field, repetition, &metadata));
            r->metadata.size = 0;
            TRY(sdb__buffer_append(r->json.out.allocator, &r->metadata, metadata.data,
                                   metadata.size));
        } else {
            return FAIL(SDB_CORRUPT, "a variant has the unexpected field \"%.60s\"", field->name);
        }
    }
    return SDB_OK;
}

/* Joins the object that ends at `middle` with the one after it. */
static sdb_status join_objects(struct buffer *text, size_t start, size_t middle)
{
    uint8_t *data = text->data;
    size_t cut = 2;

    if (data[start] != '{' || data[middle] != '{')
        return FAIL(SDB_CORRUPT, "a variant has both a shredded and an unshredded value");
    if (middle - start > 2 && text->size - middle > 2) {
        data[middle] = ',';
        cut = 1;
    }
    memmove(data + middle - 1, data + middle - 1 + cut, text->size - (middle - 1 + cut));
    text->size -= cut;
    return SDB_OK;
}

/* Appends nothing if the value is missing. An object may be partly in each of the two fields. */
static sdb_status add_shredded(struct nested_reader *r, const struct parquet_node *node,
                               unsigned repetition)
{
    const size_t start = r->json.out.buffer.size;
    const struct parquet_node *typed = NULL;
    struct value value = value_null();
    unsigned definition = 0;
    size_t middle;

    TRY(take_variant_fields(r, node, repetition, &value, &typed));
    if (typed) {
        TRY(peek_definition(r, typed, repetition, &definition));
        TRY(definition < typed->definition ? pass(r, typed, repetition)
                                           : add_node(r, typed, repetition, true));
    }
    if (value.type == VALUE_NULL) return SDB_OK;
    middle = r->json.out.buffer.size;
    TRY(sdb__parquet_json_variant(&r->json, (sdb_slice){r->metadata.data, r->metadata.size},
                                  (sdb_slice){value.data, value.size}));
    return middle > start ? join_objects(&r->json.out.buffer, start, middle) : SDB_OK;
}

/* ---- rows --------------------------------------------------------------------------------- */

/* `definition` is the level of the row's first entry. */
static sdb_status read_vector(struct nested_reader *r, unsigned definition, struct arena *texts,
                              struct value *out)
{
    const struct parquet_node *list = r->column, *leaf = list->children;
    uint32_t count = 0;

    for (bool has_more = definition >= list->item_definition; has_more;) {
        struct value element = {0};
        struct leaf_cursor *c;
        sdb_status status;

        if (count == EMBEDDING_DIMENSIONS_MAX)
            return FAIL(SDB_INVALID, "a vector has more than %u elements", count);
        TRY(take_value(r, leaf, count ? list->repetition : 0, &element));
        if (element.type != VALUE_NULL) TRY(sdb__parquet_convert(&leaf->type, texts, &element));
        if (element.type == VALUE_NULL)
            return FAIL(SDB_INVALID, "vector element %u is NULL or NaN", count + 1);
        r->numbers[count++] = element.r;
        status = peek(r, leaf->first_leaf, &c);
        if (status < SDB_OK) return status;
        has_more = status == SDB_OK && c->repetitions[c->entry] >= list->repetition;
    }
    return sdb__embedding_write_numbers(r->numbers, count, r->vector.format, texts, out);
}

static sdb_status read_row(struct nested_reader *r, struct arena *texts, struct value *out)
{
    unsigned definition = 0;

    TRY(peek_definition(r, r->column, 0, &definition));
    *out = value_null();
    if (definition < r->column->definition) return pass(r, r->column, 0);
    if (r->numbers) return read_vector(r, definition, texts, out);
    writer_reset(&r->json.out);
    TRY(add_node(r, r->column, 0, false));
    *out = value_text(r->json.out.buffer.data, r->json.out.buffer.size);
    out->subtype = SUBTYPE_JSON;
    return sdb__value_keep(texts, out);
}

sdb_status sdb__parquet_nested_read(struct nested_reader *r, struct arena *texts, struct value *out)
{
    const sdb_status status = read_row(r, texts, out);

    return sdb__parquet_pages_blame(&r->active->pages, status);
}

static sdb_status skip_leaf_row(struct nested_reader *r, uint32_t leaf)
{
    struct leaf_cursor *c;
    sdb_status status;

    TRY(expect(r, leaf, 0, &c));
    do advance(c);
    while ((status = peek(r, leaf, &c)) == SDB_OK && c->repetitions[c->entry]);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__parquet_nested_skip(struct nested_reader *r, uint64_t rows)
{
    sdb_status status = SDB_OK;

    for (uint32_t i = 0; rows && i < r->column->leaf_count; i++)
        for (uint64_t row = 0; row < rows && status == SDB_OK; row++)
            status = skip_leaf_row(r, r->column->first_leaf + i);
    return sdb__parquet_pages_blame(&r->active->pages, status);
}

sdb_status sdb__parquet_nested_open(struct parquet_env *env, struct parquet_source *source,
                                    const struct parquet_file *file, size_t group,
                                    const struct parquet_node *column, struct nested_reader **out)
{
    struct nested_reader *r = sdb__mem_zalloc(&env->allocator, 1,
                                              sizeof *r + column->leaf_count * sizeof *r->cursors);

    *out = r;
    if (!r) return sdb__parquet_blame(column, sdb__parquet_env_explain(env, SDB_NOMEM));
    json_writer_init(&r->json, env);
    r->env = env;
    r->column = column;
    r->geometry.allocator = &env->allocator;
    r->active = r->cursors;
    if (column->is_vector) {
        if (!column->type_hint || !sdb__embedding_find_type(column->type_hint, &r->vector))
            r->vector.format = column->children->type.width == sizeof(double) ? EMBEDDING_FLOAT64
                                                                              : EMBEDDING_FLOAT32;
        r->numbers = sdb__mem_alloc(&env->allocator, EMBEDDING_DIMENSIONS_MAX * sizeof *r->numbers);
        if (!r->numbers)
            return sdb__parquet_blame(column, sdb__parquet_env_explain(env, SDB_NOMEM));
    }
    for (uint32_t i = 0; i < column->leaf_count; i++) {
        struct page_reader *pages = &r->cursors[i].pages;
        const sdb_status status = sdb__parquet_pages_start(pages, env, source, file, group,
                                                           file->leaves[column->first_leaf + i]);

        r->cursors[i].texts.allocator = &env->allocator;
        if (status != SDB_OK) return sdb__parquet_pages_blame(pages, status);
    }
    return SDB_OK;
}

void sdb__parquet_nested_close(struct nested_reader *r)
{
    const sdb_allocator *a = r ? r->json.out.allocator : NULL;

    if (!r) return;
    for (uint32_t i = 0; i < r->column->leaf_count; i++) {
        sdb__parquet_pages_done(&r->cursors[i].pages);
        sdb__arena_done(&r->cursors[i].texts);
    }
    writer_done(&r->json.out);
    sdb__buffer_done(a, &r->metadata);
    sdb__arena_done(&r->json.scratch);
    sdb__arena_done(&r->geometry);
    sdb__mem_free(a, r->numbers);
    sdb__mem_free(a, r);
}
