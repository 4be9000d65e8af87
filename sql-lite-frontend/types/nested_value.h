/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_value.h: the values of lists and structs, which are canonical JSON (docs/format/sql.md).
 *
 * A *member* is the JSON text of an element or a field. Functions copy and compare members without
 * knowing their type; only the conversions here need it.
 */
#ifndef SDB_SQL_TYPES_NESTED_VALUE_H
#define SDB_SQL_TYPES_NESTED_VALUE_H

#include "engine/text/json.h"
#include "engine/text/text_writer.h"
#include "sql-lite-frontend/schema/nested_type.h"

static inline size_t member_size(struct json m) { return (size_t)(m.to - m.from); }
static inline bool member_is_null(struct json m) { return *m.from == 'n'; }
static inline struct value member_text(struct json m) { return value_text(m.from, member_size(m)); }

static inline struct json member_of_text(const struct value *v)
{
    return (struct json){v->data, v->data + v->size};
}

static inline struct json null_member(void)
{
    static const uint8_t text[] = "null";

    return (struct json){text, text + sizeof text - 1};
}

static inline int member_compare(struct json a, struct json b)
{
    return sdb__ordered_nested_compare(a.from, member_size(a), b.from, member_size(b));
}

/* Whether a member at any depth has the type JSON. Such a member is stored as a string. */
bool sdb__nested_has_json(struct strict type);
/* Starts an iteration with sdb__json_next. NULL has no members. */
SDB_MUST_USE sdb_status sdb__nested_open(const struct value *v, struct json_steps *out);
/*
 * Counts the members in one pass. *out_member is the one at a position from 1, and is unchanged if
 * there is none. It fails as sdb__nested_open does.
 */
SDB_MUST_USE sdb_status sdb__nested_count(const struct value *v, int64_t position,
                                          int64_t *out_count, struct json *out_member);
/* The SQL value of a member, which may point into it. */
SDB_MUST_USE sdb_status sdb__member_read(struct arena *arena, struct json member,
                                         struct strict type, struct value *out);
/* Appends a value of that type. SDB_INVALID: it has another one, as a plain table allows. */
SDB_MUST_USE sdb_status sdb__member_write(struct text_writer *w, struct arena *arena,
                                          struct strict type, struct value v);

/* The standard casts between a blob and text, which has \xHH for a byte. Other values stay. */
SDB_MUST_USE sdb_status sdb__blob_escape(struct arena *arena, size_t max_size, struct value *v);
SDB_MUST_USE sdb_status sdb__blob_unescape(struct arena *arena, struct value *v);

static inline struct text_writer nested_writer(const struct arena *arena, size_t max_size)
{
    return (struct text_writer){.allocator = arena->allocator, .has_max_size = true,
                                .max_size = max_size};
}

/* Frees the writer. If `status` is SDB_OK, its text is first copied to the arena. */
SDB_MUST_USE sdb_status sdb__nested_finish(struct text_writer *w, sdb_status status,
                                           struct arena *arena, struct value *out);

/* ---- nested_cast.c ------------------------------------------------------------------------ */

enum { NESTED_BYTES_MAX = 1 << 30 };

bool sdb__nested_can_cast(struct strict from, struct strict to);
/*
 * A cast from or to a nested type. With `is_try`, a member that does not convert becomes NULL. *v
 * is unchanged after a failure.
 */
SDB_MUST_USE sdb_status sdb__nested_cast(struct arena *arena, struct strict from, struct strict to,
                                         bool is_try, struct value *v);

/* Casts one member of a JSON document, and returns its text as a member of that type. */
SDB_MUST_USE sdb_status sdb__json_member_cast(struct arena *arena, struct json member,
                                              const struct nested_field *to, struct value *out);

/* ---- nested_text.c: the text that DuckDB writes and reads, such as {'a': [x, NULL]} -------- */

SDB_MUST_USE sdb_status sdb__nested_display(struct text_writer *w, struct arena *arena,
                                            struct strict type, struct json member);
/* Rewrites its outermost level as JSON whose members are strings. SDB_END: it is malformed. */
SDB_MUST_USE sdb_status sdb__nested_text_to_json(struct arena *arena, struct value *v);

#endif
