/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_import.c: `sdb import --nodes --edges`.
 *
 * All node files are loaded, then all edge files, in one transaction. A node keeps its key as a
 * property with a unique index, so that a later import can add edges to it. A small integer key
 * also becomes the node's id, if that is free.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/commands/models/graph/graph_file.h"
#include "tools/commands/models/graph/graph_transfer.h"
#include "tools/commands/models/graph/node_keys.h"
#include "tools/common/import_options.h"

enum { LABELS_MAX = 256, SKIPS_SHOWN = 10, TXN_MEMORY_BYTES = 512 * 1024 * 1024 };

static const enum option_id unused_options[] = {
    OPTION_FORMAT, OPTION_KEY, OPTION_VALUE, OPTION_TABLE, OPTION_BATCH, OPTION_BULK,
    OPTION_PROGRESS_FD, OPTION_COMPRESSION, OPTION_ENGINE, OPTION_TTL};

struct import {
    struct tool *tool;
    const struct args *args;
    struct import_feedback feedback;
    sdb_import_options options;
    sdb_sql *sql;
    struct node_keys keys;
    sdb_graph_loader *loader;
    uint64_t nodes, edges, skipped;

    /* Of the present file. */
    struct graph_file file;
    struct id_space *spaces[ROLE_NAME]; /* NULL: look in all */
    sdb_graph_property *properties;
    struct bytebuf names; /* the labels or type in the row */
};

static int report(const struct import *im, sdb_status status)
{
    if (status == SDB_OK) return STATUS_DONE;
    return status == SDB_NOMEM ? tool_fail(im->tool, "out of memory")
                               : tool_fail_status(im->tool, status);
}

static sdb_status reject_key(struct import *im, const char *what, const sdb_graph_value *key,
                             const char *problem)
{
    if (key->type == SDB_GRAPH_INTEGER)
        return graph_file_reject(&im->file, "%s %" PRId64 " %s", what, key->integer, problem);
    return graph_file_reject(&im->file, "%s \"%.*s\" %s", what,
                             key->size < 60 ? (int)key->size : 60, key->string, problem);
}

/* The text of the row's labels or type; NULL if it has none. */
static sdb_status read_names(struct import *im, char **out)
{
    const int column = im->file.column_of[ROLE_NAME];
    const sdb_reader_value *cell = column < 0 ? NULL : &im->file.row.values[column];

    *out = NULL;
    if (!cell || cell->type == SDB_NULL || (cell->type == SDB_TEXT && !cell->size)) return SDB_OK;
    bytebuf_clear(&im->names);
    if (cell->type == SDB_INTEGER) bytebuf_add_format(&im->names, "%" PRId64, cell->as.integer);
    else if (cell->type == SDB_TEXT && !memchr(cell->as.text, 0, cell->size))
        bytebuf_add(&im->names, cell->as.text, cell->size);
    else return graph_file_reject(&im->file, "a label or type must be text without NUL");
    *out = im->names.data;
    return im->names.failed ? SDB_NOMEM : SDB_OK;
}

/* ---- nodes -------------------------------------------------------------------------------- */

static sdb_status add_node(struct import *im, struct id_space *space, const sdb_graph_value *key,
                           sdb_graph_element *node)
{
    const bool is_small = key->type == SDB_GRAPH_INTEGER && (uint64_t)key->integer <= UINT32_MAX;
    sdb_status status = SDB_EXISTS;

    node->id = (uint64_t)key->integer;
    if (is_small) status = sdb_graph_load_node(im->loader, node);
    if (status == SDB_EXISTS) {
        node->id = SDB_GRAPH_NEW_ID;
        status = sdb_graph_load_node(im->loader, node);
    }
    if (status == SDB_CONSTRAINT) return graph_file_reject(&im->file, "%s", sdb_errmsg());
    im->nodes += status == SDB_OK;
    return status == SDB_OK ? node_keys_add(space, key, node->id) : status;
}

static const char *key_name(const struct graph_file *file)
{
    const char *name = file->columns[file->column_of[ROLE_KEY]].name;

    return *name ? name : "id";
}

