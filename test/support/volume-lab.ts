/** Questions and steps that the tests of sticky volumes share. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { StickyVolumeJson, StickyVolumeList } from '../../src/api/engine/sticky-volume-json.ts'
import { ApiClient } from '../../src/client/api-client.ts'
import { run, type Lab } from './lab.ts'
import { eventually } from './until.ts'

export const WAIT_MS = 90_000

/** Files with everything that a copy can lose. */
export const MAKE_FILES = `set -e; cd "$1"
mkdir -p sub/empty; echo one >sub/plain; echo hash >'#comment'; echo bytes >"$(printf 'a\\377\\nb')"
chown 1234:5678 sub/plain sub/empty .; chmod 2750 sub/empty; chmod 751 .
echo x >setuid; chown 77 setuid; chmod 4711 setuid
ln sub/plain linked; ln -s /etc/passwd absolute; ln -s sub/plain relative; chown -h 42 relative; mkfifo fifo
mknod device c 1 3; truncate -s 300M sparse; echo middle | dd of=sparse bs=1M seek=100 conv=notrunc status=none
setfattr -n user.note -v kept sub/plain; setfattr -n trusted.note -v too sub; setfattr -n security.capability \\
  -v 0sAQAAAgAgAAAAAAAAAAAAAAAAAAA= '#comment'; setfacl -m u:4321:rw sub/plain; setfacl -d -m g:8765:rx sub
touch -d '2001-02-03 04:05:06.123456789' sub/plain sub/empty`

const DESCRIBE_FILES = `set -e; cd "$1"; export LC_ALL=C
find . -printf '%p %y %m %U %G %n %l' \\( -type f -printf ' %s %T@' -o -true \\) -printf '\\n' | sort
find . -type f -print0 | sort -z | xargs -0r cksum
find . -print0 | sort -z | xargs -0 getfattr -h -d -m - -e hex
find . -type f -size +100M -printf '%p is sparse: ' \\
  -exec sh -c '[ $(stat -c %b "$0") -lt 9000 ] && echo yes || echo no' {} \\;`

/** Names, types, modes, owners, links, times, contents, attributes, ACLs and holes of a folder, as a text. */
export async function describeFiles(folder: string): Promise<string> {
  return bash(DESCRIBE_FILES, folder)
}

export async function bash(script: string, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run('bash', ['-c', script, '-', ...args], { timeoutMs: 600_000 })
  assert.equal(status, 0, stderr)
  return stdout
}

export class VolumeLab {
  readonly lab: Lab
  /** The host that commands go to. */
  manager = 1

  constructor(lab: Lab) {
    this.lab = lab
  }

  /** The folder of volumes as this machine reaches it, also if the host has a disk mounted there. */
  volumesFolder(host: number): string {
    const pid = readFileSync(join(this.lab.folder, `h${host}/host.pid`), 'utf8').trim()
    return join('/proc', pid, 'root', this.lab.folder, `h${host}/data/volumes`)
  }

  dataOf(host: number, name: string): string {
    return join(this.volumesFolder(host), name, '_data')
  }

  async docker(...args: readonly string[]): Promise<string> {
    return this.lab.ok(this.manager, ...args)
  }

  /** Our CLI; a failure of it fails the test. */
  async shoal(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.lab.shoal(this.manager, ...args)
    assert.equal(status, 0, `shoal ${args.join(' ')}: ${stdout}${stderr}`)
    return stdout.trim()
  }

  /** Our CLI, which must fail. @returns its message */
  async refusal(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.lab.shoal(this.manager, ...args)
    assert.notEqual(status, 0, stdout)
    return stderr.trim()
  }

  /** A service of busybox that sleeps, unless `args` name an image and a command. */
  async create(name: string, volumes: readonly string[], ...args: readonly string[]): Promise<void> {
    const mounts = volumes.flatMap((volume, at) => ['--mount', `src=${volume},dst=/data${at || ''}`])
    const flags = ['-d', '--no-resolve-image', '--name', name, '--restart-delay', '200ms', ...mounts]
    const hasImage = args.includes('busybox') || args.includes('postgres')
    await this.docker(
      'service',
      'create',
      ...flags,
      ...args,
      ...(hasImage ? [] : ['--init', 'busybox', 'sleep', '900']),
    )
  }

  async list(): Promise<StickyVolumeList> {
    return new ApiClient({ kind: 'unix', path: this.lab.socket(this.manager) }).get('/shoal/volumes')
  }

  async until(
    name: string,
    holds: (volume: StickyVolumeJson) => boolean | undefined = () => true,
  ): Promise<StickyVolumeJson> {
    const probe = async (): Promise<StickyVolumeJson> => {
      const volume = (await this.list()).Volumes.find(({ Name }) => Name === name)
      assert(volume !== undefined && holds(volume) === true, JSON.stringify(volume))
      return volume
    }
    return eventually(`volume ${name}: ${holds.toString()}`, WAIT_MS, probe, 30)
  }

  /** Waits until the service's only task runs. @returns its host */
  async hostOf(service: string, expected?: number): Promise<number> {
    return eventually(`${service} runs${expected === undefined ? '' : ` on h${expected}`}`, WAIT_MS, async () => {
      const format = '{{.Node}} {{.CurrentState}} {{.Error}}'
      const tasks = await this.docker(
        'service',
        'ps',
        '--no-trunc',
        '-f',
        'desired-state=running',
        '--format',
        format,
        service,
      )
      const host = Number(/^h(\d) Running[^\n]*$/.exec(tasks)?.[1])
      assert(host > 0 && host === (expected ?? host), tasks)
      return host
    })
  }

  /** Waits until `docker service ps` shows such an error. @returns the error */
  async errorOf(service: string, pattern: RegExp): Promise<string> {
    return eventually(`an error of ${service} matches ${String(pattern)}`, WAIT_MS, async () => {
      const errors = await this.docker('service', 'ps', '--no-trunc', '--format', '{{.Error}}', service)
      assert.match(errors, pattern)
      return errors.split('\n').find(line => pattern.test(line))
    })
  }

  async untilReady(host: number): Promise<void> {
    await eventually(`h${host} is ready`, WAIT_MS, async () =>
      (await this.docker('node', 'inspect', '-f', '{{.Status.State}}', `h${host}`)) === 'ready' ? true : undefined,
    )
  }
}

export function hostNumber(hostname: string | undefined): number {
  return Number(hostname?.slice(1))
}
