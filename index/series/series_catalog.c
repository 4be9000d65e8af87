/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_catalog.c: registering and finding series.
 *
 * A list merges two sorted sources: the registered series, and those that have pending chunks.
 * Equalities on the leading tags narrow both to a key prefix. For any other equality, the tag index
 * gives the registered series, unless they are too many to sort in memory.
 */
#include "index/series/series_catalog.h"

#include <stdlib.h>

#include "engine/base/status.h"
#include "index/series/series_aliases.h"
#include "index/kv/core/above.h"

enum { INDEX_IDS_MIN = 16, INDEX_IDS_MAX = 65536, INDEX_BYTES_MAX = 8 * 1024 * 1024 };

static sdb_slice without_prefix(sdb_slice key)
{
    return (sdb_slice){(const uint8_t *)key.data + 1, key.size - 1};
}

static bool is_series_key(sdb_slice key)
{
    return key.size && sdb__series_key_size(key) == key.size;
}

sdb_status sdb__series_parse_ref(sdb_slice key, sdb_slice value, struct series_ref *out_series)
{
    struct codec_input in = {value.data, value.data, false};

    *out_series = (struct series_ref){.key = without_prefix(key)};
    if (value.size) in.end += value.size;
    out_series->id = codec_get(&in);
    out_series->first = codec_get_signed(&in);
    out_series->last = codec_get_signed(&in);
    if (in.is_bad || !out_series->id || !time_is_valid(out_series->first) ||
        !time_is_valid(out_series->last) || !is_series_key(out_series->key))
        return sdb__series_corrupt("a series has an invalid entry");
    return SDB_OK;
}

sdb_status sdb__series_find(const struct series_view *view, sdb_slice key,
                            struct series_ref *out_series)
{
    struct buffer value = {0};
    struct store_key k;
    sdb_status status;

