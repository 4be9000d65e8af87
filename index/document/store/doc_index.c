/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_index.c: index definitions and index keys.
 *
 * An array gives one key for each element. Fields that pass through the same array take their
 * values from the same element. Different arrays give every combination, up to a limit.
 * A missing field is null, and an empty array is undefined.
 */
#include "index/document/store/doc_index.h"

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "index/document/store/doc_geo_index.h"
#include "index/document/value/doc_key.h"
#include "index/document/value/doc_number.h"
#include "index/model/model.h"

/* ---- definitions -------------------------------------------------------------------------- */

static sdb_status compile_field(struct doc_program *p, struct doc_index *index, sdb_slice name,
                                doc_ref kind)
{
    struct doc_index_field *field = &index->fields[index->field_count];
    const bool is_text = doc_is_string(kind) && slice_is(doc_payload(kind), "text");
    char excerpt[DOC_EXCERPT_SIZE];

    field->is_hashed = doc_is_string(kind) && slice_is(doc_payload(kind), "hashed");
    index->is_geo |= doc_is_string(kind) && slice_is(doc_payload(kind), "2dsphere");
    if (index->is_geo && index->field_count)
        return FAIL(SDB_INVALID, "a compound 2dsphere index is not supported");
    if (!is_text && !field->is_hashed && !index->is_geo &&
        (!doc_is_number(kind) || !sdb__doc_is_true(kind)))
        return FAIL(SDB_INVALID, "unsupported index type %s; use 1, -1, \"hashed\", \"text\" or "
                    "\"2dsphere\"", sdb__doc_excerpt(kind, excerpt));
    if (index->field_count && is_text != index->is_text)
        return FAIL(SDB_INVALID, "a text index cannot have fields of other types");
    field->is_descending = doc_is_number(kind) && sdb__doc_double(kind) < 0;
    index->is_text = is_text;
    for (unsigned i = 0; i < index->field_count; i++)
        if (slice_equals(index->fields[i].path.text, name))
            return FAIL(SDB_INVALID, "the index has \"%.*s\" twice", SLICE_ARGS(name));
    index->weights[index->field_count++] = 1;
    field->path.text = name;
    return is_text && slice_is(name, "$**") ? SDB_OK
                                            : sdb__doc_path(p, name, PATH_FIELD, &field->path);
}

/* Snowball's rules need letters such as the Cyrillic short I, so they lose only Latin accents. */
static sdb_status choose_tokenizer(struct doc_index *index, sdb_slice language, doc_ref version)
{
    const bool is_snowball = !sdb__doc_is_listed(language, "none english");
    const char *options = is_snowball ? " unicode61 remove_diacritics 2" : " remove_diacritics all";
    int64_t number = 0;

    if (version && (!index->is_text || !sdb__number_exact(version, &number) ||
                    number != DOC_TEXT_VERSION))
        return FAIL(SDB_INVALID, "textIndexVersion must be %d, for a text index", DOC_TEXT_VERSION);
    if (slice_is(language, "none")) language = slice_of("unicode61");
    c_snprintf(index->tokenizer, sizeof index->tokenizer, "%s%s%.*s%s", version ? "unspaced " : "",
               is_snowball ? "snowball " : "", SLICE_ARGS(language), version ? options : "");
    return SDB_OK;
}

static sdb_status choose_scoring(struct doc_index *index, doc_ref scoring)
{
    const sdb_slice name = doc_is_string(scoring) ? doc_payload(scoring) : slice_of("");

    index->scores_by_bm25 = slice_is(name, "bm25");
    if (!scoring || (index->is_text && (index->scores_by_bm25 || slice_is(name, "mongodb"))))
        return SDB_OK;
    return FAIL(SDB_INVALID, "scoring must be \"bm25\" or \"mongodb\", for a text index");
}

