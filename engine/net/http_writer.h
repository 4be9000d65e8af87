/* SPDX-License-Identifier: Apache-2.0 */
/* http_writer.h: formatting that the HTTP server and client share. */
#ifndef SDB_ENGINE_NET_HTTP_WRITER_H
#define SDB_ENGINE_NET_HTTP_WRITER_H

#include "engine/base/mem.h"
#include "engine/net/http.h"

enum { HTTP_DATE_LINE_SIZE = sizeof "Date: Thu, 01 Jan 1970 00:00:00 GMT\r\n" - 1 };

/* Each returns the end of what it wrote. */
static inline char *http_put(char *to, const void *data, size_t size)
{
    if (size) memcpy(to, data, size);
    return to + size;
}

static inline char *http_put_text(char *to, const char *text)
{
    return http_put(to, text, strlen(text));
}

/* At most 20 bytes. */
char *sdb__http_put_number(char *to, uint64_t number);
/* Content-Length, or Transfer-Encoding for HTTP_UNKNOWN_LENGTH; at most 40 bytes. */
char *sdb__http_put_framing(char *to, uint64_t length);

void sdb__http_format_date_line(uint64_t unix_seconds, char out_line[HTTP_DATE_LINE_SIZE + 1]);

/* Appends "name: value\r\n". Refuses invalid text and the headers that frame a body. */
sdb_status sdb__http_append_header(const sdb_allocator *allocator, struct buffer *lines,
                                   const char *name, const char *value);

/* Writes one chunk; a size of 0 writes the last one. */
void sdb__http_write_chunk(struct net_stream *stream, const void *data, size_t size);

#endif
