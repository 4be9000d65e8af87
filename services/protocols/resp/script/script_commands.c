/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script_commands.c: EVAL, EVALSHA and SCRIPT.
 *
 * The text of a script is stored in the database, so that EVALSHA works after a restart and on a
 * new leader. One that only EVAL has sent expires, because some programs generate their scripts.
 */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "services/protocols/resp/resp_store.h"
#include "services/protocols/resp/script/script.h"

enum { CACHED_SCRIPTS_MAX = 1000, BY_SHA = 1 };

#define EVAL_LIFETIME_MS (UINT64_C(30) * 24 * 3600 * 1000)
#define CHUNK_NAME "@user_script"

struct script_job {
    char key[1 + SCRIPT_SHA_SIZE + 1]; /* the tag, and the SHA-1 in lower case */
    sdb_slice text;                    /* `data` is NULL if only the SHA-1 is known */
    const sdb_slice *args;             /* the keys, and then the others */
    size_t key_count, count;
    bool is_readonly;
};

static sdb_slice stored_key(const struct script_job *job)
{
    return (sdb_slice){job->key, 1 + SCRIPT_SHA_SIZE};
}

static struct script_job job_of(sdb_slice argument, bool is_sha)
{
    struct script_job job = {{RESP_TAG_SCRIPT}, .text = is_sha ? (sdb_slice){NULL, 0} : argument};

    if (!is_sha) sdb__script_sha(argument, job.key + 1);
    for (size_t i = 0; is_sha && argument.size == SCRIPT_SHA_SIZE && i < SCRIPT_SHA_SIZE; i++)
        job.key[1 + i] = (char)ascii_to_lower(((const uint8_t *)argument.data)[i]);
    return job;
}

/* Sets out_text->data to NULL for an unknown script. */
static sdb_status find_stored(struct resp_call *call, const struct script_job *job,
                              sdb_slice *out_text)
{
    sdb_status status = SDB_NOTFOUND;
    sdb_keyspace *shared;

    TRY(sdb__resp_open_shared(call, false, &shared));
    if (shared) status = sdb_get(call->txn, shared, stored_key(job), out_text);
    if (status != SDB_OK) *out_text = (sdb_slice){NULL, 0};
    else if (!out_text->size) out_text->data = "";
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status store_script(struct resp_call *call, const struct script_job *job,
                               uint64_t expiry_ms)
{
    sdb_keyspace *shared;
    sdb_slice old;

    TRY(find_stored(call, job, &old));
    if (old.data && expiry_ms) return SDB_OK;
    TRY(sdb__resp_open_shared(call, true, &shared));
    return sdb_put_expiring(call->txn, shared, stored_key(job), job->text, expiry_ms);
}

/* ---- under Lua's protection --------------------------------------------------------------- */

/* Removes a first line such as "#!lua flags=no-writes". Returns whether it has that flag. */
static bool take_shebang(sdb_slice *text)
{
    const char *start = text->data, *end;

    if (text->size < 5 || memcmp(start, "#!lua", 5) != 0) return false;
    end = memchr(start, '\n', text->size);
    if (!end) return false;
    *text = (sdb_slice){end, text->size - (size_t)(end - start)};
    return memmem(start, (size_t)(end - start), "no-writes", 9) != NULL;
}

/* Pushes a table with the function and whether it is read-only. False: it replied an error. */
static bool compile_script(lua_State *lua, sdb_slice text)
{
    struct resp_scripts *scripts = scripts_of(lua);
    const char *problem = "precompiled code is not accepted";

    lua_createtable(lua, 2, 0);
    lua_pushboolean(lua, take_shebang(&text));
    lua_rawseti(lua, -2, 2);
    if (!text.size || *(const char *)text.data != LUA_SIGNATURE[0])
        problem =
            luaL_loadbuffer(lua, text.data, text.size, CHUNK_NAME) ? lua_tostring(lua, -1) : NULL;
    if (problem) {
        (void)sdb__reply_error(scripts->call->reply,
                               "ERR Error compiling script (new function): %s", problem);
        return false;
    }
    lua_rawgeti(lua, LUA_REGISTRYINDEX, scripts->sandbox);
    (void)lua_setfenv(lua, -2);
    lua_rawseti(lua, -2, 1);
    return true;
}

/* The same from the cache, the job or the database. */
static bool push_script(lua_State *lua, const struct script_job *job)
{
    struct resp_scripts *scripts = scripts_of(lua);
    sdb_slice text = job->text;
    sdb_status status;

    if (scripts->cached == CACHED_SCRIPTS_MAX) {
        lua_newtable(lua);
        lua_rawseti(lua, LUA_REGISTRYINDEX, scripts->cache);
        scripts->cached = 0;
    }
    lua_rawgeti(lua, LUA_REGISTRYINDEX, scripts->cache);
    lua_getfield(lua, -1, job->key);
    if (!lua_isnil(lua, -1)) return true;
    lua_pop(lua, 1);
    status = text.data ? SDB_OK : find_stored(scripts->call, job, &text);
    if (status != SDB_OK) (void)sdb__script_abort(lua, status);
    if (!text.data)
        (void)sdb__reply_error(scripts->call->reply,
                               "NOSCRIPT No matching script. Please use EVAL.");
    if (!text.data || !compile_script(lua, text)) return false;
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, job->key);
    scripts->cached++;
    return true;
}

