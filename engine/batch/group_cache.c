/* SPDX-License-Identifier: Apache-2.0 */
/* group_cache.c: a window at least keeps its old range when it grows, so it soon settles. */
#include "engine/batch/group_cache.h"

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum {
    PAUSE_BATCHES = 16,
    FREE_ENTRIES = 1 << 14, /* more than this must be earned by ENTRIES_PER_ROW */
    ENTRIES_PER_ROW = 8
};

static bool window_has_form(const struct key_window *w, const struct vector *v)
{
    if (!w->size || w->type != v->type || w->scale != v->scale) return false;
    return v->type != VECTOR_DICTIONARY ||
           (w->size == v->dictionary->count &&
            (w->base == v->dictionary->id || MUTANT(group_cache_outlives_dictionary)));
}

static INLINE bool add_codes(const struct key_window *w, const struct vector *v, struct selection s,
                             bool is_first, bool has_codes, bool has_nulls, uint32_t *indexes)
{
    const uint64_t base = w->base;
    const uint32_t size = w->size, *codes = v->codes;
    const int64_t *ints = v->ints;
    const uint8_t *nulls = v->nulls;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        uint64_t code = has_codes ? codes[row] : (uint64_t)ints[row] - base;

        if (has_nulls && nulls[row])
            code = size;
        else if (!has_codes && SELDOM(code >= size))
            return false;
        indexes[row] = (is_first ? 0 : indexes[row] * (size + 1)) + (uint32_t)code;
    }
    return true;
}

/* False: a key is outside its window. */
static bool index_rows(const struct group_cache *cache, const struct vector *keys, unsigned count,
                       struct selection s, uint32_t *indexes)
{
    for (unsigned k = 0; k < count; k++) {
        const struct key_window *w = &cache->windows[k];
        const struct vector *v = &keys[k];
        const bool has_codes = v->type == VECTOR_DICTIONARY;

        if (!window_has_form(w, v)) return false;
        if (!(v->nulls    ? add_codes(w, v, s, !k, has_codes, true, indexes)
              : has_codes ? (k ? add_codes(w, v, s, false, true, false, indexes)
                               : add_codes(w, v, s, true, true, false, indexes))
              : k         ? add_codes(w, v, s, false, false, false, indexes)
                          : add_codes(w, v, s, true, false, false, indexes)))
            return false;
    }
    return true;
}

/* False: the window would have more than `max_size` values. */
static bool fit_window(struct key_window *w, const struct vector *v, struct selection s,
                       uint64_t max_size)
{
    const bool is_kept = window_has_form(w, v);
    int64_t low = is_kept ? (int64_t)w->base : INT64_MAX;
    int64_t high = is_kept ? (int64_t)(w->base + w->size - 1) : INT64_MIN;
    uint64_t span, margin;

    if (v->type == VECTOR_DICTIONARY) {
        *w = (struct key_window){v->type, v->scale, v->dictionary->id, v->dictionary->count};
        return w->size && w->size < max_size;
    }
    for (unsigned i = 0; i < s.count; i++) {
        const int64_t n = v->ints[s.rows[i]];

        if (v->nulls && v->nulls[s.rows[i]]) continue;
        if (n < low) low = n;
        if (n > high) high = n;
    }
    if (low > high) low = high = 0;
    span = (uint64_t)high - (uint64_t)low;
    if (is_kept && span < w->size) return true;
    margin = span / (is_kept ? 4 : 32);
    if (span >= max_size || low < INT64_MIN / 2 || high > INT64_MAX / 2) return false;
    *w = (struct key_window){v->type, v->scale, (uint64_t)low - margin,
                             (uint32_t)(span + 2 * margin + 1)};
    return true;
}

/* The number of entries that new windows need; 0: too many. */
static size_t fit_windows(struct group_cache *cache, const struct vector *keys, unsigned count,
                          struct selection s)
{
    uint64_t most = FREE_ENTRIES + cache->rows_seen * ENTRIES_PER_ROW, entries = 1;

    if (most > cache->max_entries) most = cache->max_entries;
    for (unsigned k = 0; k < count; k++) {
        if (!fit_window(&cache->windows[k], &keys[k], s, most)) return 0;
        entries *= cache->windows[k].size + UINT64_C(1);
        if (entries > most) return 0;
    }
    return entries;
}

sdb_status sdb__group_cache_index(struct group_cache *cache, const sdb_allocator *a,
                                  const struct vector *keys, unsigned key_count,
                                  struct selection s, uint32_t *out_indexes)
{
    uint64_t ids = 0;
    size_t entries;

    assert(cache->max_entries < UINT32_MAX / 2);
    if (!key_count || key_count > GROUP_CACHED_KEYS_MAX) return SDB_END;
    for (unsigned k = 0; k < key_count; k++) {
        if (keys[k].type == VECTOR_DICTIONARY)
            ids += keys[k].dictionary->id;
        else if (!vector_has_ints(&keys[k]))
            return SDB_END;
    }
    cache->rows_seen = s.count + (ids == cache->dictionary_ids ? cache->rows_seen : 0);
    cache->dictionary_ids = ids;
    if (cache->pause) {
        cache->pause--;
        return SDB_END;
    }
    if (index_rows(cache, keys, key_count, s, out_indexes)) return SDB_OK;
    entries = fit_windows(cache, keys, key_count, s);
    if (!entries) {
        memset(cache->windows, 0, sizeof cache->windows);
        cache->pause = PAUSE_BATCHES;
        return SDB_END;
    }
    if (entries > cache->capacity) {
        sdb__mem_free(a, cache->entries);
        cache->entries = sdb__mem_alloc(a, entries * sizeof *cache->entries);
        cache->capacity = cache->entries ? entries : 0;
        if (!cache->entries) return SDB_NOMEM;
    }
    memset(cache->entries, 0, entries * sizeof *cache->entries);
    return index_rows(cache, keys, key_count, s, out_indexes) ? SDB_OK : SDB_END;
}
