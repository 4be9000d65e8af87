/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_json_edit.c: the JSON functions that change a document at a path.
 *
 * The document's JSONB is copied once. Each edit replaces a range of the copy and corrects the
 * sizes in the headers of its ancestors. Nothing else is decoded.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/func/json_document.h"

enum { EDIT_REPLACES = 1, EDIT_ADDS = 2, EDIT_SHIFTS = 4 };

struct json_edit {
    const struct call *call;
    struct grown document;
    struct jsonb_place place;
    uint32_t ancestors[DEPTH_JSON + 1];
};

static sdb_status begin_edit(struct json_edit *e, const struct call *call, const struct value *arg)
{
    enum { SLACK = 128 };
    struct jsonb source;

    TRY(sdb__json_document(call, arg, &source));
    e->call = call;
    e->document = (struct grown){sdb__arena_alloc(call->arena, jsonb_size(&source) + SLACK),
                                 jsonb_size(&source), jsonb_size(&source) + SLACK};
    if (!e->document.data) return SDB_NOMEM;
    memcpy(e->document.data, source.from, jsonb_size(&source));
    return SDB_OK;
}

static sdb_status find_place(struct json_edit *e, const struct value *path)
{
    struct jsonb whole;

    if (!jsonb_read_whole(e->document.data, e->document.size, &whole)) return sdb__json_malformed();
    return sdb__jsonb_find(e->call, &whole, path, e->ancestors, &e->place);
}

/* Replaces the range [from, to) of the place's parent. */
static sdb_status splice(struct json_edit *e, const uint8_t *from, const uint8_t *to,
                         const struct grown *bytes)
{
    struct grown *document = &e->document;
    size_t at = (size_t)(from - document->data), removed = (size_t)(to - from);
    const size_t old_size = document->size;

    TRY(sdb__jsonb_replace(e->call, document, at, removed, bytes->data, bytes->size));
    for (unsigned i = e->place.depth; i-- && document->size != old_size;) {
        uint8_t header[JSONB_HEADER_MAX];
        struct jsonb old;

        at = e->ancestors[i];
        assert(old_size <= document->capacity);
        if (!jsonb_read(document->data + at, document->data + old_size, &old))
            return sdb__json_malformed();
        TRY(sdb__jsonb_replace(
            e->call, document, at, (size_t)(old.body - old.from), header,
            jsonb_put_header(header, old.kind, jsonb_body_size(&old) + document->size - old_size)));
        if (MUTANT(json_edit_resizes_only_the_parent)) break;
    }
    return SDB_OK;
}

static sdb_status append_key(const struct call *call, struct grown *g, const struct json_step *step)
{
    struct jsonb key;

    if (!step->name) return SDB_OK;
    if (!step->string.from) return sdb__jsonb_append_string(call, g, step->name, step->size);
    TRY(sdb__jsonb_of_text(call, value_text(step->string.from, step->size + 2), &key));
    return sdb__jsonb_append(call, g, &key);
}

/*
 * Appends the member that the first step names: the value, within what the other steps create.
 * SDB_END: one of those is an index that a new array does not have.
 */
static sdb_status append_new_member(const struct call *call, struct grown *g, const char *at,
                                    const char *end, const struct value *value, int depth)
{
    struct json_step step;
    size_t from;

    (void)sdb__json_step(&at, end, &step);
    if (depth && !step.name && step.number && step.number != INT64_MAX) return SDB_END;
    TRY(append_key(call, g, &step));
    if (at == end) return sdb__jsonb_append_value(call, g, value);
    if (depth > DEPTH_JSON)
        return FAIL(SDB_LIMIT, "JSON path too deep; the limit is %d steps", DEPTH_JSON);
    TRY(stack_check_level((int)depth));
    from = g->size;
    TRY(append_new_member(call, g, at, end, value, depth + 1));
    return sdb__jsonb_wrap(call, g, from, *at == '.' ? JSONB_OBJECT : JSONB_ARRAY);
}