static sdb_status load_node(struct import *im)
{
    struct graph_file *file = &im->file;
    const sdb_reader_value *cell = &file->row.values[file->column_of[ROLE_KEY]];
    const char *labels[LABELS_MAX] = {file->name};
    sdb_graph_element node = {.labels = labels, .label_count = file->name != NULL,
                              .properties = im->properties};
    sdb_graph_value key, *stored = &im->properties[0].value;
    char *names = NULL, *rest = NULL;
    sdb_status status = graph_file_key(file, ROLE_KEY, &key);

    if (status == SDB_OK)
        status = graph_file_properties(file, im->properties + 1, &node.property_count);
    if (status == SDB_OK) status = read_names(im, &names);
    if (status != SDB_OK) return status;
    for (const char *label = names ? strtok_r(names, ";:", &rest) : NULL; label;
         label = strtok_r(NULL, ";:", &rest)) {
        if (node.label_count == LABELS_MAX)
            return graph_file_reject(file, "a node has more than %d labels", LABELS_MAX);
        labels[node.label_count++] = label;
    }
    status = node_keys_find(&im->keys, im->spaces[ROLE_KEY], &key, &node.id);
    if (status != SDB_NOTFOUND)
        return status == SDB_OK ? reject_key(im, "node", &key, "exists already") : status;
    im->properties[0] = (sdb_graph_property){key_name(file), key};
    /* In a column that was inferred to be text, all keys stay text. */
    if (cell->type == SDB_TEXT && !file->columns[file->column_of[ROLE_KEY]].type)
        *stored = (sdb_graph_value){SDB_GRAPH_STRING, cell->size, .string = cell->as.text};
    node.property_count++;
    return add_node(im, im->spaces[ROLE_KEY], &key, &node);
}

/* ---- edges -------------------------------------------------------------------------------- */

static sdb_status find_end(struct import *im, enum column_role role, const sdb_graph_value *key,
                           uint64_t *out_id)
{
    sdb_status found = SDB_NOTFOUND;

    if (im->spaces[role]) return node_keys_find(&im->keys, im->spaces[role], key, out_id);
    for (struct id_space *space = im->keys.spaces; space; space = space->next) {
        uint64_t id;
        const sdb_status status = node_keys_find(&im->keys, space, key, &id);

        if (status < SDB_OK) return status;
        if (status == SDB_NOTFOUND) continue;
        if (found == SDB_OK && id != *out_id)
            return reject_key(im, "key", key, "belongs to nodes of several labels; name them, as "
                              "in --edges Person:LIVES_IN:City=FILE");
        found = SDB_OK;
        *out_id = id;
    }
    return found;
}

static sdb_status need_index(const struct import *im, const char *label, const char *key)
{
    const sdb_status status = sdb_graph_create_index(
        im->keys.txn, im->keys.graph, &(sdb_graph_index){SDB_GRAPH_NODE, label, key, 1});

    return status == SDB_EXISTS ? SDB_OK : status;
}

/* Without node files, the ends of edges are created as they appear. */
static sdb_status resolve_end(struct import *im, enum column_role role, uint64_t *out_id)
{
    struct id_space *space = im->spaces[role];
    sdb_graph_property key = {"id", {0}};
    sdb_graph_element node = {.properties = &key, .property_count = 1};
    sdb_status status = graph_file_key(&im->file, role, &key.value);

    if (status == SDB_OK) status = find_end(im, role, &key.value, out_id);
    if (status != SDB_NOTFOUND) return status;
    if (args_given(im->args, "nodes") || !space)
        return reject_key(im, role == ROLE_SOURCE ? "source" : "target", &key.value,
                          "is not the key of a node");
    if (space->indexed_key) key.key = space->indexed_key;
    node.labels = (const char *const *)&space->name;
    node.label_count = *space->name != '\0';
    status = add_node(im, space, &key.value, &node);
    *out_id = node.id;
    return status;
}

static sdb_status load_edge(struct import *im)
{
    sdb_graph_element edge = {.properties = im->properties};
    char *type = NULL;
    sdb_status status = graph_file_properties(&im->file, im->properties, &edge.property_count);

    if (status == SDB_OK) status = read_names(im, &type);
    if (status == SDB_OK) status = resolve_end(im, ROLE_SOURCE, &edge.source);
    if (status == SDB_OK) status = resolve_end(im, ROLE_TARGET, &edge.target);
    if (status != SDB_OK) return status;
    edge.type = type ? type : im->file.name ? im->file.name : "EDGE";
    status = sdb_graph_load_edge(im->loader, &edge);
    im->edges += status == SDB_OK;
    return status == SDB_CONSTRAINT ? SDB_INVALID : status; /* it is not this row's fault */
}

