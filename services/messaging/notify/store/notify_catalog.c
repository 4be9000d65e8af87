/* SPDX-License-Identifier: Apache-2.0 */
/* notify_catalog.c: stores, shows and lists providers, templates and users, and lists messages. */
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/messaging/notify/store/notify_store.h"
#include "index/model/commit_signal.h"
#include "index/model/model.h"

enum { MAX_PROVIDERS = 32 };

/* A removed provider's queue is served until its most delayed message has become a dead letter. */
#define OUTBOX_LINGER_MS (400 * NOTIFY_DAY_MS)

struct catalog_call {
    sdb_notify_kind kind;
    const char *name, *json;
    sdb_notify_filter filter;
    sdb_notify_fn fn;
    void *context;
};

/* ---- changes ------------------------------------------------------------------------------ */

static sdb_status check_address(struct notify_store *store, struct json address,
                                struct notify_text *seen)
{
    const char *name = notify_field(store->pool, address, "provider"), *entry;
    struct json provider;
    enum notify_type type;

    TRY(sdb__notify_load(store, SDB_NOTIFY_PROVIDER, name, &provider));
    TRY(sdb__notify_provider_type(store->pool, provider, &type));
    TRY(sdb__notify_check_address(store->pool, type, address));
    entry = sdb__notify_format(store->pool, "<%s %s>", name,
                               notify_field(store->pool, address, "to"));
    if (strstr(notify_string(seen), entry)) return FAIL(SDB_INVALID, "it is listed twice");
    notify_add(seen, entry);
    return SDB_OK;
}

static bool agree_on(struct notify_pool *pool, struct json a, struct json b, const char *name)
{
    return !strcmp(notify_field(pool, a, name), notify_field(pool, b, name));
}

static struct json restore_secret(struct notify_pool *pool, struct json address, struct json stored)
{
    const char *name = notify_is(json_member(address, "auth"), 't') ? "auth" : "secret";

    if (!notify_is(json_member(address, name), 't')) return address;
    for (struct json_steps each = {.of = stored}; sdb__notify_next(&each);) {
        const char *secret = notify_field(pool, each.value, name);

        if (agree_on(pool, address, each.value, "provider") &&
            agree_on(pool, address, each.value, "to"))
            return sdb__notify_replace(pool, address, name, sdb__notify_quote(pool, secret));
    }
    return address;
}

/* Accepts "opt_outs" as it was read. Ignoring a different list would lose an opt-out. */
static sdb_status drop_opt_outs(struct notify_store *store, const char *name, struct json *user)
{
    struct json_steps given = {.of = json_member(*user, "opt_outs")}, stored = {0};
    bool has_more = true;

    if (!notify_is(given.of, '[')) return SDB_OK;
    TRY(sdb__notify_find(store, NOTIFY_OPT_OUTS, name, &stored.of));
    while (has_more) {
        has_more = sdb__notify_next(&given);
        if (has_more != sdb__notify_next(&stored) ||
            (has_more && strcmp(sdb__notify_decode(store->pool, given.value),
                                sdb__notify_decode(store->pool, stored.value)) != 0))
            return FAIL(SDB_CONSTRAINT, "\"opt_outs\" cannot be changed here; opt out or in");
    }
    *user = sdb__notify_replace(store->pool, *user, "opt_outs", NULL);
    return SDB_OK;
}

static sdb_status prepare_user(struct notify_store *store, const char *name, struct json *user)
{
    struct json_steps addresses = {.of = json_member(*user, "addresses")};
    struct notify_text seen = {.pool = store->pool}, list = {.pool = store->pool};
    struct json old;

    TRY(sdb__notify_check_line("user", name));
    TRY(drop_opt_outs(store, name, user));
    TRY(sdb__notify_check_user(store->pool, *user));
    TRY(sdb__notify_find(store, NOTIFY_USERS, name, &old));
    old = json_member(old, "addresses");
    notify_add(&list, "[");
    for (unsigned number = 1; sdb__notify_next(&addresses); number++) {
        const struct json address = restore_secret(
            store->pool, sdb__notify_adopt_subscription(store->pool, addresses.value), old);
        const sdb_status status = check_address(store, address, &seen);

        if (status != SDB_OK) return sdb__status_add(status, "address %u", number);
        sdb__notify_add_item(&list, sdb__notify_decode(store->pool, address));
    }
    notify_add(&list, "]");
    *user = sdb__notify_replace(store->pool, *user, "addresses", notify_string(&list));
    return SDB_OK;
}

