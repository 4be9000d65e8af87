/* SPDX-License-Identifier: Apache-2.0 */
/* resp_zset_ranges.c: ranges of sorted sets. Each kind of range is first turned into ranks. */
#include <math.h>

#include "services/protocols/resp/types/resp_zset.h"

enum { BY_SCORE = 1 << 0, BY_NAME = 1 << 1, REVERSED = 1 << 2, TAKES_OPTIONS = 1 << 3 };

struct zset_bound {
    int64_t index;
    double score; /* for a name: an infinity stands for "-" or "+" */
    sdb_slice name;
    bool is_exclusive;
};

struct zset_range {
    unsigned form;
    int64_t offset, limit;
    bool with_scores;
    struct resp_entry zset;
    struct resp_span span;
};

static sdb_status bound_arg(struct resp_call *call, size_t at, unsigned form,
                            struct zset_bound *out)
{
    const sdb_slice text = call->args[at];
    const int first = text.size ? *(const char *)text.data : 0;
    const sdb_slice rest = {(const char *)text.data + !!text.size, text.size - !!text.size};

    *out = (struct zset_bound){.name = rest, .is_exclusive = first == '('};
    if (form & BY_SCORE) {
        const sdb_slice number = out->is_exclusive ? rest : text;

        if (!number.size || sdb__resp_parse_double(number, &out->score)) return SDB_OK;
        return REFUSE(call, "ERR min or max is not a float");
    }
    if (!(form & BY_NAME)) return sdb__resp_integer_arg(call, at, &out->index);
    if (first == '(' || first == '[') return SDB_OK;
    if (rest.size || (first != '-' && first != '+'))
        return REFUSE(call, "ERR min or max not valid string range item");
    out->score = first == '-' ? -INFINITY : INFINITY;
    return SDB_OK;
}

sdb_status sdb__zset_rank_of_score(struct resp_call *call, const struct resp_entry *zset,
                                   double score, bool counts_equal, uint64_t *out_rank)
{
    uint8_t bytes[RESP_SCORE_SIZE];

    if (isinf(score) && counts_equal == (score > 0)) {
        *out_rank = score > 0 ? zset->count : 0;
        return SDB_OK;
    }
    resp_put_score(bytes, score);
    resp_put_ordered(bytes, resp_get_ordered(bytes) + counts_equal);
    return sdb__rank_of(call, zset, (sdb_slice){bytes, sizeof bytes}, out_rank);
}

static sdb_status take_score(struct resp_call *call, sdb_slice item, sdb_slice value, void *score)
{
    (void)call;
    (void)value;
    *(double *)score = resp_get_score(item.data);
    return SDB_OK;
}

/* A name is looked up among the members with the lowest score. */
static sdb_status rank_of_bound(struct resp_call *call, const struct zset_range *range,
                                struct zset_bound bound, bool is_upper, uint64_t *out_rank)
{
    const bool counts_equal = bound.is_exclusive != is_upper;
    sdb_slice item;

    if (range->form & BY_SCORE)
        return sdb__zset_rank_of_score(call, &range->zset, bound.score, counts_equal, out_rank);
    *out_rank = bound.score > 0 ? range->zset.count : 0;
    if (isinf(bound.score) || !range->zset.count) return SDB_OK;
    TRY(sdb__rank_walk(call, &range->zset, (struct resp_span){0, 1}, 0, take_score, &bound.score));
    TRY(sdb__zset_item(call, bound.score, bound.name, &item));
    item.size += counts_equal;
    return sdb__rank_of(call, &range->zset, item, out_rank);
}

struct name_range {
    struct zset_bound low, high;
    struct resp_span *span;
};

static bool is_within_bound(sdb_slice name, struct zset_bound bound, bool is_upper)
{
    const int order = compare_bytes(name.data, name.size, bound.name.data, bound.name.size);

    if (isinf(bound.score)) return (bound.score > 0) == is_upper;
    return order ? (order < 0) == is_upper : !bound.is_exclusive;
}

