/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_common_type.c: the type of a column that is read from several Parquet files.
 *
 * It is the common type (type_relation.h) of the files that have values in the column. A writer
 * that saw only NULLs had to guess a type, so such a file does not count. Integers beside reals
 * stay as they are: the two compare exactly, and a real cannot hold every integer.
 *
 * Structs have the fields of all files. Type hints count only if they lead to a common type.
 *
 * Without a common type, the column is ANY and each value keeps its own, as in a UNION ALL. But a
 * decimal or a date would then be compared as text, so such a column is refused when it is read.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/files/parquet/parquet_files.h"
#include "sql-lite-frontend/schema/member_merge.h"
#include "sql-lite-frontend/types/type_relation.h"
#include "sql-lite-frontend/types/typed_value.h"

static bool has_values(const struct set_file *file, unsigned number)
{
    const struct file_column where = file_column_at(file, number);

    if (!where.node) return where.constant.type != VALUE_NULL;
    if (where.node->has_null_type) return false;
    for (size_t group = 0; group < file->footer.group_count; group++)
        if (file->footer.groups[group].rows &&
            sdb__parquet_may_have_values(&file->footer, group, where.node))
            return true;
    return false;
}

/* Instants are plain UTC timestamps, unless all values of the column are instants. */
static void drop_unshared_zones(struct file_set *set, unsigned number)
{
    bool has_other = false;

    for (const struct set_file *f = set->files; f < set->files + set->file_count; f++)
        has_other |= has_values(f, number) && f->columns[number].type.type != STRICT_TIMESTAMPTZ;
    for (struct set_file *f = set->files; has_other && f < set->files + set->file_count; f++) {
        if (file_column_at(f, number).type.type != STRICT_TIMESTAMPTZ) continue;
        f->columns[number].node->type.kind = KIND_TIMESTAMP;
        f->columns[number].type = strict_of(STRICT_TIMESTAMP);
    }
}

static int whole_digits(struct strict number)
{
    const struct strict type = sdb__decimal_type_for(number);

    return type.precision - type.places;
}

static struct strict merge_types(struct strict a, struct strict b, bool keeps_values)
{
    struct strict common;

    if ((keeps_values && a.type != b.type) || !sdb__type_common(a, b, &common))
        return strict_of(STRICT_ANY);
    if (common.type != STRICT_DECIMAL) return common;
    /* The common precision stops at 38 digits. A decimal of varying scale holds any value. */
    if (whole_digits(common) < whole_digits(a) || whole_digits(common) < whole_digits(b) ||
        (keeps_values && a.places != b.places))
        return strict_of(STRICT_DECIMAL);
    return common;
}

/* A member that is ANY has only NULLs. */
static bool merge_member(struct nested_field *member, struct strict other)
{
    if (other.type == STRICT_ANY) return true;
    member->type =
        member->type.type == STRICT_ANY ? other : merge_types(member->type, other, false);
    return member->type.type != STRICT_ANY;
}

static sdb_status merge_column_types(struct arena *arena, bool keeps_values, struct strict other,
                                     struct strict *all)
{
    sdb_status status = SDB_OK;

    if (!all->type)
        *all = other;
    else if (strict_is_nested(other) && all->type == other.type)
        status = sdb__members_merge(arena, *all, other, merge_member, all);
    else
        *all = merge_types(*all, other, keeps_values);
    if (status == SDB_END) *all = strict_of(STRICT_ANY);
    return status == SDB_END ? SDB_OK : status;
}

/* Sets the column's type, which is STRICT_NONE if no file has values. */
static sdb_status type_by_values(struct file_set *set, unsigned number, bool keeps_values,
                                 bool uses_hints)
{
    struct strict *all = &set->columns[number].type;
    bool has_integers = false, has_decimals = false;

    *all = strict_of(STRICT_NONE);
    for (const struct set_file *f = set->files; f < set->files + set->file_count; f++) {
        const struct file_column where = file_column_at(f, number);
        const struct strict type = uses_hints && where.hinted.type ? where.hinted : where.type;

        if (!has_values(f, number)) continue;
        TRY(merge_column_types(&set->arena, keeps_values, type, all));
        if (all->type == STRICT_ANY) return SDB_OK;
        has_integers |= strict_is_integer(type);
        has_decimals |= type.type == STRICT_DECIMAL;
    }
    if (all->type == STRICT_REAL && has_integers && !has_decimals) *all = strict_of(STRICT_ANY);
    return SDB_OK;
}

static const char *shared_model_type(const struct file_set *set, unsigned number)
{
    const char *shared = NULL;

    for (const struct set_file *f = set->files; f < set->files + set->file_count; f++) {
        const struct file_column where = file_column_at(f, number);
        const bool is_model = where.hinted.type == STRICT_BLOB || where.hinted.type == STRICT_TEXT;
        const char *hint = is_model ? where.node->type_hint : NULL;

        if (hint ? shared && strcmp(shared, hint) != 0 : has_values(f, number)) return NULL;
        if (hint) shared = hint;
    }
    return shared;
}

/* Finds a file with one of sdb's own types, and another whose type has none in common with it. */
static void find_conflict(struct file_set *set, unsigned number)
{
    const struct set_file *typed = set->files, *const end = set->files + set->file_count;
    struct strict common;

    while (typed < end && !(has_values(typed, number) &&
                            strict_is_own(typed->columns[number].type)))
        typed++;
    for (const struct set_file *f = set->files; typed < end && f < end; f++) {
        if (!has_values(f, number) ||
            sdb__type_common(typed->columns[number].type, f->columns[number].type, &common))
            continue;
        set->columns[number].conflict[0] = typed;
        set->columns[number].conflict[1] = f;
        return;
    }
}

sdb_status sdb__file_set_type_column(struct file_set *set, unsigned number, bool allows_mixed_types)
{
    struct set_column *column = &set->columns[number];

    drop_unshared_zones(set, number);
    TRY(type_by_values(set, number, allows_mixed_types, true));
    if (column->type.type == STRICT_ANY)
        TRY(type_by_values(set, number, allows_mixed_types, false));
    column->is_empty = !column->type.type;
    if (column->type.type == STRICT_ANY && !allows_mixed_types) find_conflict(set, number);
    for (struct set_file *f = set->files; f < set->files + set->file_count; f++) {
        const struct file_column where = file_column_at(f, number);

        if (!column->type.type) column->type = where.hinted.type ? where.hinted : where.type;
        if (where.constant.type != VALUE_NULL && file_column_needs_cast(where, column))
            TRY(sdb__typed_cast(&set->arena, where.type, column->type,
                                &f->columns[number].constant));
    }
    assert(column->type.type);
    column->model_type = shared_model_type(set, number);
    return SDB_OK;
}

sdb_status sdb__file_set_check_column(const struct file_set *set, unsigned number)
{
    const struct set_column *column = &set->columns[number];
    const struct set_file *a = column->conflict[0], *b = column->conflict[1];
    char a_type[STRICT_NAME_MAX], b_type[STRICT_NAME_MAX];

    if (!a) return SDB_OK;
    return FAIL(SDB_INVALID, "column \"%.60s\" is %s in %s and %s in %s, which have no common "
                "type; with mixed_types=true, each value keeps its own", column->name,
                sdb__strict_name(a->columns[number].type, a_type), a->path,
                sdb__strict_name(b->columns[number].type, b_type), b->path);
}
