#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check-bundling.sh: tests how bundle-libraries.sh finds the libraries that sdb loads on demand.
. "${srcdir:-.}/tests/infra/package/common.sh"
PATH=$PATH:/sbin:/usr/sbin
require cc patchelf dpkg-query ldconfig

native=$(realpath "$(cc -print-file-name=libz.so.1)")
cp "$native" foreign.so
printf '\377\377' | dd of=foreign.so bs=1 seek=18 conv=notrunc status=none
echo 'const char *names[] = {"libz.so.1", "libz.so.99"};' >module.c
mkdir mock && printf '#!/bin/sh\ncat cache\n' >mock/ldconfig && chmod +x mock/ldconfig

# bundle_with LINE...: bundles a module while ldconfig prints these lines.
bundle_with()
{
    printf '%s\n' "$@" >cache
    rm -rf libraries && cc -shared -fPIC module.c -o module.so
    run env PATH="${work:?}/mock:$PATH" sh "${top:?}/bindings/packaging/bundle-libraries.sh" \
        -l libz libraries licenses module.so
}

foreign="libz.so.1 (libc6,64bit) => $PWD/foreign.so"
bundle_with
like "${status:?}:${err?}" '1:*cannot bundle libz.so.1*' "a missing library is an error"
bundle_with "$foreign"
like "$status:$err" '1:*cannot bundle libz.so.1*' "a library of another architecture is not used"
bundle_with "$foreign" "libz.so.1 (libc6) => $native"
is "$status:$(ls libraries)" 0:sdb-libz.so.1 "one version for this architecture is enough"
done_testing
