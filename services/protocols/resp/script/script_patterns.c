/* SPDX-License-Identifier: Apache-2.0 */
/*
 * script_patterns.c: string.find, match, gmatch and gsub, as section 5.4.1 of Lua 5.1's manual
 * defines them. Lua's own cannot be interrupted while they backtrack, and their recursion has no
 * limit. These check the script's time at each step.
 */
#include <math.h>

#include "engine/base/ascii.h"
#include "services/protocols/resp/script/script.h"

enum { CAPTURES_MAX = 32, RECURSION_MAX = 200, CAPTURE_OPEN = -1, CAPTURE_POSITION = -2 };

struct matcher {
    lua_State *lua;
    const char *start, *end, *pattern_end;
    int depth, capture_count;
    struct {
        const char *start;
        ptrdiff_t size;
    } captures[CAPTURES_MAX];
};

/* Returns the end of the match of pattern `p` at `at`, or NULL. */
static const char *match_at(struct matcher *m, const char *at, const char *p);

/* ---- single characters -------------------------------------------------------------------- */

static bool is_in_class(int c, int letter)
{
    const bool is_lower = c >= 'a' && c <= 'z', is_upper = c >= 'A' && c <= 'Z';
    const bool is_alnum = is_lower || is_upper || ascii_is_digit(c);
    bool is_member;

    switch (ascii_to_lower(letter)) {
    case 'a': is_member = is_lower || is_upper; break;
    case 'c': is_member = c < ' ' || c == 0x7f; break;
    case 'd': is_member = ascii_is_digit(c); break;
    case 'l': is_member = is_lower; break;
    case 'p': is_member = c > ' ' && c < 0x7f && !is_alnum; break;
    case 's': is_member = c == ' ' || (c >= '\t' && c <= '\r'); break;
    case 'u': is_member = is_upper; break;
    case 'w': is_member = is_alnum; break;
    case 'x': is_member = is_alnum && ascii_to_lower(c) <= 'f'; break;
    case 'z': is_member = !c; break;
    default: return c == letter;
    }
    return is_member == (letter >= 'a');
}

/* Returns the end of the character, class or set that begins at `p`. */
static const char *item_end(const struct matcher *m, const char *p)
{
    if (*p == '%' && p + 1 == m->pattern_end)
        (void)luaL_error(m->lua, "malformed pattern (ends with '%%')");
    if (*p != '[') return p + (*p == '%' ? 2 : 1);
    p += p[1] == '^' ? 2 : 1;
    do {
        if (p >= m->pattern_end) (void)luaL_error(m->lua, "malformed pattern (missing ']')");
        p += *p == '%' && p + 1 < m->pattern_end ? 2 : 1;
    } while (*p != ']');
    return p + 1;
}

static bool item_matches(const char *item, const char *end, char character)
{
    const uint8_t *p = (const uint8_t *)item, *last = (const uint8_t *)end - 1;
    const uint8_t c = (uint8_t)character;
    const bool is_negated = *p == '[' && p[1] == '^';

    if (*p != '[') return *p == '%' ? is_in_class(c, p[1]) : *p == '.' || *p == c;
    for (p += 1 + is_negated; p < last;) {
        const int size = *p == '%' ? 2 : p + 2 < last && p[1] == '-' ? 3 : 1;

        if (size == 2 ? is_in_class(c, p[1]) : c >= p[0] && c <= p[size - 1]) return !is_negated;
        p += size;
    }
    return is_negated;
}

/* ---- sequences ---------------------------------------------------------------------------- */

/* For an item that is followed by one of "*+-?". */
static const char *match_repeated(struct matcher *m, const char *at, const char *item,
                                  const char *end)
{
    const char *limit = *end == '?' && at < m->end ? at + 1 : m->end, *stop = at, *found = NULL;

    if (*end == '-') {
        while (!(found = match_at(m, stop, end + 1)) && stop < limit &&
               item_matches(item, end, *stop))
            stop++;
        return found;
    }
    for (; stop < limit && item_matches(item, end, *stop); stop++) sdb__script_step(m->lua);
    for (ptrdiff_t size = stop - at; !found && size >= (*end == '+'); size--)
        found = match_at(m, at + size, end + 1);
    return found;
}

/* For "(", "()" and ")". */
static const char *match_capture(struct matcher *m, const char *at, const char *p)
{
    const bool opens = *p == '(', is_position = opens && p[1] == ')';
    int number = m->capture_count;
    const char *found;

    if (opens) {
        if (number == CAPTURES_MAX) (void)luaL_error(m->lua, "too many captures");
        m->captures[m->capture_count++].start = at;
        m->captures[number].size = is_position ? CAPTURE_POSITION : CAPTURE_OPEN;
    } else {
        while (--number >= 0 && m->captures[number].size != CAPTURE_OPEN) continue;
        if (number < 0) {
            (void)luaL_error(m->lua, "invalid pattern capture");
            return NULL;
        }
        m->captures[number].size = at - m->captures[number].start;
    }
    found = match_at(m, at, p + 1 + is_position);
    if (!found && opens) m->capture_count--;
    else if (!found) m->captures[number].size = CAPTURE_OPEN;
    return found;
}

