import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { Edit } from './feature.ts'
import type { Outcome, PlayOptions } from './play.ts'
import type { Story } from './story.ts'

export interface Job extends PlayOptions {
  readonly story: Story
  readonly wantsTimeline?: boolean
}

export interface Result extends Omit<Outcome, 'failure'> {
  readonly violation: { readonly invariant: string; readonly message: string } | undefined
}

/** Plays stories in child processes, whose product may have a planted bug. It starts one for each story under way. */
export class StoryPool implements AsyncDisposable {
  readonly #edits: readonly Edit[]
  readonly #idle: ChildProcess[] = []

  constructor(edits: readonly Edit[] = []) {
    this.#edits = edits
  }

  async play(job: Job): Promise<Result> {
    const child = this.#idle.pop() ?? (await this.#start())
    child.send(job)
    const result = (await nextMessage(child)) as Result
    this.#idle.push(child)
    return result
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#idle.splice(0)) {
      child.disconnect()
      await once(child, 'exit')
    }
  }

  async #start(): Promise<ChildProcess> {
    const child = fork(new URL('worker-main.js', import.meta.url), [JSON.stringify(this.#edits)], {
      // Stories make much garbage that dies young.
      execArgv: ['--max-semi-space-size=64', ...process.execArgv.filter(flag => flag.startsWith('--cpu-prof'))],
    })
    await nextMessage(child)
    return child
  }
}

function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const onExit = (status: number | null): void => reject(new Error(`a simulating process exited with ${status}`))
    child.once('exit', onExit).once('message', message => {
      child.off('exit', onExit)
      resolve(message)
    })
  })
}
