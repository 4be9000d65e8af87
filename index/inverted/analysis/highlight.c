/* SPDX-License-Identifier: Apache-2.0 */
/*
 * highlight.c: highlights and snippets, with the same results as FTS5; see highlight.h.
 *
 * Phrase instances that share a token are merged into one span. The renderer runs the tokenizer
 * once, and copies the text to the output with markers around each span. Spans that touch in the
 * text, as those of a trigram index can, share one pair of markers.
 *
 * A snippet is the window of tokens with the best score. The candidates are, for each instance, the
 * window that starts at it and the window that starts at its sentence. A window scores 1000 for
 * each distinct phrase in it and 1 for each repetition, plus 100 if it starts a sentence, or 120 if
 * it starts the column. A winner of the first kind is then centered on its instances. Both kinds of
 * window only move forward, so the search takes linear time.
 */
#include "index/inverted/analysis/highlight.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { SCORE_PHRASE = 1000, SCORE_FIRST_SENTENCE = 120, SCORE_SENTENCE = 100 };

/* A range of instances. */
struct instances {
    const struct text_instance *begin, *end;
};

struct renderer {
    const struct text_highlight *highlight;
    struct buffer *out;
    sdb_slice text;
    size_t copied; /* the text before this offset has been copied or skipped */
    struct instances rest;
    int64_t span_first, span_last; /* token positions of the current span; -1 after the last */
    int64_t first, last;           /* the tokens to render; all if `last` is negative */
    int64_t token_count;           /* seen so far */
    bool is_open;                  /* the opening marker has not been closed yet */
};

static struct instances column_instances(const struct text_highlight *highlight, uint32_t column)
{
    size_t low = 0, high = highlight->instance_count;

    if (!high) return (struct instances){NULL, NULL};
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (highlight->instances[middle].column < column)
            low = middle + 1;
        else
            high = middle;
    }
    while (high < highlight->instance_count && highlight->instances[high].column == column) high++;
    return (struct instances){highlight->instances + low, highlight->instances + high};
}

/* Returns the position after an instance's last token. */
static int64_t instance_end(const struct text_highlight *highlight,
                            const struct text_instance *instance)
{
    return (int64_t)instance->position + highlight->query->phrases[instance->phrase]->term_count;
}

static void next_span(struct renderer *r)
{
    r->span_first = r->span_last = -1;
    for (; r->rest.begin != r->rest.end; r->rest.begin++) {
        int64_t last = instance_end(r->highlight, r->rest.begin) - 1;

        if (r->span_first < 0)
            r->span_first = r->rest.begin->position;
        else if (r->rest.begin->position > r->span_last)
            break;
        if (last > r->span_last) r->span_last = last;
    }
}

static sdb_status put_string(struct renderer *r, const char *text)
{
    return text ? sdb__buffer_append(r->highlight->allocator, r->out, text, strlen(text)) : SDB_OK;
}

static const char *html_entity(char c)
{
    switch (c) {
    case '&': return "&amp;";
    case '<': return "&lt;";
    case '>': return "&gt;";
    case '"': return "&quot;";
    case '\'': return "&#39;";
    default: return NULL;
    }
}

/* Copies the text up to byte offset `end`. */
static sdb_status copy_until(struct renderer *r, size_t end)
{
    const char *text = r->text.data;

    if (end > r->text.size) end = r->text.size;
    while (r->copied < end) {
        size_t stop = r->highlight->escape_html && !MUTANT(highlight_not_escaped) ? r->copied : end;

        while (stop < end && !html_entity(text[stop])) stop++;
        TRY(sdb__buffer_append(r->highlight->allocator, r->out, text + r->copied,
                               stop - r->copied));
        if (stop < end) TRY(put_string(r, html_entity(text[stop++])));
        r->copied = stop;
    }
    return SDB_OK;
}

/* Writes the opening or the closing marker, unless that is already the state. */
static sdb_status set_open(struct renderer *r, bool open)
{
    if (r->is_open == open) return SDB_OK;
    r->is_open = open;
    return put_string(r, open ? r->highlight->open : r->highlight->close);
}

