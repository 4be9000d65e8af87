/* SPDX-License-Identifier: Apache-2.0 */
/* job_store.c: the keys and records of the scheduler's keyspace. */
#include "services/messaging/scheduler/store/job_store.h"

#include "engine/base/bytes.h"
#include "engine/base/record_version.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/txn_expiry.h"
#include "index/kv/core/txn_features.h"
#include "index/model/data_kind.h"
#include "index/model/model_transact.h"
#include "index/model/commit_signal.h"
#include "services/messaging/scheduler/store/job_spec.h"

/*
 * A job's version states its day rule. The second has CRON_LEADING_STAR. The third has
 * CRON_LONE_STAR, and the members of the first, because such a job is older than headers. A job of
 * the first version is only read, and its rule is inferred. Other records have the first version.
 */
enum { FORMAT_VERSION = 1, HEADERS_VERSION = 2, LONE_STAR_VERSION = 3 };

/* ---- transactions ------------------------------------------------------------------------- */

struct store_call {
    sdb_db *db;
    job_store_fn *fn;
    void *context;
};

static sdb_status call_with_store(sdb_txn *txn, void *context)
{
    const struct store_call *call = context;
    struct job_store store = {call->db, txn, NULL, sdb__expiry_start_ms(&call->db->expiry),
                              {.allocator = call->db->allocator}, sdb__txn_lease_ms(txn)};
    sdb_status status =
        sdb_keyspace_open(call->db, JOB_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store.keyspace);

    if (status >= SDB_OK) status = call->fn(&store, call->context);
    sdb__arena_done(&store.arena);
    return status;
}

sdb_status sdb__job_transact(sdb_db *db, sdb_txn *txn, unsigned flags, job_store_fn *fn,
                             void *context)
{
    struct store_call call = {db, fn, context};

    return model_transact(db, txn, flags, call_with_store, &call);
}

sdb_status sdb__job_write_within(sdb_db *db, unsigned timeout_ms, job_store_fn *fn, void *context)
{
    struct store_call call = {db, fn, context};

    return sdb_txn_run(db, SDB_TXN_WRITE, call_with_store, &call, timeout_ms);
}

/* ---- keys, from names that were checked --------------------------------------------------- */

static sdb_slice append(struct job_key *key, const void *data, size_t size)
{
    memcpy(key->bytes + key->size, data, size);
    key->size += size;
    return (sdb_slice){key->bytes, key->size};
}

static sdb_slice append_name(struct job_key *key, const char *name)
{
    return append(key, name, strlen(name) + 1);
}

static sdb_slice append_number(struct job_key *key, uint64_t number)
{
    number = htobe64(number);
    return append(key, &number, sizeof number);
}

static sdb_slice record_key(struct job_key *key, const char *name)
{
    *key = (struct job_key){1, {JOB_RECORDS}};
    return append_name(key, name);
}

static sdb_slice settings_key(struct job_key *key, const char *name)
{
    *key = (struct job_key){1, {JOB_SETTINGS}};
    return append_name(key, name);
}

static sdb_slice history_key(struct job_key *key, const char *name, uint64_t number)
{
    const uint8_t slot = (uint8_t)(number % SDB_JOB_HISTORY_MAX);

    *key = (struct job_key){1, {JOB_HISTORY}};
    (void)append_name(key, name);
    return append(key, &slot, 1);
}

sdb_slice sdb__job_lane(struct job_key *key, sdb_job_kind kind, const char *callback)
{
    *key = (struct job_key){2, {JOB_DUE_INDEX, (char)kind}};
    return append_name(key, kind == SDB_JOB_CALLBACK ? callback : "");
}

sdb_slice sdb__job_after_sql_entry(struct job_key *key, uint64_t due_ms, const char *name)
{
    (void)sdb__job_lane(key, SDB_JOB_SQL, NULL);
    (void)append_number(key, due_ms);
    (void)append_name(key, name);
    return append(key, "", 1);
}

sdb_status sdb__job_name_in_key(sdb_slice key, size_t offset, char out_name[SDB_JOB_NAME_MAX + 1])
{
    const char *bytes = key.data;

    if (key.size <= offset || key.size - offset > SDB_JOB_NAME_MAX + 1 || bytes[key.size - 1])
        return FAIL(SDB_CORRUPT, "a key in " JOB_KEYSPACE " is damaged");
    memcpy(out_name, bytes + offset, key.size - offset);
    return SDB_OK;
}

static void make_index_key(struct stored_job *job)
{
    job->index_key.size = 0;
    if (!job_due_ms(job)) return;
    (void)sdb__job_lane(&job->index_key, job->spec.kind, job->spec.target);
    (void)append_number(&job->index_key, job_due_ms(job));
    (void)append_name(&job->index_key, job->name);
}

