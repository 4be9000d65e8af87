/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_text.c: a collection's text index, which is an inverted index in the same keyspace.
 *
 * The inverted index identifies documents by integers. Each document gets such a number, stored in
 * its record, and a key maps the number back to its _id. Each indexed field is one column.
 */
#include <assert.h>

#include "engine/base/ascii.h"
#include "index/document/store/doc_text_phrases.h"
#include "index/document/store/doc_text_score.h"
#include "index/inverted/search/text_api.h"
#include "index/kv/core/above.h"
#include "index/model/model.h"

sdb_status sdb__doc_text_open(struct doc_collection *c)
{
    const struct doc_index *index = c->catalog->text_index;
    const char *columns[DOC_INDEX_FIELDS_MAX];
    char names[DOC_INDEX_FIELDS_MAX][3];

    if (c->catalog->text) return SDB_OK;
    for (unsigned i = 0; i < index->field_count; i++) {
        names[i][0] = (char)('a' + i / 16);
        names[i][1] = (char)('a' + i % 16);
        names[i][2] = '\0';
        columns[i] = names[i];
    }
    return sdb__text_api_embed(c->allocator, c->keyspace,
                               &(sdb_text_options){sizeof(sdb_text_options), columns,
                                                   index->field_count, index->tokenizer,
                                                   SDB_TEXT_POSITIONS},
                               &c->catalog->text);
}

/* ---- writing ------------------------------------------------------------------------------ */

static void add_strings(struct doc_builder *b, doc_ref v, bool enters_objects)
{
    if (doc_is_string(v)) {
        doc_append(b, doc_payload(v).data, doc_payload(v).size);
        doc_append_byte(b, '\n');
    }
    for (struct doc_iter it = doc_iterate(v); (enters_objects || !it.has_names) && doc_next(&it);)
        add_strings(b, it.value, enters_objects);
}

static bool add_field_strings(void *builder, doc_ref v, bool is_element)
{
    (void)is_element;
    add_strings(builder, v, false);
    return false;
}

void sdb__doc_add_text(struct doc_builder *b, doc_ref document, const struct doc_path *path)
{
    if (path->count) (void)sdb__doc_walk(document, path, 0, add_field_strings, b);
    else add_strings(b, document, true);
}

static sdb_status next_number(struct doc_collection *c, uint64_t *out)
{
    const unsigned saved = sdb__model_untracked_begin(c->txn);
    uint64_t highest = 0;
    sdb_status status = sdb__model_scan_ids(c->txn, c->keyspace, PREFIX_TEXT_NUMBER, &highest);

    sdb__model_untracked_end(c->txn, saved);
    TRY(status);
    if (highest >= INT64_MAX / 2)
        return FAIL(SDB_CORRUPT, "the text index of collection %s is damaged", c->name);
    *out = (uint64_t)sdb__number_next(c->txn, c->keyspace, (int64_t)highest);
    return SDB_OK;
}

static sdb_status remove_document(struct doc_collection *c, uint64_t number)
{
    uint8_t key[TEXT_NUMBER_KEY_SIZE];
    sdb_status status = sdb_text_delete(c->txn, c->catalog->text, (int64_t)number);

    if (status == SDB_OK) status = sdb_del(c->txn, c->keyspace, text_number_key(key, number));
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_CORRUPT, "the text index of collection %s lacks a document; drop it and "
                "create it again", c->name);
}

/* The name of a language that MongoDB takes for `value`, which is a name or a code, or NULL. */
static const char *language_named(sdb_slice value)
{
    static const char *const languages[][2] = {
        {"danish", "da"},    {"dutch", "nl"},      {"english", "en"},   {"finnish", "fi"},
        {"french", "fr"},    {"german", "de"},     {"hungarian", "hu"}, {"italian", "it"},
        {"norwegian", "nb"}, {"portuguese", "pt"}, {"romanian", "ro"},  {"russian", "ru"},
        {"spanish", "es"},   {"swedish", "sv"},    {"turkish", "tr"},   {"none", "none"}};

    for (size_t i = 0; i < sizeof languages / sizeof *languages; i++)
        for (size_t k = 0; k < 2; k++)
            if (value.size == strlen(languages[i][k]) &&
                ascii_ncasecmp(value.data, languages[i][k], value.size) == 0)
                return languages[i][0];
    return NULL;
}

/* A language other than `own` that a field of the document or of a nested one names, or NULL. */
static const char *find_other_language(doc_ref v, sdb_slice own)
{
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);) {
        const char *name = it.has_names && slice_is(it.name, "language") && doc_is_string(it.value)
                               ? language_named(doc_payload(it.value))
                               : find_other_language(it.value, own);

        if (name && !slice_is(own, name)) return name;
    }
    return NULL;
}

sdb_status sdb__doc_text_check_language(const struct doc_index *index, doc_ref old,
                                        doc_ref document)
{
    const doc_ref option = index ? doc_get(index->spec, "default_language") : NULL;
    const sdb_slice own = option ? doc_payload(option) : slice_of("english");
    const char *other;

    if (!index || slice_is(own, "none")) return SDB_OK;
    assert(index->is_text);
    other = find_other_language(document, own);
    if (!other || (old && find_other_language(old, own))) return SDB_OK;
    return FAIL(SDB_INVALID, "a field \"language\" asks for %s, but the text index stems every "
                "document as %.*s; rename the field, use a collection for each language, or create "
                "the index with default_language \"none\"", other, SLICE_ARGS(own));
}

sdb_status sdb__doc_text_write(struct doc_collection *c, const struct doc_record *old,
                               struct doc_record *record)
{
    const struct doc_index *index = c->catalog->text_index;
    sdb_slice columns[DOC_INDEX_FIELDS_MAX];
    uint8_t key[TEXT_NUMBER_KEY_SIZE];

