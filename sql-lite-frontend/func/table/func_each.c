/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_each.c: json_each, json_tree and their jsonb forms: a row for each value of a document.
 *
 * `id` numbers values and the names of members in the order of the text, from 0 for the document.
 */
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/func/json_document.h"
#include "sql-lite-frontend/func/table/rowsource.h"

enum { KEY, VALUE, TYPE, ATOM, ID, PARENT, FULL_KEY, PATH }; /* columns */

struct listing {
    struct call call;
    struct rowset *rows;
    bool deep, binary;
    unsigned unused; /* a bit for each column that need not be computed */
    int64_t next;    /* id */
    unsigned depth;
};

static bool is_used(const struct listing *l, unsigned column)
{
    return !(l->unused >> column & 1);
}

/* What is said of a value beside itself. */
struct place {
    struct value key, path, full; /* full: path and key */
    int64_t parent;               /* -1: nothing */
};

/* Advances the next id past a value. */
static sdb_status skip_ids(struct listing *l, const struct jsonb *e, int depth)
{
    struct jsonb_members members = jsonb_members_of(e);
    sdb_status status;

    l->next++;
    if (!jsonb_is_nested(e)) return SDB_OK;
    if (depth >= DEPTH_JSON) return sdb__json_malformed();
    TRY(stack_check_level(depth));
    while ((status = jsonb_next(&members)) == SDB_OK) {
        l->next += members.is_object;
        TRY(skip_ids(l, &members.value, depth + 1));
    }
    return json_result(status);
}

/* Advances the next id to a value that a path has found in `e`, and sets its key. */
static sdb_status descend(struct listing *l, struct jsonb e, const uint8_t *wanted,
                          struct value *out_key)
{
    while (e.from != wanted) {
        struct jsonb_members members = jsonb_members_of(&e);

        l->next++;
        for (*out_key = value_int(0);; out_key->i++) {
            TRY(jsonb_next(&members));
            l->next += members.is_object;
            if (wanted < members.value.end) break;
            TRY(skip_ids(l, &members.value, 0));
        }
        if (members.is_object) TRY(sdb__jsonb_value(&l->call, &members.key, out_key));
        e = members.value;
    }
    return SDB_OK;
}

static bool is_plain_name(const struct jsonb *key)
{
    for (const uint8_t *at = key->body; at < key->end; at++) {
        bool letter = (*at | 0x20) >= 'a' && (*at | 0x20) <= 'z';

        if (!letter && (at == key->body || *at < '0' || *at > '9')) return false;
    }
    return key->body < key->end;
}

/* Sets place->full to path.name, path."a name" or path[number]. */
static sdb_status full_path(struct listing *l, const struct jsonb *key, struct place *place)
{
    struct grown g = {0};
    struct value number;

    TRY(sdb__grown_add(&l->call, &g, place->path.data, place->path.size));
    TRY(sdb__grown_add(&l->call, &g, key ? "." : "[", 1));
    if (key) {
        TRY(is_plain_name(key) ? sdb__grown_add(&l->call, &g, key->body, jsonb_body_size(key))
                               : sdb__jsonb_render(&l->call, key, 0, &g));
    } else {
        TRY(sdb__value_to_text(l->call.arena, &place->key, &number));
        TRY(sdb__grown_add(&l->call, &g, number.data, number.size));
        TRY(sdb__grown_add(&l->call, &g, "]", 1));
    }
    place->full = value_text(g.data, g.size);
    return SDB_OK;
}

static sdb_status list_members(struct listing *l, const struct jsonb *e, const struct value *path,
                               int64_t parent);

