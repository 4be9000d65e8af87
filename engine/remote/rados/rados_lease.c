/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_lease.c: the expiring lock that tells a live owner from a dead one.
 *
 * The lock decides who may open the database, and who may answer from a cache. The safety of writes
 * does not depend on it or on any clock, since the epoch fences a writer that has lost it.
 *
 * A holder's cookie is "HOST PID MACHINE RANDOM". MACHINE identifies the boot and the PID
 * namespace, so that a process can see that a holder on its own machine has died.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/guard.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/platform/os.h"
#include "engine/remote/rados/rados_volume.h"
#include "engine/text/ascii_text.h"

enum { ATTEMPTS_MAX = 20, RENEWALS_PER_LEASE = 4, HOST_SIZE = 65 };

struct holder_process {
    char host[HOST_SIZE];
    uint64_t pid, machine; /* 0 if unknown */
};

static uint64_t this_machine(void)
{
    if (!OS_HAS_CONTAINERS) return 0;
    const int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    char boot[64];
    const ssize_t size = fd < 0 ? 0 : read(fd, boot, sizeof boot);
    struct stat pids;

    if (fd >= 0) (void)close(fd);
    if (size <= 0 || stat("/proc/self/ns/pid", &pids) != 0) return 0;
    return sdb__digest(boot, (size_t)size, pids.st_ino) >> 1;
}

static void write_cookie(struct rados_lock *lock)
{
    char host[HOST_SIZE] = "";

    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(lock->cookie, sizeof lock->cookie, "%.*s %ld %llu %016llx",
                   (int)strcspn(host, " "), host, (long)getpid(),
                   (unsigned long long)this_machine(), (unsigned long long)sdb__random_seed());
}

static struct holder_process read_cookie(const char *cookie)
{
    struct holder_process process = {0};
    const size_t size = strcspn(cookie, " ");

    ascii_copy_printable(process.host, size < HOST_SIZE ? size + 1 : HOST_SIZE, cookie);
    cookie += size;
    if (*cookie++ == ' ' && ascii_read_number(&cookie, &process.pid) && *cookie++ == ' ')
        (void)ascii_read_number(&cookie, &process.machine);
    return process;
}

static bool has_died(const struct holder_process *process)
{
    return process->machine && process->machine == this_machine() && process->pid &&
           process->pid <= INT32_MAX && kill((pid_t)process->pid, 0) != 0 && errno == ESRCH;
}

/* Breaks the locks of the holders that are dead, or of all for a take-over. */
static sdb_status evict_holders(struct rados_volume *v)
{
    struct rados_holder holders[RADOS_HOLDERS_MAX];
    size_t count;
    int error = sdb__rados_holders(&v->client, &v->lock, v->base.allocator, holders, &count);

    for (size_t i = 0; i < count && (!error || error == ENOENT); i++) {
        const struct holder_process process = read_cookie(holders[i].cookie);

        if (!v->url.takes_over && !has_died(&process))
            return FAIL(SDB_BUSY,
                        "%s is open in process %llu on %s: close it there, wait for its lock to "
                        "expire if it has died, or take it over with ?takeover=1",
                        v->url.base, (unsigned long long)process.pid, process.host);
        error = sdb__rados_break_lock(&v->client, &v->lock, &holders[i]);
    }
    return sdb__volume_fail(v, "lock", v->url.base, NULL, error == ENOENT ? 0 : error);
}

/* `asked_ns` is from before the request, so the lease ends here no later than in the OSD. */
static void extend_lease(struct rados_volume *v, uint64_t asked_ns)
{
    atomic_store(&v->lease_end_ns, asked_ns + v->url.lease_s * SDB_SECOND_NS);
}

sdb_status sdb__lease_acquire(struct rados_volume *v)
{
    v->lock = (struct rados_lock){.object = v->url.name, .is_shared = !v->is_writer,
                                  .seconds = v->url.lease_s};
    write_cookie(&v->lock);
    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        const uint64_t asked_ns = sdb__clock_now_ns();
        const int error = sdb__rados_lock(&v->client, &v->lock, false);

        v->is_locked = !error;
        if (!error) extend_lease(v, asked_ns);
        if (error != EBUSY) return sdb__volume_fail(v, "lock", v->url.base, NULL, error);
        TRY(evict_holders(v));
    }
    return FAIL(SDB_BUSY, "%s is being taken over by another process", v->url.base);
}

