/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script_msgpack.c: the library `cmsgpack`, which Debian does not package. Like Redis's, it writes
 * strings as MessagePack's text, and a table that is nested deeper than 16 levels as nil.
 */
#include <math.h>

#include "engine/base/bytes.h"
#include "services/protocols/resp/script/script.h"

enum { PACKED_DEPTH_MAX = 16 };

/* ---- packing ------------------------------------------------------------------------------ */

/* The text is built in service->value, since a luaL_Buffer needs the stack for itself. */
static void put_bytes(lua_State *lua, const void *data, size_t size)
{
    struct resp_service *service = scripts_of(lua)->service;

    if (service->value.size + size > service->script_memory ||
        sdb__buffer_append(service->server->allocator, &service->value, data, size) != SDB_OK)
        (void)luaL_error(lua, "the MessagePack data exceeds resp.script_memory");
}

static void put_tagged(lua_State *lua, unsigned tag, uint64_t number, unsigned size)
{
    uint8_t bytes[9] = {(uint8_t)tag};

    for (unsigned i = 0; i < size; i++) bytes[size - i] = (uint8_t)(number >> 8 * i);
    put_bytes(lua, bytes, 1 + size);
}

static void pack_integer(lua_State *lua, int64_t number)
{
    unsigned order = 0;

    if (number >= -32 && number <= 127) {
        put_tagged(lua, (unsigned)number, 0, 0);
        return;
    }
    while (order < 3 && (number < 0 ? ~number >> ((8 << order) - 1) : number >> (8 << order)))
        order++;
    put_tagged(lua, (number < 0 ? 0xd0 : 0xcc) + order, (uint64_t)number, 1U << order);
}

static void pack_number(lua_State *lua, double number)
{
    const float narrow = fabs(number) <= 0x1.fffffep127 || isinf(number) ? (float)number : 0;

    if (number == trunc(number) && number >= -0x1p63 && number < 0x1p63)
        pack_integer(lua, (int64_t)number);
    else if (narrow == number) put_tagged(lua, 0xca, get_u32(&narrow), 4);
    else put_tagged(lua, 0xcb, get_u64(&number), 8);
}

/* `tag_16` is the type with a length of 16 bits, and the next one has 32. */
static void pack_length(lua_State *lua, size_t length, unsigned short_tag, size_t short_max,
                        unsigned tag_16)
{
    if (length <= short_max) put_tagged(lua, short_tag | (unsigned)length, 0, 0);
    else if (length <= UINT16_MAX) put_tagged(lua, tag_16, length, 2);
    else put_tagged(lua, tag_16 + 1, length, 4);
}

/* Pops the value. */
static void pack_value(lua_State *lua, int depth);

static void pack_table(lua_State *lua, int depth)
{
    size_t count = 0;
    double max_index = 0;

    luaL_checkstack(lua, 4, "table is nested too deeply");
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1), count++) {
        const double index = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;

        max_index = fmax(max_index, index >= 1 && index == trunc(index) ? index : INFINITY);
    }
    if (max_index == (double)count) {
        pack_length(lua, count, 0x90, 15, 0xdc);
        for (size_t i = 1; i <= count; i++) {
            lua_rawgeti(lua, -1, (int)i);
            pack_value(lua, depth + 1);
        }
        return;
    }
    pack_length(lua, count, 0x80, 15, 0xde);
    for (lua_pushnil(lua); lua_next(lua, -2);) {
        lua_pushvalue(lua, -2);
        pack_value(lua, depth + 1);
        pack_value(lua, depth + 1);
    }
}

static void pack_value(lua_State *lua, int depth)
{
    const int type = lua_type(lua, -1);

    sdb__script_step(lua);
    if (type == LUA_TSTRING) {
        const sdb_slice text = script_string(lua, -1);

        if (text.size > 31 && text.size <= UINT8_MAX) put_tagged(lua, 0xd9, text.size, 1);
        else pack_length(lua, text.size, 0xa0, 31, 0xda);
        put_bytes(lua, text.data, text.size);
    } else if (type == LUA_TNUMBER) {
        pack_number(lua, lua_tonumber(lua, -1));
    } else if (type == LUA_TTABLE && depth < PACKED_DEPTH_MAX) {
        pack_table(lua, depth);
    } else {
        put_tagged(lua, type != LUA_TBOOLEAN ? 0xc0 : lua_toboolean(lua, -1) ? 0xc3 : 0xc2, 0, 0);
    }
    lua_pop(lua, 1);
}

static int msgpack_pack(lua_State *lua)
{
    struct buffer *packed = &scripts_of(lua)->service->value;
    const int count = lua_gettop(lua);

    luaL_argcheck(lua, count, 0, "MessagePack pack needs input.");
    packed->size = 0;
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(lua, i);
        pack_value(lua, 0);
    }
    lua_pushlstring(lua, (const char *)packed->data, packed->size);
    return 1;
}

/* ---- unpacking ---------------------------------------------------------------------------- */

