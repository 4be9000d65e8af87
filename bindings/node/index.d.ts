// SPDX-License-Identifier: Apache-2.0
/// <reference types="node" />

/** A connection to an sdb database. All durations are milliseconds. */
declare class Connection {
  /** Opens or creates a file, `':memory:'`, or a copy of what `serialize` returned. */
  constructor(source?: string | Buffer, options?: Database.Options);
  readonly name: string;
  readonly open: boolean;
  readonly inTransaction: boolean;
  readonly memory: boolean;
  readonly readonly: boolean;
  /** Cancels pending asynchronous calls, and rolls back an open transaction. */
  close(): this;

  /** Prepares one SQL statement. Behind a long or blocked call, its first use reports errors. */
  prepare<Params extends unknown[] | {} = unknown[], Row = unknown>(sql: string):
    Params extends unknown[] ? Database.Statement<Params, Row> : Database.Statement<[Params], Row>;
  /** Prepares it in the background, and always reports its errors. */
  prepareAsync<Params extends unknown[] | {} = unknown[], Row = unknown>(
    sql: string, signal?: AbortSignal): Promise<Database.Statement<Params, Row>>;
  /** Runs a script, up to the first statement that fails. */
  exec(sql: string): this;
  execAsync(sql: string, signal?: AbortSignal): Promise<void>;
  pragma(source: string, options?: Database.PragmaOptions): unknown;
  /** Returns a function that runs `body` in a transaction, or in a savepoint if one is open. */
  transaction<F extends (...args: any[]) => unknown>(body: F): Database.Transaction<F>;
  /**
   * Runs `body` in a transaction now, and again after a conflict, for up to `timeout`. The default
   * is 10 s, and at least one retry.
   */
  runTransaction<T>(body: () => T, options?: { timeout?: number }): T;
  /**
   * Runs `body` in a transaction, or a savepoint, that only its own calls can use. The signal
   * cancels those calls and rolls back, without waiting for `body`.
   */
  transactionAsync<T>(body: (transaction: Database.AsyncTransaction) => T,
    options?: { mode?: 'immediate' | 'deferred' } & Signal): Promise<Awaited<T>>;
  /** Calls `body` now, as a task that is independent of the caller's transactionAsync(). */
  outsideTransaction<T>(body: () => T): T;
  /**
   * Returns a middleware for Express that runs a request in transactionAsync(). It commits before a
   * reply below 400, and otherwise rolls back. By default `when` omits GET, HEAD and OPTIONS.
   */
  middleware<Request = import('node:http').IncomingMessage>(
    options?: { when?: (request: Request) => boolean }): Database.Middleware<Request>;

  function(name: string, fn: (...args: any[]) => unknown): this;
  function(name: string, options: Database.RegistrationOptions, fn: (...args: any[]) => unknown):
    this;
  aggregate<T>(name: string, options: Database.AggregateOptions<T>): this;
  /** Defines a table-valued function or, given a factory, a module for CREATE VIRTUAL TABLE. */
  table(name: string, definition: Database.VirtualTableOptions | Database.TableFactory): this;
  loadExtension(path: string, entryPoint?: string): this;
  /** Makes later statements and functions return integers as bigints. */
  defaultSafeIntegers(on?: boolean): this;
  /** Allows SQL to write while a statement is being iterated, and PRAGMA writable_schema. */
  unsafeMode(on?: boolean): this;

  /** Copies one snapshot of all committed data to a file. The connection stays usable. */
  backup(destination: string, options?: Database.BackupOptions): Promise<Database.BackupMetadata>;
  /** Creates a backup of the committed data, or copies only the changes into an earlier one. */
  backupIncremental(destination: string): Database.BackupUpdate;
  /** The same in the background. The connection stays usable. */
  backupIncrementalAsync(
    destination: string, options?: Database.BackupUpdateOptions): Promise<Database.BackupUpdate>;
  serialize(options?: Database.SerializeOptions): Buffer;

  /** Keeps the committed state under a name. Not allowed in a transaction. */
  createSnapshot(name: string): this;
  openSnapshot(name: string): Database.Snapshot;
  dropSnapshot(name: string): this;
  snapshots(): { name: string; commit: number; created: Date }[];
  /** Opens a stream of the durable commits to keyspaces. */
  changes(options: Database.ChangeOptions & Text): Database.ChangeStream<string>;
  changes(options?: Database.ChangeOptions & Binary): Database.ChangeStream;

