/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_redis.c: the table functions that read Redis keys.
 *
 * They scan stored entries (services/kinds/redis_format.h), or the topics that hold streams. Bytes
 * that are UTF-8 come as text, and others as blobs.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_expiry.h"
#include "services/kinds/redis_format.h"
#include "services/messaging/topic/store/topic_store.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"

enum { REDIS_COLUMNS_MAX = 4, REDIS_ARGUMENTS_MAX = 2 };

struct redis_scan {
    const sdb_allocator *allocator;
    struct run *run;
    sdb_txn *txn;
    sdb_db *db;
    const struct redis_table *table;
    char space[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_keyspace *strings, *private;
    sdb_cursor *cursor;
    bool is_at_strings;
    struct value arguments[REDIS_ARGUMENTS_MAX];
    struct buffer prefix;
    struct resp_entry entry; /* whose members are listed */
    int64_t rows;

    struct topic_store topics;
    struct topic_log stream;
    uint64_t next_offset;
    int64_t entries;
    char entry_id[sizeof "18446744073709551615-18446744073709551615"];
    struct buffer fields; /* of the current entry */
    sdb_slice unread;     /* within `fields` */
};

/* The arguments follow the columns, and the keyspace is the last of them. */
struct redis_table {
    struct method method;
    const char *declaration;
    int columns, arguments;
    sdb_status (*start)(struct redis_scan *scan);
    /* SDB_NOTFOUND: this step gave no row, but more may follow. */
    sdb_status (*step)(struct redis_scan *scan, struct value *row);
};

static const struct redis_table *redis_table_of(const struct instance *instance)
{
    return (const struct redis_table *)instance->method;
}

static sdb_status redis_table_open(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(instance, redis_table_of(instance)->declaration);
}

static void redis_table_close(struct instance *instance)
{
    (void)instance;
}

static sdb_status redis_table_plan(struct instance *instance, struct method_path *path)
{
    const struct redis_table *table = redis_table_of(instance);
    const bool needs_key = table->arguments == REDIS_ARGUMENTS_MAX;
    bool is_given[REDIS_ARGUMENTS_MAX] = {false}, is_wanted[REDIS_ARGUMENTS_MAX] = {false};

    for (struct method_term *term = path->terms; term < path->terms + path->term_count; term++) {
        const int argument = term->column - table->columns;

        if (argument < 0 || term->op != TERM_EQ) continue;
        is_wanted[argument] = true;
        if (term->usable && !is_given[argument])
            is_given[argument] = term->used = term->exact = true;
    }
    if (needs_key && !is_wanted[0])
        return FAIL(SDB_INVALID, "%s() needs a key", table->method.name);
    path->verdict = memcmp(is_given, is_wanted, sizeof is_given) ? PATH_IMPOSSIBLE : PATH_FOUND;
    path->cost = path->rows = needs_key ? 100 : 10000;
    return SDB_OK;
}

/* ---- starting ----------------------------------------------------------------------------- */

static sdb_status open_if_present(sdb_db *db, const char *name, sdb_keyspace **out_keyspace)
{
    const sdb_status status = sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, out_keyspace);

