import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import type { ImageConfig } from '../../../src/api/engine/engine-json.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { parseDockerfile } from '../../dockerfile/parse-dockerfile.ts'
import { readInstruction } from '../../dockerfile/read-instruction.ts'
import { BUILDKIT } from '../dialect.ts'
import { grantedDevices } from './run-devices.ts'
import { runKeyInputs } from './run-operation.ts'
import { planRun, type RunPlan } from './run-plan.ts'
import { clipped, stepOutput } from './step-output.ts'

function plan(text: string, given: Partial<BuildRequest> = {}, config: ImageConfig = {}): RunPlan {
  const run = readInstruction(parseDockerfile(`FROM x\nRUN ${text}`).nodes[1] ?? assert.fail(), '\\')
  assert.ok(run.kind === 'run')
  const request = { buildArgs: {}, hostConfig: {}, entitlements: [], ...given } as BuildRequest
  const buildArgs = new Map(Object.entries(request.buildArgs as Record<string, string>))
  return planRun(run, {
    stage: { config: { WorkingDir: '/w', Env: ['COMMA=/a,ro', 'TYPE=cache'], ...config }, author: '', hasCmd: false },
    args: new BuildArguments(buildArgs, 'amd64', BUILDKIT),
    escape: '\\',
    dialect: BUILDKIT,
    request,
    architecture: 'amd64',
  })
}

test("RUN --mount has BuildKit's defaults, and takes all that it takes", () => {
  const cases: Readonly<Record<string, object>> = {
    'type=bind': { kind: 'bind', target: '/w', source: '/', from: undefined, readOnly: true },
    'from=x,src=a/../b,dst=t/,rw,id=unused': { target: '/w/t', source: '/b', from: 'x', readOnly: false },
    'rw,ro=T': { readOnly: true },
    'TYPE=Cache,target=c/,sharing=Locked,id=$UNSET': { target: '/w/c', id: 'c', sharing: 'locked', owner: undefined },
    'type=$TYPE,target=$COMMA': { kind: 'cache', target: '/a,ro', readOnly: false },
    [`type=cache,'"target=/a,b"',rw=0`]: { target: '/a,b', readOnly: true },
    'type=cache,uid=5': { id: '.', owner: { uid: 5, gid: 0, mode: 0o755 } },
    'type=cache,from=x,source=/s,uid=5': { owner: undefined },
    'type=tmpfs,rw,size=2m': { kind: 'tmpfs', sizeBytes: 2 * 1024 * 1024, readOnly: false },
    'type=secret,id=a/b,ro': { id: 'a/b', target: '/run/secrets/b', required: false, mode: 0o400 },
    'type=secret,target=x/key,required,mode=4555': { id: 'key', target: '/w/x/key', required: true, mode: 0o555 },
    'type=secret,src=a,env=A': { id: 'a', env: 'A', target: undefined },
    'type=ssh,id=': { id: 'default', target: '/run/buildkit/ssh_agent.0', mode: 0o600 },
  }
  for (const [option, expected] of Object.entries(cases)) {
    const [mount] = plan(`--mount=${option} x`).mounts
    assert.deepEqual(mount, { ...mount, ...expected }, option)
  }
})

test('RUN --mount refuses what BuildKit refuses', () => {
  const cases: Readonly<Record<string, RegExp>> = {
    'type=tmp': /unsupported mount type "tmp" \(did you mean tmpfs\?\)/,
    'typ=tmpfs': /unexpected key 'typ' in 'typ=tmpfs' \(did you mean type\?\)/,
    'target=..': /invalid mount target "\/"/,
    target: /must be a key=value pair/,
    'ro=yes': /invalid value for ro/,
    'required,type=secret,id=a': /unexpected key 'required' for mount type 'bind'/,
    'type=cache,size=1': /unexpected key 'size'/,
    'type=cache,mode=9': /invalid value 9 for mode/,
    'uid=1': /uid not allowed for "bind"/,
    'sharing=locked': /invalid cache sharing/,
    'from=$TYPE': /doesn't support variable expansion/,
    'type=secret': /one of source, target required/,
    'type=secret,id=a,src=b': /both source and id/,
    'type=secret,id=a,from=b': /should not have a from/,
    'type=ssh,src=a': /does not support source/,
  }
  for (const [option, message] of Object.entries(cases)) assert.throws(() => plan(`--mount=${option} x`), { message })
})

test("a here-document is a shell script, a script with its own interpreter, or the command's input", () => {
  assert.equal(plan('<<EOF\necho a\nEOF').history, 'RUN /bin/sh -c echo a\n # buildkit')
  assert.deepEqual(plan('<<EOF\n#!/bin/awk -f\n1\nEOF').command, ['/bin/sh', '-c', '/dev/pipes/EOF'])
  assert.deepEqual(plan('cat <<EOF >x\na\nEOF').command, ['/bin/sh', '-c', 'cat <<EOF >x\na\nEOF'])
})

