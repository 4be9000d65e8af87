/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_set_algebra.c: unions, intersections and differences of sets and sorted sets.
 *
 * An intersection walks its smallest input and a difference its first, and they look each name up
 * in the others. A union merges its inputs by name. Only a reply in the order of scores is held in
 * memory.
 */
#include <math.h>
#include <stdlib.h>

#include "services/protocols/resp/types/resp_zset.h"

enum { UNION, INTERSECTION, DIFFERENCE, OPERATION = 3, OF_SCORES = 1 << 2, ONLY_COUNTS = 1 << 3 };
enum aggregate { AGGREGATE_SUM, AGGREGATE_MIN, AGGREGATE_MAX };

struct operand {
    struct resp_entry set;
    size_t number;
    double weight;
    sdb_cursor *cursor;
    struct buffer name; /* of the current member */
    double score;
};

struct result_item {
    struct result_item *next;
    size_t size;
    uint8_t bytes[];
};

struct algebra {
    struct resp_call *call;
    unsigned form;
    enum aggregate aggregate;
    bool stores, with_scores;
    uint64_t limit, count;
    struct operand *operands;
    size_t operand_count;
    struct resp_entry target;
    struct result_item *items;
};

/* ---- arguments ---------------------------------------------------------------------------- */

static sdb_status locate_operands(struct algebra *a, size_t *out_first)
{
    struct resp_call *call = a->call;
    int64_t count;

    *out_first = a->stores ? 2 : 1;
    a->operand_count = call->count - *out_first;
    if (!(a->form & (OF_SCORES | ONLY_COUNTS))) return SDB_OK;
    if (!(a->form & OF_SCORES))
        TRY(sdb__resp_count_arg(call, 1, 1, "ERR numkeys should be greater than 0", &a->count));
    a->count = 0;
    TRY(sdb__resp_integer_arg(call, (*out_first)++, &count));
    if (count < 1)
        return REFUSE(call, "ERR at least 1 input key is needed for '%s' command",
                      call->command->name);
    if ((uint64_t)count >= a->operand_count)
        return REFUSE(call, "%s", a->form & OF_SCORES ? RESP_SYNTAX_ERROR
                                  : "ERR Number of keys can't be greater than number of args");
    a->operand_count = (size_t)count;
    return SDB_OK;
}

static sdb_status open_operands(struct algebra *a, size_t first)
{
    for (size_t i = 0; i < a->operand_count; i++) {
        struct resp_entry *set = &a->operands[i].set;

        TRY(sdb__resp_find(a->call, a->call->args[first + i], set));
        if (resp_is_wrong(set, RESP_UNSORTED_SET) &&
            !(a->form & OF_SCORES && set->type == RESP_SORTED_SET))
            return REFUSE(a->call, RESP_WRONG_TYPE);
    }
    return SDB_OK;
}

static sdb_status read_algebra_options(struct algebra *a, size_t at)
{
    struct resp_call *call = a->call;
    const bool only_counts = a->form & ONLY_COUNTS;
    const bool weighs = !only_counts && (a->form & OPERATION) != DIFFERENCE;

    for (; at < call->count; at++) {
        const size_t left = call->count - at - 1;

        if (weighs && left >= a->operand_count && resp_arg_is(call, at, "weights")) {
            for (size_t i = 0; i < a->operand_count; i++)
                TRY(sdb__resp_double_arg(call, ++at, "ERR weight value is not a float",
                                         &a->operands[i].weight));
        } else if (weighs && left && resp_arg_is(call, at, "aggregate")) {
            if (resp_arg_is(call, ++at, "sum")) a->aggregate = AGGREGATE_SUM;
            else if (resp_arg_is(call, at, "min")) a->aggregate = AGGREGATE_MIN;
            else if (resp_arg_is(call, at, "max")) a->aggregate = AGGREGATE_MAX;
            else return REFUSE(call, RESP_SYNTAX_ERROR);
        } else if (!a->stores && !only_counts && resp_arg_is(call, at, "withscores")) {
            a->with_scores = true;
        } else if (only_counts && left && resp_arg_is(call, at, "limit")) {
            TRY(sdb__resp_count_arg(call, ++at, 0, "ERR LIMIT can't be negative", &a->limit));
        } else {
            return REFUSE(call, RESP_SYNTAX_ERROR);
        }
    }
    return SDB_OK;
}

/* ---- members ------------------------------------------------------------------------------ */

static double nan_to_zero(double score)
{
    return isnan(score) ? 0 : score;
}

static double combine_scores(const struct algebra *a, double sum, double score)
{
    if (a->aggregate == AGGREGATE_SUM) return nan_to_zero(sum + score);
    return a->aggregate == AGGREGATE_MIN ? (score < sum ? score : sum) : score > sum ? score : sum;
}

