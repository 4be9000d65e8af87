# SPDX-License-Identifier: Apache-2.0
# interchange.sh: the native build and a variant read and change each other's files. Those are the
# files of tests/compat: every data model, crashed and encrypted databases, backups and dumps.
compat=${top:?}/tests/compat
. "$compat/files_lib.sh"

# use_build FOLDER: selects the programs that files_lib.sh runs.
use_build()
{
    export sdb="$1/sdb" tool="$1/tests/compat/compat_tool"
}

# exchange WRITER READER
exchange()
(
    cd "$(mktemp -d "${work:?}/exchange.XXXXXX")" && mkdir files && cd files || exit
    use_build "$1"
    generate_files && record_changes || exit
    use_build "$2"
    derive_databases || exit
    for name in ${databases:?} ${model_databases:?}; do
        list "$name" | diff - "$name.txt" && change_and_list "$name" | diff - "$name.changed.txt" ||
            exit
    done
)

# check_interchange RUNNER...
check_interchange()
{
    must "compat_tool builds" make -s -j"${jobs:?}" tests/compat/compat_tool
    mkdir -p "$work/other/tests/compat"
    for program in sdb tests/compat/compat_tool; do
        printf '#!/bin/sh\nexec %s "%s" "$@"\n' "$*" "${variant:?}/$program" >"$work/other/$program"
        chmod +x "$work/other/$program"
    done
    must "it uses the files of the native build ($*)" exchange "${build:?}" "$work/other"
    must "the native build uses its files ($*)" exchange "$work/other" "$build"
}
