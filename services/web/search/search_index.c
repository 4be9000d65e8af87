/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_index.c: creates, opens and drops indexes, and gives access to their records.
 *
 * An index has up to four keyspaces, which separate commits create and drop. It exists if its
 * options are stored: they are written last and dropped first.
 *
 * A creation clears the other keyspaces in the commit that stores the options. A drop removes one
 * of them only if it is unchanged since a snapshot without options. So a concurrent creation either
 * keeps its keyspaces, or finds one gone and starts again.
 */
#include "services/web/search/search_index.h"

#include <math.h>

#include "engine/base/c_locale.h"
#include "index/ann/ann.h"
#include "index/kv/core/above.h"
#include "index/kv/core/turns.h"
#include "index/model/model.h"
#include "index/model/model_transact.h"
#include "services/web/search/search_vector.h"

enum { FORMAT_VERSION = 1, KEYSPACES = 4, KEY_BYTES = 9, OPTIONS_MAX = 16384 };

static const char *const prefixes[KEYSPACES] = {"sdb/search/", "sdb/search-text/",
                                                "sdb/search-words/", "sdb/search-near/"};

/* ---- records ------------------------------------------------------------------------------ */

static sdb_slice make_key(uint8_t key[KEY_BYTES], enum record_kind kind, uint64_t number)
{
    key[0] = (uint8_t)kind;
    put_u64(key + 1, __builtin_bswap64(number));
    return (sdb_slice){key, KEY_BYTES};
}

sdb_status sdb__site_get(sdb_txn *txn, const sdb_search *index, enum record_kind kind,
                         uint64_t number, sdb_slice *out_value)
{
    uint8_t key[KEY_BYTES];

    return sdb_get(txn, index->records, make_key(key, kind, number), out_value);
}

sdb_status sdb__site_put(sdb_txn *txn, const sdb_search *index, enum record_kind kind,
                         uint64_t number, sdb_slice value)
{
    uint8_t key[KEY_BYTES];

    return sdb_put(txn, index->records, make_key(key, kind, number), value);
}

sdb_status sdb__site_del(sdb_txn *txn, const sdb_search *index, enum record_kind kind,
                         uint64_t number)
{
    uint8_t key[KEY_BYTES];

    return sdb_del(txn, index->records, make_key(key, kind, number));
}

