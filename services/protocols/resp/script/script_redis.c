/* SPDX-License-Identifier: Apache-2.0 */
/* script_redis.c: the library `redis`, and the conversions between replies and Lua values. */
#include <stdio.h>

#include "engine/base/md.h"
#include "services/core/log.h"
#include "services/protocols/resp/resp_value.h"
#include "services/protocols/resp/script/script.h"

enum { STACK_ARGS = 32, LOG_WARNING_LEVEL = 3, LOGGED_BYTES_MAX = 1024 };

/* Replaces the value on top of the stack by a table that has it under a name. */
static void wrap_in_table(lua_State *lua, const char *name)
{
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
}

/* ---- from a reply to Lua ------------------------------------------------------------------ */

static void push_reply(lua_State *lua, sdb_slice *input);

static void push_aggregate(lua_State *lua, sdb_slice *input, const struct resp_value *value)
{
    luaL_checkstack(lua, 4, "reply is nested too deeply");
    lua_createtable(lua, value->kind == '*' ? (int)value->children : 0, 0);
    for (size_t i = 1; i <= value->children; i += value->kind == '%' ? 2 : 1) {
        push_reply(lua, input);
        if (value->kind == '%') push_reply(lua, input);
        else if (value->kind == '~') lua_pushboolean(lua, true);
        if (value->kind == '*') lua_rawseti(lua, -2, (int)i);
        else lua_rawset(lua, -3);
    }
    if (value->kind != '*') wrap_in_table(lua, value->kind == '%' ? "map" : "set");
}

static void push_reply(lua_State *lua, sdb_slice *input)
{
    struct resp_value value;
    const sdb_status status = sdb__resp_take_value(input, &value);
    double number;

    if (status != SDB_OK) (void)sdb__script_abort(lua, FAIL(SDB_INVALID, "a reply is malformed"));
    sdb__script_step(lua);
    switch (value.kind) {
    case ':': lua_pushnumber(lua, (double)value.integer); break;
    case '*': case '%': case '~': push_aggregate(lua, input, &value); break;
    case '_':
        if (scripts_of(lua)->reads_resp3) lua_pushnil(lua);
        else lua_pushboolean(lua, false);
        break;
    case ',':
        (void)sdb__resp_parse_double(value.text, &number);
        lua_pushnumber(lua, number);
        wrap_in_table(lua, "double");
        break;
    default:
        lua_pushlstring(lua, value.text.data, value.text.size);
        if (value.kind != '$') wrap_in_table(lua, value.kind == '-' ? "err" : "ok");
    }
}

/* ---- from Lua to a reply ------------------------------------------------------------------ */

/* Pushes a field of the table on top of the stack if it has this type. */
static bool push_field(lua_State *lua, const char *name, int type)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type) return true;
    lua_pop(lua, 1);
    return false;
}

static void reply_pairs(lua_State *lua, struct resp_reply *reply, int depth,
                        enum resp_aggregate type)
{
    size_t count = 0;

    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) count++;
    (void)sdb__reply_begin(reply, type, count);
    for (lua_pushnil(lua); lua_next(lua, -2);) {
        lua_pushvalue(lua, -2);
        sdb__script_reply(lua, reply, depth + 1);
        if (type == RESP_MAP) sdb__script_reply(lua, reply, depth + 1);
        else lua_pop(lua, 1);
    }
}

/* A big number is framed like a double, with another type byte. */
static void reply_big_number(struct resp_reply *reply, sdb_slice digits)
{
    const size_t start = reply->bytes.size;
    uint8_t *end;

    if (sdb__reply_real(reply, digits) != SDB_OK) return;
    if (reply->is_resp3) reply->bytes.data[start] = '(';
    end = reply->bytes.data + reply->bytes.size - strlen("\r\n");
    for (uint8_t *at = end - digits.size; at < end; at++)
        if (*at == '\r' || *at == '\n') *at = ' ';
}

/* The script's format replaces "txt", and is cut or padded to that size. */
static void reply_verbatim(lua_State *lua, struct resp_reply *reply)
{
    char format[sizeof "txt"];
    sdb_slice text;

    if (!push_field(lua, "format", LUA_TSTRING))
        (void)luaL_error(lua, "a verbatim_string needs the field 'format'");
    (void)snprintf(format, sizeof format, "%-3.3s", lua_tostring(lua, -1));
    lua_pop(lua, 1);
    if (!push_field(lua, "string", LUA_TSTRING))
        (void)luaL_error(lua, "a verbatim_string needs the field 'string'");
    text = script_string(lua, -1);
    if (sdb__reply_verbatim(reply, text) == SDB_OK && reply->is_resp3)
        memcpy(reply->bytes.data + reply->bytes.size - text.size - strlen("txt:\r\n"), format,
               sizeof format - 1);
    lua_pop(lua, 1);
}

