/* SPDX-License-Identifier: Apache-2.0 */
/* packed_rows.c: see packed_rows.h. */
#include "sql-lite-frontend/parse/packed_rows.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/grammar.h"
#include "sql-lite-frontend/parse/literal.h"

enum { BLOCK_VALUES = 256 }; /* about; a block has at least one row */

static const char *skip_blanks(const char *at, const char *end)
{
    while (at < end && (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r')) at++;
    return at;
}

/* Advances *at past `sign` if that comes next. */
static bool take_sign(const char **at, const char *end, char sign)
{
    const char *next = skip_blanks(*at, end);

    if (next == end || *next != sign) return false;
    *at = next + 1;
    return true;
}

/* SDB_END: no row of `width` plain literals is at *at. */
static sdb_status read_row(struct parse *p, const char **at, unsigned width, struct value *out)
{
    for (unsigned i = 0; i < width; i++) {
        struct literal literal;

        if (!take_sign(at, p->end, i ? ',' : '(') ||
            !sdb__literal_scan(skip_blanks(*at, p->end), p->end, &literal))
            return SDB_END;
        *at = literal.token.text + literal.token.size;
        if ((size_t)(*at - p->text) > p->most_bytes) return SDB_END;
        TRY(sdb__literal_decode(&literal, p->arena, &out[i]));
        if (value_is_bytes(&out[i]))
            sdb__parse_count(p, SDB_LIMIT_VALUE_BYTES, out[i].size,
                             (uint32_t)(literal.token.text - p->text));
    }
    return take_sign(at, p->end, ')') && (size_t)(*at - p->text) <= p->most_bytes ? SDB_OK
                                                                                  : SDB_END;
}

/* Reads all rows after the comma that ends at p->at. SDB_END: the grammar must read them. */
static sdb_status read_rows(struct parse *p, struct packed_rows *rows)
{
    const unsigned capacity = BLOCK_VALUES / rows->width + 1;
    struct packed_block **link = &rows->first, *block = NULL;
    const char *at = p->at;
    struct token next;
    int code;

    do {
        if (!block || block->count == capacity) {
            block = sdb__arena_alloc(p->arena, sizeof *block + (size_t)capacity * rows->width *
                                                                   sizeof *block->values);
            if (!block) return SDB_NOMEM;
            *block = (struct packed_block){0};
            *link = block;
            link = &block->next;
        }
        TRY(read_row(p, &at, rows->width, block->values + (size_t)block->count++ * rows->width));
        rows->count++;
    } while (take_sign(&at, p->end, ','));
    rows->at = (uint32_t)(p->at - p->text);
    rows->end = (uint32_t)(at - p->text);
    code = sdb__token_next(&at, p->end, &next);
    return code == TOKEN_END || code == TK_SEMI || code == TK_ON || code == TK_RETURNING ? SDB_OK
                                                                                         : SDB_END;
}

static const struct packed_rows *pack(struct parse *p, unsigned width)
{
    struct packed_rows *rows = sdb__parse_alloc(p, sizeof *rows);
    sdb_status status;

    rows->width = width;
    status = read_rows(p, rows);
    if (status < SDB_OK) p->status = status;
    if (status != SDB_OK) return NULL;
    p->at = p->text + rows->end;
    return rows;
}

bool sdb__packer_note(struct row_packer *packer, struct parse *p, int code, int last)
{
    if (code == TK_LP) {
        if (!packer->depth++) packer->width = 1;
    } else if (packer->depth) {
        packer->depth -= code == TK_RP;
        packer->width += code == TK_COMMA && packer->depth == 1;
    } else if (!packer->is_in_values) {
        packer->is_in_values = code == TK_VALUES;
        packer->is_active = code != TK_SELECT && code != TK_WITH;
    } else if (code != TK_COMMA || last != TK_RP) {
        packer->is_active = false;
    } else if (++packer->rows == TREE_ROWS) {
        packer->is_active = false;
        packer->packed = pack(p, packer->width);
        return packer->packed != NULL;
    }
    return false;
}

void sdb__packed_rows_expand(struct parse *p, const struct packed_rows *packed,
                             struct select *values)
{
    const char *at = p->text + packed->at, *end = p->text + packed->end;
    struct token token, sign = {0};
    struct rows *row = values->values->last;
    int code;

    while (p->status == SDB_OK && (code = sdb__token_next(&at, end, &token)) != TOKEN_END) {
        if (code == TK_LP) {
            row = row->next = sdb__parse_alloc(p, sizeof *row);
        } else if (code == TK_MINUS) {
            sign = token;
        } else if (code != TK_COMMA && code != TK_RP) {
            struct expr *x = sdb__parse_literal(p, token);

            if (sign.text) x = sdb__parse_unary(p, OP_NEGATE, sign, x);
            sign.text = NULL;
            row->items = items_with(p, row->items, x);
        }
    }
    values->values->last = row;
}
