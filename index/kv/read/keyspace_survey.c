/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_survey.c: selects a tree of a keyspace for a survey of its pages. */
#include "index/kv/read/keyspace_survey.h"

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"

struct survey_request {
    uint64_t tree, trees_seen;
    const char *parent;
    unsigned slot;
    struct page_survey *out;
};

static sdb_status survey_if_selected(void *context, const struct btree *tree)
{
    struct survey_request *r = context;

    if (r->trees_seen++ != r->tree) return SDB_OK;
    return sdb__btree_survey(tree, r->parent, r->slot, r->out);
}

sdb_status sdb__keyspace_survey(sdb_keyspace *keyspace, uint64_t tree, const char *parent,
                                unsigned slot, struct page_survey *out)
{
    struct survey_request request = {tree, 0, parent, slot, out};
    struct snapshot snapshot; /* keeps the pages if the keyspace is dropped meanwhile */
    sdb_db *db = keyspace->db;
    sdb_status status;

    TRY(sdb__db_alive(db));
    out->size = sizeof *out;
    if (db_is_guest(db))
        return GUEST_ADMIN(db, ADMIN_SURVEY, .keyspace = keyspace, .name = parent, .a = tree,
                           .b = slot, .result = out);
    sdb__snapshot_open(db, &snapshot);
    status = sdb__keyspace_alive(keyspace);
    if (status == SDB_OK) status = sdb__keyspace_each_tree(keyspace, survey_if_selected, &request);
    sdb__snapshot_close(db, &snapshot);
    return status == SDB_OK && request.trees_seen <= tree ? SDB_NOTFOUND : status;
}