sdb_status sdb__site_scan(sdb_txn *txn, sdb_search *index, enum record_kind kind, record_fn *fn,
                          void *context)
{
    const uint8_t prefix = (uint8_t)kind;
    const sdb_range range = {.prefix = {&prefix, 1}};
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;
    sdb_slice key, value;

    TRY(sdb_cursor_open(txn, index->records, &range, &cursor));
    for (uint64_t count = 1; status == SDB_OK; count++) {
        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK && key.size != KEY_BYTES)
            status = FAIL(SDB_CORRUPT, "the search index %s has a damaged key", index->name);
        if (status == SDB_OK)
            status = fn(context, __builtin_bswap64(get_u64((const uint8_t *)key.data + 1)), value);
        if (status == SDB_OK && count % 256 == 0) status = sdb__site_poll(index);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- options ------------------------------------------------------------------------------ */

bool sdb__site_number(sdb_slice text, double *out_number)
{
    char copy[40], *end;

    if (!text.size || text.size >= sizeof copy) return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    if (strspn(copy, "0123456789+-.eE") != text.size) return false;
    *out_number = c_strtod(copy, &end);
    return !*end && isfinite(*out_number);
}

static sdb_status read_weight(const struct json_field *field, double *out_weight)
{
    if (!field->value.from || (sdb__site_number(json_slice(field->value), out_weight) &&
                               *out_weight >= 0 && *out_weight <= 1e6))
        return SDB_OK;
    return FAIL(SDB_INVALID, "\"%s\" must be a number from 0 to 1000000", field->name);
}

static sdb_status read_fields(struct json object, struct arena *arena, struct index_options *out)
{
    struct json_steps steps = {.of = object};

    for (out->field_count = 0; *object.from == '{' && sdb__json_next(&steps); out->field_count++) {
        struct json_field field = {"", steps.value};
        size_t at = out->field_count;

        if (at == SEARCH_FIELDS_MAX)
            return FAIL(SDB_LIMIT, "an index may have at most %d fields", SEARCH_FIELDS_MAX);
        TRY(sdb__field_text(&(struct json_field){"fields", steps.key}, arena, &field.name));
        for (; at && strcmp(out->fields[at - 1], field.name) > 0; at--) {
            out->fields[at] = out->fields[at - 1];
            out->weights[at] = out->weights[at - 1];
        }
        out->fields[at] = field.name;
        TRY(read_weight(&field, &out->weights[at]));
    }
    if (out->field_count) return SDB_OK;
    return FAIL(SDB_INVALID, "\"fields\" must map names to boosts, as {\"title\":5,\"body\":1}");
}

static const char default_tokenizer[] = "unspaced porter unicode61";

bool sdb__site_splits_unspaced(const sdb_search *index)
{
    return ascii_ncasecmp(index->options.tokenizer, "unspaced", strlen("unspaced")) == 0;
}

static sdb_status read_options(sdb_slice json, struct arena *arena, struct index_options *out)
{
    struct json_field members[] = {{.name = "fields"},  {.name = "tokenizer"},
                                   {.name = "pagerank"}, {.name = "recency"},
                                   {.name = "half_life_days"}, {.name = "distributed"},
                                   {.name = "public"},  {.name = "vector"},
                                   {.name = "strict"}};

    *out = (struct index_options){{"*", "body", "headings", "title"}, {1, 1, 2, 5}, 4,
                                  default_tokenizer, 0.2, 0.1, 365, .is_public = false};
    TRY(sdb__fields_of_body(json.data, json.size, members, sizeof members / sizeof *members));
    if (members[0].value.from) TRY(read_fields(members[0].value, arena, out));
    TRY(sdb__field_text(&members[1], arena, &out->tokenizer));
    TRY(read_weight(&members[2], &out->pagerank));
    TRY(read_weight(&members[3], &out->recency));
    TRY(read_weight(&members[4], &out->half_life_days));
    if (out->half_life_days <= 0) return FAIL(SDB_INVALID, "\"half_life_days\" must be above 0");
    TRY(sdb__field_flag(&members[5], &out->is_distributed));
    TRY(sdb__field_flag(&members[6], &out->is_public));
    TRY(sdb__site_read_vector_option(&members[7], arena, &out->vector));
    TRY(sdb__field_flag(&members[8], &out->is_strict));
    if (out->vector.field && out->is_distributed)
        return FAIL(SDB_INVALID, "a distributed index cannot have vectors");
    if (!out->is_public || !out->is_distributed) return SDB_OK;
    return FAIL(SDB_INVALID, "a distributed index cannot be public");
}

void sdb__site_write_options(const struct index_options *options, struct text_writer *out)
{
    for (size_t i = 0; i < options->field_count; i++) {
        write_text(out, i ? "," : "{\"fields\":{");
        write_cstring(out, options->fields[i]);
        write_text(out, ":");
        sdb__write_real(out, options->weights[i]);
    }
    write_text(out, "},\"tokenizer\":");
    write_cstring(out, options->tokenizer);
    write_text(out, ",\"pagerank\":");
    sdb__write_real(out, options->pagerank);
    write_text(out, ",\"recency\":");
    sdb__write_real(out, options->recency);
    write_text(out, ",\"half_life_days\":");
    sdb__write_real(out, options->half_life_days);
    sdb__site_write_vector_option(&options->vector, out);
    if (options->is_strict) write_text(out, ",\"strict\":true");
    if (options->is_public) write_text(out, ",\"public\":true");
    sdb__write_format(out, ",\"distributed\":%s}", options->is_distributed ? "true" : "false");
}

static sdb_status load_options(sdb_txn *txn, sdb_search *index, struct index_options *out)
{
    sdb_slice value;

    TRY(sdb__site_get(txn, index, RECORD_OPTIONS, 0, &value));
    if (!value.size || *(const uint8_t *)value.data != FORMAT_VERSION)
        return FAIL(SDB_INVALID, "the search index %s needs a newer sdb", index->name);
    return read_options((sdb_slice){(const char *)value.data + 1, value.size - 1}, &index->arena,
                        out);
}

int sdb__site_column(const sdb_search *index, sdb_slice name)
{
    for (size_t i = 0; i < index->options.field_count; i++)
        if (slices_equal(text_slice(index->options.fields[i]), name)) return (int)i;
    return -1;
}

/* ---- handles ------------------------------------------------------------------------------ */

static sdb_status new_handle(sdb_db *db, const char *name, sdb_search **out_index)
{
    sdb_search *index;
    size_t size = 0;

    if (!db || !name) return FAIL(SDB_INVALID, "a search index needs a database and a name");
    while (ascii_is_alnum(name[size]) || name[size] == '-' || name[size] == '_') size++;
    if (!size || size > SEARCH_NAME_MAX || name[size])
        return FAIL(SDB_INVALID, "an index name must be 1 to %d letters, digits, '-' or '_'",
                    SEARCH_NAME_MAX);
    *out_index = index = sdb__mem_zalloc(sdb__db_allocator(db), 1, sizeof *index);
    if (!index) return FAIL(SDB_NOMEM, "out of memory");
    index->db = db;
    index->allocator = index->arena.allocator = index->reply.allocator = sdb__db_allocator(db);
    for (size_t i = 0; i < SEARCH_FIELDS_MAX; i++) index->columns[i].allocator = index->allocator;
    memcpy(index->name, name, size + 1);
    return SDB_OK;
}

void sdb_search_close(sdb_search *index)
{
    if (!index) return;
    sdb_text_close(index->text);
    sdb_text_close(index->words);
    sdb__ann_close(index->ann);
    for (size_t i = 0; i < SEARCH_FIELDS_MAX; i++) writer_done(&index->columns[i]);
    writer_done(&index->reply);
    sdb__arena_done(&index->arena);
    sdb__mem_free(index->allocator, index);
}

static sdb_status open_keyspace(const sdb_search *index, size_t which, unsigned flags,
                                sdb_keyspace **out_keyspace)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    (void)snprintf(name, sizeof name, "%s%s", prefixes[which], index->name);
    return sdb_keyspace_open(index->db, name, flags, out_keyspace);
}