  /** Opens or creates a keyspace. */
  keyspace(name: string, options: Database.KeyspaceOptions & Text): Database.Keyspace<string>;
  keyspace(name: string, options?: Database.KeyspaceOptions & Binary): Database.Keyspace;
  keyspaceNames(): string[];
  /** The first write creates the collection. */
  collection<T extends object = Database.Document>(name: string): Database.Collection<T>;
  collectionNames(): string[];
  /** Opens or creates a queue. Giving any setting replaces all of them. */
  queue(name: string, options: Database.QueueOptions & Text): Database.Queue<string>;
  queue(name: string, options?: Database.QueueOptions & Binary): Database.Queue;
  /** The database's scheduled jobs. */
  jobs: Database.Jobs;
  /** Opens or creates a topic. Giving any setting replaces all of them. */
  topic(name: string, options: Database.TopicOptions & Text): Database.Topic<string>;
  topic(name: string, options?: Database.TopicOptions & Binary): Database.Topic;
  topicNames(): string[];
  /** Opens or creates a bucket. `versioning: false` suspends versioning. */
  bucket(name: string, options?: { versioning?: boolean }): Database.Bucket;
  bucketNames(): string[];
  /** Frees the data of objects removed over `grace` (15 minutes) ago, and returns their number. */
  reclaimObjects(options?: { grace?: number }): number;
  /** Runs one Cypher statement. */
  cypher<Row = Database.Document>(query: string, parameters?: object, options?: { graph?: string }):
    Database.CypherResult<Row>;
  cypherAsync<Row = Database.Document>(
    query: string, parameters?: object, options?: { graph?: string; signal?: AbortSignal },
  ): Promise<Database.CypherResult<Row>>;
}

/** Returns strings, decoded as UTF-8, instead of Buffers. */
type Text = { text: true };
type Binary = { text?: false };
type Signal = { signal?: AbortSignal };
type Abortable<Params extends unknown[]> = Params | [...Params, AbortSignal];
type Acknowledged<T> = T & { acknowledged: boolean };

declare function Database(source?: string | Buffer, options?: Database.Options): Database;
declare class Database extends Connection {}

declare namespace Database {
  const Database: typeof Connection;
  type Database = Connection;

  /** What `process.on('warning')` receives if a statement has run, but perhaps not as meant. */
  interface SdbWarning extends Error {
    name: 'SdbWarning';
    code: 'SDB_WARNING';
  }

  class SqliteError extends Error {
    constructor(message: string, code: string);
    /** SQLite's extended result code, such as `SQLITE_CONSTRAINT_UNIQUE`. */
    code: string;
    /** The index in the SQL text at which preparing it failed, if that is known. */
    offset?: number;
  }

  // ---- SQL

  interface Options {
    readonly?: boolean;
    fileMustExist?: boolean;
    /** 'posix' makes no io_uring system call, for a sandbox that forbids them; 'auto'. */
    backend?: 'auto' | 'io_uring' | 'posix';
    /** Writes no log: a crash loses the commits since the last checkpoint. For one process only. */
    noLog?: boolean;
    /** Reads up to so many bytes of the file through a memory mapping; 0. */
    mmapSize?: number;
    /** Sets the SQL dialect, which is stored in the file. */
    dialect?: 'sqlite' | 'standard';
    /** Whether BEGIN or SAVEPOINT may leave a transaction open, which all tasks share; true. */
    manualTransactions?: boolean;
    /**
     * Whether SQL may use COPY, read_csv and the other file functions, and with `readonly` also
     * ATTACH and VACUUM INTO; true unless `readonly`.
     */
    fileAccess?: boolean;
    /** The passphrase or the 32-byte key of an encrypted database. It encrypts a new one. */
    key?: string | Buffer;
    /** How long a call waits for another writer or task before SQLITE_BUSY; 5 s. */
    timeout?: number;
    /** How many asynchronous reads run at once, up to 256; 8. With 0, all calls run in order. */
    readers?: number;
    /** Called with each SQL statement, with its parameters filled in, before it runs. */
    verbose?: ((sql: string) => void) | null;
  }

  interface AsyncTransaction {
    /** Returns a function that calls `listener` in this transaction, from any task. */
    bind<F extends (...args: any[]) => unknown>(listener: F): F;
  }

  interface Middleware<Request> {
    (request: Request, response: import('node:http').ServerResponse,
      next: (error?: unknown) => void): void;
    /** An error handler that makes the request roll back, whatever the status of its reply. */
    rollBackOnError(error: unknown, request: Request, response: import('node:http').ServerResponse,
      next: (error?: unknown) => void): void;
  }

  interface PragmaOptions {
    /** Returns only the first value. */
    simple?: boolean;
  }

  interface RunResult {
    changes: number;
    lastInsertRowid: number | bigint;
  }

  interface ColumnDefinition {
    name: string;
    column: string | null;
    table: string | null;
    database: string | null;
    type: string | null;
  }

  type Statement<Params extends unknown[] | {} = unknown[], Row = unknown> =
    PreparedStatement<Params extends unknown[] ? Params : [Params], Row>;

  interface PreparedStatement<Params extends unknown[], Row> {
    readonly database: Database;
    readonly source: string;
    /** Whether it returns rows. */
    readonly reader: boolean;
    readonly readonly: boolean;
    /** Whether it has an open iterator. */
    readonly busy: boolean;
    run(...params: Params): RunResult;
    get(...params: Params): Row | undefined;
    all(...params: Params): Row[];
    iterate(...params: Params): IterableIterator<Row>;
    runAsync(...params: Abortable<Params>): Promise<RunResult>;
    getAsync(...params: Abortable<Params>): Promise<Row | undefined>;
    allAsync(...params: Abortable<Params>): Promise<Row[]>;
    /** Reads batches in the background. The statement must not write. */
    iterateAsync(...params: Abortable<Params>): AsyncIterableIterator<Row>;
    /** Sets the parameters permanently. */
    bind(...params: Params): this;
    /** Returns each row's first value. */
    pluck(on?: boolean): this;
    /** Returns rows with one object for each table, and `$` for expressions. */
    expand(on?: boolean): this;
    /** Returns rows as arrays. */
    raw(on?: boolean): this;
    /** Returns rows as arrays of `{ value, text }`, with the shell's text, or null for NULL. */
    display(on?: boolean): this;
    /** Returns integers as bigints. */
    safeIntegers(on?: boolean): this;
    columns(): ColumnDefinition[];
  }

