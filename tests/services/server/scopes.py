# SPDX-License-Identifier: Apache-2.0
"""scopes.py SDB SCENARIO: what a scoped token can do, and where its scope ends."""
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

from cluster_harness import Cluster, free_address, wait_for
from scopes_fixture import OPTIONS, User, grants, hrana_client, populate, redis_denied, s3_client
from sdb_server import serve

SDB = sys.argv[1]


def token_command(*arguments, status=0):
    result = subprocess.run([SDB, "token", *arguments], capture_output=True, text=True, check=False,
                            env={**os.environ, "SDB_TOKEN_FILE": "test.sdb.token"})
    assert result.returncode == status, result
    return result.stdout.strip()


def lifecycle(admin):
    scope = "read:table:MINE read:keyspace:a%3Ab:%00"
    for database in (f"http://{admin.address}", "test.sdb"):
        user = User(admin.address, admin.resp,
                    token_command("create", database, "app", "--scope", scope))
        who = user.call("GET", "/v1/whoami")
        assert (who["role"], who["scope"]) == ("read", scope)
        assert user.sql("SELECT v FROM mine") == [["mine"]]
        assert user.request("GET", "/v1/kv/a:b/%00x").status == 404
        user.denied("GET", "/v1/kv/a:b/x")
        assert scope in token_command("list", database)
        # Releases without scopes accept every token in this keyspace.
        unscoped = subprocess.check_output([SDB, "kv", "scan", "test.sdb", "sdb/tokens"])
        assert admin.token.split("_")[1].encode() in unscoped and who["id"].encode() not in unscoped
        redis = user.redis()
        token_command("revoke", database, who["id"])
        assert user.request("GET", "/v1/whoami").status == 401
        redis.input.read()  # returns when the server has closed the connection
        token_command("create", database, "app", "--scope", scope, "--role", "admin", status=2)
    for scope in ("", " ", "read", "read:table:", "admin:table:t", "read:view:t", "read:table:t:p",
                  "read:table:*", "read:table:a,b", "read:keyspace:k:", "read:keyspace:k:%4",
                  "read:keyspace:sdb%2Ftokens", "read:table:SQLITE_master", "read:queue:sdb.jobs",
                  "write:webhook:host", "read:table:\n", "read:table:" + "x" * 4086, None, []):
        reply = admin.request("POST", "/v1/tokens", {"name": "n", "scope": scope})
        assert reply.status in (400, 413), (scope, reply)
    longest = "read:table:" + "x" * 4085
    assert admin.scoped(longest).call("GET", "/v1/whoami")["scope"] == longest
    both = {"name": "n", "role": "admin", "scope": "read:table:t"}
    assert admin.request("POST", "/v1/tokens", both).status == 400


