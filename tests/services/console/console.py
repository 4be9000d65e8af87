# SPDX-License-Identifier: Apache-2.0
"""Checks the web console. usage: console.py SDB CHECK [SCREENSHOT_FOLDER], in an empty folder."""
import http.client
import json
import math
import os
import re
import shutil
import sys

from data_panels import MARKUP, use_data_panels, use_scoped_token
from grid_checks import CELLS, check_read_only, check_stream_tables, use_grid, use_redis_keys
from sdb_server import serve

REPORT = """SELECT c.country, count(*) AS orders, round(sum(o.total), 2) AS revenue
FROM orders o JOIN customers c ON c.id = o.customer
WHERE o.placed >= '2024-03-01'
GROUP BY c.country
ORDER BY revenue DESC;"""
# No built-in function warns, so the reply to the next CREATE TABLE gets a warning in the browser.
ADD_WARNING = """
const [text] = arguments, original = window.fetch;
window.fetch = async (path, options) => {
  const response = await original(path, options);
  if (!String(options?.body).includes("CREATE TABLE")) return response;
  window.fetch = original;
  return Response.json({...await response.json(), warnings: [text]});
};"""


def check_files():
    with serve(sys.argv[1]) as server:
        connection = http.client.HTTPConnection(server.address)

        def get(path, **headers):
            connection.request("GET", path, headers=headers)
            reply = connection.getresponse()
            return reply, reply.read().decode()

        reply, page = get("/")
        assert "default-src 'none'" in reply.headers["Content-Security-Policy"]
        assert get("/", **{"If-None-Match": reply.headers["ETag"]})[0].status == 304
        names = re.findall(r'(?:src|href)="console/([^"]+)"', page)
        for name in names:
            reply, text = get(f"/console/{name}")
            assert reply.status == 200 and text, name
            names += set(re.findall(r'^import .* "\./(.+)";$', text, re.M)) - set(names)
        assert {"codemirror.js", "chart.min.js", "panel_tokens.js"} <= set(names)
        assert get("/console/..%2f..%2fetc%2fpasswd")[0].status == 404
        connection.close()
        server.sql("""CREATE TABLE e1(time TIMESTAMP, v REAL) STRICT, ENGINE = SERIES;
                      CREATE TABLE e2(a DEFAULT ') ENGINE = SERIES');
                      CREATE VIRTUAL TABLE e3 USING /* a comment */ Collection""")
        assert {("e1", "series"), ("e2", "btree"), ("e3", "collection")} <= {
            (name, engine) for _, name, engine in server.sql("PRAGMA table_engine")}
        check_stream_tables(server)
        check_read_only(server)


def fill(server):
    server.sql("""
        CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT, country TEXT);
        CREATE TABLE orders(id INTEGER PRIMARY KEY, customer INTEGER, placed DATE, total REAL);
        CREATE INDEX orders_by_date ON orders(placed);
        CREATE VIEW large_orders AS SELECT * FROM orders WHERE total > 150;
        INSERT INTO customers SELECT value, 'Customer ' || value, json_extract(
          '["Brazil","Canada","Germany","India","Japan","Kenya","Spain"]',
          '$[' || (value * value % 23 % 7) || ']') FROM generate_series(1, 200);
        INSERT INTO orders SELECT value, 1 + value * 7 % 200,
          date('2024-01-01', '+' || (value % 300) || ' days'), value * 7919 % 20000 / 100.0
          FROM generate_series(1, 5000)""")
    lines = (f"cpu,host=web{host} usage={40 + 10 * host * math.sin(minute / 50 + host):.1f} "
             f"{1714550400 + 60 * minute}" for minute in range(600) for host in (1, 2))
    server.request("POST", "/v1/series?precision=s", "\n".join(lines).encode())