  interface Transaction<F extends (...args: any[]) => unknown = (...args: any[]) => unknown> {
    (...args: Parameters<F>): ReturnType<F>;
    default: this;
    deferred: this;
    immediate: this;
    exclusive: this;
    readonly database: Database;
  }

  interface RegistrationOptions {
    varargs?: boolean;
    deterministic?: boolean;
    safeIntegers?: boolean;
    directOnly?: boolean;
  }

  interface AggregateOptions<T = unknown> extends RegistrationOptions {
    start?: T | (() => T);
    step: (total: T, ...args: any[]) => T | void;
    /** Makes it a window function. */
    inverse?: (total: T, ...args: any[]) => T | void;
    result?: (total: T) => unknown;
  }

  interface VirtualTableOptions {
    columns: string[];
    parameters?: string[];
    rows: (...args: any[]) => Generator;
    safeIntegers?: boolean;
    directOnly?: boolean;
  }

  type TableFactory = (
    this: { module: string; database: string; table: string }, ...args: string[]
  ) => VirtualTableOptions;

  interface SerializeOptions {
    attached?: string;
  }

  /** In pages of 4 KiB. */
  interface BackupMetadata {
    totalPages: number;
    remainingPages: number;
  }

  interface BackupOptions extends SerializeOptions {
    /** Copies this named snapshot instead of the current state. */
    snapshot?: string;
    /** Return 0 to pause, or throw to cancel. */
    progress?: (state: BackupMetadata) => number | void;
  }

  interface BackupUpdate {
    /** The last commit in the backup. */
    commit: number;
    copiedBytes: number;
    /** What the backup already had. */
    reusedBytes: number;
  }

  interface BackupUpdateOptions {
    /** Counts the bytes to copy. Throw to cancel, which keeps an earlier backup. */
    progress?: (state: { doneBytes: number; totalBytes: number }) => void;
    signal?: AbortSignal;
  }

  // ---- keyspaces

  /** A string stands for its UTF-8. */
  type Bytes = string | ArrayBufferView;

  type TupleValue = null | number | bigint | Bytes;
  /** A whole number of 64 bits that is not a safe integer is decoded as a bigint. */
  type DecodedValue = null | number | bigint | string | Buffer;

  /** A field of a tuple key that sorts in reverse. */
  class Descending<T extends TupleValue = TupleValue> {
    #private;
    constructor(value: T);
    readonly value: T;
  }

  /**
   * Returns a key that sorts by its fields, with null < numbers < strings < bytes. As a prefix, it
   * selects exactly the keys that start with these fields. NaN is an error, as is a result of more
   * than 65,536 bytes.
   */
  function encodeTuple(fields: readonly (TupleValue | Descending)[]): Buffer;
  /** Returns the fields of a key from `encodeTuple`. Any other key is an error. */
  function decodeTuple(key: Bytes): (DecodedValue | Descending<DecodedValue>)[];

  /** Chosen at creation. Asking for other values later is an error. */
  interface Storage {
    engine: 'btree' | 'lsm' | 'lsm-leveled' | 'lsm-tiered';
    compression: 'none' | 'lz4' | 'zstd';
    /** Of zstd: 1 to 19; 3. */
    level: number;
  }

  interface KeyspaceOptions extends Partial<Storage> {
    /** With false, a missing keyspace is an error. */
    create?: boolean;
    /** Stores the default TTL of later values; null removes it. */
    ttl?: number | null;
  }

  /** The keys that begin with `prefix`, from `start` up to but not including `stop`. */
  interface Bounds {
    prefix?: Bytes;
    start?: Bytes;
    stop?: Bytes;
  }

  interface RangeOptions extends Bounds {
    reverse?: boolean;
    limit?: number;
  }

