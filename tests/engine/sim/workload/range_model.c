/* SPDX-License-Identifier: Apache-2.0 */
/* range_model.c: the keys and values of the model, and what is known about its versions. */
#include "tests/engine/sim/workload/range_model.h"

#include <string.h>

enum { KEY_PREFIX_BYTES = 4 };

static uint64_t scramble(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

const char *range_space_name(const struct range_model *model, unsigned range)
{
    static const char *const names[SPACES_MAX] = {"ranges0", "ranges1", "ranges2"};

    return names[range % model->space_count];
}

/* ---- keys: the range, a common part if keys are long, the index, and a tail ---- */

static size_t common_bytes(const struct range_model *model, unsigned range)
{
    static const size_t sizes[] = {0, 30, 0, 300, 0, 1500};

    return model->has_long_keys ? sizes[range % 6] : 0;
}

sdb_slice range_key(const struct range_model *model, unsigned range, unsigned index,
                    struct key *room)
{
    const uint64_t hash = scramble((uint64_t)range << 16 | index);
    const size_t common = common_bytes(model, range);
    const size_t tail = !model->has_long_keys ? 0 : (hash >> 8) % (hash % 50 ? 40 : 4000);

    room->bytes[0] = 'r';
    room->bytes[1] = (uint8_t)range;
    memset(room->bytes + 2, 'c', common);
    room->bytes[2 + common] = (uint8_t)(index >> 8);
    room->bytes[3 + common] = (uint8_t)index;
    memset(room->bytes + KEY_PREFIX_BYTES + common, (int)(hash >> 56), tail);
    return slice_of(room->bytes, KEY_PREFIX_BYTES + common + tail);
}

void range_key_parse(const struct range_model *model, sdb_slice key, unsigned *out_range,
                     unsigned *out_index)
{
    const uint8_t *bytes = key.data;
    const unsigned range = key.size >= KEY_PREFIX_BYTES ? bytes[1] : 0;
    const size_t common = common_bytes(model, range);
    struct key room;

    if (key.size < KEY_PREFIX_BYTES + common) sim_fail("a key of %zu bytes is too short", key.size);
    *out_range = range;
    *out_index = (unsigned)bytes[2 + common] << 8 | bytes[3 + common];
    if (range >= model->range_count || (*out_index > model->key_count && *out_index != HEAD_KEY) ||
        range_key(model, range, *out_index, &room).size != key.size ||
        memcmp(room.bytes, bytes, key.size) != 0)
        sim_fail("key %u of range %u has bytes that were never written", *out_index, range);
}

/* ---- values: the id, the secret text, and words that can be compressed ---- */

static uint64_t value_word(uint32_t id, size_t number)
{
    uint64_t secret;

    memcpy(&secret, SECRET_TEXT, sizeof secret);
    return number == 0 ? id : number == 1 ? secret : id * UINT64_C(0x9e3779b97f4a7c15) + number / 4;
}

sdb_slice entry_value(struct entry entry, uint8_t room[VALUE_BYTES_MAX])
{
    for (size_t at = 0; at < entry.size; at += 8) {
        const uint64_t word = value_word(entry.id, at / 8);

        memcpy(room + at, &word, sizeof word);
    }
    return slice_of(room, entry.size);
}

bool entry_matches(struct entry entry, sdb_slice value)
{
    static uint8_t expected[VALUE_BYTES_MAX];

    return entry.id && value.size == entry.size &&
           (!value.size || memcmp(entry_value(entry, expected).data, value.data, value.size) == 0);
}

bool entry_is_live(struct entry entry, uint64_t time_ms)
{
    return entry.id && (!entry.expiry_ms || entry.expiry_ms > time_ms);
}

uint32_t value_id(sdb_slice value)
{
    uint32_t id = 0;

    if (value.size) memcpy(&id, value.data, value.size < sizeof id ? value.size : sizeof id);
    return id;
}

/* ---- versions ---- */

struct version *version_of_head(struct range_model *model, const struct client *client,
                                unsigned range, const sdb_slice *value)
{
    const struct range *r = &model->ranges[range];
    const uint32_t id = value ? value_id(*value) : r->chain[0]->id;
    struct version *version = id < model->version_count ? model->versions[id] : NULL;

    if (!version || version->range != range || (value && value->size != sizeof id))
        sim_fail("%s: the head of range %u has a value that was never written", client->name,
                 range);
    if (!version->is_offered || version->number >= r->count || r->chain[version->number] != version)
        sim_fail("%s: range %u shows version %u (id %u), which was refused, aborted or lost",
                 client->name, range, version->number, id);
    return version;
}

/* The owner's threads see a commit before it is in the file, which others read if it is stopped. */
static bool is_binding(const struct version *version, uint64_t moment)
{
    if (version->confirmed_moment && version->confirmed_moment < moment) return true;
    if (version->witness != sim_process_self() && version->seen_moment < world->last_stop_moment)
        return false;
    return version->seen_moment && version->seen_moment < moment &&
           sim_process_is_alive(version->witness) && !(world->faults & ~(unsigned)FAULT_PROCESS);
}

uint32_t range_floor(const struct range *range, uint64_t moment)
{
    uint32_t number = range->count - 1;

    while (number && !is_binding(range->chain[number], moment)) number--;
    return number;
}

uint64_t version_seen_here(const struct version *version)
{
    return reads_may_lag ? sighting_moment(&version->sightings) : version->confirmed_moment;
}

uint32_t range_read_floor(const struct range *range, uint64_t moment)
{
    const uint32_t floor = range_floor(range, current_moment(moment));

    for (uint32_t number = range->count - 1; number > floor; number--) {
        const uint64_t seen = version_seen_here(range->chain[number]);

        if (seen && seen < moment) return number;
    }
    return floor;
}

/* What a replica or a member of a cluster shows is durable. */
static void mark_seen_with_lag(struct range *range, uint32_t number)
{
    for (; number && add_sighting(&range->chain[number]->sightings); number--)
        range->chain[number]->is_durable = true;
}

uint32_t range_last_confirmed(const struct range *range)
{
    uint32_t number = range->count - 1;

    while (number && !range->chain[number]->confirmed_moment) number--;
    return number;
}

void range_confirm(struct range *range, uint32_t number)
{
    if (reads_may_lag) mark_seen_with_lag(range, number);
    if (number && !range->chain[number]->confirmed_moment)
        sim_trace("version %u of range %u is confirmed", number, range->chain[number]->range);
    for (; number && !range->chain[number]->confirmed_moment; number--)
        range->chain[number]->confirmed_moment = next_moment();
}

void range_mark_seen(struct range *range, uint32_t number)
{
    struct version *version = range->chain[number];

    if (reads_may_lag) range_confirm(range, number);
    if (version->confirmed_moment) return;
    if (version->witness && version->witness != sim_process_self()) range_confirm(range, number);
    if (version->witness || !number) return;
    sim_trace("version %u of range %u is seen", number, version->range);
    version->seen_moment = next_moment();
    version->witness = sim_process_self();
}

void ranges_lose_power(void *context)
{
    struct range_model *model = context;

    for (struct range *r = model->ranges; r < model->ranges + model->range_count; r++) {
        uint32_t number = r->count - 1;

        r->chain[number]->is_settled = true;
        for (; number && !r->chain[number]->is_durable; number--) {
            struct version *version = r->chain[number];

            if (version->confirmed_moment && version->confirmed_moment < world->durable_moment)
                break;
            version->seen_moment = version->confirmed_moment = 0;
            version->witness = NULL;
        }
        range_confirm(r, number);
    }
}