static void set_list(lua_State *lua, const char *name, const sdb_slice *items, size_t count)
{
    lua_createtable(lua, (int)count, 0);
    for (size_t i = 0; i < count; i++) {
        lua_pushlstring(lua, items[i].data, items[i].size);
        lua_rawseti(lua, -2, (int)i + 1);
    }
    lua_setfield(lua, -2, name);
}

/* The error handler. It notes the innermost line of the script itself. */
static int note_error_line(lua_State *lua)
{
    lua_Debug frame;

    for (int level = 1; level < SCRIPT_DEPTH_MAX && lua_getstack(lua, level, &frame); level++) {
        if (!lua_getinfo(lua, "Sl", &frame) || strcmp(frame.source, CHUNK_NAME) != 0) continue;
        scripts_of(lua)->error_line = frame.currentline;
        break;
    }
    return 1;
}

static void reply_script_error(lua_State *lua, const struct script_job *job)
{
    const struct resp_scripts *scripts = scripts_of(lua);
    const bool has_code = lua_istable(lua, -1);

    if (has_code) {
        lua_pushliteral(lua, "err");
        lua_rawget(lua, -2);
    }
    (void)sdb__reply_error(scripts->call->reply, "%s%s script: %s, on " CHUNK_NAME ":%d.",
                           has_code && lua_isstring(lua, -1) ? "" : "ERR ",
                           lua_isstring(lua, -1) ? lua_tostring(lua, -1) : "unknown error",
                           job->key + 1, scripts->error_line);
}

/* As in Redis, the changes before an error of the script stay. */
static int run_script(lua_State *lua)
{
    struct resp_scripts *scripts = scripts_of(lua);
    const struct script_job *job = lua_touserdata(lua, 1);
    sdb_status status = SDB_OK;

    if (!push_script(lua, job)) return 0;
    if (job->text.data && !job->is_readonly)
        status = store_script(scripts->call, job, sdb__clock_unix_ms() + EVAL_LIFETIME_MS);
    if (status != SDB_OK) return sdb__script_abort(lua, status);
    lua_rawgeti(lua, -1, 2);
    scripts->is_readonly = job->is_readonly || lua_toboolean(lua, -1);
    scripts->reads_resp3 = false;
    scripts->error_line = 1;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, scripts->globals);
    if (scripts->has_cjson_settings) {
        lua_pushnil(lua);
        lua_setfield(lua, -2, "cjson");
        scripts->has_cjson_settings = false;
    }
    set_list(lua, "KEYS", job->args, job->key_count);
    set_list(lua, "ARGV", job->args + job->key_count, job->count - job->key_count);
    lua_pushcfunction(lua, note_error_line);
    lua_rawgeti(lua, -4, 1);
    if (lua_pcall(lua, 0, 1, -2) == 0) sdb__script_reply(lua, scripts->call->reply, 0);
    else if (scripts->failure == SDB_OK) reply_script_error(lua, job);
    return 0;
}

