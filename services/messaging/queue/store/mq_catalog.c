/* SPDX-License-Identifier: Apache-2.0 */
/* mq_catalog.c: the names and options of queues. */
#include <inttypes.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/txn_expiry.h"
#include "index/model/model.h"
#include "index/model/signal_subjects.h"
#include "services/messaging/queue/store/mq.h"

enum { FORMAT_VERSION = 1, NUMBERS = 7, HEADER_BYTES = 2 + 8 * NUMBERS };

static const size_t number_offsets[NUMBERS] = {
    offsetof(sdb_mq_options, visibility_ms),   offsetof(sdb_mq_options, max_attempts),
    offsetof(sdb_mq_options, retry_ms),        offsetof(sdb_mq_options, max_retry_ms),
    offsetof(sdb_mq_options, ttl_ms),          offsetof(sdb_mq_options, dedupe_ms),
    offsetof(sdb_mq_options, push_concurrency)};

static uint64_t *number_at(sdb_mq_options *options, size_t index)
{
    return (uint64_t *)((char *)options + number_offsets[index]);
}

/* ---- validation --------------------------------------------------------------------------- */

static sdb_status check_name(const char *name, unsigned flags)
{
    size_t size = 0;

    while (name[size] && (ascii_is_alnum(name[size]) || strchr("-_.:", name[size]))) size++;
    if (!ascii_is_alnum(*name) || name[size] || size > SDB_MQ_NAME_MAX)
        return FAIL(SDB_INVALID, "a queue name has 1 to %d letters, digits and \"-_.:\", and "
                    "begins with a letter or digit", SDB_MQ_NAME_MAX);
    if (mq_is_outbox(name) && !(flags & MQ_ALLOW_OUTBOX))
        return FAIL(SDB_INVALID, "queue names that begin with \"" OUTBOX_PREFIX
                    "\" are reserved for the outbox");
    return SDB_OK;
}

static sdb_status check_max(const char *name, uint64_t value, uint64_t max)
{
    if (value <= max) return SDB_OK;
    return FAIL(SDB_INVALID, "%s must be at most %" PRIu64 ", got %" PRIu64, name, max, value);
}

sdb_status sdb__mq_check_duration(const char *name, uint64_t duration_ms)
{
    return check_max(name, duration_ms, SDB_MQ_DURATION_MAX_MS);
}

static sdb_status check_printable(const char *name, const char *text)
{
    size_t size = 0;

    while (ascii_is_print(text[size])) size++;
    if (!text[size] && size <= SDB_MQ_URL_MAX) return SDB_OK;
    return FAIL(SDB_INVALID, "%s must be at most %d printable ASCII characters", name,
                SDB_MQ_URL_MAX);
}

static sdb_status check_options(const sdb_mq_options *options)
{
    const char *url = options->push_url;

    TRY(sdb__mq_check_duration("visibility_ms", options->visibility_ms));
    TRY(sdb__mq_check_duration("max_retry_ms", options->max_retry_ms));
    TRY(sdb__mq_check_duration("ttl_ms", options->ttl_ms));
    TRY(sdb__mq_check_duration("dedupe_ms", options->dedupe_ms));
    TRY(check_max("retry_ms", options->retry_ms, options->max_retry_ms));
    TRY(check_max("max_attempts", options->max_attempts, SDB_MQ_ATTEMPTS_MAX));
    TRY(check_max("push_concurrency", options->push_concurrency, SDB_MQ_BATCH_MAX));
    TRY(check_printable("push_url", url));
    if (*url && strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0)
        return FAIL(SDB_INVALID, "push_url must begin with http:// or https://");
    return check_printable("push_authorization", options->push_authorization);
}

void sdb__mq_fill_defaults(sdb_mq_options *options)
{
    enum { SECOND = 1000, MAX_RETRY = 900 * SECOND, VISIBILITY = 30 * SECOND, DAY = 86400000 };

    options->size = sizeof *options;
    if (!options->visibility_ms) options->visibility_ms = VISIBILITY;
    if (!options->max_attempts) options->max_attempts = 5;
    if (!options->max_retry_ms)
        options->max_retry_ms = options->retry_ms > MAX_RETRY ? options->retry_ms : MAX_RETRY;
    if (!options->retry_ms)
        options->retry_ms = options->max_retry_ms < SECOND ? options->max_retry_ms : SECOND;
    if (!options->dedupe_ms) options->dedupe_ms = DAY;
    if (!options->push_concurrency) options->push_concurrency = 8;
    if (!options->push_url) options->push_url = "";
    if (!options->push_authorization) options->push_authorization = "";
}

/* ---- opening ------------------------------------------------------------------------------ */

static sdb_status load_options(struct mq *mq)
{
    struct mq_key key;
    size_t size;

    TRY(sdb__model_get(mq->txn, mq->keyspace, mq_key(&key, mq, MQ_OPTIONS), &mq->read));
    size = mq->read.size - HEADER_BYTES;
    if (mq->read.size <= HEADER_BYTES || size > sizeof mq->strings ||
        mq->read.data[0] != FORMAT_VERSION || mq->read.data[mq->read.size - 1])
        return sdb__mq_fail_damaged(mq);
    mq->options.at_most_once = mq->read.data[1];
    for (size_t i = 0; i < NUMBERS; i++)
        *number_at(&mq->options, i) = get_u64(mq->read.data + 2 + 8 * i);
    memcpy(mq->strings, mq->read.data + HEADER_BYTES, size);
    mq->options.push_url = mq->strings;
    mq->options.push_authorization = mq->strings + strlen(mq->strings) + 1;
    if (strlen(mq->strings) + 1 == size || check_options(&mq->options) != SDB_OK)
        return sdb__mq_fail_damaged(mq);
    return SDB_OK;
}

