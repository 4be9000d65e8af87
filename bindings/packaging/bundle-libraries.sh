#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# bundle-libraries.sh [-l SONAME_PATTERN]... [-e FILE]... LIBRARIES LICENSES BINARY...
#
# Makes ELF files self-contained, as auditwheel does: copies their shared libraries into the folder
# LIBRARIES under private names, and patches the files in place to use those. Unlike auditwheel, it
# also serves an npm package, includes libraries that sdb loads with dlopen(), and adds licences.
#
#   -l   also bundle this library, if a binary names it
#   -e   also include the licence of this file, which a binary embeds
#
# The libraries in the folder $BUNDLE_FROM, if that is set, come before the system's. Each file must
# belong to a Debian or conda package. If $BUNDLE_GLIBC is set, no library may need a newer glibc.
#
# A private name is "sdb-" and the soname, which engine/base/dynamic_library.c tries first. Other
# code in the process therefore never gets a bundled library in place of its own. As in manylinux,
# glibc and the C++ runtime come from the system.
#
# Exit status 3: this machine lacks the tools, and nothing was changed.
set -eu
export LC_ALL=C PATH="$PATH:/sbin:/usr/sbin"
loaded='libsodium|libcrypto|libsnappy|libbrotli(enc|dec)|libexpat|libzip'
system='^(ld-linux.*|ld64|libc|libm|libdl|libpthread|librt|libresolv|libgcc_s|libstdc\+\+)\.so'
embedded=
here=$(dirname "$0")
while getopts l:e: option; do
    case $option in
    l) loaded="$loaded|$OPTARG" ;;
    e) embedded="$embedded $OPTARG" ;;
    *) exit 2 ;;
    esac
done
shift $((OPTIND - 1))
libraries=$1 licenses=$2
shift 2

fail()
{
    echo "bundle-libraries.sh: $*" >&2
    exit 1
}

# needed_by FILE: prints the sonames to bundle.
needed_by()
{
    patchelf --print-needed "$1" | sed -E "/$system/d"
}

# The next two take a real path. They write $licenses/$package.copyright, and set $source.
copy_debian_license()
{
    owner=$(dpkg-query -S "$1" "${1#/usr}" 2>/dev/null | sed -n '/^diversion/!{s/: .*//p;q}')
    [ -n "$owner" ] || fail "cannot find the licence of $1: no Debian package owns it"
    package=${owner%:*} source=$(dpkg-query -W -f '${source:Package} ${source:Version}' "$owner")
    copyright=/usr/share/doc/$package/copyright
    cp "$copyright" "$licenses/$package.copyright"
    for text in /usr/share/common-licenses/*; do
        if grep -qw "common-licenses/${text##*/}" "$copyright"; then cp "$text" "$licenses"; fi
    done
}

