/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_document.c: arguments as JSONB, and paths.
 *
 * Each expression is computed for a whole batch of rows before the next one. So that a text is
 * parsed once for all of them, a running statement keeps the documents of about two batches. They
 * are found by their content, and replaced in FIFO order.
 */
#include "sql-lite-frontend/func/json_document.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"

/* ---- the cache of parsed texts -------------------------------------------------------------- */

enum { CACHED_DOCUMENTS = 2 * ROWS, CACHED_BYTES = 4 << 20, SOLE_DOCUMENT_BYTES = 16 << 20 };

struct parsed_text {
    uint64_t digest;
    struct buffer memory; /* the text, then its JSONB */
    size_t text_size;
};

struct json_cache {
    struct run_cache base;
    const sdb_allocator *allocator;
    unsigned count, next; /* entries that were ever used; the one to replace */
    size_t bytes;
    uint8_t tags[CACHED_DOCUMENTS]; /* a byte of each digest */
    struct parsed_text entries[CACHED_DOCUMENTS];
};

static void free_json_cache(struct run_cache *base)
{
    struct json_cache *cache = (struct json_cache *)base;

    for (unsigned i = 0; i < cache->count; i++)
        sdb__buffer_done(cache->allocator, &cache->entries[i].memory);
    sdb__mem_free(cache->allocator, cache);
}

static struct json_cache *json_cache_of(struct run *run)
{
    struct json_cache *cache = (struct json_cache *)run->json_cache;

    if (cache) return cache;
    cache = sdb__mem_alloc(run->allocator, sizeof *cache);
    if (!cache) return NULL;
    cache->base.free = free_json_cache;
    cache->allocator = run->allocator;
    cache->count = cache->next = 0;
    cache->bytes = 0;
    run->json_cache = &cache->base;
    return cache;
}

static const struct parsed_text *find_parsed(const struct json_cache *cache,
                                             const struct value *text, uint64_t digest)
{
    const uint8_t *at = cache->tags, *end = at + cache->count;

    for (; (at = memchr(at, (uint8_t)digest, (size_t)(end - at))) != NULL; at++) {
        const struct parsed_text *entry = &cache->entries[at - cache->tags];

        if (entry->digest == digest && entry->memory.size && entry->text_size == text->size &&
            memcmp(entry->memory.data, text->data, text->size) == 0)
            return entry;
    }
    return NULL;
}

/* Returns the oldest entry, empty and with room for `size` bytes; NULL without memory. */
static struct parsed_text *replace_entry(struct json_cache *cache, size_t size, uint64_t digest)
{
    const unsigned kept = size > SOLE_DOCUMENT_BYTES ? 1 : 2;
    struct parsed_text *entry;
    sdb_status status;

    if (kept == 1) cache->next = 0;
    entry = &cache->entries[cache->next];
    if (cache->next == cache->count) cache->entries[cache->count++] = (struct parsed_text){0};
    cache->tags[cache->next] = (uint8_t)digest;
    entry->digest = digest;
    entry->memory.size = 0;
    cache->bytes -= entry->memory.capacity;
    if (entry->memory.capacity / 4 > size) sdb__buffer_done(cache->allocator, &entry->memory);
    status = sdb__buffer_reserve(cache->allocator, &entry->memory, size);
    cache->bytes += entry->memory.capacity;
    cache->next = (cache->next + 1) % CACHED_DOCUMENTS;
    /* Large documents make the ring shorter, down to `kept` entries. */
    while (cache->bytes > CACHED_BYTES && cache->count > cache->next && cache->count > kept &&
           entry != &cache->entries[cache->count - 1]) {
        cache->bytes -= cache->entries[--cache->count].memory.capacity;
        sdb__buffer_done(cache->allocator, &cache->entries[cache->count].memory);
    }
    if (cache->bytes > CACHED_BYTES && cache->next == cache->count && cache->count >= 2)
        cache->next = 0;
    return status == SDB_OK ? entry : NULL;
}

static sdb_status parse_cached(const struct call *call, const struct value *text, struct jsonb *out)
{
    const uint64_t digest = sdb__digest(text->data, text->size, 0);
    struct json_cache *cache = json_cache_of(call->run);
    const struct parsed_text *found = cache ? find_parsed(cache, text, digest) : NULL;
    struct parsed_text *entry;
    size_t size;

    if (found) {
        (void)jsonb_read_whole(found->memory.data + text->size, found->memory.size - text->size,
                               out);
        return SDB_OK;
    }
    entry = cache ? replace_entry(cache, text->size + jsonb_parsed_max(text->size), digest) : NULL;
    if (!entry) return SDB_NOMEM;
    size = sdb__jsonb_parse(text->data, text->size, entry->memory.data + text->size);
    memcpy(entry->memory.data, text->data, text->size);
    entry->text_size = text->size;
    if (jsonb_read_whole(entry->memory.data + text->size, size, out)) {
        entry->memory.size = text->size + size;
        return SDB_OK;
    }
    TRY(sdb__jsonb_of_text(call, *text, out)); /* JSON5 */
    if (jsonb_size(out) > jsonb_parsed_max(text->size)) return SDB_OK;
    memcpy(entry->memory.data + text->size, out->from, jsonb_size(out));
    entry->memory.size = text->size + jsonb_size(out);
    return SDB_OK;
}

/* ---- arguments ------------------------------------------------------------------------------ */