static sdb_status skip_lower_name(struct resp_call *call, sdb_slice item, sdb_slice value,
                                  void *context)
{
    const struct name_range *names = context;

    (void)call;
    (void)value;
    if (is_within_bound(zset_item_name(item), names->low, false)) return SDB_END;
    names->span->first++;
    return SDB_OK;
}

static sdb_status include_name(struct resp_call *call, sdb_slice item, sdb_slice value,
                               void *context)
{
    const struct name_range *names = context;
    const sdb_slice name = zset_item_name(item);

    (void)call;
    (void)value;
    if (!is_within_bound(name, names->low, false) || !is_within_bound(name, names->high, true))
        return SDB_END;
    names->span->end++;
    return SDB_OK;
}

/* Moves both ends on into the higher scores. With equal scores, each walk reads one member. */
static sdb_status follow_names(struct resp_call *call, const struct resp_entry *zset,
                               struct name_range names)
{
    struct resp_span *span = names.span;

    TRY(sdb__rank_walk(call, zset, (struct resp_span){span->first, zset->count}, 0, skip_lower_name,
                       &names));
    if (span->end < span->first) span->end = span->first;
    return sdb__rank_walk(call, zset, (struct resp_span){span->end, zset->count}, 0, include_name,
                          &names);
}

static void apply_limit(struct zset_range *range)
{
    struct resp_span *span = &range->span;
    const uint64_t size = span->end > span->first ? span->end - span->first : 0;
    const uint64_t skipped = (uint64_t)range->offset < size ? (uint64_t)range->offset : size;
    const uint64_t left = size - skipped;
    const uint64_t count = (uint64_t)range->limit < left ? (uint64_t)range->limit : left;

    span->first += range->form & REVERSED ? left - count : skipped;
    span->end = span->first + count;
}

/* The key is args[at], and the bounds follow it. */
static sdb_status open_range(struct resp_call *call, size_t at, struct zset_range *range)
{
    const bool is_by_rank = !(range->form & (BY_SCORE | BY_NAME));
    const bool is_swapped = range->form & REVERSED && !is_by_rank;
    struct zset_bound low, high;

    TRY(bound_arg(call, at + 1 + is_swapped, range->form, &low));
    TRY(bound_arg(call, at + 2 - is_swapped, range->form, &high));
    TRY(sdb__resp_open_key(call, call->args[at], RESP_SORTED_SET, &range->zset));
    if (is_by_rank) {
        const struct resp_span span = sdb__rank_span(&range->zset, low.index, high.index);
        const uint64_t count = range->zset.count;

        range->span = range->form & REVERSED
                          ? (struct resp_span){count - span.end, count - span.first}
                          : span;
        return SDB_OK;
    }
    TRY(rank_of_bound(call, range, low, false, &range->span.first));
    TRY(rank_of_bound(call, range, high, true, &range->span.end));
    if (range->form & BY_NAME)
        TRY(follow_names(call, &range->zset, (struct name_range){low, high, &range->span}));
    apply_limit(range);
    return SDB_OK;
}

static sdb_status read_range_options(struct resp_call *call, size_t at, struct zset_range *range)
{
    const bool takes_options = range->form & TAKES_OPTIONS;

    for (; at < call->count; at++) {
        const bool may_choose = takes_options && !(range->form & (BY_SCORE | BY_NAME));

        if (resp_arg_is(call, at, "withscores") && !(call->command->flags & RESP_WRITE)) {
            range->with_scores = true;
        } else if (resp_arg_is(call, at, "limit") && at + 2 < call->count) {
            TRY(sdb__resp_integer_arg(call, ++at, &range->offset));
            TRY(sdb__resp_integer_arg(call, ++at, &range->limit));
        } else if (takes_options && !(range->form & REVERSED) && resp_arg_is(call, at, "rev")) {
            range->form |= REVERSED;
        } else if (may_choose && resp_arg_is(call, at, "byscore")) {
            range->form |= BY_SCORE;
        } else if (may_choose && resp_arg_is(call, at, "bylex")) {
            range->form |= BY_NAME;
        } else {
            return REFUSE(call, RESP_SYNTAX_ERROR);
        }
    }
    if (range->limit != -1 && !(range->form & (BY_SCORE | BY_NAME)))
        return REFUSE(call, RESP_SYNTAX_ERROR ", LIMIT is only supported in combination with "
                            "either BYSCORE or BYLEX");
    if (range->with_scores && range->form & BY_NAME)
        return REFUSE(call,
                      RESP_SYNTAX_ERROR ", WITHSCORES not supported in combination with BYLEX");
    return SDB_OK;
}