/* SDB_END: the operand has no more members. */
static sdb_status advance_operand(struct resp_call *call, struct operand *operand)
{
    const bool is_sorted = operand->set.type == RESP_SORTED_SET;
    sdb_slice name, value;

    if (!operand->set.count) return SDB_END;
    if (!operand->cursor) {
        sdb_range range = {0};

        TRY(sdb__member_key(call, &operand->set,
                            is_sorted ? RESP_SECTION_SCORES : RESP_SECTION_MEMBERS, RESP_EMPTY,
                            &range.prefix));
        TRY(sdb_cursor_open(call->txn, call->keyspaces[RESP_PRIVATE], &range, &operand->cursor));
    }
    TRY(sdb_cursor_next(operand->cursor, &name, &value));
    if (is_sorted && value.size != RESP_SCORE_SIZE)
        return FAIL(SDB_CORRUPT, "a score of a sorted set is damaged");
    operand->score = nan_to_zero(operand->weight * (is_sorted ? resp_get_score(value.data) : 1));
    name = (sdb_slice){(const uint8_t *)name.data + RESP_MEMBER_PREFIX_SIZE,
                       name.size - RESP_MEMBER_PREFIX_SIZE};
    return sdb__resp_keep(call, &operand->name, &name);
}

static sdb_slice operand_name(const struct operand *operand)
{
    return (sdb_slice){operand->name.data, operand->name.size};
}

/* SDB_END: the limit is reached. */
static sdb_status emit_member(struct algebra *a, sdb_slice name, double score)
{
    struct result_item *item;

    a->count++;
    if (a->form & ONLY_COUNTS) return a->count == a->limit ? SDB_END : SDB_OK;
    if (a->stores) return sdb__zset_insert(a->call, &a->target, name, score);
    if (!(a->form & OF_SCORES)) return sdb__reply_bulk(a->call->reply, name);
    TRY(sdb__resp_alloc(a->call, 1, sizeof *item + RESP_SCORE_SIZE + name.size, &item));
    item->next = a->items;
    item->size = RESP_SCORE_SIZE + name.size;
    resp_put_score(item->bytes, score);
    memcpy(item->bytes + RESP_SCORE_SIZE, name.data, name.size);
    a->items = item;
    return SDB_OK;
}

/* ---- the operations ----------------------------------------------------------------------- */

/* Ends with SDB_END. */
static sdb_status filter_first_operand(struct algebra *a)
{
    const bool intersects = (a->form & OPERATION) == INTERSECTION;
    struct operand *first = a->operands;

    for (;;) {
        bool stays = true;
        double score;

        TRY(advance_operand(a->call, first));
        for (size_t i = 1; i < a->operand_count && stays; i++) {
            TRY(sdb__zset_score(a->call, &a->operands[i].set, operand_name(first), &score));
            stays = intersects == !isnan(score);
            if (stays && intersects)
                first->score = combine_scores(a, first->score, score * a->operands[i].weight);
        }
        if (stays) TRY(emit_member(a, operand_name(first), first->score));
    }
}

static bool operand_precedes(const struct operand *x, const struct operand *y)
{
    const int order = compare_bytes(x->name.data, x->name.size, y->name.data, y->name.size);

    return order ? order < 0 : x->number < y->number;
}

