# SPDX-License-Identifier: Apache-2.0
"""Usage: search_fields.py SDB SCENARIO. Typed members, exact words and public indexes."""
import json
import os
import random
import subprocess
import sys
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import ProxyHandler, build_opener

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from sdb_server import serve

SDB = sys.argv[1]
INDEX = "/v1/search/shop"
LONG = "long " * 60
BOOKS = [
    {"id": "a", "title": "zebra", "price": 10, "zip": "007", "serial": 2 ** 53 + 1, "new": True,
     "author": {"country": "NZ", "born": 1950}, "released": "2024-05-31T10:00:00Z",
     "date": "2024-05-31T23:59:59.5Z", "offers": [{"size": "S"}, {"size": "L"}]},
    {"id": "b", "title": "Éclair", "price": 10.0, "zip": "7", "serial": 2 ** 53, "note": LONG,
     "author": {"country": "PE", "born": 990}, "released": "2024-05-31T23:00:00-05:00",
     "date": 1717200000, "offers": [{"size": "L"}]},
    {"id": "c", "title": "Apple", "price": 9.5, "zip": 7, "author.country": "NZ",
     "released": "2023-12-31", "new": False},
    {"id": "d", "title": "fig " + LONG, "price": None, "many": list(range(3000))}]


def same(actual, expected):
    assert actual == expected, f"{actual!r} != {expected!r}"


def query(server, q="", path=INDEX, **parameters):
    return server.request("GET", f"{path}/query?{urlencode({'q': q, **parameters}, True)}")


def ids(server, q="", **parameters):
    return " ".join(hit["id"] for hit in query(server, q, **parameters)["hits"])


def add(server, documents):
    server.request("POST", f"{INDEX}/documents", documents)


