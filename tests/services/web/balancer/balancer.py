# SPDX-License-Identifier: Apache-2.0
"""Usage: balancer.py SDB SCENARIO. See balancer.sh."""
import collections
import concurrent.futures
import contextlib
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time
import zlib

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
import mock_backend
from cluster_harness import Cluster, free_address, receive, split_address, wait_for
from mock_backend import BLOCK, Backend, read_body, read_head
from sdb_server import serve

SDB = sys.argv[1]
FULL = os.environ.get("SDB_TEST_FULL") == "1"
POOLS, LISTENERS = "/v1/balancer/pools/", "/v1/balancer/listeners/"
UPGRADE = b"GET / HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
BUSY = b"HTTP/1.1 503 X\r\nConnection: close\r\nContent-Length: 4\r\n\r\nbusy"
CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n"

refusing = socket.socket()  # holds a port on which nothing listens
refusing.bind(("127.0.0.1", 0))
DEAD = f"127.0.0.1:{refusing.getsockname()[1]}"


def send(address, method="GET", target="/", body=None, headers=None, source="127.0.0.1"):
    connection = http.client.HTTPConnection(address, timeout=60, source_address=(source, 0))
    connection.request(method, target, body, headers or {})
    return connection


def admin(server, method, path, body=None, token=None):
    return receive(send(server.address, method, path, body and json.dumps(body),
                        {"Authorization": f"Bearer {token or server.token}"}))


def expect_irregular_replies(site, backend):
    """curl accepts these too."""
    ok = b"HTTP/1.1 200 OK\r\nConnection: close\r\n"
    for reply in (CHUNKED + b"1 ; a = b\r\na\r\n2  \r\nbc\r\n0\r\n\r\n",
                  CHUNKED + b"1;s=%s\r\na\r\n2;s=%s\nbc\n0\n\n" % ((b"x" * 10000,) * 2),
                  ok + b"Content-Length: 3\r\nContent-Length: 3, 3\r\n\r\nabc",
                  ok + b"Bad Name: 1\r\nContent-Length : 3\r\n\r\nabcd",
                  CHUNKED[:-2] + b"Content-Length: 1\r\n\r\n3\r\nabc\r\n0\r\n\r\n",
                  b"HTTP/1.1 200 OK\nX-Folded: a\r\n\tb\nContent-Length: 3\n\nabc"):
        backend.script = [reply]
        reply = site.ask()
        assert (reply.status, reply.body) == (200, b"abc"), reply
    assert reply.headers["X-Folded"] == "a  \tb"
    backend.script = [ok + b"Content-Length: 3\r\nContent-Length: 4\r\n\r\nabcd",
                      b"HTTP/1.0 426 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n"]
    assert site.ask().status == 502 and site.ask().headers["Upgrade"] == "websocket"
    assert site.ask("OPTIONS", headers={"Max-Forwards": 0}).body == b""
    seen = site.ask("OPTIONS", headers={"Max-Forwards": 3}).json()["headers"]
    assert seen["max-forwards"] == "2" and "via" not in seen
    assert Site(site.server, [backend], via=True).ask().json()["headers"]["via"] == "1.1 sdb"


class Site:
    """A new pool with a listener."""
    count = 0

    def __init__(self, server, backends, listener=None, **options):
        Site.count += 1
        self.server, self.name = server, f"site{Site.count}"
        self.define(backends, **options)
        self.listen(**(listener or {}))

    def change(self, *arguments):
        reply = admin(self.server, *arguments)
        assert reply.status // 100 == 2, reply

    def define(self, backends, **options):
        self.change("PUT", POOLS + self.name,
                    {"backends": [getattr(one, "address", one) for one in backends], **options})

    def listen(self, **options):
        self.change("PUT", LISTENERS + self.name,
                    {"listen": "127.0.0.1:0", "pool": self.name, **options})
        self.address = admin(self.server, "GET", LISTENERS + self.name).json().get("address")

    def column(self, name="state"):
        pool = admin(self.server, "GET", POOLS + self.name).json()
        return [backend.get(name) for backend in pool["backends"]]

    def ask(self, *arguments, **options):
        return receive(send(self.address, *arguments, **options))

    def picks(self, count=1, **options):
        return [self.ask(**options).json()["backend"] for _ in range(count)]

    def hold(self, *backends):
        """Returns a connection whose request waits at one of the back ends."""
        connection = send(self.address, target="/wait")
        wait_for(lambda: any("/wait" in one.seen for one in backends), "the request to arrive")
        return connection

    def raw(self, data):
        connection = socket.create_connection(split_address(self.address), 60)
        connection.sendall(data)
        return connection, connection.makefile("rb")


