# SPDX-License-Identifier: Apache-2.0
"""Usage: s3_protocol.py SDB SCENARIO. See s3api.sh."""
import base64
import hashlib
import hmac
import http.server
import os
import pathlib
import random
import shutil
import socket
import subprocess
import sys
import threading
import zlib
from urllib.parse import unquote

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import FAST_TIMERS, Cluster, wait_for
from s3_client import Client, sha256
from sdb_server import serve

SDB = sys.argv[1]
OPTIONS = ("--s3", "127.0.0.1:0", "--set", "s3.min_part_size=4", "--set", "s3.max_put_size=16M")
LARGE = random.Random(1).randbytes(2500000)
PAST, FUTURE = "Sat, 01 Jan 2000 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"
DIGITS = b"123456789"
# The published check values of the CRCs are those of DIGITS.
CHECKS = {"crc32": "cbf43926", "crc32c": "e3069283", "crc64nvme": "ae8b14860a799888",
          "sha1": hashlib.sha1(DIGITS).hexdigest(), "sha256": sha256(DIGITS)}


def b64(hexadecimal):
    return base64.b64encode(bytes.fromhex(hexadecimal)).decode()


def xml(**elements):
    """A dictionary nests, and a list repeats its element."""
    return "".join(f"<{name}>{xml(**item) if isinstance(item, dict) else item}</{name}>"
                   for name, value in elements.items()
                   for item in (value if isinstance(value, list) else [value]))


def check_buckets(s3):
    s3("PUT", "/box", expect="BucketAlreadyOwnedByYou")
    s3("PUT", "/Bad_Name", expect="InvalidBucketName")
    s3("GET", "/none/a", expect="NoSuchBucket")
    s3("PUT", "/tmp", xml(CreateBucketConfiguration={"LocationConstraint": "eu-west-1"}))
    assert s3("GET", "/").all("Name") == ["box", "tmp"]
    token = s3("GET", "/", query={"max-buckets": 1}).one("ContinuationToken")
    assert s3("GET", "/", query={"continuation-token": token}).all("Name") == ["tmp"]
    assert b"LocationConstraint" in s3("GET", "/tmp", query="location").body
    s3("PUT", "/a", "kept", host="tmp.localhost:1")
    s3("DELETE", "/tmp", expect="BucketNotEmpty")
    for method, path, query in ("PUT", "/tmp/a", "retention"), ("DELETE", "/tmp", "website"):
        s3(method, path, query=query, expect="NotImplemented")
    s3("PUT", "/tmp/a", x_amz_server_side_encryption="AES256", expect="NotImplemented")
    s3("PUT", "/tmp/a", query={"partNumber": 1}, expect="InvalidArgument")
    for body in "", "<a", "<a/>", "<!DOCTYPE Delete><Delete/>", "<Delete>" * 50, \
            xml(Delete={"Object": [{"Key": "a"}] * 1001}):
        s3("POST", "/tmp", body, "delete", expect="MalformedXML")
    assert s3("GET", "/tmp/a", query="cache-buster").body == b"kept"
    keys = [{"Key": "a", "ETag": "0"}, {"Key": "a"}, {"Key": "&lt;none"}]
    reply = s3("POST", "/tmp", xml(Delete={"Object": keys}), "delete")
    assert (reply.all("Deleted/Key"), reply.one("Code")) == (["a", "<none"], "PreconditionFailed")
    s3("DELETE", "/tmp")
    s3("HEAD", "/tmp", expect=404)