    TRY(sdb__doc_text_open(c));
    if (!record) return remove_document(c, old->text_number);
    for (unsigned i = 0; i < index->field_count; i++) {
        struct doc_builder b = {.arena = &c->scratch};

        sdb__doc_add_text(&b, record->document, &index->fields[i].path);
        TRY(b.status);
        columns[i] = doc_builder_bytes(&b);
    }
    if (!old) {
        TRY(next_number(c, &record->text_number));
        TRY(sdb_put(c->txn, c->keyspace, text_number_key(key, record->text_number), record->key));
    }
    return sdb_text_replace(c->txn, c->catalog->text, (int64_t)record->text_number, columns,
                            index->field_count);
}

sdb_status sdb__doc_text_clear(struct doc_collection *c)
{
    const uint8_t prefix = PREFIX_TEXT_NUMBER;

    TRY(sdb__doc_text_open(c));
    TRY(sdb__text_api_clear(c->txn, c->catalog->text));
    return sdb_del_range(c->txn, c->keyspace, &(sdb_range){.prefix = {&prefix, 1}});
}

/* ---- searching ---------------------------------------------------------------------------- */

enum { WORDS, PHRASES, EXCLUDED, SCORED /* the first two, as plain text */, TERM_KINDS };

static void put(struct doc_builder *b, const char *text) { doc_append(b, text, strlen(text)); }

static bool is_word_byte(char c) { return ascii_is_alnum(c) || c & 0x80; }

/* Sorts the terms of a search into lists. A term is quoted, and has no quote or NUL inside. */
static sdb_status split_search(struct doc_scan *scan, sdb_slice search,
                               struct doc_builder lists[TERM_KINDS])
{
    const bool has_literal_phrases = doc_get(scan->catalog->text_index->spec, "textIndexVersion");
    const char *const text = search.data, *const end = text + search.size;

    for (const char *at = text; at < end; at++) {
        const bool is_phrase = *at == '"';
        const bool is_excluded = at > text && at[-1] == '-' &&
                                 (at - 1 == text || ascii_is_space(at[-2]));
        const int kind = is_excluded ? EXCLUDED : is_phrase ? PHRASES : WORDS;
        struct doc_builder *list = &lists[kind];
        const size_t start = list->size;
        const char *const term = at + is_phrase;
        bool has_word = false;

        if (!is_phrase && !is_word_byte(*at)) continue;
        put(list, !list->size ? "\"" : kind == PHRASES ? " AND \"" : " OR \"");
        for (at = term; at < end && (is_phrase ? *at != '"' : is_word_byte(*at)); at++) {
            doc_append_byte(list, *at ? (uint8_t)*at : ' ');
            if (!is_excluded) doc_append_byte(&lists[SCORED], (uint8_t)*at);
            has_word |= is_word_byte(*at);
        }
        put(list, "\"");
        put(&lists[SCORED], "\n");
        if (!has_word) list->size = start;
        if (has_word && is_phrase && has_literal_phrases) {
            TRY(sdb__text_phrases_add(&scan->plan, &scan->text_phrases,
                                      (sdb_slice){term, (size_t)(at - term)}, is_excluded));
            if (is_excluded) list->size = start; /* its stems would exclude too much */
        }
        at -= !is_phrase || at == end;
    }
    return SDB_OK;
}

static int is_cancelled(void *host, uint64_t done, uint64_t total)
{
    const struct doc_host *h = host;

    (void)done, (void)total;
    return h->poll(h->context, 0) != SDB_OK;
}

/* A document needs all phrases or, if there are none, one of the words. Words add to the score. */
sdb_status sdb__doc_text_search(struct doc_scan *scan, sdb_slice search)
{
    struct doc_collection *c = scan->collection;
    const struct doc_host *host = &scan->host;
    sdb_text_results **out = &scan->text;
    const struct doc_index *index = c->catalog->text_index;
    const struct doc_builder empty = {.arena = &c->scratch};
    struct doc_builder lists[TERM_KINDS] = {empty, empty, empty, empty}, query = empty;
    const struct doc_builder *phrases = &lists[PHRASES], *words = &lists[WORDS];

    *out = NULL;
    sdb__arena_reset(&c->scratch);
    TRY(split_search(scan, search, lists));
    for (int kind = 0; kind < TERM_KINDS; kind++) TRY(lists[kind].status);
    if (!words->size && !phrases->size) return SDB_OK;
    put(&query, "(");
    doc_append(&query, phrases->data, phrases->size);
    if (phrases->size && words->size) {
        put(&query, " AND ((");
        doc_append(&query, phrases->data, phrases->size);
        put(&query, ") OR ");
    }
    doc_append(&query, words->data, words->size);
    put(&query, phrases->size && words->size ? "))" : ")");
    if (lists[EXCLUDED].size) {
        put(&query, " NOT (");
        doc_append(&query, lists[EXCLUDED].data, lists[EXCLUDED].size);
        put(&query, ")");
    }
    doc_append_byte(&query, 0);
    TRY(query.status);
    TRY(sdb__doc_text_open(c));
    if (!index->scores_by_bm25)
        TRY(sdb__text_scorer_new(c, doc_builder_bytes(&lists[SCORED]), &scan->text_scorer));
    return sdb_text_search(c->txn, c->catalog->text, (const char *)query.data,
                           &(sdb_text_search_options){.size = sizeof(sdb_text_search_options),
                                                      .order = SDB_TEXT_BY_ID,
                                                      .weights = index->weights,
                                                      .weight_count = index->field_count,
                                                      .progress = is_cancelled,
                                                      .context = (void *)host},
                           out);
}
