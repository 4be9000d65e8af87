/* SPDX-License-Identifier: Apache-2.0 */
/* graph_file.c: opens files of nodes and edges, and converts their cells (graph_file.h). */
#include "tools/commands/models/graph/graph_file.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/formats/tabular/memory_copy.h"
#include "engine/platform/os.h"

sdb_status graph_file_reject(struct graph_file *file, const char *format, ...)
{
    const int used = snprintf(file->problem, sizeof file->problem, "%.100s: line %llu: ",
                              file->path, (unsigned long long)file->row.line);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(file->problem + used, sizeof file->problem - (size_t)used, format, arguments);
    va_end(arguments);
    return SDB_CONSTRAINT;
}

/* ---- numbers ------------------------------------------------------------------------------ */

/* Accepts only the shortest way to write an integer, so that 007 and 7 stay different keys. */
static bool parse_integer(const char *text, size_t size, int64_t *out)
{
    const size_t sign = size && *text == '-';
    uint64_t magnitude = 0;

    if (size == sign || size - sign > 19 || (text[sign] == '0' && size > 1)) return false;
    for (size_t i = sign; i < size; i++) {
        if (text[i] < '0' || text[i] > '9') return false;
        magnitude = 10 * magnitude + (uint64_t)(text[i] - '0');
    }
    *out = (int64_t)(sign ? 0 - magnitude : magnitude);
    return magnitude <= (uint64_t)INT64_MAX + sign;
}

/* Converts a string to a declared type. Returns false, and leaves it, if it is not of that type. */
static bool convert(struct graph_file *file, sdb_graph_type type, sdb_graph_value *value)
{
    sdb_graph_value converted = {.type = type};
    const char *text;
    char *end = NULL;

    if (type == SDB_GRAPH_STRING) return true;
    bytebuf_clear(&file->number);
    bytebuf_add(&file->number, value->string, value->size);
    text = bytebuf_text(&file->number);
    errno = 0;
    if (type == SDB_GRAPH_BOOLEAN) {
        converted.integer = !strcasecmp(text, "true");
        if (!converted.integer && strcasecmp(text, "false") != 0) return false;
    } else {
        if (type == SDB_GRAPH_INTEGER) converted.integer = strtoll(text, &end, 10);
        else converted.real = strtod(text, &end);
        if (!*text || end != text + value->size || (errno && type == SDB_GRAPH_INTEGER))
            return false;
    }
    *value = converted;
    return true;
}

/* ---- edge lists --------------------------------------------------------------------------- */

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* Returns the number of fields, of which it keeps the first EDGE_LIST_FIELDS_MAX. */
static unsigned split_fields(struct graph_file *file, sdb_slice line)
{
    const char *at = line.data, *end = line.size ? at + line.size : at;
    unsigned count = 0;

    for (;; count++) {
        sdb_reader_value field = {.type = SDB_TEXT};

        while (at < end && is_blank(*at)) at++;
        if (at == end || (!count && (*at == '#' || *at == '%'))) return count;
        for (field.as.text = at; at < end && !is_blank(*at);) at++;
        field.size = (uint32_t)(at - field.as.text);
        if (count < EDGE_LIST_FIELDS_MAX) file->fields[count] = field;
    }
}

static sdb_status next_line(struct graph_file *file, sdb_slice *out_line)
{
    sdb_status status;

    file->row.values = file->fields;
    do {
        file->row.count = 0;
        status = sdb_input_line(file->lines, out_line, &file->row.line);
        if (status == SDB_OK) file->row.count = split_fields(file, *out_line);
    } while (status == SDB_OK && !file->row.count);
    return status;
}

/* A line of only separators is neither a node nor an edge. */
static bool is_empty(const struct graph_file *file)
{
    const bool is_csv = file->reader && sdb_reader_format(file->reader) == SDB_IMPORT_CSV;

    for (unsigned i = 0; i < file->row.count; i++) {
        const sdb_reader_value *value = &file->row.values[i];

        if (value->type == SDB_NULL ? !is_csv : value->type != SDB_TEXT || value->size)
            return false;
    }
    return true;
}

sdb_status graph_file_next(struct graph_file *file)
{
    sdb_status status;
    sdb_slice line;

    do status = file->reader ? sdb_reader_next(file->reader, &file->row) : next_line(file, &line);
    while (status == SDB_OK && is_empty(file));
    if (status == SDB_CONSTRAINT)
        (void)snprintf(file->problem, sizeof file->problem, "%s", sdb_errmsg());
    if (status != SDB_OK || file->row.count == file->column_count) return status;
    return graph_file_reject(file, "expected %u fields, got %u", file->column_count,
                             file->row.count);
}

