#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# search_server.sh: the search engine on real servers, with web sites on loopback.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/web/search/search_server.py
python_check "queries, facets, paging, suggestions and roles" $script documents
python_check "an index that is created during a drop is complete" $script drops
python_check "scatter-gather merges nodes, and reports the missing ones" $script scatter
fields=tests/services/web/search/search_fields.py
python_check "filters, facets and sorting follow the types of values" $fields types
python_check "they give the same answers on two nodes" $fields nodes
python_check "a page is a part of the whole order" $fields paging
python_check "exact words, wildcards and search as you type" $fields words
python_check "only a public index answers without a token" $fields public
if [ "$(grep -cE 'define HAVE_(GUMBO|CURL|EXPAT) ' "${build:?}/config.h")" != 3 ]; then
    skip "crawls need gumbo, libcurl and expat"
    done_testing
fi
python_check "a crawl keeps to its rules, and a recrawl updates and removes" $script crawls
python_check "sitemaps, compressed replies and robots.txt on another host" $script sitemaps
python_check "only allowed folders are indexed" $script folders
python_check "queued pages are all indexed, or the step fails" $script backlog
cat >aborting.c <<'END'
#include <signal.h>
#include <stdlib.h>
/* Dies of the signal whose number is the page. */
void gumbo_parse_with_options(const void *options, const char *page)
{
    signal(atoi(page), SIG_DFL);
    raise(atoi(page));
}
END
if cc -shared -fPIC -o libgumbo.so.3 aborting.c; then
    export ABORTING_GUMBO="$PWD"
    python_check "a crash in the HTML parser fails only that page" $script aborts
else
    skip "needs cc"
fi
python_check "the parser process is limited, replaced and ended" $script parser_process
python_check "without sdb-parser, a fork reads HTML within the same limits" $script forked_parser
python_check "a page whose text varies belongs to exactly one part" $script parts
python_check "a crawl resumes after a pause and after a kill" $script resume
if [ "${SDB_TEST_FULL:-}" != 1 ]; then
    skip "the cluster and the browser need SDB_TEST_FULL=1"
    done_testing
fi
python_check "a new leader finishes the crawl" $script failover
if [ -f /usr/share/doc/sqlite3/index.html ] && command -v chromedriver >/dev/null &&
    /usr/bin/python3 -c 'import selenium' && grep -q '^JAVASCRIPT_DIR = .' "$build/Makefile"; then
    python_check "a crawl of sqlite3-doc, and a search in Chromium" $script browser
else
    skip "needs the console, sqlite3-doc, python3-selenium and chromium-driver"
fi
done_testing
