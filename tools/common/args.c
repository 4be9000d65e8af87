/* SPDX-License-Identifier: Apache-2.0 */
/*
 * args.c
 *
 * Idea: parsing and help read the same list, so that neither can know an option which the other
 *   does not.
 * Invariants: I1 after STATUS_DONE every given option is one that the command takes, flags have no
 *   value, the others have one, and the number of operands fits.
 * Costs: a look through the table for each option.
 * Not here: what options mean, except those that open a database.
 */
#include "index/kv/core/log_shipper.h"
#include "tools/common/args.h"
#include "engine/text/removed_settings.h"
#include "tools/common/tool_feature.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct tool_option table[OPTION_TOTAL] = {
    [OPTION_HEX] = {"hex", NULL,
                    .help = "read and print keys and values as hex; 0x is optional"},
    [OPTION_BASE64] = {"base64", NULL, .help = "read and print keys and values as base64"},
    [OPTION_TUPLE] = {"tuple", NULL,
                      .help = "read and print keys as tuples, such as '(\"ann\", 42 desc)'"},
    [OPTION_COUNTER] = {"counter", NULL, .help = "print the 8-byte values of merge add as numbers"},
    [OPTION_RAW] = {"raw", NULL,
                    .help = "kv: print bytes unquoted; others: no formula guard in CSV"},
    [OPTION_APPROX] = {"approx", NULL, .help = "estimate the count from a few pages"},
    [OPTION_KEYS] = {"keys", NULL, .help = "print keys only"},
    [OPTION_PREFIX] = {"prefix", "BYTES", .help = "only keys with this prefix"},
    [OPTION_FROM] = {"from", "KEY", .help = "start at this key (inclusive)"},
    [OPTION_TO] = {"to", "KEY", .help = "stop at this key (exclusive)"},
    [OPTION_REVERSE] = {"reverse", NULL, .help = "scan in descending key order"},
    [OPTION_LIMIT] = {"limit", "N", .help = "stop after N entries"},
    [OPTION_FORMAT] = {"format", "FORMAT",
                       .help = "a format named above (default: from the file extension)"},
    [OPTION_KEY] = {"key", "NAME", .help = "column or field that holds the key"},
    [OPTION_VALUE] = {"value", "NAME", .help = "use only this column or field as the value"},
    [OPTION_SEPARATOR] = {"separator", "C", .help = "column separator: one byte, or 'tab'"},
    [OPTION_NO_HEADER] = {"no-header", NULL, .help = "no header row; columns are numbered"},
    [OPTION_COLUMNS] = {"columns", "all|A,B,...",
                        .help = "csv, tsv: expand JSON object values into columns"},
    [OPTION_SQLITE] = {"sqlite", NULL, .help = "write SQLite-compatible output"},
    [OPTION_DOCUMENTS] = {"documents", NULL,
                          .help = "jsonl: write only the values, which must be JSON"},
    [OPTION_KEEP_GOING] = {"keep-going", NULL, .help = "skip and report what cannot be copied"},
    [OPTION_BATCH] = {"batch", "N", .help = "commit every N rows; the import is then not atomic"},
    [OPTION_BULK] = {"bulk", NULL,
                     .help = "bulk-load rows sorted by key, bypassing the log (fastest)"},
    [OPTION_PROGRESS_FD] = {"progress-fd", "FD",
                            .help = "write \"committed ROWS\" to FD after each commit"},
    [OPTION_COMPRESSION] = {"compression", "none|lz4|zstd[:LEVEL]",
        .help = "compression of a new keyspace (default none) or Parquet file"},
    [OPTION_ENGINE] = {"engine", "btree|lsm|lsm-leveled|lsm-tiered[:N]",
                       .help = "engine of a new keyspace; for a table also column, series"},
    [OPTION_TTL] = {"ttl", "DURATION|none", .help = "time to live, such as 30s, 15m, 12h or 7d"},
    [OPTION_HOLES] = {"holes", NULL, .help = "punch holes in free space instead of moving data"},
    [OPTION_REWRITE] = {"rewrite", NULL,
                        .help = "recompress all pages now, not only as they change"},
    [OPTION_FORCE] = {"force", NULL, .help = "override a safety check, as on an existing file"},
    [OPTION_COUNT] = {"count", NULL, .help = "count the entries or documents"},
    [OPTION_NUM] = {"num", "N", .help = "number of entries (default 500000)"},
    [OPTION_VALUE_SIZE] = {"value-size", "SIZE", .help = "value size in bytes (default 100)"},
    [OPTION_JSON] = {"json", NULL, .help = "print JSON, one object per line"},
    [OPTION_DURABILITY] = {"durability", "full|group|none",
                           .help = "commit durability level (default full)"},
    [OPTION_CACHE] = {"cache", "SIZE", .help = "page cache size, such as 64M or 2G (default 256M)"},
    [OPTION_MMAP_SIZE] = {"mmap-size", "SIZE",
                          .help = "map up to SIZE of the file for reading (default 0)"},
    [OPTION_TXN_MEMORY] = {"txn-memory", "SIZE",
                           .help = "memory per transaction before it spills to disk (default 64M)"},
    [OPTION_LOG_COMPRESSION] = {"log-compression", "none|lz4",
                                .help = "compression of the write-ahead log (default none)"},
    [OPTION_PAGE_SIZE] = {"page-size", "SIZE",
                          .help = "page size of a new database: 4K to 64K (default 8K)"},
    [OPTION_READONLY] = {"readonly", NULL, .help = "open read-only; recovery changes no file"},
    [OPTION_DISCARD_LOG] = {"discard-log", NULL,
                            .help = "open despite a missing or corrupt log, losing its commits"},
    [OPTION_NO_LOG] = {"no-log", NULL,
                       .help = "write no log; a crash loses the commits since the last checkpoint"},
    [OPTION_BACKEND] = {"backend", "auto|io_uring|posix", .help = "I/O backend (default auto)"},
    [OPTION_ARCHIVE] = {"archive", "FOLDER|URL",
                        .help = "log archive for point-in-time restore: a directory or s3://..."},
    [OPTION_KEY_FILE] = {"key-file", "FILE",
                         .help = "file with the encryption key (default $SDB_KEY_FILE)"},
    [OPTION_LOG] = {"log", "FOLDER", .help = "the -wal directory left by a crash"},
    [OPTION_UNTIL] = {"until", "TIME|commit:N|lsn:N",
                      .help = "restore up to this time (2026-01-31T12:34:56Z), commit or LSN"},
    [OPTION_HISTORY] = {"history", "ID", .help = "follow this history instead of the latest"},
    [OPTION_PARTIAL] = {"partial", NULL, .help = "accept a result that lacks commits or data"},
    [OPTION_INCREMENTAL] = {"incremental", NULL,
                            .help = "update TARGET, copying only what has changed"},
    [OPTION_CLEAN] = {"clean", NULL, .help = "leave out deleted data"},
    [OPTION_SNAPSHOT] = {"snapshot", "NAME", .help = "read from a named snapshot"},
    [OPTION_LSN] = {"lsn", "LSN", .help = "start at this log position, a next_lsn printed earlier"},
    [OPTION_CSV] = {"csv", NULL,
                    .help = ".import: read CSV, ignoring .separator; cypher: print CSV"},
    [OPTION_SKIP] = {"skip", "N", .help = "skip the first N lines or documents"},
    [OPTION_SKIP_FOOTER] = {"skip-footer", "N", .help = "skip the last N lines that have text"},
    [OPTION_ENCODING] = {"encoding", "NAME",
                         .help = "text encoding, such as windows-1252 (default: UTF-8)"},
    [OPTION_DECOMPRESS] = {"decompress", "none|gzip|zstd",
                           .help = "compression of the source (default: detected)"},
    [OPTION_QUOTE] = {"quote", "C|none", .help = "quote character (default \")"},
    [OPTION_ESCAPE] = {"escape", "C|none",
                       .help = "what precedes a quote in a cell (default: detected)"},
    [OPTION_LINE_END] = {"line-end", "lf|crlf|cr|any",
                         .help = "what ends a line (default: detected)"},
    [OPTION_TRIM] = {"trim", NULL, .help = "drop spaces around unquoted cells"},
    [OPTION_NO_TRIM] = {"no-trim", NULL, .help = "keep them, even if one follows each separator"},
    [OPTION_HEADER] = {"header", NULL,
                       .help = "the first row names the columns, even with numbers"},
    [OPTION_DECIMAL] = {"decimal", "point|comma",
                        .help = "numbers look like 1,234.5 or like 1.234,5"},
    [OPTION_DATE_ORDER] = {"date-order", "dmy|mdy|ymd",
                           .help = "order of day, month and year in dates"},
    [OPTION_CENTURY] = {"century", "1900|2000", .help = "century of the two-digit years 30 to 68"},
    [OPTION_NULL_TEXT] = {"null", "TEXT", .help = "read this text, such as NA, as NULL"},
    [OPTION_TYPES] = {"types", "COLUMN:TYPE,...",
                      .help = "column types; *:text turns inference off"},
    [OPTION_RECORDS] = {"records", "MEMBER",
                        .help = "json: read the array in this member, such as a.b"},
    [OPTION_SHEET] = {"sheet", "NAME|N", .help = "xlsx: the sheet to read (default: the first)"},
    [OPTION_PAD_ROWS] = {"pad-rows", NULL, .help = "fill short rows with NULL"},
    [OPTION_KEEP_EMPTY_ROWS] = {"keep-empty-rows", NULL,
                                .help = "keep empty rows in a workbook or at the end"},
    [OPTION_SKIP_EMPTY_ROWS] = {"skip-empty-rows", NULL, .help = "leave out rows of empty cells"},
    [OPTION_MAX_ROW_SIZE] = {"max-row-size", "SIZE",
                             .help = "longest row: at most 1G (tables: 64M)"},
    [OPTION_ASCII] = {"ascii", NULL, .help = "read 0x1f and 0x1e as separators, without quoting"},
    [OPTION_SCHEMA] = {"schema", "NAME", .help = "database of the table, such as temp"},
    [OPTION_TABLE] = {"table", "NAME", .help = "SQL table to import into or export"},
    [OPTION_QUERY] = {"query", "SQL", .help = "export the result of this query"},
    [OPTION_GUARD] = {"guard", NULL,
                      .help = "csv, tsv of a keyspace: guard cells that look like formulas"},
    [OPTION_IF_VERSION] = {"if-version", "N", .help = "fail unless this is the current version"},
    [OPTION_DELETE] = {"delete", NULL, .help = "delete it"},
    [OPTION_SET] = {"set", "NAME=VALUE", .help = "change a setting of the server; repeatable",
                    .is_repeatable = true},
    [OPTION_WAIT] = {"wait", "DURATION|0",
                     .help = "give up after this time; by default, wait forever"},
    [OPTION_FENCE] = {"fence", "NAME=TOKEN",
                      .help = "on a server, write only while this lock is held"},
    [OPTION_TOKEN_FILE] = {"token-file", "FILE", .help = "file with the token for a server"},
    [OPTION_TLS_CERT] = {"tls-cert", "FILE", .help = "own TLS certificate chain, in PEM"},
    [OPTION_TLS_KEY] = {"tls-key", "FILE", .help = "private key of that certificate, in PEM"},
    [OPTION_TLS_CA] = {"tls-ca", "FILE",
                       .help = "certificates to trust for servers and nodes, in PEM"},
    [OPTION_TIME_LIMIT] = {"time-limit", "DURATION|none",
                           .help = "time limit per statement, such as 500ms or 30s"},
    [OPTION_VERSION] = {"version", NULL, .help = "print the version"},
    [OPTION_HELP] = {"help", NULL, .help = "print this help"},
};

