/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_upkeep.c: the background work of the Redis service.
 *
 * Its two steps never overlap. The survey, on a reader, reloads the configuration. On the leader it
 * also updates the size limit and looks for expired keys. A write of bounded size then removes
 * those and the limit's victims, and takes one step of deleting the members of large keys
 * (resp_lazy_free.c).
 */
#include "index/kv/core/database.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_store.h"

enum { IDLE_MS = 1000, SWEEP_PAUSE_MS = 20, SWEPT_KEYS_MAX = 500 };

void sdb__resp_schedule_upkeep(struct resp_service *service, uint64_t due_ms)
{
    struct resp_upkeep *upkeep = &service->upkeep;
    struct expiry_clock *clock = &service->server->db->expiry;
    uint64_t now_ms, delay_ms;

    if (service->server->is_draining || (upkeep->timer.active && upkeep->due_ms <= due_ms)) return;
    if (upkeep->is_busy) {
        if (due_ms < upkeep->due_ms) upkeep->due_ms = due_ms;
        return;
    }
    now_ms = sdb__expiry_now_ms(clock);
    upkeep->due_ms = due_ms < now_ms + IDLE_MS ? due_ms : now_ms + IDLE_MS;
    delay_ms = sdb__expiry_remaining_ms(clock, upkeep->due_ms);
    sdb__timer_start(service->server->loop, &upkeep->timer,
                     (delay_ms < IDLE_MS ? delay_ms : IDLE_MS) * NET_MS);
}

/* The next survey is due at this time, or earlier if that was asked for meanwhile. */
static void rest_upkeep(struct resp_service *service, uint64_t due_ms)
{
    struct resp_upkeep *upkeep = &service->upkeep;

    upkeep->is_busy = false;
    sdb__resp_schedule_upkeep(service, due_ms < upkeep->due_ms ? due_ms : upkeep->due_ms);
}

/* Selects the next keyspace that has a private one. `name` is empty at first. SDB_END: none. */
static sdb_status next_space(struct resp_call *call, char name[SDB_KEYSPACE_NAME_MAX + 1])
{
    const size_t prefix = strlen(RESP_PRIVATE_PREFIX);

    for (;;) {
        TRY(sdb_keyspace_next(call->service->server->db, *name ? name : RESP_PRIVATE_PREFIX, name));
        if (strncmp(name, RESP_PRIVATE_PREFIX, prefix) != 0) return SDB_END;
        if (!sdb__resp_is_space_name(topic_text(name + prefix)) ||
            sdb__keyspace_check_local(call->service->server, name + prefix) != SDB_OK)
            continue;
        sdb__resp_use_space(call, name + prefix);
        return SDB_OK;
    }
}

/* ---- the write ---------------------------------------------------------------------------- */

static void prepare_removal(void *context)
{
    struct resp_service *service = context;

    sdb__resp_before_write(service);
    service->upkeep.context->must_remeasure |= service->must_remeasure;
}

static sdb_status remove_due_keys(void *context, sdb_txn *txn)
{
    struct resp_service *service = context;
    struct resp_call call = sdb__resp_begin_call(service->writer, txn);
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    unsigned budget = SWEPT_KEYS_MAX;
    bool has_freed = false;
    sdb_status status;
    sdb_slice messages;

    TRY(sdb__resp_begin_write(&call));
    while ((status = next_space(&call, name)) == SDB_OK) {
        TRY(sdb__expiry_sweep(&call, &budget));
        if (has_freed) continue;
        status = sdb__lazy_free_step(&call);
        if (status != SDB_OK && status != SDB_END) return status;
        has_freed = status == SDB_OK;
    }
    if (status != SDB_END) return status;
    TRY(sdb__eviction_delete_victims(&call, service->upkeep.context));
    service->upkeep.is_behind = !budget || has_freed;
    messages = resp_bytes_of(&service->writer->messages);
    TRY(sdb__resp_keep(&call, &service->upkeep.messages, &messages));
    return sdb__resp_fail_watchers(service->writer, NULL);
}

static void after_removal(void *context, sdb_status status)
{
    struct resp_service *service = context;
    struct resp_upkeep *upkeep = &service->upkeep;
    const uint64_t now_ms = sdb__expiry_now_ms(&service->server->db->expiry);

    upkeep->sweep_ms = upkeep->is_behind ? 0 : now_ms + SWEEP_PAUSE_MS;
    if (status == SDB_OK) {
        sdb__eviction_commit(upkeep->context);
        sdb__resp_deliver(service, (sdb_slice){upkeep->messages.data, upkeep->messages.size});
    } else if (status != SDB_READONLY && !service->server->is_draining) {
        SERVER_LOG(service->server, LEVEL_WARN, "cannot remove expired or evicted Redis keys",
                   LOG_TEXT("error", sdb_errmsg()));
    }
    sdb__buffer_done(service->server->allocator, &upkeep->messages);
    sdb__resp_after_write(service, &upkeep->write);
    if (status != SDB_OK) upkeep->due_ms = UINT64_MAX; /* its own changes must not repeat it */
    rest_upkeep(service, status == SDB_OK ? 0 : UINT64_MAX);
}

