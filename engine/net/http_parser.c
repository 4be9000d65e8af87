/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/net/http_parser.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"

enum { MAX_METHOD = 32, MAX_CHUNK_DIGITS = 16, MAX_CHUNK_OVERHEAD = 16 * 1024 };

/* While fewer bytes than this have arrived, each new byte is checked at once. */
enum { EAGER_BYTES = 64 };

struct parser {
    const uint8_t *start, *at, *end;
    struct http_head *head;
    bool is_request;
    bool has_coding, has_other_coding, wants_keep_alive, has_bad_expectation;
};

static bool is_token_byte(uint8_t c)
{
    /* Bits of the ASCII codes of letters, digits and !#$%&'*+-.^_`|~ */
    static const uint64_t tokens[4] = {0x03ff6cfa00000000, 0x57ffffffc7fffffe, 0, 0};

    return ascii_is_lower(c) || tokens[c >> 6] >> (c & 63) & 1;
}

static bool is_value_byte(uint8_t c) { return c >= ' ' ? c != 0x7f : c == '\t'; }

static bool is_blank(int c) { return c == ' ' || c == '\t'; }

static const uint8_t *skip_token(const uint8_t *at, const uint8_t *end)
{
    while (at < end && is_token_byte(*at)) at++;
    return at;
}

static const uint8_t *skip_value(const uint8_t *at, const uint8_t *end)
{
    const uint64_t ones = 0x0101010101010101;

    for (; end - at >= 8; at += 8) { /* until a word has a byte below 0x20, or 0x7f */
        uint64_t word = get_u64(at);

        if (((word - ones * 0x20) | ((word ^ ones * 0x7f) - ones)) & ~word & ones * 0x80) break;
    }
    while (at < end && is_value_byte(*at)) at++;
    return at;
}

bool sdb__http_is_token(const char *text)
{
    const uint8_t *at = (const uint8_t *)text, *end = at + strlen(text);

    return at < end && skip_token(at, end) == end;
}

bool sdb__http_is_field_value(const char *text)
{
    const uint8_t *at = (const uint8_t *)text, *end = at + strlen(text);

    return skip_value(at, end) == end;
}

static inline bool equals(const char *text, size_t size, const char *name)
{
    return size == strlen(name) && ascii_ncasecmp(text, name, size) == 0;
}

/* Reads the next non-empty element of a comma-separated list. Returns its size, or 0. */
static size_t next_element(const char **cursor, const char *end, const char **out_element)
{
    const char *at = *cursor, *stop;

    while (at < end && (is_blank(*at) || *at == ',')) at++;
    for (stop = at; stop < end && *stop != ',';) stop++;
    *cursor = stop;
    while (stop > at && is_blank(stop[-1])) stop--;
    *out_element = at;
    return (size_t)(stop - at);
}

bool sdb__http_has_token(const char *list, const char *token)
{
    const char *end = list ? list + strlen(list) : NULL, *element;
    size_t size;

    while (list && (size = next_element(&list, end, &element)))
        if (equals(element, size, token)) return true;
    return false;
}

const char *sdb__http_find_header(const struct http_header *headers, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (headers[i].name[0] == name[0] && strcmp(headers[i].name, name) == 0)
            return headers[i].value;
    return NULL;
}

/* Heads */

static int refuse(struct parser *p, int status, const char *error)
{
    p->head->error = error;
    return status;
}

static struct http_span span_of(const struct parser *p, const uint8_t *from, const uint8_t *to)
{
    return (struct http_span){(uint32_t)(from - p->start), (uint32_t)(to - from)};
}

/* Matches literal text, in which '#' stands for a digit. */
static inline int expect(struct parser *p, const char *pattern, const char *error)
{
    for (; *pattern; pattern++, p->at++) {
        if (p->at == p->end) return HTTP_INCOMPLETE;
        if (*pattern == '#' ? !ascii_is_digit(*p->at) : *p->at != (uint8_t)*pattern)
            return refuse(p, 400, error);
    }
    return HTTP_COMPLETE;
}

static inline int expect_line_end(struct parser *p, const char *error)
{
    if (p->end - p->at >= 2 && memcmp(p->at, "\r\n", 2) == 0) {
        p->at += 2;
        return HTTP_COMPLETE;
    }
    if (p->is_request || p->at == p->end || *p->at != '\n') return expect(p, "\r\n", error);
    p->at++;
    p->head->wants_close = true;
    return HTTP_COMPLETE;
}

