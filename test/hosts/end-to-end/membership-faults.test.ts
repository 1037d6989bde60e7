/**
 * A fault at each step of an init, a join and a restore leaves an earlier cluster's files unchanged. Managers are real
 * processes on loopback. A step is a durable write, the creation or start of the agent, or a part of the upload.
 */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { after, before, mock, test } from 'node:test'
import { CONTROL_RPC } from '../../../src/api/generated/methods.ts'
import { defaultClusterSpec } from '../../../src/api/swarm/default-cluster-spec.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { createBackup } from '../../../src/daemon/recovery/backup-stream.ts'
import type { NodeAgent } from '../../../src/node/swarm-node-parts.ts'
import { SwarmNode } from '../../../src/node/swarm-node.ts'
import { CryptoRandom } from '../../../src/platform/clock/crypto-random.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import { folderContents } from '../../support/folder-contents.ts'

const PASSPHRASE = 'correct horse'
const root = fs.mkdtempSync(join(tmpdir(), 'shoal-faults-'))
/** The folder `swarm` of a stopped manager with autolock. */
const earlier = join(root, 'earlier')
let onStep = (): void => undefined
let cluster: { node: SwarmNode; address: string; token: string; backup: Buffer }

function createHost(): { readonly node: SwarmNode; readonly data: string; readonly swarm: string } {
  const [data, exec] = [fs.mkdtempSync(join(root, 'data-')), fs.mkdtempSync(join(root, 'exec-'))]
  const done = async (): Promise<void> => undefined
  const agent = { start: async () => onStep(), untilReady: done, removeTasks: done, [Symbol.asyncDispose]: done }
  const node = new SwarmNode({
    dataFolder: data,
    execFolder: exec,
    managerProgram: resolve('dist/src/daemon/manager/manager-main.js'),
    logLevel: 'fatal',
    clock: new SystemClock(),
    random: new CryptoRandom(),
    logger: new MemoryLogger(),
    createAgent: async () => {
      onStep()
      return { ...agent, refusal: '', reportTlsInfo: () => undefined } as unknown as NodeAgent
    },
  })
  return { node, data, swarm: join(data, 'swarm') }
}

async function addresses() {
  const server = createServer()
  await new Promise<void>(listening => server.listen(0, '127.0.0.1', listening))
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  await new Promise(closed => server.close(closed))
  return { listenAddress: address, advertiseAddress: address, dataPathAddress: '', availability: 'active' } as const
}

async function init(node: SwarmNode, autoLockManagers = false): Promise<unknown> {
  const spec = { ...defaultClusterSpec(), autoLockManagers }
  const defaults = { dataPathPort: 0, addressPool: [], subnetSize: 0, forceNewCluster: false, signingCa: undefined }
  return node.init({ ...(await addresses()), ...defaults, spec })
}

const COMMANDS: Readonly<Record<string, (node: SwarmNode) => Promise<unknown>>> = {
  init,
  join: async node => node.join({ ...(await addresses()), remoteAddresses: [cluster.address], token: cluster.token }),
  restore: async node => {
    function* upload(): Iterable<Buffer> {
      yield cluster.backup.subarray(0, 100)
      onStep()
      yield cluster.backup.subarray(100)
    }
    const request = { ...(await addresses()), passphrase: PASSPHRASE, workerGraceMs: 0 }
    return node.restoreCluster({ ...request, backup: Readable.from(upload()) })
  },
}

before(async () => {
  const first = createHost()
  await init(first.node, true)
  await first.node[Symbol.asyncDispose]()
  fs.renameSync(first.swarm, earlier)
  fs.mkdirSync(join(earlier, 'images'))
  fs.writeFileSync(join(earlier, 'images/layer'), 'built by up')

  const { node } = createHost()
  await init(node)
  const { objects } = await node.manager().unary(CONTROL_RPC.list, { kind: 'cluster', filters: {} })
  const label = { clusterId: node.state?.clusterId ?? '', createdAtMs: 0, productVersion: '' }
  const options = { passphrase: PASSPHRASE, signal: new AbortController().signal }
  const backup = await buffer(createBackup(node.manager(), label, options))
  cluster = {
    node,
    address: node.advertiseAddress,
    token: objects[0]?.cluster?.rootCa?.joinTokens?.worker ?? '',
    backup,
  }

  // Every durable write ends with a rename.
  const [renameSync, rename] = [fs.renameSync, fs.promises.rename]
  mock.method(fs, 'renameSync', (from: string, to: string) => {
    if (to.includes('/swarm/')) onStep()
    renameSync(from, to)
  })
  mock.method(fs.promises, 'rename', async (from: string, to: string) => {
    if (to.includes('/swarm/')) onStep()
    await rename(from, to)
  })
  syncBuiltinESMExports()
})
after(async () => {
  await cluster.node.leave({ force: true })
  fs.rmSync(root, { recursive: true })
})

