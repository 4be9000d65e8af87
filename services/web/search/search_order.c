/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_order.c: the order of hits, and their sort keys.
 *
 * Hits are ordered by their keys, then by the number of the query's words that they have as typed,
 * then by score. A key is a number, which includes a date as Unix seconds, or case-folded text.
 * Replies carry the keys, so that a node can merge the hits of others.
 */
#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "services/web/search/search_query.h"

enum { SORT_MEMORY_MAX = 256 << 20 };

sdb_status sdb__site_read_sort(const char *list, struct query_parameters *out)
{
    for (out->sort_count = 0; *list; list += *list == ',') {
        sdb_slice name = {list + (*list == '-'), strcspn(list, ",") - (*list == '-')};
        bool is_descending = *list == '-';

        list += strcspn(list, ",");
        if (name.size > 5 && !ascii_ncasecmp(list - 5, ":desc", 5)) {
            is_descending = true;
            name.size -= 5;
        } else if (name.size > 4 && !ascii_ncasecmp(list - 4, ":asc", 4)) {
            name.size -= 4;
        }
        if (!name.size) return FAIL(SDB_INVALID, "sort must list members, as in sort=-price,title");
        if (out->sort_count == QUERY_SORTS_MAX)
            return FAIL(SDB_LIMIT, "a query may be sorted by at most %d members", QUERY_SORTS_MAX);
        out->sorts[out->sort_count++] =
            (struct query_sort){sdb__site_use_field(out, name), is_descending};
    }
    return SDB_OK;
}

/* A missing value comes last in both directions. */
static int compare_keys(const struct sort_key *a, const struct sort_key *b)
{
    int order = (int)a->kind - (int)b->kind;

    if (a->kind == KEY_MISSING || b->kind == KEY_MISSING) return order;
    if (!order && a->kind == KEY_NUMBER)
        order = sdb__site_compare_numbers(a->number, a->text, b->number, b->text);
    else if (!order)
        order = compare_bytes(a->text.data, a->text.size, b->text.data, b->text.size);
    return a->is_descending ? -order : order;
}

int sdb__site_compare_hits(const void *left, const void *right)
{
    const struct ranked_hit *a = left, *b = right;

    assert(a->key_count == b->key_count);
    for (size_t i = 0; i < a->key_count; i++) {
        const int order = compare_keys(&a->keys[i], &b->keys[i]);

        if (order) return order;
    }
    if (a->exact_words != b->exact_words) return a->exact_words > b->exact_words ? -1 : 1;
    if (a->score != b->score) return a->score > b->score ? -1 : 1;
    return (a->rowid > b->rowid) - (a->rowid < b->rowid);
}

void sdb__site_sort_hits(struct ranked_hit *hits, size_t count)
{
    if (count) qsort(hits, count, sizeof *hits, sdb__site_compare_hits);
}

/* ---- the keys of a match ------------------------------------------------------------------ */

static sdb_status fold_text(struct query_run *run, sdb_slice text, sdb_slice *out)
{
    uint8_t *to = sdb__arena_alloc(&run->key_arena, 3 * text.size + 1);
    uint32_t size = 0;

    if (!to) return SDB_NOMEM;
    for (uint32_t at = 0; at < text.size;) {
        const uint32_t code = unicode_decode(text.data, (uint32_t)text.size, &at);
        struct unicode_char c;

        if (code < 0x80) {
            to[size++] = (uint8_t)ascii_to_lower((int)code);
            continue;
        }
        TRY(unicode_lookup(run->index->allocator, &run->characters, code, &c));
        if (c.folded) size += unicode_encode(to + size, c.folded);
    }
    assert(size <= 3 * text.size);
    *out = (sdb_slice){to, size};
    return SDB_OK;
}

static sdb_status make_sort_key(struct query_run *run, const struct field_value *value, double date,
                                struct sort_key *key)
{
    const sdb_slice name = run->parameters.names[value->field];

    key->kind = KEY_NUMBER;
    key->number = date;
    key->text = text_slice("");
    if (value->field == run->parameters.date_field) return SDB_OK;
    if (sdb__field_value_number(value, &key->number)) {
        if (fabs(key->number) >= 0x1p53) key->text = value->text;
        return SDB_OK;
    }
    if (sdb__field_value_instant(value, &key->number)) return SDB_OK;
    if (value->text.size > FIELD_TEXT_MAX)
        return FAIL(SDB_LIMIT, "cannot sort by %.*s, which has a value of more than %d bytes",
                    (int)name.size, (const char *)name.data, FIELD_TEXT_MAX);
    key->kind = KEY_TEXT;
    return fold_text(run, value->text, &key->text);
}

