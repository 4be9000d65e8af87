# SPDX-License-Identifier: Apache-2.0
"""Which certificates the TLS clients trust by default.

trust_checks.py SDB CLIENT               one of CLIENTS follows SSL_CERT_FILE and SSL_CERT_DIR
trust_checks.py SDB CLIENT ROOT [ARG]... in that root file system, it also finds the certificates
                                         of each system; the ARGs come before the client's own
"""
import contextlib
import os
import shutil
import socketserver
import ssl
import subprocess
import sys
import threading
from pathlib import Path

# Notifications share the crawler's setup, and the server's other requests share the shell's.
CLIENTS = {
    "s3": [":memory:", "SELECT * FROM read_csv('s3://bucket/a.csv')"],
    "crawler": ["search", "crawl", ":memory:", "site", "https://{}/"],
    "shell": ["https://{}", "SELECT 1"],
    "redis": ["import", "redis.sdb", "rediss://{}"],
}
SYSTEM_FILES = (
    "etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/cert.pem",
    "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "etc/ssl/ca-bundle.pem",
)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
got_request = threading.Event()


class Handler(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        with contextlib.suppress(OSError), context.wrap_socket(self.request, True) as stream:
            if stream.recv(65536):
                got_request.set()
                stream.sendall(b"HTTP/1.0 404 Not Found\r\nContent-Length: 0\r\n\r\n")


def create_certificate(folder: str) -> str:
    os.makedirs(folder, exist_ok=True)
    subprocess.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -keyout key "
        f"-subj /CN={folder} -addext subjectAltName=IP:127.0.0.1 -out cert.pem && openssl rehash .",
        shell=True, check=True, capture_output=True, cwd=folder)
    return f"{folder}/cert.pem"


def check(command: list[str], client: str, root: Path | None) -> None:
    right, wrong = create_certificate("right"), create_certificate("wrong")
    context.load_cert_chain(right, "right/key")
    server = socketserver.TCPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    address = f"127.0.0.1:{server.server_address[1]}"
    environment = {
        **{name: value for name, value in os.environ.items() if name.endswith(("PATH", "OPTIONS"))},
        "AWS_ENDPOINT_URL": f"https://{address}", "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret", "HOME": ".",
    }

    def expect(is_trusted: bool, **variables: str) -> None:
        got_request.clear()
        done = subprocess.run(command + [word.format(address) for word in CLIENTS[client]],
                              env=environment | variables, capture_output=True, timeout=120)
        assert done.returncode >= 0 and got_request.is_set() == is_trusted, (variables, done)

    expect(False)
    expect(False, SSL_CERT_FILE=wrong, SSL_CERT_DIR="wrong")
    expect(True, SSL_CERT_FILE=right)
    expect(True, SSL_CERT_FILE="missing", SSL_CERT_DIR="wrong:right")
    if client == "s3":
        expect(False, AWS_CA_BUNDLE=wrong, SSL_CERT_FILE=right, SSL_CERT_DIR="right")
        expect(True, AWS_CA_BUNDLE=right, SSL_CERT_FILE=wrong)
    if not root:
        return
    for name in SYSTEM_FILES:
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(right, root / name)
        expect(True)
        expect(False, SSL_CERT_FILE=wrong)
        (root / name).unlink()


if len(sys.argv) == 3:
    check([sys.argv[1]], sys.argv[2], None)
else:
    os.chdir(Path(sys.argv[3], "tmp"))
    enter = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc", "--wd=/tmp"]
    check([*enter, "--root", sys.argv[3], sys.argv[1], *sys.argv[4:]], sys.argv[2], Path(".."))