def check_objects(s3):
    etag = s3("PUT", "/box/a", DIGITS, content_type="a/b", x_amz_meta_who="me", cache_control="x",
              x_amz_tagging="k=a+b", if_none_match="*").headers["ETag"]
    assert etag == f'"{hashlib.md5(DIGITS).hexdigest()}"'
    for span, body in ("1-2", b"23"), ("7-", b"89"), ("-2", b"89"), ("8-99", b"9"), ("-99", DIGITS):
        assert s3("GET", "/box/a", range=f"bytes={span}", expect=206).body == body
    date = s3("HEAD", "/box/a").headers["Last-Modified"]
    for status, headers in [
            (416, dict(range="bytes=9-")), (416, dict(range="bytes=-0")),
            (200, dict(range="bytes=3-1")), (200, dict(range="bytes=1-", if_range='"0"')),
            (412, dict(if_match='"0"')), (412, dict(if_unmodified_since=PAST)),
            (304, dict(if_none_match=f'"0", W/{etag}')), (304, dict(if_modified_since=date)),
            (200, dict(if_match=etag, if_unmodified_since=PAST)),
            (200, dict(if_none_match='"0"', if_modified_since=FUTURE))]:
        s3("GET", "/box/a", expect=status, **headers)
    s3("PUT", "/box/a", if_none_match="*", expect="PreconditionFailed")
    for method in "PUT", "DELETE":
        s3(method, "/box/a", if_unmodified_since=PAST, expect="NotImplemented")
    s3("PUT", "/box/a", "x", content_range="bytes 8-8/9", expect="NotImplemented")
    s3("DELETE", "/box/a", if_match='"0"', expect="PreconditionFailed")
    s3("PUT", "/box/c", x_amz_copy_source="box/a", x_amz_copy_source_if_none_match=etag, expect=412)
    s3("PUT", "/box/c", x_amz_copy_source="box/none", expect="NoSuchKey")
    assert s3("PUT", "/box/c", x_amz_copy_source="/box/a").one("ETag") == etag
    head = s3("HEAD", "/box/c", query={"response-cache-control": "y"}).headers
    assert (head["Content-Type"], head["x-amz-meta-who"], head.get_all("Cache-Control"),
            head["Content-Length"]) == ("a/b", "me", ["y"], "9")
    s3("GET", "/box/c", query={"response-expires": "\r\na: b"}, expect="InvalidArgument")
    s3("PUT", "/box/c", x_amz_copy_source="box/c", x_amz_metadata_directive="REPLACE")
    assert "x-amz-meta-who" not in s3("HEAD", "/box/c").headers
    assert s3("GET", "/box/c", query="tagging").one("Value") == "a b"
    for path in "/box", "/box/c":
        tag = {"Key": "é", "Value": "&amp;="}
        s3("PUT", path, xml(Tagging={"TagSet": {"Tag": [tag] * 2}}), "tagging", expect="InvalidTag")
        s3("PUT", path, xml(Tagging={"TagSet": {"Tag": tag}}), "tagging")
        assert s3("GET", path, query="tagging").one("Value") == "&="
        s3("DELETE", path, query="tagging")
    s3("GET", "/box", query="tagging", expect="NoSuchTagSet")
    s3("PUT", "/box/c", LARGE, if_match=etag)
    assert s3("GET", "/box/c", range="bytes=999999-2200000", expect=206).body == \
        LARGE[999999:2200001]
    assert s3("GET", "/box/c", query="attributes").one("ObjectSize") == str(len(LARGE))
    s3("PUT", "/box/" + "k" * 1025, expect="KeyTooLongError")
    s3("PUT", "/box/c", x_amz_meta_a="a" * 9000, expect="MetadataTooLarge")
    s3("PUT", "/box/c", content_length=1 << 30, expect="EntityTooLarge")
    s3.send("GET", "/box/%ff%00", expect="InvalidURI")


def check_query_headers(s3):
    moved = {"Content-Type": "image/jpeg", "Cache-Control": "no-cache", "x-amz-meta-a": "1"}
    digest = {"Content-MD5": b64(hashlib.md5(b"data").hexdigest())}
    url = s3.presign("PUT", "/box/typed", **moved, **digest)
    for headers in {}, moved, {"Content-Type": "text/html", "Cache-Control": "public"}:
        s3.send("PUT", url, b"data", {k: v for k, v in headers.items() if "amz" not in k})
        stored = s3("HEAD", "/box/typed").headers
        assert all(stored.get_all(name) == [value] for name, value in moved.items()), stored
    s3.send("PUT", url, b"other", expect="BadDigest")
    s3.send("PUT", url.replace("jpeg", "png"), b"data", expect="SignatureDoesNotMatch")
    s3.send("PUT", s3.presign("PUT", "/box/typed", **{"Cache-Control": "a\r\nb: c"}),
            expect="InvalidArgument")


def check_self_copies(s3):
    s3("PUT", "/box/self", "a")
    s3("PUT", "/box/self", x_amz_copy_source="box/self", content_type="text/html",
       expect="InvalidRequest")
    for change in (dict(x_amz_storage_class="STANDARD_IA"), {}, dict(x_amz_acl="private"),
                   dict(x_amz_checksum_algorithm="SHA256"),
                   dict(x_amz_tagging_directive="REPLACE")):  # the second resets the class
        s3("PUT", "/box/self", x_amz_copy_source="box/self", **change)


