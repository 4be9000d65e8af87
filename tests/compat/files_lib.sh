# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2154
# files_lib.sh: the steps that files.sh and the record scripts share. They use the current folder.
# The caller sets $compat (this folder), $tool (compat_tool) and $sdb (the shell).

# Each has NAME.txt (its contents) and NAME.changed.txt (the result of `change_and_list`).
databases='clean crashed crashed-lz4 backup point-in-time restored imported'
# These hold the tables of models.sql, and exist from 0.3.0 on.
model_databases='models crashed-encrypted'

# Creates the databases that come from the backup, the archive and the dump.
derive_databases()
{
    "$tool" restore backup.sdb archive point-in-time.sdb "$(cat point-in-time.commit)" &&
        "$tool" restore backup.sdb archive restored.sdb 0 &&
        "$sdb" import imported.sdb all.dump >/dev/null
}

# tool_on COMMAND NAME: runs `list` or `change` in the form that fits the database.
tool_on()
{
    case " $model_databases " in
    *" $2 "*) "$tool" "$1-models" "$2.sdb" ;;
    *) "$tool" "$1" "$2.sdb" ;;
    esac
}

# list NAME: a dump does not store engines or compression, so those lines are left out.
list()
{
    tool_on list "$1" >listing || return
    if [ "$1" = imported ]; then grep -v '^main storage ' listing; else cat listing; fi
}

# The copies of the archived database remember its archive.
change_and_list()
{
    case $1 in backup | restored | point-in-time) "$sdb" archive forget "$1.sdb" >/dev/null ;; esac
    tool_on change "$1" && list "$1"
}

# paint DATABASE COLOR: commits with the archive `histories`, and prints the id of the new log.
paint()
{
    ls histories >logs && "$sdb" kv put "$1" house color "$2" --archive histories || return
    for log in histories/*; do
        grep -qx "${log#*/}" logs || echo "${log#*/} $2"
    done
}

# From 0.5.0 on: an archive in which a restore has begun a second history. histories.txt has the id
# of each history, and its last value.
generate_histories()
{
    mkdir histories && paint original.sdb red >/dev/null &&
        "$sdb" backup original.sdb histories.sdb >/dev/null && paint original.sdb blue >/dev/null &&
        "$sdb" restore histories.sdb branch.sdb --archive histories >/dev/null &&
        paint original.sdb green >histories.txt && paint branch.sdb white >>histories.txt &&
        rm original.sdb* branch.sdb* logs
}

# Writes the stored files and their expected listings.
generate_files()
{
    cp "$compat"/*.sql . && rm jobs*.sql && mkdir archive && generate_histories || return
    for kind in clean crashed crashed-lz4 backup filters $model_databases; do
        "$tool" generate "$kind" || return
    done
    # Version 2 of the dump format has expiry times; a keyspace without any gives version 1.
    "$sdb" export clean.sdb all.dump >/dev/null &&
        "$sdb" export clean.sdb lz4 lz4.dump >/dev/null || return
    for name in *.filter; do
        "$tool" filter "$name" >"$name.txt" || return
    done
    # Snapshots are in neither a backup nor a dump.
    for name in backup point-in-time restored; do
        grep '^main ' "$name.txt" >listing && mv listing "$name.txt" || return
    done
    grep '^main ' clean.txt | grep -v '^main storage ' >imported.txt
    rm archived.sdb* schema.sql log.sql new_feature.sql models.sql models_log.sql
}

# Records what `change_and_list` prints for each database. Works on copies.
record_changes()
(
    mkdir ../copies && cp -R . ../copies && folder=$PWD && cd ../copies && derive_databases || exit
    for name in $databases $model_databases; do
        list "$name" | cmp - "$name.txt" && change_and_list "$name" >"$folder/$name.changed.txt" ||
            exit
    done
)

# list_tables NAME: prints the rows of each statement in NAME.sql, in sorted order.
list_tables()
{
    "$sdb" "$1.sdb" <"$1.sql" >listing || return
    awk '/^statement / { number = $2; next } { print number, $0 }' listing | LC_ALL=C sort
}

list_jobs()
{
    "$sdb" jobs.sdb <jobs_queries.sql
}

# Makes every job due. `sdb jobs work` runs all but the HTTP job.
run_and_list_jobs()
{
    "$sdb" jobs.sdb "SELECT job_run_now(name) FROM job_list()" >/dev/null &&
        "$sdb" jobs work jobs.sdb >worked 2>&1 && list_jobs
}

# pack ARCHIVE: stores the current folder there. An existing archive is never replaced.
pack()
{
    [ ! -e "$1" ] || { echo "$1 exists" >&2 && return 1; }
    tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf ../packed.tar . &&
        xz --lzma2=preset=9e,dict=16MiB -c ../packed.tar >"$1"
}

# record_tables RECORDING ARCHIVE: stores the databases of a corpus, with the answers of $sdb.
record_tables()
(
    mkdir tables && cd tables && python3 -B "$compat/corpus/stored_tables.py" "$1" &&
        cp -R . ../copies || exit
    for name in *.sdb; do
        (cd ../copies && list_tables "${name%.sdb}") >"${name%.sdb}.txt" || exit
    done
    pack "$2"
)
