/**
 * node deploy/release/sbom.mjs ROOT ARCH: prints the bill of materials of an unpacked package, in CycloneDX. `npm sbom`
 * would miss what is inside the bundles.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const [root, arch] = process.argv.slice(2)
const lib = join(root, 'usr/lib/shoal')
const readJson = (...path) => JSON.parse(readFileSync(join(...path), 'utf8'))
const dpkg = (program, ...args) => execFileSync(program, args, { encoding: 'utf8' }).trim()

function component(type, purl, { name, version, license }) {
  const licenses = typeof license === 'string' ? [{ expression: license }] : undefined
  return { type, 'bom-ref': purl, name, version, purl, licenses }
}

const ofNpm = found => component('library', `pkg:npm/${found.name.replace('@', '%40')}@${found.version}`, found)

/** Those with machine code, and what they need. */
function installedModules() {
  return readdirSync(lib, { recursive: true })
    .filter(path => /node_modules\/(@[^/]+\/)?[^/]+\/package\.json$/.test(path))
    .map(path => readJson(lib, path))
}

function nodeJs() {
  const pinned = readFileSync(join(import.meta.dirname, '../package/node.txt'), 'utf8')
  const [, version] = new RegExp(`^${arch} \\S+@(\\S+)`, 'm').exec(pinned)
  return component('platform', `pkg:generic/node@${version}`, { name: 'node', version, license: 'MIT' })
}

/** The monitor is linked statically. */
function glibc() {
  const name = dpkg('dpkg', '--print-architecture') === arch ? `libc6-dev:${arch}` : `libc6-dev-${arch}-cross`
  const version = dpkg('dpkg-query', '-W', '-f=${Version}', name)
  const purl = `pkg:deb/debian/glibc@${encodeURIComponent(version)}?arch=${arch}`
  return component('library', purl, { name: 'glibc', version, license: 'LGPL-2.1-or-later' })
}

/** The monitor has its SHA-256. */
function openssl() {
  const [, version] = /^OpenSSL (\S+),/m.exec(readFileSync(join(root, 'usr/share/doc/shoal/copyright'), 'utf8'))
  return component('library', `pkg:generic/openssl@${version}`, { name: 'openssl', version, license: 'Apache-2.0' })
}

/** Our own workspace. An npm address would name a stranger's package. */
function raft() {
  const own = readJson(import.meta.dirname, '../../manager/raft-ts/package.json')
  return component('library', `pkg:generic/shoal/${own.name}@${own.version}`, own)
}

const shoal = readJson(lib, 'package.json')
const modules = [...readJson(lib, 'bundle/packages.json'), ...installedModules()]
const all = [nodeJs(), glibc(), openssl(), raft(), ...modules.map(ofNpm)]
const byPurl = new Map(all.map(each => [each.purl, each]))
const bill = {
  bomFormat: 'CycloneDX',
  specVersion: '1.5',
  version: 1,
  metadata: {
    timestamp: new Date(Number(process.env.SOURCE_DATE_EPOCH) * 1000).toISOString(),
    component: component('application', `pkg:generic/shoal@${shoal.version}?arch=${arch}`, shoal),
  },
  components: [...byPurl.keys()].sort().map(purl => byPurl.get(purl)),
}
console.log(JSON.stringify(bill, undefined, 2))
