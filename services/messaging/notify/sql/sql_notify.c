/* SPDX-License-Identifier: Apache-2.0 */
/* sql_notify.c: the SQL functions of notifications. Providers and templates are not for SQL. */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "index/model/data_kind.h"
#include "services/messaging/notify/store/notify_store.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/expr/sql_feature.h"

enum { MAX_ARGS = 4, ROWS_PER_CALL = 64 };

#define MESSAGE_COLUMNS                                                                            \
    "id, user, template, category, provider, priority, subject, state, attempts, error, "          \
    "provider_id, digest, items, created_ms, updated_ms, due_ms, expires_ms"

struct arguments {
    sdb_db *db;
    sdb_txn *txn;
    const char *text[MAX_ARGS]; /* NULL for an absent or NULL one */
};

static sdb_status read_arguments(sdb_call *call, unsigned required, struct arguments *out)
{
    *out = (struct arguments){sdb__builtin_db(call), .txn = sdb__builtin_txn(call)};
    for (unsigned i = 0; i < sdb_call_args(call) && i < MAX_ARGS; i++)
        if (i < required || sdb_arg_type(call, i) != SDB_NULL)
            TRY(sdb__builtin_text(call, i, &out->text[i]));
    return SDB_OK;
}

static sdb_status give_one(sdb_call *call, sdb_status status)
{
    sdb_give_int(call, 1);
    return status;
}

static sdb_status notify_send(sdb_call *call)
{
    char id[SDB_NOTIFY_ID_SIZE];
    struct arguments a;
    sdb_status status;

    TRY(read_arguments(call, 2, &a));
    status = sdb_notify_send(a.db, a.txn, a.text[0], a.text[1], a.text[2], a.text[3], id);
    if (status != SDB_EXISTS) TRY(status);
    sdb__builtin_give_string(call, id);
    return SDB_OK;
}

static sdb_status notify_put_user(sdb_call *call)
{
    struct arguments a;

    TRY(read_arguments(call, 2, &a));
    return give_one(call, sdb_notify_put(a.db, a.txn, SDB_NOTIFY_USER, a.text[0], a.text[1]));
}

static sdb_status notify_remove_user(sdb_call *call)
{
    struct arguments a;

    TRY(read_arguments(call, 1, &a));
    return give_one(call, sdb_notify_remove(a.db, a.txn, SDB_NOTIFY_USER, a.text[0]));
}

static sdb_status set_opt_out(sdb_call *call, int is_out)
{
    struct arguments a;

    TRY(read_arguments(call, 1, &a));
    return give_one(call, sdb_notify_opt_out(a.db, a.txn, a.text[0], a.text[1], a.text[2], is_out));
}

static sdb_status notify_opt_out(sdb_call *call)
{
    return set_opt_out(call, 1);
}

static sdb_status notify_opt_in(sdb_call *call)
{
    return set_opt_out(call, 0);
}

static sdb_status notify_cancel(sdb_call *call)
{
    struct arguments a;

    TRY(read_arguments(call, 1, &a));
    return give_one(call, sdb_notify_cancel(a.db, a.txn, a.text[0]));
}

static sdb_status notify_retry(sdb_call *call)
{
    struct arguments a;

    TRY(read_arguments(call, 1, &a));
    return give_one(call, sdb_notify_retry(a.db, a.txn, a.text[0]));
}

struct message_rows {
    sdb_call *call;
    unsigned count;
    char last_id[SDB_NOTIFY_ID_SIZE + 8];
};

static sdb_status give_message(void *context, const char *json)
{
    struct message_rows *rows = context;
    struct notify_pool pool = {.arena.allocator = sdb__builtin_arena(rows->call)->allocator};
    const struct json message = sdb__notify_parse(notify_slice(json));
    char columns[] = MESSAGE_COLUMNS, *rest = NULL;
    sdb_status status;

    for (char *name = strtok_r(columns, ", ", &rest); name; name = strtok_r(NULL, ", ", &rest)) {
        const struct json value = json_member(message, name);

        if (value.from && !notify_is(value, '"'))
            sdb_give_int(rows->call, (int64_t)sdb__notify_number(message, name, 0));
        else
            sdb__builtin_give_string(rows->call, sdb__notify_decode(&pool, value));
    }
    (void)snprintf(rows->last_id, sizeof rows->last_id, "%s", notify_field(&pool, message, "id"));
    status = pool.failed ? SDB_NOMEM : sdb_give_row(rows->call);
    sdb__arena_done(&pool.arena);
    return status == SDB_OK && ++rows->count == ROWS_PER_CALL ? SDB_END : status;
}

static sdb_status notify_messages(sdb_call *call)
{
    struct message_rows *rows = sdb_call_state(call, sizeof *rows);
    sdb_notify_filter filter;
    struct arguments a;

    if (!rows) return SDB_NOMEM;
    TRY(read_arguments(call, 0, &a));
    filter = (sdb_notify_filter){sizeof filter, rows->last_id, a.text[0], a.text[1], a.text[2]};
    rows->call = call;
    rows->count = 0;
    TRY(sdb_notify_list(a.db, a.txn, SDB_NOTIFY_MESSAGE, &filter, give_message, rows));
    return rows->count == ROWS_PER_CALL ? SDB_OK : SDB_END;
}

static const struct builtin notifications_functions[] = {
    BUILTIN_SCALAR("notify_send", 2, 4, BUILTIN_WRITES, notify_send),
    BUILTIN_SCALAR("notify_put_user", 2, 2, BUILTIN_WRITES, notify_put_user),
    BUILTIN_SCALAR("notify_remove_user", 1, 1, BUILTIN_WRITES, notify_remove_user),
    BUILTIN_SCALAR("notify_opt_out", 1, 3, BUILTIN_WRITES, notify_opt_out),
    BUILTIN_SCALAR("notify_opt_in", 1, 3, BUILTIN_WRITES, notify_opt_in),
    BUILTIN_SCALAR("notify_cancel", 1, 1, BUILTIN_WRITES, notify_cancel),
    BUILTIN_SCALAR("notify_retry", 1, 1, BUILTIN_WRITES, notify_retry),
    BUILTIN_TABLE("notify_messages", 0, 3, BUILTIN_READS, notify_messages, MESSAGE_COLUMNS),
    BUILTIN_END};

extern const struct data_kind sdb__kind_notifications;

const struct sql_feature sdb__feature_notifications = {
    .txn_functions = notifications_functions,
    .kinds = FEATURE_KINDS(&sdb__kind_notifications),
};
