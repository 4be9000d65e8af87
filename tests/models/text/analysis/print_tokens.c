/* SPDX-License-Identifier: Apache-2.0 */
/*
 * print_tokens.c: prints the tokens of each line of standard input, separated by spaces.
 *
 *     print_tokens TOKENIZER [ARGUMENT...]
 *
 * The exit status is 2 if the tokenizer cannot be created.
 */
#include <stdio.h>
#include <stdlib.h>
#include "engine/base/mem.h"
#include "index/inverted/analysis/tokenizer.h"

static sdb_status print_token(void *context, const struct text_token *token)
{
    const char **separator = context;

    printf("%s%.*s", *separator, (int)token->size, (const char *)token->text);
    *separator = " ";
    return SDB_OK;
}

int main(int argc, char **argv)
{
    struct tokenizer *tokenizer = NULL;
    sdb_status status = sdb__tokenizer_new(&sdb__mem_default, NULL, (const char *const *)argv + 1,
                                           (size_t)argc - 1, &tokenizer);
    int failure = status == SDB_OK ? 1 : 2;
    char *line = NULL;
    size_t capacity = 0;
    ssize_t size;

    while (status == SDB_OK && (size = getline(&line, &capacity, stdin)) > 0) {
        const char *separator = "";

        status = sdb__tokenizer_run(tokenizer, TOKENIZE_DOCUMENT, line, (size_t)size, print_token,
                                    &separator);
        putchar('\n');
    }
    free(line);
    sdb__tokenizer_free(tokenizer);
    if (status == SDB_OK) return 0;
    (void)fprintf(stderr, "print_tokens: %s\n", sdb_errmsg());
    return failure;
}