def sql(admin):
    admin.sql("""
        CREATE VIEW good AS SELECT * FROM mine; CREATE VIEW bad AS SELECT * FROM theirs;
        CREATE VIEW unnamed AS SELECT 1;
        CREATE TABLE parent(id INTEGER PRIMARY KEY ON CONFLICT REPLACE);
        CREATE TABLE child(id REFERENCES parent ON DELETE CASCADE);
        INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1);
        CREATE TRIGGER a AFTER DELETE ON child BEGIN UPDATE theirs SET v = 0; END;
        CREATE TRIGGER b INSTEAD OF INSERT ON good BEGIN SELECT queue_send(new.v, 'x'); END;
        CREATE TRIGGER c INSTEAD OF DELETE ON good BEGIN DELETE FROM child; END;
        CREATE VIRTUAL TABLE words USING fts5(v);
        CREATE VIRTUAL TABLE outside USING fts5(v, content = theirs, content_rowid = id);
        CREATE VIRTUAL TABLE hidden USING fts5(v);
        CREATE VIRTUAL TABLE terms USING fts5vocab(hidden, row);
        CREATE TABLE wide(v INTEGER) ENGINE = COLUMN; CREATE TABLE bucket_list(v);
        CREATE TABLE cpu(time TIMESTAMP, v REAL) ENGINE = SERIES; ANALYZE""")
    scope = "write:queue:mine " + " ".join(f"write:table:{name}" for name in (
        "mine good bad parent child words outside terms wide cpu bucket_list dbstat").split())
    user = admin.scoped(scope)
    user.sql("INSERT INTO mine(v) VALUES (uuid()); INSERT INTO good VALUES (1, 'mine');"
             "INSERT INTO words VALUES ('a b'); INSERT INTO wide VALUES (1);"
             "INSERT INTO cpu VALUES (now(), 1); INSERT INTO child VALUES (1);"
             "SELECT date('now'), DATE '2020-01-01' + INTERVAL 1 DAY, 'a' LIKE 'a' FROM range(1);"
             "SELECT time_bucket('1h', time), avg(v) FROM cpu GROUP BY 1;"
             "SELECT bm25(words) FROM words WHERE words MATCH 'a' OR v MATCH 'b';"
             "DESCRIBE mine; SUMMARIZE mine; PRAGMA table_info(mine)")
    assert [row[1] for row in user.sql("PRAGMA table_list(mine)")] == ["mine"]
    assert user.sql("WITH theirs AS (FROM good) SELECT count(*) FROM theirs, wide, cpu") == [[2]]
    assert user.sql("SELECT highlight(words, 0, '<', '>') FROM words('a') ORDER BY rank") == [
        ["<a> b"]]
    for query in ("FROM bad", "FROM unnamed", "SELECT count(*) FROM main.THEIRS", "FROM outside",
                  "FROM terms", "FROM hidden_content", "FROM hidden('a')", "SELECT 1 IN unnamed",
                  "SELECT 1 FROM mine NATURAL JOIN theirs", "EXPLAIN SELECT * FROM theirs",
                  "WITH mine AS (FROM theirs) FROM mine", "DESCRIBE theirs", "SUMMARIZE theirs",
                  "FROM (mine JOIN theirs USING (id))", "SHOW TABLES", "FROM sqlite_schema",
                  "FROM sqlite_sequence", "FROM sqlite_stat1", "FROM dbstat", "FROM bucket_list()",
                  "FROM pragma_table_info('theirs')", "FROM pragma_foreign_key_check",
                  "PRAGMA table_list", "PRAGMA table_list('')", "PRAGMA table_list(theirs)",
                  "FROM pragma_table_list"):
        admin.sql(query)  # the pooled connection may keep something of it
        user.sql_denied(query)
    indirect = ("DELETE FROM child", "DELETE FROM good", "DELETE FROM parent",
                "INSERT INTO parent VALUES (1)", "INSERT INTO good VALUES (1, 'theirs')")
    user.sql_denied(
        *indirect, "INSERT INTO mine SELECT * FROM theirs", "UPDATE mine SET v = 1 FROM theirs",
        "DELETE FROM mine RETURNING (SELECT v FROM theirs)", "DELETE FROM sqlite_sequence",
        "INSERT INTO mine VALUES (1, 1) ON CONFLICT DO UPDATE SET v = (SELECT v FROM theirs)",
        "CREATE TABLE dbstat(v)", "ALTER TABLE mine RENAME TO x", "DROP TABLE mine", "ANALYZE",
        "CREATE TRIGGER d AFTER INSERT ON mine BEGIN SELECT 1; END", "COMMIT PREPARED 'x'")
    user.denied("POST", "/v1/sql", {"sql": "DELETE FROM mine", "prepare": "x"})
    admin.scoped(f"{scope} read:table:theirs").sql_denied(*indirect)
    admin.scoped("write:table:parent read:table:child").sql_denied("DELETE FROM parent")
    assert admin.sql("SELECT v FROM theirs, parent") == [["theirs"]]
    admin.scoped(f"{scope} write:table:theirs").sql("DELETE FROM parent")
    assert admin.sql("SELECT v FROM theirs") == [[0]]


