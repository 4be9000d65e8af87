/* SPDX-License-Identifier: Apache-2.0 */
/* backup_link.h: lets the thread of a backup make a request on the loop, and wait for its reply. */
#ifndef SDB_SERVICES_CLUSTER_BACKUP_BACKUP_LINK_H
#define SDB_SERVICES_CLUSTER_BACKUP_BACKUP_LINK_H

#include <pthread.h>

#include "services/cluster/shard/group_store.h"

/* The slices of `reply` are empty. Set the allocator of `data`, which has the reply's `ops`. */
struct backup_answer {
    struct shard_message reply;
    struct text_writer data;
};

/* Of the request's slices, only `lower` is kept. */
struct backup_call {
    struct shard_message request;
    struct list_link link; /* free for `start`, like the next two */
    struct net_timer timer;
    void *context;

    struct backup_link *owner; /* private from here on */
    struct backup_answer *answer;
    bool is_finished;
    char error[512];
    struct row_key lower;
};

struct backup_link {
    struct net_loop *loop;
    const sdb_allocator *allocator;
    /* On the loop. sdb__backup_call_finish must follow, before the loop is freed. */
    void (*start)(void *context, struct backup_call *call);
    void *context;

    pthread_mutex_t lock; /* private from here on */
    pthread_cond_t finished;
    struct list_link queue;
    struct net_task task;
    bool is_stopped;
};

/* After the first four fields are set. */
void sdb__backup_link_init(struct backup_link *link);
/* On the loop. Fails the calls that wait, and all later ones. */
void sdb__backup_link_stop(struct backup_link *link);
void sdb__backup_link_done(struct backup_link *link);

/* On any other thread. Returns the status of the reply. */
sdb_status sdb__backup_call(struct backup_link *link, const struct shard_message *request,
                            struct backup_answer *answer);
/* On the loop; a shard_reply_fn whose context is the call. */
void sdb__backup_call_finish(void *call, const struct shard_message *reply);

#endif