static void sift_operand(struct operand *heap, size_t size, size_t at)
{
    for (size_t child; (child = 2 * at + 1) < size; at = child) {
        const struct operand parent = heap[at];

        child += child + 1 < size && operand_precedes(&heap[child + 1], &heap[child]);
        if (!operand_precedes(&heap[child], &parent)) break;
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

/* Advances an operand of the heap, or moves it behind the heap if it has ended. */
static sdb_status advance_in_heap(struct algebra *a, size_t *size, size_t at)
{
    const sdb_status status = advance_operand(a->call, &a->operands[at]);

    if (status == SDB_END) {
        const struct operand ended = a->operands[at];

        a->operands[at] = a->operands[--*size];
        a->operands[*size] = ended;
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status merge_operands(struct algebra *a)
{
    struct operand *heap = a->operands;
    size_t size = a->operand_count;

    for (size_t i = 0; i < size; i++) heap[i].number = i;
    for (size_t i = size; i--;) TRY(advance_in_heap(a, &size, i));
    for (size_t i = size; i--;) sift_operand(heap, size, i);
    while (size) {
        sdb_slice name = operand_name(heap);
        double score = heap->score;

        TRY(sdb__resp_keep(a->call, &a->call->service->value, &name));
        for (;;) {
            TRY(advance_in_heap(a, &size, 0));
            sift_operand(heap, size, 0);
            if (!size || !resp_is_same(name, operand_name(heap))) break;
            score = combine_scores(a, score, heap->score);
        }
        TRY(emit_member(a, name, score));
    }
    return SDB_OK;
}

static int compare_operand_sizes(const void *a, const void *b)
{
    const struct operand *x = a, *y = b;

    if (x->set.count != y->set.count) return x->set.count < y->set.count ? -1 : 1;
    return x->number < y->number ? -1 : 1;
}

static sdb_status compute_members(struct algebra *a)
{
    sdb_status status;

    /* Redis also adds scores in this order, which decides their rounding. */
    if ((a->form & OPERATION) != DIFFERENCE)
        qsort(a->operands, a->operand_count, sizeof *a->operands, compare_operand_sizes);
    status = (a->form & OPERATION) == UNION ? merge_operands(a) : filter_first_operand(a);
    for (size_t i = 0; i < a->operand_count; i++) {
        sdb_cursor_close(a->operands[i].cursor);
        sdb__buffer_done(a->call->service->server->allocator, &a->operands[i].name);
    }
    return status == SDB_END ? SDB_OK : status;
}

static int compare_items(const void *a, const void *b)
{
    const sdb_slice *x = a, *y = b;

    return compare_bytes(x->data, x->size, y->data, y->size);
}

static sdb_status reply_by_score(struct algebra *a)
{
    enum zset_reply form = zset_reply_form(a->call, a->with_scores);
    sdb_slice *items;
    size_t count = 0;

    TRY(sdb__resp_alloc(a->call, a->count, sizeof *items, &items));
    for (const struct result_item *item = a->items; item; item = item->next)
        items[count++] = (sdb_slice){item->bytes, item->size};
    qsort(items, count, sizeof *items, compare_items);
    TRY(zset_reply_begin(a->call, form, count));
    for (size_t i = 0; i < count; i++)
        TRY(sdb__zset_reply_item(a->call, items[i], RESP_EMPTY, &form));
    return SDB_OK;
}

static sdb_status combine_sets(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    struct algebra a = {call, call->command->variant, .stores = call->command->flags & RESP_WRITE};
    const bool has_scores = a.form & OF_SCORES;
    size_t first;

    a.target = (struct resp_entry){.type = has_scores ? RESP_SORTED_SET : RESP_UNSORTED_SET,
                                   .key = call->args[1]};
    TRY(locate_operands(&a, &first));
    TRY(sdb__resp_alloc(call, a.operand_count, sizeof *a.operands, &a.operands));
    for (size_t i = 0; i < a.operand_count; i++)
        a.operands[i] = (struct operand){.number = i, .weight = 1};
    /* The order of these two decides which of two errors Redis reports. */
    if (has_scores) TRY(open_operands(&a, first));
    TRY(read_algebra_options(&a, first + a.operand_count));
    if (!has_scores) TRY(open_operands(&a, first));
    TRY(compute_members(&a));
    if (a.stores) TRY(sdb__resp_replace(call, &a.target, call->command->name));
    if (a.stores || a.form & ONLY_COUNTS) return sdb__reply_integer(call->reply, (int64_t)a.count);
    return has_scores ? reply_by_score(&a) : sdb__reply_end(call->reply, RESP_SET, a.count, start);
}

RESP_COMMAND(combine_sets)

enum { READS = RESP_READ | RESP_KEY_COUNT_AT_1, STORES = RESP_WRITE | RESP_KEY_COUNT_AT_2 };

const struct resp_command sdb__resp_algebra_commands[] = {
    {"sdiff", run_combine_sets, -2, RESP_READ, 1, -1, 1, DIFFERENCE},
    {"sdiffstore", run_combine_sets, -3, RESP_WRITE, 1, -1, 1, DIFFERENCE},
    {"sinter", run_combine_sets, -2, RESP_READ, 1, -1, 1, INTERSECTION},
    {"sintercard", run_combine_sets, -3, READS, 0, 0, 0, INTERSECTION | ONLY_COUNTS},
    {"sinterstore", run_combine_sets, -3, RESP_WRITE, 1, -1, 1, INTERSECTION},
    {"sunion", run_combine_sets, -2, RESP_READ, 1, -1, 1, UNION},
    {"sunionstore", run_combine_sets, -3, RESP_WRITE, 1, -1, 1, UNION},
    {"zdiff", run_combine_sets, -3, READS, 0, 0, 0, DIFFERENCE | OF_SCORES},
    {"zdiffstore", run_combine_sets, -4, STORES, 1, 1, 1, DIFFERENCE | OF_SCORES},
    {"zinter", run_combine_sets, -3, READS, 0, 0, 0, INTERSECTION | OF_SCORES},
    {"zintercard", run_combine_sets, -3, READS, 0, 0, 0, INTERSECTION | OF_SCORES | ONLY_COUNTS},
    {"zinterstore", run_combine_sets, -4, STORES, 1, 1, 1, INTERSECTION | OF_SCORES},
    {"zunion", run_combine_sets, -3, READS, 0, 0, 0, UNION | OF_SCORES},
    {"zunionstore", run_combine_sets, -4, STORES, 1, 1, 1, UNION | OF_SCORES},
    {0}};
