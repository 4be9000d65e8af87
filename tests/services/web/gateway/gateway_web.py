# SPDX-License-Identifier: Apache-2.0
"""Usage: gateway_web.py SDB SCENARIO. What browsers and identity providers need of the gateway."""
import http.server
import json
import sys
import threading

from gateway_harness import arrived, receive, release, start
from cluster_harness import wait_for

HOUR = {"ttl_ms": 3600000}
SITE = {"Origin": "https://app.example"}


def check_cors(gateway):
    def preflight(status, method="PUT", path="/api", **headers):
        return gateway.expect(status, path, {**SITE, "Access-Control-Request-Method": method,
                                             **headers}, "OPTIONS").headers

    cors = {"origins": ["https://APP.example", "https://*.shop.example"], "credentials": True,
            "expose_headers": ["X-Total"]}
    gateway.route("api", methods=["GET", "PUT"], auth={"api_key": {}}, cache=HOUR, cors=cors)
    headers = preflight(204, **{"Access-Control-Request-Headers": "x-api-key"})
    assert [headers[f"Access-Control-{name}"] for name in (
        "Allow-Origin", "Allow-Methods", "Allow-Headers", "Allow-Credentials", "Max-Age")] == [
        SITE["Origin"], "PUT", "x-api-key", "true", "600"]
    preflight(404, "DELETE")
    preflight(204, Origin="https://a.b.shop.example")
    for origin in ("null", "https://shop.example", "https://ashop.example", "http://app.example",
                   "https://a.shop.example.evil.test", "https://evil.test/.shop.example"):
        assert "Access-Control-Allow-Origin" not in preflight(403, Origin=origin)
    assert gateway.expect(401, "/api", SITE).headers["Access-Control-Allow-Origin"]
    key = {"X-Api-Key": gateway.key("app")["key"]}
    own = {"headers": {"Access-Control-Allow-Origin": "*"}}
    for origin, allowed in (SITE["Origin"], [SITE["Origin"]]), ("https://evil.test", None):
        headers = gateway.expect(200, "/api", {**key, "Origin": origin}, reply=own).headers
        assert headers.get_all("Access-Control-Allow-Origin") == allowed
        assert headers["Vary"] == "Origin"
    assert headers["X-Cache"] == "HIT"
    gateway.route("open", cors={"origins": ["*"], "headers": ["a"]})
    headers = preflight(204, path="/open", **{"Access-Control-Request-Headers": "b"})
    assert (headers["Access-Control-Allow-Origin"], headers["Access-Control-Allow-Headers"]) == (
        "*", "a")
    for wrong in ({}, {"origins": ["*"], "credentials": True}, {"origins": ["app.example"]},
                  {"origins": ["https://app.example/"]}, {"origins": ["https://*"]}):
        gateway.route("bad", 400, cors=wrong)


def check_encoded_slashes(gateway):
    gateway.route("plain")
    gateway.route("files", encoded_slashes=True)
    gateway.route("secret", path="/files/private/{rest...}", auth={"api_key": {}})
    gateway.route("npm", path="/npm/{name}", rewrite="/v2/{name}?q={name}", encoded_slashes=True,
                  request={"headers": {"X-Name": "{name}"}})
    assert gateway.seen("/files/a%2fb/%252F")["target"] == "/files/a%2Fb/%252F"
    seen = gateway.seen("/npm/@org%2Ftool")
    assert seen["target"] == "/v2/@org%2Ftool?q=%40org%2Ftool", seen
    assert seen["headers"]["x-name"] == "@org/tool"
    for path in ("/plain/a%2Fb", "/nowhere%2Fa", "/files/private%2Fa", "/files/a%2F..%2Fprivate",
                 "/files/%2e%2e%2Fplain", "/files/%2Fprivate", "/files%2Fa", "/files/a%5Cb"):
        gateway.expect(400, path)


def check_conditions(gateway):
    gateway.route("dated", cache=HOUR)
    date = "Tue, 15 Nov 1994 08:12:31 GMT"
    gateway.expect(504, "/dated", {"Cache-Control": "only-if-cached"})
    gateway.expect(200, "/dated", reply={"headers": {"Last-Modified": date}})
    for status, headers in ((200, {"Cache-Control": "only-if-cached"}),
                            (304, {"If-Modified-Since": date}), (200, {"If-Modified-Since": "x"}),
                            (200, {"If-Modified-Since": date.replace("1994", "1993")}),
                            (200, {"If-Modified-Since": date, "If-None-Match": '"a"'})):
        assert gateway.expect(status, "/dated", headers).headers["X-Cache"] == "HIT"


