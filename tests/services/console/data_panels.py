# SPDX-License-Identifier: Apache-2.0
"""Browser checks of rows, keys, documents, graphs and statements, for console.py."""
import os
import pathlib

MARKUP = "<img src=x onerror=alert(1)>"
BIG = 2**63 - 1


def finish(page, label, error=None):
    page.find("dialog button", label).click()
    if label == "Delete":
        page.driver.switch_to.alert.accept()
    if error:
        page.find("dialog .error", error)
        page.find("dialog button", "Close").click()
    page.until(lambda: not page.texts("dialog"))


def drop(page, name, text, error=None):
    page.script("""const dataTransfer = new DataTransfer();
        dataTransfer.items.add(new File([arguments[2]], arguments[1]));
        arguments[0].dispatchEvent(new DragEvent("drop", {dataTransfer}))""",
                page.find("section"), name, text)
    finish(page, "Import", error)


def edit(page, old, new):
    page.find("td button", "Edit").click()
    page.script("""for (const area of document.querySelectorAll("dialog textarea"))
        area.value = area.value.replace(arguments[0], arguments[1])""", old, new)


def export(page, label, name):
    path = pathlib.Path("saved", name)
    page.find("button", f"Export {label}").click()
    return page.until(lambda: path.exists() and path.read_text())


def use_rows(page, server):
    drop(page, "bad.csv", "a,b\n1,2\n3\n", "Row 3 has 1 fields")
    drop(page, 'a"b.csv', f'id,"z""ip",=note\r\n{BIG},007,"=1,\n2"\r\n-1,,""\r\n')
    page.find("summary", 'a"b').click()
    page.find("details[open] button", "Edit").click()
    edit(page, "807", "806")
    page.screenshot("row")
    finish(page, "Save")
    edit(page, "007", "lost")
    server.sql('UPDATE "a""b" SET "z""ip" = x\'00ff\' WHERE id > 0')
    finish(page, "Save", "has changed")
    page.submit('SELECT *, 1.0 AS r FROM "a""b"')
    assert export(page, "CSV", "result.csv") == (
        f'"id","z""ip","\'=note","r"\n{BIG - 1},"\\x00ff","\'=1,\n2",1.0\n-1,,"",1.0\n')
    drop(page, "copy.jsonl", export(page, "JSON", "result.jsonl"))
    assert repr(server.sql("SELECT * FROM copy")) == repr(server.sql('SELECT *, 1.0 FROM "a""b"'))


def use_round_trips(page, server) -> None:
    server.sql(r"""CREATE TABLE c("=a" TEXT, b BLOB); INSERT INTO c VALUES ('+44 20 x', x'00ff'),
        (char(39) || '=1', x''), (char(39) || 'a', x'61'), ('\x00', NULL), (' -1', NULL)""")
    rows = server.sql("FROM c")
    page.submit("FROM c")
    page.find("td", "+44")
    os.remove("saved/result.csv")
    text = export(page, "CSV", "result.csv")
    assert "' -1" in text
    for table, copies in ("c", 2), ("fresh", 1):
        drop(page, f"{table}.csv", text)
        assert server.sql(f'SELECT [=a], b FROM {table}') == rows * copies
    server.sql("DELETE FROM c")
    drop(page, "c.jsonl", '{"b":"x","b_base64":"YQ=="}', "different values")
    drop(page, "c.jsonl", '{"b_base64":"!"}', "not valid base64")
    drop(page, "c.jsonl", '{"b_base64":"AP8="}\n{"b":"é","b_base64":"w6k="}\n'
                          '{"b_base64":"/w==","b_text_base64":"/w=="}')
    assert server.sql("SELECT b FROM c") == [
        [{"base64": "AP8="}], [{"base64": "w6k="}], [{"text_base64": "/w=="}]]


def use_keys(page, server):
    page.find("nav a", "Keys").click()
    page.find("button", "New key")
    drop(page, "k.jsonl",
         r'{"key_base64":"AP8v","value":"old é\r\\x41","expires_ms":9000000000000}')
    page.find("td", r"\x00\xff/")
    edit(page, "old", MARKUP)
    finish(page, "Save")
    assert export(page, "JSON", "k.jsonl") == (
        r'{"key_base64":"AP8v","value":"%s é\r\\x41"}' % MARKUP + "\n")
    assert server.sql("SELECT expiry_ms FROM keyspace_blobs('k')") == [[9000000000000]]
    page.screenshot("keys")
    edit(page, "", "")
    finish(page, "Delete")
    page.find("div", "No keys")
    page.find("button", "New key").click()
    page.find("dialog [name=key]").send_keys(r"\xfe")
    finish(page, "Save")
    drop(page, "k.jsonl", "".join(f'{{"key":"{i}","value":""}}\n' for i in range(100)))
    page.find("button", "Next page").click()
    page.find("td", r"\xfe")


