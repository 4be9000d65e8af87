/* SPDX-License-Identifier: Apache-2.0 */
/* node_document.c: collections. Documents cross as Extended JSON. A missing collection is empty. */
#include <stdlib.h>
#include <sdb/doc.h>

#include "bindings/node/src/node_session.h"

/* As `Write` in lib/collection.js and `Read` in lib/document-cursor.js. */
enum write_kind { WRITE_INSERT, WRITE_UPDATE, WRITE_DELETE, WRITE_CREATE_INDEX, WRITE_DROP_INDEX };
enum read_kind { READ_FIND, READ_AGGREGATE, READ_INDEXES, READ_COMBINE, READ_MATERIALIZE };

struct document_cursor {
    sdb_collection *collection;
    sdb_doc_cursor *cursor;
};

/* *out is NULL if the collection is missing. */
static sdb_status open_collection(struct session *s, const char *name, bool creates,
                                  sdb_collection **out)
{
    const sdb_status status = sdb_collection_open(s->sql, name, creates ? SDB_DOC_CREATE : 0, out);

    if (status != SDB_OK) *out = NULL;
    return status == SDB_NOTFOUND && !creates ? SDB_OK : status;
}

static sdb_status apply_write(sdb_collection *collection, enum write_kind kind, const char *subject,
                              const char *update, const sdb_doc_options *options,
                              sdb_doc_result *result)
{
    switch (kind) {
    case WRITE_INSERT: return sdb_doc_insert(collection, subject, SDB_SQL_WHOLE, result);
    case WRITE_UPDATE: return sdb_doc_update(collection, subject, update, options, result);
    case WRITE_DELETE: return sdb_doc_delete(collection, subject, options, result);
    case WRITE_CREATE_INDEX: return sdb_doc_create_index(collection, subject);
    default: return sdb_doc_drop_index(collection, subject);
    }
}

/*
 * name, kind, subject, update, many, upsert, hint, array filters
 * -> matched, modified, the inserted id or NULL
 */
static sdb_status write_documents(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const enum write_kind kind = (enum write_kind)take_count(in);
    const char *subject = take_string(in), *update = take_string(in);
    const bool many = take_flag(in), upsert = take_flag(in);
    const char *hint = take_string(in);
    const sdb_doc_options options = {
        .size = sizeof options, .hint = hint, .array_filters = take_string(in),
        .flags = (many ? SDB_DOC_MANY : 0u) | (upsert ? SDB_DOC_UPSERT : 0u),
    };
    sdb_doc_result result = {.size = sizeof result};
    sdb_collection *collection;
    sdb_status status = SDB_OK;

    PROPAGATE(open_collection(s, name, upsert || kind == WRITE_INSERT || kind == WRITE_CREATE_INDEX,
                              &collection));
    if (collection) status = apply_write(collection, kind, subject, update, &options, &result);
    else if (kind == WRITE_DROP_INDEX) status = fail_missing("collection", name);
    put_int(&s->reply, (int64_t)result.matched);
    put_int(&s->reply, (int64_t)result.modified);
    put_string(&s->reply, status == SDB_OK && result.inserted ? result.id : NULL);
    sdb_collection_close(collection);
    return status;
}

/* name -> whether it exists. Fails for another kind of table. */
static sdb_status find_collection(struct session *s, struct wire_reader *in)
{
    sdb_collection *collection;

    PROPAGATE(open_collection(s, take_string(in), false, &collection));
    put_int(&s->reply, collection != NULL);
    sdb_collection_close(collection);
    return SDB_OK;
}

/* name, filter -> count */
static sdb_status count_documents(struct session *s, struct wire_reader *in)
{
    sdb_collection *collection;
    sdb_status status = SDB_OK;
    uint64_t count = 0;

    PROPAGATE(open_collection(s, take_string(in), false, &collection));
    if (collection) status = sdb_doc_count(collection, take_string(in), &count);
    put_int(&s->reply, (int64_t)count);
    sdb_collection_close(collection);
    return status;
}

static void close_cursor(void *object)
{
    struct document_cursor *c = object;

    sdb_doc_cursor_close(c->cursor);
    sdb_collection_close(c->collection);
    free(c);
}

/* -> some documents..., whether more may follow */
static sdb_status put_documents(struct session *s, const struct document_cursor *c)
{
    sdb_status status = c && c->cursor ? SDB_OK : SDB_END;
    sdb_slice json;

    while (status == SDB_OK && !session_reply_is_full(s) &&
           (status = sdb_doc_next(c->cursor, &json)) == SDB_OK)
        put_text(&s->reply, json);
    put_tag(&s->reply, TAG_END);
    put_int(&s->reply, status == SDB_OK);
    return status == SDB_END ? SDB_OK : status;
}

/* kind, filter or pipeline, projection, sort, skip, limit, hint, explain */
static sdb_status start_cursor(struct document_cursor *c, const char *name, struct wire_reader *in)
{
    const enum read_kind kind = (enum read_kind)take_count(in);
    sdb_doc_options options = {.size = sizeof options};
    const char *query = take_string(in);

    options.projection = take_string(in);
    options.sort = take_string(in);
    options.skip = take_count(in);
    options.limit = take_count(in);
    options.hint = take_string(in);
    options.flags = take_flag(in) ? SDB_DOC_EXPLAIN : 0;
    if (kind == READ_MATERIALIZE) options.flags |= SDB_DOC_WRITE;
    if (!c->collection) return kind < READ_COMBINE ? SDB_OK : fail_missing("collection", name);
    if (kind == READ_INDEXES) return sdb_doc_list_indexes(c->collection, &c->cursor);
    if (kind == READ_FIND) return sdb_doc_find(c->collection, query, &options, &c->cursor);
    return sdb_doc_aggregate(c->collection, query, &options, &c->cursor);
}

/* slot, name, as start_cursor -> as put_documents */
static sdb_status read_documents(struct session *s, struct wire_reader *in)
{
    struct document_cursor *c = calloc(1, sizeof *c);
    const char *name;

    if (!c) return out_of_memory();
    PROPAGATE(slot_set_pinned(s, take_count(in), c, close_cursor));
    name = take_string(in);
    PROPAGATE(open_collection(s, name, false, &c->collection));
    PROPAGATE(start_cursor(c, name, in));
    return put_documents(s, c);
}

/* slot -> as put_documents */
static sdb_status fetch_documents(struct session *s, struct wire_reader *in)
{
    return put_documents(s, slot_get(s, take_count(in), close_cursor));
}

const struct operation document_operations[] = {
    {"writeDocuments", write_documents, ACCESS_SQL_WRITE},
    {"findCollection", find_collection, ACCESS_SQL_READ},
    {"countDocuments", count_documents, ACCESS_SQL_READ},
    {"readDocuments", read_documents, ACCESS_SQL_READ},
    {"materializeDocuments", read_documents, ACCESS_SQL_WRITE},
    {"fetchDocuments", fetch_documents, ACCESS_NONE},
    {0},
};
