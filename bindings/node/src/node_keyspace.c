/* SPDX-License-Identifier: Apache-2.0 */
/* node_keyspace.c: keyspaces. The first argument of most operations is a keyspace's name. */
#include "bindings/node/src/node_session.h"
#include "sql-lite-frontend/schema/read_mark.h"

struct bounds {
    sdb_range range;
    sdb_slice lower, upper;
};

static sdb_status take_keyspace(struct session *s, struct wire_reader *in, sdb_keyspace **out)
{
    const char *name = take_string(in);
    const sdb_status status =
        sdb_keyspace_open(session_database(s), name, SDB_KEYSPACE_MUST_EXIST, out);

    return status == SDB_NOTFOUND ? fail_missing("keyspace", name) : status;
}

/* prefix, lower bound, upper bound; each may be NULL */
static const sdb_range *take_range(struct wire_reader *in, struct bounds *bounds)
{
    bounds->range.prefix = take_bytes(in);
    bounds->lower = take_bytes(in);
    bounds->upper = take_bytes(in);
    bounds->range.lower = bounds->lower.data ? &bounds->lower : NULL;
    bounds->range.upper = bounds->upper.data ? &bounds->upper : NULL;
    return &bounds->range;
}

static void put_stored(struct session *s, sdb_slice bytes, bool as_text)
{
    if (as_text) put_text(&s->reply, bytes);
    else put_blob(&s->reply, bytes);
}

sdb_status put_if_found(struct session *s, sdb_status status, uint64_t value)
{
    if (status == SDB_OK) put_int(&s->reply, (int64_t)value);
    else put_tag(&s->reply, TAG_NULL);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* -> names... */
static sdb_status list_keyspaces(struct session *s, struct wire_reader *in)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1], last[sizeof name] = "";
    sdb_status status;

    (void)in;
    while ((status = sdb_keyspace_next(session_database(s), last, name)) == SDB_OK)
        put_string(&s->reply, memcpy(last, name, sizeof name));
    put_tag(&s->reply, TAG_END);
    return status == SDB_END ? SDB_OK : status;
}

/* name -> its default TTL, or NULL if it does not exist */
static sdb_status find_keyspace(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    sdb_status status = take_keyspace(s, in, &keyspace);
    uint64_t ttl_ms = 0;

    if (status == SDB_OK) status = sdb_keyspace_ttl(keyspace, &ttl_ms);
    return put_if_found(s, status, ttl_ms);
}

/* name, engine, compression, level. Another connection may just have created it. */
static sdb_status create_keyspace(struct session *s, struct wire_reader *in)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    const char *name = take_string(in);
    sdb_keyspace *keyspace;
    sdb_status status;

    options.engine = (sdb_engine)take_count(in);
    options.compression = (sdb_compression)take_count(in);
    options.level = (unsigned)take_count(in);
    status = sdb_keyspace_make(session_database(s), name, &options, &keyspace);
    return status == SDB_EXISTS ? SDB_OK : status;
}

/* name, TTL */
static sdb_status set_default_ttl(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    return sdb_keyspace_set_ttl(keyspace, take_count(in));
}

/* name -> engine, compression, level, page bytes, stored bytes, compactions */
static sdb_status measure_keyspace(struct session *s, struct wire_reader *in)
{
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_keyspace *keyspace;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    PROPAGATE(sdb_keyspace_stat(keyspace, &stats));
    put_int(&s->reply, stats.engine);
    put_int(&s->reply, stats.compression);
    put_int(&s->reply, stats.level);
    put_int(&s->reply, (int64_t)stats.page_bytes);
    put_int(&s->reply, (int64_t)stats.stored_bytes);
    put_int(&s->reply, (int64_t)stats.merges);
    return SDB_OK;
}

static int poll_cancellation(void *session, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return ((struct session *)session)->is_cancelled(session);
}

/* name. It changes no entry, so it does not take the write lock. */
static sdb_status compact_keyspace(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;

    if (sqlite3_db_readonly(s->db, "main"))
        return sdb_call_fail(NULL, SDB_READONLY, sqlite3_errstr(SQLITE_READONLY));
    PROPAGATE(take_keyspace(s, in, &keyspace));
    return sdb_compact(keyspace, 0, poll_cancellation, s);
}

static sdb_status drop_keyspace(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;

    if (s->txn) return sdb_call_fail(NULL, SDB_INVALID, "cannot drop a keyspace in a transaction");
    PROPAGATE(take_keyspace(s, in, &keyspace));
    return sdb_keyspace_drop(keyspace);
}

