/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The driver of web_url_cases.py. Each input line is a percent-encoded query with `input` and
 * optionally `base`. Each output line is "failure", or the URL, host name, host, path, query and
 * fragment, separated by spaces.
 */
#include <stdio.h>
#include <string.h>

#include "engine/net/url.h"
#include "engine/net/web_url.h"

static bool parse(const char *line, const char *name, const struct web_url *base,
                  struct web_url *out_url)
{
    char text[WEB_URL_MAX];
    size_t size;

    return sdb__url_query_get(line, name, text, sizeof text, &size) == SDB_OK &&
           sdb__web_url_parse(text, size, base, out_url) == SDB_OK;
}

static void print_part(const struct web_url *url, size_t start, size_t end)
{
    printf("%.*s ", (int)(end - start), url->text + start);
}

int main(void)
{
    struct web_url base, url;
    char line[WEB_URL_MAX];

    while (fgets(line, sizeof line, stdin)) {
        line[strcspn(line, "\n")] = '\0';
        if (!parse(line, "input", parse(line, "base", NULL, &base) ? &base : NULL, &url)) {
            puts("failure");
            continue;
        }
        print_part(&url, 0, url.size);
        print_part(&url, url.host, url.host_end);
        print_part(&url, url.host, url.path);
        print_part(&url, url.path, url.query);
        print_part(&url, url.query, url.fragment);
        puts(url.text + url.fragment);
    }
    return 0;
}
