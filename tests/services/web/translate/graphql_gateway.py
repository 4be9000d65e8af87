# SPDX-License-Identifier: Apache-2.0
"""Usage: graphql_gateway.py SDB graphql. The reference is one schema with both services' fields."""
import contextlib
import http.server
import json
import logging
import queue
import threading
import urllib.parse

import graphql
from translate_harness import DOWN, FULL, equal, receive, refused, rng, start_gateway

logging.disable()
IS_V3 = hasattr(graphql, "graphql_sync")
INTROSPECTION = graphql.get_introspection_query() if IS_V3 else graphql.introspection_query
NODE = "interface Node { id: Int } "
USERS = """type User implements Node { id: Int friend(id: Int): User broken: Int
                                       old: Int @deprecated(reason: "gone") }"""
ORDERS = """type Order implements Node { id: Int } enum State { OPEN PAID }
            input Filter { states: [State!] = [OPEN] note: String }"""
USER_FIELDS = "user(id: Int): User echo(text: String): String"
ORDER_FIELDS = "order(id: Int): Order find(filter: Filter): String required: Int!"
USER_WRITES, ORDER_WRITES = "add(n: Int): Int broken: Int", "times(n: Int): Int required: Int!"
requests = []  # the path, headers and body of each
held = queue.Queue()  # the connections of requests with X-Hold, and events that release them
total = 0


def resolve(parent, info, **arguments):
    global total
    name = info.field_name
    if name in ("broken", "required"):
        raise ValueError(f"{name} has failed")
    if name in ("add", "times"):
        total = total + arguments["n"] if name == "add" else total * arguments["n"]
        return total
    if name in ("user", "friend", "order"):
        return {"id": arguments.get("id")}
    return parent.get(name) if parent else arguments.get("text", json.dumps(arguments))


def build(types, queries, mutations, root="Query"):
    schema = graphql.build_ast_schema(graphql.parse(
        f"""schema {{ query: {root} mutation: Mutation }} {types}
            type {root} {{ {queries} }} type Mutation {{ {mutations} }}"""))
    for name, definition in (schema.type_map if IS_V3 else schema.get_type_map()).items():
        if name in (root, "Mutation", "User", "Order"):
            for field in definition.fields.values():
                setattr(field, "resolve" if IS_V3 else "resolver", resolve)
    return schema


def execute(schema, body):
    result = (graphql.graphql_sync if IS_V3 else graphql.graphql)(
        schema, body["query"], variable_values=body.get("variables"),
        operation_name=body.get("operationName"))
    return json.loads(json.dumps(result.formatted if IS_V3 else result.to_dict()))


REFERENCE = build(NODE + USERS + ORDERS, f"{USER_FIELDS} {ORDER_FIELDS}",
                  f"{USER_WRITES} {ORDER_WRITES}")
SCHEMAS = {"/graphql": build(NODE + USERS, USER_FIELDS + " secret: String", USER_WRITES),
           "/orders": build(NODE + ORDERS, ORDER_FIELDS, ORDER_WRITES, root="OrderRoot"),
           "/conflict": build("type User { id: String }", "order: User", ORDER_WRITES)}
CANNED = {"/html": b"<html>", "/foreign": b'{"data":{"echo":"replaced"}}'}


