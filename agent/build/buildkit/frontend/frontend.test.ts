import assert from 'node:assert/strict'
import { test } from 'node:test'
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

test('limits and the host name arrive as settings of the steps', () => {
  const { hostConfig, buildArgs } = request({ memory: '67108864', memswap: '-1', cpusetcpus: '0', hostname: 'box' })
  assert.deepEqual(hostConfig, { CpusetCpus: '0', Memory: 67_108_864, MemorySwap: -1 })
  assert.deepEqual(buildArgs, { BUILDKIT_SANDBOX_HOSTNAME: 'box' })
  assert.throws(() => request({ cpuquota: '-1' }), /cpuquota="-1": expected a number above 0/)
})
