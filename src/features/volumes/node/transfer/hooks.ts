import type { Volume } from '../../../../api/generated/objects.ts'
import { settingsOf, volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { writersOf, type VolumeHost } from '../volume-host.ts'

/** A dump may take long; the command that undoes a pause may not, since the daemon's shutdown waits for it. */
const BEFORE_LIMIT_MS = 3_600_000
const AFTER_LIMIT_MS = 30_000

interface Hook {
  readonly containerId: string
  readonly before: string
  readonly after: string
}

/** The commands around one copy or backup. Each runs once, also if its service has several of the volumes. */
export class Hooks {
  readonly #host: VolumeHost
  readonly #volumes: readonly Volume[]
  readonly #begun: Hook[] = []

  constructor(host: VolumeHost, volumes: readonly Volume[]) {
    this.#host = host
    this.#volumes = volumes
  }

  /** A service without a running task has no hooks. @returns whether a command ran @throws ShoalError `hook-failed` */
  async before(signal: AbortSignal): Promise<boolean> {
    const hooks = new Map<string, Hook>()
    for (const volume of this.#volumes) {
      const writers = await writersOf(this.#host, [volumeName(volume)])
      const first = { ...settingsOf(volume), service: volume.spec?.hookService ?? '' }
      for (const { service, before, after } of [first, ...(volume.spec?.otherHooks ?? [])]) {
        const containerId = writers.find(writer => service !== '' && writer.service === service)?.id
        if (containerId !== undefined) hooks.set(`${containerId}\0${before}\0${after}`, { containerId, before, after })
      }
    }
    for (const hook of hooks.values()) {
      this.#begun.push(hook)
      await this.#run(hook.containerId, hook.before, BEFORE_LIMIT_MS, signal)
    }
    return this.#begun.some(({ before }) => before !== '')
  }

  /** Also after a failure, to undo what `before` did. A second call does nothing. */
  async after(): Promise<void> {
    for (let hook = this.#begun.pop(); hook !== undefined; hook = this.#begun.pop())
      await this.#run(hook.containerId, hook.after, AFTER_LIMIT_MS)
  }

  async #run(containerId: string, command: string, limitMs: number, signal?: AbortSignal): Promise<void> {
    if (command === '') return
    const limit = new AbortController()
    const timer = this.#host.clock.after(limitMs, () =>
      limit.abort(new ShoalError('deadline-exceeded', 'hook-failed', `a hook took longer than ${limitMs / 1000} s`)),
    )
    try {
      await this.#host.runHook(containerId, command, AbortSignal.any([limit.signal, signal ?? []].flat()))
    } finally {
      timer.cancel()
    }
  }
}