static sdb_status compile_text_options(struct doc_index *index, doc_ref spec)
{
    const doc_ref language = doc_get(spec, "default_language"), weights = doc_get(spec, "weights");
    const sdb_slice name = doc_is_string(language) ? doc_payload(language) : slice_of("english");
    bool is_valid = (!language || doc_is_string(language)) && name.size && name.size < 32;

    if (!index->is_text && (language || weights))
        return FAIL(SDB_INVALID, "default_language and weights need a text index");
    for (size_t i = 0; i < name.size; i++) is_valid &= ascii_is_lower(((const char *)name.data)[i]);
    if (!is_valid) return FAIL(SDB_INVALID, "default_language must be \"none\" or a language");
    TRY(choose_tokenizer(index, name, doc_get(spec, "textIndexVersion")));
    TRY(choose_scoring(index, doc_get(spec, "scoring")));
    if (weights && !doc_is_object(weights)) return FAIL(SDB_INVALID, "weights must be an object");
    for (struct doc_iter it = doc_iterate(weights); doc_next(&it);) {
        const double weight = doc_is_number(it.value) ? sdb__doc_double(it.value) : 0;
        unsigned i = 0;

        while (i < index->field_count && !slice_equals(index->fields[i].path.text, it.name)) i++;
        if (i == index->field_count || !(weight > 0 && weight < 100000))
            return FAIL(SDB_INVALID, "the weight of \"%.*s\" must be above 0 and below 100000, for "
                        "a field of the index", SLICE_ARGS(it.name));
        index->weights[i] = weight;
    }
    return SDB_OK;
}

static sdb_status compile_options(struct doc_program *p, struct doc_index *index, doc_ref spec)
{
    const doc_ref ttl = doc_get(spec, "expireAfterSeconds");
    const doc_ref partial = doc_get(spec, "partialFilterExpression");
    struct doc_filter *filter = NULL;
    bool is_hashed = false;
    int64_t seconds = 0;

    index->is_unique = sdb__doc_is_true(doc_get(spec, "unique"));
    index->is_sparse = sdb__doc_is_true(doc_get(spec, "sparse"));
    for (unsigned i = 0; i < index->field_count; i++) is_hashed |= index->fields[i].is_hashed;
    if ((is_hashed || index->is_text) && (index->is_unique || ttl))
        return FAIL(SDB_INVALID, "a hashed or text index cannot be unique or expire documents");
    if (index->is_geo && (index->is_unique || ttl || partial))
        return FAIL(SDB_INVALID, "a 2dsphere index cannot be unique or partial, or expire "
                    "documents");
    if (ttl && (!sdb__number_truncate(ttl, &seconds) || seconds < 0 || seconds > INT32_MAX ||
                index->field_count > 1))
        return FAIL(SDB_INVALID, "expireAfterSeconds must be between 0 and %d, for an index of "
                    "one field", INT32_MAX);
    index->ttl_ms = ttl ? seconds * 1000 : -1;
    if (partial) TRY(sdb__doc_filter(p, partial, &filter));
    index->partial = filter;
    index->has_drifting_filter = filter && (sdb__doc_filter_find(filter, FILTER_REGEX) ||
                                            sdb__doc_filter_find(filter, FILTER_SCHEMA) ||
                                            sdb__doc_filter_find(filter, FILTER_GEO));
    if (filter && (index->is_text || sdb__doc_filter_find(filter, FILTER_EXPR) ||
                   sdb__doc_filter_find(filter, FILTER_TEXT) ||
                   sdb__doc_filter_find(filter, FILTER_NEAR)))
        return FAIL(SDB_INVALID, "a partial index cannot be a text index, or use $expr or $text, "
                    "or $near");
    return compile_text_options(index, spec);
}

/* Rewrites the definition with its name first. The default is as in MongoDB: a_1_b_-1. */
static sdb_status add_name(struct doc_program *p, struct doc_index *index, doc_ref spec)
{
    const doc_ref name = doc_get(spec, "name");
    struct doc_builder b = {.arena = &p->arena};
    size_t start;

    if (name && (!doc_is_string(name) || !doc_payload(name).size))
        return FAIL(SDB_INVALID, "the name of an index must be a non-empty string");
    sdb__doc_open(&b, TAG_OBJECT);
    doc_add_key(&b, "name");
    start = sdb__doc_open(&b, TAG_STRING);
    if (name) doc_append(&b, doc_payload(name).data, doc_payload(name).size);
    for (struct doc_iter it = doc_iterate(doc_get(spec, "key")); !name && doc_next(&it);) {
        char number[DOC_NUMBER_TEXT];

        doc_append(&b, it.name.data, it.name.size);
        doc_append_byte(&b, '_');
        if (doc_is_number(it.value)) doc_append(&b, number, sdb__number_text(it.value, number));
        else doc_append(&b, doc_payload(it.value).data, doc_payload(it.value).size);
        if (it.at != it.end) doc_append_byte(&b, '_');
    }
    sdb__doc_close(&b, start);
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);)
        if (!slice_is(it.name, "name")) sdb__doc_add_field(&b, it.name, it.value);
    sdb__doc_close(&b, 0);
    TRY(sdb__doc_finish(&b, &index->spec));
    index->name = doc_payload(doc_get(index->spec, "name"));
    return SDB_OK;
}

