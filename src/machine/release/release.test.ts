import assert from 'node:assert/strict'
import { generateKeyPairSync, sign } from 'node:crypto'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test, type TestContext } from 'node:test'
import { VERSION } from '../../base/version.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { downloadsOf } from '../cloud-init.ts'
import { isNewer } from '../upgrade-machines.ts'
import { isPackageFor, isSignedBy, packageName, Release } from './release.ts'

const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 1024 })
const hexOf = (text = ''): string => Buffer.from(text, 'base64url').toString('hex')
const KEY = { n: `00${hexOf(publicKey.export({ format: 'jwk' }).n)}`, e: '010001' }
const [DEB, RPM] = [packageName('apt', 'amd64'), packageName('dnf', 'arm64')]
const SUMS = Buffer.from(`${sha256Hex('deb')}  ${DEB}\n${sha256Hex('rpm')}  ${RPM}\n`)

/** As gpg writes it; the test of a whole release has the real one. */
function packetFor(data: Buffer): Buffer {
  const hashed = Buffer.from([4, 0, 1, 8, 0, 6, 5, 2, 0, 0, 0, 1])
  const number = sign('sha256', Buffer.concat([data, hashed, Buffer.from([4, 0xff, 0, 0, 0, 12])]), privateKey)
  const rest = [Buffer.from([0, 0, 0, 0, 4, 0]), number.subarray(number.findIndex(byte => byte > 0))]
  return Buffer.concat([Buffer.from([0x89, 0, 0]), hashed, ...rest])
}

async function served(t: TestContext, changes: Record<string, Buffer | string | undefined> = {}): Promise<Release> {
  const files: typeof changes = { SHA256SUMS: SUMS, 'SHA256SUMS.sig': packetFor(SUMS), [DEB]: 'deb', ...changes }
  const server = createServer(({ url = '' }, response) => {
    const file = files[url.replace(`/v${VERSION}/`, '')]
    response.writeHead(file === undefined ? 404 : 200, { connection: 'close' }).end(file)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.after(() => server.close())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return new Release({ url, key: KEY }, new AbortController().signal)
}

test('a signature counts only whole and for its own data, also when it begins with a zero', () => {
  const packet = packetFor(SUMS)
  assert.ok(isSignedBy(KEY, SUMS, packet))
  assert.ok(!isSignedBy(KEY, Buffer.concat([SUMS, SUMS]), packet))
  for (let bytes = 0; bytes < packet.length; bytes++) assert.ok(!isSignedBy(KEY, SUMS, packet.subarray(0, bytes)))
  let data = Buffer.from('0')
  for (let at = 1; packetFor(data).length === 149; at++) data = Buffer.from(String(at))
  assert.ok(isSignedBy(KEY, data, packetFor(data)))
})

test('a download must have a checksum that the key has signed', async t => {
  assert.equal(String(await (await served(t)).download(DEB)), 'deb')
  assert.equal(await (await served(t)).download(packageName('apt', 'arm64')), undefined)
  await assert.rejects((await served(t, { [DEB]: 'bed' })).download(DEB), /does not have the release's checksum/)
  const other = { [DEB]: 'bed', SHA256SUMS: `${sha256Hex('bed')}  ${DEB}\n` }
  await assert.rejects((await served(t, other)).download(DEB), /SHA256SUMS is not signed by the release's key/)
  await assert.rejects((await served(t)).download(RPM), /cannot download http:\S+\.rpm: HTTP 404/)
})

test('a cloud-init file gets each package of the release with its checksum', async t => {
  const release = await served(t)
  assert.deepEqual(await downloadsOf(release), [
    { kind: 'apt-amd64', url: release.urlOf(DEB), sha256: sha256Hex('deb') },
    { kind: 'dnf-arm64', url: release.urlOf(RPM), sha256: sha256Hex('rpm') },
  ])
})

test('a build that is no release has no address, and takes no mirror', t => {
  assert.equal(Release.forThisBuild({ environment: {}, signal: t.signal }), undefined)
  const environment = { SHOAL_RELEASE_URL: 'https://example.com' }
  assert.throws(() => Release.forThisBuild({ environment, signal: t.signal }), /has no key to check downloads/)
})

test("a file's name tells its family and architecture", () => {
  const names = [DEB, RPM, 'next.deb', 'next.rpm', 'shoal-1.0.0-1.x86_64.rpm']
  assert.deepEqual(
    names.filter(name => isPackageFor(name, 'apt', 'arm64')),
    ['next.deb'],
  )
  assert.deepEqual(
    names.filter(name => isPackageFor(name, 'dnf', 'arm64')),
    [RPM, 'next.rpm'],
  )
})

test('versions are compared by their numbers', () => {
  const versions = ['0.10.0', '0.9.1', '0.9.0', '0.9.0+1', '0.9.0~rc.1', '0.1.0', '']
  assert.deepEqual(
    versions.filter(version => isNewer(version, '0.9.0')),
    ['0.10.0', '0.9.1'],
  )
})
