/* SPDX-License-Identifier: Apache-2.0 */
/* events_tool.h: `sdb events`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_EVENTS_EVENTS_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_EVENTS_EVENTS_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_EVENTS (ACCEPT(JSON) | ACCEPT_CLIENT)

#define EVENTS_DETAILS "DATABASE is a file, or the URL of a running server."
#define EVENTS_APPEND_DETAILS                                                                      \
    "A new stream is at version 0. With an ID, repeating the command appends nothing.\n"           \
    EVENTS_DETAILS
#define EVENTS_READ_DETAILS                                                                        \
    "OPTIONS is a JSON object with any of after, to, until_ms, backward and snapshot,\n"           \
    "such as {\"after\": 10, \"to\": 20}.\n" EVENTS_DETAILS
#define EVENTS_DEFINE_DETAILS                                                                      \
    "FILE, or - for standard input, has JSON such as\n"                                            \
    "{\"schema\": \"CREATE TABLE {owners}(name)\",\n"                                              \
    " \"handlers\": {\"Opened\": \"INSERT INTO {owners} VALUES (new.data ->> 'owner')\"}}.\n"      \
    "'sdb serve' or 'sdb events project' then builds it.\n" EVENTS_DETAILS

#define EVENTS_COMMANDS                                                                            \
    {"events append", "DATABASE STREAM TYPE [JSON [ID]]",                                          \
     "Append an event, and print its version",                                                     \
     EVENTS_APPEND_DETAILS, ACCEPT_EVENTS | ACCEPT(IF_VERSION), 3, 5, cmd_events},                 \
    {"events read", "DATABASE STREAM [OPTIONS]",                                                   \
     "Print the events of a stream",                                                               \
     EVENTS_READ_DETAILS, ACCEPT_EVENTS | ACCEPT(LIMIT), 2, 3, cmd_events},                        \
    {"events log", "DATABASE [OPTIONS]",                                                           \
     "Print all events in commit order",                                                           \
     EVENTS_READ_DETAILS, ACCEPT_EVENTS | ACCEPT(LIMIT), 1, 2, cmd_events},                        \
    {"events streams", "DATABASE",                                                                 \
     "List event streams and their versions",                                                      \
     EVENTS_DETAILS, ACCEPT_EVENTS | ACCEPT(LIMIT), 1, 1, cmd_events},                             \
    {"events snapshot", "DATABASE STREAM VERSION JSON",                                            \
     "Store the state of a stream after a version",                                                \
     EVENTS_DETAILS, ACCEPT_CLIENT, 4, 4, cmd_events},                                             \
    {"events define", "DATABASE NAME FILE",                                                        \
     "Define or change a projection into SQL tables",                                              \
     EVENTS_DEFINE_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_events},                                      \
    {"events projections", "DATABASE",                                                             \
     "List projections: name, state, inline, position, lag, error",                                \
     EVENTS_DETAILS, ACCEPT_EVENTS, 1, 1, cmd_events},                                             \
    {"events project", "FILE",                                                                     \
     "Bring all projections up to date, without a server",                                         \
     NULL, ACCEPT_READING, 1, 1, cmd_events_project},                                              \
    {"events rebuild", "DATABASE NAME",                                                            \
     "Start to rebuild a projection beside the live one",                                          \
     EVENTS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_events},                                             \
    {"events retry", "DATABASE NAME",                                                              \
     "Continue a failed projection",                                                               \
     EVENTS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_events},                                             \
    {"events skip", "DATABASE NAME",                                                               \
     "Skip the event that stopped a projection",                                                   \
     EVENTS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_events},                                             \
    {"events drop", "DATABASE NAME",                                                               \
     "Remove a projection and its tables",                                                         \
     EVENTS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_events}

int cmd_events_project(struct tool *tool, const struct args *args);
/* Runs any other subcommand. */
int cmd_events(struct tool *tool, const struct args *args);

#endif
