# SPDX-License-Identifier: Apache-2.0
"""Compares event appends with PostgreSQL. usage: events_bench.py SDB SECONDS

Both servers listen on loopback TCP, keep their files in $TMPDIR, and sync the log before each
reply. An append is one round trip that checks the stream's version. The clients are wrk and pgbench
with prepared statements, each on one thread without pipelining. Each case starts with no events.
"""
import contextlib
import glob
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from typing import Callable, Iterator

from sdb_server import serve

SDB, SECONDS = sys.argv[1:3]
CASES = (1, 1), (16, 1), (64, 1), (16, 10)  # clients, and events in an append
STREAMS = 6400
DATA = json.dumps({"amount": 100, "note": "x" * 173})  # 200 bytes
TABLE = """DROP TABLE IF EXISTS events;
CREATE TABLE events(position bigserial PRIMARY KEY, stream text COLLATE "C" NOT NULL,
  version bigint NOT NULL, type text NOT NULL, data json NOT NULL,
  time timestamptz NOT NULL DEFAULT now(), UNIQUE (stream, version)); CHECKPOINT"""
PGBENCH_SCRIPT = """\\set stream :client_id * {share} + :n % {share}
\\set version :n / {share} * {batch}
\\set n :n + 1
INSERT INTO events(stream, version, type, data)
SELECT 'account-' || :stream, :version + i, 'Deposited', '{data}' FROM (VALUES {values}) AS t(i)
WHERE :version = coalesce((SELECT version FROM events WHERE stream = 'account-' || :stream
                           ORDER BY version DESC LIMIT 1), 0);
"""
# wrk calls request() once before the run, and does not send the result.
WRK_SCRIPT = """local n = -2
function request()
  n = n + 1
  local body = '{{"expected_version":' .. math.floor(n / {streams}) * {batch} .. [=[,{events}}}]=]
  return "POST /v1/events/streams/account-" .. n % {streams} .. " HTTP/1.1\\r\\nHost: {host}" ..
    "\\r\\nAuthorization: Bearer {token}\\r\\nContent-Length: " .. #body .. "\\r\\n\\r\\n" .. body
end
"""


def run(*command: object, **options: object) -> str:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, **options)
    if done.returncode:
        sys.exit(f"{command[0]} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def number(pattern: str, report: str) -> float:
    return float(re.search(pattern, report)[1])


def sdb_rate(clients: int, batch: int) -> float:
    events = ",".join([f'{{"type":"Deposited","data":{DATA}}}'] * batch)
    with serve(SDB, database=f"{clients}-{batch}.sdb") as server:
        with open("append.lua", "w") as script:
            script.write(WRK_SCRIPT.format(streams=STREAMS, batch=batch, host=server.address,
                                           events=f'"events":[{events}]', token=server.token))
        report = run("wrk", "-t1", "-c", clients, "-d", SECONDS, "-s", "append.lua",
                     f"http://{server.address}")
        stored = server.sql("SELECT events_head()")[0][0]
    assert "Non-2xx" not in report and stored >= batch * number(r"(\d+) requests", report), report
    return batch * number(r"Requests/sec: *([\d.]+)", report)


@contextlib.contextmanager
def postgres(programs: str) -> Iterator[Callable[..., str]]:
    """Starts a server, and yields a function that runs a client program against it."""
    user = "nobody" if os.geteuid() == 0 else None  # it refuses to run as root
    password = os.urandom(16).hex()
    os.mkdir("pg", 0o700)
    with open("pg/password", "w") as file:
        file.write(password)
    if user:
        os.chmod(".", 0o711)
        for path in "pg", "pg/password":
            shutil.chown(path, user)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    run(f"{programs}/initdb", "pg/data", "--no-sync", "--no-locale", "-EUTF8", "-Ubench", "-Amd5",
        "--pwfile=pg/password", user=user)
    control = f"{programs}/pg_ctl", "-Dpg/data", "-lpg/log"
    run(*control, "start", "-o", f"-h 127.0.0.1 -p {port} -k '' -c fsync=on "
        "-c synchronous_commit=on -c shared_buffers=256MB", user=user)
    environment = {"PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": "bench",
                   "PGDATABASE": "postgres", "PGPASSWORD": password}
    try:
        yield lambda name, *words: run(f"{programs}/{name}", *words, env=environment)
    finally:
        run(*control, "stop", "-mimmediate", user=user)


def postgres_rate(client: Callable[..., str], clients: int, batch: int) -> float:
    client("psql", "-Xc", TABLE)
    script = PGBENCH_SCRIPT.format(share=STREAMS // clients, batch=batch, data=DATA,
                                   values=",".join(f"({i + 1})" for i in range(batch)))
    with open("append.sql", "w") as file:
        file.write(script)
    report = client("pgbench", "-n", "-Mprepared", "-Dn=0", "-c", clients, "-T", SECONDS,
                    "-fappend.sql")
    stored = int(client("psql", "-XAtc", "SELECT count(*) FROM events"))
    assert stored == batch * number(r"processed: (\d+)", report), report
    return batch * number(r"tps = ([\d.]+)", report)


def main() -> None:
    initdb = shutil.which("initdb") or max(glob.glob("/usr/lib/postgresql/*/bin/initdb") or [""])
    if not initdb or not shutil.which("wrk"):
        sys.exit("this benchmark needs PostgreSQL and wrk: ./bootstrap deps bench")
    with postgres(os.path.dirname(os.path.realpath(initdb))) as client:
        version = client("psql", "-XAtc", "SHOW server_version").split()[0]
        print(f"| clients | events per append | sdb events/s | PostgreSQL {version} | ratio |")
        print("|---|---|---|---|---|")
        for case in CASES:
            ours, theirs = sdb_rate(*case), postgres_rate(client, *case)
            print(f"| {case[0]} | {case[1]} | {ours:,.0f} | {theirs:,.0f} | {ours / theirs:.2f} |",
                  flush=True)


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    main()
