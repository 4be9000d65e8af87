/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_recover.c: runs sdb_recover, and prints its findings as text or JSON. */
#include "tools/commands/cmd_recover.h"

#include <inttypes.h>
#include <string.h>
#include <sdb/kinds.h>
#include <sdb/recover.h>

#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/common/progress.h"

static const char *const finding_types[] = {"repaired", "lost", "uncertain", "omitted"};

struct recover_report {
    struct progress progress; /* first, because progress_report gets the same context */
    struct bytebuf text;
};

static const char *finding_kind(const sdb_finding *finding)
{
    return finding->keyspace ? sdb_kind_of_keyspace(finding->keyspace) : NULL;
}

static void add_json_label(struct bytebuf *out, const char *name, const char *text)
{
    if (!text) return;
    bytebuf_add_byte(out, ',');
    encode_json_member(out, name, text, strlen(text));
}

static void add_hex_key(struct bytebuf *out, const char *before, const sdb_slice *key, char quote)
{
    if (!key) return;
    bytebuf_add_format(out, "%s%c", before, quote);
    encode_hex(out, key->data, key->size);
    bytebuf_add_byte(out, quote);
}

static void add_json_finding(void *context, const sdb_finding *finding)
{
    struct bytebuf *out = &((struct recover_report *)context)->text;

    bytebuf_add_format(out, "%s{\"type\":\"%s\"", out->size ? "," : "",
                       finding_types[finding->type]);
    add_json_label(out, "kind", finding_kind(finding));
    add_json_label(out, "table", finding->table);
    add_json_label(out, "keyspace", finding->keyspace);
    add_hex_key(out, ",\"from_hex\":", finding->lower, '"');
    add_hex_key(out, ",\"before_hex\":", finding->upper, '"');
    add_json_label(out, "message", finding->message);
    bytebuf_add_byte(out, '}');
}

static void add_shown_key(struct bytebuf *out, const char *before, const sdb_slice *key)
{
    if (!key) return;
    bytebuf_add_text(out, before);
    encode_shown(out, key->data, key->size);
}

static void add_text_finding(void *context, const sdb_finding *finding)
{
    struct bytebuf *out = &((struct recover_report *)context)->text;
    const char *kind = finding_kind(finding);

    bytebuf_add_format(out, "%s: ", finding_types[finding->type]);
    if (finding->table) bytebuf_add_format(out, "table %s: ", finding->table);
    else if (kind) bytebuf_add_format(out, "%s: ", kind);
    if (finding->keyspace) {
        bytebuf_add_format(out, "keyspace '%s', %s", finding->keyspace,
                           finding->lower || finding->upper ? "keys" : "all keys");
        add_shown_key(out, " from ", finding->lower);
        add_shown_key(out, " before ", finding->upper);
        bytebuf_add_text(out, ": ");
    }
    bytebuf_add_format(out, "%s\n", finding->message);
}

static void print_recovered(FILE *out, const struct bytebuf *findings, const sdb_recover_result *r,
                            bool json)
{
    if (json) {
        (void)fprintf(out, "{\"keyspaces\":%" PRIu64 ",\"entries\":%" PRIu64 ",\"commits\":%" PRIu64
                      ",\"repaired\":%" PRIu64 ",\"lost\":%" PRIu64 ",\"uncertain\":%" PRIu64
                      ",\"findings\":[%s]}\n", r->keyspaces, r->entries, r->commits, r->repaired,
                      r->lost, r->uncertain, bytebuf_text(findings));
        return;
    }
    (void)escape_write(out, bytebuf_text(findings), findings->size);
    (void)fprintf(out, "recovered %s: the last checkpoint (keyspaces: %s, entries: %s), then %s "
                  "commit%s from the log\n", r->lost || r->uncertain ? "in part" : "without loss",
                  tool_number(r->keyspaces), tool_number(r->entries), tool_number(r->commits),
                  r->commits == 1 ? "" : "s");
}

int recover_to(const struct tool *tool, const char *path, const char *target, FILE *out, bool json,
               bool *out_created)
{
    sdb_recover_result result = {.size = sizeof result};
    struct recover_report report = {0};
    sdb_status status;
    int done;

    progress_begin(&report.progress, "recovering", PROGRESS_PAGES);
    status = sdb_recover(path, target, &tool->options, json ? add_json_finding : add_text_finding,
                         progress_report, &report, &result);
    (void)progress_end(&report.progress);
    *out_created = status == SDB_OK;
    done = result.lost || result.uncertain ? STATUS_FAILED : STATUS_DONE;
    if (status != SDB_OK) done = tool_fail_status(tool, status);
    else if (report.text.failed) done = tool_fail(tool, "out of memory for the list of findings");
    else print_recovered(out, &report.text, &result, json);
    bytebuf_done(&report.text);
    return done;
}

int cmd_recover(struct tool *tool, const struct args *args)
{
    const int done = args_opening(tool, args);
    bool created;

    if (done) return done;
    return recover_to(tool, args->operand[0].text, args->operand[1].text, stdout,
                      args_has(args, OPTION_JSON), &created);
}