static sdb_status put_result(struct session *s, sdb_status status, sdb_slice value, bool as_text)
{
    if (status != SDB_OK) return put_if_found(s, status, 0);
    put_stored(s, value, as_text);
    return SDB_OK;
}

/* name, key, as text -> the value or NULL */
static sdb_status get_value(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    sdb_slice value = {NULL, 0};
    sdb_status status;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    status = sdb_get(s->txn, keyspace, take_bytes(in), &value);
    return put_result(s, status, value, take_flag(in));
}

/* name, as text, keys... -> each value or NULL... */
static sdb_status get_values(struct session *s, struct wire_reader *in)
{
    sdb_slice keys[BRIDGE_KEYS_MAX], values[BRIDGE_KEYS_MAX];
    sdb_status statuses[BRIDGE_KEYS_MAX];
    size_t limit = BRIDGE_KEYS_FIRST;
    sdb_keyspace *keyspace;
    bool as_text;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    as_text = take_flag(in);
    while (in->at < in->end && !s->reply.bytes.is_short) {
        size_t count = 0;

        if (s->is_cancelled(s)) return sdb_call_fail(NULL, SDB_CANCELLED, "interrupted");
        while (in->at < in->end && count < limit) keys[count++] = take_bytes(in);
        PROPAGATE(sdb_get_many(s->txn, keyspace, keys, count, values, statuses));
        for (size_t i = 0; i < count; i++)
            PROPAGATE(put_result(s, statuses[i], values[i], as_text));
        limit = bridge_next_key_count(values, count);
    }
    PROPAGATE(sdb_get_many(s->txn, keyspace, NULL, 0, NULL, NULL)); /* releases the last values */
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

/* name, key, operator, operand */
static sdb_status merge_value(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    unsigned merge_operator;
    sdb_slice key;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    key = take_bytes(in);
    merge_operator = (unsigned)take_count(in);
    return sdb_merge(s->txn, keyspace, merge_operator, key, take_bytes(in));
}

/* name, key, value, whether it has an expiry of its own, that expiry */
static sdb_status put_value(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    sdb_slice key, value;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    key = take_bytes(in);
    value = take_bytes(in);
    if (!take_flag(in)) return sdb_put(s->txn, keyspace, key, value);
    return sdb_put_expiring(s->txn, keyspace, key, value, take_count(in));
}

/* name, key -> NULL if there was none */
static sdb_status delete_value(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    return put_if_found(s, sdb_del(s->txn, keyspace, take_bytes(in)), 1);
}

/* name, key -> the expiry, or NULL if there is no such key */
static sdb_status get_expiry(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    uint64_t expiry_ms = 0;
    sdb_status status;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    status = sdb_expiry_get(s->txn, keyspace, take_bytes(in), &expiry_ms);
    return put_if_found(s, status, expiry_ms);
}

/* name, key, expiry -> NULL if there is no such key */
static sdb_status set_expiry(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    sdb_slice key;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    key = take_bytes(in);
    return put_if_found(s, sdb_expiry_set(s->txn, keyspace, key, take_count(in)), 1);
}

/* name, range -> count */
static sdb_status count_range(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    struct bounds bounds;
    uint64_t count;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    PROPAGATE(sdb_count(s->txn, keyspace, take_range(in, &bounds), &count));
    put_int(&s->reply, (int64_t)count);
    return SDB_OK;
}

/* name, range */
static sdb_status delete_range(struct session *s, struct wire_reader *in)
{
    sdb_keyspace *keyspace;
    struct bounds bounds;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    return sdb_del_range(s->txn, keyspace, take_range(in, &bounds));
}

static void end_snapshot(void *txn)
{
    sdb_txn_abort(txn);
}

/* slot */
static sdb_status open_snapshot(struct session *s, struct wire_reader *in)
{
    sdb_txn *txn;

    PROPAGATE(s->snapshot ? sdb_txn_begin(s->snapshot, SDB_TXN_READ, &txn)
                          : sdb__reader_begin_snapshot(s->sql, &txn));
    return slot_set_pinned(s, take_count(in), txn, end_snapshot);
}

sdb_txn *take_reading_txn(const struct session *s, struct wire_reader *in)
{
    sdb_txn *snapshot = slot_get(s, take_count(in), end_snapshot);

    return snapshot ? snapshot : s->txn;
}

/* Without `start`, it goes to an end of the range. */
static sdb_status position(sdb_cursor *cursor, bool reverse, sdb_slice start, sdb_slice *out_key,
                           sdb_slice *out_value)
{
    if (!start.data)
        return (reverse ? sdb_cursor_last : sdb_cursor_first)(cursor, out_key, out_value);
    return (reverse ? sdb_cursor_seek_back : sdb_cursor_seek)(cursor, start, out_key, out_value);
}

/* reverse, exclusive, as text, the key to start at or NULL -> the key's bytes or NULL, entry */
static sdb_status put_nearest(struct session *s, sdb_cursor *cursor, struct wire_reader *in)
{
    const bool reverse = take_flag(in), is_exclusive = take_flag(in), as_text = take_flag(in);
    const sdb_slice start = take_bytes(in);
    sdb_slice key, value;
    sdb_status status = position(cursor, reverse, start, &key, &value);

    if (status == SDB_OK && is_exclusive && start.data && key.size == start.size &&
        (!key.size || memcmp(key.data, start.data, key.size) == 0))
        status = (reverse ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, &value);
    if (status == SDB_END) return put_if_found(s, SDB_NOTFOUND, 0);
    PROPAGATE(status);
    put_blob(&s->reply, key);
    put_stored(s, key, as_text);
    put_stored(s, value, as_text);
    return SDB_OK;
}

/* reverse, with values, as text, limit, the key to start at or NULL -> entries..., the next key */
static sdb_status put_entries(struct session *s, sdb_cursor *cursor, struct wire_reader *in)
{
    const bool reverse = take_flag(in), with_values = take_flag(in), as_text = take_flag(in);
    uint64_t limit = take_count(in);
    const sdb_slice start = take_bytes(in);
    sdb_slice key, stored, *value = with_values ? &stored : NULL;
    sdb_status status = position(cursor, reverse, start, &key, value);

    for (; status == SDB_OK && limit && !session_reply_is_full(s); limit--) {
        put_stored(s, key, as_text);
        if (value) put_stored(s, *value, as_text);
        status = (reverse ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, value);
    }
    put_tag(&s->reply, TAG_END);
    if (status == SDB_OK) put_blob(&s->reply, key);
    else put_tag(&s->reply, TAG_NULL);
    return status == SDB_END ? SDB_OK : status;
}

/*
 * name, as take_reading_txn, range, the arguments of `visit`. No cursor stays open between
 * requests, so a transaction can end at any time.
 */
static sdb_status with_cursor(struct session *s, struct wire_reader *in,
                              sdb_status (*visit)(struct session *, sdb_cursor *,
                                                  struct wire_reader *))
{
    sdb_keyspace *keyspace;
    struct bounds bounds;
    sdb_cursor *cursor;
    sdb_status status;
    sdb_txn *txn;

    PROPAGATE(take_keyspace(s, in, &keyspace));
    txn = take_reading_txn(s, in);
    PROPAGATE(sdb_cursor_open(txn, keyspace, take_range(in, &bounds), &cursor));
    status = visit(s, cursor, in);
    sdb_cursor_close(cursor);
    return status;
}

static sdb_status scan_range(struct session *s, struct wire_reader *in)
{
    return with_cursor(s, in, put_entries);
}

static sdb_status seek_entry(struct session *s, struct wire_reader *in)
{
    return with_cursor(s, in, put_nearest);
}

const struct operation keyspace_operations[] = {
    {"listKeyspaces", list_keyspaces, ACCESS_NONE},
    {"findKeyspace", find_keyspace, ACCESS_NONE},
    {"createKeyspace", create_keyspace, ACCESS_SQL_WRITE},
    {"dropKeyspace", drop_keyspace, ACCESS_SQL_WRITE},
    {"getValue", get_value, ACCESS_READ},
    {"putValue", put_value, ACCESS_WRITE},
    {"deleteValue", delete_value, ACCESS_WRITE},
    {"getExpiry", get_expiry, ACCESS_READ},
    {"setExpiry", set_expiry, ACCESS_WRITE},
    {"countRange", count_range, ACCESS_READ},
    {"deleteRange", delete_range, ACCESS_WRITE},
    {"openSnapshot", open_snapshot, ACCESS_SQL_READ},
    {"scanRange", scan_range, ACCESS_READ},
    {"seekEntry", seek_entry, ACCESS_READ},
    {"getValues", get_values, ACCESS_READ},
    {"mergeValue", merge_value, ACCESS_WRITE},
    {"setDefaultTtl", set_default_ttl, ACCESS_SQL_WRITE},
    {"measureKeyspace", measure_keyspace, ACCESS_NONE},
    {"compactKeyspace", compact_keyspace, ACCESS_NONE},
    {0},
};
