/* SPDX-License-Identifier: Apache-2.0 */
/*
 * args.h: options and operands of subcommands and of shell commands, and the help that lists them.
 *
 * Common options have an id and one table; a command says which of them it takes. A feature defines
 * its other options itself, says which commands take them, and reads them by name. Options may
 * stand anywhere, as --name value or --name=value, or with one dash; "--" ends them. Numbers, and
 * words that were quoted in the shell, are never options.
 */
#ifndef SDB_TOOLS_ARGS_H
#define SDB_TOOLS_ARGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "tools/common/tool.h"

/* A word of a command: bytes followed by a NUL that does not count. */
struct word {
    const char *text;
    size_t size;
    bool quoted;
};

enum option_id {
    OPTION_HEX,
    OPTION_BASE64,
    OPTION_TUPLE,
    OPTION_COUNTER,
    OPTION_RAW,
    OPTION_KEYS,
    OPTION_PREFIX,
    OPTION_FROM,
    OPTION_TO,
    OPTION_REVERSE,
    OPTION_LIMIT,
    OPTION_FORMAT,
    OPTION_KEY,
    OPTION_VALUE,
    OPTION_SEPARATOR,
    OPTION_NO_HEADER,
    OPTION_COLUMNS,
    OPTION_SQLITE,
    OPTION_DOCUMENTS,
    OPTION_KEEP_GOING,
    OPTION_BATCH,
    OPTION_BULK,
    OPTION_PROGRESS_FD,
    OPTION_COMPRESSION,
    OPTION_ENGINE,
    OPTION_TTL,
    OPTION_FORCE,
    OPTION_HOLES,
    OPTION_REWRITE,
    OPTION_COUNT,
    OPTION_NUM,
    OPTION_VALUE_SIZE,
    OPTION_APPROX,
    OPTION_JSON,
    OPTION_DURABILITY,
    OPTION_CACHE,
    OPTION_MMAP_SIZE,
    OPTION_TXN_MEMORY,
    OPTION_LOG_COMPRESSION,
    OPTION_PAGE_SIZE,
    OPTION_READONLY,
    OPTION_DISCARD_LOG,
    OPTION_NO_LOG,
    OPTION_BACKEND,
    OPTION_ARCHIVE,
    OPTION_KEY_FILE,
    OPTION_LOG,
    OPTION_UNTIL,
    OPTION_HISTORY,
    OPTION_PARTIAL,
    OPTION_INCREMENTAL,
    OPTION_CLEAN,
    OPTION_SNAPSHOT,
    OPTION_LSN,
    OPTION_CSV,
    OPTION_SKIP,
    OPTION_SKIP_FOOTER,
    OPTION_ENCODING,
    OPTION_DECOMPRESS,
    OPTION_QUOTE,
    OPTION_ESCAPE,
    OPTION_LINE_END,
    OPTION_TRIM,
    OPTION_NO_TRIM,
    OPTION_HEADER,
    OPTION_DECIMAL,
    OPTION_DATE_ORDER,
    OPTION_CENTURY,
    OPTION_NULL_TEXT,
    OPTION_TYPES,
    OPTION_RECORDS,
    OPTION_SHEET,
    OPTION_PAD_ROWS,
    OPTION_KEEP_EMPTY_ROWS,
    OPTION_SKIP_EMPTY_ROWS,
    OPTION_MAX_ROW_SIZE,
    OPTION_ASCII,
    OPTION_SCHEMA,
    OPTION_TABLE,
    OPTION_QUERY,
    OPTION_GUARD,
    OPTION_IF_VERSION,
    OPTION_DELETE,
    OPTION_SET,
    OPTION_WAIT,
    OPTION_FENCE,
    OPTION_TOKEN_FILE,
    OPTION_TLS_CERT,
    OPTION_TLS_KEY,
    OPTION_TLS_CA,
    OPTION_TIME_LIMIT,
    OPTION_VERSION,
    OPTION_HELP,
    OPTION_TOTAL
};

__extension__ typedef unsigned __int128 option_set;
_Static_assert(OPTION_TOTAL <= 128, "an option_set has one bit for each option");

#define ACCEPT(id) ((option_set)1 << OPTION_##id)
/* How a database is opened. */
/* For any command that opens a database. main applies them. */
#define ACCEPT_FILE (ACCEPT(BACKEND) | ACCEPT(KEY_FILE))
#define ACCEPT_OPENING                                                                             \
    (ACCEPT(DURABILITY) | ACCEPT(CACHE) | ACCEPT(TXN_MEMORY) | ACCEPT(LOG_COMPRESSION) |           \
     ACCEPT(PAGE_SIZE) | ACCEPT(READONLY) | ACCEPT(DISCARD_LOG) | ACCEPT(BACKEND) |                \
     ACCEPT(ARCHIVE) | ACCEPT(KEY_FILE) | ACCEPT(NO_LOG) | ACCEPT(MMAP_SIZE))
