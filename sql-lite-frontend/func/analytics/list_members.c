/* SPDX-License-Identifier: Apache-2.0 */
/* list_members.c: see list_members.h. */
#include "sql-lite-frontend/func/analytics/list_members.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/ascii.h"

const struct function *const sdb__nested_lists[] = {
    sdb__functions_list,           sdb__functions_list_access, sdb__functions_list_search,
    sdb__functions_list_aggregate, sdb__functions_lambda,      sdb__functions_struct, NULL};

sdb_status sdb__members_read(const struct call *call, const struct value *v, struct members *out)
{
    struct json_steps steps;
    size_t count = 0;
    void *items;

    *out = (struct members){0};
    TRY(sdb__nested_open(v, &steps));
    for (struct json_steps counting = steps; sdb__json_next(&counting);) count++;
    TRY(sdb__state_array(call, count + 1, sizeof *out->items, &items));
    for (out->items = items; sdb__json_next(&steps);) out->items[out->count++] = steps.value;
    return SDB_OK;
}

static int compare_members_stably(const void *first, const void *second)
{
    const struct json *a = first, *b = second;
    const int order = member_compare(*a, *b);

    return order ? order : (a->from > b->from) - (a->from < b->from);
}

void sdb__members_sort(struct members list)
{
    qsort(list.items, list.count, sizeof *list.items, compare_members_stably);
}

sdb_status sdb__list_add(const struct call *call, struct grown *list, struct json member)
{
    enum { POLL_BYTES = 1 << 16 };

    if (list->size % POLL_BYTES + member_size(member) + 1 >= POLL_BYTES) TRY(sdb__call_poll(call));
    TRY(sdb__grown_add(call, list, list->size ? "," : "[", 1));
    return sdb__grown_add(call, list, member.from, member_size(member));
}

sdb_status sdb__list_add_integer(const struct call *call, struct grown *list, int64_t number)
{
    uint8_t text[NUMERAL_MOST];
    const int size = snprintf((char *)text, sizeof text, "%lld", (long long)number);

    return sdb__list_add(call, list, (struct json){text, text + size});
}

sdb_status sdb__list_end(const struct call *call, struct grown *list, struct value *out)
{
    if (list->size) TRY(sdb__grown_add(call, list, "]", 1));
    *out = list->size ? grown_as_text(list) : value_text("[]", 2);
    return SDB_OK;
}

sdb_status sdb__members_to_list(const struct call *call, struct members list, struct value *out)
{
    struct grown text = {0};

    for (size_t i = 0; i < list.count; i++) TRY(sdb__list_add(call, &text, list.items[i]));
    return sdb__list_end(call, &text, out);
}

/* ---- signatures --------------------------------------------------------------------------- */

static struct strict type_of_letter(struct parse *p, char letter, struct strict element)
{
    switch (ascii_to_lower(letter)) {
    case 'i': element = strict_of(STRICT_INTEGER); break;
    case 'b': element = strict_of(STRICT_BOOLEAN); break;
    case 't': element = strict_of(STRICT_TEXT); break;
    case 'r': element = strict_of(STRICT_REAL); break;
    default: break;
    }
    return letter == ascii_to_lower(letter) ? element : sdb__list_type_of(p, element);
}

static struct strict common_element_type(struct parse *p, struct expr *call, const char *letter)
{
    struct expr ***slots = (struct expr ***)sdb__parse_array(p, call->list.count, sizeof *slots);
    struct item *arg = call->list.first;
    struct strict element = {0};
    size_t count = 0;

    for (unsigned n = expr_arg_count(call); slots && n--; arg = arg->next, letter += !!letter[1]) {
        if (*letter == 'e') slots[count++] = &arg->expr;
        if (*letter == 'L')
            element = sdb__member_type_union(
                p, element, sdb__expr_require_list(p, &arg->expr, call->name), call->at);
    }
    return sdb__member_type_common(p, element, slots, count);
}

void sdb__list_bind(struct parse *p, struct expr *call, const char *signature)
{
    const char *letter = signature + 2;
    const struct strict element = common_element_type(p, call, letter);
    struct item *arg = call->list.first;

    assert(signature[1] == ':');
    for (unsigned n = expr_arg_count(call); n--; arg = arg->next, letter += !!letter[1]) {
        const struct strict type = type_of_letter(p, *letter, element);

        if (*letter == 'e')
            sdb__expr_to_member(p, &arg->expr, type);
        else if (strict_is_nested(type))
            sdb__nested_coerce(p, &arg->expr, type, false);
        else if (strict_is_nested(arg->expr->strict))
            sdb__parse_fail(p, SDB_INVALID, arg->expr->at, "%s() expects %s, got %s", call->name,
                            sdb__strict_base_name(type), sdb__nested_type(arg->expr->strict)->name);
    }
    if (p->status != SDB_OK) return;
    if (*signature == 'e')
        sdb__expr_from_member(p, call, element);
    else
        call->strict = type_of_letter(p, *signature, element);
}
