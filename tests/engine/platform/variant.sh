# SPDX-License-Identifier: Apache-2.0
# variant.sh: helpers for the checks that build sdb for another platform or with other features.
. "${srcdir:-.}/tests/infra/package/common.sh"
jobs=${JOBS:-$(nproc)}

# enter_variant NAME: changes to the build directory, which is kept between runs.
enter_variant()
{
    variant=${build:?}/check-$1.dir
    mkdir -p "$variant" && cd "$variant" || exit 1
}

# build_variant CONFIGURE_OPTION...
build_variant()
{
    [ -f Makefile ] || must "configure succeeds" "${top:?}/configure" --enable-werror "$@"
    must "the libraries and sdb build without warnings" make -s -k -j"$jobs"
}

# check_variant TESTS MAKE_ARGUMENT...: runs the tests, and prints the number of their cases.
check_variant()
{
    tests=$1
    shift
    find tests -name '*.trs' -delete
    make -k -j"$jobs" TESTS="$tests" "$@" >check.log 2>&1
    is $? 0 "the tests build and run (log: $variant/check.log)"
    # shellcheck disable=SC2086 # a list
    counts=$(sh "$top/build-aux/count-tests.sh" . $tests)
    printf '%s\n' "$counts" | sed '$s/ \(.*\)/ passed, \1 failed/; s/^/# /'
    is "${counts##* }" 0 "no case fails"
}