const char *args_option_name(enum option_id id)
{
    return table[id].name;
}

/* ---- the options of a command ------------------------------------------------------------- */

static bool is_listed(const char *list, const char *name)
{
    for (size_t size; (size = strcspn(list, ",")); list += size + (list[size] == ','))
        if (strncmp(list, name, size) == 0 && !name[size]) return true;
    return false;
}

/* Tells a command of the shell from the subcommand with the same name. */
static const char *prefix_of(const struct command *command)
{
    return command->run ? "" : "shell:";
}

static enum option_id id_of(const struct tool_option *option)
{
    assert(!option->commands);
    return (enum option_id)(option - table);
}

static uint64_t help_position(const struct tool_option *option)
{
    if (!option->commands) return (uint64_t)id_of(option) << 32;
    return (uint64_t)(option->after ? option->after : OPTION_GUARD) << 32 | option->rank;
}

static void insert_sorted(const struct tool_option **list, size_t count,
                          const struct tool_option *option)
{
    assert(count + 1 < ARGS_OPTIONS_MAX);
    for (size_t i = 0; i < count; i++) assert(strcmp(list[i]->name, option->name) != 0);
    for (; count && help_position(list[count - 1]) > help_position(option); count--)
        list[count] = list[count - 1];
    list[count] = option;
}

