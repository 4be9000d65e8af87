#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# minimal-root.sh [manylinux]: installs and runs the wheel and the npm tarball, each in a root file
# system that has only the interpreter, its installer and the C and C++ runtimes. It prints times
# and sizes. With "manylinux", the packages are those of `make manylinux`, the only C library is
# glibc 2.28, and the interpreters come from conda-forge.
. "${srcdir:-.}/tests/infra/package/common.sh"
: "${top:?}" "${build:?}" "${work:?}"
require unshare patchelf npm openssl
if ! unshare --map-root-user --pid --fork --mount-proc true; then
    skip "this user cannot create namespaces"
    done_testing
fi

packages=$build glibc=
if [ "${1:-}" = manylinux ]; then packages=$build/manylinux.dir glibc=2.28; fi
[ -z "$glibc" ] || ok "the build is profile-guided" test -f "$packages/profile.dir/trained"

# new_root NAME COMMAND...: the command fills $root.
new_root()
{
    root=$work/$1
    shift
    mkdir -p "$root/app" "$root/proc" "$root/tmp" "$root/dev" && : >"$root/dev/null"
    "$@"
    is "$(find "$root" -name cc -o -name 'libsodium*' -o -name 'libxxhash*')" "" \
        "the root of ${root##*/} has no compiler, libsodium or xxHash"
    cp "$top/bindings/packaging/smoke.sql" "$root/app"
}

# copy_system PROGRAM FOLDER...
# shellcheck disable=SC2317 # new_root calls it
copy_system()
{
    program=$1
    shift
    system=$(dirname "$(ldd "$program" | awk '$1 == "libc.so.6" { print $3 }')")
    for name in libstdc++.so.6 libdl.so.2 libpthread.so.0 libresolv.so.2 librt.so.1; do
        ldd "$program" "$system/$name"
    done | grep -o '/[^ :]*' | sort -u | xargs cp -L --parents -t "$root"
    for folder; do [ ! -d "$folder" ] || cp -R --parents "$folder" "$root"; done
}

# install_old_system CONDA_PACKAGE...
# shellcheck disable=SC2317 # new_root calls it
install_old_system()
{
    sysroot=$packages/conda/x86_64-conda-linux-gnu/sysroot
    must "micromamba installs $*" env CONDA_OVERRIDE_GLIBC="$glibc" micromamba create -q -y \
        -p "$root/opt" --relocate-prefix /opt --override-channels -c conda-forge libstdcxx "$@"
    cp -RL "$sysroot/lib64" "$root"
    cp "$root/opt/lib/libstdc++.so.6" "$root/opt/lib/libgcc_s.so.1" "$root/lib64"
    like "$(inside /lib64/libc.so.6)" "*release version $glibc.*" "the C library is glibc $glibc"
}

# inside_online COMMAND...: it can use the loopback interface.
inside_online()
{
    env -i HOME=/tmp PYTHONPATH=/app/site "$(command -v unshare)" --map-root-user --pid --fork \
        --mount-proc --root="$root" --wd=/app "$@"
}

inside()
{
    inside_online --net "$@"
}

# install_file FILE FOLDER INSTALLER...
install_file()
{
    file=$1 folder=$2
    shift 2
    cp "$file" "$root/app"
    start=$(date +%s%3N)
    must "${file##*/} installs" inside "$@" "./${file##*/}"
    echo "# ${file##*/}: $(($(date +%s%3N) - start)) ms, $(wc -c <"$file") bytes," \
        "$(du -sb "$root/app/$folder" | cut -f1) bytes installed"
}

# first_query COMMAND...
first_query()
{
    start=$(date +%s%3N)
    is "$(inside "$@" 2>&1)" 42 "the first query succeeds"
    echo "# ${1##*/}: $(($(date +%s%3N) - start)) ms to start, create a database and query it"
}

# check_metadata FOLDER
check_metadata()
{
    ok "the metadata matches the files" /usr/bin/python3 \
        "$top/bindings/packaging/check_metadata.py" "$root/app/$1" "$glibc"
}

# check_trust CLIENT PROGRAM [ARGUMENT...]
check_trust()
{
    client=$1 program=$2
    shift 2
    ok "${program##*/}: $client finds the certificates of each system" /usr/bin/python3 \
        "$top/tests/engine/net/trust_checks.py" "$program" "$client" "$root" "$@"
}

