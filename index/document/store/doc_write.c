/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_write.c: stores documents, and keeps their index entries in step.
 *
 * A change first computes the old and new entries of every index whose fields it touches, and
 * checks the unique ones. Only then does it write, and only the entries that differ.
 *
 * With a TTL index, a document and all its entries are stored with the same expiry. The storage
 * layer hides them at the same instant, and reclaims them in the background.
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "index/document/store/doc_index.h"
#include "index/document/value/doc_extended.h"
#include "index/document/value/doc_key.h"
#include "index/document/value/doc_repeats.h"

/* ---- records ------------------------------------------------------------------------------ */

enum { TRAILER_FIELDS = 4 };

static sdb_status fail_damaged(const struct doc_collection *c)
{
    return FAIL(SDB_CORRUPT, "collection %s has a damaged document; run sdb check and restore a "
                "backup", c->name);
}

sdb_status sdb__record_decode(const struct doc_collection *c, sdb_slice key, sdb_slice value,
                              struct doc_record *out)
{
    const uint8_t *at = value.data, *end = value.size ? at + value.size : at;
    size_t size = doc_size_within(at, end);
    uint64_t fields[TRAILER_FIELDS];

    if (!size || !doc_is_object(at)) return fail_damaged(c);
    for (unsigned i = 0; i < TRAILER_FIELDS; i++) {
        at += size;
        size = sdb__varint_get(at, end, &fields[i]);
        if (!size) return fail_damaged(c);
    }
    if (at + size != end) return fail_damaged(c);
    *out = (struct doc_record){key, value.data,
                               {fields[0], (int64_t)fields[1], (int64_t)(fields[1] + fields[2]), 0},
                               fields[3]};
    return SDB_OK;
}

sdb_status sdb__record_validate(const struct doc_collection *c, const struct doc_record *record)
{
    const sdb_status status =
        sdb__doc_validate_stored(record->document, doc_size(record->document));

    if (status == SDB_LIMIT) return status;
    if (status == SDB_OK && slice_is(sdb__doc_first_name(record->document), "_id")) return SDB_OK;
    return fail_damaged(c);
}

sdb_status sdb__record_retain(struct arena *arena, struct doc_record *record)
{
    const size_t size = doc_size(record->document);
    uint8_t *copy = sdb__arena_alloc(arena, size + record->key.size);

    if (!copy) return FAIL(SDB_NOMEM, "out of memory copying a document");
    record->document = memcpy(copy, record->document, size);
    record->key.data = memcpy(copy + size, record->key.data, record->key.size);
    return SDB_OK;
}

sdb_status sdb__collection_get(struct doc_collection *c, sdb_slice key, struct doc_record *out)
{
    sdb_slice value;

    TRY(sdb_get(c->txn, c->keyspace, key, &value));
    TRY(sdb__record_decode(c, key, value, out));
    return sdb__record_validate(c, out);
}

static sdb_status visit_records(struct doc_collection *c, sdb_cursor *cursor, struct arena *arena,
                                doc_record_fn fn, void *context)
{
    for (unsigned count = 0;; count++) {
        struct doc_record record;
        sdb_slice key, value;

        TRY(sdb_cursor_next(cursor, &key, &value));
        TRY(sdb__record_decode(c, key, value, &record));
        TRY(sdb__record_validate(c, &record));
        sdb__arena_reset(arena);
        TRY(sdb__record_retain(arena, &record));
        TRY(fn(c, &record, context));
        if (count % 128 == 0) TRY(c->host->poll(c->host->context, 0));
    }
}

sdb_status sdb__collection_each(struct doc_collection *c, doc_record_fn fn, void *context)
{
    const uint8_t prefix = PREFIX_DOCUMENT;
    struct arena arena = {.allocator = c->allocator};
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(c->txn, c->keyspace, &(sdb_range){.prefix = {&prefix, 1}}, &cursor));
    status = visit_records(c, cursor, &arena, fn, context);
    sdb_cursor_close(cursor);
    sdb__arena_done(&arena);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status put(struct doc_collection *c, sdb_slice key, sdb_slice value, uint64_t expiry_ms)
{
    return expiry_ms ? sdb_put_expiring(c->txn, c->keyspace, key, value, expiry_ms)
                     : sdb_put(c->txn, c->keyspace, key, value);
}