/* ---- records ------------------------------------------------------------------------------ */

/* A record is a version byte and the members of a struct, in the order of a list of these. */
struct member {
    enum { END, NUMBER, ENUM, TEXT, LATER_TEXT /* in HEADERS_VERSION */ } type;
    size_t offset;
};

_Static_assert(sizeof(sdb_job_kind) == sizeof(unsigned), "enums are copied as unsigned");

#define SPEC(type, name) {type, offsetof(sdb_job, name)}
#define JOB(type, name) {type, offsetof(struct stored_job, name)}
#define ATTEMPT(type, name) {type, offsetof(sdb_job_attempt, name)}
_Static_assert(offsetof(struct stored_job, spec) == 0, "one list describes a job and its spec");

static const struct member job_members[] = {
    SPEC(ENUM, kind), SPEC(ENUM, misfire), SPEC(TEXT, target), SPEC(TEXT, payload),
    SPEC(NUMBER, at_ms), SPEC(NUMBER, every_ms), SPEC(TEXT, cron), SPEC(TEXT, time_zone),
    SPEC(NUMBER, until_ms), SPEC(NUMBER, timeout_ms), SPEC(NUMBER, max_attempts),
    SPEC(NUMBER, retry_ms), SPEC(NUMBER, max_retry_ms), SPEC(NUMBER, grace_ms),
    SPEC(NUMBER, retention_ms), SPEC(TEXT, method), SPEC(TEXT, content_type),
    SPEC(TEXT, authorization), SPEC(LATER_TEXT, headers),
    JOB(NUMBER, instance), JOB(NUMBER, is_paused), JOB(NUMBER, next_ms), JOB(NUMBER, manual_ms),
    JOB(NUMBER, scheduled_ms), JOB(NUMBER, attempt), JOB(NUMBER, started_ms), JOB(NUMBER, fence),
    JOB(NUMBER, lease_ms), JOB(NUMBER, retry_at_ms), JOB(NUMBER, history_count),
    JOB(NUMBER, successes), JOB(NUMBER, failures), JOB(ENUM, outcome), JOB(TEXT, error), {END, 0}};

static const struct member settings_members[] = {
    JOB(NUMBER, instance), JOB(TEXT, settings), {END, 0}};

static const struct member attempt_members[] = {
    ATTEMPT(NUMBER, scheduled_ms), ATTEMPT(NUMBER, started_ms), ATTEMPT(NUMBER, ended_ms),
    ATTEMPT(NUMBER, attempt), ATTEMPT(NUMBER, fence), ATTEMPT(ENUM, outcome),
    ATTEMPT(TEXT, message), {END, 0}};

static sdb_slice encode_member(const struct member *member, const void *object,
                               uint8_t varint[VARINT_MAX])
{
    const void *at = (const char *)object + member->offset;
    const char *const *text = at;

    if (member->type >= TEXT) return (sdb_slice){*text, strlen(*text) + 1};
    if (member->type == ENUM)
        return (sdb_slice){varint, sdb__varint_put(varint, *(const unsigned *)at)};
    return (sdb_slice){varint, sdb__varint_put(varint, *(const uint64_t *)at)};
}

static bool decode(const struct member *member, sdb_slice record, void *object)
{
    const uint8_t *from = record.data, *end = from + record.size;
    const uint8_t version = record.size ? *from++ : 0;

    if (version < FORMAT_VERSION || version > LONE_STAR_VERSION || end[-1]) return false;
    for (; member->type != END && from < end; member++) {
        void *to = (char *)object + member->offset;
        uint64_t number = 0;
        const size_t size = member->type >= TEXT ? strlen((const char *)from) + 1
                                                 : sdb__varint_get(from, end, &number);

        if (member->type == LATER_TEXT && version != HEADERS_VERSION) {
            *(const char **)to = "";
            continue;
        }
        if (!size || (member->type == ENUM && number > SDB_JOB_SKIPPED)) return false;
        if (member->type >= TEXT) *(const char **)to = (const char *)from;
        if (member->type == ENUM) *(unsigned *)to = (unsigned)number;
        if (member->type == NUMBER) *(uint64_t *)to = number;
        from += size;
    }
    return member->type == END && from == end;
}

