/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_catalog.c: a collection's list of indexes.
 *
 * The list is data in the collection's keyspace, not part of the SQL schema, so each statement
 * reads it in its own snapshot. It is compiled again only when its bytes have changed.
 */
#include "engine/base/clock.h"
#include "index/document/store/doc_index.h"
#include "index/kv/core/above.h"
#include "index/model/model.h"

static const sdb_slice catalog_key = {"\x10", 1};

void sdb__collection_init(struct doc_collection *c, sdb_keyspace *keyspace,
                          const sdb_allocator *allocator, const char *name)
{
    *c = (struct doc_collection){.keyspace = keyspace, .allocator = allocator, .name = name,
                                 .scratch.allocator = allocator, .random = sdb__random_seed()};
}

void sdb__catalog_release(struct doc_catalog *catalog)
{
    if (!catalog || --catalog->users) return;
    sdb_text_close(catalog->text);
    sdb__doc_program_done(&catalog->program);
    sdb__mem_free(catalog->program.arena.allocator, catalog);
}

void sdb__collection_done(struct doc_collection *c)
{
    sdb__catalog_release(c->catalog);
    sdb__arena_done(&c->scratch);
}

struct doc_index *sdb__catalog_find(const struct doc_catalog *catalog, sdb_slice name)
{
    for (unsigned i = 0; i < catalog->count; i++)
        if (slice_equals(catalog->indexes[i]->name, name)) return catalog->indexes[i];
    return NULL;
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status compile_validator(struct doc_program *p, doc_ref spec, struct doc_filter **out)
{
    TRY(sdb__doc_filter(p, spec, out));
    return sdb__doc_refuse_searches(*out, "a validator");
}

/*
 * The value is a version byte and an array: each index's number, followed by its definition, and
 * perhaps null, followed by the validator.
 */
static sdb_status decode(struct doc_catalog *catalog, sdb_slice value)
{
    uint8_t *copy = sdb__doc_alloc(&catalog->program, value.size + 1);
    uint64_t numbers = 0;

    if (!copy) return SDB_NOMEM;
    if (!value.size) return FAIL(SDB_CORRUPT, "it is empty");
    catalog->stored = (sdb_slice){memcpy(copy, value.data, value.size), value.size};
    TRY(sdb__doc_validate_stored(copy + 1, value.size - 1));
    if (!*copy || !doc_is_array(copy + 1))
        return FAIL(SDB_CORRUPT, "its header is invalid");
    for (struct doc_iter it = doc_iterate(copy + 1); doc_next(&it);) {
        const int64_t number = doc_is_integer(it.value) ? doc_integer(it.value) : -1;
        struct doc_index *index;

        if (*it.value == TAG_NULL && *copy >= 2 && !catalog->validator && doc_next(&it)) {
            catalog->validator_spec = it.value;
            TRY(compile_validator(&catalog->program, it.value, &catalog->validator));
            continue;
        }
        if (number < 0 || number >= DOC_INDEXES_MAX || numbers >> number & 1 || !doc_next(&it))
            return FAIL(SDB_CORRUPT, "an index has an invalid number");
        numbers |= UINT64_C(1) << number;
        TRY(sdb__index_compile(&catalog->program, it.value, &index));
        index->number = (uint8_t)number;
        catalog->indexes[catalog->count++] = index;
        if (index->is_text) catalog->text_index = index;
        if (index->ttl_ms >= 0) catalog->ttl = index;
    }
    return SDB_OK;
}

static sdb_status load(struct doc_collection *c, sdb_slice value)
{
    struct doc_catalog *catalog;
    sdb_status status;

    if (value.size && *(const uint8_t *)value.data > DOC_FORMAT_VERSION)
        return FAIL(SDB_INVALID, "collection %s has format version %u, which needs a newer sdb",
                    c->name, *(const uint8_t *)value.data);
    catalog = sdb__mem_zalloc(c->allocator, 1, sizeof *catalog);
    if (!catalog) return FAIL(SDB_NOMEM, "out of memory opening collection %s", c->name);
    catalog->users = 1;
    catalog->program.arena.allocator = c->allocator;
    status = decode(catalog, value);
    sdb__catalog_release(status == SDB_OK ? c->catalog : catalog);
    if (status == SDB_OK) c->catalog = catalog;
    if (status == SDB_OK || status == SDB_NOMEM || status == SDB_LIMIT) return status;
    return sdb__status_add(SDB_CORRUPT, "cannot read the index list of collection %s", c->name);
}

/* The read is untracked, because a change of the list locks the whole keyspace. */
static sdb_status refresh(struct doc_collection *c)
{
    const unsigned saved = sdb__model_untracked_begin(c->txn);
    sdb_slice value = {NULL, 0};
    const sdb_status status = sdb_get(c->txn, c->keyspace, catalog_key, &value);

    sdb__model_untracked_end(c->txn, saved);
    if (status < SDB_OK) return status;
    if (!c->catalog || !slice_equals(value, c->catalog->stored)) TRY(load(c, value));
    for (unsigned i = 0; c->catalog && i < c->catalog->count; i++)
        c->catalog->indexes[i]->multikey = MULTIKEY_UNKNOWN;
    return SDB_OK;
}

sdb_status sdb__collection_attach(struct doc_collection *c, sdb_txn *txn, bool is_writer,
                                  const struct doc_host *host)
{
    const uint64_t snapshot = sdb__txn_sight(txn);
    const bool is_known = snapshot ? snapshot == c->snapshot : c->is_current && txn == c->txn;

    c->txn = txn;
    c->host = host;
    if (is_known) return SDB_OK;
    c->snapshot = 0;
    c->is_current = false;
    TRY(refresh(c));
    c->snapshot = snapshot;
    c->is_current = is_writer;
    return SDB_OK;
}

/* ---- writing ------------------------------------------------------------------------------ */

static void add_index(struct doc_builder *b, const struct doc_index *index)
{
    sdb__doc_add_number(b, index->number);
    sdb__doc_add(b, index->spec);
}

/* Writes the list without `removed` and with `added`, and loads it. Any of them may be NULL. */
static sdb_status store(struct doc_collection *c, const struct doc_index *removed,
                        const struct doc_index *added, doc_ref validator)
{
    struct doc_builder b = {.allocator = c->allocator};
    size_t start;
    sdb_status status;

    doc_append_byte(&b, DOC_FORMAT_VERSION);
    start = sdb__doc_open(&b, TAG_ARRAY);
    for (unsigned i = 0; c->catalog && i < c->catalog->count; i++)
        if (c->catalog->indexes[i] != removed) add_index(&b, c->catalog->indexes[i]);
    if (added) add_index(&b, added);
    if (validator) sdb__doc_add(&b, sdb__doc_null);
    if (validator) sdb__doc_add(&b, validator);
    sdb__doc_close(&b, start);
    status = b.status;
    if (status == SDB_OK) status = sdb__doc_validate(b.data + 1, b.size - 1); /* its depth */
    if (status == SDB_OK) status = sdb_put(c->txn, c->keyspace, catalog_key, doc_builder_bytes(&b));
    doc_builder_done(&b);
    return status == SDB_OK ? refresh(c) : status;
}

sdb_status sdb__collection_create(struct doc_collection *c, sdb_txn *txn)
{
    c->txn = txn;
    return store(c, NULL, NULL, NULL);
}

static sdb_status reindex_record(struct doc_collection *c, struct doc_record *record, void *index)
{
    return sdb__collection_reindex(c, record, index);
}

/* A new definition `a` without a textIndexVersion fits an index of any version. */
static bool is_same_definition(const struct doc_index *a, const struct doc_index *b)
{
    const bool omits = doc_get(b->spec, "textIndexVersion") &&
                       !doc_get(a->spec, "textIndexVersion");

    if (sdb__doc_count(a->spec) + omits != sdb__doc_count(b->spec)) return false;
    for (struct doc_iter it = doc_iterate(a->spec); doc_next(&it);)
        if (sdb__doc_compare(it.value, sdb__doc_field(b->spec, it.name))) return false;
    return true;
}

/* SDB_EXISTS: the collection has this index already. */
static sdb_status check_new_index(const struct doc_collection *c, const struct doc_index *index)
{
    const struct doc_catalog *catalog = c->catalog;
    const struct doc_index *other = sdb__catalog_find(catalog, index->name);

    if (other && is_same_definition(index, other)) return SDB_EXISTS;
    if (index->field_count == 1 && slice_is(index->fields[0].path.text, "_id") &&
        !index->fields[0].is_hashed && !index->is_text && !index->is_geo && index->ttl_ms < 0)
        return SDB_EXISTS;
    if (other || slice_is(index->name, "_id_"))
        return FAIL(SDB_INVALID, "collection %s has a different index named %.*s; drop it first",
                    c->name, SLICE_ARGS(index->name));
    if ((index->is_text || index->ttl_ms >= 0) && (catalog->text_index || catalog->ttl))
        return FAIL(SDB_INVALID, "a collection may have one text index or one TTL index, and %s "
                    "has %.*s", c->name,
                    SLICE_ARGS((catalog->ttl ? catalog->ttl : catalog->text_index)->name));
    if (catalog->count == DOC_INDEXES_MAX)
        return FAIL(SDB_LIMIT, "a collection may have at most %d indexes", DOC_INDEXES_MAX);
    return SDB_OK;
}

/* A stored text index without a version is older, and keeps its tokenizer. */
static sdb_status add_text_version(struct doc_program *p, struct doc_index **index)
{
    const sdb_slice fields = doc_payload((*index)->spec);
    struct doc_builder b = {.arena = &p->arena};

    if (!(*index)->is_text || doc_get((*index)->spec, "textIndexVersion")) return SDB_OK;
    sdb__doc_open(&b, TAG_OBJECT);
    doc_append(&b, fields.data, fields.size);
    doc_add_key(&b, "textIndexVersion");
    sdb__doc_add_number(&b, DOC_TEXT_VERSION);
    sdb__doc_close(&b, 0);
    TRY(b.status);
    return sdb__index_compile(p, b.data, index);
}

static sdb_status create_index(struct doc_collection *c, struct doc_program *p, doc_ref spec)
{
    struct doc_index *index;
    struct doc_builder wrapped = {.arena = &p->arena};
    uint64_t used = 0;

    if (!doc_is_object(doc_get(spec, "key"))) { /* it is only the key */
        sdb__doc_open(&wrapped, TAG_OBJECT);
        sdb__doc_add_field(&wrapped, slice_of("key"), spec);
        sdb__doc_close(&wrapped, 0);
        TRY(sdb__doc_finish(&wrapped, &spec));
    }
    TRY(sdb__index_compile(p, spec, &index));
    TRY(check_new_index(c, index));
    TRY(add_text_version(p, &index));
    TRY(sdb__txn_claim(c->txn, c->keyspace));
    for (unsigned i = 0; i < c->catalog->count; i++)
        used |= UINT64_C(1) << c->catalog->indexes[i]->number;
    index->number = (uint8_t)__builtin_ctzll(~used);
    TRY(store(c, NULL, index, c->catalog->validator_spec));
    index = c->catalog->indexes[c->catalog->count - 1];
    if (index->is_text) TRY(sdb__doc_text_open(c));
    return sdb__collection_each(c, reindex_record, index->ttl_ms >= 0 ? NULL : index);
}

sdb_status sdb__collection_create_index(struct doc_collection *c, doc_ref spec)
{
    struct doc_program program = {.arena.allocator = c->allocator};
    const sdb_status status = create_index(c, &program, spec);

    sdb__doc_program_done(&program);
    return status == SDB_EXISTS ? SDB_OK : status;
}

sdb_status sdb__collection_drop_index(struct doc_collection *c, sdb_slice name)
{
    const struct doc_index *index = sdb__catalog_find(c->catalog, name);
    const bool was_ttl = index == c->catalog->ttl;

    if (!index)
        return FAIL(SDB_INVALID, "collection %s has no index named %.*s that can be dropped",
                    c->name, SLICE_ARGS(name));
    TRY(sdb__txn_claim(c->txn, c->keyspace));
    if (index->is_text) TRY(sdb__doc_text_clear(c));
    for (uint8_t prefix[] = {PREFIX_ENTRY, index->number}; *prefix <= PREFIX_MULTIKEY; ++*prefix)
        TRY(sdb_del_range(c->txn, c->keyspace, &(sdb_range){.prefix = {prefix, sizeof prefix}}));
    TRY(store(c, index, NULL, c->catalog->validator_spec));
    return was_ttl ? sdb__collection_each(c, reindex_record, NULL) : SDB_OK;
}

sdb_status sdb__collection_set_validator(struct doc_collection *c, doc_ref spec)
{
    struct doc_program program = {.arena.allocator = c->allocator};
    struct doc_filter *filter;
    const sdb_status status = compile_validator(&program, spec, &filter);

    sdb__doc_program_done(&program);
    TRY(status);
    if (doc_get(spec, "validationLevel") || doc_get(spec, "validationAction"))
        return FAIL(SDB_INVALID, "validationLevel and validationAction are not supported; to test "
                    "a field of that name, put the condition in $and");
    if (spec && !doc_payload(spec).size) spec = NULL;
    TRY(sdb__txn_claim(c->txn, c->keyspace));
    return store(c, NULL, NULL, spec);
}
