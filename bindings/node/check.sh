#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check.sh TARBALL|git: installs the package in an empty project, and runs the tests there.
# With a tarball, it also runs ESLint and the type checker. `make lint` covers the C sources.
package=$1 compiler=${CC:-cc}
. "${srcdir:-.}/tests/infra/package/common.sh"
source=${top:?}/bindings/node
tools=${build:?}/node-tools/node_modules

quietly()
{
    name=$1
    shift
    run "$@"
    is "${status:?}" 0 "$name" || tap_show output "${out?}${err?}"
}

must "Express and the linters are installed" sh "$source/install-tools.sh" "$build" tools
must "Drizzle is installed" sh "$source/install-tools.sh" "$build" drizzle
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    must "drizzle-kit is installed" sh "$source/install-tools.sh" "$build" drizzle-kit
    export DRIZZLE_KIT_MODULES="$build/node-drizzle-kit/node_modules"
fi
if [ "$package" = git ]; then
    require git npm autoreconf lemon
    [ -e "$top/.git" ] || { skip "the source tree is not a git checkout"; done_testing; }
    package=git+file://$top#$(git -C "$top" rev-parse HEAD)
    git -C "$top" archive HEAD:bindings/node test examples | tar -x
    # A compiler that records its arguments.
    printf '#!/bin/sh\necho "$*" >>"%s"\nexec %s "$@"\n' "${work:?}/compiled" "$compiler" >compiler
    chmod +x compiler && compiler=$work/compiler
else
    cp -R "$source/test" "$source/examples" . && chmod -R u+w test examples
    quietly "ESLint finds nothing" env -C "$top" NODE_PATH="$tools" "$tools/.bin/eslint" \
        --max-warnings 0 --config "$source/eslint.config.js" bindings/node bindings/wasm
    for name in node wasm; do
        quietly "tsc --strict finds nothing in bindings/$name" "$tools/.bin/tsc" \
            -p "$top/bindings/$name" --typeRoots "$tools/@types"
    done
    echo 'declare const Chart: any, CodeMirror: any;' >libraries.d.ts
    set -- libraries.d.ts
    for module in panel_documents panel_graph panel_keys panel_sql panel_statements row_editor; do
        set -- "$@" "$top/services/console/assets/$module.js"
    done
    # The server puts these files into one folder.
    mkdir search-page && cp "$top/services/web/search/assets/search.js" \
        "$top/services/console/assets/dom.js" "$top/services/console/assets/highlight.js" \
        search-page
    set -- "$@" search-page/search.js
    quietly "tsc finds nothing in the console's data panels" "$tools/.bin/tsc" --allowJs --checkJs \
        --noEmit --skipLibCheck --target es2022 --module es2022 --typeRoots no-types "$@"
fi

export srcdir="$top" # the tests read tests/golden
echo '{}' >package.json
must "npm installs the package" env CC="$compiler" CFLAGS='-O0 -g1' \
    npm install --no-audit --no-fund --offline --cache "${work:?}/cache" "$package"
case $package in
git+*)
    is "$(grep -c '/grammar\.c' compiled) $(grep -c '/node_addon\.c' compiled)" '1 1' \
        "the library and the addon are compiled once"
    is "$(grep -cE ' -o (tools|bench|tests|engine/net|services/server)/' compiled)" 0 \
        "the server and the sdb command are not compiled"
    ;;
*)
    ok "the tarball's metadata matches its files" /usr/bin/python3 \
        "$top/bindings/packaging/check_metadata.py" node_modules/sdb
    ;;
esac
ln -s "$tools/express" node_modules/express
ln -s "$build/node-drizzle/node_modules/drizzle-orm" node_modules/drizzle-orm
# tsc skips JavaScript in node_modules, and cannot find Drizzle from the source tree.
cp -R "$source/drizzle" "$source/lib" "$source/index.d.ts" . && chmod -R u+w drizzle lib
set -- drizzle/*.js test/drizzle-types.cts
[ "${SDB_TEST_FULL:-}" != 1 ] || set -- "$@" drizzle/index.mjs test/drizzle-types.mts
quietly "tsc --strict finds nothing in sdb/drizzle" "$tools/.bin/tsc" --strict --checkJs --noEmit \
    --skipLibCheck --target es2022 --module node16 --types node --typeRoots "$tools/@types" "$@"
version=$(sed -n 's/^Version: //p' "$build/sdb.pc")
for folder in "$top" "$source"; do
    is "$(node -p 'require(process.argv[1]).version' "$folder/package.json")" "$version" \
        "package.json has the library's version"
    # With exports, require('sdb') in the checkout would load the source, not the installed package.
    is "$(grep -c '"exports"' "$folder/package.json")" 0 "package.json has no exports"
done
is "$(find node_modules -name sdb.node -exec nm -D --defined-only -j {} +)" \
    napi_register_module_v1 "the addon exports only its entry point"

awk '/^```/ { inside = $0 == "```js"; next } inside' "$top/README.md" >hello.mjs
is "$(node hello.mjs)" "$(sed -n 's|.*// ||p' hello.mjs)" "the main README's example runs"
awk '/^```/ { inside = $0 == "```js"; next } inside' "$top/docs/guide/09-programs.md" >guide.mjs
is "$(node guide.mjs)" food "the guide's example runs"

for file in test/*.test.js; do
    timeout 300 node --expose-gc "$file" >log 2>&1
    is $? 0 "$file: $(grep -c '^ok ' log) cases" || grep -v '^ok ' log | sed 's/^/# /'
done
if [ "${SDB_TEST_FULL:-}" = 1 ] && [ -x "$build/sdb" ]; then
    mkdir desk && cp "$top/examples/help_desk/desk.js" desk
    quietly "the help desk keeps its totals under kills" env -C desk PYTHONPATH="$top/tests/lib" \
        /usr/bin/python3 -B "$top/tests/examples/help_desk.py" "$build/sdb" node desk.js
fi
. "$top/tests/compat/corpus_lib.sh"
replays node node_modules
done_testing
