/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader.c: splits the shell's input into SQL and shell commands.
 *
 * The first line of a command decides its kind. SQL is then scanned once for comments, quotes and
 * semicolons. sdb_sql_is_whole decides whether a semicolon ends the statement. It is called at the
 * first semicolon and, in a trigger, at "; END ;", so it reads no byte more than twice.
 * Invariant: no line inside an SQL comment or string is ever treated as a command, even if the
 * statement around it is misspelled.
 */
#include "tools/common/tool_feature.h"
#include "tools/shell/reader.h"

#include <string.h>
#include <strings.h>

#include "sql-lite-frontend/parse/dialect.h"
#include "tools/shell/lexeme.h"
#include "tools/shell/shell.h"

#define BYTE_ORDER_MARK "\357\273\277"

/* ---- words -------------------------------------------------------------------------------- */

/* A range of bytes. */
struct span {
    const char *at, *end;
};

static bool is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool is_name_byte(char c)
{
    return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' ||
           c == '$' || (unsigned char)c >= 0x80;
}

static size_t span_size(struct span span)
{
    return (size_t)(span.end - span.at);
}

static bool starts_with(struct span text, const char *prefix)
{
    return span_size(text) >= strlen(prefix) && memcmp(text.at, prefix, strlen(prefix)) == 0;
}

/* Takes a name, which may be empty, and the white space after it from the front of `text`. */
static struct span take_name(struct span *text)
{
    struct span name = {text->at, text->at};

    while (name.end < text->end && is_name_byte(*name.end)) name.end++;
    text->at = name.end;
    while (text->at < text->end && is_space(*text->at)) text->at++;
    return name;
}

/* Whether `name` is in a list of keywords separated by single spaces. Ignores case. */
static bool is_one_of(struct span name, const char *keywords)
{
    while (*keywords) {
        size_t size = strcspn(keywords, " ");

        if (size == span_size(name) && strncasecmp(name.at, keywords, size) == 0) return true;
        keywords += size + (keywords[size] == ' ');
    }
    return false;
}

/* ---- SQL or shell command ----------------------------------------------------------------- */

/* Such a comment is part of its statement. */
static bool is_dialect_comment(struct span text)
{
    return starts_with(text, DIALECT_STANDARD) || starts_with(text, DIALECT_SQLITE);
}

/* Whether `text` starts with one of these options, or with --help. */
static bool starts_with_option(struct span text, option_set options)
{
    if (!starts_with(text, "--")) return false;
    struct span name = {text.at + 2, text.at + 2};

    while (name.end < text.end && !is_space(*name.end) && *name.end != '=') name.end++;
    for (int id = 0; id < OPTION_TOTAL; id++)
        if (((options | ACCEPT(HELP)) >> id & 1) &&
            is_one_of(name, args_option_name((enum option_id)id)))
            return true;
    return false;
}

/*
 * Whether `text` starts with an SQL comment and not with an option of a command whose verb SQL has
 * too. This set must not grow, or comments in existing scripts would turn into options.
 */
static bool starts_with_comment(struct span text)
{
    const option_set options = ACCEPT(ENGINE) | ACCEPT(COMPRESSION) | ACCEPT(TTL) | ACCEPT(FORCE) |
                               ACCEPT(HEX);

    if (!starts_with(text, "--")) return starts_with(text, "/*");
    return !starts_with_option(text, options);
}

#define TRANSACTION_WORDS "transaction deferred immediate exclusive isolation prepared"

/* Whether the text after BEGIN, COMMIT, ROLLBACK or SAVEPOINT is SQL. */
static bool is_sql_transaction(struct span verb, struct span rest)
{
    struct span second;

    if (memchr(rest.at, ';', span_size(rest)) || starts_with_comment(rest)) return true;
    if (is_one_of(verb, "savepoint")) return rest.at < rest.end && *rest.at != '-';
    second = take_name(&rest);
    if (is_one_of(second, "to")) return rest.at == rest.end || *rest.at < '0' || *rest.at > '9';
    return is_one_of(second, TRANSACTION_WORDS);
}

