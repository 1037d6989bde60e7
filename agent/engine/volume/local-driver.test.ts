import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ShoalError } from '../../../src/base/errors.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { FakeMounts } from '../../kernel/fake-kernel.ts'
import { splitMountOptions, withoutPasswords } from '../../kernel/mount-options.ts'
import { LOOKUP_MS, ServerNames } from './file-share.ts'
import { LocalDriver } from './local-driver.ts'

const NFS = { type: 'nfs', device: ':/srv/data', o: 'addr=nas' }
const CIFS = { type: 'cifs', device: '//nas/media/films', o: 'username=u' }

function createDriver(): { driver: LocalDriver; mounts: FakeMounts; clock: FakeClock } {
  const [mounts, clock] = [new FakeMounts(), new FakeClock()]
  const nas = [
    { address: 'fd00::9', family: 6 },
    { address: '10.0.0.9', family: 4 },
  ]
  const names = new ServerNames(name =>
    name === 'silent' ? new Promise(() => undefined) : Promise.resolve(name === 'nas' ? nas : []),
  )
  return {
    driver: new LocalDriver({ root: '/volumes', mounts, clock, names, resolveBind: source => source }),
    mounts,
    clock,
  }
}

function failure(code: string): Promise<never> {
  return Promise.reject(new ShoalError('internal', 'mount-failed', 'mount: words', { cause: { code } }))
}

test("the kernel gets the server's address, from addr, ip or the device", async () => {
  for (const [type, device, o, expected] of [
    ['nfs', ':/x', 'addr=nas,nfsvers=4', 'addr=10.0.0.9,nfsvers=4'],
    ['nfs4', 'nas:/x', '', 'addr=10.0.0.9'],
    ['nfs', '[fd00::7]:/x', 'clientaddr=::1', 'clientaddr=::1,addr=fd00::7'],
    ['cifs', '//nas/x', 'password=a,,addr=b', 'password=a,,addr=b,addr=10.0.0.9'],
    ['cifs', '//other/x', 'ip=nas', 'ip=10.0.0.9'],
    ['smb3', '\\\\10.0.0.8\\x', '', 'addr=10.0.0.8'],
  ] as const) {
    const { driver, mounts } = createDriver()
    assert.equal(mounts.table.get(await driver.mount('v', { type, device, o }, 'c')), `${type}:${device}:${expected}`)
  }
})

test('an unknown server name and a silent name server are reported, and delay no other server', async () => {
  const { driver, clock } = createDriver()
  await assert.rejects(
    driver.mount('v', { ...NFS, o: 'addr=typo' }, 'c'),
    /error resolving passed in network volume address: lookup typo: no such host \(NFS export \/srv\/data on typo/,
  )
  const refused = assert.rejects(driver.mount('v', { ...NFS, o: 'addr=silent' }, 'c'), /no answer within 10 s/)
  await driver.mount('other', NFS, 'c')
  await clock.advance(LOOKUP_MS)
  await refused
})

test("a mount error keeps Docker's words, and adds server, folder, cause and remedy", async () => {
  for (const [options, code, advice] of [
    [NFS, 'EACCES', /NFS export \/srv\/data on nas: the server does not export this folder to this host/],
    [NFS, 'ENODEV', /on nas: the kernel of this host has no nfs file system; run "modprobe nfs"/],
    [NFS, 'EIO', /on nas: see dmesg/],
    [CIFS, 'EACCES', /SMB share media\/films on nas: the server refuses the login/],
    [CIFS, 'TIMEOUT', /does not answer.*port 445/],
    [{ type: 'none', device: './data', o: 'bind' }, 'ENOENT', /relative path/],
    [{ type: 'none', device: '/data' }, 'ENODEV', /type=none needs o=bind/],
  ] as const) {
    const { driver, mounts } = createDriver()
    mounts.mount = () => failure(code)
    await assert.rejects(driver.mount('v', options, 'c'), ({ message }: Error) => {
      assert.match(message, /^failed to mount local volume: mount: words \(/)
      assert.match(message, advice)
      return true
    })
  }
})

test('a mounted volume with a silent server is refused, and the starts in its queue do not wait again', async () => {
  const { driver, mounts, clock } = createDriver()
  await driver.mount('v', NFS, 'first')
  let probes = 0
  mounts.probe = () => (++probes === 1 ? failure('TIMEOUT') : Promise.resolve())
  for (const user of ['second', 'third']) await assert.rejects(driver.mount('v', NFS, user), /does not answer/)
  assert.equal(probes, 1)
  await clock.advance(1000)
  await driver.mount('v', NFS, 'fourth')
  for (const user of ['first', 'fourth']) await driver.unmount('v', NFS, user)
  assert.equal(mounts.table.size, 0)
})

test('a doubled comma stays in a password, and no part of a password is shown', () => {
  assert.deepEqual(splitMountOptions('ro,,password=a,,ro,vers=3'), ['ro', 'password=a,,ro', 'vers=3'])
  for (const [options, shown] of [
    ['username=u,password=a:b,,c=d,vers=3.0', 'username=u,password=********,vers=3.0'],
    ['pass=one,two,addr=x', 'pass=********,addr=x'],
    ['password=a,password2=b', 'password=********,password2=********'],
    ['user=u%secret,uid=1', 'user=u%********,uid=1'],
  ] as const)
    assert.equal(withoutPasswords(options), shown)
})
