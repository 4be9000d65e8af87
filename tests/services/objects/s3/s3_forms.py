# SPDX-License-Identifier: Apache-2.0
"""Usage: s3_forms.py SDB SCENARIO. Form uploads, and what boto3 presigns; see s3api.sh."""
import base64
import hashlib
import hmac
import json
import random
import sys

from s3_client import ALGORITHM, Client, Reply
from sdb_server import serve

SDB = sys.argv[1]
OPTIONS = "--s3", "127.0.0.1:0", "--set=durability=everysec", "--set=s3.max_put_size=4M"
FORM = {"Content-Type": "multipart/form-data; boundary=cut"}
ANY_KEY = ["starts-with", "$key", ""]


def encode_form(fields: dict, data: bytes) -> bytes:
    head = "".join(f'--cut\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                   for name, value in fields.items())
    head += '--cut\r\nContent-Disposition: form-data; filename="C:\\a; é.txt"; name=file\r\n\r\n'
    return head.encode() + data + b"\r\n--cut--\r\n"


def sign_form(s3: Client, conditions: list, expiration: str = "2999-01-01T00:00:00.000Z") -> dict:
    fields = {"X-Amz-Algorithm": ALGORITHM, "X-Amz-Credential": f"{s3.key}/{s3.scope}",
              "X-Amz-Date": s3.date}
    conditions = [{"bucket": "box"}, *({name: fields[name]} for name in fields), *conditions]
    policy = base64.b64encode(
        json.dumps({"expiration": expiration, "conditions": conditions}).encode())
    return {**fields, "Policy": policy.decode(),
            "X-Amz-Signature": hmac.digest(s3.signing_key, policy, "sha256").hex()}


def post(s3: Client, fields: dict, data: bytes = b"data", expect: object = 204) -> Reply:
    return s3.send("POST", "/box", encode_form(fields, data), FORM, expect)


def check_stored_forms(s3: Client) -> None:
    fields = {"key": "up/${filename}", "Content-Type": "a/b", "acl": "public-read",
              "x-amz-meta-who": "me", "success_action_status": "201",
              "tagging": "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet>"
                         "</Tagging>"}
    signed = sign_form(s3, [{name: fields[name]} for name in fields])
    assert post(s3, {**fields, **signed, "x-ignore-a": "b"}, expect=201).one("Key") == "up/a; é.txt"
    reply = Client(s3.endpoint)("GET", "/box/up/a; é.txt")
    assert [reply.body, *map(reply.headers.get, ("Content-Type", "x-amz-meta-who",
                                                 "x-amz-tagging-count"))] == \
        [b"data", "a/b", "me", "1"]
    signed = sign_form(s3, [ANY_KEY, ["starts-with", "$success_action_redirect", ""]])
    reply = post(s3, {**signed, "key": "a&b", "success_action_redirect": "https://a.test/?c#d"},
                 expect=303)
    assert reply.headers["Location"] == \
        f"https://a.test/?c&bucket=box&key=a%26b&etag=%22{hashlib.md5(b'data').hexdigest()}%22#d"
    post(s3, {**signed, "key": "a", "success_action_redirect": "http://a\r\nb: c"}, expect=400)
    near_boundaries = b"\r\r\n\r\n-\r\n--cu\r\n--cUt--cut\r"
    for data, step in [(b"", 999), (near_boundaries, 1), (near_boundaries * 9, 7),
                       (random.Random(1).randbytes(2500000) + near_boundaries, 70001)]:
        body = encode_form({**signed, "key": "split"}, data)
        s3.send("POST", "/box", (body[at:at + step] for at in range(0, len(body), step)), FORM)
        assert s3("GET", "/box/split").body == data


def check_refused_forms(s3: Client) -> None:
    good = {"key": "bad/a", "Content-Type": "image/png", **sign_form(s3, [
        ["starts-with", "$key", "bad/"], ["starts-with", "$Content-Type", "image/"],
        ["content-length-range", 2, 5], ["starts-with", "$x-amz-checksum-crc32", ""]])}
    for change, code in [
            ({"key": "other"}, "AccessDenied"), ({"acl": "public-read"}, "AccessDenied"),
            ({"Content-Type": "image/png, text/html"}, "AccessDenied"),
            ({"KEY": "bad/b"}, "MalformedPOSTRequest"), ({"key": "bad/\0"}, "MalformedPOSTRequest"),
            ({"key": "bad/" + "${filename}" * 200}, "KeyTooLongError"),
            ({"x-amz-checksum-crc32": "AAAAAA=="}, "BadDigest"),
            ({"x-amz-server-side-encryption": "AES256"}, "NotImplemented"),
            ({"Policy": sign_form(s3, [ANY_KEY])["Policy"]}, "SignatureDoesNotMatch"),
            (sign_form(s3, [ANY_KEY], "2001-01-01T00:00:00Z"), "AccessDenied"),
            (sign_form(s3, [["ends-with", "$key", "a"]]), "InvalidPolicyDocument"),
            ({"x-ignore-a": "a" * 33000}, "MaxPostPreDataLengthExceededError"),
            ({f"x-ignore-{i}": "" for i in range(100)}, "MaxPostPreDataLengthExceededError")]:
        post(s3, {**good, **change}, expect=code)
    post(s3, good, b"1", "EntityTooSmall")
    post(s3, good, b"123456", "EntityTooLarge")
    post(s3, good, b"12\r\n--cutlery", "MalformedPOSTRequest")
    post(s3, {"key": "bad/a"}, expect="AccessDenied")
    body = encode_form(good, b"data")
    s3.send("POST", "/box", body[:-5], FORM, "MalformedPOSTRequest")
    s3.send("POST", "/box", body, expect="MalformedPOSTRequest")
    s3.send("POST", "/box", body.replace(b"name=file", b"name=other"), FORM, "InvalidArgument")
    s3("PUT", "/other")
    s3.send("POST", "/other", body, FORM, "AccessDenied")
    assert s3("GET", "/box", query={"prefix": "bad/"}).all("Key") == []
    s3.send("POST", "/box?x-amz-acl=public-read", body, FORM)
    Client(s3.endpoint)("GET", "/box/bad/a", expect="AccessDenied")


def forms() -> None:
    with serve(SDB, *OPTIONS) as server:
        s3 = Client(**server.request("GET", "/v1/s3/credentials"))
        s3("PUT", "/box")
        check_stored_forms(s3)
        check_refused_forms(s3)
        for rights, status in ("write:bucket:box:mine/", 204), ("read:bucket:box", 403):
            admin = server.token
            server.token = server.request("POST", "/v1/tokens",
                                          {"name": "key", "scope": rights})["token"]
            signed = sign_form(Client(**server.request("GET", "/v1/s3/credentials")), [ANY_KEY])
            server.token = admin
            post(s3, {**signed, "key": "mine/a"}, expect=status)
            post(s3, {**signed, "key": "yours/a"}, expect="AccessDenied")


def boto3_defaults() -> None:
    import boto3

    def url(operation: str, lifetime: int = 600, **parameters: object) -> str:
        return client.generate_presigned_url(operation, dict(Bucket="box", **parameters), lifetime)

    with serve(SDB, *OPTIONS) as server:
        s3 = Client(**server.request("GET", "/v1/s3/credentials"))
        s3.export_environment()
        client, key = boto3.client("s3", endpoint_url=s3.endpoint), "a b+é/?%"
        client.create_bucket(Bucket="box")
        put = url("put_object", Key=key, ContentType="a/b", Metadata={"who": "me"})
        s3.send("PUT", put, b"data", {"Content-Type": "a/b", "x-amz-meta-who": "me"})
        get = url("get_object", Key=key, ResponseContentDisposition='inline; filename="a&b"')
        reply = s3.send("GET", get)
        assert (reply.body, reply.headers["Content-Type"], reply.headers["x-amz-meta-who"]) == \
            (b"data", "a/b", "me")
        for listing in "list_objects", "list_objects_v2":
            assert len(s3.send("GET", url(listing)).all("Key")) == 1
        for method, target, headers in [
                ("DELETE", get, {}), ("GET", get + "&acl", {}), ("GET", get + "&versionId=1", {}),
                ("GET", get.replace("Expires=", "Expires=1"), {}),
                ("GET", url("get_object", -9, Key=key), {}), ("PUT", put + "&x-amz-acl=a", {}),
                ("PUT", put, {"x-amz-copy-source": "box/a"})]:
            s3.send(method, target, headers=headers, expect=403)
        checksum = base64.b64encode(hashlib.sha256(b"right").digest()).decode()
        put = url("put_object", Key="sum", ChecksumSHA256=checksum)
        s3.send("PUT", put, b"wrong", expect="BadDigest")
        s3.send("PUT", put, b"right")
        upload = s3.send("POST", url("create_multipart_upload", Key="m")).one("UploadId")
        s3.send("PUT", url("upload_part", Key="m", UploadId=upload, PartNumber=1), b"part")
        s3.send("DELETE", url("abort_multipart_upload", Key="m", UploadId=upload))
        post(s3, client.generate_presigned_post("box", "up/${filename}")["fields"])
        client.put_object(Bucket="box", Key="sum", Body=b"direct")
        for name, data in ("up/a; é.txt", b"data"), ("sum", b"direct"):
            assert client.get_object(Bucket="box", Key=name)["Body"].read() == data


if __name__ == "__main__":
    globals()[sys.argv[2]]()
