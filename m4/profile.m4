# SPDX-License-Identifier: Apache-2.0
# SDB_PROFILE_GUIDED: --enable-profile-guided (build-aux/profile/README.md). Sets
# sdb_profile_guided to "yes", or to "no" with the reason if the option was given.
AC_DEFUN([SDB_PROFILE_GUIDED], [
  AC_ARG_ENABLE([profile-guided],
    [AS_HELP_STRING([--enable-profile-guided], [optimize the libraries with the profile of a
      training run; needs gcc 11 or later])], [], [enable_profile_guided=no])
  AC_SUBST([PROFILE_GENERATE_CFLAGS], ['-fprofile-generate -fprofile-update=prefer-atomic'])
  dnl A background thread may still be counting when the program exits, hence the correction.
  dnl By default, code is optimized for size unless it ran 1/10,000 as often as the hottest loop.
  PROFILE_USE_CFLAGS='-fprofile-use -fprofile-partial-training -fprofile-correction'
  PROFILE_USE_CFLAGS="$PROFILE_USE_CFLAGS --param=hot-bb-count-fraction=1000000"
  dnl Duplicated paths that never run cause false warnings. The ordinary build gives the true ones.
  PROFILE_USE_CFLAGS="$PROFILE_USE_CFLAGS -Wno-maybe-uninitialized -Wno-stringop-overflow"
  AC_SUBST([PROFILE_USE_CFLAGS], ["$PROFILE_USE_CFLAGS -Werror=missing-profile"])
  sdb_profile_guided=no
  AS_IF([test "$enable_profile_guided" != no], [
    AS_IF([test -n "$MODE_CFLAGS$CORE_CFLAGS" || test "$enable_unity_build" = yes],
      [AC_MSG_ERROR([--enable-profile-guided cannot be combined with a unity build, CORE_CFLAGS,
        sanitizers, coverage, fuzzers or the simulator])])
    AC_MSG_CHECKING([whether the build can be profile-guided])
    AS_IF([test "$cross_compiling" = yes],
      [sdb_profile_guided='no, because a cross build cannot run the training'],
      [_SDB_TRY_PROFILE], [sdb_profile_guided=yes],
      [sdb_profile_guided="no, because $CC failed a trial; it needs gcc 11 or later"])
    AC_MSG_RESULT([$sdb_profile_guided])
    AS_IF([test "$sdb_profile_guided" != yes], [AC_MSG_WARN([profile-guided: $sdb_profile_guided])])
  ])
  AM_CONDITIONAL([PROFILE_GUIDED], [test "$sdb_profile_guided" = yes])
])

# A shell condition: instruments, runs and recompiles a small program, as the makefile would.
AC_DEFUN([_SDB_TRY_PROFILE], [(
  export CCACHE_DISABLE=1
  sdb_compile="$CC $CPPFLAGS $CFLAGS -dumpbase conftest-profile conftest.c -c"
  echo 'int main(int argc, char **argv) { return argc > 1 && !*argv; }' >conftest.c
  $sdb_compile $PROFILE_GENERATE_CFLAGS -o conftest-first.o &&
    $CC $CFLAGS $LDFLAGS conftest-first.o -lgcov -o conftest$EXEEXT && ./conftest$EXEEXT &&
    test -f conftest-profile.gcda && $sdb_compile $PROFILE_USE_CFLAGS -o conftest-second.o
  sdb_status=$?
  rm -f conftest.c conftest$EXEEXT conftest-*
  exit $sdb_status
) >&AS_MESSAGE_LOG_FD 2>&1])
