# SPDX-License-Identifier: Apache-2.0
"""Usage: search_server.py SDB SCENARIO [SCREENSHOT]. See search_server.sh."""
import contextlib
import gzip
import json
import os
import shutil
import re
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from urllib.error import HTTPError
from urllib.parse import quote, urlencode

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import FAST_TIMERS, Cluster, wait_for
from sdb_server import serve
from search_site import SQLITE_DOCS, Site

SDB = sys.argv[1]
INDEX = "/v1/search/site"
MARKUP = "<img src=x onerror=alert(1)>"
DRINKS = [
    {"id": 1, "title": "Green tea", "body": "Brewing leaves gently", "tags": ["hot", "hot", "tea"],
     "price": 3, "date": "2020-01-01"},
    {"id": 2, "title": "Coffee", "body": "Not green, not tea", "tags": ["hot"], "price": 10.5,
     "date": 1700000000.5},
    {"id": 3, "title": "Lemonade", "body": f"{MARKUP} fresh lemons", "tags": ["cold"], "price": 2},
    {"id": "a/b", "maker": {"name": "open_bottle brewery"}}]


def same(actual, expected):
    assert actual == expected, f"{actual!r} != {expected!r}"


def query(server, q="", route="query", **parameters):
    return server.request("GET", f"{INDEX}/{route}?{urlencode({'q': q, **parameters}, True)}")


def ids(server, q="", prefix="", **parameters):
    return [hit["id"].removeprefix(prefix) for hit in query(server, q, **parameters)["hits"]]


def counts(items):
    return [(item["value"], item["count"]) for item in items]


