/* SPDX-License-Identifier: Apache-2.0 */
/* topics.h: a registry of named topics and their subscribers, for publish and subscribe. */
#ifndef SDB_SERVICES_CORE_TOPICS_H
#define SDB_SERVICES_CORE_TOPICS_H

#include <sdb/table.h>

struct topic;

/* A member of up to one subscription for each topic. Zero it, then set `context`. */
struct subscriber {
    void *context;
    size_t count;
    struct subscription *first;
};

struct subscription {
    struct topic *topic;
    struct subscriber *subscriber;
    struct subscription *next_in_topic, **link_in_topic;
    struct subscription *next_of_subscriber, **link_of_subscriber;
};

/* A topic exists while it has subscribers. */
struct topic {
    sdb_slice name;
    size_t count;
    struct subscription *first;
    struct topic *next, **link;
};

/* One thread at a time may use it. The caller reads the lists above, but does not change them. */
struct topics {
    const sdb_allocator *allocator;
    size_t count;
    struct topic *first;
    sdb_table *by_name;
    sdb_table *by_pair; /* subscriptions, by the addresses of their topic and subscriber */
};

/* Fails with SDB_NOMEM. sdb__topics_done is allowed afterwards, and on a zeroed struct. */
sdb_status sdb__topics_init(struct topics *topics, const sdb_allocator *allocator);
/* Every subscriber must have left. */
void sdb__topics_done(struct topics *topics);

/* Returns NULL if the topic has no subscribers. */
struct topic *sdb__topics_find(const struct topics *topics, sdb_slice name);
/* Returns NULL if the subscriber is not subscribed to that topic. */
struct subscription *sdb__topics_subscription(const struct topics *topics, sdb_slice name,
                                              const struct subscriber *subscriber);

/* Copies the name. Subscribing twice changes nothing. Fails with SDB_NOMEM. */
sdb_status sdb__topics_subscribe(struct topics *topics, sdb_slice name,
                                 struct subscriber *subscriber);
/* Frees the subscription, and its topic if it was the last. */
void sdb__topics_unsubscribe(struct topics *topics, struct subscription *subscription);
void sdb__topics_unsubscribe_all(struct topics *topics, struct subscriber *subscriber);

#endif
