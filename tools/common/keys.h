/* SPDX-License-Identifier: Apache-2.0 */
/* keys.h: encryption keys from a file or a prompt. A key is never an argument. */
#ifndef SDB_TOOLS_COMMON_KEYS_H
#define SDB_TOOLS_COMMON_KEYS_H

#include <sdb/encryption.h>

#include "tools/common/args.h"

/*
 * Sets tool->options.encryption_key from --key-file or $SDB_KEY_FILE, if the command takes a key.
 * Without those it asks on the terminal, if there is one and the first operand is encrypted.
 */
int keys_take(struct tool *tool, const struct args *args);
/* If there is no key yet, asks for one on the terminal. Returns whether one was entered. */
bool keys_ask_if_missing(struct tool *tool);
void keys_release(struct tool *tool);

/* Reads a new key from `path`, or if that is NULL asks twice for a passphrase. */
int keys_read_new(const struct tool *tool, const char *path, const char *option,
                  sdb_encryption_key **out_key);

/* Fails, without quoting it, if the name of a database is a URI with a key. */
int keys_refuse_in_uri(const struct tool *tool, const char *name);
/* Whether a command may contain a key, in a pragma, in ATTACH or in a URI. */
bool keys_may_be_in(const char *command);

/* Records that this process is a client of an encrypted database, whose key it need not have. */
void keys_note_encrypted_server(void);
/* Whether the database is encrypted, be it a file or a server's. */
bool keys_is_encrypted(const struct tool *tool);
/* Says that an export is plain text, if it comes from an encrypted database. */
void keys_note_plain_export(const struct tool *tool);

#endif