sdb_status sdb__site_find_keys(struct query_run *run, double date, struct ranked_hit *hit)
{
    const struct query_parameters *p = &run->parameters;

    hit->keys = run->keys;
    hit->key_count = (uint32_t)p->sort_count;
    sdb__arena_reset(&run->key_arena);
    for (size_t i = 0; i < p->sort_count; i++) {
        run->keys[i] = (struct sort_key){KEY_MISSING, p->sorts[i].is_descending, .text = {"", 0}};
        for (size_t k = 0; k < run->fields.count; k++) {
            struct sort_key key = run->keys[i];

            if (run->fields.values[k].field != p->sorts[i].field) continue;
            TRY(make_sort_key(run, &run->fields.values[k], date, &key));
            if (compare_keys(&key, &run->keys[i]) < 0) run->keys[i] = key;
        }
    }
    return SDB_OK;
}

static size_t size_of_keys(const struct ranked_hit *hit)
{
    size_t size = hit->key_count * sizeof *hit->keys;

    for (size_t i = 0; i < hit->key_count; i++) size += hit->keys[i].text.size;
    return size;
}

sdb_status sdb__site_keep_keys(struct query_run *run, struct ranked_hit *hit)
{
    const size_t size = size_of_keys(hit);
    struct sort_key *keys;
    char *text;

    if (!size) return SDB_OK;
    if (run->key_bytes + size > SORT_MEMORY_MAX)
        return FAIL(SDB_LIMIT, "sorting needs more than %d bytes; use a filter instead of a large "
                    "offset", SORT_MEMORY_MAX);
    keys = sdb__mem_alloc(run->index->allocator, size);
    if (!keys) return SDB_NOMEM;
    text = (char *)(keys + hit->key_count);
    for (size_t i = 0; i < hit->key_count; i++) {
        keys[i] = hit->keys[i];
        keys[i].text.data = memcpy(text, keys[i].text.data, keys[i].text.size);
        text += keys[i].text.size;
    }
    hit->keys = keys;
    run->key_bytes += size;
    return SDB_OK;
}

void sdb__site_drop_hits(struct query_run *run, size_t kept)
{
    for (; run->hit_count > kept; run->hit_count--) {
        const struct ranked_hit *hit = &run->hits[run->hit_count - 1];

        run->key_bytes -= size_of_keys(hit);
        if (hit->key_count) sdb__mem_free(run->index->allocator, hit->keys);
    }
}

/* ---- in replies --------------------------------------------------------------------------- */

static bool is_json_number(sdb_slice text)
{
    struct json json;

    return text.size && sdb__json_whole(text.data, text.size, &json);
}

void sdb__site_write_order(const struct ranked_hit *hit, struct text_writer *out)
{
    write_text(out, ",\"score\":");
    sdb__write_real(out, hit->score);
    if (hit->exact_words) sdb__write_format(out, ",\"exact\":%u", (unsigned)hit->exact_words);
    if (hit->key_count && hit->keys->kind == KEY_NUMBER) {
        write_text(out, ",\"sort\":");
        sdb__write_real(out, hit->keys->number);
    }
    for (size_t i = 0; i < hit->key_count; i++) {
        const struct sort_key *key = &hit->keys[i];

        write_text(out, i ? "," : ",\"sort_keys\":[");
        if (key->kind == KEY_MISSING) write_text(out, "null");
        else if (key->kind == KEY_TEXT) sdb__write_string(out, key->text.data, key->text.size);
        else if (is_json_number(key->text)) sdb__write_bytes(out, key->text.data, key->text.size);
        else sdb__write_real(out, key->number);
    }
    if (hit->key_count) write_text(out, "]");
}

static sdb_status read_sort_key(struct json value, struct arena *arena, struct sort_key *key)
{
    if (value.from && *value.from == '"') {
        key->kind = KEY_TEXT;
        return sdb__fields_decode_string(value, arena, &key->text);
    }
    if (!value.from || (!ascii_is_digit(*value.from) && *value.from != '-')) return SDB_OK;
    key->text = json_slice(value);
    if (sdb__field_value_number(&(struct field_value){.text = key->text}, &key->number))
        key->kind = KEY_NUMBER;
    return SDB_OK;
}

sdb_status sdb__site_read_order(const struct query_parameters *p, struct json json,
                                struct arena *arena, struct ranked_hit *hit)
{
    struct json_steps keys = {.of = json_member(json, "sort_keys")};
    bool has_more = keys.of.from && *keys.of.from == '[';
    double number;

    if (sdb__site_number(json_slice(json_member(json, "score")), &number)) hit->score = number;
    if (sdb__site_number(json_slice(json_member(json, "exact")), &number))
        hit->exact_words = (uint32_t)fmin(fmax(number, 0), QUERY_EXACT_MAX);
    hit->key_count = (uint32_t)p->sort_count;
    hit->keys = sdb__arena_alloc(arena, (p->sort_count + 1) * sizeof *hit->keys);
    if (!hit->keys) return SDB_NOMEM;
    for (size_t i = 0; i < p->sort_count; i++) {
        has_more = has_more && sdb__json_next(&keys);
        hit->keys[i] = (struct sort_key){KEY_MISSING, p->sorts[i].is_descending, .text = {"", 0}};
        if (has_more) TRY(read_sort_key(keys.value, arena, &hit->keys[i]));
    }
    return SDB_OK;
}
