#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# record.sh SOURCE PREFIX [VERSION]: adds tests/compat/releases/VERSION for the release whose source
# tree is SOURCE and which is installed, with its shared libraries, under PREFIX. VERSION defaults
# to what `sdb version` prints. See README.md.
# shellcheck disable=SC1091
set -u
LC_ALL=C
export LC_ALL

fail()
{
    echo "record.sh: $*" >&2
    exit 1
}

[ $# -eq 2 ] || [ $# -eq 3 ] || fail "usage: record.sh SOURCE PREFIX [VERSION]"
compat=$(cd "$(dirname "$0")" && pwd) && source=$(cd "$1" && pwd) && prefix=$(cd "$2" && pwd) ||
    exit 1
cc=${CC:-cc}
sdb=$prefix/bin/sdb
LD_LIBRARY_PATH=$prefix/lib
export LD_LIBRARY_PATH
. "$compat/abi_lib.sh"
. "$compat/files_lib.sh"

is_baseline_target || fail "baselines are recorded on x86-64 with glibc"
version=${3:-$("$sdb" version | awk '{ print $2; exit }')}
[ -n "$version" ] || fail "$sdb did not print its version"
target=$compat/releases/$version
[ ! -e "$target" ] || fail "$target exists; the files of a release are never replaced"
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
cd "$work" && mkdir files result || exit 1

for library in libsdb libsdb-sqlite3; do
    symbols=result/$library.symbols
    exported_symbols "$prefix/lib/$library.so" | grep -v '^sdb__' >"$symbols"
    describe_types "$library" "$source" "$symbols" >"result/$library.abi" ||
        fail "cannot describe the types of $library"
    none_missing "$symbols" identifiers || fail "$library exports symbols that no header declares"
    xz "result/$library.abi" || exit 1
done
describe_constants "$source" >result/libsdb.constants || fail "cannot list the constants"

tool=$work/compat_tool
$cc -I"$prefix/include" -iquote "$compat/../.." -o "$tool" "$compat"/compat_*.c \
    -L"$prefix/lib" -lsdb || fail "cannot compile compat_tool against the release"
(cd files && generate_files && record_changes) || fail "cannot write the files"
(cd files && pack ../result/files.tar.xz) || exit 1

mkdir -p "$compat/releases" && cp -R result "$target" && echo "written: $target"
