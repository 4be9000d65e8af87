/* SPDX-License-Identifier: Apache-2.0 */
/* jsonb.c: reading JSONB as text and as SQL values. */
#include "sql-lite-frontend/func/jsonb.h"

#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "engine/text/json_scan.h"
#include "sql-lite-frontend/func/json5.h"

sdb_status (sdb__json_malformed)(void)
{
    return FAIL(SDB_INVALID, "malformed JSON");
}

static bool is_string(const struct jsonb *e)
{
    return e->kind >= JSONB_TEXT && e->kind <= JSONB_TEXT_RAW;
}

static bool has_no_escapes(const struct jsonb *e)
{
    return json_plain_end(e->body, e->end, false) == e->end;
}

/* Whether the body of a number or string can stand in JSON text as it is. */
static bool is_strict(const struct jsonb *e)
{
    const uint8_t *at = e->body;

    if (!is_string(e)) return json_take_number(&at, e->end) && at == e->end;
    if (e->kind == JSONB_TEXT_RAW) return has_no_escapes(e);
    while ((at = json_plain_end(at, e->end, false)) < e->end)
        if (!json_take(&at, e->end, '\\') || json_take_escape(&at, e->end) < 0) return false;
    return true;
}

static bool is_real(const uint8_t *at, const uint8_t *end)
{
    while (at < end && (ascii_is_digit(*at) || *at == '-')) at++;
    return at < end;
}

bool sdb__jsonb_is_canonical(const struct jsonb *e, int depth)
{
    uint8_t header[JSONB_HEADER_MAX];
    struct jsonb_members members = jsonb_members_of(e);
    sdb_status status = SDB_INVALID;

    if (jsonb_put_header(header, e->kind, jsonb_body_size(e)) != e->body - e->from) return false;
    switch (e->kind) {
    case JSONB_NULL: case JSONB_TRUE: case JSONB_FALSE: return e->body == e->end;
    case JSONB_INT: case JSONB_FLOAT:
        return is_strict(e) && is_real(e->body, e->end) == (e->kind == JSONB_FLOAT);
    case JSONB_TEXT: return has_no_escapes(e);
    case JSONB_TEXT_ESCAPED: return is_strict(e) && !has_no_escapes(e);
    case JSONB_ARRAY: case JSONB_OBJECT: break;
    default: return false;
    }
    if (!stack_admits_level(depth)) return false; /* it is rendered instead */
    while (depth < DEPTH_JSON && (status = jsonb_next(&members)) == SDB_OK)
        if ((members.is_object && !sdb__jsonb_is_canonical(&members.key, depth)) ||
            !sdb__jsonb_is_canonical(&members.value, depth + 1))
            return false;
    return status == SDB_END;
}

/* ---- as text -------------------------------------------------------------------------------- */

static inline sdb_status append_body(const struct call *call, const struct jsonb *e,
                                     struct grown *out)
{
    if (!is_string(e)) return sdb__grown_add(call, out, e->body, jsonb_body_size(e));
    TRY(sdb__grown_add(call, out, "\"", 1));
    TRY(sdb__grown_add(call, out, e->body, jsonb_body_size(e)));
    return sdb__grown_add(call, out, "\"", 1);
}

static sdb_status render_json5(const struct call *call, const struct jsonb *e, struct grown *out)
{
    const size_t from = out->size;
    struct grown source = {0};
    uint8_t first;
    size_t wrong;

    TRY(append_body(call, e, &source));
    TRY(sdb__json5_read(call, source.data, source.size, out, &wrong));
    if (wrong != JSON5_GOOD) return sdb__json_malformed();
    first = out->data[from];
    return (is_string(e) ? first == '"' : first == '-' || ascii_is_digit(first))
               ? SDB_OK : sdb__json_malformed();
}

static inline sdb_status render_scalar(const struct call *call, const struct jsonb *e,
                                       struct grown *out)
{
    switch (e->kind) {
    case JSONB_NULL: return sdb__grown_add(call, out, "null", 4);
    case JSONB_TRUE: return sdb__grown_add(call, out, "true", 4);
    case JSONB_FALSE: return sdb__grown_add(call, out, "false", 5);
    case JSONB_INT5: case JSONB_FLOAT5: case JSONB_TEXT5: return render_json5(call, e, out);
    case JSONB_TEXT_RAW: return sdb__json_string(call, out, e->body, jsonb_body_size(e));
    default: return is_strict(e) ? append_body(call, e, out) : sdb__json_malformed();
    }
}

