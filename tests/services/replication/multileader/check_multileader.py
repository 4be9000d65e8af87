# SPDX-License-Identifier: Apache-2.0
"""check_multileader.py SDB CASE: runs one case of multileader.sh in the current folder."""
import contextlib
import http.client
import json
import shutil
import socket
import subprocess
import sys
import time

from sdb_server import serve

SDB = sys.argv[1]


def sdb(command, status=0, stdin=""):
    result = subprocess.run([SDB, *command.split()], input=stdin, capture_output=True, text=True)
    assert result.returncode == status, (command, result)
    return result.stderr if status else result.stdout


def call(server, method, path, body=None, context=None):
    """Returns the status, the body and the context."""
    headers = {"Authorization": f"Bearer {server.token}"} if server.token else {}
    if context:
        headers["Sdb-Context"] = context
    with contextlib.closing(http.client.HTTPConnection(server.address)) as connection:
        connection.request(method, "/v1/" + path, body, headers)
        reply = connection.getresponse()
        return reply.status, reply.read().decode(), reply.headers["Sdb-Context"]


def wait_for(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.005)


def sync():
    sdb("sync enable a.sdb notes")
    sdb("kv put a.sdb notes old 1")
    shutil.copy("a.sdb", "b.sdb")
    assert "policy siblings" in sdb("sync a.sdb b.sdb --policy lww", 1)
    with serve(SDB, database="a.sdb") as a, serve(SDB, database="b.sdb") as b:
        both = (f"sync http://{a.address} http://{b.address} --json --token-file a.sdb.token "
                "--token-file-b b.sdb.token")
        b.request("DELETE", "/v1/kv/notes/old")
        for key in "xyz":
            a.request("PUT", f"/v1/kv/notes/{key}", b"a")
            sdb(f"kv put b.sdb notes {key} b")  # through the server, which owns the file
        b.request("PUT", "/v1/sync/other", {"policy": "lww"})
        assert [json.loads(line)["conflicts"] for line in sdb(both).splitlines()] == [3, 0]
        assert call(a, "GET", "kv/notes/old")[0] == 404
        assert a.request("GET", "/v1/sync")["keyspaces"][1]["policy"] == "lww"
        page = a.request("GET", "/v1/sync/notes/conflicts?after=x&limit=1")
        [conflict] = page["conflicts"]
        assert page["more"] and [s["value"] for s in conflict["siblings"]] == ["b", "a"]
        assert call(a, "PUT", "sync/notes/conflicts/x", "ab", conflict["context"])[0] == 409
        assert call(a, "PUT", "sync/notes/conflicts/y", "ab", conflict["context"])[0] == 204
        sdb("sync resolve b.sdb notes x --pick 2")
        sdb("sync resolve b.sdb notes z -", stdin="typed")
        sdb("sync a.sdb b.sdb")
        again = json.loads(sdb(both + " notes"))
        assert again["updated_a"] == again["updated_b"] == again["conflicts"] == 0, again
        assert call(a, "POST", "sync", "garbage")[0] == 400
        assert call(a, "PUT", "sync/sdb%2Ftokens")[0] == 403
        sdb(f"sync http://{b.address} c.sdb --token-file b.sdb.token")
    assert sdb("kv scan c.sdb notes").split() == ["x", "a", "y", "ab", "z", "typed"]

    sdb("kv put a.sdb todo k old")
    sdb("sync a.sdb c.sdb todo --policy lww")
    sdb("export c.sdb c.dump --format dump")
    sdb("kv put a.sdb todo k new")
    sdb("import restored.sdb c.dump --format dump")
    sdb("sync a.sdb restored.sdb todo")
    assert sdb("kv get restored.sdb todo k").strip() == "new"


def killed():
    sdb("a.sdb", stdin="create notes\nuse notes\nbegin\n" +
        "".join(f"put k{i} v{i}\n" for i in range(10000)) + "commit\n")
    with serve(SDB, "--no-auth", database="b.sdb") as b:
        b.request("PUT", "/v1/kv/notes/own", b"b")
        with subprocess.Popen([SDB, "sync", "a.sdb", f"http://{b.address}", "notes"]) as client:
            wait_for(lambda: b.request("GET", "/v1/kv/notes?limit=1")["more"])
            client.kill()
            b.process.kill()
    assert json.loads(sdb("sync a.sdb b.sdb --json"))["conflicts"] == 0
    entries = sdb("kv scan a.sdb notes")
    assert entries == sdb("kv scan b.sdb notes") and entries.count("\n") == 10001


