# SPDX-License-Identifier: Apache-2.0
"""scopes_walk.py SDB alone|follower: tries all that the server has with a token for another scope.

The lists come from the server's own tables. A new entry must be refused, or be named here.
"""
import re
import sys

from cluster_harness import Cluster, free_address
from scopes_fixture import OPTIONS, TOP, User, grants, populate, redis_denied, stream_denied
from sdb_server import serve

FILTERED = {"/v1/kv", "/v1/queues", "/v1/topics", "/v1/objects", "/v1/statements", "/v1/whoami",
            "/v1/openapi.json", "/v1/s3/credentials"}
TESTED_APART = {"/v1/sql", "/v1/ws", "/v2/pipeline", "/v3/pipeline", "/v3/cursor",
                "/v1/statements/{id}/cancel", "/v1/series", "/api/v2/write", "/write", "/query",
                "/api/v1/prom/write", "/api/v1/prom/read"}
DATALESS_COMMANDS = ("auth client command discard echo exec hello info multi ping quit readonly "
                     "readwrite reset role select time unwatch wait").split()
DATALESS_FUNCTIONS = ("changes total_changes last_insert_rowid random randomblob uuid uuid7 "
                      "sqlite_version sqlite_source_id generate_series json_each json_tree "
                      "jsonb_each jsonb_tree").split()
DETERMINISTIC = 2048


def walk_routes(admin, other, reader):
    owner = admin.scoped(grants("write", "spare"))
    for path, methods in admin.call("GET", "/v1/openapi.json")["paths"].items():
        for method, route in methods.items():
            method, target = method.upper(), re.sub(r"{.*?}", "theirs", path)
            body = {} if "requestBody" in route else None
            if route["x-role"] == "none" or path in TESTED_APART:
                continue
            yield path
            if route.get("x-scope") == "any":
                assert path in FILTERED and "theirs" not in str(other.call(method, target)), path
                continue
            other.denied(method, target, body)
            if route["x-role"] != "read" or "x-scope" not in route:
                reader.denied(method, target, body)
            if "x-scope" in route:
                reply = owner.request(method, target.replace("theirs", "spare"), body)
                assert reply.status != 403, (method, path, reply)


def walk_redis(admin, other, reader):
    special = {"xread": "STREAMS theirs 0", "xreadgroup": "GROUP g c STREAMS theirs >",
               "xgroup": "CREATE theirs g 0", "xinfo": "STREAM theirs",
               "config": "SET maxmemory 1", "object": "ENCODING theirs", "memory": "USAGE theirs",
               "script": "FLUSH"}
    script = "redis.call('get','theirs')"
    for names, arguments in (
            ("eval eval_ro", f"{script} 0"),
            ("evalsha evalsha_ro", f"{admin.redis().call('SCRIPT', 'LOAD', script)} 0"),
            ("sintercard zintercard zdiff zinter zunion", "1 theirs"),
            ("zdiffstore zinterstore zunionstore", "theirs 1 theirs"),
            ("lmpop zmpop", "1 theirs end"), ("blmpop bzmpop", "1 1 theirs end")):
        special.update(dict.fromkeys(names.split(), arguments))
    clients = [other.redis(), other.redis("theirs"), reader.redis(), reader.redis("theirs")]
    for name, arity, flags, *_ in admin.redis().call("COMMAND"):
        if name not in DATALESS_COMMANDS:
            yield name
            writes = "write" in flags or name in ("xgroup", "config", "script")
            for client in clients if writes else clients[:2]:
                redis_denied(client, f"{name} {special.get(name, 'theirs ' * (abs(arity) - 1))}")
    assert other.redis("mine").call("SET", "k", "v") == "OK"


def walk_websocket(admin, other, reader):
    source = (TOP / "services/protocols/live/live_service.c").read_text()
    for op in set(re.findall(r'{"(\w+)", SDB_ROLE', source)) - {"ping", "unsubscribe"}:
        yield op
        for names in ("tables", "keyspaces"):
            reply = other.websocket(op=op, room="theirs", data=1, **{names: ["theirs"]}).read()
            assert reply.get("code") == "denied", (op, reply)


def walk_s3(admin, other, reader):
    source = "".join(file.read_text() for file in (TOP / "services/objects/s3").glob("*.c"))
    clients = [other.s3(), reader.s3()]
    for method, query, flags in re.findall(r'{"([A-Z]+)", "([\w-]*)",\s+(S3_[^,]*)', source):
        yield method
        flags = flags.split()
        copy = {"x_amz_copy_source": "mine/a/1"} if "S3_COPY" in flags else {}
        for flag, path in (("S3_BUCKET", "/theirs"), ("S3_OBJECT", "/theirs/a/1")):
            for client in clients[:1] if method in ("GET", "HEAD") else clients:
                if flag in flags:
                    client(method, path, query=query or None, **copy,
                           expect=403 if method == "HEAD" else "AccessDenied")
        if "S3_SERVICE" in flags:
            assert clients[0](method, "/").all("Name") == ["mine"]
    clients[0]("PUT", "/mine/k", "v")


