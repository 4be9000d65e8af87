/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_lists.c: the commands on lists.
 *
 * The elements are stored under consecutive positions, which start in the middle of their range.
 * An insertion or a removal inside a list moves the elements on its shorter side.
 */
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/types/resp_list.h"

enum { AT_TAIL = 1 << 0, IF_EXISTS = 1 << 1, WITH_DIRECTIONS = 1 << 2, SINGLE_TRIMS_MAX = 64 };

#define FIRST_POSITION (UINT64_C(1) << 63)

static sdb_slice position_name(uint8_t to[8], uint64_t position)
{
    resp_put_ordered(to, position);
    return (sdb_slice){to, 8};
}

/* The value is copied, and valid until the next one is read. */
static sdb_status get_element(struct resp_call *call, const struct resp_entry *list,
                              uint64_t position, sdb_slice *out_value)
{
    uint8_t name[8];

    TRY(sdb__member_get(call, list, RESP_SECTION_MEMBERS, position_name(name, position),
                        out_value));
    if (!out_value->data) return FAIL(SDB_CORRUPT, "an element of a Redis list is missing");
    return sdb__resp_keep(call, &call->service->value, out_value);
}

static sdb_status put_element(struct resp_call *call, struct resp_entry *list, uint64_t position,
                              sdb_slice value)
{
    uint8_t name[8];

    return sdb__member_put(call, list, RESP_SECTION_MEMBERS, position_name(name, position), value);
}

/* Removes elements at one end. The caller accounts for their bytes. */
static sdb_status drop_elements(struct resp_call *call, struct resp_entry *list, bool at_tail,
                                uint64_t count)
{
    const uint64_t first = at_tail ? list->first + list->count - count : list->first;
    uint8_t bounds[2][RESP_MEMBER_PREFIX_SIZE + 8];
    const sdb_slice lower = {bounds[0], sizeof bounds[0]}, upper = {bounds[1], sizeof bounds[1]};

    list->count -= count;
    if (!at_tail) list->first += count;
    for (uint64_t i = 0; i < count && count <= SINGLE_TRIMS_MAX; i++)
        TRY(sdb__member_delete(call, list, RESP_SECTION_MEMBERS,
                               position_name(bounds[0], first + i)));
    if (count <= SINGLE_TRIMS_MAX) return SDB_OK;
    for (int i = 0; i < 2; i++) {
        resp_put_member_prefix(bounds[i], list->id, RESP_SECTION_MEMBERS);
        resp_put_ordered(bounds[i] + RESP_MEMBER_PREFIX_SIZE, i ? first + count : first);
    }
    return sdb_del_range(call->txn, call->keyspaces[RESP_PRIVATE],
                         &(sdb_range){.lower = &lower, .upper = &upper});
}

sdb_status sdb__list_push(struct resp_call *call, struct resp_entry *list, bool at_tail,
                          sdb_slice value)
{
    if (!list->id) list->first = FIRST_POSITION;
    TRY(put_element(call, list, at_tail ? list->first + list->count : --list->first, value));
    list->count++;
    list->bytes += value.size;
    return SDB_OK;
}

static sdb_status pop_element(struct resp_call *call, struct resp_entry *list, bool at_tail,
                              sdb_slice *out_value)
{
    TRY(get_element(call, list, at_tail ? list->first + list->count - 1 : list->first, out_value));
    list->bytes -= out_value->size;
    return drop_elements(call, list, at_tail, 1);
}

/* ---- the ends ----------------------------------------------------------------------------- */

static sdb_status push(struct resp_call *call)
{
    const bool at_tail = call->command->variant & AT_TAIL;
    struct resp_entry list;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, &list));
    if (!list.count && call->command->variant & IF_EXISTS)
        return sdb__reply_integer(call->reply, 0);
    TRY(resp_check_room(call));
    for (size_t i = 2; i < call->count; i++)
        TRY(sdb__list_push(call, &list, at_tail, call->args[i]));
    TRY(sdb__resp_save_event(call, &list, at_tail ? "rpush" : "lpush"));
    return sdb__reply_integer(call->reply, (int64_t)list.count);
}

