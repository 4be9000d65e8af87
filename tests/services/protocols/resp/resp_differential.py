# SPDX-License-Identifier: Apache-2.0
"""Runs seeded random commands on sdb and on a real Redis, in RESP2 and RESP3, and compares.

usage: resp_differential.py SDB CHECK COUNT; it runs in an empty folder, and exits 1 on a failure.
"""
import contextlib
import socket
import subprocess
import sys

from resp_clients import RawClient, random_command, real_redis, run_block, seeded_generator, serve

WORDS = {
    "L": ["l1", "l1", "l2"] * 6 + ["s1", "none"],
    "S": ["s1", "s1", "s2", "s3"] * 5 + ["z1", "none"],
    "Z": ["z1", "z1", "z2", "z3"] * 5 + ["s1", "l1", "none"],
    "B": ["b1", "b1", "b2"] * 6 + ["l1", "none"],
    "P": ["p1", "p2", "p3"] * 6 + ["l1", "b1"],
    "K": ["l1", "s1", "s2", "z1", "z2", "b1", "h", "x"],
    "m": ["a", "b", "c", "d", "e", "ab", "", "1", "2", "10"],
    "n": ["0", "1", "2", "3", "-1", "-2", "-3", "7", "-9"] * 3 + ["x"],
    "p": ["1", "2", "3", "5"] * 4 + ["0", "-1"],
    "s": ["0", "1", "2", "2.5", "-1", "0.125", "1e20", "inf", "-inf"] * 3 + ["nan", "x"],
    "r": ["-inf", "+inf", "0", "(0", "1", "(1", "2.5", "(2.5", "(inf", "(-inf"] * 3 + ["y"],
    "w": ["-", "+", "[a", "(a", "[b", "(c", "[", "[ab", "(e"] * 3 + ["a"],
    "d": ["left", "right"] * 9 + ["up"],
    "e": ["min", "max"],
    "a": ["before", "after"],
    "o": ["", "", "", "nx", "xx", "gt", "lt", "ch"],
    "O": ["", "withscores"],
    "c": ["", "rev"],
    "b": ["0", "1", "7", "8", "9", "30", "100"] * 3 + ["-1"],
    "v": ["0", "1"] * 9 + ["2"],
    "t": ["u1", "u4", "i5", "i8", "u8", "u16", "i33", "u63", "i64"] * 3 + ["u64"],
    "f": ["0", "3", "8", "#1", "#2", "61"],
    "i": ["0", "1", "-1", "100", "-100", "255", "4611686018427387904", "-4611686018427387904"],
    "x": ["wrap", "sat", "fail"],
    "u": ["byte", "bit"],
    "l": ["and", "or", "xor"],
    "g": ["sum", "min", "max"],
    "D": ["0", "0", "1"],
}
# PFCOUNT of one key makes Redis rewrite its header, so only large_commands has that form.
TYPES = """lpush $L $m $m|rpush $L $m $m $m|rpush $L $m|lpushx $L $m|rpushx $L $m|lpop $L|rpop $L $p
|llen $L|lrange $L $n $n|lrange $L 0 -1|lindex $L $n|lset $L $n $m|linsert $L $a $m $m|lrem $L $n $m
|ltrim $L $n -1|ltrim $L $n $n|lpos $L $m|lpos $L $m rank $n count $p maxlen $p|lmove $L $L $d $d
|rpoplpush $L $L|lmpop 2 $L $L $d count $p|lmpop $p $L $d|sadd $S $m $m $m|sadd $S $m|srem $S $m $m
|scard $S|smembers $S|sismember $S $m|smismember $S $m $m|smove $S $S $m|sinter $S $S|sunion $S $S
|sdiff $S $S $S|sinterstore $S $S $S|sunionstore $S $S $S $S|sdiffstore $S $S $S
|sintercard 2 $S $S limit $p|zadd $Z $o $o $s $m $s $m|zadd $Z $s $m $s $m|zadd $Z $o incr $s $m
|zincrby $Z $s $m|zrem $Z $m $m|zcard $Z|zscore $Z $m|zmscore $Z $m $m|zrank $Z $m|zrevrank $Z $m
|zcount $Z $r $r|zrange $Z $n $n $c $O|zrange $Z $r $r byscore $c limit $n $n $O
|zrangebyscore $Z $r $r $O|zrevrangebyscore $Z $r $r limit $n $n|zrevrange $Z $n $n $O
|zrangestore $Z $Z $r $r byscore $c|zremrangebyscore $Z $r $r|zremrangebyrank $Z $n $n|zpopmin $Z
|zpopmax $Z $p|zmpop 2 $Z $Z $e count $p|zunion 2 $Z $Z $O|zinter 2 $Z $Z aggregate $g $O
|zdiff 2 $Z $Z $O|zunionstore $Z 2 $Z $Z weights $p $p aggregate $g|zinterstore $Z 2 $Z $Z
|zdiffstore $Z 2 $Z $Z|zintercard 2 $Z $Z limit $p|zadd lex 0 $m 0 $m|zrangebylex lex $w $w
|zrevrangebylex lex $w $w limit $n $n|zlexcount lex $w $w|zremrangebylex lex $w $w
|zrange lex $w $w bylex $c|setbit $B $b $v|getbit $B $b|bitcount $B|bitcount $B $n $n $u
|bitpos $B $v|bitpos $B $v $n|bitpos $B $v $n $n $u|bitop $l $B $B $B|bitop not $B $B|get $B
|bitfield $B overflow $x incrby $t $f $i get $t $f|bitfield $B overflow $x set $t $f $i
|bitfield_ro $B get $t $f|pfadd $P $m $m|pfcount $P no|pfcount $P $P|pfmerge $P $P|sort $L alpha
|sort $S alpha desc limit $n $n|sort z3 by nosort get # get h->a|sort_ro $L|mset wa 3 wb 1 wc 2
|sort l2 by nosort desc limit $n $n|sort $S by w* get w* get # store l2|hset h $m $m|hdel h $m
|hincrby h 1 2|xadd x 1-* $m $m|xlen x|xtrim x maxlen $p|copy $K $K|copy $K $K db $D replace
|move $K $D|select $D|rename $K $K|type $K|del $K|exists $K|expireat $K 4000000000|expiretime $K
|persist $K|dbsize|keys *|append $B $m|setrange $B $p $m|getex $B exat 4000000000|set $B $m
|incr n|object refcount h""".replace("\n", "").split("|")
# These return at once inside MULTI.
BLOCKING = """blpop $L $L 0|brpop $L $n|blmove $L $L $d $d 0|brpoplpush $L $L 0.1
|blmpop 0 2 $L $L $d count $p|bzpopmin $Z $Z 0|bzpopmax $Z 1|bzmpop 0 1 $Z $e""".replace(
    "\n", "").split("|")


