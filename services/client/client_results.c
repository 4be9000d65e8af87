/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client_results.c: sends the queries of sdb/client.h, and reads their results as they arrive.
 *
 * The reader follows the outer punctuation of the reply itself, and hands each complete row or
 * member to engine/text/json.h. It relies on the documented order: "columns", "rows", the rest.
 */
#include <inttypes.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"
#include "engine/text/warning_list.h"
#include "services/client/client_state.h"
#include "services/protocols/rest/query_values.h"

/* ---- the request -------------------------------------------------------------------------- */

static sdb_status write_statement(struct text_writer *out, const sdb_client_statement *statement,
                                  bool is_cypher)
{
    struct json params;

    if (!statement->text || !utf8_is_valid(statement->text, strlen(statement->text)))
        return FAIL(SDB_INVALID, "a statement for a server must be UTF-8");
    write_text(out, is_cypher ? "\"query\":" : "\"sql\":");
    write_cstring(out, statement->text);
    if (!statement->params) return SDB_OK;
    TRY(sdb__fields_parse(statement->params, strlen(statement->params), &params));
    write_text(out, ",\"params\":");
    sdb__write_bytes(out, params.from, json_size(params));
    return SDB_OK;
}

static sdb_status write_request(struct text_writer *out, const sdb_client_query *query)
{
    const bool is_batch = query->count != 1;

    write_text(out, is_batch ? "{\"batch\":[" : "{");
    for (size_t i = 0; i < query->count; i++) {
        if (is_batch) write_text(out, i ? ",{" : "{");
        TRY(write_statement(out, &query->statements[i], query->flags & SDB_CLIENT_CYPHER));
        if (is_batch) write_text(out, "}");
    }
    if (is_batch) write_text(out, "]");
    if (query->flags & (SDB_CLIENT_FOREIGN_KEYS | SDB_CLIENT_NO_FOREIGN_KEYS))
        write_text(out, query->flags & SDB_CLIENT_FOREIGN_KEYS ? ",\"foreign_keys\":true"
                                                               : ",\"foreign_keys\":false");
    if (query->flags & SDB_CLIENT_READ_ONLY) write_text(out, ",\"read_only\":true");
    if (query->graph) {
        write_text(out, ",\"graph\":");
        write_cstring(out, query->graph);
    }
    if (query->timeout_ms) sdb__write_format(out, ",\"timeout_ms\":%" PRIu64, query->timeout_ms);
    write_text(out, "}");
    return out->failed ? SDB_NOMEM : SDB_OK;
}

/* ---- tokens of the reply ------------------------------------------------------------------ */

static sdb_status fail_malformed(void)
{
    return FAIL(SDB_PEER, "the server's reply is malformed or incomplete");
}

/* Skips white space and commas, and returns the next byte without consuming it. */
static sdb_status peek(sdb_client *client, uint8_t *out_byte)
{
    for (;; client->consumed++) {
        const sdb_status status = sdb__client_fill(client, 1);

        if (status != SDB_OK) return status == SDB_END ? fail_malformed() : status;
        *out_byte = client->input.buffer.data[client->consumed];
        if (*out_byte != ',' && !ascii_is_space(*out_byte)) return SDB_OK;
    }
}

/* Consumes the next byte if it is `wanted`. */
static sdb_status accept_byte(sdb_client *client, char wanted, bool *out_was_there)
{
    uint8_t byte = 0;

    TRY(peek(client, &byte));
    *out_was_there = byte == (uint8_t)wanted;
    client->consumed += *out_was_there;
    return SDB_OK;
}

static sdb_status expect_byte(sdb_client *client, char wanted)
{
    bool was_there = false;

    TRY(accept_byte(client, wanted, &was_there));
    return was_there ? SDB_OK : fail_malformed();
}

/* The value is valid until more input is read. */
static sdb_status read_value(sdb_client *client, struct json *out_value)
{
    uint8_t first;

    TRY(peek(client, &first));
    for (bool has_ended = false;;) {
        const struct buffer *input = &client->input.buffer;
        const uint8_t *at = input->data + client->consumed, *end = input->data + input->size;
        sdb_status status;

        /* A number at the very end of the input may have more digits. */
        if (sdb__json_read(&at, end, out_value) && at < end) {
            client->consumed = (size_t)(at - input->data);
            return SDB_OK;
        }
        if (has_ended) return fail_malformed();
        /* Doubling keeps the cost of a long row linear. */
        status = sdb__client_fill(client, 2 * (input->size - client->consumed));
        if (status != SDB_OK && status != SDB_END) return status;
        has_ended = status == SDB_END;
    }
}