def check_headers(server, a, _):
    site = Site(server, [a], keepalive_ms=600000)
    sent = {"Host": "shop", "Connection": "X-Hop, X-Forwarded-For, upgrade", "X-Hop": "1",
            "TE": "trailers", "Upgrade": "h2c", "X-Forwarded-For": "192.0.2.1", "X-Kept": "1",
            "X_Forwarded_Proto": "https", "Forwarded": "for=x", "Proxy-Authorization": "x"}
    echo = site.ask(target="/a%2Fb/../c?d=%20", headers=sent).json()
    assert echo["target"] == "/a%2Fb/../c?d=%20"
    assert echo["headers"] == {"host": "shop", "x-kept": "1", "accept-encoding": "identity",
                               "x-forwarded-for": "127.0.0.1", "x-forwarded-proto": "http",
                               "x-forwarded-host": "shop"}, echo
    site.define([a], trust_forwarded=True, preserve_host=False, keepalive_ms=600000)
    got = site.ask(headers={"X-Forwarded-For": "192.0.2.1", "X-Forwarded-Proto": "https"}).json()
    assert [got["headers"][name] for name in ("host", "x-forwarded-for", "x-forwarded-proto")] == \
        [a.address, "192.0.2.1, 127.0.0.1", "https"]
    assert int(site.ask("HEAD").headers["Content-Length"]) > 0
    assert site.ask(target="http://shop?q").json()["target"] == "/?q"
    assert a.connections == 1
    a.script = [b"HTTP/1.1 103 X\r\n\r\nHTTP/1.1 201 X\r\nConnection: close, x-hop\r\nX-Hop: 1\r\n"
                b"Set-Cookie: a=1\r\nSet-Cookie: b=2\r\n\r\nuntil the end"]
    reply = site.ask()
    assert reply[:2] == (201, b"until the end") and "X-Hop" not in reply.headers
    assert reply.headers.get_all("Set-Cookie") == ["a=1", "b=2"]


