/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parse_http.c: prints what the request parser finds in each file, for suite.sh.
 *
 * A line is a name and bytes in hexadecimal. The input is offered one byte at a time.
 */
#include <stdio.h>
#include <string.h>

#include "engine/net/http_parser.h"

static uint8_t input[65536];

static void print(const char *name, const void *data, size_t size)
{
    printf("%s ", name);
    for (size_t i = 0; i < size; i++) printf("%02x", ((const uint8_t *)data)[i]);
    putchar('\n');
}

static void print_head(const struct http_head *head, const uint8_t *data)
{
    print("method", data + head->method.at, head->method.size);
    print("url", data + head->target.at, head->target.size);
    print("version", head->minor_version ? "1.1" : "1.0", 3);
    for (size_t i = 0; i < head->field_count; i++) {
        print("header_field", data + head->fields[i].name.at, head->fields[i].name.size);
        print("header_value", data + head->fields[i].value.at, head->fields[i].value.size);
    }
    print("head", "", 0);
}

static void parse(size_t size)
{
    static const struct http_limits limits = {HTTP_DEFAULT_MAX_TARGET, HTTP_DEFAULT_MAX_HEAD};
    size_t used = 0, examined = 0, taken, piece;
    struct http_body body = {0};
    struct http_head head = {0};
    const char *error = NULL;

    for (size_t end = 0; end <= size && !error; end += !taken, used += taken) {
        if (body.state != BODY_DONE) {
            taken = sdb__http_body_next(&body, input + used, end - used, &piece);
            if (piece) print("body", input + used, piece);
            error = body.error;
        } else {
            int result;

            used += sdb__http_empty_lines(input + used, end - used);
            taken = 0;
            if (end - used == 1 && input[used] == '\r') continue;
            result = sdb__http_parse_request(input + used, end - used, &limits, &examined, &head);
            if (result > HTTP_INCOMPLETE) error = head.error;
            if (result != HTTP_COMPLETE) continue;
            print_head(&head, input + used);
            body = sdb__http_request_body(&head);
            taken = head.size;
        }
        if (!taken || body.state != BODY_DONE) continue;
        print("complete", "", 0);
        if (head.wants_close) break;
    }
    if (error) print("error", error, strlen(error));
}

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        FILE *file = fopen(argv[i], "rb");

        if (!file) return 2;
        print("file", "", 0);
        parse(fread(input, 1, sizeof input, file));
        (void)fclose(file);
    }
    return 0;
}
