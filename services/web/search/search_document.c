/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_document.c: stores JSON documents and indexes their text.
 *
 * The short values of a document are copied into a small record of attributes, so that filters,
 * facets and ranking seldom read the document itself (search_fields.c).
 */
#include <inttypes.h>
#include <math.h>

#include "engine/formats/tabular/cell_parse.h"
#include "engine/text/calendar.h"
#include "engine/text/utf8.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_owner.h"
#include "services/web/search/search_vector.h"

enum { NESTING_MAX = 16, DOCUMENT_MAX = 64 << 20 };

static bool is_key(struct json key, const char *name)
{
    return sdb__json_is_key(key, name, strlen(name));
}

static bool is_container(struct json value) { return *value.from == '[' || *value.from == '{'; }

/* Appends a string without its escapes, or another scalar as it is written. */
static void write_scalar(struct text_writer *out, struct json value)
{
    const size_t start = out->buffer.size;

    sdb__write_bytes(out, value.from, json_size(value));
    if (!out->failed && *value.from == '"')
        out->buffer.size = start + sdb__json_unescape(value, out->buffer.data + start);
}

/* `ends` may be NULL. */
static sdb_status write_words(struct text_writer *out, struct json value, unsigned depth,
                              struct text_writer *ends)
{
    struct json_steps steps = {.of = value};

    if (is_container(value)) {
        if (depth == NESTING_MAX)
            return FAIL(SDB_LIMIT, "a field may be nested at most %d levels deep", NESTING_MAX);
        while (sdb__json_next(&steps)) TRY(write_words(out, steps.value, depth + 1, ends));
    } else if (!ascii_is_alpha(*value.from)) {
        if (out->buffer.size) write_text(out, "; ");
        write_scalar(out, value);
        if (ends) sdb__write_bytes(ends, &out->buffer.size, sizeof out->buffer.size);
    }
    return out->failed ? SDB_NOMEM : SDB_OK;
}

static int column_of(const sdb_search *index, struct json key)
{
    static const char *const unsearched[] = {"id", "url", "date", "site", "format"};

    if (is_vector_member(index, key)) return -1;
    for (size_t i = 0; i < index->options.field_count; i++)
        if (is_key(key, index->options.fields[i])) return (int)i;
    for (size_t i = 0; i < sizeof unsearched / sizeof *unsearched; i++)
        if (is_key(key, unsearched[i])) return -1;
    return sdb__site_column(index, text_slice("*"));
}

sdb_status sdb__site_columns(sdb_search *index, struct json document, sdb_slice *out_columns)
{
    struct json_steps steps = {.of = document};

    for (size_t i = 0; i < index->options.field_count; i++) {
        index->columns[i].buffer.size = 0;
        index->columns[i].failed = false;
    }
    while (sdb__json_next(&steps)) {
        const int column = column_of(index, steps.key);

        if (column >= 0) TRY(write_words(&index->columns[column], steps.value, 0, NULL));
    }
    for (size_t i = 0; i < index->options.field_count; i++)
        out_columns[i] = written(&index->columns[i]);
    return SDB_OK;
}

sdb_status sdb__site_column_values(sdb_search *index, struct json document, uint32_t column,
                                   sdb_slice *out_text, struct text_writer *ends)
{
    struct text_writer *text = &index->columns[column];
    struct json_steps steps = {.of = document};
    unsigned count = 0;

    while (count < 2 && sdb__json_next(&steps))
        if (column_of(index, steps.key) == (int)column) count += is_container(steps.value) ? 2 : 1;
    if (count < 2) return SDB_END;
    text->buffer.size = ends->buffer.size = 0;
    text->failed = false;
    for (steps = (struct json_steps){.of = document}; sdb__json_next(&steps);)
        if (column_of(index, steps.key) == (int)column)
            TRY(write_words(text, steps.value, 0, ends));
    *out_text = written(text);
    return ends->failed ? SDB_NOMEM : SDB_OK;
}

bool sdb__site_parse_instant(sdb_slice text, double *out_seconds, bool *out_has_time)
{
    struct moment m = {0};
    double fraction = 0;

    if (!text.size || !sdb__moment_parse(text.data, text.size, 0, &m) || m.traits & MOMENT_ORDERED)
        return false;
    for (size_t i = m.fraction_size; i--;) fraction = (fraction + (m.fraction[i] - '0')) / 10;
    *out_seconds = (double)(((days_of(m.fields[0], m.fields[1], m.fields[2]) * 24 + m.hour) * 60 +
                             m.minute - m.offset_minutes) * 60 + m.second) +
                   fmin(fraction, 0.999999); /* more could round up to the next second */
    *out_has_time = m.traits & MOMENT_TIME;
    return true;
}

bool sdb__site_parse_date(sdb_slice text, int64_t *out_seconds)
{
    double seconds;

    if (!sdb__site_parse_instant(text, &seconds, &(bool){false})) return false;
    *out_seconds = (int64_t)floor(seconds);
    return true;
}

