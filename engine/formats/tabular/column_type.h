/* SPDX-License-Identifier: Apache-2.0 */
/* column_type.h: infers the type of each column from its cells, and converts cells to values. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_COLUMN_TYPE_H
#define SDB_ENGINE_FORMATS_TABULAR_COLUMN_TYPE_H

#include "engine/formats/tabular/cell_parse.h"
#include "engine/formats/tabular/import_config.h"
#include "engine/formats/tabular/json_shape.h"
#include "engine/text/text_cell.h"
#include "engine/value/value.h"

enum { TYPE_INFERRED = 255 }; /* in place of an sdb_reader_type */

enum cell_class { CLASS_NUMBER, CLASS_MOMENT, CLASS_TRUTH, CLASS_BLOB, CLASS_NESTED, CLASS_CLOCK,
                  CLASS_TEXT, CLASSES };

enum {
    TEXT_MISSING = 1 << 0, /* a mark such as NA */
    TEXT_AMOUNT = 1 << 1,  /* a number with a currency or a percent sign */
    TEXT_WORD = 1 << 2,    /* other text without digits, or a spreadsheet's error */
    TEXT_CODE = 1 << 3     /* other text with digits, such as 007 or 12a */
};

/* What a cell looks like. */
struct parsed_cell {
    uint8_t class; /* enum cell_class */
    union {
        struct number number;
        struct moment moment;
        bool truth;
    };
};

struct example {
    uint64_t line; /* 0: there is none */
    struct phrase quoted;
};

/* A summary of the cells that are not empty. */
struct column_profile {
    uint64_t counts[CLASSES];
    uint8_t marks, orders;   /* the conventions that fit all numbers and dates */
    uint8_t unsure;          /* ORDER_…: those under which some date has an unsure century */
    uint8_t fraction;        /* MARK_…: those under which some number has a fraction */
    uint8_t doubtful;        /* MARK_…: the marks seen in numbers like 1,234 and 1.234 */
    uint8_t number_traits, moment_traits;
    bool has_blank;          /* some cell is "", only spaces or NaN, which is not counted */
    bool has_clock;          /* some time of day is unmistakably one */
    uint8_t texts;           /* TEXT_…: the kinds of its text cells */
    bool is_text;            /* beyond doubt, so cells are no longer parsed */
    struct example firsts[CLASSES];
    struct example doubt;    /* the first cell that has several readings */
};

/* How cells are read. */
struct column_format {
    uint8_t type;  /* sdb_reader_type */
    uint8_t mark;  /* MARK_POINT or MARK_COMMA */
    uint8_t order; /* one ORDER_…, and perhaps ORDER_IN_1900 */
    bool keeps_integers; /* of SDB_READER_REAL */
    bool is_dropped;
    bool is_empty; /* its type is inferred, but it has no values */
    uint8_t precision, places; /* of SDB_READER_DECIMAL; precision 0: any */
    bool ignores_offset; /* a date or time is taken as it is written, and not converted to UTC */
    bool drops_time;     /* of SDB_READER_DATE: a time of day is no error */
};

struct reader_column {
    struct column_format format;
    uint8_t wanted;    /* an sdb_reader_type, or TYPE_INFERRED */
    bool is_requested; /* `wanted` comes from the `types` option, not from a table */
    bool may_round;    /* so may a REAL, because the user has chosen that type, or it is for COPY */
    bool is_optional;  /* it has no name, and is dropped if it stays empty */
    bool has_shape;    /* its arrays and objects are added to `shape` */
    bool is_undecided; /* its table does not know yet whether it holds numbers or codes */
    bool is_varied;    /* its objects differ in their fields, so it is JSON despite `nested_type` */
    char decimal_name[sizeof "DECIMAL(100, 100)"]; /* if the format has a precision */
    const char *name;
    const char *key;   /* JSON: the member's name, which may hold NULs */
    size_t key_size;
    struct column_profile profile;
    struct json_shape shape;
    const char *nested_type; /* the list or struct type of `shape`, once decided; or NULL */
};

