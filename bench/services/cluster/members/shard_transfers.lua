-- SPDX-License-Identifier: Apache-2.0
-- A script for wrk: transfers between random accounts of the directories 1/, 2/ and 3/. Its
-- argument is 0 for two accounts of one directory, or 1 for accounts of two.
local distance

function init(arguments)
  distance = tonumber(arguments[1])
end

function request()
  local from = math.random(3)
  return wrk.format("POST", nil, nil, string.format(
    '{"keyspace":"bank","ops":[{"op":"add","key":"%d/%d","by":-1},{"op":"add","key":"%d/%d","by":1}]}',
    from, math.random(10000), (from + distance - 1) % 3 + 1, math.random(10000)))
end

function done(summary, latency)
  local errors = summary.errors
  print(summary.requests / summary.duration * 1e6, latency:percentile(50) / 1000,
        errors.status + errors.timeout + errors.read + errors.write + errors.connect)
end
