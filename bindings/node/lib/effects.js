// SPDX-License-Identifier: Apache-2.0
// Predicts from the first word of each statement how SQL that has not run affects later calls.
// A false match, such as one after a semicolon in a string, only makes those calls wait their turn.
'use strict';

/** @typedef {{mayBegin: boolean, mayChangeSchema: boolean}} Effects */

const STATEMENT_START = /(?:^|;)(?:\s|--[^\n]*\n|\/\*[^*]*\*+(?:[^/*][^*]*\*+)*\/)*/.source;
/** @param {string} words */
const startsWith = words => new RegExp(`${STATEMENT_START}(?:${words})\\b`, 'i');
const BEGIN = startsWith('begin|savepoint|start');
const SCHEMA_CHANGE = startsWith('alter|attach|create|detach|drop|pragma|rollback|set|use');
const FINAL_COMMIT = /;\s*commit[\s;]*$/i;

/** `mayBegin`: it may leave a transaction open. @param {string} sql @returns {Effects} */
const effectsOf = sql => ({
  mayBegin: BEGIN.test(sql) && !FINAL_COMMIT.test(sql), mayChangeSchema: SCHEMA_CHANGE.test(sql),
});

module.exports = { effectsOf };
