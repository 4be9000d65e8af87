/* SPDX-License-Identifier: Apache-2.0 */
/* embedded_files.c: finds an embedded file, and sends it with an ETag. */
#include "services/core/embedded_files.h"

#include <stdio.h>

#include "engine/base/bytes.h"

static const char *content_type(const char *name)
{
    const char *extension = strrchr(name, '.');

    if (!strcmp(extension, ".js")) return "text/javascript; charset=utf-8";
    if (!strcmp(extension, ".css")) return "text/css; charset=utf-8";
    return !strcmp(extension, ".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

static void send_file(struct api_request *request, const struct embedded_file *file,
                      const char *policy)
{
    struct http_request *http = request->http;
    const char *known = http_request_header(http, "if-none-match");
    size_t size = (size_t)(file->end - file->start);
    char tag[24];

    (void)snprintf(tag, sizeof tag, "\"%016llx\"",
                   (unsigned long long)sdb__digest(file->start, size, 0));
    (void)sdb__http_add_header(http, "Content-Security-Policy", policy);
    (void)sdb__http_add_header(http, "Referrer-Policy", "no-referrer");
    (void)sdb__http_add_header(http, "Cache-Control", "no-cache");
    (void)sdb__http_add_header(http, "ETag", tag);
    if (sdb__http_has_token(known, tag)) sdb__http_reply(http, 304, NULL, NULL, 0);
    else sdb__http_reply(http, 200, content_type(file->name), file->start, size);
}

bool sdb__embedded_send(struct api_request *request, const struct embedded_file *files,
                        const char *policy)
{
    sdb_slice name = request->captures[0];

    if (request->route->argument)
        name = (sdb_slice){request->route->argument, strlen(request->route->argument)};
    for (const struct embedded_file *file = files; file->name; file++) {
        if (strlen(file->name) != name.size || memcmp(file->name, name.data, name.size) != 0)
            continue;
        send_file(request, file, policy);
        return true;
    }
    return false;
}