static int load_script(lua_State *lua)
{
    struct resp_call *call = scripts_of(lua)->call;
    const struct script_job *job = lua_touserdata(lua, 1);
    sdb_status status;

    if (!compile_script(lua, job->text)) return 0;
    status = store_script(call, job, 0);
    if (status == SDB_OK) status = sdb__reply_text(call->reply, job->key + 1);
    return status == SDB_OK ? 0 : sdb__script_abort(lua, status);
}

/* ---- the commands ------------------------------------------------------------------------- */

static sdb_status eval(struct resp_call *call)
{
    const struct resp_selection selection = resp_selection_of(call);
    const struct resp_command *command = call->command;
    const sdb_slice *args = call->args;
    const size_t count = call->count;
    struct script_job job = job_of(args[1], command->variant);
    sdb_status status;
    int64_t keys;

    TRY(sdb__resp_integer_arg(call, 2, &keys));
    if (keys < 0) return REFUSE(call, "ERR Number of keys can't be negative");
    if ((uint64_t)keys > count - 3)
        return REFUSE(call, "ERR Number of keys can't be greater than number of args");
    job.args = args + 3;
    job.count = count - 3;
    job.key_count = (size_t)keys;
    job.is_readonly = !(command->flags & RESP_WRITE);
    status = sdb__script_protect(call, run_script, &job);
    sdb__resp_restore_selection(call, &selection);
    call->command = command;
    call->args = args;
    call->count = count;
    return status;
}

static sdb_status run_script_load(struct resp_call *call)
{
    struct script_job job = job_of(call->args[2], false);

    return sdb__script_protect(call, load_script, &job);
}

static sdb_status run_script_exists(struct resp_call *call)
{
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, call->count - 2));
    for (size_t i = 2; i < call->count; i++) {
        const struct script_job job = job_of(call->args[i], true);
        sdb_slice text;

        TRY(find_stored(call, &job, &text));
        TRY(sdb__reply_integer(call->reply, text.data != NULL));
    }
    return SDB_OK;
}

static sdb_status run_script_flush(struct resp_call *call)
{
    const sdb_range all = {.prefix = {&(char){RESP_TAG_SCRIPT}, 1}};
    sdb_keyspace *shared;

    if (call->count > 3 ||
        (call->count == 3 && !resp_arg_is(call, 2, "sync") && !resp_arg_is(call, 2, "async")))
        return sdb__reply_error(call->reply, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    TRY(sdb__resp_open_shared(call, false, &shared));
    if (shared) TRY(sdb_del_range(call->txn, shared, &all));
    call->service->script_flushes++;
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_script_kill(struct resp_call *call)
{
    if (!atomic_load(&call->service->long_scripts))
        return sdb__reply_error(call->reply, "NOTBUSY No scripts in execution right now.");
    atomic_fetch_add(&call->service->script_kills, 1);
    return sdb__reply_simple(call->reply, "OK");
}

RESP_COMMAND(eval)

enum { RUNS = RESP_SCRIPT | RESP_KEY_COUNT_AT_2 };

const struct resp_command sdb__resp_script_commands[] = {
    {"eval", run_eval, -3, RUNS | RESP_WRITE, 0, 0, 0, 0},
    {"eval_ro", run_eval, -3, RUNS | RESP_READ, 0, 0, 0, 0},
    {"evalsha", run_eval, -3, RUNS | RESP_WRITE, 0, 0, 0, BY_SHA},
    {"evalsha_ro", run_eval, -3, RUNS | RESP_READ, 0, 0, 0, BY_SHA},
    {"script", sdb__resp_unknown_subcommand, -2, RESP_SUBCOMMANDS, 0, 0, 0, 0},
    {"script|exists", run_script_exists, -3, RESP_READ | RESP_NO_SCRIPT, 0, 0, 0, 0},
    {"script|flush", run_script_flush, -2, RESP_WRITE | RESP_NO_SCRIPT, 0, 0, 0, 0},
    {"script|kill", run_script_kill, 2, RESP_PUBLISH | RESP_SESSION, 0, 0, 0, 0},
    {"script|load", run_script_load, 3, RESP_WRITE | RESP_NO_SCRIPT, 0, 0, 0, 0},
    {0}};