/* The same for what makes no database. */
#define ACCEPT_READING (ACCEPT_OPENING & ~ACCEPT(PAGE_SIZE) & ~ACCEPT(NO_LOG))
#define ACCEPT_RANGE   (ACCEPT(PREFIX) | ACCEPT(FROM) | ACCEPT(TO))
#define ACCEPT_TLS (ACCEPT(TLS_CERT) | ACCEPT(TLS_KEY))
/* How a client reaches a server. */
#define ACCEPT_CLIENT (ACCEPT(TOKEN_FILE) | ACCEPT(TLS_CA) | ACCEPT_TLS)
/* For an operand that is a file or the URL of a server. */
#define ACCEPT_DATABASE (ACCEPT_CLIENT | ACCEPT_FILE)

#define ARGS_MAX         256
#define ARGS_REPEATS_MAX 256
#define ARGS_OPTIONS_MAX 256 /* that one command takes */

struct tool_option {
    const char *name;  /* without its dashes */
    const char *value; /* what the help calls its value; NULL: a flag */
    const char *help;
    bool is_repeatable;

    /* The rest is for the options of features. */
    const char *commands; /* that take it, such as "doc find,export,shell:export" */
    const char *setting;  /* that `sdb serve` sets to its value, or for a flag to "on" */
    /* The help lists it after this common option (0: OPTION_GUARD), in ascending order of rank. */
    enum option_id after;
    unsigned rank;
};

struct args;
struct command {
    const char *name;     /* "kv get" */
    const char *operands; /* "FILE KEYSPACE KEY" */
    const char *about;    /* one line */
    const char *details;  /* paragraphs for the help, or NULL */
    option_set accepts;   /* ACCEPT_… */
    int least, most;      /* operands; most < 0: any number, and the first ends the options */
    int (*run)(struct tool *tool, const struct args *args); /* NULL in the shell's tables */
};

struct args {
    const struct command *command;
    const struct word
        *option[OPTION_TOTAL];              /* its value, or for a flag the word; NULL: not given */
    struct word operand[ARGS_MAX];
    const struct word *rest; /* all operands from the first, when `most` is negative */
    size_t count;            /* operands */
    /* All options, in the order in which they were given. */
    struct {
        const struct tool_option *option;
        struct word value;
    } given[ARGS_OPTIONS_MAX + ARGS_REPEATS_MAX];
    size_t given_count, repeated_count;
};

/* STATUS_DONE, or the exit status after a message. The words must outlive *out_args. */
int args_parse(const struct tool *tool, const struct command *command, const struct word *words,
               size_t count, struct args *out_args);

static inline bool args_has(const struct args *args, enum option_id id)
{
    return args->option[id] != NULL;
}

/* True when an option restricts a range. */
static inline bool args_narrow(const struct args *args)
{
    return args_has(args, OPTION_PREFIX) || args_has(args, OPTION_FROM) ||
           args_has(args, OPTION_TO);
}

/* The text of an option, or NULL. */
static inline const char *args_text(const struct args *args, enum option_id id)
{
    return args->option[id] ? args->option[id]->text : NULL;
}

/* The value of the option with this name, or for a flag its word. NULL if it was not given. */
const struct word *args_word(const struct args *args, const char *name);
/* Value number `index` of an option that may be repeated, or NULL after the last. */
const char *args_nth(const struct args *args, const char *name, size_t index);

static inline bool args_given(const struct args *args, const char *name)
{
    return args_word(args, name) != NULL;
}

static inline const char *args_value(const struct args *args, const char *name)
{
    return args_nth(args, name, 0);
}

/* Whether any of the comma-separated `names` was given. */
bool args_any(const struct args *args, const char *names);
/* The name of a given option that is in neither `common` nor `names`, or NULL. */
const char *args_other(const struct args *args, option_set common, const char *names);
/* Lists the options of a command in the order of its help, with --help last. Returns how many. */
size_t args_options(const struct command *command, const struct tool_option *out[ARGS_OPTIONS_MAX]);

/* Is the word an option of the command whose value is the next word? */
bool args_takes_next(const struct command *command, const struct word *word);

/* A whole number of at least `least`; *out_number is left alone when the option was not given. */
int args_number(const struct tool *tool, const struct args *args, enum option_id id, uint64_t least,
                uint64_t *out_number);
int args_named_number(const struct tool *tool, const struct args *args, const char *name,
                      uint64_t least, uint64_t *out_number);
/* Puts --backend into tool->options. */
int args_backend(struct tool *tool, const struct args *args);
/* Puts the other options of ACCEPT_OPENING into tool->options. */
int args_opening(struct tool *tool, const struct args *args);

/* A usage error that points to the changelog, if `text` is an option that has been removed. */
int args_refuse_removed(const struct tool *tool, const char *text);

/* The name of an option, without its dashes. */
const char *args_option_name(enum option_id id);
/* The help of a command: usage, what it does, its options, exit status. */
void args_help(const struct command *command, const char *program, FILE *out);

#endif
