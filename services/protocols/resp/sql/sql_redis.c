/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_redis.c: the table functions redis_keys([keyspace]) and redis_members(key [, keyspace]).
 *
 * Both are scans of stored entries (services/kinds/redis_format.h). Bytes that are UTF-8 come as
 * text, and others as blobs.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "index/kv/core/above.h"
#include "services/kinds/redis_format.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"

/* Each table has 4 columns, and then its arguments, of which the keyspace is the last. */
enum { REDIS_COLUMNS = 4, REDIS_ARGUMENTS_MAX = 2 };

struct redis_scan {
    const sdb_allocator *allocator;
    struct run *run;
    sdb_txn *txn;
    sdb_keyspace *strings, *private;
    sdb_cursor *cursor;
    bool lists_members, is_at_strings;
    struct value arguments[REDIS_ARGUMENTS_MAX];
    struct buffer prefix;
    struct resp_entry entry; /* whose members are listed */
    int64_t rows;
};

static bool is_members_table(const struct instance *instance)
{
    return strcmp(instance->method->name, "redis_members") == 0;
}

static sdb_status redis_table_open(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(
        instance, is_members_table(instance)
                      ? "CREATE TABLE x(position INTEGER, member, value, score REAL, "
                        "redis_key HIDDEN, keyspace HIDDEN)"
                      : "CREATE TABLE x(key, type TEXT, length INTEGER, expires_ms INTEGER, "
                        "keyspace HIDDEN)");
}

static void redis_table_close(struct instance *instance)
{
    (void)instance;
}

static sdb_status redis_table_plan(struct instance *instance, struct method_path *path)
{
    bool is_given[REDIS_ARGUMENTS_MAX] = {false}, is_wanted[REDIS_ARGUMENTS_MAX] = {false};

    for (struct method_term *term = path->terms; term < path->terms + path->term_count; term++) {
        const int argument = term->column - REDIS_COLUMNS;

        if (argument < 0 || term->op != TERM_EQ) continue;
        is_wanted[argument] = true;
        if (term->usable && !is_given[argument])
            is_given[argument] = term->used = term->exact = true;
    }
    if (is_members_table(instance) && !is_wanted[0])
        return FAIL(SDB_INVALID, "redis_members() needs a key");
    path->verdict = memcmp(is_given, is_wanted, sizeof is_given) ? PATH_IMPOSSIBLE : PATH_FOUND;
    path->cost = path->rows = is_members_table(instance) ? 100 : 10000;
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

static sdb_status start_members(struct redis_scan *scan)
{
    const struct value *given = &scan->arguments[0];
    const sdb_slice key = {given->data, given->size};
    uint8_t head[RESP_MEMBER_PREFIX_SIZE] = {RESP_TAG_HEADER};
    sdb_status status;
    sdb_slice header;
    uint64_t size;

    if (given->type == VALUE_NULL || !scan->private) return SDB_OK;
    if (given->type != VALUE_TEXT && given->type != VALUE_BLOB)
        return FAIL(SDB_INVALID, "the key of redis_members() must be text or a blob");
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
    sdb__mem_free(scan->allocator, scan);
}

static sdb_status redis_table_start(struct instance *instance, const struct method_scan *given,
                                    void **cursor)
{
    const bool lists_members = is_members_table(instance);
    struct redis_scan *scan;

    if (*cursor) redis_table_close_cursor(*cursor);
    *cursor = scan = sdb__mem_alloc(instance->allocator, sizeof *scan);
    if (!scan) return SDB_NOMEM;
    *scan = (struct redis_scan){instance->allocator, given->run, given->txn,
                                .lists_members = lists_members, .is_at_strings = !lists_members};
    scan->arguments[lists_members] = value_text("redis", 5);
    for (unsigned i = 0; i < given->path->term_count; i++) {
        const struct method_term *term = &given->path->terms[i];

        if (term->used) scan->arguments[term->column - REDIS_COLUMNS] = *term->args[0];
    }
    TRY(open_redis_keyspaces(scan, instance->db, &scan->arguments[lists_members]));
    return lists_members ? start_members(scan) : open_prefix(scan, scan->strings);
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
    TRY(sdb_expiry_get(scan->txn, scan->is_at_strings ? scan->strings : scan->private, key,
                       &entry.expiry_ms));
    row[0] = bytes_value(name);
    row[1] = value_text(resp_type_name(entry.type), strlen(resp_type_name(entry.type)));
    row[2] = value_int((int64_t)entry.count);
    if (entry.expiry_ms) row[3] = value_int((int64_t)entry.expiry_ms);
    return SDB_OK;
}

static sdb_status describe_member(const struct redis_scan *scan, sdb_slice key, sdb_slice value,
                                  struct value *row)
{
    const enum resp_type type = scan->entry.type;
    const uint8_t *name = (const uint8_t *)key.data + scan->prefix.size;
    const size_t size = key.size - scan->prefix.size;

    if (size < 8 && (type == RESP_SORTED_SET || type == RESP_STRING))
        return FAIL(SDB_CORRUPT, "a member of a Redis key is damaged");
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

static sdb_status next_redis_row(struct redis_scan *scan, struct value *row)
{
    sdb_status status = SDB_NOTFOUND;

    while (status == SDB_NOTFOUND) {
        sdb_slice key, value = {NULL, 0};

        TRY(run_check(scan->run));
        status = scan->cursor
                     ? sdb_cursor_next(scan->cursor, &key, scan->is_at_strings ? NULL : &value)
                     : SDB_END;
        if (status == SDB_OK) {
            status = scan->lists_members ? describe_member(scan, key, value, row)
                                         : describe_key(scan, key, value, row);
        } else if (status == SDB_END && scan->is_at_strings) {
            scan->is_at_strings = false;
            TRY(set_prefix(scan, &(char){RESP_TAG_HEADER}, 1, (sdb_slice){NULL, 0}));
            TRY(open_prefix(scan, scan->private));
            status = SDB_NOTFOUND;
        } else {
            return status;
        }
    }
    return status;
}

static sdb_status redis_table_next(void *cursor, struct method_batch *batch)
{
    struct redis_scan *scan = cursor;

    for (; batch->count < batch->want; batch->rowids[batch->count++] = ++scan->rows) {
        struct value row[REDIS_COLUMNS + REDIS_ARGUMENTS_MAX] = {
            value_null(), value_null(), value_null(), value_null(), scan->arguments[0],
            scan->arguments[1]};
        const sdb_status status = next_redis_row(scan, row);

        if (status != SDB_OK) return status == SDB_END && batch->count ? SDB_OK : status;
        for (int i = 0; i <= REDIS_COLUMNS + scan->lists_members; i++) {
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

static const struct method redis_keys_method = REDIS_TABLE("redis_keys");
static const struct method redis_members_method = REDIS_TABLE("redis_members");

const struct sql_feature sdb__feature_redis = {
    .methods = FEATURE_METHODS(&redis_keys_method, &redis_members_method)};