def maintenance(admin):
    admin.sql("""
        CREATE TABLE customer(id INTEGER PRIMARY KEY, rate TEXT);
        INSERT INTO customer VALUES (1, '10'), (2, 'private');
        CREATE TABLE orders(customer INT, price INT);
        CREATE TABLE basket(customer INT);
        CREATE TRIGGER buy AFTER INSERT ON basket BEGIN
            INSERT INTO orders VALUES (new.customer, 1); END;
        CREATE MATERIALIZED VIEW net AS SELECT c.id, sum(price - rate::int)
            FROM orders JOIN customer c ON c.id = customer GROUP BY c.id;
        CREATE MATERIALIZED VIEW labels AS
            SELECT iif(v = 'x', 'private label', 1)::int FROM mine""")
    scope = "write:table:orders write:table:basket write:table:mine"

    def failure(user, text):
        reply = user.request("POST", "/v1/sql", {"sql": text})
        assert reply.status == 400, (text, reply)
        return reply.body.decode()

    for extra in ("", " read:table:net", " read:table:customer"):
        user = admin.scoped(scope + extra)
        user.sql("INSERT INTO orders VALUES (1, 100), (1, 5); DELETE FROM orders WHERE price = 5")
        for text in ("INSERT INTO orders VALUES (2, 1)", "UPDATE orders SET customer = 2",
                     "INSERT INTO basket VALUES (2)", "INSERT INTO mine(v) VALUES ('x')"):
            assert "private" in failure(admin, text)
            message = failure(user, text)
            assert "private" not in message and "materialized view" in message, message
        for stream in user.streams():
            with hrana_client.fails("SQLITE_ERROR", '"net": an expression fails for a row; the'):
                stream.execute("INSERT INTO orders VALUES (2, 1)")
        plan = str(user.sql("EXPLAIN QUERY PLAN INSERT INTO orders VALUES (1, 1)"))
        assert "MAINTAIN VIEW net" in plan and "SEARCH" not in plan, plan
    assert admin.sql("FROM net") == [[1, 270]]
    user = admin.scoped(f"{scope} read:table:net read:table:customer")
    assert "private" in failure(user, "INSERT INTO orders VALUES (2, 1)")
    assert "SEARCH" in str(user.sql("EXPLAIN QUERY PLAN INSERT INTO orders VALUES (1, 1)"))


def definitions(admin):
    admin.sql("""
        FROM cypher('CREATE (:Person {name: "private"})');
        CREATE TABLE a(id INT, v DEFAULT (cypher('MATCH (p) RETURN p.name')));
        CREATE TABLE b(v CHECK (cypher('MATCH (p) RETURN p.name')::int));
        CREATE TABLE c(id INT, v NOT NULL DEFAULT (cypher('MATCH (p) RETURN p.name')));
        CREATE TABLE plain(id INT CHECK (abs(id) < 9), v DEFAULT (uuid7()), w DEFAULT (random()),
                           x DEFAULT (changes()), y AS (id + 1));
        INSERT INTO a(id) VALUES (1)""")
    assert "private" in str(admin.sql("DELETE FROM a RETURNING v"))
    user = admin.scoped(" ".join(f"write:table:{name}" for name in ("a", "b", "c", "plain")))
    user.sql("INSERT INTO a VALUES (1, 'given'); INSERT INTO plain(id) VALUES (1)")
    user.sql_denied("INSERT INTO a(id) VALUES (2)", "INSERT INTO a DEFAULT VALUES",
                    "INSERT INTO a VALUES (2, DEFAULT)", "UPDATE a SET v = DEFAULT",
                    "INSERT INTO b VALUES (1)", "REPLACE INTO c VALUES (1, NULL)")
    assert user.sql("FROM a") == [[1, "given"]]


def withheld_log():
    for level in ("info", "debug"):
        os.mkdir(level)
        os.chdir(level)
        with serve(SDB, *OPTIONS, f"--set=log.level={level}") as server:
            maintenance(populate(connect(server)))
        log = Path("server.log").read_text()
        assert bool(re.search("withheld.*private", log)) == (level == "debug"), log
        assert level == "debug" or not re.search("private|dropped_lines", log), log
        os.chdir("..")


