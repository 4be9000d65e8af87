/* SPDX-License-Identifier: Apache-2.0 */
/* member_merge.c: see member_merge.h. */
#include "sql-lite-frontend/schema/member_merge.h"

#include "engine/base/status.h"

sdb_status sdb__members_merge(struct arena *owner, struct strict first, struct strict second,
                              member_merge_fn merge, struct strict *out)
{
    const struct nested_type *a = sdb__nested_type(first), *b = sdb__nested_type(second);
    struct nested_field *fields;
    unsigned count = a->count;

    assert(strict_is_nested(first) && first.type == second.type);
    *out = first;
    if (first.nested == second.nested) return SDB_OK;
    fields = sdb__arena_alloc(owner, (a->count + b->count) * sizeof *fields);
    if (!fields) return SDB_NOMEM;
    memcpy(fields, a->fields, count * sizeof *fields);
    for (const struct nested_field *other = b->fields; other < b->fields + b->count; other++) {
        struct nested_field *own = &fields[sdb__nested_field_find(fields, count, other->name)];

        if (own == fields + count)
            fields[count++] = *other;
        else if (strict_is_nested(own->type) && own->type.type == other->type.type)
            TRY(sdb__members_merge(owner, own->type, other->type, merge, &own->type));
        else if (!merge(own, other->type))
            return SDB_END;
    }
    return sdb__nested_type_make(owner, first.type, fields, count, out);
}

bool sdb__fields_differ(struct strict first, struct strict second)
{
    const struct nested_type *a, *b;

    if (!strict_is_nested(first) || first.type != second.type) return false;
    a = sdb__nested_type(first);
    b = sdb__nested_type(second);
    for (const struct nested_field *own = a->fields; own < a->fields + a->count; own++) {
        const unsigned i = sdb__nested_field_find(b->fields, b->count, own->name);

        if (i == b->count || sdb__fields_differ(own->type, b->fields[i].type)) return true;
    }
    return a->count != b->count;
}

bool sdb__type_may_round(struct strict from, struct strict to)
{
    if (strict_is_nested(from) && from.type == to.type) {
        const struct nested_type *a = sdb__nested_type(from), *b = sdb__nested_type(to);

        for (const struct nested_field *own = a->fields; own < a->fields + a->count; own++) {
            const unsigned i = sdb__nested_field_find(b->fields, b->count, own->name);

            if (i < b->count && sdb__type_may_round(own->type, b->fields[i].type)) return true;
        }
        return false;
    }
    if (to.type == STRICT_DATE)
        return from.type == STRICT_TIMESTAMP || from.type == STRICT_TIMESTAMPTZ;
    if (!strict_is_integer(to) && !(to.type == STRICT_DECIMAL && to.precision)) return false;
    return from.type == STRICT_REAL ||
           (from.type == STRICT_DECIMAL && (!from.precision || from.places > to.places));
}
