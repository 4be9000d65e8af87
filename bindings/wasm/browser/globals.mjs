// SPDX-License-Identifier: Apache-2.0
// The globals of Node.js that the bundle's code uses. The page's own globals are not changed.
export { Buffer } from 'buffer/';
export { process } from './node-modules.js';