def use_documents(page, server):
    document = '{"_id":%d,"z":"old","1":1.0,"n":{"$numberLong":"1"}}' % BIG
    page.find("nav a", "Documents").click()
    page.find("button", "New document")
    drop(page, "d.json", f"[{document}]")
    edit(page, "old", MARKUP)
    finish(page, "Save")
    assert export(page, "JSON", "d.jsonl") == document.replace("old", MARKUP) + "\n"
    page.screenshot("documents")
    edit(page, "", "")
    server.request("POST", "/v1/docs/d/update", {"filter": {}, "update": {"$set": {"a": 1}}})
    finish(page, "Delete", "version")


def use_graph(page, server):
    server.request("POST", "/v1/cypher", {"query": f"""
        CREATE (a:P {{name: 'Ann', n: {BIG}}})-[:KNOWS]->(b:P {{name: '{MARKUP}'}})-[:KNOWS]->(a),
               (a)-[:IN]->(:City {{name: 'Oslo'}})<-[:IN]-(b), (b)-[:LIKES]->(b)"""})
    page.find("nav a", "Graph").click()
    page.find("#panel-graph button", "Run").click()
    page.find(".graph + p", "3 of 3 nodes, 5 of 5 relationships")
    page.driver.find_element("css selector", ".node circle").click()
    page.find(".graph + p", str(BIG))
    page.screenshot("graph")

    server.request("POST", "/v1/cypher", {"query": "MATCH (n) DETACH DELETE n"})
    server.request("POST", "/v1/cypher", {"query": """
        CREATE (a:P {name: 'hub'})-[:SELF]->(a) WITH a UNWIND range(1, 12) AS i
        CREATE (a)-[:KNOWS]->(:Q {name: 'node number ' + toString(i)})-[:BACK]->(a)"""})
    page.find("#panel-graph button", "Run").click()
    page.find(".graph + p", "25 of 25 relationships")
    page.screenshot("hub")
    assert len(page.texts(".edge text")) == 25
    assert not page.script("""
        const boxes = [...document.querySelectorAll(".graph text")].map((e) => e.getBBox());
        return boxes.some((a, i) => boxes.slice(0, i).some((b) => a.x < b.x + b.width &&
          b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height))""")


def use_statements(page):
    page.find("nav a", "SQL").click()
    page.submit(f"SELECT count(*), '{MARKUP}' FROM generate_series(1, 100000000000)")
    page.find("nav a", "Statements").click()
    page.find("#panel-statements td", MARKUP)
    page.screenshot("statements")
    page.find("td button", "Cancel").click()
    page.find("div", "No statement")
    page.find("nav a", "SQL").click()
    page.find(".error", "cancel")


def fuzz_readers(page):
    """Random rows read back unchanged, and random CSV is rectangular or refused by its row."""
    assert page.script(r"""return (async () => {
        const {readCsv, readObjects} = await import("/console/import.js");
        const json = JSON.stringify;
        let seed = 1;
        const random = (n) => (seed = seed * 48271 % 2147483647) % n;
        const text = () =>
          Array.from({length: random(9)}, () => 'a",\n\r\\{}[]: '[random(12)]).join("");
        for (let i = 0; i < 20000; i++) {
          const rows = [[text(), text()], [text(), text()]];
          const csv = rows.map((row) => row.map((f) => `"${f.replaceAll('"', '""')}"`)).join("\n");
          const items = rows.map((row) => json({[row[0]]: row}));
          if (json(readCsv(csv, ",")) !== json(rows)) return csv;
          for (const file of [`[${items}]`, items.join("\n")])
            if (json(readObjects(file)) !== json(items)) return file;
          try {
            if (new Set(readCsv(text(), ",").map((row) => row.length)).size > 1) return seed;
          } catch (error) {
            if (!error.message.startsWith("Row ")) throw error;
          }
        }
        return "ok";
    })()""") == "ok"


def use_scoped_token(page, server) -> None:
    """Runs after use_data_panels, on its data."""
    server.sql("""CREATE TABLE "é: x"(n INTEGER); CREATE VIEW seen AS SELECT 1""")
    scope = ("write:table:%C3%A9%3A%20X read:table:seen read:table:SEEN read:table:absent "
             "read:keyspace:k:%FE read:collection:d")
    page.find("#sign-out").click()
    page.sign_in(server.request("POST", "/v1/tokens", {"name": "app", "scope": scope})["token"])
    page.find("nav a", "SQL").click()
    page.find("summary", "é: x").click()
    assert page.texts("nav a") == ["SQL", "Keys", "Documents", "Statements"]
    assert page.texts("aside summary") == ["é: x", "seen"]
    drop(page, "é: x.csv", "n\n41\n")
    page.find("details[open] button", "Edit").click()
    edit(page, "41", "42")
    finish(page, "Save")
    assert server.sql('SELECT n FROM "é: x"') == [[42]]
    page.find("nav a", "Keys").click()
    page.find("td", r"\xfe")
    page.screenshot("scoped")
    page.find("nav a", "Documents").click()
    page.find("td", str(BIG))
    assert not any(page.texts("main .error"))


def use_data_panels(page, server):
    page.driver.execute_cdp_cmd("Page.setDownloadBehavior",
                                {"behavior": "allow", "downloadPath": os.path.abspath("saved")})
    for use in use_rows, use_round_trips, use_keys, use_documents, use_graph:
        use(page, server)
    use_statements(page)
    fuzz_readers(page)
