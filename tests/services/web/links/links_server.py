# SPDX-License-Identifier: Apache-2.0
"""links_server.py SDB CHECK: tests the URL shortener, with a client that follows no redirect."""
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import FAST_TIMERS, Cluster, free_address, receive, wait_for
from sdb_server import serve

SDB = sys.argv[1]
FULL = os.environ.get("SDB_TEST_FULL") == "1"
URL = "https://site.test/"
CACHE_SECONDS = 0.05


def send(address, method, path, body, headers):
    connection = http.client.HTTPConnection(address, timeout=60)
    connection.request(method, path, body, headers)
    return receive(connection)


class Client:
    def __init__(self, api_address, links_address, token):
        self.api_address, self.links_address, self.token = api_address, links_address, token

    def api(self, expected, method, path="", headers=(), **body):
        reply = send(self.api_address, method, f"/v1/links{path}",
                     json.dumps(body) if body else None,
                     {"Authorization": f"Bearer {self.token}", **dict(headers)})
        assert reply.status == expected, (method, path, body, reply)
        return reply.body and reply.json()

    def create(self, url=URL, **members):
        return self.api(201, "POST", url=url, **members)["code"]

    def visit(self, status, code, method="GET", **headers):
        reply = send(self.links_address, method, f"/{code}", None, headers)
        assert reply.status == status, (code, reply)
        return reply.headers

    def metric(self, name):
        reply = send(self.api_address, "GET", "/metrics", None,
                     {"Authorization": f"Bearer {self.token}"})
        return int(re.search(rf"^sdb_links_{name} (\d+)", reply.body.decode(), re.M)[1])


def start(*options, database="test.sdb", **settings):
    return serve(SDB, "--links=127.0.0.1:0", "--set=durability=everysec", *options,
                 *(f"--set=links.{name}={value}" for name, value in settings.items()),
                 database=database)


def client_of(server, token=None):
    return Client(server.address, server.facts["links"], token or server.token)


def bad_input_changes_nothing(server, client):
    for url in ("javascript:alert(1)", "data:text/html,x", "ftp://site.test/", "//site.test", "",
                "site.test", "http://", "https://bank.test@site.test/", "http://a b/", None, 7,
                f"http://{client.links_address}/loop"):
        client.api(400, "POST", url=url)
    for members in ({"alias": "a/b"}, {"alias": ""}, {"alias": "x" * 65}, {"status": 307},
                    {"expires_ms": 1700000000}, {"expires_ms": 0, "ttl_ms": 1}, {"code": "x"}):
        client.api(400, "POST", url=URL, **members)
    client.api(413, "POST", url=URL + "<" * 3000)
    for method, path in ("GET", "/x"), ("PATCH", "/x"), ("DELETE", "/x"), ("GET", "/x/clicks"):
        assert client.api(404, method, path)["error"] == "no such link"
        client_of(server, "wrong").api(401, method, path)
    reader = client_of(server, server.create_token("read")["token"])
    for method, path in ("POST", ""), ("PATCH", "/x"), ("DELETE", "/x"):
        reader.api(403, method, path)
    assert reader.api(200, "GET") == {"links": [], "next": None}
    for path in "", "/", "x", "v1/links", "x" * 65:
        client.visit(404, path)
    client.visit(405, "x", "POST")
    assert server.sql("SELECT name FROM sqlite_schema") == []


def codes_are_unique(server, client):
    with ThreadPoolExecutor(8) as pool:
        codes = pool.map(lambda _: client.create(sequential=True), range(12))
    assert sorted(codes) == list("123456789abc")
    server.sql("UPDATE short_link_state SET last_code = 60")
    client.create(alias="10")
    assert [client.create(sequential=True) for _ in range(2)] == ["Z", "11"]
    client.api(409, "POST", url=URL, alias="Z")
    code, again = (client.create(headers={"Idempotency-Key": "k"}) for _ in range(2))
    assert re.fullmatch("[0-9a-zA-Z]{7}", code) and code == again
    first = client.api(200, "GET", "?limit=10")
    rest = client.api(200, "GET", f"?limit=10&before={first['next']}")
    assert [link["code"] for link in first["links"] + rest["links"]] == \
        [code, "11", "Z", "10", *"cba987654321"] and rest["next"] is None
    assert client.api(200, "GET", f"?search={code.upper()}")["links"] == first["links"][:1]
    assert "/v1/links/{code}/clicks" in server.request("GET", "/v1/openapi.json")["paths"]


