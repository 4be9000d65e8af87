/* SPDX-License-Identifier: Apache-2.0 */
/* nested_canonical.h: recognizes JSON that a cast to a list or struct would leave as it is. */
#ifndef SDB_SQL_TYPES_NESTED_CANONICAL_H
#define SDB_SQL_TYPES_NESTED_CANONICAL_H

#include "sql-lite-frontend/types/nested_value.h"

/*
 * Whether text, which is not empty but may be malformed, is already the member that a cast from
 * JSON to the field's type writes. For unusual text it returns false, even if that is so.
 */
bool sdb__json_is_canonical_member(struct json text, const struct nested_field *field);

#endif
