/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader.h: splits the shell's input into commands. A command is SQL, which runs to its closing
 * semicolon, or a shell command, which runs to the end of its line (words.h). Comments before a
 * command are skipped.
 *
 * The caller appends whole lines to `text` and calls reader_scan after each. The total cost is
 * linear in the size of the input.
 */
#ifndef SDB_TOOLS_READER_H
#define SDB_TOOLS_READER_H

#include "tools/shell/words.h"

enum reader_result {
    READER_MORE,  /* the command or comment continues on the next line */
    READER_EMPTY, /* only white space and comments */
    READER_SQL,   /* one or more statements, at reader_command */
    READER_WORDS, /* a shell command, in `words` */
    READER_ERROR  /* described by `problem` */
};

enum reader_kind {
    KIND_UNDECIDED,
    KIND_SQL,
    KIND_WORDS,
    KIND_LONE_VERB /* a word of `lone_verbs`; the next token decides */
};

/* Lexical state of SQL text, kept from one line to the next. */
struct sql_scan {
    size_t at;          /* bytes scanned */
    size_t statement;   /* offset of the statement being read */
    const char *closer; /* what ends the open comment or quote, or NULL */
    bool pending;       /* a statement has started and not ended */
    const struct tool_language *language; /* of that statement; NULL for SQL */
    size_t head;        /* offset after the previous statement, where a dialect comment can be */
    bool knows_dialect, is_standard; /* of the statement; looked up at its first [ */
    bool in_trigger;    /* it is known to be CREATE TRIGGER */
    bool after_semicolon, after_end; /* the last tokens were ";", or "; END" */
    bool comment_has_cr;             /* a line comment continues after a carriage return */
};

/* Zero-initialise; release with reader_done. */
struct reader {
    struct bytebuf text;
    size_t start; /* offset of the command, after leading comments */
    size_t end;   /* offset of text that belongs to the next command; 0 if there is none */
    /*
     * `rollback` alone on a line is a shell command, unless the next line goes on with "to name;".
     * The caller lists, separated by spaces, the words that may wait for that line. NULL: none.
     * Unless it is NULL, BEGIN, COMMIT and ROLLBACK with a capital letter always wait.
     */
    const char *lone_verbs;
    /* The dialect of a statement that has no dialect comment. NULL: SQLite's. */
    bool (*is_standard)(void *context);
    void *context;
    enum reader_kind kind;
    struct sql_scan scan;
    struct words words;
    const char *problem; /* static storage */
};

enum reader_result reader_scan(struct reader *reader);
/* Call at the end of input, after READER_MORE. The last statement needs no semicolon. */
enum reader_result reader_finish(struct reader *reader);
/* The text of the command. Valid until `text` changes. */
const char *reader_command(const struct reader *reader);
/* Discards the command. If text remains (see `end`), scan it before appending another line. */
void reader_reset(struct reader *reader);
void reader_done(struct reader *reader);

/* Returns the text after leading white space, semicolons and SQL comments. */
const char *reader_skip_comments(const char *text);
/* Whether the text starts with the keywords of an SQL statement. */
bool reader_starts_with_keyword(const char *text);
/* Whether a line that starts with a command is SQL. */
bool reader_is_sql(const char *text, size_t size);

#endif
