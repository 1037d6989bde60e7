-- Sends a kept asset. Its file is in HAProxy's root directory, and has header lines, an empty line and the content.
local PIECE_BYTES = 65536

core.register_service('kept_asset', 'http', function(applet)
  local path = '/' .. applet:get_var('txn.asset')
  local file = io.open(path, 'rb')
  if not file then
    applet:set_status(404)
    applet:add_header('content-length', '0')
    applet:add_header('cache-control', 'no-store')
    return applet:start_response()
  end
  for line in file:lines() do
    if line == '' then break end
    applet:add_header(line:match('^(.-): (.*)$'))
  end
  local at, size = file:seek(), file:seek('end')
  file:close()
  applet:set_status(200)
  applet:add_header('content-length', tostring(size - at))
  applet:start_response()
  -- The file is opened for each piece, since a client that leaves ends this function while it sends.
  while at < size and applet.method ~= 'HEAD' do
    file = assert(io.open(path, 'rb'))
    file:seek('set', at)
    local piece = file:read(PIECE_BYTES)
    file:close()
    applet:send(piece)
    at = at + #piece
  end
end)