/* For "%bxy", "%f[set]" and "%1" to "%9". Moves *p past it. */
static const char *match_escape(struct matcher *m, const char *at, const char **p)
{
    const char kind = (*p)[1], *rest = *p + 2;
    const int number = kind - '1';

    if (kind == 'b') {
        if (m->pattern_end - rest < 2) (void)luaL_error(m->lua, "unbalanced pattern");
        *p = rest + 2;
        if (at == m->end || *at != rest[0]) return NULL;
        for (size_t open = 1; ++at < m->end; sdb__script_step(m->lua)) {
            if (*at == rest[1] && !--open) return at + 1;
            open += *at != rest[1] && *at == rest[0];
        }
        return NULL;
    }
    if (kind == 'f') {
        if (*rest != '[') (void)luaL_error(m->lua, "missing '[' after '%%f' in pattern");
        *p = item_end(m, rest);
        return !item_matches(rest, *p, (char)(at == m->start ? '\0' : at[-1])) &&
                       item_matches(rest, *p, *at) ? at : NULL;
    }
    if (number < 0 || number >= m->capture_count || m->captures[number].size == CAPTURE_OPEN) {
        (void)luaL_error(m->lua, "invalid capture index");
        return NULL;
    }
    *p = rest;
    if (m->captures[number].size < 0 || m->end - at < m->captures[number].size ||
        memcmp(at, m->captures[number].start, (size_t)m->captures[number].size) != 0)
        return NULL;
    return at + m->captures[number].size;
}

static const char *match_sequence(struct matcher *m, const char *at, const char *p)
{
    while (at && p < m->pattern_end) {
        const char *end;

        sdb__script_step(m->lua);
        if (*p == '(' || *p == ')') return match_capture(m, at, p);
        if (*p == '$' && p + 1 == m->pattern_end) return at == m->end ? at : NULL;
        if (*p == '%' && (p[1] == 'b' || p[1] == 'f' || ascii_is_digit(p[1]))) {
            at = match_escape(m, at, &p);
            continue;
        }
        end = item_end(m, p);
        if (*end && strchr("*+-?", *end)) return match_repeated(m, at, p, end);
        at = at < m->end && item_matches(p, end, *at) ? at + 1 : NULL;
        p = end;
    }
    return at;
}

static const char *match_at(struct matcher *m, const char *at, const char *p)
{
    if (++m->depth > RECURSION_MAX) (void)luaL_error(m->lua, "pattern too complex");
    at = match_sequence(m, at, p);
    m->depth--;
    return at;
}

/* ---- the functions ------------------------------------------------------------------------ */

/* A pattern ends at its first NUL. */
static void start_matcher(struct matcher *m, lua_State *lua, sdb_slice text, const char *pattern)
{
    m->lua = lua;
    m->start = text.data;
    m->end = m->start + text.size;
    m->pattern_end = pattern + strlen(pattern);
    m->depth = m->capture_count = 0;
}

/* Moves *at to the first match, and returns its end or NULL. */
static const char *search_from(struct matcher *m, const char **at, const char *pattern,
                               bool is_anchored)
{
    for (;; ++*at) {
        const char *end;

        m->capture_count = 0;
        end = match_at(m, *at, pattern);
        if (end || is_anchored || *at == m->end) return end;
    }
}

/* A pattern without captures has the whole match as its first. */
static void push_capture(const struct matcher *m, int number, const char *start, const char *end)
{
    if (!number && !m->capture_count) lua_pushlstring(m->lua, start, (size_t)(end - start));
    else if (number >= m->capture_count) (void)luaL_error(m->lua, "invalid capture index");
    else if (m->captures[number].size == CAPTURE_OPEN)
        (void)luaL_error(m->lua, "unfinished capture");
    else if (m->captures[number].size == CAPTURE_POSITION)
        lua_pushinteger(m->lua, m->captures[number].start - m->start + 1);
    else lua_pushlstring(m->lua, m->captures[number].start, (size_t)m->captures[number].size);
}

static int push_captures(const struct matcher *m, const char *start, const char *end)
{
    const int count = m->capture_count ? m->capture_count : 1;

    luaL_checkstack(m->lua, count, "too many captures");
    for (int i = 0; i < count; i++) push_capture(m, i, start, end);
    return count;
}

