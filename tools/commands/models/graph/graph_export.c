/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_export.c: writes a graph as GraphML or as Graphviz DOT.
 *
 * GraphML declares a type for each property key, so a first query finds them. A list, and a key
 * with values of several types, is written as a string. In DOT the properties are part of the
 * label: as attributes, keys such as "image" or "URL" would be commands to Graphviz.
 */
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sdb/graph.h>
#include <sdb/sql.h>
#include <sdb/table.h>

#include "engine/text/utf8.h"
#include "engine/value/real_text.h"
#include "tools/common/target.h"
#include "tools/commands/models/graph/graph_transfer.h"
#include "tools/common/tool_feature.h"

enum { FLUSH_BYTES = 65536 };

/* The columns of the queries below: an element, repeated for each of its properties. */
enum { ID, NAME, SOURCE, TARGET, KEY, TYPE, VALUE };

/* An object is NaN, or a temporal value, which is written as its text. */
#define IS_TEMPORAL "p.type = 'object' AND p.value NOT LIKE '{\"$number%'"
#define PROPERTY_TYPE "iif(" IS_TEMPORAL ", 'text', p.type)"
#define PROPERTY_COLUMNS                                                                           \
    "p.key, " PROPERTY_TYPE ", iif(" IS_TEMPORAL ", (SELECT atom FROM json_each(p.value)), p.value)"

static const char *const element_queries[] = {
    [SDB_GRAPH_NODE] = "SELECT n.id, (SELECT group_concat(':' || value, '') FROM "
                       "json_each(n.labels)), NULL, NULL, " PROPERTY_COLUMNS
                       " FROM graph_nodes(?1) n LEFT JOIN json_each(n.properties) p",
    [SDB_GRAPH_EDGE] = "SELECT e.id, e.type, e.source, e.target, " PROPERTY_COLUMNS
                       " FROM graph_edges(?1) e LEFT JOIN json_each(e.properties) p"};

#define KEY_QUERY(function)                                                                        \
    "SELECT p.key, CASE WHEN min(p.type = 'integer') THEN 'long' "                                 \
    "WHEN min(" PROPERTY_TYPE " IN ('integer', 'real', 'object')) THEN 'double' "                  \
    "WHEN min(p.type IN ('true', 'false')) THEN 'boolean' ELSE 'string' END "                      \
    "FROM " function "(?1) x, json_each(x.properties) p GROUP BY 1 ORDER BY 1"

static const char *const key_queries[] = {KEY_QUERY("graph_nodes"), KEY_QUERY("graph_edges")};
static const char *const kind_names[] = {"node", "edge"};

struct export {
    struct tool *tool;
    const char *graph;
    bool is_dot;
    bool may_replace; /* characters that the format cannot hold; DOT is only a picture */
    sdb_sql *sql;
    struct target target;
    struct bytebuf out;
    sdb_graph_kind kind;
    sdb_table *keys[2]; /* the number of each declared key, plus 1 */
    int64_t open_id;    /* of the element that is being written, or -1 */
    uint64_t counts[2], replaced;
};

static bool is_graph_format(const char *format)
{
    return !strcasecmp(format, "graphml") || !strcasecmp(format, "dot") ||
           !strcasecmp(format, "gv");
}

static bool has_graph_target(const struct args *args)
{
    return is_graph_format(transfer_format(args, args->operand[args->count - 1].text));
}

/* ---- text --------------------------------------------------------------------------------- */

/* The size of the character at `at`, or 0 if it is not UTF-8, or not allowed in XML. */
static size_t character_size(const uint8_t *at, size_t left)
{
    uint32_t code = 0;
    const size_t size = utf8_decode(at, left, &code);

    if (code < ' ') return code == '\t' || code == '\n' || code == '\r';
    return code == 0xfffe || code == 0xffff ? 0 : size;
}

static void add_escaped(struct export *x, sdb_slice text)
{
    static const char *const xml[128] = {['&'] = "&amp;", ['<'] = "&lt;",  ['>'] = "&gt;",
                                         ['"'] = "&quot;", ['\t'] = "&#9;", ['\n'] = "&#10;",
                                         ['\r'] = "&#13;"};
    static const char *const dot[128] = {['&'] = "&amp;", ['"'] = "\\\"", ['\\'] = "\\\\",
                                         ['\n'] = "\\n",  ['\r'] = "\\n"};
    const uint8_t *bytes = text.data;

    for (size_t i = 0; i < text.size;) {
        const size_t size = character_size(bytes + i, text.size - i);
        const char *escape = size == 1 ? (x->is_dot ? dot : xml)[bytes[i]] : NULL;

        if (!size) escape = "\xef\xbf\xbd";
        if (escape) bytebuf_add_text(&x->out, escape);
        else bytebuf_add(&x->out, bytes + i, size);
        x->replaced += !size;
        i += size ? size : 1;
    }
}