# check_features LIBRARIES COMMAND...: the command runs smoke.sql in the encrypted database that
# its next argument names, reopens it, and prints the table `result`. It must hide the warning
# that exports are not encrypted.
check_features()
{
    libraries=$1
    shift
    is "$(inside "$@" secret.sdb 2>&1)" 'brewing green tea: 8' \
        "SQL, Parquet, xlsx, text search and encryption work"
    is "$(grep -c 'green tea' "$root/app/secret.sdb")" 0 "the file has no plain text"
    for library in libsnappy libsodium; do
        rm "$libraries/sdb-$library".*
        like "$(inside "$@" "$library.sdb" 2>&1)" "*install the package ${library}[0-9]*" \
            "without $library, the error names its package"
    done
}

wheel=$(echo "$packages"/bindings/python/dist/*.whl)
if [ -n "$glibc" ]; then
    python=/opt/bin/python3
    new_root python install_old_system python=3.13 pip
else
    python=$(realpath /usr/bin/python3)
    new_root python copy_system "$python" "/usr/lib/${python##*/}" \
        /usr/lib/python3/dist-packages/pip
fi
install_file "$wheel" site "$python" -m pip install --no-index --target site
first_query "$python" -c '
import sdb
print(*sdb.connect("first.sdb").execute("SELECT 6 * 7").fetchone())'
check_metadata site
for client in s3 crawler shell redis; do check_trust $client /app/site/sdb/bin/sdb; done
check_trust s3 "$python" -c '
import sys
sys.path.append("/app/site")
import sdb
sdb.connect(sys.argv[1]).execute(sys.argv[2])'
is "$(inside_online "$python" -c '
import socket, subprocess
command = "site/bin/sdb serve lua.sdb --no-auth --listen 127.0.0.1:0 --resp 127.0.0.1:0"
server = subprocess.Popen(command.split(), stdout=subprocess.PIPE, text=True)
port = next(line for line in server.stdout if line.startswith("resp")).split(":")[-1]
client = socket.create_connection(("127.0.0.1", int(port)))
client.sendall(b"EVAL return(bit.bor(cjson.decode(ARGV[1]),2)) 0 40\r\n")
print(client.makefile().readline())
server.terminate()')" :42 "the server runs Lua with its modules"
is "$(inside site/bin/sdb plain.sdb 'SELECT 6 * 7' 2>&1)" 42 "the sdb command runs"
mkdir "$root/app/pages" && echo '<title>Tea</title><p>green' >"$root/app/pages/tea.html"
is "$(inside site/bin/sdb search crawl plain.sdb site pages | awk '$1 == "indexed" { print $2 }')" \
    1 "the sdb command reads HTML"
check_features "$root/app/site/sdb.libs" "$python" -W ignore -c '
import sdb, sys
db = sdb.connect(sys.argv[1], key="passphrase")
db.executescript(open("smoke.sql").read())
db.close()
print(*sdb.connect(sys.argv[1], key="passphrase").execute("SELECT * FROM result").fetchone())'

auditwheel=$(PATH=$build/python-peers/bin:$PATH command -v auditwheel)
if [ -n "$auditwheel" ]; then
    tag=${wheel##*-}
    like "$("$auditwheel" show "$wheel" | tr '\n' ' ')" \
        "*following platform tag: ?${tag%.whl}*" "auditwheel confirms the wheel's tag"
else
    skip "auditwheel is missing; ./bootstrap deps all installs it"
fi

if [ -n "$glibc" ]; then
    node=/opt/bin/node npm=/opt/bin/npm
    new_root node install_old_system nodejs=22
else
    node=$(node -p process.execPath) npm=$(realpath "$(command -v npm)")
    new_root node copy_system "$node" "${npm%/bin/*}"
    case $npm in /usr/share/nodejs/*) cp -R --parents /usr/share/nodejs "$root" ;; esac
fi
echo '{}' >"$root/app/package.json"
install_file "$packages/bindings/node/sdb-$(sed -n 's/^Version: //p' "$build/sdb.pc").tgz" \
    node_modules "$node" "$npm" install --offline --no-audit --no-fund
first_query "$node" -p 'require("sdb")("first.sdb").prepare("SELECT 6 * 7").pluck().get()'
check_metadata node_modules/sdb
[ -z "$glibc" ] ||
    check_trust s3 "$node" -e 'require("/app/node_modules/sdb")().exec(process.argv[2])'
check_features "$root/app/node_modules/sdb/sdb.libs" "$node" --no-warnings -e '
const open = () => require("sdb")(process.argv[1], { key: "passphrase" });
open().exec(fs.readFileSync("smoke.sql", "utf8")).close();
console.log(open().prepare("SELECT * FROM result").pluck().get());'
done_testing
