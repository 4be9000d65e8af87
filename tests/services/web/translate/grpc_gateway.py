# SPDX-License-Identifier: Apache-2.0
"""Usage: grpc_gateway.py SDB grpc DESCRIPTOR_SET. The reference is protobuf's json_format."""
import base64
import concurrent.futures
import math
import pathlib
import queue
import socket
import struct
import subprocess
import sys
import threading

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from translate_harness import DOWN, FULL, equal, receive, refused, rng, start_gateway

files = descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(sys.argv[3]).read_bytes())
types = descriptor_pool.Default()
for file in files.file:
    types.Add(file)
factory = message_factory.MessageFactory(types)
All, Any, BytesValue = (factory.GetPrototype(types.FindMessageTypeByName(name)) for name in (
    "sample.v1.All", "google.protobuf.Any", "google.protobuf.BytesValue"))
SERVICE = "sample.v1.Samples"
calls = []  # the request, metadata, peer and remaining time of each Echo
waiting = queue.Queue()  # for each Wait, an event that ends it and is set when it ends


def b64(data):
    return base64.b64encode(data).decode()


def echo(request, context):
    calls.append((request, dict(context.invocation_metadata()), context.peer(),
                  context.time_remaining()))
    context.send_initial_metadata([("early", "1"), ("vary", "x-session")])
    context.set_trailing_metadata([("late-bin", b"\0\1\2")])
    return request


def fail(request, context):
    message = All.FromString(request)
    if message.a_bytes:
        context.set_trailing_metadata([("grpc-status-details-bin", message.a_bytes)])
    context.abort(list(grpc.StatusCode)[message.a_int32], message.a_string)


def wait(request, context):
    ended = threading.Event()
    if not context.add_callback(ended.set):
        ended.set()
    waiting.put(ended)
    ended.wait(120)
    return request


def start_backend(credentials=None, options=()):
    methods = {"Echo": echo, "Fail": fail, "Wait": wait,
               "Raw": lambda request, _: BytesValue.FromString(request).value,
               "Huge": lambda *_: bytes(5 << 20)}
    handler = grpc.method_handlers_generic_handler(
        SERVICE, {name: grpc.unary_unary_rpc_method_handler(f) for name, f in methods.items()})
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(16), [handler], options=options)
    port = (server.add_secure_port("127.0.0.1:0", credentials) if credentials
            else server.add_insecure_port("127.0.0.1:0"))
    server.start()
    return server, f"127.0.0.1:{port}"


def config(**members):
    target = {} if "method" in members else {"service": SERVICE}
    return {"descriptor_set": b64(files.SerializeToString()), **target, **members}


def random_text():
    return "".join(rng.choices('ab"\\\n\0é€😀{[', k=rng.choice((0, 1, 5, 90))))


def random_scalar(field):
    ranges = {field.CPPTYPE_INT32: (-2**31, 2**31), field.CPPTYPE_INT64: (-2**63, 2**63),
              field.CPPTYPE_UINT32: (0, 2**32), field.CPPTYPE_UINT64: (0, 2**64)}
    if field.cpp_type in ranges:
        low, high = ranges[field.cpp_type]
        return rng.choice((low, high - 1, 0, 1, rng.randrange(low, high)))
    if field.enum_type:
        unknown = [77] if field.enum_type.name == "Color" else []
        return rng.choice([value.number for value in field.enum_type.values] + unknown)
    if field.type in (field.TYPE_FLOAT, field.TYPE_DOUBLE):
        form = "f" if field.type == field.TYPE_FLOAT else "d"
        value = struct.unpack_from(form, rng.randbytes(8))[0]
        return rng.choice((0.0, 0.1, math.inf, -math.inf, math.nan, value, value, value))
    return {field.TYPE_BOOL: rng.random() < 0.5, field.TYPE_STRING: random_text(),
            field.TYPE_BYTES: rng.randbytes(rng.randrange(6))}[field.type]