def check_concurrent_misses(gateway):
    def crowd(path, **wish):
        """Returns a request that the back end holds, and 8 that have reached the gateway."""
        wait_for(lambda: active() == 0, "earlier requests")
        leader = gateway.send(path, reply={"hold": True, **wish})
        assert arrived.acquire(timeout=60)
        followers = [gateway.send(path) for _ in range(8)]
        wait_for(lambda: active() == 9, "the followers")
        return leader, followers

    def active():
        text = gateway.admin("GET", "/metrics").body.decode()
        return int(text.split("\nsdb_gateway_active_requests ")[1].split()[0])

    def serials(connections):
        return {receive(each).json()["serial"] for each in connections}

    gateway.route("hot", cache={**HOUR, "wait_ms": 600000})
    leader, followers = crowd("/hot/1")
    release()
    assert len(serials([leader, *followers])) == 1
    leader, followers = crowd("/hot/private", headers={"Cache-Control": "private"})
    release()
    assert len(serials([leader, *followers])) == 9
    leader, followers = crowd("/hot/left")
    leader.close()
    assert len(serials(followers)) == 1
    release()
    leader, followers = crowd("/hot/written")
    written = gateway.seen("/hot/written", method="PUT")["serial"]
    assert gateway.seen("/hot/written")["serial"] > written
    release()
    assert len(serials([leader, *followers])) > 1
    gateway.route("hot", cache={**HOUR, "wait_ms": 1})
    leader = gateway.hold("/hot/slow")
    gateway.seen("/hot/slow")
    release()
    assert receive(leader).status == 200


class KeySet(http.server.BaseHTTPRequestHandler):
    keys, status, fetches = [], 200, 0

    def do_GET(self):
        KeySet.fetches += 1
        self.wfile.write(b"HTTP/1.0 %d X\r\n\r\n%s" % (
            self.status, json.dumps({"keys": self.keys, "padding": "x" * 50000}).encode()))


def check_key_sets(gateway):
    import jwt
    from cryptography.hazmat.primitives.asymmetric import ec

    def jwk(name, **members):
        text = jwt.algorithms.ECAlgorithm.to_jwk(private[name].public_key())
        return {**json.loads(text), "kid": name, **members}

    def bearer(name, key=None, algorithm="ES256", **claims):
        token = jwt.encode({"exp": 1 << 33, **claims}, key or private[name], algorithm,
                           {"kid": name})
        return {"Authorization": f"Bearer {token}"}

    def status(name):
        return receive(gateway.send("/id", bearer(name))).status

    private = {name: ec.generate_private_key(ec.SECP256R1()) for name in ("old", "new", "enc")}
    provider = http.server.ThreadingHTTPServer(("127.0.0.1", 0), KeySet)
    threading.Thread(target=provider.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{provider.server_port}/keys"
    KeySet.keys = [jwk("enc", use="enc"), {"kty": "future"}, 7, jwk("old"),
                   {"kty": "oct", "kid": "shared", "k": "QUFB" * 16}]
    gateway.route("id", auth={"jwt": {"jwks_url": url, "jwks_refresh_ms": 86400000}},
                  request={"headers": {"X-Org": "{claim.org.id}", "X-Url": "{claim.a.b/c.d}"}})
    burst = [gateway.send("/id", bearer("old")) for _ in range(8)]
    assert [receive(each).status for each in burst] == [200] * 8
    seen = gateway.seen("/id", bearer("old", org={"id": 7}, **{"a.b/c": {"d": "e"}}))["headers"]
    assert (seen["x-org"], seen["x-url"]) == ("7", "e")
    assert (status("enc"), status("new"), KeySet.fetches) == (401, 401, 1)
    gateway.expect(401, "/id", bearer("shared", "A" * 48, "HS256"))

    KeySet.status = 500
    gateway.route("id", auth={"jwt": {"jwks_url": url, "jwks_refresh_ms": 100}})
    assert status("old") == 503
    KeySet.status = 200
    wait_for(lambda: status("old") == 200, "the provider's recovery")
    KeySet.keys = [jwk("new")]
    wait_for(lambda: status("new") == 200, "the new key")
    assert status("old") == 401
    KeySet.status, before = 500, KeySet.fetches

    def has_failed_twice():
        assert status("new") == 200
        return KeySet.fetches > before + 2
    wait_for(has_failed_twice, "refreshes")
    gateway.route("id", auth={"jwt": {"keys": [jwk("enc", use="enc"), jwk("old")]}})
    assert (status("old"), status("enc")) == (200, 401)
    gateway.route("id", 400, auth={"jwt": {"jwks_url": "file:///keys"}})
    gateway.route("id", 403, auth={"jwt": {"jwks_url": "http://192.0.2.1/keys"}})


with start(sys.argv[1]) as started:
    for step in {"browsers": (check_cors, check_encoded_slashes, check_conditions,
                              check_concurrent_misses),
                 "keys": (check_key_sets,)}[sys.argv[2]]:
        step(started)
