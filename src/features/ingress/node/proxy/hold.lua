-- Holds a request in the relay while relay.map has "hold/DEADLINE" for its route, in place of a task. It ends early
-- at a reload, because only the newest process gets changes of the map.
local POLL_MS = 50
local folder = debug.getinfo(1, 'S').source:match('^@(.*)/')
local tasks = Map.new(folder .. '/relay.map', Map._str)

core.register_action('hold', { 'http-req' }, function(txn, limit_ms)
  local route = txn:get_var('txn.route')
  -- The deadline is by the leader's clock, which may be ahead.
  local latest_ms = txn.f:date(0, 'ms') + tonumber(limit_ms)
  while txn.sf:stopping() ~= '1' do
    local deadline_ms = tonumber((tasks:lookup(route) or ''):match('^hold/(%d+)') or '0')
    if txn.f:date(0, 'ms') >= math.min(deadline_ms, latest_ms) then return end
    core.msleep(POLL_MS)
  end
end, 1)