    *out_series = (struct series_ref){.first = TIME_MAX, .last = TIME_MIN};
    key_begin(&k, PREFIX_SERIES, key);
    status = sdb__model_get(view->txn, view->model->keyspace, key_slice(&k), &value);
    if (status == SDB_OK)
        status = sdb__series_parse_ref(key_slice(&k), (sdb_slice){value.data, value.size},
                                       out_series);
    sdb__buffer_done(view->model->allocator, &value);
    out_series->key = key;
    out_series->has_pending = true;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status write_index(const struct series_view *view, const struct series_ref *series,
                              bool adds)
{
    sdb_keyspace *keyspace = view->model->keyspace;
    const uint8_t *at = series->key.data;
    struct store_key k;
    sdb_slice value;
    unsigned tag;

    while (series_key_next(&at, &tag, &value)) {
        key_of_tag(&k, tag, value);
        key_add_number(&k, series->id, 8);
        TRY(adds ? sdb_put(view->txn, keyspace, key_slice(&k), (sdb_slice){NULL, 0})
                 : sdb__del_known(view->txn, keyspace, key_slice(&k)));
    }
    key_of_id(&k, PREFIX_ID, series->id);
    return adds ? sdb_put(view->txn, keyspace, key_slice(&k), series->key)
                : sdb__del_known(view->txn, keyspace, key_slice(&k));
}

sdb_status sdb__series_register(const struct series_view *view, const struct series_ref *series,
                                bool is_new)
{
    uint8_t value[3 * VARINT_MAX], *at = codec_put(value, series->id);
    struct store_key k;

    at = codec_put_signed(at, series->first);
    at = codec_put_signed(at, series->last);
    key_begin(&k, PREFIX_SERIES, series->key);
    TRY(sdb_put(view->txn, view->model->keyspace, key_slice(&k),
                (sdb_slice){value, (size_t)(at - value)}));
    return is_new ? write_index(view, series, true) : SDB_OK;
}

sdb_status sdb__series_unregister(const struct series_view *view, const struct series_ref *series)
{
    struct store_key k;

    key_begin(&k, PREFIX_SERIES, series->key);
    TRY(sdb__del_known(view->txn, view->model->keyspace, key_slice(&k)));
    return write_index(view, series, false);
}

/* ---- filters ------------------------------------------------------------------------------ */

static bool passes(const struct tag_filter *filter, sdb_slice key)
{
    const uint8_t *at = key.data;
    sdb_slice value;
    unsigned tag;

    while (series_key_next(&at, &tag, &value) && tag <= filter->tag) {
        int order;

        if (tag < filter->tag) continue;
        order = compare_bytes(value.data, value.size, filter->value.data, filter->value.size);
        return filter->accepts & (order < 0 ? TAG_LESS : order > 0 ? TAG_GREATER : TAG_EQUAL);
    }
    return filter->accepts & TAG_NULL;
}

static bool passes_all(const struct series_list *list, sdb_slice key)
{
    for (unsigned i = 0; i < list->filter_count; i++)
        if (!passes(&list->filters[i], key)) return false;
    return true;
}

/* Is it an equality whose value a key could contain? */
static bool is_searchable(const struct tag_filter *filter)
{
    return filter->accepts == TAG_EQUAL && filter->value.size + 3 <= SERIES_KEY_MAX &&
           (!filter->value.size || !memchr(filter->value.data, 0, filter->value.size));
}

/* Sets `current` to the prefix of the leading tags that must be equal, and returns their count. */
static unsigned build_prefix(struct series_list *list)
{
    unsigned tags = 0, i = 0;

    list->prefix_size = 0;
    while (i < list->filter_count) {
        const struct tag_filter *filter = &list->filters[i++];

        if (filter->tag != tags || !is_searchable(filter) ||
            list->prefix_size + filter->value.size + 3 > SERIES_KEY_MAX ||
            sdb__series_key_add(list->current.bytes, &list->prefix_size, tags, filter->value) !=
                SDB_OK)
            continue;
        tags++;
        i = 0;
    }
    list->current.size = list->prefix_size;
    return tags;
}

/* ---- the tag index ------------------------------------------------------------------------ */

static sdb_status add_found(struct series_list *list, uint64_t id, struct buffer *value)
{
    const struct series_view *view = list->view;
    struct store_key k;
    sdb_status status;
    sdb_slice key;
    void *copy;

    key_of_id(&k, PREFIX_ID, id);
    status = sdb__model_get(view->txn, view->model->keyspace, key_slice(&k), value);
    key = (sdb_slice){value->data, value->size};
    if (status == SDB_NOTFOUND || (status == SDB_OK && !is_series_key(key)))
        return sdb__series_corrupt("the tag index lists an unknown series");
    TRY(status);
    if (!passes_all(list, key)) return SDB_OK;
    TRY(sdb__mem_reserve(view->model->allocator, &list->found, &list->found_capacity,
                         list->found_count + 1, sizeof *list->found));
    copy = sdb__arena_alloc(&list->found_keys, key.size);
    if (!copy) return SDB_NOMEM;
    list->found[list->found_count++] = (sdb_slice){memcpy(copy, key.data, key.size), key.size};
    return SDB_OK;
}

/* Walks the index entries of an equality. Returns SDB_END at their end, and SDB_OK at a limit. */
static sdb_status walk_index(struct series_list *list, const struct tag_filter *filter,
                             size_t limit, bool collects)
{
    struct buffer value = {0};
    struct store_key k;
    sdb_status status;
    sdb_slice key;

    key_of_tag(&k, filter->tag, filter->value);
    status = sdb__series_seek(list->view, list->cursor, &k, k.size, &key, NULL);
    for (; status == SDB_OK && limit > 0; limit--) {
        if (list->found_keys.used_bytes > INDEX_BYTES_MAX) break;
        if (key.size != k.size + 8) status = sdb__series_corrupt("the tag index has a bad key");
        if (status == SDB_OK && collects)
            status = add_found(list, key_number(key, k.size, 8), &value);
        if (status == SDB_OK)
            status = sdb__series_advance(list->view, list->cursor, &k, k.size, &key, NULL);
    }
    sdb__buffer_done(list->view->model->allocator, &value);
    return status;
}

static int compare_slices(const void *left, const void *right)
{
    const sdb_slice *a = left, *b = right;

    return compare_bytes(a->data, a->size, b->data, b->size);
}

/* Finds the most selective equality by counting all of them up to a growing limit. */
static sdb_status try_index(struct series_list *list, unsigned prefix_tags)
{
    bool is_useful = false;

    for (unsigned i = 0; i < list->filter_count; i++)
        is_useful |= is_searchable(&list->filters[i]) && list->filters[i].tag >= prefix_tags;
    for (size_t limit = INDEX_IDS_MIN; is_useful && limit <= INDEX_IDS_MAX; limit *= 16)
        for (const struct tag_filter *f = list->filters; f < list->filters + list->filter_count;
             f++) {
            sdb_status status = is_searchable(f) ? walk_index(list, f, limit, false) : SDB_OK;

            if (status == SDB_OK) continue;
            if (status == SDB_END && f->tag < prefix_tags) return SDB_OK;
            if (status == SDB_END) status = walk_index(list, f, limit, true);
            list->uses_index = status == SDB_END;
            if (list->uses_index && list->found_count)
                qsort(list->found, list->found_count, sizeof *list->found, compare_slices);
            return status == SDB_END ? SDB_OK : status;
        }
    return SDB_OK;
}

/* ---- listing ------------------------------------------------------------------------------ */

/* Seeks to the first entry of a series after the current one, or from it on. */
static sdb_status seek_source(struct series_list *list, enum series_prefix prefix, bool is_after,
                              struct store_key *k, sdb_slice *out_key, sdb_slice *out_value)
{
    sdb_status status;

