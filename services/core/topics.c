/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topics.c: a registry of named topics and their subscribers.
 *
 * Each subscription is on two lists, its topic's and its subscriber's, and in a hash table. Every
 * operation on one subscription therefore takes constant time.
 */
#include "services/core/topics.h"

#include "engine/base/mem.h"
#include "engine/base/status.h"

struct pair {
    const struct topic *topic;
    const struct subscriber *subscriber;
};

sdb_status sdb__topics_init(struct topics *topics, const sdb_allocator *allocator)
{
    *topics = (struct topics){.allocator = allocator};
    TRY(sdb_table_new(allocator, &topics->by_name));
    return sdb_table_new(allocator, &topics->by_pair);
}

void sdb__topics_done(struct topics *topics)
{
    sdb_table_free(topics->by_name);
    sdb_table_free(topics->by_pair);
    *topics = (struct topics){0};
}

struct topic *sdb__topics_find(const struct topics *topics, sdb_slice name)
{
    return sdb_table_get(topics->by_name, name);
}

struct subscription *sdb__topics_subscription(const struct topics *topics, sdb_slice name,
                                              const struct subscriber *subscriber)
{
    struct pair pair = {sdb__topics_find(topics, name), subscriber};

    return pair.topic ? sdb_table_get(topics->by_pair, (sdb_slice){&pair, sizeof pair}) : NULL;
}

/* Returns NULL without memory. */
static struct topic *create_topic(struct topics *topics, sdb_slice name)
{
    struct topic *topic = sdb__mem_alloc(topics->allocator, sizeof *topic + name.size);

    if (!topic) return NULL;
    if (name.size) memcpy(topic + 1, name.data, name.size);
    *topic = (struct topic){.name = {topic + 1, name.size}, .next = topics->first,
                            .link = &topics->first};
    if (sdb_table_put(topics->by_name, topic->name, topic, NULL) != SDB_OK) {
        sdb__mem_free(topics->allocator, topic);
        return NULL;
    }
    if (topic->next) topic->next->link = &topic->next;
    topics->first = topic;
    topics->count++;
    return topic;
}

static void remove_if_empty(struct topics *topics, struct topic *topic)
{
    if (topic->count) return;
    (void)sdb_table_del(topics->by_name, topic->name);
    *topic->link = topic->next;
    if (topic->next) topic->next->link = topic->link;
    topics->count--;
    sdb__mem_free(topics->allocator, topic);
}

sdb_status sdb__topics_subscribe(struct topics *topics, sdb_slice name,
                                 struct subscriber *subscriber)
{
    struct topic *topic = sdb__topics_find(topics, name);
    struct subscription *added;
    struct pair pair;

    if (sdb__topics_subscription(topics, name, subscriber)) return SDB_OK;
    if (!topic) topic = create_topic(topics, name);
    if (!topic) return FAIL(SDB_NOMEM, "out of memory for a topic");
    pair = (struct pair){topic, subscriber};
    added = sdb__mem_alloc(topics->allocator, sizeof *added);
    if (!added ||
        sdb_table_put(topics->by_pair, (sdb_slice){&pair, sizeof pair}, added, NULL) != SDB_OK) {
        if (added) sdb__mem_free(topics->allocator, added);
        remove_if_empty(topics, topic);
        return FAIL(SDB_NOMEM, "out of memory for a subscription");
    }
    *added = (struct subscription){topic,         subscriber,        topic->first,
                                   &topic->first, subscriber->first, &subscriber->first};
    if (topic->first) topic->first->link_in_topic = &added->next_in_topic;
    if (subscriber->first) subscriber->first->link_of_subscriber = &added->next_of_subscriber;
    topic->first = subscriber->first = added;
    topic->count++;
    subscriber->count++;
    return SDB_OK;
}

void sdb__topics_unsubscribe(struct topics *topics, struct subscription *subscription)
{
    struct subscription *s = subscription;
    struct pair pair = {s->topic, s->subscriber};

    (void)sdb_table_del(topics->by_pair, (sdb_slice){&pair, sizeof pair});
    *s->link_in_topic = s->next_in_topic;
    if (s->next_in_topic) s->next_in_topic->link_in_topic = s->link_in_topic;
    *s->link_of_subscriber = s->next_of_subscriber;
    if (s->next_of_subscriber) s->next_of_subscriber->link_of_subscriber = s->link_of_subscriber;
    s->topic->count--;
    s->subscriber->count--;
    remove_if_empty(topics, s->topic);
    sdb__mem_free(topics->allocator, s);
}

void sdb__topics_unsubscribe_all(struct topics *topics, struct subscriber *subscriber)
{
    struct subscription *next;

    for (struct subscription *s = subscriber->first; s; s = next) {
        next = s->next_of_subscriber;
        sdb__topics_unsubscribe(topics, s);
    }
}
