/* SPDX-License-Identifier: Apache-2.0 */
/*
 * args.c
 *
 * Idea: parsing and help read the same table, so that neither can know an option which the other
 *   does not.
 * Invariants: I1 after STATUS_DONE every given option is one that the command takes, flags have no
 *   value, the others have one, and the number of operands fits.
 * Costs: a look through the table for each option.
 * Not here: what options mean, except those that open a database.
 */
#include "tools/common/args.h"
#include "tools/common/tool_feature.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct {
    const char *name;  /* without its dashes */
    const char *value; /* what the help calls its value; NULL: a flag */
    const char *help;
} table[OPTION_TOTAL] = {
    [OPTION_HEX] = {"hex", NULL, "read and print keys and values as hex"},
    [OPTION_BASE64] = {"base64", NULL, "read and print keys and values as base64"},
    [OPTION_RAW] = {"raw", NULL, "kv: print bytes unquoted; others: no formula guard in CSV"},
    [OPTION_APPROX] = {"approx", NULL, "estimate the count from a few pages"},
    [OPTION_KEYS] = {"keys", NULL, "print keys only"},
    [OPTION_PREFIX] = {"prefix", "BYTES", "only keys with this prefix"},
    [OPTION_FROM] = {"from", "KEY", "start at this key (inclusive)"},
    [OPTION_TO] = {"to", "KEY", "stop at this key (exclusive)"},
    [OPTION_REVERSE] = {"reverse", NULL, "scan in descending key order"},
    [OPTION_LIMIT] = {"limit", "N", "stop after N entries"},
    [OPTION_FORMAT] = {"format", "csv|tsv|json|jsonl|lines|dump|sqlite",
                       "file format (default: from the file extension)"},
    [OPTION_KEY] = {"key", "NAME", "column or field that holds the key"},
    [OPTION_VALUE] = {"value", "NAME", "use only this column or field as the value"},
    [OPTION_SEPARATOR] = {"separator", "C", "column separator: one byte, or 'tab'"},
    [OPTION_NO_HEADER] = {"no-header", NULL, "no header row; columns are numbered"},
    [OPTION_COLUMNS] = {"columns", "all|A,B,...",
                        "csv, tsv: expand JSON object values into columns"},
    [OPTION_SQLITE] = {"sqlite", NULL, "write SQLite-compatible output"},
    [OPTION_DOCUMENTS] = {"documents", NULL, "jsonl: write only the values, which must be JSON"},
    [OPTION_KEEP_GOING] = {"keep-going", NULL, "skip bad rows and report their count"},
    [OPTION_BATCH] = {"batch", "N", "commit every N rows; the import is then not atomic"},
    [OPTION_BULK] = {"bulk", NULL, "bulk-load rows sorted by key, bypassing the log (fastest)"},
    [OPTION_PROGRESS_FD] = {"progress-fd", "FD",
                            "write \"committed ROWS\" to FD after each commit"},
    [OPTION_COMPRESSION] = {"compression", "none|lz4|zstd[:LEVEL]",
                            "page compression of a new keyspace (default none) or Parquet file"},
    [OPTION_ROW_GROUP] = {"row-group", "N", "rows in a Parquet row group (default 122880)"},
    [OPTION_PARQUET_VERSION] = {"parquet-version", "1|2",
                                "2 writes version 2 pages and delta encodings (default 1)"},
    [OPTION_ENGINE] = {"engine", "btree|lsm|lsm-leveled|lsm-tiered[:N]",
                       "engine of a new keyspace; for a table also column, series"},
    [OPTION_TTL] = {"ttl", "DURATION|none", "time to live, such as 30s, 15m, 12h or 7d"},
    [OPTION_HOLES] = {"holes", NULL, "punch holes in free space instead of moving data"},
    [OPTION_REWRITE] = {"rewrite", NULL, "recompress all pages now, not only as they change"},
    [OPTION_FORCE] = {"force", NULL, "replace an existing file, or change a sql/ keyspace"},
    [OPTION_COUNT] = {"count", NULL, "count the entries or documents"},
    [OPTION_NUM] = {"num", "N", "number of entries (default 500000)"},
    [OPTION_VALUE_SIZE] = {"value-size", "SIZE", "value size in bytes (default 100)"},
    [OPTION_JSON] = {"json", NULL, "print JSON, one object per line"},
    [OPTION_DURABILITY] = {"durability", "full|group|none",
                           "commit durability level (default full)"},
    [OPTION_CACHE] = {"cache", "SIZE", "page cache size, such as 64M or 2G (default 256M)"},
    [OPTION_TXN_MEMORY] = {"txn-memory", "SIZE",
                           "memory per transaction before it spills to disk (default 64M)"},
    [OPTION_LOG_COMPRESSION] = {"log-compression", "none|lz4",
                                "compression of the write-ahead log (default none)"},
    [OPTION_PAGE_SIZE] = {"page-size", "SIZE",
                          "page size of a new database: 4K to 64K (default 8K)"},
    [OPTION_READONLY] = {"readonly", NULL, "open read-only; crash recovery runs in memory"},
    [OPTION_DISCARD_LOG] = {"discard-log", NULL,
                            "open despite a missing or corrupt log, losing its commits"},
    [OPTION_BACKEND] = {"backend", "auto|io_uring|posix", "I/O backend (default auto)"},
    [OPTION_ARCHIVE] = {"archive", "FOLDER|URL",
                        "log archive for point-in-time restore: a directory or s3://..."},
    [OPTION_LOG] = {"log", "FOLDER", "the -wal directory left by a crash"},
    [OPTION_UNTIL] = {"until", "TIME|commit:N|lsn:N",
                      "restore up to this time (2026-01-31T12:34:56Z), commit or LSN"},
    [OPTION_FOLLOW] = {"follow", NULL, "be a read replica of the S3 archive"},
    [OPTION_TAKE_OVER] = {"take-over", NULL, "become the S3 archive's writer; fence the old one"},
    [OPTION_SNAPSHOT] = {"snapshot", "NAME", "read from a named snapshot"},
    [OPTION_LSN] = {"lsn", "LSN", "start at this log position, a next_lsn printed earlier"},
    [OPTION_CSV] = {"csv", NULL, ".import: read CSV, ignoring .separator; cypher: print CSV"},
    [OPTION_SKIP] = {"skip", "N", "skip the first N lines or documents"},
    [OPTION_SKIP_FOOTER] = {"skip-footer", "N", "skip the last N lines that have text"},
    [OPTION_ENCODING] = {"encoding", "utf-8|utf-16le|utf-16be|windows-1252",
                         "text encoding (default: detected)"},
    [OPTION_DECOMPRESS] = {"decompress", "none|gzip|zstd",
                           "compression of the source (default: detected)"},
    [OPTION_QUOTE] = {"quote", "C|none", "quote character (default \")"},
    [OPTION_LINE_END] = {"line-end", "lf|crlf|cr|any", "what ends a line (default: detected)"},
    [OPTION_TRIM] = {"trim", NULL, "drop spaces around unquoted cells"},
    [OPTION_NO_TRIM] = {"no-trim", NULL, "keep them, even if one follows each separator"},
    [OPTION_HEADER] = {"header", NULL, "the first row names the columns, even with numbers"},
    [OPTION_DECIMAL] = {"decimal", "point|comma", "numbers look like 1,234.5 or like 1.234,5"},
    [OPTION_DATE_ORDER] = {"date-order", "dmy|mdy|ymd", "order of day, month and year in dates"},
    [OPTION_NULL_TEXT] = {"null", "TEXT", "read this text, such as NA, as NULL"},
    [OPTION_TYPES] = {"types", "COLUMN:TYPE,...", "column types; *:text turns inference off"},
    [OPTION_RECORDS] = {"records", "MEMBER", "json: read the array in this member, such as a.b"},
    [OPTION_PAD_ROWS] = {"pad-rows", NULL, "fill short rows with NULL"},
    [OPTION_KEEP_EMPTY_ROWS] = {"keep-empty-rows", NULL, "keep rows whose cells are all empty"},
    [OPTION_MAX_ROW_SIZE] = {"max-row-size", "SIZE", "longest row: at most 1G (tables: 64M)"},
    [OPTION_ASCII] = {"ascii", NULL, "read 0x1f and 0x1e as separators, without quoting"},
    [OPTION_SCHEMA] = {"schema", "NAME", "database of the table, such as temp"},
    [OPTION_TABLE] = {"table", "NAME", "SQL table to import into or export"},
    [OPTION_QUERY] = {"query", "SQL", "export the result of this query"},
    [OPTION_GUARD] = {"guard", NULL, "csv, tsv of a keyspace: guard cells that look like formulas"},
    [OPTION_COLLECTION] = {"collection", "NAME", "document collection to import into or export"},
    [OPTION_GRAPH] = {"graph", "NAME", "graph to use"},
    [OPTION_NODES] = {"nodes", "[LABEL=]FILE", "import nodes from this file; repeatable"},
    [OPTION_EDGES] = {"edges", "[TYPE=]FILE", "import edges from this file; repeatable"},
    [OPTION_PRECISION] = {"precision", "UNIT", "of line protocol's timestamps: ns, us, ms or s"},
    [OPTION_SKIP_STRINGS] = {"skip-strings", NULL, "leave out line protocol's string fields"},
    [OPTION_PARAM] = {"param", "NAME=JSON", "value of a query parameter; repeatable"},
    [OPTION_SORT] = {"sort", "JSON", "sort order, such as '{\"age\":-1}'"},
    [OPTION_HINT] = {"hint", "INDEX", "use this index, or $natural for a full scan"},
    [OPTION_EXPLAIN] = {"explain", NULL, "print the plan instead of the documents"},
    [OPTION_CANONICAL] = {"canonical", NULL, "write Extended JSON with the type of every number"},
    [OPTION_MANY] = {"many", NULL, "change all matching documents, not only the first"},
    [OPTION_UPSERT] = {"upsert", NULL, "insert a document if none matches"},
    [OPTION_IF_VERSION] = {"if-version", "N", "fail unless this is the current version"},
    [OPTION_DROP] = {"drop", "INDEX", "drop this index"},
    [OPTION_LISTEN] = {"listen", "HOST:PORT", "address for HTTP (default 127.0.0.1:7070)"},
    [OPTION_GATEWAY] = {"gateway", "HOST:PORT", "also run an API gateway at this address"},
    [OPTION_BALANCE] = {"balance", "ADDR=LIST", "also balance load from ADDR over these back ends"},
    [OPTION_CHAT] = {"chat", NULL, "also serve chat, with its web client at /chat"},
    [OPTION_RESP] = {"resp", "HOST:PORT", "also serve the Redis protocol at this address"},
    [OPTION_S3] = {"s3", "HOST:PORT", "also serve the S3 API at this address"},
    [OPTION_LINKS] = {"links", "HOST:PORT", "also redirect short links at this address"},
    [OPTION_DNS] = {"dns", "HOST:PORT", "also answer DNS queries for services at this address"},
    [OPTION_CLUSTER] = {"cluster", "HOST:PORT", "address for the other nodes of a cluster"},
    [OPTION_BOOTSTRAP] = {"bootstrap", NULL, "start a new cluster, unless FILE is a member"},
    [OPTION_JOIN] = {"join", "HOST:PORT", "join the cluster of the node with this --cluster"},
    [OPTION_SECRET_FILE] = {"secret-file", "FILE", "file with the secret that the nodes share"},
    [OPTION_GROUPS] = {"groups", "N", "add shard groups until the cluster has this many"},
    [OPTION_REPLICAS] = {"replicas", "N", "nodes of each shard group; by default up to 3"},
    [OPTION_SHARDS] = {"shards", "N", "shards of a hash keyspace; by default 8 for each group"},
    [OPTION_REPLICA_OF] = {"replica-of", "URL", "be a read replica of the server at this URL"},
    [OPTION_REPLICATION] = {"replication", "MODE", "as a primary: async, semi-sync or sync"},
    [OPTION_POLICY] = {"policy", "NAME", "for conflicts: siblings (the default), lww or crdt"},
    [OPTION_PICK] = {"pick", "N", "keep this sibling"},
    [OPTION_DELETE] = {"delete", NULL, "delete it"},
    [OPTION_CONFIG] = {"config", "FILE", "read the server's settings from this file"},
    [OPTION_SET] = {"set", "NAME=VALUE", "change a setting of the server; repeatable"},
    [OPTION_SHOW_CONFIG] = {"show-config", NULL, "print all settings as a config file, and exit"},
    [OPTION_SEARCH] = {"search", "URL|FOLDER", "crawl this into the search index 'site'"},
    [OPTION_NO_AUTH] = {"no-auth", NULL, "serve without tokens; on loopback only"},
    [OPTION_ROLE] = {"role", "read|write|admin", "what the token may do"},
    [OPTION_WAIT] = {"wait", "DURATION|0", "give up after this time; by default, wait forever"},
    [OPTION_OWNER] = {"owner", "TEXT", "label of the holder; by default HOST:PID"},
    [OPTION_REDLOCK] = {"redlock", NULL, "the URLs are independent servers; lock a majority"},
    [OPTION_FENCE] = {"fence", "NAME=TOKEN", "on a server, write only while this lock is held"},
    [OPTION_TOKEN_FILE] = {"token-file", "FILE", "file with the token for a server"},
    [OPTION_TOKEN_FILE_B] = {"token-file-b", "FILE", "token for server B, if it has its own"},
    [OPTION_TLS_CERT] = {"tls-cert", "FILE", "own TLS certificate chain, in PEM"},
    [OPTION_TLS_KEY] = {"tls-key", "FILE", "private key of that certificate, in PEM"},
    [OPTION_TLS_CA] = {"tls-ca", "FILE", "certificates to trust for servers and nodes, in PEM"},
    [OPTION_TIME_LIMIT] = {"time-limit", "DURATION|none",
                           "time limit per statement, such as 500ms or 30s"},
    [OPTION_VERSION] = {"version", NULL, "print the version"},
    [OPTION_HELP] = {"help", NULL, "print this help"},
};

