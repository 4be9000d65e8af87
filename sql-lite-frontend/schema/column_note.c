/* SPDX-License-Identifier: Apache-2.0 */
/* column_note.c: see column_note.h. In a shape, a backslash follows each *, so no name ends it. */
#include "sql-lite-frontend/schema/column_note.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/nested_type.h"

#define SHAPE_NOTE_END " */"

static bool note_starts_with(struct token note, const char *start)
{
    return note.size >= strlen(start) && memcmp(note.text, start, strlen(start)) == 0;
}

struct token sdb__note_after(const char *at, const char *end)
{
    struct token blank = {at, 0};

    for (; blank.text < end; blank.text += blank.size) {
        if (sdb__token_read(blank.text, end, &blank.size) != TOKEN_BLANK) break;
        if (note_starts_with(blank, UNDECIDED_NOTE) || note_starts_with(blank, SHAPE_NOTE_START))
            return blank;
    }
    return (struct token){at, 0};
}

struct token sdb__column_note(const char *text, unsigned position)
{
    const char *const end = strchr(text, 0);
    const bool is_standard = sdb__dialect_is_standard(text, end, false);
    unsigned starts = 0;
    int depth = 0;
    struct token word;

    while (starts <= position && (word = sdb__next_term(&text, end, is_standard)).size) {
        if (*word.text == ')' && depth <= 1) break;
        depth += (*word.text == '(') - (*word.text == ')');
        starts += depth == 1 && (*word.text == '(' || *word.text == ',');
    }
    if (starts <= position) return (struct token){end, 0};
    (void)next_word(&text, end); /* the column's name */
    return sdb__note_after(text, end);
}

static sdb_status read_shape_note(struct arena *owner, struct token note, struct strict *out)
{
    const size_t first = strlen(SHAPE_NOTE_START);
    char *name = sdb__arena_alloc(owner, note.size);
    size_t size = 0;

    if (!name) return SDB_NOMEM;
    for (size_t i = first; i + strlen(SHAPE_NOTE_END) < note.size; i++) {
        name[size++] = note.text[i];
        i += note.text[i] == '*';
    }
    name[size] = '\0';
    return sdb__nested_type_parse(owner, name, out);
}

sdb_status sdb__note_apply(struct arena *owner, struct token note, struct strict *type)
{
    struct strict shape = {0};
    sdb_status status;

    if (note_starts_with(note, UNDECIDED_NOTE)) {
        if (type->type == STRICT_ANY) type->places = PLACES_OF_UNDECIDED;
        if (type->type == STRICT_DECIMAL && !type->precision) type->flags |= DECIMAL_UNDECIDED;
    }
    if (type->type != STRICT_JSON || !note_starts_with(note, SHAPE_NOTE_START)) return SDB_OK;
    ASIDE(status = read_shape_note(owner, note, &shape));
    if (status == SDB_OK) *type = json_with_shape(shape);
    return status == SDB_NOMEM ? SDB_NOMEM : SDB_OK;
}

void sdb__note_write(struct sql_text *text, struct strict type)
{
    if (strict_is_undecided(type) || strict_is_undecided_decimal(type))
        sdb__text_add(text, UNDECIDED_NOTE " ");
    if (!strict_has_shape(type)) return;
    sdb__text_add(text, SHAPE_NOTE_START);
    for (const char *at = sdb__strict_base_name(json_shape_of(type)); *at; at++)
        sdb__text_add_bytes(text, *at == '*' ? "*\\" : at, *at == '*' ? 2 : 1);
    sdb__text_add(text, SHAPE_NOTE_END " ");
}
