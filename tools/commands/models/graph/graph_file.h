/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_file.h: reads a file of nodes or edges, and finds out what its columns mean.
 *
 * It is delimited text or JSON, as sdb/import.h reads them, or an edge list as SNAP publishes them:
 * fields separated by blanks, with comment lines that start with # or %.
 */
#ifndef SDB_TOOLS_COMMANDS_MODELS_GRAPH_GRAPH_FILE_H
#define SDB_TOOLS_COMMANDS_MODELS_GRAPH_GRAPH_FILE_H

#include <stdbool.h>
#include <sdb/graph.h>
#include <sdb/import.h>

#include "tools/common/bytebuf.h"
#include "tools/common/source.h"
#include "tools/common/tool.h"

enum { EDGE_LIST_FIELDS_MAX = 16 };

/* The columns before ROLE_PROPERTY occur at most once. */
enum column_role { ROLE_KEY, ROLE_SOURCE, ROLE_TARGET, ROLE_NAME, ROLE_PROPERTY, ROLE_IGNORED };

struct graph_column {
    char *name; /* of the property */
    enum column_role role;
    sdb_graph_type type; /* as a Neo4j header declares it; SDB_GRAPH_NULL: as the reader infers */
    bool is_list;
};

struct graph_file {
    const struct tool *tool;
    bool has_edges;
    char *spec;       /* a copy of the option, which the next four point into */
    const char *path;
    const char *name; /* the label or edge type; may be NULL */
    char *given_columns;
    /* The id spaces of the key, the source and the target; NULL: not named. */
    char *spaces[ROLE_NAME];
    int column_of[ROLE_PROPERTY]; /* -1: none. ROLE_NAME holds labels or types. */
    struct graph_column *columns;
    unsigned column_count;

    sdb_reader *reader; /* or else: */
    sdb_input *lines;
    char *copy;         /* the temporary file that holds a pipe */
    struct source in_memory; /* if it is open, `copy` is a name of its descriptor */
    sdb_reader_value fields[EDGE_LIST_FIELDS_MAX];
    sdb_reader_row row;
    sdb_graph_value *items; /* of the lists in the row */
    size_t item_count, item_capacity;
    struct bytebuf number;
    char problem[300]; /* why the row is rejected */
};

/*
 * Opens [NAME][(COLUMNS)]=PATH or PATH. Prints any error, and returns an exit status. Set `tool`
 * and `has_edges`, and zero the rest; close it in any case.
 */
int graph_file_open(struct graph_file *file, const char *spec, sdb_import_options options);
void graph_file_close(struct graph_file *file);

/*
 * These return SDB_CONSTRAINT, with `problem` set, if the row is malformed. After any other
 * failure but SDB_NOMEM, sdb_errmsg() has the message.
 */
sdb_status graph_file_next(struct graph_file *file);
/* The row's properties; `out` has room for all columns. */
sdb_status graph_file_properties(struct graph_file *file, sdb_graph_property *out,
                                 size_t *out_count);
/* A key: an integer if it is written as one, else a string. */
sdb_status graph_file_key(struct graph_file *file, enum column_role role, sdb_graph_value *out);
/* Sets `problem`, and returns SDB_CONSTRAINT. */
sdb_status graph_file_reject(struct graph_file *file, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Interprets the names in file->columns (graph_header.c). Returns an exit status. */
int graph_header_read(struct graph_file *file);
/* Whether a line of column names is in Neo4j's style. */
bool graph_header_is_typed(const char *line);

#endif
