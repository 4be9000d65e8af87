// SPDX-License-Identifier: Apache-2.0
// try_page.js SITE_FOLDER NATIVE_SDB [SCREENSHOT_FOLDER]: tests the "Try sdb" page in Chromium.
//
// It prints TAP, and finds playwright-core through NODE_PATH and chromium on PATH.
/* global document, DataTransfer, DragEvent, innerHeight, innerWidth */
"use strict";

const assert = require("node:assert/strict");
const {execFileSync} = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const {chromium} = require("playwright-core");
const {serveSite} = require("./site_server");

const [site, sdb, screenshots] = process.argv.slice(2).map((name) => path.resolve(name));
const MARKUP = "<img src=x onerror=alert(1)>";
const ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) ";
// Chromium maps it to loopback. Unlike 127.0.0.1 it is not a secure origin, and so has no OPFS.
const INSECURE_HOST = "insecure.test";
const WAIT_MS = 120000;
const [DESKTOP, PHONE] = [{width: 1280, height: 800}, {width: 360, height: 740}];

let work, home;
const requests = [], pageErrors = [];

const native = (...args) => execFileSync(sdb, args, {cwd: work, encoding: "utf8"}).trim();
const python = (code) => execFileSync("/usr/bin/python3", ["-c", code], {cwd: work});
const inWork = (name) => path.join(work, name);

class Tab {
  constructor(page) {
    this.page = page;
  }

  static async open(context, address = home) {
    const page = await context.newPage();
    page.on("pageerror", (error) => pageErrors.push(error.message));
    page.on("console", (message) =>
      /Content Security Policy/.test(message.text()) && pageErrors.push(message.text()));
    page.on("dialog", (dialog) => {
      if (dialog.type() === "alert") pageErrors.push("text was run as a script");
      return dialog.accept();
    });
    await page.goto(`${address}try/index.html`);
    return new Tab(page);
  }

  click(name) {
    return this.page.getByRole("button", {name, exact: true}).click();
  }

  see(selector, hasText) {
    return this.page.locator(selector, {hasText}).first().waitFor();
  }

  /** Waits until no request runs. */
  async idle() {
    await this.see("button.primary:enabled", "Run");
    await this.see("#stop:disabled");
    await this.page.locator("sdb-grid[aria-busy=true]").waitFor({state: "detached"});
  }

  async reload() {
    await this.page.reload();
    await this.idle();
  }

  async start(sql) {
    await this.page.evaluate(
      (text) => document.querySelector(".CodeMirror").CodeMirror.setValue(text), sql);
    await this.click("Run");
  }

  async rows() {
    await this.idle();
    return this.page.locator("sdb-grid tbody tr").evaluateAll((rows) =>
      rows.map((row) => [...row.cells].slice(1).map((cell) => cell.textContent).join("|")));
  }

  async error() {
    await this.idle();
    return this.page.locator(".workspace > .error").textContent();
  }

  async query(sql) {
    await this.start(sql);
    assert.equal(await this.error(), "", sql);
    return this.rows();
  }

  async tables() {
    await this.idle();
    return this.page.locator("aside > div:not(.examples) summary").allTextContents();
  }

  drop(name, content) {
    return this.page.evaluate(([fileName, bytes]) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([new Uint8Array(bytes)], fileName));
      document.querySelector("header").dispatchEvent(new DragEvent("drop", {dataTransfer}));
    }, [name, [...Buffer.from(content)]]);
  }

  text() {
    return this.page.evaluate(() => document.querySelector(".CodeMirror").CodeMirror.getValue());
  }

  async pick(label, ...names) {
    const [chooser] = await Promise.all([this.page.waitForEvent("filechooser"), this.click(label)]);
    await chooser.setFiles(names.map(inWork));
  }

  async download(name) {
    const [file] = await Promise.all([this.page.waitForEvent("download"), this.click("Download")]);
    await file.saveAs(inWork(name));
  }

  async replace() {
    await this.click("Replace the database");
    await this.page.locator("dialog").waitFor({state: "detached"});
  }

  async stop() {
    await this.click("Stop");
    await this.see(".toolbar [role=status]", "Stopped");
  }

  async screenshot(name) {
    if (screenshots) await this.page.screenshot({path: path.join(screenshots, `${name}.png`)});
  }

  /** Takes one for each width and colour scheme. */
  async screenshots(name) {
    if (!screenshots) return;
    for (const [width, viewport] of [["phone", PHONE], ["desktop", DESKTOP]]) {
      await this.page.setViewportSize(viewport);
      await this.page.evaluate(() => document.querySelector(".CodeMirror").CodeMirror.refresh());
      for (const colorScheme of ["dark", "light"]) {
        await this.page.emulateMedia({colorScheme});
        await this.screenshot(`${name}-${width}-${colorScheme}`);
      }
    }
  }
}

