# SPDX-License-Identifier: Apache-2.0
# sdb.m4: the questions that configure asks more than once.

# SDB_FLAG(FLAG, VARIABLE): adds FLAG to VARIABLE when the compiler knows it. Clang only warns about
# flags it does not know, hence -Werror while asking.
AC_DEFUN([SDB_FLAG], [
  AS_VAR_PUSHDEF([sdb_known], [sdb_cv_flag_$1])
  AC_CACHE_CHECK([whether $CC knows $1], [sdb_known], [
    sdb_saved_CFLAGS=$CFLAGS
    CFLAGS="$CFLAGS -Werror $1"
    AC_COMPILE_IFELSE([AC_LANG_PROGRAM([], [])],
      [AS_VAR_SET([sdb_known], [yes])], [AS_VAR_SET([sdb_known], [no])])
    CFLAGS=$sdb_saved_CFLAGS
  ])
  AS_VAR_IF([sdb_known], [yes], [$2="$$2 $1"])
  AS_VAR_POPDEF([sdb_known])
])

# SDB_PEER(NAME, MODULE, HEADER, LIBRARY, FUNCTION): looks for an engine that the benchmark compares
# with, first by pkg-config (MODULE may be empty), then by header and library. Never an error. Gives
# NAME_CFLAGS, NAME_LIBS, HAVE_NAME (in C and in automake) and the shell variable have_NAME.
AC_DEFUN([SDB_PEER], [
  have_$1=no
  m4_ifval([$2], [PKG_CHECK_MODULES([$1], [$2], [have_$1=yes], [have_$1=no])])
  AS_IF([test "$have_$1" = no], [
    AC_CHECK_HEADER([$3], [
      sdb_saved_LIBS=$LIBS
      AC_CHECK_LIB([$4], [$5], [have_$1=yes $1_LIBS=-l$4])
      LIBS=$sdb_saved_LIBS
    ])
  ])
  AS_IF([test "$have_$1" = yes],
    [AC_DEFINE([HAVE_$1], [1], [Define to 1 if the benchmark can be compared with $4.])])
  AC_SUBST([$1_CFLAGS])
  AC_SUBST([$1_LIBS])
  AM_CONDITIONAL([HAVE_$1], [test "$have_$1" = yes])
])

# SDB_REQUIRE(NAME, MODULE, DEBIAN-PACKAGE, WHAT-FOR): a required library. MODULE may name a minimum
# version, and is appended to REQUIRED_MODULES.
AC_DEFUN([SDB_REQUIRE], [
  PKG_CHECK_MODULES([$1], [$2], [],
    [AC_MSG_ERROR([sdb needs $2 for $4 (Debian: apt-get install $3)
$$1_PKG_ERRORS])])
  REQUIRED_MODULES="${REQUIRED_MODULES:+$REQUIRED_MODULES, }$2"
])

# SDB_OPTIONAL(NAME, OPTION, MODULE, HEADER, LIBRARY, FUNCTION, DEBIAN-PACKAGE, WHAT-FOR): a library
# that sdb uses if it is found: by pkg-config or, if MODULE is empty, by header and library.
# --with-OPTION makes its absence an error, and --without-OPTION ignores it.
AC_DEFUN([SDB_OPTIONAL], [
  AC_ARG_WITH([$2], [AS_HELP_STRING([--with-$2], [$8: yes, no, or auto (the default)])],
    [], [with_$2=auto])
  have_$1=no
  AS_IF([test "$with_$2" != no], [
    m4_ifval([$3], [PKG_CHECK_MODULES([$1], [$3], [have_$1=yes], [have_$1=no])],
      [AC_CHECK_HEADER([$4], [AC_CHECK_LIB([$5], [$6], [have_$1=yes $1_LIBS=-l$5])])])
  ])
  AS_IF([test "$with_$2$have_$1" = yesno],
    [AC_MSG_ERROR([$2 is missing (Debian: apt-get install $7)])])
  AS_IF([test "$have_$1" = yes], [AC_DEFINE([HAVE_$1], [1], [Define to 1 for $8.])],
    [$1_CFLAGS= $1_LIBS=])
  AC_SUBST([$1_CFLAGS])
  AC_SUBST([$1_LIBS])
  AM_CONDITIONAL([HAVE_$1], [test "$have_$1" = yes])
])