/* Whether the text after MERGE is SQL. The shell's `merge` may have the key "into". */
static bool is_sql_merge(struct span verb, struct span rest)
{
    bool is_quoted = false;

    if (*verb.at == 'M' && (rest.at == rest.end || starts_with_comment(rest))) return true;
    if (!is_one_of(take_name(&rest), "into")) return false;
    for (; *verb.at != 'M' && rest.at < rest.end; rest.at++) {
        struct span ahead = {rest.at + 1, rest.end};

        is_quoted ^= *rest.at == '"' || *rest.at == '\'';
        if (!is_quoted && is_space(*rest.at) && is_one_of(take_name(&ahead), "using")) return true;
    }
    return *verb.at == 'M';
}

/* Whether the first words are those of an SQL statement other than EXPLAIN. */
static bool starts_statement(struct span text, bool ends_line)
{
    struct span verb = take_name(&text), second;

    if (is_one_of(verb, "begin commit rollback savepoint")) return is_sql_transaction(verb, text);
    if (is_one_of(verb, "merge")) return is_sql_merge(verb, text);
    if (!is_one_of(verb, "create drop alter"))
        return is_one_of(verb, "select insert update delete with values replace pragma release "
                               "reindex end vacuum analyze attach detach prepare copy describe "
                               "summarize show from pivot unpivot truncate refresh");
    if (text.at == text.end) return ends_line; /* the next line says what */
    if (starts_with_comment(text)) return true;
    second = take_name(&text);
    if (is_one_of(verb, "alter") && is_one_of(second, "database")) /* or a keyspace of that name */
        return is_one_of(take_name(&text), "set") || is_one_of(take_name(&text), "set");
    return is_one_of(second, "table index unique view temp temporary trigger virtual") ||
           (is_one_of(second, "materialized") && is_one_of(take_name(&text), "view")) ||
           (is_one_of(second, "or") && is_one_of(take_name(&text), "replace"));
}

bool reader_starts_with_keyword(const char *text)
{
    struct span rest = {reader_skip_comments(text), text + strlen(text)};

    return features_language(rest.at, span_size(rest)) || starts_statement(rest, false) ||
           is_dialect_comment(rest) || is_one_of(take_name(&rest), "explain");
}

static bool has_capital(struct span name)
{
    for (; name.at < name.end; name.at++)
        if (*name.at >= 'A' && *name.at <= 'Z') return true;
    return false;
}

static bool has_small_letter(struct span name)
{
    for (; name.at < name.end; name.at++)
        if (*name.at >= 'a' && *name.at <= 'z') return true;
    return false;
}

static bool names_shell_command(struct span name)
{
    for (const struct shell_command *c = shell_data_commands; c->command.name; c++)
        if (is_one_of(name, c->command.name)) return true;
    return false;
}

/* Whether the rest of a line has 1 to `max` words before its end or its first option. */
static bool has_few_operands(struct span rest, size_t max)
{
    size_t count = 0;

    while (rest.at < rest.end && !starts_with(rest, "--") && !starts_with(rest, "/*")) {
        while (rest.at < rest.end && !is_space(*rest.at)) rest.at++;
        while (rest.at < rest.end && is_space(*rest.at)) rest.at++;
        count++;
    }
    return count > 0 && count <= max &&
           (!starts_with_comment(rest) || starts_with_option(rest, ACCEPT(TUPLE)));
}

/*
 * Whether a line that starts with a capital letter in its verb may be a shell command. If SQL has
 * the verb too, the line must not be the beginning of any statement.
 */
