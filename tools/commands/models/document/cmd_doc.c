/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_doc.c: the commands of `sdb doc`. Each prints JSON Lines. */
#include "tools/commands/models/document/cmd_doc.h"

#include <sdb/hook.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "tools/commands/models/document/shell_syntax.h"
#include "tools/common/bytebuf.h"
#include "tools/common/lifetime.h"
#include "tools/common/tool_feature.h"

const char doc_query_details[] =
    "Filters, projections and pipelines are written as in MongoDB's shell, in single quotes:\n"
    "  sdb doc find app.sdb users '{\"age\":{\"$gte\":18}}' '{\"name\":1}' --sort '{\"age\":-1}'\n"
    "  sdb doc aggregate app.sdb users '[{\"$group\":{\"_id\":\"$city\",\"n\":{\"$sum\":1}}}]'\n"
    "The projection {\"v\":{\"$meta\":\"version\"}} adds each document's version.";
const char doc_change_details[] =
    "Only the first match is changed, unless --many is given. The filter {} matches everything.\n"
    "UPDATE has operators, as in '{\"$inc\":{\"visits\":1}}', or is a whole new document.";
const char doc_index_details[] =
    "Without DEFINITION, lists the indexes. A DEFINITION is a key, or a key with options:\n"
    "  '{\"city\":1,\"age\":-1}'    '{\"title\":\"text\"}'    '{\"token\":\"hashed\"}'\n"
    "  '{\"key\":{\"email\":1},\"unique\":true}'\n"
    "  '{\"key\":{\"seen\":1},\"expireAfterSeconds\":3600}'";
static const char doc_validator_details[] =
    "Prints the validator, after setting it if FILTER is given. '{}' removes it. For example:\n"
    "  '{$jsonSchema: {required: [\"name\"], properties: {age: {minimum: 0}}}}'";

/* ---- sessions ----------------------------------------------------------------------------- */

static int report(const struct doc_session *s, sdb_status status)
{
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(s->tool, status);
}

int doc_session_open(struct doc_session *s, struct tool *tool, const struct args *args,
                     const char *name, enum tool_access access)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_status status;
    int done = args_opening(tool, args);

    *s = (struct doc_session){.tool = tool};
    if (!done) done = lifetime_duration(tool, args, OPTION_TIME_LIMIT, &options.time_ms);
    if (!done) done = tool_open(tool, args->operand[0].text, access, &s->db);
    if (done) return done;
    status = sdb_sql_open(s->db, &options, &s->sql);
    if (status != SDB_OK) return report(s, status);
    sdb_sql_on_progress(s->sql, tool_poll_interrupt, NULL);
    sdb_sql_on_warning(s->sql, tool_warn, NULL);
    if (access == TOOL_MAKE) status = sdb_sql_exec(s->sql, "BEGIN", NULL, NULL);
    if (status == SDB_OK)
        status = sdb_collection_open(s->sql, name, access == TOOL_MAKE ? SDB_DOC_CREATE : 0,
                                     &s->collection);
    return status == SDB_NOTFOUND ? tool_fail(tool, "%s", sdb_errmsg()) : report(s, status);
}

int doc_session_commit(const struct doc_session *s, int done)
{
    if (done || !sdb_sql_txn(s->sql)) return done;
    return report(s, sdb_sql_exec(s->sql, "COMMIT", NULL, NULL));
}

int doc_session_close(struct doc_session *s, int done)
{
    sdb_collection_close(s->collection);
    sdb_sql_close(s->sql);
    return s->db ? tool_close(s->tool, s->db, done) : done;
}

static const char *operand(const struct args *args, size_t i)
{
    return i < args->count ? args->operand[i].text : NULL;
}

/* ---- arguments ---------------------------------------------------------------------------- */

static int convert_word(const struct tool *tool, struct word *word, struct bytebuf *json)
{
    struct timespec now = {0, 0};
    const char *call;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    call = shell_syntax_to_json(word->text, now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000,
                                json);
    if (call) return tool_fail(tool, "unsupported call: %.*s()", (int)strcspn(call, "("), call);
    if (json->failed) return tool_fail(tool, "out of memory");
    word->text = bytebuf_text(json);
    word->size = strlen(word->text);
    return STATUS_DONE;
}

