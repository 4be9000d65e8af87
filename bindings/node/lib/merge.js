// SPDX-License-Identifier: Apache-2.0
// The operands and values of the merge operators, in the formats of <sdb/kv.h>.
'use strict';

const check = require('./check');

/** An operator's number is its position plus 1. */
const OPERATORS = ['add', 'append', 'max', 'min', 'union'];
const INTEGER_BYTES = 8, LENGTH_BYTES = 4;

/** @param {unknown} value */
function encodeInteger(value) {
  if (typeof value !== 'bigint' && !Number.isSafeInteger(value)) {
    throw new TypeError('the operand of "add" must be a safe integer or a bigint');
  }
  const bytes = Buffer.alloc(INTEGER_BYTES);
  bytes.writeBigInt64LE(BigInt(/** @type {number} */ (value)));
  return bytes;
}

/** @param {Buffer} bytes */
function decodeInteger(bytes) {
  if (bytes.length === INTEGER_BYTES) return bytes.readBigInt64LE();
  throw new TypeError(`the value is not a 64-bit integer: it has ${bytes.length} bytes`);
}

/** @param {unknown} value */
function encodeSet(value) {
  const members = check.list(check.buffer, value, 'the members').sort(Buffer.compare);
  return Buffer.concat(members.flatMap((member, i) => {
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32LE(member.length);
    return i && member.equals(members[i - 1]) ? [] : [length, member];
  }));
}

/** @param {Buffer} bytes */
function decodeSet(bytes) {
  /** @type {Buffer[]} */
  const members = [];
  for (let end = 0; end < bytes.length;) {
    const start = end + LENGTH_BYTES, previous = members.at(-1);
    end = start > bytes.length ? start : start + bytes.readUInt32LE(end);
    const member = bytes.subarray(start, end);
    if (end > bytes.length || (previous && previous.compare(member) >= 0)) {
      throw new TypeError('the value is not a set of the "union" operator');
    }
    members.push(member);
  }
  return members;
}

/** Returns the operator's number and the operand's bytes. @param {unknown} operator */
function encodeMerge(operator, /** @type {unknown} */ operand) {
  const number = OPERATORS.indexOf(check.choice(operator, 'the operator', OPERATORS)) + 1;
  if (operator === 'add') return [number, encodeInteger(operand)];
  return [number, operator === 'union' ? encodeSet(operand) : check.bytes(operand, 'the operand')];
}

/**
 * Reads a merge of the change stream. An operator of a C program keeps its number.
 * @param {Buffer} record @param {(bytes: Buffer) => unknown} convert
 */
function decodeMerge(record, convert) {
  const operator = OPERATORS[record[0] - 1] ?? record[0], bytes = record.subarray(1);
  if (operator === 'add') return { operator, operand: decodeInteger(bytes) };
  if (operator === 'union') return { operator, operand: decodeSet(bytes).map(convert) };
  return { operator, operand: convert(bytes) };
}

module.exports = { decodeInteger, decodeMerge, decodeSet, encodeMerge };