static bool may_be_capitalized_command(struct span verb, struct span rest)
{
    struct span ahead = rest, second = take_name(&ahead);

    if (!is_one_of(verb, "begin commit rollback savepoint create drop alter explain"))
        return names_shell_command(verb);
    if (!span_size(second) || memchr(rest.at, ';', span_size(rest))) return false;
    if (is_one_of(verb, "begin")) return is_one_of(second, "read") && ahead.at == ahead.end;
    if (is_one_of(verb, "rollback"))
        return is_one_of(second, "to") && ahead.at < ahead.end && *ahead.at >= '0' &&
               *ahead.at <= '9';
    if (is_one_of(verb, "commit savepoint")) return false;
    if (is_one_of(second, "call load")) return false; /* the next line may make it Cypher */
    /* Objects of other SQL databases, which are not keywords here. */
    if (is_one_of(second, "sequence schema type domain function procedure extension role user") ||
        (has_capital(second) && !has_small_letter(second)))
        return false;
    return lexeme_read(second.at, span_size(second)).kind != LEXEME_KEYWORD &&
           has_few_operands(rest, is_one_of(verb, "explain") ? 2 : 1);
}

bool reader_is_sql(const char *text, size_t size)
{
    struct span line = {text, text + size}, rest = line, verb = take_name(&rest);
    bool ends_line = size && text[size - 1] == '\n';

    if (!span_size(verb)) return size && !is_space(*text) && !strchr(".'\"\\#", *text);
    if (features_language(text, size)) return true;
    if (has_capital(verb) && !may_be_capitalized_command(verb, rest)) return true;
    if (!is_one_of(verb, "explain")) return starts_statement(line, ends_line);
    if (rest.at == rest.end) return ends_line;
    return *rest.at == '(' || starts_with_comment(rest) || starts_statement(rest, ends_line) ||
           is_one_of(take_name(&rest), "query analyze");
}

/* ---- scanning SQL ------------------------------------------------------------------------- */

static struct span unscanned(const struct reader *reader)
{
    const char *text = bytebuf_text(&reader->text);

    return (struct span){text + reader->scan.at, text + reader->text.size};
}

/* Advances to the end of the open comment or quote, or to the end of the text. */
static void scan_to_closer(struct sql_scan *scan, struct span rest)
{
    const char *found = memmem(rest.at, span_size(rest), scan->closer, strlen(scan->closer));

    scan->at += found ? (size_t)(found - rest.at) + strlen(scan->closer) : span_size(rest);
    if (found) scan->closer = NULL;
}

/* The same in a string where a backslash escapes the quote. */
static void scan_escaped_string(struct sql_scan *scan, struct span rest)
{
    const char *at = rest.at;

    while (at < rest.end && *at != *scan->closer) at += *at == '\\' && at + 1 < rest.end ? 2 : 1;
    scan->at += (size_t)(at - rest.at) + (at < rest.end);
    if (at < rest.end) scan->closer = NULL;
}

static void scan_line_comment(struct sql_scan *scan, struct span rest)
{
    const char *newline = memchr(rest.at, '\n', span_size(rest)), *cr;

    if (newline) rest.end = newline;
    scan->at += span_size(rest);
    while (rest.end > rest.at && is_space(rest.end[-1])) rest.end--;
    cr = memchr(rest.at, '\r', span_size(rest));
    if (cr) scan->comment_has_cr = true;
}

/* Skips white space, comments and the rest of an open quote. Returns false at the end of text. */
static bool scan_to_token(struct reader *reader)
{
    struct sql_scan *scan = &reader->scan;

    while (scan->at < reader->text.size) {
        struct span rest = unscanned(reader);

        if (scan->closer && scan->language && scan->language->has_backslash_escapes &&
            strchr("'\"", *scan->closer)) {
            scan_escaped_string(scan, rest);
        } else if (scan->closer) {
            scan_to_closer(scan, rest);
        } else if (is_space(*rest.at)) {
            scan->at++;
        } else if (starts_with(rest, BYTE_ORDER_MARK)) {
            scan->at += strlen(BYTE_ORDER_MARK);
        } else if (starts_with(rest, "/*")) {
            if (reader->kind == KIND_UNDECIDED && is_dialect_comment(rest)) return true;
            scan->at += 2;
            scan->closer = "*/";
        } else if (starts_with(rest, scan->language ? scan->language->line_comment : "--") ||
                   (*rest.at == '#' && reader->kind == KIND_UNDECIDED)) {
            scan_line_comment(scan, rest);
        } else {
            return true;
        }
    }
    return false;
}