static sdb_status put_record(struct job_store *store, sdb_slice key, const struct member *member,
                             const void *object, uint8_t version, uint64_t expiry_ms)
{
    enum { TYPICAL_BYTES = 256 };
    uint8_t scratch[VARINT_MAX];
    struct buffer record = {0};
    sdb_status status = sdb__buffer_reserve(store->arena.allocator, &record, TYPICAL_BYTES);

    if (status == SDB_OK) record.data[record.size++] = version;
    for (; status == SDB_OK && member->type != END; member++) {
        const sdb_slice bytes = encode_member(member, object, scratch);

        if (member->type == LATER_TEXT && version != HEADERS_VERSION) continue;
        status = sdb__buffer_append(store->arena.allocator, &record, bytes.data, bytes.size);
    }
    if (status == SDB_OK)
        status = sdb_put_expiring(store->txn, store->keyspace, key,
                                  (sdb_slice){record.data, record.size}, expiry_ms);
    sdb__buffer_done(store->arena.allocator, &record);
    return status;
}

static sdb_status get_record(struct job_store *store, sdb_slice key, sdb_slice *out_record)
{
    void *copy;

    if (!store->keyspace) return SDB_NOTFOUND;
    TRY(sdb_get(store->txn, store->keyspace, key, out_record));
    copy = sdb__arena_alloc(&store->arena, out_record->size + 1);
    if (!copy) return SDB_NOMEM;
    if (out_record->size) memcpy(copy, out_record->data, out_record->size);
    out_record->data = copy;
    return SDB_OK;
}

