# SPDX-License-Identifier: Apache-2.0
# Sourced at the top of the source tree: compiles through ccache, if Debian's package is installed.
# All clones on a machine share the objects. CCACHE_DISABLE=1 turns the cache off.
if [ -d /usr/lib/ccache ]; then
    PATH=/usr/lib/ccache:$PATH
    export CCACHE_BASEDIR="$PWD" CCACHE_NOHASHDIR=1 CCACHE_INODECACHE=1
    # ccache needs this for the tests' precompiled header. No source uses __DATE__ or __TIME__.
    export CCACHE_SLOPPINESS=pch_defines,time_macros
fi