static void scan_semicolon(struct reader *reader)
{
    struct sql_scan *scan = &reader->scan;

    scan->at++;
    if (scan->language) scan->pending = false;
    scan->language = NULL;
    if (scan->pending && (!scan->in_trigger || scan->after_end)) {
        scan->pending = !sdb__sql_is_whole(bytebuf_text(&reader->text) + scan->statement,
                                           scan->at - scan->statement, scan->is_standard);
        scan->in_trigger = scan->pending;
    }
    if (!scan->pending) {
        scan->head = scan->at;
        scan->knows_dialect = false;
    }
    scan->after_semicolon = true;
    scan->after_end = false;
}

static const char *closer_of(char opener)
{
    switch (opener) {
    case '\'': return "'";
    case '"': return "\"";
    case '`': return "`";
    case '[': return "]";
    default: return NULL;
    }
}

static bool bracket_opens_name(struct reader *reader)
{
    struct sql_scan *scan = &reader->scan;
    const char *text = bytebuf_text(&reader->text);

    if (scan->language) return scan->language->has_bracket_quotes;
    if (!scan->knows_dialect)
        scan->is_standard = sdb__dialect_is_standard(
            text + (scan->head ? scan->head : reader->start), text + scan->at,
            reader->is_standard && reader->is_standard(reader->context));
    scan->knows_dialect = true;
    return !scan->is_standard;
}

/* Scans the text that was added. Returns whether it ends between two statements. */
static bool scan_sql(struct reader *reader)
{
    struct sql_scan *scan = &reader->scan;

    while (scan_to_token(reader)) {
        struct span rest = unscanned(reader), name = {rest.at, rest.at};

        if (*rest.at == ';') {
            scan_semicolon(reader);
            continue;
        }
        if (!scan->pending) {
            scan->statement = scan->at;
            scan->language = features_language(rest.at, span_size(rest));
        }
        scan->pending = true;
        while (name.end < rest.end && is_name_byte(*name.end)) name.end++;
        scan->after_end = scan->after_semicolon && is_one_of(name, "end");
        scan->after_semicolon = false;
        scan->closer = closer_of(*rest.at);
        if (*rest.at == '[' && !bracket_opens_name(reader)) scan->closer = NULL;
        scan->at += span_size(name) ? span_size(name) : 1;
    }
    return !scan->pending && !scan->closer;
}

/* ---- commands ----------------------------------------------------------------------------- */

static void await_next_token(struct reader *reader)
{
    reader->kind = KIND_LONE_VERB;
    reader->scan.at = reader->end = reader->text.size;
}

static void decide_kind(struct reader *reader)
{
    struct span line = unscanned(reader), rest = line, verb = take_name(&rest);

    reader->start = reader->scan.at;
    reader->kind = KIND_SQL;
    if (reader->lone_verbs && rest.at == rest.end && has_capital(verb) &&
        is_one_of(verb, "begin commit rollback")) {
        await_next_token(reader);
        return;
    }
    if (reader_is_sql(line.at, span_size(line))) return;
    /*
     * An unknown word may be a misspelled keyword: a comment or quote that it opens stays open. So
     * may the word after a verb that SQL shares with the shell.
     */
    if ((span_size(verb) && !names_shell_command(verb)) ||
        (is_one_of(verb, "create drop alter") && memmem(line.at, span_size(line), " /*", 3))) {
        (void)scan_sql(reader);
        if (reader->scan.closer) return;
    }
    reader->kind = KIND_WORDS;
    if (reader->lone_verbs && rest.at == rest.end && is_one_of(verb, reader->lone_verbs))
        await_next_token(reader);
}

