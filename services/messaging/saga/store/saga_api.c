/* SPDX-License-Identifier: Apache-2.0 */
/* saga_api.c: starts, reads and lists sagas, and applies an operator's commands. */
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "services/messaging/saga/store/saga_store.h"

struct saga_request {
    const char *type, *id;
    sdb_slice input;
    enum { COMMAND_ABORT, COMMAND_RETRY, COMMAND_RESOLVE } command;
    const char *note;
    struct stored_saga *found;
};

static sdb_status start_saga(struct saga_store *store, void *context)
{
    const struct saga_request *request = context;
    const sdb_slice input = request->input;
    struct stored_saga *stored;
    const sdb_status status = sdb__saga_load(store, request->type, request->id, &stored);
    bool is_same;

    if (status == SDB_NOTFOUND)
        return sdb__saga_create(store, request->type, request->id, input, NULL);
    TRY(status);
    is_same = !compare_bytes(input.data, input.size, stored->saga.info.input.data,
                             stored->saga.info.input.size);
    sdb__saga_release(stored);
    return FAIL(is_same ? SDB_EXISTS : SDB_CONSTRAINT, "the saga %s/%s already exists%s",
                request->type, request->id, is_same ? "" : ", with a different input");
}

sdb_status sdb_saga_start(sdb_db *db, sdb_txn *txn, const char *type, const char *id,
                          sdb_slice input)
{
    struct saga_request request = {type, id, .input = input};

    TRY(sdb__saga_check_data("a saga's input", input, SDB_SAGA_INPUT_MAX));
    return sdb__saga_transact(db, txn, SDB_TXN_WRITE, start_saga, &request);
}

/* ---- commands ----------------------------------------------------------------------------- */

/* Takes over the current URLs and authorization, so that an operator can correct them. */
static sdb_status refresh_endpoints(struct saga_store *store, struct saga *saga,
                                    struct buffer *copy)
{
    struct saga_plan current;
    const sdb_status status = sdb__saga_read_plan(store, saga->info.type, copy, &current);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    for (size_t i = 0; i < current.type.step_count; i++) {
        const sdb_saga_step *from = &current.steps[i].options;

        for (unsigned j = 0; *from->compensation_url && j < saga->info.step_count; j++) {
            sdb_saga_step *to = &saga->plan.steps[j].options;

            if (!*to->compensation_url || strcmp(from->name, to->name) != 0) continue;
            to->compensation_url = from->compensation_url;
            to->authorization = from->authorization;
        }
    }
    return SDB_OK;
}

static sdb_status apply_command(struct saga_store *store, void *context)
{
    const struct saga_request *request = context;
    struct stored_saga *stored;
    struct buffer plan = {0};
    sdb_status status = SDB_OK;

    if (request->note && strlen(request->note) > SDB_SAGA_MESSAGE_MAX)
        return FAIL(SDB_LIMIT, "a note may have at most %d bytes", SDB_SAGA_MESSAGE_MAX);
    TRY(sdb__saga_load(store, request->type, request->id, &stored));
    if (request->command == COMMAND_ABORT)
        sdb__saga_request_abort(&stored->saga, request->note, store->now_ms);
    else
        status = sdb__saga_unpark(&stored->saga, request->note, store->now_ms);
    if (status == SDB_OK && request->command == COMMAND_RETRY)
        status = refresh_endpoints(store, &stored->saga, &plan);
    if (status == SDB_OK) status = sdb__saga_save(store, stored);
    sdb__buffer_done(store->allocator, &plan);
    sdb__saga_release(stored);
    return status;
}

sdb_status sdb_saga_abort(sdb_db *db, sdb_txn *txn, const char *type, const char *id,
                          const char *note)
{
    struct saga_request request = {type, id, .command = COMMAND_ABORT,
                                   .note = note && *note ? note : "aborted"};

    return sdb__saga_transact(db, txn, SDB_TXN_WRITE, apply_command, &request);
}

sdb_status sdb_saga_retry(sdb_db *db, sdb_txn *txn, const char *type, const char *id)
{
    struct saga_request request = {type, id, .command = COMMAND_RETRY};

    return sdb__saga_transact(db, txn, SDB_TXN_WRITE, apply_command, &request);
}

sdb_status sdb_saga_resolve(sdb_db *db, sdb_txn *txn, const char *type, const char *id,
                            const char *note)
{
    struct saga_request request = {type, id, .command = COMMAND_RESOLVE,
                                   .note = note && *note ? note : "resolved by an operator"};

    return sdb__saga_transact(db, txn, SDB_TXN_WRITE, apply_command, &request);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status find_saga(struct saga_store *store, void *context)
{
    struct saga_request *request = context;

    return sdb__saga_load(store, request->type, request->id, &request->found);
}

sdb_status sdb_saga_get(sdb_db *db, sdb_txn *txn, const char *type, const char *id,
                        sdb_saga_info **out_saga)
{
    struct saga_request request = {.type = type, .id = id};

    if (!out_saga) return FAIL(SDB_INVALID, "sdb_saga_get: out_saga is NULL");
    TRY(sdb__saga_transact(db, txn, SDB_TXN_READ, find_saga, &request));
    *out_saga = &request.found->saga.info;
    return SDB_OK;
}

void sdb_saga_free(sdb_saga_info *saga)
{
    sdb__saga_release((struct stored_saga *)saga);
}

struct saga_listing {
    struct saga_key prefix, after;
    int (*fn)(void *context, const sdb_saga_info *saga);
    void *context;
};

static sdb_status list_saga(struct saga_store *store, void *context, sdb_slice rest,
                            sdb_slice value)
{
    const struct saga_listing *listing = context;
    struct saga_key key = listing->prefix;
    struct stored_saga *stored;
    sdb_status status;

    (void)value;
    (void)sdb__saga_key_add(&key, rest);
    status = sdb__saga_load_path(store, key.bytes + 1, &stored);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (listing->fn(listing->context, &stored->saga.info)) status = SDB_END;
    sdb__saga_release(stored);
    return status;
}

static sdb_status list_sagas(struct saga_store *store, void *context)
{
    const struct saga_listing *listing = context;
    const struct saga_scan scan = {saga_key_slice(&listing->prefix),
                                   .after = saga_key_slice(&listing->after)};

    return sdb__saga_scan(store, scan, list_saga, context);
}

sdb_status sdb_saga_list(sdb_db *db, sdb_saga_state state, const char *type, const char *after,
                         int (*fn)(void *context, const sdb_saga_info *saga), void *context)
{
    struct saga_listing listing = {.fn = fn, .context = context};
    int table = SAGA_SAGAS;

    if (!fn || (unsigned)state > SDB_SAGA_COMPENSATED)
        return FAIL(SDB_INVALID, "sdb_saga_list: fn is NULL, or the state is unknown");
    if (type) TRY(sdb__saga_check_name("a saga type", type));
    if (state != SDB_SAGA_ANY) table = SAGA_STATES + (int)state;
    (void)sdb__saga_key(&listing.prefix, table, type ? type : "", type ? "" : NULL);
    if (after) (void)sdb__saga_key(&listing.after, table, after, NULL);
    return sdb__saga_transact(db, NULL, SDB_TXN_READ, list_sagas, &listing);
}
