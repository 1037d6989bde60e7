import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { FakeKernel } from '../../../agent/kernel/fake-kernel.ts'
import { completeInfo } from '../../http/convert/system-info.ts'
import { completeVersion } from '../../http/convert/system-version.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { parseDaemonConfig } from '../config/daemon-config.ts'
import { VERSION } from '../version.ts'
import { createSystemBackend, type SystemBackendParts } from './system-backend.ts'
import { systemInfo } from './system-info.ts'

/** Fields of SystemInfo in API 1.50. */
const MEMBERS = `ID Containers ContainersRunning ContainersPaused ContainersStopped Images Driver DriverStatus
    DockerRootDir Plugins MemoryLimit SwapLimit KernelMemoryTCP CpuCfsPeriod CpuCfsQuota CPUShares CPUSet
    PidsLimit OomKillDisable IPv4Forwarding Debug NFd NGoroutines SystemTime LoggingDriver CgroupDriver
    CgroupVersion NEventsListener KernelVersion OperatingSystem OSVersion OSType Architecture NCPU MemTotal
    IndexServerAddress RegistryConfig GenericResources HttpProxy HttpsProxy NoProxy Name Labels
    ExperimentalBuild ServerVersion Runtimes DefaultRuntime Swarm LiveRestoreEnabled Isolation InitBinary
    ContainerdCommit RuncCommit InitCommit SecurityOptions DefaultAddressPools FirewallBackend Warnings
    CDISpecDirs`.split(/\s+/)

test('info has every field of the API, with the configured values', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-info-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const config = parseDaemonConfig([
    '--data-root',
    folder,
    '-H',
    'tcp://127.0.0.1:1',
    '--label',
    'a=b',
    '--insecure-registry',
    '10.0.0.0/8',
    '--insecure-registry',
    'reg:5000',
    '--registry-mirror',
    'https://m',
    '--default-address-pool',
    'base=10.1.0.0/16,size=24',
    '--node-generic-resource',
    'gpu=2',
  ])
  const parts = {
    config: () => config,
    clock: new SystemClock(),
    kernel: new FakeKernel(),
    backupFailure: () => '',
    diskState: () => undefined,
    networkWarnings: () => [],
    hostWarnings: async () => [],
    engineId: 'id',
    runtime: 'crun',
    runtimes: ['crun', 'runc'],
    hasUserNamespaces: false,
    appArmorProblem: () => 'no apparmor_parser',
    deviceFolders: ['/etc/cdi'],
    eventListeners: () => 3,
    drivers: () => ({ log: ['none'], network: ['host'], volume: ['local', 'other'] }),
    clusterJson: () => undefined,
    swarm: {
      state: undefined,
      localState: 'inactive',
      error: '',
      advertiseAddress: '',
    } as unknown as SystemBackendParts['swarm'],
    containers: {
      list: async () =>
        [{ State: 'running' }, { State: 'paused' }, { State: 'exited' }, { State: 'restarting' }] as const,
    },
    images: { list: async () => [] },
  }
  const known = await systemInfo(parts, { version: '1', commit: 'c' })
  const info = completeInfo(known, known.Swarm ?? {}, {
    version: { major: 1, minor: 50 },
    writtenFor: { major: 1, minor: 50 },
  })
  assert.deepEqual(
    MEMBERS.filter(member => !(member in info)),
    [],
  )
  assert.deepEqual(
    [info.ContainersRunning, info.ContainersPaused, info.ContainersStopped, info.Labels, info.NEventsListener],
    [2, 1, 1, ['a=b'], 3],
  )
  assert.deepEqual(info.DefaultAddressPools, [{ Base: '10.1.0.0/16', Size: 24 }])
  assert.deepEqual(info.GenericResources, [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 2 } }])
  assert.deepEqual(
    [
      info.RegistryConfig?.Mirrors,
      Object.keys(info.RegistryConfig?.IndexConfigs ?? {}),
      info.RegistryConfig?.InsecureRegistryCIDRs?.[0],
    ],
    [['https://m/'], ['docker.io', 'reg:5000'], '10.0.0.0/8'],
  )
  assert.match(info.Warnings?.join('\n') ?? '', /API is accessible on http:\/\/127\.0\.0\.1:1 without encryption/)
  assert.match(info.Warnings?.join('\n') ?? '', /run without an AppArmor profile: no apparmor_parser/)
  Object.assign(parts.kernel.host, { hasAppArmor: true })
  const { SecurityOptions: security } = await systemInfo(
    { ...parts, appArmorProblem: () => '' },
    { version: '1', commit: 'c' },
  )
  assert.deepEqual(security?.[0], 'name=apparmor')

  for (const [flags, wanted] of [
    [[], '29.8.0'],
    [['--server-version', 'shoal'], VERSION],
  ] as const) {
    const backend = createSystemBackend({
      ...parts,
      config: () => parseDaemonConfig(['--data-root', folder, ...flags]),
    })
    const { Version, ApiVersion, Platform, Components } = completeVersion(await backend.version())
    const versionOf = (name: string): unknown => Components?.find(({ Name }) => Name === name)?.Version
    assert.deepEqual([Version, versionOf('Engine'), (await backend.info()).ServerVersion], [wanted, wanted, wanted])
    assert.equal(ApiVersion, '1.56', 'a newer API needs its DOCKER_RELEASE')
    assert.equal(versionOf('Shoal'), VERSION)
    assert.equal(Platform?.Name, 'Shoal', 'released command lines recognize Shoal by this name')
  }
})
