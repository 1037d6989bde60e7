import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ShoalError } from '../../../base/errors.ts'
import type { DriverParts } from '../driver.ts'

const OUTPUT_KEPT = 64 * 1024
const ERROR_SHOWN = 1000
const PACKAGES = {
  'qemu-system-x86_64': 'qemu-system-x86',
  'qemu-img': 'qemu-utils',
  ip: 'iproute2',
  mmdebstrap: 'mmdebstrap',
  mke2fs: 'e2fsprogs',
  flock: 'util-linux',
}
export type Program = keyof typeof PACKAGES

/** Runs the host's programs. */
export class Programs {
  readonly #environment: Record<string, string | undefined> & { readonly PATH: string }

  constructor(environment: DriverParts['environment']) {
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
  run(program: Program, words: readonly string[], signal: AbortSignal): Promise<string> {
    this.require([program])
    signal.throwIfAborted()
    return new Promise((resolve, reject) => {
      const child = spawn(program, words, { env: this.#environment, signal, stdio: ['ignore', 'pipe', 'pipe'] })
      let [output, errors] = ['', '']
      child.stdout.on('data', (chunk: Buffer) => (output = (output + chunk.toString()).slice(-OUTPUT_KEPT)))
      child.stderr.on('data', (chunk: Buffer) => (errors = (errors + chunk.toString()).slice(-ERROR_SHOWN)))
      child.on('error', error => reject(signal.aborted ? (signal.reason as Error) : error))
      child.on('close', status =>
        status === 0 ? resolve(output) : reject(localFailure(`${program} failed: ${errors.trim()}`)),
      )
    })
  }
}

export function unusableHost(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'local-machine-host', message)
}

export function localFailure(message: string): ShoalError {
  return new ShoalError('internal', 'local-machine-failed', message)
}
