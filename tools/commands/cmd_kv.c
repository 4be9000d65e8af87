/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_kv.c
 *
 * Idea: `sdb kv` reads or changes one entry, or walks a range, for scripts: any bytes go in (as
 *   arguments,
 * hex, base64, @file, or standard input) and come out again unchanged.
 * Invariants: I1 standard output holds what was asked for, or nothing. I2 standard input is read
 *   for one operand at most.
 * Costs: get, scan and count open the file for reading, so any number of them run side by side.
 * Not here: the walk itself (data.h).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/commands/commands.h"
#include "tools/commands/data.h"
#include "tools/common/encode.h"
#include "tools/common/lifetime.h"
#include "tools/common/source.h"

/* What the arguments of a kv command say. kv_begin, kv_end. */
struct kv {
    struct tool *tool;
    const struct args *args;
    struct data_forms forms;
    const char *keyspace_name;
    struct bytebuf key, value, prefix, from, to;
    bool stdin_taken;
    sdb_db *db;
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    sdb_keyspace_options how; /* of a keyspace that is made */
};

static sdb_slice slice_of(const struct bytebuf *buffer)
{
    return (sdb_slice){bytebuf_text(buffer), buffer->size};
}

/* Reads a whole file, or "-" standard input. */
static int read_file(struct kv *kv, const char *path, struct bytebuf *out)
{
    struct source source;
    int status = STATUS_DONE;

    if (strcmp(path, "-") == 0) {
        if (kv->stdin_taken) return tool_misuse(kv->tool, "standard input can be read only once");
        kv->stdin_taken = true;
    }
    out->limit = (size_t)SDB_VALUE_MAX + 1; /* one more: then the library says what is too long */
    if (source_open(&source, path, false))
        while (!out->failed && source_read(&source, out, BYTEBUF_LIMIT) == BYTEBUF_LIMIT) {
        }
    if (source.failed)
        status = tool_fail(kv->tool, "%s: %s", path, source.problem);
    else if (out->failed == BYTEBUF_FULL)
        status = tool_fail(kv->tool, "%s: file exceeds the maximum value size of %s bytes",
                           path, tool_number(SDB_VALUE_MAX));
    else if (out->failed)
        status = tool_fail(kv->tool, "%s: out of memory", path);
    source_close(&source);
    return status;
}

/* The bytes that an operand or option stands for. */
static int take_bytes(struct kv *kv, enum data_form form, const struct word *word,
                      struct bytebuf *out)
{
    const char *text = word->text;

    if (strcmp(text, "-") == 0) return read_file(kv, text, out);
    if (text[0] == '@' && text[1] != '@') return read_file(kv, text + 1, out);
    if (text[0] == '@') text++;
    return data_decode(kv->tool, form, &(struct word){text, strlen(text), false}, out);
}

/* Opens the keyspace, or makes it as the options say. */
static int make_keyspace(struct kv *kv)
{
    sdb_status status = sdb_keyspace_open(kv->db, kv->keyspace_name, SDB_KEYSPACE_MUST_EXIST,
                                          &kv->keyspace);

    if (status == SDB_NOTFOUND)
        status = sdb_keyspace_make(kv->db, kv->keyspace_name, &kv->how, &kv->keyspace);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(kv->tool, status);
}

/* Reads the arguments; opens the database and the keyspace. After it, kv_end in any case. */
static int kv_begin(struct kv *kv, struct tool *tool, const struct args *args,
                    enum tool_access access)
{
    size_t last = args->count - 1;
    int done;

    memset(kv, 0, sizeof *kv);
    kv->tool = tool;
    kv->args = args;
    kv->keyspace_name = args->operand[1].text;
    if (args_has(args, OPTION_HEX) && args_has(args, OPTION_BASE64))
        return tool_misuse(tool, "--hex and --base64 cannot be used together");
    if (args_has(args, OPTION_RAW) && args_has(args, OPTION_JSON))
        return tool_misuse(tool, "--raw and --json cannot be used together");
    kv->forms = data_forms_of(args);
    done = args_opening(tool, args);
    if (!done && access != TOOL_READ) done = data_check_writable(tool, args, kv->keyspace_name);
    if (!done && args->count > 2) done = take_bytes(kv, kv->forms.key, &args->operand[2], &kv->key);
    if (!done && args->count > 3)
        done = take_bytes(kv, kv->forms.value, &args->operand[last], &kv->value);
    /* nothing is made for what is misused */
    if (!done && access == TOOL_MAKE) done = data_keyspace_options(tool, args, &kv->how);
    if (!done) done = tool_open(tool, args->operand[0].text, access, &kv->db);
    if (done) return done;
    if (access != TOOL_MAKE) return data_keyspace(tool, kv->db, kv->keyspace_name, &kv->keyspace);
    return data_check_local(tool, kv->db, kv->keyspace_name) ? STATUS_FAILED : make_keyspace(kv);
}

