/** Mounts that are not Shoal's own, and whose server is silent. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { createLinuxKernel } from '../../../../agent/kernel/linux/linux-kernel.ts'
import { FakeVolumePlugin } from '../../../support/fake-volume-plugin.ts'
import { canRunContainers, createEngineFixture, request, run } from '../../end-to-end/engine-fixture.ts'

const skip = canRunContainers() && existsSync('/dev/fuse') ? false : 'needs root, a runtime and FUSE'
/** A FUSE server that reads no request. It ends by itself, which frees whoever waits for it. */
const SILENT_SERVER = `set -e; exec 3<>/dev/fuse
mount -i -c -n -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 silent "$0"; echo; exec sleep 40`

async function hang(folder: string): Promise<AsyncDisposable> {
  const server = spawn('sh', ['-c', SILENT_SERVER, folder], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(server, 'exit')
  await Promise.race([once(server.stdout, 'data'), ended.then(() => assert.fail('cannot mount FUSE'))])
  return {
    [Symbol.asyncDispose]: async () => {
      server.kill()
      await ended
      await createLinuxKernel().mounts.unmount(folder)
    },
  }
}

test('a hung mount fails the containers that need it, by name, and delays no other', { skip }, async t => {
  const folder = mkdtempSync('/tmp/shoal-hung-')
  t.after(() => rmSync(folder, { recursive: true }))
  const [share, link] = [join(folder, 'share'), join(folder, 'link')]
  mkdirSync(share)
  symlinkSync(share, link)
  await using plugin = await FakeVolumePlugin.listen(join(folder, 'fake.sock'), share)
  await using fixture = await createEngineFixture({ pluginFolders: { sockets: folder, specs: [] } })
  const { containers } = fixture.engine
  const mounting = (source: string) =>
    request(['true'], { hostConfig: { Binds: [`${source}:/x`], VolumeDriver: 'fake' } })
  const create = async (source: string): Promise<string> => (await containers.create(mounting(source))).Id
  const [bound, ofPlugin] = [await create(link), await create('data')]
  {
    await using _hung = await hang(share)
    let refused = 0
    const refusals = [create(join(share, 'new')), containers.start(bound), containers.start(ofPlugin)].map(attempt =>
      assert.rejects(attempt, /the file system of \S+ does not answer within 10 s/).then(() => refused++),
    )
    const other = await run(fixture.engine, mounting(join(folder, 'local')))
    await other.exit
    assert.equal(refused, 0)
    await Promise.all(refusals)
  }
  assert(existsSync(plugin.path('data')))
  for (const id of [bound, ofPlugin]) await containers.start(id)
})
