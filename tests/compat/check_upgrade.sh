#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check_upgrade.sh: `make check-upgrade`. Builds each release in releases.dir, and then runs the
# upgrade of a cluster and the scripts of upgrade/ with it. RELEASES can name fewer versions. See
# README.md.
# shellcheck disable=SC2154
. "${srcdir:-.}/tests/lib/tap.sh"
compat=$top/tests/compat
cache=$build/releases.dir
versions=${RELEASES:-$(awk '!/^#/ { print $1 }' "$compat/releases.txt")}

# passes NAME LOG COMMAND...: the command succeeds. If not, its failures and the end of its log
# are shown.
passes()
{
    name=$1 log=$cache/$2.log
    shift 2
    "$@" >"$log" 2>&1 </dev/null
    is $? 0 "$name" && return
    grep -a '^not ok' "$log" | sed 's/^/#   /'
    tap_show "$log" "$(cat "$log")"
    return 1
}

# with_previous SCRIPT: runs a shell test for the release $version.
# shellcheck disable=SC2317
with_previous()
{
    srcdir=$top builddir=$build SDB_PREVIOUS=$cache/$version/sdb SDB_PREVIOUS_VERSION=$version \
        sh "$1"
}

# shellcheck disable=SC2317
cluster_upgrade()
{
    with_previous "$top/tests/services/cluster/operations/upgrade.sh" &&
        ! grep -q '# SKIP' "$log"
}

mkdir -p "$cache" || exit 1
for version in $versions; do
    passes "$version is built" "$version-build" \
        sh "$compat/build_release.sh" "$version" "$cache/$version" || done_testing
done
for version in $versions; do
    if [ "$version" != 0.1.0 ]; then # it has no cluster
        passes "$version: a cluster is upgraded, or its members are refused" "$version-cluster" \
            cluster_upgrade
    fi
    for script in "$compat"/upgrade/*.sh; do
        passes "$version: upgrade/${script##*/}" "$version-${script##*/}" with_previous "$script" &&
            sed -n 's/^ok [0-9]* # SKIP/#   skipped:/p' "$log"
    done
done
done_testing
