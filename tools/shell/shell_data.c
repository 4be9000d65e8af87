/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_data.c
 *
 * Idea: each data command is one call of the library, in the transaction that `begin` began, or in
 *   one of
 * its own.
 * Invariants: I1 no cursor and no transaction but shell->txn outlives a command. I2 a failed
 *   command leaves shell->txn open, except commit, which ends it whatever it answers.
 * Not here: how entries are printed (data.h), files (import.c, export.c).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "tools/commands/commands.h"
#include "tools/common/keys.h"
#include "tools/commands/data.h"
#include "tools/common/encode.h"
#include "tools/common/lifetime.h"
#include "tools/shell/shell.h"

static sdb_slice slice_of(const struct word *word)
{
    return (sdb_slice){word->text, word->size};
}

static int answer(const struct shell *shell, sdb_status status)
{
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(shell->tool, status);
}

/*
 * The keyspace's name, and the operands after it: `wanted` of them with a name before them, or
 * without one after `use`.
 */
static int take_operands(const struct shell *shell, const struct args *args, size_t wanted,
                         const char **out_name, const struct word **out_first)
{
    bool named = args->count > wanted;

    if (!named && !shell->use[0])
        return tool_misuse(shell->tool,
                           "%s: missing KEYSPACE; give it as the first argument, or set a default "
                           "with 'use KEYSPACE'",
                           args->command->name);
    *out_name = named ? args->operand[0].text : shell->use;
    *out_first = &args->operand[named];
    if (named && strlen(*out_name) != args->operand[0].size)
        return tool_misuse(shell->tool, "a keyspace name cannot contain a NUL byte");
    return STATUS_DONE;
}

/* As take_operands, for a command that changes the keyspace. */
static int take_target(const struct shell *shell, const struct args *args, size_t wanted,
                       const char **out_name, const struct word **out_first)
{
    int done = take_operands(shell, args, wanted, out_name, out_first);

    return done ? done : data_check_writable(shell->tool, args, *out_name);
}

/* The bytes of a key or value, in the form that the options select. */
static int take_bytes(struct shell *shell, const struct args *args, enum shell_operand operand,
                      const struct word *word, sdb_slice *out_bytes)
{
    const struct data_forms forms = data_forms_of(args);
    const enum data_form form = operand == OPERAND_VALUE ? forms.value : forms.key;
    struct bytebuf *decoded = &shell->decoded[operand];
    int done;

    if (form == DATA_PLAIN) {
        if (shell->interactive && !word->quoted && data_has_hex_prefix(word))
            return tool_misuse(shell->tool, "%.40s is ambiguous; quote it for text, or write "
                               "x'%.38s' or add --hex for bytes", word->text, word->text + 2);
        *out_bytes = slice_of(word);
        return STATUS_DONE;
    }
    done = data_decode(shell->tool, form, word, decoded);
    *out_bytes = (sdb_slice){bytebuf_text(decoded), decoded->size};
    return done;
}

/* The forms in which entries are printed. Only the mode `fit` on a terminal interprets bytes. */
static struct data_forms printed_forms(const struct shell *shell, const struct args *args)
{
    struct data_forms forms = data_forms_of(args);

    if (!shell->style.fits || !isatty(STDOUT_FILENO)) return forms;
    if (forms.key == DATA_PLAIN) forms.key = DATA_READABLE_KEY;
    if (forms.value == DATA_PLAIN) forms.value = DATA_READABLE_VALUE;
    return forms;
}

static int not_found(const struct shell *shell, const struct args *args, sdb_slice key,
                     const char *name)
{
    (void)data_not_found(shell->tool, data_forms_of(args).key, key, name);
    return STATUS_NOT_FOUND;
}

/* The transaction to read in: the open one, or a new one that end_reading ends. */
static int begin_reading(const struct shell *shell, sdb_txn **out_txn)
{
    *out_txn = shell->txn;
    if (shell->txn) return STATUS_DONE;
    return answer(shell, sdb_txn_begin(shell->db, SDB_TXN_READ, out_txn));
}

static void end_reading(const struct shell *shell, sdb_txn *txn)
{
    if (txn != shell->txn) sdb_txn_abort(txn);
}

/* ---- entries ------------------------------------------------------------------------------ */

