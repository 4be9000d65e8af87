// SPDX-License-Identifier: Apache-2.0
// Topics: partitioned logs with consumer groups. index.d.ts documents the public methods.
'use strict';

const { isDate } = require('node:util').types;
const check = require('./check');
const { Op } = require('./native');
const { Access } = require('./scheduler');
const { takeSignalOption } = require('./signals');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

/** In the order of sdb_topic_options. */
const SETTINGS = [
  'partitions', 'maxMessageBytes', 'retention', 'retentionMessages', 'retentionBytes',
  'compactAfter', 'tombstoneRetention',
];
const MESSAGE_OPTIONS = ['key', 'partition', 'headers'];
const PARTITION_MAX = 255, BATCH_MAX = 10000, BATCH_DEFAULT = 100;

/** @param {unknown} partition */
const checkPartition = partition => check.count(partition ?? 0, '"partition"', PARTITION_MAX);
/** @param {unknown} group */
const checkGroup = group => check.name(group, "a group's name");
/** @param {unknown} max */
const checkMax = max =>
  check.count(check.positive(max ?? BATCH_DEFAULT, '"max"'), '"max"', BATCH_MAX);

/** @param {unknown} message */
function encodeMessage(message) {
  const given = check.options(message, ['value', ...MESSAGE_OPTIONS]);
  const headers = check.pairs(check.bytes, given.headers, '"headers"');
  const fields = [
    check.optional(check.bytes, given.key, '"key"'),
    given.value === null ? null : check.bytes(given.value, 'the value'),
    Number(given.partition != null), checkPartition(given.partition), headers.length,
    ...headers.flat(),
  ];
  return { fields, headerCount: headers.length };
}

/** @param {unknown} options */
function encodeRead(options) {
  const { partition, offset, max } = check.options(options, ['partition', 'offset', 'max']);
  return [checkPartition(partition), check.count(offset ?? 0, '"offset"'), checkMax(max)];
}

class Topic {
  #connection;
  #name;
  #asText;

  /** @param {Connection} connection @param {unknown} name @param {unknown} options */
  constructor(connection, name, options) {
    const given = check.options(options, [...SETTINGS, 'text']);
    const settings = SETTINGS.map(key => check.optional(check.positive, given[key], `"${key}"`));
    const hasSettings = settings.some(setting => setting !== null);
    this.#connection = connection;
    this.#name = check.name(name, "a topic's name");
    this.#asText = check.flag(given, 'text');
    const request = [this.#name, Number(hasSettings), ...settings];
    if (!connection.lookUp(Op.findTopic, request, reply => reply.value())) {
      connection.callWith(Op.createTopic, request);
    }
  }

  get name() {
    return this.#name;
  }

  /** @param {number} operation @param {unknown[]} values */
  #call(operation, ...values) {
    return this.#connection.call(operation, this.#name, ...values);
  }

  #readBytes() {
    const bytes = reader.value();
    return this.#asText && bytes !== null ? String(bytes) : bytes;
  }

  #readMessages() {
    const messages = [];
    while (reader.more()) {
      const headers = [], message = {
        partition: reader.number(), offset: reader.number(), time: new Date(reader.number()),
        key: this.#readBytes(), value: this.#readBytes(),
      };
      while (reader.more()) headers.push([reader.string(), this.#readBytes()]);
      messages.push({ ...message, headers: Object.fromEntries(headers) });
    }
    return messages;
  }

  /** @param {unknown} value @param {unknown} [options] */
  publish(value, options) {
    return this.publishMany([{ ...check.options(options, MESSAGE_OPTIONS), value }])[0];
  }

  /** @param {unknown} messages @param {unknown} [options] */
  publishMany(messages, options) {
    const { producer, sequence } = check.options(options, ['producer', 'sequence']);
    const batch = check.list(encodeMessage, messages, 'the messages'), positions = [];
    const identity = producer == null && sequence == null ? [null, null]
      : [check.name(producer, '"producer"'), check.count(sequence, '"sequence"')];
    const reply = this.#connection.callWith(Op.publishToTopic, [
      this.#name, ...identity, check.count(batch.length, 'the number of messages', BATCH_MAX),
      batch.reduce((sum, { headerCount }) => sum + headerCount, 0),
      ...batch.flatMap(({ fields }) => fields),
    ]);
    while (reply.more()) positions.push({ partition: reply.number(), offset: reply.number() });
    return positions;
  }

  /** @param {unknown} [options] */
  read(options) {
    this.#call(Op.readTopic, ...encodeRead(options));
    return this.#readMessages();
  }

  /** @param {unknown} [options] */
  async readAsync(options) {
    const { signal, rest } = takeSignalOption(options);
    return this.#connection.ask(Op.readTopic, [this.#name, ...encodeRead(rest)],
      () => this.#readMessages(), signal, Access.READ);
  }

  /** @param {unknown} time @param {unknown} [partition] */
  offsetAt(time, partition) {
    const ms = check.count(isDate(time) ? time.getTime() : time, 'the time');
    return this.#call(Op.findOffset, checkPartition(partition), ms).number();
  }

  /** @param {unknown} group @param {unknown} [options] */
  poll(group, options) {
    const { member, session, max } = check.options(options, ['member', 'session', 'max']);
    this.#call(Op.pollTopic, checkGroup(group), check.optional(check.name, member, '"member"'),
      check.optional(check.positive, session, '"session"'), checkMax(max));
    return this.#readMessages();
  }

  /** @param {number} operation @param {unknown} group @param {unknown} position */
  #moveGroup(operation, group, position) {
    const { partition, offset } = check.options(position);
    this.#call(operation, checkGroup(group), check.count(partition, '"partition"', PARTITION_MAX),
      check.count(offset, '"offset"'));
  }

  /** @param {unknown} group @param {unknown} message */
  commit(group, message) {
    this.#moveGroup(Op.commitOffset, group, message);
  }

  /** @param {unknown} group @param {unknown} position */
  seek(group, position) {
    this.#moveGroup(Op.seekGroup, group, position);
  }

  /** @param {unknown} group @param {unknown} member */
  leave(group, member) {
    this.#call(Op.leaveGroup, checkGroup(group), check.name(member, "a member's name"));
  }

  groups() {
    return this.#call(Op.listTopics).strings();
  }

  /** @param {unknown} group */
  dropGroup(group) {
    this.#call(Op.dropGroup, checkGroup(group));
  }

  /** @param {unknown} [group] */
  partitions(group) {
    const name = group == null ? null : checkGroup(group);
    const reply = this.#call(Op.listPartitions, name), partitions = [];
    while (reply.more()) {
      const partition = {
        partition: reply.number(), firstOffset: reply.number(), nextOffset: reply.number(),
        messages: reply.number(), bytes: reply.number(),
      };
      const progress = { groupOffset: reply.number(), member: reply.string() };
      partitions.push(name ? { ...partition, ...progress } : partition);
    }
    return partitions;
  }

  drop() {
    this.#call(Op.dropTopic);
  }
}

module.exports = { Topic };
