/* SPDX-License-Identifier: Apache-2.0 */
/*
 * merge_extensions.c: the merge operators of higher layers. The list is the same in every build and
 * program, because recovery must be able to replay any log.
 */
#include "index/kv/core/merge.h"
#include "index/kv/extras/crdt_key.h"
#include "index/kv/txn/sequence_rows.h"

const struct merge_extension *const sdb__merge_extensions[] = {&sdb__merge_crdt,
                                                               &sdb__merge_sequence, NULL};
