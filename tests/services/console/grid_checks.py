# SPDX-License-Identifier: Apache-2.0
"""Checks of the result grid, query links and Redis keys, for console.py."""
import json
import os
import socket
import unittest
import urllib.error
import urllib.parse

from data_panels import BIG, MARKUP, export, finish

CELLS = "sdb-grid tbody td:not(.action)"
WRITES = ["INSERT INTO log VALUES (1) RETURNING n",
          "WITH one AS (SELECT 1) INSERT INTO log SELECT * FROM one RETURNING n",
          "INSERT INTO log VALUES (1); SELECT 1 AS n",
          "SELECT topic_publish('log', 'x') AS n"]
CREATE_LOGS = "CREATE TABLE log(n); SELECT topic_create('log')"


def count_writes(server) -> int:
    return len(server.sql("SELECT 1 FROM log UNION ALL SELECT 1 FROM topic_read('log')"))


def expect_refusal(server, route: str, body: dict) -> None:
    try:
        reply = server.request("POST", f"/v1/{route}", {**body, "read_only": True})
    except urllib.error.HTTPError as error:
        reply = {**json.load(error), "status": error.code}
    assert (reply.get("status"), reply.get("code")) == (403, "readonly"), (body, reply)


def check_read_only(server) -> None:
    server.sql(CREATE_LOGS)
    others = ["DROP TABLE log", "VACUUM", "PRAGMA user_version = 1", "SELECT queue_create('q')",
              "FROM topic_consume('log', 'g')", "SELECT events_append('s', 'T', '{}')"]
    requests = [("sql", {"sql": sql}) for sql in WRITES + others]
    for route, body in requests + [("sql", {"batch": WRITES}), ("cypher", {"query": "CREATE ()"})]:
        expect_refusal(server, route, body)
    grants = {"name": "app", "scope": "write:table:log write:topic:log"}
    server.token = server.request("POST", "/v1/tokens", grants)["token"]
    for sql in WRITES:
        expect_refusal(server, "sql", {"sql": sql})
    server.sql(WRITES[0])
    assert count_writes(server) == 1


def settle(page, text: str = "") -> None:
    page.find("sdb-grid[aria-busy=false] .range", text)


def column(page, number: int) -> list:
    settle(page)
    return page.texts(f"section:not([hidden]) sdb-grid tbody td:nth-child({number + 2})")


def sort_by(page, name: str) -> None:
    page.find("th button", name).click()
    settle(page)


def set_filter(page, name: str, text: str) -> None:
    page.script("arguments[0].value = arguments[1]; arguments[0].oninput()",
                page.find(f"[aria-label='Filter {name}']"), text)
    settle(page)


def summarize(page) -> list:
    page.find("button", "Summary").click()
    page.find(".summary dd")
    return page.texts(".summary dd")


def use_report(page) -> None:
    page.find("summary", "orders").click()
    page.submit("SELECT o.id, c.name, c.country, o.placed, o.total\n"
                "FROM orders o JOIN customers c ON c.id = o.customer\nORDER BY o.id DESC;")
    settle(page, "Rows 1–100 of 5,000")
    set_filter(page, "placed", ">= 2024-03-01")
    assert column(page, 0)[:2] == ["5000", "4999"]
    sort_by(page, "total")
    sort_by(page, "total")
    summarize(page)
    settle(page, "of 3,981 matching")
    page.screenshot("console")


def use_large_result(page) -> None:
    sql = f"SELECT {BIG} - 100050 + value AS n FROM generate_series(1, 100050) -- ;"
    page.submit(sql)
    settle(page, "Rows 1–100 of 100,050")
    page.find("[aria-label='Last page']").click()
    assert column(page, 0) == [str(n) for n in range(BIG - 49, BIG + 1)]
    assert summarize(page)[:4] == ["0", "100,050", str(BIG - 100049), str(BIG)]
    sort_by(page, "n")
    sort_by(page, "n")
    page.find("[aria-label='Next page']").click()
    assert column(page, 0)[0] == str(BIG - 100)
    set_filter(page, "n", f"> {BIG - 2}")
    settle(page, "of 2 matching")
    assert export(page, "CSV", "result.csv") == f'"n"\n{BIG}\n{BIG - 1}\n'
    os.remove("saved/result.csv")
    page.submit(f"SELECT 1; {sql}")
    settle(page, "of the first 100,000")
    assert not page.texts("th button")


