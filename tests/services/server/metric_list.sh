#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# metric_list.sh: the manual's generated list has every metric that the sources write.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

if ! command -v python3 >/dev/null || ! command -v openssl >/dev/null ||
    ! is_configured HAVE_CURL || ! is_configured HAVE_EXPAT ||
    grep -q '^S\["FEATURE_[A-Z0-9_]*_TRUE"\]="#"' "${build:?}/config.status"; then
    skip "needs python3, openssl, and a build with all features, libcurl and expat"
    done_testing
fi

site_python()
{
    env PYTHONPATH="${top:?}/build-aux/site" python3 -B -c "import sys; $1" "${sdb:?}"
}

run site_python 'import generated_pages; print(generated_pages.metrics_sections(sys.argv[1]))'
is "${status:?}:${err?}" 0: "the set-ups show every metric in the sources"
printf '%s\n' "${out?}" | sed 's,</*code>,,g; s,\\,,g' >list
ok "a row has the name, type, labels and meaning" grep -qxF \
    '| sdb_gateway_limited_total | counter | route | Requests over a rate limit. |' list

unknown=$(cd "$top/docs" && grep -ohE 'sdb_[a-z0-9_]+' server/monitoring.md | sort -u |
    while read -r name; do grep -qF "| $name |" "${work:?}/list" || echo "$name"; done)
is "$unknown" "" "the metrics to watch exist"

mkdir services
cat >services/new.c <<'END'
sdb__metric_write(out, METRIC_GAUGE, "sdb_new_listed", "Listed.", 0);
sdb__metric_write(out, METRIC_GAUGE, "sdb_new_plain", "Not listed.", 0);
write_text(out, "# HELP sdb_new_text Not listed.\n# TYPE sdb_new_text gauge\n");
(void)snprintf(name, sizeof name, "sdb_new_%s", counter->name);
END
is "$(site_python 'import pathlib, server_metrics
print(*server_metrics.unlisted(pathlib.Path(), {"sdb_new_listed": None}), sep="\n")')" \
    "services/new.c: sdb_new_plain
services/new.c: sdb_new_text
services/new.c: sdb_new_%s" "a missing metric is reported, also if its name is built at run time"
done_testing
