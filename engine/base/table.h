/* SPDX-License-Identifier: Apache-2.0 */
/* table.h: what the engine may have of a hash table (sdb/table.h) that programs may not. */
#ifndef SDB_ENGINE_BASE_TABLE_H
#define SDB_ENGINE_BASE_TABLE_H

#include <stdbool.h>
#include <stdint.h>
#include <sdb/table.h>

enum { TABLE_HEAD = 8 }; /* bytes in front of a key that is lent */

/*
 * From now on keys are not copied: their bytes stay with the caller, unchanged until the key is
 * removed, or put again: then the new bytes take their place. The table writes the TABLE_HEAD bytes
 * in front of a key that is put, which begin at a multiple of four. For a table without keys.
 */
void sdb__table_borrow(sdb_table *table);
/* Has the slots of a key brought near, for who cannot guess whether it is there. */
void sdb__table_near(const sdb_table *table, sdb_slice key);

#endif