class Page:
    def __init__(self, driver):
        self.driver = driver

    def until(self, condition):
        from selenium.webdriver.support.ui import WebDriverWait
        return WebDriverWait(self.driver, 60, 0.05).until(lambda _: condition())

    def script(self, text, *arguments):
        return self.driver.execute_script(text, *arguments)

    def find(self, selector, text=""):
        """Waits for a visible element that contains the text."""
        return self.until(lambda: self.script(
            "return [...document.querySelectorAll(arguments[0])].find("
            "e => e.offsetParent && e.textContent.includes(arguments[1]))", selector, text))

    def texts(self, selector):
        return self.script("return [...document.querySelectorAll(arguments[0])]"
                           ".map(e => e.textContent)", selector)

    def sign_in(self, token):
        self.find("#token").send_keys(token + "\n")

    def submit(self, sql, button="Run"):
        self.script("arguments[0].CodeMirror.setValue(arguments[1])", self.find(".CodeMirror"), sql)
        self.find("button:enabled", button).click()

    def chart_points(self, panel):
        return self.script("const chart = Chart.getChart(document.querySelector(arguments[0]));"
                           "return chart ? chart.data.datasets.map(set => set.data.length) : []",
                           f"#panel-{panel} canvas")

    def labels_overlap(self):
        return self.script("""return Object.values(Chart.instances).some(
          ({canvas, ctx, scales: {x}}) => canvas.offsetParent && x.ticks.slice(1).some((tick, i) =>
            x.getPixelForTick(i + 1) - x.getPixelForTick(i) <
              1.2 * ctx.measureText(tick.label).width))""")

    def screenshot(self, name):
        if len(sys.argv) > 3:
            self.driver.save_screenshot(f"{sys.argv[3]}/{name}.png")


def use_sql_panel(page, server):
    page.find("summary", "orders").click()
    page.find("aside li", "orders_by_date")
    page.submit(REPORT)
    page.find("[role=status]", "7 rows")
    assert page.texts(".output th") == ["country", "orders", "revenue"]
    page.submit("SELECT * FROM orders WHERE placed = ';'; DELETE FROM orders", "Explain")
    page.find(".plan li", "orders_by_date")
    assert server.sql("SELECT count(*) FROM orders") == [[5000]]
    page.submit(f"SELECT '{MARKUP}' AS \"{MARKUP}\", 9223372036854775807, NULL, x'00ff', 0")
    page.find("td", MARKUP)
    assert page.texts(CELLS) == [MARKUP, "9223372036854775807", "NULL", "x'00ff'", "0"]
    page.submit("SELECT * FROM generate_series(1, 1000000000)")
    page.find("[role=status]", "More than 100,000 rows")
    page.submit("SELECT count(*) FROM generate_series(1, 100000000000)")
    page.find("button:enabled", "Cancel").click()
    page.find("[role=status]", "Cancelled")
    page.submit(f'SELECT * FROM "{MARKUP}"')
    page.find(".error", MARKUP)
    page.script(ADD_WARNING, MARKUP)
    page.submit(f'CREATE TABLE "{MARKUP}"("{MARKUP}")')
    page.find(".output .warning", MARKUP)
    page.find("summary", MARKUP).click()
    page.find("aside li", MARKUP)


def use_series_of_other_definitions(page, server):
    server.sql("""
        PRAGMA dialect = standard;
        CREATE TABLE a(time TIMESTAMP, sensor INTEGER, note TEXT, celsius DOUBLE,
                       PRIMARY KEY(sensor, time)) STRICT, ENGINE = SERIES;
        CREATE TABLE decoy(note TEXT DEFAULT ') ENGINE = SERIES');
        INSERT INTO a VALUES ('2025-03-01 09:00', 1, 'x', 20.5), ('2025-03-01 10:00', 1, 'y', 21),
                             ('2025-03-01 10:00', 2, 'z', 19)""")
    page.driver.get(f"http://{server.address}/")
    page.sign_in(server.token)
    page.find("nav a", "Series").click()
    page.until(lambda: page.chart_points("series") == [2, 1])
    assert page.texts("#panel-series [name=table] option") == ["a"]
    assert page.texts("#panel-series [name=value] option") == ["celsius"]


def use_other_panels(page):
    page.find("nav a", "Series").click()
    page.until(lambda: page.chart_points("series") == [120, 120])
    page.screenshot("series")
    page.find("nav a", "Metrics").click()
    page.until(lambda: sum(page.chart_points("metrics")) >= 6)
    assert not page.labels_overlap()
    page.screenshot("metrics")
    page.find("nav a", "Tokens").click()
    page.find("input[name=name]").send_keys(MARKUP + "\n")
    token = page.find("#panel-tokens code").text
    page.find("#panel-tokens td", MARKUP)
    page.screenshot("tokens")
    assert not page.texts("main img")
    return token