def fill(message, density=0.3):
    name = message.DESCRIPTOR.name
    nanos = rng.randrange(1000) * rng.choice((0, 1, 1000, 10**6))
    values = [None, True, 1.5, random_text(), [], {}, [[None], {"": -2e300}]]
    message.SetInParent()
    if name == "Timestamp":
        message.seconds, message.nanos = rng.randint(-62135596800, 253402300799), nanos
    elif name == "Duration":
        message.seconds, message.nanos = -rng.choice((0, 7, 315575999999)), -nanos
    elif name == "FieldMask":
        message.paths.extend(rng.sample(("a", "a_b.c_d", "x1"), rng.randrange(3)))
    elif name == "Any":
        message.Pack(fill(rng.choice((All(), All().time, All().struct, Any())), density / 3))
    elif name in ("Value", "Struct", "ListValue"):
        value = rng.choice(values)
        json_format.ParseDict({"Struct": {"k": value}, "ListValue": values}.get(name, value),
                              message)
    else:
        for field in message.DESCRIPTOR.fields:
            if rng.random() < (density if name == "All" else 0.7):
                fill_field(message, field, density / 3)
    return message


def fill_field(message, field, density):
    target, entry = getattr(message, field.name), field.message_type
    for _ in range(rng.randint(1, 3) if field.label == field.LABEL_REPEATED else 1):
        if entry and entry.GetOptions().map_entry:
            key, value = entry.fields
            if value.message_type:
                fill(target[random_scalar(key)], density)
            else:
                target[random_scalar(key)] = random_scalar(value)
        elif entry:
            fill(target.add() if field.label == field.LABEL_REPEATED else target, density)
        elif field.label == field.LABEL_REPEATED:
            target.append(random_scalar(field))
        else:
            setattr(message, field.name, random_scalar(field))


def as_json(wire, **options):
    return json_format.MessageToDict(All.FromString(wire), **options)


def check_random_messages():
    for _ in range(500 if FULL else 15):
        first, second = fill(All()).SerializeToString(), fill(All()).SerializeToString()
        request = as_json(first, preserving_proto_field_name=rng.random() < 0.5,
                          use_integers_for_enums=rng.random() < 0.5)
        equal(gateway.call("/rpc/Echo", request).body, as_json(first))
        equal(as_json(calls[-1][0]), as_json(first))
        # Concatenation merges two messages. It could pair one Any's type with the other's value.
        wire = first if b"googleapis" in first and b"googleapis" in second else first + second
        equal(gateway.call("/rpc/Raw", b64(wire + b"\xf8\x07\x01")).body, as_json(wire))
    message = All(child={"maybe": 0}, by_id={0: 0}).SerializeToString()
    gateway.route("/verbose/{method}", pool="main",
                  grpc=config(emit_defaults=True, proto_names=True, ignore_unknown=True))
    equal(gateway.call("/verbose/Echo?what=1", {"who": [1], **as_json(message)}).body,
          as_json(message, including_default_value_fields=True, preserving_proto_field_name=True))


def check_other_spellings():
    for value in ({"aInt32": "-5", "aInt64": 2**63 - 1, "aUint32": 1e3, "aFloat": "1.5"},
                  {"aBytes": "-_8", "color": "SCARLET", "duration": "1.5s", "any": {}},
                  {"mask": 'labels.my-key,labels.`é"`'},
                  {"child": None, "int32s": None, "value": None, "word": None, "number": 0},
                  {"time": "2024-02-29T23:59:59.5-08:30", "int32s": [], "aInt32": 0}):
        equal(gateway.call("/rpc/Echo", value).body,
              json_format.MessageToDict(json_format.ParseDict(value, All())))
    equal(gateway.call("/rpc/Echo", b'{"aUint64":1.8446744073709551615e19}').body,
          {"aUint64": str(2**64 - 1)})
    large = {"aString": "x" * (3 << 20 if FULL else 300000)}
    equal(gateway.call("/rpc/Echo", large).body, large)