/* A key that has expired is already gone. */
static sdb_status remove_key(struct doc_collection *c, sdb_slice key)
{
    const sdb_status status = sdb_del(c->txn, c->keyspace, key);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status put_record(struct doc_collection *c, const struct doc_record *record,
                             uint64_t expiry_ms)
{
    const uint64_t created = (uint64_t)record->meta.created_ms;
    const uint64_t fields[TRAILER_FIELDS] = {record->meta.version, created,
                                             (uint64_t)record->meta.updated_ms - created,
                                             record->text_number};
    size_t size = doc_size(record->document);
    uint8_t *value = sdb__arena_alloc(&c->scratch, size + (size_t)TRAILER_FIELDS * VARINT_MAX);

    if (!value) return FAIL(SDB_NOMEM, "out of memory storing a document");
    memcpy(value, record->document, size);
    for (unsigned i = 0; i < TRAILER_FIELDS; i++) size += sdb__varint_put(value + size, fields[i]);
    return put(c, record->key, (sdb_slice){value, size}, expiry_ms);
}

/* ---- index entries ------------------------------------------------------------------------ */

struct difference {
    struct doc_entries before, after;
};

static bool contains(const struct doc_entries *entries, doc_ref key)
{
    return sdb__doc_search(entries->keys, entries->count, key) < entries->count;
}

static sdb_status fail_duplicate(const struct doc_collection *c, const struct doc_index *index,
                                 doc_ref document)
{
    const sdb_slice name = index ? index->name : slice_of("_id_");
    const sdb_slice field = index ? index->fields[0].path.parts[0].name : slice_of("_id");
    char excerpt[DOC_EXCERPT_SIZE];

    return FAIL(SDB_CONSTRAINT, "duplicate key in index %.*s of collection %s: %.*s is %s",
                SLICE_ARGS(name), c->name, SLICE_ARGS(field),
                sdb__doc_excerpt(sdb__doc_field(document, field), excerpt));
}

/* The entries that a stored record has. If they may have drifted, they are looked up. */
static sdb_status find_old_entries(struct doc_collection *c, const struct doc_index *index,
                                   const struct doc_record *old, struct doc_entries *out)
{
    TRY(sdb__index_entries(c, index, old, out));
    return out->may_drift ? sdb__index_stored_entries(c, index, old, out) : SDB_OK;
}

static sdb_status check_unique(struct doc_collection *c, const struct doc_index *index,
                               const struct difference *d, doc_ref document)
{
    for (size_t i = 0; index->is_unique && i < d->after.count; i++) {
        sdb_slice owner;
        sdb_status status;

        if (contains(&d->before, d->after.keys[i])) continue;
        status = sdb_get(c->txn, c->keyspace, doc_payload(d->after.keys[i]), &owner);
        if (status < SDB_OK) return status;
        if (status == SDB_OK && !slice_equals(owner, d->after.value))
            return fail_duplicate(c, index, document);
    }
    return SDB_OK;
}

static sdb_status write_entries(struct doc_collection *c, struct doc_index *index,
                                const struct difference *d, uint64_t expiry_ms, bool rewrites_all)
{
    for (size_t i = 0; i < d->before.count && !MUTANT(doc_old_entries_kept); i++)
        if (!contains(&d->after, d->before.keys[i]))
            TRY(remove_key(c, doc_payload(d->before.keys[i])));
    for (size_t i = 0; i < d->after.count; i++)
        if (rewrites_all || !contains(&d->before, d->after.keys[i]))
            TRY(put(c, doc_payload(d->after.keys[i]), d->after.value, expiry_ms));
    return d->after.has_array ? sdb__index_set_multikey(c, index) : SDB_OK;
}

/* Compares the top-level fields on which the index depends. */
static bool is_untouched(const struct doc_index *index, doc_ref before, doc_ref after)
{
    for (unsigned i = 0; i < index->field_count; i++) {
        const struct doc_path *path = &index->fields[i].path;
        const doc_ref a = path->count ? sdb__doc_field(before, path->parts[0].name) : before;
        const doc_ref b = path->count ? sdb__doc_field(after, path->parts[0].name) : after;

        if (a && b ? !doc_is_identical(a, b) : a != b) return false;
    }
    return !index->partial;
}

/* Replaces `old` with `record`. Either may be NULL. */
static sdb_status change(struct doc_collection *c, const struct doc_record *old,
                         struct doc_record *record)
{
    const struct doc_catalog *catalog = c->catalog;
    struct difference differences[DOC_INDEXES_MAX];
    uint64_t old_expiry = 0, expiry = 0, touched = 0;

    if (old) TRY(sdb__record_expiry(c, old, &old_expiry));
    if (record) TRY(sdb__index_expiry(c, catalog->ttl, record->document, &expiry));
    if (MUTANT(doc_expiry_change_ignored)) old_expiry = expiry;
    for (unsigned i = 0; i < catalog->count; i++) {
        const struct doc_index *index = catalog->indexes[i];

        if (old && record && old_expiry == expiry &&
            is_untouched(index, old->document, record->document))
            continue;
        touched |= UINT64_C(1) << i;
        if (index->is_text) continue;
        TRY(find_old_entries(c, index, old, &differences[i].before));
        TRY(sdb__index_entries(c, index, record, &differences[i].after));
        if (record) TRY(check_unique(c, index, &differences[i], record->document));
    }
    for (unsigned i = 0; i < catalog->count; i++) {
        if (!(touched >> i & 1)) continue;
        TRY(catalog->indexes[i]->is_text
                ? sdb__doc_text_write(c, old, record)
                : write_entries(c, catalog->indexes[i], &differences[i], expiry,
                                old_expiry != expiry));
    }
    if (record) return put_record(c, record, expiry);
    return old ? remove_key(c, old->key) : SDB_OK;
}

sdb_status sdb__collection_reindex(struct doc_collection *c, struct doc_record *record,
                                   struct doc_index *index)
{
    uint64_t expiry;

    sdb__arena_reset(&c->scratch);
    TRY(index ? sdb__record_expiry(c, record, &expiry)
              : sdb__index_expiry(c, c->catalog->ttl, record->document, &expiry));
    for (unsigned i = 0; i < c->catalog->count; i++) {
        struct doc_index *each = c->catalog->indexes[i];
        struct difference d = {.before.count = 0};

        if (index && each != index) continue;
        if (each->is_text) {
            if (index) TRY(sdb__doc_text_check_language(index, NULL, record->document));
            TRY(sdb__doc_text_write(c, NULL, record));
            continue;
        }
        TRY(sdb__index_entries(c, each, record, &d.after));
        if (!index && d.after.may_drift) TRY(sdb__index_stored_entries(c, each, record, &d.before));
        TRY(check_unique(c, each, &d, record->document));
        TRY(write_entries(c, each, &d, expiry, true));
    }
    return !index || index->is_text ? put_record(c, record, expiry) : SDB_OK;
}

/* ---- new content -------------------------------------------------------------------------- */

/* A stored document must survive a round trip through Extended JSON, which dumps depend on. */
static sdb_status check_storable(doc_ref container, unsigned depth)
{
    if (depth == DOC_STORED_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "a stored document may be nested at most %d levels deep",
                    DOC_STORED_DEPTH_MAX);
    for (struct doc_iter it = doc_iterate(container); doc_next(&it);) {
        if (slice_is_operator(it.name) && sdb__doc_is_wrapper_name(it.name))
            return FAIL(SDB_INVALID, "a stored field cannot be named %.*s, which Extended JSON "
                        "reserves", SLICE_ARGS(it.name));
        if (doc_is_container(it.value)) TRY(check_storable(it.value, depth + 1));
    }
    return SDB_OK;
}

/*
 * An ObjectId has 32 bits of seconds, 10 of milliseconds and 54 that start at random. Ids from one
 * handle increase, and so do those from different milliseconds.
 */
static void generate_id(struct doc_collection *c, uint8_t id[1 + DOC_OID_SIZE])
{
    if (c->host->now_ms > c->last_id_ms) {
        c->last_id_ms = c->host->now_ms;
        c->last_id_rest = (uint64_t)(c->last_id_ms % 1000) << 54 | random_next(&c->random) >> 11;
    }
    id[0] = TAG_OID;
    put_u32(id + 1, __builtin_bswap32((uint32_t)(c->last_id_ms / 1000)));
    put_u64(id + 5, __builtin_bswap64(++c->last_id_rest));
}

/* Gives the document `id` as its first field, and no other _id. */
static sdb_status put_id_first(struct doc_collection *c, doc_ref id, bool has_id, doc_ref *document)
{
    const sdb_slice fields = doc_payload(*document);
    struct doc_builder b = {.arena = &c->scratch};
    struct doc_iter it = doc_iterate(*document);

    if (doc_next(&it) && it.value == id) return SDB_OK;
    sdb__doc_open(&b, TAG_OBJECT);
    sdb__doc_add_field(&b, slice_of("_id"), id);
    if (!has_id) doc_append(&b, fields.data, fields.size);
    for (it = doc_iterate(*document); has_id && doc_next(&it);)
        if (!slice_is(it.name, "_id")) sdb__doc_add_field(&b, it.name, it.value);
    sdb__doc_close(&b, 0);
    return sdb__doc_finish(&b, document);
}

sdb_status sdb__collection_key(struct arena *arena, doc_ref id, sdb_slice *out)
{
    struct doc_builder b = {.arena = arena, .max_size = DOC_KEY_BYTES_MAX};

    if (doc_is_array(id) || doc_type(id) == DOC_REGEX || *id == TAG_UNDEFINED)
        return FAIL(SDB_INVALID, "_id cannot have type %s", sdb__doc_type_name(doc_type(id)));
    doc_append_byte(&b, PREFIX_DOCUMENT);
    sdb__doc_add_sort_key(&b, id);
    *out = doc_builder_bytes(&b);
    if (b.size <= DOC_ID_KEY_MAX) return b.status;
    return FAIL(SDB_LIMIT, "the key of an _id exceeds the limit of %d bytes", DOC_ID_KEY_MAX);
}

static sdb_status check_document(doc_ref document)
{
    if (doc_is_object(document)) return check_storable(document, 0);
    return FAIL(SDB_INVALID, "a document must be an object, got %s",
                sdb__doc_type_name(doc_type(document)));
}

sdb_status sdb__collection_insert(struct doc_collection *c, doc_ref document,
                                  const struct doc_meta *meta, doc_ref *out_id)
{
    struct doc_record record = {.document = document,
                                .meta = {1, c->host->now_ms, c->host->now_ms, 0}};
    uint8_t generated[1 + DOC_OID_SIZE];
    doc_ref given;
    sdb_slice existing;
    sdb_status status;

    sdb__arena_reset(&c->scratch);
    TRY(check_document(document));
    if (meta) record.meta = *meta;
    else TRY(sdb__doc_merge_repeats(&c->scratch, &record.document));
    if (!record.meta.version) record.meta.version = 1;
    given = doc_get(record.document, "_id");
    if (!given) generate_id(c, generated);
    TRY(put_id_first(c, given ? given : generated, given != NULL, &record.document));
    *out_id = doc_get(record.document, "_id");
    if (!meta || !meta->version) {
        if (c->catalog->validator) TRY(sdb__collection_validate(c, record.document));
        TRY(sdb__doc_text_check_language(c->catalog->text_index, NULL, record.document));
    }
    TRY(sdb__collection_key(&c->scratch, *out_id, &record.key));
    status = given ? sdb_get(c->txn, c->keyspace, record.key, &existing) : SDB_NOTFOUND;
    if (status == SDB_OK) return fail_duplicate(c, NULL, record.document);
    return status == SDB_NOTFOUND ? change(c, NULL, &record) : status;
}

sdb_status sdb__collection_replace(struct doc_collection *c, const struct doc_record *old,
                                   doc_ref document)
{
    const doc_ref old_id = doc_get(old->document, "_id");
    struct doc_record record = *old;
    doc_ref id;

    sdb__arena_reset(&c->scratch);
    TRY(check_document(document));
    TRY(sdb__doc_merge_repeats(&c->scratch, &document));
    id = doc_get(document, "_id");
    if (id && sdb__doc_compare(id, old_id))
        return FAIL(SDB_INVALID, "an update cannot change _id");
    record.document = document;
    record.meta.version++;
    if (c->host->now_ms > record.meta.updated_ms) record.meta.updated_ms = c->host->now_ms;
    TRY(put_id_first(c, id ? id : old_id, id != NULL, &record.document));
    if (c->catalog->validator) TRY(sdb__collection_validate(c, record.document));
    TRY(sdb__doc_text_check_language(c->catalog->text_index, old->document, record.document));
    return change(c, old, &record);
}

sdb_status sdb__collection_delete(struct doc_collection *c, const struct doc_record *old)
{
    sdb__arena_reset(&c->scratch);
    return change(c, old, NULL);
}
