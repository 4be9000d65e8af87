# SPDX-License-Identifier: Apache-2.0
# The features that ./configure --with-features chooses from. Each entry has:
#
#   1. its name, which is also the Automake conditional FEATURE_NAME
#   2. the features that it needs
#   3. its folders, whose local.am files are included
#   4. its descriptors: sql:X is `struct sql_feature sdb__feature_X`, service:X is
#      `struct service sdb__service_X`, and tool:X is `struct tool_feature tool_feature_X`;
#      client:X is a tool:X that is built only with the server
#   5. its names in SQL, where * ends a prefix, so that a build without it can say what is missing
#   6. its names in the sdb program, for the same purpose: commands, the COMMAND:--option that it
#      adds to the commands of others, the .formats of import and export, and the PLACE:WORD that
#      other callers of features_require ask for
#
# Services start in this order, and their routes are matched in it. They, and the folders named
# http or s3, are built only with the server. "sql" is always built.
SDB_FEATURE([sql], [], [tools/commands/files/convert tools/commands/replication/replica
  sql-lite-frontend/models/keyspace], [sql:convert sql:server_data tool:kv tool:transfer
  tool:convert tool:recovery tool:maintenance tool:about tool:replica sql:dbstat sql:keyspace])
SDB_FEATURE([rados], [], [tools/commands/rados], [tool:rados], [], [rados])
SDB_FEATURE([text], [], [index/inverted sql-lite-frontend/models/text], [sql:text], [fts5*
  fts3* fts4* fulltext])
SDB_FEATURE([geo], [], [index/geo sql-lite-frontend/models/geo sql-lite-frontend/models/spatial],
  [sql:geo sql:spatial], [st_* rtree* spatial quadtree gist geography geometry geometrytype])
SDB_FEATURE([vector], [], [index/ann sql-lite-frontend/models/vector], [sql:vector], [vector*
  l1_distance l2_* cosine_distance inner_product hamming_distance jaccard_distance binary_quantize
  subvector libsql_vector_idx])
SDB_FEATURE([import], [], [sql-lite-frontend/files/import tools/commands/files/import],
  [sql:import tool:import], [read_csv read_json read_geojson read_xlsx copy read_csv_auto
  read_json_auto], [import:table import:--range export:--exact shell:export:--exact])
SDB_FEATURE([column], [], [index/column sql-lite-frontend/models/column
  tools/commands/models/column], [sql:column tool:column], [column column_stats])
SDB_FEATURE([parquet], [import], [engine/formats/parquet sql-lite-frontend/files/parquet
  tools/commands/files/parquet], [sql:parquet tool:parquet], [read_parquet], [.parquet
  export:--row-group shell:export:--row-group export:--parquet-version
  shell:export:--parquet-version export:--nanoseconds shell:export:--nanoseconds export:--geometry
  shell:export:--geometry])
SDB_FEATURE([series], [], [index/series sql-lite-frontend/models/series
  tools/commands/models/series], [sql:series tool:series], [series series_* time_bucket* epoch_ns
  first last increase rate interpolate locf], [.influx .lp .lp.gz .lp.zst import:--precision
  export:--precision import:--skip-strings])
SDB_FEATURE([document], [text geo vector], [index/document sql-lite-frontend/models/document
  sql-lite-frontend/models/pipeline tools/commands/models/document], [sql:document sql:pipeline
  tool:document], [collection doc_* jsonpath_*], [doc import:--collection export:--collection
  export:--canonical])
SDB_FEATURE([graph], [], [index/graph sql-lite-frontend/models/graph sql-lite-frontend/models/cypher
  tools/commands/models/graph tools/commands/models/cypher], [sql:graph sql:cypher tool:graph
  tool:cypher], [graph graph_* cypher], [cypher .graphml .dot .gv shell:cypher shell:match
  shell:optional shell:return shell:unwind import:--graph export:--graph import:--nodes
  import:--edges])
SDB_FEATURE([archive], [], [services/replication/archive/store tools/commands/replication/archive],
  [tool:archive], [], [archive url:s3])