def check_payloads(s3):
    for name, value in CHECKS.items():
        header = f"x-amz-checksum-{name}"
        s3("PUT", "/box/bad", "other", expect="BadDigest", **{header: b64(value)})
        for is_signed in False, True:
            s3.put_chunked("/box/sum", DIGITS, is_signed, f"{header}:{b64(value)}")
        reply = s3("GET", "/box/sum", x_amz_checksum_mode="ENABLED")
        assert (reply.body, reply.headers[header], reply.headers["Content-Encoding"]) == \
            (DIGITS, b64(value), "gzip")
        s3.send("PUT", s3.presign("PUT", "/box/bad", **{header: b64(value)}), b"other",
                expect="BadDigest")
        for headers in {}, {header: b64(value)}:
            s3("PUT", "/box/sum", DIGITS, {header: b64(value)}, **headers)
    empty = {"x-amz-checksum-crc32": "AAAAAA=="}
    s3.send("PUT", s3.presign("PUT", "/box/bad", **empty), DIGITS, expect="BadDigest")
    s3.send("PUT", s3.presign("PUT", "/box/sum", **empty,
                              **{"x-amz-sdk-checksum-algorithm": "CRC32"}), DIGITS)
    s3("PUT", "/box/bad", "a", content_md5=b64("00" * 16), expect="BadDigest")
    s3("PUT", "/box/bad", "a", content_md5="short", expect="InvalidDigest")
    s3("PUT", "/box/bad", LARGE, x_amz_content_sha256="0" * 64, expect="XAmzContentSHA256Mismatch")
    trailer = f"x-amz-checksum-crc32:{b64(CHECKS['crc32'])}"
    for is_signed, old, new, code in [
            (True, DIGITS, DIGITS[::-1], "SignatureDoesNotMatch"),
            (True, b"==", b"A=", "SignatureDoesNotMatch"),
            (False, DIGITS, DIGITS[::-1], "BadDigest"), (False, DIGITS, DIGITS * 2, 400),
            (False, trailer.encode(), b"", "MalformedTrailerError")]:
        s3.put_chunked("/box/bad", DIGITS, is_signed, trailer, lambda b: b.replace(old, new), code)
    s3.put_chunked("/box/bad", DIGITS, True, damage=lambda b: b[:-86], expect="IncompleteBody")
    s3("GET", "/box/bad", expect="NoSuchKey")
    for arguments in [True], [False, "x-amz-checksum-crc32:" + b64(f"{zlib.crc32(LARGE):08x}")]:
        s3.put_chunked("/box/large", LARGE, *arguments)
        assert s3("GET", "/box/large").body == LARGE


def pages(s3, bucket, query, markers):
    """Yields the pages of a listing. `markers` maps parameters to elements of the reply."""
    while True:
        reply = s3("GET", bucket, query=query)
        yield reply
        if reply.one("IsTruncated") == "false":
            return
        query = {**query, **{name: reply.one(element) for name, element in markers.items()}}


def check_listings(s3):
    keys = ["../x", "a b+%20&<", "d/", "d//2", "d/1", "e/1", "é\n"]
    s3("PUT", "/list")
    for key in keys:
        s3("PUT", f"/list/{key}")
    for query, markers in [({}, {"marker": "NextMarker"}),
                           ({"list-type": 2}, {"continuation-token": "NextContinuationToken"})]:
        for delimiter, expected in ("", keys), ("/", ["../", keys[1], "d/", "e/", keys[-1]]):
            listing = pages(s3, "/list", {**query, "max-keys": 1, "delimiter": delimiter}, markers)
            assert sum((p.all("Key") + p.all("CommonPrefixes/Prefix") for p in listing), []) == \
                expected
    query = {"list-type": 2, "encoding-type": "url", "start-after": keys[0]}
    assert [unquote(key) for key in s3("GET", "/list", query=query).all("Key")] == keys[1:]
    s3("GET", "/list", query={"max-keys": -1}, expect="InvalidArgument")