async function chooseExample(tab, {chapter, title}) {
  const {page} = tab;
  const group = page.locator(".examples details", {hasText: chapter});
  if (!await group.evaluate((node) => node.open)) await group.locator("summary").click();
  await group.getByRole("button", {name: title, exact: true}).click();
  await page.locator("dialog").or(page.locator("#notice", {hasText: `› ${title}.`})).waitFor();
  if (!await page.locator("dialog").count()) return;
  await tab.screenshot("earlier-examples");
  await tab.click("Run these first");
  await page.locator("dialog").waitFor({state: "detached"});
}

/** The page shows the last result, so its rows are the last lines of the guide's output. */
async function checkExample(tab, example) {
  await chooseExample(tab, example);
  await tab.click("Run");
  const [error, rows] = [await tab.error(), await tab.rows()];
  const lines = example.output.trim().split("\n").filter((line) => !/^[┌├└]/.test(line))
    .map((line) => line.replace(/^│ +| +│$|^sdb: shop.sdb: |…/g, "").replace(/ +│ +/g, "|"));
  if (example.fails) return assert.ok(error.includes(lines[0]), `${example.title}: ${error}`);
  assert.equal(error, "", example.title);
  if (/^imported/m.test(example.output)) {
    const [, count, table] = /(\d+) rows into new table (\w+)/.exec(example.output);
    return assert.deepEqual(await tab.query(`SELECT count(*) FROM ${table}`), [count]);
  }
  if (example.output.startsWith("…")) return assert.ok(rows.join().includes(lines[0]), rows.join());
  return assert.deepEqual(rows, lines.slice(-Math.max(1, rows.length)), example.title);
}

const readGuide = () => JSON.parse(fs.readFileSync(path.join(site, "try/examples.json")));
const isFromGuide = ({link}) => link.includes("/guide/");

