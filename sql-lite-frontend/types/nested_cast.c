/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_cast.c: casts from and to lists and structs (nested_value.h).
 *
 * The target type drives the recursion, which bounds its depth. Members that come from text or JSON
 * have the source type STRICT_NONE. Fields match by name, or by position if one side has none.
 */
#include <math.h>

#include "engine/base/status.h"
#include "engine/text/json_walk.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/types/nested_canonical.h"
#include "sql-lite-frontend/types/nested_value.h"
#include "sql-lite-frontend/types/typed_value.h"
#include "sql-lite-frontend/types/written_time.h"

struct nested_caster {
    struct text_writer out;
    struct arena *arena;
    bool is_try;
    bool is_from_json; /* a JSON member is embedded, and not in a string as it is when stored */
};

static sdb_status cast_member(struct nested_caster *c, struct json member, struct strict from,
                              const struct nested_field *to);

static bool can_hold_nested_text(struct strict type)
{
    return strict_is_dynamic(type) || type.type == STRICT_TEXT || type.type == STRICT_JSON ||
           type.flags & TYPE_UNCERTAIN;
}

bool sdb__nested_can_cast(struct strict from, struct strict to)
{
    const struct nested_type *a, *b;
    bool has_match = false;

    if (!strict_is_nested(from) && !strict_is_nested(to)) return sdb__typed_can_cast(from, to);
    if (from.type != to.type) return can_hold_nested_text(from) || can_hold_nested_text(to);
    a = sdb__nested_type(from);
    b = sdb__nested_type(to);
    for (unsigned i = 0; i < a->count; i++) {
        const bool by_name = *a->fields->name && *b->fields->name;
        const unsigned k =
            by_name ? sdb__nested_field_find(b->fields, b->count, a->fields[i].name) : i;

        if (!by_name && a->count != b->count) return false;
        if (k == b->count) continue;
        if (!sdb__nested_can_cast(a->fields[i].type, b->fields[k].type)) return false;
        has_match = true;
    }
    return has_match;
}

static struct strict source_type_at(struct strict from, unsigned position)
{
    const struct nested_type *type = strict_is_nested(from) ? sdb__nested_type(from) : NULL;

    return type && position < type->count ? type->fields[position].type : strict_of(STRICT_NONE);
}

static sdb_status cast_elements(struct nested_caster *c, struct json list, struct strict from,
                                struct strict to)
{
    struct json_steps steps = {.of = list};

    write_text(&c->out, "[");
    for (size_t i = 0; !c->out.failed && sdb__json_next(&steps); i++) {
        if (i) write_text(&c->out, ",");
        TRY(cast_member(c, steps.value, source_type_at(from, 0), sdb__nested_type(to)->fields));
    }
    write_text(&c->out, "]");
    return SDB_OK;
}

struct matched_field {
    struct json member;
    struct strict from;
};

static sdb_status match_fields(struct arena *arena, struct json object, struct strict from,
                               const struct nested_type *to, struct matched_field *out)
{
    struct json_steps steps = {.of = object};

    for (unsigned i = 0; i < to->count; i++) out[i] = (struct matched_field){null_member(), {0}};
    for (unsigned i = 0; sdb__json_next(&steps); i++) {
        const char *expected = i < to->count ? to->fields[i].name : "";
        unsigned position = i;

        if (*to->fields->name && !sdb__json_is_key(steps.key, "", 0) &&
            !sdb__json_is_key(steps.key, expected, strlen(expected))) {
            char *name = sdb__arena_alloc(arena, member_size(steps.key));

            if (!name) return SDB_NOMEM;
            name[sdb__json_unescape(steps.key, (uint8_t *)name)] = '\0';
            position = sdb__nested_field_find(to->fields, to->count, name);
        }
        if (position < to->count)
            out[position] = (struct matched_field){steps.value, source_type_at(from, i)};
        else if (!strict_is_nested(from))
            return FAIL(SDB_INVALID, "cannot convert an object with the field %.*s to %.200s; the "
                        "type JSON takes any field",
                        (int)(member_size(steps.key) < 100 ? member_size(steps.key) : 100),
                        (const char *)steps.key.from, to->name);
    }
    return SDB_OK;
}