class Pair:
    """The same commands go to both servers."""

    def __init__(self, connect):
        self.clients = [RawClient(connection) for connection in connect()]

    def compare(self, commands, is_multi=False, adjust=lambda reply: reply):
        ours, theirs = (list(map(adjust, run_block(client, commands, is_multi)))
                        for client in self.clients)
        assert ours == theirs, [([word[:200] for word in command[:12]], str(a)[:500], str(b)[:500])
                                for command, a, b in zip(commands, ours, theirs) if a != b][:1]
        return ours

    def run(self, *texts):
        return self.compare([text.encode().split() for text in texts])

    def switch_protocol(self, block):
        if block % 50 == 25:
            for client in self.clients:
                run_block(client, [[b"hello", b"%d" % (3 - block // 50 % 2)]], False)


@contextlib.contextmanager
def both_servers():
    """Yields a function that opens a Pair."""
    with real_redis() as to_peer, serve("--no-auth", "--durability", "everysec") as (_, port), \
            contextlib.ExitStack() as stack:
        def connect():
            return [stack.enter_context(connection)
                    for connection in (socket.create_connection(("127.0.0.1", port)), to_peer())]
        yield lambda: Pair(connect)
    subprocess.run([sys.argv[1], "check", "test.sdb"], check=True, stdout=subprocess.DEVNULL)


def events_until_marker(client):
    events = []
    while (message := client.read()[1])[2][1] != b"__key marker":
        events.append((message[2][1], message[3][1]))
    return events


def check_types(blocks):
    generator = seeded_generator()
    with both_servers() as open_pair:
        pair, listeners = open_pair(), open_pair()
        pair.run("config set notify-keyspace-events KEA", "config get notify-keyspace-events")
        listeners.run("psubscribe __key*")
        for block in range(int(blocks)):
            pair.switch_protocol(block)
            is_multi = generator.random() < 0.2
            commands = [random_command(generator, TYPES + BLOCKING * is_multi, WORDS)
                        for _ in range(generator.randint(1, 8))]
            pair.compare(commands, is_multi)
            pair.compare([[b"publish", b"__key marker", b""]])
            ours, theirs = map(events_until_marker, listeners.clients)
            assert ours == theirs, (commands, ours, theirs)


def large_commands(generator, size):
    """Changes runs of neighbours, so that nodes of the rank index fill and empty."""
    def numbers():
        start, step = generator.randrange(size), generator.choice([1, 1, 7])
        return [(start + i * step) % size for i in range(generator.choice([3, 150, size // 3]))]

    a, b = sorted(generator.randrange(size) for _ in range(2))
    rank, near = generator.randrange(-size // 2, size // 2), a + generator.choice([2, 300, 9000])
    yield "zadd z " + " ".join(f"{n // 3} m{n}" for n in numbers())
    yield generator.choice([f"zremrangebyscore z {a // 3} {near // 3}", f"zpopmin z {a % 400}",
                            f"zremrangebyrank z {a // 2} {near // 2}", f"zpopmax z {a % 400}",
                            "zrem z " + " ".join(f"m{n}" for n in numbers())])
    yield from (f"zrank z m{a}", f"zrevrank z m{b}", f"zcount z {a // 3} ({b // 3}", "zcard z",
                f"zrange z {rank} {rank + 3} withscores", f"zrevrange z {a} {a + 2}",
                f"zrangebyscore z {a // 6} +inf limit {b // 4} 3")
    few = numbers()[:400]
    yield generator.choice(["sadd s ", "sadd s ", "srem s "]) + " ".join(f"m{n}" for n in few)
    yield "hset h " + " ".join(f"f{n % 500} {a}" for n in few[:generator.choice([5, 100])])
    yield "hdel h " + " ".join(f"f{n % 500}" for n in numbers()[:150])
    yield "rpush l " + " ".join(str(n % 50) for n in few)
    yield from ("zintercard 2 s z", "hgetall h", f"lrem l {a % 7 - 3} {a % 50}", "expiretime h",
                f"linsert l after {b % 50} x", f"ltrim l {a % 90} {-1 - b % 90}", "lrange l 0 -1",
                "pfadd p " + " ".join(f"e{n}-{a}" for n in few), "pfcount p",
                f"setbit bits {a * 97} 1", f"bitfield bits incrby u13 {b * 97} 77",
                f"bitcount bits {a} {b * 20}", f"bitpos bits 1 {a * 12}", "strlen bits",
                f"getrange bits {b * 12} {b * 12 + 2000}", f"setrange bits {a * 12} text")
    key = generator.choice(["z", "s", "h", "l", "bits"])
    if generator.random() < 0.3:
        yield from (f"expireat {key} {4000000000 + a}", f"copy {key} other replace", f"del {key}",
                    f"rename other {key}", f"expiretime {key}")


def check_large(rounds):
    generator = seeded_generator()
    with both_servers() as open_pair:
        pair = open_pair()
        pair.run("zadd z " + " ".join(f"{n // 3} m{n}" for n in range(18000)))
        for _ in range(int(rounds)):
            for text in large_commands(generator, 18000):
                pair.run(text)
        pair.run("zrange z 0 -1 withscores", "smembers s", "get bits", "zunionstore u 2 z s",
                 "zrange u 0 -1 withscores", "bitop not inverse bits", "get inverse")


def check_runs(rounds):
    """Pipelines on one key, with commands in between that fail, or whose block is undone."""
    generator = seeded_generator()
    too_long = b"x" * 70000

    def command(kind, low):
        n = low + generator.randrange(generator.choice([30, 2000]))
        return generator.choice({
            "grow": [f"zadd z {n} m{n}", f"zadd z {-n} n{n}", f"zincrby z 7 m{n}"],
            "queue": [f"zadd z {n} m{n}", "zpopmin z", "zpopmin z", "zpopmin z 3", "zpopmax z",
                      f"zrem z m{n}"],
            "drain": ["zpopmin z"],
            "set": [f"sadd s m{n}", f"sadd s m{n} n{n}", f"srem s m{n}"],
            "list": [f"lpush l {n}", f"rpushx l {n}", "lpop l", "rpop l 2", "sadd l a"],
        }[kind]).encode().split()

    with both_servers() as open_pair:
        pair = open_pair()
        ours = pair.clients[0]
        for _ in range(int(rounds)):
            kind = generator.choice(["grow", "grow", "queue", "drain", "set", "list"])
            low, count = generator.randrange(3000), generator.choice([1, 20, 600])
            commands = [command(kind, low) for _ in range(count)]
            failing = [b"zadd", b"z", b"1", b"new", b"2", too_long]
            assert run_block(ours, commands + [failing], True)[-1][0] == b"-"
            at = generator.randrange(count + 1)
            replies = run_block(ours, commands[:at] + [failing] + commands[at:], False)
            assert replies.pop(at)[0] == b"-"
            assert replies == run_block(pair.clients[1], commands, False), (kind, at)
            pair.compare([command(kind, low) for _ in range(count)])
            pair.run("zcard z", f"zrange z {low // 9} {low // 9 + 2}", f"zcount z -inf {low}",
                     "zscore z new", "scard s", "llen l")
        pair.run("zrange z 0 -1 withscores", "smembers s", "lrange l 0 -1")


def rounded(reply):
    """Distances differ from Redis's in their last bits, which rounding can show."""
    kind, content = reply
    if isinstance(content, list):
        return kind, [rounded(item) for item in content]
    with contextlib.suppress(ValueError):
        return kind, f"{float(content):.6g}" if b"." in content else content
    return reply


def check_geo(blocks):
    generator = seeded_generator()

    def position():
        x, y, spread = generator.choice([(13, 38, 0.01), (13, 38, 3), (179.5, 0, 2), (0, 80, 5)])
        x = (x + generator.uniform(-spread, spread) + 180) % 360 - 180
        return f"{x:.6f} {y + generator.uniform(-spread, spread):.6f}"

    with both_servers() as open_pair:
        pair = open_pair()
        pair.run("geoadd g 181 0 a", "geoadd g 0 86 a", "geodist g a b", "geopos g a",
                 "georadius g 0 0 1 yards", "geosearch g fromlonlat 0 0 byradius -1 m",
                 "geosearch g fromlonlat 0 0 byradius 1 m any")
        for block in range(int(blocks)):
            pair.switch_protocol(block)
            a, b = (f"m{generator.randrange(min(block, 400) + 1)}" for _ in range(2))
            size, other = (generator.choice([0.2, 1, 30, 200]) for _ in range(2))
            pair.run(f"geoadd g ch {position()} m{block % 400}", f"geopos g {a} no",
                     f"geohash g {a}", f"zscore g {b}")
            pair.compare([text.encode().split() for text in (
                f"geodist g {a} {b} mi",
                f"geosearch g fromlonlat {position()} byradius {size} km asc withdist withhash",
                f"geosearch g frommember {a} bybox {size} {other} km desc count 9 withcoord",
                f"georadiusbymember g {b} {size} mi count 5 store near", "zrange near 0 -1",
                f"geosearchstore far g frommember {a} byradius {other} km storedist",
                "zrange far 0 -1 withscores")], adjust=rounded)


SCRIPTS = r"""return {1, 2.9, 'a', {true, false, 'b'}, nil, 5}
return {KEYS[1], ARGV[1], #KEYS, #ARGV}
return redis.call('set', KEYS[1], 1 / 3) and redis.call('get', KEYS[1])
return redis.call('lpush', KEYS[1], 'x')
return redis.pcall('lpush', KEYS[1], 'x')
return {pcall(redis.call, 'incr', KEYS[1])}
return {redis.call('hset', 'h', 'a', 1), redis.call('hgetall', 'h'), redis.call('get', 'no')}
return redis.call('nosuch')
return redis.call('get')
return redis.call('get', {})
return redis.call('multi')
return redis.error_reply('MINE text')
return redis.status_reply('FINE')
return {err = 'BAD\r\nline'}
return {ok = 'a\nb'}
return {{double = 1.5}, {map = {a = 1}}, {set = {b = true}}}
redis.setresp(3) return {redis.call('hgetall', 'h').map.a, true, redis.call('get', 'no') == nil}
error('stop')
error({err = 'CODE stop'})
return missing
x = 1
string.len = nil
return 1 +
return redis.sha1hex(ARGV[1])
redis.call('select', 1) return redis.call('incr', 'n')
return redis.call('lpop', 'empty')
return {redis.call('zadd', 'z', 1e21, 'a'), redis.call('zscore', 'z', 'a')}
return cjson.encode({a = {1, 2.5, 'é/', cjson.null, true}})
local v = cjson.decode('{"a":[1,null,"\\u00e9"]}') return {v.a[1], v.a[2] == cjson.null, v.a[3]}
return cmsgpack.pack(1, -1, -33, 128, 70000, -40000, 2^40, -2^40, 1.5, 0.1, 1/0, 'a', {}, {a = 1})
return cmsgpack.pack(('x'):rep(32), ('x'):rep(256), {1, nil, 3}, true, nil, {('y'):byte(1, 1)})
return {cmsgpack.unpack(cmsgpack.pack(-129, 2^33, {1, {2, 'x'}}, 'é', false))}
return {cmsgpack.unpack_one(cmsgpack.pack(1, 'b'), 1)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)}
return struct.pack('>HbI3<lsc2xdf', 258, -1, 70000, -5, 'ab', 'cde', 1.5, 2)
return {struct.unpack('>Bc0hs', '\2ab\255\254c\0d')}
return {struct.size('!4bihd'), struct.size('bi'), struct.pack('!bi', 1, 2)}
return {bit.band(12, 10), bit.bor(1, 2, 4), bit.bxor(5, 1), bit.lshift(1, 31), bit.tohex(255, -4)}
local t = {3, 1} table.insert(t, 2) table.insert(t, 1, 9) table.sort(t) table.remove(t, 2) return t
return {unpack({1, 2, 3}, 2), select('#', unpack({}, 1, 3)), string.rep('ab', 2), tostring(1e15)}
return {xpcall(function() error('a', 0) end, function(e) return e .. 'b' end)}""".split("\n")
PATTERNS = """local s, p = ARGV[1], ARGV[2]
local function try(...) local r = {pcall(...)} return r[1] and r or 'error' end
local function all() local r = {} for a, b in s:gmatch(p) do r[#r + 1] = {a, b} end return r end
return {try(string.find, s, p), try(string.match, s, p, ARGV[3]), try(string.find, s, p, 2, true),
  try(all), try(string.gsub, s, p, '<%1%0%%>'), try(string.gsub, s, p, {a = 'A', b = false}, 2),
  try(string.gsub, s, p, function(a, b) return b end)}"""
PATTERN_PARTS = ["a", "b", ".", "%a", "%d", "%W", "%s", "%x", "%p", "[ab]", "[^a]", "[a-c%d]",
                 "[]]", "*", "*", "+", "-", "?", "(", ")", "(a*)", "(.)", "()", "^", "$", "%1",
                 "%b()", "%f[%w]", "%", "[", "%."]


def check_scripts(count):
    generator = seeded_generator()
    with both_servers() as open_pair:
        pair = open_pair()
        for protocol in 75, 25:
            pair.switch_protocol(protocol)
            for script in SCRIPTS:
                pair.compare([[b"eval", script.encode(), b"1", b"key", b"text"]])
        pair.compare([[b"eval_ro", b"return redis.call('del', 'key')", b"0"]])
        (_, sha), = pair.compare([[b"script", b"load", PATTERNS.encode()]])
        pair.run(f"script exists {sha.decode()} 0", "evalsha 0 0", "eval x -1", "eval x 2 a")
        for _ in range(int(count)):
            text = "".join(generator.choices("aaab1 ().]", k=generator.randrange(9)))
            pattern = "".join(generator.choices(PATTERN_PARTS, k=generator.randrange(5)))
            pair.compare([[b"evalsha", sha.upper(), b"0", text.encode(), pattern.encode(),
                           b"%d" % generator.randint(-4, 4)]])
        pair.run("script flush", f"evalsha {sha.decode()} 0")


globals()["check_" + sys.argv[2]](*sys.argv[3:])
