/** What the files of `npm test` need of the machine. The run leaves out those that it cannot run, and says so. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PROGRAMS } from '../../../src/base/host-needs.ts'
import { MONITOR_PATH } from '../monitor-path.ts'
import { TOUR } from './suites.ts'

/** Something that this machine lacks. */
export interface Lack {
  /** A sentence with the remedy. */
  readonly reason: string
  readonly affects: (file: string) => boolean
}

const NAMES_MAX = 15
/** These run wherever Node.js does: they touch neither the kernel nor other programs. */
const PORTABLE = /^(manager\/(raft-ts|allocator|orchestrator|scheduler|dispatcher)|src\/api)\//

/** What a test needs is recognised by its text, so that a new test needs no entry here. */
const SIGNS = {
  root: /'needs root/,
  devices: /'needs root.* make devices'/,
  monitor: /\/monitor-path\.ts/,
  openssl: /'openssl'|\/certificate-pair\.ts/,
  getfattr: /\/changing-files\.ts/,
  zstd: /Sync\('zstd'/,
}
/** The type of overlayfs, which refuses the device files that mark deleted files in image layers. */
const OVERLAYFS = 0x794c7630
const NFTABLES_FOLDER = 'agent/network/'

export function findLacks(): readonly Lack[] {
  if (process.platform !== 'linux') return [{ reason: 'They need Linux.', affects: file => !PORTABLE.test(file) }]
  const host = spawnSync('bash', ['deploy/setup/check-host.sh', 'npm test'], { encoding: 'utf8' })
  const { stdout } = spawnSync('bash', ['deploy/setup/install.sh', 'required'], { encoding: 'utf8' })
  const required = stdout.trim()
  const has = (program: string): boolean => spawnSync(program, ['--help']).error === undefined
  const shows = (sign: RegExp) => (file: string) => sign.test(readFileSync(file, 'utf8'))
  const unless = (isMet: boolean, reason: string, affects: Lack['affects']): Lack[] =>
    isMet ? [] : [{ reason, affects }]
  return [
    ...unless(host.status === 0, host.stderr.trim(), file => file === TOUR || shows(SIGNS.root)(file)),
    ...unless(
      statfsSync(tmpdir()).type !== OVERLAYFS,
      'Set TMPDIR to a folder that is not on overlayfs.',
      shows(SIGNS.devices),
    ),
    ...unless(required === '', `Install ${required}.`, file => file === TOUR),
    ...unless(hasRecentHaproxy(), `Install HAProxy ${PROGRAMS.haproxy.least} or later.`, file => file === TOUR),
    ...unless(existsSync(MONITOR_PATH), 'Install gcc, make and libssl-dev.', shows(SIGNS.monitor)),
    ...unless(!required.includes('libnftables'), 'Install nftables.', file => file.startsWith(NFTABLES_FOLDER)),
    ...unless(has('openssl'), 'Install openssl.', shows(SIGNS.openssl)),
    ...unless(has('getfattr'), 'Install attr.', shows(SIGNS.getfattr)),
    ...unless(has('zstd'), 'Install zstd.', shows(SIGNS.zstd)),
  ]
}

/** A PATH with only the programs that `npm start` declares. It lasts until this process exits. */
export function makeDeclaredPath(): string {
  if (process.platform !== 'linux') return process.env['PATH'] ?? ''
  const folder = mkdtempSync(join(tmpdir(), 'shoal-programs-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  // Some tests run programs as another user.
  chmodSync(folder, 0o755)
  return execFileSync('bash', ['deploy/setup/declared-path.sh', folder], { encoding: 'utf8' }).trim()
}

function hasRecentHaproxy(): boolean {
  const [version = '0'] = /\d[\d.]+/.exec(String(spawnSync('haproxy', ['-v']).stdout)) ?? []
  return version.localeCompare(PROGRAMS.haproxy.least ?? '', 'en', { numeric: true }) >= 0
}

/** Names each file that is left out, under the first reason that applies to it. */
export function describeLeftOut(files: readonly string[], lacks: readonly Lack[]): readonly string[] {
  return lacks.flatMap(lack => {
    const affected = files.filter(file => lacks.find(({ affects }) => affects(file)) === lack)
    if (affected.length === 0) return []
    const names = affected.map(file => (file === TOUR ? 'the tour with real containers' : file))
    const shown =
      names.length > NAMES_MAX ? [...names.slice(0, NAMES_MAX), `and ${names.length - NAMES_MAX} more`] : names
    return [`Left out ${names.length} test file(s). ${lack.reason}`, ...shown.map(name => `  ${name}`)]
  })
}