static bool leaves_bracket_open(const struct word *word)
{
    ptrdiff_t open = 0;

    for (size_t i = 0; i < word->size && !word->quoted; i++)
        open += (word->text[i] == '{' || word->text[i] == '[') -
                (word->text[i] == '}' || word->text[i] == ']');
    return open > 0;
}

/*
 * Opens a keyspace, and creates it unless the transaction only reads. An unquoted space in a value
 * turns the key into a keyspace name, and the start of the value into the key. So after `use`, it
 * creates no other keyspace.
 */
static int open_target(const struct shell *shell, const char *name, const struct word *key,
                       sdb_keyspace **out_keyspace)
{
    sdb_status status;

    if (name != shell->use && !shell->runs_argv && leaves_bracket_open(key))
        return tool_misuse(shell->tool, "the key %.60s looks like the start of a value; quote a "
                           "value that has spaces, or else the key", key->text);
    if (data_check_local(shell->tool, shell->db, name)) return STATUS_FAILED;
    status = sdb_keyspace_open(shell->db, name, SDB_KEYSPACE_MUST_EXIST, out_keyspace);
    if (status != SDB_NOTFOUND || (shell->txn && shell->txn_reads)) return answer(shell, status);
    if (shell->use[0] && strcmp(name, shell->use) != 0)
        return tool_misuse(shell->tool, "no such keyspace: %s; if that is a key of %s, quote the "
                           "value, or else run 'create %s' first", name, shell->use, name);
    return answer(shell, sdb_keyspace_open(shell->db, name, 0, out_keyspace));
}

static int run_put(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace = NULL;
    sdb_slice key, value;
    uint64_t ttl_ms = 0;
    int done = take_target(shell, args, 2, &name, &first);

    if (!done) done = take_bytes(shell, args, OPERAND_KEY, &first[0], &key);
    if (!done) done = take_bytes(shell, args, OPERAND_VALUE, &first[1], &value);
    if (!done) done = lifetime_option(shell->tool, args, &ttl_ms);
    if (!done) done = open_target(shell, name, first, &keyspace);
    if (done) return done;
    return answer(shell, lifetime_put(shell->txn, keyspace, key, value, args, ttl_ms));
}

static int run_merge(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace = NULL;
    sdb_slice key, operand;
    int done = take_target(shell, args, 3, &name, &first);

    if (!done && !data_merge_operator(shell->tool, first[1].text)) done = STATUS_MISUSED;
    if (!done) done = take_bytes(shell, args, OPERAND_KEY, &first[0], &key);
    if (!done) done = take_bytes(shell, args, OPERAND_VALUE, &first[2], &operand);
    if (!done) done = open_target(shell, name, first, &keyspace);
    return done ? done : data_merge(shell->tool, shell->txn, keyspace, key, first[1].text, operand,
                                    !args_has(args, OPTION_HEX));
}

/* Prints what `get` found. */
static int show_value(const struct shell *shell, struct data_forms forms, sdb_slice key,
                      sdb_slice value)
{
    struct bytebuf text = {.limit = (size_t)16 << 30}, encoded = {.limit = text.limit};
    struct render render;
    int done = STATUS_DONE;

    if (shell->mode == RENDER_JSON || render_is_csv(shell->mode)) {
        render_begin(&render, shell->mode, data_columns, 2, NULL, stdout);
        if (!data_row(&render, forms, &encoded, key, value) && !ferror(stdout))
            done = tool_fail(shell->tool, "out of memory");
        (void)render_end(&render, false);
    } else {
        if (forms.value != DATA_PLAIN) {
            data_encode(&encoded, forms.value, value);
            value = (sdb_slice){bytebuf_text(&encoded), encoded.size};
        }
        encode_shown(&text, value.data, value.size);
        if (text.failed || encoded.failed)
            done = tool_fail(shell->tool, "out of memory");
        else
            (void)printf("%s\n", bytebuf_text(&text));
    }
    bytebuf_done(&text);
    bytebuf_done(&encoded);
    return done;
}

static int run_get(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    sdb_slice value;
    sdb_txn *txn;
    sdb_status status;
    sdb_slice key;
    int done = take_operands(shell, args, 1, &name, &first);

    if (!done) done = take_bytes(shell, args, OPERAND_KEY, first, &key);
    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    if (!done) done = begin_reading(shell, &txn);
    if (done) return done;
    status = sdb_get(txn, keyspace, key, &value);
    if (status == SDB_OK) {
        done = show_value(shell, printed_forms(shell, args), key, value);
    } else if (status == SDB_NOTFOUND) {
        done = not_found(shell, args, key, name);
    } else {
        done = tool_fail_status(shell->tool, status);
    }
    end_reading(shell, txn);
    return done;
}

