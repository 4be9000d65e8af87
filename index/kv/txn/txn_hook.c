/* SPDX-License-Identifier: Apache-2.0 */
/* txn_hook.c: the list of a transaction's hooks. See index/kv/core/txn_hook.h. */
#include "engine/base/status.h"
#include "index/kv/txn/txn.h"

void sdb__txn_hook_add(sdb_txn *txn, struct txn_hook *hook)
{
    hook->next = txn->hooks;
    txn->hooks = hook;
}

struct txn_hook *sdb__txn_hook_find(const sdb_txn *txn, const void *owner)
{
    struct txn_hook *hook = txn->hooks;

    while (hook && hook->owner != owner) hook = hook->next;
    return hook;
}

sdb_status sdb__txn_hooks_before(sdb_txn *txn, enum txn_hook_event event)
{
    for (struct txn_hook *hook = txn->hooks; hook; hook = hook->next)
        TRY(hook->notify(hook, event));
    return SDB_OK;
}

void sdb__txn_hooks_after(struct txn_hook *hooks, enum txn_hook_event event)
{
    while (hooks) {
        struct txn_hook *next = hooks->next;

        ASIDE(hooks->notify(hooks, event));
        hooks = next;
    }
}
