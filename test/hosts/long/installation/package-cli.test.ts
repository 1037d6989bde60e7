/** The npm package of the command line alone, installed and used on Linux; and what else is made of it. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { VERSION } from '../../../../src/base/version.ts'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import { CliPackages } from '../../../support/cli-packages.ts'
import { missingPackages } from '../../../support/conda-packages.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'

const NAME = ['--name', '@example/shoal']
const options = { skip: process.getuid?.() === 0 ? false : 'needs root' }
let lab: Lab
let packages: CliPackages
before(async () => {
  if (options.skip !== false) return
  lab = await Lab.up('shoalcli', 1)
  packages = await CliPackages.bundle(join(lab.folder, 'build'))
  await packages.install(join(lab.folder, 'npm'), ...NAME)
})
after(async () => {
  await dispose(lab)
})

async function shoal(...args: readonly string[]): Promise<Output> {
  return run(join(lab.folder, 'npm/bin/shoal'), args, { env: { SHOAL_HOST: `unix://${lab.socket(1)}` } })
}
async function ok(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await shoal(...args)
  assert.equal(status, 0, stdout + stderr)
  return stdout.trim()
}
const hashOf = (file: string): string => sha256Hex(readFileSync(file))

test('the package has its name, and neither dependencies nor machine code', options, async () => {
  const installed = join(lab.folder, 'npm/lib/node_modules/@example/shoal')
  assert.doesNotMatch(readFileSync(join(installed, 'package.json'), 'utf8'), /ependencies|scripts/)
  const { stdout } = await run('find', [installed, '-type', 'f', '-printf', '%f\n'])
  for (const file of stdout.trim().split('\n')) assert.match(file, /\.(c?js|json|md|html|css|svg)$|^LICENSES?$/)
})

test("it builds, runs and copies, and Node.js leaves the container's --env-file alone", options, async () => {
  const app = join(lab.folder, 'app')
  mkdirSync(app)
  writeFileSync(join(app, 'Dockerfile'), 'FROM busybox\nCOPY start.sh /\nCMD ["/start.sh"]\n')
  writeFileSync(join(app, 'start.sh'), '#!/bin/sh\necho "$NODE_OPTIONS"\n', { mode: 0o755 })
  writeFileSync(join(app, 'env'), 'NODE_OPTIONS=--require ./tracing.js\n')
  await ok('build', '-t', 'app', app)
  assert.equal(await ok('run', '--name', 'box', '--env-file', join(app, 'env'), 'app'), '--require ./tracing.js')
  await ok('cp', 'box:/start.sh', join(app, 'copy'))
  assert.equal(hashOf(join(app, 'copy')), hashOf(join(app, 'start.sh')))
  writeFileSync(join(app, 'stack.yaml'), 'services: { web: { image: app } }\n')
  assert.match(await ok('stack', 'config', '-c', join(app, 'stack.yaml')), /image: app/)
  assert.match(await ok('completion', 'bash'), /^complete .* shoal$/m)
})

test('commands of hosts say what they need', options, async () => {
  for (const line of ['daemon', 'daemon --validate', 'down', 'demo --stop', 'swarm recover --show x']) {
    const { status, stderr } = await shoal(...line.split(' '))
    assert.equal(status, 1)
    assert.match(stderr, /needs Linux and Shoal's package for hosts/)
  }
  assert.match((await shoal('-H', 'unix:///none', 'ps')).stderr, /set one up with "shoal machine add/)
  assert.match((await shoal('-H', 'npipe:////./pipe/x', 'ps')).stderr, /only Windows has named pipes/)
})

test('PowerShell completes commands, flags and names', options, async t => {
  const folder = join(homedir(), '.cache/shoal/powershell')
  const missing = await missingPackages(folder, 'pwsh', ['powershell'])
  if (missing !== false) return t.skip(missing)
  const script = `shoal completion powershell | Out-String | Invoke-Expression
    foreach ($line in 'shoal -H x swarm join-', 'shoal dashboard --no', 'shoal dashboard i', 'shoal context use d') {
      (TabExpansion2 $line $line.Length).CompletionMatches.CompletionText
    }`
  const env = {
    PATH: `${join(lab.folder, 'npm/bin')}:${join(folder, 'bin')}:${process.env['PATH'] ?? ''}`,
    HOME: lab.folder,
    SHOAL_HOST: `unix://${lab.socket(1)}`,
    POWERSHELL_TELEMETRY_OPTOUT: '1',
  }
  const { stdout, stderr } = await run('unshare', ['--net', 'pwsh', '-NoProfile', '-Command', script], { env })
  assert.equal(stdout, 'join-token\n--no-browser\ninvite\ndefault\n', stderr)
})

test('another folder and another umask give the same bytes', options, async () => {
  const hashes = async (from: CliPackages): Promise<readonly string[]> =>
    [await from.make('npm', ...NAME), await from.make('exe')].map(hashOf)
  const first = await hashes(packages)
  const umask = process.umask(0o077)
  try {
    assert.deepEqual(await hashes(await CliPackages.bundle(join(lab.folder, 'other'))), first)
  } finally {
    process.umask(umask)
  }
})

test("the formula has the package's address and hash", options, async () => {
  const tarball = await packages.make('npm')
  const flags = ['--tarball', tarball, '--homepage', 'https://example.com', '--url']
  const formula = readFileSync(await packages.make('formula', ...flags, 'https://example.com/cli.tgz'), 'utf8')
  assert.match(formula, new RegExp(`url "https://example.com/cli.tgz"\n.*\n  sha256 "${hashOf(tarball)}"`))
  await assert.rejects(packages.make('formula', ...flags, 'https://example.com/#{x}'), /not a plain URL/)
})

test("winget's manifests agree, and have the executable's address and hash", options, async () => {
  const [exe, url] = [join(packages.root, 'LICENSE'), 'https://example.com/shoal.exe']
  const flags = ['--exe', exe, '--url', url, '--homepage', 'https://example.com', '--publisher', 'A: B', '--id']
  const file = await packages.make('winget', ...flags, 'Example.Shoal')
  const read = (suffix: string): Record<string, unknown> =>
    parse(readFileSync(file.replace('.installer', suffix), 'utf8')) as Record<string, unknown>
  const [version, locale, installer] = [read(''), read('.locale.en-US'), read('.installer')]
  for (const each of [version, locale, installer])
    assert.deepEqual([each['PackageIdentifier'], each['PackageVersion']], ['Example.Shoal', VERSION])
  assert.deepEqual([locale['PackageLocale'], locale['Publisher']], [version['DefaultLocale'], 'A: B'])
  assert.deepEqual(installer['Installers'], [
    { Architecture: 'x64', InstallerUrl: url, InstallerSha256: hashOf(exe).toUpperCase() },
  ])
  await assert.rejects(packages.make('winget', ...flags, 'Shoal'), /not PUBLISHER\.NAME/)
})

test("npm 12 installs it from a URL by the manual's lines for CI", options, async () => {
  const [tools, slow] = [join(lab.folder, 'npm12'), { timeoutMs: 300_000 }]
  const got = await run('npm', ['install', '--prefix', tools, '--no-audit', 'npm@12.2.3'], slow)
  assert.equal(got.status, 0, got.stderr)
  const tarball = readFileSync(await packages.make('npm', ...NAME))
  await using server = createServer((_, response) => response.end(tarball)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/shoal-cli.tgz`
  const install = (flags: string): Promise<Output> =>
    run(join(tools, 'node_modules/.bin/npm'), ['install', ...flags.split(' '), '--prefix', tools, url], slow)
  assert.match((await install('--global')).stderr, /EALLOWREMOTE/)
  for (const flags of readFileSync('docs/guide/ci.md', 'utf8').match(/(?<=npm install ).*(?= ADDRESS)/g) ?? []) {
    const { status, stderr } = await install(flags)
    assert.equal(status, 0, stderr)
  }
  assert.ok((await run(join(tools, 'bin/shoal'), ['--version'])).stdout.includes(VERSION))
})