// Each test gets a tab with a new browser profile.
const tests = {
  async "the first page and the navigation link to it"(tab) {
    assert.deepEqual(await tab.query("SELECT 6 * 7"), ["42"]);
    await tab.page.getByRole("link", {name: "Manual"}).click();
    await tab.see(".md-tabs a[href='try/index.html']", "Try sdb");
    await tab.screenshot("manual");
    await tab.page.getByRole("link", {name: "Try sdb in your browser"}).click();
    await tab.see("#storage", "Saved in this browser");
    const read = (name) => fs.readFileSync(path.join(site, name), "utf8");
    for (const holder of [/Haverbeke/, /Emscripten authors/, /Rich Felker/, /LLVM/])
      assert.match(read("try/licences.txt"), holder);
    assert.match(read("licences.txt"), /Martin Donath/);
  },

  async "it opens on the README's example, which can run twice"(tab) {
    const [first, rollBack, rank] = readGuide().examples;
    const jobs = ["escalate-1|scheduled|The app crashes at login",
      "escalate-3|scheduled|Export crashed on a large invoice",
      "escalate-6|scheduled|Still crashing after the update"];
    assert.equal(await tab.text(), first.sql);
    await tab.screenshots("start");
    for (let i = 0; i < 2; i++) {
      await tab.click("Run");
      assert.deepEqual(await tab.rows(), jobs);
      if (!i) await tab.screenshots("result");
    }
    await tab.page.setViewportSize(PHONE);
    await tab.reload();
    await tab.click("Run");
    await tab.page.waitForFunction(() =>
      document.querySelector("tbody tr:last-child")?.getBoundingClientRect().bottom <= innerHeight);
    await tab.screenshot("result-phone-after-run");
    await checkExample(tab, {...rollBack, output: "0|0"});
    await chooseExample(tab, rank);
    await tab.click("Run");
    assert.equal((await tab.rows())[0], "3|Export [crashed] on a large [invoice]");
  },

  async "each type is shown as in the shell on a terminal"(tab) {
    const setup = `CREATE TABLE v(a VECTOR(2), b F64_BLOB(2), c F16_BLOB(2), g GEOMETRY, f BOOLEAN);
      INSERT INTO v VALUES ([0.1, 2], [0.1, 1e-9], [0.1, 2], ST_Point(1, 2), false)`;
    const query = `SELECT *, 1 = 1, 1.50::DECIMAL(5, 2), 12345678901234567890.123, -7::SMALLINT,
      9223372036854775807, 2::REAL, 0.1::DOUBLE + 0.2::DOUBLE, 1e100::DOUBLE, 1e-7::DOUBLE,
      1e15::DOUBLE, -0.0::DOUBLE, INTERVAL '1 month 2 days 3.5 seconds', DATE '2020-02-29',
      TIME '10:00', TIMESTAMP '2020-01-01 10:00:00.25', TIMESTAMPTZ '2020-01-01 10:00+02',
      '550e8400-e29b-41d4-a716-446655440000'::UUID, '{"a": 1}'::JSON, x'00ff', x'', vector('[1]'),
      [true, NULL], [1.50], [1e100::DOUBLE], [['a"b']], {base64: 'QQ=='}, 'é😀',
      {"2": x'00', "1": [DATE '2020-01-01']} FROM v`;
    for (const [dialect, sql] of [["standard", query], ["sqlite", "SELECT *, 1e999, 2.0 FROM v"]]) {
      const script = `${dialect === "standard" ? `${setup};` : ""} PRAGMA dialect = ${dialect};`;
      fs.writeFileSync(inWork("types.sql"), `PRAGMA dialect = standard; ${script}${sql};`);
      const lines = python(`import pty; pty.spawn([${JSON.stringify(sdb)}, "-line", "types.sdb",
        ".read types.sql"])`).toString().trim().split("\r\n");
      assert.deepEqual((await tab.query(script + sql))[0].split("|"),
        lines.map((line) => line.slice(line.lastIndexOf(" = ") + " = ".length)));
    }
  },

  async "it knows the time zones"(tab) {
    assert.deepEqual(await tab.query(`SELECT
      TIMESTAMPTZ '2026-07-01 10:00+00' AT TIME ZONE 'Europe/Berlin',
      TIMESTAMPTZ '1880-01-01 12:00+00' AT TIME ZONE 'America/New_York',
      TIMESTAMP '2026-03-29 02:30' AT TIME ZONE 'Europe/Berlin'`),
    ["2026-07-01 12:00:00|1880-01-01 07:03:58|2026-03-29 01:30:00+00"]);
  },

  async "an error's place is marked until the text changes"(tab) {
    const marked = () => tab.page.locator(".error-mark").allTextContents();
    for (const [sql, place, token] of [
      ["-- é😀\nSELECT 'é😀', 1 FRM ticket t", "Line 2, column 21", "ticket"],
      ["SELECT 1 +", "Line 1, column 10", "+"],
      ["SELECT 'é';\n\nSELECT count(*)\nFROM job_list()\nWHERE ORDER BY 1;", "Line 5, column 7",
        "ORDER"]]) {
      await tab.start(sql);
      assert.match(await tab.error(), new RegExp(`^${place}: `));
      assert.deepEqual(await marked(), [token]);
    }
    await tab.screenshots("error");
    await tab.page.evaluate(() => document.querySelector(".CodeMirror").CodeMirror
      .setSelection({line: 2, ch: 0}, {line: 5, ch: 0}));
    for (const action of ["Run", "Explain"]) {
      await tab.click(action);
      assert.match(await tab.error(), /^Line 5, column 7: /);
    }
    await tab.page.locator(".CodeMirror textarea").press("Delete");
    assert.deepEqual(await marked(), []);
  },

  async "the editor's text and the history survive a reload"(tab) {
    const entries = () => tab.page.locator(".history li").allTextContents();
    await tab.click("Run");
    await tab.idle();
    for (const value of [`'${MARKUP}'`, 2, `'${MARKUP}'`]) await tab.query(`SELECT ${value}`);
    await tab.page.evaluate(
      () => document.querySelector(".CodeMirror").CodeMirror.setValue("SELECT 'not run'"));
    await tab.reload();
    assert.equal(await tab.text(), "SELECT 'not run'");
    await tab.click("History");
    assert.deepEqual((await entries()).slice(0, -1), [`SELECT '${MARKUP}'`, "SELECT 2"]);
    await tab.screenshots("history");
    await tab.click("SELECT 2");
    assert.equal(await tab.text(), "SELECT 2");
    await tab.click("History");
    assert.equal((await entries())[0], "SELECT 'not run'");
    await tab.click("Clear the history");
    await tab.reload();
    await tab.click("History");
    assert.deepEqual(await entries(), []);
  },

  async "a SQLite file opens with its full-text table and its log, unless it is damaged"(tab) {
    python(`import shutil, sqlite3
db = sqlite3.connect("source")
db.executescript("""PRAGMA journal_mode = wal; CREATE TABLE a(n); INSERT INTO a VALUES (1);
  CREATE VIRTUAL TABLE f USING fts5(body); INSERT INTO f VALUES ('un café');
  PRAGMA wal_checkpoint(truncate); INSERT INTO a VALUES (2)""")
for suffix in "", "-wal", "-shm": shutil.copy("source" + suffix, "live.data" + suffix)
open("cut.db", "wb").write(open("source", "rb").read()[:6000])`);
    await tab.pick("Open…", "live.data");
    await tab.replace();
    await tab.see("#notice .warning", "live.data-wal");
    assert.deepEqual(await tab.query("SELECT sum(n) FROM a"), ["1"]);
    await tab.pick("Import a file…", "live.data-wal", "live.data", "live.data-shm");
    await tab.replace();
    assert.equal(await tab.page.locator("#notice .warning").count(), 0);
    assert.deepEqual(await tab.rows(), ["1", "2"]);
    await tab.screenshot("sqlite");
    await tab.pick("Open…", "live.data-wal");
    await tab.see("#notice .error", "Choose one database");
    await tab.pick("Open…", "cut.db");
    await tab.click("Replace the database");
    await tab.see("dialog .error", /^[^/]*SQLite file is damaged[^/]*$/);
    await tab.reload();
    assert.deepEqual(await tab.query(`INSERT INTO f VALUES ('le café');
      SELECT sum(n), (SELECT count(*) FROM f('cafe')) FROM a`), ["3|2"]);
    await tab.download("converted.sdb");
    assert.match(native("check", "converted.sdb"), /sound/);
  },

  async "a SQLite file with its program's own collation opens with a warning"(tab) {
    python(`import sqlite3
db = sqlite3.connect("app.db")
db.create_collation("own", lambda a, b: 0)
db.executescript("CREATE TABLE t(a UNIQUE COLLATE own); INSERT INTO t VALUES ('kept')")`);
    await tab.drop("app.db", fs.readFileSync(inWork("app.db")));
    await tab.replace();
    await tab.see("#notice .warning", /cannot be recomputed .*collation.*own.*REINDEX/);
    assert.deepEqual(await tab.rows(), ["kept"]);
  },

  async "a constraint that fails or cannot run is a warning, but does not hide damage"(tab) {
    python(`import sqlite3
db = sqlite3.connect("checks.db")
db.create_function("own", 1, lambda a: 1)
db.executescript("""CREATE TABLE "a call"(a CHECK (own(a))); CREATE TABLE b(n CHECK (n > 0));
  PRAGMA ignore_check_constraints = ON; INSERT INTO b VALUES (-1);
  WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20000)
  INSERT INTO "a call" SELECT hex(randomblob(20)) FROM n""")`);
    await tab.pick("Open…", "checks.db");
    await tab.replace();
    await tab.see("#notice .warning", "a call was not fully checked: no such function: own");
    await tab.see("#notice .warning", "CHECK constraint failed in b");
    assert.deepEqual(await tab.query('SELECT count(*), min(n) FROM "a call", b'), ["20000|-1"]);
    await tab.download("checks.sdb");
    const bytes = fs.readFileSync(inWork("checks.sdb")), middle = bytes.length >> 1;
    fs.writeFileSync(inWork("checks.sdb"), bytes.fill(7, middle, middle + 100));
    await tab.pick("Open…", "checks.sdb");
    await tab.click("Replace the database");
    await tab.see("dialog .error", /damaged|corrupt|checksum/);
  },

  async "a workbook is imported whole, whatever its sheets' names"(tab) {
    python(`import xlsxwriter
names = ["2", 'a", "b'] + [f"Quarterly regional report no {n}" for n in range(12)]
with xlsxwriter.Workbook("many.xlsx") as book:
    for n, name in enumerate(names): book.add_worksheet(name).write_column(1, 1, ["n", n + 1])`);
    await tab.pick("Open…", "many.xlsx");
    await tab.see("#notice code", "many_14");
    assert.equal((await tab.tables()).length, 14);
    const numbers = Array.from({length: 14}, (_, i) => String(i + 1));
    assert.deepEqual(
      await tab.query(numbers.map((n) => `SELECT n FROM many_${n}`).join(" UNION ALL ")), numbers);
  },

  async "each sheet of a workbook becomes a table"(tab) {
    python(`import datetime, xlsxwriter
with xlsxwriter.Workbook("shop.xlsx", {"default_date_format": "yyyy-mm-dd"}) as book:
    sales = book.add_worksheet("Sales, Q1")
    sales.write_row(0, 0, ["day", "total"])
    sales.write_row(1, 0, [datetime.date(2026, 1, 31), 12.5])
    book.add_worksheet("Blank")
    book.add_worksheet("Zoë's team").write_column(0, 0, ["name", "Ann", "Bob"])`);
    await tab.pick("Open…", "shop.xlsx");
    await tab.see("#notice code", "shop_3");
    await tab.see("#notice .warning", "Sheet 2 is empty");
    assert.deepEqual(await tab.rows(), ["2026-01-31|12.5"]);
    assert.deepEqual(await tab.tables(), ["shop_1", "shop_3"]);
    await tab.screenshot("workbook");
    native(":memory:", "COPY (SELECT 42 AS n) TO 'one.xlsx'");
    await tab.pick("Import a file…", "one.xlsx");
    await tab.see("#notice code", "one");
    assert.deepEqual(await tab.rows(), ["42"]);
    await tab.drop("cut.xlsx", fs.readFileSync(inWork("shop.xlsx")).subarray(0, 2000));
    await tab.see("#notice .error", "damaged or truncated");
    await tab.drop("text.xlsx", "n\n1\n");
    await tab.see("#notice .error", "text.xlsx");
  },

  async "CSV, Parquet and JSON files become tables, which sdb reads after a download"(tab) {
    native(":memory:", "PRAGMA dialect = standard", `COPY (SELECT value AS id,
      ['Lima', 'Oslo', 'Pune'][value % 3 + 1] AS city, DATE '2026-01-01' + value % 90 AS day,
      (value * 7 % 500 / 4)::DECIMAL(6, 2) AS total FROM generate_series(1, 3000))
      TO 'orders.parquet'`);
    await tab.drop("people 2026.csv", "id,name\n9223372036854775807,Zoë\n2,\n");
    await tab.see("#notice code", "people_2026");
    assert.deepEqual(await tab.rows(), ["9223372036854775807|Zoë", "2|NULL"]);
    await tab.drop("people 2026.json", '[{"tags": ["a", "b"], "size": {"x": 1.5}}]');
    await tab.see("#notice code", "people_2026_2");
    assert.deepEqual(await tab.rows(), ['["a","b"]|{"x":1.5}']);
    await tab.pick("Import a file…", "orders.parquet");
    await tab.see(".range", "Rows 1–100 of 3,000");
    await tab.page.getByLabel("Filter city").fill("oslo");
    await tab.see(".range", "of 1,000 matching");
    await tab.click("Summary");
    await tab.see(".summary dt", "distinct");
    await tab.page.locator("aside summary", {hasText: "orders"}).click();
    await tab.see("aside li", "DECIMAL");
    await tab.screenshot("parquet");
    await tab.reload();
    assert.deepEqual(await tab.tables(), ["orders", "people_2026", "people_2026_2"]);
    await tab.download("files.sdb");
    assert.match(native("check", "files.sdb"), /sound/);
    assert.equal(native("files.sdb", "SELECT count(*), sum(total) FROM orders"),
      native(":memory:", "SELECT count(*), sum(total) FROM 'orders.parquet'"));
  },

  async "a bad file is refused, and an ambiguous one can be imported with an option"(tab) {
    for (const [name, content, message] of [["a.exe", "x", "must end in"], ["b.csv", "", "empty"],
      ["c.parquet", "not a Parquet file", "Parquet"],
      ["d.csv", "day\n03/04/2024\n", "ambiguous"]]) {
      await tab.drop(name, content);
      await tab.see("#notice .error", new RegExp(`^Cannot import ${name}: .*${message}`));
    }
    await tab.screenshot("refused");
    assert.deepEqual(await tab.tables(), []);
    const sql = await tab.page.locator(".CodeMirror-line").textContent();
    assert.deepEqual(await tab.query(`${sql.replace("')", "', date_order='dmy')")} FROM d`),
      ["2024-04-03"]);
    await tab.drop("e.csv", `n\n${"1\n".repeat(50)}NA\n`);
    await tab.see("#notice .error", /^Cannot import e.csv: .*missing value/);
  },

  async "file names, cells and errors stay text"(tab) {
    await tab.drop(`${MARKUP}'"); DROP TABLE t; --*.csv`, `${MARKUP},n\n${MARKUP},1\n`);
    await tab.see("#notice code");
    await tab.see("#notice", MARKUP);
    assert.deepEqual(await tab.rows(), [`${MARKUP}|1`]);
    await tab.see("th", MARKUP);
    await tab.start(`SELECT * FROM "${MARKUP}"`);
    assert.ok((await tab.error()).includes(MARKUP));
    assert.equal(await tab.page.locator("main img").count(), 0);
  },

  async "values are exact, and scripts are split as the engine splits them"(tab) {
    assert.deepEqual(await tab.query(`CREATE TABLE v(e VECTOR(2)); INSERT INTO v VALUES ([0.1, 2]);
      SELECT e, 2::REAL, x'00ff', ['];', 'b'] /* ; */ FROM v; -- ;`),
    [`[0.1,2]|2.0|X'00ff'|["];","b"]`]);
    assert.deepEqual(await tab.query("PRAGMA dialect = sqlite; SELECT 1 AS [it's;]; SELECT 2"),
      ["2"]);
    await tab.see("#storage", "SQLite's dialect");
    await tab.start("CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES (1);\nSELECT missing; COMMIT");
    assert.match(await tab.error(), /line 2\. Its transaction was rolled back/);
    assert.deepEqual(await tab.tables(), ["t", "v"]);
    assert.deepEqual(await tab.query("SELECT count(*) FROM t"), ["0"]);
  },

  async "sorting the result of a query that writes does not run it again"(tab) {
    await tab.query("SELECT queue_create('q')");
    for (const [write, count] of [
      ["SELECT queue_send('q', 'm') AS n", "SELECT count(*) FROM queue_messages('q')"],
      ["FROM cypher('CREATE (:A) RETURN 1 AS n')", "FROM cypher('MATCH (a) RETURN count(a)')"]]) {
      await tab.query(write);
      await tab.page.locator("th button").click();
      assert.equal((await tab.rows()).length, 1);
      assert.deepEqual(await tab.query(count), ["1"]);
    }
  },

  async "the guide's examples give the guide's output, in order"(tab) {
    const {examples, omitted} = readGuide();
    assert.ok(examples.length >= 20 && omitted.every(({reason}) => reason));
    for (const {link} of [...examples, ...omitted]) {
      const [file, anchor] = link.split("#");
      assert.ok(fs.readFileSync(path.join(site, "try", file), "utf8").includes(`id="${anchor}"`));
    }
    for (const example of examples.filter(isFromGuide)) await checkExample(tab, example);
    await tab.screenshot("example");
    await tab.download("guide.sdb");
    assert.match(native("check", "guide.sdb"), /sound/);
    assert.equal(native("guide.sdb", "SELECT id FROM book WHERE blurb MATCH 'glacier'"), "2");
  },

  async "each example that needs earlier ones also works in an empty database"(tab) {
    for (const example of readGuide().examples.filter(isFromGuide)) {
      if (!example.needs.length) continue;
      await checkExample(tab, example);
      await tab.click("New…");
      await tab.replace();
      assert.deepEqual(await tab.tables(), []);
    }
  },

  async "a database file replaces the current one, unless it is damaged"(tab) {
    native("native.sdb", "CREATE TABLE made AS SELECT value FROM generate_series(1, 20000)");
    const bytes = fs.readFileSync(inWork("native.sdb"));
    fs.writeFileSync(inWork("damaged.sdb"), Buffer.from(bytes).fill(7, bytes.length / 2));
    fs.writeFileSync(inWork("text.sdb"), "This is not a database. ".repeat(1000));
    await tab.query("CREATE TABLE kept(a INTEGER)");
    for (const name of ["damaged.sdb", "text.sdb"]) {
      await tab.pick("Open…", name);
      await tab.click("Replace the database");
      await tab.see("dialog .error", /\w/);
      await tab.screenshot(name);
      await tab.click("Close");
    }
    await tab.reload();
    assert.deepEqual(await tab.tables(), ["kept"]);
    await tab.pick("Open…", "native.sdb");
    await tab.replace();
    await tab.reload();
    assert.deepEqual(await tab.tables(), ["made"]);
    assert.deepEqual(await tab.query("SELECT count(*) FROM made"), ["20000"]);
  },

  async "Stop ends a query, keeps commits and rolls back the open transaction"(tab) {
    await tab.query("CREATE TABLE t AS SELECT 1 AS a; BEGIN; INSERT INTO t VALUES (2)");
    await tab.see("#activity", "A transaction is open");
    await tab.click("Download");
    await tab.see("#notice .error", "a transaction is open");
    await tab.start(`${ENDLESS} SELECT count(*) FROM n`);
    await tab.stop();
    assert.deepEqual(await tab.query("SELECT a FROM t"), ["1"]);
    await tab.start(`${ENDLESS} SELECT count(*) FROM n`);
    await tab.reload();
    assert.deepEqual(await tab.query("SELECT a FROM t"), ["1"]);
  },

  async "a failed engine is restarted, with its commits"(tab) {
    await tab.query("CREATE TABLE t AS SELECT 1 AS a");
    await tab.page.workers()[0].evaluate(() => {
      Date.prototype.getTimezoneOffset = null;
    });
    await tab.start("SELECT datetime('now', 'localtime')");
    await tab.see(".workspace > .error", "was restarted");
    assert.deepEqual(await tab.query("SELECT a FROM t"), ["1"]);
  },

  async "results are bounded, and say so"(tab) {
    await tab.start(`${ENDLESS} SELECT i FROM n`);
    await tab.see(".toolbar [role=status]", "More than 100,000 rows");
    await tab.start("SELECT 1");
    await tab.see("#activity", "earlier query");
    await tab.stop();
    await tab.query("SELECT 1; SELECT repeat('x', 1000000) FROM generate_series(1, 40)");
    await tab.see(".range", "of the first 17");
    await tab.start("SELECT zeroblob(20000000)");
    assert.match(await tab.error(), /exceeds 16 MiB/);
  },

  async "a second tab is told so, and can use a temporary database or wait"(tab) {
    await tab.query("CREATE TABLE saved(a INTEGER)");
    const second = await Tab.open(tab.page.context());
    await second.see("h2", "open in another tab");
    await second.screenshot("second-tab");
    await second.click("Use a temporary database");
    await second.see("#storage", "Temporary");
    assert.deepEqual(await second.tables(), []);
    await second.page.reload();
    await second.see("h2", "open in another tab");
    await tab.page.close();
    await second.click("Try again");
    assert.deepEqual(await second.tables(), ["saved"]);
  },

  async "without OPFS, a temporary database survives Stop and can be downloaded"(secure) {
    const tab = await Tab.open(secure.page.context(), home.replace("127.0.0.1", INSECURE_HOST));
    await tab.see("h2", "cannot save the database");
    await tab.click("Use a temporary database");
    await tab.idle();
    await tab.query("CREATE TABLE t AS SELECT 1 AS a; BEGIN; INSERT INTO t VALUES (2)");
    await tab.start(`${ENDLESS} SELECT count(*) FROM n`);
    await tab.stop();
    assert.deepEqual(await tab.query("SELECT a FROM t"), ["1"]);
    await tab.download("temporary.sdb");
    assert.match(native("check", "temporary.sdb"), /sound/);
    assert.equal(native("temporary.sdb", "SELECT a FROM t"), "1");
  },

  async "it works with the keyboard, in the dark and on a narrow screen"(tab) {
    const {page} = tab;
    const focused = () => page.evaluate(() => document.activeElement.textContent);
    await page.emulateMedia({colorScheme: "dark"});
    await page.keyboard.press("Shift+Tab");
    assert.equal(await focused(), "New…");
    const {chapter, title} = readGuide().examples.find((one) => one.title === "Create a table");
    for (const target of [chapter, title]) {
      for (let i = 0; i < 30 && await focused() !== target; i++) await page.keyboard.press("Tab");
      await page.keyboard.press("Enter");
    }
    await tab.see("#notice", "Create a table");
    await page.keyboard.press("Control+Enter");
    assert.deepEqual(await tab.rows(), ["Plain Bread|27.30|2020-03-15"]);
    await tab.screenshot("dark");
    await page.setViewportSize(PHONE);
    await tab.query("SELECT * FROM book");
    await tab.screenshot("narrow-dark");
    assert.ok(await page.evaluate(() => [document.documentElement,
      ...document.querySelectorAll("section, .workspace")].every((node) =>
      node.scrollWidth <= innerWidth)));
    await page.emulateMedia({colorScheme: "light"});
    await tab.reload();
    await tab.screenshot("narrow");
    await tab.click("more examples");
    assert.equal(await focused(), readGuide().examples[0].chapter);
  },
};

