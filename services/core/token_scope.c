/* SPDX-License-Identifier: Apache-2.0 */
/* token_scope.c: parses the grants of a scope, and matches them without allocating. */
#include "services/core/token_scope.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"

enum { GRANT_QUOTED_MAX = 100 };

static const struct {
    const char *name;
    bool has_keys, ignores_case;
    const char *reserved[2]; /* prefixes of the names that belong to the engine or the server */
} scope_kinds[SCOPE_KINDS] = {
    [SCOPE_TABLE] = {"table", .ignores_case = true, .reserved = {"sqlite_"}},
    [SCOPE_COLLECTION] = {"collection", .ignores_case = true},
    [SCOPE_KEYSPACE] = {"keyspace", .has_keys = true, .reserved = {"sdb/", "sql/"}},
    [SCOPE_BUCKET] = {"bucket", .has_keys = true},
    [SCOPE_QUEUE] = {"queue", .reserved = {"sdb."}},
    [SCOPE_TOPIC] = {.name = "topic"},
    [SCOPE_WEBHOOK] = {"webhook", .ignores_case = true}};

/* Percent-encoded bytes. */
struct grant_text {
    const char *at, *end;
};

struct scope_grant {
    bool writes;
    enum scope_kind kind;
    struct grant_text name, prefix;
};

const char *sdb__scope_kind_name(enum scope_kind kind)
{
    assert(kind < SCOPE_KINDS);
    return scope_kinds[kind].name;
}

/* ---- parsing ------------------------------------------------------------------------------ */

/* Moves to the word after `word`. Returns false at the end of the scope. */
static bool next_grant_word(struct grant_text *word)
{
    word->at = word->end + strspn(word->end, " ");
    word->end = word->at + strcspn(word->at, " ");
    return word->at < word->end;
}

static bool skip_grant_field(struct grant_text *text, const char *field)
{
    const size_t size = strlen(field);

    if (strncmp(text->at, field, size) != 0 || text->at[size] != ':') return false;
    text->at += size + 1;
    return true;
}

static bool parse_grant(struct grant_text text, struct scope_grant *out)
{
    const char *colon = NULL;
    unsigned kind = 0;

    out->writes = skip_grant_field(&text, "write");
    if (!out->writes && !skip_grant_field(&text, "read")) return false;
    while (kind < SCOPE_KINDS && !skip_grant_field(&text, scope_kinds[kind].name)) kind++;
    if (kind == SCOPE_KINDS) return false;
    if (kind != SCOPE_WEBHOOK) colon = memchr(text.at, ':', (size_t)(text.end - text.at));
    out->kind = (enum scope_kind)kind;
    out->name = (struct grant_text){text.at, colon ? colon : text.end};
    out->prefix = (struct grant_text){colon ? colon + 1 : text.end, text.end};
    return out->name.at < out->name.end;
}

/* Returns -1 for a malformed escape. */
static int take_grant_byte(struct grant_text *text)
{
    const char *at = text->at++;

    assert(at < text->end);
    if (*at != '%') return (uint8_t)*at;
    if (text->end - at < 3 || ascii_hex_value(at[1]) < 0 || ascii_hex_value(at[2]) < 0) return -1;
    text->at += 2;
    return ascii_hex_value(at[1]) * 16 + ascii_hex_value(at[2]);
}

enum grant_match { GRANT_DIFFERS, GRANT_IS_SHORTER, GRANT_IS_EQUAL, GRANT_IS_LONGER };

/* Unless they differ, one of the two is a prefix of the other. */
static enum grant_match match_grant_text(struct grant_text text, sdb_slice bytes, bool ignores_case)
{
    for (size_t i = 0; i < bytes.size; i++) {
        const int given = ((const uint8_t *)bytes.data)[i];
        int granted;

        if (text.at == text.end) return GRANT_IS_SHORTER;
        granted = take_grant_byte(&text);
        if (ignores_case ? ascii_to_lower(granted) != ascii_to_lower(given) : granted != given)
            return GRANT_DIFFERS;
    }
    return text.at == text.end ? GRANT_IS_EQUAL : GRANT_IS_LONGER;
}

/* ---- validating --------------------------------------------------------------------------- */

static bool grant_ends_with_port(struct grant_text name)
{
    const char *at = name.end;

    while (at > name.at && ascii_is_digit(at[-1])) at--;
    return at < name.end && at - name.at > 1 && at[-1] == ':';
}