    key_begin(k, prefix, key_slice(&list->current));
    if (is_after) k->bytes[k->size - 1] = 1; /* in place of the 0 that ends a series key */
    status = sdb__series_seek(list->view, list->cursor, k, 1 + list->prefix_size, out_key,
                              out_value);
    k->size = 0;
    return status;
}

static sdb_status next_registered(struct series_list *list, bool is_after)
{
    sdb_slice key, value;
    sdb_status status;

    if (list->uses_index) {
        list->registered.size = 0;
        if (list->found_next == list->found_count) return SDB_OK;
        TRY(sdb__series_find(list->view, list->found[list->found_next++], &list->next));
    } else {
        status = seek_source(list, PREFIX_SERIES, is_after, &list->registered, &key, &value);
        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
        TRY(sdb__series_parse_ref(key, value, &list->next));
    }
    key_begin(&list->registered, PREFIX_SERIES, list->next.key);
    return SDB_OK;
}

static sdb_status next_pending(struct series_list *list, bool is_after)
{
    sdb_slice key, series;
    struct pending pending;
    sdb_status status = seek_source(list, PREFIX_PENDING, is_after, &list->pending, &key, NULL);

    while (status == SDB_OK) {
        TRY(sdb__series_pending_parse(key, &series, &pending));
        if (!pending_is_mark(series, &pending)) {
            key_begin(&list->pending, PREFIX_PENDING, series);
            return SDB_OK;
        }
        sdb__series_key_after_marks(&list->pending);
        status = sdb__series_seek(list->view, list->cursor, &list->pending, 1 + list->prefix_size,
                                  &key, NULL);
        list->pending.size = 0;
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__series_list_start(struct series_list *list, const struct series_view *view,
                                  const struct tag_filter *filters, unsigned count)
{
    sdb__series_list_done(list);
    list->view = view;
    list->filters = filters;
    list->filter_count = count;
    list->found_keys = (struct arena){.allocator = view->model->allocator};
    TRY(sdb_cursor_open(view->txn, view->model->keyspace, NULL, &list->cursor));
    TRY(try_index(list, build_prefix(list)));
    TRY(next_registered(list, false));
    return next_pending(list, false);
}

sdb_status sdb__series_list_next(struct series_list *list, struct series_ref *out_series)
{
    while (list->registered.size || list->pending.size) {
        const int order = !list->pending.size      ? -1
                          : !list->registered.size ? 1
                          : compare_bytes(list->registered.bytes + 1, list->registered.size - 1,
                                          list->pending.bytes + 1, list->pending.size - 1);
        const struct store_key *source = order <= 0 ? &list->registered : &list->pending;

        list->current.size = source->size - 1;
        memcpy(list->current.bytes, source->bytes + 1, list->current.size);
        *out_series = order <= 0 ? list->next
                                 : (struct series_ref){.first = TIME_MAX, .last = TIME_MIN};
        out_series->key = key_slice(&list->current);
        out_series->has_pending = order >= 0;
        if (order <= 0) TRY(next_registered(list, true));
        if (order >= 0) TRY(next_pending(list, true));
        if (passes_all(list, out_series->key)) return SDB_OK;
        if (list->stop) TRY(list->stop(list->context));
    }
    return SDB_END;
}

void sdb__series_list_done(struct series_list *list)
{
    if (!list->view) return;
    sdb_cursor_close(list->cursor);
    sdb__mem_free(list->found_keys.allocator, list->found);
    sdb__arena_done(&list->found_keys);
    list->view = NULL;
    list->cursor = NULL;
    list->found = NULL;
    list->found_count = list->found_capacity = list->found_next = 0;
    list->uses_index = false;
}