def check_versions(s3):
    s3("PUT", "/ver")
    s3("PUT", "/ver/k", "0")
    s3("PUT", "/ver", xml(VersioningConfiguration={"Status": "Enabled"}), "versioning")
    assert s3("GET", "/ver", query="versioning").one("Status") == "Enabled"
    new = s3("PUT", "/ver/k", "1").headers["x-amz-version-id"]
    marker = s3("DELETE", "/ver/k").headers["x-amz-version-id"]
    assert s3("GET", "/ver/k", expect="NoSuchKey").headers["x-amz-delete-marker"] == "true"
    s3("GET", "/ver/k", query={"versionId": marker}, expect="MethodNotAllowed")
    listing = pages(s3, "/ver", {"versions": "", "max-keys": 1},
                    {"key-marker": "NextKeyMarker", "version-id-marker": "NextVersionIdMarker"})
    assert [page.one("VersionId") for page in listing] == [marker, new, "null"]
    s3("DELETE", "/ver/k", query={"versionId": marker})
    s3("GET", "/ver/k", query={"versionId": marker}, expect="NoSuchVersion")
    assert s3("GET", "/ver/k").body == b"1"
    s3("PUT", "/ver/k", x_amz_copy_source="ver/k?versionId=null")
    assert s3("GET", "/ver/k").body == b"0"


def check_multipart(s3):
    def complete(numbers, **options):
        parts = [{"PartNumber": n, "ETag": etags.get(n, "0")} for n in numbers]
        return s3("POST", "/box/m", xml(CompleteMultipartUpload={"Part": parts}), upload, **options)

    s3("PUT", "/box/digits", DIGITS)
    composite = b64(sha256(bytes.fromhex(sha256(DIGITS[:4]) + sha256(DIGITS[4:])))) + "-2"
    for name in "crc32", "crc32c", "crc64nvme", "sha256":
        header = f"x-amz-checksum-{name}"
        kind, value = ("FULL_OBJECT", b64(CHECKS[name])) if "crc" in name else \
            ("COMPOSITE", composite)
        upload = {"uploadId": s3("POST", "/box/m", query="uploads", x_amz_checksum_algorithm=name,
                                 x_amz_checksum_type=kind, content_type="m/p").one("UploadId")}
        etags = {n: s3("PUT", "/box/m", data, {**upload, "partNumber": n}).headers["ETag"]
                 for n, data in [(1, DIGITS[:4]), (2, b"x")]}
        etags[7] = s3("PUT", "/box/m", b"", {**upload, "partNumber": 7},
                      x_amz_copy_source="box/digits",
                      x_amz_copy_source_range="bytes=4-8").one("ETag")
        listing = pages(s3, "/box/m", {**upload, "max-parts": 2},
                        {"part-number-marker": "NextPartNumberMarker"})
        assert [page.all("Size") for page in listing] == [["4", "1"], ["5"]]
        complete([7, 1], expect="InvalidPartOrder")
        complete([1, 3], expect="InvalidPart")
        complete([2, 7], expect="EntityTooSmall")
        complete([1, 2], expect="BadDigest", **{header: value})
        first = complete([1, 7], **{header: value})
        assert first.one("ETag").endswith('-2"')
        assert complete([1, 7], if_none_match="*", **{header: value}).body == first.body
        complete([1, 2], expect="NoSuchUpload")
        reply = s3("GET", "/box/m", x_amz_checksum_mode="ENABLED")
        assert (reply.body, reply.headers[header], reply.headers["Content-Type"]) == \
            (DIGITS, value, "m/p")
    assert s3("GET", "/box/m", query={"partNumber": 2}, expect=206).body == DIGITS[4:]
    reply = s3("GET", "/box/m", query="attributes", x_amz_max_parts=1)
    assert (reply.all("Part/Size"), reply.one("IsTruncated")) == (["4"], "true")
    s3("GET", "/box/m", x_amz_expected_bucket_owner="other", expect="AccessDenied")
    s3("POST", "/box/m", query="uploads")
    upload = {"uploadId": s3("GET", "/box", query="uploads").one("UploadId")}
    s3("DELETE", "/box/m", query=upload)
    complete([1, 7], expect="NoSuchUpload")


def secret_of(token):
    with open("test.sdb.s3key", "rb") as file:
        master_key = hmac.digest(file.read().strip(), b"sdb s3 master key", "sha256")
    return hmac.digest(master_key, sha256(token.encode()).encode(), "sha256").hex()


