/** The images that generated Dockerfiles start from: busybox in the layout of Debian, with three configurations. */
import { readFileSync } from 'node:fs'
import { sha256Digest } from '../../../../../src/system/sha256.ts'
import { tarOf, type TarMember } from '../../../../support/tar-of.ts'
import { CAPABILITIES, SALT, type Entry } from './build.ts'
import { memberOf } from './write-build.ts'

const APPLETS = 'sh ash cat chmod chown cp env find grep id ln ls md5sum mkdir mkfifo mv rm sort stat touch true false'
const FOLDERS = 'bin dev etc home opt proc root run sys usr usr/lib usr/lib/arch usr/sbin var var/empty'
const USERS = ['root:x:0:0::/root:/bin/sh', 'app:x:1000:1001::/home/app:/bin/sh', 'www:x:33:33::/var/www:/bin/sh']
const GROUPS = ['root:x:0:', 'app:x:1001:', 'www:x:33:', 'staff:x:50:app']

const FILES: readonly Entry[] = [
  ...FOLDERS.split(' ').map((path): Entry => ({ path, type: 'directory' })),
  ...APPLETS.split(' ').map((name): Entry => ({ path: `bin/${name}`, type: 'symlink', text: 'busybox' })),
  {
    path: 'bin/probe',
    type: 'file',
    mode: 0o755,
    text: readFileSync('test/hosts/long/builds/generated-builds/probe.sh', 'utf8'),
  },
  { path: 'etc/passwd', type: 'file', text: `${USERS.join('\n')}\n` },
  { path: 'etc/group', type: 'file', text: `${GROUPS.join('\n')}\n` },
  { path: 'home/app', type: 'directory', mode: 0o750, owner: [1000, 1001] },
  { path: 'lib', type: 'symlink', text: 'usr/lib' },
  { path: 'sbin', type: 'symlink', text: 'usr/sbin' },
  { path: 'var/run', type: 'symlink', text: '/run' },
  { path: 'out', type: 'directory', mode: 0o777 },
  { path: 'tmp', type: 'directory', mode: 0o1777 },
  { path: 'srv', type: 'directory', mode: 0o2775, owner: [33, 50] },
  { path: 'srv/index.html', type: 'file', mode: 0o664, owner: [33, 50], text: 'index\n' },
  { path: 'usr/lib/arch/libdemo.so.1', type: 'file', text: 'library\n' },
  { path: 'usr/lib/arch/libdemo.so', type: 'symlink', text: 'libdemo.so.1' },
  { path: 'opt/su', type: 'file', mode: 0o4755, text: 'su\n' },
  { path: 'opt/su2', type: 'link', mode: 0o4755, text: 'opt/su' },
  {
    path: 'opt/ping',
    type: 'file',
    mode: 0o755,
    text: 'ping\n',
    attributes: { 'security.capability': CAPABILITIES[1] ?? '' },
  },
]

/** What steps may copy or mount from a base image. */
export const BASE_PATHS = [
  ...'/etc/passwd /opt /opt/ping /opt/su* /srv /srv/index.html /home /var /usr/lib /lib /lib/ /lib/arch'.split(' '),
  ...'/lib/arch/libdemo.so /lib/arch/libdemo.so* /usr/lib/*/*.1 /out /tmp'.split(' '),
]

const PATH = 'PATH=/usr/sbin:/bin'
const CONFIGS = {
  bare: {},
  plain: { Env: [PATH], Cmd: ['sh'] },
  configured: {
    Env: [PATH, 'A=of-base', 'MODE=production'],
    Entrypoint: ['/bin/env'],
    Cmd: ['sh'],
    WorkingDir: '/srv',
    Labels: { base: 'yes', one: 'of-base' },
    ExposedPorts: { '80/tcp': {} },
    Volumes: { '/var/empty': {} },
    StopSignal: 'SIGQUIT',
    Healthcheck: { Test: ['CMD', 'true'], Interval: 6e11, Timeout: 1e9, Retries: 1 },
  },
  triggers: { Env: [PATH], OnBuild: ['ARG B=of-trigger', 'ENV TRIGGERED=$B', 'COPY . /triggered/'] },
} as const

export type BaseName = keyof typeof CONFIGS

export function baseImage(name: BaseName): string {
  return `generated-${SALT}:${name}`
}

export const BASE_IMAGES = (Object.keys(CONFIGS) as BaseName[]).map(baseImage)

/** The layer that the base images of all runs share. */
export async function packBaseLayer(): Promise<Buffer> {
  const busybox: TarMember = [{ name: 'bin/busybox', mode: 0o755, mtime: new Date(0) }, readFileSync('/bin/busybox')]
  return tarOf([...(await Promise.all(FILES.map(async entry => memberOf(entry, '')))), busybox])
}

/** The base images of one run, for `docker load`. */
export async function packBaseImages(shared: Buffer, salt: string): Promise<Buffer> {
  const layers = [shared, await tarOf([await memberOf({ path: 'etc/salt', type: 'file', text: SALT }, salt)])]
  const common = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    rootfs: { type: 'layers', diff_ids: layers.map(layer => sha256Digest(layer)) },
    history: layers.map(() => ({ created: '2020-01-01T00:00:00Z', created_by: 'base' })),
  }
  const manifest = Object.keys(CONFIGS).map(name => ({
    Config: `${name}.json`,
    RepoTags: [baseImage(name as BaseName).replace(SALT, salt)],
    Layers: layers.map((_, at) => `${at}.tar`),
  }))
  return tarOf([
    ...layers.map((layer, at): TarMember => [`${at}.tar`, layer]),
    ...Object.entries(CONFIGS).map(([name, config]): TarMember => [
      `${name}.json`,
      JSON.stringify({ ...common, config }),
    ]),
    ['manifest.json', JSON.stringify(manifest)],
  ])
}