def stored_rows(admin):
    for name in ("mine", "theirs"):
        admin.sql(f"""
            CREATE VIRTUAL TABLE {name}_keys USING keyspace('{name}');
            CREATE VIRTUAL TABLE {name}_text USING fts5(v, content = {name}, content_rowid = id);
            INSERT INTO {name}(id, v) VALUES (77, 'ok');
            INSERT INTO {name}_text({name}_text) VALUES ('rebuild');
            SELECT v FROM {name}_text('ok');
            CREATE VIRTUAL TABLE {name}_words USING fts5(v);
            CREATE VIRTUAL TABLE {name}_terms USING fts5vocab({name}_words, row);
            CREATE VIEW {name}_view AS FROM keyspace('{name}');
            CREATE MATERIALIZED VIEW {name}_copy REFRESH ON DEMAND AS FROM keyspace('{name}')""")
    admin.sql("SELECT bucket_create('pre');"
              "CREATE VIRTUAL TABLE pre_keys USING keyspace(pre); CREATE TABLE paths(path);"
              "INSERT INTO pre_keys(key, value) VALUES ('mine/1', 1), ('theirs/1', 2)")
    queries = (
        "FROM keyspace('@')", "FROM @_keys", "SELECT object_get('@', 'a/1')",
        "FROM object_list('@')", "FROM queue_messages('@')", "FROM topic_read('@')",
        "FROM doc_find('@_docs', '{}')", "FROM doc_aggregate('@_docs', '[]')",
        "FROM @_view", "FROM @_copy", "SELECT v FROM @_text('ok')", "FROM @_terms",
        "FROM keyspace WHERE keyspace = '@'", "SELECT object_get('' || '@', 'a/1')",
        "FROM keyspace('pre') WHERE key GLOB '@/*'",
        "SELECT object_get('pre', '@/' || id) FROM mine",
        "SELECT object_get('pre', iif(value < 900, 'also/', '@/') || value)"
        "  FROM generate_series(1, 1000)",
        """FROM doc_aggregate('mine_docs', '[{"$\\u0075nionWith": "@_docs"}]')""",
        """FROM doc_aggregate('mine_docs', '[{"$lookup": {"from": "@_docs", "as": "x",
            "localField": "_id", "foreignField": "_id"}}]')""")
    tables = ("stored paths mine_words mine_text theirs_text mine_terms theirs_terms mine_view "
              "theirs_view mine_copy theirs_copy outer_view")
    user = admin.scoped(
        grants("read", "mine") + " read:collection:mine_docs read:keyspace:pre:mine/ "
        "read:bucket:pre:mine/ read:bucket:pre:also/ " +
        " ".join(f"read:table:{name}" for name in tables.split()))

    def expect(status, query, view="stored"):
        reply = user.request("POST", "/v1/sql", {"sql": f"FROM {view}"})
        assert reply.status == status, (query, reply)
        return reply.json().get("error")

    def restore(query):
        """Stores the rows as a dump does, with no record of their origin."""
        admin.sql(f"CREATE MATERIALIZED VIEW dumped REFRESH ON DEMAND AS {query};"
                  f"CREATE DEFERRED MATERIALIZED VIEW stored REFRESH ON DEMAND AS {query}")
        columns = admin.sql("SELECT name FROM pragma_table_info('dumped')")
        quoted = ", ".join('quote("{}")'.format(name.replace('"', '""')) for name, in columns)
        rows = [f"({', '.join(row)})" for row in admin.sql(f"SELECT {quoted} FROM dumped")]
        if rows:
            admin.sql(f"REFRESH MATERIALIZED VIEW stored INSERT VALUES {', '.join(rows)}")
        admin.sql("DROP VIEW dumped")

    for name, status in (("mine", 200), ("theirs", 403)):
        for query in (each.replace("@", name) for each in queries):
            admin.sql(f"CREATE MATERIALIZED VIEW stored REFRESH ON DEMAND AS {query}")
            expect(status, query)
            admin.sql("DROP VIEW stored")
            restore(query)
            expect(status, ("restored", query))
            admin.sql("DROP VIEW stored")

    # Without a record, a change of the input must not make forbidden rows readable.
    admin.sql("SELECT object_put('pre', 'theirs/1', 'private')")
    for status, query in (
            (403, "SELECT object_get('pre', path) FROM paths"),
            (403, "SELECT k.key FROM paths CROSS JOIN keyspace('pre') k"),
            (200, "FROM paths"),
            (200, "SELECT random() FROM paths, range(2), generate_series(1, 2), json_each('1')")):
        admin.sql("INSERT INTO paths VALUES ('theirs/1')")
        restore(query)
        expect(status, query)
        admin.sql("DELETE FROM paths;"
                  "CREATE MATERIALIZED VIEW outer_view REFRESH ON DEMAND AS FROM stored")
        for view in ("stored", "outer_view"):
            message = expect(status, query, view)
            assert status == 200 or "refresh it" in message, message
        admin.sql("REFRESH MATERIALIZED VIEW stored")
        expect(status, "the outer view still has the old rows", "outer_view")
        admin.sql("REFRESH MATERIALIZED VIEW outer_view")
        expect(200, query, "outer_view")
        admin.sql("DROP VIEW outer_view; DROP VIEW stored")

    # An outer refresh does not run the inner query, so it cannot know that the rows are allowed.
    restore("FROM keyspace('mine')")
    admin.sql("CREATE MATERIALIZED VIEW outer_view REFRESH ON DEMAND AS FROM stored")
    assert "refresh it" in expect(403, "unknown origin", "outer_view")
    admin.sql("DROP VIEW outer_view; DROP VIEW stored")

    admin.sql("SELECT bucket_create('hidden'), object_put('theirs', 'name', 'hidden');"
              "CREATE MATERIALIZED VIEW stored REFRESH ON DEMAND AS"
              "  SELECT object_get(CAST(object_get('theirs', 'name') AS TEXT), 'x')")
    message = expect(403, "a computed name")
    assert "stored" in message and not re.search("hidden|theirs", message), message
    admin.sql("DROP VIEW stored")

    admin.sql("CREATE MATERIALIZED VIEW stored REFRESH ON DEMAND AS"
              "  SELECT object_get('pre', path) FROM paths; INSERT INTO paths VALUES ('theirs/1')")
    expect(200, "the refresh read nothing")
    admin.sql("REFRESH MATERIALIZED VIEW stored; UPDATE paths SET path = 'mine/1'")
    expect(403, "the query is now within the scope, but the rows are not")
    admin.sql("REFRESH MATERIALIZED VIEW stored")
    expect(200, "refreshed")
    assert admin.sql("PRAGMA integrity_check") == [["ok"]]