static bool has_type(sdb_stmt *row, const char *type)
{
    const sdb_slice text = sdb_stmt_text(row, TYPE);

    return text.size == strlen(type) && !memcmp(text.data, type, text.size);
}

/* The only object that the queries return is the JSON form of NaN. */
static void add_value(struct export *x, sdb_stmt *row)
{
    const double real = has_type(row, "object") ? NAN : sdb_stmt_real(row, VALUE);
    char text[REAL_TEXT_MAX];

    if (has_type(row, "true") || has_type(row, "false")) {
        add_escaped(x, sdb_stmt_text(row, TYPE));
    } else if (!has_type(row, "real") && !isnan(real)) {
        add_escaped(x, sdb_stmt_text(row, VALUE));
    } else if (!isfinite(real)) {
        bytebuf_add_text(&x->out, isnan(real) ? "NaN" : real < 0 ? "-INF" : "INF");
    } else {
        (void)real_write_shortest(text, real, NOTATION_PRINTF);
        bytebuf_add_text(&x->out, text);
    }
}

/* ---- rows --------------------------------------------------------------------------------- */

static sdb_status declare_key(struct export *x, sdb_stmt *row)
{
    const uintptr_t number = sdb_table_count(x->keys[0]) + sdb_table_count(x->keys[1]);

    bytebuf_add_format(&x->out, "  <key id=\"k%" PRIuPTR "\" for=\"%s\" attr.name=\"", number,
                       kind_names[x->kind]);
    add_escaped(x, sdb_stmt_text(row, 0));
    bytebuf_add_text(&x->out, "\" attr.type=\"");
    add_escaped(x, sdb_stmt_text(row, 1));
    bytebuf_add_text(&x->out, "\"/>\n");
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the table stores only pointers */
    return sdb_table_put(x->keys[x->kind], sdb_stmt_text(row, 0), (void *)(number + 1), NULL);
}

static void close_element(struct export *x)
{
    if (x->open_id < 0) return;
    if (x->is_dot) bytebuf_add_text(&x->out, "\"];\n");
    else bytebuf_add_format(&x->out, "</%s>\n", kind_names[x->kind]);
    x->open_id = -1;
}

static void open_element(struct export *x, sdb_stmt *row)
{
    const int64_t id = sdb_stmt_int(row, ID), source = sdb_stmt_int(row, SOURCE);
    const int64_t target = sdb_stmt_int(row, TARGET);
    const bool is_node = x->kind == SDB_GRAPH_NODE;
    const bool has_data = !x->is_dot && sdb_stmt_type(row, NAME) != SDB_NULL;

    if (x->is_dot && is_node)
        bytebuf_add_format(&x->out, "  n%" PRId64 " [label=\"%" PRId64, id, id);
    else if (x->is_dot)
        bytebuf_add_format(&x->out, "  n%" PRId64 " -> n%" PRId64 " [label=\"", source, target);
    else if (is_node)
        bytebuf_add_format(&x->out, "    <node id=\"n%" PRId64 "\">", id);
    else
        bytebuf_add_format(&x->out, "    <edge id=\"e%" PRId64 "\" source=\"n%" PRId64
                           "\" target=\"n%" PRId64 "\">", id, source, target);
    if (has_data) bytebuf_add_format(&x->out, "<data key=\"%s\">", is_node ? "labels" : "type");
    add_escaped(x, sdb_stmt_text(row, NAME));
    if (has_data) bytebuf_add_text(&x->out, "</data>");
    x->open_id = id;
    x->counts[x->kind]++;
}

static sdb_status write_row(struct export *x, sdb_stmt *row)
{
    if (sdb_stmt_int(row, ID) != x->open_id) {
        close_element(x);
        open_element(x, row);
    }
    if (sdb_stmt_type(row, KEY) == SDB_NULL) return SDB_OK;
    if (x->is_dot) {
        bytebuf_add_text(&x->out, "\\n");
        add_escaped(x, sdb_stmt_text(row, KEY));
        bytebuf_add_text(&x->out, ": ");
    } else {
        bytebuf_add_format(&x->out, "<data key=\"k%" PRIuPTR "\">",
                           (uintptr_t)sdb_table_get(x->keys[x->kind], sdb_stmt_text(row, KEY)) - 1);
    }
    add_value(x, row);
    if (!x->is_dot) bytebuf_add_text(&x->out, "</data>");
    return SDB_OK;
}

static int refuse_character(const struct export *x)
{
    char place[64] = "the name of a property";

    if (x->open_id >= 0)
        (void)snprintf(place, sizeof place, "%s %" PRId64, kind_names[x->kind], x->open_id);
    return tool_fail(x->tool, "GraphML cannot hold a control character or invalid byte in %s; use "
                     ".dump, or replace such characters with --keep-going", place);
}