SDB_FEATURE([server], [archive document graph parquet series], [engine/net services/core
  services/client services/server services/protocols/rest services/protocols/metrics
  services/protocols/live services/cluster/peer
  services/cluster/node services/cluster/members services/cluster/shard services/cluster/gossip
  services/cluster/backup
  services/cluster/prepared services/replication/replica services/replication/crdt
  services/replication/archive/http tools/commands/server tools/commands/cluster/members],
  [service:cluster service:shard service:cluster_backup
  service:gossip service:archive service:replica service:kv
  service:query service:prepared service:docs service:series service:crdt service:clocks
  service:system service:live service:outbound tool:server tool:cluster], [], [serve token s3
  statements cluster replica url:http])
SDB_FEATURE([redis], [server topics geo], [services/protocols/resp services/protocols/resp/types
  services/protocols/resp/admin services/protocols/resp/script services/protocols/resp/import
  services/protocols/resp/sql tools/commands/protocols/resp],
  [sql:redis service:resp tool:resp],
  [redis_keys redis_members redis_streams redis_entries redis_keyspaces], [serve:--resp])
SDB_FEATURE([libsql], [server], [services/protocols/hrana], [service:hrana])
SDB_FEATURE([sync], [], [services/replication/multileader/store
  services/replication/multileader/http tools/commands/replication/multileader], [service:sync
  tool:sync], [], [sync])
SDB_FEATURE([leaderless], [server sync], [services/replication/leaderless], [service:leaderless])
SDB_FEATURE([locks], [server], [services/cluster/locks tools/commands/cluster/locks], [service:locks
  tool:lock], [], [lock])
SDB_FEATURE([sagas], [], [services/messaging/saga/store services/messaging/saga/sql
  services/messaging/saga/http tools/commands/messaging/saga], [sql:sagas service:saga client:saga],
  [], [saga])
SDB_FEATURE([queues], [], [services/messaging/queue/store services/messaging/queue/sql
  services/messaging/queue/http tools/commands/messaging/queue], [sql:queues service:outbox
  service:queues client:queue], [queue_*], [queue])
SDB_FEATURE([notifications], [queues], [services/messaging/notify/store
  services/messaging/notify/sql services/messaging/notify/http tools/commands/messaging/notify],
  [sql:notifications service:notify service:notify_hooks client:notify], [notify_*], [notify])
SDB_FEATURE([jobs], [queues], [services/messaging/scheduler/store
  services/messaging/scheduler/sql services/messaging/scheduler/http
  tools/commands/messaging/scheduler], [sql:jobs service:scheduler client:jobs], [job_* cron_*],
  [jobs])
SDB_FEATURE([topics], [queues], [services/messaging/topic/store services/messaging/topic/sql
  services/messaging/topic/http tools/commands/messaging/topic], [sql:topics service:topic
  client:topic], [topic_*], [topic])
SDB_FEATURE([search], [server], [services/web/search tools/commands/web/search], [service:search
  tool:search], [], [search serve:--search])
SDB_FEATURE([links], [server], [services/web/links tools/commands/web/links], [service:links
  tool:links], [], [serve:--links])
SDB_FEATURE([discovery], [server], [services/cluster/discovery tools/commands/cluster/discovery],
  [service:discovery service:dns tool:discovery], [], [serve:--dns])
SDB_FEATURE([balancer], [discovery], [services/web/balancer tools/commands/web/balancer],
  [service:balancer tool:balancer], [], [serve:--balance])
SDB_FEATURE([gateway], [balancer], [services/web/translate services/web/gateway
  tools/commands/web/gateway], [service:gateway tool:gateway], [], [serve:--gateway])
SDB_FEATURE([events], [], [services/messaging/events/store services/messaging/events/sql
  services/messaging/events/http tools/commands/messaging/events], [sql:events service:events
  client:events], [events_* projection*], [events])
SDB_FEATURE([objects], [], [services/objects/store services/objects/sql services/objects/http
  services/objects/s3 tools/commands/objects], [sql:objects service:objects service:object_drive
  service:s3 client:objects], [bucket_* object_*], [objects serve:--s3])
SDB_FEATURE([chat], [server notifications objects], [services/web/chat tools/commands/web/chat],
  [service:chat tool:chat], [], [serve:--chat])
SDB_FEATURE([console], [server], [services/console], [service:console])