static const char *take_bytes(lua_State *lua, sdb_slice *input, uint64_t size)
{
    const char *bytes = input->data;

    if (size > input->size) (void)luaL_error(lua, "Missing bytes in input.");
    *input = (sdb_slice){bytes + size, input->size - size};
    return bytes;
}

static uint64_t take_number(lua_State *lua, sdb_slice *input, unsigned size)
{
    const char *bytes = take_bytes(lua, input, size);
    uint64_t number = 0;

    for (unsigned i = 0; i < size; i++) number = number << 8 | (uint8_t)bytes[i];
    return number;
}

static void unpack_value(lua_State *lua, sdb_slice *input, int depth);

static void unpack_table(lua_State *lua, sdb_slice *input, int depth, uint64_t count, bool is_map)
{
    if (depth > SCRIPT_DEPTH_MAX) (void)luaL_error(lua, "the data is nested too deeply");
    lua_newtable(lua);
    for (uint64_t i = 1; i <= count; i++) {
        if (is_map) unpack_value(lua, input, depth + 1);
        else lua_pushnumber(lua, (double)i);
        unpack_value(lua, input, depth + 1);
        lua_rawset(lua, -3);
    }
}

static void unpack_string(lua_State *lua, sdb_slice *input, uint64_t size)
{
    lua_pushlstring(lua, take_bytes(lua, input, size), size);
}

/* For the tags from 0xca to 0xd3. */
static double unpack_number(lua_State *lua, sdb_slice *input, unsigned tag)
{
    const unsigned size = 1U << (tag & 3), unused = (64 - 8 * size) % 64;
    const uint64_t bits = take_number(lua, input, size);
    double wide;
    float narrow;

    if (tag >= 0xd0) return (double)((int64_t)(bits << unused) >> unused);
    if (tag >= 0xcc) return (double)bits;
    memcpy(&wide, &bits, sizeof wide);
    memcpy(&narrow, &bits, sizeof narrow);
    return size == sizeof wide ? wide : narrow;
}

static void unpack_value(lua_State *lua, sdb_slice *input, int depth)
{
    const unsigned tag = (unsigned)take_number(lua, input, 1);

    sdb__script_step(lua);
    luaL_checkstack(lua, 3, "too many values at once; use unpack_one or unpack_limit");
    if (tag < 0x80 || tag >= 0xe0) lua_pushnumber(lua, tag < 0x80 ? tag : (double)tag - 256);
    else if (tag < 0xa0) unpack_table(lua, input, depth, tag & 15, tag < 0x90);
    else if (tag < 0xc0) unpack_string(lua, input, tag & 31);
    else if (tag == 0xc0) lua_pushnil(lua);
    else if (tag == 0xc2 || tag == 0xc3) lua_pushboolean(lua, tag == 0xc3);
    else if (tag >= 0xc4 && tag <= 0xc6)
        unpack_string(lua, input, take_number(lua, input, 1U << (tag - 0xc4)));
    else if (tag >= 0xca && tag <= 0xd3) lua_pushnumber(lua, unpack_number(lua, input, tag));
    else if (tag >= 0xd9 && tag <= 0xdb)
        unpack_string(lua, input, take_number(lua, input, 1U << (tag - 0xd9)));
    else if (tag >= 0xdc)
        unpack_table(lua, input, depth, take_number(lua, input, 2U << (tag & 1)), tag >= 0xde);
    else (void)luaL_error(lua, "Bad data format in input.");
}

/* With an offset argument, the next offset comes before the values, and is -1 at the end. */
static int unpack_values(lua_State *lua, double limit, int offset_index)
{
    const double offset = offset_index ? luaL_optnumber(lua, offset_index, 0) : 0;
    sdb_slice input = script_string(lua, 1);
    const size_t size = input.size;
    int count = 0;

    if (!(offset >= 0 && offset <= (double)size && limit >= 0))
        return luaL_error(lua,
                          "Invalid request to unpack: the offset or the limit is out of range.");
    (void)take_bytes(lua, &input, (uint64_t)offset);
    lua_settop(lua, 1);
    for (; input.size && count < limit; count++) unpack_value(lua, &input, 0);
    if (!offset_index) return count;
    lua_pushnumber(lua, input.size ? (double)(size - input.size) : -1);
    lua_insert(lua, 2);
    return count + 1;
}

static int msgpack_unpack(lua_State *lua)
{
    return unpack_values(lua, INFINITY, 0);
}

static int msgpack_unpack_one(lua_State *lua)
{
    return unpack_values(lua, 1, 2);
}

static int msgpack_unpack_limit(lua_State *lua)
{
    return unpack_values(lua, luaL_checknumber(lua, 2), 3);
}

const luaL_Reg sdb__script_msgpack[] = {{"pack", msgpack_pack},
                                        {"unpack", msgpack_unpack},
                                        {"unpack_one", msgpack_unpack_one},
                                        {"unpack_limit", msgpack_unpack_limit},
                                        {NULL, NULL}};
