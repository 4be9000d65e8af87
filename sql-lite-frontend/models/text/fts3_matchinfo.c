/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts3_matchinfo.c: matchinfo(t, format), an array of 32-bit integers in the machine's byte order.
 *
 *   p, c, n   the number of phrases, columns and rows
 *   a, l      by column: the average number of tokens, and this row's
 *   s         by column: the most phrases that follow each other as they do in the query
 *   x         by phrase and column: hits in this row, hits in all rows, and rows with a hit
 *   y, b      by phrase and column: hits in the branches that match, as a count and as a bit
 */
#include <stdlib.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/text/fts3.h"

static size_t columns_of_hits(const struct fts3_hits *hits)
{
    return hits->match->table->config.column_count;
}

static size_t bitmap_words(const struct fts3_hits *hits)
{
    return (columns_of_hits(hits) + 31) / 32;
}

/* Counts hits and rows for the phrases of the leaf that starts with phrase `first`. */
static sdb_status count_leaf(struct fts3_hits *hits, uint32_t first, struct arena *scratch)
{
    struct fts_match *leaf = hits->phrases[first].leaf;
    const size_t bytes = leaf->query->phrase_count * sizeof(uint32_t);
    uint32_t *last_columns = sdb__arena_alloc(scratch, bytes); /* by phrase, in the current row */
    struct fts_range rest = FTS_ALL_ROWS;
    sdb_status status;
    int64_t rowid;

    if (!last_columns) return SDB_NOMEM;
    while ((status = sdb__fts_match_take(leaf, &rest, &rowid)) == SDB_OK) {
        const struct text_instance *at;
        size_t count;

        TRY(sdb__fts_match_instances(leaf, rowid, &at, &count));
        memset(last_columns, 0xff, bytes);
        for (; count--; at++) {
            const size_t cell = (first + at->phrase) * columns_of_hits(hits) + at->column;

            hits->totals[2 * cell]++;
            hits->totals[2 * cell + 1] += last_columns[at->phrase] != at->column;
            last_columns[at->phrase] = at->column;
        }
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status fill_hit_counts(struct fts3_hits *hits, struct arena *scratch, uint32_t *out)
{
    const size_t cells = hits->phrase_count * columns_of_hits(hits);

    if (!hits->totals) {
        TRY(sdb__run_hold(hits->match->run, &hits->total_bytes, 2 * cells * sizeof(uint32_t)));
        hits->totals = sdb__mem_zalloc(scratch->allocator, 2 * cells + 1, sizeof(uint32_t));
        if (!hits->totals) return SDB_NOMEM;
        for (uint32_t i = 0; i < hits->phrase_count; i++)
            if (hits->phrases[i].leaf) TRY(count_leaf(hits, i, scratch));
    }
    for (size_t i = 0; i < cells; i++)
        memcpy(&out[3 * i + 1], &hits->totals[2 * i], 2 * sizeof(uint32_t));
    for (size_t i = 0; i < hits->count; i++)
        out[3 * (hits->list[i].phrase * columns_of_hits(hits) + hits->list[i].column)]++;
    return SDB_OK;
}

static sdb_status fill_usable_hits(const struct fts3_hits *hits, bool as_bits, uint32_t *out)
{
    const struct text_instance *at;
    size_t count;

    TRY(sdb__fts_match_instances(hits->match, hits->rowid, &at, &count));
    for (; count--; at++) {
        const size_t phrase = hits->numbers[at->phrase];

        if (as_bits)
            out[phrase * bitmap_words(hits) + at->column / 32] |= 1u << at->column % 32;
        else
            out[phrase * columns_of_hits(hits) + at->column]++;
    }
    return SDB_OK;
}

/* A hit continues the run of the previous phrase's hit that ends just before it. */
static sdb_status fill_longest_runs(const struct fts3_hits *hits, struct arena *scratch,
                                    uint32_t *out)
{
    uint32_t *runs = sdb__arena_alloc(scratch, (hits->count + 1) * sizeof *runs);

    if (!runs) return SDB_NOMEM;
    for (size_t i = 0; i < hits->count; i++) {
        struct fts3_hit key = hits->list[i];
        const struct fts3_hit *before;

        key.last -= hits->phrases[key.phrase].syntax->term_count;
        key.phrase--;
        before = bsearch(&key, hits->list, i, sizeof key, sdb__fts3_compare_hits);
        runs[i] = before ? runs[before - hits->list] + 1 : 1;
        if (runs[i] > out[key.column]) out[key.column] = runs[i];
    }
    return SDB_OK;
}

static sdb_status fill_matchinfo(struct fts3_hits *hits, char letter, struct arena *scratch,
                                 uint32_t *out)
{
    const struct inv_reader *reader = hits->match->reader;
    const uint64_t rows = reader->doc_count;

    switch (letter) {
    case 'p': *out = hits->phrase_count; return SDB_OK;
    case 'c': *out = (uint32_t)columns_of_hits(hits); return SDB_OK;
    case 'n': *out = (uint32_t)rows; return SDB_OK;
    case 'a':
        for (size_t i = 0; rows && i < columns_of_hits(hits); i++)
            out[i] = i < reader->index.column_count
                         ? (uint32_t)((reader->column_tokens[i] + rows / 2) / rows) : 0;
        return SDB_OK;
    case 'l':
        for (size_t i = 0; i < columns_of_hits(hits); i++)
            out[i] = sdb__fts_row_tokens(reader, hits->rowid, (int)i);
        return SDB_OK;
    case 's': return fill_longest_runs(hits, scratch, out);
    case 'x': return fill_hit_counts(hits, scratch, out);
    default: return fill_usable_hits(hits, letter == 'b', out);
    }
}

static size_t matchinfo_integers(const struct fts3_hits *hits, char letter)
{
    switch (letter) {
    case 'p': case 'c': case 'n': return 1;
    case 'x': return 3 * columns_of_hits(hits) * hits->phrase_count;
    case 'y': return columns_of_hits(hits) * hits->phrase_count;
    case 'b': return bitmap_words(hits) * hits->phrase_count;
    default: return columns_of_hits(hits);
    }
}

sdb_status sdb__fts3_matchinfo(struct fts3_request *request)
{
    struct fts3_hits *hits = request->hits;
    const struct fts_config *config = &hits->match->table->config;
    const char *known = config->columnsize          ? "pcsxybnal"
                        : config->fts3_version == 4 ? "pcsxybna" : "pcsxyb";
    struct buffer *result = &request->result;
    const char *format = NULL;

    if (request->call->arg_count)
        TRY(sdb__fts_string_argument(&request->scratch, request->call->args[0], &format));
    for (const char *at = format ? format : "pcx"; *at; at++) {
        const size_t bytes = matchinfo_integers(hits, *at) * sizeof(uint32_t);
        struct arena scratch = {.allocator = request->scratch.allocator};
        sdb_status status;

        if (!strchr(known, *at))
            return FAIL(SDB_INVALID, "unrecognized matchinfo request: %c", *at);
        TRY(run_check(hits->match->run));
        TRY(run_judge_size(hits->match->run, result->size + bytes));
        TRY(sdb__buffer_reserve(scratch.allocator, result, result->size + bytes + 1));
        status = fill_matchinfo(hits, *at, &scratch, memset(result->data + result->size, 0, bytes));
        sdb__arena_done(&scratch);
        TRY(status);
        result->size += bytes;
    }
    return SDB_OK;
}