def check_master_key(s3, server):
    assert os.stat("test.sdb.s3key").st_mode & 0o777 == 0o600
    Client(s3.endpoint, "r", s3.key, sha256(server.token.encode()))(
        "GET", "/", expect="SignatureDoesNotMatch")
    for options, message in [(("--replica-of", f"http://{server.address}", "--token-file",
                               "test.sdb.token"), b"copy the primary's"),
                             (("--set", "s3.key_file=/dev/null"), b"at least 16")]:
        done = subprocess.run([SDB, "serve", f"{len(options)}.sdb", "--listen", "127.0.0.1:0",
                               *OPTIONS, *options], capture_output=True, timeout=120)
        assert done.returncode and message in done.stderr, done


def check_access(s3, server):
    def client(key=s3.key, secret=s3.secret, age=0):
        return Client(s3.endpoint, "any-region", key, secret, age)

    token = server.create_token("read")["token"]
    reader, anonymous = client(token[4:20], secret_of(token)), client(None)
    s3("PUT", "/acl")
    s3("PUT", "/acl/private", "secret")
    s3.send("PUT", s3.presign("PUT", "/acl/public", **{"x-amz-acl": "public-read"}), b"open")
    assert anonymous("GET", "/acl/public").body == b"open"
    assert reader("GET", "/acl/public", query="acl").all("Permission") == ["FULL_CONTROL", "READ"]
    for path in "/", "/acl", "/acl/private", "/acl/none", "/none/a":
        for query in None, "acl", "tagging", "cors", "lifecycle", "uploads", "versions", "delete":
            for method in "GET", "PUT", "POST", "DELETE":
                for who in [anonymous] + [reader] * (method != "GET"):
                    is_form = (who, method, path, query) == (anonymous, "POST", "/acl", None)
                    who(method, path, query=query, expect=400 if is_form else (403, 405, 501))
    server.request("DELETE", f"/v1/tokens/{reader.key}")
    reader("GET", "/", expect="InvalidAccessKeyId")
    client(secret="wrong")("GET", "/", expect="SignatureDoesNotMatch")
    s3.send("GET", f"/acl/private?AWSAccessKeyId={s3.key}&Signature=x&Expires=9999999999",
            expect="SignatureDoesNotMatch")
    message = s3.send("GET", "/acl/private", headers={"Authorization": f"AWS {s3.key}:x"},
                      expect="InvalidRequest").one("Message")
    assert "signature_version='s3v4'" in message and "aws configure" in message
    client(age=3600)("GET", "/", expect="RequestTimeTooSkewed")
    url = client(age=3600).presign("GET", "/acl/private", 7200)
    assert s3.send("GET", url).body == b"secret"
    s3.send("DELETE", url, expect="SignatureDoesNotMatch")
    s3.send("GET", url.replace("=7200", "=7201"), expect="SignatureDoesNotMatch")
    s3.send("GET", client(age=3600).presign("GET", "/acl/private", 60), expect="AccessDenied")
    s3.send("PUT", s3.presign("PUT", "/acl/x"), headers={"x-amz-copy-source": "acl/private"},
            expect="AccessDenied")
    s3("PUT", "/acl", query="acl", x_amz_acl="public-read")
    assert anonymous("GET", "/acl").all("Key") == ["private", "public"]
    anonymous("GET", "/acl/none", expect="NoSuchKey")
    anonymous("PUT", "/acl/new", expect="AccessDenied")
    s3("PUT", "/acl", query="acl", x_amz_acl="public-read-write")
    anonymous("PUT", "/acl/new")
    anonymous("GET", "/acl/private", expect="AccessDenied")
    anonymous("PUT", "/acl/new", x_amz_copy_source="acl/private", expect="AccessDenied")
    with socket.create_connection(tuple(s3.host.split(":"))) as late, late.makefile("rb") as reply:
        late.sendall(f"PUT /acl/private HTTP/1.1\r\nHost: {s3.host}\r\nContent-Length: 1\r\n"
                     "Expect: 100-continue\r\n\r\n".encode())
        assert b" 100 " in reply.readline() + reply.readline()
        s3("PUT", "/acl", query="acl", x_amz_acl="private")
        late.sendall(b"x")
        assert b" 403 " in reply.readline()
    assert s3("GET", "/acl/private").body == b"secret"


