/** A program written with Docker's own Go SDK, as Traefik, Portainer and many more are, against a real daemon. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { test } from 'node:test'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { Lab, run } from '../../../support/lab.ts'

const skip =
  hasRegistry() && existsSync('/usr/bin/go')
    ? false
    : 'needs golang-go and a registry: bash deploy/setup/install.sh peer'
/** The first time it fetches and compiles the SDK. */
const BUILD_MS = 300_000
const REGISTRY = 'localhost:5000'
const EXPECTED = `build: true
push: true
load: [go:built]
pull: [${REGISTRY}/go:1]
networks: [go-a true go-b true]
exec: "out\\n" "err\\n" 3
wait: 137
logs: "built\\n"
events: [create start exec_create exec_start exec_die kill die destroy]
prune: [go-a go-b] 1
`

test(
  'a program in Go builds, pushes, loads and pulls images, and runs a container in two networks',
  { skip },
  async () => {
    const build = await run(
      'bash',
      ['test/hosts/long/clients/sdk/build-go.sh', 'test/hosts/long/clients/sdk/program.go'],
      {
        timeoutMs: BUILD_MS,
      },
    )
    assert.equal(build.status, 0, build.stderr)
    await using lab = await Lab.up('shoallonggo', 1)
    await using _registry = await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000 })
    const { status, stdout, stderr } = await run(build.stdout.trim(), [], {
      env: { DOCKER_HOST: `unix://${lab.socket(1)}`, REGISTRY },
    })
    assert.equal(`${stdout}${stderr}`, EXPECTED)
    assert.equal(status, 0)
  },
)
