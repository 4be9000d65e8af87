# SPDX-License-Identifier: Apache-2.0
"""Usage: objects_server.py SDB SCENARIO. See objects_server.sh."""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import FAST_TIMERS, Cluster, wait_for

SDB = sys.argv[1]
IS_FULL = os.environ.get("SDB_TEST_FULL") == "1"
BOX = "/v1/objects/box"
DATA = os.urandom(1000003)


def as_options(**settings):
    return [f"--set=objects.{name}={value}" for name, value in settings.items()]


@contextlib.contextmanager
def server(name="main", **settings):
    node = Cluster(SDB, name=name).new_node()
    node.command = [SDB, "serve", f"{name}.sdb", "--listen", node.http, *as_options(**settings)]
    assert node.start(), node.log()
    try:
        with open(f"{name}.sdb.token") as file:
            os.environ["SDB_TOKEN"] = node.cluster.token = file.read().strip()
        yield node
    finally:
        assert node.stop(signal.SIGTERM) == 0, node.log()


def command(*words, data=b"", status=0):
    done = subprocess.run([SDB, "objects", *words], input=data, capture_output=True)
    assert done.returncode == status, (words, done.stderr)
    return done.stdout


def maintain(place, status=0):
    return json.loads(command("maintain", place, "--json", status=status))


def check_routes(node):
    assert node.request("PUT", f"{BOX}/a", b"").status == 404
    assert node.request("PUT", BOX, {"lifecycle": [{"days": 1}]}).status == 400
    assert node.call("GET", "/v1/objects")["buckets"] == []
    node.call("PUT", BOX, {"versioning": True})
    first = node.call("PUT", f"{BOX}/a", b"abc", {"Content-Type": "text/html"})
    assert first["etag"] == "900150983cd24fb0d6963f7d28e17f72"
    for body in b"", DATA:
        assert node.request("PUT", f"{BOX}/a", body, {"If-None-Match": "*"}).status == 412
    node.call("PUT", f"{BOX}/a", DATA, {"If-Match": f'"{first["etag"]}"'})
    assert node.request("POST", f"{BOX}/a", b"meant as a PUT").status == 400
    old = node.request("GET", f"{BOX}/a?version={first['version']}")
    assert (old.body, old.headers["Content-Security-Policy"]) == (b"abc", "sandbox")
    assert node.call("GET", f"{BOX}/a?offset=786000&length=1000") == DATA[786000:787000]
    assert node.request("HEAD", f"{BOX}/a").headers["Content-Length"] == str(len(DATA))
    for rest in "a%00b", "a?offset=2000000", "k" * 1025, "":
        assert node.request("GET", f"{BOX}/{rest}").status == 400, rest
    page = node.call("GET", f"{BOX}?list=versions&limit=1")
    assert page["truncated"] and [each["size"] for each in page["objects"]] == [len(DATA)]
    assert node.request("DELETE", BOX).status == 409
    token = node.call("POST", "/v1/tokens", {"name": "r", "role": "read"})["token"]
    reader = {"Authorization": f"Bearer {token}"}
    assert node.request("DELETE", f"{BOX}/a", None, reader).status == 403
    assert node.request("POST", "/v1/sql", {"sql": "SELECT object_delete('box', 'a')"},
                        reader).status == 403
    assert node.call("GET", f"{BOX}/a", None, reader) == DATA


def check_command(place, data):
    key = "dir/é ?&%.txt"
    command("create", place, "files")
    command("put", place, "files", key, "-", "text/plain", data=data)
    command("put", place, "files", key, "missing.txt", status=1)
    assert command("get", place, "files", key) == data
    assert json.loads(command("list", place, "files", "", "/", "--json"))["key"] == "dir/"
    assert f"files\t1\t{len(data)}\t".encode() in command("buckets", place)
    command("delete", place, "files", key)
    command("get", place, "files", key, status=1)
    command("drop", place, "files")


def check_renamed_drives(place):
    """The old and the new name of a drive lead to the same folder while its shards move."""
    command("drives", place, "a", "b", "c")
    command("create", place, "box", '{"storage":"replicated"}')
    command("put", place, "box", "key", "-", data=DATA)
    os.rename("a", "renamed")
    os.symlink("renamed", "a")
    command("drives", place, "renamed", "b", "c")
    assert maintain(place)["moved_shards"] == 1
    shutil.rmtree("b")
    shutil.rmtree("c")
    assert command("get", place, "box", "key") == DATA


def check_copy_keeps_shards(original):
    shutil.copy(original, "copy.sdb")
    with server("copy", grace="0s", drives="x,y,z") as node:
        assert maintain(node.url, status=1)["moved_shards"] == 0
        node.call("PUT", f"{BOX}/key", DATA[::-1])
        assert maintain(node.url, status=1)["collected_blobs"] == 1  # in the database class
        assert "sdb objects claim" in node.log()
        assert command("get", original, "box", "key") == DATA
        command("claim", node.url)
        assert not os.listdir("renamed")
    os.rename("copy.sdb", "moved.sdb")
    command("maintain", "moved.sdb", status=1)
    command("claim", "moved.sdb")
    assert command("get", "moved.sdb", "box", "key") == DATA[::-1]


