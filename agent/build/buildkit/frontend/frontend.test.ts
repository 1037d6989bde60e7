import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasCode } from '../../../../src/base/errors.ts'
import { frontendRequest, type FrontendOptions } from './frontend-request.ts'

const request = (options: FrontendOptions) => frontendRequest(options, { registryAuth: {}, secrets: new Map() })

test("flags of docker build arrive as the builder's parameters", () => {
  const { buildArgs, labels, target, noCache, pull, hostConfig } = request({
    'build-arg:VERSION': '1=2',
    'label:a.b': 'c',
    target: 'test',
    'no-cache': '',
    'image-resolve-mode': 'pull',
    'add-hosts': 'db=10.0.0.1,six=::1',
    ulimit: 'nofile=1024:2048,nproc=5',
    'force-network-mode': 'host',
    'shm-size': '1048576',
  })
  assert.deepEqual(
    { buildArgs, labels, target, noCache, pull },
    {
      buildArgs: { VERSION: '1=2' },
      labels: { 'a.b': 'c' },
      target: 'test',
      noCache: true,
      pull: true,
    },
  )
  assert.deepEqual(hostConfig, {
    NetworkMode: 'host',
    ExtraHosts: ['db:10.0.0.1', 'six:::1'],
    Ulimits: [
      { Name: 'nofile', Soft: 1024, Hard: 2048 },
      { Name: 'nproc', Soft: 5, Hard: 5 },
    ],
    ShmSize: 1_048_576,
  })
})

test('what the builder does not do is refused by the name of its flag', () => {
  assert.throws(
    () => request({ 'attest:sbom': 'generator=docker/scout-sbom-indexer' }),
    (error: Error) => hasCode(error, 'not-supported') && /--sbom/.test(error.message),
  )
})
