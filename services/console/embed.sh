#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# embed.sh FILE...: prints the C source of sdb__console_files, which includes the files' bytes.
set -eu
echo '#include "services/console/console.h"'
table=
number=0
for file; do
    number=$((number + 1))
    start=file_start_$number end=file_end_$number
    printf '__asm__(".pushsection .rodata\\n%s: .incbin \\"%s\\"\\n%s:\\n.popsection");\n' \
        "$start" "$file" "$end"
    printf '__attribute__((visibility("hidden"))) extern const char %s[], %s[];\n' "$start" "$end"
    table="$table{\"${file##*/}\", $start, $end}, "
done
printf 'const struct console_file sdb__console_files[] = {%s{0, 0, 0}};\n' "$table"
