/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_formats.c: finds the format level of each replica, and limits the database to the lowest.
 *
 * A replica states its level in each pull. It gets no data if that is below the level in use, which
 * is never below FORMAT_LEVEL_OLDEST.
 */
#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/replication/replica/replica_state.h"

/* A replica that has restarted states a higher level until its own replicas have returned. */
#define RAISE_DELAY_NS (2 * NET_SECOND)

static uint64_t now_ns(const struct replica_service *s)
{
    return sdb__loop_now_ns(s->server->loop);
}

/* Goes before "replica NAME", to name the reader whose level a pull states. */
static const char *reader_prefix(const struct pull *pull)
{
    return pull->flags & PULL_FEEDS_OLDER ? "a replica of " : "";
}

void sdb__formats_apply(struct replica_service *s)
{
    const struct downstream *oldest = NULL;
    struct format_limit limit = {0};

    for (const struct downstream *r = s->replicas; r < s->replicas + s->replica_count; r++)
        if (!oldest || r->format.level < oldest->format.level) oldest = r;
    if (oldest) {
        limit.level = oldest->format.level;
        (void)snprintf(limit.reader, sizeof limit.reader, "%sreplica %s",
                       reader_prefix(&oldest->pull), oldest->pull.name);
    }
    sdb__db_set_format_limit(s->server->db, READERS_REPLICAS, oldest ? &limit : NULL);
}

void sdb__formats_note_pull(struct replica_service *s, struct downstream *replica)
{
    struct replica_format *format = &replica->format;
    const unsigned level = pull_level(&replica->pull);
    const bool was_refused = format->is_confirmed && format->level < FORMAT_LEVEL_OLDEST;

    if (!format->raise_ns) format->raise_ns = now_ns(s) + RAISE_DELAY_NS;
    if (format->level < FORMAT_LEVEL_OLDEST || level <= format->level ||
        now_ns(s) >= format->raise_ns) {
        format->level = level;
        format->raise_ns = 0;
    }
    format->is_confirmed = true;
    sdb__formats_apply(s);
    if (level < FORMAT_LEVEL_OLDEST && !was_refused && sdb__formats_check(s, replica) != SDB_OK)
        SERVER_LOG(s->server, LEVEL_WARN, "refused a replica", LOG_TEXT("error", sdb_errmsg()));
}

sdb_status sdb__formats_check(const struct replica_service *s, const struct downstream *replica)
{
    const unsigned in_use = sdb__db_format_level_in_use(s->server->db);
    const struct pull *pull = &replica->pull;
    const unsigned level = pull_level(pull);

    if (level < FORMAT_LEVEL_OLDEST)
        return FAIL(SDB_INVALID, "%sreplica %s runs a release of sdb before %s, which cannot "
                    "follow this server: upgrade the replica", reader_prefix(pull), pull->name,
                    sdb__format_level_release(FORMAT_LEVEL_OLDEST));
    /* A replica that feeds an older one makes this check itself. */
    if (level >= in_use || pull->flags & PULL_FEEDS_OLDER) return SDB_OK;
    return FAIL(SDB_INVALID, "this database uses the storage format of sdb %s, but replica %s "
                "reads only that of %s: upgrade the replica", sdb__format_level_release(in_use),
                pull->name, sdb__format_level_release(level));
}