/* SDB_END: nothing changes. */
static sdb_status edit_path(struct json_edit *e, const struct value *path,
                            const struct value *value, unsigned mode)
{
    const struct jsonb_place *place = &e->place;
    const sdb_status status = find_place(e, path);
    const bool is_found = status == SDB_OK;
    struct grown bytes = {0};

    if (status < SDB_OK) return status;
    if (is_found ? !(mode & EDIT_REPLACES) && !(mode & EDIT_SHIFTS && place->depth)
                 : !(mode & EDIT_ADDS) || !place->can_add)
        return SDB_END;
    if (mode & EDIT_SHIFTS &&
        (is_found ? place->parent.kind != JSONB_ARRAY : place->end[-1] != ']'))
        return FAIL(SDB_INVALID, "not an array element; json_array_insert() requires a path that "
                                 "ends in an array index");
    if (!is_found) {
        TRY(append_new_member(e->call, &bytes, place->rest, place->end, value, 0));
        return splice(e, place->parent.end, place->parent.end, &bytes);
    }
    TRY(sdb__jsonb_append_value(e->call, &bytes, value));
    return splice(e, place->value.from, mode & EDIT_SHIFTS ? place->value.from : place->value.end,
                  &bytes);
}

static sdb_status edit_paths(JSON_ARGS, bool is_binary, unsigned mode)
{
    struct json_edit e;

    TRY(begin_edit(&e, call, args[0]));
    if (count % 2 == 0)
        return FAIL(SDB_INVALID, "json_%s() needs an odd number of arguments",
                    strchr(call->function->name, '_') + 1);
    for (unsigned i = 1; i < count; i += 2)
        TRY(json_result(edit_path(&e, args[i], args[i + 1], mode)));
    return sdb__json_edited(call, &e.document, is_binary, out);
}

static sdb_status set(JSON_ARGS, bool is_binary)
{
    return edit_paths(call, args, count, out, is_binary, EDIT_REPLACES | EDIT_ADDS);
}
JSON_FORMS(set)

static sdb_status insert(JSON_ARGS, bool is_binary)
{
    return edit_paths(call, args, count, out, is_binary, EDIT_ADDS);
}
JSON_FORMS(insert)

static sdb_status replace(JSON_ARGS, bool is_binary)
{
    return edit_paths(call, args, count, out, is_binary, EDIT_REPLACES);
}
JSON_FORMS(replace)

static sdb_status array_insert(JSON_ARGS, bool is_binary)
{
    return edit_paths(call, args, count, out, is_binary, EDIT_ADDS | EDIT_SHIFTS);
}
JSON_FORMS(array_insert)

static sdb_status remove_paths(JSON_ARGS, bool is_binary)
{
    struct json_edit e;

    TRY(begin_edit(&e, call, args[0]));
    for (unsigned i = 1; i < count; i++) {
        const sdb_status status = find_place(&e, args[i]);

        if (status < SDB_OK || args[i]->type == VALUE_NULL) return status;
        if (status == SDB_END) continue;
        if (!e.place.depth) return SDB_END; /* all of it */
        TRY(splice(&e, e.place.member, e.place.value.end, &(struct grown){0}));
    }
    return sdb__json_edited(call, &e.document, is_binary, out);
}
JSON_FORMS(remove_paths)

static sdb_status patch(JSON_ARGS, bool is_binary)
{
    struct grown result = {0};
    struct jsonb target, changes;

    (void)count;
    TRY(sdb__json_document(call, args[0], &target));
    TRY(sdb__json_own_document(call, args[1], &changes));
    TRY(sdb__jsonb_patch(call, &result, &target, &changes));
    return sdb__json_edited(call, &result, is_binary, out);
}
JSON_FORMS(patch)

const struct function sdb__functions_json_edit[] = {
    {.name = "json_array_insert", 1, ARGS_MOST, PURE, text_array_insert},
    {.name = "json_insert", 1, ARGS_MOST, PURE, text_insert},
    {.name = "json_patch", 2, 2, PURE, text_patch},
    {.name = "json_remove", 1, ARGS_MOST, PURE, text_remove_paths},
    {.name = "json_replace", 1, ARGS_MOST, PURE, text_replace},
    {.name = "json_set", 1, ARGS_MOST, PURE, text_set},
    {.name = "jsonb_array_insert", 1, ARGS_MOST, PURE, binary_array_insert},
    {.name = "jsonb_insert", 1, ARGS_MOST, PURE, binary_insert},
    {.name = "jsonb_patch", 2, 2, PURE, binary_patch},
    {.name = "jsonb_remove", 1, ARGS_MOST, PURE, binary_remove_paths},
    {.name = "jsonb_replace", 1, ARGS_MOST, PURE, binary_replace},
    {.name = "jsonb_set", 1, ARGS_MOST, PURE, binary_set},
    {.name = NULL},
};