sdb_status sdb__index_compile(struct doc_program *p, doc_ref spec, struct doc_index **out)
{
    const doc_ref key = doc_get(spec, "key");
    struct doc_index *index = *out = sdb__doc_alloc(p, sizeof *index);

    if (!index) return SDB_NOMEM;
    TRY(sdb__doc_check_names(spec, "an index", "key name unique sparse expireAfterSeconds scoring "
                             "partialFilterExpression weights default_language textIndexVersion"));
    if (!doc_is_object(key) || !doc_payload(key).size)
        return FAIL(SDB_INVALID, "an index needs a key, such as {\"name\":1}");
    if (sdb__doc_count(key) > DOC_INDEX_FIELDS_MAX)
        return FAIL(SDB_LIMIT, "an index may have at most %d fields", DOC_INDEX_FIELDS_MAX);
    for (struct doc_iter it = doc_iterate(key); doc_next(&it);)
        TRY(compile_field(p, index, it.name, it.value));
    TRY(compile_options(p, index, spec));
    return add_name(p, index, spec);
}

/* ---- keys --------------------------------------------------------------------------------- */

void sdb__index_add_key(struct doc_builder *b, const struct doc_index_field *field, doc_ref v)
{
    const size_t start = b->size;
    uint64_t hash;

    sdb__doc_add_sort_key(b, v);
    if (field->is_descending) doc_invert_key(b, start);
    if (!field->is_hashed || b->status != SDB_OK) return;
    hash = htole64(sdb__digest(b->data + start, b->size - start, 0));
    b->size = start + 1;
    doc_append(b, &hash, sizeof hash);
}

/* How far a field's path has been followed. Beyond its end, `value` is an array's element. */
struct place {
    doc_ref value;
    unsigned part;
};

struct generator {
    const struct doc_index *index;
    struct doc_builder keys;
    sdb_slice suffix;
    struct doc_env *env;
    size_t count;
    bool has_array, has_value;
};

/* Follows a path until it ends, or meets an array that must be expanded. Returns that array. */
static doc_ref advance(struct generator *g, const struct doc_path *path, struct place *at)
{
    for (; at->value && at->part < path->count; at->part++) {
        const struct doc_part *part = &path->parts[at->part];

        if (!doc_is_array(at->value)) {
            at->value = sdb__doc_field(at->value, part->name);
            continue;
        }
        if (part->position < 0) return at->value;
        g->has_array = true;
        for (struct doc_iter it = doc_iterate(at->value); doc_next(&it);)
            if (sdb__doc_field(it.value, part->name))
                return EVAL_FAIL(g->env, "cannot index \"%.*s\": it is both a position and a "
                                 "field name in an array", SLICE_ARGS(path->text));
        at->value = sdb__doc_element(at->value, (size_t)part->position);
    }
    return at->part == path->count && doc_is_array(at->value) ? at->value : NULL;
}

static void add_entry(struct generator *g, const struct place *places)
{
    const struct doc_index *index = g->index;
    const size_t start = sdb__doc_open(&g->keys, TAG_STRING);

    doc_append(&g->keys, (uint8_t[]){PREFIX_ENTRY, index->number}, ENTRY_PREFIX_SIZE);
    for (unsigned i = 0; i < index->field_count; i++) {
        sdb__index_add_key(&g->keys, &index->fields[i],
                           places[i].value ? places[i].value : sdb__doc_null);
        g->has_value |= places[i].value != NULL;
    }
    if (g->keys.size - start > DOC_INDEX_KEY_MAX)
        sdb__doc_fail(g->env, FAIL(SDB_LIMIT, "a key of index %.*s exceeds the limit of %d bytes; "
                                   "use a hashed index", SLICE_ARGS(index->name),
                                   DOC_INDEX_KEY_MAX));
    if (++g->count > DOC_INDEX_ENTRIES_MAX)
        sdb__doc_fail(g->env, FAIL(SDB_LIMIT, "a document may have at most %d keys in index %.*s",
                                   DOC_INDEX_ENTRIES_MAX, SLICE_ARGS(index->name)));
    doc_append(&g->keys, g->suffix.data, g->suffix.size);
    sdb__doc_close(&g->keys, start);
}

