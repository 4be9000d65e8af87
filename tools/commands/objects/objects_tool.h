/* SPDX-License-Identifier: Apache-2.0 */
/* objects_tool.h: `sdb objects`. */
#ifndef SDB_TOOLS_COMMANDS_OBJECTS_OBJECTS_TOOL_H
#define SDB_TOOLS_COMMANDS_OBJECTS_OBJECTS_TOOL_H

#include <sdb/objects.h>

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_OBJECTS (ACCEPT(JSON) | ACCEPT_CLIENT)

#define OBJECTS_DETAILS "DATABASE is a file, or the URL of a running server."
#define OBJECTS_CREATE_DETAILS                                                                     \
    "JSON may set storage (database, replicated or erasure), versioning (true or false) and\n"     \
    "lifecycle (an array of rules).\n" OBJECTS_DETAILS
#define OBJECTS_DRIVES_DETAILS                                                                     \
    "Replication needs 3 drives, and erasure coding 9. The list replaces the previous one, and\n"  \
    "'sdb objects maintain' then moves the shards. A server has the setting objects.drives."
#define OBJECTS_MAINTAIN_DETAILS                                                                   \
    "The exit status is 1 if data is lost or could not be repaired. A server also does this by\n"  \
    "itself, and reports the totals since its start.\n" OBJECTS_DETAILS
#define OBJECTS_CLAIM_DETAILS                                                                      \
    "A moved, restored or promoted database deletes no shards until it has claimed its drives.\n"  \
    "The previous owner must never be used again.\n" OBJECTS_DETAILS

/* The rows of the command table. */
#define OBJECTS_COMMANDS                                                                           \
    {"objects create", "DATABASE BUCKET [JSON]",                                                   \
     "Create a bucket, or change its settings",                                                    \
     OBJECTS_CREATE_DETAILS, ACCEPT_CLIENT, 2, 3, cmd_objects},                                    \
    {"objects buckets", "DATABASE",                                                                \
     "List buckets: name, objects, bytes, storage class and versioning",                           \
     OBJECTS_DETAILS, ACCEPT_OBJECTS, 1, 1, cmd_objects},                                          \
    {"objects put", "DATABASE BUCKET KEY FILE [CONTENT_TYPE]",                                     \
     "Store a file, or standard input for -, and print its ETag",                                  \
     OBJECTS_DETAILS, ACCEPT_CLIENT, 4, 5, cmd_objects},                                           \
    {"objects get", "DATABASE BUCKET KEY [VERSION]",                                               \
     "Write an object to standard output",                                                         \
     OBJECTS_DETAILS, ACCEPT_CLIENT, 3, 4, cmd_objects},                                           \
    {"objects list", "DATABASE BUCKET [PREFIX [DELIMITER]]",                                       \
     "List objects: key, size, ETag and storage class",                                            \
     OBJECTS_DETAILS, ACCEPT_OBJECTS | ACCEPT(LIMIT), 2, 4, cmd_objects},                          \
    {"objects versions", "DATABASE BUCKET [PREFIX]",                                               \
     "List versions: key, version, size, and 1 for a delete marker",                               \
     OBJECTS_DETAILS, ACCEPT_OBJECTS | ACCEPT(LIMIT), 2, 3, cmd_objects},                          \
    {"objects delete", "DATABASE BUCKET KEY [VERSION]",                                            \
     "Delete an object, or one version of it",                                                     \
     OBJECTS_DETAILS, ACCEPT_CLIENT, 3, 4, cmd_objects},                                           \
    {"objects drop", "DATABASE BUCKET",                                                            \
     "Delete an empty bucket",                                                                     \
     OBJECTS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_objects},                                           \
    {"objects drives", "FILE DRIVE...",                                                            \
     "Set the folders that hold replicated and erasure-coded objects",                             \
     OBJECTS_DRIVES_DETAILS, 0, 2, 1 + SDB_OBJECT_DRIVES_MAX, cmd_objects},                        \
    {"objects claim", "DATABASE",                                                                  \
     "Make this copy of a database the owner of its drives, and run maintenance",                  \
     OBJECTS_CLAIM_DETAILS, ACCEPT_OBJECTS, 1, 1, cmd_objects},                                    \
    {"objects maintain", "DATABASE",                                                               \
     "Apply lifecycle rules, reclaim space, and check and repair all shards",                      \
     OBJECTS_MAINTAIN_DETAILS, ACCEPT_OBJECTS, 1, 1, cmd_objects}

/* Runs any of the subcommands. */
int cmd_objects(struct tool *tool, const struct args *args);

#endif