/* ---- files -------------------------------------------------------------------------------- */

static int prepare_nodes(struct import *im)
{
    const struct graph_file *file = &im->file;
    const char *space = file->spaces[ROLE_KEY] ? file->spaces[ROLE_KEY] : file->name;

    im->spaces[ROLE_KEY] = node_keys_need_space(&im->keys, space ? space : "");
    if (!im->spaces[ROLE_KEY]) return report(im, SDB_NOMEM);
    /* Keys of a space that is not a label may repeat in other spaces. */
    if (space && !file->name) return STATUS_DONE;
    return report(im, need_index(im, file->name, key_name(file)));
}

/* An end without a named space creates nodes only if no labelled nodes could be meant. */
static int prepare_end(struct import *im, enum column_role role)
{
    const char *name = im->file.spaces[role];
    const struct id_space *first = im->keys.spaces;
    struct id_space *space;

    if (!name && first && (first->next || *first->name)) return STATUS_DONE;
    space = im->spaces[role] = node_keys_space(&im->keys, name ? name : "");
    if (space) return STATUS_DONE;
    if (args_given(im->args, "nodes"))
        return name ? tool_fail(im->tool, "%s refers to %s nodes, but there are none; use --nodes "
                                "%s=FILE", im->file.path, name, name)
                    : STATUS_DONE;
    im->spaces[role] = node_keys_need_space(&im->keys, name ? name : "");
    return report(im, im->spaces[role] ? need_index(im, name && *name ? name : NULL, "id")
                                       : SDB_NOMEM);
}

static int load_rows(struct import *im)
{
    struct graph_file *file = &im->file;

    for (;;) {
        sdb_status status = graph_file_next(file);

        if (status == SDB_END) return STATUS_DONE;
        if (status == SDB_OK) status = file->has_edges ? load_edge(im) : load_node(im);
        if (status == SDB_OK) continue;
        (void)progress_end(&im->feedback.progress);
        if (status != SDB_CONSTRAINT) return report(im, status);
        if (!args_has(im->args, OPTION_KEEP_GOING))
            return tool_fail(im->tool, "%s; nothing was imported", file->problem);
        if (++im->skipped <= SKIPS_SHOWN) tool_note("sdb: skipped %s", file->problem);
    }
}

static int load_file(struct import *im, const char *spec, bool has_edges)
{
    struct graph_file *file = &im->file;
    int done;

    *file = (struct graph_file){.tool = im->tool, .has_edges = has_edges};
    memset(im->spaces, 0, sizeof im->spaces);
    done = graph_file_open(file, spec, im->options);
    if (!done && file->column_count) {
        im->properties = calloc(file->column_count + 1, sizeof *im->properties);
        if (!im->properties) done = report(im, SDB_NOMEM);
        if (!done) done = has_edges ? prepare_end(im, ROLE_SOURCE) : prepare_nodes(im);
        if (!done && has_edges) done = prepare_end(im, ROLE_TARGET);
        if (!done) done = load_rows(im);
        if (file->reader) im->skipped += sdb_reader_skipped(file->reader);
        free(im->properties);
    }
    graph_file_close(file);
    return done;
}

