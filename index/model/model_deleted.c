/* SPDX-License-Identifier: Apache-2.0 */
/* model_deleted.c: finds the deleted data of one data model. */
#include "index/model/model_deleted.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "index/model/model_private.h"

static struct model *model_in(sdb_keyspace *keyspace)
{
    struct attachment *attachment = atomic_load(&keyspace->state->attachment);

    return attachment ? &entry_of_attachment(attachment)->model : NULL;
}

sdb_status sdb__model_find_deleted(sdb_txn *txn, sdb_keyspace *keyspace)
{
    struct model *model = model_in(keyspace);

    if (!model || !model->type->step) return SDB_END;
    assert(model->type->find_deleted);
    TRY(sdb__kind_has_entries(txn, keyspace)); /* its creation may not have committed */
    return model->type->find_deleted(model, txn);
}

bool sdb__model_has_hints(sdb_keyspace *keyspace)
{
    const struct model *model = model_in(keyspace);

    return model && model->type->recompute_hints;
}

sdb_status sdb__model_recompute_hints(sdb_keyspace *keyspace, sdb_txn *txn, model_put_fn put,
                                      void *context)
{
    const sdb_status status =
        sdb__model_has_hints(keyspace) ? sdb__kind_has_entries(txn, keyspace) : SDB_END;
    struct model *model = model_in(keyspace);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return model->type->recompute_hints(model, txn, put, context);
}

sdb_status sdb__model_replace_unused_names(sdb_keyspace *keyspace, sdb_txn *txn, model_put_fn put,
                                           void *context)
{
    struct model *model = model_in(keyspace);
    const sdb_status status =
        model && model->type->replace_unused_names ? sdb__kind_has_entries(txn, keyspace) : SDB_END;

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return model->type->replace_unused_names(model, txn, put, context);
}
