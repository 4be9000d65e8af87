/* SPDX-License-Identifier: Apache-2.0 */
/* model_private.h: the part of a model that only index/model uses. */
#ifndef SDB_INDEX_MODEL_MODEL_PRIVATE_H
#define SDB_INDEX_MODEL_MODEL_PRIVATE_H

#include "index/kv/core/database.h"
#include "index/model/model.h"

struct model_entry {
    struct attachment attachment;
    struct model model;
    _Atomic uint64_t id_epoch; /* in which the id counter was raised above the stored ids */
    _Atomic bool due; /* the background thread should run a step */
    _Atomic bool expects_runs;
    _Atomic int step_status; /* of its last background step */
    _Atomic uint64_t purged_commit; /* 1 + the keyspace's last_user_commit at the last purge */
};

static inline struct model_entry *entry_of_attachment(struct attachment *attachment)
{
    return (struct model_entry *)attachment;
}

static inline struct model_entry *entry_of_model(const struct model *model)
{
    return (struct model_entry *)((const char *)model - offsetof(struct model_entry, model));
}

#endif
