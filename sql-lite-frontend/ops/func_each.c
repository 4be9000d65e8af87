/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_each.c: json_each, json_tree and their jsonb forms: a row for each value of a document.
 *
 * `id` numbers values and the names of members in the order of the text, from 0 for the document.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/text/json.h"
#include "sql-lite-frontend/func/jsonb.h"
#include "sql-lite-frontend/ops/rowsource.h"

struct listing {
    struct call call;
    struct rowset *rows;
    bool deep, binary;
    int64_t next; /* id */
};

/* What is said of a value beside itself. */
struct place {
    struct value key, path, full; /* full: path and key */
    int64_t parent;               /* -1: nothing */
};

/* How many ids a value takes. */
static int64_t count_ids(struct json piece)
{
    struct json_steps steps = {.of = piece};
    int64_t count = 1;

    if (*piece.from != '{' && *piece.from != '[') return count;
    while (sdb__json_next(&steps)) count += count_ids(steps.value) + (*piece.from == '{');
    return count;
}

/* The id of a value within another. */
static int64_t id_of(struct json document, const uint8_t *wanted)
{
    struct json_steps steps = {.of = document};
    int64_t id = 1;

    if (document.from == wanted) return 0;
    while (sdb__json_next(&steps)) {
        id += *document.from == '{';
        if (wanted < steps.value.to) return id + id_of(steps.value, wanted);
        id += count_ids(steps.value);
    }
    return id;
}

static bool is_plain_name(struct json key)
{
    for (const uint8_t *at = key.from + 1; at < key.to - 1; at++) {
        bool letter = (*at | 0x20) >= 'a' && (*at | 0x20) <= 'z';

        if (!letter && (at == key.from + 1 || *at < '0' || *at > '9')) return false;
    }
    return key.to - key.from > 2;
}

/* path.name, path."a name" or path[number] */
static sdb_status full_path(struct listing *l, const struct value *path, const struct json *key,
                            int64_t number, struct value *out)
{
    struct grown g = {0};
    char room[32];
    bool plain;

    TRY(sdb__grown_add(&l->call, &g, path->data, path->size));
    if (key) {
        plain = is_plain_name(*key);
        TRY(sdb__grown_add(&l->call, &g, ".", 1));
        TRY(sdb__grown_add(&l->call, &g, key->from + plain,
                           (size_t)(key->to - key->from) - 2 * (size_t)plain));
    } else {
        TRY(sdb__grown_add(&l->call, &g, room,
                           (size_t)snprintf(room, sizeof room, "[%" PRId64 "]", number)));
    }
    *out = value_text(g.data, g.size);
    return SDB_OK;
}

static sdb_status list_members(struct listing *l, struct json piece, const struct value *path,
                               int64_t parent);

/* Adds a value's row; then, if it was asked for, all that stands in it. */
static sdb_status list_one(struct listing *l, struct json piece, const struct place *place)
{
    bool nested = *piece.from == '{' || *piece.from == '[';
    int64_t id = l->next;
    struct value value = value_null();
    const char *type = sdb__json_type(piece);

    TRY(nested && l->binary ? sdb__jsonb_write(&l->call, piece, &value)
                            : sdb__json_value(&l->call, piece, &value));
    TRY(sdb__rowset_copy(l->rows, l->call.run, (const struct value[]){
        place->key, value, value_text(type, strlen(type)), nested ? value_null() : value,
        value_int(id), place->parent < 0 ? value_null() : value_int(place->parent), place->full,
        place->path, value_int((int64_t)l->rows->count)}));
    if (!l->deep || !nested) {
        l->next += count_ids(piece);
        return SDB_OK;
    }
    l->next++;
    return list_members(l, piece, &place->full, id);
}

static sdb_status list_members(struct listing *l, struct json piece, const struct value *path,
                               int64_t parent)
{
    struct json_steps steps = {.of = piece};
    bool object = *piece.from == '{';

    for (int64_t number = 0; sdb__json_next(&steps); number++) {
        struct place place = {.path = *path, .parent = parent, .key = value_int(number)};

        if (object) TRY(sdb__json_value(&l->call, steps.key, &place.key));
        TRY(full_path(l, path, object ? &steps.key : NULL, number, &place.full));
        l->next += object;
        TRY(list_one(l, steps.value, &place));
    }
    return SDB_OK;
}

/* The key of a value within another; nothing for that one itself. */
static sdb_status key_of(struct listing *l, struct json within, const uint8_t *wanted,
                         struct value *out)
{
    struct json_steps steps = {.of = within};

    for (int64_t number = 0; within.from != wanted && sdb__json_next(&steps); number++) {
        if (wanted >= steps.value.to) continue;
        if (wanted != steps.value.from) return key_of(l, steps.value, wanted, out);
        *out = value_int(number);
        return *within.from == '{' ? sdb__json_value(&l->call, steps.key, out) : SDB_OK;
    }
    return SDB_OK;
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

static sdb_status list_all(struct listing *l, const struct value *const *args, unsigned count)
{
    struct place place = {.key = value_null(), .path = value_text("$", 1), .parent = -1};
    struct value text;
    const struct value *const own[] = {&text, count > 1 ? args[1] : NULL};
    struct json document, piece;
    sdb_status status;

    status = sdb__json_argument(&l->call, args, 1, &document);
    piece = document;
    if (status == SDB_OK && count > 1) { /* in the same text, or places could not be compared */
        text = value_text(document.from, (size_t)(document.to - document.from));
        status = sdb__json_argument(&l->call, own, count, &piece);
    }
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (count > 1) TRY(sdb__value_to_text(l->call.arena, args[1], &place.path));
    place.full = place.path;
    if (l->deep) {
        place.path.size = size_above(&place.full);
        TRY(key_of(l, document, piece.from, &place.key));
    }
    l->next = id_of(document, piece.from);
    if (l->deep || (*piece.from != '{' && *piece.from != '[')) return list_one(l, piece, &place);
    l->next++;
    return list_members(l, piece, &place.path, -1);
}

sdb_status sdb__json_each(struct run *run, struct rowset *rows, const struct value *const *args,
                          unsigned count, int flags)
{
    struct arena arena = {.allocator = run->allocator};
    struct listing l = {{run, &arena, 0, NULL}, rows, flags & JSON_EACH_DEEP,
                        flags & JSON_EACH_BINARY, 0};
    sdb_status status = list_all(&l, args, count);

    sdb__arena_done(&arena);
    return status;
}