def use_types(page) -> None:
    sql = ("SELECT (value * 4.5)::DECIMAL(9, 2) AS d, DATE '2024-01-01' + value AS day, "
           "value > 1 AS d, list_value(value), INTERVAL 1 DAY * value FROM generate_series(1, 3)")
    for text in f"SELECT 1; {sql}", sql:
        page.submit(text)
        sort_by(page, "d")
        assert column(page, 0) == ["4.50", "9.00", "13.50"]
        assert summarize(page)[:9] == ["0", "3", "4.50", "13.50", "9",
                                       "0", "3", "2024-01-02", "2024-01-04"]
        set_filter(page, "d", "> 9")
        assert column(page, 0) == ["13.50"]
    set_filter(page, "day", "> soon")
    page.find("sdb-grid .error", "soon")
    page.submit(f"VALUES ('9'), ('{BIG - 1}'), ('{BIG}')")
    set_filter(page, "column1", f"< {BIG}")
    assert column(page, 0) == ["9", str(BIG - 1)]


def use_details(page) -> None:
    page.submit(f"""SELECT printf('%.900c', 'x') || char(10) || '{MARKUP}', '{{"n":[{BIG}]}}'
                    UNION ALL SELECT 'a' || char(10) || 'b', NULL""")
    assert page.find(CELLS, "xx").rect["height"] < 35 and column(page, 0)[1] == "a↵b"
    page.find(CELLS, str(BIG)).click()
    assert page.texts(".detail pre") == ["x" * 900 + "\n" + MARKUP,
                                         f'{{\n  "n": [\n    {BIG}\n  ]\n}}']
    page.screenshot("detail")
    finish(page, "Close")


def use_mixed_values(page, server) -> None:
    server.sql(f"""CREATE TABLE mixed(name TEXT, big INT, b BLOB, e VECTOR(2)) STRICT;
                   INSERT INTO mixed VALUES ('007', {BIG}, x'00ff', '[1,2]'),
                                            ('word', 1, x'6666', '[0.5,3]')""")
    for text in "SELECT 1; FROM mixed", "FROM mixed":
        page.submit(text)
        summarize(page)
        assert page.script("return [...document.querySelectorAll('.summary dl')]"
                           ".every((list) => list.scrollWidth <= list.clientWidth)")
        for name, condition, vectors in [("name", "> 5", ["[1,2]"]), ("name", "!= 7", ["[0.5,3]"]),
                                         ("b", "FF", ["[1,2]"])]:
            set_filter(page, name, condition)
            assert column(page, 3) == vectors, (text, condition, column(page, 3))
            set_filter(page, name, "")
    assert '"e":{"base64":"AACAPwAAAEA="}' in export(page, "JSON Lines", "result.jsonl")
    os.remove("saved/result.jsonl")


def use_links_and_writes(page, server) -> None:
    server.sql(CREATE_LOGS)
    for done, sql in enumerate(WRITES):
        page.driver.get(f"http://{server.address}/#sql?q={urllib.parse.quote(sql)}")
        page.find("[role=status]", "Not run")
        assert count_writes(server) == done
        page.find("button:enabled", "Run").click()
        sort_by(page, "n")
        set_filter(page, "n", ">= 0")
        assert summarize(page)[:2] == ["0", "1"]
        assert count_writes(server) == done + 1
    page.submit("SELECT 'é+&#%'")
    page.find("button", "Link").click()
    link = page.find("[name=link]").get_property("value")
    assert link == f"http://{server.address}/#sql?q=SELECT+%27%C3%A9%2B%26%23%25%27"
    finish(page, "Close")
    page.find("#sign-out").click()
    page.driver.get(link)
    page.sign_in(server.token)
    assert column(page, 0) == ["é+&#%"]


def fuzz_sources(page) -> None:
    """The browser and the server agree on random filters, and text survives the other parsers."""
    outcome = page.script(r"""return (async () => {
        const {readQuery, parseFilter, loadedSource, querySource, soleQuery, indentJson} =
          Object.assign({}, ...await Promise.all(
            ["api", "grid_filter", "grid_loaded", "grid_query", "sql_text", "values"]
              .map((name) => import(`/console/${name}.js`))));
        const json = JSON.stringify;
        let seed = 1;
        const random = (n) => (seed = seed * 48271 % 2147483647) % n;
        const pick = (items) => items[random(items.length)];
        const numbers = ["0", "-1", "2.5", "10", "9007199254740992", "9007199254740993"];
        const pieces = [...numbers, ..."'\";%_?aAé😀\uffee \\[{:,", "--", "/*", "NULL", "NOT NULL"];
        const text = () => Array.from({length: random(3)}, () => pick(pieces)).join("");
        const literal = () => `'${text().replaceAll("'", "''")}'`;
        const values = [...numbers, "NULL", "x'61'", ...Array.from({length: 40}, literal)];
        const sql = `VALUES ${values.map((value) => `(${value})`)}`;
        const sources =
          [loadedSource(await readQuery(sql, [])), querySource(readQuery, sql, ["v"])];
        for (let i = 0; i < 150; i++) {
          const input = pick(["", "", "=", "<>", "<", "<=", ">", ">= "]) + text();
          const view = {filters: parseFilter(input, 0), sort: {column: 0, descends: i % 2}};
          const [a, b] = await Promise.all(sources.map(async (source) => json([
            (await source.rows(view, 0, 99)).rows,
            (await source.summaries(view))[0].slice(0, 4)])));
          if (a !== b) return [input, a, b];
        }
        for (let i = 0; i < 20000; i++) {
          const [query, value] = [`SELECT ${literal()}`, [{[text()]: [text(), {}]}, text()]];
          if (soleQuery(`${query}; -- ${text()}`) !== query || soleQuery(`${query};${query}`))
            return query;
          if (indentJson(json(value)) !== json(value, null, 2)) return value;
        }
        return "ok";
    })()""")
    assert outcome == "ok", outcome


