# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2154
# files_lib.sh: the steps that record.sh and files.sh share. They work in the current folder.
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

change_and_list()
{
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
    cp "$compat"/*.sql . && mkdir archive && generate_histories || return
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
