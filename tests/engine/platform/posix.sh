#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# posix.sh: builds sdb with the POSIX platform, and runs all tests that need no server.
compiler=${CC:-cc}
. "${srcdir:-.}/tests/engine/platform/variant.sh"
. "${top:?}/tests/engine/platform/interchange.sh"
enter_variant posix
build_variant --with-platform=posix --enable-tests CC="$compiler"

linux_calls='syscall|io_uring_.*|epoll_.*|inotify_.*|eventfd|memfd_create|fallocate|statx|prctl'
linux_calls="$linux_calls|sync_file_range|syncfs|sched_get.*|accept4|dup3|getrandom"
for file in libsdb.so libsdb-sqlite3.so sdb; do
    is "$(nm -Du .libs/$file | sed 's/.* //; s/@.*//' | grep -xE "$linux_calls")" '' \
        "$file imports none of Linux's own calls"
done
run ./sdb serve "${work:?}/served.sdb"
like "${status:?}:${err?}" '[12]:*needs the Linux platform*' "sdb serve says why it is missing"

# The shell's .read closes the file with fclose(), which drops its locks.
mkfifo "$work/input" "$work/output"
./sdb "$work/lost.sdb" <"$work/input" >"$work/output" 2>/dev/null &
exec 3>"$work/input" 4<"$work/output"
printf '%s\n' '.bail off' 'CREATE TABLE t(a);' ".read $work/lost.sdb" 'SELECT 1;' >&3
read -r _ <&4
for program in ./sdb "${sdb:?}"; do
    run "$program" "$work/lost.sdb" 'INSERT INTO t VALUES(1)'
    like "$status:$err" '[12]:*has lost its lock*' "$program notices an owner without locks"
done
exec 3>&- 4<&-
wait

check_interchange env
check_variant "$(make -s list-tests)" check
done_testing
