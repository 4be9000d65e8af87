/* SPDX-License-Identifier: Apache-2.0 */
/* script_modules.c: cjson and bit, which are loaded when a script first names them. */
#include <pthread.h>

#include "engine/base/dynamic_library.h"
#include "services/protocols/resp/script/script.h"

enum { JSON_DEPTH_MAX = 1000, JSON_NUMBER_BYTES = 32, JSON_ESCAPE_BYTES = 6 };
enum { JSON_HOLE_BYTES = sizeof "null," - 1 };
enum { DECODED_VALUE_BYTES = 64 }; /* in Lua, about */

struct lua_module {
    const char *soname, *opener_name, *package;
    lua_CFunction opener;
};

static pthread_mutex_t modules_lock = PTHREAD_MUTEX_INITIALIZER;

static void push_module(lua_State *lua, struct lua_module *module)
{
    const struct library_symbol symbol = {module->opener_name, &module->opener, false};
    struct library_problem problem = {""};
    lua_CFunction opener;

    (void)pthread_mutex_lock(&modules_lock);
    if (!module->opener) sdb__library_load(module->soname, &symbol, 1, &problem);
    opener = module->opener;
    (void)pthread_mutex_unlock(&modules_lock);
    if (!opener) (void)luaL_error(lua, "%s (Debian: install %s)", problem.text, module->package);
    lua_pushcfunction(lua, opener);
    lua_call(lua, 0, 1);
}

static int call_wrapped(lua_State *lua)
{
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
    return lua_gettop(lua);
}

/*
 * cjson frees its buffer before its own errors, but not before Lua's. So a limit takes effect only
 * when it has returned, and the caller bounds its work beforehand.
 */
static int call_cjson(lua_State *lua)
{
    struct resp_scripts *scripts = scripts_of(lua);
    int error;

    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    scripts->is_in_cjson = true;
    error = lua_pcall(lua, lua_gettop(lua) - 1, 1, 0);
    scripts->is_in_cjson = false;
    sdb__script_step(lua);
    if (!error) return 1;
    return luaL_error(lua, "%s", lua_isstring(lua, -1) ? lua_tostring(lua, -1) : "invalid JSON");
}

static int decode_json(lua_State *lua)
{
    const sdb_slice json = script_string(lua, 1);
    const char *text = json.data;
    uint64_t size = json.size;
    bool is_quoted = false;

    for (size_t i = 0; i < json.size; i++) {
        if (text[i] == '"') is_quoted = !is_quoted;
        else if (is_quoted) i += text[i] == '\\';
        else if (text[i] == ',' || text[i] == '[' || text[i] == '{') size += DECODED_VALUE_BYTES;
    }
    if (size > scripts_of(lua)->service->script_memory)
        return luaL_error(lua, "the decoded JSON may exceed resp.script_memory");
    return call_cjson(lua);
}

static void take_room(lua_State *lua, double size, size_t *room)
{
    if (size > (double)*room) (void)luaL_error(lua, "the JSON text may exceed resp.script_memory");
    if (size > 0) *room -= (size_t)size;
}

/* cjson fills the holes of an array with null, up to a length that its settings give. */
static void reserve_holes(lua_State *lua, double items, double length, size_t *room)
{
    double longest, safe;

    if (length <= items) return;
    lua_getfield(lua, lua_upvalueindex(2), "encode_sparse_array");
    lua_call(lua, 0, 3); /* convert, ratio, safe */
    longest = items * lua_tonumber(lua, -2);
    safe = lua_tonumber(lua, -1);
    if (longest > 0 && length > longest && length > safe) length = longest > safe ? longest : safe;
    lua_pop(lua, 3);
    /* An array does not use the room that was reserved for its keys. */
    take_room(lua, (length - items) * JSON_HOLE_BYTES - items * JSON_NUMBER_BYTES, room);
}