static int find_or_match(lua_State *lua, bool finds)
{
    const sdb_slice text = script_string(lua, 1), given = script_string(lua, 2);
    const double init = trunc(luaL_optnumber(lua, 3, 1)), size = (double)text.size;
    const char *pattern = given.data, *end;
    const char *at = (const char *)text.data +
                     (size_t)fmin(fmax(init < 0 ? size + init : init - 1, 0), size);
    struct matcher m;

    start_matcher(&m, lua, text, pattern);
    if (finds && (lua_toboolean(lua, 4) || !strpbrk(pattern, "^$*+?.([%-"))) {
        at = memmem(at, (size_t)(m.end - at), given.data, given.size);
        end = at ? at + given.size : NULL;
    } else {
        end = search_from(&m, &at, pattern + (*pattern == '^'), *pattern == '^');
    }
    if (!end) {
        lua_pushnil(lua);
        return 1;
    }
    if (!finds) return push_captures(&m, at, end);
    lua_pushinteger(lua, at - m.start + 1);
    lua_pushinteger(lua, end - m.start);
    return 2 + (m.capture_count ? push_captures(&m, at, end) : 0);
}

static int string_find(lua_State *lua)
{
    return find_or_match(lua, true);
}

static int string_match(lua_State *lua)
{
    return find_or_match(lua, false);
}

/* Its upvalues are the text, the pattern and the next offset. */
static int next_match(lua_State *lua)
{
    const char *pattern = lua_tostring(lua, lua_upvalueindex(2)), *at, *end;
    const lua_Integer offset = lua_tointeger(lua, lua_upvalueindex(3));
    struct matcher m;

    start_matcher(&m, lua, script_string(lua, lua_upvalueindex(1)), pattern);
    if (offset > m.end - m.start) return 0;
    at = m.start + offset;
    end = search_from(&m, &at, pattern, false);
    if (!end) return 0;
    lua_pushinteger(lua, end - m.start + (end == at));
    lua_replace(lua, lua_upvalueindex(3));
    return push_captures(&m, at, end);
}

static int string_gmatch(lua_State *lua)
{
    (void)luaL_checkstring(lua, 1);
    (void)luaL_checkstring(lua, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, next_match, 3);
    return 1;
}

static void add_template(const struct matcher *m, luaL_Buffer *out, const char *at, const char *end)
{
    const sdb_slice template = script_string(m->lua, 3);
    const char *text = template.data;

    for (size_t i = 0; i < template.size; i++) {
        sdb__script_step(m->lua);
        if (text[i] != '%' || !ascii_is_digit(text[++i])) {
            luaL_addlstring(out, text + i, 1);
        } else if (text[i] == '0') {
            luaL_addlstring(out, at, (size_t)(end - at));
        } else {
            push_capture(m, text[i] - '1', at, end);
            luaL_addvalue(out);
        }
    }
}

static void add_replacement(const struct matcher *m, luaL_Buffer *out, const char *at,
                            const char *end)
{
    lua_State *lua = m->lua;

    if (lua_isstring(lua, 3)) {
        add_template(m, out, at, end);
        return;
    }
    if (lua_istable(lua, 3)) {
        push_capture(m, 0, at, end);
        lua_gettable(lua, 3);
    } else {
        lua_pushvalue(lua, 3);
        lua_call(lua, push_captures(m, at, end), 1);
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushlstring(lua, at, (size_t)(end - at));
    } else if (!lua_isstring(lua, -1)) {
        (void)luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    }
    luaL_addvalue(out);
}

static int string_gsub(lua_State *lua)
{
    const sdb_slice text = script_string(lua, 1);
    const char *pattern = luaL_checkstring(lua, 2), *at = text.data, *copied = at, *end;
    const double limit = trunc(luaL_optnumber(lua, 4, INFINITY));
    const bool is_anchored = *pattern == '^';
    struct matcher m;
    luaL_Buffer out;
    int count = 0;

    luaL_argcheck(lua, lua_isstring(lua, 3) || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                  "string/function/table expected");
    start_matcher(&m, lua, text, pattern);
    luaL_buffinit(lua, &out);
    while (count < limit && (end = search_from(&m, &at, pattern + is_anchored, is_anchored))) {
        luaL_addlstring(&out, copied, (size_t)(at - copied));
        add_replacement(&m, &out, at, end);
        count++;
        copied = end;
        if (is_anchored || at == m.end) break;
        at = end + (end == at);
    }
    luaL_addlstring(&out, copied, (size_t)(m.end - copied));
    luaL_pushresult(&out);
    lua_pushinteger(lua, count);
    return 2;
}

const luaL_Reg sdb__script_patterns[] = {{"find", string_find},
                                         {"match", string_match},
                                         {"gmatch", string_gmatch},
                                         {"gsub", string_gsub},
                                         {NULL, NULL}};