size_t args_options(const struct command *command, const struct tool_option *out[ARGS_OPTIONS_MAX])
{
    char name[64];
    size_t count = 0;

    (void)snprintf(name, sizeof name, "%s%s", prefix_of(command), command->name);
    for (int id = 0; id < OPTION_HELP; id++)
        if (command->accepts >> id & 1) out[count++] = &table[id];
    EACH_TOOL_OPTION(option)
        if (is_listed(option->commands, name)) insert_sorted(out, count++, option);
    out[count++] = &table[OPTION_HELP];
    return count;
}

static bool has_options(const struct command *command)
{
    const struct tool_option *options[ARGS_OPTIONS_MAX];

    return args_options(command, options) > 1;
}

/* ---- parsing ------------------------------------------------------------------------------ */

static const char *suggest_option(const struct command *command, const char *name)
{
    const struct tool_option *options[ARGS_OPTIONS_MAX];
    const char *names[ARGS_OPTIONS_MAX + 1];
    const size_t count = args_options(command, options);

    for (size_t i = 0; i < count; i++) names[i] = options[i]->name;
    names[count] = NULL;
    return tool_nearest(name, names);
}

/* The option that text[0…size) names and the command takes, or NULL. */
static const struct tool_option *find_option(const struct command *command, const char *text,
                                             size_t size)
{
    const struct tool_option *options[ARGS_OPTIONS_MAX];
    const size_t count = args_options(command, options);

    for (size_t i = 0; i < count; i++)
        if (strlen(options[i]->name) == size && memcmp(options[i]->name, text, size) == 0)
            return options[i];
    return NULL;
}