copy_conda_license()
{
    record=$(grep -lF "\"lib/${1##*/}\"" "${1%/lib/*}"/conda-meta/*.json) ||
        fail "cannot find the licence of $1: no conda package owns it"
    source=$(basename "$record" .json)
    package=${source%-*-*} source="conda-forge $source"
    texts=$(sed -n 's/.*"extracted_package_dir": "\([^"]*\)".*/\1/p' "$record")/info/licenses
    [ -d "$texts" ] || fail "cannot find the licence of $1: $texts is missing"
    find "$texts" -type f -print0 | sort -z | xargs -0 cat >"$licenses/$package.copyright"
}

# copy_license FILE: copies the licence texts of its package, and adds it to the index.
copy_license()
{
    path=$(realpath "$1")
    if [ -d "${path%/lib/*}/conda-meta" ]; then
        copy_conda_license "$path"
    else
        copy_debian_license "$path"
    fi
    spdx=$(awk -v name="${1##*/}" 'BEGIN { sub(/\.(so.*|a|js)$/, "", name) }
        $1 == name { sub(/^[^ ]* */, ""); print }' "$here/licenses.txt")
    [ -n "$spdx" ] || spdx=LicenseRef-$(printf %s "$package" | tr -c 'A-Za-z0-9.' -)
    printf '%s\t%s\t%s\t%s\n' "${1##*/}" "$package.copyright" "$source" "$spdx" >>"$licenses/INDEX"
}

# copy_library PATH COPY. Debian 12's expat needs glibc 2.36 only for arc4random_buf(). Its archive
# is linked again to take that function from libbsd, as expat's own --with-libbsd does.
copy_library()
{
    if [ "${1##*/}" = libexpat.so.1 ] && grep -qa 'GLIBC_2\.36' "$1"; then
        cc -shared -s -o "$2" -Wl,-z,defs,-z,relro,-z,now,-Bsymbolic \
            -Wl,--whole-archive -l:libexpat.a -Wl,--no-whole-archive -l:libbsd.so.0 && return
        echo "warning: cannot link expat with libbsd, so this package will need glibc 2.36" >&2
    fi
    install -m 755 "$1" "$2"
}

# replacement SONAME: prints its path in $BUNDLE_FROM, or fails.
replacement()
{
    [ -n "${BUNDLE_FROM:-}" ] && [ -f "$BUNDLE_FROM/$1" ] && echo "$BUNDLE_FROM/$1"
}

# relink FILE: bundles what it needs, and points it there. Old versions of patchelf can damage a
# file when one call makes several kinds of change.
relink()
(
    resolved=$(ldd "$1" 2>&1)
    replacements=
    for soname in $(needed_by "$1"); do
        bundle "$soname" "$(replacement "$soname" ||
            echo "$resolved" | awk -v name="$soname" '$1 == name { print $3 }')"
        replacements="$replacements --replace-needed $soname sdb-$soname"
    done
    # shellcheck disable=SC2086 # a list
    [ -z "$replacements" ] || patchelf $replacements "$1"
    patchelf --set-rpath "\$ORIGIN/$(realpath --relative-to="$(dirname "$1")" "$libraries")" "$1"
)

# bundle SONAME PATH
bundle()
{
    [ ! -e "$libraries/sdb-$1" ] || return 0
    [ -f "$2" ] || fail "cannot find $1"
    copy_library "$2" "$libraries/sdb-$1"
    copy_license "$2"
    relink "$libraries/sdb-$1"
    patchelf --set-soname "sdb-$1" "$libraries/sdb-$1"
}

# architecture FILE: prints the class, byte order and machine of an ELF file.
architecture()
{
    od -An -tx1 -j4 -N2 "$1" && od -An -tx1 -j18 -N2 "$1"
}

# find_library SONAME BINARY: prints the path of the library that the binary can load, if any.
find_library()
{
    if replacement "$1"; then return; fi
    # A replacement also stands for the library's other versions.
    if replacement "${1%.so.*}.so" >/dev/null; then return; fi
    ldconfig -p | awk -v name="$1" '$1 == name { print $NF }' | while read -r candidate; do
        [ "$(architecture "$candidate")" = "$(architecture "$2")" ] || continue
        echo "$candidate"
        break
    done
}

for tool in patchelf dpkg-query ldconfig; do
    command -v $tool >/dev/null && continue
    echo "warning: $tool is missing, so this package will need the libraries of this machine" >&2
    exit 3
done
mkdir -p "$libraries" "$licenses"
printf 'file\tlicence\tsource package\tSPDX\n' >"$licenses/INDEX"
names=$(grep -aohE "($loaded)\\.so\\.[0-9]+" "$@" | sort -u)
bundled=
for name in $names; do
    found=$(find_library "$name" "$1")
    [ -n "$found" ] || continue
    bundle "$name" "$found"
    bundled="$bundled ${name%.so.*} "
done
# A binary may name several versions of a library, and needs one of them.
for name in $names; do
    case $bundled in
    *" ${name%.so.*} "*) ;;
    *) fail "cannot bundle $name: ldconfig lists none for this architecture; install its package" ;;
    esac
done
for binary; do relink "$binary"; done
for file in $embedded; do copy_license "$file"; done
if [ -n "${BUNDLE_GLIBC:-}" ]; then
    needed=$(sh "$here/describe.sh" glibc "$libraries")
    [ "${needed#2.}" -le "${BUNDLE_GLIBC#2.}" ] ||
        fail "a bundled library needs glibc $needed, but the target is $BUNDLE_GLIBC"
fi