static sdb_status cast_fields(struct nested_caster *c, struct json object, struct strict from,
                              const struct nested_type *to)
{
    struct matched_field *found = sdb__mem_alloc(c->arena->allocator, to->count * sizeof *found);
    sdb_status status = found ? match_fields(c->arena, object, from, to, found) : SDB_NOMEM;

    for (unsigned i = 0; status == SDB_OK && i < to->count; i++) {
        write_text(&c->out, i ? "," : "{");
        sdb__write_string_replacing(&c->out, to->fields[i].name, strlen(to->fields[i].name), NULL);
        write_text(&c->out, ":");
        status = cast_member(c, found[i].member, found[i].from, &to->fields[i]);
    }
    write_text(&c->out, "}");
    sdb__mem_free(c->arena->allocator, found);
    return status;
}

static sdb_status cast_container(struct nested_caster *c, struct value v, struct strict from,
                                 struct strict to)
{
    struct json whole;

    if (v.type != VALUE_TEXT || !v.size) return SDB_END;
    if (!sdb__json_whole(v.data, v.size, &whole)) {
        TRY(sdb__nested_text_to_json(c->arena, &v));
        whole = member_of_text(&v);
    }
    if (to.type == STRICT_LIST && !c->is_from_json && v.size == 2 && *whole.from == '{')
        return cast_elements(c, whole, from, to); /* PostgreSQL's empty array */
    if (*whole.from != (to.type == STRICT_LIST ? '[' : '{')) return SDB_END;
    return to.type == STRICT_LIST ? cast_elements(c, whole, from, to)
                                  : cast_fields(c, whole, from, sdb__nested_type(to));
}

static sdb_status write_cast_value(struct nested_caster *c, struct value v, struct strict from,
                                   struct strict to, const struct integer_range *range)
{
    if (strict_is_nested(to)) {
        const sdb_status status = cast_container(c, v, from, to);

        return status == SDB_END ? sdb__fail_conversion(&v, to) : status;
    }
    if (to.type == STRICT_BLOB) TRY(sdb__blob_unescape(c->arena, &v));
    if (to.type == STRICT_TEXT) TRY(sdb__blob_escape(c->arena, NESTED_BYTES_MAX, &v));
    if (from.type == STRICT_TEXT) TRY(sdb__written_time_value(c->arena, to, &v));
    TRY(sdb__typed_cast(c->arena, from, to, &v));
    if (range && v.type == VALUE_INT && (v.i < range->min || v.i > range->max))
        return FAIL(SDB_INVALID, "%lld is out of range for %s", (long long)v.i, range->name);
    return sdb__member_write(&c->out, c->arena, to, v);
}

/* The type as which untyped JSON is read. A number keeps all its digits. */
static struct strict type_of_json_member(struct json member, struct strict to)
{
    const uint8_t first = *member.from;

    if (first == 't' || first == 'f') return strict_of(STRICT_BOOLEAN);
    if (first == '"') return strict_of(STRICT_TEXT);
    if (first == '[' || first == '{' || strict_is_dynamic(to)) return strict_of(STRICT_ANY);
    return strict_of(STRICT_DECIMAL);
}

/* Replaces a member of type JSON, which is a string, with the document in it. */
static sdb_status open_json_member(struct arena *arena, struct json *member)
{
    struct value v;

    if (*member->from != '"') return SDB_OK;
    TRY(sdb__member_read(arena, *member, strict_of(STRICT_JSON), &v));
    if (v.size && sdb__json_whole(v.data, v.size, member)) return SDB_OK;
    return sdb__fail_conversion(&v, strict_of(STRICT_JSON));
}

static sdb_status cast_member(struct nested_caster *c, struct json member, struct strict from,
                              const struct nested_field *to)
{
    const size_t start = c->out.buffer.size;
    const bool was_from_json = c->is_from_json;
    sdb_status status;
    struct value v;

    if (from.type == STRICT_JSON && to->type.type != STRICT_JSON) {
        TRY(open_json_member(c->arena, &member));
        from.type = STRICT_NONE;
        c->is_from_json = true;
    }
    if (!from.type && c->is_from_json && sdb__json_is_canonical_member(member, to)) {
        sdb__write_bytes(&c->out, member.from, member_size(member));
        c->is_from_json = was_from_json;
        return SDB_OK;
    }
    if (!from.type) from = type_of_json_member(member, to->type);
    TRY(sdb__member_read(c->arena, member, from, &v));
    if (to->type.type == STRICT_JSON ? c->is_from_json || v.type == VALUE_REAL
        : to->type.type == STRICT_TEXT && v.type == VALUE_REAL && isfinite(v.r))
        v = member_text(member); /* a real keeps all its digits */
    status = member_is_null(member) ? sdb__member_write(&c->out, c->arena, to->type, value_null())
                                    : write_cast_value(c, v, from, to->type, to->range);
    c->is_from_json = was_from_json;
    if (status != SDB_INVALID || !c->is_try) return status;
    c->out.buffer.size = start;
    write_text(&c->out, "null");
    return SDB_OK;
}

