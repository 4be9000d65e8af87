/* SPDX-License-Identifier: Apache-2.0 */
/*
 * promise_join.c: one promise for many.
 *
 * Idea: each of them is followed by a function that notes how it ended and counts down, and so does
 *   who joins them, when all are followed. The last one ends the promise for all, unless it has.
 * Invariants: I1 who ends that promise early does so before he counts down: so the last one comes
 *   too late. I2 what is noted stays until all have counted down, and the value is dropped.
 * Costs: a promise, and a place to note it, for each.
 */
#include <stdatomic.h>
#include <stddef.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/sync/promise.h"

struct member {
    struct join *join;
    sdb_promise *promise; /* once it has ended a reference: its value stays */
};

struct join {
    const sdb_allocator *allocator;
    sdb_promise_of kind;
    size_t count;
    _Atomic size_t left;    /* who has not counted down */
    _Atomic size_t needed;  /* the same, and the value if there is one */
    sdb_promise *all;       /* a reference, until the last one has counted down */
    struct member *members;
    sdb_outcome outcomes[]; /* the value */
};

static void let_go(struct join *j)
{
    if (atomic_fetch_sub(&j->needed, 1) != 1) return;
    for (size_t i = 0; i < j->count; i++) sdb_promise_release(j->members[i].promise);
    sdb__mem_free(j->allocator, j->members);
    sdb__mem_free(j->allocator, j);
}

static void drop_outcomes(void *value)
{
    let_go((struct join *)(void *)((char *)value - offsetof(struct join, outcomes)));
}

static void count_down(struct join *j)
{
    if (atomic_fetch_sub(&j->left, 1) == 1) {
        if (j->kind == SDB_PROMISE_ANY) {
            sdb__promise_end_as(j->all, j->members[j->count - 1].promise);
        } else if (j->kind != SDB_PROMISE_FIRST) {
            atomic_fetch_add(&j->needed, 1);
            (void)sdb_promise_end(j->all, SDB_OK, j->outcomes, drop_outcomes);
        }
        sdb_promise_release(j->all);
    }
    let_go(j);
}

static sdb_outcome note(void *context, sdb_status status, void *value)
{
    struct member *m = context;
    struct join *j = m->join;

    (void)sdb_promise_retain(m->promise); /* no sooner: or who waits would keep it from ending */
    j->outcomes[m - j->members] = (sdb_outcome){.status = status, .value = value};
    if (j->kind == SDB_PROMISE_FIRST || (j->kind == SDB_PROMISE_ANY && status == SDB_OK) ||
        (j->kind == SDB_PROMISE_ALL && status != SDB_OK))
        sdb__promise_end_as(j->all, m->promise);
    count_down(j);
    return (sdb_outcome){.status = SDB_OK};
}

static struct join *join_new(const sdb_allocator *allocator, sdb_promise_of kind,
                             sdb_promise *const *promises, size_t count)
{
    struct join *j = sdb__mem_zalloc(allocator, 1, sizeof *j + count * sizeof *j->outcomes);

    if (!j) return NULL;
    *j = (struct join){.allocator = allocator, .kind = kind, .count = count};
    atomic_init(&j->left, count + 1);
    atomic_init(&j->needed, count + 1);
    j->members = sdb__mem_alloc(allocator, (count + 1) * sizeof *j->members);
    if (!j->members || sdb_promise_new(allocator, &j->all) != SDB_OK) {
        sdb__mem_free(allocator, j->members);
        sdb__mem_free(allocator, j);
        return NULL;
    }
    for (size_t i = 0; i < count; i++)
        j->members[i] = (struct member){j, promises[i]};
    return j;
}

sdb_status sdb_promise_join(const sdb_allocator *allocator, sdb_promise_of kind,
                            sdb_promise *const *promises, size_t count, sdb_promise **out_promise)
{
    sdb_status status = SDB_OK;
    sdb_promise *all;
    struct join *j;

    if (!out_promise || (count && !promises))
        return FAIL(SDB_INVALID, "sdb_promise_join: an argument is NULL");
    if ((unsigned)kind > SDB_PROMISE_FIRST || (!count && kind >= SDB_PROMISE_ANY))
        return FAIL(SDB_INVALID, "sdb_promise_join: join kind %d is not valid for %zu promises",
                    (int)kind, count);
    j = join_new(allocator ? allocator : &sdb__mem_default, kind, promises, count);
    if (!j) return SDB_NOMEM;
    all = sdb_promise_retain(j->all);
    for (size_t i = 0; i < count; i++) {
        if (status == SDB_OK)
            status = sdb_promise_then(promises[i], NULL, SDB_THEN_ENDED, note, &j->members[i],
                                      NULL);
        if (status == SDB_OK) continue;
        j->members[i].promise = NULL;
        (void)sdb_promise_end(all, status, NULL, NULL);
        count_down(j);
    }
    count_down(j);
    if (status == SDB_OK)
        *out_promise = all;
    else
        sdb_promise_release(all);
    return status;
}
