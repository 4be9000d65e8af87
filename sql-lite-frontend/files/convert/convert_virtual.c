/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_virtual.c: virtual tables of a SQLite file.
 *
 * Full-text and R*Tree tables are filled from their shadow tables, which sdb then does not need.
 * The table of any other module keeps its definition, and its shadow tables are copied as they are.
 */
#include <sdb/module.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/files/convert/conversion.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/parse.h"

sdb_status sdb__convert_shadow(struct conversion *c, const struct source_object *o,
                               const char *suffix, uint32_t *out_root)
{
    struct source_object *shadow = sdb__convert_table(c, o->name, suffix);

    if (!shadow || shadow->is_done) return sdb__sqlite_damaged(0, "a shadow table is missing");
    shadow->is_done = true;
    *out_root = shadow->root;
    return SDB_OK;
}

/* ---- R*Tree ------------------------------------------------------------------------------- */

/*
 * NAME_rowid has (rowid, leaf node, auxiliary columns...), and NAME_node has each node as a blob:
 * 2 bytes of depth, 2 of cell count, and cells of an 8-byte rowid and 4-byte coordinates.
 */
struct rtree_copy {
    struct conversion *c;
    sdb_stmt *insert;
    uint32_t nodes;
    unsigned coordinates, auxiliaries;
    bool is_integer;
    int64_t rowid; /* of the row being copied */
};

static struct value coordinate_at(const struct rtree_copy *copy, const uint8_t *at)
{
    const uint32_t bits = get_be32(at);
    float real;

    memcpy(&real, &bits, sizeof real);
    return copy->is_integer ? value_int((int32_t)bits) : value_real((double)real);
}

static sdb_status bind_box(void *context, const struct sqlite_row *row)
{
    const struct rtree_copy *copy = context;
    const struct value node = sqlite_column(row, 1);
    const size_t width = 8 + 4 * (size_t)copy->coordinates;

    if (node.type != VALUE_BLOB || node.size < 4 || 4 + get_be16(node.data + 2) * width > node.size)
        return sdb__sqlite_damaged(0, "invalid R*Tree node");
    for (size_t i = 0; i < get_be16(node.data + 2); i++) {
        const uint8_t *cell = node.data + 4 + i * width;

        if (((uint64_t)get_be32(cell) << 32 | get_be32(cell + 4)) != (uint64_t)copy->rowid)
            continue;
        for (unsigned k = 0; k < copy->coordinates; k++)
            TRY(sdb__convert_bind(copy->c, copy->insert, k + 2,
                                  coordinate_at(copy, cell + 8 + 4 * (size_t)k)));
        return SDB_OK;
    }
    return SDB_NOTFOUND;
}

static sdb_status copy_box(void *context, const struct sqlite_row *row)
{
    struct rtree_copy *copy = context;
    const struct value leaf = sqlite_column(row, 1);
    sdb_status status;

    copy->rowid = row->rowid;
    status = sdb__sqlite_find(copy->c->file, copy->nodes, sdb__value_integer(&leaf), bind_box,
                              copy);
    if (status == SDB_NOTFOUND) return sdb__sqlite_damaged(0, "a row is not in its R*Tree node");
    TRY(status);
    TRY(sdb__convert_bind(copy->c, copy->insert, 1, value_int(row->rowid)));
    for (unsigned i = 0; i < copy->auxiliaries; i++)
        TRY(sdb__convert_bind(copy->c, copy->insert, copy->coordinates + i + 2,
                              sqlite_column(row, i + 2)));
    return sdb__convert_insert(copy->c, copy->insert);
}

