#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# url_transfers.sh: backup, import and export do with a server's URL what they do with a file.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/url_transfers.py
python_check "tables are imported and exported as with a file" $script tables
python_check "so are keys, documents and line protocol" $script models
python_check "a new table has the server's dialect" $script standard
python_check "a follower takes a large import whole or not at all, and gives a backup" $script large
python_check "a scoped token imports into its own tables, whole or not at all" $script scoped
python_check "a backup that is refused, cut or damaged leaves no file" $script bad_backups
done_testing
