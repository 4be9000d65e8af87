/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script_sandbox.c: the globals of a script.
 *
 * Only listed functions are visible, and each table is hidden behind a read-only userdata. Lua
 * checks the time limit only between instructions, so the library functions whose own work has no
 * bound are replaced: those for patterns in C, and the others by the prelude.
 */
#include <lualib.h>
#include <math.h>

#include "engine/base/clock.h"
#include "services/protocols/resp/script/script.h"

static const char prelude[] =
    "local native, views, redis, cmsgpack, struct = ...\n"
    "local readonly = views.readonly\n"
    "local function index(n)\n"
    "  n = tonumber(n)\n"
    "  if not (n and n > -2^30 and n < 2^30) then error('index out of range', 3) end\n"
    "  return n - n % 1\n"
    "end\n"
    "local sort, insert, remove, rep, list = table.sort, table.insert, table.remove, string.rep,\n"
    "  unpack\n"
    "local function less(a, b) return a < b end\n"
    "function table.sort(t, order) return sort(t, order or less) end\n"
    "function table.insert(t, at, ...)\n"
    "  if select('#', ...) == 0 then return insert(t, at) end\n"
    "  at = index(at)\n"
    "  for i = #t, at, -1 do rawset(t, i + 1, rawget(t, i)) end\n"
    "  rawset(t, at, (...))\n"
    "end\n"
    "function table.remove(t, at)\n"
    "  if at == nil then return remove(t) end\n"
    "  local n, at = #t, index(at)\n"
    "  if at < 1 or at > n then return end\n"
    "  local value = rawget(t, at)\n"
    "  for i = at, n - 1 do rawset(t, i, rawget(t, i + 1)) end\n"
    "  rawset(t, n, nil)\n"
    "  return value\n"
    "end\n"
    "function string.rep(s, n) return s == '' and s or rep(s, n) end\n"
    "string.dump, string.gfind = nil, string.gmatch\n"
    "function table.foreach(t, f)\n"
    "  for k, v in views.pairs(t) do local r = f(k, v) if r ~= nil then return r end end\n"
    "end\n"
    "function table.foreachi(t, f)\n"
    "  for i = 1, #t do local r = f(i, rawget(t, i)) if r ~= nil then return r end end\n"
    "end\n"
    "math.random, math.randomseed = native.random, native.randomseed\n"
    "getmetatable('').__metatable = false\n"
    "redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING = 0, 1, 2, 3\n"
    "redis.REDIS_VERSION, redis.REDIS_VERSION_NUM = '" RESP_REDIS_VERSION "', 0x70000\n"
    "redis.REPL_NONE, redis.REPL_AOF, redis.REPL_REPLICA, redis.REPL_ALL = 0, 1, 2, 3\n"
    "redis.REPL_SLAVE = redis.REPL_REPLICA\n"
    "local function handle(handler, ok, ...)\n"
    "  if ok then return ok, ... end\n"
    "  return ok, handler((...))\n"
    "end\n"
    "local function as_text(e) return type(e) == 'table' and rawget(e, 'err') or e end\n"
    "local globals = {\n"
    "  redis = readonly(redis), cmsgpack = readonly(cmsgpack), struct = readonly(struct),\n"
    "  string = readonly(string), table = readonly(table), math = readonly(math),\n"
    "  next = views.next, pairs = views.pairs, rawget = views.rawget, type = views.type,\n"
    "  unpack = function(t, i, j)\n"
    "    if not (i or j) then return list(t) end -- arguments take room from the results\n"
    "    return list(t, index(i or 1), index(j or #t))\n"
    "  end,\n"
    "  pcall = function(...) return handle(as_text, pcall(...)) end,\n"
    "  xpcall = function(f, handler) return handle(handler, pcall(f)) end,\n"
    "  collectgarbage = function(option) return option == 'count' and gcinfo() or 0 end}\n"
    "for _, name in ipairs{'assert', 'error', 'getmetatable', 'ipairs', 'gcinfo',\n"
    "  'rawequal', 'rawset', 'select', 'setmetatable', 'tonumber', 'tostring',\n"
    "  '_VERSION'} do globals[name] = _G[name] end\n"
    "globals._G, globals.server = readonly(globals), globals.redis\n"
    "setmetatable(globals, {__index = function(_, name)\n"
    "  if name ~= 'cjson' and name ~= 'bit' then\n"
    "    error(\"Script attempted to access nonexistent global variable '\" .. tostring(name) ..\n"
    "      \"'\", 2)\n"
    "  end\n"
    "  local library = readonly(native[name]())\n"
    "  rawset(globals, name, library)\n"
    "  return library\n"
    "end})\n"
    "return globals, setmetatable({}, {__index = globals, __newindex = views.refuse})\n";

/* Lua's own would use the process's rand(). */
static int draw_random(lua_State *lua)
{
    const double fraction = (double)(random_next(&scripts_of(lua)->random) >> 11) * 0x1p-53;
    const int count = lua_gettop(lua);
    const double low = count == 2 ? floor(luaL_checknumber(lua, 1)) : 1;
    const double high = count ? floor(luaL_checknumber(lua, count)) : 1;

    luaL_argcheck(lua, low <= high, count, "interval is empty");
    lua_pushnumber(lua, count ? low + floor(fraction * (high - low + 1)) : fraction);
    return 1;
}

static int seed_random(lua_State *lua)
{
    const double seed = luaL_checknumber(lua, 1);

    memcpy(&scripts_of(lua)->random, &seed, sizeof seed);
    return 0;
}

int sdb__script_build_sandbox(lua_State *lua)
{
    static const luaL_Reg native[] = {
        {"random", draw_random},           {"randomseed", seed_random},
        {"cjson", sdb__script_load_cjson}, {"bit", sdb__script_load_bit},
        {NULL, NULL}};
    static const luaL_Reg *const libraries[] = {native, sdb__script_views, sdb__script_redis,
                                                sdb__script_msgpack, sdb__script_struct};
    static const lua_CFunction openers[] = {luaopen_base, luaopen_table, luaopen_string,
                                            luaopen_math};
    const int library_count = sizeof libraries / sizeof(const luaL_Reg *);
    struct resp_scripts *scripts = scripts_of(lua);

    for (size_t i = 0; i < sizeof openers / sizeof *openers; i++) {
        lua_pushcfunction(lua, openers[i]);
        lua_call(lua, 0, 0);
    }
    luaL_register(lua, LUA_STRLIBNAME, sdb__script_patterns);
    if (luaL_loadbuffer(lua, prelude, sizeof prelude - 1, "=library") != 0) return lua_error(lua);
    for (int i = 0; i < library_count; i++) {
        lua_newtable(lua);
        luaL_register(lua, NULL, libraries[i]);
    }
    lua_call(lua, library_count, 2);
    scripts->sandbox = luaL_ref(lua, LUA_REGISTRYINDEX);
    scripts->globals = luaL_ref(lua, LUA_REGISTRYINDEX);
    lua_newtable(lua);
    scripts->cache = luaL_ref(lua, LUA_REGISTRYINDEX);
    return 0;
}