def check_bad_messages():
    before = len(calls)
    for name, values in {
            "aInt32": (2**31, -2**31 - 1, 1.5, "", " 1", True, [1]), "aUint64": (-1, 2**64),
            "aFloat": (1e39, "nan", "0x1"), "aBool": ("true", 1), "aString": (1, "\ud800"),
            "aBytes": ("a",), "color": ("BLUE",), "int32s": (1, [None]), "child": (1, {"x": 1}),
            "byId": ({"x": 1}, []), "legacy": ({"size": 3},), "mask": ("a_b",),
            "time": ("2023-02-29T00:00:00Z", "2023-01-01T00:00:00", "0000-01-01T00:00:00Z"),
            "duration": ("1", "315576000001s"), "any": ({"a": 1}, {"@type": "x/y"})}.items():
        for value in values:
            refused(gateway.call("/rpc/Echo", {name: value}), 400, name)
    for body, text in ((b"{", "malformed"), ({"number": 1, "word": ""}, "oneof"),
                       ({"aBool": True, "a_bool": True}, "twice"),
                       ({"children": [{}, {"byName": {"k": 1}}]}, 'children[1].byName["k"]: '),
                       (b'{"child":' * 64 + b"{}" + b"}" * 64, "more than 64 deep")):
        refused(gateway.call("/rpc/Echo", body), 400, text)
    equal(len(calls), before)
    for wire in (b"\x18", b"\x72\x05a", b"\x72\x01\xff", b"\0\0",
                 All(time={"nanos": -1}).SerializeToString()):
        refused(gateway.call("/rpc/Raw", b64(wire)), 502, "bad response")
    refused(gateway.call("/rpc/Huge", {}), 502, "larger than 4 MiB")


def check_parameters():
    gateway.route("/items/{a_int64}", pool="main", grpc=config(method=f"{SERVICE}/Echo"))
    equal(gateway.call("/items/7?int32s=1&int32s=2&child.a_string=a+%26&aBool=true&color=RED"
                       "&boxedBool=false&mask=a_b,cD&duration=2s").body,
          {"aInt64": "7", "int32s": [1, 2], "child": {"aString": "a &"}, "aBool": True,
           "color": "RED", "boxedBool": False, "mask": "aB,cD", "duration": "2s"})
    equal(gateway.call("/items/0?aInt64=2&word=query", {"aInt64": 3, "word": "body"}).body,
          {"word": "query"})
    for target, text in (("x", "int64"), ("1?x=1", "no field"), ("1?word=%ff", "UTF-8"),
                         ("1?children.word=a", "singular"), ("1?byName=a", "object")):
        refused(gateway.call(f"/items/{target}"), 400, text)
    gateway.route("/items/{child.word}", pool="main",
                  grpc=config(method=f"{SERVICE}/Echo", body="child"))
    equal(gateway.call("/items/a%20b", {"maybe": 1}).body, {"child": {"maybe": 1, "word": "a b"}})


def check_route_policies():
    gateway.route("/own", pool="main",
                  request={"headers": {"X-Forwarded-User": "ann", "X-Forwarded-Proto": "https"}},
                  grpc=config(method=f"{SERVICE}/Echo"))
    equal(gateway.call("/own", None, {"X-Forwarded-User": "bob"}).status, 200)
    equal([calls[-1][1].get(f"x-forwarded-{key}") for key in ("user", "proto")], ["ann", "https"])
    gateway.route("/own/{word}", pool="main", request={"headers": {"X-Tenant": "{word}"}},
                  cache={"ttl_ms": 600000}, grpc=config(method=f"{SERVICE}/Echo"))
    refused(gateway.call("/own/%C3%A9"), 400, "x-tenant")
    equal([gateway.call("/own/a", None, {"X-Session": user}).headers["X-Cache"] for user in "aab"],
          ["MISS", "HIT", "MISS"])


