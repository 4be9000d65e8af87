/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_json.c: the kernel of the JSON functions that read one constant path.
 *
 * The calls of a query on one column share an index. The first call that needs a document scans it
 * for the paths of all (json_paths.h), and the others read the positions that it has left. Results
 * point into the text, unless they have escapes or blanks.
 *
 * Anything but RFC 8259 text, such as JSON5, JSONB or a malformed document, is given to the
 * function itself. So its results and errors are those of the row executor.
 */
#include "engine/text/json_paths.h"
#include "engine/text/json_walk.h"
#include "sql-lite-frontend/batch/vector_calls.h"
#include "sql-lite-frontend/func/analytics/standard_functions.h"
#include "sql-lite-frontend/func/json_document.h"

enum { JSON_SCAN_WORK = 30, JSON_RESULT_WORK = 3 }; /* for each row, relative to other kernels */

enum json_result {
    AS_VALUE,       /* an SQL value; an array or object is JSON text */
    AS_PLAIN_VALUE, /* the same without the JSON subtype */
    AS_JSON,
    AS_TEXT, /* JSON text, but a string has no quotes, and null is NULL */
    AS_TYPE,
    AS_LENGTH,
    AS_VALIDITY
};

struct path_function {
    const char *name;
    enum json_result result;
    unsigned args_min, args_max; /* the second argument is the path */
    bool is_arrow;               /* which may also be a key or an index */
};

static const struct path_function path_functions[] = {
    {"->", AS_JSON, 2, 2, true},
    {"->>", AS_PLAIN_VALUE, 2, 2, true},
    {"json_array_length", AS_LENGTH, 1, 2, false},
    {"json_extract", AS_VALUE, 2, 2, false},
    {"json_extract_string", AS_TEXT, 2, 2, true},
    {"json_type", AS_TYPE, 1, 2, false},
    {"json_valid", AS_VALIDITY, 1, 1, false}};

/* The text that was last scanned at a position. Its address identifies it within a batch. */
struct scanned_document {
    const uint8_t *text;
    uint64_t batch_number;
    uint32_t size;
    bool is_strict, has_blanks;
};

struct json_index {
    struct json_paths paths;
    struct json_span *spans; /* by position, and then by path */
    struct scanned_document documents[VECTOR_ROWS];
};

/* A worker's state for one call. */
struct json_lookup {
    struct json_index *index; /* NULL: the trie does not take its path */
    unsigned number;          /* of its path */
    enum json_result result;
};

/* ---- preparation -------------------------------------------------------------------------- */

static const struct path_function *path_function_of(const struct node *node)
{
    const struct function *f = node_function(node);

    if (!f || !node->arg_count || node->varying != 0) return NULL;
    for (size_t i = 0; i < sizeof path_functions / sizeof *path_functions; i++) {
        const struct path_function *each = &path_functions[i];

        if (strcmp(each->name, f->name) == 0 && node->arg_count >= each->args_min &&
            node->arg_count <= each->args_max &&
            sdb__function_is_standard(f) == (each->result == AS_TEXT))
            return each;
    }
    return NULL;
}

static sdb_status add_lookup(struct worker *w, const struct node *node, struct json_index *index)
{
    const struct path_function *function = path_function_of(node);
    const struct call call = {w->eval.run, &w->arena, 0, node_function(node)};
    struct json_lookup *lookup = sdb__arena_alloc(&w->arena, sizeof *lookup);
    struct value path = node->arg_count > 1 ? node->args[1]->value : value_text("$", 1);
    sdb_status status = node->error ? SDB_END : SDB_OK;

    assert(function);
    if (!lookup) return SDB_NOMEM;
    TRY(need_state(w, node));
    *lookup = (struct json_lookup){.result = function->result};
    if (status == SDB_OK && function->is_arrow)
        status = sdb__json_arrow_path(&call, &node->args[1]->value, &path);
    if (status == SDB_OK && path.type == VALUE_TEXT) {
        path = text_to_nul(path);
        status = sdb__json_paths_add(&index->paths, &w->arena, (const char *)path.data, path.size,
                                     &lookup->number);
        if (status == SDB_OK) lookup->index = index;
    }
    w->states[node->id]->json = lookup;
    return status == SDB_NOMEM ? status : SDB_OK; /* the function itself reports a bad path */
}

/* Creates the index of a call, and of all other calls on its column. */
static sdb_status create_json_index(struct worker *w, const struct node *node)
{
    const struct slot *column = node->args[0]->slot;
    struct json_index *index = sdb__arena_alloc(&w->arena, sizeof *index);

    if (!index) return SDB_NOMEM;
    memset(index, 0, sizeof *index);
    for (const struct node *each = w->execution->query->nodes; each; each = each->next)
        if (each == node ||
            (column && each->kernel == node->kernel && each->args[0]->slot == column))
            TRY(add_lookup(w, each, index));
    index->spans = sdb__arena_alloc(&w->arena, (size_t)VECTOR_ROWS * sizeof *index->spans *
                                                   (index->paths.last_number + 1));
    return index->spans ? SDB_OK : SDB_NOMEM;
}

/* ---- results ------------------------------------------------------------------------------ */

