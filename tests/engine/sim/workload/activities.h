/* SPDX-License-Identifier: Apache-2.0 */
/* activities.h: the activities that a seed chooses from. sim_client.c lists them. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_ACTIVITIES_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_ACTIVITIES_H

#include "tests/engine/sim/workload/world.h"

extern const struct activity range_writers, snapshot_readers, point_readers, change_streams;
extern const struct activity list_appenders, quota_keepers, keyspace_replacers, administrators;
extern const struct activity keyspace_swappers, format_users;
extern const struct activity http_clients, number_takers, register_users, blind_overwriters;
extern const struct activity sql_writers, sql_readers, schema_changers, sql_contenders;
extern const struct activity attached_writers, sql_view_writers, secret_erasers, blob_users;
extern const struct activity slow_committers, long_retriers, lease_holders, name_racers;
extern const struct activity wait_cancellers, queue_watchers, value_borrowers;
extern const struct activity memory_rivals;
extern const struct activity filter_users;
extern const struct activity value_compressors;
extern const struct activity message_senders, job_workers, once_workers, lock_waiters, shard_users;

/* Whether the seed turns secure delete on, which rules out compression dictionaries. */
bool erases_secrets(void);
/* Whether the seed shards names, after which sdb_kinds_copy refuses the database. */
bool shards_names(void);
/* Whether the seed starts shard groups, which has the same effect. */
bool starts_shards(void);

#endif
