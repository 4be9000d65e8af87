# SPDX-License-Identifier: Apache-2.0
"""The checks of production.sh. Usage: production.py SDB CHECK"""
import http.client
import json
import os
import re
import resource
import signal
import socket
import ssl
import subprocess
import sys
from pathlib import Path

from cluster_harness import FAST_TIMERS, Cluster, free_address, receive, wait_for
from sdb_server import serve

SDB = sys.argv[1]
ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n"


def call(address, path, body=None, **headers):
    connection = http.client.HTTPConnection(address)
    connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
    return receive(connection)


def readiness(address):
    try:
        reply = call(address, "/ready")
    except ConnectionRefusedError:
        return None
    assert (reply.status, reply.json()["ready"]) in ((200, True), (503, False)), reply
    return reply.json().get("reason", "ready")


def await_readiness(address, expected):
    wait_for(lambda: readiness(address) == expected, expected)


def reload(server, log="server.log"):
    """Returns what the server logged meanwhile."""
    start = len(Path(log).read_text())
    server.process.send_signal(signal.SIGHUP)
    wait_for(lambda: re.search("reloaded|cannot reload", Path(log).read_text()[start:]), "a reload")
    return Path(log).read_text()[start:]


def sync_count(address):
    return int(re.search(rb"sync_duration_seconds_count (\d+)", call(address, "/metrics").body)[1])


def disk_space():
    Path("conf").write_text("")
    with serve(SDB, "--config=conf") as server:
        assert readiness(server.address) == "ready"
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (1 << 20, limits[1]))
        await_readiness(server.address, "disk_full")
        assert call(server.address, "/health").status == 200
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, limits)
        await_readiness(server.address, "ready")
        disk = os.statvfs(".")
        if 0 < disk.f_bavail * disk.f_frsize < 1 << 39:
            Path("conf").write_text("ready.min_free = 1024G")
            reload(server)
            await_readiness(server.address, "disk_full")


def quorum():
    with Cluster(SDB, (*FAST_TIMERS, "--no-auth"), size=2) as cluster:
        leader, follower = cluster.roles()
        for node in cluster.nodes:
            await_readiness(node.http, "ready")
            assert sync_count(node.http) > 0
        follower.stop()
        assert readiness(leader.http) == "no_quorum"
        assert call(leader.http, "/health").status == 200
        joiner = cluster.new_node("--join", free_address())
        joiner.process = subprocess.Popen(joiner.command, stderr=subprocess.DEVNULL)
        assert wait_for(lambda: readiness(joiner.http), "the new node") == "joining"
        joiner.stop()
        assert follower.start()
        await_readiness(leader.http, "ready")
    address = free_address()
    with serve(SDB, "--no-auth", "--replica-of", f"http://{address}", database="r.sdb") as replica:
        assert readiness(replica.address) == "joining"
        with serve(SDB, "--no-auth", listen=address) as primary:
            await_readiness(replica.address, "ready")
            before = sync_count(address)
            primary.sql("CREATE TABLE t(a)")
            assert sync_count(address) > before


def settings():
    manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    manager.bind("")
    manager.settimeout(60)
    os.environ["NOTIFY_SOCKET"] = "@" + manager.getsockname()[1:].decode()
    config = Path("conf")
    config.write_text("allowed_hosts = old.test")
    with serve(SDB, "--config=conf", "--set=log.level=info") as server:
        def hosts():
            return [name for name in ("old", "new")
                    if call(server.address, "/health", Host=f"{name}.test").status == 200]

        def sql(text):
            return call(server.address, "/v1/sql", {"sql": text, "params": ["private"]},
                        Authorization=f"Bearer {server.token}")

        assert manager.recv(200) == b"READY=1"
        for mistake in "typo = 1", "allowed_origins = no-scheme.test":
            config.write_text(f"allowed_hosts = new.test\n{mistake}")
            assert re.fullmatch(r'time=\S+ level=error message="cannot reload; nothing has changed" '
                                r'error=.*(typo|allowed_origins).*\n', reload(server))
            assert hosts() == ["old"]
            assert re.fullmatch(rb"RELOADING=1\nMONOTONIC_USEC=\d+", manager.recv(200))
            assert manager.recv(200).startswith(b"READY=1\nSTATUS=The last reload failed")
        config.write_text("allowed_hosts = new.test\nquery_timeout = 30ms\nworkers = 2\n"
                          "[log]\nlevel = error\nslow_queries = 1ms\nformat = json")
        assert re.findall('restart" setting=(.*)', reload(server)) == ["workers"]
        assert hosts() == ["new"]

        def logged_query():
            assert b"limit of 30 ms" in sql(ENDLESS + " WHERE ? NOTNULL").body
            return re.search(".*slow query.*WITH.*", Path("server.log").read_text())
        line = wait_for(logged_query, "a query that starts before its timeout")[0]
        assert json.loads(line)["status"] == "SDB_TIMEOUT" and "private" not in line, line
        config.write_text("max_request_rate = 1")
        reload(server)
        assert hosts() == []
        wait_for(lambda: sql("SELECT ?").status == 429, "the new rate")
    assert [manager.recv(200) for _ in range(5)][3:] == [b"READY=1\nSTATUS=", b"STOPPING=1"]


