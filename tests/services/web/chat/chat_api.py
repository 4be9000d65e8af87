# SPDX-License-Identifier: Apache-2.0
"""Checks /v1/chat. usage: chat_api.py SDB CHECK, in an empty folder."""
import base64
import glob
import http.server
import io
import json
import os
import re
import select
import socket
import struct
import subprocess
import sys
import time
import zlib
from urllib.parse import quote

from chat_user import CHAT, PASSWORD, Socket, User, metric, png, register
from cluster_harness import wait_for
from sdb_server import serve

SDB = sys.argv[1]
IS_FULL = os.environ.get("SDB_TEST_FULL") == "1"
SECRET = "zanzibar"
ANY = range(200, 500)


def chat_server(*settings):
    options = [f"--set=chat.{setting}" for setting in settings]
    return serve(SDB, *CHAT, "--set=shutdown_timeout=0", *options)


def texts(messages):
    return [message.get("text") for message in messages if message["kind"] == "text"]


def pushed(events):
    return [event["message"] for event in events if event["type"] == "message"]


def search(user, words, rest=""):
    return texts(user.call("GET", f"search?q={quote(words)}{rest}")["messages"])


def login(server, name, password=PASSWORD, status=200):
    reply = User(server.address).call("POST", "login", {"name": name, "password": password}, status)
    return User(server.address, reply["token"], name) if status == 200 else reply["error"]


def check_accounts():
    with chat_server("login_rate=100") as server:
        guest, operator = User(server.address), User(server.address, server.token)
        unknown = login(server, "a", status=403)
        a, = register(server.address, "A")
        assert login(server, "a", "another password", 403) == unknown
        guest.call("POST", "register", {"name": "a", "password": PASSWORD}, 409)
        for name in ["", "a/b", "..", "ä", "a" * 33, "b\0", 7, None]:
            guest.call("POST", "register", {"name": name, "password": PASSWORD}, 400)
        guest.call("POST", "register", {"name": "b", "password": "short"}, 400)
        with socket.create_connection(tuple(server.address.split(":"))) as link:
            link.sendall(b"POST /v1/chat/login HTTP/1.0\r\nContent-Length: 999999\r\n\r\n")
            assert b" 413 " in link.recv(100)
        for path in glob.glob("test.sdb*") + ["server.log"]:
            if os.path.isfile(path):
                with open(path, "rb") as file:
                    assert not re.search(f"{PASSWORD}|{a.token}".encode(), file.read()), path

        endings = [lambda user: user.call("POST", "logout"),
                   lambda _: a.call("PUT", "me/password",
                                    {"password": PASSWORD, "new_password": PASSWORD}),
                   lambda _: operator.call("PUT", "users/a", {"password": PASSWORD}),
                   lambda _: operator.call("PUT", "users/a", {"disabled": True})]
        a.call("PUT", "me/password", {"password": "wrong", "new_password": PASSWORD}, 403)
        for end_login in endings:
            device = login(server, "a")
            events = Socket(device)
            end_login(device)
            assert events.receive() == {"type": "close", "code": 1008}
            device.call("GET", "me", status=401)
        assert "disabled" in login(server, "a", status=403)

    with chat_server("registration=off", "login_rate=1", "address_rate=5", "login_ttl=1ms",
                     "password_cost=5") as server:
        User(server.address).call("POST", "register", {"name": "b", "password": PASSWORD}, 403)
        server.request("PUT", "/v1/chat/users/b", {"password": PASSWORD})
        server.request("PUT", "/v1/chat/users/a", {"disabled": False})
        a = login(server, "a")
        login(server, "b")
        assert "chat.login_rate" in login(server, "a", status=429)
        assert any("chat.address_rate" in login(server, "a", status=429) for _ in range(9))
        time.sleep(0.01)
        a.call("GET", "me", status=401)


