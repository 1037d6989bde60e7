/** By the first letter of a state: who ended the request. */
const CAUSES: Readonly<Record<string, string>> = {
  C: 'the client closed the connection',
  c: 'the client timed out',
  S: 'the task closed the connection',
  s: 'the task timed out',
  P: 'the proxy ended the request',
  L: 'the proxy answered',
  R: 'the proxy ran out of memory, sockets or ports',
  I: 'the proxy had an internal error',
  D: 'the task was taken out of the rotation',
  K: 'the proxy was stopped',
}

/** By the second letter: how far it had come. */
const PHASES: Readonly<Record<string, string>> = {
  R: 'before the request was complete',
  Q: 'while the request waited for a task',
  C: 'while the proxy connected to a task',
  H: 'before the response began',
  D: 'during the transfer',
  L: 'during the last bytes of the response',
}

const WHOLE: Readonly<Record<string, string>> = {
  '--': '',
  LR: 'answered by the proxy',
  PR: 'refused by the proxy',
  PH: 'the response of the task is not valid HTTP, or its headers are too large',
  SC: 'the task refused the connection, or its TLS handshake failed',
  sC: 'the connection to the task timed out',
}

const BY_STATUS: Readonly<Record<number, string>> = { 502: 'SH', 504: 'sH' }

/** HAProxy's termination state (section 8.5 of its configuration manual) in words; empty for the normal end. */
export function terminationText(state: string, status: number, hasTask: boolean): string {
  // The relay, which takes a request when no task is left, and no-answer.lua hide the state, so the status tells.
  const isHidden = hasTask ? state.startsWith('L') : state === '--' || state === 'SC'
  const [cause = '', phase = ''] = (isHidden ? BY_STATUS[status] : undefined) ?? state
  if (isHidden && status === 503) return 'no task is running or accepts connections'
  return WHOLE[cause + phase] ?? `${CAUSES[cause] ?? `ended in state ${state}`} ${PHASES[phase] ?? ''}`.trim()
}