/* ---- opening ------------------------------------------------------------------------------ */

static int parse_spec(struct graph_file *file, const char *spec)
{
    char *equals, *open, *colon, *second;

    file->path = file->spec = strdup(spec);
    if (!file->spec) return tool_fail(file->tool, "out of memory");
    equals = strchr(file->spec, '=');
    if (!equals || access(spec, F_OK) == 0) return STATUS_DONE;
    *equals = '\0';
    file->path = equals + 1;
    file->name = file->spec;
    open = strchr(file->spec, '(');
    if (open && equals[-1] != ')')
        return tool_misuse(file->tool, "expected [NAME][(COLUMN,...)]=FILE, got %s", spec);
    if (open) {
        *open = equals[-1] = '\0';
        file->given_columns = open + 1;
    }
    colon = strchr(file->spec, ':');
    second = colon ? strchr(colon + 1, ':') : NULL;
    if (file->has_edges && second) {
        *colon = *second = '\0';
        file->name = colon + 1;
        file->spaces[ROLE_SOURCE] = strdup(file->spec);
        file->spaces[ROLE_TARGET] = strdup(second + 1);
        if (!file->spaces[ROLE_SOURCE] || !file->spaces[ROLE_TARGET])
            return tool_fail(file->tool, "out of memory");
    }
    if (!*file->name) file->name = NULL;
    return STATUS_DONE;
}

/* The start of a file is read twice, so a pipe is copied first. */
static int copy_pipe(struct graph_file *file)
{
    const char *folder = getenv("TMPDIR");
    FILE *from = strcmp(file->path, "-") != 0 ? fopen(file->path, "rb") : stdin, *to = NULL;
    struct bytebuf name = {0};
    char block[65536];
    size_t size;
    int fd = -1, error = 0;

    bytebuf_add_format(&name, "%s/sdb-graph-XXXXXX", folder && *folder ? folder : "/tmp");
    if (from && !name.failed) fd = mkstemp(name.data);
    if (fd >= 0) file->copy = name.data;
    else bytebuf_done(&name);
    if (fd >= 0) to = fdopen(fd, "wb");
    while (to && !ferror(to) && (size = fread(block, 1, sizeof block, from)) > 0)
        (void)fwrite(block, 1, size, to);
    if (!to || ferror(from) || fflush(to) != 0 || ferror(to)) error = errno ? errno : EIO;
    if (to) (void)fclose(to);
    else if (fd >= 0) (void)close(fd);
    if (from && from != stdin) (void)fclose(from);
    return error ? tool_fail(file->tool, "cannot copy %s to a temporary file: %s", file->path,
                             strerror(error))
                 : STATUS_DONE;
}

static int copy_pipe_to_memory(struct graph_file *file)
{
    char name[32];

    if (!source_open_for_import(&file->in_memory, file->path, true, MEMORY_COPY_FOLDER))
        return tool_fail(file->tool, "%s: %s", file->path, file->in_memory.problem);
    (void)snprintf(name, sizeof name, OS_FD_PATH, file->in_memory.fd);
    file->copy = strdup(name);
    return file->copy ? STATUS_DONE : tool_fail(file->tool, "out of memory");
}

/* An edge list has blanks between its fields, and either comments or integers as its keys. */
static bool is_edge_list(const struct graph_file *file, const char *line)
{
    const sdb_reader_value *fields = file->fields;
    int64_t ignored;

    if (!file->has_edges || file->row.count < 2 || file->row.count > EDGE_LIST_FIELDS_MAX ||
        strpbrk(line, ",;|\""))
        return false;
    if (file->row.line > 1 && !strchr(line, '\t')) return true;
    if (file->row.line == 1 && strchr(line, '\t')) return false; /* TSV */
    return parse_integer(fields[0].as.text, fields[0].size, &ignored) &&
           parse_integer(fields[1].as.text, fields[1].size, &ignored);
}

/* Two keys need no types, and inferring those takes a second pass over the file. */
static bool is_integer_pair(const char *line)
{
    const size_t size = strcspn(line, ",;|\t");
    int64_t ignored;

    return line[size] && parse_integer(line, size, &ignored) &&
           parse_integer(line + size + 1, strlen(line + size + 1), &ignored);
}

