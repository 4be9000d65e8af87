# SPDX-License-Identifier: Apache-2.0
"""Usage: s3_policies.py SDB SCENARIO. Bucket policies; see s3api.sh."""
import http.client
import json
import socket
import subprocess
import sys
import urllib.request

from cluster_harness import FAST_TIMERS, Cluster
from s3_client import Client
from sdb_server import Server, serve

SDB = sys.argv[1]
OPTIONS = "--s3", "127.0.0.1:0", "--set=durability=everysec"
BOX = "arn:aws:s3:::box"


def statement(effect: str, action: object, path: str = "/*", **members: object) -> dict:
    """A member that is None is left out."""
    members = {"Effect": effect, "Principal": "*", "Action": action, "Resource": BOX + path,
               **members}
    return {name: value for name, value in members.items() if value is not None}


def put_policy(s3: Client, *statements: dict, expect: object = 204) -> bytes:
    text = json.dumps({"Version": "2012-10-17", "Statement": statements})
    return s3("PUT", "/box", text, "policy", expect).body


def new_key(server: Server, **rights: str) -> Client:
    token = server.request("POST", "/v1/tokens", {"name": "key", **rights})["token"]
    request = urllib.request.Request(f"http://{server.address}/v1/s3/credentials",
                                     headers={"Authorization": f"Bearer {token}"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
        return Client(**json.load(reply))


def check_refusals(s3: Client) -> None:
    for named, members in [
            ("s3:GetObjectRetention", {"Action": ["s3:GetObject", "s3:GetObjectRetention"]}),
            ("iam:*", {"Action": "iam:*"}), ("PutBucketPolicy", {"Action": "s3:PutBucketPolicy"}),
            ("Service", {"Principal": {"Service": "x"}}), (s3.key, {"Principal": {"AWS": s3.key}}),
            (":root", {"Effect": "Deny", "Principal": {"AWS": "arn:aws:iam::1:root"}}),
            ("NotPrincipal", {"Principal": None, "NotPrincipal": "*"}),
            ("NotAction", {"NotAction": "s3:*"}), ("Effect", {"Effect": "allow"}),
            ("other/*", {"Resource": "arn:aws:s3:::other/*"}), ("empty", {"Resource": []}),
            ("${aws:username}", {"Resource": BOX + "/${aws:username}/*"}),
            ("Conditions", {"Conditions": {}}),
            ("aws:SourceVpc", {"Condition": {"StringEquals": {"aws:SourceVpc": "a"}}}),
            ("ForAnyValue:", {"Condition": {"ForAnyValue:StringLike": {"s3:prefix": "a"}}}),
            ("does not apply", {"Condition": {"Bool": {"s3:prefix": "true"}}}),
            ("10.0.0.0/33", {"Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/33"}}}),
            ("20480", {"Sid": "x" * 21000})]:
        assert named.encode() in put_policy(s3, statement("Allow", "s3:GetObject", **members),
                                            expect="MalformedPolicy"), named
    for text in "", "[]", "{}", '{"Statement": [], "Statement": []}', "[" * 5000:
        s3("PUT", "/box", text, "policy", "MalformedPolicy")
    s3("GET", "/box", query="policy", expect="NoSuchBucketPolicy")