/* Reads "name": and copies the name, with its quotes, to the row's arena. */
static sdb_status read_name(sdb_client *client, const char **out_name)
{
    struct json_field field = {.name = ""};

    TRY(read_value(client, &field.value));
    TRY(sdb__field_json(&field, &client->row_arena, out_name));
    return expect_byte(client, ':');
}

static sdb_status expect_name(sdb_client *client, const char *quoted_name)
{
    const char *name = "";

    TRY(read_name(client, &name));
    return strcmp(name, quoted_name) == 0 ? SDB_OK : fail_malformed();
}

/* ---- results ------------------------------------------------------------------------------ */

static sdb_status read_columns(sdb_client *client)
{
    struct json_steps item = {0};
    unsigned count = 0;

    TRY(read_value(client, &item.of));
    if (*item.of.from != '[') return fail_malformed();
    while (sdb__json_next(&item)) count++;
    sdb__arena_reset(&client->result_arena);
    client->names = sdb__arena_alloc(&client->result_arena, (count + 1) * sizeof *client->names);
    client->values = sdb__arena_alloc(&client->result_arena, (count + 1) * sizeof *client->values);
    if (!client->names || !client->values) return SDB_NOMEM;
    for (item.at = NULL; sdb__json_next(&item); client->column_count++) {
        sdb_slice name = {"", 0};

        TRY(sdb__fields_decode_string(item.value, &client->result_arena, &name));
        client->names[client->column_count] = name.data;
    }
    return SDB_OK;
}

static sdb_status decode_value(sdb_client *client, struct json json, sdb_client_value *out_value)
{
    static const sdb_type types[] = {[VALUE_NULL] = SDB_NULL, [VALUE_INT] = SDB_INTEGER,
                                     [VALUE_REAL] = SDB_REAL, [VALUE_TEXT] = SDB_TEXT,
                                     [VALUE_BLOB] = SDB_BLOB};
    struct value value = value_text(json.from, json_size(json));

    if (!client->is_cypher || (*json.from != '[' && *json.from != '{'))
        TRY(sdb__query_value_read(json, &client->row_arena, &value));
    *out_value = (sdb_client_value){.type = types[value.type]};
    if (value.type == VALUE_INT) out_value->integer = value.i;
    if (value.type == VALUE_REAL) out_value->real = value.r;
    if (value_is_bytes(&value)) out_value->bytes = (sdb_slice){value.data, value.size};
    return SDB_OK;
}

static sdb_status read_row(sdb_client *client)
{
    struct json_steps item = {0};

    TRY(read_value(client, &item.of));
    if (*item.of.from != '[') return fail_malformed();
    for (unsigned i = 0; i < client->column_count; i++) {
        if (!sdb__json_next(&item)) return fail_malformed();
        TRY(decode_value(client, item.value, &client->values[i]));
    }
    client->has_row = true;
    return SDB_OK;
}

static sdb_status pass_warnings(sdb_client *client, struct json warnings)
{
    struct json_steps item = {.of = warnings};

    if (*warnings.from != '[') return fail_malformed();
    while (sdb__json_next(&item)) {
        char line[WARNING_BYTES];
        sdb_slice text = {"", 0};

        if (*item.value.from != '"') return fail_malformed();
        TRY(sdb__fields_decode_string(item.value, &client->row_arena, &text));
        sdb__warning_clean(text.data, line);
        if (client->warn) client->warn(client->warn_context, line);
    }
    return SDB_OK;
}

/* Reads the members after "rows", up to the end of the result. */
static sdb_status read_tail(sdb_client *client)
{
    struct json error = {NULL, NULL}, code = {NULL, NULL};
    bool has_ended = false;

    for (;;) {
        struct json_field member = {.name = ""};
        const char *copy = "";
        struct json value;

        TRY(accept_byte(client, '}', &has_ended));
        if (has_ended) break;
        TRY(read_name(client, &member.name));
        TRY(read_value(client, &member.value));
        TRY(sdb__field_json(&member, &client->row_arena, &copy));
        value = (struct json){(const uint8_t *)copy, (const uint8_t *)copy + strlen(copy)};
        if (strcmp(member.name, "\"error\"") == 0) error = value;
        if (strcmp(member.name, "\"code\"") == 0) code = value;
        if (strcmp(member.name, "\"warnings\"") == 0) TRY(pass_warnings(client, value));
        if (strcmp(member.name, "\"changes\"") == 0)
            (void)sdb__fields_decode_integer(copy, strlen(copy), &client->changes);
    }
    return error.from ? sdb__client_fail_as_server(client, error, code) : SDB_OK;
}

