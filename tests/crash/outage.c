/* SPDX-License-Identifier: Apache-2.0 */
/* outage.c */
#include "tests/crash/outage.h"

#include <malloc.h>

#include "engine/base/clock.h"

struct io *outage_fate(struct io *io, int fate, uint64_t *random, const char **out_what)
{
    uint64_t seed = fate == 0 ? 0 : fate == 1 ? UINT64_MAX : random_next(random) | 1;
    struct io *copy;

    MUST(sdb__sim_clone(io, seed, &copy));
    *out_what = fate == 0   ? "nothing unsynced survives"
                : fate == 1 ? "all survives" : "some survives";
    return copy;
}

unsigned outage_cut_recovery(struct io *io, const sdb_options *options, void (*more)(sdb_db *db),
                             unsigned first, uint64_t *random)
{
    unsigned cuts;

    for (cuts = 0; cuts < 3; cuts++) {
        sdb_db *db;

        sdb__sim_power_off_at(io, sdb__sim_steps(io) + 1 + random_below(random, cuts ? 30 : first));
        if (sdb__db_open(io, KV_PATH, options, &db) == SDB_OK) {
            if (more) more(db);
            (void)!sdb_close(db);
        }
        if (!sdb__sim_is_off(io)) {
            sdb__sim_power_off_at(io, 0);
            break;
        }
        MUST(sdb__sim_restart(io, random_below(random, 3) ? random_next(random) : 0));
    }
    return cuts;
}

void outage_keep_memory(void)
{
    (void)mallopt(M_MMAP_THRESHOLD, 64 * MIB);
    (void)mallopt(M_TRIM_THRESHOLD, 256 * MIB);
}
