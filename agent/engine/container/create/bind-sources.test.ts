import assert from 'node:assert/strict'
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
  const ours = { '/data/volumes': 'other', '/data/': 'other', '/data/volumes/v/_data': 'other' } as const
  assert.equal(actual('/var/lib/docker/volumes', ours), '/data/volumes')
  assert.equal(actual('/var/lib/docker/volumes/v/_data', ours), '/data/volumes/v/_data')
  assert.equal(actual('/var/lib/docker', { '/data': 'other' }), '/data')
  assert.equal(
    actual('/var/lib/docker/volumes', { ...ours, '/var/lib/docker/volumes': 'other' }),
    '/var/lib/docker/volumes',
  )
  assert.equal(actual('/var/lib/docker/swarm', ours), '/var/lib/docker/swarm', 'what has no like here')
  assert.equal(actual('/var/lib/docker-backup', ours), '/var/lib/docker-backup')
})