/* Prints how long a value has still to live, or sets it. */
static int run_ttl(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    uint64_t ttl_ms = 0, expiry = 0;
    bool set = args_has(args, OPTION_TTL);
    sdb_txn *txn = NULL;
    sdb_status status;
    sdb_slice key;
    int done = take_operands(shell, args, 1, &name, &first);

    if (!done) done = take_bytes(shell, args, OPERAND_KEY, first, &key);
    if (!done) done = lifetime_option(shell->tool, args, &ttl_ms);
    if (!done && set) done = data_check_writable(shell->tool, args, name);
    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    if (!done && !set) done = begin_reading(shell, &txn);
    if (done) return done;
    status = set ? sdb_expiry_set(shell->txn, keyspace, key, lifetime_end(ttl_ms))
                 : sdb_expiry_get(txn, keyspace, key, &expiry);
    if (!set) end_reading(shell, txn);
    if (status == SDB_OK && !set) lifetime_print(expiry, shell->mode == RENDER_JSON);
    return status == SDB_NOTFOUND ? not_found(shell, args, key, name) : answer(shell, status);
}

static int run_explain(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    sdb_slice key;
    int done = take_operands(shell, args, 1, &name, &first);

    if (!done) done = take_bytes(shell, args, OPERAND_KEY, first, &key);
    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    return done ? done : explain_show(shell->tool, keyspace, key, shell->mode);
}

static int run_del(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    sdb_txn *txn = shell->txn;
    sdb_status status = SDB_OK;
    sdb_slice key;
    int done = take_target(shell, args, 1, &name, &first);

    if (!done) done = take_bytes(shell, args, OPERAND_KEY, first, &key);
    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    if (done) return done;
    if (!txn) status = sdb_txn_begin(shell->db, SDB_TXN_WRITE, &txn);
    if (status == SDB_OK) status = sdb_del(txn, keyspace, key);
    if (!shell->txn && txn) {
        if (status == SDB_OK)
            status = sdb_txn_commit(txn);
        else
            sdb_txn_abort(txn);
    }
    return status == SDB_NOTFOUND ? not_found(shell, args, key, name) : answer(shell, status);
}

/* The view that the options describe. */
static int take_view(struct shell *shell, const struct args *args, struct data_view *view)
{
    const struct word *prefix = args->option[OPTION_PREFIX];
    const struct word *from = args->option[OPTION_FROM], *to = args->option[OPTION_TO];
    int done = STATUS_DONE;

    if (prefix) done = take_bytes(shell, args, OPERAND_PREFIX, prefix, &view->range.prefix);
    if (!done && from) done = take_bytes(shell, args, OPERAND_FROM, from, &view->lower);
    if (!done && to) done = take_bytes(shell, args, OPERAND_TO, to, &view->upper);
    if (done) return done;
    if (from) view->range.lower = &view->lower;
    if (to) view->range.upper = &view->upper;
    view->forms = printed_forms(shell, args);
    view->reverse = args_has(args, OPTION_REVERSE);
    view->keys_only = args_has(args, OPTION_KEYS);
    view->limited = args_has(args, OPTION_LIMIT);
    view->mode = shell->mode;
    return args_number(shell->tool, args, OPTION_LIMIT, 0, &view->limit);
}

static int run_delrange(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    struct data_view view = {0};
    int done = take_target(shell, args, 0, &name, &first);

    if (!done) done = take_view(shell, args, &view);
    if (!done && !args_narrow(args))
        done = tool_misuse(shell->tool,
                           "delrange requires --prefix, --from or --to; use drop to remove a whole "
                           "keyspace");
    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    return done ? done : answer(shell, sdb_del_range(shell->txn, keyspace, &view.range));
}

static int run_scan(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    struct data_view view = {0};
    sdb_txn *txn;
    int done = take_operands(shell, args, 0, &name, &first);

    if (!done) done = take_view(shell, args, &view);
    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    if (!done) done = begin_reading(shell, &txn);
    if (done) return done;
    done = data_scan(shell->tool, txn, keyspace, &view, stdout);
    end_reading(shell, txn);
    return done;
}

