// SPDX-License-Identifier: Apache-2.0
// The root of the bundle, which knows its own address.
import { load } from './index.js';

/** @param {unknown} [options] */
export default options => load(options, () => new URL('sdb.wasm', import.meta.url));