/* ---- the survey --------------------------------------------------------------------------- */

static sdb_status find_next_expiry(struct resp_call *call)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    uint64_t next_ms = UINT64_MAX, due_ms;
    sdb_status status;

    while ((status = next_space(call, name)) == SDB_OK) {
        TRY(sdb__expiry_next(call, &due_ms));
        if (due_ms < next_ms) next_ms = due_ms;
    }
    if (status != SDB_END) return status;
    call->service->next_expiry_ms = next_ms;
    return SDB_OK;
}

static sdb_status survey_keys(struct resp_call *call, bool *has_more)
{
    struct resp_service *context = call->service;
    struct resp_config config;

    TRY(sdb__resp_read_config(call, &config));
    context->config = config;
    if (!sdb__server_is_leader(context->server)) {
        sdb__eviction_stop(context);
        return SDB_OK;
    }
    TRY(find_next_expiry(call));
    return sdb__eviction_update(call, has_more);
}

static sdb_status run_survey(void *context)
{
    struct resp_upkeep *upkeep = &((struct resp_service *)context)->upkeep;
    struct resp_call call = sdb__resp_begin_call(upkeep->context, NULL);
    sdb_status status;

    upkeep->has_more = false;
    upkeep->context->next_expiry_ms = UINT64_MAX;
    status = survey_keys(&call, &upkeep->has_more);
    sdb_txn_abort(call.txn);
    if (status != SDB_OK && upkeep->context->changed.size) upkeep->context->must_remeasure = true;
    sdb__buffer_done(call.service->server->allocator, &upkeep->context->changed);
    return status;
}

static void after_survey(void *context, sdb_status status)
{
    struct resp_service *service = context;
    struct resp_upkeep *upkeep = &service->upkeep;
    const struct resp_service *survey = upkeep->context;
    const uint64_t due_ms =
        survey->next_expiry_ms > upkeep->sweep_ms ? survey->next_expiry_ms : upkeep->sweep_ms;

    if (status != SDB_OK && status != upkeep->last_status)
        SERVER_LOG(service->server, LEVEL_WARN, "cannot maintain the Redis keys",
                   LOG_TEXT("error", sdb_errmsg()));
    upkeep->last_status = status;
    service->is_full = survey->is_full && !service->must_remeasure;
    service->stats.has_used_bytes = sdb__eviction_used_bytes(survey, &service->stats.used_bytes);
    if (!resp_config_equals(&service->config, &survey->config)) service->is_config_stale = true;
    service->config = survey->config;
    if (status != SDB_OK || service->server->is_draining) rest_upkeep(service, UINT64_MAX);
    else if (due_ms <= sdb__expiry_now_ms(&service->server->db->expiry) ||
             sdb__eviction_has_victims(survey))
        sdb__write_submit(service->server, &upkeep->write);
    else rest_upkeep(service, upkeep->has_more ? 0 : due_ms);
}

static void start_survey(void *context)
{
    struct resp_service *service = context;
    struct resp_upkeep *upkeep = &service->upkeep;

    upkeep->is_busy = true;
    upkeep->due_ms = UINT64_MAX;
    upkeep->context->changed = service->changed;
    upkeep->context->must_remeasure |= service->must_remeasure;
    service->changed = (struct buffer){0};
    service->must_remeasure = false;
    sdb__read_submit(service->server, &upkeep->survey);
}

void sdb__resp_follow_leadership(void *state, bool is_leader)
{
    struct resp_service *service = state;

    (void)is_leader;
    service->is_config_stale = service->must_remeasure = true;
    sdb__resp_schedule_upkeep(service, 0);
}

void sdb__resp_start_upkeep(struct resp_service *service)
{
    struct resp_upkeep *upkeep = &service->upkeep;

    upkeep->timer = (struct net_timer){.run = start_survey, .context = service};
    upkeep->survey =
        (struct server_read){.run = run_survey, .done = after_survey, .context = service};
    upkeep->write = (struct server_write){.prepare = prepare_removal, .run = remove_due_keys,
                                          .done = after_removal, .context = service};
    sdb__resp_follow_leadership(service, false);
}
