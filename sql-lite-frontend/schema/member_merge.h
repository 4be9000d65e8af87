/* SPDX-License-Identifier: Apache-2.0 */
/* member_merge.h: a list or struct type with the members of two others, from different files. */
#ifndef SDB_SQL_SCHEMA_MEMBER_MERGE_H
#define SDB_SQL_SCHEMA_MEMBER_MERGE_H

#include "sql-lite-frontend/schema/nested_type.h"

/* Merges `other` into a member, unless both are lists or both structs. False: they conflict. */
typedef bool (*member_merge_fn)(struct nested_field *member, struct strict other);

/*
 * Both types are lists, or both are structs with field names. Fields are matched by name, and those
 * that only `second` has come last. SDB_END: two members conflict.
 */
SDB_MUST_USE sdb_status sdb__members_merge(struct arena *owner, struct strict first,
                                           struct strict second, member_merge_fn merge,
                                           struct strict *out);
/* Whether two types of the same kind have structs, at any depth, that differ in their fields. */
bool sdb__fields_differ(struct strict first, struct strict second);
/* Whether a cast between the types may drop digits or a time of day, also in a member. */
bool sdb__type_may_round(struct strict from, struct strict to);

#endif