/* Runs a command on a copy of its arguments in which the shell's syntax has become JSON. */
static int run_with_json(struct tool *tool, const struct args *given,
                         int (*run)(struct tool *tool, const struct args *args))
{
    struct args args = *given;
    struct bytebuf texts[ARGS_MAX + ARGS_OPTIONS_MAX + ARGS_REPEATS_MAX] = {{0}};
    size_t count = 0;
    int done = STATUS_DONE;

    for (size_t i = 2; !done && i < args.count; i++)
        done = convert_word(tool, &args.operand[i], &texts[count++]);
    for (size_t i = 0; !done && i < args.given_count; i++)
        if (strcmp(args.given[i].option->name, "sort") == 0 ||
            strcmp(args.given[i].option->name, "array-filters") == 0)
            done = convert_word(tool, &args.given[i].value, &texts[count++]);
    if (!done) done = run(tool, &args);
    while (count) bytebuf_done(&texts[--count]);
    return done;
}

static int read_options(const struct tool *tool, const struct args *args, sdb_doc_options *out)
{
    *out = (sdb_doc_options){.size = sizeof *out, .sort = args_value(args, "sort"),
                             .hint = args_value(args, "hint"),
                             .array_filters = args_value(args, "array-filters")};
    if (args_given(args, "many")) out->flags |= SDB_DOC_MANY;
    if (args_given(args, "upsert")) out->flags |= SDB_DOC_UPSERT;
    if (args_given(args, "canonical")) out->flags |= SDB_DOC_CANONICAL;
    if (args_given(args, "explain")) out->flags |= SDB_DOC_EXPLAIN;
    return args_number(tool, args, OPTION_SKIP, 0, &out->skip) ||
                   args_number(tool, args, OPTION_LIMIT, 1, &out->limit) ||
                   args_number(tool, args, OPTION_IF_VERSION, 1, &out->version)
               ? STATUS_MISUSED : STATUS_DONE;
}

/* ---- reading ------------------------------------------------------------------------------ */

/* The JSON has its control characters escaped, so it is safe on a terminal. */
static int print_documents(const struct doc_session *s, sdb_status status, sdb_doc_cursor **cursor)
{
    sdb_slice json;

    while (status == SDB_OK && (status = sdb_doc_next(*cursor, &json)) == SDB_OK) {
        if (fwrite(json.data, 1, json.size, stdout) == json.size && putchar('\n') != EOF) continue;
        tool_output_failed();
        status = SDB_END;
    }
    sdb_doc_cursor_close(*cursor);
    return report(s, status == SDB_END ? SDB_OK : status);
}

static int print_count(const struct doc_session *s, const char *filter)
{
    uint64_t count = 0;
    const int done = report(s, sdb_doc_count(s->collection, filter, &count));

    if (!done) printf("{\"count\":%" PRIu64 "}\n", count);
    return done;
}

static int run_doc_find(struct tool *tool, const struct args *args)
{
    const bool counts = args_has(args, OPTION_COUNT);
    sdb_doc_cursor *cursor = NULL;
    sdb_doc_options options;
    struct doc_session s;
    int done = read_options(tool, args, &options);

    if (done) return done;
    options.projection = operand(args, 3);
    if (counts && (options.skip || options.limit || options.hint || options.flags))
        return tool_misuse(tool, "--count takes only a filter");
    done = doc_session_open(&s, tool, args, operand(args, 1), TOOL_READ);
    if (!done && counts)
        done = print_count(&s, operand(args, 2));
    else if (!done)
        done = print_documents(&s, sdb_doc_find(s.collection, operand(args, 2), &options, &cursor),
                               &cursor);
    return doc_session_close(&s, done);
}