class Service(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        requests.append((self.path, self.headers, body))
        if self.headers["X-Hold"]:
            released = threading.Event()
            held.put((self.connection, released))
            released.wait()
        if self.headers["X-Truncate"] == str(self.server.server_port):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n")
            return
        answer = CANNED.get(self.path) or json.dumps(execute(SCHEMAS[self.path], body)).encode()
        with contextlib.suppress(OSError):
            self.send_response(200)
            if self.headers["Cookie"]:
                self.send_header("Set-Cookie", f"seen={self.path}")
            self.end_headers()
            self.wfile.write(answer)

    def log_message(self, *_):
        pass


def start_backend():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def config(pool="live", path="/orders", **members):
    return {"services": [{"pool": "live", "query": ["user", "echo"], "mutation": ["add", "broken"]},
                         {"pool": pool, "path": path, "query": ["order", "find", "required"],
                          "mutation": ["*"]}], **members}


def ask(query, path="/graphql", headers=None, **members):
    return gateway.call(path, {"query": query, **members}, headers)


def same(query, **members):
    actual, expected = ask(query, **members).body, execute(REFERENCE, {"query": query, **members})
    equal((json.dumps(actual.get("data")), actual.get("errors"), query),
          (json.dumps(expected["data"]), expected.get("errors"), query))


def failures(reply):
    return [(error["path"][0], error.get("extensions", {}).get("code"))
            for error in reply.body["errors"]]


def check_queries():
    same("{ b: order(id: 1) { id } __typename a: user(id: 2) { __typename id } c: order { id } }")
    equal(sorted(request[0] for request in requests), ["/graphql", "/orders"])
    same('query A { echo } query B($s: State!, $t: String = "$s ...F") { echo(text: $t) # }\r\n'
         ' find(filter: {states: [$s, OPEN], note: "\\"\\u00e9"}) }',
         operationName="B", variables={"s": "PAID", "unused": 1})
    same('{ order { id }\n echo(text: "é😀")   user { ...F } }\nfragment F on User {\n  broken }')
    equal(ask('{ echo(text: """\r\n    a "b" \\n\n\n      \\""" }\n  """) }').body,
          {"data": {"echo": 'a "b" \\n\n\n  """ }'}})
    reply = ask("{ echo order { id } }", headers={"Cookie": "a=1"})
    equal(sorted(reply.headers.get_all("Set-Cookie")), ["seen=/graphql", "seen=/orders"])
    equal(gateway.call("/graphql?" + urllib.parse.urlencode(
        {"query": "query($t: String) { echo(text: $t) }", "variables": '{"t":"&"}'})).body,
        {"data": {"echo": "&"}})


def check_route_headers():
    headers = {"Host": "shop", "X-Forwarded-User": "ann", "X-Forwarded-Proto": "https"}
    gateway.route("/own", graphql=config(), request={"headers": headers})
    ask("{ echo }", "/own", {"X-Forwarded-User": "bob"})
    for name, value in headers.items():
        equal(requests[-1][1].get_all(name), [value])


def random_selections(parent, fragments, depth=0):
    parts = []
    for _ in range(rng.randint(1, 3)):
        directive = rng.choice(("", "", "", "@skip(if: $yes)", "@skip(if: $no)",
                                "@include(if: $yes) @skip(if: false)", "@include(if: false)"))
        kind = rng.choice(("leaf", "field", "field", "inline", "spread")) if depth < 3 else "leaf"
        if kind == "leaf" or (kind, parent) == ("field", "Order"):
            names = {"Query": ("echo", "find"), "User": ("id", "x: id"), "Order": ("id",)}[parent]
            parts.append(f"{rng.choice(names + ('__typename',))} {directive}")
        elif kind == "field":
            name, variable = rng.choice(("user", "order")), rng.choice("abc")
            name, child = (name, name.title()) if parent == "Query" else ("friend", "User")
            parts.append(f"{name}_{variable}: {name}(id: ${variable}) {directive} "
                         + random_selections(child, fragments, depth + 1))
        elif kind == "inline":
            parts.append(f"... {rng.choice(('', 'on ' + parent))} {directive} "
                         + random_selections(parent, fragments, depth + 1))
        else:
            body = random_selections(parent, fragments, depth + 1)
            name = f"F{len(fragments)}"
            parts += [f"...{name} {directive}", f"...{name}"][:rng.randint(1, 2)]
            fragments.append(f"fragment {name} on {parent} {body}")
    return "{ " + " ".join(parts) + " }"


def check_random_queries():
    variables = {"$a": "Int", "$b": "Int = 2", "$c": "Int!", "$yes": "Boolean = true",
                 "$no": "Boolean!"}
    for _ in range(300 if FULL else 8):
        fragments = []
        text = random_selections("Query", fragments) + "\n".join(fragments)
        used = ", ".join(f"{name}: {kind}" for name, kind in variables.items() if name in text)
        same(f"query({used}) {text}" if used else text, variables={"c": 3, "no": False})


def check_mutations():
    reply = ask("mutation { a: add(n: 1) b: times(n: 5) broken ... { c: add(n: 2) __typename } "
                "d: times(n: 3) a: add(n: 1) required e: add(n: 1) }")
    equal(reply.body["data"], {"a": 1, "b": 5, "broken": None, "c": 7, "__typename": "Mutation",
                               "d": 21, "required": None, "e": None})
    equal(failures(reply), [("broken", None), ("required", None), ("e", "NOT_EXECUTED")])
    equal(total, 21)


def check_partial_results():
    for members in ({"pool": "down"}, {"pool": "undefined"}, {"path": "/foreign"},
                    {"path": "/html"}):
        gateway.route("/partial", graphql=config(**members))
        reply = ask('{ echo(text: "a") x: find }', "/partial")
        equal((reply.status, reply.body["data"]), (200, {"echo": "a", "x": None}))
        equal(failures(reply), [("x", "SERVICE_FAILED")])
        equal(reply.headers["Cache-Control"], "no-store")
        assert DOWN not in str(reply.body), reply
    refused(ask("{ find }", "/partial"), 502, "no GraphQL response")
    equal(ask("{ __schema { types { name } } }", "/partial").body["data"], {"__schema": None})
    reply = ask('{ echo(text: "a")\n order { nothing } }')
    equal(reply.body["data"], {"echo": "a", "order": None})
    equal(reply.body["errors"][0]["locations"], [{"line": 2, "column": 10}])


def check_truncated_answers():
    gateway.pool("pair", *(f"127.0.0.1:{one.server_port}" for one in (backend, start_backend())))
    gateway.route("/pair", graphql=config(pool="pair"))
    headers = {"X-Truncate": backend.server_port}
    for query, statuses in ("mutation { times(n: 1) }", [200, 502]), ("{ find }", [200, 200]):
        equal(sorted(ask(query, "/pair", headers).status for _ in range(2)), statuses)


def check_concurrency_and_timeouts():
    client = gateway.begin("/graphql", {"query": "{ echo find }"}, {"X-Hold": "1"})
    both = [held.get(timeout=60) for _ in range(2)]
    gateway.route("/graphql", graphql=config(), timeout_ms=600000)
    for _, released in both:
        released.set()
    equal(receive(client).body, {"data": {"echo": "{}", "find": "{}"}})
    client = gateway.begin("/graphql", {"query": "{ echo }"}, {"X-Hold": "1"})
    connection = held.get(timeout=60)[0]
    client.close()
    connection.settimeout(60)
    with contextlib.suppress(ConnectionResetError):
        equal(connection.recv(1), b"")
    gateway.route("/short", graphql=config(), timeout_ms=20)
    reply = ask("mutation { add(n: 1) times(n: 2) }", "/short", {"X-Hold": "1"})
    equal((reply.status, failures(reply)), (504, [("add", "TIMEOUT"), ("times", "NOT_EXECUTED")]))


def check_introspection():
    def definitions(answer):
        schema = graphql.build_client_schema(answer["data"])
        return sorted(graphql.print_schema(schema).strip().split("\n\n"))

    gateway.route("/shallow", graphql=config(max_depth=1))
    with gateway.busy_worker():
        client = gateway.begin("/shallow", {"query": INTROSPECTION})
        gateway.wait_for_metric("sdb_gateway_conversions", 1)
        same("{ echo }")
    equal(definitions(receive(client).body),
          definitions(execute(REFERENCE, {"query": INTROSPECTION})))
    same('query($n: String!) { echo t: __type(name: $n) { __typename fields { name } '
         'all: fields(includeDeprecated: true) { isDeprecated type { name } } '
         'interfaces { kind possibleTypes { name } } } }', variables={"n": "User"})
    gateway.route("/conflict", graphql=config(path="/conflict"))
    reply = ask("{ __schema { types { name } } }", "/conflict")
    assert '"User" differently' in reply.body["errors"][0]["message"], reply
    if FULL:
        same('{ __type(name: "Filter") { inputFields { name defaultValue } } }')
        equal(ask('{ __type(name: "OrderRoot") { name } }').body, {"data": {"__type": None}})
        query = "fields { type { ofType { ofType { " * 28 + "name" + " }" * 112
        reply = ask("{ __schema { types { %s } } }" % query)
        assert "visits more than" in reply.body["errors"][0]["message"], reply


def check_refusals():
    before = len(requests)
    doubling = "".join(f"fragment F{i} on Query {{ ...F{i + 1} ...F{i + 1} }}" for i in range(40))
    for query, text in {
            "": "required", "{": "syntax", "{}": "syntax", '{ echo(text: "a) }': "string",
            "{ user(id: 01) }": "number", "type A { a: Int }": "operation",
            "{ echo: secret }": 'no field "secret"', "{ a: echo a: find }": "two different",
            "{ ...F }": "not defined", "{ ...F } fragment F on Query { ...F }": "itself",
            "{ ... on User { id } }": "cannot be used", "{ ... @defer { echo } }": "not supported",
            "{ echo @skip(if: 1) }": "Boolean", "{ echo(text: $t) }": "not defined",
            "mutation($n: Int!) { add(n: 1) times(n: $n) }": "needs a value",
            "query A { echo } query B { echo }": "operationName", "{ echo } { echo }": "only one",
            "subscription { echo }": "not supported", "{ __schema { x } }": "no field",
            '{ __type(name: "A") { name } __type(name: "B") { kind } }': "different arguments",
            '{ __type(name: "A") { fields(includeDeprecated: 1) { name } } }': "Boolean",
            "{ __typename __typename { a } }": "cannot have",
            "{ __type { name } }": "name", "{ user" * 17 + "}" * 17: "max_depth",
            "{ ...F0 } fragment F40 on Query { echo }" + doubling: "max_selections",
            "{ echo(text: " + "[" * 9999: "nested", "{ echo }" + " " * 2**17: "max_query_bytes",
            "{" + " ".join(f"a{i}: echo" for i in range(101)) + "}": "100 fields"}.items():
        refused(ask(query), 400, text)
    refused(ask("{ echo }", operationName="X"), 400, "no operation")
    refused(ask("{ echo }", variables=[]), 400, "object")
    refused(ask("{ echo }", headers={"Content-Type": "text/plain"}), 415, "application/json")
    refused(gateway.call("/graphql?query=mutation%7Bbroken%7D"), 405, "POST")
    gateway.route("/closed", graphql=config(introspection=False))
    refused(ask("{ user { __schema { types { name } } } }", "/closed"), 400, "disabled")
    equal(ask("{ __typename }", "/closed").body, {"data": {"__typename": "Query"}})
    equal(len(requests), before)
    for members, text in (({"services": []}, "non-empty"), ({"path": "/a b"}, "path"),
                          ({"services": [{"pool": "a"}]}, "list its fields"),
                          ({"services": [{"pool": "a", "query": ["x"]}] * 2}, "twice")):
        refused(gateway.try_route("/bad", graphql=config(**members)), 400, text)


backend = start_backend()
with start_gateway() as gateway:
    gateway.pool("live", f"127.0.0.1:{backend.server_port}")
    gateway.pool("down", DOWN)
    gateway.route("/graphql", graphql=config())
    check_queries()
    check_route_headers()
    check_random_queries()
    check_mutations()
    check_partial_results()
    check_truncated_answers()
    check_introspection()
    check_refusals()
    check_concurrency_and_timeouts()
