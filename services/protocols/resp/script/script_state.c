/* SPDX-License-Identifier: Apache-2.0 */
/* script_state.c: the Lua state, and its limits on time and memory. */
#include <stdio.h>

#include "engine/base/c_locale.h"
#include "engine/base/clock.h"
#include "services/core/jobs.h"
#include "services/protocols/resp/script/script.h"

enum { INSTRUCTIONS_PER_CHECK = 1000, INSTRUCTIONS_PER_STEP = 4, CHECK_INTERVAL_MIN = 8 };
/* One instruction can read all of a value. Those between two checks read at most about so much. */
enum { BYTES_PER_CHECK = 256 << 20, LARGE_BYTES = BYTES_PER_CHECK / INSTRUCTIONS_PER_CHECK };

enum { READER_KEPT_BYTES = 2 << 20 }; /* many readers can each have a state */

/* SCRIPT KILL spares the scripts that have run for less. */
#define LONG_SCRIPT_NS (25 * NET_MS)

static void on_instructions(lua_State *lua, lua_Debug *debug);

/* From now on every instruction raises an error, so that pcall cannot hold the script. */
static void note_failure(struct resp_scripts *scripts, sdb_status status)
{
    if (scripts->failure != SDB_OK) return;
    scripts->failure = status;
    (void)snprintf(scripts->message, sizeof scripts->message, "%s", sdb_errmsg());
    if (scripts->lua) (void)lua_sethook(scripts->lua, on_instructions, LUA_MASKCOUNT, 1);
}

int sdb__script_abort(lua_State *lua, sdb_status status)
{
    note_failure(scripts_of(lua), status);
    lua_pushnil(lua);
    return lua_error(lua);
}

static bool is_script_killed(struct resp_scripts *scripts, uint64_t elapsed_ns)
{
    const struct resp_connection *sender = scripts->service->sender;
    struct resp_service *origin = scripts->service->origin;

    if (!origin || elapsed_ns < LONG_SCRIPT_NS) return false;
    if (!scripts->is_long) {
        scripts->is_long = true;
        scripts->kills = atomic_load(&origin->script_kills);
        atomic_fetch_add(&origin->long_scripts, 1);
    }
    return sdb__jobs_cancelled(origin->server) || (sender && sender->is_revoked) ||
           atomic_load(&origin->script_kills) != scripts->kills;
}

static sdb_status check_time(struct resp_scripts *scripts)
{
    struct resp_service *service = scripts->service;
    const uint64_t elapsed_ns = sdb__clock_now_ns() - scripts->start_ns;

    if (is_script_killed(scripts, elapsed_ns)) {
        service->has_killed_script = true;
        return FAIL(SDB_CANCELLED, "the script was killed, and has changed nothing");
    }
    if (elapsed_ns <= service->script_timeout_ns) return SDB_OK;
    return FAIL(SDB_LIMIT, "the script ran longer than resp.script_timeout (%llu ms), and has "
                "changed nothing", (unsigned long long)(service->script_timeout_ns / NET_MS));
}

void sdb__script_check_limits(lua_State *lua)
{
    struct resp_scripts *scripts = scripts_of(lua);
    const sdb_status status = scripts->failure != SDB_OK ? scripts->failure : check_time(scripts);

    scripts->steps = 0;
    if (status != SDB_OK) (void)sdb__script_abort(lua, status);
}

static void on_instructions(lua_State *lua, lua_Debug *debug)
{
    (void)debug;
    sdb__script_check_limits(lua);
}

void sdb__script_step(lua_State *lua)
{
    struct resp_scripts *scripts = scripts_of(lua);

    if (++scripts->steps * INSTRUCTIONS_PER_STEP >= (unsigned)scripts->check_interval ||
        scripts->failure != SDB_OK)
        sdb__script_check_limits(lua);
}

/* Checks the time now, and more often from now on. */
static sdb_status note_large_value(struct resp_scripts *scripts, size_t size)
{
    const size_t interval = BYTES_PER_CHECK / size + CHECK_INTERVAL_MIN;

    if (interval < (size_t)scripts->check_interval && scripts->failure == SDB_OK) {
        scripts->check_interval = (int)interval;
        (void)lua_sethook(scripts->lua, on_instructions, LUA_MASKCOUNT, scripts->check_interval);
    }
    return check_time(scripts);
}