sdb_status sdb__mq_with(sdb_db *db, sdb_txn *txn, const char *name, unsigned flags, mq_fn *fn,
                        void *context)
{
    struct mq mq;
    sdb_status status;

    if (!db || !name) return FAIL(SDB_INVALID, "the database or the queue name is NULL");
    TRY(check_name(name, flags));
    mq = (struct mq){db, txn, .allocator = db->allocator, .name = name, .name_size = strlen(name)};
    if (!txn) TRY(sdb_txn_begin(db, SDB_TXN_READ, &mq.txn));
    mq.now_ms = sdb__expiry_start_ms(&db->expiry);
    mq.lease_now_ms = sdb__txn_lease_ms(mq.txn);
    status = sdb_keyspace_open(db, MQ_KEYSPACE, flags & MQ_CREATE ? 0 : SDB_KEYSPACE_MUST_EXIST,
                               &mq.keyspace);
    if (status == SDB_OK && !(flags & MQ_CREATE) && !mq_is_outbox(name)) status = load_options(&mq);
    sdb__mq_fill_defaults(&mq.options);
    if (status == SDB_NOTFOUND) status = FAIL(status, "there is no queue \"%s\"", name);
    if (status == SDB_OK) status = fn(&mq, context);
    sdb__buffer_done(mq.allocator, &mq.read);
    sdb__buffer_done(mq.allocator, &mq.written);
    if (!txn) sdb_txn_abort(mq.txn);
    return status;
}

/* ---- creating and dropping ---------------------------------------------------------------- */

static sdb_status set_push_entry(struct mq *mq, bool is_push)
{
    struct mq_key key = {1, {MQ_PUSH_QUEUES}};
    const sdb_range all = {.prefix = {key.bytes, 1}};
    const sdb_slice entry = mq_key_add(&key, mq->name, mq->name_size + 1);
    uint64_t count;

    if (!is_push) return sdb__del_known(mq->txn, mq->keyspace, entry);
    TRY(sdb_put(mq->txn, mq->keyspace, entry, (sdb_slice){"", 0}));
    TRY(sdb_count(mq->txn, mq->keyspace, &all, &count));
    if (count <= MQ_PUSH_QUEUES_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "at most %d queues may have a push_url", MQ_PUSH_QUEUES_MAX);
}

sdb_status sdb__mq_configure(struct mq *mq, sdb_mq_options options)
{
    char bytes[HEADER_BYTES + sizeof mq->strings] = {FORMAT_VERSION, options.at_most_once ? 1 : 0};
    struct mq_key buffer;
    const sdb_slice key = mq_key(&buffer, mq, MQ_OPTIONS);
    sdb_slice value = {bytes, 0};
    sdb_status status;
    char *end;

    sdb__mq_fill_defaults(&options);
    TRY(check_options(&options));
    for (size_t i = 0; i < NUMBERS; i++) put_u64(bytes + 2 + 8 * i, *number_at(&options, i));
    end = stpcpy(bytes + HEADER_BYTES, options.push_url) + 1;
    value.size = (size_t)(stpcpy(end, options.push_authorization) + 1 - bytes);
    status = sdb__model_get(mq->txn, mq->keyspace, key, &mq->read);
    if (status < SDB_OK) return status;
    /* Programs create their queues at each start, which must not make producers conflict. */
    if (status == SDB_OK && !compare_bytes(bytes, value.size, mq->read.data, mq->read.size))
        return SDB_OK;
    TRY(sdb_put(mq->txn, mq->keyspace, key, value));
    return set_push_entry(mq, *options.push_url);
}

sdb_status sdb__mq_ensure(struct mq *mq)
{
    struct mq_key key;
    const sdb_status status =
        sdb__model_get(mq->txn, mq->keyspace, mq_key(&key, mq, MQ_OPTIONS), &mq->read);

    return status == SDB_NOTFOUND ? sdb__mq_configure(mq, (sdb_mq_options){0}) : status;
}

sdb_status sdb__mq_drop(struct mq *mq)
{
    const sdb_range range = {.prefix = {mq->name, mq->name_size + 1}};

    TRY(set_push_entry(mq, false));
    TRY(sdb__signal_subject_on_commit(mq->txn, MQ_KEYSPACE, mq->name));
    return sdb_del_range(mq->txn, mq->keyspace, &range);
}

sdb_status sdb__mq_next_name(sdb_db *db, sdb_txn *txn, bool push_only,
                             char name[SDB_MQ_NAME_MAX + 1])
{
    struct mq_key after = {push_only, {MQ_PUSH_QUEUES}};
    const sdb_range range = {.prefix = {after.bytes, after.size}};
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice from, key;
    sdb_status status = sdb_keyspace_open(db, MQ_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_END : status;
    (void)mq_key_add(&after, name, strlen(name));
    from = mq_key_add(&after, " ", 1); /* above NUL and the global tables, below any name */
    TRY(sdb_cursor_open(txn, keyspace, &range, &cursor));
    status = sdb__mq_move(txn, cursor, &from, &key);
    if (status == SDB_OK) {
        const char *found = (const char *)key.data + push_only;
        const size_t size = strnlen(found, key.size - push_only);

        if (size > SDB_MQ_NAME_MAX || size == key.size - push_only)
            status = FAIL(SDB_CORRUPT, "a key in " MQ_KEYSPACE " is damaged");
        else
            memcpy(name, found, size + 1);
    }
    sdb_cursor_close(cursor);
    return status;
}