def check_metadata_and_status():
    reply = gateway.call("/rpc/Echo", {}, {"Authorization": "Bearer x", "Key-Bin": "_w", "a!": "b",
                                           "X-Forwarded-For": "other", "Grpc-Encoding": "gzip"})
    equal({key: calls[-1][1].get(key) for key in ("authorization", "key-bin", "x-forwarded-for")},
          {"authorization": "Bearer x", "key-bin": b"\xff", "x-forwarded-for": "127.0.0.1"})
    equal((reply.headers["Grpc-Metadata-Early"], reply.headers["Grpc-Trailer-Late-Bin"]),
          ("1", "AAEC"))
    refused(gateway.call("/rpc/Echo", {}, {"Key-Bin": "*"}), 400, "base64")
    refused(gateway.call("/rpc/Echo", {}, {"Long": "x" * 8000}), 431, "max_metadata_bytes")
    equal(gateway.call("/rpc/Echo", {}, {"Long": "x" * 7500}).status, 200)
    for code, status in enumerate((499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500,
                                   503, 500, 401), 1):
        equal(gateway.call("/rpc/Fail", {"aInt32": code, "aString": '5% "é"\n'})[:2], (status, {
            "error": '5% "é"\n', "code": code, "status": list(grpc.StatusCode)[code].name}))
    details = [Any(type_url=url, value=b"\x08\x01").SerializeToString()
               for url in ("/Legacy", "/X")]
    status = b"".join(bytes((0x1a, len(detail))) + detail for detail in details)
    equal(gateway.call("/rpc/Fail", {"aInt32": 3, "aBytes": b64(status)}).body["details"],
          [{"@type": "/Legacy", "count": 1}, {"@type": "/X", "value_base64": "CAE="}])
    equal([gateway.call(f"/rpc/{name}").status for name in ("Missing", "Watch", "X")],
          [501, 404, 404])


def check_concurrency_and_deadlines():
    clients = [(gateway.begin("/rpc/Wait", {"number": i}), waiting.get(timeout=60))
               for i in range(8)]
    gateway.route("/rpc/{method}", pool="main", grpc=config(), timeout_ms=600000)
    for i, (client, event) in reversed(list(enumerate(clients))):
        event.set()
        equal(receive(client).body, {"number": i})
    client, ended = gateway.begin("/rpc/Wait"), waiting.get(timeout=60)
    client.close()
    assert ended.wait(60), "the call was not cancelled"
    for header, limit in (("99999999H", 601), ("1M", 61)):
        equal(gateway.call("/rpc/Echo", {}, {"Grpc-Timeout": header}).status, 200)
        assert 0 < calls[-1][3] < limit
    equal(len({call[2] for call in calls}), 1)  # all calls so far shared one connection

    server, limited = start_backend(options=[("grpc.max_concurrent_streams", 1)])
    gateway.route("/limited/{method}", pool={"backends": [limited]}, grpc=config())
    equal(gateway.call("/limited/Echo").status, 200)
    client, event = gateway.begin("/limited/Wait"), waiting.get(timeout=60)
    equal(gateway.call("/limited/Echo").status, 200)
    stopped = server.stop(60)  # sends GOAWAY, and finishes the running call
    event.set()
    equal(receive(client).status, 200)
    stopped.wait()

    refused(gateway.call("/rpc/Echo", {}, {"Grpc-Timeout": "5"}), 400, "Grpc-Timeout")
    equal(gateway.call("/rpc/Wait", {}, {"Grpc-Timeout": "20m"}).status, 408)
    gateway.route("/short/{method}", pool="main", grpc=config(), timeout_ms=20)
    equal(gateway.call("/short/Wait").status, 504)