/* An array ends at its first nil. Leaves one more value on the stack. */
static void reply_table(lua_State *lua, struct resp_reply *reply, int depth)
{
    int count = 0;

    if (depth > SCRIPT_DEPTH_MAX) (void)luaL_error(lua, "the script's reply is nested too deeply");
    luaL_checkstack(lua, 6, "reply is nested too deeply");
    if (push_field(lua, "err", LUA_TSTRING)) {
        (void)sdb__reply_error(reply, "%s",
                               lua_tostring(lua, -1) + (*lua_tostring(lua, -1) == '-'));
    } else if (push_field(lua, "ok", LUA_TSTRING)) {
        (void)sdb__reply_status(reply, script_string(lua, -1));
    } else if (push_field(lua, "double", LUA_TNUMBER)) {
        (void)sdb__reply_double(reply, lua_tonumber(lua, -1));
    } else if (push_field(lua, "big_number", LUA_TSTRING)) {
        reply_big_number(reply, script_string(lua, -1));
    } else if (push_field(lua, "verbatim_string", LUA_TTABLE)) {
        reply_verbatim(lua, reply);
    } else if (push_field(lua, "map", LUA_TTABLE)) {
        reply_pairs(lua, reply, depth, RESP_MAP);
    } else if (push_field(lua, "set", LUA_TTABLE)) {
        reply_pairs(lua, reply, depth, RESP_SET);
    } else {
        for (lua_rawgeti(lua, -1, 1); !lua_isnil(lua, -1); lua_rawgeti(lua, -1, ++count + 1))
            lua_pop(lua, 1);
        (void)sdb__reply_begin(reply, RESP_ARRAY, (size_t)count);
        for (int i = 1; i <= count; i++) {
            lua_rawgeti(lua, -2, i);
            sdb__script_reply(lua, reply, depth + 1);
        }
    }
}

void sdb__script_reply(lua_State *lua, struct resp_reply *reply, int depth)
{
    const int type = lua_type(lua, -1), top = lua_gettop(lua);
    const double number = type == LUA_TNUMBER ? lua_tonumber(lua, -1) : 0;

    sdb__script_step(lua);
    if (type == LUA_TSTRING) (void)sdb__reply_bulk(reply, script_string(lua, -1));
    else if (type == LUA_TTABLE) reply_table(lua, reply, depth);
    else if (type == LUA_TNUMBER)
        (void)sdb__reply_integer(reply, number > -0x1p63 && number < 0x1p63 ? (int64_t)number
                                                                            : INT64_MIN);
    else if (type == LUA_TBOOLEAN && scripts_of(lua)->reads_resp3)
        (void)sdb__reply_boolean(reply, lua_toboolean(lua, -1));
    else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1)) (void)sdb__reply_integer(reply, 1);
    else (void)sdb__reply_null(reply);
    if (reply->status != SDB_OK) (void)sdb__script_abort(lua, reply->status);
    lua_settop(lua, top - 1);
}

/* ---- commands ----------------------------------------------------------------------------- */

/* Returns false if an argument is neither a string nor a number. */
static bool collect_arguments(lua_State *lua, sdb_slice *args, int count)
{
    for (int i = 0; i < count; i++) {
        if (lua_type(lua, i + 1) == LUA_TNUMBER) {
            char text[RESP_DOUBLE_MAX];

            lua_pushlstring(lua, text, sdb__resp_format_double(lua_tonumber(lua, i + 1), text));
            lua_replace(lua, i + 1);
        }
        if (lua_type(lua, i + 1) != LUA_TSTRING) return false;
        args[i] = script_string(lua, i + 1);
    }
    return true;
}

static sdb_status admit_in_script(struct resp_call *call, bool is_readonly)
{
    const struct resp_command *command = call->command;
    sdb_status status;

    if (!command) return REFUSE(call, "ERR Unknown Redis command called from script");
    if (!resp_arity_fits(command, call->count))
        return REFUSE(call, "ERR Wrong number of args calling Redis command from script");
    if (command->flags & (RESP_SESSION | RESP_NO_SCRIPT | RESP_INSPECTS | RESP_SCRIPT))
        return REFUSE(call, "ERR This Redis command is not allowed from script");
    if (is_readonly && command->flags & (RESP_WRITE | RESP_PUBLISH))
        return REFUSE(call, "ERR Write commands are not allowed from read-only scripts.");
    status = sdb__resp_check_scope(call);
    if (status != SDB_DENIED && status != SDB_INVALID) return status;
    return REFUSE(call, "%s %s", status == SDB_DENIED ? "NOPERM" : "ERR", sdb_errmsg());
}

