import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { Lab } from './lab.ts'
import { eventually } from './until.ts'

/** The package's entry for dpkg, since a lab host runs the checkout. */
const INSTALLED = ['Package: shoal', 'Status: install ok installed', 'Version: 1', 'Architecture: all', '']
/** A /run of its own, with the host's socket where the package has it. */
const START =
  'mount -t tmpfs run /run && mkdir /run/sshd && ln -s "$0" /run/shoal.sock && exec /usr/sbin/sshd -D -f "$1"'

/** OpenSSH's server on a lab host, whose logins find Shoal as they would after an installation. */
export class LabSshd implements Disposable {
  /** The private key that root accepts. */
  readonly key: string
  readonly #process: ChildProcess

  private constructor(key: string, child: ChildProcess) {
    this.key = key
    this.#process = child
  }

  static async start(lab: Lab, host: number): Promise<LabSshd> {
    const folder = join(lab.folder, `sshd-${host}`)
    const file = (name: string): string => join(folder, name)
    mkdirSync(folder)
    for (const key of ['host', 'user']) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file(key)])
    writeFileSync(file('status'), INSTALLED.join('\n'))
    const path = [resolve('deploy/bin'), dirname(process.execPath), '/usr/bin', '/usr/sbin'].join(':')
    const config = [
      `HostKey ${file('host')}`,
      `AuthorizedKeysFile ${file('user.pub')}`,
      'PidFile none',
      'StrictModes no',
      'UsePAM yes',
      'PasswordAuthentication no',
      'KbdInteractiveAuthentication no',
      `SetEnv PATH=${path} DPKG_ADMINDIR=${folder} DOCKER_HOST=unix:///run/shoal.sock`,
    ]
    writeFileSync(file('config'), `${config.join('\n')}\n`)
    const command = ['unshare', '--mount', 'sh', '-c', START, lab.socket(host), file('config')]
    const child = spawn('bash', [lab.script, 'exec', String(host), ...command], {
      env: { ...process.env, LAB: lab.name },
      stdio: 'ignore',
    })
    await eventually(`sshd answers on h${host}`, 30_000, async () =>
      (await lab.lab('client', 'ssh-keyscan', '-t', 'ed25519', `10.99.0.${host}`)).stdout === '' ? undefined : true,
    )
    return new LabSshd(file('user'), child)
  }

  [Symbol.dispose](): void {
    this.#process.kill()
  }
}
