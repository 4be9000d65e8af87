/* SPDX-License-Identifier: Apache-2.0 */
/* form_parser.c: splits a form at its delimiters, and reads the head of each part. */
#include "services/objects/s3/form_parser.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"

/*
 * Finds `name` among the "; name=value" parameters of a header line. Browsers do not escape
 * backslashes, so a quoted value ends at the next quote.
 */
static bool find_parameter(const char *line, const char *name, sdb_slice *out_value)
{
    const size_t size = strlen(name);

    for (const char *at = line; *(at += strcspn(at, ";\r")) == ';';) {
        bool is_wanted, is_quoted;
        size_t length;

        at += 1 + strspn(at + 1, " \t");
        is_wanted = ascii_ncasecmp(at, name, size) == 0 && at[size] == '=';
        at += strcspn(at, "=;\r");
        if (*at != '=') continue;
        is_quoted = *++at == '"';
        at += is_quoted;
        length = strcspn(at, is_quoted ? "\"\r" : "; \t\r");
        if (is_quoted && at[length] != '"') return false;
        *out_value = (sdb_slice){at, length};
        if (is_wanted) return true;
        at += length;
    }
    return false;
}

sdb_status sdb__form_init(struct form_parser *parser, const char *content_type)
{
    static const char type[] = "multipart/form-data";
    sdb_slice boundary;

    if (!content_type || ascii_ncasecmp(content_type, type, sizeof type - 1) != 0 ||
        !find_parameter(content_type, "boundary", &boundary) || !boundary.size ||
        boundary.size > FORM_BOUNDARY_MAX)
        return FAIL(SDB_INVALID, "a form must be %s, with a boundary of 1 to %d characters", type,
                    FORM_BOUNDARY_MAX);
    memset(parser, 0, offsetof(struct form_parser, text));
    memcpy(parser->delimiter, "\r\n--", sizeof "\r\n--");
    memcpy(parser->delimiter + 4, boundary.data, boundary.size);
    parser->delimiter_size = 4 + boundary.size;
    parser->matched = 2; /* the first delimiter needs no line end before it */
    return SDB_OK;
}

static void skip_input(sdb_slice *input, size_t size)
{
    assert(size <= input->size);
    *input = (sdb_slice){(const char *)input->data + size, input->size - size};
}

/*
 * Returns the bytes before the next delimiter, and true once that is consumed. Only the first byte
 * of a delimiter is a CR, so no match can begin inside a failed one.
 */
static bool scan_to_delimiter(struct form_parser *p, sdb_slice *input, sdb_slice *out_bytes)
{
    const char *data = input->data, *found;
    size_t size = p->delimiter_size - p->matched;

    if (size > input->size) size = input->size;
    if (memcmp(data, p->delimiter + p->matched, size) == 0) {
        skip_input(input, size);
        p->matched = (p->matched + size) % p->delimiter_size;
        return !p->matched;
    }
    if (p->matched) {
        *out_bytes = (sdb_slice){p->delimiter, p->matched};
        p->matched = 0;
        return false;
    }
    found = memmem(data, input->size, p->delimiter, p->delimiter_size);
    if (!found) found = memrchr(data + input->size - size + 1, '\r', size - 1);
    *out_bytes = (sdb_slice){data, found ? (size_t)(found - data) : input->size};
    skip_input(input, out_bytes->size);
    return false;
}

static sdb_status form_too_long(void)
{
    return FAIL(SDB_LIMIT, "a form has at most %d fields, and %d bytes before and after its file",
                FORM_FIELDS_MAX, FORM_TEXT_MAX);
}

static sdb_status keep_bytes(struct form_parser *p, sdb_slice bytes)
{
    if (bytes.size > FORM_TEXT_MAX - p->used) return form_too_long();
    if (bytes.size) memcpy(p->text + p->used, bytes.data, bytes.size);
    p->used += bytes.size;
    return SDB_OK;
}

/* Terminates the current item, and starts the next. */
static sdb_status end_item(struct form_parser *p, char **out_text)
{
    const size_t size = p->used - p->start;

    *out_text = p->text + p->start;
    if (memchr(*out_text, '\0', size) || !utf8_is_valid(*out_text, size))
        return FAIL(SDB_INVALID, "the fields of a form must be UTF-8 without NUL");
    TRY(keep_bytes(p, (sdb_slice){"", 1}));
    p->start = p->used;
    return SDB_OK;
}

