/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_uri.c: names of databases, and the options of their URIs (sqlite.org/uri).
 *
 * Idea: programs ask for options with nothing but the name that sqlite3_db_filename gave them. So
 *   the options stand behind it, and an empty key ends them:
 *
 *       /home/ann/app.db \0 mode \0 ro \0 colour \0 \0 \0         file:app.db?mode=ro&colour
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/percent.h"
#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- reading a URI ------------------------------------------------------------------------ */

/*
 * Copies up to one of the characters of `end`, with %XX as what it stands for; %00 ends what is
 * copied. Returns the place behind its NUL.
 */
static char *take_part(const char **at, const char *end, char *to)
{
    const char *from = *at, *stop = from + strcspn(from, end);

    for (; from < stop; from++, to++) {
        const int byte = percent_escape_at(from, (size_t)(stop - from));

        *to = (char)(byte < 0 ? *from : byte);
        if (!*to) break;
        if (byte > 0) from += 2;
    }
    *to = '\0';
    *at = stop;
    return to + 1;
}

char *shim_uri_read(const char *at)
{
    char *name = shim_new(2 * strlen(at) + 2), *to = name ? take_part(&at, "?#", name) : NULL;

    while (to && (*at == '?' || *at == '&')) {
        char *key = to;

        at++;
        to = take_part(&at, "=&#", to);
        if (*at == '=') at++;
        to = take_part(&at, "&#", to);
        if (!*key) to = key;
    }
    if (to) *to = '\0';
    return name;
}

/* ---- what programs ask -------------------------------------------------------------------- */

const char *sqlite3_uri_key(const char *name, int number)
{
    if (!name || number < 0) return NULL;
    for (name = shim_behind(name); *name && number; number--) name = shim_behind(shim_behind(name));
    return *name ? name : NULL;
}

const char *sqlite3_uri_parameter(const char *name, const char *key)
{
    if (!name || !key) return NULL;
    for (name = shim_behind(name); *name; name = shim_behind(shim_behind(name)))
        if (strcmp(name, key) == 0) return shim_behind(name);
    return NULL;
}

int sqlite3_uri_boolean(const char *name, const char *key, int otherwise)
{
    static const char *const words[] = {"no", "yes", "false", "true", "off", "on"};
    const char *value = sqlite3_uri_parameter(name, key);

    if (value && ascii_is_digit(*value)) return ascii_is_digit(value[strspn(value, "0")]);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (sqlite3_stricmp(value, words[i]) == 0) return i % 2;
    return otherwise != 0;
}

sqlite3_int64 sqlite3_uri_int64(const char *name, const char *key, sqlite3_int64 otherwise)
{
    const char *value = sqlite3_uri_parameter(name, key);
    sqlite3_int64 number;
    char *end;

    if (!value) return otherwise;
    errno = 0;
    number = sqlite3_strnicmp(value, "0x", 2) == 0 ? (sqlite3_int64)strtoull(value, &end, 16)
                                                   : strtoll(value, &end, 10);
    return errno || end == value || *end ? otherwise : number;
}
