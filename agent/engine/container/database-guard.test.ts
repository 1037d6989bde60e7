import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SINGLE_WRITER_LABEL } from '../../../src/api/engine/databases.ts'
import { DatabaseGuard } from './database-guard.ts'
import { Container } from './record/container.ts'
import { NEW_STATE, type ContainerRecord } from './record/container-record.ts'

const TASK = { 'com.docker.swarm.task.id': 't' }
const IMAGE = { Entrypoint: ['docker-entrypoint.sh'], Cmd: ['postgres'] }
const MOUNT = {
  Type: 'volume',
  Source: '',
  Destination: '/var/lib/postgresql/data',
  RW: true,
  Propagation: '',
  copyUp: true,
  anonymous: false,
  recursive: true,
} as const
const REFUSED = { code: 'database-in-use', message: /^container first already runs PostgreSQL on the files in/ }

interface Setting {
  readonly command?: readonly string[]
  readonly labels?: Readonly<Record<string, string>>
  readonly volume?: string
  readonly status?: 'running' | 'paused' | 'exited' | 'created'
}

function recordOf(
  id: string,
  { command = IMAGE.Cmd, labels = TASK, volume = 'data', status }: Setting,
): ContainerRecord {
  return {
    id,
    name: id,
    created: '2027-01-01T00:00:00Z',
    imageId: 'sha256:1',
    diffIds: [],
    config: { ...IMAGE, Image: 'postgres', Cmd: [...command], Labels: labels },
    hostConfig: {},
    endpoints: {},
    mounts: [{ ...MOUNT, Name: volume }],
    state: { ...NEW_STATE, status: status ?? 'running' },
    restartCount: 0,
    stoppedByUser: false,
  }
}

/** A host with the container "first", which has these processes. */
function hostWith(setting: Setting, processes: readonly string[] = []) {
  const first = new Container(recordOf('first', setting), assert.fail, assert.ifError)
  const guard = new DatabaseGuard({
    table: { all: () => [first] },
    imageConfigOf: () => IMAGE,
    commandLinesIn: async () => processes,
  })
  const start = (second: Setting = {}): Promise<string> =>
    guard.admit(recordOf('second', second), async () => 'started')
  return { guard, first, start }
}

test('a second server on the files of a running or paused one is refused, if either is a task', async () => {
  await assert.rejects(hostWith({}).start(), REFUSED)
  await assert.rejects(hostWith({ status: 'paused' }).start({ labels: {} }), REFUSED)
  await assert.rejects(hostWith({ labels: {} }).start(), REFUSED)
  assert.equal(await hostWith({ labels: {} }).start({ labels: {} }), 'started')
})

test('a client, another volume, a stopped server and the label are no reason to refuse', async () => {
  for (const second of [{ command: ['pg_dump'] }, { volume: 'other' }, { labels: { [SINGLE_WRITER_LABEL]: 'false' } }])
    assert.equal(await hostWith({}).start(second), 'started')
  assert.equal(await hostWith({ status: 'exited' }).start(), 'started')
})

test('a script counts as a server once it has started one', async () => {
  const script = { command: ['/start.sh'] }
  assert.equal(await hostWith(script, ['sleep 100']).start(script), 'started')
  await assert.rejects(hostWith(script, ['/usr/bin/postgres -D data']).start(script), REFUSED)
})

test('a server that is still starting keeps the second out, until its start has failed', async () => {
  const { guard, first, start } = hostWith({ status: 'created' })
  const failing = async (): Promise<never> => {
    await assert.rejects(start(), REFUSED)
    throw new Error('no such file')
  }
  await assert.rejects(guard.admit(first.record, failing), /no such file/)
  assert.equal(await start(), 'started')
})
