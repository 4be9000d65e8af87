/* SPDX-License-Identifier: Apache-2.0 */
/* script_struct.c: the library `struct`, which Debian does not package, with Redis's formats. */
#include <math.h>

#include "engine/base/ascii.h"
#include "services/protocols/resp/script/script.h"

enum { INTEGER_BYTES_MAX = 8, NATIVE_ALIGNMENT = 8 };

struct struct_format {
    lua_State *lua;
    const char *next;
    bool is_big_endian;
    size_t alignment;
    /* The current field. */
    char letter;
    size_t size, padding;
};

static size_t take_size(struct struct_format *format, size_t usual)
{
    size_t size = 0;

    if (!ascii_is_digit(*format->next)) return usual;
    while (ascii_is_digit(*format->next)) {
        size = size * 10 + (size_t)(*format->next++ - '0');
        if (size > INT32_MAX) (void)luaL_error(format->lua, "integral size overflow");
    }
    return size;
}

/* Returns false if the letter is a setting, and no field. */
static bool read_letter(struct struct_format *format)
{
    switch (format->letter = *format->next++) {
    case 'b': case 'B': case 'x': format->size = 1; return true;
    case 'h': case 'H': format->size = 2; return true;
    case 'f': format->size = 4; return true;
    case 'l': case 'L': case 'T': case 'd': format->size = 8; return true;
    case 's': format->size = 0; return true;
    case 'c': format->size = take_size(format, 1); return true;
    case 'i': case 'I':
        format->size = take_size(format, 4);
        if (!format->size || format->size > INTEGER_BYTES_MAX)
            (void)luaL_error(format->lua, "an integer must have 1 to %d bytes", INTEGER_BYTES_MAX);
        return true;
    case '<': case '>': format->is_big_endian = format->letter == '>'; return false;
    case '!':
        format->alignment = take_size(format, NATIVE_ALIGNMENT);
        if (!format->alignment || format->alignment & (format->alignment - 1))
            (void)luaL_error(format->lua, "the alignment is not a power of 2");
        return false;
    case ' ': return false;
    default: return luaL_error(format->lua, "invalid format option '%c'", format->letter);
    }
}

/* Moves to the next field, which would begin at `offset` without padding. */
static bool next_field(struct struct_format *format, size_t offset)
{
    size_t unit;

    do {
        sdb__script_step(format->lua);
        if (!*format->next) return false;
    } while (!read_letter(format));
    unit = format->size < format->alignment ? format->size : format->alignment;
    format->padding =
        unit && format->letter != 'c' ? (unit - (offset & (unit - 1))) & (unit - 1) : 0;
    return true;
}

static struct struct_format format_of(lua_State *lua)
{
    return (struct struct_format){lua, luaL_checkstring(lua, 1), .alignment = 1};
}

static unsigned byte_shift(const struct struct_format *format, size_t index)
{
    return 8 * (unsigned)(format->is_big_endian ? format->size - 1 - index : index);
}

static uint64_t number_bits(char letter, double number)
{
    const float narrow = (float)number;
    uint64_t bits = 0;

    if (letter == 'd') memcpy(&bits, &number, sizeof number);
    else if (letter == 'f') memcpy(&bits, &narrow, sizeof narrow);
    else if (number >= 0 && number < 0x1p64) bits = (uint64_t)number;
    else if (number < 0 && number >= -0x1p63) bits = (uint64_t)(int64_t)number;
    return bits;
}

static int struct_pack(lua_State *lua)
{
    static const char zeros[INTEGER_BYTES_MAX + 1] = "";
    struct struct_format format = format_of(lua);
    luaL_Buffer out;
    int argument = 2;

    lua_pushnil(lua); /* a missing argument must not be taken from the buffer */
    luaL_buffinit(lua, &out);
    for (size_t offset = 0; next_field(&format, offset); offset += format.padding + format.size) {
        luaL_addlstring(&out, zeros, format.padding + (format.letter == 'x'));
        if (format.letter == 'c' || format.letter == 's') {
            const sdb_slice text = script_string(lua, argument++);

            if (!format.size) format.size = text.size + (format.letter == 's');
            else luaL_argcheck(lua, text.size >= format.size, argument, "string too short");
            luaL_addlstring(&out, text.data, format.size);
        } else if (format.letter != 'x') {
            const uint64_t bits = number_bits(format.letter, luaL_checknumber(lua, argument++));
            char bytes[INTEGER_BYTES_MAX];

            for (size_t i = 0; i < format.size; i++)
                bytes[i] = (char)(bits >> byte_shift(&format, i));
            luaL_addlstring(&out, bytes, format.size);
        }
    }
    luaL_pushresult(&out);
    return 1;
}

static double read_number(const struct struct_format *format, const char *bytes)
{
    const unsigned unused = 64 - 8 * (unsigned)format->size;
    uint64_t bits = 0;
    double wide;
    float narrow;

    for (size_t i = 0; i < format->size; i++)
        bits |= (uint64_t)(uint8_t)bytes[i] << byte_shift(format, i);
    memcpy(&wide, &bits, sizeof wide);
    memcpy(&narrow, &bits, sizeof narrow);
    if (format->letter == 'd' || format->letter == 'f')
        return format->letter == 'd' ? wide : narrow;
    return format->letter >= 'a' ? (double)((int64_t)(bits << unused) >> unused) : (double)bits;
}

/* "c0" takes its size from the value before it, which it replaces. */
static size_t take_previous_size(lua_State *lua, int base)
{
    const double size = lua_gettop(lua) > base ? lua_tonumber(lua, -1) : -1;

    if (!lua_isnumber(lua, -1) || !(size >= 0 && size <= INT32_MAX))
        return (size_t)luaL_error(lua, "format 'c0' needs a previous size");
    lua_pop(lua, 1);
    return (size_t)size;
}

static int struct_unpack(lua_State *lua)
{
    struct struct_format format = format_of(lua);
    const sdb_slice data = script_string(lua, 2);
    const double position = luaL_optnumber(lua, 3, 1);
    const int base = lua_gettop(lua);
    size_t offset;

    luaL_argcheck(lua, position >= 1, 3, "offset must be 1 or greater");
    offset = (size_t)fmin(position - 1, (double)data.size + 1);
    for (; next_field(&format, offset); offset += format.size) {
        const char *at;

        offset += format.padding;
        luaL_argcheck(lua, offset <= data.size, 2, "data string too short");
        at = (const char *)data.data + offset;
        if (format.letter == 's') format.size = strlen(at) + 1;
        else if (!format.size) format.size = take_previous_size(lua, base);
        luaL_argcheck(lua, format.size <= data.size - offset, 2, "data string too short");
        luaL_checkstack(lua, 2, "too many results");
        if (format.letter == 'c' || format.letter == 's')
            lua_pushlstring(lua, at, format.size - (format.letter == 's'));
        else if (format.letter != 'x') lua_pushnumber(lua, read_number(&format, at));
    }
    lua_pushnumber(lua, (double)offset + 1);
    return lua_gettop(lua) - base;
}

static int struct_size(lua_State *lua)
{
    struct struct_format format = format_of(lua);
    size_t offset = 0;

    for (; next_field(&format, offset); offset += format.padding + format.size)
        luaL_argcheck(lua, format.size, 1, "options 's' and 'c0' have no fixed size");
    lua_pushnumber(lua, (double)offset);
    return 1;
}

const luaL_Reg sdb__script_struct[] = {
    {"pack", struct_pack}, {"unpack", struct_unpack}, {"size", struct_size}, {NULL, NULL}};
