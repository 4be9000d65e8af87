/* SPDX-License-Identifier: Apache-2.0 */
/* lent_txn.h: the connection as the owner of the transaction that sdb_sql_txn returns. */
#ifndef SDB_SQL_API_LENT_TXN_H
#define SDB_SQL_API_LENT_TXN_H

#include "index/kv/core/txn_owner.h"

/* Its context is the sdb_sql. */
extern const struct txn_owner sdb__sql_txn_owner;

#endif
