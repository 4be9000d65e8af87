/* SPDX-License-Identifier: Apache-2.0 */
/*
 * console.c: serves the files of the web console.
 *
 * The files are public and hold no data. The page asks for a token, and uses the same routes as any
 * other client. Its content security policy allows no inline script and no other origin.
 */
#include "services/console/console.h"

#include "services/core/settings.h"

static const char policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' "
    "data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

static void get_file(struct api_request *request)
{
    if (sdb__embedded_send(request, sdb__console_files, policy)) return;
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