def check_allow(s3: Client, anyone: Client) -> None:
    put_policy(s3, statement("Allow", "s3:getobject", "/pub?ic/*"),
               statement("Allow", "s3:ListBucket", "",
                         Condition={"StringLike": {"s3:prefix": "public/*"}}),
               statement("Allow", ["s3:PutObject", "s3:DeleteObject"], "/inbox/*"))
    assert s3("GET", "/box", query="policyStatus").one("IsPublic") == "true"
    assert anyone("GET", "/box/public/a").body == b"public/a"
    assert anyone("GET", "/box", query={"prefix": "public/"}).all("Key") == ["public/a"]
    anyone("GET", "/box/public/none", expect="NoSuchKey")
    for path, query in [("/box/private/a", None), ("/box/private/none", {"prefix": "public/"}),
                        ("/box", None), ("/box/public/a", {"versionId": "null"}),
                        ("/box/public/a", "tagging"), ("/box", "policy")]:
        anyone("GET", path, query=query, expect="AccessDenied")
    anyone("PUT", "/box/inbox/a", "new")
    anyone("PUT", "/box/inbox/b", x_amz_copy_source="box/public/a")
    for headers in [dict(x_amz_acl="public-read"), dict(x_amz_tagging="a=b"),
                    dict(x_amz_copy_source="box/private/a"), dict(x_amz_copy_source="none/a")]:
        anyone("PUT", "/box/inbox/c", expect="AccessDenied", **headers)
    reply = anyone("POST", "/box", "<Delete><Object><Key>private/a</Key></Object><Object><Key>"
                   "inbox/a</Key></Object></Delete>", "delete")
    assert (reply.all("Deleted/Key"), reply.one("Error/Code")) == (["inbox/a"], "AccessDenied")
    with socket.create_connection(tuple(s3.host.split(":"))) as late, late.makefile("rb") as reply:
        late.sendall(f"PUT /box/inbox/late HTTP/1.1\r\nHost: {s3.host}\r\nContent-Length: 1\r\n"
                     "Expect: 100-continue\r\n\r\n".encode())
        assert b" 100 " in reply.readline() + reply.readline()
        s3("DELETE", "/box", query="policy")
        late.sendall(b"x")
        assert b" 403 " in reply.readline()


def check_keys(s3: Client, anyone: Client, server: Server) -> None:
    reader, writer = new_key(server, role="read"), new_key(server, role="write")
    narrow = new_key(server, scope="write:bucket:box:inbox/")
    whole = new_key(server, scope="write:bucket:box")
    put_policy(s3, statement("Allow", "s3:*", Resource="*"))
    for who, method in (reader, "PUT"), (narrow, "GET"), (narrow, "PUT"):
        who(method, "/box/private/a", expect="AccessDenied")
    narrow("PUT", "/box/inbox/a", x_amz_copy_source="box/private/a", expect="AccessDenied")
    for who in anyone, reader, narrow, whole:
        who("DELETE", "/box", query="policy", expect="AccessDenied")
    put_policy(s3, statement("Deny", "s3:*Object", "/private/*", Principal={"AWS": whole.key}))
    writer("GET", "/box/private/a")
    whole("GET", "/box/private/a", expect="AccessDenied")
    whole("PUT", "/box/copy", x_amz_copy_source="box/private/a", expect="AccessDenied")
    upload = {"uploadId": whole("POST", "/box/m", query="uploads").one("UploadId"), "partNumber": 1}
    whole("PUT", "/box/m", query=upload, x_amz_copy_source="box/private/a", expect="AccessDenied")
    whole("POST", "/box", "<Delete><Object><Key>private/a</Key></Object></Delete>", "delete",
          "AccessDenied")
    put_policy(s3, statement("Deny", None, Resource="*", NotAction="s3:ListBucket", Principal=None,
                             NotPrincipal={"AWS": f"arn:aws:iam::sdb:user/{reader.key}"}))
    reader("GET", "/box/private/a")
    writer("GET", "/box")
    writer("DELETE", "/box", query="policy", expect="AccessDenied")
    s3("GET", "/box/private/a", expect="AccessDenied")
    s3("DELETE", "/box", query="policy")