def changes_bypass_the_cache(client):
    code = client.create("HTTPS://Site.test:443/é\r\nSet-Cookie: a")
    misses = client.metric("cache_misses_total")
    for path in code, f"{code}/", f"{code}?source=mail":
        assert client.visit(302, path)["Location"] == f"{URL}%C3%A9Set-Cookie:%20a"
    assert client.metric("cache_misses_total") == misses + 1
    client.api(200, "PATCH", f"/{code}", status=301, ttl_ms=600000)
    client.api(200, "PATCH", f"/{code}", url=URL)
    headers = client.visit(301, code)
    assert headers["Location"] == URL and 0 < int(headers["Cache-Control"].split("=")[1]) <= 600
    client.api(200, "PATCH", f"/{code}", ttl_ms=50)
    send(client.links_address, "GET", f"/{code}", None, {})
    time.sleep(0.06)
    client.visit(410, code)
    assert client.api(200, "PATCH", f"/{code}", expires_ms=0)["expires_ms"] is None
    client.visit(301, code)
    client.api(204, "DELETE", f"/{code}")
    client.visit(404, code)


def click(client, flood):
    client.create(alias="clicked")
    for referer in "https://News.test/a?secret", "http://news.test:81/b", "<script>", "":
        client.visit(302, "clicked", Referer=referer)
    client.visit(302, "clicked", "HEAD")
    client.create(alias="flooded")
    connection = http.client.HTTPConnection(client.links_address)
    for number in range(flood):
        connection.request("GET", "/flooded", headers={"Referer": f"http://r{number}.test/"})
        connection.getresponse().read()


def clicks_were_stored(client, flood):
    for interval, count in ("minute", 60), ("hour", 48), ("day", 30):
        clicks = client.api(200, "GET", f"/clicked/clicks?interval={interval}")
        assert len(clicks["buckets"]) == count
        assert sum(bucket["clicks"] for bucket in clicks["buckets"][-10:]) == clicks["clicks"] == 4
        assert [tuple(row.values()) for row in clicks["referrers"]] == \
            [("news.test", 2), ("(direct)", 1), ("(other)", 1)]
    assert client.api(200, "GET", "/clicked/clicks?referrer=news.test")["clicks"] == 2
    assert client.api(200, "GET", "/clicked/clicks?to_ms=1")["clicks"] == 0
    for query in "from_ms=0", "interval=week":
        client.api(400, "GET", f"/clicked/clicks?{query}")
    clicks = client.api(200, "GET", "/flooded/clicks")
    assert (clicks["clicks"], len(clicks["referrers"])) == (flood, 101)


def sql_changes_show_after_the_cache_ttl(server, client):
    server.sql(f"INSERT INTO short_links(code, url) VALUES ('sql', '{URL}')")
    client.visit(302, "sql")
    server.sql("UPDATE short_links SET url = 'http://bad host/' WHERE code = 'sql'")
    time.sleep(CACHE_SECONDS)
    client.visit(503, "sql")


def lookups_follow_the_schema():
    with start(database="schema.sdb", cache_ttl="1ms") as server:
        client = client_of(server)
        for table in "short_link_state", "short_links":
            code = client.create()
            client.visit(302, code)
            server.sql("UPDATE short_link_state SET version = version + 1")
            time.sleep(0.002)
            client.visit(503, code)
            server.sql("UPDATE short_link_state SET version = version - 1")
            server.sql(f"ALTER TABLE {table} RENAME TO moved")
            client.visit(404 if table == "short_link_state" else 503, code)
            server.sql(f"ALTER TABLE moved RENAME TO {table}")
            client.visit(302, code)


