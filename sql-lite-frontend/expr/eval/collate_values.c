/* SPDX-License-Identifier: Apache-2.0 */
/* collate_values.c: compares and orders texts by a user-defined collation (collate.h). */
#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/collate.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/schema/connection.h"

const struct function *sdb__collate_function(const struct own_function *functions, const char *name)
{
    char whole[COLLATION_MOST + sizeof "collate "];
    const struct function *function;
    bool exists;

    if (strlen(name) > COLLATION_MOST) return NULL;
    (void)snprintf(whole, sizeof whole, "collate %s", name);
    function = sdb__function_find(functions, whole, 1, &exists);
    return function && function->scalar ? function : NULL;
}

sdb_status sdb__collate_find(const struct run *run, const char *name, const struct function **out)
{
    *out = sdb__collate_function(run->sql->functions, name);
    return *out ? SDB_OK : FAIL(SDB_INVALID, NO_SUCH_COLLATION, name);
}

static sdb_status find_numbered(struct run *run, unsigned collation, const struct function **out)
{
    struct collation *c;

    assert(collation - COLLATION_FIRST_OWN < run->sql->collations.count);
    c = &run->sql->collations.items[collation - COLLATION_FIRST_OWN];
    if (!c->function) TRY(sdb__collate_find(run, c->name, &c->function));
    *out = c->function;
    return SDB_OK;
}

/* What is compared instead of a text; it may point into the arena. */
static sdb_status place_of(struct run *run, struct arena *arena, const struct value *text,
                           const struct function *function, struct value *out)
{
    *out = value_null();
    return function->scalar(&(struct call){run, arena, ORDERED_BYTES, function}, &text, 1, out);
}

sdb_status sdb__collate_texts(struct run *run, const struct function *function,
                              const struct value *a, const struct value *b, int *out)
{
    struct arena arena = {.allocator = run->allocator};
    struct value x, y;
    sdb_status status = place_of(run, &arena, a, function, &x);

    if (status == SDB_OK) status = place_of(run, &arena, b, function, &y);
    if (status == SDB_OK) *out = sdb__value_compare(&x, &y, ORDERED_BYTES);
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb__collate_compare(struct run *run, const struct value *a, const struct value *b,
                                unsigned collation, int *out)
{
    const struct function *function;

    if (a->type != VALUE_TEXT || b->type != VALUE_TEXT) {
        *out = sdb__value_compare(a, b, ORDERED_BYTES);
        return SDB_OK;
    }
    TRY(find_numbered(run, collation, &function));
    return sdb__collate_texts(run, function, a, b, out);
}

sdb_status sdb__collate_key(struct run *run, struct buffer *to, const struct value *v,
                            unsigned collation)
{
    const uint8_t tag = ORDERED_TAG_TEXT; /* whatever its place is (I1) */
    struct arena arena = {.allocator = run->allocator};
    struct value place = *v;
    sdb_status status = SDB_OK;

    if (v->type == VALUE_TEXT) {
        const struct function *function;

        TRY(find_numbered(run, collation, &function));
        TRY(sdb__buffer_append(run->allocator, to, &tag, sizeof tag));
        status = place_of(run, &arena, v, function, &place);
    }
    if (status == SDB_OK) status = sdb__value_ordered(run->allocator, to, &place, ORDERED_BYTES);
    sdb__arena_done(&arena);
    return status;
}