static sdb_status zrange(struct resp_call *call)
{
    struct zset_range range = {.form = call->command->variant, .limit = -1};
    enum zset_reply form;

    TRY(read_range_options(call, 4, &range));
    TRY(open_range(call, 1, &range));
    form = zset_reply_form(call, range.with_scores);
    TRY(zset_reply_begin(call, form, range.span.end - range.span.first));
    return sdb__rank_walk(call, &range.zset, range.span, range.form & REVERSED ? WALK_REVERSE : 0,
                          sdb__zset_reply_item, &form);
}

static sdb_status store_item(struct resp_call *call, sdb_slice item, sdb_slice value, void *target)
{
    (void)value;
    return sdb__zset_insert(call, target, zset_item_name(item), resp_get_score(item.data));
}

static sdb_status zrangestore(struct resp_call *call)
{
    struct resp_entry target = {.type = RESP_SORTED_SET, .key = call->args[1]};
    struct zset_range range = {.form = TAKES_OPTIONS, .limit = -1};

    TRY(read_range_options(call, 5, &range));
    TRY(open_range(call, 2, &range));
    TRY(sdb__rank_walk(call, &range.zset, range.span, WALK_COPIES, store_item, &target));
    TRY(sdb__resp_replace(call, &target, "zrangestore"));
    return sdb__reply_integer(call->reply, (int64_t)target.count);
}

/* Also removes the members, for a command that writes. */
static sdb_status count_range(struct resp_call *call)
{
    struct zset_range range = {.form = call->command->variant, .limit = -1};

    TRY(open_range(call, 1, &range));
    if (call->command->flags & RESP_WRITE && range.span.end > range.span.first) {
        TRY(sdb__rank_walk(call, &range.zset, range.span, WALK_COPIES, sdb__zset_remove_item,
                           &range.zset));
        TRY(sdb__resp_save_event(call, &range.zset, call->command->name));
    }
    return sdb__reply_integer(call->reply, (int64_t)(range.span.end - range.span.first));
}

RESP_COMMAND(count_range)
RESP_COMMAND(zrange)
RESP_COMMAND(zrangestore)

const struct resp_command sdb__resp_zset_range_commands[] = {
    {"zcount", run_count_range, 4, RESP_READ, 1, 1, 1, BY_SCORE},
    {"zlexcount", run_count_range, 4, RESP_READ, 1, 1, 1, BY_NAME},
    {"zrange", run_zrange, -4, RESP_READ, 1, 1, 1, TAKES_OPTIONS},
    {"zrangebylex", run_zrange, -4, RESP_READ, 1, 1, 1, BY_NAME},
    {"zrangebyscore", run_zrange, -4, RESP_READ, 1, 1, 1, BY_SCORE},
    {"zrangestore", run_zrangestore, -5, RESP_WRITE, 1, 2, 1, 0},
    {"zremrangebylex", run_count_range, 4, RESP_WRITE, 1, 1, 1, BY_NAME},
    {"zremrangebyrank", run_count_range, 4, RESP_WRITE, 1, 1, 1, 0},
    {"zremrangebyscore", run_count_range, 4, RESP_WRITE, 1, 1, 1, BY_SCORE},
    {"zrevrange", run_zrange, -4, RESP_READ, 1, 1, 1, REVERSED},
    {"zrevrangebylex", run_zrange, -4, RESP_READ, 1, 1, 1, BY_NAME | REVERSED},
    {"zrevrangebyscore", run_zrange, -4, RESP_READ, 1, 1, 1, BY_SCORE | REVERSED},
    {0}};