def rates_are_limited_for_each_client(server, client):
    assert client.api(201, "POST", url=URL)["short_url"] == "https://go.test/s/12"
    assert "links.create_rate" in client.api(429, "POST", url=URL)["error"]
    client_of(server, server.create_token("write")["token"]).create()
    for status, address in ((302, "2001:db8::1"), (302, "2001:db8::2"), (302, "2001:db8:1::1"),
                            (429, "192.0.2.1, 2001:db8::3")):
        headers = client.visit(status, "12", **{"X-Forwarded-For": address})
    assert int(headers["Retry-After"]) > 0


def replica_redirects_without_counting():
    with start("--no-auth") as primary, start("--no-auth", f"--replica-of=http://{primary.address}",
                                              database="replica.sdb") as replica:
        client = client_of(replica)
        wait_for(lambda: send(client.links_address, "GET", "/12", None, {}).status == 302, "a link")
        assert client.metric("dropped_clicks_total") == 1
        client.api(403, "POST", url=URL)


def concurrent_misses_get_their_own_links(server, client):
    server.sql("INSERT INTO short_links(code, url) SELECT 'many' || value, "
               f"'{URL}' || value FROM generate_series(0, 99, 2)")
    connections = [http.client.HTTPConnection(client.links_address, timeout=60) for _ in range(100)]
    for connection in connections:
        connection.connect()
    for number, connection in enumerate(connections):
        connection.request("HEAD", f"/many{number}")
    for number, connection in enumerate(connections):
        reply = receive(connection)
        expected = (404, None) if number % 2 else (302, f"{URL}{number}")
        assert (reply.status, reply.headers["Location"]) == expected, (number, reply)
    server.sql("DELETE FROM short_links WHERE code LIKE 'many%'")


def alone():
    flood = 51000 if FULL else 120
    with start("--set=shutdown_timeout=5m", cache_ttl="1h", flush_interval="1h") as server:
        bad_input_changes_nothing(server, client_of(server))
        codes_are_unique(server, client_of(server))
        changes_bypass_the_cache(client_of(server))
        click(client_of(server), flood)
        concurrent_misses_get_their_own_links(server, client_of(server))
    with start(cache_ttl=f"{CACHE_SECONDS * 1000:.0f}ms", codes="sequential", create_rate=1,
               visit_rate=2, behind_proxy="on", base_url="https://go.test/s") as server:
        clicks_were_stored(client_of(server), flood)
        sql_changes_show_after_the_cache_ttl(server, client_of(server))
        rates_are_limited_for_each_client(server, client_of(server))
    replica_redirects_without_counting()
    lookups_follow_the_schema()


def tls():
    def request(address, *arguments):
        connection = http.client.HTTPSConnection(
            address, timeout=60, context=ssl.create_default_context(cafile="cert.pem"))
        connection.request(*arguments)
        return receive(connection)

    subprocess.run("openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem "
                   "-subj /CN=test -addext subjectAltName=IP:127.0.0.1".split(), check=True,
                   capture_output=True)
    with start("--no-auth", "--tls-cert=cert.pem", "--tls-key=key.pem") as server:
        link = request(server.address, "POST", "/v1/links", json.dumps({"url": URL})).json()
        assert link["short_url"] == f"https://{server.facts['links']}/{link['code']}"
        assert request(server.facts["links"], "GET", f"/{link['code']}").headers["Location"] == URL


class LinkCluster(Cluster):
    def add(self, *options):
        address = free_address()
        node = super().add(*options, f"--links={address}")
        node.client = Client(node.http, address, self.token)
        return node