static int parse_version(struct parser *p)
{
    int result = expect(p, "HTTP/#.#", "expected an HTTP version");

    if (result != HTTP_COMPLETE) return result;
    if (p->at[-3] != '1') return refuse(p, 505, "only HTTP/1.0 and HTTP/1.1 are supported");
    p->head->minor_version = p->at[-1] != '0';
    return HTTP_COMPLETE;
}

static int parse_request_line(struct parser *p, size_t max_target)
{
    const uint8_t *from = p->at;
    size_t raw_count = 0;
    int result;

    p->at = skip_token(from, p->end);
    if (p->at - from > MAX_METHOD) return refuse(p, 501, "the method is longer than 32 bytes");
    if (p->at == p->end) return HTTP_INCOMPLETE;
    if (p->at == from || *p->at != ' ') return refuse(p, 400, "invalid method");
    p->head->method = span_of(p, from, p->at);
    from = ++p->at;
    while (p->at < p->end && *p->at > ' ' && *p->at < 0x7f) p->at++;
    for (; p->at < p->end && *p->at > ' ' && *p->at != 0x7f; p->at++) raw_count += *p->at >> 7;
    p->head->is_target_raw = raw_count > 0;
    if ((size_t)(p->at - from) + 2 * raw_count > max_target)
        return refuse(p, 414, "the URL is too long");
    if (p->at == p->end) return HTTP_INCOMPLETE;
    if (p->at == from || *p->at != ' ') return refuse(p, 400, "invalid request target");
    p->head->target = span_of(p, from, p->at++);
    result = parse_version(p);
    return result != HTTP_COMPLETE ? result : expect(p, "\r\n", "expected CRLF after the version");
}

static int parse_status_line(struct parser *p)
{
    int result = parse_version(p);

    if (result == HTTP_COMPLETE) result = expect(p, " ###", "invalid status code");
    if (result != HTTP_COMPLETE) return result;
    p->head->status = (p->at[-3] - '0') * 100 + (p->at[-2] - '0') * 10 + (p->at[-1] - '0');
    if (p->head->status < 100) return refuse(p, 400, "invalid status code");
    if (p->at < p->end && *p->at == ' ') p->at = skip_value(p->at, p->end);
    return expect_line_end(p, "invalid status line");
}

static int read_length(struct parser *p, const char *value, size_t size)
{
    uint64_t length = 0;

    if (!size) return refuse(p, 400, "invalid Content-Length");
    for (size_t i = 0; i < size; i++) {
        if (!ascii_is_digit(value[i])) return refuse(p, 400, "invalid Content-Length");
        if (length >= INT64_MAX / 10) return refuse(p, 413, "Content-Length is too large");
        length = length * 10 + (uint64_t)(value[i] - '0');
    }
    if (p->head->has_length && (p->is_request || p->head->content_length != length))
        return refuse(p, 400, "more than one Content-Length");
    p->head->has_length = true;
    p->head->content_length = length;
    return HTTP_COMPLETE;
}

/* RFC 9110, 8.6: a list such as "42, 42" is one length. */
static int read_lengths(struct parser *p, const char *value, size_t size)
{
    const char *end = value + size, *element;
    int result;

    if (p->is_request) return read_length(p, value, size);
    size = next_element(&value, end, &element);
    do result = read_length(p, element, size);
    while (result == HTTP_COMPLETE && (size = next_element(&value, end, &element)));
    return result;
}

static int read_codings(struct parser *p, const char *value, size_t size)
{
    const char *end = value + size, *coding;

    if (!p->is_request && equals(value, size, "identity")) { /* RFC 2616: no coding */
        p->head->wants_close = true;
        return HTTP_COMPLETE;
    }
    p->has_coding = true;
    if (!size) return refuse(p, 400, "empty Transfer-Encoding");
    while ((size = next_element(&value, end, &coding))) {
        if (p->head->is_chunked) return refuse(p, 400, "chunked must be the last transfer coding");
        p->head->is_chunked = equals(coding, size, "chunked");
        p->has_other_coding |= !p->head->is_chunked;
    }
    return HTTP_COMPLETE;
}

static void read_connection(struct parser *p, const char *value, size_t size)
{
    const char *end = value + size, *option;

    while ((size = next_element(&value, end, &option))) {
        p->head->wants_close |= equals(option, size, "close");
        p->wants_keep_alive |= equals(option, size, "keep-alive");
    }
}