/* Replies with the elements, in an array if that is wanted. The list must exist. */
static sdb_status pop_and_reply(struct resp_call *call, struct resp_entry *list, bool at_tail,
                                uint64_t count, bool as_array)
{
    sdb_slice value;

    if (count > list->count) count = list->count;
    if (as_array) TRY(sdb__reply_begin(call->reply, RESP_ARRAY, count));
    for (uint64_t i = 0; i < count; i++) {
        TRY(pop_element(call, list, at_tail, &value));
        TRY(sdb__reply_bulk(call->reply, value));
    }
    return count ? sdb__resp_save_event(call, list, at_tail ? "rpop" : "lpop") : SDB_OK;
}

static sdb_status pop(struct resp_call *call)
{
    const bool has_count = call->count == 3;
    struct resp_entry list;
    uint64_t count = 1;

    if (call->count > 3) return sdb__resp_wrong_arity(call);
    if (has_count) TRY(sdb__resp_count_arg(call, 2, 0, RESP_NOT_POSITIVE, &count));
    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, &list));
    if (!list.count)
        return has_count ? sdb__reply_null_array(call->reply) : sdb__reply_null(call->reply);
    return pop_and_reply(call, &list, call->command->variant & AT_TAIL, count, has_count);
}

/* BLPOP, BRPOP, LMPOP and BLMPOP. A null reply makes a blocking one wait (resp_blocking.c). */
static sdb_status pop_first(struct resp_call *call)
{
    const bool has_options = !call->command->first_key;
    struct resp_multi_pop options = {1, call->count - 1, call->command->variant & AT_TAIL, 1};
    struct resp_entry list;

    if (has_options) TRY(sdb__resp_multi_pop_args(call, "left", "right", &options));
    TRY(sdb__resp_check_timeout(call));
    for (size_t i = options.first; i < options.end; i++) {
        TRY(sdb__resp_open_key(call, call->args[i], RESP_LIST, &list));
        if (!list.count) continue;
        TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2));
        TRY(sdb__reply_bulk(call->reply, list.key));
        return pop_and_reply(call, &list, options.is_last, options.count, has_options);
    }
    return sdb__reply_null_array(call->reply);
}

static sdb_status direction_arg(struct resp_call *call, size_t at, bool *out_at_tail)
{
    *out_at_tail = resp_arg_is(call, at, "right");
    return *out_at_tail || resp_arg_is(call, at, "left") ? SDB_OK : REFUSE(call, RESP_SYNTAX_ERROR);
}

static sdb_status move_element(struct resp_call *call)
{
    const bool is_rotation = resp_is_same(call->args[1], call->args[2]);
    struct resp_entry source, other, *target = is_rotation ? &source : &other;
    bool from_tail = true, to_tail = false;
    sdb_slice value;

    if (call->command->variant & WITH_DIRECTIONS) {
        TRY(direction_arg(call, 3, &from_tail));
        TRY(direction_arg(call, 4, &to_tail));
    }
    TRY(sdb__resp_check_timeout(call));
    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, &source));
    if (!source.count) return sdb__reply_null(call->reply);
    if (!is_rotation) TRY(sdb__resp_open_key(call, call->args[2], RESP_LIST, &other));
    TRY(pop_element(call, &source, from_tail, &value));
    TRY(sdb__list_push(call, target, to_tail, value));
    TRY(sdb__reply_bulk(call->reply, value));
    TRY(sdb__resp_save_event(call, target, to_tail ? "rpush" : "lpush"));
    return sdb__resp_save_event(call, &source, from_tail ? "rpop" : "lpop");
}

static sdb_status add_element_size(struct resp_call *call, sdb_slice name, sdb_slice value,
                                   void *bytes)
{
    (void)call;
    (void)name;
    *(uint64_t *)bytes += value.size;
    return SDB_OK;
}

/* Reads the kept elements or the others, whichever are fewer. */
static sdb_status count_kept_bytes(struct resp_call *call, struct resp_entry *list,
                                   struct resp_span kept, uint64_t *out_bytes)
{
    const struct resp_span head = {0, kept.first}, tail = {kept.end, list->count};