static int run_count(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    struct data_view view = {0};
    uint64_t count = 0;
    sdb_txn *txn;
    int done = take_operands(shell, args, 0, &name, &first);

    if (!done) done = take_view(shell, args, &view);
    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    if (!done) done = begin_reading(shell, &txn);
    if (done) return done;
    if (args_has(args, OPTION_APPROX))
        done = answer(shell, sdb_count_approx(keyspace, &view.range, &count));
    else
        done = data_count(shell->tool, txn, keyspace, &view, &count);
    end_reading(shell, txn);
    if (!done)
        (void)printf(shell->mode == RENDER_JSON  ? "{\"count\":%llu}\n"
                     : render_is_csv(shell->mode) ? "count\n%llu\n"
                                                 : "%llu\n",
                     (unsigned long long)count);
    return done;
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

static int run_create(struct shell *shell, const struct args *args)
{
    sdb_keyspace_options options;
    sdb_keyspace *keyspace;
    int done = data_keyspace_options(shell->tool, args, &options);

    if (!done) done = lifetime_option(shell->tool, args, &options.ttl_ms);
    if (!done) done = data_check_writable(shell->tool, args, args->operand[0].text);
    if (!done) done = data_check_local(shell->tool, shell->db, args->operand[0].text);
    if (done) return done;
    return answer(shell, sdb_keyspace_make(shell->db, args->operand[0].text, &options, &keyspace));
}

static int run_train(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    sdb_keyspace *keyspace;
    int done = take_operands(shell, args, 0, &name, &first);

    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    return done ? done : data_train(shell->tool, keyspace, args, shell->mode == RENDER_JSON);
}

static int run_compact(struct shell *shell, const struct args *args)
{
    const struct word *first = NULL;
    const char *name = NULL;
    int done = take_operands(shell, args, 0, &name, &first);

    return done ? done : compact_show(shell->tool, shell->db, name, shell->mode == RENDER_JSON);
}

static int run_alter(struct shell *shell, const struct args *args)
{
    sdb_keyspace_options options;
    sdb_keyspace *keyspace;
    int done = data_keyspace_options(shell->tool, args, &options);

    if (!done) done = lifetime_option(shell->tool, args, &options.ttl_ms);
    if (!done) done = data_check_writable(shell->tool, args, args->operand[0].text);
    if (!done && !args_has(args, OPTION_TTL) && !args_has(args, OPTION_ENGINE))
        done = tool_misuse(shell->tool, "alter requires --ttl or --engine");
    if (!done) done = data_keyspace(shell->tool, shell->db, args->operand[0].text, &keyspace);
    if (!done && args_has(args, OPTION_ENGINE))
        done = answer(shell, sdb_keyspace_set_engine(keyspace, options.engine));
    if (!done && args_has(args, OPTION_TTL))
        done = answer(shell, sdb_keyspace_set_ttl(keyspace, options.ttl_ms));
    return done;
}

static int run_drop(struct shell *shell, const struct args *args)
{
    sdb_keyspace *keyspace;
    const char *name = args->operand[0].text;
    int done = data_check_writable(shell->tool, args, name);

    if (!done) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
    if (!done) done = answer(shell, sdb_keyspace_drop(keyspace));
    if (!done && strcmp(shell->use, name) == 0) shell->use[0] = '\0';
    return done;
}

static int run_use(struct shell *shell, const struct args *args)
{
    sdb_keyspace *keyspace;
    int done;

    if (!args->count) {
        if (shell->use[0])
            (void)printf("%s\n", shell->use);
        else
            (void)printf("no keyspace is chosen\n");
        return STATUS_DONE;
    }
    done = data_keyspace(shell->tool, shell->db, args->operand[0].text, &keyspace);
    if (!done) (void)snprintf(shell->use, sizeof shell->use, "%s", args->operand[0].text);
    return done;
}

/* ---- transactions ------------------------------------------------------------------------- */

static int no_transaction(const struct shell *shell)
{
    return tool_fail(shell->tool, "no transaction is active; start one with begin");
}

static int run_begin(struct shell *shell, const struct args *args)
{
    bool reads = args->count > 0;
    int done;

    if (reads && strcasecmp(args->operand[0].text, "read") != 0)
        return tool_misuse(shell->tool, "begin: unknown argument '%s'; use 'begin' or 'begin read'",
                           args->operand[0].text);
    if (shell->txn)
        return tool_fail(shell->tool,
                         "cannot start a transaction within a transaction; commit or rollback "
                         "first");
    shell->txn_reads = reads;
    if (reads) return answer(shell, sdb_txn_begin(shell->db, SDB_TXN_READ, &shell->txn));
    done = shell_sql_open(shell);
    return done ? done : answer(shell, shell_sql_run(shell, "BEGIN"));
}

static int run_commit(struct shell *shell, const struct args *args)
{
    sdb_status status;

    (void)args;
    if (!shell->txn) return no_transaction(shell);
    if (shell->txn_reads) {
        sdb_txn_abort(shell->txn);
        shell->txn = NULL;
        return STATUS_DONE;
    }
    if (shell_vtab_finish(shell)) return STATUS_FAILED;
    status = shell_sql_run(shell, "COMMIT");
    if (status == SDB_OK) return STATUS_DONE;
    (void)tool_fail_status(shell->tool, status);
    if (status != SDB_IO && !shell->txn)
        tool_note("sdb: the transaction was rolled back%s",
                  status == SDB_CONFLICT ? "; retry it from begin" : "");
    return STATUS_FAILED;
}

static int run_savepoint(struct shell *shell, const struct args *args)
{
    uint64_t number;
    sdb_status status;

    (void)args;
    if (!shell->txn) return no_transaction(shell);
    status = sdb_savepoint_set(shell->txn, &number);
    if (status == SDB_OK) (void)printf("savepoint %llu\n", (unsigned long long)number);
    return answer(shell, status);
}

static int run_rollback(struct shell *shell, const struct args *args)
{
    unsigned long long number;
    const char *text;
    char *end;
    sdb_status status;

    if (!shell->txn) return no_transaction(shell);
    if (!args->count && !shell->txn_reads) return answer(shell, shell_sql_run(shell, "ROLLBACK"));
    if (!args->count) {
        sdb_txn_abort(shell->txn);
        shell->txn = NULL;
        return STATUS_DONE;
    }
    text = args->operand[1].text;
    errno = 0;
    number = args->count == 2 ? strtoull(text, &end, 10) : 0;
    if (args->count != 2 || strcasecmp(args->operand[0].text, "to") != 0 || *text < '0' ||
        *text > '9' || *end || errno)
        return tool_misuse(shell->tool, "usage: rollback [to NUMBER]");
    status = sdb_savepoint_rollback(shell->txn, number);
    if (status == SDB_NOTFOUND) return tool_fail(shell->tool, "no such savepoint: %llu", number);
    return answer(shell, status);
}

/* ---- files -------------------------------------------------------------------------------- */

static int run_import(struct shell *shell, const struct args *args)
{
    const char *keyspace = args->count > 1 ? args->operand[0].text : NULL;

    if (shell_needs_no_transaction(shell)) return STATUS_FAILED;
    if (shell->tool->line && strcmp(args->operand[args->count - 1].text, "-") == 0)
        return tool_misuse(shell->tool,
                           "cannot import from standard input while the script is read from it; "
                           "give a file name");
    return import_into(shell->tool, &shell->db, args, keyspace,
                       args->operand[args->count - 1].text);
}

static int run_export(struct shell *shell, const struct args *args)
{
    const char *keyspace = args->count > 1 ? args->operand[0].text : NULL;

    if (shell_needs_no_transaction(shell)) return STATUS_FAILED;
    keys_note_plain_export(shell->tool);
    return export_from(shell->tool, shell->db, args, keyspace, args->operand[args->count - 1].text);
}

/* ---- the table ---------------------------------------------------------------------------- */

#define ACCEPT_FORM (ACCEPT(HEX) | ACCEPT(TUPLE))
#define ACCEPT_SCAN (ACCEPT_RANGE | ACCEPT(REVERSE) | ACCEPT(LIMIT) | ACCEPT(KEYS))

/* clang-format off */
const struct shell_command shell_data_commands[] = {
    {{"put", "[KEYSPACE] KEY VALUE",
      "Set a key, creating the keyspace if needed",
      NULL, ACCEPT_FORM | ACCEPT(TTL) | ACCEPT(FORCE), 2, 3, NULL}, run_put, true},
    {{"merge", "[KEYSPACE] KEY OPERATOR OPERAND",
      "Apply a merge operator: add NUMBER, append|max|min BYTES, union ELEMENT",
      NULL, ACCEPT_FORM | ACCEPT(FORCE), 3, 4, NULL}, run_merge, true},
    {{"get", "[KEYSPACE] KEY", "Print the value of a key",
      NULL, ACCEPT_FORM | ACCEPT(COUNTER), 1, 2, NULL}, run_get, true},
    {{"del", "[KEYSPACE] KEY", "Delete a key",
      NULL, ACCEPT_FORM | ACCEPT(FORCE), 1, 2, NULL}, run_del, true},
    {{"ttl", "[KEYSPACE] KEY",
      "Print a key's remaining time to live, or set it with --ttl",
      NULL, ACCEPT_FORM | ACCEPT(TTL) | ACCEPT(FORCE), 1, 2, NULL}, run_ttl, true},
    {{"explain", "[KEYSPACE] KEY",
      "Show the structures that a lookup reads, and their cost",
      NULL, ACCEPT_FORM, 1, 2, NULL}, run_explain, true},
    {{"delrange", "[KEYSPACE]",
      "Delete a range of keys",
      NULL, ACCEPT_FORM | ACCEPT_RANGE | ACCEPT(FORCE), 0, 1, NULL}, run_delrange, true},
    {{"scan", "[KEYSPACE]",
      "Print entries in key order",
      NULL, ACCEPT_FORM | ACCEPT(COUNTER) | ACCEPT_SCAN, 0, 1, NULL}, run_scan, true},
    {{"count", "[KEYSPACE]",
      "Count entries",
      NULL, ACCEPT_FORM | ACCEPT_RANGE | ACCEPT(APPROX), 0, 1, NULL}, run_count, true},
    {{"create", "KEYSPACE",
      "Create a keyspace (commits immediately)",
      NULL, ACCEPT(ENGINE) | ACCEPT(COMPRESSION) | ACCEPT(TTL) | ACCEPT(FORCE), 1, 1, NULL},
     run_create, false},
    {{"compact", "[KEYSPACE]",
      "Compact an LSM keyspace into one sorted run",
      NULL, 0, 0, 1, NULL}, run_compact, false},
    {{"train", "[KEYSPACE]",
      "Train a zstd dictionary, and keep it if pages shrink",
      NULL, ACCEPT(REWRITE), 0, 1, NULL}, run_train, false},
    {{"alter", "KEYSPACE",
      "Change the default TTL of new values, or the LSM compaction policy",
      NULL, ACCEPT(TTL) | ACCEPT(ENGINE) | ACCEPT(FORCE), 1, 1, NULL}, run_alter, true},
    {{"drop", "KEYSPACE",
      "Drop a keyspace and its entries (commits immediately)",
      NULL, ACCEPT(FORCE), 1, 1, NULL}, run_drop, true},
    {{"import", "[KEYSPACE] SOURCE",
      "Import CSV, TSV, JSON Lines, text or a dump; see sdb help import",
      NULL, ACCEPT_IMPORT, 1, 2, NULL}, run_import, true},
    {{"export", "[KEYSPACE] TARGET",
      "Export CSV, TSV, JSON Lines, text or a dump; see sdb help export",
      NULL, ACCEPT_EXPORT, 1, 2, NULL}, run_export, true},
    {{"use", "[KEYSPACE]",
      "Set or show the default keyspace",
      NULL, 0, 0, 1, NULL}, run_use, true},
    {{"begin", "[read]",
      "Begin a transaction, or with read a read-only snapshot",
      NULL, 0, 0, 1, NULL}, run_begin, false},
    {{"commit", "",
      "Commit the transaction", NULL, 0, 0, 0, NULL}, run_commit, false},
    {{"rollback", "[to NUMBER]",
      "Roll back the transaction, or roll back to a savepoint",
      NULL, 0, 0, 2, NULL}, run_rollback, false},
    {{"savepoint", "",
      "Create a savepoint and print its number",
      NULL, 0, 0, 0, NULL}, run_savepoint, false},
    {{NULL, NULL, NULL, NULL, 0, 0, 0, NULL}, NULL, false},
};
/* clang-format on */