  interface Keyspace<T = Buffer> extends Iterable<[T, T]> {
    readonly name: string;
    get(key: Bytes): T | undefined;
    getAsync(key: Bytes, signal?: AbortSignal): Promise<T | undefined>;
    /** Reads all keys from one snapshot, and returns the values in their order. */
    getMany(keys: readonly Bytes[]): (T | undefined)[];
    getManyAsync(keys: readonly Bytes[], signal?: AbortSignal): Promise<(T | undefined)[]>;
    /** Changes a value without reading it. `max` and `min` compare bytes. */
    merge(key: Bytes, operator: 'append' | 'max' | 'min', operand: Bytes): this;
    merge(key: Bytes, operator: 'add', operand: number | bigint): this;
    merge(key: Bytes, operator: 'union', operand: readonly Bytes[]): this;
    /** Reads a value of the `add` operator. */
    getInteger(key: Bytes): bigint | undefined;
    /** Reads a value of the `union` operator, in byte order. */
    getSet(key: Bytes): T[] | undefined;
    has(key: Bytes): boolean;
    /** Without `ttl` the keyspace's default applies; with null the value does not expire. */
    put(key: Bytes, value: Bytes, options?: { ttl?: number | null }): this;
    putAsync(key: Bytes, value: Bytes, options?: { ttl?: number | null } & Signal): Promise<void>;
    /** The same as `put`. */
    set(key: Bytes, value: Bytes, options?: { ttl?: number | null }): this;
    /** Returns whether the key existed. */
    delete(key: Bytes): boolean;
    deleteAsync(key: Bytes, signal?: AbortSignal): Promise<boolean>;
    /** The remaining time; null if the value does not expire, undefined if there is none. */
    ttl(key: Bytes): number | null | undefined;
    /** Sets or removes a TTL. Returns whether the key exists. */
    expire(key: Bytes, ttl: number | null): boolean;
    range(options?: RangeOptions): IterableIterator<[T, T]>;
    keys(options?: RangeOptions): IterableIterator<T>;
    values(options?: RangeOptions): IterableIterator<T>;
    rangeAsync(options?: RangeOptions & Signal): AsyncIterableIterator<[T, T]>;
    cursor(bounds?: Bounds): KeyCursor<T>;
    /** `storedBytes` counts only the pages that have been written to the file. */
    stats(): Storage & { pageBytes: number; storedBytes: number; compactions: number };
    /** Compacts an LSM keyspace into one run. The connection stays usable. */
    compactAsync(signal?: AbortSignal): Promise<void>;
    count(bounds?: Bounds): number;
    /** Needs at least one bound. */
    deleteRange(bounds: Bounds): void;
    clear(): void;
    /** Not allowed in a transaction. */
    drop(): void;
  }

  /** Each move returns an entry, or undefined beyond an end. A new cursor starts at either end. */
  interface KeyCursor<T = Buffer> {
    first(): [T, T] | undefined;
    last(): [T, T] | undefined;
    /** Moves to the first key at or after `key`. */
    seek(key: Bytes): [T, T] | undefined;
    /** Moves to the last key at or before `key`. */
    seekBack(key: Bytes): [T, T] | undefined;
    next(): [T, T] | undefined;
    prev(): [T, T] | undefined;
    close(): void;
  }

  // ---- snapshots and changes

  /** Read-only. Up to 16 can be open. */
  interface Snapshot {
    readonly name: string;
    keyspace(name: string, options: Text): Keyspace<string>;
    keyspace(name: string, options?: Binary): Keyspace;
    keyspaceNames(): string[];
    close(): void;
  }

  interface ChangeOptions {
    /** The `position` of the last commit that was processed. By default the stream starts now. */
    from?: bigint;
    /** Reports only this keyspace. */
    keyspace?: string;
    /** How much unread log is kept for the stream; 64 MiB. */
    keepBytes?: number;
    /** Cancels `for await`. */
    signal?: AbortSignal;
  }

  /** `keyspace` is '' for one that was dropped before the database was opened. */
  type Change<T = Buffer> = { keyspace: string; keyspaceId: number } & (
    | { type: 'put'; key: T; value: T; expires: Date | null }
    | { type: 'delete'; key: T }
    | { type: 'merge'; key: T; operator: string | number; operand: T | T[] | bigint }
    | { type: 'deleteRange'; start: T; stop: T | null }
    | { type: 'ttl'; ttl: number | null }
    | { type: 'create'; name: string }
    | { type: 'drop' | 'load' | 'unknown' });

  /** A commit of over 8,192 changes or about 1 MiB comes in parts, from `first` to `last`. */
  interface Commit<T = Buffer> {
    commit: number;
    time: Date;
    /** Where to resume. Before the last part, that is the start of this commit. */
    position: bigint;
    first: boolean;
    last: boolean;
    changes: Change<T>[];
  }

  /** `for` ends at the newest commit. `for await` waits, and closes the stream when it is left. */
  interface ChangeStream<T = Buffer> extends Iterable<Commit<T>>, AsyncIterable<Commit<T>> {
    readonly position: bigint;
    close(): void;
  }

  // ---- collections

  class ObjectId {
    /** Takes 24 hexadecimal digits, or generates a new id. */
    constructor(id?: string | ObjectId);
    static isValid(id: unknown): boolean;
    equals(other: unknown): boolean;
    getTimestamp(): Date;
    toHexString(): string;
    toJSON(): string;
  }

  type Document = Record<string, any>;
  type IdOf<T> = '_id' extends keyof T ? NonNullable<T['_id']> : ObjectId;
  type WithId<T> = T & { _id: IdOf<T> };
  type Direction = 1 | -1 | 'asc' | 'desc' | 'ascending' | 'descending';
  /** A sort order, or the key of an index. */
  type Key = string | Document | Iterable<string | [string, unknown]>;
  /** Operators such as `$set`, or a pipeline. */
  type Update = Document | Document[];

  interface Hint {
    /** The name of the index to use. */
    hint?: string;
  }