static sdb_status open_vectors(sdb_search *index, unsigned flags)
{
    sdb_keyspace *keyspace;

    TRY(open_keyspace(index, 3, flags, &keyspace));
    return sdb__site_open_vectors(index, keyspace);
}

/* The options are validated before any keyspace is created. */
static sdb_status open_texts(sdb_search *index, unsigned flags)
{
    sdb_text_options options = {sizeof options, index->options.fields, index->options.field_count,
                                index->options.tokenizer, SDB_TEXT_POSITIONS};

    TRY(sdb__text_api_embed(index->allocator, NULL, &options, &index->text));
    options.tokenizer = sdb__site_splits_unspaced(index) ? "unspaced unicode61 remove_diacritics 0"
                                                         : "unicode61 remove_diacritics 0";
    options.detail = SDB_TEXT_FREQUENCIES;
    TRY(sdb__text_api_embed(index->allocator, NULL, &options, &index->words));
    TRY(open_keyspace(index, 1, flags, &index->text->index.keyspace));
    TRY(open_keyspace(index, 2, flags, &index->words->index.keyspace));
    return index->options.vector.field ? open_vectors(index, flags) : SDB_OK;
}

static bool has_same_schema(const struct index_options *a, const struct index_options *b)
{
    if (a->field_count != b->field_count || !sdb__site_same_vector_option(&a->vector, &b->vector))
        return false;
    for (size_t i = 0; i < a->field_count; i++)
        if (strcmp(a->fields[i], b->fields[i]) != 0) return false;
    return strcmp(a->tokenizer, b->tokenizer) == 0;
}

struct creation {
    sdb_db *db;
    const char *name;
    sdb_slice options;
    bool replaces_options;
};

