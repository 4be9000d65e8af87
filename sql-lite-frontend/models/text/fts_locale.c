/* SPDX-License-Identifier: Apache-2.0 */
/* fts_locale.c: see fts_locale.h. */
#include "sql-lite-frontend/models/text/fts_locale.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/fts_locale_mark.h"

const char *sdb__fts_locale_take(struct value *value)
{
    const uint8_t *locale, *end;

    if (value->type != VALUE_BLOB || value->size <= sizeof fts_locale_mark ||
        memcmp(value->data, fts_locale_mark, sizeof fts_locale_mark) != 0)
        return NULL;
    locale = value->data + sizeof fts_locale_mark;
    end = memchr(locale, 0, value->size - sizeof fts_locale_mark);
    if (!end) return NULL;
    *value = value_text(end + 1, (size_t)(value->data + value->size - (end + 1)));
    return (const char *)locale;
}

sdb_status sdb__fts_locale_attach(struct arena *arena, const struct value *locale,
                                  struct value *value)
{
    struct value name, text;
    uint8_t *bytes;
    size_t head_size;

    TRY(sdb__value_to_text(arena, locale, &name));
    name = text_to_nul(name);
    if (name.type == VALUE_NULL || !name.size) return SDB_OK;
    TRY(sdb__value_to_text(arena, value, &text));
    if (text.type == VALUE_NULL) text = value_text("", 0);
    head_size = sizeof fts_locale_mark + name.size + 1;
    bytes = sdb__arena_alloc(arena, head_size + text.size);
    if (!bytes) return SDB_NOMEM;
    memcpy(bytes, fts_locale_mark, sizeof fts_locale_mark);
    memcpy(bytes + sizeof fts_locale_mark, name.data, name.size);
    bytes[head_size - 1] = 0;
    if (text.size) memcpy(bytes + head_size, text.data, text.size);
    *value = value_blob(bytes, head_size + text.size);
    return SDB_OK;
}

sdb_status sdb__fts5_locale(const struct call *call, const struct value *const *args,
                            unsigned count, struct value *out)
{
    (void)count;
    TRY(sdb__value_to_text(call->arena, args[1], out));
    TRY(sdb__fts_locale_attach(call->arena, args[0], out));
    return value_is_bytes(out) ? run_judge_size(call->run, out->size) : SDB_OK;
}

/* In SQLite it makes a query collect the tokens for xInstToken. sdb finds them for any query. */
sdb_status sdb__fts5_insttoken(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = *args[0];
    return SDB_OK;
}
