/* SPDX-License-Identifier: Apache-2.0 */
/* uri_key.h: recognizes the parameters with which SQLCipher's file: URIs give a key. */
#ifndef SDB_ENGINE_TEXT_URI_KEY_H
#define SDB_ENGINE_TEXT_URI_KEY_H

#include <string.h>

#include "engine/text/percent.h"

/* Whether a decoded name is key, hexkey or textkey, in any case. */
static inline bool uri_is_key_parameter(const char *name)
{
    return !ascii_casecmp(name, "key") || !ascii_casecmp(name, "hexkey") ||
           !ascii_casecmp(name, "textkey");
}

/* Returns the first such parameter of a file: URI, or NULL. */
static inline const char *uri_find_key(const char *name)
{
    if (strncmp(name, "file:", strlen("file:")) != 0) return NULL;
    for (name += strcspn(name, "?#"); *name && *name != '#'; name += strcspn(name, "&#")) {
        const size_t size = strcspn(++name, "=&#");
        char decoded[sizeof "textkey" + 1] = "";

        for (size_t at = 0, count = 0; at < size && count < sizeof decoded - 1; count++)
            decoded[count] = (char)percent_next(name, size, &at, false);
        if (uri_is_key_parameter(decoded)) return name;
    }
    return NULL;
}

static inline bool uri_has_key(const char *name)
{
    return uri_find_key(name) != NULL;
}

#endif
