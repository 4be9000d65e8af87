// SPDX-License-Identifier: Apache-2.0
// Usage: node sdk_client.js NAME... Copies in/NAME through a bucket to out/NAME. Each file is one
// streamed PUT, which the SDK sends as aws-chunked with a trailing checksum.
const assert = require('assert');
const fs = require('fs');
const path = require('path');
const {pipeline} = require('stream/promises');
const {S3, paginateListObjectsV2} = require('@aws-sdk/client-s3');

async function main(names) {
  const client = new S3({endpoint: process.env.AWS_ENDPOINT_URL, maxAttempts: 1});
  const algorithms = ['CRC32', 'CRC32C', 'CRC64NVME', 'SHA1', 'SHA256'];
  const Bucket = 'box';

  await client.createBucket({Bucket});
  for (const [i, Key] of names.entries()) {
    const ChecksumAlgorithm = Key === 'large' ? undefined : algorithms[i % algorithms.length];
    const Body = fs.createReadStream(`in/${Key}`);
    await client.putObject({Bucket, Key, ChecksumAlgorithm, Body});
  }
  for await (const page of paginateListObjectsV2({client, pageSize: 7}, {Bucket})) {
    for (const {Key} of page.Contents) {
      const object = await client.getObject({Bucket, Key, ChecksumMode: 'ENABLED'});
      assert.strictEqual(object.ChecksumType, 'FULL_OBJECT');
      fs.mkdirSync(path.dirname(`out/${Key}`), {recursive: true});
      await pipeline(object.Body, fs.createWriteStream(`out/${Key}`));
    }
  }
  await assert.rejects(client.getObject({Bucket, Key: 'none'}), {name: 'NoSuchKey'});
  await client.deleteObjects({Bucket, Delete: {Objects: names.map(Key => ({Key}))}});
  await client.deleteBucket({Bucket});
}

main(process.argv.slice(2));
