/* SPDX-License-Identifier: Apache-2.0 */
/*
 * readiness.c: checks the disk on a worker, then the services, then a member's quorum.
 *
 * The disk is probed, and not judged by failed writes: a server that is not ready gets no writes,
 * so it would never learn that there is room again.
 */
#include "services/core/readiness.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "index/kv/core/sharing.h"
#include "services/cluster/node/node.h"
#include "services/core/jobs.h"
#include "services/core/leadership.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

#define DISK_PROBE_INTERVAL_NS (100 * NET_MS)

enum { QUOTA_PROBE_BYTES = 1 << 20 };

void sdb__readiness_add(sdb_server *server, const char *(*check)(void *context), void *context)
{
    struct readiness *readiness = &server->parts->readiness;

    assert(readiness->check_count < MAX_READINESS_CHECKS);
    readiness->checks[readiness->check_count].run = check;
    readiness->checks[readiness->check_count++].context = context;
}

/* ---- the disk, on a worker ---------------------------------------------------------------- */

/* A quota or a lack of inodes shows only in an attempt. The file has no name. */
static bool refuses_new_file(const char *path, uint64_t min_free)
{
    const off_t size = min_free < QUOTA_PROBE_BYTES ? (off_t)min_free : QUOTA_PROBE_BYTES;
    char folder[PATH_MAX];
    int fd, error;

    (void)snprintf(folder, sizeof folder, "%.*s/", (int)(strrchr(path, '/') - path), path);
    fd = open(folder, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    error = fd < 0 || fallocate(fd, 0, 0, size) != 0 ? errno : 0;
    if (fd >= 0) (void)close(fd);
    return error == ENOSPC || error == EDQUOT;
}

static bool lacks_disk_space(const char *path, uint64_t min_free)
{
    struct statvfs disk;
    struct rlimit limit;
    struct stat file;

    /* A file system without a size, such as ramfs, reports no blocks. */
    if (statvfs(path, &disk) == 0 && disk.f_blocks && disk.f_bavail * disk.f_frsize < min_free)
        return true;
    if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && stat(path, &file) == 0 &&
        (uint64_t)file.st_size + min_free > limit.rlim_cur)
        return true;
    return refuses_new_file(path, min_free);
}

static void probe_disk(void *context)
{
    const sdb_server *server = context;
    const uint64_t min_free = sdb__setting_number(server, "ready.min_free");
    const char *path = sdb_path(server->db);

    server->parts->readiness.probed_full = min_free && *path == '/' &&
                                           !sdb_is_readonly(server->db) &&
                                           lacks_disk_space(path, min_free);
}

/* ---- the owner of the file, on a reader --------------------------------------------------- */

