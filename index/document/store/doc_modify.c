/* SPDX-License-Identifier: Apache-2.0 */
/* doc_modify.c: updates, upserts and deletions by filter. */
#include "index/document/store/doc_scan.h"

#include "engine/base/mutant.h"
#include "index/document/value/doc_repeats.h"

/* Could the update move a document forward in the index that is being scanned? */
static bool may_move(const struct doc_update *update, struct doc_ranges ranges)
{
    const struct doc_index *index = ranges.count ? ranges.items->index : NULL;

    for (unsigned i = 0; index && i < index->field_count; i++)
        if (!update->root.first || doc_tree_child(&update->root, index->fields[i].path.parts->name))
            return true;
    return index && index->partial;
}

static sdb_status modify_one(struct doc_collection *c, struct doc_scan *scan,
                             struct doc_modification *m, struct doc_record *record)
{
    char excerpt[DOC_EXCERPT_SIZE];
    doc_ref changed;

    TRY(sdb__record_retain(&scan->scratch, record));
    if (m->version && m->version != record->meta.version)
        return FAIL(SDB_CONSTRAINT, "the document with _id %s has version %llu, not %llu",
                    sdb__doc_excerpt(doc_get(record->document, "_id"), excerpt),
                    (unsigned long long)record->meta.version, (unsigned long long)m->version);
    m->matched++;
    if (!m->update) {
        m->modified++;
        return sdb__collection_delete(c, record);
    }
    changed = record->document;
    TRY(sdb__doc_merge_stored_repeats(&scan->scratch, record->document, &changed));
    changed = sdb__doc_apply(m->update, changed, false, &scan->env);
    if (!changed || doc_is_identical(changed, record->document)) return scan->env.status;
    m->modified++;
    return sdb__collection_replace(c, record, changed);
}

static sdb_status modify(struct doc_collection *c, struct doc_scan *scan,
                         struct doc_modification *m)
{
    struct doc_record record;
    sdb_status status;
    doc_ref document;

    TRY(sdb__doc_scan_start(scan, c, &m->search));
    if (m->is_many && m->update && !MUTANT(doc_update_revisits))
        scan->access.may_repeat |= may_move(m->update, scan->access.ranges);
    while ((status = sdb__doc_scan_next(scan, &record)) == SDB_OK) {
        TRY(modify_one(c, scan, m, &record));
        if (!m->is_many) return SDB_OK;
    }
    if (status != SDB_END) return status;
    if (m->matched) return SDB_OK;
    if (m->version)
        return FAIL(SDB_CONSTRAINT, "no document matches, so none has version %llu",
                    (unsigned long long)m->version);
    if (!m->is_upsert || !m->update) return SDB_OK;
    scan->env.meta = (struct doc_meta){.version = 0};
    document = sdb__doc_upsert(m->update, &scan->env);
    if (!document) return scan->env.status;
    TRY(sdb__collection_insert(c, document, NULL, &m->upserted_id));
    return sdb__doc_copy(&c->scratch, m->upserted_id, &m->upserted_id);
}

sdb_status sdb__collection_modify(struct doc_collection *c, struct doc_scan *scan,
                                  struct doc_modification *m)
{
    sdb_status status;

    m->matched = m->modified = 0;
    m->upserted_id = NULL;
    status = modify(c, scan, m);
    sdb__doc_scan_stop(scan);
    return status;
}
