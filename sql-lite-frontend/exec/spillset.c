/* SPDX-License-Identifier: Apache-2.0 */
/* spillset.c */
#include "sql-lite-frontend/exec/spillset.h"

#include "engine/base/status.h"

void sdb__spillset_init(struct spillset *set, struct run *run)
{
    *set = (struct spillset){0};
    sdb__keyset_init(&set->keys, run);
}

sdb_status sdb__spillset_add(struct spillset *set, struct run *run, uint64_t beside_bytes,
                             const struct binding *bindings, unsigned width, unsigned row,
                             bool *out_new)
{
    const sdb_slice key = {set->key.data, set->key.size};
    size_t number;

    if (!set->more.sorter && !run_is_short(run, set->keys.counted + beside_bytes))
        return sdb__keyset_add(&set->keys, run, key.data, key.size, &number, out_new);
    *out_new = false;
    if (sdb__keyset_find(&set->keys, key.data, key.size) != SIZE_MAX) return SDB_OK;
    set->more.is_distinct = true;
    return sdb__spool_add(&set->more, run, key, bindings, width, row);
}

sdb_status sdb__spillset_find(struct spillset *set)
{
    sdb_slice key = {set->key.data, set->key.size};
    const struct value *row;

    if (sdb__keyset_find(&set->keys, key.data, key.size) != SIZE_MAX) return SDB_OK;
    if (!set->more.sorter) return SDB_END;
    TRY(sdb__spool_seek(&set->more, &key));
    return sdb__spool_next(&set->more, &key, &row);
}

void sdb__spillset_done(struct spillset *set, struct run *run)
{
    sdb__keyset_done(&set->keys, run);
    sdb__spool_done(&set->more);
    sdb__buffer_done(run->allocator, &set->key);
}
