/* SPDX-License-Identifier: Apache-2.0 */
/* dump_options.c: the options of import and export for the dumps of LMDB and RocksDB. */
#include "tools/commands/dump_options.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/commands/data.h"

int dump_options_check(const struct tool *tool, const struct args *args, enum rows_format format)
{
    if (!rows_format_is_ldb(format) && args_any(args, "hex,key-hex,value-hex"))
        return tool_misuse(tool, "--hex, --key-hex and --value-hex apply only to --format ldb; for "
                           "the output of sdb kv scan --hex, use --format hex");
    if (!rows_format_is_mdb(format) && args_any(args, "mdb-flags,mdb-named"))
        return tool_misuse(tool, "--mdb-flags and --mdb-named apply only to --format mdb");
    if (!rows_format_is_mdb(format) && !rows_format_is_ldb(format) && args_given(args, "key-order"))
        return tool_misuse(tool, "--key-order applies only to the formats mdb and ldb");
    return STATUS_DONE;
}

/* ---- import ------------------------------------------------------------------------------- */

static bool is_mdb_file(const char *path, const sdb_import_options *given)
{
    const sdb_import_options options = {.size = sizeof options, .flags = SDB_IMPORT_ANY_BYTES,
                                        .codec = given->codec,
                                        .encoding_name = given->encoding_name,
                                        .temp_folder = given->temp_folder};
    sdb_input *input = NULL;
    const bool is_mdb =
        sdb_input_open(path, &options, &input) == SDB_OK && rows_input_is_mdb(input);

    sdb_input_close(input);
    return is_mdb;
}

bool dump_options_detect(const struct args *args, const char *source, struct rows_config *config)
{
    const enum rows_format format = config->format;
    const bool is_stdin = strcmp(source, "-") == 0;
    struct stat file = {0};
    bool may_be_mdb;

    if (args_any(args, "format,separator,key,value,no-header")) return false;
    config->is_guessed = true;
    if (!is_stdin && stat(source, &file) == 0 && S_ISREG(file.st_mode)) {
        if ((format == FORMAT_NONE || format == FORMAT_LINES || format == FORMAT_DUMP) &&
            is_mdb_file(source, &config->options))
            config->format = FORMAT_MDB;
        return false;
    }
    may_be_mdb = is_stdin ? !isatty(STDIN_FILENO) : S_ISFIFO(file.st_mode) || sdb_s3_is_url(source);
    if (format != FORMAT_NONE || !may_be_mdb) return false;
    config->format = FORMAT_MDB;
    return true;
}

int dump_options_for_import(const struct tool *tool, const struct args *args, const char *keyspace,
                            struct rows_config *config)
{
    const char *order = args_value(args, "key-order");
    const bool is_mdb = rows_format_is_mdb(config->format);

    config->text = (struct text_dump_config){.key_hex = args_any(args, "hex,key-hex"),
                                             .value_hex = args_any(args, "hex,value-hex"),
                                             .is_forced = args_has(args, OPTION_FORCE),
                                             .has_keyspace = keyspace != NULL};
    if (dump_options_check(tool, args, config->format)) return STATUS_MISUSED;
    if (rows_format_is_text_dump(config->format) && args_has(args, OPTION_LINE_END))
        return tool_misuse(tool, "--line-end does not apply to the formats mdb, ldb and hex");
    if (!order) return STATUS_DONE;
    if (strcmp(order, "bytewise") == 0) config->text.key_order = KEY_ORDER_BYTEWISE;
    else if (is_mdb && strcmp(order, "convert") == 0) config->text.key_order = KEY_ORDER_CONVERT;
    else
        return tool_misuse(tool, "--key-order must be %sbytewise, got '%s'",
                           is_mdb ? "convert or " : "", order);
    return STATUS_DONE;
}

/* ---- export ------------------------------------------------------------------------------- */

/* Parses the list of [KEYSPACE=]FLAG,... Returns 0 if it has an unknown flag. */
static unsigned parse_mdb_flags(const char *text)
{
    const char *equals = strrchr(text, '=');
    unsigned flags = 0;

    for (const char *at = equals ? equals + 1 : text;; at++) {
        const size_t size = strcspn(at, ",");
        const unsigned flag = lmdb_flag_named(at, size);

        flags |= flag;
        at += size;
        if (!flag || !*at) return flag ? flags : 0;
    }
}

static bool flags_apply_to(const char *text, const char *keyspace)
{
    const char *equals = strrchr(text, '=');

    return !equals || ((size_t)(equals - text) == strlen(keyspace) &&
                       strncmp(text, keyspace, strlen(keyspace)) == 0);
}

unsigned dump_options_mdb_flags(const struct args *args, const char *keyspace)
{
    const char *text;
    unsigned flags = 0;

    for (size_t i = 0; (text = args_nth(args, "mdb-flags", i)); i++)
        if (flags_apply_to(text, keyspace)) flags |= parse_mdb_flags(text);
    return flags;
}

bool dump_options_has_mdb_flags(const struct args *args, const char *keyspace)
{
    const char *text;

    for (size_t i = 0; (text = args_nth(args, "mdb-flags", i)); i++)
        if (flags_apply_to(text, keyspace)) return true;
    return false;
}

static int check_mdb_flags(const struct tool *tool, sdb_db *db, const char *keyspace,
                           const char *text)
{
    const char *equals = strrchr(text, '=');
    sdb_keyspace *found;
    char *name;
    int done;

    if (!parse_mdb_flags(text) && strcmp(equals ? equals + 1 : text, "none") != 0)
        return tool_misuse(tool, "--mdb-flags takes dupsort, dupfixed, integerkey, integerdup, "
                           "reversekey and reversedup, or none, got '%s'", text);
    if (!equals) return STATUS_DONE;
    if (keyspace && !flags_apply_to(text, keyspace))
        return tool_misuse(tool, "--mdb-flags '%s' names a keyspace that is not exported", text);
    name = strndup(text, (size_t)(equals - text));
    done = name ? data_keyspace(tool, db, name, &found) : tool_fail(tool, "out of memory");
    free(name);
    return done;
}

int dump_options_for_export(const struct tool *tool, const struct args *args, sdb_db *db,
                            const char *keyspace, enum rows_format format,
                            struct text_dump_writer *out_writer)
{
    int done = dump_options_check(tool, args, format);
    const char *text;

    if (format == FORMAT_LDB_SCAN || format == FORMAT_HEX)
        return tool_misuse(tool, "only import has this format; use %s",
                           format == FORMAT_HEX ? "sdb kv scan --hex" : "--format ldb");
    *out_writer = (struct text_dump_writer){.is_mdb = rows_format_is_mdb(format),
                                            .is_print = format == FORMAT_MDB_PRINT,
                                            .key_hex = args_any(args, "hex,key-hex"),
                                            .value_hex = args_any(args, "hex,value-hex")};
    for (size_t i = 0; !done && (text = args_nth(args, "mdb-flags", i)); i++)
        done = check_mdb_flags(tool, db, keyspace, text);
    return done;
}
