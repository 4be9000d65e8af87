/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader_files.c: the rows of several files, as those of one reader.
 *
 * Each file is opened in turn by a reader of its own, the part, which finds its dialect and header
 * and splits its rows into cells. The outer reader matches columns by name and infers the types, so
 * these come from all files. The columns from the paths are added after the first pass, and are
 * therefore the last.
 */
#include "engine/formats/tabular/file_list.h"
#include "engine/formats/tabular/row_reader.h"

enum { PART_WARNINGS_MAX = 20 };

struct file_walk {
    sdb_reader *part; /* NULL between files */
    unsigned mapped;  /* columns of the part that have an entry in `columns` */
    uint16_t columns[SDB_IMPORT_COLUMNS_MAX];
    struct text_cell path_cells[PATH_COLUMNS_MAX];
    unsigned path_columns[PATH_COLUMNS_MAX];
    unsigned warnings;
    const char *first_path; /* of the first file with columns, whose layout the outer reader has */
};

/* ---- callbacks of a part ------------------------------------------------------------------ */

static void forward_part_notice(void *context, sdb_import_notice kind, const char *text)
{
    const sdb_reader *r = context;
    const sdb_import_options *o = reader_options(r);

    if (!o->notice || r->has_reported) return;
    if (kind == SDB_NOTICE_DETECTED ? !r->pass.file : ++r->walk->warnings <= PART_WARNINGS_MAX)
        o->notice(o->context, kind, text);
    else if (kind == SDB_NOTICE_WARNING && r->walk->warnings == PART_WARNINGS_MAX + 1)
        IMPORT_WARN(o, "further warnings about single files are not shown");
}

static int forward_part_progress(void *context, uint64_t done, uint64_t total)
{
    const sdb_import_options *o = reader_options(context);

    return o->progress && o->progress(o->context, done, total);
}

/* ---- columns ------------------------------------------------------------------------------ */

static sdb_status map_new_columns(sdb_reader *r)
{
    struct file_walk *walk = r->walk;

    for (; walk->mapped < walk->part->column_count; walk->mapped++) {
        const struct reader_column *own = &walk->part->columns[walk->mapped];
        const unsigned known = r->column_count;
        unsigned column = 0;

        TRY(sdb__column_for_name(r, own->name, &column));
        walk->columns[walk->mapped] = (uint16_t)column;
        if (column != known) continue;
        r->columns[column].is_optional = own->is_optional;
        sdb__profile_reset(&r->columns[column], reader_options(r));
    }
    return SDB_OK;
}

/* A partition key replaces a stored column of its name, and so does its type. */
static sdb_status add_columns_of_paths(sdb_reader *r)
{
    for (unsigned i = 0; i < r->files->column_count; i++) {
        const struct path_column *from = &r->files->columns[i];
        const unsigned known = r->column_count;
        unsigned column = 0;
        struct reader_column *c;

        TRY(sdb__column_for_name(r, from->name, &column));
        if (from->is_filename && column < known)
            return IMPORT_FAIL(reader_options(r), SDB_INVALID, "%s cannot be used: there is a "
                               "column of that name", OPTION(reader_options(r), "filename", NULL));
        c = &r->columns[column];
        if (c->wanted == TYPE_INFERRED) c->wanted = from->type;
    }
    return SDB_OK;
}

/* ---- files -------------------------------------------------------------------------------- */

static bool uses_semicolons(const sdb_reader *r)
{
    return r->layout.dialect.separator == ';';
}