def keys(admin):
    admin.sql("CREATE VIRTUAL TABLE kv USING keyspace(mine);"
              "CREATE VIRTUAL TABLE alias USING keyspace(theirs)")
    user = admin.scoped("write:keyspace:mine:a/ read:keyspace:mine:r/ write:table:alias")
    assert user.call("GET", "/v1/kv") == {"keyspaces": ["mine"]}
    assert user.call("GET", "/v1/kv/mine?prefix=a/&from=0&to=z&count=true") == {"count": 1}
    for rest in ("", "/a", "/b/1", "?prefix=a", "?from=a/", "%00/a/1", "x/a/1"):
        user.denied("GET", f"/v1/kv/mine{rest}")
    user.denied("PUT", "/v1/kv/mine/r/1", 1)
    user.denied("PUT", "/v1/kv/mine/a/1", 1, {"Sdb-External-Fence": "f=9"})
    entries = [{"key": key, "value": "1"} for key in ("a/2", "r/1")]
    user.denied("POST", "/v1/kv/mine", {"entries": entries})
    assert user.sql("SELECT key FROM keyspace(?) WHERE key GLOB 'a/*'", "mine") == [["a/1"]]
    for key in (None, {"base64": "AA=="}):
        assert user.sql("SELECT key FROM keyspace('mine') WHERE key = ?", key) == []
    user.call("POST", "/v1/kv/mine", {"entries": entries[:1]})
    admin.call("POST", "/v1/kv/mine", {"entries": entries})
    user.sql("INSERT INTO kv VALUES ('a/3', 1); UPDATE kv SET value = 2 WHERE key = 'a/1';"
             "DELETE FROM kv WHERE key IN ('a/2', 'a/3', NULL)")
    user.sql_denied("FROM kv", "FROM alias", "FROM kv WHERE key BETWEEN 'a/' AND 'a0'",
                    "FROM kv WHERE key IN ('a/1', 'b/1')", "FROM kv WHERE key GLOB 'a*'",
                    "FROM keyspace_blobs WHERE keyspace = 'theirs'", "DELETE FROM kv",
                    "INSERT INTO alias VALUES ('a/9', 1)", "DELETE FROM kv WHERE key = 'r/1'",
                    "UPDATE kv SET key = 'r/9' WHERE key = 'a/1'",
                    "UPDATE kv SET key = 'a/9' WHERE key = 'r/1'")

    redis = user.redis("mine")
    assert redis.call("MGET", "a/1", "r/1") == ["2", "1"] and redis.call("KEYS", "a/*") == ["a/1"]
    assert redis.call("SCAN", 0, "MATCH", "r/*")[1] == ["r/1"]
    redis_denied(redis, "MGET a/1 b/1", "MSET a/1 1 r/1 1", "RENAME b/1 a/1", "RENAME a/1 b/1",
                 "KEYS a*", "SCAN 0 MATCH a/* MATCH *", "DBSIZE", "FLUSHDB")
    redis.call("MULTI")
    redis_denied(redis, "SELECT theirs", "GET b/1")
    redis.call("DISCARD")
    redis.send(("SET", "a/1", 3), ("SELECT", "theirs"), ("GET", "a/1"), ("SET", "a/1", 3))
    assert [redis.input.readline()[:3] for _ in range(4)] == [b"+OK", b"+OK", b"-NO", b"-NO"]

    feed = user.websocket(op="subscribe")
    assert feed.read()["type"] == "subscribed"
    admin.sql("INSERT INTO alias VALUES ('a/x', 1); INSERT INTO kv VALUES ('b/x', 1), ('a/x', 1)")
    admin.redis("mine").call("FLUSHDB")
    changes = []
    while not changes or changes[-1]["kind"] != "load":
        changes += feed.read().get("changes", [])
    assert changes[-2:] == [{"kind": "put", "keyspace": "mine", "key": "a/x", "value": "1"},
                            {"kind": "load", "keyspace": "mine"}], changes
    assert "theirs" not in str(changes) and "b/" not in str(changes), changes
    feed.disconnect()


