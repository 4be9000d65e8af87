# SPDX-License-Identifier: Apache-2.0
"""Usage: gateway_auth.py SDB SCENARIO. See gateway_server.sh."""
import base64
import datetime
import hmac
import json
import pathlib
import sys
import time

from gateway_harness import receive, start
from cluster_harness import wait_for

SECRET = "0123456789abcdef" * 4
NOW = int(time.time())
CLAIMS = {"sub": "u1", "exp": NOW + 3600}
DAY_MS = 86400000


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def sign(header=None, secret=SECRET, **claims):
    """Signs with HS256, whatever the header says. A claim of None is left out."""
    claims = {name: value for name, value in {**CLAIMS, **claims}.items() if value is not None}
    text = ".".join(encode(json.dumps(part).encode())
                    for part in ({"alg": "HS256", **(header or {})}, claims))
    return f"{text}.{encode(hmac.digest(secret.encode(), text.encode(), 'sha256'))}"


def check_keys(gateway):
    gateway.route("k", auth={"api_key": {"query": "key"}, "scopes": ["read"]},
                  cache={"ttl_ms": DAY_MS},
                  response={"headers": {"Access-Control-Allow-Origin": "*"}})
    request = "POST", "keys", {"consumer": "shop", "scopes": ["a", "read"]}, 201
    info, replay = (gateway.admin(*request, {"Idempotency-Key": "1"}).json() for _ in range(2))
    key = info.pop("key")
    assert [info] == [replay] == gateway.admin("GET", "keys").json()["keys"]
    refusal = gateway.expect(401, "/k").headers
    assert (refusal["WWW-Authenticate"], refusal["Access-Control-Allow-Origin"]) == ("ApiKey", "*")
    for wrong in key[:-1] + "x", key + "0", "", gateway.token, f"gw_{gateway.token}":
        gateway.expect(401, "/k", {"X-Api-Key": wrong})
    gateway.admin("GET", "", status=401, headers=bearer(key[3:]))
    gateway.expect(403, "/k", {"X-Api-Key": gateway.key("shop", scopes=["reader"])["key"]})
    for seen in gateway.seen("/k?a", {"X-Api-Key": key}), gateway.seen(f"/k?key={key}&a"):
        assert seen["headers"]["x-consumer"] == "shop" and seen["target"] == "/k?a"
        assert key not in str(seen)
    assert gateway.cache(f"/k?a&key={key}") == "HIT"
    assert gateway.cache(f"/k?a&key={gateway.key('shop', scopes=['read'])['key']}") == "MISS"
    assert not any(key[-40:].encode() in file.read_bytes()
                   for file in pathlib.Path().iterdir() if file.is_file())
    gateway.admin("DELETE", f"keys/{info['id']}")
    gateway.expect(401, f"/k?a&key={key}")
    brief = gateway.key("shop", scopes=["read"], ttl_ms=10)["key"]
    wait_for(lambda: receive(gateway.send(f"/k?key={brief}")).status == 401, "the expiry")
    gateway.admin("POST", "keys", {"consumer": "a\nb"}, 400)


def check_claims(gateway):
    keys = [{"secret": SECRET[::-1], "kid": "old"}, {"secret": SECRET, "kid": "new"}]
    gateway.route("j", rewrite="/users/{claim.sub}", request={"headers": {"X-Org": "{claim.org}"}},
                  auth={"api_key": {}, "scopes": ["read"], "jwt": {
                      "keys": keys, "issuer": "i", "audience": "a", "leeway_ms": 600000}})
    usual = {"iss": "i", "aud": "a", "scope": "write read"}
    for status, changes in {
            200: [{}, {"aud": ["b", "a"]}, {"exp": NOW - 0.5}, {"nbf": NOW + 500}, {"sub": 7},
                  {"header": {"kid": "new"}}, {"scope": None, "scp": ["read"]}],
            400: [{"sub": ".."}, {"sub": "a/b"}, {"org": "a\r\nb: c"}],
            401: [{"exp": NOW - 601}, {"exp": None}, {"exp": str(NOW * 2)}, {"nbf": NOW + 9999},
                  {"iss": "j"}, {"iss": None}, {"aud": ["b"]}, {"aud": None}, {"secret": "x"},
                  {"header": {"kid": "old"}}, {"header": {"alg": "none"}},
                  {"header": {"alg": "HS512"}}, {"header": {"crit": ["b64"]}}],
            403: [{"scope": "reader unread"}, {"scope": None}, {"sub": None}]}.items():
        for change in changes:
            gateway.expect(status, "/j", bearer(sign(**{**usual, **change})))
    token = sign(**usual)
    for wrong in token + ".", token + "=", token[:-43], token[:-44], token[:-3], "..":
        gateway.expect(401, "/j", bearer(wrong))
    gateway.expect(400, "/j", {**bearer(token), "authorization": "Bearer second"})
    gateway.expect(401, "/j", {**bearer("x"), "X-Api-Key": gateway.key("shop")["key"]})
    seen = gateway.seen("/j", {**bearer(token), "X-Org": "mine"})
    assert seen["target"] == "/users/u1" and seen["headers"]["x-consumer"] == "u1"
    assert "x-org" not in seen["headers"] and token in seen["headers"]["authorization"]
    assert gateway.seen("/j", bearer(sign(**usual, org=[1])))["headers"]["x-org"] == "[1]"
    gateway.route("j", auth={"jwt": {"keys": keys, "require_expiry": False}})
    gateway.expect(200, "/j", bearer(sign(exp=None)))
    gateway.expect(401, "/j", bearer(sign(aud="another service")))
    for key in {"secret": "short"}, {"secret": SECRET, "alg": "none"}, {"pem": "x"}, {}, 1:
        gateway.route("j", 400, auth={"jwt": {"keys": [key]}})


