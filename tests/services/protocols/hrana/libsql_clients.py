# SPDX-License-Identifier: Apache-2.0
"""libsql_clients.py SDB alone|cluster MODULES: drizzle-kit and an application, on http: and ws:."""
import contextlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

from cluster_harness import Cluster
from sdb_server import serve


@contextlib.contextmanager
def servers(sdb, topology):
    """Yields the addresses, with the leader's last, and a token."""
    patience = ("--set", "libsql.transaction_timeout=1m")
    if topology == "alone":
        with serve(sdb, *patience) as server:
            yield [server.address], server.create_token("write")["token"]
    else:
        with Cluster(sdb, (*patience, "--set", "cluster.election_timeout=3s")) as cluster:
            yield [node.http for node in reversed(cluster.roles())], cluster.token


def node(version, *arguments):
    output = subprocess.run(["node", *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            env={**os.environ, "SCHEMA_VERSION": str(version)}, text=True,
                            timeout=300)
    print(output.stdout)
    output.check_returncode()
    return output.stdout


def kit(version, command):
    return node(version, "node_modules/drizzle-kit/bin.cjs", command)


def main(sdb, topology, modules):
    for scheme in ("http", "ws"):
        os.mkdir(scheme)
        os.chdir(scheme)
        os.symlink(modules, "node_modules")
        for name in ("drizzle_app.js", "drizzle_schema.js"):
            shutil.copyfile(Path(__file__).with_name(name), name)
        with servers(sdb, topology) as (addresses, token):
            urls = [f"{scheme}://{address}" for address in addresses]
            Path("drizzle.config.json").write_text(json.dumps({
                "dialect": "turso", "schema": "./drizzle_schema.js", "out": "./migrations",
                "dbCredentials": {"url": urls[0], "authToken": token}}))
            kit(1, "generate")
            kit(1, "migrate")
            node(1, "drizzle_app.js", "use", token, *urls)
            kit(2, "generate")
            kit(2, "migrate")
            assert "Changes applied" in kit(3, "push")
            assert "No changes detected" in kit(3, "push")
            node(3, "drizzle_app.js", "checkUpgraded", token, *urls)
        os.chdir("..")


main(*sys.argv[1:])
