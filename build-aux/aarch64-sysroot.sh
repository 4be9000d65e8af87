#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# aarch64-sysroot.sh DIR: unpacks the arm64 development packages of sdb's dependencies into DIR,
# for `make check-aarch64`. apt runs with its own state, so the system is not changed.
set -eu
sysroot=${1:?usage: aarch64-sysroot.sh DIR}
state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
mkdir -p "$sysroot" "$state/lists/partial"

apt_arm64()
{
    (cd "$state" && apt-get -q -o APT::Architecture=arm64 -o APT::Architectures=arm64 \
        -o Dir::State::Lists="$state/lists" -o Dir::State::status=/dev/null \
        -o Dir::Cache="$state" "$@")
}

# An unrelated source may fail; the download fails if one that matters did.
apt_arm64 update || echo 'some package lists could not be fetched' >&2
apt_arm64 download libxxhash-dev libzstd-dev liblz4-dev liburing-dev libxxhash0 \
    libzstd1 liblz4-1 liburing2 check libsubunit-dev libsubunit0 libutf8proc-dev \
    libutf8proc2 libpcre2-dev libpcre2-8-0 zlib1g-dev zlib1g libstemmer-dev libstemmer0d \
    libsodium-dev libsodium23 libssl-dev libssl3
for package in "$state"/*.deb; do
    dpkg-deb -x "$package" "$sysroot"
done
# This link is absolute.
ln -sf "$(find "$(cd "$sysroot" && pwd)" -name libz.so.1)" \
    "$sysroot/usr/lib/aarch64-linux-gnu/libz.so"
