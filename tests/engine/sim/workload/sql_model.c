/* SPDX-License-Identifier: Apache-2.0 */
/* sql_model.c: matches the results of queries with the versions of the model. */
#include "tests/engine/sim/workload/sql_model.h"

#include <inttypes.h>

size_t stamps_bytes(const struct sql_model *model)
{
    return (size_t)TABLE_NOTES * model->row_count * sizeof(uint32_t);
}

size_t stamps_offset(const struct sql_model *model, enum table_number table)
{
    return (size_t)(table == TABLE_NOTES ? TABLE_ITEMS : table) * model->row_count;
}

/* `expand` has the same formulas in SQL, as @n and @d. */
bool filter_selects(enum filter filter, int64_t k, int64_t id, uint32_t stamp)
{
    const int64_t n = (id * 31 + (int64_t)stamp * 17) % N_VALUES;

    switch (filter) {
    case FILTER_N_EQUALS: return stamp && n == k;
    case FILTER_N_BELOW: return stamp && n < k;
    case FILTER_ID_MODULO_5: return stamp && id % 5 == k % 5;
    default: return stamp != 0;
    }
}

/* The upper half of a sum of these is the number of rows. */
int64_t row_digest(int64_t id, int64_t stamp)
{
    return (id * id + 1) * (stamp * 31 + 7) % 1000003 + (INT64_C(1) << 32);
}

static bool is_binding(const struct table_version *version, uint64_t moment)
{
    if (version->confirmed_moment && version->confirmed_moment < moment) return true;
    return version->seen_moment && version->seen_moment < moment &&
           sim_process_is_alive(version->witness) && !(world->faults & ~(unsigned)FAULT_PROCESS);
}

uint32_t partition_floor(const struct partition *partition, uint64_t moment)
{
    uint32_t number = partition->count - 1;

    while (number && !is_binding(partition->chain[number], moment)) number--;
    return number;
}

/* The same for a read in this process, which may lag. */
static uint32_t partition_read_floor(const struct partition *partition, uint64_t moment)
{
    const uint32_t floor = partition_floor(partition, current_moment(moment));

    for (uint32_t number = partition->count - 1; number > floor; number--) {
        const uint64_t seen = sighting_moment(&partition->chain[number]->sightings);

        if (seen && seen < moment) return number;
    }
    return floor;
}

void partition_confirm(struct partition *partition, uint32_t number)
{
    /* What a replica or a member of a cluster shows is durable. */
    for (uint32_t i = number; reads_may_lag && i; i--) {
        if (!add_sighting(&partition->chain[i]->sightings)) break;
        partition->chain[i]->is_durable = true;
    }
    for (; number && !partition->chain[number]->confirmed_moment; number--)
        partition->chain[number]->confirmed_moment = next_moment();
}

static void mark_seen(struct partition *partition, uint32_t number)
{
    struct table_version *version = partition->chain[number];

    if (!version->witness && !reads_may_lag) {
        version->seen_moment = next_moment();
        version->witness = sim_process_self();
    } else if (version->witness != sim_process_self()) {
        partition_confirm(partition, number);
    }
}

void partitions_lose_power(void *context)
{
    struct sql_model *model = context;

    for (unsigned i = 0; i < model->partition_count; i++) {
        const struct partition *p = &model->partitions[i];

        p->chain[p->count - 1]->is_settled = true;
        for (uint32_t number = p->count - 1; number && !p->chain[number]->is_durable; number--) {
            struct table_version *version = p->chain[number];

            if (version->confirmed_moment && version->confirmed_moment < world->durable_moment)
                break;
            version->seen_moment = version->confirmed_moment = 0;
            version->witness = NULL;
        }
    }
}

/* ---- readings ---- */

static int64_t expected_digest(const struct sql_model *model, const struct reading *reading,
                               unsigned partition, const uint32_t *stamps)
{
    int64_t digest = 0, id = first_id(partition);

    stamps += stamps_offset(model, reading->table);
    for (unsigned row = 0; row < model->row_count; row++, id++)
        if (filter_selects(reading->filter, reading->k, id, stamps[row]))
            digest += row_digest(id, stamps[row]);
    return digest;
}

static bool matches(const struct sql_model *model, const struct reading *reading,
                    unsigned partition, const uint32_t *stamps)
{
    return expected_digest(model, reading, partition, stamps) == reading->digests[partition];
}

static bool matches_all(const struct sql_snapshot *s, unsigned partition, const uint32_t *stamps)
{
    for (unsigned i = s->reading_count; i-- > 0;)
        if (!matches(s->model, &s->readings[i], partition, stamps)) return false;
    return true;
}

static _Noreturn void fail_reading(const struct sql_snapshot *s, unsigned number, const char *query)
{
    const struct partition *partition = &s->model->partitions[number];
    const struct reading *reading = &s->readings[s->reading_count - 1];
    const uint32_t oldest = s->versions[number];
    long alone = (long)partition->count - 1;

    while (alone >= 0 && !matches(s->model, reading, number, partition->chain[alone]->stamps))
        alone--;
    sim_fail("%s: query %u of a snapshot finds %" PRId64 " rows in partition %u, which fits no "
             "version from %u (%" PRId64 " rows) to %u; by itself it fits %ld (k = %" PRId64
             "): %s", s->connection->client->name, s->reading_count, reading->digests[number] >> 32,
             number, oldest,
             expected_digest(s->model, reading, number, partition->chain[oldest]->stamps) >> 32,
             partition->count - 1, alone, reading->k, query);
}

static void match_version(struct sql_snapshot *s, unsigned number, const char *query)
{
    struct partition *partition = &s->model->partitions[number];
    const uint32_t floor = partition_read_floor(partition, s->moment);
    uint32_t version;

    if (s->versions[number] < floor) s->versions[number] = floor;
    for (version = s->versions[number]; version < partition->count; version++)
        if (matches_all(s, number, partition->chain[version]->stamps)) break;
    if (version == partition->count) fail_reading(s, number, query);
    s->versions[number] = version;
    if (s->connection->client->is_live) mark_seen(partition, version);
}

void add_reading(struct sql_snapshot *s, const struct reading *reading, const char *query)
{
    const char *name = s->connection->client->name;

    if (s->reading_count == READINGS_MAX) sim_fail("a snapshot has too many readings");
    s->readings[s->reading_count++] = *reading;
    for (unsigned i = 0; i < s->model->partition_count; i++) {
        if (!s->own_stamps || i != s->own_partition)
            match_version(s, i, query);
        else if (!matches(s->model, reading, i, s->own_stamps))
            sim_fail("%s: a writer finds %" PRId64 " rows in its partition %u, which are not the %"
                     PRId64 " that it has written (k = %" PRId64 "): %s", name,
                     reading->digests[i] >> 32, i,
                     expected_digest(s->model, reading, i, s->own_stamps) >> 32, reading->k, query);
    }
}
