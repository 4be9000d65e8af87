# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2154
# release_lib.sh: reads releases.txt. The caller sets $compat (this folder).

latest_release()
{
    awk 'END { print $1 }' "$compat/releases.txt"
}