/* Fails if a feature that this build lacks would add the option to the command. */
static int require_option(const struct tool *tool, const struct command *command, const char *text,
                          size_t size)
{
    char place[64], option[64];

    (void)snprintf(place, sizeof place, "%s%s:", prefix_of(command), command->name);
    (void)snprintf(option, sizeof option, "%s%.*s", text[1] == '-' ? "" : "-", (int)size, text);
    return features_require(tool, place, option, option);
}

int args_refuse_removed(const struct tool *tool, const char *text)
{
    const char *start = text + strspn(text, "-");
    char name[64];

    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(start, "="), start);
    if (start == text || sdb__removed_setting_check(name, NULL) == SDB_OK) return STATUS_DONE;
    return tool_misuse(tool, "%s", sdb_errmsg());
}

static int unknown_option(const struct tool *tool, const struct command *command, const char *text,
                          size_t size)
{
    char name[64];
    const char *meant;
    const int refusal = args_refuse_removed(tool, text);

    if (refusal) return refusal;
    if (require_option(tool, command, text, size)) return STATUS_FAILED;
    if (size < 2 || text[1] != '-' || size - 2 >= sizeof name)
        return tool_misuse(tool,
                           "unknown option: %s; put -- before an argument that starts with a dash",
                           text);
    memcpy(name, text + 2, size - 2);
    name[size - 2] = '\0';
    meant = suggest_option(command, name);
    if (meant)
        return tool_misuse(tool, "unknown option: --%s; did you mean '--%s'?", name, meant);
    return tool_misuse(tool, "unknown option: --%s", name);
}

