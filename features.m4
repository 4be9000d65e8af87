# SPDX-License-Identifier: Apache-2.0
# The features that ./configure --with-features chooses from. Each entry has:
#
#   1. its name, which is also the Automake conditional FEATURE_NAME
#   2. the features that it needs
#   3. its folders, whose local.am files are included
#   4. its descriptors: sql:X is `struct sql_feature sdb__feature_X`, service:X is
#      `struct service sdb__service_X`, and tool:X is `struct tool_feature tool_feature_X`
#   5. its names in SQL, where * ends a prefix, so that a build without it can say what is missing
#
# Services start in this order, and their routes are matched in it. They, and the folders named
# http or s3, are built only with the server. "sql" is always built.
SDB_FEATURE([sql], [], [], [sql:convert sql:server_data])
SDB_FEATURE([rados])
SDB_FEATURE([text], [], [index/inverted sql-lite-frontend/models/text], [sql:text], [fts5*
  fulltext])
SDB_FEATURE([geo], [], [index/geo sql-lite-frontend/models/geo sql-lite-frontend/models/spatial],
  [sql:geo sql:spatial], [st_* rtree* spatial quadtree])
SDB_FEATURE([import], [], [sql-lite-frontend/files/import], [sql:import], [read_csv read_json])
SDB_FEATURE([column], [], [index/column sql-lite-frontend/models/column], [sql:column], [column
  column_stats])
SDB_FEATURE([parquet], [import], [engine/formats/parquet sql-lite-frontend/files/parquet],
  [sql:parquet], [read_parquet])
SDB_FEATURE([series], [], [index/series sql-lite-frontend/models/series], [sql:series], [series
  series_* time_bucket* epoch_ns first last increase rate interpolate locf])
SDB_FEATURE([document], [text], [index/document sql-lite-frontend/models/document
  sql-lite-frontend/models/pipeline], [sql:document sql:pipeline], [collection doc_* jsonpath_*])
SDB_FEATURE([graph], [], [index/graph sql-lite-frontend/models/graph
  sql-lite-frontend/models/cypher], [sql:graph sql:cypher], [graph graph_* cypher])
SDB_FEATURE([archive], [], [services/replication/archive/store])
SDB_FEATURE([server], [archive document graph series], [engine/net services/core services/client
  services/server services/protocols/rest services/protocols/live services/cluster/peer
  services/cluster/node services/cluster/members services/cluster/shard services/cluster/gossip
  services/cluster/prepared services/replication/replica services/replication/crdt
  services/replication/archive/http], [service:cluster service:shard service:gossip service:archive
  service:replica service:kv service:query service:prepared service:docs service:series service:crdt
  service:clocks service:system service:live service:outbound])
SDB_FEATURE([redis], [server topics], [services/protocols/resp], [service:resp])
SDB_FEATURE([sync], [], [services/replication/multileader/store
  services/replication/multileader/http], [service:sync])
SDB_FEATURE([leaderless], [server sync], [services/replication/leaderless], [service:leaderless])
SDB_FEATURE([locks], [server], [services/cluster/locks], [service:locks])
SDB_FEATURE([sagas], [], [services/messaging/saga/store services/messaging/saga/sql
  services/messaging/saga/http], [sql:sagas service:saga])
SDB_FEATURE([queues], [], [services/messaging/queue/store services/messaging/queue/sql
  services/messaging/queue/http], [sql:queues service:outbox service:queues], [queue_*])
SDB_FEATURE([notifications], [queues], [services/messaging/notify/store
  services/messaging/notify/sql services/messaging/notify/http], [sql:notifications service:notify
  service:notify_hooks], [notify_*])
SDB_FEATURE([jobs], [queues series], [services/messaging/scheduler/store
  services/messaging/scheduler/sql services/messaging/scheduler/http], [sql:jobs service:scheduler],
  [job_* cron_*])
SDB_FEATURE([topics], [queues], [services/messaging/topic/store services/messaging/topic/sql
  services/messaging/topic/http], [sql:topics service:topic], [topic_*])
SDB_FEATURE([search], [server], [services/web/search], [service:search])
SDB_FEATURE([links], [server], [services/web/links], [service:links])
SDB_FEATURE([discovery], [server], [services/cluster/discovery], [service:discovery service:dns])
SDB_FEATURE([balancer], [discovery], [services/web/balancer], [service:balancer])
SDB_FEATURE([gateway], [balancer], [services/web/translate services/web/gateway], [service:gateway])
SDB_FEATURE([events], [], [services/messaging/events/store services/messaging/events/sql
  services/messaging/events/http], [sql:events service:events], [events_* projection*])
SDB_FEATURE([objects], [], [services/objects/store services/objects/sql services/objects/http
  services/objects/s3], [sql:objects service:objects service:object_drive service:s3], [bucket_*
  object_*])
SDB_FEATURE([chat], [server notifications objects], [services/web/chat], [service:chat])
SDB_FEATURE([console], [server], [services/console], [service:console])
