import type { ContainerHook } from '../../src/api/generated/specs.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { plainOutput } from '../../src/base/text/printable.ts'
import type { Execs } from '../engine/engine.ts'
import { frames } from './container-logs.ts'

/** Limit of a failed command's output in a task's error. */
const SHOWN_MAX = 200

/**
 * Runs commands in a running container, one after another. After an abort the current command keeps running until the
 * container stops, unless `endsOnAbort` is set.
 * @throws ShoalError `hook-failed` when one ends with a status other than 0
 * @throws signal.reason
 */
export async function runHooks(
  execs: Execs,
  containerId: string,
  hooks: readonly ContainerHook[],
  signal: AbortSignal,
  { endsOnAbort = false } = {},
): Promise<void> {
  for (const [index, hook] of hooks.entries()) {
    signal.throwIfAborted()
    const { Id: id } = await execs.create(containerId, {
      cmd: hook.command,
      env: hook.env,
      privileged: hook.privileged,
      attachStdin: false,
      attachStdout: true,
      attachStderr: true,
      tty: false,
      ...(endsOnAbort && { endsWithClient: true }),
      ...(hook.user === '' ? {} : { user: hook.user }),
      ...(hook.workingDir === '' ? {} : { workingDir: hook.workingDir }),
    })
    const output = await outputOf(execs, id, signal)
    const { ExitCode: exitCode } = await execs.inspect(id)
    // Leave the command out of the message: the viewer role may see a task's errors, but not its commands.
    const name = hooks.length === 1 ? 'the hook' : `hook ${index + 1} of ${hooks.length}`
    if (exitCode !== 0)
      throw new ShoalError('unknown', 'hook-failed', `${name} ended with ${String(exitCode)}: ${plainOutput(output)}`)
  }
}

/** Output of a command; resolves when it has exited. */
async function outputOf(execs: Execs, id: string, signal: AbortSignal): Promise<string> {
  const attachment = await execs.start(id, { detach: false, tty: false })
  if (attachment === undefined) return ''
  const { stream } = attachment
  const closeStream = (): void => {
    stream.destroy()
  }
  signal.addEventListener('abort', closeStream, { once: true })
  if (signal.aborted) closeStream()
  const decoder = new TextDecoder()
  let text = ''
  try {
    for await (const { data } of frames(stream as AsyncIterable<Uint8Array>))
      text = (text + decoder.decode(data, { stream: true })).slice(-SHOWN_MAX)
  } catch (error) {
    signal.throwIfAborted()
    throw error
  } finally {
    signal.removeEventListener('abort', closeStream)
    stream.destroy()
  }
  signal.throwIfAborted()
  return text
}