static int kv_end(struct kv *kv, int status)
{
    sdb_txn_abort(kv->txn);
    bytebuf_done(&kv->key);
    bytebuf_done(&kv->value);
    bytebuf_done(&kv->prefix);
    bytebuf_done(&kv->from);
    bytebuf_done(&kv->to);
    return tool_close(kv->tool, kv->db, status);
}

static int begin_txn(struct kv *kv, unsigned flags)
{
    sdb_status status = sdb_txn_begin(kv->db, flags, &kv->txn);

    return status == SDB_OK ? STATUS_DONE : tool_fail_status(kv->tool, status);
}

/* ---- one entry ---------------------------------------------------------------------------- */

static void add_json_member(struct bytebuf *out, const char *name, enum data_form form,
                            sdb_slice bytes)
{
    struct bytebuf text = {.limit = out->limit};

    if (form != DATA_PLAIN) {
        data_encode(&text, form, bytes);
        bytes = slice_of(&text);
    }
    encode_json_member(out, name, bytes.data, bytes.size);
    if (text.failed) out->failed = text.failed;
    bytebuf_done(&text);
}

static int print_value(struct kv *kv, sdb_slice value)
{
    struct bytebuf text = {.limit = (size_t)16 << 30};
    bool raw = args_has(kv->args, OPTION_RAW);
    int status = STATUS_DONE;

    if (args_has(kv->args, OPTION_JSON)) {
        bytebuf_add_byte(&text, '{');
        add_json_member(&text, "key", kv->forms.key, slice_of(&kv->key));
        bytebuf_add_byte(&text, ',');
        add_json_member(&text, "value", kv->forms.value, value);
        bytebuf_add_byte(&text, '}');
    } else if (kv->forms.value != DATA_PLAIN) {
        data_encode(&text, kv->forms.value, value);
    } else if (fwrite(value.data, 1, value.size, stdout) != value.size) {
        tool_output_failed();
    }
    if (text.failed) status = tool_fail(kv->tool, "out of memory");
    if (!status) (void)fwrite(bytebuf_text(&text), 1, text.size, stdout);
    if (!status && !raw) (void)fputc('\n', stdout);
    bytebuf_done(&text);
    return status;
}

int cmd_kv_get(struct tool *tool, const struct args *args)
{
    struct kv kv;
    sdb_slice value;
    int done = kv_begin(&kv, tool, args, TOOL_READ);

    if (!done) done = begin_txn(&kv, SDB_TXN_READ);
    if (!done) {
        sdb_status status = sdb_get(kv.txn, kv.keyspace, slice_of(&kv.key), &value);

        if (status == SDB_NOTFOUND)
            done = data_not_found(tool, kv.forms.key, slice_of(&kv.key), kv.keyspace_name);
        else if (status != SDB_OK)
            done = tool_fail_status(tool, status);
        else
            done = print_value(&kv, value);
    }
    return kv_end(&kv, done);
}

int cmd_kv_put(struct tool *tool, const struct args *args)
{
    struct kv kv;
    uint64_t ttl_ms = 0;
    int done = lifetime_option(tool, args, &ttl_ms);

    if (done) return done;
    done = kv_begin(&kv, tool, args, TOOL_MAKE);
    if (!done) {
        sdb_status status = lifetime_put(NULL, kv.keyspace, slice_of(&kv.key),
                                         slice_of(&kv.value), args, ttl_ms);

        if (status != SDB_OK) done = tool_fail_status(tool, status);
    }
    return kv_end(&kv, done);
}

int cmd_kv_ttl(struct tool *tool, const struct args *args)
{
    bool set = args_has(args, OPTION_TTL);
    struct kv kv;
    uint64_t ttl_ms = 0, expiry = 0;
    int done = lifetime_option(tool, args, &ttl_ms);
    sdb_status status;

    if (!done && set && args_has(args, OPTION_SNAPSHOT))
        done = tool_misuse(tool,
                           "--ttl and --snapshot cannot be used together: snapshots are read-only");
    if (done) return done;
    done = kv_begin(&kv, tool, args, set ? TOOL_WRITE : TOOL_READ);
    if (!done && !set) done = begin_txn(&kv, SDB_TXN_READ);
    if (!done) {
        status = set ? sdb_expiry_set(NULL, kv.keyspace, slice_of(&kv.key), lifetime_end(ttl_ms))
                     : sdb_expiry_get(kv.txn, kv.keyspace, slice_of(&kv.key), &expiry);
        if (status == SDB_NOTFOUND)
            done = data_not_found(tool, kv.forms.key, slice_of(&kv.key), kv.keyspace_name);
        else if (status != SDB_OK)
            done = tool_fail_status(tool, status);
        else if (!set)
            lifetime_print(expiry, args_has(args, OPTION_JSON));
    }
    return kv_end(&kv, done);
}

int cmd_kv_explain(struct tool *tool, const struct args *args)
{
    struct kv kv;
    int done = kv_begin(&kv, tool, args, TOOL_READ);

    if (!done)
        done = explain_show(tool, kv.keyspace, slice_of(&kv.key),
                            args_has(args, OPTION_JSON) ? RENDER_JSON : RENDER_TABLE);
    return kv_end(&kv, done);
}

