# SPDX-License-Identifier: Apache-2.0
# sdb_features.m4: turns features.m4 into --with-features, build-aux/features.am and the lists of
# descriptors in feature_lists.h.

# SDB_FEATURE(NAME, NEEDS, FOLDERS, DESCRIPTORS, SQL-NAMES, TOOL-NAMES)
AC_DEFUN([SDB_FEATURE], [
  m4_append([sdb_feature_names], [$1], [ ])
  sdb_needs_$1='m4_normalize([$2])'
  sdb_descriptors_$1='m4_normalize([$4])'
  sdb_words_$1='m4_normalize([$5])'
  sdb_tool_names_$1='m4_normalize([$6])'
  m4_append([sdb_feature_rules], ['if FEATURE_]m4_toupper([$1])[' ])
  m4_foreach_w([sdb_folder], [$3], [m4_append([sdb_feature_rules],
    m4_bmatch(sdb_folder, [/\(http\|s3\)$],
      ['if WITH_SERVER' 'include sdb_folder/local.am' endif ], ['include sdb_folder/local.am' ]))])
  m4_append([sdb_feature_rules], [endif ])
])

# SDB_CHOOSE_FEATURES: reads --with-features, and adds what those features need.
AC_DEFUN([SDB_CHOOSE_FEATURES], [
  m4_syscmd([printf '%s\n' ]m4_defn([sdb_feature_rules])[ >build-aux/features.new &&
    { cmp -s build-aux/features.new build-aux/features.am ||
      cp build-aux/features.new build-aux/features.am; }; rm -f build-aux/features.new])
  AC_ARG_WITH([features], [AS_HELP_STRING([--with-features=LIST], [all (the default), or some of
    these, with commas: ]m4_defn([sdb_feature_names]))], [], [with_features=all])
  sdb_all_features='sdb_feature_names'
  sdb_features=sql
  sdb_has_feature() { AS_CASE([" $sdb_features "], [*" $[1] "*], [return 0], [return 1]); }
  sdb_add_features()
  {
    for sdb_name; do
      AS_CASE([" $sdb_all_features "], [*" $sdb_name "*], [],
        [AC_MSG_ERROR([unknown feature "$sdb_name"; the features are: $sdb_all_features])])
      sdb_has_feature $sdb_name && continue
      sdb_features="$sdb_features $sdb_name"
      eval "sdb_add_features \$sdb_needs_$sdb_name"
    done
  }
  for sdb_given in `echo "$with_features" | tr , ' '`; do
    AS_CASE([$sdb_given], [all | yes], [with_features=all; sdb_add_features $sdb_all_features],
      [kv | no | none], [], [sdb_add_features "$sdb_given"])
  done
])

# SDB_DROP_FEATURE(NAME, WHY): leaves out a feature and those that need it, unless it was asked for.
AC_DEFUN([SDB_DROP_FEATURE], [
  AS_IF([sdb_has_feature $1 && test "$with_features" != all],
    [AC_MSG_ERROR([the feature $1 needs $2])])
  sdb_features=`for sdb_each in $sdb_features; do
    sdb_features=
    sdb_add_features $sdb_each
    sdb_has_feature $1 || printf '%s ' $sdb_each
  done`
])

# SDB_OUTPUT_FEATURES
AC_DEFUN([SDB_OUTPUT_FEATURES], [
  m4_foreach_w([sdb_one], m4_defn([sdb_feature_names]),
    [AM_CONDITIONAL([FEATURE_]m4_toupper(sdb_one), [sdb_has_feature sdb_one])
  ])
  FEATURES= SQL_FEATURES= SERVICE_FEATURES= TOOL_FEATURES= MISSING_FEATURES= TOOL_NAMES=
  for sdb_name in $sdb_all_features; do
    eval "sdb_descriptors=\$sdb_descriptors_$sdb_name sdb_words=\$sdb_words_$sdb_name"
    eval "sdb_tool_names=\$sdb_tool_names_$sdb_name"
    sdb_missing=
    AS_CASE([$sdb_descriptors], [*client:*], [sdb_has_feature server || sdb_missing=server])
    sdb_has_feature $sdb_name || sdb_missing=$sdb_name
    TOOL_NAMES="$TOOL_NAMES X(\"$sdb_tool_names\", \"$sdb_missing\")"
    AS_IF([sdb_has_feature $sdb_name], [FEATURES="${FEATURES:+$FEATURES }$sdb_name"],
      [MISSING_FEATURES="$MISSING_FEATURES X(\"$sdb_name\", \"$sdb_words\")"; continue])
    for sdb_each in $sdb_descriptors; do
      sdb_entry="X(${sdb_each@%:@*:})"
      AS_CASE([$sdb_each], [sql:*], [SQL_FEATURES="$SQL_FEATURES $sdb_entry"],
        [service:*], [SERVICE_FEATURES="$SERVICE_FEATURES $sdb_entry"],
        [client:*], [sdb_has_feature server && TOOL_FEATURES="$TOOL_FEATURES $sdb_entry"],
        [tool:*], [TOOL_FEATURES="$TOOL_FEATURES $sdb_entry"],
        [AC_MSG_ERROR([features.m4: $sdb_each is not a descriptor])])
    done
  done
  AC_SUBST([FEATURES])
  AC_SUBST([SQL_FEATURES])
  AC_SUBST([SERVICE_FEATURES])
  AC_SUBST([TOOL_FEATURES])
  AC_SUBST([TOOL_NAMES])
  AC_SUBST([MISSING_FEATURES])
  AC_CONFIG_FILES([feature_lists.h:build-aux/feature_lists.in])
])
