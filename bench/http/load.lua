-- For wrk: sends the requests of a file in turn, and checks that each response contains a text.
-- The last line of the output is the rate, followed by a description of any errors.
local requests, sent, expected, threads = {}, 0, "", {}
wrong, first_wrong = 0, ""

function setup(thread) table.insert(threads, thread) end

function init(arguments)
  for line in io.lines(arguments[1]) do
    table.insert(requests, wrk.format("POST", nil, nil, line))
  end
  expected = arguments[2]
end

function request()
  sent = sent + 1
  return requests[sent % #requests + 1]
end

function response(status, _, body)
  if status == 200 and body:find(expected, 1, true) then return end
  wrong = wrong + 1
  if wrong == 1 then first_wrong = status .. " " .. body:gsub("%c", " ") end
end

function done(summary)
  local lost = summary.errors.connect + summary.errors.read + summary.errors.write
  local thread, errors = threads[1], {}
  if lost > 0 then table.insert(errors, lost .. " socket errors") end
  if thread:get("wrong") > 0 then
    table.insert(errors, thread:get("wrong") .. " wrong responses, first " .. thread:get("first_wrong"))
  end
  print(summary.requests / summary.duration * 1e6, table.concat(errors, "; "))
end
