/* SPDX-License-Identifier: Apache-2.0 */
/* wal_stage.h: a very large body, written to the disk while others go on appending. */
#ifndef SDB_WAL_WAL_STAGE_H
#define SDB_WAL_WAL_STAGE_H

#include "wal/wal.h"

enum { WAL_STAGE_HEAD_MAX = 32 * 1024 };

struct wal_stage;

/*
 * Writes all of a body but its head, which is `size` bytes from `give`. Any thread. Returns NULL if
 * that fails or does not suit this log or size; the body can still be appended as usual.
 */
struct wal_stage *sdb__wal_stage(struct wal *wal, uint64_t size, wal_give_fn give, void *context);

/*
 * For the appender: appends `head`, of at most WAL_STAGE_HEAD_MAX bytes, and the staged rest as one
 * body, which is then durable. SDB_END: the log has outgrown the stage, and nothing was appended.
 * Otherwise it fails like sdb__wal_append.
 */
SDB_MUST_USE sdb_status sdb__wal_stage_append(struct wal_stage *stage, struct wal_piece head,
                                              uint64_t *out_end);

/* Removes the files unless they were appended. Accepts NULL. */
void sdb__wal_stage_free(struct wal_stage *stage);

#endif
