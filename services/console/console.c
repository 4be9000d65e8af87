/* SPDX-License-Identifier: Apache-2.0 */
/*
 * console.c: serves the files of the web console.
 *
 * The files are public and hold no data. The page asks for a token, and uses the same routes as any
 * other client. Its content security policy allows no inline script and no other origin.
 */
#include "services/console/console.h"

#include <stdio.h>

#include "engine/base/bytes.h"
#include "services/core/api.h"
#include "services/core/settings.h"

static const char policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' "
    "data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

static const char *content_type(const char *name)
{
    const char *extension = strrchr(name, '.');

    if (!strcmp(extension, ".js")) return "text/javascript; charset=utf-8";
    if (!strcmp(extension, ".css")) return "text/css; charset=utf-8";
    return !strcmp(extension, ".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

static void send_file(struct api_request *request, const struct console_file *file)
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

static void get_file(struct api_request *request)
{
    sdb_slice name = request->captures[0];

    if (request->route->argument)
        name = (sdb_slice){request->route->argument, strlen(request->route->argument)};
    for (const struct console_file *file = sdb__console_files; file->name; file++) {
        if (strlen(file->name) != name.size || memcmp(file->name, name.data, name.size) != 0)
            continue;
        send_file(request, file);
        return;
    }
    sdb__api_error(request, 404, SDB_NOTFOUND, "%s",
                   sdb__console_files[0].name
                       ? "the console has no such file"
                       : "sdb was built without the console, which needs CodeMirror and Chart.js");
}

static bool is_enabled(const sdb_server *server)
{
    return sdb__setting_number(server, "console") != 0;
}

static const struct setting settings[] = {
    {"console", SETTING_FLAG, "on", "Whether the web console is served at /.", 0, 0, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

static const struct route routes[] = {
    {"GET", "/", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ANY_QUERY, get_file, "index.html",
     .summary = "The web console", .reply = {"text/html", NULL}},
    {"GET", "/console/{file}", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ANY_QUERY, get_file, NULL,
     .summary = "A script or style sheet of the console", .reply = {"*/*", NULL}},
    {.method = NULL}};

const struct service sdb__service_console = {
    .name = "console", .settings = settings, .routes = routes, .is_enabled = is_enabled};
