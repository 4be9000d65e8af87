#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# lsm_real.sh BUILD: does lsm_sim tell the truth? `make bench-lsm-sim` runs it.
#
# Puts entries of 16 + 100 bytes into an LSM keyspace at random, then gives all of them new values,
# and prints what merges wrote, what is stored, and in how many runs, beside what lsm_sim says.
# By environment:
#   SIM_KEYS     entries (10000000)        SIM_ENGINE  lsm, lsm-leveled or lsm-tiered (lsm)
#   SIM_PERCENT  above lsm_sim (25)        SIM_DB      folder (./bench-lsm-sim.dir)
#   SIM_MEMORY_MB  lsm_memory_bytes (16): a sixth of the cache
# Exit 1 when merges wrote so much more in all than lsm_sim says (it is less where they are behind:
# what waits is merged together); or when so much more is stored, or in more runs, than it ever had:
# these rise and fall with each merge, and only its most counts.
set -u
LC_ALL=C
export LC_ALL
build=${1:?usage: lsm_real.sh BUILD}
keys=${SIM_KEYS:-10000000}
memory_mb=${SIM_MEMORY_MB:-16}
percent=${SIM_PERCENT:-25}
engine=${SIM_ENGINE:-lsm}
dir=${SIM_DB:-bench-lsm-sim.dir}
all=$((keys * 116))

case $engine in
lsm) strategy=lazy ;;
lsm-leveled | lsm-tiered) strategy=${engine#lsm-} ;;
*)
    echo "lsm_real.sh: SIM_ENGINE is lsm, lsm-leveled or lsm-tiered" >&2
    exit 2
    ;;
esac
if [ -e "$dir" ]; then
    echo "lsm_real.sh: $dir is there already; name another folder with SIM_DB" >&2
    exit 1
fi
mkdir -p "$dir" || exit 1
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM HUP

# sum NAME: of all numbers of that name in what `sdb stat` printed.
sum()
{
    grep -o "\"$1\":[0-9]*" "$dir/stat" | awk -F: '{ sum += $2 } END { printf "%.0f\n", sum }'
}

"$build/sdb" "$dir/real.sdb" create big --engine="$engine" || exit 1
for phase in fill overwrite; do
    if [ $phase = fill ]; then generation=1; else generation=2; fi
    "$build/bench/big_work" put "$dir/real.sdb" "$keys" 0 "$keys" $generation value=100 \
        cache_mb=$((memory_mb * 6)) >"$dir/out" || exit 1
    "$build/sdb" stat "$dir/real.sdb" big --json >"$dir/stat" || exit 1
    echo "real phase=$phase merged=$(sum merged_bytes) runs=$(($(sum runs) - 1)) bytes=$(sum bytes)"
done >"$dir/real" || exit 1
# big_work waits for compaction, which makes the keyspace idle.
"$build/bench/lsm_sim" --keys="$keys" --memory=$((memory_mb << 20)) --idle=1 >"$dir/sim" || exit 1
grep "strategy=$strategy " "$dir/sim" | cat - "$dir/real" | awk -v all=$all -v percent="$percent" '
    function fact(name,    i, part) {
        for (i = 1; i <= NF; i++) {
            split($i, part, "=")
            if (part[1] == name) return part[2]
        }
        return 1 # of space, while nothing is there twice
    }
    function line(name, sim, real) {
        printf "%-10s %-28s %8.2f %8.2f\n", phase, name, sim, real
    }
    BEGIN { printf "%-10s %-28s %8s %8s\n", "", "", "lsm_sim", "real" }
    /^strategy/ {
        phase = fact("phase")
        written[phase] = fact("written")
        runs[phase] = fact("runs_most")
        space[phase] = fact("space_most")
        next
    }
    {
        phase = fact("phase")
        merged = (fact("merged") - before) / all
        before = fact("merged")
        predicted += written[phase]
        line("written, by what was put", written[phase], merged)
        line("stored, by the data; most", space[phase], fact("bytes") / all)
        line("runs; most", runs[phase], fact("runs"))
        more = 1 + percent / 100
        bad += fact("bytes") / all > space[phase] * more || fact("runs") > runs[phase] * more
    }
    END {
        off = before / all / predicted - 1
        printf "written in all: %+.0f %% of what lsm_sim says\n", off * 100
        if (off > percent / 100 || bad) {
            print "lsm_real.sh: that is too far apart"
            exit 1
        }
    }'