/* Returns NULL for a valid grant. */
static const char *find_grant_error(struct grant_text word, struct scope_grant *grant)
{
    if (!parse_grant(word, grant))
        return "expected read:KIND:NAME or write:KIND:NAME, where KIND is table, collection, "
               "keyspace, bucket, queue, topic or webhook";
    while (word.at < word.end) {
        if (*word.at == '*') return "there are no wildcards; write %2A for an asterisk";
        if (*word.at == ',') return "spaces separate grants; write %2C for a comma";
        if (take_grant_byte(&word) < 0) return "% must be followed by two hexadecimal digits";
    }
    if (grant->name.end < word.end) {
        if (!scope_kinds[grant->kind].has_keys) return "only a keyspace or bucket takes a prefix";
        /* An unset variable in a script must not grant all keys. */
        if (grant->prefix.at == grant->prefix.end) return "the prefix is empty";
    }
    if (grant->kind == SCOPE_WEBHOOK && (!grant->writes || !grant_ends_with_port(grant->name)))
        return "expected write:webhook:HOST:PORT";
    for (size_t i = 0; i < 2 && scope_kinds[grant->kind].reserved[i]; i++)
        if (match_grant_text(grant->name, scope_name(scope_kinds[grant->kind].reserved[i]),
                             scope_kinds[grant->kind].ignores_case) >= GRANT_IS_EQUAL)
            return "the name is reserved";
    return NULL;
}

static int grant_quoted_size(size_t size)
{
    return size < GRANT_QUOTED_MAX ? (int)size : GRANT_QUOTED_MAX;
}

sdb_status sdb__scope_validate(const char *text, sdb_role *out_role)
{
    if (strlen(text) > SDB_TOKEN_SCOPE_MAX)
        return FAIL(SDB_LIMIT, "a scope may have at most %d bytes", SDB_TOKEN_SCOPE_MAX);
    if (!utf8_is_valid(text, strlen(text))) return FAIL(SDB_INVALID, "a scope must be UTF-8");
    for (const uint8_t *at = (const uint8_t *)text; *at; at++)
        if (*at < ' ' || *at == 0x7f)
            return FAIL(SDB_INVALID, "control characters in a scope must be percent-encoded");
    *out_role = SDB_ROLE_NONE;
    for (struct grant_text word = {text, text}; next_grant_word(&word);) {
        struct scope_grant grant;
        const char *error = find_grant_error(word, &grant);

        if (error)
            return FAIL(SDB_INVALID, "invalid grant \"%.*s\": %s",
                        grant_quoted_size((size_t)(word.end - word.at)), word.at, error);
        if (*out_role != SDB_ROLE_WRITE) *out_role = grant.writes ? SDB_ROLE_WRITE : SDB_ROLE_READ;
    }
    return *out_role ? SDB_OK : FAIL(SDB_INVALID, "a scope needs at least one grant");
}

/* ---- deciding ----------------------------------------------------------------------------- */

static bool grant_covers(const struct scope_grant *grant, const struct scope_need *need)
{
    enum grant_match match;

    if (grant->kind != need->kind || (need->writes && !grant->writes)) return false;
    match = match_grant_text(grant->name, need->name, scope_kinds[need->kind].ignores_case);
    if (match != GRANT_IS_EQUAL) return false;
    match = match_grant_text(grant->prefix, need->prefix, false);
    return need->is_any_prefix || match == GRANT_IS_SHORTER || match == GRANT_IS_EQUAL;
}

bool sdb__scope_allows(const struct token_scope *scope, struct scope_need need)
{
    struct scope_grant grant;

    if (!*scope->text) return true;
    for (struct grant_text word = {scope->text, scope->text}; next_grant_word(&word);)
        if (parse_grant(word, &grant) && grant_covers(&grant, &need)) return true;
    return false;
}

sdb_status sdb__scope_check(const struct token_scope *scope, struct scope_need need)
{
    if (sdb__scope_allows(scope, need)) return SDB_OK;
    need.is_any_prefix = true;
    return FAIL(SDB_DENIED, "the token's scope does not allow %s the %s %.*s%s",
                need.writes ? "writing" : "reading", sdb__scope_kind_name(need.kind),
                grant_quoted_size(need.name.size),
                need.name.size ? (const char *)need.name.data : "",
                sdb__scope_allows(scope, need) ? " outside its key prefixes" : "");
}

bool sdb__scope_lists(const struct token_scope *scope, enum scope_kind kind, const char *name)
{
    return sdb__scope_allows(scope,
                             (struct scope_need){kind, scope_name(name), .is_any_prefix = true});
}