def check_framing(server, a, _):
    site = Site(server, [a])
    for body in b"x" + BLOCK * 9, iter([b"x", BLOCK * 9]):
        assert site.ask("POST", body=body).json()["crc"] == zlib.crc32(b"x" + BLOCK * 9)
    post = b"POST / HTTP/1.1\r\nHost: h\r\n"
    connection, stream = site.raw(post + b"Expect: 100-continue\r\nContent-Length: 2\r\n\r\n")
    assert read_head(stream)[0][1] == "100"
    connection.sendall(b"ab" + post + b"Content-Length: 1\r\n\r\ncGET / HTTP/1.0\r\n\r\n")
    for size in 2, 1, 0:
        assert json.loads(read_body(stream, read_head(stream)[1]))["size"] == size
    _, stream = site.raw(b"PUT /refuse HTTP/1.1\r\nHost: h\r\nContent-Length: 999999\r\n\r\nx")
    assert read_head(stream)[0][1] == "413"
    assert site.ask("POST").json()["size"] == 0
    a.script = [CHUNKED + b"1\r\na\r\n2\r\nbc\r\n0\r\nTrailer: x\r\n\r\n",
                b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\na" + BUSY]
    assert [site.ask().body for _ in range(2)] == [b"abc", b"a"] and site.ask().status == 200
    expect_irregular_replies(site, a)
    for bad in b"nonsense\r\n", b"HTTP/1.1 101 X\r\n\r\n", b"HTTP/1.1 102 X\r\n\r\n" * 17 + BUSY:
        a.script = [bad]
        assert site.ask().status == 502
    for ending in b"", b"zz\r\n":
        a.script = [CHUNKED + b"1\r\na\r\n" + ending]
        with contextlib.suppress(http.client.IncompleteRead):
            raise AssertionError(site.ask())
    for rest in b"Content-Length: 1\r\n\r\n", b"\r\n1\r\na\r\nzz\r\n":
        assert read_head(site.raw(post + b"Transfer-Encoding: chunked\r\n" + rest)[1])[0][1] == "400"
    site.hold(a).close()
    wait_for(lambda: site.column("active") == [0], "the abandoned request to end")


def stalled(progress):
    """Returns the value of `progress` when it has stopped growing."""
    before = 0
    while not before or progress() != before:
        before = progress()
        time.sleep(0.05)
    return before


def check_back_pressure(server, *_):
    endless = 1 << 14  # blocks: far more than the sockets can buffer
    for protocol in "http", "tcp":
        backend, uploaded, stop = Backend(), [], threading.Event()
        site = Site(server, [backend], {"protocol": protocol})
        with contextlib.closing(send(site.address, target=f"/blocks/{endless}")) as download:
            count = stalled(lambda: backend.blocks_sent)
            assert count < endless / 4
            reply = download.getresponse()
            assert all(reply.read(len(BLOCK)) == BLOCK for _ in range(count + 8))

        def blocks():
            while len(uploaded) < endless and not stop.is_set():
                uploaded.append(len(BLOCK))
                yield BLOCK

        with concurrent.futures.ThreadPoolExecutor() as threads:
            upload = threads.submit(site.ask, "PUT", "/wait", blocks())
            assert stalled(lambda: len(uploaded)) < endless / 4
            stop.set()
            backend.gate.set()
            assert upload.result().json()["size"] == sum(uploaded)
        wait_for(lambda: site.column("active") == [0], "the connections to end")


def check_algorithms(server, a, b):
    weighted = [{"address": a.address, "weight": 2}, b]
    assert Site(server, weighted).picks(6) == [a.address, b.address, a.address] * 2
    assert Site(server, weighted, algorithm="round_robin").picks(4) == [a.address, b.address] * 2
    picks = Site(server, [{"address": a.address, "weight": 3}, b], algorithm="random").picks(150)
    assert 0 < picks.count(b.address) < picks.count(a.address) and picks[:-4] != picks[4:]
    for options in ({"algorithm": "least_connections"}, {"algorithm": "two_choices"},
                    {"max_active": 1}):
        a.seen, b.seen = [], []
        site = Site(server, [a, b], **options)
        with contextlib.closing(site.hold(a, b)):
            free = b if a.seen else a
            assert site.picks(6) == [free.address] * 6
    c = Backend()
    keys = {None: lambda i: {"source": f"127.0.0.{i + 1}"},
            "path": lambda i: {"target": f"/{i}?{time.time()}"},
            "query:k": lambda i: {"target": f"/?kk={time.time()}&k={i}"},
            "header:X-User": lambda i: {"headers": {"x-user": i}},
            "cookie:k": lambda i: {"headers": {"Cookie": f"kk={time.time()}; k={i}"}}}
    for key, request in keys.items():
        options = {"algorithm": "consistent_hash" if key else "ip_hash", "hash_key": key}
        site = Site(server, [a, b, c], **options)
        before = [site.picks(**request(i))[0] for i in range(20)]
        site.define([b, {"address": c.address, "drain": True}, a], **options)
        after = [site.picks(**request(i))[0] for i in range(20)]
        assert len(set(before)) > 1 and c.address not in after
        assert all(old in (new, c.address) for old, new in zip(before, after))


def check_retries(server, a, b):
    for failure in b"", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf", BUSY:
        for body in BLOCK, iter([BLOCK[:9], BLOCK[9:]]):
            a.script = [failure]
            echo = Site(server, [a, b], retry_statuses=[503]).ask("PUT", body=body).json()
            assert (echo["backend"], echo["crc"]) == (b.address, zlib.crc32(BLOCK))
    b.seen = []
    for method, body, retries in ("POST", b"x", 2), ("PUT", BLOCK + b"x", 2), ("GET", None, 0):
        a.script = [b""]
        assert Site(server, [a, b], retries=retries).ask(method, body=body).status == 502
    assert not b.seen
    assert Site(server, [DEAD, b]).ask("POST", body=BLOCK * 2).json()["size"] == 2 * len(BLOCK)
    site = Site(server, [a], retry_statuses=[503], keepalive_ms=600000)
    site.ask()
    a.script = [b""]  # closes the reused connection
    assert site.ask().status == 200 and site.column("failures") == [0]
    a.script = [BUSY] * 3
    assert site.ask().body == b"busy" and not a.script
    assert Site(server, [a], timeout_ms=10).ask(target="/wait").status == 504
    reply = Site(server, [DEAD]).ask()
    assert reply.status == 502 and DEAD.encode() not in reply.body
    assert Site(server, []).ask("POST", body=b"x").status == 503


def check_truncation(server, a, b):
    sized = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % (2 * len(BLOCK)) + BLOCK
    site = Site(server, [a])
    a.script = [sized, CHUNKED + b"1\r\na\r\n"]
    with contextlib.suppress(http.client.IncompleteRead):
        raise AssertionError(site.ask())
    with contextlib.suppress(ConnectionResetError):
        raise AssertionError(site.raw(b"GET / HTTP/1.0\r\n\r\n")[1].read())
    a.script, count = [sized], 256 if FULL else 40
    site = Site(server, [a, b], max_retry_bytes=count * len(BLOCK))
    assert site.ask("PUT", f"/blocks/{count}", BLOCK * count).body == BLOCK * count
    assert site.column("failures") == [1, 0]


def check_health(server, a, b):
    site = Site(server, [DEAD, a], passive={"failures": 2, "eject_ms": 600000})
    assert site.picks(8) == [a.address] * 8
    assert site.column() == ["ejected", "up"] and site.column("requests") == [2, 8]
    assert f'backend_up{{pool="{site.name}",backend="{DEAD}"}} 0\n'.encode() in \
        admin(server, "GET", "/metrics").body
    site = Site(server, [a, b], health={"http": "/health", "interval_ms": 10, "timeout_ms": 60000})
    a.health = 500
    wait_for(lambda: site.column("reason") == ["HTTP status 500", None], "the check to fail")
    assert site.picks(3) == [b.address] * 3
    a.health = 200
    wait_for(lambda: site.picks() == [a.address], "the check to pass")
    site.define([DEAD, a], health={})
    wait_for(lambda: site.column() == ["down", "up"], "the TCP check")


def check_breaker(server, a, _):
    site = Site(server, [DEAD, a], breaker={"min_calls": 1, "failure_percent": 1,
                                            "open_ms": 600000})
    assert site.picks(2) == [a.address] * 2  # a retry that succeeds is no failure
    a.script = [BUSY]
    assert site.ask().body == b"busy" and b"breaker is open" in site.ask().body
    site.define([a], breaker={"min_calls": 1, "open_ms": 20, "probes": 1})
    a.script = [BUSY]
    wait_for(lambda: site.ask().status == 200, "a probe")
    assert admin(server, "GET", POOLS + site.name).json()["breaker"] == "closed"


def check_draining_and_cookies(server, a, b):
    site = Site(server, [a, b], sticky_cookie="lb")
    cookie = {"Cookie": "x=1; " + site.ask().headers["Set-Cookie"].split(";")[0]}
    assert site.picks(3, headers=cookie) == [a.address] * 3 and site.picks() == [b.address]
    assert "Set-Cookie" not in site.ask(headers=cookie).headers
    held, path = site.hold(a), f"{POOLS}{site.name}/draining/"
    site.change("PUT", path + a.address)
    assert site.column() == ["draining", "up"] and site.picks(3) == [b.address] * 3
    assert site.picks(headers=cookie) == [a.address]
    site.change("PUT", path + b.address)
    site.change("DELETE", path + a.address)
    assert site.column() == ["up", "drained"]
    site.change("DELETE", path + b.address)
    site.define([b], sticky_cookie="lb")
    assert site.column() == ["up", "removed"] and "Set-Cookie" in site.ask(headers=cookie).headers
    for kind in LISTENERS, POOLS:
        site.change("DELETE", kind + site.name)
        assert admin(server, "GET", kind + site.name).status == 404
    a.gate.set()
    assert receive(held).json()["backend"] == a.address


def check_discovery(server, a, b):
    site = Site(server, [], service="web", tag="live")
    for name, backend, tag, members in (("a", a, "live", [a]), ("b", b, "live", [a, b]),
                                        ("a", a, "test", [b])):
        site.change("PUT", f"/v1/services/web/{name}", {
            "address": "127.0.0.1", "port": split_address(backend.address)[1], "tags": [tag]})
        expected = [member.address for member in members]
        wait_for(lambda: site.column("address") == expected, "the instances")
        assert set(site.picks(2)) == set(expected)
    for tag, backend in ("test", a), ("live", b):  # the reply to a change follows the discovery
        site.define([], service="web", tag=tag)
        assert site.picks(2) == [backend.address] * 2
    site.change("PUT", "/v1/services/web/b", {"address": "127.0.0.2", "port": 9, "tags": ["live"]})
    wait_for(lambda: "outbound.allow" in str(site.column("reason")), "the refusal")
    assert site.ask().status == 503


def check_lookups(server, a, _):
    name = a.address.replace("127.0.0.1", "127.1")  # goes to the resolver, but to no name server
    for protocol in "http", "tcp":
        assert Site(server, [name], {"protocol": protocol}).picks() == [a.address]
    site = Site(server, ["127.2:9"])
    assert site.ask().status == 503 and "outbound.allow" in site.column("reason")[0]


def check_tunnels(server, a, _):
    for protocol in "http", "tcp":
        site = Site(server, [DEAD, a], {"protocol": protocol})
        connection, stream = site.raw(UPGRADE + b"early ")
        assert read_head(stream)[1]["sec-websocket-accept"] == "key"
        assert site.column("active") == [0, 1]
        connection.sendall(BLOCK * 8)
        connection.shutdown(socket.SHUT_WR)
        assert stream.read() == b"hello early " + BLOCK * 8 + b" bye"
    for backend in a, DEAD:
        site.define([backend], tunnel_timeout_ms=10)
        assert site.raw(b"")[1].read() == b""


def check_tls(server, a, _):
    if not os.path.exists("cert.pem"):
        return
    trusting = ssl.create_default_context(cafile="cert.pem")
    serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    serving.load_cert_chain("cert.pem", "key.pem")
    secure = f"https://{Backend(serving).address}"
    for protocol, backend, scheme in ("http", a, "https"), ("tcp", secure, None), \
            ("http", secure, "https"):
        site = Site(server, [backend], {"protocol": protocol, "tls": True})
        connection = http.client.HTTPSConnection(site.address, context=trusting)
        connection.request("PUT", "/", BLOCK * 5)
        echo = receive(connection).json()
        assert (echo["size"], echo["headers"].get("x-forwarded-proto")) == (5 * len(BLOCK), scheme)
    assert Site(server, [secure.replace("127.0.0.1", "localhost")]).ask().status == 502


def check_identity_coding(server, a, _):
    site, coding = Site(server, [a]), b"Transfer-Encoding: identity\r\n"
    for rest in b"\r\nok", b"Content-Length: 2\r\n\r\nok":
        a.script.append(b"HTTP/1.1 200 OK\r\n" + coding + rest)
        reply = site.ask()
        assert (reply.status, reply.body) == (200, b"ok"), reply
    request = b"POST / HTTP/1.1\r\nHost: h\r\n" + coding + b"\r\n"
    assert read_head(site.raw(request)[1])[0][1] == "400"


def check_cache_needs_close_notify(server, *_):
    def answer(listener, sends_alert):
        while True:
            with contextlib.suppress(OSError), \
                    context.wrap_socket(listener.accept()[0], server_side=True) as connection:
                with connection.makefile("rb") as stream:
                    read_head(stream)
                connection.sendall(b"HTTP/1.1 200 OK\r\n\r\nabc")
                if sends_alert:
                    connection.unwrap()

    if not os.path.exists("cert.pem"):
        return
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("cert.pem", "key.pem")
    for sends_alert, second in (False, "MISS"), (True, "HIT"):
        listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=answer, args=(listener, sends_alert), daemon=True).start()
        site = Site(server, [f"https://127.0.0.1:{listener.getsockname()[1]}"])
        site.change("PUT", f"/v1/gateway/routes/{site.name}",
                    {"path": f"/{site.name}", "pool": site.name, "cache": {"ttl_ms": 600000}})
        for expected in "MISS", second:
            reply = receive(send(server.facts["gateway"], target=f"/{site.name}"))
            assert (reply.body, reply.headers["X-Cache"]) == (b"abc", expected), reply


