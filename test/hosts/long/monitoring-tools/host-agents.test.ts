/** Agents that find containers by their cgroups, on a host with dockerd 28 and Shoal. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, watch, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { unpackDebianPackages } from '../../../support/debian-suite.ts'
import { dispose } from '../../../support/dispose.ts'
import { Peer } from '../../../support/peer.ts'
import { eventually } from '../../../support/until.ts'
import { Engine, ENGINES, startShoal, WAIT_MS } from './engines.ts'

const LAB = 'shoalagents'
const CGROUP = `/${LAB}-lab/h1`
const NETDATA = join(homedir(), '.cache/shoal/netdata-bookworm')

let peer: Peer
before(async () => {
  await unpackDebianPackages(NETDATA, 'bookworm', ['netdata-core', 'netdata-plugins-bash', 'libuv1', 'libjson-c5'])
  peer = await Peer.up(LAB)
  await startShoal(peer)
})
after(async () => {
  await dispose(peer)
})

/** Netdata gets only its script for names: others would send statistics, or look for a cloud's metadata. */
function writeNetdataConfig(folder: string, port: number): string {
  mkdirSync(join(folder, 'cloud.d'), { recursive: true })
  symlinkSync(join(NETDATA, 'usr/lib/netdata/plugins.d/cgroup-name.sh'), join(folder, 'cgroup-name.sh'))
  writeFileSync(join(folder, 'cloud.d/cloud.conf'), '[global]\nenabled = no\n')
  writeFileSync(join(folder, '.opt-out-from-anonymous-statistics'), '')
  const folders = ['config', 'stock config', 'log', 'web', 'cache', 'lib', 'home', 'lock', 'plugins']
  const unused = ['proc', 'diskspace', 'tc', 'idlejitter', 'statsd', 'timex', 'netdata monitoring']
  const sections = {
    global: ['run as user = root', 'process scheduling policy = keep'],
    directories: folders.map(name => `${name} = ${folder}`),
    db: ['mode = ram'],
    ml: ['enabled = no'],
    health: ['enabled = no'],
    web: [`bind to = 127.0.0.1:${port}`],
    plugins: unused.map(name => `${name} = no`),
    'plugin:cgroups': [
      `enable by default cgroups matching = ${CGROUP}/*`,
      'check for new cgroups every = 1',
      // Without systemd, Netdata guesses the version wrong.
      `use unified cgroups = ${existsSync('/sys/fs/cgroup/cgroup.controllers') ? 'yes' : 'no'}`,
    ],
  }
  const file = join(folder, 'netdata.conf')
  writeFileSync(
    file,
    Object.entries(sections)
      .map(([name, lines]) => `[${name}]\n${lines.join('\n')}\n`)
      .join(''),
  )
  return file
}

for (const [index, name] of ENGINES.entries()) {
  test(`Netdata charts a container of ${name} by its name`, async () => {
    const engine = new Engine(peer, name)
    // dockerd's default parent is /docker, which the lab has replaced.
    const parent = name === 'docker' ? `--cgroup-parent ${CGROUP}/docker ` : ''
    await engine.docker(`run -d --name web ${parent}busybox sleep 600`)
    // Netdata has no CPU chart for a cgroup that has used less than one clock tick, and a start can take less.
    await engine.docker('exec web dd if=/dev/urandom of=/dev/null bs=1M count=100')
    const port = 19_000 + index
    const libraries = readdirSync(join(NETDATA, 'usr/lib')).map(folder => join(NETDATA, 'usr/lib', folder))
    const config = writeNetdataConfig(join(peer.folder, `netdata-${name}`), port)
    using _ = engine.serve(
      `LD_LIBRARY_PATH=${libraries.join(':')}`,
      join(NETDATA, 'usr/sbin/netdata'),
      '-D',
      '-c',
      config,
    )
    await eventually(
      'the container has charts',
      WAIT_MS,
      async () => {
        const charts = await engine.fetch(port, '/api/v1/charts')
        return (charts.includes('"cgroup_web.cpu"') && charts.includes('"cgroup_web.mem_usage"')) || undefined
      },
      1000,
    )
    await engine.docker('rm -f web')
  })

  // The comments name functions in container/docker of github.com/google/cadvisor at 6a0c4f25.
  test(`${name} meets the preconditions of cAdvisor`, { timeout: WAIT_MS }, async t => {
    const engine = new Engine(peer, name)
    const { ServerVersion = '', Driver = '', DockerRootDir = '' } = await engine.api.get('/info')
    // ValidateInfo: exactly one version, from 1.0.0.
    assert.deepEqual(
      [...ServerVersion.matchAll(/(\d+)\.\d+\.\d+/g)].map(([, major]) => Number(major) >= 1),
      [true],
    )
    assert.equal(Driver, 'overlay2')

    // CanHandleAndAccept: called when a cgroup appears. A container that is not running then stays without a name.
    const id = await engine.docker('create --name db --label team=a busybox sleep 600')
    const watcher = watch([`/sys/fs/cgroup${CGROUP}`, `/sys/fs/cgroup/memory${CGROUP}`].find(existsSync) ?? '')
    t.after(() => watcher.close())
    const inspected = new Promise(resolve => {
      watcher.on('change', (_, cgroup) => /[a-z0-9]{64}/.exec(String(cgroup))?.[0] === id && resolve(cgroup))
    }).then(() => engine.api.get(`/containers/${id}/json`))
    await engine.docker('start db')
    const { State, Name, Config } = await inspected
    assert.deepEqual([State?.Running, Name, Config?.Labels], [true, '/db', { team: 'a' }])
    assert.ok(existsSync(`/proc/${State?.Pid}/net/dev`))

    // getRwLayerID and FsStats.
    const mount = join(DockerRootDir, 'image', Driver, 'layerdb/mounts', id)
    const layer = join(DockerRootDir, Driver, readFileSync(join(mount, 'mount-id'), 'utf8'), 'diff')
    await engine.docker('exec db touch /written')
    const paths = [mount, join(layer, 'written'), join(DockerRootDir, 'containers', id)]
    assert.deepEqual(paths.filter(existsSync), paths)
    await engine.docker('rm -f db')
    assert.deepEqual(paths.filter(existsSync), [])
  })
}

test("a dockerd that finds the link for log shippers starts, and leaves Shoal's container alone", async () => {
  const [dockerd, shoal] = [new Engine(peer, 'docker'), new Engine(peer, 'shoal')]
  await shoal.docker('run --name said busybox echo line')
  const id = await shoal.docker('inspect -f {{.Id}} said')
  await peer.stop()
  symlinkSync(join(peer.folder, 'h1/data/containers', id), join(peer.folder, 'h1/docker-data/containers', id))
  await peer.start()
  assert.equal(await dockerd.docker(`ps -aq -f id=${id}`), '')
  await dockerd.docker('system prune -f')
  assert.equal(await shoal.docker('logs said'), 'line')
})
