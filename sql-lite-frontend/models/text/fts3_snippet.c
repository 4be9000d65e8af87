/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts3_snippet.c: FTS3's offsets() and snippet(), which map hits to the bytes of a row's text.
 *
 * A snippet has as few fragments as show every phrase, but at most 4. Each is the first window of
 * tokens with the best score: 1000 for a phrase that is not shown yet, and 1 for any other hit. A
 * window starts a column or ends with a hit, and is then moved forward to center its hits.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/text/fts3.h"

enum { FRAGMENTS_MAX = 4, FRAGMENT_TOKENS_MAX = 64, DEFAULT_TOKENS = 15, NEW_PHRASE_SCORE = 1000 };
enum { ARG_OPEN, ARG_CLOSE, ARG_ELLIPSIS, ARG_COLUMN, ARG_TOKENS };

struct token_span {
    uint32_t start, end;
};

/* The text of a row, and the leading tokens of one of its columns. */
struct row_text {
    struct fts3_request *request;
    sdb_slice *columns;
    const char *text;
    struct token_span *spans;
    size_t count, capacity, wanted;
};

static sdb_status add_span(void *context, const struct text_token *token)
{
    struct row_text *row = context;

    TRY(sdb__mem_reserve(row->request->scratch.allocator, &row->spans, &row->capacity,
                         row->count + 1, sizeof *row->spans));
    row->spans[row->count++] = (struct token_span){token->start, token->end};
    return row->count < row->wanted ? SDB_OK : SDB_END;
}