/* The option that a word with dashes names, up to its equals sign, or NULL; *out_size: of that. */
static const struct tool_option *option_of(const struct command *command, const struct word *word,
                                           size_t *out_size)
{
    const char *equals = memchr(word->text, '=', word->size);
    size_t dashes = word->size > 1 && word->text[1] == '-' ? 2 : 1;

    *out_size = equals ? (size_t)(equals - word->text) : word->size;
    if (*out_size < dashes + 1) return NULL;
    return find_option(command, word->text + dashes, *out_size - dashes);
}

static bool is_option(const struct word *word)
{
    return !word->quoted && word->size > 1 && word->text[0] == '-' &&
           (word->text[1] < '0' || word->text[1] > '9');
}

bool args_takes_next(const struct command *command, const struct word *word)
{
    size_t size;
    const struct tool_option *option = is_option(word) ? option_of(command, word, &size) : NULL;

    return option && option->value && size == word->size;
}

/* Takes the option in words[*at], and its value, which may be the next word. */
static int take_option(const struct tool *tool, const struct command *command,
                       const struct word *words, size_t count, size_t *at, struct args *args)
{
    const struct word *word = &words[*at];
    size_t size;
    const struct tool_option *option = option_of(command, word, &size);
    bool equals = size < word->size;
    struct word value = *word;

    if (!option) return unknown_option(tool, command, word->text, size);
    if (!option->is_repeatable && args_given(args, option->name))
        return tool_misuse(tool, "--%s was given twice", option->name);
    if (!option->value) {
        if (equals) return tool_misuse(tool, "--%s takes no argument", option->name);
    } else if (equals) {
        value = (struct word){word->text + size + 1, word->size - size - 1, true};
    } else {
        if (*at + 1 == count) return tool_misuse(tool, "missing argument to --%s", option->name);
        value = words[++*at];
    }
    if (option->is_repeatable && args->repeated_count++ == ARGS_REPEATS_MAX)
        return tool_misuse(tool, "--%s: at most %d repeated options are allowed", option->name,
                           ARGS_REPEATS_MAX);
    if (!option->commands) args->option[id_of(option)] = &args->given[args->given_count].value;
    args->given[args->given_count].option = option;
    args->given[args->given_count++].value = value;
    return STATUS_DONE;
}

static int check_count(const struct tool *tool, const struct command *command,
                       const struct args *args)
{
    const char *space = *command->operands ? " " : "";

    if (args_has(args, OPTION_HELP) || args_has(args, OPTION_VERSION)) return STATUS_DONE;
    if ((int)args->count < command->least)
        return tool_misuse(tool, "%s: missing argument; usage: %s%s%s", command->name,
                           command->name, space, command->operands);
    if (command->most == ARGS_MAX && args->count > ARGS_MAX)
        return tool_misuse(tool, "%s: at most %d arguments are allowed", command->name, ARGS_MAX);
    if (command->most >= 0 && (int)args->count > command->most)
        return tool_misuse(tool, "%s: extra argument: \"%s\"; usage: %s%s%s", command->name,
                           args->operand[command->most].text, command->name, space,
                           command->operands);
    return STATUS_DONE;
}

/* A command that takes only text, such as .print, has no option but --help. */
static bool is_text(const struct command *command, const struct word *words, size_t count)
{
    if (command->most >= 0 || has_options(command) || strcmp(words->text, "--help") == 0)
        return false;
    return strcmp(words->text, "--") != 0 || count < 2 || !is_option(&words[1]);
}