def check_messages():
    with chat_server() as server:
        a, b = register(server.address, "a", "b")
        created = a.call("POST", "conversations", {"with": "b"}, 201)
        assert b.call("POST", "conversations", {"with": "a"}, 200)["id"] == created["id"] == 1
        path, events = "conversations/1", Socket(a)
        sent = [a.send(path, f"Café number{i}", client_id=str(i)) for i in range(7)]
        assert pushed(events.drain()) == sent
        server.process.kill()

    with chat_server() as server:
        a.address = b.address = server.address
        events = Socket(a)
        assert a.send(path, "again", 200, client_id="6") == sent[6] and events.drain() == []
        synced, after, page = [], {}, {"more": True}
        while page["more"]:
            page = b.call("POST", "sync", {"after": after, "limit": 3})
            synced += page["conversations"][0]["messages"]
            after = {1: page["conversations"][0]["cursor"]}
        assert synced[1:] == sent and [each["seq"] for each in synced] == list(range(1, 9))
        assert b.call("GET", f"{path}/messages?before=5&limit=2") == {
            "messages": [sent[2], sent[1]], "more": True}

        b.call("POST", f"{path}/receipts", {"delivered": 6, "read": 3})
        events.until(type="receipts", delivered_to_all=6, read_by_all=3)
        b.call("POST", f"{path}/receipts", {"read": 2})
        b.call("POST", f"{path}/receipts", {"read": 9}, 400)
        b.send(path, "a reply acknowledges nothing", client_id="6")
        assert a.call("GET", path)["read_by_all"] == 3
        assert b.call("POST", "sync")["conversations"][0]["messages"][:-1] == sent[5:]

        events.send(op="watch", users=["b"])
        events.until(user="b", online=False)
        other = Socket(b)
        events.until(user="b", online=True)
        other.send(op="typing", conversation=1)
        events.until(type="typing", user="b")
        other.drain()
        for frame in ({"op": "typing", "conversation": 99}, {"op": "watch", "users": ["a"]},
                      {"op": "ping"}, {"op": "unknown"}):
            other.send(**frame)
        replies = [other.receive()["type"] for _ in range(4)]
        assert replies == ["error", "presence", "pong", "error"], replies
        other.close()
        events.until(user="b", online=False)

        assert search(b, "cafe NUMB", "&offset=1&limit=2") == texts([sent[5], sent[4]])
        assert search(b, '"café number3"') == search(b, "number3 - café?") == ["Café number3"]
        assert search(b, '"number3 café"') == search(b, "!!!") == []
        b.call("DELETE", f"{path}/messages/5", status=403)
        a.call("DELETE", f"{path}/messages/5")
        assert search(b, "number3") == [] and pushed(events.drain())[-1]["target"] == 5
        assert "number3" not in str(b.call("GET", f"{path}/messages"))
        a.send(path, "", 400)
        a.send(path, "x" * 16385, 413)

        b.call("PUT", "contacts/a", {"blocked": True})
        assert b.call("GET", "contacts")["contacts"] == [
            {"name": "a", "display_name": "a", "online": True, "blocked": True}]
        a.send(path, "blocked", 403)
        a.call("POST", "conversations", {"title": "t", "members": ["b"]}, 403)
        b.call("DELETE", "contacts/a")
        a.call("POST", f"{path}/members", {"members": ["b"]}, 400)
        leave_direct(a, b, path)
        administer_group(a, b)
        large_group_is_linear(server)


def leave_direct(a, b, path):
    def history(user):
        return texts(user.call("GET", f"{path}/messages")["messages"])

    a.call("DELETE", f"{path}/members/b", status=400)
    b.call("PUT", "contacts/a", {"blocked": True})
    b.call("DELETE", f"{path}/members/b")
    a.send(path, "blocked", 403)
    a.call("POST", "conversations", {"with": "b"}, 200)
    assert b.call("GET", "conversations")["conversations"] == [] and history(a)
    a.call("DELETE", f"{path}/members/a")
    a.call("POST", "conversations", {"with": "b"}, 403)
    b.call("DELETE", "contacts/a")
    assert a.call("POST", "conversations", {"with": "b"}, 200)["members"] == 1
    a.send(path, "back")
    assert history(a) == history(b) == ["back"] and b.call("GET", path)["members"] == 2


def administer_group(a, b):
    group = a.create_group(b, b)
    b.call("PUT", group, {"title": "t"}, 403)
    b.call("PUT", f"{group}/members/b", {"admin": True}, 403)
    b.call("POST", f"{group}/members", {"members": ["a"]}, 403)
    b.call("DELETE", f"{group}/members/a", status=403)
    a.call("POST", f"{group}/members", {"members": ["unknown"]}, 404)
    a.call("DELETE", f"{group}/members/a", status=409)
    a.call("PUT", f"{group}/members/b", {"admin": True})
    a.call("PUT", f"{group}/members/a", {"admin": False})
    a.call("PUT", group, {"title": "t"}, 403)
    a.call("DELETE", f"{group}/members/a")
    b.call("PUT", group, {"title": "t"})
    assert [each["kind"] for each in b.call("GET", f"{group}/messages")["messages"]] == [
        "renamed", "left", "demoted", "promoted", "created"]
    assert b.call("GET", group)["members"] == 1