/* Pops a value, and takes an upper bound of its JSON text from *room. */
static void reserve_json(lua_State *lua, int depth, size_t *room)
{
    size_t size = JSON_NUMBER_BYTES;

    sdb__script_step(lua);
    if (lua_type(lua, -1) == LUA_TSTRING) size += JSON_ESCAPE_BYTES * lua_objlen(lua, -1);
    take_room(lua, (double)size, room);
    if (lua_istable(lua, -1)) {
        double items = 0, length = 0;

        if (depth > JSON_DEPTH_MAX) (void)luaL_error(lua, "Cannot serialise, excessive nesting");
        luaL_checkstack(lua, 4, "excessive nesting");
        for (lua_pushnil(lua); lua_next(lua, -2);) {
            reserve_json(lua, depth + 1, room);
            if (lua_type(lua, -1) == LUA_TNUMBER && lua_tonumber(lua, -1) > length)
                length = lua_tonumber(lua, -1);
            items++;
            lua_pushvalue(lua, -1);
            reserve_json(lua, depth + 1, room);
        }
        reserve_holes(lua, items, length, room);
    }
    lua_pop(lua, 1);
}

/* cjson builds its text outside Lua's memory, and a small table can use one part many times. */
static int encode_json(lua_State *lua)
{
    size_t room = scripts_of(lua)->service->script_memory;

    luaL_checkany(lua, 1);
    lua_pushvalue(lua, 1);
    reserve_json(lua, 1, &room);
    return call_cjson(lua);
}

static int configure_json(lua_State *lua)
{
    scripts_of(lua)->has_cjson_settings = true;
    return call_wrapped(lua);
}

/* cjson recurses on the thread's stack. */
static int configure_depth(lua_State *lua)
{
    const double depth = luaL_optnumber(lua, 1, 1);

    if (depth >= 1 && depth <= JSON_DEPTH_MAX) return configure_json(lua);
    return luaL_error(lua, "the depth of JSON must be between 1 and %d", JSON_DEPTH_MAX);
}

/* A buffer that is kept would not count toward resp.script_memory. */
static void release_json_buffer(lua_State *lua, int instance)
{
    lua_getfield(lua, instance, "encode_keep_buffer");
    lua_pushboolean(lua, false);
    lua_call(lua, 1, 0);
}

static int configure_buffer(lua_State *lua)
{
    const int results = configure_json(lua);

    release_json_buffer(lua, lua_upvalueindex(2));
    return results;
}

/* Each call creates an instance. A wrapper's upvalues are cjson's function and that instance. */
int sdb__script_load_cjson(lua_State *lua)
{
    static struct lua_module module = {"liblua5.1-cjson.so.0", "luaopen_cjson", "lua-cjson", NULL};
    static const luaL_Reg wrappers[] = {{"encode", encode_json},
                                        {"decode", decode_json},
                                        {"new", sdb__script_load_cjson},
                                        {"encode_sparse_array", configure_json},
                                        {"encode_number_precision", configure_json},
                                        {"encode_invalid_numbers", configure_json},
                                        {"decode_invalid_numbers", configure_json},
                                        {"encode_max_depth", configure_depth},
                                        {"decode_max_depth", configure_depth},
                                        {"encode_keep_buffer", configure_buffer}};
    static const char *const constants[] = {"null", "_NAME", "_VERSION"};

    lua_settop(lua, 0);
    push_module(lua, &module);
    release_json_buffer(lua, 1);
    lua_newtable(lua);
    for (size_t i = 0; i < sizeof wrappers / sizeof *wrappers; i++) {
        lua_getfield(lua, 1, wrappers[i].name);
        lua_pushvalue(lua, 1);
        lua_pushcclosure(lua, wrappers[i].func, 2);
        lua_setfield(lua, 2, wrappers[i].name);
    }
    for (size_t i = 0; i < sizeof constants / sizeof *constants; i++) {
        lua_getfield(lua, 1, constants[i]);
        lua_setfield(lua, 2, constants[i]);
    }
    return 1;
}

/* The library overruns a buffer for the lowest 32-bit width. */
static int format_hex(lua_State *lua)
{
    const double width = luaL_optnumber(lua, 2, 8);

    lua_settop(lua, 1);
    lua_pushnumber(lua, width >= -8 && width <= 8 ? width : width < 0 ? -8 : 8);
    return call_wrapped(lua);
}

int sdb__script_load_bit(lua_State *lua)
{
    static struct lua_module module = {"liblua5.1-bitop.so.0", "luaopen_bit", "lua-bitop", NULL};

    push_module(lua, &module);
    lua_getfield(lua, -1, "tohex");
    lua_pushcclosure(lua, format_hex, 1);
    lua_setfield(lua, -2, "tohex");
    return 1;
}