static sdb_status render_token(void *context, const struct text_token *token)
{
    struct renderer *r = context;
    int64_t position = r->token_count;

    if (token->colocated) return SDB_OK;
    r->token_count++;
    if (r->last >= 0) {
        if (position < r->first) return SDB_OK;
        if (position > r->last) return SDB_END;
        if (position == r->first && position) r->copied = token->start;
    } else if (r->span_first < 0 && !r->is_open) {
        return SDB_END;
    }
    /* A span is closed only once a token begins after it, in case the next span touches it. */
    if ((r->span_first < 0 || position <= r->span_first) && token->start > r->copied)
        TRY(set_open(r, false));
    if (position == r->span_first && !r->is_open) {
        TRY(copy_until(r, token->start));
        TRY(set_open(r, true));
    }
    if (position == r->span_last) {
        TRY(set_open(r, true));
        TRY(copy_until(r, token->end));
        next_span(r);
    }
    if (position == r->last) {
        if (r->is_open && r->span_first >= 0 && position >= r->span_first)
            TRY(copy_until(r, token->end));
        TRY(set_open(r, false));
        TRY(copy_until(r, token->end));
    }
    return SDB_OK;
}

static sdb_status tokenize_column(const struct text_highlight *highlight, uint32_t column,
                                  sdb_slice text, text_token_fn emit, void *context)
{
    struct tokenizer *tokenizer = highlight->tokenizer;
    sdb_status status;

    tokenizer->locale = highlight->locales ? highlight->locales[column] : NULL;
    status = sdb__tokenizer_run(tokenizer, TOKENIZE_AUX, text.data, text.size, emit, context);
    tokenizer->locale = NULL;
    return status;
}

/* Renders up to the last token of the range, or of the last span. */
static sdb_status render(struct renderer *r, uint32_t column)
{
    sdb_status status;

    r->rest = column_instances(r->highlight, column);
    do {
        next_span(r);
    } while (r->span_first >= 0 && r->span_first < r->first);
    status = tokenize_column(r->highlight, column, r->text, render_token, r);
    if (status != SDB_OK && status != SDB_END) return status;
    return set_open(r, false);
}

sdb_status sdb__text_highlight(const struct text_highlight *highlight, uint32_t column,
                               sdb_slice text, struct buffer *out)
{
    struct renderer r = {.highlight = highlight, .out = out, .text = text, .last = -1};

    TRY(render(&r, column));
    return copy_until(&r, text.size);
}

/* The instances in a window of tokens. */
struct window {
    struct instances inside;
    uint32_t *counts; /* per phrase */
    int64_t distinct;
};

