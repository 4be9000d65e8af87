# SPDX-License-Identifier: Apache-2.0
# namespaces.py FILE: three writers, two of them in their own network, pid and user namespaces.
import glob
import os
import sqlite3
import subprocess
import sys

WRITER = """
import sqlite3, sys
c = sqlite3.connect(sys.argv[1], isolation_level=None, timeout=60)
c.execute('PRAGMA synchronous = OFF')
for line in sys.stdin:
    for i in range(20):
        c.execute('INSERT INTO t SELECT max(a) + 1 FROM t')
    print(flush=True)
c.close()
"""


def write_in_containers():
    for writer in writers:
        writer.stdin.write(b"\n")
    for writer in writers:
        writer.stdout.readline()


path = sys.argv[1]
c = sqlite3.connect(path, isolation_level=None, timeout=60)
c.execute("CREATE TABLE t(a INTEGER PRIMARY KEY)")
c.executemany("INSERT INTO t VALUES (?)", [(i,) for i in range(10)])
had_socket = os.path.exists(path + "-sdbsock")
writers = [subprocess.Popen(["unshare", "-Urnpf", sys.executable, "-c", WRITER, path], bufsize=0,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE) for _ in range(2)]
write_in_containers()
has_socket = os.path.exists(path + "-sdbsock")
c.close()
write_in_containers()  # one of them is the owner now
c = sqlite3.connect(path, timeout=60)
rows = c.execute("SELECT count(*) FROM t").fetchone()[0]
for writer in writers:
    writer.communicate()
c.close()
print(f"{rows} rows; socket: {had_socket}, {has_socket}; left:", *glob.glob(path + "*"))
