/* SPDX-License-Identifier: Apache-2.0 */
/* search_tool.h: `sdb search`. */
#ifndef SDB_TOOLS_COMMANDS_WEB_SEARCH_SEARCH_TOOL_H
#define SDB_TOOLS_COMMANDS_WEB_SEARCH_SEARCH_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_SEARCH (ACCEPT(JSON) | ACCEPT_DATABASE)

#define SEARCH_DETAILS "DATABASE is a file, or the URL of a running server."
#define SEARCH_CREATE_DETAILS                                                                      \
    "JSON may set fields, tokenizer, pagerank, recency, half_life_days, distributed and public.\n" \
    "'search add' and 'search crawl' create a missing index themselves.\n" SEARCH_DETAILS
#define SEARCH_ADD_DETAILS                                                                         \
    "Reads a JSON object, an array or JSON Lines from SOURCE or standard input. Each document\n"   \
    "needs an id or a url.\n" SEARCH_DETAILS
#define SEARCH_CRAWL_DETAILS                                                                       \
    "Without a source, it resumes or repeats the last crawl. JSON has url or folder, and may\n"    \
    "set scope, exclude, sitemaps, base_url, max_pages, max_depth, delay_ms and repeat_ms. Only\n" \
    "loopback is allowed, unless you give --set outbound.allow=public or a list of addresses. A\n" \
    "server applies its own settings, and reads its own folders.\n" SEARCH_DETAILS
#define SEARCH_QUERY_DETAILS                                                                       \
    "TEXT may have \"phrases\", AND, OR, NOT, -word, (groups), title:word, wild*cards and\n"       \
    "fuzzy~ words. The parameters are match=any, offset=N, filter=NAME:VALUE, facet=NAME,\n"       \
    "sort=-NAME,NAME, prefix=true, strict=true, typos=false and highlight=false.\n" SEARCH_DETAILS

/* Runs any of the subcommands. */
int cmd_search(struct tool *tool, const struct args *args);

#endif
