#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check.sh wheel|git: installs the Python package outside the checkout, and runs its tests there.
#   wheel   the wheel of `make python`, after the type checker; `make lint` has the linters
#   git     the last commit, which pip compiles at -O0
compiler=${CC:-cc}
. "${srcdir:-.}/tests/infra/package/common.sh"
: "${top:?}" "${build:?}" "${work:?}"
source=$top/bindings/python
unset PYTHONPATH
export PYTHONDONTWRITEBYTECODE=1

# install_package PYTHON ENVIRONMENT REQUIREMENT. The environment sees the interpreter's modules.
install_package()
{
    must "$1 creates an environment" "$1" -m venv --without-pip --system-site-packages "$2"
    must "pip installs the package without an index" env CC="$compiler" CFLAGS=-O0 \
        "$2/bin/python" -m pip install --no-index --no-cache-dir --ignore-installed "$3"
    is "$("$2/bin/sdb" "$2.sdb" 'SELECT 6 * 7')" 42 "the sdb command runs"
    mkdir -p pages && echo '<title>Tea</title><p>green' >pages/tea.html
    is "$("$2/bin/sdb" search crawl "$2.sdb" site pages | awk '$1 == "indexed" { print $2 }')" 1 \
        "the command reads HTML with the sdb-parser of the package"
    is "$(nm -D --defined-only "$2"/lib/python3.??/site-packages/sdb/*.so | cut -d' ' -f3)" \
        PyInit__native "the module exports only its entry point"
}

# run_tests ENVIRONMENT
run_tests()
{
    for file in "$source"/tests/test_*.py; do
        ok "${file##*/} passes in $1" env PYTHONMALLOC=debug "$1/bin/python" -X faulthandler \
            -m unittest discover -v -s "$source/tests" -p "${file##*/}"
    done
}

# run_help_desk ENVIRONMENT
run_help_desk()
{
    mkdir "$1-desk" && cp "$top/examples/help_desk/desk.py" "$1-desk"
    ok "the help desk keeps its totals under kills in $1" env -C "$1-desk" \
        PYTHONPATH="$top/tests/lib" /usr/bin/python3 "$top/tests/examples/help_desk.py" \
        "$PWD/$1/bin/sdb" "$PWD/$1/bin/python" -m uvicorn desk:app --port '{port}' \
        --log-level warning
}

# shellcheck disable=SC2317 # `ok` calls it
compile_strictly()
{
    # shellcheck disable=SC2046 # lists of flags
    $compiler -fsyntax-only -Werror $(sed -n 's/^WARNING_CFLAGS = //p' "$build/Makefile") \
        $(sh "$top/build-aux/binding-cflags.sh" python) -I"$top" -I"$top/include" "$source"/src/*.c
}

from_wheel()
{
    ok "the C compiles without warnings" compile_strictly
    ok "mypy --strict passes" /usr/bin/python3 -m mypy --config-file "$top/pyproject.toml" \
        --cache-dir "$work/mypy" "$source/sdb" "$source/packaging" "$source"/bench*.py \
        "$top"/tests/sql/writes/*.py "$top/examples/help_desk/desk.py"
    install_package /usr/bin/python3 debian "$build"/bindings/python/dist/*.whl
    ok "the wheel's metadata matches its files" /usr/bin/python3 \
        "$top/bindings/packaging/check_metadata.py" debian/lib/python3.??/site-packages
    run_tests debian
    awk '/^```/ { inside = $0 == "```python"; next } inside' "$top/README.md" >hello.py
    is "$(debian/bin/python hello.py)" "$(sed -n 's/.*# //p' hello.py)" \
        "the main README's example runs"
    awk '/^```/ { inside = $0 == "```python"; next } inside' \
        "$top/docs/guide/09-programs.md" >guide.py
    is "$(debian/bin/python guide.py)" travel "the guide's example runs"
    [ "${SDB_TEST_FULL:-}" = 1 ] || return 0
    peers=${SDB_TEST_PYTHON:-$build/python-peers/bin/python}
    require "$peers"
    install_package "$peers" peers "$build"/bindings/python/dist/*.whl
    run_tests peers
    run_help_desk peers
}

from_git()
{
    require git autoreconf lemon
    if [ ! -e "$top/.git" ]; then
        skip "the source tree is not a git checkout"
        return
    fi
    install_package /usr/bin/python3 debian "git+file://$top"
    run_tests debian
}

case ${1:-} in
wheel) from_wheel ;;
git) from_git ;;
*) echo 'usage: check.sh wheel|git' >&2; exit 2 ;;
esac
done_testing
