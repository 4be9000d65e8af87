#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# binding-cflags.sh python|node: prints the compiler flags that find a language's C headers.
# PYTHON and NODE name the interpreters.
case ${1:-} in
python)
    header=Python.h package=python3-dev
    folder=$("${PYTHON:-python3}" -c 'import sysconfig; print(sysconfig.get_path("include"))')
    ;;
node)
    header=node_api.h package=libnode-dev
    folder=$("${NODE:-node}" -p 'path.resolve(process.execPath, "../../include/node")')
    ;;
*)
    echo 'usage: binding-cflags.sh python|node' >&2
    exit 2
    ;;
esac
if [ ! -f "$folder/$header" ]; then
    echo "$header is missing (Debian: apt-get install $package)" >&2
    exit 1
fi
echo "-isystem $folder"