def check_large_messages_use_workers():
    large = {"aString": "x" * 20000}
    answered, event = gateway.begin("/rpc/Wait", large), waiting.get(timeout=60)
    with gateway.busy_worker():
        event.set()
        gateway.wait_for_metric("sdb_gateway_conversions", 1)
        abandoned = gateway.begin("/rpc/Echo", large)
        gateway.wait_for_metric("sdb_gateway_conversions", 2)
        abandoned.close()
        queued = gateway.begin("/rpc/Echo", {**large, "color": "BLUE"})
        equal(gateway.call("/rpc/Echo", large, {"Grpc-Timeout": "1m"}).status, 408)
        equal(gateway.call("/rpc/Echo", {"number": 1}).body, {"number": 1})
    equal(receive(answered).body, large)
    refused(receive(queued), 400, 'color: sample.v1.All.Color has no value "BLUE"')


def check_calls_wait_for_lookup():
    name = address.replace("127.0.0.1", "127.1")  # goes to the resolver, but to no name server
    gateway.route("/named/{method}", pool="named", grpc=config())
    with gateway.busy_worker():
        change = gateway.admin("PUT", "/v1/balancer/pools/named", {"backends": [name]})
        gateway.wait_for_metric("sdb_jobs", 2)
        before_lookup = gateway.busy_worker(jobs_before=2)
    with before_lookup:
        assert receive(change).status < 300
        client = gateway.begin("/named/Echo")
        equal(gateway.call("/named/Echo", {}, {"Grpc-Timeout": "1m"}).status, 408)
    equal(receive(client).status, 200)


def check_failures():
    def statuses(method, *backends):
        gateway.route("/some/{method}", pool={"backends": backends}, grpc=config())
        return sorted(gateway.call("/some/Echo", {}, method=method).status for _ in range(2))

    def drop_connections():
        while True:
            with dropper.accept()[0] as connection:
                connection.recv(65536)

    dropper = socket.create_server(("127.0.0.1", 0))
    threading.Thread(target=drop_connections, daemon=True).start()
    dropping = f"127.0.0.1:{dropper.getsockname()[1]}"
    equal(statuses("POST", DOWN, address), [200, 200])
    equal(statuses("POST", dropping, address), [200, 502])
    equal(statuses("PUT", address, dropping), [200, 200])
    equal(statuses("POST", DOWN), [502, 502])
    assert DOWN not in gateway.call("/some/Echo").body["error"]
    assert DOWN in pathlib.Path("server.log").read_text()
    equal(statuses("POST", gateway.server.address), [502, 502])  # it speaks HTTP/1.1
    pair = [pathlib.Path(name).read_bytes() for name in ("key.pem", "cert.pem")]
    server, secure = start_backend(credentials=grpc.ssl_server_credentials([pair]))
    equal(statuses("POST", f"https://{secure}"), [200, 200])
    equal(statuses("POST", secure.replace("127.0.0.1", "https://localhost")), [502, 502])
    server.stop(0)


def check_configuration():
    without_imports = descriptor_pb2.FileDescriptorSet(file=files.file[-1:]).SerializeToString()
    for members, text in (({"method": f"{SERVICE}/Watch"}, "unary"), ({"method": "x"}, "no method"),
                          ({"service": "Samples"}, "package"), ({"service": None}, "exactly one"),
                          ({"method": f"{SERVICE}/Echo", "body": "child.x"}, "body"),
                          ({"descriptor_set": b64(b'syntax = "proto3";')}, "not a descriptor set"),
                          ({"descriptor_set": b64(without_imports)}, "is missing")):
        refused(gateway.try_route("/bad", pool="main", grpc=config(**members)), 400, text)


subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a "
               "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem".split(),
               check=True, capture_output=True)
with start_gateway("--set", "outbound.ca_file=cert.pem") as gateway:
    backend, address = start_backend()
    gateway.pool("main", address)
    gateway.route("/rpc/{method}", pool="main", grpc=config())
    check_configuration()
    check_random_messages()
    check_other_spellings()
    check_bad_messages()
    check_metadata_and_status()
    check_large_messages_use_workers()
    check_concurrency_and_deadlines()
    check_calls_wait_for_lookup()
    check_failures()
    check_parameters()
    check_route_policies()
backend.stop(0)
