/** Volumes with a real kernel and real containers. */
import assert from 'node:assert/strict'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { createLinuxKernel } from '../../../agent/kernel/linux/linux-kernel.ts'
import { DEEP_TREES, makeDeepTree } from '../../support/deep-tree.ts'
import { FakeVolumePlugin } from '../../support/fake-volume-plugin.ts'
import { eventually } from '../../support/until.ts'
import {
  busyboxTar,
  canRunContainers,
  createEngineFixture,
  request,
  run,
  type EngineFixture,
} from './engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox, a runtime and the monitor'

async function output(
  fixture: EngineFixture,
  cmd: readonly string[],
  binds: readonly string[],
  image = 'busybox',
): Promise<string> {
  const folder = mkdtempSync(join(fixture.root, 'out-'))
  const { id, exit } = await run(
    fixture.engine,
    request(['sh', '-c', `${cmd.join(' ')} >/out/text 2>&1`], {
      config: { Image: image },
      hostConfig: { Binds: [...binds, `${folder}:/out`] },
    }),
  )
  await exit
  await fixture.engine.containers.remove(id, { force: true, volumes: true })
  return readFileSync(join(folder, 'text'), 'utf8')
}

test("an empty volume gets the image's files at create, with owners and links", { skip }, async () => {
  await using fixture = await createEngineFixture()
  const { engine } = fixture
  const tar = busyboxTar(root => {
    mkdirSync(join(root, 'data/sub'), { recursive: true, mode: 0o750 })
    writeFileSync(join(root, 'data/sub/file'), 'text', { mode: 0o640 })
    symlinkSync('sub/file', join(root, 'data/link'))
  })
  await engine.images.import(tar, { repository: 'seeded', tag: 'latest', changes: ['VOLUME /data'] })
  const { Id } = await engine.containers.create(
    request(['true'], { config: { Image: 'seeded' }, hostConfig: { Binds: ['seed:/data'] } }),
  )
  const { Mountpoint = '' } = await engine.volumes.inspect('seed')
  assert.equal(readFileSync(join(Mountpoint, 'link'), 'utf8'), 'text')
  assert.equal(statSync(join(Mountpoint, 'sub/file')).mode & 0o777, 0o640)
  assert.equal(existsSync(join(Mountpoint, '../_filling')), false)
  await engine.containers.remove(Id)
  // What is in a volume stays, and nocopy leaves one empty.
  writeFileSync(join(Mountpoint, 'mine'), '')
  assert.match(await output(fixture, ['ls', '/data'], ['seed:/data'], 'seeded'), /link\nmine\nsub/)
  assert.equal(await output(fixture, ['ls', '/data'], ['none:/data:nocopy'], 'seeded'), '')
  assert.equal((await engine.volumes.list()).Volumes.length, 2)
  // Of a volume's parts only the one that is mounted is filled.
  const parts = (await engine.volumes.create({ Name: 'parts' })).Mountpoint ?? ''
  for (const part of ['web/data', 'other']) mkdirSync(join(parts, part), { recursive: true })
  const reads = (volume: string, part: string): ReturnType<typeof request> =>
    request(['cat', '/data/sub/file'], {
      config: { Image: 'seeded' },
      hostConfig: {
        Mounts: [{ Type: 'volume', Source: volume, Target: '/data', VolumeOptions: { Subpath: part } }],
      },
    })
  assert.equal(await (await run(engine, reads('parts', 'web/data'))).exit, 0)
  assert.deepEqual(readdirSync(join(parts, 'web/data')).sort(), ['link', 'sub'])
  assert.deepEqual(readdirSync(join(parts, 'other')), [])
  assert.equal(statSync(join(parts, 'web/data')).mode & 0o777, 0o750)
  // A part that is not there is refused at the start, and nothing is put beside it.
  await engine.volumes.create({ Name: 'empty' })
  await assert.rejects(run(engine, reads('empty', 'missing')), /no such file/)
  assert.deepEqual(readdirSync((await engine.volumes.inspect('empty')).Mountpoint ?? ''), [])
})

test(
  "a volume's file system is mounted from its first container to its last, over a killed daemon too",
  { skip },
  async () => {
    await using fixture = await createEngineFixture()
    const { mounts } = createLinuxKernel()
    const { engine } = fixture
    await engine.volumes.create({
      Name: 'scratch',
      DriverOpts: { type: 'tmpfs', device: 'tmpfs', o: 'size=1m,uid=1000' },
    })
    const { Mountpoint = '' } = await engine.volumes.inspect('scratch')
    assert.deepEqual(mounts.under(Mountpoint), [])
    const first = await run(engine, request(['sleep', '100'], { hostConfig: { Binds: ['scratch:/x'] } }))
    const second = await run(engine, request(['sleep', '100'], { hostConfig: { Binds: ['scratch:/x'] } }))
    assert.deepEqual([mounts.under(Mountpoint), statSync(Mountpoint).uid], [[Mountpoint], 1000])
    await assert.rejects(engine.volumes.remove('scratch', true), { code: 'volume-in-use' })
    await engine.containers.kill(first.id)
    await first.exit
    const reopened = await fixture.reopen()
    assert.deepEqual(mounts.under(Mountpoint), [Mountpoint])
    const ended = await reopened.containers.wait(second.id, 'not-running')
    await reopened.containers.kill(second.id)
    await ended.result
    assert.deepEqual(mounts.under(Mountpoint), [])
    // Left by a daemon that died between mount and start.
    await mounts.mount('tmpfs', Mountpoint, 'tmpfs', '')
    await fixture.reopen()
    assert.deepEqual(mounts.under(Mountpoint), [])
  },
)