def check_limits(gateway):
    members = {"auth": {"jwt": {"keys": [{"secret": SECRET}]}}, "rate_limits": [
        {"requests": count, "period_ms": DAY_MS, "by": by}
        for by, count in (("route", 3), ("consumer", 2), ("ip", 7))]}
    gateway.route("l", **members)
    for left in "1", "0":
        assert gateway.expect(200, "/l", bearer(sign())).headers["RateLimit-Remaining"] == left
    assert int(gateway.expect(429, "/l", bearer(sign(jti=1))).headers["Retry-After"]) > 40000
    gateway.route("l", **members, retries=1)
    for status, user in (429, "u1"), (200, "u2"), (429, "u2"):
        gateway.expect(status, "/l", bearer(sign(sub=user)))
    gateway.expect(401, "/l")
    gateway.expect(429, "/l", {"X-Forwarded-For": "127.0.0.2"})
    gateway.route("l", rate_limits=[{"requests": 50, "burst": 1}])
    gateway.seen("/l")
    wait_for(lambda: receive(gateway.send("/l")).status == 200, "the refill")


def check_algorithms(gateway):
    import jwt
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization as forms
    from cryptography.hazmat.primitives.asymmetric import ec, ed25519, ed448, rsa

    def pem(key, form=forms.PublicFormat.SubjectPublicKeyInfo):
        return {"pem": key.public_key().public_bytes(forms.Encoding.PEM, form).decode()}

    def jwk(name, key):
        return json.loads(jwt.algorithms.get_default_algorithms()[name].to_jwk(key))

    def check(name, private, key):
        gateway.route("a", auth={"jwt": {"keys": [key]}})
        token = jwt.encode(CLAIMS, private, name)
        gateway.expect(200, "/a", bearer(token))
        altered = token.replace(token.split(".")[1], sign(sub="u2").split(".")[1])
        assert b"signature" in gateway.expect(401, "/a", bearer(altered)).body

    rsa_key = rsa.generate_private_key(65537, 2048)
    pairs = [("EdDSA", ed25519.Ed25519PrivateKey.generate()),
             ("EdDSA", ed448.Ed448PrivateKey.generate())]
    for bits, curve in (256, ec.SECP256R1), (384, ec.SECP384R1), (512, ec.SECP521R1):
        check(f"HS{bits}", SECRET, {**jwk("HS256", SECRET), "alg": f"HS{bits}"})
        pairs += [(f"RS{bits}", rsa_key), (f"PS{bits}", rsa_key),
                  (f"ES{bits}", ec.generate_private_key(curve()))]
    for name, private in pairs:
        for key in pem(private), jwk(name, private.public_key()):
            check(name, private, {**key, "alg": name} if private is rsa_key else key)
    day, subject = datetime.datetime(2020, 1, 1), x509.Name([])
    certificate = x509.CertificateBuilder(subject, subject, rsa_key.public_key(), 1, day, day)
    text = certificate.sign(rsa_key, hashes.SHA256()).public_bytes(forms.Encoding.PEM).decode()
    for key in {"pem": text}, pem(rsa_key, forms.PublicFormat.PKCS1), pem(rsa_key):
        check("RS256", rsa_key, key)
    for token in (sign(secret=pem(rsa_key)["pem"]), jwt.encode(CLAIMS, rsa_key, "PS256"),
                  jwt.encode(CLAIMS, None, "none")):
        assert b"no key matches" in gateway.expect(401, "/a", bearer(token)).body
    for key in (jwk("RS256", rsa_key), {**pem(rsa_key), "alg": "HS256"},
                pem(rsa.generate_private_key(65537, 1024)), {"secret": pem(rsa_key)["pem"]},
                {"kty": "EC", "crv": "P-256", "x": "AQ", "y": "AQ"}):
        gateway.route("a", 400, auth={"jwt": {"keys": [key]}})


def check_websocket(gateway):
    import asyncio
    import websockets

    async def echo(socket):
        async for message in socket:
            await socket.send(message)

    async def talk():
        async with websockets.serve(echo, "127.0.0.1", 0) as server:
            gateway.route("ws", auth={"api_key": {"query": "key"}}, cache={}, breaker={},
                          pool={"backends": ["%s:%d" % server.sockets[0].getsockname()]})
            gateway.expect(401, "/ws", {"Connection": "Upgrade", "Upgrade": "websocket"})
            url = f"ws://{gateway.address}/ws?key={gateway.key('app')['key']}"
            async with websockets.connect(url) as socket:
                assert gateway.last_request()["status"] == 101
                gateway.admin("DELETE", "routes/ws")
                gateway.expect(404, "/ws")
                await socket.send("still open")
                assert await socket.recv() == "still open"

    asyncio.run(talk())


with start(sys.argv[1]) as started:
    for step in {"access": (check_keys, check_claims, check_limits),
                 "clients": (check_algorithms, check_websocket)}[sys.argv[2]]:
        step(started)
