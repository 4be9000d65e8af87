/* SPDX-License-Identifier: Apache-2.0 */
/* resp_sort.c: SORT and SORT_RO. They sort in memory, and compare text by its bytes. */
#include <stdlib.h>

#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/types/resp_list.h"
#include "services/protocols/resp/types/resp_zset.h"

struct sort_row {
    sdb_slice element;
    sdb_slice text; /* for ALPHA; `data` is NULL for a missing key */
    double number;
};

struct sort {
    bool is_descending, is_alpha, keeps_order;
    const sdb_slice *by, *target;
    int64_t offset, limit;
    size_t *gets, get_count; /* the indexes of the patterns */
    struct resp_entry source;
    struct sort_row *rows;
    size_t count;
};

static sdb_status read_sort_options(struct resp_call *call, struct sort *sort)
{
    TRY(sdb__resp_alloc(call, call->count, sizeof *sort->gets, &sort->gets));
    for (size_t i = 2; i < call->count; i++) {
        const size_t left = call->count - i - 1;

        if (resp_arg_is(call, i, "asc") || resp_arg_is(call, i, "desc")) {
            sort->is_descending = resp_arg_is(call, i, "desc");
        } else if (resp_arg_is(call, i, "alpha")) {
            sort->is_alpha = true;
        } else if (left >= 2 && resp_arg_is(call, i, "limit")) {
            TRY(sdb__resp_integer_arg(call, ++i, &sort->offset));
            TRY(sdb__resp_integer_arg(call, ++i, &sort->limit));
        } else if (left && call->command->flags & RESP_WRITE && resp_arg_is(call, i, "store")) {
            sort->target = &call->args[++i];
        } else if (left && resp_arg_is(call, i, "by")) {
            sort->by = &call->args[++i];
            sort->keeps_order |= !memchr(sort->by->data, '*', sort->by->size);
        } else if (left && resp_arg_is(call, i, "get")) {
            sort->gets[sort->get_count++] = ++i;
        } else {
            return REFUSE(call, RESP_SYNTAX_ERROR);
        }
    }
    return sort->target ? sdb__resp_require_key(call, *sort->target, true) : SDB_OK;
}

/*
 * Splits "KEY" or "KEY->FIELD", with the element in place of the first "*". A part that is missing
 * has no data. The key is in service->name.
 */