def check_cors(s3):
    def preflight(expect, origin="https://a.test", method="PUT", headers="X-Amz-Date, x-amz-acl"):
        return s3.send("OPTIONS", "/box/a", expect=expect, headers={
            "Origin": origin, "Access-Control-Request-Method": method,
            "Access-Control-Request-Headers": headers}).headers

    s3("PUT", "/box", query="cors", body=xml(CORSConfiguration={"CORSRule": {
        "AllowedOrigin": "https://*.test", "AllowedMethod": ["GET", "PUT"],
        "AllowedHeader": "x-amz-*", "ExposeHeader": "ETag", "MaxAgeSeconds": 60}}))
    assert s3("GET", "/box", query="cors").all("AllowedMethod") == ["GET", "PUT"]
    assert preflight(200)["Access-Control-Max-Age"] == "60"
    for change in {"origin": "https://a.test.other"}, {"method": "DELETE"}, {"headers": "other"}:
        assert "Access-Control-Allow-Origin" not in preflight(403, **change)
    headers = s3("PUT", "/box/web", origin="https://a.test").headers
    assert headers.get_all("Access-Control-Allow-Origin") == ["https://a.test"]
    s3("DELETE", "/box", query="cors")
    preflight(403)


def check_lifecycle(s3):
    def put(*rules, expect=None):
        rules = [{"Status": "Enabled", **rule} for rule in rules]
        s3("PUT", "/life", xml(LifecycleConfiguration={"Rule": rules}), "lifecycle", expect)

    s3("PUT", "/life")
    for key, body, tags in [("cold", "", ""), ("t/gone", "12", "k=a+b"), ("t/small", "1", "k=a+b"),
                            ("t/untagged", "12", ""), ("u", "12", "k=a+b")]:
        s3("PUT", f"/life/{key}", body, x_amz_tagging=tags)
    expired = {"Expiration": {"Date": "2001-01-01T00:00:00Z"}}
    put({"Filter": {"Prefx": "t/"}, **expired}, expect="MalformedXML")
    put({"Filter": {"Prefix": {"Value": "t/"}}, **expired}, expect="MalformedXML")
    put({"Expiration": {"Days": 0}}, expect="InvalidArgument")
    put({}, expect="InvalidRequest")
    put({"Filter": {"And": {"Prefix": "t/", "ObjectSizeGreaterThan": 1,
                            "Tag": {"Key": "k", "Value": "a b"}}}, **expired},
        {"Prefix": "cold", "Transition": {"Days": 0, "StorageClass": "GLACIER"}},
        {"Status": "Disabled", **expired},
        {"ID": "later", "Filter": "", "Expiration": {"Days": 1},
         "NoncurrentVersionExpiration": {"NoncurrentDays": 2, "NewerNoncurrentVersions": 3},
         "NoncurrentVersionTransition": {"NoncurrentDays": 1, "StorageClass": "STANDARD_IA"},
         "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 7}})
    assert s3("GET", "/life", query="lifecycle").one("ID") == "later"
    wait_for(lambda: s3("GET", "/life").all("StorageClass") == ["GLACIER"] + ["STANDARD"] * 3,
             "the expiry and the transition")
    s3("GET", "/life/t/gone", expect="NoSuchKey")
    s3("DELETE", "/life", query="lifecycle")
    s3("GET", "/life", query="lifecycle", expect="NoSuchLifecycleConfiguration")


def start_upload(s3):
    """Returns a connection whose upload lacks its last byte."""
    connection = socket.create_connection(tuple(s3.host.split(":")))
    connection.sendall(f"PUT {s3.presign('PUT', '/box/cut')} HTTP/1.1\r\nHost: {s3.host}\r\n"
                       f"Content-Length: {len(LARGE) + 1}\r\n\r\n".encode() + LARGE)
    return connection


def connect(call):
    s3 = Client(**call("GET", "/v1/s3/credentials"))
    s3("PUT", "/box", expect=(200, 409))
    return s3


def alone():
    with serve(SDB, *OPTIONS, "--set", "objects.lifecycle_interval=50ms", "--durability",
               "everysec") as server:
        s3 = connect(server.request)
        check_master_key(s3, server)
        key = s3.key, s3.secret
        start_upload(s3).close()
        for check in (check_buckets, check_objects, check_payloads, check_listings, check_versions,
                      check_multipart, check_cors, check_lifecycle, check_query_headers,
                      check_self_copies):
            check(s3)
        check_access(s3, server)
        server.process.kill()
    with serve(SDB, *OPTIONS, "--no-auth", "--set", "shutdown_timeout=10ms") as server:
        s3 = connect(server.request)
        unfinished = start_upload(s3)
        assert s3.send("GET", "/box/large").body == LARGE
        s3("GET", "/box/cut", expect="NoSuchKey")
        s3("GET", "/", host="rebound.test", expect="AccessDenied")
        s3("PUT", "/box/a", origin="https://a.test", expect="AccessDenied")
    unfinished.close()
    with serve(SDB, *OPTIONS, "--set", "max_request_rate=3") as server:
        # The key survives restarts, and is limited although this server never sees its token.
        s3 = Client(f"http://{server.facts['s3']}", "r", *key)
        assert any(s3("HEAD", "/box", expect=(200, 503)).status == 503 for _ in range(1000))


def power():
    """One drive is missing, and a node loses the start of a shard, as in a power failure."""
    node = Cluster(SDB, name="drive").new_node()
    drive = dict(database=":memory:", listen=node.http)
    options = "--no-auth", "--set=objects.shard_folder=c"
    with serve(SDB, *OPTIONS, "--set=objects.storage=replicated",
               f"--set=objects.drives=a,b,{node.url}") as server:
        s3 = connect(server.request)
        os.rmdir("a")
        with serve(SDB, *options, **drive):
            upload = start_upload(s3)
            wait_for(lambda: any(each.stat().st_size > 3 * 768 * 1024 for each in os.scandir("c")),
                     "the whole blocks")
        os.truncate(f"c/{os.listdir('c')[0]}", 0)
        with serve(SDB, *options, **drive), upload:
            upload.sendall(b"x")
            assert b" 500 " in upload.makefile("rb").readline()
        s3("GET", "/box/cut", expect="NoSuchKey")


def archive():
    with serve(SDB, *OPTIONS) as server:
        connect(server.request).export_environment()
        with serve(SDB, "--archive", "s3://box/app", database="app.sdb") as writer:
            writer.sql("CREATE TABLE t AS SELECT 42")
            writer.request("POST", "/v1/archive/flush")
        subprocess.run([SDB, "restore", "s3://box/app", "copy.sdb"], check=True)
    assert b"42" in subprocess.check_output([SDB, "copy.sdb", "SELECT * FROM t"])


def drives():
    folders = [os.path.abspath(f"drive{i}") for i in range(9)]
    options = (*OPTIONS, "--set", f"objects.drives={','.join(folders)}", "--set",
               "s3.cold_storage=erasure")
    with serve(SDB, *options) as server:
        s3 = connect(server.request)
        s3("PUT", "/box/plain", LARGE)
        s3("PUT", "/box/put", LARGE, x_amz_storage_class="ERASURE")
        s3("PUT", "/box/copy", x_amz_copy_source="box/plain", x_amz_storage_class="GLACIER")
        for lost, status in (folders[:3], 200), (folders[3:], 500):
            for folder in lost:
                shutil.rmtree(folder)
            for key in "put", "copy":
                assert s3("GET", f"/box/{key}", expect=status).body == LARGE or status == 500
        assert s3("GET", "/box/plain").body == LARGE


def copies():
    """A mock drive overwrites the source while a copy to another class is being written."""
    class Drive(http.server.BaseHTTPRequestHandler):
        def do_PUT(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.command == "PUT":
                s3("PUT", "/box/source", "newer")
            self.send_response(200)
            self.send_header("Content-Length", 8)
            self.end_headers()
            self.wfile.write(b"a run id")

        do_POST = do_PUT

    drive, data = http.server.HTTPServer(("127.0.0.1", 0), Drive), LARGE[:70000]
    threading.Thread(target=drive.serve_forever, daemon=True).start()
    with serve(SDB, *OPTIONS, "--set=workers=2",
               f"--set=objects.drives=a,b,http://127.0.0.1:{drive.server_port}") as server:
        s3 = connect(server.request)
        for key, status, expected in ("copy", 200, data), ("source", 503, b"newer"):
            s3("PUT", "/box/source", data)
            s3("PUT", f"/box/{key}", x_amz_copy_source="box/source", expect=status,
               x_amz_storage_class="REPLICATED")
            assert s3("GET", f"/box/{key}").body == expected
        s3("PUT", "/box/copy", x_amz_copy_source="box/copy", x_amz_storage_class="DATABASE")
        shutil.rmtree("a")
        shutil.rmtree("b")
        assert s3("GET", "/box/copy").body == data


def replica():
    options = *OPTIONS, "--set=objects.drives=a,b,c", "--set=s3.key_file=shared.key"
    with serve(SDB, *options) as primary:
        s3 = connect(primary.request)
        s3("PUT", "/box/a", LARGE, x_amz_storage_class="REPLICATED")
        shutil.copy("test.sdb.token", "b.sdb.token")
        # The replica gets the key as an editor might save it.
        key = pathlib.Path("shared.key")
        key.write_bytes(b"\xef\xbb\xbf " + key.read_bytes().strip() + b"\r\n")
        key.chmod(0o644)
        with serve(SDB, *options, "--replica-of", f"http://{primary.address}",
                   database="b.sdb") as second:
            s3 = Client(f"http://{second.facts['s3']}", "r", s3.key, s3.secret)
            wait_for(lambda: s3("GET", "/box/a", expect=(200, 403)).body == LARGE, "the snapshot")
            second.request("POST", "/v1/replica/promote")
            s3("PUT", "/box/b", LARGE, x_amz_storage_class="REPLICATED")
    assert pathlib.Path("server.log").read_text().count("every user can read the S3 master") == 1


def cluster():
    # A long election timeout keeps the leader in place on a loaded machine.
    with Cluster(SDB, (*FAST_TIMERS, *OPTIONS, "--set", "cluster.election_timeout=2s")) as group:
        leader, node, other = group.roles()
        s3 = connect(node.call)
        start_upload(s3).close()
        check_payloads(s3)
        check_cors(s3)
        if os.environ.get("SDB_TEST_FULL") == "1":
            for check in check_buckets, check_objects, check_versions, check_multipart:
                check(s3)
            leader.stop()
            wait_for(lambda: s3("PUT", "/box/a", expect=(200, 503)).status == 200, "a new leader")
        assert connect(other.call)("GET", "/box/large").body == LARGE
        assert connect(other.call).secret == s3.secret
        metrics = node.call("GET", "/metrics").decode()
        assert int(metrics.split("\nsdb_s3_forwarded_total ")[1].split()[0]) > 10


def self_copy():
    with serve(SDB, *OPTIONS) as server:
        s3 = connect(server.request)
        s3("PUT", "/box/self", "a")
        s3("PUT", "/box/self", x_amz_copy_source="box/self", expect="InvalidRequest")
        assert s3("GET", "/box/self").body == b"a"


def rotation():
    """The only voter does not serve S3, and each new node knows only the latest secret."""
    def install(own, accepted):
        for file, letter in ("own", own), ("accepted", accepted):
            pathlib.Path(file).touch(0o600)
            pathlib.Path(file).write_text(letter * 32)

    def key_of_new_node(*options):
        node = group.add(*OPTIONS, "--set=cluster.learner=on", *options)
        secret = node.call("GET", "/v1/s3/credentials")["secret_access_key"]
        node.stop()
        return secret

    def restart(own, accepted, message="S3 keys are valid"):
        leader.stop()
        start = len(leader.log())
        install(own, accepted)
        assert leader.start()
        wait_for(lambda: message in leader.log()[start:], message)

    install("a", "a")
    with Cluster(SDB, (*FAST_TIMERS, "--secret-file=own"), size=1) as group:
        leader, first = group.nodes[0], key_of_new_node()
        leader.command.append("--set=cluster.accepted_secret_file=accepted")
        for step in "ab", "ba", "cb":  # the second replacement skips its first step
            restart(*step)
            assert key_of_new_node() == first, step
        restart("x", "y")  # unrelated secrets get a key of their own, and leave the first alone
        restart("x", "c", "different S3 keys")
        restart("c", "d")
        assert key_of_new_node() == first
        assert key_of_new_node("--set=s3.key_file=own") != first


def lost_secret():
    """As when a backup is restored after the first replacement of the secret."""
    def restart(option, message):
        node.stop()
        pathlib.Path("own").write_text("b" * 32)
        node.command.append(option)
        assert node.start()
        wait_for(lambda: message in node.log(), message)
        return node.call("GET", "/v1/s3/credentials")["secret_access_key"]

    for file in "own", "old":
        pathlib.Path(file).touch(0o600)
        pathlib.Path(file).write_text("a" * 32)
    with Cluster(SDB, (*FAST_TIMERS, *OPTIONS, "--secret-file=own"), size=1) as group:
        node = group.nodes[0]
        first = node.call("GET", "/v1/s3/credentials")["secret_access_key"]
        setting = "--set=cluster.accepted_secret_file="
        assert restart(setting, "had another cluster secret") != first
        assert restart(setting + "old", "S3 keys are valid") == first


globals()[sys.argv[2]]()
