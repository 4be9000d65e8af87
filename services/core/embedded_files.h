/* SPDX-License-Identifier: Apache-2.0 */
/* embedded_files.h: serves the files of a web page that the build has embedded. */
#ifndef SDB_SERVICES_CORE_EMBEDDED_FILES_H
#define SDB_SERVICES_CORE_EMBEDDED_FILES_H

#include "services/core/api.h"

/* services/console/embed.sh generates arrays of these, which end with a NULL name. */
struct embedded_file {
    const char *name; /* without a directory */
    const char *start, *end;
};

/*
 * Replies with the file that the route's argument names, or else its first capture, under a content
 * security policy. If there is no such file, it returns false and leaves the request unfinished.
 */
bool sdb__embedded_send(struct api_request *request, const struct embedded_file *files,
                        const char *policy);

#endif