def use_balancer_panel(page, server):
    server.request("PUT", "/v1/balancer/pools/web", {"backends": [server.address], "breaker": {}})
    server.request("PUT", "/v1/balancer/listeners/web", {"listen": "127.0.0.1:0", "pool": "web"})
    page.driver.refresh()
    page.find("nav a", "Balancer").click()
    page.find("#panel-balancer button", "Drain").click()
    page.find("#panel-balancer td", "drained")
    page.screenshot("balancer")


def use_coordination_panels(page, server):
    server.request("POST", "/v1/locks/a%2Fb/acquire", {"owner": MARKUP, "ttl_ms": 600000})
    server.request("PUT", "/v1/services/web/a", {"address": "::1", "port": 80, "tags": [MARKUP]})
    for name, button, empty in ("Locks", "Release", "No lock"), ("Services", "Dereg", "No service"):
        panel = f"#panel-{name.lower()}"
        page.find("nav a", name).click()
        page.find(f"{panel} td", MARKUP)
        page.screenshot(name.lower())
        page.find(f"{panel} button", button).click()
        page.driver.switch_to.alert.accept()
        page.find(f"{panel} p", empty)


def use_events_panel(page, server):
    server.request("PUT", "/v1/events/projections/p",
                   {"schema": "", "handlers": {"Bad": "SELECT RAISE(ABORT, 'refused')"}})
    server.sql(f"""SELECT events_append('{MARKUP}', iif(value = 5, 'Bad', 'Good'),
                          json_object('n', value)) FROM generate_series(1, 55)""")
    page.find("nav a", "Events").click()
    page.find("#panel-events button", MARKUP).click()
    page.find("#panel-events td", "refused")
    page.screenshot("events")
    page.find("#panel-events button", "Older").click()
    page.find("#panel-events td", '{"n":1}')
    page.find("#panel-events button", "Skip").click()
    page.driver.switch_to.alert.accept()
    page.find("#panel-events td:nth-child(4)", "55")


def use_gateway_panel(page, server):
    page.find("nav a", "Gateway").click()
    page.find("#panel-gateway [name=route]").send_keys("api")
    page.find("#panel-gateway button", "Save route").click()
    page.find("#panel-gateway td", "/api/{rest...}")
    page.find("#panel-gateway [name=consumer]").send_keys(MARKUP)
    page.find("#panel-gateway button", "Create key").click()
    page.find("#panel-gateway td", MARKUP)
    page.find("#panel-gateway code", server.request("GET", "/v1/gateway/keys")["keys"][0]["id"])
    page.screenshot("gateway")


def use_queue_panel(page, server):
    page.find("nav a", "Queues").click()
    page.find("#panel-queues [name=queue]").send_keys("orders")
    page.find("#panel-queues button", "Create queue").click()
    page.find("#panel-queues h2", "orders")
    page.find("#panel-queues [name=body]").send_keys(MARKUP)
    page.find("#panel-queues button", "Send").click()
    page.find("#panel-queues td", MARKUP)
    server.sql("SELECT queue_reject('orders', receipt, 'no stock') FROM queue_receive('orders')")
    page.find("#panel-queues td", "no stock")
    page.screenshot("queues")
    page.find("#panel-queues button", "Retry").click()
    page.find("#panel-queues td", "ready")


def use_objects_panel(page, server):
    data = os.urandom(9 << 20)
    with open("film.bin", "wb") as file:
        file.write(data)
    page.driver.execute_cdp_cmd("Page.setDownloadBehavior",
                                {"behavior": "allow", "downloadPath": os.path.abspath("saved")})
    page.find("nav a", "Objects").click()
    page.find("#panel-objects [name=bucket]").send_keys("media")
    page.find("#panel-objects button", "Create bucket").click()
    page.find("#panel-objects h2", "media/")
    server.sql(f"SELECT object_put('media', 'notes/{MARKUP}', 'text')")
    page.find("#panel-objects [name=files]").send_keys(os.path.abspath("film.bin"))
    page.find("#panel-objects td", "film.bin")
    page.screenshot("objects")
    page.find("#panel-objects button", "Open").click()
    page.find("#panel-objects td", MARKUP)
    page.find("#panel-objects button", "Up").click()
    page.find("#panel-objects td", "film.bin")
    page.find("#panel-objects button", "Download").click()
    page.until(lambda: os.path.exists("saved/film.bin") and os.path.getsize("saved/film.bin"))
    with open("saved/film.bin", "rb") as file:
        assert file.read() == data