static sdb_status delete_key(struct job_store *store, sdb_slice key)
{
    const sdb_status status = key.size ? sdb_del(store->txn, store->keyspace, key) : SDB_OK;

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* ---- jobs --------------------------------------------------------------------------------- */

static sdb_status fail_damaged(const char *name)
{
    return FAIL(SDB_CORRUPT, "a record of the job %s is damaged", name);
}

bool sdb__job_same_spec(const sdb_job *a, const sdb_job *b)
{
    for (const struct member *member = job_members; member->offset < sizeof *a; member++) {
        uint8_t scratch[2][VARINT_MAX];
        const sdb_slice x = encode_member(member, a, scratch[0]);
        const sdb_slice y = encode_member(member, b, scratch[1]);

        if (compare_bytes(x.data, x.size, y.data, y.size) != 0) return false;
    }
    return true;
}

sdb_status sdb__job_decode(const char *name, sdb_slice record, struct stored_job *out_job)
{
    *out_job = (struct stored_job){.spec.size = sizeof(sdb_job), .name = name};
    TRY(record_check_version(record.data, record.size, LONE_STAR_VERSION, "a job"));
    if (!decode(job_members, record, out_job) || sdb__job_check_spec(&out_job->spec) != SDB_OK)
        return fail_damaged(name);
    if (*(const uint8_t *)record.data == LONE_STAR_VERSION) out_job->day_rule = CRON_LONE_STAR;
    out_job->stores_day_rule = *(const uint8_t *)record.data != FORMAT_VERSION;
    make_index_key(out_job);
    return SDB_OK;
}

static sdb_status add_run(void *context, const sdb_job_attempt *attempt)
{
    struct job_runs *runs = context;

    assert(runs->count < sizeof runs->all / sizeof *runs->all);
    runs->all[runs->count].scheduled_ms = attempt->scheduled_ms;
    runs->all[runs->count++].started_ms = attempt->started_ms;
    return SDB_OK;
}

/* 0.2.0 and 0.3.0 both wrote the first version, each with a rule of its own. */
static sdb_status infer_day_rule(struct job_store *store, struct stored_job *job)
{
    struct job_runs runs = {1, {{job->scheduled_ms, job->started_ms}}};

    if (job->stores_day_rule || !sdb__job_depends_on_day_rule(&job->spec)) return SDB_OK;
    TRY(sdb__job_read_history(store, job, add_run, &runs));
    return sdb__job_infer_day_rule(&job->spec, job->next_ms, &runs, &job->day_rule);
}

static sdb_status decode_settings(const char *name, sdb_slice record, struct stored_job *out)
{
    TRY(record_check_version(record.data, record.size, FORMAT_VERSION, "a job's settings"));
    return decode(settings_members, record, out) ? SDB_OK : fail_damaged(name);
}

/* A release without settings leaves their record behind when it replaces or deletes the job. */
static sdb_status load_settings(struct job_store *store, struct stored_job *job)
{
    struct stored_job stored = {0};
    struct job_key key;
    sdb_slice record;
    const sdb_status status = get_record(store, settings_key(&key, job->name), &record);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(decode_settings(job->name, record, &stored));
    if (stored.instance == job->instance) job->settings = stored.settings;
    job->has_settings_record = true;
    job->must_save_settings = job_has_ended(job) || !job->settings;
    return SDB_OK;
}

/* The record expires with that of the job. */
static sdb_status save_settings(struct job_store *store, struct stored_job *job, uint64_t expiry_ms)
{
    const bool had_record = job->has_settings_record;
    struct job_key key;

    if (!job->must_save_settings && !expiry_ms) return SDB_OK;
    job->must_save_settings = expiry_ms != 0;
    job->has_settings_record = job->settings != NULL;
    if (job->settings)
        return put_record(store, settings_key(&key, job->name), settings_members, job,
                          FORMAT_VERSION, expiry_ms);
    return had_record ? delete_key(store, settings_key(&key, job->name)) : SDB_OK;
}

sdb_status sdb__job_load(struct job_store *store, const char *name, struct stored_job *out_job)
{
    struct job_key key;
    sdb_slice record;
    sdb_status status;

    TRY(sdb__job_check_name("job", name));
    status = get_record(store, record_key(&key, name), &record);
    if (status == SDB_NOTFOUND) return FAIL(status, "no such job: %s", name);
    TRY(status);
    TRY(sdb__job_decode(name, record, out_job));
    if (out_job->spec.kind == SDB_JOB_SQL) TRY(load_settings(store, out_job));
    return infer_day_rule(store, out_job);
}

static sdb_slice index_key_of(const struct stored_job *job)
{
    return (sdb_slice){job->index_key.bytes, job->index_key.size};
}

sdb_status sdb__job_save(struct job_store *store, struct stored_job *job)
{
    const uint8_t version = job->day_rule == CRON_LONE_STAR ? LONE_STAR_VERSION : HEADERS_VERSION;
    const uint64_t expiry_ms = job_has_ended(job) ? store->now_ms + job->spec.retention_ms : 0;
    struct job_key key;

    assert(version == HEADERS_VERSION || !*job->spec.headers);
    if (version == LONE_STAR_VERSION) TRY(sdb__txn_need_feature(store->txn, FEATURE_JOB_DAY_RULE));
    TRY(save_settings(store, job, expiry_ms));
    TRY(delete_key(store, index_key_of(job)));
    make_index_key(job);
    if (job->lease_ms) sdb__txn_sets_deadline(store->txn, job->lease_ms);
    if (job->index_key.size) {
        TRY(sdb_put(store->txn, store->keyspace, index_key_of(job), (sdb_slice){"", 0}));
        if (!job->lease_ms) TRY(sdb__signal_on_commit(store->txn, JOB_KEYSPACE));
    }
    return put_record(store, record_key(&key, job->name), job_members, job, version, expiry_ms);
}

sdb_status sdb__job_erase(struct job_store *store, struct stored_job *job)
{
    struct job_key key;

    for (uint64_t i = 0; i < job->history_count && i < SDB_JOB_HISTORY_MAX; i++)
        TRY(delete_key(store, history_key(&key, job->name, i)));
    TRY(delete_key(store, index_key_of(job)));
    if (job->has_settings_record) TRY(delete_key(store, settings_key(&key, job->name)));
    return delete_key(store, record_key(&key, job->name));
}

sdb_status sdb__job_add_history(struct job_store *store, struct stored_job *job,
                                const char *message)
{
    const sdb_job_attempt attempt = {job->scheduled_ms, job->started_ms, store->now_ms,
                                     job->attempt, job->fence, job->outcome, message};
    struct job_key key;

    return put_record(store, history_key(&key, job->name, job->history_count++), attempt_members,
                      &attempt, FORMAT_VERSION, store->now_ms + job->spec.retention_ms);
}

sdb_status sdb__job_read_history(struct job_store *store, const struct stored_job *job,
                                 sdb_job_attempt_fn fn, void *context)
{
    for (uint64_t age = 1; age <= job->history_count && age <= SDB_JOB_HISTORY_MAX; age++) {
        sdb_job_attempt attempt;
        struct job_key key;
        sdb_slice record;
        const sdb_status status =
            get_record(store, history_key(&key, job->name, job->history_count - age), &record);

        if (status == SDB_NOTFOUND) continue; /* it has expired */
        TRY(status);
        TRY(record_check_version(record.data, record.size, LONE_STAR_VERSION, "a job's history"));
        if (!decode(attempt_members, record, &attempt)) return fail_damaged(job->name);
        TRY(fn(context, &attempt));
    }
    return SDB_OK;
}

static sdb_status check_job_record(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    char name[SDB_JOB_NAME_MAX + 1];
    struct stored_job job;

    (void)scope;
    if (kind_tag(key) != JOB_RECORDS && kind_tag(key) != JOB_SETTINGS) return SDB_OK;
    TRY(sdb__job_name_in_key(key, 1, name));
    return (kind_tag(key) == JOB_RECORDS ? sdb__job_decode : decode_settings)(name, value, &job);
}

const struct data_kind sdb__kind_jobs = {
    KIND_FACTS("jobs"), .keyspaces = KIND_NAMES(JOB_KEYSPACE),
    .catalog = {(const char[]){JOB_RECORDS}, 1}, .check = check_job_record};