def objects(admin):
    user = admin.scoped("write:bucket:mine:a/")
    s3 = user.s3()
    s3("HEAD", "/mine")
    s3("PUT", "/mine/a/2", x_amz_copy_source="mine/a/1")
    assert s3("GET", "/mine", query={"prefix": "a/"}).all("Key") == ["a/1", "a/2"]
    assert len(user.call("GET", "/v1/objects/mine?prefix=a/")["objects"]) == 2
    assert user.sql("SELECT count(*) FROM object_list('mine', ?)", "a/") == [[2]]
    upload = s3("POST", "/mine/a/3", query="uploads").one("UploadId")
    for source in ("mine/b/1", "theirs/a/1"):
        for query in (None, {"uploadId": upload, "partNumber": 1}):
            s3("PUT", "/mine/a/3", query=query, x_amz_copy_source=source, expect="AccessDenied")
        s3.send("GET", s3.presign("GET", f"/{source}"), expect="AccessDenied")
        user.denied("GET", f"/v1/objects/{source}")
    upload = admin.s3()("POST", "/mine/b/3", query="uploads").one("UploadId")
    s3("PUT", "/mine/a/3", "x", {"uploadId": upload, "partNumber": 1}, expect="NoSuchUpload")
    later = admin.scoped("read:bucket:mine:b/")
    for kind in ("objects", "versions", "uploads"):
        page = later.call("GET", f"/v1/objects/mine?list={kind}&prefix=b/&after=0")
        assert [entry["key"][:2] for entry in page["objects"]] == ["b/"], page
    s3("GET", "/mine", expect="AccessDenied")
    s3("PUT", "/mine", query="acl", x_amz_acl="public-read", expect="AccessDenied")
    delete = "<Delete><Object><Key>a/1</Key></Object><Object><Key>{}</Key></Object></Delete>"
    s3("POST", "/mine", delete.format("b/1"), "delete", expect="AccessDenied")
    s3("GET", "/mine/a/1")
    s3("POST", "/mine", delete.format("a/2"), "delete")
    for method in ("GET", "PUT", "DELETE"):
        user.denied(method, "/v1/objects/mine")
    user.sql_denied("SELECT object_get('mine', 'b/1')", "FROM object_list('mine')",
                    "SELECT bucket_create('mine', 'a/')")
    assert admin.s3()("GET", "/mine").all("Key") == ["b/1"]