static sdb_status read_date(struct json value, int64_t *out_seconds)
{
    const double max_seconds = 1e11; /* a larger number is in milliseconds */
    double number;

    if (*value.from == 'n') return SDB_OK;
    if (sdb__site_number(json_slice(value), &number) && fabs(number) <= 1000 * max_seconds) {
        *out_seconds = (int64_t)(fabs(number) > max_seconds ? number / 1000 : number);
        return SDB_OK;
    }
    if (*value.from == '"' &&
        sdb__site_parse_date((sdb_slice){value.from + 1, json_size(value) - 2}, out_seconds))
        return SDB_OK;
    return FAIL(SDB_INVALID, "\"date\" must be in ISO 8601, as \"2024-05-31\", or a Unix time in "
                "seconds or milliseconds");
}

static sdb_status read_members(const sdb_search *index, struct json document,
                               struct text_writer *id, struct text_writer *attributes)
{
    struct json_steps steps = {.of = document};
    struct json name = {0};
    uint32_t seen = 0, multivalued = 0;
    int64_t date = 0;

    sdb__write_bytes(attributes, (uint8_t[ATTRIBUTES_HEADER]){0}, ATTRIBUTES_HEADER);
    while (sdb__json_next(&steps)) {
        const int column = column_of(index, steps.key);
        const uint32_t bit = column < 0 ? 0 : UINT32_C(1) << column;

        multivalued |= is_container(steps.value) ? bit : bit & seen;
        seen |= bit;
        if (is_key(steps.key, "id") || (!name.from && is_key(steps.key, "url"))) name = steps.value;
        if (is_key(steps.key, "date")) TRY(read_date(steps.value, &date));
    }
    if (name.from && !is_container(name) && !ascii_is_alpha(*name.from)) write_scalar(id, name);
    TRY(sdb__fields_write_attributes(index, document, multivalued, attributes));
    if (id->failed) return SDB_NOMEM;
    if (!id->buffer.size || id->buffer.size > SEARCH_ID_MAX ||
        memchr(id->buffer.data, 0, id->buffer.size))
        return FAIL(SDB_INVALID, "it needs an \"id\" or a \"url\": a number, or a string of 1 to "
                    "%d bytes", SEARCH_ID_MAX);
    put_u64(attributes->buffer.data, (uint64_t)date);
    return SDB_OK;
}

sdb_status sdb__site_load(sdb_txn *txn, const sdb_search *index, uint64_t rowid, sdb_slice *out_id,
                          struct json *out_document)
{
    const uint8_t *bytes;
    sdb_slice value;

    TRY(sdb__site_get(txn, index, RECORD_DOCUMENT, rowid, &value));
    bytes = value.data;
    *out_id = (sdb_slice){bytes, value.size ? strnlen(value.data, value.size) : 0};
    if (out_id->size + 3 > value.size || bytes[out_id->size + 1] != '{')
        return FAIL(SDB_CORRUPT, "the search index %s has a damaged document", index->name);
    *out_document = (struct json){bytes + out_id->size + 1, bytes + value.size};
    return SDB_OK;
}

static sdb_status store_document(sdb_txn *txn, sdb_search *index, struct json document,
                                 struct text_writer *record, struct text_writer *attributes)
{
    sdb_slice columns[SEARCH_FIELDS_MAX], old;
    struct json old_document = {0};
    sdb_status status;
    uint64_t rowid;
    bool is_same;

    TRY(read_members(index, document, record, attributes));
    rowid = rowid_of(written(record));
    status = sdb__site_load(txn, index, rowid, &old, &old_document);
    TRY(ok_if_missing(status));
    if (status == SDB_OK) {
        if (!slices_equal(old, written(record)))
            return FAIL(SDB_EXISTS, "its id has the same hash as %s", (const char *)old.data);
        is_same = slices_equal(json_slice(old_document), json_slice(document));
        TRY(sdb__site_get(txn, index, RECORD_ATTRIBUTES, rowid, &old));
        if (old.size >= ATTRIBUTES_HEADER) /* the rank stays until the crawl ends */
            memcpy(attributes->buffer.data + 8, (const uint8_t *)old.data + 8, 8);
        if (is_same && slices_equal(old, written(attributes))) return SDB_OK;
        if (is_same) /* an earlier release wrote them */
            return sdb__site_put(txn, index, RECORD_ATTRIBUTES, rowid, written(attributes));
    }
    sdb__write_bytes(record, "", 1);
    sdb__write_bytes(record, document.from, json_size(document));
    if (record->failed) return SDB_NOMEM;
    TRY(sdb__site_store_vector(txn, index, rowid, document));
    TRY(sdb__site_columns(index, document, columns));
    TRY(sdb_text_replace(txn, index->text, (int64_t)rowid, columns, index->options.field_count));
    TRY(sdb_text_replace(txn, index->words, (int64_t)rowid, columns, index->options.field_count));
    TRY(sdb__site_put(txn, index, RECORD_ATTRIBUTES, rowid, written(attributes)));
    return sdb__site_put(txn, index, RECORD_DOCUMENT, rowid, written(record));
}

