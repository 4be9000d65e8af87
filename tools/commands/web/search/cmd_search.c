/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_search.c: the subcommands of `sdb search`.
 *
 * A file and a server give the same JSON. Without --json, a query in SQL turns it into lines.
 */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <unistd.h>
#include <sdb/search.h>
#include <stdlib.h>
#include <time.h>

#include "engine/text/utf8.h"
#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/common/import_options.h"
#include "tools/common/progress.h"
#include "tools/commands/web/search/search_tool.h"
#include "tools/commands/server/remote.h"
#include "tools/common/tool_feature.h"

#define PLAIN(html)                                                                                \
    "replace(replace(replace(replace(replace(replace(replace(" html ", '<mark>', '['), "           \
    "'</mark>', ']'), '&lt;', '<'), '&gt;', '>'), '&quot;', '\"'), '&#39;', ''''), '&amp;', '&')"
#define HIT_LINE(member) "coalesce(char(10) || '  ' || nullif(value ->> '" member "', ''), '')"
#define MISSING_LINES                                                                              \
    " UNION ALL SELECT printf('missing node %s: %s', value ->> 'node', value ->> 'error') "        \
    "FROM json_each(?1, '$.missing')"

static const char query_lines[] =
    "SELECT (?1 ->> 'total') || ' found' || coalesce(' for: ' || (?1 ->> 'corrected'), '') "
    "UNION ALL SELECT (value ->> 'id') || " PLAIN(HIT_LINE("title") " || " HIT_LINE("snippet"))
    " FROM json_each(?1, '$.hits') "
    "UNION ALL SELECT printf('%s: %s (%d)', f.key, v.value ->> 'value', v.value ->> 'count') "
    "FROM json_each(?1, '$.facets') f, json_each(f.value) v" MISSING_LINES;
static const char status_lines[] =
    "SELECT 'documents   ' || (?1 ->> 'documents') UNION ALL SELECT printf('%-11s %s', key, value) "
    "FROM json_each(?1, '$.crawl') "
    "WHERE value IS NOT 0 AND key NOT IN ('options', 'visited', 'started_ms', 'finished_ms')";

enum verb { CRAWL, ADD, QUERY, SUGGEST, STATUS, PROBLEMS, CREATE, DELETE, DROP };

static const struct {
    const char *name, *method, *path;
    enum tool_access access;
    const char *lines;
} verbs[] = {
    {"search crawl", "POST", "/crawl", TOOL_MAKE, status_lines},
    {"search add", "POST", "/documents", TOOL_MAKE, "SELECT (?1 ->> 'added') || ' added'"},
    {"search query", "GET", "/query?", TOOL_READ, query_lines},
    {"search suggest", "GET", "/suggest?", TOOL_READ,
     "SELECT value ->> 'value' FROM json_each(?1, '$.suggestions')" MISSING_LINES},
    {"search status", "GET", "", TOOL_READ, status_lines},
    {"search problems", "GET", "/problems", TOOL_READ,
     "SELECT (value ->> 'url') || char(9) || (value ->> 'reason') "
     "FROM json_each(?1, '$.problems')"},
    {"search create", "PUT", "", TOOL_MAKE, NULL},
    {"search delete", "DELETE", "/documents/", TOOL_WRITE, NULL},
    {"search drop", "DELETE", "", TOOL_WRITE, NULL}};

struct search_command {
    enum verb verb;
    const char *name, *operand;
    struct bytebuf body, suffix, text; /* `suffix` is the encoded query string or id */
    sdb_search_access access;
    struct progress progress;
    sdb_search *index;
    sdb_client *client;
    sdb_slice reply;
    char state[16], error[512]; /* of a crawl on a server */
};

/* ---- input -------------------------------------------------------------------------------- */

static void add_escaped(struct bytebuf *out, const char *text)
{
    encode_percent(out, text, strlen(text), "=_");
}

static int read_source(const struct tool *tool, const struct args *args, struct search_command *c)
{
    const bool is_remote = tool_is_url(args->operand[0].text);
    const char *source = c->operand, *pair;
    char path[PATH_MAX];

    for (size_t i = 0; (pair = args_nth(args, "set", i)) != NULL; i++) {
        if (is_remote) return tool_misuse(tool, "--set cannot change the settings of a server");
        if (!strncmp(pair, "outbound.allow=", 15)) c->access.allow = pair + 15;
        else if (!strncmp(pair, "outbound.ca_file=", 17)) c->access.ca_file = pair + 17;
        else return tool_misuse(tool, "--set accepts outbound.allow and outbound.ca_file");
    }
    if (!*source || *source == '{') {
        bytebuf_add_text(&c->body, source);
        return STATUS_DONE;
    }
    if (!is_remote && !tool_is_url(source)) {
        if (!realpath(source, path))
            return tool_fail(tool, "cannot read the folder %s: %s", source, strerror(errno));
        source = path;
    }
    if (!utf8_is_valid(source, strlen(source))) return tool_fail(tool, "the source is not UTF-8");
    bytebuf_add_byte(&c->body, '{');
    encode_json_member(&c->body, tool_is_url(source) ? "url" : "folder", source, strlen(source));
    bytebuf_add_byte(&c->body, '}');
    return STATUS_DONE;
}

