/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_upkeep.c: the background work of the Redis service.
 *
 * A timer reloads the configuration. On the leader it also updates the size limit and looks for
 * expired keys, and then removes those and the limit's victims in a write of bounded size.
 * That write also takes one step of deleting the members of large keys (resp_lazy_free.c).
 */
#include "engine/base/clock.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/loop_reads.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_store.h"
#include "services/protocols/resp/resp_tracking.h"

enum { IDLE_MS = 1000, SWEEP_PAUSE_MS = 20, SWEPT_KEYS_MAX = 500 };

static struct resp_call upkeep_call(struct resp_service *service, sdb_txn *txn)
{
    return (struct resp_call){.service = service, .connection = &service->stand_in,
                              .reply = &service->reply, .txn = txn,
                              .txn_flags = txn ? SDB_TXN_WRITE : SDB_TXN_READ};
}

static void schedule_upkeep(struct resp_service *service, uint64_t due_ms)
{
    struct resp_upkeep *upkeep = &service->upkeep;
    const uint64_t now_ms = sdb__clock_unix_ms();

    if (upkeep->is_stopped || upkeep->is_busy || (upkeep->timer.active && upkeep->due_ms <= due_ms))
        return;
    upkeep->due_ms = due_ms < now_ms + IDLE_MS ? due_ms : now_ms + IDLE_MS;
    sdb__timer_start(service->server->loop, &upkeep->timer,
                     upkeep->due_ms > now_ms ? (upkeep->due_ms - now_ms) * NET_MS : 0);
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

/* The timer must not see these before their commit, or it would measure the old data. */
static void take_effects(struct resp_service *service)
{
    struct resp_upkeep *upkeep = &service->upkeep;

    upkeep->must_remeasure |= service->must_remeasure ||
                              sdb__buffer_append(service->server->allocator, &upkeep->changed,
                                                 service->changed.data, service->changed.size);
    if (service->next_expiry_ms < upkeep->next_expiry_ms)
        upkeep->next_expiry_ms = service->next_expiry_ms;
    service->must_remeasure = false;
    service->next_expiry_ms = UINT64_MAX;
    service->changed.size = 0;
}

/* ---- the write ---------------------------------------------------------------------------- */

static sdb_status remove_due_keys(void *context, sdb_txn *txn)
{
    struct resp_service *service = context;
    struct resp_call call = upkeep_call(service, txn);
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    unsigned budget = SWEPT_KEYS_MAX;
    bool has_freed = false;
    sdb_status status;
    sdb_slice messages;

    service->messages.size = 0;
    while ((status = next_space(&call, name)) == SDB_OK) {
        TRY(sdb__expiry_sweep(&call, &budget));
        if (has_freed || service->server->is_draining) continue;
        status = sdb__lazy_free_step(&call);
        if (status != SDB_OK && status != SDB_END) return status;
        has_freed = status == SDB_OK;
    }
    if (status != SDB_END) return status;
    TRY(sdb__eviction_delete_victims(&call));
    service->upkeep.is_behind = !budget || has_freed;
    messages = (sdb_slice){service->messages.data, service->messages.size};
    return sdb__resp_keep(&call, &service->upkeep.messages, &messages);
}

static void after_removal(void *context, sdb_status status)
{
    struct resp_service *service = context;
    struct resp_upkeep *upkeep = &service->upkeep;
    const uint64_t now_ms = sdb__clock_unix_ms();

    upkeep->is_busy = false;
    upkeep->sweep_ms = upkeep->is_behind ? 0 : now_ms + SWEEP_PAUSE_MS;
    if (status == SDB_OK) {
        sdb__eviction_commit(service);
        sdb__resp_deliver(service, (sdb_slice){upkeep->messages.data, upkeep->messages.size});
    } else if (status != SDB_READONLY && !upkeep->is_stopped) {
        SERVER_LOG(service->server, LEVEL_WARN, "cannot remove expired or evicted Redis keys",
                   LOG_TEXT("error", sdb_errmsg()));
    }
    sdb__buffer_done(service->server->allocator, &upkeep->messages);
    take_effects(service);
    schedule_upkeep(service, status == SDB_OK ? 0 : UINT64_MAX);
}

/* ---- the timer ---------------------------------------------------------------------------- */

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
    call->service->upkeep.next_expiry_ms = next_ms;
    return SDB_OK;
}

