/* SPDX-License-Identifier: Apache-2.0 */
/* replica_state.h: what the files of the replica service share. All of it is the loop thread's. */
#ifndef SDB_SERVICES_REPLICATION_REPLICA_REPLICA_STATE_H
#define SDB_SERVICES_REPLICATION_REPLICA_REPLICA_STATE_H

#include <stdatomic.h>
#include <stdio.h>

#include "index/kv/core/format_level.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/leadership.h"
#include "services/replication/replica/replica_backlog.h"
#include "services/replication/replica/replica_store.h"

#define CONTENT_BYTES "application/octet-stream"

enum { REPLICAS_MAX = 64, TICK_MS = 100, MESSAGE_BYTES = 512 };

enum server_role {
    SERVER_STANDALONE, /* it becomes a primary when the first replica asks */
    SERVER_PRIMARY,
    SERVER_REPLICA,
    SERVER_FENCED, /* read-only, and it follows nobody */
    SERVER_MEMBER  /* of a cluster, or replicated by the program; it only passes commits on */
};

enum replication_mode { MODE_ASYNC, MODE_SEMI_SYNC, MODE_SYNC };

/* What a server knows of the format level of a replica. */
struct replica_format {
    unsigned level, stored_level;
    bool is_confirmed; /* since this server started */
    uint64_t raise_ns; /* from when a higher level that it states counts, or 0 */
};

/* A replica of this server. */
struct downstream {
    struct pull pull;            /* its last request */
    struct api_request *request; /* if that is still waiting for its reply */
    uint64_t contact_ns;         /* 0: none since this server started */
    uint64_t confirmed;          /* the last commit that it has durably */
    bool is_registered, is_copying;
    struct replica_format format;
};

/* Replies that wait for replicas. */
struct confirmation {
    struct confirmation *next;
    struct durable_wait *first, *last;
    uint64_t sequence, deadline_ns;
};

/* Work that runs on a worker. One of each kind runs at a time. */
struct replica_job {
    struct job job;
    bool is_running;
    sdb_status status;
    char error[MESSAGE_BYTES];
};

static inline void replica_job_note(struct replica_job *job, sdb_status status)
{
    job->status = status;
    (void)snprintf(job->error, sizeof job->error, "%s", sdb_errmsg());
}

/* What the file of a primary holds; all zeros for another role. */
struct primary_record {
    struct promotion promotion;
    size_t name_count;
    char names[REPLICAS_MAX][SDB_REPLICA_NAME_MAX + 1]; /* of its registered replicas */
    unsigned levels[REPLICAS_MAX];
};

struct replica_service {
    sdb_server *server;
    enum server_role role;
    enum replication_mode mode;
    uint64_t min_replicas, timeout_ns, fence_wait_ns;
    sdb_replication *replication; /* NULL until it is needed */
    bool owns_replication, is_observing;
    sdb_replica *replica; /* from the primary that it follows or was promoted from, or NULL */
    struct promotion promotion;
    char successor[SDB_REPLICA_NAME_MAX + 1]; /* that has fenced it, if this process knows */
    char refusal[MESSAGE_BYTES];              /* of a replica; constant */
    _Atomic bool is_fenced;
    struct net_timer timer;
    uint64_t start_ns, tick_ns;

    /* After a restart, writes wait until no replica can have been promoted. */
    bool is_checking;
    bool is_fencing;       /* the fence is not in the file yet */
    bool is_fence_unsaved; /* storing it has failed; the worker's while is_fencing is set */
    struct job fencing;
    struct api_request *held_first, *held_last; /* linked by `user` */

    struct backlog backlog;
    struct net_task pump_task;
    struct durable_wait sync_wait;
    uint64_t syncing_sequence, durable_sequence; /* only durable commits are shipped */
    uint64_t shipped_sequence;                   /* the last one of a reply that had all of them */
    struct downstream replicas[REPLICAS_MAX];
    size_t replica_count;
    struct replica_job attaching, copying, registering;
    char registered_name[SDB_REPLICA_NAME_MAX + 1]; /* the arguments of `registering` */
    unsigned registered_level;
    sdb_replication *attached;                      /* the results of `attaching` */
    struct primary_record stored;
    sdb_transfer *snapshot, *new_snapshot;
    sdb_transfer_info snapshot_info, new_snapshot_info;
    uint64_t snapshot_used_ns;
    sdb_transfer *busy_snapshot; /* that a worker is reading, or NULL */

