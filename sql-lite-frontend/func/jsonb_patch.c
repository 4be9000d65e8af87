/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jsonb_patch.c: JSON merge patch (RFC 7396).
 *
 * The RFC leaves repeated keys open. As in SQLite, the members of a patch apply in order, each to
 * the first member of the target with its key. A member collects the objects that are merged into
 * it and is written once, so nested values are not copied at each level.
 */
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/expr/run_meter.h"
#include "sql-lite-frontend/func/jsonb.h"

struct merge_step {
    struct merge_step *next;
    struct jsonb object;
};

/* A member of the result: `value`, with each of `steps` merged into it. */
struct member {
    struct member *next;
    struct jsonb key, value; /* the value is zeroed, a null, if the patch adds the member */
    struct value name;       /* the characters of the key */
    struct merge_step *steps, *last_step;
};

static sdb_status add_member(const struct call *call, struct member **at, struct member member)
{
    *at = sdb__arena_alloc(call->arena, sizeof **at);
    if (!*at) return SDB_NOMEM;
    **at = member;
    return SDB_OK;
}

static sdb_status change_member(const struct call *call, struct member *member,
                                const struct jsonb *with)
{
    struct merge_step *step;

    if (with->kind != JSONB_OBJECT) {
        member->value = *with;
        member->steps = NULL;
        return SDB_OK;
    }
    step = sdb__arena_alloc(call->arena, sizeof *step);
    if (!step) return SDB_NOMEM;
    *step = (struct merge_step){.object = *with};
    *(member->steps ? &member->last_step->next : &member->steps) = step;
    member->last_step = step;
    return SDB_OK;
}

static bool has_name(const struct member *member, const struct value *name)
{
    return member->name.size == name->size &&
           memcmp(member->name.data, name->data, name->size) == 0;
}

static sdb_status merge_object(const struct call *call, struct work_meter *meter,
                               struct member **members, const struct jsonb *object)
{
    struct jsonb_members patch = jsonb_members_of(object);
    sdb_status status;

    while ((status = jsonb_next(&patch)) == SDB_OK) {
        struct member **at = members;
        struct value name;

        TRY(sdb__jsonb_string(call, &patch.key, &name));
        for (; *at && !has_name(*at, &name); at = &(*at)->next)
            TRY(work_spend(meter, 1 + (size_t)name.size));
        if (patch.value.kind == JSONB_NULL) {
            if (*at) *at = (*at)->next;
            continue;
        }
        if (!*at) TRY(add_member(call, at, (struct member){.key = patch.key, .name = name}));
        TRY(change_member(call, *at, &patch.value));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status list_target(const struct call *call, const struct jsonb *object,
                              struct member **end)
{
    struct jsonb_members target = jsonb_members_of(object);
    sdb_status status;

    for (; (status = jsonb_next(&target)) == SDB_OK; end = &(*end)->next) {
        TRY(add_member(call, end, (struct member){.key = target.key, .value = target.value}));
        TRY(sdb__jsonb_string(call, &target.key, &(*end)->name));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status append_verbatim(const struct call *call, struct grown *g, const struct jsonb *e)
{
    return sdb__jsonb_replace(call, g, g->size, 0, e->from, jsonb_size(e));
}

static sdb_status append_patched(const struct call *call, struct work_meter *meter, struct grown *g,
                                 const struct member *whole, int depth)
{
    const size_t from = g->size;
    struct member *members = NULL;

    if (!whole->steps) return append_verbatim(call, g, &whole->value);
    if (depth >= DEPTH_JSON) return sdb__json_malformed();
    TRY(stack_check_level(depth));
    if (whole->value.kind == JSONB_OBJECT) TRY(list_target(call, &whole->value, &members));
    for (const struct merge_step *s = whole->steps; s; s = s->next)
        TRY(merge_object(call, meter, &members, &s->object));
    for (const struct member *m = members; m; m = m->next) {
        TRY(append_verbatim(call, g, &m->key));
        TRY(append_patched(call, meter, g, m, depth + 1));
    }
    return sdb__jsonb_wrap(call, g, from, JSONB_OBJECT);
}

sdb_status sdb__jsonb_patch(const struct call *call, struct grown *g, const struct jsonb *target,
                            const struct jsonb *changes)
{
    struct member whole = {.value = *target};
    struct work_meter meter = run_meter(call->run);

    TRY(change_member(call, &whole, changes));
    return append_patched(call, &meter, g, &whole, 0);
}