static sdb_status store_options(sdb_txn *txn, sdb_search *index, bool replaces)
{
    struct index_options old;
    const sdb_status status = load_options(txn, index, &old);

    /* Options that name no tokenizer also fit an index that got the default of release 0.2.0. */
    if (status == SDB_OK && index->options.tokenizer == default_tokenizer &&
        strcmp(old.tokenizer, "porter unicode61") == 0)
        index->options.tokenizer = old.tokenizer;
    if (status == SDB_NOTFOUND) { /* an interrupted drop may have left postings */
        TRY(sdb__text_api_clear(txn, index->text));
        TRY(sdb__text_api_clear(txn, index->words));
        if (index->ann) TRY(sdb__ann_clear(index->ann, txn));
    } else if (status != SDB_OK || !replaces) {
        return status;
    } else if (!has_same_schema(&old, &index->options)) {
        return FAIL(SDB_EXISTS, "the search index %s has other fields, vectors or another "
                    "tokenizer; drop it to change those", index->name);
    }
    writer_done(&index->reply);
    sdb__write_bytes(&index->reply, &(uint8_t){FORMAT_VERSION}, 1);
    sdb__site_write_options(&index->options, &index->reply);
    if (index->reply.failed) return SDB_NOMEM;
    return sdb__site_put(txn, index, RECORD_OPTIONS, 0, written(&index->reply));
}

static sdb_status try_creation(void *context, bool *out_again)
{
    const struct creation *creation = context;
    sdb_search *index = NULL;
    sdb_txn *txn = NULL;
    sdb_status status;

    TRY(new_handle(creation->db, creation->name, &index));
    status = read_options(creation->options, &index->arena, &index->options);
    if (status == SDB_OK) status = open_texts(index, 0);
    if (status == SDB_OK) status = open_keyspace(index, 0, 0, &index->records);
    if (status == SDB_OK) status = sdb_txn_begin(creation->db, SDB_TXN_WRITE, &txn);
    if (status == SDB_OK) status = store_options(txn, index, creation->replaces_options);
    if (status == SDB_OK) status = sdb_txn_commit(txn);
    else sdb_txn_abort(txn);
    sdb_search_close(index);
    *out_again = true; /* also after a conflict with the claims of another creation */
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_CONFLICT, "the search index %s is being dropped", creation->name);
}

static sdb_status create_index(sdb_db *db, const char *name, sdb_slice options, bool replaces)
{
    return sdb__txn_try(try_creation, &(struct creation){db, name, options, replaces}, 0);
}

sdb_status sdb_search_create(sdb_db *db, const char *name, sdb_slice options)
{
    struct json object = {0};

    if (options.size > OPTIONS_MAX)
        return FAIL(SDB_LIMIT, "the options may have at most %d bytes", OPTIONS_MAX);
    if (options.size) TRY(sdb__fields_parse(options.data, options.size, &object));
    return create_index(db, name, options, json_has_members(object));
}

static sdb_status load_own_options(sdb_txn *txn, void *index)
{
    return load_options(txn, index, &((sdb_search *)index)->options);
}

static sdb_status load_index(sdb_search *index)
{
    TRY(open_keyspace(index, 0, SDB_KEYSPACE_MUST_EXIST, &index->records));
    return model_transact(index->db, NULL, SDB_TXN_READ, load_own_options, index);
}

sdb_status sdb_search_open(sdb_db *db, const char *name, unsigned flags, sdb_search **out_index)
{
    sdb_search *index = NULL;
    sdb_status status;

    if (!out_index) return FAIL(SDB_INVALID, "sdb_search_open: out_index is NULL");
    TRY(new_handle(db, name, &index));
    status = load_index(index);
    if (status == SDB_NOTFOUND && !(flags & SDB_KEYSPACE_MUST_EXIST)) {
        status = create_index(db, name, text_slice(""), false);
        if (status == SDB_OK) status = load_index(index);
    }
    if (status == SDB_OK) status = open_texts(index, SDB_KEYSPACE_MUST_EXIST);
    if (status == SDB_OK) *out_index = index;
    else sdb_search_close(index);
    return status == SDB_NOTFOUND ? FAIL(status, "no such search index: %s", name) : status;
}

