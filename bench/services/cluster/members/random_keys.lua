-- SPDX-License-Identifier: Apache-2.0
-- For wrk: requests for random keys. Arguments: the method, the keyspace, the number of keys, and
-- the size of a value. The requests are built in advance, so the client stays cheap.
local requests = {}

function init(args)
  local body = args[1] == "PUT" and string.rep("v", tonumber(args[4])) or nil
  for i = 1, tonumber(args[3]) do
    requests[i] = wrk.format(args[1], string.format("/v1/kv/%s/%08d", args[2], i), nil, body)
  end
end

function request()
  return requests[math.random(#requests)]
end