def refused(status, text, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except HTTPError as error:
        message = json.load(error)["error"]
        assert error.code == status and text in message, (error.code, message)
    else:
        raise AssertionError(f"not refused: {arguments} {options}")


def command(*words, status=0, text=None):
    result = subprocess.run([SDB, "search", *words], capture_output=True, text=True, input=text)
    assert result.returncode == status, result
    return result.stdout + result.stderr


def finished(request):
    def state():
        indexes = request("GET", "/v1/search")["indexes"]
        crawl = indexes and indexes[0].get("crawl")
        return crawl and crawl["state"] != "running" and crawl
    return wait_for(state, "the crawl", 300)


def crawl(server, **options):
    server.request("POST", f"{INDEX}/crawl", options or b"")
    return finished(server.request)


def problems(server, prefix):
    return {problem["url"].removeprefix(prefix): problem["reason"]
            for problem in server.request("GET", f"{INDEX}/problems")["problems"]}


def links(*targets):
    return "".join(f'<a href="{target}"></a>' for target in targets)


def check_syntax(server):
    for text, expected in {
            "green tea": "1 2", '"green tea"': "1", "“green tea”": "1", "tea -coffee": "1",
            "tea AND (NOT coffee)": "1", "coffee OR lemon": "2 3", "hot (coffee OR lemon)": "2",
            "title:tea": "1", "title:(tea OR coffee)": "1 2", "brewed": "1", "brewin*": "1",
            "brew*": "1 a/b", "*ing": "1", "l?mon*e": "3", "tea*x": "", "open_bot*": "a/b",
            "cofefe~": "2", "kofee~": "", "kofee~2": "2", '"green te*"': "1", "coffee?": "2",
            ') ("coffee': "2", "OR coffee AND": "2", "--coffee": "2", "...": "", "tea lemon": "",
            '"green? not tea"': "2", "lemon AND OR coffee": "2 3", "tea AND AND coffee": "2",
            "*": "1 2 3 a/b"}.items():
        same((text, sorted(ids(server, text, typos=0))), (text, expected.split()))
    same(sorted(ids(server, "lemon tea AND coffee", match="any")), ["2", "3"])
    refused(400, "need a word", query, server, "-tea")
    refused(413, "nested", query, server, "(" * 40)
    refused(413, "1024", query, server, "a" * 1025)


def check_results(server):
    """These hold whether DRINKS are on one node or on several."""
    reply = query(server, facet="tags", limit=0)
    same((reply["total"], counts(reply["facets"]["tags"])),
         (4, [("hot", 2), ("cold", 1), ("tea", 1)]))
    same(ids(server, sort="price"), ["3", "1", "2", "a/b"])
    same(ids(server, sort="-price", offset=1, limit=2), ["1", "3"])
    same(ids(server, "tea", sort="-date"), ["2", "1"])
    same(ids(server, filter=["tags:hot", "tags:cold", "price<=3"], sort="price"), ["3", "1"])
    same(ids(server, filter="date>2021-01-01"), ["2"])
    reply = query(server, "title:Lemonaed frsh")
    same((reply["total"], reply["corrected"]), (1, "title:lemonade fresh"))
    same(reply["hits"][0]["title"], "<mark>Lemonade</mark>")
    same(reply["hits"][0]["snippet"],
         "&lt;img src=x onerror=alert(1)&gt; <mark>fresh</mark> lemons")
    same(counts(query(server, "G", "suggest")["suggestions"]), [("green", 2), ("gently", 1)])
    same(counts(query(server, "tea le", "suggest")["suggestions"]), [("tea leaves", 1)])
    same(ids(server, sort="title"), ["2", "1", "3", "a/b"])


def documents():
    with serve(SDB) as server:
        call, path = server.request, f"{INDEX}/documents"
        refused(404, "no such search index", query, server)
        same(call("POST", path, DRINKS), {"added": 4})
        refused(400, "document 2: it needs", call, "POST", path, [{"id": 9}, {}])
        refused(400, "ISO 8601", call, "POST", path, {"id": 9, "date": "01/02/2024"})
        refused(400, "milliseconds", call, "POST", path, {"id": 9, "date": time.time_ns()})
        check_syntax(server)
        check_results(server)
        same(ids(server, "green"), ["1", "2"])
        call("PUT", INDEX, {"fields": {"title": 1, "body": 9, "headings": 1, "*": 1}})
        same(ids(server, "green"), ["2", "1"])
        refused(409, "other fields", call, "PUT", INDEX, {"fields": {"name": 1}})
        same(call("GET", f"{path}/a%2Fb"), DRINKS[3])
        call("DELETE", f"{path}/a/b")
        refused(404, "no such document", call, "DELETE", f"{path}/a/b")
        call("POST", path, {"id": 1, "body": "word " * 500 + "needle " + "word " * 500})
        same((ids(server, "brew*"), query(server, "brew", "suggest")["suggestions"]), ([], []))
        same(query(server, "needle")["hits"][0]["snippet"],
             "…" + "word " * 15 + "<mark>needle</mark>" + " word" * 16 + "…")
        call("DELETE", INDEX)
        for tokenizer, text, other in (("trigram", "brew*", "bread"),
                                       ("english", "東京*", "東北")):
            call("PUT", INDEX, {"tokenizer": tokenizer})
            call("POST", path, [{"id": 1, "body": text}, {"id": 2, "body": other}])
            same(ids(server, text), ["1"])
            call("DELETE", INDEX)
        same(call("GET", "/v1/search"), {"indexes": []})
        lines = (json.dumps({"id": i, "body": "news", "date": int(time.time()) - i * 86400})
                 for i in range(200))
        remote = (f"http://{server.address}", "site", "--token-file", "test.sdb.token")
        same(command("add", *remote, text="\r\n".join(lines)), "200 added\n")
        same(command("query", *remote, "nesw", "--limit", "1"),
             "200 found for: news\n0\n  [news]\n")
        same([id for offset in range(0, 200, 25) for id in ids(server, "news", offset=offset,
             limit=25)], [str(i) for i in range(200)])
        server.token = server.create_token("write")["token"]
        refused(403, "admin", crawl, server, folder=".")


def drops():
    def add():
        server.request("POST", f"{INDEX}/documents", {"id": 1, "body": "tea"})

    def keep_adding():
        while not stop.is_set():
            with contextlib.suppress(HTTPError):  # a drop may interrupt it
                add()

    stop = threading.Event()
    with serve(SDB) as server:
        writers = [threading.Thread(target=keep_adding, daemon=True) for _ in range(3)]
        for writer in writers:
            writer.start()
        for _ in range(25):
            add()
            same(ids(server, "tea"), ["1"])
            server.request("DELETE", INDEX)
        stop.set()
        for writer in writers:
            writer.join()


def scatter():
    with serve(SDB, database="b.sdb") as other:
        nodes = f"search.nodes=http://{other.address}=b.sdb.token"
        with serve(SDB, "--set", nodes, "--set", "search.node_timeout=60s") as server:
            server.request("PUT", INDEX, {"distributed": True})
            server.request("POST", f"{INDEX}/documents", DRINKS[:1])
            assert "no such search index" in query(server)["missing"][0]["error"]
            other.request("POST", f"{INDEX}/documents", DRINKS[1:])
            check_results(server)
            other.request("POST", f"{INDEX}/documents", {"id": 5, "body": "loaves"})
            same(ids(server, "loaves"), ["5"])
            same(ids(server, "loaves", local=1), ["1"])
            same(query(server)["missing"], [])
            other.process.kill()
            other.process.wait()
            reply = query(server, "tea")
            same((reply["total"], reply["nodes"], reply["missing"][0]["node"]),
                 (1, 2, f"http://{other.address}"))
    silent = Site({})
    silent.finish_request = lambda *_: threading.Event().wait()
    with serve(SDB, "--set", f"search.nodes={silent.url}", "--set",
               "search.node_timeout=20ms") as server:
        assert "search.node_timeout" in query(server)["missing"][0]["error"]


def crawls():
    outside = Site({"/": "outside"})
    flaky = ["recovered", (503, {}, "")]
    pages = {
        "/robots.txt": "User-agent: *\nDisallow: /d/private",
        "/d/": "home" + links("a", "./a#x", "%61?utm_source=y", "b", "copy", "moved", "away", "ru",
                              "private", "/up", outside.url, "noindex", "image", "404", "flaky",
                              "loop1", "mailto:a@b", "tagged") + "<a rel=nofollow href=ad>",
        "/d/a": "topic alpha" + links("b", "behind-a"), "/d/copy": "<p>topic  alpha",
        "/d/b": "topic bravo" + links("behind-b"), "/d/behind-a": "orphan", "/d/behind-b": "kept",
        "/d/moved": (301, {"Location": "sub/new"}, ""), "/d/flaky": flaky.pop,
        "/d/sub/new": (200, {"Last-Modified": "Sun, 06 Nov 1994 08:49:37 GMT"},
                       "<base href=/d/><title>New</title>" + links("b")),
        "/d/away": (302, {"Location": outside.url}, ""),
        "/d/loop1": (302, {"Location": "loop2"}, ""), "/d/loop2": (302, {"Location": "loop1"}, ""),
        "/d/ru": (200, {"Content-Type": "text/plain; charset=KOI8-R"}, "чай".encode("koi8-r")),
        "/d/noindex": "<meta name=robots content='noarchive;\nnoindex'>hidden" + links("b"),
        "/d/tagged": (200, {"X-Robots-Tag": "none"}, "hidden" + links("ad")),
        "/d/image": (200, {"Content-Type": "image/png"}, "png")}
    site = Site(pages)
    root = f"{site.url}/d/"
    with serve(SDB, *site.allow) as server:
        refused(403, "outbound.allow", crawl, server, url=outside.url)
        refused(400, "", crawl, server, url="file:///")
        state = crawl(server, url=root, retry_ms=0)
        same(sorted(site.paths), sorted([*pages, "/d/404", "/d/flaky"]))
        same([state[name] for name in ("indexed", "duplicates", "skipped", "errors")], [8, 1, 5, 1])
        same(problems(server, root)["private"], "disallowed by robots.txt")
        same(ids(server, "topic", root), ["b", "a"])
        first, second = (hit["score"] for hit in query(server, "topic")["hits"])
        assert first > second, "PageRank separates equal texts"
        same(ids(server, "чай", root), ["ru"])
        same(ids(server, "", root, filter=["section:sub", "date:1994-11-06T08:49:37Z"]),
             ["sub/new"])

        server.request("POST", f"{INDEX}/documents", {"id": "own"})
        pages.update({"/d/a": "changed", "/d/b": (500, {}, ""), "/d/flaky": (410, {}, "")})
        state = crawl(server)
        same((state["indexed"], state["unchanged"], state["removed"], site.not_modified),
             (2, 4, 2, 4))
        remaining = ["", "a", "b", "behind-b", "copy", "own", "ru", "sub/new"]
        same(sorted(ids(server, "", root)), remaining)
        same(ids(server, "alpha", root), ["copy"])

        crawl(server, url=root, scope=[root, outside.url], retry_ms=0)
        same(outside.paths, [])
        assert "outbound.allow" in problems(server, outside.url)["/"]
        pages["/robots.txt"] = "User-agent: *\nCrawl-delay: 0.05"
        assert crawl(server, url=root, max_pages=2)["over_limit"]
        assert site.times[-1] - site.times[-3] >= 0.1  # a lower bound, which load cannot break
        for reply in (503, {}, ""), (302, {"Location": outside.url}, ""):
            pages["/robots.txt"], site.paths = reply, []
            same(crawl(server, url=root, retry_ms=0)["state"], "failed")
            same((set(site.paths), outside.paths), ({"/robots.txt"}, []))
        same(sorted(ids(server, "", root)), remaining)
        pages.update({"/robots.txt": "", "/x/big": "a" * (9 << 20),
                      "/x/slow": threading.Event().wait,
                      **{f"/x/{i}": (302, {"Location": i + 1}, "") for i in range(20)}})
        crawl(server, url=[f"{site.url}/x/big", f"{site.url}/x/0"])
        same(problems(server, site.url),
             {"/x/big": "larger than 8 MiB", "/x/10": "more than 10 redirects"})
        assert "timeout_ms" in crawl(server, url=f"{site.url}/x/slow", timeout_ms=20,
                                     retry_ms=0)["error"]


def sitemaps():
    def listing(root, item, *paths):
        return f"<{root}>" + "".join(f"<{item}><loc>{site.url}{path}</loc></{item}>"
                                     for path in paths) + f"</{root}>"

    def packed(text, **headers):
        return 200, headers, gzip.compress(text.encode(), mtime=0)

    site, other = Site({}), Site({})
    other.pages["/rules"] = (f"User-agent: *\nDisallow: /d/private\nSitemap: {site.url}/index.xml\n"
                             "Sitemap: http://elsewhere.invalid/sitemap.xml")
    site.pages.update({
        "/robots.txt": (301, {"Location": f"{other.url}/rules"}, ""),
        "/index.xml": listing("sitemapindex", "sitemap", "/moved.xml", "/index.xml"),
        "/moved.xml": (301, {"Location": "/d/sitemap.xml.gz"}, ""),
        "/d/sitemap.xml.gz": packed(listing("urlset", "url", "/d/orphan", "/d/private", "/out"),
                                    **{"Content-Type": "application/gzip"}),
        "/d/": packed("home", **{"Content-Encoding": "gzip"}), "/d/orphan": "orphan",
        "/bomb": packed("a" * (9 << 20), **{"Content-Encoding": "gzip"})})
    root = f"{site.url}/d/"
    with serve(SDB, "--set", f"outbound.allow={site.address},{other.address}") as server:
        same(crawl(server, url=root)["errors"], 0)
        same(sorted(ids(server, "home OR orphan", root)), ["", "orphan"])
        same(problems(server, root), {
            "private": "disallowed by robots.txt",
            "http://elsewhere.invalid/sitemap.xml": "a sitemap on a host out of scope"})
        assert "/out" not in site.paths
        for reply in (503, {}, ""), "<sitemapindex><sitemap>":
            site.pages["/index.xml"] = reply
            same(crawl(server, url=root, retry_ms=0)["errors"], 1)
            same(ids(server, "orphan", root), ["orphan"])
        rules, other.pages["/rules"] = other.pages["/rules"], (503, {}, "")
        other.pages["/e/"] = "another site"
        same(crawl(server, url=[root, f"{other.url}/e/"], retry_ms=0)["removed"], 0)
        other.pages["/rules"] = rules
        same(crawl(server, url=root, sitemaps=False)["removed"], 1)
        for reply in "<!doctype html><p>Not found", "<rss><channel/></rss>":
            site.pages["/index.xml"] = reply
            same(crawl(server, url=root, sitemaps=f"{site.url}/moved.xml")["indexed"], 1)
            same(crawl(server, url=root)["removed"], 1)
        server.request("DELETE", INDEX)
        crawl(server, url=f"{root}sitemap.xml.gz")
        same(ids(server, "", root), ["orphan"])
        same(crawl(server, url=f"{site.url}/bomb", sitemaps=False)["error"], "larger than 8 MiB")


def folders():
    for name, text in {"docs/a b#.html": "<title>Page</title>" + links("sub/two.md", "../key.txt"),
                       "docs/sub/one.md": "# One\nword", "docs/sub/two.md": "# Two\nword",
                       "docs/.env.txt": "secret", "docs/db.token": "secret", "key.txt": "secret",
                       "docs2/other.txt": "other"}.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    os.symlink("../key.txt", "docs/link.txt")
    os.symlink("..", "docs/up")
    os.mkfifo("docs/pipe.txt")
    root = "file://" + quote(os.getcwd(), "/!$&'()*+,;=:@[]") + "/docs/"
    with serve(SDB) as server:
        refused(403, "search.folders", crawl, server, folder="docs")
    with serve(SDB, "--search", "docs") as server:
        same(finished(server.request)["indexed"], 3)
        same(ids(server, "word", root), ["sub/two.md", "sub/one.md"])
        same(ids(server, "page OR secret", root), ["a%20b%23.html"])
        for folder in ".", "docs/..", "docs/up", "docs2", "missing":
            refused(403, "search.folders", crawl, server, folder=folder)
        server.request("POST", f"{INDEX}/crawl", {"folder": "docs", "repeat_ms": 20})
        os.remove("docs/sub/one.md")
        Path("docs/sub/two.md").write_text("# Edited\nword")
        wait_for(lambda: [hit["title"] for hit in query(server, "word")["hits"]] == ["Edited"],
                 "a repeated crawl")
    assert command("crawl", "test.sdb", "site", "docs2").startswith("documents   3\n")
    same(sum(json.loads(command("crawl", ":memory:", "site", "--json", json.dumps(
        {"folder": "docs", "part": part, "parts": 2})))["documents"] for part in (0, 1)), 2)


def backlog() -> None:
    """A description cannot be stored, because the index takes that field for a vector."""
    os.mkdir("docs")
    names = ["a.html", "b.html", "c.txt", "d.txt", "e.txt", "f.html"]
    for i, name in enumerate(names):
        padding = 800000 if name.endswith("txt") else 1000
        Path("docs", name).write_text(f"word{i} " + "." * padding)
    with serve(SDB, "--set", "search.folders=docs") as server:
        server.request("PUT", INDEX, {"vector": {"field": "description", "dimensions": 2}})
        for page in Path("docs/a.html"), Path("docs/f.html"):
            text = page.read_text()
            page.write_text(f"<meta name=description content=!>{text}")
            state = crawl(server, folder="docs")
            same((state["state"], state["errors"]), ("failed", 0))
            assert "vector" in state["error"], state
            page.write_text(text)
            same(crawl(server, folder="docs")["state"], "done")
            for i, name in enumerate(names):
                same([os.path.basename(url) for url in ids(server, f"word{i}")], [name])


def aborts():
    os.environ["LD_LIBRARY_PATH"] = os.environ["ABORTING_GUMBO"]
    os.mkdir("docs")
    for name, number in {"a.html": signal.SIGABRT, "b.html": signal.SIGSEGV,
                         "c.html": signal.SIGPROF, "d.txt": 0}.items():
        Path("docs", name).write_text(str(int(number)))
    assert command("crawl", ":memory:", "site", "docs").startswith("documents   1\n")
    with serve(SDB, "--search", "docs") as server:
        same(finished(server.request)["indexed"], 1)
        same(sorted(problems(server, "").values()),
             ["the HTML parser crashed with signal 11", "the HTML parser crashed with signal 6",
              "the HTML parser exceeded its time limit"])


def child_after_crawl(server, site, word):
    site.pages["/"] = f"<p>{word}"
    crawl(server, url=site.url + "/")
    same(len(ids(server, word)), 1)
    for path in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if f"PPid:\t{server.process.pid}\n" in (path / "status").read_text():
                return path


def check_limits(child):
    same(sorted(os.listdir(child / "fd")), ["0", "1", "2"])
    limits = {line[:26].strip(): line[26:].split()[0]
              for line in (child / "limits").read_text().splitlines()}
    assert limits["Max file size"] == "0" and limits["Max address space"].isdigit(), limits


def parser_process():
    site = Site({})
    os.environ["SOME_SECRET"] = "1"
    with serve(SDB, *site.allow) as server:
        child = child_after_crawl(server, site, "first")
        check_limits(child)
        assert b"SOME_SECRET" not in (child / "environ").read_bytes()
        os.kill(int(child.name), signal.SIGKILL)
        wait_for(lambda: "zombie" in (child / "status").read_text(), "its end")
        successor = child_after_crawl(server, site, "second")
        assert not child.exists()
    assert not successor.exists()
    os.mkdir("docs")
    Path("docs/a.html").write_text("text")
    for program, message in ("./missing", "SDB_PARSER"), ("/bin/true", "did not start"):
        done = subprocess.run([SDB, "search", "crawl", ":memory:", "site", "docs"], text=True,
                              capture_output=True, env={**os.environ, "SDB_PARSER": program})
        assert done.returncode == 1 and message in done.stderr, done


def forked_parser():
    """A copy of the library has no sdb-parser beside it, like a statically linked program."""
    with serve(SDB) as server:
        program = os.readlink(f"/proc/{server.process.pid}/exe")
        maps = Path(f"/proc/{server.process.pid}/maps").read_text()
    os.mkdir("lib")
    if library := re.search(r"/.*/libsdb-server.*", maps):
        shutil.copy(library[0], "lib/libsdb-server.so.0")
        os.environ["LD_LIBRARY_PATH"] = f"{os.path.abspath('lib')}:{os.path.dirname(library[0])}"
    else:
        program = shutil.copy(program, os.path.abspath("lib"))
    site = Site({})
    with serve(program, *site.allow) as server:
        for word in "first", "second":
            child = child_after_crawl(server, site, word)
            check_limits(child)
            assert " rw-s " not in (child / "maps").read_text()
            os.kill(int(child.name), signal.SIGKILL)
            wait_for(lambda: "zombie" in (child / "status").read_text(), "its end")
        if os.environ.get("SDB_TEST_FULL") == "1":
            child = child_after_crawl(server, site, "third")
            wait_for(lambda: "zombie" in (child / "status").read_text(), "an idle fork to end", 60)
    assert not child.exists()


def parts():
    site = Site({f"/{i}": lambda: f"visitor {len(site.paths)}" for i in range(10)})
    urls, found = [site.url + path for path in site.pages], []
    with serve(SDB, *site.allow) as server:
        for part in 0, 1:
            crawl(server, url=urls, part=part, parts=2)
            found += ids(server)
    same(sorted(found), urls)


def gated_site():
    """A chain of 6 pages. Page 3 waits for the gate, and the delay ends a step after each page."""
    site = Site({f"/{i}": f"page {i}" + links(min(i + 1, 5)) for i in range(6)})
    site.gate = threading.Event()
    site.pages["/3"] = lambda: site.gate.wait() and "page 3" + links(4)
    site.options = {"url": f"{site.url}/0", "delay_ms": 20, "timeout_ms": 300000}
    return site


def resume():
    site = gated_site()
    with serve(SDB, *site.allow) as server:
        server.request("POST", f"{INDEX}/crawl", site.options)
        wait_for(lambda: "/3" in site.paths, "page 3")
        server.request("DELETE", f"{INDEX}/crawl")
    with serve(SDB, *site.allow) as server:
        paused = finished(server.request)
        same(paused["state"], "paused")
        site.paths = []
        server.request("POST", f"{INDEX}/crawl", b"")
        wait_for(lambda: "/3" in site.paths, "page 3")
        server.process.kill()
    site.gate.set()
    with serve(SDB, *site.allow) as server:
        state = finished(server.request)
        same((state["indexed"], state["started_ms"]), (6, paused["started_ms"]))
    same(set(site.paths), {"/robots.txt", *(f"/{i}" for i in range(paused["visited"], 6))})


def failover():
    site = gated_site()
    with Cluster(SDB, (*FAST_TIMERS, *site.allow, "--set", "cluster.election_timeout=1s")) as group:
        leader, node, _ = group.roles()
        node.call("POST", f"{INDEX}/crawl", site.options)
        wait_for(lambda: "/3" in site.paths, "page 3")
        leader.stop()
        site.gate.set()
        node = group.roles()[1]
        same(finished(node.call)["indexed"], 6)
        same(node.call("GET", f"{INDEX}/query?q=page")["total"], 6)
        node.call("DELETE", INDEX)
        node.call("POST", f"{INDEX}/documents", DRINKS)
        same(node.call("GET", f"{INDEX}/query?q=tea")["total"], 2)


def use_page(driver, server, site):
    def find(selector, text=""):
        return wait_for(lambda: driver.execute_script(
            "return [...document.querySelectorAll(arguments[0])].find("
            "e => e.textContent.includes(arguments[1]))", selector, text), f"{selector} {text}")

    def type_query(text):
        find("[name=q]").clear()
        find("[name=q]").send_keys(text)

    driver.get(f"http://{server.address}/#search")
    find("#sign-in:not([hidden]) #token").send_keys(server.token + "\n")
    find("[name=index] option", "site")
    type_query("vacu")
    find("datalist option", "vacuum")
    type_query("write ahead loging chekpoint\n")
    find("[role=status] b", "checkpoint")
    same(find("article a").get_attribute("href"), f"{site.url}/wal.html")
    find("article p mark")
    if len(sys.argv) > 3:
        driver.save_screenshot(sys.argv[3])
    find("#panel-search button", "Next").click()
    find("[role=status]", "11–")
    driver.back()
    find("[role=status]", "1–10 of")
    find(".facets label", "c3ref").click()
    find("article:first-of-type cite", "/c3ref/")
    server.request("POST", f"{INDEX}/documents",
                   {"url": "javascript:alert(1)", "title": MARKUP, "section": MARKUP})
    type_query("title:onerror\n")
    find("article h3 span", MARKUP)
    find("article summary").click()
    find("article .card", f"section: {MARKUP}")
    same(driver.find_elements("css selector", "#panel-search img"), [])


def browser():
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service

    options = webdriver.ChromeOptions()
    for flag in ["headless", "disable-gpu", "disable-quic", "no-first-run", "disable-sync",
                 "disable-background-networking", "disable-component-update", "no-proxy-server",
                 "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "window-size=1100,900",
                 f"user-data-dir={os.getcwd()}/profile"] + ["no-sandbox"] * (os.geteuid() == 0):
        options.add_argument(f"--{flag}")
    site = Site(folder=SQLITE_DOCS)
    with serve(SDB, "--search", site.url, *site.allow) as server:
        assert finished(server.request)["indexed"] > 500
        same(len(site.paths), len(set(site.paths)))
        with webdriver.Chrome(service=Service(shutil.which("chromedriver")),
                              options=options) as driver:
            use_page(driver, server, site)


globals()[sys.argv[2]]()