def cluster():
    def visit_everywhere(url):
        for node in nodes.running():
            assert node.client.visit(302, code)["Location"] == url

    with LinkCluster(SDB, (*FAST_TIMERS, f"--set=links.cache_ttl={CACHE_SECONDS * 1000:.0f}ms",
                           "--set=links.flush_interval=100ms")) as nodes:
        leader, follower, other = nodes.roles()
        other.client.visit(404, "x")
        code = follower.client.create(alias="x", headers={"Idempotency-Key": "k"})
        visit_everywhere(URL)
        follower.client.api(200, "PATCH", f"/{code}", {"Idempotency-Key": "l"}, url=f"{URL}new")
        time.sleep(CACHE_SECONDS)
        visit_everywhere(f"{URL}new")
        assert leader.stop(signal.SIGTERM) == 0
        visit_everywhere(f"{URL}new")
        wait_for(lambda: not any(node.client.metric("pending_clicks") for node in nodes.running()),
                 "the clicks to be stored")
        assert follower.client.api(200, "GET", f"/{code}")["clicks"] == 8
        other.stop()
        if FULL:
            time.sleep(1)
            follower.client.visit(503, code)
        follower.stop()


def country_file(low, high):
    """A MaxMind DB for IPv4 with one country for 0.0.0.0/1, and one for 128.0.0.0/2."""
    def encode(value):
        if isinstance(value, dict):
            return bytes([0xe0 | len(value)]) + b"".join(
                encode(key) + encode(item) for key, item in value.items())
        return value if isinstance(value, bytes) else bytes([0x40 | len(value)]) + value.encode()

    first, second = (encode({"country": {"iso_code": code}}) for code in (low, high))
    nodes = b"".join(number.to_bytes(3, "big") for number in (18, 1, 18 + len(first), 2))
    return nodes + bytes(16) + first + second + b"\xab\xcd\xefMaxMind.com" + encode({
        "node_count": b"\xc1\2", "record_size": b"\xa1\x18", "ip_version": b"\xa1\4",
        "database_type": "Test", "languages": b"\0\4", "description": {},
        "binary_format_major_version": b"\xa1\2", "binary_format_minor_version": b"\xa0",
        "build_epoch": b"\1\2\1"})


def countries():
    with open("countries.mmdb", "wb") as file:
        file.write(country_file("DE", "JP"))
    with start() as server:
        client = client_of(server)
        code = client.create()
        assert "links.country_file" in client.api(400, "GET", f"/{code}/countries")["error"]
    with start(country_file="countries.mmdb", behind_proxy="on", flush_interval="1ms") as server:
        client = client_of(server)
        os.truncate("countries.mmdb", 9)
        assert client.api(200, "GET", f"/{code}/countries") == {"countries": []}
        for address in "10.0.0.1", "::ffff:10.0.0.2", "10.0.0.3", "172.16.0.1", "192.0.2.1", "::1":
            client.visit(302, code, **{"X-Forwarded-For": address})
        wait_for(lambda: client.api(200, "GET", f"/{code}")["clicks"] == 6, "the clicks")
        assert client.api(200, "GET", f"/{code}/countries")["countries"] == [
            {"country": name, "clicks": n} for name, n in (("DE", 3), ("ZZ", 2), ("JP", 1))]
        client.api(204, "DELETE", f"/{code}")
        assert not server.sql("SELECT * FROM short_link_countries")
    done = subprocess.run([SDB, "serve", "test.sdb", "--listen=127.0.0.1:0", "--links=127.0.0.1:0",
                           "--set=links.country_file=countries.mmdb"], capture_output=True)
    assert done.returncode == 1 and b"cannot read countries.mmdb" in done.stderr, done


def queries():
    with start(pass_query="on") as server:
        client = client_of(server)
        for target, query, expected in (("", "", ""), ("", "?a=1&&b", "?a=1&b"),
                                        ("?ref=7#top?x", "?r%65f=8&x=%20", "?ref=7&x=%20#top?x"),
                                        ("#top", "?a=1", "?a=1#top")):
            code = client.create(URL + target)
            assert client.visit(302, code + query)["Location"] == URL + expected


globals()[sys.argv[2]]()
