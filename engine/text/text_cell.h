/* SPDX-License-Identifier: Apache-2.0 */
/* text_cell.h: a field of a CSV row or a member of a JSON object, before it gets a type. */
#ifndef SDB_ENGINE_TEXT_TEXT_CELL_H
#define SDB_ENGINE_TEXT_TEXT_CELL_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* JSON has no word for infinity, so exports write it as SQLite does. */
#define CELL_INFINITY "9.0e+999"

enum cell_kind {
    CELL_NULL,   /* JSON null, or a missing cell */
    CELL_PLAIN,  /* CSV, unquoted */
    CELL_QUOTED, /* CSV, without its quotes */
    CELL_STRING, /* JSON, without its quotes */
    CELL_NUMBER, /* JSON */
    CELL_TRUTH,  /* JSON true or false */
    CELL_NESTED, /* JSON array or object */
    CELL_BLOB,   /* JSON, decoded from base64 */
    CELL_LITERAL /* xlsx: a string from which no other type is inferred */
};

struct text_cell {
    const char *text;
    uint32_t size;
    uint8_t kind;    /* enum cell_kind */
    bool is_escaped; /* the text still has doubled quotes, or JSON escapes */
};

enum scan_result {
    SCAN_DONE,
    SCAN_MORE, /* the text ends before the row does */
    SCAN_BAD,  /* the row is malformed */
    SCAN_LIMIT /* too many columns, or nested too deeply */
};

static inline bool cell_equals(const struct text_cell *cell, const char *text)
{
    return cell->size == strlen(text) && memcmp(cell->text, text, cell->size) == 0;
}

/* Drops spaces and tabs around the text. */
static inline struct text_cell cell_trimmed(struct text_cell c)
{
    while (c.size && (*c.text == ' ' || *c.text == '\t')) c.text++, c.size--;
    while (c.size && (c.text[c.size - 1] == ' ' || c.text[c.size - 1] == '\t')) c.size--;
    return c;
}

#endif