  interface FindOptions extends Hint {
    projection?: Document;
    sort?: Key;
    skip?: number;
    limit?: number;
  }

  interface UpdateOptions extends Hint {
    upsert?: boolean;
    /** A filter for each `$[name]` in the update. */
    arrayFilters?: Document[];
  }

  interface ModifyOptions extends Pick<FindOptions, 'projection' | 'sort'> {
    upsert?: boolean;
    arrayFilters?: Document[];
    returnDocument?: 'before' | 'after';
  }

  type UpdateResult<T = Document> = Acknowledged<{
    matchedCount: number; modifiedCount: number; upsertedCount: number; upsertedId: IdOf<T> | null;
  }>;

  interface Cursor<T> extends Iterable<T> {
    hint(index: string): this;
    hasNext(): boolean;
    next(): T | null;
    /** Stops if `visit` returns false. */
    forEach(visit: (document: T) => unknown): void;
    toArray(): T[];
    toArrayAsync(signal?: AbortSignal): Promise<T[]>;
    iterateAsync(signal?: AbortSignal): AsyncIterableIterator<T>;
    /** The plan; null if the collection does not exist. */
    explain(): Document | null;
    close(): void;
  }

  interface FindCursor<T> extends Cursor<T> {
    project<U = Document>(projection: Document): FindCursor<U>;
    sort(key: Key, direction?: Direction): this;
    skip(count: number): this;
    /** 0 means no limit. */
    limit(count: number): this;
  }

  interface Collection<T = Document> {
    readonly collectionName: string;
    /** Adds an `_id` to a document that has none. */
    insertOne(document: T): Acknowledged<{ insertedId: IdOf<T> }>;
    /** Inserts all documents or none. */
    insertMany(documents: readonly T[], options?: { ordered?: true }):
      Acknowledged<{ insertedCount: number; insertedIds: Record<number, IdOf<T>> }>;
    find(filter?: Document, options?: FindOptions): FindCursor<WithId<T>>;
    findOne(filter?: Document, options?: FindOptions): WithId<T> | null;
    aggregate<U = Document>(pipeline?: Document[], options?: Hint): Cursor<U>;
    countDocuments(filter?: Document, options?: Pick<FindOptions, 'skip' | 'limit'>): number;
    estimatedDocumentCount(): number;
    distinct(field: string, filter?: Document): any[];
    updateOne(filter: Document, update: Update, options?: UpdateOptions): UpdateResult<T>;
    updateMany(filter: Document, update: Update, options?: UpdateOptions): UpdateResult<T>;
    replaceOne(filter: Document, replacement: T, options?: UpdateOptions): UpdateResult<T>;
    deleteOne(filter: Document, options?: Hint): Acknowledged<{ deletedCount: number }>;
    deleteMany(filter: Document, options?: Hint): Acknowledged<{ deletedCount: number }>;
    insertOneAsync(document: T, options?: Signal): Promise<ReturnType<this['insertOne']>>;
    insertManyAsync(documents: readonly T[], options?: { ordered?: true } & Signal):
      Promise<ReturnType<this['insertMany']>>;
    findOneAsync(filter?: Document, options?: FindOptions & Signal): Promise<WithId<T> | null>;
    countDocumentsAsync(filter?: Document, options?: Pick<FindOptions, 'skip' | 'limit'> & Signal):
      Promise<number>;
    updateOneAsync(filter: Document, update: Update, options?: UpdateOptions & Signal):
      Promise<UpdateResult<T>>;
    updateManyAsync(filter: Document, update: Update, options?: UpdateOptions & Signal):
      Promise<UpdateResult<T>>;
    deleteOneAsync(filter: Document, options?: Hint & Signal):
      Promise<Acknowledged<{ deletedCount: number }>>;
    deleteManyAsync(filter: Document, options?: Hint & Signal):
      Promise<Acknowledged<{ deletedCount: number }>>;
    findOneAndUpdate(filter: Document, update: Update, options?: ModifyOptions): WithId<T> | null;
    findOneAndReplace(filter: Document, replacement: T, options?: ModifyOptions): WithId<T> | null;
    findOneAndDelete(filter: Document, options?: Pick<FindOptions, 'projection' | 'sort'>):
      WithId<T> | null;
    /** Returns the index's name. The options include `unique`, `sparse` and `name`. */
    createIndex(key: Key, options?: Document): string;
    dropIndex(name: string): void;
    /** The index of `_id` is not listed. */
    listIndexes(): Cursor<Document>;
    indexes(): Document[];
    /** Returns whether the collection existed. */
    drop(): boolean;
  }

  // ---- graphs

  type CypherResult<Row> = Row[] & {
    readonly counters: Record<
      | 'nodesCreated' | 'nodesDeleted' | 'relationshipsCreated' | 'relationshipsDeleted'
      | 'propertiesSet' | 'labelsAdded' | 'labelsRemoved' | 'indexesCreated' | 'indexesDropped',
      number>;
  };

  // ---- scheduled jobs

