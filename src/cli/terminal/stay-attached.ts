import type { Readable } from 'node:stream'
import type { ContainerWaitResponse } from '../../api/engine/engine-json.ts'
import { createLatch } from '../../base/async/latch.ts'
import { printError, type CliContext } from '../cli-context.ts'
import type { ContainerPath } from '../container/container-path.ts'
import { readUserSettings } from '../container/user-settings.ts'
import { forwardSignals } from './signals.ts'
import { detachKeysOf, relayStdio, type RelayOptions } from './relay-stdio.ts'
import { forwardResizes, windowSize } from './window.ts'

export interface AttachOptions extends RelayOptions {
  readonly streams: { readonly stdout: boolean; readonly stderr: boolean }
  /** Forward signals to the container. */
  readonly passesSignals: boolean
  /** The condition to wait for before returning the exit status. */
  readonly until: 'next-exit' | 'removed' | 'not-running'
  /** Starts the container after attaching; undefined for a running one. */
  readonly start?: () => Promise<unknown>
}

/**
 * Stays attached until the container exits or the detach keys are pressed. If the container exits, its exit status
 * becomes the command's.
 * @param path API route of the container
 */
export async function stayAttached(context: CliContext, path: ContainerPath, options: AttachOptions): Promise<void> {
  const { hasTerminal, hasInput, streams, until, passesSignals, start } = options
  const detachKeys = options.detachKeys ?? readUserSettings(context.environment).detachKeys
  context.signal.throwIfAborted()
  detachKeysOf(detachKeys)
  const api = context.api()
  const stream = await api.hijack(`${path}/attach`, {
    query: { stream: true, ...streams, stdin: hasInput, detachKeys },
  })
  const leaving = new AbortController()
  // Send /wait before starting the container. The daemon is watching once the response headers arrive, so even an
  // immediate exit is noticed.
  const waiting = await api.stream('POST', `${path}/wait`, { query: { condition: until }, signal: leaving.signal })
  const started = createLatch()
  const leave = (): void => void stream.destroy()
  if (!passesSignals) context.signal.addEventListener('abort', leave, { once: true })
  using _signals = passesSignals
    ? forwardSignals(context, async signal => {
        await started.opened
        await api.post(`${path}/kill`, undefined, { signal })
      })
    : undefined
  using _window = hasTerminal ? forwardResizes(context, size => api.post(`${path}/resize`, undefined, size)) : undefined
  const relaying = relayStdio(context, stream, { ...options, detachKeys })
  // Settled, so that a failed start leaves no unhandled rejection.
  const settled = Promise.allSettled([relaying])
  try {
    if (start === undefined) await redraw(context, path, hasTerminal)
    else await start()
    started.open()
    if ((await relaying) === 'detached') {
      context.stderr.write('read escape sequence\n')
      return
    }
    const { StatusCode: status = 0, Error: error } = await readJson<ContainerWaitResponse>(waiting)
    if ((error?.Message ?? '') !== '') printError(context, error?.Message ?? '')
    context.setExitCode(status)
  } finally {
    context.signal.removeEventListener('abort', leave)
    leave()
    waiting.on('error', () => undefined)
    leaving.abort()
    await settled
  }
}

/** Changes the window size twice, so that a running program redraws its screen. */
async function redraw(context: CliContext, path: ContainerPath, hasTerminal: boolean): Promise<void> {
  const size = hasTerminal ? windowSize(context) : undefined
  if (size === undefined) return
  for (const { h, w } of [{ h: size.h + 1, w: size.w + 1 }, size])
    await context.api().post(`${path}/resize`, undefined, { h, w })
}

async function readJson<T>(stream: Readable): Promise<T> {
  let text = ''
  for await (const chunk of stream) text += String(chunk)
  return JSON.parse(text) as T
}