static inline bool reader_column_wants_numbers(const struct reader_column *c)
{
    return c->wanted == SDB_READER_INTEGER || c->wanted == SDB_READER_REAL ||
           c->wanted == SDB_READER_DECIMAL;
}

/* The SQL type of the column. */
static inline const char *reader_column_type_name(const struct reader_column *c)
{
    if (c->nested_type && c->format.type == SDB_READER_JSON && !c->is_varied) return c->nested_type;
    return c->format.precision ? c->decimal_name
                               : sdb_reader_type_name((sdb_reader_type)c->format.type);
}

/* Its type in a new table. As TEXT, an empty column would turn later numbers into text. */
static inline const char *reader_import_type_name(const struct reader_column *c)
{
    return c->format.is_empty ? "ANY" : reader_column_type_name(c);
}

void sdb__profile_reset(struct reader_column *c, const sdb_import_options *options);
bool sdb__profile_is_empty(const struct column_profile *p);

/* JSON has a decimal point, and no thousands marks. */
static inline void number_of_json(struct number *n)
{
    n->marks = MARK_POINT;
    n->traits &= (uint8_t)~NUMBER_GROUPED;
}

/* Would a profile that has numbers only count this result of number_parse_plain? */
static inline bool profile_knows_number(const struct column_profile *p, const struct number *n)
{
    return !((p->marks & ~n->marks) | (n->fraction & ~p->fraction) |
             (n->traits & ~p->number_traits)) &&
           (!(n->traits & NUMBER_GROUPED) || p->doubtful & MARK_POINT);
}

/* The same for a profile that has dates, and a result of sdb__moment_parse. */
static inline bool profile_knows_moment(const struct column_profile *p, const struct moment *m)
{
    return !((p->orders & ~m->orders) | (m->traits & ~p->moment_traits) |
             (m->unsure & ~p->unsure));
}

/* Parses a cell that is trimmed and not empty. */
void sdb__cell_parse(const struct reader_column *c, const struct text_cell *cell, unsigned order,
                     struct parsed_cell *out);
/* Whether a trimmed cell is a number with a currency or a percent sign. */
bool sdb__cell_is_amount(const struct text_cell *cell);
void sdb__profile_add(struct column_profile *p, const struct text_cell *cell,
                      const struct parsed_cell *parsed, uint64_t line);
/*
 * `grown` is a copy of `before` to which cells were added. Did they only raise counts, in a way
 * that they would also have raised those of `now`, a later state of `before`?
 */
bool sdb__profile_only_counted(const struct column_profile *before,
                               const struct column_profile *grown,
                               const struct column_profile *now);
/*
 * Converts a parsed cell for a column whose type is not text. Rewritten text goes to the arena.
 * SDB_END, without a message: it does not fit the format.
 */
SDB_MUST_USE sdb_status sdb__cell_convert(struct column_format format, const struct text_cell *cell,
                                          const struct parsed_cell *parsed, struct arena *arena,
                                          struct value *out);

/*
 * Sets the format of every column from the profiles (column_decide.c). SDB_INVALID: a column is
 * ambiguous. `is_final`: the profiles are of the whole file. *out_has_changed: some format differs
 * from before.
 */
SDB_MUST_USE sdb_status sdb__columns_decide(struct reader_column *columns, unsigned count,
                                            const sdb_import_options *options, char separator,
                                            bool is_final, bool *out_has_changed);

/* The option `types` with a type for the column, as the user would write it. */
struct phrase sdb__column_type_option(const struct reader_column *c,
                                      const sdb_import_options *options, const char *type);

/* The ORDER_… that the options ask for, or 0. */
static inline unsigned options_order(const sdb_import_options *options)
{
    return options->date_order ? 1u << (options->date_order - SDB_IMPORT_DAY_FIRST) : 0;
}

#endif
