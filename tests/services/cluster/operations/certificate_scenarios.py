# SPDX-License-Identifier: Apache-2.0
"""The names and renewals of nodes' certificates. usage: certificate_scenarios.py SDB NAME"""
import contextlib
import re
import select
import signal
import socket
import ssl
import subprocess
import threading
from pathlib import Path

from operation_steps import expect, run_scenario
from cluster_harness import FAST_TIMERS, Cluster, Node, free_address, wait_for
from sdb_server import serve

NEW_KEY = "req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
PAST, FUTURE, LATER = "20010101000000Z", "20900101000000Z", "20910101000000Z"


def openssl(words: str) -> None:
    subprocess.run(["openssl", *words.split()], check=True, capture_output=True)


def issue(file: str, names: str, ca: str = "ca", start: str = PAST, end: str = FUTURE,
          usage: str = "serverAuth,clientAuth", is_ca: bool = False) -> list[str]:
    """Returns the options of a node that uses the certificate."""
    if not Path(f"{ca}.pem").exists():
        openssl(f"{NEW_KEY} -x509 -subj /CN={ca} -keyout {ca}.key -out {ca}.pem")
    Path("index").write_text("")
    Path("ca.conf").write_text("[ca]\ndatabase=index\nserial=serial\npolicy=any\n"
                               "[any]\ncommonName=supplied\n"
                               f"[leaf]\nsubjectAltName={names}\nextendedKeyUsage={usage}\n"
                               f"basicConstraints=CA:{str(is_ca).lower()}\n")
    openssl(f"{NEW_KEY} -subj /CN={file} -keyout {file}.key -out request")
    openssl(f"ca -batch -config ca.conf -name ca -extensions leaf -md sha256 -rand_serial "
            f"-cert {ca}.pem -keyfile {ca}.key -startdate {start} -enddate {end} -in request "
            f"-outdir . -out {file}.pem")
    return ["--tls-ca=ca.pem", f"--set=cluster.tls_certificate={file}.pem",
            f"--set=cluster.tls_key={file}.key"]


def by_name(address: str) -> str:
    return address.replace("127.0.0.1", "localhost")


def start_named(cluster: Cluster, names: str, *options: str) -> Node:
    node = cluster.new_node(*options, *issue(f"node{len(cluster.nodes) + 1}", names))
    node.command[node.command.index(node.address)] = node.address = by_name(node.address)
    node.start()
    cluster.token = Path("node1.sdb.token").read_text().strip()
    return node


def start_relay(listener: socket.socket, target: str) -> None:
    """Decrypts and passes on each connection, with a trusted certificate for another name."""
    issue("relay", "DNS:relay.test")
    front, back = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    back.check_hostname, back.verify_mode = False, ssl.CERT_NONE
    for context in front, back:
        context.load_cert_chain("relay.pem", "relay.key")

    def relay(client: socket.socket) -> None:
        with contextlib.suppress(OSError), front.wrap_socket(client, server_side=True) as near, \
                back.wrap_socket(socket.create_connection(target.split(":"))) as far:
            far.setblocking(False)  # a session ticket makes it readable without data
            while True:
                source = select.select([near, far], [], [])[0][0]
                with contextlib.suppress(ssl.SSLWantReadError):
                    if not (data := source.recv(1 << 16)):
                        return
                    (far if source is near else near).sendall(data)

    def accept() -> None:
        while True:
            threading.Thread(target=relay, args=listener.accept()[:1], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


def host_names(sdb: str) -> None:
    """The second and third node are given only the name of the first, which then fails."""
    cluster = Cluster(sdb)
    with cluster.without_waiting():
        first = start_named(cluster, "DNS:localhost", "--bootstrap")
        for names in "DNS:localhost", "IP:127.0.0.1":
            node = start_named(cluster, names, "--join", first.address)
            wait_for(lambda: node.request("GET", "/ready").status == 200, "the node to join")
        first.stop()
        for node in cluster.running():
            expect(200, [node], "POST", "/v1/sql", {"sql": f"CREATE TABLE {node.name}(a)"})


def wrong_names(sdb: str) -> None:
    cluster = Cluster(sdb)
    with cluster.without_waiting():
        def await_refusal(address: str) -> None:
            pattern = address.split(":")[1] + ": it has .* a certificate for neither"
            wait_for(lambda: re.search(pattern, first.log()), "a refusal")

        first = start_named(cluster, "DNS:localhost", "--bootstrap")
        wrong = start_named(cluster, "DNS:other.test", "--join", first.address)
        await_refusal(wrong.address)
        assert "without this name" in wrong.log() and "without this name" not in first.log()
        node = start_named(cluster, "DNS:localhost", "--join", wrong.address)
        assert node.process.wait() == 1 and "is not for localhost" in node.log()
        wrong.stop()

        listener = socket.create_server(("127.0.0.1", 0))
        public = f"localhost:{listener.getsockname()[1]}"
        node = cluster.new_node("--join", first.address, f"--set=cluster.advertise={public}",
                                *issue("hidden", "DNS:localhost"))
        start_relay(listener, node.address)
        node.start()
        await_refusal(public)
        assert node.request("GET", "/ready").status == 503
        node.stop()


def leaderless(sdb: str) -> None:
    members = [by_name(free_address()) for _ in range(2)]
    Path("secret").touch(0o600)
    Path("secret").write_text("s" * 32)

    def member(index: int):
        return serve(sdb, *issue(f"m{index}", "DNS:localhost"), "--secret-file=secret",
                     f"--set=leaderless.members={','.join(members)}",
                     f"--set=leaderless.self={members[index]}",
                     "--set=leaderless.keyspaces=carts:n=2:r=2:w=2", database=f"m{index}.sdb")

    with member(0), member(1) as server:
        server.request("PUT", "/v1/leaderless/carts/a", b"both members store this")


def renewals(sdb: str) -> None:
    def reload() -> str:
        start = len(node.log())
        node.process.send_signal(signal.SIGHUP)
        return wait_for(lambda: re.search("(reloaded|cannot reload).*\n", node.log()[start:]),
                        "a reload")[0]

    def expiry() -> int:
        (value,) = re.findall(rb'expiry_timestamp_seconds{setting="cluster.tls_certificate"} (\d+)',
                              node.call("GET", "/metrics"))
        return int(value)

    own = "IP:127.0.0.1"
    with Cluster(sdb, (*FAST_TIMERS, *issue("n", own, end=PAST)), size=1) as cluster:
        node = cluster.nodes[0]
        assert "expired on 2001-01-01" in node.log() and expiry() == 978307200
        assert "reloaded" in reload()  # the same file must not hold up other settings
        issue("n", own, end=LATER)
        assert "reloaded" in reload() and expiry() == 3818448000
        for cause, fault in (("expired on", {"end": PAST}), ("until 2090", {"start": FUTURE}),
                             ("not for 127.0.0.1", {"names": "DNS:other.test"}),
                             ("issuer", {"ca": "stranger"}), ("purpose", {"usage": "serverAuth"})):
            issue("n", **{"names": own, **fault})
            assert cause in reload() and expiry() == 3818448000, cause
        issue("middle", own, end=PAST, is_ca=True)
        issue("n", own, ca="middle")
        for file, cause in ("ca.pem", "authority.*expired"), ("n.pem", "middle expired"):
            Path(file).write_text(Path(file).read_text() + Path("middle.pem").read_text())
            assert re.search(cause, reload()) and expiry() == 3818448000, cause
        issue("n", own)
        cluster.add()


run_scenario(host_names, wrong_names, leaderless, renewals)
