/* SPDX-License-Identifier: Apache-2.0 */
/* schema_keyspace.h: the name of the keyspace in which SQL defines its tables. */
#ifndef SDB_INDEX_KV_CORE_SCHEMA_KEYSPACE_H
#define SDB_INDEX_KV_CORE_SCHEMA_KEYSPACE_H

#define SCHEMA_KEYSPACE "sql/schema"

#endif
