/* SPDX-License-Identifier: Apache-2.0 */
/* topic_json.h: the JSON that both the HTTP routes and the SQL functions of topics accept. */
#ifndef SDB_SERVICES_MESSAGING_TOPIC_STORE_TOPIC_JSON_H
#define SDB_SERVICES_MESSAGING_TOPIC_STORE_TOPIC_JSON_H

#include <sdb/topic.h>

#include "engine/text/json_fields.h"

sdb_status sdb__topic_parse_options(struct json object, sdb_topic_options *out_options);
/* The bytes of a string, or the text of any other value. They are in the JSON or in the arena. */
sdb_status sdb__topic_parse_bytes(struct json value, struct arena *arena, sdb_slice *out_bytes);
/* `fields` are "partition" and "headers". */
sdb_status sdb__topic_parse_extras(const struct json_field fields[2], struct arena *arena,
                                   sdb_topic_message *message);
/* `fields` are "producer" and "sequence". Without them, the name is NULL. */
sdb_status sdb__topic_parse_producer(const struct json_field fields[2], struct arena *arena,
                                     sdb_topic_producer *out_producer);
/* Seeks to {"offset": N}, {"time_ms": N} or {"end": true}, in one "partition" or in all. */
sdb_status sdb__topic_seek_json(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                struct json target);

#endif
