/* SPDX-License-Identifier: Apache-2.0 */
/*
 * influx_bucket.c: a table name belongs to the first bucket and measurement that write to it.
 *
 * A measurement takes the first of MEASUREMENT, BUCKET.MEASUREMENT and ORG.BUCKET.MEASUREMENT that
 * has no other owner. It keeps its own claim, even if an earlier name becomes free. Two
 * transactions that claim one name conflict, and the one that is retried takes the next.
 *
 * In INFLUX_KEYSPACE, a key is a table name in lower case. Its value is the bucket, the measurement
 * and the organization, each followed by NUL. CREATE DATABASE adds such a value without a
 * measurement, whose key is NUL and the bucket.
 */
#include "services/protocols/metrics/influx_bucket.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "engine/value/value.h"
#include "index/kv/core/txn_state.h"

enum { INFLUX_NAME_MAX = 255, INFLUX_NAME_PARTS = 3 };

static sdb_status read_influx_name(struct api_job *job, const char *parameter, const char **out)
{
    sdb_slice name = {"", 0};

    TRY(sdb__api_query_bytes(job->request, parameter, &job->arena, &name));
    if (name.size > INFLUX_NAME_MAX || strlen(name.data) != name.size ||
        !utf8_is_valid(name.data, name.size))
        return FAIL(SDB_INVALID, "%s must be at most %d bytes of UTF-8 without NUL", parameter,
                    INFLUX_NAME_MAX);
    *out = name.data;
    return SDB_OK;
}

sdb_status sdb__influx_time_unit(const char *parameter, const char *name, bool is_version_1,
                                 int64_t *out_unit_ns)
{
    enum { COMMON_UNITS = 4 };
    static const struct {
        const char *name;
        int64_t ns;
    } units[] = {{"ns", 1}, {"us", 1000}, {"ms", 1000000}, {"s", 1000000000}, {"n", 1}, {"u", 1000},
                 {"\xc2\xb5", 1000}, {"m", 60000000000}, {"h", 3600000000000}};

    for (size_t i = 0; i < (is_version_1 ? sizeof units / sizeof *units : COMMON_UNITS); i++) {
        *out_unit_ns = units[i].ns;
        if (strcmp(name, units[i].name) == 0) return SDB_OK;
    }
    return FAIL(SDB_INVALID, "%s must be %s", parameter,
                is_version_1 ? "ns, u, ms, s, m or h" : "ns, us, ms or s");
}

sdb_status sdb__influx_bucket_open(struct api_job *job, bool is_version_1,
                                   struct influx_bucket *out)
{
    const char *policy = "";

    *out = (struct influx_bucket){.job = job, .org = "", .name = ""};
    TRY(read_influx_name(job, is_version_1 ? "db" : "bucket", &out->name));
    if (is_version_1) {
        if (!*out->name) return FAIL(SDB_INVALID, "database is required");
        out->database = out->name;
        TRY(read_influx_name(job, "rp", &policy));
        TRY(sdb__influx_bucket_name(&job->arena, out->name, policy, &out->name));
    } else {
        TRY(read_influx_name(job, "org", &out->org));
        if (!*out->org) TRY(read_influx_name(job, "orgID", &out->org));
    }
    if (!*out->name) return SDB_OK;
    return sdb_keyspace_open(job->server->db, INFLUX_KEYSPACE, 0, &out->owners);
}

/* The result is followed by NUL. Its data is NULL if there is no memory. */
static sdb_slice join_names(struct arena *arena, const char *const *names, size_t count,
                            char separator)
{
    size_t size = count;
    char *text, *at;

    for (size_t i = 0; i < count; i++) size += strlen(names[i]);
    text = at = sdb__arena_alloc(arena, size);
    for (size_t i = 0; text && i < count; i++) {
        if (i) *at++ = separator;
        at = stpcpy(at, names[i]);
    }
    return (sdb_slice){text, size - 1};
}

sdb_status sdb__influx_bucket_name(struct arena *arena, const char *database, const char *policy,
                                   const char **out_name)
{
    const char *const parts[] = {database, policy};

    *out_name = join_names(arena, parts, *policy && strcmp(policy, "autogen") != 0 ? 2 : 1,
                           '/').data;
    return *out_name ? SDB_OK : SDB_NOMEM;
}

static sdb_status split_record(sdb_slice record, const char *parts[INFLUX_NAME_PARTS])
{
    const char *at = record.data;
    size_t left = record.size;

    for (size_t i = 0; i < INFLUX_NAME_PARTS; i++) {
        if (!left || !memchr(at, 0, left))
            return FAIL(SDB_CORRUPT, "a record in " INFLUX_KEYSPACE " is damaged");
        parts[i] = at;
        left -= strlen(at) + 1;
        at += strlen(at) + 1;
    }
    return SDB_OK;
}

/*
 * SDB_EXISTS: the owner is another. An organization that is not given matches any.
 * SDB_NOTFOUND: the record matches but lacks the organization, so the caller must claim it again.
 */
static sdb_status match_owner(const struct influx_bucket *bucket, const char *measurement,
                              sdb_slice record)
{
    const char *parts[INFLUX_NAME_PARTS] = {"", "", ""};

    TRY(split_record(record, parts));
    if (strcmp(parts[0], bucket->name) != 0 || ascii_casecmp(parts[1], measurement) != 0)
        return SDB_EXISTS;
    if (!*bucket->org || strcmp(parts[2], bucket->org) == 0) return SDB_OK;
    return *parts[2] ? SDB_EXISTS : SDB_NOTFOUND;
}