struct snippet_search {
    const struct text_highlight *highlight;
    int64_t max_tokens;
    struct window at_instance, at_sentence;
    /* The column that is being scored: */
    const char *text;
    size_t text_size;
    size_t scanned;  /* the start of the last token */
    bool after_stop; /* only blanks lie between a period or colon and `scanned` */
    uint32_t token_count;
    uint32_t *sentences; /* the positions at which they start */
    size_t sentence_count, sentence_capacity;
    /* The best window so far: */
    int64_t best_score, best_first;
    uint32_t best_column;
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* A sentence starts at the first token, and after a period or a colon followed by white space. */
static sdb_status find_sentences(void *context, const struct text_token *token)
{
    struct snippet_search *s = context;
    size_t start = token->start < s->text_size ? token->start : s->text_size, i = start;

    if (token->colocated) return SDB_OK;
    /* Trigrams start inside white space too, so the scan must not repeat that of the last token. */
    while (i > s->scanned && is_blank(s->text[i - 1])) i--;
    if (i != s->scanned) s->after_stop = i && (s->text[i - 1] == '.' || s->text[i - 1] == ':');
    s->scanned = start;
    if (s->token_count++ && !(s->after_stop && start && is_blank(s->text[start - 1])))
        return SDB_OK;
    TRY(sdb__mem_reserve(s->highlight->allocator, &s->sentences, &s->sentence_capacity,
                         s->sentence_count + 1, sizeof *s->sentences));
    s->sentences[s->sentence_count++] = s->token_count - 1;
    return SDB_OK;
}

/* Moves a window forward to the positions [first, end) and returns its score. */
static int64_t slide(struct window *window, const struct text_instance *limit, int64_t first,
                     int64_t end)
{
    struct instances *inside = &window->inside;

    for (; inside->end != limit && (inside->end->position < end || inside->end->position < first);
         inside->end++)
        window->distinct += !window->counts[inside->end->phrase]++;
    for (; inside->begin != inside->end && inside->begin->position < first; inside->begin++)
        window->distinct -= !--window->counts[inside->begin->phrase];
    return window->distinct * (SCORE_PHRASE - 1) + (inside->end - inside->begin);
}

/* Returns the start of a window that has the given instances in its middle. */
static int64_t center(const struct snippet_search *s, struct instances inside)
{
    int64_t first = inside.begin->position;
    int64_t used = instance_end(s->highlight, inside.end - 1) - first;

    first -= (s->max_tokens - used) / 2;
    if (first + s->max_tokens > s->token_count) first = s->token_count - s->max_tokens;
    return first < 0 ? 0 : first;
}

static void score_column(struct snippet_search *s, uint32_t column, struct instances all)
{
    size_t sentence = 0;

    s->at_instance.inside = s->at_sentence.inside = (struct instances){all.begin, all.begin};
    for (const struct text_instance *instance = all.begin; instance != all.end; instance++) {
        int64_t first = instance->position;
        int64_t score = slide(&s->at_instance, all.end, first, first + s->max_tokens);

        if (score > s->best_score) {
            s->best_score = score;
            s->best_column = column;
            s->best_first = center(s, s->at_instance.inside);
        }
        if (!s->sentence_count || s->token_count <= s->max_tokens) continue;
        while (sentence + 1 < s->sentence_count && s->sentences[sentence + 1] <= first) sentence++;
        if (s->sentences[sentence] == first) continue;
        first = s->sentences[sentence];
        score = slide(&s->at_sentence, all.end, first, first + s->max_tokens) +
                (first ? SCORE_SENTENCE : SCORE_FIRST_SENTENCE);
        if (score > s->best_score) {
            s->best_score = score;
            s->best_column = column;
            s->best_first = first;
        }
    }
    /* Sliding past the end clears the counts for the next column. */
    (void)slide(&s->at_instance, all.end, INT64_MAX, INT64_MAX);
    (void)slide(&s->at_sentence, all.end, INT64_MAX, INT64_MAX);
}

/* Scores the columns [column, end). */
static sdb_status find_best_window(struct snippet_search *s, uint32_t column, uint32_t end,
                                   const sdb_slice *texts)
{
    const struct text_highlight *highlight = s->highlight;
    size_t phrase_count = highlight->query->phrase_count;
    uint32_t *counts = sdb__mem_zalloc(highlight->allocator, 2 * phrase_count + 1, sizeof *counts);
    sdb_status status = SDB_OK;

    if (!counts) return SDB_NOMEM;
    s->at_instance.counts = counts;
    s->at_sentence.counts = counts + phrase_count;
    for (; column < end && status == SDB_OK; column++) {
        struct instances all = column_instances(highlight, column);

        if (all.begin == all.end) continue;
        s->text = texts[column].data;
        s->text_size = texts[column].size;
        s->scanned = 0;
        s->after_stop = false;
        s->token_count = 0;
        s->sentence_count = 0;
        status = tokenize_column(highlight, column, texts[column], find_sentences, s);
        if (status == SDB_OK) score_column(s, column, all);
    }
    sdb__mem_free(highlight->allocator, s->sentences);
    sdb__mem_free(highlight->allocator, counts);
    return status;
}

sdb_status sdb__text_snippet(const struct text_highlight *highlight, int column,
                             const sdb_slice *texts, const char *ellipsis, int max_tokens,
                             struct buffer *out, uint32_t *out_column)
{
    uint32_t column_count = highlight->query->column_count;
    uint32_t first = column < 0 ? 0 : (uint32_t)column;
    struct snippet_search s = {.highlight = highlight, .max_tokens = max_tokens};
    struct renderer r = {.highlight = highlight, .out = out};

    if (first >= column_count)
        return FAIL(SDB_INVALID, "no column %u in a full-text index of %u columns", first,
                    column_count);
    s.best_column = first;
    TRY(find_best_window(&s, first, column < 0 ? column_count : first + 1, texts));
    if (out_column) *out_column = s.best_column;
    r.text = texts[s.best_column];
    if (!r.text.data) return SDB_OK;
    r.first = s.best_first;
    r.last = s.best_first + max_tokens - 1;
    if (r.first > 0) TRY(put_string(&r, ellipsis));
    TRY(render(&r, s.best_column));
    return r.token_count <= r.last + 1 ? copy_until(&r, r.text.size) : put_string(&r, ellipsis);
}