/* SDB_NOTFOUND: the index has no options after the commit *out_commit. */
static sdb_status find_options(sdb_search *index, uint64_t *out_commit)
{
    sdb_slice value;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(index->db, SDB_TXN_READ, &txn));
    status = open_keyspace(index, 0, SDB_KEYSPACE_MUST_EXIST, &index->records);
    if (status == SDB_OK) status = sdb__site_get(txn, index, RECORD_OPTIONS, 0, &value);
    *out_commit = sdb__model_snapshot(txn);
    sdb_txn_abort(txn);
    return status;
}

static sdb_status drop_unused_keyspaces(void *index, bool *out_again)
{
    uint64_t commit = 0;
    sdb_status status = find_options(index, &commit);

    if (status != SDB_NOTFOUND) return status; /* it has been created again */
    for (size_t i = 1; status >= SDB_OK && i < KEYSPACES; i++) {
        sdb_keyspace *keyspace;

        status = open_keyspace(index, i, SDB_KEYSPACE_MUST_EXIST, &keyspace);
        if (status == SDB_OK)
            status = sdb__keyspace_drop_unchanged(keyspace, commit, SDB_DURABILITY_DEFAULT);
    }
    *out_again = status == SDB_BUSY || status == SDB_CONFLICT;
    return *out_again ? SDB_CONFLICT : ok_if_missing(status);
}

/* It also removes what an interrupted drop has left. */
static sdb_status drop_index(sdb_search *index)
{
    sdb_status status = open_keyspace(index, 0, SDB_KEYSPACE_MUST_EXIST, &index->records);

    if (status == SDB_OK) status = sdb_keyspace_drop(index->records);
    if (status < SDB_OK) return status;
    TRY(sdb__txn_try(drop_unused_keyspaces, index, 0));
    return status == SDB_OK ? SDB_OK : FAIL(SDB_NOTFOUND, "no such search index: %s", index->name);
}

sdb_status sdb_search_drop(sdb_db *db, const char *name)
{
    sdb_search *index = NULL;
    bool has_turn = false;
    sdb_status status;

    TRY(new_handle(db, name, &index));
    status = sdb__turn_begin(db, &has_turn);
    if (status == SDB_OK) status = drop_index(index);
    sdb__turn_end(db, &has_turn);
    sdb_search_close(index);
    return status;
}

sdb_status sdb__site_next_index(sdb_db *db, char name[SEARCH_NAME_MAX + 1])
{
    char after[SDB_KEYSPACE_NAME_MAX + 1], found[SDB_KEYSPACE_NAME_MAX + 1];
    const size_t skip = strlen(prefixes[0]);

    (void)snprintf(after, sizeof after, "%s%s", prefixes[0], name);
    TRY(sdb_keyspace_next(db, after, found));
    if (strncmp(found, prefixes[0], skip) != 0) return SDB_END;
    if (strlen(found + skip) > SEARCH_NAME_MAX)
        return FAIL(SDB_INVALID, "the keyspace %s is not a search index", found);
    memcpy(name, found + skip, strlen(found + skip) + 1);
    return SDB_OK;
}

void sdb_search_on_progress(sdb_search *index, sdb_progress_fn progress, void *context)
{
    if (!index) return;
    index->progress = progress;
    index->context = context;
}

sdb_status sdb__site_poll(const sdb_search *index)
{
    if (!index->progress || !index->progress(index->context, index->done, index->total))
        return SDB_OK;
    return FAIL(SDB_CANCELLED, "interrupted");
}

sdb_status sdb__site_reply(sdb_search *index, sdb_txn_fn fn, void *context, sdb_slice *out_reply)
{
    if (!index || !out_reply) return FAIL(SDB_INVALID, "the search index or the output is NULL");
    writer_done(&index->reply);
    TRY(model_transact(index->db, NULL, SDB_TXN_READ, fn, context));
    sdb__write_bytes(&index->reply, "", 1);
    if (index->reply.failed) return FAIL(SDB_NOMEM, "out of memory");
    *out_reply = (sdb_slice){index->reply.buffer.data, index->reply.buffer.size - 1};
    return SDB_OK;
}