/*
 * A blob that is not JSONB is read as text, and the first byte of a short text can look like a
 * header. SDB_END: it is text.
 */
static sdb_status read_blob(const struct call *call, const struct value *blob, struct jsonb *out)
{
    enum { AMBIGUOUS_MAX = 12 };
    struct grown ignored = {0};
    sdb_status status;

    if (!jsonb_read_whole(blob->data, blob->size, out)) return SDB_END;
    if (blob->size > AMBIGUOUS_MAX) return SDB_OK;
    status = sdb__jsonb_render(call, out, 0, &ignored);
    return status == SDB_INVALID ? SDB_END : status;
}

sdb_status sdb__json_own_document(const struct call *call, const struct value *arg,
                                  struct jsonb *out)
{
    const sdb_status status = arg->type == VALUE_BLOB ? read_blob(call, arg, out) : SDB_END;
    struct value text;

    if (status != SDB_END || arg->type == VALUE_NULL) return status;
    TRY(sdb__value_to_text(call->arena, arg, &text));
    return sdb__jsonb_of_text(call, text, out);
}

sdb_status sdb__json_document(const struct call *call, const struct value *arg, struct jsonb *out)
{
    return arg->type == VALUE_TEXT && arg->size ? parse_cached(call, arg, out)
                                                : sdb__json_own_document(call, arg, out);
}

sdb_status sdb__json_edited(const struct call *call, const struct grown *document, bool is_binary,
                            struct value *out)
{
    struct jsonb whole;

    if (is_binary) {
        *out = value_blob(document->data, document->size);
        return SDB_OK;
    }
    if (!jsonb_read_whole(document->data, document->size, &whole)) return sdb__json_malformed();
    /* An edit can nest a document, a path and a value, which may each have the full depth. */
    return sdb__jsonb_to_text(call, &whole, -2 * DEPTH_JSON, out);
}

/* ---- paths ---------------------------------------------------------------------------------- */

/* These two move `members` to what a step names. SDB_END: it is not there. */
static sdb_status find_key(const struct call *call, struct jsonb_members *members,
                           const struct json_step *step)
{
    struct value name = value_text(step->name, step->size), key;
    sdb_status status;

    if (step->string.from && memchr(step->name, '\\', step->size)) {
        uint8_t *text = sdb__arena_alloc(call->arena, step->size);

        if (!text) return SDB_NOMEM;
        name = value_text(text, sdb__json_unescape(step->string, text));
    }
    while ((status = jsonb_next(members)) == SDB_OK) {
        key = value_text(members->key.body, jsonb_body_size(&members->key));
        if (members->key.kind != JSONB_TEXT) TRY(sdb__jsonb_string(call, &members->key, &key));
        if (key.size == name.size && (!key.size || memcmp(key.data, name.data, key.size) == 0))
            break;
    }
    return status;
}

static sdb_status find_index(struct jsonb_members *members, int64_t index, bool *out_is_next)
{
    sdb_status status;
    int64_t at = 0;

    if (index < 0) {
        for (struct jsonb_members all = *members; (status = jsonb_next(&all)) == SDB_OK;) index++;
        if (status != SDB_END || index < 0) return status;
    }
    while ((status = jsonb_next(members)) == SDB_OK && at < index) at++;
    *out_is_next = index == at || index == INT64_MAX;
    return status;
}

static sdb_status take_step(const struct call *call, const struct json_step *step,
                            struct jsonb_place *place)
{
    struct jsonb_members members = jsonb_members_of(&place->parent);

    place->can_add = step->name && members.is_object;
    if (place->parent.kind != (step->name ? JSONB_OBJECT : JSONB_ARRAY)) return SDB_END;
    if (place->depth > DEPTH_JSON) return sdb__json_malformed();
    TRY(step->name ? find_key(call, &members, step)
                   : find_index(&members, step->number, &place->can_add));
    place->value = members.value;
    place->member = members.is_object ? members.key.from : members.value.from;
    return SDB_OK;
}

sdb_status sdb__jsonb_find(const struct call *call, const struct jsonb *document,
                           const struct value *path, uint32_t *ancestors, struct jsonb_place *out)
{
    struct value text = *path;
    sdb_status status = SDB_OK;
    struct json_step step;
    const char *at;
    bool is_valid;

    *out = (struct jsonb_place){.value = *document, .member = document->from};
    if (path->type == VALUE_NULL) return SDB_END;
    if (path->type != VALUE_TEXT) TRY(sdb__value_to_text(call->arena, path, &text));
    text = text_to_nul(text);
    is_valid = text.size && *text.data == '$';
    at = is_valid ? (const char *)text.data + 1 : NULL;
    out->end = is_valid ? (const char *)text.data + text.size : NULL;
    while (is_valid && at < out->end && status >= SDB_OK) {
        if (status == SDB_OK) out->rest = at;
        is_valid = sdb__json_step(&at, out->end, &step);
        if (!is_valid || status != SDB_OK) continue; /* the rest of the path is only checked */
        out->parent = out->value;
        if (ancestors) ancestors[out->depth] = (uint32_t)(out->parent.from - document->from);
        out->depth++;
        status = take_step(call, &step, out);
    }
    return is_valid ? status
                    : FAIL(SDB_INVALID, "bad JSON path: '%.*s'", (int)text.size,
                           text.size ? (const char *)text.data : "");
}