static char *terminate_in(char *head, sdb_slice value)
{
    char *text = head + ((const char *)value.data - head);

    text[value.size] = '\0';
    return text;
}

static sdb_status end_head(struct form_parser *p)
{
    static const char label[] = "\r\ncontent-disposition:";
    sdb_slice name_value, filename;
    char *head, *line, *name;
    bool has_filename;

    TRY(end_item(p, &head));
    for (line = head; *line && ascii_ncasecmp(line, label, sizeof label - 1) != 0;) line++;
    if (!*line || !find_parameter(line + 2, "name", &name_value))
        return FAIL(SDB_INVALID, "each part of a form needs a Content-Disposition with a name");
    has_filename = find_parameter(line + 2, "filename", &filename);
    name = terminate_in(head, name_value);
    for (char *at = name; *at; at++) *at = (char)ascii_to_lower(*at);
    p->state = strcmp(name, "file") == 0 ? FORM_FILE : FORM_VALUE;
    if (p->state == FORM_FILE) {
        p->filename = has_filename ? terminate_in(head, filename) : "";
        p->overhead = 0;
        return SDB_OK;
    }
    if (form_field(p, name)) return FAIL(SDB_INVALID, "the form repeats the field %.64s", name);
    if (p->field_count == FORM_FIELDS_MAX) return form_too_long();
    p->fields[p->field_count].name = name;
    return SDB_OK;
}

/* A delimiter is followed by a line end or, if it is the last, by "--". */
static sdb_status end_delimiter(struct form_parser *p, char byte)
{
    if (!p->first_after_delimiter && (byte == '\r' || byte == '-')) {
        p->first_after_delimiter = byte;
        return SDB_OK;
    }
    if (!p->first_after_delimiter || byte != (p->first_after_delimiter == '-' ? '-' : '\n'))
        return FAIL(SDB_INVALID, "the form has text after a boundary");
    p->first_after_delimiter = '\0';
    p->state = p->filename || byte == '-' ? FORM_EPILOGUE : FORM_HEAD;
    return p->state == FORM_HEAD ? keep_bytes(p, (sdb_slice){"\r\n", 2}) : SDB_OK;
}

static sdb_status form_step(struct form_parser *p, sdb_slice *input, sdb_slice *out_content)
{
    const char *byte = input->data;
    sdb_slice bytes = {"", 0};
    bool has_ended;
    char *value;

    if (p->state == FORM_EPILOGUE) {
        skip_input(input, input->size);
        return SDB_OK;
    }
    if (p->state == FORM_DELIMITER || p->state == FORM_HEAD) {
        skip_input(input, 1);
        if (p->state == FORM_DELIMITER) return end_delimiter(p, *byte);
        TRY(keep_bytes(p, (sdb_slice){byte, 1}));
        has_ended = p->used - p->start >= 4 && memcmp(p->text + p->used - 4, "\r\n\r\n", 4) == 0;
        return has_ended ? end_head(p) : SDB_OK;
    }
    has_ended = scan_to_delimiter(p, input, &bytes);
    if (p->state == FORM_FILE) *out_content = bytes;
    if (p->state == FORM_VALUE) TRY(keep_bytes(p, bytes));
    if (p->state == FORM_VALUE && has_ended) {
        TRY(end_item(p, &value));
        p->fields[p->field_count++].value = value;
    }
    if (has_ended) p->state = FORM_DELIMITER;
    return SDB_OK;
}

sdb_status sdb__form_next(struct form_parser *parser, sdb_slice *input, sdb_slice *out_content)
{
    const bool is_in_file = parser->state == FORM_FILE;
    const size_t size = input->size;

    assert(size);
    *out_content = (sdb_slice){"", 0};
    TRY(form_step(parser, input, out_content));
    if (!is_in_file) parser->overhead += size - input->size;
    return parser->overhead > FORM_TEXT_MAX ? form_too_long() : SDB_OK;
}
