/* SPDX-License-Identifier: Apache-2.0 */
/*
 * packing.h: how a keyspace's pages are packed, as options, in the catalog and in the log.
 *
 * Everywhere inside it is one number: algorithm (enum pack_algorithm) in bits 0…7, level in bits
 * 8…15. 0 is a keyspace without compression. As it was made, in the catalog and in the log, a
 * keyspace has in bits 16…23 what tree it is: 0 a B+tree, otherwise 1 + enum lsm_strategy,
 * which is enum sdb_engine; and in bits 24…31 how many first bytes of keys its filters know.
 */
#ifndef SDB_INDEX_KV_PACKING_H
#define SDB_INDEX_KV_PACKING_H

#include <stdbool.h>
#include <sdb/kv.h>

#include "engine/pager/pack.h"

enum { PACKING_SIZE = 4, PACKING_MASK = 0xffff }; /* bytes of it in the log, little-endian */
enum { PACKING_ENGINE = 16, PACKING_PREFIX = 24 };

/* What tree a keyspace is, as enum sdb_engine. */
static inline uint32_t packing_engine(uint32_t packing) { return packing >> PACKING_ENGINE & 0xff; }
/* sdb_keyspace_options.filter_prefix */
static inline uint32_t packing_prefix(uint32_t packing) { return packing >> PACKING_PREFIX; }

/* True if there can be such a number. */
bool sdb__packing_is_known(uint32_t packing);

/* The number for options (NULL: the defaults); SDB_INVALID for senseless ones. */
SDB_MUST_USE sdb_status sdb__packing_of_options(const sdb_keyspace_options *options,
                                                uint32_t *out_packing);

/* For pager_options.packing; the context is the sdb_db. */
struct packing sdb__packing_of_page(void *context, const uint8_t *data, uint32_t page_size);

#endif