    *out_bytes = 0;
    if (kept.end - kept.first < list->count / 2)
        return sdb__rank_walk(call, list, kept, 0, add_element_size, out_bytes);
    TRY(sdb__rank_walk(call, list, head, 0, add_element_size, out_bytes));
    TRY(sdb__rank_walk(call, list, tail, 0, add_element_size, out_bytes));
    *out_bytes = list->bytes - *out_bytes;
    return SDB_OK;
}

/* LRANGE and LTRIM. */
static sdb_status open_span(struct resp_call *call, struct resp_entry *out_list,
                            struct resp_span *out_span)
{
    int64_t start, stop;

    TRY(sdb__resp_integer_arg(call, 2, &start));
    TRY(sdb__resp_integer_arg(call, 3, &stop));
    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, out_list));
    *out_span = sdb__rank_span(out_list, start, stop);
    return SDB_OK;
}

static sdb_status ltrim(struct resp_call *call)
{
    struct resp_entry list, trimmed;
    struct resp_span kept;

    TRY(open_span(call, &list, &kept));
    if (!list.count) return sdb__reply_simple(call->reply, "OK");
    trimmed = list;
    trimmed.first += kept.first;
    trimmed.count = kept.end - kept.first;
    TRY(count_kept_bytes(call, &list, kept, &trimmed.bytes));
    /* The header goes first, so that it is applied before a long range deletion. */
    TRY(sdb__resp_save_event(call, &trimmed, "ltrim"));
    TRY(drop_elements(call, &list, true, list.count - kept.end));
    TRY(drop_elements(call, &list, false, kept.first));
    return sdb__reply_simple(call->reply, "OK");
}

/* ---- by index ----------------------------------------------------------------------------- */

static sdb_status reply_element(struct resp_call *call, sdb_slice name, sdb_slice value,
                                void *context)
{
    (void)name;
    (void)context;
    return sdb__reply_bulk(call->reply, value);
}

static sdb_status lrange(struct resp_call *call)
{
    struct resp_entry list;
    struct resp_span span;

    TRY(open_span(call, &list, &span));
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, span.end - span.first));
    return sdb__rank_walk(call, &list, span, 0, reply_element, NULL);
}

/* LINDEX and LSET. */
static sdb_status use_index(struct resp_call *call)
{
    const bool sets = call->command->flags & RESP_WRITE;
    struct resp_entry list;
    sdb_slice value;
    int64_t index;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, &list));
    if (!list.count) return sets ? REFUSE(call, "ERR no such key") : sdb__reply_null(call->reply);
    TRY(sdb__resp_integer_arg(call, 2, &index));
    if (index < 0) index += (int64_t)list.count;
    if ((uint64_t)index >= list.count)
        return sets ? REFUSE(call, "ERR index out of range") : sdb__reply_null(call->reply);
    TRY(get_element(call, &list, list.first + (uint64_t)index, &value));
    if (!sets) return sdb__reply_bulk(call->reply, value);
    TRY(resp_check_room(call));
    list.bytes += call->args[3].size - value.size;
    TRY(put_element(call, &list, list.first + (uint64_t)index, call->args[3]));
    TRY(sdb__resp_save_event(call, &list, "lset"));
    return sdb__reply_simple(call->reply, "OK");
}

/* ---- by value ----------------------------------------------------------------------------- */

struct list_search {
    const struct resp_entry *list;
    sdb_slice wanted;
    uint64_t skipped, max_found; /* of the matches */
    bool replies;                /* with the index of each */
    uint64_t found;
    struct resp_span span; /* from the lowest match to the highest */
};

