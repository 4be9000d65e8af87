/* SPDX-License-Identifier: Apache-2.0 */
/* member_merge.c: see member_merge.h. */
#include "sql-lite-frontend/files/import/member_merge.h"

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
