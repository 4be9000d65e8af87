#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# record_jobs.sh VERSION FOLDER [SQL...]: adds releases/VERSION/jobs.tar.xz. build_release.sh has
# built the release in FOLDER. Each SQL runs after jobs.sql, on its connection. See README.md.
# shellcheck disable=SC1091
set -eu
[ $# -ge 2 ] || { echo "usage: record_jobs.sh VERSION FOLDER [SQL...]" >&2; exit 2; }
compat=$(cd "$(dirname "$0")" && pwd)
target=$compat/releases/$1/jobs.tar.xz
sdb=$(cd "$2" && pwd)/sdb
shift 2
. "$compat/files_lib.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/files"
cd "$work/files"

cp "$compat/jobs_queries.sql" .
"$sdb" jobs.sdb ".read '$compat/jobs.sql'" "$@" >/dev/null
"$sdb" jobs work jobs.sdb >/dev/null
list_jobs >jobs.txt
cp -R . ../copies
(cd ../copies && run_and_list_jobs) >jobs.changed.txt
pack "$target"