function checkRequestsAndErrors() {
  const hosts = new Set(requests.map((url) => new URL(url.replace(/^blob:/, "")).hostname));
  assert.ok(requests.some((url) => url.endsWith("sdb.wasm")), "the worker's requests are seen");
  assert.deepEqual([...hosts].filter((host) => !["127.0.0.1", INSECURE_HOST].includes(host)), []);
  assert.deepEqual(pageErrors, []);
}

async function inNewProfile(browser, test) {
  const context = await browser.newContext({viewport: DESKTOP});
  context.setDefaultTimeout(WAIT_MS);
  context.on("request", (request) => requests.push(request.url()));
  try {
    const tab = await Tab.open(context);
    await tab.idle();
    await test(tab);
  } finally {
    await context.close();
  }
}

function launch() {
  const executablePath = process.env.PATH.split(path.delimiter)
    .map((folder) => path.join(folder, "chromium")).find((file) => fs.existsSync(file));
  assert.ok(executablePath, "chromium is not on PATH");
  return chromium.launch({executablePath, args: ["--disable-gpu", "--disable-quic",
    "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
    `--host-resolver-rules=MAP ${INSECURE_HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`]});
}

async function runTests(browser) {
  const steps = Object.entries(tests)
    .map(([name, test]) => [name, () => inNewProfile(browser, test)]);
  steps.push(["no request goes to another host, and no script fails", checkRequestsAndErrors]);
  console.log(`1..${steps.length}`);
  for (const [i, [name, step]] of steps.entries()) {
    try {
      await step();
      console.log(`ok ${i + 1} - ${name}`);
    } catch (error) {
      console.log(`not ok ${i + 1} - ${name}\n${error.stack.replace(/^/gm, "# ")}`);
      process.exitCode = 1;
    }
  }
}

async function main() {
  assert.ok(sdb, "usage: try_page.js SITE_FOLDER NATIVE_SDB [SCREENSHOT_FOLDER]");
  const browser = await launch();
  const {server, home: address} = await serveSite(site);
  home = address;
  work = fs.mkdtempSync(path.join(os.tmpdir(), "sdb-try-"));
  try {
    await runTests(browser);
  } finally {
    await browser.close();
    server.close();
    fs.rmSync(work, {recursive: true});
  }
}

main().catch((error) => {
  console.log(`Bail out! ${error.message}`);
  process.exitCode = 1;
});
