/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_fixture.h: members on simulated disks that share one log, without threads.
 *
 * An entry is committed as soon as it is in the log. A member applies it when the test says so, or
 * when one of its commits blocks.
 */
#ifndef SDB_TESTS_INDEX_REPLICATION_REPLICATION_FIXTURE_H
#define SDB_TESTS_INDEX_REPLICATION_REPLICATION_FIXTURE_H

#include <sdb/replication.h>

#include "tests/sql/sql_fixture.h"

enum { MEMBERS = 2, LOG_MAX = 1 << 20 };

struct member {
    struct group *group;
    struct io *io;
    sdb_options options;
    sdb_db *db;
    sdb_replication *replication;
    sdb_sql *sql;
    uint64_t fed; /* the last index that it was given */
};

struct group {
    struct member members[MEMBERS];
    struct member *leader, *follower;
    struct log_entry {
        uint64_t term;
        sdb_slice bytes;
        void *memory;
    } *log; /* from index 1 */
    uint64_t last_index, term;
    bool has_no_quorum; /* blocking commits time out */
    uint64_t piece_min_bytes; /* for members that are opened from now on */
    bool refuses;       /* the log takes no entry */
    void (*meanwhile)(void); /* called once, when the next commit is pending */
};

/* Member 0 leads. Entries have 1 KiB, and transactions spill at 32 KiB. */
void group_open(struct group *g);
void group_close(struct group *g);
/* Starts a term of the follower, which first applies the log. The old leader applies nothing. */
void group_switch(struct group *g);
void group_use_pieces(struct group *g, uint64_t min_bytes);
void group_append(struct group *g, uint64_t term, sdb_slice entry);
/* Drops the entries after `index`, which no member has been given. */
void group_truncate(struct group *g, uint64_t index);

void member_open(struct member *m);
void member_close(struct member *m);
/* Applies the log up to `index`, or to its end. */
void member_apply_to(struct member *m, uint64_t index);
void member_apply(struct member *m);
/* Loses what was not synced, as `seed` chooses, and opens it again. */
void member_crash(struct member *m, uint64_t seed);
/* Sends a snapshot in chunks. *out_transfer is complete and not yet installed. */
void member_receive(struct member *to, const struct member *from, sdb_transfer **out_transfer);
void member_install(struct member *to, const struct member *from);
sdb_replication_info member_info(const struct member *m);

/* A digest of the names, times to live, keys, values and expiries of all keyspaces. */
uint64_t content_digest(sdb_db *db);
uint64_t keyspace_digest(sdb_txn *txn, sdb_keyspace *keyspace);

TCase *damage_cases(void);
TCase *format_cases(void);
TCase *piece_cases(void);
TCase *random_cases(void);
TCase *snapshot_cases(void);

#endif