static void generate(struct generator *g, struct place *places)
{
    static const uint8_t undefined[] = {TAG_UNDEFINED};
    const struct doc_index *index = g->index;
    struct place inner[DOC_INDEX_FIELDS_MAX];
    struct doc_iter it;
    doc_ref array = NULL;
    uint32_t waiting = 0;

    for (unsigned i = 0; i < index->field_count; i++) {
        const doc_ref met = advance(g, &index->fields[i].path, &places[i]);

        if (!met) continue;
        if (index->fields[i].is_hashed)
            EVAL_FAIL(g->env, "the hashed field \"%.*s\" of index %.*s cannot hold an array",
                      SLICE_ARGS(index->fields[i].path.text), SLICE_ARGS(index->name));
        if (array && met != array) continue;
        array = met;
        waiting |= 1u << i;
    }
    if (!array) add_entry(g, places);
    g->has_array |= array != NULL;
    it = doc_iterate(array);
    for (bool is_first = true; array && (doc_next(&it) || is_first); is_first = false) {
        if (!doc_env_step(g->env) || g->keys.status != SDB_OK) return;
        memcpy(inner, places, sizeof inner);
        for (unsigned i = 0; i < index->field_count; i++) {
            if (!(waiting >> i & 1)) continue;
            if (places[i].part == index->fields[i].path.count)
                inner[i] = (struct place){it.value ? it.value : undefined, places[i].part + 1};
            else
                inner[i].value = doc_is_object(it.value) ? it.value : NULL;
        }
        generate(g, inner);
    }
}

static void remove_duplicates(struct doc_entries *entries)
{
    size_t kept = 1;

    for (size_t i = 1; i < entries->count; i++)
        if (!doc_is_identical(entries->keys[i], entries->keys[kept - 1]))
            entries->keys[kept++] = entries->keys[i];
    entries->count = kept;
}

static sdb_status list_entries(struct doc_collection *c, const struct doc_index *index,
                               const struct doc_record *record, bool lists_possible,
                               struct doc_entries *out)
{
    struct doc_env env = collection_env(c, &c->scratch);
    struct generator g = {.index = index, .env = &env,
                          .keys = {.arena = &c->scratch, .max_size = DOC_KEY_BYTES_MAX}};
    struct place places[DOC_INDEX_FIELDS_MAX] = {{NULL, 0}};
    uint8_t *size;
    doc_ref keys;

    *out = (struct doc_entries){.may_drift = record && index->has_drifting_filter};
    if (!record || (index->partial && !lists_possible &&
                    !sdb__doc_matches(index->partial, record->document, &env)))
        return env.status;
    out->value = (sdb_slice){(const char *)record->key.data + 1, record->key.size - 1};
    if (!index->is_unique) {
        g.suffix = out->value;
        size = sdb__arena_alloc(&c->scratch, VARINT_MAX);
        if (!size) return FAIL(SDB_NOMEM, "out of memory indexing a document");
        out->value = (sdb_slice){size, sdb__varint_put(size, g.suffix.size)};
    }
    for (unsigned i = 0; i < index->field_count; i++)
        places[i] = (struct place){record->document, 0};
    sdb__doc_open(&g.keys, TAG_ARRAY);
    if (index->is_geo)
        g.has_array = sdb__geo_index_keys(index, record->document, g.suffix, lists_possible,
                                          &g.keys, &env, &out->may_drift);
    else
        generate(&g, places);
    keys = doc_env_close(&env, &g.keys);
    if (env.status != SDB_OK || (index->is_geo ? !doc_payload(keys).size
                                               : index->is_sparse && !g.has_value))
        return env.status;
    out->has_array = g.has_array;
    TRY(sdb__doc_list(&c->scratch, keys, true, &out->keys, &out->count));
    remove_duplicates(out);
    return SDB_OK;
}

sdb_status sdb__index_entries(struct doc_collection *c, const struct doc_index *index,
                              const struct doc_record *record, struct doc_entries *out)
{
    return list_entries(c, index, record, false, out);
}

/* The reads are untracked: an entry of a document changes only together with its record. */
sdb_status sdb__index_stored_entries(struct doc_collection *c, const struct doc_index *index,
                                     const struct doc_record *record, struct doc_entries *out)
{
    sdb_status status = list_entries(c, index, record, true, out);
    size_t kept = 0;

    assert(index->is_geo || index->has_drifting_filter);
    /* A document that the filter excludes may have no valid keys. Then no build has stored any. */
    if (index->partial && (status == SDB_INVALID || status == SDB_LIMIT)) return SDB_OK;
    TRY(status);
    const unsigned saved = sdb__model_untracked_begin(c->txn);

    for (size_t i = 0; i < out->count && status >= SDB_OK; i++) {
        sdb_slice value;

        status = sdb_get(c->txn, c->keyspace, doc_payload(out->keys[i]), &value);
        if (status == SDB_OK && slice_equals(value, out->value)) out->keys[kept++] = out->keys[i];
    }
    sdb__model_untracked_end(c->txn, saved);
    out->count = kept;
    return status < SDB_OK ? status : SDB_OK;
}