static sdb_status load_spans(struct row_text *row, uint32_t column, size_t wanted)
{
    struct tokenizer *tokenizer;
    sdb_status status;

    TRY(sdb__fts_tokenizer(row->request->hits->match->table, &tokenizer));
    row->text = row->columns[column].data;
    row->count = 0;
    row->wanted = wanted;
    status = sdb__tokenizer_run(tokenizer, TOKENIZE_AUX, row->text, row->columns[column].size,
                                add_span, row);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status emit_bytes(const struct row_text *row, const char *bytes, size_t size)
{
    struct fts3_request *request = row->request;

    request->is_null = false;
    TRY(run_judge_size(request->hits->match->run, request->result.size + size));
    return sdb__buffer_append(request->scratch.allocator, &request->result, bytes, size);
}

static sdb_status emit_string(const struct row_text *row, const char *text)
{
    return text ? emit_bytes(row, text, strlen(text)) : SDB_OK;
}

/* The result is NULL unless `write` emits something. */
static sdb_status write_from_text(struct fts3_request *request,
                                  sdb_status (*write)(struct row_text *row))
{
    const struct fts3_hits *hits = request->hits;
    struct row_text row = {.request = request};
    sdb_status status;

    request->is_null = true;
    TRY(sdb__fts_read_texts(hits->match, hits->rowid, -1, &request->scratch, &row.columns));
    status = write(&row);
    sdb__mem_free(request->scratch.allocator, row.spans);
    return status;
}

/* ---- offsets ------------------------------------------------------------------------------ */

/* Splits the hits into one for each term. Their `phrase` is then the number of the term. */
static sdb_status split_hits(struct fts3_request *request, struct fts3_hit **out, size_t *out_count)
{
    const struct fts3_hits *hits = request->hits;
    struct fts3_hit *to;

    *out_count = 0;
    for (size_t i = 0; i < hits->count; i++)
        *out_count += hits->phrases[hits->list[i].phrase].syntax->term_count;
    TRY(run_judge_size(hits->match->run, *out_count * sizeof *to));
    *out = to = sdb__arena_alloc(&request->scratch, (*out_count + 1) * sizeof *to);
    if (!to) return SDB_NOMEM;
    for (size_t i = 0; i < hits->count; i++) {
        const struct fts3_hit *hit = &hits->list[i];
        const struct fts3_phrase *phrase = &hits->phrases[hit->phrase];
        const uint32_t first = hit->last + 1 - phrase->syntax->term_count;

        for (uint32_t k = 0; k < phrase->syntax->term_count; k++)
            *to++ = (struct fts3_hit){hit->column, first + k, phrase->first_term + k};
    }
    qsort(*out, *out_count, sizeof *to, sdb__fts3_compare_hits);
    return SDB_OK;
}

static sdb_status write_offsets(struct row_text *row)
{
    struct fts3_hit *terms;
    size_t count;

    TRY(split_hits(row->request, &terms, &count));
    for (size_t i = 0; i < count; i++) {
        const struct fts3_hit *term = &terms[i];
        struct token_span span;
        char numbers[48];

        if (!i || term->column != term[-1].column) TRY(load_spans(row, term->column, SIZE_MAX));
        if (term->last >= row->count) continue; /* external content has changed */
        span = row->spans[term->last];
        (void)snprintf(numbers, sizeof numbers, "%s%u %u %u %u", row->request->is_null ? "" : " ",
                       term->column, term->phrase, span.start, span.end - span.start);
        TRY(emit_string(row, numbers));
    }
    return SDB_OK;
}

sdb_status sdb__fts3_offsets(struct fts3_request *request)
{
    return write_from_text(request, write_offsets);
}

/* ---- choosing fragments ------------------------------------------------------------------- */

struct fts3_fragment {
    uint32_t column, start;
    uint64_t marked;  /* a bit for each token from `start` on */
    uint64_t phrases; /* a bit for each phrase, modulo 64, in it or in an earlier fragment */
    uint64_t score;
};

struct fts3_snippet {
    const struct fts3_hits *hits;
    const char *strings[ARG_COLUMN];
    int64_t column;  /* negative: any */
    uint32_t length; /* of each fragment, in tokens */
    struct fts3_fragment fragments[FRAGMENTS_MAX];
    unsigned count;
};

static bool is_in_window(const struct fts3_snippet *s, const struct fts3_fragment *window, size_t i)
{
    return i < s->hits->count && s->hits->list[i].column == window->column &&
           s->hits->list[i].last - window->start < s->length;
}

/* Adds the hits from `first` on to a window. Returns the first hit after it. */
static size_t rate_window(const struct fts3_snippet *s, struct fts3_fragment *window, size_t first)
{
    for (; is_in_window(s, window, first); first++) {
        const struct fts3_hit *hit = &s->hits->list[first];
        const uint64_t phrase = (uint64_t)1 << hit->phrase % 64;
        uint64_t token = (uint64_t)1 << (hit->last - window->start);

        window->score += window->phrases & phrase ? 1 : NEW_PHRASE_SCORE;
        window->phrases |= phrase;
        for (uint32_t n = s->hits->phrases[hit->phrase].syntax->term_count; n && token; n--) {
            window->marked |= token;
            token >>= 1;
        }
    }
    return first;
}

/* Adds the phrases of all eligible windows to *all. */
static struct fts3_fragment best_fts3_fragment(const struct fts3_snippet *s, uint64_t shown,
                                               uint64_t *all)
{
    const bool is_column = s->column >= 0 && s->column < s->hits->match->table->config.column_count;
    struct fts3_fragment best = {.column = is_column ? (uint32_t)s->column : 0, .phrases = shown};

    for (size_t first = 0, next = 0; next < s->hits->count;) {
        const struct fts3_hit *hit = &s->hits->list[next];
        struct fts3_fragment window = {.column = hit->column, .phrases = shown};

        if (hit->last >= s->length) window.start = hit->last + 1 - s->length;
        while (!is_in_window(s, &window, first)) first++;
        next = rate_window(s, &window, first);
        if (s->column >= 0 && s->column != window.column) continue;
        *all |= window.phrases;
        if (window.score > best.score) best = window;
    }
    return best;
}

/* A positive number of tokens is shared by the fragments. A negative one applies to each. */
static void choose_fragments(struct fts3_snippet *s, int64_t tokens)
{
    const uint32_t budget = tokens < -FRAGMENT_TOKENS_MAX || tokens > FRAGMENT_TOKENS_MAX
                                ? FRAGMENT_TOKENS_MAX : (uint32_t)llabs(tokens);
    uint64_t shown, all = 0;

    do {
        s->count++;
        s->length = tokens < 0 ? budget : (budget + s->count - 1) / s->count;
        shown = 0;
        for (unsigned i = 0; i < s->count; i++) {
            s->fragments[i] = best_fts3_fragment(s, shown, &all);
            shown = s->fragments[i].phrases;
        }
    } while (shown != all && s->count < FRAGMENTS_MAX);
}

/* ---- writing fragments -------------------------------------------------------------------- */

static void center_fragment(struct fts3_fragment *fragment, uint32_t length, size_t token_count)
{
    const int64_t room = (int64_t)token_count - fragment->start - length;
    int64_t before, after, shift;

    if (!fragment->marked) return;
    before = __builtin_ctzll(fragment->marked);
    after = __builtin_clzll(fragment->marked) - (64 - (int64_t)length);
    shift = (before - after) / 2 < room ? (before - after) / 2 : room;
    if (shift <= 0) return;
    fragment->start += (uint32_t)shift;
    fragment->marked >>= shift;
}

static sdb_status write_fragment(struct row_text *row, const struct fts3_snippet *s,
                                 unsigned number)
{
    struct fts3_fragment f = s->fragments[number];
    size_t written = 0; /* an offset in the text */

    TRY(load_spans(row, f.column, (size_t)f.start + 2 * (size_t)s->length + 1));
    if (!row->text) return SDB_OK;
    center_fragment(&f, s->length, row->count);
    if (f.start < row->count && (f.start || number)) {
        TRY(emit_string(row, s->strings[ARG_ELLIPSIS]));
        written = row->spans[f.start].start;
    }
    for (size_t i = f.start; i < row->count; i++, f.marked >>= 1) {
        const struct token_span span = row->spans[i];

        if (i - f.start == s->length)
            return number + 1 == s->count ? emit_string(row, s->strings[ARG_ELLIPSIS]) : SDB_OK;
        TRY(emit_bytes(row, row->text + written, span.start - written));
        if (f.marked & 1) TRY(emit_string(row, s->strings[ARG_OPEN]));
        TRY(emit_bytes(row, row->text + span.start, span.end - span.start));
        if (f.marked & 1) TRY(emit_string(row, s->strings[ARG_CLOSE]));
        written = span.end;
    }
    return emit_bytes(row, row->text + written, row->columns[f.column].size - written);
}

static sdb_status write_fts3_snippet(struct row_text *row)
{
    const struct fts_call *call = row->request->call;
    struct fts3_snippet s = {row->request->hits, {"<b>", "</b>", "<b>...</b>"}, .column = -1};
    int64_t tokens = DEFAULT_TOKENS;

    for (unsigned i = 0; i < call->arg_count && i < ARG_COLUMN; i++)
        TRY(sdb__fts_string_argument(&row->request->scratch, call->args[i], &s.strings[i]));
    if (call->arg_count > ARG_COLUMN) s.column = sdb__value_integer(call->args[ARG_COLUMN]);
    if (call->arg_count > ARG_TOKENS) tokens = sdb__value_integer(call->args[ARG_TOKENS]);
    if (!tokens) return emit_string(row, "");
    choose_fragments(&s, tokens);
    for (unsigned i = 0; i < s.count; i++) TRY(write_fragment(row, &s, i));
    return SDB_OK;
}

sdb_status sdb__fts3_snippet(struct fts3_request *request)
{
    return write_from_text(request, write_fts3_snippet);
}