  /** Give one of `sql`, `callback` and `queue`. Without a schedule, the job is due now. */
  interface JobDefinition {
    /** It can use :payload, and runs under the settings that the connection has now. */
    sql?: string;
    /** A name among the callbacks of a runner. */
    callback?: string;
    /** An existing queue, which gets the payload. */
    queue?: string;
    /** Anything but a string is stored as JSON. */
    payload?: unknown;
    delay?: number;
    at?: Date | number;
    every?: number;
    cron?: string;
    /** Of `cron`; UTC. */
    timeZone?: string;
    until?: Date | number;
    /** Of an attempt; 30 s. */
    timeout?: number;
    /** Of an occurrence; 5. */
    maxAttempts?: number;
    /** The first pause after a failure, which doubles up to `maxRetry`; 1 s and 15 minutes. */
    retry?: number;
    maxRetry?: number;
    misfire?: 'once' | 'skip' | 'all';
    grace?: number;
    retention?: number;
  }

  type JobOutcome = 'succeeded' | 'failed' | 'skipped';

  interface JobInfo {
    name: string;
    state: 'scheduled' | 'running' | 'retrying' | 'paused' | JobOutcome;
    kind: 'sql' | 'queue' | 'http' | 'callback';
    target: string;
    payload: string;
    nextRun: Date | null;
    lastRun: Date | null;
    successes: number;
    failures: number;
    error: string | null;
  }

  interface JobAttempt {
    scheduled: Date;
    started: Date | null;
    ended: Date;
    attempt: number;
    outcome: JobOutcome;
    message: string | null;
  }

  /** The argument of a job's function. */
  interface JobCall {
    readonly db: Database;
    readonly name: string;
    readonly callback: string;
    readonly payload: string;
    /** The same in all attempts of an occurrence. */
    readonly key: string;
    readonly attempt: number;
    /** Greater in each later attempt. */
    readonly fence: number;
    readonly scheduled: Date;
    /** After it, another runner may start the next attempt. */
    readonly deadline: Date;
    /** Aborted at the deadline, and when the database closes. */
    readonly signal: AbortSignal;
    /** The payload, parsed as JSON. */
    json<T = any>(): T;
    /** As transactionAsync(). Its writes commit with the job's success, exactly once. */
    transaction<T>(body: (db: Database) => T | Promise<T>): Promise<T>;
    /** Records the success in the caller's open transaction. Throws if the attempt is over. */
    complete(): void;
    completeAsync(): Promise<void>;
  }

  type JobCallbacks = Record<string, (job: JobCall) => unknown>;

  interface JobRunnerOptions {
    /** How many jobs run at a time; 1, at most 64. */
    concurrency?: number;
    /** Gets failures and warnings, in place of process.emitWarning(). */
    onError?: (error: Error) => void;
    /** Whether SIGTERM and SIGINT stop the runner before they end the process; true. */
    signals?: boolean;
  }

  interface JobRunner {
    /** Starts no more jobs, and waits for those that are running, at most for their timeouts. */
    stop(): Promise<void>;
    /** Resolves when the runner has stopped. */
    wait(): Promise<void>;
  }

  interface Jobs {
    /** Creates or replaces a job. Returns the time of its next run. */
    schedule(name: string, job: JobDefinition): Date | null;
    scheduleAsync(name: string, job: JobDefinition & { signal?: AbortSignal }):
      Promise<Date | null>;
    /** Returns whether the job existed. */
    delete(name: string): boolean;
    deleteAsync(name: string, signal?: AbortSignal): Promise<boolean>;
    pause(name: string): void;
    pauseAsync(name: string, signal?: AbortSignal): Promise<void>;
    resume(name: string): void;
    resumeAsync(name: string, signal?: AbortSignal): Promise<void>;
    /** Makes a waiting retry or one-off job due. Any other job gets one extra occurrence. */
    runNow(name: string): void;
    runNowAsync(name: string, signal?: AbortSignal): Promise<void>;
    get(name: string): JobInfo | undefined;
    getAsync(name: string, signal?: AbortSignal): Promise<JobInfo | undefined>;
    list(): JobInfo[];
    listAsync(signal?: AbortSignal): Promise<JobInfo[]>;
    /** The last 100 attempts, newest first. */
    history(name: string): JobAttempt[];
    historyAsync(name: string, signal?: AbortSignal): Promise<JobAttempt[]>;
    /** Runs SQL jobs, queue jobs and those of `callbacks`. It keeps the process alive. */
    start(callbacks?: JobCallbacks, options?: JobRunnerOptions): JobRunner;
    /** Runs such jobs until none is due. */
    work(callbacks?: JobCallbacks, options?: JobRunnerOptions): Promise<void>;
  }

  // ---- queues

  interface QueueOptions {
    /** The length of a lease; 30 s. */
    visibility?: number;
    /** Deliveries before a message becomes a dead letter; 5. */
    maxAttempts?: number;
    /** The delay after the first failure (1 s), which doubles up to `maxRetry` (15 minutes). */
    retry?: number;
    maxRetry?: number;
    ttl?: number;
    /** How long a dedupe key is remembered; 24 hours. */
    dedupe?: number;
  }

  interface SendOptions {
    /** 0 to 9; a higher one is delivered first. */
    priority?: number;
    delay?: number;
    ttl?: number;
    dedupeKey?: string;
  }