def large_group_is_linear(server):
    users = register(server.address, *(f"u{i}" for i in range(300 if IS_FULL else 20)))
    group = users[0].create_group(*users)
    frames = metric(server, "sdb_chat_frames_total")
    sockets = [Socket(user) for user in users]
    message = users[0].send(group, "to all")
    for user, events in zip(users, sockets):
        assert events.receive()["message"] == message
        user.call("POST", f"{group}/receipts", {"read": message["seq"]})
    sockets[0].until(read_by_all=message["seq"])
    assert metric(server, "sdb_chat_frames_total") - frames <= 3 * len(users)


def check_concurrency():
    def begin(token, route, body=""):
        link = socket.create_connection(tuple(server.address.split(":")), 60)
        link.sendall(f"{route} HTTP/1.0\r\nAuthorization: Bearer {token}\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return link

    with serve(SDB, *CHAT, "--set=workers=1", "--set=max_queue=24",
               "--set=shutdown_timeout=0") as server:
        a, b = register(server.address, "a", "b")
        endless = begin(server.token, "POST /v1/sql",
                        '{"sql": "SELECT count(*) FROM generate_series(1, 1000000000000)"}')
        wait_for(lambda: metric(server, "sdb_jobs") >= 1, "the query to take the worker")
        links = [begin(user.token, "GET /v1/chat/me") for user in [a] * 33 + [b]]
        # Accounts are identified in parallel, so any one of a's requests may be the refused one.
        assert select.select(links, [], [], 60)[0], "no request was refused"
        endless.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        endless.close()
        statuses = [int(link.recv(1000).split()[1]) for link in links]
        assert sorted(statuses[:33]) == [200] * 32 + [429] and statuses[33] == 200, statuses
        a.call("GET", "me")


def assert_hidden(what):
    assert SECRET not in str(what) and SECRET.encode().hex() not in str(what).lower(), what


def assert_cannot_read(user):
    for query in [SECRET, SECRET[:4], f'x") OR ("{SECRET}', "conversation: 000000000001"]:
        assert search(user, query) == []
    assert_hidden([user.call("POST", "sync", {"after": {1: 0}}),
                   user.call("POST", "sync", {"tail": 99}),
                   user.call("GET", f"search?q={SECRET}&conversation=1", status=ANY),
                   user.call("GET", "conversations/1/messages?before=4", status=ANY)])
    for part in ["attachment", "thumbnail"]:
        user.call("GET", f"conversations/1/messages/3/{part}", status=404)


def walk_routes(server, outsiders, clients):
    """Neither kind of token works for the other's routes, and a foreign conversation is absent."""
    open_routes = []
    for pattern, methods in server.request("GET", "/v1/openapi.json")["paths"].items():
        path = re.sub(r"\{.*?\}", "a", pattern.replace("{id}", "1").replace("{seq}", "3"))
        for method, route in ((key.upper(), value) for key, value in methods.items()):
            if route["security"] == [{"account": []}]:
                for token in ["", "chat_" + "0" * 64, server.token]:
                    User(server.address, token).call(method, path, status=401)
                for user in outsiders if "{id}" in pattern else []:
                    assert (user.call(method, path, status=404) ==
                            user.call(method, path.replace("s/1", "s/99"), status=404))
            elif route["security"]:
                outsiders[0].call(method, path, status=401)
                for client in clients if "chat" in route["tags"] else []:
                    client.call(method, path, status=403)
            elif path.startswith("/v1/"):
                open_routes.append(path)
    assert open_routes == ["/v1/chat", "/v1/chat/register", "/v1/chat/login"], open_routes


def try_database_token(server, client):
    def sql(text):
        return client.call("POST", "/v1/sql", {"sql": text}, ANY)

    for keyspace in ["sdb/chat", "sdb/chat/search", "sdb/objects"]:
        client.call("GET", f"/v1/kv/{quote(keyspace, safe='')}", status=403)
        client.call("PUT", f"/v1/sync/{quote(keyspace, safe='')}", status=403)
        assert "error" in sql(f'SELECT * FROM "{keyspace}"')
        feed = Socket(client, "/v1/ws")
        feed.send(op="subscribe", keyspaces=[keyspace])
        assert feed.receive()["type"] == "error"
    with socket.create_connection(("127.0.0.1", server.resp_port)) as redis:
        redis.sendall(f"AUTH {client.token}\r\nSELECT sdb/chat\r\n".encode())
        replies = redis.makefile()
        assert [replies.readline()[0] for _ in range(2)] == ["+", "-"]
    assert sql("SELECT * FROM sqlite_schema")["rows"] == []
    assert_hidden([sql(f"SELECT * FROM {name} LIMIT 99")
                   for name, in sql("PRAGMA module_list")["rows"]])
    # A public bucket of the same name is another bucket.
    assert sql("SELECT object_get('chat', '1/3/attachment')").get("rows") == [[None]]
    assert sql("SELECT * FROM object_versions('chat')")["rows"] == []
    # In the object store's keys, a private bucket's name has a leading slash.
    client.call("PUT", "/v1/objects/%2Fchat", status=(400, 403))
    client.call("GET", "/v1/objects/%2Fchat/1/3/attachment", status=(400, 404))
    assert client.call("GET", "/v1/objects/chat")["objects"] == []
    for part in ["attachment", "thumbnail"]:
        client.call("GET", f"/v1/objects/chat/1/3/{part}", status=404)


def check_privacy():
    with chat_server() as server:
        a, removed, stranger, late = register(server.address, "a", "removed", "stranger", "late")
        clients = [User(server.address, server.create_token(role)["token"], role)
                   for role in ["read", "write"]]
        feeds = [Socket(client, "/v1/ws") for client in clients]
        for feed in feeds:
            feed.send(op="subscribe")
            for room in ["1", "chat", "a", "conversations/1"]:
                feed.send(op="join", room=room)
            assert "error" not in str(feed.drain())
        sockets = {user: Socket(user) for user in [removed, stranger, late]}

        group = a.create_group(removed)
        stranger.create_group(removed)
        removed.send(group, SECRET, client_id="first")
        a.call("POST", f"{group}/attachments?name={SECRET}.png", png(8, 8))
        assert len(search(removed, SECRET)) == len(texts(pushed(sockets[removed].drain()))) == 2
        assert removed.call("GET", f"{group}/messages/3/attachment") == png(8, 8)
        a.call("DELETE", f"{group}/members/removed")
        a.send(group, f"{SECRET} again")
        assert sockets[removed].drain() == [{"type": "removed", "conversation": 1}]
        a.call("POST", f"{group}/members", {"members": ["late"]})

        for user, events in sockets.items():
            assert_cannot_read(user)
            assert_hidden(events.drain())
        sockets[stranger].send(op="typing", conversation=1)
        assert sockets[stranger].receive()["error"] == "no such conversation"
        walk_routes(server, [stranger, removed], clients)
        a.call("POST", f"{group}/members", {"members": ["removed"]})
        assert_cannot_read(removed)
        removed.send(group, "repeated", 404, client_id="first")

        server.request("PUT", "/v1/objects/chat")
        server.request("PUT", "/v1/kv/public/marker", b"")
        for client, feed in zip(clients, feeds):
            assert Socket(client).status == 401
            while "public" not in str(event := feed.receive()):
                assert not event.get("changes") and event["type"] != "message", event
            try_database_token(server, client)


def check_attachments():
    with chat_server("quota=300000") as server:
        a, b = register(server.address, "a", "b")
        group, data = a.create_group(b), os.urandom(200000)
        name = quote('"ä".html', safe="")
        upload = f"{group}/attachments?name={name}&text=caption&client_id="
        message = a.call("POST", upload + "1", data, 201)
        assert message["attachment"] == {"name": '"ä".html', "size": len(data)}
        assert a.call("POST", upload + "1", data, 200) == message
        assert b.call("GET", f"{group}/messages/2/attachment") == data
        assert b.reply.headers["Content-Type"] == "application/octet-stream"
        assert b.reply.headers["Content-Disposition"] == f"attachment; filename*=UTF-8''{name}"
        assert "chat.quota" in a.call("POST", upload + "2", data, 413)["error"]
        a.call("DELETE", f"{group}/messages/2")
        b.call("GET", f"{group}/messages/2/attachment", status=404)
        assert a.call("GET", "me")["stored_bytes"] == 0
        a.call("POST", f"{group}/attachments?name=a%0d%0ab", b"x", 400)
        a.call("POST", upload + "3", b"", 201)
        assert b.call("GET", f"{group}/messages/4/attachment") == b""


def check_thumbnails():
    from PIL import Image, ImageChops, ImageOps, ImageStat

    def upload(data):
        return a.call("POST", f"{group}/attachments?name=image", data)

    def parser_memory_kib(data):
        """What the child process touched for this image, by its page faults."""
        def faults():
            with open(f"/proc/{server.process.pid}/stat") as stat:
                return int(stat.read().rsplit(")", 1)[1].split()[8])
        before = faults()
        assert "thumbnail" in upload(data)["attachment"]
        return (faults() - before) * os.sysconf("SC_PAGESIZE") // 1024

    def compare(image, kind, **options):
        file = io.BytesIO()
        image.save(file, kind, **options)
        data = a.call("GET", f"{group}/messages/{upload(file.getvalue())['seq']}/thumbnail")
        expected = ImageOps.exif_transpose(Image.open(file)).convert("RGBA")
        expected.thumbnail((400, 400), Image.BOX)
        actual = Image.open(io.BytesIO(data)).convert("RGBA")
        assert actual.size == expected.size, (actual.size, expected.size)
        assert max(ImageStat.Stat(ImageChops.difference(actual, expected)).mean) < 4, options
        assert "cannot read" in upload(file.getvalue()[:-30])["attachment"]["thumbnail_error"]

    with chat_server() as server:
        a, = register(server.address, "a")
        group = a.create_group()
        image = Image.open(io.BytesIO(png(800, 64)))
        image.paste("red", (0, 0, 256, 32))
        for mode in ["RGB", "P", "L"]:
            compare(image.convert(mode), "PNG")
        compare(image.convert("P").resize((40, 30)), "PNG", transparency=bytes([128] * 256))
        for mode in ["L", "CMYK"]:
            compare(image.convert(mode).resize((3200, 64)), "JPEG", progressive=True)
        for orientation in range(1, 9):
            exif = Image.Exif()
            exif[0x112], exif.endian = orientation, "<>"[orientation % 2]
            compare(image, "JPEG", exif=exif)
        file = io.BytesIO()
        image.save(file, "JPEG")
        stray = file.getvalue().replace(b"\xff\xdb", b"\0\0\xff\xdb", 1)
        assert "thumbnail_error" not in upload(stray)["attachment"]
        image.putalpha(128)
        compare(image.resize((40, 30)), "PNG")
        huge = upload(png(1, 1, (60000, 60000)))
        assert "chat.max_pixels" in huge["attachment"]["thumbnail_error"]

        # Compressed metadata, here 200 MiB, is not inflated.
        text, before = zlib.compress(b"x" * 2**20), parser_memory_kib(png(1, 1))
        chunks = [b"zTXtk\0\0" + text, b"iTXtk\0\1\0\0\0" + text] * 100
        assert 0 < parser_memory_kib(png(1, 1, extra_chunks=chunks)) < before + 50 * 1024


def check_last_seen():
    def seen_by(user):
        return user.call("GET", "contacts")["contacts"][0].get("last_seen_ms")

    with serve(SDB, *CHAT, "--set=shutdown_timeout=3s") as server:
        a, b, c = register(server.address, "a", "b", "c")
        for user in b, c:
            user.call("PUT", "contacts/a", {})
        a.call("PUT", "contacts/c", {"blocked": True})
        assert seen_by(b) is None
        events = Socket(a)
        events.drain()
        assert seen_by(b) is None
        left_ms = int(time.time() * 1000)
        events.close()
        deadline = time.monotonic() + 60
        while (seen_by(b) or 0) < left_ms:
            assert time.monotonic() < deadline
        assert seen_by(c) is None
        events = Socket(b)  # the shutdown closes it
        events.drain()
        time.sleep(0.002)  # the time of connecting must not count
        left_ms = int(time.time() * 1000)
        a.call("PUT", "contacts/b", {})
    with chat_server() as server:
        a.address = b.address = server.address
        assert seen_by(a) >= left_ms and seen_by(b)
        a.call("PUT", "me", {"hide_last_seen": True})
        assert a.call("GET", "me")["hide_last_seen"] and seen_by(b) is None


def check_crashing_decoder():
    names = "begin_read_from_memory", "finish_read", "write_to_memory", "free"
    source = "".join(f"void png_image_{name}(void) {{ __builtin_trap(); }}" for name in names)
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", "libpng16.so.16", "-"], input=source,
                   text=True, check=True)
    os.environ["LD_LIBRARY_PATH"] = os.getcwd()
    with chat_server() as server:
        a, = register(server.address, "a")
        group = a.create_group()
        sent = a.call("POST", f"{group}/attachments?name=a.png", png(1, 1))
        assert "image parser crashed" in sent["attachment"]["thumbnail_error"], sent
        assert a.call("GET", f"{group}/messages/2/attachment") == png(1, 1)