static sdb_status read_json_string(struct arena *arena, struct json string, struct value *out)
{
    const size_t size = (size_t)(string.to - string.from) - 2;
    uint8_t *text;

    *out = value_text(string.from + 1, size);
    if (!memchr(string.from + 1, '\\', size)) return SDB_OK;
    text = sdb__arena_alloc(arena, size);
    if (!text) return SDB_NOMEM;
    *out = value_text(text, sdb__json_unescape(string, text));
    return SDB_OK;
}

static sdb_status read_json_text(struct arena *arena, struct json value, bool has_blanks,
                                 struct value *out)
{
    uint8_t *text;

    *out = value_text(value.from, (size_t)(value.to - value.from));
    if (!has_blanks || !json_opens_items(*value.from)) return SDB_OK;
    text = sdb__arena_alloc(arena, out->size);
    if (!text) return SDB_NOMEM;
    *out = value_text(text, sdb__json_minify(value, text));
    return SDB_OK;
}

static const char *json_type_name(struct json value)
{
    switch (*value.from) {
    case '"': return "text";
    case '[': return "array";
    case '{': return "object";
    case 't': return "true";
    case 'f': return "false";
    case 'n': return "null";
    default: break;
    }
    for (const uint8_t *at = value.from; at < value.to; at++)
        if (*at == '.' || *at > '9') return "real";
    return "integer";
}

static int64_t count_json_elements(struct json value)
{
    struct json_steps steps = {.of = value};
    int64_t count = 0;

    while (*value.from == '[' && sdb__json_next(&steps)) count++;
    return count;
}

static sdb_status read_json_result(struct arena *arena, enum json_result result, struct json value,
                                   bool has_blanks, struct value *out)
{
    const uint8_t first = *value.from;

    if (result == AS_TYPE) {
        const char *name = json_type_name(value);

        *out = value_text(name, strlen(name));
    } else if (result == AS_LENGTH || result == AS_VALIDITY) {
        *out = value_int(result == AS_LENGTH ? count_json_elements(value) : 1);
    } else if (first == '"' && result != AS_JSON) {
        return read_json_string(arena, value, out);
    } else if (first == 'n' && result != AS_JSON) {
        *out = value_null();
    } else if (json_opens_items(first) || result == AS_JSON || result == AS_TEXT) {
        TRY(read_json_text(arena, value, has_blanks, out));
        if (result == AS_JSON || result == AS_VALUE) out->subtype = SUBTYPE_JSON;
    } else if (first == 't' || first == 'f') {
        *out = value_int(first == 't');
    } else {
        (void)sdb__numeral_read(value.from, (size_t)(value.to - value.from), out);
    }
    return SDB_OK;
}

/* SDB_END: the function has rejected the document, which the row executor's loop must report. */
static sdb_status call_json_function(struct worker *w, const struct node *node,
                                     const struct value *document, struct value *out)
{
    const sdb_status status = sdb__vector_call_on_row(w, node, document, out);

    if (status != SDB_OK) return status_rejects_value(status) ? SDB_END : status;
    w->work += JSON_SCAN_WORK;
    return value_is_bytes(out) && out->size > w->eval.run->limits[SDB_LIMIT_VALUE_BYTES] ? SDB_END
                                                                                         : SDB_OK;
}

static sdb_status json_path_kernel(KERNEL_PARAMS)
{
    const uint32_t size_max = w->eval.run->limits[SDB_LIMIT_VALUE_BYTES];
    const bool is_column = node->args[0]->kind == NODE_COLUMN; /* other text may be overwritten */
    struct node_state *state = w->states[node->id];
    struct json_lookup lookup;

    if (!vector_is_tagged(&state->args[0])) return SDB_END;
    if (!state->json) TRY(create_json_index(w, node));
    assert(state->json);
    lookup = *state->json;
    if (!lookup.index) return SDB_END;
    if (!lookup.index->spans) return SDB_NOMEM; /* as an earlier call has reported */
    for (unsigned i = 0; i < s.count; i++) {
        const size_t row = s.rows[i];
        const struct value *text = vector_tagged_at(&state->args[0], s.rows[i]);
        struct json_span *spans = lookup.index->spans + row * (lookup.index->paths.last_number + 1);
        struct scanned_document *d = &lookup.index->documents[row];
        struct value *result = &state->buffer.values[row];

        if (text->type != VALUE_TEXT || text->size > size_max / 2) {
            TRY(call_json_function(w, node, text, result));
            continue;
        }
        if (!is_column || d->batch_number != w->batch_number || d->text != text->data ||
            d->size != text->size) {
            *d = (struct scanned_document){text->data, w->batch_number, text->size, false, false};
            d->is_strict =
                sdb__json_paths_find(&lookup.index->paths, d->text, d->size, spans, &d->has_blanks);
            w->work += JSON_SCAN_WORK;
        }
        if (!d->is_strict) {
            TRY(call_json_function(w, node, text, result));
        } else if (spans[lookup.number].size) {
            const uint8_t *from = d->text + spans[lookup.number].offset;

            TRY(read_json_result(&w->eval.texts, lookup.result,
                                 (struct json){from, from + spans[lookup.number].size},
                                 d->has_blanks, result));
        } else {
            *result = value_null();
        }
    }
    w->work += (uint64_t)s.count * JSON_RESULT_WORK;
    sdb__vector_from_values(state->buffer.values, s, &state->buffer, out);
    return SDB_OK;
}

call_kernel sdb__json_kernel_of(const struct node *node)
{
    return path_function_of(node) ? json_path_kernel : NULL;
}
