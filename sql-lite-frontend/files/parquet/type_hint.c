/* SPDX-License-Identifier: Apache-2.0 */
/* type_hint.c: see type_hint.h. */
#include "sql-lite-frontend/files/parquet/type_hint.h"

#include <stdio.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/schema/strict.h"
#include "sql-lite-frontend/types/type_vector.h"

/* An ANY column is a string if it has only text or NULLs. */
static bool is_stored_as_string(struct strict type)
{
    if (type.type == STRICT_ANY) return true;
    if (type.type != STRICT_DECIMAL) return type.type == STRICT_JSON || type.type == STRICT_UUID;
    return !type.precision || type.precision > STRICT_PRECISION_PORTABLE;
}

void sdb__type_hint_write(struct strict type, const char *declared, unsigned vector_format,
                          char out[TYPE_HINT_SIZE])
{
    struct embedding vector;
    char buffer[STRICT_NAME_MAX];
    const char *name = "";

    if (type.flags & TYPE_GEOGRAPHY)
        name = "GEOGRAPHY";
    else if (declared && ascii_ncasecmp(declared, "geometry", strlen("geometry")) == 0)
        name = "GEOMETRY";
    else if (declared && vector_format && strlen(declared) < TYPE_HINT_SIZE &&
             sdb__embedding_find_type(declared, &vector) && vector.format == vector_format)
        name = declared;
    else if (!vector_format && is_stored_as_string(type) && !(type.flags & TYPE_UNCERTAIN))
        name = sdb__strict_name(type, buffer);
    (void)snprintf(out, TYPE_HINT_SIZE, "%s", name);
}

bool sdb__type_hint_read(const char *hint, const struct parquet_type *stored, struct strict *out)
{
    struct strict type = strict_of(STRICT_BLOB);
    char buffer[STRICT_NAME_MAX];
    bool fits = false;

    if (!hint) return false;
    if (strcmp(hint, "GEOGRAPHY") == 0 || strcmp(hint, "GEOMETRY") == 0) {
        fits = stored->kind == KIND_BLOB || stored->kind == KIND_TEXT; /* WKB, or WKT or GeoJSON */
        if (stored->kind == KIND_TEXT) type = strict_of(STRICT_TEXT);
    } else if (stored->kind == KIND_BLOB) {
        fits = sdb__embedding_find_type(hint, &(struct embedding){0});
    } else if (stored->kind == KIND_TEXT || stored->kind == KIND_JSON) {
        fits = sdb__strict_find(hint, &type) && is_stored_as_string(type) &&
               strcmp(hint, sdb__strict_name(type, buffer)) == 0 &&
               (stored->kind == KIND_TEXT || type.type == STRICT_JSON);
    }
    if (fits) *out = type;
    return fits;
}

bool sdb__type_hint_read_vector(const char *hint, const struct parquet_type *element,
                                struct embedding *out)
{
    return hint && element && element->kind == KIND_REAL && sdb__embedding_find_type(hint, out);
}