def messaging(admin):
    user = admin.scoped(grants("write", "mine") + " write:collection:new read:collection:mine_docs")
    user.call("POST", "/v1/docs/new", {"_id": 1})
    user.call("POST", "/v1/docs/new/update", {"filter": {}, "update": {"$set": {"n": 1}}})
    assert user.call("GET", "/v1/docs/new/indexes") == {"indexes": []}
    for name, attempt in (("mine_docs", user.call), ("theirs_docs", user.denied)):
        lookup = {"from": name, "localField": "_id", "foreignField": "_id", "as": "x"}
        attempt("POST", "/v1/docs/new/aggregate", {"pipeline": [{"$lookup": lookup}]})
        search = {"from": name, "startWith": 1, "connectFromField": "a", "connectToField": "b",
                  "as": "x"}
        for stage in ({"$graphLookup": search}, {"$unionWith": name}):
            attempt("POST", "/v1/docs/new/aggregate", {"pipeline": [stage]})
        user.denied("POST", "/v1/docs/new/materialize", {"pipeline": [{"$merge": name}]})
        attempt("POST", "/v1/docs/new/materialize",
                {"pipeline": [{"$lookup": lookup}, {"$merge": "new"}]})
        for source in (name, f"doc_find('{name}', '{{}}')", f"doc_aggregate('{name}', '[]')",
                       f"doc_indexes('{name}')", f"doc_validator('{name}')"):
            attempt("POST", "/v1/sql", {"sql": f"SELECT * FROM {source}"})

    address = free_address()  # reserved for this test, and nothing listens there
    hook = {"push_url": f"http://{address}/secret", "max_attempts": 1}
    user.denied("PUT", "/v1/queues/mine", hook)
    admin.scoped(f"write:queue:mine write:webhook:{address[:-1]}").denied(
        "PUT", "/v1/queues/mine", hook)
    user.sql_denied("SELECT queue_create('mine', '{}')", "FROM queue_list()")
    assert "secret" not in str(admin.call("GET", "/v1/queues"))
    admin.scoped(f"write:queue:mine write:webhook:{address}").call("PUT", "/v1/queues/mine", hook)
    assert "secret" in str(admin.call("GET", "/v1/queues"))
    user.sql("SELECT queue_send(?, 'x')", "mine")
    wait_for(lambda: user.call("GET", "/v1/queues/mine")["dead"], "the failed delivery")
    for rest in ("", "/mine", "/mine/dead"):
        assert "secret" not in str(user.call("GET", f"/v1/queues{rest}"))

    redis = user.redis()
    redis.call("XADD", "mine", "*", "value", "x")
    assert user.sql("SELECT count(*) FROM topic_read('mine')") == [[1]]
    redis_denied(redis, "XREAD STREAMS mine theirs 0 0", "XLEN theirs/0",
                 "XREADGROUP GROUP streams mine STREAMS theirs >")
    redis = admin.scoped("write:keyspace:redis").redis()
    redis_denied(redis, "XLEN theirs")
    assert redis.call("KEYS", "*") == [] and redis.call("DEL", "theirs") == 0


def hidden_webhook(admin: User) -> None:
    path, other = "/v1/queues/mine", free_address()
    user = admin.scoped(f"write:queue:mine write:queue:new write:webhook:{other}")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        def next_push() -> bytes:
            user.call("POST", f"{path}/messages", {"body": "x"})
            with listener.accept()[0] as peer, peer.makefile("rb") as lines:
                return b"".join(iter(lambda: lines.readline().strip(), b""))

        listener.settimeout(120)
        address = f"127.0.0.1:{listener.getsockname()[1]}"
        hook = {"push_url": f"http://{address}/old", "push_concurrency": 2}
        admin.call("PUT", path, {**hook, "push_authorization": "secret"})
        user.call("PUT", path, {"max_attempts": 1})
        for body in ({"push_url": ""}, {"push_authorization": ""},
                     {"push_url": f"http://{other}/"}):
            reply = user.request("PUT", path, body)
            assert reply.status == 403 and address.encode() not in reply.body, reply
        assert admin.call("GET", path)["options"].items() >= {**hook, "max_attempts": 1}.items()
        assert b"secret" in next_push()
        owner = admin.scoped(f"write:queue:mine write:webhook:{address}")
        owner.call("PUT", path, {"push_url": f"http://{address}/new", "max_attempts": 1})
        head = next_push()
        assert b"/new" in head and b"secret" not in head, head
        for client, body in (owner, {"push_url": ""}), (admin, {"max_attempts": 1}):
            admin.call("PUT", path, {**hook, "max_attempts": 1})
            client.call("PUT", path, body)
            assert "push_url" not in admin.call("GET", path)["options"]
    user.call("PUT", "/v1/queues/new", {"max_attempts": 3})
    assert user.call("GET", "/v1/queues/new")["options"]["max_attempts"] == 3