static sdb_status expand_pattern(struct resp_call *call, sdb_slice pattern, sdb_slice element,
                                 sdb_slice *out_key, sdb_slice *out_field)
{
    const char *text = pattern.data, *end = text + pattern.size, *key_end;
    const char *star = memchr(text, '*', pattern.size);
    struct buffer *key = &call->service->name;
    size_t size;

    *out_key = *out_field = (sdb_slice){NULL, 0};
    if (!star) return SDB_OK;
    key_end = memmem(star + 1, (size_t)(end - star - 1), "->", 2);
    if (!key_end || key_end + 2 == end) key_end = end;
    else *out_field = (sdb_slice){key_end + 2, (size_t)(end - key_end - 2)};
    size = (size_t)(key_end - text) - 1 + element.size;
    if (size > SDB_KEY_MAX) return SDB_OK;
    if (sdb__buffer_reserve(call->service->server->allocator, key, size + 1) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a key");
    memcpy(mempcpy(mempcpy(key->data, text, (size_t)(star - text)), element.data, element.size),
           star + 1, (size_t)(key_end - star - 1));
    *out_key = (sdb_slice){key->data, size};
    return SDB_OK;
}

/* Reads the string or the field that a pattern names. */
static sdb_status follow_pattern(struct resp_call *call, sdb_slice pattern, sdb_slice element,
                                 sdb_slice *out_value)
{
    struct resp_entry entry;
    sdb_slice key, field;

    *out_value = topic_text_is(pattern, "#") ? element : (sdb_slice){NULL, 0};
    TRY(expand_pattern(call, pattern, element, &key, &field));
    if (!key.data) return SDB_OK;
    TRY(sdb__resp_require_key(call, key, false));
    TRY(sdb__resp_find(call, key, &entry));
    if (!field.data && entry.type == RESP_STRING)
        TRY(sdb__string_read(call, &entry, 0, entry.count, out_value));
    if (field.data && entry.type == RESP_HASH)
        TRY(sdb__field_get(call, &entry, field, out_value));
    return out_value->data ? sdb__resp_copy_text(call, out_value) : SDB_OK;
}

static sdb_status collect_row(struct resp_call *call, sdb_slice name, sdb_slice value,
                              void *context)
{
    struct sort *sort = context;
    struct sort_row *row = &sort->rows[sort->count++];

    *row =
        (struct sort_row){.element = sort->source.type == RESP_LIST         ? value
                                     : sort->source.type == RESP_SORTED_SET ? zset_item_name(name)
                                                                            : name};
    return sdb__resp_copy_text(call, &row->element);
}

static int compare_sort_rows(const void *a, const void *b)
{
    const struct sort_row *x = a, *y = b;
    int order = (x->number > y->number) - (x->number < y->number);

    if (!order) order = !!x->text.data - !!y->text.data;
    if (!order && x->text.data)
        order = compare_bytes(x->text.data, x->text.size, y->text.data, y->text.size);
    if (order) return order;
    return compare_bytes(x->element.data, x->element.size, y->element.data, y->element.size);
}

static sdb_status order_rows(struct resp_call *call, struct sort *sort)
{
    for (struct sort_row *row = sort->rows; row < sort->rows + sort->count; row++) {
        sdb_slice weight = row->element;

        if (sort->by) TRY(follow_pattern(call, *sort->by, row->element, &weight));
        if (sort->is_alpha) row->text = weight;
        else if (weight.size && !sdb__resp_parse_double(weight, &row->number))
            return REFUSE(call, "ERR One or more scores can't be converted into double");
    }
    qsort(sort->rows, sort->count, sizeof *sort->rows, compare_sort_rows);
    return SDB_OK;
}

static struct resp_span limited_span(const struct sort *sort)
{
    const uint64_t count = sort->source.count;
    const uint64_t offset = sort->offset < 0 ? 0 : (uint64_t)sort->offset;
    const uint64_t first = offset < count ? offset : count;
    const uint64_t size = (uint64_t)sort->limit < count - first ? (uint64_t)sort->limit
                                                                : count - first;

    if (sort->is_descending) return (struct resp_span){count - first - size, count - first};
    return (struct resp_span){first, first + size};
}

/* A refusal must come before the first element is sent or stored. */
static sdb_status check_get_scope(struct resp_call *call, const struct sort *sort,
                                  struct resp_span span)
{
    sdb_slice key, field;

    if (!call->connection->credential.is_scoped) return SDB_OK;
    for (uint64_t row = span.first; row < span.end; row++)
        for (size_t i = 0; i < sort->get_count; i++) {
            TRY(expand_pattern(call, call->args[sort->gets[i]], sort->rows[row].element, &key,
                               &field));
            if (key.data) TRY(sdb__resp_require_key(call, key, false));
        }
    return SDB_OK;
}

static sdb_status write_rows(struct resp_call *call, const struct sort *sort, struct resp_span span)
{
    const size_t width = sort->get_count ? sort->get_count : 1, count = span.end - span.first;
    struct resp_entry list = {.type = RESP_LIST};

    TRY(check_get_scope(call, sort, span));
    if (!sort->target) TRY(sdb__reply_begin(call->reply, RESP_ARRAY, count * width));
    else if (count) TRY(resp_check_room(call));
    for (size_t i = 0; i < count * width; i++) {
        const size_t row = sort->is_descending ? span.end - 1 - i / width : span.first + i / width;
        sdb_slice value = sort->rows[row].element;

        if (sort->get_count)
            TRY(follow_pattern(call, call->args[sort->gets[i % width]], value, &value));
        if (sort->target) TRY(sdb__list_push(call, &list, true, value));
        else TRY(value.data ? sdb__reply_bulk(call->reply, value) : sdb__reply_null(call->reply));
    }
    if (!sort->target) return SDB_OK;
    list.key = *sort->target;
    TRY(sdb__resp_replace(call, &list, "sortstore"));
    return sdb__reply_integer(call->reply, (int64_t)list.count);
}

static sdb_status sort_elements(struct resp_call *call)
{
    struct sort sort = {.limit = -1};
    struct resp_span wanted, read;

    TRY(read_sort_options(call, &sort));
    TRY(sdb__resp_find(call, call->args[1], &sort.source));
    if (sort.source.type != RESP_NONE && sort.source.type < RESP_LIST)
        return REFUSE(call, RESP_WRONG_TYPE);
    wanted = limited_span(&sort);
    read = sort.keeps_order ? wanted : (struct resp_span){0, sort.source.count};
    TRY(sdb__resp_alloc(call, read.end - read.first, sizeof *sort.rows, &sort.rows));
    TRY(sdb__rank_walk(call, &sort.source, read, 0, collect_row, &sort));
    if (sort.keeps_order) wanted = (struct resp_span){0, sort.count};
    else TRY(order_rows(call, &sort));
    return write_rows(call, &sort, wanted);
}

RESP_COMMAND(sort_elements)

const struct resp_command sdb__resp_sort_commands[] = {
    {"sort", run_sort_elements, -2, RESP_WRITE, 1, 1, 1, 0},
    {"sort_ro", run_sort_elements, -2, RESP_READ, 1, 1, 1, 0},
    {0}};