/* A lock belongs to a session, so one that a blocklisted session took can only be broken. */
static void break_own_lock(struct rados_volume *v)
{
    struct rados_holder holders[RADOS_HOLDERS_MAX];
    size_t count;

    (void)sdb__rados_holders(&v->client, &v->lock, v->base.allocator, holders, &count);
    for (size_t i = 0; i < count; i++)
        if (!strcmp(holders[i].cookie, v->lock.cookie))
            (void)sdb__rados_break_lock(&v->client, &v->lock, &holders[i]);
}

void sdb__lease_release(struct rados_volume *v)
{
    const int error = sdb__rados_unlock(&v->client, &v->lock);

    if (error == ENOENT || error == RADOS_BLOCKLISTED) break_own_lock(v);
}

/* After a pause or an outage the lock may have expired without anyone else having claimed it. */
static void renew(struct rados_volume *v)
{
    const uint64_t asked_ns = sdb__clock_now_ns();
    const int error = sdb__rados_lock(&v->client, &v->lock, true);

    if (!error) extend_lease(v, asked_ns);
    if ((error != ENOENT && error != RADOS_BLOCKLISTED) || sdb__volume_check_owner(v)) return;
    break_own_lock(v);
    /* Readers may have the lock. A writer may have come and gone before this attempt. */
    (void)sdb__rados_lock(&v->client, &v->lock, false);
    if (!sdb__volume_check_owner(v)) extend_lease(v, asked_ns);
}

sdb_status sdb__lease_check(struct io *io, bool may_wait)
{
    struct rados_volume *v = (struct rados_volume *)io;
    int error = atomic_load(&v->failure);

    if (!error && sdb__clock_now_ns() >= atomic_load(&v->lease_end_ns)) {
        if (!may_wait)
            return FAIL(SDB_BUSY, "the lease on %s has expired, and the Ceph cluster has not "
                                  "renewed it: another owner may have taken over", v->url.base);
        error = sdb__volume_check_owner(v);
    }
    return sdb__volume_fail(v, "use", v->url.base, NULL, error);
}

static void *keep_renewing(void *context)
{
    struct rados_volume *v = context;
    const uint64_t interval_ns = v->url.lease_s * SDB_SECOND_NS / RENEWALS_PER_LEASE;

    sdb__thread_introduce("sdb-rados-lease", false);
    while (!atomic_load(&v->failure)) {
        const uint64_t deadline_ns = sdb__clock_now_ns() + interval_ns;
        bool is_stopping;

        (void)pthread_mutex_lock(&v->renewer_mutex);
        while (!v->is_stopping &&
               sdb__cond_wait_until(&v->renewer_cond, &v->renewer_mutex, deadline_ns))
            continue;
        is_stopping = v->is_stopping;
        (void)pthread_mutex_unlock(&v->renewer_mutex);
        if (is_stopping) break;
        renew(v);
    }
    return NULL;
}

sdb_status sdb__lease_keep(struct rados_volume *v)
{
    if (!sdb__cond_init(&v->renewer_cond))
        return FAIL(SDB_NOMEM, "cannot initialize a condition variable");
    v->has_renewer = sdb__thread_start(&v->renewer, keep_renewing, v);
    if (v->has_renewer) return SDB_OK;
    (void)pthread_cond_destroy(&v->renewer_cond);
    return sdb__thread_fail("renewing the lock in Ceph");
}

void sdb__lease_stop(struct rados_volume *v)
{
    if (!v->has_renewer) return;
    (void)pthread_mutex_lock(&v->renewer_mutex);
    v->is_stopping = true;
    (void)pthread_cond_signal(&v->renewer_cond);
    (void)pthread_mutex_unlock(&v->renewer_mutex);
    (void)pthread_join(v->renewer, NULL);
    (void)pthread_cond_destroy(&v->renewer_cond);
    v->has_renewer = false;
}
