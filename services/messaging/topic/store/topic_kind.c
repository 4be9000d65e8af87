/* SPDX-License-Identifier: Apache-2.0 */
/* topic_kind.c: topics and Redis streams as a kind of data. */
#include "index/model/data_kind.h"
#include "services/messaging/topic/store/topic_store.h"

static sdb_status report_topic(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    const size_t offset = strnlen(key.data, key.size) + 1;

    (void)value;
    if (offset > key.size) return topic_fail_damaged();
    return kind_item(scope, (sdb_slice){(const char *)key.data + offset, key.size - offset});
}

static sdb_status list_all_topics(struct kind_scope *scope)
{
    return sdb__kind_scan(scope, (sdb_slice){&(char){TOPIC_NAMES}, 1}, report_topic);
}

static sdb_status list_redis_streams(struct kind_scope *scope, const char *owner)
{
    const char *space = strcmp(owner, "redis") == 0 ? "" : owner;
    struct topic_key key;

    return sdb__kind_scan(scope, sdb__topic_name_key(&key, space, topic_text("")), report_topic);
}

static sdb_status check_topic_record(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    struct partition_head head;
    struct topic_record topic;
    struct topic_entry entry;

    (void)scope;
    if (kind_tag(key) == TOPIC_NAMES) return sdb__topic_decode(&value, &topic, sizeof topic);
    if (kind_tag(key) != TOPIC_DATA) return SDB_OK;
    key = (sdb_slice){(const char *)key.data + 1, key.size - 1};
    if (!topic_next_number(&key, &topic.id)) return topic_fail_damaged();
    if (kind_tag(key) == TOPIC_HEADS) return sdb__topic_decode(&value, &head, sizeof head);
    return kind_tag(key) == TOPIC_MESSAGES ? sdb__topic_decode_entry(0, value, &entry) : SDB_OK;
}

const struct data_kind sdb__kind_topics = {
    KIND_FACTS("topics-and-streams"), .keyspaces = KIND_NAMES(TOPIC_KEYSPACE),
    .list = list_all_topics, .list_keys_of = list_redis_streams, .check = check_topic_record};