static int interpret_field(struct parser *p, struct http_span name_span, struct http_span span)
{
    const char *name = (const char *)p->start + name_span.at;
    const char *value = (const char *)p->start + span.at;

    if (equals(name, name_span.size, "content-length")) return read_lengths(p, value, span.size);
    if (equals(name, name_span.size, "transfer-encoding")) return read_codings(p, value, span.size);
    if (equals(name, name_span.size, "connection")) read_connection(p, value, span.size);
    if (!p->is_request) return HTTP_COMPLETE;
    if (equals(name, name_span.size, "host")) {
        if (p->head->host_field >= 0) return refuse(p, 400, "more than one Host");
        p->head->host_field = (int)p->head->field_count;
    } else if (equals(name, name_span.size, "expect") && p->head->minor_version) {
        p->head->expects_continue = true;
        p->has_bad_expectation |= !equals(value, span.size, "100-continue");
    }
    return HTTP_COMPLETE;
}

/* Extends a response's value over the lines that continue it (RFC 9112, 5.2). */
static int read_folds(struct parser *p, const uint8_t **from, const uint8_t **to)
{
    int result = HTTP_COMPLETE;

    while (result == HTTP_COMPLETE && p->at < p->end && is_blank(*p->at)) {
        const uint8_t *start, *stop;

        p->head->has_folds = p->head->wants_close = true;
        while (p->at < p->end && is_blank(*p->at)) p->at++;
        start = p->at;
        stop = p->at = skip_value(start, p->end);
        if (stop > start && *from == *to) *from = start;
        if (stop > start) *to = stop;
        result = expect_line_end(p, "invalid character in a header value");
    }
    return result == HTTP_COMPLETE && p->at == p->end ? HTTP_INCOMPLETE : result;
}

/* After the token at the start of a response's line. Returns false if the name is not valid. */
static bool skip_to_colon(struct parser *p)
{
    bool is_valid = true;

    p->head->wants_close = true;
    for (; p->at < p->end && *p->at != ':' && is_value_byte(*p->at); p->at++)
        is_valid &= is_blank(*p->at);
    return is_valid;
}

static int parse_field(struct parser *p)
{
    struct http_head *head = p->head;
    const uint8_t *from = p->at, *to;
    struct http_span name, value;
    int result;

    if (head->field_count == HTTP_MAX_HEADERS) return refuse(p, 431, "more than 100 header fields");
    p->at = skip_token(from, p->end);
    name = span_of(p, from, p->at);
    if (!p->is_request && p->at < p->end && *p->at != ':' && !skip_to_colon(p)) name.size = 0;
    if (p->at == p->end) return HTTP_INCOMPLETE;
    if (p->at == from || *p->at++ != ':') return refuse(p, 400, "invalid header name");
    while (p->at < p->end && is_blank(*p->at)) p->at++;
    from = p->at;
    to = p->at = skip_value(from, p->end);
    result = expect_line_end(p, "invalid character in a header value");
    if (result == HTTP_COMPLETE && !p->is_request) result = read_folds(p, &from, &to);
    if (result != HTTP_COMPLETE || !name.size) return result;
    while (to > from && is_blank(to[-1])) to--;
    value = span_of(p, from, to);
    result = interpret_field(p, name, value);
    head->fields[head->field_count].name = name;
    head->fields[head->field_count++].value = value;
    return result;
}

static int check_head(struct parser *p)
{
    struct http_head *head = p->head;

    if (p->has_coding) {
        if (head->has_length && !p->is_request) { /* RFC 9112, 6.3 */
            head->has_length = false;
            head->content_length = 0;
            head->wants_close = true;
        }
        if (head->has_length && !MUTANT(http_accepts_length_with_chunked))
            return refuse(p, 400, "both Content-Length and Transfer-Encoding");
        if (!head->minor_version) return refuse(p, 400, "Transfer-Encoding in HTTP/1.0");
        if (!head->is_chunked) return refuse(p, 400, "chunked must be the last transfer coding");
        if (p->has_other_coding) return refuse(p, 501, "only the chunked coding is supported");
    }
    if (p->has_bad_expectation) return refuse(p, 417, "only Expect: 100-continue is supported");
    if (!head->minor_version && !p->wants_keep_alive) head->wants_close = true;
    head->size = (size_t)(p->at - p->start);
    return HTTP_COMPLETE;
}