def check_routes(server, a, b):
    site, pool = Site(server, [a]), POOLS + "p"
    for path, body, status, text in (
            (pool, {"retries": 1}, 400, "needs"), (pool, {"backend": []}, 400, "backend"),
            (pool, {"backends": ["127.0.0.1"]}, 400, "HOST:PORT"),
            (pool, {"backends": [f"http://{DEAD}/x"]}, 400, "without a path"),
            (pool, {"backends": [DEAD, f"http://{DEAD}/"]}, 400, "twice"),
            (pool, {"backends": [DEAD] * 1001}, 413, "1000"),
            (pool, {"backends": ["127.0.0.2:9"]}, 403, "outbound.allow"),
            (pool, {"service": "s", "algorithm": "x"}, 400, "round_robin"),
            (pool, {"service": "s", "sticky_cookie": "a\r\nb"}, 400, "cookie name"),
            (pool, {"service": "s", "health": {"http": "/a b"}}, 400, "percent-encoded"),
            (pool + "%22", {"service": "s"}, 400, "letters"),
            (f"{POOLS}{site.name}/draining/{DEAD}", None, 404, "no back end"),
            (LISTENERS + "l", {"listen": DEAD, "pool": "p"}, 404, "no such pool")):
        reply = admin(server, "PUT", path, body)
        assert reply.status == status and text in reply.json()["error"], (body, reply)
    writer = admin(server, "POST", "/v1/tokens", {"name": "w", "role": "write"}).json()["token"]
    assert admin(server, "PUT", pool, {"service": "s"}, writer).status == 403
    assert admin(server, "DELETE", POOLS + site.name).status == 409
    kept = send(site.address)
    kept.getresponse().read()
    site.listen(pool=Site(server, [b]).name)
    kept.request("GET", "/")
    assert receive(kept).json()["backend"] == b.address
    address = free_address()
    for protocol in "tcp", "http":
        site.listen(listen=address, protocol=protocol)
        assert site.address == address and site.picks() == [a.address]
    site.listen(listen=a.address)
    assert "in use" in admin(server, "GET", LISTENERS + site.name).json()["error"]


