/* SPDX-License-Identifier: Apache-2.0 */
/* data_form.h: how `sdb kv` and the shell read and print keys and values. */
#ifndef SDB_TOOLS_COMMANDS_DATA_FORM_H
#define SDB_TOOLS_COMMANDS_DATA_FORM_H

#include "tools/common/args.h"
#include "tools/common/bytebuf.h"

enum data_form {
    DATA_PLAIN,
    DATA_HEX,
    DATA_BASE64,
    /* These two write bytes that do not fit them as 0x and hex digits. */
    DATA_TUPLE,
    DATA_COUNTER, /* a value of SDB_MERGE_ADD, in decimal; only for output */
    /* For a person to read: short binary data is x'…', and a likely counter has its value. */
    DATA_READABLE_KEY,
    DATA_READABLE_VALUE
};

struct data_forms {
    enum data_form key, value;
};

/* The forms that --hex, --base64, --tuple and --counter select. */
struct data_forms data_forms_of(const struct args *args);

/* Appends bytes in a form. */
void data_encode(struct bytebuf *out, enum data_form form, sdb_slice bytes);
/* Appends the bytes that a word stands for. Returns the exit status, after a message. */
int data_decode(const struct tool *tool, enum data_form form, const struct word *word,
                struct bytebuf *out);
/* Whether a word starts with 0x or 0X. */
bool data_has_hex_prefix(const struct word *word);

#endif
