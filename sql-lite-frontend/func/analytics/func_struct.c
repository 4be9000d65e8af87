/* SPDX-License-Identifier: Apache-2.0 */
/* func_struct.c: functions that build structs, and to_json(). */
#include "sql-lite-frontend/func/analytics/list_members.h"

static sdb_status add_struct_field(const struct call *call, struct grown *text, bool is_first,
                                   const char *name, struct json member)
{
    TRY(sdb__grown_add(call, text, is_first ? "{" : ",", 1));
    TRY(sdb__json_string(call, text, name, strlen(name)));
    TRY(sdb__grown_add(call, text, ":", 1));
    return sdb__grown_add(call, text, member.from, member_size(member));
}

/* ([a struct with the first fields,] members, the result type) */
static sdb_status build_struct(SCALAR_PARAMS, bool extends)
{
    const struct nested_type *type = sdb__nested_type(strict_from_code(args[count - 1]->i));
    const unsigned kept = type->count - (count - 1 - extends);
    struct members old = {0};
    struct grown text = {0};

    if (extends) TRY(sdb__members_read(call, args[0], &old));
    for (unsigned i = 0; i < type->count; i++)
        TRY(add_struct_field(call, &text, i == 0, type->fields[i].name,
                             i >= kept       ? member_of_text(args[i - kept + extends])
                             : i < old.count ? old.items[i] : null_member()));
    TRY(sdb__grown_add(call, &text, "}", 1));
    *out = grown_as_text(&text);
    return SDB_OK;
}

static sdb_status f_struct(SCALAR_PARAMS) { return build_struct(call, args, count, out, false); }
static sdb_status f_extend(SCALAR_PARAMS) { return build_struct(call, args, count, out, true); }

static const char *name_of_field_argument(struct parse *p, const struct item *arg)
{
    const char *name = !arg->name && arg->expr->kind == EXPR_COLUMN ? arg->expr->name : arg->name;

    if (name && *name) return name;
    sdb__parse_fail(p, SDB_INVALID, arg->expr->at, "a field needs a name: write name := value");
    return "";
}

/* `old` is the type of the first argument, which is extended, or NULL. */
static void bind_fields(struct parse *p, struct expr *call, const struct nested_type *old,
                        bool has_names)
{
    unsigned count = old ? old->count : 0;
    struct nested_field *fields = sdb__parse_array(p, count + call->list.count, sizeof *fields);

    if (!fields) return;
    if (old) memcpy(fields, old->fields, count * sizeof *fields);
    for (struct item *i = old ? call->list.first->next : call->list.first; i; i = i->next) {
        fields[count].name = has_names ? name_of_field_argument(p, i) : "";
        fields[count].type = sdb__member_type_of(i->expr);
        sdb__expr_to_member(p, &i->expr, fields[count++].type);
    }
    if (p->status == SDB_OK)
        p->status = sdb__nested_type_make(p->arena, STRICT_STRUCT, fields, count, &call->strict);
    sdb__call_append(p, call, value_int(strict_to_code(call->strict)));
}

static void bind_struct(struct parse *p, struct expr *call) { bind_fields(p, call, NULL, true); }
static void bind_row(struct parse *p, struct expr *call) { bind_fields(p, call, NULL, false); }

static const struct nested_type *require_struct(struct parse *p, const struct expr *call)
{
    const struct strict type = call->list.first->expr->strict;

    if (type.type == STRICT_STRUCT) return sdb__nested_type(type);
    sdb__parse_fail(p, SDB_INVALID, call->at, "%s() expects a struct", call->name);
    return NULL;
}

static void bind_extend(struct parse *p, struct expr *call)
{
    bind_fields(p, call, require_struct(p, call), true);
}

static sdb_status f_struct_keys(SCALAR_PARAMS)
{
    struct grown list = {0};
    struct json_steps steps;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__nested_open(args[0], &steps));
    while (sdb__json_next(&steps)) TRY(sdb__list_add(call, &list, steps.key));
    return sdb__list_end(call, &list, out);
}

static void bind_struct_keys(struct parse *p, struct expr *call)
{
    if (require_struct(p, call)) call->strict = sdb__list_type_of(p, strict_of(STRICT_TEXT));
}

static sdb_status f_list_zip(SCALAR_PARAMS)
{
    struct grown text = {0};
    struct members *lists;
    size_t length = 0;
    void *memory;

    TRY(sdb__state_array(call, count, sizeof *lists, &memory));
    lists = memory;
    for (unsigned k = 0; k < count; k++) {
        TRY(sdb__members_read(call, args[k], &lists[k]));
        if (lists[k].count > length) length = lists[k].count;
    }
    for (size_t i = 0; i < length; i++) {
        TRY(sdb__grown_add(call, &text, i ? "," : "[", 1));
        for (unsigned k = 0; k < count; k++)
            TRY(add_struct_field(call, &text, k == 0, "",
                                 i < lists[k].count ? lists[k].items[i] : null_member()));
        TRY(sdb__grown_add(call, &text, "}", 1));
    }
    return sdb__list_end(call, &text, out);
}

static void bind_zip(struct parse *p, struct expr *call)
{
    struct nested_field *fields = sdb__parse_array(p, call->list.count, sizeof *fields);
    struct strict row = {0};
    unsigned count = 0;

    for (struct item *i = call->list.first; fields && i; i = i->next)
        fields[count++] =
            (struct nested_field){"", sdb__expr_require_list(p, &i->expr, "list_zip"), NULL};
    if (p->status == SDB_OK)
        p->status = sdb__nested_type_make(p->arena, STRICT_STRUCT, fields, count, &row);
    call->strict = sdb__list_type_of(p, row);
}

static sdb_status f_to_json(SCALAR_PARAMS)
{
    if (args[0]->type != VALUE_TEXT || (args[0]->size && member_is_null(member_of_text(args[0]))))
        return SDB_OK;
    *out = *args[0];
    out->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

static void bind_to_json(struct parse *p, struct expr *call)
{
    const struct strict type = sdb__member_type_of(call->list.first->expr);

    if (strict_is_nested(type))
        sdb__nested_coerce(p, &call->list.first->expr, strict_of(STRICT_JSON), false);
    else if (type.type != STRICT_JSON)
        sdb__expr_to_member(p, &call->list.first->expr, type);
    call->strict = strict_of(STRICT_JSON);
}

const struct function sdb__functions_struct[] = {
    NESTED_SCALAR("struct_pack", 1, ARGS_MOST - 1, f_struct, bind_struct),
    NESTED_SCALAR("row", 1, ARGS_MOST - 1, f_struct, bind_row),
    NESTED_SCALAR("struct_insert", 2, ARGS_MOST - 1, f_extend, bind_extend),
    NESTED_SCALAR("struct_keys", 1, 1, f_struct_keys, bind_struct_keys),
    LIST_AND_ARRAY("zip", 1, ARGS_MOST, f_list_zip, bind_zip),
    NESTED_SCALAR("to_json", 1, 1, f_to_json, bind_to_json),
    {.name = NULL},
};
