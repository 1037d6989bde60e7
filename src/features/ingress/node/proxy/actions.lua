-- What HAProxy's configuration cannot say. An error in such a function lets the request go on, so each only ever sets a
-- variable that the rule after it asks for.
local NOT_PASSED_ON = { 'host', 'connection', 'content-length', 'transfer-encoding', 'te', 'trailer', 'upgrade',
  'keep-alive', 'expect', 'proxy-connection' }
local WRONG = { [401] = 'no', [429] = 'many' }

local function copy(headers)
  local copied = {}
  for name, values in pairs(headers) do
    local list = {}
    for at, value in pairs(values) do list[#list + 1] = { at, value } end
    table.sort(list, function(a, b) return a[1] < b[1] end)
    for at, pair in ipairs(list) do list[at] = pair[2] end
    copied[name:lower()] = list
  end
  for _, name in ipairs(NOT_PASSED_ON) do copied[name] = nil end
  return copied
end

core.register_action('check_login', { 'http-req' }, function(txn, socket, list)
  local headers = { authorization = { txn:get_var('txn.credentials') }, ['x-client'] = { txn.sf:src() } }
  local answer = core.httpclient():get{ url = 'http://passwords/' .. list, dst = socket, headers = headers }
  local status = answer and answer.status
  local proof = status == 200 and answer.headers['x-shoal-login']
  local is_right = proof and proof[0] == '/' .. list
  txn:set_var('txn.right', is_right and 'yes' or WRONG[status] or 'busy')
end, 2)

local function set_of(list)
  local set = {}
  for word in (list or ''):gmatch('[^,]+') do set[word] = true end
  return set
end

local FORWARDED = set_of('x-forwarded-for,x-forwarded-host,x-forwarded-port,x-forwarded-prefix,x-forwarded-proto,'
  .. 'x-forwarded-server,x-forwarded-tls-client-cert,x-forwarded-tls-client-cert-info,x-real-ip')

local function question(txn, options)
  local headers = copy(txn.http:req_get_headers())
  local port = headers['x-forwarded-port']
  local asked = options.asked and set_of(options.asked)
  for name in pairs(headers) do
    local is_kept = not asked or asked[name]
    if FORWARDED[name] and options.forwarded ~= 'renewed' then is_kept = not options.forwarded end
    if not is_kept then headers[name] = nil end
  end
  if options.forwarded then
    headers['x-forwarded-for'] = { txn.sf:src() }
    headers['x-forwarded-proto'] = { txn:get_var('txn.scheme') }
    headers['x-forwarded-host'] = { txn.sf:req_fhdr('host') }
  end
  if options.forwarded == 'own' then headers['x-forwarded-port'] = port end
  local method = txn.sf:method()
  headers['x-forwarded-method'] = { method }
  headers['x-forwarded-uri'] = { txn.sf:pathq() }
  headers['x-shoal-method'] = options.method and method ~= 'CONNECT' and { method } or nil
  return headers
end

local function resolved(location, base)
  if location:find('^%a[%w+.-]*:') then return location end
  if location:find('^//') then return base:match('^[^/]*') .. location end
  if location:find('^/') then return base:match('^[^/]*//[^/]*') .. location end
  return (location:find('^[?#]') and base or base:match('^.*/')) .. location
end

-- The whole answer must fit into one buffer.
local function refusal(answer, headers, options)
  if answer.status == 401 and options.signin then
    return { status = 302, headers = { location = { options.signin } } }
  end
  if headers.location and options.base then headers.location = { resolved(headers.location[1], options.base) } end
  local room = tonumber(options.room)
  for name, values in pairs(headers) do
    for _, value in ipairs(values) do room = room - #name - #value - 8 end
  end
  local body = (answer.body or ''):sub(1, math.max(room, 0))
  return { status = answer.status, reason = answer.reason, headers = headers, body = body }
end

local patterns = {}

-- Many programs take X_User for X-User, so a client must not send either.
local function pass_headers(txn, given, options)
  local names = {}
  for name in pairs(set_of(options.passed)) do names[name:gsub('_', '-')] = true end
  local source = options.pattern
  if source and not patterns[source] then
    local is_valid, pattern = Regex.new(source, true)
    patterns[source] = assert(is_valid and pattern)
  end
  local function matches(name)
    return source and patterns[source]:exec(('-' .. name):gsub('%-%l', string.upper):sub(2))
  end
  local function is_passed(name)
    local dashed = name:gsub('_', '-')
    return names[dashed] or matches(name) or matches(dashed)
  end
  for name in pairs(copy(txn.http:req_get_headers())) do
    if is_passed(name) then txn.http:req_del_header(name) end
  end
  for name, values in pairs(given) do
    for _, value in ipairs(is_passed(name) and values or {}) do txn.http:req_add_header(name, value) end
  end
end

local function keep_cookies(txn, cookies, options)
  local at = 0
  for name in (options.cookies or ''):gmatch('[^,]+') do
    at = at + 1
    for _, cookie in ipairs(cookies) do
      if cookie:sub(1, #name + 1) == name .. '=' then txn:set_var('txn.cookie' .. options.step .. '_' .. at, cookie) end
    end
  end
end

core.register_action('ask_decider', { 'http-req' }, function(txn, socket, url, words)
  local options = {}
  for name, value in words:gmatch('(%l+)=(%S+)') do options[name] = value end
  local request = { url = url, dst = socket, headers = question(txn, options) }
  -- HAProxy's client copies the headers into an array of tune.http.maxhdr entries, without a check.
  local lines = 0
  for _, values in pairs(request.headers) do lines = lines + #values end
  if lines > tonumber(options.lines) then return txn:done(txn:reply{ status = 431 }) end
  local client = core.httpclient()
  local answer = (options.method and txn.sf:method() == 'HEAD' and client.head or client.get)(client, request)
  if not answer or not answer.status or answer.status < 200 then return end
  local given = copy(answer.headers or {})
  if answer.status >= 500 and not given['x-shoal-decided'] then return end
  given['x-shoal-decided'] = nil
  if options.max and #(answer.body or '') > tonumber(options.max) then return txn:done(txn:reply{ status = 401 }) end
  if answer.status > 299 then return txn:done(txn:reply(refusal(answer, given, options))) end
  pass_headers(txn, given, options)
  keep_cookies(txn, given['set-cookie'] or {}, options)
  txn:set_var('txn.passed', 'yes')
end, 3)

local BodyLimit = { id = 'body_limit', flags = filter.FLT_CFG_FL_HTX }
BodyLimit.__index = BodyLimit
function BodyLimit:new() return setmetatable({ size = 0 }, BodyLimit) end
function BodyLimit:start_analyze(_, channel)
  if not channel:is_resp() then filter.register_data_filter(self, channel) end
end
function BodyLimit:http_headers(_, message)
  if message:is_resp() then self.is_answered = true end
end
function BodyLimit:http_payload(txn, message)
  self.size = self.size + message:input()
  -- The end of a chunked body counts as a byte.
  if self.size <= txn:get_var('txn.body_max') + 1 then return end
  local headers = { ['content-type'] = { 'text/plain' } }
  local reply = txn:reply{ status = 413, headers = headers, body = 'The request is too large.\n' }
  txn:set_var('txn.step', txn:get_var('txn.body_step'))
  -- done() empties the buffer and does not return. HAProxy would then forward bytes that are gone, and spin.
  pcall(txn.done, txn)
  if not self.is_answered then pcall(txn.done, txn, reply) end
  return 0
end
core.register_filter('body_limit', BodyLimit, function(self) return self end)

-- The hash of htpasswd -m: MD5 a thousand times over.
local LETTERS = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
local ORDER = { { 0, 6, 12 }, { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 5 } }

local function letters(value, count)
  local text = ''
  for _ = 1, count do
    text = text .. LETTERS:sub((value & 63) + 1, (value & 63) + 1)
    value = value >> 6
  end
  return text
end

local function apr1(md5, password, salt)
  local inner = md5(password .. salt .. password)
  local text = password .. '$apr1$' .. salt .. inner:rep(#password // 16) .. inner:sub(1, #password % 16)
  local length = #password
  while length > 0 do
    text = text .. (length & 1 == 1 and '\0' or password:sub(1, 1))
    length = length >> 1
  end
  local digest = md5(text)
  for round = 0, 999 do
    digest = md5((round & 1 == 1 and password or digest) .. (round % 3 ~= 0 and salt or '')
      .. (round % 7 ~= 0 and password or '') .. (round & 1 == 1 and digest or password))
  end
  local result = ''
  for _, places in ipairs(ORDER) do
    local a, b, c = digest:byte(places[1] + 1), digest:byte(places[2] + 1), digest:byte(places[3] + 1)
    result = result .. letters(a << 16 | b << 8 | c, 4)
  end
  return '$apr1$' .. salt .. '$' .. result .. letters(digest:byte(12), 2)
end

core.register_fetches('is_password', function(txn)
  local hash = txn:get_var('txn.hash')
  local password = txn.f:http_auth_pass() or ''
  local salt = hash:match('^%$apr1%$([^$]*)%$')
  local right
  if salt then right = apr1(function(text) return txn.c:digest(text, 'md5') end, password, salt:sub(1, 8))
  else right = '{SHA}' .. txn.c:base64(txn.c:sha1(password)) end
  return right == hash and 'yes' or 'no'
end)