test("the host's network and privileges need their entitlements, and --network=default is the build's", () => {
  const host = { hostConfig: { NetworkMode: 'host' } }
  for (const run of [() => plan('--network=host x'), () => plan('x', host), () => plan('--security=insecure x')])
    assert.throws(run, { code: 'entitlement-denied' })
  assert.equal(plan('--network=none x', host).hostConfig.NetworkMode, 'none')
  assert.equal(plan('--network=default x', { hostConfig: { NetworkMode: 'none' } }).hostConfig.NetworkMode, 'none')
})

test('RUN --device gets the devices that the client or the host allows', () => {
  const label = (name: string, value: string) => ({ [`org.mobyproject.buildkit.device.${name}`]: value })
  const devices = [
    { name: 'b', annotations: label('class', 'fast') },
    { name: 'a' },
    { name: 'free', annotations: label('autoallow', 'true') },
  ]
  const specs = [{ path: '', priority: 0, spec: { kind: 'v.test/k', devices } }]
  const granted = (option: string, ...allowed: readonly string[]): string =>
    grantedDevices(plan(`--device=${option} x`).devices, allowed, specs)
      .join(' ')
      .replaceAll('v.test/k=', '')
  assert.equal(granted('v.test/k=*', 'device'), 'a b free')
  assert.equal(granted('name=v.test/k,required', 'device=v.test/k=a'), 'a')
  assert.equal(granted('fast', 'device=v.test/k=*'), 'b')
  assert.equal(granted('mine', 'device=v.test/k=b,alias=mine'), 'b')
  assert.equal(granted('v.test/k=free'), 'free')
  assert.equal(granted('v.test/k=none'), '')
  assert.throws(() => granted('v.test/k=none,required'), { code: 'no-such-device' })
  assert.throws(() => granted('v.test/k=b', 'device=v.test/k=a'), { code: 'entitlement-denied' })
  assert.throws(() => granted('a,b'), { code: 'bad-dockerfile' })
})

test('the cache key covers what a step can see, and no more', () => {
  const key = (...given: Parameters<typeof plan>): string => JSON.stringify(runKeyInputs(plan(...given), new Map()))
  const different = [
    key('x'),
    key('y'),
    key('x', {}, { User: 'u' }),
    key('x', {}, { WorkingDir: '/v' }),
    key('x', {}, { Env: [] }),
    key('--network=none x'),
    key('x', { buildArgs: { BUILDKIT_SANDBOX_HOSTNAME: 'h' } }),
    key('x', { hostConfig: { ExtraHosts: ['a:10.0.0.1'] } }),
    key('x', { hostConfig: { ShmSize: 1 } }),
    key('x', { hostConfig: { Ulimits: [{ Name: 'nofile', Soft: 1, Hard: 1 }] } }),
    key('--mount=type=secret,id=a x'),
    key('--mount=type=secret,id=a,required x'),
    key('--mount=type=cache,target=/c x'),
    key('--mount=type=cache,target=/c x', { buildArgs: { BUILDKIT_CACHE_MOUNT_NS: 'n' } }),
    key('--mount=type=cache,target=/c,uid=1 x'),
    key('<<A\n#!/a\nA'),
    key('<<A\n#!/b\nA'),
  ]
  assert.equal(new Set(different).size, different.length)
  assert.equal(
    key('x', { buildArgs: { HTTP_PROXY: 'p' }, hostConfig: { Memory: 1 } }, { Labels: { a: 'b' } }),
    key('x'),
  )
  assert.equal(key('--mount=type=cache,id=a x'), key('--mount=id=b,type=cache x'))
  assert.equal(key('--mount=from=a x'), key('--mount=from=b x'))
})

test('of an endless output the beginning and the end are shown, and it is read with pauses', async () => {
  const frames = async function* (): AsyncIterable<Uint8Array> {
    for (let at = 0; at < 200; at++)
      yield Buffer.concat([Buffer.of(1, 0, 0, 0, 0, 0, 128, 0), Buffer.alloc(1 << 15, 'y')])
    yield Buffer.from('\x02\0\0\0\0\0\0\x03why')
  }
  let pauses = 0
  const clock = Object.assign(new FakeClock(), { sleep: async () => void pauses++ })
  let shown = ''
  for await (const text of clipped(stepOutput(frames(), clock))) shown += text
  assert.match(shown.replaceAll(/y+/g, 'y'), /^y\n\[output clipped, log limit 2MiB reached\]\nywhy$/)
  assert.ok(shown.length < 2 * 1024 * 1024)
  assert.equal(pauses, 6)
})
