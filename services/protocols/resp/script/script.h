/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script.h: the Lua interpreter of a context.
 *
 * Its scripts share one Lua state, but cannot change anything in it that outlasts them. A limit or
 * a storage error aborts a script in a way that it cannot catch. Lua raises errors with longjmp, so
 * every call that may allocate is made under lua_cpcall, and holds no other resource.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_SCRIPT_SCRIPT_H
#define SDB_SERVICES_PROTOCOLS_RESP_SCRIPT_SCRIPT_H

#include <lauxlib.h>
#include <lua.h>

#include "services/protocols/resp/resp_command.h"

enum { SCRIPT_SHA_SIZE = 40, SCRIPT_DEPTH_MAX = 128 };

struct resp_scripts {
    struct resp_service *service;
    lua_State *lua;
    size_t bytes;         /* that Lua has allocated */
    int globals, sandbox; /* references: the table of the globals, and its read-only view */
    int cache;            /* a reference to the compiled scripts, by their SHA-1 */
    unsigned cached;
    uint64_t flushes;   /* the context's script_flushes when the state was created */
    int check_interval; /* of the time, in instructions; less if the state has had large values */

    /* Of the running script. */
    struct resp_call *call;
    uint64_t start_ns, random, kills;
    bool is_long; /* SCRIPT KILL applies to it */
    unsigned steps;
    bool is_readonly, reads_resp3;
    bool is_in_cjson; /* which leaks its buffer if an allocation fails */
    bool has_cjson_settings; /* the next script needs a new instance of cjson */
    int error_line;
    sdb_status failure; /* that has aborted it */
    char message[256];
};

static inline struct resp_scripts *scripts_of(lua_State *lua)
{
    void *scripts;

    (void)lua_getallocf(lua, &scripts);
    return scripts;
}

static inline sdb_slice script_string(lua_State *lua, int index)
{
    sdb_slice text = {NULL, 0};

    text.data = luaL_checklstring(lua, index, &text.size);
    return text;
}

/* ---- script_state.c ----------------------------------------------------------------------- */

/* Creates service->scripts, unless it exists. */
sdb_status sdb__script_open(struct resp_service *service);
/* Runs `fn` on the state, within the limits. Its argument is `context`, as a light userdata. */
sdb_status sdb__script_protect(struct resp_call *call, lua_CFunction fn, void *context);
/* Aborts the script with the current sdb_errmsg(). It does not return. */
int sdb__script_abort(lua_State *lua, sdb_status status);
/* Aborts the script if it has passed a limit. Loops in C call it for each step. */
void sdb__script_step(lua_State *lua);
/* The same, but it always reads the clock. */
void sdb__script_check_limits(lua_State *lua);

/* ---- script_sandbox.c --------------------------------------------------------------------- */

/* Builds the globals. */
int sdb__script_build_sandbox(lua_State *lua);

/* ---- script_views.c ----------------------------------------------------------------------- */

/* `readonly`, `refuse`, and versions of next, pairs, rawget and type that accept a view. */
extern const luaL_Reg sdb__script_views[];

/* ---- script_redis.c ----------------------------------------------------------------------- */

/* Writes the value on top of the stack as a reply, and pops it. */
void sdb__script_reply(lua_State *lua, struct resp_reply *reply, int depth);
void sdb__script_sha(sdb_slice text, char out_sha[SCRIPT_SHA_SIZE + 1]);

/* ---- libraries ---------------------------------------------------------------------------- */

extern const luaL_Reg sdb__script_redis[], sdb__script_patterns[], sdb__script_msgpack[],
    sdb__script_struct[];

/* Pushes the library of Debian's lua-cjson or lua-bitop, or raises an error. */
int sdb__script_load_cjson(lua_State *lua);
int sdb__script_load_bit(lua_State *lua);

#endif
