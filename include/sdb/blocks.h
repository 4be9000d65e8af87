/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/blocks.h: all data structures, guards and identifiers that work without a database. The small
 * headers are the manual. For threads there are sdb/sync.h, sdb/lock.h and sdb/promise.h.
 */
#ifndef SDB_BLOCKS_H
#define SDB_BLOCKS_H

#include <sdb/cache.h>
#include <sdb/filter.h>
#include <sdb/guard.h>
#include <sdb/heap.h>
#include <sdb/id.h>
#include <sdb/ring.h>
#include <sdb/skiplist.h>
#include <sdb/table.h>
#include <sdb/trie.h>

#endif
