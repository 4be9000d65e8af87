# SPDX-License-Identifier: Apache-2.0
"""The cases of discovery_dig.sh. Usage: discovery_dig.py SDB CASE"""
import socket
import struct
import subprocess
import sys

from sdb_server import serve

SDB = sys.argv[1]


def start():
    return serve(SDB, "--dns", "127.0.0.1:0", "--durability", "everysec")


def dns_port(server):
    return int(server.facts["dns"].rsplit(":", 1)[1])


def register(server, path, address, **members):
    server.request("PUT", f"/v1/services/{path}", {"address": address, "port": 8080, **members})


def case_dig():
    def dig(*words):
        command = ["dig", "-r", "@127.0.0.1", "-p", str(dns_port(server)), *words]
        return " ".join(subprocess.run(command, text=True, check=True,
                                       stdout=subprocess.PIPE).stdout.split())

    with start() as server:
        register(server, "web/a", "10.0.0.1", tags=["v1"], weight=7)
        register(server, "web/b", "fd00::2")
        for i in range(40):
            register(server, f"many/i{i}", f"10.0.1.{i}")
        assert dig("+short", "web.service.sdb") == "10.0.0.1"
        assert dig("+short", "+tcp", "web.service.sdb", "AAAA") == "fd00::2"
        answer = dig("v1.web.service.sdb", "SRV")
        for part in ("flags: qr aa rd;", "udp: 1232", "IN SRV 1 7 8080 a.web.instance.sdb.",
                     "ADDITIONAL SECTION: a.web.instance.sdb. 1 IN A 10.0.0.1"):
            assert part in answer, answer
        assert "status: REFUSED" in dig("example.test")
        assert "status: BADVERS" in dig("+edns=1", "+noednsnegotiation", "web.service.sdb")
        assert "flags: qr aa tc" in dig("+noedns", "+ignore", "many.service.sdb")
        assert "Truncated, retrying in TCP" in dig("many.service.sdb", "SRV")
        assert "ANSWER: 40" in dig("+ignore", "many.service.sdb")
        server.request("DELETE", "/v1/services/web/a")
        server.request("DELETE", "/v1/services/web/b")
        answer = dig("web.service.sdb")
        assert "status: NXDOMAIN" in answer and "IN SOA sdb." in answer, answer


def case_tcp():
    def query(number):
        message = struct.pack(">6H", number, 0, 1, 0, 0, 0) + b"\3web\7service\3sdb\0\0\1\0\1"
        return struct.pack(">H", len(message)) + message

    with start() as server:
        register(server, "web/a", "10.0.0.1")
        with socket.create_connection(("127.0.0.1", dns_port(server)), 60) as connection:
            reader = connection.makefile("rb")
            pieces = query(1) + query(2) + query(3)[:1], b"", query(3)[1:]
            for number, piece in enumerate(pieces, 1):
                connection.sendall(piece)
                response = reader.read(*struct.unpack(">H", reader.read(2)))
                assert response[1] == number and response.endswith(b"\12\0\0\1"), response
            connection.sendall(b"\0\1x")
            assert reader.read() == b""


if __name__ == "__main__":
    globals()[f"case_{sys.argv[2]}"]()