int args_parse(const struct tool *tool, const struct command *command, const struct word *words,
               size_t count, struct args *out_args)
{
    bool options_ended = false;

    memset(out_args, 0, sizeof *out_args);
    out_args->command = command;
    for (size_t at = 0; at < count; at++) {
        const struct word *word = &words[at];

        if (!options_ended && is_option(word) && !is_text(command, word, count - at)) {
            int status;

            if (strcmp(word->text, "--") == 0) {
                options_ended = true;
                continue;
            }
            status = take_option(tool, command, words, count, &at, out_args);
            if (status) return status;
            continue;
        }
        if (command->most < 0 && out_args->count == (size_t)command->least) {
            out_args->rest = word;
            out_args->count += count - at;
            break;
        }
        if (out_args->count < ARGS_MAX) out_args->operand[out_args->count] = *word;
        out_args->count++;
    }
    return check_count(tool, command, out_args);
}

/* ---- values ------------------------------------------------------------------------------- */

static const struct word *nth_word(const struct args *args, const char *name, size_t index)
{
    for (size_t i = 0; i < args->given_count; i++)
        if (strcmp(args->given[i].option->name, name) == 0 && !index--)
            return &args->given[i].value;
    return NULL;
}

const struct word *args_word(const struct args *args, const char *name)
{
    return nth_word(args, name, 0);
}

const char *args_nth(const struct args *args, const char *name, size_t index)
{
    const struct word *word = nth_word(args, name, index);

    return word ? word->text : NULL;
}

bool args_any(const struct args *args, const char *names)
{
    for (size_t i = 0; i < args->given_count; i++)
        if (is_listed(names, args->given[i].option->name)) return true;
    return false;
}

const char *args_other(const struct args *args, option_set common, const char *names)
{
    const struct tool_option *options[ARGS_OPTIONS_MAX];
    const size_t count = args_options(args->command, options);

    for (size_t i = 0; i < count; i++) {
        const struct tool_option *option = options[i];

        if (option->commands ? is_listed(names, option->name) : common >> id_of(option) & 1)
            continue;
        if (args_given(args, option->name)) return option->name;
    }
    return NULL;
}

int args_number(const struct tool *tool, const struct args *args, enum option_id id, uint64_t least,
                uint64_t *out_number)
{
    return args_named_number(tool, args, table[id].name, least, out_number);
}

int args_named_number(const struct tool *tool, const struct args *args, const char *name,
                      uint64_t least, uint64_t *out_number)
{
    const char *text = args_value(args, name);
    unsigned long long number;
    char *end;

    if (!text) return STATUS_DONE;
    errno = 0;
    number = strtoull(text, &end, 10);
    if (*text < '0' || *text > '9' || *end || errno || number < least)
        return tool_misuse(tool, "--%s must be an integer of at least %llu, got '%s'",
                           name, (unsigned long long)least, text);
    *out_number = number;
    return STATUS_DONE;
}

/* ---- opening ------------------------------------------------------------------------------ */

/* The place of the option's value in a list of words, or -1 after a message. */
static int one_of(const struct tool *tool, const struct args *args, enum option_id id,
                  const char *const *list)
{
    const char *text = args_text(args, id);

    for (int i = 0; list[i]; i++)
        if (strcmp(list[i], text) == 0) return i;
    (void)tool_misuse(tool, "--%s must be one of %s, got '%s'", table[id].name, table[id].value,
                      text);
    return -1;
}

static int take_size(const struct tool *tool, const struct args *args, enum option_id id,
                     uint64_t *out_bytes)
{
    const char *text = args_text(args, id);

    if (!text || tool_parse_size(text, out_bytes)) return STATUS_DONE;
    return tool_misuse(tool, "--%s must be a size such as 8K or 64M, got '%s'",
                       table[id].name, text);
}

int args_backend(struct tool *tool, const struct args *args)
{
    static const char *const backends[] = {"auto", "io_uring", "posix", NULL};

    if (!args_has(args, OPTION_BACKEND)) return STATUS_DONE;
    const int choice = one_of(tool, args, OPTION_BACKEND, backends);

    if (choice < 0) return STATUS_MISUSED;
    tool->options.backend = (sdb_backend)choice;
    return STATUS_DONE;
}

