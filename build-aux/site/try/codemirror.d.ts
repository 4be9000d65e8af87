/* SPDX-License-Identifier: Apache-2.0 */
/* codemirror.d.ts: index.html loads CodeMirror as a classic script. */
declare const CodeMirror: any;