static sdb_status match_element(struct resp_call *call, sdb_slice name, sdb_slice value,
                                void *context)
{
    struct list_search *search = context;
    uint64_t index;

    if (!resp_is_same(value, search->wanted)) return SDB_OK;
    index = name.size == 8 ? resp_get_ordered(name.data) - search->list->first : UINT64_MAX;
    if (index >= search->list->count) return FAIL(SDB_CORRUPT, "a Redis list is damaged");
    if (search->skipped) {
        search->skipped--;
        return SDB_OK;
    }
    if (!search->found++ || index < search->span.first) search->span.first = index;
    if (index >= search->span.end) search->span.end = index + 1;
    if (search->replies) TRY(sdb__reply_integer(call->reply, (int64_t)index));
    return search->found == search->max_found ? SDB_END : SDB_OK;
}

static sdb_status search_list(struct resp_call *call, struct list_search *search, bool from_tail,
                              uint64_t max_length)
{
    const uint64_t count = search->list->count;
    const uint64_t length = max_length && max_length < count ? max_length : count;
    const struct resp_span span = {from_tail ? count - length : 0, from_tail ? count : length};

    return sdb__rank_walk(call, search->list, span, from_tail ? WALK_REVERSE : 0, match_element,
                          search);
}

static sdb_status lpos(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    struct resp_entry list;
    struct list_search search = {&list, call->args[2], .max_found = 1, .replies = true};
    bool has_count = false;
    uint64_t max_length = 0;
    int64_t rank = 1;

    for (size_t i = 3; i < call->count; i += 2) {
        if (i + 1 == call->count) return REFUSE(call, RESP_SYNTAX_ERROR);
        if (resp_arg_is(call, i, "rank")) {
            TRY(sdb__resp_integer_arg(call, i + 1, &rank));
            if (!rank)
                return REFUSE(call, "ERR RANK can't be zero: use 1 to start from the first match, "
                              "2 from the second ... or use negative to start from the end of the "
                              "list");
        } else if (resp_arg_is(call, i, "count")) {
            has_count = true;
            TRY(sdb__resp_count_arg(call, i + 1, 0, "ERR COUNT can't be negative",
                                    &search.max_found));
        } else if (resp_arg_is(call, i, "maxlen")) {
            TRY(sdb__resp_count_arg(call, i + 1, 0, "ERR MAXLEN can't be negative", &max_length));
        } else {
            return REFUSE(call, RESP_SYNTAX_ERROR);
        }
    }
    search.skipped = (rank < 0 ? -(uint64_t)rank : (uint64_t)rank) - 1;
    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, &list));
    TRY(search_list(call, &search, rank < 0, max_length));
    if (has_count) return sdb__reply_end(call->reply, RESP_ARRAY, search.found, start);
    return search.found ? SDB_OK : sdb__reply_null(call->reply);
}

static sdb_status linsert(struct resp_call *call)
{
    const bool is_after = resp_arg_is(call, 2, "after");
    struct resp_entry list;
    struct list_search search = {&list, call->args[3], .max_found = 1};
    uint64_t index, hole;
    sdb_slice value;
    bool grows_tail;

    if (!is_after && !resp_arg_is(call, 2, "before")) return REFUSE(call, RESP_SYNTAX_ERROR);
    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, &list));
    TRY(search_list(call, &search, false, 0));
    if (!search.found) return sdb__reply_integer(call->reply, list.count ? -1 : 0);
    TRY(resp_check_room(call));
    index = search.span.first + is_after;
    grows_tail = index > list.count / 2;
    hole = grows_tail ? list.first + list.count : --list.first;
    while (hole != list.first + index) {
        const uint64_t next = grows_tail ? hole - 1 : hole + 1;

        TRY(get_element(call, &list, next, &value));
        TRY(put_element(call, &list, hole, value));
        hole = next;
    }
    TRY(put_element(call, &list, hole, call->args[4]));
    list.count++;
    list.bytes += call->args[4].size;
    TRY(sdb__resp_save_event(call, &list, "linsert"));
    return sdb__reply_integer(call->reply, (int64_t)list.count);
}

