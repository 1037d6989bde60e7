import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { BindSources, type SocketOwner } from './bind-sources.ts'

const OURS = '/run/shoal.sock'

function actual(
  source: string,
  there: Readonly<Record<string, 'socket' | 'other'>>,
  owner: SocketOwner = 'auto',
): string {
  return new BindSources({
    mounts: { hasServers: () => false, probe: async () => undefined },
    disks: { require: async () => undefined },
    dataRoot: '/data',
    apiSocket: () => ({ path: OURS }),
    socketOwner: () => owner,
    look: path => there[path],
  }).actual(source)
}

test("a bind of Docker's socket gets ours when no dockerd runs; otherwise a setting decides", () => {
  const docker = '/var/run/docker.sock'
  assert.equal(actual(docker, {}), OURS)
  assert.equal(actual('/run/docker.sock', {}), OURS)
  assert.equal(actual(docker, { [docker]: 'other' }), OURS, 'an empty folder')
  assert.equal(actual(docker, { [docker]: 'socket' }), docker)
  assert.equal(actual(docker, { [docker]: 'socket' }, 'shoal'), OURS)
  assert.equal(actual(docker, {}, 'docker'), docker)
  assert.equal(actual('/run/other.sock', {}), '/run/other.sock')
})

test("a bind of a missing folder in Docker's data root gets the same folder of ours", () => {
  const ours = { '/data/volumes': 'other', '/data/': 'other', '/data/volumes/v': 'other' } as const
  assert.equal(actual('/var/lib/docker/volumes', ours), '/data/volumes')
  assert.equal(actual('/var/lib/docker/volumes/v/_data', ours), '/data/volumes/v/_data')
  assert.equal(actual('/var/lib/docker', { '/data': 'other' }), '/data')
  assert.equal(actual('/var/lib/docker/swarm', ours), '/var/lib/docker/swarm', 'what has no like here')
  assert.equal(actual('/var/lib/docker-backup', ours), '/var/lib/docker-backup')
})

test('a folder that both engines have is ours unless dockerd runs or a setting chooses it', () => {
  const volumes = '/var/lib/docker/volumes'
  const both = { '/data/volumes': 'other', [volumes]: 'other', [`${volumes}/old`]: 'other' } as const
  const beside = { ...both, '/run/docker.sock': 'socket' } as const
  assert.equal(actual(volumes, both), '/data/volumes')
  assert.equal(actual(`${volumes}/old/_data`, both), `${volumes}/old/_data`, 'a volume that has not moved')
  assert.equal(actual(volumes, both, 'docker'), volumes)
  assert.equal(actual(volumes, beside), volumes)
  assert.equal(actual(volumes, beside, 'shoal'), '/data/volumes')
})

test('an adoption gives containers our folders while dockerd still runs, also for a custom data root', t => {
  const dataRoot = mkdtempSync(join(tmpdir(), 'shoal-binds-'))
  t.after(() => rmSync(dataRoot, { recursive: true }))
  const binds = new BindSources({
    mounts: { hasServers: () => false, probe: async () => undefined },
    disks: { require: async () => undefined },
    dataRoot,
    look: path => (path.endsWith('.sock') ? 'socket' : 'other'),
  })
  const sources = ['/var/lib/docker/volumes', '/srv/volumes/v/_data', '/srv/images', '/srv']
  const resolved = (): readonly string[] => sources.map(source => binds.actual(source))
  assert.deepEqual(resolved(), sources)
  writeFileSync(join(dataRoot, 'adopted-root'), '/srv\n')
  assert.deepEqual(resolved(), [`${dataRoot}/volumes`, `${dataRoot}/volumes/v/_data`, '/srv/images', '/srv'])
})
