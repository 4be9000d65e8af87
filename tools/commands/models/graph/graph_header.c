/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_header.c: the meaning of the column names in a file of nodes or edges.
 *
 *     Neo4j   personId:ID(Person), :LABEL, born:int, tags:string[], :START_ID(Person), :TYPE
 *     LDBC    Person.id|Place.id
 *     plain   id, labels; source, target, type, or their synonyms; else the first columns
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tools/commands/models/graph/graph_file.h"

bool graph_header_is_typed(const char *line)
{
    static const char *const markers[] = {":ID", ":START_ID"};

    for (size_t i = 0; i < sizeof markers / sizeof *markers; i++) {
        const size_t size = strlen(markers[i]);

        for (const char *at = line; (at = strstr(at, markers[i])) != NULL; at += size)
            if (strchr("(,;|\t\"", at[size])) return true;
    }
    return false;
}

static bool is_one_of(const char *word, const char *words)
{
    const size_t size = strlen(word);

    for (const char *at = words; *at; at += strspn(at, " ")) {
        const size_t length = strcspn(at, " ");

        if (length == size && !strncasecmp(at, word, size)) return true;
        at += length;
    }
    return false;
}

static int assign(struct graph_file *file, unsigned column, enum column_role role,
                  const char *space, size_t space_size)
{
    if (role < ROLE_NAME && (role == ROLE_KEY) == file->has_edges)
        return tool_fail(file->tool, "%s: it has the header of %s file; use --%s", file->path,
                         file->has_edges ? "a node" : "an edge",
                         file->has_edges ? "nodes" : "edges");
    if (file->column_of[role] >= 0)
        return tool_fail(file->tool, "%s: columns %d and %u have the same role", file->path,
                         file->column_of[role] + 1, column + 1);
    file->columns[column].role = role;
    file->column_of[role] = (int)column;
    if (!space_size || role == ROLE_NAME || file->spaces[role]) return STATUS_DONE;
    file->spaces[role] = strndup(space, space_size);
    return file->spaces[role] ? STATUS_DONE : tool_fail(file->tool, "out of memory");
}

/* ---- Neo4j -------------------------------------------------------------------------------- */

static int read_declared_type(const struct graph_file *file, unsigned i, char *word)
{
    struct graph_column *column = &file->columns[i];
    const size_t size = strlen(word);

    column->is_list = size > 2 && !strcmp(word + size - 2, "[]");
    if (column->is_list) word[size - 2] = '\0';
    if (is_one_of(word, "int long short byte")) column->type = SDB_GRAPH_INTEGER;
    else if (is_one_of(word, "float double")) column->type = SDB_GRAPH_FLOAT;
    else if (is_one_of(word, "boolean")) column->type = SDB_GRAPH_BOOLEAN;
    else if (!is_one_of(word, "string char date time localtime datetime localdatetime duration "
                              "point"))
        return tool_fail(file->tool, "%s: column %u has the unknown type %.60s", file->path, i + 1,
                         word);
    return STATUS_DONE;
}

static int read_typed_name(struct graph_file *file, unsigned i)
{
    static const char *const roles[] = {"ID", "START_ID", "END_ID", "LABEL TYPE"};
    struct graph_column *column = &file->columns[i];
    char *brace = strchr(column->name, '{'), *word, *space;

    column->type = SDB_GRAPH_STRING;
    if (brace && memchr(column->name, ':', (size_t)(brace - column->name))) *brace = '\0';
    word = strrchr(column->name, ':');
    if (!word) return STATUS_DONE;
    *word++ = '\0';
    space = word + strcspn(word, "(");
    if (*space) *space++ = '\0';
    for (enum column_role role = ROLE_KEY; role <= ROLE_NAME; role++)
        if (is_one_of(word, roles[role])) return assign(file, i, role, space, strcspn(space, ")"));
    if (!is_one_of(word, "IGNORE")) return read_declared_type(file, i, word);
    column->role = ROLE_IGNORED;
    return STATUS_DONE;
}

/* ---- other headers ------------------------------------------------------------------------ */

static int assign_by_name(struct graph_file *file, enum column_role role, const char *names)
{
    for (unsigned i = 0; i < file->column_count; i++)
        if (is_one_of(file->columns[i].name, names)) return assign(file, i, role, NULL, 0);
    return STATUS_DONE;
}

/* Gives a role that no name has claimed to the first free column. */
static int assign_by_position(struct graph_file *file, enum column_role role)
{
    for (unsigned i = 0; i < file->column_count && file->column_of[role] < 0; i++) {
        const char *name = file->columns[i].name, *dot = strstr(name, ".id");

        if (file->columns[i].role != ROLE_PROPERTY) continue;
        return assign(file, i, role, name, dot && role != ROLE_KEY ? (size_t)(dot - name) : 0);
    }
    return STATUS_DONE;
}

static int read_plain_names(struct graph_file *file)
{
    int done;

    if (!file->has_edges) {
        done = assign_by_name(file, ROLE_KEY, "id");
        if (!done) done = assign_by_name(file, ROLE_NAME, "labels");
        return done ? done : assign_by_position(file, ROLE_KEY);
    }
    done = assign_by_name(file, ROLE_SOURCE, "source src from start source_id from_id start_id");
    if (!done)
        done = assign_by_name(file, ROLE_TARGET, "target dst to end target_id to_id end_id");
    if (!done && !file->name) done = assign_by_name(file, ROLE_NAME, "type");
    if (!done) done = assign_by_position(file, ROLE_SOURCE);
    return done ? done : assign_by_position(file, ROLE_TARGET);
}

int graph_header_read(struct graph_file *file)
{
    bool is_typed = false;
    int done = STATUS_DONE;

    for (unsigned role = 0; role < ROLE_PROPERTY; role++) file->column_of[role] = -1;
    for (unsigned i = 0; i < file->column_count; i++) {
        file->columns[i].role = ROLE_PROPERTY;
        is_typed |= graph_header_is_typed(file->columns[i].name);
    }
    for (unsigned i = 0; is_typed && i < file->column_count && !done; i++)
        done = read_typed_name(file, i);
    if (!is_typed) done = read_plain_names(file);
    if (done || !file->column_count) return done;
    if (file->has_edges && (file->column_of[ROLE_SOURCE] < 0 || file->column_of[ROLE_TARGET] < 0))
        return tool_fail(file->tool, "%s: an edge file needs a source and a target column",
                         file->path);
    if (!file->has_edges && file->column_of[ROLE_KEY] < 0)
        return tool_fail(file->tool, "%s: a node file needs an id column", file->path);
    return STATUS_DONE;
}