static int parse_lines(struct parser *p, size_t max_target)
{
    int result = p->is_request ? parse_request_line(p, max_target) : parse_status_line(p);

    while (result == HTTP_COMPLETE) {
        if (p->at == p->end) return HTTP_INCOMPLETE;
        if (*p->at == '\r' || (*p->at == '\n' && !p->is_request)) break;
        result = parse_field(p);
    }
    if (result == HTTP_COMPLETE) result = expect_line_end(p, "expected LF after CR");
    return result == HTTP_COMPLETE ? check_head(p) : result;
}

/* Keeps the cost of a head that arrives byte by byte near one pass per line. */
static bool is_worth_parsing(const uint8_t *data, size_t size, const struct http_limits *limits,
                             size_t examined)
{
    if (examined < EAGER_BYTES || size >= limits->max_head) return true;
    if (size > limits->max_target && examined <= limits->max_target + MAX_METHOD + 1) return true;
    return memchr(data + examined, '\n', size - examined) != NULL;
}

static int parse_head(struct parser *p, size_t size, const struct http_limits *limits,
                      size_t *examined)
{
    int result = HTTP_INCOMPLETE;

    if (is_worth_parsing(p->start, size, limits, *examined)) {
        memset(p->head, 0, offsetof(struct http_head, fields));
        p->head->host_field = -1;
        p->at = p->start;
        p->end = p->start + (size < limits->max_head ? size : limits->max_head);
        result = parse_lines(p, limits->max_target);
    }
    if (result == HTTP_INCOMPLETE && size >= limits->max_head)
        result = refuse(p, 431, "the headers are too large");
    *examined = result == HTTP_INCOMPLETE ? size : 0;
    return result;
}

int sdb__http_parse_request(const uint8_t *data, size_t size, const struct http_limits *limits,
                            size_t *examined, struct http_head *out_head)
{
    struct parser p = {.start = data, .head = out_head, .is_request = true};

    return parse_head(&p, size, limits, examined);
}

int sdb__http_parse_response(const uint8_t *data, size_t size, const struct http_limits *limits,
                             size_t *examined, struct http_head *out_head)
{
    struct parser p = {.start = data, .head = out_head};

    return parse_head(&p, size, limits, examined);
}

size_t sdb__http_escape_target(const char *target, char *out)
{
    size_t size = 0;

    for (const uint8_t *at = (const uint8_t *)target; *at; at++) {
        out[size++] = (char)(*at < 0x80 ? *at : '%');
        if (*at < 0x80) continue;
        out[size++] = "0123456789ABCDEF"[*at >> 4];
        out[size++] = "0123456789ABCDEF"[*at & 15];
    }
    out[size] = '\0';
    return size;
}

size_t sdb__http_empty_lines(const uint8_t *data, size_t size)
{
    size_t at = 0;

    while (size - at >= 2 && data[at] == '\r' && data[at + 1] == '\n') at += 2;
    return at;
}

void sdb__http_index_headers(const struct http_head *head, char *copy,
                             struct http_header *out_headers)
{
    for (size_t i = 0; i < head->field_count; i++) {
        char *name = copy + head->fields[i].name.at, *value = copy + head->fields[i].value.at;
        size_t name_size = head->fields[i].name.size;

        for (size_t j = 0; j < name_size; j++) name[j] = (char)ascii_to_lower(name[j]);
        name[name_size] = '\0';
        value[head->fields[i].value.size] = '\0';
        for (char *at = value; head->has_folds && *at; at++)
            if (*at == '\r' || *at == '\n') *at = ' ';
        out_headers[i] = (struct http_header){name, value};
    }
}

/* Bodies */

struct http_body sdb__http_request_body(const struct http_head *head)
{
    if (head->is_chunked) return (struct http_body){.state = BODY_CHUNK_SIZE};
    return (struct http_body){.state = head->content_length ? BODY_FIXED : BODY_DONE,
                              .remaining = head->content_length};
}

struct http_body sdb__http_response_body(const struct http_head *head, bool answers_head)
{
    if (answers_head || head->status < 200 || head->status == 204 || head->status == 304)
        return (struct http_body){.state = BODY_DONE};
    if (!head->is_chunked && !head->has_length) return (struct http_body){.state = BODY_UNTIL_EOF};
    if (head->is_chunked) return (struct http_body){.state = BODY_CHUNK_SIZE, .is_response = true};
    return sdb__http_request_body(head);
}

static size_t invalid_body(struct http_body *body, const char *error)
{
    body->state = BODY_INVALID;
    body->error = error;
    return 0;
}

