/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/net/http_writer.h"

#include <stdio.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/http_parser.h"

const char *sdb__http_reason(int status)
{
    static const struct {
        int status;
        const char *reason;
    } reasons[] = {
        {200, "OK"},
        {100, "Continue"},
        {101, "Switching Protocols"},
        {201, "Created"},
        {202, "Accepted"},
        {204, "No Content"},
        {206, "Partial Content"},
        {301, "Moved Permanently"},
        {302, "Found"},
        {303, "See Other"},
        {304, "Not Modified"},
        {307, "Temporary Redirect"},
        {308, "Permanent Redirect"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {406, "Not Acceptable"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {410, "Gone"},
        {411, "Length Required"},
        {412, "Precondition Failed"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {416, "Range Not Satisfiable"},
        {417, "Expectation Failed"},
        {421, "Misdirected Request"},
        {422, "Unprocessable Content"},
        {426, "Upgrade Required"},
        {428, "Precondition Required"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {502, "Bad Gateway"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
        {505, "HTTP Version Not Supported"},
        {507, "Insufficient Storage"},
    };

    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
        if (reasons[i].status == status) return reasons[i].reason;
    return "Unknown";
}

static char *put_digits(char *to, uint64_t number, unsigned base)
{
    char digits[20];
    size_t at = sizeof digits;

    do {
        digits[--at] = "0123456789abcdef"[number % base];
        number /= base;
    } while (number);
    while (at < sizeof digits) *to++ = digits[at++];
    return to;
}

char *sdb__http_put_number(char *to, uint64_t number) { return put_digits(to, number, 10); }

char *sdb__http_put_framing(char *to, uint64_t length)
{
    if (length == HTTP_UNKNOWN_LENGTH) return http_put_text(to, "Transfer-Encoding: chunked\r\n");
    to = http_put_text(to, "Content-Length: ");
    return http_put_text(sdb__http_put_number(to, length), "\r\n");
}

void sdb__http_format_date_line(uint64_t unix_seconds, char out_line[HTTP_DATE_LINE_SIZE + 1])
{
    static const char days[7][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char months[12][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                       "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    time_t seconds = (time_t)unix_seconds;
    struct tm t = {0};

    (void)gmtime_r(&seconds, &t);
    (void)snprintf(out_line, HTTP_DATE_LINE_SIZE + 1,
                   "Date: %s, %02d %s %04d %02d:%02d:%02d GMT\r\n", days[t.tm_wday], t.tm_mday,
                   months[t.tm_mon], t.tm_year + 1900, t.tm_hour, t.tm_min, t.tm_sec);
}

sdb_status sdb__http_append_header(const sdb_allocator *allocator, struct buffer *lines,
                                   const char *name, const char *value)
{
    size_t name_size = strlen(name), value_size = strlen(value);
    size_t size = lines->size + name_size + value_size + 4;
    char *to;

    if (!sdb__http_is_token(name)) return FAIL(SDB_INVALID, "invalid header name");
    if (!sdb__http_is_field_value(value))
        return FAIL(SDB_INVALID, "the value of header %s contains a control character", name);
    if (!ascii_casecmp(name, "content-length") || !ascii_casecmp(name, "transfer-encoding"))
        return FAIL(SDB_INVALID, "header %s cannot be set; it follows from the body", name);
    TRY(sdb__buffer_reserve(allocator, lines, size < 256 ? 256 : size));
    to = http_put_text(http_put((char *)lines->data + lines->size, name, name_size), ": ");
    (void)http_put_text(http_put(to, value, value_size), "\r\n");
    lines->size = size;
    return SDB_OK;
}

void sdb__http_write_chunk(struct net_stream *stream, const void *data, size_t size)
{
    char line[20];
    const char *end = http_put_text(put_digits(line, size, 16), "\r\n");

    sdb__stream_write(stream, line, (size_t)(end - line));
    sdb__stream_write(stream, data, size);
    sdb__stream_write(stream, "\r\n", 2);
}
