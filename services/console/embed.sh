#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# embed.sh ARRAY FILE...: prints the C source of an array, which includes the files' bytes.
set -eu
array=$1
shift
echo '#include "services/core/embedded_files.h"'
table=
number=0
for file; do
    number=$((number + 1))
    # ccache does not follow .incbin, so the source must change when the file does.
    checksum=$(cksum <"$file")
    start=${array}_start_${number}_${checksum%% *} end=${array}_end_$number
    printf '__asm__(".pushsection .rodata\\n%s: .incbin \\"%s\\"\\n%s:\\n.popsection");\n' \
        "$start" "$file" "$end"
    printf '__attribute__((visibility("hidden"))) extern const char %s[], %s[];\n' "$start" "$end"
    table="$table{\"${file##*/}\", $start, $end}, "
done
printf 'const struct embedded_file %s[] = {%s{0, 0, 0}};\n' "$array" "$table"