sdb_status sdb__site_store(sdb_txn *txn, sdb_search *index, struct json document)
{
    struct text_writer record = {.allocator = index->allocator}, attributes = record;
    sdb_status status;

    if (*document.from != '{') return FAIL(SDB_INVALID, "it is not a JSON object");
    status = store_document(txn, index, document, &record, &attributes);
    writer_done(&record);
    writer_done(&attributes);
    return status;
}

sdb_status sdb__site_remove(sdb_txn *txn, sdb_search *index, uint64_t rowid)
{
    TRY(sdb__site_del(txn, index, RECORD_ATTRIBUTES, rowid));
    TRY(sdb__site_del(txn, index, RECORD_DOCUMENT, rowid));
    TRY(sdb__site_store_vector(txn, index, rowid, (struct json){0}));
    TRY(sdb_text_delete(txn, index->text, (int64_t)rowid));
    return sdb_text_delete(txn, index->words, (int64_t)rowid);
}

/* ---- public functions --------------------------------------------------------------------- */

struct document_call {
    sdb_search *index;
    sdb_slice input;
    uint64_t count;
};

/* It needs a full savepoint, because that also covers the buffers of the text indexes. */
static sdb_status write_atomically(sdb_txn *txn, sdb_txn_fn fn, struct document_call *call)
{
    uint64_t savepoint;
    sdb_status status;

    if (!txn) return sdb_txn_run(call->index->db, SDB_TXN_WRITE, fn, call, 0);
    TRY(sdb__savepoint_set(txn, &savepoint));
    status = fn(txn, call);
    if (status != SDB_OK) ASIDE(sdb__savepoint_rollback(txn, savepoint));
    sdb__savepoint_release(txn, savepoint);
    return status;
}

static sdb_status add_one(sdb_txn *txn, struct document_call *call, struct json document)
{
    sdb_status status;

    if (++call->count % 64 == 0) TRY(sdb__site_poll(call->index));
    if (json_size(document) > DOCUMENT_MAX)
        status = FAIL(SDB_LIMIT, "it is larger than %d bytes", DOCUMENT_MAX);
    else if (!utf8_is_valid(document.from, json_size(document)))
        status = FAIL(SDB_INVALID, "it is not UTF-8");
    else
        status = sdb__site_store(txn, call->index, document);
    return status == SDB_OK ? status : sdb__status_add(status, "document %" PRIu64, call->count);
}

static sdb_status add_all(sdb_txn *txn, void *context)
{
    struct document_call *call = context;
    const uint8_t *at = call->input.data, *end = at + call->input.size;

    call->count = 0;
    if (slice_starts_with(call->input, text_slice("\xef\xbb\xbf"))) at += 3;
    for (;;) {
        struct json_steps steps = {0};

        while (at < end && ascii_is_space(*at)) at++;
        if (at == end) return SDB_OK;
        if (!sdb__json_read(&at, end, &steps.of))
            return FAIL(SDB_INVALID, "the input is not JSON in UTF-8, after %" PRIu64 " documents",
                        call->count);
        if (*steps.of.from != '[') TRY(add_one(txn, call, steps.of));
        while (*steps.of.from == '[' && sdb__json_next(&steps))
            TRY(add_one(txn, call, steps.value));
    }
}

sdb_status sdb_search_add(sdb_txn *txn, sdb_search *index, sdb_slice json, uint64_t *out_count)
{
    struct document_call call = {index, json, 0};

    if (!index || !json.data) return FAIL(SDB_INVALID, "the search index or the JSON is NULL");
    TRY(write_atomically(txn, add_all, &call));
    if (out_count) *out_count = call.count;
    return SDB_OK;
}

static sdb_status find_document(sdb_txn *txn, const struct document_call *call, struct json *out)
{
    sdb_slice id;
    const sdb_status status = sdb__site_load(txn, call->index, rowid_of(call->input), &id, out);

    if (status == SDB_NOTFOUND || (status == SDB_OK && !slices_equal(id, call->input)))
        return FAIL(SDB_NOTFOUND, "the search index %s has no such document", call->index->name);
    return status;
}

static sdb_status delete_document(sdb_txn *txn, void *context)
{
    const struct document_call *call = context;
    struct json document;

    TRY(find_document(txn, call, &document));
    return sdb__site_remove(txn, call->index, rowid_of(call->input));
}

sdb_status sdb_search_delete(sdb_txn *txn, sdb_search *index, sdb_slice id)
{
    if (!index) return FAIL(SDB_INVALID, "the search index is NULL");
    return write_atomically(txn, delete_document, &(struct document_call){index, id, 0});
}

static sdb_status copy_document(sdb_txn *txn, void *context)
{
    const struct document_call *call = context;
    struct json document = {0};

    TRY(find_document(txn, call, &document));
    sdb__write_bytes(&call->index->reply, document.from, json_size(document));
    return SDB_OK;
}

sdb_status sdb_search_get(sdb_search *index, sdb_slice id, sdb_slice *out_reply)
{
    return sdb__site_reply(index, copy_document, &(struct document_call){index, id, 0}, out_reply);
}