int args_opening(struct tool *tool, const struct args *args)
{
    static const char *const levels[] = {"full", "group", "none", NULL};
    static const char *const packings[] = {"none", "lz4", NULL};
    sdb_options *options = &tool->options;
    uint64_t page_size = 0;
    int choice;

    if (args_has(args, OPTION_DURABILITY)) {
        choice = one_of(tool, args, OPTION_DURABILITY, levels);
        if (choice < 0) return STATUS_MISUSED;
        options->durability = (sdb_durability)(SDB_DURABILITY_FULL + choice);
    }
    if (args_has(args, OPTION_LOG_COMPRESSION)) {
        choice = one_of(tool, args, OPTION_LOG_COMPRESSION, packings);
        if (choice < 0) return STATUS_MISUSED;
        options->log_compression = (sdb_compression)choice;
    }
    if (take_size(tool, args, OPTION_MMAP_SIZE, &options->mmap_bytes)) return STATUS_MISUSED;
    if (take_size(tool, args, OPTION_CACHE, &options->cache_bytes)) return STATUS_MISUSED;
    if (args_has(args, OPTION_CACHE) &&
        options->cache_bytes / (uint64_t)sysconf(_SC_PAGESIZE) > (uint64_t)sysconf(_SC_PHYS_PAGES))
        return tool_misuse(tool, "--cache %s exceeds this machine's physical memory",
                           args_text(args, OPTION_CACHE));
    if (!args_has(args, OPTION_CACHE)) options->cache_most_bytes = UINT64_MAX;
    if (take_size(tool, args, OPTION_TXN_MEMORY, &options->txn_memory_bytes))
        return STATUS_MISUSED;
    if (take_size(tool, args, OPTION_PAGE_SIZE, &page_size)) return STATUS_MISUSED;
    if (args_has(args, OPTION_PAGE_SIZE) &&
        (page_size < 4096 || page_size > 65536 || (page_size & (page_size - 1))))
        return tool_misuse(tool, "--page-size must be 4K, 8K, 16K, 32K or 64K, got '%s'",
                           args_text(args, OPTION_PAGE_SIZE));
    options->page_size = (uint32_t)page_size;
    options->archive_folder = args_text(args, OPTION_ARCHIVE);
    if (options->archive_folder &&
        (sdb_s3_is_url(options->archive_folder) || is_folder_url(options->archive_folder)) &&
        features_require(tool, "url:", "s3", "an archive with a URL"))
        return STATUS_FAILED;
    tool->snapshot = args_text(args, OPTION_SNAPSHOT);
    if (args_has(args, OPTION_READONLY)) options->flags |= SDB_OPEN_READONLY;
    if (args_has(args, OPTION_DISCARD_LOG)) options->flags |= SDB_OPEN_DISCARD_LOG;
    if (args_has(args, OPTION_NO_LOG)) options->flags |= SDB_OPEN_NO_LOG;
    return STATUS_DONE;
}

/* ---- help --------------------------------------------------------------------------------- */

void args_help(const struct command *command, const char *program, FILE *out)
{
    const struct tool_option *options[ARGS_OPTIONS_MAX];
    size_t count = args_options(command, options);

    (void)fprintf(out, "usage: %s%s%s%s%s\n\n%s.\n", program, command->name,
                  count > 1 ? " [OPTION...]" : "", *command->operands ? " " : "",
                  command->operands, command->about);
    if (command->details) (void)fprintf(out, "\n%s\n", command->details);
    if (!*program) count--; /* the shell does not list --help */
    if (count) (void)fputs("\nOptions:\n", out);
    for (size_t i = 0; i < count; i++) {
        const struct tool_option *option = options[i];
        char head[64];

        (void)snprintf(head, sizeof head, "--%s%s%s", option->name, option->value ? " " : "",
                       option->value ? option->value : "");
        if (strlen(head) > 25)
            (void)fprintf(out, "  %s\n  %-25s %s\n", head, "", option->help);
        else
            (void)fprintf(out, "  %-25s %s\n", head, option->help);
    }
    if (*program)
        (void)fputs("\nExit status: 0 success, 1 failure or not found, 2 usage error.\n", out);
}