static int run_doc_aggregate(struct tool *tool, const struct args *args)
{
    sdb_status status = SDB_OK;
    sdb_doc_cursor *cursor = NULL;
    sdb_doc_options options;
    struct doc_session s;
    int done = read_options(tool, args, &options);

    if (done) return done;
    done = doc_session_open(&s, tool, args, operand(args, 1), TOOL_READ);
    if (!done) status = sdb_doc_aggregate(s.collection, operand(args, 2), &options, &cursor);
    if (status == SDB_DENIED) { /* it ends in $out or $merge */
        done = doc_session_close(&s, done);
        if (done) return done;
        options.flags |= SDB_DOC_WRITE;
        done = doc_session_open(&s, tool, args, operand(args, 1), TOOL_WRITE);
        if (!done) status = sdb_doc_aggregate(s.collection, operand(args, 2), &options, &cursor);
    }
    if (!done) done = print_documents(&s, status, &cursor);
    return doc_session_close(&s, done);
}

/* ---- writing ------------------------------------------------------------------------------ */

/* Nothing is printed until all operands are committed. */
static int run_doc_insert(struct tool *tool, const struct args *args)
{
    struct bytebuf lines = {0};
    struct doc_session s;
    int done = doc_session_open(&s, tool, args, operand(args, 1), TOOL_MAKE);

    for (size_t i = 2; !done && i < args->count; i++) {
        sdb_doc_result result = {.size = sizeof result};

        done = report(&s, sdb_doc_insert(s.collection, operand(args, i), SDB_SQL_WHOLE, &result));
        bytebuf_add_format(&lines, "{\"inserted\":%" PRIu64, result.inserted);
        if (result.inserted == 1) bytebuf_add_format(&lines, ",\"_id\":%s", result.id);
        bytebuf_add_text(&lines, "}\n");
    }
    if (!done && lines.failed) done = tool_fail(tool, "out of memory");
    done = doc_session_commit(&s, done);
    if (!done) (void)fputs(bytebuf_text(&lines), stdout);
    bytebuf_done(&lines);
    return doc_session_close(&s, done);
}

static int run_doc_update(struct tool *tool, const struct args *args)
{
    sdb_doc_result result = {.size = sizeof result};
    sdb_doc_options options;
    struct doc_session s;
    int done = read_options(tool, args, &options);

    if (done) return done;
    done = doc_session_open(&s, tool, args, operand(args, 1),
                            options.flags & SDB_DOC_UPSERT ? TOOL_MAKE : TOOL_WRITE);
    if (!done)
        done = report(&s, sdb_doc_update(s.collection, operand(args, 2), operand(args, 3), &options,
                                         &result));
    done = doc_session_commit(&s, done);
    if (!done)
        printf("{\"matched\":%" PRIu64 ",\"modified\":%" PRIu64 "%s%s}\n", result.matched,
               result.modified, result.id ? ",\"upserted\":" : "", result.id ? result.id : "");
    return doc_session_close(&s, done);
}

static int run_doc_delete(struct tool *tool, const struct args *args)
{
    sdb_doc_result result = {.size = sizeof result};
    sdb_doc_options options;
    struct doc_session s;
    int done = read_options(tool, args, &options);

    if (done) return done;
    done = doc_session_open(&s, tool, args, operand(args, 1), TOOL_WRITE);
    if (!done) done = report(&s, sdb_doc_delete(s.collection, operand(args, 2), &options, &result));
    if (!done) printf("{\"deleted\":%" PRIu64 "}\n", result.modified);
    return doc_session_close(&s, done);
}

static int run_doc_index(struct tool *tool, const struct args *args)
{
    const char *dropped = args_value(args, "drop");
    sdb_doc_cursor *cursor = NULL;
    struct doc_session s;
    int done;

    if (dropped && args->count > 2) return tool_misuse(tool, "--drop takes no DEFINITION");
    done = doc_session_open(&s, tool, args, operand(args, 1),
                            args->count > 2 ? TOOL_MAKE : dropped ? TOOL_WRITE : TOOL_READ);
    if (!done && dropped) done = report(&s, sdb_doc_drop_index(s.collection, dropped));
    for (size_t i = 2; !done && i < args->count; i++)
        done = report(&s, sdb_doc_create_index(s.collection, operand(args, i)));
    done = doc_session_commit(&s, done);
    if (!done) done = print_documents(&s, sdb_doc_list_indexes(s.collection, &cursor), &cursor);
    return doc_session_close(&s, done);
}

