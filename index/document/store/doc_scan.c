/* SPDX-License-Identifier: Apache-2.0 */
/* doc_scan.c: reads the ranges that the planner chose, and applies the filter to each document. */
#include "index/document/store/doc_geo_index.h"
#include "index/document/store/doc_text_phrases.h"
#include "index/document/store/doc_text_score.h"

enum { SEEN_ENTRY_BYTES = 48 };

static void close_cursor(struct doc_scan *scan)
{
    if (scan->cursor) sdb_cursor_close(scan->cursor);
    scan->cursor = NULL;
}

void sdb__doc_scan_stop(struct doc_scan *scan)
{
    close_cursor(scan);
    if (scan->text) sdb_text_results_close(scan->text);
    sdb__text_scorer_free(scan->text_scorer);
    sdb__text_phrases_done(scan->text_phrases);
    scan->text_scorer = NULL;
    scan->text_phrases = NULL;
    if (scan->seen) sdb_table_free(scan->seen);
    sdb__catalog_release(scan->catalog);
    scan->text = NULL;
    scan->seen = NULL;
    scan->catalog = NULL;
    scan->access = (struct doc_access){.text = NULL};
    scan->ranges_done = scan->seen_bytes = 0;
    sdb__arena_reset(&scan->plan);
    sdb__arena_reset(&scan->scratch);
}

void sdb__doc_scan_done(struct doc_scan *scan)
{
    sdb__doc_scan_stop(scan);
    sdb__arena_done(&scan->plan);
    sdb__arena_done(&scan->scratch);
}

sdb_status sdb__doc_scan_start(struct doc_scan *scan, struct doc_collection *c,
                               const struct doc_search *search)
{
    sdb__doc_scan_stop(scan);
    scan->collection = c;
    scan->catalog = c->catalog;
    scan->catalog->users++;
    scan->txn = c->txn;
    scan->host = *c->host;
    scan->search = *search;
    scan->plan.allocator = scan->scratch.allocator = c->allocator;
    scan->env = (struct doc_env){.arena = &scan->plan, .host = &scan->host,
                                 .variables = search->variables};
    TRY(sdb__doc_choose(c, search, &scan->env, &scan->access));
    scan->env.arena = &scan->scratch;
    if (!scan->access.text) return SDB_OK;
    return sdb__doc_text_search(scan, doc_payload(scan->access.text->operand));
}

/* ---- candidates --------------------------------------------------------------------------- */

static sdb_status fail_entry(const struct doc_scan *scan)
{
    return FAIL(SDB_CORRUPT, "an index of collection %s has an entry without a document; run sdb "
                "check, and create the index again", scan->collection->name);
}

/* The next key and value in the ranges. */
static sdb_status next_entry(struct doc_scan *scan, sdb_slice *key, sdb_slice *value)
{
    const struct doc_access *access = &scan->access;
    sdb_keyspace *keyspace = scan->collection->keyspace;

    for (;;) {
        const struct doc_range *r;
        sdb_status status;

        if (scan->cursor) {
            status = access->is_backward ? sdb_cursor_prev(scan->cursor, key, value)
                                         : sdb_cursor_next(scan->cursor, key, value);
            if (status != SDB_END) return status;
            close_cursor(scan);
        }
        if (scan->ranges_done == access->ranges.count) return SDB_END;
        if (!doc_env_step(&scan->env)) return scan->env.status;
        scan->ranges_done++;
        scan->range = r = &access->ranges.items[access->is_backward
                                                    ? access->ranges.count - scan->ranges_done
                                                    : scan->ranges_done - 1];
        if (r->is_point && (!r->index || r->index->is_unique)) {
            *key = r->low;
            status = sdb_get(scan->txn, keyspace, *key, value);
            if (status != SDB_NOTFOUND) return status;
        } else {
            TRY(sdb_cursor_open(scan->txn, keyspace,
                                &(sdb_range){.lower = &r->low, .upper = &r->high}, &scan->cursor));
        }
    }
}

