// SPDX-License-Identifier: Apache-2.0
// ES modules cannot import a folder, and `exports` in package.json would hide other paths.
export * from './drizzle/index.mjs';
