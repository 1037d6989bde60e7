import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { abortable } from '../../../base/async/abort.ts'
import { ShoalError } from '../../../base/errors.ts'
import { runProgram } from '../../../system/run-program.ts'
import type { DriverDeps } from '../driver.ts'

const STDERR_TAIL_LENGTH = 1000
const PACKAGES = {
  'qemu-system-x86_64': 'qemu-system-x86',
  'qemu-img': 'qemu-utils',
  ip: 'iproute2',
  mmdebstrap: 'mmdebstrap',
  mke2fs: 'e2fsprogs',
  flock: 'util-linux',
}
export type Program = keyof typeof PACKAGES

export class Programs {
  readonly #environment: Record<string, string | undefined> & { readonly PATH: string }

  constructor(environment: DriverDeps['environment']) {
    this.#environment = { ...environment, PATH: environment.PATH ?? '/usr/sbin:/usr/bin:/sbin:/bin' }
  }

  require(programs: readonly Program[]): void {
    const folders = this.#environment.PATH.split(':')
    const missing = programs.filter(program => !folders.some(folder => existsSync(join(folder, program))))
    if (missing.length === 0) return
    const packages = missing.map(program => PACKAGES[program]).join(' ')
    throw unusableHost(`the driver local needs ${missing.join(', ')}: run apt-get install ${packages}`)
  }

  /** Resolves with the standard output. */
  async run(program: Program, words: readonly string[], signal: AbortSignal): Promise<string> {
    this.require([program])
    signal.throwIfAborted()
    const running = runProgram([program, ...words], { environment: this.#environment, signal })
    // An abort does not wait for the program to end.
    const { status, stdout, stderr } = await abortable(running, signal)
    if (status !== 0) throw localFailure(`${program} failed: ${stderr.slice(-STDERR_TAIL_LENGTH)}`)
    return stdout
  }
}

export function unusableHost(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'local-machine-host', message)
}

export function localFailure(message: string): ShoalError {
  return new ShoalError('internal', 'local-machine-failed', message)
}
