# SPDX-License-Identifier: Apache-2.0
"""An S3 server in memory, on loopback, that logs its requests and fails when it is told to."""
import hashlib
import http.server
import os
import re
import socket
import threading
import time
import urllib.parse

SECRET = 'kQ3vX8nB5mZ1pL7wJ9fD'


def environment(endpoint, **more):
    """The variables of a client that can reach only `endpoint`. None removes a variable."""
    env = {k: v for k, v in os.environ.items()
           if not k.startswith(('AWS_', 'SDB_S3_')) and not k.lower().endswith('_proxy')}
    env.update(HOME=os.getcwd(), AWS_ENDPOINT_URL=endpoint, AWS_ACCESS_KEY_ID='test-id',
               AWS_SECRET_ACCESS_KEY=SECRET, AWS_EC2_METADATA_DISABLED='true')
    env.update(more)
    return {k: v for k, v in env.items() if v is not None}


def error(status, code, message='', headers=None):
    return status, f'<Error><Code>{code}</Code><Message>{message}</Message></Error>', headers or {}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def date_time_string(self, timestamp: object = None) -> str:
        return super().date_time_string(time.time() + self.server.clock_offset)

    def log_message(self, *args):
        pass

    def serve(self):
        url = urllib.parse.urlsplit(self.path)
        self.query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        self.key = urllib.parse.unquote(url.path).removeprefix('/bucket').removeprefix('/')
        self.body = self.rfile.read(int(self.headers.get('content-length', 0)))
        store = self.server
        reply = store.faults.pop(0)(self) if store.faults else store.reply(self)
        if reply is None:
            store.log.append((self.command, self.key, 0, self.headers))
            self.close_connection = True
            return
        status, body, headers = reply
        body = body.encode() if isinstance(body, str) else body
        sent = b'' if self.command == 'HEAD' else body
        store.log.append((self.command, self.key, len(sent), self.headers))
        self.send_response(status)
        for name, value in {'content-length': len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(sent)
        self.close_connection = headers.get('content-length', 0) > len(body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve


class Store(http.server.ThreadingHTTPServer):
    """Serves the bucket "bucket". Each function in `faults` replaces reply() for one request."""
    request_queue_size = 64
    clock_offset = 0

    def __init__(self, tls=None):
        super().__init__(('127.0.0.1', 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.objects, self.write_ids, self.uploads = {}, {}, {}
        self.faults, self.log = [], []
        self.url = f'http{"s" if tls else ""}://127.0.0.1:{self.server_port}'
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        pass  # clients hang up in the tests of timeouts and cancellation

    def lose_reply(self, request):
        self.reply(request)

    def etag(self, key):
        return hashlib.md5(self.objects[key]).hexdigest()

    def reply(self, r):
        if r.headers['x-amz-content-sha256'] != hashlib.sha256(r.body).hexdigest():
            return error(400, 'XAmzContentSHA256Mismatch')
        if 'list-type' in r.query:
            return self.listing(r.query)
        if 'uploads' in r.query or 'uploadId' in r.query:
            return self.multipart(r)
        if r.command == 'PUT':
            if r.headers['if-none-match'] and r.key in self.objects:
                return error(412, 'PreconditionFailed')
            self.objects[r.key] = r.body
            self.write_ids[r.key] = r.headers['x-amz-meta-sdb-write-id']
            return 200, '', {}
        if r.key not in self.objects:
            return error(404, 'NoSuchKey')
        if r.command == 'DELETE':
            del self.objects[r.key]
            return 204, '', {}
        return self.read(r)

    def read(self, r):
        data = self.objects[r.key]
        headers = {'etag': f'"{self.etag(r.key)}"',
                   'x-amz-meta-sdb-write-id': self.write_ids.get(r.key)}
        if r.command == 'HEAD':
            return 200, data, headers
        first, last = map(int, re.findall(r'\d+', r.headers['range']))
        if first >= len(data):
            return error(416, 'InvalidRange')
        last = min(last, len(data) - 1)
        headers['content-range'] = f'bytes {first}-{last}/{len(data)}'
        return 206, data[first:last + 1], headers

    def listing(self, query):
        after = query.get('continuation-token', query.get('start-after', ''))
        keys = [k for k in sorted(self.objects) if k.startswith(query['prefix']) and k > after]
        page = keys[:int(query['max-keys'])]
        text = ''.join(f'<Contents><Key>{urllib.parse.quote_plus(k)}</Key><ETag>{self.etag(k)}'
                       f'</ETag><Size>{len(self.objects[k])}</Size></Contents>' for k in page)
        if page != keys:
            text += ('<IsTruncated>true</IsTruncated>'
                     f'<NextContinuationToken>{page[-1]}</NextContinuationToken>')
        text += '<EncodingType>url</EncodingType>'
        return 200, f'<ListBucketResult>{text}</ListBucketResult>', {}

    def multipart(self, r):
        if 'uploads' in r.query:
            self.uploads[r.key] = {0: r.headers['x-amz-meta-sdb-write-id']}
            return 200, ('<InitiateMultipartUploadResult><UploadId>a+b/c</UploadId>'
                         '</InitiateMultipartUploadResult>'), {}
        if r.key not in self.uploads or r.query['uploadId'] != 'a+b/c':
            return error(404, 'NoSuchUpload')
        if r.command == 'PUT':
            self.uploads[r.key][int(r.query['partNumber'])] = r.body
            return 200, '', {'etag': '"part"'}
        if r.headers['if-none-match'] and r.key in self.objects:
            return error(412, 'PreconditionFailed')
        parts = self.uploads.pop(r.key)
        if r.command == 'DELETE':
            return 204, '', {}
        self.write_ids[r.key] = parts[0]
        self.objects[r.key] = b''.join(parts[int(n)] for n in re.findall(rb'Number>(\d+)', r.body))
        return 200, ' \n<?xml version="1.0"?><CompleteMultipartUploadResult/>', {}


class DeadEnd(socket.socket):
    """A port of our own that refuses connections, or accepts them and never replies."""

    def __init__(self, is_silent):
        super().__init__()
        self.bind(('127.0.0.1', 0))
        if is_silent:
            self.listen()
        self.url = f'http://127.0.0.1:{self.getsockname()[1]}'