sdb_status sdb__jsonb_render(const struct call *call, const struct jsonb *e, int depth,
                             struct grown *out)
{
    struct jsonb_members members = jsonb_members_of(e);
    sdb_status status;

    if (!jsonb_is_nested(e)) return render_scalar(call, e, out);
    if (depth >= DEPTH_JSON) return sdb__json_malformed();
    TRY(stack_check_level(depth));
    TRY(sdb__grown_add(call, out, members.is_object ? "{" : "[", 1));
    while ((status = jsonb_next(&members)) == SDB_OK) {
        if (members.is_object) {
            TRY(render_scalar(call, &members.key, out));
            TRY(sdb__grown_add(call, out, ":", 1));
        }
        TRY(jsonb_is_nested(&members.value)
                ? sdb__jsonb_render(call, &members.value, depth + 1, out)
                : render_scalar(call, &members.value, out));
        if (members.at < members.end) TRY(sdb__grown_add(call, out, ",", 1));
    }
    return status == SDB_END ? sdb__grown_add(call, out, members.is_object ? "}" : "]", 1) : status;
}

sdb_status sdb__jsonb_to_text(const struct call *call, const struct jsonb *e, int depth,
                              struct value *out)
{
    const uint32_t limit = call->run->limits[SDB_LIMIT_VALUE_BYTES];
    struct grown g = {0};

    if (jsonb_size(e) <= limit) TRY(sdb__grown_widen(call, &g, jsonb_size(e), limit));
    TRY(sdb__jsonb_render(call, e, depth, &g));
    *out = json_text_of(&g);
    return SDB_OK;
}

/* ---- as SQL values -------------------------------------------------------------------------- */

sdb_status sdb__jsonb_string(const struct call *call, const struct jsonb *e, struct value *out)
{
    struct grown g = {0};

    *out = value_text(e->body, jsonb_body_size(e));
    if (e->kind == JSONB_TEXT_RAW || has_no_escapes(e)) return SDB_OK;
    TRY(render_scalar(call, e, &g));
    *out = value_text(g.data, sdb__json_unescape((struct json){g.data, g.data + g.size}, g.data));
    return SDB_OK;
}

/* A number as JSON text. */
static sdb_status number_text(const struct call *call, const struct jsonb *e, struct value *out)
{
    *out = value_text(e->body, jsonb_body_size(e));
    return is_strict(e) ? SDB_OK : sdb__jsonb_to_text(call, e, 0, out);
}

sdb_status sdb__jsonb_value(const struct call *call, const struct jsonb *e, struct value *out)
{
    struct value text;

    if (jsonb_is_nested(e)) return sdb__jsonb_to_text(call, e, 0, out);
    if (e->kind <= JSONB_FALSE) {
        *out = e->kind == JSONB_NULL ? value_null() : value_int(e->kind == JSONB_TRUE);
        return SDB_OK;
    }
    if (is_string(e)) {
        TRY(sdb__jsonb_string(call, e, out));
        return out->data == e->body ? sdb__value_keep(call->arena, out) : SDB_OK;
    }
    TRY(number_text(call, e, &text));
    (void)sdb__numeral_read(text.data, text.size, out);
    return SDB_OK;
}

sdb_status sdb__jsonb_type(const struct call *call, const struct jsonb *e, struct value *out)
{
    static const char *const words[] = {"null", "true", "false"};
    const char *name;

    if (e->kind <= JSONB_FALSE) {
        name = words[e->kind];
    } else if (e->kind >= JSONB_TEXT) {
        name = is_string(e) ? "text" : e->kind == JSONB_ARRAY ? "array" : "object";
    } else {
        TRY(number_text(call, e, out));
        name = is_real(out->data, out->data + out->size) ? "real" : "integer";
    }
    *out = value_text(name, strlen(name));
    return SDB_OK;
}
