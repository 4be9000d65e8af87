/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_formats.c: finds the format level of each replica, and limits the database to the lowest.
 *
 * A replica states its level in each pull. Releases 0.3.0 and 0.4.0 state none, and send the same
 * pulls, so such a replica gets a *probe*: the first entry of a commit that never ends, with the
 * features of 0.4.0. It stores nothing. Its next pull reports the entry only if it could read it.
 */
#include "engine/base/status.h"
#include "index/kv/replication/replication_probe.h"
#include "services/replication/replica/replica_state.h"

/* A replica that has restarted states a higher level until its own replicas have returned. */
#define RAISE_DELAY_NS (2 * NET_SECOND)
/* A proxy may use a new connection for each pull. */
#define PROBE_INTERVAL_NS (10 * NET_SECOND)

static uint64_t now_ns(const struct replica_service *s)
{
    return sdb__loop_now_ns(s->server->loop);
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
                       oldest->pull.flags & PULL_FEEDS_OLDER ? "a replica of " : "",
                       oldest->pull.name);
    }
    sdb__db_set_format_limit(s->server->db, READERS_REPLICAS, oldest ? &limit : NULL);
}

static void note_stated_level(const struct replica_service *s, struct replica_format *format,
                              unsigned level)
{
    if (!format->raise_ns) format->raise_ns = now_ns(s) + RAISE_DELAY_NS;
    if (!format->level || level <= format->level || now_ns(s) >= format->raise_ns) {
        format->level = level;
        format->raise_ns = 0;
    }
    format->is_confirmed = true;
    format->probed_ns = format->probe_checksum = 0;
}

void sdb__formats_note_pull(struct replica_service *s, struct downstream *replica)
{
    struct replica_format *format = &replica->format;
    const struct pull *pull = &replica->pull;

    if (pull_level(pull)) {
        note_stated_level(s, format, pull_level(pull));
    } else if (!(pull->flags & PULL_PIECES)) {
        format->level = FORMAT_LEVEL_0_2;
        format->is_confirmed = true;
    } else if (format->probe_checksum) {
        format->level = pull->part == format->probe_checksum ? FORMAT_LEVEL_0_4 : FORMAT_LEVEL_0_3;
        format->probe_checksum = 0;
        format->is_confirmed = true;
    } else if (!format->probed_ns) {
        /* A stored level stays until the probe. One that it has stated is of a newer program. */
        if (format->is_confirmed || format->level < FORMAT_LEVEL_PIECES)
            format->level = FORMAT_LEVEL_PIECES;
        format->is_confirmed = false;
    }
    sdb__formats_apply(s);
}

/* Whether it may have been started with another program since its last probe. */
static bool is_on_new_connection(const struct downstream *replica)
{
    return !address_equals(&replica->format.probed_peer, &replica->request->http->peer);
}

sdb_status sdb__formats_check(const struct replica_service *s, const struct downstream *replica)
{
    const unsigned in_use = sdb__db_format_level_in_use(s->server->db);
    const struct pull *pull = &replica->pull;
    const unsigned level = pull_level(pull) ? pull_level(pull) : replica->format.level;

    /* Otherwise the replica decides, from the features that entries and snapshots state. */
    if (level >= in_use || pull->flags & PULL_FEEDS_OLDER || !replica->format.is_confirmed ||
        (!pull_level(pull) && is_on_new_connection(replica)))
        return SDB_OK;
    return FAIL(SDB_INVALID, "this database uses the storage format of sdb %s, but replica %s "
                "reads only that of %s: upgrade the replica", sdb__format_level_release(in_use),
                pull->name, sdb__format_level_release(level));
}

/*
 * In release 0.3.0, the probe would fail a running sdb_replica_wait, and with it the start of a
 * server. Such a call asks without waiting, and returns once it has the commits of that reply.
 */
static bool is_probe_due(const struct replica_service *s, const struct downstream *replica)
{
    const struct replica_format *format = &replica->format;
    const struct pull *pull = &replica->pull;

    if (pull_level(pull) || !(pull->flags & PULL_PIECES) || s->role == SERVER_FENCED ||
        !pull->wait_ms || pull->sequence < format->awaited_sequence)
        return false;
    return !format->probed_ns ||
           (is_on_new_connection(replica) && now_ns(s) >= format->probed_ns + PROBE_INTERVAL_NS);
}

bool sdb__formats_write_probe(struct replica_service *s, struct downstream *replica,
                              struct text_writer *out)
{
    struct replica_format *format = &replica->format;
    const struct pull *pull = &replica->pull;
    uint8_t room[PROBE_ENTRY_BYTES];
    struct entry_frame frame = {.position = {pull->term, INT64_MAX}};

    if (!pull->wait_ms) format->awaited_sequence = replication_info(s).sequence;
    if (!is_probe_due(s, replica)) return false;
    frame.entry = sdb__replication_probe_entry(
        &(struct probe_entry){pull->term, pull->sequence, pull->checksum,
                              sdb__format_level_features(FORMAT_LEVEL_0_4)},
        room, &frame.checksum);
    sdb__entry_frame_write(out, &frame);
    format->probe_checksum = frame.checksum;
    format->probed_ns = now_ns(s);
    format->probed_peer = replica->request->http->peer;
    return true;
}