def check_cluster_refuses_folders(place):
    done = subprocess.run([SDB, "serve", place, "--no-auth", "--listen", "127.0.0.1:0", "--cluster",
                           "127.0.0.1:0", "--bootstrap"], capture_output=True, timeout=60)
    assert done.returncode and b"the stored list has" in done.stderr, done


def alone():
    check_command("local.sdb", DATA)
    check_renamed_drives("local.sdb")
    check_copy_keeps_shards("local.sdb")
    check_cluster_refuses_folders("local.sdb")
    with server(lifecycle_interval="20ms") as node:
        check_routes(node)
        node.send("GET", f"{BOX}/a").close()
        check_command(node.url, DATA * 9)
        node.call("PUT", BOX, {"lifecycle": [{"noncurrent_expire_after_ms": 1}]})
        wait_for(lambda: b"objects_expired_total 1\n" in node.call("GET", "/metrics"), "expiry")


def folders():
    drives = [f"d{number}" for number in range(9)]
    sizes = range(0, len(DATA), 9973 if IS_FULL else 299993)
    objects = {f"{BOX}/{size}": DATA[:size] for size in sizes}
    with server(drives=",".join(drives), storage="erasure") as node:
        command("create", node.url, "box")
        for path, data in objects.items():
            node.call("PUT", path, data)
        sharded = len(os.listdir("d0"))
        assert sharded == sum(len(data) > 65536 for data in objects.values())
        node.stop()
        assert node.start()
        for turn in range(3):
            for drive in drives[turn::3]:
                shutil.rmtree(drive)
            assert all(node.call("GET", path) == data for path, data in objects.items())
            assert maintain(node.url)["repaired_shards"] == 3 * sharded * (turn + 1)
        for drive in drives[:4]:
            shutil.rmtree(drive)
        assert node.request("GET", path).status == 500
    assert maintain("main.sdb", status=1)["lost_blobs"] == sharded


def nodes():
    with contextlib.ExitStack() as stack:
        drives = [stack.enter_context(server(name, shard_folder=name)) for name in "abc"]
        with open("tokens", "w") as file:
            file.writelines(f"{drive.url} {drive.cluster.token}\n" for drive in drives)
        node = stack.enter_context(server(drives=",".join(drive.url for drive in drives),
                                          storage="replicated", drive_token_file="tokens",
                                          grace="0s"))
        assert drives[0].request("GET", "/v1/object-shards/..%2Ftokens?size=1").status == 400
        node.call("PUT", BOX)
        node.call("PUT", f"{BOX}/old", DATA)
        drives[0].stop()
        node.call("PUT", f"{BOX}/new", DATA)
        node.call("DELETE", f"{BOX}/old")
        assert maintain(node.url, status=1)["degraded_blobs"] == 1
        assert drives[0].start()
        assert maintain(node.url)["repaired_shards"] == 1
        assert [len(os.listdir(name)) for name in "abc"] == [1, 1, 1]
        shutil.rmtree("b")
        shutil.rmtree("c")
        assert node.call("GET", f"{BOX}/new") == DATA


def cluster():
    with Cluster(SDB, (*FAST_TIMERS, "--set", "cluster.election_timeout=1s")) as group:
        for node in group.nodes:
            node.stop(signal.SIGTERM)
            node.command += ["--set=workers=1", *as_options(
                drives=",".join(each.url for each in group.nodes), shard_folder=node.name,
                drive_token_file="node1.sdb.token")]
        assert all(node.start() for node in group.nodes)
        leader, node, _ = group.roles()
        check_routes(node)
        node.call("PUT", f"{BOX}/b?storage=replicated", DATA)
        leader.stop()
        node = group.roles()[1]
        node.call("PUT", f"{BOX}/c?storage=replicated", DATA)
        assert all(node.call("GET", f"{BOX}/{key}") == DATA for key in "abc")
        os.environ["SDB_TOKEN"] = group.token
        assert maintain(node.url, status=1)["degraded_blobs"] == 2
        assert node.call("GET", "/v1/object-maintenance")["last_error"] == ""  # still the owner


def gigabyte():
    with server(grace="0s") as node:
        node.call("PUT", BOX)
        with subprocess.Popen([SDB, "objects", "put", node.url, "box", "big", "-"],
                              stdin=subprocess.PIPE) as put:
            put.stdin.writelines([DATA] * 1000)
        assert put.returncode == 0
        reply = node.send("GET", f"{BOX}/big").getresponse()
        node.call("PUT", f"{BOX}/big", b"small")
        assert maintain(node.url)["collected_blobs"] == 0
        assert all(reply.read(len(DATA)) == DATA for _ in range(1000)) and not reply.read()
        assert maintain(node.url)["collected_blobs"] == 120
        with open(f"/proc/{node.process.pid}/status") as file:
            peak_kib = int(re.search(r"VmHWM:\s*(\d+)", file.read())[1])
        print(f"peak memory: {peak_kib} KiB")
        with open(f"/proc/{node.process.pid}/maps") as file:
            assert peak_kib < 300000 or "libasan" in file.read()


globals()[sys.argv[2]]()
