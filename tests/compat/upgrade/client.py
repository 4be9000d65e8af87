# SPDX-License-Identifier: Apache-2.0
"""Imports a file with SDB_PREVIOUS into a server of the program that is the first argument."""
import os
import pathlib
import subprocess
import sys

from sdb_server import serve

pathlib.Path("rows.csv").write_text("id,name\n1,one\n2,two\n")
with serve(sys.argv[1]) as server:
    subprocess.run([os.environ["SDB_PREVIOUS"], "import", "--token-file", "test.sdb.token",
                    "--table", "t", f"http://{server.address}", "rows.csv"], check=True)
    assert server.sql("SELECT id, name FROM t ORDER BY id") == [[1, "one"], [2, "two"]]
