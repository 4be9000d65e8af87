/* SPDX-License-Identifier: Apache-2.0 */
/* write_lease.c: sections and revocation. See write_lease.h. */
#include "engine/io/write_lease.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"

#define IS_COUNTED (1U << 31) /* in io_op.flags: it is one of the lease's `writes` */
#define ONE_PIN (UINT64_C(1) << LEASE_PIN_SHIFT)

/* Adds to the gate and then masks it, unless the holder has lost the lease. */
static bool change_gate(const struct write_lease *lease, uint64_t addend, uint64_t mask)
{
    uint64_t gate;

    if (!lease->state) return true;
    gate = atomic_load_explicit(&lease->state->gate, memory_order_relaxed);
    while (gate >> LEASE_TAG_SHIFT == lease->tag)
        if (atomic_compare_exchange_weak(&lease->state->gate, &gate, (gate + addend) & mask))
            return true;
    return false;
}

bool sdb__write_lease_enter(const struct write_lease *lease)
{
    return change_gate(lease, 1, UINT64_MAX);
}

void sdb__write_lease_pin(const struct write_lease *lease)
{
    (void)change_gate(lease, ONE_PIN, UINT64_MAX);
}

void sdb__write_lease_unpin(const struct write_lease *lease)
{
    (void)change_gate(lease, -ONE_PIN, UINT64_MAX);
}

bool sdb__write_lease_keep_limit(struct write_lease *lease)
{
    lease->keeps_limit = true;
    return !lease->has_resigned;
}

static void drop_limit(struct write_lease *lease)
{
    if (!lease->keeps_limit || MUTANT(failed_owners_mapping_reused)) lease->state->limit = 0;
}

void sdb__write_lease_resign(struct write_lease *lease)
{
    if (!lease->state ||
        !change_gate(lease, 0, MUTANT(resignation_ignores_sections) ? 0 : ONE_PIN - 1))
        return;
    lease->has_resigned = true;
    if (!lease->writes || MUTANT(resignation_ignores_writes)) drop_limit(lease);
}

void sdb__write_lease_end_op(struct io_op *op)
{
    struct write_lease *lease = &op->file->io->lease;

    if (!(op->flags & IS_COUNTED)) return;
    op->flags &= ~IS_COUNTED;
    assert(lease->writes > 0);
    if (lease->writes-- == 1 && lease->has_resigned) drop_limit(lease);
}

void sdb__write_lease_leave(const struct write_lease *lease)
{
    if (lease->state) atomic_fetch_sub(&lease->state->gate, 1);
}

bool sdb__write_lease_revoke(struct lease_state *state)
{
    uint64_t gate = atomic_load(&state->gate);

    return ((uint32_t)gate == 0 || MUTANT(lease_revoked_in_a_section)) &&
           atomic_compare_exchange_strong(&state->gate, &gate, 0);
}

sdb_status sdb__write_lease_begin(const struct write_lease *lease, const char *path)
{
    if (sdb__write_lease_enter(lease)) return SDB_OK;
    (void)FAIL(SDB_IO, "%s: this process was stopped or has failed, and no longer owns it", path);
    return sdb__status_system(ESTALE, SDB_IO);
}

bool sdb__write_lease_admits(struct io_op *op)
{
    struct write_lease *lease = &op->file->io->lease;

    if (op->file == lease->file && op->kind != IO_SYNC) {
        const uint64_t end = op->offset + op->size;
        uint64_t limit = atomic_load(&lease->state->limit);

        if (!(op->flags & IS_COUNTED)) lease->writes++;
        op->flags |= IS_COUNTED;
        while (limit < end && !lease_is_revoked(lease) &&
               !atomic_compare_exchange_weak(&lease->state->limit, &limit, end))
            continue;
    }
    return !lease_is_revoked(lease) || MUTANT(revoked_lease_writes) ||
           sdb__write_lease_of(op->file->io, op->file->path) != lease;
}

/* Whether the path is NAME-changes, or in it. Any guest may remove what no stream keeps there. */
static bool is_retained_log(const struct io_file *database, const char *path)
{
    static const char suffix[] = "-changes";
    const size_t size = strlen(database->path);

    return strncmp(path, database->path, size) == 0 &&
           strncmp(path + size, suffix, sizeof suffix - 1) == 0 &&
           (path[size + sizeof suffix - 1] == '/' || !path[size + sizeof suffix - 1]);
}

/* A handle still coordinates commits over several files after it has lost its lease. */
const struct write_lease *sdb__write_lease_of(const struct io *io, const char *path)
{
    static const struct write_lease unlimited;
    const char *name = io->lease.state ? strrchr(path, '/') : NULL;

    if (name && is_retained_log(io->lease.file, path)) return &unlimited;
    return name && strncmp(name + 1, IO_DECISION_PREFIX, strlen(IO_DECISION_PREFIX)) == 0 &&
                   strcmp(path, io->lease.file->path) != 0
               ? &unlimited : &io->lease;
}