/* Each label with a unique index is an id space. Of several indexes, the one on "id" is used. */
static sdb_status find_old_spaces(struct import *im)
{
    struct bytebuf query = {0};
    sdb_stmt *stmt = NULL;
    sdb_status status;

    bytebuf_add_text(&query, "SELECT coalesce(properties ->> 'label', ''), properties ->> 'key' "
                             "FROM ");
    bytebuf_add_quoted_text(&query, graph_name(im->args), '"');
    bytebuf_add_text(&query, " WHERE kind = 'index' AND properties ->> 'on' = 'node' AND "
                             "properties ->> 'unique' ORDER BY properties ->> 'key' <> 'id'");
    status = query.failed ? SDB_NOMEM
                          : sdb_stmt_prepare_sqlite(im->sql, query.data, query.size, &stmt, NULL);
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        const sdb_slice label = sdb_stmt_text(stmt, 0), key = sdb_stmt_text(stmt, 1);
        struct id_space *space;

        bytebuf_clear(&query);
        bytebuf_add(&query, label.data, label.size);
        space = query.failed ? NULL : node_keys_need_space(&im->keys, bytebuf_text(&query));
        if (space && !space->indexed_key)
            space->indexed_key = strndup(key.size ? key.data : "", key.size);
        if (!space || !space->indexed_key) status = SDB_NOMEM;
    }
    sdb_stmt_free(stmt);
    bytebuf_done(&query);
    return status == SDB_END ? SDB_OK : status;
}

static int load_files(struct import *im)
{
    const sdb_graph_options options = {.size = sizeof options, .cancel = tool_poll_interrupt};
    sdb_status status = sdb_sql_exec(im->sql, "BEGIN", NULL, NULL);
    const char *spec;
    int done;

    if (status == SDB_OK)
        status = sdb_graph_open_sql(im->sql, graph_name(im->args), 0, &im->keys.graph);
    im->keys.txn = sdb_sql_txn(im->sql);
    if (status == SDB_OK) status = find_old_spaces(im);
    if (status == SDB_OK)
        status = sdb_graph_load_begin(im->keys.txn, im->keys.graph, &options, &im->loader);
    done = report(im, status);
    for (size_t i = 0; !done && (spec = args_nth(im->args, "nodes", i)) != NULL; i++)
        done = load_file(im, spec, false);
    for (size_t i = 0; !done && (spec = args_nth(im->args, "edges", i)) != NULL; i++)
        done = load_file(im, spec, true);
    if (done) sdb_graph_load_abort(im->loader);
    else done = report(im, sdb_graph_load_finish(im->loader));
    sdb_graph_close(im->keys.graph);
    node_keys_done(&im->keys);
    return done ? done : report(im, sdb_sql_exec(im->sql, "COMMIT", NULL, NULL));
}

static void print_summary(const struct import *im, double seconds)
{
    if (args_has(im->args, OPTION_JSON)) {
        (void)printf("{\"nodes\":%" PRIu64 ",\"edges\":%" PRIu64 ",\"skipped\":%" PRIu64
                     ",\"seconds\":%.3f}\n", im->nodes, im->edges, im->skipped, seconds);
        return;
    }
    (void)printf("imported %s node%s and %s edge%s in %s", tool_number(im->nodes),
                 im->nodes == 1 ? "" : "s", tool_number(im->edges), im->edges == 1 ? "" : "s",
                 tool_duration(seconds));
    if (im->skipped) (void)printf("; %s skipped", tool_number(im->skipped));
    (void)putchar('\n');
}

int graph_import(struct tool *tool, const struct args *args)
{
    struct import im = {.tool = tool, .args = args};
    const double start = tool_seconds();
    sdb_db *db;
    int done;

    if (args->count != 1 || (!args_given(args, "nodes") && !args_given(args, "edges")))
        return tool_misuse(tool, "a graph is imported with: sdb import FILE --nodes [LABEL=]FILE "
                           "--edges [TYPE=]FILE");
    for (size_t i = 0; i < sizeof unused_options / sizeof *unused_options; i++)
        if (args_has(args, unused_options[i]))
            return tool_misuse(tool, "--%s does not apply to a graph",
                               args_option_name(unused_options[i]));
    /* A spilled transaction is slower, and leaves free space in the file. */
    if (!args_has(args, OPTION_TXN_MEMORY)) tool->options.txn_memory_bytes = TXN_MEMORY_BYTES;
    done = args_opening(tool, args);
    if (!done) done = import_options_from_args(tool, args, &im.feedback, &im.options);
    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_MAKE, &db);
    if (done) return done;
    done = report(&im, sdb_sql_open(db, NULL, &im.sql));
    if (!done) done = load_files(&im);
    (void)progress_end(&im.feedback.progress);
    sdb_sql_close(im.sql);
    bytebuf_done(&im.names);
    done = tool_close(tool, db, done);
    if (!done) print_summary(&im, tool_seconds() - start);
    return done;
}