static sdb_status check_template(struct notify_store *store, const char *name, struct json template)
{
    struct json_steps names = {.of = json_member(template, "providers")};
    struct json provider;

    TRY(sdb__notify_check_name("template's name", name));
    TRY(sdb__notify_check_template(store->pool, template));
    while (sdb__notify_next(&names))
        TRY(sdb__notify_load(store, SDB_NOTIFY_PROVIDER,
                             sdb__notify_decode(store->pool, names.value), &provider));
    return SDB_OK;
}

static sdb_status check_provider(struct notify_store *store, const char *name, struct json provider)
{
    const sdb_range all = {.prefix = sdb__notify_key(store, NOTIFY_PROVIDERS, "")};
    struct json old;
    uint64_t count = 0;

    TRY(sdb__notify_check_name("provider's name", name));
    TRY(sdb__notify_check_provider(store->pool, provider));
    TRY(sdb__notify_find(store, NOTIFY_PROVIDERS, name, &old));
    if (old.from && strcmp(notify_field(store->pool, old, "type"),
                           notify_field(store->pool, provider, "type")) != 0)
        return FAIL(SDB_CONSTRAINT, "the type of a provider cannot change; use another name");
    if (old.from) return SDB_OK;
    if (!store->keyspace) TRY(sdb_keyspace_open(store->db, NOTIFY_KEYSPACE, 0, &store->keyspace));
    TRY(sdb_count(store->txn, store->keyspace, &all, &count));
    if (count >= MAX_PROVIDERS)
        return FAIL(SDB_LIMIT, "there may be at most %d providers", MAX_PROVIDERS);
    /* Concurrent additions must conflict, because each has counted without the other. */
    return sdb__model_lock_key(store->txn, store->keyspace, all.prefix);
}

static sdb_status put_definition(struct notify_store *store, void *context)
{
    const struct catalog_call *call = context;
    struct json record;

    TRY(sdb__notify_parse_object("definition", call->json, SDB_NOTIFY_JSON_MAX, &record));
    /* A read adds the name, and a template or user that was read can be stored again. */
    record = sdb__notify_replace(store->pool, record, "name", NULL);
    if (call->kind == SDB_NOTIFY_PROVIDER) record = sdb__notify_adopt_vapid(store->pool, record);
    if (call->kind == SDB_NOTIFY_PROVIDER) TRY(check_provider(store, call->name, record));
    else if (call->kind == SDB_NOTIFY_TEMPLATE) TRY(check_template(store, call->name, record));
    else TRY(prepare_user(store, call->name, &record));
    if (!store->keyspace) TRY(sdb_keyspace_open(store->db, NOTIFY_KEYSPACE, 0, &store->keyspace));
    TRY(sdb__notify_save(store, sdb__notify_table(call->kind), call->name,
                         sdb__notify_decode(store->pool, record), 0));
    if (call->kind != SDB_NOTIFY_PROVIDER) return SDB_OK;
    TRY(sdb__notify_save(store, NOTIFY_OUTBOXES, call->name, "0", 0));
    return sdb__signal_on_commit(store->txn, NOTIFY_KEYSPACE);
}

static sdb_status remove_definition(struct notify_store *store, void *context)
{
    const struct catalog_call *call = context;
    struct json record;

    TRY(sdb__notify_load(store, call->kind, call->name, &record));
    if (call->kind == SDB_NOTIFY_PROVIDER)
        TRY(sdb__notify_save(store, NOTIFY_OUTBOXES, call->name, "0",
                             store->now_ms + OUTBOX_LINGER_MS));
    if (call->kind == SDB_NOTIFY_USER)
        TRY(sdb__notify_save(store, NOTIFY_OPT_OUTS, call->name, NULL, 0));
    return sdb__notify_save(store, sdb__notify_table(call->kind), call->name, NULL, 0);
}

static sdb_status change(sdb_db *db, sdb_txn *txn, notify_store_fn *fn, struct catalog_call call)
{
    if ((unsigned)call.kind > SDB_NOTIFY_USER)
        return FAIL(SDB_INVALID, "only a provider, template or user can be put or removed");
    return sdb__notify_transact(db, txn, SDB_TXN_WRITE, fn, &call);
}

sdb_status sdb_notify_put(sdb_db *db, sdb_txn *txn, sdb_notify_kind kind, const char *name,
                          const char *json)
{
    return change(db, txn, put_definition, (struct catalog_call){kind, name, .json = json});
}

sdb_status sdb_notify_remove(sdb_db *db, sdb_txn *txn, sdb_notify_kind kind, const char *name)
{
    return change(db, txn, remove_definition, (struct catalog_call){kind, .name = name});
}

/* ---- reads -------------------------------------------------------------------------------- */