static void *allocate_for_lua(void *context, void *memory, size_t old_size, size_t size)
{
    struct resp_scripts *scripts = context;
    const struct resp_service *service = scripts->service;
    sdb_status status = SDB_OK;
    void *resized = NULL;

    if (!size) {
        sdb__mem_free(service->server->allocator, memory);
        scripts->bytes -= old_size;
        return NULL;
    }
    if (size > old_size && size - old_size + scripts->bytes > service->script_memory)
        status = FAIL(SDB_LIMIT, "the script needs more than resp.script_memory (%zu bytes), and "
                      "has changed nothing", service->script_memory);
    else if (size > old_size && size > LARGE_BYTES && scripts->call)
        status = note_large_value(scripts, size);
    if (status != SDB_OK && scripts->is_in_cjson) {
        note_failure(scripts, status);
        status = SDB_OK;
    }
    if (status == SDB_OK) resized = sdb__mem_resize(service->server->allocator, memory, size);
    if (!resized && size <= old_size) resized = memory; /* Lua expects shrinking to succeed */
    if (resized) scripts->bytes += size - old_size;
    else note_failure(scripts, status ? status : FAIL(SDB_NOMEM, "out of memory for a script"));
    return resized;
}

void sdb__resp_free_scripts(struct resp_service *service)
{
    if (service->scripts && service->scripts->lua) lua_close(service->scripts->lua);
    sdb__mem_free(service->server->allocator, service->scripts);
    service->scripts = NULL;
}

sdb_status sdb__script_open(struct resp_service *service)
{
    struct resp_scripts *scripts = service->scripts;

    if (scripts && scripts->flushes == service->script_flushes) return SDB_OK;
    sdb__resp_free_scripts(service);
    scripts = service->scripts = sdb__mem_zalloc(service->server->allocator, 1, sizeof *scripts);
    if (scripts) {
        scripts->service = service;
        scripts->flushes = service->script_flushes;
        scripts->check_interval = INSTRUCTIONS_PER_CHECK;
        scripts->lua = lua_newstate(allocate_for_lua, scripts);
        if (scripts->lua && lua_cpcall(scripts->lua, sdb__script_build_sandbox, NULL) == 0)
            return SDB_OK;
    }
    sdb__resp_free_scripts(service);
    return FAIL(SDB_NOMEM, "out of memory for the Lua interpreter");
}

sdb_status sdb__script_protect(struct resp_call *call, lua_CFunction fn, void *context)
{
    struct resp_service *service = call->service;
    struct resp_scripts *scripts;
    sdb_status status = SDB_OK;
    locale_t locale;

    TRY(sdb__script_open(service));
    scripts = service->scripts;
    scripts->call = call;
    scripts->random = random_next(&service->random);
    scripts->start_ns = sdb__clock_now_ns();
    (void)lua_sethook(scripts->lua, on_instructions, LUA_MASKCOUNT, scripts->check_interval);
    locale = c_locale_enter();
    if (lua_cpcall(scripts->lua, fn, context) != 0)
        status = FAIL(SDB_INVALID, "%s", lua_type(scripts->lua, -1) == LUA_TSTRING
                                             ? lua_tostring(scripts->lua, -1)
                                             : "the script has failed");
    c_locale_leave(locale);
    if (scripts->is_long) atomic_fetch_sub(&service->origin->long_scripts, 1);
    scripts->is_long = false;
    if (scripts->failure != SDB_OK) status = FAIL(scripts->failure, "%s", scripts->message);
    lua_settop(scripts->lua, 0);
    scripts->call = NULL;
    scripts->failure = SDB_OK;
    /* Garbage must not count toward the limit of the next script, nor slow it down. */
    if (scripts->bytes > service->script_memory / 8 ||
        (scripts->bytes > READER_KEPT_BYTES && !(call->txn_flags & SDB_TXN_WRITE)) ||
        scripts->check_interval < INSTRUCTIONS_PER_CHECK / 8)
        sdb__resp_free_scripts(service);
    return status;
}