/* Refuses a file whose cells would be misread beside those of the first. */
static sdb_status match_layout(sdb_reader *r, const sdb_reader *part)
{
    const sdb_import_options *o = reader_options(r);
    const char *first = r->walk->first_path;

    if (part->layout.format == SDB_IMPORT_CSV && !part->column_count) return SDB_OK;
    if (!first) {
        r->walk->first_path = o->name;
        r->layout = part->layout;
        r->layout.crs = NULL; /* the part owns it */
    }
    r->layout.quotes_all = part->layout.quotes_all;
    if (part->layout.format != r->layout.format)
        return IMPORT_FAIL(o, SDB_INVALID, "the format differs from that of %s", first);
    if (part->layout.has_header != r->layout.has_header)
        return IMPORT_FAIL(o, SDB_INVALID, "only one of this file and %s seems to have a header; "
                           "use %s or %s", first, OPTION(o, "header", NULL),
                           OPTION(o, "no-header", NULL));
    if (uses_semicolons(part) != uses_semicolons(r) && !o->decimal)
        return IMPORT_FAIL(o, SDB_INVALID, "the separator differs from that of %s, and so may the "
                           "decimal mark; if it does not, use %s", first,
                           OPTION(o, "decimal", "point|comma"));
    return SDB_OK;
}

static sdb_status open_part(sdb_reader *r)
{
    const char *path = r->files->paths[r->pass.file];
    struct file_walk *walk = r->walk;
    sdb_import_options options;

    r->input.options.name = path;
    options = r->input.options;
    options.types = NULL;
    options.notice = forward_part_notice;
    options.progress = forward_part_progress;
    options.context = r;
    walk->mapped = 0;
    TRY(sdb__reader_begin_part(path, &options, r->target, &walk->part));
    if (walk->part->input.stream.is_pipe)
        return IMPORT_FAIL(&options, SDB_INVALID, "a pipe has no path to take columns from");
    TRY(match_layout(r, walk->part));
    TRY(sdb__file_list_cells(r->files, r->pass.file, &walk->part->names, walk->path_cells));
    for (unsigned i = 0; r->phase == PHASE_FINAL && i < r->files->column_count; i++)
        TRY(sdb__column_for_name(r, r->files->columns[i].name, &walk->path_columns[i]));
    return map_new_columns(r);
}

static void close_part(sdb_reader *r)
{
    sdb_reader_close(r->walk->part);
    r->walk->part = NULL;
    r->input.options.name = r->files->pattern;
}

static sdb_status place_cells(sdb_reader *r)
{
    const struct file_walk *walk = r->walk;

    TRY(map_new_columns(r));
    memset(r->cells, 0, r->column_count * sizeof *r->cells);
    for (unsigned i = 0; i < walk->mapped; i++) r->cells[walk->columns[i]] = walk->part->cells[i];
    for (unsigned i = 0; r->phase == PHASE_FINAL && i < r->files->column_count; i++)
        if (walk->path_cells[i].text) r->cells[walk->path_columns[i]] = walk->path_cells[i];
    r->cell_count = r->column_count;
    return SDB_OK;
}

sdb_status sdb__files_next(sdb_reader *r)
{
    if (!r->walk) r->walk = sdb__mem_zalloc(reader_options(r)->allocator, 1, sizeof *r->walk);
    if (!r->walk) return SDB_NOMEM;
    for (; r->pass.file < r->files->count; r->pass.file++) {
        sdb_reader *part;
        sdb_status status;

        if (!r->walk->part) TRY(open_part(r));
        part = r->walk->part;
        status = sdb__reader_next_cells(part);
        r->line = part->line;
        part->pass.rows += status == SDB_OK;
        if (status != SDB_END) return status == SDB_OK ? place_cells(r) : status;
        if (r->phase != PHASE_FINAL) TRY(sdb__csv_check_last_row(part));
        sdb__report_rows(part);
        close_part(r);
    }
    if (r->phase != PHASE_FINAL) TRY(add_columns_of_paths(r));
    return SDB_END;
}

void sdb__files_end_walk(sdb_reader *r)
{
    if (!r->walk) return;
    close_part(r);
    sdb__mem_free(reader_options(r)->allocator, r->walk);
    r->walk = NULL;
}

const char *sdb__reader_name_at(const sdb_reader *r, uint64_t position)
{
    return r->files ? r->files->paths[position >> POSITION_LINE_BITS] : reader_options(r)->name;
}
