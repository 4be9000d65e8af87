/* SPDX-License-Identifier: Apache-2.0 */
/* ordered_call.c */
#include "sql-lite-frontend/exec/ordered_call.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"

void sdb__ordered_init(struct ordered_calls *o, struct run *run, const struct grouping *by)
{
    unsigned args = 0;

    for (const struct aggregate *f = by->aggregates; f && f < by->aggregates + by->count; f++)
        if (f->order_count && args < f->arg_count) args = f->arg_count;
    *o = (struct ordered_calls){0};
    sdb__rowset_init(&o->rows, run, 1 + args);
    sdb__sort_init(&o->keys, run, NULL, 0);
}

sdb_status sdb__ordered_wait(struct ordered_calls *o, struct run *run, unsigned function,
                             const struct aggregate *f, const struct binding *call)
{
    struct buffer *key = &o->keys.made;
    uint32_t number = htobe32(function);

    o->keys.orders = f->orders;
    o->keys.order_count = f->order_count;
    key->size = 0;
    TRY(sdb__buffer_append(run->allocator, key, &number, sizeof number));
    TRY(sdb__sort_append(&o->keys, run, call + 1 + f->arg_count, 0));
    if (o->spool.sorter)
        return sdb__spool_add(&o->spool, run, (sdb_slice){key->data, key->size}, call,
                              o->rows.width, 0);
    TRY(sdb__sort_add(&o->keys, run, (uint32_t)o->rows.count));
    TRY(sdb__rowset_add(&o->rows, run, call, 0));
    return run_is_short(run, o->rows.counted + o->keys.counted)
               ? sdb__sort_spill(&o->keys, run, &o->rows, &o->spool) : SDB_OK;
}

static sdb_status go_on(struct ordered_calls *o)
{
    sdb_status status;
    sdb_slice key;

    o->next = o->at < o->keys.count ? o->rows.rows[o->keys.keys[o->at++].row] : NULL;
    status = o->spool.sorter ? sdb__spool_next(&o->spool, &key, &o->next) : SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__ordered_sort(struct ordered_calls *o)
{
    sdb__sort_all(&o->keys);
    o->at = 0;
    return go_on(o);
}

sdb_status sdb__ordered_tell(struct ordered_calls *o, int64_t number, const struct call *call,
                             unsigned arg_count, void *state)
{
    const struct value *args[ARGS_MOST];
    sdb_status status = SDB_OK;
    const uint64_t held = call->arena->used_bytes; /* the caller counts these */
    uint64_t counted = 0;

    for (unsigned n = 1; status == SDB_OK && o->next && o->next[0].i == number; n++) {
        for (unsigned k = 0; k < arg_count; k++) args[k] = &o->next[1 + k];
        status = call->function->step(call, state, args, arg_count);
        if (status == SDB_OK && o->spool.sorter)
            status = sdb__run_hold(call->run, &counted, call->arena->used_bytes - held);
        if (status == SDB_OK && n % ROWS == 0) status = run_check(call->run);
        if (status == SDB_OK) status = go_on(o);
    }
    call->run->memory -= counted;
    return status;
}

void sdb__ordered_done(struct ordered_calls *o, struct run *run)
{
    if (!o->keys.orders) return; /* none has ever waited */
    sdb__rowset_done(&o->rows, run);
    sdb__sort_done(&o->keys, run);
    sdb__spool_done(&o->spool);
    o->next = NULL;
}