bool sdb__index_entry_target(const struct doc_index *index, sdb_slice key, sdb_slice value,
                             sdb_slice *out_id_key)
{
    uint64_t size;

    *out_id_key = value;
    if (!value.size || index->is_unique) return value.size > 0;
    if (!sdb__varint_get(value.data, (const uint8_t *)value.data + value.size, &size) ||
        size > key.size)
        return false;
    *out_id_key = (sdb_slice){(const char *)key.data + key.size - size, (size_t)size};
    return true;
}

/* ---- the multikey mark -------------------------------------------------------------------- */

static sdb_status find_mark(struct doc_collection *c, const struct doc_index *index)
{
    const uint8_t prefix[] = {PREFIX_MULTIKEY, index->number};
    sdb_cursor *cursor;
    sdb_slice key;
    sdb_status status;

    TRY(sdb_cursor_open(c->txn, c->keyspace, &(sdb_range){.prefix = {prefix, 2}}, &cursor));
    status = sdb_cursor_first(cursor, &key, NULL);
    sdb_cursor_close(cursor);
    return status;
}

sdb_status sdb__index_is_multikey(struct doc_collection *c, struct doc_index *index, bool *out)
{
    if (index->multikey == MULTIKEY_UNKNOWN) {
        const sdb_status status = find_mark(c, index);

        if (status < SDB_OK) return status;
        index->multikey = status == SDB_OK ? MULTIKEY_YES : MULTIKEY_NO;
    }
    *out = index->multikey == MULTIKEY_YES;
    return SDB_OK;
}

/* Each transaction that sees no mark writes one under a random key, so that none conflict. */
sdb_status sdb__index_set_multikey(struct doc_collection *c, struct doc_index *index)
{
    uint8_t key[2 + 8] = {PREFIX_MULTIKEY, index->number};
    unsigned saved;
    sdb_status status;

    if (index->multikey == MULTIKEY_YES || MUTANT(doc_multikey_not_marked)) return SDB_OK;
    saved = sdb__model_untracked_begin(c->txn);
    status = find_mark(c, index);
    sdb__model_untracked_end(c->txn, saved);
    put_u64(key + 2, random_next(&c->random));
    if (status == SDB_END)
        status = sdb_put(c->txn, c->keyspace, (sdb_slice){key, sizeof key}, (sdb_slice){"", 0});
    if (status == SDB_OK) index->multikey = MULTIKEY_YES;
    return status;
}

/* ---- expiry ------------------------------------------------------------------------------- */

static bool keep_earliest(void *earliest_ms, doc_ref v, bool is_element)
{
    int64_t *earliest = earliest_ms;

    if (doc_type(v) == DOC_DATE && doc_integer(v) < *earliest) *earliest = doc_integer(v);
    for (struct doc_iter it = doc_iterate(v); !is_element && !it.has_names && doc_next(&it);)
        keep_earliest(earliest, it.value, true);
    return false;
}

sdb_status sdb__index_expiry(struct doc_collection *c, const struct doc_index *ttl,
                             doc_ref document, uint64_t *out_ms)
{
    const int64_t never = INT64_C(253402300800000); /* the year 10000 */
    struct doc_env env = collection_env(c, &c->scratch);
    int64_t earliest = never;

    *out_ms = 0;
    if (!ttl || (ttl->partial && !sdb__doc_matches(ttl->partial, document, &env)))
        return env.status;
    (void)sdb__doc_walk(document, &ttl->fields[0].path, 0, keep_earliest, &earliest);
    if (earliest < never)
        *out_ms = earliest + ttl->ttl_ms > 0 ? (uint64_t)(earliest + ttl->ttl_ms) : 1;
    return SDB_OK;
}

sdb_status sdb__record_expiry(struct doc_collection *c, const struct doc_record *record,
                              uint64_t *out_ms)
{
    const struct doc_index *ttl = c->catalog->ttl;
    const sdb_status status = ttl && ttl->has_drifting_filter
                                  ? sdb_expiry_get(c->txn, c->keyspace, record->key, out_ms)
                                  : SDB_NOTFOUND;

    return status == SDB_NOTFOUND ? sdb__index_expiry(c, ttl, record->document, out_ms) : status;
}
