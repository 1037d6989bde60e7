import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import { hasCode } from '../../src/base/errors.ts'
import { WorkQueue } from '../../src/base/async/work-queue.ts'
import { hasHealthCheck } from '../engine/container/run/health.ts'
import type { Engine } from '../engine/engine.ts'

export type Verdict = 'healthy' | 'unhealthy' | 'ended'

/**
 * State of a container; undefined until its health check has decided. Without a health check, a running container is
 * healthy.
 */
export function verdictOf({ Config: config, State: state }: ContainerInspectResponse): Verdict | undefined {
  if (state?.Running !== true) return 'ended'
  if (!hasHealthCheck(config)) return 'healthy'
  const status = state.Health?.Status
  return status === 'healthy' || status === 'unhealthy' ? status : undefined
}

/**
 * Resolves when the container's state is one of `wanted`, or it exited. Subscribes before the first look, so that no
 * change is missed. Events are followed only with a health check. Rejects with `signal.reason`, or `no-such-container`
 * if it was removed.
 */
export async function waitForVerdict(
  engine: Engine,
  containerId: string,
  wanted: readonly Verdict[],
  signal: AbortSignal,
): Promise<Verdict> {
  signal.throwIfAborted()
  const listening = new AbortController()
  const stop = (): void => listening.abort(signal.reason)
  signal.addEventListener('abort', stop, { once: true })
  const looks = new WorkQueue<'state' | 'ended' | 'gone'>()
  const background: Promise<void>[] = []
  try {
    const { result } = await engine.containers.wait(containerId, 'not-running', listening.signal)
    background.push(
      result.then(
        () => looks.add('ended'),
        () => looks.add('gone'),
      ),
    )
    if (hasHealthCheck((await engine.containers.inspect(containerId)).Config))
      background.push(followEvents(engine, containerId, () => looks.add('state'), listening.signal))
    for (;;) {
      const verdict = verdictOf(await engine.containers.inspect(containerId))
      if (verdict !== undefined && (verdict === 'ended' || wanted.includes(verdict))) return verdict
      await looks.ready(listening.signal)
      if (looks.take() === 'ended') return 'ended'
    }
  } finally {
    signal.removeEventListener('abort', stop)
    listening.abort(new Error('no longer waiting'))
    await Promise.all(background)
  }
}

/** Calls `onEvent` for each event of the container, and once for all events that were lost. Ends with the signal. */
async function followEvents(
  engine: Engine,
  containerId: string,
  onEvent: () => void,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    try {
      for await (const event of engine.events.subscribe(signal)) if (event.Actor?.ID === containerId) onEvent()
      return
    } catch (error) {
      if (!hasCode(error, 'lagged')) return
      onEvent()
    }
  }
}
