# SPDX-License-Identifier: Apache-2.0
"""Usage: s3_real_clients.py SDB CLIENT[-tls]. A real client round-trips a folder and a large file.

SDB_TEST_S3_MIB is the size of the file. The server's peak memory is appended to ../memory.
"""
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys

from s3_client import Client
from sdb_server import serve

SDB, CLIENT = sys.argv[1], sys.argv[2].removesuffix("-tls")
USES_TLS = CLIENT != sys.argv[2]
CA_VARIABLES = {"rclone": "RCLONE_CA_CERT", "javascript": "NODE_EXTRA_CA_CERTS"}
MIB = 20 if USES_TLS else int(os.environ.get("SDB_TEST_S3_MIB", 1024))
FILES = {"empty": 0, "a b+c&d=%41.txt": 10, "deep/er/été 日本": 70000, "deep/<x>#?": 1500000,
         **{f"many/{i}": i for i in range(20)}}


def run(*command):
    return subprocess.check_output(command, text=True)


def awscli(s3):
    aws = "aws", "--endpoint-url", s3.endpoint, "s3"
    run(*aws, "mb", "s3://box")
    run(*aws, "sync", "--no-progress", "in", "s3://box")
    run(*aws, "sync", "--no-progress", "s3://box", "out")
    run(*aws, "rb", "--force", "s3://box")


def rclone(s3):
    command = ("rclone", "-q", "--retries=1", "--low-level-retries=1", "--s3-provider=Other",
               f"--s3-endpoint={s3.endpoint}", "--s3-env-auth")
    run(*command, "sync", "in", ":s3:box")
    run(*command, "sync", ":s3:box", "out")
    run(*command, "purge", ":s3:box")


def boto3(s3):
    from boto3 import resource
    from botocore.config import Config

    config = Config(signature_version="s3v4", retries={"max_attempts": 0})
    bucket = resource("s3", endpoint_url=s3.endpoint, config=config).create_bucket(Bucket="box")
    bucket.Versioning().enable()
    for name in *FILES, "large":
        bucket.upload_file(f"in/{name}", name, {"ChecksumAlgorithm": "CRC32"})
    for entry in bucket.objects.page_size(7):
        os.makedirs(os.path.dirname(f"out/{entry.key}"), exist_ok=True)
        bucket.download_file(entry.key, f"out/{entry.key}")
    url = bucket.meta.client.generate_presigned_url("get_object", dict(Bucket="box", Key="many/9"))
    assert len(s3.send("GET", url).body) == 9
    bucket.object_versions.page_size(7).delete()
    bucket.delete()


def javascript(s3):
    run("node", os.path.join(os.path.dirname(__file__), "sdk_client.js"), *FILES, "large")


def create_files():
    generator = random.Random(1)
    for name, size in FILES.items():
        pathlib.Path("in", name).parent.mkdir(parents=True, exist_ok=True)
        pathlib.Path("in", name).write_bytes(generator.randbytes(size))
    noise = generator.randbytes(2 << 20)
    with open("in/large", "wb") as file:
        for start in range(MIB):  # the blocks differ, so a misplaced one is noticed
            file.write(noise[start:start + (1 << 20)])


create_files()
os.mkdir("db")
options = ["--s3", "127.0.0.1:0"]
if USES_TLS:
    run(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test "
         "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem".split())
    options += ["--tls-cert", "cert.pem", "--tls-key", "key.pem"]
    os.environ["SSL_CERT_FILE"] = "cert.pem"
with serve(SDB, *options, database="db/test.sdb") as server:
    api = Client(f"{'https' if USES_TLS else 'http'}://{server.address}")
    client = Client(**json.loads(api.send(
        "GET", "/v1/s3/credentials", headers={"Authorization": f"Bearer {server.token}"}).body))
    client.export_environment()
    if USES_TLS:
        os.environ[CA_VARIABLES.get(CLIENT, "AWS_CA_BUNDLE")] = "cert.pem"
    globals()[CLIENT](client)
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    peak_mib = int(status.split("VmHWM:")[1].split()[0]) // 1024
    assert client("GET", "/").all("Name") == []
run("diff", "-r", "in", "out")
for folder in "in", "out", "db":
    shutil.rmtree(folder)
with open("../memory", "a") as report:
    print(f"# {CLIENT}: a file of {MIB} MiB; the server's peak RSS is {peak_mib} MiB", file=report)
assert MIB < 1024 or peak_mib < MIB / 2
