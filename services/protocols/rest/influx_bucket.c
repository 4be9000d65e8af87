/* SPDX-License-Identifier: Apache-2.0 */
/*
 * influx_bucket.c: a table name belongs to the first bucket and measurement that write to it.
 *
 * A measurement takes the first of MEASUREMENT, BUCKET.MEASUREMENT and ORG.BUCKET.MEASUREMENT that
 * has no other owner. Claims are never removed, so that choice is stable. Two transactions that
 * claim one name conflict, and the one that is retried takes the next.
 *
 * In INFLUX_KEYSPACE, a key is a table name in lower case. Its value is the bucket, the measurement
 * and the organization, each followed by NUL.
 */
#include "services/protocols/rest/influx_bucket.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "engine/value/value.h"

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

sdb_status sdb__influx_bucket_open(struct api_job *job, struct influx_bucket *out)
{
    *out = (struct influx_bucket){.job = job, .org = "", .name = ""};
    TRY(read_influx_name(job, "bucket", &out->name));
    TRY(read_influx_name(job, "org", &out->org));
    if (!*out->org) TRY(read_influx_name(job, "orgID", &out->org));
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

/*
 * SDB_EXISTS: the owner is another. An organization that is not given matches any.
 * SDB_NOTFOUND: the record matches but lacks the organization, so the caller must claim it again.
 */
static sdb_status match_owner(const struct influx_bucket *bucket, const char *measurement,
                              sdb_slice record)
{
    const char *parts[INFLUX_NAME_PARTS], *at = record.data;
    size_t left = record.size;

    for (size_t i = 0; i < INFLUX_NAME_PARTS; i++) {
        if (!left || !memchr(at, 0, left))
            return FAIL(SDB_CORRUPT, "a record in " INFLUX_KEYSPACE " is damaged");
        parts[i] = at;
        left -= strlen(at) + 1;
        at += strlen(at) + 1;
    }
    if (strcmp(parts[0], bucket->name) != 0 || ascii_casecmp(parts[1], measurement) != 0)
        return SDB_EXISTS;
    if (!*bucket->org || strcmp(parts[2], bucket->org) == 0) return SDB_OK;
    return *parts[2] ? SDB_EXISTS : SDB_NOTFOUND;
}

static sdb_status claim_table(const struct influx_bucket *bucket, const char *measurement,
                              sdb_slice table)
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
    for (size_t count = 1; count <= INFLUX_NAME_PARTS; count++) {
        sdb_status status;

        *name = join_names(&b->job->arena, parts + INFLUX_NAME_PARTS - count, count, '.');
        status = claim_table(b, measurement, *name);
        if (status != SDB_EXISTS) return status;
    }
    return FAIL(SDB_INVALID, "table \"%.200s\" belongs to another bucket or measurement; use "
                "another bucket name", (const char *)name->data);
}