  interface ReceiveOptions {
    /** 1 by default, and at most 1,000. */
    max?: number;
    visibility?: number;
    /** How long to wait if no message is ready; 0 by default. May be Infinity. */
    wait?: number;
  }

  interface Message<T = Buffer> {
    id: number;
    body: T;
    state: 'ready' | 'delayed' | 'leased' | 'dead';
    attempts: number;
    priority: number;
    /** Identifies this delivery. */
    receipt: string;
    /** Of the last failed attempt. */
    error: string | null;
  }

  /** A message or its receipt. Using a stale one throws, which rolls a transaction back. */
  type Delivery = string | { receipt: string };

  interface Queue<T = Buffer> {
    readonly name: string;
    /** Returns the message's id or, for a repeated dedupe key, that of the first message. */
    send(body: Bytes, options?: SendOptions): number;
    sendAsync(body: Bytes, options?: SendOptions & Signal): Promise<number>;
    receive(options?: ReceiveOptions): Message<T>[];
    /** The connection stays usable during the wait. Waiting calls are served in FIFO order. */
    receiveAsync(options?: ReceiveOptions & Signal): Promise<Message<T>[]>;
    ack(message: Delivery): void;
    ackAsync(message: Delivery, signal?: AbortSignal): Promise<void>;
    /** Reports a failed attempt. */
    nack(message: Delivery, options?: { delay?: number; error?: unknown }): void;
    /** Makes the message a dead letter. */
    reject(message: Delivery, options?: { error?: unknown }): void;
    extend(message: Delivery, options?: { visibility?: number }): void;
    /** Returns up to `max` (10) messages with ids above `after`, without leasing them. */
    peek(options?: { max?: number; dead?: boolean; after?: number }): Message<T>[];
    /** Makes one or all dead letters ready, and returns their number. */
    redrive(id?: number): number;
    purge(options?: { dead?: boolean }): void;
    /** Counts above 10,000 are estimates. */
    stats(): { ready: number; delayed: number; leased: number; dead: number };
    drop(): void;
  }

  // ---- topics

  interface TopicOptions {
    /** 1 to 256; 1. It cannot change later. */
    partitions?: number;
    /** 1 MiB by default, and at most 16 MiB. */
    maxMessageBytes?: number;
    /** A partition drops its oldest messages beyond this age, number or size. */
    retention?: number;
    retentionMessages?: number;
    retentionBytes?: number;
    /** A message of this age replaces the earlier ones with its key. */
    compactAfter?: number;
    /** The age at which compaction removes a tombstone; 1 day. */
    tombstoneRetention?: number;
  }

  interface PublishOptions {
    /** Equal keys go to the same partition. */
    key?: Bytes;
    partition?: number;
    headers?: Record<string, Bytes>;
  }

  interface Position {
    partition: number;
    offset: number;
  }

  interface TopicMessage<T = Buffer> extends Position {
    time: Date;
    key: T | null;
    value: T | null;
    /** Of a repeated name, the last value. */
    headers: Record<string, T>;
  }

  type Partition =
    Record<'partition' | 'firstOffset' | 'nextOffset' | 'messages' | 'bytes', number>;

  /** `max` is 100 by default. A call takes or returns at most 10,000 messages. */
  interface Topic<T = Buffer> {
    readonly name: string;
    /** A null value with a key is a tombstone. */
    publish(value: Bytes | null, options?: PublishOptions): Position;
    /** Atomic. If the producer has already used this sequence number, it returns []. */
    publishMany(
      messages: readonly (PublishOptions & { value: Bytes | null })[],
      options?: { producer: string; sequence: number },
    ): Position[];
    /** Reads one partition (0) from an offset (0), without a group. */
    read(options?: Partial<Position> & { max?: number }): TopicMessage<T>[];
    readAsync(options?: Partial<Position> & { max?: number } & Signal): Promise<TopicMessage<T>[]>;
    offsetAt(time: Date | number, partition?: number): number;
    /** Does not wait. A member reads only its partitions, and keeps them for `session` (30 s). */
    poll(group: string, options?: { member?: string; session?: number; max?: number }):
      TopicMessage<T>[];
    /** Throws unless the message is the group's next in its partition. */
    commit(group: string, message: Position): void;
    seek(group: string, position: Position): void;
    leave(group: string, member: string): void;
    groups(): string[];
    dropGroup(group: string): void;
    partitions(): Partition[];
    partitions(group: string): (Partition & { groupOffset: number; member: string | null })[];
    drop(): void;
  }

  // ---- the archive

  /** How to reach a store. What is absent comes from the AWS_* variables and files. */
  interface S3Options {
    endpoint?: string;
    region?: string;
    accessKeyId?: string;
    secretAccessKey?: string;
    sessionToken?: string;
    profile?: string;
    caBundle?: string;
  }

  interface ArchiveOptions {
    /** As for a Database. */
    key?: string | Buffer;
    s3?: S3Options;
    /** Continues the archive with this file, although it is not the archive's newest state. */
    replace?: boolean;
    /** Between uploads; 400. */
    interval?: number;
    /** Between copies of the whole database; 6 hours. */
    checkpointInterval?: number;
    /** Every moment of this period stays restorable; 24 hours. */
    retention?: number;
    /** Commits fail while more log than this cannot be uploaded; 1 GiB. */
    backlogBytes?: number;
    /** How long closing waits for the last commits; 10,000. */
    closeTimeout?: number;
  }

