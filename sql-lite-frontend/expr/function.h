/* SPDX-License-Identifier: Apache-2.0 */
/*
 * function.h: what can be called in SQL.
 *
 * A scalar function gets its arguments for one row. An aggregate has a state for each group, zeroed
 * at first, of `state` bytes, is told of each row of it, and then asked for the outcome.
 * Whatever it makes lies in the arena it is given.
 */
#ifndef SDB_SQL_FUNCTION_H
#define SDB_SQL_FUNCTION_H

#include <sdb/function.h>
#include <string.h>

#include "engine/text/json.h"
#include "sql-lite-frontend/expr/collate.h"
#include "sql-lite-frontend/expr/sql_feature.h"

/* A text up to its first NUL, where SQLite's functions of characters take it to end. */
static inline struct value text_to_nul(struct value text)
{
    if (text.type == VALUE_TEXT && text.size)
        text.size = (uint32_t)strnlen((const char *)text.data, text.size);
    return text;
}

/* What a function may need beside its arguments. */
struct call {
    struct run *run;
    struct arena *arena;
    uint8_t collation;
    const struct function *function;
};

typedef sdb_status (*scalar_fn)(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out);
typedef sdb_status (*step_fn)(const struct call *call, void *state,
                              const struct value *const *args, unsigned count);
typedef sdb_status (*finish_fn)(const struct call *call, void *state, struct value *out);

/* When the same arguments give the same value. */
enum purity { IMPURE, PURE, PURE_IN_RUN /* as long as a statement runs */ };

enum window_function {
    WINDOW_NONE, WINDOW_ROW_NUMBER, WINDOW_RANK, WINDOW_DENSE_RANK, WINDOW_PERCENT_RANK,
    WINDOW_CUME_DIST, WINDOW_NTILE, WINDOW_LAG, WINDOW_LEAD, WINDOW_FIRST_VALUE, WINDOW_LAST_VALUE,
    WINDOW_NTH_VALUE
};

/* What a call needs besides its arguments and the statement's snapshot (name_guard.h). */
enum function_need {
    NEEDS_NOTHING,
    NEEDS_CONNECTION, /* it uses the state of its connection, or writes */
    NEEDS_TABLES      /* it looks up tables by name when it runs */
};

/* Steps of an aggregate for many rows: each has its state, and its value of the one argument. */
struct code;
typedef void (*steps_fn)(void *const *states, const struct code *arg, const uint16_t *rows,
                         unsigned count);

/* Result types beside enum strict_type: that of the first argument, or the common type of all. */
enum { RETURNS_FIRST = 254, RETURNS_COMMON };
struct parse;
struct expr;

struct function {
    const char *name;
    int16_t least, most; /* arguments */
    uint8_t purity;      /* enum purity */
    scalar_fn scalar;    /* NULL: an aggregate */
    step_fn step;
    finish_fn finish;
    uint32_t state;
    uint8_t window;      /* enum window_function; 0: it needs no window */
    /* Of a program's own aggregate, which is finished once (NULL: as often as one likes): */
    finish_fn value;     /* the outcome so far; NULL: it does not take OVER */
    step_fn inverse;     /* takes back the row that came first; NULL: it cannot */
    void (*drop)(const struct call *call, void *state); /* finishes it if nobody has */
    /* Adds the rows of another state, which is at most MERGE_STATE_MAX bytes. May be NULL. */
    void (*merge)(void *state, const void *other);
    bool compares_second; /* an aggregate whose collation is that of its second argument */
    steps_fn steps;      /* NULL: step by step */
    code_fn loop;        /* of a scalar one: looks at its arguments itself, as far as it has to */
    uint8_t returns;     /* enum strict_type, or RETURNS_... */
    /* May set the type of a call, replace its function or arguments, or fail. Can be NULL. */
    void (*bind)(struct parse *p, struct expr *call);
    uint8_t integer_args; /* a bit for each argument of which any text would count as a number */
    uint8_t needs;        /* enum function_need */
    /* With at least so many arguments, its result may drift (method/drift.h). 0: it cannot. */
    uint8_t drifts_from;
    int8_t extreme;       /* 1 for the aggregate max(), -1 for min(); the state is the best value */
    bool only_checks;     /* it returns its argument or fails, and an index need not have it */
    bool has_labels;      /* its arguments are pairs of a label and a value */
    bool is_user_defined; /* the program can observe its calls */
};

/* A function that a program has defined. */
struct own_function {
    struct function function; /* first, so that its address is that of this struct */
    struct own_function *next;
    sdb_function own;
    struct sdb_sql *sql;
    bool removed;
};

/* For `drifts_from`: a date function that may drift if a modifier names the local time zone. */
enum { DRIFTS_BY_MODIFIER = UINT8_MAX };
enum { MERGE_STATE_MAX = 48 };

/* The argument of an aggregate call that gives it its collation. The call must have one. */
static inline const struct expr *aggregate_compared_arg(const struct expr *x)
{
    return (x->function->compares_second ? x->list.first->next : x->list.first)->expr;
}