int cmd_kv_merge(struct tool *tool, const struct args *args)
{
    struct kv kv;
    int done = data_merge_operator(tool, args->operand[3].text) ? STATUS_DONE : STATUS_MISUSED;

    if (done) return done;
    done = kv_begin(&kv, tool, args, TOOL_MAKE);
    if (!done)
        done = data_merge(tool, NULL, kv.keyspace, slice_of(&kv.key), args->operand[3].text,
                          slice_of(&kv.value), kv.forms.value == DATA_PLAIN);
    return kv_end(&kv, done);
}

int cmd_kv_del(struct tool *tool, const struct args *args)
{
    struct kv kv;
    int done = kv_begin(&kv, tool, args, TOOL_WRITE);

    if (!done) done = begin_txn(&kv, SDB_TXN_WRITE);
    if (!done) {
        sdb_status status = sdb_del(kv.txn, kv.keyspace, slice_of(&kv.key));

        if (status == SDB_OK) {
            status = sdb_txn_commit(kv.txn);
            kv.txn = NULL;
        }
        if (status == SDB_NOTFOUND)
            done = data_not_found(tool, kv.forms.key, slice_of(&kv.key), kv.keyspace_name);
        else if (status != SDB_OK)
            done = tool_fail_status(tool, status);
    }
    return kv_end(&kv, done);
}

/* ---- ranges ------------------------------------------------------------------------------- */

/* The range that --prefix, --from and --to describe. */
static int take_range(struct kv *kv, struct data_view *view)
{
    const struct args *args = kv->args;
    int done = STATUS_DONE;

    if (args_has(args, OPTION_PREFIX)) {
        done = take_bytes(kv, kv->forms.key, args->option[OPTION_PREFIX], &kv->prefix);
        view->range.prefix = slice_of(&kv->prefix);
    }
    if (!done && args_has(args, OPTION_FROM)) {
        done = take_bytes(kv, kv->forms.key, args->option[OPTION_FROM], &kv->from);
        view->lower = slice_of(&kv->from);
        view->range.lower = &view->lower;
    }
    if (!done && args_has(args, OPTION_TO)) {
        done = take_bytes(kv, kv->forms.key, args->option[OPTION_TO], &kv->to);
        view->upper = slice_of(&kv->to);
        view->range.upper = &view->upper;
    }
    return done;
}

int cmd_kv_delrange(struct tool *tool, const struct args *args)
{
    struct data_view view = {0};
    struct kv kv;
    int done;

    if (!args_narrow(args))
        return tool_misuse(tool, "kv delrange requires --prefix, --from or --to");
    done = kv_begin(&kv, tool, args, TOOL_WRITE);
    if (!done) done = take_range(&kv, &view);
    if (!done) {
        sdb_status status = sdb_del_range(NULL, kv.keyspace, &view.range);

        if (status != SDB_OK) done = tool_fail_status(tool, status);
    }
    return kv_end(&kv, done);
}

int cmd_kv_scan(struct tool *tool, const struct args *args)
{
    struct data_view view = {0};
    struct kv kv;
    int done = args_number(tool, args, OPTION_LIMIT, 0, &view.limit);

    if (done) return done;
    done = kv_begin(&kv, tool, args, TOOL_READ);
    if (!done) done = take_range(&kv, &view);
    if (!done) done = begin_txn(&kv, SDB_TXN_READ);
    if (!done) {
        view.reverse = args_has(args, OPTION_REVERSE);
        view.keys_only = args_has(args, OPTION_KEYS);
        view.limited = args_has(args, OPTION_LIMIT);
        view.forms = kv.forms;
        view.mode = args_has(args, OPTION_JSON)  ? RENDER_JSON
                    : args_has(args, OPTION_RAW) ? RENDER_RAW
                                                 : RENDER_LINE;
        done = data_scan(tool, kv.txn, kv.keyspace, &view, stdout);
    }
    return kv_end(&kv, done);
}

int cmd_kv_count(struct tool *tool, const struct args *args)
{
    struct data_view view = {0};
    struct kv kv;
    uint64_t count;
    int done = kv_begin(&kv, tool, args, TOOL_READ);

    if (!done) done = take_range(&kv, &view);
    if (!done && args_has(args, OPTION_APPROX)) {
        sdb_status status = sdb_count_approx(kv.keyspace, &view.range, &count);

        if (status != SDB_OK) done = tool_fail_status(tool, status);
    } else {
        if (!done) done = begin_txn(&kv, SDB_TXN_READ);
        if (!done) done = data_count(tool, kv.txn, kv.keyspace, &view, &count);
    }
    if (!done)
        (void)printf(args_has(args, OPTION_JSON) ? "{\"count\":%llu}\n" : "%llu\n",
                     (unsigned long long)count);
    return kv_end(&kv, done);
}