/** Replaces the folder with the earlier cluster's, as a mount does. */
function mountDisk(swarm: string): void {
  if (fs.existsSync(swarm)) fs.renameSync(swarm, `${swarm}.hidden`)
  fs.cpSync(earlier, swarm, { recursive: true })
}

/** Runs the command, and calls `fault` at its step of this number. @returns its error; undefined if it succeeds */
async function runWithFault(command: Promise<unknown>, step: number, fault: () => void): Promise<unknown> {
  let steps = 0
  onStep = () => (++steps === step ? fault() : undefined)
  const error = await command.then(
    () => undefined,
    (cause: unknown) => cause,
  )
  onStep = () => undefined
  return error
}

for (const [name, command] of Object.entries(COMMANDS)) {
  test(`${name} is refused while the disk has a cluster, also a damaged one`, async () => {
    for (const damage of ['none', 'state.json', 'certificates']) {
      const { node, swarm } = createHost()
      mountDisk(swarm)
      for (const lost of damage === 'none' ? [] : [damage, 'lock.json'])
        fs.rmSync(join(swarm, lost), { recursive: true })
      if (damage !== 'none') await node.restore()
      const contents = folderContents(swarm)
      await assert.rejects(command(node), { code: 'swarm-not-loaded' })
      await assert.rejects(node.leave({ force: false }), { code: 'manager-leave-refused' })
      assert.deepEqual([node.localState, node.role, folderContents(swarm)], ['error', 'manager', contents], damage)
      assert.deepEqual(folderContents((await node.leave({ force: true })) ?? ''), contents)
      assert.equal(node.localState, 'inactive')
    }
  })

  test(`${name} that fails at any step removes what it wrote, and leaves the remains of a cluster`, async () => {
    for (let step = 1; ; step++) {
      const { node, data, swarm } = createHost()
      fs.cpSync(join(earlier, 'manager'), join(swarm, 'manager.other-fork'), { recursive: true })
      fs.cpSync(join(earlier, 'images'), join(swarm, 'images'), { recursive: true })
      const contents = folderContents(data)
      const error = await runWithFault(command(node), step, () => assert.fail('injected'))
      if (error === undefined) {
        await node.leave({ force: true })
        return assert.ok(step > 6, `only ${step} steps`)
      }
      assert.match(messageOf(error), /injected/)
      assert.deepEqual([node.localState, folderContents(data)], ['inactive', contents], `step ${step}`)
    }
  })

  test(`${name} that fails at any step leaves a cluster whose disk was mounted meanwhile`, async () => {
    for (let step = 1; ; step++) {
      const { node, swarm } = createHost()
      const error = await runWithFault(command(node), step, () => {
        mountDisk(swarm)
        assert.fail('injected')
      })
      if (error === undefined) {
        // A cluster that began before the mount leaves the disk's cluster alone too.
        mountDisk(swarm)
        assert.equal(await node.leave({ force: true }), undefined)
      }
      assert.deepEqual([node.localState, folderContents(swarm)], ['error', folderContents(earlier)], `step ${step}`)
      if (error === undefined) return assert.ok(step > 6, `only ${step} steps`)
    }
  })
}

test('a restore is refused if a disk with a cluster is mounted during its upload', async () => {
  const { node, swarm } = createHost()
  const error = await runWithFault(COMMANDS['restore']?.(node) ?? assert.fail(), 1, () => mountDisk(swarm))
  assert.match(messageOf(error), /cluster on its disk that is not loaded/)
  assert.deepEqual(folderContents(swarm), folderContents(earlier))
})
