// SPDX-License-Identifier: Apache-2.0
// A file in memory, with the methods of a FileSystemSyncAccessHandle.
'use strict';

class MemoryFile {
  /** It is zero beyond the size. */
  #bytes = new Uint8Array();
  #size = 0;

  getSize() {
    return this.#size;
  }

  /** @param {number} size */
  truncate(size) {
    if (size > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(size, Math.ceil(1.5 * this.#bytes.length)));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#bytes.fill(0, size, this.#size);
    this.#size = size;
  }

  /** @param {Uint8Array} to @param {{at: number}} options */
  read(to, { at }) {
    const part = this.#bytes.subarray(at, Math.min(at + to.length, this.#size));
    to.set(part);
    return part.length;
  }

  /** @param {Uint8Array} from @param {{at: number}} options */
  write(from, { at }) {
    if (at + from.length > this.#size) this.truncate(at + from.length);
    this.#bytes.set(from, at);
    return from.length;
  }

  flush() {}
}

module.exports = { MemoryFile };
