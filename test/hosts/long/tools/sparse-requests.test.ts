/** Clients in other languages than Go send only the fields that they set, and read the others without a check. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import Docker from 'dockerode'
import { Lab } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { eventually } from '../../../support/until.ts'
import { WAIT_MS } from './tool-host.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root'
const SLEEP = ['sleep', '600']

/** Makes one object of each kind from the least that it needs. @returns what the engine says about them */
async function describeAll(socketPath: string): Promise<object> {
  const docker = new Docker({ socketPath, version: 'v1.51' })
  const network = await docker.createNetwork({ Name: 'back' })
  await docker.createVolume({ Name: 'data' })
  const bare = await docker.createContainer({ Image: 'busybox' })
  const container = await docker.createContainer({
    Image: 'busybox',
    Cmd: SLEEP,
    StopTimeout: 0,
    ExposedPorts: { '80/tcp': {} },
    HostConfig: {
      NetworkMode: 'back',
      Binds: ['data:/data'],
      PortBindings: { '80/tcp': [{}] },
      RestartPolicy: { Name: 'no' },
    },
  })
  await container.start()
  const local = {
    created: await bare.inspect(),
    running: await container.inspect(),
    listed: await docker.listContainers(),
    exec: await (await container.exec({ Cmd: ['true'] })).inspect(),
    network: (await network.inspect()) as unknown,
    volume: await docker.getVolume('data').inspect(),
    image: await docker.getImage('busybox').inspect(),
  }
  await docker.swarmInit({ ListenAddr: '10.99.0.1' })
  await docker.createService({
    Name: 'web',
    TaskTemplate: { ContainerSpec: { Image: 'busybox', Args: SLEEP, Init: true } },
  })
  const { Id } = await eventually(
    'the task runs',
    WAIT_MS,
    async () => (await docker.listContainers({ filters: { name: ['web.1'] } }))[0],
  )
  return { ...local, task: await docker.getContainer(Id).inspect(), services: await docker.listServices() }
}

/** Paths of the fields that only `theirs` has. Keys that are ids, labels or a driver's own do not count. */
function missingFields(ours: unknown, theirs: unknown, path = ''): readonly string[] {
  if (ours === undefined) return [path]
  if (typeof theirs !== 'object' || theirs === null || /\.(Containers|Labels|Options|Data)$/.test(path)) return []
  if (Array.isArray(theirs) && typeof theirs[0] !== 'object') return []
  return Object.entries(Array.isArray(theirs) ? theirs.slice(0, 1) : theirs).flatMap(([name, value]) =>
    missingFields((ours as Record<string, unknown> | null)?.[name], value, `${path}.${name}`),
  )
}

test('objects made by sparse requests have every field that they have on dockerd', { skip }, async () => {
  await using lab = await Lab.up('shoalsparse', 1)
  await using peer = await Peer.up('peersparse')
  assert.equal(missingFields(await describeAll(lab.socket(1)), await describeAll(peer.socket())).join(' '), '')
})
