/* SPDX-License-Identifier: Apache-2.0 */
/* resp_sampling.c: SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER, which draw ranks uniformly. */
#include <stdlib.h>

#include "engine/base/clock.h"
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/types/resp_zset.h"

/* For more than this part of the members, one pass over all is cheaper than seeking each. */
enum { DENSE_SAMPLE_DIVISOR = 32 };

struct sample {
    struct resp_entry entry;
    enum zset_reply form; /* for a hash, its values stand for the scores */
    uint64_t wanted, left;
    uint64_t *live_ranks; /* of a hash that has expired fields; otherwise NULL */
    uint64_t size, visited;
};

static sdb_status take_member(struct resp_call *call, sdb_slice name, sdb_slice value,
                              void *context)
{
    struct sample *sample = context;

    if (sample->entry.type == RESP_SORTED_SET)
        return sdb__zset_reply_item(call, name, value, &sample->form);
    if (sample->form == ZSET_PAIRS) TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2));
    TRY(sdb__reply_bulk(call->reply, name));
    if (sample->form != ZSET_NAMES) return sdb__reply_bulk(call->reply, value);
    return call->command->flags & RESP_WRITE ? sdb__rank_remove(call, &sample->entry, name, 0)
                                             : SDB_OK;
}

static sdb_status note_live_rank(struct resp_call *call, sdb_slice name, sdb_slice value,
                                 void *context)
{
    struct sample *sample = context;
    bool is_live;

    (void)value;
    TRY(sdb__field_is_live(call, &sample->entry, name, &is_live));
    if (is_live) sample->live_ranks[sample->size++] = sample->visited;
    sample->visited++;
    return SDB_OK;
}

/* Sets sample->size to the number of members that can be drawn. */
static sdb_status find_population(struct resp_call *call, struct sample *sample)
{
    const struct resp_span all = {0, sample->entry.count};

    TRY(sdb__field_count_live(call, &sample->entry, &sample->size));
    if (sample->size == all.end) return SDB_OK;
    sample->size = 0;
    TRY(sdb__resp_alloc(call, all.end, sizeof *sample->live_ranks, &sample->live_ranks));
    return sdb__rank_walk(call, &sample->entry, all, 0, note_live_rank, sample);
}

static sdb_status take_rank(struct resp_call *call, struct sample *sample, uint64_t rank)
{
    if (sample->live_ranks) rank = sample->live_ranks[rank];
    return sdb__rank_walk(call, &sample->entry, (struct resp_span){rank, rank + 1}, WALK_COPIES,
                          take_member, sample);
}

/* Selection sampling (Knuth's Algorithm S). */
static sdb_status offer_member(struct resp_call *call, sdb_slice name, sdb_slice value,
                               void *context)
{
    struct sample *sample = context;
    bool is_live;

    TRY(sdb__field_is_live(call, &sample->entry, name, &is_live));
    if (!is_live) return SDB_OK;
    if (random_below(&call->service->random, sample->left--) >= sample->wanted) return SDB_OK;
    TRY(take_member(call, name, value, sample));
    return --sample->wanted ? SDB_OK : SDB_END;
}

static int compare_ranks_descending(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x < y) - (x > y);
}

/* The highest rank goes first, so that a removal does not change those that follow. */
static sdb_status take_distinct(struct resp_call *call, struct sample *sample)
{
    uint64_t *ranks, distinct = 0;

    sample->left = sample->size;
    if (!sample->wanted) return SDB_OK;
    if (sample->wanted > 1 && sample->wanted > sample->left / DENSE_SAMPLE_DIVISOR)
        return sdb__rank_walk(call, &sample->entry, (struct resp_span){0, sample->entry.count},
                              WALK_COPIES, offer_member, sample);
    TRY(sdb__resp_alloc(call, sample->wanted, sizeof *ranks, &ranks));
    while (distinct < sample->wanted) {
        for (uint64_t i = distinct; i < sample->wanted; i++)
            ranks[i] = random_below(&call->service->random, sample->left);
        qsort(ranks, sample->wanted, sizeof *ranks, compare_ranks_descending);
        distinct = 1;
        for (uint64_t i = 1; i < sample->wanted; i++)
            if (ranks[i] != ranks[distinct - 1]) ranks[distinct++] = ranks[i];
    }
    for (uint64_t i = 0; i < distinct; i++) TRY(take_rank(call, sample, ranks[i]));
    return SDB_OK;
}

static sdb_status read_sample_args(struct resp_call *call, struct sample *sample, int64_t *count)
{
    const enum resp_type type = (enum resp_type)call->command->variant;
    const char *option = type == RESP_HASH ? "withvalues" : "withscores";

    if (type == RESP_UNSORTED_SET && call->count > 3) return REFUSE(call, RESP_SYNTAX_ERROR);
    if (call->count > 2 && call->command->flags & RESP_WRITE)
        TRY(sdb__resp_count_arg(call, 2, 0, RESP_NOT_POSITIVE, &sample->wanted));
    if (call->count > 2) TRY(sdb__resp_integer_arg(call, 2, count));
    if (call->count > 4 || (call->count == 4 && !resp_arg_is(call, 3, option)))
        return REFUSE(call, RESP_SYNTAX_ERROR);
    if (*count < 0 && -(uint64_t)*count > call->reply->max_size / 6)
        return REFUSE(call, "ERR value is out of range");
    sample->form = zset_reply_form(call, call->count == 4);
    return sdb__resp_open_key(call, call->args[1], type, &sample->entry);
}

static sdb_status draw_members(struct resp_call *call)
{
    const bool pops = call->command->flags & RESP_WRITE;
    struct sample sample = {0};
    int64_t count = 1;
    uint64_t size;

    TRY(read_sample_args(call, &sample, &count));
    TRY(find_population(call, &sample));
    size = sample.size;
    sample.wanted = count < 0 && size ? -(uint64_t)count
                                      : (uint64_t)count < size ? (uint64_t)count : size;
    if (call->count > 2)
        TRY(pops ? sdb__reply_begin(call->reply, RESP_SET, sample.wanted)
                 : zset_reply_begin(call, sample.form, sample.wanted));
    else if (!size) return sdb__reply_null(call->reply);
    if (count >= 0) TRY(take_distinct(call, &sample));
    for (uint64_t i = 0; count < 0 && size && i < sample.wanted; i++)
        TRY(take_rank(call, &sample, random_below(&call->service->random, size)));
    return sample.entry.count >= size ? SDB_OK : sdb__resp_save_event(call, &sample.entry, "spop");
}

RESP_COMMAND(draw_members)

const struct resp_command sdb__resp_sampling_commands[] = {
    {"hrandfield", run_draw_members, -2, RESP_READ, 1, 1, 1, RESP_HASH},
    {"spop", run_draw_members, -2, RESP_WRITE, 1, 1, 1, RESP_UNSORTED_SET},
    {"srandmember", run_draw_members, -2, RESP_READ, 1, 1, 1, RESP_UNSORTED_SET},
    {"zrandmember", run_draw_members, -2, RESP_READ, 1, 1, 1, RESP_SORTED_SET},
    {0}};