    if (status == SDB_NOTFOUND) *out_keyspace = NULL;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status open_redis_keyspaces(struct redis_scan *scan, sdb_db *db,
                                       const struct value *name)
{
    const size_t prefix = strlen(RESP_PRIVATE_PREFIX);
    char text[SDB_KEYSPACE_NAME_MAX + 1];

    if (name->type != VALUE_TEXT || !name->size || name->size >= sizeof text - prefix ||
        memchr(name->data, 0, name->size))
        return FAIL(SDB_INVALID, "the keyspace of Redis keys must be a name, such as 'redis-1'");
    (void)snprintf(text, sizeof text, RESP_PRIVATE_PREFIX "%.*s", (int)name->size,
                   (const char *)name->data);
    if (strncmp(text + prefix, "sql/", 4) == 0 || strncmp(text + prefix, "sdb/", 4) == 0)
        return FAIL(SDB_DENIED, "the keyspace %s is internal", text + prefix);
    memcpy(scan->space, text + prefix, name->size + 1);
    TRY(open_if_present(db, text + prefix, &scan->strings));
    return open_if_present(db, text, &scan->private);
}

static sdb_status set_prefix(struct redis_scan *scan, const void *head, size_t size, sdb_slice rest)
{
    scan->prefix.size = 0;
    TRY(sdb__buffer_append(scan->allocator, &scan->prefix, head, size));
    return sdb__buffer_append(scan->allocator, &scan->prefix, rest.data, rest.size);
}

/* A keyspace that is newer than the snapshot is empty. */
static sdb_status open_prefix(struct redis_scan *scan, sdb_keyspace *keyspace)
{
    const sdb_range range = {.prefix = {scan->prefix.data, scan->prefix.size}};
    sdb_status status = SDB_OK;

    sdb_cursor_close(scan->cursor);
    scan->cursor = NULL;
    if (keyspace) status = sdb_cursor_open(scan->txn, keyspace, &range, &scan->cursor);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* SDB_NOTFOUND unless a plain string has this key, which hides any header. */
static sdb_status find_string(const struct redis_scan *scan, sdb_slice key, uint64_t *out_size)
{
    struct large_value large = {0};
    sdb_slice value;

    *out_size = 0;
    if (!scan->strings) return SDB_NOTFOUND;
    TRY(sdb__get_part(scan->txn, scan->strings, key, 0, 0, &value, &large));
    *out_size = large.size ? large.size : value.size;
    return SDB_OK;
}

static sdb_status start_keys(struct redis_scan *scan)
{
    scan->is_at_strings = true;
    return open_prefix(scan, scan->strings);
}

static sdb_status check_key_argument(const struct redis_scan *scan)
{
    const struct value *key = &scan->arguments[0];

    if (key->type == VALUE_TEXT || key->type == VALUE_BLOB) return SDB_OK;
    return FAIL(SDB_INVALID, "the key of %s() must be text or a blob", scan->table->method.name);
}

static sdb_status start_members(struct redis_scan *scan)
{
    const struct value *given = &scan->arguments[0];
    const sdb_slice key = {given->data, given->size};
    uint8_t head[RESP_MEMBER_PREFIX_SIZE] = {RESP_TAG_HEADER};
    sdb_status status;
    sdb_slice header;
    uint64_t size;

    if (given->type == VALUE_NULL || !scan->private) return SDB_OK;
    TRY(check_key_argument(scan));
    status = key.size < SDB_KEY_MAX ? find_string(scan, key, &size) : SDB_OK;
    if (status != SDB_NOTFOUND) return status;
    TRY(set_prefix(scan, head, 1, key));
    status = sdb_get(scan->txn, scan->private, (sdb_slice){scan->prefix.data, scan->prefix.size},
                     &header);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (!resp_decode_header(key, header, &scan->entry))
        return FAIL(SDB_CORRUPT, "the header of a Redis key is damaged");
    if (scan->entry.id) {
        resp_put_member_prefix(head, scan->entry.id, RESP_SECTION_MEMBERS);
        TRY(set_prefix(scan, head, sizeof head, (sdb_slice){NULL, 0}));
    } else {
        head[0] = RESP_TAG_FIELD;
        put_u32(head + 1, (uint32_t)key.size);
        TRY(set_prefix(scan, head, RESP_FIELD_PREFIX_SIZE, key));
    }
    return open_prefix(scan, scan->private);
}

static void redis_table_close_cursor(void *cursor)
{
    struct redis_scan *scan = cursor;

    sdb_cursor_close(scan->cursor);
    sdb__buffer_done(scan->allocator, &scan->prefix);
    sdb__buffer_done(scan->allocator, &scan->fields);
    sdb__mem_free(scan->allocator, scan);
}

static sdb_status redis_table_start(struct instance *instance, const struct method_scan *given,
                                    void **cursor)
{
    const struct redis_table *table = redis_table_of(instance);
    struct redis_scan *scan;

    if (*cursor) redis_table_close_cursor(*cursor);
    *cursor = scan = sdb__mem_alloc(instance->allocator, sizeof *scan);
    if (!scan) return SDB_NOMEM;
    *scan = (struct redis_scan){instance->allocator, given->run, given->txn,
                                .db = instance->db, .table = table};
    if (!table->arguments) return table->start(scan);
    scan->arguments[table->arguments - 1] = value_text("redis", 5);
    for (unsigned i = 0; i < given->path->term_count; i++) {
        const struct method_term *term = &given->path->terms[i];

        if (term->used) scan->arguments[term->column - table->columns] = *term->args[0];
    }
    TRY(open_redis_keyspaces(scan, instance->db, &scan->arguments[table->arguments - 1]));
    return table->start(scan);
}

/* ---- rows --------------------------------------------------------------------------------- */

static struct value bytes_value(sdb_slice bytes)
{
    if (!bytes.size) return value_text("", 0);
    return utf8_is_valid(bytes.data, bytes.size) && !memchr(bytes.data, 0, bytes.size)
               ? value_text(bytes.data, bytes.size)
               : value_blob(bytes.data, bytes.size);
}

/* SDB_NOTFOUND: the key is hidden. */
static sdb_status describe_key(struct redis_scan *scan, sdb_slice key, sdb_slice header,
                               struct value *row)
{
    struct resp_entry entry = {.type = RESP_STRING};
    const sdb_slice name = {(const uint8_t *)key.data + scan->prefix.size,
                            key.size - scan->prefix.size};
    const sdb_status status = find_string(scan, name, &entry.count);

    if (status < 0) return status;
    if (scan->is_at_strings != (status == SDB_OK)) return SDB_NOTFOUND;
    if (!scan->is_at_strings && !resp_decode_header(name, header, &entry))
        return FAIL(SDB_CORRUPT, "the header of a Redis key is damaged");
    if (!entry.id)
        TRY(sdb_expiry_get(scan->txn, scan->is_at_strings ? scan->strings : scan->private, key,
                           &entry.expiry_ms));
    TRY(resp_count_live(scan->txn, scan->private, &entry, sdb__txn_expiry_ms(scan->txn),
                        &entry.count));
    row[0] = bytes_value(name);
    row[1] = value_text(resp_type_name(entry.type), strlen(resp_type_name(entry.type)));
    row[2] = value_int((int64_t)entry.count);
    if (entry.expiry_ms) row[3] = value_int((int64_t)entry.expiry_ms);
    return SDB_OK;
}

/* SDB_NOTFOUND: the member is a field that has expired, and awaits its removal. */
static sdb_status check_field_expiry(const struct redis_scan *scan, sdb_slice key)
{
    const uint64_t now_ms = sdb__txn_expiry_ms(scan->txn);
    struct buffer name = {0};
    sdb_status status;
    sdb_slice time;

    if (!resp_has_expired_fields(&scan->entry, now_ms)) return SDB_OK;
    TRY(sdb__buffer_append(scan->allocator, &name, key.data, key.size));
    resp_put_member_prefix(name.data, scan->entry.id, RESP_SECTION_EXPIRIES);
    status = sdb_get(scan->txn, scan->private, (sdb_slice){name.data, name.size}, &time);
    sdb__buffer_done(scan->allocator, &name);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (time.size != RESP_TIME_SIZE) return FAIL(SDB_CORRUPT, "the expiry of a field is damaged");
    return resp_get_ordered(time.data) > now_ms ? SDB_OK : SDB_NOTFOUND;
}

static sdb_status describe_member(const struct redis_scan *scan, sdb_slice key, sdb_slice value,
                                  struct value *row)
{
    const enum resp_type type = scan->entry.type;
    const uint8_t *name = (const uint8_t *)key.data + scan->prefix.size;
    const size_t size = key.size - scan->prefix.size;

    if (size < 8 && (type == RESP_SORTED_SET || type == RESP_STRING))
        return FAIL(SDB_CORRUPT, "a member of a Redis key is damaged");
    TRY(check_field_expiry(scan, key));
    row[0] = value_int(type == RESP_STRING ? (int64_t)(resp_get_ordered(name) * RESP_CHUNK_SIZE)
                                           : scan->rows);
    if (type == RESP_STRING) {
        row[2] = value_blob(value.size ? value.data : "", value.size);
    } else if (type == RESP_SORTED_SET) {
        row[1] = bytes_value((sdb_slice){name + RESP_SCORE_SIZE, size - RESP_SCORE_SIZE});
        row[3] = value_real(resp_get_score(name));
    } else {
        row[1] = bytes_value(type == RESP_LIST ? value : (sdb_slice){name, size});
        if (type == RESP_HASH) row[2] = bytes_value(value);
    }
    return SDB_OK;
}

static sdb_status next_stored(struct redis_scan *scan, sdb_slice *out_key, sdb_slice *out_value)
{
    return scan->cursor ? sdb_cursor_next(scan->cursor, out_key, out_value) : SDB_END;
}

static sdb_status step_keys(struct redis_scan *scan, struct value *row)
{
    sdb_slice key, header = {NULL, 0};
    const sdb_status status = next_stored(scan, &key, scan->is_at_strings ? NULL : &header);

    if (status == SDB_OK) return describe_key(scan, key, header, row);
    if (status != SDB_END || !scan->is_at_strings) return status;
    scan->is_at_strings = false;
    TRY(set_prefix(scan, &(char){RESP_TAG_HEADER}, 1, (sdb_slice){NULL, 0}));
    TRY(open_prefix(scan, scan->private));
    return SDB_NOTFOUND;
}

static sdb_status step_members(struct redis_scan *scan, struct value *row)
{
    sdb_slice key, value;

    TRY(next_stored(scan, &key, &value));
    return describe_member(scan, key, value, row);
}

/* ---- streams ------------------------------------------------------------------------------ */

/* The streams of this keyspace share their names with topics. */
static const char topic_space[] = "redis";

static sdb_slice stream_name_key(const struct redis_scan *scan, struct topic_key *name,
                                 sdb_slice key)
{
    return sdb__topic_name_key(name, strcmp(scan->space, topic_space) ? scan->space : "", key);
}

/* SDB_NOTFOUND if it has expired, or is a topic that no Redis command created. */
static sdb_status select_stream(struct redis_scan *scan, sdb_slice name_key)
{
    struct topic_log stream = {.store = &scan->topics};

    TRY(sdb__topic_lookup(&scan->topics, name_key, &stream.topic));
    if (!stream.topic.is_redis_key) return SDB_NOTFOUND;
    scan->stream = stream;
    return sdb__topic_select(&scan->stream, 0);
}

static sdb_status open_stream_names(struct redis_scan *scan, sdb_slice prefix)
{
    TRY(sdb__topic_store_open(scan->db, scan->txn, &scan->topics));
    TRY(set_prefix(scan, prefix.data, prefix.size, (sdb_slice){NULL, 0}));
    return open_prefix(scan, scan->topics.keyspace);
}

static sdb_status start_streams(struct redis_scan *scan)
{
    struct topic_key name;

    return open_stream_names(scan, stream_name_key(scan, &name, topic_text("")));
}

static sdb_status step_streams(struct redis_scan *scan, struct value *row)
{
    sdb_slice key;
    sdb_status status;
    uint64_t size;

    TRY(next_stored(scan, &key, NULL));
    TRY(select_stream(scan, key));
    key = (sdb_slice){(const uint8_t *)key.data + scan->prefix.size, key.size - scan->prefix.size};
    status = find_string(scan, key, &size);
    if (status != SDB_NOTFOUND) return status == SDB_OK ? SDB_NOTFOUND : status;
    row[0] = bytes_value(key);
    row[1] = bytes_value(topic_text(resp_type_name(RESP_STREAM)));
    row[2] = value_int((int64_t)scan->stream.head.messages);
    if (scan->stream.topic.expiry_ms) row[3] = value_int((int64_t)scan->stream.topic.expiry_ms);
    return SDB_OK;
}

static sdb_status start_entries(struct redis_scan *scan)
{
    const sdb_slice key = {scan->arguments[0].data, scan->arguments[0].size};
    struct topic_key name;
    sdb_status status;
    uint64_t size;

    if (scan->arguments[0].type == VALUE_NULL) return SDB_OK;
    TRY(check_key_argument(scan));
    TRY(sdb__topic_store_open(scan->db, scan->txn, &scan->topics));
    if (!scan->topics.keyspace || key.size > TOPIC_PART_MAX) return SDB_OK;
    status = find_string(scan, key, &size);
    if (status != SDB_NOTFOUND) return status;
    return topic_errors_only(select_stream(scan, stream_name_key(scan, &name, key)));
}

static sdb_status step_entries(struct redis_scan *scan, struct value *row)
{
    struct topic_entry entry;
    sdb_slice field, value;

    if (topic_next_text(&scan->unread, &field) && topic_next_text(&scan->unread, &value)) {
        row[0] = value_int(scan->entries - 1);
        row[1] = bytes_value(topic_text(scan->entry_id));
        row[2] = bytes_value(field);
        row[3] = bytes_value(value);
        return SDB_OK;
    }
    if (!scan->stream.topic.id) return SDB_END;
    TRY(sdb__topic_peek(&scan->stream, scan->next_offset, false, &entry));
    scan->next_offset = entry.offset + 1;
    scan->entries++;
    (void)snprintf(scan->entry_id, sizeof scan->entry_id, "%" PRIu64 "-%" PRIu64, entry.id.ms,
                   entry.id.sequence);
    scan->fields.size = 0;
    TRY(sdb__buffer_append(scan->allocator, &scan->fields, entry.fields.data, entry.fields.size));
    scan->unread = (sdb_slice){scan->fields.data, scan->fields.size};
    return SDB_NOTFOUND;
}

/* ---- keyspaces: first those with only streams, then those with a private keyspace --------- */

static sdb_status start_keyspaces(struct redis_scan *scan)
{
    return open_stream_names(scan, (sdb_slice){&(char){TOPIC_NAMES}, 1});
}

/* SDB_NOTFOUND if the stream's keyspace was listed before, or will be later. */
static sdb_status describe_stream_space(struct redis_scan *scan, sdb_slice name_key,
                                        struct value *row)
{
    const char *space = (const char *)name_key.data + 1;
    struct value name;

    if (!memchr(space, 0, name_key.size - 1)) return topic_fail_damaged();
    if (!*space) space = topic_space;
    if (strcmp(space, scan->space) == 0) return SDB_NOTFOUND;
    TRY(select_stream(scan, name_key));
    name = value_text(space, strlen(space));
    TRY(open_redis_keyspaces(scan, scan->db, &name));
    if (scan->private) return SDB_NOTFOUND;
    row[0] = bytes_value(topic_text(scan->space));
    return SDB_OK;
}

static sdb_status step_keyspaces(struct redis_scan *scan, struct value *row)
{
    const size_t prefix = strlen(RESP_PRIVATE_PREFIX);
    char after[sizeof scan->space] = RESP_PRIVATE_PREFIX;
    sdb_slice key;
    const sdb_status status = next_stored(scan, &key, NULL);

    if (status != SDB_END) return status == SDB_OK ? describe_stream_space(scan, key, row) : status;
    TRY(open_prefix(scan, NULL));
    if (strncmp(scan->space, after, prefix) == 0) memcpy(after, scan->space, sizeof after);
    TRY(sdb_keyspace_next(scan->db, after, scan->space));
    if (strncmp(scan->space, after, prefix) != 0) {
        memcpy(scan->space, after, sizeof after);
        return SDB_END;
    }
    row[0] = bytes_value(topic_text(scan->space + prefix));
    return SDB_OK;
}

/* ---- the tables --------------------------------------------------------------------------- */

static sdb_status next_redis_row(struct redis_scan *scan, struct value *row)
{
    sdb_status status = SDB_NOTFOUND;

    while (status == SDB_NOTFOUND) {
        TRY(run_check(scan->run));
        status = scan->table->step(scan, row);
    }
    return status;
}

static sdb_status redis_table_next(void *cursor, struct method_batch *batch)
{
    struct redis_scan *scan = cursor;

    assert(scan->table->columns == REDIS_COLUMNS_MAX || !scan->table->arguments);
    for (; batch->count < batch->want; batch->rowids[batch->count++] = ++scan->rows) {
        struct value row[REDIS_COLUMNS_MAX + REDIS_ARGUMENTS_MAX] = {
            value_null(), value_null(), value_null(), value_null(), scan->arguments[0],
            scan->arguments[1]};
        const sdb_status status = next_redis_row(scan, row);

        if (status != SDB_OK) return status == SDB_END && batch->count ? SDB_OK : status;
        for (int i = 0; i < scan->table->columns + scan->table->arguments; i++) {
            if (!batch->columns[i]) continue;
            TRY(sdb__value_keep(batch->texts, &row[i]));
            batch->columns[i][batch->count] = row[i];
        }
    }
    return SDB_OK;
}

#define REDIS_TABLE(table_name)                                                                    \
    {.name = (table_name), .is_eponymous = true, .is_eponymous_only = true,                        \
     .open = redis_table_open, .close = redis_table_close, .plan = redis_table_plan,               \
     .start = redis_table_start, .next = redis_table_next, .close_cursor = redis_table_close_cursor}

static const char key_columns[] =
    "CREATE TABLE x(key, type TEXT, length INTEGER, expires_ms INTEGER, keyspace HIDDEN)";
static const char member_columns[] = "CREATE TABLE x(position INTEGER, member, value, score REAL, "
                                     "redis_key HIDDEN, keyspace HIDDEN)";
static const char entry_columns[] =
    "CREATE TABLE x(position INTEGER, id TEXT, field, value, redis_key HIDDEN, keyspace HIDDEN)";

static const struct redis_table redis_tables[] = {
    {REDIS_TABLE("redis_keys"), key_columns, 4, 1, start_keys, step_keys},
    {REDIS_TABLE("redis_members"), member_columns, 4, 2, start_members, step_members},
    {REDIS_TABLE("redis_streams"), key_columns, 4, 1, start_streams, step_streams},
    {REDIS_TABLE("redis_entries"), entry_columns, 4, 2, start_entries, step_entries},
    {REDIS_TABLE("redis_keyspaces"), "CREATE TABLE x(name)", 1, 0, start_keyspaces,
     step_keyspaces}};

const struct sql_feature sdb__feature_redis = {
    .methods = FEATURE_METHODS(&redis_tables[0].method, &redis_tables[1].method,
                               &redis_tables[2].method, &redis_tables[3].method,
                               &redis_tables[4].method)};