test(
  "a volume that cannot be mounted fails with Docker's words, and removing a bound volume keeps its folder",
  { skip },
  async () => {
    await using fixture = await createEngineFixture()
    const { engine } = fixture
    await engine.volumes.create({ Name: 'gone', DriverOpts: { type: 'none', device: '/nonexistent-sys', o: 'bind' } })
    await assert.rejects(
      run(engine, request(['true'], { hostConfig: { Binds: ['gone:/x'] } })),
      new RegExp(
        "error while mounting volume '.*/gone/_data': failed to mount local volume: " +
          'mount /nonexistent-sys:.*/gone/_data, flags: 0x1000: no such file or directory ' +
          '\\(the folder /nonexistent-sys does not exist on this host; create it',
      ),
    )
    const folder = join(fixture.root, 'mine')
    mkdirSync(folder)
    writeFileSync(join(folder, 'precious'), '')
    await engine.volumes.create({ Name: 'bound', DriverOpts: { type: 'none', device: folder, o: 'bind,ro' } })
    assert.match(
      await output(fixture, ['{ ls /x; touch /x/new; }'], ['bound:/x']),
      /precious\ntouch: .*Read-only file system/,
    )
    await engine.volumes.remove('bound', false)
    assert.ok(existsSync(join(folder, 'precious')))
  },
)