sdb_status sdb__json_member_cast(struct arena *arena, struct json member,
                                 const struct nested_field *to, struct value *out)
{
    struct nested_caster c = {nested_writer(arena, NESTED_BYTES_MAX), arena, .is_from_json = true};

    return sdb__nested_finish(&c.out, cast_member(&c, member, strict_of(STRICT_NONE), to), arena,
                              out);
}

static sdb_status write_as_json(struct nested_caster *c, struct json member, struct strict type)
{
    struct json_steps steps = {.of = member};

    if (type.type == STRICT_JSON) TRY(open_json_member(c->arena, &member));
    if (!strict_is_nested(type) || !strchr("[{", *member.from)) {
        sdb__write_bytes(&c->out, member.from, member_size(member));
        return SDB_OK;
    }
    sdb__write_bytes(&c->out, member.from, 1);
    for (unsigned i = 0; sdb__json_next(&steps); i++) {
        const bool has_key = *member.from == '{';

        if (i) write_text(&c->out, ",");
        if (has_key) sdb__write_bytes(&c->out, steps.key.from, member_size(steps.key));
        if (has_key) write_text(&c->out, ":");
        TRY(write_as_json(c, steps.value, source_type_at(type, has_key ? i : 0)));
    }
    sdb__write_bytes(&c->out, member.to - 1, 1);
    return SDB_OK;
}

/* Whether a cast between JSON and a list or struct is certain to write the text that it reads. */
static bool keeps_its_text(const struct value *v, struct strict from, struct strict to)
{
    struct json_notes notes = {0};

    if (v->type != VALUE_TEXT || !v->size || v->size > NESTED_BYTES_MAX ||
        !json_opens_items(*v->data))
        return false;
    if (from.type == STRICT_JSON)
        return sdb__json_is_canonical_member(member_of_text(v), &(struct nested_field){.type = to});
    return to.type == STRICT_JSON && !sdb__nested_has_json(from) &&
           sdb__json_nested_end(v->data, v->data + v->size, 0, &notes) == v->data + v->size &&
           !notes.has_blanks;
}

sdb_status sdb__nested_cast(struct arena *arena, struct strict from, struct strict to, bool is_try,
                            struct value *v)
{
    struct arena scratch = {.allocator = arena->allocator};
    struct nested_caster c = {nested_writer(arena, NESTED_BYTES_MAX), &scratch, is_try,
                              from.type == STRICT_JSON};
    struct json_steps steps = {0};
    sdb_status status;

    assert(strict_is_nested(from) || strict_is_nested(to));
    if (v->type == VALUE_NULL || strict_is_dynamic(to)) return SDB_OK;
    if (keeps_its_text(v, from, to)) {
        struct value same = value_text(v->data, v->size);

        TRY(sdb__value_keep(arena, &same));
        if (to.type == STRICT_JSON) same.subtype = SUBTYPE_JSON;
        *v = same;
        return SDB_OK;
    }
    if (to.type == STRICT_JSON) {
        TRY(sdb__nested_open(v, &steps));
        status = write_as_json(&c, steps.of, from);
    } else if (strict_is_nested(to)) {
        status = write_cast_value(&c, *v, from, to, NULL);
    } else {
        TRY(to.type == STRICT_TEXT ? sdb__nested_open(v, &steps) : sdb__fail_conversion(v, to));
        status = sdb__nested_display(&c.out, &scratch, from, steps.of);
    }
    sdb__arena_done(&scratch);
    TRY(sdb__nested_finish(&c.out, status, arena, v));
    if (to.type == STRICT_JSON) v->subtype = SUBTYPE_JSON;
    return SDB_OK;
}
