/* SPDX-License-Identifier: Apache-2.0 */
/* old_nocase_keys.h: searches the NOCASE keys in which releases up to 0.2.0 stored a NUL. */
#ifndef SDB_SQL_LEGACY_EXEC_OLD_NOCASE_KEYS_H
#define SDB_SQL_LEGACY_EXEC_OLD_NOCASE_KEYS_H

#include "sql-lite-frontend/exec/key_search.h"

/* Ends s->key with the bytes of a NOCASE text that has a NUL. SDB_INVALID: they are ambiguous. */
SDB_MUST_USE sdb_status sdb__nocase_find_part(struct label_search *s);

#endif