/* The outcome so far: more rows may come. */
static inline finish_fn function_value(const struct function *f)
{
    return f->drop ? f->value : f->finish;
}

/* A text that grows in the arena of a call. Zeroed, it is empty. */
struct grown {
    uint8_t *data;
    size_t size, capacity;
};

/* Has it have room for `size` bytes in all. SDB_LIMIT: that is more than `most`. */
SDB_MUST_USE sdb_status sdb__grown_widen(const struct call *call, struct grown *g, size_t size,
                                         uint32_t most);
/* Appends. SDB_LIMIT: there is no room, and it would be longer than a value may. */
SDB_MUST_USE static inline sdb_status sdb__grown_add(const struct call *call, struct grown *g,
                                                     const void *data, size_t size)
{
    if (g->size + size > g->capacity) {
        const sdb_status status =
            sdb__grown_widen(call, g, g->size + size, call->run->limits[SDB_LIMIT_VALUE_BYTES]);

        if (status != SDB_OK) return status;
    }
    if (size) memcpy(g->data + g->size, data, size);
    g->size += size;
    return SDB_OK;
}

/* A value in an aggregate's state. A new one reuses the memory if that is large enough. */
struct kept_value {
    struct value value;
    struct grown bytes;
};

SDB_MUST_USE sdb_status sdb__kept_value_set(const struct call *call, struct kept_value *kept,
                                            const struct value *v);
/* Unix milliseconds, which stay the same while a statement runs. */
int64_t sdb__run_now_ms(struct run *run);

/*
 * The function of that name for so many arguments: the connection's own (NULL: it has none), or the
 * library's. NULL: there is none, and *out_exists says whether there is one for other numbers of
 * them.
 */
struct own_function;
const struct function *sdb__function_find(const struct own_function *own, const char *name,
                                          unsigned count, bool *out_exists);
/* The first part of that (func_own.c); sets *out_exists if it is there. `rows`: one for FROM. */
const struct function *sdb__function_own(const struct own_function *own, const char *name,
                                         unsigned count, bool rows, bool *out_exists);

/* ---- patterns (func_text.c) --------------------------------------------------------------- */

/* A call of LIKE or GLOB, as far as it is known before any row is: by literals and parameters. */
struct pattern {
    const struct function *function;
    const struct value *text;   /* the pattern, or its first piece */
    const struct value *escape; /* NULL: there is none */
    bool of_numbers;            /* there may be some among what it is tried on */
};

enum { BEGINNING_MOST = 31 };
struct beginning {
    uint8_t bytes[BEGINNING_MOST]; /* none is 0 */
    bool nocase;
    unsigned size;
};

/* Is it the library's own LIKE or GLOB? */
bool sdb__function_is_pattern(const struct function *function);
/* LIKE in the standard dialect, which is in no list; whether a pattern function ignores case. */
extern const struct function sdb__function_exact_like;
bool sdb__pattern_ignores_case(const struct function *function, const struct run *run);
/* What all begins with that matches, which is no number then; size 0: that cannot be told. */
struct beginning sdb__pattern_beginning(const struct pattern *pattern, const struct run *run);

/* Changes the case of the letters beyond ASCII. */
SDB_MUST_USE sdb_status sdb__text_case_beyond_ascii(const struct call *call, bool is_upper,
                                                    struct value *text);

/* Appends a text as a JSON string, with its quotes (func/jsonb_write.c). */
SDB_MUST_USE sdb_status sdb__json_string(const struct call *call, struct grown *g, const void *data,
                                         size_t size);

/* Each ends with one without a name. */
extern const struct function sdb__functions_core[];
extern const struct function sdb__functions_text[];
extern const struct function sdb__functions_encode[];
extern const struct function sdb__functions_decimal[];
extern const struct function sdb__functions_format[];
extern const struct function sdb__functions_json[];
extern const struct function sdb__functions_json_build[];
extern const struct function sdb__functions_json_edit[];
extern const struct function sdb__functions_json_text[];
extern const struct function sdb__functions_math[];
extern const struct function sdb__functions_time[];
extern const struct function sdb__functions_aggregate[];
extern const struct function sdb__functions_percentile[];
extern const struct function sdb__functions_id[];
extern const struct function sdb__functions_traits[];
extern const struct function sdb__functions_verify[];
/* The lists of the functions from DuckDB and PostgreSQL (func/analytics), then NULL. */
extern const struct function *const sdb__analytic_lists[];
bool sdb__function_is_analytic(const struct function *function);
/* The same for the list and struct functions. */
extern const struct function *const sdb__nested_lists[];
bool sdb__function_is_nested(const struct function *function);
/* strftime(time, format), which is in no list: the type of the first argument selects it. */
extern const struct function sdb__function_typed_strftime;
/* x op ANY(list): (x, list, op, whether it is ALL). SQL cannot call it by name. */
extern const struct function sdb__function_quantified;
/* Each of those lists, then that of each feature, then NULL. */
const struct function *sdb__function_list(size_t index);

#endif
