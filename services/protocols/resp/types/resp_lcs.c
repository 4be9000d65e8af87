/* SPDX-License-Identifier: Apache-2.0 */
/* resp_lcs.c: LCS, the longest common subsequence of two strings, by dynamic programming. */
#include "services/protocols/resp/resp_store.h"

struct lcs {
    sdb_slice a, b;
    uint32_t *lengths; /* of the result for each pair of prefixes */
    bool gives_length, gives_ranges, gives_range_lengths;
    int64_t min_range;
    size_t ranges;
};

static uint32_t *lcs_cell(const struct lcs *lcs, size_t i, size_t j)
{
    return &lcs->lengths[i * (lcs->b.size + 1) + j];
}

static bool prefixes_end_alike(const struct lcs *lcs, size_t i, size_t j)
{
    return i && j && ((const char *)lcs->a.data)[i - 1] == ((const char *)lcs->b.data)[j - 1];
}

static sdb_status load_lcs_string(struct resp_call *call, size_t at, sdb_slice *out_text)
{
    struct resp_entry entry;

    TRY(sdb__resp_find(call, call->args[at], &entry));
    if (resp_is_wrong(&entry, RESP_STRING))
        return REFUSE(call, "ERR The specified keys must contain string values");
    TRY(sdb__string_read(call, &entry, 0, entry.count, out_text));
    return sdb__resp_copy_text(call, out_text);
}

static sdb_status read_lcs_options(struct resp_call *call, struct lcs *lcs)
{
    for (size_t i = 3; i < call->count; i++) {
        if (resp_arg_is(call, i, "len")) lcs->gives_length = true;
        else if (resp_arg_is(call, i, "idx")) lcs->gives_ranges = true;
        else if (resp_arg_is(call, i, "withmatchlen")) lcs->gives_range_lengths = true;
        else if (i + 1 < call->count && resp_arg_is(call, i, "minmatchlen"))
            TRY(sdb__resp_integer_arg(call, ++i, &lcs->min_range));
        else return REFUSE(call, RESP_SYNTAX_ERROR);
    }
    if (!lcs->gives_length || !lcs->gives_ranges) return SDB_OK;
    return REFUSE(call, "ERR If you want both the length and indexes, please just use IDX.");
}

static void fill_lcs_table(const struct lcs *lcs)
{
    for (size_t i = 0; i <= lcs->a.size; i++) {
        for (size_t j = 0; j <= lcs->b.size; j++) {
            const uint32_t up = i ? *lcs_cell(lcs, i - 1, j) : 0;
            const uint32_t left = j ? *lcs_cell(lcs, i, j - 1) : 0;
            uint32_t *cell = lcs_cell(lcs, i, j);

            if (prefixes_end_alike(lcs, i, j)) *cell = *lcs_cell(lcs, i - 1, j - 1) + 1;
            else *cell = up > left ? up : left;
        }
    }
}

static sdb_status reply_lcs_range(struct resp_reply *reply, struct lcs *lcs, const size_t starts[2],
                                  size_t size)
{
    if (!lcs->gives_ranges || (int64_t)size < lcs->min_range) return SDB_OK;
    lcs->ranges++;
    TRY(sdb__reply_begin(reply, RESP_ARRAY, lcs->gives_range_lengths ? 3 : 2));
    for (int i = 0; i < 2; i++) {
        TRY(sdb__reply_begin(reply, RESP_ARRAY, 2));
        TRY(sdb__reply_integer(reply, (int64_t)starts[i]));
        TRY(sdb__reply_integer(reply, (int64_t)(starts[i] + size - 1)));
    }
    return lcs->gives_range_lengths ? sdb__reply_integer(reply, (int64_t)size) : SDB_OK;
}

/* Follows the table back from its last cell, so the ranges come in reverse. */
static sdb_status trace_lcs(struct resp_reply *reply, struct lcs *lcs, char *out_text)
{
    for (size_t i = lcs->a.size, j = lcs->b.size; i && j;) {
        size_t size = 0;

        for (; prefixes_end_alike(lcs, i, j); i--, j--) size++;
        memcpy(out_text + *lcs_cell(lcs, i, j), (const char *)lcs->a.data + i, size);
        if (size) TRY(reply_lcs_range(reply, lcs, (size_t[]){i, j}, size));
        else if (*lcs_cell(lcs, i - 1, j) > *lcs_cell(lcs, i, j - 1)) i--;
        else j--;
    }
    return SDB_OK;
}

static sdb_status common_subsequence(struct resp_call *call)
{
    struct resp_reply *reply = call->reply;
    struct lcs lcs = {.a = RESP_EMPTY, .b = RESP_EMPTY};
    uint32_t length;
    size_t start;
    char *text;

    TRY(load_lcs_string(call, 1, &lcs.a));
    TRY(load_lcs_string(call, 2, &lcs.b));
    TRY(read_lcs_options(call, &lcs));
    TRY(sdb__resp_alloc(call, lcs.a.size + 1, (lcs.b.size + 1) * sizeof length, &lcs.lengths));
    fill_lcs_table(&lcs);
    length = *lcs_cell(&lcs, lcs.a.size, lcs.b.size);
    if (lcs.gives_length) return sdb__reply_integer(reply, length);
    TRY(sdb__resp_alloc(call, length, 1, &text));
    if (lcs.gives_ranges) {
        TRY(sdb__reply_begin(reply, RESP_MAP, 2));
        TRY(sdb__reply_text(reply, "matches"));
    }
    start = reply->bytes.size;
    TRY(trace_lcs(reply, &lcs, text));
    if (!lcs.gives_ranges) return sdb__reply_bulk(reply, (sdb_slice){text, length});
    TRY(sdb__reply_end(reply, RESP_ARRAY, lcs.ranges, start));
    TRY(sdb__reply_text(reply, "len"));
    return sdb__reply_integer(reply, length);
}

RESP_COMMAND(common_subsequence)

const struct resp_command sdb__resp_lcs_commands[] = {
    {"lcs", run_common_subsequence, -3, RESP_READ, 1, 2, 1, 0}, {0}};