/* The command replies behind what the connection's reply already holds, and that is taken back. */
static int call_command(lua_State *lua, bool raises)
{
    struct resp_scripts *scripts = scripts_of(lua);
    struct resp_call *call = scripts->call;
    const int count = lua_gettop(lua);
    sdb_slice few[STACK_ARGS], text;
    sdb_slice *args =
        count <= STACK_ARGS ? few : lua_newuserdata(lua, (size_t)count * sizeof *args);
    const bool is_valid = collect_arguments(lua, args, count), was_resp3 = call->reply->is_resp3;
    const size_t start = call->reply->bytes.size;
    sdb_status status;

    sdb__script_check_limits(lua);
    call->args = args;
    call->count = (size_t)count;
    call->command = count && is_valid ? sdb__resp_resolve(args, call->count) : NULL;
    call->reply->is_resp3 = scripts->reads_resp3;
    if (!count)
        status = REFUSE(call, "ERR Please specify at least one argument for this redis lib call");
    else if (!is_valid)
        status = REFUSE(call, "ERR Lua redis lib command arguments must be strings or integers");
    else status = admit_in_script(call, scripts->is_readonly);
    if (status == SDB_OK && call->command) status = call->command->run(call);
    call->args = NULL;
    call->reply->is_resp3 = was_resp3;
    if (status == SDB_OK || status == RESP_REFUSED) status = call->reply->status;
    if (status != SDB_OK) return sdb__script_abort(lua, status);
    text = (sdb_slice){call->reply->bytes.data + start, call->reply->bytes.size - start};
    call->reply->bytes.size = start;
    raises = raises && *(const char *)text.data == '-';
    lua_settop(lua, 0); /* the arguments may have filled the stack */
    push_reply(lua, &text);
    return raises ? lua_error(lua) : 1;
}

static int redis_call(lua_State *lua)
{
    return call_command(lua, true);
}

static int redis_pcall(lua_State *lua)
{
    return call_command(lua, false);
}

/* ---- the other functions ------------------------------------------------------------------ */

void sdb__script_sha(sdb_slice text, char out_sha[SCRIPT_SHA_SIZE + 1])
{
    uint8_t digest[SHA1_SIZE];

    sdb__sha1(text.data, text.size, "", 0, digest);
    for (size_t i = 0; i < SCRIPT_SHA_SIZE; i++)
        out_sha[i] = "0123456789abcdef"[digest[i / 2] >> (i % 2 ? 0 : 4) & 15];
    out_sha[SCRIPT_SHA_SIZE] = '\0';
}

static int redis_sha1hex(lua_State *lua)
{
    char sha[SCRIPT_SHA_SIZE + 1];

    sdb__script_sha(script_string(lua, 1), sha);
    lua_pushstring(lua, sha);
    return 1;
}

/* A message without a space has no error code, and gets the usual one. */
static int redis_error_reply(lua_State *lua)
{
    const char *text = luaL_checkstring(lua, 1);

    (void)lua_pushfstring(lua, "%s%s", strchr(text, ' ') ? "" : "ERR ", text + (*text == '-'));
    wrap_in_table(lua, "err");
    return 1;
}

static int redis_status_reply(lua_State *lua)
{
    (void)luaL_checkstring(lua, 1);
    lua_settop(lua, 1);
    wrap_in_table(lua, "ok");
    return 1;
}

static int redis_log(lua_State *lua)
{
    const double level = luaL_checknumber(lua, 1);
    char text[LOGGED_BYTES_MAX] = "";

    for (int i = 2; i <= lua_gettop(lua); i++) {
        const size_t size = strlen(text);

        if (lua_isstring(lua, i))
            (void)snprintf(text + size, sizeof text - size, "%s%.*s", size ? " " : "",
                           LOGGED_BYTES_MAX, lua_tostring(lua, i));
    }
    SERVER_LOG(scripts_of(lua)->service->server,
               level >= LOG_WARNING_LEVEL ? LEVEL_WARN : level > 1 ? LEVEL_INFO : LEVEL_DEBUG,
               "message of a Redis script", LOG_TEXT("text", text));
    return 0;
}

static int redis_setresp(lua_State *lua)
{
    const double version = luaL_checknumber(lua, 1);

    if (version != 2 && version != 3) return luaL_error(lua, "RESP version must be 2 or 3.");
    scripts_of(lua)->reads_resp3 = version == 3;
    return 0;
}

/* A script is always replicated, by its effects. */
static int redis_replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, true);
    return 1;
}

static int redis_set_repl(lua_State *lua)
{
    return luaL_checknumber(lua, 1) == 3 ? 0 : luaL_error(lua, "sdb supports only REPL_ALL");
}

const luaL_Reg sdb__script_redis[] = {{"call", redis_call},
                                      {"pcall", redis_pcall},
                                      {"sha1hex", redis_sha1hex},
                                      {"error_reply", redis_error_reply},
                                      {"status_reply", redis_status_reply},
                                      {"log", redis_log},
                                      {"setresp", redis_setresp},
                                      {"replicate_commands", redis_replicate_commands},
                                      {"set_repl", redis_set_repl},
                                      {NULL, NULL}};