static int read_input(const struct tool *tool, const struct args *args, struct search_command *c)
{
    if (c->verb == CRAWL) return read_source(tool, args, c);
    if (c->verb == ADD)
        return import_read_text(tool, args, *c->operand ? c->operand : "-", &c->body);
    if (c->verb == QUERY || c->verb == SUGGEST) bytebuf_add_text(&c->suffix, "q=");
    if (c->verb == CREATE) bytebuf_add_text(&c->body, c->operand);
    else add_escaped(&c->suffix, c->operand);
    for (size_t i = 3; i < args->count; i++) {
        if (!strchr(args->operand[i].text, '='))
            return tool_misuse(tool, "expected NAME=VALUE, got '%s'; put a query of several words "
                               "in quotes", args->operand[i].text);
        bytebuf_add_byte(&c->suffix, '&');
        add_escaped(&c->suffix, args->operand[i].text);
    }
    if (args_has(args, OPTION_LIMIT)) {
        bytebuf_add_text(&c->suffix, "&limit=");
        add_escaped(&c->suffix, args_text(args, OPTION_LIMIT));
    }
    return STATUS_DONE;
}

/* ---- running ------------------------------------------------------------------------------ */

static sdb_slice slice_of(const struct bytebuf *buffer)
{
    return (sdb_slice){bytebuf_text(buffer), buffer->size};
}

static sdb_status run_on_file(struct search_command *c, sdb_db *db)
{
    const unsigned flags = verbs[c->verb].access == TOOL_MAKE ? 0 : SDB_KEYSPACE_MUST_EXIST;
    uint64_t count = 0;
    sdb_status status;

    if (c->verb == CREATE) return sdb_search_create(db, c->name, slice_of(&c->body));
    if (c->verb == DROP) return sdb_search_drop(db, c->name);
    status = sdb_search_open(db, c->name, flags, &c->index);
    if (status != SDB_OK) return status;
    sdb_search_on_progress(c->index, progress_report, &c->progress);
    switch (c->verb) {
    case QUERY: return sdb_search_query(c->index, NULL, bytebuf_text(&c->suffix), &c->reply);
    case SUGGEST: return sdb_search_suggest(c->index, NULL, bytebuf_text(&c->suffix), &c->reply);
    case PROBLEMS: return sdb_search_problems(c->index, &c->reply);
    case DELETE:
        return sdb_search_delete(NULL, c->index, (sdb_slice){c->operand, strlen(c->operand)});
    case ADD:
        status = sdb_search_add(NULL, c->index, slice_of(&c->body), &count);
        bytebuf_add_format(&c->text, "{\"added\":%" PRIu64 "}", count);
        c->reply = slice_of(&c->text);
        return status;
    default:
        if (c->verb == CRAWL) status = sdb_search_crawl(c->index, slice_of(&c->body), &c->access);
        return status == SDB_OK ? sdb_search_status(c->index, &c->reply) : status;
    }
}

static sdb_status call(struct search_command *c, enum verb verb, sdb_slice body)
{
    bytebuf_clear(&c->text);
    bytebuf_add_text(&c->text, "/v1/search/");
    add_escaped(&c->text, c->name);
    bytebuf_add_format(&c->text, "%s%s", verbs[verb].path, bytebuf_text(&c->suffix));
    if (c->text.failed) return SDB_NOMEM;
    return sdb_client_call(c->client, verbs[verb].method, bytebuf_text(&c->text), body, &c->reply);
}

static int note_crawl(void *context, sdb_stmt *row)
{
    struct search_command *c = context;
    const uint64_t visited = (uint64_t)sdb_stmt_int(row, 2);

    remote_copy_column(c->state, sizeof c->state, row, 0);
    remote_copy_column(c->error, sizeof c->error, row, 1);
    progress_at(&c->progress, visited, visited + (uint64_t)sdb_stmt_int(row, 3));
    return 0;
}

/* It waits for a crawl. An interrupt ends only the wait. */
static sdb_status run_on_server(struct search_command *c)
{
    static const char facts[] = "SELECT c ->> 'state', c ->> 'error', c ->> 'visited', "
                                "c ->> 'queued' FROM (SELECT ?1 -> 'crawl' AS c)";
    sdb_status status = call(c, c->verb, slice_of(&c->body));

    while (status == SDB_OK && c->verb == CRAWL && !strcmp(c->state, "running")) {
        (void)nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
        status = call(c, STATUS, (sdb_slice){"", 0});
        if (status == SDB_OK) status = remote_query_reply(c->reply, facts, note_crawl, c);
        if (tool_interrupted()) break;
    }
    return status;
}

