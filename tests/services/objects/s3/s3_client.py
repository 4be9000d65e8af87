# SPDX-License-Identifier: Apache-2.0
"""A minimal S3 client with a signer of its own, which can also send what no SDK would."""
import hashlib
import hmac
import http.client
import os
import time
from urllib.parse import quote
from xml.etree import ElementTree

ALGORITHM = "AWS4-HMAC-SHA256"


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def encode_query(query):
    return "&".join(f"{name}={quote(str(query[name]), safe='')}" for name in sorted(query))


class Reply:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    def all(self, path):
        """The texts of the elements at a path such as "Contents/Key", at any depth."""
        nodes = ElementTree.fromstring(self.body).findall(".//{*}" + path.replace("/", "/{*}"))
        return [node.text or "" for node in nodes]

    def one(self, path):
        [text] = self.all(path)
        return text


class Client:
    def __init__(self, endpoint, region="", access_key_id=None, secret_access_key=None, age=0):
        self.endpoint, self.host = endpoint, endpoint.split("//")[1]
        self.region, self.key, self.secret = region, access_key_id, secret_access_key
        self.date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - age))
        self.scope = f"{self.date[:8]}/{region}/s3/aws4_request"
        self.signing_key = f"AWS4{self.secret}".encode()
        for step in self.scope.split("/"):
            self.signing_key = hmac.digest(self.signing_key, step.encode(), "sha256")

    def export_environment(self):
        """Points other clients at this endpoint, and hides the user's own settings from them."""
        for name in list(os.environ):
            if name.startswith(("AWS_", "RCLONE_", "XDG_")) or name.lower().endswith("_proxy"):
                del os.environ[name]
        os.environ.update(HOME=os.getcwd(), AWS_ENDPOINT_URL=self.endpoint, AWS_REGION=self.region,
                          AWS_DEFAULT_REGION=self.region, AWS_ACCESS_KEY_ID=self.key,
                          AWS_SECRET_ACCESS_KEY=self.secret, AWS_EC2_METADATA_DISABLED="true")

    def sign_lines(self, suffix, *lines):
        text = "\n".join([ALGORITHM + suffix, self.date, self.scope, *lines])
        return hmac.digest(self.signing_key, text.encode(), "sha256").hex()

    def signature(self, method, path, query, headers):
        lines = [method, quote(path), encode_query(query),
                 *(f"{name}:{headers[name]}" for name in sorted(headers)), "",
                 ";".join(sorted(headers)), headers.get("x-amz-content-sha256", "UNSIGNED-PAYLOAD")]
        return self.sign_lines("", sha256("\n".join(lines).encode()))

    def sign(self, method, path, query, headers):
        headers = {"host": self.host, "x-amz-date": self.date, **headers}
        if self.key:
            headers["authorization"] = (
                f"{ALGORITHM} Credential={self.key}/{self.scope}, "
                f"SignedHeaders={';'.join(sorted(headers))}, "
                f"Signature={self.signature(method, path, query, headers)}")
        return headers

    def presign(self, method, path, expires=3600, **query):
        query.update({"X-Amz-Algorithm": ALGORITHM, "X-Amz-Credential": f"{self.key}/{self.scope}",
                      "X-Amz-Date": self.date, "X-Amz-Expires": expires,
                      "X-Amz-SignedHeaders": "host"})
        query["X-Amz-Signature"] = self.signature(method, path, query, {"host": self.host})
        return f"{quote(path)}?{encode_query(query)}"

    def send(self, method, target, body=b"", headers=None, expect=None):
        """`expect` is an error code, a status or a tuple of statuses; by default 200 or 204."""
        connection = (http.client.HTTPSConnection if self.endpoint.startswith("https:")
                      else http.client.HTTPConnection)(self.host, timeout=120)
        connection.request(method, target, body, headers or {})
        reply = Reply(connection.getresponse())
        connection.close()
        assert (f"<Code>{expect}</Code>".encode() in reply.body if isinstance(expect, str)
                else reply.status in ([expect] if type(expect) is int else expect or (200, 204))), \
            (method, target, expect, reply.status, reply.body[:500])
        return reply

    def __call__(self, method, path, body=b"", query=None, expect=None, **headers):
        """`query` is a dictionary or one name. In header names, '_' stands for '-'."""
        body = body.encode() if isinstance(body, str) else body
        query = {query: ""} if isinstance(query, str) else query or {}
        headers = {name.replace("_", "-"): str(value) for name, value in headers.items()}
        headers.setdefault("x-amz-content-sha256", sha256(body))
        return self.send(method, f"{quote(path)}?{encode_query(query)}", body,
                         self.sign(method, path, query, headers), expect)

    def put_chunked(self, path, data, is_signed, trailer=None, damage=bytes, expect=None):
        """`trailer` is a line "NAME:VALUE". `damage` changes the encoded body."""
        mode = f"STREAMING-{ALGORITHM if is_signed else 'UNSIGNED'}-PAYLOAD"
        headers = self.sign("PUT", path, {}, {
            "x-amz-content-sha256": mode + ("-TRAILER" if trailer else ""),
            "content-encoding": "gzip, aws-chunked", "x-amz-decoded-content-length": len(data),
            **({"x-amz-trailer": trailer.split(":")[0]} if trailer else {})})
        last, body = headers["authorization"][-64:], bytearray()
        for chunk in [data[at:at + 30000] for at in range(0, len(data), 30000)] + [b""]:
            last = self.sign_lines("-PAYLOAD", last, sha256(b""), sha256(chunk))
            body += f"{len(chunk):x}{f';chunk-signature={last}' if is_signed else ''}\r\n".encode()
            body += chunk and chunk + b"\r\n"
        if trailer:
            body += f"{trailer}\r\n".encode()
        if trailer and is_signed:
            last = self.sign_lines("-TRAILER", last, sha256(f"{trailer}\n".encode()))
            body += f"x-amz-trailer-signature:{last}\r\n".encode()
        body = damage(body + b"\r\n")
        # An iterator is also sent with Transfer-Encoding: chunked, as by the current SDKs.
        return self.send("PUT", path, body if is_signed else iter([body[:2], body[2:]]), headers,
                         expect)
