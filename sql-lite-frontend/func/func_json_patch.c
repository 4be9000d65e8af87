/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_json_patch.c: JSON merge patch (RFC 7396).
 *
 * The RFC leaves repeated keys open. As in SQLite, the members of a patch apply in order, each to
 * the first member of the target with its key. A member collects the objects that are merged into
 * it and is written once, so nested values are not copied at each level.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"

struct merge_step {
    struct merge_step *next;
    struct json object;
};

/* A member of the result: `value`, with each of `steps` merged into it. */
struct member {
    struct member *next;
    struct json key, value; /* value.from NULL: the patch adds the member */
    struct merge_step *steps, *last_step;
};

static sdb_status add_member(const struct call *call, struct member **at, struct json key,
                             struct json value)
{
    *at = sdb__arena_alloc(call->arena, sizeof **at);
    if (!*at) return SDB_NOMEM;
    **at = (struct member){.key = key, .value = value};
    return SDB_OK;
}

static sdb_status change_member(const struct call *call, struct member *member, struct json with)
{
    struct merge_step *step;

    if (*with.from != '{') {
        member->value = with;
        member->steps = NULL;
        return SDB_OK;
    }
    step = sdb__arena_alloc(call->arena, sizeof *step);
    if (!step) return SDB_NOMEM;
    *step = (struct merge_step){.object = with};
    *(member->steps ? &member->last_step->next : &member->steps) = step;
    member->last_step = step;
    return SDB_OK;
}

static sdb_status merge_object(const struct call *call, struct member **members, struct json object)
{
    struct json_steps patch = {.of = object};

    while (sdb__json_next(&patch)) {
        struct member **at = members;

        while (*at && !sdb__json_same_string((*at)->key, patch.key)) at = &(*at)->next;
        if (*patch.value.from == 'n') {
            if (*at) *at = (*at)->next;
            continue;
        }
        if (!*at) TRY(add_member(call, at, patch.key, (struct json){0}));
        TRY(change_member(call, *at, patch.value));
    }
    return SDB_OK;
}

/* Recurses as deep as the patch is nested: at most DEPTH_JSON. */
static sdb_status append_patched(const struct call *call, struct grown *g,
                                 const struct member *whole)
{
    struct json_steps target = {.of = whole->value};
    struct member *members = NULL, **end = &members;

    if (!whole->steps) return sdb__json_append(call, g, whole->value);
    while (target.of.from && *target.of.from == '{' && sdb__json_next(&target)) {
        TRY(add_member(call, end, target.key, target.value));
        end = &(*end)->next;
    }
    for (const struct merge_step *s = whole->steps; s; s = s->next)
        TRY(merge_object(call, &members, s->object));
    TRY(sdb__grown_add(call, g, "{", 1));
    for (const struct member *m = members; m; m = m->next) {
        if (m != members) TRY(sdb__grown_add(call, g, ",", 1));
        TRY(sdb__json_append(call, g, m->key));
        TRY(sdb__grown_add(call, g, ":", 1));
        TRY(append_patched(call, g, m));
    }
    return sdb__grown_add(call, g, "}", 1);
}

sdb_status sdb__json_patch(const struct call *call, struct grown *g, struct json target,
                           struct json with)
{
    struct member whole = {.value = target};

    TRY(change_member(call, &whole, with));
    return append_patched(call, g, &whole);
}