def reserve_address(stack):
    """The port stays bound, so that only a listener that asks for it can have it."""
    holder = stack.enter_context(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return "%s:%d" % holder.getsockname()


def leaderless():
    def options(index, **changes):
        settings = {"members": ",".join(addresses), "self": addresses[index], "timeout": "60s",
                    "keyspaces": "carts,prefs:policy=lww", "handoff_interval": "1d",
                    "anti_entropy_interval": "1d", **changes}
        return ["--secret-file=secret", *(f"--set=leaderless.{k}={v}" for k, v in settings.items())]

    def start(index, database, **changes):
        return stack.enter_context(serve(SDB, *options(index, **changes), database=database))

    def kill(*servers):
        for server in servers:
            server.process.kill()
            server.process.wait()

    def has(server, key, value):
        return call(server, "GET", f"leaderless/{key}?local=true")[1] == value

    with contextlib.ExitStack() as stack:
        addresses = [reserve_address(stack) for _ in range(3)]
        a, b, c = (start(i, f"{i}.sdb") for i in range(3))
        for server, value in (a, "tea"), (b, "jam"):
            assert call(server, "PUT", "leaderless/carts/k?w=3", value)[0] == 204
        status, body, context = call(c, "GET", "leaderless/carts/k")
        assert status == 300 and len(json.loads(body)["siblings"]) == 2
        assert call(a, "PUT", "leaderless/carts/other", "", context)[0] == 400
        assert call(a, "PUT", "leaderless/carts/k", "x" * (2**20 + 1))[0] == 413
        for command in ("kv put 0.sdb carts k v", "kv get 0.sdb carts k", "kv del 0.sdb carts k",
                        "export 0.sdb carts out.csv", "sync 0.sdb 1.sdb carts"):
            assert "is leaderless" in sdb(command, 1)
        assert "is leaderless" in sdb("0.sdb", 1, "put carts k v\n")

        kill(c)
        wait_for(lambda: a.request("GET", "/v1/leaderless")["members"][2]["state"] == "down")
        assert call(a, "PUT", "leaderless/carts/k", "tea,jam", context)[0] == 204
        for value in "light", "dark":
            assert call(a, "PUT", "leaderless/prefs/k", value)[0] == 204
        c = start(2, "2.sdb")
        assert not has(c, "carts/k", "tea,jam")
        assert call(c, "GET", "leaderless/carts/k?r=3")[1] == "tea,jam"
        wait_for(lambda: has(c, "carts/k", "tea,jam"))  # by read repair

        kill(a, b)
        assert not has(c, "prefs/k", "dark")
        a = start(0, "0.sdb", handoff_interval="20ms", timeout="100ms")
        wait_for(lambda: has(c, "prefs/k", "dark"))  # by a hint from before the restart
        assert call(a, "GET", "leaderless/carts/k?r=3")[0] == 503
        status, body, _ = call(a, "PUT", "leaderless/carts/new?w=3", "maybe")
        assert status == 504 and json.loads(body)["outcome"] == "unknown"

        for keyspaces, error in ("prefs", "policy lww"), ("x:n=4", "n must"), ("x:q", "expected"):
            arguments = " ".join(options(1, keyspaces=keyspaces))
            assert error in sdb(f"serve 1.sdb --listen 127.0.0.1:0 {arguments}", 1)
        b = start(1, "empty.sdb", anti_entropy_interval="20ms")
        wait_for(lambda: has(b, "prefs/k", "dark") and has(b, "carts/k", "tea,jam"))
        assert call(b, "DELETE", "leaderless/carts/k")[0] == 204
        assert call(c, "GET", "leaderless/carts/k")[0] == 404
        b.token = None
        assert call(b, "GET", "leaderless/carts/k")[0] == 401


{"sync": sync, "killed": killed, "leaderless": leaderless}[sys.argv[2]]()