static sdb_status copy_rtree(struct conversion *c, const struct source_object *o,
                             const struct method_spec *spec)
{
    struct rtree_copy copy = {.c = c, .is_integer = ascii_casecmp(spec->name, "rtree") != 0};
    struct sql_text text;
    uint32_t rows = 0, parents;
    sdb_status status;

    for (unsigned i = 1; i < spec->arg_count; i++)
        ++*(*spec->args[i] == '+' ? &copy.auxiliaries : &copy.coordinates);
    TRY(sdb__convert_shadow(c, o, "_node", &copy.nodes));
    TRY(sdb__convert_shadow(c, o, "_rowid", &rows));
    TRY(sdb__convert_shadow(c, o, "_parent", &parents));
    text = convert_insert_into(c, o->name);
    TRY(sdb__convert_prepare_insert(c, &text, spec->arg_count, &copy.insert));
    status = sdb__sqlite_scan(c->file, rows, true, copy_box, &copy);
    sdb_stmt_free(copy.insert);
    return status;
}

/* ---- the placeholder module --------------------------------------------------------------- */

/* The context is the module's name: a table stays open after its module is unregistered. */
static sdb_status open_placeholder(void *context, sdb_vtab_info *info, void **out_table)
{
    *out_table = context;
    return sdb_vtab_declare(info, "CREATE TABLE placeholder(value)");
}

static sdb_status start_placeholder(void *table, sdb_call *call, int number, const char *text,
                                    void **cursor)
{
    (void)call, (void)number, (void)text, (void)cursor;
    return FAIL(SDB_INVALID, "no such module: %s", (const char *)table);
}

static sdb_status next_placeholder(void *cursor)
{
    (void)cursor;
    return SDB_END;
}

static sdb_status read_placeholder(void *cursor, sdb_call *call, unsigned column)
{
    (void)cursor, (void)call, (void)column;
    return SDB_OK;
}

static void free_placeholder(void *name)
{
    sdb__mem_free(&sdb__mem_default, name);
}

sdb_status sdb_convert_placeholder(sdb_sql *sql, const char *module)
{
    char *name = sdb__mem_strdup(&sdb__mem_default, module ? module : "");

    if (!name) return SDB_NOMEM;
    return sdb_module_register(sql, &(sdb_module){
        .size = sizeof(sdb_module), .name = module, .context = name, .done = free_placeholder,
        .open = open_placeholder, .start = start_placeholder, .next = next_placeholder,
        .column = read_placeholder});
}

/* ---- any module --------------------------------------------------------------------------- */

static bool is_module(const struct method_spec *spec, const char *name)
{
    return ascii_casecmp(spec->name, name) == 0;
}

static sdb_status copy_definition(struct conversion *c, const struct source_object *o,
                                  const struct method_spec *spec)
{
    static const char *const absent[] = {"geopoly", "sqlite_dbpage"};
    sdb_status status;

    TRY(sdb_convert_placeholder(c->sql, spec->name));
    status = sdb__convert_run(c, o->sql);
    sdb_module_unregister(c->sql, spec->name);
    /* The definition and the shadow tables are all that the file has of it. */
    if (c->is_private && c->options.flags & SDB_CONVERT_SKIP_UNSUPPORTED) return status;
    /* SQLite has these built in, so the application will not register them. */
    for (size_t i = 0; status == SDB_OK && i < sizeof absent / sizeof *absent; i++)
        if (is_module(spec, absent[i]))
            return FAIL(SDB_INVALID, "sdb has no module %s", absent[i]);
    return status;
}

sdb_status sdb__convert_virtual(struct conversion *c, const struct source_object *o,
                                const struct method_spec *spec)
{
    /* These store nothing, or else this build lacks them and refuses the definition. */
    static const char *const text_modules[] = {"fts5vocab", "fts4aux", "fts3tokenize",
                                               "fts3", "fts4", "fts5"};
    const bool is_rtree = is_module(spec, "rtree") || is_module(spec, "rtree_i32");
    const struct method *method = sdb__method_find(c->sql, spec->name, false);

    if (method && method->convert) return method->convert(c, o, spec);
    for (size_t i = 0; i < sizeof text_modules / sizeof *text_modules; i++)
        if (is_module(spec, text_modules[i])) return sdb__convert_run(c, o->sql);
    if (!is_rtree) return copy_definition(c, o, spec);
    TRY(sdb__convert_run(c, o->sql));
    return sdb__convert_end_table(c, o->name, copy_rtree(c, o, spec));
}
