// SPDX-License-Identifier: Apache-2.0
// File names as strings, without loss. A name that is not UTF-8 has the unpaired surrogates
// U+DC80 to U+DCFF in place of its bytes above 127, as in Python's PEP 383.
'use strict';

const ESCAPE_BASE = 0xdc00, ESCAPED_BYTE = /([\udc80-\udcff])/u;
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** @param {Uint8Array} bytes */
function decodeName(bytes) {
  try {
    return decoder.decode(bytes);
  } catch {
    return Array.from(bytes, byte => String.fromCharCode(byte < 128 ? byte : ESCAPE_BASE + byte))
      .join('');
  }
}

/** @param {string} name */
const encodeName = name => Buffer.concat(name.split(ESCAPED_BYTE).map((part, i) =>
  i % 2 ? Buffer.from([part.charCodeAt(0) - ESCAPE_BASE]) : Buffer.from(part)));

module.exports = { decodeName, encodeName };
