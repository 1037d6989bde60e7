/** Wrong clocks for the hosts of a lab, by libfaketime. Go programs such as restic keep the real time. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from './debian-suite.ts'
import { run, type Lab } from './lab.ts'

const ROOT = join(homedir(), '.cache/shoal/faketime-bookworm')

export class LabClocks implements Disposable {
  readonly #lab: Lab
  readonly #holders: ChildProcess[] = []

  constructor(lab: Lab) {
    this.#lab = lab
  }

  /** Cuts the host's power, and starts its daemon with a clock that is this many days ahead. */
  async boot(host: number, days: number): Promise<void> {
    await unpackDebianPackages(ROOT, 'bookworm', ['libfaketime'])
    await this.#lab.lab('reboot', String(host))
    this.set(host, days)
    // This machine's time server must not confirm the host's clock.
    const programs = join(this.#lab.folder, 'clock-programs')
    mkdirSync(programs, { recursive: true })
    writeFileSync(join(programs, 'timedatectl'), '#!/bin/sh\necho no\n', { mode: 0o755 })
    const libraries = join(ROOT, 'usr/lib', readdirSync(join(ROOT, 'usr/lib'))[0] ?? '')
    const env = {
      LAB: this.#lab.name,
      PATH: `${programs}:${process.env['PATH']}`,
      LD_PRELOAD: join(libraries, 'faketime/libfaketimeMT.so.1'),
      FAKETIME_TIMESTAMP_FILE: this.#fileOf(host),
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      NO_FAKE_STAT: '1',
    }
    const shared = { ...env, FAKETIME_SHARED: await this.#share(env) }
    const { status, stderr } = await run('bash', [this.#lab.script, 'start', String(host)], { env: shared })
    assert.equal(status, 0, stderr)
  }

  /** Sets the clock of a host that boot() has started, as `date -s` would. It follows within two seconds. */
  set(host: number, days: number): void {
    writeFileSync(this.#fileOf(host), `${days < 0 ? '' : '+'}${days}d\n`)
  }

  [Symbol.dispose](): void {
    for (const holder of this.#holders) holder.stdin?.end()
  }

  /** libfaketime's first process makes a semaphore for its children, and removes it when it ends. So that one stays. */
  async #share(env: Readonly<Record<string, string>>): Promise<string> {
    const holder = spawn('bash', ['-c', 'echo "$FAKETIME_SHARED"; read -r'], { env })
    this.#holders.push(holder)
    return String(await once(holder.stdout, 'data')).trim()
  }

  #fileOf(host: number): string {
    return join(this.#lab.folder, `clock-of-h${host}`)
  }
}