static int run_doc_validator(struct tool *tool, const struct args *args)
{
    const char *filter = operand(args, 2);
    sdb_doc_cursor *cursor = NULL;
    struct doc_session s;
    int done = doc_session_open(&s, tool, args, operand(args, 1), filter ? TOOL_MAKE : TOOL_READ);

    if (!done && filter) done = report(&s, sdb_doc_set_validator(s.collection, filter));
    done = doc_session_commit(&s, done);
    if (!done) done = print_documents(&s, sdb_doc_get_validator(s.collection, &cursor), &cursor);
    return doc_session_close(&s, done);
}

#define COMMAND_WITH_JSON(name)                                                                    \
    static int cmd_doc_##name(struct tool *tool, const struct args *args)                          \
    {                                                                                              \
        return run_with_json(tool, args, run_doc_##name);                                          \
    }
COMMAND_WITH_JSON(insert)
COMMAND_WITH_JSON(find)
COMMAND_WITH_JSON(update)
COMMAND_WITH_JSON(delete)
COMMAND_WITH_JSON(aggregate)
COMMAND_WITH_JSON(index)
COMMAND_WITH_JSON(validator)

static const struct command document_subcommands[] = {
    {"doc insert", "FILE COLLECTION JSON...",
     "Insert documents, creating the file and collection if needed",
     NULL, ACCEPT_OPENING, 3, ARGS_MAX, cmd_doc_insert},
    {"doc find", "FILE COLLECTION [FILTER [PROJECTION]]",
     "Print the documents that match a filter, one per line",
     doc_query_details, ACCEPT(SKIP) | ACCEPT(LIMIT) | ACCEPT(COUNT) |
     ACCEPT_DOC_QUERY, 2, 4, cmd_doc_find},
    {"doc update", "FILE COLLECTION FILTER UPDATE",
     "Update documents",
     doc_change_details, ACCEPT_DOC_CHANGE, 4, 4, cmd_doc_update},
    {"doc delete", "FILE COLLECTION FILTER",
     "Delete documents",
     doc_change_details, ACCEPT_DOC_CHANGE, 3, 3, cmd_doc_delete},
    {"doc aggregate", "FILE COLLECTION PIPELINE",
     "Print the results of an aggregation pipeline, one per line",
     doc_query_details, ACCEPT_DOC_QUERY, 3, 3, cmd_doc_aggregate},
    {"doc index", "FILE COLLECTION [DEFINITION...]",
     "Create, drop or list the indexes of a collection",
     doc_index_details, ACCEPT_OPENING, 2, ARGS_MAX, cmd_doc_index},
    {"doc validator", "FILE COLLECTION [FILTER]",
     "Show or set the filter that new documents must match",
     doc_validator_details, ACCEPT_OPENING, 2, 3, cmd_doc_validator},
    {0},
};

static const struct tool_option document_tool_options[] = {
    {"collection", "NAME", "document collection to import into or export",
     .commands = "import,export", .rank = 10},
    {"sort", "JSON", "sort order, such as '{\"age\":-1}'",
     .commands = "doc find"},
    {"hint", "INDEX", "use this index, or $natural for a full scan",
     .commands = "doc find,doc aggregate"},
    {"explain", NULL, "print the plan instead of the documents",
     .commands = "doc find,doc aggregate"},
    {"canonical", NULL, "write Extended JSON with the type of every number",
     .commands = "doc find,doc aggregate,export", .rank = 40},
    {"many", NULL, "change all matching documents, not only the first",
     .commands = "doc update,doc delete"},
    {"upsert", NULL, "insert a document if none matches",
     .commands = "doc update"},
    {"array-filters", "JSON", "an array with a filter for each $[name] in UPDATE",
     .commands = "doc update"},
    {"drop", "INDEX", "drop this index",
     .commands = "doc index"},
    {0},
};

const struct tool_feature tool_feature_document = {
    .options = document_tool_options,
    .commands = document_subcommands,
    .group = HELP_DATA,
    .importer = {cmd_doc_import, "collection", NULL},
    .exporter = {cmd_doc_export, "collection", NULL},
};