static sdb_status probe_owner(void *context)
{
    const sdb_server *server = context;
    sdb_txn *txn = NULL;

    TRY(sdb_txn_begin(server->db, SDB_TXN_READ, &txn));
    sdb_txn_abort(txn);
    return SDB_OK;
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void after_owner_probe(void *context, sdb_status status)
{
    struct readiness *readiness = &((sdb_server *)context)->parts->readiness;

    readiness->owner_status = status;
    if (status != SDB_OK)
        (void)snprintf(readiness->owner_error, sizeof readiness->owner_error, "%s", sdb_errmsg());
}

sdb_status sdb__database_check(sdb_server *server)
{
    struct readiness *readiness = &server->parts->readiness;
    const sdb_status currency = sdb__server_check_current(server);

    if (currency != SDB_BUSY) TRY(currency); /* a restart does not help with an expired lease */
    TRY(sdb__db_alive(server->db));
    if (sdb__share_needs_owner(server->db) && !read_is_running(&readiness->owner_probe)) {
        readiness->owner_probe =
            (struct server_read){.run = probe_owner, .done = after_owner_probe, .context = server};
        sdb__read_submit(server, &readiness->owner_probe);
    }
    if (readiness->owner_status == SDB_OK) return SDB_OK;
    return FAIL(readiness->owner_status, "%s", readiness->owner_error);
}

static const char *find_unready_reason(sdb_server *server)
{
    const struct readiness *readiness = &server->parts->readiness;
    const sdb_status currency = sdb__server_check_current(server);

    if (server->is_draining) return UNREADY_STOPPING;
    if (currency == SDB_BUSY) return UNREADY_NO_LEASE;
    if (currency != SDB_OK && sdb_errno() == ESTALE) return UNREADY_FENCED;
    for (size_t i = 0; i < readiness->check_count; i++) {
        const char *reason = readiness->checks[i].run(readiness->checks[i].context);

        if (reason) return reason;
    }
    if (sdb__database_check(server) != SDB_OK) return UNREADY_BROKEN;
    return readiness->is_full ? UNREADY_DISK_FULL : NULL;
}

static void reply_with_readiness(struct api_request *request, const char *reason)
{
    struct text_writer out = {.allocator = request->server->allocator};

    if (reason) sdb__write_format(&out, "{\"ready\":false,\"reason\":\"%s\"}", reason);
    else write_text(&out, "{\"ready\":true}");
    sdb__api_reply(request, reason ? 503 : 200, &out);
}

struct quorum_check {
    struct api_request *request;
    struct node_wait wait;
};

static void after_quorum_check(void *check, sdb_status status)
{
    struct api_request *request = ((struct quorum_check *)check)->request;

    sdb__mem_free(request->server->allocator, check);
    const char *reason = find_unready_reason(request->server);

    reply_with_readiness(request, reason || status == SDB_OK ? reason : UNREADY_NO_QUORUM);
}

static void start_quorum_check(struct api_request *request)
{
    struct quorum_check *check = sdb__mem_alloc(request->server->allocator, sizeof *check);

    if (!check) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *check = (struct quorum_check){request, {.done = after_quorum_check, .context = check}};
    sdb__node_check_quorum(request->server->node, &check->wait);
}

static void check_readiness(void *context, sdb_status status)
{
    struct api_request *request = context;
    const char *reason = find_unready_reason(request->server);

    (void)status;
    if (reason || !request->server->node) reply_with_readiness(request, reason);
    else start_quorum_check(request);
}

static void after_disk_probe(void *context)
{
    sdb_server *server = context;
    struct readiness *readiness = &server->parts->readiness;

    if (readiness->probed_full && !readiness->is_full)
        SERVER_LOG(server, LEVEL_WARN, "not ready: the database has less room than ready.min_free",
                   LOG_TEXT("path", sdb_path(server->db)));
    readiness->is_full = readiness->probed_full;
    readiness->is_probing = false;
    readiness->next_probe_ns = sdb__loop_now_ns(server->loop) + DISK_PROBE_INTERVAL_NS;
    sdb__waits_complete(wait_list_take(&readiness->waits), SDB_OK, NULL);
}

/* Returns false if a probe is due and cannot start. */
static bool start_disk_probe(sdb_server *server)
{
    struct readiness *readiness = &server->parts->readiness;

    if (readiness->is_probing || sdb__loop_now_ns(server->loop) < readiness->next_probe_ns)
        return true;
    readiness->is_probing = sdb__job_spawn(server, probe_disk, after_disk_probe, server) == SDB_OK;
    return readiness->is_probing;
}

const char *sdb__readiness_reason(sdb_server *server)
{
    if (!server->is_draining) (void)start_disk_probe(server); /* the next call tries again */
    return find_unready_reason(server);
}

void sdb__readiness_handle(struct api_request *request)
{
    sdb_server *server = request->server;
    struct readiness *readiness = &server->parts->readiness;

    if (!start_disk_probe(server)) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    request->wait = (struct durable_wait){.done = check_readiness, .context = request};
    /* If the probe may have to wait for a worker, the previous one counts. */
    if (readiness->is_probing && server->parts->jobs.count <= server->parts->jobs.max_threads)
        wait_list_add(&readiness->waits, &request->wait);
    else
        check_readiness(request, SDB_OK);
}
