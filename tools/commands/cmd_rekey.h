/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_rekey.h: sdb encrypt, sdb decrypt and sdb rekey. */
#ifndef SDB_TOOLS_COMMANDS_CMD_REKEY_H
#define SDB_TOOLS_COMMANDS_CMD_REKEY_H

#include "tools/common/args.h"

#define ENCRYPT_DETAILS                                                                            \
    "Writes an encrypted copy, verifies it, and replaces FILE, which must not be open. Without\n"  \
    "--key-file it asks for a passphrase. Earlier backups stay plain text, and so may the disk\n"  \
    "blocks that FILE used. To create an encrypted database, run 'sdb --key-file KEY FILE'."
#define REKEY_DETAILS                                                                              \
    "FILE must not be open. Keys that are not given as files are asked for. The old key and a\n"   \
    "copy of the old file still reveal the data key, unless --data-key replaces that too."

int cmd_encrypt(struct tool *tool, const struct args *args);
int cmd_decrypt(struct tool *tool, const struct args *args);
int cmd_rekey(struct tool *tool, const struct args *args);

#endif
