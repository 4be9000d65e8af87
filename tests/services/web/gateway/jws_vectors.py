# SPDX-License-Identifier: Apache-2.0
"""Usage: jws_vectors.py SDB FOLDER. Sends the keys and signatures of RFC 7520 to a gateway.

Their payload is prose, so no token is accepted. The gateway reads the claims only after it has
verified the signature, and its error tells how far a token got.
"""
import json
import os
import pathlib
import sys
import tempfile

from gateway_harness import start

SDB, FOLDER = (pathlib.Path(name).absolute() for name in sys.argv[1:])
PRIVATE = {"d", "p", "q", "dp", "dq", "qi"}


def listed(value):
    return value if isinstance(value, list) else [value]


def results(gateway):
    def error_of(token):
        return gateway.expect(401, "/a", {"Authorization": f"Bearer {token}"}).json()["error"]

    for path in sorted(FOLDER.glob("*/jwk/*.json")):
        key = json.loads(path.read_bytes())
        is_usable = "d" not in key and key["use"] == "sig"
        reply = gateway.route("a", 204 if is_usable else 400, auth={"jwt": {"keys": [key]}})
        yield (is_usable or (b"private" if "d" in key else b"use") in reply.body,
               f"{path.stem} is {'accepted' if is_usable else 'refused'}")
    for path in sorted(FOLDER.glob("*/jws/*.json")):
        case = json.loads(path.read_bytes())
        for key, name, signing in zip(*map(listed, (case["input"]["key"], case["input"]["alg"],
                                                    case["signing"]))):
            public = {member: key[member] for member in key.keys() - PRIVATE}
            gateway.route("a", auth={"jwt": {"keys": [{**public, "alg": name}]}})
            token, title = f"{signing['sig-input']}.{signing['sig']}", f"{path.stem} {name}"
            if "protected" not in signing:
                yield "header" in error_of(token), f"{title} is refused: no protected header"
                continue
            yield "claims are not" in error_of(token), f"{title} has a valid signature"
            yield ("signature is invalid" in error_of(token.replace(".", ".AAAA", 1)),
                   f"{title} is invalid with another payload")


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    with start(SDB) as started:
        outcomes = list(results(started))
print(f"1..{len(outcomes)}")
for number, (passed, text) in enumerate(outcomes, 1):
    print("ok" if passed else "not ok", number, "-", text)
sys.exit(not outcomes or not all(passed for passed, _ in outcomes))