def walk_sql(admin, other, reader):
    """A call with the wrong arguments is invalid for every token, and so is not denied."""
    functions = admin.sql("SELECT DISTINCT name FROM pragma_function_list "
                          f"WHERE type = 's' AND NOT flags & {DETERMINISTIC}")
    sources = admin.sql("SELECT name FROM pragma_module_list")
    for file in TOP.glob("services/**/sql/*.c"):
        sources += [[name] for name in re.findall(r'BUILTIN_TABLE\("(\w+)"', file.read_text())]
    for prefix, names in (("SELECT", functions), ("SELECT * FROM", sources)):
        for [name] in names:
            if name in DATALESS_FUNCTIONS or name.startswith("sdb_doc_"):
                continue
            yield name
            for count in range(6):
                text = f"{prefix} {name}({', '.join([repr('theirs')] * count)})"
                reply = other.request("POST", "/v1/sql", {"sql": text})
                assert reply.status in (400, 403), (text, reply)
                if reply.status == 403:
                    break
            assert reply.status == 403 or names is sources, (text, reply)
    for [name] in admin.sql("PRAGMA pragma_list"):
        if name not in ("foreign_keys", "defer_foreign_keys"):
            yield name
            other.sql_denied(f"PRAGMA {name}", f"PRAGMA {name}(theirs)")


def walk_hrana(admin, other, reader):
    for stream in other.streams():
        yield stream
        stream.execute("BEGIN")
        stream.execute("UPDATE mine SET v = 2")
        for text in ("SELECT * FROM theirs", "DELETE FROM theirs", "DROP TABLE mine",
                     "SELECT * FROM keyspace('theirs')", "SELECT queue_send('theirs', 1)"):
            stream_denied(stream, text)
        assert stream.cursor("SELECT * FROM theirs")[-1]["type"] == "step_error"
        stream.execute("COMMIT")
        assert stream.rows("SELECT v FROM mine") == [[2]]
        stream.close()
        stream.disconnect()


def walk(admin, *walks):
    populate(admin)
    other = admin.scoped(grants("write", "mine"))
    reader = admin.scoped(grants("write", "mine") + " " + grants("read", "theirs"))
    for each, at_least in ((walk_routes, 150), (walk_redis, 180), (walk_websocket, 4), (walk_s3, 34),
                           (walk_hrana, 2), *walks):
        count = len(list(each(admin, other, reader)))
        print(f"# {each.__name__}: {count}")
        assert count >= at_least
    assert reader.sql("SELECT v, (SELECT count(*) FROM keyspace('theirs')), (SELECT count(*) "
                      "FROM object_list('theirs')) FROM theirs") == [["theirs", 2, 2]]


def check_sharded_prefix(admin):
    admin.call("PUT", "/v1/shards/keyspaces/wide", {})
    for key in ("a", "b/1", "c"):
        admin.call("PUT", f"/v1/kv/wide/{key}", 1)
    user = admin.scoped("write:keyspace:wide:b/")
    user.call("PUT", "/v1/kv/wide/b/2", 1)
    entries = user.call("GET", "/v1/kv/wide?prefix=b/&from=0&to=z")["entries"]
    assert [entry["key"] for entry in entries] == ["b/1", "b/2"]
    for request in (("GET", "/v1/kv/wide"), ("GET", "/v1/kv/wide/a"), ("DELETE", "/v1/kv/wide/c")):
        user.denied(*request)


if sys.argv[2] == "alone":
    peer = free_address()
    settings = ("chat=on", "links.listen=127.0.0.1:0", "objects.shard_folder=.",
                f"leaderless.members={peer}", f"leaderless.self={peer}",
                "leaderless.keyspaces=carts")
    with serve(sys.argv[1], *OPTIONS, *(f"--set={each}" for each in settings)) as server:
        walk(User(server.address, server.facts["resp"], server.token), (walk_sql, 150))
else:
    with Cluster(sys.argv[1], OPTIONS[:2], size=2) as cluster:
        node = cluster.roles()[1]
        walk(User(node.http, node.resp, cluster.token))
        check_sharded_prefix(User(node.http, node.resp, cluster.token))