static sdb_status reload_config(struct resp_call *call)
{
    struct resp_config config;

    TRY(sdb__resp_read_config(call, &config));
    call->service->config = config;
    call->service->is_config_unread = false;
    return SDB_OK;
}

/* The timer reports any other failure, and writes go on, so that CONFIG SET can repair it. */
sdb_status sdb__resp_refresh_config(struct resp_service *service)
{
    if (!service->is_config_unread) return SDB_OK;
    struct resp_call call = upkeep_call(service, NULL);

    ASIDE(reload_config(&call));
    sdb_txn_abort(call.txn);
    service->is_config_unread = sdb__reads_are_void();
    return service->is_config_unread ? FAIL(SDB_BUSY, "the configuration is being read") : SDB_OK;
}

static sdb_status survey(struct resp_call *call, bool *has_more)
{
    TRY(reload_config(call));
    if (!sdb__server_is_leader(call->service->server)) {
        sdb__eviction_stop(call->service);
        call->service->upkeep.next_expiry_ms = UINT64_MAX;
        return SDB_OK;
    }
    TRY(find_next_expiry(call));
    return sdb__eviction_update(call, has_more);
}

static void run_upkeep(void *context)
{
    struct resp_service *service = context;
    struct resp_upkeep *upkeep = &service->upkeep;
    struct resp_call call = upkeep_call(service, NULL);
    bool has_more = false, is_refused;
    sdb_status status;
    uint64_t due_ms;

    upkeep->is_busy = false;
    if (upkeep->is_stopped) return;
    sdb__reads_begin(service->server, 0);
    sdb__reads_resume(service->server, service);
    status = survey(&call, &has_more);
    is_refused = sdb__reads_end(service->server) != READS_DONE;
    sdb_txn_abort(call.txn);
    due_ms = upkeep->next_expiry_ms > upkeep->sweep_ms ? upkeep->next_expiry_ms : upkeep->sweep_ms;
    if (is_refused) {
        upkeep->is_busy = sdb__reads_retry(service->server, run_upkeep, service) == SDB_OK;
    } else if (status != SDB_OK) {
        if (status != upkeep->last_status)
            SERVER_LOG(service->server, LEVEL_WARN, "cannot maintain the Redis keys",
                       LOG_TEXT("error", sdb_errmsg()));
    } else if (due_ms <= sdb__clock_unix_ms() || sdb__eviction_has_victims(service)) {
        upkeep->is_busy = true;
        sdb__write_submit(service->server, &upkeep->write);
    }
    upkeep->last_status = status;
    schedule_upkeep(service, status != SDB_OK ? UINT64_MAX : has_more ? 0 : due_ms);
}

void sdb__resp_follow_leadership(void *state, bool is_leader)
{
    struct resp_service *service = state;

    (void)is_leader;
    service->is_config_stale = service->must_remeasure = true;
    sdb__resp_after_write(service);
}

void sdb__resp_after_write(struct resp_service *service)
{
    struct resp_upkeep *upkeep = &service->upkeep;

    if (upkeep->is_stopped) return;
    take_effects(service);
    /* If the read would wait, the timer or the next write repeats it. */
    if (service->is_config_stale) {
        service->is_config_unread = true;
        sdb__reads_try(service->server, &service->is_config_unread);
        ASIDE(sdb__resp_refresh_config(service));
        sdb__reads_finish(service->server);
        service->is_config_stale = false;
        schedule_upkeep(service, 0);
    }
    if (service->may_unblock && service->blocked_count.value)
        sdb__timer_start(service->server->loop, &service->block_timer, 0);
    service->may_unblock = false;
    if (service->tracking) sdb__tracking_poll(service);
    schedule_upkeep(service,
                    upkeep->changed.size || upkeep->must_remeasure ? 0 : upkeep->next_expiry_ms);
}

void sdb__resp_start_upkeep(struct resp_service *service)
{
    service->upkeep = (struct resp_upkeep){
        .next_expiry_ms = UINT64_MAX,
        .timer = {.run = run_upkeep, .context = service},
        .write = {.run = remove_due_keys, .done = after_removal, .context = service}};
    sdb__resp_follow_leadership(service, false);
    ASIDE(sdb__resp_refresh_config(service)); /* there are no clients yet, so it may wait */
}

void sdb__resp_stop_upkeep(struct resp_service *service)
{
    service->upkeep.is_stopped = true;
    sdb__timer_stop(service->server->loop, &service->upkeep.timer);
}
