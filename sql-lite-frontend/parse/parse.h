/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parse.h: text made into a tree (ast.h).
 *
 * grammar.y says which statements there are; parse.c builds what its rules ask for. When memory
 * ends, or something is wrong, reading the text ends there. Whoever builds later goes on with a
 * spare node. The first failure counts.
 */
#ifndef SDB_SQL_PARSE_H
#define SDB_SQL_PARSE_H

#include <setjmp.h>
#include <stddef.h>
#include <string.h>

#include "engine/sync/stack.h"
#include "sql-lite-frontend/parse/ast.h"
#include "sql-lite-frontend/parse/sql_limit.h"
#include "sql-lite-frontend/parse/token.h"

struct parse {
    jmp_buf *escape; /* while the text is read: where that ends when there is no node to be had */
    struct arena *arena;
    const char *text, *at, *end; /* the whole text; what is read; its end */
    sdb_status status;
    uint32_t wrong_at;           /* where the mistake is */
    struct statement *statement;
    struct token last;           /* the one that is read: where a mistake is */
    struct token rejected;       /* the token of a syntax error; its text is NULL without one */
    bool in_trigger, ended;      /* whose steps are ended by semicolons, too */
    bool is_extended;            /* this is the second pass (extended.h) */
    bool is_standard;            /* the text is in the standard dialect (dialect.h) */
    bool is_untrusted;           /* see sdb_stmt_prepare_untrusted */
    bool replaces;               /* CREATE OR REPLACE, which is one CREATE token */
    bool has_join_word;          /* a table before a join has the alias ASOF, SEMI or ANTI */
    uint8_t join_aliases;        /* which of those words qualify a name: 1 << enum join_match */
    bool has_unknown_collation;  /* some expression has `is_unknown` set */
    unsigned stray_defaults;     /* DEFAULT in a VALUES list that no INSERT has taken */
    const char *constraint_name; /* CONSTRAINT name: of the one that comes next */
    const char *databases[2];    /* two different ones of those that stand before a table's name */
    int params;                  /* the highest number */
    struct param_name *names;    /* of parameters that have one */
    struct param_type *param_types; /* of each parameter (types/type_param.h); may be NULL */
    uint32_t most_bytes;         /* behind so many reading is given up */
    struct peak {
        uint32_t count, at;
    } peaks[LIMITS];             /* the most that it has of what may be limited, and where */
    uint32_t stack_bytes;        /* what its deepest nesting takes, as far as that is known */
    const uint32_t *limits;      /* that it is held to; NULL: none */
    uint64_t spare[64];          /* what is given when there is no memory; the last */
};

/* A parameter that is written :name, @name or $name. */
struct param_name {
    struct param_name *next;
    const char *name; /* with its sign */
    int number;
};

/* Returns how many bytes of a token an error message quotes. Never splits a UTF-8 character. */
static inline int token_shown(struct token token)
{
    uint32_t size = token.size < 200 ? token.size : 200;

    while (size && size < token.size && (token.text[size] & 0xc0) == 0x80) size--;
    return (int)size;
}

#define NOWHERE UINT32_MAX /* as wrong_at */

/* The spare node, which is most of it, is cleared when it is given. */
static inline void parse_init(struct parse *p, struct arena *arena, const char *text)
{
    memset(p, 0, offsetof(struct parse, spare));
    p->arena = arena;
    p->text = p->at = text;
    p->wrong_at = NOWHERE;
}

enum { PARAM_MOST = 250000, DEPTH_MOST = 1000 };

/*
 * Reads the first statement of a text; *out_size is where it ends, behind its semicolon. Of a text
 * without one the statement is of kind NONE. SDB_INVALID: there is a mistake; the sentence shows
 * the place.
 */
SDB_MUST_USE sdb_status sdb__parse_statement(struct arena *arena, const char *text, size_t size,
                                             struct parse *parse, size_t *out_size);
/*
 * The same; SDB_LIMIT as soon as it turns out to be longer than `most_bytes`. `is_standard` is the
 * dialect of a text without a dialect comment.
 */
SDB_MUST_USE sdb_status sdb__parse_within(struct arena *arena, const char *text, size_t size,
                                          uint32_t most_bytes, bool is_standard,
                                          struct parse *parse, size_t *out_size);
/* Notes that it has so many of something; fails if it is held to fewer (sql_limit.h). */
void sdb__parse_count(struct parse *p, sdb_limit which, uint32_t count, uint32_t at);
/*
 * Fails with a sentence, the line and the place in it, if nothing has failed yet. `at`: of the
 * text.
 */
