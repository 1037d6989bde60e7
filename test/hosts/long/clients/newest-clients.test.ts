/** The docker CLI, buildx and Compose of conda-forge, which are a major version ahead of Debian's. */
import assert from 'node:assert/strict'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { missingPackages } from '../../../support/conda-packages.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'

const CLIENTS = join(homedir(), '.cache/shoal/clients')
/** conda-forge's buildx reports no version, which Compose asks for. */
const BUILDX = `#!/bin/sh
[ "$1" = docker-cli-plugin-metadata ] || exec ${CLIENTS}/bin/docker-buildx "$@"
echo '{"SchemaVersion":"0.1.0","Vendor":"Docker Inc.","Version":"v0.32.1"}'
`
const skip = await missingPackages(CLIENTS, 'docker-compose', ['docker-cli', 'docker-compose', 'docker-buildx'])
let lab: Lab

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalnewest', 1)
  const plugins = join(lab.folder, 'config/cli-plugins')
  for (const folder of [plugins, join(lab.folder, 'shop')]) mkdirSync(folder, { recursive: true })
  symlinkSync(join(CLIENTS, 'bin/docker-compose'), join(plugins, 'docker-compose'))
  writeFileSync(join(plugins, 'docker-buildx'), BUILDX, { mode: 0o755 })
})
after(async () => dispose(lab))

async function ok(line: string): Promise<string> {
  const env = { DOCKER_HOST: `unix://${lab.socket(1)}`, DOCKER_CONFIG: join(lab.folder, 'config') }
  const script = `cd ${lab.folder}/shop && exec ${CLIENTS}/bin/docker ${line}`
  const { status, stdout, stderr } = await run('sh', ['-c', script], { env })
  assert.equal(status, 0, `docker ${line}: ${stderr}`)
  return stdout.trim()
}

test('the newest Compose builds a project with buildx, runs it and takes it down', { skip }, async () => {
  assert.ok(Number((await ok("version -f '{{.Client.APIVersion}}'")).slice(2)) >= 54)
  writeFileSync(join(lab.folder, 'shop/Dockerfile'), 'FROM busybox\nRUN echo built >/file\nCMD ["sleep", "900"]\n')
  writeFileSync(join(lab.folder, 'shop/compose.yaml'), 'services: {web: {build: ., init: true}}\n')
  await ok('compose up -d --wait')
  assert.equal(await ok('compose exec -T web cat /file'), 'built')
  assert.match(await ok('images'), /shop-web:latest /)
  assert.match(await ok('system df'), /Containers +1 +1 /)
  await ok('compose down')
  assert.equal(await ok('ps -aq'), '')
})

test("the newest buildx decides about a build's sources by its Dockerfile.rego", { skip }, async () => {
  const allowing = (condition: string): void => {
    const rules = ['default allow := false', 'allow if input.local', `allow if ${condition}`]
    const lines = ['package docker', ...rules, 'decision := {"allow": allow}']
    writeFileSync(join(lab.folder, 'shop/Ruled.rego'), `${lines.join('\n')}\n`)
  }
  writeFileSync(join(lab.folder, 'shop/Ruled'), 'FROM busybox\n')
  allowing('startswith(input.image.checksum, "sha256:")')
  await ok('build -f Ruled .')
  allowing('input.image.repo == "alpine"')
  await assert.rejects(ok('build -f Ruled .'), /busybox:latest" not allowed by policy/)
})

test('the newest docker CLI sets the swap of a service, and shows the addresses of a network', { skip }, async () => {
  await ok('swarm init --advertise-addr 10.99.0.1')
  await ok('network create -d overlay office')
  const limits = '--limit-memory 64m --memory-swap 32m --memory-swappiness 10'
  await ok(`service create -d --name api --network office ${limits} busybox sleep 900`)
  assert.match(
    await ok("service inspect -f '{{json .Spec.TaskTemplate.Resources}}' api"),
    /"SwapBytes":33554432,"MemorySwappiness":10/,
  )
  assert.match(await ok("network inspect -f '{{json .Status}}' office"), /"IPsInUse":\d+,"DynamicIPsAvailable":2\d\d/)
})
