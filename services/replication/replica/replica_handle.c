/* SPDX-License-Identifier: Apache-2.0 */
/* replica_handle.c: the functions of sdb/replica.h. The work is done in replica_follow.c. */
#include <stdio.h>
#include <unistd.h>
#include <sdb/guard.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/database.h"
#include "services/replication/replica/replica_follow.h"

/* An idle primary answers every PULL_WAIT_MS. After this long without, the data counts as old. */
enum { SILENCE_MS = PULL_WAIT_MS + 500 };

/* ---- opening ------------------------------------------------------------------------------ */

static sdb_status keep(sdb_replica *r, const char **text)
{
    char *copy;

    if (!*text || !**text) {
        *text = NULL;
        return SDB_OK;
    }
    copy = sdb__arena_alloc(&r->strings, strlen(*text) + 1);
    if (!copy) return SDB_NOMEM;
    *text = memcpy(copy, *text, strlen(*text) + 1);
    return SDB_OK;
}

/* FILE@HOST-DIGEST, where the digest tells files of one name in different folders apart. */
static void default_name(sdb_replica *r)
{
    const char *path = sdb_path(r->db), *slash = strrchr(path, '/');
    char host[41] = "";

    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(r->status.name, sizeof r->status.name, "%.40s@%s-%04x",
                   slash ? slash + 1 : "memory", host,
                   (unsigned)((slash ? sdb__digest(path, strlen(path), 0) : sdb__random_seed()) &
                              0xffff));
    for (char *c = r->status.name; *c; c++)
        if (!ascii_is_alnum(*c) && !strchr(".@-", *c)) *c = '_';
}

static sdb_status configure(sdb_replica *r, const sdb_replica_options *options)
{
    sdb_replica_options *own = &r->options;
    sdb_status status;

    if (options) memcpy(own, options, options->size < sizeof *own ? options->size : sizeof *own);
    if (strlen(r->url) > SDB_REPLICA_URL_MAX)
        return FAIL(SDB_INVALID, "the primary's URL can have at most %d bytes",
                    SDB_REPLICA_URL_MAX);
    if (own->name && *own->name && !sdb__replica_name_is_valid(own->name))
        return FAIL(SDB_INVALID, "a replica's name has at most %d letters, digits and \"._:@-\"",
                    SDB_REPLICA_NAME_MAX);
    memcpy(r->status.url, r->url, strlen(r->url) + 1);
    r->url = r->status.url;
    if (own->name && *own->name)
        memcpy(r->status.name, own->name, strlen(own->name) + 1);
    else
        default_name(r);
    own->name = r->status.name;
    TRY(keep(r, &own->token));
    TRY(keep(r, &own->ca_file));
    TRY(keep(r, &own->certificate_file));
    TRY(keep(r, &own->key_file));
    r->may_replace = own->flags & SDB_REPLICA_FORCE;
    status = sdb__replica_connect(r);
    return status == SDB_INVALID || status == SDB_NOMEM ? status : SDB_OK;
}

static sdb_status attach(sdb_replica *r)
{
    sdb_replication_options options = {.size = sizeof options};
    sdb_replication_info info = {.size = sizeof info};
    char name[SDB_KEYSPACE_NAME_MAX + 1], hint[SDB_REPLICA_URL_MAX + 32];
    const sdb_status status = sdb_replication_peek(r->db, &info);

    if (status != SDB_NOTFOUND) TRY(status);
    if (status == SDB_NOTFOUND && !r->may_replace && sdb_keyspace_next(r->db, NULL, name) == SDB_OK)
        return FAIL(SDB_EXISTS, "%s has data of its own, which the primary's would replace: use a "
                    "new file, or --force", sdb_path(r->db));
    TRY(sdb__promotion_load(r->db, &r->promotion));
    /* SDB_REPLICA_FORCE may be left over from the first start, and must not undo a promotion. */
    options.is_primary = status == SDB_OK && info.role == SDB_ROLE_PRIMARY &&
                         strcmp(r->promotion.url, r->url) == 0;
    TRY(sdb_replication_open(r->db, &options, &r->replication));
    db_expect_readers(r->db);
    if (options.is_primary) {
        r->status.state = r->promotion.is_fenced ? SDB_REPLICA_PROMOTED : SDB_REPLICA_FENCING;
        return SDB_OK;
    }
    (void)snprintf(hint, sizeof hint, "it is a read replica of %s", r->url);
    sdb_replication_follow(r->replication, hint);
    return SDB_OK;
}

static void free_replica(sdb_replica *r)
{
    sdb__status_aside_begin();
    sdb_replication_close(r->replication);
    sdb_client_close(r->client);
    sdb__arena_done(&r->strings);
    (void)pthread_cond_destroy(&r->changed);
    (void)pthread_mutex_destroy(&r->lock);
    sdb__mem_free(&sdb__mem_default, r);
    sdb__status_aside_end();
}

