/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts3_tokenize_table.c: USING fts3tokenize(tokenizer, arguments...), which has a row for each
 * token of the text in `WHERE input = ?`. A batch resumes after the previous one's last token.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/method/method_args.h"
#include "sql-lite-frontend/models/text/fts3.h"

struct token_cursor {
    struct tokenizer *tokenizer;
    struct arena arena;
    struct value input;
    uint32_t batch_start, consumed; /* offsets in the input */
    int64_t position;
    struct method_batch *batch;
};

static sdb_status create_from_arguments(struct instance *instance, struct arena *arena)
{
    static const int32_t language = 0;
    const char **words = sdb__arena_alloc(arena, (instance->arg_count + 1) * sizeof(char *));
    struct tokenizer *tokenizer;

    if (!words) return SDB_NOMEM;
    for (unsigned i = 0; i < instance->arg_count; i++) {
        words[i] = argument_unquote(arena, instance->args[i]);
        if (!words[i]) return SDB_NOMEM;
    }
    TRY(sdb__fts3_tokenizer(arena->allocator, words, instance->arg_count, &language, true,
                            &tokenizer));
    instance->self = tokenizer;
    return SDB_OK;
}

static sdb_status open_tokens(struct instance *instance, bool is_new)
{
    struct arena arena = {.allocator = instance->allocator};
    sdb_status status;

    (void)is_new;
    TRY(sdb__method_declare(instance, "CREATE TABLE x(input, token, start, [end], [position])"));
    status = create_from_arguments(instance, &arena);
    sdb__arena_done(&arena);
    return status;
}

static void close_tokens(struct instance *instance)
{
    sdb__tokenizer_free(instance->self);
}

static sdb_status plan_tokens(struct instance *instance, struct method_path *path)
{
    (void)instance;
    path->verdict = PATH_IMPOSSIBLE;
    path->rows = path->cost = 10;
    for (unsigned i = 0; i < path->term_count && path->verdict == PATH_IMPOSSIBLE; i++) {
        struct method_term *term = &path->terms[i];

        term->used = term->exact = term->usable && term->column == 0 && term->op == TERM_EQ;
        if (term->used) path->verdict = PATH_REQUIRED;
    }
    return SDB_OK;
}

static sdb_status start_tokens(struct instance *instance, const struct method_scan *scan,
                               void **cursor)
{
    const struct method_term *term = scan->path->terms;
    struct token_cursor *c;

    if (!*cursor) *cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    c = *cursor;
    if (!c) return SDB_NOMEM;
    sdb__arena_done(&c->arena);
    *c = (struct token_cursor){.tokenizer = instance->self, .arena.allocator = instance->allocator};
    while (!term->used) term++;
    return sdb__value_to_text(&c->arena, term->args[0], &c->input);
}

static sdb_status add_token_row(void *context, const struct text_token *token)
{
    struct token_cursor *c = context;
    struct method_batch *batch = c->batch;
    struct value row[] = {c->input, value_text(token->text, token->size),
                          value_int(c->batch_start + token->start),
                          value_int(c->batch_start + token->end), value_int(c->position)};

    TRY(sdb__value_keep(batch->texts, &row[1]));
    for (size_t i = 0; i < sizeof row / sizeof *row; i++)
        if (batch->columns[i]) batch->columns[i][batch->count] = row[i];
    batch->rowids[batch->count++] = ++c->position;
    c->consumed = c->batch_start + token->end;
    return batch->count < batch->want ? SDB_OK : SDB_END;
}

static sdb_status next_tokens(void *cursor, struct method_batch *batch)
{
    struct token_cursor *c = cursor;
    sdb_status status;

    if (c->input.type == VALUE_NULL || c->consumed == c->input.size) return SDB_END;
    c->batch = batch;
    c->batch_start = c->consumed;
    status = sdb__tokenizer_run(c->tokenizer, TOKENIZE_AUX, c->input.data + c->consumed,
                                c->input.size - c->consumed, add_token_row, c);
    if (status != SDB_END) TRY(status);
    return batch->count ? SDB_OK : SDB_END;
}

static void close_token_cursor(void *cursor)
{
    struct token_cursor *c = cursor;
    const sdb_allocator *allocator = c->arena.allocator;

    sdb__arena_done(&c->arena);
    sdb__mem_free(allocator, c);
}

const struct method sdb__fts3tokenize_method = {
    .name = "fts3tokenize", .open = open_tokens, .close = close_tokens, .plan = plan_tokens,
    .start = start_tokens, .next = next_tokens, .close_cursor = close_token_cursor};
