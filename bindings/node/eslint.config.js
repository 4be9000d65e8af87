// SPDX-License-Identifier: Apache-2.0
// For the ESLint of install-tools.sh. Debian's is too old to parse private class members.
'use strict';

module.exports = [require('@eslint/js').configs.recommended, {
  languageOptions: { ecmaVersion: 2022, sourceType: 'commonjs', globals: require('globals').node },
  rules: {
    'eqeqeq': ['error', 'smart'],
    'max-len': ['error', 100],
    'max-lines': ['error', 700],
    'max-lines-per-function': ['error', 70],
    'prefer-const': 'error',
  },
}, {
  files: ['**/*.mjs'],
  languageOptions: { sourceType: 'module' },
}, {
  files: ['bindings/wasm/browser/*'],
  languageOptions: { globals: require('globals').worker },
}];