test('a share that cannot be mounted is named in the error, and its password is not', { skip }, async () => {
  await using fixture = await createEngineFixture()
  const { engine } = fixture
  // A kernel with cifs rejects the unknown option before it connects.
  const o = 'username=u,password=top,,secret,no-such-option=1'
  await engine.volumes.create({ Name: 'share', DriverOpts: { type: 'cifs', device: '//localhost/media', o } })
  const failed = run(engine, request(['true'], { hostConfig: { Binds: ['share:/x'] } }))
  await assert.rejects(failed, ({ message }: Error) => {
    assert.match(message, /data: username=u,password=\*{8},no-such-option=1,addr=127\.0\.0\.1: /)
    assert.match(message, /\(SMB share media on localhost: the kernel (of this host has no cifs|rejects an option)/)
    assert.doesNotMatch(message, /secret/)
    return true
  })
})

test('a volume subpath is mounted, and its links do not lead out of the volume', { skip }, async () => {
  await using fixture = await createEngineFixture()
  const { engine } = fixture
  const { Mountpoint = '' } = await engine.volumes.create({ Name: 'parts' })
  mkdirSync(join(Mountpoint, 'a/b'), { recursive: true })
  writeFileSync(join(Mountpoint, 'a/b/file'), 'inside')
  symlinkSync('a/../a', join(Mountpoint, 'link'))
  symlinkSync('/etc', join(Mountpoint, 'etc'))
  symlinkSync('../../../..', join(Mountpoint, 'up'))
  const start = (Subpath: string): Promise<{ readonly exit: Promise<number> }> =>
    run(
      engine,
      request(['sh', '-c', 'test "$(cat /x/file 2>/dev/null || cat /x)" = inside'], {
        hostConfig: { Mounts: [{ Type: 'volume', Source: 'parts', Target: '/x', VolumeOptions: { Subpath } }] },
      }),
    )
  for (const good of ['a/b', 'link/b', './a//b', 'a/b/file']) assert.equal(await (await start(good)).exit, 0, good)
  for (const bad of ['etc', 'up', 'up/etc', 'link/../../..'])
    await assert.rejects(start(bad), /path concatenation escapes|must be a relative path/, bad)
  await assert.rejects(start('/a'), /subpath must be a relative path within the volume/)
  await assert.rejects(start('nope'), /cannot access path .*\/nope: lstat .*no such file or directory/)
  assert.deepEqual(createLinuxKernel().mounts.under(join(fixture.options.execRoot, 'subpaths')), [])
})

test(
  'a volume plugin creates, mounts, lists and removes volumes, and a dead one blocks nothing',
  { skip },
  async () => {
    const folder = mkdtempSync('/tmp/shoal-plugin-')
    const sockets = join(folder, 'run')
    mkdirSync(sockets)
    await using fixture = await createEngineFixture({
      pluginFolders: { sockets, specs: [join(folder, 'etc')] },
      pluginWaitMs: 500,
    })
    const { engine } = fixture
    try {
      const plugin = await FakeVolumePlugin.listen(join(sockets, 'fake.sock'), join(folder, 'volumes'))
      await assert.rejects(
        engine.volumes.create({ Name: 'v1', Driver: 'nosuch' }),
        /create v1: error looking up volume plugin nosuch: plugin "nosuch" not found/,
      )
      const created = await engine.volumes.create({ Name: 'v1', Driver: 'fake', DriverOpts: { any: 'thing' } })
      assert.deepEqual(
        [created.Driver, created.Scope, created.Mountpoint, created.Status],
        ['fake', 'global', plugin.path('v1'), { Kind: 'fake' }],
      )
      await assert.rejects(
        engine.volumes.create({ Name: 'v1', Driver: 'local' }),
        /driver 'fake' already has volume 'v1': volume name must be unique/,
      )
      plugin.volumes.add('elsewhere')
      assert.deepEqual((await engine.volumes.list({ driver: ['fake'] })).Volumes.map(volume => volume.Name).sort(), [
        'elsewhere',
        'v1',
      ])
      plugin.calls.length = 0
      assert.equal(await output(fixture, ['echo hello >/x/f; cat /x/f'], ['v1:/x']), 'hello\n')
      assert.equal(readFileSync(join(plugin.path('v1'), 'f'), 'utf8'), 'hello\n')
      assert.deepEqual(
        plugin.calls.filter(call => /^(Mount|Unmount)/.test(call)).map(call => call.split(' ')[0]),
        ['Mount', 'Unmount'],
      )
      plugin.errors.set('VolumeDriver.Mount', 'no disk')
      await assert.rejects(
        output(fixture, ['true'], ['v1:/x']),
        /error while mounting volume '': VolumeDriver\.Mount: no disk/,
      )
      plugin.errors.clear()
      for (const container of await engine.containers.list({ all: true }))
        await engine.containers.remove(container.Id ?? '', { force: true })
      const { id } = await run(engine, request(['sleep', '100'], { hostConfig: { Binds: ['v1:/x'] } }))
      await plugin[Symbol.asyncDispose]()
      writeFileSync(join(sockets, 'fake.sock'), '')
      await engine.containers.remove(id, { force: true })
      const { Volumes, Warnings } = await engine.volumes.list()
      assert.deepEqual([Volumes.map(volume => volume.Name), Warnings.length], [['v1'], 1])
      await assert.rejects(engine.volumes.remove('v1', false), /VolumeDriver\.Remove/)
      await engine.volumes.remove('v1', true)
      assert.deepEqual((await engine.volumes.list()).Volumes, [])
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  },
)

test('containers wait for their volume plugin at create, start and boot', { skip }, async () => {
  const folder = mkdtempSync('/tmp/shoal-plugin-')
  const socket = join(folder, 'late.sock')
  const listen = (): Promise<FakeVolumePlugin> => FakeVolumePlugin.listen(socket, join(folder, 'volumes'))
  await using fixture = await createEngineFixture({ pluginFolders: { sockets: folder, specs: [] } })
  let plugin: FakeVolumePlugin | undefined
  try {
    const made = run(
      fixture.engine,
      request(['sleep', '1000'], {
        name: 'db',
        config: { StopSignal: 'SIGKILL' },
        hostConfig: {
          Binds: ['data:/x'],
          VolumeDriver: 'late',
          IpcMode: 'shareable',
          RestartPolicy: { Name: 'always' },
        },
      }),
    )
    await fixture.options.clock.sleep(300)
    plugin = await listen()
    const { id } = await made
    await run(
      fixture.engine,
      request(['sleep', '1000'], {
        name: 'beside',
        config: { StopSignal: 'SIGKILL' },
        hostConfig: { IpcMode: `container:${id}`, RestartPolicy: { Name: 'always' } },
      }),
    )

    await plugin[Symbol.asyncDispose]()
    const restarted = fixture.engine.containers.restart(id, { timeoutSeconds: 0 })
    await fixture.options.clock.sleep(300)
    plugin = await listen()
    await restarted

    // As at the end of the machine.
    fixture.engine.goDown()
    await fixture.engine.endContainers({ shutdownTimeoutSeconds: 1 })
    await plugin[Symbol.asyncDispose]()
    await fixture.engine[Symbol.asyncDispose]()
    const engine = await fixture.reopen()
    const states = async (): Promise<readonly string[]> =>
      (await engine.containers.list({ all: true }))
        .map(({ Names, State }) => `${Names?.[0] ?? ''} ${State ?? ''}`)
        .sort()
    assert.deepEqual(await states(), ['/beside exited', '/db exited'])
    plugin = await listen()
    await eventually('both run', 20_000, async () =>
      (await states()).every(state => state.endsWith(' running')) ? true : undefined,
    )
    for (const name of ['beside', 'db']) await engine.containers.remove(name, { force: true })
  } finally {
    await plugin?.[Symbol.asyncDispose]()
    rmSync(folder, { recursive: true, force: true })
  }
})

test('a volume with paths of any length is removed with its data', { skip }, async () => {
  await using fixture = await createEngineFixture()
  for (const shape of DEEP_TREES) {
    const { Mountpoint = '' } = await fixture.engine.volumes.create({ Name: 'deep' })
    makeDeepTree(Mountpoint, shape)
    await fixture.engine.volumes.remove('deep', false)
    assert.deepEqual(readdirSync(join(Mountpoint, '../..')), [])
  }
})