/* Adds a value's row; then, if it was asked for, all that stands in it. */
static sdb_status list_one(struct listing *l, const struct jsonb *e, const struct place *place)
{
    const bool nested = jsonb_is_nested(e);
    const int64_t id = l->next;
    struct grown blob = {0};
    struct value value = value_null(), type = value_null();

    /* Both conversions, and the parser of text, limit the depth, and so this recursion. */
    if (is_used(l, VALUE) || (is_used(l, ATOM) && !nested))
        TRY(nested && l->binary ? sdb__jsonb_append(&l->call, &blob, e)
                                : sdb__jsonb_value(&l->call, e, &value));
    if (blob.size) value = value_blob(blob.data, blob.size);
    if (is_used(l, TYPE)) TRY(sdb__jsonb_type(&l->call, e, &type));
    TRY(sdb__rowset_copy(l->rows, l->call.run, (const struct value[]){
        place->key, value, type, nested || !is_used(l, ATOM) ? value_null() : value,
        value_int(id), place->parent < 0 ? value_null() : value_int(place->parent), place->full,
        is_used(l, PATH) ? place->path : value_null(), value_int((int64_t)l->rows->count)}));
    if (!l->deep || !nested)
        return is_used(l, ID) || is_used(l, PARENT) ? skip_ids(l, e, 0) : SDB_OK;
    l->next++;
    if (l->depth >= STACK_UNCHECKED_LEVELS && !sdb__stack_has(STACK_FOR_STORAGE))
        return sdb__stack_fail(); /* the rows may spill */
    l->depth++;
    TRY(list_members(l, e, &place->full, id));
    l->depth--;
    return SDB_OK;
}

static sdb_status list_members(struct listing *l, const struct jsonb *e, const struct value *path,
                               int64_t parent)
{
    const bool needs_path = is_used(l, FULL_KEY) || (l->deep && is_used(l, PATH));
    struct jsonb_members members = jsonb_members_of(e);
    sdb_status status;

    for (int64_t number = 0; (status = jsonb_next(&members)) == SDB_OK; number++) {
        struct place place = {value_int(number), *path, value_null(), parent};

        if (members.is_object && is_used(l, KEY))
            TRY(sdb__jsonb_string(&l->call, &members.key, &place.key));
        if (needs_path) TRY(full_path(l, members.is_object ? &members.key : NULL, &place));
        l->next += members.is_object;
        TRY(list_one(l, &members.value, &place));
    }
    return json_result(status);
}

/* The size of a path without its last step. */
static uint32_t size_above(const struct value *path)
{
    uint32_t size = path->size;
    bool quoted = false;

    for (uint32_t i = 1; i < path->size; i++) {
        uint8_t c = path->data[i];

        if (quoted && c == '\\')
            i++;
        else if (c == '"')
            quoted = !quoted && path->data[i - 1] == '.';
        else if (!quoted && (c == '.' || c == '['))
            size = i;
    }
    return size;
}

/* SDB_END: there is no such value. */
static sdb_status list_all(struct listing *l, const struct value *const *args, unsigned count)
{
    struct place place = {.key = value_null(), .path = value_text("$", 1), .parent = -1};
    struct jsonb_place found;
    struct jsonb document;

    TRY(sdb__json_document(&l->call, args[0], &document));
    if (count > 1) TRY(sdb__value_to_text(l->call.arena, args[1], &place.path));
    TRY(sdb__jsonb_find(&l->call, &document, &place.path, NULL, &found));
    TRY(descend(l, document, found.value.from, &place.key));
    place.full = place.path;
    if (l->deep)
        place.path.size = size_above(&place.full);
    else
        place.key = value_null();
    if (l->deep || !jsonb_is_nested(&found.value)) return list_one(l, &found.value, &place);
    l->next++;
    return list_members(l, &found.value, &place.path, -1);
}

sdb_status sdb__json_each(struct run *run, struct rowset *rows, const struct value *const *args,
                          unsigned count, int flags)
{
    struct arena arena = {.allocator = run->allocator};
    struct listing l = {{run, &arena, 0, NULL}, rows, flags & JSON_EACH_DEEP,
                        flags & JSON_EACH_BINARY, (unsigned)flags >> JSON_EACH_UNUSED_SHIFT, 0, 0};
    sdb_status status;

    /* Nothing has validated a blob yet. Reading its keys and values does. */
    if (args[0]->type == VALUE_BLOB) l.unused &= ~(1U << KEY | 1U << VALUE);
    status = json_result(list_all(&l, args, count));
    sdb__arena_done(&arena);
    return status;
}