/* With `only_own`, a name without an owner gives SDB_EXISTS, too. */
static sdb_status claim_table(const struct influx_bucket *bucket, const char *measurement,
                              sdb_slice table, bool only_own)
{
    const char *const owner[] = {bucket->name, measurement, bucket->org};
    sdb_txn *txn = sdb_sql_txn(bucket->job->connection->sql);
    char *lower = sdb__arena_alloc(&bucket->job->arena, table.size + 1);
    const sdb_slice key = {lower, table.size};
    sdb_status status;
    sdb_slice record;

    if (!lower || !table.data) return SDB_NOMEM;
    for (size_t i = 0; i < table.size; i++)
        lower[i] = (char)ascii_to_lower(((const char *)table.data)[i]);
    status = sdb_get(txn, bucket->owners, key, &record);
    if (status == SDB_NOTFOUND && only_own) return SDB_EXISTS;
    if (status == SDB_OK) status = match_owner(bucket, measurement, record);
    if (status != SDB_NOTFOUND) return status;
    record = join_names(&bucket->job->arena, owner, INFLUX_NAME_PARTS, '\0');
    record.size++;
    return record.data ? sdb_put(txn, bucket->owners, key, record) : SDB_NOMEM;
}

sdb_status sdb__influx_bucket_table(void *bucket, sdb_slice *name)
{
    const struct influx_bucket *b = bucket;
    const char *measurement = sdb__string_keep(&b->job->arena, name->data, name->size);
    const char *const parts[] = {b->org, b->name, measurement};

    if (!measurement) return SDB_NOMEM;
    for (size_t i = 0; i < (size_t)2 * INFLUX_NAME_PARTS; i++) {
        const size_t count = i % INFLUX_NAME_PARTS + 1;
        sdb_status status;

        *name = join_names(&b->job->arena, parts + INFLUX_NAME_PARTS - count, count, '.');
        status = claim_table(b, measurement, *name, i < INFLUX_NAME_PARTS);
        if (status != SDB_EXISTS) return status;
    }
    return FAIL(SDB_INVALID, "table \"%.200s\" belongs to another bucket or measurement; use "
                "another bucket name", (const char *)name->data);
}

/* ---- all claims --------------------------------------------------------------------------- */

static sdb_status visit_owners(sdb_txn *txn, sdb_keyspace *owners,
                               sdb_status (*fn)(void *context, const struct influx_owner *owner),
                               void *context, const char *dropped)
{
    struct text_writer copy = {.allocator = txn->db->allocator};
    sdb_slice key, record;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(txn, owners, NULL, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &record)) == SDB_OK) {
        const char *parts[INFLUX_NAME_PARTS] = {"", "", ""};

        writer_reset(&copy); /* `fn` may use the transaction */
        sdb__write_bytes(&copy, record.data, record.size);
        sdb__write_terminated(&copy, key.data, key.size);
        status = copy.failed ? SDB_NOMEM
                             : split_record((sdb_slice){copy.buffer.data, record.size}, parts);
        if (status != SDB_OK) break;
        key.data = copy.buffer.data + record.size;
        if (fn)
            status = fn(context, &(struct influx_owner){key.data, parts[0], parts[1], parts[2]});
        else if (strcmp(parts[0], dropped) == 0)
            status = sdb_del(txn, owners, key);
        if (status != SDB_OK) break;
    }
    sdb_cursor_close(cursor);
    writer_done(&copy);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__influx_each_owner(sdb_txn *txn, sdb_keyspace *owners,
                                  sdb_status (*fn)(void *context, const struct influx_owner *owner),
                                  void *context)
{
    return owners ? visit_owners(txn, owners, fn, context, "") : SDB_OK;
}

static sdb_status stop_at_database(void *context, const struct influx_owner *owner)
{
    const struct influx_bucket *bucket = context;

    return strcmp(owner->bucket, bucket->database) == 0 || strcmp(owner->bucket, bucket->name) == 0
               ? SDB_EXISTS : SDB_OK;
}

/* The records of created databases sort first, so the search is usually short. */
sdb_status sdb__influx_require_database(const struct influx_bucket *bucket)
{
    const sdb_status status = sdb__influx_each_owner(sdb_sql_txn(bucket->job->connection->sql),
                                                     bucket->owners, stop_at_database,
                                                     (void *)bucket);

    if (status != SDB_OK) return status == SDB_EXISTS ? SDB_OK : status;
    return FAIL(SDB_NOTFOUND, "database not found: \"%s\"", bucket->database);
}

sdb_status sdb__influx_drop_bucket(sdb_txn *txn, sdb_keyspace *owners, const char *name)
{
    return visit_owners(txn, owners, NULL, NULL, name);
}

sdb_status sdb__influx_create_bucket(sdb_txn *txn, sdb_keyspace *owners, const char *name)
{
    char bytes[1 + INFLUX_NAME_MAX + INFLUX_NAME_PARTS] = "";
    const size_t size = strlen(name);

    if (!size || size > INFLUX_NAME_MAX || !utf8_is_valid((const void *)name, size))
        return FAIL(SDB_INVALID, "the name of a database must be 1 to %d bytes of UTF-8",
                    INFLUX_NAME_MAX);
    memcpy(bytes + 1, name, size + 1);
    return sdb_put(txn, owners, (sdb_slice){bytes, 1 + size},
                   (sdb_slice){bytes + 1, size + INFLUX_NAME_PARTS});
}