/* Leaves file->lines open at the start, or opens file->reader. */
static sdb_status open_input(struct graph_file *file, sdb_import_options *options)
{
    const char *path = file->copy ? file->copy : file->path, *first;
    sdb_slice line = {NULL, 0};
    bool has_only_keys;
    sdb_status status = sdb_input_open(path, options, &file->lines);

    if (status == SDB_OK) status = next_line(file, &line);
    if (status < SDB_OK) return status;
    if (status == SDB_OK) bytebuf_add(&file->number, line.data, line.size);
    first = bytebuf_text(&file->number);
    if (!options->separator && !options->format && is_edge_list(file, first))
        return sdb_input_rewind(file->lines);
    if (graph_header_is_typed(file->given_columns ? file->given_columns : first))
        options->flags |= SDB_IMPORT_TEXT | (file->given_columns ? 0 : SDB_IMPORT_HEADER);
    has_only_keys = file->has_edges && file->row.line == 1 && is_integer_pair(first) &&
                    !options->types && !options->null_text && !options->skip;
    if (has_only_keys) options->flags |= SDB_IMPORT_TEXT;
    if ((has_only_keys || file->given_columns) && !(options->flags & SDB_IMPORT_HEADER))
        options->flags |= SDB_IMPORT_NO_HEADER;
    sdb_input_close(file->lines);
    file->lines = NULL;
    return sdb_reader_open(path, options, &file->reader);
}

static char *column_name(const struct graph_file *file, unsigned i, const char **given)
{
    static const char *const edge_list[] = {"source", "target", "weight"};
    const char *name = *given;
    char numbered[24];

    if (name) {
        const size_t size = strcspn(name, ",");

        *given = name + size + (name[size] == ',');
        return strndup(name, size);
    }
    (void)snprintf(numbered, sizeof numbered, "column%u", i + 1);
    name = file->reader ? sdb_reader_name(file->reader, i) : numbered;
    if (!strcmp(name, numbered)) {
        if (!file->has_edges && i == 0) name = "id";
        if (!file->reader && i < 3) name = edge_list[i];
    }
    return strdup(name);
}

static int read_columns(struct graph_file *file)
{
    const char *given = file->given_columns;
    unsigned count = file->reader ? sdb_reader_columns(file->reader) : file->row.count, named = 1;

    for (const char *at = given; at && *at; at++) named += *at == ',';
    if (given && count && named != count)
        return tool_fail(file->tool, "%s has %u columns, but %u are named", file->path, count,
                         named);
    file->columns = calloc(count + 1, sizeof *file->columns);
    if (!file->columns) return tool_fail(file->tool, "out of memory");
    for (; file->column_count < count; file->column_count++) {
        char *name = column_name(file, file->column_count, &given);

        if (!name) return tool_fail(file->tool, "out of memory");
        file->columns[file->column_count].name = name;
    }
    return graph_header_read(file);
}

int graph_file_open(struct graph_file *file, const char *spec, sdb_import_options options)
{
    struct stat about;
    sdb_status status;
    int done = parse_spec(file, spec);

    if (!done && (!strcmp(file->path, "-") ||
                  (stat(file->path, &about) == 0 && !S_ISREG(about.st_mode) &&
                   !S_ISDIR(about.st_mode))))
        done = memory_copy_is_wanted(options.temp_folder) ? copy_pipe_to_memory(file)
                                                          : copy_pipe(file);
    if (done) return done;
    options.name = file->path;
    status = open_input(file, &options);
    return status == SDB_OK ? read_columns(file) : tool_fail_status(file->tool, status);
}

void graph_file_close(struct graph_file *file)
{
    sdb_reader_close(file->reader);
    sdb_input_close(file->lines);
    if (file->in_memory.block) source_close(&file->in_memory);
    else if (file->copy) (void)unlink(file->copy);
    for (unsigned i = 0; i < file->column_count; i++) free(file->columns[i].name);
    for (unsigned role = 0; role < ROLE_NAME; role++) free(file->spaces[role]);
    free(file->columns);
    free(file->items);
    free(file->copy);
    free(file->spec);
    bytebuf_done(&file->number);
}

/* ---- cells -------------------------------------------------------------------------------- */

static sdb_graph_value cell_value(const struct graph_file *file, unsigned column)
{
    const sdb_reader_value *cell = &file->row.values[column];

    if (cell->type == SDB_NULL) return (sdb_graph_value){.type = SDB_GRAPH_NULL};
    if (cell->type == SDB_REAL)
        return (sdb_graph_value){.type = SDB_GRAPH_FLOAT, .real = cell->as.real};
    if (cell->type != SDB_INTEGER)
        return (sdb_graph_value){SDB_GRAPH_STRING, cell->size, .string = cell->as.text};
    return (sdb_graph_value){sdb_reader_column_type(file->reader, column) == SDB_READER_BOOLEAN
                                 ? SDB_GRAPH_BOOLEAN : SDB_GRAPH_INTEGER,
                             .integer = cell->as.integer};
}