def check_notifications():
    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.wfile.write(b"HTTP/1.0 204 No Content\r\n\r\n")

    def recipients():
        rows = server.sql("SELECT * FROM notify_messages()")
        assert_hidden(rows)
        return re.findall(r"'chat:(\w+)'", str(rows))

    bodies = []
    with chat_server("notify_provider=hook") as server, \
            http.server.HTTPServer(("127.0.0.1", 0), Hook) as hook:
        server.request("PUT", "/v1/notifications/providers/hook", {
            "type": "webhook", "secret": "whsec_" + base64.b64encode(os.urandom(32)).decode()})
        users = register(server.address, SECRET, "offline", "online", "removed", "mute", "stranger")
        sender, offline, online, _, mute, _ = users
        for user in users:
            user.call("PUT", "me/notifications", {"to": f"http://127.0.0.1:{hook.server_port}/"})
        mute.call("PUT", "me/notifications", {"to": ""})
        group, events = sender.create_group(*users[:-1], title=SECRET), Socket(online)
        sender.call("DELETE", f"{group}/members/removed")
        seqs = [sender.send(group, SECRET)["seq"] for _ in range(2)]
        assert recipients() == ["offline"]
        hook.timeout = 60
        hook.handle_request()
        assert bodies[0]["body"] == "offline, you have new chat messages."
        assert_hidden(bodies)
        offline.call("POST", f"{group}/receipts", {"delivered": seqs[-1]})
        sender.send(group, SECRET)
        assert recipients() == ["offline"] * 2 and len(texts(pushed(events.drain()))) == 3