static int print_line(void *context, sdb_stmt *row)
{
    const sdb_slice line = sdb_stmt_text(row, 0);

    (void)context;
    if (!escape_write(stdout, line.data, line.size) || putchar('\n') == EOF) tool_output_failed();
    return 0;
}

static int note_absent(void *context, sdb_stmt *row)
{
    char name[256];

    (void)context;
    remote_copy_column(name, sizeof name, row, 0);
    tool_note("no match of the query has the member %s", name);
    return 0;
}

static int run(const struct tool *tool, struct search_command *c, sdb_db *db, bool as_json)
{
    sdb_status status;

    progress_begin(&c->progress, c->verb <= ADD ? "indexing" : "searching", PROGRESS_PAGES);
    status = db ? run_on_file(c, db) : run_on_server(c);
    (void)progress_end(&c->progress);
    if (*c->error) return tool_fail(tool, "the crawl failed: %s", c->error);
    if (status == SDB_OK && verbs[c->verb].lines)
        status = remote_query_reply(c->reply, as_json ? "SELECT json(?1)" : verbs[c->verb].lines,
                                    print_line, NULL);
    if (status == SDB_OK && c->verb == QUERY && !as_json)
        status = remote_query_reply(c->reply, "SELECT value FROM json_each(?1, '$.absent')",
                                    note_absent, NULL);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

int cmd_search(struct tool *tool, const struct args *args)
{
    const char *place = args->operand[0].text;
    struct search_command c = {.name = args->operand[1].text,
                               .operand = args->count > 2 ? args->operand[2].text : "",
                               .access = {sizeof c.access, .folders = "/"}, .state = "running"};
    sdb_db *db = NULL;
    int done;

    while (c.verb < DROP && strcmp(verbs[c.verb].name, args->command->name) != 0) c.verb++;
    done = read_input(tool, args, &c);
    if (!done && (c.body.failed || c.suffix.failed))
        done = tool_fail(tool, "the input is larger than 1 GiB, or memory has run out");
    if (!done)
        done = tool_is_url(place) ? remote_connect(tool, args, &c.client)
                                   : tool_open(tool, place, verbs[c.verb].access, &db);
    if (!done) {
        done = run(tool, &c, db, args_has(args, OPTION_JSON));
        sdb_search_close(c.index);
        sdb_client_close(c.client);
        done = tool_close(tool, db, done);
    }
    bytebuf_done(&c.body);
    bytebuf_done(&c.suffix);
    bytebuf_done(&c.text);
    return done;
}

static const struct command search_subcommands[] = {
    {"search crawl", "DATABASE INDEX [URL|FOLDER|JSON]", "Index a web site or a folder",
     SEARCH_CRAWL_DETAILS, ACCEPT_SEARCH | ACCEPT(SET), 2, 3, cmd_search},
    {"search add", "DATABASE INDEX [SOURCE]", "Add or replace JSON documents",
     SEARCH_ADD_DETAILS, ACCEPT_SEARCH | ACCEPT(ENCODING), 2, 3, cmd_search},
    {"search query", "DATABASE INDEX TEXT [NAME=VALUE...]", "Search an index",
     SEARCH_QUERY_DETAILS, ACCEPT_SEARCH | ACCEPT(LIMIT), 3, 64, cmd_search},
    {"search suggest", "DATABASE INDEX TEXT", "Complete the last word of a query",
     SEARCH_DETAILS, ACCEPT_SEARCH | ACCEPT(LIMIT), 3, 3, cmd_search},
    {"search status", "DATABASE INDEX", "Show the size of an index and the state of its crawl",
     SEARCH_DETAILS, ACCEPT_SEARCH, 2, 2, cmd_search},
    {"search problems", "DATABASE INDEX", "List the URLs that the last crawl could not index",
     SEARCH_DETAILS, ACCEPT_SEARCH, 2, 2, cmd_search},
    {"search create", "DATABASE INDEX [JSON]", "Create a search index, or replace its options",
     SEARCH_CREATE_DETAILS, ACCEPT_DATABASE, 2, 3, cmd_search},
    {"search delete", "DATABASE INDEX ID", "Delete a document",
     SEARCH_DETAILS, ACCEPT_DATABASE, 3, 3, cmd_search},
    {"search drop", "DATABASE INDEX", "Delete a search index",
     SEARCH_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_search},
    {0},
};

static const struct tool_option search_tool_options[] = {
    {"search", "URL|FOLDER", "crawl this into the search index 'site'",
     .commands = "serve", .setting = "search.source", .rank = 110},
    {0},
};

const struct tool_feature tool_feature_search = {
    .options = search_tool_options,
    .commands = search_subcommands,
    .group = HELP_DATA,
};