def use_notification_panel(page, server):
    for path, definition in {
            "providers/hook": {"type": "webhook", "secret": "whsec_" + "A" * 32, "max_attempts": 1,
                               "limit": 1, "limit_ms": 3600000},
            "templates/note": {"subject": "{{title}}", "text": ""},
            "users/u1": {"addresses": [{"provider": "hook", "to": f"http://{server.address}/x"}]},
    }.items():
        server.request("PUT", f"/v1/notifications/{path}", definition)
    page.find("nav a", "Notifications").click()
    form = {"recipient": "u1", "template": "note", "data": json.dumps({"title": MARKUP})}
    for name, text in form.items():
        page.find(f"#panel-notifications [name={name}]").send_keys(text)
    page.find("#panel-notifications button", "Send").click()
    page.find("#panel-notifications td", "HTTP 404")
    page.find("#panel-notifications td", MARKUP)
    page.screenshot("notifications")
    page.find("#panel-notifications button", "Retry").click()
    page.find("#panel-notifications button", "Cancel").click()
    page.find("#panel-notifications td", "cancelled")


def use_jobs_panel(page, server):
    server.request("PUT", "/v1/jobs/report", {"cron": "@yearly", "sql": f"SELECT [{MARKUP}]",
                                              "payload": MARKUP, "max_attempts": 1})
    page.find("nav a", "Jobs").click()
    page.find("#panel-jobs button", "Run now").click()
    page.find("#panel-jobs td", MARKUP)
    page.find("#panel-jobs button", "History").click()
    page.find("#panel-jobs .card td", "failed")
    page.find("#panel-jobs button", "Pause").click()
    page.find("#panel-jobs h2", "report: paused")
    page.screenshot("jobs")
    page.find("#panel-jobs button", "Delete").click()
    page.driver.switch_to.alert.accept()
    page.find("#panel-jobs p", "No jobs")


def use_saga_panel(page, server):
    url = f"http://{server.address}/v1/sql"
    step = {"name": "pay", "action": f"http://{server.address}/v1/saga-events/paid/1",
            "compensation": url, "authorization": f"Bearer {server.token}"}
    server.request("PUT", "/v1/saga-types/t", {"steps": [step, {"name": "ship", "action": url}]})
    server.request("PUT", "/v1/sagas/t/1", MARKUP)
    page.find("nav a", "Sagas").click()
    page.find("#panel-sagas button", "Inspect").click()
    page.find("#panel-sagas h2", "t/1: parked")
    page.screenshot("sagas")
    page.find("#panel-sagas button", "Resolve").click()
    page.driver.switch_to.alert.send_keys(MARKUP)
    page.driver.switch_to.alert.accept()
    page.find("#panel-sagas td", MARKUP)
    page.find("#panel-sagas h2", "t/1: compensated")


def use_links_panel(page, server):
    page.find("nav a", "Links").click()
    page.find("#panel-links [name=url]").send_keys("javascript:alert(1)\n")
    page.find("#panel-links .error", "must start with http")
    page.find("#panel-links [name=url]").clear()
    page.find("#panel-links [name=alias]").send_keys("home")
    page.find("#panel-links [name=url]").send_keys(f"http://{server.address}/health#{MARKUP}\n")
    page.driver.get(page.find("#panel-links td a", "/home").text)
    assert page.driver.current_url.startswith(f"http://{server.address}/health#%3Cimg")
    server.sql(f"""INSERT INTO short_link_clicks SELECT datetime('now', -value || ' hours'), '1',
                   iif(value % 3, 'news.example', '{MARKUP}'), value FROM generate_series(1, 40)""")
    page.driver.get(f"http://{server.address}/#links")
    page.find("#panel-links td:nth-child(5)", "1")
    page.find("#panel-links button", "Chart").click()
    page.find("#panel-links h2", "Clicks on home: 821")
    page.find("#panel-links td", MARKUP)
    assert page.chart_points("links") == [48] * 4
    page.screenshot("links")
    page.find("#panel-links button", "Delete").click()
    page.driver.switch_to.alert.accept()
    page.until(lambda: not page.texts("#panel-links td a"))