#define REPEATABLE (ACCEPT(NODES) | ACCEPT(EDGES) | ACCEPT(PARAM) | ACCEPT(SET))

const char *args_option_name(enum option_id id)
{
    return table[id].name;
}

static const char *suggest_option(const struct command *command, const char *name)
{
    const char *names[OPTION_TOTAL + 1];
    size_t count = 0;

    for (int id = 0; id < OPTION_TOTAL; id++)
        if (command->accepts >> id & 1 || id == OPTION_HELP) names[count++] = table[id].name;
    names[count] = NULL;
    return tool_nearest(name, names);
}

/* The option that text[0…size) names and the command takes, or -1. */
static int find_option(const struct command *command, const char *text, size_t size)
{
    for (int id = 0; id < OPTION_TOTAL; id++) {
        if (!(command->accepts >> id & 1) && id != OPTION_HELP) continue;
        if (strlen(table[id].name) == size && memcmp(table[id].name, text, size) == 0) return id;
    }
    return -1;
}

static int unknown_option(const struct tool *tool, const struct command *command, const char *text,
                          size_t size)
{
    char name[64];
    const char *meant;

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

/* The option that a word with dashes names, up to its equals sign, or -1; *out_size: of that. */
static int option_of(const struct command *command, const struct word *word, size_t *out_size)
{
    const char *equals = memchr(word->text, '=', word->size);
    size_t dashes = word->size > 1 && word->text[1] == '-' ? 2 : 1;

    *out_size = equals ? (size_t)(equals - word->text) : word->size;
    if (*out_size < dashes + 1) return -1;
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
    int id = is_option(word) ? option_of(command, word, &size) : -1;

    return id >= 0 && table[id].value && size == word->size;
}

/* Takes the option in words[*at], and its value, which may be the next word. */
static int take_option(const struct tool *tool, const struct command *command,
                       const struct word *words, size_t count, size_t *at, struct args *args)
{
    const struct word *word = &words[*at];
    size_t size;
    int id = option_of(command, word, &size);
    bool equals = size < word->size;

    if (id < 0) return unknown_option(tool, command, word->text, size);
    if (args->option[id] && !(REPEATABLE >> id & 1))
        return tool_misuse(tool, "--%s was given twice", table[id].name);
    if (!table[id].value) {
        if (equals) return tool_misuse(tool, "--%s takes no argument", table[id].name);
        args->option[id] = word;
    } else if (equals) {
        args->inline_value[id] = (struct word){word->text + size + 1, word->size - size - 1,
                                                   true};
        args->option[id] = &args->inline_value[id];
    } else {
        if (*at + 1 == count) return tool_misuse(tool, "missing argument to --%s", table[id].name);
        args->option[id] = &words[++*at];
    }
    if (!(REPEATABLE >> id & 1)) return STATUS_DONE;
    if (args->repeated_count == ARGS_REPEATS_MAX)
        return tool_misuse(tool, "--%s: at most %d repeated options are allowed", table[id].name,
                           ARGS_REPEATS_MAX);
    args->repeated[args->repeated_count].id = (enum option_id)id;
    args->repeated[args->repeated_count++].text = args->option[id]->text;
    return STATUS_DONE;
}

const char *args_nth(const struct args *args, enum option_id id, size_t index)
{
    for (size_t i = 0; i < args->repeated_count; i++)
        if (args->repeated[i].id == id && !index--) return args->repeated[i].text;
    return NULL;
}

static int check_count(const struct tool *tool, const struct command *command,
                       const struct args *args)
{
    const char *space = *command->operands ? " " : "";

    if (args_has(args, OPTION_HELP) || args_has(args, OPTION_VERSION)) return STATUS_DONE;
    if ((int)args->count < command->least)
        return tool_misuse(tool, "%s: missing argument; usage: %s%s%s", command->name,
                           command->name, space, command->operands);
    if (command->most >= 0 && (int)args->count > command->most)
        return tool_misuse(tool, "%s: extra argument: \"%s\"; usage: %s%s%s", command->name,
                           args->operand[command->most].text, command->name, space,
                           command->operands);
    return STATUS_DONE;
}

/* A command that takes only text, such as .print, has no option but --help. */
static bool is_text(const struct command *command, const struct word *words, size_t count)
{
    if (command->most >= 0 || command->accepts || strcmp(words->text, "--help") == 0) return false;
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

int args_number(const struct tool *tool, const struct args *args, enum option_id id, uint64_t least,
                uint64_t *out_number)
{
    const char *text = args_text(args, id);
    unsigned long long number;
    char *end;

    if (!text) return STATUS_DONE;
    errno = 0;
    number = strtoull(text, &end, 10);
    if (*text < '0' || *text > '9' || *end || errno || number < least)
        return tool_misuse(tool, "--%s must be an integer of at least %llu, got '%s'",
                           table[id].name, (unsigned long long)least, text);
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

int args_opening(struct tool *tool, const struct args *args)
{
    static const char *const levels[] = {"full", "group", "none", NULL};
    static const char *const packings[] = {"none", "lz4", NULL};
    static const char *const backends[] = {"auto", "io_uring", "posix", NULL};
    sdb_options *options = &tool->options;
    uint64_t page_size = 0;
    int choice;

    if (args_has(args, OPTION_DURABILITY)) {
        choice = one_of(tool, args, OPTION_DURABILITY, levels);
        if (choice < 0) return STATUS_MISUSED;
        options->durability = (sdb_durability)(SDB_DURABILITY_FULL + choice);
    }
    if (args_has(args, OPTION_BACKEND)) {
        choice = one_of(tool, args, OPTION_BACKEND, backends);
        if (choice < 0) return STATUS_MISUSED;
        options->backend = (sdb_backend)choice;
    }
    if (args_has(args, OPTION_LOG_COMPRESSION)) {
        choice = one_of(tool, args, OPTION_LOG_COMPRESSION, packings);
        if (choice < 0) return STATUS_MISUSED;
        options->log_compression = (sdb_compression)choice;
    }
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
    if (options->archive_folder && sdb_s3_is_url(options->archive_folder) &&
        features_require(tool, "url:", "s3", "an archive in S3"))
        return STATUS_FAILED;
    tool->snapshot = args_text(args, OPTION_SNAPSHOT);
    if (args_has(args, OPTION_READONLY)) options->flags |= SDB_OPEN_READONLY;
    if (args_has(args, OPTION_DISCARD_LOG)) options->flags |= SDB_OPEN_DISCARD_LOG;
    return STATUS_DONE;
}

/* ---- help --------------------------------------------------------------------------------- */

void args_help(const struct command *command, const char *program, FILE *out)
{
    option_set accepts = command->accepts;

    (void)fprintf(out, "usage: %s%s%s%s%s\n\n%s.\n", program, command->name,
                  accepts ? " [OPTION...]" : "", *command->operands ? " " : "", command->operands,
                  command->about);
    if (command->details) (void)fprintf(out, "\n%s\n", command->details);
    if (*program) accepts |= ACCEPT(HELP);
    if (accepts) (void)fputs("\nOptions:\n", out);
    for (int id = 0; id < OPTION_TOTAL; id++) {
        char head[64];

        if (!(accepts >> id & 1)) continue;
        (void)snprintf(head, sizeof head, "--%s%s%s", table[id].name, table[id].value ? " " : "",
                       table[id].value ? table[id].value : "");
        if (strlen(head) > 25)
            (void)fprintf(out, "  %s\n  %-25s %s\n", head, "", table[id].help);
        else
            (void)fprintf(out, "  %-25s %s\n", head, table[id].help);
    }
    if (*program)
        (void)fputs("\nExit status: 0 success, 1 failure or not found, 2 usage error.\n", out);
}
