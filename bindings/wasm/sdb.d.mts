// SPDX-License-Identifier: Apache-2.0
import type Database from './index.js';

export interface LoadOptions {
  /**
   * The name of the storage in OPFS that holds the files. It needs a dedicated worker, which has it
   * to itself until it ends. Without it, there are only `':memory:'` and the files in `/tmp`.
   */
  storage?: string;
  /** How many files can be created without waiting for `files.ready()`. The default is 64. */
  spareFiles?: number;
  /** Gets each SQL warning in a microtask after its call. The default is `console.warn`. */
  onWarning?: (message: string) => void;
  /** The module or its address. The default is `sdb.wasm` beside `sdb.mjs`. */
  wasm?: string | URL | ArrayBuffer | Uint8Array | WebAssembly.Module;
}

/** The files that databases and SQL see. A failure has the `code` of an errno, such as `ENOENT`. */
export interface Files {
  /** Refuses a database that is open, or was not closed. */
  read(path: string): Uint8Array;
  /** Creates or replaces a file, completely or not at all. */
  write(path: string, data: string | Uint8Array | ArrayBuffer): void;
  /** Returns the names in a folder, sorted. */
  list(folder?: string): string[];
  mkdir(path: string): void;
  /** Removes a file, a database with its log, or a folder with its contents. */
  remove(path: string): void;
  /** Waits until the spare files are replaced, and the space of removed files is free. */
  ready(): Promise<void>;
}

export interface Sdb {
  Database: typeof Database;
  ObjectId: typeof Database.ObjectId;
  SqliteError: typeof Database.SqliteError;
  /** The class of the bytes that the database returns. It extends `Uint8Array`. */
  Buffer: typeof Buffer;
  files: Files;
}

/**
 * Loads sdb, once in a page or worker. It rejects with the code `SQLITE_BUSY` if the storage is in
 * use, or `SQLITE_CANTOPEN` if there is none, and can then be called again.
 */
export default function load(options?: LoadOptions): Promise<Sdb>;
