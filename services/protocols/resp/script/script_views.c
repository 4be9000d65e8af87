/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script_views.c: read-only views of the tables that scripts share.
 *
 * A view is a userdata whose __index is the table. Scripts can reach no other full userdata, and no
 * function here returns the table itself.
 */
#include "services/protocols/resp/script/script.h"

static int refuse_assignment(lua_State *lua)
{
    return luaL_error(lua, "Attempt to modify a readonly table");
}

static int make_readonly(lua_State *lua)
{
    (void)lua_newuserdata(lua, 0);
    lua_createtable(lua, 0, 3);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_assignment);
    lua_setfield(lua, -2, "__newindex");
    lua_pushboolean(lua, false);
    lua_setfield(lua, -2, "__metatable");
    (void)lua_setmetatable(lua, -2);
    return 1;
}

/* Replaces a view in the first argument by its table. Returns whether that has the globals. */
static bool unwrap_view(lua_State *lua)
{
    bool is_globals = false;

    if (lua_type(lua, 1) == LUA_TUSERDATA && luaL_getmetafield(lua, 1, "__index")) {
        lua_replace(lua, 1);
        lua_rawgeti(lua, LUA_REGISTRYINDEX, scripts_of(lua)->globals);
        is_globals = lua_rawequal(lua, 1, -1);
        lua_pop(lua, 1);
    }
    luaL_checktype(lua, 1, LUA_TTABLE);
    return is_globals;
}

/* Raw access would miss a library that is loaded at first use. NULL stands for all of them. */
static void load_libraries(lua_State *lua, const char *name)
{
    static const char *const names[] = {"cjson", "bit"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (name && strcmp(name, names[i]) != 0) continue;
        lua_getfield(lua, 1, names[i]);
        lua_pop(lua, 1);
    }
}

static int view_rawget(lua_State *lua)
{
    if (unwrap_view(lua) && lua_type(lua, 2) == LUA_TSTRING)
        load_libraries(lua, lua_tostring(lua, 2));
    luaL_checkany(lua, 2);
    lua_settop(lua, 2);
    lua_rawget(lua, 1);
    return 1;
}

static int view_next(lua_State *lua)
{
    if (unwrap_view(lua)) load_libraries(lua, NULL);
    lua_settop(lua, 2);
    if (lua_next(lua, 1)) return 2;
    lua_pushnil(lua);
    return 1;
}

static int view_pairs(lua_State *lua)
{
    if (lua_type(lua, 1) != LUA_TUSERDATA) luaL_checktype(lua, 1, LUA_TTABLE);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, scripts_of(lua)->globals);
    lua_getfield(lua, -1, "next");
    lua_pushvalue(lua, 1);
    lua_pushnil(lua);
    return 3;
}

static int view_type(lua_State *lua)
{
    luaL_checkany(lua, 1);
    lua_pushstring(lua, lua_type(lua, 1) == LUA_TUSERDATA ? "table" : luaL_typename(lua, 1));
    return 1;
}

const luaL_Reg sdb__script_views[] = {
    {"readonly", make_readonly}, {"refuse", refuse_assignment}, {"rawget", view_rawget},
    {"next", view_next},         {"pairs", view_pairs},         {"type", view_type},
    {NULL, NULL}};