def statements():
    with serve(SDB, "--no-auth") as server:
        def run(verb, *args):
            return subprocess.run([SDB, "statements", verb, f"http://{server.address}", *args],
                                  capture_output=True, text=True)

        server.request("PUT", "/v1/jobs/j", {"cron": "0 0 1 1 *", "retry": "1h", "sql": ENDLESS})
        server.request("POST", "/v1/jobs/j/run", {})
        job = json.loads(wait_for(lambda: run("list", "--json").stdout, "the job"))
        assert (job["service"], job["text"], job["state"]) == ("jobs", ENDLESS, "running"), job
        assert run("cancel", str(job["id"])).returncode == 0
        wait_for(lambda: "cancelled on request" in str(server.request("GET", "/v1/jobs/j/history")),
                 "a failed attempt")
        assert "not running" in run("cancel", str(job["id"] - 1)).stderr
        assert run("cancel", "x").returncode == 2


def regexp():
    subprocess.run([SDB, "test.sdb", "CREATE TABLE codes(c CHECK (c REGEXP '^[A-ZÉ]+$'))"],
                   check=True)
    with serve(SDB, "--no-auth") as server:
        server.sql("INSERT INTO codes VALUES ('AB'), ('ÉA'), (NULL)")
        assert server.sql("SELECT c FROM codes WHERE c REGEXP '^.A'") == [["ÉA"]]
        long = "printf('%.*c', 50000, 'a')"
        assert server.sql(f"SELECT {long} REGEXP '.*a.*[bc]'") == [[0]]
        assert server.sql(f"SELECT {long} REGEXP '(a|b)*(a|b){{30}}[cd]'") == [[0]]
        for sql, cause in ((f"SELECT {long} REGEXP '(a|b)*(a|b)\\2[cd]'", "10000000"),
                           (f"SELECT {long} REGEXP '(a|aa)*\\1[cd]'", "10000000"),
                           (f"SELECT 'a' REGEXP {long}", "32768 bytes"),
                           ("INSERT INTO codes VALUES ('ab')", "CHECK"),
                           ("SELECT 'a' REGEXP '('", "invalid regular expression")):
            assert cause in call(server.address, "/v1/sql", {"sql": sql}).json()["error"]


def issue(file, name):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{file}.key", "-out",
                    f"{file}.pem", "-subj", f"/CN={file}", "-addext", f"subjectAltName={name}"],
                   check=True, capture_output=True)
    return ssl.PEM_cert_to_DER_cert(Path(f"{file}.pem").read_text())


def connect(address, name=None, client=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if client:
        context.load_cert_chain(f"{client}.pem", f"{client}.key")
    return context.wrap_socket(socket.create_connection(address.split(":")), server_hostname=name)


def answers(connection):
    try:
        connection.sendall(b"GET /health HTTP/1.0\r\n\r\n")
        return b" 200 " in connection.recv(100)
    except OSError:
        return False


def certificates():
    main, wild, exact = issue("a", "DNS:a.test"), issue("b", "DNS:*.b.test"), \
        issue("c", "DNS:c.b.test")
    text = "[tls]\ncertificate = a.pem\nkey = a.key\nsni_certificates = b.pem , c.pem\n"
    keys, config = "sni_keys = b.key,c.key\n", Path("conf")
    config.write_text(text + keys)
    with serve(SDB, "--config=conf") as server:
        def check():
            for address in server.address, server.facts["resp"]:
                assert [connect(address, name).getpeercert(True)
                        for name in (None, "other.test", "x.b.test", "C.b.test")] == \
                    [main, main, wild, exact]

        check()
        old = connect(server.address, "c.b.test")
        main, exact = issue("a", "DNS:a.test"), issue("c", "DNS:c.b.test")
        reload(server)
        check()
        assert answers(old)
        issue("a", "DNS:a.test")
        for bad, error in (("", "TLS needs"), (text + "sni_keys = b.key", "same number"),
                           (text + "sni_keys = c.key, b.key", "c.key"),
                           (text + "sni_keys = b.key,", "empty")):
            config.write_text(bad)
            assert error in reload(server)
            check()
        config.write_text(text + keys + "client_ca = a.pem")
        reload(server)
        for name in None, "c.b.test":
            assert [answers(connect(server.address, name, client))
                    for client in (None, "b", "a")] == [False, False, True]


def peer_certificates():
    issue("n", "IP:127.0.0.1")
    files = ("--set=cluster.tls_certificate=n.pem", "--set=cluster.tls_key=n.key", "--tls-ca=n.pem")
    with Cluster(SDB, (*FAST_TIMERS, *files), size=1) as cluster:
        issue("n", "IP:127.0.0.1")
        assert "reloaded" in reload(cluster.nodes[0], "node1.log")
        await_readiness(cluster.add().http, "ready")  # it trusts only the new certificate


globals()[sys.argv[2]]()