def check_cluster():
    sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
    from cluster_harness import Cluster

    with Cluster(SDB, (*CHAT, "--set=chat.request_rate=0", "--set=shutdown_timeout=1s")) as cluster:
        leader, first, second = cluster.roles()
        a, b, c = register(first.http, "a", "b", "c")
        b.address = c.address = second.http
        group, data = a.create_group(b, c), os.urandom(300000)
        sockets = {user: Socket(user) for user in [a, b, c]}
        sockets[a].send(op="watch", users=["b"])
        sockets[a].until(user="b", online=True)
        a.call("POST", f"{group}/attachments?name=file", data)
        assert b.call("GET", f"{group}/messages/2/attachment") == data
        a.call("DELETE", f"{group}/members/c")
        sent = [a.send(group, f"{SECRET} n{i}", client_id=str(i)) for i in range(300)]
        assert pushed(sockets[b].until(message=sent[-1]))[-300:] == sent
        c.call("POST", "logout")
        assert_hidden(sockets[c].until(type="close", code=1008))
        b.call("POST", f"{group}/receipts", {"read": 9})
        sockets[a].until(read_by_all=9)

        leader.stop()
        for user in [a, b]:
            sockets[user].until(type="close", code=1013)
        assert a.send(group, "again", 200, client_id="299") == sent[-1]
        events = Socket(b)
        events.until(message=a.send(group, "after the failover"))
        assert search(b, "failover") and search(a, "n299") == texts(sent[-1:])


def check_replica():
    with chat_server() as server:
        a, = register(server.address, "a")
        group = a.create_group()
        a.call("POST", f"{group}/attachments?name=file&text={SECRET}", b"data")
        os.link("test.sdb.token", "b.sdb.token")
        with serve(SDB, *CHAT, f"--replica-of=http://{server.address}", database="b.sdb") as copy:
            a.address, deadline = copy.address, time.monotonic() + 60
            while not a.call("GET", "search?q=file", status=(200, 401, 503)).get("messages"):
                assert time.monotonic() < deadline
                time.sleep(0.05)
            assert a.call("GET", f"{group}/messages/2/attachment") == b"data"
            a.send(group, "refused", 403)
            assert Socket(a).status == 503


globals()["check_" + sys.argv[2]]()
