/* SPDX-License-Identifier: Apache-2.0 */
/* shim_uri_key.c: the URI parameters key, textkey and hexkey. No message may quote their values. */
#include <assert.h>
#include <sdb/convert.h>
#include <stdlib.h>
#include <string.h>

#include "engine/text/hex.h"
#include "engine/text/uri_key.h"
#include "sql-lite-frontend/sqlite3/shim_key.h"

/* Of a name, a value and their NULs. */
static size_t option_size(const char *option)
{
    return (size_t)(shim_behind(shim_behind(option)) - option);
}

/* Of all options from this one on, and the NUL that ends them. */
static size_t options_size(const char *option)
{
    size_t size = 0;

    while (option[size]) size += option_size(option + size);
    return size + 1;
}

static void remove_option(char *option)
{
    const size_t size = option_size(option), rest = options_size(option + size);

    memmove(option, option + size, rest);
    explicit_bzero(option + rest, size);
}

/* As in SQLCipher, the bytes of `hexkey` are a passphrase, and not a raw key. */
static int create_uri_key(sqlite3 *db, const char *name, const char *value)
{
    const size_t size = strlen(value);
    char bytes[SDB_PASSPHRASE_MAX];
    int code;

    if (db->key) return shim_fail(db, SQLITE_ERROR, "the URI has more than one key");
    if (ascii_casecmp(name, "hexkey") != 0)
        return shim_note(db, sdb_encryption_key_from_text(value, size, &db->key));
    if (size > 2 * sizeof bytes || 2 * hex_decode(value, size, bytes) != size)
        code = shim_failf(db, SQLITE_ERROR, "hexkey must have 1 to %d pairs of hex digits",
                          SDB_PASSPHRASE_MAX);
    else
        code = shim_note(db, sdb_encryption_key_from_text(bytes, size / 2, &db->key));
    explicit_bzero(bytes, sizeof bytes);
    return code;
}

int shim_take_uri_key(sqlite3 *db, const char *uri, struct place *place)
{
    int code = SQLITE_OK;

    assert(!db->key);
    if (!place->has_uri_key || shim_vfs_opens(place)) return code;
    uri = uri_find_key(uri);
    assert(uri);
    if (memmem(uri, strcspn(uri, "&#"), "%00", strlen("%00"))) /* it would end the key */
        return shim_fail(db, SQLITE_ERROR, "a key in a URI cannot contain %00; use hexkey");
    for (char *at = place->name + strlen(place->name) + 1; *at && code == SQLITE_OK;) {
        if (uri_is_key_parameter(at)) {
            code = create_uri_key(db, at, shim_behind(at));
            remove_option(at);
        } else {
            at += option_size(at);
        }
    }
    if (code != SQLITE_OK) return code;
    assert(db->key);
    place->key = db->key;
    if (place->memory || !sdb_convert_is_sqlite(place->name)) return SQLITE_OK;
    return shim_fail(db, SQLITE_NOTADB, "a file in SQLite's format cannot have a key; run "
                                        "'sdb convert' and 'sdb encrypt'");
}

void shim_place_done(struct place *place)
{
    if (place->name && place->has_uri_key)
        explicit_bzero(place->name,
                       strlen(place->name) + 1 + options_size(shim_behind(place->name)));
    free(place->name);
    place->name = NULL;
}
