#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# corpus_python.sh: Python programs get the answers that the latest release gave. See README.md.
# shellcheck disable=SC2154
. "${srcdir:-.}/tests/lib/tap.sh"
. "$top/tests/compat/corpus_lib.sh"

build_package python python-package
replays python "$build/bindings/python/lib"
done_testing
