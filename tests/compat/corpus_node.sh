#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# corpus_node.sh: Node.js programs get the answers that the latest release gave. See README.md.
# shellcheck disable=SC2154
. "${srcdir:-.}/tests/lib/tap.sh"
. "$top/tests/compat/corpus_lib.sh"

build_package node node
replays node "$build/bindings/node/node_modules"
done_testing