sdb_status sdb_replica_open(sdb_db *db, const char *url, const sdb_replica_options *options,
                            sdb_replica **out_replica)
{
    sdb_replica *r;
    sdb_status status;

    if (!db || !url || !out_replica)
        return FAIL(SDB_INVALID, "sdb_replica_open: an argument is NULL");
    if (options && options->size < sizeof options->size)
        return FAIL(SDB_INVALID, "sdb_replica_open: the size of the options is not set");
    r = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *r);
    if (!r || !sdb__cond_init(&r->changed)) {
        sdb__mem_free(&sdb__mem_default, r);
        return SDB_NOMEM;
    }
    (void)pthread_mutex_init(&r->lock, NULL);
    r->db = db;
    r->url = url;
    r->strings.allocator = &sdb__mem_default;
    r->contact_ns = r->fresh_ns = sdb__clock_now_ns();
    status = configure(r, options);
    if (status == SDB_OK) status = attach(r);
    if (status == SDB_OK && !sdb__thread_start(&r->thread, sdb__replica_run, r))
        status = sdb__thread_fail("following the primary");
    if (status == SDB_OK)
        *out_replica = r;
    else
        free_replica(r);
    return status;
}

void sdb_replica_close(sdb_replica *r)
{
    if (!r) return;
    (void)pthread_mutex_lock(&r->lock);
    r->is_closing = true;
    (void)pthread_cond_broadcast(&r->changed);
    (void)pthread_mutex_unlock(&r->lock);
    (void)pthread_join(r->thread, NULL);
    free_replica(r);
}

/* ---- using -------------------------------------------------------------------------------- */

const char *sdb_replica_state_name(sdb_replica_state state)
{
    static const char *const names[] = {"connecting", "copying", "streaming", "fencing",
                                        "promoted"};

    return (unsigned)state < sizeof names / sizeof *names ? names[state] : "unknown";
}

void sdb_replica_stat(sdb_replica *r, sdb_replica_status *out_status)
{
    sdb_replication_info info = {.size = sizeof info};
    sdb_replica_status status;
    uint64_t now_ns;

    sdb_replication_stat(r->replication, &info);
    (void)pthread_mutex_lock(&r->lock);
    now_ns = sdb__clock_now_ns();
    status = r->status;
    status.sequence = info.sequence;
    status.contact_ms = (now_ns - r->contact_ns) / SDB_MS_NS;
    if (status.state < SDB_REPLICA_FENCING) {
        if (r->primary_sequence > info.sequence)
            status.lag_commits = r->primary_sequence - info.sequence;
        if (status.state != SDB_REPLICA_STREAMING || r->failure != SDB_OK || status.lag_commits ||
            status.contact_ms > SILENCE_MS)
            status.lag_ms = (now_ns - r->fresh_ns) / SDB_MS_NS;
    }
    (void)pthread_mutex_unlock(&r->lock);
    sdb__mem_give(out_status, &status, sizeof status);
}

static bool is_final(sdb_status failure)
{
    return failure == SDB_DENIED || failure == SDB_INVALID;
}

sdb_status sdb_replica_wait(sdb_replica *r, unsigned timeout_ms)
{
    const uint64_t begun_ns = sdb__clock_now_ns();
    sdb_status status = SDB_OK;

    if (!r) return FAIL(SDB_INVALID, "sdb_replica_wait: replica is NULL");
    (void)pthread_mutex_lock(&r->lock);
    while (status == SDB_OK && r->status.state < SDB_REPLICA_FENCING && r->fresh_ns < begun_ns) {
        r->is_wanted = r->status.state == SDB_REPLICA_STREAMING && r->failure == SDB_OK &&
                       (r->is_wanted || r->goal_ns < begun_ns);
        if (is_final(r->failure))
            status = FAIL(r->failure, "%s", r->status.error);
        else if (!sdb__cond_wait_until(&r->changed, &r->lock, begun_ns + timeout_ms * SDB_MS_NS))
            status = FAIL(SDB_TIMEOUT, "the replica has not caught up within %u ms (%s%s%s)",
                          timeout_ms, sdb_replica_state_name(r->status.state),
                          *r->status.error ? ": " : "", r->status.error);
    }
    (void)pthread_mutex_unlock(&r->lock);
    return status;
}

sdb_status sdb_replica_promote(sdb_replica *r, unsigned flags)
{
    struct promote_request request = {.flags = flags};

    if (!r) return FAIL(SDB_INVALID, "sdb_replica_promote: replica is NULL");
    (void)pthread_mutex_lock(&r->lock);
    while (r->promote) (void)pthread_cond_wait(&r->changed, &r->lock);
    r->promote = &request;
    r->is_wanted = true;
    (void)pthread_cond_broadcast(&r->changed);
    while (!request.is_done) (void)pthread_cond_wait(&r->changed, &r->lock);
    (void)pthread_mutex_unlock(&r->lock);
    return request.status == SDB_OK ? SDB_OK : FAIL(request.status, "%s", request.error);
}