sdb_status graph_file_key(struct graph_file *file, enum column_role role, sdb_graph_value *out)
{
    static const char *const names[] = {"id", "source", "target"};
    int64_t integer;

    *out = cell_value(file, (unsigned)file->column_of[role]);
    if (out->type == SDB_GRAPH_STRING) {
        const char *from = out->string, *to = out->size ? from + out->size : from;

        while (from < to && is_blank(*from)) from++;
        while (from < to && is_blank(to[-1])) to--;
        if (parse_integer(from, (size_t)(to - from), &integer))
            *out = (sdb_graph_value){.type = SDB_GRAPH_INTEGER, .integer = integer};
    }
    /* Data frames write the integers of a column with missing values as 1.0. */
    if (out->type == SDB_GRAPH_FLOAT && fabs(out->real) < 0x1p53 && out->real == floor(out->real))
        *out = (sdb_graph_value){.type = SDB_GRAPH_INTEGER, .integer = (int64_t)out->real};
    if (out->type == SDB_GRAPH_INTEGER || (out->type == SDB_GRAPH_STRING && out->size))
        return SDB_OK;
    return graph_file_reject(file, "the %s %s", names[role],
                             out->type == SDB_GRAPH_FLOAT || out->type == SDB_GRAPH_BOOLEAN
                                 ? "column must hold integers or text" : "is empty");
}

static sdb_status convert_declared(struct graph_file *file, const struct graph_column *column,
                                   sdb_graph_value *value)
{
    const char *expected = column->type == SDB_GRAPH_BOOLEAN   ? "true or false"
                           : column->type == SDB_GRAPH_INTEGER ? "a 64-bit integer" : "a number";

    if (convert(file, column->type, value)) return SDB_OK;
    return graph_file_reject(file, "column %.60s must be %s, got \"%.*s\"", column->name,
                             expected, value->size < 40 ? (int)value->size : 40,
                             value->string);
}

/* The items of a list are separated by semicolons. */
static sdb_status split_list(struct graph_file *file, const struct graph_column *column,
                             sdb_graph_value *value)
{
    const char *at = value->string, *end = at + value->size;
    sdb_graph_value *items = file->items + file->item_count;
    sdb_status status = SDB_OK;

    *value = (sdb_graph_value){.type = SDB_GRAPH_LIST, .items = items};
    for (bool has_more = true; has_more && status == SDB_OK; file->item_count++) {
        const char *stop = memchr(at, ';', (size_t)(end - at));

        has_more = stop != NULL;
        items[value->size] = (sdb_graph_value){SDB_GRAPH_STRING,
                                               (uint32_t)((stop ? stop : end) - at), .string = at};
        status = convert_declared(file, column, &items[value->size++]);
        if (stop) at = stop + 1;
    }
    return status;
}

/* Makes room for all list items of the row, so that the array does not move while it is filled. */
static sdb_status reserve_items(struct graph_file *file)
{
    size_t need = 0;

    for (unsigned i = 0; i < file->column_count; i++) {
        const sdb_reader_value *cell = &file->row.values[i];

        if (!file->columns[i].is_list || cell->type != SDB_TEXT) continue;
        need++;
        for (uint32_t j = 0; j < cell->size; j++) need += cell->as.text[j] == ';';
    }
    file->item_count = 0;
    if (need <= file->item_capacity) return SDB_OK;
    free(file->items);
    file->items = calloc(2 * need, sizeof *file->items);
    file->item_capacity = file->items ? 2 * need : 0;
    return file->items ? SDB_OK : SDB_NOMEM;
}

sdb_status graph_file_properties(struct graph_file *file, sdb_graph_property *out,
                                 size_t *out_count)
{
    sdb_status status = reserve_items(file);

    *out_count = 0;
    for (unsigned i = 0; i < file->column_count && status == SDB_OK; i++) {
        const struct graph_column *column = &file->columns[i];
        sdb_graph_value value;

        if (column->role != ROLE_PROPERTY) continue;
        value = cell_value(file, i);
        if (value.type == SDB_GRAPH_STRING && column->type) {
            if (!value.size) continue;
            status = column->is_list ? split_list(file, column, &value)
                                     : convert_declared(file, column, &value);
        } else if (file->lines && !convert(file, SDB_GRAPH_INTEGER, &value)) {
            (void)convert(file, SDB_GRAPH_FLOAT, &value);
        }
        if (value.type) out[(*out_count)++] = (sdb_graph_property){column->name, value};
    }
    return status;
}