def use_grid(page, server) -> None:
    page.driver.get(f"http://{server.address}/")
    page.driver.execute_cdp_cmd("Page.setDownloadBehavior",
                                {"behavior": "allow", "downloadPath": os.path.abspath("saved")})
    page.sign_in(server.token)
    for use in use_report, use_large_result, use_types, use_details, fuzz_sources:
        use(page)
    use_mixed_values(page, server)
    use_links_and_writes(page, server)


def send_redis(server, *commands: str) -> None:
    with socket.create_connection(("127.0.0.1", server.resp_port)) as client:
        client.sendall("\r\n".join([f"AUTH {server.token}", *commands, "QUIT", ""]).encode())
        replies = client.makefile("rb").read()
    assert b"\n-" not in replies, replies


def check_stream_tables(server) -> None:
    send_redis(server, "XADD feed 1-1 a 1 a 2", "XADD feed 2-0 gone 1", "XADD feed 3-7 b 3",
               "XDEL feed 2-0", "XADD hidden 1-1 a b", "SELECT 1", "HSET h a b", "SELECT 2",
               "XADD s 1-1 a b", "XADD t 1-1 a b")
    server.request("PUT", "/v1/kv/redis/hidden", "a string hides a stream")
    expected = {
        "FROM redis_keyspaces() ORDER BY 1": [["redis"], ["redis-1"], ["redis-2"]],
        "FROM redis_streams()": [["feed", "stream", 2, None]],
        "FROM redis_entries('feed')": [[0, "1-1", "a", "1"], [0, "1-1", "a", "2"],
                                       [1, "3-7", "b", "3"]],
        "FROM redis_entries('hidden')": [],
        "FROM redis_entries('feed', 'redis-2')": []}
    assert {sql: server.sql(sql) for sql in expected} == expected
    grants = {"name": "other", "scope": "read:table:other"}
    admin, server.token = server.token, server.request("POST", "/v1/tokens", grants)["token"]
    for sql in expected:
        with unittest.TestCase().assertRaisesRegex(urllib.error.HTTPError, "403"):
            server.sql(sql)
    server.token = admin


def use_redis_keys(page, server) -> None:
    """Runs after use_grid, whose topic is not a key."""
    send_redis(server, "SET greeting hello", f'HSET "it\'s" name "{MARKUP}"', "RPUSH jobs b a",
               r'SADD "\xff" "\x00"', "ZADD rank 2 a 1.5 b", "EXPIREAT rank 4102444800",
               "XADD feed 1-1 a 1 a 2", "XADD feed 2-0 gone 1", "XADD feed 3-7 b 3",
               "XDEL feed 2-0", "SETBIT bits 524288 1", "SELECT 1", "HSET h a b", "SELECT 2",
               "XADD s 1-1 a b", "XADD t 1-1 a b")
    page.find("nav a", "Keys").click()
    settle(page, "of 7")
    page.find("td", "2100-01-01 00:00:00")
    page.screenshot("redis")
    for key, cells in {"it's": ["name", MARKUP], "jobs": ["0", "b", "1", "a"], "x'ff'": ["x'00'"],
                       "rank": ["b", "1.5", "a", "2.0"], "bits": ["65536", "x'80'"],
                       "feed": "0 1-1 a 1 0 1-1 a 2 1 3-7 b 3".split()}.items():
        page.find("tbody tr", key).find_element("tag name", "button").click()
        page.find(f"dialog {CELLS}")
        assert page.texts(f"dialog {CELLS}") == cells, page.texts(f"dialog {CELLS}")
        page.screenshot("redis-key")
        finish(page, "Close")
    server.sql("PRAGMA dialect = standard")
    page.find("#panel-keys [name=prefix]").send_keys("gr\n")
    settle(page, "1–1 of 1")
    page.find("button", "Open").click()
    page.find("dialog [name=value]").send_keys("!")
    finish(page, "Save")
    assert column(page, 2) == ["6"]
    page.find("#panel-keys [name=prefix]").clear()
    page.find("#panel-keys select").send_keys("redis-2")
    settle(page, "1–2 of 2")
    assert column(page, 1) == ["stream", "stream"]
    for name, condition in ("Length", "> 0"), ("Type", "!= 1"), ("Key", "T"):
        set_filter(page, name, condition)
    assert column(page, 0) == ["t"]
