/* SPDX-License-Identifier: Apache-2.0 */
/* file_uri.c: parses file: URIs (file_uri.h). */
#include "tools/shell/file_uri.h"

#include <sdb/db.h>
#include <string.h>

#include "engine/platform/os.h"
#include "engine/text/percent.h"
#include "tools/common/encode.h"

/* Decodes the text up to one of `ends`. Returns where it stopped, or NULL at %00. */
static const char *decode(const char *at, const char *ends, struct bytebuf *out)
{
    for (; *at && !strchr(ends, *at); at++) {
        const int byte = percent_escape_at(at, strnlen(at, 3));

        if (byte < 0) {
            bytebuf_add_byte(out, *at);
            continue;
        }
        if (!byte) return NULL;
        bytebuf_add_byte(out, (char)byte);
        at += 2;
    }
    return at;
}

/* An unknown parameter is an error, since a misspelt mode=ro would otherwise allow writes. */
static const char *apply(const char *parameter, struct bytebuf *path, unsigned *flags)
{
    static const char *const without_effect[] = {"mode=rwc", "immutable=0", "cache=shared",
                                                 "cache=private", "nolock=0", ("vfs=" OS_VFS), ""};

    if (strcmp(parameter, "mode=ro") == 0 || strcmp(parameter, "immutable=1") == 0) {
        *flags |= SDB_OPEN_READONLY;
    } else if (strcmp(parameter, "mode=rw") == 0) {
        *flags |= SDB_OPEN_MUST_EXIST;
    } else if (strcmp(parameter, "sdb_no_log=1") == 0) {
        *flags |= SDB_OPEN_NO_LOG;
    } else if (strcmp(parameter, "mode=memory") == 0) {
        bytebuf_clear(path);
    } else {
        for (size_t i = 0; i < sizeof without_effect / sizeof *without_effect; i++)
            if (strcmp(parameter, without_effect[i]) == 0) return NULL;
        return "unsupported URI parameter; use mode=ro|rw|rwc|memory, immutable=1, sdb_no_log=1 "
               "or cache";
    }
    return NULL;
}

const char *file_uri_parse(const char *uri, struct bytebuf *path, unsigned *flags)
{
    const char *at = uri + strlen("file:"), *problem = NULL;
    struct bytebuf parameter = {0};

    if (strncmp(at, "//", 2) == 0) {
        at += strncmp(at, "//localhost/", 12) == 0 ? 11 : 2;
        if (*at != '/') return "the host of a file: URI must be empty or localhost";
    }
    at = decode(at, "?#", path);
    while (at && *at && *at != '#' && !problem) {
        bytebuf_clear(&parameter);
        at = decode(at + 1, "&#", &parameter);
        problem = parameter.failed ? "out of memory" : apply(bytebuf_text(&parameter), path, flags);
    }
    bytebuf_done(&parameter);
    if (!at) return "a file: URI cannot contain %00";
    if (!path->size) bytebuf_add_text(path, ":memory:");
    return path->failed ? "out of memory" : problem;
}