def ipv6():
    """The back end listens only on the second address of localhost."""
    port = refusing.getsockname()[1]
    backend = Backend(listener=socket.create_server(("::1", port), family=socket.AF_INET6))
    name = f"localhost:{port}"
    with serve(SDB, "--set=outbound.allow=127.0.0.1", database="denied.sdb") as server:
        assert Site(server, [name]).ask().status == 502 and not backend.connections
    with serve(SDB) as server:
        for protocol in "http", "tcp":
            site = Site(server, [name], {"protocol": protocol}, retries=0)
            waiting = [send(site.address, "POST", body=b"abc") for _ in range(8)]
            assert [receive(one).json()["size"] for one in waiting] == [3] * 8
            assert site.column("failures") == [0]
        for probe in {}, {"http": "/health"}:
            before = backend.connections
            site = Site(server, [name], health={"interval_ms": 100, **probe})
            wait_for(lambda: backend.connections >= before + 3, "the probes")
            assert site.column() == ["up"]
            site.define([name])


def alone(*settings):
    settings += ("outbound.allow=127.0.0.1", "durability=everysec")
    if shutil.which("openssl"):
        subprocess.run("openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem "
                       "-subj /CN=test -addext subjectAltName=IP:127.0.0.1".split(), check=True,
                       capture_output=True)
        settings += ("balancer.certificate=cert.pem", "balancer.key=key.pem",
                     "outbound.ca_file=cert.pem")
    options = [f"--set={setting}" for setting in settings]
    with serve(SDB, *options, "--gateway=127.0.0.1:0") as server:
        for name, check in list(globals().items()):
            if name.startswith("check_"):
                check(server, Backend(), Backend())
        backend = Backend()
        site = Site(server, [backend])
        held = site.hold(backend)
        server.process.terminate()
        with open("server.log") as log:
            wait_for(lambda: "shutting down" in log.read(), "the shutdown")
        backend.gate.set()
        assert receive(held).status == 200 and server.process.wait() == 0
    # Definitions survive a restart. Open requests and tunnels do not prevent a clean exit.
    with serve(SDB, *options, "--set=shutdown_timeout=10ms") as server:
        site.address = admin(server, "GET", LISTENERS + site.name).json()["address"]
        backend.seen, backend.gate = [], threading.Event()
        held, (_, stream) = site.hold(backend), site.raw(UPGRADE)
        assert read_head(stream)[0][1] == "101"