static int run_query(struct export *x, const char *query,
                     sdb_status (*fn)(struct export *x, sdb_stmt *row))
{
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb_stmt_prepare_sqlite(x->sql, query, SDB_SQL_WHOLE, &stmt, NULL);
    int done = STATUS_DONE;

    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, x->graph, strlen(x->graph));
    while (!done && status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        status = fn(x, stmt);
        if (x->replaced && !x->may_replace) done = refuse_character(x);
        else if (x->out.size >= FLUSH_BYTES) done = target_flush(&x->target, &x->out);
    }
    if (!done && status != SDB_END) done = tool_fail_status(x->tool, status);
    sdb_stmt_free(stmt);
    close_element(x);
    return done;
}

static int write_graph(struct export *x)
{
    int done = STATUS_DONE;

    bytebuf_add_text(&x->out, x->is_dot ? "digraph {\n" :
                     "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                     "<graphml xmlns=\"http://graphml.graphdrawing.org/xmlns\">\n"
                     "  <key id=\"labels\" for=\"node\" attr.name=\":labels\" "
                     "attr.type=\"string\"/>\n"
                     "  <key id=\"type\" for=\"edge\" attr.name=\":type\" "
                     "attr.type=\"string\"/>\n");
    for (x->kind = SDB_GRAPH_NODE; x->kind <= SDB_GRAPH_EDGE && !done && !x->is_dot; x->kind++)
        done = run_query(x, key_queries[x->kind], declare_key);
    if (!x->is_dot) bytebuf_add_text(&x->out, "  <graph edgedefault=\"directed\">\n");
    for (x->kind = SDB_GRAPH_NODE; x->kind <= SDB_GRAPH_EDGE && !done; x->kind++)
        done = run_query(x, element_queries[x->kind], write_row);
    bytebuf_add_text(&x->out, x->is_dot ? "}\n" : "  </graph>\n</graphml>\n");
    return done ? done : target_flush(&x->target, &x->out);
}

static int export_from(struct export *x, sdb_db *db, const struct args *args)
{
    sdb_graph *graph = NULL;
    sdb_status status = sdb_sql_open(db, NULL, &x->sql);
    int done;

    if (status == SDB_OK) status = sdb_sql_exec(x->sql, "BEGIN", NULL, NULL);
    if (status == SDB_OK)
        status = sdb_graph_open_sql(x->sql, x->graph, SDB_KEYSPACE_MUST_EXIST, &graph);
    sdb_graph_close(graph);
    for (int i = 0; i < 2 && status == SDB_OK; i++) status = sdb_table_new(NULL, &x->keys[i]);
    if (status == SDB_NOTFOUND) return tool_fail(x->tool, "no such graph: %s", x->graph);
    if (status != SDB_OK) return tool_fail_status(x->tool, status);
    sdb_sql_on_progress(x->sql, tool_poll_interrupt, NULL);
    done = target_open(&x->target, x->tool, args->operand[1].text, args_has(args, OPTION_FORCE));
    return done ? done : target_close(&x->target, write_graph(x));
}

int graph_export(struct tool *tool, const struct args *args)
{
    const char *format = transfer_format(args, args->operand[1].text);
    struct export x = {.tool = tool, .graph = graph_name(args), .open_id = -1,
                       .is_dot = strcasecmp(format, "graphml") != 0};
    sdb_db *db;
    int done;

    if (args->count != 2 || !is_graph_format(format))
        return tool_misuse(tool, "a graph is exported with: sdb export FILE TARGET, where TARGET "
                           "ends in .graphml or .dot, or with --format graphml or dot");
    x.may_replace = x.is_dot || args_has(args, OPTION_KEEP_GOING);
    done = args_opening(tool, args);
    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_READ, &db);
    if (done) return done;
    done = export_from(&x, db, args);
    sdb_sql_close(x.sql);
    sdb_table_free(x.keys[0]);
    sdb_table_free(x.keys[1]);
    bytebuf_done(&x.out);
    if (!done && x.replaced)
        tool_note("sdb: replaced %s control characters or invalid bytes with U+FFFD",
                  tool_number(x.replaced));
    if (!done && strcmp(args->operand[1].text, "-") != 0)
        (void)printf(args_has(args, OPTION_JSON) ? "{\"nodes\":%" PRIu64 ",\"edges\":%" PRIu64 "}\n"
                                                 : "exported %" PRIu64 " nodes and %" PRIu64
                                                   " edges\n", x.counts[0], x.counts[1]);
    return tool_close(tool, db, done);
}

static const struct tool_option graph_tool_options[] = {
    {"graph", "NAME", "graph to use",
     .commands = "import,export,cypher", .rank = 20},
    {"nodes", "[LABEL=]FILE", "import nodes from this file; repeatable",
     .commands = "import", .is_repeatable = true, .rank = 20},
    {"edges", "[TYPE=]FILE", "import edges from this file; repeatable",
     .commands = "import", .is_repeatable = true, .rank = 20},
    {0},
};

const struct tool_feature tool_feature_graph = {
    .options = graph_tool_options,
    .importer = {graph_import, "graph,nodes,edges", NULL},
    .exporter = {graph_export, "graph", has_graph_target},
};