/* Moves the elements that stay over the matches, so that the gap ends up at one end. */
static sdb_status close_gaps(struct resp_call *call, struct resp_entry *list,
                             const struct list_search *search)
{
    const struct resp_span span = search->span;
    const bool shrinks_tail = list->count - span.first < span.end;
    const uint64_t step = shrinks_tail ? 1 : UINT64_MAX;
    uint64_t to = shrinks_tail ? span.first : span.end - 1;
    sdb_slice value;

    for (uint64_t from = to + step; from < list->count; from += step) {
        TRY(get_element(call, list, list->first + from, &value));
        if (from >= span.first && from < span.end && resp_is_same(value, search->wanted)) continue;
        TRY(put_element(call, list, list->first + to, value));
        to += step;
    }
    list->bytes -= search->found * search->wanted.size;
    return drop_elements(call, list, shrinks_tail, search->found);
}

static sdb_status lrem(struct resp_call *call)
{
    struct resp_entry list;
    struct list_search search = {.list = &list, .wanted = call->args[3]};
    int64_t count;

    TRY(sdb__resp_integer_arg(call, 2, &count));
    search.max_found = count < 0 ? -(uint64_t)count : (uint64_t)count;
    TRY(sdb__resp_open_key(call, call->args[1], RESP_LIST, &list));
    TRY(search_list(call, &search, count < 0, 0));
    if (search.found) {
        TRY(close_gaps(call, &list, &search));
        TRY(sdb__resp_save_event(call, &list, "lrem"));
    }
    return sdb__reply_integer(call->reply, (int64_t)search.found);
}

RESP_COMMAND(linsert)
RESP_COMMAND(lpos)
RESP_COMMAND(lrange)
RESP_COMMAND(lrem)
RESP_COMMAND(ltrim)
RESP_COMMAND(move_element)
RESP_COMMAND(pop)
RESP_COMMAND(pop_first)
RESP_COMMAND(push)
RESP_COMMAND(use_index)

const struct resp_command sdb__resp_list_commands[] = {
    {"blmove", run_move_element, 6, RESP_BLOCKING_POP, 1, 2, 1, WITH_DIRECTIONS},
    {"blmpop", run_pop_first, -5, RESP_BLOCKING_POP | RESP_KEY_COUNT_AT_2, 0, 0, 0, 0},
    {"blpop", run_pop_first, -3, RESP_BLOCKING_POP, 1, -2, 1, 0},
    {"brpop", run_pop_first, -3, RESP_BLOCKING_POP, 1, -2, 1, AT_TAIL},
    {"brpoplpush", run_move_element, 4, RESP_BLOCKING_POP, 1, 2, 1, 0},
    {"lindex", run_use_index, 3, RESP_READ, 1, 1, 1, 0},
    {"linsert", run_linsert, 5, RESP_WRITE, 1, 1, 1, 0},
    {"lmove", run_move_element, 5, RESP_WRITE, 1, 2, 1, WITH_DIRECTIONS},
    {"lmpop", run_pop_first, -4, RESP_WRITE | RESP_KEY_COUNT_AT_1, 0, 0, 0, 0},
    {"lpop", run_pop, -2, RESP_MEMBER_WRITE, 1, 1, 1, 0},
    {"lpos", run_lpos, -3, RESP_READ, 1, 1, 1, 0},
    {"lpush", run_push, -3, RESP_MEMBER_WRITE, 1, 1, 1, 0},
    {"lpushx", run_push, -3, RESP_MEMBER_WRITE, 1, 1, 1, IF_EXISTS},
    {"lrange", run_lrange, 4, RESP_READ, 1, 1, 1, 0},
    {"lrem", run_lrem, 4, RESP_WRITE, 1, 1, 1, 0},
    {"lset", run_use_index, 4, RESP_WRITE, 1, 1, 1, 0},
    {"ltrim", run_ltrim, 4, RESP_WRITE, 1, 1, 1, 0},
    {"rpop", run_pop, -2, RESP_MEMBER_WRITE, 1, 1, 1, AT_TAIL},
    {"rpoplpush", run_move_element, 3, RESP_WRITE, 1, 2, 1, 0},
    {"rpush", run_push, -3, RESP_MEMBER_WRITE, 1, 1, 1, AT_TAIL},
    {"rpushx", run_push, -3, RESP_MEMBER_WRITE, 1, 1, 1, AT_TAIL | IF_EXISTS},
    {0}};
