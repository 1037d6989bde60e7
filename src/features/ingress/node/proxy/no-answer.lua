-- HAProxy passes a task's hang-up on to the client, over HTTP/2 as "not processed", and clients then send the request
-- again. Rules for responses cannot reply, so this does.
core.register_action('no_answer', { 'tcp-res' }, function(txn, timeout_ms)
  -- An empty channel that takes no more data is closed: the client has left, which is no error of the task.
  if not txn.req:may_recv() and txn.req:input() + txn.req:output() == 0 then return end
  -- Not core.now(), which lags behind the date in HAProxy 3.0.
  local waited_ms = txn.f:date(0, 'ms') - txn:get_var('txn.began_ms')
  -- Timers run by another clock, which can be a little ahead.
  local is_late = waited_ms >= tonumber(timeout_ms) * 0.9
  -- A reply alone leaves the request waiting for ever on routes with a filter. pcall, because done() does not return.
  pcall(txn.done, txn)
  txn:done(txn:reply{
    status = is_late and 504 or 502,
    reason = is_late and 'Gateway Timeout' or 'Bad Gateway',
    headers = { ['content-type'] = { 'text/plain' }, ['cache-control'] = { 'no-store' } },
    body = is_late and 'The service did not answer in time.\n' or 'The service hung up without an answer.\n',
  })
end, 1)