def sources(admin: User) -> None:
    for name in "a", "b":
        admin.sql(f"CREATE TABLE {name}(e VECTOR(2)); INSERT INTO {name} VALUES ('[1,2]');"
                  f"CREATE INDEX {name}_near ON {name} USING vector(e)")
    user = admin.scoped("read:table:a read:table:b_near read:keyspace:k:r/ write:keyspace:k:w/")
    nearest = "SELECT id FROM vector_top_k('{}_near', '[1,2]', 1)"
    assert user.sql(nearest.format("a")) == admin.sql(nearest.format("b")) == [[1]]
    user.sql_denied(nearest.format("b"), nearest.format("main.b"))

    admin.redis("k").call("SADD", "r/s", "x")
    redis = user.redis("k")
    assert redis.call("COPY", "r/s", "w/c") == redis.call("SUNIONSTORE", "w/s", "r/s", "w/c") == 1
    for form in ("COPY {1} {0}", "BITOP OR {} {}", "PFMERGE {} {}", "ZRANGESTORE {} {} 0 1",
                 "GEOSEARCHSTORE {} {} FROMLONLAT 0 0 BYRADIUS 1 m",
                 *(form % verb for verb in ("DIFF", "INTER", "UNION")
                   for form in ("S%sSTORE {} {}", "Z%sSTORE {} 1 {}"))):
        assert redis.call(*form.format("w/1", "r/1").split()) in (0, "OK")
        redis_denied(redis, form.format("r/1", "w/1"), form.format("w/1", "x/1"))
    redis_denied(redis, "SMOVE r/s w/s x", "RENAME r/s w/s", "COPY r/s w/s DB 1")
    admin.redis().call("XADD", "stream", "*", "value", "x")
    redis_denied(admin.scoped("read:keyspace:redis write:keyspace:redis:w read:topic:w").redis(),
                 "COPY stream w")


def connect(server):
    return User(server.address, server.facts["resp"], server.token)


def earlier():
    with serve(SDB, *OPTIONS) as server:
        user = populate(connect(server)).scoped(grants("write", "mine"))
        key = user.call("GET", "/v1/s3/credentials")
    with serve(os.environ["SDB_EARLIER"], *OPTIONS) as server:
        admin, user.address = connect(server), server.address
        assert user.request("GET", "/v1/kv").status == 401
        assert len(admin.call("GET", "/v1/tokens")["tokens"]) == 1
        s3_client.Client(**{**key, "endpoint": admin.s3().endpoint})(
            "GET", "/", expect="InvalidAccessKeyId")
        scoped = {"name": "n", "scope": "read:table:t"}
        for body in (scoped, {**scoped, "role": "read"}):
            assert admin.request("POST", "/v1/tokens", body).status == 400
    with serve(SDB, *OPTIONS) as server:
        user.address = server.address
        assert user.call("GET", "/v1/kv") == {"keyspaces": ["mine"]}


def mixed_cluster():
    with Cluster(SDB, (), size=1) as cluster:
        cluster.sdb = os.environ["SDB_EARLIER"]
        new, old = cluster.nodes[0], cluster.add()
        cluster.wait_until_healthy()
        user = User(new.http, new.resp, cluster.token).scoped("write:keyspace:mine")
        assert User(old.http, old.resp, user.token).request("GET", "/v1/kv").status == 401
        new.call("POST", "/v1/cluster/transfer", {})
        wait_for(lambda: cluster.leader() is old, "the earlier release to lead")
        assert user.request("POST", "/v1/sql", {"sql": "", "prepare": "x"}).status in (401, 403)
        assert user.request("PUT", "/v1/kv/mine/k", 1).status == 401
        redis_denied(user.redis("theirs"), "SET k v")


if sys.argv[2] == "earlier":
    earlier()
    mixed_cluster()
elif sys.argv[2] == "withheld_log":
    withheld_log()
else:
    with serve(SDB, *OPTIONS) as running:
        globals()[sys.argv[2]](populate(connect(running)))
