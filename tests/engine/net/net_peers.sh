#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The network layer against curl, python3-websockets and the npm package ws, on loopback.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

peer=$build/tests/engine/net/net_peer
unset http_proxy https_proxy HTTPS_PROXY all_proxy ALL_PROXY
NODE_PATH=${NODE_PATH:+$NODE_PATH:}/usr/share/nodejs
export NODE_PATH

# start ARGUMENT...: starts a server, and sets $pid, $port and $backend
start()
{
    rm -f ready
    mkfifo ready
    "$peer" serve "$@" >ready &
    pid=$!
    read -r port backend <ready
}

stop()
{
    kill "$pid"
    ok "$backend: exits cleanly" wait "$pid"
}

check_curl()
{
    url=$1
    shift
    set -- curl -sS --max-time 60 "$@"
    run "$@" -w ' %{num_connects};' "$url/a?b" "$url/later"
    like "$out" "GET *:$port /a b 1;later 0;" "$url: curl reuses its connection"
    "$@" -H 'Expect: 100-continue' --data-binary @upload "$url/echo" >echoed
    ok "$url: a body after 100 Continue" cmp upload echoed
    "$@" -H 'Transfer-Encoding: chunked' --data-binary @upload "$url/relay" >relayed
    ok "$url: a chunked body in both directions" cmp upload relayed
}

has_curl=$(command -v curl)
seq 200000 >upload

start auto
if [ "$has_curl" ]; then check_curl "http://127.0.0.1:$port"; else skip "curl is missing"; fi
if /usr/bin/python3 -c 'import websockets' 2>/dev/null; then
    run /usr/bin/python3 "$top/tests/engine/net/ws_peer.py" "ws://127.0.0.1:$port/ws" "$peer"
    is "$out$err" "1 4001
0 4001
1 4001
1009
8 echoed, closed 4000 done" "python3-websockets as client and server"
else
    skip "python3-websockets is missing"
fi
if [ "${SDB_TEST_FULL:-}" = 1 ] && node -e 'require("ws")' 2>/dev/null; then
    run timeout 60 node "$top/tests/engine/net/ws_peer.js" "ws://127.0.0.1:$port/ws" "$peer"
    is "$out$err" "permessage-deflate 4001
none 4001
8 echoed, closed 4000 done" "npm ws as client and server"
else
    skip "needs SDB_TEST_FULL=1 and the npm package ws"
fi
stop

if openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=test \
    -addext subjectAltName=DNS:localhost -keyout key.pem -out cert.pem 2>/dev/null; then
    start epoll cert.pem key.pem
    if [ "$has_curl" ]; then
        check_curl "https://localhost:$port" --cacert cert.pem
        run curl -sS --tls-max 1.2 --cacert cert.pem "https://localhost:$port/later"
        is "$out$err" later "TLS 1.2"
    fi
    run "$peer" talk "wss://localhost:$port/ws" cert.pem
    is "$out" "8 echoed, closed 4000 done" "a WebSocket over TLS"
    run "$peer" get "https://127.0.0.1:$port/" cert.pem
    like "$out" "error: TLS handshake failed with *mismatch" "the client checks the address"
    run "$peer" get "https://localhost:$port/"
    like "$out" "error: TLS handshake failed with *self-signed*" "the client checks the issuer"
    stop
    run "$peer" serve epoll cert.pem missing.pem
    like "$err" "*cannot load the TLS key missing.pem: No such file*" "names a missing key file"
else
    skip "openssl is missing"
fi

done_testing