/* Decides by the token after a lone verb whether the two are one SQL statement. */
static void decide_lone_verb(struct reader *reader)
{
    struct span line = unscanned(reader), rest = line, next = take_name(&rest);
    struct span command = {reader_command(reader), line.at};
    bool continues = is_one_of(next, TRANSACTION_WORDS " to");

    if (has_capital(take_name(&command))) /* SQL, unless a shell command follows */
        continues = !names_shell_command(next) && *line.at != '.';
    else if (*reader_command(reader) == 's') /* savepoint: a name, and the end of the statement */
        continues = !names_shell_command(next) && !starts_statement(line, true) &&
                    (span_size(next) ? rest.at == rest.end || *rest.at == ';'
                                     : closer_of(*line.at) != NULL);
    reader->kind = continues ? KIND_SQL : KIND_WORDS;
    if (continues) reader->end = 0;
}

static enum reader_result fail(struct reader *reader, const char *problem)
{
    reader->problem = problem;
    return READER_ERROR;
}

static enum reader_result accept_sql(struct reader *reader)
{
    /* The parser stops at a NUL, which could cut off a WHERE clause. */
    if (strlen(reader_command(reader)) < reader->text.size - reader->start)
        return fail(reader, "the SQL text contains a NUL byte");
    return READER_SQL;
}

static enum reader_result split_words(struct reader *reader)
{
    size_t size = (reader->end ? reader->end : reader->text.size) - reader->start;
    enum words_answer answer = words_split(&reader->words, reader_command(reader), size);

    if (answer == WORDS_WRONG) return fail(reader, reader->words.problem);
    return answer == WORDS_WHOLE ? READER_WORDS : READER_MORE;
}

enum reader_result reader_scan(struct reader *reader)
{
    if (reader->text.failed == BYTEBUF_FULL) return fail(reader, "a command is longer than 1 GiB");
    if (reader->text.failed) return fail(reader, "out of memory while reading a command");
    if (reader->kind == KIND_UNDECIDED) {
        if (!scan_to_token(reader)) return reader->scan.closer ? READER_MORE : READER_EMPTY;
        decide_kind(reader);
    }
    if (reader->kind == KIND_LONE_VERB) {
        if (!scan_to_token(reader)) return READER_MORE;
        decide_lone_verb(reader);
    }
    if (reader->kind == KIND_SQL) return scan_sql(reader) ? accept_sql(reader) : READER_MORE;
    return split_words(reader);
}

enum reader_result reader_finish(struct reader *reader)
{
    if (reader->kind == KIND_LONE_VERB) return split_words(reader);
    if (reader->kind == KIND_UNDECIDED) return READER_EMPTY;
    if (reader->kind == KIND_SQL) return accept_sql(reader);
    return fail(reader, "incomplete input: the script ends inside the command that starts here");
}

const char *reader_command(const struct reader *reader)
{
    return bytebuf_text(&reader->text) + reader->start;
}

void reader_reset(struct reader *reader)
{
    if (reader->end && !reader->text.failed) {
        reader->text.size -= reader->end;
        memmove(reader->text.data, reader->text.data + reader->end, reader->text.size + 1);
    } else {
        bytebuf_clear(&reader->text);
    }
    words_forget(&reader->words);
    reader->start = reader->end = 0;
    reader->kind = KIND_UNDECIDED;
    reader->scan = (struct sql_scan){.at = 0};
}

void reader_done(struct reader *reader)
{
    bytebuf_done(&reader->text);
    words_done(&reader->words);
}

const char *reader_skip_comments(const char *text)
{
    for (;;) {
        if (is_space(*text) || *text == ';') {
            text++;
        } else if (strncmp(text, "--", 2) == 0) {
            text += strcspn(text, "\n");
        } else if (strncmp(text, "/*", 2) == 0) {
            const char *closer = strstr(text + 2, "*/");

            if (closer && is_dialect_comment((struct span){text, closer + 2})) return text;
            text = closer ? closer + 2 : text + strlen(text);
        } else {
            return text;
        }
    }
}
