import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { parseInput } from '../../command/parse.ts'
import { BUILD_FLAGS, type BuildFlags } from '../build-flags.ts'
import { readCaches } from './caches.ts'
import { frontendOptions } from './frontend-options.ts'
import { readOutputs } from './outputs.ts'

const WORKER = { hasManifests: true, isShoal: true, hostGateway: '172.17.0.1' }
const streams = { stdout: new PassThrough(), stderr: new PassThrough() }
const flagsOf = (line: string): BuildFlags =>
  parseInput({ flags: BUILD_FLAGS }, line.split(' ')).flags as unknown as BuildFlags
const optionsOf = (line: string, environment = {}): Readonly<Record<string, string>> =>
  frontendOptions(flagsOf(line), { DOCKER_CONFIG: '/nonexistent', ...environment }, WORKER)

test('flags become the options that buildx sends', () => {
  const line =
    '--build-arg A=1 --build-arg B --build-arg UNSET --label l --platform linux/amd64,linux/arm64 --pull -m 1m ' +
    '--no-cache-filter a,b --add-host g:host-gateway --add-host a:::1,b=[::2],10.0.0.1 --ulimit nofile=9 ' +
    '--provenance mode=max --sbom false --network none --shm-size 1k'
  assert.deepEqual(optionsOf(line, { B: '2', SOURCE_DATE_EPOCH: '7', DOCKER_DEFAULT_PLATFORM: 'linux/s390x' }), {
    'add-hosts': 'g=172.17.0.1,a=::1,b=::2,b=10.0.0.1',
    'attest:provenance': 'type=provenance,mode=max',
    'build-arg:A': '1',
    'build-arg:B': '2',
    'build-arg:SOURCE_DATE_EPOCH': '7',
    'force-network-mode': 'none',
    'image-resolve-mode': 'pull',
    'label:l': '',
    memory: '1048576',
    'no-cache': 'a,b',
    platform: 'linux/amd64,linux/arm64',
    'shm-size': '1024',
    ulimit: 'nofile=9:9',
  })
  assert.equal(optionsOf('.')['attest:provenance'], 'mode=min,inline-only=true')
  assert.equal(optionsOf('--provenance=false')['attest:provenance'], undefined)
  assert.equal(optionsOf('.', { DOCKER_DEFAULT_PLATFORM: 'linux/s390x' })['platform'], 'linux/s390x')
})

test('--push, --load, tags and annotations complete the outputs', () => {
  const outputsOf = (line: string): unknown => readOutputs(streams, flagsOf(line))
  assert.deepEqual(outputsOf('-t a -t b'), [{ type: 'image', attrs: { name: 'a,b' } }])
  assert.deepEqual(outputsOf('-o type=cacheonly'), [])
  assert.deepEqual(outputsOf('-t a -o - --load --push --annotation index,manifest:k=v'), [
    { type: 'tar', attrs: {}, target: { kind: 'stdout', path: '-' } },
    { type: 'image', attrs: { name: 'a', push: 'true', 'annotation-index.k': 'v', 'annotation-manifest.k': 'v' } },
  ])
})

test('wrong values of flags are refused before the build', () => {
  for (const line of [
    ...['--push', '-o type=local', '-o type=zip', '-o - -o type=oci', '-o out --iidfile id', '-o type=image,dest=x'],
    ...['--annotation layer:k=v', '--cache-to type=local', '--cache-from ref=a', '--add-host a:b', '--add-host a'],
    ...['-o type=local,dest=.,mode=delete', '-o type=local,dest=../new,mode=delete'],
    ...['--attest type=sbom --sbom true', '--build-arg =1'],
  ])
    assert.throws(
      () => [optionsOf(line), readOutputs(streams, flagsOf(line)), readCaches(streams, flagsOf(line), false)],
      { code: 'bad-usage' },
      line,
    )
})