void sdb__parse_fail(struct parse *p, sdb_status status, uint32_t at, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The same for whoever has a text, and no parse. */
sdb_status sdb__parse_point(const char *text, size_t size, uint32_t at, sdb_status status,
                            const char *what);

/* ---- for the grammar ---------------------------------------------------------------------- */

/* Ends this pass with a syntax error, which sdb__grammar_run reports if no other pass succeeds. */
static inline void parse_reject(struct parse *p, struct token token)
{
    if (p->status != SDB_OK) return;
    p->rejected = token;
    p->status = SDB_INVALID;
}

struct limits {
    struct expr *count, *offset;
};

struct column_list {
    struct column_definition *first, *last;
};

/* LIKE, IN, INDEXED: perhaps with NOT before it. */
struct word {
    struct token token;
    bool negated;
};

/* What a trigger is for. */
struct event {
    uint8_t kind; /* enum statement_kind */
    struct items columns;
};

/* A list, and where what comes next begins. */
struct begun_items {
    struct items items;
    uint32_t at;
};

/*
 * Zeroed memory, never NULL: when there is none left, that of a spare node, which is larger than
 * all others.
 */
void *sdb__parse_alloc(struct parse *p, size_t size);
/* The same for any size, and for several; NULL when there is none left. */
void *sdb__parse_array(struct parse *p, size_t count, size_t size);
/* A name without its quotes; NULL: of nothing. */
const char *sdb__parse_name(struct parse *p, struct token token);
/* A type's words, with one blank between them; "" of nothing. */
const char *sdb__parse_type(struct parse *p, struct token token);
/* All that stands from the one to the end of the other. */
struct token sdb__parse_span(struct token from, struct token to);

struct expr *sdb__parse_unary(struct parse *p, enum expr_op op, struct token at, struct expr *x);
struct expr *sdb__parse_binary(struct parse *p, enum expr_op op, struct expr *x, struct expr *y);
struct expr *sdb__parse_not(struct parse *p, bool negated, struct expr *x);
struct expr *sdb__parse_literal(struct parse *p, struct token token);
struct expr *sdb__parse_param(struct parse *p, struct token token);
struct expr *sdb__parse_column(struct parse *p, struct token schema, struct token table,
                               struct token name);
struct expr *sdb__parse_star(struct parse *p, struct token table, struct token star);
struct expr *sdb__parse_call(struct parse *p, struct token name, struct items list);
/* A window with the frame that it has if none is written; or with that one. */
struct window *sdb__parse_window(struct parse *p, struct token at);
struct window *sdb__parse_frame(struct parse *p, int unit, struct bound from, struct bound to,
                                int exclude);
/* Of a kind that has a list, or a select, beside its operand. */
struct expr *sdb__parse_list(struct parse *p, enum expr_kind kind, struct token at,
                             struct expr *left, struct items list);
/* WITH a …, b …: none twice. The last one comes first. */
struct with *sdb__parse_with(struct parse *p, struct with *list, struct with *with);
struct expr *sdb__parse_select(struct parse *p, enum expr_kind kind, struct token at,
                               struct expr *left, struct select *select);
/* x IN (list). A list of nothing but a (SELECT …) means all of its rows. */
struct expr *sdb__parse_in(struct parse *p, struct token at, struct expr *x, struct items list);
struct expr *sdb__parse_between(struct parse *p, struct expr *x, struct expr *low,
                                struct expr *high);
/* x LIKE pattern ESCAPE escape, which may be NULL. */
struct expr *sdb__parse_like(struct parse *p, struct word word, struct expr *x,
                             struct expr *pattern, struct expr *escape);
struct expr *sdb__parse_cast(struct parse *p, struct token at, struct expr *x, struct token type);
/* x::type and typed literals (OP_CAST), or TRY_CAST (OP_TRY_CAST). `type` is not copied. */
struct expr *sdb__parse_typed_cast(struct parse *p, enum expr_op op, struct expr *x,
                                   const char *type);
struct expr *sdb__parse_collate(struct parse *p, struct expr *x, struct token name);

struct items sdb__parse_add(struct parse *p, struct items list, struct expr *x,
                            struct token name);
struct items sdb__parse_append(struct items list, struct items more);
/* One of the columns that a SELECT gives instead of `among` values. */
struct expr *sdb__parse_pick(struct parse *p, const struct expr *select, unsigned column,
                             unsigned among);
/* (a, b) = x: what each of them is set to. */
struct items sdb__parse_set_row(struct parse *p, struct items names, struct expr *x);
/* SELECT * FROM sources */
struct select *sdb__parse_all_of(struct parse *p, struct token at, struct sources sources);
/* Sets `schema`, `name` and `at`: all that sdb__parse_definition wants of a source. */
void sdb__parse_named(struct parse *p, struct source *to, struct token schema, struct token name);
struct source *sdb__parse_source(struct parse *p, struct token schema, struct token name,
                                 struct token alias);
/* INDEXED BY name, NOT INDEXED, or neither. */
void sdb__parse_indexed(struct parse *p, struct source *source, struct word word);
struct sources sdb__parse_join(struct parse *p, struct sources list, struct source *source,
                               int join);
/* What words like NATURAL LEFT OUTER stand for: enum join_kind, and JOIN_NATURAL. */
enum { JOIN_NATURAL = 1 << 4, JOIN_MATCH_SHIFT = 5 };
int sdb__parse_join_kind(struct parse *p, struct token a, struct token b, struct token c);

struct statement *sdb__parse_plain(struct parse *p, enum statement_kind kind, struct token name);
struct statement *sdb__parse_change(struct parse *p, enum statement_kind kind, struct with *with,
                                    struct source *table, struct token alias);
/* `lenient`: IF EXISTS, IF NOT EXISTS. */
struct statement *sdb__parse_definition(struct parse *p, enum statement_kind kind,
                                        struct source *name, bool lenient);
struct constraint *sdb__parse_constraint(struct parse *p, enum constraint_kind kind,
                                         struct token at, int conflict);
/* DEFAULT word: that is a text, or a truth. */
struct expr *sdb__parse_word(struct expr *x);
/* CONSTRAINT name: that of the one that comes next, if one does. */
struct constraint *sdb__parse_constraint_name(struct parse *p, struct token name);
struct constraints sdb__parse_constrain(struct constraints list, struct constraint *constraint);
/* Adds a step of a trigger. */
struct statement *sdb__parse_step(struct parse *p, struct statement *steps,
                                  struct statement *step);
/* RAISE(how, message) */
struct expr *sdb__parse_raise(struct parse *p, struct token at, int how, struct expr *message);
/* `bit`, if the name is the one that is known. */
int sdb__parse_option(struct parse *p, struct token name, const char *known, int bit);
struct table_options sdb__parse_typing_option(struct parse *p, struct token name);
/* ENGINE = name(arguments): the engine of a keyspace, or else a table engine (method/method.h). */
struct table_options sdb__parse_engine(struct parse *p, struct token word, struct token name,
                                       struct token arguments);
struct table_options sdb__parse_join_options(struct parse *p, struct table_options a,
                                             struct token comma, struct table_options b);
void sdb__parse_set_options(struct definition *definition, struct table_options options);

/*
 * USING (parse_method.c). After an opening parenthesis, makes p->last the whole argument list and
 * returns its code, or that of the token that cuts it short.
 */
int sdb__parse_skip_arguments(struct parse *p);
struct method_spec *sdb__parse_method(struct parse *p, struct token name, struct token arguments);
/* Copies the text of an index's keys, which lie between two parentheses, and of its WHERE. */
void sdb__parse_index_texts(struct parse *p, struct method_spec *spec, struct token open,
                            struct token close);

/* STORED: 1, VIRTUAL: 0. */
int sdb__parse_stored(struct parse *p, struct token word);

/* What a column of a type prefers, by words in its name (sqlite.org/datatype3.html, 3.1). */
enum affinity sdb__affinity_of(const char *type);
/* SQLite reports its six STRICT types in capitals, and all others as they were written. */
const char *sdb__type_reported(const char *type);
/* False: there is none of that name. */
bool sdb__collation_of(const char *name, enum ordered_text *out);
const char *sdb__collation_name(enum ordered_text collation);
/* Is this a name of a row's number? */
bool sdb__name_is_rowid(const char *name);

/* Notes the stack that planning and running need, and fails if this thread lacks it. */
static inline void parse_need_stack(struct parse *p, uint32_t bytes)
{
    if (bytes <= p->stack_bytes) return;
    p->stack_bytes = bytes;
    if (p->status == SDB_OK) p->status = stack_check(bytes, STACK_FOR_STORAGE);
}

/* Runs the grammar over the text of `p`, up to a semicolon or the end. In grammar.y. */
void sdb__grammar_run(struct parse *p);

#endif
