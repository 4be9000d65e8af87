/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_survey.h: describes the pages of a keyspace, in its owner or in a guest. */
#ifndef SDB_INDEX_KV_READ_KEYSPACE_SURVEY_H
#define SDB_INDEX_KV_READ_KEYSPACE_SURVEY_H

#include <sdb/kv.h>

#include "index/btree/btree_survey.h"

enum { SURVEY_PATH_MAX = 1024 };

/* sdb__btree_survey of one of the keyspace's trees, numbered from 0. An LSM keyspace has many. */
SDB_MUST_USE sdb_status sdb__keyspace_survey(sdb_keyspace *keyspace, uint64_t tree,
                                             const char *parent, unsigned slot,
                                             struct page_survey *out);

#endif
