# SPDX-License-Identifier: Apache-2.0
"""resp_lua.py SDB CHECK: the libraries of scripts."""
import socket
import sys

from resp_clients import RawClient, real_redis, serve

SCRIPTS = r"""
local j = cjson.new() j.encode_number_precision(3) return {j.encode(1/3), cjson.encode(1/3)}
cjson.encode_sparse_array(true) return cjson.encode{[500] = 'x'}
cjson.encode_sparse_array(true) return cjson.encode{[2^30] = 'x'}
local j = cjson.new() return {{j.encode_sparse_array(false, 0)}, j.encode{[40] = 1}}
local j = cjson.new() j.encode_max_depth(1) return {j.encode{1}, (pcall(j.encode, {{}}))}
local j = cjson.new() j.decode_max_depth(1) return {j.decode'[1]', (pcall(j.decode, '[[]]'))}
cjson.encode_invalid_numbers('null') return cjson.encode{1/0}
cjson.decode_invalid_numbers(false) return (pcall(cjson.decode, '0x10'))
return {cjson.encode_keep_buffer(true), cjson.encode{1}, cjson._NAME}
return {rawget(_G, 'absent') == nil, rawget(_G, 'bit') == bit, type(_G), type(cjson.null)}
for name, value in pairs(_G) do if value == cjson then return name end end
return table.foreach({a = 1}, function(k, v) return k .. v end)
return table.foreachi({5, 6, 7}, function(i, v) if v == 6 then return i end end)
local t = {} for i = 1, 7999 do t[i] = i end return #redis.call('mget', unpack(t))
return {string.gfind('one two', '%a+')(), type(gcinfo())}
return {redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL}
return {{big_number = '123456789012345678901234567890'}, {big_number = '1\r\n2'}}
return {verbatim_string = {format = 'md', string = 'a\r\nb'}}
return {{verbatim_string = {format = 'markdown', string = ''}}, 1}
""".strip().splitlines()


def call(client: RawClient, *words: str) -> tuple:
    client.send([[word.encode() for word in words]])
    return client.read()


def check_libraries() -> None:
    with serve("--no-auth") as (_, port), real_redis() as connect:
        clients = RawClient(socket.create_connection(("127.0.0.1", port))), RawClient(connect())
        for version in "23":
            assert all(call(client, "HELLO", version)[0] != b"-" for client in clients)
            for script in SCRIPTS:
                ours, theirs = (call(client, "EVAL", script, "0") for client in clients)
                assert ours == theirs, (script, ours, theirs)


def check_isolation() -> None:
    with serve("--no-auth", "--set", "resp.script_memory=8MiB", "--set",
               "resp.script_timeout=1h") as (_, port):
        client = RawClient(socket.create_connection(("127.0.0.1", port)))
        for script, expected in (
                ("return cjson.encode{3.14159}", "[3]"),
                ("cjson.encode_max_depth(1) error('stop')", "stop"),
                ("cjson.encode_sparse_array(false, 0) cjson.encode{[2^30] = 1}", "script_memory"),
                ("cjson.encode_sparse_array(true, 2^30) cjson.encode{[2^30] = 1}", "script_memory"),
                ("local j = cjson.new().new() j.encode_sparse_array(true, 2, 2^30) "
                 "j.encode{[2^30] = 1}", "script_memory"),
                ("local t = {} for i = 1, 1e6 do t[i] = cjson.new() end", "script_memory"),
                ("cjson.decode_max_depth(1001)", "between 1 and 1000"),
                ("cjson.decode_max_depth(1e6 - 2^32)", "between 1 and 1000"),
                ("select(2, pairs(cjson)).encode = nil", "readonly"),
                ("rawget(_G, 'cjson').encode = nil", "readonly"),
                ("server.call = nil", "readonly"),
                ("return {verbatim_string = {format = 'txt'}}", "needs the field 'string'")):
            reply = call(client, "EVAL", "cjson.encode_number_precision(1) " + script, "0")
            assert expected in reply[1].decode(), (script, reply)
            assert call(client, "EVAL", "return cjson.encode{{3.25}}", "0")[1] == b"[[3.25]]"


globals()["check_" + sys.argv[2]]()