def epoll():
    alone("event_loop=epoll")


def kills():
    answers, stop = [], threading.Event()

    def load(address, method):
        connection = http.client.HTTPConnection(address, timeout=60)
        while not stop.is_set():
            body = os.urandom(2000) if method == "PUT" else b""
            connection.request(method, "/", body)
            reply = connection.getresponse()
            assert reply.status == 200, reply.read()
            echo = json.load(reply)
            assert echo["crc"] == zlib.crc32(body)
            answers.append(echo["backend"])

    def run_for_a_while():
        goal = len(answers) + (2000 if FULL else 100)
        wait_for(lambda: len(answers) > goal or any(one.done() for one in clients), "requests")

    with contextlib.ExitStack() as stack:
        victims = []
        for _ in range(8 if FULL else 2):
            victims.append(stack.enter_context(subprocess.Popen(
                [sys.executable, "-S", mock_backend.__file__], stdout=subprocess.PIPE, text=True)))
            stack.callback(victims[-1].kill)
        addresses = [victim.stdout.readline().strip() for victim in victims] + [Backend().address]
        server = stack.enter_context(serve(SDB, "--balance", "127.0.0.1:0=" + ",".join(addresses)))
        threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(24))
        stack.callback(stop.set)
        clients = [threads.submit(load, server.facts["balancer"], method)
                   for method in ["GET", "PUT", "DELETE"] * 8]
        for victim in victims:
            run_for_a_while()
            victim.kill()
        run_for_a_while()
        stop.set()
        for client in clients:
            client.result()
        pool = admin(server, "GET", POOLS + "default").json()
        retried = sum(backend["failures"] for backend in pool["backends"])
        assert retried and set(answers) == set(addresses), collections.Counter(answers)
        print(f"{len(answers)} requests, {len(victims)} kills, {retried} retries, none failed")


def cluster():
    a, b = Backend(), Backend()
    with Cluster(SDB) as group:
        leader, follower, other = group.roles()
        follower.call("PUT", POOLS + "p", {"backends": [a.address]})
        follower.call("PUT", LISTENERS + "l", {"listen": "127.0.0.1:0", "pool": "p"})
        addresses = {node: node.call("GET", LISTENERS + "l")["address"] for node in group.nodes}
        other.call("PUT", POOLS + "p", {"backends": [b.address]})
        for address in addresses.values():
            wait_for(lambda: receive(send(address)).json()["backend"] == b.address, "the change")
        leader.stop()
        other.stop()
        assert receive(send(addresses[follower])).status == 200


globals()[sys.argv[2]]()
