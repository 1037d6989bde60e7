-- What HAProxy's configuration cannot say. An error in such a function lets the request go on, so each only ever sets a
-- variable that the rule after it asks for.
local NOT_PASSED_ON = { 'host', 'connection', 'content-length', 'transfer-encoding', 'te', 'trailer', 'upgrade',
  'keep-alive', 'expect', 'proxy-connection', 'proxy-authorization' }
local BODY_MAX = 8000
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

core.register_action('ask_decider', { 'http-req' }, function(txn, socket, url, names)
  local headers = copy(txn.http:req_get_headers())
  headers['x-forwarded-method'] = { txn.sf:method() }
  headers['x-forwarded-uri'] = { txn.sf:pathq() }
  local answer = core.httpclient():get{ url = url, dst = socket, headers = headers }
  if not answer or not answer.status or answer.status < 200 then return end
  local given = copy(answer.headers or {})
  if answer.status > 299 then
    local body = answer.body or ''
    if #body > BODY_MAX then body = '' end
    txn:done(txn:reply{ status = answer.status, reason = answer.reason, headers = given, body = body })
  end
  local at = 0
  for name in names:gmatch('[^,]+') do
    at = at + 1
    local values = given[name]
    if values then txn:set_var('txn.answer' .. at, table.concat(values, ','))
    else txn:unset_var('txn.answer' .. at) end
  end
  txn:set_var('txn.passed', 'yes')
end, 3)

local BodyLimit = { id = 'body_limit', flags = filter.FLT_CFG_FL_HTX }
BodyLimit.__index = BodyLimit
function BodyLimit:new() return setmetatable({ size = 0 }, BodyLimit) end
function BodyLimit:start_analyze(_, channel)
  if not channel:is_resp() then filter.register_data_filter(self, channel) end
end
function BodyLimit:http_payload(txn, message)
  self.size = self.size + message:input()
  -- The end of a chunked body counts as a byte.
  if self.size > txn:get_var('txn.body_max') + 1 then txn:done() end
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