def refused(status, text, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except HTTPError as error:
        message = json.load(error)["error"]
        assert error.code == status and text in message, (error.code, message)
    else:
        raise AssertionError(f"not refused: {arguments} {options}")


def check_books(server):
    for text, expected in {
            "author.country:NZ": "a c", "author.born<1000": "b", "offers.size:S": "a",
            "offers.size!=S": "b c d", "price:1e1": "a b", "price!=10": "c d", "price<10": "c",
            "zip:7": "b c", "zip:007": "a c", "zip:7.0": "c", f"serial:{2 ** 53}": "b",
            f"serial>{2 ** 53}": "a", "new:false": "c", f"note:{LONG}": "b", "many:2999": "d",
            "released:2024-05-31": "a", "released<=2024-05-31": "a c", "released>2024-05-31": "b",
            "released:2024-06": "b", "released<2024": "c", "released!=2024": "c d",
            "released:2023-12": "c", "released:2024-05-31T12:00:00+02:00": "a",
            "released>=2024-05-31T10": "a b", "date:2024-05-31": "a", "date>2024-05-31": "b",
            "title>=fig": "a b d", "author.country!=NZ&price>0": "b",
            "zip!=7&zip!=007": "d"}.items():
        same((text, ids(server, filter=text.split("&"), sort="id")), (text, expected))
    for order, expected in {
            "title": "c b d a", "-title": "a d b c", "title:desc": "a d b c",
            "title:DESC": "a d b c", "title:ASC": "c b d a",
            "-released": "b a c d", "-price,title": "b a c d", "-price,-title": "a b c d",
            "-serial,id": "a b c d", "serial,id": "b a c d", "author.born,-id": "b a d c",
            "-offers.size,id": "a b c d", "offers.size,-id": "b a d c"}.items():
        same((order, ids(server, sort=order)), (order, expected))
    reply = query(server, facet="price,offers.size,note,colour", limit=0)
    same({name: {item["value"]: item["count"] for item in items}
          for name, items in reply["facets"].items()},
         {"price": {"10": 2, "9.5": 1}, "offers.size": {"L": 2, "S": 1}, "note": {LONG: 1},
          "colour": {}})
    same(reply["absent"], ["colour"])
    for name in "filter", "facet", "sort":
        refused(400, "author is an object", query, server,
                **{name: "author:x" if name == "filter" else "author"})
    for text in "price<cheap", "released>yesterday", "price>2024-01-01", "title>3":
        refused(400, "can be compared", query, server, filter=text)
    for text in ("price:>9", "price==10", "price:5..10", "price:[1 TO 10]", "price:9 OR price:10",
                 "price!= 10", "released:>2024"):
        refused(400, "can equal", query, server, filter=text)
    refused(400, "without spaces", query, server, filter="price > 9")
    for text in "price:cheap", "title:>9", "title:a..b":
        same(ids(server, filter=text), "")
    refused(400, "a filter must be", query, server, filter="price!<3")
    refused(400, "sort must list", query, server, sort="-")


def check_unknown_members(server, **options):
    uses = {"filter": "colour:red"}, {"filter": "colour!=red"}, {"facet": "price,colour"}, \
        {"sort": "id,-colour"}
    for use in uses:
        same(query(server, **use)["absent"], ["colour"])
        refused(400, "member 'colour'", query, server, strict=1, **use)
    server.request("PUT", INDEX, {"strict": True, **options})
    for use in uses:
        for text in "", "zebra", "xylophone":
            refused(400, "member 'colour'", query, server, text, **use)
        same(query(server, strict="false", **use)["absent"], ["colour"])
        same(query(server, strict="report", **use)["unknown"], ["colour"])
    # Only other documents have these members. With two nodes, each has one of them.
    same(ids(server, "zebra", sort="note"), "a")
    same(ids(server, "xylophone", facet="many,new"), "")
    refused(400, "strict must be", query, server, strict="maybe")
    for use in {}, {"sort": "id"}:
        refused(400, "'titel' is not in", query, server, "titel:zebra", **use)
    same(ids(server, "titel:zebra", strict="false", typos=0), "")
    for text in '"titel:zebra"', "12:30", "Note: x", "std::map", "http://x", "x:":
        same(ids(server, f"title:zebra OR {text}"), "a")


def check_mixed_values(server):
    path = "/v1/search/mixed"
    server.request("POST", f"{path}/documents", [
        {"id": "a", "price": 10}, {"id": "b", "price": "n/a", "og:type": "x"},
        {"id": "c", "price": "<1"}])
    for text in "price>5 AND price<10", "price>", "price==10", "price<>10", "price=>5":
        refused(400, "no value of price", query, server, path=path, filter=text)
    for text, expected in {"price:<1": "c", "price:n/a": "b", "price>5": "a", '"og:type":x': "b",
                           '"og:type"!=x': "a c", '"price">=10': "a", '"og:type': ""}.items():
        same((text, ids(server, path=path, filter=text, sort="id")), (text, expected))
    refused(400, "a filter must be", query, server, path=path, filter='"":x')


def types():
    with serve(SDB) as server:
        add(server, BOOKS)
        check_books(server)
        check_mixed_values(server)
        check_unknown_members(server)
        server.request("PUT", INDEX, {"strict": False})
        add(server, {"id": "e", "note": "x" * 3000})
        refused(413, "2048", query, server, sort="note")
        refused(413, "2048", query, server, facet="note")
    done = subprocess.run([SDB, "search", "query", "test.sdb", "shop", "", "filter=pirce<3"],
                          capture_output=True, text=True, check=True)
    assert done.stdout == "0 found\n" and "member pirce" in done.stderr, done


def nodes():
    with serve(SDB, database="b.sdb") as other:
        with serve(SDB, "--set", f"search.nodes=http://{other.address}=b.sdb.token", "--set",
                   "search.node_timeout=60s") as server:
            server.request("PUT", INDEX, {"distributed": True})
            add(server, BOOKS[::2])
            add(other, BOOKS[1::2])
            check_books(server)
            check_unknown_members(server, distributed=True)


def paging():
    """Matches that cannot reach the page are skipped, which must not change the order."""
    chance = random.Random(1)
    words = "tea teas brew brewing brewed pot".split()
    with serve(SDB) as server:
        add(server, [{"id": str(i), "n": chance.randrange(5), "name": chance.choice(words),
                      "body": " ".join(chance.choices(words, k=chance.randrange(1, 9)))}
                     for i in range(400)])
        for text, options in (("teas brew", {}), ("teas brewed", {"match": "any"}),
                              ("tea", {"sort": "name,-n"}), ("bre", {"prefix": 1})):
            everything = ids(server, text, limit=1000, highlight=0, **options).split()
            assert len(everything) > 100, text
            for offset in 0, 7, 60:
                same(ids(server, text, limit=5, offset=offset, **options).split(),
                     everything[offset:offset + 5])


def check_every_offset(server):
    """Strings are scanned many bytes at a time, and a special character may be at any of them."""
    path = "/v1/search/offsets"
    texts = [f"{'a' * i}{mark}{'b' * (40 - i)}"
             for i in range(41) for mark in ('"', "\\", "\x1f", "é", "東京")]
    documents = [{"id": i, "body": text} for i, text in enumerate(texts)]
    server.request("POST", f"{path}/documents", json.dumps(documents, ensure_ascii=False).encode())
    values = query(server, path=path, facet="body", facet_limit=1000, limit=0)["facets"]["body"]
    same(sorted(item["value"] for item in values), sorted(texts))
    same(query(server, "東京", path, limit=0)["total"], 41)
    for text in texts[2::5]:
        refused(400, "JSON", server.request, "POST", f"{path}/documents",
                f'{{"id": 1, "body": "{text}"}}'.encode())


def words():
    with serve(SDB) as server:
        check_every_offset(server)
        add(server, [{"id": "chart", "title": "Organization chart"},
                     {"id": "apples", "title": "Organic red apples from the café"},
                     {"id": "both", "body": "An organic organization, and its long chart"}])
        for text, expected in {
                "organic": "apples both chart", "organization": "chart both apples",
                "organic OR pears": "apples chart both", "organiza*": "chart both",
                "*nic": "apples both", "organ -organiza*": "apples", "cafe*": "apples",
                "organiza* OR red": "apples chart both", '"organiza* chart"': "chart",
                "chart -(*nic long)": "chart", "organ -(organ -*nic)": "apples both"}.items():
            same((text, ids(server, text, typos=0)), (text, expected))
        for text, expected in {"red app": "apples", "red app ": "", "organiza": "chart both",
                               "apple": "apples", "charts": "chart both", '"red ap': "apples",
                               "chart -lon": "chart both"}.items():
            same((text, ids(server, text, prefix=1, typos=0)), (text, expected))
        same(query(server, "aples", prefix=1)["corrected"], "apples")


def public():
    with serve(SDB) as server:
        add(server, BOOKS)
        admin, writer = server.token, server.create_token("write")["token"]

        def visit(q="", index="shop", **parameters):
            server.token = None
            return query(server, q, f"/search/{index}", **parameters)

        def set_options(token, **options):
            server.token = token
            server.request("PUT", INDEX, options)

        for index in "shop", "missing":
            refused(404, "no public search index", visit, index=index)
        refused(403, "admin", set_options, writer, public=True)
        refused(400, "distributed", set_options, admin, public=True, distributed=True)
        set_options(admin, public=True)
        same(visit("zeb", prefix=1)["hits"][0]["title"], "<mark>zebra</mark>")
        refused(400, "at most 100", visit, limit=101)
        refused(401, "token", query, server)
        for path, text in (("search/shop?q=a", "search.js"), ("search-page/search.js", "prefix"),
                           ("search-page/highlight.js", "marked")):
            with build_opener(ProxyHandler({})).open(f"http://{server.address}/{path}") as reply:
                assert text in reply.read().decode() and reply.headers["Content-Security-Policy"]
        set_options(writer, recency=0)
        refused(404, "no public search index", visit)


globals()[sys.argv[2]]()