  /** A standby has the figures of the process that is the writer. */
  interface ArchiveStatus {
    role: 'writer' | 'standby' | 'fenced';
    /** Why archiving is failing now. */
    error: string | null;
    /** The writer found commits that were made without the archive. */
    hasGap: boolean;
    /** The last one that is archived. */
    commit: number;
    commitTime: Date | null;
    /** At least the age of the oldest commit that waits. */
    lag: number;
    backlogBytes: number;
    checkpointCommit: number;
    checkpointTime: Date | null;
    errorCount: number;
  }

  interface Archive {
    readonly open: boolean;
    /** Does not wait. */
    status(): ArchiveStatus;
    /** Waits until all commits so far, of all processes, can be restored; for up to 10,000. */
    flush(options?: { timeout?: number }): void;
    flushAsync(options?: { timeout?: number } & Signal): Promise<void>;
    /** Archives a copy of the database now, and deletes what has expired. Only the writer can. */
    checkpoint(): void;
    checkpointAsync(): Promise<void>;
    /** Flushes, and closes even if that fails. Archiving ends with the last connection. */
    close(): void;
    closeAsync(): Promise<void>;
  }

  interface RestoreOptions {
    /** The number of the last commit, or a time. The default is the newest commit. */
    until?: number | Date;
    key?: string | Buffer;
    s3?: S3Options;
    /** Stops before missing commits, instead of failing. */
    partial?: boolean;
  }

  interface RestoreResult {
    commit: number;
    time: Date;
    /** The archive ends before the target time, or `partial` has left commits out. */
    endsEarly: boolean;
  }

  /** The commits that can be restored from one checkpoint. */
  interface ArchiveGeneration {
    firstCommit: number;
    firstTime: Date;
    lastCommit: number;
    lastTime: Date;
    missingObjects: number;
    startsHistory: boolean;
  }

  /**
   * Archives every commit to `file` in a folder, or at `s3://BUCKET/PREFIX`. Call it once in each
   * process, before the file is opened. One process ships the commits of all.
   */
  function openArchive(file: string, location: string, options?: ArchiveOptions): Archive;
  function openArchiveAsync(file: string, location: string, options?: ArchiveOptions):
    Promise<Archive>;
  /** Creates `file` from an archive, which may be in use. */
  function restoreArchive(location: string, file: string, options?: RestoreOptions): RestoreResult;
  function restoreArchiveAsync(location: string, file: string, options?: RestoreOptions & Signal):
    Promise<RestoreResult>;
  /** Lets a closed file, such as a copy, take commits without the archive that it remembers. */
  function forgetArchive(file: string, options?: Pick<RestoreOptions, 'key'>): void;
  /** Oldest first. */
  function listArchive(location: string, options?: { s3?: S3Options }): ArchiveGeneration[];
  function listArchiveAsync(location: string, options?: { s3?: S3Options } & Signal):
    Promise<ArchiveGeneration[]>;

  // ---- objects

  interface PutOptions {
    contentType?: string;
    metadata?: Record<string, string>;
    /** The write throws unless the object has this ETag. */
    ifMatch?: string;
    ifAbsent?: boolean;
  }

  interface GetOptions {
    version?: string;
    offset?: number;
    length?: number;
  }

  interface ObjectVersion {
    /** 'null' without versioning. */
    version: string;
    etag: string;
    size: number;
    modified: Date;
  }

  interface ObjectInfo extends ObjectVersion {
    key: string;
    /** A common prefix in a listing, of which only `key` has a meaning. */
    isPrefix: boolean;
    isDeleteMarker: boolean;
    contentType: string | null;
    metadata: Record<string, string>;
  }

  interface Bucket {
    readonly name: string;
    /** `put` and `get` take up to 2 GiB, and the streams any size. */
    put(key: string, data: Bytes, options?: PutOptions): ObjectVersion;
    get(key: string, options?: GetOptions): Buffer | undefined;
    /** The object appears when the source has ended. */
    putStream(key: string, source: AsyncIterable<Bytes> | Iterable<Bytes>,
      options?: PutOptions & Signal): Promise<ObjectVersion>;
    /** Yields blocks of up to 1 MiB. A missing object is an error. */
    getStream(key: string, options?: GetOptions & Signal): AsyncIterableIterator<Buffer>;
    head(key: string, options?: { version?: string }): ObjectInfo | undefined;
    headAsync(key: string, options?: { version?: string } & Signal):
      Promise<ObjectInfo | undefined>;
    /** The copy shares the data. */
    copy(from: string, to: string): ObjectVersion;
    /** Returns whether it removed something or added a delete marker. */
    delete(key: string, options?: { version?: string }): boolean;
    list(options?: { prefix?: string; delimiter?: string; after?: string; versions?: boolean }):
      IterableIterator<ObjectInfo>;
    /** Counts all versions. */
    stats(): { objects: number; bytes: number };
    /** The bucket must be empty. */
    drop(): void;
  }
}

export = Database;