def check_conditions(s3: Client, anyone: Client) -> None:
    for operator, key, value, holds in [
            ("IpAddress", "aws:SourceIp", ["::1", "127.0.0.0/9"], True),
            ("IpAddress", "aws:SourceIp", "127.128.0.0/9", False),
            ("NotIpAddress", "aws:sourceip", "127.0.0.1", False),
            ("Bool", "aws:SecureTransport", True, False),
            ("DateLessThan", "aws:CurrentTime", "2001-01-01T00:00:00Z", False),
            ("NumericGreaterThan", "aws:EpochTime", 1000000000, True),
            ("StringLike", "aws:Referer", "https://*.test/*", True),
            ("StringEquals", "aws:Referer", "HTTPS://A.TEST/", False),
            ("StringEqualsIgnoreCase", "aws:Referer", "HTTPS://A.TEST/", True),
            ("StringEquals", "s3:prefix", "a", False), ("StringNotEquals", "s3:prefix", "a", True),
            ("StringEqualsIfExists", "s3:prefix", "b", True), ("Null", "s3:authType", "true", True),
            ("StringEquals", "s3:ExistingObjectTag/kind", "a b", True),
            ("StringEquals", "s3:ExistingObjectTag/Kind", "a b", False)]:
        put_policy(s3, statement("Allow", "s3:GetObject", Condition={operator: {key: value}}))
        anyone("GET", "/box/private/a", query={"prefix": "a"}, referer="https://a.test/",
               expect=200 if holds else 403)
    put_policy(s3, *(statement("Deny", "s3:PutObject*", Condition={"StringLike": {key: value}})
                     for key, value in [("s3:RequestObjectTag/kind", "bad"),
                                        ("s3:x-amz-copy-source", "/box/private/*")]))
    s3("PUT", "/box/t", x_amz_copy_source="box/%70rivate/a", expect="AccessDenied")
    for value, status in ("good", 200), ("bad", 403):
        s3("PUT", "/box/t", x_amz_tagging=f"kind={value}", expect=status)
        s3("PUT", "/box/t", f"<Tagging><TagSet><Tag><Key>kind</Key><Value>{value}</Value></Tag>"
           "</TagSet></Tagging>", "tagging", status)


def policies() -> None:
    with serve(SDB, *OPTIONS) as server:
        s3 = Client(**server.request("GET", "/v1/s3/credentials"))
        anyone = Client(s3.endpoint)
        s3("PUT", "/box")
        for key in "public/a", "private/a":
            s3("PUT", f"/box/{key}", key, x_amz_tagging="kind=a+b")
        check_refusals(s3)
        check_allow(s3, anyone)
        check_keys(s3, anyone, server)
        check_conditions(s3, anyone)
        put_policy(s3, statement("Allow", "s3:GetObject", "/public/*"))
        assert s3("GET", "/box", query="policy").headers["Content-Type"] == "application/json"
    subprocess.run([SDB, "backup", "test.sdb", "backup.sdb"], check=True)
    subprocess.run([SDB, "loaded.sdb"], check=True,
                   input=subprocess.check_output([SDB, "test.sdb", ".dump"]))
    for copy in "backup.sdb", "loaded.sdb":
        open(f"{copy}.token", "a").close()
        with serve(SDB, *OPTIONS, database=copy) as server:
            anyone = Client(f"http://{server.facts['s3']}")
            assert anyone("GET", "/box/public/a").body == b"public/a"
            anyone("GET", "/box/private/a", expect="AccessDenied")


def policy_cluster() -> None:
    # A long election timeout keeps the leader in place on a loaded machine.
    options = *FAST_TIMERS, *OPTIONS[:2], "--set", "cluster.election_timeout=2s"
    with Cluster(SDB, options) as group:
        nodes = [Client(**node.call("GET", "/v1/s3/credentials")) for node in group.roles()]
        nodes[1]("PUT", "/box")
        put_policy(nodes[1], statement("Allow", "s3:???Object", Condition={
            "IpAddress": {"aws:SourceIp": "127.0.0.9"}, "Bool": {"aws:SecureTransport": "false"}}))
        form = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"\r\n\r\na\r\n'
                       for name in ("key", "file")) + "--b--"
        headers = {"sdb-forwarded-client": "http://127.0.0.9:1",
                   "Content-Type": "multipart/form-data; boundary=b"}
        for node in nodes:
            for method, path, body in ("PUT", "/a", "a"), ("POST", "", form), ("GET", "/a", None):
                for source, expected in ("127.0.0.9", (200, 204)), ("127.0.0.1", (403,)):
                    connection = http.client.HTTPConnection(node.host, source_address=(source, 0))
                    connection.request(method, "/box" + path, body, headers)
                    assert connection.getresponse().status in expected, (method, source)
                    connection.close()


globals()[sys.argv[2]]()