/* Reads the document whose _id has this key. SDB_NOTFOUND: it has expired. */
static sdb_status fetch(struct doc_scan *scan, sdb_slice id_key, sdb_slice *key, sdb_slice *value)
{
    uint8_t *bytes = sdb__arena_alloc(&scan->scratch, id_key.size + 1);
    sdb_status status;

    if (!bytes) return FAIL(SDB_NOMEM, "out of memory reading a document");
    if (id_key.size > DOC_ID_KEY_MAX) return fail_entry(scan);
    *bytes = PREFIX_DOCUMENT;
    memcpy(bytes + 1, id_key.data, id_key.size);
    *key = (sdb_slice){bytes, id_key.size + 1};
    status = sdb_get(scan->txn, scan->collection->keyspace, *key, value);
    /* If the clock is set back, an expired entry may reappear after its document was removed. */
    return status == SDB_NOTFOUND && !scan->catalog->ttl ? fail_entry(scan) : status;
}

/* SDB_NOTFOUND: the transaction has deleted the document since the search began. */
static sdb_status next_text_match(struct doc_scan *scan, sdb_slice *key, sdb_slice *value,
                                  double *score)
{
    uint8_t number_key[TEXT_NUMBER_KEY_SIZE];
    sdb_status status;
    int64_t number;

    status = scan->text ? sdb_text_next(scan->text, &number, score) : SDB_END;
    if (status == SDB_CANCELLED) TRY(scan->host.poll(scan->host.context, 0));
    TRY(status);
    TRY(sdb_get(scan->txn, scan->collection->keyspace,
                text_number_key(number_key, (uint64_t)number), key));
    if (!key->size) return fail_entry(scan);
    return fetch(scan, (sdb_slice){(const char *)key->data + 1, key->size - 1}, key, value);
}

/* SDB_NOTFOUND: the scan has met this document before. */
static sdb_status remember(struct doc_scan *scan, sdb_slice id_key)
{
    void *old = NULL;

    if (!scan->seen) TRY(sdb_table_new(scan->collection->allocator, &scan->seen));
    TRY(sdb_table_put(scan->seen, id_key, scan, &old));
    if (old) return SDB_NOTFOUND;
    scan->seen_bytes += id_key.size + SEEN_ENTRY_BYTES;
    return scan->host.poll(scan->host.context, scan->seen_bytes);
}

/* SDB_NOTFOUND: try again. */
static sdb_status next_document(struct doc_scan *scan, sdb_slice *key, sdb_slice *value,
                                double *score)
{
    const struct doc_index *index;
    sdb_slice id_key;

    if (scan->access.text) return next_text_match(scan, key, value, score);
    TRY(next_entry(scan, key, value));
    index = scan->range->index;
    id_key = (sdb_slice){(const char *)key->data + 1, key->size - 1};
    if (index && !sdb__index_entry_target(index, *key, *value, &id_key)) return fail_entry(scan);
    if (scan->access.may_repeat) TRY(remember(scan, id_key));
    return index ? fetch(scan, id_key, key, value) : SDB_OK;
}

sdb_status sdb__doc_scan_next_match(struct doc_scan *scan, struct doc_record *out)
{
    struct doc_env *env = &scan->env;

    while (doc_env_step(env)) {
        sdb_slice key, value;
        double score = 0;
        sdb_status status;

        sdb__arena_reset(&scan->scratch);
        status = next_document(scan, &key, &value, &score);
        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        TRY(sdb__record_decode(scan->collection, key, value, out));
        if (scan->text_scorer || scan->text_phrases)
            TRY(sdb__record_validate(scan->collection, out));
        if (scan->text_phrases && !sdb__text_phrases_match(scan->text_phrases,
                                                           scan->catalog->text_index,
                                                           out->document, env))
            continue;
        if (scan->text_scorer) TRY(sdb__text_scorer_run(scan->text_scorer, out->document, &score));
        out->meta.text_score = score;
        env->meta = out->meta;
        if (sdb__doc_matches(scan->search.filter, out->document, env) && env->status == SDB_OK)
            return sdb__record_validate(scan->collection, out);
    }
    return env->status;
}

sdb_status sdb__doc_scan_next(struct doc_scan *scan, struct doc_record *out)
{
    return scan->access.near ? sdb__doc_near_next(scan, out) : sdb__doc_scan_next_match(scan, out);
}
