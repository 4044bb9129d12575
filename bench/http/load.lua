-- For wrk: sends the requests of a file in turn, and counts the answers that lack a text.
local requests, sent, expected, threads = {}, 0, "", {}
wrong = 0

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
  if status ~= 200 or not body:find(expected, 1, true) then wrong = wrong + 1 end
end

function done(summary)
  local lost = summary.errors.connect + summary.errors.read + summary.errors.write
  print(summary.requests / summary.duration * 1e6, threads[1]:get("wrong") + lost)
end