/* Reads to the end of the reply, so that the connection can be used again. Returns SDB_END. */
static sdb_status end_reply(sdb_client *client)
{
    enum { MAX_TRAILING_BYTES = 4096 };

    ASIDE(sdb__client_fill(client, MAX_TRAILING_BYTES));
    sdb__client_abandon(client);
    return SDB_END;
}

static sdb_status next_row(sdb_client *client)
{
    bool has_ended = false;

    client->has_row = false;
    sdb__arena_reset(&client->row_arena);
    TRY(accept_byte(client, ']', &has_ended));
    if (!has_ended) return read_row(client);
    TRY(read_tail(client));
    client->state = BEFORE_RESULT;
    return client->is_batch ? SDB_END : end_reply(client);
}

static sdb_status next_result(sdb_client *client)
{
    bool has_ended = false;

    while (client->state == IN_ROWS) {
        const sdb_status status = next_row(client);

        if (status != SDB_OK && status != SDB_END) return status;
    }
    client->column_count = 0;
    client->changes = 0;
    if (client->state == RESULTS_ENDED) return SDB_END;
    if (client->is_batch) TRY(accept_byte(client, ']', &has_ended));
    if (has_ended) return end_reply(client);
    TRY(expect_byte(client, '{'));
    TRY(expect_name(client, "\"columns\""));
    TRY(read_columns(client));
    TRY(expect_name(client, "\"rows\""));
    TRY(expect_byte(client, '['));
    client->state = IN_ROWS;
    return SDB_OK;
}

static sdb_status abandon_on_error(sdb_client *client, sdb_status status)
{
    if (status != SDB_OK && status != SDB_END) sdb__client_abandon(client);
    return status;
}

sdb_status sdb__client_begin_results(sdb_client *client)
{
    client->state = BEFORE_RESULT;
    if (!client->is_batch) return SDB_OK;
    TRY(expect_byte(client, '{'));
    TRY(expect_name(client, "\"results\""));
    return expect_byte(client, '[');
}

sdb_status sdb_client_send(sdb_client *client, const sdb_client_query *query)
{
    struct text_writer body = {.allocator = &sdb__mem_default};
    sdb_status status;

    if (!client || !query || query->size < sizeof *query || (query->count && !query->statements))
        return FAIL(SDB_INVALID, "sdb_client_send: an argument is NULL, or the size is not set");
    client->is_batch = query->count != 1;
    client->is_cypher = query->flags & SDB_CLIENT_CYPHER;
    client->column_count = 0;
    client->error_statement = client->error_offset = SDB_SQL_WHOLE;
    status = write_request(&body, query);
    if (status == SDB_OK)
        status = sdb__client_start(client, "POST", client->is_cypher ? "/v1/cypher" : "/v1/sql",
                                   (sdb_slice){body.buffer.data, body.buffer.size});
    writer_done(&body);
    if (status == SDB_OK) status = sdb__client_begin_results(client);
    if (status != SDB_OK && !client->is_batch) client->error_statement = 0;
    return abandon_on_error(client, status);
}

sdb_status sdb_client_next_result(sdb_client *client)
{
    return abandon_on_error(client, next_result(client));
}

sdb_status sdb_client_next_row(sdb_client *client)
{
    return client->state == IN_ROWS ? abandon_on_error(client, next_row(client)) : SDB_END;
}

unsigned sdb_client_columns(const sdb_client *client)
{
    return client->column_count;
}

const char *sdb_client_name(const sdb_client *client, unsigned column)
{
    return column < client->column_count ? client->names[column] : NULL;
}

sdb_client_value sdb_client_column(const sdb_client *client, unsigned column)
{
    return client->has_row && column < client->column_count ? client->values[column]
                                                            : (sdb_client_value){.type = SDB_NULL};
}

int64_t sdb_client_changes(const sdb_client *client)
{
    return client->changes;
}

void sdb_client_on_warning(sdb_client *client, sdb_warning_fn fn, void *context)
{
    client->warn = fn;
    client->warn_context = context;
}