/* Returns the end of the quoted string whose opening quote is at `at`, or NULL. */
static const uint8_t *skip_quoted(const uint8_t *at, const uint8_t *end)
{
    for (at++; at < end; at++) {
        if (*at == '"') return at + 1;
        if (*at == '\\' && ++at == end) break;
    }
    return NULL;
}

static const uint8_t *skip_blanks(const uint8_t *at, const uint8_t *end)
{
    while (at < end && is_blank(*at)) at++;
    return at;
}

/* Matches any number of ;name, ;name=token and ;name="text", with blanks around ';' and '='. */
static bool are_extensions(const uint8_t *at, const uint8_t *end)
{
    while (at < end) {
        const uint8_t *from = skip_blanks(at, end);

        if (from == end || *from != ';') return false;
        from = skip_blanks(from + 1, end);
        at = skip_token(from, end);
        if (at == from) return false;
        from = skip_blanks(at, end);
        if (from == end || *from != '=') continue;
        from = skip_blanks(from + 1, end);
        at = from < end && *from == '"' ? skip_quoted(from, end) : skip_token(from, end);
        if (!at || at == from) return false;
    }
    return true;
}

/* In a response, anything may follow a blank or a semicolon. */
static bool may_follow_size(const struct http_body *body, const uint8_t *at, const uint8_t *end)
{
    return body->is_response ? at == end || is_blank(*at) || *at == ';' : are_extensions(at, end);
}

/* Both line readers return the bytes that count as overhead. */
static size_t read_chunk_size(struct http_body *body, const uint8_t *line, const uint8_t *end)
{
    const uint8_t *at = line;

    for (; at < end && at - line < MAX_CHUNK_DIGITS && ascii_is_xdigit(*at); at++)
        body->remaining = body->remaining << 4 | (uint64_t)ascii_hex_value(*at);
    if (at == line || body->remaining > INT64_MAX || !may_follow_size(body, at, end))
        return invalid_body(body, "invalid chunk size or extension");
    body->overhead = body->is_response || body->remaining >= body->overhead
                         ? 0 : body->overhead - (uint32_t)body->remaining;
    body->state = body->remaining ? BODY_CHUNK_DATA : BODY_TRAILER;
    return (size_t)(end - at);
}

static size_t read_trailer(struct http_body *body, const uint8_t *line, const uint8_t *end)
{
    const uint8_t *at = skip_token(line, end);

    if (line == end)
        body->state = BODY_DONE;
    else if (!body->is_response && (at == line || at == end || *at != ':'))
        return invalid_body(body, "invalid trailer field");
    return (size_t)(end - line);
}

static size_t read_line(struct http_body *body, const uint8_t *data, size_t size)
{
    static const char too_long[] = "chunk extensions and trailers exceed 16 KiB";
    const uint8_t *end = skip_value(data, data + size);
    size_t line_size = (size_t)(end - data), end_size = 2, overhead = 0;

    if (line_size > MAX_CHUNK_OVERHEAD + MAX_CHUNK_DIGITS) return invalid_body(body, too_long);
    if (body->state == BODY_CHUNK_END && line_size)
        return invalid_body(body, "a chunk is longer than its size");
    if (line_size == size || (*end == '\r' && line_size + 1 == size)) return 0;
    if (body->is_response && *end == '\n') end_size = 1;
    else if (end[0] != '\r' || end[1] != '\n') return invalid_body(body, "invalid chunk framing");
    if (body->state == BODY_CHUNK_END)
        body->state = BODY_CHUNK_SIZE;
    else if (body->state == BODY_CHUNK_SIZE)
        overhead = read_chunk_size(body, data, end);
    else
        overhead = read_trailer(body, data, end);
    body->overhead += (uint32_t)overhead;
    if (body->overhead > MAX_CHUNK_OVERHEAD) return invalid_body(body, too_long);
    return body->state == BODY_INVALID ? 0 : line_size + end_size;
}

size_t sdb__http_body_next(struct http_body *body, const uint8_t *data, size_t size,
                           size_t *out_piece_size)
{
    *out_piece_size = 0;
    switch (body->state) {
    case BODY_DONE:
    case BODY_INVALID:
        return 0;
    case BODY_UNTIL_EOF:
        return *out_piece_size = size;
    case BODY_FIXED:
    case BODY_CHUNK_DATA:
        if (size > body->remaining) size = (size_t)body->remaining;
        body->remaining -= size;
        if (!body->remaining) body->state = body->state == BODY_FIXED ? BODY_DONE : BODY_CHUNK_END;
        return *out_piece_size = size;
    default:
        return read_line(body, data, size);
    }
}
