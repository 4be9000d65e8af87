# SPDX-License-Identifier: Apache-2.0
# Sourced at the top of the source tree: compiles through ccache, if Debian's package is installed.
# All clones on a machine share the objects. CCACHE_DISABLE=1 turns the cache off.
if [ -d /usr/lib/ccache ]; then
    PATH=/usr/lib/ccache:$PATH
    export CCACHE_BASEDIR="$PWD" CCACHE_NOHASHDIR=1 CCACHE_INODECACHE=1
    # ccache needs this for the tests' precompiled header. No source uses __DATE__ or __TIME__.
    export CCACHE_SLOPPINESS=pch_defines,time_macros
    # The depend mode saves a run of the preprocessor for each miss. It does not see system headers,
    # so the versions of their packages are part of the key.
    CCACHE_NAMESPACE=$(sed -nE 's/^(\+|check|bench\??) ([^ ]+-dev) .*/\2/p' bootstrap |
        xargs dpkg-query -W libc6-dev linux-libc-dev check 2>/dev/null | cksum)
    export CCACHE_DEPEND=1 CCACHE_NAMESPACE
fi