    struct confirmation *first_confirmation, *last_confirmation;
    bool is_degraded;          /* semi-sync has timed out, and no longer waits */
    uint64_t suspect_until_ns; /* after a pause of the process, even async waits until then */
    uint64_t timeouts;
};

static inline sdb_replication_info replication_info(const struct replica_service *s)
{
    sdb_replication_info info = {.size = sizeof info};

    if (s->replication) sdb_replication_stat(s->replication, &info);
    return info;
}

/* ---- replica_service.c ---- */
/* Any thread. Opens replication as a primary, unless the file is protected. */
sdb_status sdb__primary_open(sdb_db *db, sdb_replication **out_replication);
/* Not on the loop. Reads s->stored. */
sdb_status sdb__replica_service_load(struct replica_service *s, sdb_replication *replication);
/* After that, takes the open replication and the role that it has. */
sdb_status sdb__replica_service_adopt(struct replica_service *s, sdb_replication *replication);
/* Sets a request aside until the next release, which dispatches it again. */
void sdb__replica_service_hold(struct replica_service *s, struct api_request *request);
/* With an `error`, the requests are answered with that instead. */
void sdb__replica_service_release(struct replica_service *s, const char *error);
/* Stops accepting writes, for good. A worker stores the fence, and a release follows. */
void sdb__replica_service_fence(struct replica_service *s, const char *successor, uint64_t term);
/* The database has just been made a primary. */
void sdb__replica_service_promoted(struct replica_service *s, const struct promotion *promotion);
void sdb__replica_service_start_timer(struct replica_service *s);

/* ---- replica_source.c ---- */
void sdb__source_init(struct replica_service *s);
/* Starts to fill the backlog. It waits for a running commit. */
sdb_status sdb__source_start(struct replica_service *s);
/* The same on workers, after making a standalone server a primary. A release follows. */
void sdb__source_attach(struct replica_service *s);
void sdb__source_tick(struct replica_service *s);
/* During a shutdown: answers all waiting pulls. The final stop also removes the observer. */
void sdb__source_stop(struct replica_service *s);
/* NULL if there is none and `adds` is false, or if there is no room. */
struct downstream *sdb__source_find(struct replica_service *s, const char *name, bool adds);
void sdb__source_remove(struct replica_service *s, struct downstream *replica);
bool sdb__source_is_connected(const struct replica_service *s, const struct downstream *replica);
void sdb__source_pull(struct api_request *request);

/* ---- replica_formats.c ---- */
/* Gives the database the lowest format level of the replicas. */
void sdb__formats_apply(struct replica_service *s);
/* The rest is for a replica whose pull is waiting. */
void sdb__formats_note_pull(struct replica_service *s, struct downstream *replica);
/* Fails with SDB_INVALID if it is too old, or cannot read a format that the database uses. */
sdb_status sdb__formats_check(const struct replica_service *s, const struct downstream *replica);

/* ---- replica_chunks.c ---- */
void sdb__source_chunk(struct api_request *request);
/* Gives up s->snapshot, if there is one. A worker deletes it. */
void sdb__source_close_snapshot(struct replica_service *s);

/* ---- replica_confirm.c ---- */
/* replicator.acknowledge */
void sdb__confirm_wait(void *service, struct durable_wait *wait);
/* Completes the waits that are confirmed or overdue, or all of them during a shutdown. */
void sdb__confirm_advance(struct replica_service *s);
/* The same after a replica has confirmed more. */
void sdb__confirm_note_progress(struct replica_service *s);
/* Called regularly. Notices that the process has been stopped for a while. */
void sdb__confirm_notice_pause(struct replica_service *s);

/* ---- replica_routes.c ---- */
extern const struct route sdb__replica_routes[];
void sdb__replica_metrics(void *service, struct text_writer *out);

#endif