static sdb_status describe_user(struct notify_store *store, const char *name, struct json *user)
{
    struct notify_pool *pool = store->pool;
    struct json_steps each = {.of = json_member(*user, "addresses")};
    struct notify_text list = {.pool = pool};
    struct json opt_outs;

    notify_add(&list, "[");
    while (sdb__notify_next(&each))
        sdb__notify_add_item(&list, sdb__notify_decode(pool, sdb__notify_redact(pool, each.value)));
    notify_add(&list, "]");
    TRY(sdb__notify_find(store, NOTIFY_OPT_OUTS, name, &opt_outs));
    *user = sdb__notify_replace(pool, *user, "addresses", notify_string(&list));
    *user = sdb__notify_replace(pool, *user, "opt_outs",
                                opt_outs.from ? sdb__notify_decode(pool, opt_outs) : "[]");
    return SDB_OK;
}

/* In JSON, a line break can only be white space. */
static const char *on_one_line(struct notify_pool *pool, struct json record)
{
    struct notify_text line = {.pool = pool};

    sdb__notify_append(&line, record.from, notify_size(record));
    for (uint8_t *at = line.writer.buffer.data; at && *at; at++)
        if (*at == '\n' || *at == '\r') *at = ' ';
    return notify_string(&line);
}

static bool is_set(const char *text)
{
    return text && *text;
}

static sdb_status show_record(struct notify_store *store, void *context, const char *name)
{
    const struct catalog_call *call = context;
    struct notify_pool *pool = store->pool;
    struct json record;
    const char *json;

    TRY(sdb__notify_load(store, call->kind, name, &record));
    if (call->kind == SDB_NOTIFY_PROVIDER) record = sdb__notify_redact(pool, record);
    if (call->kind == SDB_NOTIFY_USER) TRY(describe_user(store, name, &record));
    if (call->kind != SDB_NOTIFY_MESSAGE)
        record = sdb__notify_replace(pool, record, "name", sdb__notify_quote(pool, name));
    else if (is_set(call->filter.state) &&
             strcmp(call->filter.state, notify_field(pool, record, "state")) != 0)
        return SDB_OK;
    json = on_one_line(pool, record);
    if (!call->fn) return FAIL(SDB_INVALID, "the callback is NULL");
    return pool->failed ? SDB_NOMEM : call->fn(call->context, json);
}

static sdb_status get_record(struct notify_store *store, void *call)
{
    return show_record(store, call, ((struct catalog_call *)call)->name);
}

sdb_status sdb_notify_get(sdb_db *db, sdb_txn *txn, sdb_notify_kind kind, const char *name,
                          sdb_notify_fn fn, void *context)
{
    struct catalog_call call = {kind, name, .fn = fn, .context = context};

    return sdb__notify_transact(db, txn, SDB_TXN_READ, get_record, &call);
}

static sdb_status list_records(struct notify_store *store, void *context)
{
    const struct catalog_call *call = context;
    const sdb_notify_filter *filter = &call->filter;
    const bool is_message = call->kind == SDB_NOTIFY_MESSAGE;
    struct notify_scan scan = {sdb__notify_table(call->kind), "", NULL, is_message};

    if (is_set(filter->state) && sdb__notify_choice(NOTIFY_STATES, filter->state) < 0)
        return FAIL(SDB_INVALID, "the state must be one of " NOTIFY_STATES);
    if (is_message && (is_set(filter->user) || is_set(filter->state))) {
        scan.table = is_set(filter->user) ? NOTIFY_BY_USER : NOTIFY_BY_STATE;
        scan.prefix = notify_join(store, is_set(filter->user) ? filter->user : filter->state, "");
    }
    if (is_set(filter->after))
        scan.after = sdb__notify_format(store->pool, "%s%s", scan.prefix, filter->after);
    if (is_message && is_set(filter->notification))
        scan.prefix = sdb__notify_format(store->pool, "%s%s-", scan.prefix, filter->notification);
    return sdb__notify_scan(store, scan, show_record, context);
}

sdb_status sdb_notify_list(sdb_db *db, sdb_txn *txn, sdb_notify_kind kind,
                           const sdb_notify_filter *filter, sdb_notify_fn fn, void *context)
{
    struct catalog_call call = {kind, .fn = fn, .context = context};

    if ((unsigned)kind > SDB_NOTIFY_MESSAGE) return FAIL(SDB_INVALID, "unknown kind of record");
    if (filter && filter->size < sizeof *filter)
        return FAIL(SDB_INVALID, "the filter's size must be sizeof(sdb_notify_filter)");
    if (filter) call.filter = *filter;
    return sdb__notify_transact(db, txn, SDB_TXN_READ, list_records, &call);
}