def use_topic_panel(page, server):
    server.request("PUT", "/v1/topics/t", {"partitions": 2})
    page.find("nav a", "Topics").click()
    page.find("#panel-topics button", "Inspect").click()
    page.find("#panel-topics h2", "t")
    page.find("#panel-topics [name=value]").send_keys(MARKUP)
    page.find("#panel-topics button", "Publish").click()
    page.find("#panel-topics td", MARKUP)
    server.request("POST", "/v1/topics/t/groups/g/poll", {"member": "worker", "auto_commit": True})
    page.find("#panel-topics button", "Replay").click()
    page.driver.switch_to.alert.accept()
    page.find("#panel-topics h2 + div td", "1")
    page.screenshot("topics")


def use_phone_width(page):
    """No panel is wider than the screen, and the link of the current one is in view."""
    page.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
        "width": 375, "height": 667, "deviceScaleFactor": 1, "mobile": False})
    for link in page.driver.find_elements("css selector", "nav a"):
        name = link.get_attribute("hash")[1:]
        page.script("location.hash = arguments[0]", name)
        panel = page.find(f"#panel-{name}")
        page.screenshot(f"phone-{name}")
        page.until(lambda: panel.get_property("scrollWidth") <= 375)  # charts resize later
        page.until(lambda: not page.labels_overlap())
        assert 0 < link.rect["x"] + link.rect["width"] / 2 < 375, name
    page.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})


def use_console(page, server):
    page.driver.get(f"http://{server.address}/")
    page.sign_in("sdb_wrong")
    page.find("#sign-in-error", "token")
    page.sign_in(server.token)
    use_sql_panel(page, server)
    page.driver.refresh()
    use_data_panels(page, server)
    use_balancer_panel(page, server)
    use_coordination_panels(page, server)
    use_events_panel(page, server)
    use_notification_panel(page, server)
    use_links_panel(page, server)
    use_jobs_panel(page, server)
    use_saga_panel(page, server)
    use_gateway_panel(page, server)
    use_queue_panel(page, server)
    use_topic_panel(page, server)
    use_objects_panel(page, server)
    read_token = use_other_panels(page)
    use_phone_width(page)

    page.find("#sign-out").click()
    page.sign_in(read_token)
    page.submit("DELETE FROM orders")
    page.find(".error", "role")
    assert page.texts("nav a") == [
        "SQL", "Keys", "Documents", "Graph", "Series", "Search", "Objects", "Queues", "Topics",
        "Events", "Jobs", "Sagas", "Notifications", "Services", "Balancer", "Links", "Metrics",
        "Statements", "Replication", "Locks"]
    use_scoped_token(page, server)
    page.find("#sign-out").click()
    page.sign_in(server.token)
    page.find("nav a", "Tokens").click()
    page.find("#panel-tokens tr:first-child button", "Revoke").click()
    page.driver.switch_to.alert.accept()
    page.find("#sign-in-error", "token")

    # Only the refused requests above may be logged: no script error, and no policy violation.
    logged = [entry for entry in page.driver.get_log("browser") if entry["source"] != "network"]
    assert not logged, logged


def hides_services_that_are_off(page: Page, server) -> None:
    page.driver.get(f"http://{server.address}/")
    page.sign_in(server.token)
    page.find("nav a", "Tokens")
    assert not {"Balancer", "Gateway"} & set(page.texts("nav a"))


def check_browser(*_):
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service

    options = webdriver.ChromeOptions()
    options.set_capability("goog:loggingPrefs", {"browser": "WARNING"})
    for flag in ["headless", "disable-gpu", "disable-quic", "no-first-run", "disable-sync",
                 "disable-background-networking", "disable-component-update", "no-proxy-server",
                 "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "window-size=1240,860",
                 f"user-data-dir={os.getcwd()}/profile"] + ["no-sandbox"] * (os.geteuid() == 0):
        options.add_argument(f"--{flag}")
    service = Service(shutil.which("chromedriver"))
    with webdriver.Chrome(service=service, options=options) as driver:
        with serve(sys.argv[1]) as server:
            hides_services_that_are_off(Page(driver), server)
        with serve(sys.argv[1], database="standard.sdb") as server:
            use_series_of_other_definitions(Page(driver), server)
        with serve(sys.argv[1], database="grid.sdb") as server:
            fill(server)
            use_grid(Page(driver), server)
            use_redis_keys(Page(driver), server)
        with serve(sys.argv[1], "--links", "127.0.0.1:0", "--gateway", "127.0.0.1:0") as server:
            fill(server)
            use_console(Page(driver), server)


globals()["check_" + sys.argv[2]](*sys.argv[3:])
